/* test_expiry.c -- keys that expire: by the log's clock alone, everywhere alike. Covers K1, K2. */
#include <stdio.h>
#include <stdlib.h>

#include "lib/unit.h"
#include "replica/replica_internal.h"
#include "replica/time/wall_clocks.h"
#include "sim/lab_client.h"

#define HOUR_MS INT64_C(3600000)

static struct lab lab;
static struct lab_client client;

static struct lab_node *open_three(uint64_t seed)
{
    lab_open(&lab, &(struct lab_options){.nodes_count = 3, .seed = seed});
    client = (struct lab_client){0};
    struct lab_node *leader = lab_run_to_leader(&lab, 3000);
    CU_ASSERT_PTR_NOT_NULL_FATAL(leader);
    lab_run_for(&lab, 100);
    return leader;
}

static void close_lab(void)
{
    lab_client_deinit(&client);
    CU_ASSERT_EQUAL(lab.failures, 0);
    lab_close(&lab);
}

static int64_t clock_ms(const struct lab_node *node)
{
    struct replica_status status;
    replica_get_status(node->replica, &status);
    return status.clock_ms;
}

static void make_leader(struct lab_node *wanted)
{
    char words[64];
    struct lab_client asker = {0};
    (void)snprintf(words, sizeof(words), "QUORUM TRANSFER node-%u", wanted->number + 1);
    lab_client_open(&asker, wanted, NULL);
    lab_client_say(&asker, words);
    CU_ASSERT_STRING_EQUAL(lab_client_hear(&asker, 300), "+OK\r\n");
    lab_client_deinit(&asker);
    CU_ASSERT_PTR_NOT_NULL_FATAL(lab_run_to_leader(&lab, 3000));
    CU_ASSERT_PTR_EQUAL_FATAL(lab_leader(&lab), wanted);
}

/* Nobody's idea of the clock may jump, in particular not when a node leads for the second time. */
UNIT_TEST(replica_expiry, the_clock_goes_on_through_changes_of_leader)
{
    struct lab_node *first = open_three(1);
    for (uint32_t i = 0; i < 3; i++) {
        lab.nodes[i].wall_offset_ms = ((int64_t)i - 1) * HOUR_MS;
    }
    struct lab_node *second = lab_follower(&lab);
    int64_t begin_ms = clock_ms(first);
    uint64_t began_ms = lab.now_ms;
    make_leader(second);
    lab_run_for(&lab, 20000);
    lab_begin_turn(second);
    replica_transfer_leadership(second->replica);
    for (int i = 0; i < 3000; i++) {
        lab_run_for(&lab, 1);
        if (i % 500 == 499 && lab_leader(&lab) != first) {
            lab_begin_turn(lab_leader(&lab));
            replica_transfer_leadership(lab_leader(&lab)->replica);
        }
        int64_t expected_ms = begin_ms + (int64_t)(lab.now_ms - began_ms);
        for (uint32_t j = 0; j < 3; j++) {
            int64_t error_ms = clock_ms(&lab.nodes[j]) - expected_ms;
            /* As of its last turn, up to a heartbeat ago. */
            CU_ASSERT_TRUE_FATAL(error_ms > -100);
            CU_ASSERT_TRUE_FATAL(error_ms < 40);
        }
    }
    close_lab();
}

UNIT_TEST(replica_expiry, neither_a_stepped_clock_nor_a_new_leader_moves_a_ttl)
{
    struct lab_node *leader = open_three(2);
    lab_client_open(&client, leader, NULL);
    lab_client_say(&client, "SET a 1 PX 10000");
    CU_ASSERT_STRING_EQUAL(lab_client_hear(&client, 100), "+OK\r\n");
    leader->wall_offset_ms = HOUR_MS;
    lab_run_for(&lab, 3000);
    leader->wall_offset_ms = -HOUR_MS;
    lab_follower(&lab)->wall_offset_ms = 5 * HOUR_MS;
    lab_run_for(&lab, 2000);
    make_leader(lab_follower(&lab));
    lab_client_say(&client, "GET a");
    CU_ASSERT_STRING_EQUAL(lab_client_hear(&client, 100), "$1\r\n1\r\n");
    lab_client_say(&client, "PTTL a");
    long left_ms = strtol(lab_client_hear(&client, 100) + 1, NULL, 10);
    CU_ASSERT_TRUE(left_ms > 3000);
    lab_run_for(&lab, (uint64_t)left_ms - 150);
    lab_client_say(&client, "GET a");
    CU_ASSERT_STRING_EQUAL(lab_client_hear(&client, 20), "$1\r\n1\r\n");
    lab_run_for(&lab, 200);
    lab_client_say(&client, "GET a");
    CU_ASSERT_STRING_EQUAL(lab_client_hear(&client, 50), "$-1\r\n");
    close_lab();
}

/* The node is elected before it applies the last entry, so only its log has that timestamp. */
UNIT_TEST(replica_expiry, a_key_expires_after_a_restart_with_the_clock_set_back)
{
    lab_open(&lab, &(struct lab_options){.nodes_count = 1, .seed = 3});
    struct lab_node *node = lab_run_to_leader(&lab, 3000);
    lab_run_for(&lab, 20000);
    client = (struct lab_client){0};
    lab_client_open(&client, node, NULL);
    CU_ASSERT_STRING_EQUAL(lab_client_ask(&client, "SET a 1 PX 1000", 10), "+OK\r\n");
    lab_client_deinit(&client);
    lab_crash(node);
    CU_ASSERT(node->disk.commit_index < lab_disk_last_index(&node->disk));
    node->wall_offset_ms = -HOUR_MS;
    lab_start(node);
    lab_run_for(&lab, 3000);
    client = (struct lab_client){0};
    lab_client_open(&client, node, NULL);
    CU_ASSERT_STRING_EQUAL(lab_client_ask(&client, "GET a", 100), "$-1\r\n");
    close_lab();
}

/* An idle leader moves the clock once for each time that something falls due, and no more. */
UNIT_TEST(replica_expiry, an_idle_leader_appends_only_what_is_due)
{
    struct lab_node *leader = open_three(3);
    struct replica_status before;
    struct replica_status after;
    lab_client_open(&client, lab_follower(&lab), NULL);
    for (int i = 0; i < 5000; i++) {
        char words[64];
        (void)snprintf(words, sizeof(words), "SET k%d 1 PX %d", i, i < 3000 ? 2000 : 60000);
        lab_client_say(&client, words);
    }
    lab_run_for(&lab, 500);
    replica_get_status(leader->replica, &before);
    uint64_t turns = leader->turns;
    lab_run_for(&lab, 10000);
    replica_get_status(leader->replica, &after);
    lab_client_say(&client, "DBSIZE");
    CU_ASSERT_PTR_NOT_NULL(strstr(lab_client_hear(&client, 100), ":2000\r\n"));
    /* 3,000 keys due at about one time, 1,000 to an entry. */
    CU_ASSERT_TRUE(after.raft.last_index - before.raft.last_index >= 3);
    CU_ASSERT_TRUE(after.raft.last_index - before.raft.last_index <= 20);
    /* Two packets a heartbeat from each follower, and little else, for ten seconds. */
    CU_ASSERT_TRUE(leader->turns - turns < 2000);
    /* All that fell due are removed on every node, without anybody reading them. */
    for (uint32_t i = 0; i < 3; i++) {
        struct replica_status status;
        replica_get_status(lab.nodes[i].replica, &status);
        CU_ASSERT_EQUAL(status.state_hash, after.state_hash);
    }
    close_lab();
}

/* DEBUG SET-ACTIVE-EXPIRE 0: no client sees a key whose time has come, but it stays, everywhere. */
UNIT_TEST(replica_expiry, due_keys_stay_in_memory_when_the_leader_is_told_so)
{
    struct lab_node *leader = open_three(4);
    struct replica_status before;
    struct replica_status after;
    lab_client_open(&client, leader, NULL);
    lab_client_say(&client, "DEBUG SET-ACTIVE-EXPIRE 0");
    lab_client_say(&client, "SET a 1 PX 100");
    lab_client_say(&client, "SET b 1 PX 200");
    CU_ASSERT_STRING_EQUAL(lab_client_hear(&client, 50), "+OK\r\n+OK\r\n+OK\r\n");
    lab_run_for(&lab, 300);
    replica_get_status(leader->replica, &before);
    lab_run_for(&lab, 3000);
    replica_get_status(leader->replica, &after);
    /* The clock goes on as far as it has to, and the check of the states comes once. */
    CU_ASSERT_TRUE(after.raft.last_index - before.raft.last_index <= 2);
    lab_client_say(&client, "DBSIZE");
    lab_client_say(&client, "GET a");
    lab_client_say(&client, "GET b");
    CU_ASSERT_STRING_EQUAL(lab_client_hear(&client, 50), ":2\r\n$-1\r\n$-1\r\n");
    lab_client_say(&client, "DEBUG SET-ACTIVE-EXPIRE 1");
    CU_ASSERT_STRING_EQUAL(lab_client_hear(&client, 50), "+OK\r\n");
    lab_client_say(&client, "DBSIZE");
    CU_ASSERT_STRING_EQUAL(lab_client_hear(&client, 50), ":0\r\n");
    struct lab_client other = {0};
    lab_client_open(&other, lab_follower(&lab), NULL);
    lab_client_say(&other, "DEBUG SET-ACTIVE-EXPIRE 0");
    CU_ASSERT_EQUAL(lab_client_hear(&other, 50)[0], '-');
    lab_client_deinit(&other);
    close_lab();
}

/* ---- Machines that start with a wrong clock ---- */

static void say(const char *words, const char *expected)
{
    lab_client_say(&client, words);
    CU_ASSERT_STRING_EQUAL(lab_client_hear(&client, 1000), expected);
}

static void say_time(const char *words, int64_t wall_ms, const char *expected)
{
    char command[96];
    (void)snprintf(command, sizeof(command), "%s %lld", words, (long long)wall_ms);
    say(command, expected);
}

/* A lone node's clock is a day off when it starts, and set right then: what has a time to live
 * keeps it, and a date means that date. */
static void check_lone_node(int64_t offset_ms)
{
    lab_open(&lab, &(struct lab_options){.nodes_count = 1, .seed = 31});
    client = (struct lab_client){0};
    struct lab_node *node = &lab.nodes[0];
    lab_crash(node);
    node->wall_offset_ms = offset_ms;
    lab_start(node);
    CU_ASSERT_PTR_NOT_NULL_FATAL(lab_run_to_leader(&lab, 3000));
    lab_client_open(&client, node, NULL);
    say("SET running v EX 3600", "+OK\r\n");
    node->wall_offset_ms = 0;
    lab_run_for(&lab, 10);
    int64_t in_an_hour_ms = LAB_EPOCH_WALL_MS + (int64_t)lab.now_ms + HOUR_MS;
    say_time("SET dated v PXAT", in_an_hour_ms, "+OK\r\n");
    char expected[32];
    (void)snprintf(expected, sizeof(expected), ":%lld\r\n", (long long)in_an_hour_ms);
    say("PEXPIRETIME dated", expected);
    lab_run_for(&lab, HOUR_MS - 20000);
    say("GET running", "$1\r\nv\r\n");
    say("GET dated", "$1\r\nv\r\n");
    lab_run_for(&lab, 40000);
    say("GET running", "$-1\r\n");
    say("GET dated", "$-1\r\n");
    close_lab();
}

UNIT_TEST(replica_expiry, a_clock_that_is_set_right_moves_no_ttl_and_counts_for_dates)
{
    check_lone_node(24 * HOUR_MS);
    check_lone_node(-24 * HOUR_MS);
}

/* All start anew, and one whose clock is a day ahead leads: the others' clocks count. */
UNIT_TEST(replica_expiry, the_majority_of_the_clocks_counts)
{
    struct lab_node *node = open_three(32);
    lab_client_open(&client, node, NULL);
    say("SET running v EX 3600", "+OK\r\n");
    lab_run_for(&lab, 1000);
    lab_client_deinit(&client);
    for (uint32_t i = 0; i < lab.nodes_count; i++) {
        lab_crash(&lab.nodes[i]);
    }
    node->wall_offset_ms = 24 * HOUR_MS;
    for (uint32_t i = 0; i < lab.nodes_count; i++) {
        lab_start(&lab.nodes[i]);
    }
    CU_ASSERT_PTR_NOT_NULL_FATAL(lab_run_to_leader(&lab, 3000));
    if (lab_leader(&lab) != node) {
        make_leader(node);
    }
    lab_client_open(&client, node, NULL);
    say("GET running", "$1\r\nv\r\n");
    say_time("SET dated v PXAT", LAB_EPOCH_WALL_MS + (int64_t)lab.now_ms + HOUR_MS, "+OK\r\n");
    say("GET dated", "$1\r\nv\r\n");
    CU_ASSERT_TRUE(node->replica->wall_clocks->is_far);
    close_lab();
}
