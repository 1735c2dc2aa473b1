/* import_pipeline.h -- commands that are sent together, and their replies. */
#ifndef QUORUM_CLI_IMPORT_IMPORT_PIPELINE_H
#define QUORUM_CLI_IMPORT_IMPORT_PIPELINE_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"
#include "cli/ctl.h"

/* Zeroed, it is empty. */
struct import_pipeline {
    struct buf request;
    uint32_t count;       /* of commands */
    redisReply **replies; /* one for each command after a successful run, else NULL */
};

/* Begins a command with its name. The caller then adds exactly `arguments` more words. Returns the
 * index of the command's reply. */
uint32_t import_pipeline_begin(struct import_pipeline *pipeline, const char *name,
                               size_t arguments);
void import_pipeline_add(struct import_pipeline *pipeline, struct slice word);
void import_pipeline_add_text(struct import_pipeline *pipeline, const char *word);
void import_pipeline_add_number(struct import_pipeline *pipeline, uint64_t word);

/* Adds a command with one argument, and returns the index of its reply. */
uint32_t import_pipeline_ask(struct import_pipeline *pipeline, const char *name, struct slice word);

/* Adds SELECT. */
void import_pipeline_select(struct import_pipeline *pipeline, uint64_t database);

/* Adds SELECT and SCAN. */
void import_pipeline_scan(struct import_pipeline *pipeline, uint64_t database, const char *cursor,
                          uint64_t count);

/* Frees the replies, and makes room for new ones, which are NULL until they are set. */
void import_pipeline_expect_replies(struct import_pipeline *pipeline);

/* Sends all commands and reads all replies, including errors. Can be repeated. Returns false, with
 * the cause in error (CTL_ERROR_BYTES), if the connection fails. */
bool import_pipeline_run(struct import_pipeline *pipeline, redisContext *context, char *error);

/* Frees the commands and replies. The pipeline is empty afterwards. */
void import_pipeline_clear(struct import_pipeline *pipeline);

/* The text of a string, status or error reply. It is empty for other replies. */
static inline struct slice import_reply_text(const redisReply *reply)
{
    return reply->str == NULL ? SLICE_LITERAL("") : slice_of(reply->str, (size_t)reply->len);
}

/* Whether an error means that the server is temporarily unable to serve, as -LOADING does. */
bool import_error_is_temporary(const char *error);

/* Whether an error begins with one of the prefixes, of which the last is NULL. */
bool import_error_is_one_of(const char *error, const char *const *prefixes);

#endif
