/* keyspace_write.c -- the changes of the keyspace. Each notes itself in the state hash first. */
#include "base/assert.h"
#include "kv/keyspace/keyspace.h"
#include "kv/keyspace/keyspace_fields.h"
#include "kv/keyspace/keyspace_internal.h"

void keyspace_stamp(struct keyspace *keyspace, uint32_t database, struct item *item)
{
    if (item->is_boxed &&
        (item->modified_index == 0 || !keyspace_is_fresh(keyspace, database, item))) {
        cold_note_unsaved(keyspace, item, item_value_memory(item));
    }
    item->modified_index = keyspace->window.applied_index & ITEM_INDEX_MASK;
    /* A use is counted when the key is looked up, before this. */
    if (item->access == 0 || !keyspace->access.is_counting) {
        item->access = access_of_new(&keyspace->access, keyspace->clock_ms) & ACCESS_MASK;
    }
}

void keyspace_attach(struct keyspace *keyspace, const struct spot *spot, struct item *item,
                     int64_t expiry_ms)
{
    keyspace_notify_watcher(keyspace, spot, NULL);
    if (keyspace->section != NULL) {
        journal_save_key(keyspace, spot);
    }
    keyspace_note_added(keyspace, spot, item);
    keyspace_tell(keyspace, KEYSPACE_ADDED, spot);
    dict_insert(&spot->database->dict, item, spot->hash);
    keyspace_tally(keyspace, spot->database, item, 1);
    if (item->is_volatile) {
        expiry_heap_add(&spot->database->expiries, item, expiry_ms);
    }
    keyspace_watch_fields(keyspace, spot->database, item);
    keyspace_note_labeled(keyspace, spot->database, item, true);
    keyspace_count_item(keyspace, spot->database, item);
    keyspace_resize_data(keyspace, spot->database, 0, item_data_bytes(item));
}

/* Puts an item in the place of the one at the spot's link, which is returned: now the caller's. */
static struct item *exchange(struct keyspace *keyspace, const struct spot *spot, struct item *item,
                             int64_t expiry_ms)
{
    keyspace_unwatch_fields(keyspace, spot->database, *spot->link);
    struct item *old = *spot->link;
    *spot->link = item;
    if (keyspace->slots.is_counting &&
        (old->is_volatile != item->is_volatile || item_is_timed(old) != item_is_timed(item))) {
        keyspace_tally_item(keyspace, spot->database, old, -1);
        keyspace_tally_item(keyspace, spot->database, item, 1);
    }
    keyspace_watch_fields(keyspace, spot->database, item);
    if (old->type != item->type) {
        keyspace_note_labeled(keyspace, spot->database, old, false);
        keyspace_note_labeled(keyspace, spot->database, item, true);
    }
    item->is_stored = old->is_stored;
    item->access = old->access;
    struct expiry_heap *expiries = &spot->database->expiries;
    if (old->is_volatile && item->is_volatile) {
        expiry_heap_replace(expiries, old, item);
    } else if (old->is_volatile) {
        expiry_heap_remove(expiries, old);
    } else if (item->is_volatile) {
        expiry_heap_add(expiries, item, expiry_ms);
    }
    keyspace_count_item(keyspace, spot->database, item);
    keyspace_uncount_item(keyspace, spot->database, old);
    keyspace_resize_data(keyspace, spot->database, item_data_bytes(old), item_data_bytes(item));
    return old;
}

/* As exchange, and frees the old item. */
static void supplant(struct keyspace *keyspace, const struct spot *spot, struct item *item,
                     int64_t expiry_ms)
{
    struct item *old = exchange(keyspace, spot, item, expiry_ms);
    keyspace_tell_gone(keyspace, spot, old);
    keyspace_retire(keyspace, spot, old, true);
}

void keyspace_put(struct keyspace *keyspace, const struct spot *spot, struct item *item,
                  int64_t expiry_ms)
{
    if (spot->link == NULL) {
        keyspace_attach(keyspace, spot, item, expiry_ms);
    } else {
        cold_note_released(keyspace, spot);
        supplant(keyspace, spot, item, expiry_ms);
        if (item->is_volatile && item_volatile(item)->expiry_ms != expiry_ms) {
            expiry_heap_change(&spot->database->expiries, item, expiry_ms);
        }
    }
    keyspace_stamp(keyspace, spot->number, item);
}

static void store(struct keyspace *keyspace, struct spot *spot, const struct value *value,
                  int64_t expiry_ms)
{
    bool is_volatile = expiry_ms != KEYSPACE_NEVER;
    if (spot->link == NULL) {
        struct item *item = item_create(spot->key, value, is_volatile);
        keyspace_attach(keyspace, spot, item, expiry_ms);
        keyspace_stamp(keyspace, spot->number, item);
        return;
    }
    struct item *item = *spot->link;
    uint64_t bytes_before = item_data_bytes(item);
    cold_note_released(keyspace, spot);
    bool is_free = keyspace->section == NULL || journal_allows_overwrite(keyspace, spot);
    if (is_free && item->is_volatile == is_volatile && item_overwrite(item, value)) {
        keyspace_resize_data(keyspace, spot->database, bytes_before, item_data_bytes(item));
    } else {
        item = item_create(spot->key, value, is_volatile);
        supplant(keyspace, spot, item, expiry_ms);
    }
    if (is_volatile && item_volatile(item)->expiry_ms != expiry_ms) {
        expiry_heap_change(&spot->database->expiries, item, expiry_ms);
    }
    keyspace_stamp(keyspace, spot->number, item);
}

void keyspace_set(struct keyspace *keyspace, uint32_t database, struct slice key,
                  const struct value *value, int64_t expiry_ms)
{
    struct spot spot = keyspace_spot(keyspace, database, key);
    if (expiry_ms == KEYSPACE_KEEP_EXPIRY) {
        expiry_ms = spot.link == NULL ? KEYSPACE_NEVER : keyspace_item_expiry(*spot.link);
    }
    struct mutation mutation = {.kind = MUTATION_SET,
                                .database = database,
                                .key = key,
                                .bytes = value->string,
                                .number = value->integer,
                                .expiry_ms = expiry_ms,
                                .value = value};
    keyspace_note(keyspace, &mutation);
    keyspace_preserve(keyspace, &spot);
    store(keyspace, &spot, value, expiry_ms);
}

/* Makes the string at the spot size bytes long, not less than it is, with zeros at the end,
 * reported as raw. Returns its bytes, to be written to. */
static uint8_t *extend(struct keyspace *keyspace, struct spot *spot, uint64_t size)
{
    struct item *item = *spot->link;
    ASSERT(size <= LIMIT_BULK_BYTES);
    if (item->is_boxed) {
        const struct item_box *box = item_box(item);
        if (size == box->size) {
            return item_bytes(item);
        }
        keyspace_resize_data(keyspace, spot->database, box->size, size);
        cold_note_unsaved(keyspace, item, size - box->size);
        keyspace_uncount_item(keyspace, spot->database, item);
        uint8_t *bytes = item_extend_box(item, size);
        keyspace_count_item(keyspace, spot->database, item);
        return bytes;
    }
    char scratch[NUMBER_INT64_BYTES];
    struct value value = item_value(item);
    struct slice text = value_text(&value, scratch);
    ASSERT(size >= text.size);
    int64_t expiry_ms = keyspace_item_expiry(item);
    if (size > ITEM_INLINE_BYTES_MAX) {
        struct item_box *box = item_box_create(size);
        memcpy(box->bytes, text.bytes, text.size);
        memset(box->bytes + text.size, 0, size - text.size);
        item = item_create_boxed(spot->key, box, item->is_volatile);
        supplant(keyspace, spot, item, expiry_ms);
        return box->bytes;
    }
    uint8_t bytes[ITEM_INLINE_BYTES_MAX] = {0};
    memcpy(bytes, text.bytes, text.size);
    struct value longer = {
        .type = VALUE_TYPE_STRING, .encoding = VALUE_ENCODING_RAW, .string = slice_of(bytes, size)};
    store(keyspace, spot, &longer, expiry_ms);
    return item_bytes(*spot->link);
}

static uint64_t string_size(const struct item *item)
{
    char scratch[NUMBER_INT64_BYTES];
    struct value value = item_value(item);
    return value_text(&value, scratch).size;
}

uint64_t keyspace_append(struct keyspace *keyspace, uint32_t database, struct slice key,
                         struct slice bytes)
{
    struct spot spot = keyspace_spot(keyspace, database, key);
    ASSERT(spot.link != NULL);
    cold_begin_change(keyspace, &spot);
    uint64_t old_size = string_size(*spot.link);
    uint64_t size = old_size + bytes.size;
    struct mutation mutation = {.kind = MUTATION_APPEND,
                                .database = database,
                                .key = key,
                                .bytes = bytes,
                                .number = (int64_t)size};
    keyspace_note(keyspace, &mutation);
    keyspace_preserve(keyspace, &spot);
    if (keyspace->section != NULL) {
        journal_save_range(keyspace, &spot, old_size, bytes.size);
    }
    uint8_t *extended = extend(keyspace, &spot, size);
    if (bytes.size > 0) {
        memcpy(extended + old_size, bytes.bytes, bytes.size);
    }
    keyspace_stamp(keyspace, database, *spot.link);
    return size;
}

uint64_t keyspace_set_range(struct keyspace *keyspace, uint32_t database, struct slice key,
                            uint64_t offset, struct slice bytes)
{
    ASSERT(bytes.size > 0);
    ASSERT(offset <= LIMIT_BULK_BYTES);
    struct spot spot = keyspace_spot(keyspace, database, key);
    if (spot.link != NULL) {
        cold_begin_change(keyspace, &spot);
    }
    struct mutation mutation = {.kind = MUTATION_SET_RANGE,
                                .database = database,
                                .key = key,
                                .bytes = bytes,
                                .number = (int64_t)offset};
    keyspace_note(keyspace, &mutation);
    if (spot.link == NULL) {
        struct value empty = {.type = VALUE_TYPE_STRING, .encoding = VALUE_ENCODING_RAW};
        store(keyspace, &spot, &empty, KEYSPACE_NEVER);
        spot = keyspace_spot(keyspace, database, key);
    } else {
        keyspace_preserve(keyspace, &spot);
    }
    if (keyspace->section != NULL) {
        journal_save_range(keyspace, &spot, offset, bytes.size);
    }
    uint64_t size = string_size(*spot.link);
    if (size < offset + bytes.size) {
        size = offset + bytes.size;
    }
    memcpy(extend(keyspace, &spot, size) + offset, bytes.bytes, bytes.size);
    keyspace_stamp(keyspace, database, *spot.link);
    return size;
}

bool keyspace_delete(struct keyspace *keyspace, uint32_t database, struct slice key)
{
    struct spot spot = keyspace_spot(keyspace, database, key);
    if (spot.link == NULL) {
        return false;
    }
    struct mutation mutation = {.kind = MUTATION_DELETE, .database = database, .key = key};
    keyspace_note(keyspace, &mutation);
    cold_note_released(keyspace, &spot);
    keyspace_discard(keyspace, &spot);
    return true;
}

void keyspace_set_expiry(struct keyspace *keyspace, uint32_t database, struct slice key,
                         int64_t expiry_ms)
{
    ASSERT(expiry_ms != KEYSPACE_KEEP_EXPIRY);
    struct spot spot = keyspace_spot(keyspace, database, key);
    ASSERT(spot.link != NULL);
    cold_begin_change(keyspace, &spot);
    struct mutation mutation = {
        .kind = MUTATION_SET_EXPIRY, .database = database, .key = key, .expiry_ms = expiry_ms};
    keyspace_note(keyspace, &mutation);
    keyspace_preserve(keyspace, &spot);
    struct item *item = *spot.link;
    bool is_volatile = expiry_ms != KEYSPACE_NEVER;
    if (item->is_volatile != is_volatile) {
        item = item_remake(item, item_key(item), is_volatile);
        item_free_shell(exchange(keyspace, &spot, item, expiry_ms));
    } else if (is_volatile) {
        expiry_heap_change(&spot.database->expiries, item, expiry_ms);
    }
    keyspace_stamp(keyspace, database, item);
}

void keyspace_move(struct keyspace *keyspace, uint32_t from_database, struct slice from,
                   uint32_t to_database, struct slice to)
{
    struct spot source = keyspace_spot(keyspace, from_database, from);
    ASSERT(source.link != NULL);
    cold_begin_change(keyspace, &source);
    struct mutation leaves = {.kind = MUTATION_MOVE_FROM, .database = from_database, .key = from};
    struct mutation arrives = {.kind = MUTATION_MOVE_TO, .database = to_database, .key = to};
    keyspace_note(keyspace, &leaves);
    keyspace_note(keyspace, &arrives);
    keyspace_preserve(keyspace, &source);
    struct item *old = *source.link;
    keyspace_note_leaving(keyspace, &source, old);
    keyspace_tell_gone(keyspace, &source, old);
    int64_t expiry_ms = keyspace_item_expiry(old);
    struct item *item = item_remake(old, to, old->is_volatile);
    (void)keyspace_take(keyspace, &source);
    struct saved_key *origin =
        keyspace->section != NULL ? journal_move_from(keyspace, &source) : NULL;
    struct spot target = keyspace_spot(keyspace, to_database, to);
    if (target.link != NULL) {
        keyspace_preserve(keyspace, &target);
    }
    keyspace_put(keyspace, &target, item, expiry_ms);
    if (origin != NULL) {
        journal_move_to(keyspace, &target, origin);
    }
    if (item_container(item) != NULL) {
        container_parts_moved(item_container(item), target.database->slot);
    }
    item_free_shell(old);
}

void keyspace_swap_databases(struct keyspace *keyspace, uint32_t a, uint32_t b)
{
    ASSERT(a < LIMIT_DATABASES);
    ASSERT(b < LIMIT_DATABASES);
    struct mutation mutation = {.kind = MUTATION_SWAP_DATABASES, .database = a, .number = b};
    keyspace_note(keyspace, &mutation);
    keyspace_note_flushing(keyspace, a);
    keyspace_note_flushing(keyspace, b);
    keyspace->cold.coolings++;
    struct database swapped = keyspace->databases[a];
    keyspace->databases[a] = keyspace->databases[b];
    keyspace->databases[b] = swapped;
    keyspace_note_swapped(keyspace, a);
    keyspace_note_swapped(keyspace, b);
}

static void empty(struct keyspace *keyspace, struct database *database)
{
    keyspace_resize_data(keyspace, database, database->data_bytes, 0);
    large_containers_flush(&keyspace->large, database->slot);
    keyspace_clear_tables(keyspace, database);
    keyspace_return_slot(keyspace, database->slot);
    database->slot = keyspace_take_slot(keyspace);
}

void keyspace_flush(struct keyspace *keyspace, uint32_t database)
{
    ASSERT(database < LIMIT_DATABASES);
    if (keyspace->section != NULL && keyspace->cold.has_stubs) {
        /* The undo journal keeps the database, where the sweep cannot reach its values. */
        cold_drop_saved(keyspace, &keyspace->databases[database]);
    }
    struct mutation mutation = {.kind = MUTATION_FLUSH, .database = database};
    keyspace_note(keyspace, &mutation);
    keyspace_note_flushing(keyspace, database);
    if (keyspace->budgets.data_bytes_max != 0) {
        keyspace->cold.released_bytes += keyspace->databases[database].data_bytes;
    }
    if (keyspace->section != NULL) {
        journal_flush(keyspace, database);
    } else {
        empty(keyspace, &keyspace->databases[database]);
    }
}

void keyspace_drop_data(struct keyspace *keyspace)
{
    ASSERT(keyspace->section == NULL);
    long_row_preserve(keyspace, NULL);
    for (uint32_t i = 0; i < LIMIT_DATABASES; i++) {
        empty(keyspace, &keyspace->databases[i]);
    }
}
