/* sentinel.h -- private: the port that speaks Redis Sentinel, for clients that find a server so.
 *
 * DESIGN. Each node is a Sentinel, and all of them watch one master: the leader. A client asks any
 * of them for its address, connects there, and asks again when that connection breaks; many also
 * subscribe to +switch-master. What is told is what this node knows at that moment (roster.h):
 * without a leader there is no address, and the client goes on to the next Sentinel.
 *
 *     sentinel.c          the commands of the port, and those that it shares with the other one
 *     sentinel_tell.c     SENTINEL MASTERS and the like: nodes as fields
 *     sentinel_events.c   +switch-master and its kin
 *
 * Whoever may connect may ask, for most clients send Sentinels no password; only SENTINEL FAILOVER
 * needs a user, who may use QUORUM TRANSFER. Events are none of the channels of PUBLISH: nobody can
 * send any, nor hear others' messages here.
 */
#ifndef QUORUM_CLIENT_DISCOVERY_SENTINEL_H
#define QUORUM_CLIENT_DISCOVERY_SENTINEL_H

#include "base/address.h"
#include "client/executor.h"
#include "client/pubsub/pubsub.h"

struct roster;
struct roster_node;

enum { SENTINEL_NAME_BYTES = LIMIT_NODE_NAME_BYTES };

/* What was told of a node last. */
struct sentinel_told {
    uint64_t id;
    struct address redis;
    bool is_down;
};

/* Subscribers that get the same addresses in their events. */
struct sentinel_audience {
    struct pubsub pubsub;
    struct sentinel_told master; /* id 0: there was none yet */
    struct sentinel_told others[LIMIT_MEMBERS];
    uint32_t others_count;
};

struct sentinel {
    char name[SENTINEL_NAME_BYTES]; /* of the one master */
    struct sentinel_audience plain;
    struct sentinel_audience tls;
    uint64_t look_at_ms;
    uint64_t seen_leader;
    bool was_settled;
};

void sentinel_init(struct sentinel *sentinel, uint64_t seed);
void sentinel_deinit(struct sentinel *sentinel);

/* Whether this shard lacks some slots. The port then names no master and no replicas. */
bool sentinel_is_partial(const struct executor *executor);

/* As executor_execute, for a session of the port. */
enum execute_result sentinel_execute(struct session *session, const struct slice *arguments,
                                     uint32_t arguments_count);

/* Once a turn: publishes what has changed, if the node has such a port. */
void sentinel_turn(struct executor *executor);

/* ---- sentinel_tell.c ---- */

/* SENTINEL MASTERS, MASTER, REPLICAS and SENTINELS. */
void sentinel_tell_masters(struct session *session, const struct roster *roster);
void sentinel_tell_master(struct session *session, const struct roster *roster);
void sentinel_tell_replicas(struct session *session, const struct roster *roster);
void sentinel_tell_sentinels(struct session *session, const struct roster *roster);

/* INFO's section. */
void sentinel_write_info(const struct session *session, const struct roster *roster,
                         struct buf *out);

#endif
