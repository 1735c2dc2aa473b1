/* test_patience_limits.c -- from which size on a leader asks for patience, and when that ends. */
#include "base/mem.h"
#include "replica/apply/apply.h"
#include "replica/time/patience.h"
#include "unit/replica/lone.h"

enum { LARGE_BYTES = 2 * 1024 * 1024, LARGE_MS = 200 + 128, TWICE_MS = 200 + 256 };

/* An entry that is never really applied. */
static uint64_t append_bytes(size_t size)
{
    void *bytes = mem_alloc_zeroed(1, size);
    uint64_t index = lone_append(slice_of(bytes, size));
    mem_free(bytes);
    return index;
}

/* What the next heartbeat asks for, after all earlier requests have run out. */
static uint32_t asked_ms(void)
{
    lone_wake(RAFT_PATIENCE_MS_MAX);
    patience_turn(lone);
    lone_forget();
    lone_wake(50);
    for (uint32_t i = 0; i < lone->outbox.messages_count; i++) {
        const struct peer_message *message = &lone->outbox.messages[i];
        if (message->type == PEER_MESSAGE_RAFT && message->raft.type == RAFT_MESSAGE_HEARTBEAT) {
            return message->raft.heartbeat.patience_ms;
        }
    }
    return UINT32_MAX;
}

static void open_leader(void)
{
    lone_open(3);
    lone_lead();
}

UNIT_TEST(replica_patience_limits, a_leader_asks_for_the_largest_entry_that_is_not_applied)
{
    open_leader();
    (void)append_bytes(LARGE_BYTES - 1);
    CU_ASSERT_EQUAL(asked_ms(), 0);
    CU_ASSERT_EQUAL(lone->patience->held_from, 0);
    (void)append_bytes(LARGE_BYTES);
    CU_ASSERT_EQUAL(asked_ms(), LARGE_MS);
    CU_ASSERT_TRUE(lone->patience->holds_apply && apply_committed(lone));
    (void)append_bytes(2 * LARGE_BYTES);
    CU_ASSERT_EQUAL(asked_ms(), TWICE_MS);
    uint64_t index = append_bytes(LARGE_BYTES);
    CU_ASSERT_EQUAL(asked_ms(), TWICE_MS);
    lone->applied_index = index;
    index = append_bytes(LARGE_BYTES);
    CU_ASSERT_EQUAL(asked_ms(), LARGE_MS);
    lone->applied_index = index;
    CU_ASSERT_EQUAL(asked_ms(), LARGE_MS); /* the others begin with it only now */
    CU_ASSERT_FALSE(lone->patience->holds_apply);
    CU_ASSERT_EQUAL(asked_ms(), 0);
    lone_close();
}

UNIT_TEST(replica_patience_limits, a_leader_announces_a_commit_one_turn_before_it_applies)
{
    open_leader();
    uint64_t before = lone->applied_index;
    uint64_t small = lone_append_skip(1, 1);
    (void)append_bytes(LARGE_BYTES);
    (void)asked_ms();
    lone_commit(small);
    patience_turn(lone);
    CU_ASSERT_EQUAL(lone->raft_deadline_ms, lone->now_ms);
    (void)apply_committed(lone);
    CU_ASSERT_EQUAL(lone->applied_index, before);
    lone_wake(0);
    patience_turn(lone);
    CU_ASSERT(lone->raft_deadline_ms > lone->now_ms);
    (void)apply_committed(lone);
    CU_ASSERT_EQUAL(lone->applied_index, small);
    lone_close();
}

UNIT_TEST(replica_patience_limits, a_follower_holds_nothing_back_and_forgets_an_overwritten_entry)
{
    lone_open(3);
    lone_follow(2);
    (void)lone_append(slice_of(NULL, 0));
    (void)lone_append(slice_of(NULL, 0));
    (void)append_bytes(LARGE_BYTES);
    patience_turn(lone);
    CU_ASSERT_EQUAL(lone->patience->held_from, 0);
    lone_follow(3);
    struct raft_entry entry = {2, lone->status.term, RAFT_ENTRY_NOOP, 0, NULL};
    struct raft_append append = {
        .previous_index = 1, .previous_term = 1, .entries_count = 1, .entries = &entry};
    lone_receive_raft(3, (struct raft_message){.type = RAFT_MESSAGE_APPEND, .append = append});
    lone_lead();
    CU_ASSERT_EQUAL(asked_ms(), 0);
    lone_close();
}

static bool defers_read(uint32_t count)
{
    static struct slice words[LARGE_BYTES / 64];
    return patience_note_read(lone, command_by_id(COMMAND_PING), 0, words, count);
}

UNIT_TEST(replica_patience_limits, only_a_large_read_or_input_on_a_leader_is_announced_at_once)
{
    lone_open(3);
    lone_follow(2);
    CU_ASSERT_FALSE(defers_read(LARGE_BYTES / 64));
    lone_lead();
    lone_wake(50);
    CU_ASSERT_FALSE(defers_read(LARGE_BYTES / 64 - 1));
    replica_note_peer_input(lone, LARGE_BYTES - 1);
    CU_ASSERT(lone->raft_deadline_ms > lone->now_ms);
    CU_ASSERT_TRUE(defers_read(LARGE_BYTES / 64));
    CU_ASSERT_EQUAL(lone->raft_deadline_ms, lone->now_ms);
    lone_wake(0);
    CU_ASSERT_FALSE(raft_ask_patience(lone->raft, LARGE_MS + LARGE_MS / 4));
    CU_ASSERT_TRUE(raft_ask_patience(lone->raft, LARGE_MS + LARGE_MS / 4 + 1));
    lone_close();
}

UNIT_TEST(replica_patience_limits, an_overdue_leader_is_given_up_only_when_both_links_are_down)
{
    for (uint32_t links = 0; links < 4; links++) {
        lone_open(3);
        lone_follow(2);
        lone_receive_raft(2, (struct raft_message){.type = RAFT_MESSAGE_HEARTBEAT,
                                                   .heartbeat = {.patience_ms = 5000}});
        lone_host.link = (struct host_peer){.is_connected = false};
        patience_turn(lone);
        lone_host.link.to.is_up = (links & 1) != 0;
        lone_host.link.from.is_up = (links & 2) != 0;
        lone_pass(LONE_ELECTION_MS + 1);
        (void)lone_turn();
        CU_ASSERT_EQUAL(lone->status.role == RAFT_FOLLOWER, links != 0);
        lone_close();
    }
}

UNIT_TEST(replica_patience_limits, a_standstill_of_a_heartbeat_or_more_defers_the_election)
{
    static const struct {
        uint64_t busy_ms;
        uint64_t cpu_ms;
        bool has_leader;
        bool defers;
    } cases[] = {{49, 99, true, false},
                 {50, 99, true, true},
                 {99, 12, true, false},
                 {99, 13, true, true},
                 {99, 99, false, false}};
    for (size_t i = 0; i < COUNT(cases); i++) {
        lone_open(3);
        if (cases[i].has_leader) {
            lone_follow(2);
        }
        uint64_t deadline_ms = lone->raft_deadline_ms;
        lone_host.busy_us = cases[i].busy_ms * 1000;
        lone_host.cpu_us = cases[i].cpu_ms * 1000;
        patience_note_applied(lone, lone->now_ms * 1000);
        lone_wake(cases[i].busy_ms);
        CU_ASSERT_EQUAL(lone->raft_deadline_ms > deadline_ms, cases[i].defers);
        lone_close();
    }
}

UNIT_TEST(replica_patience_limits, quick_turns_read_the_cpu_clock_only_every_100_ms)
{
    lone_open(3);
    patience_turn(lone);
    lone_pass(99);
    patience_turn(lone);
    lone_host.busy_us = 1000;
    patience_note_applied(lone, lone->now_ms * 1000);
    CU_ASSERT_EQUAL(lone_host.cpu_reads, 1);
    lone_pass(1);
    patience_turn(lone);
    CU_ASSERT_EQUAL(lone_host.cpu_reads, 2);
    lone_close();
}
