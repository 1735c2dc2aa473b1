/* test_expiry_pause.c -- QUORUM PAUSE-EXPIRY: no key or field expires, on any node, until it ends.
 */
#include <string.h>

#include "kv/keyspace/keyspace.h"
#include "lib/unit.h"
#include "replica/figures.h"
#include "replica/service.h"
#include "unit/replica/three_nodes.h"

static uint64_t keys_at(uint32_t node)
{
    return keyspace_keys_count(replica_keyspace(lab.nodes[node].replica), 0);
}

UNIT_TEST(replica_expiry_pause, times_that_have_come_are_kept_until_it_is_ended)
{
    (void)open_three(1);
    expect(&clients[0], "SET soon 1 PX 500", "+OK\r\n");
    expect(&clients[0], "QUORUM PAUSE-EXPIRY 60000", ":0\r\n");
    expect(&clients[1], "SET past 1 PXAT 1000", "+OK\r\n");
    expect(&clients[1], "SET renewed 1", "+OK\r\n");
    expect(&clients[1], "PEXPIREAT renewed 1000", ":1\r\n");
    expect(&clients[1], "HSET h a 1 b 2", ":2\r\n");
    expect(&clients[1], "HPEXPIREAT h 1000 FIELDS 2 a b", "*2\r\n:1\r\n:1\r\n");
    expect(&clients[1], "HSETEX h PXAT 1000 FIELDS 1 c 3", ":1\r\n");
    expect(&clients[1],
           "EVAL return(redis.call('RESTORE','g',1000,redis.call('DUMP','h'),'ABSTTL')) 0",
           "+OK\r\n");
    lab_run_for(&lab, 1000);
    for (uint32_t i = 0; i < 3; i++) {
        expect(&clients[i], "EXISTS soon past renewed h g", ":5\r\n");
        expect(&clients[i], "HLEN g", ":3\r\n");
        expect(&clients[i], "PTTL soon", ":0\r\n");
    }
    expect(&clients[2], "INCR past", ":2\r\n");
    expect(&clients[2], "EXPIRE renewed 100", ":1\r\n");
    expect(&clients[2], "HPERSIST h FIELDS 1 b", "*1\r\n:1\r\n");
    expect(&clients[2], "QUORUM PAUSE-EXPIRY 0", ":1\r\n");
    for (uint32_t i = 0; i < 3; i++) {
        expect(&clients[i], "EXISTS soon past g", ":0\r\n");
        expect(&clients[i], "HKEYS h", "*1\r\n$1\r\nb\r\n");
        CU_ASSERT_EQUAL(keys_at(i), 2);
    }
    close_three();
}

UNIT_TEST(replica_expiry_pause, it_outlasts_restarts_and_ends_by_itself)
{
    (void)open_three(2);
    expect(&clients[0], "QUORUM PAUSE-EXPIRY 20000", ":0\r\n");
    expect(&clients[0], "SET past 1 PXAT 1000", "+OK\r\n");
    for (uint32_t i = 0; i < 3; i++) {
        expect(&clients[i], "SAVE", "+OK\r\n");
    }
    for (uint32_t i = 0; i < 3; i++) {
        lab_crash(&lab.nodes[i]);
        lab_start(&lab.nodes[i]);
    }
    CU_ASSERT_PTR_NOT_NULL_FATAL(lab_run_to_leader(&lab, 3000));
    lab_run_for(&lab, 2000);
    struct replica_status before;
    struct replica_status after;
    replica_get_status(lab.nodes[0].replica, &before);
    lab_run_for(&lab, 5000);
    replica_get_status(lab.nodes[0].replica, &after);
    CU_ASSERT_EQUAL(after.applied_index, before.applied_index); /* no entries for what cannot go */
    CU_ASSERT_EQUAL(keys_at(0) + keys_at(1) + keys_at(2), 3);
    lab_run_for(&lab, 20000);
    CU_ASSERT_EQUAL(keys_at(0) + keys_at(1) + keys_at(2), 0);
    close_three();
}

UNIT_TEST(replica_expiry_pause, what_has_expired_never_comes_back)
{
    struct lab_node *leader = open_three(3);
    replica_set_keeps_due(leader->replica, true);
    expect(&clients[0], "SET k 1 PX 10", "+OK\r\n");
    lab_run_for(&lab, 100);
    CU_ASSERT(unit_begins(ask(&clients[0], "QUORUM PAUSE-EXPIRY 1000"), "-TRYAGAIN "));
    CU_ASSERT(unit_begins(ask(&clients[0], "QUORUM PAUSE-EXPIRY -1"), "-ERR the pause must be"));
    CU_ASSERT(unit_begins(ask(&clients[0], "QUORUM SET expiry-paused-until 9"), "-ERR "));
    expect(&clients[0], "EXISTS k", ":0\r\n");
    close_three();
}
