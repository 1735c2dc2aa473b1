/* retry_store.h -- what numbered writes were answered, so that one that is sent again is answered
 * again, and not done again.
 *
 * Part of the replicated state, from LEVEL_RETRIES on: a key of KEYSPACE_RETRIES for each id that
 * clients count their writes under, with the newest answers to them. So snapshots and backups have
 * it, and every node knows it after a change of leader and a restart. An id is forgotten as a
 * whole: a day after its last write by the log's clock, or when there are too many, the one that
 * was idle for longest. From LEVEL_RETRY_BUDGET on, the same happens when the records of all ids
 * would exceed retry-max-memory.
 *
 * A shard sees only some writes of a session, so a missing record does not show that one was
 * dropped. From LEVEL_DROPPED_REPLIES on, the state therefore records until when any may be
 * missing.
 *
 * A write with keys in several shards is checked at the shard of its first key, and a write without
 * keys at shard 0. A session whose commands have only read, or were refused, has no record. If
 * CLIENT SESSION fails after further commands have arrived, the connection's writes get FORGOTTEN
 * until CLIENT SESSION or RESET succeeds, so that they do not run without their numbers.
 */
#ifndef QUORUM_COMMAND_ADMIN_RETRY_STORE_H
#define QUORUM_COMMAND_ADMIN_RETRY_STORE_H

#include <stdbool.h>
#include <stdint.h>

#include "base/result.h"
#include "base/slice.h"

struct keyspace;

/* All of these are part of the replicated behaviour. */
enum {
    /* A longer reply is not kept, only that there was one. */
    RETRY_REPLY_BYTES_MAX = 1024,
    /* Of an id: the newest answers that take so much, some 150 short ones. */
    RETRY_ANSWERS_BYTES_MAX = 4096,
    RETRY_IDS_MAX = 250 * 1000,
    RETRY_KEPT_MS = 24 * 60 * 60 * 1000,
};

#define RETRY_ERROR_UNKNOWN_SESSION                                                                \
    "FORGOTTEN nothing is known of this session, so what it did before cannot be told: look at "   \
    "your data, and begin with number 1"

/* Each user has ids of his own. */
struct retry_id {
    struct slice user; /* empty: "default" */
    struct slice id;
};

struct retry_answer {
    uint64_t number;
    uint64_t request; /* a hash of the write */
    uint64_t index;   /* of the entry that did it */
    uint8_t protocol; /* of the reply; 0: none was kept */
    struct slice reply;
    /* Not stored. Earlier writes of the id may have been done: if the id has no record, it was
     * dropped, and all lower numbers are RETRY_IS_BEHIND from now on. */
    bool follows_others;
};

enum retry_state {
    RETRY_HAS_NO_RECORD, /* the id is new, or its record was dropped */
    RETRY_IS_NEW,        /* not done */
    RETRY_IS_DONE,       /* and this was the answer */
    RETRY_IS_BEHIND,     /* so far that it is not known any more whether it was done or left out */
};

/* What is known of a number. After a merge, several writes may have it; the one with this request
 * is preferred. The reply is borrowed until the keyspace changes. */
enum retry_state retry_store_find(struct keyspace *keyspace, const struct retry_id *id,
                                  uint64_t number, uint64_t request, struct retry_answer *out);
/* Like retry_store_find, but it does not delete an expired record, so a read may call it. */
enum retry_state retry_store_peek(struct keyspace *keyspace, const struct retry_id *id,
                                  uint64_t number, uint64_t request, struct retry_answer *out);

/* For a write that retry_store_find does not know: whether it may have been in a dropped record. */
bool retry_store_may_lack(struct keyspace *keyspace, const struct retry_id *id, uint64_t number);

/* The time by which all records that were dropped early would have expired; 0: it has passed. */
int64_t retry_store_dropped_until(struct keyspace *keyspace);
/* Takes that time from a shard whose records were merged into this one's. */
void retry_store_merge_drops(struct keyspace *keyspace, int64_t until_ms);

/* Keeps the answer to a write that was new, or replaces an answer that had no reply. */
void retry_store_keep(struct keyspace *keyspace, const struct retry_id *id,
                      const struct retry_answer *answer);

/* The first write of an id was refused. Adds an empty record if there is none, so that the next
 * write does not conclude that one was dropped. */
void retry_store_begin(struct keyspace *keyspace, const struct retry_id *id);

/* Merges a record of another shard, given by its key and value there, into this one's. The answers
 * with the highest numbers stay. The bytes are untrusted; false: they are malformed. */
MUST_CHECK bool retry_store_merge(struct keyspace *keyspace, struct slice key, struct slice record,
                                  int64_t expiry_ms);

/* Drops the records that were idle longest until the rest fit the budget. */
void retry_store_trim(struct keyspace *keyspace);

/* Drops all records, and returns how many there were. */
uint64_t retry_store_clear(struct keyspace *keyspace);

/* The greatest number that was done; 0: nothing is known of the id. For reads: changes nothing. */
uint64_t retry_store_last(struct keyspace *keyspace, const struct retry_id *id);

#endif
