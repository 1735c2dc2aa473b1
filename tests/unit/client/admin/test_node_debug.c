/* test_node_debug.c -- DEBUG: what it shows of a node's data, and what it does to them. */
#include <stdio.h>
#include <stdlib.h>

#include "kv/keyspace/keyspace_slots.h"
#include "lib/unit.h"
#include "replica/replica_internal.h"
#include "unit/replica/snapshot_lab.h"

static struct lab lab;
static struct lab_client client;

static const char *ask(const char *words)
{
    return lab_client_ask(&client, words, 200);
}

static const char *digest_of(const char *key)
{
    static char digests[4][64];
    static int next;
    char words[64];
    char *digest = digests[next++ % 4];
    (void)snprintf(words, sizeof(words), "DEBUG DIGEST-VALUE %s", key);
    (void)snprintf(digest, sizeof(digests[0]), "%s", ask(words));
    return digest;
}

UNIT_TEST(client_node_debug, digest_value_tells_values_apart_and_not_their_history)
{
    static const char *const writes[] = {
        "SET n 12",
        "APPEND text 1",
        "APPEND text 2",
        "RPUSH list a b",
        "LPUSH same b a",
        "RPUSH other b a",
        "SADD set a b 3",
        "SADD set:2 3 c b a",
        "SREM set:2 c",
        "ZADD zset 1 a 2 b",
        "ZADD zset:2 2 b",
        "ZADD zset:2 1 a",
        "ZADD zset:3 1 a 3 b",
        "HSET hash f v g w",
        "HSET hash:2 g w f v",
        "HSET hash:3 f w g v",
    };
    static const struct {
        const char *key, *other;
        bool are_equal;
    } pairs[] = {
        {"n", "text", true},       {"list", "same", true},    {"list", "other", false},
        {"set", "set:2", true},    {"zset", "zset:2", true},  {"zset", "zset:3", false},
        {"hash", "hash:2", true},  {"hash", "hash:3", false}, {"set", "list", false},
        {"none", "nothing", true}, {"none", "set", false},
    };
    (void)snapshot_lab_open_with(&lab, &client, 1, 1);
    for (size_t i = 0; i < sizeof(writes) / sizeof(writes[0]); i++) {
        CU_ASSERT_NOT_EQUAL(ask(writes[i])[0], '-');
    }
    for (size_t i = 0; i < sizeof(pairs) / sizeof(pairs[0]); i++) {
        bool are_equal = strcmp(digest_of(pairs[i].key), digest_of(pairs[i].other)) == 0;
        CU_ASSERT_EQUAL(are_equal, pairs[i].are_equal);
    }
    snapshot_lab_close_with(&lab, &client);
}

UNIT_TEST(client_node_debug, object_shows_a_value_as_redis_does)
{
    (void)snapshot_lab_open_with(&lab, &client, 1, 2);
    CU_ASSERT_STRING_EQUAL(ask("DEBUG OBJECT key"), "-ERR no such key\r\n");
    CU_ASSERT_STRING_EQUAL(ask("SET key hello"), "+OK\r\n");
    lab_run_for(&lab, 3000);
    const char *text = ask("DEBUG OBJECT key");
    CU_ASSERT_PTR_EQUAL(strstr(text, "+Value at:0x"), text);
    CU_ASSERT_PTR_NOT_NULL(strstr(text, " refcount:1 encoding:embstr serializedlength:6 lru:"));
    CU_ASSERT_PTR_NOT_NULL(strstr(text, " lru_seconds_idle:3\r\n"));
    snapshot_lab_close_with(&lab, &client);
}

/* The value of a key in a slot that is being imported may be incomplete. */
UNIT_TEST(client_node_debug, a_hidden_key_is_not_inspected)
{
    struct slot_set all = {{0}};
    slot_set_add_range(&all, (struct slot_range){0, HASH_SLOTS - 1});
    struct lab_node *node = snapshot_lab_open_with(&lab, &client, 1, 2);
    keyspace_hide_slots(replica_keyspace(node->replica), &all);
    CU_ASSERT_STRING_EQUAL(ask("SET key hello"), "+OK\r\n");
    CU_ASSERT_STRING_EQUAL(ask("DEBUG OBJECT key"), "-ERR no such key\r\n");
    CU_ASSERT_STRING_EQUAL(digest_of("key"), digest_of("none"));
    snapshot_lab_close_with(&lab, &client);
}

/* ---- RELOAD ---- */

static const char *const variety[] = {
    "SET volatile v PX 100000", "RPUSH list a b c",  "SADD set a b c",
    "ZADD zset 1 a 2 b",        "HSET hash f v g w", "INCR number",
};

static void write_variety(void)
{
    for (size_t i = 0; i < sizeof(variety) / sizeof(variety[0]); i++) {
        CU_ASSERT_NOT_EQUAL(ask(variety[i])[0], '-');
    }
}

UNIT_TEST(client_node_debug, reload_goes_on_with_what_the_disk_holds)
{
    struct lab_node *leader = snapshot_lab_open_with(&lab, &client, 3, 3);
    for (int round = 0; round < 3; round++) {
        write_variety();
        for (uint32_t i = 0; i < 3; i++) {
            const struct keyspace *before = lab.nodes[i].replica->keyspace;
            CU_ASSERT_STRING_EQUAL(snapshot_lab_ask(&lab.nodes[i], "DEBUG RELOAD", 500), "+OK\r\n");
            CU_ASSERT_PTR_NOT_EQUAL(lab.nodes[i].replica->keyspace, before);
        }
        CU_ASSERT_STRING_EQUAL(ask("SELECT 0"), "+OK\r\n");
        CU_ASSERT_STRING_EQUAL(ask("DEL set"), ":1\r\n");
        CU_ASSERT_TRUE(snapshot_lab_converge(&lab, 1000));
    }
    /* What is saved from now on fits what was saved before. */
    CU_ASSERT_STRING_EQUAL(ask("FLUSHALL"), "+OK\r\n");
    write_variety();
    snapshot_lab_write(&client, 1, 100);
    uint64_t digest = snapshot_lab_digest(leader);
    snapshot_lab_restart(leader);
    CU_ASSERT_PTR_NOT_NULL(lab_run_to_leader(&lab, 3000));
    CU_ASSERT_TRUE(snapshot_lab_converge(&lab, 3000));
    CU_ASSERT_EQUAL(snapshot_lab_digest(leader), digest);
    snapshot_lab_close_with(&lab, &client);
}

UNIT_TEST(client_node_debug, reload_keeps_what_the_disk_does_not_confirm)
{
    (void)snapshot_lab_open_with(&lab, &client, 1, 4);
    lab.allows_divergence = true;
    write_variety();
    CU_ASSERT_STRING_EQUAL(ask("SAVE"), "+OK\r\n");
    CU_ASSERT_STRING_EQUAL(ask("DEBUG DIVERGE list"), "+OK\r\n");
    CU_ASSERT_STRING_EQUAL(
        ask("DEBUG RELOAD"),
        "-ERR the snapshot differs from the data that this node has in memory\r\n");
    CU_ASSERT_STRING_EQUAL(ask("GET list"), "$8\r\ndiverged\r\n");
    snapshot_lab_close_with(&lab, &client);
}

/* It waits, and takes another keyspace's place: neither may happen in the middle of an entry. */
UNIT_TEST(client_node_debug, reload_is_refused_in_a_transaction)
{
    (void)snapshot_lab_open_with(&lab, &client, 1, 5);
    CU_ASSERT_STRING_EQUAL(ask("MULTI"), "+OK\r\n");
    CU_ASSERT_STRING_EQUAL(ask("SET a 1"), "+QUEUED\r\n");
    CU_ASSERT_STRING_EQUAL(ask("DEBUG RELOAD"), "+QUEUED\r\n");
    CU_ASSERT_STRING_EQUAL(ask("EXEC"),
                           "*2\r\n+OK\r\n-ERR Command not allowed inside a transaction\r\n");
    CU_ASSERT_STRING_EQUAL(ask("DEBUG RELOAD"), "+OK\r\n");
    snapshot_lab_close_with(&lab, &client);
}
