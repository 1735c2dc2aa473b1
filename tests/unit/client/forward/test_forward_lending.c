/* test_forward_lending.c -- a command that runs on copies leaves the same traces as on one shard.
 */
#include <stdio.h>
#include <stdlib.h>

#include "lib/unit.h"
#include "replica/apply/metering.h"
#include "replica/replica_internal.h"
#include "unit/client/forward/forward_lab.h"

UNIT_TEST(forward_lending, watch_notices_a_key_that_is_created_and_deleted)
{
    static const char *const changes[] = {
        "EVAL redis.call('set',KEYS[1],1)redis.call('del',KEYS[1]) 2 a c",
        "MULTI;SET a 1;RENAME a c;EXEC"};
    forward_lab_open(1);
    for (size_t i = 0; i < sizeof(changes) / sizeof(changes[0]); i++) {
        forward_lab_expect(shard_lab_client(0), "WATCH a", "+OK");
        (void)forward_lab_ask(shard_lab_client(1), changes[i]);
        forward_lab_expect(shard_lab_client(0), "MULTI;SET b 1;EXEC;EXISTS a",
                           "+OK +QUEUED *-1 :0");
    }
    shard_lab_close();
}

UNIT_TEST(forward_lending, a_key_that_is_read_counts_as_used)
{
    forward_lab_open(1);
    struct lab_client *client = shard_lab_client(0);
    forward_lab_expect(client, "SADD a x;SADD c x", ":1 :1");
    shard_lab_run(5000);
    forward_lab_expect(client, "CLIENT NO-TOUCH on;SINTERCARD 2 a c;CLIENT NO-TOUCH off",
                       "+OK :1 +OK");
    CU_ASSERT_STRING_NOT_EQUAL(forward_lab_ask(client, "OBJECT IDLETIME c"), ":0\r\n");
    forward_lab_expect(client, "SINTERCARD 2 a c;OBJECT IDLETIME c", ":1 :0");
    shard_lab_close();
}

static long long time_of(uint32_t site, const char *keys)
{
    char words[256];
    (void)snprintf(words, sizeof(words),
                   "EVAL local\tt=redis.call('time')return(t[1]*1000000+t[2]) %s", keys);
    return strtoll(shard_lab_ask(site, words) + 1, NULL, 10);
}

UNIT_TEST(forward_lending, time_increases_among_the_scripts_that_share_a_key)
{
    forward_lab_open(1);
    shard_lab_leader(1)->wall_offset_ms += 5000;
    shard_lab_run(1000);
    long long on_c = time_of(0, "1 c");
    CU_ASSERT(time_of(0, "1 a") < on_c);
    long long on_both = time_of(0, "2 a c");
    CU_ASSERT(on_both > on_c);
    CU_ASSERT(time_of(2, "1 a") > on_both);
    shard_lab_close();
}

UNIT_TEST(forward_lending, a_command_may_need_more_temporary_memory_than_it_may_write)
{
    forward_lab_open(1);
    forward_lab_expect(shard_lab_client(0), "SETRANGE a 1599 x;SETRANGE c 1599 y;LCS a c LEN",
                       ":1600 :1600 :1599");
    shard_lab_close();
}

/* The last entry's limit is that of another moment, and perhaps of another node. */
UNIT_TEST(forward_lending, a_read_of_a_large_value_asks_for_the_memory_of_its_own_node)
{
    forward_lab_open(1);
    forward_lab_expect(shard_lab_client(2), "SETRANGE a 33999999 x", ":34000000");
    struct metering *metering = shard_lab_leader(2)->replica->metering;
    metering->has_asked_room = false;
    forward_lab_expect(shard_lab_client(0), "EVAL_RO return#redis.call('DUMP','a')>0 2 a c", ":1");
    CU_ASSERT(metering->has_asked_room);
    shard_lab_close();
}
