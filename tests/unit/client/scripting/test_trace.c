/* test_trace.c -- a node finds the trace record of each command that it has forwarded. */
#include "base/hash.h"
#include "client/scripting/trace.h"
#include "lib/unit.h"

enum { COMMANDS = 4 };

static const char *const names[COMMANDS] = {"a", "b", "c", "d"};

/* To tell the records apart, each stores its index in names in the field 'omitted'. */
static void put_records(struct buf *records)
{
    for (uint32_t i = 0; i < COMMANDS; i++) {
        const uint8_t record[] = {0, ACL_ALLOWED, 0, (uint8_t)i};
        bytes_put_u64(records, hash_bytes(0, slice_of_string(names[i])) | 1);
        bytes_put_slice(records, slice_of(record, sizeof(record)));
    }
}

static bool take(struct buf *records, uint32_t position)
{
    const struct slice name = slice_of_string(names[position]);
    struct command_context run = {.arguments = &name, .arguments_count = 1};
    struct trace trace;
    return trace_take(records, &run, &trace) && trace.omitted == position;
}

static bool begins_with_arguments(const uint8_t *calls, size_t size)
{
    const struct trace trace = {.calls = bytes_reader_of(slice_of(calls, size))};
    return trace_begins_with_arguments(&trace);
}

/* Bit 0 of a call means that it has run, and bit 1 that it has its arguments (trace.c). */
UNIT_TEST(script_trace, shows_whether_the_first_call_has_its_arguments)
{
    static const uint8_t with_arguments[] = {3};
    static const uint8_t without_arguments[] = {1};
    CU_ASSERT_TRUE(begins_with_arguments(with_arguments, 1));
    CU_ASSERT_FALSE(begins_with_arguments(without_arguments, 1));
    CU_ASSERT_FALSE(begins_with_arguments(with_arguments, 0));
}

/* Shards answer in any order, so the records need not be in the order of the commands. */
UNIT_TEST(script_trace, each_record_is_taken_once_in_any_order)
{
    static const uint32_t orders[][COMMANDS] = {{0, 1, 2, 3}, {3, 2, 1, 0}, {1, 3, 0, 2}};
    for (size_t i = 0; i < sizeof(orders) / sizeof(orders[0]); i++) {
        struct buf records = {0};
        put_records(&records);
        for (uint32_t at = 0; at < COMMANDS; at++) {
            CU_ASSERT_TRUE(take(&records, orders[i][at]));
            CU_ASSERT_FALSE(take(&records, orders[i][at]));
        }
        CU_ASSERT_EQUAL(buf_size(&records), 0);
        buf_deinit(&records);
    }
}
