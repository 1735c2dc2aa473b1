/* test_script.c -- scripts give the same on every node, and end. What they answer is in
 * tests/plays/commands/scripts.txt. */
#include <ctype.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>

#include "lib/unit.h"
#include "script/script.h"

enum { STEPS = 200 * 1000 };

/* Two nodes, of which one has a past. */
struct pair {
    struct script_engine *fresh;
    struct script_engine *used;
};

static uint32_t calls;

static bool call(void *context, const struct slice *arguments, uint32_t count, struct reply *reply)
{
    (void)context;
    if (slice_is_word(arguments[0], "last")) {
        reply_bulk(reply, arguments[count - 1]);
        return true;
    }
    calls++;
    reply_integer(reply, calls);
    return true;
}

static int may_call(void *context, const struct slice *arguments, uint32_t count)
{
    (void)context;
    (void)arguments;
    (void)count;
    return 1;
}

static const struct script_host host = {.call = call, .may_call = may_call};

/* The reply as text, borrowed until the next call; "ended" for a script that had to. */
static const char *run_for(struct script_engine *engine, const char *text, uint64_t steps_max)
{
    static struct buf out;
    buf_deinit(&out);
    calls = 0;
    struct reply reply = {.out = &out, .protocol = REPLY_RESP2};
    const struct script_call script = {.text = slice_of_string(text), .steps_max = steps_max};
    if (!script_run(engine, &script, &host, &reply)) {
        return "ended";
    }
    buf_append_byte(&out, '\0');
    return (const char *)buf_slice(&out).bytes;
}

static const char *run(struct script_engine *engine, const char *text)
{
    return run_for(engine, text, STEPS);
}

static struct pair open_pair(void)
{
    struct pair pair = {script_engine_create(), script_engine_create()};
    for (uint32_t i = 0; i < 300; i++) {
        char text[128];
        (void)snprintf(text, sizeof(text), "local t = {} for i = 1, %u do t[{}] = {i} end return 1",
                       i * 7);
        CU_ASSERT_STRING_EQUAL(run(pair.used, text), ":1\r\n");
    }
    return pair;
}

static void close_pair(struct pair pair)
{
    script_engine_destroy(pair.fresh);
    script_engine_destroy(pair.used);
}

static void check_same(struct pair pair, const char *text)
{
    char first[4096];
    (void)snprintf(first, sizeof(first), "%s", run(pair.fresh, text));
    CU_ASSERT_STRING_EQUAL(run(pair.used, text), first);
    CU_ASSERT_STRING_EQUAL(run(pair.fresh, text), first);
}

UNIT_TEST(script, walks_tables_by_address_in_one_order)
{
    struct pair pair = open_pair();
    check_same(pair, "local t, r = {}, {} for i = 1, 100 do t[{}] = i end "
                     "for _, i in pairs(t) do r[#r + 1] = i end return table.concat(r, ' ')");
    check_same(pair, "local t, r = {}, {} for i = 1, 100 do t[function() return i end] = i end "
                     "for _, i in pairs(t) do r[#r + 1] = i end return table.concat(r, ' ')");
    close_pair(pair);
}

UNIT_TEST(script, finds_every_library_that_its_text_can_reach)
{
    static const char *const texts[] = {
        "return cjson.decode('7')",
        "return _G['cj' .. 'son'].decode('7')",
        "return loadstring('return cj' .. 'son.decode([[7]])')()",
        "local t = {'th.abs(7)','return ma'} return load(function() return table.remove(t) end)()",
        "return #('a'):rep(7)",
        "return #('a')['r' .. 'ep']('a', 7)",
        "local r = redis return r['LOG_' .. 'WARNING'] + 4",
        "return redis['LOG_' .. 'WARNING'] + 4",
        "return redis --[[ . ]] .LOG_WARNING + 4",
        "return redis..setmetatable({}, {__concat = function(r) return r['REPL'..'_ALL'] + 4 end})",
        "local payload, mathematics = 1, 2 return math.max(payload, mathematics, 7)",
        "return #_G['KE' .. 'YS'] + #_G['AR' .. 'GV'] + 7",
        "return tonumber'7'",
    };
    struct pair pair = open_pair();
    for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++) {
        CU_ASSERT_STRING_EQUAL(run(pair.fresh, texts[i]), ":7\r\n");
        CU_ASSERT_STRING_EQUAL(run(pair.used, texts[i]), ":7\r\n");
    }
    CU_ASSERT_PTR_NOT_NULL(strstr(run(pair.used, "error(true)"), "-ERR true script"));
    close_pair(pair);
}

static size_t memory_behind(const char *text)
{
    struct script_engine *engine = script_engine_create();
    CU_ASSERT_STRING_EQUAL(run(engine, text), ":1\r\n");
    size_t bytes = script_engine_memory(engine);
    script_engine_destroy(engine);
    return bytes;
}

UNIT_TEST(script, begins_without_what_it_cannot_reach)
{
    const size_t with_all = memory_behind("return _G and 1");
    CU_ASSERT(memory_behind("return 1") + 20000 < with_all);
    CU_ASSERT(memory_behind("local payload, loaded = 1 return payload") + 20000 < with_all);
    CU_ASSERT(memory_behind("return redis.call('x')") + 2000 < memory_behind("return redis and 1"));
}

UNIT_TEST(script, gives_commands_few_and_many_arguments)
{
    struct script_engine *engine = script_engine_create();
    for (int count = 1; count < 20; count++) {
        char text[128];
        (void)snprintf(text, sizeof(text),
                       "local t = {} for i = 1, %d do t[i] = i + 0.5 end "
                       "return redis.call('last', unpack(t)) == '%d.5'",
                       count, count);
        CU_ASSERT_STRING_EQUAL(run(engine, text), ":1\r\n");
    }
    script_engine_destroy(engine);
}

/* Which of the two has the sign differs between processors. */
UNIT_TEST(script, gives_commands_one_text_for_what_is_no_number)
{
    struct script_engine *engine = script_engine_create();
    CU_ASSERT_STRING_EQUAL(run(engine, "return redis.call('last', 0/0)"), "$4\r\n-nan\r\n");
    CU_ASSERT_STRING_EQUAL(run(engine, "return redis.call('last', -(0/0))"), "$4\r\n-nan\r\n");
    script_engine_destroy(engine);
}

UNIT_TEST(script, digests_are_folded_and_none_is_made_of_other_bytes)
{
    for (int byte = 0; byte <= UCHAR_MAX; byte++) {
        char given[SCRIPT_DIGEST_BYTES];
        char digest[SCRIPT_DIGEST_BYTES];
        memset(given, byte, sizeof(given));
        script_digest_fold(given, digest);
        for (size_t i = 0; i < sizeof(digest); i++) {
            int folded = (unsigned char)digest[i];
            CU_ASSERT(isxdigit(byte) ? folded == tolower(byte) : !isxdigit(folded));
        }
    }
}

UNIT_TEST(script, shows_the_same_addresses_and_chance)
{
    struct pair pair = open_pair();
    check_same(pair, "return tostring({})");
    check_same(pair, "return tostring(function() end)");
    check_same(pair, "return tostring(redis.call)");
    check_same(pair, "return tostring(math.random())");
    check_same(pair, "return math.random(1000000)");
    close_pair(pair);
}

UNIT_TEST(script, ends_behind_the_same_step)
{
    struct pair pair = open_pair();
    const char *const endless = "while true do redis.call('x') end";
    CU_ASSERT_STRING_EQUAL(run(pair.fresh, endless), "ended");
    uint32_t reached = calls;
    CU_ASSERT(reached > 0);
    CU_ASSERT_STRING_EQUAL(run(pair.used, endless), "ended");
    CU_ASSERT_EQUAL(calls, reached);
    close_pair(pair);
}

UNIT_TEST(script, runs_out_of_memory_at_the_same_place)
{
    struct pair pair = open_pair();
    const char *const greedy = "local t = {} while true do redis.call('x') "
                               "t[#t + 1] = ('x'):rep(1000000) .. #t end";
    CU_ASSERT(unit_begins(run_for(pair.fresh, greedy, UINT32_MAX), "-ERR Error running script "));
    uint32_t reached = calls;
    CU_ASSERT(reached > 100);
    CU_ASSERT(unit_begins(run_for(pair.used, greedy, UINT32_MAX), "-ERR Error running script "));
    CU_ASSERT_EQUAL(calls, reached);
    close_pair(pair);
}

static bool go_on(void *rests)
{
    (*(uint32_t *)rests)++;
    return true;
}

/* One node has to let others have a turn where another does not, wherever the script is. */
UNIT_TEST(script, a_rest_changes_neither_reply_nor_steps)
{
    static const char *const scripts[] = {
        "return {pcall(function() for i = 1, 5000 do end error('x') end)}",
        "return (('x'):rep(100):gsub('x', function() return redis.call('x') end))",
        "local t = {} for i = 1, 40 do t[i] = ('x'):rep(5000) .. i * 7 % 40 end "
        "redis.call('x') table.sort(t) return t[1]:sub(-2)",
        "local t = {} for i = 1, 40 do t[i] = i * 7 % 40 end "
        "table.sort(t, function(a, b) return redis.call('x') and a < b end) return cjson.encode(t)",
        "return coroutine.wrap(function() redis.call('x') return cjson.encode({1, 2}) end)()",
    };
    struct pair pair = {script_engine_create(), script_engine_create()};
    uint32_t rests = 0;
    script_engine_set_rest(pair.used, go_on, &rests);
    for (size_t i = 0; i < sizeof(scripts) / sizeof(scripts[0]); i++) {
        check_same(pair, scripts[i]);
        CU_ASSERT(rests > 0);
        CU_ASSERT_EQUAL(script_engine_steps(pair.used), script_engine_steps(pair.fresh));
        rests = 0;
    }
    close_pair(pair);
}

UNIT_TEST(script, ends_whatever_it_hides_in)
{
    static const char *const scripts[] = {
        "while true do end",
        "while true do pcall(function() while true do end end) end",
        "while true do coroutine.wrap(function() local x = 1 end)() end",
        "local f f = function() return f() end return f()",
        "local t = {} while true do t[#t + 1] = 1 end",
        "while true do local s = ('x'):rep(100000) .. 'y' end",
    };
    struct script_engine *engine = script_engine_create();
    for (size_t i = 0; i < sizeof(scripts) / sizeof(scripts[0]); i++) {
        CU_ASSERT_STRING_EQUAL(run(engine, scripts[i]), "ended");
    }
    CU_ASSERT_STRING_EQUAL(run(engine, "return 1"), ":1\r\n");
    script_engine_destroy(engine);
}

UNIT_TEST(script, survives_want_of_memory_and_stack)
{
    struct script_engine *engine = script_engine_create();
    CU_ASSERT(unit_begins(run_for(engine, "local s = 'x' while true do s = s .. s end", 500000000),
                          "-ERR Error running script "));
    CU_ASSERT(strstr(run(engine, "local f f = function() return 1 + f() end return f()"),
                     "stack overflow") != NULL);
    /* cjson's own memory counts, too. */
    CU_ASSERT_STRING_EQUAL(run(engine, "local t = {} for i = 1, 10000 do t[i] = ('x'):rep(100) end "
                                       "local u = {} for i = 1, 1000 do u[i] = t end "
                                       "return #cjson.encode(u)"),
                           "ended");
    CU_ASSERT_STRING_EQUAL(run(engine, "return 1"), ":1\r\n");
    script_engine_destroy(engine);
}

UNIT_TEST(script, leaves_nothing_to_the_next)
{
    struct script_engine *engine = script_engine_create();
    CU_ASSERT_STRING_EQUAL(run(engine, "local _, strings = pairs(string) strings.len = nil "
                                       "cjson.encode_number_precision(3) return 1"),
                           ":1\r\n");
    CU_ASSERT_STRING_EQUAL(run(engine, "return string.len('abc')"), ":3\r\n");
    CU_ASSERT_STRING_EQUAL(run(engine, "return cjson.encode(1.23456)"), "$7\r\n1.23456\r\n");
    script_engine_destroy(engine);
}

UNIT_TEST(script, goes_by_its_digest)
{
    char digest[SCRIPT_DIGEST_BYTES];
    script_digest(SLICE_LITERAL("return 1"), digest);
    CU_ASSERT_NSTRING_EQUAL(digest, "e0e1f9fabfc9d4800c877a703b823ac0578ff8db", sizeof(digest));
}
