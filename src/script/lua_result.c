/* lua_result.c -- see lua_result.h. */
#include "script/lua_result.h"

#include <stdio.h>

#include "script/budget.h"
#include "script/lua_layout.h"
#include "script/lua_number.h"
#include "script/lua_reply.h"

enum {
    /* Tables in tables of an answer; a table that contains itself ends here. */
    DEPTH_MAX = 1000,
    /* What a value counts for besides its text: about its header in either protocol. */
    VALUE_BYTES = 16,
    STEPS_A_VALUE = 4,
    STEPS_A_LOOKUP = 8,       /* of the fields that give a table a type */
    BYTES_COPIED_A_STEP = 16, /* to memory that is new to the process */
    BYTES_MOVED_A_STEP = 128,
    BYTES_READ_A_STEP = 4,
};

#define TOO_DEEP "ERR reached lua stack limit"

struct writer {
    lua_State *lua;
    struct reply *reply;
    bool has_types;
    uint64_t bytes; /* counted toward LUA_RESULT_BYTES_MAX */
};

static struct slice text_at(lua_State *lua, int index)
{
    size_t size;
    const char *text = lua_tolstring(lua, index, &size);
    return slice_of(text, size);
}

/* Pushes a field of the table on top, without asking its metatable; true when it is of the type,
 * else it is popped again. */
static bool take_field(lua_State *lua, const char *name, int type)
{
    lua_pushstring(lua, name);
    lua_rawget(lua, -2);
    bool is_wanted = lua_type(lua, -1) == type;
    if (!is_wanted) {
        lua_pop(lua, 1);
    }
    return is_wanted;
}

static void write_value(struct writer *writer, uint32_t depth);

static bool is_too_large(const struct writer *writer)
{
    return writer->bytes > LUA_RESULT_BYTES_MAX && budget_current->is_metered;
}

/* Counts a value with a text of this size. Returns whether to append it to the reply: a reply that
 * is cut gets only the outermost value, so that it still shows whether the script failed. */
static bool admit(struct writer *writer, size_t size)
{
    struct reply *reply = writer->reply;
    if (!budget_current->is_metered) {
        return true;
    }
    const bool is_outermost = writer->bytes == 0;
    writer->bytes += VALUE_BYTES + size;
    budget_meter(STEPS_A_VALUE + size / BYTES_COPIED_A_STEP);
    if (is_too_large(writer)) {
        return false;
    }
    if (reply->bytes_max != 0 && buf_size(reply->out) + size > reply->bytes_max && !is_outermost) {
        reply->is_cut = true;
    }
    return !reply->is_cut || is_outermost;
}

/* An array, map or set whose header is inserted when its elements are counted. */
struct aggregate {
    bool is_admitted;
    size_t begin;
    uint64_t bytes_before;
    uint64_t count;
};

static struct aggregate begin_aggregate(struct writer *writer)
{
    bool is_admitted = admit(writer, 0);
    return (struct aggregate){is_admitted, reply_deferred_begin(writer->reply), writer->bytes, 0};
}

static void end_aggregate(struct writer *writer, const struct aggregate *aggregate,
                          void (*insert_header)(struct reply *, size_t, uint64_t))
{
    if (is_too_large(writer)) {
        return;
    }
    budget_meter((writer->bytes - aggregate->bytes_before) / BYTES_MOVED_A_STEP);
    if (aggregate->is_admitted) {
        insert_header(writer->reply, aggregate->begin, aggregate->count);
    }
}

static void write_without_breaks(struct reply *reply, struct slice text)
{
    uint8_t *to = buf_reserve(reply->out, text.size);
    for (size_t i = 0; i < text.size; i++) {
        to[i] = text.bytes[i] == '\r' || text.bytes[i] == '\n' ? ' ' : text.bytes[i];
    }
    buf_commit(reply->out, text.size);
    buf_append_slice(reply->out, SLICE_LITERAL("\r\n"));
}

/* A status, an error or a big number, for which RESP2 has no type. */
static void write_line(struct writer *writer, char type, struct slice text)
{
    struct reply *reply = writer->reply;
    budget_meter(text.size / BYTES_READ_A_STEP);
    text = type == '-' ? lua_reply_trim(text) : text;
    if (!admit(writer, text.size)) {
        return;
    }
    text.size = reply->is_cut ? 0 : text.size;
    if (type == '(' && reply->protocol != REPLY_RESP3) {
        buf_append_format(reply->out, "$%zu\r\n", text.size);
    } else {
        buf_append_byte(reply->out, (uint8_t)type);
    }
    write_without_breaks(reply, text);
}

/* A status or an error, on top of the stack: as in Redis it ends at the first NUL. */
static struct slice message_of(lua_State *lua)
{
    return slice_of_string(lua_tostring(lua, -1));
}

/* Like lua_next for the table below the top, but it ends early when the result is too large. */
static bool next_field(const struct writer *writer)
{
    if (is_too_large(writer)) {
        lua_pop(writer->lua, 1);
        return false;
    }
    return lua_next(writer->lua, -2) != 0;
}

static void write_map(struct writer *writer, uint32_t depth)
{
    lua_State *lua = writer->lua;
    struct aggregate aggregate = begin_aggregate(writer);
    lua_pushnil(lua);
    while (next_field(writer)) {
        budget_charge(lua, 1);
        lua_pushvalue(lua, -2);
        write_value(writer, depth);
        write_value(writer, depth);
        aggregate.count++;
    }
    end_aggregate(writer, &aggregate, reply_deferred_map);
}

static void write_set(struct writer *writer, uint32_t depth)
{
    lua_State *lua = writer->lua;
    struct aggregate aggregate = begin_aggregate(writer);
    lua_pushnil(lua);
    while (next_field(writer)) {
        budget_charge(lua, 1);
        lua_pop(lua, 1);
        lua_pushvalue(lua, -1);
        write_value(writer, depth);
        aggregate.count++;
    }
    end_aggregate(writer, &aggregate, reply_deferred_set);
}

/* Up to the first nil. */
static void write_array(struct writer *writer, uint32_t depth)
{
    lua_State *lua = writer->lua;
    struct aggregate aggregate = begin_aggregate(writer);
    while (!is_too_large(writer)) {
        budget_charge(lua, 1);
        lua_rawgeti(lua, -1, (int)aggregate.count + 1);
        if (lua_isnil(lua, -1)) {
            lua_pop(lua, 1);
            break;
        }
        write_value(writer, depth);
        aggregate.count++;
    }
    end_aggregate(writer, &aggregate, reply_deferred_array);
}

static bool write_verbatim(struct writer *writer)
{
    lua_State *lua = writer->lua;
    bool is_written = false;
    if (take_field(lua, "format", LUA_TSTRING)) {
        char letters[4];
        (void)snprintf(letters, sizeof(letters), "%-3.3s", lua_tostring(lua, -1));
        lua_insert(lua, -2);
        if (take_field(lua, "string", LUA_TSTRING)) {
            const struct slice text = text_at(lua, -1);
            if (admit(writer, text.size)) {
                reply_verbatim(writer->reply, letters,
                               writer->reply->is_cut ? slice_of("", 0) : text);
            }
            lua_pop(lua, 1);
            is_written = true;
        }
        lua_remove(lua, -2);
    }
    return is_written;
}

static void write_double(struct writer *writer, lua_Number number)
{
    budget_meter(lua_number_format_steps(number));
    if (admit(writer, VALUE_BYTES)) {
        (budget_current->has_short_doubles ? reply_short_double : reply_double)(writer->reply,
                                                                                number);
    }
}

/* Whether the table on top is a plain array, in which no field needs to be looked up. */
static bool has_no_fields(lua_State *lua)
{
    const struct core_table *table = lua_topointer(lua, -1);
    return table->nodes_log2 == 0 && table->nodes[0].value.type == LUA_TNIL;
}

/* A table with one of these fields stands for what Lua has no type for. The table stays on top. */
static bool write_typed(struct writer *writer, uint32_t depth)
{
    lua_State *lua = writer->lua;
    if (budget_current->is_metered && has_no_fields(lua)) {
        return false;
    }
    budget_meter(STEPS_A_LOOKUP);
    if (take_field(lua, "err", LUA_TSTRING)) {
        write_line(writer, '-', message_of(lua));
    } else if (take_field(lua, "ok", LUA_TSTRING)) {
        write_line(writer, '+', message_of(lua));
    } else if (take_field(lua, "double", LUA_TNUMBER)) {
        write_double(writer, lua_tonumber(lua, -1));
    } else if (take_field(lua, "map", LUA_TTABLE)) {
        write_map(writer, depth);
    } else if (take_field(lua, "set", LUA_TTABLE)) {
        write_set(writer, depth);
    } else if (take_field(lua, "big_number", LUA_TSTRING)) {
        write_line(writer, '(', text_at(lua, -1));
    } else if (take_field(lua, "verbatim_string", LUA_TTABLE)) {
        if (!write_verbatim(writer)) {
            lua_pop(lua, 1);
            return false;
        }
    } else {
        return false;
    }
    lua_pop(lua, 1);
    return true;
}

static void write_scalar(struct writer *writer, int type)
{
    lua_State *lua = writer->lua;
    struct reply *reply = writer->reply;
    if (type == LUA_TSTRING) {
        const struct slice text = text_at(lua, -1);
        budget_touch_if_large(text.bytes);
        if (admit(writer, text.size)) {
            reply_bulk(reply, text);
        }
    } else if (!admit(writer, 0)) {
        return;
    } else if (type == LUA_TNUMBER) {
        reply_integer(reply, lua_number_to_int64(lua_tonumber(lua, -1)));
    } else if (type == LUA_TBOOLEAN && writer->has_types) {
        reply_boolean(reply, lua_toboolean(lua, -1) != 0);
    } else if (type == LUA_TBOOLEAN && lua_toboolean(lua, -1) != 0) {
        reply_integer(reply, 1);
    } else {
        reply_null(reply);
    }
}

/* Pops the value. */
static void write_value(struct writer *writer, uint32_t depth)
{
    lua_State *lua = writer->lua;
    const int type = lua_type(lua, -1);
    /* A C function begins with enough free slots for the outermost value. */
    if (depth == DEPTH_MAX || (depth > 0 && !lua_checkstack(lua, 8))) {
        write_line(writer, '-', SLICE_LITERAL(TOO_DEEP));
    } else if (type != LUA_TTABLE) {
        write_scalar(writer, type);
    } else if (!write_typed(writer, depth + 1)) {
        write_array(writer, depth + 1);
    }
    lua_pop(lua, 1);
}

bool lua_result_write(lua_State *lua, struct reply *reply, bool has_types)
{
    struct writer writer = {lua, reply, has_types, 0};
    write_value(&writer, 0);
    return !is_too_large(&writer);
}
