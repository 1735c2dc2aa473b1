/* debugger_commands.c -- what can be said to the debugger where a script has stopped. */
#include <lua5.1/lauxlib.h>
#include <stdio.h>
#include <string.h>

#include "base/number.h"
#include "script/debugger_internal.h"
#include "script/debugger_text.h"
#include "script/lua_loader.h"

enum {
    LINES_AROUND = 5,
    VALUE_BYTES_LEAST = 60,
};

/* What Lua calls the values between those of a function. */
#define NAMELESS "(*temporary)"

#define CODE_CHUNK "@ldb_eval"

/* What was said, and where. */
struct order {
    struct debugger *debugger;
    lua_State *lua; /* the script's, stopped */
    const struct slice *words;
    uint32_t count;
};

/* A word as a number, 0 if it is none. Numbers beyond any line are made smaller. */
static int64_t read_number(struct slice word)
{
    int64_t number;
    if (!number_parse_int64(word, &number)) {
        return 0;
    }
    return number > INT32_MAX ? INT32_MAX : number < -INT32_MAX ? -INT32_MAX : number;
}

/* Shows the value on top of a stack. */
static void say_value(struct debugger *debugger, const char *mark, lua_State *lua)
{
    luaL_checkstack(lua, DEBUGGER_TEXT_SLOTS, "no room to show a value");
    size_t begin = debugger_line_begin(debugger, mark);
    const size_t untrimmed_max =
        (size_t)64 * 1024 * 1024; /* a table may contain itself many times */
    const size_t wanted = debugger->value_bytes_max;
    debugger_text_value(&debugger->said, lua, -1,
                        begin + (wanted == 0 || wanted > untrimmed_max ? untrimmed_max : wanted));
    debugger_value_end(debugger, begin);
}

/* ---- The script's text ---- */

static void obey_help(const struct order *order)
{
    static const char *const lines[] = {
        "Redis Lua debugger help:",
        "[h]elp               Show this help.",
        "[s]tep               Run current line and stop again.",
        "[n]ext               Alias for step.",
        "[c]ontinue           Run till next breakpoint.",
        "[l]ist               List source code around current line.",
        "[l]ist [line]        List source code around [line].",
        "                     line = 0 means: current position.",
        "[l]ist [line] [ctx]  In this form [ctx] specifies how many lines",
        "                     to show before/after [line].",
        "[w]hole              List all source code. Alias for 'list 1 1000000'.",
        "[p]rint              Show all the local variables.",
        "[p]rint <var>        Show the value of the specified variable.",
        "                     Can also show global vars KEYS and ARGV.",
        "[b]reak              Show all breakpoints.",
        "[b]reak <line>       Add a breakpoint to the specified line.",
        "[b]reak -<line>      Remove breakpoint from the specified line.",
        "[b]reak 0            Remove all breakpoints.",
        "[t]race              Show a backtrace.",
        "[e]val <code>        Execute some Lua code (in a different callframe).",
        "[r]edis <cmd>        Execute a Redis command.",
        "[m]axlen [len]       Trim logged Redis replies and Lua var dumps to len.",
        "                     Specifying zero as <len> means unlimited.",
        "[a]bort              Stop the execution of the script. In sync",
        "                     mode dataset changes will be retained.",
        "",
        "Debugger functions you can call from Lua scripts:",
        "redis.debug()        Produce logs in the debugger console.",
        "redis.breakpoint()   Stop execution like if there was a breakpoint in the",
        "                     next line of code.",
    };
    for (size_t i = 0; i < sizeof(lines) / sizeof(lines[0]); i++) {
        debugger_say(order->debugger, "%s", lines[i]);
    }
}

static void obey_list(const struct order *order)
{
    int64_t line = order->count > 1 ? read_number(order->words[1]) : 0;
    int64_t around = order->count > 2 ? read_number(order->words[2]) : LINES_AROUND;
    line = line > 0 ? line : order->debugger->line;
    debugger_say_source(order->debugger, line - around, line + around);
}

static void obey_whole(const struct order *order)
{
    debugger_say_source(order->debugger, 1, order->debugger->lines_count);
}

/* ---- Breakpoints ---- */

static void add_breakpoint(struct debugger *debugger, int64_t line)
{
    if (debugger->breakpoints_count == DEBUGGER_BREAKPOINTS_MAX) {
        debugger_say(debugger, "Too many breakpoints set.");
    } else if (line > debugger->lines_count || debugger_stops_at(debugger, (uint32_t)line)) {
        debugger_say(debugger, "Wrong line number.");
    } else {
        debugger->breakpoints[debugger->breakpoints_count++] = (uint32_t)line;
        debugger_say_source(debugger, line - 1, line + 1);
    }
}

static void remove_breakpoint(struct debugger *debugger, int64_t line)
{
    uint32_t *lines = debugger->breakpoints;
    uint32_t kept = 0;
    for (uint32_t i = 0; i < debugger->breakpoints_count; i++) {
        if (lines[i] != line) {
            lines[kept++] = lines[i];
        }
    }
    debugger_say(debugger, kept < debugger->breakpoints_count
                               ? "Breakpoint removed."
                               : "No breakpoint in the specified line.");
    debugger->breakpoints_count = kept;
}

static void show_breakpoints(struct debugger *debugger)
{
    if (debugger->breakpoints_count == 0) {
        debugger_say(debugger, "No breakpoints set. Use 'b <line>' to add one.");
        return;
    }
    debugger_say(debugger, "%u breakpoints set:", debugger->breakpoints_count);
    for (uint32_t i = 0; i < debugger->breakpoints_count; i++) {
        debugger_say_source(debugger, debugger->breakpoints[i], debugger->breakpoints[i]);
    }
}

static void obey_break(const struct order *order)
{
    if (order->count == 1) {
        show_breakpoints(order->debugger);
    }
    for (uint32_t i = 1; i < order->count; i++) {
        int64_t line;
        if (!number_parse_int64(order->words[i], &line)) {
            debugger_say(order->debugger, "Invalid argument:'%.*s'",
                         (int)(order->words[i].size < 128 ? order->words[i].size : 128),
                         (const char *)order->words[i].bytes);
        } else if (line == 0) {
            order->debugger->breakpoints_count = 0;
            debugger_say(order->debugger, "All breakpoints removed.");
        } else if (line > 0) {
            add_breakpoint(order->debugger, line);
        } else {
            remove_breakpoint(order->debugger, -read_number(order->words[i]));
        }
    }
}

/* ---- Variables ---- */

/* Pushes a local variable of the function that runs, or of one that has called it: of several with
 * a name the one that the code sees. */
static bool push_variable(lua_State *lua, struct slice name)
{
    lua_Debug frame;
    for (int level = 0; lua_getstack(lua, level, &frame) != 0; level++) {
        int found = 0;
        const char *local;
        for (int i = 1; (local = lua_getlocal(lua, &frame, i)) != NULL; i++) {
            found = slice_equals(name, slice_of_string(local)) ? i : found;
            lua_pop(lua, 1);
        }
        if (found > 0) {
            (void)lua_getlocal(lua, &frame, found);
            return true;
        }
    }
    return false;
}

static void print_one(struct debugger *debugger, lua_State *lua, struct slice name)
{
    bool is_found = push_variable(lua, name);
    if (!is_found &&
        (slice_equals(name, SLICE_LITERAL("KEYS")) || slice_equals(name, SLICE_LITERAL("ARGV")))) {
        lua_pushlstring(lua, (const char *)name.bytes, name.size);
        lua_gettable(lua, LUA_GLOBALSINDEX);
        is_found = true;
    }
    if (is_found) {
        say_value(debugger, "<value> ", lua);
        lua_pop(lua, 1);
    } else {
        debugger_say(debugger, "No such variable.");
    }
}

static void print_all(struct debugger *debugger, lua_State *lua)
{
    lua_Debug frame;
    const char *name;
    uint32_t shown = 0;
    (void)lua_getstack(lua, 0, &frame);
    for (int i = 1; (name = lua_getlocal(lua, &frame, i)) != NULL; i++) {
        if (strcmp(name, NAMELESS) != 0) {
            char mark[128];
            (void)snprintf(mark, sizeof(mark), "<value> %s = ", name);
            say_value(debugger, mark, lua);
            shown++;
        }
        lua_pop(lua, 1);
    }
    if (shown == 0) {
        debugger_say(debugger, "No local variables in the current context.");
    }
}

static void obey_print(const struct order *order)
{
    if (order->count == 2) {
        print_one(order->debugger, order->lua, order->words[1]);
    } else {
        print_all(order->debugger, order->lua);
    }
}

static void obey_maxlen(const struct order *order)
{
    if (order->count == 2) {
        int64_t wanted = read_number(order->words[1]);
        bool is_little = wanted != 0 && wanted < VALUE_BYTES_LEAST;
        order->debugger->value_bytes_max = is_little ? (size_t)VALUE_BYTES_LEAST : (size_t)wanted;
        order->debugger->has_hinted = true;
    }
    if (order->debugger->value_bytes_max == 0) {
        debugger_say(order->debugger, "<value> replies are unlimited.");
    } else {
        debugger_say(order->debugger, "<value> replies are truncated at %zu bytes.",
                     order->debugger->value_bytes_max);
    }
}

static void obey_trace(const struct order *order)
{
    lua_Debug frame;
    for (int level = 0; lua_getstack(order->lua, level, &frame) != 0; level++) {
        (void)lua_getinfo(order->lua, "Snl", &frame);
        if (strcmp(frame.source, DEBUGGER_SOURCE) == 0) {
            debugger_say(order->debugger, "%s %s:", level == 0 ? "In" : "From",
                         frame.name == NULL ? "top level" : frame.name);
            debugger_say_source(order->debugger, frame.currentline, frame.currentline);
        }
    }
}

/* ---- Code and commands of the author ----
 *
 * They run in a coroutine of their own: in the script's, which has stopped inside of a hook, Lua
 * would count none of their steps, and they might never end. */

/* Runs a function with the order as its argument. False: its error is on the script's stack. */
static bool run_beside(const struct order *order, lua_CFunction function)
{
    lua_State *own = lua_newthread(order->lua);
    order->debugger->runs_code = true;
    int status = lua_cpcall(own, function, (void *)(uintptr_t)order);
    order->debugger->runs_code = false;
    if (status != 0) {
        lua_xmove(own, order->lua, 1);
        lua_remove(order->lua, -2);
        return false;
    }
    lua_pop(order->lua, 1);
    return true;
}

/* Takes an error off the stack and shows it. */
static void say_failure(const struct order *order)
{
    lua_State *lua = order->lua;
    int top = lua_gettop(lua);
    if (lua_istable(lua, -1)) {
        lua_getfield(lua, -1, "err");
    }
    const char *text = lua_tostring(lua, -1);
    debugger_say(order->debugger, "<error> %s", text == NULL ? luaL_typename(lua, -1) : text);
    lua_settop(lua, top - 1);
}

/* Pushes the words behind the first, with blanks between them, as a function; false: a message. */
static bool push_function(lua_State *lua, const struct order *order)
{
    const struct slice prefix = SLICE_LITERAL("return ");
    luaL_Buffer code;
    luaL_buffinit(lua, &code);
    luaL_addlstring(&code, (const char *)prefix.bytes, prefix.size);
    for (uint32_t i = 1; i < order->count; i++) {
        luaL_addlstring(&code, (const char *)order->words[i].bytes, order->words[i].size);
        luaL_addchar(&code, ' ');
    }
    luaL_pushresult(&code);
    size_t size;
    const char *text = lua_tolstring(lua, -1, &size);
    return lua_loader_load(lua, text, size, CODE_CHUNK) == 0 || /* an expression */
           lua_loader_load(lua, text + prefix.size, size - prefix.size, CODE_CHUNK) == 0;
}

static int evaluate(lua_State *lua)
{
    const struct order *order = lua_touserdata(lua, 1);
    if (!push_function(lua, order)) {
        return lua_error(lua);
    }
    lua_call(lua, 0, 1);
    say_value(order->debugger, "<retval> ", lua);
    return 0;
}

static void obey_eval(const struct order *order)
{
    if (!run_beside(order, evaluate)) {
        say_failure(order);
    }
}

static int call_command(lua_State *lua)
{
    const struct order *order = lua_touserdata(lua, 1);
    luaL_checkstack(lua, (int)order->count, "too many words");
    lua_getfield(lua, LUA_GLOBALSINDEX, "redis");
    lua_getfield(lua, -1, "pcall");
    for (uint32_t i = 1; i < order->count; i++) {
        lua_pushlstring(lua, (const char *)order->words[i].bytes, order->words[i].size);
    }
    lua_call(lua, (int)order->count - 1, 0);
    return 0;
}

/* The command and its reply are shown as those of the script are from line to line. */
static void obey_redis(const struct order *order)
{
    order->debugger->is_stepping = true;
    if (!run_beside(order, call_command)) {
        say_failure(order);
    }
    order->debugger->is_stepping = false;
}

/* ---- All of them ---- */

enum debugger_then debugger_obey(struct debugger *debugger, lua_State *lua,
                                 const struct slice *words, uint32_t count)
{
    static const struct {
        const char *name;
        void (*obey)(const struct order *order); /* NULL: the script goes on */
        uint32_t words_min;
        enum debugger_then then;
    } rows[] = {
        {"abort", NULL, 1, DEBUGGER_ABORTS},
        {"break", obey_break, 1, DEBUGGER_LISTENS},
        {"continue", NULL, 1, DEBUGGER_CONTINUES},
        {"eval", obey_eval, 1, DEBUGGER_LISTENS},
        {"help", obey_help, 1, DEBUGGER_LISTENS},
        {"list", obey_list, 1, DEBUGGER_LISTENS},
        {"maxlen", obey_maxlen, 1, DEBUGGER_LISTENS},
        {"next", NULL, 1, DEBUGGER_STEPS},
        {"print", obey_print, 1, DEBUGGER_LISTENS},
        {"redis", obey_redis, 2, DEBUGGER_LISTENS},
        {"step", NULL, 1, DEBUGGER_STEPS},
        {"server", obey_redis, 2, DEBUGGER_LISTENS}, /* after "step", which keeps the "s" */
        {"trace", obey_trace, 1, DEBUGGER_LISTENS},
        {"valkey", obey_redis, 2, DEBUGGER_LISTENS},
        {"whole", obey_whole, 1, DEBUGGER_LISTENS},
    };
    if (count == 0 || words[0].size == 0) {
        return DEBUGGER_STEPS; /* an empty line */
    }
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        const char initial[] = {rows[i].name[0], '\0'};
        if (count >= rows[i].words_min &&
            (slice_is_word(words[0], rows[i].name) || slice_is_word(words[0], initial))) {
            if (rows[i].obey != NULL) {
                rows[i].obey(&(struct order){debugger, lua, words, count});
            }
            return rows[i].then;
        }
    }
    debugger_say(debugger, "<error> Unknown Redis Lua debugger command or wrong number of "
                           "arguments.");
    return DEBUGGER_LISTENS;
}
