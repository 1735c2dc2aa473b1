/* test_logins.c -- a login sees all acknowledged changes of users, and guessing is delayed. */
#include <stdio.h>

#include "client/auth/guesses.h"
#include "client/auth/password_check.h"
#include "client/executor_internal.h"
#include "client/stats/client_stats.h"
#include "command/acl/acl_users.h"
#include "unit/client/node_states.h"

#define WRONG "-WRONGPASS invalid username-password pair or user is disabled.\r\n"
#define REFUSED "-" PASSWORD_REFUSAL "\r\n"

/* Returns the number of a client of the leader, and sets *other to that of a follower. */
static uint32_t open_with_ann(uint64_t seed, uint32_t *other)
{
    uint32_t leader = four_open(seed)->number;
    EXPECT(leader, "ACL SETUSER ann on >old ~* +@all", OK);
    *other = (leader + 1) % 3;
    return leader;
}

UNIT_TEST(client_logins, wait_for_a_change_that_the_node_has_not_applied)
{
    static const char *const logins[][2] = {
        {"AUTH ann old", WRONG},
        {"AUTH ann new", OK},
        {"HELLO 2 AUTH ann old", WRONG},
        {"HELLO 2 AUTH ann old AUTH ann new", "*14\r\n"},
    };
    uint32_t stale = 0;
    for (uint32_t i = 0; i < 16; i++) {
        uint32_t follower;
        struct lab_client *admin = &four.clients[open_with_ann(i + 1, &follower)];
        struct lab_client sentinel = {0};
        lab_client_open_sentinel(&sentinel, four.clients[follower].node);
        uint32_t before = admin->replies_count;
        lab_client_say(admin, "ACL SETUSER ann resetpass >new");
        while (admin->replies_count == before) {
            lab_run_for(&four.lab, 1);
        }
        stale += executor_accepts(executor_of(sentinel.node->replica), SLICE_LITERAL("ann"),
                                  SLICE_LITERAL("old"));
        lab_client_say(&sentinel, logins[i % 2][0]);
        CU_ASSERT(unit_begins(four_ask(follower, logins[i % 4][0]), logins[i % 4][1]));
        CU_ASSERT_STRING_EQUAL(lab_client_hear(&sentinel, 0), logins[i % 2][1]);
        lab_client_deinit(&sentinel);
        four_close();
    }
    CU_ASSERT(stale > 4);
}

UNIT_TEST(client_logins, work_without_a_quorum)
{
    uint32_t follower;
    (void)open_with_ann(1, &follower);
    struct lab_client *client = &four.clients[follower];
    lab_isolate(client->node);
    CU_ASSERT_STRING_EQUAL(lab_client_ask(client, "AUTH ann old", PASSWORD_ROUND_MS_MAX - 50), "");
    CU_ASSERT_STRING_EQUAL(lab_client_hear(client, 100), OK);
    lab_run_for(&four.lab, 10000);
    /* The node knows by now that waiting is useless. */
    CU_ASSERT_STRING_EQUAL(lab_client_ask(client, "AUTH ann bad", 1), WRONG);
    four_close();
}

static void guess(struct lab_client *client, uint32_t number)
{
    char words[32];
    (void)snprintf(words, sizeof(words), "AUTH ann guess%u", number);
    lab_client_say(client, words);
}

static uint64_t checked(const struct lab_client *client)
{
    return executor_of(client->node->replica)->stats->wrong_passwords;
}

UNIT_TEST(client_logins, guesses_over_many_connections_keep_one_pace)
{
    enum { GUESSERS = 20, SECONDS = 2 };
    static struct lab_client guessers[GUESSERS];
    uint32_t other;
    (void)open_with_ann(2, &other);
    EXPECT(0, "ACL SETUSER bob on >pw", OK);
    for (uint32_t i = 0; i < GUESSERS; i++) {
        lab_client_open(&guessers[i], four.clients[0].node, NULL);
        for (uint32_t j = 0; j < 10; j++) {
            guess(&guessers[i], 10 * i + j);
        }
    }
    lab_run_for(&four.lab, SECONDS * UINT64_C(1000));
    uint64_t paced = checked(&four.clients[0]) - GUESSES_FREE;
    CU_ASSERT(paced >= 1000 / GUESSES_PACE_MS && paced <= SECONDS * (1000 / GUESSES_PACE_MS + 1));
    EXPECT(3, "AUTH bob pw", OK);
    /* The right password waits like a wrong one, and is then accepted. */
    uint64_t before = checked(&four.clients[0]);
    while (checked(&four.clients[0]) == before) {
        lab_run_for(&four.lab, 1);
    }
    EXPECT(0, "AUTH ann old", "");
    for (uint32_t i = 0; i < GUESSERS; i++) {
        CU_ASSERT_PTR_NULL(strstr(lab_client_hear(&guessers[i], 0), "TRYAGAIN"));
        lab_client_deinit(&guessers[i]);
    }
    CU_ASSERT_STRING_EQUAL(lab_client_hear(&four.clients[0], GUESSES_PACE_MS), OK);
    four_close();
}

UNIT_TEST(client_logins, a_delay_is_bounded)
{
    uint32_t other;
    (void)open_with_ann(3, &other);
    enum { GUESSERS = GUESSES_FREE + 2 * PASSWORD_DELAY_MS_MAX / GUESSES_PACE_MS };
    static struct lab_client guessers[GUESSERS];
    for (uint32_t i = 0; i < GUESSERS; i++) {
        lab_client_open(&guessers[i], four.clients[0].node, NULL);
        guess(&guessers[i], i);
    }
    lab_run_for(&four.lab, PASSWORD_DELAY_MS_MAX - 2 * GUESSES_PACE_MS);
    CU_ASSERT_STRING_EQUAL(lab_client_hear(&guessers[GUESSERS - 1], 0), "");
    CU_ASSERT_STRING_EQUAL(lab_client_hear(&guessers[GUESSERS - 1], 1000), REFUSED);
    CU_ASSERT_STRING_EQUAL(lab_client_hear(&guessers[GUESSES_FREE + 1], 0), WRONG);
    four_close();
}

UNIT_TEST(client_logins, a_transaction_cannot_guess_faster)
{
    uint32_t other;
    (void)open_with_ann(4, &other);
    lab_client_say(&four.clients[0], "MULTI");
    for (uint32_t i = 0; i < GUESSES_FREE; i++) {
        guess(&four.clients[0], i);
    }
    lab_client_say(&four.clients[0], "AUTH ann old");
    CU_ASSERT_PTR_NOT_NULL(strstr(four_ask(0, "EXEC"), WRONG REFUSED));
    CU_ASSERT_EQUAL(checked(&four.clients[0]), GUESSES_FREE);
    four_close();
}

UNIT_TEST(client_logins, a_stale_password_delays_nobody)
{
    uint32_t other;
    (void)open_with_ann(5, &other);
    for (uint32_t i = 0; i < 10 * GUESSES_FREE; i++) {
        CU_ASSERT_STRING_EQUAL(lab_client_ask(&four.clients[0], "AUTH ann stale", 20), WRONG);
    }
    EXPECT(3, "AUTH ann old", OK);
    four_close();
}

#define FIRST_USERS SLICE_LITERAL("user default off\nuser ann on >pw ~* +@all\n")
#define NO_USERS "-" PASSWORD_NO_USERS_REFUSAL "\r\n"

/* The node of clients 0 and 3 has users in its configuration, but no quorum to commit them. */
static struct lab_node *open_with_awaited_users(uint64_t seed)
{
    (void)four_open(seed);
    struct lab_node *node = four.clients[0].node;
    lab_pause(four.clients[1].node);
    lab_pause(four.clients[2].node);
    lab_run_for(&four.lab, 2000);
    replica_propose_users(node->replica, FIRST_USERS);
    return node;
}

static void resume_others(void)
{
    lab_resume(four.clients[1].node);
    lab_resume(four.clients[2].node);
}

UNIT_TEST(client_logins, wait_for_the_first_users)
{
    static const char *const wrong[] = {"AUTH default any", "AUTH any", "HELLO 2 AUTH default any"};
    for (uint32_t i = 0; i < 3; i++) {
        (void)open_with_awaited_users(6 + i);
        CU_ASSERT_STRING_EQUAL(lab_client_ask(&four.clients[0], wrong[i], 1000), "");
        CU_ASSERT_STRING_EQUAL(lab_client_ask(&four.clients[3], "AUTH ann pw", 1000), "");
        resume_others();
        CU_ASSERT_STRING_EQUAL(lab_client_hear(&four.clients[0], 3000), WRONG);
        EXPECT_HEARD(3, OK);
        four_close();
    }
}

UNIT_TEST(client_logins, are_not_checked_without_the_first_users)
{
    struct lab_node *node = open_with_awaited_users(9);
    uint64_t timeout_ms = replica_options(node->replica)->request_timeout_ms;
    lab_client_say(&four.clients[3], "AUTH ann pw");
    CU_ASSERT_STRING_EQUAL(lab_client_ask(&four.clients[0], "AUTH default any", timeout_ms + 100),
                           NO_USERS);
    EXPECT_HEARD(3, NO_USERS);
    CU_ASSERT_EQUAL(checked(&four.clients[0]), 0);
    /* The node's own password needs no cluster. */
    acl_users_set_own_password(replica_users(node->replica), SLICE_LITERAL("own"));
    CU_ASSERT_STRING_EQUAL(lab_client_ask(&four.clients[0], "AUTH any", 1000), WRONG);
    CU_ASSERT_STRING_EQUAL(lab_client_ask(&four.clients[0], "AUTH own", 1000), OK);
    four_close();
}

UNIT_TEST(client_logins, requirepass_does_not_stand_in_for_other_awaited_users)
{
    struct lab_node *node = open_with_awaited_users(9);
    SET_OPTION(node->replica, request_timeout_ms, 700);
    acl_users_set_own_password(replica_users(node->replica), SLICE_LITERAL("own"));
    lab_client_say(&four.clients[3], "AUTH ann pw");
    CU_ASSERT_EQUAL(node_states_time_reply(3, 2000), 700);
    EXPECT_HEARD(3, NO_USERS);
    four_close();
}

UNIT_TEST(client_logins, a_delayed_password_is_checked_when_the_pace_allows_it)
{
    node_states_open_alone();
    EXPECT(0, "ACL SETUSER ann on >pw", OK);
    for (int i = 0; i < GUESSES_FREE; i++) {
        node_states_say(3, "AUTH ann guess%d", i);
        CU_ASSERT(node_states_time_reply(3, 100) < 10);
        EXPECT_LATER(3, 0, WRONG);
    }
    node_states_say(3, "AUTH ann pw");
    CU_ASSERT_EQUAL(node_states_time_reply(3, 1000), GUESSES_PACE_MS);
    EXPECT_HEARD(3, OK);
    four_close();
}
