/* test_trace.c -- a node finds the trace record of each command that it has forwarded. */
#include "client/executor_internal.h"
#include "client/scripting/trace.h"
#include "lib/unit.h"

enum { COMMANDS = 4 };

static const char *const names[COMMANDS] = {"a", "b", "c", "d"};

/* Writes the record of the command names[position], which has called PING 'position' times,
 * and has omitted ten times as many calls. */
static void put_record(struct buf *records, uint32_t position, bool wants_arguments)
{
    struct trace_writer writer = {.out = records, .wants_arguments = wants_arguments};
    struct executor executor = {.trace = &writer};
    const struct slice ping = SLICE_LITERAL("PING");
    const struct command_context call = {
        .command = command_lookup(ping),
        .arguments = &ping,
        .arguments_count = 1,
        .reply = &(struct reply){.out = &(struct buf){0}},
    };
    for (uint32_t i = 0; i < position; i++) {
        CU_ASSERT_TRUE(trace_call(&executor, &call, true, 0));
    }
    writer.omitted = UINT64_C(10) * position;
    const struct slice name = slice_of_string(names[position]);
    trace_end(&executor, &(struct command_context){.arguments = &name, .arguments_count = 1});
    trace_deinit(&writer);
    buf_deinit(&executor.scratch);
}

static bool take(struct buf *records, uint32_t position, struct trace *trace)
{
    const struct slice name = slice_of_string(names[position]);
    struct command_context run = {.arguments = &name, .arguments_count = 1};
    return trace_take(records, &run, trace);
}

static uint32_t count_calls(struct trace *trace)
{
    struct trace_writer writer = {0};
    struct executor executor = {.trace = &writer};
    uint32_t count = 0;
    for (struct traced_call call; trace_next(&executor, trace, &call);) {
        count++;
    }
    trace_deinit(&writer);
    return count;
}

static bool begins_with_arguments(uint32_t calls, bool wants_arguments)
{
    struct buf records = {0};
    struct trace trace = {0};
    put_record(&records, calls, wants_arguments);
    CU_ASSERT_TRUE(take(&records, calls, &trace));
    const bool has_arguments = trace_begins_with_arguments(&trace);
    buf_deinit(&records);
    return has_arguments;
}

UNIT_TEST(script_trace, shows_whether_the_first_call_has_its_arguments)
{
    CU_ASSERT_TRUE(begins_with_arguments(1, true));
    CU_ASSERT_FALSE(begins_with_arguments(1, false));
    CU_ASSERT_FALSE(begins_with_arguments(0, true));
}

/* Shards answer in any order, so the records need not be in the order of the commands. */
UNIT_TEST(script_trace, each_record_is_taken_once_in_any_order)
{
    static const uint32_t orders[][COMMANDS] = {{0, 1, 2, 3}, {3, 2, 1, 0}, {1, 3, 0, 2}};
    for (size_t i = 0; i < sizeof(orders) / sizeof(orders[0]); i++) {
        struct buf records = {0};
        for (uint32_t position = 0; position < COMMANDS; position++) {
            put_record(&records, position, false);
        }
        for (uint32_t at = 0; at < COMMANDS; at++) {
            struct trace trace = {0};
            CU_ASSERT_TRUE(take(&records, orders[i][at], &trace));
            CU_ASSERT_EQUAL(trace.omitted, UINT64_C(10) * orders[i][at]);
            CU_ASSERT_EQUAL(count_calls(&trace), orders[i][at]);
            CU_ASSERT_FALSE(take(&records, orders[i][at], &trace));
        }
        CU_ASSERT_EQUAL(buf_size(&records), 0);
        buf_deinit(&records);
    }
}
