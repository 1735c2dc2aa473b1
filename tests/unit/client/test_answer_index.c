/* test_answer_index.c -- the index that an answer shows, and reads that wait for one. */
#include <stdio.h>
#include <stdlib.h>

#include "client/executor_internal.h"
#include "client/request/wake.h"
#include "lib/unit.h"
#include "unit/replica/three_nodes.h"

static uint64_t index_of(struct lab_client *client)
{
    const char *reply = ask(client, "CLIENT INDEX");
    CU_ASSERT_EQUAL(reply[0], ':');
    return strtoull(reply + 1, NULL, 10);
}

UNIT_TEST(client_answer_index, each_answer_has_one)
{
    struct lab_client *client = &clients[0];
    (void)open_three(61);
    expect(client, "CLIENT INDEX", ":0\r\n");
    expect(client, "SET key 1", "+OK\r\n");
    uint64_t first = index_of(client);
    CU_ASSERT_TRUE(first > 0);
    expect(&clients[1], "INCR key", ":2\r\n");
    CU_ASSERT_TRUE(index_of(&clients[1]) > first);
    CU_ASSERT_EQUAL(index_of(client), first); /* nobody else's */
    expect(client, "GET key", "$1\r\n2\r\n");
    CU_ASSERT_TRUE(index_of(client) >= index_of(&clients[1]));
    /* In its place of a pipeline. */
    char expected[64];
    uint64_t before = index_of(client);
    lab_client_say(client, "INCR key");
    lab_client_say(client, "CLIENT INDEX");
    lab_client_say(client, "CLIENT UNPAUSE"); /* keeps the next write out of the same entry */
    lab_client_say(client, "INCR key");
    const char *heard = lab_client_hear(client, 300);
    uint64_t told = strtoull(heard + sizeof(":3\r\n:") - 1, NULL, 10);
    (void)snprintf(expected, sizeof(expected), ":3\r\n:%llu\r\n+OK\r\n:4\r\n",
                   (unsigned long long)told);
    CU_ASSERT_STRING_EQUAL(heard, expected);
    CU_ASSERT_TRUE(told > before);
    CU_ASSERT_TRUE(index_of(client) > told);
    expect(client, "CLIENT INDEX x", "-ERR index is not an integer or out of range\r\n");
    expect(client, "CLIENT INDEX -1", "-ERR index is not an integer or out of range\r\n");
    close_three();
}

/* A node that others write without is behind; its own state, read as it is, shows it. */
UNIT_TEST(client_answer_index, a_local_read_waits_for_it)
{
    char words[64];
    struct lab_node *leader = open_three(62);
    struct lab_client *writer = &clients[leader->number];
    struct lab_client *reader = &clients[(leader->number + 1) % 3];
    expect(writer, "SET key old", "+OK\r\n");
    expect(reader, "READONLY", "+OK\r\n");
    expect(reader, "GET key", "$3\r\nold\r\n");
    lab_isolate(reader->node);
    expect(writer, "SET key new", "+OK\r\n");
    (void)snprintf(words, sizeof(words), "CLIENT INDEX %llu", (unsigned long long)index_of(writer));
    expect(reader, "GET key", "$3\r\nold\r\n");
    expect(reader, words, "+OK\r\n");
    lab_client_say(reader, "GET key");
    lab_client_say(reader, "PING");
    CU_ASSERT_STRING_EQUAL(lab_client_hear(reader, 1000), "");
    lab_network_heal(&lab.network);
    CU_ASSERT_STRING_EQUAL(lab_client_hear(reader, 1500), "$3\r\nnew\r\n+PONG\r\n");
    close_three();
}

/* Otherwise every waiting read would be dispatched again after every write. */
UNIT_TEST(client_answer_index, a_waiting_read_is_not_woken_before_its_entry_is_there)
{
    struct lab_node *leader = open_three(64);
    struct lab_client *reader = &clients[leader->number];
    struct executor *executor = executor_of(leader->replica);
    expect(reader, "CLIENT INDEX 1000000", "+OK\r\n");
    CU_ASSERT_STRING_EQUAL(lab_client_ask(reader, "GET key", 100), "");
    CU_ASSERT_EQUAL(executor->waiting_count, 1);
    wake_turn(executor);
    CU_ASSERT_FALSE(executor_has_touched(executor));
    close_three();
}

UNIT_TEST(client_answer_index, the_wait_has_an_end)
{
    struct lab_node *leader = open_three(63);
    struct lab_client *writer = &clients[leader->number];
    struct lab_client *reader = &clients[(leader->number + 1) % 3];
    expect(writer, "SET key 1", "+OK\r\n");
    /* More than the cluster has: read by its own clients or linearizably, it never comes. */
    expect(reader, "CLIENT INDEX 1000000", "+OK\r\n");
    const char *reply = lab_client_ask(reader, "GET key", 60000);
    CU_ASSERT_TRUE(unit_begins(reply, "-ERR the Raft log has no entry 1000000, it ends at "));
    expect(reader, "SET key 2", "+OK\r\n"); /* writes are not held up */
    expect(reader, "RESET", "+RESET\r\n");
    expect(reader, "GET key", "$1\r\n2\r\n");
    /* More than this node gets. */
    expect(reader, "READONLY", "+OK\r\n");
    expect(reader, "CLIENT INDEX 1000000", "+OK\r\n");
    lab_isolate(reader->node);
    reply = lab_client_ask(reader, "GET key", 60000);
    CU_ASSERT_TRUE(unit_begins(reply, "-TRYAGAIN this node has applied the Raft log up to index "));
    expect(reader, "CLIENT INDEX 0", "+OK\r\n");
    expect(reader, "GET key", "$1\r\n2\r\n");
    close_three();
}
