/* test_lend_rounds.c -- undeclared keys and large values: the results, and the rounds they cost. */
#include <stdio.h>
#include <stdlib.h>

#include "kv/keyspace/keyspace_limits.h"
#include "unit/replica/lend_lab.h"

#define EXPECT(text, expected) CU_ASSERT_STRING_EQUAL(text, expected)

/* Gives a shard a large value of each type. Their names are its letter and L, H, S, Z, X or T. */
static void fill(uint32_t shard, uint32_t count)
{
    char command[1024];
    (void)snprintf(command, sizeof(command),
                   "EVAL local\tp=ARGV[1]for\ti=1,%u\tdo\tlocal\tv=('v'):rep(40)..i\t"
                   "redis.call('RPUSH',p..'L',v)redis.call('HSET',p..'H','f'..i,v)"
                   "redis.call('SADD',p..'S','m'..i)redis.call('ZADD',p..'Z',i,'m'..i)"
                   "redis.call('XADD',p..'X',i..'-1','f',v)redis.call('APPEND',p..'T',v)end\t"
                   "redis.call('XGROUP','CREATE',p..'X','g',0)redis.call('HPEXPIRE',p..'H',9000,'"
                   "FIELDS',1,'f2')"
                   "redis.call('XREADGROUP','GROUP','g','c','COUNT',9,'STREAMS',p..'X','>')"
                   "redis.call('PEXPIRE',p..'Z',99000) 0 %c",
                   count, 'a' + shard);
    EXPECT(lend_lab_ask(shard, command), "$-1\r\n");
    EXPECT(lend_lab_ask(LEND_WHOLE, command), "$-1\r\n");
}

static void open_filled(uint32_t count)
{
    lend_lab_open();
    for (uint32_t shard = 0; shard < LEND_SHARDS; shard++) {
        fill(shard, count);
    }
}

static void expect_rounds(const char *keys, const char *commands, uint32_t rounds)
{
    lend_lab_compare(keys, commands);
    if (lend_lab.rounds != rounds) {
        printf("\n%s\n  took %u rounds\n", commands, lend_lab.rounds);
        CU_FAIL("the number of rounds is wrong");
    }
}

UNIT_TEST(replica_lend_rounds, the_ends_of_a_long_list_need_no_round)
{
    open_filled(300);
    expect_rounds("aL bL", "RPOPLPUSH aL bL ; LMOVE bL bL LEFT RIGHT ; LLEN aL", 0);
    expect_rounds("aL bL", "EVAL return\tredis.call('LPUSH','bL',redis.call('LPOP','aL')) 0", 0);
    expect_rounds("aL cnew", "LMOVE aL cnew RIGHT LEFT ; DEL aL ; EXISTS aL", 0);
    lend_lab_close();
}

UNIT_TEST(replica_lend_rounds, commands_that_ignore_a_large_value_need_no_round)
{
    open_filled(300);
    expect_rounds("aH bZ", "EXISTS aH bZ ; TTL bZ ; PTTL bZ", 0);
    expect_rounds("aH bZ", "DEL aH bZ", 0);
    expect_rounds("aZ bH", "UNLINK aZ bH", 0);
    lend_lab_close();
}

UNIT_TEST(replica_lend_rounds, independent_calls_share_one_round)
{
    open_filled(300);
    expect_rounds("", "EVAL for\ti=1,500\tdo\tredis.call('INCR',(i%2==0\tand'b'or'c')..i)end 0", 1);
    expect_rounds("aH bZ cX", "HSET aH f 1 ; ZADD bZ 0 m ; XADD cX * f v ; HGET aH f ; ZCARD bZ",
                  1);
    expect_rounds("", "HSET aH g 1 ; ZPOPMIN bZ", 2);
    CU_ASSERT_FALSE(lend_lab.has_locked_all);
    lend_lab_close();
}

UNIT_TEST(replica_lend_rounds, a_long_chain_of_dependent_calls_takes_few_rounds)
{
    open_filled(2000);
    lend_lab_compare("aL", "EVAL while\ttrue\tdo\tlocal\tv=redis.call('RPOP','aL')"
                           "if\tnot\tv\tthen\tbreak\tend\tredis.call('SADD','bS',v)end 0");
    CU_ASSERT(lend_lab.rounds < 20);
    lend_lab_close();
}

UNIT_TEST(replica_lend_rounds, a_loop_over_numbered_keys_takes_few_rounds)
{
    lend_lab_open();
    lend_lab_compare("", "EVAL for\ti=1,3000\tdo\tredis.call('SET','b'..i,i)end 0");
    lend_lab_compare("",
                     "EVAL local\tn=1\twhile\tredis.call('GET','b'..n)do\tn=n+1\tend\treturn\tn 0");
    CU_ASSERT(lend_lab.rounds < 12);
    lend_lab_close();
}

UNIT_TEST(replica_lend_rounds, a_guess_neither_loops_nor_locks_all_shards)
{
    open_filled(300);
    expect_rounds("", "EVAL while\tredis.call('EXISTS','bL')==0\tdo\tend 0", 1);
    expect_rounds("", "EVAL if\tredis.call('EXISTS','bL')==0\tthen\twhile\t1\tdo\tend\tend 0", 1);
    expect_rounds("", "EVAL if\tredis.call('EXISTS','bL')==0\tthen\tredis.call('FLUSHALL')end 0",
                  1);
    CU_ASSERT_FALSE(lend_lab.has_locked_all);
    lend_lab_close();
}

UNIT_TEST(replica_lend_rounds, values_of_many_pieces_move_between_shards)
{
    lend_lab_open();
    fill(0, 30000);
    for (const char *type = "LHSZXT"; *type != '\0'; type++) {
        char command[128];
        (void)snprintf(command, sizeof(command), "RENAME a%c b%c ; DBSIZE ; COPY b%c c%c", *type,
                       *type, *type, *type);
        lend_lab_compare("", command);
        CU_ASSERT(lend_lab.rounds > 5);
    }
    lend_lab_close();
}

UNIT_TEST(replica_lend_rounds, a_budget_undoes_a_script_but_its_own_error_does_not)
{
    open_filled(300);
    struct budgets budgets = *keyspace_budgets(lone->keyspace);
    budgets.steps_max = BUDGET_STEPS_MIN;
    budgets.growth_bytes_max = 1024 * 1024;
    for (uint32_t i = 0; i <= LEND_SHARDS; i++) {
        keyspace_set_budgets(lend_lab.keyspaces[i], &budgets);
    }
#define WRITES "EVAL redis.call('SET','an',1)redis.call('HSET','bH','new',1)"
    static const char *const undone[] = {WRITES "while\t1\tdo\tend 0",
                                         WRITES "redis.call('SETRANGE','cn',9000000,'x') 0",
                                         WRITES "redis.call('SETRANGE','cT',9000000,'x') 0"};
    for (size_t i = 0; i < COUNT(undone); i++) {
        CU_ASSERT(unit_begins(lend_lab_run("", undone[i]), "-"));
        CU_ASSERT(!lend_lab.has_effects[0] && !lend_lab.has_effects[1] && !lend_lab.has_effects[2]);
    }
    (void)lend_lab_run("",
                       "SET b1 1 ; " WRITES "redis.call('SETRANGE','cT',9000000,'x') 0 ; SET b2 1");
    EXPECT(lend_lab_ask(1, "EXISTS b1 b2 ; HEXISTS bH new"), ":2\r\n:0\r\n");
    CU_ASSERT(unit_begins(lend_lab_run("", WRITES "error('mine') 0"), "-"));
    EXPECT(lend_lab_ask(1, "HEXISTS bH new"), ":1\r\n");
    lend_lab_close();
}

UNIT_TEST(replica_lend_rounds, a_random_command_commits_what_its_trial_answered)
{
    open_filled(300);
    EXPECT(lend_lab_run("",
                        "EVAL for\ti=1,20\tdo\tredis.call('SADD','bgot',redis.call('SPOP','aS'))"
                        "redis.call('SADD','cgot',redis.call('SRANDMEMBER','cS'))end 0"),
           "$-1\r\n");
    EXPECT(lend_lab_run("", "SINTERCARD 2 aS bgot ; SCARD aS ; SCARD bgot"),
           ":0\r\n:280\r\n:20\r\n");
    CU_ASSERT(strtol(lend_lab_ask(2, "SCARD cgot") + 1, NULL, 10) > 5);
    lend_lab_close();
}

/* ---- Random transactions ---- */

/* A capital letter after % stands for a large or a small key of that type in any shard, %K for any
 * key, and %n for a number. */
static const char *const patterns[] = {
    "LPUSH %L x%n",
    "RPUSH %L x y",
    "LPOP %L",
    "RPOP %L",
    "RPOP %L %n",
    "LLEN %L",
    "LINDEX %L -1",
    "LRANGE %L 0 3",
    "LTRIM %L %n -2",
    "RPOPLPUSH %L %L",
    "LMOVE %L %K LEFT LEFT",
    "LMPOP 2 %L %L LEFT COUNT 2",
    "BRPOP %K %L 0",
    "HSET %H f%n x",
    "HDEL %H f%n",
    "HGET %H f%n",
    "HLEN %H",
    "HPEXPIRE %H 5000 FIELDS 1 f%n",
    "SADD %S m%n z",
    "SREM %S m%n",
    "SMOVE %S %S m%n",
    "SINTERCARD 2 %S %S",
    "SDIFFSTORE %S %S %S",
    "SUNIONSTORE %K %S %S",
    "ZADD %Z %n m%n",
    "ZPOPMIN %Z",
    "ZMPOP 2 %Z %Z MAX",
    "ZRANGESTORE %Z %Z 0 %n",
    "ZUNIONSTORE %Z 2 %Z %S",
    "ZRANGE %Z 0 2",
    "XADD %X MAXLEN 290 * f v",
    "XLEN %X",
    "XACK %X g %n-1",
    "XREAD COUNT 1 STREAMS %X %X 0 5",
    "XREADGROUP GROUP g c COUNT 2 STREAMS %X %X > >",
    "APPEND %T x",
    "SETRANGE %T %n abc",
    "GETRANGE %T 0 9",
    "SET %T v%n",
    "MSET %T 1 %T 2",
    "MSETNX %T 1 %K 2",
    "STRLEN %T",
    "BITOP OR %T %T %T",
    "MGET %H %L",
    "DEL %K %K",
    "EXISTS %K %K",
    "TYPE %K",
    "RENAME %K %K",
    "RENAME %L %L",
    "RENAMENX %K %K",
    "COPY %K %K",
    "COPY %H %H REPLACE",
    "COPY %K %K DB 1 REPLACE",
    "MOVE %K 1",
    "PEXPIRE %K 7000",
    "PERSIST %K",
    "PTTL %K",
    "DBSIZE",
    "SORT %L ALPHA LIMIT 0 2 GET *",
    "SORT %Z BY nosort GET bH->f1 LIMIT 0 3 STORE %L",
    "SWAPDB 0 1 ; SWAPDB 1 0",
    "SELECT 1 ; FLUSHDB ; SELECT 0",
};

static void put_command(struct prng *prng, struct buf *out)
{
    for (const char *at = patterns[prng_below(prng, COUNT(patterns))]; *at != '\0'; at++) {
        if (*at != '%') {
            buf_append_byte(out, (uint8_t)*at);
        } else if (*++at == 'n') {
            buf_append_format(out, "%u", 1 + (unsigned)prng_below(prng, 12));
        } else {
            const char shard = (char)('a' + prng_below(prng, LEND_SHARDS));
            buf_append_format(out, "%c%c%s", shard,
                              *at == 'K' ? "LHSZXT"[prng_below(prng, 6)] : *at,
                              prng_below(prng, 3) == 0 ? "small" : "");
        }
    }
}

static void compare_random_transactions(uint64_t seeds)
{
    struct buf commands = {0};
    for (uint64_t seed = 0; seed < seeds; seed++) {
        struct prng prng;
        prng_init(&prng, seed);
        open_filled(seed % 10 == 9 ? 3500 : 300);
        for (uint32_t i = 0; i < 6; i++) {
            buf_clear(&commands);
            for (uint64_t left = 1 + prng_below(&prng, 12); left > 0; left--) {
                put_command(&prng, &commands);
                buf_append_slice(&commands, left > 1 ? SLICE_LITERAL(" ; ") : slice_of("", 1));
            }
            lend_lab_compare("", (const char *)buf_slice(&commands).bytes);
        }
        lend_lab_close();
    }
    buf_deinit(&commands);
}

UNIT_TEST(replica_lend_rounds, random_transactions_agree_with_a_few_seeds)
{
    compare_random_transactions(5);
}

/* LEND_SEEDS sets the number of seeds. */
UNIT_TEST(replica_lend_rounds, random_transactions_do_what_one_keyspace_does)
{
    const char *seeds = getenv("LEND_SEEDS");
    compare_random_transactions(seeds == NULL ? 30 : strtoull(seeds, NULL, 10));
}
