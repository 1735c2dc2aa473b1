/* test_memory_guard.c -- writes are refused before the data outgrows the smallest member. */
#include "replica/resources/memory_guard.h"

#include <stdio.h>
#include <string.h>

#include "kv/keyspace/keyspace_snapshot.h"
#include "lib/unit.h"
#include "replica/replica_internal.h"
#include "replica/resources/eviction.h"
#include "unit/replica/lone.h"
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
        const struct peer_memory memory = memory_guard_report_of(&measurement);
        uint64_t capacity = memory.capacity_bytes;
        uint64_t safe = memory_guard_safe_bytes(&memory, 0);
        CU_ASSERT(safe > limit / 5);
        CU_ASSERT(2 * safe < limit / 8 * 7);
        CU_ASSERT(limit < 512 * MB || safe + 256 * MB < limit / 8 * 7);
        CU_ASSERT(memory_guard_safe_bytes(&memory, capacity) > capacity);
        CU_ASSERT(memory_guard_safe_bytes(&memory, 2 * limit) < limit);
        CU_ASSERT_EQUAL(memory_guard_safe_bytes(&memory, MB), safe);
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

UNIT_TEST(memory_guard, refuses_on_every_node_if_no_key_may_be_evicted)
{
    struct lab_node *small = open_with_small_member(2);
    const struct replica *leader = lab_leader(&lab)->replica;
    expect(leaders_client(), "QUORUM SET maxmemory-policy volatile-lru evict-at-safe-limit yes",
           "+OK\r\n");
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
    measure(small, 72 * MB, 72 * MB);
    CU_ASSERT_EQUAL(fill(), KEYS_MAX);
    measure(small, 72 * MB, MB);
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
    expect(leaders_client(), "SETRANGE long 524200 x", ":524201\r\n");
    char words[256];
    (void)snprintf(words, sizeof(words), "APPEND long %0200d", 0);
    CU_ASSERT_PTR_NOT_NULL(strstr(ask(leaders_client(), words), "one string may have 524288"));
    CU_ASSERT_PTR_NOT_NULL(strstr(ask(leaders_client(), "SETBIT bits 8000000 1"), OOM));
    close_three();
}

/* A snapshot that has begun keeps a flushed database. */
UNIT_TEST(memory_guard, stays_on_while_a_flushed_database_is_held)
{
    (void)open_with_small_member(7);
    struct replica *leader = lab_leader(&lab)->replica;
    CU_ASSERT(fill() < KEYS_MAX);
    struct keyspace_meta meta;
    keyspace_snapshot_begin(leader->keyspace, &meta);
    expect(leaders_client(), "FLUSHALL", "+OK\r\n");
    int count = fill();
    CU_ASSERT(count > SAFE_BYTES / VALUE_BYTES / 2 && count <= SAFE_BYTES / VALUE_BYTES + 1);
    CU_ASSERT_TRUE(keyspace_snapshot_holds_flushed(leader->keyspace));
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

UNIT_TEST(memory_guard, allows_a_maxmemory_of_70_percent_of_a_cgroup)
{
    for (uint64_t limit = 512 * MB; limit <= 64 * 1024 * MB; limit += limit / 2) {
        struct memory_measurement measurement = {PEER_MEMORY_CGROUP, limit, limit, limit};
        struct peer_memory memory = memory_guard_report_of(&measurement);
        CU_ASSERT(memory_guard_safe_bytes(&memory, limit / 10 * 7) > limit / 10 * 7);
        CU_ASSERT(memory_guard_safe_bytes(&memory, limit) < limit / 20 * 19);
        memory.source = PEER_MEMORY_RLIMIT_AS;
        CU_ASSERT(limit > 2048 * MB || memory_guard_safe_bytes(&memory, limit) < limit / 10 * 7);
    }
}

UNIT_TEST(memory_guard, leaves_room_above_a_maxmemory_of_70_percent)
{
    struct lab_node *leader = open_three(8);
    expect(leaders_client(), "QUORUM SET maxmemory 375390208", "+OK\r\n"); /* 358 MB */
    measure(leader, 512 * MB, 400 * MB); /* snapshots and buffers have taken 112 MB */
    const struct memory_guard *guard = memory_guard_of(leader->replica);
    CU_ASSERT(guard->safe_bytes > 375 * MB && guard->capacity_bytes > 375 * MB);
    measure(leader, 512 * MB, 370 * MB);
    CU_ASSERT(guard->is_short && guard->safe_bytes < 358 * MB);
    close_three();
}

UNIT_TEST(memory_guard, a_table_that_is_being_freed_does_not_look_like_a_lack_of_memory)
{
    struct lab_node *leader = open_three(9);
    struct keyspace *keyspace = leader->replica->keyspace;
    CU_ASSERT_EQUAL(fill(), KEYS_MAX);
    uint64_t data_bytes = keyspace_lasting_bytes(keyspace);
    const struct memory_measurement measurement = {PEER_MEMORY_CGROUP, 32 * MB, 32 * MB, 4 * MB};
    lab_begin_turn(leader);
    keyspace_drop_data(keyspace);
    CU_ASSERT(keyspace_lasting_bytes(keyspace) < VALUE_BYTES);
    memory_guard_measured(leader->replica, &measurement);
    CU_ASSERT(leader->replica->self_info.memory.available_bytes >= data_bytes / 10 * 9);
    lab_crash(leader);
    close_three();
}

UNIT_TEST(memory_guard, a_higher_maxmemory_never_lowers_the_safe_limit)
{
    for (uint64_t limit = 64 * MB; limit <= 64 * 1024 * MB; limit *= 2) {
        struct memory_measurement measurement = {PEER_MEMORY_CGROUP, limit, limit, limit};
        const struct peer_memory memory = memory_guard_report_of(&measurement);
        for (uint64_t bytes = 0; bytes < 2 * limit; bytes += limit / 64) {
            CU_ASSERT(memory_guard_safe_bytes(&memory, bytes + limit / 64) >=
                      memory_guard_safe_bytes(&memory, bytes));
        }
    }
}

static uint64_t evicted_keys(void)
{
    return lab_leader(&lab)->replica->eviction->evicted_keys;
}

static uint64_t leaders_bytes(void)
{
    return keyspace_lasting_bytes(lab_leader(&lab)->replica->keyspace);
}

/* Adds values through a follower, none of which may be refused. */
static void add_values(int from, int to)
{
    for (int i = from; i < to; i++) {
        char words[64];
        (void)snprintf(words, sizeof(words), "SETRANGE more:%d %d x", i, VALUE_BYTES);
        expect(&clients[lab_follower(&lab)->number], words, ":10001\r\n");
    }
    lab_run_for(&lab, 100);
}

UNIT_TEST(memory_guard, a_policy_evicts_at_the_limit_of_the_smallest_member)
{
    static const struct {
        const char *words;
        uint64_t bytes;
    } cases[] = {{"QUORUM SET evict-at-safe-limit yes maxmemory-policy allkeys-lru", SAFE_BYTES},
                 {"QUORUM SET maxmemory 99000000 maxmemory-policy allkeys-lru", 2 * MB}};
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        (void)open_with_small_member(80 + i);
        expect(leaders_client(), cases[i].words, "+OK\r\n");
        add_values(0, 300);
        CU_ASSERT(leaders_bytes() <= cases[i].bytes && leaders_bytes() > cases[i].bytes / 10 * 9);
        close_three();
    }
}

UNIT_TEST(memory_guard, a_full_cache_takes_large_values_at_any_maxmemory)
{
    static const struct {
        struct memory_measurement measurement;
        const char *maxmemory;
    } cases[] = {
        {{PEER_MEMORY_RLIMIT_DATA, 64 * MB, 64 * MB, 64 * MB},
         "14000000"}, /* a capacity of 14 MB */
        {{PEER_MEMORY_RLIMIT_DATA, 64 * MB, 64 * MB, 64 * MB}, "99000000"},
        {{PEER_MEMORY_CGROUP, 64 * MB, 64 * MB, 64 * MB}, "99000000"},
        {{PEER_MEMORY_RAM, 128 * MB, 128 * MB, 20 * MB}, "99000000"}, /* little is free */
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        char words[96];
        struct lab_node *leader = open_three(86);
        (void)snprintf(words, sizeof(words), "QUORUM SET maxmemory %s maxmemory-policy allkeys-lru",
                       cases[i].maxmemory);
        expect(leaders_client(), words, "+OK\r\n");
        lab_begin_turn(leader);
        memory_guard_measured(leader->replica, &cases[i].measurement);
        for (int key = 0; key < 160; key++) {
            (void)snprintf(words, sizeof(words), "SETRANGE key:%d 99999 x", key);
            expect(leaders_client(), words, ":100000\r\n");
        }
        lab_run_for(&lab, 100);
        CU_ASSERT(evicted_keys() > 0);
        CU_ASSERT_PTR_NULL(memory_guard_find_size_refusal(leader->replica, 800000));
        CU_ASSERT_PTR_NOT_NULL(memory_guard_find_size_refusal(leader->replica, 2 * MB));
        close_three();
    }
}

UNIT_TEST(memory_guard, a_member_that_becomes_small_evicts_only_as_clients_write)
{
    struct lab_node *small = open_with_small_member(82);
    measure(small, 1024 * MB, 1024 * MB);
    expect(leaders_client(), "QUORUM SET maxmemory-policy allkeys-lru evict-at-safe-limit yes",
           "+OK\r\n");
    add_values(0, 300);
    ASSERT_LOGS(measure(small, SMALL_BYTES, SMALL_BYTES), "writes will evict keys", 3);
    lab_run_for(&lab, 2000);
    CU_ASSERT_EQUAL(evicted_keys(), 0);
    add_values(300, 330);
    CU_ASSERT(evicted_keys() > 30 && evicted_keys() < 90);
    add_values(330, 600);
    CU_ASSERT(leaders_bytes() <= SAFE_BYTES && leaders_bytes() > SAFE_BYTES / 10 * 9);
    close_three();
}

/* So does a restored or recovered node. The data is in the log, and arrives after the limit. */
UNIT_TEST(memory_guard, a_restart_with_less_memory_evicts_nothing)
{
    (void)open_three(83);
    expect(leaders_client(), "QUORUM SET maxmemory-policy allkeys-random evict-at-safe-limit yes",
           "+OK\r\n");
    add_values(0, 300);
    for (uint32_t i = 0; i < 3; i++) {
        lab_crash(&lab.nodes[i]);
    }
    for (uint32_t i = 0; i < 3; i++) {
        lab_start(&lab.nodes[i]);
        measure(&lab.nodes[i], SMALL_BYTES, SMALL_BYTES);
    }
    lab_run_for(&lab, 5000);
    const struct replica *leader = lab_leader(&lab)->replica;
    CU_ASSERT_EQUAL(memory_guard_of(leader)->safe_bytes, SAFE_BYTES);
    CU_ASSERT_EQUAL(keyspace_keys_count(leader->keyspace, 0), 300);
    close_three();
}

UNIT_TEST(memory_guard, maxmemory_holds_while_a_flushed_database_is_held)
{
    struct replica *leader = open_three(84)->replica;
    add_values(0, 100);
    expect(leaders_client(), "QUORUM SET maxmemory 300000", "+OK\r\n");
    struct keyspace_meta meta;
    keyspace_snapshot_begin(leader->keyspace, &meta);
    expect(leaders_client(), "SWAPDB 0 1", "+OK\r\n");
    CU_ASSERT_EQUAL(fill(), 0);
    expect(leaders_client(), "FLUSHALL", "+OK\r\n");
    int count = fill();
    CU_ASSERT(count > 20 && count <= 30);
    CU_ASSERT_TRUE(keyspace_snapshot_holds_flushed(leader->keyspace));
    keyspace_snapshot_end(leader->keyspace, false);
    close_three();
}

UNIT_TEST(memory_guard, a_long_string_is_allowed_if_its_copies_fit)
{
    struct lab_node *leader = open_three(85);
    const struct memory_guard *guard = memory_guard_of(leader->replica);
    measure(leader, 1024 * MB, 1024 * MB);
    CU_ASSERT_EQUAL(memory_guard_string_bytes_max(leader->replica), 128 * MB);
    expect(leaders_client(), "QUORUM SET maxmemory 99000000", "+OK\r\n");
    measure(leader, 64 * MB, 64 * MB); /* a capacity of 14 MB */
    uint64_t safe_bytes = guard->safe_bytes;
    expect(leaders_client(), "SETBIT bits 16000000 1", ":0\r\n");
    expect(leaders_client(), "BITOP NOT other bits", ":2000001\r\n");
    expect(leaders_client(), "COPY bits third", ":1\r\n");
    CU_ASSERT(unit_begins(ask(leaders_client(), "SETBIT bits 17000000 1"), OOM));
    CU_ASSERT(guard->safe_bytes < safe_bytes - 3 * MB);
    expect(leaders_client(), "DEL bits other third", ":3\r\n");
    CU_ASSERT_EQUAL(guard->safe_bytes, safe_bytes);
    close_three();
}

/* Makes the keys s1 to s<copies>, each with the members 201 to 200 + count. */
static void copy_containers(const char *command, int count, int copies)
{
    char words[200];
    (void)snprintf(words, sizeof(words), "EVAL for\ti=201,%d\tdo\tredis.call('%s','s',i,i)end 0",
                   200 + count, command);
    CU_ASSERT_STRING_EQUAL_FATAL(ask(leaders_client(), words), "$-1\r\n");
    for (int key = 1; key <= copies; key++) {
        (void)snprintf(words, sizeof(words), "COPY s s%d", key);
        CU_ASSERT_STRING_EQUAL_FATAL(ask(leaders_client(), words), ":1\r\n");
    }
}

/* A set that leaves its pack takes twenty times the memory, and one with wider integers four times.
 * One small entry can do either to many sets. */
UNIT_TEST(memory_guard, small_writes_do_not_unpack_more_sets_than_there_is_room_for)
{
    static const char *const members[] = {"x", "9223372036854775807"};
    for (size_t i = 0; i < sizeof(members) / sizeof(members[0]); i++) {
        char words[200];
        struct lab_node *small = open_with_small_member(40 + i);
        copy_containers("sadd", 500, 500);
        (void)snprintf(words, sizeof(words),
                       "EVAL for\ti=1,500\tdo\tredis.call('sadd','s'..i,ARGV[1])end 0 %s",
                       members[i]);
        (void)ask(leaders_client(), words);
        CU_ASSERT_STRING_EQUAL(ask(leaders_client(), "SCARD s500"), ":501\r\n");
        lab_run_for(&lab, 100);
        CU_ASSERT(keyspace_lasting_bytes(small->replica->keyspace) < SAFE_BYTES / 2 * 3);
        close_three();
    }
}

UNIT_TEST(memory_guard, small_writes_do_not_unpack_sets_beyond_maxmemory)
{
    (void)open_three(43);
    copy_containers("sadd", 500, 200);
    expect(leaders_client(), "QUORUM SET maxmemory 1000000", "+OK\r\n");
    lab_run_for(&lab, 100);
    (void)ask(leaders_client(), "EVAL for\ti=1,200\tdo\tredis.call('sadd','s'..i,'x')end 0");
    CU_ASSERT_STRING_EQUAL(ask(leaders_client(), "SCARD s200"), ":501\r\n");
    CU_ASSERT(keyspace_lasting_bytes(lab_leader(&lab)->replica->keyspace) < MB / 2 * 3);
    close_three();
}

/* No pack can hold a long element, so no node can put that off. */
UNIT_TEST(memory_guard, a_script_is_stopped_before_it_forces_too_many_values_out_of_their_packs)
{
    static const struct {
        const char *command;
        int count;
        const char *call;
    } cases[] = {
        {"sadd", 500, "redis.call('sadd',k,long)"},
        {"sadd", 500, "redis.call('sadd','t',long)redis.call('smove','t',k,long)"},
        {"hset", 200, "redis.call('hset',k,long,1)"},
        {"hset", 200, "redis.call('hset',k,201,long)"},
        {"zadd", 120, "redis.call('zadd',k,1,long)"},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        char words[200];
        struct lab_node *small = open_with_small_member(50 + i);
        copy_containers(cases[i].command, cases[i].count, 300);
        (void)snprintf(
            words, sizeof(words),
            "EVAL local\tlong=('x'):rep(250)for\ti=1,300\tdo\tlocal\tk='s'..i\t%s\tend 0",
            cases[i].call);
        CU_ASSERT(unit_begins(ask(leaders_client(), words), "-OOM"));
        lab_run_for(&lab, 100);
        CU_ASSERT(keyspace_lasting_bytes(small->replica->keyspace) < SAFE_BYTES / 2 * 3);
        CU_ASSERT_STRING_EQUAL(ask(leaders_client(), "DEL s300"), ":1\r\n");
        close_three();
    }
}

UNIT_TEST(memory_guard, smove_is_allowed_at_the_safe_limit_but_not_far_beyond_it)
{
    char words[400];
    struct lab_node *small = open_with_small_member(60);
    copy_containers("sadd", 500, 300);
    (void)ask(leaders_client(),
              "EVAL for\ti=1,300\tdo\tredis.call('sadd','t',('0'):rep(247)..i+100)end 0");
    bool was_full = false;
    int moved = 0;
    for (; moved < 300; moved++) {
        bool is_full = memory_guard_of(lab_leader(&lab)->replica)->is_full;
        (void)snprintf(words, sizeof(words), "SMOVE t s%d %0250d", moved + 1, moved + 101);
        if (strcmp(ask(leaders_client(), words), ":1\r\n") != 0) {
            break;
        }
        was_full = was_full || is_full;
    }
    CU_ASSERT(was_full);
    CU_ASSERT(unit_begins(ask(leaders_client(), words), "-OOM"));
    CU_ASSERT(keyspace_lasting_bytes(small->replica->keyspace) < SAFE_BYTES / 2 * 3);
    close_three();
}

/* Sends one command for each set, before any of them is applied.
 * Returns how many fail with OOM; the others must add their member. */
static int add_long_members_at_once(const char *command, int count)
{
    struct lab_client *client = leaders_client();
    char words[400];
    int refused = 0;
    for (int i = 1; i <= count; i++) {
        (void)snprintf(words, sizeof(words), "%s s%d x%0250d", command, i, 0);
        lab_client_say(client, words);
    }
    lab_run_for(&lab, 3000);
    for (const char *reply = lab_client_hear(client, 100); *reply != '\0'; count--) {
        refused += unit_begins(reply, "-OOM");
        CU_ASSERT(unit_begins(reply, "-OOM") || unit_begins(reply, ":1\r\n"));
        reply += strcspn(reply, "\n") + 1;
    }
    CU_ASSERT_EQUAL(count, 0);
    return refused;
}

UNIT_TEST(memory_guard, writes_in_flight_do_not_all_unpack_into_the_same_room)
{
    static const char *const commands[] = {"SADD",
                                           "EVAL return\tredis.call('sadd',KEYS[1],ARGV[1]) 1"};
    for (size_t i = 0; i < sizeof(commands) / sizeof(commands[0]); i++) {
        (void)open_with_small_member(70 + i);
        copy_containers("sadd", 500, 300);
        CU_ASSERT_EQUAL(add_long_members_at_once(commands[i], 20), 0);
        close_three();
        struct lab_node *small = open_with_small_member(72 + i);
        copy_containers("sadd", 500, 300);
        CU_ASSERT(add_long_members_at_once(commands[i], 300) > 200);
        CU_ASSERT(keyspace_lasting_bytes(small->replica->keyspace) < SAFE_BYTES / 2 * 3);
        close_three();
    }
}
