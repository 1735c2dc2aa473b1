/* lua_reply.c -- see lua_reply.h. */
#include "script/lua_reply.h"

#include <lua5.1/lauxlib.h>
#include <string.h>

#include "base/assert.h"
#include "script/budget.h"
#include "wire/reply_reader.h"

enum { STEPS_AN_ELEMENT = 4, BYTES_READ_A_STEP = 8 };

static void push_text(lua_State *lua, struct slice text)
{
    lua_pushlstring(lua, text.size == 0 ? "" : (const char *)text.bytes, text.size);
}

/* Gives the table below the top a field with the value on top. */
static void name_field(lua_State *lua, const char *name)
{
    lua_setfield(lua, -2, name);
}

static bool is_break(uint8_t byte)
{
    return byte == '\r' || byte == '\n';
}

struct slice lua_reply_trim(struct slice text)
{
    while (text.size > 0 && is_break(text.bytes[text.size - 1])) {
        text.size--;
    }
    return text;
}

static struct slice without_breaks_around(struct slice text)
{
    while (text.size > 0 && is_break(text.bytes[0])) {
        text = slice_of(text.bytes + 1, text.size - 1);
    }
    return lua_reply_trim(text);
}

void lua_reply_push_error(lua_State *lua, struct slice text)
{
    budget_meter(text.size / BYTES_READ_A_STEP);
    lua_createtable(lua, 0, 1);
    struct slice code = SLICE_LITERAL("ERR ");
    if (text.size > 0 && text.bytes[0] == '-') {
        text = slice_of(text.bytes + 1, text.size - 1);
        const uint8_t *blank = text.size == 0 ? NULL : memchr(text.bytes, ' ', text.size);
        if (blank != NULL) {
            code = slice_of(text.bytes, (size_t)(blank - text.bytes) + 1);
            text = slice_of(blank + 1, text.size - code.size);
        }
    }
    push_text(lua, code);
    push_text(lua, without_breaks_around(text));
    lua_concat(lua, 2);
    name_field(lua, "err");
}

int lua_reply_raise(lua_State *lua, const char *text)
{
    lua_reply_push_error(lua, slice_of_string(text));
    return lua_error(lua);
}

static void push_element(lua_State *lua, struct slice *bytes, enum reply_protocol protocol);

/* Tables of elements begin empty and grow as in Redis: the order of pairs(), and the length of a
 * table with nil in it, go by that. */
static void push_array(lua_State *lua, struct slice *bytes, uint64_t count,
                       enum reply_protocol protocol)
{
    lua_newtable(lua);
    for (uint64_t i = 1; i <= count; i++) {
        push_element(lua, bytes, protocol);
        lua_rawseti(lua, -2, (int)i);
    }
}

/* {map={...}}, or {set={member=true, ...}}. */
static void push_named(lua_State *lua, struct slice *bytes, const struct reply_element *element,
                       enum reply_protocol protocol)
{
    bool is_map = element->kind == REPLY_KIND_MAP;
    uint64_t count = is_map ? element->count / 2 : element->count;
    lua_createtable(lua, 0, 1);
    lua_newtable(lua);
    for (uint64_t i = 0; i < count; i++) {
        push_element(lua, bytes, protocol);
        if (is_map) {
            push_element(lua, bytes, protocol);
        } else {
            lua_pushboolean(lua, 1);
        }
        if (lua_isnil(lua, -2)) {
            lua_pop(lua, 2); /* nil is no key */
        } else {
            lua_rawset(lua, -3);
        }
    }
    name_field(lua, is_map ? "map" : "set");
}

/* A table with one field. */
static void push_single(lua_State *lua, const char *name, struct slice text)
{
    lua_createtable(lua, 0, 1);
    push_text(lua, text);
    name_field(lua, name);
}

static void push_error_reply(lua_State *lua, struct slice text)
{
    lua_createtable(lua, 0, 2);
    push_text(lua, text);
    name_field(lua, "err");
    lua_pushboolean(lua, 1);
    name_field(lua, LUA_REPLY_COUNTED);
}

static void push_double(lua_State *lua, struct slice text)
{
    lua_createtable(lua, 0, 1);
    push_text(lua, text);
    lua_pushnumber(lua, lua_tonumber(lua, -1));
    lua_remove(lua, -2);
    name_field(lua, "double");
}

static void push_verbatim(lua_State *lua, struct slice text)
{
    lua_createtable(lua, 0, 1);
    lua_createtable(lua, 0, 2);
    push_text(lua, text);
    name_field(lua, "string");
    lua_pushliteral(lua, "txt");
    name_field(lua, "format");
    name_field(lua, "verbatim_string");
}

static void push_element(lua_State *lua, struct slice *bytes, enum reply_protocol protocol)
{
    struct reply_element element;
    size_t consumed;
    enum parse result = reply_read(*bytes, &element, &consumed);
    ASSERT(result == PARSE_DONE); /* our own commands wrote it */
    *bytes = slice_of(bytes->bytes + consumed, bytes->size - consumed);
    budget_meter(STEPS_AN_ELEMENT);
    luaL_checkstack(lua, 4, "reply too deep");
    switch (element.kind) {
    case REPLY_KIND_STATUS:
        push_single(lua, "ok", element.text);
        return;
    case REPLY_KIND_ERROR:
        push_error_reply(lua, element.text);
        return;
    case REPLY_KIND_INTEGER:
        lua_pushnumber(lua, (lua_Number)element.integer);
        return;
    case REPLY_KIND_BULK:
        push_text(lua, element.text);
        return;
    case REPLY_KIND_NULL:
        if (protocol == REPLY_RESP3) {
            lua_pushnil(lua);
        } else {
            lua_pushboolean(lua, 0);
        }
        return;
    case REPLY_KIND_DOUBLE:
        push_double(lua, element.text);
        return;
    case REPLY_KIND_BOOLEAN:
        lua_pushboolean(lua, element.integer != 0);
        return;
    case REPLY_KIND_VERBATIM:
        push_verbatim(lua, element.text);
        return;
    case REPLY_KIND_BIG_NUMBER:
        push_single(lua, "big_number", element.text);
        return;
    case REPLY_KIND_ARRAY:
    case REPLY_KIND_PUSH:
        push_array(lua, bytes, element.count, protocol);
        return;
    case REPLY_KIND_MAP:
    case REPLY_KIND_SET:
        push_named(lua, bytes, &element, protocol);
        return;
    }
}

void lua_reply_push(lua_State *lua, struct slice bytes, enum reply_protocol protocol)
{
    push_element(lua, &bytes, protocol);
}
