/* test_pipeline.c -- plans and pipelines, with the documents divided among several parts. */
#include "search/aggregate/pipeline.h"

#include <stdio.h>

#include "base/hash.h"
#include "lib/unit_text.h"
#include "show_datum.h"

enum { WORDS_MAX = 80, PARTS_MAX = 4, COLUMNS_MAX = 32 };

struct scenario {
    const char *steps; /* separated by spaces */
    uint32_t documents;
    uint32_t parts;
    uint64_t nearest; /* the k of KNN, or 0 */
    struct search_work work;
    /* Damages the first part: it cuts it off at this offset, or else changes the byte there. */
    size_t damage_at;
    uint8_t damage_mask;

    size_t part_bytes;
    struct search_error error;
    struct plan plan;
    struct buf out;
    char key[16];
};

static struct text_list split(const char *text, struct slice words[WORDS_MAX])
{
    return (struct text_list){words, unit_text_split(text, words, WORDS_MAX)};
}

/* In document i, n is i, x is a fraction, and every fourth one has no color. */
static struct datum value_of(struct scenario *scenario, const struct plan_source *source,
                             uint32_t i)
{
    static const char *const colors[] = {"red", "green", "blue"};
    static const char *const tags[] = {"a,b", "b", "", "c,a", "b,c"};
    if (source->kind == SOURCE_KEY) {
        const int size = snprintf(scenario->key, sizeof(scenario->key), "doc:%04u", i);
        return datum_of_text(slice_of(scenario->key, (size_t)size));
    }
    if (source->kind == SOURCE_DISTANCE) {
        return datum_of_number(abs((int)i - 5));
    }
    if (slice_is_word(source->name, "color") && i % 4 != 3) {
        return datum_of_text(slice_of_string(colors[i % 3]));
    }
    return slice_is_word(source->name, "n")      ? datum_of_number(i)
           : slice_is_word(source->name, "x")    ? datum_of_number((i * 7919 % 101) * 0.1 - 5)
           : slice_is_word(source->name, "tags") ? datum_of_text(slice_of_string(tags[i % 5]))
                                                 : (struct datum){0};
}

static bool keep_row(void *context, struct datum *row)
{
    return context == NULL && row != NULL;
}

static bool show_row(void *context, struct datum *row)
{
    struct scenario *scenario = context;
    for (uint32_t i = 0; i < scenario->plan.properties_count; i++) {
        buf_append(&scenario->out, " ", i > 0);
        show_datum(&scenario->out, &row[scenario->plan.properties[i].replied_column]);
    }
    buf_append_slice(&scenario->out, SLICE_LITERAL("; "));
    return true;
}

static bool make_part(struct scenario *scenario, uint32_t part, struct buf *out)
{
    const struct plan *plan = &scenario->plan;
    struct pipeline *pipeline = pipeline_create(plan, &scenario->work, &scenario->error);
    bool is_good = pipeline != NULL;
    for (uint32_t at = 0; is_good && at < scenario->documents; at++) {
        const uint32_t i = scenario->parts % 2 == 0 ? scenario->documents - 1 - at : at;
        struct datum row[COLUMNS_MAX];
        for (uint32_t column = 0; column < plan->sources_count; column++) {
            row[column] = value_of(scenario, &plan->sources[column], i);
        }
        is_good = hash_mix(1, i) % scenario->parts != part || pipeline_push(pipeline, row);
    }
    is_good = is_good && pipeline_put_part(pipeline, out, keep_row, NULL);
    pipeline_destroy(pipeline);
    return is_good;
}

static bool run_plan(struct scenario *scenario)
{
    struct pipeline *pipeline = pipeline_create(&scenario->plan, &scenario->work, &scenario->error);
    bool is_good = pipeline != NULL;
    for (uint32_t i = 0; is_good && i < scenario->parts; i++) {
        struct buf part = {0};
        is_good = make_part(scenario, i, &part);
        scenario->part_bytes += buf_size(&part);
        if (i == 0 && scenario->damage_at != 0 && scenario->damage_mask == 0) {
            buf_truncate(&part, scenario->damage_at);
        } else if (i == 0 && scenario->damage_at != 0) {
            part.bytes[scenario->damage_at] ^= scenario->damage_mask;
        }
        is_good = is_good && pipeline_merge_part(pipeline, buf_slice(&part));
        buf_deinit(&part);
    }
    uint64_t total = 0;
    is_good = is_good && pipeline_finish(pipeline, show_row, scenario, &total);
    buf_append_format(&scenario->out, "total %u", (unsigned)total);
    pipeline_destroy(pipeline);
    return is_good;
}

/* Leaves the rows or the error in scenario->out, which the caller frees. */
static bool run(struct scenario *scenario)
{
    struct slice words[WORDS_MAX];
    struct schema *schema = schema_parse(
        split("i SCHEMA n NUMERIC x NUMERIC color TAG tags TAG", words), &scenario->error);
    const struct slice distance = SLICE_LITERAL("distance");
    const struct query_node nearest = {.vector = {.count = scenario->nearest}};
    const struct query query = {.nearest = scenario->nearest == 0 ? NULL : &nearest,
                                .distance_names = {&distance, scenario->nearest != 0}};
    struct aggregate_request request;
    const bool is_good =
        aggregate_request_parse(split(scenario->steps, words), &request, &scenario->work,
                                &scenario->error) &&
        plan_build(&scenario->plan,
                   (struct plan_input){.request = &request, .schema = schema, .query = &query},
                   &scenario->work, &scenario->error) &&
        run_plan(scenario);
    if (!is_good) {
        buf_clear(&scenario->out);
    }
    buf_append(&scenario->out, scenario->error.text, strlen(scenario->error.text) + 1);
    plan_deinit(&scenario->plan);
    aggregate_request_deinit(&request);
    schema_destroy(schema);
    return is_good;
}

/* For each number of parts. Of an error, the beginning is enough. */
static void expect_of(struct scenario base, const char *expected)
{
    for (base.parts = 1; base.parts <= PARTS_MAX; base.parts++) {
        struct scenario scenario = base;
        const bool is_good = run(&scenario);
        const char *result = (const char *)scenario.out.bytes;
        if (is_good ? strcmp(result, expected) != 0 : !unit_begins(result, expected)) {
            printf("\n%s in %u parts gives %.300s\n", base.steps, base.parts, result);
            CU_FAIL("unexpected result");
        }
        buf_deinit(&scenario.out);
    }
}

/* Over eight documents, whose colors are red, green, blue, none, green, blue, red, none. */
static void expect(const char *steps, const char *expected)
{
    expect_of((struct scenario){.steps = steps, .documents = 8}, expected);
}

UNIT_TEST(pipeline, sorts_filters_and_limits)
{
    expect("* LOAD 3 @__key AS k FILTER @n>5", "'doc:0006' 6; 'doc:0007' 7; total 2");
    expect("* LOAD 1 n LIMIT 2 2", "2; 3; total 8");
    expect("* LIMIT 0 0", "total 8");
    expect("* LIMIT 9223372036854775807 9223372036854775807", "total 8");
    expect("* SORTBY 4 @color DESC @n DESC MAX 3", "'red' 6; 'red' 0; 'green' 4; total 8");
    expect("* LOAD 1 n SORTBY 1 @color LIMIT 5 9", "6 'red'; 3 missing; 7 missing; total 8");
    expect("* LIMIT 0 2 APPLY 0-@n AS m SORTBY 1 @m", "7 -7; 6 -6; total 8");
    expect("* SORTBY 2 @n DESC MAX 4 FILTER @n%2 APPLY @n*2 AS n", "14; 10; total 6");
    expect("* SORTBY 2 @n DESC MAX 4 SORTBY 1 @color MAX 2", "5 'blue'; 4 'green'; total 8");
    expect_of((struct scenario){.steps = "* SORTBY 2 @n DESC", .documents = 500},
              "499; 498; 497; 496; 495; 494; 493; 492; 491; 490; total 500");
    expect_of((struct scenario){.steps = "* SORTBY 1 @n GROUPBY 0 REDUCE COUNT 0", .documents = 50},
              "50; total 1");
}

UNIT_TEST(pipeline, groups_and_reduces)
{
    expect("* GROUPBY 1 @color REDUCE COUNT 0 REDUCE SUM 1 n REDUCE MIN 1 n REDUCE MAX 1 n "
           "REDUCE AVG 1 n",
           "null 2 10 3 7 5; 'blue' 2 7 2 5 3.5; 'green' 2 5 1 4 2.5; 'red' 2 6 0 6 3; total 4");
    expect("* GROUPBY 0 REDUCE STDDEV 1 n REDUCE QUANTILE 2 n 0.5 REDUCE QUANTILE 2 n 0 "
           "REDUCE QUANTILE 2 n 1 REDUCE COUNT_DISTINCT 1 color REDUCE COUNT_DISTINCTISH 1 tags "
           "REDUCE TOLIST 1 color",
           "2.44948974278 3 0 7 3 5 ['blue','green','red']; total 1");
    expect("* APPLY (@n>5)*@n AS m GROUPBY 0 REDUCE QUANTILE 2 m 0.5", "0; total 1");
    expect("* APPLY @n+1e12 AS m GROUPBY 0 REDUCE STDDEV 1 m", "2.44948974278; total 1");
    expect("* APPLY (@n==0)*1e30+(@n==7)*-1e30+(@n%7>0) AS m GROUPBY 0 REDUCE SUM 1 m",
           "6; total 1");
    expect("* GROUPBY 0 REDUCE FIRST_VALUE 1 n REDUCE FIRST_VALUE 3 n BY color "
           "REDUCE FIRST_VALUE 4 color BY n DESC REDUCE FIRST_VALUE 4 n BY color DESC",
           "0 2 null 0; total 1");
    expect("* SORTBY 2 @n DESC GROUPBY 0 REDUCE FIRST_VALUE 1 n", "7; total 1");
    expect("* GROUPBY 0 REDUCE SUM 1 color REDUCE AVG 1 color REDUCE MIN 1 color "
           "REDUCE QUANTILE 2 color 1 REDUCE RANDOM_SAMPLE 2 n 0",
           "0 nan inf nan []; total 1");
    expect(
        "* APPLY (@n==5)*5/(@n==5) AS m APPLY -1*@m AS l GROUPBY 0 REDUCE MIN 1 m REDUCE MAX 1 l",
        "5 -5; total 1");
    expect("* APPLY (@n==2)*2/(@n==2) AS m GROUPBY 0 REDUCE MIN 1 m", "2; total 1");
    expect("* FILTER 0 GROUPBY 0 REDUCE COUNT 0", "total 0");
    expect("* APPLY split(@tags) AS t GROUPBY 1 @t REDUCE COUNT 0",
           "null 2; 'a' 3; 'b' 5; 'c' 2; total 4");
    expect("* FILTER @n==0 APPLY split(@tags) AS t APPLY @t AS u GROUPBY 2 @t @u",
           "'a' 'a'; 'a' 'b'; 'b' 'a'; 'b' 'b'; total 4");
    expect("* GROUPBY 1 @tags REDUCE COUNT 0 AS c GROUPBY 1 @c REDUCE TOLIST 1 @tags "
           "SORTBY 2 @c DESC MAX 1",
           "2 ['','a,b','b']; total 2");
    expect("* GROUPBY 0 REDUCE Quantile 2 @n 0.5 SORTBY 1 @__generated_aliasquantilen,0.5",
           "3; total 1");
}

UNIT_TEST(pipeline, keeps_the_nearest_of_all_parts_before_other_steps)
{
    struct scenario scenario = {.documents = 100, .nearest = 4};
    scenario.steps = "* LOAD 1 n";
    expect_of(scenario, "0 5; 1 4; 1 6; 2 3; total 4");
    scenario.steps = "* FILTER @n>4 LIMIT 0 1";
    expect_of(scenario, "0 5; total 2");
    scenario.steps = "* GROUPBY 0 REDUCE SUM 1 n REDUCE MAX 1 distance";
    expect_of(scenario, "18 2; total 1");
}

UNIT_TEST(pipeline, refuses_bad_steps)
{
    expect("* SORTBY 1 @nope", "Property `nope` not loaded nor in schema");
    expect("* GROUPBY 0 APPLY @n", "Property `n` not loaded nor in pipeline");
    expect("* GROUPBY 0 LOAD *", "LOAD cannot be applied after");
    expect("* GROUPBY 1 n", "Bad arguments for GROUPBY: Unknown property `n`");
    expect("* GROUPBY 2 @n @n", "Property `n` specified more than once");
    expect("* GROUPBY 0 REDUCE NOPE 0", "No such reducer: NOPE");
    expect("* GROUPBY 0 REDUCE SUM 0", "Bad arguments for SUM");
    expect("* GROUPBY 0 REDUCE QUANTILE 2 n 2", "Percentage must be");
    expect("* GROUPBY 0 REDUCE QUANTILE 2 n half", "Bad arguments for QUANTILE");
    expect("* GROUPBY 0 REDUCE QUANTILE 1 n", "Bad arguments for QUANTILE");
    expect("* GROUPBY 0 REDUCE RANDOM_SAMPLE 2 n 1001", "Bad arguments for RANDOM_SAMPLE");
    expect("* GROUPBY 0 REDUCE FIRST_VALUE 4 n BY n UP", "Unknown argument `UP`");
    expect("* REDUCE COUNT 0", "Unknown argument `REDUCE`");
    expect("* SORTBY 1 ASC", "MISSING ASC or DESC");
    expect("* LOAD 2 n AS", "Bad arguments for AS");
    expect("* LIMIT 0", "Bad arguments for LIMIT");
    expect("* FORMAT EXPAND", "ERR FORMAT EXPAND is not supported");
    expect("* APPLY upper(@color)", "Could not find the value");
}

static const char *const heavy_steps[] = {
    "* APPLY split(@tags) AS t GROUPBY 2 @t @color REDUCE SUM 1 x REDUCE STDDEV 1 x REDUCE MAX 1 x "
    "REDUCE QUANTILE 2 x 0.9 REDUCE TOLIST 1 x REDUCE RANDOM_SAMPLE 2 t 3 REDUCE FIRST_VALUE 3 "
    "tags BY x REDUCE COUNT_DISTINCTISH 1 __key GROUPBY 1 @t REDUCE RANDOM_SAMPLE 2 "
    "__generated_aliastolistx 2 REDUCE SUM 1 __generated_aliassumx",
    "* APPLY split(@tags) AS t SORTBY 3 @t @x DESC LIMIT 3 7 APPLY format('%s',@n)",
    "* GROUPBY 1 @color REDUCE RANDOM_SAMPLE 2 n 5 REDUCE STDDEV 1 x REDUCE FIRST_VALUE 3 n BY x",
    "* LOAD 2 n tags",
};

#define HEAVY_COUNT (sizeof(heavy_steps) / sizeof(heavy_steps[0]))

UNIT_TEST(pipeline, results_do_not_depend_on_the_parts)
{
    for (size_t i = 0; i < HEAVY_COUNT; i++) {
        const struct scenario base = {.steps = heavy_steps[i], .documents = 700, .parts = 1};
        struct scenario whole = base;
        CU_ASSERT(run(&whole));
        expect_of(base, (const char *)whole.out.bytes);
        /* Only the state of a step travels. */
        CU_ASSERT(i == 0 || i == 3 || whole.part_bytes < 2000);
        buf_deinit(&whole.out);
    }
}

UNIT_TEST(pipeline, malformed_parts_give_an_error)
{
    for (size_t i = 0; i < HEAVY_COUNT; i++) {
        const struct scenario base = {.steps = heavy_steps[i], .documents = 3, .parts = 1};
        struct scenario whole = base;
        CU_ASSERT(run(&whole));
        buf_deinit(&whole.out);
        for (size_t at = 3; at < 3 * whole.part_bytes; at++) {
            struct scenario scenario = base;
            scenario.damage_at = at / 3;
            scenario.damage_mask = (const uint8_t[]){0, 0x07, 0xff}[at % 3];
            const bool is_good = run(&scenario);
            CU_ASSERT(is_good || scenario.error.text[0] != '\0');
            CU_ASSERT(at % 3 != 0 || unit_begins(scenario.error.text, "ERR a shard has sent"));
            buf_deinit(&scenario.out);
        }
    }
}

static void stop(struct search_work *work)
{
    work->is_stopped = true;
}

UNIT_TEST(pipeline, stops_at_any_step_and_at_any_allocation)
{
    enum { STOPS = 100 };
    for (size_t i = 0; i < HEAVY_COUNT; i++) {
        const struct scenario base = {.steps = heavy_steps[i], .documents = 60, .parts = 2};
        struct scenario whole = base;
        CU_ASSERT(run(&whole));
        for (uint64_t at = 0; at < STOPS; at++) {
            struct scenario late = base;
            late.work =
                (struct search_work){.look = stop, .look_at = whole.work.steps * at / STOPS};
            /* Collisions in a row_set depend on addresses, so this run may need fewer steps. */
            const bool is_complete = run(&late);
            CU_ASSERT(is_complete != late.work.is_stopped && late.error.text[0] == '\0');
            CU_ASSERT(!is_complete || late.work.steps < late.work.look_at);
            struct scenario small = base;
            small.work.bytes_max = 1 + at * at * 10;
            CU_ASSERT(run(&small)
                          ? at > 20 && slice_equals(buf_slice(&small.out), buf_slice(&whole.out))
                          : small.work.lacks_memory && small.error.text[0] == '\0');
            buf_deinit(&late.out);
            buf_deinit(&small.out);
        }
        buf_deinit(&whole.out);
    }
}
