/* manual_reference.c -- the commands, for docs/reference/commands.md. */
#include <ctype.h>
#include <stdio.h>

#include "command/command_docs.h"
#include "command/command_modules.h"
#include "command/command_syntax.h"
#include "manual/manual.h"

/* The value of .since for commands that Redis does not have. */
#define SINCE_QUORUM "7.0.15"

static const struct {
    const char *name;
    const char *heading;
} groups[] = {
    {"string", "Strings"},
    {"generic", "Keys and expiry"},
    {"hash", "Hashes"},
    {"list", "Lists"},
    {"set", "Sets"},
    {"sorted-set", "Sorted sets"},
    {"stream", "Streams"},
    {"bitmap", "Bitmaps"},
    {"hyperloglog", "HyperLogLog"},
    {"geo", "Geospatial"},
    {NULL, NULL}, /* the groups of modules */
    {"pubsub", "Pub/Sub"},
    {"transactions", "Transactions"},
    {"scripting", "Scripts and functions"},
    {"connection", "Connections"},
    {"server", "Server"},
    {"cluster", "Cluster"},
};

static bool is_of_quorum(const struct command *command)
{
    return command->container != NULL && strcmp(command->container, "quorum") == 0;
}

/* Turns "client|id" into "CLIENT ID". */
static void append_name(const struct command *command, struct buf *out)
{
    for (const char *at = command->name; *at != '\0'; at++) {
        buf_append_byte(out, *at == '|' ? ' ' : (uint8_t)toupper((uint8_t)*at));
    }
}

static void append_usage(const struct command *command, struct buf *out)
{
    const char *syntax = command->syntax;
    append_name(command, out);
    if (syntax != NULL) {
        buf_append_byte(out, ' ');
        command_syntax_print(out, slice_of_string(syntax));
    }
}

static void append_categories(const struct command *command, struct buf *out)
{
    for (uint32_t i = 0; i < COMMAND_CATEGORIES; i++) {
        if ((command_categories(command) & (1U << i)) != 0) {
            buf_append_format(out, " @%s", command_category_name(i));
        }
    }
}

static void append_row(const struct command *command, struct buf *out)
{
    struct buf usage = {0};
    append_usage(command, &usage);
    buf_append_format(out, "| `");
    for (size_t i = 0; i < buf_size(&usage); i++) {
        uint8_t byte = buf_slice(&usage).bytes[i];
        buf_append_format(out, "%s%c", byte == '|' ? "\\" : "", byte);
    }
    buf_deinit(&usage);
    buf_append_format(out, "` | %s", command->summary);
    if (command->replaced_by != NULL) {
        buf_append_format(out, " Deprecated; use %s.", command->replaced_by);
    }
    buf_append_format(out, " |");
    append_categories(command, out);
    buf_append_format(out, " |\n");
}

static void append_group(const char *name, const char *heading, struct buf *out)
{
    buf_append_format(out, "## %s\n\n", heading);
    buf_append_format(out, "| Command | Description | ACL categories |\n|---|---|---|\n");
    for (enum command_id id = 0; id < COMMAND_ID_COUNT; id++) {
        const struct command *command = command_by_id(id);
        if (!is_of_quorum(command) && strcmp(command->group, name) == 0) {
            append_row(command, out);
        }
    }
}

static void append_module_groups(struct buf *out)
{
    for (uint32_t i = 0; module_at(i) != NULL; i++) {
        for (enum value_type type = VALUE_TYPE_FIRST_OF_MODULES; type < VALUE_TYPE_COUNT; type++) {
            const struct module_type *about = module_type_of(type);
            if (about->module == module_at(i)) {
                buf_append_byte(out, '\n');
                append_group(about->group, about->heading, out);
            }
        }
    }
}

void manual_reference_groups(struct buf *out)
{
    for (size_t i = 0; i < sizeof(groups) / sizeof(groups[0]); i++) {
        if (groups[i].name == NULL) {
            append_module_groups(out);
        } else {
            buf_append_format(out, "%s", i == 0 ? "" : "\n");
            append_group(groups[i].name, groups[i].heading, out);
        }
    }
}

void manual_reference_own(struct buf *out)
{
    buf_append_format(out, "| Command | Description |\n|---|---|\n");
    for (enum command_id id = 0; id < COMMAND_ID_COUNT; id++) {
        const struct command *command = command_by_id(id);
        if (is_of_quorum(command)) {
            buf_append_format(out, "| [`");
            append_name(command, out);
            buf_append_format(out, "`](#quorum-%s) | %s |\n", command->name + strlen("quorum|"),
                              command->summary);
        } else if (id != COMMAND_QUORUM && strcmp(command->since, SINCE_QUORUM) == 0) {
            buf_append_format(out, "| `");
            append_name(command, out);
            buf_append_format(out, "` | %s |\n", command->summary);
        }
    }
}

bool manual_reference_quorum(struct slice subcommand, struct buf *out)
{
    struct slice words[] = {SLICE_LITERAL("quorum"), subcommand};
    const struct command *command = command_lookup_words(words, 2);
    if (command == NULL || !is_of_quorum(command)) {
        (void)fprintf(stderr, "manual: QUORUM has no subcommand '%.*s'\n", (int)subcommand.size,
                      (const char *)subcommand.bytes);
        return false;
    }
    buf_append_format(out, "### ");
    append_name(command, out);
    buf_append_format(out, "\n\n```text\n");
    append_usage(command, out);
    buf_append_format(out, "\n```\n\n%s ACL categories:", command->summary);
    append_categories(command, out);
    buf_append_format(out, ".\n");
    if (command->level != 0) {
        buf_append_format(out, "It needs [feature level](../upgrade.md) %u.\n", command->level);
    }
    return true;
}
