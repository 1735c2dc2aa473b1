/* import_json.c -- see import_json.h. */
#include "cli/import/import_json.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/level.h"
#include "base/number.h"
#include "cli/ctl_reply.h"
#include "cli/import/import_rdb.h"
#include "command/json/json_path.h"

/* ---- Versions ---- */

#define VERSION(major, minor, patch) ((uint32_t)(major) << 16 | (minor) << 8 | (patch))

enum { FILTERS = QUIRK_OLD_FILTERS, PREFIXES = QUIRK_SKIPS_PREFIXED, ROOT = QUIRK_TAKES_ROOT };
enum { EARLY = QUIRK_EARLY_FILTERS, CLEARING = QUIRK_KEEPS_NUMBERS | QUIRK_CLEARS_SCALARS };
enum { CREATION = QUIRK_NO_MISSING_NAMES };

/* A row holds from its version until that of the next one. */
struct era {
    uint32_t version;
    uint32_t quirks;
    uint32_t doubts;
};

/* Sources: the release notes of RedisJSON and Redis, and RedisJSON's pull requests 1336 (ROOT),
 * 1377 (PREFIXES) and 1542 (FILTERS). A version between a release with a bug and the first one that
 * is known to lack it has a doubt. RedisJSON 2.4 replaced the library that evaluates paths, in late
 * 2022, and ignored a third condition until 2.4.3. */
/* clang-format off */
static const struct era module_eras[] = {
    {0, QUIRK_KEEPS_NUMBERS, EARLY | FILTERS | PREFIXES},
    {VERSION(2, 0, 7), QUIRK_CLEARS_SCALARS, EARLY | FILTERS | PREFIXES},
    {VERSION(2, 0, 9), 0, EARLY | FILTERS | PREFIXES},
    {VERSION(2, 4, 0), FILTERS | PREFIXES, EARLY},
    {VERSION(2, 4, 3), FILTERS | PREFIXES, 0},
    {VERSION(2, 4, 13), FILTERS, PREFIXES},
    {VERSION(2, 4, 17), FILTERS, 0},
    {VERSION(2, 4, 18), 0, FILTERS},
    {VERSION(2, 4, 19), 0, 0},
    {VERSION(2, 6, 0), FILTERS | PREFIXES, 0},
    {VERSION(2, 6, 16), FILTERS, PREFIXES},
    {VERSION(2, 6, 21), FILTERS, 0},
    {VERSION(2, 6, 23), 0, FILTERS},
    {VERSION(2, 6, 24), 0, 0},
    {VERSION(2, 8, 0), FILTERS | PREFIXES, 0},
    {VERSION(2, 8, 10), FILTERS, PREFIXES},
    {VERSION(2, 8, 14), FILTERS, 0},
    {VERSION(2, 8, 17), 0, FILTERS},
    {VERSION(2, 8, 18), 0, 0},
    {VERSION(7, 0, 0), FILTERS | PREFIXES, ROOT},
    {VERSION(8, 0, 1), ROOT | FILTERS | PREFIXES, 0},
    {VERSION(8, 0, 2), ROOT, FILTERS | PREFIXES},
    {VERSION(8, 2, 0), ROOT | FILTERS | PREFIXES, 0},
    {VERSION(8, 2, 1), ROOT | FILTERS, 0},
    {VERSION(8, 2, 10), ROOT, FILTERS},
    {VERSION(8, 4, 0), ROOT | FILTERS, 0},
    {VERSION(8, 4, 3), ROOT, FILTERS},
    {VERSION(8, 6, 0), ROOT | FILTERS, 0},
    {VERSION(8, 6, 1), ROOT, FILTERS},
    {VERSION(8, 8, 0), ROOT, 0},
    {VERSION(99, 0, 0), 0, ROOT | FILTERS | PREFIXES}, /* a development build */
    {UINT32_MAX, 0, 0},
};

/* Redis 8 includes RedisJSON. An earlier Redis that was released before the filters were corrected
 * is taken to have a module from before that too. */
static const struct era redis_eras[] = {
    {0, 0, CLEARING | ROOT | FILTERS | PREFIXES},
    {VERSION(1, 0, 0), FILTERS, CLEARING | EARLY | PREFIXES},
    {VERSION(6, 2, 8), FILTERS, PREFIXES},
    {VERSION(6, 2, 22), 0, FILTERS | PREFIXES},
    {VERSION(6, 3, 0), FILTERS, PREFIXES},
    {VERSION(6, 9, 0), FILTERS, CLEARING | EARLY | PREFIXES},
    {VERSION(7, 0, 6), FILTERS, PREFIXES},
    {VERSION(7, 2, 14), 0, FILTERS | PREFIXES},
    {VERSION(7, 3, 0), FILTERS, PREFIXES},
    {VERSION(7, 4, 9), 0, FILTERS | PREFIXES},
    {VERSION(7, 9, 0), FILTERS | PREFIXES, ROOT},
    {VERSION(8, 0, 0), ROOT | FILTERS | PREFIXES, 0},
    {VERSION(8, 0, 4), ROOT | FILTERS, PREFIXES},
    {VERSION(8, 0, 7), ROOT, FILTERS | PREFIXES},
    {VERSION(8, 1, 0), ROOT | FILTERS | PREFIXES, 0},
    {VERSION(8, 2, 2), ROOT | FILTERS, 0},
    {VERSION(8, 2, 6), ROOT, FILTERS},
    {VERSION(8, 3, 0), ROOT | FILTERS, 0},
    {VERSION(8, 4, 3), ROOT, FILTERS},
    {VERSION(8, 5, 0), ROOT | FILTERS, 0},
    {VERSION(8, 6, 3), ROOT, FILTERS},
    {VERSION(8, 8, 0), ROOT, 0},
    {VERSION(255, 0, 0), 0, ROOT | FILTERS | PREFIXES}, /* a development build */
    {UINT32_MAX, 0, 0},
};
/* clang-format on */

static bool is_unknown(const struct import_json *json)
{
    return json->origin == IMPORT_JSON_REDIS && json->version == 0;
}

/* Redis 8.12 added json-auto-create-deep-paths. Its release candidates have the version 8.11. */
static bool may_create_paths(const struct import_json *json)
{
    return (json->origin == IMPORT_JSON_REDIS || json->origin == IMPORT_JSON_MODULE) &&
           (is_unknown(json) || json->version >= VERSION(8, 11, 0)) && !json->keeps_paths;
}

/* All quirks of the source, whatever the command. */
static struct era find_era(const struct import_json *json)
{
    if (json->origin == IMPORT_JSON_VALKEY) {
        return (struct era){.doubts = QUIRKS_OF_LEVEL_5 | QUIRK_CLEARS_SCALARS};
    }
    const struct era *row = json->origin == IMPORT_JSON_MODULE ? module_eras : redis_eras;
    while (row[1].version <= json->version) {
        row++;
    }
    struct era era = *row;
    era.quirks |= QUIRK_OLD_COMPARISONS | QUIRK_REDISJSON | QUIRK_NO_REPEATED_ELEMENTS |
                  QUIRK_NO_UNSIGNED | QUIRK_NO_INTEGERS;
    era.doubts |= QUIRK_RAW_LITERALS;
    *((era.doubts & EARLY) != 0 ? &era.doubts : &era.quirks) |= QUIRK_REPEATS;
    /* The order of changes to nested arrays was corrected together with the filters. */
    era.quirks |= (era.quirks & FILTERS) != 0 ? QUIRK_NO_NESTED_ARRAYS : 0;
    era.doubts |= (era.doubts & FILTERS) != 0 ? QUIRK_NO_NESTED_ARRAYS : 0;
    return era;
}

struct import_json import_json_of(struct slice dump, uint32_t module_version)
{
    struct import_json json = {IMPORT_JSON_MODULE, module_version, .is_named = true};
    if (module_version == 0) {
        struct import_rdb rdb;
        struct import_rdb_item item;
        if (import_rdb_begin(&rdb, dump)) {
            rdb.skips_modules = true;
            (void)import_rdb_next(&rdb, &item); /* the version comes before the first item */
        }
        json = (struct import_json){rdb.is_from_valkey ? IMPORT_JSON_VALKEY : IMPORT_JSON_REDIS,
                                    .version = rdb.redis_version};
        import_rdb_end(&rdb);
    }
    return json;
}

bool import_json_prepare(struct import_json *json, struct import_control *control)
{
    static const char module[] = "module:name=ReJSON,ver=";
    static const char option[] = "json-auto-create-deep-paths";
    if (json->is_asked) {
        return true;
    }
    struct import_pipeline query = {.count = 0};
    (void)import_pipeline_begin(&query, "INFO", 0);
    json->is_asked = json->is_named || import_control_query(control, &query);
    const char *info = json->is_asked && !json->is_named && query.replies[0]->str != NULL
                           ? query.replies[0]->str
                           : "";
    const char *line = strstr(info, module);
    if (strstr(info, "\nraft_") != NULL) {
        json->origin = IMPORT_JSON_QUORUM;
    } else if (line != NULL) {
        const unsigned long number = strtoul(line + strlen(module), NULL, 10);
        json->origin = IMPORT_JSON_MODULE;
        json->version = (uint32_t)VERSION(number / 10000 % 100, number / 100 % 100, number % 100);
    }
    import_pipeline_clear(&query);
    if (json->is_asked && may_create_paths(json)) {
        (void)import_pipeline_begin(&query, "CONFIG", 2);
        import_pipeline_add_text(&query, "GET");
        import_pipeline_add_text(&query, option);
        json->is_asked = import_control_query(control, &query);
        const redisReply *value = json->is_asked ? ctl_reply_field(query.replies[0], option) : NULL;
        json->keeps_paths = value != NULL && slice_is_word(import_reply_text(value), "no");
        import_pipeline_clear(&query);
    }
    return json->is_asked;
}

/* ---- Commands ---- */

enum {
    ARITHMETIC = QUIRK_REPEATS | QUIRK_NO_UNSIGNED,
    DELETION = PREFIXES | ROOT | QUIRK_NO_REPEATED_ELEMENTS,
    SHIFT = QUIRK_REPEATS | QUIRK_NO_NESTED_ARRAYS,
};

static const struct writer {
    const char *verb;
    uint32_t count_min; /* of words, if it has a path */
    uint32_t quirks;    /* that concern it, besides those of selectors and filters */
} writers[] = {
    {"json.set", 4, PREFIXES},
    {"json.mset", 4, PREFIXES},
    {"json.merge", 4, 0},
    {"json.del", 3, DELETION},
    {"json.forget", 3, DELETION},
    {"json.clear", 3, CLEARING},
    {"json.numincrby", 4, ARITHMETIC},
    {"json.nummultby", 4, ARITHMETIC},
    {"json.numpowby", 4, ARITHMETIC},
    {"json.toggle", 3, QUIRK_REPEATS},
    {"json.strappend", 4, QUIRK_REPEATS},
    {"json.arrappend", 4, QUIRK_REPEATS},
    {"json.arrinsert", 5, SHIFT},
    {"json.arrpop", 3, SHIFT},
    {"json.arrtrim", 5, SHIFT},
};

/* One command on its way. */
struct adaptation {
    const struct import_json *json;
    struct era era;
    uint32_t concerns; /* the quirks that can matter for it */
    bool is_mset;
    bool assigns;    /* it adds the last name of a static path */
    bool may_create; /* json-auto-create-deep-paths may have applied to it */
    struct buf *storage;
    struct import_json_remarks remarks;
};

/* The caller has reserved the space, so earlier words stay valid. */
static void extend(struct buf *storage, struct slice *word, const char *suffix)
{
    const size_t begin = buf_size(storage);
    buf_append_slice(storage, *word);
    buf_append_slice(storage, slice_of_string(suffix));
    *word = slice_of(buf_slice(storage).bytes + begin, buf_size(storage) - begin);
}

/* The quirks that can change what a path matches. */
static uint32_t find_concerns(const struct json_path *path, uint32_t of_command)
{
    uint32_t concerns = of_command & (QUIRK_NO_UNSIGNED | QUIRK_NO_INTEGERS | CLEARING);
    concerns |= !path->is_static ? of_command : path->count == 2 ? of_command & ROOT : 0;
    for (uint32_t i = 1; i < path->count; i++) {
        if (path->nodes[i].kind == PATH_FILTER) {
            concerns |= EARLY | FILTERS | QUIRK_OLD_COMPARISONS | QUIRK_REDISJSON;
        } else if (path->nodes[i].kind == PATH_INDEX && path->nodes[i].index < 0) {
            concerns |= QUIRK_REDISJSON;
        }
    }
    return concerns;
}

#define NOTE_UNKNOWN                                                                               \
    "some JSON filters are replayed on the assumption that the source had RedisJSON 2.4.3 or "     \
    "later; name its version with --json-version"
#define NOTE_CREATION                                                                              \
    "JSON paths with several matches are replayed on the assumption that the source did not have " \
    "json-auto-create-deep-paths on; name its version with --json-version"

/* Whether QUIRK_EARLY_FILTERS describes all that RedisJSON before 2.4.3 did with a condition. It
 * does for a test of one member, by itself or against a literal, and for two such tests. */
static bool is_simple(const struct path_node *nodes, uint32_t condition, bool may_join)
{
    const struct path_node *node = &nodes[condition];
    const struct path_node *left = &nodes[node->child];
    const struct path_node *right = &nodes[left->sibling];
    if (node->kind == PATH_OR || node->kind == PATH_AND) {
        return may_join && right->sibling == 0 && is_simple(nodes, node->child, false) &&
               is_simple(nodes, left->sibling, false);
    }
    const struct path_node *member = &nodes[left->next];
    const bool is_member = left->kind == PATH_CURRENT && member->kind == PATH_NAME &&
                           member->next == 0 && member->sibling == 0;
    if (node->kind != PATH_COMPARE || right->kind != PATH_LITERAL) {
        return is_member && node->kind == PATH_EXISTS;
    }
    /* All numbers were compared as doubles, and the order of other values changed. */
    const struct path_scalar *literal = &right->literal;
    const int64_t exact = (int64_t)1 << 53;
    return is_member && (literal->kind == JSON_KIND_INTEGER
                             ? literal->integer > -exact && literal->integer < exact
                             : literal->kind == JSON_KIND_DOUBLE || node->outcomes == PATH_EQUAL ||
                                   (node->outcomes & PATH_UNORDERED) != 0);
}

/* The escapes that the source may have read in another way. Those of quotes and backslashes were
 * corrected by RedisJSON's pull request 1476. */
static uint32_t find_misread_escapes(const struct import_json *json)
{
    const bool is_corrected =
        json->version >= VERSION(8, 8, 0) && json->version < VERSION(99, 0, 0);
    return json->origin == IMPORT_JSON_VALKEY ? 0
           : is_corrected                     ? PATH_ESCAPE_JSON
                                              : PATH_ESCAPE_JSON | PATH_ESCAPE_QUOTE;
}

static bool has_simple_filters(const struct json_path *path)
{
    /* The earlier library did not unescape a backslash. */
    const bool has_backslash = memmem(path->text.bytes, path->text.size, "\\\\", 2) != NULL;
    for (uint32_t i = 1; i < path->count; i++) {
        if (path->nodes[i].kind == PATH_FILTER &&
            (has_backslash || !is_simple(path->nodes, path->nodes[i].child, true))) {
            return false;
        }
    }
    return true;
}

static bool descends(const struct json_path *path)
{
    for (uint32_t i = 1; i < path->count; i++) {
        if (path->nodes[i].kind == PATH_DESCEND) {
            return true;
        }
    }
    return false;
}

/* NULL, or why the source may have read the path in a way that the cluster cannot replay. */
static const char *find_misreading(const struct adaptation *adaptation,
                                   const struct json_path *path)
{
    const uint32_t misread = find_misread_escapes(adaptation->json);
    if ((path->other_escapes & misread) != 0 ||
        (misread != 0 && path->literal_escapes == (PATH_ESCAPE_JSON | PATH_ESCAPE_QUOTE))) {
        return "RedisJSON may have read the escapes in this path differently: " JSON_REPLAY_REMEDY;
    }
    return (adaptation->era.doubts & EARLY) != 0 && !has_simple_filters(path)
               ? "RedisJSON before 2.4.3 has other filters: name a later version with "
                 "--json-version, or " JSON_REPLAY_REMEDY
               : NULL;
}

static void adapt_path(struct adaptation *adaptation, const struct json_path *path,
                       struct slice *text)
{
    const struct import_json *json = adaptation->json;
    const char *misreading = find_misreading(adaptation, path);
    if (misreading != NULL) {
        adaptation->remarks.obstacle = misreading;
        return;
    }
    const bool may_be_raw = (path->literal_escapes & find_misread_escapes(json)) != 0;
    const uint32_t concerns =
        find_concerns(path, adaptation->concerns) | (may_be_raw ? QUIRK_RAW_LITERALS : 0);
    const bool adds_last = adaptation->assigns && path->is_static;
    uint32_t creation =
        adaptation->may_create && json_path_count_last_names(path) > adds_last ? CREATION : 0;
    /* Any version records a command that skips some objects, so that is no sign of the option. */
    if (creation != 0 && is_unknown(json) && !path->is_static) {
        creation = 0;
        adaptation->remarks.note = NOTE_CREATION;
    }
    uint32_t quirks = adaptation->era.quirks & concerns;
    uint32_t doubts = adaptation->era.doubts & concerns;
    if (json->origin == IMPORT_JSON_VALKEY) { /* Its filters test an object itself. */
        quirks |=
            adaptation->assigns && !path->is_static && !descends(path) ? QUIRK_ADDS_MEMBERS : 0;
        doubts |= concerns & EARLY;
    }
    const bool differs = (quirks | doubts) != 0 || (adaptation->is_mset && path->count > 1);
    if (!differs && creation == 0) {
        return;
    }
    quirks |= creation;
    if (is_unknown(json) && (concerns & EARLY) != 0 && has_simple_filters(path)) {
        doubts |= EARLY | (quirks & QUIRK_REPEATS);
        quirks &= ~doubts;
    } else if (is_unknown(json) && (concerns & EARLY) != 0) {
        adaptation->remarks.note = NOTE_UNKNOWN;
    }
    if ((quirks & FILTERS) != 0 && json->origin == IMPORT_JSON_REDIS &&
        json->version < VERSION(7, 9, 0)) {
        adaptation->remarks.note =
            "JSON filters are replayed as RedisJSON ran them before 2.8.18, to suit the source's "
            "version of Redis; if its module was later, import again with --json-version";
    }
    char suffix[JSON_PATH_REPLAY_BYTES];
    (void)snprintf(suffix, sizeof(suffix), JSON_PATH_REPLAY "%u,%u", quirks & QUIRKS_ALL,
                   doubts & QUIRKS_ALL);
    extend(adaptation->storage, text, suffix);
}

/* RedisJSON computes with doubles unless both numbers are int64, and cuts an exponent to 32 bits.
 */
static void adapt_operand(struct adaptation *adaptation, struct slice *words)
{
    int64_t integer;
    uint64_t large;
    if (!number_parse_int64(words[3], &integer)) {
        adaptation->concerns &= ~(uint32_t)QUIRK_NO_UNSIGNED;
        if (number_parse_uint64(words[3], &large) &&
            (adaptation->era.quirks & QUIRK_NO_UNSIGNED) != 0) {
            extend(adaptation->storage, &words[3], ".0");
        }
    } else if (slice_is_word(words[0], "json.numpowby") && (integer < 0 || integer > UINT32_MAX)) {
        adaptation->concerns |= QUIRK_NO_INTEGERS;
    }
}

/* Whether the elements that remain in an array stay at their indexes. */
static bool keeps_indexes(const struct slice *words, uint32_t count, uint32_t path)
{
    return slice_is_word(words[0], "json.arrpop")
               ? path + 1 >= count || slice_is_word(words[path + 1], "-1")
               : slice_is_word(words[0], "json.arrtrim") && slice_is_word(words[3], "0");
}

/* Whether json-auto-create-deep-paths applies to a command with these arguments. */
static bool creates_paths(const struct slice *words, uint32_t count)
{
    if (slice_is_word(words[0], "json.set")) {
        while (count > 4 && !slice_is_word(words[count - 1], "xx")) {
            count--;
        }
        return count == 4;
    }
    int64_t index;
    return slice_is_word(words[0], "json.mset") || slice_is_word(words[0], "json.merge") ||
           slice_is_word(words[0], "json.numincrby") || slice_is_word(words[0], "json.strappend") ||
           slice_is_word(words[0], "json.arrappend") ||
           (slice_is_word(words[0], "json.arrinsert") &&
            (!number_parse_int64(words[3], &index) || index == 0));
}

struct import_json_remarks import_json_adapt(const struct import_json *json, struct slice *words,
                                             uint32_t count, struct buf *storage)
{
    const struct writer *writer = writers;
    const struct writer *end = writers + sizeof(writers) / sizeof(writers[0]);
    while (writer < end && !slice_is_word(words[0], writer->verb)) {
        writer++;
    }
    if (writer == end || count < writer->count_min || json->origin == IMPORT_JSON_QUORUM) {
        return (struct import_json_remarks){NULL, NULL};
    }
    struct adaptation adaptation = {
        json,
        find_era(json),
        writer->quirks,
        slice_is_word(words[0], "json.mset"),
        .assigns = writer->quirks == PREFIXES || slice_is_word(words[0], "json.merge"),
        .may_create = may_create_paths(json) && creates_paths(words, count),
        .storage = storage};
    const bool has_format =
        count > 3 && slice_is_word(words[0], "json.arrpop") && slice_is_word(words[2], "format");
    const uint32_t first = has_format ? 4 : 2;
    const uint32_t step = adaptation.is_mset ? 3 : count;
    size_t bytes = NUMBER_INT64_BYTES + sizeof(".0");
    for (uint32_t i = first; i < count; i += step) {
        bytes += words[i].size + JSON_PATH_REPLAY_BYTES;
    }
    (void)buf_reserve(storage, bytes);
    if (writer->quirks == ARITHMETIC) {
        adapt_operand(&adaptation, words);
    } else if (writer->quirks == SHIFT && keeps_indexes(words, count, first)) {
        adaptation.concerns = QUIRK_REPEATS;
    } else if (writer->quirks == PREFIXES && json->origin == IMPORT_JSON_MODULE &&
               json->version < VERSION(2, 8, 4)) {
        /* JSON.SET began to skip matches in 2.8.4, and in the earlier series at about that time. */
        adaptation.era.doubts |= adaptation.era.quirks & PREFIXES;
        adaptation.era.quirks &= ~(uint32_t)PREFIXES;
    }
    for (uint32_t i = first; i < count; i += step) {
        struct json_path path;
        if (json_path_compile(&path, words[i], LEVEL_EXACT_JSON)) {
            adapt_path(&adaptation, &path, &words[i]);
        }
        json_path_deinit(&path);
    }
    return adaptation.remarks;
}
