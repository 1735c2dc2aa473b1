/* keyspace_history.c -- see keyspace_history.h. */
#include "kv/keyspace/keyspace_history.h"

#include "base/level.h"
#include "base/mem.h"
#include "kv/keyspace/keyspace_fields.h"
#include "kv/keyspace/keyspace_internal.h"

/* A database with more keys is recorded as a whole, so that FLUSHDB and SWAPDB take constant time.
 * Part of the replicated behaviour. */
enum { SINGLE_KEYS_MAX = 64 };

/* The same name in another database falls into another set. */
static uint64_t hash_in(uint32_t database, uint64_t key_hash)
{
    return key_hash + ((uint64_t)database << 16);
}

/* False: the cluster's level keeps no history. */
static bool begin_change(struct keyspace *keyspace)
{
    if (keyspace->level < LEVEL_WATCH_ABSENT) {
        return false;
    }
    keyspace->removals.changed_index = keyspace->window.applied_index;
    return true;
}

static void add_removal(struct keyspace *keyspace, uint64_t hash, uint64_t index)
{
    if (keyspace->section != NULL) {
        journal_save_removals(keyspace, hash);
    }
    removals_add(&keyspace->removals, hash, index);
}

void keyspace_note_leaving(struct keyspace *keyspace, const struct spot *spot,
                           const struct item *item)
{
    if (spot->number == KEYSPACE_RETRIES) {
        keyspace_uncount_retry(keyspace, item);
    } else if (spot->number < LIMIT_DATABASES && begin_change(keyspace)) {
        add_removal(keyspace, hash_in(spot->number, spot->hash), item->modified_index);
        if (keyspace->removal_indexes.by_hash != NULL) {
            keyspace->removal_indexes.by_hash[spot->hash % REMOVAL_INDEXES] =
                keyspace->window.applied_index;
        }
    }
}

struct recording {
    struct keyspace *keyspace;
    uint32_t database;
    uint64_t least_index;
};

static void record_item(struct item *item, void *context)
{
    const struct recording *recording = context;
    struct keyspace *keyspace = recording->keyspace;
    uint64_t hash = dict_hash(&keyspace->databases[recording->database].dict, item_key(item));
    uint64_t index = item->modified_index;
    add_removal(keyspace, hash_in(recording->database, hash),
                index > recording->least_index ? index : recording->least_index);
}

/* Records every key of a database as removed, and as changed at least_index or later. */
static void record_database(struct keyspace *keyspace, uint32_t database, uint64_t least_index)
{
    const struct dict *dict = &keyspace->databases[database].dict;
    if (dict->count > SINGLE_KEYS_MAX) {
        keyspace->removals.cleared_index[database] = keyspace->window.applied_index;
    } else if (dict->count > 0) {
        dict_for_each(dict, record_item, &(struct recording){keyspace, database, least_index});
    }
}

void keyspace_note_flushing(struct keyspace *keyspace, uint32_t database)
{
    if (database == 0 && keyspace->watcher != NULL) {
        keyspace->watcher->on_database(keyspace->watcher->context);
    }
    if (keyspace->section != NULL) {
        journal_save_databases(keyspace);
    }
    keyspace->removal_indexes.floor = keyspace->window.applied_index;
    if (keyspace->databases[database].dict.count > 0 && begin_change(keyspace)) {
        record_database(keyspace, database, 0);
    }
}

/* The keys that arrive keep their old modification index, so their removal would not show that they
 * were here. They are recorded now instead. */
void keyspace_note_swapped(struct keyspace *keyspace, uint32_t database)
{
    keyspace->removal_indexes.floor = keyspace->window.applied_index;
    if (begin_change(keyspace)) {
        keyspace->removals.swapped_index[database] = keyspace->window.applied_index;
        record_database(keyspace, database, keyspace->window.applied_index);
    }
    keyspace_tell(keyspace, KEYSPACE_SWAPPED, &(struct spot){.number = database});
}

void keyspace_forget_history(struct keyspace *keyspace)
{
    if (keyspace->section != NULL) {
        journal_save_databases(keyspace);
    }
    keyspace->removal_indexes.floor = keyspace->window.applied_index;
    for (uint32_t i = 0; i < LIMIT_DATABASES && begin_change(keyspace); i++) {
        keyspace->removals.cleared_index[i] = keyspace->window.applied_index;
    }
}

bool keyspace_may_have_existed(const struct keyspace *keyspace, uint32_t database, struct slice key,
                               uint64_t after_index)
{
    uint64_t hash = hash_in(database, dict_hash(&keyspace->databases[database].dict, key));
    return keyspace->removals.cleared_index[database] > after_index ||
           removals_has(&keyspace->removals, hash, after_index);
}

bool keyspace_was_swapped(const struct keyspace *keyspace, uint32_t database, uint64_t after_index)
{
    return keyspace->removals.swapped_index[database] > after_index;
}

void keyspace_record_removals(struct keyspace *keyspace)
{
    struct removal_indexes *removed = &keyspace->removal_indexes;
    if (removed->by_hash == NULL) {
        removed->by_hash = mem_alloc_zeroed(REMOVAL_INDEXES, sizeof(*removed->by_hash));
        removed->floor = keyspace->window.applied_index;
    }
}

bool keyspace_may_differ_from(struct keyspace *keyspace, uint32_t database, struct slice key,
                              uint64_t index)
{
    const struct removal_indexes *removed = &keyspace->removal_indexes;
    keyspace_record_removals(keyspace);
    if (removed->floor > index) {
        return true;
    }
    const struct spot spot = keyspace_spot(keyspace, database, key);
    if (spot.link == NULL) {
        return removed->by_hash[spot.hash % REMOVAL_INDEXES] > index;
    }
    const struct item *item = *spot.link;
    return item->modified_index > index || keyspace_is_due(keyspace, item) ||
           (item_is_timed(item) && keyspace_has_due_fields(keyspace, item)) ||
           item_unwatched_index(item) > index;
}
