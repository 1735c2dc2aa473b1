/* test_lend.c -- commands on lent values do what they do in one keyspace, or nothing. */
#include <stdio.h>
#include <stdlib.h>

#include "command/acl/acl_users.h"
#include "kv/keyspace/keyspace_limits.h"
#include "kv/keyspace/keyspace_slots.h"
#include "replica/lend/lend_shard.h"
#include "replica/shard/shards_internal.h"
#include "unit/replica/lend_lab.h"

#define EXPECT(text, expected) CU_ASSERT_STRING_EQUAL(text, expected)
#define EVENTS(shard) ((const char *)buf_slice(&lend_lab.events[shard]).bytes)
/* Words have single spaces between them, so scripts have tabs. */
#define ADD_TO_BOTH "redis.call('INCR',KEYS[1])return\tredis.call('INCRBY',KEYS[2],ARGV[1])"

static void open_with_all_types(void)
{
    static const char *const commands[] = {
        "SET aint 42 PX 5000",
        "SET braw text",
        "APPEND braw more",
        "SET cshort text EX 70",
        "RPUSH alist 3 1 2",
        "RPUSH blist x",
        "SADD aints 1 2 3",
        "SADD bset 2 3 x y",
        "SADD cset 3 y z",
        "ZADD azset 1 x 2 y 3 3",
        "ZADD bzset 5 y 1.5 w",
        "HSET ahash f 1 g 2 h 3",
        "HPEXPIRE ahash 9000 FIELDS 1 g",
        "PEXPIRE ahash 99000",
        "PFADD ahll p q r",
        "PFADD bhll r s",
        "GEOADD ageo 13.36 38.11 palermo 15.08 37.5 catania",
        "XADD astream 1-1 f v",
        "XADD astream 2-1 f w",
        "XGROUP CREATE astream group 0",
        "XREADGROUP GROUP group reader COUNT 1 STREAMS astream >",
        "XADD bstream 5-1 f v",
        "XGROUP CREATE bstream group 0",
    };
    lend_lab_open();
    for (size_t i = 0; i < COUNT(commands); i++) {
        lend_lab_prepare(commands[i]);
    }
    static const char large[] =
        "EVAL for\ti=1,700\tdo\tredis.call('SADD','abig','m'..i)redis.call('ZADD','abigz',i,i)"
        "redis.call('HSET','abigh',i,i)redis.call('RPUSH','abigl',i)end 0";
    (void)lend_lab_ask(0, large);
    (void)lend_lab_ask(LEND_WHOLE, large);
}

UNIT_TEST(replica_lend, renames_and_copies_every_type)
{
    static const char *const keys[] = {"aint",  "braw",  "cshort", "alist",   "aints",
                                       "bset",  "azset", "ahash",  "ahll",    "abig",
                                       "abigz", "abigh", "abigl",  "astream", "amissing"};
    open_with_all_types();
    for (size_t i = 0; i < COUNT(keys); i++) {
        char list[64];
        char command[128];
        (void)snprintf(list, sizeof(list), "%s bcopy@3!", keys[i]);
        (void)snprintf(command, sizeof(command), "COPY %s bcopy DB 3 REPLACE", keys[i]);
        lend_lab_compare(list, command);
        CU_ASSERT_FALSE(lend_lab.has_effects[2]);
        (void)snprintf(list, sizeof(list), "%s cnew!", keys[i]);
        (void)snprintf(command, sizeof(command), "RENAME %s cnew", keys[i]);
        lend_lab_compare(list, command);
    }
    lend_lab_close();
}

UNIT_TEST(replica_lend, does_what_one_keyspace_does)
{
    static const char *const rows[][2] = {
        {"aint! bnew!", "MSETNX aint 1 bnew 2"},
        {"anew! bnew! anew!", "MSETNX anew 1 bnew 2 anew 3"},
        {"alist braw!", "RENAMENX alist braw"},
        {"alist blist", "LMOVE alist blist LEFT RIGHT"},
        {"alist braw", "RPOPLPUSH alist braw"},
        {"cnone blist alist", "BLPOP cnone blist alist 0"},
        {"cnone blist", "LMPOP 2 cnone blist LEFT COUNT 5"},
        {"cnone bzset", "BZPOPMIN cnone bzset 0"},
        {"aints bset", "SMOVE aints bset 1"},
        {"aints bset cset", "SINTER aints bset cset"},
        {"aints abig cunion!", "SUNIONSTORE cunion aints abig"},
        {"bset! bset cset", "SDIFFSTORE bset bset cset"},
        {"cunion! aints bnone", "SINTERSTORE cunion aints bnone"},
        {"cz! azset bzset bset", "ZUNIONSTORE cz 3 azset bzset bset WEIGHTS 1 2 3"},
        {"cz! abigz", "ZRANGESTORE cz abigz 0 200"},
        {"cshort! aint braw", "BITOP XOR cshort aint braw"},
        {"chll ahll bhll", "PFMERGE chll ahll bhll ; PFCOUNT ahll bhll"},
        {"ageo bgeo!", "GEOSEARCHSTORE bgeo ageo FROMLONLAT 15 37 BYRADIUS 200 km"},
        {"abigl bgeo!", "SORT abigl LIMIT 0 9 DESC STORE bgeo"},
        {"aint braw", "LCS aint braw"},
        {"astream bstream", "XREAD STREAMS astream bstream 0 0"},
        {"astream bstream", "XREADGROUP GROUP group other STREAMS astream bstream > >"},
        {"astream bstream",
         "XADD bstream * f v ; XACK astream group 1-1 ; XGROUP DESTROY bstream group"},
        {"aint! bx@2 bx", "SET aint 7 KEEPTTL ; SELECT 2 ; INCR bx ; SELECT 0 ; SET bx 1 PX 50"},
        {"bx bx@4 aint", "MOVE bx 4 ; PEXPIRE aint 0 ; PUBLISH news text"},
        {"ahash bset", "HPEXPIRE ahash 70 FIELDS 1 f ; HPTTL ahash FIELDS 2 f g ; SPOP bset 9"},
        {"an bn", "EVAL " ADD_TO_BOTH " 2 an bn 5"},
        {"an braw", "EVAL " ADD_TO_BOTH " 2 an braw 5"},
        {"an bn", "EVAL_RO return\tredis.call('MGET',KEYS[1],KEYS[2]) 2 an bn"},
        {"an bn", "EVAL_RO " ADD_TO_BOTH " 2 an bn 5"},
        {"an bn", "EVAL redis.call('SET','bn',math.random(1))redis.call('PUBLISH','c','m')"
                  "redis.call('SPUBLISH','b{bn}','m') 2 an bn"},
        {"an bn", "EVAL return\t( 2 an bn"},
    };
    open_with_all_types();
    for (size_t i = 0; i < COUNT(rows); i++) {
        lend_lab_compare(rows[i][0], rows[i][1]);
        CU_ASSERT_PTR_NULL(lend_lab.refusal);
    }
    lend_lab_close();
}

UNIT_TEST(replica_lend, has_effects_only_where_keys_change)
{
    open_with_all_types();
    EXPECT(lend_lab_run("aints bset cu!", "SINTERSTORE cu aints bset"), ":2\r\n");
    CU_ASSERT(!lend_lab.has_effects[0] && !lend_lab.has_effects[1] && lend_lab.has_effects[2]);
    EXPECT(EVENTS(2), "0 new cu;0 sinterstore cu;");
    EXPECT(lend_lab_run("anone bnone", "BLPOP anone bnone 0"), "*-1\r\n");
    CU_ASSERT_EQUAL(lend_lab.miss, COMMAND_MISS_EMPTY);
    CU_ASSERT(!lend_lab.has_effects[0] && !lend_lab.has_effects[1]);
    for (int i = 0; i < 2; i++) {
        (void)lend_lab_run("astream bstream",
                           "XREADGROUP GROUP group c STREAMS astream bstream > >");
        CU_ASSERT_EQUAL(lend_lab.has_effects[1], i == 0);
    }
    lend_lab_close();
}

UNIT_TEST(replica_lend, tells_the_change_feed_the_command)
{
    struct change_log changes = {0};
    open_with_all_types();
    keyspace_set_change_log(lend_lab.keyspaces[1], &changes);
    (void)lend_lab_run("an bn", "EVAL " ADD_TO_BOTH " 2 an bn 5");
    CU_ASSERT_EQUAL(changes.cause, COMMAND_INCRBY);
    (void)lend_lab_run("bstream", "XGROUP CREATE bstream second 0");
    CU_ASSERT_EQUAL(changes.cause, COMMAND_XGROUP_CREATE);
    lend_lab_close();
    change_log_deinit(&changes);
}

/* ---- Scripts ---- */

UNIT_TEST(replica_lend, runs_stored_scripts_and_functions)
{
    char command[128];
    lend_lab_open();
    (void)snprintf(command, sizeof(command), "EVALSHA %.40s 2 an bn 5",
                   lend_lab_ask(LEND_WHOLE, "SCRIPT LOAD " ADD_TO_BOTH) + strlen("$40\r\n"));
    EXPECT(lend_lab_ask(LEND_WHOLE, "FUNCTION LOAD `#!lua name=l\nredis.register_function('add',"
                                    "function(KEYS,ARGV)" ADD_TO_BOTH "end)"),
           "$1\r\nl\r\n");
    for (int i = 0; i < 2; i++) {
        lend_lab_compare("an bn", command);
        lend_lab_compare("an bn", "FCALL ADD 2 an bn 1");
    }
    EXPECT(lend_lab_ask(1, "GET bn"), "$2\r\n12\r\n");
    lend_lab_compare("an bn", "FCALL_RO add 2 an bn 1 ; FCALL none 2 an bn ; EVALSHA ff 2 an bn");
    lend_lab_close();
}

UNIT_TEST(replica_lend, gives_scripts_the_time_and_the_conditions)
{
    const char *time = "EVAL return\ttable.concat(redis.call('TIME'),'.') 2 an bn";
    lend_lab_open();
    EXPECT(lend_lab_run("an bn", time), "$12\r\n1700000000.0\r\n");
    EXPECT(lend_lab_run("an bn", time), "$12\r\n1700000000.1\r\n");
    lend_lab_prepare("SET an 1");
    EXPECT(lend_lab_run("an bn", "EVAL return\tredis.call('OBJECT','IDLETIME','an') 2 an bn"),
           ":0\r\n");
    for (uint32_t shard = 0; shard < 2; shard++) {
        lend_lab.is_full[shard] = true;
        CU_ASSERT(unit_begins(lend_lab_run("an bn", "EVAL " ADD_TO_BOTH " 2 an bn 5"), "-OOM "));
        lend_lab.is_full[shard] = false;
    }
    lend_lab.user = acl_users_nobody();
    CU_ASSERT(unit_begins(lend_lab_run("an bn", "RENAME an bn"), "-NOPERM "));
    CU_ASSERT(!lend_lab.has_effects[0] && !lend_lab.has_effects[1] && lend_lab.refusal == NULL);
    lend_lab_close();
}

UNIT_TEST(replica_lend, uses_the_limits_of_the_cluster)
{
    lend_lab_open();
    struct container_limits limits = container_limits_default;
    limits.hash_fields_max = 1;
    keyspace_set_limits(lone->keyspace, &limits);
    EXPECT(lend_lab_run("bh", "HSET bh f 1 g 2"), ":2\r\n");
    EXPECT(lend_lab_ask(1, "OBJECT ENCODING bh"), "$9\r\nhashtable\r\n");
    lend_lab_close();
}

UNIT_TEST(replica_lend, only_the_leader_of_an_entry_relays_its_messages)
{
    const char *publish = "EVAL redis.call('PUBLISH','news','text') 2 an bn";
    lend_lab_open();
    enum shard_standing standing = lone->shards->state.standing;
    lone_lead();
    lone->shards->state.standing = SHARD_MEMBER;
    (void)lend_lab_run("an bn", publish);
    CU_ASSERT(slice_equals(buf_slice(&lone->shards->published), SLICE_LITERAL("\4news\4text")));
    buf_truncate(&lone->shards->published, 0);
    lone->applied_term--; /* the entry is a former leader's */
    (void)lend_lab_run("an bn", publish);
    lone->applied_term++;
    lone->status.role = RAFT_FOLLOWER;
    (void)lend_lab_run("an bn", publish);
    CU_ASSERT_EQUAL(buf_size(&lone->shards->published), 0);
    EXPECT(EVENTS(0), "0 text news;");
    lone->shards->state.standing = standing;
    lend_lab_close();
}

/* ---- Refusals ---- */

#define AFTER_A_WRITE(script) "EVAL redis.call('SET','an',1)" script " 2 an bn"

UNIT_TEST(replica_lend, changes_nothing_where_older_shards_would_need_a_round)
{
    static const char *const rows[][2] = {
        {"an bn", AFTER_A_WRITE("redis.pcall('GET','braw')")},
        {"an bn", AFTER_A_WRITE("redis.call('SELECT',1)redis.call('DEL','bn')")},
        {"an bn", AFTER_A_WRITE("redis.call('MOVE','an',1)")},
        {"an bn", AFTER_A_WRITE("redis.call('SPUBLISH','other','m')")},
        {"an bn braw!", AFTER_A_WRITE("redis.call('GET','braw')")},
        {"an braw!", "SET an 1 ; APPEND braw x"},
        {"braw! an!", "RENAME braw an"},
        {"alist bn!", "SORT alist BY c* STORE bn"},
        {"an bn", AFTER_A_WRITE("redis.call('KEYS','*')")},
        {"an bn", AFTER_A_WRITE("redis.call('FLUSHALL')")},
    };
    open_with_all_types();
    lend_lab.lacks_rounds = true;
    for (size_t i = 0; i < COUNT(rows); i++) {
        CU_ASSERT(unit_begins(lend_lab_run(rows[i][0], rows[i][1]), "CROSSSLOT "));
        CU_ASSERT(!lend_lab.has_effects[0] && !lend_lab.has_effects[1]);
    }
    lend_lab_compare("alist bn!", "RENAME alist bn");
    lend_lab_close();
}

UNIT_TEST(replica_lend, a_transaction_cannot_change_users)
{
    lend_lab_open();
    CU_ASSERT(unit_begins(lend_lab_run("an bn", "SET an 1 ; ACL SETUSER eve on"), "ERR "));
    CU_ASSERT(!lend_lab.has_effects[0] && !lend_lab.has_effects[1]);
    CU_ASSERT_PTR_NULL(acl_users_find(lone->users, SLICE_LITERAL("eve")));
    lend_lab_close();
}

static bool lends(const char *keys, struct buf *values)
{
    struct buf list = {0};
    lend_lab_list(keys, LEND_WHOLE, &list);
    buf_truncate(values, 0);
    bool fits =
        lend_values(&(struct lend_source){.keyspace = lone->keyspace}, buf_slice(&list), values);
    buf_deinit(&list);
    return fits;
}

UNIT_TEST(replica_lend, lends_one_megabyte_at_most_to_older_nodes)
{
    struct buf values = {0};
    lend_lab_open();
    (void)lend_lab_ask(LEND_WHOLE, "SETRANGE a1 600000 x ; COPY a1 a2 ; SETRANGE a3 9000000 x");
    CU_ASSERT(lends("a1 a1! a1", &values) && buf_size(&values) > 600000);
    CU_ASSERT(lends("a1 a1!", &values) && buf_size(&values) > 600000);
    CU_ASSERT(!lends("a1 a2", &values) && buf_size(&values) == 0);
    CU_ASSERT(!lends("a3", &values) && buf_size(&values) == 0);
    CU_ASSERT(lends("a1! a2! a3!", &values) && buf_size(&values) < 100);
    buf_deinit(&values);
    lend_lab_close();
}

UNIT_TEST(replica_lend, survives_damaged_values_and_effects)
{
    struct buf list = {0};
    struct buf values = {0};
    struct buf effects = {0};
    open_with_all_types();
    lend_lab_list("aint ahash astream", LEND_WHOLE, &list);
    CU_ASSERT(lends("aint ahash astream", &values));
    uint32_t refused = 0;
    for (size_t i = 0; i < buf_size(&values); i++) {
        struct lend_scratch *scratch = lend_begin(lone, &(struct lend_setup){.has_rounds = false});
        values.bytes[i] ^= 0xc1;
        refused += !lend_take(
            scratch, &(struct lent_values){.keys = buf_slice(&list), .values = buf_slice(&values)});
        values.bytes[i] ^= 0xc1;
        lend_end(scratch);
    }
    CU_ASSERT(refused > 0);
    bytes_put_u64(&effects, 0);
    bytes_put_varint(&effects, 0);
    bytes_put_slice(&effects, SLICE_LITERAL("\3set\2\1\0"));
    ASSERT_LOGS((void)lend_apply(lone, buf_slice(&effects)), "malformed", 1);
    buf_deinit(&list);
    buf_deinit(&values);
    buf_deinit(&effects);
    lend_lab_close();
}

/* ---- Clocks ---- */

/* Shard b's time of day is so much later than the home's, and its log clock has an epoch. */
static void open_with_skew(int64_t skew_ms)
{
    enum { EPOCH_MS = 5000000 };
    lend_lab_open();
    keyspace_set_settings(lend_lab.keyspaces[1], keyspace_level(lone->keyspace), EPOCH_MS);
    keyspace_rewind_clock(lend_lab.keyspaces[1], LONE_WALL_MS + EPOCH_MS + skew_ms);
}

UNIT_TEST(replica_lend, keeps_times_of_day_if_clocks_agree)
{
    for (int64_t skew_ms = -100; skew_ms <= 100; skew_ms += 100) {
        open_with_skew(skew_ms);
        (void)lend_lab_ask(1, "SET b1 v PXAT 1700000009000");
        (void)lend_lab_run("b1 c1!", "RENAME b1 c1");
        EXPECT(lend_lab_ask(2, "PEXPIRETIME c1"), ":1700000009000\r\n");
        (void)lend_lab_run("b1! c1", "RENAME c1 b1");
        EXPECT(lend_lab_ask(1, "PEXPIRETIME b1"), ":1700000009000\r\n");
        lend_lab_close();
    }
}

UNIT_TEST(replica_lend, keeps_lifetimes_if_clocks_differ)
{
    for (int64_t skew_ms = -60000; skew_ms <= 60000; skew_ms += 120000) {
        open_with_skew(skew_ms);
        (void)lend_lab_ask(1, "HSET b1 f v g w ; PEXPIRE b1 900 ; HPEXPIRE b1 70 FIELDS 1 f");
        (void)lend_lab_run("b1 b2 c1!", "COPY b1 c1 ; HSET b1 h x ; SET b2 v PX 30");
        EXPECT(lend_lab_ask(2, "PTTL c1 ; HPTTL c1 FIELDS 1 f"), ":900\r\n*1\r\n:70\r\n");
        EXPECT(lend_lab_ask(1, "PTTL b1 ; HPTTL b1 FIELDS 1 f ; PTTL b2"),
               ":900\r\n*1\r\n:70\r\n:30\r\n");
        (void)lend_lab_ask(2, "SETRANGE clarge 300000 x ; PEXPIRE clarge 800");
        (void)lend_lab_run("clarge blarge!", "RENAME clarge blarge");
        EXPECT(lend_lab_ask(1, "PTTL blarge"), ":800\r\n");
        lend_lab_close();
    }
}

UNIT_TEST(replica_lend, a_slow_answer_shortens_no_lifetime)
{
    open_with_skew(0);
    lend_lab.slow_ms = 600;
    (void)lend_lab_ask(1, "SET b1 v PXAT 1700000009000");
    (void)lend_lab_run("b1 c1!", "RENAME b1 c1");
    EXPECT(lend_lab_ask(2, "PEXPIRETIME c1"), ":1700000009000\r\n");
    lend_lab_close();

    open_with_skew(60000);
    lend_lab.slow_ms = 600;
    (void)lend_lab_ask(1, "SET b1 v PX 9000 ; SET b2 v PX 9000");
    (void)lend_lab_run("b1 b2 c1!", "RENAME b1 c1 ; APPEND b2 w");
    CU_ASSERT(strtol(lend_lab_ask(2, "PTTL c1") + 1, NULL, 10) >= 9000);
    EXPECT(lend_lab_ask(1, "PTTL b2"), ":9000\r\n");
    lend_lab_close();
}

UNIT_TEST(replica_lend, keeps_alive_what_was_lent_alive)
{
    open_with_skew(-50);
    (void)lend_lab_ask(1, "SET b1 v PX 50 ; HSET b2 f v g w ; HPEXPIRE b2 5 FIELDS 1 f");
    EXPECT(lend_lab_run("b1", "PTTL b1"), ":1\r\n");
    EXPECT(lend_lab_run("b2", "HLEN b2"), ":2\r\n");
    struct keyspace *keyspace = lend_lab.keyspaces[1];
    keyspace_pause_expiry(keyspace, keyspace_clock(keyspace) + 9000);
    keyspace_set_clock(keyspace, keyspace_clock(keyspace) + 5000);
    EXPECT(lend_lab_run("b1 b2", "APPEND b1 w ; HLEN b2"), ":2\r\n:2\r\n");
    EXPECT(lend_lab_ask(1, "GET b1"), "$2\r\nvw\r\n");
    lend_lab_close();
}

UNIT_TEST(replica_lend, does_not_revive_what_is_due)
{
    open_with_skew(0);
    (void)lend_lab_ask(1, "SET b1 v PX 5 ; HSET b2 f v g w ; HPEXPIRE b2 5 FIELDS 1 f");
    keyspace_set_clock(lend_lab.keyspaces[1], keyspace_clock(lend_lab.keyspaces[1]) + 50);
    EXPECT(lend_lab_run("b1 b2", "APPEND b1 w ; HKEYS b2"), ":1\r\n*1\r\n$1\r\ng\r\n");
    EXPECT(EVENTS(1), "0 expired b1;0 new b1;0 append b1;");
    lend_lab_close();
}
