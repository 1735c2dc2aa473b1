/* test_level.c -- the cluster's level rises when every member knows it, and only then (N9). */
#include "lib/unit.h"
#include "replica/replica_internal.h"
#include "replica/settings/settings.h"
#include "sim/lab_client.h"

static struct lab lab;

static void open_with(uint32_t nodes_count, uint32_t number, uint32_t level)
{
    lab_open(&lab, &(struct lab_options){.nodes_count = nodes_count, .seed = 5});
    if (level != 0) {
        struct lab_node *node = &lab.nodes[number];
        lab_crash(node);
        node->level = level;
        lab_start(node);
    }
    CU_ASSERT_PTR_NOT_NULL_FATAL(lab_run_to_leader(&lab, 5000));
    lab_run_for(&lab, 2000);
}

static void check_levels(uint32_t expected)
{
    for (uint32_t i = 0; i < lab.nodes_count; i++) {
        CU_ASSERT_EQUAL(keyspace_level(lab.nodes[i].replica->keyspace), expected);
    }
}

static void close(void)
{
    CU_ASSERT_EQUAL(lab.failures, 0);
    lab_close(&lab);
}

UNIT_TEST(replica_level, is_the_latest_where_all_know_it)
{
    for (uint32_t count = 1; count <= 3; count += 2) {
        open_with(count, 0, 0);
        check_levels(LEVEL_LATEST);
        close();
    }
}

UNIT_TEST(replica_level, waits_for_the_last_member_and_outlives_restarts)
{
    open_with(3, 1, LEVEL_FIRST);
    check_levels(LEVEL_FIRST);
    uint32_t level = 0;
    CU_ASSERT_EQUAL(settings_find_behind(lab_leader(&lab)->replica, &level), lab_id(1));
    CU_ASSERT_EQUAL(level, LEVEL_FIRST);
    lab_crash(&lab.nodes[1]);
    lab_run_for(&lab, 5000); /* that it is down does not count as knowing it */
    CU_ASSERT_EQUAL(keyspace_level(lab_leader(&lab)->replica->keyspace), LEVEL_FIRST);
    lab.nodes[1].level = LEVEL_LATEST;
    lab_start(&lab.nodes[1]);
    lab_run_for(&lab, 5000);
    check_levels(LEVEL_LATEST);
    for (uint32_t i = 0; i < lab.nodes_count; i++) {
        lab_crash(&lab.nodes[i]);
    }
    for (uint32_t i = 0; i < lab.nodes_count; i++) {
        lab_start(&lab.nodes[i]);
    }
    CU_ASSERT_PTR_NOT_NULL_FATAL(lab_run_to_leader(&lab, 5000));
    lab_run_for(&lab, 1000);
    check_levels(LEVEL_LATEST);
    close();
}

static void upgrade(uint32_t number)
{
    lab_crash(&lab.nodes[number]);
    lab.nodes[number].level = LEVEL_LATEST;
    lab_start(&lab.nodes[number]);
    lab_run_for(&lab, 5000);
}

UNIT_TEST(replica_level, waits_for_learners)
{
    lab_open(&lab,
             &(struct lab_options){.nodes_count = 3, .members_count = 2, .seed = 5, .outdated = 6});
    struct lab_node *leader = lab_run_to_leader(&lab, 5000);
    CU_ASSERT_PTR_NOT_NULL_FATAL(leader);
    lab_start(&lab.nodes[2]);
    struct lab_client client = {0};
    lab_client_open(&client, leader, NULL);
    lab_client_say(&client, "QUORUM ADD node-3 10.0.0.3:9000 LEARNER");
    CU_ASSERT_EQUAL(lab_client_hear(&client, 5000)[0], ':');
    lab_client_deinit(&client);
    upgrade(1);
    check_levels(LEVEL_FIRST);
    upgrade(2);
    check_levels(LEVEL_LATEST);
    close();
}

/* As if it had just greeted the leader: it has the latest version now. */
static void greet(struct lab_node *leader, struct lab_node *node)
{
    node->level = LEVEL_LATEST;
    settings_note_peer(leader->replica, lab_id(node->number), LEVEL_LATEST);
}

/* It may have gone back to the version before, behind a cut link that seems to be whole. */
UNIT_TEST(replica_level, waits_for_who_was_not_heard_lately)
{
    lab_open(&lab, &(struct lab_options){.nodes_count = 3, .seed = 5, .outdated = 7});
    struct lab_node *leader = lab_run_to_leader(&lab, 5000);
    CU_ASSERT_PTR_NOT_NULL_FATAL(leader);
    struct lab_node *cut = &lab.nodes[(leader->number + 1) % 3];
    greet(leader, leader);
    greet(leader, cut);
    lab_isolate(cut);
    lab_run_for(&lab, 1000);
    greet(leader, &lab.nodes[(leader->number + 2) % 3]);
    lab_run_for(&lab, 1000);
    CU_ASSERT_EQUAL(keyspace_level(leader->replica->keyspace), LEVEL_FIRST);
    lab_network_heal(&lab.network);
    lab_run_for(&lab, 5000);
    check_levels(LEVEL_LATEST);
    close();
}

/* It goes back to the version before, and what it knew as the later one counts no more. */
UNIT_TEST(replica_level, waits_for_who_has_just_gone)
{
    lab_open(&lab, &(struct lab_options){.nodes_count = 3, .seed = 5, .outdated = 7});
    struct lab_node *leader = lab_run_to_leader(&lab, 5000);
    CU_ASSERT_PTR_NOT_NULL_FATAL(leader);
    struct lab_node *gone = &lab.nodes[(leader->number + 1) % 3];
    greet(leader, leader);
    greet(leader, gone);
    lab_crash(gone);
    gone->level = LEVEL_FIRST;
    lab_begin_turn(leader);
    replica_on_peer_unreachable(leader->replica, lab_id(gone->number));
    greet(leader, &lab.nodes[(leader->number + 2) % 3]);
    lab_run_for(&lab, 100);
    CU_ASSERT_EQUAL(keyspace_level(leader->replica->keyspace), LEVEL_FIRST);
    lab_start(gone);
    lab_run_for(&lab, 2000);
    check_levels(LEVEL_FIRST);
    close();
}

/* An entry of a later version's: the node stops before it, and says why. */
UNIT_TEST(replica_level, stops_before_what_it_does_not_know)
{
    struct entry_header header = {.kind = ENTRY_SETTINGS};
    struct entry_settings settings = {.level = LEVEL_LATEST};
    for (uint32_t more = 0; more < 2; more++, settings.level++) {
        struct buf payload = {0};
        entry_payload_put_settings(&payload, &header, &settings);
        struct raft_entry entry = {
            .index = 1, .type = RAFT_ENTRY_COMMAND, .payload = blob_copy(buf_slice(&payload))};
        CU_ASSERT_EQUAL(settings_know(&entry), more == 0);
        blob_release(entry.payload);
        buf_deinit(&payload);
    }
}
