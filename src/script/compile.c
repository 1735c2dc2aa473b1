/* compile.c -- from the text of a script or library to a world in which it is compiled. */
#include <lua5.1/lauxlib.h>
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/level.h"
#include "base/logger.h"
#include "script/engine.h"
#include "script/functions.h"
#include "script/lua_loader.h"
#include "script/registry.h"
#include "script/script.h"
#include "script/world.h"

#define SCRIPT_CHUNK "@user_script"
#define LIBRARY_CHUNK "@user_function"

/* What the parser may do for a text (lua_loader.h), and a library while it is loaded. Part of the
 * replicated behaviour. */
enum { COMPILE_STEPS_MAX = 100 * 1000 * 1000, LOAD_STEPS_MAX = 50 * 1000 * 1000 };

/* Metering counts more steps for the same work, and stored libraries must still load. */
enum { METERED_STEPS_MAX = 200 * 1000 * 1000 };

/* A usual compilation, which only nodes without the prepared script do, does not pause. */
enum { UNPAUSED_STEPS = 500 * 1000 };

static void begin_budget(struct script_engine *engine, uint64_t unmetered_steps, jmp_buf *spent)
{
    engine->compiling_rests_below =
        engine->budget.is_metered ? METERED_STEPS_MAX - UNPAUSED_STEPS : UINT64_MAX;
    budget_begin(&engine->budget, engine->budget.is_metered ? METERED_STEPS_MAX : unmetered_steps,
                 spent);
}

/* False: the node has not given up, and nothing was replied. */
static bool reply_if_given_up(const struct script_engine *engine, struct reply *reply)
{
    if (engine->is_given_up) {
        reply_error(reply, ENGINE_GIVEN_UP);
    }
    return engine->is_given_up;
}

void engine_digest(const struct engine_source *source, char digest[SCRIPT_DIGEST_BYTES])
{
    script_digest(source->text, digest);
    if (source->is_library) {
        digest[0] = 'l';
    }
}

struct compiling {
    const struct engine_source *source;
    struct lua_redis *redis;
};

static int compile(lua_State *lua)
{
    const struct compiling *compiling = lua_touserdata(lua, 1);
    const struct engine_source *source = compiling->source;
    /* The first line, if it says what the script needs, is an empty one to Lua. */
    struct slice text = source->text;
    if (text.size > 1 && memcmp(text.bytes, "#!", 2) == 0) {
        const uint8_t *end = memchr(text.bytes, '\n', text.size);
        size_t skipped = end == NULL ? text.size : (size_t)(end - text.bytes);
        text = slice_of(text.bytes + skipped, text.size - skipped);
    }
    /* In a debugger anything may be asked for. */
    const struct reach reach = compiling->redis->debugger == NULL ? reach_of(text) : REACH_ALL;
    (void)lua_gc(lua, LUA_GCSTOP, 0); /* what stays is not to be strewn among the garbage */
    world_fill(lua, compiling->redis, &reach);
    if (lua_loader_load(lua, text.size == 0 ? "" : (const char *)text.bytes, text.size,
                        source->is_library ? LIBRARY_CHUNK : SCRIPT_CHUNK) != 0) {
        return lua_error(lua);
    }
    lua_rawseti(lua, LUA_REGISTRYINDEX, REGISTRY_SCRIPT);
    engine_make_runner(lua, source->is_library ? NULL : &reach);
    /* Else each run of the script would begin with a collection of the parser's garbage. */
    (void)lua_gc(lua, LUA_GCCOLLECT, 0);
    return 0;
}

static int run_library(lua_State *lua)
{
    const struct lua_redis *redis = lua_touserdata(lua, 1);
    functions_begin(lua, redis);
    lua_rawgeti(lua, LUA_REGISTRYINDEX, REGISTRY_SCRIPT);
    lua_call(lua, 0, 0);
    functions_end(lua, redis);
    return 0;
}

/* The error that cpcall left, as a text. */
static const char *error_text(lua_State *lua)
{
    if (lua_istable(lua, -1)) {
        lua_getfield(lua, -1, "err");
    }
    return lua_isstring(lua, -1) ? lua_tostring(lua, -1) : "unknown error";
}

/* Has the library register its functions; false after having replied with the error. */
static bool load_functions(struct script_engine *engine, struct reply *reply)
{
    lua_State *lua = engine->lua;
    jmp_buf spent;
    begin_budget(engine, LOAD_STEPS_MAX, &spent);
    if (setjmp(spent) != 0) {
        if (reply_if_given_up(engine, reply)) {
            return false;
        }
        reply_error(reply,
                    "ERR Error registering functions: FUNCTION LOAD timeout: the library's code "
                    "took more steps or memory than it may");
        return false;
    }
    if (lua_cpcall(lua, run_library, &engine->redis) != 0) {
        bool is_table = lua_istable(lua, -1);
        reply_error_format(reply, "ERR Error registering functions: %s%s", is_table ? "" : "ERR ",
                           error_text(lua));
        return false;
    }
    return true;
}

/* False after having replied with the error. */
static bool compile_source(struct script_engine *engine, const struct engine_source *source,
                           struct reply *reply)
{
    const char *volatile what = source->is_library ? "function" : "script (new function)";
    jmp_buf spent;
    begin_budget(engine, COMPILE_STEPS_MAX, &spent);
    if (setjmp(spent) != 0) {
        if (reply_if_given_up(engine, reply)) {
            return false;
        }
        reply_error_format(reply, "ERR Error compiling %s: %s: too many steps for the parser", what,
                           (source->is_library ? LIBRARY_CHUNK : SCRIPT_CHUNK) + 1);
        return false;
    }
    struct compiling compiling = {source, &engine->redis};
    if (lua_cpcall(engine->lua, compile, &compiling) != 0) {
        reply_error_format(reply, "ERR Error compiling %s: %s", what, error_text(engine->lua));
        return false;
    }
    return true;
}

void engine_begin(struct script_engine *engine)
{
    if (!script_engine_open(engine)) {
        logger_log(LOGGER_ERROR,
                   "stopping because a Raft log entry runs a script: " SCRIPT_NO_ADDRESSES);
        abort();
    }
    ASSERT(!engine->is_running); /* a script that is at rest would lose its world */
    engine->redis.log_lines = 0;
    if (engine->is_level_new) {
        engine->is_level_new = false;
        engine->budget.is_metered = engine->level >= LEVEL_BUDGETS;
        engine->budget.is_portable = engine->level >= LEVEL_PORTABLE_SCRIPTS;
        engine->budget.is_calibrated = engine->level >= LEVEL_CALIBRATED_STEPS;
        engine->budget.rounds_exactly = engine->level >= LEVEL_EXACT_SUBNORMALS;
        engine->redis.is_redis_7_4 = engine->level >= LEVEL_REDIS_7_4;
        engine->redis.has_server = engine->level >= LEVEL_VALKEY_SCRIPTS;
        prepared_clear(&engine->prepared);
    }
    budget_use(&engine->budget);
}

bool engine_prepare(struct script_engine *engine, const struct engine_source *source,
                    const char digest[SCRIPT_DIGEST_BYTES], struct reply *reply)
{
    struct arena *arena = engine->budget.arena;
    const struct arena_image *known = prepared_find(&engine->prepared, digest);
    arena_restore(arena, known == NULL ? engine->world : known);
    if (known != NULL) {
        return true;
    }
    if (!compile_source(engine, source, reply)) {
        return false;
    }
    if (source->is_library && !load_functions(engine, reply)) {
        return false;
    }
    prepared_add(&engine->prepared, digest, arena_save(arena));
    return true;
}

bool script_check(struct script_engine *engine, struct slice text, struct reply *reply)
{
    const struct engine_source source = {text, false};
    char digest[SCRIPT_DIGEST_BYTES];
    engine_digest(&source, digest);
    engine_begin(engine);
    bool is_good = engine_prepare(engine, &source, digest, reply);
    budget_use(NULL);
    return is_good;
}

struct visit {
    script_function_visitor *visit;
    void *context;
    uint32_t count;
};

static int visit_functions(lua_State *lua)
{
    struct visit *visit = lua_touserdata(lua, 1);
    visit->count = functions_visit(lua, visit->visit, visit->context);
    return 0;
}

bool script_load_library(struct script_engine *engine, struct slice text,
                         script_function_visitor *visit, void *context, struct reply *reply)
{
    const struct engine_source source = {text, true};
    char digest[SCRIPT_DIGEST_BYTES];
    engine_digest(&source, digest);
    engine_begin(engine);
    struct visit functions = {visit, context, 0};
    bool is_loaded = engine_prepare(engine, &source, digest, reply);
    if (is_loaded) {
        budget_suspend(&engine->budget);
        int result = lua_cpcall(engine->lua, visit_functions, &functions);
        ASSERT(result == 0);
        if (functions.count == 0) {
            reply_error(reply, "ERR No functions registered");
        }
    }
    budget_use(NULL);
    return is_loaded && functions.count > 0;
}
