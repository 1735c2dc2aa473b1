/* peer_frame.h -- the binary peer protocol: hello, frames, fragments; bytes <-> structs.
 *
 * All numbers little-endian. A connection starts with one hello each way, then frames. Nodes that
 * share a secret say more before the second hello: peer_proof.h.
 *
 * Hello, 128 bytes:
 *   offset size
 *        0    8  magic "QRMPEER\n"
 *        8    4  protocol version, 6
 *       12    4  capabilities (enum peer_capability), and the level that the sender knows
 *       16   16  cluster id; all zero: the sender has none yet
 *       32    8  from: the sender's node id
 *       40    8  to: the node id the sender expects; 0: it only knows an address
 *       48    8  incarnation of the sender
 *       56   64  the sender's name, NUL-padded
 *      120    8  checksum: XXH3 of the 120 bytes before
 *
 * Frame header, 32 bytes, then the body:
 *        0    4  body bytes
 *        4    1  frame type (enum peer_frame_type)
 *        5    1  frame version, 1
 *        6    2  group, 0 (room for many Raft groups)
 *        8    8  from
 *       16    8  to
 *       24    8  checksum: XXH3 of header bytes 0..23, seeded with XXH3 of the body
 *
 * A body over PEER_FRAGMENT_BYTES travels as PEER_FRAME_FRAGMENT frames whose bodies start with a
 * stream number, the total and the offset (peer_fragment below), so that other frames pass between.
 */
#ifndef QUORUM_WIRE_PEER_FRAME_H
#define QUORUM_WIRE_PEER_FRAME_H

#include <stdint.h>

#include "base/buf.h"
#include "base/result.h"
#include "base/slice.h"
#include "wire/peer_message.h"

#define PEER_PROTOCOL_VERSION 6
#define PEER_HELLO_BYTES 128
#define PEER_FRAME_HEADER_BYTES 32
#define PEER_FRAGMENT_BYTES (256u * 1024)
#define PEER_FRAGMENT_HEADER_BYTES 24
/* What an append may have beside the largest entry: earlier versions send so much at once. */
#define PEER_APPEND_MORE_BYTES (1024u * 1024)

/* Bits of a hello; those that are not known are passed over. */
enum peer_capability {
    PEER_CAPABILITY_JOINING = 1, /* the sender is no member yet, and calls to be made one */
    PEER_CAPABILITY_DISOWNS = 2, /* in an answer to nobody: the caller is no member here */
    /* The caller has a secret, and can be asked to prove it; in an answer to nobody: he would have
     * to, and has not. */
    PEER_CAPABILITY_SECRET = 4,
    /* The caller opens a shard link; in an answer: the acceptor knows such links. */
    PEER_CAPABILITY_SHARD = 8,
    /* The caller's own log does not list it as a member, as after its removal. */
    PEER_CAPABILITY_UNLISTED = 16,
    /* The second byte is the highest level (base/level.h) that the sender agrees to, less the
     * first. The third is how many more it supports, which max-feature-level holds back. */
    PEER_CAPABILITY_LEVEL_SHIFT = 8,
    PEER_CAPABILITY_HELD_SHIFT = 16,
    PEER_CAPABILITY_LEVEL_MASK = 0xff,
};

/* Node IDs repeat across shards, so the caller's hello and the frames of a shard link have these
 * values as from and to. That hello has no cluster ID, and its incarnation identifies the link
 * across its connections. Version 0.2.0 and older ones refuse it as meant for another node. */
#define PEER_SHARD_CALLER UINT64_MAX
#define PEER_SHARD_ACCEPTOR (UINT64_MAX - 1)

struct peer_hello {
    uint32_t version;
    uint32_t capabilities;
    uint8_t cluster_id[RAFT_CLUSTER_ID_BYTES];
    uint64_t from;
    uint64_t to;
    uint64_t incarnation;
    char name[LIMIT_NODE_NAME_BYTES];
};

/* Writes exactly PEER_HELLO_BYTES. */
void peer_hello_encode(const struct peer_hello *hello, uint8_t *at);

/* Whether so many first bytes, PEER_HELLO_BYTES at most, can be those of a hello. */
bool peer_hello_may_begin(const uint8_t *at, size_t bytes);

/* The level among a hello's capabilities: what its sender knows, and a frame to it may contain. */
uint32_t peer_hello_level(const struct peer_hello *hello);
uint32_t peer_hello_level_bits(uint32_t level);

/* The level to which the sender lets its cluster rise; at most peer_hello_level. Versions up to
 * 0.3.0 take it for the level that the sender supports. */
uint32_t peer_hello_agreed_level(const struct peer_hello *hello);
/* The capabilities of a sender that supports LEVEL_LATEST, and agrees to a level up to that. */
uint32_t peer_hello_agreed_level_bits(uint32_t level);

/* Reads PEER_HELLO_BYTES. RESULT_CORRUPT: not our magic or a bad checksum; RESULT_VERSION: another
 * protocol version (hello->version is set). */
MUST_CHECK enum result peer_hello_decode(const uint8_t *at, struct peer_hello *hello);

enum peer_frame_type {
#define MESSAGE_FRAME(id, number, ...) PEER_FRAME_##id = (number),
#define RAFT_FRAME MESSAGE_FRAME
#define TERM_FRAME MESSAGE_FRAME
#define CARRIER_FRAME MESSAGE_FRAME
#include "wire/peer_frames.h"
};

struct peer_frame_header {
    uint32_t body_bytes;
    enum peer_frame_type type;
    uint64_t from;
    uint64_t to;
    uint64_t checksum;
};

/* Whether the message's frame goes before those that are not urgent. */
bool peer_frame_is_urgent(const struct peer_message *message);

/* The first level (base/level.h) whose nodes know the message's frame. */
uint32_t peer_frame_level(const struct peer_message *message);

/* An upper bound of what peer_frame_encode appends, without encoding. */
uint64_t peer_frame_bytes_most(const struct peer_message *message);

/* Appends one whole frame, however large its body. The sender cuts it with peer_frame_fragment. */
void peer_frame_encode(const struct peer_message *message, struct buf *out);

/* The payload that is the end of the message's frame, when it is large enough to be sent from where
 * it is instead of being copied; else NULL. Borrowed from the message. */
struct blob *peer_frame_large_payload(const struct peer_message *message);

/* As peer_frame_encode, but without that payload, which the message must have. */
void peer_frame_encode_head(const struct peer_message *message, struct buf *out);

/* Reads a header of PEER_FRAME_HEADER_BYTES. RESULT_CORRUPT: unknown type, non-zero group or a body
 * over the limit of its type; RESULT_VERSION: another frame version. Not yet checked: checksum. */
MUST_CHECK enum result peer_frame_header_decode(const uint8_t *at,
                                                struct peer_frame_header *header);

/* Memory that decoded entries need; grows once and is used again. Zeroed memory is valid. */
struct peer_frame_scratch {
    struct raft_entry *entries;
    uint32_t capacity;
    uint32_t count; /* entries whose payload references are held until the next decode */
    /* The memory that body is in, if a payload that makes up most of it may take that over instead
     * of being copied; NULL otherwise. */
    struct buf *body_memory;
};
void peer_frame_scratch_deinit(struct peer_frame_scratch *scratch);

/*
 * Checks the checksum and decodes one frame (not a fragment) into message.
 *
 * Slices borrow from body; entries of an append live in scratch with payloads copied into blobs
 * that scratch holds until the next decode or its deinit. RESULT_CORRUPT: bad checksum or body.
 */
MUST_CHECK enum result peer_frame_decode(const struct peer_frame_header *header, struct slice body,
                                         struct peer_frame_scratch *scratch,
                                         struct peer_message *message);

/* A whole encoded frame: its begin, and a payload that peer_frame_encode_head left out, or none. */
struct peer_frame_pieces {
    struct slice head;
    struct slice payload;
};

static inline size_t peer_frame_pieces_bytes(const struct peer_frame_pieces *frame)
{
    return frame->head.size + frame->payload.size;
}

/* Appends to out the next fragment frame of a whole encoded frame: up to PEER_FRAGMENT_BYTES from
 * offset. Returns the offset behind it; the frame is sent when that equals its size. */
size_t peer_frame_fragment(const struct peer_frame_pieces *frame, uint64_t stream, size_t offset,
                           struct buf *out);

/* Puts a frame together again from its fragments; one for each connection. Zeroed memory is valid.
 */
struct peer_reassembly {
    uint64_t stream;
    size_t total;
    struct buf bytes;
};
void peer_reassembly_deinit(struct peer_reassembly *reassembly);

/* Adds a fragment frame's body, whose header was decoded. PARSE_DONE: whole is one complete encoded
 * frame, borrowed until the next call. PARSE_BAD: out of order, too large, or a bad checksum. */
MUST_CHECK enum parse peer_reassembly_add(struct peer_reassembly *reassembly,
                                          const struct peer_frame_header *header, struct slice body,
                                          struct slice *whole);

#endif
