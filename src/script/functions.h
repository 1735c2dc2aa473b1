/* functions.h -- what a library of FUNCTION LOAD registers while its code runs.
 * Source: Redis documentation, "Redis functions". */
#ifndef QUORUM_SCRIPT_FUNCTIONS_H
#define QUORUM_SCRIPT_FUNCTIONS_H

#include <lua5.1/lua.h>

#include "base/slice.h"

struct lua_redis;

/* A function of a library. */
struct script_function {
    struct slice name;
    struct slice description; /* without bytes: there is none */
    uint32_t flags;
};

typedef void script_function_visitor(void *context, const struct script_function *function);

/* From here on the global variables are those of a library that is being loaded: little more than
 * redis.register_function. */
void functions_begin(lua_State *lua, const struct lua_redis *redis);

/* The library's code has run: its functions will see the world that scripts see. */
void functions_end(lua_State *lua, const struct lua_redis *redis);

/* Tells of what was registered, in that order; returns how many there are. */
uint32_t functions_visit(lua_State *lua, script_function_visitor *visit, void *context);

/* Pushes a registered function; nil: there is none of the name. */
void functions_push(lua_State *lua, struct slice name);

#endif
