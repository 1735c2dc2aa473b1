/* test_ctl_log.c -- quorumctl log and verify on a stopped node: ranges, remarks and damage. */
#include <errno.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/data/ctl_input.h"
#include "unit/cli/command_line.h"
#include "unit/cli/data/stopped_node.h"
#include "wire/entry_skip.h"

#define HEAD "# node node-1, entries from "
#define SET_K(index)                                                                               \
#index " 2026-12-21 17:00:00.00" #index "Z from node-2: db0 \"SET\" \"k\" \"1\"\n"
#define UNCOMMITTED "# not known to be committed from here on\n"

UNIT_TEST(ctl_log, lists_the_writers_of_a_key_within_a_range)
{
    static const struct command_line lines[] = {
        {"log data --key k", CTL_OK, HEAD "1 on\n" SET_K(2) SET_K(4) UNCOMMITTED SET_K(6), ""},
        {"log data --key k --to 3", CTL_OK, HEAD "1 on\n" SET_K(2), ""},
        {"log data --key k --to 4", CTL_OK, HEAD "1 on\n" SET_K(2) SET_K(4), ""},
        {"log data --key k --from 4 --to 5", CTL_OK, HEAD "4 on\n" SET_K(4), ""},
        {"log data --key k --from 5", CTL_OK, HEAD "5 on\n" UNCOMMITTED SET_K(6), ""},
        {"log data --key k -n 1", CTL_USAGE, "", "...-n cannot be combined with --key..."},
        {"log none --key k", CTL_FAILED, "", "...none: No such file..."},
        {"log . --key k", CTL_FAILED, "", "...raft.db..."},
    };
    stopped_create(3);
    stopped_commit_until(5);
    stopped_append_set(2, "k");
    stopped_append_set(3, "other");
    stopped_append_set(4, "k");
    stopped_append(RAFT_ENTRY_NOOP, &(struct buf){0});
    stopped_append_set(6, "k");
    stopped_close();
    COMMAND_LINES_CHECK(lines);
    stopped_remove();
}

static void append_one_of_each_kind(void)
{
    struct entry_header header = {.kind = ENTRY_SETTINGS, .stamp_ms = STOPPED_BEGIN_MS};
    struct buf payload = {0};
    entry_payload_put_settings(&payload, &header,
                               &(struct entry_settings){.level = 3, .epoch_ms = 7});
    stopped_append(RAFT_ENTRY_COMMAND, &payload);
    stopped_append_script_end(0, 2);
    stopped_append_skip(0, 2);
}

UNIT_TEST(ctl_log, shows_and_verifies_entries_without_commands)
{
    static const struct command_line lines[] = {
        {"log data --from 2 --to 2", CTL_OK, "...Z, feature level 3, ...epoch 7 ms\n", ""},
        {"log data --from 3 -n 1", CTL_OK, "...Z, the script in entry 2 ends ... part 0\n", ""},
        {"log data -n 1", CTL_OK, "...Z, skips the command at byte 56 of entry 2\n", ""},
        {"verify data", CTL_OK, "...last index 4 of term 3\ndata is sound\n", ""},
    };
    stopped_create(3);
    append_one_of_each_kind();
    stopped_close();
    COMMAND_LINES_CHECK(lines);
    stopped_remove();
}

UNIT_TEST(ctl_log, does_not_show_the_fields_of_a_cut_entry)
{
    static const struct command_line line = {
        "log data --from 2", CTL_NO, "....000Z\n    the rest of the payload cannot be read: ...",
        "..."};
    struct entry_header header = {.kind = ENTRY_SETTINGS, .stamp_ms = STOPPED_BEGIN_MS};
    struct buf payloads[3] = {{0}};
    entry_payload_put_settings(&payloads[0], &header,
                               &(struct entry_settings){.level = 3, .epoch_ms = 7});
    header.kind = ENTRY_SCRIPT;
    entry_payload_put_script(&payloads[1], &header, &(struct entry_script){.index = 1});
    header.kind = ENTRY_SKIP;
    entry_skip_put(&payloads[2], &header, &(struct command_position){1, 56});
    for (int i = 0; i < 3; i++) {
        stopped_create(3);
        buf_truncate(&payloads[i], buf_size(&payloads[i]) - 1);
        stopped_append(RAFT_ENTRY_COMMAND, &payloads[i]);
        stopped_close();
        (void)command_line_check(&line);
        stopped_remove();
    }
}

UNIT_TEST(ctl_log, the_search_for_a_key_stops_at_a_batch_that_cannot_be_read)
{
    static const struct command_line line = {"log data --key k", CTL_NO, HEAD "1 on\n" SET_K(2),
                                             "quorumctl: entry 3 cannot be read: ..."};
    struct buf commands = {0};
    stopped_create(3);
    stopped_append_set(2, "k");
    buf_append(&commands, "\x00\x02\x7f", 3); /* an argument that is longer than the batch */
    stopped_append_batch(3, 12, &commands, 1);
    stopped_append_set(4, "k");
    stopped_close();
    (void)command_line_check(&line);
    buf_deinit(&commands);
    stopped_remove();
}

UNIT_TEST(ctl_log, cuts_a_command_after_64_arguments)
{
    static const struct command_line lines[] = {
        {"log data --from 2 --to 2", CTL_OK, "...\"k\"\n", ""},
        {"log data --from 3", CTL_OK, "...(65 arguments)\n", ""},
        {"log data --from 3 --full", CTL_OK, "...\"k\"\n", ""},
    };
    struct slice words[65];
    for (int i = 0; i < 65; i++) {
        words[i] = i == 0 ? SLICE_LITERAL("DEL") : SLICE_LITERAL("k");
    }
    stopped_create(3);
    for (uint32_t count = 64; count <= 65; count++) {
        struct buf commands = {0};
        batch_put_command(&commands, 0, words, count);
        stopped_append_batch(0, 12, &commands, 1);
        buf_deinit(&commands);
    }
    stopped_close();
    COMMAND_LINES_CHECK(lines);
    stopped_remove();
}

UNIT_TEST(ctl_log, verify_reads_all_of_standard_input_whatever_errno_was)
{
    struct ctl_input input;
    struct stat status;
    int ends[2];
    int former = dup(STDIN_FILENO);
    CU_ASSERT_FATAL(pipe(ends) == 0 && write(ends[1], "abc", 3) == 3 && close(ends[1]) == 0);
    CU_ASSERT_FATAL(dup2(ends[0], STDIN_FILENO) == STDIN_FILENO);
    errno = EINTR;
    CU_ASSERT(ctl_input_open(&input, "-") && stat(input.path, &status) == 0 && status.st_size == 3);
    ctl_input_close(&input);
    CU_ASSERT(dup2(former, STDIN_FILENO) == STDIN_FILENO);
    CU_ASSERT(close(former) == 0 && (ends[0] == STDIN_FILENO || close(ends[0]) == 0));
}
