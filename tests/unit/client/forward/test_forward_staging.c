/* test_forward_staging.c -- large effects, which reach their shards before the commit. */
#include "kv/keyspace/keyspace_cost.h"
#include "lib/unit_text.h"
#include "replica/apply/work.h"
#include "replica/replica_internal.h"
#include "unit/client/forward/forward_lab.h"

/* Pushes 5 MB onto the long list c, and makes 3 MB of small keys beside a. */
#define FAN_OUT                                                                                    \
    "EVAL local\tv=('v'):rep(1e5)for\ti=1,50\tdo\tredis.call('RPUSH','c',i..v)end\t"               \
    "for\ti=1,7000\tdo\tredis.call('SET','{a}'..i,v:sub(1,400))end\t"                              \
    "return(redis.call('INCR','b')) 2 b c"

static uint64_t data_bytes(uint32_t site)
{
    return keyspace_data_bytes(shard_lab_leader(site)->replica->keyspace);
}

/* Returns once shard 1 has some of the pieces. */
static void begin_fan_out(uint32_t nodes_count)
{
    forward_lab_open(nodes_count);
    shard_lab_leader(0)->replica->work->looks_max = UINT32_MAX; /* its passes take no time */
    forward_lab_expect(shard_lab_client(0),
                       "EVAL return(redis.call('RPUSH','c',('x'):rep(9000),'y')) 1 c", ":2");
    (void)forward_lab_say(shard_lab_client(0), FAN_OUT);
    for (uint32_t ms = 0; data_bytes(1) < 1500000; ms++) {
        CU_ASSERT_FATAL(ms < 3000);
        shard_lab_run(1);
    }
    CU_ASSERT_EQUAL(forward_lab_figures().decisions, 0);
}

UNIT_TEST(forward_staging, pieces_survive_a_snapshot_and_a_new_leader)
{
    begin_fan_out(3);
    forward_lab_lose_calls(0, 1 << CALL_STEP);
    shard_lab_expect(1, "SAVE", "+OK");
    struct lab_node *leader = shard_lab_leader(1);
    lab_crash(leader);
    lab_start(leader);
    forward_lab_heal();
    EXPECT_TEXT(lab_client_hear(shard_lab_client(0), 4000), ":1\r\n");
    forward_lab_expect(shard_lab_client(0), "LLEN c;DBSIZE;STRLEN {a}7000", ":52 :7002 :400");
    EXPECT_TEXT(forward_lab_ask(shard_lab_client(0), "LINDEX c 2"), "$100001\r\n1vvv...");
    EXPECT_TEXT(forward_lab_ask(shard_lab_client(0), "LINDEX c -1"), "$100002\r\n50vvv...");
    CU_ASSERT(data_bytes(1) < 6000000);
    forward_lab_close();
}

UNIT_TEST(forward_staging, pieces_go_with_the_lock_of_a_dead_origin)
{
    begin_fan_out(1);
    struct lab_node *origin = shard_lab_leader(0);
    lab_crash(origin);
    lab_start(origin);
    shard_lab_run(3000);
    forward_lab_expect_idle();
    CU_ASSERT(data_bytes(1) + data_bytes(2) < 100000);
    forward_lab_expect(shard_lab_client(1), "LLEN c;DBSIZE", ":2 :1");
    forward_lab_close();
}
