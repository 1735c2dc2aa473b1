/* test_cluster_mode.c -- a cluster that shows itself as a Redis Cluster: one shard, whose master is
 * the leader, and nobody in it who does not serve.
 */
#include <stdio.h>
#include <string.h>

#include "base/hash_slot.h"
#include "client/executor.h"
#include "kv/keyspace/keyspace_slots.h"
#include "lib/unit_text.h"
#include "replica/replica.h"
#include "replica/service.h"
#include "unit/client/four_clients.h"

static void set_options(bool redirects)
{
    for (uint32_t i = 0; i < 3; i++) {
        struct lab_node *node = &four.lab.nodes[i];
        struct replica_options options = replica_get_options(node->replica);
        options.is_cluster = true;
        options.redirects = redirects;
        lab_begin_turn(node);
        executor_set_options(executor_of(node->replica), &options);
    }
    lab_run_for(&four.lab, 100);
}

static bool has(const char *text, const char *part)
{
    return strstr(text, part) != NULL;
}

static uint32_t count(const char *text, const char *part)
{
    uint32_t found = 0;
    while ((text = strstr(text, part)) != NULL) {
        text += strlen(part);
        found++;
    }
    return found;
}

UNIT_TEST(client_cluster_mode, is_off_unless_it_is_asked_for)
{
    (void)four_open(1);
    EXPECT(0, "CLUSTER SLOTS", "-ERR This instance has cluster support disabled\r\n");
    EXPECT(0, "ASKING", "-ERR This instance has cluster support disabled\r\n");
    CU_ASSERT(has(four_ask(1, "INFO cluster"), "cluster_enabled:0\r\n"));
    CU_ASSERT(has(four_ask(1, "HELLO"), "standalone"));
    four_close();
}

UNIT_TEST(client_cluster_mode, the_leader_is_the_master_of_all_slots)
{
    struct lab_node *leader = four_open(2);
    set_options(false);
    char begin[96];
    (void)snprintf(begin, sizeof(begin),
                   "*1\r\n*5\r\n:0\r\n:16383\r\n*4\r\n$8\r\n10.0.0.%u\r\n:6379\r\n$40\r\n",
                   leader->number + 1);
    for (uint32_t i = 0; i < 3; i++) {
        bool leads = &four.lab.nodes[i] == leader;
        CU_ASSERT_EQUAL(strncmp(four_ask(i, "CLUSTER SLOTS"), begin, strlen(begin)), 0);
        CU_ASSERT_EQUAL(count(four_ask(i, "CLUSTER SHARDS"), "$6\r\nonline"), 3);
        const char *nodes = four_ask(i, "CLUSTER NODES");
        CU_ASSERT_EQUAL(count(nodes, "myself,"), 1);
        CU_ASSERT_EQUAL(count(nodes, "master - 0 0 "), 1);
        CU_ASSERT_EQUAL(count(nodes, " connected"), 3);
        CU_ASSERT(has(four_ask(i, "CLUSTER INFO"), "cluster_state:ok\r\n"));
        CU_ASSERT(has(four_ask(i, "INFO cluster"), "cluster_enabled:1\r\n"));
        CU_ASSERT(has(four_ask(i, "HELLO"), "$7\r\ncluster"));
        CU_ASSERT(has(four_ask(i, "ROLE"), leads ? "$6\r\nmaster" : "$5\r\nslave"));
        EXPECT(i, "MSET a 1 b 2", "+OK\r\n"); /* of two slots, through any node */
        EXPECT(i, "CLUSTER KEYSLOT {user}a", ":5474\r\n");
        CU_ASSERT(has(four_ask(i, "CLUSTER FORGET x"), "-ERR Quorum does not manage members"));
    }
    /* Scripts are run by nodes whose options differ. */
    EXPECT(0, "EVAL return(redis.pcall('CLUSTER','INFO').err) 0",
           "$46\r\nERR This instance has cluster support disabled\r\n");
    four_close();
}

UNIT_TEST(client_cluster_mode, who_does_not_serve_is_not_listed)
{
    struct lab_node *leader = four_open(3);
    set_options(false);
    uint32_t next = (leader->number + 1) % 3;
    uint32_t last = (leader->number + 2) % 3;
    lab_crash(leader);
    lab_run_for(&four.lab, 1000);
    CU_ASSERT_EQUAL(count(four_ask(next, "CLUSTER SLOTS"), ":6379\r\n"), 2);
    CU_ASSERT_EQUAL(count(four_ask(next, "CLUSTER NODES"), "slave,fail "), 1);
    /* Without a majority, this node cannot know whether the others have a leader. */
    lab_crash(&four.lab.nodes[last]);
    lab_run_for(&four.lab, 2000);
    CU_ASSERT(has(four_ask(next, "CLUSTER INFO"), "cluster_state:fail\r\n"));
    CU_ASSERT(has(four_ask(next, "CLUSTER NODES"), "myself,slave "));
    four_close();
}

UNIT_TEST(client_cluster_mode, followers_send_to_the_leader_if_they_are_to)
{
    struct lab_node *leader = four_open(4);
    uint32_t follower = (leader->number + 1) % 3;
    char moved[64];
    set_options(true);
    (void)snprintf(moved, sizeof(moved), "-MOVED 12182 10.0.0.%u:6379\r\n", leader->number + 1);
    EXPECT(follower, "SET foo 1", moved);
    EXPECT(follower, "GET foo", moved);
    EXPECT(leader->number, "SET foo 1", "+OK\r\n");
    EXPECT(follower, "READONLY", "+OK\r\n");
    EXPECT(follower, "GET foo", "$1\r\n1\r\n");
    EXPECT(follower, "SET foo 2", moved);
    EXPECT(follower, "DBSIZE", ":1\r\n"); /* of no slot */
    four_close();
}

UNIT_TEST(client_cluster_mode, all_nodes_are_of_one_shard_and_tell_their_links)
{
    struct lab_node *leader = four_open(5);
    char shard[64];
    set_options(false);
    (void)snprintf(shard, sizeof(shard), "%s", four_ask(0, "CLUSTER MYSHARDID"));
    CU_ASSERT(unit_begins(shard, "$40\r\n"));
    for (uint32_t i = 0; i < 3; i++) {
        EXPECT(i, "CLUSTER MYSHARDID", shard);
        CU_ASSERT_STRING_NOT_EQUAL(four_ask(i, "CLUSTER MYID"), shard);
        const char *links = four_ask(i, "CLUSTER LINKS");
        CU_ASSERT(unit_begins(links, "*4\r\n*12\r\n$9\r\ndirection\r\n$2\r\nto\r\n$4\r\nnode"));
        CU_ASSERT_EQUAL(count(links, "$4\r\nfrom\r\n"), 2);
        CU_ASSERT_EQUAL(count(links, "send-buffer-used\r\n:7\r\n"), 2);
    }
    lab_isolate(lab_follower(&four.lab));
    CU_ASSERT(unit_begins(four_ask(leader->number, "CLUSTER LINKS"), "*2\r\n"));
    four_close();
}

static void add_many_keys(void)
{
    enum { OTHERS = 20000 }; /* more than one turn looks at */
    char words[96];
    for (int i = 0; i < OTHERS; i += 2) {
        (void)snprintf(words, sizeof(words), "MSET {b}%d 1 {b}%d 1", i, i + 1);
        lab_client_say(&four.clients[3], words);
        lab_run_for(&four.lab, i % 200 == 0 ? 20 : 0);
    }
    lab_run_for(&four.lab, 100);
    EXPECT(0, "MSET foo 1 {foo}2 2 x{foo} 3", "+OK\r\n");
}

UNIT_TEST(client_cluster_mode, keys_of_a_slot_are_counted_and_listed)
{
    (void)four_open(6);
    set_options(false);
    add_many_keys();
    for (uint32_t i = 0; i < 3; i++) {
        EXPECT(i, "CLUSTER COUNTKEYSINSLOT 12182", ":3\r\n");
        EXPECT(i, "CLUSTER COUNTKEYSINSLOT 3300", ":20000\r\n");
        EXPECT(i, "CLUSTER COUNTKEYSINSLOT 0", ":0\r\n");
        const char *keys = four_ask(i, "CLUSTER GETKEYSINSLOT 12182 10");
        CU_ASSERT(unit_begins(keys, "*3\r\n") && has(keys, "$3\r\nfoo\r\n") &&
                  has(keys, "$6\r\n{foo}2\r\n") && has(keys, "$6\r\nx{foo}\r\n"));
        CU_ASSERT_EQUAL(count(four_ask(i, "CLUSTER GETKEYSINSLOT 3300 5"), "{b}"), 5);
        EXPECT(i, "CLUSTER GETKEYSINSLOT 3300 0", "*0\r\n");
    }
    EXPECT(1, "MULTI", "+OK\r\n");
    EXPECT(1, "DEL foo", "+QUEUED\r\n");
    EXPECT(1, "CLUSTER COUNTKEYSINSLOT 12182", "+QUEUED\r\n");
    EXPECT(1, "EXEC", "*2\r\n:1\r\n:2\r\n");
    EXPECT(1, "CLUSTER COUNTKEYSINSLOT 16384", "-ERR Invalid slot\r\n");
    EXPECT(1, "CLUSTER COUNTKEYSINSLOT x", "-ERR value is not an integer or out of range\r\n");
    EXPECT(1, "CLUSTER GETKEYSINSLOT 1 -1", "-ERR Invalid slot or number of keys\r\n");
    four_close();
}

#define ROW(slot, keys) "*2\r\n:" #slot "\r\n*2\r\n$9\r\nkey-count\r\n:" #keys "\r\n"

UNIT_TEST(client_cluster_mode, slot_stats_count_the_keys_of_all_databases)
{
    (void)four_open(7);
    set_options(false);
    add_many_keys();
    EXPECT(0, "COPY foo foo DB 5", ":1\r\n");
    EXPECT(0, "CLUSTER COUNTKEYSINSLOT 12182", ":3\r\n");
    CU_ASSERT(!keyspace_has_slot_counts(replica_keyspace(four.lab.nodes[0].replica)));
    EXPECT(2, "MULTI", "+OK\r\n");
    EXPECT(2, "CLUSTER SLOT-STATS ORDERBY key-count LIMIT 1", "+QUEUED\r\n");
    EXPECT(2, "EXEC", "*1\r\n*1\r\n" ROW(3300, 20000));
    for (uint32_t i = 0; i < 3; i++) {
        EXPECT(i, "CLUSTER SLOT-STATS ORDERBY KEY-COUNT LIMIT 3",
               "*3\r\n" ROW(3300, 20000) ROW(12182, 4) ROW(0, 0));
        EXPECT(i, "CLUSTER SLOT-STATS ORDERBY key-count ASC LIMIT 2", "*2\r\n" ROW(0, 0) ROW(1, 0));
        EXPECT(i, "CLUSTER SLOT-STATS SLOTSRANGE 12181 12182",
               "*2\r\n" ROW(12181, 0) ROW(12182, 4));
    }
    EXPECT(0, "SETRANGE {foo}big 4000000 x", ":4000001\r\n");
    EXPECT(0, "MOVE {foo}big 7", ":1\r\n");
    EXPECT_TEXT(four_ask(1, "CLUSTER SLOT-STATS ORDERBY MEMORY-BYTES LIMIT 2"),
                "*2\r\n*2\r\n:12182\r\n...:5\r\n$12\r\nmemory-bytes\r\n:4...:3300\r\n...");
    EXPECT(0, "DEL foo", ":1\r\n");
    EXPECT(1, "CLUSTER SLOT-STATS SLOTSRANGE 12182 12182", "*1\r\n" ROW(12182, 4));
    EXPECT(1, "CLUSTER COUNTKEYSINSLOT 12182", ":2\r\n");
    EXPECT(1, "CLUSTER GETKEYSINSLOT 0 10", "*0\r\n");
    EXPECT_TEXT(four_ask(1, "CLUSTER GETKEYSINSLOT 12182 10"), "*2\r\n...x{foo}...");
    four_close();
}

UNIT_TEST(client_cluster_mode, slot_stats_refuse_what_redis_refuses)
{
    static const char *const cases[][2] = {
        {"SLOTSRANGE 0 16384", "-ERR Invalid or out of range slot\r\n"},
        {"SLOTSRANGE -1 5", "-ERR Invalid or out of range slot\r\n"},
        {"SLOTSRANGE 9 3", "-ERR Start slot number 9 is greater than end slot number 3\r\n"},
        {"SLOTSRANGE 1",
         "-ERR unknown subcommand or wrong number of arguments for 'SLOT-STATS'..."},
        {"ORDERBY", "-ERR wrong number of arguments for 'cluster|slot-stats' command\r\n"},
        {"ORDERBY cpu-usec", "-ERR Unrecognized sort metric for ORDERBY.\r\n"},
        {"ORDERBY key-count LIMIT 0", "-ERR Limit has to lie in between 1 and 16384 ..."},
        {"ORDERBY key-count LIMIT", "-ERR syntax error\r\n"},
        {"ORDERBY key-count ASC DESC", "-ERR Multiple filters of the same type ..."},
        {"ORDERBY key-count LIMIT 1 LIMIT 1", "-ERR Multiple filters of the same type ..."},
    };
    char words[96];
    (void)four_open(8);
    set_options(false);
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        (void)snprintf(words, sizeof(words), "CLUSTER SLOT-STATS %s", cases[i][0]);
        EXPECT_TEXT(four_ask(0, words), cases[i][1]);
    }
    four_close();
}

UNIT_TEST(client_cluster_mode, slots_are_those_of_redis)
{
    CU_ASSERT_EQUAL(hash_slot(SLICE_LITERAL("123456789")), 0x31c3 % HASH_SLOTS);
    CU_ASSERT_EQUAL(hash_slot(SLICE_LITERAL("foo")), 12182);
    CU_ASSERT_EQUAL(hash_slot(SLICE_LITERAL("x{foo}y{bar}")), 12182);
    CU_ASSERT_EQUAL(hash_slot(SLICE_LITERAL("")), 0);
    CU_ASSERT_NOT_EQUAL(hash_slot(SLICE_LITERAL("{}foo")), hash_slot(SLICE_LITERAL("")));
    CU_ASSERT_NOT_EQUAL(hash_slot(SLICE_LITERAL("{foo")), 12182);
}

UNIT_TEST(client_cluster_mode, a_learner_is_not_the_master_even_without_a_leader)
{
    (void)four_open(2);
    set_options(false);
    lab_run_for(&four.lab, 1000);
    EXPECT_TEXT(four_ask(0, "QUORUM DEMOTE node-3"), ":...");
    lab_run_for(&four.lab, 1000);
    EXPECT_TEXT(four_ask(2, "CLUSTER NODES"), "...myself,slave...");
    lab_crash(&four.lab.nodes[0]);
    lab_run_for(&four.lab, 5000);
    EXPECT_TEXT(four_ask(2, "CLUSTER NODES"), "...myself,slave...");
    EXPECT_TEXT(four_ask(2, "CLUSTER SLOTS"), "-CLUSTERDOWN ...");
    EXPECT_TEXT(four_ask(2, "ROLE"), "...slave...");
    EXPECT_NO_TEXT(four_ask(2, "CLUSTER NODES"), "... master,fail ...");
    lab_crash(&four.lab.nodes[1]);
    lab_run_for(&four.lab, 15000);
    EXPECT_TEXT(four_ask(2, "CLUSTER NODES"), "... master,fail ...disconnected 0-16383...");
    four_close();
}
