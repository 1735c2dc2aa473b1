/* founding.c -- blank nodes whose list names somebody who has a cluster already. */
#include <stdio.h>
#include <string.h>

#include "integration/membership.h"
#include "integration/suite.h"
#include "lib/check.h"
#include "lib/files.h"
#include "lib/http_client.h"
#include "lib/redis_client.h"

/* Node-1 alone, with data, and stopped again; then all are to be started with the list of all. */
static void prepare_one(struct cluster *cluster)
{
    struct cluster alone = *cluster;
    alone.nodes_count = 1;
    alone.peers[0] = '\0';
    cluster_start(&alone);
    redisContext *client = redis_client_open(alone.nodes[0].redis_port);
    expect(client, "+OK", "SET founding first");
    redisFree(client);
    cluster_stop(&alone, 0);
}

static void check_one_cluster(struct cluster *cluster)
{
    for (uint32_t i = 0; i < cluster->nodes_count; i++) {
        member_wait_voter(cluster, 0, i);
        redisContext *client = redis_client_open(cluster->nodes[i].redis_port);
        expect(client, "\"first\"", "GET founding");
        redisFree(client);
    }
    cluster_check_agreement(cluster);
}

void test_growing_by_a_list(struct cluster *cluster)
{
    prepare_one(cluster);
    /* The one with data last. */
    for (uint32_t i = cluster->nodes_count; i > 0; i--) {
        cluster_launch(cluster, i - 1);
    }
    check_one_cluster(cluster);
    /* The same line once more. */
    cluster_kill_all(cluster);
    cluster_start(cluster);
    check_one_cluster(cluster);
}

/* A fourth is started with a list of all, and a fifth that knows only the fourth. */
void test_joining_by_a_list(struct cluster *cluster)
{
    cluster_start(cluster);
    redisContext *client = redis_client_open(cluster->nodes[0].redis_port);
    expect(client, "+OK", "SET founding first");
    redisFree(client);
    uint32_t fourth = cluster_add_node(cluster, 0);
    cluster->nodes[fourth].join[0] = '\0';
    size_t used = strlen(cluster->peers);
    (void)snprintf(cluster->peers + used, sizeof(cluster->peers) - used, ",%s=127.0.0.1:%u",
                   cluster->nodes[fourth].name, cluster->nodes[fourth].raft_port);
    cluster_launch(cluster, fourth);
    member_wait_voter(cluster, 0, fourth);
    uint32_t fifth = cluster_add_node(cluster, 0);
    cluster->nodes[fifth].join[0] = '\0';
    (void)snprintf(cluster->peers, sizeof(cluster->peers), "%s=127.0.0.1:%u,%s=127.0.0.1:%u",
                   cluster->nodes[fourth].name, cluster->nodes[fourth].raft_port,
                   cluster->nodes[fifth].name, cluster->nodes[fifth].raft_port);
    cluster_launch(cluster, fifth);
    check_one_cluster(cluster);
}

/* The two new ones meet a member that cannot add them, for it has no majority and does not even
 * know the name of its cluster; then it is away, and they are started again: they would be a
 * majority of their list. */
void test_founding_nothing(struct cluster *cluster)
{
    struct cluster pair = *cluster;
    pair.nodes_count = 2;
    (void)snprintf(pair.peers, sizeof(pair.peers), "node-1=127.0.0.1:%u,node-2=127.0.0.1:%u",
                   cluster->nodes[0].raft_port, cluster->nodes[1].raft_port);
    cluster_start(&pair);
    redisContext *client = redis_client_open(cluster->nodes[0].redis_port);
    expect(client, "+OK", "SET founding first"); /* with two voters: it is on both disks */
    redisFree(client);
    cluster_kill_all(&pair);
    files_remove_tree(cluster->nodes[1].data);

    struct cluster_node renamed = cluster->nodes[1];
    (void)snprintf(renamed.name, sizeof(renamed.name), "node-4");
    cluster->nodes[1] = renamed;
    (void)snprintf(cluster->peers, sizeof(cluster->peers),
                   "node-1=127.0.0.1:%u,node-4=127.0.0.1:%u,node-3=127.0.0.1:%u",
                   cluster->nodes[0].raft_port, renamed.raft_port, cluster->nodes[2].raft_port);
    for (uint32_t i = 0; i < cluster->nodes_count; i++) {
        cluster_launch(cluster, i);
    }
    for (uint32_t i = 1; i < cluster->nodes_count; i++) {
        cluster_wait_for_log(cluster, i, "will not bootstrap a new one");
    }
    cluster_kill_all(cluster);
    for (uint32_t i = 1; i < cluster->nodes_count; i++) {
        cluster_launch(cluster, i);
        cluster_wait_answer(cluster, i);
        char field[64];
        CHECK(cluster_get_raft_field(cluster, i, "raft_nodes", field));
        CHECK(strcmp(field, "0") == 0); /* with nobody to found it with */
        CHECK(cluster_get_raft_field(cluster, i, "raft_is_voting", field));
        CHECK(strcmp(field, "no") == 0);
    }
}

/* A majority of the list does not wait for ever; who comes later with data of its own stays apart,
 * and both sides say so. */
void test_late_founder(struct cluster *cluster)
{
    prepare_one(cluster);
    cluster_launch(cluster, 1);
    cluster_launch(cluster, 2);
    cluster_wait_answer(cluster, 1);
    cluster_wait_served(cluster, 1);
    cluster_wait_for_log(cluster, 1, "is not responding");
    cluster_launch(cluster, 0);
    cluster_wait_for_log(cluster, 0, "belongs to another cluster");
    cluster_wait_for_log(cluster, 1, "belongs to another cluster");
    redisContext *client = redis_client_open(cluster->nodes[0].redis_port);
    expect(client, "\"first\"", "GET founding");
    redisFree(client);
    cluster_wait_for_log(cluster, 0, "the nodes differ: peers lists node-2, node-3");
    struct http_answer answer = http_call(cluster->nodes[0].http_port, "GET /status", "", NULL);
    CHECK(strstr(answer.body, "\"differences\":[\"peers lists node-2, node-3") != NULL);
    http_answer_free(&answer);
}

void test_awaited_founder(struct cluster *cluster)
{
    cluster_add_option(cluster, "--bootstrap-needs-all=yes");
    prepare_one(cluster);
    cluster_launch(cluster, 1);
    cluster_launch(cluster, 2);
    cluster_wait_for_log(cluster, 1, "so this node waits for it");
    cluster_wait_for_log(cluster, 2, "so this node waits for it");
    cluster_launch(cluster, 0);
    check_one_cluster(cluster);
}

/* A start-up script does not retry: its first commands arrive before any leader is elected. */
void test_bootstrap_by_two_of_three(struct cluster *cluster)
{
    cluster_add_option(cluster, "--request-timeout=20000");
    cluster_launch(cluster, 0);
    cluster_wait_answer(cluster, 0);
    redisContext *client = redis_client_open(cluster->nodes[0].redis_port);
    cluster_launch(cluster, 1);
    expect(client, "+OK", "ACL SETUSER app on");
    expect(client, ":7", "EVAL return(7) 0");
    redisFree(client);

    cluster_launch(cluster, 2);
    cluster_wait_answer(cluster, 2);
    struct http_answer answer =
        http_call(cluster->nodes[2].http_port, "POST /put", "Idempotency-Key: first\r\n",
                  "{\"key\":\"a\",\"value\":\"1\"}");
    CHECK(answer.status == 200);
    http_answer_free(&answer);
    cluster_check_agreement(cluster);
}
