/* lua_msgpack_pack.c -- Lua's values to MessagePack. */
#include <lua5.1/lauxlib.h>
#include <math.h>
#include <stdbool.h>
#include <string.h>

#include "script/budget.h"
#include "script/lua_bytes.h"
#include "script/lua_msgpack_internal.h"
#include "script/lua_number.h"

enum { NESTING_MAX = 16 };

/* A type and a number of 2^order bytes, the highest first. */
static void put(struct lua_bytes *out, uint32_t type, uint64_t number, uint32_t order)
{
    uint32_t size = 1U << order;
    uint8_t *bytes = lua_bytes_extend(out, 1 + size);
    bytes[0] = (uint8_t)type;
    for (uint32_t i = 0; i < size; i++) {
        bytes[size - i] = (uint8_t)(number >> 8 * i);
    }
}

static void put_integer(struct lua_bytes *out, int64_t number)
{
    if (number >= -32 && number <= INT8_MAX) {
        lua_bytes_append_byte(out, (uint8_t)number);
        return;
    }
    /* Bits that tell the number: those of negative ones without the sign. */
    uint32_t order = 0;
    uint64_t rest = number < 0 ? ~(uint64_t)number << 1 : (uint64_t)number;
    while (order < 3 && rest >> (8U << order) != 0) {
        order++;
    }
    put(out, (number < 0 ? TYPE_INT8 : TYPE_UINT8) + order, (uint64_t)number, order);
}

static void put_number(struct lua_bytes *out, lua_Number number)
{
    int64_t whole = lua_number_to_int64(number);
    if ((lua_Number)whole == number) {
        put_integer(out, whole);
        return;
    }
    number = lua_number_normalize(number);
    float rounded = (float)number;
    if ((lua_Number)rounded == number) {
        uint32_t bits;
        memcpy(&bits, &rounded, sizeof(bits));
        put(out, TYPE_FLOAT, bits, 2);
    } else {
        uint64_t bits;
        memcpy(&bits, &number, sizeof(bits));
        put(out, TYPE_DOUBLE, bits, 3);
    }
}

static void put_string(struct lua_bytes *out, const char *string, size_t size)
{
    if (size <= SMALL_STRING_MAX) {
        lua_bytes_append_byte(out, (uint8_t)(SMALL_STRING | size));
    } else if (size <= UINT8_MAX) {
        put(out, TYPE_STRING8, size, 0);
    } else if (size <= UINT16_MAX) {
        put(out, TYPE_STRING16, size, 1);
    } else {
        put(out, TYPE_STRING32, size, 2);
    }
    lua_bytes_append(out, string, size);
}

/* The types of an array and of a map follow each other with 16 and 32 bits. */
static void put_count(struct lua_bytes *out, uint32_t small, uint32_t type16, size_t count)
{
    if (count <= SMALL_COUNT_MAX) {
        lua_bytes_append_byte(out, (uint8_t)(small | count));
    } else if (count <= UINT16_MAX) {
        put(out, type16, count, 1);
    } else {
        put(out, type16 + 1, count, 2);
    }
}

/* Counts the fields of the table on top; returns whether their keys are 1 to that count. */
static bool count_fields(lua_State *lua, size_t *out)
{
    size_t count = 0;
    lua_Number highest = 0;
    bool is_array = true;
    lua_pushnil(lua);
    while (lua_next(lua, -2) != 0) {
        budget_charge(lua, 1);
        count++;
        lua_pop(lua, 1);
        if (is_array && lua_type(lua, -1) == LUA_TNUMBER) {
            lua_Number key = lua_tonumber(lua, -1);
            is_array = key > 0 && floor(key) == key;
            highest = key > highest ? key : highest;
        } else {
            is_array = false;
        }
    }
    *out = count;
    return is_array && highest == (lua_Number)count;
}

static void put_value(lua_State *lua, struct lua_bytes *out, uint32_t nesting);

/* The table on top. */
static void put_table(lua_State *lua, struct lua_bytes *out, uint32_t nesting)
{
    size_t count;
    if (count_fields(lua, &count)) {
        put_count(out, SMALL_ARRAY, TYPE_ARRAY16, count);
        for (size_t i = 1; i <= count; i++) {
            lua_rawgeti(lua, -1, (int)i);
            put_value(lua, out, nesting + 1);
        }
        return;
    }
    put_count(out, SMALL_MAP, TYPE_MAP16, count);
    lua_pushnil(lua);
    while (lua_next(lua, -2) != 0) {
        lua_pushvalue(lua, -2);
        put_value(lua, out, nesting + 1);
        put_value(lua, out, nesting + 1);
    }
}

/* Takes the value on top off the stack. */
static void put_value(lua_State *lua, struct lua_bytes *out, uint32_t nesting)
{
    budget_charge(lua, 1);
    budget_meter(1);
    luaL_checkstack(lua, 4, "in function mp_pack");
    switch (lua_type(lua, -1)) {
    case LUA_TSTRING: {
        size_t size;
        const char *string = lua_tolstring(lua, -1, &size);
        put_string(out, string, size);
        break;
    }
    case LUA_TNUMBER:
        put_number(out, lua_tonumber(lua, -1));
        break;
    case LUA_TBOOLEAN:
        lua_bytes_append_byte(out, lua_toboolean(lua, -1) ? TYPE_TRUE : TYPE_FALSE);
        break;
    case LUA_TTABLE:
        if (nesting < NESTING_MAX) {
            put_table(lua, out, nesting);
            break;
        }
        lua_bytes_append_byte(out, TYPE_NIL);
        break;
    default:
        lua_bytes_append_byte(out, TYPE_NIL);
        break;
    }
    lua_pop(lua, 1);
}

int lua_msgpack_pack(lua_State *lua)
{
    int count = lua_gettop(lua);
    luaL_argcheck(lua, count > 0, 0, "MessagePack pack needs input.");
    luaL_argcheck(lua, lua_checkstack(lua, count), 0, "Too many arguments for MessagePack pack.");
    struct lua_bytes out;
    lua_bytes_init(&out, lua);
    for (int i = 1; i <= count; i++) {
        lua_pushvalue(lua, i);
        put_value(lua, &out, 0);
    }
    lua_bytes_push(&out);
    return 1;
}
