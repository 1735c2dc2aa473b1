/* test_expiry_pace.c -- expired keys and fields are removed as fast as writes create them. */
#include <stdio.h>

#include "lib/unit.h"
#include "replica/replica_internal.h"
#include "unit/replica/three_nodes.h"

enum { PER_COMMIT = 4000, COMMITS = 12 };

static uint64_t expired(const struct lab_node *node)
{
    struct keyspace_stats stats;
    keyspace_get_stats(node->replica->keyspace, &stats);
    return stats.expired_keys + stats.expired_fields;
}

/* Writes PER_COMMIT new keys, or fields of the hash h, with one command. */
static void create(struct lab_client *client, bool are_fields, int prefix, int ttl_ms)
{
    static char names[PER_COMMIT][24];
    static struct slice arguments[2 * PER_COMMIT + 6];
    char ttl[16];
    char count[16];
    (void)snprintf(ttl, sizeof(ttl), "%d", ttl_ms);
    (void)snprintf(count, sizeof(count), "%d", PER_COMMIT);
    const char *const for_keys[] = {"MSETEX", count, NULL};
    const char *const for_fields[] = {"HSETEX", "h", "PX", ttl, "FIELDS", count, NULL};
    uint32_t used = 0;
    for (const char *const *word = are_fields ? for_fields : for_keys; *word != NULL; word++) {
        arguments[used++] = slice_of_string(*word);
    }
    for (int i = 0; i < PER_COMMIT; i++) {
        (void)snprintf(names[i], sizeof(names[i]), "%d:%d", prefix, i);
        arguments[used++] = slice_of_string(names[i]);
        arguments[used++] = SLICE_LITERAL("1");
    }
    if (!are_fields) {
        arguments[used++] = SLICE_LITERAL("PX");
        arguments[used++] = slice_of_string(ttl);
    }
    lab_client_send(client, arguments, used);
    const char *reply = "";
    for (int i = 0; i < 1000 && reply[0] == '\0'; i++) {
        reply = lab_client_hear(client, 1);
    }
    CU_ASSERT_STRING_EQUAL(reply, ":1\r\n");
}

UNIT_TEST(expiry_pace, the_backlog_does_not_grow_under_writes)
{
    for (uint32_t i = 0; i < 2; i++) {
        struct lab_node *leader = open_three(1 + i);
        struct lab_client *client = &clients[leader->number];
        expect(client, "HSET h lasting 1", ":1\r\n");
        for (int j = 0; j < COMMITS; j++) {
            create(client, i == 1, j, 1);
        }
        CU_ASSERT(expired(leader) >= (COMMITS - 3) * PER_COMMIT);
        close_three();
    }
}

UNIT_TEST(expiry_pace, slow_disks_remove_more_with_each_commit)
{
    enum { DISK_MS = 100, WRITES = 5 };
    struct lab_node *leader = open_three(3);
    for (uint32_t i = 0; i < 3; i++) {
        lab.nodes[i].disk.delay_ms_min = DISK_MS;
    }
    for (int i = 0; i < WRITES; i++) {
        create(&clients[leader->number], false, i, 5000 - i * DISK_MS);
    }
    for (int i = 0; i < 6000 && expired(leader) == 0; i++) {
        lab_run_for(&lab, 1);
    }
    lab_run_for(&lab, 3 * DISK_MS);
    CU_ASSERT_EQUAL(expired(leader), WRITES * PER_COMMIT);
    lab_run_for(&lab, 3000);
    uint64_t last_index = leader->replica->status.last_index;
    lab_run_for(&lab, 3000);
    CU_ASSERT_EQUAL(leader->replica->status.last_index, last_index);
    close_three();
}
