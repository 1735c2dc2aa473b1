/* import_stream.c -- see import_stream.h.
 *
 * Commands are sent in the form that import_rewrite.h gives them. SELECT is followed. MULTI and
 * EXEC fall away, as each batch is a transaction itself (import_target.h) and none ends between
 * them.
 */
#include "cli/import/import_stream.h"

#include <string.h>

#include "base/level.h"
#include "base/number.h"
#include "cli/import/import_keys.h"
#include "cli/import/import_load.h"
#include "cli/import/import_route.h"
#include "cli/import/import_search.h"
#include "cli/import/import_series.h"

void import_stream_begin(struct import_stream *stream, uint64_t database)
{
    *stream = (struct import_stream){.parser = resp_parser_create(), .database = database};
}

void import_stream_end(struct import_stream *stream)
{
    resp_parser_destroy(stream->parser);
    stream->parser = NULL;
    import_rewrite_free(&stream->rewrite);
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

/* ---- Databases ---- */

static bool is_message(struct slice verb)
{
    return slice_is_word(verb, "publish") || slice_is_word(verb, "spublish");
}

/* Whether a command does the same in whichever database it runs. */
static bool is_global(struct slice verb)
{
    return slice_is_word(verb, "flushall") || slice_is_word(verb, "swapdb") ||
           slice_is_word(verb, "function") || slice_is_word(verb, "script") || is_message(verb) ||
           import_search_is_command(verb);
}

/* Whether a script's text has the quoted name of a command that reaches another database. */
static bool may_cross(struct slice script)
{
    static const char *const names[] = {"select", "move", "copy", "swapdb", "flushall"};
    for (size_t at = 0; at < script.size; at++) {
        bool is_quote = script.bytes[at] == '"' || script.bytes[at] == '\'';
        for (size_t i = 0; is_quote && i < sizeof(names) / sizeof(names[0]); i++) {
            size_t size = strlen(names[i]);
            if (at + size + 1 < script.size && script.bytes[at + size + 1] == script.bytes[at] &&
                slice_is_word(slice_of(script.bytes + at + 1, size), names[i])) {
                return true;
            }
        }
    }
    return false;
}

/* What becomes of a command when only one database is wanted. */
enum route {
    ROUTE_SEND,
    ROUTE_SKIP,
    ROUTE_DELETE,      /* its key leaves the wanted database */
    ROUTE_LOAD_SCRIPT, /* it does not run, but a later EVALSHA needs its script */
    ROUTE_LOST,        /* it brings data from another database, which the cluster lacks */
};

/* An argument that is no plain number is treated as the worst case. */
static bool may_name(struct slice word, uint64_t database)
{
    uint64_t number = 0;
    return !number_parse_uint64(word, &number) || number == database;
}

/* MOVE key db, and COPY key other [DB db] [REPLACE], in which the last DB counts. */
static enum route route_transfer(const struct resp_command *command, bool is_here, uint64_t only)
{
    bool is_move = slice_is_word(command->arguments[0], "move");
    bool goes_here = is_move ? may_name(command->arguments[2], only) : is_here;
    for (uint32_t i = 3; !is_move && i + 1 < command->arguments_count; i++) {
        if (slice_is_word(command->arguments[i], "db")) {
            goes_here = may_name(command->arguments[++i], only);
        }
    }
    if (goes_here) {
        return is_here && !is_move ? ROUTE_SEND : ROUTE_LOST;
    }
    return is_here && is_move ? ROUTE_DELETE : ROUTE_SKIP;
}

static enum route route_of(struct import_stream *stream, const struct resp_command *command,
                           uint64_t only)
{
    const struct slice *words = command->arguments;
    bool is_here = stream->database == only;
    bool has_three = command->arguments_count >= 3;
    if (import_search_is_command(words[0])) {
        return only == 0 ? ROUTE_SEND : ROUTE_SKIP; /* indexes cover only database 0 */
    }
    if (has_three && (slice_is_word(words[0], "move") || slice_is_word(words[0], "copy"))) {
        return route_transfer(command, is_here, only);
    }
    if (has_three && slice_is_word(words[0], "swapdb")) {
        bool is_touched = may_name(words[1], only) || may_name(words[2], only);
        return is_touched && !slice_equals(words[1], words[2]) ? ROUTE_LOST : ROUTE_SKIP;
    }
    /* Before version 5, Redis replicates scripts instead of their effects. */
    bool is_eval = has_three && slice_is_word(words[0], "eval");
    if (is_eval || (has_three && slice_is_word(words[0], "script"))) {
        bool crosses = may_cross(words[is_eval ? 1 : 2]);
        stream->has_crossing_script |= crosses;
        if (is_eval && (crosses || !is_here)) {
            return crosses ? ROUTE_LOST : ROUTE_LOAD_SCRIPT;
        }
    }
    if (stream->has_crossing_script && slice_is_word(words[0], "evalsha")) {
        return ROUTE_LOST;
    }
    return is_here || is_global(words[0]) ? ROUTE_SEND : ROUTE_SKIP;
}

/* ---- One master of several ---- */

/* Returns true for a command that must not be sent, because it would affect other masters' data. */
static bool withhold(struct import_stream *stream, const struct import_target *target,
                     const struct resp_command *command)
{
    const struct slice *words = command->arguments;
    if (slice_is_word(words[0], "flushall") || slice_is_word(words[0], "flushdb")) {
        stream->flushed |= slice_is_word(words[0], "flushall")  ? UINT32_MAX
                           : stream->database < LIMIT_DATABASES ? 1U << stream->database
                                                                : 0;
        return true;
    }
    if (slice_is_word(words[0], "function") && !slot_set_has(stream->slots, 0)) {
        import_report_note(target->report, import_note_libraries);
        return true;
    }
    if (import_search_is_command(words[0])) {
        if (!slot_set_has(stream->slots, 0)) {
            import_report_note(target->report, import_note_indexes);
        }
        return !slot_set_has(stream->slots, 0);
    }
    if (slice_is_word(words[0], "script")) { /* Other masters may still run the scripts. */
        return command->arguments_count > 1 && slice_is_word(words[1], "flush");
    }
    struct command_keys keys = import_keys_begin(command);
    bool has_slot = true; /* for a command without keys */
    for (struct slice key; import_keys_next(&keys, &key);) {
        has_slot = slot_set_has(stream->slots, hash_slot(key));
        if (has_slot) {
            break;
        }
    }
    stream->has_foreign_key |= !has_slot && !is_message(words[0]);
    return !has_slot;
}

/* ---- Sending ---- */

/* Why a command cannot be sent; NULL: it can. */
static const char *find_obstacle(uint64_t database, const struct import_target *target,
                                 const struct resp_command *command)
{
    for (uint32_t i = 0; i < command->arguments_count; i++) {
        if (command->arguments[i].size > target->bulk_max) {
            return import_too_large;
        }
    }
    if (target->limits.lacks_json && import_is_json_command(command->arguments[0])) {
        return import_needs_json;
    }
    return database >= LIMIT_DATABASES ? import_no_such_database : NULL;
}

/* Asks a running source for the settings that a command depends on. False: it has failed. */
static bool ask_source(struct import_stream *stream, struct slice verb)
{
    return import_series_check_options(stream->control) &&
           (import_is_json_command(verb)
                ? import_json_prepare(&stream->rewrite.json, stream->control)
                : import_filters_prepare(&stream->rewrite.filters, stream->control, verb));
}

static void send_command(struct import_stream *stream, struct import_target *target,
                         const struct resp_command *original)
{
    const struct slice *words = original->arguments;
    import_series_note_command(target->report, original);
    if (stream->control != NULL && !ask_source(stream, words[0])) {
        stream->has_failed = true;
        return;
    }
    target->report->has_seen_json |= import_is_json_command(words[0]);
    stream->rewrite.keeps_producers = target->limits.level >= LEVEL_LATER_STREAMS;
    const struct resp_command *command = import_rewrite(&stream->rewrite, original);
    enum route route = target->has_only ? route_of(stream, original, target->only) : ROUTE_SEND;
    stream->is_lost |= route == ROUTE_LOST;
    if (route == ROUTE_SKIP || route == ROUTE_LOST) {
        return;
    }
    if (stream->rewrite.note != NULL) {
        import_report_note(target->report, stream->rewrite.note);
    }
    if (command == NULL) {
        return;
    }
    bool needs_database = route != ROUTE_LOAD_SCRIPT && !is_global(words[0]);
    uint64_t database = needs_database ? stream->database : 0;
    stream->writes += route != ROUTE_LOAD_SCRIPT && !is_message(words[0]);
    if (stream->slots != NULL && withhold(stream, target, command)) {
        return;
    }
    struct search_error error = {""};
    if (!import_search_check(target, command, &error)) {
        import_search_lose(target->report, words[command->arguments_count > 1], error.text);
        return;
    }
    const char *obstacle = find_obstacle(database, target, command);
    obstacle = obstacle != NULL ? obstacle : stream->rewrite.obstacle;
    if (obstacle != NULL) {
        import_report_lose(target->report, database, words[command->arguments_count > 1 ? 1 : 0],
                           obstacle);
        return;
    }
    const struct slice removal[] = {SLICE_LITERAL("DEL"), words[route != ROUTE_SEND]};
    const struct slice script[] = {SLICE_LITERAL("SCRIPT"), SLICE_LITERAL("LOAD"), removal[1]};
    const struct resp_command substitute = {.arguments = route == ROUTE_DELETE ? removal : script,
                                            .arguments_count = route == ROUTE_DELETE ? 2 : 3};
    stream->has_failed |=
        !import_route_add(target, database, route == ROUTE_SEND ? command : &substitute);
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
    if (command.arguments_count > 0 && !follow(stream, &command) && target != NULL) {
        send_command(stream, target, &command);
    }
    return PARSE_DONE;
}
