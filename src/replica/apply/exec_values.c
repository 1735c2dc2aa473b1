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
#include "kv/keyspace/keyspace_limits.h"
#include "kv/keyspace/keyspace_peek.h"
#include "kv/types/dense_packing.h"
#include "replica/apply/exec_entry.h"
#include "replica/apply/metering.h"
#include "replica/replica_internal.h"

struct tally {
    struct keyspace *keyspace;
    struct meter *meter;
    struct buf changed;    /* pointers to items, with repeats */
    struct buf unpacked;   /* pointers to the items that may leave their packs, with repeats */
    uint64_t read_bytes;   /* the most that one read uses */
    uint64_t source_bytes; /* the most that one write uses without changing it */
    uint64_t node_bytes;   /* of the streams from which entries are deleted */
    bool may_amplify;
    bool may_unpack;
    bool moves_keys;
    bool may_have_swapped;
    bool uses_other_keys;
    bool reads_by_pattern;
    bool is_irreversible;
};

const struct command *exec_values_find_command(const struct keyspace *keyspace,
                                               const struct command_arguments *arguments)
{
    const struct command *command = command_lookup_words(arguments->slices, arguments->count);
    return command == NULL || command_level(command) > keyspace_level(keyspace) ||
                   !command_accepts_count(command, arguments->count)
               ? NULL
               : command_read_form(command, arguments->slices, arguments->count);
}

bool exec_values_reads_by_pattern(const struct command *command,
                                  const struct command_arguments *arguments)
{
    const bool may =
        command->class == COMMAND_CLASS_READ && command_has(command, TRAIT_USES_OTHER_KEYS);
    for (uint32_t i = 2; may && i < arguments->count; i++) {
        const struct slice word = arguments->slices[i];
        if (word.size > 0 && memchr(word.bytes, '*', word.size) != NULL) {
            return true;
        }
    }
    return false;
}

static bool is_irreversible(const struct command *command)
{
    return command->class == COMMAND_CLASS_NODE ? !command_has(command, TRAIT_NO_EFFECT)
                                                : command->across == ACROSS_DEFINITION;
}

static void add_unpacked(struct tally *tally, const struct command *command,
                         const struct command_arguments *arguments)
{
    const struct item *item =
        keyspace_peek(tally->keyspace, arguments->database, arguments->slices[command->last_key]);
    if (item != NULL && keyspace_item_facts(item).count <= DENSE_PACK_COUNT_MAX) {
        buf_append(&tally->unpacked, &item, sizeof(const struct item *));
    }
    tally->may_unpack = true;
}

static void add_command(struct tally *tally, const struct command_arguments *arguments)
{
    const struct command *command = exec_values_find_command(tally->keyspace, arguments);
    if (command == NULL) {
        return;
    }
    tally->uses_other_keys |= command_uses_other_keys(command);
    tally->reads_by_pattern |= exec_values_reads_by_pattern(command, arguments);
    tally->is_irreversible |= is_irreversible(command);
    tally->may_have_swapped |= command->id == COMMAND_SWAPDB || command_runs_script(command);
    tally->may_amplify |= command_may_amplify(command) || command_runs_script(command);
    tally->moves_keys |= command_has(command, TRAIT_MOVES_KEYS);
    if (command_may_unpack(command)) {
        add_unpacked(tally, command, arguments);
    }
    if (command_runs_script(command) || tally->meter->values_bytes_max == 0) {
        return;
    }
    struct command_context context = {.keyspace = tally->keyspace,
                                      .meter = tally->meter,
                                      .command = command,
                                      .arguments = arguments->slices,
                                      .arguments_count = arguments->count};
    uint64_t *most =
        command->class == COMMAND_CLASS_READ ? &tally->read_bytes : &tally->source_bytes;
    for (; context.database < LIMIT_DATABASES; context.database++) {
        if (tally->may_have_swapped || context.database == arguments->database) {
            *most = max_u64(*most, command_weigh_values(&context, &tally->changed));
            tally->node_bytes += command_weigh_deletions(&context);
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
static uint64_t weigh_items(const struct keyspace *keyspace, struct buf *pointers,
                            uint64_t (*weigh)(const struct keyspace *, const struct item *))
{
    const struct item **items = (const struct item **)(void *)pointers->bytes;
    const size_t count = buf_size(pointers) / sizeof(const struct item *);
    uint64_t bytes = 0;
    if (count > 1) {
        sort_stable(items, count, sizeof(const struct item *), compare_pointers);
    }
    for (size_t i = 0; i < count; i++) {
        bytes += i > 0 && items[i] == items[i - 1] ? 0 : weigh(keyspace, items[i]);
    }
    return bytes;
}

static uint64_t count_data_bytes(const struct keyspace *keyspace, const struct item *item)
{
    (void)keyspace;
    return keyspace_item_facts(item).bytes;
}

/* After keys have moved, only running the commands shows which values they unpack. */
static bool may_unpack_too_much(const struct replica *replica, struct tally *tally)
{
    return tally->may_unpack && (tally->moves_keys || metering_is_overrun(replica) ||
                                 weigh_items(tally->keyspace, &tally->unpacked, count_data_bytes) >
                                     meter_unpacked_bytes_max(metering_entry_room(replica)));
}

/* The rule of memory lets the last value exceed the limit. */
bool exec_values_fit(const struct meter *meter, uint64_t bytes)
{
    return bytes <= meter->values_bytes_max + LIMIT_COLD_VALUE_BYTES;
}

struct exec_values exec_values_weigh(const struct replica *replica, struct slice commands)
{
    const bool are_limited = replica->metering->values_rule != VALUES_FIT;
    const bool has_maxdata = keyspace_budgets(replica->keyspace)->data_bytes_max != 0;
    if ((!are_limited && !has_maxdata) ||
        keyspace_level(replica->keyspace) < LEVEL_WHOLE_TRANSACTIONS) {
        return (struct exec_values){0};
    }
    struct meter meter = {0};
    struct tally tally = {.keyspace = replica->keyspace, .meter = &meter};
    metering_limit_values(replica, &meter);
    add_commands(&tally, commands, false);
    struct exec_values values = {
        .are_limited = are_limited,
        .is_whole = has_maxdata,
        .may_amplify = has_maxdata && tally.may_amplify,
        .uses_other_keys = tally.uses_other_keys,
        .changed_bytes =
            tally.node_bytes + weigh_items(tally.keyspace, &tally.changed, keyspace_item_weight)};
    const bool unpacks_much = has_maxdata && may_unpack_too_much(replica, &tally);
    buf_deinit(&tally.unpacked);
    buf_deinit(&tally.changed);
    if (meter.keeps_values && values.changed_bytes > 0) {
        values.refusal = METER_NO_DISK;
    } else if (unpacks_much ||
               !exec_values_fit(
                   &meter, max_u64(tally.read_bytes, values.changed_bytes + tally.source_bytes))) {
        values.refusal = METER_MANY_VALUES;
    }
    values.needs_dry_run =
        (are_limited && tally.reads_by_pattern) || !exec_values_fit(&meter, tally.read_bytes) ||
        (tally.is_irreversible &&
         (values.refusal != METER_ALLOWS || values.uses_other_keys || values.may_amplify));
    return values;
}

const char *exec_values_find_error(const struct meter *meter)
{
    const enum meter_refusal refusal = meter->has_paid_for_keys && meter_steps_left(meter) == 0
                                           ? METER_NO_STEPS
                                           : meter->values_refusal;
    return refusal == METER_ALLOWS ? NULL : command_values_error(refusal);
}
