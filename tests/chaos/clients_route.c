/* clients_route.c -- see clients_route.h. */
#include "chaos/clients_route.h"

#include <stdlib.h>
#include <string.h>

#include "lib/check.h"

/* Slots 15495, 3300 and 7365: one in each third. */
const char *const clients_tags[CLIENTS_TAGS_COUNT] = {"{a}", "{b}", "{c}"};

static const struct cluster_node *any_node(const struct cluster *shard, uint64_t *random)
{
    return &shard->nodes[check_random(random, shard->nodes_count)];
}

/* MOVED names the leader, but followers must be tested as well. */
static const struct cluster_node *follow(const struct clients_route *route, uint64_t *random)
{
    for (uint32_t i = 0; i < route->shards_count; i++) {
        const struct cluster *shard = &route->shards[i];
        for (uint32_t j = 0; j < shard->nodes_count; j++) {
            if (shard->nodes[j].redis_port == route->moved_port) {
                return check_random(random, 2) == 0 ? &shard->nodes[j] : any_node(shard, random);
            }
        }
    }
    FAIL("MOVED names the port %u, which no node has", route->moved_port);
}

void clients_route_next(struct clients_route *route, uint64_t *random)
{
    if (route->shards_count == 1) {
        route->tag = "";
        route->node = any_node(route->shards, random);
    } else if (route->moved_port != 0) {
        route->node = follow(route, random);
        route->moved_port = 0;
        route->redirects++;
    } else {
        route->tag = clients_tags[check_random(random, CLIENTS_TAGS_COUNT)];
        route->node = any_node(&route->shards[check_random(random, route->shards_count)], random);
    }
}

void clients_route_note(struct clients_route *route, const redisReply *reply)
{
    if (reply != NULL && reply->type == REDIS_REPLY_ERROR &&
        strncmp(reply->str, "MOVED ", 6) == 0) {
        const char *colon = strrchr(reply->str, ':');
        CHECK(route->shards_count > 1 && colon != NULL);
        route->moved_port = (uint16_t)strtoul(colon + 1, NULL, 10);
    }
}
