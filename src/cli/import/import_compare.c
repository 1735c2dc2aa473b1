/* import_compare.c -- finds the keys to compare: see import_compare.h. */
#include "cli/import/import_compare.h"

#include <stdio.h>
#include <string.h>

#include "cli/ctl_reply.h"
#include "cli/import/import_compare_internal.h"
#include "command/module_types.h"

enum {
    SAMPLE_KEYS = 1000,
    SAMPLE_SCANS_MAX = 100, /* for each database: SCAN finds nothing among expired keys */
    SCAN_KEYS = 250,
    CURSOR_BYTES = 32,
};

typedef unsigned long long u64;

/* ---- Queries ---- */

static bool keep_alive(struct comparison *comparison)
{
    struct import_live *live = comparison->live;
    import_live_serve(live);
    return !import_live_is_over(live) && import_live_keep_paused(live) &&
           import_target_keep_paused(&live->target) == CTL_OK;
}

/* Whether an error is about one key, which may just have expired. */
static bool is_about_a_key(const char *error)
{
    static const char *const errors[] = {"ERR no such key", "NOGROUP", "WRONGTYPE", NULL};
    bool is_found = import_error_is_one_of(error, errors);
    for (enum value_type type = VALUE_TYPE_FIRST_OF_MODULES; type < VALUE_TYPE_COUNT; type++) {
        const char *const missing[] = {module_type_of(type)->missing_error, NULL};
        is_found |= import_error_is_one_of(error, missing);
    }
    return is_found;
}

bool comparison_ask_source(struct comparison *comparison, struct import_pipeline *query)
{
    if (!keep_alive(comparison) || !import_control_query(&comparison->feed->control, query)) {
        return false;
    }
    for (uint32_t i = 0; i < query->count; i++) {
        const redisReply *reply = query->replies[i];
        if (reply->type == REDIS_REPLY_ERROR && !is_about_a_key(reply->str)) {
            (void)import_source_complain(&comparison->feed->source, reply->str);
            return false;
        }
    }
    return true;
}

static bool ask_target(struct comparison *comparison, struct import_target *target,
                       struct import_pipeline *query)
{
    return keep_alive(comparison) && import_target_query(target, query) == CTL_OK;
}

bool comparison_ask_cluster(struct comparison *comparison, struct import_pipeline *query)
{
    return ask_target(comparison, &comparison->live->target, query);
}

void comparison_note_difference(struct comparison *comparison, struct slice key, const char *why)
{
    struct import_report *report = comparison->live->target.report;
    if (!import_report_has_lost(report, comparison->database, key, comparison->named_bytes)) {
        comparison->different++;
        import_report_lose(report, comparison->database, key, why);
    }
}

/* Finds out which commands the source knows. A wrong number of arguments proves that it does. */
static bool probe(struct comparison *comparison)
{
    struct import_pipeline query = {.count = 0};
    (void)import_pipeline_begin(&query, "PEXPIRETIME", 0);
    (void)import_pipeline_begin(&query, "HPEXPIRETIME", 0);
    bool is_answered = import_control_query(&comparison->feed->control, &query);
    if (is_answered) {
        static const char *const known[] = {"ERR wrong number", NULL};
        const redisReply *key = query.replies[0];
        const redisReply *field = query.replies[1];
        comparison->has_expiry_times &= key->str != NULL && import_error_is_one_of(key->str, known);
        comparison->has_field_times &=
            field->str != NULL && import_error_is_one_of(field->str, known);
    }
    import_pipeline_clear(&query);
    return is_answered;
}

/* ---- Keys ---- */

/* The number of a feed's keys that belong in the current database of the cluster. */
static uint64_t wanted_keys(const struct comparison *comparison, const struct import_feed *feed)
{
    return import_target_wants(&comparison->live->target, comparison->database)
               ? feed->state.keys[comparison->database]
               : 0;
}

static uint64_t all_wanted_keys(const struct comparison *comparison)
{
    uint64_t keys = 0;
    for (uint32_t i = 0; i < comparison->live->feeds_count; i++) {
        keys += wanted_keys(comparison, &comparison->live->feeds[i]);
    }
    return keys;
}

/* Runs one SCAN on a shard, or on the current feed if shard is NULL, and advances the cursor.
 * Returns the keys, which belong to query. */
static redisReply *scan(struct comparison *comparison, struct import_target *shard,
                        char cursor[CURSOR_BYTES], struct import_pipeline *query)
{
    bool is_source = shard == NULL;
    import_pipeline_scan(query, comparison->database, cursor, SCAN_KEYS);
    if (is_source ? !comparison_ask_source(comparison, query)
                  : !ask_target(comparison, shard, query)) {
        return NULL;
    }
    const redisReply *page = query->replies[1];
    if (page->elements != 2 || page->element[0]->type != REDIS_REPLY_STRING) {
        import_report_say(comparison->live->target.report, "quorumctl: SCAN failed on the %s: %s",
                          is_source ? "source" : "cluster",
                          page->str == NULL ? "unexpected reply" : page->str);
        return NULL;
    }
    (void)snprintf(cursor, CURSOR_BYTES, "%s", page->element[0]->str);
    return page->element[1];
}

/* Compares keys of the source with the cluster: all of them, or the first `limit` in hash order. */
static bool compare_source_keys(struct comparison *comparison, uint64_t limit)
{
    char cursor[CURSOR_BYTES] = "0";
    bool is_answered = true;
    uint64_t scans = 0;
    do {
        struct import_pipeline query = {.count = 0};
        const redisReply *keys = scan(comparison, NULL, cursor, &query);
        size_t count = keys == NULL ? 0 : keys->elements < limit ? keys->elements : (size_t)limit;
        is_answered = keys != NULL && comparison_compare_keys(comparison, keys->element, count);
        comparison->compared += count;
        limit -= count;
        import_pipeline_clear(&query);
    } while (is_answered && limit > 0 && strcmp(cursor, "0") != 0 &&
             (comparison->is_full || ++scans < SAMPLE_SCANS_MAX));
    return is_answered;
}

/* Checks those of the cluster's keys that the current feed lacks. Reorders them. */
static bool check_cluster_keys(struct comparison *comparison, const struct import_target *shard,
                               redisReply **keys, size_t count)
{
    struct import_pipeline query = {.count = 0};
    size_t suspects = 0;
    /* Without keys in the database, the source may refuse SELECT. */
    bool is_wanted = wanted_keys(comparison, comparison->feed) > 0;
    import_pipeline_select(&query, comparison->database);
    for (size_t i = 0; i < count; i++) {
        (void)import_pipeline_ask(&query, "EXISTS", import_reply_text(keys[i]));
    }
    bool is_answered = !is_wanted || comparison_ask_source(comparison, &query);
    for (size_t i = 0; i < count && is_answered; i++) {
        redisReply *key = keys[i];
        if (import_target_is_marker(shard, comparison->database, import_reply_text(key))) {
            continue;
        }
        if (!is_wanted) {
            comparison_note_difference(comparison, import_reply_text(key), comparison_extra_key);
        } else if (query.replies[i + 1]->integer == 0) {
            keys[i] = keys[suspects];
            keys[suspects++] = key;
        }
    }
    import_pipeline_clear(&query);
    return is_answered && comparison_compare_keys(comparison, keys, suspects);
}

/* Moves the keys of a master's slots to the front, and returns their number. */
static size_t gather_keys(const struct import_master *master, redisReply **keys, size_t count)
{
    size_t gathered = 0;
    for (size_t i = 0; i < count; i++) {
        redisReply *key = keys[i];
        if (slot_set_has(&master->slots, hash_slot(import_reply_text(key)))) {
            keys[i] = keys[gathered];
            keys[gathered++] = key;
        }
    }
    return gathered;
}

static bool find_extra_keys(struct comparison *comparison, struct import_target *shard)
{
    struct import_live *live = comparison->live;
    char cursor[CURSOR_BYTES] = "0";
    bool is_answered = true;
    do {
        struct import_pipeline query = {.count = 0};
        redisReply *page = scan(comparison, shard, cursor, &query);
        is_answered = page != NULL;
        for (uint32_t i = 0; i < live->feeds_count && is_answered; i++) {
            size_t count = live->masters.count == 0
                               ? page->elements
                               : gather_keys(&live->masters.all[i], page->element, page->elements);
            comparison->feed = &live->feeds[i];
            is_answered = check_cluster_keys(comparison, shard, page->element, count);
        }
        import_pipeline_clear(&query);
    } while (is_answered && strcmp(cursor, "0") != 0);
    return is_answered;
}

/* ---- Function libraries ---- */

static bool has_library(const redisReply *libraries, const redisReply *wanted)
{
    const redisReply *code = ctl_reply_field(wanted, "library_code");
    for (size_t i = 0; code != NULL && i < libraries->elements; i++) {
        const redisReply *other = ctl_reply_field(libraries->element[i], "library_code");
        if (other != NULL && slice_equals(import_reply_text(code), import_reply_text(other))) {
            return true;
        }
    }
    return false;
}

static void ask_for_libraries(struct import_pipeline *query)
{
    (void)import_pipeline_begin(query, "FUNCTION", 2);
    import_pipeline_add_text(query, "LIST");
    import_pipeline_add_text(query, "WITHCODE");
}

static bool compare_libraries(struct comparison *comparison)
{
    struct import_report *report = comparison->live->target.report;
    struct import_pipeline source = {.count = 0};
    struct import_pipeline cluster = {.count = 0};
    ask_for_libraries(&source);
    ask_for_libraries(&cluster);
    bool is_answered = import_control_query(&comparison->feed->control, &source);
    const redisReply *wanted = is_answered ? source.replies[0] : NULL;
    if (is_answered && wanted->type == REDIS_REPLY_ERROR && report->libraries > 0) {
        import_report_say(report, "Function libraries were not compared: %s", wanted->str);
    }
    is_answered =
        is_answered && (wanted->elements == 0 || comparison_ask_cluster(comparison, &cluster));
    comparison->database = 0;
    for (size_t i = 0; is_answered && i < wanted->elements; i++) {
        const redisReply *name = ctl_reply_field(wanted->element[i], "library_name");
        if (name != NULL && !has_library(cluster.replies[0], wanted->element[i])) {
            comparison_note_difference(comparison, import_reply_text(name),
                                       "the function library is missing or differs in the cluster");
        }
    }
    import_pipeline_clear(&source);
    import_pipeline_clear(&cluster);
    return is_answered;
}

/* ---- Search indexes ---- */

static bool has_name(const redisReply *names, struct slice name)
{
    for (size_t i = 0; i < names->elements; i++) {
        if (slice_equals(import_reply_text(names->element[i]), name)) {
            return true;
        }
    }
    return false;
}

/* Compares only names. A source without search replies with an error, which has no elements. */
static bool compare_indexes(struct comparison *comparison)
{
    const struct import_target *target = &comparison->live->target;
    if (target->report->has_lost_index || !import_target_wants(target, 0)) {
        return true;
    }
    struct import_pipeline source = {.count = 0};
    struct import_pipeline cluster = {.count = 0};
    (void)import_pipeline_begin(&source, "FT._LIST", 0);
    (void)import_pipeline_begin(&cluster, "FT._LIST", 0);
    bool is_answered = import_control_query(&comparison->feed->control, &source);
    const size_t count = is_answered ? source.replies[0]->elements : 0;
    is_answered = is_answered && (count == 0 || comparison_ask_cluster(comparison, &cluster));
    for (size_t i = 0; is_answered && i < count; i++) {
        const struct slice name = import_reply_text(source.replies[0]->element[i]);
        if (!has_name(cluster.replies[0], name)) {
            comparison_note_difference(comparison, name,
                                       "the search index is missing in the cluster");
        }
    }
    import_pipeline_clear(&source);
    import_pipeline_clear(&cluster);
    return is_answered;
}

/* ---- Databases ---- */

/* Adds a shard's number of keys in each database to counts. */
static bool count_keys(struct comparison *comparison, struct import_target *shard,
                       uint64_t counts[LIMIT_DATABASES])
{
    struct import_pipeline query = {.count = 0};
    uint32_t sizes[LIMIT_DATABASES];
    uint32_t marker = 0;
    if (shard->has_marker) {
        import_pipeline_select(&query, 0);
        marker = import_pipeline_ask(&query, "EXISTS", slice_of_string(shard->marker));
    }
    for (uint32_t i = 0; i < LIMIT_DATABASES; i++) {
        import_pipeline_select(&query, i);
        sizes[i] = import_pipeline_begin(&query, "DBSIZE", 0);
    }
    bool is_answered = ask_target(comparison, shard, &query);
    for (uint32_t i = 0; i < LIMIT_DATABASES && is_answered; i++) {
        long long own = i == 0 && shard->has_marker ? query.replies[marker]->integer : 0;
        counts[i] += (uint64_t)(query.replies[sizes[i]]->integer - own);
    }
    import_pipeline_clear(&query);
    return is_answered;
}

/* Neither side removes expired keys now, so equal data has equal counts. */
static bool compare_counts(struct comparison *comparison, bool *are_equal)
{
    struct import_target *target = &comparison->live->target;
    uint64_t counts[LIMIT_DATABASES] = {0};
    bool is_answered = true;
    for (uint32_t i = 0; i < import_target_count(target) && is_answered; i++) {
        is_answered = count_keys(comparison, import_target_at(target, i), counts);
    }
    *are_equal = true;
    for (comparison->database = 0; comparison->database < LIMIT_DATABASES; comparison->database++) {
        *are_equal &= counts[comparison->database] == all_wanted_keys(comparison);
    }
    return is_answered;
}

/* Decides whether a sample is enough. */
static bool choose_extent(struct comparison *comparison)
{
    struct import_report *report = comparison->live->target.report;
    bool are_equal = true;
    comparison->is_full = comparison->live->verifies_all;
    if (comparison->is_full) {
        return true;
    }
    /* A later change can create an evicted key again, with a wrong value. */
    struct import_live *live = comparison->live;
    uint64_t evicted = 0;
    if (!import_eviction_count(&live->target, &live->eviction, &evicted) || evicted > 0) {
        import_report_say(report, "The cluster may have evicted keys (see maxmemory), so every "
                                  "key is compared.");
        comparison->is_full = true;
        return true;
    }
    if (!compare_counts(comparison, &are_equal)) {
        return false;
    }
    /* Keys that were not taken explain a difference, and make the import fail anyway. */
    comparison->is_full = report->unchecked > 0 || (!are_equal && report->lost == 0);
    if (comparison->is_full) {
        import_report_say(report, "%s, so every key is compared.",
                          are_equal ? "Some replies from the cluster were lost"
                                    : "The source and the cluster have different numbers of keys");
    }
    return true;
}

/* all: the number of wanted keys in all databases. */
static bool compare_database(struct comparison *comparison, uint64_t all)
{
    struct import_live *live = comparison->live;
    bool is_answered = true;
    for (uint32_t i = 0; i < live->feeds_count && is_answered; i++) {
        comparison->feed = &live->feeds[i];
        uint64_t keys = wanted_keys(comparison, comparison->feed);
        if (keys > 0) {
            uint64_t share = all <= SAMPLE_KEYS ? keys : keys * SAMPLE_KEYS / all + 1;
            is_answered = compare_source_keys(comparison, comparison->is_full ? UINT64_MAX : share);
        }
    }
    for (uint32_t i = 0; comparison->is_full && i < import_target_count(&live->target); i++) {
        is_answered =
            is_answered && find_extra_keys(comparison, import_target_at(&live->target, i));
    }
    return is_answered;
}

static bool compare_databases(struct comparison *comparison)
{
    struct import_live *live = comparison->live;
    uint64_t all = 0;
    bool is_answered = true;
    for (comparison->database = 0; comparison->database < LIMIT_DATABASES; comparison->database++) {
        all += all_wanted_keys(comparison);
    }
    for (uint32_t i = 0; i < LIMIT_DATABASES && is_answered; i++) {
        comparison->database = i;
        is_answered = compare_database(comparison, all);
    }
    /* Of several masters, only the first one's libraries were imported. */
    bool compares_libraries = comparison->is_full || live->feeds_count > 1;
    for (uint32_t i = 0; i < live->feeds_count && compares_libraries && is_answered; i++) {
        comparison->feed = &live->feeds[i];
        is_answered = compare_libraries(comparison) && compare_indexes(comparison);
    }
    return is_answered;
}

bool import_compare(struct import_live *live)
{
    struct import_report *report = live->target.report;
    struct comparison comparison = {.live = live,
                                    .has_expiry_times = true,
                                    .has_field_times = true,
                                    .named_bytes = buf_size(&report->names)};
    for (uint32_t i = 0; i < live->feeds_count; i++) {
        comparison.feed = &live->feeds[i];
        if (!import_control_read_state(&comparison.feed->control, &comparison.feed->state) ||
            !probe(&comparison)) {
            return false;
        }
    }
    if (!choose_extent(&comparison) || !compare_databases(&comparison)) {
        return false;
    }
    import_report_say(report,
                      comparison.is_full ? "Compared all %llu keys: %llu differ."
                                         : "Compared %llu random keys: %llu differ.",
                      (u64)comparison.compared, (u64)comparison.different);
    report->unchecked = 0;
    return comparison.different == 0;
}
