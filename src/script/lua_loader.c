/* lua_loader.c -- see lua_loader.h. */
#include "script/lua_loader.h"

#include <ctype.h>
#include <lua5.1/lauxlib.h>
#include <stdbool.h>
#include <string.h>

#include "script/budget.h"
#include "script/lua_layout.h"

enum {
    STEPS_A_TEXT = 128,
    STEPS_A_BYTE = 8,
    /* Of the parser's walks from one jump to the next. */
    JUMPS_A_STEP = 4,
    BYTECODE_MARK = 27,
    /* Where load keeps the text that its function gave. */
    TEXT_SLOT = 3,
};

struct text {
    const char *bytes; /* NULL: comes from the function that is the first argument */
    size_t size;
    size_t collect_at_bytes; /* of the collector, before it was stopped */
    bool marked; /* a space went before the text, so that it is not taken for bytecode */
};

/* ---- What it costs ---- */

/* Whether the parser makes a jump for a word, and goes along all before it. */
static bool is_jump(const char *word, size_t size)
{
    static const char *const jumps[] = {"and", "or", "else", "elseif", "break"};
    for (size_t i = 0; i < sizeof(jumps) / sizeof(jumps[0]); i++) {
        if (size == strlen(jumps[i]) && memcmp(word, jumps[i], size) == 0) {
            return true;
        }
    }
    return false;
}

/* The jumps of a text may all be in one list, each of which is added at its end. */
static uint64_t steps_for(const char *text, size_t size)
{
    uint64_t jumps = 0;
    size_t begin = 0;
    for (size_t i = 0; i <= size; i++) {
        if (i == size || !(isalnum((unsigned char)text[i]) || text[i] == '_')) {
            jumps += i > begin && is_jump(text + begin, i - begin);
            begin = i + 1;
        }
    }
    return size * STEPS_A_BYTE + jumps * jumps / JUMPS_A_STEP;
}

/* Below LEVEL_BUDGETS the collector restarts after each text, so scripts could make it go through
 * all memory again and again. From that level on it continues where it was. */
static void begin_parsing(lua_State *lua, struct text *text)
{
    budget_charge(lua, steps_for(text->bytes, text->size) +
                           (budget_current->is_metered ? STEPS_A_TEXT
                                                       : (uint64_t)lua_gc(lua, LUA_GCCOUNT, 0)));
    text->collect_at_bytes = core_thread_of(lua)->shared->collect_at_bytes;
    lua_gc(lua, LUA_GCSTOP, 0);
}

static void end_parsing(lua_State *lua, const struct text *text)
{
    if (budget_current->is_metered) {
        core_thread_of(lua)->shared->collect_at_bytes = text->collect_at_bytes;
    } else {
        lua_gc(lua, LUA_GCRESTART, 0);
    }
}

/* ---- Reading ---- */

/* All that the function gives until it gives nothing. */
static void gather(lua_State *lua, struct text *text)
{
    luaL_Buffer pieces;
    luaL_buffinit(lua, &pieces);
    for (;;) {
        lua_pushvalue(lua, 1);
        lua_call(lua, 0, 1);
        if (lua_isnil(lua, -1)) {
            break;
        }
        if (!lua_isstring(lua, -1)) {
            luaL_error(lua, "reader function must return a string");
        }
        size_t size;
        (void)lua_tolstring(lua, -1, &size);
        if (size == 0) {
            break;
        }
        luaL_addvalue(&pieces);
    }
    lua_pop(lua, 1);
    luaL_pushresult(&pieces);
    lua_replace(lua, TEXT_SLOT);
    text->bytes = lua_tolstring(lua, TEXT_SLOT, &text->size);
}

/* A lua_Reader. Lua asks for the first piece before its parser begins, so the function can run
 * then, and its errors go where they went with Lua's own load. */
static const char *read_text(lua_State *lua, void *context, size_t *size)
{
    struct text *text = context;
    if (text->bytes == NULL) {
        gather(lua, text);
        begin_parsing(lua, text);
    }
    if (text->size > 0 && text->bytes[0] == BYTECODE_MARK && !text->marked) {
        text->marked = true;
        *size = 1;
        return " ";
    }
    *size = text->size;
    text->size = 0;
    return text->bytes;
}

static int load(lua_State *lua, struct text *text, const char *name)
{
    int status = lua_load(lua, read_text, text, name);
    if (text->bytes != NULL) { /* else the function failed, and nothing was parsed */
        end_parsing(lua, text);
    }
    return status;
}

int lua_loader_load(lua_State *lua, const char *text, size_t size, const char *name)
{
    struct text whole = {.bytes = text, .size = size};
    begin_parsing(lua, &whole);
    return load(lua, &whole, name);
}

/* ---- Lua's functions ---- */

static int answer(lua_State *lua, int status)
{
    if (status == 0) {
        return 1;
    }
    lua_pushnil(lua);
    lua_insert(lua, -2);
    return 2;
}

int lua_loader_function(lua_State *lua)
{
    luaL_checktype(lua, 1, LUA_TFUNCTION);
    const char *name = luaL_optstring(lua, 2, "=(load)");
    lua_settop(lua, TEXT_SLOT);
    struct text text = {.bytes = NULL};
    return answer(lua, load(lua, &text, name));
}

int lua_loader_string(lua_State *lua)
{
    size_t size;
    const char *text = luaL_checklstring(lua, 1, &size);
    const char *name = luaL_optstring(lua, 2, text);
    return answer(lua, lua_loader_load(lua, text, size, name));
}
