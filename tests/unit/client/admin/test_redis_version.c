/* test_redis_version.c -- what a node offers as Redis 7.4, and what redis-version changes. */
#include <stdio.h>
#include <string.h>

#include "base/redis_version.h"
#include "lib/set_option.h"
#include "unit/client/four_clients.h"

#define EXPECT_PART(client, words, part)                                                           \
    CU_ASSERT_PTR_NOT_NULL(strstr(four_ask(client, words), part))
#define EXPECT_NO_PART(client, words, part)                                                        \
    CU_ASSERT_PTR_NULL(strstr(four_ask(client, words), part))

UNIT_TEST(client_redis_version, versions_are_parsed_and_formatted)
{
    static const char *const good[][2] = {
        {"7.0.15", "7.0.15"}, {"7.2", "7.2.0"}, {"1.0.0", "1.0.0"}, {"255.255.255", "255.255.255"}};
    static const char *const bad[] = {"",      "7",       "7.",     ".7",  "7..1",  "7.2.4.1",
                                      "0.1.0", "7.256.0", "7.-1.0", "7.x", "7.2.4 "};
    uint32_t version = 0;
    for (size_t i = 0; i < sizeof(good) / sizeof(good[0]); i++) {
        CU_ASSERT_TRUE(version_parse_redis(slice_of_string(good[i][0]), &version));
        CU_ASSERT_STRING_EQUAL(version_format_redis(version).text, good[i][1]);
    }
    for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++) {
        CU_ASSERT_FALSE(version_parse_redis(slice_of_string(bad[i]), &version));
    }
}

UNIT_TEST(client_redis_version, each_node_reports_its_own_option)
{
    (void)four_open(1);
    SET_OPTION(four.lab.nodes[1].replica, redis_version, REDIS_VERSION_7_2);
    EXPECT_PART(0, "INFO server", "redis_version:7.4.0\r\n");
    EXPECT_PART(1, "INFO server", "redis_version:7.2.0\r\n");
    EXPECT_PART(1, "HELLO", "version\r\n$5\r\n7.2.0\r\n");
    EXPECT_PART(1, "LOLWUT VERSION 5", "Redis ver. 7.2.0\n");
    EXPECT(1, "EVAL return(redis.REDIS_VERSION) 0", "$5\r\n7.4.0\r\n");
    EXPECT_PART(1, "BITCOUNT absent x y", "-ERR value is not an integer");
    four_close();
}

/* The lab compares the state of all nodes after every entry. */
UNIT_TEST(client_redis_version, all_nodes_run_a_command_by_the_option_of_the_node_that_took_it)
{
    (void)four_open(2);
    SET_OPTION(four.lab.nodes[1].replica, redis_version, REDIS_VERSION_7_2 - 1);
    EXPECT(0, "XGROUP CREATE s g 0 MKSTREAM", "+OK\r\n");
    EXPECT(1, "XREADGROUP GROUP g old STREAMS s >", "*-1\r\n");
    EXPECT(1, "EVAL return(redis.call('xclaim','s','g','old',0,'1-0')) 0", "*0\r\n");
    EXPECT(2, "XINFO CONSUMERS s g", "*0\r\n");
    EXPECT(0, "XREADGROUP GROUP g new STREAMS s >", "*-1\r\n");
    EXPECT_PART(2, "XINFO CONSUMERS s g", "inactive\r\n:-1\r\n");
    EXPECT_PART(1, "XINFO CONSUMERS s g", "*1\r\n*6\r\n");
    for (uint32_t i = 0; i < 2; i++) {
        EXPECT(i, "MULTI", "+OK\r\n");
        EXPECT(i, "XINFO CONSUMERS s g", "+QUEUED\r\n");
        EXPECT_PART(i, "EXEC", i == 1 ? "*1\r\n*6\r\n" : "*1\r\n*8\r\n");
    }
    lab_check_replay(&four.lab.nodes[2]);
    four_close();
}

/* A program that reads its stream whenever the key changes must not wake itself up. */
UNIT_TEST(client_redis_version, an_empty_read_of_a_known_consumer_is_no_change_of_the_key)
{
    (void)four_open(3);
    SET_OPTION(four.lab.nodes[1].replica, changes_log_bytes, 1 << 20);
    EXPECT(0, "XGROUP CREATE s g 0 MKSTREAM", "+OK\r\n");
    EXPECT_PART(1, "QUORUM CHANGES", "position");
    (void)four_ask(2, "HELLO 3");
    EXPECT(2, "CLIENT TRACKING ON BCAST", "+OK\r\n");
    EXPECT(0, "XREADGROUP GROUP g c STREAMS s >", "*-1\r\n");
    CU_ASSERT_PTR_NOT_NULL(strstr(lab_client_hear(&four.clients[1], 100), "xreadgroup"));
    CU_ASSERT_PTR_NOT_NULL(strstr(lab_client_hear(&four.clients[2], 100), "invalidate"));
    EXPECT(0, "XREADGROUP GROUP g c STREAMS s >", "*-1\r\n");
    EXPECT_PART(0, "XAUTOCLAIM s g c 0 0", "*0\r\n*0\r\n");
    EXPECT_HEARD(1, "");
    EXPECT_HEARD(2, "");
    four_close();
}

UNIT_TEST(client_redis_version, small_commands_that_tools_send)
{
    (void)four_open(4);
    for (uint32_t i = 0; i < 3; i++) {
        EXPECT_PART(i, "MODULE LIST", "ReJSON");
        EXPECT(i, "REPLICAOF no one", "+OK\r\n");
        EXPECT(i, "SLAVEOF NO ONE", "+OK\r\n");
        EXPECT(i, "MEMORY PURGE", "+OK\r\n");
        CU_ASSERT_EQUAL(four.lab.nodes[i].purges, 1);
    }
    EXPECT_PART(0, "MODULE LOAD file.so", "-ERR Quorum does not support modules");
    EXPECT_PART(0, "REPLICAOF no 6379", "-ERR a Quorum node cannot be a replica");
    EXPECT_PART(0, "REPLICAOF host one", "-ERR a Quorum node cannot be a replica");
    EXPECT_PART(0, "LOLWUT", " (o.o) (o.o) (o.o)\n");
    EXPECT_PART(0, "LOLWUT VERSION x", "-ERR value is not an integer");
    four_close();
}

UNIT_TEST(client_redis_version, client_kill_maxage_closes_connections_of_that_age_or_more)
{
    struct lab_client young = {0};
    (void)four_open(5);
    lab_run_for(&four.lab, 4500);
    lab_client_open(&young, &four.lab.nodes[0], NULL);
    EXPECT(0, "CLIENT KILL MAXAGE 5", ":0\r\n");
    EXPECT(0, "CLIENT KILL MAXAGE 4 TYPE pubsub", ":0\r\n");
    EXPECT(0, "CLIENT KILL MAXAGE 4", ":1\r\n");
    CU_ASSERT_PTR_NULL(four.clients[3].session);
    CU_ASSERT_PTR_NOT_NULL(young.session);
    EXPECT(0, "CLIENT KILL MAXAGE 0", "-ERR maxage should be greater than 0\r\n");
    EXPECT(0, "CLIENT KILL MAXAGE x", "-ERR maxage is not an integer or out of range\r\n");
    lab_client_deinit(&young);
    four_close();
}

UNIT_TEST(client_redis_version, info_counts_the_keys_whose_deletion_unblocks_a_client)
{
    (void)four_open(6);
    struct lab_client second = {0};
    lab_client_open(&second, &four.lab.nodes[0], NULL);
    EXPECT(0, "XGROUP CREATE s g $ MKSTREAM", "+OK\r\n");
    EXPECT(0, "XGROUP CREATE t g $ MKSTREAM", "+OK\r\n");
    EXPECT(3, "XREAD BLOCK 0 STREAMS s $", "");
    EXPECT_PART(0, "INFO clients", "blocking_keys:1\r\ntotal_blocking_keys_on_nokey:0\r\n");
    (void)lab_client_ask(&second, "XREADGROUP GROUP g c BLOCK 0 STREAMS s s > >", 100);
    EXPECT_PART(0, "INFO clients", "blocking_keys:1\r\ntotal_blocking_keys_on_nokey:1\r\n");
    lab_client_deinit(&four.clients[3]);
    lab_client_open(&four.clients[3], &four.lab.nodes[0], NULL);
    EXPECT(3, "XREADGROUP GROUP g d BLOCK 0 STREAMS s t > >", "");
    EXPECT_PART(0, "INFO clients", "total_blocking_keys_on_nokey:2\r\n");
    EXPECT(1, "DEL t", ":1\r\n");
    EXPECT_PART(0, "INFO clients", "total_blocking_keys_on_nokey:1\r\n");
    lab_client_deinit(&second);
    EXPECT_PART(0, "INFO clients", "total_blocking_keys_on_nokey:0\r\n");
    four_close();
}

UNIT_TEST(client_redis_version, info_and_client_list_have_the_fields_of_7_4)
{
    (void)four_open(6);
    EXPECT(3, "WATCH a b", "+OK\r\n");
    EXPECT_PART(3, "CLIENT INFO", " multi=-1 watch=2 qbuf=");
    EXPECT(3, "BLPOP x y z 0", "");
    EXPECT_PART(0, "INFO clients",
                "pubsub_clients:0\r\nwatching_clients:1\r\ntotal_watched_keys:2\r\n"
                "total_blocking_keys:3\r\n");
    (void)four_ask(1, "HELLO 3");
    (void)four_ask(1, "SUBSCRIBE news");
    EXPECT_PART(1, "INFO clients", "pubsub_clients:1\r\nwatching_clients:0\r\n");
    EXPECT(0, "HSET h a 1 b 2 c 3", ":3\r\n");
    EXPECT(0, "HPEXPIRE h 10 FIELDS 2 a b", "*2\r\n:1\r\n:1\r\n");
    lab_run_for(&four.lab, 500);
    EXPECT_PART(0, "INFO stats", "expired_subkeys:2\r\n");
    EXPECT(0, "HPEXPIRE h 10 FIELDS 1 c", "*1\r\n:1\r\n");
    lab_run_for(&four.lab, 500);
    EXPECT_PART(2, "INFO stats", "expired_subkeys:3\r\n");
    EXPECT(0, "SETRANGE large 1000000 x", ":1000001\r\n");
    EXPECT_PART(0, "INFO memory", "used_memory_peak_perc:100.00%\r\n");
    EXPECT(0, "DEL large", ":1\r\n");
    EXPECT_NO_PART(0, "INFO memory", "used_memory_peak_perc:100.00%\r\n");
    four_close();
}

UNIT_TEST(client_redis_version, acl_log_entries_have_an_id_and_timestamps)
{
    long long created = 0;
    long long updated = 0;
    (void)four_open(7);
    SET_OPTION(four.lab.nodes[0].replica, acl_log_entries_max, 128);
    EXPECT_PART(0, "AUTH first wrong", "-WRONGPASS");
    EXPECT_PART(0, "ACL LOG 1", "entry-id\r\n:0\r\n");
    EXPECT(0, "ACL SETUSER reader on nopass +acl", "+OK\r\n");
    EXPECT(0, "AUTH reader any", "+OK\r\n");
    EXPECT_PART(0, "GET a", "-NOPERM");
    EXPECT_PART(0, "GET a", "-NOPERM");
    const char *entry = strstr(four_ask(0, "ACL LOG 1"), "entry-id");
    CU_ASSERT_PTR_NOT_NULL_FATAL(entry);
    CU_ASSERT_EQUAL(
        sscanf(entry, "entry-id :1 $17 timestamp-created :%lld $22 timestamp-last-updated :%lld",
               &created, &updated),
        2);
    CU_ASSERT(created >= LAB_EPOCH_WALL_MS);
    CU_ASSERT_EQUAL(updated - created, 100);
    four_close();
}

UNIT_TEST(client_redis_version, a_failed_hello_keeps_the_user)
{
    (void)four_open(1);
    EXPECT(0, "ACL SETUSER other on nopass +acl", "+OK\r\n");
    EXPECT_PART(0, "HELLO 2 AUTH other x SETNAME a\nb", "-ERR Client names");
    EXPECT(0, "ACL WHOAMI", "$7\r\ndefault\r\n");
    four_close();
}
