/* test_script_debug.c -- who may debug a script, and that no debugged one gets into the log.
 *
 * The lab has no processes: it counts those that a node would have made, and refuses them. */
#include <string.h>

#include "lib/unit.h"
#include "replica/apply/work.h"
#include "replica/replica_internal.h"
#include "unit/client/four_clients.h"

#define SIMULATED "-ERR this node is simulated\r\n"

static uint64_t last_index(const struct lab_node *node)
{
    struct replica_status status;
    replica_get_status(node->replica, &status);
    return status.raft.last_index;
}

UNIT_TEST(client_script_debug, keeps_eval_out_of_the_log)
{
    struct lab_node *leader = four_open(5);
    EXPECT(0, "SCRIPT DEBUG YES", "+OK\r\n");
    EXPECT(0, "SET k v", "+OK\r\n");
    uint64_t index = last_index(leader);
    EXPECT(0, "EVAL return(redis.call('set',KEYS[1],1)) 1 k", SIMULATED);
    EXPECT(0, "EVAL_RO return(1) 0", SIMULATED);
    CU_ASSERT_EQUAL(last_index(leader), index);
    EXPECT(0, "GET k", "$1\r\nv\r\n");
    EXPECT(1, "EVAL return(2) 0", ":2\r\n"); /* of a client that has not asked */
    EXPECT(0, "SCRIPT DEBUG NO", "+OK\r\n");
    EXPECT(0, "EVAL return(3) 0", ":3\r\n");
    four_close();
}

UNIT_TEST(client_script_debug, begins_behind_what_was_asked_before)
{
    (void)four_open(6);
    EXPECT(0, "SCRIPT DEBUG YES", "+OK\r\n");
    struct lab_client *client = &four.clients[0];
    lab_client_say(client, "SET k v");
    lab_client_say(client, "GET k");
    lab_client_say(client, "EVAL return(1) 0");
    lab_client_say(client, "SET k w");
    lab_client_say(client, "GET k");
    EXPECT_HEARD(0, "+OK\r\n$1\r\nv\r\n" SIMULATED "+OK\r\n$1\r\nw\r\n");
    CU_ASSERT_EQUAL(client->node->debugged, 1);
    four_close();
}

/* With a script that rests in the middle (replica/apply/work.h) at every moment of that. */
UNIT_TEST(client_script_debug, copies_nothing_half_done)
{
    struct lab_node *leader = four_open(9);
    leader->replica->work->looks_max = 1;
    for (uint32_t i = 0; i < 2; i++) {
        lab_client_close(&four.clients[i]);
        lab_client_open(&four.clients[i], leader, NULL);
    }
    EXPECT(1, "SCRIPT DEBUG YES", "+OK\r\n");
    for (uint32_t wait_ms = 0; wait_ms < 20; wait_ms++) {
        lab_client_say(&four.clients[0], "EVAL for\ti=1,30\tdo\tredis.call('incr','k')end 0");
        lab_client_say(&four.clients[1], "EVAL return(1) 0");
        lab_run_for(&four.lab, wait_ms);
        lab_client_say(&four.clients[0], "EVAL for\ti=1,30\tdo\tredis.call('incr','k')end 0");
        EXPECT_HEARD(1, SIMULATED);
        CU_ASSERT_EQUAL(leader->debugged, wait_ms + 1);
    }
    four_close();
}

UNIT_TEST(client_script_debug, refuses_what_redis_refuses)
{
    (void)four_open(7);
    EXPECT(0, "SCRIPT DEBUG x", "-ERR Use SCRIPT DEBUG YES/SYNC/NO\r\n");
    EXPECT(0, "MULTI", "+OK\r\n");
    EXPECT(0, "SCRIPT DEBUG YES", "+QUEUED\r\n");
    EXPECT(0, "EXEC", "*1\r\n-ERR SCRIPT DEBUG must be called outside a pipeline\r\n");
    EXPECT(0, "EVAL return(1) 0", ":1\r\n");
    EXPECT(0, "SCRIPT DEBUG YES", "+OK\r\n");
    EXPECT(0, "EVALSHA e0e1f9fabfc9d4800c877a703b823ac0578ff8db 0",
           "-ERR Please use EVAL instead of EVALSHA for debugging\r\n");
    four_close();
}

UNIT_TEST(client_script_debug, refuses_what_would_stop_a_cluster)
{
    (void)four_open(8);
    CU_ASSERT_PTR_NOT_NULL(strstr(four_ask(0, "SCRIPT DEBUG SYNC"), "Use SCRIPT DEBUG YES"));
    /* redis-cli does not look at that, and sends the script. */
    CU_ASSERT_PTR_NOT_NULL(strstr(four_ask(0, "EVAL return(1) 0"), "Use SCRIPT DEBUG YES"));
    EXPECT(0, "SCRIPT DEBUG NO", "+OK\r\n");
    EXPECT(0, "EVAL return(1) 0", ":1\r\n");
    EXPECT(0, "SCRIPT DEBUG YES", "+OK\r\n");
    EXPECT(0, "MULTI", "+OK\r\n");
    CU_ASSERT_TRUE(
        unit_begins(four_ask(0, "EVAL return(1) 0"), "-ERR A script cannot be debugged "));
    CU_ASSERT_TRUE(unit_begins(four_ask(0, "EXEC"), "-EXECABORT "));
    four_close();
}
