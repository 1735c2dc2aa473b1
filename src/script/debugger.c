/* debugger.c -- see debugger.h. What can be said to it is in debugger_commands.c. */
#include "script/debugger.h"

#include <lua5.1/lauxlib.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "base/mem.h"
#include "script/debugger_internal.h"
#include "script/debugger_text.h"
#include "wire/reply.h"

enum {
    VALUE_BYTES_MAX = 256,
    /* Of one command; redis-cli sends a line as it was typed. */
    WORDS_MAX = 1024,
    WORD_BYTES_MAX = 1024 * 1024,
    /* Of what a script shows between two stops; the rest is dropped. */
    SHOWN_BYTES_MAX = 1024 * 1024,
    /* Of a command that the script calls, words that are shown. */
    CALL_WORDS_SHOWN = 10,
};

static bool is_break(uint8_t character)
{
    return character == '\r' || character == '\n';
}

/* Takes the next line off the front of a text; false: there is none. */
static bool take_line(struct slice *text, struct slice *line)
{
    if (text->size == 0) {
        return false;
    }
    const uint8_t *end = memchr(text->bytes, '\n', text->size);
    *line = slice_of(text->bytes, end == NULL ? text->size : (size_t)(end - text->bytes));
    size_t taken = end == NULL ? text->size : line->size + 1;
    *text = slice_of(text->bytes + taken, text->size - taken);
    return true;
}

struct debugger *debugger_create(struct slice text, const struct dialogue *author)
{
    struct debugger *debugger = mem_alloc_zeroed(1, sizeof(*debugger));
    while (text.size > 0 && is_break(text.bytes[text.size - 1])) {
        text.size--;
    }
    debugger->text = text;
    struct slice line;
    while (take_line(&text, &line)) {
        debugger->lines_count++;
    }
    debugger->author = author;
    debugger->parser = resp_parser_create();
    debugger->is_stepping = true;
    debugger->value_bytes_max = VALUE_BYTES_MAX;
    return debugger;
}

void debugger_destroy(struct debugger *debugger)
{
    resp_parser_destroy(debugger->parser);
    buf_deinit(&debugger->input);
    buf_deinit(&debugger->said);
    mem_free(debugger);
}

/* ---- Lines for the author ---- */

size_t debugger_line_begin(struct debugger *debugger, const char *mark)
{
    size_t begin = buf_size(&debugger->said);
    buf_append_format(&debugger->said, "+%s", mark);
    return begin;
}

void debugger_line_end(struct debugger *debugger, size_t begin)
{
    struct buf *said = &debugger->said;
    for (uint8_t *at = said->bytes + said->head + begin; at < said->bytes + said->tail; at++) {
        if (is_break(*at)) {
            *at = ' ';
        }
    }
    buf_append_format(said, "\r\n");
    debugger->said_count++;
}

void debugger_value_end(struct debugger *debugger, size_t begin)
{
    size_t end = begin + 1 + debugger->value_bytes_max;
    bool is_trimmed = debugger->value_bytes_max > 0 && buf_size(&debugger->said) > end;
    if (is_trimmed) {
        buf_truncate(&debugger->said, end);
        buf_append_format(&debugger->said, " ...");
    }
    debugger_line_end(debugger, begin);
    if (is_trimmed && !debugger->has_hinted) {
        debugger->has_hinted = true;
        debugger_say(debugger, "<hint> The above reply was trimmed. Use 'maxlen 0' to disable "
                               "trimming.");
    }
}

void debugger_say(struct debugger *debugger, const char *format, ...)
{
    char text[512];
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(text, sizeof(text), format, arguments);
    va_end(arguments);
    debugger_line_end(debugger, debugger_line_begin(debugger, text));
}

void debugger_say_source(struct debugger *debugger, int64_t first, int64_t last)
{
    struct slice text = debugger->text;
    struct slice line;
    for (uint32_t i = 1; i <= last && take_line(&text, &line); i++) {
        if (i >= first) {
            size_t begin = debugger_line_begin(debugger, i == debugger->line ? "->" : "  ");
            buf_append_format(&debugger->said, "%c%-3u ",
                              debugger_stops_at(debugger, i) ? '#' : ' ', i);
            buf_append_slice(&debugger->said, line);
            debugger_line_end(debugger, begin);
        }
    }
}

/* ---- Talking ---- */

static void tell(struct debugger *debugger)
{
    struct reply reply = {.out = &debugger->said, .protocol = REPLY_RESP2};
    reply_deferred_array(&reply, 0, debugger->said_count);
    debugger->author->tell(debugger->author->context, buf_slice(&debugger->said));
    buf_clear(&debugger->said);
    debugger->said_count = 0;
}

/* Waits for the next command. Returns why there is none, or NULL. */
static const char *hear(struct debugger *debugger, struct resp_command *command)
{
    static const struct resp_limits limits = {.arguments_max = WORDS_MAX,
                                              .bulk_bytes_max = WORD_BYTES_MAX,
                                              .inline_bytes_max = WORD_BYTES_MAX};
    const char *error;
    buf_consume(&debugger->input, debugger->input_used);
    debugger->input_used = 0;
    for (;;) {
        switch (
            resp_parse(debugger->parser, buf_slice(&debugger->input), &limits, command, &error)) {
        case PARSE_DONE:
            debugger->input_used = command->consumed;
            return NULL;
        case PARSE_BAD:
            return "protocol error";
        case PARSE_MORE:
            if (!debugger->author->hear(debugger->author->context, &debugger->input)) {
                return "script aborted, for nobody debugs it any more";
            }
        }
    }
}

/* Does what the author says until the script is to go on, or has to end: then returns why. */
static const char *converse(struct debugger *debugger, lua_State *lua)
{
    for (;;) {
        struct resp_command command;
        tell(debugger);
        const char *end = hear(debugger, &command);
        if (end != NULL) {
            return end;
        }
        switch (debugger_obey(debugger, lua, command.arguments, command.arguments_count)) {
        case DEBUGGER_LISTENS:
            break;
        case DEBUGGER_STEPS:
            debugger->is_stepping = true;
            return NULL;
        case DEBUGGER_CONTINUES:
            return NULL;
        case DEBUGGER_ABORTS:
            return "script aborted for user request";
        }
    }
}

void debugger_end(struct debugger *debugger)
{
    debugger_say(debugger, "<endsession>");
    tell(debugger);
}

/* ---- Stopping ---- */

bool debugger_stops_at(const struct debugger *debugger, uint32_t line)
{
    for (uint32_t i = 0; i < debugger->breakpoints_count; i++) {
        if (debugger->breakpoints[i] == line) {
            return true;
        }
    }
    return false;
}

/* Why the script stops here, or NULL. */
static const char *find_reason(const struct debugger *debugger, bool is_new_line)
{
    if (!is_new_line) {
        bool is_late =
            !debugger->is_stepping && debugger->author->is_late(debugger->author->context);
        return is_late ? "timeout reached, infinite loop?" : NULL;
    }
    if (debugger->is_to_break) {
        return "redis.breakpoint() called";
    }
    if (debugger_stops_at(debugger, debugger->line)) {
        return "break point";
    }
    return debugger->is_stepping ? "step over" : NULL;
}

const char *debugger_look(struct debugger *debugger, lua_State *lua, lua_Debug *activation)
{
    bool is_new_line = activation->event == LUA_HOOKLINE;
    if (debugger->runs_code) {
        if (!is_new_line && debugger->author->is_late(debugger->author->context)) {
            (void)luaL_error(lua, "timeout reached, infinite loop?");
        }
        return NULL;
    }
    (void)lua_getinfo(lua, "Sl", activation);
    if (strcmp(activation->source, DEBUGGER_SOURCE) != 0) {
        return NULL;
    }
    debugger->line = (uint32_t)activation->currentline;
    const char *reason = find_reason(debugger, is_new_line);
    if (reason == NULL) {
        return NULL;
    }
    debugger->is_stepping = false;
    debugger->is_to_break = false;
    debugger_say(debugger, "* Stopped at %u, stop reason = %s", debugger->line, reason);
    debugger_say_source(debugger, debugger->line, debugger->line);
    return converse(debugger, lua);
}

bool debugger_break(struct debugger *debugger)
{
    if (debugger != NULL) {
        debugger->is_to_break = true;
    }
    return debugger != NULL;
}

/* ---- What the script does ---- */

static bool can_show(const struct debugger *debugger)
{
    return debugger != NULL && buf_size(&debugger->said) < SHOWN_BYTES_MAX;
}

void debugger_show_values(struct debugger *debugger, lua_State *lua)
{
    if (!can_show(debugger)) {
        return;
    }
    int count = lua_gettop(lua);
    luaL_checkstack(lua, DEBUGGER_TEXT_SLOTS, "no room to show a value");
    size_t begin = debugger_line_begin(debugger, "<debug> line ");
    buf_append_format(&debugger->said, "%u: ", debugger->line);
    for (int i = 1; i <= count && can_show(debugger); i++) {
        debugger_text_value(&debugger->said, lua, i, SHOWN_BYTES_MAX);
        buf_append_format(&debugger->said, i < count ? ", " : "");
    }
    debugger_line_end(debugger, begin);
}

static bool shows_calls(const struct debugger *debugger)
{
    return can_show(debugger) && debugger->is_stepping;
}

void debugger_show_call(struct debugger *debugger, const struct slice *arguments, uint32_t count)
{
    if (!shows_calls(debugger)) {
        return;
    }
    size_t begin = debugger_line_begin(debugger, "<redis>");
    for (uint32_t i = 0; i < count && i < CALL_WORDS_SHOWN; i++) {
        buf_append_byte(&debugger->said, ' ');
        buf_append_slice(&debugger->said, arguments[i]);
    }
    if (count > CALL_WORDS_SHOWN) {
        buf_append_format(&debugger->said, " ... (%u more)", count - CALL_WORDS_SHOWN);
    }
    debugger_line_end(debugger, begin);
}

void debugger_show_error(struct debugger *debugger, struct slice text)
{
    if (shows_calls(debugger)) {
        size_t begin = debugger_line_begin(debugger, "<error> ");
        buf_append_slice(&debugger->said, text);
        debugger_line_end(debugger, begin);
    }
}

/* The general code of errors is not shown where no command was run. */
void debugger_show_reply(struct debugger *debugger, struct slice reply, bool has_run)
{
    const struct slice general = SLICE_LITERAL("-ERR ");
    if (!shows_calls(debugger)) {
        return;
    }
    if (reply.bytes[0] == '-') {
        struct slice text = slice_of(reply.bytes, reply.size - 2); /* without its line break */
        bool is_general = !has_run && text.size > general.size &&
                          memcmp(text.bytes, general.bytes, general.size) == 0;
        size_t skipped = is_general ? general.size : 0;
        debugger_show_error(debugger, slice_of(text.bytes + skipped, text.size - skipped));
    }
    if (has_run) {
        size_t begin = debugger_line_begin(debugger, "<reply> ");
        debugger_text_reply(&debugger->said, reply);
        debugger_value_end(debugger, begin);
    }
}
