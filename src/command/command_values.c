/* command_values.c -- see command_values.h. */
#include "command/command_values.h"

#include "base/hash.h"
#include "base/level.h"
#include "base/mem.h"
#include "base/min_max.h"
#include "base/number.h"
#include "command/command_blocks.h"
#include "command/command_keys.h"
#include "command/command_modules.h"
#include "command/command_search.h"
#include "command/meter.h"
#include "command/stream/stream_reach.h"
#include "kv/block/blocks.h"
#include "kv/cold_parts.h"
#include "kv/keyspace/keyspace_change.h"
#include "kv/keyspace/keyspace_limits.h"
#include "kv/keyspace/keyspace_peek.h"
#include "kv/keyspace/keyspace_watcher.h"

/* All of these are part of the replicated behaviour. */
enum { FREE_KEYS = 1000, KEY_STEPS = 20 * 1000, FREE_PLACES = 2048, RECENT_PLACES = 256 };

/* Hashes of the keys that are free from now on. 0 is an empty place. */
struct used_keys {
    uint32_t count;
    uint64_t first[FREE_PLACES];
    uint64_t recent[RECENT_PLACES];
};

/* ---- Which values ---- */

/* SET needs the old value only for GET and for its comparisons. */
static bool set_reads(const struct command_context *context)
{
    for (uint32_t i = 3; i < context->arguments_count; i++) {
        const struct slice word = context->arguments[i];
        if (slice_is_word(word, "get") || (word.size == 4 && (word.bytes[0] | ' ') == 'i')) {
            return true;
        }
    }
    return false;
}

static bool needs_values(const struct command_context *context)
{
    const struct command *command = context->command;
    if (command->id == COMMAND_SET) {
        return set_reads(context);
    }
    return command->needs == NEEDS_SIZE
               ? keyspace_level(context->keyspace) < LEVEL_FREE_LENGTHS
               : command->needs == NEEDS_VALUES && command->key_specs != NULL;
}

/* Whether a key specification is that of a key which is only overwritten or removed. */
static bool discards_value(const char *flags)
{
    return flags[0] == 'O' || (flags[0] == 'R' && flags[1] == 'M');
}

static bool has_one_key(const struct command *command)
{
    return command->first_key > 0 && command->last_key == command->first_key &&
           (command->flags & COMMAND_FLAG_MOVABLEKEYS) == 0;
}

/* A walk over the stored items whose values a command needs. */
struct value_walk {
    const struct command_context *context;
    uint32_t lone_key; /* the argument, until it was visited */
    bool has_keys;
    uint32_t argument; /* these two are about the key that was visited last */
    bool is_read_only;
    struct command_keys keys;
};

static void walk_begin(struct value_walk *walk, const struct command_context *context)
{
    const struct command *command = context->command;
    walk->context = context;
    walk->lone_key = 0;
    walk->has_keys = false;
    walk->is_read_only = false;
    if (!needs_values(context)) {
        return;
    }
    if (!has_one_key(command)) {
        walk->has_keys = true;
        command_keys_begin_exact(&walk->keys, command, context->arguments,
                                 context->arguments_count);
    } else if (!discards_value(command->key_specs) &&
               (uint32_t)command->first_key < context->arguments_count) {
        walk->lone_key = (uint32_t)command->first_key;
    }
}

static const struct item *find(const struct command_context *context, uint32_t argument)
{
    return keyspace_peek_stored(context->keyspace, context->database, context->arguments[argument]);
}

/* NULL: there are no more. */
static const struct item *walk_next(struct value_walk *walk)
{
    const struct item *item = walk->lone_key == 0 ? NULL : find(walk->context, walk->lone_key);
    walk->argument = walk->lone_key;
    walk->lone_key = 0;
    struct command_key key;
    while (item == NULL && walk->has_keys &&
           (walk->has_keys = command_keys_next(&walk->keys, &key))) {
        if (key.flags.size < 2 || !discards_value((const char *)key.flags.bytes)) {
            item = find(walk->context, key.argument);
            walk->argument = key.argument;
            walk->is_read_only = key.flags.size >= 2 && key.flags.bytes[1] == 'O';
        }
    }
    return item;
}

/* NULL: the item has another type. */
static const struct stream *find_stream(const struct command_context *context,
                                        const struct item *item)
{
    return keyspace_item_type(item) == VALUE_TYPE_STREAM
               ? stream_of_const(keyspace_item_container(context->keyspace, item))
               : NULL;
}

/* NULL: the item has no blocks that leave memory singly, and leads to none in other keys. */
static const struct container *find_blocks(const struct command_context *context,
                                           const struct item *item)
{
    const struct module_type *type = module_type_of(keyspace_item_type(item));
    const struct container *container = type != NULL && type->visit_blocks != NULL
                                            ? keyspace_item_container(context->keyspace, item)
                                            : NULL;
    return container != NULL && (blocks_end(container) > BLOCK_FIRST_COLD ||
                                 context->command->class == COMMAND_CLASS_WRITE)
               ? container
               : NULL;
}

static void want_blocks(const struct command_context *context, uint32_t key,
                        const struct container *container, struct value_request *request,
                        uint32_t *looks_left)
{
    struct block_order order = {.request = request};
    if (cold_parts_exist(container_parts_of(container)) ||
        context->command->class == COMMAND_CLASS_WRITE) { /* A write may reach other keys. */
        module_type_of(container->type)
            ->visit_blocks(context, key, container,
                           &(struct block_visitor){block_order_add, &order, looks_left, false});
        block_order_flush(&order);
        request->is_partial |= *looks_left == 0;
    }
}

static bool is_sort(const struct command *command)
{
    return command->id == COMMAND_SORT || command->id == COMMAND_SORT_RO;
}

void command_want_values(const struct command_context *context, struct value_request *request)
{
    struct value_walk walk;
    uint32_t looks_left = BLOCK_ORDER_LOOKS;
    walk_begin(&walk, context);
    for (const struct item *item;
         request->worst != WANTED_LATER && (item = walk_next(&walk)) != NULL;) {
        const enum wanted wanted =
            keyspace_want(context->keyspace, context->database, item, request->rank);
        if (wanted != WANTED_IS_THERE) {
            value_request_note(request, wanted, keyspace_item_loadable_bytes(item));
        } else if (find_stream(context, item) != NULL) {
            command_want_stream(context, walk.argument, find_stream(context, item), request);
        } else if (find_blocks(context, item) != NULL) {
            want_blocks(context, walk.argument, find_blocks(context, item), request, &looks_left);
        }
    }
    if (is_sort(context->command) && request->worst != WANTED_LATER) {
        command_want_patterns(context, request);
    } else if (command_is_label_query(context->command)) {
        command_want_labeled(context, request);
    }
}

bool command_may_change_values(const struct command_context *context)
{
    const struct command *command = context->command;
    if (command->id == COMMAND_PFCOUNT) { /* it stores its result, unless the disk is full */
        return context->arguments_count == 2 && context->meter != NULL &&
               !context->meter->keeps_values;
    }
    return (command->flags & COMMAND_FLAG_WRITE) != 0 && command->id != COMMAND_GETDEL &&
           command->id != COMMAND_DELEX && command->id != COMMAND_DELIFEQ && needs_values(context);
}

static uint64_t weight_of(const struct command_context *context, const struct item *item)
{
    return keyspace_is_due(context->keyspace, item) ? 0
                                                    : keyspace_item_weight(context->keyspace, item);
}

uint64_t command_weigh_values(const struct command_context *context, struct buf *changed)
{
    const bool may_change = command_may_change_values(context);
    uint64_t bytes = 0;
    struct value_walk walk;
    walk_begin(&walk, context);
    for (const struct item *item; (item = walk_next(&walk)) != NULL;) {
        const uint64_t weight = weight_of(context, item);
        if (!may_change || walk.is_read_only) {
            bytes += weight;
        } else if (weight > 0) {
            buf_append(changed, &item, sizeof(const struct item *));
        }
    }
    return bytes;
}

/* What a command needs of its streams or time series. */
struct part_use {
    const struct command_context *context;
    const struct item *item; /* of the value that was visited last */
    bool alters;             /* its parts count as changed by the entry */
    uint64_t bytes_max;      /* for count_range */
    uint64_t bytes;
    uint64_t last_part; /* a hash */
    bool pays;          /* for each part, by the rule of time */
};

static bool pay_for_key(const struct command_context *context, const struct item *item,
                        uint64_t part);

static bool count_node(void *context, const struct stream *stream, const struct stream_range *range)
{
    struct part_use *use = context;
    struct stream_id base;
    const uint64_t bytes =
        stream_node_bytes_at(stream, range->is_backward ? range->last : range->first, &base);
    const uint64_t node = hash_bytes(hash_mix(base.ms, base.seq) + use->context->database,
                                     keyspace_item_key(use->item));
    if (node == use->last_part) {
        return true;
    }
    use->bytes += bytes;
    use->last_part = node;
    if (use->alters) {
        keyspace_alter_part(use->context->keyspace, node, bytes);
    }
    return !use->pays || pay_for_key(use->context, use->item, node);
}

static bool count_range(void *context, const struct stream *stream,
                        const struct stream_range *range)
{
    struct part_use *use = context;
    use->bytes += stream_range_bytes(stream, range, minus_u64(use->bytes_max, use->bytes));
    return use->bytes <= use->bytes_max;
}

/* A stream with one node is always in memory. */
static void visit_streams(struct part_use *use, stream_range_visitor *visit)
{
    const struct command_context *context = use->context;
    struct value_walk walk;
    walk_begin(&walk, context);
    for (const struct item *item; (item = walk_next(&walk)) != NULL;) {
        const struct stream *stream = find_stream(context, item);
        if (stream != NULL && stream_nodes_count(stream) > 1 &&
            !keyspace_is_due(context->keyspace, item)) {
            use->item = item;
            command_visit_stream(context, walk.argument, stream, visit, use);
        }
    }
}

/* A write is charged for each block that it changes, and a read only for its first block. */
static bool count_block(void *context, const struct block_use *block)
{
    struct part_use *use = context;
    const bool is_write = command_may_change_values(use->context);
    const uint64_t bytes = block->is_changed ? blocks_get(block->container, block->number).size : 0;
    const uint64_t hash = hash_bytes(hash_mix(block->number, use->context->database), block->key);
    if (hash == use->last_part) {
        return is_write;
    }
    use->bytes += bytes;
    use->last_part = hash;
    if (use->alters) {
        keyspace_alter_part(use->context->keyspace, hash, bytes);
    }
    return (!use->pays || pay_for_key(use->context, use->item, hash)) && is_write;
}

/* False: a write has too many late samples and rules to count, and has to be split. */
static bool count_blocks(struct part_use *use)
{
    uint32_t looks_left = 500 * 1000;
    const struct command_context *context = use->context;
    struct value_walk walk;
    if (command_module(context->command) == NULL) {
        return true;
    }
    walk_begin(&walk, context);
    while ((use->item = walk_next(&walk)) != NULL) {
        const struct container *container = find_blocks(context, use->item);
        if (container != NULL && !keyspace_is_due(context->keyspace, use->item)) {
            module_type_of(container->type)
                ->visit_blocks(context, walk.argument, container,
                               &(struct block_visitor){count_block, use, &looks_left,
                                                       command_may_change_values(context)});
        }
    }
    return looks_left > 0;
}

uint64_t command_weigh_deletions(const struct command_context *context)
{
    struct part_use use = {.context = context};
    if (keyspace_weighs_parts(context->keyspace) &&
        command_stream_reach(context->command) == STREAM_REACH_DELETES) {
        visit_streams(&use, count_node);
    } else if (keyspace_weighs_parts(context->keyspace) && command_may_change_values(context)) {
        count_blocks(&use);
    }
    return use.bytes;
}

/* The length to which a command pads a shorter string, if such a string can be dropped. */
static uint64_t find_padded_bytes(const struct command_context *context)
{
    const bool is_bit = context->command->id == COMMAND_SETBIT;
    uint64_t offset = 0;
    if ((!is_bit && context->command->id != COMMAND_SETRANGE) ||
        !number_parse_uint64(context->arguments[2], &offset)) {
        return 0;
    }
    offset /= is_bit ? 8 : 1;
    return offset <= LIMIT_COLD_VALUE_BYTES ? offset : 0;
}

uint64_t command_estimate_unsaved(const struct command_context *context, bool is_paused)
{
    if (!command_may_change_values(context) && !command_runs_script(context->command)) {
        return 0;
    }
    uint64_t bytes = 0;
    uint64_t padding = find_padded_bytes(context);
    struct value_walk walk;
    walk_begin(&walk, context);
    for (const struct item *item; (item = walk_next(&walk)) != NULL;) {
        if (is_paused && !keyspace_item_is_cold(item)) {
            padding = 0;
            bytes += keyspace_item_saved_bytes(context->keyspace, item);
            continue;
        }
        padding = minus_u64(padding, keyspace_item_facts(item).bytes);
        /* A write that only reads a value usually stores a copy of it. */
        bytes += walk.is_read_only ? keyspace_item_weight(context->keyspace, item)
                                   : keyspace_item_saved_bytes(context->keyspace, item);
    }
    return bytes + padding + command_weigh_deletions(context);
}

bool command_changes_droppable(const struct command_context *context)
{
    struct buf changed = {0};
    (void)command_weigh_values(context, &changed);
    const bool changes = buf_size(&changed) > 0;
    buf_deinit(&changed);
    return changes || command_weigh_deletions(context) > 0;
}

/* ---- The rules ---- */

static bool refuse(const struct command_context *context, enum meter_refusal refusal)
{
    if (keyspace_level(context->keyspace) >= LEVEL_WHOLE_TRANSACTIONS) {
        context->meter->values_refusal = refusal;
    }
    return meter_refuse(context->meter, refusal);
}

bool command_may_amplify(const struct command *command)
{
    return command->may_amplify ||
           ((command->flags & COMMAND_FLAG_DENYOOM) != 0 &&
            (command->across == ACROSS_LEND || command_module(command) != NULL));
}

void command_note_refusal(const struct command_context *context, enum meter_refusal refusal)
{
    if (command_lacked_room(refusal) && keyspace_budgets(context->keyspace)->data_bytes_max != 0 &&
        keyspace_level(context->keyspace) >= LEVEL_WHOLE_TRANSACTIONS) {
        context->meter->values_refusal = refusal;
    }
}

static bool is_limited(const struct command_context *context)
{
    return context->meter != NULL && context->meter->values_bytes_max != 0 &&
           keyspace_budgets(context->keyspace)->data_bytes_max != 0;
}

static bool is_free(struct used_keys *used, uint64_t hash)
{
    uint64_t place = hash % FREE_PLACES;
    while (used->first[place] != 0 && used->first[place] != hash) {
        place = (place + 1) % FREE_PLACES;
    }
    if (used->first[place] == 0 && used->count < FREE_KEYS) {
        used->first[place] = hash;
        used->count++;
    }
    if (used->first[place] == hash || used->recent[hash % RECENT_PLACES] == hash) {
        return true;
    }
    used->recent[hash % RECENT_PLACES] = hash;
    return false;
}

/* The first uses are only counted, so that a short script allocates nothing. */
static bool pay_for_key(const struct command_context *context, const struct item *item,
                        uint64_t part)
{
    struct meter *meter = context->meter;
    if (meter->key_uses < meter->declared_keys + FREE_KEYS) {
        meter->key_uses++;
        return true;
    }
    if (meter->used_keys == NULL) {
        meter->used_keys = mem_alloc_zeroed(1, sizeof(*meter->used_keys));
    }
    const uint64_t hash = hash_bytes(context->database + part, keyspace_item_key(item)) | 1ULL
                                                                                              << 63;
    if (is_free(meter->used_keys, hash)) {
        return true;
    }
    meter->has_paid_for_keys = true;
    return command_spend(context, KEY_STEPS);
}

void command_forget_values(struct meter *meter)
{
    mem_free(meter->used_keys);
    meter->used_keys = NULL;
}

static bool fits(const struct command_context *context, uint64_t bytes)
{
    struct meter *meter = context->meter;
    if (context->command->class == COMMAND_CLASS_WRITE) {
        bytes += keyspace_altered_bytes(context->keyspace) - meter->altered_bytes_begin;
    }
    return bytes <= meter->values_bytes_max || refuse(context, METER_MANY_VALUES);
}

bool command_take_value(const struct command_context *context, const struct item *item)
{
    const uint64_t size = is_limited(context) ? keyspace_item_weight(context->keyspace, item) : 0;
    return size == 0 ||
           (fits(context, context->meter->held_bytes += size) && pay_for_key(context, item, 0));
}

bool command_take_block(const struct command_context *context, const struct block_use *block)
{
    /* A trial repeats the changes of earlier rounds without limits, but they have to count. */
    (void)count_block(&(struct part_use){.context = context, .alters = true}, block);
    if (!is_limited(context) || !block->is_changed) {
        return true;
    }
    return context->meter->keeps_values ? refuse(context, METER_NO_DISK) : fits(context, 0);
}

/* Applies the rule of time, and counts the parts that a command changes for the rule of memory. */
static bool follows_part_rules(const struct command_context *context)
{
    const enum stream_reach reach = command_stream_reach(context->command);
    struct part_use use = {.context = context,
                           .alters = reach == STREAM_REACH_DELETES || reach == STREAM_REACH_TRIMS,
                           .pays = context->is_in_script};
    if (use.alters || (use.pays && reach == STREAM_REACH_READS)) {
        visit_streams(&use, count_node);
    } else if (use.pays || command_may_change_values(context)) {
        use.alters = true;
        if (!count_blocks(&use)) {
            return refuse(context, METER_MANY_VALUES);
        }
        return !command_is_stopped(context) && (use.bytes == 0 || fits(context, 0));
    }
    return !command_is_stopped(context);
}

static bool exceeds(const struct command_context *context, uint64_t bytes_max)
{
    struct part_use use = {.context = context, .bytes_max = bytes_max};
    visit_streams(&use, count_range);
    return use.bytes > bytes_max;
}

/* This rule also applies in transactions that run without the others. It refuses only the command.
 */
static bool ranges_fit(const struct command_context *context)
{
    return command_stream_reach(context->command) != STREAM_REACH_READS ||
           !exceeds(context, METER_FREE_TEMPORARY_BYTES) ||
           !exceeds(context, context->meter->host->find_room(context->meter->host_context)) ||
           meter_refuse(context->meter, METER_LONG_RANGE);
}

/* A lone value always fits, so that every value can be read and changed. */
static bool follows_rules(const struct command_context *context)
{
    if (context->meter->keeps_values && command_changes_droppable(context)) {
        return refuse(context, METER_NO_DISK);
    }
    if (keyspace_weighs_parts(context->keyspace) && !follows_part_rules(context)) {
        return false;
    }
    const bool is_lone = has_one_key(context->command);
    if (is_lone && !context->is_in_script) {
        return !needs_values(context) || discards_value(context->command->key_specs) ||
               fits(context, 0);
    }
    struct value_walk walk;
    uint64_t bytes = 0;
    walk_begin(&walk, context);
    for (const struct item *item; (item = walk_next(&walk)) != NULL;) {
        const uint64_t size = weight_of(context, item);
        if (size > 0 &&
            (!fits(context, bytes) || (context->is_in_script && !pay_for_key(context, item, 0)))) {
            return false;
        }
        bytes += size;
    }
    return true;
}

bool command_take_values(const struct command_context *context)
{
    const bool is_script = command_runs_script(context->command);
    context->meter->held_bytes = 0;
    if (!is_script && is_limited(context) && !follows_rules(context)) {
        return false;
    }
    if (keyspace_weighs_parts(context->keyspace) && !ranges_fit(context)) {
        return false;
    }
    if (!keyspace_has_stubs(context->keyspace)) {
        return true;
    }
    /* Any other command has had its turn to order these. */
    if (context->is_in_script &&
        (is_sort(context->command) || command_module(context->command) != NULL ||
         command_stream_reach(context->command) != STREAM_REACH_NONE)) {
        command_want_values(context, &(struct value_request){.rank = LOAD_FOR_LOG});
    }
    if (has_one_key(context->command)) {
        return true;
    }
    struct value_walk walk;
    walk_begin(&walk, context);
    for (const struct item *item; (item = walk_next(&walk)) != NULL;) {
        if (keyspace_want(context->keyspace, context->database, item, LOAD_FOR_LOG) !=
            WANTED_LATER) {
            continue;
        }
        if (is_script) { /* it holds one command's values at a time */
            break;
        }
        keyspace_load(context->keyspace, item); /* meanwhile, the earlier ones arrive */
    }
    return true;
}
