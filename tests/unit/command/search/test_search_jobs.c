/* test_search_jobs.c -- queries that pause, wait and start over, on a node with a simulated clock.
 */
#include <stdio.h>

#include "base/mem.h"
#include "base/slot_set.h"
#include "command/meter.h"
#include "command/search/search_node.h"
#include "kv/keyspace/keyspace_peek.h"
#include "kv/keyspace/keyspace_probe.h"
#include "kv/keyspace/keyspace_slots.h"
#include "lib/unit_text.h"
#include "unit/command/search/job_lab.h"

UNIT_TEST(search_jobs, a_short_query_completes_in_its_first_call)
{
    job_lab_open();
    job_lab_settle();
    job_lab.tick_us = 1;
    (void)command_lab_run("HSET d:5 n 7");
    struct search_job *job = NULL;
    job_lab_call("FT.SEARCH i @n:[7,7] NOCONTENT", &job);
    CU_ASSERT_PTR_NULL_FATAL(job);
    EXPECT_TEXT(unit_text_take(&job_lab.out), "*2\r\n:1\r\n$3\r\nd:5\r\n");
    EXPECT_TEXT(job_lab_ask("FT.SEARCH j *", NULL), "-j: no such index\r\n");
    EXPECT_TEXT(job_lab_ask("FT.INFO j", NULL), "-Unknown index name\r\n");
    job_lab_settle();
    CU_ASSERT_EQUAL(search_node_due_ms(job_lab.node), UINT64_MAX);
    job_lab_close();
}

/* The clock is read once for each share of the work. */
UNIT_TEST(search_jobs, a_count_does_not_load_the_values_to_sort_by)
{
    job_lab_open();
    (void)command_lab_run("FT.CREATE j PREFIX 1 d: SCHEMA m TAG");
    job_lab_settle();
    job_lab.tick_us = 1;
    uint64_t took_us[2];
    for (int sorts = 0; sorts <= 1; sorts++) {
        const uint64_t begun_us = job_lab.now_us;
        EXPECT_TEXT(
            job_lab_ask(sorts ? "FT.SEARCH j * SORTBY m LIMIT 0 0" : "FT.SEARCH j * LIMIT 0 0",
                        NULL),
            "*1\r\n:2000\r\n");
        took_us[sorts] = job_lab.now_us - begun_us;
    }
    CU_ASSERT(took_us[1] <= took_us[0] + 1);
    job_lab_close();
}

UNIT_TEST_LARGE(search_jobs, queries_show_one_instant_although_writes_outrun_the_indexer)
{
    job_lab_open();
    job_lab_settle();
    job_lab.tick_us = 300;
    for (int i = 0; i < 3; i++) {
        struct search_job *other = job_lab_begin_paused(SUMS);
        job_lab_transfer();
        EXPECT_TEXT(job_lab_ask(SUMS, job_lab_transfer), SUMS_OF("2000"));
        EXPECT_TEXT(job_lab_complete(SUMS, &other, job_lab_transfer), SUMS_OF("2000"));
    }
    job_lab_close();
}

UNIT_TEST(search_jobs, a_paused_query_keeps_deleted_keys_and_their_copies_are_freed)
{
    job_lab_open();
    job_lab_settle();
    struct search_job *job = job_lab_begin_paused(SUMS);
    const uint64_t bytes = search_node_bytes(job_lab.node);
    for (int i = 0; i < DOCUMENTS; i++) {
        (void)command_lab_run(i % 2 == 0 ? "DEL d:%d" : "SET d:%d text", i);
    }
    EXPECT_TEXT(job_lab_complete(SUMS, &job, NULL), SUMS_OF("2000"));
    EXPECT_TEXT(job_lab_ask(COUNT_ALL, NULL), "*1\r\n:0\r\n");
    job_lab_settle();
    CU_ASSERT(search_node_bytes(job_lab.node) < bytes / 2);
    job_lab_close();
}

UNIT_TEST(search_jobs, a_query_starts_over_if_a_changed_key_was_too_large_to_copy)
{
    job_lab_open();
    for (int i = 0; i < 33 * 1024; i++) {
        (void)command_lab_run("HSET d:large %d x", i);
    }
    (void)command_lab_run("HSET d:large n 0 m 0");
    job_lab_settle();
    struct search_job *job = job_lab_begin_paused(SUMS);
    (void)command_lab_run("HSET d:large n 5");
    (void)command_lab_run("HSET d:new n -5 m 0");
    EXPECT_TEXT(job_lab_complete(SUMS, &job, NULL), SUMS_OF("2002"));
    /* Now the indexer needs the former value. */
    job_lab_transfer();
    (void)command_lab_run("HSET d:large n 6");
    job = job_lab_begin_paused(COUNT_ALL);
    (void)command_lab_run("HSET d:large n 7");
    EXPECT_TEXT(job_lab_complete(COUNT_ALL, &job, NULL), "*1\r\n:2002\r\n");
    job_lab_close();
}

UNIT_TEST(search_jobs, a_key_that_changes_again_while_a_query_waits_is_indexed_twice)
{
    static const char query[] = "FT.SEARCH i @n:[100,100] NOCONTENT";
    job_lab_open();
    (void)command_lab_run("HSET d:last n 0");
    job_lab_settle();
    job_lab_transfer();
    (void)command_lab_run("HSET d:last n 100");
    struct search_job *job = NULL;
    job_lab.tick_us = 300;
    job_lab_call(query, &job);
    CU_ASSERT_PTR_NOT_NULL_FATAL(job);
    (void)command_lab_run("HSET d:last n 200");
    EXPECT_TEXT(job_lab_complete(query, &job, NULL), "*2\r\n:1\r\n$6\r\nd:last\r\n");
    EXPECT_TEXT(job_lab_ask("FT.SEARCH i @n:[200,200] NOCONTENT", NULL),
                "*2\r\n:1\r\n$6\r\nd:last\r\n");
    job_lab_close();
}

UNIT_TEST(search_jobs, a_field_that_expires_during_a_query_is_still_loaded)
{
    job_lab_open();
    (void)command_lab_run("HSET d:a n 0 m 4");
    (void)command_lab_run("HSET d:z n 0 m -4");
    (void)command_lab_run("HPEXPIREAT d:z %d FIELDS 1 m", START_MS + 5);
    (void)command_lab_run("HPEXPIREAT d:a %d FIELDS 1 n", START_MS + 9);
    job_lab_settle();
    struct search_job *job = job_lab_begin_paused(SUMS);
    keyspace_set_clock(job_lab.keyspace, START_MS + 9);
    EXPECT_TEXT(job_lab_complete(SUMS, &job, NULL), SUMS_OF("2002"));
    /* The due fields have not been removed, so no key was marked. */
    EXPECT_TEXT(job_lab_ask(SUMS, NULL), SUMS_OF("2001"));
    job_lab_close();
}

UNIT_TEST(search_jobs, a_query_does_not_return_a_key_that_was_due_when_it_arrived)
{
    job_lab_open();
    (void)command_lab_run("PEXPIREAT d:7 %d", START_MS + 5);
    job_lab_settle();
    keyspace_begin_probe(job_lab.keyspace, START_MS + 5);
    job_lab.tick_us = 0;
    job_lab_call(COUNT_ALL, NULL);
    CU_ASSERT_EQUAL(keyspace_end_probe(job_lab.keyspace), START_MS + 5);
    /* A local read may decide not to wait, and then needs an answer. */
    struct search_job *job = NULL;
    keyspace_begin_probe(job_lab.keyspace, START_MS + 5);
    job_lab_call(COUNT_ALL, &job);
    CU_ASSERT(job != NULL && !search_job_is_done(job));
    EXPECT_TEXT(job_lab_complete(COUNT_ALL, &job, NULL), "*1\r\n:2000\r\n");
    job = job_lab_begin_paused(SUMS);
    (void)keyspace_end_probe(job_lab.keyspace);
    keyspace_set_clock(job_lab.keyspace, START_MS + 5);
    EXPECT_TEXT(job_lab_complete(SUMS, &job, NULL), SUMS_OF("1999"));
    job_lab_close();
}

UNIT_TEST(search_jobs, a_query_waits_for_the_second_expiry_if_the_first_key_was_renewed)
{
    job_lab_open();
    (void)command_lab_run("PEXPIREAT d:1 %d", START_MS + 1);
    (void)command_lab_run("PEXPIREAT d:2 %d", START_MS + 2);
    job_lab_settle();
    keyspace_begin_probe(job_lab.keyspace, START_MS + 5);
    struct search_job *job = job_lab_begin_paused(SUMS);
    (void)command_lab_run("PERSIST d:1");
    job_lab_settle();
    keyspace_begin_probe(job_lab.keyspace, START_MS + 5);
    job_lab_call(SUMS, &job);
    CU_ASSERT_EQUAL(keyspace_end_probe(job_lab.keyspace), START_MS + 2);
    search_job_end(job);
    job_lab_close();
}

UNIT_TEST(search_jobs, a_query_starts_over_when_its_data_or_index_is_replaced)
{
    job_lab_open();
    job_lab_settle();
    struct search_job *job = job_lab_begin_paused(SUMS);
    struct slot_set hidden = {{0}};
    const uint32_t slot = hash_slot(SLICE_LITERAL("d:7"));
    slot_set_add_range(&hidden, (struct slot_range){slot, slot});
    keyspace_hide_slots(job_lab.keyspace, &hidden);
    EXPECT_TEXT(job_lab_complete(SUMS, &job, NULL), SUMS_OF("1999"));

    job = job_lab_begin_paused(SUMS);
    search_node_attach(job_lab.node, job_lab.keyspace);
    keyspace_hide_slots(job_lab.keyspace, &(struct slot_set){{0}});
    EXPECT_TEXT(job_lab_complete(SUMS, &job, NULL), SUMS_OF("2000"));

    job = job_lab_begin_paused(SUMS);
    (void)command_lab_run("SWAPDB 0 1");
    EXPECT_NO_TEXT(job_lab_complete(SUMS, &job, NULL), "...2000...");
    (void)command_lab_run("SWAPDB 0 1");
    job_lab_settle();

    job = job_lab_begin_paused(SUMS);
    (void)command_lab_run("FT.DROPINDEX i");
    EXPECT_TEXT(job_lab_complete(SUMS, &job, NULL), "-i: no such index\r\n");
    job_lab_settle();
    CU_ASSERT_EQUAL(search_node_bytes(job_lab.node), 0);
    job_lab_close();
}

UNIT_TEST(search_jobs, a_query_waits_for_a_build_until_the_request_timeout)
{
    job_lab_open();
    struct search_job *job = job_lab_begin_paused(COUNT_ALL);
    CU_ASSERT(search_node_due_ms(job_lab.node) <= job_lab.now_us / 1000 + TIMEOUT_MS);
    job_lab.now_us += TIMEOUT_MS * UINT64_C(1000);
    EXPECT_TEXT(job_lab_complete(COUNT_ALL, &job, NULL),
                "-TRYAGAIN index 'i' is being built... % done\r\n");
    EXPECT_TEXT(job_lab_ask("FT.SEARCH i * NONSENSE", NULL), "-...NONSENSE...");
    EXPECT_TEXT(job_lab_ask("FT.SEARCH i * TIMEOUT 2", NULL), "-Timeout limit was reached\r\n");
    job_lab_call(COUNT_ALL, NULL);
    EXPECT_TEXT(unit_text_take(&job_lab.out), "-TRYAGAIN index 'i' is being built...");
    EXPECT_TEXT(job_lab_ask("FT.INFO i", NULL), "...indexing\r\n:1\r\n...");
    job_lab.tick_us = 20;
    EXPECT_TEXT(job_lab_ask(SUMS, job_lab_transfer), SUMS_OF("2000"));
    job_lab_close();
}

UNIT_TEST(search_jobs, a_build_pauses_without_memory_and_continues_with_it)
{
    job_lab_open();
    (void)search_node_turn(job_lab.node);
    job_lab.room = 0;
    job_lab_settle();
    EXPECT_TEXT(job_lab_ask(COUNT_ALL, NULL),
                "-OOM the build of index 'i' has paused...maxmemory...");
    job_lab_transfer();
    job_lab.room = 1;
    EXPECT_TEXT(job_lab_ask(SUMS, NULL), SUMS_OF("2000"));
    job_lab_close();
}

UNIT_TEST(search_jobs, a_command_that_cannot_wait_leaves_paused_queries_at_their_instant)
{
    job_lab_open();
    job_lab_settle();
    struct search_job *job =
        job_lab_begin_paused("FT.SEARCH i @n:[0,0]|@n:[0,1]|@n:[0,2] SORTBY n");
    (void)command_lab_run("DEL d:0");
    job_lab_call(COUNT_ALL, NULL);
    EXPECT_TEXT(unit_text_take(&job_lab.out), "*1\r\n:1999\r\n");
    EXPECT_TEXT(job_lab_complete("FT.SEARCH i *", &job, NULL), "*21\r\n:2000\r\n...");
    job_lab_close();
}

UNIT_TEST(search_jobs, a_waiting_query_sees_no_state_between_the_writes_of_a_transaction)
{
    job_lab_open();
    job_lab_settle();
    job_lab_transfer();
    struct search_job *job = NULL;
    job_lab.tick_us = 300;
    job_lab_call(COUNT_ALL, &job);
    CU_ASSERT_PTR_NOT_NULL_FATAL(job);
    job_lab_transfer();
    struct search_job *later = NULL;
    job_lab_call(COUNT_ALL, &later);
    CU_ASSERT_PTR_NOT_NULL_FATAL(later);
    (void)command_lab_run("DEL d:0");
    job_lab_call(COUNT_ALL, NULL);
    EXPECT_TEXT(unit_text_take(&job_lab.out), "*1\r\n:1999\r\n");
    (void)command_lab_run("HSET d:0 n 0");
    EXPECT_TEXT(job_lab_complete(COUNT_ALL, &later, NULL), "*1\r\n:2000\r\n");
    EXPECT_TEXT(job_lab_complete(COUNT_ALL, &job, NULL), "*1\r\n:2000\r\n");
    job_lab_close();
}

UNIT_TEST(search_jobs, budgets_stop_a_query_and_it_may_be_abandoned)
{
    job_lab_open();
    job_lab_settle();
    const uint64_t bytes = search_node_bytes(job_lab.node);
    search_job_end(job_lab_begin_paused(SUMS));
    CU_ASSERT_EQUAL(search_node_bytes(job_lab.node), bytes);
    EXPECT_TEXT(job_lab_ask("FT.AGGREGATE i * LOAD 1 @m TIMEOUT 1", NULL),
                "-Timeout limit was reached\r\n");
    job_lab.meter = &(struct meter){.steps_max = 20 * 1000};
    EXPECT_TEXT(job_lab_ask(SUMS, NULL), "-ERR the work exceeds command-max-steps...");
    job_lab_close();
}

UNIT_TEST(search_jobs, more_queries_than_fibers_all_complete)
{
    enum { JOBS = 80 };
    job_lab_open();
    job_lab_settle();
    struct search_job *jobs[JOBS];
    for (int i = 0; i < JOBS; i++) {
        jobs[i] = job_lab_begin_paused(SUMS);
    }
    job_lab.tick_us = 20;
    job_lab_transfer();
    for (int i = 0; i < JOBS; i++) {
        EXPECT_TEXT(job_lab_complete(SUMS, &jobs[i], NULL), SUMS_OF("2000"));
    }
    job_lab_close();
}

UNIT_TEST(search_jobs, only_a_backlog_of_writes_holds_further_writes_back)
{
    job_lab_open();
    while (search_node_turn(job_lab.node)) {
        CU_ASSERT_FALSE_FATAL(search_node_is_behind(job_lab.node));
    }
    int count = 0;
    for (; !search_node_is_behind(job_lab.node); count++) {
        CU_ASSERT_FATAL(count < 100 * 1000);
        (void)command_lab_run("HSET d:new%d n 0", count);
    }
    CU_ASSERT(count > DOCUMENTS);
    CU_ASSERT(search_node_turn(job_lab.node));
    CU_ASSERT_FALSE(search_node_is_behind(job_lab.node));
    job_lab_close();
}

UNIT_TEST(search_jobs, a_removed_key_stops_counting_before_its_memory_is_freed)
{
    job_lab_open();
    job_lab_settle();
    const uint64_t bytes = search_node_lasting_bytes(job_lab.node);
    const uint64_t share = search_node_key_bytes(
        job_lab.node, keyspace_peek(job_lab.keyspace, 0, SLICE_LITERAL("d:1")));
    CU_ASSERT(share > 0 && share == bytes / DOCUMENTS);
    for (int i = 0; i < DOCUMENTS / 10; i++) {
        (void)command_lab_run("DEL d:%d", i);
    }
    CU_ASSERT_EQUAL(search_node_lasting_bytes(job_lab.node), bytes - DOCUMENTS / 10 * share);
    job_lab_settle();
    CU_ASSERT(search_node_lasting_bytes(job_lab.node) < bytes - DOCUMENTS / 20 * share);
    job_lab_close();
}

static void change_page(void)
{
    (void)command_lab_run("HINCRBY d:999 n 1");
    (void)command_lab_run("HINCRBY d:999 m 1");
}

UNIT_TEST(search_jobs, a_page_whose_document_keeps_changing_is_answered_in_the_end)
{
    static const char query[] = "FT.AGGREGATE i * LOAD 2 @n @m APPLY @n==@m AS same LIMIT 1999 1";
    job_lab_open();
    job_lab_settle();
    struct search_job *job = job_lab_begin_paused(query);
    EXPECT_TEXT(job_lab_complete(query, &job, change_page),
                "*2\r\n:2000\r\n...same\r\n$1\r\n1\r\n");
    job_lab_close();
}

static void collect_part(struct buf *part)
{
    struct search_job *job = NULL;
    job_lab.wants_part = true;
    job_lab.tick_us = 0;
    job_lab_settle();
    job_lab_call(COUNT_ALL, &job);
    CU_ASSERT_PTR_NULL_FATAL(job);
    const struct slice bulk = buf_slice(&job_lab.out);
    const uint8_t *begin = (const uint8_t *)memchr(bulk.bytes, '\n', bulk.size) + 1;
    buf_append(part, begin, (size_t)(bulk.bytes + bulk.size - 2 - begin));
}

static const char *merge(struct slice first, struct slice second)
{
    const struct slice parts[] = {first, second};
    struct reply reply;
    struct command_context context = job_lab_prepare(COUNT_ALL, NULL, &reply);
    search_merge(&context, (struct text_list){parts, 2}, NULL);
    return unit_text_take(&job_lab.out);
}

UNIT_TEST(search_jobs, the_documents_of_a_frozen_slot_are_not_counted_beside_those_of_its_target)
{
    struct slot_set frozen = {{0}};
    struct slot_set others = {{0}};
    struct buf source = {0};
    struct buf target = {0};
    slot_set_add_range(&frozen, (struct slot_range){0, HASH_SLOTS / 2});
    slot_set_add_range(&others, (struct slot_range){HASH_SLOTS / 2 + 1, HASH_SLOTS - 1});
    job_lab_open();
    keyspace_count_slots(job_lab.keyspace);
    keyspace_serve_slots(job_lab.keyspace, &others);
    keyspace_hold_expiry(job_lab.keyspace, &frozen);
    collect_part(&source);
    keyspace_hold_expiry(job_lab.keyspace, NULL);
    keyspace_serve_slots(job_lab.keyspace, &frozen);
    keyspace_hide_slots(job_lab.keyspace, &others);
    collect_part(&target);
    EXPECT_TEXT(merge(buf_slice(&source), buf_slice(&target)), "*1\r\n:2000\r\n");
    buf_deinit(&source);
    buf_deinit(&target);
    job_lab_close();
}

UNIT_TEST(search_jobs, only_parts_of_equal_definitions_are_merged)
{
    job_lab_open();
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
    job_lab_close();
}

UNIT_TEST(search_jobs, a_short_query_does_not_wait_for_a_crowd_of_long_ones)
{
    enum { CROWD = 80 };
    struct search_job *jobs[CROWD];
    job_lab_open();
    job_lab_settle();
    for (int i = 0; i < CROWD; i++) {
        jobs[i] = job_lab_begin_paused(SUMS);
    }
    struct search_job *job = NULL;
    job_lab_call("FT.SEARCH i @n:[7,7]", &job);
    EXPECT_TEXT(unit_text_take(&job_lab.out), "*1\r\n:0\r\n");
    search_job_end(job);
    for (int i = 0; i < CROWD; i++) {
        search_job_end(jobs[i]);
    }
    job_lab_close();
}

UNIT_TEST(search_jobs, a_wide_row_pauses_and_counts_its_memory_as_it_grows)
{
    static const char query[] = "FT.SEARCH i @n:[1,1] RETURN 12 t AS a t AS b t AS c t AS d";
    enum { VALUE_BYTES = 4 * 1024 * 1024 };
    job_lab_open();
    struct slice words[] = {SLICE_LITERAL("HSET"), SLICE_LITERAL("d:1"), SLICE_LITERAL("t"), {0}};
    uint8_t *value = mem_alloc_zeroed(VALUE_BYTES, 1);
    words[3] = slice_of(value, VALUE_BYTES);
    struct reply reply;
    struct command_context context = job_lab_prepare("HSET d:1 t x", NULL, &reply);
    context.arguments = words;
    context.command->handler(&context);
    mem_free(value);
    (void)command_lab_run("HSET d:1 n 1");
    job_lab_settle();
    const uint64_t bytes = search_node_bytes(job_lab.node);
    struct search_job *job = job_lab_begin_paused(query);
    CU_ASSERT(search_node_bytes(job_lab.node) - bytes < 3 * VALUE_BYTES);
    (void)command_lab_run("DEL d:1");
    EXPECT_TEXT(job_lab_complete(query, &job, NULL), "*3\r\n:1\r\n$3\r\nd:1\r\n*8\r\n...");
    job_lab_close();
}

UNIT_TEST(search_jobs, the_backlogs_of_many_indexes_hold_writes_back_together)
{
    job_lab_open();
    for (int i = 0; i < 100; i++) {
        (void)command_lab_run("FT.CREATE e%d PREFIX 1 e: SCHEMA n NUMERIC", i);
    }
    job_lab.tick_us = 1;
    job_lab_settle();
    for (int i = 0; i < 700; i++) {
        CU_ASSERT(i > 100 || !search_node_is_behind(job_lab.node));
        (void)command_lab_run("SET e:%d 0", i);
    }
    CU_ASSERT(search_node_is_behind(job_lab.node));
    job_lab_settle();
    CU_ASSERT_FALSE(search_node_is_behind(job_lab.node));
    job_lab_close();
}
