/* lua_math.c -- see lua_math.h. */
#include "script/lua_math.h"

#include <math.h>

#include "base/elementary.h"
#include "base/trigonometry.h"
#include "script/budget.h"
#include "script/lua_layout.h"
#include "script/lua_number.h"
#include "script/registry.h"

static const double radians_per_degree = M_PI / 180;

/* ---- Functions of one number or two ---- */

static double to_degrees(double radians)
{
    return radians / radians_per_degree;
}

static double to_radians(double degrees)
{
    return degrees * radians_per_degree;
}

/* In steps of a script's budget: what is computed in whole numbers takes as long as so many of
 * Lua's instructions. */
enum { COMPUTED = 16 };

/* What is metered in addition below LEVEL_CALIBRATED_STEPS, as a multiple of that. */
enum { METERED_FACTOR = 3 };

/* The C library takes a step for each binary digit of the quotient. */
static double metered_fmod(double x, double y)
{
    if (isfinite(x) && isfinite(y) && y != 0 && fabs(x) > fabs(y)) {
        budget_meter((uint64_t)(ilogb(x) - ilogb(y)) / 2);
    }
    return fmod(x, y);
}

/* Those of <math.h> that are named here are exact, or rounded the same way everywhere. */
static const struct {
    const char *name;
    double (*function)(double);
    uint32_t steps;
} functions[] = {
    {"abs", fabs, 0},
    {"acos", elementary_acos, COMPUTED},
    {"asin", trigonometry_arcsine, COMPUTED},
    {"atan", elementary_atan, COMPUTED},
    {"ceil", ceil, 0},
    {"cos", trigonometry_cosine, COMPUTED},
    {"cosh", elementary_cosh, COMPUTED},
    {"deg", to_degrees, 0},
    {"exp", elementary_exp, COMPUTED},
    {"floor", floor, 0},
    {"log", elementary_log, COMPUTED},
    {"log10", elementary_log10, COMPUTED},
    {"rad", to_radians, 0},
    {"sin", trigonometry_sine, COMPUTED},
    {"sinh", elementary_sinh, COMPUTED},
    {"sqrt", sqrt, 0},
    {"tan", trigonometry_tangent, COMPUTED},
    {"tanh", elementary_tanh, COMPUTED},
};

static const struct {
    const char *name;
    double (*function)(double, double);
    uint32_t steps;
} functions_of_two[] = {
    {"atan2", elementary_atan2, COMPUTED},
    {"fmod", metered_fmod, 0},
    {"mod", metered_fmod, 0},
    {"pow", elementary_pow, COMPUTED},
};

enum {
    FUNCTIONS = sizeof(functions) / sizeof(functions[0]),
    FUNCTIONS_OF_TWO = sizeof(functions_of_two) / sizeof(functions_of_two[0]),
};

static void pay(lua_State *lua, uint64_t steps)
{
    if (budget_current->is_calibrated) {
        budget_meter(steps * 3 / 4);
    } else {
        budget_charge(lua, steps);
        budget_meter(steps * METERED_FACTOR);
    }
}

/* The row of the table is the closure's. */
static int call_function(lua_State *lua)
{
    lua_Integer row = lua_tointeger(lua, lua_upvalueindex(1));
    double x = luaL_checknumber(lua, 1);
    pay(lua, functions[row].steps);
    lua_pushnumber(lua, functions[row].function(x));
    return 1;
}

static int call_function_of_two(lua_State *lua)
{
    lua_Integer row = lua_tointeger(lua, lua_upvalueindex(1));
    /* The second first: where both are wrong, Redis names that one. */
    double y = luaL_checknumber(lua, 2);
    double x = luaL_checknumber(lua, 1);
    pay(lua, functions_of_two[row].steps);
    lua_pushnumber(lua, functions_of_two[row].function(x, y));
    return 1;
}

/* ---- What takes or gives something else ---- */

static int take_apart(lua_State *lua)
{
    int exponent;
    lua_pushnumber(lua, frexp(luaL_checknumber(lua, 1), &exponent));
    lua_pushinteger(lua, exponent);
    return 2;
}

static int put_together(lua_State *lua)
{
    int32_t exponent = lua_number_check_int32(lua, 2);
    lua_pushnumber(lua, ldexp(luaL_checknumber(lua, 1), exponent));
    return 1;
}

static int split(lua_State *lua)
{
    double whole;
    double decimals = modf(luaL_checknumber(lua, 1), &whole);
    lua_pushnumber(lua, whole);
    lua_pushnumber(lua, decimals);
    return 2;
}

static int find_largest(lua_State *lua)
{
    budget_meter((uint64_t)lua_gettop(lua) / 2);
    double largest = luaL_checknumber(lua, 1);
    for (int i = 2; i <= lua_gettop(lua); i++) {
        double number = luaL_checknumber(lua, i);
        largest = number > largest ? number : largest;
    }
    lua_pushnumber(lua, largest);
    return 1;
}

static int find_smallest(lua_State *lua)
{
    budget_meter((uint64_t)lua_gettop(lua) / 2);
    double smallest = luaL_checknumber(lua, 1);
    for (int i = 2; i <= lua_gettop(lua); i++) {
        double number = luaL_checknumber(lua, i);
        smallest = number < smallest ? number : smallest;
    }
    lua_pushnumber(lua, smallest);
    return 1;
}

/* ---- Random numbers ---- */

static uint64_t *find_generator(lua_State *lua)
{
    lua_rawgeti(lua, LUA_REGISTRYINDEX, REGISTRY_GENERATOR);
    uint64_t *bits = lua_touserdata(lua, -1);
    lua_pop(lua, 1);
    return bits;
}

uint64_t lua_math_generator(lua_State *lua)
{
    return *find_generator(lua);
}

void lua_math_set_generator(lua_State *lua, uint64_t bits)
{
    if (core_thread_of(lua)->shared->has_generator) {
        *find_generator(lua) = bits;
    }
}

/* A number from 0 up to 1, without it. */
static double draw(lua_State *lua)
{
    const uint64_t mask = ((uint64_t)1 << 48) - 1;
    uint64_t *bits = find_generator(lua);
    *bits = (*bits * 0x5deece66d + 0xb) & mask;
    return (double)((*bits >> 17) % INT32_MAX) / INT32_MAX;
}

/* A whole number from lowest to highest. The size of the range overflows as it does in Redis. */
static int push_whole(lua_State *lua, double drawn, int32_t lowest, int32_t highest)
{
    int32_t size = (int32_t)((uint32_t)highest - (uint32_t)lowest + 1);
    lua_pushnumber(lua, floor(drawn * size) + lowest);
    return 1;
}

static int random_number(lua_State *lua)
{
    double drawn = draw(lua);
    switch (lua_gettop(lua)) {
    case 0:
        lua_pushnumber(lua, drawn);
        return 1;
    case 1: {
        int32_t highest = lua_number_check_int32(lua, 1);
        luaL_argcheck(lua, highest >= 1, 1, "interval is empty");
        return push_whole(lua, drawn, 1, highest);
    }
    case 2: {
        int32_t lowest = lua_number_check_int32(lua, 1);
        int32_t highest = lua_number_check_int32(lua, 2);
        luaL_argcheck(lua, lowest <= highest, 2, "interval is empty");
        return push_whole(lua, drawn, lowest, highest);
    }
    default:
        return luaL_error(lua, "wrong number of arguments");
    }
}

static int seed_random(lua_State *lua)
{
    uint32_t seed = (uint32_t)lua_number_check_int32(lua, 1);
    lua_math_set_generator(lua, (uint64_t)seed << 16 | 0x330e);
    return 0;
}

/* ---- The table ---- */

static const luaL_Reg others[] = {
    {"frexp", take_apart},
    {"ldexp", put_together},
    {"max", find_largest},
    {"min", find_smallest},
    {"modf", split},
    {"random", random_number},
    {"randomseed", seed_random},
    {NULL, NULL},
};

int lua_math_open(lua_State *lua)
{
    lua_newuserdata(lua, sizeof(uint64_t));
    lua_rawseti(lua, LUA_REGISTRYINDEX, REGISTRY_GENERATOR);
    core_thread_of(lua)->shared->has_generator = true;
    lua_math_set_generator(lua, LUA_MATH_GENERATOR_START);

    lua_createtable(lua, 0, FUNCTIONS + FUNCTIONS_OF_TWO + sizeof(others) / sizeof(others[0]) + 1);
    for (int row = 0; row < FUNCTIONS; row++) {
        lua_pushinteger(lua, row);
        lua_pushcclosure(lua, call_function, 1);
        lua_setfield(lua, -2, functions[row].name);
    }
    for (int row = 0; row < FUNCTIONS_OF_TWO; row++) {
        lua_pushinteger(lua, row);
        lua_pushcclosure(lua, call_function_of_two, 1);
        lua_setfield(lua, -2, functions_of_two[row].name);
    }
    luaL_register(lua, NULL, others);
    lua_pushnumber(lua, M_PI);
    lua_setfield(lua, -2, "pi");
    lua_pushnumber(lua, HUGE_VAL);
    lua_setfield(lua, -2, "huge");
    return 1;
}
