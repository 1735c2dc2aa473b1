/* import_memory.c -- see import_memory.h. */
#include "cli/import/import_memory.h"

#include <stdio.h>
#include <time.h>

#include "base/mem.h"
#include "base/min_max.h"
#include "cli/ctl_text.h"
#include "cli/import/import_footprint.h"
#include "cli/import/import_shards.h"

enum {
    SERVE_ITEMS = 1024, /* a live source is served after this many items */
    QUERY_COMMANDS = 1000,
    QUERY_BYTES = 1 << 20,
    MS_PER_SECOND = 1000,
};

/* For one shard. */
struct estimate {
    struct import_target *target;
    struct import_target *shard;
    char name[24]; /* "shard 1: ", or "" if the cluster is not sharded */
    const struct import_content *contents;
    uint32_t count;
    uint64_t keys;
    uint64_t needed; /* bytes for those keys */
    uint64_t whole;  /* the same with their cold values */
    uint64_t kept;   /* bytes of the cluster's own keys that are not known to be replaced */
    uint64_t kept_whole;
    struct import_pipeline query;
    uint64_t pinned[QUERY_COMMANDS + 1]; /* by command: the most that its key is taken to free */
    uint64_t database;                   /* that the query has selected */
    bool has_failed;                     /* the cluster did not answer a query */
};

/* Returns false to stop. */
typedef bool key_visitor(struct estimate *estimate, const struct import_rdb_item *item);

/* Visits the keys that the cluster will hold after the import. */
static void visit_keys(struct estimate *estimate, key_visitor *visit)
{
    const struct import_other *other = estimate->target->other;
    int64_t now_ms = (int64_t)time(NULL) * MS_PER_SECOND;
    uint64_t items = 0;
    bool goes_on = true;
    for (uint32_t i = 0; i < estimate->count && goes_on; i++) {
        struct import_rdb rdb;
        struct import_rdb_item item;
        bool is_begun = import_rdb_begin(&rdb, estimate->contents[i].dump);
        while (is_begun && goes_on && import_rdb_next(&rdb, &item) < IMPORT_RDB_END) {
            if (item.kind == IMPORT_RDB_KEY && item.database < LIMIT_DATABASES &&
                import_target_wants(estimate->target, item.database) &&
                (item.expiry_ms == 0 || item.expiry_ms > now_ms)) {
                goes_on = visit(estimate, &item);
            }
            if (other != NULL && ++items % SERVE_ITEMS == 0) {
                other->serve(other->context);
            }
        }
        import_rdb_end(&rdb);
    }
}

/* all: the estimates of all shards. */
static bool add_key(struct estimate *all, const struct import_rdb_item *item)
{
    struct estimate *estimate = &all[import_target_index(all->target, item->key)];
    const struct footprint footprint = import_footprint(item, estimate->shard->limits.maxdata != 0);
    estimate->keys += footprint.whole > 0;
    estimate->whole += footprint.whole;
    estimate->needed += footprint.pinned;
    return true;
}

static uint64_t beyond_maxdata(const struct estimate *estimate)
{
    const uint64_t maxdata = estimate->shard->limits.maxdata;
    return maxdata == 0 ? 0 : minus_u64(estimate->whole + estimate->kept_whole, maxdata);
}

static uint64_t beyond_memory(const struct estimate *estimate)
{
    const struct import_limits *limits = &estimate->shard->limits;
    return limits->memory_max == 0 ? 0
                                   : minus_u64(estimate->needed + estimate->kept, limits->data_max);
}

static bool fits(const struct estimate *estimate)
{
    return beyond_maxdata(estimate) == 0 && beyond_memory(estimate) == 0;
}

static bool fits_alone(const struct estimate *estimate)
{
    struct estimate alone = *estimate;
    alone.kept = alone.kept_whole = 0;
    return fits(&alone);
}

/* ---- Keys that the import replaces ---- */

static void send_query(struct estimate *estimate)
{
    struct import_pipeline *query = &estimate->query;
    if (query->count > 0 && import_target_query(estimate->shard, query) != CTL_OK) {
        estimate->has_failed = true;
    }
    for (uint32_t i = 0; i < query->count && !estimate->has_failed; i++) {
        if (query->replies[i]->type == REDIS_REPLY_INTEGER) {
            uint64_t bytes = (uint64_t)query->replies[i]->integer;
            estimate->kept = minus_u64(estimate->kept, min_u64(bytes, estimate->pinned[i]));
            estimate->kept_whole = minus_u64(estimate->kept_whole, bytes);
        }
    }
    import_pipeline_clear(query);
}

static bool subtract_replaced(struct estimate *estimate, const struct import_rdb_item *item)
{
    struct import_pipeline *query = &estimate->query;
    if (import_target_for(estimate->target, item->key) != estimate->shard) {
        return true;
    }
    if (query->count == 0 || estimate->database != item->database) {
        estimate->database = item->database;
        import_pipeline_select(query, item->database);
    }
    /* MEMORY USAGE counts a cold value too. The old value is taken to be as pinned as the new. */
    estimate->pinned[import_pipeline_begin(query, "MEMORY", 2)] =
        estimate->shard->limits.maxdata != 0 ? import_footprint(item, true).pinned : UINT64_MAX;
    import_pipeline_add_text(query, "USAGE");
    import_pipeline_add(query, item->key);
    if (query->count >= QUERY_COMMANDS || buf_size(&query->request) >= QUERY_BYTES) {
        send_query(estimate);
    }
    return !estimate->has_failed && !fits(estimate);
}

/* ---- The verdict ---- */

static void print_estimate(const struct estimate *estimate)
{
    const struct import_limits *limits = &estimate->shard->limits;
    struct buf text = {0};
    buf_append_format(&text, "%llu keys need about ", (unsigned long long)estimate->keys);
    ctl_text_bytes(&text, estimate->needed);
    if (limits->maxdata != 0) {
        buf_append_format(&text, " of memory, and ");
        ctl_text_bytes(&text, estimate->whole);
        buf_append_format(&text, " of maxdata's ");
        ctl_text_bytes(&text, limits->maxdata);
        buf_append_format(&text, ",");
    }
    buf_append_format(&text, " on each node; ");
    if (!limits->has_info) {
        buf_append_format(&text, "the limit is not checked, because the cluster refused INFO");
    } else if (limits->memory_max == 0) {
        buf_append_format(&text, "the cluster reports no limit, so check the nodes' free memory");
    } else {
        buf_append_format(&text, "%s allows ",
                          limits->is_maxmemory ? "maxmemory" : "the cluster's safe limit");
        ctl_text_bytes(&text, limits->data_max);
        buf_append_format(&text, limits->maxdata != 0 ? " of pinned data" : " of data");
    }
    if (limits->memory_max != 0 && estimate->kept > 0) {
        buf_append_format(&text, ", and the cluster holds ");
        ctl_text_bytes(&text, estimate->kept);
    }
    import_report_say(estimate->target->report, "memory: %s%.*s", estimate->name,
                      (int)buf_size(&text), (const char *)buf_slice(&text).bytes);
    buf_deinit(&text);
}

static void print_refusal(const struct estimate *estimate)
{
    const struct import_limits *limits = &estimate->shard->limits;
    char missing[CTL_SIZE_BYTES];
    const uint64_t beyond = beyond_maxdata(estimate);
    ctl_text_size(missing, beyond > 0 ? beyond : beyond_memory(estimate));
    const char *remedy = limits->is_maxmemory
                             ? "raise maxmemory"
                             : "give the nodes more memory, or set maxmemory (see docs/memory.md)";
    import_report_say(estimate->target->report,
                      "quorumctl: %sthe data will not fit: about %s more are needed; %s%s. The "
                      "cluster is unchanged. To import anyway, add --ignore-memory.",
                      estimate->name, missing, beyond > 0 ? "raise maxdata" : remedy,
                      fits_alone(estimate) ? ", or delete keys in the cluster" : "");
}

static enum ctl_exit judge(struct estimate *estimate)
{
    struct import_report *report = estimate->target->report;
    if (estimate->keys == 0 || fits(estimate)) {
        return CTL_OK;
    }
    if (estimate->target->ignores_memory) {
        import_report_say(report, "memory: %sthe data may not fit; importing it anyway",
                          estimate->name);
        return CTL_OK;
    }
    if (fits_alone(estimate)) {
        visit_keys(estimate, subtract_replaced);
        send_query(estimate);
    }
    if (estimate->has_failed) {
        import_report_say(report,
                          "memory: %sthe data fits only if it replaces existing keys, which MEMORY "
                          "USAGE could not confirm; importing it anyway",
                          estimate->name);
    } else if (fits(estimate)) {
        import_report_say(report, "memory: %sthe data fits, because it replaces existing keys",
                          estimate->name);
    } else {
        print_refusal(estimate);
        return CTL_NO;
    }
    return CTL_OK;
}

enum ctl_exit import_memory_check(struct import_target *target,
                                  const struct import_content *contents, uint32_t count,
                                  bool replaces)
{
    uint32_t shards = import_target_count(target);
    struct estimate *all = mem_alloc_zeroed(shards, sizeof(*all));
    for (uint32_t i = 0; i < shards; i++) {
        struct import_target *shard = import_target_at(target, i);
        all[i] = (struct estimate){.target = target,
                                   .shard = shard,
                                   .contents = contents,
                                   .count = count,
                                   .kept = replaces ? 0 : shard->limits.data_used,
                                   .kept_whole = replaces ? 0 : shard->limits.maxdata_used};
        if (shard->shard != NULL) {
            (void)snprintf(all[i].name, sizeof(all[i].name),
                           "shard %u: ", shard->shard->view->number);
        }
    }
    bool has_commands = false;
    for (uint32_t i = 0; i < count; i++) {
        has_commands = has_commands || contents[i].commands.size > 0;
    }
    visit_keys(all, add_key);
    for (uint32_t i = 0; i < shards; i++) {
        if (all[i].keys > 0) {
            print_estimate(&all[i]);
        }
    }
    if (has_commands) {
        import_report_say(target->report,
                          "memory: what the commands of an append-only file need is not estimated");
    }
    enum ctl_exit answer = CTL_OK;
    for (uint32_t i = 0; i < shards && answer == CTL_OK; i++) {
        answer = judge(&all[i]);
    }
    mem_free(all);
    return answer;
}
