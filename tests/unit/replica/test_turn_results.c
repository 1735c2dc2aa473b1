/* test_turn_results.c -- what a start and a turn tell the program around a replica, and how many
 * writes a turn sends. */
#include "replica/quarantine/divergence.h"
#include "replica/snapshot/snapshot.h"
#include "replica/write/fair_share.h"
#include "replica/write/forward.h"
#include "replica/write/give_up.h"
#include "replica/write/propose.h"
#include "unit/replica/lone.h"

static bool has_more_reads;
static bool has_more_follow_ups;
static uint32_t answers;
static uint32_t replays;

static bool answer_reads(void *context)
{
    (void)context;
    answers++;
    return has_more_reads;
}

static bool follow_up(void *context)
{
    (void)context;
    return has_more_follow_ups;
}

static void open_follower(uint32_t level)
{
    struct audience audience = audience_of_none;
    audience.answer_reads = answer_reads;
    audience.follow_up = follow_up;
    has_more_reads = has_more_follow_ups = false;
    lone_open_with(&(struct lone_setup){.members = 3, .level = level, .audience = &audience});
    lone_follow(2);
    for (uint32_t i = 0; i < 100 && lone_turn().has_more_work; i++) {
    }
}

static uint64_t write_batch(void)
{
    uint64_t batch = lone_write(NULL, SLICE_LITERAL("v"));
    batches_close_open(&lone->batches);
    return batch;
}

static const uint8_t later_payload[ENTRY_PAYLOAD_HEADER_BYTES] = {200};

UNIT_TEST(replica_turn_results, the_audience_asks_for_another_turn_unless_the_state_has_diverged)
{
    open_follower(0);
    CU_ASSERT_FALSE(lone_turn().has_more_work);
    has_more_follow_ups = true;
    CU_ASSERT_TRUE(lone_turn().has_more_work);
    has_more_follow_ups = false;
    has_more_reads = true;
    CU_ASSERT_TRUE(lone_turn().has_more_work);
    lone->divergence->has_diverged = true;
    answers = 0;
    lone_commit(lone_append_words("SET a 1"));
    CU_ASSERT_FALSE(lone_turn().has_more_work);
    CU_ASSERT(answers == 0 && lone->applied_index == 1);
    lone_close();
}

UNIT_TEST(replica_turn_results, a_snapshot_asks_for_turns_unless_the_disk_has_a_backlog)
{
    open_follower(0);
    lone->options.snapshot.step_items = 1;
    lone_run("MSET a 1 b 2 c 3");
    lone_run("MSET d 1 e 2 f 3");
    snapshot_save_request(lone);
    replica_note_state_backlog(lone, 8 << 20);
    CU_ASSERT_FALSE(lone_turn().has_more_work);
    replica_note_state_backlog(lone, (8 << 20) - 1);
    CU_ASSERT_TRUE(lone_turn().has_more_work);
    lone->options.snapshot.node_bytes = 256 << 20;
    replica_note_state_backlog(lone, 2 << 20);
    CU_ASSERT_FALSE(lone_turn().has_more_work);
    replica_note_state_backlog(lone, (2 << 20) - 1);
    CU_ASSERT_TRUE(lone_turn().has_more_work);
    lone_close();
}

UNIT_TEST(replica_turn_results, a_node_stops_before_an_entry_of_a_later_version)
{
    struct replica_ready ready;
    open_follower(0);
    lone_commit(lone_append(slice_of(later_payload, sizeof(later_payload))));
    ASSERT_LOGS(CU_ASSERT_EQUAL(replica_end_turn(lone, &ready), RESULT_CORRUPT),
                "entry 2 cannot be applied", 1);
    CU_ASSERT(!ready.has_more_work && lone->applied_index == 1);
    lone_close();
}

UNIT_TEST(replica_turn_results, a_node_stops_when_a_leader_contradicts_what_is_committed)
{
    struct replica_ready ready;
    open_follower(0);
    lone_run("SET a 1");
    lone_follow(3);
    struct raft_entry entry = {2, lone->status.term, RAFT_ENTRY_NOOP, 0, NULL};
    struct peer_message message = {.type = PEER_MESSAGE_RAFT, .from = 3};
    message.raft = (struct raft_message){RAFT_MESSAGE_APPEND, 3, SELF, entry.term,
                                         .append = {1, 1, .entries_count = 1, .entries = &entry}};
    ASSERT_LOGS(CU_ASSERT_EQUAL(replica_on_message(lone, &message), RESULT_CORRUPT), "\n", 1);
    CU_ASSERT_EQUAL(replica_end_turn(lone, &ready), RESULT_CORRUPT);
    lone_close();
}

static void note_replay(void *context)
{
    (void)context;
    replays++;
}

static enum result start_with(const struct raft_entry *entries, uint64_t count, uint64_t committed)
{
    struct replica_start start = lone_start();
    struct replica *replica = NULL;
    start.raft.hard_state.term = 1;
    start.raft.entries = entries;
    start.raft.entries_count = count;
    start.raft.commit_index = committed;
    start.on_replayed = note_replay;
    replays = 0;
    enum result result = replica_create(&start, 1000, LONE_WALL_MS, &replica);
    if (result == RESULT_OK) {
        CU_ASSERT_EQUAL(replica_applied_index(replica), committed);
        CU_ASSERT_EQUAL(replica_knows_users(replica), committed > 0);
        replica_destroy(replica);
    }
    return result;
}

UNIT_TEST(replica_turn_results, a_start_fails_only_for_a_committed_entry_of_a_later_version)
{
    struct blob *payload = blob_copy(slice_of(later_payload, sizeof(later_payload)));
    const struct raft_entry entries[] = {{1, 1, RAFT_ENTRY_NOOP, 0, NULL},
                                         {2, 1, RAFT_ENTRY_COMMAND, 0, payload}};
    CU_ASSERT_EQUAL(start_with(entries, 2, 0), RESULT_OK);
    CU_ASSERT_EQUAL(start_with(entries, 2, 1), RESULT_OK);
    ASSERT_LOGS(CU_ASSERT_EQUAL(start_with(entries, 2, 2), RESULT_VERSION), "entry 2 cannot", 1);
    blob_release(payload);
}

UNIT_TEST(replica_turn_results, a_long_replay_lets_the_program_work_in_between)
{
    static struct raft_entry entries[LIMIT_TURN_APPLY_BYTES / sizeof(struct raft_entry) + 2];
    for (size_t i = 0; i < COUNT(entries); i++) {
        entries[i] = (struct raft_entry){i + 1, 1, RAFT_ENTRY_NOOP, 0, NULL};
    }
    CU_ASSERT_EQUAL(start_with(entries, COUNT(entries), COUNT(entries)), RESULT_OK);
    CU_ASSERT_EQUAL(replays, 1);
}

UNIT_TEST(replica_turn_results, a_node_gathers_while_a_batch_of_several_single_writes_is_sent)
{
    static const uint32_t counts[] = {1, 2, 255, 256};
    for (size_t i = 0; i < COUNT(counts); i++) {
        open_follower(0);
        for (uint32_t k = 0; k < counts[i]; k++) {
            (void)lone_write(NULL, SLICE_LITERAL("v"));
        }
        CU_ASSERT_EQUAL(lone_turn().is_gathering, counts[i] == 2 || counts[i] == 255);
        lone_close();
    }
}

UNIT_TEST(replica_turn_results, writes_may_be_answered_when_they_are_sent_and_an_entry_is_due)
{
    open_follower(0);
    lone_commit(lone_append_words("SET a 1"));
    CU_ASSERT(!replica_may_answer_writes(lone) && !replica_owes_answers(lone));
    (void)replica_join_round(lone);
    CU_ASSERT_TRUE(replica_owes_answers(lone));
    (void)write_batch();
    forward_batches(lone);
    CU_ASSERT_TRUE(replica_may_answer_writes(lone));
    lone_apply();
    CU_ASSERT_FALSE(replica_may_answer_writes(lone));
    lone_close();
}

UNIT_TEST(replica_turn_results, no_more_batches_are_in_flight_than_the_window_allows)
{
    open_follower(0);
    lone->batches.window = 2;
    uint64_t first = write_batch();
    (void)write_batch();
    uint64_t third = write_batch();
    forward_batches(lone);
    CU_ASSERT(replica_has_sent(lone, first + 1) && !replica_has_sent(lone, third));
    lone_lead();
    lone->batches.window = 1;
    propose_entries(lone);
    CU_ASSERT_FALSE(replica_has_sent(lone, third));
    lone_close();
}

UNIT_TEST(replica_turn_results, a_leader_waits_for_a_prompt_commit_before_it_cuts_the_next_entry)
{
    open_follower(0);
    lone_lead();
    (void)write_batch();
    propose_entries(lone);
    lone_forget();
    uint64_t batch = write_batch();
    propose_entries(lone);
    CU_ASSERT_FALSE(replica_has_sent(lone, batch));
    lone_pass(3);
    propose_entries(lone);
    CU_ASSERT_TRUE(replica_has_sent(lone, batch));
    lone->batches.window = LIMIT_BATCHES_IN_FLIGHT;
    lone_apply();
    CU_ASSERT_EQUAL(lone->batches.window, LIMIT_BATCHES_IN_FLIGHT);
    lone_close();
}

UNIT_TEST(replica_turn_results, leases_and_names_of_users_are_used_from_their_level_on)
{
    static const struct {
        uint32_t level;
        enum replica_reads reads;
        bool has_lease;
    } cases[] = {{LEVEL_LEASES - 1, REPLICA_READS_LEASE, false},
                 {LEVEL_LEASES, REPLICA_READS_LEASE, true},
                 {LEVEL_LEASES, REPLICA_READS_QUORUM, false}};
    for (size_t i = 0; i < COUNT(cases); i++) {
        open_follower(cases[i].level);
        lone->options.reads = cases[i].reads;
        (void)lone_turn();
        CU_ASSERT_EQUAL(lone->batches.names_users, cases[i].level >= LEVEL_USERS);
        lone_lead();
        lone_wake(50);
        const struct peer_message *sent = lone_find_sent(PEER_MESSAGE_RAFT);
        CU_ASSERT_PTR_NOT_NULL_FATAL(sent);
        CU_ASSERT_EQUAL(sent->raft.type, RAFT_MESSAGE_HEARTBEAT);
        CU_ASSERT_EQUAL(sent->raft.heartbeat.wants_promise, cases[i].has_lease);
        lone_close();
    }
}

UNIT_TEST(replica_turn_results, a_message_counts_from_when_it_is_handled_and_not_from_the_turn)
{
    open_follower(0);
    lone_host.busy_us = 7000;
    lone_follow(3);
    CU_ASSERT_FALSE(raft_is_leader_overdue(lone->raft, lone->now_ms + 7 + LONE_ELECTION_MS));
    lone_receive_raft(3, (struct raft_message){.type = RAFT_MESSAGE_HEARTBEAT,
                                               .heartbeat = {.clock_ms = LONE_WALL_MS}});
    CU_ASSERT_EQUAL(lone->health.committed_index, 0);
    lone_close();
}

UNIT_TEST(replica_turn_results, a_node_is_noted_once_when_its_client_finds_nothing_to_pop)
{
    open_follower(0);
    lone_run("RPUSH list a");
    lone_run("BLPOP list 0");
    lone_run("LPOP list");
    CU_ASSERT_EQUAL(lone->waiting_nodes_count, 0);
    lone_run("BLPOP list 0");
    lone_run("BLPOP list 0");
    CU_ASSERT_EQUAL(lone->waiting_nodes_count, 1);
    for (uint64_t node = 3; node <= LIMIT_MEMBERS + 2; node++) {
        propose_note_waiting_node(lone, node);
    }
    CU_ASSERT_EQUAL(lone->waiting_nodes_count, LIMIT_MEMBERS);
    lone_close();
}

static void refuse_write(void)
{
    (void)write_batch();
    lone_pass(lone->options.request_timeout_ms);
    give_up_overdue(lone);
}

UNIT_TEST(replica_turn_results, refusals_for_want_of_a_leader_are_logged_once_a_minute)
{
    lone_open(3);
    lone->options.request_timeout_ms = 1;
    ASSERT_LOGS(refuse_write(), "there is no leader, so clients are refused", 1);
    lone_pass(59998);
    ASSERT_LOGS(refuse_write(), "there is no leader", 0);
    ASSERT_LOGS(refuse_write(), "there is no leader", 1);
    lone_pass(60000);
    lone_follow(2);
    ASSERT_LOGS(refuse_write(), "there is no leader", 0);
    lone_close();
}

UNIT_TEST(replica_turn_results, a_write_that_is_overdue_does_not_take_a_younger_one_with_it)
{
    lone_open(3);
    (void)write_batch();
    lone_pass(1);
    (void)write_batch();
    lone_pass(lone->options.request_timeout_ms - 1);
    give_up_overdue(lone);
    CU_ASSERT_EQUAL(batches_count_commands(&lone->batches), 1);
    lone_close();
}

UNIT_TEST(replica_turn_results, the_outcome_of_a_batch_is_not_that_of_the_open_one)
{
    const struct slice words[] = {SLICE_LITERAL("DEL"), SLICE_LITERAL("a")};
    lone_open(3);
    lone_follow(2);
    uint64_t sent = replica_write_watched(lone, 0, words, 2);
    forward_batches(lone);
    uint64_t dropped = replica_write_watched(lone, 0, words, 2);
    lone_pass(lone->options.request_timeout_ms);
    give_up_overdue(lone);
    uint64_t open = replica_write_watched(lone, 0, words, 2);
    CU_ASSERT_EQUAL(replica_write_outcome(lone, sent), BATCH_UNKNOWN);
    CU_ASSERT_EQUAL(replica_write_outcome(lone, dropped), BATCH_DROPPED);
    CU_ASSERT_EQUAL(replica_write_outcome(lone, open), BATCH_WAITS);
    lone_close();
}

UNIT_TEST(replica_turn_results, a_flushed_database_is_freed_in_further_turns)
{
    open_follower(0);
    lone_run("EVAL for\ti=1,20000\tdo\tredis.call('set',i,1)end 0");
    for (uint32_t i = 0; i < 1000 && lone_turn().has_more_work; i++) {
    }
    lone_run("FLUSHALL");
    CU_ASSERT_TRUE(lone_turn().has_more_work);
    lone_close();
}

UNIT_TEST(replica_turn_results, an_origin_has_used_its_share_at_half_a_part_of_a_script)
{
    open_follower(0);
    lone_run("SET a 1");
    const struct batch_header header = {2, 1, 1, 1, 0};
    lone->share->steps = 0;
    CU_ASSERT_FALSE(fair_share_charge(lone, &header, lone->options.script_part_steps / 2 - 1));
    CU_ASSERT_TRUE(fair_share_charge(lone, &header, 1));
    lone_close();
}

UNIT_TEST(replica_turn_results, a_snapshots_sequence_has_jumped_if_this_node_never_sent_it)
{
    static const struct {
        uint64_t next_sequence;
        uint64_t sequence;
        uint64_t last_applied;
    } cases[] = {{5, 1024, 1024},
                 {5, 1025, 1},
                 {2000, 1999, 1999},
                 {2000, 2000, 976},
                 {5, UINT64_MAX, UINT64_MAX}};
    lone_open(3);
    for (size_t i = 0; i < COUNT(cases); i++) {
        lone->batches.next_sequence = cases[i].next_sequence;
        CU_ASSERT_EQUAL(fair_share_last_applied(lone, cases[i].sequence), cases[i].last_applied);
    }
    lone_close();
}

UNIT_TEST(replica_turn_results, discarding_the_entry_of_a_jump_gives_up_the_writes_of_this_node)
{
    lone_open(3);
    (void)write_batch();
    lone->share->requeued_index = 5;
    fair_share_discard_from(lone, 6);
    CU_ASSERT(lone->incarnation == 1 && replica_owes_answers(lone));
    fair_share_discard_from(lone, 5);
    CU_ASSERT(lone->incarnation > 1 && !replica_owes_answers(lone));
    lone_close();
}
