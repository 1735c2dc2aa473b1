/* debugger_text.c -- see debugger_text.h. */
#include "script/debugger_text.h"

#include <inttypes.h>
#include <lua5.1/lauxlib.h>
#include <stdbool.h>
#include <stdint.h>

#include "base/assert.h"
#include "base/quote.h"
#include "wire/reply_reader.h"

/* Tables in tables; one that contains itself ends here. Each takes up to three places of Lua's
 * stack: a key, its value, and another key while is_list looks. */
enum { DEPTH_MAX = 10 };

/* ---- Values ---- */

struct writer {
    struct buf *out;
    lua_State *lua;
    size_t bytes_max;
};

static void write_value(const struct writer *writer, int index, uint32_t depth);

/* Whether a table's keys are 1, 2, 3 and so on, in the order in which Lua goes through them. */
static bool is_list(lua_State *lua, int table)
{
    lua_Number expected = 1;
    lua_pushnil(lua);
    while (lua_next(lua, table) != 0) {
        lua_pop(lua, 1);
        if (lua_type(lua, -1) != LUA_TNUMBER || lua_tonumber(lua, -1) != expected) {
            lua_pop(lua, 1);
            return false;
        }
        expected++;
    }
    return true;
}

static void write_table(const struct writer *writer, int table, uint32_t depth)
{
    lua_State *lua = writer->lua;
    bool has_keys = !is_list(lua, table);
    const char *separator = "";
    buf_append_byte(writer->out, '{');
    lua_pushnil(lua);
    while (lua_next(lua, table) != 0) {
        int value = lua_gettop(lua);
        buf_append_format(writer->out, "%s", separator);
        if (has_keys) {
            buf_append_byte(writer->out, '[');
            write_value(writer, value - 1, depth + 1);
            buf_append_format(writer->out, "]=");
        }
        write_value(writer, value, depth + 1);
        separator = "; ";
        lua_pop(lua, 1);
        if (buf_size(writer->out) > writer->bytes_max) {
            lua_pop(lua, 1);
            break;
        }
    }
    buf_append_byte(writer->out, '}');
}

/* As tostring shows addresses: their lower halves. */
static void write_address(const struct writer *writer, int index, const char *type)
{
    buf_append_format(writer->out, "\"%s@0x%08" PRIx32 "\"", type,
                      (uint32_t)(uintptr_t)lua_topointer(writer->lua, index));
}

static void write_value(const struct writer *writer, int index, uint32_t depth)
{
    lua_State *lua = writer->lua;
    size_t size;
    const char *text;
    if (depth == DEPTH_MAX) {
        buf_append_format(writer->out, "<max recursion level reached! Nested table?>");
        return;
    }
    switch (lua_type(lua, index)) {
    case LUA_TSTRING:
        text = lua_tolstring(lua, index, &size);
        quote_append(writer->out,
                     slice_of(text, size < writer->bytes_max ? size : writer->bytes_max));
        return;
    case LUA_TBOOLEAN:
        buf_append_format(writer->out, lua_toboolean(lua, index) ? "true" : "false");
        return;
    case LUA_TNUMBER:
        buf_append_format(writer->out, "%g", lua_tonumber(lua, index));
        return;
    case LUA_TNIL:
        buf_append_format(writer->out, "nil");
        return;
    case LUA_TTABLE:
        write_table(writer, index, depth);
        return;
    case LUA_TLIGHTUSERDATA: /* there is no other than cjson.null */
        buf_append_format(writer->out, "\"light-userdata@(nil)\"");
        return;
    default:
        write_address(writer, index, luaL_typename(lua, index));
        return;
    }
}

void debugger_text_value(struct buf *out, lua_State *lua, int index, size_t bytes_max)
{
    const struct writer writer = {out, lua, bytes_max};
    write_value(&writer, index < 0 ? lua_gettop(lua) + 1 + index : index, 0);
}

/* ---- Replies ---- */

/* Its elements between two marks. Of a map, every other one is a value. */
static void write_elements(struct buf *out, struct slice *bytes, uint64_t count, bool is_map);

static void write_element(struct buf *out, struct slice *bytes)
{
    struct reply_element element;
    size_t consumed;
    const uint8_t *mark = bytes->bytes;
    enum parse result = reply_read(*bytes, &element, &consumed);
    ASSERT(result == PARSE_DONE); /* our own commands wrote it */
    *bytes = slice_of(bytes->bytes + consumed, bytes->size - consumed);
    switch (element.kind) {
    case REPLY_KIND_STATUS:
    case REPLY_KIND_ERROR:
        quote_append(out, slice_of(mark, element.text.size + 1));
        return;
    case REPLY_KIND_INTEGER:
        buf_append_format(out, "%" PRId64, element.integer);
        return;
    case REPLY_KIND_BULK:
    case REPLY_KIND_VERBATIM:
        quote_append(out, element.text);
        return;
    case REPLY_KIND_NULL:
        buf_append_format(out, *mark == '_' ? "(null)" : "NULL");
        return;
    case REPLY_KIND_DOUBLE:
        buf_append_format(out, "(double) %.*s", (int)element.text.size,
                          (const char *)element.text.bytes);
        return;
    case REPLY_KIND_BOOLEAN:
        buf_append_format(out, element.integer != 0 ? "#true" : "#false");
        return;
    case REPLY_KIND_BIG_NUMBER:
        buf_append_slice(out, element.text);
        return;
    case REPLY_KIND_ARRAY:
    case REPLY_KIND_PUSH:
        buf_append_byte(out, '[');
        write_elements(out, bytes, element.count, false);
        buf_append_byte(out, ']');
        return;
    case REPLY_KIND_SET:
        buf_append_format(out, "~(");
        write_elements(out, bytes, element.count, false);
        buf_append_byte(out, ')');
        return;
    case REPLY_KIND_MAP:
        buf_append_byte(out, '{');
        write_elements(out, bytes, element.count, true);
        buf_append_byte(out, '}');
        return;
    }
}

static void write_elements(struct buf *out, struct slice *bytes, uint64_t count, bool is_map)
{
    for (uint64_t i = 0; i < count; i++) {
        if (i > 0) {
            buf_append_format(out, is_map && i % 2 == 1 ? " => " : ",");
        }
        write_element(out, bytes);
    }
}

void debugger_text_reply(struct buf *out, struct slice reply)
{
    write_element(out, &reply);
}
