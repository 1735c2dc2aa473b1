/* cluster_options.c -- see cluster_options.h. */
#include "command/admin/cluster_options.h"

#include <stddef.h>
#include <string.h>

#include "base/assert.h"
#include "base/level.h"
#include "base/number.h"
#include "command/search/catalog.h"
#include "kv/keyspace/keyspace.h"
#include "kv/value.h"

enum { KEY_BYTES_MAX = 64 };

struct option_row {
    const char *name;
    size_t offset; /* in struct cluster_options: 8 bytes, or of words 4 */
    int64_t min, max;
    const char *const *words; /* NULL: a number */
    uint32_t level;
};

#define RANGE_LONG 0, INT64_MAX
#define RANGE_BYTES 0, INT64_MAX
#define RANGE_SIGNED INT32_MIN, INT32_MAX
#define ROW_server(...)
#define ROW_replica(...)
#define ROW_memory(...)
#define ROW_snapshot(...)
#define ROW_limits(field, type, name)                                                              \
    {(name), offsetof(struct cluster_options, limits.field), RANGE_##type, NULL,                   \
     LEVEL_CLUSTER_OPTIONS},
#define BUDGET_steps_max BUDGET_STEPS_MIN, INT64_MAX, NULL, LEVEL_BUDGETS
#define BUDGET_growth_bytes_max BUDGET_BYTES_MIN, INT64_MAX, NULL, LEVEL_BUDGETS
#define BUDGET_retry_bytes_max BUDGET_growth_bytes_max
#define BUDGET_data_bytes_max RANGE_BYTES, NULL, LEVEL_COLD_VALUES
#define BUDGET_idmp_duration_s 1, STREAM_IDMP_DURATION_MAX, NULL, LEVEL_LATER_STREAMS
#define BUDGET_idmp_size_max 1, STREAM_IDMP_SIZE_MAX, NULL, LEVEL_LATER_STREAMS
#define ROW_budgets(field, type, name)                                                             \
    {(name), offsetof(struct cluster_options, budgets.field), BUDGET_##field},
#define OPTION(owner, field, type, name, ...) ROW_##owner(field, type, name)

static const char *const no_yes[] = {"no", "yes", NULL};

static const struct option_row rows[] = {
#include "base/node_options.h"
    {"maxmemory", offsetof(struct cluster_options, memory_bytes_max), RANGE_BYTES, NULL,
     LEVEL_CLUSTER_OPTIONS},
    {"maxmemory-policy", offsetof(struct cluster_options, memory_policy), 0, 0,
     eviction_policy_names, LEVEL_CLUSTER_OPTIONS},
    {OPTION_JSON, offsetof(struct cluster_options, json_choice), 0, 0,
     (const char *const[]){[JSON_CHOICE_YES] = "yes", [JSON_CHOICE_NO] = "no", NULL},
     LEVEL_MODULE_TYPES},
    {OPTION_REDIS_COMPAT, offsetof(struct cluster_options, redis_compat), 0, 0, redis_compat_names,
     LEVEL_REDIS_COMPAT},
    {OPTION_DIALECT, offsetof(struct cluster_options, search_dialect), 1, QUERY_DIALECT_MAX, NULL,
     LEVEL_LATER_SEARCH},
    {OPTION_SCORER, offsetof(struct cluster_options, search_scorer), 0, 0, catalog_scorer_names,
     LEVEL_LATER_SEARCH},
    {OPTION_SAFE_EVICTION, offsetof(struct cluster_options, evicts_at_safe_limit), 0, 0, no_yes,
     LEVEL_EVICTION_OPTION},
    {OPTION_INHERITS_EVICTION, offsetof(struct cluster_options, inherits_eviction), 0, 0, no_yes,
     LEVEL_EVICTION_OPTION},
    {OPTION_INHERITS_USERS, offsetof(struct cluster_options, inherits_users), 0, 0, no_yes,
     LEVEL_LASTING_DENIALS},
};
enum { ROWS = sizeof(rows) / sizeof(rows[0]) };
_Static_assert(sizeof(rows) / sizeof(rows[0]) <= CLUSTER_OPTIONS_MAX, "a change can set all");

/* Kept like them, but not among them: only QUORUM PAUSE-EXPIRY may set it. */
static const struct option_row pause_row = {"expiry-paused-until",
                                            offsetof(struct cluster_options, paused_until_ms),
                                            RANGE_LONG, NULL, LEVEL_EXPIRY_PAUSE};

/* What the nodes demand of clients. take_access reads their values. */
#define NOT_REQUIRED "no"
static const struct option_row password_row = {.name = "required-password",
                                               .level = LEVEL_ACCESS_RULES};
static const struct option_row certificate_row = {.name = "required-certificate",
                                                  .level = LEVEL_ACCESS_RULES};

static const struct option_row *find_row(struct slice name)
{
    if (slice_is_word(name, password_row.name)) {
        return &password_row;
    }
    if (slice_is_word(name, certificate_row.name)) {
        return &certificate_row;
    }
    for (uint32_t i = 0; i < ROWS; i++) {
        if (slice_is_word(name, rows[i].name)) {
            return &rows[i];
        }
    }
    return NULL;
}

static bool take_access(const struct option_row *row, struct slice text, struct access_rules *out)
{
    if (slice_is_word(text, NOT_REQUIRED)) {
        return true;
    }
    if (row == &certificate_row) {
        out->needs_certificate = slice_is_word(text, "yes");
        return out->needs_certificate;
    }
    out->has_password = text.size == ACCESS_HASH_DIGITS && memchr(text.bytes, 0, text.size) == NULL;
    if (out->has_password) {
        memcpy(out->password_hash, text.bytes, text.size);
    }
    return out->has_password;
}

/* False, with nothing changed: that is no value of the option. */
static bool take_value(const struct option_row *row, struct slice text, struct cluster_options *out)
{
    if (row == &password_row || row == &certificate_row) {
        return take_access(row, text, &out->access);
    }
    char *field = (char *)out + row->offset;
    for (uint32_t i = 0; row->words != NULL && row->words[i] != NULL; i++) {
        if (slice_is_same_word(text, slice_of_string(row->words[i]))) {
            memcpy(field, &i, sizeof(i));
            return true;
        }
    }
    int64_t number = 0;
    if (row->words != NULL || !number_parse_int64(text, &number) || number < row->min ||
        number > row->max) {
        return false;
    }
    memcpy(field, &number, sizeof(number));
    return true;
}

/* ---- Keys ---- */

static struct slice key_of(const struct option_row *row, char key[KEY_BYTES_MAX])
{
    size_t size = strlen(row->name);
    ASSERT(size < KEY_BYTES_MAX);
    key[0] = KEYSPACE_OPTION;
    memcpy(key + 1, row->name, size);
    return slice_of(key, size + 1);
}

static const struct item *find_item(struct keyspace *keyspace, const struct option_row *row)
{
    char key[KEY_BYTES_MAX];
    return keyspace_lookup_write(keyspace, KEYSPACE_LIBRARY, key_of(row, key));
}

/* False: it was never set. */
static bool read_option(struct keyspace *keyspace, const struct option_row *row,
                        struct cluster_options *out)
{
    const struct item *item = find_item(keyspace, row);
    if (item != NULL) {
        struct value value = keyspace_row_value(item);
        char scratch[NUMBER_INT64_BYTES];
        (void)take_value(row, value_text(&value, scratch), out);
    }
    return item != NULL;
}

void cluster_options_read_search(struct keyspace *keyspace, struct cluster_options *out)
{
    out->offers_search_defaults = keyspace_level(keyspace) >= LEVEL_LATER_SEARCH;
    out->search_dialect = catalog_default_dialect(keyspace);
    out->search_scorer = catalog_default_scorer(keyspace);
}

void cluster_options_read(struct keyspace *keyspace, struct cluster_options *out)
{
    *out = (struct cluster_options){.limits = container_limits_default,
                                    .budgets = budgets_default,
                                    .memory_policy = EVICT_NOTHING,
                                    .json_choice = JSON_CHOICE_UNSET};
    for (uint32_t i = 0; i < ROWS; i++) {
        if (read_option(keyspace, &rows[i], out)) {
            out->has_memory |= rows[i].offset == offsetof(struct cluster_options, memory_bytes_max);
            out->has_safe_eviction |=
                rows[i].offset == offsetof(struct cluster_options, evicts_at_safe_limit);
        }
    }
    cluster_options_read_search(keyspace, out);
    (void)read_option(keyspace, &pause_row, out);
    (void)read_option(keyspace, &password_row, out);
    (void)read_option(keyspace, &certificate_row, out);
}

bool cluster_options_evict_at_safe_limit(const struct cluster_options *options, bool refuses)
{
    return options->has_safe_eviction ? options->evicts_at_safe_limit
                                      : options->inherits_eviction && !refuses;
}

void cluster_options_follow(struct keyspace *keyspace)
{
    struct cluster_options options;
    cluster_options_read(keyspace, &options);
    keyspace_set_limits(keyspace, &options.limits);
    keyspace_set_budgets(keyspace, &options.budgets);
    keyspace_set_json_choice(keyspace, options.json_choice);
    keyspace_set_redis_compat(keyspace, options.redis_compat);
    keyspace_pause_expiry(keyspace, options.paused_until_ms);
}

void cluster_options_pause_expiry(struct keyspace *keyspace, int64_t until_ms)
{
    char key[KEY_BYTES_MAX];
    struct value kept = value_of_integer(until_ms);
    keyspace_set_option(keyspace, key_of(&pause_row, key), &kept);
    keyspace_pause_expiry(keyspace, until_ms);
}

uint32_t cluster_options_level_of_policy(enum eviction_policy policy)
{
    return policy == EVICT_VOLATILE_LRM || policy == EVICT_ALLKEYS_LRM ? LEVEL_SMALL_COMMANDS
                                                                       : LEVEL_CLUSTER_OPTIONS;
}

uint32_t cluster_options_level(struct slice name, struct slice value)
{
    const struct option_row *row = find_row(name);
    struct cluster_options options;
    if (row == NULL || !take_value(row, value, &options)) {
        return 0;
    }
    return row->words == eviction_policy_names
               ? cluster_options_level_of_policy((enum eviction_policy)options.memory_policy)
               : row->level;
}

uint32_t cluster_options_level_of_name(struct slice name)
{
    const struct option_row *row = find_row(name);
    return row != NULL ? row->level : 0;
}

void cluster_options_keep(struct keyspace *keyspace, struct slice name, struct slice value,
                          bool only_new)
{
    const struct option_row *row = find_row(name);
    ASSERT(row != NULL);
    struct cluster_options options;
    if (row->offset == offsetof(struct cluster_options, search_dialect)) {
        if (take_value(row, value, &options) &&
            (!only_new || catalog_default_dialect(keyspace) == 1)) {
            catalog_set_default_dialect(keyspace, (uint8_t)options.search_dialect);
        }
    } else if (row->offset == offsetof(struct cluster_options, search_scorer)) {
        if (take_value(row, value, &options) &&
            (!only_new || catalog_default_scorer(keyspace) == 0)) {
            catalog_set_default_scorer(keyspace, (uint8_t)options.search_scorer);
        }
    } else if (!only_new || find_item(keyspace, row) == NULL) {
        char key[KEY_BYTES_MAX];
        struct value kept = value_of_text(value);
        keyspace_set_option(keyspace, key_of(row, key), &kept);
    }
}

/* ---- What the log has to say ---- */

void cluster_options_change_begin(struct cluster_options_change *change, bool only_new)
{
    change->arguments[0] = SLICE_LITERAL("quorum");
    change->arguments[1] = SLICE_LITERAL("set");
    change->arguments[2] = SLICE_LITERAL("nx");
    change->arguments_count = only_new ? 3 : 2;
}

void cluster_options_change_add(struct cluster_options_change *change, struct slice name,
                                struct slice value)
{
    uint32_t at = (change->arguments_count - 2) / 2;
    ASSERT(at < CLUSTER_OPTIONS_MAX);
    ASSERT(value.size > 0);
    ASSERT(value.size <= CLUSTER_OPTION_BYTES);
    memcpy(change->values[at], value.bytes, value.size);
    change->arguments[change->arguments_count++] = name;
    change->arguments[change->arguments_count++] = slice_of(change->values[at], value.size);
}

static void add_number(struct cluster_options_change *change, const char *name, int64_t number)
{
    char text[NUMBER_INT64_BYTES];
    cluster_options_change_add(change, slice_of_string(name),
                               slice_of(text, number_format_int64(number, text)));
}

void cluster_options_change_add_memory(struct cluster_options_change *change, uint64_t bytes_max,
                                       enum eviction_policy policy)
{
    add_number(change, "maxmemory", (int64_t)bytes_max);
    cluster_options_change_add(change, SLICE_LITERAL("maxmemory-policy"),
                               slice_of_string(eviction_policy_names[policy]));
}

void cluster_options_change_add_access(struct cluster_options_change *change,
                                       const struct access_rules *rules)
{
    const char *hash = rules->password_hash;
    cluster_options_change_add(change, slice_of_string(password_row.name),
                               slice_of_string(hash[0] == '\0' ? NOT_REQUIRED : hash));
    cluster_options_change_add(change, slice_of_string(certificate_row.name),
                               slice_of_string(rules->needs_certificate ? "yes" : NOT_REQUIRED));
}

void cluster_options_change_add_search(struct cluster_options_change *change, uint32_t dialect,
                                       uint32_t scorer)
{
    if (dialect > 1) {
        add_number(change, OPTION_DIALECT, dialect);
    }
    if (scorer != 0) {
        cluster_options_change_add(change, SLICE_LITERAL(OPTION_SCORER),
                                   slice_of_string(catalog_scorer_names[scorer]));
    }
}

void cluster_options_change_add_limits(struct cluster_options_change *change,
                                       const struct container_limits *limits,
                                       const struct budgets *budgets, uint32_t level)
{
    const struct cluster_options options = {.limits = *limits, .budgets = *budgets};
    const struct cluster_options usual = {.limits = container_limits_default,
                                          .budgets = budgets_default};
    for (uint32_t i = 0; i < ROWS; i++) {
        int64_t number = 0;
        int64_t usual_number = 0;
        if (rows[i].offset < offsetof(struct cluster_options, has_memory) &&
            rows[i].level <= level) {
            memcpy(&number, (const char *)&options + rows[i].offset, sizeof(number));
            memcpy(&usual_number, (const char *)&usual + rows[i].offset, sizeof(number));
        }
        if (number != usual_number) {
            add_number(change, rows[i].name, number);
        }
    }
}
