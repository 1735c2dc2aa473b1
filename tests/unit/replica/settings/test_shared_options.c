/* test_shared_options.c -- options of the cluster: how it comes to them, and that all nodes have
 * them at one index, whatever becomes of the nodes. */
#include <stdio.h>
#include <string.h>

#include "base/level.h"
#include "kv/keyspace/keyspace_limits.h"
#include "lib/unit.h"
#include "replica/replica_internal.h"
#include "replica/settings/shared_options.h"
#include "unit/replica/three_nodes.h"

static const struct cluster_options *shared_of(uint32_t node)
{
    return &lab.nodes[node].replica->cluster_options;
}

/* What a node was told at its start. */
static void tell(uint32_t number, uint64_t memory_bytes_max, uint64_t hash_fields_max)
{
    struct replica *replica = lab.nodes[number].replica;
    struct replica_memory_options memory = {.bytes_max = memory_bytes_max,
                                            .policy = EVICT_ALLKEYS_LFU};
    struct container_limits limits = container_limits_default;
    limits.hash_fields_max = hash_fields_max;
    lab_begin_turn(&lab.nodes[number]);
    SET_OPTION(replica, memory, memory);
    SET_OPTION(replica, limits, limits);
}

static void restart(uint32_t number, uint32_t level, uint64_t memory_bytes_max)
{
    lab_crash(&lab.nodes[number]);
    lab.nodes[number].level = level;
    lab_start(&lab.nodes[number]);
    tell(number, memory_bytes_max, 7);
    lab_run_for(&lab, 3000);
}

static void check_all(uint64_t memory_bytes_max, uint64_t hash_fields_max)
{
    for (uint32_t i = 0; i < 3; i++) {
        const struct replica *replica = lab.nodes[i].replica;
        CU_ASSERT_TRUE(shared_of(i)->has_memory);
        CU_ASSERT_EQUAL(replica->options.memory.bytes_max, memory_bytes_max);
        CU_ASSERT_EQUAL(replica->self_info.memory_bytes_max, memory_bytes_max);
        CU_ASSERT_EQUAL(keyspace_limits(replica->keyspace)->hash_fields_max, hash_fields_max);
        CU_ASSERT_EQUAL(keyspace_state_hash(replica->keyspace),
                        keyspace_state_hash(lab.nodes[0].replica->keyspace));
    }
}

UNIT_TEST(shared_options, a_new_cluster_begins_with_its_founders)
{
    struct lab_node *founder =
        open_three_with(&(struct lab_options){.nodes_count = 3, .seed = 7, .outdated = 1});
    uint32_t last = 0;
    CU_ASSERT_NOT_EQUAL_FATAL(founder->number, last);
    for (uint32_t i = 0; i < 3; i++) {
        tell(i, 1000 * (i + 1), 7);
    }
    tell(founder->number, 5000, 3);
    restart(last, LEVEL_LATEST, 0);
    check_all(5000, 3);
    CU_ASSERT_EQUAL(shared_of(0)->memory_policy, EVICT_ALLKEYS_LFU);
    close_three();
}

/* A cluster of version 0.1.0, whose nodes are started again with this one. */
static void upgrade(const uint64_t memory_bytes_max[3])
{
    (void)open_three_with(&(struct lab_options){.nodes_count = 3, .seed = 2, .outdated = 7});
    expect(&clients[0], "HSET hash a 1", ":1\r\n");
    for (uint32_t i = 0; i < 3; i++) {
        CU_ASSERT_FALSE(shared_of(i)->has_memory);
        restart(i, LEVEL_LATEST, memory_bytes_max[i]);
    }
    CU_ASSERT_EQUAL(keyspace_level(lab.nodes[0].replica->keyspace), LEVEL_LATEST);
}

UNIT_TEST(shared_options, an_upgraded_cluster_keeps_the_limit_that_all_have)
{
    upgrade((const uint64_t[]){4000000, 4000000, 4000000});
    check_all(4000000, 512); /* and the limits of encodings that it had, whatever nodes were told */
    CU_ASSERT_EQUAL(shared_of(2)->memory_policy, EVICT_ALLKEYS_LFU);
    restart(1, LEVEL_LATEST, 10); /* is not asked any more */
    check_all(4000000, 512);
    close_three();
}

UNIT_TEST(shared_options, an_upgraded_cluster_whose_nodes_differ_goes_on_as_it_did)
{
    static const uint64_t bytes_max[] = {4000000, 0, 5000000};
    upgrade(bytes_max);
    for (uint32_t i = 0; i < 3; i++) {
        CU_ASSERT_FALSE(shared_of(i)->has_memory);
        CU_ASSERT_EQUAL(lab.nodes[i].replica->options.memory.bytes_max, bytes_max[i]);
    }
    struct lab_client client = {0};
    lab_client_open(&client, &lab.nodes[1], NULL);
    CU_ASSERT_PTR_NOT_NULL(strstr(ask(&client, "INFO raft"), "raft_difference0:maxmemory is 0"));
    expect(&client, "CONFIG SET maxmemory 3000000", "+OK\r\n");
    check_all(3000000, 512);
    CU_ASSERT_PTR_NULL(strstr(ask(&client, "INFO raft"), "raft_difference0"));
    lab_client_deinit(&client);
    close_three();
}

UNIT_TEST(shared_options, are_set_on_any_node_for_all)
{
    struct lab_node *leader = open_three(3);
    struct lab_client *client = &clients[lab_follower(&lab)->number];
    expect(client, "CONFIG SET hash-max-listpack-entries 2 maxmemory 123456789", "+OK\r\n");
    /* In force for whoever writes behind the reply, wherever. */
    expect(&clients[leader->number], "HSET hash a 1 b 2 c 3", ":3\r\n");
    expect(client, "OBJECT ENCODING hash", "$9\r\nhashtable\r\n");
    check_all(123456789, 2);
    expect(client, "QUORUM SET NX hash-max-listpack-entries 9 set-max-intset-entries 4", "+OK\r\n");
    check_all(123456789, 2);
    CU_ASSERT_EQUAL(shared_of(0)->limits.set_integers_max, 4);
    expect(client, "QUORUM SET set-max-intset-entries 5 maxmemory-policy none",
           "-ERR 'maxmemory-policy' is no option of the cluster, or cannot be that\r\n");
    CU_ASSERT_EQUAL(shared_of(0)->limits.set_integers_max, 4);
    close_three();
}

UNIT_TEST(shared_options, are_in_snapshots)
{
    (void)open_three(4);
    expect(&clients[0], "CONFIG SET hash-max-listpack-entries 2 maxmemory 123456789", "+OK\r\n");
    for (uint32_t i = 0; i < 3; i++) {
        expect(&clients[i], "SAVE", "+OK\r\n");
    }
    for (uint32_t i = 0; i < 3; i++) {
        lab_client_deinit(&clients[i]);
        lab_crash(&lab.nodes[i]);
    }
    for (uint32_t i = 0; i < 3; i++) {
        lab_start(&lab.nodes[i]);
        CU_ASSERT_EQUAL(keyspace_limits(lab.nodes[i].replica->keyspace)->hash_fields_max, 2);
        lab_client_open(&clients[i], &lab.nodes[i], NULL);
    }
    CU_ASSERT_PTR_NOT_NULL(lab_run_to_leader(&lab, 3000));
    lab_run_for(&lab, 500);
    check_all(123456789, 2);
    expect(&clients[0], "DEBUG RELOAD", "+OK\r\n");
    check_all(123456789, 2);
    close_three();
}

/* Refused is never done later, not even when something else is. */
UNIT_TEST(shared_options, are_not_set_without_a_leader)
{
    struct lab_node *leader = open_three(5);
    struct lab_node *follower = lab_follower(&lab);
    struct lab_client *client = &clients[follower->number];
    for (uint32_t i = 0; i < 3; i++) {
        if (&lab.nodes[i] != follower) {
            lab_crash(&lab.nodes[i]);
        }
    }
    lab_run_for(&lab, 2000);
    lab_client_say(client, "CONFIG SET hash-max-listpack-entries 2");
    CU_ASSERT_STRING_EQUAL(lab_client_hear(client, 20000), "-CLUSTERDOWN No Raft leader\r\n");
    for (uint32_t i = 0; i < 3; i++) {
        if (&lab.nodes[i] != follower) {
            lab_start(&lab.nodes[i]);
        }
    }
    (void)leader;
    CU_ASSERT_PTR_NOT_NULL(lab_run_to_leader(&lab, 5000));
    expect(client, "SET key value", "+OK\r\n");
    lab_run_for(&lab, 500);
    CU_ASSERT_EQUAL(shared_of(follower->number)->limits.hash_fields_max, 512);
    close_three();
}

UNIT_TEST(shared_options, are_refused_inside_a_transaction)
{
    (void)open_three(6);
    expect(&clients[0], "MULTI", "+OK\r\n");
    expect(&clients[0], "CONFIG SET maxmemory 5", "+QUEUED\r\n");
    expect(&clients[0], "EXEC",
           "*1\r\n-ERR cluster-wide options cannot be set inside a transaction\r\n");
    lab_run_for(&lab, 100);
    check_all(0, 512);
    close_three();
}
