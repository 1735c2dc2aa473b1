/* replace_link.h -- quorumctl's connections to the leaders of the survivors and of the new nodes.
 *
 * The new nodes have their own default user until they receive the cluster's users. The link
 * therefore tries the given login there first, then the password alone, and then none.
 */
#ifndef QUORUM_CLI_REPLACE_REPLACE_LINK_H
#define QUORUM_CLI_REPLACE_REPLACE_LINK_H

#include "cli/ctl_shards.h"
#include "replica/replace/replace.h"

struct leader_link {
    redisContext *context; /* NULL: the next request connects */
    uint32_t next_node;
    bool has_own_login; /* the connection lacks the given user or password */
};

struct replace_link {
    struct ctl_shards view;       /* of the node that -h and -p name */
    struct ctl_shards group_view; /* of the node that --with names */
    uint32_t lost_shard;
    uint64_t patience_ms; /* with a shard that has no leader */
    struct leader_link shards[LIMIT_SHARDS];
    struct leader_link group;
};

/* The link must be zeroed, apart from lost_shard. False: it has printed the cause. Close it in both
 * cases. */
bool replace_link_open(struct replace_link *link, const struct ctl_target *survivor,
                       const struct ctl_target *new_node);
void replace_link_close(struct replace_link *link);

/* Whether the named survivor hears from the lost shard, and other nodes than the new ones lead it.
 */
bool replace_link_finds_leader(const struct replace_link *link);

/* Looks at the lost shard's addresses for a node that runs with the data of this Raft group. */
bool replace_link_find_remnant(const struct replace_link *link, const struct shard_id *group,
                               struct ctl_target *out);

/* The ask of struct replace_host. It gives up once ctl_is_interrupted. */
enum replace_answer replace_link_ask(struct replace_link *link, uint32_t shard,
                                     const struct slice *words, struct buf *reply);

#endif
