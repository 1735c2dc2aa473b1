/* test_search_jobs.c -- queries that pause, wait and start over, on a node with a simulated clock.
 */
#include <stdio.h>

#include "base/level.h"
#include "base/mem.h"
#include "base/slot_set.h"
#include "command/meter.h"
#include "command/search/search_node.h"
#include "kv/keyspace/keyspace_peek.h"
#include "kv/keyspace/keyspace_probe.h"
#include "kv/keyspace/keyspace_slots.h"
#include "lib/unit_text.h"
#include "unit/command/command_lab.h"

enum { DOCUMENTS = 2000, TIMEOUT_MS = 60 * 1000, TURNS_MAX = 100 * 1000, START_MS = 1000 };

/* Reads the indexed field n, and loads m. Writers keep the sums of both at 0. */
#define SUMS                                                                                       \
    "FT.AGGREGATE i @n:[-inf,+inf] LOAD 2 @n @m GROUPBY 0 REDUCE COUNT 0 AS c REDUCE SUM 1 @n AS " \
    "n REDUCE SUM 1 @m AS m"
#define SUMS_OF(count)                                                                             \
    "*2\r\n:1\r\n*6\r\n$1\r\nc\r\n$4\r\n" count "\r\n$1\r\nn\r\n$1\r\n0\r\n$1\r\nm\r\n$1\r\n0\r\n"
#define COUNT_ALL "FT.SEARCH i * LIMIT 0 0"

static struct {
    struct keyspace *keyspace;
    struct search_node *node;
    uint64_t now_us;
    uint64_t tick_us; /* each reading of the clock takes this long */
    uint64_t room;
    bool wants_part;
    struct meter *meter;
    struct buf out;
} lab;

static uint64_t read_clock(void *context)
{
    (void)context;
    return lab.now_us += lab.tick_us;
}

static uint64_t find_room(void *context)
{
    (void)context;
    return lab.room;
}

static uint64_t find_timeout(void *context)
{
    (void)context;
    return TIMEOUT_MS;
}

static void settle(void)
{
    for (uint32_t turns = 0; search_node_turn(lab.node); turns++) {
        CU_ASSERT_FATAL(turns < TURNS_MAX);
    }
}

/* The index is defined, but not built. */
static void open_lab(void)
{
    const struct search_host host = {NULL, read_clock, find_room, find_room, find_timeout};
    memset(&lab, 0, sizeof(lab));
    lab.tick_us = 100;
    lab.room = UINT64_MAX;
    lab.keyspace = command_lab_open(LEVEL_MODULE_TYPES);
    keyspace_set_clock(lab.keyspace, START_MS);
    lab.node = search_node_create(&host, 1);
    search_node_attach(lab.node, lab.keyspace);
    for (int i = 0; i < DOCUMENTS; i++) {
        (void)command_lab_run("HSET d:%d n 0 m 0", i);
    }
    (void)command_lab_run("FT.CREATE i PREFIX 1 d: SCHEMA n NUMERIC");
}

static void close_lab(void)
{
    search_node_destroy(lab.node);
    command_lab_close();
    buf_deinit(&lab.out);
}

static struct command_context prepare(const char *line, struct search_job **job,
                                      struct reply *reply)
{
    struct command_context context = command_lab_context(line);
    buf_clear(&lab.out);
    *reply = (struct reply){.out = &lab.out, .protocol = REPLY_RESP2};
    context.reply = reply;
    context.search = lab.node;
    context.job = job;
    context.wants_part = lab.wants_part;
    context.meter = lab.meter;
    return context;
}

/* Runs the handler once. The reply is in lab.out unless a job is left. */
static void call(const char *line, struct search_job **job)
{
    struct reply reply;
    struct command_context context = prepare(line, job, &reply);
    context.command->handler(&context);
}

/* Calls `between` before each turn, unless it is NULL. */
static const char *complete(const char *line, struct search_job **job, void (*between)(void))
{
    for (uint32_t turns = 0; *job != NULL; turns++) {
        CU_ASSERT_FATAL(turns < TURNS_MAX);
        if (between != NULL) {
            between();
        }
        (void)search_node_turn(lab.node);
        if (search_job_is_done(*job)) {
            call(line, job);
        }
    }
    return unit_text_take(&lab.out);
}

static const char *ask(const char *line, void (*between)(void))
{
    struct search_job *job = NULL;
    call(line, &job);
    return complete(line, &job, between);
}

static struct search_job *begin_paused(const char *line)
{
    struct search_job *job = NULL;
    lab.tick_us = 600;
    call(line, &job);
    CU_ASSERT_PTR_NOT_NULL_FATAL(job);
    CU_ASSERT_FALSE_FATAL(search_job_is_done(job));
    return job;
}

static void transfer(void)
{
    static uint32_t count;
    for (int i = 0; i < 10; i++, count++) {
        const uint32_t from = count * 7919 % DOCUMENTS;
        const uint32_t to = count * 104729 % (DOCUMENTS - 1);
        (void)command_lab_run("HINCRBY d:%u n -1", from);
        (void)command_lab_run("HINCRBY d:%u m -3", from);
        (void)command_lab_run("HINCRBY d:%u n 1", to);
        (void)command_lab_run("HINCRBY d:%u m 3", to);
    }
}

UNIT_TEST(search_jobs, a_short_query_completes_in_its_first_call)
{
    open_lab();
    settle();
    lab.tick_us = 1;
    (void)command_lab_run("HSET d:5 n 7");
    struct search_job *job = NULL;
    call("FT.SEARCH i @n:[7,7] NOCONTENT", &job);
    CU_ASSERT_PTR_NULL_FATAL(job);
    EXPECT_TEXT(unit_text_take(&lab.out), "*2\r\n:1\r\n$3\r\nd:5\r\n");
    EXPECT_TEXT(ask("FT.SEARCH j *", NULL), "-j: no such index\r\n");
    EXPECT_TEXT(ask("FT.INFO j", NULL), "-Unknown index name\r\n");
    settle();
    CU_ASSERT_EQUAL(search_node_due_ms(lab.node), UINT64_MAX);
    close_lab();
}

/* The clock is read once for each share of the work. */
UNIT_TEST(search_jobs, a_count_does_not_load_the_values_to_sort_by)
{
    open_lab();
    (void)command_lab_run("FT.CREATE j PREFIX 1 d: SCHEMA m TAG");
    settle();
    lab.tick_us = 1;
    uint64_t took_us[2];
    for (int sorts = 0; sorts <= 1; sorts++) {
        const uint64_t begun_us = lab.now_us;
        EXPECT_TEXT(
            ask(sorts ? "FT.SEARCH j * SORTBY m LIMIT 0 0" : "FT.SEARCH j * LIMIT 0 0", NULL),
            "*1\r\n:2000\r\n");
        took_us[sorts] = lab.now_us - begun_us;
    }
    CU_ASSERT(took_us[1] <= took_us[0] + 1);
    close_lab();
}

UNIT_TEST(search_jobs, queries_show_one_instant_although_writes_outrun_the_indexer)
{
    open_lab();
    settle();
    lab.tick_us = 300;
    for (int i = 0; i < 3; i++) {
        struct search_job *other = begin_paused(SUMS);
        transfer();
        EXPECT_TEXT(ask(SUMS, transfer), SUMS_OF("2000"));
        EXPECT_TEXT(complete(SUMS, &other, transfer), SUMS_OF("2000"));
    }
    close_lab();
}

UNIT_TEST(search_jobs, a_paused_query_keeps_deleted_keys_and_their_copies_are_freed)
{
    open_lab();
    settle();
    struct search_job *job = begin_paused(SUMS);
    const uint64_t bytes = search_node_bytes(lab.node);
    for (int i = 0; i < DOCUMENTS; i++) {
        (void)command_lab_run(i % 2 == 0 ? "DEL d:%d" : "SET d:%d text", i);
    }
    EXPECT_TEXT(complete(SUMS, &job, NULL), SUMS_OF("2000"));
    EXPECT_TEXT(ask(COUNT_ALL, NULL), "*1\r\n:0\r\n");
    settle();
    CU_ASSERT(search_node_bytes(lab.node) < bytes / 2);
    close_lab();
}

UNIT_TEST(search_jobs, a_query_starts_over_if_a_changed_key_was_too_large_to_copy)
{
    open_lab();
    for (int i = 0; i < 33 * 1024; i++) {
        (void)command_lab_run("HSET d:large %d x", i);
    }
    (void)command_lab_run("HSET d:large n 0 m 0");
    settle();
    struct search_job *job = begin_paused(SUMS);
    (void)command_lab_run("HSET d:large n 5");
    (void)command_lab_run("HSET d:new n -5 m 0");
    EXPECT_TEXT(complete(SUMS, &job, NULL), SUMS_OF("2002"));
    /* Now the indexer needs the former value. */
    transfer();
    (void)command_lab_run("HSET d:large n 6");
    job = begin_paused(COUNT_ALL);
    (void)command_lab_run("HSET d:large n 7");
    EXPECT_TEXT(complete(COUNT_ALL, &job, NULL), "*1\r\n:2002\r\n");
    close_lab();
}

UNIT_TEST(search_jobs, a_key_that_changes_again_while_a_query_waits_is_indexed_twice)
{
    static const char query[] = "FT.SEARCH i @n:[100,100] NOCONTENT";
    open_lab();
    (void)command_lab_run("HSET d:last n 0");
    settle();
    transfer();
    (void)command_lab_run("HSET d:last n 100");
    struct search_job *job = NULL;
    lab.tick_us = 300;
    call(query, &job);
    CU_ASSERT_PTR_NOT_NULL_FATAL(job);
    (void)command_lab_run("HSET d:last n 200");
    EXPECT_TEXT(complete(query, &job, NULL), "*2\r\n:1\r\n$6\r\nd:last\r\n");
    EXPECT_TEXT(ask("FT.SEARCH i @n:[200,200] NOCONTENT", NULL), "*2\r\n:1\r\n$6\r\nd:last\r\n");
    close_lab();
}

UNIT_TEST(search_jobs, a_field_that_expires_during_a_query_is_still_loaded)
{
    open_lab();
    (void)command_lab_run("HSET d:a n 0 m 4");
    (void)command_lab_run("HSET d:z n 0 m -4");
    (void)command_lab_run("HPEXPIREAT d:z %d FIELDS 1 m", START_MS + 5);
    (void)command_lab_run("HPEXPIREAT d:a %d FIELDS 1 n", START_MS + 9);
    settle();
    struct search_job *job = begin_paused(SUMS);
    keyspace_set_clock(lab.keyspace, START_MS + 9);
    EXPECT_TEXT(complete(SUMS, &job, NULL), SUMS_OF("2002"));
    /* The due fields have not been removed, so no key was marked. */
    EXPECT_TEXT(ask(SUMS, NULL), SUMS_OF("2001"));
    close_lab();
}

UNIT_TEST(search_jobs, a_query_does_not_return_a_key_that_was_due_when_it_arrived)
{
    open_lab();
    (void)command_lab_run("PEXPIREAT d:7 %d", START_MS + 5);
    settle();
    keyspace_begin_probe(lab.keyspace, START_MS + 5);
    lab.tick_us = 0;
    call(COUNT_ALL, NULL);
    CU_ASSERT_EQUAL(keyspace_end_probe(lab.keyspace), START_MS + 5);
    /* A local read may decide not to wait, and then needs an answer. */
    struct search_job *job = NULL;
    keyspace_begin_probe(lab.keyspace, START_MS + 5);
    call(COUNT_ALL, &job);
    CU_ASSERT(job != NULL && !search_job_is_done(job));
    EXPECT_TEXT(complete(COUNT_ALL, &job, NULL), "*1\r\n:2000\r\n");
    job = begin_paused(SUMS);
    (void)keyspace_end_probe(lab.keyspace);
    keyspace_set_clock(lab.keyspace, START_MS + 5);
    EXPECT_TEXT(complete(SUMS, &job, NULL), SUMS_OF("1999"));
    close_lab();
}

UNIT_TEST(search_jobs, a_query_waits_for_the_second_expiry_if_the_first_key_was_renewed)
{
    open_lab();
    (void)command_lab_run("PEXPIREAT d:1 %d", START_MS + 1);
    (void)command_lab_run("PEXPIREAT d:2 %d", START_MS + 2);
    settle();
    keyspace_begin_probe(lab.keyspace, START_MS + 5);
    struct search_job *job = begin_paused(SUMS);
    (void)command_lab_run("PERSIST d:1");
    settle();
    keyspace_begin_probe(lab.keyspace, START_MS + 5);
    call(SUMS, &job);
    CU_ASSERT_EQUAL(keyspace_end_probe(lab.keyspace), START_MS + 2);
    search_job_end(job);
    close_lab();
}

UNIT_TEST(search_jobs, a_query_starts_over_when_its_data_or_index_is_replaced)
{
    open_lab();
    settle();
    struct search_job *job = begin_paused(SUMS);
    struct slot_set hidden = {{0}};
    const uint32_t slot = hash_slot(SLICE_LITERAL("d:7"));
    slot_set_add_range(&hidden, (struct slot_range){slot, slot});
    keyspace_hide_slots(lab.keyspace, &hidden);
    EXPECT_TEXT(complete(SUMS, &job, NULL), SUMS_OF("1999"));

    job = begin_paused(SUMS);
    search_node_attach(lab.node, lab.keyspace);
    keyspace_hide_slots(lab.keyspace, &(struct slot_set){{0}});
    EXPECT_TEXT(complete(SUMS, &job, NULL), SUMS_OF("2000"));

    job = begin_paused(SUMS);
    (void)command_lab_run("SWAPDB 0 1");
    EXPECT_NO_TEXT(complete(SUMS, &job, NULL), "...2000...");
    (void)command_lab_run("SWAPDB 0 1");
    settle();

    job = begin_paused(SUMS);
    (void)command_lab_run("FT.DROPINDEX i");
    EXPECT_TEXT(complete(SUMS, &job, NULL), "-i: no such index\r\n");
    settle();
    CU_ASSERT_EQUAL(search_node_bytes(lab.node), 0);
    close_lab();
}

UNIT_TEST(search_jobs, a_query_waits_for_a_build_until_the_request_timeout)
{
    open_lab();
    struct search_job *job = begin_paused(COUNT_ALL);
    CU_ASSERT(search_node_due_ms(lab.node) <= lab.now_us / 1000 + TIMEOUT_MS);
    lab.now_us += TIMEOUT_MS * UINT64_C(1000);
    EXPECT_TEXT(complete(COUNT_ALL, &job, NULL),
                "-TRYAGAIN index 'i' is being built... % done\r\n");
    EXPECT_TEXT(ask("FT.SEARCH i * NONSENSE", NULL), "-...NONSENSE...");
    EXPECT_TEXT(ask("FT.SEARCH i * TIMEOUT 2", NULL), "-Timeout limit was reached\r\n");
    call(COUNT_ALL, NULL);
    EXPECT_TEXT(unit_text_take(&lab.out), "-TRYAGAIN index 'i' is being built...");
    EXPECT_TEXT(ask("FT.INFO i", NULL), "...indexing\r\n:1\r\n...");
    lab.tick_us = 20;
    EXPECT_TEXT(ask(SUMS, transfer), SUMS_OF("2000"));
    close_lab();
}

UNIT_TEST(search_jobs, a_build_pauses_without_memory_and_continues_with_it)
{
    open_lab();
    (void)search_node_turn(lab.node);
    lab.room = 0;
    settle();
    EXPECT_TEXT(ask(COUNT_ALL, NULL), "-OOM the build of index 'i' has paused...maxmemory...");
    transfer();
    lab.room = 1;
    EXPECT_TEXT(ask(SUMS, NULL), SUMS_OF("2000"));
    close_lab();
}

UNIT_TEST(search_jobs, a_command_that_cannot_wait_makes_paused_queries_give_way)
{
    open_lab();
    settle();
    struct search_job *job = begin_paused("FT.SEARCH i @n:[0,0]|@n:[0,1]|@n:[0,2] SORTBY n");
    (void)command_lab_run("DEL d:0");
    call(COUNT_ALL, NULL);
    EXPECT_TEXT(unit_text_take(&lab.out), "*1\r\n:1999\r\n");
    EXPECT_TEXT(complete("FT.SEARCH i *", &job, NULL), "*21\r\n:1999\r\n...");
    close_lab();
}

UNIT_TEST(search_jobs, a_waiting_query_sees_no_state_between_the_writes_of_a_transaction)
{
    open_lab();
    settle();
    transfer();
    struct search_job *job = NULL;
    lab.tick_us = 300;
    call(COUNT_ALL, &job);
    CU_ASSERT_PTR_NOT_NULL_FATAL(job);
    transfer();
    struct search_job *later = NULL;
    call(COUNT_ALL, &later);
    CU_ASSERT_PTR_NOT_NULL_FATAL(later);
    (void)command_lab_run("DEL d:0");
    call(COUNT_ALL, NULL);
    EXPECT_TEXT(unit_text_take(&lab.out), "*1\r\n:1999\r\n");
    (void)command_lab_run("HSET d:0 n 0");
    EXPECT_TEXT(complete(COUNT_ALL, &later, NULL), "*1\r\n:2000\r\n");
    EXPECT_TEXT(complete(COUNT_ALL, &job, NULL), "*1\r\n:2000\r\n");
    close_lab();
}

UNIT_TEST(search_jobs, budgets_stop_a_query_and_it_may_be_abandoned)
{
    open_lab();
    settle();
    const uint64_t bytes = search_node_bytes(lab.node);
    search_job_end(begin_paused(SUMS));
    CU_ASSERT_EQUAL(search_node_bytes(lab.node), bytes);
    EXPECT_TEXT(ask("FT.AGGREGATE i * LOAD 1 @m TIMEOUT 1", NULL),
                "-Timeout limit was reached\r\n");
    lab.meter = &(struct meter){.steps_max = 20 * 1000};
    EXPECT_TEXT(ask(SUMS, NULL), "-ERR the work exceeds command-max-steps...");
    close_lab();
}

UNIT_TEST(search_jobs, more_queries_than_fibers_all_complete)
{
    enum { JOBS = 80 };
    open_lab();
    settle();
    struct search_job *jobs[JOBS];
    for (int i = 0; i < JOBS; i++) {
        jobs[i] = begin_paused(SUMS);
    }
    lab.tick_us = 20;
    transfer();
    for (int i = 0; i < JOBS; i++) {
        EXPECT_TEXT(complete(SUMS, &jobs[i], NULL), SUMS_OF("2000"));
    }
    close_lab();
}

UNIT_TEST(search_jobs, only_a_backlog_of_writes_holds_further_writes_back)
{
    open_lab();
    while (search_node_turn(lab.node)) {
        CU_ASSERT_FALSE_FATAL(search_node_is_behind(lab.node));
    }
    int count = 0;
    for (; !search_node_is_behind(lab.node); count++) {
        CU_ASSERT_FATAL(count < 100 * 1000);
        (void)command_lab_run("HSET d:new%d n 0", count);
    }
    CU_ASSERT(count > DOCUMENTS);
    CU_ASSERT(search_node_turn(lab.node));
    CU_ASSERT_FALSE(search_node_is_behind(lab.node));
    close_lab();
}

UNIT_TEST(search_jobs, a_removed_key_stops_counting_before_its_memory_is_freed)
{
    open_lab();
    settle();
    const uint64_t bytes = search_node_lasting_bytes(lab.node);
    const uint64_t share =
        search_node_key_bytes(lab.node, keyspace_peek(lab.keyspace, 0, SLICE_LITERAL("d:1")));
    CU_ASSERT(share > 0 && share == bytes / DOCUMENTS);
    for (int i = 0; i < DOCUMENTS / 10; i++) {
        (void)command_lab_run("DEL d:%d", i);
    }
    CU_ASSERT_EQUAL(search_node_lasting_bytes(lab.node), bytes - DOCUMENTS / 10 * share);
    settle();
    CU_ASSERT(search_node_lasting_bytes(lab.node) < bytes - DOCUMENTS / 20 * share);
    close_lab();
}

static void collect_part(struct buf *part)
{
    struct search_job *job = NULL;
    lab.wants_part = true;
    lab.tick_us = 0;
    settle();
    call(COUNT_ALL, &job);
    CU_ASSERT_PTR_NULL_FATAL(job);
    const struct slice bulk = buf_slice(&lab.out);
    const uint8_t *begin = (const uint8_t *)memchr(bulk.bytes, '\n', bulk.size) + 1;
    buf_append(part, begin, (size_t)(bulk.bytes + bulk.size - 2 - begin));
}

static const char *merge(struct slice first, struct slice second)
{
    const struct slice parts[] = {first, second};
    struct reply reply;
    struct command_context context = prepare(COUNT_ALL, NULL, &reply);
    search_merge(&context, (struct text_list){parts, 2});
    return unit_text_take(&lab.out);
}

UNIT_TEST(search_jobs, only_parts_of_equal_definitions_are_merged)
{
    open_lab();
    struct buf before = {0};
    struct buf after = {0};
    collect_part(&before);
    (void)command_lab_run("FT.ALTER i SCHEMA ADD m NUMERIC");
    collect_part(&after);
    EXPECT_TEXT(merge(buf_slice(&before), buf_slice(&before)), "*1\r\n:4000\r\n");
    EXPECT_TEXT(merge(buf_slice(&before), buf_slice(&after)), "-TRYAGAIN ...definition...");
    EXPECT_TEXT(merge(buf_slice(&before), slice_of(before.bytes, 3)), "-ERR ...malformed...");
    buf_deinit(&before);
    buf_deinit(&after);
    close_lab();
}

UNIT_TEST(search_jobs, a_short_query_does_not_wait_for_a_crowd_of_long_ones)
{
    enum { CROWD = 80 };
    struct search_job *jobs[CROWD];
    open_lab();
    settle();
    for (int i = 0; i < CROWD; i++) {
        jobs[i] = begin_paused(SUMS);
    }
    struct search_job *job = NULL;
    call("FT.SEARCH i @n:[7,7]", &job);
    EXPECT_TEXT(unit_text_take(&lab.out), "*1\r\n:0\r\n");
    search_job_end(job);
    for (int i = 0; i < CROWD; i++) {
        search_job_end(jobs[i]);
    }
    close_lab();
}

UNIT_TEST(search_jobs, a_wide_row_pauses_and_counts_its_memory_as_it_grows)
{
    static const char query[] = "FT.SEARCH i @n:[1,1] RETURN 12 t AS a t AS b t AS c t AS d";
    enum { VALUE_BYTES = 4 * 1024 * 1024 };
    open_lab();
    struct slice words[] = {SLICE_LITERAL("HSET"), SLICE_LITERAL("d:1"), SLICE_LITERAL("t"), {0}};
    uint8_t *value = mem_alloc_zeroed(VALUE_BYTES, 1);
    words[3] = slice_of(value, VALUE_BYTES);
    struct reply reply;
    struct command_context context = prepare("HSET d:1 t x", NULL, &reply);
    context.arguments = words;
    context.command->handler(&context);
    mem_free(value);
    (void)command_lab_run("HSET d:1 n 1");
    settle();
    const uint64_t bytes = search_node_bytes(lab.node);
    struct search_job *job = begin_paused(query);
    CU_ASSERT(search_node_bytes(lab.node) - bytes < 3 * VALUE_BYTES);
    (void)command_lab_run("DEL d:1");
    EXPECT_TEXT(complete(query, &job, NULL), "*3\r\n:1\r\n$3\r\nd:1\r\n*8\r\n...");
    close_lab();
}

UNIT_TEST(search_jobs, the_backlogs_of_many_indexes_hold_writes_back_together)
{
    open_lab();
    for (int i = 0; i < 100; i++) {
        (void)command_lab_run("FT.CREATE e%d PREFIX 1 e: SCHEMA n NUMERIC", i);
    }
    lab.tick_us = 1;
    settle();
    for (int i = 0; i < 700; i++) {
        CU_ASSERT(i > 100 || !search_node_is_behind(lab.node));
        (void)command_lab_run("SET e:%d 0", i);
    }
    CU_ASSERT(search_node_is_behind(lab.node));
    settle();
    CU_ASSERT_FALSE(search_node_is_behind(lab.node));
    close_lab();
}
