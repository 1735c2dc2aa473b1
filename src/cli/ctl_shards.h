/* ctl_shards.h -- the shards of a cluster as QUORUM SHARDS describes them, and connections to them.
 *
 * A cluster that is not sharded appears as one shard, number 0, with all slots. So does one whose
 * node cannot tell: an older version, or a user without permission for the command.
 */
#ifndef QUORUM_CLI_CTL_SHARDS_H
#define QUORUM_CLI_CTL_SHARDS_H

#include <stdbool.h>
#include <stdint.h>

#include "base/slot_set.h"
#include "cli/ctl.h"

enum { CTL_SHARD_WORD_BYTES = 24, CTL_SHARD_TEXT_BYTES = 512, CTL_CLUSTER_ID_BYTES = 40 };

enum ctl_standing {
    CTL_STANDING_UNKNOWN, /* the node cannot tell; problem has its error, and no nodes are listed */
    CTL_STANDING_ALONE,   /* the cluster is not sharded */
    CTL_STANDING_JOINING, /* it is to be a shard, and has not been admitted as one */
    CTL_STANDING_MEMBER,
    CTL_STANDING_REMOVED, /* the shards are those that remained when this one was removed */
};

struct ctl_shard_node {
    char id[LIMIT_NODE_NAME_BYTES];
    char role[CTL_SHARD_WORD_BYTES]; /* leader, follower or learner */
    bool is_serving;
    char raft[LIMIT_ADDRESS_BYTES];
    char redis[LIMIT_ADDRESS_BYTES];
    uint64_t tls_port; /* on the host of redis; 0: none */
};

/* What this program has found by asking a shard's own nodes. */
enum ctl_sight {
    CTL_SIGHT_NONE, /* it has not asked them */
    CTL_SIGHT_DOWN, /* they do not answer, or have no leader */
    CTL_SIGHT_LEADER,
};

/* A flag that a node may not know, or that an older version does not send. */
enum ctl_fact { CTL_FACT_UNKNOWN, CTL_FACT_NO, CTL_FACT_YES };

struct ctl_shard {
    uint32_t number;
    bool is_online;     /* it has a leader, which has reported lately */
    uint64_t silent_ms; /* since that report; 0 if the node does not tell */
    struct slot_set slots;
    uint64_t keys;
    uint64_t memory_bytes;
    uint64_t memory_limit_bytes; /* 0: no limit is known */
    uint64_t operations;         /* a second */
    bool is_purging;             /* it is deleting keys of slots that it does not own */
    bool has_conflict;           /* it owns other slots than the catalog lists for it */
    enum ctl_fact is_new;        /* it has no slots, and was not drained */
    enum ctl_fact drained;       /* as the catalog records it: shard/shard_drains.h */
    bool is_replacing; /* its former nodes are shut out, and the new ones do not serve yet */
    enum ctl_sight sight;
    struct ctl_shard_node *nodes;
    uint32_t nodes_count;
};

struct ctl_move {
    uint64_t number;
    uint32_t from;
    uint32_t to;
    struct slot_set slots;
    char phase[CTL_SHARD_WORD_BYTES];
    uint64_t keys; /* both are 0 unless the source has begun and the move still runs */
    uint64_t keys_sent;
    char outcome[CTL_SHARD_WORD_BYTES]; /* "": it still runs */
    char detail[CTL_SHARD_TEXT_BYTES];  /* the outcome's cause and remedy */
};

struct ctl_shards {
    struct ctl_target asked; /* its login and TLS options are used for all nodes */
    enum ctl_standing standing;
    uint32_t own;                           /* the number of the asked node's shard */
    char problem[CTL_SHARD_TEXT_BYTES];     /* why the node cannot join, or cannot tell; or "" */
    char lock_holder[CTL_SHARD_TEXT_BYTES]; /* who took the rebalance lock last; or "" */
    char cluster[CTL_CLUSTER_ID_BYTES];     /* the ID that its shards share; "": unknown */
    struct ctl_shard *shards;               /* by ascending number; numbers may have gaps */
    uint32_t count;
    struct ctl_move *moves; /* the running and the most recent ones, by ascending number */
    uint32_t moves_count;
};

/* Each of the next three returns false with the cause in error (CTL_ERROR_BYTES). In both cases
 * out may be passed to ctl_shards_release. */

/* Reads a reply to QUORUM SHARDS. */
bool ctl_shards_parse(const redisReply *reply, struct ctl_shards *out, char *error);
/* Asks over an open connection to the node at asked. */
bool ctl_shards_ask(redisContext *context, const struct ctl_target *asked, struct ctl_shards *out,
                    char *error);
/* Connects, asks and disconnects. */
bool ctl_shards_read(const struct ctl_target *asked, struct ctl_shards *out, char *error);

struct ctl_shards ctl_shards_copy(const struct ctl_shards *shards);
void ctl_shards_release(struct ctl_shards *shards);

/* Whether the asked node belongs to a cluster of several shards. */
static inline bool ctl_shards_are_several(const struct ctl_shards *shards)
{
    return shards->standing == CTL_STANDING_MEMBER && shards->count > 1;
}

/* Whether the view is known to be of another cluster than the expected one. */
bool ctl_shards_are_foreign(const struct ctl_shards *view, const struct ctl_shards *expected);

/* Whether the list describes the cluster as it is. If not, why has the cause and the remedy. */
enum { CTL_SHARD_COMPLAINT_BYTES = 2 * CTL_SHARD_TEXT_BYTES };
bool ctl_shards_are_current(const struct ctl_shards *shards, char why[CTL_SHARD_COMPLAINT_BYTES]);

/* What to tell about a shard with has_conflict. */
#define CTL_SHARD_CONFLICT                                                                         \
    "shard %u owns other slots than the catalog lists, so slots may have two owners or none"
#define CTL_SHARD_CONFLICT_REMEDY "restore all shards from a backup; see docs/recovery.md"

/* These return NULL if there is none. */
const struct ctl_shard *ctl_shards_find(const struct ctl_shards *shards, uint64_t number);
/* The shard that has a node at this Raft address, or NULL. */
const struct ctl_shard *ctl_shards_find_at(const struct ctl_shards *shards, const char *raft);
const struct ctl_shard *ctl_shards_slot_owner(const struct ctl_shards *shards, uint32_t slot);
const struct ctl_shard *ctl_shards_key_owner(const struct ctl_shards *shards, struct slice key);
const struct ctl_shard_node *ctl_shard_leader(const struct ctl_shard *shard);

/* The running move in which the shard takes part, or NULL. */
const struct ctl_move *ctl_shards_move_of(const struct ctl_shards *shards, uint32_t number);

static inline bool ctl_move_is_running(const struct ctl_move *move)
{
    return move->outcome[0] == '\0';
}

/* The asked node, the address that each node announces, and the host of its Raft address. */
enum { CTL_SHARD_TARGETS_MAX = 1 + 2 * LIMIT_MEMBERS };

/* Lists where the shard's nodes may answer, the most promising first, and returns the count. */
int ctl_shards_targets(const struct ctl_shards *shards, const struct ctl_shard *shard,
                       struct ctl_target out[CTL_SHARD_TARGETS_MAX]);

/* These connect to a node that confirms that it belongs to the shard, and write its address to at.
 * NULL: there is none, and error (CTL_ERROR_BYTES) names the shard and the cause. The caller frees
 * the connection with redisFree. With CTL_STANDING_UNKNOWN, both connect to the asked node. */
redisContext *ctl_shards_connect(const struct ctl_shards *shards, const struct ctl_shard *shard,
                                 struct ctl_target *at, char *error);
redisContext *ctl_shards_connect_leader(const struct ctl_shards *shards,
                                        const struct ctl_shard *shard, struct ctl_target *at,
                                        char *error);

/* Whether a field of the node's INFO raft has this value. If it has another, error is otherwise. */
bool ctl_shards_confirm(redisContext *context, const char *field, const char *value,
                        const char *otherwise, char *error);

/* Keeps a connection's commands on the shard of its node, also those without keys. A server that
 * does not know the request forwards nothing, which counts as success. */
bool ctl_shards_stop_forwarding(redisContext *context, char *error);

#endif
