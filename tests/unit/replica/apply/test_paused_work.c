/* test_paused_work.c -- when work pauses, what permits a script to go on, and who waits meanwhile.
 */
#include "replica/apply/script_permit.h"
#include "replica/apply/work.h"
#include "replica/quarantine/skips.h"
#include "replica/write/fair_share.h"
#include "replica/write/forward.h"
#include "replica/write/give_up.h"
#include "script/script.h"
#include "unit/replica/lone.h"

#define ENDLESS "EVAL while(1)do\tend 0"

enum { PART_STEPS = 100 * 1000 };

static uint32_t rests;    /* that let the job go on */
static uint32_t given_up; /* clients */
static uint32_t turns_ended;
static const void *last_given_up;

static void give_up(void *context, const struct waiter *waiters, uint32_t count,
                    enum audience_outcome outcome)
{
    (void)context;
    for (uint32_t i = 0; i < count && outcome != AUDIENCE_LEAVES; i++) {
        given_up += waiters[i].client != NULL;
        last_given_up = waiters[i].client != NULL ? waiters[i].client : last_given_up;
    }
}

static bool end_turn(void *context)
{
    (void)context;
    turns_ended += replica_can_pause(lone);
    return false;
}

static void open_follower_at(uint32_t level)
{
    struct audience audience = audience_of_none;
    audience.give_up = give_up;
    audience.end_turn = end_turn;
    lone_open_with(&(struct lone_setup){.members = 3, .level = level, .audience = &audience});
    lone_follow(2);
    lone->options.script_part_steps = PART_STEPS;
    rests = given_up = turns_ended = 0;
}

static void open_follower(void)
{
    open_follower_at(LEVEL_LATEST);
}

/* Works for a millisecond between two rests, five times. */
static bool job(struct replica *replica)
{
    for (uint32_t i = 0; i < 5; i++) {
        lone_host.busy_us += 1000;
        rests += work_rest(replica);
    }
    return false;
}

static uint64_t begin_script(const char *words)
{
    uint64_t index = lone_append_words(words);
    lone_commit(index);
    (void)lone_turn();
    CU_ASSERT_TRUE(replica_is_paused(lone));
    return index;
}

static void permit(uint64_t index, uint32_t part, bool ends)
{
    struct buf payload = {0};
    entry_payload_put_script(&payload, &(struct entry_header){.kind = ENTRY_SCRIPT},
                             &(struct entry_script){index, part, ends});
    lone_commit(lone_append(buf_slice(&payload)));
    buf_deinit(&payload);
}

static bool is_paused_after_turn(void)
{
    (void)lone_turn();
    return replica_is_paused(lone);
}

UNIT_TEST(replica_paused_work, a_job_pauses_after_three_milliseconds_or_so_many_looks)
{
    open_follower();
    CU_ASSERT_TRUE(work_do(lone, job));
    CU_ASSERT(rests == 2 && replica_is_paused(lone) && !replica_waits_for_log(lone));
    CU_ASSERT_EQUAL(replica_kill_script(lone), SCRIPT_KILL_NOTHING);
    CU_ASSERT_TRUE(work_do(lone, job)); /* the job that it was called with is still to be done */
    CU_ASSERT(rests == 5 && !replica_is_paused(lone));
    lone->work->looks_max = 2;
    CU_ASSERT_TRUE(work_do(lone, job));
    work_give_up(lone);
    CU_ASSERT(rests == 6 && !replica_is_paused(lone));
    lone_close();
}

UNIT_TEST(replica_paused_work, nothing_pauses_outside_a_job_or_without_a_state)
{
    open_follower();
    (void)job(lone);
    lone->is_state_missing = true;
    CU_ASSERT_FALSE(work_do(lone, job));
    CU_ASSERT_EQUAL(rests, 10);
    lone_close();
}

UNIT_TEST(replica_paused_work, killing_a_read_ends_one_read_and_no_command_of_the_log)
{
    open_follower();
    lone->work->kills_read = true;
    script_permit_count(lone, true);
    CU_ASSERT_TRUE(work_rest(lone));
    script_permit_count(lone, false);
    CU_ASSERT_FALSE(work_rest(lone));
    CU_ASSERT_TRUE(work_rest(lone));
    lone_close();
}

UNIT_TEST(replica_paused_work, only_the_permit_for_its_entry_and_part_ends_a_script)
{
    open_follower();
    uint64_t index = begin_script(ENDLESS);
    permit(index + 1, 0, true);
    permit(index, 1, true);
    CU_ASSERT_TRUE(is_paused_after_turn());
    permit(index, 0, false);
    permit(index, 1, true);
    CU_ASSERT_FALSE(is_paused_after_turn());
    lone_close();
}

UNIT_TEST(replica_paused_work, a_script_that_has_written_is_ended_and_undone_by_the_log)
{
    open_follower();
    uint64_t index = begin_script("EVAL redis.call('set','a',1)while(1)do\tend 0");
    CU_ASSERT_EQUAL(replica_kill_script(lone), SCRIPT_KILL_ASKED);
    CU_ASSERT_EQUAL(keyspace_keys_count(lone->keyspace, 0), 1);
    permit(index, 0, true);
    CU_ASSERT_FALSE(is_paused_after_turn());
    CU_ASSERT_EQUAL(keyspace_keys_count(lone->keyspace, 0), 0);
    lone_close();
}

UNIT_TEST(replica_paused_work, at_level_5_a_script_that_has_written_is_not_ended)
{
    open_follower_at(LEVEL_KILL_AFTER_WRITES - 1);
    uint64_t index = begin_script("EVAL redis.call('set','a',1)while(1)do\tend 0");
    CU_ASSERT_EQUAL(replica_kill_script(lone), SCRIPT_KILL_TOO_LATE);
    permit(index, 0, true);
    CU_ASSERT_TRUE(is_paused_after_turn());
    lone_close();
}

UNIT_TEST(replica_paused_work, a_script_that_is_held_back_does_not_see_its_permit)
{
    open_follower();
    uint64_t index = begin_script(ENDLESS);
    skips_hold(lone, index, 1);
    permit(index, 0, true);
    CU_ASSERT_TRUE(is_paused_after_turn());
    lone_pass(1);
    CU_ASSERT_FALSE(is_paused_after_turn());
    lone_close();
}

UNIT_TEST(replica_paused_work, an_entry_that_is_held_back_during_a_pause_is_not_applied_after_it)
{
    for (uint64_t is_held = 0; is_held < 2; is_held++) {
        open_follower();
        uint64_t index = lone_append_words(ENDLESS);
        (void)begin_script("SET a 1");
        skips_hold(lone, index + 1, (uint32_t)is_held);
        permit(index, 0, true);
        (void)lone_turn();
        CU_ASSERT_EQUAL(lone->applied_index, index + 1 - is_held);
        lone_close();
    }
}

UNIT_TEST(replica_paused_work, a_row_of_entries_that_pause_ends_after_the_second)
{
    open_follower();
    uint64_t index = lone_append_words(ENDLESS);
    struct buf script = {0};
    lone_put_command(&script, ENDLESS, NULL);
    /* The first script uses up the share of its origin. */
    (void)lone_append_batch((struct batch_header){3, 1, 1, 1, 0}, buf_slice(&script));
    buf_deinit(&script);
    (void)begin_script("SET a 1");
    permit(index, 0, true);
    CU_ASSERT_TRUE(is_paused_after_turn());
    permit(index + 1, 0, true);
    CU_ASSERT_TRUE(lone_turn().has_more_work);
    CU_ASSERT_EQUAL(lone->applied_index, index + 1);
    lone_close();
}

UNIT_TEST(replica_paused_work, a_node_is_cut_off_once_its_script_has_waited_as_long_as_clients_do)
{
    open_follower();
    (void)lone_turn();
    CU_ASSERT_EQUAL(turns_ended, 1);
    uint64_t index = begin_script(ENDLESS);
    uint64_t round = replica_join_round(lone);
    lone_pass(lone->options.request_timeout_ms - 1);
    CU_ASSERT_FALSE(lone_turn().has_more_work);
    CU_ASSERT(replica_waits_for_log(lone) && !replica_is_cut_off(lone));
    lone_pass(1);
    (void)lone_turn();
    CU_ASSERT_TRUE(replica_is_cut_off(lone));
    CU_ASSERT_EQUAL(replica_round_state(lone, round), REPLICA_ROUND_FAILED);
    lone->work->looks_max = 1;
    permit(index, 0, false);
    CU_ASSERT(is_paused_after_turn() && !replica_is_cut_off(lone));
    lone_close();
}

UNIT_TEST(replica_paused_work, a_state_that_is_given_up_applies_nothing_more_and_tells_its_clients)
{
    static int client;
    struct buf commands = {0};
    open_follower();
    const struct slice script[] = {SLICE_LITERAL("EVAL"), SLICE_LITERAL("while 1 do end"),
                                   SLICE_LITERAL("0")};
    (void)replica_write(lone, &(struct waiter){0},
                        &(struct given_command){.arguments = script, .arguments_count = 3});
    (void)lone_write(&client, SLICE_LITERAL("v"));
    forward_batches(lone);
    const struct peer_message *sent = lone_find_sent(PEER_MESSAGE_FORWARD);
    CU_ASSERT_PTR_NOT_NULL_FATAL(sent);
    buf_append_slice(&commands, sent->forward.commands);
    uint64_t index = lone_append_batch(sent->forward.header, buf_slice(&commands));
    (void)begin_script("SET a 1");
    work_give_up(lone);
    CU_ASSERT_EQUAL(lone->applied_index, index - 1);
    CU_ASSERT_EQUAL(keyspace_keys_count(lone->keyspace, 0), 0);
    CU_ASSERT(given_up == 1 && last_given_up == &client);
    buf_deinit(&commands);
    lone_close();
}

UNIT_TEST(replica_paused_work, only_the_client_whose_command_is_paused_does_not_time_out)
{
    static int working;
    static int waiting;
    open_follower();
    (void)lone_write(&working, SLICE_LITERAL("v"));
    (void)lone_write(&waiting, SLICE_LITERAL("v"));
    batches_close_open(&lone->batches);
    replica_note_client(lone, &working);
    CU_ASSERT_TRUE(work_do(lone, job));
    lone_pass(lone->options.request_timeout_ms);
    give_up_overdue(lone);
    CU_ASSERT(given_up == 1 && last_given_up == &waiting);
    CU_ASSERT_EQUAL(batches_count_commands(&lone->batches), 1);
    lone_close();
}

UNIT_TEST(replica_paused_work, a_script_that_waits_for_the_log_times_out_after_its_own_work)
{
    static int client;
    struct buf commands = {0};
    const struct slice script[] = {SLICE_LITERAL("EVAL"), SLICE_LITERAL("while 1 do end"),
                                   SLICE_LITERAL("0")};
    open_follower();
    (void)replica_write(lone, &(struct waiter){.client = &client},
                        &(struct given_command){.arguments = script, .arguments_count = 3});
    forward_batches(lone);
    const struct peer_message *sent = lone_find_sent(PEER_MESSAGE_FORWARD);
    CU_ASSERT_PTR_NOT_NULL_FATAL(sent);
    buf_append_slice(&commands, sent->forward.commands);
    lone_commit(lone_append_batch(sent->forward.header, buf_slice(&commands)));
    CU_ASSERT_TRUE(is_paused_after_turn());
    replica_note_client(lone, &client);
    uint64_t own_ms = fair_share_own_ms(script_engine_steps(lone->scripts));
    lone_pass(lone->options.request_timeout_ms + own_ms - 1);
    give_up_overdue(lone);
    CU_ASSERT_EQUAL(given_up, 0);
    lone_pass(1);
    lone->give_up_again_ms = 0;
    give_up_overdue(lone);
    CU_ASSERT_EQUAL(given_up, 1);
    buf_deinit(&commands);
    lone_close();
}

/* -1: none is due; else whether it ends the script. */
static int due_permit(void)
{
    struct entry_script script;
    return script_permit_is_due(lone, &script) ? script.ends : -1;
}

UNIT_TEST(replica_paused_work, a_kill_goes_to_the_leader_and_waits_for_the_end_of_the_part)
{
    open_follower();
    lone->options.script_part_steps = 1000 * PART_STEPS;
    lone->work->looks_max = 1;
    uint64_t index = begin_script(ENDLESS);
    CU_ASSERT_EQUAL(replica_kill_script(lone), SCRIPT_KILL_ASKED);
    script_permit_turn(lone);
    CU_ASSERT_EQUAL(lone_take_sent(PEER_MESSAGE_SCRIPT_KILL), 1);
    CU_ASSERT_EQUAL(due_permit(), -1);
    lone->status.role = RAFT_LEADER;
    CU_ASSERT_EQUAL(replica_kill_script(lone), SCRIPT_KILL_ASKED);
    lone->options.script_part_steps = script_engine_steps(lone->scripts) + 1;
    CU_ASSERT_EQUAL(due_permit(), -1);
    lone->options.script_part_steps--;
    CU_ASSERT_EQUAL(due_permit(), 1);
    script_permit_proposed(lone, &(struct entry_script){index, 0, true});
    lone_follow(3);
    CU_ASSERT_EQUAL(due_permit(), 0);
    lone_close();
}

UNIT_TEST(replica_paused_work, a_late_kill_spares_the_next_script_of_the_entry)
{
    open_follower();
    const uint64_t index = begin_script(ENDLESS);
    script_permit_kill(lone, index, 1);
    CU_ASSERT_EQUAL(due_permit(), 1);
    script_permit_count(lone, false);
    lone->permit->is_counting = true;
    script_permit_kill(lone, index, 1);
    CU_ASSERT_EQUAL(due_permit(), 0);
    script_permit_kill(lone, index, lone->permit->steps_before + 1);
    CU_ASSERT_EQUAL(due_permit(), 1);
    lone_close();
}

UNIT_TEST(replica_paused_work, a_permit_is_due_once_a_term_until_the_log_has_one)
{
    open_follower();
    script_permit_kill(lone, lone->applied_index, 0);
    CU_ASSERT_EQUAL(due_permit(), -1);
    uint64_t index = begin_script(ENDLESS);
    script_permit_proposed(lone, &(struct entry_script){index - 1, 0, false});
    CU_ASSERT_EQUAL(due_permit(), 0);
    script_permit_proposed(lone, &(struct entry_script){index, 0, false});
    CU_ASSERT_EQUAL(due_permit(), -1);
    lone_follow(3);
    CU_ASSERT_EQUAL(due_permit(), 0);
    permit(index, 0, false);
    CU_ASSERT_EQUAL(due_permit(), -1);
    lone_close();
}

UNIT_TEST(replica_paused_work, a_term_that_begins_with_a_configuration_ends_an_undecided_script)
{
    struct buf members = {0};
    open_follower();
    raft_configuration_encode(replica_configuration(lone), &members);
    (void)begin_script(ENDLESS);
    lone_follow(3);
    (void)lone_append(slice_of(NULL, 0));
    lone_commit(lone_append_entry(RAFT_ENTRY_CONFIGURATION, buf_slice(&members)));
    CU_ASSERT_EQUAL(due_permit(), 0);
    lone_follow(2);
    lone_commit(lone_append_entry(RAFT_ENTRY_CONFIGURATION, buf_slice(&members)));
    CU_ASSERT_EQUAL(due_permit(), 1);
    buf_deinit(&members);
    lone_close();
}
