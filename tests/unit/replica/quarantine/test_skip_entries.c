/* test_skip_entries.c -- what a SKIP entry or its notice holds back, and which states it spoils. */
#include "replica/quarantine/quarantine.h"
#include "replica/quarantine/skips.h"
#include "replica/step.h"
#include "replica/write/fair_share.h"
#include "unit/replica/lone.h"

enum { OFFSET = 70 };

/* A follower whose log ends at last, and has applied only its first entry. */
static void open_follower(uint64_t last)
{
    lone_open(3);
    lone_follow(2);
    while (lone_append(slice_of(NULL, 0)) < last) {
    }
}

static void notify(uint64_t from, uint64_t index, uint64_t skip_index)
{
    lone_receive(from, (struct peer_message){.type = PEER_MESSAGE_SKIP_NOTICE,
                                             .skip_notice = {index, skip_index}});
}

UNIT_TEST(replica_skip_entries, an_uncommitted_skip_holds_its_entry_back_until_it_is_overwritten)
{
    open_follower(4);
    uint64_t skip_index = lone_append_skip(4, OFFSET);
    lone_commit(2);
    CU_ASSERT_EQUAL(skips_last_to_apply(lone), 2);
    lone_commit(4);
    CU_ASSERT_EQUAL(skips_last_to_apply(lone), 3);
    CU_ASSERT_FALSE(skips_is_committed(lone, (struct command_position){4, OFFSET}));
    lone_follow(3);
    struct raft_entry entry = {skip_index, lone->status.term, RAFT_ENTRY_NOOP, 0, NULL};
    struct raft_append append = {
        .previous_index = 4, .previous_term = 2, .entries_count = 1, .entries = &entry};
    lone_receive_raft(3, (struct raft_message){.type = RAFT_MESSAGE_APPEND, .append = append});
    CU_ASSERT_PTR_NULL(skips_find(lone, 4));
    CU_ASSERT_EQUAL(skips_last_to_apply(lone), 4);
    lone_close();
}

UNIT_TEST(replica_skip_entries, a_skip_names_one_command_and_lasts_as_long_as_its_entry)
{
    open_follower(4);
    uint64_t skip_index = lone_append_skip(4, OFFSET);
    lone_commit(skip_index);
    CU_ASSERT_EQUAL(skips_last_to_apply(lone), skip_index);
    CU_ASSERT_FALSE(skips_take(lone, (struct command_position){3, OFFSET}));
    CU_ASSERT_FALSE(skips_take(lone, (struct command_position){4, OFFSET + 1}));
    CU_ASSERT_FALSE(skips_are_ahead(lone));
    skips_hold(lone, 2, 1);
    CU_ASSERT_TRUE(skips_spoil_snapshot(lone, 3));
    lone_pass(1);
    CU_ASSERT_TRUE(skips_take(lone, (struct command_position){4, OFFSET}));
    CU_ASSERT_TRUE(skips_are_ahead(lone));
    lone_apply();
    CU_ASSERT_FALSE(skips_are_ahead(lone));
    for (uint64_t index = skip_index - 1; index <= skip_index; index++) {
        struct raft_event event = {.type = RAFT_EVENT_SNAPSHOT_SAVED, .snapshot_index = index};
        CU_ASSERT_EQUAL(replica_step(lone, &event), RESULT_OK);
        CU_ASSERT_EQUAL(skips_find(lone, 4) != NULL, index < skip_index);
    }
    lone_close();
}

UNIT_TEST(replica_skip_entries, notices_hold_the_earliest_entry_until_the_latest_skip)
{
    open_follower(12);
    notify(STRANGER, 4, 7); /* a new member does not know its leader yet */
    notify(2, 3, 9);
    notify(2, 5, 8);
    lone_commit(8);
    CU_ASSERT_EQUAL(skips_last_to_apply(lone), 2);
    lone_commit(9);
    CU_ASSERT_EQUAL(skips_last_to_apply(lone), 9);
    notify(STRANGER, 6, 11);
    CU_ASSERT_EQUAL(skips_last_to_apply(lone), 5);
    lone_close();
}

UNIT_TEST(replica_skip_entries, a_hold_ends_on_time_and_does_not_concern_an_applied_entry)
{
    open_follower(4);
    lone_commit(4);
    skips_hold(lone, 1, 100);
    CU_ASSERT_EQUAL(skips_last_to_apply(lone), 4);
    skips_hold(lone, 4, 100);
    lone_pass(99);
    CU_ASSERT_EQUAL(skips_last_to_apply(lone), 3);
    lone->quarantine->running = (struct command_position){4, 0};
    CU_ASSERT_FALSE(skips_hold_script(lone));
    lone->quarantine->running.offset = OFFSET;
    CU_ASSERT_TRUE(skips_hold_script(lone));
    lone_pass(1);
    CU_ASSERT_EQUAL(skips_last_to_apply(lone), 4);
    CU_ASSERT_FALSE(skips_hold_script(lone));
    lone_close();
}

UNIT_TEST(replica_skip_entries,
          a_notice_precedes_a_message_that_releases_the_entry_but_not_its_skip)
{
    static const struct {
        uint64_t released;
        uint64_t commit_index;
        uint32_t notices;
    } cases[] = {{3, 6, 0}, {4, 6, 1}, {5, 6, 1}, {6, 6, 0}, {4, 5, 0}};
    for (size_t i = 0; i < COUNT(cases); i++) {
        open_follower(5);
        CU_ASSERT_EQUAL(lone_append_skip(4, OFFSET), 6);
        lone_commit(cases[i].commit_index);
        uint64_t released = cases[i].released;
        const struct raft_message messages[] = {
            {.type = RAFT_MESSAGE_HEARTBEAT, .heartbeat = {.commit_index = released}},
            {.type = RAFT_MESSAGE_APPEND,
             .append = {.previous_index = released, .commit_index = 9}},
            {.type = RAFT_MESSAGE_APPEND,
             .append = {.previous_index = 9, .commit_index = released}},
        };
        skips_note_step(lone, &(struct raft_ready){.messages = messages, .messages_count = 3});
        CU_ASSERT_EQUAL(lone_take_sent(PEER_MESSAGE_SKIP_NOTICE), 3 * cases[i].notices);
        lone_close();
    }
}

UNIT_TEST(replica_skip_entries, a_state_is_discarded_only_if_it_has_begun_the_skipped_command)
{
    static const struct {
        uint64_t applied_index;
        struct command_position running;
        uint64_t commit_index;
        bool is_discarded;
    } cases[] = {
        {3, {4, 0}, 6, false},      {3, {4, OFFSET - 1}, 6, false}, {3, {4, OFFSET}, 6, true},
        {2, {3, OFFSET}, 6, false}, {4, {4, 0}, 6, true},           {5, {5, 0}, 6, true},
        {6, {6, 0}, 6, false},      {4, {4, 0}, 5, false},
    };
    for (size_t i = 0; i < COUNT(cases); i++) {
        open_follower(5);
        (void)lone_append_skip(4, OFFSET);
        lone_commit(cases[i].commit_index);
        lone->applied_index = cases[i].applied_index;
        lone->quarantine->running = cases[i].running;
        ASSERT_LOGS(skips_review(lone), "it discards its state", cases[i].is_discarded);
        ASSERT_LOGS(skips_review(lone), "it discards its state", 0);
        CU_ASSERT_EQUAL(replica_is_state_missing(lone), cases[i].is_discarded);
        lone_close();
    }
}

UNIT_TEST(replica_skip_entries, a_single_member_keeps_the_skipped_command_and_says_so_once)
{
    lone_open(1);
    for (uint32_t i = 0; i < 10; i++) {
        (void)lone_turn();
    }
    uint64_t index = lone->status.last_index;
    lone_apply();
    lone_commit(lone_append_skip(index, OFFSET));
    ASSERT_LOGS(skips_review(lone), "it keeps the command's effects", 1);
    ASSERT_LOGS(skips_review(lone), "it keeps the command's effects", 0);
    CU_ASSERT_TRUE(skips_are_ahead(lone));
    lone_apply();
    CU_ASSERT_FALSE(skips_are_ahead(lone));
    lone_close();
}

UNIT_TEST(replica_skip_entries, a_skipped_command_jumps_if_the_log_shows_that_its_origin_did)
{
    enum { SEQUENCE = 5, JUMPED = SEQUENCE + 1025, LAST = SEQUENCE + LIMIT_BATCHES_IN_FLIGHT };
    static const struct {
        struct batch_header later[2];
        bool jumps;
    } cases[] = {
        {{{2, 1, LAST, 1, 0}, {2, 1, JUMPED, 1, 0}}, true},
        {{{2, 1, JUMPED, 1, 0}, {2, 1, JUMPED + 1, 1, 0}}, true},
        {{{2, 1, LAST + 1, 1, 0}, {2, 1, JUMPED, 1, 0}}, false},
        {{{2, 2, JUMPED, 1, 0}, {3, 1, JUMPED, 1, 0}}, false},
    };
    struct buf commands = {0};
    lone_put_command(&commands, "SET a 1", NULL);
    for (size_t i = 0; i < COUNT(cases); i++) {
        open_follower(3);
        (void)lone_append_batch(cases[i].later[0], buf_slice(&commands));
        (void)lone_append_batch(cases[i].later[1], buf_slice(&commands));
        lone_commit(lone_append_skip(2, OFFSET));
        CU_ASSERT_EQUAL(sequences_take(&lone->sequences, 2, 1, 1), SEQUENCE_NEXT);
        lone->quarantine->is_skipping = skips_take(lone, (struct command_position){2, OFFSET});
        struct batch_header header = {2, 1, SEQUENCE, 1, 0};
        CU_ASSERT_EQUAL(fair_share_charge(lone, &header, 0), cases[i].jumps);
        lone->quarantine->is_skipping = false;
        CU_ASSERT_FALSE(fair_share_charge(lone, &header, 0));
        lone_close();
    }
    buf_deinit(&commands);
}
