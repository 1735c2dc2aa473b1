/* cluster_slots.c -- giving every shard of a cluster its slots. See cluster.h. */
#include <stdio.h>
#include <string.h>

#include "lib/check.h"
#include "lib/cluster.h"
#include "lib/patience.h"
#include "lib/redis_client.h"

enum { SLOTS = 16384, POLL_MS = 20 };

/* Whether a node sees every shard online and with slots, and no move or purge. */
static bool is_spread(const redisReply *view, uint32_t shards_count)
{
    const redisReply *shards = redis_client_field(view, "shards");
    const redisReply *moves = redis_client_field(view, "moves");
    bool is_so = shards->elements == shards_count;
    for (size_t i = 0; is_so && i < shards->elements; i++) {
        is_so = redis_client_field(shards->element[i], "slots-count")->integer > 0 &&
                redis_client_field(shards->element[i], "online")->integer == 1 &&
                redis_client_field(shards->element[i], "purging")->integer == 0;
    }
    for (size_t i = 0; is_so && i < moves->elements; i++) {
        is_so = redis_client_field(moves->element[i], "outcome")->str != NULL;
    }
    return is_so;
}

/* Shards are numbered in the order in which they register, so each is asked for its number. A move
 * is refused while another one runs, or if it is already done. */
static bool ask_for_slots(const struct cluster *shard, uint32_t node)
{
    uint32_t place = (uint32_t)(shard - shard->shards), count = shard->shards_count;
    redisContext *client = redis_client_open(shard->nodes[node].redis_port);
    redisReply *view = redis_client_call(client, "QUORUM SHARDS");
    bool is_member = view->type == REDIS_REPLY_ARRAY &&
                     strcmp(redis_client_field(view, "standing")->str, "member") == 0;
    bool is_done = is_member && is_spread(view, count);
    if (is_member && !is_done && place > 0) {
        freeReplyObject(redis_client_call(client, "QUORUM MOVE-SLOTS %u-%u %lld",
                                          SLOTS * place / count, SLOTS * (place + 1) / count - 1,
                                          redis_client_field(view, "shard")->integer));
    }
    freeReplyObject(view);
    redisFree(client);
    return is_done;
}

void cluster_wait_ready(struct cluster *cluster)
{
    for (uint32_t i = 0; i < cluster->shards_count; i++) {
        (void)cluster_wait_leader(cluster_shard(cluster, i));
    }
    struct patience patience = patience_begin(cluster, 3 * PATIENCE_IDLE_MS);
    for (bool is_done = cluster->shards_count == 1; !is_done; check_sleep_ms(POLL_MS)) {
        if (!patience_lasts(&patience)) {
            FAIL("a shard does not join, or does not get its slots");
        }
        is_done = true;
        for (uint32_t i = 0; i < cluster->shards_count; i++) {
            for (uint32_t j = 0; j < cluster->shards[i].nodes_count; j++) {
                is_done = ask_for_slots(&cluster->shards[i], j) && is_done;
            }
        }
    }
}
