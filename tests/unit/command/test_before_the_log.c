/* test_before_the_log.c -- what a node finds out about a command before it runs: whether its result
 * is too large, how much work it is, and which arguments are secret. */
#include <inttypes.h>
#include <stdio.h>

#include "base/level.h"
#include "command/admin/cluster_options.h"
#include "command/command_effort.h"
#include "command/command_secret.h"
#include "command/command_size.h"
#include "command/stream/stream_wait.h"
#include "command/string/bit_support.h"
#include "lib/unit_text.h"
#include "unit/command/command_lab.h"

UNIT_TEST(before_the_log, a_string_may_become_as_long_as_proto_max_bulk_len)
{
    static const struct {
        const char *line;
        uint64_t pending_bytes;
        const char *refusal;
    } cases[] = {
        {"SET k 0123456789", 0, NULL},
        {"SET k 0123456789a", 0, COMMAND_ERROR_STRING_SIZE},
        {"APPEND five 56789", 0, NULL},
        {"APPEND five 56789a", 0, COMMAND_ERROR_STRING_SIZE},
        {"APPEND five 56789", 1, COMMAND_ERROR_STRING_SIZE},
        {"APPEND none 56789", 5, NULL},
        {"APPEND list 56789", 100, NULL},
        {"SETRANGE k 9 x", 0, NULL},
        {"SETRANGE k 10 x", 0, COMMAND_ERROR_STRING_SIZE},
        {"SETRANGE k 100 \"\"", 0, NULL},
        {"SETRANGE k -5 x", 0, NULL},
        {"SETRANGE k 100x x", 0, NULL},
        {"SETBIT k 79 1", 0, NULL},
        {"SETBIT k 80 1", 0, COMMAND_ERROR_BIT_OFFSET},
        {"SETBIT k 800x 1", 0, NULL},
        {"BITFIELD k SET u8 72 1", 0, NULL},
        {"BITFIELD k SET u8 73 1", 0, COMMAND_ERROR_BIT_OFFSET},
        {"RPUSH k SET u8 800 1", 0, NULL},
    };
    (void)command_lab_open(LEVEL_LATEST);
    (void)command_lab_run("SET five abcde");
    (void)command_lab_run("RPUSH list a");
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct command_context context = command_lab_context(cases[i].line);
        context.bulk_bytes_max = 10;
        const char *refusal = command_find_size_refusal(&context, cases[i].pending_bytes);
        EXPECT_TEXT(refusal == NULL ? "none" : refusal,
                    cases[i].refusal == NULL ? "none" : cases[i].refusal);
    }
    command_lab_close();
}

static uint64_t effort_of(const char *line)
{
    const struct command_context context = command_lab_context(line);
    return command_find_effort(&context);
}

/* The sorted set z and the stream x have 20 elements. The group g has read five, which are pending.
 */
static void fill(void)
{
    (void)command_lab_open(LEVEL_LATEST);
    for (int i = 1; i <= 20; i++) {
        (void)command_lab_run("ZADD z %d m%d", i, i);
        (void)command_lab_run("XADD x %d f v", i);
    }
    (void)command_lab_run("XGROUP CREATE x g 0");
    (void)command_lab_run("XREADGROUP GROUP g c COUNT 5 STREAMS x >");
    (void)command_lab_run("SADD small a b");
    (void)command_lab_run("SET text abc");
    (void)command_lab_run("RPUSH list a b c");
    (void)command_lab_run("SET number 12345");
}

UNIT_TEST(before_the_log, a_command_that_will_be_refused_or_find_nothing_is_no_effort)
{
    static const char *const lines[] = {
        "ZRANGE z 0",
        "ZRANGESTORE d z 0",
        "ZRANGEBYSCORE small 0 5",
        "XRANGE z - +",
        "XREAD STREAMS z 0",
        "RESTORE k 0",
        "RESTORE k 0 \"\"",
        "LCS text",
        "ZPOPMIN z",
        "SETRANGE none -1 x",
        "SETRANGE none x x",
        "SETRANGE none 536870912 x",
        "SETRANGE text 3 x",
        "BITCOUNT number",
        "XREAD STREAMS x $",
        "XREAD STREAMS x",
        "XREADGROUP GROUP g c STREAMS none >",
        "XREADGROUP GROUP none c STREAMS x >",
    };
    fill();
    for (size_t i = 0; i < sizeof(lines) / sizeof(lines[0]); i++) {
        CU_ASSERT_EQUAL(effort_of(lines[i]), 0);
    }
    command_lab_close();
}

UNIT_TEST(before_the_log, commands_that_go_through_the_same_elements_are_the_same_effort)
{
    static const char *const pairs[][2] = {
        {"ZRANGE z 0 -1", "DUMP z"},
        {"ZPOPMIN z 20", "DUMP z"},
        {"ZPOPMIN z 21", "DUMP z"},
        {"ZRANGE z 1 20 BYSCORE LIMIT 0 x", "DUMP z"},
        {"ZRANGE z 1 20 BYSCORE LIMIT 0", "DUMP z"},
        {"ZINTER 3 z small text", "DUMP small"},
        {"ZINTER 2 small z", "DUMP small"},
        {"LRANGE list 0 -1", "DUMP list"},
        {"SINTER text", "DUMP text"},
        {"SPOP text 1", "DUMP text"},
        {"SETRANGE text 6 x", "DUMP text"},
        {"XRANGE x - + COUNT 21", "XRANGE x - +"},
        {"XRANGE x - + COUNT x", "XRANGE x - +"},
        {"XRANGE x - + COUNT", "XRANGE x - +"},
        {"XREADGROUP GROUP g c STREAMS x >", "XREAD STREAMS x 5"},
        {"XREADGROUP GROUP g c COUNT 100 STREAMS x >", "XREAD STREAMS x 5"},
        {"XREADGROUP GROUP g c COUNT 3 CLAIM 0 STREAMS x >", "XRANGE x - + COUNT 3"},
    };
    fill();
    for (size_t i = 0; i < sizeof(pairs) / sizeof(pairs[0]); i++) {
        const uint64_t effort = effort_of(pairs[i][0]);
        if (effort == 0 || effort != effort_of(pairs[i][1])) {
            (void)fprintf(stderr, "%s: %" PRIu64 "\n", pairs[i][0], effort);
            CU_FAIL("a command is another effort");
        }
    }
    CU_ASSERT_EQUAL(effort_of("ZUNION 2 small z"), effort_of("DUMP small") + effort_of("DUMP z"));
    CU_ASSERT_EQUAL(effort_of("XREADGROUP GROUP g c CLAIM 0 STREAMS x >"),
                    effort_of("XREAD STREAMS x 5") + effort_of("XRANGE x - + COUNT 5"));
    command_lab_close();
}

UNIT_TEST(before_the_log, restoring_a_string_is_less_effort_than_restoring_a_container)
{
    (void)command_lab_open(LEVEL_LATEST);
    struct command_context context = command_lab_context("RESTORE k 0 payload");
    const uint64_t of_container = command_find_effort(&context);
    struct slice words[4];
    memcpy(words, context.arguments, sizeof(words));
    words[3] = SLICE_LITERAL("\0ayload");
    context.arguments = words;
    CU_ASSERT_EQUAL(command_find_effort(&context), words[3].size);
    CU_ASSERT(of_container > words[3].size);
    command_lab_close();
}

UNIT_TEST(before_the_log, only_the_operand_of_an_option_is_secret)
{
    /* The second text has a character for each word, and * for a secret one. */
    static const char *const cases[][2] = {
        {"ACL SETUSER u \"\" allchannels-by-default", "-----"},
        {"CONFIG SET masterauth p", "---*"},
        {"HELLO auth 3 SETNAME", "----"},
        {"HELLO 3 SETNAME n AUTH u p", "-----**"},
        {"MIGRATE h 1 k 0 auth COPY", "-------"},
        {"LPUSH k AUTH u p", "-----"},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        const struct command_context context = command_lab_context(cases[i][0]);
        char marks[16] = "";
        for (uint32_t word = 0; word < context.arguments_count; word++) {
            marks[word] =
                command_argument_is_secret(context.command, context.arguments, word) ? '*' : '-';
        }
        EXPECT_TEXT(marks, cases[i][1]);
    }
}

UNIT_TEST(before_the_log, a_node_proposes_only_changed_options_that_the_level_knows)
{
    struct container_limits limits = container_limits_default;
    struct budgets budgets = budgets_default;
    limits.set_integers_max = 7;
    budgets.steps_max = BUDGET_STEPS_MIN;
    static const char *const expected[] = {
        [LEVEL_CLUSTER_OPTIONS - 1] = "quorum set ",
        [LEVEL_CLUSTER_OPTIONS] = "quorum set set-max-intset-entries 7 ",
        [LEVEL_BUDGETS] = "quorum set ...command-max-steps 1000000 ...",
    };
    for (uint32_t level = LEVEL_CLUSTER_OPTIONS - 1; level <= LEVEL_BUDGETS; level++) {
        struct cluster_options_change change;
        struct buf out = {0};
        cluster_options_change_begin(&change, false);
        cluster_options_change_add_limits(&change, &limits, &budgets, level);
        for (uint32_t i = 0; i < change.arguments_count; i++) {
            buf_append_slice(&out, change.arguments[i]);
            buf_append_byte(&out, ' ');
        }
        EXPECT_TEXT(unit_text_take(&out), expected[level]);
    }
}

UNIT_TEST(before_the_log, reading_a_string_is_an_effort_once_any_has_a_megabyte)
{
    (void)command_lab_open(LEVEL_LATEST);
    (void)command_lab_run("SETRANGE long 1048575 x");
    CU_ASSERT_EQUAL(effort_of("GET long"), 1048576);
    (void)command_lab_run("RENAME long renamed");
    (void)command_lab_run("SET short value");
    CU_ASSERT_EQUAL(effort_of("GET renamed"), 1048576);
    CU_ASSERT_EQUAL(effort_of("GET short"), 0);
    command_lab_close();
}

UNIT_TEST(before_the_log, a_container_without_a_subcommand_is_looked_up_as_itself)
{
    CU_ASSERT_STRING_EQUAL(command_lab_context("CONFIG").command->name, "config");
    CU_ASSERT_STRING_EQUAL(command_lab_context("CONFIG GET").command->name, "config|get");
}

UNIT_TEST(before_the_log, a_missing_stream_or_group_has_no_oldest_pending_entry)
{
    fill();
    struct keyspace *keyspace = command_lab_context("PING").keyspace;
    const struct slice x = SLICE_LITERAL("x");
    const struct slice g = SLICE_LITERAL("g");
    CU_ASSERT_EQUAL(stream_wait_oldest_ms(keyspace, 0, x, g), 0);
    CU_ASSERT_EQUAL(stream_wait_oldest_ms(keyspace, 0, x, x), INT64_MAX);
    CU_ASSERT_EQUAL(stream_wait_oldest_ms(keyspace, 0, g, g), INT64_MAX);
    command_lab_close();
}

UNIT_TEST(before_the_log, nodes_go_by_their_own_maxmemory_until_the_cluster_has_one)
{
    struct keyspace *keyspace = command_lab_open(LEVEL_LATEST);
    struct cluster_options options;
    (void)command_lab_run("QUORUM SET maxmemory-policy allkeys-lru");
    cluster_options_read(keyspace, &options);
    CU_ASSERT_FALSE(options.has_memory);
    (void)command_lab_run("QUORUM SET maxmemory 0");
    cluster_options_read(keyspace, &options);
    CU_ASSERT(options.has_memory);
    command_lab_close();
}
