/* command_line.c -- see command_line.h. */
#include "unit/cli/command_line.h"

#include <stdio.h>

#include "lib/unit_log.h"

enum { WORDS_MAX = 32, LINE_BYTES = 1024 };

static enum ctl_exit run(const char *const *words, int count)
{
    static struct ctl_options options;
    char error[CTL_ERROR_BYTES];
    const struct ctl_command *const *command = ctl_commands;
    while (strcmp((*command)->name, words[0]) != 0) {
        command++;
    }
    if (!ctl_options_parse(*command, count - 1, words + 1, &options, error)) {
        return ctl_usage((*command)->name, error);
    }
    return (*command)->run(&options);
}

struct unit_printed command_line_check(const struct command_line *line)
{
    char copy[LINE_BYTES];
    const char *words[WORDS_MAX] = {copy};
    int count = 0;
    (void)snprintf(copy, sizeof(copy), "%s", line->words);
    for (char *rest = copy; rest != NULL && count < WORDS_MAX;) {
        words[count++] = strsep(&rest, " ");
    }
    unit_log_print();
    unit_capture_begin();
    enum ctl_exit status = run(words, count);
    struct unit_printed printed = unit_capture_end();
    bool is_out_right = unit_text_check(printed.out, line->out, true);
    bool are_errors_right = unit_text_check(printed.errors, line->errors, true);
    if (status != line->status || !is_out_right || !are_errors_right) {
        (void)fprintf(stderr, "quorumctl %s: exit status %d\n", line->words, status);
        CU_FAIL("a command line has another result");
    }
    return printed;
}
