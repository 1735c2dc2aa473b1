/* import_stream.c -- see import_stream.h.
 *
 * Commands are sent on as they are, but for a LIMIT that means nothing. SELECT is followed. MULTI
 * and EXEC fall away, as each batch is a transaction itself (import_target.h) and none ends between
 * them.
 */
#include "cli/import_stream.h"

#include "base/number.h"
#include "cli/import_load.h"

void import_stream_begin(struct import_stream *stream, uint64_t database)
{
    *stream = (struct import_stream){.parser = resp_parser_create(), .database = database};
}

void import_stream_end(struct import_stream *stream)
{
    resp_parser_destroy(stream->parser);
    stream->parser = NULL;
}

/* "#TS:1700000000": an append-only file may note the time. */
static bool is_note(struct slice word)
{
    return word.size > 0 && word.bytes[0] == '#';
}

/* Whether a command is about the stream itself, and follows it. */
static bool follow(struct import_stream *stream, const struct resp_command *command)
{
    struct slice verb = command->arguments[0];
    if (slice_is_word(verb, "select") && command->arguments_count == 2) {
        return number_parse_uint64(command->arguments[1], &stream->database);
    }
    if (slice_is_word(verb, "multi") || slice_is_word(verb, "exec")) {
        stream->is_in_transaction = slice_is_word(verb, "multi");
        return true;
    }
    if (slice_is_word(verb, "replconf")) {
        stream->is_asked = stream->is_asked || (command->arguments_count > 1 &&
                                                slice_is_word(command->arguments[1], "getack"));
        return true;
    }
    return slice_is_word(verb, "ping") || is_note(verb);
}

/* Whether a command takes keys from one database into another. */
static bool goes_between(const struct resp_command *command)
{
    struct slice verb = command->arguments[0];
    return slice_is_word(verb, "move") || slice_is_word(verb, "swapdb") ||
           (slice_is_word(verb, "copy") && command->arguments_count > 3);
}

/* Whether a command is for a database that is wanted. */
static bool is_wanted(struct import_stream *stream, const struct import_target *target,
                      const struct resp_command *command)
{
    if (target->has_only && goes_between(command)) {
        stream->is_lost = true;
        return false;
    }
    return import_target_wants(target, stream->database) ||
           slice_is_word(command->arguments[0], "flushall");
}

/* Why a command cannot be sent; NULL: it can. */
static const char *find_obstacle(const struct import_stream *stream,
                                 const struct import_target *target,
                                 const struct resp_command *command)
{
    for (uint32_t i = 0; i < command->arguments_count; i++) {
        if (command->arguments[i].size > target->bulk_max) {
            return import_too_large;
        }
    }
    return stream->database >= LIMIT_DATABASES ? import_no_such_database : NULL;
}

/* Redis writes "MAXLEN ~ 100 LIMIT 10" down as "MAXLEN = 130 LIMIT 10", and takes that from no
 * client. Returns where such a LIMIT stands; 0: nowhere. */
static uint32_t find_idle_limit(const struct resp_command *command)
{
    const struct slice *words = command->arguments;
    bool is_exact = false;
    uint32_t limit = 0;
    if (!slice_is_word(words[0], "xadd") && !slice_is_word(words[0], "xtrim")) {
        return 0;
    }
    for (uint32_t at = 2; at + 1 < command->arguments_count; at++) {
        if (slice_is_word(words[at], "maxlen") || slice_is_word(words[at], "minid")) {
            is_exact = slice_is_word(words[at + 1], "=");
            at += is_exact || slice_is_word(words[at + 1], "~") ? 2 : 1;
        } else if (slice_is_word(words[at], "limit")) {
            limit = at++;
        } else if (!slice_is_word(words[at], "nomkstream")) {
            break;
        }
    }
    return is_exact ? limit : 0;
}

static void put_command(struct buf *out, const struct resp_command *command, struct slice bytes)
{
    uint32_t limit = find_idle_limit(command);
    if (limit == 0) {
        buf_append(out, bytes.bytes, command->consumed);
        return;
    }
    struct reply writer = {.out = out, .protocol = REPLY_RESP2};
    reply_array(&writer, command->arguments_count - 2);
    for (uint32_t i = 0; i < command->arguments_count; i++) {
        if (i != limit && i != limit + 1) {
            reply_bulk(&writer, command->arguments[i]);
        }
    }
}

enum parse import_stream_take(struct import_stream *stream, struct import_target *target,
                              struct slice bytes, size_t *consumed)
{
    static const struct resp_limits limits = {LIMIT_COMMAND_ARGUMENTS, LIMIT_BULK_BYTES,
                                              LIMIT_INLINE_BYTES, false};
    struct resp_command command = {.arguments_count = 0};
    const char *error = NULL;
    if (bytes.size > 0 && bytes.bytes[0] != '*' && !is_note(bytes)) {
        return PARSE_BAD; /* a client may send a line of words, a server does not */
    }
    enum parse parse = resp_parse(stream->parser, bytes, &limits, &command, &error);
    if (parse != PARSE_DONE) {
        return parse;
    }
    *consumed = command.consumed;
    if (command.arguments_count == 0 || follow(stream, &command) || target == NULL ||
        !is_wanted(stream, target, &command)) {
        return PARSE_DONE;
    }
    const char *obstacle = find_obstacle(stream, target, &command);
    if (obstacle != NULL) {
        struct slice name = command.arguments[command.arguments_count > 1 ? 1 : 0];
        import_report_lose(target->report, stream->database, name, obstacle);
    } else {
        put_command(import_target_add(target, stream->database, &target->report->commands),
                    &command, bytes);
    }
    return PARSE_DONE;
}
