/* keyspace_snapshot.c -- incremental snapshots: see keyspace_snapshot.h. The way back, from rows to
 * a keyspace, is in keyspace_restore.c.
 *
 * DESIGN. Whether the running snapshot still has to encode an item follows from two facts that are
 * there anyway, so that items carry no mark and nothing is reset at the begin or the end:
 *
 *   - it was last modified from window.from_index to window.to_index (snapshot_window.h). Whatever
 *     changes while the snapshot runs has a greater index (keyspace_note checks that);
 *   - the walk is not past it: its hash is not behind the cursor (dict_scan_is_past), a question
 *     whose answer does not depend on how the table is resized meanwhile.
 *
 * One about to change is encoded into images, and by its change leaves the first set. So each item
 * is encoded once. A flushed database is moved aside with its walk and walked there.
 *
 * The walk passes over the buckets in which nothing has changed (changed_map.h), so a snapshot
 * takes as long as its changes do, however many keys there are.
 *
 * Removed keys. An item knows whether the store may hold a row under its key (is_stored: it was
 * encoded once, or came from a row, or its key had such an item before). When it goes, its key is
 * noted in database.removed; when the key comes again, that is forgotten, and the new item is taken
 * for stored. So a key is never both noted and there, and keys that come and go between snapshots
 * cost nothing. At the begin, removed becomes leaving, which nobody changes until the end: then its
 * rows are gone for good, or (not saved) it is merged into removed, bit by bit; a key that comes
 * or goes meanwhile is found in either.
 *
 * Rewritten keys. An undo gives an item its former modification index back. The running snapshot
 * may have encoded it already, and the parts of a large container may lie in other rows now. So the
 * key is noted in database.rewritten, and counts as changed by that entry. The notes move to
 * rewritten_earlier when a snapshot begins, and are dropped when it is saved.
 *
 * Slots. One that no snapshot ever showed has no rows, so it is used again after a flush: each
 * snapshot sees at most twice LIMIT_DATABASES new ones, and 32 bits of them last.
 */
#include "kv/keyspace/keyspace_snapshot.h"

#include "base/assert.h"
#include "base/mem.h"
#include "base/min_max.h"
#include "base/pause.h"
#include "kv/keyspace/keyspace_fields.h"
#include "kv/keyspace/keyspace_internal.h"
#include "kv/keyspace/keyspace_row.h"
#include "kv/part_cache.h"
#include "kv/types/container_types.h"

/* The items of this many scan steps are prefetched together. */
enum { PREFETCH_STEPS = 32 };

void keyspace_init_database(struct keyspace *keyspace, struct database *database,
                            uint64_t hash_seed, uint32_t slot)
{
    struct dict empty;
    dict_init(&empty, hash_seed, &keyspace->garbage);
    *database = (struct database){.dict = empty,
                                  .walk.is_done = true,
                                  .slot = slot,
                                  .removed.dict = empty,
                                  .leaving.dict = empty,
                                  .leaving_walk.is_done = true,
                                  .rewritten.dict = empty,
                                  .rewritten_earlier.dict = empty};
}

void keyspace_snapshot_init(struct keyspace *keyspace, uint64_t hash_seed)
{
    for (uint32_t i = 0; i < KEYSPACE_DATABASES; i++) {
        keyspace_init_database(keyspace, &keyspace->databases[i], hash_seed, i);
    }
    keyspace->databases[KEYSPACE_LIBRARY].slot = STATE_ROW_LIBRARY_SLOT;
    keyspace->databases[KEYSPACE_RETRIES].slot = STATE_ROW_RETRIES_SLOT;
    keyspace->snapshot.next_slot = LIMIT_DATABASES;
    large_containers_init(&keyspace->large, &keyspace->window, &keyspace->garbage);
}

static void clear_removed(struct removed_keys *removed)
{
    dict_clear(&removed->dict);
    removed->bytes = 0;
}

/* Frees the tables that the walk of a snapshot reads. */
static void clear_walked(struct database *database)
{
    dict_clear(&database->dict);
    clear_removed(&database->leaving);
    clear_removed(&database->rewritten);
    clear_removed(&database->rewritten_earlier);
    changed_map_deinit(&database->walked);
}

static void drop_detached(struct snapshot *snapshot)
{
    for (uint32_t i = 0; i < snapshot->detached_count; i++) {
        clear_walked(&snapshot->detached[i]);
    }
    snapshot->detached_count = 0;
}

void keyspace_snapshot_deinit(struct keyspace *keyspace)
{
    for (uint32_t i = 0; i < KEYSPACE_DATABASES; i++) {
        clear_removed(&keyspace->databases[i].removed);
        changed_map_deinit(&keyspace->databases[i].changed);
        clear_walked(&keyspace->databases[i]);
    }
    drop_detached(&keyspace->snapshot);
    long_row_deinit(&keyspace->snapshot.long_row);
    buf_deinit(&keyspace->window.images);
}

/* ---- What changes tell ---- */

/* Raft index of the last change, also of one that WATCH passes over. */
static uint64_t changed_index(const struct item *item)
{
    return max_u64(item->modified_index, item_unwatched_index(item));
}

/* The later of an index and that of a note of the item's key. */
static uint64_t with_note(struct dict *notes, const struct item *item, uint64_t index)
{
    struct item **note = notes->count == 0
                             ? NULL
                             : dict_find(notes, item_key(item), dict_hash(notes, item_key(item)));
    return note == NULL ? index : max_u64(index, (*note)->modified_index);
}

static bool is_wanted(const struct snapshot_window *window, struct database *database,
                      const struct item *item)
{
    uint64_t index = with_note(&database->rewritten.dict, item, changed_index(item));
    return snapshot_window_has(window, with_note(&database->rewritten_earlier.dict, item, index));
}

void keyspace_encode_ahead(struct keyspace *keyspace, const struct spot *spot)
{
    struct snapshot_window *window = &keyspace->window;
    if (is_wanted(window, spot->database, *spot->link) &&
        !dict_scan_is_past(spot->database->walk.cursor, spot->hash)) {
        struct pause_scope *scope = pause_enter(NULL); /* the snapshot could end in a pause */
        keyspace_row_encode(spot->database, *spot->link, &window->images);
        (void)pause_enter(scope);
    }
}

static struct item *add_removed(struct keyspace *keyspace, struct removed_keys *removed,
                                struct slice key, uint64_t hash)
{
    struct value none = value_of_bytes(slice_of(NULL, 0));
    struct item *item = item_create(key, &none, false);
    dict_insert(&removed->dict, item, hash);
    removed->bytes += item_memory(item);
    keyspace->item_bytes += item_memory(item);
    return item;
}

void keyspace_note_removed(struct keyspace *keyspace, const struct spot *spot,
                           const struct item *item)
{
    ASSERT(item->is_stored);
    (void)add_removed(keyspace, &spot->database->removed, item_key(item), spot->hash);
}

void keyspace_note_added(struct keyspace *keyspace, const struct spot *spot, struct item *item)
{
    struct removed_keys *removed = &spot->database->removed;
    struct item **link = dict_find(&removed->dict, spot->key, spot->hash);
    changed_map_add(&spot->database->changed, spot->hash);
    /* A leaving key stays: its row is deleted, unless the snapshot is given up. */
    item->is_stored =
        link != NULL || dict_find(&spot->database->leaving.dict, spot->key, spot->hash) != NULL;
    if (link != NULL) {
        struct item *noted = dict_remove(&removed->dict, link, spot->hash);
        removed->bytes -= item_memory(noted);
        keyspace->item_bytes -= item_memory(noted);
        item_free(noted);
    }
}

bool keyspace_is_fresh(struct keyspace *keyspace, uint32_t database, const struct item *item)
{
    return with_note(&keyspace->databases[database].rewritten.dict, item, item->modified_index) >=
           keyspace->snapshot.fresh_index;
}

void keyspace_note_rewritten(struct keyspace *keyspace, const struct spot *spot,
                             const struct item *item)
{
    if (changed_index(item) >= keyspace->snapshot.fresh_index) {
        return; /* the next snapshot is the first that wants it anyway */
    }
    ASSERT(keyspace->window.applied_index >= keyspace->snapshot.fresh_index);
    struct removed_keys *notes = &spot->database->rewritten;
    struct item **link = dict_find(&notes->dict, spot->key, spot->hash);
    struct item *note = link != NULL ? *link : add_removed(keyspace, notes, spot->key, spot->hash);
    note->modified_index = keyspace->window.applied_index & ITEM_INDEX_MASK;
}

void keyspace_clear_tables(struct keyspace *keyspace, struct database *database)
{
    struct snapshot *snapshot = &keyspace->snapshot;
    expiry_heap_clear(&database->expiries);
    keyspace_clear_tally(database);
    keyspace_forget_fields(keyspace, database);
    keyspace_forget_labeled(keyspace, database);
    clear_removed(&database->removed);
    changed_map_deinit(&database->changed);
    if (snapshot->is_merging || (database->walk.is_done && database->leaving_walk.is_done)) {
        clear_walked(database);
    } else {
        ASSERT(snapshot->detached_count < KEYSPACE_DATABASES);
        snapshot->detached[snapshot->detached_count++] = *database;
    }
    keyspace_init_database(keyspace, database, database->dict.hash_seed, database->slot);
}

uint32_t keyspace_take_slot(struct keyspace *keyspace)
{
    struct snapshot *snapshot = &keyspace->snapshot;
    if (snapshot->spare_count > 0) {
        return snapshot->spare_slots[--snapshot->spare_count];
    }
    ASSERT(snapshot->next_slot < STATE_ROW_PARTS_SLOT_MIN);
    return snapshot->next_slot++;
}

void keyspace_return_slot(struct keyspace *keyspace, uint32_t slot)
{
    struct snapshot *snapshot = &keyspace->snapshot;
    if (slot >= snapshot->unseen_slot && snapshot->spare_count < LIMIT_DATABASES) {
        snapshot->spare_slots[snapshot->spare_count++] = slot;
    }
}

/* ---- One that was given up ---- */

struct merge {
    struct keyspace *keyspace;
    struct database *database;
    uint32_t looks;
};

/* Notes a key again whose row was not deleted after all, unless it is there or noted. */
static void merge_leaving(struct item *item, void *context)
{
    struct merge *merge = context;
    struct database *database = merge->database;
    struct slice key = item_key(item);
    uint64_t hash = dict_hash(&database->dict, key);
    merge->looks++;
    if (dict_find(&database->dict, key, hash) == NULL &&
        dict_find(&database->removed.dict, key, hash) == NULL) {
        (void)add_removed(merge->keyspace, &database->removed, key, hash);
    }
}

bool keyspace_merge_some(struct keyspace *keyspace, uint32_t items_max)
{
    struct snapshot *snapshot = &keyspace->snapshot;
    struct merge merge = {.keyspace = keyspace};
    for (uint32_t i = 0; snapshot->is_merging && i < KEYSPACE_DATABASES; i++) {
        struct database *database = &keyspace->databases[i];
        struct walk *walk = &database->leaving_walk;
        merge.database = database;
        while (!walk->is_done) {
            if (merge.looks >= items_max) {
                return true;
            }
            merge.looks++;
            walk->cursor = dict_scan(&database->leaving.dict, walk->cursor, merge_leaving, &merge);
            walk->is_done = walk->cursor == 0;
        }
        clear_removed(&database->leaving);
    }
    snapshot->is_merging = false;
    return false;
}

/* ---- The walk ---- */

/* The removals change with every deletion, so they are encoded before any further entry. */
static void encode_removals(struct keyspace *keyspace)
{
    uint64_t index = keyspace->removals.changed_index;
    if (index == 0 || !snapshot_window_has(&keyspace->window, index)) {
        return;
    }
    struct buf value = {0};
    removals_encode(&keyspace->removals, &value);
    const struct state_row row = {.slot = STATE_ROW_LIBRARY_SLOT,
                                  .type = STATE_ROW_STRING,
                                  .expiry_ms = KEYSPACE_NEVER,
                                  .modified_index = index,
                                  .key = KEYSPACE_REMOVALS_ROW,
                                  .value = buf_slice(&value)};
    state_row_encode(&row, &keyspace->window.images);
    buf_deinit(&value);
}

void keyspace_snapshot_begin(struct keyspace *keyspace, struct keyspace_meta *meta)
{
    struct snapshot_window *window = &keyspace->window;
    struct snapshot *snapshot = &keyspace->snapshot;
    ASSERT(!window->is_running);
    ASSERT(keyspace->section == NULL);
    ASSERT(snapshot->detached_count == 0);
    (void)keyspace_merge_some(keyspace, UINT32_MAX);
    window->is_running = true;
    window->number++;
    window->to_index = window->applied_index;
    snapshot->fresh_index = window->applied_index + 1;
    snapshot->unseen_slot = snapshot->next_slot;
    snapshot->spare_count = 0;
    *meta = (struct keyspace_meta){.clock_ms = keyspace->clock_ms,
                                   .state_hash = keyspace->state_hash,
                                   .next_slot = snapshot->next_slot};
    for (uint32_t i = 0; i < KEYSPACE_DATABASES; i++) {
        struct database *database = &keyspace->databases[i];
        struct removed_keys none = database->leaving;
        ASSERT(none.dict.count == 0);
        database->leaving = database->removed;
        database->removed = none;
        if (database->rewritten_earlier.dict.count == 0) {
            none = database->rewritten_earlier;
            database->rewritten_earlier = database->rewritten;
            database->rewritten = none;
        }
        if (window->from_index == 0) {
            changed_map_deinit(&database->changed); /* nothing is saved */
        }
        database->walked = database->changed;
        database->changed = changed_map_of(&database->dict);
        database->walk = (struct walk){0, database->dict.count == 0};
        database->leaving_walk = (struct walk){0, database->leaving.dict.count == 0};
        if (i < LIMIT_DATABASES) { /* the others' slots are always the same */
            meta->slots[i] = database->slot;
        }
    }
    encode_removals(keyspace);
    cold_begin_snapshot(keyspace);
    large_containers_begin(&keyspace->large);
}

/* One call of keyspace_snapshot_step. */
struct step {
    struct keyspace *keyspace;
    struct encode_budget budget;
    struct database *database; /* being walked */
    uint64_t cursor;           /* of the bucket being visited */
};

static void visit_item(struct item *item, void *context)
{
    struct step *step = context;
    step->budget.looks++;
    if (is_wanted(&step->keyspace->window, step->database, item)) {
        /* A table that shrank meanwhile is visited again in part. */
        uint64_t hash = dict_hash(&step->database->dict, item_key(item));
        if (dict_scan_is_past(step->cursor, hash)) {
            return;
        }
        if (item->is_boxed && long_row_begin(step->keyspace, step->database, item)) {
            step->budget.out_size_max = 0; /* the next steps are for its row */
        } else {
            keyspace_row_encode(step->database, item, step->budget.out);
        }
    }
}

static void visit_leaving(struct item *item, void *context)
{
    struct step *step = context;
    step->budget.looks++;
    struct state_row row = {
        .slot = step->database->slot, .type = STATE_ROW_REMOVED, .key = item_key(item)};
    state_row_encode(&row, step->budget.out);
}

struct upcoming {
    const struct item *items[2 * PREFETCH_STEPS];
    uint32_t count;
};

static void note_upcoming(struct item *item, void *context)
{
    struct upcoming *upcoming = context;
    if (upcoming->count < 2 * PREFETCH_STEPS) {
        upcoming->items[upcoming->count++] = item;
        item_prefetch(item);
    }
}

/* Prefetches the next items, and then the values of those that have changed. */
static void prefetch(const struct snapshot_window *window, const struct dict *dict,
                     const struct changed_map *changed, uint64_t cursor)
{
    struct upcoming upcoming;
    upcoming.count = 0;
    for (uint32_t i = 0; i < PREFETCH_STEPS && changed_map_seek(changed, &cursor) &&
                         (cursor = dict_scan(dict, cursor, note_upcoming, &upcoming)) != 0;
         i++) {
    }
    for (uint32_t i = 0; i < upcoming.count; i++) {
        if (snapshot_window_has(window, upcoming.items[i]->modified_index)) {
            item_prefetch_value(upcoming.items[i]);
        }
    }
}

static void go_on(struct step *step, struct walk *walk, const struct dict *dict,
                  const struct changed_map *changed, dict_visitor *visit)
{
    for (uint32_t i = 0; !walk->is_done && !encode_budget_is_spent(&step->budget); i++) {
        uint32_t looks = step->budget.looks;
        if (!changed_map_seek(changed, &walk->cursor)) {
            walk->is_done = true;
            return;
        }
        if (i % PREFETCH_STEPS == 0) {
            prefetch(&step->keyspace->window, dict, changed, walk->cursor);
        }
        step->cursor = walk->cursor;
        walk->cursor = step->database->memory.string_mask == 0
                           ? dict_scan(dict, walk->cursor, visit, step)
                           : long_row_scan(dict, walk->cursor, visit, step);
        walk->is_done = walk->cursor == 0;
        if (step->budget.looks == looks) {
            step->budget.looks++;
        }
    }
}

/* Goes on with a database; true when it is all encoded. */
static bool walk_database(struct step *step, struct database *database)
{
    static const struct changed_map all;
    step->database = database;
    go_on(step, &database->leaving_walk, &database->leaving.dict, &all, visit_leaving);
    go_on(step, &database->walk, &database->dict, &database->walked, visit_item);
    return database->leaving_walk.is_done && database->walk.is_done;
}

/* Hands over whole rows that were encoded ahead; true when none is left. */
static bool hand_over_images(struct step *step, struct buf *images)
{
    struct bytes_reader reader = bytes_reader_of(buf_slice(images));
    const uint8_t *start = reader.at;
    while (bytes_left(&reader) > 0 && !encode_budget_is_spent(&step->budget)) {
        const uint8_t *at = reader.at;
        struct state_row row;
        enum result result = state_row_decode(&reader, &row);
        ASSERT(result == RESULT_OK);
        buf_append(step->budget.out, at, (size_t)(reader.at - at));
        step->budget.looks++;
    }
    buf_consume(images, (size_t)(reader.at - start));
    if (buf_size(images) == 0) {
        buf_clear_and_shrink(images, IMAGES_KEEP_BYTES);
    }
    return buf_size(images) == 0;
}

size_t keyspace_snapshot_ahead_bytes(const struct keyspace *keyspace)
{
    return buf_size(&keyspace->window.images);
}

bool keyspace_snapshot_step(struct keyspace *keyspace, struct buf *out, size_t bytes_max,
                            uint32_t items_max)
{
    struct snapshot *snapshot = &keyspace->snapshot;
    ASSERT(keyspace->window.is_running);
    ASSERT(keyspace->section == NULL);
    ASSERT(bytes_max > 0);
    ASSERT(items_max > 0);
    struct step step = {
        .keyspace = keyspace,
        .budget = {.out = out, .out_size_max = buf_size(out) + bytes_max, .looks_max = items_max}};
    bool is_done = long_row_step(keyspace, &step.budget) &&
                   hand_over_images(&step, &keyspace->window.images) &&
                   large_containers_step(&keyspace->large, &step.budget);
    for (uint32_t i = 0; is_done && i < snapshot->detached_count; i++) {
        is_done = walk_database(&step, &snapshot->detached[i]);
    }
    if (is_done) {
        drop_detached(snapshot);
    }
    for (uint32_t i = 0; is_done && i < KEYSPACE_DATABASES; i++) {
        is_done = walk_database(&step, &keyspace->databases[i]);
    }
    return is_done && buf_size(&snapshot->long_row.row) == 0;
}

static void end_walks(struct database *database, bool is_saved)
{
    ASSERT(!is_saved || (database->walk.is_done && database->leaving_walk.is_done));
    database->walk.is_done = true;
    changed_map_deinit(&database->walked);
    if (is_saved) {
        clear_removed(&database->rewritten_earlier);
    } else {
        changed_map_deinit(&database->changed); /* the next one looks everywhere */
    }
    database->leaving_walk = (struct walk){0, is_saved || database->leaving.dict.count == 0};
    if (database->leaving_walk.is_done) {
        clear_removed(&database->leaving);
    }
}

void keyspace_snapshot_end(struct keyspace *keyspace, bool is_saved)
{
    struct snapshot_window *window = &keyspace->window;
    ASSERT(window->is_running);
    ASSERT(!is_saved || buf_size(&window->images) == 0);
    for (uint32_t i = 0; i < KEYSPACE_DATABASES; i++) {
        end_walks(&keyspace->databases[i], is_saved);
    }
    for (uint32_t i = 0; journal_flushed_database(keyspace, i) != NULL; i++) {
        end_walks(journal_flushed_database(keyspace, i), is_saved);
    }
    drop_detached(&keyspace->snapshot);
    long_row_deinit(&keyspace->snapshot.long_row);
    buf_deinit(&window->images);
    if (is_saved && window->from_index <= window->to_index) {
        window->from_index = window->to_index + 1;
    }
    window->is_running = false;
    keyspace->snapshot.is_merging = !is_saved;
    large_containers_end(&keyspace->large, is_saved);
    cold_end_snapshot(keyspace, is_saved);
}

void keyspace_snapshot_forget_saved(struct keyspace *keyspace)
{
    ASSERT(!keyspace->window.is_running);
    keyspace->window.from_index = 0;
}

bool keyspace_snapshot_is_running(const struct keyspace *keyspace)
{
    return keyspace->window.is_running;
}

bool keyspace_snapshot_holds_flushed(const struct keyspace *keyspace)
{
    return keyspace->snapshot.detached_count > 0;
}

bool keyspace_snapshot_may_begin(const struct keyspace *keyspace)
{
    return !keyspace->window.is_running && !keyspace->snapshot.is_merging;
}

uint64_t keyspace_snapshot_memory(const struct keyspace *keyspace)
{
    uint64_t bytes = buf_size(&keyspace->window.images);
    for (uint32_t i = 0; i < KEYSPACE_DATABASES; i++) {
        const struct removed_keys *removed = &keyspace->databases[i].removed;
        const struct removed_keys *rewritten = &keyspace->databases[i].rewritten;
        bytes += removed->bytes + dict_memory(&removed->dict);
        bytes += rewritten->bytes + dict_memory(&rewritten->dict);
    }
    return bytes;
}

uint64_t keyspace_snapshot_overhead(const struct keyspace *keyspace)
{
    const struct snapshot *snapshot = &keyspace->snapshot;
    uint64_t bytes = keyspace->window.images.capacity + snapshot->long_row.row.capacity +
                     keyspace->large.shared.bytes + part_cache_bytes(&keyspace->large.shared.cache);
    for (uint32_t i = 0; i < KEYSPACE_DATABASES; i++) {
        bytes += dict_memory(&keyspace->databases[i].removed.dict);
        bytes += dict_memory(&keyspace->databases[i].leaving.dict);
        bytes += dict_memory(&keyspace->databases[i].rewritten.dict);
        bytes += dict_memory(&keyspace->databases[i].rewritten_earlier.dict);
        bytes += changed_map_memory(&keyspace->databases[i].changed);
        bytes += changed_map_memory(&keyspace->databases[i].walked);
    }
    for (uint32_t i = 0; i < snapshot->detached_count; i++) {
        bytes += dict_memory(&snapshot->detached[i].dict);
        bytes += dict_memory(&snapshot->detached[i].leaving.dict);
        bytes += changed_map_memory(&snapshot->detached[i].walked);
    }
    return bytes;
}
