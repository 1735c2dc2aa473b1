/* test_lease_rounds.c -- from which heartbeat a promise counts, and exactly when a lease ends. */
#include "unit/replica/lone.h"

/* Five sixths of a promise count, without its first millisecond. */
enum { PROMISE_MS = 601, LEASE_MS = 500 };

static void open_leader(void)
{
    lone_open(3);
    lone_lead();
    raft_use_leases(lone->raft, true);
}

static uint64_t next_heartbeat_round(void)
{
    lone_forget();
    lone_wake(50);
    const struct peer_message *sent = lone_find_sent(PEER_MESSAGE_RAFT);
    CU_ASSERT_PTR_NOT_NULL_FATAL(sent);
    return sent->raft.heartbeat.read_round;
}

static uint64_t lease_after_promise(uint64_t round, uint32_t promise_ms)
{
    lone_receive_raft(2, (struct raft_message){.type = RAFT_MESSAGE_HEARTBEAT_REPLY,
                                               .heartbeat_reply = {round, 2, promise_ms, 0}});
    return raft_lease_until_ms(lone->raft);
}

static bool reads_at_once(void)
{
    uint64_t round = replica_join_round(lone);
    struct replica_ready ready;
    CU_ASSERT_EQUAL(replica_end_turn(lone, &ready), RESULT_OK);
    return replica_round_state(lone, round) == REPLICA_ROUND_DONE;
}

UNIT_TEST(replica_lease_rounds, a_promise_counts_from_the_round_that_it_answers_and_never_shrinks)
{
    open_leader();
    CU_ASSERT_EQUAL(lease_after_promise(0, PROMISE_MS), 0);
    uint64_t first = next_heartbeat_round();
    uint64_t first_ms = lone->now_ms;
    uint64_t second = next_heartbeat_round();
    CU_ASSERT_EQUAL(lease_after_promise(first, PROMISE_MS), first_ms + LEASE_MS);
    CU_ASSERT_EQUAL(lease_after_promise(second, PROMISE_MS), lone->now_ms + LEASE_MS);
    CU_ASSERT_EQUAL(lease_after_promise(second, 7), lone->now_ms + LEASE_MS);
    raft_use_leases(lone->raft, false);
    CU_ASSERT_EQUAL(raft_lease_until_ms(lone->raft), 0);
    lone_close();
}

UNIT_TEST(replica_lease_rounds, a_read_needs_the_others_from_the_last_millisecond_of_the_lease_on)
{
    for (uint64_t ms = LEASE_MS - 1; ms <= LEASE_MS; ms++) {
        open_leader();
        (void)lease_after_promise(next_heartbeat_round(), PROMISE_MS);
        lone_pass(ms);
        CU_ASSERT_EQUAL(reads_at_once(), ms < LEASE_MS);
        lone_close();
    }
}
