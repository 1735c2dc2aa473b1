/* stream_read.c -- see stream_read.h. */
#include "command/stream/stream_read.h"

#include "base/min_max.h"
#include "command/command_support.h"
#include "command/later_commands.h"

static bool refuse(struct command_context *context, const char *error)
{
    reply_error(context->reply, error);
    return false;
}

/* The rest of the arguments: as many IDs as keys. */
static bool read_streams(struct command_context *context, uint32_t first, struct stream_read *out)
{
    uint32_t count = context->arguments_count - first;
    out->streams = first;
    out->keys_count = count / 2;
    if (count % 2 == 0) {
        return true;
    }
    return refuse(context, "ERR Unbalanced XREAD list of streams: for each stream key an ID or '$' "
                           "must be specified.");
}

static bool read_count(struct command_context *context, uint32_t argument, struct stream_read *out)
{
    int64_t count = 0;
    if (!command_read_int64(context, argument, &count)) {
        return false;
    }
    out->count_max = count < 0 ? 0 : (uint64_t)count;
    return true;
}

static bool read_timeout(struct command_context *context, uint32_t argument,
                         struct stream_read *out)
{
    if (!number_parse_int64(context->arguments[argument], &out->timeout_ms)) {
        return refuse(context, "ERR timeout is not an integer or out of range");
    }
    return out->timeout_ms >= 0 || refuse(context, "ERR timeout is negative");
}

/* As XCLAIM, with any time below 0 for 0. */
static bool read_claim(struct command_context *context, uint32_t argument, struct stream_read *out)
{
    if (!command_read_int64(context, argument, &out->claim_ms)) {
        return false;
    }
    out->claim_ms = out->claim_ms < 0 ? 0 : out->claim_ms;
    return true;
}

/* Reads the value of MAXCOUNT or MAXSIZE. */
static bool read_quota(struct command_context *context, uint32_t argument, bool is_size,
                       struct stream_read *out)
{
    int64_t value = 0;
    if (!command_read_int64(context, argument, &value)) {
        return false;
    }
    out->quota.is_limited = true;
    out->quota_arguments[is_size] = argument;
    *(is_size ? &out->quota.bytes : &out->quota.count) = (uint64_t)value;
    return value > 0 || refuse(context, is_size ? "ERR MAXSIZE must be a positive integer"
                                                : "ERR MAXCOUNT must be a positive integer");
}

/* The quota also bounds what is loaded and reserved for each stream. */
static bool apply_quota(struct command_context *context, struct stream_read *out)
{
    if (out->count_max > out->quota.count) {
        return refuse(context, "ERR MAXCOUNT must be greater than or equal to COUNT");
    }
    if (out->quota.is_limited) {
        out->count_max = min_u64(out->count_max == 0 ? out->quota.count : out->count_max,
                                 out->quota.bytes / STREAM_QUOTA_ENTRY_BYTES_MIN + 1);
    }
    return true;
}

/* Reads the option at *at and moves behind it; STREAMS ends them. */
static bool read_option(struct command_context *context, uint32_t *at, struct stream_read *out)
{
    bool is_group = context->command->id == COMMAND_XREADGROUP;
    struct slice word = context->arguments[*at];
    uint32_t first = *at + 1;
    uint32_t left = context->arguments_count - first;
    *at = first + 1;
    if (left > 0 && slice_is_word(word, "block")) {
        return read_timeout(context, first, out);
    }
    if (left > 0 && slice_is_word(word, "count")) {
        return read_count(context, first, out);
    }
    if (left > 0 && is_group && slice_is_word(word, "claim")) {
        return read_claim(context, first, out);
    }
    if (left > 0 && slice_is_word(word, "streams")) {
        return read_streams(context, first, out);
    }
    if (left > 0 && (slice_is_word(word, "maxcount") || slice_is_word(word, "maxsize")) &&
        (context->keyspace == NULL || command_knows_later_streams(context))) {
        return read_quota(context, first, slice_is_word(word, "maxsize"), out);
    }
    if (left > 1 && slice_is_word(word, "group")) {
        out->group = first;
        *at = first + 2;
        return is_group || refuse(context, "ERR The GROUP option is only supported by XREADGROUP. "
                                           "You called XREAD instead.");
    }
    if (slice_is_word(word, "noack")) {
        out->is_no_ack = true;
        *at = first;
        return is_group || refuse(context, "ERR The NOACK option is only supported by XREADGROUP. "
                                           "You called XREAD instead.");
    }
    command_refuse_syntax(context);
    return false;
}

bool command_read_stream_options(struct command_context *context, struct stream_read *out)
{
    *out = (struct stream_read){
        .timeout_ms = -1, .claim_ms = -1, .quota = {false, INT64_MAX, INT64_MAX}};
    uint32_t at = 1;
    while (at < context->arguments_count && out->keys_count == 0) {
        if (!read_option(context, &at, out)) {
            return false;
        }
    }
    if (out->keys_count == 0) {
        command_refuse_syntax(context);
        return false;
    }
    if (out->group == 0 && context->command->id == COMMAND_XREADGROUP) {
        return refuse(context, "ERR Missing GROUP option for XREADGROUP");
    }
    return apply_quota(context, out);
}
