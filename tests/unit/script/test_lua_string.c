/* test_lua_string.c -- strings and patterns of scripts: what redis-server 7.0.15 answered to the
 * same, and that nothing runs on for free. A ~ stands for a zero byte. */
#include <stdio.h>

#include "lib/unit.h"
#include "lua_lab.h"

UNIT_TEST(lua_string, patterns_match_as_in_redis)
{
    static const struct lua_lab_row rows[] = {
        {"('hello world'):find('o w')", "5,7"},
        {"('hello world'):find('l+')", "3,4"},
        {"('hello'):find('')", "1,0"},
        {"('hello'):find('', 10)", "6,5"},
        {"('hello'):find('l', -2)", "4,4"},
        {"('hello'):find('xyz')", "nil"},
        {"('a.b'):find('.', 2, true)", "2,2"},
        {"('a+b'):find('+', 1, true)", "2,2"},
        {"('key = value'):match('^(%w+)%s*=%s*(%w+)$')", "key,value"},
        {"('  trim  '):match('^%s*(.-)%s*$')", "trim"},
        {"('2026-12-20'):match('(%d+)-(%d+)-(%d+)')", "2026,12,20"},
        {"('f(a(b)c)d'):match('%b()')", "(a(b)c)"},
        {"('THE (quick) fox'):find('%((%a+)%)')", "5,11,quick"},
        {"('hello'):match('()ll()')", "3,5"},
        {"('hello'):match('(h)(e)(l)%3')", "h,e,l"},
        {"('\"x\" \\'y\\''):match('([\"\\'])(.-)%1')", "\",x"},
        {"('THE (quick) fox'):gsub('%f[%a]%a+', 'w')", "w (w) w,3"},
        {"('a]b'):match('[]]')", "]"},
        {"('a-b'):match('[a%-]+')", "a-"},
        {"('a-b'):match('[%a-]+')", "a-b"},
        {"('a^b'):match('[b^]')", "^"},
        {"('abc123'):match('[^%d]+')", "abc"},
        {"('x\\0y'):find('%z')", "2,2"},
        {"('x\\0y'):match('.-$')", "x~y"},
        {"('a\\0b'):find('a\\0c')", "nil"},
        {"('a\\0b'):find('\\0b')", "2,3"},
        {"('a$b'):match('a$b')", "a$b"},
        {"('a^b'):match('a^b')", "a^b"},
        {"('aaa'):match('^a-$')", "aaa"},
        {"('aaab'):match('a-b')", "aaab"},
        {"('aXb'):match('%u'), ('aXb'):match('%L')", "X,X"},
        {"('caf\\195\\169'):match('%a+')", "caf"},
        {"('a1_'):gsub('%W', '<%0>')", "a1<_>,1"},
        {"('abc'):gsub('', '-')", "-a-b-c-,4"},
        {"('abc'):gsub('%w', '%0%0', 2)", "aabbc,2"},
        {"('hello world'):gsub('(%w+) (%w+)', '%2 %1')", "world hello,1"},
        {"('$name is $what'):gsub('%$(%w+)', {name = 'x', what = false})", "x is $what,2"},
        {"('abc'):gsub('b', function(c) return c:upper() end)", "aBc,1"},
        {"('abc'):gsub('^a', 'x')", "xbc,1"},
        {"('aaa'):gsub('^a', 'x')", "xaa,1"},
        {"('abc'):gsub('b', 'x%')", "ax~c,1"},
        {"(('a=1, b=2'):gsub('(%w)=(%w)', function(k, v) return v .. k end))", "1a, 2b"},
        {"table.concat((function() local t = {} for k, v in ('a=1, b=2'):gmatch('(%w+)=(%w+)') do "
         "t[#t + 1] = k .. v end return t end)(), ';')",
         "a1;b2"},
        {"table.concat((function() local t = {} for w in ('ab'):gmatch('') do t[#t + 1] = '<' .. w "
         ".. '>' end return t end)())",
         "<><><>"},
        {"table.concat((function() local t = {} for w in ('^a^ab'):gmatch('^a') do t[#t + 1] = w "
         "end return t end)(), ';')",
         "^a;^a"},
        {"('aaaa'):find('a?a?a?a?$')", "1,4"},
        {"('(((a)))'):match('%b()', 2)", "((a))"},
        {"('ab'):match('((a)(b))')", "ab,a,b"},
        {"('abcabc'):match('(a)b(c)%1')", "a,c"},
        {NULL, NULL},
    };
    CU_ASSERT_EQUAL(lua_lab_count_wrong(rows), 0);
}

UNIT_TEST(lua_string, wrong_patterns_have_the_errors_of_redis)
{
    static const struct lua_lab_row rows[] = {
        {"pcall(string.find, 'a', '%')", "false,malformed pattern (ends with '%')"},
        {"pcall(string.find, 'a', '[a')", "false,malformed pattern (missing ']')"},
        {"pcall(string.find, 'a', '[]')", "false,malformed pattern (missing ']')"},
        {"pcall(string.find, 'a', '[^]')", "false,malformed pattern (missing ']')"},
        {"pcall(string.find, 'a', '[a%')", "false,malformed pattern (missing ']')"},
        {"pcall(string.find, 'a', 'b[')", "true,nil"},
        {"pcall(string.find, 'a', 'a[')", "false,malformed pattern (missing ']')"},
        {"pcall(string.find, 'a', '(a')", "false,unfinished capture"},
        {"pcall(string.find, 'a', 'a)')", "true,nil"},
        {"pcall(string.find, 'a', '%1')", "false,invalid capture index"},
        {"pcall(string.find, 'a', '%0')", "false,invalid capture index"},
        {"pcall(string.find, 'a', '(%1)')", "false,invalid capture index"},
        {"pcall(string.find, 'a', '%b')", "false,unbalanced pattern"},
        {"pcall(string.find, 'a', '%b(')", "false,unbalanced pattern"},
        {"pcall(string.find, 'a', '%f')", "false,missing '[' after '%f' in pattern"},
        {"pcall(string.find, 'a', '%fa')", "false,missing '[' after '%f' in pattern"},
        {"pcall(string.find, 'a', '%f[a')", "false,malformed pattern (missing ']')"},
        {"pcall(string.find, 'a', ('()'):rep(33))", "false,too many captures"},
        {"pcall(string.gsub, 'a', 'a', '%2')", "false,invalid capture index"},
        {"pcall(string.gsub, 'a', '(a)', '%2')", "false,invalid capture index"},
        {"pcall(string.gsub, 'a', 'a', true)",
         "false,bad argument #3 to '?' (string/function/table expected)"},
        {"pcall(string.gsub, 'a', 'a', function() return {} end)",
         "false,invalid replacement value (a table)"},
        {"pcall(string.gsub, 'a', 'a')",
         "false,bad argument #3 to '?' (string/function/table expected)"},
        {"pcall(string.find, {}, 'a')",
         "false,bad argument #1 to '?' (string expected, got table)"},
        {"pcall(string.match, 'a')",
         "false,bad argument #2 to '?' (string expected, got no value)"},
        {NULL, NULL},
    };
    CU_ASSERT_EQUAL(lua_lab_count_wrong(rows), 0);
}

UNIT_TEST(lua_string, functions_answer_as_in_redis)
{
    static const struct lua_lab_row rows[] = {
        {"string.gfind == string.gmatch, ('x').find == string.find", "true,true"},
        {"('abc'):byte(1, -1)", "97,98,99"},
        {"('abc'):byte(10)", ""},
        {"pcall(string.byte, ('a'):rep(10000), 1, -1)",
         "false,stack overflow (string slice too long)"},
        {"('abc'):byte(-1e300, 1e300)", ""},
        {"string.char(72, 105)", "Hi"},
        {"pcall(string.char, 256)", "false,bad argument #1 to '?' (invalid value)"},
        {"string.char(1e300)", "~"},
        {"('abc'):sub(2), ('abc'):sub(-2, -2), ('abc'):sub(0/0), ('abc'):sub(2, 1e300)",
         "bc,b,abc,"},
        {"('aZ\\195'):lower(), ('aZ\\195'):upper()", "az\303,AZ\303"},
        {"('ab'):rep(3), ('ab'):rep(0), ('ab'):rep(-1), ('ab'):rep(2.9)", "ababab,,,abab"},
        {"('abc'):reverse(), ('a\\0b'):len()", "cba,3"},
        {"string.format('%5d|%-5d|%05d|%+d', 42, 42, 42, 42)", "   42|42   |00042|+42"},
        {"string.format('%d %i', 3.9, -3.9)", "3 -3"},
        {"string.format('%d %x %X %o %u', 1e300, -1, 255, 8, 2^63)",
         "-9223372036854775808 ffffffffffffffff FF 10 9223372036854775808"},
        {"string.format('%x %x %d', 1e300, 0/0, 0/0)", "0 8000000000000000 -9223372036854775808"},
        {"string.format('%5.1f|%e|%g|%G', 3.14159, 1000, 1e20, 1e-10)",
         "  3.1|1.000000e+03|1e+20|1E-10"},
        {"string.format('%s|%5s|%-5s|%.2s', 'abc', 'abc', 'abc', 'abc')", "abc|  abc|abc  |ab"},
        {"string.format('%s', 'a\\0b')", "a"},
        {"#string.format('%s', ('a\\0'):rep(50))", "100"},
        {"string.format('%q', 'a\"b\\\\c\\nd\\re\\0')", "\"a\\\"b\\\\c\\\nd\\re\\000\""},
        {"string.format('%c%c', 65, 0)", "A"},
        {"string.format('100%%')", "100%"},
        {"#string.format('%99.99f', -1e308)", "410"},
        {"pcall(string.format, '%d')", "false,bad argument #2 to '?' (no value)"},
        {"pcall(string.format, '%d', 'x')",
         "false,bad argument #2 to '?' (number expected, got string)"},
        {"pcall(string.format, '%s', {})",
         "false,bad argument #2 to '?' (string expected, got table)"},
        {"pcall(string.format, '%y', 1)", "false,invalid option '%y' to 'format'"},
        {"pcall(string.format, '%', 1)", "false,invalid option '%' to 'format'"},
        {"pcall(string.format, '%123d', 1)", "false,invalid format (width or precision too long)"},
        {"pcall(string.format, '%.123d', 1)", "false,invalid format (width or precision too long)"},
        {"pcall(string.format, '%------d', 1)", "false,invalid format (repeated flags)"},
        {"string.format('%-----d', 1)", "1"},
        {NULL, NULL},
    };
    CU_ASSERT_EQUAL(lua_lab_count_wrong(rows), 0);
}

/* Each would crash the process, or keep it busy for hours. */
UNIT_TEST_LARGE(lua_string, patterns_end)
{
    static const struct lua_lab_row rows[] = {
        {"pcall(string.find, ('a'):rep(1000000), ('a?'):rep(400000))", "false,pattern too complex"},
        {"pcall(string.gsub, ('a'):rep(1000000), ('a-'):rep(400000) .. 'b', '')",
         "false,pattern too complex"},
        {"string.find(('a'):rep(1000), ('a?'):rep(1000) .. '$')", "1,1000"},
        {"pcall(string.find, ('a'):rep(30000), '.-.-.-b')", "spent"},
        {"pcall(string.match, ('a'):rep(300000), '(.*)%1b')", "spent"},
        {"pcall(string.gsub, ('('):rep(300000), '%b()', '')", "spent"},
        {"pcall(string.find, ('a'):rep(300000), '[' .. ('b'):rep(10000) .. ']')", "spent"},
        {"pcall(string.rep, 'x', 2^31 - 1)", "false,not enough memory"},
        {"string.rep('', 2^31 - 1)", ""},
        {NULL, NULL},
    };
    CU_ASSERT_EQUAL(lua_lab_count_wrong(rows), 0);
}

UNIT_TEST(lua_string, long_texts_cost_steps)
{
    /* The results are there already, so that none is charged as new memory. */
    static const char *const calls[] = {
        "text:sub(1)",       "text:lower()",          "text:upper()",
        "text:reverse()",    "#{text:byte(1, 7000)}", "text:find('b', 1, true)",
        "text:find('[^a]')", "text:match('a*')",      "text:gsub('^b', '')",
        "text:format()",     "('%q'):format(text)",   "(text:gmatch('b')())",
    };
    for (size_t i = 0; i < sizeof(calls) / sizeof(calls[0]); i++) {
        uint64_t steps = lua_lab_steps("local text = ('a'):rep(1000000)", calls[i]);
        CU_ASSERT(steps >= 7000);
        if (steps < 7000) {
            (void)fprintf(stderr, "%s: %llu steps\n", calls[i], (unsigned long long)steps);
        }
    }
}
