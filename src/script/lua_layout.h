/* lua_layout.h -- the memory layout of Lua 5.1.5 on 64-bit processors, and its inner functions.
 *
 * Debian installs no header for either. Only the fields that lua_core.h needs have a name here, and
 * a structure may end before Lua's does. Lua 5.1.5 is the final release of 5.1.
 */
#ifndef QUORUM_SCRIPT_LUA_LAYOUT_H
#define QUORUM_SCRIPT_LUA_LAYOUT_H

#include <lua5.1/lua.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

_Static_assert(LUA_VERSION_NUM == 501 && sizeof(void *) == 8, "the layout of 64-bit Lua 5.1");

enum {
    /* The type of a key whose value is nil and which the collector may have freed. */
    CORE_DEAD_KEY = LUA_TTHREAD + 3,
    /* The two bits of an object's colour that mean "not marked", in alternate cycles. */
    CORE_WHITES = 3,
    /* The collector's phase between two cycles. */
    CORE_COLLECTOR_IDLE = 0,
};

struct core_value {
    union {
        void *pointer;
        lua_Number number;
        uint64_t bits;
        uint32_t boolean;
    };
    int type;
};

/* Its bytes and a NUL follow it. */
struct core_string {
    struct core_string *next; /* in its bucket of core_shared.strings */
    uint8_t type;
    uint8_t colour;
    uint8_t keyword;
    uint32_t hash;
    size_t size;
};

struct core_node {
    struct core_value value;
    struct core_value key;
    struct core_node *next; /* in the chain of colliding keys */
};

struct core_table {
    uint8_t header[10];
    uint8_t absent_metamethods; /* a cache, which every assignment clears */
    uint8_t nodes_log2;
    void *metatable;
    struct core_value *array;
    struct core_node *nodes;
    struct core_node *free_end; /* no node from here on is free */
    void *unnamed;
    int array_size;
};

struct core_code {
    void *unnamed[3];
    const uint32_t *instructions;
    void *unnamed_pointers[6];
    int instructions_count;
    uint8_t unnamed_bytes[31];
    uint8_t registers_count;
};

struct core_function {
    uint8_t header[10];
    uint8_t is_c;
    void *unnamed[2];
    const struct core_code *code; /* unless is_c */
};

struct core_frame {
    struct core_value *base;
    struct core_value *function;
    struct core_value *top;
    void *unnamed[2];
};

/* What all coroutines of a state share. */
struct core_shared {
    struct core_string **strings;
    uint32_t strings_count;
    int buckets_count;
    void *allocator[2];
    uint8_t white;
    uint8_t collector_phase;
    /* These two are ours. They are in padding of Lua's, so that images of the arena hold them. */
    bool has_similar_strings; /* lua_core_string.c */
    bool has_generator;       /* lua_math.c */
    void *unnamed[9];
    size_t collect_at_bytes;
    size_t bytes;
};

/* A lua_State. */
struct core_thread {
    uint8_t header[16];
    struct core_value *top;
    struct core_value *base;
    struct core_shared *shared;
    struct core_frame *frame;
    const uint32_t *next_instruction;
    void *unnamed[3];
    struct core_frame *first_frame;
};

/* A function that is being compiled. */
struct core_scope {
    void *unnamed_pointers[2];
    const struct core_scope *outer;
    uint8_t unnamed_bytes[50];
    uint8_t locals_count;
};

struct core_lexer {
    uint8_t unnamed[48];
    const struct core_scope *scope;
};

static inline struct core_thread *core_thread_of(lua_State *lua)
{
    return (struct core_thread *)(void *)lua;
}

/* The code of a Lua function; NULL for any other value. */
static inline const struct core_code *core_code_of(const struct core_value *value)
{
    const struct core_function *function = value->pointer;
    return value->type == LUA_TFUNCTION && !function->is_c ? function->code : NULL;
}

/* The number of registers that an instruction sets to nil. */
static inline uint32_t core_cleared_by(uint32_t instruction)
{
    enum { LOAD_NIL = 3 };
    return instruction % 64 == LOAD_NIL ? (instruction >> 23) - (instruction >> 6) % 256 + 1 : 0;
}

/* NOLINTBEGIN(readability-identifier-naming): Lua's names */
extern const struct core_value luaO_nilobject_; /* the value of every absent key */
struct core_value *luaH_set(lua_State *lua, struct core_table *table, const struct core_value *key);
int luaH_next(lua_State *lua, struct core_table *table, struct core_value *key);
struct core_string *luaS_newlstr(lua_State *lua, const char *text, size_t size);
void luaS_resize(lua_State *lua, int buckets_count);
void *luaM_realloc_(lua_State *lua, void *block, size_t old_size, size_t size);
int luaO_str2d(const char *text, lua_Number *out);
void luaO_chunkid(char *out, const char *source, size_t size);
int luaD_precall(lua_State *lua, struct core_value *function, int results_count);
int luaD_poscall(lua_State *lua, struct core_value *first_result);
void luaD_call(lua_State *lua, struct core_value *function, int results_count);
void luaD_throw(lua_State *lua, int status);
void *luaF_findupval(lua_State *lua, struct core_value *variable);
void luaC_step(lua_State *lua);
void luaX_next(struct core_lexer *lexer);
/* NOLINTEND(readability-identifier-naming) */

#endif
