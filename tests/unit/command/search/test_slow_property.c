/* test_slow_property.c -- the property test of search (sim/lab_search.h) with queries that pause.
 *
 * While a query is paused, all documents leave the index and come back under other numbers. Further
 * keys make FT.ALTER's walk last for several rounds.
 */
#include <stdio.h>

#include "base/level.h"
#include "lib/unit.h"
#include "sim/lab_search.h"
#include "unit/command/search/job_lab.h"

enum { SEEDS = 8, ROUNDS = 50, FURTHER_KEYS = 1500 };

static struct buf replies[LAB_SEARCH_COMMANDS_MAX];
static uint32_t replies_count;
static uint32_t disturbed_count;

/* Like a transaction whose writes cancel each other, and that searches in between. */
static void renumber_documents(void)
{
    char line[64];
    for (uint32_t is_back = 0; is_back <= 1; is_back++) {
        for (uint32_t i = 0; i < LAB_SEARCH_KEYS_MAX; i++) {
            (void)snprintf(line, sizeof(line),
                           is_back ? "RENAME away:%u item:%u" : "RENAME item:%u away:%u", i, i);
            job_lab_call(line, NULL);
        }
        job_lab_call("FT.SEARCH items * LIMIT 0 0", NULL);
    }
    disturbed_count++;
}

static void run_command(void *unused, const struct slice *arguments, uint32_t count)
{
    (void)unused;
    struct search_job *job = NULL;
    for (uint32_t turns = 0; turns == 0 || job != NULL; turns++) {
        CU_ASSERT_FATAL(turns < TURNS_MAX);
        if (job == NULL || search_job_is_done(job)) {
            struct reply reply;
            struct command_context context = job_lab_prepare("DEL key", &job, &reply);
            context.command = command_lookup_words(arguments, count);
            context.arguments = arguments;
            context.arguments_count = count;
            context.command->handler(&context);
        } else {
            if (turns <= 2) {
                renumber_documents();
            }
            (void)search_node_turn(job_lab.node);
        }
    }
    buf_clear(&replies[replies_count]);
    buf_append_slice(&replies[replies_count++], buf_slice(&job_lab.out));
}

static uint64_t run_seed(uint64_t seed)
{
    job_lab_open_empty(LEVEL_LATEST);
    job_lab.tick_us = 600;
    for (int i = 0; i < FURTHER_KEYS; i++) {
        (void)command_lab_run("SET further:%d 0", i);
    }
    struct lab_search *search = lab_search_create(&(struct lab_search_setup){
        .seed = seed, .keys_count = LAB_SEARCH_KEYS_MAX, .is_slow = true, .send = run_command});
    for (int64_t round = 0; round < ROUNDS; round++) {
        struct lab_search_answer answers[LAB_SEARCH_COMMANDS_MAX] = {0};
        keyspace_set_clock(job_lab.keyspace, START_MS + 20 * round);
        replies_count = 0;
        lab_search_ask(search);
        for (uint32_t i = 0; i < replies_count; i++) {
            answers[i].reply = buf_slice(&replies[i]);
        }
        const char *problem = lab_search_judge(search, answers);
        if (problem != NULL) {
            (void)fprintf(stderr, "seed %u: %s\n", (unsigned)seed, problem);
        }
        CU_ASSERT_PTR_NULL_FATAL(problem);
    }
    const uint64_t queries = lab_search_figures(search).queries;
    lab_search_destroy(search);
    job_lab_close();
    return queries;
}

/* SEARCH_SEEDS in the environment asks for a longer run. */
UNIT_TEST_LARGE(slow_property, paused_queries_agree_with_a_scan_of_the_keys)
{
    const char *wanted = getenv("SEARCH_SEEDS");
    const uint64_t seeds = wanted == NULL ? SEEDS : strtoull(wanted, NULL, 10);
    uint64_t queries = 0;
    for (uint64_t seed = 1; seed <= seeds; seed++) {
        queries += run_seed(seed);
    }
    CU_ASSERT(queries > seeds * ROUNDS && disturbed_count > queries / 2);
    for (uint32_t i = 0; i < LAB_SEARCH_COMMANDS_MAX; i++) {
        buf_deinit(&replies[i]);
    }
}
