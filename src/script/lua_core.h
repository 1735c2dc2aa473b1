/* lua_core.h -- metering of the work that Lua's virtual machine does within one instruction.
 *
 * An instruction can walk a chain of colliding keys, rehash a table, copy thousands of arguments or
 * run the collector. The Makefile therefore redirects the calls between Lua's object files that
 * wrapped.syms lists to the functions below, which charge for that work (budget_meter). Calls
 * within one object file are not redirected, so step counts do not depend on what Debian's compiler
 * has inlined.
 *
 * Each function has the contract of the Lua function that it replaces.
 */
#ifndef QUORUM_SCRIPT_LUA_CORE_H
#define QUORUM_SCRIPT_LUA_CORE_H

#include "script/lua_layout.h"

/* ---- Tables: lua_core_table.c ---- */

const struct core_value *lua_core_get(struct core_table *table, const struct core_value *key);
const struct core_value *lua_core_get_integer(struct core_table *table, int key);
const struct core_value *lua_core_get_string(struct core_table *table, struct core_string *key);
struct core_value *lua_core_set(lua_State *lua, struct core_table *table,
                                const struct core_value *key);
struct core_value *lua_core_set_integer(lua_State *lua, struct core_table *table, int key);
struct core_value *lua_core_set_string(lua_State *lua, struct core_table *table,
                                       struct core_string *key);
int lua_core_next(lua_State *lua, struct core_table *table, struct core_value *key);
int lua_core_length(struct core_table *table);

/* ---- Strings: lua_core_string.c ---- */

struct core_string *lua_core_intern(lua_State *lua, const char *text, size_t size);
int lua_core_parse_number(const char *text, lua_Number *out);
void lua_core_name_chunk(char *out, const char *source, size_t size);

/* ---- Calls, errors, the collector and the parser: lua_core.c ---- */

int lua_core_begin_call(lua_State *lua, struct core_value *function, int results_count);
int lua_core_end_call(lua_State *lua, struct core_value *first_result);
void lua_core_call(lua_State *lua, struct core_value *function, int results_count);
void lua_core_throw(lua_State *lua, int status);
void *lua_core_find_upvalue(lua_State *lua, struct core_value *variable);
void lua_core_collect_step(lua_State *lua);
void lua_core_next_token(struct core_lexer *lexer);
lua_Integer lua_core_to_integer(lua_State *lua, int index);

/* ---- Functions that replace nothing ---- */

/* The steps that an instruction of the running function costs: 1, unless instructions nearby
 * declare dozens of variables at once, which takes as long as several instructions. */
uint64_t lua_core_instruction_steps(lua_State *lua);

/* A full collection, during which the node can do other work. */
void lua_core_collect(lua_State *lua);

#endif
