/* test_health.c -- whether a node lives and is ready: the judgement, and what real replicas say. */
#include "replica/members/health.h"

#include <stdio.h>
#include <string.h>

#include "lib/unit.h"
#include "replica/replica_internal.h"
#include "replica/resources/disk_stall.h"
#include "replica/snapshot/snapshot.h"
#include "unit/replica/snapshot_lab.h"
#include "unit/replica/three_nodes.h"

static const struct health_facts GOOD = {
    .has_leader = true, .reaches_leader = true, .is_member = true};

/* Whether exactly these checks fail, named with blanks between them. */
static bool fails(const struct health *health, const char *names)
{
    struct buf found = {0};
    for (uint32_t i = 0; i < health->findings_count; i++) {
        if (health->findings[i].reason[0] != '\0') {
            buf_append_format(&found, buf_size(&found) == 0 ? "%s" : " %s",
                              health->findings[i].name);
        }
    }
    bool is_so = slice_equals(buf_slice(&found), slice_of_string(names));
    buf_deinit(&found);
    return is_so && health_is_good(health) == (names[0] == '\0');
}

static bool ready_fails(struct health_facts facts, const char *names)
{
    struct health health;
    health_judge_ready(&facts, &health);
    return fails(&health, names);
}

static bool alive_fails(struct health_facts facts, const char *names)
{
    struct health health;
    health_judge_alive(&facts, &health);
    return fails(&health, names);
}

UNIT_TEST(health, a_node_is_ready_when_clients_can_work_with_it)
{
    struct health_facts facts = GOOD;
    CU_ASSERT_TRUE(ready_fails(facts, ""));
    facts.has_leader = false;
    CU_ASSERT_TRUE(ready_fails(facts, "leader"));
    facts = GOOD;
    facts.reaches_leader = false;
    CU_ASSERT_TRUE(ready_fails(facts, "leader"));
    facts = GOOD;
    facts.is_member = false;
    CU_ASSERT_TRUE(ready_fails(facts, "member"));
    facts = GOOD;
    facts.lag.is_fetching_state = true;
    CU_ASSERT_TRUE(ready_fails(facts, "applied"));
    facts = GOOD;
    facts.is_stopping = true;
    CU_ASSERT_TRUE(ready_fails(facts, "clients"));
    facts = (struct health_facts){.is_loading = true};
    CU_ASSERT_TRUE(ready_fails(facts, "leader member applied clients"));
}

UNIT_TEST(health, a_disk_is_full_or_slow_before_it_is_dead)
{
    struct health_facts facts = GOOD;
    facts.is_disk_low = true;
    CU_ASSERT_TRUE(ready_fails(facts, "disk"));
    CU_ASSERT_TRUE(alive_fails(facts, ""));
    facts = GOOD;
    facts.disk_waited_ms = HEALTH_DISK_SLOW_MS;
    CU_ASSERT_TRUE(ready_fails(facts, ""));
    facts.disk_waited_ms++;
    CU_ASSERT_TRUE(ready_fails(facts, "disk stall"));
    facts.disk_waited_ms = HEALTH_DISK_DEAD_MS;
    CU_ASSERT_TRUE(alive_fails(facts, ""));
    facts.disk_waited_ms++;
    CU_ASSERT_TRUE(alive_fails(facts, "disk"));
    facts.is_disk_full = true; /* It waits for room, and goes on by itself. */
    CU_ASSERT_TRUE(alive_fails(facts, ""));
    CU_ASSERT_TRUE(ready_fails(facts, "disk stall"));
}

/* A restart would help none of them. */
UNIT_TEST(health, a_node_lives_without_a_cluster)
{
    struct health_facts facts = {.has_leader = false};
    CU_ASSERT_TRUE(alive_fails(facts, ""));
    facts.is_loading = true;
    CU_ASSERT_TRUE(alive_fails(facts, ""));
}

UNIT_TEST(health, what_is_wrong_fits_one_line)
{
    struct health_facts facts = GOOD;
    struct health health;
    char text[HEALTH_CHECKS_MAX * HEALTH_REASON_BYTES];
    health_judge_ready(&facts, &health);
    health_describe(&health, text, sizeof(text));
    CU_ASSERT_STRING_EQUAL(text, "");
    facts.is_stopping = true;
    facts.is_disk_low = true;
    health_judge_ready(&facts, &health);
    health_describe(&health, text, sizeof(text));
    CU_ASSERT_STRING_EQUAL(text, "disk: disk space is low: writes that need space are refused; "
                                 "clients: the node is stopping");
    health_describe(&health, text, 8);
    CU_ASSERT_STRING_EQUAL(text, "disk: d");
}

/* ---- Of replicas ---- */

static bool node_fails(const struct lab_node *node, const char *names)
{
    struct health_facts facts;
    replica_get_health_facts(node->replica, &facts);
    return ready_fails(facts, names);
}

UNIT_TEST(health, a_disk_that_works_off_a_long_queue_is_slow_and_not_dead)
{
    struct replica *replica = open_three(1)->replica;
    struct health_facts facts;
    char text[HEALTH_TEXT_BYTES];
    replica_note_disk(replica, 90000, false);
    replica->stall->log = (struct stall_timer){.is_waiting = true, .waited_ms = 1000};
    replica_get_health_facts(replica, &facts);
    CU_ASSERT_TRUE(alive_fails(facts, ""));
    CU_ASSERT_TRUE(ready_fails(facts, ""));
    replica->lag->is_behind = true;
    replica_describe_health(replica, text);
    CU_ASSERT_PTR_NOT_NULL(
        strstr(text, "disk: the disk is too slow for the load: it is 90 s behind"));
    replica->lag->is_behind = false;
    replica->stall->log.waited_ms = HEALTH_DISK_SLOW_MS + 1;
    replica_get_health_facts(replica, &facts);
    CU_ASSERT_TRUE(ready_fails(facts, "disk stall"));
    replica->stall->log.waited_ms = 70000;
    replica_describe_health(replica, text);
    CU_ASSERT_PTR_NOT_NULL(strstr(text, "disk: the disk has not responded for 70 s"));
    close_three();
}

UNIT_TEST(health, a_node_that_is_cut_off_is_not_ready)
{
    struct lab_node *leader = open_three(1);
    struct lab_node *follower = lab_follower(&lab);
    struct lab_node *third = &lab.nodes[3 - leader->number - follower->number];
    CU_ASSERT_TRUE(node_fails(leader, ""));
    CU_ASSERT_TRUE(node_fails(follower, ""));
    CU_ASSERT_PTR_NOT_NULL(strstr(ask(&clients[follower->number], "INFO raft"),
                                  "\r\nraft_is_ready:yes\r\nraft_not_ready_reason:\r\n"));
    lab_crash(leader);
    lab_crash(third);
    lab_run_for(&lab, 3000);
    CU_ASSERT_TRUE(node_fails(follower, "leader"));
    CU_ASSERT_PTR_NOT_NULL(
        strstr(ask(&clients[follower->number], "INFO raft"),
               "\r\nraft_is_ready:no\r\nraft_not_ready_reason:leader: no leader "));
    close_three();
}

/* Its writes would not get there. */
UNIT_TEST(health, a_node_that_hears_its_leader_and_does_not_reach_it_is_not_ready)
{
    struct lab_node *leader = open_three(4);
    struct lab_node *follower = lab_follower(&lab);
    lab_network_cut(&lab.network, follower->number, leader->number, true);
    lab_run_for(&lab, 1000);
    struct replica_status status;
    replica_get_status(follower->replica, &status);
    CU_ASSERT_EQUAL(status.raft.leader, lab_id(leader->number));
    CU_ASSERT_TRUE(node_fails(follower, "leader"));
    CU_ASSERT_TRUE(node_fails(leader, ""));
    lab_network_heal(&lab.network);
    CU_ASSERT_TRUE(node_fails(follower, ""));
    close_three();
}

/* It hears at once how far the others are, and catches up. */
UNIT_TEST(health, a_node_that_comes_back_is_ready_when_it_has_caught_up)
{
    struct lab_node *leader = open_three(2);
    struct lab_node *late = lab_follower(&lab);
    char command[4096];
    memset(command, 'x', sizeof(command) - 1); /* so that one message does not hold them all */
    command[sizeof(command) - 1] = '\0';
    memcpy(command, "SET key ", 8);
    lab_crash(late);
    for (int i = 0; i < 2000; i++) {
        lab_client_say(&clients[leader->number], command);
        CU_ASSERT_STRING_EQUAL(lab_client_hear(&clients[leader->number], 10), "+OK\r\n");
    }
    lab_start(late);
    bool was_behind = false;
    for (int i = 0; i < 5000 && !(was_behind && node_fails(late, "")); i++) {
        lab_run_for(&lab, 1);
        was_behind = was_behind || node_fails(late, "applied");
    }
    CU_ASSERT_TRUE(was_behind);
    CU_ASSERT_TRUE(node_fails(late, ""));
    close_three();
}

UNIT_TEST(health, a_node_is_not_ready_in_any_phase_of_a_snapshot_fetch)
{
    struct lab_node *leader = snapshot_lab_open_with(&lab, &clients[0], 3, 3);
    leader->state.padding_bytes = 2000000;
    struct lab_node *late = snapshot_lab_leave_behind(&lab, &clients[0]);
    late->state.delay_ms_max = 100; /* a phase that takes 0 ms would not be seen */
    lab_network_heal(&lab.network);
    bool was_in[RECEIVE_INSTALLING + 1] = {false};
    for (int i = 0; i < 60000 && late->state.installs == 0; i++) {
        lab_run_for(&lab, 1);
        was_in[late->replica->receive->phase] = true;
        if (late->replica->receive->phase != RECEIVE_NONE) {
            char reason[HEALTH_TEXT_BYTES];
            replica_describe_health(late->replica, reason);
            CU_ASSERT_PTR_NOT_NULL_FATAL(strstr(reason, "applied: the state is being fetched"));
            CU_ASSERT_TRUE(node_fails(leader, ""));
        }
    }
    for (int phase = RECEIVE_FETCHING; phase <= RECEIVE_INSTALLING; phase++) {
        CU_ASSERT_TRUE(was_in[phase]);
    }
    CU_ASSERT_TRUE(snapshot_lab_converge(&lab, 5000));
    CU_ASSERT_TRUE(node_fails(late, ""));
    snapshot_lab_close_with(&lab, &clients[0]);
}

UNIT_TEST(health, a_node_that_has_lost_its_state_is_not_ready_before_the_fetch_begins)
{
    (void)snapshot_lab_open_with(&lab, &clients[0], 3, 5);
    struct lab_node *follower = lab_follower(&lab);
    snapshot_lab_write(&clients[0], 0, 200);
    CU_ASSERT_TRUE(snapshot_lab_converge(&lab, 5000));
    lab_crash(follower);
    follower->is_state_missing = true;
    snapshot_lab_start(follower);
    char reason[HEALTH_TEXT_BYTES];
    replica_describe_health(follower->replica, reason);
    CU_ASSERT_EQUAL(follower->replica->receive->phase, RECEIVE_NONE);
    CU_ASSERT_PTR_NOT_NULL(strstr(reason, "applied: the state is being fetched"));
    CU_ASSERT_TRUE(snapshot_lab_converge(&lab, 20000));
    CU_ASSERT_TRUE(node_fails(follower, ""));
    snapshot_lab_close_with(&lab, &clients[0]);
}

UNIT_TEST(health, a_wiped_node_is_not_ready_before_it_votes)
{
    static struct lab own;
    static struct lab_client writer;
    struct lab_node *leader = snapshot_lab_open_with(&own, &writer, 3, 1);
    struct lab_node *wiped = &own.nodes[(leader->number + 1) % 3];
    snapshot_lab_write(&writer, 1, 20);
    lab_crash(wiped);
    lab_wipe(wiped);
    snapshot_lab_start(wiped);
    wiped->disk.delay_ms_min = 30;
    char reasons[HEALTH_TEXT_BYTES] = "not asked";
    for (uint32_t ms = 0; ms < 10000 && reasons[0] != '\0'; ms++) {
        lab_client_say(&writer, "INCR n");
        lab_run_for(&own, 1);
        replica_describe_health(wiped->replica, reasons);
    }
    CU_ASSERT_STRING_EQUAL(reasons, "");
    CU_ASSERT_TRUE(wiped->replica->status.is_voter);
    snapshot_lab_close_with(&own, &writer);
}

UNIT_TEST(health, a_node_that_was_removed_is_not_ready)
{
    struct lab_node *leader = open_three(3);
    struct lab_node *gone = lab_follower(&lab);
    char command[64];
    (void)snprintf(command, sizeof(command), "QUORUM REMOVE node-%u", gone->number + 1);
    CU_ASSERT_EQUAL(ask(&clients[leader->number], command)[0], ':');
    lab_run_for(&lab, 2000);
    CU_ASSERT_TRUE(node_fails(leader, ""));
    CU_ASSERT_TRUE(node_fails(gone, "leader member"));
    close_three();
}
