/* memory_sample.c -- see memory_sample.h. */
#include "client/stats/memory_sample.h"

#include <string.h>

#include "base/hash.h"
#include "base/mem.h"
#include "base/row_index.h"
#include "client/executor_internal.h"
#include "command/acl/acl_users.h"

enum {
    /* The work of a step. A bucket and a key cost 1 each, and a long key costs more, because it is
     * matched against the user's patterns. */
    STEP_COST = 512,
    KEY_BYTES_PER_COST = 256,
    /* Distinct prefixes counted in one database. The sample meets the frequent ones first. */
    GROUPS_MAX = 2048,
    NO_DATABASE = LIMIT_DATABASES,
};

/* The unscaled sample of one database. */
struct tally {
    uint32_t database;
    uint64_t cursor;
    uint64_t keys_max;
    uint64_t sampled_keys;
    struct memory_share types[VALUE_TYPE_COUNT];
    struct memory_row *groups;
    uint32_t groups_capacity;
    struct row_index groups_index;
};

struct memory_sample {
    struct memory_sample_options options; /* `databases` holds those that are not begun */
    struct tally tally;
    struct memory_report report;
};

struct step {
    struct memory_sample *sample;
    struct keyspace *keyspace;
    const struct acl_user *user;
    uint64_t cost;
};

static void clear_tally(struct tally *tally)
{
    mem_free(tally->groups);
    row_index_deinit(&tally->groups_index);
    *tally = (struct tally){.database = NO_DATABASE};
}

struct memory_sample *memory_sample_create(const struct memory_sample_options *options)
{
    struct memory_sample *sample = mem_alloc_zeroed(1, sizeof(*sample));
    sample->options = *options;
    sample->tally.database = NO_DATABASE;
    sample->report.is_complete = true;
    return sample;
}

void memory_sample_destroy(struct memory_sample *sample)
{
    if (sample != NULL) {
        clear_tally(&sample->tally);
        mem_free(sample);
    }
}

/* ---- Rows ---- */

static void add_share(struct memory_share *sum, struct memory_share share)
{
    sum->keys += share.keys;
    sum->bytes += share.bytes;
}

/* Cuts a long name between two UTF-8 characters, so that text remains text. */
static void set_name(struct memory_row *row, struct slice name)
{
    enum { CONTINUATION_BYTES_MAX = 3 };
    size_t size = name.size < sizeof(row->name) ? name.size : sizeof(row->name);
    while (size < name.size && size + CONTINUATION_BYTES_MAX > sizeof(row->name) &&
           (name.bytes[size] & 0xc0) == 0x80) {
        size--;
    }
    row->name_size = (uint32_t)size;
    memcpy(row->name, name.bytes, size);
}

/* Returns the place for a row of this size, or NULL if it is too small for the ranking. */
static struct memory_row *make_room(struct memory_ranking *ranking, uint64_t bytes)
{
    uint32_t place = ranking->count;
    while (place > 0 && ranking->rows[place - 1].share.bytes < bytes) {
        place--;
    }
    if (place == MEMORY_SAMPLE_ROWS) {
        return NULL;
    }
    ranking->count += ranking->count < MEMORY_SAMPLE_ROWS;
    struct memory_row *row = &ranking->rows[place];
    memmove(row + 1, row, (ranking->count - 1 - place) * sizeof(*row));
    return row;
}

/* ---- One key ---- */

static struct slice prefix_of(struct slice key, size_t start)
{
    size_t end = key.size < MEMORY_SAMPLE_NAME_BYTES ? key.size : MEMORY_SAMPLE_NAME_BYTES;
    const uint8_t *colon = memchr(key.bytes + start, ':', end - start);
    return slice_of(key.bytes, colon == NULL ? start : (size_t)(colon - key.bytes) + 1);
}

static void add_to_group(struct tally *tally, struct slice prefix, struct memory_share share)
{
    uint64_t hash = hash_bytes(0, prefix);
    row_index_for_each (number, &tally->groups_index, hash) {
        struct memory_row *group = &tally->groups[number];
        if (slice_equals(slice_of(group->name, group->name_size), prefix)) {
            add_share(&group->share, share);
            return;
        }
    }
    uint32_t count = tally->groups_index.count;
    if (count < GROUPS_MAX) {
        tally->groups =
            mem_grow(tally->groups, count, &tally->groups_capacity, sizeof(*tally->groups));
        tally->groups[count] = (struct memory_row){.share = share, .database = tally->database};
        set_name(&tally->groups[count], prefix);
        row_index_add(&tally->groups_index, hash);
    }
}

static void visit_key(const struct item *item, void *context)
{
    struct step *step = context;
    struct tally *tally = &step->sample->tally;
    struct slice wanted = step->sample->options.prefix;
    struct slice key = keyspace_item_key(item);
    tally->sampled_keys++;
    step->cost += 1 + key.size / KEY_BYTES_PER_COST;
    if (key.size < wanted.size || !slice_equals(slice_of(key.bytes, wanted.size), wanted) ||
        !acl_allows_key(step->user, command_by_id(COMMAND_MEMORY_USAGE), key)) {
        return;
    }
    enum value_type type = keyspace_item_type(item);
    struct memory_share share = {1, keyspace_key_memory(step->keyspace, tally->database, item)};
    add_share(&tally->types[type], share);
    add_to_group(tally, prefix_of(key, wanted.size), share);
    struct memory_row *row = make_room(&step->sample->report.largest, share.bytes);
    if (row != NULL) {
        *row = (struct memory_row){.share = share,
                                   .database = tally->database,
                                   .type = type,
                                   .key_size = (uint32_t)key.size};
        set_name(row, key);
    }
}

/* ---- One database ---- */

/* A connection starts in database 0, and needs SELECT for the others. */
static bool may_select(const struct acl_user *user, uint32_t database)
{
    char text[NUMBER_INT64_BYTES];
    const struct slice select[] = {SLICE_LITERAL("SELECT"),
                                   slice_of(text, number_format_uint64(database, text))};
    struct acl_denial denial;
    return database == 0 || acl_allows(user, command_by_id(COMMAND_SELECT), select, 2, &denial);
}

/* Takes the smallest database first, so that the larger ones get what it leaves of its equal part
 * of the sample. Returns false if no database is left. */
static bool begin_database(struct memory_sample *sample, const struct keyspace *keyspace,
                           const struct acl_user *user)
{
    struct tally *tally = &sample->tally;
    uint64_t keys_min = UINT64_MAX;
    uint32_t count = 0;
    for (uint32_t i = 0; i < LIMIT_DATABASES; i++) {
        uint64_t keys = keyspace_keys_count(keyspace, i);
        if ((sample->options.databases >> i & 1) != 0 && keys > 0 && may_select(user, i)) {
            count++;
            tally->database = keys < keys_min ? i : tally->database;
            keys_min = keys < keys_min ? keys : keys_min;
        }
    }
    if (count == 0) {
        return false;
    }
    uint64_t used = sample->report.sampled_keys;
    uint64_t left = sample->options.keys_max > used ? sample->options.keys_max - used : 0;
    tally->keys_max = left > count ? left / count : 1;
    sample->options.databases &= ~(1u << tally->database);
    return true;
}

static struct memory_share scale(struct memory_share share, double factor)
{
    return (struct memory_share){(uint64_t)((double)share.keys * factor + 0.5),
                                 (uint64_t)((double)share.bytes * factor + 0.5)};
}

static void end_database(struct memory_sample *sample, const struct keyspace *keyspace)
{
    struct tally *tally = &sample->tally;
    struct memory_report *report = &sample->report;
    uint64_t keys = keyspace_keys_count(keyspace, tally->database);
    bool is_complete = tally->cursor == 0 || tally->sampled_keys >= keys;
    double factor = is_complete ? 1 : (double)keys / (double)tally->sampled_keys;
    report->total_keys += is_complete ? tally->sampled_keys : keys;
    report->sampled_keys += tally->sampled_keys;
    report->is_complete = report->is_complete && is_complete;
    struct memory_share all = {0, 0};
    for (uint32_t type = 0; type < VALUE_TYPE_COUNT; type++) {
        add_share(&report->types[type], scale(tally->types[type], factor));
        add_share(&all, tally->types[type]);
    }
    add_share(&report->all, scale(all, factor));
    for (uint32_t i = 0; i < tally->groups_index.count; i++) {
        struct memory_row *group = &tally->groups[i];
        group->share = scale(group->share, factor);
        struct memory_row *row = make_room(&report->prefixes, group->share.bytes);
        if (row != NULL) {
            *row = *group;
        }
    }
    clear_tally(tally);
}

const struct memory_report *memory_sample_step(struct memory_sample *sample,
                                               struct executor *executor)
{
    if (replica_is_paused(executor->replica)) {
        return NULL;
    }
    struct tally *tally = &sample->tally;
    const struct acl_user *user =
        acl_users_find(replica_users(executor->replica), sample->options.user);
    struct step step = {.sample = sample,
                        .keyspace = replica_keyspace(executor->replica),
                        .user = user != NULL ? user : acl_users_nobody()};
    if (tally->database == NO_DATABASE && !begin_database(sample, step.keyspace, step.user)) {
        return &sample->report;
    }
    while (step.cost++ < STEP_COST) {
        tally->cursor =
            keyspace_scan(step.keyspace, tally->database, tally->cursor, visit_key, &step);
        if (tally->cursor == 0 || tally->sampled_keys >= tally->keys_max) {
            end_database(sample, step.keyspace);
            break;
        }
    }
    return NULL;
}
