/* across_split.c -- finds the keys and the slot of a command, and cuts it into pieces. */
#include "command/across/across.h"

#include "base/assert.h"
#include "base/hash_slot.h"
#include "base/level.h"
#include "base/min_max.h"
#include "command/command_keys.h"
#include "command/command_support.h"
#include "command/command_wait.h"
#include "command/list_move.h"
#include "command/scan_options.h"
#include "command/stream/stream_read.h"
#include "kv/keyspace/keyspace_slots.h"

/* Invalid arguments are left to the shards, which reply with the error. */
static struct scan_options read_scan(const struct command_context *given)
{
    struct buf error = {0};
    struct reply nowhere = {.out = &error};
    struct command_context context = *given;
    struct scan_options options;
    context.reply = &nowhere;
    if (!scan_read_cursor(&context, 1, &options) ||
        !scan_read_options(&context, 2, true, &options)) {
        options = (struct scan_options){.matches_all = true};
    }
    buf_deinit(&error);
    return options;
}

uint32_t across_find_slot(const struct command_context *given)
{
    if (given->command->id == COMMAND_SCAN) {
        const struct scan_options options = read_scan(given);
        return options.matches_all ? HASH_SLOTS : hash_slot_of_pattern(options.pattern);
    }
    return given->command->id == COMMAND_KEYS ? hash_slot_of_pattern(given->arguments[1])
                                              : HASH_SLOTS;
}

bool across_lists_served_slot(const struct command_context *given)
{
    const uint32_t slot = across_find_slot(given);
    return keyspace_level(given->keyspace) >= LEVEL_EXACT_LENDING && slot < HASH_SLOTS &&
           keyspace_serves_slot(given->keyspace, slot) && !keyspace_has_guard(given->keyspace);
}

uint64_t across_find_cursor(const struct command_context *given)
{
    return read_scan(given).cursor;
}

uint64_t across_find_count(const struct command_context *given)
{
    return (uint64_t)read_scan(given).count;
}

static bool find_streams(struct command_context *context, struct across_layout *out)
{
    struct stream_read read;
    context->keyspace = NULL; /* The pieces refuse options that their feature level lacks. */
    if (!command_read_stream_options(context, &read)) {
        return false;
    }
    const uint64_t quota =
        min_u64(read.quota.count, UINT32_MAX) << 32 | min_u64(read.quota.bytes, UINT32_MAX);
    *out = (struct across_layout){read.streams, read.keys_count, 1,
                                  true,         read.group,      read.quota.is_limited ? quota : 0};
    return true;
}

bool across_find_layout(const struct command_context *given, struct across_layout *out)
{
    const struct command *command = given->command;
    struct command_context context = *given;
    if (command->merge == MERGE_STREAMS || command->across == ACROSS_GROUP_READ) {
        return find_streams(&context, out);
    }
    *out = (struct across_layout){.step = command->key_step > 1 ? (uint32_t)command->key_step : 1};
    struct command_keys keys;
    command_keys_begin_exact(&keys, command, given->arguments, given->arguments_count);
    for (struct command_key key; command_keys_next(&keys, &key); out->count++) {
        out->first = out->count == 0 ? key.argument : out->first;
    }
    if (command->across == ACROSS_POP && out->first + out->count == given->arguments_count) {
        reply_error(given->reply, "ERR syntax error"); /* a piece would get another error */
        return false;
    }
    if (out->step == 3 && given->arguments_count % 3 != 1) {
        command_refuse_count(command, given->reply);
        return false;
    }
    struct list_move move;
    return command->across == ACROSS_LIST_MOVE ? command_read_move(&context, &move)
                                               : out->step != 2 || command_check_pairs(&context);
}

struct across_layout across_layout_of(const struct command_context *given)
{
    struct across_layout layout;
    bool is_valid = across_find_layout(given, &layout);
    ASSERT(is_valid);
    return layout;
}

bool across_is_sequential(const struct command_context *given)
{
    struct buf error = {0};
    struct command_context context = *given;
    struct across_layout layout;
    context.reply = &(struct reply){.out = &error};
    const bool is_sequential = given->command->across == ACROSS_GROUP_READ &&
                               find_streams(&context, &layout) && layout.quota != 0;
    buf_deinit(&error);
    return is_sequential;
}

uint32_t across_cut(const struct command_context *given, const struct across_layout *layout,
                    uint32_t from, uint32_t to, struct slice *words)
{
    const struct slice *keys = given->arguments + layout->first + (size_t)from * layout->step;
    const uint32_t count = (to - from) * layout->step;
    const uint32_t end = layout->first + layout->count * layout->step;
    const uint32_t rest = layout->has_ids ? count : given->arguments_count - end;
    memcpy(words, given->arguments, layout->first * sizeof(*words));
    memcpy(words + layout->first, keys, count * sizeof(*words));
    memcpy(words + layout->first + count,
           layout->has_ids ? keys + layout->count : given->arguments + end, rest * sizeof(*words));
    if (given->command->across == ACROSS_POP && layout->first > 1) { /* it is cut to one key */
        words[layout->first - 1] = SLICE_LITERAL("1");
    }
    return layout->first + count + rest;
}
