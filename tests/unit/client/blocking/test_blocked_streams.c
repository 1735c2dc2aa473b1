/* test_blocked_streams.c -- clients that wait in XREAD and XREADGROUP: who gets an entry, and what
 * they are told when there will be none.
 */
#include <stdio.h>
#include <string.h>

#include "base/redis_version.h"
#include "client/blocking/blocked.h"
#include "client/executor_internal.h"
#include "lib/set_option.h"
#include "lib/unit.h"
#include "replica/replica_internal.h"
#include "unit/replica/three_nodes.h"

#define ENTRY(id) "*1\r\n*2\r\n$1\r\ns\r\n*1\r\n*2\r\n$3\r\n" id "\r\n*2\r\n$1\r\nf\r\n$1\r\nv\r\n"
#define READ "XREAD BLOCK 0 STREAMS s $"
#define NO_GROUP                                                                                   \
    "-NOGROUP No such key 's' or consumer group 'g' in XREADGROUP with GROUP option\r\n"
#define KEY_GONE "-UNBLOCKED the stream key no longer exists\r\n"
#define GROUP_GONE "-NOGROUP the consumer group this client was blocked on no longer exists\r\n"

/* Another client of the node of clients[1]. */
static struct lab_client other;

static struct lab_node *open_streams(uint64_t seed)
{
    struct lab_node *leader = open_three(seed);
    other = (struct lab_client){0};
    lab_client_open(&other, clients[1].node, NULL);
    expect(&clients[0], "XGROUP CREATE s g $ MKSTREAM", "+OK\r\n");
    return leader;
}

static void close_streams(void)
{
    lab_client_deinit(&other);
    close_three();
}

UNIT_TEST(client_blocked_streams, an_entry_goes_to_all_who_read)
{
    (void)open_streams(1);
    expect(&clients[1], READ, "");
    expect(&other, "XREAD COUNT 1 BLOCK 0 STREAMS none s $ 5", "");
    expect(&clients[2], READ, "");
    uint64_t index = clients[1].node->replica->applied_index;
    lab_client_say(&clients[0], "XADD s 7 f v");
    CU_ASSERT_STRING_EQUAL(lab_client_hear(&clients[1], 20), ENTRY("7-0"));
    CU_ASSERT_STRING_EQUAL(lab_client_hear(&other, 0), ENTRY("7-0"));
    CU_ASSERT_STRING_EQUAL(lab_client_hear(&clients[2], 0), ENTRY("7-0"));
    CU_ASSERT_EQUAL(clients[1].node->replica->applied_index, index + 1); /* reading took none */
    CU_ASSERT_PTR_NOT_NULL(strstr(ask(&clients[1], "INFO clients"), "\r\nblocked_clients:0\r\n"));
    close_streams();
}

/* As a reader in Redis, who is served before the next command. */
UNIT_TEST(client_blocked_streams, an_entry_is_read_before_it_is_deleted)
{
    (void)open_streams(2);
    expect(&clients[1], READ, "");
    lab_client_say(&clients[0], "XADD s 7 f v");
    lab_client_say(&clients[0], "DEL s");
    CU_ASSERT_STRING_EQUAL(lab_client_hear(&clients[1], 50), ENTRY("7-0"));
    close_streams();
}

UNIT_TEST(client_blocked_streams, readers_outlast_what_the_key_becomes)
{
    (void)open_streams(3);
    expect(&clients[1], READ, "");
    expect(&clients[0], "DEL s", ":1\r\n");
    expect(&clients[0], "SET s 1", "+OK\r\n");
    expect(&clients[0], "FLUSHALL", "+OK\r\n");
    CU_ASSERT_STRING_EQUAL(lab_client_hear(&clients[1], 50), "");
    expect(&clients[0], "XADD s 7 f v", "$3\r\n7-0\r\n");
    CU_ASSERT_STRING_EQUAL(lab_client_hear(&clients[1], 50), ENTRY("7-0"));
    close_streams();
}

/* The same client may have read before, without waiting, in one go. */
UNIT_TEST(client_blocked_streams, only_the_last_read_of_a_pipeline_waits)
{
    (void)open_streams(4);
    lab_client_say(&clients[1], "XLEN s");
    lab_client_say(&clients[1], "XREAD STREAMS s 0");
    lab_client_say(&clients[1], "XREADGROUP GROUP g a STREAMS s >");
    lab_client_say(&clients[1], "XREAD BLOCK 400 STREAMS s $");
    lab_client_say(&clients[1], "PING");
    CU_ASSERT_STRING_EQUAL(lab_client_hear(&clients[1], 300), ":0\r\n*-1\r\n*-1\r\n");
    CU_ASSERT_STRING_EQUAL(lab_client_hear(&clients[1], 300), "*-1\r\n+PONG\r\n");
    lab_client_say(&clients[1], "XREADGROUP GROUP none a STREAMS s >");
    lab_client_say(&clients[1], "XREADGROUP GROUP g a BLOCK 0 STREAMS s >");
    CU_ASSERT_PTR_NOT_NULL(strstr(lab_client_hear(&clients[1], 300), "-NOGROUP No such key 's'"));
    expect(&clients[0], "XADD s 7 f v", "$3\r\n7-0\r\n");
    CU_ASSERT_STRING_EQUAL(lab_client_hear(&clients[1], 50), ENTRY("7-0"));
    close_streams();
}

UNIT_TEST(client_blocked_streams, an_entry_goes_to_one_consumer_of_each_group)
{
    (void)open_streams(5);
    expect(&clients[0], "XGROUP CREATE s h $", "+OK\r\n");
    expect(&clients[1], "XREADGROUP GROUP g a BLOCK 0 COUNT 1 STREAMS s >", "");
    expect(&other, "XREADGROUP GROUP g b BLOCK 0 COUNT 1 STREAMS s >", "");
    expect(&clients[2], "XREADGROUP GROUP h a BLOCK 0 STREAMS s >", "");
    expect(&clients[0], "XADD s 7 f v", "$3\r\n7-0\r\n");
    CU_ASSERT_STRING_EQUAL(lab_client_hear(&clients[1], 50), ENTRY("7-0"));
    CU_ASSERT_STRING_EQUAL(lab_client_hear(&clients[2], 0), ENTRY("7-0"));
    CU_ASSERT_STRING_EQUAL(lab_client_hear(&other, 50), "");
    expect(&clients[0], "XADD s 8 f v", "$3\r\n8-0\r\n");
    CU_ASSERT_STRING_EQUAL(lab_client_hear(&other, 50), ENTRY("8-0"));
    expect(
        &clients[0], "XPENDING s g",
        "*4\r\n:2\r\n$3\r\n7-0\r\n$3\r\n8-0\r\n*2\r\n*2\r\n$1\r\na\r\n$1\r\n1\r\n*2\r\n$1\r\nb\r\n"
        "$1\r\n1\r\n");
    close_streams();
}

#define CLAIMED "*1\r\n*2\r\n$1\r\ns\r\n*1\r\n*4\r\n$3\r\n7-0\r\n*2\r\n$1\r\nf\r\n$1\r\nv\r\n"

/* Whether a client is given the entry 7-0 when that has been idle for 2 s, and delivered so often.
 */
static bool claims(struct lab_client *client, int deliveries)
{
    int idle_ms = 0;
    int count = 0;
    const char *reply = lab_client_hear(client, 1500);
    return strncmp(reply, CLAIMED, strlen(CLAIMED)) == 0 &&
           sscanf(reply + strlen(CLAIMED), ":%d\r\n:%d\r\n", &idle_ms, &count) == 2 &&
           idle_ms >= 2000 && idle_ms < 2050 && count == deliveries;
}

/* First by the one who has it already, and later by another one, who had not begun to wait when it
 * was delivered. */
UNIT_TEST(client_blocked_streams, an_entry_is_claimed_when_it_has_been_idle_for_long)
{
    (void)open_streams(11);
    expect(&clients[1], "XREADGROUP GROUP g a BLOCK 0 CLAIM 2000 STREAMS s >", "");
    lab_client_say(&clients[0], "XADD s 7 f v");
    CU_ASSERT_STRING_EQUAL(lab_client_hear(&clients[1], 50), CLAIMED ":0\r\n:0\r\n");
    expect(&clients[1], "XREADGROUP GROUP g a BLOCK 0 CLAIM 2000 STREAMS s >", "");
    uint64_t index = clients[1].node->replica->applied_index;
    CU_ASSERT_STRING_EQUAL(lab_client_hear(&clients[1], 1000), "");
    /* Nothing was tried meanwhile. */
    CU_ASSERT(clients[1].node->replica->applied_index <= index + 1);
    CU_ASSERT_TRUE(claims(&clients[1], 1));
    expect(&clients[2], "XREADGROUP GROUP g b BLOCK 0 CLAIM 2000 STREAMS s >", "");
    CU_ASSERT_TRUE(claims(&clients[2], 2));
    close_streams();
}

UNIT_TEST(client_blocked_streams, waiting_for_what_gets_idle_ends_in_time)
{
    (void)open_streams(12);
    expect(&clients[0], "XADD s 7 f v", "$3\r\n7-0\r\n");
    (void)ask(&clients[0], "XREADGROUP GROUP g a STREAMS s >");
    expect(&clients[1], "XREADGROUP GROUP g b BLOCK 400 CLAIM 2000 STREAMS s >", "");
    CU_ASSERT_STRING_EQUAL(lab_client_hear(&clients[1], 200), "*-1\r\n");
    expect(&clients[1], "XREADGROUP GROUP g b BLOCK 0 CLAIM 2000 STREAMS s >", "");
    expect(&clients[0], "XACK s g 7", ":1\r\n");
    CU_ASSERT_STRING_EQUAL(lab_client_hear(&clients[1], 3000), "");
    close_streams();
}

/* Not one behind the other, though both ask the leader. */
UNIT_TEST(client_blocked_streams, groups_of_one_node_are_served_at_once)
{
    (void)open_streams(10);
    expect(&clients[0], "XGROUP CREATE s h $", "+OK\r\n");
    expect(&clients[1], "XREADGROUP GROUP g a BLOCK 0 STREAMS s >", "");
    expect(&other, "XREADGROUP GROUP h a BLOCK 0 STREAMS s >", "");
    lab.network.delay_ms_min = 5;
    lab.network.delay_ms_max = 5;
    lab_client_say(&clients[0], "XADD s 7 f v");
    for (int ms = 0; ms < 100 && buf_size(&clients[1].replies) == 0; ms++) {
        lab_run_for(&lab, 1);
    }
    CU_ASSERT_STRING_EQUAL(lab_client_hear(&clients[1], 0), ENTRY("7-0"));
    CU_ASSERT_STRING_EQUAL(lab_client_hear(&other, 0), ENTRY("7-0"));
    close_streams();
}

/* Waits in a group, lets something happen, and returns what the client is told. */
static const char *lose(const char *words)
{
    expect(&clients[0], "DEL s", ":1\r\n");
    expect(&clients[0], "XGROUP CREATE s g $ MKSTREAM", "+OK\r\n");
    expect(&clients[1], "XREADGROUP GROUP g a BLOCK 0 STREAMS s >", "");
    (void)ask(&clients[0], words);
    return lab_client_hear(&clients[1], 50);
}

static void check_losses(uint32_t version, const char *no_key, const char *no_group,
                         const char *wrong_type)
{
    (void)open_streams(6);
    SET_OPTION(clients[1].node->replica, redis_version, version);
    CU_ASSERT_STRING_EQUAL(lose("XGROUP DESTROY s g"), no_group);
    CU_ASSERT_STRING_EQUAL(lose("SET s 1"), wrong_type);
    CU_ASSERT_STRING_EQUAL(lose("PEXPIRE s 20"), no_key);
    expect(&clients[0], "XADD s 1 f v", "$3\r\n1-0\r\n");
    CU_ASSERT_STRING_EQUAL(lose("RENAME s t"), no_key);
    expect(&clients[0], "XADD s 1 f v", "$3\r\n1-0\r\n");
    CU_ASSERT_STRING_EQUAL(lose("FLUSHDB"), no_key);
    expect(&clients[0], "XADD s 1 f v", "$3\r\n1-0\r\n");
    expect(&clients[0], "XADD u 1 f v", "$3\r\n1-0\r\n");
    CU_ASSERT_STRING_EQUAL(lose("RENAME u s"), no_group);
    close_streams();
}

UNIT_TEST(client_blocked_streams, a_consumer_is_told_that_its_stream_or_group_is_gone)
{
    check_losses(REDIS_VERSION_7_0, KEY_GONE, GROUP_GONE, KEY_GONE);
    check_losses(REDIS_VERSION_7_4, NO_GROUP, NO_GROUP,
                 "-WRONGTYPE Operation against a key holding the wrong kind of value\r\n");
}

/* The stream goes while a try for the client is on its way to the leader. */
UNIT_TEST(client_blocked_streams, a_try_that_finds_no_stream_tells_so)
{
    struct lab_node *leader = open_streams(7);
    struct lab_client *reader = clients[0].node == leader ? &clients[1] : &clients[0];
    struct lab_client *writer = &clients[leader - lab.nodes];
    expect(reader, "XREADGROUP GROUP g a BLOCK 0 STREAMS s >", "");
    lab.network.delay_ms_min = 5;
    lab.network.delay_ms_max = 5;
    lab_client_say(writer, "XADD s 7 f v");
    const struct blocked *blocked = executor_of(reader->node->replica)->blocked;
    for (int ms = 0; ms < 100 && blocked->tries == 0; ms++) {
        lab_run_for(&lab, 1);
    }
    CU_ASSERT_EQUAL(blocked->tries, 1);
    lab_client_say(writer, "DEL s");
    CU_ASSERT_STRING_EQUAL(lab_client_hear(reader, 200), NO_GROUP);
    CU_ASSERT_EQUAL(blocked->tries, 0);
    CU_ASSERT_EQUAL(blocked->groups_count, 0);
    close_streams();
}

UNIT_TEST(client_blocked_streams, readers_wait_on_over_a_change_of_leader)
{
    struct lab_node *leader = open_streams(8);
    struct lab_client *reader = clients[0].node == leader ? &clients[1] : &clients[0];
    struct lab_client *writer = clients[2].node == leader ? &clients[1] : &clients[2];
    expect(reader, READ, "");
    lab_crash(leader);
    lab_run_for(&lab, 2000);
    expect(writer, "XADD s 7 f v", "$3\r\n7-0\r\n");
    CU_ASSERT_STRING_EQUAL(lab_client_hear(reader, 50), ENTRY("7-0"));
    close_streams();
}

/* No read is confirmed: the client is told, and is not one that waits. */
UNIT_TEST(client_blocked_streams, a_read_that_cannot_begin_fails)
{
    struct lab_node *leader = open_streams(9);
    struct lab_client *reader = clients[0].node == leader ? &clients[1] : &clients[0];
    lab_isolate(reader->node);
    lab_client_say(reader, READ);
    lab_client_say(reader, "PING");
    CU_ASSERT_STRING_EQUAL(lab_client_hear(reader, 20000),
                           "-CLUSTERDOWN No Raft leader\r\n+PONG\r\n");
    close_streams();
}
