/* test_forward_caches.c -- TTLs and LRU data of keys that clients of other shards read. */
#include "lib/unit.h"
#include "replica/replica_internal.h"
#include "unit/client/forward/forward_lab.h"

UNIT_TEST(forward_caches, a_forwarded_read_does_not_see_a_key_after_its_ttl)
{
    static const char *const reads[][2] = {
        {"GET a", "$-1"},
        {"EXISTS a b c", ":1"},
        {"KEYS a", "*0"},
        {"MULTI;EXISTS a;EXISTS b;EXEC", "+OK +QUEUED +QUEUED *2 :0 :0"},
        {"EVAL_RO return(redis.call('exists',KEYS[2])) 2 c a", ":0"},
        {"EVAL_RO return(redis.call('exists',KEYS[1])) 2 a c", ":0"},
        {"EVAL return(redis.call('exists',KEYS[2])) 2 c a", ":0"},
        {"LCS a c LEN", ":0"}};
    forward_lab_open(3);
    forward_lab_expect(shard_lab_client(0), "SET c 1", "+OK");
    struct lab_node *owner = shard_lab_leader(2);
    for (uint32_t i = 0; i < 3; i++) {
        owner->lab->nodes[i].disk.delay_ms_min = 60;
    }
    for (size_t i = 0; i < sizeof(reads) / sizeof(reads[0]); i++) {
        for (uint32_t site = 0; site < 3; site += 2) {
            forward_lab_expect(shard_lab_client(site), "SET a 1 PX 500", "+OK");
            int64_t left_ms = keyspace_next_expiry(owner->replica->keyspace) -
                              log_clock_estimate(&owner->replica->clock, lab_node_ms(owner));
            CU_ASSERT_FATAL(left_ms > 0 && left_ms < 500);
            shard_lab_run((uint64_t)left_ms + 3);
            forward_lab_expect(shard_lab_client(site), reads[i][0], reads[i][1]);
        }
    }
    forward_lab_close();
}

UNIT_TEST(forward_caches, a_forwarded_read_counts_on_every_node_of_the_owner)
{
    forward_lab_open(3);
    forward_lab_expect(shard_lab_client(2), "QUORUM SET maxmemory-policy allkeys-lru", "+OK");
    forward_lab_expect(shard_lab_client(0), "SET a 1", "+OK");
    shard_lab_run(10000);
    forward_lab_expect(shard_lab_client(0), "GET a", "$1 1");
    shard_lab_run(100);
    for (uint32_t i = 0; i < 3; i++) {
        struct keyspace *keyspace = shard_lab_leader(2)->lab->nodes[i].replica->keyspace;
        const struct item *item =
            keyspace_lookup_read(keyspace, 0, SLICE_LITERAL("a"), KEYSPACE_UNTOUCHED);
        const struct lab_node *owner = shard_lab_leader(2);
        int64_t now_ms = log_clock_estimate(&owner->replica->clock, lab_node_ms(owner));
        CU_ASSERT(keyspace_item_idle_ms(keyspace, item, now_ms) <= 1000);
    }
    forward_lab_close();
}
