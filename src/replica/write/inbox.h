/* inbox.h -- the batches of followers that wait for the leader's next entry. */
#ifndef QUORUM_REPLICA_WRITE_INBOX_H
#define QUORUM_REPLICA_WRITE_INBOX_H

#include "base/list.h"
#include "replica/write/sequences.h"
#include "wire/entry_payload.h"

struct peer_forward;
struct replica;

/* A follower's batch that waits to be appended. */
struct inbox_batch {
    struct list link;
    struct batch_header header;
    uint64_t rank; /* The inbox is sorted by this, which gives the origins equal shares of bytes. */
    uint64_t arguments_count;
    struct slice commands; /* in the same allocation */
};

/* Batches of followers; used by a leader. */
struct inbox {
    struct list batches;
    uint64_t bytes;
    /* The last sequence of each origin that this leader has taken in its present term. */
    struct sequences accepted;
};

/* Takes a follower's batch, or refuses it. */
void inbox_receive(struct replica *replica, uint64_t from, const struct peer_forward *forward);
/* Gives all waiting batches back to their origins: leadership is lost. */
void inbox_refuse_all(struct replica *replica);
/* Takes a batch out, and frees it. */
void inbox_drop(struct inbox *inbox, struct inbox_batch *batch);
void inbox_deinit(struct inbox *inbox);

#endif
