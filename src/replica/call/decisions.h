/* decisions.h -- the records of transactions that have committed with this shard as their home.
 *
 * A record stays until every participant has applied its share. It has the FINISH of each, so any
 * leader of the home can complete the transaction.
 *
 * Row CALL_ROW_DECISION: u64 fencing token, u64 catalog version, and call.participants. For shared
 * locks, the version has its highest bit set, and is followed by a u64 place in the order.
 */
#ifndef QUORUM_REPLICA_CALL_DECISIONS_H
#define QUORUM_REPLICA_CALL_DECISIONS_H

#include "replica/call/call_rows.h"

struct replica;

struct decision {
    uint64_t token;
    uint64_t catalog;
    struct slice participants; /* borrowed until the keyspace changes */
    bool is_shared;
};

/* The table has the shared ones in the order of their commits: by token, and then by place. Places
 * begin at 1 again whenever the table is empty. */
struct decision_record {
    struct call_record record;
    uint64_t token; /* 0 unless it is shared */
    uint64_t place;
    bool is_shared;
    /* For sequencer.c. */
    bool is_sent;
    uint32_t unconfirmed_count;
};

/* Forgets all records, and takes those of the keyspace. */
void decisions_load(struct replica *replica);
void decisions_deinit(struct call_table *decisions);

void decisions_add(struct replica *replica, const struct call_name *name,
                   const struct decision *decision);
/* No effect if there is no such record. */
void decisions_forget(struct replica *replica, const struct call_name *name);

MUST_CHECK bool decisions_find(struct replica *replica, const struct call_name *name,
                               struct decision *out);

/* Appends the key and the value of each record's row, as slices. False: out would exceed bytes_max.
 */
MUST_CHECK bool decisions_put_rows(struct replica *replica, size_t bytes_max, struct buf *out);

/* The value of a record's row. place is 0 unless the locks are shared. */
void decisions_encode(const struct decision *decision, uint64_t place, struct buf *out);
bool decisions_decode(struct slice row, struct decision *out, uint64_t *place);

/* Reads the next of the participants. False at their end. */
MUST_CHECK bool decisions_next_participant(struct bytes_reader *participants, uint32_t *shard,
                                           struct slice *finish);

#endif
