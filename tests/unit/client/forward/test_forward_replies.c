/* test_forward_replies.c -- forwarded replies are bounded, take turns, and are not lost. */
#include <stdio.h>

#include "client/session.h"
#include "lib/unit.h"
#include "replica/call/calls_internal.h"
#include "unit/client/forward/forward_lab.h"
#include "wire/reply_reader.h"

enum { MB = 1024 * 1024 };

static void say_often(struct lab_client *client, const char *commands, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        (void)forward_lab_say(client, commands);
    }
}

/* Reads as a client does that lets its buffer fill first. Returns the bytes of all replies. */
static size_t read_slowly(struct lab_client *client, uint32_t count)
{
    struct buf *output = session_output(client->session);
    size_t bytes = 0;
    for (uint32_t ms = 0; count > 0; ms += 100) {
        CU_ASSERT_FATAL(ms < 20000 && !session_is_cut(client->session));
        shard_lab_run(100);
        struct slice rest = buf_slice(output);
        for (bytes += rest.size; rest.size > 0; count--) {
            CU_ASSERT_FALSE(reply_is_error(reply_take_whole(&rest), ""));
        }
        buf_clear(output);
        session_refill(client->session);
    }
    return bytes;
}

UNIT_TEST(forward_replies, a_pipeline_waits_for_its_client_and_gets_all_replies)
{
    static const char *const cases[][2] = {
        {"ORDERED", "INCR {a}n;GET a;GET a"},
        {"ORDERED", "INCR {a}n;GET c;GETEX a"},
        {"ORDERED", "GET b;GET c;GET a"},
        {"UNORDERED", "INCR {a}n;GET a;GET c"},
        {"UNORDERED", "STRLEN b;GET c;GET a"},
        {"ORDERED", "MULTI;GETEX a;EXEC"},
        {"ORDERED", "INCR {a}n;GET c;EVAL return(redis.call('GET','a')) 1 a"},
        {"ORDERED", "INCR {a}n;STRLEN b;EVAL return(redis.call('GET','c')) 1 c"},
        {"ORDERED", "INCR {a}n;STRLEN b;SORT {c}l BY nosort GET {c}*"},
        {"ORDERED", "INCR {a}n;STRLEN b;SUBSTR c 0 -1"},
        {"ORDERED", "INCR {a}n;STRLEN b;XRANGE {c}s - +"}};
    char words[64];
    forward_lab_open(1);
    struct lab_client *client = shard_lab_client(0);
    (void)forward_lab_ask(client, "SETRANGE a 600000 x;SETRANGE b 600000 x;SETRANGE c 600000 x");
    (void)forward_lab_ask(client, "COPY c {c}1;RPUSH {c}l 1;"
                                  "EVAL redis.call('XADD','{c}s','*',1,redis.call('GET','c')) 1 c");
    session_set_output_bounds(client->session, MB, 3 * MB);
    client->is_raw = true;
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        (void)snprintf(words, sizeof(words), "DEL {a}n;CLIENT ROUTING %s", cases[i][0]);
        (void)read_slowly(client, forward_lab_say(client, words));
        say_often(client, cases[i][1], 20);
        shard_lab_run(500);
        CU_ASSERT(strlen(shard_lab_ask(1, "GET {a}n")) < sizeof("$2\r\n20\r\n") - 1);
        CU_ASSERT(read_slowly(client, 60) > 20 * 600000);
        shard_lab_expect(1, "GET {a}n", cases[i][1][0] == 'I' ? "$2\r\n20" : "$-1");
    }
    forward_lab_close();
}

UNIT_TEST(forward_replies, other_clients_pass_an_expensive_pipeline)
{
    forward_lab_open(1);
    struct lab_client *client = shard_lab_client(0);
    shard_lab.labs[2]->options.script_part_steps = 100000; /* for the replay */
    shard_lab_leader(2)->replica->options.script_part_steps = 100000;
    say_often(client, "EVAL for\ti=1,20000\tdo\tend\treturn\tredis.call('INCR','a') 1 a", 30);
    uint32_t turns = 0;
    for (uint32_t i = 0; i < 30; i++) {
        turns += unit_begins(shard_lab_ask(2, "INCRBY a 0"), ":1");
    }
    CU_ASSERT(turns >= 2);
    shard_lab_run(1000);
    CU_ASSERT_PTR_NOT_NULL(strstr(lab_client_hear(client, 0), ":29\r\n:30\r\n"));
    forward_lab_close();
}

static uint32_t pieces_count;

static bool passes_one_piece(struct lab_node *from, struct lab_node *to, struct slice bytes)
{
    (void)from;
    (void)to;
    return bytes.size < MB || pieces_count++ == 0;
}

UNIT_TEST(forward_replies, a_large_reply_to_a_write_survives_a_leader_change_and_is_then_freed)
{
    static const char *const cases[] = {"GETDEL a", "MULTI;INCR c;GETDEL a;EXEC",
                                        "MULTI;GETDEL a;INCR c;EXEC", "CLIENT SESSION s;GETDEL a"};
    forward_lab_open(3);
    struct lab_client *client = shard_lab_client(0);
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct lab_node *leader = shard_lab_leader(2);
        forward_lab_expect(client, "SETRANGE a 5000000 x", ":5000001");
        (void)forward_lab_say(client, cases[i]);
        shard_lab.filter = passes_one_piece;
        for (pieces_count = 0; pieces_count < 2;) {
            shard_lab_run(1);
        }
        CU_ASSERT(!list_is_empty(&leader->replica->calls->answers.sending));
        lab_crash(leader);
        shard_lab.filter = NULL;
        const char *reply = strstr(lab_client_hear(client, 4000), "$5000001\r\n");
        CU_ASSERT(reply != NULL && reply[10 + 5000000] == 'x');
        CU_ASSERT(shard_lab_leader(2)->replica->calls->answers.bytes < MB);
        lab_start(leader);
    }
    forward_lab_close();
}

UNIT_TEST(forward_replies, a_large_reply_of_a_share_that_the_home_has_finished_is_kept)
{
    forward_lab_open(1);
    struct lab_client *client = shard_lab_client(0);
    forward_lab_expect(client, "SETRANGE c 9000000 x", ":9000001");
    forward_lab_lose_calls(0, 1 << CALL_FINISH);
    (void)forward_lab_say(client, "MULTI;INCR a;GET c;EXEC");
    (void)lab_client_hear(client, 1500);
    forward_lab_heal();
    CU_ASSERT_NSTRING_EQUAL(lab_client_hear(client, 1500), "*2\r\n:1\r\n$9000001", 16);
    forward_lab_close();
}

UNIT_TEST(forward_replies, a_reply_over_the_limit_closes_the_connection_and_the_writes_run_once)
{
    static const char *const cases[] = {"GET a", "GETEX a", "MGET a c",
                                        "MULTI;GETEX a;INCR b;EXEC"};
    char words[128];
    forward_lab_open(1);
    forward_lab_expect(shard_lab_client(1), "SETRANGE a 7000000 x", ":7000001");
    for (uint32_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct lab_client *client = shard_lab_client(0);
        session_set_output_bounds(client->session, MB, 6 * MB);
        (void)snprintf(words, sizeof(words), "SET {a}n 1;%s;INCR {a}n", cases[i]);
        (void)forward_lab_say(client, words);
        shard_lab_run(200);
        CU_ASSERT(session_is_cut(client->session));
        lab_client_close(client);
        shard_lab_expect(1, "GET {a}n", "$1\r\n2");
    }
    forward_lab_close();
}

UNIT_TEST(forward_replies, a_shard_defers_some_of_many_large_replies)
{
    enum { COUNT = 24 };
    struct lab_client clients[COUNT] = {0};
    forward_lab_open(3);
    forward_lab_expect(shard_lab_client(0), "SETRANGE a 1000000 x", ":1000001");
    for (uint32_t i = 0; i < COUNT; i++) {
        lab_client_open(&clients[i], shard_lab_leader(0), NULL);
        (void)forward_lab_say(&clients[i], "INCR {a}n;GETEX a");
    }
    for (uint32_t ms = 0; ms < 1000; ms++) {
        shard_lab_run(1);
        CU_ASSERT(shard_lab_leader(2)->replica->calls->answers.bytes < COUNT / 2 * MB);
    }
    for (uint32_t i = 0; i < COUNT; i++) {
        CU_ASSERT_PTR_NOT_NULL(strstr(lab_client_hear(&clients[i], 0), "$1000001"));
        lab_client_deinit(&clients[i]);
    }
    shard_lab_expect(0, "GET {a}n", "$2\r\n24");
    forward_lab_close();
}

static void pause_followers(bool is_paused)
{
    for (uint32_t i = 0; i < 3; i++) {
        struct lab_node *node = &shard_lab.labs[2]->nodes[i];
        node->is_paused = is_paused && node != shard_lab_leader(2);
    }
}

UNIT_TEST(forward_replies, a_shard_defers_calls_and_drops_no_answer_that_its_origin_awaits)
{
    enum { COUNT = 6 };
    struct lab_client clients[COUNT] = {0};
    forward_lab_open(3);
    forward_lab_expect(shard_lab_client(0), "SETRANGE a 5000000 x", ":5000001");
    for (uint32_t i = 0; i < 3; i++) {
        shard_lab.labs[2]->nodes[i].replica->self_info.memory.capacity_bytes = 22 * MB;
    }
    for (uint32_t is_slow = 0; is_slow < 2; is_slow++) {
        forward_lab_lose_calls(0, is_slow << CALL_READ);
        pause_followers(true); /* all calls are proposed before the first one runs */
        for (uint32_t i = 0; i < COUNT; i++) {
            lab_client_open(&clients[i], shard_lab_leader(i % 2), NULL);
            (void)forward_lab_say(&clients[i], "GETEX a");
            shard_lab_run(5);
        }
        pause_followers(false);
        shard_lab_run(is_slow * 2500);
        forward_lab_heal();
        shard_lab_run(2000);
        for (uint32_t i = 0; i < COUNT; i++) {
            CU_ASSERT_NSTRING_EQUAL(lab_client_hear(&clients[i], 0), "$5000001", 8);
            lab_client_deinit(&clients[i]);
        }
    }
    forward_lab_close();
}
