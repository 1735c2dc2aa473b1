/* test_lend_listed.c -- scripts that list keys, and then read or delete them. */
#include <stdio.h>

#include "base/level.h"
#include "command/meter.h"
#include "kv/value.h"
#include "unit/replica/lend_lab.h"

#define EXPECT(text, expected) CU_ASSERT_STRING_EQUAL(text, expected)

/* Each shard gets so many keys, such as a:1 with the value 1. */
static void open_filled(uint32_t count)
{
    char command[128];
    lend_lab_open();
    for (uint32_t shard = 0; shard < LEND_SHARDS; shard++) {
        (void)snprintf(command, sizeof(command),
                       "EVAL for\ti=1,%u\tdo\tredis.call('SET','%c:'..i,i)end 0", count,
                       'a' + shard);
        (void)lend_lab_ask(shard, command);
        (void)lend_lab_ask(LEND_WHOLE, command);
    }
}

/* Runs Lua for each key k that SCAN returns, and returns n. */
static const char *for_each_key(const char *before, const char *body)
{
    char command[512];
    (void)snprintf(command, sizeof(command),
                   "EVAL local\tc,n,r='0',0,redis.call\t%s\trepeat\tlocal\tp=r('SCAN',c)c=p[1]"
                   "for\t_,k\tin\tipairs(p[2])do\t%s\tend\tuntil\tc=='0'return\tn 0",
                   before, body);
    return lend_lab_run("", command);
}

UNIT_TEST(replica_lend_listed, a_loop_deletes_many_keys_in_few_passes_and_lends_none)
{
    open_filled(40000);
    EXPECT(for_each_key("", "n=n+r('DEL',k)"), ":120000\r\n");
    CU_ASSERT(lend_lab.passes <= 6);
    CU_ASSERT_EQUAL(lend_lab.lent_keys, 0);
    CU_ASSERT(lend_lab.effects_bytes < UINT64_C(120000) * 10);
    for (uint32_t shard = 0; shard < LEND_SHARDS; shard++) {
        EXPECT(lend_lab_ask(shard, "DBSIZE"), ":0\r\n");
    }
    lend_lab_close();
}

UNIT_TEST(replica_lend_listed, a_loop_reads_many_keys_in_few_passes_and_lends_none)
{
    open_filled(12000);
    EXPECT(for_each_key("", "if\tr('TYPE',k).ok=='string'then\tn=n+r('GET',k)+r('TTL',k)end"),
           ":215982000\r\n");
    CU_ASSERT(lend_lab.passes <= 12);
    CU_ASSERT_EQUAL(lend_lab.lent_keys, 0);
    lend_lab_close();
}

UNIT_TEST(replica_lend_listed, a_loop_that_fails_for_an_absent_key_takes_few_passes)
{
    static const char *const loops[][2] = {
        {"n=n+r('GETDEL',k)", ":1501500\r\n"},
        {"n=n+r('GETSET',k,0)", ":1501500\r\n"},
        {"if\tk:sub(2,2)==':'then\tr('RENAME',k,'n'..k)n=n+1\tend", ":3000\r\n"}};
    for (size_t i = 0; i < sizeof(loops) / sizeof(loops[0]); i++) {
        open_filled(1000);
        EXPECT(for_each_key("", loops[i][0]), loops[i][1]);
        CU_ASSERT(lend_lab.passes <= 40);
        lend_lab_close();
    }
}

UNIT_TEST(replica_lend_listed, a_loop_sees_the_writes_before_it_and_the_deletions_in_it)
{
    open_filled(1000);
    EXPECT(for_each_key("for\ti=1,500\tdo\tr('SET','b+'..i,1)end\t"
                        "r('DEL',unpack(r('KEYS','a:*')))",
                        "n=n+1"),
           ":2500\r\n");
    /* Only the first page may have keys that its first step deletes. */
    EXPECT(for_each_key("local\tfirst", "if\tnot\tfirst\tthen\tfirst=p\t"
                                        "r('DEL',unpack(r('KEYS','c:*')))end\t"
                                        "n=n+(p~=first\tand\tk:sub(1,1)=='c'and\t1\tor\t0)"),
           ":0\r\n");
    lend_lab_close();
}

#define SORTED_KEYS(pattern)                                                                       \
    "EVAL local\tr=redis.call\tlocal\tk=r('KEYS','" pattern "')table.sort(k)"

UNIT_TEST(replica_lend_listed, replies_and_events_are_those_of_one_shard)
{
    static const char *const scripts[] = {
        SORTED_KEYS("*:1") "return{r('DEL',k[1],'bnone',k[2],k[1]),r('DEL',k[2]),r('DBSIZE')} 0",
        SORTED_KEYS("*:2") "r('DEL',k[1])return{r('GET',k[1]),r('MGET',unpack(k))} 0",
        SORTED_KEYS(
            "*:3") "r('UNLINK',k[2])r('SET',k[2],'new')r('DEL',k[3])return(r('GET',k[2])) 0",
        SORTED_KEYS("a:[456]") "r('DEL',k[1])r('INCR','an')r('UNLINK',k[2])r('DEL',k[3]) 0",
        SORTED_KEYS("*:7") "r('DEL',k[1])return#r('KEYS','*:7') 0",
        SORTED_KEYS("*:8") "r('SELECT',1)return(r('DEL',unpack(k))) 0",
        SORTED_KEYS("*:9") "r('DEL',k[1])r('SWAPDB',0,1)r('SELECT',1)k=r('KEYS','b:9')"
                           "return{r('GET',k[1]),r('SWAPDB',0,1)} 0",
        SORTED_KEYS("*:10") "r('FLUSHALL')return{r('DEL',k[1]),r('GET',k[2])} 0"};
    open_filled(10);
    for (size_t i = 0; i < sizeof(scripts) / sizeof(scripts[0]); i++) {
        lend_lab_compare("", scripts[i]);
    }
    lend_lab_close();
}

/* Describes the replies and the steps of KEYS in a script. */
static void list_keys(struct keyspace *keyspace, uint32_t level, struct buf *out)
{
    static const char *const patterns[] = {"*", "k1*", "?[12]0", "k\\7", "k5", "none", ""};
    keyspace_set_settings(keyspace, level, 0);
    for (size_t i = 0; i < sizeof(patterns) / sizeof(patterns[0]); i++) {
        const struct slice words[] = {SLICE_LITERAL("keys"), slice_of_string(patterns[i])};
        struct meter meter;
        replica_meter_read(lone, &meter);
        command_run(&(struct command_context){.command = command_by_id(COMMAND_KEYS),
                                              .keyspace = keyspace,
                                              .arguments = words,
                                              .arguments_count = 2,
                                              .reply = &(struct reply){.out = out},
                                              .meter = &meter,
                                              .is_in_script = true});
        bytes_put_u64(out, meter.steps);
    }
}

UNIT_TEST(replica_lend_listed, keys_in_a_script_has_the_order_and_the_price_of_level_5)
{
    lend_lab_open();
    struct keyspace *keyspace = keyspace_create(1);
    const struct value value = value_of_integer(0);
    struct buf seen[2] = {{0}};
    for (int i = 0; i < 18000; i++) {
        char name[16];
        (void)snprintf(name, sizeof(name), "k%d", i);
        keyspace_set(keyspace, 0, slice_of_string(name), &value, KEYSPACE_NEVER);
    }
    list_keys(keyspace, LEVEL_UNDO, &seen[0]);
    list_keys(keyspace, LEVEL_EXACT_LENDING, &seen[1]);
    CU_ASSERT(slice_equals(buf_slice(&seen[0]), buf_slice(&seen[1])));
    buf_deinit(&seen[0]);
    buf_deinit(&seen[1]);
    keyspace_destroy(keyspace);
    lend_lab_close();
}
