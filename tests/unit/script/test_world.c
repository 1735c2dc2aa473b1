/* test_world.c -- nothing in the world that scripts begin in depends on where the process lies. */
#include "script/world.h"

#include <lua5.1/lauxlib.h>

#include "lib/unit.h"
#include "script/budget.h"
#include "script/functions.h"

static int open_all(lua_State *lua)
{
    world_open(lua);
    world_fill(lua, lua_touserdata(lua, 1), &REACH_ALL);
    functions_begin(lua, lua_touserdata(lua, 1));
    functions_end(lua, lua_touserdata(lua, 1));
    return 0;
}

/* An address as a key has another place in the table in each process. Whether the table then has to
 * grow, and so where all later blocks lie, would differ as well, and with it the order of pairs().
 */
UNIT_TEST(script_world, has_no_address_as_a_key_of_the_registry)
{
    struct lua_redis redis = {.host = NULL};
    struct budget budget = {.arena = arena_create((size_t)16 << 20), .left = UINT64_MAX};
    budget_use(&budget);
    lua_State *lua = lua_newstate(budget_reallocate, &budget);
    CU_ASSERT_EQUAL_FATAL(lua_cpcall(lua, open_all, &redis), 0);
    uint32_t count = 0;
    lua_pushnil(lua);
    while (lua_next(lua, LUA_REGISTRYINDEX) != 0) {
        int type = lua_type(lua, -2);
        CU_ASSERT(type == LUA_TSTRING || type == LUA_TNUMBER);
        count++;
        lua_pop(lua, 1);
    }
    CU_ASSERT(count > 3);
    budget_use(NULL);
    arena_destroy(budget.arena); /* with all that Lua had */
}
