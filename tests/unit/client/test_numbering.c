/* test_numbering.c -- CLIENT SESSION: a write that is sent again is answered again, on any node,
 * and done once. */
#include <stdio.h>
#include <string.h>

#include "base/limits.h"
#include "lib/unit.h"
#include "replica/replica_internal.h"
#include "unit/replica/three_nodes.h"

UNIT_TEST(client_numbering, what_was_done_is_answered_again)
{
    (void)open_three(71);
    expect(&clients[0], "CLIENT SESSION writer", ":1\r\n");
    expect(&clients[0], "INCR counter", ":1\r\n");
    expect(&clients[0], "GET counter", "$1\r\n1\r\n"); /* has no number */
    expect(&clients[0], "INCR counter", ":2\r\n");
    expect(&clients[0], "LPUSH counter x",
           "-WRONGTYPE Operation against a key holding the wrong kind of value\r\n");
    char index[32];
    (void)snprintf(index, sizeof(index), "%s", ask(&clients[0], "CLIENT INDEX"));
    expect(&clients[1], "SET counter 10", "+OK\r\n");
    expect(&clients[1], "CLIENT SESSION writer 2", ":2\r\n");
    expect(&clients[1], "INCR counter", ":2\r\n");
    expect(&clients[1], "LPUSH counter x",
           "-WRONGTYPE Operation against a key holding the wrong kind of value\r\n");
    expect(&clients[1], "CLIENT INDEX", index);
    expect(&clients[1], "INCR counter", ":11\r\n");
    /* Without a number it goes on behind what the cluster knows, for a local reader as well. */
    expect(&clients[2], "READONLY", "+OK\r\n");
    expect(&clients[2], "CLIENT SESSION writer", ":5\r\n");
    expect(&clients[2], "CLIENT SESSION ''", ":0\r\n");
    expect(&clients[2], "INCR counter", ":12\r\n");
    expect(&clients[2], "CLIENT SESSION writer", ":5\r\n");
    close_three();
}

UNIT_TEST(client_numbering, another_write_needs_another_number)
{
    struct lab_client *client = &clients[0];
    (void)open_three(72);
    expect(client, "CLIENT SESSION writer", ":1\r\n");
    expect(client, "INCR a", ":1\r\n");
    expect(client, "CLIENT SESSION writer 1", ":1\r\n");
    CU_ASSERT_TRUE(unit_begins(ask(client, "INCR b"), "-REUSED another write had this id"));
    expect(client, "SELECT 1", "+OK\r\n");
    expect(client, "CLIENT SESSION writer 1", ":1\r\n");
    CU_ASSERT_TRUE(unit_begins(ask(client, "INCR a"), "-REUSED another write had this id"));
    expect(client, "EXISTS a b", ":0\r\n");
    close_three();
}

/* Whoever counts his writes gets along without knowing which of them the log has seen. */
UNIT_TEST(client_numbering, every_write_takes_a_number)
{
    struct lab_client *client = &clients[0];
    (void)open_three(73);
    expect(client, "CLIENT SESSION writer", ":1\r\n");
    CU_ASSERT_TRUE(unit_begins(ask(client, "SET a"), "-ERR wrong number of arguments")); /* 1 */
    expect(client, "MULTI", "+OK\r\n");
    expect(client, "INCR a", "+QUEUED\r\n");
    expect(client, "INCR a", "+QUEUED\r\n");
    expect(client, "EXEC", "*2\r\n:1\r\n:2\r\n");                                          /* 2 */
    CU_ASSERT_TRUE(unit_begins(ask(client, "BLPOP list 0"), "-ERR a command that waits")); /* 3 */
    lab_client_say(client, "INCR a");                                                      /* 4 */
    lab_client_say(client, "INCR a");                                                      /* 5 */
    CU_ASSERT_STRING_EQUAL(lab_client_hear(client, 300), ":3\r\n:4\r\n");
    expect(&clients[1], "CLIENT SESSION writer 4", ":4\r\n");
    expect(&clients[1], "INCR a", ":3\r\n");
    expect(&clients[1], "INCR a", ":4\r\n");
    expect(&clients[1], "INCR a", ":5\r\n");
    /* What was refused was not done: its number is still good. */
    expect(&clients[1], "CLIENT SESSION writer 1", ":1\r\n");
    expect(&clients[1], "SET b 1", "+OK\r\n");
    expect(&clients[1], "MULTI", "+OK\r\n");
    expect(&clients[1], "INCR a", "+QUEUED\r\n");
    expect(&clients[1], "INCR a", "+QUEUED\r\n");
    expect(&clients[1], "EXEC", "*2\r\n:1\r\n:2\r\n");
    expect(&clients[1], "GET a", "$1\r\n5\r\n");
    close_three();
}

/* A transaction is sent again behind a new WATCH, which its own first run has overtaken. */
UNIT_TEST(client_numbering, a_watching_transaction_is_answered_again)
{
    (void)open_three(74);
    for (uint32_t i = 0; i < 2; i++) {
        struct lab_client *client = &clients[i];
        expect(client, "CLIENT SESSION writer 1", ":1\r\n");
        expect(client, "WATCH key", "+OK\r\n");
        if (i == 1) { /* it comes and goes, which the log does not tell */
            expect(&clients[2], "SET key other", "+OK\r\n");
            expect(&clients[2], "DEL key", ":1\r\n");
        }
        expect(client, "MULTI", "+OK\r\n");
        expect(client, "INCR done", "+QUEUED\r\n");
        expect(client, "EXEC", "*1\r\n:1\r\n");
    }
    /* One that was not done is told so, and that is its answer. */
    expect(&clients[0], "WATCH key", "+OK\r\n");
    expect(&clients[2], "SET key other", "+OK\r\n");
    expect(&clients[2], "DEL key", ":1\r\n");
    expect(&clients[0], "MULTI", "+OK\r\n");
    expect(&clients[0], "INCR done", "+QUEUED\r\n");
    expect(&clients[0], "EXEC", "*-1\r\n");
    expect(&clients[0], "GET done", "$1\r\n1\r\n");
    close_three();
}

/* What nodes answer differently, or is large, is no part of their common state. */
UNIT_TEST(client_numbering, some_replies_are_not_kept)
{
    static const char *const words[] = {
        "PUBLISH news x",
        "EVAL return{redis.call('incr','n'),redis.call('publish','news','x')} 0",
        "EVAL return{redis.call('incr','n'),redis.call('object','encoding','n')} 0",
        "EVAL redis.call('incr','n')return('x'):rep(2000) 0",
    };
    struct lab_client *client = &clients[0];
    (void)open_three(75);
    expect(&clients[1], "SUBSCRIBE news", "*3\r\n$9\r\nsubscribe\r\n$4\r\nnews\r\n:1\r\n");
    expect(client, "CLIENT SESSION writer", ":1\r\n");
    for (size_t i = 0; i < sizeof(words) / sizeof(words[0]); i++) {
        CU_ASSERT_TRUE(ask(client, words[i])[0] != '-');
    }
    expect(client, "MULTI", "+OK\r\n");
    expect(client, "INCR n", "+QUEUED\r\n");
    expect(client, "CLIENT GETNAME", "+QUEUED\r\n");
    expect(client, "EXEC", "*2\r\n:4\r\n$-1\r\n");
    expect(client, "EVAL return{redis.call('incr','n'),'x'} 0", "*2\r\n:5\r\n$1\r\nx\r\n");
    expect(client, "CLIENT SESSION writer 1", ":1\r\n");
    for (size_t i = 0; i < sizeof(words) / sizeof(words[0]); i++) {
        CU_ASSERT_TRUE(unit_begins(ask(client, words[i]), "-DONE write "));
    }
    expect(client, "MULTI", "+OK\r\n");
    expect(client, "INCR n", "+QUEUED\r\n");
    expect(client, "CLIENT GETNAME", "+QUEUED\r\n");
    CU_ASSERT_TRUE(unit_begins(ask(client, "EXEC"), "-DONE write 5 "));
    expect(client, "EVAL return{redis.call('incr','n'),'x'} 0", "*2\r\n:5\r\n$1\r\nx\r\n");
    expect(client, "GET n", "$1\r\n5\r\n");
    close_three(); /* which has compared the states */
}

UNIT_TEST(client_numbering, the_other_protocol_is_answered_in_its_own_way)
{
    (void)open_three(76);
    (void)ask(&clients[0], "HELLO 3");
    expect(&clients[0], "CLIENT SESSION writer", ":1\r\n");
    expect(&clients[0], "GETSET key x", "_\r\n");
    expect(&clients[0], "ZADD set INCR 1.5 a", ",1.5\r\n");
    expect(&clients[0], "EVAL redis.setresp(3)return{map={a=1}} 0", "%1\r\n$1\r\na\r\n:1\r\n");
    expect(&clients[1], "CLIENT SESSION writer 1", ":1\r\n");
    expect(&clients[1], "GETSET key x", "$-1\r\n");
    expect(&clients[1], "ZADD set INCR 1.5 a", "$3\r\n1.5\r\n");
    expect(&clients[1], "EVAL redis.setresp(3)return{map={a=1}} 0", "*2\r\n$1\r\na\r\n:1\r\n");
    close_three();
}

UNIT_TEST(client_numbering, the_newest_answers_are_kept)
{
    enum { WRITES = 400 };
    struct lab_client *client = &clients[0];
    char words[64], reply[32];
    (void)open_three(77);
    expect(client, "CLIENT SESSION writer", ":1\r\n");
    for (uint32_t i = 0; i < WRITES; i++) {
        lab_client_say(client, "INCR n");
    }
    (void)lab_client_hear(client, 1000);
    (void)snprintf(words, sizeof(words), "CLIENT SESSION writer %d", WRITES - 99);
    (void)ask(client, words);
    (void)snprintf(reply, sizeof(reply), ":%d\r\n", WRITES - 99);
    expect(client, "INCR n", reply);
    expect(client, "CLIENT SESSION writer 1", ":1\r\n");
    CU_ASSERT_TRUE(unit_begins(ask(client, "INCR n"), "-FORGOTTEN write 1 is too far behind"));
    expect(client, "GET n", "$3\r\n400\r\n");
    close_three();
}

UNIT_TEST(client_numbering, bad_input_is_refused)
{
    struct lab_client *client = &clients[0];
    char words[200] = "CLIENT SESSION ";
    (void)open_three(78);
    expect(client, "CLIENT SESSION writer 0", "-ERR number is not an integer above 0\r\n");
    expect(client, "CLIENT SESSION writer x", "-ERR number is not an integer above 0\r\n");
    expect(client, "CLIENT SESSION writer 1 2", "-ERR syntax error\r\n");
    CU_ASSERT_TRUE(unit_begins(ask(client, "CLIENT SESSION writer 2"), "-FORGOTTEN nothing is"));
    memset(words + strlen(words), 'x', LIMIT_RETRY_ID_BYTES + 1);
    expect(client, words, "-ERR the id of a session has 128 bytes at most\r\n");
    expect(client, "MULTI", "+OK\r\n");
    expect(client, "CLIENT SESSION writer", "-ERR Command not allowed inside a transaction\r\n");
    expect(client, "DISCARD", "+OK\r\n");
    expect(client, "INCR n", ":1\r\n"); /* without a number */
    expect(client, "CLIENT SESSION writer", ":1\r\n");
    expect(client, "RESET", "+RESET\r\n");
    expect(client, "INCR n", ":2\r\n");
    expect(client, "CLIENT SESSION writer", ":1\r\n");
    close_three();
}

UNIT_TEST(client_numbering, a_refused_first_write_can_be_sent_again_after_a_later_one_has_run)
{
    struct lab_client *client = &clients[0];
    (void)open_three(73);
    struct lab_node *node = client->node;
    const uint64_t timeout_ms = node->replica->options.request_timeout_ms;
    expect(client, "CLIENT SESSION writer", ":1\r\n");
    lab_isolate(node);
    lab_run_for(node->lab, timeout_ms / 2);
    lab_client_say(client, "INCR a");
    lab_run_for(node->lab, timeout_ms / 2);
    batches_close_open(&node->replica->batches); /* so that the writes time out separately */
    lab_client_say(client, "INCR b");
    CU_ASSERT(unit_begins(lab_client_hear(client, timeout_ms / 2 + 100), "-CLUSTERDOWN"));
    lab_network_heal(&node->lab->network);
    CU_ASSERT_STRING_EQUAL(lab_client_hear(client, timeout_ms), ":1\r\n");
    expect(&clients[1], "CLIENT SESSION writer 1", ":1\r\n");
    expect(&clients[1], "INCR a", ":1\r\n");
    close_three();
}
