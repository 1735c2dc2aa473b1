/* test_shard_catalog.c -- shards that join and leave, and the requests of an operator. */
#include "kv/keyspace/keyspace_slots.h"
#include "lib/unit.h"
#include "replica/shard/shards_internal.h"
#include "unit/replica/shard_lab.h"

static const struct lab_options one_node = {.nodes_count = 1, .seed = 1, .is_cluster = true};

UNIT_TEST(shard_catalog, bad_moves_are_refused)
{
    shard_lab_open(1, 1);
    shard_lab_expect(0, "QUORUM MOVE-SLOTS 1 1", "-ERR this cluster is not sharded");
    for (int i = 0; i < 2; i++) {
        (void)shard_lab_grow(1);
    }
    CU_ASSERT_EQUAL(shard_lab_move("0-9", 1), MOVE_DONE);
    shard_lab_expect(1, "QUORUM MOVE-SLOTS 16384 1", "-ERR slots are numbers from 0 to 16383");
    shard_lab_expect(1, "QUORUM MOVE-SLOTS 9-x 1", "-ERR slots are numbers from 0 to 16383");
    shard_lab_expect(1, "QUORUM MOVE-SLOTS '' 1", "-ERR ");
    shard_lab_expect(1, "QUORUM MOVE-SLOTS 1 64", "-ERR that is not the number of a shard");
    shard_lab_expect(1, "QUORUM MOVE-SLOTS 1 3", "-ERR there is no shard 3");
    shard_lab_expect(1, "QUORUM MOVE-SLOTS 1 1", "-ERR shard 1 already owns these slots");
    shard_lab_expect(1, "QUORUM MOVE-SLOTS 9-10 2", "-ERR these slots belong to several shards");
    shard_lab_expect(1, "QUORUM CANCEL-MOVE x", "-ERR that is not the number of a move");
    shard_lab_expect(1, "QUORUM CANCEL-MOVE 1", "-ERR move 1 is not running");
    shard_lab_lose_steps(1 << STEP_IMPORT);
    shard_lab_expect(2, "QUORUM MOVE-SLOTS 1 2", ":2\r\n");
    shard_lab_expect(0, "QUORUM MOVE-SLOTS 2 0", "-TRYAGAIN shard 1 takes part in move 2");
    shard_lab_expect(0, "QUORUM MOVE-SLOTS 99 2", "-TRYAGAIN shard 2 takes part in move 2");
    shard_lab_expect(0, "QUORUM REMOVE-SHARD 2", "-TRYAGAIN shard 2 takes part in move 2");
    CU_ASSERT_EQUAL(shard_lab_settle(), MOVE_TIMED_OUT);
    lab_crash(shard_lab_leader(0));
    shard_lab_expect(1, "QUORUM MOVE-SLOTS 1 2", "-UNKNOWN no answer came from shard 0");
    shard_lab_close();
}

UNIT_TEST(shard_catalog, only_an_empty_shard_is_removed_and_its_number_is_used_again)
{
    shard_lab_open(2, 1);
    CU_ASSERT_EQUAL(shard_lab_move("7", 1), MOVE_DONE);
    shard_lab_expect(0, "QUORUM REMOVE-SHARD -1", "-ERR that is not the number of a shard");
    shard_lab_expect(0, "QUORUM REMOVE-SHARD 0", "-ERR shard 0 keeps the catalog");
    shard_lab_expect(0, "QUORUM REMOVE-SHARD 2", "-ERR there is no shard 2");
    shard_lab_expect(0, "QUORUM REMOVE-SHARD 1", "-ERR shard 1 still owns 1 slots");
    CU_ASSERT_EQUAL(shard_lab_move("7", 0), MOVE_DONE);
    shard_lab_expect(0, "QUORUM REMOVE-SHARD 1", "+OK\r\n");
    shard_lab_run(4000);
    shard_lab_expect(1, "QUORUM MOVE-SLOTS 7 1", "-ERR this shard was removed");
    shard_lab_expect(1, "SET a 1", "-MOVED 15495 10.0.0.1:6379\r\n");
    (void)shard_lab_grow(1);
    CU_ASSERT_EQUAL(shard_lab_state(2)->number, 1);
    CU_ASSERT_EQUAL(shard_lab_move(SHARD_LAB_SLOT_A, 1), MOVE_DONE);
    shard_lab_expect(0, "SET a 1", "-MOVED 15495 10.0.2.1:6379\r\n");
    shard_lab_close();
}

UNIT_TEST(shard_catalog, the_first_catalog_names_the_nodes_of_shard_0)
{
    shard_lab_open(1, 3);
    struct lab late;
    lab_shards_open(&shard_lab, &late, &one_node, shard_lab_leader(0));
    for (int ms = 0; shards_catalog(shard_lab_leader(0)->replica) == NULL; ms++) {
        CU_ASSERT_FATAL(ms < 5000);
        shard_lab_run(1);
    }
    const struct shard_catalog *catalog = shards_catalog(shard_lab_leader(0)->replica);
    CU_ASSERT(catalog->version == 1 && catalog->shards[0].roster.count == 3);
    lab_close(shard_lab.labs[--shard_lab.count]);
    shard_lab_close();
}

UNIT_TEST(shard_catalog, a_removed_shard_learns_of_it_from_a_follower)
{
    shard_lab_open(2, 3);
    struct lab_node *leader = shard_lab_leader(0);
    lab_network_cut(&leader->lab->inbound, 1, leader->number, true);
    shard_lab_expect(0, "QUORUM REMOVE-SHARD 1", "+OK\r\n");
    shard_lab_run(4000);
    CU_ASSERT_EQUAL(shard_lab_state(1)->standing, SHARD_REMOVED);
    shard_lab_close();
}

UNIT_TEST(shard_catalog, a_shard_that_has_registered_twice_takes_its_second_number)
{
    shard_lab_open(2, 1);
    struct lab *late = shard_lab_add(&one_node, shard_lab_leader(0));
    lab_network_clog(&late->inbound, 0, 0, late->now_ms + 3000);
    shard_lab_run(500);
    shard_lab_expect(0, "QUORUM REMOVE-SHARD 1", "+OK\r\n");
    shard_lab_expect(0, "QUORUM REMOVE-SHARD 2", "+OK\r\n");
    shard_lab_run(8000);
    CU_ASSERT_EQUAL(shard_lab_state(2)->standing, SHARD_MEMBER);
    CU_ASSERT_EQUAL(shard_lab_state(2)->number, 1);
    CU_ASSERT_EQUAL(shard_lab_move("7", 1), MOVE_DONE);
    shard_lab_close();
}

UNIT_TEST(shard_catalog, one_holder_has_the_rebalance_lock_until_it_lapses)
{
    shard_lab_open(2, 1);
    shard_lab_expect(0, "QUORUM REBALANCE-LOCK one -1", "-ERR the time must be from 0 to");
    shard_lab_expect(0, "QUORUM REBALANCE-LOCK one 3600001", "-ERR the time must be from 0 to");
    shard_lab_expect(0, "QUORUM REBALANCE-LOCK '' 1", "-ERR the holder must be a name");
    shard_lab_expect(0, "QUORUM REBALANCE-LOCK a\tb 1", "-ERR the holder must be a name");
    shard_lab_expect(0, "QUORUM REBALANCE-LOCK one 1000", "+OK\r\n");
    shard_lab_expect(1, "QUORUM REBALANCE-LOCK one 1000", "+OK\r\n");
    shard_lab_expect(1, "QUORUM REBALANCE-LOCK two 0", "-BUSY another rebalance is running (one)");
    shard_lab_run(1100);
    shard_lab_expect(1, "QUORUM REBALANCE-LOCK two 9000", "+OK\r\n");
    shard_lab_expect(0, "QUORUM REBALANCE-LOCK two 0", "+OK\r\n");
    shard_lab_expect(0, "QUORUM REBALANCE-LOCK one 9000", "+OK\r\n");
    shard_lab_close();
}

/* Restarts a site's only node with shard-of. */
static void join_later(struct lab *site, const struct lab_node *joins)
{
    lab_address(joins->lab, joins->number, LAB_RAFT_PORT, site->options.shard_of);
    lab_crash(&site->nodes[0]);
    lab_start(&site->nodes[0]);
}

static void expect_problem(uint32_t site, const char *text)
{
    shard_lab_run(3000);
    CU_ASSERT_PTR_NOT_NULL(strstr(shard_lab_ask(site, "QUORUM SHARDS"), text));
}

UNIT_TEST(shard_catalog, a_cluster_with_keys_or_of_another_cluster_does_not_join)
{
    shard_lab_open(2, 1);
    struct lab *other = shard_lab_add(&one_node, NULL);
    shard_lab_expect(2, "SET a 1", "+OK\r\n");
    join_later(other, shard_lab_leader(1));
    expect_problem(2, "this cluster already has keys");
    shard_lab_expect(2, "INCR a", ":2\r\n");
    join_later(shard_lab.labs[1], shard_lab_leader(2));
    expect_problem(1, "already a shard of another cluster");
    struct lab *alone = shard_lab_add(&one_node, NULL);
    join_later(alone, &alone->nodes[0]);
    expect_problem(3, "belongs to this cluster itself");
    shard_lab_expect(3, "INCR a", ":1\r\n");
    CU_ASSERT_PTR_NULL(shards_catalog(shard_lab_leader(2)->replica));
    CU_ASSERT_EQUAL(shard_catalog_count(shards_catalog(shard_lab_leader(0)->replica)), 2);
    shard_lab_close();
}

UNIT_TEST(shard_catalog, no_shard_joins_while_either_side_has_an_older_node)
{
    const struct lab_options older = {.nodes_count = 3, .seed = 1, .outdated = 4};
    shard_lab_open(0, 0);
    (void)shard_lab_add(&older, NULL);
    (void)shard_lab_add(&one_node, shard_lab_leader(0));
    expect_problem(1, "older version");
    shard_lab_expect(1, "SET a 1", "-CLUSTERDOWN this cluster has not become a shard of 10.0.0.");
    CU_ASSERT_PTR_NULL(shards_catalog(shard_lab_leader(0)->replica));
    shard_lab_close();
    shard_lab_open(1, 1);
    (void)shard_lab_add(&older, shard_lab_leader(0));
    shard_lab_run(3000);
    CU_ASSERT_PTR_NULL(shards_catalog(shard_lab_leader(0)->replica));
    shard_lab_close();
}

UNIT_TEST(shard_catalog, a_registration_that_a_leader_lost_does_not_hold_up_the_next)
{
    shard_lab_open(1, 1);
    /* As after a term in which its long log, with a REGISTER at the end, was overwritten. */
    shard_lab_leader(0)->replica->shards->decision_index = 1000;
    (void)shard_lab_grow(1);
    shard_lab_close();
}

/* For 64 keys, whether a scan that is half done has passed them. */
static uint64_t scan_order(const struct lab_node *node)
{
    uint64_t bits = 0;
    for (uint8_t i = 0; i < 64; i++) {
        bits = bits << 1 | keyspace_scan_is_past(node->replica->keyspace, 1, slice_of(&i, 1));
    }
    return bits;
}

static void expect_scan_order(const struct lab *site, uint64_t order)
{
    for (uint32_t i = 0; i < site->options.nodes_count; i++) {
        CU_ASSERT_EQUAL(scan_order(&site->nodes[i]), order);
    }
}

UNIT_TEST(shard_catalog, a_shard_keeps_the_hash_seed_of_shard_0)
{
    shard_lab_open(1, 1);
    uint64_t order = scan_order(shard_lab_leader(0));
    struct lab *alone = shard_lab_add(&one_node, NULL);
    shard_lab_expect(1, "SET a 1", "+OK\r\n");
    shard_lab_expect(1, "DEL a", ":1\r\n");
    shard_lab_expect(1, "SAVE", "+OK\r\n");
    CU_ASSERT_NOT_EQUAL(scan_order(shard_lab_leader(1)), order);
    join_later(alone, shard_lab_leader(0));
    struct lab *site = shard_lab_grow(3);
    shard_lab_run(3000);
    CU_ASSERT_EQUAL(shard_lab_state(1)->standing, SHARD_MEMBER);
    for (int has_snapshot = 0; has_snapshot < 2; has_snapshot++) {
        for (uint32_t i = 0; i < shard_lab.count; i++) {
            expect_scan_order(shard_lab.labs[i], order);
            if (has_snapshot) {
                shard_lab_expect(i, "SAVE", "+OK\r\n");
            }
            struct lab_node *leader = shard_lab_leader(i);
            lab_crash(leader);
            lab_start(leader);
        }
        shard_lab_run(3000);
    }
    expect_scan_order(shard_lab.labs[0], order);
    expect_scan_order(alone, order);
    expect_scan_order(site, order);
    shard_lab_close();
}
