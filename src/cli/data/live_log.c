/* live_log.c -- see live_log.h, and wire/entry_run.h for the protocol. */
#include "cli/data/live_log.h"

#include <inttypes.h>

#include "base/hash.h"
#include "cli/ctl_reply.h"
#include "wire/entry_run.h"

enum { ANSWER_SECONDS = 30 };

#define ERROR_DAMAGED "the node sent a damaged or incomplete Raft log; try again"

struct live_log {
    struct ctl_copy *copy;
    redisContext *context;
    uint64_t first_index;
    uint64_t next_index;
    uint64_t end_index;
    uint64_t applied_index; /* as of the last reply */
    uint64_t commit_index;
    struct buf run; /* begins with the entry at next_index */
};

/* The node may close the connection as idle while the snapshot is being loaded. */
static redisReply *call(struct live_log *log, int count, const char **words,
                        char error[CTL_ERROR_BYTES])
{
    redisReply *reply =
        log->context == NULL ? NULL : ctl_call(log->context, ANSWER_SECONDS, count, words, error);
    if (reply != NULL) {
        return reply;
    }
    redisFree(log->context);
    log->context = ctl_connect(log->copy->target, error, CTL_ERROR_BYTES);
    return log->context == NULL ? NULL
                                : ctl_call(log->context, ANSWER_SECONDS, count, words, error);
}

static redisReply *ask(struct live_log *log, char error[CTL_ERROR_BYTES])
{
    char index[24];
    char offset[24];
    (void)snprintf(index, sizeof(index), "%" PRIu64, log->next_index);
    (void)snprintf(offset, sizeof(offset), "%zu", buf_size(&log->run));
    const char *words[] = {"QUORUM", "BACKUP", "LOG", index, offset};
    return call(log, 5, words, error);
}

static bool take_reply(struct live_log *log, const redisReply *reply, uint64_t *more)
{
    const redisReply *entries = ctl_reply_field(reply, "entries");
    uint64_t hash;
    if (entries == NULL || entries->type != REDIS_REPLY_STRING) {
        return false;
    }
    const struct slice bytes = slice_of(entries->str, entries->len);
    buf_append_slice(&log->run, bytes);
    return ctl_reply_hash(reply, "hash", &hash) && hash == hash_bytes(0, bytes) &&
           ctl_reply_number(reply, "more", more) &&
           ctl_reply_number(reply, "applied", &log->applied_index) &&
           ctl_reply_number(reply, "commit", &log->commit_index);
}

static bool fetch(struct live_log *log)
{
    bool is_taken = true;
    for (uint64_t more = 1; is_taken && more != 0;) {
        char error[CTL_ERROR_BYTES];
        redisReply *reply = ask(log, error);
        is_taken = reply != NULL && take_reply(log, reply, &more);
        if (!is_taken) {
            (void)ctl_complain(log->copy->target, reply == NULL ? error : ERROR_DAMAGED);
        }
        freeReplyObject(reply);
    }
    return is_taken;
}

static enum result next_entry(void *context, struct raft_entry *out)
{
    struct live_log *log = context;
    if (log->next_index > log->end_index) {
        return RESULT_CLOSED;
    }
    if (buf_size(&log->run) == 0 && !fetch(log)) {
        return RESULT_IO;
    }
    struct bytes_reader reader = bytes_reader_of(buf_slice(&log->run));
    struct entry_run_head head;
    struct slice payload;
    if (!entry_run_next(&reader, &head, &payload)) {
        (void)ctl_complain(log->copy->target, ERROR_DAMAGED);
        return RESULT_CORRUPT;
    }
    *out = entry_run_copy(&head, payload);
    buf_consume(&log->run, buf_size(&log->run) - bytes_left(&reader));
    if (log->next_index++ == log->copy->index) {
        log->copy->term = head.term;
    }
    return RESULT_OK;
}

static enum result rewind_log(void *context)
{
    struct live_log *log = context;
    log->next_index = log->first_index;
    buf_clear(&log->run);
    return RESULT_OK;
}

enum result live_log_replay(struct ctl_copy *copy, struct shard_replay replay, const char *path)
{
    struct live_log log = {
        .copy = copy, .first_index = copy->index + 1, .next_index = copy->index + 1};
    enum result result = RESULT_IO;
    if (fetch(&log)) {
        log.end_index =
            log.commit_index; /* Later entries can decide the outcome of earlier ones. */
        replay.last_index = replay.last_index == 0 ? log.applied_index : replay.last_index;
        replay.log = (struct replay_log){&log, next_entry, rewind_log};
        replay.may_be_empty = true;
        copy->index = replay.last_index;
        (void)fprintf(
            stderr,
            "quorumctl: the node cannot save a snapshot, so its Raft log is replayed here\n");
        result = shard_replay_write(&replay, path);
    }
    if (result == RESULT_OK) { /* This only sets backup_last_time, so a failure is harmless. */
        static const char *words[] = {"QUORUM", "BACKUP", "END", "REPLAYED"};
        char error[CTL_ERROR_BYTES];
        freeReplyObject(call(&log, 4, words, error));
    }
    redisFree(log.context);
    buf_deinit(&log.run);
    return result;
}
