/* test_retry_store.c -- the stored replies of numbered writes, at each of their limits. */
#include "command/admin/retry_store.h"

#include "base/level.h"
#include "kv/keyspace/keyspace.h"
#include "kv/keyspace/keyspace_limits.h"
#include "kv/keyspace/keyspace_retries.h"
#include "lib/unit.h"

/* What an answer takes beside its reply, for a small number and a reply of 128 bytes or more. */
enum { ANSWER_BYTES = 13, QUARTER = RETRY_ANSWERS_BYTES_MAX / 4 - ANSWER_BYTES };

static struct keyspace *keyspace;

static void open_at(uint32_t level)
{
    keyspace = keyspace_create(1);
    keyspace_set_settings(keyspace, level, 0);
    keyspace_set_clock(keyspace, 1);
}

/* Each call is a millisecond later than the one before. */
static void keep(const char *id, uint64_t number, size_t reply_bytes)
{
    static const uint8_t reply[RETRY_REPLY_BYTES_MAX];
    struct retry_answer answer = {.number = number, .reply = slice_of(reply, reply_bytes)};
    keyspace_set_clock(keyspace, keyspace_clock(keyspace) + 1);
    retry_store_keep(keyspace, &(struct retry_id){.id = slice_of_string(id)}, &answer);
}

/* A letter for each number from 1: Behind, Done, New, or ? for an id without a record. */
static const char *states_of(const char *id, uint64_t count)
{
    static const char letters[] = {[RETRY_HAS_NO_RECORD] = '?',
                                   [RETRY_IS_NEW] = 'N',
                                   [RETRY_IS_DONE] = 'D',
                                   [RETRY_IS_BEHIND] = 'B'};
    static char states[16];
    struct retry_id key = {.id = slice_of_string(id)};
    struct retry_answer answer;
    for (uint64_t i = 0; i < count; i++) {
        states[i] = letters[retry_store_find(keyspace, &key, i + 1, 0, &answer)];
    }
    states[count] = '\0';
    return states;
}

static void set_budget(uint64_t bytes)
{
    struct budgets budgets = budgets_default;
    budgets.retry_bytes_max = bytes;
    keyspace_set_budgets(keyspace, &budgets);
}

UNIT_TEST(retry_store, the_write_whose_reply_was_dropped_last_is_not_new)
{
    open_at(LEVEL_LATEST);
    for (uint64_t number = 1; number <= 4; number++) {
        keep("a", number, QUARTER);
    }
    CU_ASSERT_STRING_EQUAL(states_of("a", 6), "DDDDNN"); /* they fit exactly */
    keep("a", 5, QUARTER);
    CU_ASSERT_STRING_EQUAL(states_of("a", 6), "BDDDDN");
    keep("a", 7, QUARTER + 1);
    CU_ASSERT_STRING_EQUAL(states_of("a", 8), "BBBDDNDN");
    keyspace_destroy(keyspace);
}

UNIT_TEST(retry_store, numbers_may_come_in_any_order)
{
    static const uint64_t numbers[] = {4, 2, 7, 5, 8, 6};
    open_at(LEVEL_LATEST);
    for (size_t i = 0; i < sizeof(numbers) / sizeof(numbers[0]); i++) {
        keep("a", numbers[i], QUARTER);
    }
    CU_ASSERT_STRING_EQUAL(states_of("a", 9), "BBBBDDDDN");
    CU_ASSERT_EQUAL(retry_store_last(keyspace, &(struct retry_id){.id = SLICE_LITERAL("a")}), 8);
    keyspace_destroy(keyspace);
}

UNIT_TEST(retry_store, only_a_new_record_forgets_the_writes_before_it)
{
    struct retry_id id = {.id = SLICE_LITERAL("a")};
    open_at(LEVEL_LATEST);
    retry_store_keep(keyspace, &id, &(struct retry_answer){.number = 3, .follows_others = true});
    retry_store_keep(keyspace, &id, &(struct retry_answer){.number = 5, .follows_others = true});
    CU_ASSERT_STRING_EQUAL(states_of("a", 6), "BBDNDN");
    keep("b", 3, 0);
    CU_ASSERT_STRING_EQUAL(states_of("b", 4), "NNDN");
    keyspace_destroy(keyspace);
}

UNIT_TEST(retry_store, a_record_lasts_exactly_one_day)
{
    open_at(LEVEL_LATEST);
    keep("a", 1, 0);
    keyspace_set_clock(keyspace, keyspace_clock(keyspace) + RETRY_KEPT_MS - 1);
    CU_ASSERT_STRING_EQUAL(states_of("a", 1), "D");
    keyspace_set_clock(keyspace, keyspace_clock(keyspace) + 1);
    CU_ASSERT_STRING_EQUAL(states_of("a", 1), "?");
    keyspace_destroy(keyspace);
}

UNIT_TEST(retry_store, records_may_fill_the_budget_exactly)
{
    static const struct {
        uint32_t level;
        uint64_t missing_bytes;
        const char *oldest;
    } cases[] = {
        {LEVEL_RETRY_BUDGET, 0, "D"}, {LEVEL_RETRY_BUDGET, 1, "?"}, {LEVEL_RETRIES, 1, "D"}};
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        open_at(cases[i].level);
        keep("a", 1, QUARTER);
        set_budget(3 * keyspace_retry_use(keyspace)->bytes - cases[i].missing_bytes);
        keep("b", 1, QUARTER);
        keep("c", 1, QUARTER);
        CU_ASSERT_STRING_EQUAL(states_of("a", 1), cases[i].oldest);
        CU_ASSERT_STRING_EQUAL(states_of("b", 1), "D");
        CU_ASSERT_STRING_EQUAL(states_of("c", 1), "D");
        keyspace_destroy(keyspace);
    }
}

UNIT_TEST(retry_store, the_oldest_record_keeps_its_replies_when_it_grows)
{
    open_at(LEVEL_LATEST);
    keep("a", 1, QUARTER);
    keep("b", 1, QUARTER);
    keep("c", 1, QUARTER);
    set_budget(keyspace_retry_use(keyspace)->bytes);
    keep("a", 2, QUARTER);
    CU_ASSERT_STRING_EQUAL(states_of("a", 2), "DD");
    CU_ASSERT_STRING_EQUAL(states_of("b", 1), "?");
    CU_ASSERT_STRING_EQUAL(states_of("c", 1), "D");
    set_budget(1); /* a record that is larger than the budget is kept, alone */
    keep("d", 1, QUARTER);
    CU_ASSERT_STRING_EQUAL(states_of("d", 1), "D");
    CU_ASSERT_EQUAL(retry_store_clear(keyspace), 1);
    keyspace_destroy(keyspace);
}
