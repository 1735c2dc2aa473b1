/* test_skip_limits.c -- the answers that end a request to skip a command, and the snapshots that a
 * SKIP entry spoils. The replica is bare memory that knows no leader. */
#include "lib/unit.h"
#include "replica/quarantine/skip_request.h"
#include "replica/quarantine/skip_survey.h"
#include "replica/quarantine/skips.h"
#include "replica/replica_internal.h"
#include "replica/settings/settings.h"

#define COUNT(table) (sizeof(table) / sizeof((table)[0]))

enum { BEGIN_MS = 1000, TIMEOUT_MS = 500, COMMAND_INDEX = 10, SKIP_INDEX = 20 };

static struct skips skips;
static struct skip_request request;
static struct skip_survey survey;
static struct settings settings;
static struct replica replica;

static void reset(void)
{
    skips = (struct skips){0};
    request = (struct skip_request){0};
    survey = (struct skip_survey){0};
    replica = (struct replica){
        .skips = &skips, .skip_request = &request, .skip_survey = &survey, .settings = &settings};
    prng_init(&replica.prng, 1);
    replica.now_ms = BEGIN_MS;
    replica.options.request_timeout_ms = TIMEOUT_MS;
}

static uint64_t open_request(void)
{
    reset();
    uint64_t ticket = replica_request_skip(&replica, COMMAND_INDEX, false);
    CU_ASSERT_NOT_EQUAL(ticket, 0);
    return ticket;
}

static void answer(uint64_t ticket, enum skip_outcome outcome, uint64_t detail)
{
    skip_request_on_answer(&replica, &(struct peer_skip_answer){ticket, detail, outcome});
}

static bool is_open(uint64_t ticket)
{
    struct peer_skip_answer got;
    return !replica_get_skip_answer(&replica, ticket, &got);
}

static bool has_ended_with(uint64_t ticket, enum skip_outcome outcome, uint64_t detail)
{
    struct peer_skip_answer got;
    return replica_get_skip_answer(&replica, ticket, &got) && got.outcome == outcome &&
           got.detail == detail;
}

UNIT_TEST(replica_skip_limits, one_request_at_a_time_takes_only_its_own_first_answer)
{
    uint64_t first = open_request();
    CU_ASSERT_EQUAL(replica_request_skip(&replica, COMMAND_INDEX + 1, false), 0);
    answer(first + 1, SKIP_APPLIED, 2);
    CU_ASSERT(is_open(first));
    answer(first, SKIP_APPLIED, 3);
    answer(first, SKIP_NO_SOURCE, 0);
    CU_ASSERT(has_ended_with(first, SKIP_APPLIED, 3));
    uint64_t second = replica_request_skip(&replica, COMMAND_INDEX, true);
    CU_ASSERT(has_ended_with(first, SKIP_UNKNOWN, 0));
    answer(second, SKIP_APPENDED, SKIP_INDEX);
    answer(second, SKIP_NOT_QUARANTINED, 0); /* the answer to a repetition */
    CU_ASSERT(is_open(second));
}

UNIT_TEST(replica_skip_limits, a_request_without_a_leader_ends_exactly_at_the_timeout)
{
    uint64_t ticket = open_request();
    replica.now_ms = BEGIN_MS + TIMEOUT_MS - 1;
    skip_request_turn(&replica);
    CU_ASSERT(is_open(ticket));
    replica.now_ms++;
    skip_request_turn(&replica);
    CU_ASSERT(has_ended_with(ticket, SKIP_NO_LEADER, 0));
    CU_ASSERT_EQUAL(skip_request_deadline_ms(&replica), UINT64_MAX);
}

UNIT_TEST(replica_skip_limits, a_request_succeeds_only_when_its_own_entry_is_committed)
{
    static const struct {
        uint64_t command_index; /* of the SKIP entry that the log has */
        uint64_t skip_index;
        uint64_t commit_index;
        bool succeeds;
    } cases[] = {
        {COMMAND_INDEX, SKIP_INDEX, SKIP_INDEX - 1, false},
        {COMMAND_INDEX, SKIP_INDEX, SKIP_INDEX, true},
        {COMMAND_INDEX, SKIP_INDEX - 1, SKIP_INDEX, false},
        {COMMAND_INDEX + 1, SKIP_INDEX, SKIP_INDEX, false},
    };
    for (size_t i = 0; i < COUNT(cases); i++) {
        uint64_t ticket = open_request();
        struct skip row = {.position = {.index = cases[i].command_index, .offset = 1},
                           .skip_index = cases[i].skip_index};
        skips = (struct skips){.rows = &row, .count = 1};
        replica.commit_index = cases[i].commit_index;
        answer(ticket, SKIP_APPENDED, SKIP_INDEX);
        skip_request_turn(&replica);
        CU_ASSERT(cases[i].succeeds ? has_ended_with(ticket, SKIP_APPENDED, SKIP_INDEX)
                                    : is_open(ticket));
        reset();
    }
}

UNIT_TEST(replica_skip_limits, a_snapshot_is_spoiled_from_the_command_until_its_skip)
{
    static const struct {
        uint64_t index;
        bool is_state_missing;
        bool is_spoiled;
    } cases[] = {
        {COMMAND_INDEX - 1, false, false}, {COMMAND_INDEX, false, true},
        {SKIP_INDEX - 1, false, true},     {SKIP_INDEX, false, false},
        {COMMAND_INDEX, true, false},
    };
    static struct skip row = {.position = {.index = COMMAND_INDEX, .offset = 1},
                              .skip_index = SKIP_INDEX};
    reset();
    skips = (struct skips){.rows = &row, .count = 1};
    for (size_t i = 0; i < COUNT(cases); i++) {
        replica.is_state_missing = cases[i].is_state_missing;
        CU_ASSERT_EQUAL(skips_spoil_snapshot(&replica, cases[i].index), cases[i].is_spoiled);
    }
}

UNIT_TEST(replica_skip_limits, a_held_entry_spoils_snapshots_until_the_hold_ends)
{
    enum { HOLD_MS = 300 };
    static const struct {
        uint64_t index;
        uint64_t applied_index;
        uint64_t after_ms;
        bool is_spoiled;
    } cases[] = {
        {COMMAND_INDEX - 1, 0, 0, false},          {COMMAND_INDEX, COMMAND_INDEX - 1, 0, true},
        {COMMAND_INDEX, COMMAND_INDEX, 0, false}, /* this node's state has the command already */
        {COMMAND_INDEX + 1, 0, HOLD_MS - 1, true}, {COMMAND_INDEX + 1, 0, HOLD_MS, false},
    };
    for (size_t i = 0; i < COUNT(cases); i++) {
        reset();
        skips_hold(&replica, COMMAND_INDEX, HOLD_MS);
        replica.applied_index = cases[i].applied_index;
        replica.now_ms += cases[i].after_ms;
        CU_ASSERT_EQUAL(skips_spoil_snapshot(&replica, cases[i].index), cases[i].is_spoiled);
    }
}
