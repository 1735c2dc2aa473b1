/* script.c -- one script after the other, each in a fresh copy of the same world: see script.h. */
#include "script/script.h"

#include <lua5.1/lauxlib.h>
#include <stdio.h>
#include <string.h>

#include "base/assert.h"
#include "base/level.h"
#include "base/mem.h"
#include "script/debugger.h"
#include "script/engine.h"
#include "script/functions.h"
#include "script/lua_core.h"
#include "script/lua_math.h"
#include "script/lua_reply.h"
#include "script/lua_result.h"
#include "script/registry.h"
#include "script/world.h"

#define SCRIPT_MEMORY_BYTES_MAX ((size_t)256 * 1024 * 1024)

/* Instructions between two looks at the budget. */
enum { HOOK_STEPS = 1000 };

/* A buffer of replies that has grown beyond this is freed after the script. */
enum { KEPT_REPLY_BYTES = 64 * 1024 };

/* ---- The engine ---- */

/* Notes where the script is, in the words of its errors, and why it is ended there. */
static void note_killed(struct script_engine *engine, lua_State *lua, const char *killed_by)
{
    lua_Debug place = {.source = "?"};
    int level = 0;
    while (lua_getstack(lua, level, &place) != 0 && lua_getinfo(lua, "Sl", &place) != 0 &&
           place.currentline < 0) {
        level++;
    }
    (void)snprintf(engine->killed_at, sizeof(engine->killed_at), "%s:%d", place.source,
                   place.currentline);
    engine->killed_by = killed_by;
}

/* Lets the node do other work; false: the script has to end. */
static bool may_continue(struct script_engine *engine, lua_State *lua)
{
    if (engine->ask == NULL) {
        return true;
    }
    budget_use(NULL);
    bool goes_on = engine->ask(engine->ask_context);
    budget_use(&engine->budget);
    if (!goes_on && !engine->is_given_up) {
        note_killed(engine, lua, "Script killed by user with SCRIPT KILL...");
    }
    return goes_on && !engine->is_given_up;
}

static void rest(struct budget *budget, lua_State *lua)
{
    struct script_engine *engine = (struct script_engine *)budget;
    if (!engine->is_running && budget->left >= engine->compiling_rests_below) {
        return;
    }
    if (!may_continue(engine, lua == NULL ? engine->lua : lua)) {
        budget_end(budget);
    }
}

bool script_engine_spend(struct script_engine *engine, uint64_t steps)
{
    struct budget *budget = &engine->budget;
    if (budget->is_over || steps > budget_left(budget)) {
        budget->left = 0;
        budget->is_over = true;
        return false;
    }
    budget->left -= steps;
    budget->is_over = !may_continue(engine, engine->lua);
    return !budget->is_over;
}

void script_engine_pause(struct script_engine *engine, void (*pause)(void *context), void *context)
{
    if (engine->ask != NULL) {
        budget_use(NULL);
        pause(context);
        budget_use(engine->is_running ? &engine->budget : NULL);
    }
}

void script_engine_stop(struct script_engine *engine)
{
    engine->steps_max = script_engine_steps(engine);
    (void)script_engine_spend(engine, UINT64_MAX);
}

static void on_steps(lua_State *lua, lua_Debug *activation)
{
    (void)activation;
    if (budget_current->is_metered) {
        budget_meter_later(HOOK_STEPS * lua_core_instruction_steps(lua));
        budget_settle(lua);
        return;
    }
    budget_charge(lua, HOOK_STEPS);
    budget_rest(lua);
}

/* The same of a script that somebody debugs, and at each of its lines. */
static void on_debugged(lua_State *lua, lua_Debug *activation)
{
    void *budget;
    (void)lua_getallocf(lua, &budget);
    struct script_engine *engine = budget;
    if (activation->event == LUA_HOOKCOUNT) {
        on_steps(lua, activation);
    }
    const char *end = debugger_look(engine->redis.debugger, lua, activation);
    if (end != NULL) {
        note_killed(engine, lua, end);
        budget_end(&engine->budget);
    }
}

/* Every call into Lua is protected. */
static int on_panic(lua_State *lua)
{
    ASSERT(lua == NULL);
    return 0;
}

static int open_world(lua_State *lua)
{
    world_open(lua);
    return 0;
}

static void create_state(struct script_engine *engine)
{
    engine->budget.left = UINT64_MAX;
    engine->lua = lua_newstate(budget_reallocate, &engine->budget);
    ASSERT(engine->lua != NULL);
    core_thread_of(engine->lua)->shared->has_similar_strings = false;
    core_thread_of(engine->lua)->shared->has_generator = false;
    (void)lua_atpanic(engine->lua, on_panic);
    (void)lua_gc(engine->lua, LUA_GCSTOP, 0); /* what stays is not to be strewn among the garbage */
    int result = lua_cpcall(engine->lua, open_world, NULL);
    ASSERT(result == 0);
    (void)lua_gc(engine->lua, LUA_GCCOLLECT, 0);
    (void)lua_sethook(engine->lua, on_steps, LUA_MASKCOUNT, HOOK_STEPS);
}

struct script_engine *script_engine_create(void)
{
    struct script_engine *engine = mem_alloc_zeroed(1, sizeof(*engine));
    engine->budget.rest = rest;
    script_engine_set_level(engine, LEVEL_LATEST);
    return engine;
}

void script_engine_set_rest(struct script_engine *engine, bool (*ask)(void *context), void *context)
{
    engine->ask = ask;
    engine->ask_context = context;
}

void script_engine_set_level(struct script_engine *engine, uint32_t level)
{
    if (level == engine->level) {
        return;
    }
    engine->level = level;
    engine->is_level_new = true; /* a script that is at rest keeps the level that it began with */
}

bool script_engine_has_debugger(const struct script_engine *engine)
{
    return engine->redis.debugger != NULL;
}

void script_engine_set_debugger(struct script_engine *engine, struct debugger *debugger)
{
    engine->redis.debugger = debugger;
    prepared_clear(&engine->prepared); /* they have only what their texts name */
}

void script_engine_give_up(struct script_engine *engine, bool is_on)
{
    engine->is_given_up = is_on;
}

bool script_engine_is_running(const struct script_engine *engine)
{
    return engine->is_running;
}

uint64_t script_engine_steps(const struct script_engine *engine)
{
    return engine->is_running ? engine->steps_max - budget_left(&engine->budget) : engine->steps;
}

bool script_engine_has_written(const struct script_engine *engine)
{
    return engine->has_written;
}

void script_engine_forget_last(struct script_engine *engine)
{
    engine->steps = 0;
    engine->has_written = false;
    engine->killed_at[0] = '\0';
}

void script_engine_note_write(struct script_engine *engine)
{
    engine->has_written = true;
}

bool script_engine_open(struct script_engine *engine)
{
    if (engine->world != NULL) {
        return true;
    }
    engine->budget.arena = arena_create(SCRIPT_MEMORY_BYTES_MAX);
    if (engine->budget.arena == NULL) {
        return false;
    }
    budget_use(&engine->budget);
    create_state(engine);
    budget_use(NULL);
    engine->world = arena_save(engine->budget.arena);
    return true;
}

void script_engine_destroy(struct script_engine *engine)
{
    if (engine == NULL) {
        return;
    }
    prepared_clear(&engine->prepared);
    arena_image_destroy(engine->world);
    arena_destroy(engine->budget.arena); /* with all that Lua had */
    buf_deinit(&engine->redis.reply);
    mem_free(engine);
}

size_t script_engine_running_bytes(const struct script_engine *engine)
{
    return engine != NULL && engine->is_running && engine->budget.is_large
               ? arena_used_bytes(engine->budget.arena)
               : 0;
}

size_t script_engine_memory(const struct script_engine *engine)
{
    bool is_open = engine != NULL && engine->world != NULL;
    return is_open ? sizeof(*engine) + arena_used_bytes(engine->budget.arena) +
                         arena_image_bytes(engine->world) + engine->prepared.bytes
                   : 0;
}

uint64_t script_engine_expected_steps(const struct script_engine *engine)
{
    return engine == NULL ? 0 : engine->expected_steps;
}

/* ---- Running ---- */

struct run {
    struct script_engine *engine;
    const struct script_call *call;
    struct slice name; /* as errors show it */
    struct reply *reply;
    size_t reply_begin; /* the size of its buffer before the script */
    bool was_cut;
};

/* Removes the part of the result that was converted already. */
static void drop_reply(const struct run *run)
{
    struct buf *out = run->reply->out;
    buf_truncate(out, run->reply_begin);
    if (run->reply_begin == 0) {
        buf_clear_and_shrink(out, KEPT_REPLY_BYTES);
    }
    if (run->engine->budget.is_metered) {
        run->reply->is_cut = run->was_cut;
    }
}

static void push_texts(lua_State *lua, const struct slice *texts, uint32_t count)
{
    /* As large as if it had grown by one text after the other, as in Redis: its length with a nil
     * in it goes by that. */
    int size = 1;
    while ((uint32_t)size < count) {
        size *= 2;
    }
    lua_createtable(lua, count == 0 ? 0 : size, 0);
    for (uint32_t i = 0; i < count; i++) {
        lua_pushlstring(lua, texts[i].size == 0 ? "" : (const char *)texts[i].bytes, texts[i].size);
        lua_rawseti(lua, -2, (int)i + 1);
    }
}

/* Makes a table of any error, and notes where it was raised. */
static int explain_error(lua_State *lua)
{
    if (!lua_istable(lua, 1)) {
        lua_newtable(lua);
        lua_pushliteral(lua, "ERR ");
        if (lua_isstring(lua, 1)) {
            lua_pushvalue(lua, 1);
        } else {
            lua_getglobal(lua, "tostring");
            lua_pushvalue(lua, 1);
            lua_call(lua, 1, 1);
        }
        lua_concat(lua, 2);
        lua_setfield(lua, -2, "err");
        lua_replace(lua, 1);
    }
    lua_Debug place;
    int level = 1;
    if (!lua_getstack(lua, level, &place)) {
        return 1;
    }
    (void)lua_getinfo(lua, "Sl", &place);
    if (strcmp(place.what, "C") == 0 && lua_getstack(lua, level + 1, &place)) {
        (void)lua_getinfo(lua, "Sl", &place);
    }
    lua_pushstring(lua, place.source);
    lua_setfield(lua, 1, "source");
    lua_pushinteger(lua, place.currentline);
    lua_setfield(lua, 1, "line");
    lua_settop(lua, 1);
    return 1;
}

/* The text of a field of the table on top, pushed; NULL: it has none. */
static const char *push_field(lua_State *lua, int table, const char *name)
{
    lua_pushstring(lua, name);
    lua_rawget(lua, table);
    return lua_tostring(lua, -1);
}

static void reply_failure(lua_State *lua, const struct run *run)
{
    if (!lua_istable(lua, -1)) { /* out of memory: there was none to explain it with */
        reply_error_format(run->reply, "ERR Error running script %.*s, %s", (int)run->name.size,
                           (const char *)run->name.bytes,
                           lua_isstring(lua, -1) ? lua_tostring(lua, -1) : "failure");
        return;
    }
    int error = lua_gettop(lua);
    const char *text = push_field(lua, error, "err");
    const char *source = push_field(lua, error, "source");
    const char *line = push_field(lua, error, "line");
    text = text == NULL || run->reply->is_cut ? "ERR unknown error" : text;
    if (source == NULL || line == NULL) {
        reply_error(run->reply, text);
    } else {
        reply_error_format(run->reply, "%s script: %.*s, on %s:%s.", text, (int)run->name.size,
                           (const char *)run->name.bytes, source, line);
    }
}

/* What run_protected has at hand, so that it need neither make it nor look for it. */
enum {
    RUNNER_EXPLAINER = lua_upvalueindex(1), /* explain_error */
    RUNNER_SCRIPT = lua_upvalueindex(2),
    RUNNER_GLOBALS = lua_upvalueindex(3), /* the table behind their veil */
    RUNNER_KEYS = lua_upvalueindex(4),    /* the variable's name; nil: it is out of reach */
    RUNNER_ARGV = lua_upvalueindex(5),
    RUNNER_UPVALUES = 5,
};

static void set_texts(lua_State *lua, int name, const struct slice *texts, uint32_t count)
{
    if (!lua_isnil(lua, name)) {
        lua_pushvalue(lua, name);
        push_texts(lua, texts, count);
        lua_rawset(lua, RUNNER_GLOBALS);
    }
}

/* Pushes the script, or the function with its arguments; returns their number. */
static int push_script(lua_State *lua, const struct script_call *call)
{
    if (call->function.size > 0) {
        functions_push(lua, call->function);
        push_texts(lua, call->keys, call->keys_count);
        push_texts(lua, call->arguments, call->arguments_count);
        return 2;
    }
    set_texts(lua, RUNNER_KEYS, call->keys, call->keys_count);
    set_texts(lua, RUNNER_ARGV, call->arguments, call->arguments_count);
    lua_pushvalue(lua, RUNNER_SCRIPT);
    return 0;
}

/* Whether the value on top is the table of an error reply to redis.call, or to redis.pcall. */
static bool is_error_of_call(lua_State *lua)
{
    if (!lua_istable(lua, -1)) {
        return false;
    }
    /* An error has two fields. Below LEVEL_BUDGETS the name is interned in any case. */
    const struct core_table *table = lua_topointer(lua, -1);
    if (table->nodes_log2 == 0 && budget_current->is_metered) {
        return false;
    }
    lua_pushliteral(lua, LUA_REPLY_COUNTED);
    lua_rawget(lua, -2);
    bool is_counted = lua_toboolean(lua, -1) != 0;
    lua_pop(lua, 1);
    return is_counted;
}

static int run_protected(lua_State *lua)
{
    const struct run *run = lua_touserdata(lua, 1);
    lua_math_set_generator(lua, run->call->chance);
    lua_pushvalue(lua, RUNNER_EXPLAINER);
    int arguments = push_script(lua, run->call);
    const int status = lua_pcall(lua, arguments, 1, 2);
    const bool has_failed = status != 0;
    run->engine->lacked_memory = status == LUA_ERRMEM;
    run->engine->repeats_error = is_error_of_call(lua);
    if (has_failed) {
        reply_failure(lua, run);
    } else if (!lua_result_write(lua, run->reply, run->engine->redis.protocol == REPLY_RESP3)) {
        drop_reply(run);
        run->engine->repeats_error = false;
        reply_error(run->reply, LUA_RESULT_TOO_LARGE);
    }
    return 0;
}

/* The table of all global variables grows for one here, not in each run. */
static void push_variable(lua_State *lua, const struct reach *reach, const char *name)
{
    if (reach == NULL || !reach_has_variable(reach, name)) {
        lua_pushnil(lua);
        return;
    }
    lua_pushboolean(lua, 0);
    world_set(lua, name);
    lua_pushstring(lua, name);
}

void engine_make_runner(lua_State *lua, const struct reach *reach)
{
    lua_pushcfunction(lua, explain_error);
    lua_rawgeti(lua, LUA_REGISTRYINDEX, REGISTRY_SCRIPT);
    lua_rawgeti(lua, LUA_REGISTRYINDEX, REGISTRY_GLOBALS);
    push_variable(lua, reach, "KEYS");
    push_variable(lua, reach, "ARGV");
    lua_pushcclosure(lua, run_protected, RUNNER_UPVALUES);
    lua_rawseti(lua, LUA_REGISTRYINDEX, REGISTRY_RUNNER);
}

static void note_steps(struct script_engine *engine, uint64_t steps)
{
    uint64_t expected = engine->expected_steps - engine->expected_steps / 16;
    engine->expected_steps = steps > expected ? steps : expected;
}

/* Why a script was ended, if not for what it took: then false, without a word. */
static bool reply_end(const struct run *run)
{
    const struct script_engine *engine = run->engine;
    if (engine->is_given_up) {
        reply_error(run->reply, ENGINE_GIVEN_UP);
    } else if (engine->killed_at[0] != '\0') {
        reply_error_format(run->reply, "ERR %s script: %.*s, on %s.", engine->killed_by,
                           (int)run->name.size, (const char *)run->name.bytes, engine->killed_at);
    } else {
        return false;
    }
    return true;
}

/* False: it was ended, and nothing said. */
static bool run_prepared(const struct run *run, const struct script_host *host)
{
    struct script_engine *engine = run->engine;
    engine->redis.host = host;
    engine->redis.protocol = REPLY_RESP2;
    engine->steps_max = run->call->steps_max;
    engine->is_running = true;
    if (engine->redis.debugger != NULL) {
        (void)lua_sethook(engine->lua, on_debugged, LUA_MASKCOUNT | LUA_MASKLINE, HOOK_STEPS);
    }
    jmp_buf spent;
    budget_begin(&engine->budget, run->call->steps_max, &spent);
    if (setjmp(spent) != 0) {
        drop_reply(run);
        return reply_end(run);
    }
    lua_rawgeti(engine->lua, LUA_REGISTRYINDEX, REGISTRY_RUNNER);
    lua_pushlightuserdata(engine->lua, (void *)(uintptr_t)run);
    if (lua_pcall(engine->lua, 1, 0, 0) != 0) {
        budget_suspend(&engine->budget);
        drop_reply(run);
        reply_failure(engine->lua, run);
    }
    return true;
}

bool script_run(struct script_engine *engine, const struct script_call *call,
                const struct script_host *host, struct reply *reply)
{
    const struct engine_source source = {call->text, call->function.size > 0};
    char digest[SCRIPT_DIGEST_BYTES];
    if (call->digest != NULL) {
        memcpy(digest, call->digest, sizeof(digest));
    } else {
        engine_digest(&source, digest);
    }
    struct run run = {.engine = engine,
                      .call = call,
                      .name = source.is_library ? call->function : slice_of(digest, sizeof(digest)),
                      .reply = reply,
                      .reply_begin = buf_size(reply->out),
                      .was_cut = reply->is_cut};
    engine_begin(engine);
    engine->budget.has_short_doubles = call->has_short_doubles;
    engine->repeats_error = engine->lacked_memory = false;
    script_engine_forget_last(engine);
    bool is_over = true;
    if (engine_prepare(engine, &source, digest, reply)) {
        arena_limit_growth(engine->budget.arena, call->memory_bytes_max);
        is_over = run_prepared(&run, host);
        arena_limit_growth(engine->budget.arena, 0);
        engine->steps = script_engine_steps(engine);
        engine->is_running = false;
        note_steps(engine, engine->steps);
        if (engine->redis.reply.capacity > KEPT_REPLY_BYTES) {
            buf_deinit(&engine->redis.reply);
        }
        if (engine->budget.is_large) { /* gives its memory back now, not before the next script */
            arena_restore(engine->budget.arena, engine->world);
        }
    }
    budget_use(NULL);
    return is_over;
}

bool script_was_killed(const struct script_engine *engine)
{
    return engine->killed_at[0] != '\0';
}

bool script_lacked_memory(const struct script_engine *engine)
{
    return engine->lacked_memory;
}

bool script_repeats_error(const struct script_engine *engine)
{
    return engine->repeats_error;
}
