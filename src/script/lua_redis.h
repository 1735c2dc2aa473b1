/* lua_redis.h -- the tables "redis" and "server" of scripts. */
#ifndef QUORUM_SCRIPT_LUA_REDIS_H
#define QUORUM_SCRIPT_LUA_REDIS_H

#include <lua5.1/lua.h>

#include "base/buf.h"
#include "script/host.h"
#include "script/reach.h"

struct debugger;

/* What its functions work with; at one address as long as the Lua state lives. */
struct lua_redis {
    const struct script_host *host;
    struct debugger *debugger;    /* that the script runs in; NULL: none */
    enum reply_protocol protocol; /* of replies to redis.call: redis.setresp */
    struct buf reply;             /* to the newest call */
    bool is_redis_7_4;            /* LEVEL_REDIS_7_4: that version, and os.clock */
    bool has_server;              /* LEVEL_VALKEY_SCRIPTS */
    uint32_t log_lines; /* that redis.log was to write in this run; differs between nodes */
};

/* Pushes the table, with the fields that are within reach. */
void lua_redis_open(lua_State *lua, struct lua_redis *redis, const struct reach *reach);
/* Pushes Valkey's table "server", with the fields that are within reach. Only this table has
 * Valkey's name and version, so that a script which looks for them in "redis" keeps its result. */
void lua_redis_open_server(lua_State *lua, struct lua_redis *redis, const struct reach *reach);

#endif
