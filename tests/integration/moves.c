/* moves.c -- nodes that are started again at other addresses. */
#include <stdio.h>
#include <string.h>

#include "integration/membership.h"
#include "integration/suite.h"
#include "lib/check.h"
#include "lib/files.h"
#include "lib/redis_client.h"

/* All nodes are told the list of today, by name or by address alone. */
static void write_list(struct cluster *cluster, bool with_names)
{
    size_t used = 0;
    for (uint32_t i = 0; i < cluster->nodes_count; i++) {
        const struct cluster_node *node = &cluster->nodes[i];
        int bytes = snprintf(cluster->peers + used, sizeof(cluster->peers) - used,
                             "%s%s%s127.0.0.1:%u", i == 0 ? "" : ",", with_names ? node->name : "",
                             with_names ? "=" : "", node->raft_port);
        used += (size_t)bytes;
    }
}

static void check_found(struct cluster *cluster, uint32_t node, const char *value)
{
    redisContext *client = redis_client_open(cluster->nodes[node].redis_port);
    expect(client, value, "GET moves");
    redisFree(client);
}

/* Waits until the members' list of one node has another's address of today. */
static void wait_recorded(struct cluster *cluster, uint32_t through, uint32_t node)
{
    char part[64];
    (void)snprintf(part, sizeof(part), "changed its Raft address to 127.0.0.1:%u",
                   cluster->nodes[node].raft_port);
    cluster_wait_for_log(cluster, through, part);
}

/* Two move, one after the other; then the one that has stayed fails. */
void test_moved_one_by_one(struct cluster *cluster)
{
    cluster_start(cluster);
    redisContext *client = redis_client_open(cluster->nodes[0].redis_port);
    expect(client, "+OK", "SET moves before");
    redisFree(client);
    for (uint32_t i = 0; i < 2; i++) {
        cluster_stop(cluster, i);
        cluster->nodes[i].raft_port = cluster_free_port();
        write_list(cluster, true);
        cluster_restart(cluster, i);
        wait_recorded(cluster, 2, i);
    }
    cluster_kill(cluster, 2);
    (void)cluster_wait_leader(cluster);
    check_found(cluster, 0, "\"before\"");
    check_found(cluster, 1, "\"before\"");
}

/* By their log, nobody reaches anybody. */
void test_moved_all_at_once(struct cluster *cluster)
{
    cluster_start(cluster);
    redisContext *client = redis_client_open(cluster->nodes[0].redis_port);
    expect(client, "+OK", "SET moves before");
    redisFree(client);
    for (uint32_t round = 0; round < 2; round++) {
        cluster_kill_all(cluster);
        for (uint32_t i = 0; i < cluster->nodes_count; i++) {
            cluster->nodes[i].raft_port = cluster_free_port();
        }
        write_list(cluster, round == 0);
        cluster_start(cluster);
        for (uint32_t i = 0; i < cluster->nodes_count; i++) {
            wait_recorded(cluster, 0, i);
            check_found(cluster, i, "\"before\"");
        }
    }
    cluster_check_agreement(cluster);
}

/* The others bootstrap without the last node, so it learns its recorded address only from them. */
void test_moved_without_log(struct cluster *cluster)
{
    cluster_launch(cluster, 0);
    cluster_launch(cluster, 1);
    for (uint32_t i = 0; i < 2; i++) {
        cluster_wait_answer(cluster, i);
        cluster_wait_served(cluster, i);
    }
    cluster_kill(cluster, 0);
    cluster_kill(cluster, 1);
    cluster->nodes[2].raft_port = cluster_free_port();
    write_list(cluster, true);
    cluster_start(cluster);
    wait_recorded(cluster, 0, 2);
    cluster_check_agreement(cluster);
}

/* Such a node could also be a stranger with a member's ID, so an operator has to decide. */
void test_moved_without_data(struct cluster *cluster)
{
    cluster_start(cluster);
    const uint32_t node = member_grow(cluster, 0, true);
    cluster_stop(cluster, node);
    files_remove_tree(cluster->nodes[node].data);
    cluster->nodes[node].raft_port = cluster_free_port();
    (void)snprintf(cluster->nodes[node].announce, sizeof(cluster->nodes[node].announce),
                   "127.0.0.1:%u", cluster->nodes[node].raft_port);
    cluster->nodes[node].is_outside = true;
    cluster_launch(cluster, node);
    cluster_wait_for_log(cluster, node, "quorumctl remove node-4");
    cluster_wait_for_log(cluster, cluster_wait_leader(cluster), "run quorumctl remove");
    member_remove(cluster, 0, node);
    member_wait_voter(cluster, 0, node);
}
