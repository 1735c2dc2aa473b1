/* test_session_commands.c -- what a node answers about its own clients: subscriptions, transactions
 * that are no good, waits that end.
 */
#include "lib/unit.h"
#include "unit/replica/three_nodes.h"

UNIT_TEST(client_session_commands, pubsub_tells_of_this_nodes_subscribers)
{
    struct lab_client other = {0};
    struct lab_client *client = &clients[0];
    (void)open_three(31);
    lab_client_open(&other, client->node, NULL);
    expect(client, "SUBSCRIBE news", "*3\r\n$9\r\nsubscribe\r\n$4\r\nnews\r\n:1\r\n");
    expect(client, "PSUBSCRIBE n*", "*3\r\n$10\r\npsubscribe\r\n$2\r\nn*\r\n:2\r\n");
    expect(client, "SSUBSCRIBE shard", "*3\r\n$10\r\nssubscribe\r\n$5\r\nshard\r\n:1\r\n");
    expect(&other, "PUBSUB CHANNELS", "*1\r\n$4\r\nnews\r\n");
    expect(&other, "PUBSUB CHANNELS x*", "*0\r\n");
    expect(&other, "PUBSUB SHARDCHANNELS", "*1\r\n$5\r\nshard\r\n");
    expect(&other, "PUBSUB NUMSUB news none", "*4\r\n$4\r\nnews\r\n:1\r\n$4\r\nnone\r\n:0\r\n");
    expect(&other, "PUBSUB SHARDNUMSUB shard", "*2\r\n$5\r\nshard\r\n:1\r\n");
    expect(&other, "PUBSUB NUMPAT", ":1\r\n");
    expect(client, "SUNSUBSCRIBE shard", "*3\r\n$12\r\nsunsubscribe\r\n$5\r\nshard\r\n:0\r\n");
    expect(client, "PUNSUBSCRIBE", "*3\r\n$12\r\npunsubscribe\r\n$2\r\nn*\r\n:1\r\n");
    expect(client, "UNSUBSCRIBE", "*3\r\n$11\r\nunsubscribe\r\n$4\r\nnews\r\n:0\r\n");
    expect(client, "UNSUBSCRIBE", "*3\r\n$11\r\nunsubscribe\r\n$-1\r\n:0\r\n");
    expect(&other, "PUBSUB CHANNELS", "*0\r\n");
    lab_client_deinit(&other);
    close_three();
}

UNIT_TEST(client_session_commands, transactions_that_are_no_good)
{
    struct lab_client *client = &clients[1];
    (void)open_three(32);
    expect(client, "EXEC", "-ERR EXEC without MULTI\r\n");
    expect(client, "DISCARD", "-ERR DISCARD without MULTI\r\n");
    expect(client, "MULTI", "+OK\r\n");
    expect(client, "EXEC", "*0\r\n");
    expect(client, "MULTI", "+OK\r\n");
    expect(client, "MULTI", "-ERR MULTI calls can not be nested\r\n");
    expect(client, "DISCARD", "+OK\r\n");
    expect(client, "MULTI", "+OK\r\n");
    expect(client, "SAVE", "-ERR Command not allowed inside a transaction\r\n");
    expect(client, "EXEC", "-EXECABORT Transaction discarded because of previous errors.\r\n");
    /* A command about the connection has its place among the others. */
    expect(client, "MULTI", "+OK\r\n");
    expect(client, "SELECT 3", "+QUEUED\r\n");
    expect(client, "SET key value", "+QUEUED\r\n");
    expect(client, "CLIENT GETNAME", "+QUEUED\r\n");
    expect(client, "EXEC", "*3\r\n+OK\r\n+OK\r\n$-1\r\n");
    expect(client, "GET key", "$5\r\nvalue\r\n");
    expect(client, "SELECT 0", "+OK\r\n");
    expect(client, "GET key", "$-1\r\n");
    close_three();
}

/* Deadlines that come in another order than the clients, and one that goes before its own. */
UNIT_TEST(client_session_commands, every_wait_ends_in_its_time)
{
    static const char *const waits[] = {"BLPOP a 0.5", "BLPOP b 0.2", "BLPOP c 0.4",
                                        "BLPOP d 0.3", "BLPOP e 0.1", "BLPOP f 0.6"};
    enum { COUNT = sizeof(waits) / sizeof(waits[0]), GOES = 3 };
    static const uint32_t order[] = {4, 1, 2, 0, 5};
    struct lab_client others[COUNT] = {0};
    (void)open_three(33);
    for (uint32_t i = 0; i < COUNT; i++) {
        lab_client_open(&others[i], &lab.nodes[0], NULL);
        lab_client_say(&others[i], waits[i]);
    }
    lab_run_for(&lab, 50);
    lab_client_deinit(&others[GOES]);
    for (uint32_t i = 0; i < sizeof(order) / sizeof(order[0]); i++) {
        CU_ASSERT_EQUAL(others[order[i]].replies_count, 0);
        CU_ASSERT_STRING_EQUAL(lab_client_hear(&others[order[i]], i == 2 ? 200 : 100), "*-1\r\n");
    }
    for (uint32_t i = 0; i < COUNT; i++) {
        if (i != GOES) {
            lab_client_deinit(&others[i]);
        }
    }
    close_three();
}

UNIT_TEST(client_session_commands, help_is_there_where_an_error_points_to_it)
{
    (void)open_three(32);
    expect(
        &clients[0], "CLIENT PAUSE 1 ALL more",
        "-ERR unknown subcommand or wrong number of arguments for 'PAUSE'. Try CLIENT HELP.\r\n");
    const char *help = ask(&clients[0], "DEBUG HELP");
    CU_ASSERT_PTR_NOT_NULL(
        strstr(help, "+DEBUG <subcommand> [<arg> [value] [opt] ...]. Subcommands are:\r\n"));
    CU_ASSERT_PTR_NOT_NULL(strstr(help, "+HELP\r\n+    Print this help.\r\n"));
    close_three();
}

/* As in Redis 7.2. */
UNIT_TEST(client_session_commands, reads_without_touch_are_no_use_of_a_key)
{
    struct lab_client *client = &clients[0];
    (void)open_three(34);
    expect(client, "SET k v", "+OK\r\n");
    expect(client, "CLIENT NO-TOUCH maybe", "-ERR syntax error\r\n");
    expect(client, "CLIENT NO-TOUCH ON", "+OK\r\n");
    lab_run_for(&lab, 5000);
    expect(client, "GET k", "$1\r\nv\r\n");
    expect(client, "EVAL return(redis.call('get','k')) 1 k", "$1\r\nv\r\n");
    CU_ASSERT_TRUE(atoi(ask(client, "OBJECT IDLETIME k") + 1) >= 5);
    expect(client, "TOUCH k", ":1\r\n");
    CU_ASSERT_TRUE(atoi(ask(client, "OBJECT IDLETIME k") + 1) < 5);
    lab_run_for(&lab, 5000);
    expect(client, "RESET", "+RESET\r\n");
    expect(client, "GET k", "$1\r\nv\r\n");
    CU_ASSERT_TRUE(atoi(ask(client, "OBJECT IDLETIME k") + 1) < 5);
    close_three();
}
