/* import_pipeline.c -- see import_pipeline.h. */
#include "cli/import/import_pipeline.h"

#include <stdio.h>
#include <string.h>

#include "base/mem.h"
#include "base/number.h"
#include "wire/reply.h"

enum { ANSWER_SECONDS = 30 };

uint32_t import_pipeline_begin(struct import_pipeline *pipeline, const char *name, size_t arguments)
{
    struct reply writer = {.out = &pipeline->request, .protocol = REPLY_RESP2};
    reply_array(&writer, arguments + 1);
    reply_bulk_string(&writer, name);
    return pipeline->count++;
}

void import_pipeline_add(struct import_pipeline *pipeline, struct slice word)
{
    struct reply writer = {.out = &pipeline->request, .protocol = REPLY_RESP2};
    reply_bulk(&writer, word);
}

void import_pipeline_add_text(struct import_pipeline *pipeline, const char *word)
{
    import_pipeline_add(pipeline, slice_of_string(word));
}

void import_pipeline_add_number(struct import_pipeline *pipeline, uint64_t word)
{
    char text[NUMBER_INT64_BYTES];
    import_pipeline_add(pipeline, slice_of(text, number_format_uint64(word, text)));
}

uint32_t import_pipeline_ask(struct import_pipeline *pipeline, const char *name, struct slice word)
{
    uint32_t index = import_pipeline_begin(pipeline, name, 1);
    import_pipeline_add(pipeline, word);
    return index;
}

void import_pipeline_select(struct import_pipeline *pipeline, uint64_t database)
{
    (void)import_pipeline_begin(pipeline, "SELECT", 1);
    import_pipeline_add_number(pipeline, database);
}

void import_pipeline_scan(struct import_pipeline *pipeline, uint64_t database, const char *cursor,
                          uint64_t count)
{
    import_pipeline_select(pipeline, database);
    (void)import_pipeline_begin(pipeline, "SCAN", 3);
    import_pipeline_add_text(pipeline, cursor);
    import_pipeline_add_text(pipeline, "COUNT");
    import_pipeline_add_number(pipeline, count);
}

static void free_replies(struct import_pipeline *pipeline)
{
    for (uint32_t i = 0; pipeline->replies != NULL && i < pipeline->count; i++) {
        freeReplyObject(pipeline->replies[i]);
    }
    mem_free(pipeline->replies);
    pipeline->replies = NULL;
}

void import_pipeline_expect_replies(struct import_pipeline *pipeline)
{
    free_replies(pipeline);
    pipeline->replies = mem_alloc_zeroed(pipeline->count, sizeof(redisReply *));
}

bool import_pipeline_run(struct import_pipeline *pipeline, redisContext *context, char *error)
{
    struct slice request = buf_slice(&pipeline->request);
    import_pipeline_expect_replies(pipeline);
    (void)redisSetTimeout(context, (struct timeval){ANSWER_SECONDS, 0});
    bool is_answered =
        redisAppendFormattedCommand(context, (const char *)request.bytes, request.size) == REDIS_OK;
    for (uint32_t i = 0; i < pipeline->count && is_answered; i++) {
        void *reply = NULL;
        is_answered = redisGetReply(context, &reply) == REDIS_OK;
        pipeline->replies[i] = reply;
    }
    if (!is_answered) {
        (void)snprintf(error, CTL_ERROR_BYTES, "%s", ctl_describe_failure(context));
        free_replies(pipeline);
    }
    return is_answered;
}

void import_pipeline_clear(struct import_pipeline *pipeline)
{
    free_replies(pipeline);
    buf_deinit(&pipeline->request);
    *pipeline = (struct import_pipeline){.count = 0};
}

bool import_error_is_one_of(const char *error, const char *const *prefixes)
{
    while (*prefixes != NULL && strncmp(error, *prefixes, strlen(*prefixes)) != 0) {
        prefixes++;
    }
    return *prefixes != NULL;
}

bool import_error_is_temporary(const char *error)
{
    static const char *const prefixes[] = {"BUSY ",
                                           "LOADING",
                                           "TRYAGAIN",
                                           "NOMASTERLINK",
                                           "MASTERDOWN",
                                           "CLUSTERDOWN",
                                           "UNKNOWN ",
                                           "NOREPLICAS",
                                           "ERR max number of clients",
                                           NULL};
    return import_error_is_one_of(error, prefixes);
}
