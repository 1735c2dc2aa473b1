/* test_lend_traces.c -- what a command across shards leaves beside values and replies. */
#include <stdio.h>

#include "kv/keyspace/keyspace_peek.h"
#include "unit/replica/lend_lab.h"

#define EXPECT(text, expected) CU_ASSERT_STRING_EQUAL(text, expected)

static const struct item *find(uint32_t shard, const char *key)
{
    const struct item *item = keyspace_peek(lend_lab.keyspaces[shard], 0, slice_of_string(key));
    CU_ASSERT_PTR_NOT_NULL_FATAL(item);
    return item;
}

static void advance(int64_t ms)
{
    for (uint32_t i = 0; i <= LEND_SHARDS; i++) {
        keyspace_set_clock(lend_lab.keyspaces[i], keyspace_clock(lend_lab.keyspaces[i]) + ms);
    }
    lone->wall_ms += ms;
}

UNIT_TEST(replica_lend_traces, commands_on_groups_are_seen_by_no_watch_and_lose_no_change)
{
    static const char *const commands[] = {"XREADGROUP GROUP g c STREAMS bx >",
                                           "XREADGROUP GROUP g c STREAMS bx >",
                                           "XREADGROUP GROUP g c STREAMS cx bx > >",
                                           "XREADGROUP GROUP g c STREAMS cx bx > >",
                                           "XCLAIM bx g d 0 1-1 ; XPENDING bx g",
                                           "XAUTOCLAIM bx g e 0 0",
                                           "XACK bx g 1-1 ; XINFO CONSUMERS bx g",
                                           "XGROUP CREATECONSUMER bx g f",
                                           "XGROUP DELCONSUMER bx g f",
                                           "XGROUP SETID bx g 0",
                                           "XGROUP SETID bx g 0",
                                           "XGROUP CREATE bx h 0 ; XGROUP DESTROY bx h",
                                           "XSETID bx 5-5"};
    lend_lab_open();
    lend_lab_prepare("XADD bx 1-1 f v");
    lend_lab_prepare("XGROUP CREATE bx g 0");
    lend_lab_prepare("XGROUP CREATE cx g 0 MKSTREAM");
    const uint64_t index = keyspace_item_modified_index(find(1, "bx"));
    keyspace_set_applied_index(lend_lab.keyspaces[1], index + 1);
    for (size_t i = 0; i < sizeof(commands) / sizeof(commands[0]); i++) {
        advance(1000);
        lend_lab_compare("bx cx", commands[i]);
        lend_lab_compare("bx cx", "XINFO CONSUMERS bx g ; XINFO CONSUMERS cx g");
        CU_ASSERT_EQUAL(keyspace_item_modified_index(find(1, "bx")), index);
    }
    lend_lab_compare("bx by", "XACK bx g 1-1 ; XADD bx 6-6 f v ; XGROUP CREATE by g 0 MKSTREAM ; "
                              "DBSIZE ; XADD by 1-1 f v ; XREADGROUP GROUP g c STREAMS bx by > > ; "
                              "XADD bx 7-7 f v ; XACK bx g 6-6");
    lend_lab_close();
}

UNIT_TEST(replica_lend_traces, a_key_keeps_its_lfu_counter_when_it_is_renamed)
{
    static const char *const values[] = {"SET b v", "SETRANGE b 9999 v", "SETRANGE b 1999999 v"};
    lend_lab_open();
    for (uint32_t i = 0; i <= LEND_SHARDS; i++) {
        keyspace_set_access(lend_lab.keyspaces[i], &(struct keyspace_access){true, 1000000, 0});
    }
    for (size_t i = 0; i < sizeof(values) / sizeof(values[0]); i++) {
        (void)lend_lab_ask(1, values[i]);
        keyspace_set_frequency(lend_lab.keyspaces[1], 0, SLICE_LITERAL("b"), 200);
        EXPECT(lend_lab_run("b", "OBJECT FREQ b"), ":200\r\n");
        EXPECT(lend_lab_run("b c!", "RENAME b c"), "+OK\r\n");
        CU_ASSERT(keyspace_item_frequency(lend_lab.keyspaces[2], find(2, "c"), LONE_WALL_MS) >=
                  200);
        EXPECT(lend_lab_ask(2, "DEL c"), ":1\r\n");
    }
    lend_lab_close();
}

/* With a factor of 0, every use raises the counter. */
UNIT_TEST(replica_lend_traces, every_use_of_a_lent_key_counts_as_on_one_shard)
{
    static const char *const keys[] = {"a", "b", "c", "cnew"};
    lend_lab_open();
    lone->options.memory.lfu_log_factor = 0;
    for (uint32_t i = 0; i <= LEND_SHARDS; i++) {
        keyspace_set_access(lend_lab.keyspaces[i], &(struct keyspace_access){true, 0, 0});
    }
    lend_lab_prepare("SET a 1");
    lend_lab_prepare("SET b c");
    lend_lab_prepare("SET c 1");
    lend_lab_compare("a b", "EVAL for\ti=1,20\tdo\tredis.call('INCR','a')redis.call('INCR','cnew')"
                            "redis.call('GET',redis.call('GET','b'))end 0");
    for (size_t i = 0; i < sizeof(keys) / sizeof(keys[0]); i++) {
        const uint32_t shard = (uint32_t)(keys[i][0] - 'a');
        const uint8_t whole = keyspace_item_frequency(lend_lab.keyspaces[LEND_WHOLE],
                                                      find(LEND_WHOLE, keys[i]), LONE_WALL_MS);
        CU_ASSERT(whole >= 20);
        CU_ASSERT_EQUAL(
            keyspace_item_frequency(lend_lab.keyspaces[shard], find(shard, keys[i]), LONE_WALL_MS),
            whole);
    }
    lend_lab_close();
}

UNIT_TEST(replica_lend_traces, a_lent_key_has_its_idle_time)
{
    lend_lab_open();
    lend_lab_prepare("SET b v");
    lend_lab_prepare("SETRANGE c 9999 v");
    advance(7000);
    EXPECT(lend_lab_run("b c", "OBJECT IDLETIME b ; OBJECT IDLETIME c"), ":7\r\n:7\r\n");
    CU_ASSERT_EQUAL(lend_lab.rounds, 0);
    lend_lab_close();
}

UNIT_TEST(replica_lend_traces, the_expiry_of_a_field_is_announced_although_its_hash_is_replaced)
{
    lend_lab_open();
    lend_lab_prepare("HSET b f 1 g 2");
    lend_lab_prepare("HPEXPIRE b 500 FIELDS 1 f");
    advance(1000);
    EXPECT(lend_lab_run("b", "HSET b h 3"), ":1\r\n");
    EXPECT((const char *)buf_slice(&lend_lab.events[1]).bytes, "0 hexpired b;0 hset b;");
    lend_lab_close();
}
