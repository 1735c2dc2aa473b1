/* test_forward_detour.c -- two shards that cannot reach each other end their transactions through
 * another node. */
#include <stdio.h>

#include "base/level.h"
#include "base/mem.h"
#include "lib/unit.h"
#include "lib/unit_text.h"
#include "replica/shard/shards_internal.h"
#include "unit/client/forward/forward_lab.h"

static struct {
    uint64_t parcels;
    uint64_t bytes;                  /* of those that shard 1 has got */
    const struct lab_node *isolated; /* from all other shards */
} traffic;

static bool observe(struct lab_node *from, struct lab_node *to, struct slice bytes)
{
    struct shard_message message;
    if (shard_message_decode(bytes, &message) && message.type == SHARD_MESSAGE_DETOUR) {
        CU_ASSERT(lab_level(to) >= LEVEL_DETOURS);
        traffic.parcels++;
        traffic.bytes += to->lab == shard_lab.labs[1] ? bytes.size : 0;
    }
    return from->lab == to->lab || (from != traffic.isolated && to != traffic.isolated);
}

static void observe_traffic(void)
{
    memset(&traffic, 0, sizeof(traffic));
    shard_lab.filter = observe;
}

static void cut_pair(uint32_t a, uint32_t b, bool is_cut)
{
    lab_shards_cut_link(shard_lab.labs[a], shard_lab.labs[b], is_cut);
    lab_shards_cut_link(shard_lab.labs[b], shard_lab.labs[a], is_cut);
}

/* Shard 0 is the home, and has none of the keys. */
static void expect_commit(void)
{
    forward_lab_expect(shard_lab_client(1), "MSET a 1 c 1", "+OK");
    forward_lab_expect(shard_lab_client(2), "GET a", "$1 1");
    forward_lab_expect_idle();
}

UNIT_TEST(forward_detour, transactions_end_across_a_cut_in_either_direction_or_both)
{
    for (uint32_t directions = 1; directions <= 3; directions++) {
        forward_lab_open(directions == 3 ? 3 : 1);
        lab_shards_cut_link(shard_lab.labs[0], shard_lab.labs[2], (directions & 1) != 0);
        lab_shards_cut_link(shard_lab.labs[2], shard_lab.labs[0], (directions & 2) != 0);
        expect_commit();
        shard_lab_run(2 * SHARD_SILENT_MS_MAX);
        expect_commit();
        forward_lab_expect(shard_lab_client(2), "MSET a 2 b 2;RENAME a b", "+OK +OK");
        CU_ASSERT(shards_silent_ms(shard_lab_leader(2)->replica, 0) < SHARD_SILENT_MS_MAX);
        forward_lab_close();
    }
}

static void set_distances(uint64_t ms)
{
    for (uint32_t i = 0; i < 9; i++) {
        shard_lab.labs[i / 3]->inbound.distance_ms[i % 3][0] = ms;
    }
}

/* A round trip takes longer than a node waits before it tries relays. */
UNIT_TEST(forward_detour, healthy_links_carry_no_probes_before_a_cut_or_after_it)
{
    forward_lab_open(1);
    set_distances(80);
    observe_traffic();
    expect_commit();
    shard_lab_run(2 * SHARD_SILENT_MS_MAX);
    CU_ASSERT_EQUAL(traffic.parcels, 0);
    cut_pair(0, 2, true);
    expect_commit();
    CU_ASSERT(traffic.parcels > 0);
    cut_pair(0, 2, false);
    shard_lab_run(1500);
    observe_traffic();
    expect_commit();
    shard_lab_run(2 * SHARD_SILENT_MS_MAX);
    CU_ASSERT_EQUAL(traffic.parcels, 0);
    CU_ASSERT_EQUAL(shard_lab_leader(0)->replica->shards->detours.count, 0);
    forward_lab_close();
}

UNIT_TEST(forward_detour, another_node_takes_over_from_a_relay_that_fails)
{
    forward_lab_open(3);
    cut_pair(0, 2, true);
    for (uint32_t i = 0; i < 3; i++) {
        struct lab_node *node = &shard_lab.labs[1]->nodes[i];
        lab_crash(node);
        forward_lab_expect(shard_lab_client(2), "MSET a 1 b 1", "+OK");
        lab_start(node);
        shard_lab_run(SHARD_RETRY_MS);
    }
    forward_lab_close();
}

UNIT_TEST(forward_detour, a_home_whose_leader_is_cut_off_uses_its_followers)
{
    forward_lab_open(3);
    observe_traffic();
    traffic.isolated = shard_lab_leader(0);
    expect_commit();
    forward_lab_close();
}

UNIT_TEST(forward_detour, a_node_that_starts_during_the_cut_finds_the_detour)
{
    forward_lab_open(1);
    cut_pair(0, 2, true);
    lab_crash(&shard_lab.labs[2]->nodes[0]);
    lab_start(&shard_lab.labs[2]->nodes[0]);
    shard_lab_run(SHARD_SILENT_MS_MAX);
    CU_ASSERT_EQUAL(shards_level(shard_lab_leader(2)->replica, 0), LEVEL_LATEST);
    expect_commit();
    forward_lab_close();
}

/* The value takes twice request-timeout on the narrow link, which either leg may be. */
UNIT_TEST(forward_detour, a_slow_detour_causes_waiting_and_no_resends)
{
    enum { VALUE_BYTES = 1000000, BYTES_PER_MS = 100, DISTANCE_MS = 60 };
    for (uint32_t narrow = 1; narrow <= 2; narrow++) {
        forward_lab_open(1);
        set_distances(DISTANCE_MS);
        shard_lab.labs[narrow]->inbound.bytes_per_ms = BYTES_PER_MS;
        lab_shards_cut_link(shard_lab.labs[2], shard_lab.labs[0], true);
        struct lab_client *client = shard_lab_client(0);
        forward_lab_expect(client, "SET a 1", "+OK");
        observe_traffic();
        char *value = mem_alloc_zeroed(1, VALUE_BYTES);
        lab_client_send(client,
                        (struct slice[]){SLICE_LITERAL("SET"), SLICE_LITERAL("a"),
                                         slice_of(value, VALUE_BYTES)},
                        3);
        mem_free(value);
        EXPECT_TEXT(lab_client_hear(client, 2 * VALUE_BYTES / BYTES_PER_MS), "+OK\r\n");
        forward_lab_expect(client, "STRLEN a", ":1000000");
        CU_ASSERT(traffic.bytes > VALUE_BYTES && traffic.bytes < 3 * VALUE_BYTES / 2);
        forward_lab_close();
    }
}

/* A node that has just started knows no level of shard 0, and leaves the check to the relay. */
UNIT_TEST(forward_detour, a_shard_below_the_level_gets_no_parcel)
{
    shard_lab_open(0, 0);
    struct lab *old = shard_lab_add(&(struct lab_options){.nodes_count = 1, .outdated = 1}, NULL);
    old->nodes[0].level = LEVEL_DETOURS - 1;
    lab_crash(&old->nodes[0]);
    lab_start(&old->nodes[0]);
    (void)shard_lab_grow(1);
    struct lab_node *node = &shard_lab_grow(1)->nodes[0];
    shard_lab_run(SHARD_SILENT_MS_MAX);
    observe_traffic();
    cut_pair(0, 2, true);
    shard_lab_run(2 * SHARD_SILENT_MS_MAX);
    CU_ASSERT_EQUAL(traffic.parcels, 0);
    lab_crash(node);
    lab_start(node);
    shard_lab_run(SHARD_SILENT_MS_MAX);
    CU_ASSERT(traffic.parcels > 0);
    shard_lab_close();
}

/* Sends a message with a high mark from shard 0 to shard 2, as from another generation if that is
 * asked for. */
static void send_mark(bool is_foreign)
{
    struct lab_node *node = shard_lab_leader(0);
    struct buf bytes = {0};
    char address[LIMIT_ADDRESS_BYTES];
    lab_begin_turn(node);
    struct shard_message mail = shard_send_header(node->replica, SHARD_MESSAGE_MAIL, 2);
    mail.position.generation.nonce += is_foreign;
    mail.mark = node->replica->highest_mark + 1000;
    shard_message_encode(&mail, &bytes);
    lab_address(shard_lab.labs[2], 0, LAB_RAFT_PORT, address);
    CU_ASSERT(shard_detour_send(node->replica, address, buf_slice(&bytes)));
    buf_deinit(&bytes);
    shard_lab_run(20);
}

UNIT_TEST(forward_detour, the_receiver_checks_the_generation_of_the_first_sender)
{
    forward_lab_open(1);
    cut_pair(0, 2, true);
    expect_commit();
    send_mark(true);
    CU_ASSERT_EQUAL(shard_lab_leader(2)->replica->highest_mark, 0);
    send_mark(false);
    CU_ASSERT(shard_lab_leader(2)->replica->highest_mark > 0);
    shard_lab_close();
}
