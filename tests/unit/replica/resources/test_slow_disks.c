/* test_slow_disks.c -- elections and commits on slow disks, in simulated time. */
#include "lib/unit.h"
#include "replica/members/leader_priority.h"
#include "replica/replica_internal.h"
#include "unit/replica/three_nodes.h"

static struct lab_node *open_default(uint64_t seed)
{
    struct lab_node *leader = open_three_with(
        &(struct lab_options){.nodes_count = 3,
                              .seed = seed,
                              .timers = {.follows_round_trips = true, .replication_delay_ms = 10}});
    expect(&clients[0], "SET n 0", "+OK\r\n");
    return leader;
}

UNIT_TEST(slow_disks, a_leader_is_elected_within_a_few_writes)
{
    static const uint64_t delays[][2] = {
        {200, 200}, {350, 350}, {0, 700}, {2000, 2000}, {300, 3000}};
    for (uint64_t seed = 0; seed < 25; seed++) {
        const uint64_t *delay = delays[seed % 5];
        struct lab_node *leader = open_default(seed);
        lab.nodes[(leader->number + 1) % 3].disk.delay_ms_min = delay[0];
        lab.nodes[(leader->number + 2) % 3].disk.delay_ms_min = delay[1];
        lab_crash(leader);
        CU_ASSERT_PTR_NOT_NULL(lab_run_to_leader(&lab, 1000 + 8 * delay[1]));
        close_three();
    }
}

/* The fast nodes skip timeouts for their priority of 0, while the slow ones write their votes. */
UNIT_TEST(slow_disks, a_candidate_of_priority_0_counts_late_votes)
{
    for (uint64_t seed = 0; seed < 10; seed++) {
        struct lab_options options = {
            .nodes_count = 5, .seed = seed, .timers = {.follows_round_trips = true}};
        for (uint32_t i = 0; i < 5; i++) {
            options.placements[i] = (struct placement){.is_known = true,
                                                       .priority = i == 0  ? 100
                                                                   : i < 3 ? 50
                                                                           : 0};
        }
        lab_open(&lab, &options);
        lab_run_for(&lab, 3 * LEADER_PRIORITY_FIT_MS);
        CU_ASSERT_PTR_EQUAL(lab_leader(&lab), &lab.nodes[0]);
        lab.nodes[1].disk.delay_ms_min = 1100;
        lab.nodes[2].disk.delay_ms_min = 1100;
        lab_crash(&lab.nodes[0]);
        CU_ASSERT_PTR_NOT_NULL(lab_run_to_leader(&lab, 6000));
        lab_close(&lab);
    }
}

UNIT_TEST(slow_disks, leadership_reaches_its_target_under_writes)
{
    struct lab_node *leader = open_default(1);
    uint64_t term = leader->replica->status.term;
    for (uint32_t i = 0; i < 3; i++) {
        lab.nodes[i].disk.delay_ms_min = 400;
    }
    for (uint32_t i = 0; i < 40; i++) {
        (void)lab_client_ask(&clients[leader->number], "INCR n", 100);
        if (i == 12) {
            lab_begin_turn(leader);
            replica_transfer_leadership(leader->replica);
        }
    }
    CU_ASSERT_FATAL(lab_leader(&lab) != NULL && lab_leader(&lab) != leader);
    CU_ASSERT_EQUAL(lab_leader(&lab)->replica->status.term, term + 1);
    close_three();
}

UNIT_TEST(slow_disks, one_slow_disk_delays_no_client_of_the_leader_or_of_a_fast_node)
{
    for (uint32_t i = 0; i < 9; i++) {
        struct lab_node *leader = open_default(1);
        struct lab_client *client = &clients[i / 3];
        lab.nodes[i % 3].disk.delay_ms_min = 500;
        for (uint32_t n = 0; n < 100 && (i / 3 != i % 3 || client->node == leader); n++) {
            CU_ASSERT_EQUAL(lab_client_ask(client, "INCR n", 20)[0], ':');
            CU_ASSERT_EQUAL(lab_client_ask(client, "GET n", 20)[0], '$');
        }
        CU_ASSERT_PTR_EQUAL(lab_leader(&lab), leader);
        close_three();
    }
}
