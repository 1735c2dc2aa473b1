/* test_top_limits.c -- the cells and lines of quorumctl top at zero, at unit changes, and with
 * values that a node does not report. */
#include <stdio.h>

#include "cli/top/top_view.h"
#include "lib/unit_text.h"
#include "unit/cli/recorded.h"

#define LEADS "raft_role:leader\nraft_leader_id:a\nraft_term:1\n"

static struct top_look look;

static struct top_load load_of(const char *info)
{
    struct top_load load;
    top_load_read(info, " set ", &load);
    return load;
}

UNIT_TEST(top_limits, counts_leave_out_the_watcher_but_are_never_negative)
{
    CU_ASSERT_EQUAL(load_of("total_commands_processed:5\ncmdstat_info:calls=5\n").commands, 0);
    CU_ASSERT_EQUAL(load_of("total_commands_processed:5\ncmdstat_info:calls=7\n").commands, 5);
    CU_ASSERT_EQUAL(load_of("cmdstat_info:calls=7\n").commands, CTL_UNKNOWN);
    CU_ASSERT_EQUAL(load_of("connected_clients:1\n").clients, 0);
    CU_ASSERT_EQUAL(load_of("connected_clients:0\n").clients, 0);
}

UNIT_TEST(top_limits, the_age_of_a_snapshot_needs_its_index_and_both_times)
{
    static const struct {
        const char *info;
        uint64_t age_s;
    } cases[] = {
        {"snapshot_index:1\nserver_time_usec:9000000\nrdb_last_save_time:8\n", 1},
        {"snapshot_index:1\nserver_time_usec:9000000\nrdb_last_save_time:11\n", 0},
        {"snapshot_index:0\nserver_time_usec:9000000\nrdb_last_save_time:8\n", CTL_UNKNOWN},
        {"snapshot_index:1\nrdb_last_save_time:8\n", CTL_UNKNOWN},
        {"snapshot_index:1\nserver_time_usec:9000000\n", CTL_UNKNOWN},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        CU_ASSERT_EQUAL(load_of(cases[i].info).snapshot_age_s, cases[i].age_s);
    }
}

static bool has_rates(struct top_load before, struct top_load now, struct top_rates wanted)
{
    struct top_rates rates = top_load_compare(&before, &now);
    return rates.commands == wanted.commands && rates.writes == wanted.writes &&
           rates.flush_ms == wanted.flush_ms;
}

UNIT_TEST(top_limits, an_idle_node_has_rates_of_zero_and_a_missing_counter_has_none)
{
    const struct top_rates none = {-1, -1, -1, -1, -1};
    const struct top_load zero = {.time_us = 0};
    const struct top_load idle = {.time_us = 1000000, .flushes = 1};
    const struct top_load unknown = {.time_us = 2000000,
                                     .commands = CTL_UNKNOWN,
                                     .writes = CTL_UNKNOWN,
                                     .flushes = 2,
                                     .flushes_us = CTL_UNKNOWN};
    CU_ASSERT(has_rates(zero, idle, (struct top_rates){0, 0, 0, 0, 0}));
    CU_ASSERT(has_rates(idle, unknown, none));
    CU_ASSERT(has_rates(idle, idle, none));
}

UNIT_TEST(top_limits, short_or_odd_descriptions_of_commands_are_ignored)
{
    static const char answer[] = "*4\r\n"
                                 "*2\r\n+short\r\n:1\r\n"
                                 "$-1\r\n"
                                 "*9\r\n+del\r\n:2\r\n*1\r\n+write\r\n:0\r\n:0\r\n:0\r\n*0\r\n"
                                 "*0\r\n*0\r\n"
                                 "*0\r\n";
    struct buf names = {0};
    void *reply = NULL;
    redisReader *reader = redisReaderCreate();
    (void)redisReaderFeed(reader, answer, strlen(answer));
    (void)redisReaderGetReply(reader, &reply);
    CU_ASSERT_PTR_NOT_NULL_FATAL(reply);
    top_load_name_writes(reply, &names);
    EXPECT_TEXT(unit_text_take(&names), " del ");
    freeReplyObject(reply);
    redisReaderFree(reader);
}

/* The text for one node with this INFO, and with the load and rates that are in look. */
static const char *shown(const char *info, size_t width)
{
    struct buf text = {0};
    recorded_survey(&info, 1, &look.survey);
    top_view_write(&look, width, &text);
    ctl_survey_release(&look.survey);
    return unit_text_take(&text);
}

UNIT_TEST(top_limits, an_age_has_at_least_two_of_its_unit)
{
    static const struct {
        uint64_t age_s;
        const char *text;
    } cases[] = {
        {0, "... 0s ago\n..."},      {119, "... 119s ago\n..."},  {120, "... 2m ago\n..."},
        {7199, "... 119m ago\n..."}, {7200, "... 2h ago\n..."},   {172799, "... 47h ago\n..."},
        {172800, "... 2d ago\n..."}, {CTL_UNKNOWN, "... -\n..."},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        look.loads[0] = (struct top_load){.snapshot_age_s = cases[i].age_s};
        EXPECT_TEXT(shown(LEADS, 0), cases[i].text);
    }
    look.loads[0] = (struct top_load){.snapshot_age_s = 5, .is_saving = true};
    EXPECT_TEXT(shown(LEADS, 0), "... saving\n...");
    EXPECT_NO_TEXT(shown(LEADS, 0), "...no answer...");
}

/* The row of node a, with single spaces. */
static const char *row(void)
{
    struct buf text = {0};
    const char *at = strstr(shown(LEADS, 0), "\na  ");
    CU_ASSERT_PTR_NOT_NULL_FATAL(at);
    for (at++; *at != '\n'; at++) {
        if (at[0] != ' ' || at[1] != ' ') {
            buf_append_byte(&text, (uint8_t)*at);
        }
    }
    return unit_text_take(&text);
}

static const char *json_text(void)
{
    static char text[2048];
    recorded_survey((const char *const[]){LEADS}, 1, &look.survey);
    json_t *json = top_view_json(&look);
    text[json_dumpb(json, text, sizeof(text) - 1, JSON_COMPACT) % sizeof(text)] = '\0';
    json_decref(json);
    ctl_survey_release(&look.survey);
    return text;
}

UNIT_TEST(top_limits, zero_is_a_number_and_unknown_is_a_dash_or_null)
{
    look.loads[0] = (struct top_load){.clients = 0};
    look.rates[0] = (struct top_rates){0, 0, 0, 0, 0};
    EXPECT_TEXT(row(), "a leader 1 - 0 0 0 0 bytes 0.0 ms 0 bytes 0 bytes 0s ago");
    EXPECT_TEXT(json_text(), "...\"leader\":\"a\"...\"commands_per_second\":0.0,...");
    look.loads[0] = load_of("");
    look.rates[0] = (struct top_rates){-1, -1, -1, -1, -1};
    EXPECT_TEXT(row(), "a leader 1 - - - - - - - - -");
    EXPECT_TEXT(json_text(), "...\"commands_per_second\":null,...");
}

UNIT_TEST(top_limits, lines_break_between_words_and_inside_only_those_that_are_too_long)
{
    static const char info[] = LEADS "raft_is_ready:no\nraft_not_ready_reason:0123456789 ab cd\n";
    EXPECT_TEXT(shown(info, 32), "...: 0123456789 ab cd\n...");
    EXPECT_TEXT(shown(info, 31), "...: 0123456789 ab\n  cd\n...");
    EXPECT_TEXT(shown(info, 12), "...\n  0123456789\n  ab cd\n...");
    EXPECT_TEXT(shown(info, 11), "...\n  012345678\n  9 ab cd\n...");
    EXPECT_TEXT(shown(info, 5), "...\n  012\n  345\n  678\n  9\n  ab\n  cd\n...");
    EXPECT_TEXT(shown(info, 4), "...\n0123\n4567\n89\nab\ncd\n...");
    EXPECT_TEXT(shown(info, 1), "...\nNODE  ROLE...\na     leader...");
}
