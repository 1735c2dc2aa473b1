/* copies.h -- how many other members have a committed entry on disk: the answer of WAIT.
 *
 * Only the leader knows each member's progress. A follower or learner with a waiting client
 * subscribes to it, and renews the subscription while the client waits. The leader then sends a
 * report whenever the progress changes. Lost frames and leader changes are covered by the renewal.
 */
#ifndef QUORUM_REPLICA_MEMBERS_COPIES_H
#define QUORUM_REPLICA_MEMBERS_COPIES_H

#include "wire/peer_message.h"

struct replica;

struct copies_subscriber {
    uint64_t id;
    uint64_t until_ms;
    struct peer_progress sent;
};

/* Zeroed memory is valid. */
struct copies {
    /* Of a leader. */
    struct copies_subscriber subscribers[LIMIT_MEMBERS];
    uint32_t subscribers_count;
    /* Of a follower. */
    bool is_watched; /* copies_watch wants a subscription to be sent */
    uint64_t subscribed_term;
    uint64_t renew_at_ms;
    struct peer_progress report;
    uint64_t report_until_ms;
};

/* The number of other members, learners included, that are known to have a committed entry. */
uint32_t copies_count(const struct replica *replica, uint64_t index);

/* Keeps copies_count up to date. Call it in every turn in which a client waits for more. */
void copies_watch(struct replica *replica);

/* Takes PROGRESS_WANTED and PROGRESS. */
void copies_on_message(struct replica *replica, const struct peer_message *message);

/* Once a turn: sends the subscription or the reports that are due. */
void copies_turn(struct replica *replica);

#endif
