/* lua_string.c -- see lua_string.h. */
#include "script/lua_string.h"

#include <ctype.h>
#include <lua5.1/lualib.h>
#include <stdbool.h>
#include <string.h>

#include "script/budget.h"
#include "script/lua_format.h"
#include "script/lua_number.h"
#include "script/lua_original.h"
#include "script/lua_pattern.h"

enum { SEARCHED_BYTES_A_STEP = 4 };

/* ---- Lua's own, behind a charge ---- */

static int charged_by_bytes(lua_State *lua)
{
    int results = lua_original_call(lua);
    budget_charge(lua, lua_objlen(lua, -1) / LUA_BYTES_READ_A_STEP);
    return results;
}

static int string_sub(lua_State *lua)
{
    lua_original_fix_integer(lua, 2);
    lua_original_fix_integer(lua, 3);
    int results = lua_original_call(lua);
    budget_charge(lua, lua_objlen(lua, -1) / LUA_BYTES_COPIED_A_STEP);
    return results;
}

static int string_byte(lua_State *lua)
{
    lua_original_fix_integer(lua, 2);
    lua_original_fix_integer(lua, 3);
    int results = lua_original_call(lua);
    budget_charge(lua, (uint64_t)results);
    return results;
}

static int string_char(lua_State *lua)
{
    int arguments = lua_gettop(lua);
    budget_charge(lua, (uint64_t)arguments);
    for (int i = 1; i <= arguments; i++) {
        lua_original_fix_integer(lua, i);
    }
    return lua_original_call(lua);
}

static int string_rep(lua_State *lua)
{
    size_t size;
    const char *text = luaL_checklstring(lua, 1, &size);
    int32_t times = lua_number_check_int32(lua, 2);
    size_t total = times > 0 ? size * (size_t)times : 0;
    char small[256];
    char *all = total <= sizeof(small) ? small : lua_newuserdata(lua, total);
    if (total > 0) {
        memcpy(all, text, size);
    }
    /* What is there already is copied behind itself. */
    for (size_t done = size; done < total;) {
        size_t more = done < total - done ? done : total - done;
        memcpy(all + done, all, more);
        done += more;
    }
    lua_pushlstring(lua, all, total);
    return 1;
}

/* ---- Finding ---- */

/* Where in a text of size bytes to begin, given as in string.sub: from 1, or from the end. */
static size_t offset_of(lua_State *lua, int argument, size_t size)
{
    if (lua_isnoneornil(lua, argument)) {
        return 0;
    }
    int64_t position = lua_number_to_int64(luaL_checknumber(lua, argument));
    int64_t offset = position < 0 ? position + (int64_t)size : position - 1;
    return offset < 0 ? 0 : offset > (int64_t)size ? size : (size_t)offset;
}

/* Passes over text in which the first wanted byte is rare, which is much cheaper than memmem.
 * Returns a place before which there is no match. */
static const char *skip_to_candidate(const char *from, const char *end, const char *wanted,
                                     size_t wanted_size)
{
    enum { SKIPPED_BYTES_A_STEP = 192, CANDIDATE_STEPS = 4, FREE_STEPS = 64 };
    const char *at = from;
    size_t steps = 0;
    while (steps <= FREE_STEPS + (size_t)(at - from) / SEARCHED_BYTES_A_STEP) {
        const char *next = memchr(at, wanted[0], (size_t)(end - at));
        at = next == NULL ? end : next;
        if ((size_t)(end - at) < wanted_size || memcmp(at, wanted, wanted_size) == 0) {
            break;
        }
        steps += CANDIDATE_STEPS + wanted_size / LUA_BYTES_COPIED_A_STEP;
        at++;
    }
    budget_meter(steps + (size_t)(at - from) / SKIPPED_BYTES_A_STEP);
    return at;
}

static int find_plain(lua_State *lua, const char *text, const char *from)
{
    size_t size = lua_objlen(lua, 1);
    size_t wanted_size;
    const char *wanted = lua_tolstring(lua, 2, &wanted_size);
    if (budget_current->is_calibrated && wanted_size > 0) {
        from = skip_to_candidate(from, text + size, wanted, wanted_size);
    }
    const char *found = memmem(from, (size_t)(text + size - from), wanted, wanted_size);
    const char *end = found == NULL ? text + size : found + wanted_size;
    budget_charge(lua, ((size_t)(end - from) + wanted_size) / LUA_BYTES_READ_A_STEP);
    budget_meter((size_t)(end - from) / SEARCHED_BYTES_A_STEP);
    if (found == NULL) {
        lua_pushnil(lua);
        return 1;
    }
    lua_pushinteger(lua, found - text + 1);
    lua_pushinteger(lua, end - text);
    return 2;
}

/* From a place on, or there alone when the pattern is bound to it. Into *end where the match ends;
 * NULL: there is none. */
static const char *search(struct lua_match *match, const char *from, const char *pattern,
                          const char **end)
{
    bool bound = *pattern == '^';
    for (;; from++) {
        *end = lua_match_at(match, from, pattern + bound);
        if (*end != NULL) {
            return from;
        }
        if (bound || from == match->end) {
            return NULL;
        }
    }
}

static int string_find(lua_State *lua)
{
    size_t size;
    const char *text = luaL_checklstring(lua, 1, &size);
    const char *pattern = luaL_checkstring(lua, 2);
    const char *from = text + offset_of(lua, 3, size);
    budget_meter(lua_objlen(lua, 2) / LUA_BYTES_COPIED_A_STEP);
    if (lua_toboolean(lua, 4) || strpbrk(pattern, "^$*+?.([%-") == NULL) {
        return find_plain(lua, text, from);
    }
    struct lua_match match;
    lua_match_init(&match, lua, text, size, pattern);
    const char *end;
    const char *begin = search(&match, from, pattern, &end);
    if (begin == NULL) {
        lua_pushnil(lua);
        return 1;
    }
    lua_pushinteger(lua, begin - text + 1);
    lua_pushinteger(lua, end - text);
    return 2 + lua_match_push_all(&match, NULL, NULL);
}

static int string_match(lua_State *lua)
{
    size_t size;
    const char *text = luaL_checklstring(lua, 1, &size);
    const char *pattern = luaL_checkstring(lua, 2);
    const char *from = text + offset_of(lua, 3, size);
    struct lua_match match;
    lua_match_init(&match, lua, text, size, pattern);
    const char *end;
    const char *begin = search(&match, from, pattern, &end);
    if (begin == NULL) {
        lua_pushnil(lua);
        return 1;
    }
    return lua_match_push_all(&match, begin, end);
}

/* The iterator of gmatch; its upvalues: text, pattern, and the offset to go on from. Here ^ is a
 * character like others. */
static int next_match(lua_State *lua)
{
    size_t size;
    const char *text = lua_tolstring(lua, lua_upvalueindex(1), &size);
    const char *pattern = lua_tostring(lua, lua_upvalueindex(2));
    struct lua_match match;
    lua_match_init(&match, lua, text, size, pattern);
    for (const char *from = text + lua_tointeger(lua, lua_upvalueindex(3)); from <= match.end;
         from++) {
        const char *end = lua_match_at(&match, from, pattern);
        if (end != NULL) {
            lua_pushinteger(lua, end - text + (end == from));
            lua_replace(lua, lua_upvalueindex(3));
            return lua_match_push_all(&match, from, end);
        }
    }
    return 0;
}

static int string_gmatch(lua_State *lua)
{
    luaL_checkstring(lua, 1);
    luaL_checkstring(lua, 2);
    lua_settop(lua, 2);
    lua_pushinteger(lua, 0);
    lua_pushcclosure(lua, next_match, 3);
    return 1;
}

/* ---- Replacing ---- */

/* The third argument as a text, in which %0 to %9 stand for the match and its captures. */
static void add_text(struct lua_match *match, luaL_Buffer *result, const char *begin,
                     const char *end)
{
    size_t size;
    const char *text = lua_tolstring(match->lua, 3, &size);
    budget_charge(match->lua, size / LUA_BYTES_READ_A_STEP);
    for (size_t i = 0; i < size; i++) {
        if (text[i] != '%') {
            luaL_addchar(result, text[i]);
            continue;
        }
        i++; /* behind a last % there is Lua's zero */
        if (text[i] == '0') {
            budget_meter(1 + (size_t)(end - begin) / SEARCHED_BYTES_A_STEP);
            luaL_addlstring(result, begin, (size_t)(end - begin));
        } else if (isdigit((unsigned char)text[i])) {
            budget_meter(2);
            lua_match_push(match, (uint32_t)(text[i] - '1'), begin, end);
            luaL_addvalue(result);
        } else {
            luaL_addchar(result, text[i]);
        }
    }
}

/* What a table or a function has for the match; the match itself when that is nil or false. */
static void add_value(struct lua_match *match, luaL_Buffer *result, const char *begin,
                      const char *end)
{
    lua_State *lua = match->lua;
    if (lua_istable(lua, 3)) {
        lua_match_push(match, 0, begin, end);
        lua_gettable(lua, 3);
    } else {
        lua_pushvalue(lua, 3);
        lua_call(lua, lua_match_push_all(match, begin, end), 1);
    }
    if (!lua_toboolean(lua, -1)) {
        lua_pop(lua, 1);
        lua_pushlstring(lua, begin, (size_t)(end - begin));
    } else if (!lua_isstring(lua, -1)) {
        luaL_error(lua, "invalid replacement value (a %s)", luaL_typename(lua, -1));
    }
    luaL_addvalue(result);
}

static int string_gsub(lua_State *lua)
{
    size_t size;
    const char *text = luaL_checklstring(lua, 1, &size);
    const char *pattern = luaL_checkstring(lua, 2);
    bool by_text = lua_isstring(lua, 3);
    int64_t times_max =
        lua_isnoneornil(lua, 4) ? (int64_t)size + 1 : lua_number_check_int32(lua, 4);
    luaL_argcheck(lua, by_text || lua_istable(lua, 3) || lua_isfunction(lua, 3), 3,
                  "string/function/table expected");
    bool bound = *pattern == '^';
    struct lua_match match;
    lua_match_init(&match, lua, text, size, pattern);
    luaL_Buffer result;
    luaL_buffinit(lua, &result);
    const char *at = text;
    int64_t times = 0;
    while (times < times_max) {
        const char *end = lua_match_at(&match, at, pattern + bound);
        if (end != NULL) {
            times++;
            (by_text ? add_text : add_value)(&match, &result, at, end);
        }
        if (end != NULL && end > at) {
            at = end;
        } else if (at < match.end) {
            luaL_addchar(&result, *at++);
        } else {
            break;
        }
        if (bound) {
            break;
        }
    }
    luaL_addlstring(&result, at, (size_t)(match.end - at));
    budget_charge(lua, (size_t)(match.end - at) / LUA_BYTES_READ_A_STEP);
    luaL_pushresult(&result);
    lua_pushinteger(lua, times);
    return 2;
}

/* ---- The library ---- */

static const luaL_Reg own[] = {
    {"find", string_find},     {"format", lua_format}, {"gfind", string_gmatch},
    {"gmatch", string_gmatch}, {"gsub", string_gsub},  {"match", string_match},
    {"rep", string_rep},       {NULL, NULL},
};

static const luaL_Reg behind_charge[] = {
    {"byte", string_byte},         {"char", string_char},
    {"dump", charged_by_bytes},    {"lower", charged_by_bytes},
    {"reverse", charged_by_bytes}, {"sub", string_sub},
    {"upper", charged_by_bytes},   {NULL, NULL},
};

int lua_string_open(lua_State *lua)
{
    lua_pushcfunction(lua, luaopen_string);
    lua_call(lua, 0, 1);
    luaL_register(lua, NULL, own);
    lua_getfield(lua, -1, "gmatch");
    lua_setfield(lua, -2, "gfind");
    for (const luaL_Reg *function = behind_charge; function->name != NULL; function++) {
        lua_original_replace(lua, function->name, function->func);
    }
    return 1;
}
