/* test_eviction.c -- maxmemory: what is refused where, and keys that go on every node alike. */
#include <stdio.h>
#include <string.h>

#include "base/level.h"
#include "client/executor_internal.h"
#include "lib/unit.h"
#include "replica/replica_internal.h"
#include "replica/resources/eviction.h"
#include "replica/step.h"
#include "unit/replica/three_nodes.h"

/* Keys that a test writes, and a limit below what they take: some 130 bytes each. */
enum { KEYS = 2000, LIMIT_BYTES = 150000 };

/* Options that are a node's own. */
static void set_own(struct lab_node *node, uint64_t bytes_max, enum eviction_policy policy)
{
    struct replica_memory_options options = {.bytes_max = bytes_max,
                                             .policy = policy,
                                             .samples = 5,
                                             .tenacity = 10,
                                             .lfu_log_factor = 1,
                                             .lfu_decay_minutes = 1};
    lab_begin_turn(node);
    SET_OPTION(node->replica, memory, options);
}

/* Those of the cluster. */
static void set_all(uint64_t bytes_max, enum eviction_policy policy)
{
    char words[128];
    struct lab_client client = {0};
    (void)snprintf(words, sizeof(words), "QUORUM SET maxmemory %llu maxmemory-policy %s",
                   (unsigned long long)bytes_max, eviction_policy_names[policy]);
    for (uint32_t i = 0; i < 3; i++) {
        set_own(&lab.nodes[i], 0, EVICT_NOTHING);
    }
    lab_client_open(&client, &lab.nodes[0], NULL);
    expect(&client, words, "+OK\r\n");
    lab_client_deinit(&client);
}

/* Sets key:from to key:(to - 1), a hundred at a time; options stand behind each. */
static void fill(struct lab_client *client, int from, int to, const char *options)
{
    for (int i = from; i < to; i++) {
        char words[160];
        (void)snprintf(words, sizeof(words), "SET key:%04d %050d%s", i, i, options);
        lab_client_say(client, words);
        if (i % 100 == 99 || i + 1 == to) {
            CU_ASSERT_PTR_NULL(strchr(lab_client_hear(client, 30), '-'));
        }
    }
    lab_run_for(&lab, 200);
}

/* How many of key:from to key:(to - 1) are there, without using them. */
static int count_keys(int from, int to)
{
    int count = 0;
    for (int i = from; i < to; i++) {
        char key[16];
        (void)snprintf(key, sizeof(key), "key:%04d", i);
        count += keyspace_lookup_read(lab.nodes[0].replica->keyspace, 0, slice_of_string(key),
                                      KEYSPACE_UNTOUCHED) != NULL;
    }
    return count;
}

static void use_keys(struct lab_client *client, int from, int to)
{
    for (int i = from; i < to; i++) {
        char words[32];
        (void)snprintf(words, sizeof(words), "GET key:%04d", i);
        lab_client_say(client, words);
    }
    (void)lab_client_hear(client, 300);
}

static uint64_t lasting_bytes(const struct lab_node *node)
{
    return keyspace_lasting_bytes(node->replica->keyspace);
}

/* All nodes have deleted the same keys, and no more than it took. */
static void check_evicted(void)
{
    for (uint32_t i = 0; i < 3; i++) {
        const struct replica *replica = lab.nodes[i].replica;
        /* By the leader's own reckoning: what tables take differs a little from node to node. */
        bool is_leader = &lab.nodes[i] == lab_leader(&lab);
        CU_ASSERT_TRUE(lasting_bytes(&lab.nodes[i]) <=
                       LIMIT_BYTES + (is_leader ? 0 : LIMIT_BYTES / 100));
        CU_ASSERT_TRUE(lasting_bytes(&lab.nodes[i]) > LIMIT_BYTES * 9 / 10);
        CU_ASSERT_TRUE(replica->eviction->evicted_keys > 0);
        CU_ASSERT_EQUAL(replica->eviction->evicted_keys,
                        lab.nodes[0].replica->eviction->evicted_keys);
        CU_ASSERT_EQUAL(keyspace_state_hash(replica->keyspace),
                        keyspace_state_hash(lab.nodes[0].replica->keyspace));
    }
}

#define OOM "-OOM command not allowed when used memory > 'maxmemory'.\r\n"

UNIT_TEST(replica_eviction, without_eviction_what_needs_memory_is_refused)
{
    struct lab_node *leader = open_three(1);
    struct lab_client *client = &clients[lab_follower(&lab)->number];
    expect(client, "SET key value", "+OK\r\n");
    expect(client, "MULTI", "+OK\r\n");
    expect(client, "SET key value", "+QUEUED\r\n");
    set_all(10, EVICT_NOTHING);
    expect(client, "EXEC",
           "-EXECABORT Transaction discarded because of: OOM command not allowed when used "
           "memory > 'maxmemory'.\r\n");
    expect(client, "SET key other", OOM);
    expect(&clients[leader->number], "INCR counter", OOM);
    expect(client, "GET key", "$5\r\nvalue\r\n");
    expect(client, "MULTI", "+OK\r\n");
    expect(client, "GET key", "+QUEUED\r\n");
    expect(client, "SET key other", OOM);
    expect(client, "EXEC", "-EXECABORT Transaction discarded because of previous errors.\r\n");
    CU_ASSERT_PTR_NOT_NULL(strstr(ask(client, "INFO memory"), "maxmemory:10\r\n"));
    CU_ASSERT_EQUAL(leader->replica->eviction->evicted_keys, 0);
    expect(client, "DEL key", ":1\r\n");
    set_all(0, EVICT_NOTHING);
    expect(client, "SET key other", "+OK\r\n");
    close_three();
}

/* Three nodes, one of which is of version 0.1.0: they have no options in common. */
static struct lab_node *open_mixed(uint64_t seed)
{
    struct lab_node *leader =
        open_three_with(&(struct lab_options){.nodes_count = 3, .seed = seed, .outdated = 1});
    CU_ASSERT_EQUAL(keyspace_level(leader->replica->keyspace), LEVEL_FIRST);
    return leader;
}

/* By the leader's limit: begins as Redis's error, and says whose it is. */
static void expect_leaders(struct lab_client *client, const struct lab_node *leader,
                           const char *words)
{
    char text[256];
    (void)snprintf(text, sizeof(text),
                   "-OOM command not allowed when used memory > 'maxmemory'. The limit is that of "
                   "the leader, node-%u: 10 bytes; CONFIG SET maxmemory on any node sets it for "
                   "all nodes\r\n",
                   leader->number + 1);
    expect(client, words, text);
}

/* A follower with no limit of its own keeps to the leader's; what it takes is never refused later.
 */
UNIT_TEST(replica_eviction, what_was_allocated_at_the_start_counts)
{
    struct lab_client *client = &clients[open_three(12)->number];
    const struct replica_memory_options options = {.startup_bytes = 1000000,
                                                   .policy = EVICT_NOTHING};
    set_all(1000000, EVICT_NOTHING);
    expect(client, "SET key value", "+OK\r\n");
    for (uint32_t i = 0; i < 3; i++) {
        lab_begin_turn(&lab.nodes[i]);
        SET_OPTION(lab.nodes[i].replica, memory, options);
    }
    expect(client, "SET key other", OOM);
    close_three();
}

UNIT_TEST(replica_eviction, the_leaders_limit_holds_on_all_nodes)
{
    struct lab_node *leader = open_mixed(2);
    struct lab_client *client = &clients[lab_follower(&lab)->number];
    expect(client, "SET key value", "+OK\r\n");
    set_own(leader, 10, EVICT_NOTHING);
    lab_run_for(&lab, 20);
    expect_leaders(client, leader, "SET key other");
    expect(&clients[leader->number], "SET key other", OOM);
    expect(client, "MULTI", "+OK\r\n");
    expect_leaders(client, leader, "SET key other");
    expect(client, "DISCARD", "+OK\r\n");
    /* There is nothing that this policy may evict. */
    set_own(leader, 10, EVICT_VOLATILE_LRU);
    lab_run_for(&lab, 20);
    expect_leaders(client, leader, "SET key other");
    set_own(leader, 0, EVICT_NOTHING);
    lab_run_for(&lab, 20);
    expect(client, "SET key other", "+OK\r\n");
    close_three();
}

UNIT_TEST(replica_eviction, every_node_deletes_the_same)
{
    for (int policy = 0; policy < EVICT_NOTHING; policy++) {
        struct lab_node *leader = open_three(10 + (uint64_t)policy);
        bool is_volatile = policy <= EVICT_VOLATILE_TTL;
        struct lab_client *client = &clients[lab_follower(&lab)->number];
        set_all(LIMIT_BYTES, (enum eviction_policy)policy);
        fill(client, 0, 500, "");
        fill(client, 500, KEYS / 2, " EX 1000");
        lab_begin_turn(leader);
        replica_transfer_leadership(leader->replica);
        lab_run_for(&lab, 500);
        CU_ASSERT_PTR_NOT_EQUAL(lab_leader(&lab), leader);
        fill(client, KEYS / 2, KEYS, " EX 1000");
        check_evicted();
        if (is_volatile) {
            CU_ASSERT_EQUAL(count_keys(0, 500), 500);
        }
        close_three();
    }
}

UNIT_TEST(replica_eviction, what_is_used_on_any_node_stays)
{
    static const enum eviction_policy policies[] = {EVICT_ALLKEYS_LRU, EVICT_ALLKEYS_LFU};
    for (int i = 0; i < 4; i++) {
        struct lab_node *leader = open_three(20 + (uint64_t)i);
        struct lab_client *client = &clients[(i < 2 ? leader : lab_follower(&lab))->number];
        set_all(0, policies[i % 2]);
        fill(client, 0, KEYS, "");
        lab_run_for(&lab, 5000);
        for (int j = 0; j < 20; j++) {
            use_keys(client, 0, 500);
        }
        set_all(LIMIT_BYTES, policies[i % 2]);
        lab_run_for(&lab, 1000);
        check_evicted();
        CU_ASSERT_TRUE(count_keys(0, 500) > 490);
        close_three();
    }
}

/* Each look at some keys begins at a place of its own: in the same one always, what lies elsewhere
 * would never go. */
UNIT_TEST(replica_eviction, every_key_has_its_turn)
{
    enum { FIRST = 1000, ALL = 6000 };
    struct lab_node *leader = open_three(25);
    struct lab_client *client = &clients[leader->number];
    set_all(LIMIT_BYTES, EVICT_ALLKEYS_RANDOM);
    fill(client, 0, ALL, "");
    /* A quarter of all keys has room: about 80 of the first are left, and 220 with one place. */
    CU_ASSERT_TRUE(count_keys(0, FIRST) < 150);
    close_three();
}

UNIT_TEST(replica_eviction, what_expires_first_goes_first)
{
    struct lab_node *leader = open_three(30);
    struct lab_client *client = &clients[leader->number];
    fill(client, 0, 500, " EX 9000");
    fill(client, 500, KEYS, " EX 1000");
    set_all(LIMIT_BYTES, EVICT_VOLATILE_TTL);
    lab_run_for(&lab, 1000);
    check_evicted();
    CU_ASSERT_TRUE(count_keys(0, 500) > 490);
    close_three();
}

/* Has the leader append an entry that evicts keys, chosen at index. */
static void evict(struct lab_node *leader, uint64_t index, const struct slice *keys, uint32_t count)
{
    struct buf commands = {0};
    struct buf payload = {0};
    for (uint32_t i = 0; i < count; i++) {
        batch_put_command(&commands, 0, &keys[i], 1);
    }
    struct entry_header header = {.batches_count = 1, .stamp_ms = LAB_EPOCH_WALL_MS};
    entry_payload_set_header(buf_reserve(&payload, ENTRY_PAYLOAD_HEADER_BYTES), &header);
    buf_commit(&payload, ENTRY_PAYLOAD_HEADER_BYTES);
    batch_put_header(&payload,
                     &(struct batch_header){.sequence = index,
                                            .commands_count = count,
                                            .commands_bytes = (uint32_t)buf_size(&commands)});
    buf_append_slice(&payload, buf_slice(&commands));
    struct raft_event event = {.type = RAFT_EVENT_PROPOSE,
                               .proposal = blob_copy(buf_slice(&payload))};
    lab_begin_turn(leader);
    CU_ASSERT_EQUAL(replica_step(leader->replica, &event), RESULT_OK);
    lab_run_for(&lab, 300);
    buf_deinit(&commands);
    buf_deinit(&payload);
}

/* The entry names keys as they were when it was made: who was written since is in use. */
UNIT_TEST(replica_eviction, a_key_that_changed_since_stays)
{
    struct lab_node *leader = open_three(40);
    struct lab_client *client = &clients[leader->number];
    const struct slice keys[] = {SLICE_LITERAL("old"), SLICE_LITERAL("new"), SLICE_LITERAL("none")};
    expect(client, "SET old 1", "+OK\r\n");
    uint64_t index = leader->replica->applied_index;
    expect(client, "SET new 1", "+OK\r\n");
    evict(leader, index, keys, 3);
    for (int i = 0; i < 3; i++) {
        CU_ASSERT_EQUAL(lab.nodes[i].replica->eviction->evicted_keys, 1);
    }
    expect(client, "GET old", "$-1\r\n");
    expect(client, "GET new", "$1\r\n1\r\n");
    close_three();
}

UNIT_TEST(replica_eviction, subscribers_and_info_are_told)
{
    struct lab_node *leader = open_three(50);
    struct lab_client listener = {0};
    struct lab_client *client = &clients[leader->number];
    lab_client_open(&listener, lab_follower(&lab), NULL);
    lab_begin_turn(listener.node);
    SET_OPTION(listener.node->replica, notify_classes, NOTIFY_KEYEVENT | NOTIFY_EVICTED);
    (void)ask(&listener, "SUBSCRIBE __keyevent@0__:evicted");
    expect(client, "SET key value", "+OK\r\n");
    set_all(10, EVICT_ALLKEYS_RANDOM);
    CU_ASSERT_STRING_EQUAL(lab_client_hear(&listener, 300),
                           "*3\r\n$7\r\nmessage\r\n$22\r\n__keyevent@0__:evicted\r\n$3\r\nkey\r\n");
    CU_ASSERT_PTR_NOT_NULL(strstr(ask(client, "INFO stats"), "evicted_keys:1\r\n"));
    CU_ASSERT_PTR_NOT_NULL(
        strstr(ask(client, "INFO memory"), "maxmemory_policy:allkeys-random\r\n"));
    expect(client, "CONFIG RESETSTAT", "+OK\r\n");
    CU_ASSERT_PTR_NOT_NULL(strstr(ask(client, "INFO stats"), "evicted_keys:0\r\n"));
    lab_client_deinit(&listener);
    close_three();
}

UNIT_TEST(replica_eviction, object_tells_what_the_policy_needs)
{
    struct lab_node *leader = open_three(60);
    struct lab_client *client = &clients[leader->number];
    expect(client, "SET key value", "+OK\r\n");
    expect(client, "OBJECT IDLETIME key", ":0\r\n");
    CU_ASSERT_TRUE(unit_begins(ask(client, "OBJECT FREQ key"), "-ERR An LFU maxmemory policy is "
                                                               "not selected"));
    set_all(0, EVICT_VOLATILE_LFU);
    expect(client, "SET other value", "+OK\r\n");
    expect(client, "OBJECT FREQ other", ":5\r\n");
    CU_ASSERT_TRUE(unit_begins(ask(client, "OBJECT IDLETIME key"), "-ERR An LFU maxmemory policy "
                                                                   "is selected"));
    close_three();
}
