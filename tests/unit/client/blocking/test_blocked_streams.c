/* test_blocked_streams.c -- clients that wait in XREAD and XREADGROUP: which get an entry, and what
 * they get when there will be none.
 */
#include <stdio.h>

#include "base/redis_version.h"
#include "client/blocking/blocked.h"
#include "client/executor_internal.h"
#include "lib/set_option.h"
#include "replica/replica_internal.h"
#include "unit/client/blocking/blocked_lab.h"

#define ENTRY_AT(key, id) "*1|*2|$1|" key "|*1|*2|$3|" id "|*2|$1|f|$1|v|"
#define ENTRY(id) ENTRY_AT("a", id)
#define READ "XREAD BLOCK 0 STREAMS a $"
#define GROUP_READ "XREADGROUP GROUP g c BLOCK 0 COUNT 1 STREAMS a >"
#define CREATE "XGROUP CREATE a g $ MKSTREAM"
#define NO_GROUP "-NOGROUP No such key 'a' or consumer group 'g' in XREADGROUP with GROUP option|"
#define KEY_GONE "-UNBLOCKED the stream key no longer exists|"
#define GROUP_GONE "-NOGROUP the consumer group this client was blocked on no longer exists|"

BLOCKED_TEST(client_blocked_streams, an_entry_goes_to_all_readers)
{
    asks(WRITER, "XADD a 1 f v", "$3|1-0|");
    asks(WAITER(0), READ, "");
    asks(WAITER(1), "XREAD COUNT 1 BLOCK 0 STREAMS b a $ 5", "");
    asks(WAITER(2), "HELLO 3", "%...");
    asks(WAITER(2), "XREAD BLOCK 0 STREAMS c a + $", "");
    asks(WAITER(3), "XREAD BLOCK 0 STREAMS b $", "");
    uint64_t index = FOLLOWER->replica->applied_index;
    lab_client_say(WRITER, "XADD a 7 f v");
    hears_within(WAITER(0), ENTRY("7-0"), 20);
    hears_within(WAITER(1), ENTRY("7-0"), 0);
    hears_within(WAITER(2), "%1|$1|a|*1|*2|$3|7-0|*2|$1|f|$1|v|", 0);
    CU_ASSERT(FOLLOWER->replica->applied_index <= index + 1); /* reading took no entry */
    asks(WRITER, "XADD b 8 f v", "$3|7-0|$3|8-0|");
    hears_within(WAITER(3), ENTRY_AT("b", "8-0"), 20);
    asks(WAITER(0), "XREAD BLOCK 1 STREAMS b a $ 1", ENTRY("7-0"));
    asks(WAITER(0), "XREAD BLOCK 1 STREAMS a $", "*-1|");
    asks(WAITER(0), "XREAD BLOCK 1 STREAMS a b $ nonsense", "-ERR Invalid stream ID...");
    asks(WAITER(0), "INFO clients", "...|blocked_clients:0|...");
}

/* With shards, the read is a call that follows the event, so a deletion can come between. */
BLOCKED_TEST_ON(1, client_blocked_streams, an_entry_is_read_before_it_is_deleted)
static void an_entry_is_read_before_it_is_deleted(void)
{
    asks(WAITER(0), READ, "");
    asks(WRITER, "XADD a 7 f v;DEL a", "$3|7-0|:1|");
    hears(WAITER(0), ENTRY("7-0"));
}

BLOCKED_TEST(client_blocked_streams, readers_outlast_what_the_key_becomes)
{
    asks(WRITER, CREATE, "+OK|");
    asks(WAITER(0), READ, "");
    asks(WRITER, "DEL a;SET a 1", ":1|+OK|");
    hears(WAITER(0), "");
    asks(WAITER(1), READ, WRONGTYPE);
    asks(WRITER, "FLUSHALL", "+OK|");
    hears(WAITER(0), "");
    asks(WRITER, "XADD a 7 f v", "$3|7-0|");
    hears(WAITER(0), ENTRY("7-0"));
}

BLOCKED_TEST(client_blocked_streams, only_the_last_read_of_a_pipeline_waits)
{
    asks(WRITER, CREATE, "+OK|");
    asks(WAITER(0),
         "XLEN a;XREAD STREAMS a 0;XREADGROUP GROUP g c STREAMS a >;XREAD BLOCK 400 STREAMS a "
         "$;PING",
         ":0|*-1|*-1|");
    hears_within(WAITER(0), "", 300);
    hears_within(WAITER(0), "*-1|+PONG|", 200);
    asks(WAITER(0), "XREADGROUP GROUP none c STREAMS a >;" GROUP_READ, "-NOGROUP No such key...");
    hears(WAITER(0), "");
    asks(WRITER, "XADD a 7 f v", "$3|7-0|");
    hears(WAITER(0), ENTRY("7-0"));
}

/* The groups are served at once, and not one after the other. */
BLOCKED_TEST(client_blocked_streams, an_entry_goes_to_one_consumer_of_each_group)
{
    asks(WRITER, CREATE ";XGROUP CREATE a h $", "+OK|+OK|");
    asks(WAITER(0), GROUP_READ, "");
    asks(WAITER(1), "XREADGROUP GROUP g d BLOCK 0 COUNT 1 STREAMS a >", "");
    asks(WAITER(2), "XREADGROUP GROUP h c BLOCK 0 STREAMS a >", "");
    blocked_lab_slow_down();
    asks(WRITER, "XADD a 7 f v", "$3|7-0|");
    hears(WAITER(0), ENTRY("7-0"));
    hears_within(WAITER(2), ENTRY("7-0"), 0);
    hears(WAITER(1), "");
    asks(WRITER, "XADD a 8 f v", "$3|8-0|");
    hears(WAITER(1), ENTRY("8-0"));
    asks(WRITER, "XPENDING a g", "*4|:2|$3|7-0|$3|8-0|*2|*2|$1|c|$1|1|*2|$1|d|$1|1|");
}

/* Another shard's stream is polled, at a quarter of the idle time. */
static void expect_claim(uint32_t waiter, const char *pattern)
{
    asks(WAITER(waiter), "XREADGROUP GROUP g c BLOCK 0 CLAIM 2000 STREAMS a >", "");
    hears_within(WAITER(waiter), "", 1880);
    hears_within(WAITER(waiter), pattern, blocked_lab.shards_count == 1 ? 70 : 570);
}

BLOCKED_TEST(client_blocked_streams, an_entry_is_claimed_when_it_has_been_idle_for_long)
{
    asks(WRITER, CREATE, "+OK|");
    asks(WAITER(0), "XREADGROUP GROUP g c BLOCK 0 CLAIM 2000 STREAMS a >", "");
    asks(WRITER, "XADD a 7 f v", "$3|7-0|");
    hears(WAITER(0), "*1|*2|$1|a|*1|*4|$3|7-0|*2|$1|f|$1|v|:0|:0|");
    expect_claim(0, "...|7-0|...|v|:2...|:1|");
    blocked_lab_connect(1, LEADER);
    expect_claim(1, "...|7-0|...|v|:2...|:2|");
    asks(WAITER(0), "XREADGROUP GROUP g d BLOCK 150 CLAIM 2000 STREAMS a >", "");
    hears(WAITER(0), "*-1|");
    asks(WAITER(0), "XREADGROUP GROUP g d BLOCK 0 CLAIM 2000 STREAMS a >", "");
    asks(WRITER, "XACK a g 7", ":1|");
    hears_within(WAITER(0), "", 3000);
}

static void lose(const char *commands, const char *error)
{
    asks(WRITER, "DEL a;" CREATE, "...+OK|");
    asks(WAITER(0), GROUP_READ, "");
    (void)forward_lab_ask(WRITER, commands);
    hears(WAITER(0), error);
}

static void check_losses(uint32_t version, const char *no_key, const char *no_group,
                         const char *wrong_type)
{
    SET_OPTION(FOLLOWER->replica, redis_version, version);
    lose("XGROUP DESTROY a g", no_group);
    lose("SET a 1", wrong_type);
    lose("PEXPIRE a 20", no_key);
    lose("RENAME a {a}t", no_key);
    lose("FLUSHDB", no_key);
    lose("XADD {a}u 1 f v;RENAME {a}u a", no_group);
}

BLOCKED_TEST(client_blocked_streams, a_consumer_learns_that_its_stream_or_group_is_gone)
{
    check_losses(REDIS_VERSION_7_0, KEY_GONE, GROUP_GONE, KEY_GONE);
    check_losses(REDIS_VERSION_7_4, NO_GROUP, NO_GROUP, WRONGTYPE);
}

BLOCKED_TEST(client_blocked_streams, a_try_that_finds_no_stream_ends_the_wait)
{
    asks(WRITER, CREATE, "+OK|");
    asks(WAITER(0), GROUP_READ, "");
    blocked_lab_delay_try("XADD a 7 f v", "DEL a", 50);
    hears(WAITER(0), NO_GROUP);
    CU_ASSERT_EQUAL(blocked_lab_tries(), 0);
    CU_ASSERT_EQUAL(executor_of(FOLLOWER->replica)->blocked->groups_count, 0);
}

BLOCKED_TEST(client_blocked_streams, readers_wait_on_over_a_change_of_leader)
{
    asks(WAITER(0), READ, "");
    lab_crash(WRITER->node);
    shard_lab_run(3000);
    shard_lab_expect(blocked_lab.shards_count - 1, "XADD a 7 f v", "$3");
    hears(WAITER(0), ENTRY("7-0"));
}

BLOCKED_TEST(client_blocked_streams, a_read_that_cannot_begin_fails)
{
    lab_isolate(FOLLOWER);
    (void)forward_lab_say(WAITER(0), "XREAD BLOCK 0 STREAMS b $;PING");
    hears_within(WAITER(0), "-CLUSTERDOWN ...|+PONG|", 20000);
}
