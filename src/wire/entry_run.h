/* entry_run.h -- consecutive Raft entries as bytes: what QUORUM BACKUP LOG sends, and what a
 * continuous archive stores.
 *
 * An entry is its head and then its payload. The head is the index and the term as varints
 * (base/bytes.h), the type as one byte, and the size of the payload as a varint. A run has nothing
 * else, so runs can be concatenated, and cut between entries. The encoding is frozen, and whatever
 * stores a run carries the version and the hash.
 *
 * `QUORUM BACKUP LOG index [offset]` replies with at most ENTRY_RUN_REPLY_BYTES in the field
 * `entries`. These are whole entries, and the field `more` is 0, unless the entry at index alone is
 * larger. That entry is sent alone, in pieces: `entries` has its encoding from offset on (default:
 * 0, the start of its head), and `more` counts its bytes that remain. While `more` is not 0, ask
 * again with the same index, and the bytes received so far as offset. Any node can continue an
 * entry. The field `hash` covers the bytes of one reply: hash_bytes (base/hash.h) with seed 0.
 */
#ifndef QUORUM_WIRE_ENTRY_RUN_H
#define QUORUM_WIRE_ENTRY_RUN_H

#include <stdbool.h>
#include <stdint.h>

#include "base/bytes.h"
#include "raft/raft.h"

enum {
    ENTRY_RUN_HEAD_BYTES_MAX = 26,
    ENTRY_RUN_REPLY_BYTES = 1024 * 1024,
};

struct entry_run_head {
    uint64_t index;
    uint64_t term;
    enum raft_entry_type type;
    uint32_t payload_bytes;
};

/* Appends a head. The caller appends the payload. */
void entry_run_put_head(struct buf *run, const struct entry_run_head *head);

/* Appends an entry, whose payload must not have been dropped. */
void entry_run_put(struct buf *run, const struct raft_entry *entry);

/* Reads a head without its payload, for a caller that has only a part of a large entry. False, and
 * reader->bad is set: the head is incomplete or invalid. */
MUST_CHECK bool entry_run_get_head(struct bytes_reader *reader, struct entry_run_head *head);

/* Reads the next entry, and borrows its payload. False: the run has ended, or, if reader->bad is
 * set, the entry is incomplete or invalid. The caller checks that the indexes are consecutive. */
MUST_CHECK bool entry_run_next(struct bytes_reader *reader, struct entry_run_head *head,
                               struct slice *payload);

/* The entry of a head, with a copy of the payload that the caller releases (base/blob.h). */
struct raft_entry entry_run_copy(const struct entry_run_head *head, struct slice payload);

#endif
