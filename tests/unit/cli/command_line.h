/* command_line.h -- runs a command of quorumctl in this process, and checks what it prints. */
#ifndef QUORUM_TESTS_UNIT_CLI_COMMAND_LINE_H
#define QUORUM_TESTS_UNIT_CLI_COMMAND_LINE_H

#include "cli/ctl_commands.h"
#include "lib/unit_text.h"

/* A command line with its exit status and patterns (unit_text.h) for its output. */
struct command_line {
    const char *words; /* separated by single spaces; the first is the command */
    enum ctl_exit status;
    const char *out;
    const char *errors; /* with the errors that the layers below log */
};

/* Returns what the command printed. */
struct unit_printed command_line_check(const struct command_line *line);

#define COMMAND_LINES_CHECK(lines)                                                                 \
    for (size_t line_ = 0; line_ < sizeof(lines) / sizeof((lines)[0]); line_++) {                  \
        (void)command_line_check(&(lines)[line_]);                                                 \
    }

#endif
