/* shard_call.h -- a request that one node, its origin, sends to a shard, and the answer to it.
 *
 * docs/architecture.md explains how calls make up forwarded commands and transactions. Calls that
 * write are stored in log entries and in snapshots, so a change needs a new feature level.
 *
 * Bytes: a varint with a bit for each field that is not 0 or empty, then those fields in their
 * order, as varints and slices (base/bytes.h). The booleans of an answer count as one field.
 * Numbers that were added after level 4 come last, each as a slice with a varint.
 */
#ifndef QUORUM_WIRE_SHARD_SHARD_CALL_H
#define QUORUM_WIRE_SHARD_SHARD_CALL_H

#include <stdbool.h>
#include <stdint.h>

#include "base/bytes.h"
#include "base/hash_slot.h"
#include "base/limits.h"

/* Of one call, and of one answer. */
#define CALL_BYTES_MAX (LIMIT_SHARD_MESSAGE_BYTES - 2u * 1024 * 1024)

enum {
    CALL_STOP_BYTES = 256 * 1024,       /* CALL_MAY_STOP */
    CALL_PIECE_BYTES = 2 * 1024 * 1024, /* CALL_IS_BOUNDED */
};

/* Of a time in a call or an answer. Sums of a few cannot overflow. */
#define CALL_TIME_MS_MAX (INT64_MAX / 16)

/* Takes the place of a reply that is too large. */
#define CALL_ERROR_CUT                                                                             \
    "ERR the reply exceeds the client's output buffer limit or the memory of a node. A write "     \
    "has been applied. Request less at a time"

/* The first byte, and the size, of the keys of the library rows that calls leave behind. */
enum { CALL_ROW_LOCK = 'L', CALL_ROW_DECISION = 'R', CALL_ROW_ORIGIN = 'O', CALL_ROW_TIME = 'T' };
enum { CALL_ROW_RECEIPTS = 'K', CALL_ROW_KEY_BYTES = 25 };
/* A value that a lock owns has the key of that lock with this letter, and a u32 number after it. */
enum { CALL_ROW_HIDDEN = 'H', CALL_HIDDEN_KEY_BYTES = CALL_ROW_KEY_BYTES + 4 };

/* ---- Claims ----
 *
 * A claim stands for a key in all databases: its slot, and some bits of a hash of its name. Keys
 * that collide only conflict needlessly. A list of claims has a u32 for each.
 */

enum { CLAIM_HASH_BITS = 18, CLAIM_BYTES = 4 };

uint32_t claim_of_key(struct slice key);

/* The claim of all keys in a slot. */
static inline uint32_t claim_of_slot(uint32_t slot)
{
    return slot << CLAIM_HASH_BITS;
}

static inline uint32_t claim_slot(uint32_t claim)
{
    return claim >> CLAIM_HASH_BITS;
}

static inline bool claims_overlap(uint32_t a, uint32_t b)
{
    return a == b || a == claim_of_slot(claim_slot(b)) || b == claim_of_slot(claim_slot(a));
}

/* ---- Lists of keys ---- */

struct call_key {
    uint32_t database;
    bool is_overwritten; /* the command needs to know only whether the key exists */
    struct slice name;
};

void call_key_put(struct buf *keys, const struct call_key *key);
/* False at the end of the list, and if it is malformed. */
MUST_CHECK bool call_key_next(struct bytes_reader *keys, struct call_key *out);

/* ---- Calls ---- */

/* One run of one node. A later run has a higher incarnation. */
struct call_origin {
    uint64_t node; /* a hash of the IDs of the node and of its shard */
    uint64_t incarnation;
};

static inline bool call_origin_equals(const struct call_origin *a, const struct call_origin *b)
{
    return a->node == b->node && a->incarnation == b->incarnation;
}

/* Append only. */
enum call_kind {
    /* Runs commands that only read, after a read round. It is not logged. From LEVEL_EXACT_LENDING
     * on, it may have a trial in their place. */
    CALL_READ,
    /* Runs commands in one log entry. With participants, this commits a transaction. */
    CALL_RUN,
    /* Locks the claims. Once the lock is granted, the rest is answered as a CALL_READ. With
     * CALL_HOLDS_LOCK, it renews that lock instead (replica/call/call_time.h). */
    CALL_LOCK,
    /* Runs the share of a committed transaction, if the lock is still there, and unlocks. */
    CALL_FINISH,
    /* Unlocks, or keeps a CALL_LOCK that is still under way from taking effect. */
    CALL_UNLOCK,
    /* Asks a transaction's home whether it has committed. If it has not, it never will. */
    CALL_RESOLVE,
    /* Drops the record of a transaction that all its participants have finished. */
    CALL_FORGET,
    /* Stores the reply of a numbered write, which was not known when it committed. */
    CALL_KEEP,
    /* From LEVEL_UNDO on: extends a granted lock by the claims without waiting, lends the keys, and
     * runs the effects as a trial. With a token, it applies them, and the lock then owns that many
     * hidden values. A READ with CALL_HOLDS_LOCK does the same if nothing has to change. */
    CALL_STEP,
    CALL_KINDS,
};

/* Bits of call.flags. */
enum {
    CALL_RESP3 = 1 << 0,
    CALL_CLAIMS_ALL = 1 << 1,   /* every key of the shard; the answer lists its slots */
    CALL_QUEUES = 1 << 2,       /* LOCK: waits for earlier locks instead of being refused */
    CALL_WATCHES_KEYS = 1 << 3, /* the answer has a watch for each of keys */
    CALL_LENDS_KEYS = 1 << 4,   /* the answer has the values of keys (replica/lend/lend.h) */
    CALL_MAY_STOP = 1 << 5,     /* may leave out the commands after a large or costly one */
    CALL_IS_UNMETERED = 1 << 6, /* the commands are pieces of one, and must not fail separately */
    CALL_HOLDS_LOCK = 1 << 7,   /* its transaction has a lock here, which a RUN ends */
    CALL_NO_TOUCH = 1 << 8,     /* CLIENT NO-TOUCH */
    CALL_HAS_SCRIPT = 1 << 9,   /* its commands need the conditions of BATCH_IS_FULL and others */
    /* The answer has a trace. Older nodes ignore both flags, and older origins never set them. */
    CALL_WANTS_TRACE = 1 << 10,
    CALL_TRACES_ARGUMENTS = 1 << 11,
    /* The others count from LEVEL_BOUNDED_REPLIES on. Older nodes ignore them. */
    /* The origin fetches large replies in pieces, and a RUN honours CALL_MAY_STOP. */
    CALL_IS_BOUNDED = 1 << 12,
    /* RUN, LOCK: the commands are the share of a pipeline that cannot stop, and are refused if they
     * look costly. A LOCK does not run them. */
    CALL_IS_WEIGHED = 1 << 13,
    /* READ: asks for a piece of the replies to the call with the number in lock and the kind in
     * decision. It begins at the offset in token if request is their hash, and otherwise at 0. */
    CALL_FETCHES = 1 << 14,
    CALL_TRACES_MISSES = 1 << 15, /* the trace also has the keys that were not found */
    /* A command that needs a key that it does not name, and that is not served, is undone with its
     * transaction, and the call stops before it. In a FINISH, only the claims are served. */
    CALL_MAY_ESCAPE = 1 << 16,
    CALL_LENDS_STUBS = 1 << 17,  /* with CALL_LENDS_KEYS: LEND_WHAT_FITS */
    CALL_LENDS_SMALL = 1 << 18,  /* with both: LEND_SMALL */
    CALL_SPARES_MOVES = 1 << 19, /* with CALL_CLAIMS_ALL: it will not flush or swap databases */
    /* A shared LOCK stores its commands, and keys divides them into parts. They run in the RUN or
     * FINISH with this flag that names the lock. Such a FINISH is refused with CALL_LATER while the
     * lock that its keys name is still there. */
    CALL_IS_SHARED = 1 << 20,
    CALL_ONLY_JOINS = 1 << 21, /* LOCK: each of its commands uses only this shard */
    CALL_AWAITS = 1 << 22,     /* FINISH: is not logged, and gets the replies of a shared lock */
    CALL_ONLY_READS = 1 << 23, /* LOCK: its transaction writes nothing in any shard */
    /* READ: is refused with CALL_STALE if a key has changed after the index in token. */
    CALL_CHECKS_INDEX = 1 << 24,
    CALL_HAS_PARTS = 1 << 25, /* READ: keys divides it into parts, which are refused separately */
    /* READ with CALL_CLAIMS_ALL: the commands are queries, and each replies with this shard's part.
     * The parts name their slots, and the answer does not. No lock refuses the call. It may leave
     * out any query but the first. From LEVEL_SEARCH_ROUNDS on, keys has a slice for each query
     * with its brief (command/search/search_inquiry.h). */
    CALL_SEARCHES = 1 << 26,
    /* With CALL_SEARCHES: it first waits for the end of the granted locks that may write.
     * Any other READ, from LEVEL_POP_LOCKS on: it succeeds only if its keys are absent, and ignores
     * the locks that were granted after the index in token, unless token is 0. */
    CALL_FOLLOWS_LOCKS = 1 << 27,
    /* Counts from LEVEL_ONE_CLOCK on. LOCK, STEP: the answer has has_clock. RUN: the home sets
     * time_ms in each FINISH among the participants that has this flag too. */
    CALL_HAS_CLOCK = 1 << 28,
    /* From LEVEL_ORPHANED_QUERIES on. With CALL_SEARCHES: the client is gone, so the call is
     * aborted. A READ with only this flag sets it in the earlier READ whose number is in lock. */
    CALL_IS_ORPHAN = 1 << 29,
    /* From LEVEL_LIMITS_AT_LOCK on: the origin has checked the permissions of the commands,
     * although they name their user. The decision has checked that the origin's users were current.
     */
    CALL_IS_PERMITTED = 1 << 30,
};
/* From LEVEL_POP_LOCKS on. LOCK: it is a pop lock (replica/call/locks.h). RUN: its commands create
 * no key, so it passes pop locks. The value does not fit into an enum. */
#define CALL_ONLY_POPS (UINT32_C(1) << 31)

/* A bit of call.command_flags, from LEVEL_TIME_SERIES on. The origin has planned the commands as if
 * they used only the keys that they name. If one would follow or make a link (command_links.h), the
 * shard refuses the call with CALL_LATER and CALL_MET_LINKS. */
#define CALL_ASSUMES_NO_LINKS (UINT32_C(1) << 31)

struct call {
    enum call_kind kind;
    uint32_t flags;
    /* From 1 for each origin and shard. Reads are counted apart from the logged kinds. */
    uint64_t number;
    /* FINISH, UNLOCK, RESOLVE and FORGET: the origin of the transaction. */
    struct call_origin subject;
    uint64_t lock; /* the number of the transaction's LOCK at this shard */
    /* LOCK, RESOLVE, FORGET: the number of its RUN at home. A FINISH among participants: the
     * generation of that shard's last replacement when it was locked. */
    uint64_t decision;
    uint32_t shard;   /* LOCK: the transaction's home. RESOLVE: the shard that asks */
    uint64_t catalog; /* the version of the origin's catalog */
    /* The version of the users by which the origin has checked permissions, plus 1. A shard with
     * newer ones refuses the call. 0: the commands name their user. */
    uint64_t definitions;
    uint64_t token;           /* the entry's fencing token is to be at least this */
    uint32_t command_flags;   /* COMMAND_FLAG_*, by which the shard admits writes */
    uint64_t reply_bytes_max; /* 0: no limit */
    /* With retry: the hash of the write (replica/apply/retries.h). STEP: 1 if it is an extension,
     * which adds keys or hidden data to the lock. FINISH: how many extensions its share needs. */
    uint64_t request;
    uint64_t client; /* names the client in the events of its changes, for NOLOOP; 0: nobody */

    struct slice claims;
    struct slice watches;  /* replica/apply/watches.h; the call is refused if one has changed */
    struct slice keys;     /* struct call_key */
    struct slice commands; /* as batch_put_command writes them */
    /* replica/lend/lend.h; applied before the commands. An exclusive LOCK: the commands that will
     * follow, if the shard has to check, weigh or measure them (exec_values.h, lock_limits.h). */
    struct slice effects;
    /* RUN: for each other shard of the transaction, a varint shard and a slice with its FINISH.
     * A pop lock: a varint shard and a varint number for each of its further decisions. */
    struct slice participants;
    /* The number of a numbered write whose commands do not carry it. It is set in RUN, KEEP, and a
     * home's LOCK that lends values. From LEVEL_LIMITS_AT_LOCK on, a participant may check it at
     * the LOCK and store it at the FINISH. */
    struct slice retry; /* as command_number_put writes it */
    struct slice user;
    /* To be stored; without bytes: it is not known yet. LOCK: a slice for each of a few keys, so
     * that operators can see what is locked. */
    struct slice reply;

    /* Only for a shard that has answered with has_clock. */
    int64_t time_ms; /* RUN, FINISH, a renewal: that of the transaction, as clock_ms; 0: none */
    struct slice receipt; /* a shared FINISH: replica/call/receipts.h. LOCK: lock_limits.h */

    /* A LOCK that lends keys, from LEVEL_LIMITS_AT_LOCK on: the expected size of the effects, for
     * replica/call/held_calls.h. It is not logged. */
    int64_t expected_bytes;
};

void call_encode(const struct call *call, struct buf *out);
/* The slices of the result borrow from the bytes. */
MUST_CHECK bool call_decode(struct slice bytes, struct call *out);

/* The commands of one client in a shared lock, or in a READ with CALL_HAS_PARTS. */
struct call_part {
    uint32_t flags;
    uint64_t claims_bytes;
    uint64_t commands_bytes;
    uint64_t reply_bytes_max;
    uint64_t client;
};

void call_part_put(struct buf *parts, const struct call_part *part);
/* False at the end of the list, and if it is malformed. */
MUST_CHECK bool call_part_next(struct bytes_reader *parts, struct call_part *out);

/* ---- Answers ---- */

/* Append only. Every outcome from CALL_MOVED to CALL_REFUSED proves that the call has run no
 * command, and never will. A LOCK that is answered CALL_REPEATED, CALL_CHANGED or CALL_TOO_LARGE
 * holds its lock. Nodes before 0.5.0 ignore the number in a LOCK, and check it only in the RUN. */
enum call_outcome {
    CALL_DONE,      /* of a RESOLVE: the transaction has committed */
    CALL_REPEATED,  /* the numbered write was not run now; replies has its answer */
    CALL_MOVED,     /* the shard does not own slot; owner is its guess, or SHARD_NONE */
    CALL_FROZEN,    /* slot is being handed over */
    CALL_LOCKED,    /* another transaction has one of the claims */
    CALL_CHANGED,   /* a watched key has changed */
    CALL_ABORTED,   /* recovery has ended the transaction */
    CALL_LATER,     /* outdated users, a backup that holds transactions back, or is_over_budget */
    CALL_TOO_LARGE, /* the values exceed LEND_BYTES_MAX */
    CALL_REFUSED,   /* replies has the error, such as OOM */
    CALL_LOST,      /* it may have taken effect, but its answer is not kept */
    CALL_STALE,     /* CALL_CHECKS_INDEX */
    /* Set by the origin. */
    CALL_UNSENT,  /* no node of the shard has got it */
    CALL_UNKNOWN, /* it may still take effect */
    CALL_OUTCOMES,
};

/* What a call that is answered CALL_LOCKED has met. Older nodes say nothing of it. */
enum {
    CALL_MET_SHARED = 1 << 0,  /* owner is the home of that lock */
    CALL_MET_JOINERS = 1 << 1, /* no transaction of several shards holds the key */
    CALL_MET_OLD = 1 << 2,     /* the lock seems to be stuck, and has a key in slot */
    CALL_MET_POPS = 1 << 3,    /* It is a pop lock. */
};
/* The same field for CALL_LATER: see CALL_ASSUMES_NO_LINKS. */
enum { CALL_MET_LINKS = 1 << 0 };

struct call_answer {
    enum call_outcome outcome;
    bool is_read; /* of a CALL_READ, whose numbers are counted apart */
    /* A reply was too large. It is replaced by CALL_ERROR_CUT, or replies has no bytes. */
    bool is_cut;
    /* The commands were large or costly. With CALL_MAY_STOP, those without a reply have not run. */
    bool is_over_budget;
    bool has_escaped; /* the first command without a reply has: CALL_MAY_ESCAPE */
    bool has_clock;   /* the shard has honoured CALL_HAS_CLOCK */
    uint8_t met;      /* CALL_MET_* */
    uint64_t number;
    uint64_t index;   /* of the last entry of the shard's log that the answer reflects */
    uint64_t token;   /* the fencing token of the reply */
    int64_t clock_ms; /* the shard's log clock, less its epoch: about Unix time; 0: not reported */
    /* With has_clock: when the first key or field that the call has read expires; 0: never. */
    int64_t expiry_ms;
    uint32_t slot;
    uint32_t owner;
    uint64_t took_us;
    /* Of all replies, if the answer has only a piece; else 0. They follow the trace, as a slice. */
    uint64_t whole_size;
    uint64_t whole_hash;

    struct slice replies; /* one for each command, one after the other */
    struct slice watches;
    struct slice lent;
    struct slice slots; /* as slot_set_encode writes them */
    struct slice trace; /* client/scripting/trace.h */
};

/* By how much such a clock is ahead of the origin's monotonic one. */
struct clock_offset {
    int64_t least_ms;
    int64_t most_ms;
};

void call_answer_encode(const struct call_answer *answer, struct buf *out);
MUST_CHECK bool call_answer_decode(struct slice bytes, struct call_answer *out);

/* The replies to a call with parts have a frame for each: a u8 with the booleans of an answer, a
 * u32 size, and that many bytes. So has its trace, where the booleans are 0. The frame of a refused
 * part has only the highest bit set, and its bytes are that answer. */
enum { CALL_FRAME_HEAD_BYTES = 5 };
/* Returns where the frame begins. Its bytes follow, and then call_frame_end. */
size_t call_frame_begin(struct buf *out);
void call_frame_end(struct buf *out, size_t begin, const struct call_answer *part);
/* Takes the next frame, and sets the booleans or the refusal unless part is NULL. Without bytes:
 * there is none. */
struct slice call_frame_take(struct slice *frames, struct call_answer *part);

/* ---- Messages ----
 *
 * SHARD_MESSAGE_CALLS and SHARD_MESSAGE_ANSWERS have a header, and then a slice for each call or
 * answer. Without any, they are a heartbeat and its echo.
 *
 * From LEVEL_CALIBRATED_STEPS on, the echo of a node that is running a call of that origin, or
 * one with CALL_SEARCHES, has a progress report for it: an answer with a number that no call has,
 * which older nodes decode and ignore. Its index is the number of the call, or for a FINISH that of
 * its LOCK, because recovery may have sent the copy that runs. is_read is that of the call, and
 * took_us is its time so far. While entries wait for a snapshot of cold values, each granted
 * exclusive lock of that origin gets a report too.
 */

enum { CALL_NUMBER_PROGRESS = 0 };

struct call_header {
    struct call_origin origin;
    uint32_t target; /* a hash of the called shard's ID, and of its last replacement */
    /* Calls: the origin is done with all logged calls below this number, and those that have not
     * taken effect never may. Answers: the origin's highest incarnation that the shard knows. */
    uint64_t mark;
};

void call_header_put(struct buf *out, const struct call_header *header);
void call_header_get(struct bytes_reader *reader, struct call_header *out);

#endif
