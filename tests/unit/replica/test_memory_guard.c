/* test_memory_guard.c -- writes are refused before the data outgrows the smallest member. */
#include "replica/memory_guard.h"

#include <stdio.h>
#include <string.h>

#include "lib/unit.h"
#include "replica/replica_internal.h"
#include "unit/replica/three_nodes.h"

#define MB (UINT64_C(1) << 20)
#define OOM "-OOM command not allowed when used memory > 'maxmemory'. Member node-"

/* Under SMALL_BYTES, the data may take SAFE_BYTES. */
enum { SMALL_BYTES = 16 << 20, SAFE_BYTES = 1 << 20, VALUE_BYTES = 10000, KEYS_MAX = 500 };

static void measure(struct lab_node *node, uint64_t limit_bytes, uint64_t free_bytes)
{
    const struct memory_measurement measurement = {PEER_MEMORY_CGROUP, limit_bytes, limit_bytes,
                                                   free_bytes};
    lab_begin_turn(node);
    memory_guard_measured(node->replica, &measurement);
    lab_run_for(&lab, 20);
}

/* Returns the follower that has little memory. */
static struct lab_node *open_with_small_member(uint64_t seed)
{
    (void)open_three(seed);
    struct lab_node *small = lab_follower(&lab);
    for (uint32_t i = 0; i < 3; i++) {
        uint64_t bytes = &lab.nodes[i] == small ? SMALL_BYTES : 1024 * MB;
        measure(&lab.nodes[i], bytes, bytes);
    }
    return small;
}

static struct lab_client *leaders_client(void)
{
    return &clients[lab_leader(&lab)->number];
}

/* Adds values until one is refused; returns how many were taken. */
static int fill(void)
{
    int count = 0;
    for (; count < KEYS_MAX; count++) {
        char words[64];
        (void)snprintf(words, sizeof(words), "SETRANGE key:%d %d x", count, VALUE_BYTES);
        if (ask(leaders_client(), words)[0] == '-') {
            break;
        }
    }
    return count;
}

static bool is_refused(struct lab_client *client)
{
    return strncmp(ask(client, "SET probe 1"), OOM, strlen(OOM)) == 0;
}

UNIT_TEST(memory_guard, leaves_room_for_two_states_and_keeps_small_nodes_usable)
{
    for (uint64_t limit = 128 * MB; limit <= 1024 * 1024 * MB; limit *= 2) {
        const struct memory_measurement measurement = {PEER_MEMORY_RAM, limit, limit, limit};
        uint64_t capacity = memory_guard_report_of(&measurement).capacity_bytes;
        uint64_t safe = memory_guard_safe_bytes(capacity, 0);
        CU_ASSERT(safe > limit / 5);
        CU_ASSERT(2 * safe < limit / 8 * 7);
        CU_ASSERT(limit < 512 * MB || safe + 256 * MB < limit / 8 * 7);
        CU_ASSERT(memory_guard_safe_bytes(capacity, capacity) > capacity);
        CU_ASSERT_EQUAL(memory_guard_safe_bytes(capacity, limit), safe);
        CU_ASSERT_EQUAL(memory_guard_safe_bytes(capacity, MB), safe);
    }
}

UNIT_TEST(memory_guard, does_nothing_while_no_limit_is_known)
{
    struct lab_node *leader = open_three(1);
    CU_ASSERT_EQUAL(fill(), KEYS_MAX);
    CU_ASSERT_EQUAL(memory_guard_room_bytes(leader->replica), UINT64_MAX);
    CU_ASSERT_EQUAL(memory_guard_pending_bytes_max(leader->replica), LIMIT_UNANSWERED_BYTES);
    close_three();
}

UNIT_TEST(memory_guard, refuses_on_every_node_and_never_evicts)
{
    struct lab_node *small = open_with_small_member(2);
    const struct replica *leader = lab_leader(&lab)->replica;
    expect(leaders_client(), "QUORUM SET maxmemory-policy allkeys-lru", "+OK\r\n");
    CU_ASSERT_EQUAL(memory_guard_room_bytes(leader),
                    SAFE_BYTES - keyspace_lasting_bytes(leader->keyspace));
    int count = fill();
    CU_ASSERT(count > SAFE_BYTES / VALUE_BYTES / 3 && count <= SAFE_BYTES / VALUE_BYTES + 1);
    CU_ASSERT_EQUAL(memory_guard_room_bytes(leader), 0);
    CU_ASSERT(memory_guard_pending_bytes_max(leader) < SAFE_BYTES);
    lab_run_for(&lab, 200);
    char error[256];
    (void)snprintf(error, sizeof(error),
                   OOM "%u has a memory limit of 16 MB (cgroup), so the data may take 1 MB. Delete "
                       "keys, give that member more memory, or remove it; or set maxmemory, up to "
                       "2 MB\r\n",
                   small->number + 1);
    for (uint32_t i = 0; i < 3; i++) {
        expect(&clients[i], "SET probe 1", error);
        expect(&clients[i], "STRLEN key:0", ":10001\r\n");
        CU_ASSERT_EQUAL(keyspace_keys_count(lab.nodes[i].replica->keyspace, 0), (uint64_t)count);
    }
    const char *script = "EVAL return(redis.call('SET','a','1')) 0";
    CU_ASSERT_PTR_NOT_NULL(strstr(ask(leaders_client(), script), "OOM"));
    CU_ASSERT_PTR_NOT_NULL(strstr(ask(leaders_client(), "INFO memory"), "limit_reached:1\r\n"));
    expect(leaders_client(), "DEL key:0 key:1", ":2\r\n");
    CU_ASSERT_FALSE(is_refused(leaders_client()));
    close_three();
}

UNIT_TEST(memory_guard, overrules_a_maxmemory_that_is_too_high)
{
    struct lab_node *small = open_with_small_member(3);
    expect(leaders_client(), "QUORUM SET maxmemory 100000000", "+OK\r\n");
    CU_ASSERT(fill() < KEYS_MAX);
    CU_ASSERT_TRUE(is_refused(leaders_client()));
    measure(small, 1024 * MB, 1024 * MB);
    CU_ASSERT_FALSE(is_refused(leaders_client()));
    close_three();
}

UNIT_TEST(memory_guard, counts_a_member_that_is_down_until_it_is_removed)
{
    struct lab_node *small = open_with_small_member(4);
    lab_crash(small);
    lab_run_for(&lab, 2 * REPLICA_SILENT_MS_MAX);
    CU_ASSERT(fill() < KEYS_MAX);
    char words[64];
    (void)snprintf(words, sizeof(words), "QUORUM REMOVE node-%u", small->number + 1);
    CU_ASSERT_NOT_EQUAL(ask(leaders_client(), words)[0], '-');
    CU_ASSERT_FALSE(is_refused(leaders_client()));
    close_three();
}

UNIT_TEST(memory_guard, follows_the_free_memory_of_a_member_only_while_it_runs)
{
    struct lab_node *small = open_with_small_member(5);
    measure(small, 80 * MB, 80 * MB);
    CU_ASSERT_EQUAL(fill(), KEYS_MAX);
    measure(small, 80 * MB, MB);
    CU_ASSERT_PTR_NOT_NULL(strstr(ask(leaders_client(), "SET a 1"), "little of it is free"));
    lab_crash(small);
    lab_run_for(&lab, 2 * REPLICA_SILENT_MS_MAX);
    CU_ASSERT_FALSE(is_refused(leaders_client()));
    close_three();
}

UNIT_TEST(memory_guard, refuses_one_write_that_a_member_cannot_take_in)
{
    (void)open_with_small_member(6);
    struct replica *leader = lab_leader(&lab)->replica;
    CU_ASSERT_PTR_NULL(memory_guard_find_size_refusal(leader, MB / 3));
    const char *refusal = memory_guard_find_size_refusal(leader, MB);
    CU_ASSERT(refusal != NULL && strstr(refusal, "16 MB (cgroup), so one write") != NULL);
    expect(leaders_client(), "SETRANGE long 262000 x", ":262001\r\n");
    char words[256];
    (void)snprintf(words, sizeof(words), "APPEND long %0200d", 0);
    CU_ASSERT_PTR_NOT_NULL(strstr(ask(leaders_client(), words), "one string may have 262144"));
    CU_ASSERT_PTR_NOT_NULL(strstr(ask(leaders_client(), "SETBIT bits 8000000 1"), OOM));
    close_three();
}

/* A snapshot that has begun keeps a flushed database, and keyspace_lasting_bytes is 0 meanwhile. */
UNIT_TEST(memory_guard, stays_on_while_a_flushed_database_is_held)
{
    (void)open_with_small_member(7);
    struct replica *leader = lab_leader(&lab)->replica;
    CU_ASSERT(fill() < KEYS_MAX);
    struct keyspace_meta meta;
    keyspace_snapshot_begin(leader->keyspace, &meta);
    expect(leaders_client(), "FLUSHALL", "+OK\r\n");
    int count = fill();
    CU_ASSERT(count > 0 && count < SAFE_BYTES / VALUE_BYTES);
    CU_ASSERT_EQUAL(keyspace_lasting_bytes(leader->keyspace), 0);
    keyspace_snapshot_end(leader->keyspace, false);
    close_three();
}

UNIT_TEST(memory_guard, a_small_learner_limits_the_cluster_too)
{
    struct lab_node *small = open_with_small_member(41);
    char words[32];
    (void)snprintf(words, sizeof(words), "QUORUM DEMOTE node-%u", small->number + 1);
    CU_ASSERT_EQUAL(ask(leaders_client(), words)[0], ':');
    CU_ASSERT(fill() < KEYS_MAX);
    lab_run_for(&lab, 100);
    CU_ASSERT(is_refused(&clients[small->number]));
    close_three();
}
