/* test_recency.c -- under LRU and LFU, every node knows of the reads on every other node. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "kv/keyspace/keyspace_uses.h"
#include "lib/unit.h"
#include "replica/replica_internal.h"
#include "replica/resources/recency.h"
#include "replica/settings/settings.h"
#include "unit/replica/three_nodes.h"

static struct lab_node *open_with_policy(const char *policy)
{
    char words[96];
    struct lab_node *leader = open_three(1);
    (void)snprintf(words, sizeof(words), "QUORUM SET maxmemory-policy %s", policy);
    expect(&clients[0], words, "+OK\r\n");
    expect(&clients[0], "MSET a 1 b 1 c 1 d 1 e 1 f 1", "+OK\r\n");
    lab_run_for(&lab, 10000);
    return leader;
}

static long object(uint32_t node, const char *what, const char *key)
{
    char words[64];
    (void)snprintf(words, sizeof(words), "OBJECT %s %s", what, key);
    const char *reply = lab_client_ask(&clients[node], words, 30);
    CU_ASSERT_EQUAL(reply[0], ':');
    return strtol(reply + 1, NULL, 10);
}

UNIT_TEST(recency, every_kind_of_read_reaches_every_node)
{
    static const char *const reads[] = {"GET a",
                                        "TOUCH b",
                                        "MULTI",
                                        "GET c",
                                        "EXEC",
                                        "READONLY",
                                        "GET d",
                                        "EVAL_RO redis.call('get','e') 0",
                                        "CLIENT NO-TOUCH on",
                                        "GET f"};
    for (uint32_t reader = 0; reader < 3; reader++) {
        open_with_policy("allkeys-lru");
        for (size_t i = 0; i < sizeof(reads) / sizeof(reads[0]); i++) {
            (void)lab_client_ask(&clients[reader], reads[i], 30);
        }
        for (uint32_t node = 0; node < 3; node++) {
            for (char key[] = "a"; key[0] < 'f'; key[0]++) {
                CU_ASSERT(object(node, "IDLETIME", key) <= 2);
            }
            CU_ASSERT(object(node, "IDLETIME", "f") >= 10);
        }
        close_three();
    }
}

UNIT_TEST(recency, the_reads_of_all_nodes_add_up_under_lfu)
{
    open_with_policy("allkeys-lfu");
    for (uint32_t node = 0; node < 3; node++) { /* every read counts, and nothing decays */
        keyspace_set_access(lab.nodes[node].replica->keyspace,
                            &(struct keyspace_access){.is_counting = true});
    }
    long before = object(0, "FREQ", "a");
    for (uint32_t i = 0; i < 9; i++) {
        expect(&clients[i % 3], "GET a", "$1\r\n1\r\n");
    }
    for (uint32_t node = 0; node < 3; node++) {
        CU_ASSERT_EQUAL(object(node, "FREQ", "a"), before + 9);
        CU_ASSERT_EQUAL(object(node, "FREQ", "b"), before);
    }
    close_three();
}

static void restart(uint32_t node)
{
    expect(&clients[node], "SAVE", "+OK\r\n");
    lab_client_deinit(&clients[node]);
    lab_crash(&lab.nodes[node]);
    lab_start(&lab.nodes[node]);
    lab_run_for(&lab, 2000);
    lab_client_open(&clients[node], &lab.nodes[node], NULL);
}

static void restart_each_node(void)
{
    for (uint32_t node = 0; node < 3; node++) {
        restart(node);
    }
}

UNIT_TEST(recency, counters_survive_a_rolling_restart)
{
    enum { KEYS = 2500 }; /* more than one step of the walk */
    char words[64];
    open_with_policy("allkeys-lfu");
    for (uint32_t i = 0; i < KEYS; i++) {
        (void)snprintf(words, sizeof(words), "SET %u 1", i);
        lab_client_say(&clients[0], words);
    }
    lab_run_for(&lab, 3000);
    (void)lab_client_hear(&clients[0], 0);
    for (uint32_t i = 0; i < KEYS; i += 100) {
        (void)snprintf(words, sizeof(words), "%u", i);
        keyspace_set_frequency(lab.nodes[2].replica->keyspace, 0, slice_of(words, strlen(words)),
                               100);
    }
    restart_each_node();
    for (uint32_t i = 0; i < KEYS; i += 100) {
        (void)snprintf(words, sizeof(words), "%u", i);
        CU_ASSERT(object(i % 3, "FREQ", words) >= 99);
    }
    CU_ASSERT(object(0, "FREQ", "2") <= 5);
    close_three();
}

UNIT_TEST(recency, idle_times_survive_a_rolling_restart)
{
    open_with_policy("allkeys-lru");
    lab_run_for(&lab, 30000);
    expect(&clients[0], "GET a", "$1\r\n1\r\n");
    expect(&clients[0], "SET c 2", "+OK\r\n"); /* the snapshots have this time */
    restart_each_node();
    for (uint32_t node = 0; node < 3; node++) {
        long idle = object(node, "IDLETIME", "b");
        CU_ASSERT(idle >= 45 && idle <= 60);
        CU_ASSERT(object(node, "IDLETIME", "a") <= 10);
    }
    close_three();
}

UNIT_TEST(recency, other_policies_and_older_peers_get_no_reports)
{
    open_with_policy("allkeys-random");
    expect(&clients[0], "GET a", "$1\r\n1\r\n");
    CU_ASSERT(object(1, "IDLETIME", "a") >= 10);
    expect(&clients[0], "QUORUM SET maxmemory-policy volatile-lru", "+OK\r\n");
    settings_note_peer(lab.nodes[0].replica, lab_id(2), LEVEL_SHARED_RECENCY - 1);
    expect(&clients[0], "GET b", "$1\r\n1\r\n");
    CU_ASSERT(object(1, "IDLETIME", "b") <= 1);
    CU_ASSERT(object(2, "IDLETIME", "b") >= 10);
    close_three();
}

UNIT_TEST(recency, a_flood_of_reads_is_bounded_and_sent_in_pieces)
{
    struct replica *replica = open_with_policy("allkeys-lru")->replica;
    for (int64_t i = 0; i < 2 * KEYSPACE_USES_MAX; i++) {
        (void)keyspace_lookup_read(replica->keyspace, 0, SLICE_LITERAL("a"), i * 1000);
    }
    CU_ASSERT_EQUAL(buf_size(&replica->recency->records), KEYSPACE_USES_MAX * KEYSPACE_USE_BYTES);
    lab_run_for(&lab, 100);
    CU_ASSERT(buf_size(&replica->recency->records) > 0);
    lab_run_for(&lab, 200);
    CU_ASSERT_EQUAL(buf_size(&replica->recency->records), 0);
    close_three();
}
