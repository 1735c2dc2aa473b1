/* test_skip_survey.c -- how a leader decides about QUORUM SKIP from its members' reports. */
#include "replica/quarantine/quarantine.h"
#include "replica/quarantine/skip_request.h"
#include "replica/quarantine/skip_survey.h"
#include "replica/quarantine/skips.h"
#include "replica/settings/settings.h"
#include "replica/snapshot/snapshot.h"
#include "unit/replica/lone.h"

enum { INDEX = 50, OFFSET = 70, LEARNER = 4, NUMBER = 77, SURVEY_MS = 2000 };

#define QUARANTINED(at, offset)                                                                    \
    {                                                                                              \
        INDEX, 9, INDEX - 1, at, offset, APPLY_QUARANTINED                                         \
    }
#define RUNNING(at, offset)                                                                        \
    {                                                                                              \
        INDEX, 9, (at)-1, at, offset, APPLY_IN_COMMAND                                             \
    }
#define APPLIED(index)                                                                             \
    {                                                                                              \
        INDEX, 9, index, 0, 0, APPLY_BETWEEN_ENTRIES                                               \
    }
#define NO_STATE                                                                                   \
    {                                                                                              \
        INDEX, 9, INDEX, 0, 0, APPLY_NO_STATE                                                      \
    }

static const struct peer_skip_report stuck = QUARANTINED(INDEX, OFFSET);
static const struct peer_skip_report behind = APPLIED(1);

static void open_leader(uint32_t level)
{
    lone_open_with(&(struct lone_setup){.members = 4, .learners = 1 << LEARNER, .level = level});
    lone_lead();
}

static void request(uint64_t from, bool force)
{
    lone_receive(from, (struct peer_message){.type = PEER_MESSAGE_SKIP_REQUEST,
                                             .skip_request = {NUMBER, INDEX, force}});
}

static void report(uint64_t from, struct peer_skip_report said)
{
    lone_receive(from,
                 (struct peer_message){.type = PEER_MESSAGE_SKIP_REPORT, .skip_report = said});
}

static void report_all(void)
{
    report(2, stuck);
    report(3, behind);
    report(LEARNER, behind);
}

static uint32_t count_in_turn(enum peer_message_type type)
{
    lone_forget();
    skip_survey_turn(lone);
    return lone_take_sent(type);
}

static bool answers(enum skip_outcome outcome, uint64_t detail)
{
    lone_forget();
    skip_survey_turn(lone);
    const struct peer_message *sent = lone_find_sent(PEER_MESSAGE_SKIP_ANSWER);
    return sent != NULL && sent->skip_answer.number == NUMBER &&
           sent->skip_answer.outcome == outcome && sent->skip_answer.detail == detail;
}

UNIT_TEST(replica_skip_survey, the_reports_decide_the_answer)
{
    static const struct {
        struct peer_skip_report reports[3]; /* of two voters and the learner */
        bool force;
        enum skip_outcome outcome;
        uint64_t detail;
    } cases[] = {
        {{QUARANTINED(INDEX, OFFSET), APPLIED(INDEX - 1), NO_STATE}, false, SKIP_APPENDED, 3},
        {{QUARANTINED(INDEX, OFFSET), APPLIED(INDEX), NO_STATE}, false, SKIP_APPLIED, 3},
        {{QUARANTINED(INDEX, OFFSET), APPLIED(INDEX), NO_STATE}, true, SKIP_APPENDED, 3},
        {{QUARANTINED(INDEX, OFFSET), RUNNING(INDEX, OFFSET), NO_STATE}, false, SKIP_APPENDED, 3},
        {{QUARANTINED(INDEX, 1), RUNNING(INDEX, 2), NO_STATE}, false, SKIP_APPLIED, 3},
        {{QUARANTINED(INDEX, 1), RUNNING(INDEX - 1, 2), NO_STATE}, false, SKIP_APPENDED, 3},
        {{QUARANTINED(INDEX, 9), QUARANTINED(INDEX, 5), RUNNING(INDEX, 7)}, false, SKIP_APPLIED, 4},
        {{QUARANTINED(INDEX, 5), QUARANTINED(INDEX, 9), RUNNING(INDEX, 7)}, false, SKIP_APPLIED, 4},
        {{QUARANTINED(INDEX, 5), QUARANTINED(7, 1), NO_STATE}, false, SKIP_APPENDED, 3},
        {{RUNNING(INDEX, OFFSET), NO_STATE, QUARANTINED(INDEX, OFFSET)}, false, SKIP_NO_SOURCE, 0},
        {{RUNNING(INDEX, 4), NO_STATE, QUARANTINED(INDEX, 5)}, false, SKIP_APPENDED, 3},
        {{APPLIED(INDEX), NO_STATE, QUARANTINED(INDEX, OFFSET)}, true, SKIP_NO_SOURCE, 0},
        {{APPLIED(1), QUARANTINED(7, 1), NO_STATE}, false, SKIP_NOT_QUARANTINED, 7},
        {{APPLIED(1), RUNNING(INDEX, 1), NO_STATE}, false, SKIP_NOT_QUARANTINED, 0},
    };
    for (size_t i = 0; i < COUNT(cases); i++) {
        open_leader(0);
        lone->is_state_missing = true;
        request(2, cases[i].force);
        for (uint32_t k = 0; k < 3; k++) {
            report(2 + k, cases[i].reports[k]);
        }
        CU_ASSERT(answers(cases[i].outcome, cases[i].detail));
        bool is_appended = cases[i].outcome == SKIP_APPENDED;
        const struct skip *skip = skips_find(lone, INDEX);
        CU_ASSERT_EQUAL(skip != NULL && skip->position.index == INDEX, is_appended);
        CU_ASSERT_EQUAL(lone_take_sent(PEER_MESSAGE_SKIP_SURVEY), is_appended ? 3 : 6);
        CU_ASSERT_EQUAL(skips_deadline_ms(lone) != UINT64_MAX, is_appended);
        lone_close();
    }
}

UNIT_TEST(replica_skip_survey, silent_members_are_asked_again_until_the_survey_ends)
{
    open_leader(0);
    CU_ASSERT_EQUAL(skip_survey_deadline_ms(lone), UINT64_MAX);
    request(2, false);
    CU_ASSERT_EQUAL(skip_survey_deadline_ms(lone), lone->now_ms + 200);
    CU_ASSERT_EQUAL(count_in_turn(PEER_MESSAGE_SKIP_SURVEY), 3);
    report(2, stuck);
    lone_pass(199);
    CU_ASSERT_EQUAL(count_in_turn(PEER_MESSAGE_SKIP_SURVEY), 0);
    request(3, true); /* does not replace the open one */
    lone_pass(1);
    CU_ASSERT_EQUAL(count_in_turn(PEER_MESSAGE_SKIP_SURVEY), 3);
    lone_pass(SURVEY_MS - 200);
    ASSERT_LOGS(CU_ASSERT(answers(SKIP_APPENDED, 3)), "is skipped without an answer from", 2);
    CU_ASSERT_EQUAL(lone_take_sent(PEER_MESSAGE_SKIP_SURVEY), 0);
    lone_close();
}

UNIT_TEST(replica_skip_survey, repeated_foreign_and_outdated_reports_do_not_count)
{
    open_leader(0);
    request(2, false);
    report(2, stuck);
    report(2, stuck);
    report(3, behind);
    report(STRANGER, behind);
    report(LEARNER, (struct peer_skip_report){.survey_index = INDEX + 1});
    struct peer_skip_report lagging = stuck;
    lagging.commit_index = lone->commit_index - 1;
    report(LEARNER, lagging);
    CU_ASSERT_EQUAL(count_in_turn(PEER_MESSAGE_SKIP_ANSWER), 0);
    lagging.state = APPLY_BETWEEN_ENTRIES;
    report(LEARNER, lagging);
    CU_ASSERT(answers(SKIP_APPENDED, 3));
    lone_close();
}

UNIT_TEST(replica_skip_survey, a_command_is_skipped_again_only_if_a_member_is_still_quarantined)
{
    open_leader(0);
    uint64_t earlier = lone_append_skip(INDEX, 1);
    request(2, false);
    report_all();
    CU_ASSERT(answers(SKIP_APPENDED, earlier));
    lone_commit(earlier);
    request(2, false);
    report(2, behind);
    report_all();
    CU_ASSERT(answers(SKIP_APPENDED, earlier));
    request(2, false);
    report_all();
    CU_ASSERT(answers(SKIP_APPENDED, earlier + 1));
    lone_close();
}

UNIT_TEST(replica_skip_survey, a_member_of_an_earlier_version_prevents_a_skip_below_its_level)
{
    for (uint32_t level = LEVEL_SKIP - 1; level <= LEVEL_SKIP; level++) {
        open_leader(level);
        settings_note_peer(lone, 3, LEVEL_SKIP - 1);
        request(2, false);
        CU_ASSERT_EQUAL(count_in_turn(PEER_MESSAGE_SKIP_SURVEY), 2);
        report_all();
        CU_ASSERT(answers(level < LEVEL_SKIP ? SKIP_OUTDATED : SKIP_APPENDED, 3));
        lone_close();
    }
    open_leader(LEVEL_FIRST);
    request(2, false);
    report_all();
    CU_ASSERT(answers(SKIP_APPENDED, 3));
    lone_close();
}

UNIT_TEST(replica_skip_survey, a_leader_that_hands_over_gives_no_answer_and_keeps_the_holds)
{
    open_leader(0);
    request(2, false);
    skip_survey_turn(lone);
    report_all();
    replica_transfer_leadership(lone);
    CU_ASSERT_EQUAL(count_in_turn(PEER_MESSAGE_SKIP_ANSWER), 0);
    CU_ASSERT_PTR_NULL(skips_find(lone, INDEX));
    CU_ASSERT_NOT_EQUAL(skips_deadline_ms(lone), UINT64_MAX);
    lone_close();
}

UNIT_TEST(replica_skip_survey, a_survey_belongs_to_the_leader_of_one_term)
{
    open_leader(0);
    request(2, false);
    lone_lead();
    CU_ASSERT_EQUAL(count_in_turn(PEER_MESSAGE_SKIP_SURVEY), 0);
    request(STRANGER, false);
    CU_ASSERT_EQUAL(skip_survey_deadline_ms(lone), UINT64_MAX);
    request(2, false);
    lone_wake(3 * LONE_ELECTION_MS);
    CU_ASSERT_NOT_EQUAL(lone->status.role, RAFT_LEADER);
    CU_ASSERT_EQUAL(count_in_turn(PEER_MESSAGE_SKIP_ANSWER), 0);
    request(2, false);
    CU_ASSERT_EQUAL(skip_survey_deadline_ms(lone), UINT64_MAX);
    lone_close();
}

static uint32_t count_reports_to(uint64_t from, uint64_t index, uint32_t hold_ms)
{
    lone_receive(from, (struct peer_message){.type = PEER_MESSAGE_SKIP_SURVEY,
                                             .skip_survey = {index, hold_ms}});
    return lone_take_sent(PEER_MESSAGE_SKIP_REPORT);
}

UNIT_TEST(replica_skip_survey, a_member_reports_only_to_its_leader_even_if_it_does_not_know_it)
{
    lone_open(3);
    lone_follow(2);
    CU_ASSERT_EQUAL(count_reports_to(3, INDEX, 100), 0);
    CU_ASSERT_EQUAL(count_reports_to(2, INDEX, 100), 1);
    CU_ASSERT_EQUAL(count_reports_to(2, 0, 0), 1);
    CU_ASSERT_EQUAL(skips_deadline_ms(lone), lone->now_ms + 100);
    lone_pass(100);
    CU_ASSERT_EQUAL(skips_deadline_ms(lone), UINT64_MAX);
    settings_note_peer(lone, STRANGER, LEVEL_LATEST);
    lone_follow(STRANGER);
    CU_ASSERT_EQUAL(count_reports_to(STRANGER, INDEX, 100), 1);
    lone_close();
}

UNIT_TEST(replica_skip_survey, a_member_reports_the_command_that_it_is_running)
{
    lone_open(3);
    lone_follow(2);
    lone->quarantine->running = (struct command_position){INDEX, OFFSET};
    lone_receive(2, (struct peer_message){.type = PEER_MESSAGE_SKIP_SURVEY});
    const struct peer_message *sent = lone_find_sent(PEER_MESSAGE_SKIP_REPORT);
    CU_ASSERT_PTR_NOT_NULL_FATAL(sent);
    CU_ASSERT(sent->skip_report.state == APPLY_IN_COMMAND && sent->skip_report.offset == OFFSET);
    lone_close();
}

UNIT_TEST(replica_skip_survey, a_leader_that_cannot_apply_hands_over_to_a_voter_that_can)
{
    static const struct {
        uint64_t member;
        enum apply_state state;
        bool is_stuck;
        bool is_state_missing;
        bool hands_over;
    } cases[] = {
        {2, APPLY_BETWEEN_ENTRIES, true, false, true},
        {2, APPLY_BETWEEN_ENTRIES, false, false, false},
        {2, APPLY_IN_COMMAND, true, false, true},
        {2, APPLY_QUARANTINED, true, false, false},
        {2, APPLY_QUARANTINED, true, true, true},
        {2, APPLY_NO_STATE, true, true, false},
        {LEARNER, APPLY_BETWEEN_ENTRIES, true, false, false},
    };
    for (size_t i = 0; i < COUNT(cases); i++) {
        open_leader(0);
        snapshot_receive_want(lone, cases[i].is_stuck ? INDEX : 0);
        lone->is_state_missing = cases[i].is_state_missing;
        report(cases[i].member, (struct peer_skip_report){.state = cases[i].state});
        CU_ASSERT_EQUAL(lone->status.transfer_to, cases[i].hands_over ? 2 : RAFT_ID_NONE);
        lone_close();
    }
}

UNIT_TEST(replica_skip_survey, a_quarantined_leader_looks_for_a_successor)
{
    open_leader(0);
    lone->quarantine->command.position = (struct command_position){INDEX, OFFSET};
    CU_ASSERT_EQUAL(count_in_turn(PEER_MESSAGE_SKIP_SURVEY), 3);
    lone_close();
}

UNIT_TEST(replica_skip_survey, a_stuck_leader_looks_for_a_successor_once_its_skip_is_committed)
{
    open_leader(0);
    snapshot_receive_want(lone, INDEX);
    uint64_t index = lone_append_skip(INDEX, 1);
    CU_ASSERT_EQUAL(count_in_turn(PEER_MESSAGE_SKIP_SURVEY), 0);
    lone_commit(index);
    CU_ASSERT_EQUAL(skip_survey_deadline_ms(lone), lone->now_ms + 200);
    CU_ASSERT_EQUAL(count_in_turn(PEER_MESSAGE_SKIP_SURVEY), 3);
    lone_pass(999);
    CU_ASSERT_EQUAL(count_in_turn(PEER_MESSAGE_SKIP_SURVEY), 0);
    lone_pass(1);
    CU_ASSERT_EQUAL(count_in_turn(PEER_MESSAGE_SKIP_SURVEY), 3);
    request(2, false);
    report(2, (struct peer_skip_report){.state = APPLY_BETWEEN_ENTRIES});
    CU_ASSERT_EQUAL(lone->status.transfer_to, RAFT_ID_NONE);
    lone_follow(2);
    CU_ASSERT_EQUAL(count_in_turn(PEER_MESSAGE_SKIP_SURVEY), 0);
    CU_ASSERT_EQUAL(count_in_turn(PEER_MESSAGE_SKIP_SURVEY), 0);
    lone_close();
}

static uint32_t count_requests(void)
{
    skip_request_turn(lone);
    return lone_take_sent(PEER_MESSAGE_SKIP_REQUEST);
}

UNIT_TEST(replica_skip_survey, a_request_is_repeated_to_a_connected_leader_that_knows_it)
{
    struct peer_skip_answer answer;
    lone_open(3);
    lone_follow(2);
    settings_note_peer(lone, 2, 0);
    uint64_t ticket = replica_request_skip(lone, INDEX, false);
    CU_ASSERT_EQUAL(count_requests(), 0);
    settings_note_peer(lone, 2, LEVEL_SKIP);
    lone_pass(199);
    CU_ASSERT_EQUAL(count_requests(), 0);
    lone_pass(1);
    CU_ASSERT_EQUAL(count_requests(), 1);
    settings_note_peer(lone, 2, LEVEL_SKIP - 1);
    lone_pass(200);
    CU_ASSERT_EQUAL(count_requests(), 0);
    lone_pass(lone->options.request_timeout_ms);
    CU_ASSERT_EQUAL(count_requests(), 0);
    CU_ASSERT(replica_get_skip_answer(lone, ticket, &answer));
    CU_ASSERT(answer.outcome == SKIP_OUTDATED && answer.detail == 2);
    settings_note_peer(lone, 2, LEVEL_SKIP);
    ticket = replica_request_skip(lone, INDEX, false);
    skip_request_on_answer(lone, &(struct peer_skip_answer){ticket, 9, SKIP_APPENDED});
    CU_ASSERT_EQUAL(count_requests(), 0);
    lone_close();
}
