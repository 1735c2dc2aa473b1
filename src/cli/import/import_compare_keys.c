/* import_compare_keys.c -- compares a batch of keys: see import_compare_internal.h.
 *
 * Each key goes through steps. A round asks the source for the next step of every unfinished key,
 * and then the cluster, whose question can depend on the source's reply. A batch therefore takes a
 * few round trips, and no command reads more than one page of a value, or one JSON document.
 */
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "cli/ctl_clock.h"
#include "cli/ctl_reply.h"
#include "cli/import/import_compare_internal.h"
#include "command/module_types.h"
#include "kv/json/json_parse.h"

enum {
    PAGE_BYTES = 64 * 1024, /* the aim: the source buffers one page for each key of a batch */
    PAGE_ELEMENTS_MIN = 2,
    PAGE_ELEMENTS_FIRST = 10,
    PAGE_ELEMENTS_MAX = 1000,
    PAGE_GROWTH_MAX = 4,
    SAMPLE_ELEMENTS = 1000,
    SAMPLE_BYTES = 1024 * 1024,     /* of a string; a larger document is not read */
    ROUND_BYTES = 16 * 1024 * 1024, /* of documents, exceeded by at most one */
    SLACK_MS = 1000,
};

const char comparison_extra_key[] = "it exists only in the cluster";

/* The other types of modules have no pages, and their descriptors say how they are compared. */
static const struct {
    const char *size;   /* the command for its size */
    const char *page;   /* the command for a page of it */
    const char *lookup; /* the command that finds the source's page in the cluster; NULL: `page` */
} types[VALUE_TYPE_COUNT] = {
    [VALUE_TYPE_STRING] = {"STRLEN", .page = "GETRANGE"},
    [VALUE_TYPE_LIST] = {"LLEN", .page = "LRANGE"},
    [VALUE_TYPE_ZSET] = {"ZCARD", .page = "ZRANGE"},
    [VALUE_TYPE_SET] = {"SCARD", .page = "SSCAN", .lookup = "SMISMEMBER"},
    [VALUE_TYPE_HASH] = {"HLEN", .page = "HSCAN", .lookup = "HMGET"},
    [VALUE_TYPE_STREAM] = {"XLEN", .page = "XRANGE"},
    [VALUE_TYPE_JSON] = {.page = "JSON.GET"},
};

enum step {
    STEP_TYPE,
    STEP_EXPIRY,
    STEP_SIZE,
    STEP_PAGE,
    STEP_DOCUMENT,
    STEP_SAMPLES,
    STEP_FIELD_TIMES, /* of the hash fields in the last page */
    STEP_LAST_ID,
    STEP_GROUPS,
    STEP_RECHECK, /* after a difference: has the key expired on the source? */
    STEP_DONE,
};

struct key {
    struct slice name;
    enum step step;
    enum value_type type;
    uint64_t size;
    uint64_t at;        /* elements that were compared; bytes, for a string */
    uint64_t page;      /* the size of the next page, in the same unit */
    char cursor[48];    /* of the next page: a scan cursor, ID or time; "" after the last page */
    redisReply *fields; /* owned: the last page of a hash, for STEP_FIELD_TIMES */
    const char *why;    /* the difference, for STEP_RECHECK */
};

/* ---- Questions ---- */

/* The elements in a reply to SSCAN or HSCAN; NULL if it is no such reply. */
static const redisReply *scanned(const redisReply *reply)
{
    return reply->elements == 2 && reply->element[0]->str != NULL ? reply->element[1] : NULL;
}

static void ask_page(const struct key *key, struct import_pipeline *query)
{
    bool is_indexed = key->type == VALUE_TYPE_STRING || key->type == VALUE_TYPE_LIST ||
                      key->type == VALUE_TYPE_ZSET;
    size_t arguments = key->type == VALUE_TYPE_STREAM                                   ? 5
                       : key->type == VALUE_TYPE_STRING || key->type == VALUE_TYPE_LIST ? 3
                                                                                        : 4;
    (void)import_pipeline_begin(query, types[key->type].page, arguments);
    import_pipeline_add(query, key->name);
    if (is_indexed) {
        import_pipeline_add_number(query, key->at);
        import_pipeline_add_number(query, key->at + key->page - 1);
    } else {
        import_pipeline_add_text(query, key->cursor);
    }
    if (key->type == VALUE_TYPE_ZSET || key->type == VALUE_TYPE_STREAM) {
        import_pipeline_add_text(query, key->type == VALUE_TYPE_ZSET ? "WITHSCORES" : "+");
    }
    if (!is_indexed) {
        import_pipeline_add_text(query, "COUNT");
        import_pipeline_add_number(query, key->page);
    }
}

/* Asks about each member or field of a page. */
static void ask_members(const struct key *key, const redisReply *page,
                        struct import_pipeline *query)
{
    bool has_count = key->step == STEP_FIELD_TIMES;
    size_t stride = key->type == VALUE_TYPE_HASH ? 2 : 1;
    size_t count = page == NULL ? 0 : page->elements / stride;
    if (count == 0) {
        (void)import_pipeline_begin(query, "PING", 0);
        return;
    }
    (void)import_pipeline_begin(query, has_count ? "HPEXPIRETIME" : types[key->type].lookup,
                                count + (has_count ? 3 : 1));
    import_pipeline_add(query, key->name);
    if (has_count) {
        import_pipeline_add_text(query, "FIELDS");
        import_pipeline_add_number(query, count);
    }
    for (size_t i = 0; i < count; i++) {
        import_pipeline_add(query, import_reply_text(page->element[i * stride]));
    }
}

/* Adds one command. there is the source's reply when the cluster is asked, and NULL otherwise. */
static void ask(const struct comparison *comparison, const struct key *key, const redisReply *there,
                struct import_pipeline *query)
{
    bool asks_time = comparison->has_expiry_times;
    switch (key->step) {
    case STEP_TYPE:
        (void)import_pipeline_ask(query, "TYPE", key->name);
        return;
    case STEP_EXPIRY:
        (void)import_pipeline_ask(query, asks_time || there != NULL ? "PEXPIRETIME" : "PTTL",
                                  key->name);
        return;
    case STEP_SIZE:
        if (key->type == VALUE_TYPE_JSON &&
            there != NULL) { /* RedisJSON would walk the whole document */
            (void)import_pipeline_begin(query, "MEMORY", 2);
            import_pipeline_add_text(query, "USAGE");
            import_pipeline_add(query, key->name);
        } else {
            const struct module_type *about = module_type_of(key->type);
            (void)import_pipeline_ask(
                query, about != NULL ? about->summary_command : types[key->type].size, key->name);
        }
        return;
    case STEP_DOCUMENT:
        (void)import_pipeline_ask(query, types[key->type].page, key->name);
        return;
    case STEP_SAMPLES:
        (void)import_pipeline_begin(query, module_type_of(key->type)->samples_command, 5);
        import_pipeline_add(query, key->name);
        import_pipeline_add_text(query, key->cursor);
        import_pipeline_add_text(query, "+");
        import_pipeline_add_text(query, "COUNT");
        import_pipeline_add_number(query, PAGE_ELEMENTS_MAX);
        return;
    case STEP_PAGE:
        if (there != NULL && types[key->type].lookup != NULL) {
            ask_members(key, scanned(there), query);
        } else {
            ask_page(key, query);
        }
        return;
    case STEP_FIELD_TIMES:
        ask_members(key, scanned(key->fields), query);
        return;
    case STEP_LAST_ID:
    case STEP_GROUPS:
        (void)import_pipeline_begin(query, "XINFO", 2);
        import_pipeline_add_text(query, key->step == STEP_GROUPS ? "GROUPS" : "STREAM");
        import_pipeline_add(query, key->name);
        return;
    case STEP_RECHECK:
    case STEP_DONE:
        (void)import_pipeline_ask(query, there == NULL ? "EXISTS" : "PEXPIRETIME", key->name);
        return;
    }
}

/* ---- Replies ---- */

static bool are_same(const redisReply *a, const redisReply *b)
{
    bool is_same = a != NULL && b != NULL && a->type == b->type && a->type != REDIS_REPLY_ERROR &&
                   a->elements == b->elements && a->integer == b->integer &&
                   slice_equals(import_reply_text(a), import_reply_text(b));
    for (size_t i = 0; is_same && i < a->elements; i++) {
        is_same = are_same(a->element[i], b->element[i]);
    }
    return is_same;
}

static bool have_same_field(const redisReply *a, const redisReply *b, const char *name)
{
    return are_same(ctl_reply_field(a, name), ctl_reply_field(b, name));
}

/* Scores are compared as numbers: Redis 7.2 writes 0.1 where 7.0 writes 0.10000000000000001. */
static bool have_same_scores(const redisReply *a, const redisReply *b)
{
    bool is_same = a->type == b->type && a->elements == b->elements;
    for (size_t i = 0; is_same && i + 1 < a->elements; i += 2) {
        const char *ours = a->element[i + 1]->str;
        const char *theirs = b->element[i + 1]->str;
        is_same = are_same(a->element[i], b->element[i]) && ours != NULL && theirs != NULL &&
                  strtod(ours, NULL) == strtod(theirs, NULL);
    }
    return is_same;
}

/* Versions of RedisTimeSeries differ in how they write numbers. */
static bool are_same_sample(const redisReply *a, const redisReply *b)
{
    if (a->elements != 2 || b->elements != 2 || a->element[1]->str == NULL ||
        b->element[1]->str == NULL || !are_same(a->element[0], b->element[0])) {
        return false;
    }
    const double theirs = strtod(a->element[1]->str, NULL);
    const double ours = strtod(b->element[1]->str, NULL);
    return ours == theirs || (isnan(ours) && isnan(theirs));
}

/* Versions of RedisJSON differ in how they write numbers, and in the order of members. */
static bool are_same_document(const redisReply *a, const redisReply *b)
{
    if (are_same(a, b) || a->type != REDIS_REPLY_STRING || b->type != REDIS_REPLY_STRING) {
        return are_same(a, b);
    }
    struct buf packed[2] = {{0}, {0}};
    struct json_parsed parsed;
    uint64_t steps = UINT64_MAX;
    const bool is_same = json_parse(import_reply_text(a), &packed[0], &parsed) &&
                         json_parse(import_reply_text(b), &packed[1], &parsed) &&
                         json_equals(json_node_of(buf_slice(&packed[0])),
                                     json_node_of(buf_slice(&packed[1])), &steps);
    buf_deinit(&packed[0]);
    buf_deinit(&packed[1]);
    return is_same;
}

/* The sizes are equal, so a set or hash that has all elements of the source has no others. */
static bool has_members(enum value_type type, const redisReply *page, const redisReply *found)
{
    bool is_same =
        page != NULL && found->elements == page->elements / (type == VALUE_TYPE_HASH ? 2 : 1);
    for (size_t i = 0; is_same && i < found->elements; i++) {
        is_same = type == VALUE_TYPE_HASH ? are_same(page->element[2 * i + 1], found->element[i])
                                          : found->element[i]->integer == 1;
    }
    return is_same;
}

static bool have_same_field_times(const redisReply *there, const redisReply *here)
{
    bool is_same = there->type == here->type && there->elements == here->elements;
    for (size_t i = 0; is_same && i < there->elements; i++) {
        long long time = there->element[i]->integer;
        is_same = time == here->element[i]->integer || time == -2; /* it has just expired */
    }
    return is_same;
}

/* Redis does not replicate entries-read or idle consumers, so they are left out. */
static bool have_same_groups(const redisReply *there, const redisReply *here)
{
    bool is_same = there->type == here->type && there->elements == here->elements;
    for (size_t i = 0; is_same && i < there->elements; i++) {
        const redisReply *a = there->element[i];
        const redisReply *b = here->element[i];
        is_same = have_same_field(a, b, "name") && have_same_field(a, b, "last-delivered-id") &&
                  have_same_field(a, b, "pending");
    }
    return is_same;
}

static int64_t source_now_ms(const struct comparison *comparison)
{
    return (int64_t)ctl_clock_ms(CLOCK_REALTIME) + comparison->feed->state.clock_ahead_ms;
}

/* How much later a key may expire in the cluster. Before version 7, Redis replicates EXPIRE as it
 * is, so the import's lag is added to the time to live. */
static int64_t slack_ms(const struct comparison *comparison)
{
    int64_t lag_ms = import_now_ms() - comparison->live->synced_ms;
    return SLACK_MS + (comparison->has_expiry_times ? 0 : lag_ms);
}

/* here is a reply to PEXPIRETIME. So is there, or it is an old source's reply to PTTL. */
static bool have_same_expiry(const struct comparison *comparison, long long there, long long here)
{
    if (comparison->has_expiry_times || there < 0 || here < 0) {
        return there == here;
    }
    return here - there >= comparison->asked_ms - SLACK_MS &&
           here - there <= source_now_ms(comparison) + slack_ms(comparison);
}

/* ---- Steps ---- */

static uint64_t bytes_of(const redisReply *reply)
{
    uint64_t bytes = import_reply_text(reply).size;
    for (size_t i = 0; i < reply->elements; i++) {
        bytes += bytes_of(reply->element[i]);
    }
    return bytes;
}

/* The size of the elements is not known in advance, so pages start small and adapt. */
static uint64_t next_page_size(uint64_t page, const redisReply *last)
{
    uint64_t fitting = page * PAGE_BYTES / (bytes_of(last) + 1);
    page = fitting < page * PAGE_GROWTH_MAX ? fitting : page * PAGE_GROWTH_MAX;
    return page < PAGE_ELEMENTS_MIN   ? PAGE_ELEMENTS_MIN
           : page > PAGE_ELEMENTS_MAX ? PAGE_ELEMENTS_MAX
                                      : page;
}

/* Moves the key's position past a page that the source returned. */
static void pass_page(struct key *key, const redisReply *there)
{
    const char *next = NULL;
    key->at += key->page;
    if (types[key->type].lookup != NULL) {
        next = strcmp(there->element[0]->str, "0") == 0 ? NULL : there->element[0]->str;
    } else if (key->type == VALUE_TYPE_STREAM) {
        /* The next page repeats this entry, because exclusive ranges need Redis 6.2. */
        const redisReply *last =
            there->elements == key->page ? there->element[key->page - 1] : NULL;
        next = last != NULL && last->elements > 0 ? last->element[0]->str : NULL;
    } else if (key->at < key->size) {
        next = "more";
    }
    (void)snprintf(key->cursor, sizeof(key->cursor), "%s", next == NULL ? "" : next);
    key->page = key->type == VALUE_TYPE_STRING ? PAGE_BYTES : next_page_size(key->page, there);
}

static enum step step_after_page(const struct comparison *comparison, const struct key *key)
{
    uint64_t sample = key->type == VALUE_TYPE_STRING ? SAMPLE_BYTES : SAMPLE_ELEMENTS;
    if (key->cursor[0] != '\0' && (comparison->is_full || key->at < sample)) {
        return STEP_PAGE;
    }
    return key->type == VALUE_TYPE_STREAM && comparison->is_full ? STEP_LAST_ID : STEP_DONE;
}

static const char *check_type(const struct comparison *comparison, struct key *key,
                              const redisReply *there, const redisReply *here)
{
    key->type = 0;
    while (key->type < VALUE_TYPE_COUNT &&
           !slice_equals(import_reply_text(there), slice_of_string(value_type_name(key->type)))) {
        key->type++;
    }
    key->step = STEP_EXPIRY;
    if (slice_is_word(import_reply_text(there), "none")) {
        return comparison_extra_key;
    }
    if (key->type == VALUE_TYPE_COUNT) { /* the import has reported the key as not taken */
        key->step = STEP_DONE;
        return comparison->named_bytes > 0 ? NULL : "its type is not supported";
    }
    if (slice_is_word(import_reply_text(here), "none")) {
        return "it is missing in the cluster";
    }
    return are_same(there, here) ? NULL : "its type differs in the cluster";
}

static const char *check_size(const struct comparison *comparison, struct key *key,
                              const redisReply *there, const redisReply *here)
{
    const struct module_type *about = module_type_of(key->type);
    if (key->type == VALUE_TYPE_JSON) {
        key->size = (uint64_t)here->integer;
        key->step = comparison->is_full || key->size <= SAMPLE_BYTES ? STEP_DOCUMENT : STEP_DONE;
        return NULL;
    }
    if (about != NULL && about->summary_fields[0] != NULL) {
        const char *const *fields = about->summary_fields;
        bool is_same = true;
        for (size_t i = 0; is_same && i < MODULE_TYPE_FIELDS_MAX && fields[i] != NULL; i++) {
            is_same = have_same_field(there, here, fields[i]);
        }
        key->step = about->samples_command != NULL ? STEP_SAMPLES : STEP_DONE;
        (void)snprintf(key->cursor, sizeof(key->cursor), "-");
        return is_same ? NULL : "its parameters or its count differ in the cluster";
    }
    key->step = types[key->type].page != NULL ? STEP_PAGE : STEP_DONE;
    key->size = (uint64_t)there->integer;
    key->page = key->type == VALUE_TYPE_STRING ? PAGE_BYTES : PAGE_ELEMENTS_FIRST;
    (void)snprintf(key->cursor, sizeof(key->cursor), "%s",
                   key->type == VALUE_TYPE_STREAM ? "-" : "0");
    return are_same(there, here) ? NULL : "its size differs in the cluster";
}

static const char *check_samples(const struct comparison *comparison, struct key *key,
                                 const redisReply *there, const redisReply *here)
{
    bool is_same = there->type == REDIS_REPLY_ARRAY && here->type == REDIS_REPLY_ARRAY &&
                   there->elements == here->elements;
    for (size_t i = 0; is_same && i < there->elements; i++) {
        is_same = are_same_sample(there->element[i], here->element[i]);
    }
    const long long last = is_same && there->elements == PAGE_ELEMENTS_MAX
                               ? there->element[PAGE_ELEMENTS_MAX - 1]->element[0]->integer
                               : INT64_MAX;
    key->step = comparison->is_full && last < INT64_MAX ? STEP_SAMPLES : STEP_DONE;
    (void)snprintf(key->cursor, sizeof(key->cursor), "%llu", (unsigned long long)last + 1);
    return is_same ? NULL : "its samples differ in the cluster";
}

/* Takes ownership of *there if the next step needs it. */
static const char *check_page(const struct comparison *comparison, struct key *key,
                              redisReply **there, const redisReply *here)
{
    bool is_same = types[key->type].lookup != NULL ? has_members(key->type, scanned(*there), here)
                   : key->type == VALUE_TYPE_ZSET  ? have_same_scores(*there, here)
                                                   : are_same(*there, here);
    if (!is_same) {
        return "its value differs in the cluster";
    }
    pass_page(key, *there);
    key->step = step_after_page(comparison, key);
    if (key->type == VALUE_TYPE_HASH && comparison->has_field_times) {
        freeReplyObject(key->fields);
        key->fields = *there;
        *there = NULL;
        key->step = STEP_FIELD_TIMES;
    }
    return NULL;
}

/* A paused source hides a key when it expires, but sends no DEL yet. The cluster's copy is correct
 * if it expires as soon as the import lets it. */
static void recheck(struct comparison *comparison, const struct key *key, const redisReply *exists,
                    const redisReply *expiry)
{
    long long time_ms = expiry->integer;
    bool is_due = time_ms >= 0 && time_ms <= source_now_ms(comparison) + slack_ms(comparison);
    if (exists->integer != 0) {
        comparison_note_difference(comparison, key->name, key->why);
    } else if (expiry->type != REDIS_REPLY_INTEGER || (time_ms != -2 && !is_due)) {
        comparison_note_difference(comparison, key->name, comparison_extra_key);
    }
}

/* Checks the replies of a step and chooses the next step. Returns the difference, or NULL. */
static const char *check(struct comparison *comparison, struct key *key, redisReply **there,
                         const redisReply *here)
{
    switch (key->step) {
    case STEP_TYPE:
        return check_type(comparison, key, *there, here);
    case STEP_EXPIRY:
        key->step = STEP_SIZE;
        return have_same_expiry(comparison, (*there)->integer, here->integer)
                   ? NULL
                   : "its time to live differs in the cluster";
    case STEP_SIZE:
        return check_size(comparison, key, *there, here);
    case STEP_DOCUMENT:
        key->step = STEP_DONE;
        return are_same_document(*there, here) ? NULL : "its value differs in the cluster";
    case STEP_SAMPLES:
        return check_samples(comparison, key, *there, here);
    case STEP_PAGE:
        return check_page(comparison, key, there, here);
    case STEP_FIELD_TIMES:
        key->step = step_after_page(comparison, key);
        return have_same_field_times(*there, here)
                   ? NULL
                   : "a field's time to live differs in the cluster";
    case STEP_LAST_ID:
        key->step = STEP_GROUPS;
        return have_same_field(*there, here, "last-generated-id")
                   ? NULL
                   : "its last stream ID differs in the cluster";
    case STEP_GROUPS:
        key->step = STEP_DONE;
        return have_same_groups(*there, here) ? NULL : "its consumer groups differ in the cluster";
    case STEP_RECHECK:
    case STEP_DONE:
        recheck(comparison, key, *there, here);
        key->step = STEP_DONE;
        return NULL;
    }
    return NULL;
}

static bool run_round(struct comparison *comparison, struct key *keys, size_t count)
{
    struct import_pipeline source = {.count = 0};
    struct import_pipeline cluster = {.count = 0};
    import_pipeline_select(&source, comparison->database);
    import_pipeline_select(&cluster, comparison->database);
    for (size_t i = 0; i < count; i++) {
        ask(comparison, &keys[i], NULL, &source);
    }
    comparison->asked_ms = source_now_ms(comparison);
    bool is_answered = comparison_ask_source(comparison, &source);
    for (size_t i = 0; i < count && is_answered; i++) {
        ask(comparison, &keys[i], source.replies[i + 1], &cluster);
    }
    is_answered = is_answered && comparison_ask_cluster(comparison, &cluster);
    for (size_t i = 0; i < count && is_answered; i++) {
        const char *why =
            check(comparison, &keys[i], &source.replies[i + 1], cluster.replies[i + 1]);
        if (why != NULL) {
            keys[i].why = why;
            keys[i].step = STEP_RECHECK;
        }
    }
    import_pipeline_clear(&source);
    import_pipeline_clear(&cluster);
    return is_answered;
}

/* How many keys take part in a round. The source buffers all its replies. */
static size_t count_round(const struct key *keys, size_t count)
{
    size_t taken = 0;
    for (uint64_t bytes = 0; taken < count && bytes < ROUND_BYTES; taken++) {
        bytes += keys[taken].step == STEP_DOCUMENT ? keys[taken].size : 0;
    }
    return taken;
}

bool comparison_compare_keys(struct comparison *comparison, redisReply *const *names, size_t count)
{
    struct key *keys = mem_alloc_zeroed(count + 1, sizeof(*keys));
    bool is_answered = true;
    for (size_t i = 0; i < count; i++) {
        keys[i].name = import_reply_text(names[i]);
    }
    while (count > 0) {
        size_t unfinished = 0;
        is_answered = run_round(comparison, keys, count_round(keys, count));
        for (size_t i = 0; i < count; i++) {
            if (is_answered && keys[i].step != STEP_DONE) {
                keys[unfinished++] = keys[i];
            } else {
                freeReplyObject(keys[i].fields);
            }
        }
        count = unfinished;
    }
    mem_free(keys);
    return is_answered;
}
