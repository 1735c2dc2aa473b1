/* main.c -- quorumctl, the operator's tool: finds the command and runs it. */
#include <stdio.h>
#include <string.h>

#include "base/logger.h"
#include "base/version.h"
#include "cli/ctl_commands.h"
#include "cli/ctl_profile.h"
#include "cli/ctl_text.h"

static const struct ctl_command *find(const char *name)
{
    const struct ctl_command *const *command = ctl_commands;
    while (*command != NULL && strcmp((*command)->name, name) != 0) {
        command++;
    }
    return *command;
}

static void write_usage(struct buf *out)
{
    buf_append_format(out, "Usage: quorumctl COMMAND ...\n"
                           "       quorumctl COMMAND --help\n"
                           "       quorumctl --help | --version\n");
    const struct ctl_command_group *group = ctl_command_groups;
    for (int i = 0; ctl_commands[i] != NULL; i++) {
        if (ctl_commands[i] == group->first) {
            buf_append_format(out, "\n%s:\n", (group++)->title);
        }
        buf_append_format(out, "  %-9s %s\n", ctl_commands[i]->name, ctl_commands[i]->summary);
    }
    buf_append_format(out, "\nExit status: %s\n", ctl_exits);
}

static enum ctl_exit print_usage(FILE *to, enum ctl_exit answer)
{
    struct buf out;
    buf_init(&out);
    write_usage(&out);
    (void)fwrite(buf_slice(&out).bytes, 1, buf_size(&out), to);
    buf_deinit(&out);
    return answer;
}

static enum ctl_exit print_help(const struct ctl_command *command)
{
    struct buf out;
    buf_init(&out);
    ctl_help_write(command, &out);
    ctl_text_flush(&out);
    buf_deinit(&out);
    return CTL_OK;
}

/* What the layers below complain of. */
static void print_line(enum logger_level level, const char *line, void *context)
{
    (void)level;
    (void)context;
    (void)fprintf(stderr, "quorumctl: %s\n", line);
}

static enum ctl_scope scope_of(const struct ctl_command *command, const struct ctl_options *options)
{
    static const struct ctl_command *const of_shard[] = {
        &ctl_command_members,  &ctl_command_add,    &ctl_command_promote, &ctl_command_demote,
        &ctl_command_transfer, &ctl_command_remove, &ctl_command_skip};
    bool is_of_shard = command == &ctl_command_shard && strcmp(options->arguments[0], "admit") == 0;
    for (size_t i = 0; i < sizeof(of_shard) / sizeof(of_shard[0]); i++) {
        is_of_shard |= command == of_shard[i];
    }
    return is_of_shard                    ? CTL_SCOPE_SHARD
           : command == &ctl_command_ping ? CTL_SCOPE_NODE
                                          : CTL_SCOPE_CLUSTER;
}

static enum ctl_exit run(const struct ctl_command *command, int argc, char **argv)
{
    static struct ctl_options options;
    char error[CTL_ERROR_BYTES];
    if (!ctl_options_parse(command, argc, (const char *const *)argv, &options, error)) {
        (void)ctl_usage(command->name, error);
        if (options.arguments_count < command->arguments_min) {
            (void)fprintf(stderr, "Usage: quorumctl %s %s\n", command->name, command->usage);
        }
        return CTL_USAGE;
    }
    if (ctl_options_has(&options, CTL_OPTION_HELP)) {
        return print_help(command);
    }
    if ((command->options & CTL_BIT(CTL_OPTION_PROFILE)) != 0 &&
        !ctl_profile_apply(&options, scope_of(command, &options))) {
        return CTL_USAGE;
    }
    logger_set_sink(print_line, NULL);
    logger_set_level(LOGGER_WARNING);
    return command->run(&options);
}

int main(int argc, char **argv)
{
    if (argc < 2) {
        return (int)print_usage(stderr, CTL_USAGE);
    }
    const char *name = argv[1];
    if (strcmp(name, "--version") == 0) {
        (void)printf("quorumctl " QUORUM_VERSION " sha=%s\n", version_commit());
        return CTL_OK;
    }
    if (strcmp(name, "--help") == 0 || (strcmp(name, "-h") == 0 && argc == 2) ||
        (strcmp(name, "help") == 0 && argc == 2)) {
        return (int)print_usage(stdout, CTL_OK);
    }
    bool is_about = strcmp(name, "help") == 0; /* "help COMMAND" */
    if (name[0] == '-') {
        (void)fprintf(stderr, "quorumctl: the command comes before its options, as in 'quorumctl "
                              "status -h HOST'; see quorumctl --help\n");
        return CTL_USAGE;
    }
    const struct ctl_command *command = find(is_about ? argv[2] : name);
    if (command == NULL) {
        (void)fprintf(stderr, "quorumctl: there is no command '%s'; see quorumctl --help\n",
                      is_about ? argv[2] : name);
        return CTL_USAGE;
    }
    return (int)(is_about ? print_help(command) : run(command, argc - 2, argv + 2));
}
