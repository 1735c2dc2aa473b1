/* test_json_path.c -- compiled paths outside of commands, and their limits. The plays show what
 * each selector means. */
#include "base/level.h"
#include "command/json/json_path.h"
#include "kv/json/json_parse.h"
#include "lib/unit.h"
#include "lib/unit_text.h"
#include "unit/command/command_lab.h"

static const struct command_context unmetered;

static void append_positions(struct buf *out, const struct json_trail *trail)
{
    if (trail->parent != NULL) {
        append_positions(out, trail->parent);
        buf_append_format(out, "/%u", trail->child.position);
    }
}

static bool note_match(void *out, const struct json_trail *match)
{
    append_positions(out, match);
    buf_append_byte(out, ' ');
    return true;
}

/* The positions of all matches, or the error. */
static const char *search(const struct json_path *path, const char *document)
{
    struct buf packed = {0};
    struct buf out = {0};
    struct json_parsed parsed;
    CU_ASSERT_FATAL(json_parse(slice_of_string(document), &packed, &parsed));
    const struct json_search all = {path, false, &unmetered, note_match, &out};
    const char *error = json_path_search(&all, json_node_of(buf_slice(&packed)));
    buf_deinit(&packed);
    const char *matches = unit_text_take(&out);
    return error != NULL ? error : matches;
}

static bool compile_repeated(struct json_path *path, struct buf *text, const char *const parts[3],
                             uint32_t count)
{
    buf_append_format(text, "%s", parts[0]);
    for (uint32_t i = 0; i < count; i++) {
        buf_append_format(text, "%s", parts[1]);
    }
    buf_append_format(text, "%s", parts[2]);
    return json_path_compile(path, buf_slice(text), LEVEL_MODULE_TYPES);
}

UNIT_TEST(json_path, is_compiled_once_for_many_documents)
{
    struct json_path path;
    CU_ASSERT_FATAL(json_path_compile(&path, SLICE_LITERAL("$..[?(@.s =~ '^a' && @.n > $.n)].s"),
                                      LEVEL_LATEST));
    CU_ASSERT_STRING_EQUAL(search(&path, "{\"n\":1,\"l\":[{\"n\":2,\"s\":\"ab\"},{\"s\":\"a\"}]}"),
                           "/1/0/1 ");
    CU_ASSERT_STRING_EQUAL(search(&path, "{\"o\":{\"s\":\"a\",\"n\":0},\"n\":-1}"), "/0/0 ");
    CU_ASSERT_STRING_EQUAL(search(&path, "[]"), "");
    json_path_deinit(&path);
}

/* Evaluating any of these operands for each element would exceed the limit of a search. */
UNIT_TEST(json_path, looks_for_an_operand_from_the_root_only_once)
{
    static const char *const paths[] = {
        "$.l[?(@ > $..max)]",
        "$.l[?(@ > $..two[*])]",
        "$.l[?($..two[*] < @)]",
        "$.l[?(@ > 5 || $.l[*] == 7)]",
        "$.l[?(@ > 5 || $.l != $.l)]",
        "$.l[?(@ > count($..two.*) && @ > value($..max))]",
        "$.l[?(@ > length(value($..two)) && @ > 5)]",
        "$.l[?(@ > 5 || match($.p, $.p) || search($.q, $.q))]",
    };
    struct buf text = {0};
    buf_append_format(&text, "{\"max\":5,\"l\":[");
    for (uint32_t i = 0; i < 3000; i++) {
        buf_append_format(&text, "%u,", i % 5);
    }
    buf_append_format(&text, "6],\"two\":[9,5],\"p\":\"a{9999}\",\"q\":\"b{9999}\"}%c", 0);
    for (size_t i = 0; i < sizeof(paths) / sizeof(paths[0]); i++) {
        struct json_path path;
        CU_ASSERT_FATAL(json_path_compile(&path, slice_of_string(paths[i]), LEVEL_LATEST));
        EXPECT_TEXT(search(&path, (const char *)buf_slice(&text).bytes), "/1/3000 ");
        json_path_deinit(&path);
    }
    buf_deinit(&text);
}

UNIT_TEST(json_path, compares_with_more_matches_than_it_can_keep)
{
    struct json_path path;
    struct buf text = {0};
    buf_append_format(&text, "[[7,8],[");
    for (uint32_t i = 0; i < 600 * 1000; i++) {
        buf_append(&text, "0,", 2);
    }
    buf_append_format(&text, "8]]");
    CU_ASSERT_FATAL(json_path_compile(&path, SLICE_LITERAL("$[0][?@ == $[1][*]]"), LEVEL_LATEST));
    EXPECT_TEXT(search(&path, unit_text_take(&text)), "/0/1 ");
    json_path_deinit(&path);
}

UNIT_TEST(json_path, walks_a_long_array_backwards)
{
    enum { COUNT = 700 };
    static const int strides[] = {1, 2, 7, 255, 256, 257, 699, 700};
    for (size_t i = 0; i < sizeof(strides) / sizeof(strides[0]); i++) {
        struct json_path path;
        struct buf document = {0};
        struct buf text = {0};
        struct buf expected = {0};
        for (int n = COUNT - 1; n >= 0; n--) {
            buf_append_format(&document, "%s0%s", n == COUNT - 1 ? "[" : ",", n == 0 ? "]" : "");
            if ((COUNT - 1 - n) % strides[i] == 0) {
                buf_append_format(&expected, "/%d ", n);
            }
        }
        buf_append_format(&text, "$[::-%d]", strides[i]);
        buf_append_byte(&expected, 0);
        CU_ASSERT_FATAL(json_path_compile(&path, buf_slice(&text), LEVEL_LATEST));
        EXPECT_TEXT(search(&path, unit_text_take(&document)),
                    (const char *)buf_slice(&expected).bytes);
        json_path_deinit(&path);
        buf_deinit(&text);
        buf_deinit(&expected);
    }
}

UNIT_TEST(json_path, bounds_the_nesting_of_functions)
{
    struct json_path path;
    struct buf text = {0};
    buf_append_format(&text, "$[?");
    for (uint32_t i = 0; i < 100000; i++) {
        buf_append_format(&text, "length(");
    }
    CU_ASSERT_FALSE(json_path_compile(&path, buf_slice(&text), LEVEL_LATEST));
    EXPECT_TEXT(path.problem, "...64 levels...");
    json_path_deinit(&path);
    buf_deinit(&text);
}

/* Level 5 compares numbers as doubles unless both are int64, and its log entries still do. */
UNIT_TEST(json_path, compares_integers_with_doubles_by_the_rules_of_its_level)
{
    static const char *const rows[][4] = {
        /* The path, the document, and the matches at level 5 and from level 6 on. */
        {"$[?(@ > 1)]", "[1,1.5,2]", "/1 /2 ", "/1 /2 "},
        {"$[?(@ == 0)]", "[-0.5,0.0,0.5,1e300]", "/1 ", "/1 "},
        {"$[?(@ == 9007199254740993)]", "[9007199254740992.0,9007199254740992]", "/0 ", ""},
        {"$[?(@ == 9007199254740992.0)]", "[9007199254740993]", "/0 ", ""},
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        for (int is_exact = 0; is_exact <= 1; is_exact++) {
            struct json_path path;
            CU_ASSERT_FATAL(json_path_compile(&path, slice_of_string(rows[i][0]),
                                              is_exact ? LEVEL_EXACT_JSON : LEVEL_MODULE_TYPES));
            CU_ASSERT_STRING_EQUAL(search(&path, rows[i][1]), rows[i][2 + is_exact]);
            json_path_deinit(&path);
        }
    }
}

/* An early version of RedisJSON does not record a command that matches nothing. Others may. */
UNIT_TEST(json_path, a_doubt_that_removes_all_matches_counts_unless_it_is_of_an_early_version)
{
    static const struct {
        const char *filter;
        const char *document;
        uint32_t doubt;
        bool is_refused;
    } rows[] = {
        {"@>9007199254740992.0", "[9007199254740993]", QUIRK_OLD_COMPARISONS, true},
        {"@>0", "[1]", QUIRK_OLD_COMPARISONS, false},
        {"@!=true", "[1]", QUIRK_EARLY_FILTERS, false},
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        (void)command_lab_open(LEVEL_EXACT_JSON);
        (void)command_lab_run("JSON.SET d $ %s", rows[i].document);
        struct buf out = {0};
        buf_append_format(&out, "JSON.DEL d $[?(%s)]" JSON_PATH_REPLAY "0,%u", rows[i].filter,
                          rows[i].doubt);
        struct command_context context = command_lab_context(unit_text_take(&out));
        context.reply = &(struct reply){.out = &out, .protocol = REPLY_RESP2};
        context.command->handler(&context);
        EXPECT_TEXT(unit_text_take(&out),
                    rows[i].is_refused ? "-ERR the result depends on the source's..." : ":1\r\n");
        command_lab_close();
    }
}

/* ARRINSERT and ARRPOP leave the elements before their index in place. ARRTRIM removes them. */
UNIT_TEST(json_path, a_replay_is_refused_if_it_may_move_a_nested_array_that_matches)
{
    static const char *const rows[][3] = {
        {"ARRINSERT", "1 0", "*..."},
        {"ARRINSERT", "0 0", "-ERR the path matches nested arrays..."},
        {"ARRPOP", "1", "*..."},
        {"ARRTRIM", "1 1", "-ERR the path matches nested arrays..."},
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        (void)command_lab_open(LEVEL_EXACT_JSON);
        (void)command_lab_run("JSON.SET d $ [[[1,2],3]]");
        struct buf out = {0};
        buf_append_format(&out, "JSON.%s d $..*" JSON_PATH_REPLAY "%d,0 %s", rows[i][0],
                          QUIRK_NO_NESTED_ARRAYS, rows[i][1]);
        struct command_context context = command_lab_context(unit_text_take(&out));
        context.reply = &(struct reply){.out = &out, .protocol = REPLY_RESP2};
        context.command->handler(&context);
        EXPECT_TEXT(unit_text_take(&out), rows[i][2]);
        command_lab_close();
    }
}

UNIT_TEST(json_path, common_paths_are_static_and_allocate_nothing)
{
    static const char *const texts[] = {"$", ".", "$.a.b", "$.a[3]", "a['b'][-1].c.d.e.f"};
    for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++) {
        struct json_path path;
        CU_ASSERT(json_path_compile(&path, slice_of_string(texts[i]), LEVEL_LATEST));
        CU_ASSERT(path.is_static && path.nodes == path.inline_nodes && path.unescaped == NULL);
        CU_ASSERT_EQUAL(path.is_legacy, texts[i][0] != '$');
        json_path_deinit(&path);
    }
}

UNIT_TEST(json_path, refuses_paths_beyond_its_limits)
{
    static const char *const paths[][3] = {
        {"$", ".a", ""}, {"$[?", "!", "@]"}, {"$", "[?@", ""}, {"$[?", "@=~'a{9999}'||", "@]"}};
    for (size_t i = 0; i < sizeof(paths) / sizeof(paths[0]); i++) {
        struct json_path path;
        struct buf text = {0};
        CU_ASSERT_FALSE(compile_repeated(&path, &text, paths[i], 70000));
        CU_ASSERT(path.position < buf_size(&text)); /* it has not read all of it */
        json_path_deinit(&path);
        buf_deinit(&text);
    }
}

/* At level 5, a filter on a scalar stays at that value, so the document does not bound the
 * recursion. */
UNIT_TEST(json_path, bounds_its_recursion)
{
    for (uint32_t count = 500; count <= 5000; count *= 10) {
        struct json_path path;
        struct buf text = {0};
        CU_ASSERT(compile_repeated(&path, &text, (const char *[]){"$", "[?@]", ""}, count));
        CU_ASSERT_STRING_EQUAL(
            search(&path, "[1]"),
            count == 500
                ? "/0 "
                : "ERR the path nests too deeply: use fewer filters (the limit is 512 levels)");
        json_path_deinit(&path);
        buf_deinit(&text);
    }
}
