/* job_lab.c -- see job_lab.h. */
#include "unit/command/search/job_lab.h"

#include "base/level.h"
#include "lib/unit_text.h"

struct job_lab job_lab;

static uint64_t read_clock(void *context)
{
    (void)context;
    return job_lab.now_us += job_lab.tick_us;
}

static uint64_t find_room(void *context)
{
    (void)context;
    return job_lab.room;
}

static uint64_t find_timeout(void *context)
{
    (void)context;
    return TIMEOUT_MS;
}

void job_lab_pause(void *context)
{
    (void)context;
    job_lab.pauses++;
}

void job_lab_settle(void)
{
    for (uint32_t turns = 0; search_node_turn(job_lab.node); turns++) {
        CU_ASSERT_FATAL(turns < TURNS_MAX);
    }
}

void job_lab_open_empty(uint32_t level)
{
    const struct search_host host = {NULL,      read_clock,   find_room,
                                     find_room, find_timeout, job_lab_pause};
    memset(&job_lab, 0, sizeof(job_lab));
    job_lab.tick_us = 100;
    job_lab.room = UINT64_MAX;
    job_lab.keyspace = command_lab_open(level);
    keyspace_set_clock(job_lab.keyspace, START_MS);
    job_lab.node = search_node_create(&host, 1);
    search_node_attach(job_lab.node, job_lab.keyspace);
}

void job_lab_open(void)
{
    job_lab_open_empty(LEVEL_MODULE_TYPES);
    for (int i = 0; i < DOCUMENTS; i++) {
        (void)command_lab_run("HSET d:%d n 0 m 0", i);
    }
    (void)command_lab_run("FT.CREATE i PREFIX 1 d: SCHEMA n NUMERIC");
}

void job_lab_close(void)
{
    search_node_destroy(job_lab.node);
    command_lab_close();
    buf_deinit(&job_lab.out);
}

struct command_context job_lab_prepare(const char *line, struct search_job **job,
                                       struct reply *reply)
{
    struct command_context context = command_lab_context(line);
    buf_clear(&job_lab.out);
    *reply = (struct reply){.out = &job_lab.out, .protocol = REPLY_RESP2};
    context.reply = reply;
    context.search = job_lab.node;
    context.job = job;
    context.wants_part = job_lab.wants_part;
    context.meter = job_lab.meter;
    return context;
}

void job_lab_call(const char *line, struct search_job **job)
{
    struct reply reply;
    struct command_context context = job_lab_prepare(line, job, &reply);
    context.command->handler(&context);
}

const char *job_lab_complete(const char *line, struct search_job **job, void (*between)(void))
{
    for (uint32_t turns = 0; *job != NULL; turns++) {
        CU_ASSERT_FATAL(turns < TURNS_MAX);
        if (between != NULL) {
            between();
        }
        (void)search_node_turn(job_lab.node);
        if (search_job_is_done(*job)) {
            job_lab_call(line, job);
        }
    }
    return unit_text_take(&job_lab.out);
}

const char *job_lab_ask(const char *line, void (*between)(void))
{
    struct search_job *job = NULL;
    job_lab_call(line, &job);
    return job_lab_complete(line, &job, between);
}

struct search_job *job_lab_begin_paused(const char *line)
{
    struct search_job *job = NULL;
    job_lab.tick_us = 600;
    job_lab_call(line, &job);
    CU_ASSERT_PTR_NOT_NULL_FATAL(job);
    CU_ASSERT_FALSE_FATAL(search_job_is_done(job));
    return job;
}

void job_lab_transfer(void)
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
