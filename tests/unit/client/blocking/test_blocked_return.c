/* test_blocked_return.c -- which pops are put back when the client gets no reply. */
#include "unit/client/blocking/blocked_lab.h"
#include "unit/client/pipelines.h"

#define LIST "*3|$1|1|$1|2|$1|3|"
#define MEMBERS "*4|$1|m|$3|1.5|$1|n|$1|2|"
#define CONTENTS "LRANGE a 0 -1;ZRANGE {a}z 0 -1 WITHSCORES"

static const char *const pops[] = {
    "BLPOP a 0",
    "BRPOP b a 0",
    "BLMPOP 0 3 b c a RIGHT COUNT 2",
    "BZPOPMIN b {a}z c 0",
    "BZMPOP 0 1 {a}z MAX COUNT 2",
};

static void fill_keys(void)
{
    asks(WRITER, "DEL a {a}z;RPUSH a 1 2 3;ZADD {a}z 1.5 m 2 n", "...|:3|:2|");
}

/* The first waiter's command takes effect, but its node does not learn that for seven seconds. */
static void pop_unheard(const char *command)
{
    struct lab *site = FOLLOWER->lab;
    const uint32_t calls = forward_lab_count(CALL_RUN);
    blocked_lab_slow_down();
    lab_client_say(WAITER(0), command);
    if (blocked_lab.shards_count == 1) {
        lab_network_clog(&site->network, LEADER->number, FOLLOWER->number, site->now_ms + 7000);
    } else {
        for (int ms = 0; ms < 500 && forward_lab_count(CALL_RUN) == calls; ms++) {
            shard_lab_run(1);
        }
        forward_lab_lose_answers(0);
    }
    hears(WAITER(0), "");
    EXPECT_NO_TEXT(forward_lab_ask(WRITER, "LLEN a;ZCARD {a}z"), ":3\r\n:2\r\n");
}

static void expect_after_healing(uint64_t ms, const char *contents)
{
    shard_lab_run(ms);
    forward_lab_heal();
    shard_lab_run(3000);
    asks(WRITER, CONTENTS, contents);
}

static void get_unknown(const char *command)
{
    fill_keys();
    pop_unheard(command);
    hears_within(WAITER(0), "-UNKNOWN ...", 6800);
}

BLOCKED_TEST(client_blocked_return, a_pop_whose_reply_comes_too_late_is_put_back)
{
    for (size_t i = 0; i < sizeof(pops) / sizeof(pops[0]); i++) {
        asks(WAITER(0), "HELLO 3", "%...");
        get_unknown(pops[i]);
        expect_after_healing(1000, LIST MEMBERS);
        pop_unheard(pops[i]);
        blocked_lab_connect(0, FOLLOWER);
        expect_after_healing(7000, LIST MEMBERS);
    }
}

BLOCKED_TEST(client_blocked_return, only_a_later_change_of_the_key_keeps_a_late_pop_done)
{
    get_unknown("BLPOP a 0");
    (void)forward_lab_say(WAITER(0), "SET b 1;BRPOP a 0");
    expect_after_healing(1000, "*2|$1|1|$1|2|" MEMBERS);
    hears(WAITER(0), "+OK|*2|$1|a|$1|3|");
    get_unknown("BLPOP a 0");
    lab_client_say(WAITER(0), "DEL a");
    expect_after_healing(1000, "*0|" MEMBERS);
    hears(WAITER(0), ":1|");
}

BLOCKED_TEST(client_blocked_return, a_large_late_pop_is_put_back_whole)
{
    static const char element[1 << 20];
    const struct slice push[] = {SLICE_LITERAL("RPUSH"), SLICE_LITERAL("a"),
                                 slice_of(element, sizeof(element))};
    fill_keys();
    for (int i = 0; i < 5; i++) {
        lab_client_send(WRITER, push, 3);
    }
    lab_client_say(WRITER, "RPUSH a 4");
    hears_within(WRITER, "...|:9|", 1000);
    pop_unheard("BLMPOP 0 1 a LEFT COUNT 9");
    hears_within(WAITER(0), "-UNKNOWN ...", 6800);
    shard_lab_run(1000);
    forward_lab_heal();
    shard_lab_run(3000);
    asks(WRITER, "LLEN a;LRANGE a 0 2;LINDEX a -1", ":9|" LIST "$1|4|");
}

BLOCKED_TEST(client_blocked_return, a_late_move_is_not_undone)
{
    get_unknown("BLMOVE a c LEFT LEFT 0");
    expect_after_healing(1000, "*2|$1|2|$1|3|" MEMBERS);
    asks(WRITER, "LRANGE c 0 -1", "*1|$1|1|");
}

BLOCKED_TEST_ON(3, client_blocked_return_shards, a_late_pop_is_put_back_where_its_key_has_moved)
static void a_late_pop_is_put_back_where_its_key_has_moved(void)
{
    get_unknown("BLPOP a 0");
    CU_ASSERT_EQUAL(shard_lab_move(SHARD_LAB_SLOT_A, 1), MOVE_DONE);
    expect_after_healing(0, LIST MEMBERS);
}

/* The client leaves before, during or after its try. */
BLOCKED_TEST(client_blocked_return, a_pop_for_a_parked_client_that_left_is_put_back)
{
    blocked_lab_slow_down();
    for (size_t i = 0; i < sizeof(pops) / sizeof(pops[0]); i++) {
        uint32_t during_try = 0;
        for (uint64_t ms = 0; ms < 50; ms += 4) {
            asks(WRITER, "DEL a {a}z", ":...|");
            asks(WAITER(0), pops[i], "");
            (void)forward_lab_say(WRITER, "RPUSH a 1 2 3;ZADD {a}z 1.5 m 2 n");
            bool is_served = lab_client_hear(WAITER(0), ms)[0] != '\0';
            during_try += blocked_lab_tries();
            blocked_lab_connect(0, FOLLOWER);
            shard_lab_run(200);
            asks(WRITER, is_served ? "PING" : CONTENTS,
                 is_served ? "...+PONG|" : ":3|:2|" LIST MEMBERS);
        }
        CU_ASSERT_TRUE(during_try > 1);
    }
}

BLOCKED_TEST(client_blocked_return, a_first_try_that_pops_nothing_puts_nothing_back)
{
    static const char *const tries[] = {"BLPOP a nonsense", "BLMPOP 0 x a LEFT", "BLMPOP 0 2 a b",
                                        "BLPOP {a}z 0",     "BLPOP none 0",      "BLPOP a 0"};
    fill_keys();
    for (size_t i = 0; i < sizeof(tries) / sizeof(tries[0]); i++) {
        lab_client_say(WAITER(0), tries[i]);
        blocked_lab_connect(0, FOLLOWER);
        shard_lab_run(100);
        asks(WRITER, CONTENTS, LIST MEMBERS);
    }
}

/* ---- Pipelines in one batch. A forwarded pop has no command under way behind it. ---- */

#define ONE(element) "$1\r\n" #element "\r\n"
#define WHOLE "*4\r\n" ONE(1) ONE(2) ONE(3) ONE(4)
#define WITHOUT_FIRST "*3\r\n" ONE(2) ONE(3) ONE(4)

static const struct {
    const char *pipeline;
    const char *question;
    const char *reply;
} cases[] = {
    {"BLPOP l 0; BLPOP l 0; BLPOP l 0", "LRANGE l 0 -1", WHOLE},
    {"BRPOP l 0; BLMPOP 0 1 l RIGHT COUNT 2; BLPOP l 0", "LRANGE l 0 -1", WHOLE},
    {"BLPOP l 0; GET n; XREAD BLOCK 0 STREAMS s 0; INCR n", "LRANGE l 0 -1", WHOLE},
    {"BLPOP l 0; BLPOP none 0; DEL l", "LRANGE l 0 -1", WHOLE},
    {"BLPOP l 0; INCR n; BLPOP l 0; BLPOP l 0", "LRANGE l 0 -1", WITHOUT_FIRST},
    {"BLPOP l 0; MULTI; INCR n; EXEC", "LRANGE l 0 -1", WITHOUT_FIRST},
    {"BLPOP l 0; BLMOVE l m RIGHT LEFT 0", "LRANGE l 0 -1", "*2\r\n" ONE(2) ONE(3)},
    {"BLPOP l 0; DEL l", "EXISTS l", ":0\r\n"},
    {"BZPOPMIN z 0; ZREM z a", "ZRANGE z 0 -1", "*1\r\n" ONE(b)},
    {"BZMPOP 0 1 z MAX; BZPOPMAX z 0", "ZRANGE z 0 -1", "*2\r\n" ONE(a) ONE(b)},
};

static void fill(void)
{
    EXPECT(3, "FLUSHALL", OK);
    EXPECT(3, "RPUSH l 1 2 3 4", ":4\r\n");
    EXPECT(3, "ZADD z 1 a 2 b", ":2\r\n");
}

UNIT_TEST(client_blocked_return, only_the_last_pops_of_a_client_that_left_are_put_back)
{
    node_states_open_following();
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        fill();
        pipelines_send(0, cases[i].pipeline, 1);
        lab_client_deinit(CLIENT(0));
        lab_client_open(CLIENT(0), HOME, NULL);
        lab_run_for(&four.lab, 100);
        EXPECT_REPLY(1, cases[i].question, cases[i].reply);
    }
    four_close();
}

static void send_until_unknown(const char *pipeline)
{
    lab_isolate(HOME);
    pipelines_send(0, pipeline, 1);
    EXPECT_LATER(0, 12000, "-UNKNOWN ...");
}

static void heal(void)
{
    lab_network_heal(&four.lab.network);
    lab_run_for(&four.lab, 3000);
}

UNIT_TEST(client_blocked_return, only_the_last_pops_that_got_unknown_are_put_back)
{
    node_states_open_following();
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        fill();
        send_until_unknown(cases[i].pipeline);
        heal();
        EXPECT_REPLY(1, cases[i].question, cases[i].reply);
    }
    four_close();
}

/* HOME applies the pop while the write is still on its way to the leader. */
UNIT_TEST(client_blocked_return, a_write_that_commits_later_keeps_the_pop_done)
{
    node_states_open_following();
    fill();
    uint64_t release_ms = four.lab.now_ms + 7000;
    lab_network_clog(&four.lab.network, 1, 0, release_ms);
    node_states_say(0, "BLPOP l 0");
    EXPECT_LATER(0, 6900, "-UNKNOWN ...");
    lab_network_clog(&four.lab.network, 0, 1, release_ms + 50);
    node_states_say(0, "DEL l");
    lab_run_until(&four.lab, release_ms + 20);
    EXPECT_TEXT(lab_client_ask(CLIENT(3), "READONLY", 1), OK);
    EXPECT_TEXT(lab_client_ask(CLIENT(3), "LRANGE l 0 -1", 1), WITHOUT_FIRST);
    EXPECT_LATER(0, 1000, ":1\r\n");
    EXPECT(1, "EXISTS l", ":0\r\n");
    four_close();
}

UNIT_TEST(client_blocked_return, the_pops_of_two_clients_are_put_back_despite_a_write_of_a_third)
{
    node_states_open_following();
    fill();
    for (int i = 0; i < 2; i++) {
        node_states_say(0, "BLPOP l 0");
        lab_client_deinit(CLIENT(0));
        lab_client_open(CLIENT(0), HOME, NULL);
    }
    EXPECT(3, "INCR n", ":1\r\n");
    EXPECT(1, "LRANGE l 0 -1", WHOLE);
    four_close();
}
