/* offline_past.c -- see offline_past.h. */
#include "storage/offline/offline_past.h"

#include <string.h>

#include "base/logger.h"
#include "base/mem.h"
#include "storage/offline/log_history.h"
#include "storage/offline/offline_internal.h"

typedef unsigned long long u64;

struct offline_past {
    struct data_dir_lock lock;
    struct log_history history;
    struct offline_summary summary;
};

enum result offline_past_open(const char *directory, uint64_t from_index, struct offline_past **out)
{
    struct offline_past *past = mem_alloc_zeroed(1, sizeof(*past));
    enum result result = offline_lock(directory, &past->lock);
    *out = NULL;
    if (result != RESULT_OK) {
        mem_free(past);
        return result;
    }
    result = log_history_open(&past->history, directory, from_index);
    result = result == RESULT_OK ? offline_summarize(&past->history.db, &past->summary) : result;
    if (result != RESULT_OK) {
        offline_past_close(past);
        return result;
    }
    *out = past;
    return RESULT_OK;
}

enum result offline_past_read(struct offline_past *past, uint64_t from_index,
                              offline_on_past_entry *on_entry, void *context)
{
    return log_history_read(&past->history, from_index, on_entry, context);
}

void offline_past_close(struct offline_past *past)
{
    if (past != NULL) {
        log_history_close(&past->history);
        data_dir_unlock(&past->lock);
        mem_free(past);
    }
}

enum result offline_read_past(const char *directory, uint64_t from_index,
                              struct offline_summary *summary, offline_on_past_entry *on_entry,
                              void *context)
{
    struct offline_past *past;
    enum result result = offline_past_open(directory, from_index, &past);
    if (result == RESULT_OK) {
        *summary = past->summary;
        result = offline_past_read(past, from_index, on_entry, context);
    }
    offline_past_close(past);
    return result;
}

/* ---- From a backup to a moment ---- */

struct checking {
    const struct offline_span *span;
    uint64_t last_index;   /* read, without a gap from the backup on */
    uint64_t commit_index; /* known, of these */
    struct raft_configuration configuration;
};

static enum result complain_of_gap(const struct offline_span *span, uint64_t first, uint64_t last)
{
    logger_log(LOGGER_ERROR,
               "the log in %s lacks the entries %llu to %llu, between the backup at index %llu and "
               "index %llu: use a later backup, or the log of another node; set keep-log to retain "
               "the log for longer",
               span->directory, (u64)first, (u64)last, (u64)span->meta->index,
               (u64)span->until_index);
    return RESULT_NOT_FOUND;
}

/* The backup's own entry, if the log still has it, must be the one that the backup is of. */
static enum result check_first(const struct checking *checking, const struct raft_entry *entry)
{
    const struct offline_span *span = checking->span;
    if (entry->index > span->meta->index + 1) {
        return complain_of_gap(span, span->meta->index + 1, entry->index - 1);
    }
    if (entry->index == span->meta->index && entry->term != span->meta->term) {
        logger_log(LOGGER_ERROR,
                   "the backup ends at entry %llu of term %llu, but that entry has term %llu in "
                   "the log in %s: they do not belong together",
                   (u64)entry->index, (u64)span->meta->term, (u64)entry->term, span->directory);
        return RESULT_IDENTITY;
    }
    return RESULT_OK;
}

static bool is_done(const struct checking *checking)
{
    uint64_t until_index = checking->span->until_index;
    return checking->last_index >= until_index && checking->commit_index >= until_index;
}

static enum result check_entry(const struct offline_past_entry *past, void *context)
{
    struct checking *checking = context;
    const struct raft_entry *entry = &past->entry;
    enum result result = checking->last_index == 0 ? check_first(checking, entry) : RESULT_OK;
    if (result == RESULT_OK && !past->follows) {
        /* What is behind the gap does not tell what became of the last ones before it. */
        return checking->last_index >= checking->span->until_index
                   ? RESULT_CLOSED
                   : complain_of_gap(checking->span, checking->last_index + 1,
                                     entry->index > checking->last_index + 1 ? entry->index - 1
                                                                             : entry->index);
    }
    if (result == RESULT_OK && entry->type == RAFT_ENTRY_CONFIGURATION) {
        result = raft_configuration_decode(blob_slice(entry->payload), &checking->configuration);
    }
    checking->last_index = entry->index;
    checking->commit_index = past->commit_index;
    return result == RESULT_OK && is_done(checking) ? RESULT_CLOSED : result;
}

/* What the only voter has on its disk is committed. */
static bool is_alone(const struct raft_configuration *configuration, uint64_t node_id)
{
    const struct raft_member *self = raft_configuration_find(configuration, node_id);
    uint32_t voters = 0;
    for (uint32_t i = 0; i < configuration->members_count; i++) {
        voters += configuration->members[i].role == RAFT_VOTER;
    }
    return voters == 1 && self != NULL && self->role == RAFT_VOTER;
}

static enum result judge(const struct checking *checking, const struct offline_summary *summary)
{
    const struct offline_span *span = checking->span;
    if (checking->last_index < span->until_index) {
        logger_log(LOGGER_ERROR,
                   "the log in %s ends at entry %llu, before %llu: choose an earlier point in "
                   "time, or use the log of a node that ran for longer",
                   span->directory, (u64)summary->last_index, (u64)span->until_index);
        return RESULT_NOT_FOUND;
    }
    bool is_end = checking->last_index == summary->last_index;
    if (is_done(checking) || (is_end && is_alone(&checking->configuration, summary->node_id))) {
        return RESULT_OK;
    }
    logger_log(
        LOGGER_ERROR,
        "the log in %s does not record entry %llu as committed, only entries up to %llu: choose an "
        "earlier point in time, or start its node, stop it after a few seconds, and try again",
        span->directory, (u64)span->until_index, (u64)checking->commit_index);
    return RESULT_CONFLICT;
}

static enum result check_cluster(const struct offline_span *span,
                                 const struct offline_summary *summary)
{
    if (memcmp(summary->cluster_id, span->meta->configuration.cluster_id, RAFT_CLUSTER_ID_BYTES) ==
        0) {
        return RESULT_OK;
    }
    logger_log(
        LOGGER_ERROR,
        "the log in %s belongs to a different cluster than the backup: use the log of a node from "
        "the backup's cluster, or a backup made since the cluster got its current ID",
        span->directory);
    return RESULT_IDENTITY;
}

enum result offline_check_span(const struct offline_span *span)
{
    if (span->until_index == span->meta->index) {
        return RESULT_OK;
    }
    struct offline_past *past;
    struct checking checking = {.span = span, .configuration = span->meta->configuration};
    enum result result = offline_past_open(span->directory, span->meta->index, &past);
    if (result != RESULT_OK) {
        return result;
    }
    result = check_cluster(span, &past->summary);
    if (result == RESULT_OK) {
        result = offline_past_read(past, span->meta->index, check_entry, &checking);
    }
    if (result == RESULT_OK || result == RESULT_CLOSED) {
        result = judge(&checking, &past->summary);
    }
    offline_past_close(past);
    return result;
}
