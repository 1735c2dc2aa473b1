/* bottleneck.h -- the resources that can slow writes, as named in INFO, metrics and quorumctl. */
#ifndef QUORUM_BASE_BOTTLENECK_H
#define QUORUM_BASE_BOTTLENECK_H

enum bottleneck {
    BOTTLENECK_NONE,
    BOTTLENECK_DISK,        /* of this node */
    BOTTLENECK_REPLICATION, /* the links to the other nodes, or their disks */
    BOTTLENECK_EXECUTION,
    BOTTLENECK_SNAPSHOT,
    BOTTLENECK_SHARD, /* another shard, or the link to it */
    BOTTLENECKS,
};

static inline const char *bottleneck_name(enum bottleneck bottleneck)
{
    static const char *const names[BOTTLENECKS] = {"none",      "disk",     "replication",
                                                   "execution", "snapshot", "shard"};
    return names[bottleneck];
}

#endif
