/* test_meter.c -- each budget of a command, used up exactly and exceeded by one. */
#include "command/meter.h"

#include "base/level.h"
#include "kv/keyspace/keyspace_limits.h"
#include "lib/unit.h"

enum { FREE_BYTES = 16 * 1024, FREE_TEMPORARY_BYTES = 32 * 1024 * 1024, GROWTH_MAX = 1 << 20 };

static struct {
    uint64_t free_bytes;
    bool is_abandoned;
} node;
static struct meter meter;
static struct command_context context;

static bool rest(void *unused)
{
    (void)unused;
    return !node.is_abandoned;
}

static uint64_t find_room(void *unused)
{
    (void)unused;
    return node.free_bytes;
}

/* Begins a command on a node with this much free memory. */
static void begin(uint64_t free_bytes)
{
    static const struct meter_host host = {.rest = rest, .find_room = find_room};
    struct budgets budgets = budgets_default;
    budgets.steps_max = BUDGET_STEPS_MIN;
    budgets.growth_bytes_max = GROWTH_MAX;
    context = (struct command_context){.keyspace = keyspace_create(1), .meter = &meter};
    keyspace_set_budgets(context.keyspace, &budgets);
    meter_init(&meter, context.keyspace, &host, NULL);
    node.free_bytes = free_bytes;
    node.is_abandoned = false;
}

UNIT_TEST(meter, memory_may_be_used_up_to_the_last_byte)
{
    static const struct {
        bool (*may)(const struct command_context *context, uint64_t bytes);
        uint64_t free_bytes;
        uint64_t bytes_max;
        enum meter_refusal refusal;
    } cases[] = {
        {command_may_grow, 0, FREE_BYTES, METER_NO_MEMORY},
        {command_may_grow, GROWTH_MAX / 2, GROWTH_MAX / 2, METER_NO_MEMORY},
        {command_may_grow, UINT64_MAX, GROWTH_MAX, METER_NO_GROWTH},
        {command_may_allocate, 0, FREE_TEMPORARY_BYTES, METER_NO_MEMORY},
        {command_may_allocate, 1 << 30, 1 << 30, METER_NO_MEMORY},
        {command_may_lengthen, 0, 64, METER_LONG_STRING},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        begin(cases[i].free_bytes);
        meter.string_bytes_max = 64;
        CU_ASSERT(cases[i].may(&context, cases[i].bytes_max));
        CU_ASSERT_FALSE(cases[i].may(&context, cases[i].bytes_max + 1));
        CU_ASSERT_EQUAL(meter.refusal, cases[i].refusal);
        keyspace_destroy(context.keyspace);
    }
}

UNIT_TEST(meter, only_a_string_that_grows_is_held_to_the_longest_size)
{
    begin(UINT64_MAX);
    meter.string_bytes_max = 64;
    CU_ASSERT(command_may_extend(&context, 100, 100));
    CU_ASSERT(command_may_extend(&context, 0, 64));
    CU_ASSERT_FALSE(command_may_extend(&context, 64, 65));
    keyspace_destroy(context.keyspace);
}

UNIT_TEST(meter, steps_may_be_used_up_to_the_last_one)
{
    begin(0);
    CU_ASSERT(command_spend(&context, BUDGET_STEPS_MIN));
    CU_ASSERT_EQUAL(meter_steps_left(&meter), 0);
    CU_ASSERT_FALSE(command_spend(&context, 1));
    CU_ASSERT_EQUAL(meter.refusal, METER_NO_STEPS);
    keyspace_destroy(context.keyspace);
    begin(0);
    node.is_abandoned = true;
    CU_ASSERT_FALSE(command_spend(&context, BUDGET_STEPS_MIN));
    CU_ASSERT_EQUAL(meter.refusal, METER_ABANDONED);
    keyspace_destroy(context.keyspace);
}

UNIT_TEST(meter, a_refusal_stands_for_the_rest_of_the_command)
{
    begin(0);
    CU_ASSERT_FALSE(command_may_grow(&context, FREE_BYTES + 1));
    CU_ASSERT_FALSE(command_spend(&context, 1));
    CU_ASSERT_EQUAL(meter.refusal, METER_NO_MEMORY);
    context.meter = NULL;
    CU_ASSERT(command_may_allocate(&context, UINT64_MAX));
    keyspace_destroy(context.keyspace);
}

UNIT_TEST(meter_budget, steps_beyond_the_first_million_count_a_tenth_from_level_5)
{
    static const uint64_t rows[][2] = {
        {1000000, 1000000}, {1000001, 1000010}, {500000000, 4991000000}, {INT64_MAX, INT64_MAX}};
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        struct keyspace *upgraded = keyspace_create(1);
        keyspace_set_budgets(upgraded, &(struct budgets){.steps_max = rows[i][0]});
        for (uint32_t after = 0; after < 2; after++) {
            struct meter fresh;
            keyspace_set_settings(upgraded, LEVEL_CALIBRATED_STEPS - 1 + after, 0);
            meter_init(&fresh, upgraded, NULL, NULL);
            CU_ASSERT_EQUAL(meter_steps_left(&fresh), rows[i][after]);
        }
        keyspace_destroy(upgraded);
    }
}

UNIT_TEST(meter, only_memory_and_lowered_budgets_limit_a_large_reservation)
{
    const uint64_t gb = UINT64_C(1) << 30;
    const struct {
        uint64_t growth_max;
        uint64_t free_bytes;
        uint32_t level;
        enum meter_refusal refusal;
    } cases[] = {
        {gb, 40 * gb, LEVEL_LARGE_FILTERS, METER_ALLOWS},
        {gb, 40 * gb - 1, LEVEL_LARGE_FILTERS, METER_NO_MEMORY},
        {gb - 1, 40 * gb, LEVEL_LARGE_FILTERS, METER_NO_GROWTH},
        {gb, 40 * gb, LEVEL_MODULE_TYPES, METER_NO_GROWTH},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct budgets budgets = budgets_default;
        budgets.growth_bytes_max = cases[i].growth_max;
        begin(cases[i].free_bytes);
        keyspace_set_settings(context.keyspace, cases[i].level, 0);
        keyspace_set_budgets(context.keyspace, &budgets);
        const bool is_allowed = command_may_reserve(&context, 40 * gb, 10 * gb);
        CU_ASSERT_EQUAL(meter.refusal, cases[i].refusal);
        CU_ASSERT_EQUAL(command_spend(&context, 10 * gb), is_allowed);
        /* A transaction cannot repeat that. */
        CU_ASSERT_FALSE(command_may_reserve(&context, 40 * gb, 10 * gb) &&
                        command_spend(&context, 10 * gb));
        keyspace_destroy(context.keyspace);
    }
}
