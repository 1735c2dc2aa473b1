/* replace_link.h -- the links of shard replace, to the survivors and to the new nodes. */
#ifndef QUORUM_CLI_REPLACE_REPLACE_LINK_H
#define QUORUM_CLI_REPLACE_REPLACE_LINK_H

#include "cli/ctl_link.h"
#include "replica/replace/replace.h"

struct replace_link {
    struct ctl_shards view; /* of the node that -h and -p name */
    uint32_t lost_shard;
    uint64_t patience_ms;                 /* with a shard that has no leader */
    struct ctl_link shards[LIMIT_SHARDS]; /* each begins with its first request */
    struct ctl_link group;                /* of the node that --with names */
};

/* The link must be zeroed, apart from lost_shard. False: it has printed the cause. Close it in both
 * cases. */
bool replace_link_open(struct replace_link *link, const struct ctl_target *survivor,
                       const struct ctl_target *new_node);
void replace_link_close(struct replace_link *link);

/* Whether the named survivor hears from the shard, and other nodes than the new ones lead it. */
bool replace_link_finds_leader(const struct replace_link *link, uint32_t shard);

/* Looks at the lost shard's addresses for a node that runs with the data of this Raft group. */
bool replace_link_find_remnant(const struct replace_link *link, const struct shard_id *group,
                               struct ctl_target *out);

/* The ask of struct replace_host. It gives up once ctl_is_interrupted. */
enum replace_answer replace_link_ask(struct replace_link *link, uint32_t shard,
                                     const struct slice *words, struct buf *reply);

#endif
