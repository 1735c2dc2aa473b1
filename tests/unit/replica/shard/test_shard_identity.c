/* test_shard_identity.c -- copies, former nodes and old disks of a shard never serve beside it. */
#include "lib/unit.h"
#include "lib/unit_log.h"
#include "replica/shard/shards_internal.h"
#include "sim/lab_copy.h"
#include "unit/replica/shard_lab.h"

#define RELOCATED "-CLUSTERDOWN all nodes of this shard run at new addresses"
#define REPLACED "-CLUSTERDOWN other nodes have replaced this shard"
#define ROLLED_BACK "-CLUSTERDOWN this shard lacks writes"
#define LOST_DATA "-CLUSTERDOWN other shards expect one of their cluster"

enum { LONG_MS = 2 * SHARD_SILENT_MS_MAX };

static void expect_on(struct lab_node *node, const char *words, const char *begin)
{
    struct lab_client client = {.is_plain = true};
    lab_client_reopen(&client, node, NULL);
    shard_lab_expect_by(&client, words, begin);
    lab_client_deinit(&client);
}

static void expect(uint32_t site, const char *words, const char *begin)
{
    expect_on(shard_lab_leader(site), words, begin);
}

/* Shard 0 has the key b, and shard 1 the key a. */
static void open_shards(uint32_t nodes_count)
{
    shard_lab_open(3, nodes_count);
    CU_ASSERT_EQUAL(shard_lab_move(SHARD_LAB_SLOT_A, 1), MOVE_DONE);
    expect(2, "MSET a 1 b 1", "+OK");
    shard_lab_run(1000);
}

static void stop(uint32_t site)
{
    for (uint32_t i = 0; i < shard_lab.labs[site]->nodes_count; i++) {
        lab_crash(&shard_lab.labs[site]->nodes[i]);
    }
}

static void start(uint32_t site)
{
    lab_copy_start(shard_lab.labs[site]);
    shard_lab_run(LONG_MS);
}

/* Returns the site of the copy, which is not started. */
static uint32_t copy_of(uint32_t site)
{
    const struct lab *original = shard_lab.labs[site];
    const struct lab_options options = {
        .nodes_count = original->nodes_count, .seed = 1, .is_cluster = true};
    struct lab *copy = shard_lab_add(&options, NULL);
    lab_copy_disks(original, copy);
    return copy->options.site;
}

static void expect_nothing_served(struct lab_node *node, const char *error)
{
    static const char *const commands[] = {"GET a",         "SET b 9",       "FLUSHALL",
                                           "DBSIZE",        "PUBLISH c m",   "SUBSCRIBE c",
                                           "EVAL return 0", "ACL SETUSER u", "QUORUM BACKUP BEGIN",
                                           "SYNC"};
    for (size_t i = 0; i < sizeof(commands) / sizeof(commands[0]); i++) {
        expect_on(node, commands[i], error);
    }
    expect_on(node, "PING", "+PONG");
}

static uint64_t logged_generation(uint32_t site, uint32_t shard)
{
    const struct shards *shards = shard_lab_leader(site)->replica->shards;
    return shards->identity.logged.records[shard].position.generation.number;
}

UNIT_TEST(shard_identity, idle_shards_log_each_other_once)
{
    open_shards(3);
    shard_lab_run(LONG_MS);
    uint64_t index = shard_lab_leader(2)->replica->applied_index;
    CU_ASSERT(logged_generation(0, 1) == 1 && logged_generation(1, 2) == 1);
    shard_lab_run(LONG_MS);
    CU_ASSERT_EQUAL(shard_lab_leader(2)->replica->applied_index, index);
    expect(1, "QUORUM ADMIT-SHARD", ":0");
    expect(1, "QUORUM ADMIT-SHARD NOW", "-ERR syntax");
    shard_lab_close();
}

UNIT_TEST(shard_identity, a_copy_does_not_replace_a_silent_shard_even_after_a_restart)
{
    for (uint32_t i = 0; i < 4; i++) {
        uint32_t site = i % 2;
        open_shards(i < 2 ? 1 : 3);
        uint32_t copy = copy_of(site);
        expect(2, "MSET a 2 b 2", "+OK");
        stop(site);
        start(copy);
        stop(copy);
        start(copy);
        expect_nothing_served(&shard_lab.labs[copy]->nodes[0], RELOCATED);
        expect(2, "MGET a b", "-CLUSTERDOWN");
        start(site);
        expect(copy, "QUORUM ADMIT-SHARD", "-ERR this shard is running on other nodes");
        expect(2, "MGET a b", "*2\r\n$1\r\n2\r\n$1\r\n2\r\n");
        shard_lab_close();
    }
}

UNIT_TEST(shard_identity, a_clone_that_announces_the_address_of_its_original_changes_nothing)
{
    open_shards(1);
    uint32_t copy = copy_of(1);
    lab_start(&shard_lab.labs[copy]->nodes[0]);
    shard_lab_run(LONG_MS);
    expect(copy, "DEL b", "-");
    expect(1, "INCR b", ":2");
    stop(copy);
    start(copy);
    expect(copy, "DEL b", RELOCATED);
    shard_lab_close();
}

UNIT_TEST(shard_identity, an_admitted_copy_replaces_its_original_for_good)
{
    for (uint32_t site = 0; site < 2; site++) {
        open_shards(3);
        stop(site);
        uint32_t copy = copy_of(site);
        start(copy);
        expect_on(lab_follower(shard_lab.labs[copy]), "QUORUM ADMIT-SHARD", ":2");
        expect(2, "MSET a 3 b 3", "+OK");
        shard_lab_run(LONG_MS);
        CU_ASSERT_EQUAL(logged_generation(2, site), 2);
        stop(copy);
        start(site);
        expect_nothing_served(lab_follower(shard_lab.labs[site]), REPLACED);
        start(copy);
        expect(copy, "MGET a b", "*2\r\n$1\r\n3\r\n$1\r\n3\r\n");
        shard_lab_close();
    }
}

UNIT_TEST(shard_identity, force_stops_a_running_original_and_releases_its_clients)
{
    open_shards(1);
    uint32_t copy = copy_of(1);
    struct lab_client blocked = {.is_plain = true};
    lab_client_reopen(&blocked, shard_lab_leader(1), NULL);
    lab_client_say(&blocked, "BLPOP {a}list 0");
    start(copy);
    expect(copy, "QUORUM ADMIT-SHARD FORCE", ":2");
    CU_ASSERT(unit_begins(lab_client_hear(&blocked, 500), REPLACED));
    expect(1, "GET a", REPLACED);
    expect(0, "INCR a", ":2");
    lab_client_deinit(&blocked);
    shard_lab_close();
}

UNIT_TEST(shard_identity, a_shard_moves_by_itself_if_it_keeps_its_directories)
{
    open_shards(3);
    stop(1);
    uint32_t moved = copy_of(1);
    for (uint32_t i = 0; i < 3; i++) {
        shard_lab.labs[moved]->nodes[i].directory = shard_lab.labs[1]->nodes[i].directory;
    }
    start(moved);
    expect(0, "INCR a", ":2");
    expect_on(lab_follower(shard_lab.labs[moved]), "INCR b", ":2");
    CU_ASSERT_EQUAL(logged_generation(0, 1), 1);
    shard_lab_close();
}

UNIT_TEST(shard_identity, old_disks_at_the_same_addresses_serve_only_once_admitted)
{
    for (uint32_t nodes_count = 1; nodes_count <= 3; nodes_count += 2) {
        open_shards(nodes_count);
        uint32_t image = copy_of(1);
        expect(2, "INCR a", ":2");
        lab_copy_disks(shard_lab.labs[image], shard_lab.labs[1]);
        lab_copy_start(shard_lab.labs[1]);
        expect(2, "GET a", "-CLUSTERDOWN");
        shard_lab_run(LONG_MS);
        expect_nothing_served(&shard_lab.labs[1]->nodes[0], ROLLED_BACK);
        expect(1, "QUORUM ADMIT-SHARD", ":2");
        expect(2, "GET a", "$1\r\n1");
        shard_lab_close();
    }
}

UNIT_TEST(shard_identity, old_disks_of_shard_0_are_rejected_by_a_shard_that_they_do_not_know)
{
    shard_lab_open(1, 1);
    expect(0, "SET a 1", "+OK");
    uint32_t image = copy_of(0);
    (void)shard_lab_grow(1);
    CU_ASSERT_EQUAL(shard_lab_move(SHARD_LAB_SLOT_A, 1), MOVE_DONE);
    lab_copy_disks(shard_lab.labs[image], shard_lab.labs[0]);
    start(0);
    expect(0, "GET a", ROLLED_BACK);
    shard_lab_close();
}

UNIT_TEST(shard_identity, the_old_majority_is_rejected_while_the_recovered_node_is_down)
{
    for (uint32_t site = 0; site < 2; site++) {
        open_shards(3);
        struct lab_node *nodes = shard_lab.labs[site]->nodes;
        stop(site);
        lab_copy_recover(&nodes[0]);
        lab_start(&nodes[0]);
        expect(2, "MSET a 2 b 2", "+OK");
        shard_lab_run(1000);
        for (uint32_t i = 0; i < 3; i++) {
            stop(i);
        }
        start(2); /* only its log knows */
        lab_start(&nodes[1]);
        lab_start(&nodes[2]);
        expect_on(&nodes[1], site == 0 ? "SET b 9" : "SET a 9", "-CLUSTERDOWN");
        shard_lab_run(LONG_MS);
        expect_nothing_served(&nodes[2], REPLACED);
        start(0);
        start(1);
        expect(2, "MGET a b", "*2\r\n$1\r\n2\r\n$1\r\n2\r\n");
        shard_lab_close();
    }
}

UNIT_TEST(shard_identity, all_shards_can_be_recovered_at_once)
{
    open_shards(3);
    for (uint32_t i = 0; i < 3; i++) {
        stop(i);
        lab_copy_recover(&shard_lab.labs[i]->nodes[0]);
        lab_start(&shard_lab.labs[i]->nodes[0]);
    }
    shard_lab_run(LONG_MS);
    expect(2, "MGET a b", "*2\r\n$1\r\n1\r\n$1\r\n1\r\n");
    CU_ASSERT(logged_generation(0, 1) == 2 && logged_generation(1, 0) == 2);
    shard_lab_close();
}

enum { BEFORE_MOVE, WHILE_EXPORTING, WHILE_FROZEN, AFTER_MOVE, MOMENTS };

/* cuts has a digit for each shard, which is the moment at which its survivor falls behind. */
static void cut_survivors(struct lab_node **survivors, uint32_t cuts, uint32_t moment)
{
    shard_lab_run(100);
    for (uint32_t i = 0; i < 3; i++, cuts /= MOMENTS) {
        if (cuts % MOMENTS == moment) {
            survivors[i] = shard_lab.labs[i]->nodes;
            survivors[i] += survivors[i] == shard_lab_leader(i);
            lab_crash(survivors[i]);
        }
    }
}

UNIT_TEST(shard_identity, a_move_that_a_recovery_has_cut_ends_or_is_reported_as_a_conflict)
{
    for (uint32_t cuts = 0; cuts < MOMENTS * MOMENTS * MOMENTS; cuts++) {
        struct lab_node *survivors[3] = {NULL};
        unit_log_keep(LOGGER_ERROR);
        open_shards(3);
        cut_survivors(survivors, cuts, BEFORE_MOVE);
        expect(1, "INCR a", ":2");
        shard_lab_lose_steps(1U << STEP_IMPORT);
        (void)shard_lab_begin_move(SHARD_LAB_SLOT_A, 2);
        shard_lab_run_to_phase(1, MOVE_EXPORTING);
        cut_survivors(survivors, cuts, WHILE_EXPORTING);
        shard_lab_lose_steps(1U << STEP_ACCEPT);
        shard_lab_run_to_phase(1, MOVE_FROZEN);
        cut_survivors(survivors, cuts, WHILE_FROZEN);
        shard_lab_lose_steps(0);
        CU_ASSERT_EQUAL(shard_lab_settle(), MOVE_DONE);
        cut_survivors(survivors, cuts, AFTER_MOVE);
        for (uint32_t i = 0; i < 3; i++) {
            stop(i);
            lab_copy_recover(survivors[i]);
            lab_start(survivors[i]);
        }
        shard_lab_run(LONG_MS);
        const bool has_conflict =
            strstr(shard_lab_ask(0, "QUORUM SHARDS"), "conflict\r\n:1") != NULL;
        CU_ASSERT(!has_conflict ||
                  cuts % (1 + MOMENTS + MOMENTS * MOMENTS) != 0); /* equal digits */
        if (!has_conflict) {
            CU_ASSERT_PTR_NULL(shard_catalog_move_of(shards_catalog(survivors[0]->replica), 1));
            const bool is_lost = cuts / MOMENTS % MOMENTS == BEFORE_MOVE;
            expect(1, "INCR a", is_lost ? ":2" : ":3");
            expect(2, "INCR a", is_lost ? ":3" : ":4");
        }
        CU_ASSERT(unit_log_count_kept("has lost part of a move") > 0 || !has_conflict);
        shard_lab_close();
    }
}

UNIT_TEST(shard_identity, a_shard_remembers_the_latest_former_generations_of_another)
{
    enum { LAST = SHARD_FORMER_GENERATIONS + 3 };
    open_shards(1);
    for (uint32_t generation = 2; generation <= LAST; generation++) {
        stop(1);
        lab_copy_recover(&shard_lab.labs[1]->nodes[0]);
        lab_start(&shard_lab.labs[1]->nodes[0]);
        shard_lab_run(LONG_MS);
    }
    identity_load(shard_lab_leader(0)->replica); /* from the stored row */
    const struct shard_generations *logged = &shard_lab_leader(0)->replica->shards->identity.logged;
    CU_ASSERT_EQUAL(logged_generation(0, 1), LAST);
    for (uint32_t age = 0; age < SHARD_FORMER_GENERATIONS; age++) {
        CU_ASSERT_EQUAL(logged->former[1][age].number, LAST - 1 - age);
        CU_ASSERT_EQUAL(logged->former[2][age].number, 0);
    }
    shard_lab_close();
}

UNIT_TEST(shard_identity, a_node_that_was_recovered_beside_a_leader_never_takes_over)
{
    open_shards(3);
    struct lab_node *node = lab_follower(shard_lab.labs[1]);
    lab_crash(node);
    lab_copy_recover(node);
    expect(0, "INCR a", ":2");
    start(1);
    expect(0, "INCR a", ":3");
    stop(1);
    lab_start(node);
    shard_lab_run(LONG_MS);
    expect_nothing_served(node, "-CLUSTERDOWN this node was recovered while");
    start(1);
    expect(0, "INCR a", ":4");
    shard_lab_close();
}

UNIT_TEST(shard_identity, a_wiped_shard_0_stops_although_it_has_keys)
{
    open_shards(3);
    stop(1);
    stop(2);
    lab_copy_wipe(shard_lab.labs[0]);
    expect(0, "SET visit 1", "+OK");
    start(1);
    stop(1);
    stop(0);
    start(0);
    expect_nothing_served(lab_follower(shard_lab.labs[0]), LOST_DATA);
    expect(0, "QUORUM ADMIT-SHARD", "-ERR these nodes lack the shard's data");
    expect(0, "QUORUM ADMIT-SHARD FORCE", ":2");
    start(1);
    expect(0, "MGET visit a", "*2\r\n$1\r\n1\r\n$-1\r\n");
    expect(1, "INCR a", ":2");
    shard_lab_close();
}

UNIT_TEST(shard_identity, two_wiped_shards_do_not_serve_as_a_new_cluster)
{
    open_shards(1);
    stop(1);
    lab_copy_wipe(shard_lab.labs[0]);
    lab_copy_wipe(shard_lab.labs[2]);
    shard_lab_run(LONG_MS);
    CU_ASSERT_EQUAL(shard_lab_state(2)->standing, SHARD_MEMBER);
    start(1);
    expect(0, "SET a 9 NX", LOST_DATA);
    expect(2, "GET a", "-CLUSTERDOWN");
    shard_lab_close();
}

static bool is_between_shards(struct lab_node *from, struct lab_node *to, struct slice bytes)
{
    (void)bytes;
    return from->lab != to->lab;
}

UNIT_TEST(shard_identity, a_wiped_shard_stops_although_the_others_do_not_know_its_leader)
{
    open_shards(2);
    struct lab *lab = shard_lab.labs[0];
    stop(1);
    stop(2);
    lab->options.nodes_count = lab->options.members_count = 3;
    lab_copy_wipe(lab);
    for (uint32_t i = 0; i < 50 && shard_lab_leader(0) != &lab->nodes[2]; i++) {
        lab_crash(shard_lab_leader(0));
        start(0);
    }
    CU_ASSERT_PTR_EQUAL_FATAL(shard_lab_leader(0), &lab->nodes[2]);
    shard_lab.filter = is_between_shards; /* The followers' first notices are lost. */
    start(1);
    shard_lab_run(LONG_MS);
    shard_lab.filter = NULL;
    shard_lab_run(LONG_MS);
    expect_on(&lab->nodes[2], "SET a 1", LOST_DATA);
    shard_lab_close();
}

UNIT_TEST(shard_identity, one_reused_address_does_not_stop_another_cluster)
{
    open_shards(1);
    shard_lab.labs[0]->options.nodes_count = shard_lab.labs[0]->options.members_count = 3;
    lab_copy_wipe(shard_lab.labs[0]);
    shard_lab_run(LONG_MS);
    expect_on(&shard_lab.labs[0]->nodes[0], "SET a 1", "+OK");
    shard_lab_close();
}

UNIT_TEST(shard_identity, a_restarted_shard_serves_while_all_others_are_down)
{
    open_shards(3);
    for (uint32_t i = 0; i < 3; i++) {
        stop(i);
    }
    lab_copy_start(shard_lab.labs[1]);
    shard_lab_expect(1, "INCR a", ":2");
    shard_lab_close();
}
