/* import_picks.c -- see import_picks.h. */
#include "cli/import/import_picks.h"

#include <stdlib.h>
#include <time.h>

#include "base/rdb.h"
#include "kv/container.h"

enum { SLACK_MS = 1000, MS_PER_SECOND = 1000 };

/* As TYPE names them. */
static const char *const type_names[RDB_KINDS_COUNT] = {
    [RDB_KIND_NONE] = "",        [RDB_KIND_STRING] = "string", [RDB_KIND_LIST] = "list",
    [RDB_KIND_SET] = "set",      [RDB_KIND_ZSET] = "zset",     [RDB_KIND_HASH] = "hash",
    [RDB_KIND_STREAM] = "stream"};

void import_picks_offer(struct import_picks *picks, const struct import_rdb_item *item)
{
    if (picks->offered == 0) {
        prng_init(&picks->prng, (uint64_t)time(NULL));
    }
    /* The nth key takes the place of another with a chance of one place in n. */
    uint64_t place = picks->count < IMPORT_PICKS_MAX ? picks->count
                                                     : prng_below(&picks->prng, picks->offered + 1);
    picks->offered++;
    if (place >= IMPORT_PICKS_MAX) {
        return;
    }
    picks->count += place == picks->count;
    struct import_pick *pick = &picks->all[place];
    buf_clear(&pick->key);
    buf_append_slice(&pick->key, item->key);
    pick->database = item->database;
    pick->type = item->module != NULL ? value_type_name(item->module->type)
                                      : type_names[rdb_kind_of(item->type)];
    pick->expiry_ms = item->expiry_ms;
}

/* Why a key is not as it was; NULL: it is. */
static const char *find_difference(const struct import_pick *pick, const redisReply *type,
                                   const redisReply *expiry)
{
    if (!slice_equals(import_reply_text(type), slice_of_string(pick->type))) {
        return "it is missing or has a different type in the cluster";
    }
    return llabs(expiry->integer - (pick->expiry_ms == 0 ? -1 : pick->expiry_ms)) > SLACK_MS
               ? "its time to live differs in the cluster"
               : NULL;
}

enum ctl_exit import_picks_compare(const struct import_picks *picks, struct import_target *target)
{
    struct import_report *report = target->report;
    struct import_pipeline query = {.count = 0};
    uint32_t different = 0;
    uint32_t compared = 0;
    for (uint32_t i = 0; i < picks->count; i++) {
        import_pipeline_select(&query, picks->all[i].database);
        (void)import_pipeline_ask(&query, "TYPE", buf_slice(&picks->all[i].key));
        (void)import_pipeline_ask(&query, "PEXPIRETIME", buf_slice(&picks->all[i].key));
    }
    enum ctl_exit answer = picks->count == 0 ? CTL_OK : import_target_query(target, &query);
    /* The time is read after the replies, because a key can expire while they are awaited. */
    int64_t soon_ms = ((int64_t)time(NULL) + 2) * MS_PER_SECOND;
    for (size_t i = 0; i < picks->count && answer == CTL_OK; i++) {
        const struct import_pick *pick = &picks->all[i];
        struct slice key = buf_slice(&pick->key);
        if ((pick->expiry_ms != 0 && pick->expiry_ms < soon_ms) ||
            import_report_has_lost(report, pick->database, key, buf_size(&report->names))) {
            continue;
        }
        const char *why = find_difference(pick, query.replies[3 * i + 1], query.replies[3 * i + 2]);
        compared++;
        if (why != NULL) {
            different++;
            import_report_lose(report, pick->database, key, why);
        }
    }
    import_pipeline_clear(&query);
    if (answer == CTL_OK) {
        import_report_say(report, "Checked %u random keys: %u are missing or differ.", compared,
                          different);
    }
    return answer;
}

void import_picks_free(struct import_picks *picks)
{
    for (uint32_t i = 0; i < picks->count; i++) {
        buf_deinit(&picks->all[i].key);
    }
    picks->count = 0;
}
