/* meter.c -- see meter.h. */
#include "command/meter.h"

#include "command/command_modules.h"
#include "kv/keyspace/keyspace_watcher.h"
#include <inttypes.h>

#include "base/level.h"
#include "base/min_max.h"
#include "command/command_price.h"
#include "command/command_values.h"
#include "command/value_types.h"
#include "kv/json/json_parse.h"
#include "kv/keyspace/keyspace_change.h"
#include "kv/keyspace/keyspace_cost.h"
#include "kv/keyspace/keyspace_limits.h"
#include "kv/types/container_types.h"
#include "script/script.h"

enum {
    /* Between two looks: a script's are cheap, and others only have to let heartbeats through. */
    LOOK_STEPS = 100 * 1000,
    SCRIPT_LOOK_STEPS = 2000,
    /* Small writes are admitted or refused before the log, like any other write. */
    FREE_BYTES = 16 * 1024,
    /* The containers that a script or transaction unpacks may take this much plus a share of the
     * room. Only a share, because those of other nodes' clients may have been given the same room.
     */
    FREE_UNPACKED_BYTES = 256 * 1024,
    UNPACKED_ROOM_DIVISOR = 4,
    ARGUMENT_STEPS = 8,
    REPLY_STRING_STEPS = 6,
    REPLY_DOUBLE_STEPS = 50,
    /* Fresh memory costs a page fault for every 4 KB. */
    FRESH_BYTES_A_STEP = 8,
};

/* From LEVEL_CALIBRATED_STEPS on, steps beyond the smallest budget count a tenth. A higher default
 * would not reach the clusters and configuration files that have stored the present one. */
static uint64_t find_steps_max(const struct keyspace *keyspace)
{
    enum { FACTOR = 10 };
    const uint64_t budget = keyspace_budgets(keyspace)->steps_max;
    if (keyspace_level(keyspace) < LEVEL_CALIBRATED_STEPS) {
        return budget;
    }
    return budget > INT64_MAX / FACTOR ? INT64_MAX
                                       : BUDGET_STEPS_MIN + (budget - BUDGET_STEPS_MIN) * FACTOR;
}

uint64_t command_calibrate(const struct command_context *context, uint64_t steps, uint64_t divisor)
{
    return keyspace_level(context->keyspace) < LEVEL_CALIBRATED_STEPS ? steps : steps / divisor;
}

void meter_init(struct meter *meter, const struct keyspace *keyspace, const struct meter_host *host,
                void *host_context)
{
    *meter = (struct meter){.look_at = LOOK_STEPS,
                            .steps_max = find_steps_max(keyspace),
                            .data_bytes_begin = keyspace_data_bytes(keyspace),
                            .unpacked_bytes_begin = keyspace_unpacked_bytes(keyspace),
                            .altered_bytes_begin = keyspace_altered_bytes(keyspace),
                            .released_bytes_begin = keyspace_released_bytes(keyspace),
                            .free_bytes = FREE_BYTES,
                            .host = host,
                            .host_context = host_context};
}

static uint64_t count_argument_bytes(const struct command_context *context)
{
    uint64_t bytes = 0;
    for (uint32_t i = 0; i < context->arguments_count; i++) {
        bytes += context->arguments[i].size;
    }
    return bytes;
}

struct meter meter_for_script(const struct command_context *context)
{
    /* What an element takes beside its text, at most. */
    enum { ELEMENT_BYTES = 128 };
    struct meter meter = *context->meter;
    meter.steps = 0;
    meter.look_at = SCRIPT_LOOK_STEPS;
    meter.script = context->scripts;
    meter.has_refused = false;
    meter.declared_keys = context->arguments_count;
    meter.key_uses = 0;
    meter.values_refusal = METER_ALLOWS;
    /* A script may store its own arguments, as a plain command may. */
    meter.free_bytes +=
        count_argument_bytes(context) + (uint64_t)context->arguments_count * ELEMENT_BYTES;
    return meter;
}

void meter_allow_for_size(struct meter *meter, uint64_t bytes)
{
    enum { STEPS_A_BYTE = 4 };
    meter->steps_max += bytes * STEPS_A_BYTE;
    meter->free_bytes += bytes;
}

uint64_t meter_steps_left(const struct meter *meter)
{
    return meter->steps < meter->steps_max ? meter->steps_max - meter->steps : 0;
}

bool meter_refuse(struct meter *meter, enum meter_refusal refusal)
{
    meter->refusal = refusal;
    meter->look_at = 0; /* every further command_spend of the handler fails, too */
    return false;
}

static bool look(struct meter *meter)
{
    if (meter->refusal != METER_ALLOWS) {
        return false;
    }
    if (meter->script != NULL) {
        uint64_t steps = meter->steps;
        meter->steps = 0;
        meter->look_at = SCRIPT_LOOK_STEPS;
        return script_engine_spend(meter->script, steps) || meter_refuse(meter, METER_NO_STEPS);
    }
    if (meter->steps > meter->steps_max) {
        return meter_refuse(meter, METER_NO_STEPS);
    }
    uint64_t left = meter_steps_left(meter);
    meter->look_at = meter->steps + (left < LOOK_STEPS ? left + 1 : LOOK_STEPS);
    return meter->host->rest(meter->host_context) || meter_refuse(meter, METER_ABANDONED);
}

bool meter_look(struct meter *meter)
{
    struct pause_scope *scope = pause_enter(NULL); /* others run while it rests */
    const bool may_continue = look(meter);
    (void)pause_enter(scope);
    return may_continue;
}

static void pause_host(void *context)
{
    const struct meter *meter = context;
    container_suspend_change(meter->host->pause, meter->host_context);
}

static void pause_command(void *context)
{
    struct meter *meter = context;
    if (meter == NULL || meter->host == NULL || meter->host->pause == NULL) {
        return;
    }
    if (meter->script == NULL) {
        pause_host(meter);
    } else {
        script_engine_pause(meter->script, pause_host, meter);
    }
}

struct pause_scope meter_pause_scope(struct meter *meter)
{
    return (struct pause_scope){.pause = pause_command, .context = meter};
}

/* The pieces of a command on several shards have no meter. */
void command_pause_for_indexes(const struct command_context *context)
{
    const struct watcher *watcher = keyspace_find_pausing_watcher(context->keyspace);
    if (watcher == NULL) {
        return;
    }
    struct pause_scope *scope = pause_enter(NULL);
    if (context->meter != NULL) {
        pause_command(context->meter);
    } else if (!context->is_in_script) {
        watcher->pause(watcher->context);
    }
    (void)pause_enter(scope);
}

/* ---- Memory ---- */

/* Removing a cold value frees no memory, so such values make only limited room for new ones. */
static bool has_room_beside_released(const struct command_context *context, uint64_t bytes)
{
    /* A new value also needs an undo record, and the allocator rounds its size up. */
    enum {
        RECORD_BYTES = 192,
        ROUNDING_DIVISOR = 10,
        ROUNDING_BYTES_MAX = 8192,
        OVERHEAD_DIVISOR = 2,
        QUEUED_ROWS = 2,
        QUEUED_ROW_BYTES_MAX = 4 * 1024 * 1024
    };
    struct meter *meter = context->meter;
    const struct keyspace *keyspace = context->keyspace;
    if (meter->values_bytes_max == 0 || keyspace_level(keyspace) < LEVEL_WHOLE_TRANSACTIONS) {
        return true;
    }
    /* The next snapshot holds a few rows at once, and the leader cannot foresee their size. */
    const uint64_t rows_bytes = min_u64(bytes, meter->values_bytes_max) +
                                QUEUED_ROWS * min_u64(bytes, QUEUED_ROW_BYTES_MAX);
    meter->overhead_bytes = max_u64(meter->overhead_bytes, rows_bytes);
    meter->overhead_bytes += RECORD_BYTES + min_u64(bytes / ROUNDING_DIVISOR, ROUNDING_BYTES_MAX);
    const uint64_t released =
        minus_u64(keyspace_released_bytes(keyspace), meter->released_bytes_begin);
    const uint64_t replaced =
        minus_u64(released, minus_u64(meter->data_bytes_begin, keyspace_data_bytes(keyspace)));
    const uint64_t overhead = min_u64(meter->overhead_bytes, replaced / OVERHEAD_DIVISOR);
    const uint64_t excess =
        minus_u64(released + overhead, meter->values_bytes_max + meter->spare_bytes);
    return excess == 0 ||
           keyspace_data_bytes(keyspace) + bytes + excess <= meter->data_bytes_begin ||
           bytes + excess <= meter->host->find_room(meter->host_context);
}

bool command_may_grow(const struct command_context *context, uint64_t bytes)
{
    struct meter *meter = context->meter;
    if (meter == NULL) {
        return true;
    }
    uint64_t after = keyspace_data_bytes(context->keyspace) + bytes;
    uint64_t growth = after > meter->data_bytes_begin ? after - meter->data_bytes_begin : 0;
    if (growth > (meter->is_overrun ? 0 : meter->free_bytes)) {
        if (growth > keyspace_budgets(context->keyspace)->growth_bytes_max) {
            return meter_refuse(meter, METER_NO_GROWTH);
        }
        if (bytes > meter->host->find_room(meter->host_context)) {
            return meter_refuse(meter, METER_NO_MEMORY);
        }
    }
    if (!has_room_beside_released(context, bytes)) {
        return meter_refuse(meter, METER_NO_MEMORY);
    }
    keyspace_reclaim(context->keyspace, bytes);
    /* The patterns of SORT borrow the values of any keys, so SORT frees memory itself. */
    if (context->command != NULL && context->command->id != COMMAND_SORT) {
        keyspace_make_room_for(context->keyspace, bytes,
                               (struct borrowed_keys){context->database, context->arguments_count,
                                                      context->arguments});
    }
    return true;
}

bool command_may_reserve(const struct command_context *context, uint64_t bytes, uint64_t steps)
{
    struct meter *meter = context->meter;
    if (meter == NULL || bytes < budgets_default.growth_bytes_max / 2 ||
        keyspace_level(context->keyspace) < LEVEL_LARGE_FILTERS ||
        keyspace_budgets(context->keyspace)->growth_bytes_max < budgets_default.growth_bytes_max) {
        return command_may_grow(context, bytes);
    }
    if (bytes > meter->host->find_room(meter->host_context)) {
        return meter_refuse(meter, METER_NO_MEMORY);
    }
    meter->data_bytes_begin += bytes;
    if (keyspace_budgets(context->keyspace)->steps_max >= budgets_default.steps_max) {
        meter->steps_max = max_u64(meter->steps_max, steps + budgets_default.steps_max);
    }
    return command_may_grow(context, bytes);
}

bool command_may_allocate(const struct command_context *context, uint64_t bytes)
{
    struct meter *meter = context->meter;
    return meter == NULL || bytes <= METER_FREE_TEMPORARY_BYTES ||
           bytes <= meter->host->find_room(meter->host_context) ||
           meter_refuse(meter, METER_NO_MEMORY);
}

bool command_needs_memory(const struct keyspace *keyspace, const struct command *command,
                          const struct slice *arguments)
{
    const bool deletes = command->id == COMMAND_TDIGEST_RESET ||
                         (command->id == COMMAND_JSON_MERGE && json_has_only_nulls(arguments[3]));
    return (command->flags & COMMAND_FLAG_DENYOOM) != 0 &&
           !(deletes && keyspace_level(keyspace) >= LEVEL_SURE_DELETIONS);
}

const char *command_find_shortage(const struct command_context *context)
{
    if (context->is_disk_low) {
        return "DISKFULL a disk has too little room for this write: free room there";
    }
    return context->is_full ? "OOM command not allowed when used memory > 'maxmemory'." : NULL;
}

bool command_may_lengthen(const struct command_context *context, uint64_t size)
{
    struct meter *meter = context->meter;
    return meter == NULL || meter->string_bytes_max == 0 || size <= meter->string_bytes_max ||
           meter_refuse(meter, METER_LONG_STRING);
}

bool command_may_extend(const struct command_context *context, uint64_t size_before, uint64_t size)
{
    return size <= size_before ||
           (command_may_lengthen(context, size) && command_may_grow(context, size - size_before) &&
            command_spend(context, (size - size_before) / FRESH_BYTES_A_STEP));
}

bool command_may_copy(const struct command_context *context, const struct item *item)
{
    uint64_t bytes = keyspace_item_data_bytes(item);
    struct value value = keyspace_item_value(context->keyspace, item);
    uint64_t steps =
        value.container == NULL ? 0 : value_operations_of(value.type)->copy_steps(value.container);
    return command_may_grow(context, bytes) &&
           command_spend(context, steps + bytes / FRESH_BYTES_A_STEP);
}

bool command_may_add(const struct command_context *context, const struct container *container,
                     struct slice element)
{
    if (context->meter == NULL) {
        return true;
    }
    uint64_t bytes = container_data_bytes(container) + element.size;
    bool is_stored = context->command->class == COMMAND_CLASS_WRITE;
    return (is_stored ? command_may_grow(context, bytes) : command_may_allocate(context, bytes)) &&
           command_spend(context, container_change_steps(container->type) +
                                      element.size / FRESH_BYTES_A_STEP);
}

/* ---- Running a handler ---- */

const char *command_values_error(enum meter_refusal refusal)
{
    if (refusal == METER_NO_DISK) {
        return "DISKFULL with maxdata, a changed value needs disk space, and too little is free. "
               "Nothing was changed: free up space, or delete keys";
    }
    if (refusal == METER_LONG_RANGE) {
        return "OOM with maxdata, the stream entries that one command reads do not fit into "
               "memory. Nothing was changed: read them in parts, with COUNT";
    }
    if (refusal == METER_NO_GROWTH) {
        return "OOM the added data exceeds command-max-growth. Nothing was changed: write in "
               "parts, or raise that option";
    }
    if (refusal == METER_NO_MEMORY) {
        return "OOM with maxdata, the values that one command, transaction or script uses and "
               "changes do not fit into memory. Nothing was changed: split it, or retry if a "
               "transaction across shards has reserved the memory";
    }
    return refusal == METER_NO_STEPS
               ? "ERR with maxdata, the undeclared keys of a script or SORT exceed "
                 "command-max-steps. Nothing was changed: declare them, or raise that option"
               : "OOM with maxdata, the values that one command, transaction or script uses and "
                 "changes do not fit into memory. Nothing was changed: split it";
}

static void reply_refusal(const struct command_context *context, enum meter_refusal refusal)
{
    const struct budgets *budgets = keyspace_budgets(context->keyspace);
    const char *outcome =
        !context->is_in_script ? "This command changed nothing."
        : keyspace_level(context->keyspace) < LEVEL_UNDO
            ? "This command was not run; what the script wrote before it remains."
            : "This command was not run, and a script that fails for this reason changes nothing.";
    switch (refusal) {
    case METER_NO_STEPS:
        reply_error_format(context->reply,
                           "ERR the work exceeds command-max-steps (%" PRIu64
                           "): split it, or raise that option. %s",
                           budgets->steps_max, outcome);
        break;
    case METER_NO_GROWTH:
        reply_error_format(context->reply,
                           "OOM the added data exceeds command-max-growth (%" PRIu64
                           " bytes): write in parts, or raise that option. %s",
                           budgets->growth_bytes_max, outcome);
        break;
    case METER_NO_MEMORY:
        reply_error_format(context->reply,
                           "OOM command not allowed when used memory > 'maxmemory'. The command "
                           "needs more memory than maxmemory or the smallest node leaves: delete "
                           "data, or raise the limit. %s",
                           outcome);
        break;
    case METER_LONG_STRING:
        reply_error_format(context->reply,
                           "OOM command not allowed when used memory > 'maxmemory'. The smallest "
                           "node has no memory for a string of more than %" PRIu64
                           " bytes: split the value, or give that node more memory. %s",
                           context->meter->string_bytes_max, outcome);
        break;
    case METER_MANY_VALUES:
        reply_error_format(context->reply,
                           "OOM with maxdata, the values that one command, transaction or script "
                           "uses and changes must fit into %" PRIu64
                           " bytes of memory: split it. %s",
                           context->meter->values_bytes_max, outcome);
        break;
    case METER_NO_DISK:
    case METER_LONG_RANGE:
        reply_error(context->reply, command_values_error(refusal));
        break;
    case METER_ABANDONED:
    case METER_ALLOWS:
        reply_error(context->reply, "UNKNOWN The outcome of the command is not known: this node "
                                    "could not finish it. Read before you run it again");
        break;
    }
}

/* Some commands may store their arguments although Redis allows them when memory is used up. */
static bool stores_arguments(const struct command_context *context)
{
    enum command_id id = context->command->id;
    return command_needs_memory(context->keyspace, context->command, context->arguments) ||
           id == COMMAND_RENAME || id == COMMAND_RENAMENX || id == COMMAND_XREADGROUP ||
           id == COMMAND_XCLAIM || id == COMMAND_XAUTOCLAIM || id == COMMAND_XNACK;
}

/* Lowers a price for a script's command that sets a string of medium size. Such a string is copied
 * within the processor's cache, and needs no fresh pages. */
static uint64_t discount_cached(const struct command_context *context, uint64_t steps)
{
    enum { BYTES_MIN = 1024, BYTES_MAX = 128 * 1024, DIVISOR = 8 };
    enum command_id id = context->command->id;
    if (!context->is_in_script || (id != COMMAND_SET && id != COMMAND_SETEX &&
                                   id != COMMAND_PSETEX && id != COMMAND_SETRANGE)) {
        return steps;
    }
    uint64_t bytes = count_argument_bytes(context);
    return bytes < BYTES_MIN || bytes > BYTES_MAX ? steps
                                                  : command_calibrate(context, steps, DIVISOR);
}

/* The size of an entry bounds the arguments of other commands, but not those that scripts make. */
static bool pay_for_arguments(const struct command_context *context)
{
    uint64_t bytes = count_argument_bytes(context);
    if (stores_arguments(context)) {
        for (uint32_t i = 0; i < context->arguments_count; i++) {
            if (!command_may_lengthen(context, context->arguments[i].size)) {
                return false;
            }
        }
        if (!command_may_grow(context, bytes)) {
            return false;
        }
    }
    return command_spend(context, (uint64_t)context->arguments_count * ARGUMENT_STEPS +
                                      discount_cached(context, bytes / METER_BYTES_A_STEP));
}

bool command_may_unpack(const struct command *command)
{
    enum command_id id = command->id;
    return id == COMMAND_HSET || id == COMMAND_HMSET || id == COMMAND_HSETNX ||
           id == COMMAND_HSETEX || id == COMMAND_HINCRBY || id == COMMAND_HINCRBYFLOAT ||
           id == COMMAND_SADD || id == COMMAND_SMOVE || id == COMMAND_ZADD ||
           id == COMMAND_ZINCRBY || id == COMMAND_GEOADD;
}

uint64_t meter_unpacked_bytes_max(uint64_t room_bytes)
{
    return FREE_UNPACKED_BYTES + room_bytes / UNPACKED_ROOM_DIVISOR;
}

/* A few bytes can force a container out of its pack, which multiplies its memory. A command does
 * that to one container at most, so it is enough to stop the commands after it. When memory is
 * overrun, that includes SMOVE and the writes that were admitted earlier. */
static inline bool has_room_to_unpack(const struct command_context *context)
{
    struct meter *meter = context->meter;
    uint64_t bytes = keyspace_unpacked_bytes(context->keyspace) - meter->unpacked_bytes_begin;
    if ((bytes <= FREE_UNPACKED_BYTES && !meter->is_overrun) || meter->may_unpack_all ||
        !command_may_unpack(context->command)) {
        return true;
    }
    return (!meter->is_overrun &&
            bytes <= meter_unpacked_bytes_max(meter->host->find_room(meter->host_context))) ||
           meter_refuse(meter, METER_NO_MEMORY);
}

/* Only differences are meaningful. */
static uint64_t count_reply_steps(const struct reply *reply)
{
    return reply->strings_count * REPLY_STRING_STEPS + reply->doubles_count * REPLY_DOUBLE_STEPS;
}

/* The commands that work on whole values, and those of documents and sketches, also pause where
 * they pay nothing. Blocks are consistent between any two splices, so that includes their changes.
 */
static void run_handler(struct command_context *context)
{
    const struct command *command = context->command;
    if ((command_module(command) == NULL || command->first_key == 0) &&
        command->id != COMMAND_COPY && command->id != COMMAND_DUMP &&
        command->id != COMMAND_RESTORE && command->id != COMMAND_RANDOMKEY) {
        command->handler(context);
        return;
    }
    struct pause_scope scope = meter_pause_scope(context->meter);
    struct pause_scope *outer = pause_enter(&scope);
    command->handler(context);
    (void)pause_enter(outer);
}

/* Not inlined, so that it costs other clusters nothing. */
static __attribute__((noinline)) void run_with_cold_values(struct command_context *context)
{
    const bool was_allowed = keyspace_allow_waits(context->keyspace, true);
    if (context->meter->is_piece || command_take_values(context)) {
        run_handler(context);
    }
    if (context->meter->script == NULL) {
        command_forget_values(context->meter);
    }
    /* This comes last, because it could drop the values that were loaded for the command. */
    keyspace_make_room(context->keyspace);
    (void)keyspace_allow_waits(context->keyspace, was_allowed);
}

void command_run(struct command_context *context)
{
    struct meter *meter = context->meter;
    if (meter == NULL) {
        context->command->handler(context);
        return;
    }
    command_pause_for_indexes(context);
    struct reply *reply = context->reply;
    const size_t begin = buf_size(reply->out);
    const uint64_t size = reply_full_size(reply);
    const uint64_t reply_steps = count_reply_steps(reply);
    const bool was_cut = reply->is_cut;
    const size_t longest = reply->longest;
    const uint64_t steps = keyspace_steps(context->keyspace);
    const uint64_t price = command_price(context->command, context->arguments_count);
    command_charge(context, context->command->id == COMMAND_XDEL
                                ? command_calibrate(context, price, 2)
                                : price);
    if (meter->is_piece || (command_spend(context, 0) && has_room_to_unpack(context) &&
                            (!context->is_in_script || pay_for_arguments(context)))) {
        if (keyspace_has_stubs(context->keyspace) ||
            keyspace_budgets(context->keyspace)->data_bytes_max != 0) {
            run_with_cold_values(context);
        } else {
            run_handler(context);
        }
    }
    if (meter->refusal != METER_ALLOWS) {
        buf_truncate(reply->out, begin);
        reply_refusal(context, meter->refusal);
        command_note_refusal(context, meter->refusal);
        meter->refusal = METER_ALLOWS;
        meter->has_refused = true;
    }
    /* An error that replaces a long reply is whole, whatever limit the node has for replies. */
    if (!was_cut && buf_size(reply->out) > begin && buf_slice(reply->out).bytes[begin] == '-') {
        reply->is_cut = false;
        reply->longest = longest;
    }
    /* The commands of a script have paid for their own changes. */
    if (!command_runs_script(context->command)) {
        meter->steps += discount_cached(context, keyspace_steps(context->keyspace) - steps);
    }
    /* The reply to an applied command has its client's protocol on one node only. */
    if (context->is_in_script || !context->is_applied) {
        meter->steps += count_reply_steps(reply) - reply_steps +
                        (reply_full_size(reply) - size) / METER_BYTES_A_STEP;
    }
}
