/* blocked_lab.h -- runs a test of blocking commands on one shard, and on three (forward_lab.h).
 *
 * Each shard has three nodes. With three shards, the waiting clients are on the shard of the key b,
 * and the writer is on that of the key a. A '|' in a pattern stands for the end of a line.
 */
#ifndef QUORUM_TESTS_UNIT_CLIENT_BLOCKING_BLOCKED_LAB_H
#define QUORUM_TESTS_UNIT_CLIENT_BLOCKING_BLOCKED_LAB_H

#include "lib/unit_text.h"
#include "unit/client/forward/forward_lab.h"

#define WRONGTYPE "-WRONGTYPE Operation against a key holding the wrong kind of value|"

enum { WAITERS = 4 };

struct blocked_lab {
    uint32_t shards_count;
    struct lab_node *leader; /* of the waiting clients' shard */
    struct lab_node *follower;
    struct lab_client writer; /* on a leader */
    struct lab_client waiters[WAITERS];
};

extern struct blocked_lab blocked_lab;

#define WAITER(number) (&blocked_lab.waiters[number])
#define WRITER (&blocked_lab.writer)
#define LEADER blocked_lab.leader
#define FOLLOWER blocked_lab.follower

/* Opens the lab with all waiters on the follower, runs the test, and closes the lab. */
void blocked_lab_run(uint32_t shards_count, void (*test)(void));

#define BLOCKED_TEST_ON(shards_count, suite, name)                                                 \
    static void name(void);                                                                        \
    UNIT_TEST(suite, name)                                                                         \
    {                                                                                              \
        blocked_lab_run(shards_count, name);                                                       \
    }

/* Adds a test to the suites SUITE and SUITE_shards. */
#define BLOCKED_TEST(suite, name)                                                                  \
    BLOCKED_TEST_ON(1, suite, name) BLOCKED_TEST_ON(3, suite##_shards, name) static void name(void)

/* Runs until a client's replies match a pattern, and fails the test if that takes longer than ms.
 * The empty pattern takes all that time. */
void hears_within(struct lab_client *client, const char *pattern, uint64_t ms);
void hears(struct lab_client *client, const char *pattern);
/* Sends commands that are separated by semicolons, and then calls hears. */
void asks(struct lab_client *client, const char *commands, const char *pattern);

/* Connects a waiter to another node, or again after it was closed. */
void blocked_lab_connect(uint32_t waiter, struct lab_node *node);
/* Every message takes 5 ms from now on, so that a test can come between. */
void blocked_lab_slow_down(void);
/* The tries that the follower has under way. */
uint32_t blocked_lab_tries(void);
/* The writer sends a command, and the follower's tries for the key a then do not arrive for this
 * time. meanwhile is what the writer sends once a try is under way. */
void blocked_lab_delay_try(const char *command, const char *meanwhile, uint64_t ms);

#endif
