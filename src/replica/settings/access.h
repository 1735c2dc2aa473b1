/* access.h -- keeps a node with weaker options than the cluster's from being a way in.
 *
 * requirepass and the demand for client certificates are options of each node, but every node can
 * reach all data. So each node works out what the cluster demands, and applies that to its own
 * clients when they log in. Every path to the data begins with a login, and needs no other check.
 *
 * The cluster demands what any of its nodes demands. Members report their options to each other,
 * and each leader reports those of its members to the other shards. The leader of shard 0 also logs
 * the result as options of the cluster, which all shards copy from LEVEL_ACCESS_RULES on. A node
 * that lacks a report, as after a restart, follows those. Silence therefore never lifts a demand.
 */
#ifndef QUORUM_REPLICA_SETTINGS_ACCESS_H
#define QUORUM_REPLICA_SETTINGS_ACCESS_H

#include <stdint.h>

#include "base/access_rules.h"

struct replica;

/* The demands of several nodes. */
struct access_survey {
    struct access_rules rules;
    bool is_complete; /* all of them have reported lately */
};

struct access {
    struct access_survey members; /* of this Raft group */
    struct access_survey cluster; /* of all shards; while it is incomplete, also of the log */
    bool is_known;                /* see access_is_known */
    uint64_t reviewed_ms;
    uint64_t batch; /* in which this node has last proposed the rules; 0: none */
    uint64_t propose_ms;
};

/* What all nodes of all shards demand, including this one. */
const struct access_survey *access_of_cluster(const struct replica *replica);

/* Whether this node knows the users, and since its start has had all reports or a current log. */
bool access_is_known(const struct replica *replica);

/* Whether other nodes demand client certificates, and this node's options do not. */
bool access_inherits_certificate(const struct replica *replica);

/* ---- For the replica itself ---- */

/* Call this when an option or a report has changed. */
void access_review(struct replica *replica);

void access_turn(struct replica *replica);

#endif
