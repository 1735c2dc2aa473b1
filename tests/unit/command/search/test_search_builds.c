/* test_search_builds.c -- builds of many indexes, FT.ALTER, and queries that run beside slow ones.
 */
#include <stdio.h>

#include "base/level.h"
#include "base/mem.h"
#include "command/meter.h"
#include "command/search/key_walk.h"
#include "lib/unit_text.h"
#include "unit/command/search/job_lab.h"

#define SLOW                                                                                       \
    "FT.SEARCH i @n:[0,0]|@n:[0,1]|@n:[0,2]|@n:[0,3]|@n:[0,4] SORTBY n NOCONTENT LIMIT 1999 1"
#define SLOW_REPLY "*2\r\n:2000\r\n$5\r\nd:999\r\n"

static void expect_count(const char *index, const char *query, int count)
{
    char line[128];
    char reply[32];
    (void)snprintf(line, sizeof(line), "FT.SEARCH %s %s LIMIT 0 0 DIALECT 2", index, query);
    (void)snprintf(reply, sizeof(reply), "*1\r\n:%d\r\n", count);
    EXPECT_TEXT(job_lab_ask(line, NULL), reply);
}

static void keep_state(void *context, struct slice name, const struct index_state *state)
{
    if (slice_equals(name, SLICE_LITERAL("i"))) {
        *(struct index_state *)context = *state;
    }
}

static struct index_state state_of_i(void)
{
    struct index_state state = {0};
    search_node_visit(job_lab.node, keep_state, &state);
    return state;
}

/* With a clock that stands still, each turn makes the same number of steps. */
static uint32_t count_turns_of_rebuild(int indexes)
{
    enum { KEYS = 20000 };
    job_lab_open_empty(LEVEL_LATEST);
    for (int i = 0; i < indexes; i++) {
        (void)command_lab_run("FT.CREATE i%d PREFIX 1 t%d: SCHEMA n NUMERIC", i, i);
    }
    for (int i = 0; i < KEYS; i++) {
        (void)command_lab_run("HSET t%d:%d n 1", i % indexes, i);
    }
    job_lab.tick_us = 0;
    uint32_t turns = 0;
    for (; search_node_is_rebuilding(job_lab.node); turns++) {
        CU_ASSERT_FATAL(turns < TURNS_MAX);
        (void)search_node_turn(job_lab.node);
    }
    expect_count("i0", "*", KEYS / indexes);
    expect_count("i9", "*", KEYS / indexes);
    job_lab_close();
    return turns;
}

UNIT_TEST(search_builds, one_walk_builds_all_indexes)
{
    CU_ASSERT(count_turns_of_rebuild(200) <= 2 * count_turns_of_rebuild(10));
}

UNIT_TEST(search_builds, a_key_reaches_each_index_that_covers_it_once)
{
    static const char *const prefixes[] = {"1 a",     "1 ab",   "3 abc a ab",
                                           "2 b abd", "1 abcd", "1 ac"};
    static const char *const keys[] = {"a",   "ab", "abc", "abcd", "abce",
                                       "abd", "aa", "b",   "c",    "0"};
    static const int counts[] = {7, 5, 7, 2, 1, 0};
    job_lab_open_empty(LEVEL_LATEST);
    (void)command_lab_run("FT.CREATE all SCHEMA n NUMERIC");
    for (int i = 0; i < 6; i++) {
        (void)command_lab_run("FT.CREATE %d PREFIX %s SCHEMA n NUMERIC", i, prefixes[i]);
    }
    (void)command_lab_run("FT.CREATE gone PREFIX 2 a ab SCHEMA n NUMERIC");
    job_lab_settle();
    (void)command_lab_run("FT.DROPINDEX gone");
    job_lab_settle();
    for (int i = 0; i < 10; i++) {
        (void)command_lab_run("HSET %s n 1", keys[i]);
    }
    for (int i = 0; i < 6; i++) {
        expect_count((const char[]){(char)('0' + i), 0}, "*", counts[i]);
    }
    expect_count("all", "*", 10);
    job_lab_close();
}

UNIT_TEST(search_builds, indexes_join_walks_that_are_under_way_while_keys_change)
{
    enum { INDEXES = 3 * KEY_WALKS };
    job_lab_open();
    job_lab.tick_us = 10;
    for (int i = 0; i < INDEXES; i++) {
        (void)command_lab_run("FT.CREATE j%d PREFIX 1 d: SCHEMA m NUMERIC", i);
        for (int k = 0; k < 100; k++) {
            (void)command_lab_run("DEL d:%d", i * 100 + k);
            (void)command_lab_run("HSET d:new%d m 0", i * 100 + k);
            (void)command_lab_run("MSET x%d 0 y%d 0", i * 100 + k, i * 100 + k);
        }
        (void)search_node_turn(job_lab.node);
        (void)search_node_turn(job_lab.node);
    }
    CU_ASSERT(state_of_i().is_building);
    (void)command_lab_run("FT.DROPINDEX i");
    for (int i = INDEXES; i-- > 0;) {
        char name[16];
        (void)snprintf(name, sizeof(name), "j%d", i);
        expect_count(name, "@m:[0,0]", DOCUMENTS);
    }
    job_lab_close();
}

UNIT_TEST(search_builds, a_script_does_not_wait_for_other_members_of_its_walk)
{
    job_lab_open();
    (void)command_lab_run("FT.CREATE j PREFIX 1 d: SCHEMA m NUMERIC");
    job_lab.tick_us = 1;
    job_lab_call("FT.SEARCH j * LIMIT 0 0", NULL);
    EXPECT_TEXT(unit_text_take(&job_lab.out), "*1\r\n:2000\r\n");
    expect_count("i", "*", DOCUMENTS);
    job_lab_close();
}

static void open_with_vectors(void)
{
    job_lab_open_empty(LEVEL_LATEST);
    for (int i = 0; i < DOCUMENTS; i++) {
        (void)command_lab_run("HSET d:%d n 0 m 0 t walks v %04d", i, i);
    }
    (void)command_lab_run(
        "FT.CREATE i PREFIX 1 d: SCHEMA n NUMERIC v VECTOR HNSW 8 TYPE FLOAT32 DIM "
        "1 DISTANCE_METRIC L2 EF_CONSTRUCTION 16");
}

UNIT_TEST(search_builds, a_rebuild_lasts_until_its_vectors_are_linked)
{
    open_with_vectors();
    for (uint32_t turns = 0; search_node_is_rebuilding(job_lab.node); turns++) {
        CU_ASSERT_FATAL(turns < TURNS_MAX);
        (void)search_node_turn(job_lab.node);
        search_node_note_caught_up(job_lab.node);
    }
    CU_ASSERT_EQUAL(state_of_i().figures.documents, DOCUMENTS);
    CU_ASSERT_EQUAL(state_of_i().figures.unlinked_vectors, 0);
    job_lab_close();
}

UNIT_TEST(search_builds, former_fields_answer_while_a_new_one_is_built)
{
    open_with_vectors();
    job_lab_settle();
    struct search_job *slow = job_lab_begin_paused(SLOW);
    (void)command_lab_run("FT.ALTER i SCHEMA ADD m NUMERIC");
    (void)command_lab_run("DEL d:0");
    expect_count("i", "@n:[0,0]", DOCUMENTS - 1);
    (void)command_lab_run("FT.ALTER i SCHEMA ADD t TEXT");
    struct search_job *waiting = job_lab_begin_paused("FT.SEARCH i walk LIMIT 0 0");
    for (int i = 1; i < 20; i++) {
        (void)command_lab_run("DEL d:%d", i);
        expect_count("i", "*", DOCUMENTS - 1 - i);
    }
    EXPECT_TEXT(job_lab_complete(SLOW, &slow, NULL), SLOW_REPLY);
    CU_ASSERT(state_of_i().is_building && !search_job_is_done(waiting));
    const struct slice queries[] = {SLICE_LITERAL("@n:[0,0]")};
    CU_ASSERT(
        search_node_may_wait(job_lab.node, SLICE_LITERAL("i"), (struct text_list){queries, 1}));
    EXPECT_TEXT(job_lab_complete("FT.SEARCH i walk LIMIT 0 0", &waiting, NULL), "*1\r\n:1980\r\n");
    CU_ASSERT_EQUAL(state_of_i().figures.unlinked_vectors, 0);
    expect_count("i", "@m:[0,0]", DOCUMENTS - 20);
    job_lab_close();
}

UNIT_TEST(search_builds, each_use_of_a_new_field_waits_for_it)
{
    static const char *const cases[][3] = {
        {"m NUMERIC", "FT.SEARCH i -@m:[1,1]|@n:[5,5] LIMIT 0 0", "*1\r\n:1999\r\n"},
        {"m NUMERIC", "FT.SEARCH i * SORTBY m DESC NOCONTENT LIMIT 0 1", "...d:1999\r\n"},
        {"m TAG", "FT.TAGVALS i m", "*2\r\n..."},
        {"x TAG INDEXMISSING", "FT.SEARCH i ismissing(@x) LIMIT 0 0 DIALECT 2", "*1\r\n:2000\r\n"},
        {"v VECTOR FLAT 6 TYPE FLOAT32 DIM 1 DISTANCE_METRIC L2",
         "FT.SEARCH i *=>[KNN\t1\t@v\t$q] NOCONTENT PARAMS 2 q 0000 DIALECT 2", "...d:1999\r\n"}};
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        job_lab_open();
        (void)command_lab_run("HSET d:1999 m 1 v 0000");
        job_lab_settle();
        (void)command_lab_run("FT.ALTER i SCHEMA ADD %s", cases[i][0]);
        EXPECT_TEXT(job_lab_ask(cases[i][1], NULL), cases[i][2]);
        job_lab_close();
    }
}

UNIT_TEST(search_builds, from_its_level_on_alter_adds_the_keys_that_were_skipped)
{
    for (uint32_t level = LEVEL_ALTER_SCANS_ALL - 1; level <= LEVEL_ALTER_SCANS_ALL; level++) {
        job_lab_open_empty(level);
        keyspace_set_applied_index(job_lab.keyspace, 100);
        (void)command_lab_run("HSET a n 1");
        keyspace_set_applied_index(job_lab.keyspace, 101);
        (void)command_lab_run("FT.CREATE i SKIPINITIALSCAN SCHEMA n NUMERIC");
        expect_count("i", "*", 0);
        (void)command_lab_run("FT.ALTER i SCHEMA ADD m NUMERIC");
        expect_count("i", "*", level == LEVEL_ALTER_SCANS_ALL);
        job_lab_close();
    }
}

UNIT_TEST(search_builds, a_slow_query_holds_up_neither_indexing_nor_other_queries)
{
    job_lab_open();
    job_lab_settle();
    struct search_job *slow = job_lab_begin_paused(SLOW);
    job_lab.tick_us = 1;
    for (int i = 1; i < 100; i++) {
        struct search_job *job = NULL;
        (void)command_lab_run("HSET d:%d n 9", i);
        job_lab_call("FT.SEARCH i @n:[9,9] LIMIT 0 0", &job);
        CU_ASSERT_PTR_NULL_FATAL(job);
    }
    EXPECT_TEXT(unit_text_take(&job_lab.out), "*1\r\n:99\r\n");
    CU_ASSERT(!search_job_is_done(slow) && state_of_i().figures.view_bytes > 0);
    EXPECT_TEXT(job_lab_complete(SLOW, &slow, job_lab_transfer), SLOW_REPLY);
    job_lab_settle();
    CU_ASSERT_EQUAL(state_of_i().figures.view_bytes, 0);
    job_lab_close();
}

UNIT_TEST_LARGE(search_builds, an_index_stands_still_while_its_views_take_too_much_memory)
{
    enum { LARGE = 40, VALUE_BYTES = 1024 * 1024 };
    job_lab_open();
    (void)command_lab_run("FT.ALTER i SCHEMA ADD t TAG SORTABLE UNF NOINDEX");
    uint8_t *value = mem_alloc_zeroed(VALUE_BYTES, 1);
    for (int i = 0; i < LARGE; i++) {
        char line[32];
        struct reply reply;
        (void)snprintf(line, sizeof(line), "HSET d:large%d t x", i);
        struct command_context context = job_lab_prepare(line, NULL, &reply);
        const struct slice words[] = {context.arguments[0], context.arguments[1],
                                      context.arguments[2], slice_of(value, VALUE_BYTES)};
        context.arguments = words;
        context.command->handler(&context);
    }
    mem_free(value);
    job_lab.tick_us = 1;
    job_lab_settle();
    struct search_job *slow = job_lab_begin_paused(SLOW);
    struct search_job *job = NULL;
    job_lab.tick_us = job_lab.room = 1; /* queries still get 32 MB */
    int deleted = 0;
    for (; job == NULL; deleted++) {
        CU_ASSERT_FATAL(deleted < LARGE);
        (void)command_lab_run("DEL d:large%d", deleted);
        job_lab_call(COUNT_ALL, &job);
    }
    CU_ASSERT_EQUAL(deleted, 33);
    EXPECT_TEXT(job_lab_complete(COUNT_ALL, &job, NULL), "*1\r\n:2007\r\n");
    EXPECT_TEXT(job_lab_complete(SLOW, &slow, NULL), SLOW_REPLY);
    job_lab_close();
}

static bool rest(void *context)
{
    (void)context;
    return true;
}

static const struct meter_host pausing_host = {.rest = rest, .pause = job_lab_pause};

UNIT_TEST(search_builds, a_write_under_many_indexes_pauses_only_if_they_cover_its_keys)
{
    job_lab_open_empty(LEVEL_LATEST);
    for (int i = 0; i < 500; i++) {
        (void)command_lab_run("FT.CREATE %d PREFIX 2 all: %d: SCHEMA n NUMERIC", i, i);
    }
    job_lab.tick_us = 1;
    job_lab_settle();
    job_lab_call("MSET 1:a 0 2:a 0 3:a 0 4:a 0", NULL);
    CU_ASSERT_EQUAL(job_lab.pauses, 0);
    struct meter meter;
    meter_init(&meter, job_lab.keyspace, &pausing_host, NULL);
    for (int is_metered = 0; is_metered <= 1; is_metered++) {
        job_lab.meter = is_metered ? &meter : NULL;
        job_lab.pauses = 0;
        job_lab_call("MSET all:1 0 all:2 0 all:3 0 all:4 0", NULL);
        job_lab_call("DEL all:1 all:2 all:3 all:4", NULL);
        CU_ASSERT(job_lab.pauses >= 4);
    }
    job_lab_close();
}

UNIT_TEST(search_builds, a_drop_with_documents_may_pause_after_a_few_of_them)
{
    job_lab_open();
    struct meter meter;
    meter_init(&meter, job_lab.keyspace, &pausing_host, NULL);
    job_lab.meter = &meter;
    job_lab_call("FT.DROPINDEX i DD", NULL);
    CU_ASSERT(keyspace_keys_count(job_lab.keyspace, 0) == 0 && job_lab.pauses >= DOCUMENTS / 100);
    job_lab_close();
}
