/* keyspace_fields.c -- see keyspace_fields.h. The keys are the members of a sorted set, the times
 * its scores.
 */
#include "kv/keyspace/keyspace_fields.h"

#include "base/assert.h"
#include "kv/keyspace/keyspace_change.h"
#include "kv/keyspace/keyspace_cost.h"
#include "kv/keyspace/keyspace_watcher.h"
#include "kv/types/hash_table.h"
#include "kv/types/sorted_set.h"

/* The score of a hash that is parked (keyspace_hold_expiry). No field has so late a time. */
#define PARKED_SCORE 0x1p62

static struct hash_table *hash_of(const struct item *item)
{
    return hash_table_of(item_container(item));
}

static void set_timed(struct keyspace *keyspace, struct database *database, struct item *item,
                      bool is_timed)
{
    if (item_is_timed(item) != is_timed) {
        keyspace_tally(keyspace, database, item, -1);
        item_set_timed(item, is_timed);
        keyspace_tally(keyspace, database, item, 1);
    }
}

void keyspace_watch_fields(struct keyspace *keyspace, struct database *database, struct item *item)
{
    if (item->type != VALUE_TYPE_HASH || item_is_stub(item)) {
        return;
    }
    struct hash_table *hash = hash_of(item);
    if (hash_table_expiry(hash) == NULL) {
        keyspace_unwatch_fields(keyspace, database, item);
        set_timed(keyspace, database, item, false);
        return;
    }
    if (database->timed == NULL) {
        database->timed = sorted_set_operations.create(database->dict.hash_seed);
    }
    field_expiry_set_clock(hash_table_expiry(hash), &keyspace->expiry);
    keyspace->field_changes += container_as_full(item_container(item))->changes;
    set_timed(keyspace, database, item, true);
    (void)sorted_set_put(sorted_set_of(database->timed), item_key(item),
                         (double)hash_table_next_time(hash), &container_limits_default);
}

void keyspace_unwatch_fields(struct keyspace *keyspace, struct database *database,
                             const struct item *item)
{
    if (!item_is_timed(item)) {
        return;
    }
    bool was_there = sorted_set_remove(sorted_set_of(database->timed), item_key(item));
    ASSERT(was_there);
    if (container_count(database->timed) == 0) {
        keyspace_forget_fields(keyspace, database);
    }
}

void keyspace_forget_fields(struct keyspace *keyspace, struct database *database)
{
    if (database->timed != NULL) {
        garbage_add_container(&keyspace->garbage, database->timed);
        database->timed = NULL;
    }
}

int64_t keyspace_item_next_expiry(const struct item *item)
{
    const int64_t key_ms = keyspace_item_expiry(item);
    const int64_t field_ms =
        item_is_timed(item) ? field_expiry_next_ahead(hash_table_expiry(hash_of(item))) : key_ms;
    return field_ms < key_ms ? field_ms : key_ms;
}

bool keyspace_fields_are_over(const struct item *item)
{
    return hash_table_is_over(hash_of(item));
}

/* ---- What is due ---- */

static int64_t first_time(const struct database *database)
{
    struct element first;
    double score = database->timed == NULL
                       ? PARKED_SCORE
                       : sorted_set_at(sorted_set_of(database->timed), 0, &first)->score;
    return score < PARKED_SCORE ? (int64_t)score : KEYSPACE_NEVER;
}

/* The database with the earliest time of all, the lowest if several. */
static uint32_t earliest(const struct keyspace *keyspace)
{
    uint32_t found = 0;
    for (uint32_t i = 1; i < KEYSPACE_DATABASES; i++) {
        if (first_time(&keyspace->databases[i]) < first_time(&keyspace->databases[found])) {
            found = i;
        }
    }
    return found;
}

static uint32_t remove_at(struct keyspace *keyspace, const struct spot *spot, uint32_t count_max)
{
    struct keyspace_change change;
    struct hash_table *hash = hash_table_of(
        keyspace_change_begin(&change, keyspace, spot->number, spot->key, VALUE_TYPE_HASH));
    uint32_t removed = hash_table_remove_due(hash, count_max);
    ASSERT(removed > 0);
    keyspace->stats.expired_fields +=
        keyspace_is_hidden(keyspace, spot->number, spot->key) ? 0 : removed;
    keyspace_tell(keyspace, KEYSPACE_FIELDS_EXPIRED, spot);
    if (hash_table_count(hash) == 0) {
        keyspace_tell(keyspace, KEYSPACE_EMPTIED, spot);
    }
    (void)keyspace_change_end(&change);
    return removed;
}

static uint32_t remove_some(struct keyspace *keyspace, uint32_t number, uint32_t count_max)
{
    struct database *database = &keyspace->databases[number];
    struct element first;
    struct spot spot = keyspace_spot(
        keyspace, number, sorted_set_at(sorted_set_of(database->timed), 0, &first)->member);
    ASSERT(spot.link != NULL);
    spot.key = item_key(*spot.link);
    if (keyspace_is_held(keyspace, number, spot.key)) {
        (void)sorted_set_put(sorted_set_of(database->timed), spot.key, PARKED_SCORE,
                             &container_limits_default);
        return 0;
    }
    return remove_at(keyspace, &spot, count_max);
}

bool keyspace_has_due_fields(const struct keyspace *keyspace, const struct item *timed_hash)
{
    return hash_table_next_time(hash_of(timed_hash)) <= keyspace->expiry.due_ms;
}

void keyspace_remove_due_fields_at(struct keyspace *keyspace, const struct spot *spot)
{
    if (hash_table_next_time(hash_of(*spot->link)) <= keyspace->expiry.due_ms) {
        (void)remove_at(keyspace, spot, UINT32_MAX);
    }
}

uint32_t keyspace_remove_due_fields(struct keyspace *keyspace, uint32_t keys_max)
{
    uint32_t count_max = keys_max / KEYSPACE_FIELD_COST + (keys_max % KEYSPACE_FIELD_COST != 0);
    uint32_t removed = 0;
    while (removed < count_max) {
        uint32_t number = earliest(keyspace);
        if (first_time(&keyspace->databases[number]) > keyspace->expiry.due_ms) {
            break;
        }
        removed += remove_some(keyspace, number, count_max - removed);
        keyspace_pause_for_watcher(keyspace);
    }
    return removed;
}

void keyspace_unpark_fields(struct keyspace *keyspace, uint32_t number)
{
    struct container *timed = keyspace->databases[number].timed;
    struct element last;
    while (timed != NULL &&
           sorted_set_at(sorted_set_of(timed), container_count(timed) - 1, &last)->score >=
               PARKED_SCORE) {
        const struct item *item = *keyspace_spot(keyspace, number, last.member).link;
        (void)sorted_set_put(sorted_set_of(timed), item_key(item),
                             (double)hash_table_next_time(hash_of(item)),
                             &container_limits_default);
    }
}

int64_t keyspace_next_field_time(const struct keyspace *keyspace)
{
    return first_time(&keyspace->databases[earliest(keyspace)]);
}

int64_t keyspace_next_field_time_ahead(const struct keyspace *keyspace)
{
    int64_t next_ms = KEYSPACE_NEVER;
    for (uint32_t i = 0; i < KEYSPACE_DATABASES; i++) {
        struct database *database = (struct database *)(uintptr_t)&keyspace->databases[i];
        if (database->timed == NULL) {
            continue;
        }
        struct sorted_walk walk;
        sorted_walk_begin(&walk, sorted_set_of(database->timed), 0, false);
        for (const struct element *timed; (timed = sorted_walk_next(&walk)) != NULL;) {
            struct slice key = timed->member;
            struct item **link = dict_find(&database->dict, key, dict_hash(&database->dict, key));
            ASSERT(link != NULL);
            int64_t time_ms = field_expiry_next_ahead(hash_table_expiry(hash_of(*link)));
            next_ms = time_ms < next_ms ? time_ms : next_ms;
        }
    }
    return next_ms;
}

uint64_t keyspace_fields_memory(const struct database *database)
{
    return database->timed == NULL ? 0 : container_memory(database->timed);
}
