/* lua_result.h -- the result of a script as a reply, as Redis 7.0 converts it.
 *
 * The steps of a conversion, and whether it succeeds, depend on the value alone. They do not depend
 * on the reply's protocol, limit or content, which differ between nodes.
 */
#ifndef QUORUM_SCRIPT_LUA_RESULT_H
#define QUORUM_SCRIPT_LUA_RESULT_H

#include <lua5.1/lua.h>

#include "wire/reply.h"

/* Of a result, from LEVEL_BUDGETS on: its strings, and 16 bytes for each value. */
#define LUA_RESULT_BYTES_MAX ((uint64_t)256 * 1024 * 1024)

#define LUA_RESULT_TOO_LARGE                                                                       \
    "ERR The result of the script is larger than 256 MB, or a table in it contains itself: "       \
    "return less. What the script has written stays written"

/* Replies with the value on top of the stack and pops it. Call it under lua_pcall. has_types: the
 * script asked for RESP3, so booleans go out as such. False: the value is too large, and the caller
 * must remove the part that was appended. */
MUST_CHECK bool lua_result_write(lua_State *lua, struct reply *reply, bool has_types);

#endif
