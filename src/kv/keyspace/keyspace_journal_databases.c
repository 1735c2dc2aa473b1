/* keyspace_journal_databases.c -- flushes and swaps in the undo journal: see
 * keyspace_journal_internal.h. */
#include "kv/keyspace/keyspace_journal_internal.h"

void journal_save_databases(struct keyspace *keyspace)
{
    struct saved_databases *saved = &keyspace->section->databases;
    if (keyspace->section->has_databases) {
        return;
    }
    keyspace->section->has_databases = true;
    for (uint32_t i = 0; i < LIMIT_DATABASES; i++) {
        saved->slots[i] = keyspace->databases[i].slot;
        saved->cleared_index[i] = keyspace->removals.cleared_index[i];
        saved->swapped_index[i] = keyspace->removals.swapped_index[i];
    }
}

static bool is_fresh(const struct journal *journal, const struct database *database)
{
    for (uint32_t i = 0; i < journal->flushed_count; i++) {
        if (journal->flushed[i].fresh_slot == database->slot) {
            return true;
        }
    }
    return false;
}

static void gather_item(struct item *item, void *context)
{
    buf_append(context, &item, sizeof(struct item *));
}

static void remove_each_key(struct keyspace *keyspace, uint32_t number)
{
    struct buf items = {0};
    dict_for_each(&keyspace->databases[number].dict, gather_item, &items);
    for (size_t at = 0; at < buf_size(&items); at += sizeof(struct item *)) {
        struct item *item = NULL;
        memcpy(&item, buf_slice(&items).bytes + at, sizeof(struct item *));
        struct spot spot = keyspace_spot(keyspace, number, item_key(item));
        keyspace_preserve(keyspace, &spot);
        journal_take_item(keyspace, &spot, keyspace_take(keyspace, &spot), false);
    }
    buf_deinit(&items);
}

void journal_flush(struct keyspace *keyspace, uint32_t number)
{
    struct journal *journal = keyspace->journal;
    struct database *database = &keyspace->databases[number];
    if (database->dict.count == 0) {
        return;
    }
    if (is_fresh(journal, database)) {
        remove_each_key(keyspace, number);
        return;
    }
    ASSERT(journal->flushed_count < LIMIT_DATABASES);
    struct flushed_database *flushed = &journal->flushed[journal->flushed_count++];
    *flushed = (struct flushed_database){*database, keyspace_take_slot(keyspace)};
    keyspace->data_bytes -= database->data_bytes;
    keyspace_init_database(keyspace, database, flushed->database.dict.hash_seed,
                           flushed->fresh_slot);
}

struct database *journal_flushed_database(struct keyspace *keyspace, uint32_t position)
{
    struct journal *journal = keyspace->journal;
    return journal != NULL && position < journal->flushed_count
               ? &journal->flushed[position].database
               : NULL;
}

void journal_restore_databases(struct keyspace *keyspace, const struct journal_section *section)
{
    struct journal *journal = keyspace->journal;
    if (keyspace->watcher != NULL && keyspace->databases[0].slot != section->databases.slots[0]) {
        keyspace->watcher->on_database(keyspace->watcher->context);
    }
    while (journal->flushed_count > section->flushed_count) {
        const struct flushed_database *flushed = &journal->flushed[--journal->flushed_count];
        struct database *database =
            &keyspace->databases[keyspace_database_of_slot(keyspace, flushed->fresh_slot)];
        ASSERT(database->dict.count == 0);
        keyspace_clear_tables(keyspace, database);
        keyspace_return_slot(keyspace, database->slot);
        *database = flushed->database;
        keyspace->data_bytes += database->data_bytes;
    }
    const struct saved_databases *saved = &section->databases;
    for (uint32_t i = 0; i < LIMIT_DATABASES; i++) {
        uint32_t number = keyspace_database_of_slot(keyspace, saved->slots[i]);
        if (number != i) {
            const struct database swapped = keyspace->databases[i];
            keyspace->databases[i] = keyspace->databases[number];
            keyspace->databases[number] = swapped;
        }
        keyspace->removals.cleared_index[i] = saved->cleared_index[i];
        keyspace->removals.swapped_index[i] = saved->swapped_index[i];
    }
}

void journal_finish_flushes(struct keyspace *keyspace)
{
    struct journal *journal = keyspace->journal;
    while (journal->flushed_count > 0) {
        struct database *database = &journal->flushed[--journal->flushed_count].database;
        large_containers_flush(&keyspace->large, database->slot);
        keyspace_clear_tables(keyspace, database);
        keyspace_return_slot(keyspace, database->slot);
    }
}
