/* import_limits.c -- see import_limits.h. */
#include "cli/import/import_limits.h"

#include <stdio.h>
#include <string.h>

#include "base/level.h"
#include "base/min_max.h"
#include "base/number.h"
#include "cli/ctl_info.h"

enum {
    ANSWER_SECONDS = 30,
    /* A RESTORE of this weight holds up the cluster's other clients for a fraction of a second. */
    WHOLE_MAX = 32 << 20,
    PART_MAX = 1 << 20,
    FRAME_BYTES = 1024, /* the other commands in the transaction around a part */
    /* Several nodes take this much in one write: see client/request/size_limit.c. */
    SEVERAL_BYTES_A_MS = 16 * 1024,
    SEVERAL_MS_MAX = 10000,
};

/* Writes "" for an option that the node does not report. */
static void read_text(redisContext *node, const char *name, char *out, size_t size)
{
    const char *words[] = {"CONFIG", "GET", name};
    char error[CTL_ERROR_BYTES];
    redisReply *reply = ctl_call(node, ANSWER_SECONDS, 3, words, error);
    const bool is_there = reply != NULL && reply->type == REDIS_REPLY_ARRAY &&
                          reply->elements == 2 && reply->element[1]->str != NULL;
    (void)snprintf(out, size, "%s", is_there ? reply->element[1]->str : "");
    freeReplyObject(reply);
}

/* "no" reads as 0, and "yes" as 1. */
static uint64_t read_option(redisContext *node, const char *name)
{
    char digits[32];
    read_text(node, name, digits, sizeof(digits));
    const struct slice text = slice_of_string(digits);
    uint64_t value = slice_is_word(text, "no") ? 0 : slice_is_word(text, "yes") ? 1 : UINT64_MAX;
    (void)number_parse_uint64(text, &value);
    return value;
}

static bool has_indexes(redisContext *node)
{
    const char *words[] = {"FT._LIST"};
    char error[CTL_ERROR_BYTES];
    redisReply *reply = ctl_call(node, ANSWER_SECONDS, 1, words, error);
    const bool has_any = reply != NULL && reply->elements > 0;
    freeReplyObject(reply);
    return has_any;
}

/* maxmemory includes what the node allocates at startup, and the safe limit does not. */
static void read_memory(const char *info, struct import_limits *out)
{
    uint64_t safe = ctl_info_number(info, "memory_safe_limit", 0);
    char policy[32];
    if (ctl_info_value(info, "maxmemory_policy", policy, sizeof(policy)) &&
        strcmp(policy, "noeviction") != 0 && ctl_info_number(info, "memory_safe_limit_evicts", 1)) {
        safe -= safe / 17; /* where eviction begins */
    }
    uint64_t chosen = ctl_info_number(info, "maxmemory", 0);
    uint64_t startup = ctl_info_number(info, "used_memory_startup", 0);
    out->is_maxmemory = safe == 0 || (chosen != 0 && minus_u64(chosen, startup) < safe);
    out->memory_max = out->is_maxmemory ? chosen : safe;
    out->data_max = out->is_maxmemory ? minus_u64(chosen, startup) : safe;
    out->data_used = minus_u64(ctl_info_number(info, "used_memory", 0),
                               startup + ctl_info_number(info, "mem_not_counted_for_evict", 0));
    out->maxdata = ctl_info_number(info, "maxdata", 0);
    if (out->maxdata != 0) {
        out->maxdata_used = ctl_info_number(info, "data_bytes", 0);
        out->data_max = ctl_info_number(info, "pinned_memory_limit", 0);
        out->data_used = ctl_info_number(info, "pinned_memory", 0);
    }
}

bool import_limits_read(redisContext *node, uint64_t bulk_max, struct import_limits *out)
{
    static const char *words[] = {"INFO", "memory", "raft"};
    char error[CTL_ERROR_BYTES];
    uint64_t growth = read_option(node, "command-max-growth");
    uint64_t steps = read_option(node, "command-max-steps");
    uint64_t timeout_ms = read_option(node, "request-timeout");
    redisReply *reply = ctl_call(node, ANSWER_SECONDS, 3, words, error);
    const char *info = reply != NULL && reply->str != NULL ? reply->str : "";
    uint64_t several = min_u64(timeout_ms, SEVERAL_MS_MAX) * SEVERAL_BYTES_A_MS;
    bool is_alone = ctl_info_number(info, "raft_nodes", 0) == 1;
    read_memory(info, out);
    out->has_info = reply != NULL;
    (void)ctl_info_value(info, "raft_cluster_id", out->cluster_id, sizeof(out->cluster_id));
    out->level = ctl_info_number(info, "raft_level", LEVEL_LATEST);
    out->may_be_sharded = reply == NULL || ctl_info_number(info, "raft_level", 0) >= LEVEL_SHARDS;
    out->has_libraries = ctl_info_number(info, "number_of_libraries", 0) > 0;
    out->is_foreign = reply != NULL && strstr(info, "raft_") == NULL;
    if (ctl_info_number(info, "raft_level", 0) >= LEVEL_MODULE_TYPES) {
        const uint64_t json = read_option(node, "json-and-search");
        out->has_json = json == 1;
        out->lacks_json = json == 0;
        out->has_indexes = !out->lacks_json && has_indexes(node);
    }
    if (ctl_info_number(info, "raft_level", 0) >= LEVEL_REDIS_COMPAT) {
        read_text(node, "redis-compat", out->compat, sizeof(out->compat));
    }
    freeReplyObject(reply);
    out->write_max = (is_alone ? LIMIT_ENTRY_BYTES : several) - FRAME_BYTES;
    /* Half, because a sorted set costs more than its weight, and a batch may end in such a value.
     * The budgets do not limit write_max: a command may always store its own arguments. */
    uint64_t budget = min_u64(out->write_max, min_u64(growth, steps));
    out->whole_max = min_u64(min_u64(WHOLE_MAX, bulk_max), budget / 2);
    if (out->memory_max != 0) {
        out->whole_max = min_u64(out->whole_max, out->memory_max / 8 + PART_MAX);
    }
    out->part_max = min_u64(PART_MAX, out->whole_max / 2);
    return node->err == 0;
}
