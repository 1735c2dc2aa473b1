/* test_wait_queues.c -- a waiting client wakes for its own event, and not for other traffic. */
#include <stdio.h>

#include "client/executor_internal.h"
#include "client/shard/questions.h"
#include "lib/unit_text.h"
#include "unit/client/forward/forward_lab.h"
#include "unit/replica/three_nodes.h"

enum { CROWD = 40, BUSY_MS = 100 };

static struct lab_client crowd[CROWD];

static void crowd_says(struct lab_node *node, const char *first, const char *second)
{
    for (uint32_t i = 0; i < CROWD; i++) {
        lab_client_reopen(&crowd[i], node, NULL);
        lab_client_say(&crowd[i], first);
        lab_client_say(&crowd[i], second);
    }
    lab_run_for(node->lab, BUSY_MS);
}

static void crowd_hears(const char *replies)
{
    for (uint32_t i = 0; i < CROWD; i++) {
        CU_ASSERT_STRING_EQUAL(lab_client_hear(&crowd[i], 0), replies);
    }
}

/* The node has turns all the time, in which the crowd's entries stay parked. */
static void expect_no_wakes(const struct lab_node *node, struct lab_client *busy, const char *words)
{
    const struct executor *executor = executor_of(node->replica);
    const uint64_t wakes = executor->waits->wakes;
    const uint32_t replies = busy->replies_count;
    for (uint32_t i = 0; i < BUSY_MS; i++) {
        (void)lab_client_ask(busy, words, 1);
    }
    CU_ASSERT(busy->replies_count > replies);
    CU_ASSERT_EQUAL(executor->waits->parked_count, CROWD);
    CU_ASSERT_EQUAL(executor->waits->wakes, wakes);
    CU_ASSERT_EQUAL(executor->questions->asked_count, 0);
}

UNIT_TEST(client_wait_queues, wait_wakes_only_when_the_missing_copy_is_made)
{
    for (uint32_t offset = 0; offset < 2; offset++) { /* on the leader, and on a follower */
        struct lab_node *leader = open_three(1);
        struct lab_node *node = &leader->lab->nodes[(leader->number + offset) % 3];
        struct lab_node *down = &leader->lab->nodes[(leader->number + 2) % 3];
        lab_run_for(node->lab, 1000);
        lab_crash(down);
        crowd_says(node, "SET a 1", "WAIT 2 0");
        expect_no_wakes(node, &clients[node->number], "INCR b");
        lab_run_for(node->lab, 3000);
        crowd_hears("+OK\r\n");
        lab_start(down);
        lab_run_for(node->lab, 1000);
        crowd_hears(":2\r\n");
        close_three();
    }
}

UNIT_TEST(client_wait_queues, wait_for_another_shard_is_parked_on_both_nodes)
{
    forward_lab_open(1);
    shard_lab_run(1000);
    crowd_says(shard_lab_leader(0), "SET a 1", "WAIT 1 2000");
    expect_no_wakes(shard_lab_leader(0), shard_lab_client(0), "INCR a");
    expect_no_wakes(shard_lab_leader(2), shard_lab_client(0), "INCR a");
    crowd_hears("+OK\r\n");
    shard_lab_run(2000);
    crowd_hears(":0\r\n");
    shard_lab_close();
}

UNIT_TEST(client_wait_queues, one_client_asks_another_shard_for_all_that_wait_long)
{
    forward_lab_open(3);
    struct lab_node *node = shard_lab_leader(0);
    struct lab_node *down = &shard_lab.labs[2]->nodes[(shard_lab_leader(2)->number + 1) % 3];
    shard_lab_run(1000);
    lab_crash(down);
    (void)forward_lab_say(shard_lab_client(0), "SET a 1;WAIT 2 3000");
    shard_lab_run(BUSY_MS);
    crowd_says(node, "SET a 1", "WAIT 2 0");
    shard_lab_run(2000);
    const uint64_t wakes = executor_of(node->replica)->waits->wakes;
    EXPECT_TEXT(lab_client_hear(shard_lab_client(0), 3000), "+OK\r\n:1\r\n");
    CU_ASSERT(executor_of(node->replica)->waits->wakes - wakes < CROWD);
    crowd_hears("+OK\r\n");
    lab_start(down);
    shard_lab_run(1000);
    crowd_hears(":2\r\n");
    shard_lab_close();
}

UNIT_TEST(client_wait_queues, paused_writes_wake_only_when_the_pause_ends)
{
    struct lab_node *leader = open_three(2);
    struct lab_client *admin = &clients[leader->number];
    lab_run_for(leader->lab, 1000);
    expect(admin, "CLIENT PAUSE 100000 WRITE", "+OK\r\n");
    crowd_says(leader, "PING", "SET a 1");
    expect_no_wakes(leader, admin, "GET a");
    crowd_hears("+PONG\r\n");
    (void)lab_client_ask(admin, "CLIENT UNPAUSE", BUSY_MS);
    crowd_hears("+OK\r\n");
    close_three();
}

UNIT_TEST(client_wait_queues, each_deadline_is_met_to_the_millisecond)
{
    enum { STEP = 17 }; /* coprime to CROWD, so the deadlines are set out of order */
    struct lab_node *leader = open_three(3);
    for (uint32_t i = 0; i < CROWD; i++) {
        char words[32];
        const uint32_t at = i * STEP % CROWD;
        (void)snprintf(words, sizeof(words), "WAIT 3 %u", at + 1);
        lab_client_reopen(&crowd[at], leader, NULL);
        lab_client_say(&crowd[at], words);
    }
    for (uint32_t i = 0; i < CROWD; i++) {
        CU_ASSERT_EQUAL(crowd[i].replies_count, 0);
        CU_ASSERT_STRING_EQUAL(lab_client_hear(&crowd[i], 1), ":2\r\n");
    }
    close_three();
}
