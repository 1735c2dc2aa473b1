/* test_forward_tagged_pattern.c -- a script that lists the keys of one hash tag stays on its shard.
 */
#include "base/level.h"
#include "lib/unit.h"
#include "unit/client/forward/forward_lab.h"

/* Returns the number of locks that the node of shard 0 has asked other shards for. */
static uint32_t count_locks(const char *script, const char *reply)
{
    forward_lab_heal();
    forward_lab_expect(shard_lab_client(0), script, reply);
    return forward_lab_count(CALL_LOCK);
}

#define LIST(tag)                                                                                  \
    "EVAL return#redis.call('keys','{" tag "}*')+#redis.call('scan',0,'match','{" tag              \
    "}*')[2] 1 {a}1"

UNIT_TEST(forward_tagged_pattern, only_a_served_slot_is_listed_in_place)
{
    forward_lab_open(1);
    forward_lab_expect(shard_lab_client(0), "MSET {a}1 x {a}2 x;SET {c}1 x", "+OK +OK");
    CU_ASSERT_EQUAL(count_locks(LIST("a"), ":4"), 0);
    CU_ASSERT(count_locks(LIST("c"), ":2") > 0);
    forward_lab_close();
}

UNIT_TEST(forward_tagged_pattern, below_level_6_the_script_leaves_its_shard)
{
    forward_lab_open_at(LEVEL_UNDO);
    forward_lab_expect(shard_lab_client(0), "MSET {a}1 x {a}2 x", "+OK");
    CU_ASSERT(count_locks(LIST("a"), ":4") > 0);
    forward_lab_close();
}
