/* clients_route.h -- to which node a chaos client talks, and which slot its keys are in.
 *
 * In a sharded cluster a client picks a hash tag and any node, and keeps the tag while it follows
 * redirects. So it asks former and future owners of a slot too.
 */
#ifndef QUORUM_TESTS_CHAOS_CLIENTS_ROUTE_H
#define QUORUM_TESTS_CHAOS_CLIENTS_ROUTE_H

#include <hiredis/hiredis.h>

#include "lib/cluster.h"

/* Every key of a sharded campaign begins with one of these. */
enum { CLIENTS_TAGS_COUNT = 3 };
extern const char *const clients_tags[CLIENTS_TAGS_COUNT];

struct clients_route {
    const struct cluster *shards; /* one for a cluster that is not sharded */
    uint32_t shards_count;
    const char *tag; /* "" without shards */
    const struct cluster_node *node;
    uint16_t moved_port; /* of the last MOVED, until it is followed; 0: none */
    uint64_t redirects;  /* that were followed */
};

/* Chooses the next node: one of the shard that MOVED has named, or else any. */
void clients_route_next(struct clients_route *route, uint64_t *random);

/* Remembers where a reply points if it is MOVED. The reply may be NULL. */
void clients_route_note(struct clients_route *route, const redisReply *reply);

#endif
