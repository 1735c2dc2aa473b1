/* test_blocked_return.c -- which pops of a pipeline are put back when the client gets no reply. */
#include "unit/client/pipelines.h"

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

UNIT_TEST(client_blocked_return, a_write_that_is_sent_after_unknown_keeps_the_pop_done)
{
    node_states_open_following();
    fill();
    send_until_unknown("BLPOP l 0");
    node_states_say(0, "DEL l");
    heal();
    EXPECT_HEARD(0, ":1\r\n");
    EXPECT(1, "EXISTS l", ":0\r\n");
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
