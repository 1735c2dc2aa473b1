/* test_backlog.c -- when a backlog restarts the timeouts of the writes that wait in it. */
#include "replica/write/backlog.h"
#include "replica/write/give_up.h"
#include "unit/replica/lone.h"

enum { LEADER = 2, WAIT_MS = 100 };

static uint64_t find_deadline_after(uint64_t ms)
{
    lone_pass(ms);
    backlog_turn(lone);
    return give_up_deadline_ms(lone);
}

/* In this test, Raft gets no event while the leader is silent, so its own clock stands still. */
UNIT_TEST(replica_backlog, a_slow_snapshot_extends_timeouts_only_while_the_leader_responds)
{
    static uint8_t value[WRITE_WINDOW_FIRST_BYTES];
    lone_open(3);
    lone_follow(LEADER);
    lone_receive_info(LEADER, (struct peer_node_info){.is_save_behind = true});
    (void)lone_write(NULL, slice_of(value, sizeof(value)));
    const uint64_t deadline_ms = find_deadline_after(0);

    CU_ASSERT_EQUAL(find_deadline_after(WAIT_MS), deadline_ms);
    lone_receive_raft(LEADER, (struct raft_message){.type = RAFT_MESSAGE_HEARTBEAT});
    CU_ASSERT_EQUAL(find_deadline_after(0), deadline_ms + WAIT_MS);
    CU_ASSERT_EQUAL(find_deadline_after(WAIT_MS), deadline_ms + WAIT_MS);
    lone_close();
}
