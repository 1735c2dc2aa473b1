/* test_lend_memory.c -- a command across shards is refused before any node runs out of memory. */
#include <stdio.h>

#include "replica/apply/metering.h"
#include "replica/lend/lend_shard.h"
#include "replica/replica_internal.h"
#include "replica/resources/memory_guard.h"
#include "unit/replica/lend_lab.h"

enum { MB = 1024 * 1024 };

/* The origin's budget is then the least one, 32 MB. aL and bT stay on their shards. */
static void open_small(void)
{
    lend_lab_open();
    lend_lab_prepare("SETRANGE bT 999999 x");
    (void)lend_lab_ask(0, "EVAL redis.call('RPUSH','aL',('x'):rep(9000),'y') 0");
    memory_guard_measured(
        lone, &(struct memory_measurement){PEER_MEMORY_CGROUP, 64 * MB, 64 * MB, 32 * MB});
    memory_guard_turn(lone);
    CU_ASSERT_EQUAL(lend_budget_bytes(lone), 32 * MB);
}

/* Calls a command so many times, each with another argument of 100 KB. */
static const char *repeat(const char *command, uint32_t count)
{
    char words[256];
    (void)snprintf(words, sizeof(words),
                   "EVAL local\tv=('v'):rep(1e5)for\ti=1,%u\tdo\tredis.call(%s,v..i)end 0", count,
                   command);
    return lend_lab_run("aL bT", words);
}

static void expect_refusal(const char *reply, const char *error)
{
    CU_ASSERT(unit_begins(reply, error));
    CU_ASSERT_EQUAL(lend_lab.effects_bytes, 0);
    CU_ASSERT_EQUAL(lone->metering->lent_bytes, 0);
}

UNIT_TEST(replica_lend_memory, effects_and_messages_must_fit_the_origin)
{
    const uint32_t too_many = 120;
    open_small();
    expect_refusal(repeat("'SETRANGE','bT',0", too_many), "OOM this node");
    expect_refusal(repeat("'PUBLISH','news'", too_many), "OOM this node");
    expect_refusal(repeat("'EXISTS'", too_many), "OOM this node"); /* the names of absent keys */
    CU_ASSERT_STRING_EQUAL(repeat("'RPUSH','aL'", 50), "$-1\r\n");
    CU_ASSERT(lend_lab.effects_bytes < 1000);
    CU_ASSERT_STRING_EQUAL(lend_lab_ask(0, "LLEN aL"), ":52\r\n");
    lend_lab_close();
}

UNIT_TEST(replica_lend_memory, the_keys_that_sort_makes_up_must_fit_the_origin)
{
    open_small();
    expect_refusal(lend_lab_run("aL bT", "EVAL for\ti=1,200\tdo\tredis.call('RPUSH','c',i)end\t"
                                         "redis.call('SORT','c','BY',('k'):rep(1e5)..'*') 0"),
                   "OOM this node");
    CU_ASSERT(lend_lab.passes <= 2);
    lend_lab_close();
}

UNIT_TEST(replica_lend_memory, a_full_shard_refuses_only_a_value_beyond_its_room)
{
    open_small();
    lend_lab.room_bytes = 2 * MB;
    CU_ASSERT_STRING_EQUAL(lend_lab_run("bT c", "RENAME bT c"), "+OK\r\n");
    CU_ASSERT_FALSE(lend_lab.needs_room);
    lend_lab.room_bytes = MB / 2;
    (void)lend_lab_run("bT c", "RENAME c bT");
    CU_ASSERT(lend_lab.needs_room);
    lend_lab_close();
}

UNIT_TEST(replica_lend_memory, effects_must_fit_every_shard)
{
    open_small();
    lend_lab.budget_bytes = (uint64_t)LEND_EFFECT_COPIES * MB;
    expect_refusal(repeat("'RPUSH','aL'", 11), "OOM a node of another shard");
    CU_ASSERT_STRING_EQUAL(repeat("'RPUSH','aL'", 10), "$-1\r\n");
    lend_lab_close();
}

UNIT_TEST(replica_lend_memory, answers_and_replies_must_fit_the_origin)
{
    open_small();
    expect_refusal(
        lend_lab_run("bT", "EVAL for\ti=1,40\tdo\tredis.call('GETRANGE','bT',i,-1)end 0"),
        "OOM this node");
    expect_refusal(lend_lab_run("aL bT", "MGET aL bT bT bT bT bT bT bT bT bT bT bT bT bT bT bT bT "
                                         "bT bT bT bT"),
                   "OOM this node");
    lend_lab_close();
}

UNIT_TEST(replica_lend_memory, commands_share_the_budget_of_their_node)
{
    open_small();
    lone->metering->lent_bytes = 31 * MB;
    CU_ASSERT(unit_begins(repeat("'RPUSH','aL'", 20), "TRYAGAIN"));
    CU_ASSERT_STRING_EQUAL(repeat("'RPUSH','aL'", 1), "$-1\r\n");
    lend_release_charge(lone, 31 * MB);
    CU_ASSERT_STRING_EQUAL(repeat("'RPUSH','aL'", 20), "$-1\r\n");
    lend_lab_close();
}

UNIT_TEST(replica_lend_memory, a_reply_is_cut_at_its_limit_and_the_writes_are_applied)
{
    open_small();
    lend_lab.reply_bytes_max = 3 * MB / 2;
    CU_ASSERT(strlen(lend_lab_run("aL bT c", "MGET aL bT bT bT bT bT bT bT bT bT bT bT bT bT bT bT "
                                             "bT bT bT bT bT ; LMOVE aL c RIGHT LEFT")) < 100);
    CU_ASSERT(lend_lab.is_cut);
    CU_ASSERT_STRING_EQUAL(lend_lab_ask(2, "LRANGE c 0 -1"), "*1\r\n$1\r\ny\r\n");
    lend_lab_close();
}

/* A trial would send all the pushes once more. */
UNIT_TEST(replica_lend_memory, pushes_onto_many_long_lists_need_no_trial)
{
    static const char push[] = "EVAL for\ti=1,150\tdo\tredis.call('RPUSH','b'..i,('x'):rep(5000),"
                               "('y'):rep(5000))end 0";
    lend_lab_open();
    lend_lab_compare("", push);
    lend_lab_compare("", push);
    CU_ASSERT_EQUAL(lend_lab.passes, 2);
    lend_lab_close();
}
