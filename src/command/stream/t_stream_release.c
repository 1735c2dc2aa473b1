/* t_stream_release.c -- XNACK: a consumer returns pending entries to its group. */
#include "command/command_events.h"
#include "command/command_handlers.h"
#include "command/stream/stream_support.h"

struct release {
    bool is_silent;     /* the last delivery does not count */
    bool is_forced;     /* also entries that are not pending */
    int64_t deliveries; /* the new count; -1: it follows from the old one */
    uint32_t first;     /* the arguments with IDs */
    uint32_t end;
};

static bool refuse(struct command_context *context, const char *error)
{
    reply_error(context->reply, error);
    return false;
}

/* Reads the number after IDS at an argument. */
static bool read_ids(struct command_context *context, uint32_t argument, struct release *out)
{
    int64_t count = 0;
    if (!number_parse_int64(context->arguments[argument], &count) || count < 1) {
        return refuse(context, "ERR numids must be a positive integer");
    }
    out->first = argument + 1;
    out->end = out->first + (uint32_t)count;
    return count <= context->arguments_count - out->first ||
           refuse(context, "ERR number of IDs doesn't match numids");
}

/* Reads the option at *at, and moves past it. */
static bool read_option(struct command_context *context, uint32_t *at, struct release *out)
{
    const struct slice word = context->arguments[(*at)++];
    const bool has_value = *at < context->arguments_count;
    if (has_value && slice_is_word(word, "ids")) {
        const bool is_good = read_ids(context, *at, out);
        *at = out->end;
        return is_good;
    }
    if (has_value && slice_is_word(word, "retrycount")) {
        return command_read_int64(context, (*at)++, &out->deliveries) &&
               (out->deliveries >= 0 ||
                refuse(context, "ERR Invalid RETRYCOUNT value, must be >= 0"));
    }
    if (slice_is_word(word, "force")) {
        out->is_forced = true;
        return true;
    }
    reply_error_format(context->reply, "ERR Unrecognized XNACK option '%.*s'", (int)word.size,
                       (const char *)word.bytes);
    return false;
}

static bool read_release(struct command_context *context, struct release *out)
{
    const struct slice mode = context->arguments[3];
    const bool is_fatal = slice_is_word(mode, "fatal");
    *out = (struct release){.is_silent = slice_is_word(mode, "silent"),
                            .deliveries = is_fatal ? INT64_MAX : -1};
    if (!is_fatal && !out->is_silent && !slice_is_word(mode, "fail")) {
        return refuse(context, "ERR mode must be SILENT, FAIL, or FATAL");
    }
    for (uint32_t at = 4; at < context->arguments_count;) {
        if (!read_option(context, &at, out)) {
            return false;
        }
    }
    for (uint32_t i = out->first; i < out->end; i++) {
        if (!command_read_stream_id(context, i, &(struct stream_id){0})) {
            return false;
        }
    }
    return out->first != 0 || refuse(context, "ERR syntax error, expected IDS keyword");
}

static bool release_one(const struct stream *stream, struct stream_group *group,
                        const struct release *release, struct stream_id id)
{
    struct stream_pending pending = {.deliveries = 0};
    if (!stream_pending_find(group, id, &pending) &&
        !(release->is_forced && stream_find(stream, id, NULL))) {
        return false;
    }
    pending.deliveries -= release->is_silent && pending.deliveries > 0;
    stream_pending_release(
        group, id, release->deliveries >= 0 ? (uint64_t)release->deliveries : pending.deliveries);
    return true;
}

void handle_xnack(struct command_context *context)
{
    const struct stream *found = NULL;
    struct stream_group *group = NULL;
    struct release release;
    if (!command_find_stream_group(context, 1, &found, &group) ||
        !read_release(context, &release)) {
        return;
    }
    struct keyspace_change change;
    const struct stream *stream = command_change_groups(context, 1, &change);
    group = stream_group_find(stream, context->arguments[2]);
    int64_t count = 0;
    for (uint32_t i = release.first; i < release.end; i++) {
        struct stream_id id;
        count += command_parse_stream_id(context->arguments[i], 0, NULL, &id) &&
                 release_one(stream, group, &release, id);
    }
    (void)keyspace_change_end(&change);
    reply_integer(context->reply, count);
    if (count > 0) {
        command_signal_ready(context, context->arguments[1]); /* for XREADGROUP with CLAIM */
    }
}
