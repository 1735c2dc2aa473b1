/* test_lua_core.c -- scripts pay for all their work, with the same steps on every node. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/level.h"
#include "engine_lab.h"
#include "lib/unit.h"

#define COUNT(array) (sizeof(array) / sizeof((array)[0]))
#define LONG(byte) "local s = ('" byte "'):rep(1e5) "
#define ARRAY "local t = {} for i = 1, 2e4 do t[i] = i end "
#define CLEARED "for k in pairs(t) do t[k] = nil end "
#define RECORD "'{\"id\":' .. 1e5 + i .. pad"

static const struct engine_lab_options latest = {0};
static const struct engine_lab_options unmetered = {.level = LEVEL_BUDGETS - 1};

/* Each operation is few instructions and much work. */
static const struct {
    const char *preparation;
    const char *operation;
    uint64_t steps_min;
} costly[] = {
    {LONG("x"), "redis.sha1hex(s)", 10000},
    {LONG("x"), "redis.log(redis.LOG_DEBUG, s)", 10000},
    {LONG("\\n"), "redis.error_reply(s)", 10000},
    {LONG("x") "cjson.encode(s)", "cjson.encode(s)", 20000},
    {LONG(" ") "s = s .. 1", "cjson.decode(s)", 20000},
    {LONG(" ") "s = s .. 1", "local n = s + 1", 10000},
    {LONG("\\0") "local u = s .. 1", "local b = s < u", 50000},
    {LONG("x") "local u = s .. 1", "u = s .. 1", 500},
    {LONG("x") "s = '[' .. s .. ']*'", "('x'):rep(100):find(s)", 500000},
    {ARRAY, "cjson.encode(t)", 500000},
    {ARRAY CLEARED, "next(t)", 5000},
    {ARRAY, "t[-1] = 1", 5000},
    {"local t = {} for i = 1, 2e4 do t[-i] = i end " CLEARED, "next(t)", 5000},
    {"local t = {} for i = 1, 2e4 do t[i] = {} end", "collectgarbage()", 40000},
    {"local t = {} for i = 1, 1000 do t[2^52 + i * 1023] = i end", "local v = t[2^52]", 900},
    /* These keys collide only once the last one has doubled the table. */
    {"local t = {} for i = 1, 1024 do t[2^52 + i * 2047] = i end", "t.x = 1", 400000},
    {"local t = {} for i = 1, 90 do t = setmetatable({}, {__index = t}) end", "local v = t.x", 90},
    {"local f = loadstring('local a, b if a then ' .. ('a = b '):rep(1e4) .. 'end a()')",
     "pcall(f)", 5000},
    {"local function f(n, ...) for i = 1, n do f(0, ...) end end f(0, unpack({}, 1, 5000)) "
     "local n = 0",
     "f(10, unpack({}, 1, 5000))", 25000},
    {"local f = loadstring('for i = 1, 1e4 do local a' .. (', a'):rep(190) .. ' end')", "f()",
     100000},
    {"local s = ('local a' .. (', a'):rep(190) .. ' return function() '):rep(40) .. "
     "('b = b '):rep(1000)",
     "loadstring(s)", 1000000},
    {"local a, b = 1e308, 3e-308", "math.fmod(a, b)", 500},
    {"local a = 1.1", "a = a ^ a", 9},
    {"local a = 1e-300", "a = a .. ''", 50},
};

UNIT_TEST(script_metering, charges_for_the_work_within_one_instruction)
{
    for (size_t i = 0; i < COUNT(costly); i++) {
        uint64_t steps[2];
        for (int is_done = 0; is_done < 2; is_done++) {
            char text[1024];
            (void)snprintf(text, sizeof(text), "%s if 1 == %d then %s end return 1",
                           costly[i].preparation, is_done, costly[i].operation);
            const struct engine_lab_outcome outcome = engine_lab_run(text, latest);
            CU_ASSERT_STRING_EQUAL(outcome.text, ":1\r\n");
            steps[is_done] = outcome.steps;
        }
        if (steps[1] < steps[0] + costly[i].steps_min) {
            (void)fprintf(stderr, "%s: %" PRIu64 " steps, %" PRIu64 " without it\n",
                          costly[i].operation, steps[1], steps[0]);
            CU_FAIL("an operation is too cheap");
        }
    }
}

UNIT_TEST(script_metering, ends_and_pauses_library_functions_that_run_no_instruction)
{
    static const char *const texts[] = {
        "load(math.random)",
        "local t = {} for i = 1, 60 do t = {t, t} end cjson.encode(t)",
        "local t = {} for i = 1, 9 do t[i] = t end cmsgpack.pack(t)",
        "('a'):rep(100):find(('a*'):rep(20) .. 'b')",
    };
    for (size_t i = 0; i < COUNT(texts); i++) {
        const struct engine_lab_outcome outcome =
            engine_lab_run(texts[i], (struct engine_lab_options){.steps_max = 500000});
        CU_ASSERT_STRING_EQUAL(outcome.text, "ended");
        CU_ASSERT(outcome.longest_steps < 20000);
    }
}

UNIT_TEST(script_metering, charges_one_step_for_an_instruction_of_a_plain_loop)
{
    const uint64_t steps =
        engine_lab_run("local n = 0 for i = 1, 1e6 do n = n + i end return n", latest).steps;
    CU_ASSERT(steps >= 2000000 && steps < 2002000);
}

/* Steps are replicated behaviour. The first column is what release 0.2.0 counts. */
static const struct {
    uint64_t steps_at_level_3;
    uint64_t steps_at_level_4;
    const char *text;
} recorded[] = {
    {995728, 9142955,
     "local t, r = {}, {} for i = 1, 3e4 do t['key:' .. i] = i t[i * 1.5] = i t[{}] = i end "
     "for _, v in pairs(t) do r[#r + 1] = v end return r"},
    {398875, 1088999,
     "local t, r = {}, {} for i = 1, 2e4 do t[math.random(5000)] = i % 3 > 0 and i or nil "
     "r[i] = #t + (t[0 / 0] or 0) end for k in pairs(t) do r[#r + 1] = k end return r"},
    {6335, 93976,
     "local t = {} for i = 1, 200 do t[redis.sha1hex(i)] = {i / 7, tostring(i)} end "
     "return {cjson.encode(t), cmsgpack.pack(cjson.decode(cjson.encode(t)))}"},
    {58656, 72959,
     "local t, n = {}, 0 for i = 1, 100 do t[{}] = 1 end "
     "for k in pairs(t) do t[k] = nil collectgarbage() n = n + 1 end "
     "return {n, select(2, pcall(next, t, 1)), select(2, pcall(rawset, t, 0 / 0, 1))}"},
    {73227, 175076,
     "local s = '' for i = 1, 300 do s = s .. redis.call('ECHO', ('%5.2f '):format(i ^ 1.5)) end "
     "local t = {} for w in s:gsub('%d+', '<%0>'):gmatch('[^ ]+') do t[#t + 1] = w end "
     "table.sort(t) return {loadstring('return 1')(), {ok = table.concat(t)}, {map = t}}"},
};

UNIT_TEST(script_metering, keeps_the_steps_of_each_level_and_the_results)
{
    for (size_t i = 0; i < COUNT(recorded); i++) {
        const struct engine_lab_outcome before = engine_lab_run(recorded[i].text, unmetered);
        const struct engine_lab_outcome now =
            engine_lab_run(recorded[i].text, (struct engine_lab_options){.level = LEVEL_BUDGETS});
        if (before.steps != recorded[i].steps_at_level_3 ||
            now.steps != recorded[i].steps_at_level_4) {
            (void)fprintf(stderr, "script %zu: %" PRIu64 ", %" PRIu64 "\n", i + 1, before.steps,
                          now.steps);
            CU_FAIL("the steps of a script have changed");
        }
        CU_ASSERT_EQUAL(now.text[0], '*');
        CU_ASSERT_EQUAL(now.reply_hash, before.reply_hash);
        CU_ASSERT_EQUAL(engine_lab_run(recorded[i].text, latest).reply_hash, before.reply_hash);
    }
}

UNIT_TEST(script_metering, does_not_depend_on_what_the_node_ran_before)
{
    struct buf constants = {0};
    buf_append_format(&constants, "local t = {");
    for (int i = 0; i < 26; i++) { /* similar, so that the compiled script differs by level */
        buf_append_format(&constants, "['%c%041d'] = %d, ", 'a' + i, 0, i);
    }
    buf_append_format(&constants, "} return cjson.encode(t)%c", '\0');
    const char *texts[] = {(const char *)buf_slice(&constants).bytes, recorded[0].text,
                           recorded[2].text};
    struct engine_lab_options used = {.engine = script_engine_create()};
    for (size_t i = 0; i < COUNT(texts); i++) {
        const struct engine_lab_outcome fresh = engine_lab_run(texts[i], latest);
        used.level = LEVEL_BUDGETS - 1;
        (void)engine_lab_run(texts[i], used);
        used.level = LEVEL_LATEST;
        for (int run = 0; run < 2; run++) {
            const struct engine_lab_outcome again = engine_lab_run(texts[i], used);
            CU_ASSERT_EQUAL(again.steps, fresh.steps);
            CU_ASSERT_EQUAL(again.rests, fresh.rests);
            CU_ASSERT_EQUAL(again.reply_hash, fresh.reply_hash);
        }
    }
    script_engine_destroy(used.engine);
    buf_deinit(&constants);
}

UNIT_TEST(script_strings, that_are_similar_take_linear_time_and_stay_unique)
{
    /* Half of the records are collected before all are looked up again. */
    const struct engine_lab_outcome outcome =
        engine_lab_run("local t, n, pad = {}, 0, ('x'):rep(470) "
                       "for i = 1, 1e4 do t[" RECORD "] = i end "
                       "for i = 1, 5e3 do t[" RECORD "] = nil end collectgarbage() "
                       "for i = 1, 1e4 do n = n + (t[" RECORD "] == i and 1 or 0) end return n",
                       latest);
    CU_ASSERT_STRING_EQUAL(outcome.text, ":5000\r\n");
    CU_ASSERT(outcome.steps < 30000 * 600);
}

UNIT_TEST(script_numbers, give_the_same_text_on_every_processor)
{
    static const char *const rows[][2] = {
        {"cjson.encode({[1766736000000] = 'x'})", "{\"1766736000000\":\"x\"}"},
        {"#cjson.decode(cjson.encode({[2^31] = {1, 2}, [1] = 3}))['2147483648']", "2"},
        {"#cjson.encode({[2^40] = 1, [2^41] = 1, [2^42] = 1, [2] = 1, [3] = 1})", "67"},
        {"cjson.encode({{[2^32] = 1}, {2^40}})", "[{\"4294967296\":1},[1099511627776]]"},
        {"('%.2f %g %E'):format(nan, -nan, -nan)", "-nan -nan -NAN"},
        {"cjson.encode_invalid_numbers(true) and cjson.encode({nan, -nan})", "[nan,nan]"},
        {"nan .. -nan", "-nan-nan"},
        {"tostring(struct.pack('df', nan, nan) == struct.pack('df', -nan, -nan))", "true"},
        {"tostring(cmsgpack.pack(nan) == cmsgpack.pack(-nan))", "true"},
        {"tostring(pcall(cjson.encode_sparse_array, false, 1e300))", "true"},
        {"('%d %x'):format(1e300, -1e300)", "-9223372036854775808 8000000000000000"},
        {"bit.tohex(1e300) .. bit.tohex(nan) .. bit.tohex(-nan)", "8800759c0000000000000000"},
    };
    for (size_t i = 0; i < COUNT(rows); i++) {
        char text[256];
        char expected[256];
        (void)snprintf(text, sizeof(text), "local nan = tonumber('0') / 0 return {ok = '' .. (%s)}",
                       rows[i][0]);
        (void)snprintf(expected, sizeof(expected), "+%s\r\n", rows[i][1]);
        const struct engine_lab_outcome outcome = engine_lab_run(text, latest);
        if (strcmp(outcome.text, expected) != 0) {
            (void)fprintf(stderr, "%s gives %s", rows[i][0], outcome.text);
            CU_FAIL("a number gives another text");
        }
    }
}

/* Tables with holes, too: their length depends on how their elements are stored. */
UNIT_TEST(script_metering, moving_elements_at_once_gives_the_results_of_lua_for_a_step_each)
{
    const char *random_moves =
        "local t, out = {}, {} for i = 1, 20000 do local at = math.random(0, #t + 2) "
        "local kind = math.random(40) if kind == 1 then t[at] = nil "
        "elseif kind < 22 then table.insert(t, at, i) "
        "else out[#out + 1] = table.remove(t, at) or 0 end out[#out + 1] = #t end "
        "for k, v in pairs(t) do out[#out + 1] = k .. ':' .. v end return out";
    struct engine_lab_outcome now = engine_lab_run(random_moves, latest);
    CU_ASSERT(now.reply_bytes > 100000);
    CU_ASSERT_EQUAL(now.reply_hash, engine_lab_run(random_moves, unmetered).reply_hash);
    const char *drain = "local t = {} for i = 1, 2000 do t[i] = i end "
                        "while #t > 0 do table.remove(t, 1) end";
    CU_ASSERT(engine_lab_run(drain, latest).steps < 2000 * 1000 * 5 / 4);
}
