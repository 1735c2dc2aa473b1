/* test_server_release.c -- a real node that returns memory: by itself, and for MEMORY PURGE. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/cell.h"
#include "kv/keyspace/keyspace_snapshot.h"
#include "replica/apply/work.h"
#include "replica/replica_internal.h"
#include "unit/server/node_lab.h"

enum { PIECES = 600, PIECE_BYTES = 16384, KEPT_EVERY = 10 };

static void *pieces[PIECES];

/* Leaves slabs sparse enough for a compaction pass, also where cells lie in the heap. */
static void make_slabs_sparse(void)
{
    for (int i = 0; i < PIECES; i++) {
        pieces[i] = slab_alloc(PIECE_BYTES);
    }
    for (int i = 0; i < PIECES; i++) {
        if (i % KEPT_EVERY != 0) {
            slab_free(pieces[i], PIECE_BYTES);
        }
    }
    cell_force_moves(true);
}

static void end(void)
{
    cell_force_moves(false);
    for (int i = 0; i < PIECES; i += KEPT_EVERY) {
        slab_free(pieces[i], PIECE_BYTES);
    }
    nodes_end();
}

static struct keyspace *keyspace_of(const struct node *node)
{
    return replica_keyspace(node->server.loop.replica);
}

static uintptr_t address_of_key(const struct node *node)
{
    return (uintptr_t)keyspace_lookup_read(keyspace_of(node), 0, SLICE_LITERAL("key"), 0);
}

static struct node *start_with_key(const char *lines)
{
    scene_begin();
    struct node *node = node_start_alone(lines);
    CU_ASSERT_STRING_EQUAL(node_call(node, "SET key value"), "+OK\r\n");
    return node;
}

UNIT_TEST(server_release, sparse_slabs_start_a_pass_unless_the_option_forbids_it)
{
    struct node *node = start_with_key("memory-compaction no");
    make_slabs_sparse();
    uintptr_t address = address_of_key(node);
    server_release_watch(&node->server);
    CU_ASSERT_FALSE(slab_statistics().is_compacting);
    CU_ASSERT_STRING_EQUAL(node_call(node, "CONFIG SET memory-compaction yes"), "+OK\r\n");
    server_release_watch(&node->server);
    TURN_UNTIL(address_of_key(node) != address && !slab_statistics().is_compacting);
    CU_ASSERT_STRING_EQUAL(node_call(node, "GET key"), "$5\r\nvalue\r\n");
    server_release_watch(&node->server);
    CU_ASSERT_FALSE(slab_statistics().is_compacting); /* no key owns the pieces */
    end();
}

UNIT_TEST(server_release, a_node_that_is_short_of_memory_compacts_as_its_slabs_grow)
{
    struct node *node = start_with_key("");
    make_slabs_sparse();
    uintptr_t address = address_of_key(node);
    node->server.memory.usable_bytes = 1;
    node->server.release.seen_slab_bytes = 0;
    (void)server_release_turn(&node->server);
    CU_ASSERT(address_of_key(node) != address);
    end();
}

UNIT_TEST(server_release, a_node_that_is_short_of_memory_compacts_as_large_values_arrive)
{
    enum { VALUE_BYTES = 2 * 1024 * 1024 };
    struct node *node = start_with_key("");
    make_slabs_sparse();
    uintptr_t address = address_of_key(node);
    node->server.memory.usable_bytes = 1;
    node->server.release.seen_slab_bytes = slab_active_bytes();
    node->server.release.seen_heap_bytes = cell_heap_bytes();
    (void)server_release_turn(&node->server);
    CU_ASSERT_EQUAL(address_of_key(node), address);
    void *value = cell_alloc(VALUE_BYTES);
    (void)server_release_turn(&node->server);
    CU_ASSERT(address_of_key(node) != address);
    cell_free(value, VALUE_BYTES);
    end();
}

UNIT_TEST(server_release, purge_saves_removed_keys_and_compacts_before_it_replies)
{
    struct node *node = start_with_key("memory-compaction no");
    const char *each =
        "EVAL \"for i = 1, 20 do redis.call(ARGV[1], ('k'):rep(60000) .. i, 1) end\" 0";
    CU_ASSERT_STRING_EQUAL(node_call(node, format("%s SET", each)), "$-1\r\n");
    CU_ASSERT_STRING_EQUAL(node_call(node, "SAVE"), "+OK\r\n");
    CU_ASSERT_STRING_EQUAL(node_call(node, format("%s DEL", each)), "$-1\r\n");
    CU_ASSERT(keyspace_snapshot_memory(keyspace_of(node)) > 20 * 60000);
    make_slabs_sparse();
    uintptr_t address = address_of_key(node);
    CU_ASSERT_STRING_EQUAL(node_call(node, "MEMORY PURGE"), "+OK\r\n");
    CU_ASSERT_FALSE(keyspace_snapshot_is_running(keyspace_of(node)));
    CU_ASSERT_EQUAL(keyspace_snapshot_memory(keyspace_of(node)), 0);
    CU_ASSERT(address_of_key(node) != address);
    CU_ASSERT_EQUAL(slab_statistics().resident_bytes, slab_statistics().active_bytes);
    CU_ASSERT_STRING_EQUAL(node_call(node, "MULTI\r\nMEMORY PURGE\r\nEXEC"),
                           "+OK\r\n+QUEUED\r\n*1\r\n+OK\r\n");
    end();
}

UNIT_TEST(server_release, nothing_moves_while_a_script_is_paused)
{
    static const char script[] = "EVAL \"for i = 1, 3000000 do end\" 0\r\n";
    struct node *node = start_with_key("");
    struct replica *replica = node->server.loop.replica;
    replica->work->looks_max = 1;
    CU_ASSERT_FATAL(write(node->client, script, strlen(script)) == (ssize_t)strlen(script));
    TURN_UNTIL(replica_is_paused(replica));
    make_slabs_sparse();
    uintptr_t address = address_of_key(node);
    uint64_t ticket = server_release_purge(&node->server);
    for (int i = 0; i < 10; i++) {
        (void)server_release_turn(&node->server);
    }
    CU_ASSERT_EQUAL(address_of_key(node), address);
    replica->work->looks_max = 0;
    TURN_UNTIL(server_release_is_purged(&node->server, ticket));
    CU_ASSERT(address_of_key(node) != address);
    end();
}

/* Whether the mapping that holds an address has a flag, such as " nh" for MADV_NOHUGEPAGE. */
static bool has_flag(const void *memory, const char *flag)
{
    char line[1024];
    bool is_inside = false;
    FILE *file = fopen("/proc/self/smaps", "r");
    CU_ASSERT_PTR_NOT_NULL_FATAL(file);
    while (fgets(line, sizeof(line), file) != NULL &&
           !(is_inside && unit_begins(line, "VmFlags:"))) {
        char *end = NULL;
        uintptr_t begin = strtoull(line, &end, 16);
        if (*end == '-') {
            is_inside =
                (uintptr_t)memory >= begin && (uintptr_t)memory < strtoull(end + 1, NULL, 16);
        }
    }
    (void)fclose(file);
    return is_inside && strstr(line, flag) != NULL;
}

UNIT_TEST(server_release, only_later_regions_without_holes_ask_for_huge_pages)
{
    enum { COUNT = 5000, HOLE = 4000, HOLE_COUNT = 40 };
    static void *many[COUNT];
    const bool has_them = access("/sys/kernel/mm/transparent_hugepage", F_OK) == 0;
    slab_revoke_when_trimmed(false);
    for (int i = 0; i < COUNT; i++) {
        many[i] = slab_alloc(PIECE_BYTES);
    }
    const void *hole = many[HOLE + HOLE_COUNT / 2];
    CU_ASSERT_EQUAL(has_flag(many[0], " nh"), has_them);
    CU_ASSERT_EQUAL(has_flag(hole, " hg"), has_them);
    for (int i = HOLE; i < HOLE + HOLE_COUNT; i++) {
        slab_free(many[i], PIECE_BYTES);
    }
    slab_trim_all();
    CU_ASSERT_EQUAL(has_flag(hole, " nh"), has_them);
    for (int i = HOLE; i < HOLE + HOLE_COUNT; i++) {
        many[i] = slab_alloc(PIECE_BYTES);
    }
    CU_ASSERT_EQUAL(has_flag(hole, " hg"), has_them);
    for (int i = 0; i < COUNT; i++) {
        slab_free(many[i], PIECE_BYTES);
    }
    slab_trim_all();
}
