/* import_sample.c -- see import_sample.h. */
#include "cli/import_sample.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "base/number.h"

enum {
    KEYS_MAX = 1000,
    ELEMENTS_MAX = 1000, /* as text below */
    SECONDS = 30,
    TTL_SLACK_MS = 1000,
    WORDS_MAX = 6,
};

struct question {
    const char *words[WORDS_MAX]; /* NULL in the place of the key */
    int count;
    size_t unordered; /* strings that belong together where order says nothing; 0: it does */
    bool has_scores;  /* every second string is one */
};

/* How each type is asked for its size and its elements. */
static const struct type {
    const char *name;
    const char *size;
    struct question elements;
} types[] = {
    {"string", "STRLEN", {{"GETRANGE", NULL, "0", "1048575"}, 4, 0, false}},
    {"list", "LLEN", {{"LRANGE", NULL, "0", "999"}, 4, 0, false}},
    {"set", "SCARD", {{"SMEMBERS", NULL}, 2, 1, false}},
    {"hash", "HLEN", {{"HGETALL", NULL}, 2, 2, false}},
    {"zset", "ZCARD", {{"ZRANGE", NULL, "0", "999", "WITHSCORES"}, 5, 0, true}},
    {"stream", "XLEN", {{"XRANGE", NULL, "-", "+", "COUNT", "1000"}, 6, 0, false}},
};

/* Both sides, in the same database. */
struct pair {
    redisContext *source;
    redisContext *cluster;
    char *error;
    bool is_silent; /* one of them did not answer */
};

static redisReply *ask(struct pair *pair, redisContext *whom, int count, const char *const *words,
                       const redisReply *key)
{
    const char *arguments[WORDS_MAX];
    size_t sizes[WORDS_MAX];
    for (int i = 0; i < count; i++) {
        arguments[i] = words[i] == NULL ? key->str : words[i];
        sizes[i] = words[i] == NULL ? (size_t)key->len : strlen(words[i]);
    }
    redisReply *reply = redisCommandArgv(whom, count, arguments, sizes);
    if (reply == NULL || reply->type == REDIS_REPLY_ERROR) {
        (void)snprintf(pair->error, CTL_ERROR_BYTES, "%s",
                       reply == NULL ? whom->errstr : reply->str);
        pair->is_silent = true;
        freeReplyObject(reply);
        reply = NULL;
    }
    return reply;
}

/* ---- Replies ---- */

static int compare_text(const redisReply *a, const redisReply *b)
{
    return slice_compare(slice_of(a->str, a->len), slice_of(b->str, b->len));
}

static int compare_first(const void *a, const void *b)
{
    return compare_text(*(redisReply *const *)a, *(redisReply *const *)b);
}

static bool are_same(const redisReply *a, const redisReply *b)
{
    if (a->type != b->type || a->elements != b->elements || a->integer != b->integer) {
        return false;
    }
    if (a->type == REDIS_REPLY_STRING || a->type == REDIS_REPLY_STATUS) {
        return compare_text(a, b) == 0;
    }
    for (size_t i = 0; a->type == REDIS_REPLY_ARRAY && i < a->elements; i++) {
        if (!are_same(a->element[i], b->element[i])) {
            return false;
        }
    }
    return true;
}

/* As numbers: Redis 7.2 writes 0.1 where 7.0 writes 0.10000000000000001. */
static bool have_same_scores(const redisReply *a, const redisReply *b)
{
    bool is_same = a->elements == b->elements;
    for (size_t i = 0; is_same && i + 1 < a->elements; i += 2) {
        const char *ours = a->element[i + 1]->str;
        const char *theirs = b->element[i + 1]->str;
        is_same = are_same(a->element[i], b->element[i]) && ours != NULL && theirs != NULL &&
                  strtod(ours, NULL) == strtod(theirs, NULL);
    }
    return is_same;
}

/* Brings elements into the order of their bytes; size strings belong together. */
static void sort(redisReply *reply, size_t size)
{
    if (reply->type == REDIS_REPLY_ARRAY && size > 0 && reply->elements > 0) {
        qsort(reply->element, reply->elements / size, sizeof(redisReply *) * size, compare_first);
    }
}

/* ---- Keys ---- */

/* Whether both answer a question alike. number: what the source said, if it was one. */
static bool agree(struct pair *pair, const struct question *question, const redisReply *key,
                  long long *number)
{
    redisReply *there = ask(pair, pair->source, question->count, question->words, key);
    redisReply *here =
        there == NULL ? NULL : ask(pair, pair->cluster, question->count, question->words, key);
    bool is_same = here != NULL;
    if (is_same) {
        sort(there, question->unordered);
        sort(here, question->unordered);
        is_same = question->has_scores ? have_same_scores(there, here) : are_same(there, here);
        *number = there->integer;
    }
    freeReplyObject(there);
    freeReplyObject(here);
    return is_same;
}

static bool has_same_time(struct pair *pair, const redisReply *key)
{
    static const char *const words[] = {"PTTL", NULL};
    redisReply *there = ask(pair, pair->source, 2, words, key);
    redisReply *here = there == NULL ? NULL : ask(pair, pair->cluster, 2, words, key);
    bool is_same = here != NULL && (there->integer < 0) == (here->integer < 0) &&
                   llabs(there->integer - here->integer) <= TTL_SLACK_MS;
    freeReplyObject(there);
    freeReplyObject(here);
    return is_same;
}

static const struct type *find_type(struct pair *pair, const redisReply *key)
{
    static const char *const words[] = {"TYPE", NULL};
    redisReply *reply = ask(pair, pair->source, 2, words, key);
    const struct type *found = NULL;
    for (size_t i = 0; reply != NULL && i < sizeof(types) / sizeof(types[0]); i++) {
        found = strcmp(reply->str, types[i].name) == 0 ? &types[i] : found;
    }
    freeReplyObject(reply);
    return found;
}

/* Why a key is not the same; NULL: it is, or it is of a type that no cluster has. */
static const char *find_difference(struct pair *pair, const redisReply *key)
{
    static const struct question ask_type = {{"TYPE", NULL}, 2, 0, false};
    const struct type *type = find_type(pair, key);
    if (type == NULL) {
        return NULL;
    }
    const struct question ask_size = {{type->size, NULL}, 2, 0, false};
    long long size = 0;
    long long unused;
    if (!agree(pair, &ask_type, key, &unused)) {
        return "another type in the cluster, or not there";
    }
    if (!agree(pair, &ask_size, key, &size)) {
        return "another size in the cluster";
    }
    bool is_too_much = type->elements.unordered > 0 && size > ELEMENTS_MAX;
    if (!is_too_much && !agree(pair, &type->elements, key, &unused)) {
        return "another value in the cluster";
    }
    return has_same_time(pair, key) ? NULL : "another time to live in the cluster";
}

/* ---- Databases ---- */

static uint64_t select_database(struct pair *pair, uint64_t database)
{
    static const char *const size_words[] = {"DBSIZE"};
    char number[NUMBER_INT64_BYTES + 1];
    number[number_format_uint64(database, number)] = '\0';
    const char *const words[] = {"SELECT", number};
    redisReply *there = ask(pair, pair->source, 2, words, NULL);
    if (there == NULL && strncmp(pair->error, "ERR ", 4) == 0) { /* it has fewer databases */
        pair->is_silent = false;
        return 0;
    }
    redisReply *here = ask(pair, pair->cluster, 2, words, NULL);
    redisReply *size =
        there == NULL || here == NULL ? NULL : ask(pair, pair->source, 1, size_words, NULL);
    uint64_t keys = size == NULL ? 0 : (uint64_t)size->integer;
    freeReplyObject(there);
    freeReplyObject(here);
    freeReplyObject(size);
    return keys;
}

static void compare_database(struct pair *pair, struct import_target *target, uint64_t database,
                             uint64_t count, struct import_sample *out)
{
    static const char *const words[] = {"RANDOMKEY"};
    for (uint64_t i = 0; i < count && !pair->is_silent; i++) {
        redisReply *key = ask(pair, pair->source, 1, words, NULL);
        struct slice name =
            key == NULL ? slice_of(NULL, 0) : slice_of((const uint8_t *)key->str, key->len);
        if (key != NULL && key->type == REDIS_REPLY_STRING &&
            !import_report_has_lost(target->report, database, name)) {
            const char *why = find_difference(pair, key);
            out->compared++;
            if (why != NULL && !pair->is_silent) {
                out->different++;
                import_report_lose(target->report, database, name, why);
            }
        }
        freeReplyObject(key);
    }
}

bool import_sample_compare(redisContext *source, struct import_target *target,
                           struct import_sample *out, char *error)
{
    struct pair pair = {source, ctl_connect(target->node, error, CTL_ERROR_BYTES), error, false};
    uint64_t sizes[LIMIT_DATABASES] = {0};
    uint64_t all = 0;
    *out = (struct import_sample){0};
    if (pair.cluster == NULL) {
        return false;
    }
    struct timeval timeout = {SECONDS, 0};
    (void)redisSetTimeout(pair.source, timeout);
    (void)redisSetTimeout(pair.cluster, timeout);
    for (uint64_t i = 0; i < LIMIT_DATABASES && !pair.is_silent; i++) {
        sizes[i] = import_target_wants(target, i) ? select_database(&pair, i) : 0;
        all += sizes[i];
    }
    for (uint64_t i = 0; i < LIMIT_DATABASES && !pair.is_silent; i++) {
        if (sizes[i] > 0) {
            uint64_t share = all <= KEYS_MAX ? sizes[i] : sizes[i] * KEYS_MAX / all + 1;
            (void)select_database(&pair, i);
            compare_database(&pair, target, i, share, out);
        }
    }
    redisFree(pair.cluster);
    return !pair.is_silent;
}
