/* exec_values.c -- see exec_values.h. */
#include "replica/apply/exec_values.h"

#include <string.h>

#include "base/level.h"
#include "base/min_max.h"
#include "base/sort.h"
#include "command/command_keys.h"
#include "command/command_slots.h"
#include "command/command_support.h"
#include "command/command_values.h"
#include "command/search/ft_define.h"
#include "replica/apply/exec_entry.h"
#include "replica/apply/metering.h"
#include "replica/replica_internal.h"

struct tally {
    struct keyspace *keyspace;
    struct meter *meter;
    struct buf changed;    /* pointers to items, with repeats */
    uint64_t read_bytes;   /* the most that one read uses */
    uint64_t source_bytes; /* the most that one write uses without changing it */
    bool has_swapped;
    bool uses_other_keys;
    bool changes_definitions; /* the journal cannot undo these */
    bool changes_node;        /* nor these, but they are no data */
};

static void add_command(struct tally *tally, const struct command_arguments *arguments)
{
    const struct command *command = command_lookup_words(arguments->slices, arguments->count);
    if (command == NULL || command_level(command) > keyspace_level(tally->keyspace) ||
        !command_accepts_count(command, arguments->count)) {
        return;
    }
    tally->uses_other_keys |= command_uses_other_keys(command);
    if (command_runs_script(command)) {
        return;
    }
    const bool is_special =
        (command->flags & COMMAND_FLAG_NOSCRIPT) != 0 && !command_has_keys(command);
    tally->changes_node |=
        is_special && command->class == COMMAND_CLASS_NODE && command->id != COMMAND_UNWATCH;
    tally->changes_definitions |=
        (is_special && command->class == COMMAND_CLASS_WRITE) || ft_changes_catalog(command);
    tally->has_swapped |= command->id == COMMAND_SWAPDB;
    struct command_context context = {
        .keyspace = tally->keyspace,
        .meter = tally->meter,
        .command = command_read_form(command, arguments->slices, arguments->count),
        .arguments = arguments->slices,
        .arguments_count = arguments->count};
    uint64_t *most =
        context.command->class == COMMAND_CLASS_READ ? &tally->read_bytes : &tally->source_bytes;
    for (; context.database < LIMIT_DATABASES; context.database++) {
        if (tally->has_swapped || context.database == arguments->database) {
            *most = max_u64(*most, command_weigh_values(&context, &tally->changed));
        }
    }
}

static void add_commands(struct tally *tally, struct slice commands, bool is_nested)
{
    struct command_arguments arguments = {0};
    struct bytes_reader reader = bytes_reader_of(commands);
    while (bytes_left(&reader) > 0 && batch_get_command(&reader, &arguments) == RESULT_OK) {
        if (!is_nested && exec_is_entry(&arguments)) {
            add_commands(tally, arguments.slices[2], true);
        } else {
            add_command(tally, &arguments);
        }
    }
    command_arguments_deinit(&arguments);
}

static int compare_pointers(const void *a, const void *b)
{
    return memcmp(a, b, sizeof(const struct item *));
}

/* The order only brings repeats together, so the sum does not depend on addresses. */
static uint64_t weigh_changed(struct tally *tally)
{
    const struct item **items = (const struct item **)(void *)tally->changed.bytes;
    const size_t count = buf_size(&tally->changed) / sizeof(const struct item *);
    uint64_t bytes = 0;
    if (count > 1) {
        sort_stable(items, count, sizeof(const struct item *), compare_pointers);
    }
    for (size_t i = 0; i < count; i++) {
        bytes +=
            i > 0 && items[i] == items[i - 1] ? 0 : keyspace_item_weight(tally->keyspace, items[i]);
    }
    return bytes;
}

struct exec_values exec_values_weigh(const struct replica *replica, struct slice commands)
{
    if (replica->metering->values_rule == VALUES_FIT ||
        keyspace_level(replica->keyspace) < LEVEL_WHOLE_TRANSACTIONS) {
        return (struct exec_values){0};
    }
    struct meter meter = {0};
    struct tally tally = {.keyspace = replica->keyspace, .meter = &meter};
    metering_limit_values(replica, &meter);
    add_commands(&tally, commands, false);
    struct exec_values values = {.are_limited = true,
                                 .uses_other_keys = tally.uses_other_keys,
                                 .changed_bytes = weigh_changed(&tally)};
    buf_deinit(&tally.changed);
    /* The rule of memory lets the last value exceed the limit. */
    const uint64_t bytes_max = meter.values_bytes_max + COLD_VALUE_BYTES_MAX;
    if (meter.keeps_values && values.changed_bytes > 0) {
        values.refusal = METER_NO_DISK;
    } else if (tally.read_bytes > bytes_max) { /* only the client's node would run the read */
        values.refusal = METER_MANY_VALUES;
    } else {
        const bool fits = values.changed_bytes + tally.source_bytes <= bytes_max;
        values.refusal = fits ? METER_ALLOWS : METER_MANY_VALUES;
        values.can_be_tried =
            !tally.changes_definitions && (fits ? tally.uses_other_keys : !tally.changes_node);
    }
    return values;
}
