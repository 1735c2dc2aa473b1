/* command_wait.c -- the arguments of commands that wait: see command_wait.h. */
#include "command/command_wait.h"

#include "base/assert.h"
#include "base/extended.h"
#include "base/level.h"
#include "command/list_move.h"
#include "command/stream/stream_read.h"
#include "wire/reply.h"

/* Rounds up, so that a wait is never shorter than asked for. False: too large. */
static bool to_milliseconds(struct extended seconds, int64_t *out)
{
    return extended_round_up(extended_multiply(seconds, 1000), out);
}

bool command_read_timeout(struct command_context *context, uint32_t argument, int64_t *timeout_ms)
{
    struct extended seconds;
    if (!extended_parse(context->arguments[argument], &seconds)) {
        reply_error(context->reply, "ERR timeout is not a float or out of range");
        return false;
    }
    if (!to_milliseconds(seconds, timeout_ms) || *timeout_ms < 0) {
        reply_error(context->reply, "ERR timeout is negative");
        return false;
    }
    return true;
}

bool command_read_move(struct command_context *context, struct list_move *out)
{
    int64_t timeout_ms = 0;
    const char *error =
        list_move_parse(context->command, context->arguments, context->arguments_count, out);
    if (error != NULL) {
        reply_error(context->reply, error);
        return false;
    }
    return (context->command->flags & COMMAND_FLAG_BLOCKING) == 0 ||
           command_read_timeout(context, out->timeout, &timeout_ms);
}

/* The commands whose keys are counted by an argument, behind the timeout. */
static bool has_counted_keys(const struct command *command)
{
    return command->id == COMMAND_BLMPOP || command->id == COMMAND_BZMPOP;
}

static bool has_destination(const struct command *command)
{
    return command->across == ACROSS_LIST_MOVE;
}

static bool reads_streams(const struct command *command)
{
    return command->id == COMMAND_XREAD || command->id == COMMAND_XREADGROUP;
}

static bool read_streams(const struct command *command, const struct slice *arguments,
                         uint32_t arguments_count, struct command_wait *out)
{
    struct buf errors = {0};
    struct reply nowhere = {.out = &errors, .protocol = REPLY_RESP2};
    struct command_context context = {.command = command,
                                      .arguments = arguments,
                                      .arguments_count = arguments_count,
                                      .reply = &nowhere};
    struct stream_read read;
    bool is_good = command_read_stream_options(&context, &read);
    buf_deinit(&errors);
    *out = (struct command_wait){
        .keys_first = read.streams,
        .keys_count = read.keys_count,
        .type = VALUE_TYPE_STREAM,
        .timeout_ms = read.timeout_ms,
        .group = read.group,
        .count_max = read.quota_arguments[1] != 0 ? 1 : read.count_max,
        .claim_ms = read.claim_ms,
        .quota_arguments = {read.quota_arguments[0], read.quota_arguments[1]}};
    return is_good && read.timeout_ms >= 0;
}

bool command_wait_read(const struct command *command, const struct slice *arguments,
                       uint32_t arguments_count, struct command_wait *out)
{
    if (reads_streams(command)) {
        return read_streams(command, arguments, arguments_count, out);
    }
    *out = (struct command_wait){.elements_min = 1, .claim_ms = -1};
    bool is_counted = has_counted_keys(command);
    uint32_t timeout = is_counted ? 1 : arguments_count - 1;
    if (has_destination(command)) {
        struct list_move move;
        (void)list_move_parse(command, arguments, arguments_count, &move);
        out->elements_min = move.count_min;
        timeout = move.timeout;
    }
    bool is_zset = command->id == COMMAND_BZMPOP || command->id == COMMAND_BZPOPMAX ||
                   command->id == COMMAND_BZPOPMIN;
    int64_t keys = has_destination(command) ? 1 : (int64_t)arguments_count - 2;
    if (is_counted && !number_parse_int64(arguments[2], &keys)) {
        return false;
    }
    out->keys_first = is_counted ? 3 : 1;
    if (keys < 1 || keys > (int64_t)arguments_count - out->keys_first) {
        return false;
    }
    out->keys_count = (uint32_t)keys;
    out->type = is_zset ? VALUE_TYPE_ZSET : VALUE_TYPE_LIST;
    struct extended seconds;
    return extended_parse(arguments[timeout], &seconds) &&
           to_milliseconds(seconds, &out->timeout_ms);
}

/* The same for arguments that are known to be good. */
static void read_good(const struct command *command, const struct slice *arguments,
                      uint32_t arguments_count, struct command_wait *out)
{
    bool is_good = command_wait_read(command, arguments, arguments_count, out);
    ASSERT(is_good);
}

uint32_t command_wait_narrow_streams(const struct command_wait *wait, const struct slice *arguments,
                                     uint32_t key_argument, struct slice *out)
{
    memcpy(out, arguments, wait->keys_first * sizeof(*out));
    out[wait->keys_first] = arguments[key_argument];
    out[wait->keys_first + 1] = arguments[key_argument + wait->keys_count];
    return wait->keys_first + 2;
}

bool command_waits_in(const struct keyspace *keyspace, const struct command_context *given,
                      struct command_wait *out)
{
    return command_wait_read(given->command, given->arguments, given->arguments_count, out) &&
           (keyspace_level(keyspace) >= LEVEL_LATER_STREAMS ||
            (out->quota_arguments[0] == 0 && out->quota_arguments[1] == 0));
}

uint32_t command_wait_narrow(const struct command *command, const struct slice *arguments,
                             uint32_t arguments_count, struct slice key, struct slice *out)
{
    uint32_t count = 0;
    struct command_wait wait;
    read_good(command, arguments, arguments_count, &wait);
    if (reads_streams(command)) {
        uint32_t at = wait.keys_first;
        while (!slice_equals(arguments[at], key)) {
            at++;
        }
        return command_wait_narrow_streams(&wait, arguments, at, out);
    }
    out[count++] = arguments[0];
    if (has_counted_keys(command)) {
        out[count++] = arguments[1];
        out[count++] = SLICE_LITERAL("1");
        out[count++] = key;
        for (uint32_t i = wait.keys_first + wait.keys_count; i < arguments_count; i++) {
            out[count++] = arguments[i];
        }
    } else if (has_destination(command)) {
        for (; count < arguments_count; count++) {
            out[count] = arguments[count];
        }
    } else {
        out[count++] = key;
        out[count++] = arguments[arguments_count - 1];
    }
    return count;
}

enum command_undo command_wait_undo(const struct command *command, const struct slice *arguments,
                                    uint32_t arguments_count)
{
    struct command_wait wait;
    ASSERT(!has_destination(command));
    if (reads_streams(command)) {
        return COMMAND_UNDO_NOTHING;
    }
    read_good(command, arguments, arguments_count, &wait);
    if (wait.type == VALUE_TYPE_ZSET) {
        return COMMAND_UNDO_MEMBERS;
    }
    bool at_head = command->id == COMMAND_BLPOP ||
                   (command->id == COMMAND_BLMPOP &&
                    slice_is_word(arguments[wait.keys_first + wait.keys_count], "left"));
    return at_head ? COMMAND_UNDO_HEAD : COMMAND_UNDO_TAIL;
}
