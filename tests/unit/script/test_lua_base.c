/* test_lua_base.c -- basic functions of scripts: what redis-server 7.0.15 answered to the same, but
 * for what would differ between nodes. */
#include <stdio.h>

#include "lib/unit.h"
#include "lua_lab.h"
#include "script/arena.h"

UNIT_TEST(lua_base, functions_answer_as_in_redis)
{
    static const struct lua_lab_row rows[] = {
        {"pcall(error, {err = 'a'})", "false,a"},
        {"pcall(error, {err = 5})", "false,5"},
        {"select('#', pcall(error, {}))", "3"},
        {"select(3, pcall(error, {err = false}))", "false"},
        {"pcall(error, setmetatable({}, {__index = {err = 'm'}}))", "false,m"},
        {"pcall(error)", "false,nil"},
        {"pcall(error, 'x', 0)", "false,x"},
        {"pcall()", "false,attempt to call a boolean value"},
        {"pcall(pcall, error, {err = 'x'})", "true,false,x"},
        {"pcall(function(...) return ... end, 1, nil, 3, nil)", "true,1,nil,3,nil"},
        {"type(select(2, pcall(function() return {err = 'a'} end)))", "table"},
        {"type(select(2, xpcall(function() error({err = 'x'}) end, function(e) return e end)))",
         "table"},
        {"pcall(xpcall, 5)", "false,bad argument #2 to '?' (value expected)"},
        {"pcall(unpack, {}, -2^31, 2^31 - 1)", "false,too many results to unpack"},
        {"pcall(unpack, {}, 0, 2^31 - 1)", "false,too many results to unpack"},
        {"pcall(unpack, {}, 1, 8000)", "false,too many results to unpack"},
        {"select('#', unpack({}, 1, 7900))", "7900"},
        {"unpack({1, 2, 3}), unpack({1, 2, 3}, 2), unpack({1, 2, 3}, 2, 3)", "1,2,2,3"},
        {"pcall(unpack, {1, 2, 3}, 2, 1)", "true"},
        {"pcall(unpack, 'abc')", "false,bad argument #1 to '?' (table expected, got string)"},
        {"pcall(select, 0)", "false,bad argument #1 to '?' (index out of range)"},
        {"pcall(select, -1)", "false,bad argument #1 to '?' (index out of range)"},
        {"select(-1, 1, 2), select('#', nil, nil), select(2, 1, 2, 3)", "2,2,2,3"},
        {"pcall(select, 1e300, 1)", "false,bad argument #1 to '?' (index out of range)"},
        {"tostring(nil), tostring(true), tostring(0.1), tostring(1e15), tostring('x')",
         "nil,true,0.1,1e+15,x"},
        {"type(tostring(setmetatable({}, {__tostring = function() return 5 end})))", "number"},
        {"pcall(tostring)", "false,bad argument #1 to '?' (value expected)"},
        {"tonumber('0x10'), tonumber('z', 36), tonumber(' 5 '), tonumber('5 5'), tonumber('10', 2)",
         "16,35,5,nil,2"},
        {"tonumber('-12'), 1 / tonumber('-0'), tonumber('9007199254740993') - 2^53, "
         "tonumber('5\\0x')",
         "-12,-inf,0,5"},
        {"pcall(tonumber, 'z', 37)", "false,bad argument #2 to '?' (base out of range)"},
        {"pcall(collectgarbage, 'foo')", "false,bad argument #1 to '?' (invalid option 'foo')"},
        {"collectgarbage()", "0"},
        {"pcall(load, 'x')", "false,bad argument #1 to '?' (function expected, got string)"},
        {"pcall(loadstring)", "false,bad argument #1 to '?' (string expected, got no value)"},
        {"loadstring('return 1 + 1')()", "2"},
        {"loadstring('x x', '=n')", "nil,n:1: '=' expected near 'x'"},
        {"loadstring('x x')", "nil,[string \"x x\"]:1: '=' expected near 'x'"},
        {"loadstring('\\27Lua', '=n')", "nil,n:1: unexpected symbol near 'char(27)'"},
        {"pcall(load, function() return {} end)", "true,nil,reader function must return a string"},
        {"pcall(load, function() error('x', 0) end)", "true,nil,x"},
        {"(function() local n = 0 local f = load(function() n = n + 1 return ({'return ', 1, ' +', "
         "4})[n] end) return f(), n end)()",
         "5,5"},
        {"(function() local n = 0 return load(function() n = n + 1 return ({'return ', '1 +', '', "
         "'4'})[n] end, '=n') end)()",
         "nil,n:1: unexpected symbol near '<eof>'"},
        {"pcall(coroutine.create, type)", "false,bad argument #1 to '?' (Lua function expected)"},
        {"coroutine.resume(coroutine.create(function(...) return coroutine.yield(...) end), 1, 2)",
         "true,1,2"},
        {"pcall(coroutine.wrap(function() error({err = 'q'}) end))", "false,q"},
        {"next({}), next({5})", "nil,1,5"},
        {"_VERSION", "Lua 5.1"},
        {NULL, NULL},
    };
    CU_ASSERT_EQUAL(lua_lab_count_wrong(rows), 0);
}

UNIT_TEST(lua_base, addresses_are_the_same_everywhere)
{
    static const char expression[] =
        "tostring({}), tostring(type), tostring(coroutine.create(function() end))";
    char first[128];
    (void)snprintf(first, sizeof(first), "%s", lua_lab_run(expression));
    CU_ASSERT(unit_begins(first, "table: 0x"));
    struct arena *other = arena_create(1 << 20); /* where the first one was */
    CU_ASSERT_STRING_EQUAL(lua_lab_run(expression), first);
    arena_destroy(other);
}

UNIT_TEST(lua_base, bytecode_is_text)
{
    static const struct lua_lab_row rows[] = {
        {"loadstring(string.dump(function() return 1 end), '=n')",
         "nil,n:1: unexpected symbol near 'char(27)'"},
        {"load((function() local code = string.dump(function() return 1 end) "
         "return function() local all = code code = nil return all end end)(), '=n')",
         "nil,n:1: unexpected symbol near 'char(27)'"},
        {NULL, NULL},
    };
    CU_ASSERT_EQUAL(lua_lab_count_wrong(rows), 0);
}

/* What the collector is told or shows would otherwise tell nodes apart, or make it go through all
 * memory at each instruction. */
UNIT_TEST(lua_base, the_collector_tells_nothing)
{
    static const struct lua_lab_row rows[] = {
        {"collectgarbage('count'), gcinfo()", "64,64"},
        {"collectgarbage('setpause', 0), collectgarbage('setpause', 0)", "200,200"},
        {"collectgarbage('setstepmul', 1e9), collectgarbage('setstepmul', 1e9)", "200,200"},
        {"collectgarbage('stop'), collectgarbage('restart')", "0,0"},
        {"collectgarbage('step')", "true"},
        {NULL, NULL},
    };
    CU_ASSERT_EQUAL(lua_lab_count_wrong(rows), 0);
}

/* The last one kept the parser busy for two seconds. */
UNIT_TEST(lua_base, work_that_no_instruction_shows_costs_steps)
{
    static const struct {
        const char *preparation;
        const char *expression;
        uint64_t steps_min;
    } rows[] = {
        {"local t = {} for i = 1, 7000 do t[i] = 1 end", "select('#', unpack(t))", 7000},
        {"local t = {} for i = 1, 10000 do t[i] = {} end", "collectgarbage()", 10000},
        {"local t = {} for i = 1, 10000 do t[i] = {} end", "collectgarbage('step')", 10000},
        {"", "coroutine.wrap(function() end)()", 1000},
        {"", "coroutine.status(coroutine.create(function() end))", 1000},
        {"local digits = ('1'):rep(100000)", "tonumber(digits)", 10000},
        {"local text = ('x=y+1 '):rep(1000)", "type(loadstring(text))", 6000},
        {"local text = 'return ' .. ('a or '):rep(10000) .. 'a'", "type(loadstring(text))",
         20000000},
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        uint64_t steps = lua_lab_steps(rows[i].preparation, rows[i].expression);
        CU_ASSERT(steps >= rows[i].steps_min);
        if (steps < rows[i].steps_min) {
            (void)fprintf(stderr, "%s: %llu steps\n", rows[i].expression,
                          (unsigned long long)steps);
        }
    }
}
