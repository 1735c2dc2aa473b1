/* lua_redis.c -- what scripts do to the server: see lua_redis.h.
 * Source: Redis documentation, "Redis Lua API reference". */
#include "script/lua_redis.h"

#include <lua5.1/lauxlib.h>
#include <string.h>

#include "base/logger.h"
#include "base/quote.h"
#include "base/redis_version.h"
#include "script/budget.h"
#include "script/debugger.h"
#include "script/digest.h"
#include "script/lua_number.h"
#include "script/lua_reply.h"

enum {
    /* So many arguments need no memory of Lua's. */
    FEW_ARGUMENTS = 8,
    /* A command of redis.call counts as so many instructions. */
    CALL_STEPS = 100,
    DIGEST_STEPS = 64,
    DIGESTED_BYTES_A_STEP = 4,
    /* Whether or not this node's log level lets the line through. */
    LOG_STEPS = 1000,
    QUIET_LOG_STEPS = 10, /* below the default log level, from LEVEL_CALIBRATED_STEPS on */
    /* Of one run of a script, so that an endless loop does not fill the disks of all nodes. */
    LOG_LINES_MAX = 10000,
    CHECKED_BYTES_A_STEP = 8,
    REPLICATE_NONE = 0,
    REPLICATE_AOF = 1,
    REPLICATE_REPLICA = 2,
    REPLICATE_ALL = REPLICATE_AOF | REPLICATE_REPLICA,
    VALKEY_VERSION = 0x080000,
};

#define NO_ARGUMENT "Please specify at least one argument for this redis lib call"
#define WRONG_ARGUMENT "Lua redis lib command arguments must be strings or integers"

static struct lua_redis *redis_of(lua_State *lua)
{
    return lua_touserdata(lua, lua_upvalueindex(1));
}

/* ---- Errors that no command gives ---- */

static void push_error(lua_State *lua, struct slice text)
{
    debugger_show_error(redis_of(lua)->debugger, text);
    lua_reply_push_error(lua, text);
}

static int raise_error(lua_State *lua, const char *text)
{
    push_error(lua, slice_of_string(text));
    return lua_error(lua);
}

/* ---- redis.call, redis.pcall ---- */

struct few_arguments {
    struct slice arguments[FEW_ARGUMENTS];
    char numbers[FEW_ARGUMENTS * LUA_NUMBER_TEXT_BYTES];
};

/* Takes the arguments off the Lua stack into an array that an error or the end of the budget cannot
 * leak: the caller's, or for more of them one in Lua's own memory, which stays on the stack. NULL:
 * one is no text. */
static struct slice *take_arguments(lua_State *lua, uint32_t count, struct few_arguments *few)
{
    struct slice *arguments = few->arguments;
    char *numbers = few->numbers;
    if (count > FEW_ARGUMENTS) {
        arguments = lua_newuserdata(lua, count * (sizeof(struct slice) + LUA_NUMBER_TEXT_BYTES));
        numbers = (char *)(arguments + count);
    }
    for (uint32_t i = 0; i < count; i++) {
        int index = (int)i + 1;
        int type = lua_type(lua, index);
        if (type == LUA_TNUMBER) {
            char *text = numbers + (size_t)i * LUA_NUMBER_TEXT_BYTES;
            arguments[i] =
                slice_of(text, lua_number_format_argument(lua_tonumber(lua, index), text));
        } else if (type == LUA_TSTRING) {
            size_t size;
            const char *text = lua_tolstring(lua, index, &size);
            arguments[i] = slice_of(text, size);
        } else {
            return NULL;
        }
    }
    return arguments;
}

/* Pushes the reply, or an error that was found before there was one. */
static void push_call(lua_State *lua)
{
    struct lua_redis *redis = redis_of(lua);
    int count = lua_gettop(lua);
    if (count == 0) {
        push_error(lua, SLICE_LITERAL(NO_ARGUMENT));
        return;
    }
    struct few_arguments few;
    const struct slice *arguments = take_arguments(lua, (uint32_t)count, &few);
    if (arguments == NULL) {
        push_error(lua, SLICE_LITERAL(WRONG_ARGUMENT));
        return;
    }
    budget_charge(lua, CALL_STEPS);
    budget_rest(lua);
    buf_clear(&redis->reply);
    struct reply reply = {.out = &redis->reply, .protocol = redis->protocol};
    debugger_show_call(redis->debugger, arguments, (uint32_t)count);
    bool has_run = redis->host->call(redis->host->context, arguments, (uint32_t)count, &reply);
    budget_end_if_over(lua);
    debugger_show_reply(redis->debugger, buf_slice(&redis->reply), has_run);
    lua_settop(lua, 0); /* there may be no room for the reply beside thousands of arguments */
    lua_reply_push(lua, buf_slice(&redis->reply), redis->protocol);
}

/* Whether the value on top is an error reply. */
static bool is_error(lua_State *lua)
{
    if (!lua_istable(lua, -1)) {
        return false;
    }
    lua_getfield(lua, -1, "err");
    bool has_text = lua_isstring(lua, -1) != 0;
    lua_pop(lua, 1);
    return has_text;
}

static int redis_call(lua_State *lua)
{
    push_call(lua);
    return is_error(lua) ? lua_error(lua) : 1;
}

static int redis_pcall(lua_State *lua)
{
    push_call(lua);
    return 1;
}

/* ---- Values ---- */

static bool has_one_string(lua_State *lua)
{
    return lua_gettop(lua) == 1 && lua_type(lua, 1) == LUA_TSTRING;
}

static struct slice argument_text(lua_State *lua, int index)
{
    size_t size;
    const char *text = lua_tolstring(lua, index, &size);
    return slice_of(text, size);
}

static int redis_error_reply(lua_State *lua)
{
    if (!has_one_string(lua)) {
        push_error(lua, SLICE_LITERAL("wrong number or type of arguments"));
        return 1;
    }
    const char *text = lua_tostring(lua, 1); /* up to its first NUL, as in Redis */
    text = lua_pushfstring(lua, "%s%s", text[0] == '-' ? "" : "-", text);
    push_error(lua, slice_of_string(text));
    return 1;
}

static int redis_status_reply(lua_State *lua)
{
    if (!has_one_string(lua)) {
        push_error(lua, SLICE_LITERAL("wrong number or type of arguments"));
        return 1;
    }
    lua_createtable(lua, 0, 1);
    lua_insert(lua, 1);
    lua_setfield(lua, 1, "ok");
    return 1;
}

static int redis_sha1hex(lua_State *lua)
{
    if (lua_gettop(lua) != 1) {
        return raise_error(lua, "wrong number of arguments");
    }
    struct slice text = lua_isstring(lua, 1) ? argument_text(lua, 1) : slice_of("", 0);
    char digest[SCRIPT_DIGEST_BYTES];
    budget_meter(DIGEST_STEPS + text.size / DIGESTED_BYTES_A_STEP);
    script_digest(text, digest);
    lua_pushlstring(lua, digest, sizeof(digest));
    return 1;
}

/* ---- The rest ---- */

/* The prefix keeps a script from imitating a message of the server. */
static void write_log_line(struct lua_redis *redis, enum logger_level level, struct slice text)
{
    if (level < logger_level() || redis->log_lines > LOG_LINES_MAX) {
        return;
    }
    if (redis->log_lines++ < LOG_LINES_MAX) {
        char line[LOGGER_LINE_BYTES];
        (void)quote_line(text, line, sizeof(line)); /* the logger would stop at a NUL */
        logger_log(level, "script: %s", line);
    } else {
        logger_log(LOGGER_WARNING,
                   "a script has written %d lines with redis.log: its further lines are omitted",
                   LOG_LINES_MAX);
    }
}

static int redis_log(lua_State *lua)
{
    int count = lua_gettop(lua);
    if (count < 2) {
        return raise_error(lua, "redis.log() requires two arguments or more.");
    }
    if (!lua_isnumber(lua, 1)) {
        return raise_error(lua, "First argument must be a number (log level).");
    }
    lua_Number level = lua_tonumber(lua, 1);
    if (!(level >= LOGGER_DEBUG && level <= LOGGER_WARNING)) {
        return raise_error(lua, "Invalid debug level.");
    }
    luaL_Buffer line;
    luaL_buffinit(lua, &line);
    for (int i = 2; i <= count; i++) {
        if (lua_isstring(lua, i)) {
            if (i > 2) {
                luaL_addchar(&line, ' ');
            }
            lua_pushvalue(lua, i);
            luaL_addvalue(&line);
        }
    }
    luaL_pushresult(&line);
    bool is_quiet = budget_current->is_calibrated && level < LOGGER_NOTICE;
    budget_meter((is_quiet ? QUIET_LOG_STEPS : LOG_STEPS) +
                 lua_objlen(lua, -1) / CHECKED_BYTES_A_STEP);
    write_log_line(redis_of(lua), (enum logger_level)(int)level, argument_text(lua, -1));
    return 0;
}

static int redis_setresp(lua_State *lua)
{
    if (lua_gettop(lua) != 1) {
        return raise_error(lua, "redis.setresp() requires one argument.");
    }
    lua_Number version = lua_isnumber(lua, 1) ? lua_tonumber(lua, 1) : 0;
    if (version != REPLY_RESP2 && version != REPLY_RESP3) {
        return raise_error(lua, "RESP version must be 2 or 3.");
    }
    redis_of(lua)->protocol = version == REPLY_RESP3 ? REPLY_RESP3 : REPLY_RESP2;
    return 0;
}

/* Scripts are replicated as such, whatever is asked for: every node runs them. */
static int redis_replicate_commands(lua_State *lua)
{
    lua_pushboolean(lua, 1);
    return 1;
}

static int redis_set_repl(lua_State *lua)
{
    if (lua_gettop(lua) != 1) {
        return raise_error(lua, "redis.set_repl() requires two arguments.");
    }
    lua_Number flags = lua_tonumber(lua, 1);
    if (!(flags >= REPLICATE_NONE && flags <= REPLICATE_ALL)) {
        return raise_error(
            lua, "Invalid replication flags. Use REPL_AOF, REPL_REPLICA, REPL_ALL or REPL_NONE.");
    }
    return 0;
}

static int redis_breakpoint(lua_State *lua)
{
    lua_pushboolean(lua, debugger_break(redis_of(lua)->debugger));
    return 1;
}

static int redis_debug(lua_State *lua)
{
    debugger_show_values(redis_of(lua)->debugger, lua);
    return 0;
}

static int redis_acl_check_cmd(lua_State *lua)
{
    struct lua_redis *redis = redis_of(lua);
    int count = lua_gettop(lua);
    if (count == 0) {
        return raise_error(lua, NO_ARGUMENT);
    }
    struct few_arguments few;
    const struct slice *arguments = take_arguments(lua, (uint32_t)count, &few);
    if (arguments == NULL) {
        return raise_error(lua, WRONG_ARGUMENT);
    }
    uint64_t bytes = 0;
    for (int i = 0; i < count; i++) {
        bytes += arguments[i].size;
    }
    budget_meter((budget_current->is_calibrated ? CALL_STEPS / 2 : CALL_STEPS) +
                 bytes / CHECKED_BYTES_A_STEP);
    int answer = redis->host->may_call(redis->host->context, arguments, (uint32_t)count);
    budget_end_if_over(lua);
    if (answer < 0) {
        return raise_error(lua, "Invalid command passed to redis.acl_check_cmd()");
    }
    lua_pushboolean(lua, answer);
    return 1;
}

void lua_redis_open(lua_State *lua, struct lua_redis *redis, const struct reach *reach)
{
    static const luaL_Reg functions[] = {
        {"acl_check_cmd", redis_acl_check_cmd},
        {"breakpoint", redis_breakpoint},
        {"call", redis_call},
        {"debug", redis_debug},
        {"error_reply", redis_error_reply},
        {"log", redis_log},
        {"pcall", redis_pcall},
        {"replicate_commands", redis_replicate_commands},
        {"set_repl", redis_set_repl},
        {"setresp", redis_setresp},
        {"sha1hex", redis_sha1hex},
        {"status_reply", redis_status_reply},
    };
    const uint32_t version = redis->is_redis_7_4 ? REDIS_VERSION_7_4 : REDIS_VERSION_7_0;
    const struct {
        const char *name;
        int value;
    } numbers[] = {
        {"LOG_DEBUG", LOGGER_DEBUG},         {"LOG_NOTICE", LOGGER_NOTICE},
        {"LOG_VERBOSE", LOGGER_VERBOSE},     {"LOG_WARNING", LOGGER_WARNING},
        {"REDIS_VERSION_NUM", (int)version}, {"REPL_ALL", REPLICATE_ALL},
        {"REPL_AOF", REPLICATE_AOF},         {"REPL_NONE", REPLICATE_NONE},
        {"REPL_REPLICA", REPLICATE_REPLICA}, {"REPL_SLAVE", REPLICATE_REPLICA},
    };
    lua_newtable(lua);
    for (size_t i = 0; i < sizeof(functions) / sizeof(functions[0]); i++) {
        if (reach_has_of_redis(reach, functions[i].name)) {
            lua_pushlightuserdata(lua, redis);
            lua_pushcclosure(lua, functions[i].func, 1);
            lua_setfield(lua, -2, functions[i].name);
        }
    }
    for (size_t i = 0; i < sizeof(numbers) / sizeof(numbers[0]); i++) {
        if (reach_has_of_redis(reach, numbers[i].name)) {
            lua_pushinteger(lua, numbers[i].value);
            lua_setfield(lua, -2, numbers[i].name);
        }
    }
    if (reach_has_of_redis(reach, "REDIS_VERSION")) {
        lua_pushstring(lua, version_format_redis(version).text);
        lua_setfield(lua, -2, "REDIS_VERSION");
    }
}

void lua_redis_open_server(lua_State *lua, struct lua_redis *redis, const struct reach *reach)
{
    struct reach of_server = *reach;
    of_server.has_all_of_redis = reach->has_all_of_server;
    lua_redis_open(lua, redis, &of_server);
    lua_pushliteral(lua, "valkey");
    lua_setfield(lua, -2, "SERVER_NAME");
    lua_pushstring(lua, version_format_redis(VALKEY_VERSION).text);
    lua_setfield(lua, -2, "VALKEY_VERSION");
    lua_pushinteger(lua, VALKEY_VERSION);
    lua_setfield(lua, -2, "VALKEY_VERSION_NUM");
}
