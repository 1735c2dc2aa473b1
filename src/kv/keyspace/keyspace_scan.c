/* keyspace_scan.c -- walks over the keyspace: SCAN, KEYS, and the contents' hash. */
#include "base/assert.h"
#include "base/buf.h"
#include "base/hash_slot.h"
#include "base/mem.h"
#include "base/sort.h"
#include "kv/keyspace/keyspace.h"
#include "kv/keyspace/keyspace_internal.h"
#include "kv/keyspace/keyspace_limits.h"
#include "kv/keyspace/keyspace_order.h"
#include "kv/keyspace/keyspace_slots.h"
#include "kv/types/container_types.h"

static bool is_visible(const struct keyspace *keyspace, uint32_t database, const struct item *item)
{
    return !keyspace_is_due(keyspace, item) &&
           !keyspace_is_hidden(keyspace, database, item_key(item));
}

struct living_visitor {
    const struct keyspace *keyspace;
    uint32_t database;
    keyspace_visitor *visit;
    void *context;
};

static void visit_if_living(struct item *item, void *context)
{
    const struct living_visitor *visitor = context;
    if (is_visible(visitor->keyspace, visitor->database, item)) {
        visitor->visit(item, visitor->context);
    }
}

uint64_t keyspace_scan(struct keyspace *keyspace, uint32_t database, uint64_t cursor,
                       keyspace_visitor *visit, void *context)
{
    ASSERT(database < KEYSPACE_DATABASES);
    struct living_visitor visitor = {keyspace, database, visit, context};
    return dict_scan(&keyspace->databases[database].dict, cursor, visit_if_living, &visitor);
}

struct slot_scan {
    const struct slot_visitor *visitor;
    const struct dict *dict;
    uint64_t cursor;
};

/* A table that shrank meanwhile is visited again in part. */
static void visit_if_of_slot(const struct item *item, void *context)
{
    const struct slot_scan *scan = context;
    if (hash_slot(item_key(item)) == scan->visitor->slot &&
        !dict_scan_is_past(scan->cursor, dict_hash(scan->dict, item_key(item)))) {
        scan->visitor->visit(item, scan->visitor->context);
    }
}

uint64_t keyspace_scan_slot(struct keyspace *keyspace, uint32_t database, uint64_t cursor,
                            const struct slot_visitor *visitor)
{
    struct slot_scan scan = {visitor, &keyspace->databases[database].dict, cursor};
    return keyspace_scan(keyspace, database, cursor, visit_if_of_slot, &scan);
}

/* The keys of a cell, which has few. */
struct gathering {
    const struct keyspace *keyspace;
    uint32_t database;
    struct buf items; /* pointers */
};

static void gather_if_living(struct item *item, void *context)
{
    struct gathering *gathering = context;
    if (is_visible(gathering->keyspace, gathering->database, item)) {
        buf_append(&gathering->items, &item, sizeof(item));
    }
}

static int compare_keys(const void *a, const void *b)
{
    return slice_compare(item_key(*(struct item *const *)a), item_key(*(struct item *const *)b));
}

uint64_t keyspace_scan_alike(struct keyspace *keyspace, uint32_t database, uint64_t cursor,
                             keyspace_visitor *visit, void *context)
{
    ASSERT(database < KEYSPACE_DATABASES);
    struct gathering gathering = {.keyspace = keyspace, .database = database};
    uint64_t next =
        dict_scan_cell(&keyspace->databases[database].dict, cursor, gather_if_living, &gathering);
    size_t count = buf_size(&gathering.items) / sizeof(struct item *);
    struct item **items = (struct item **)(void *)gathering.items.bytes;
    if (count > 0) {
        sort_stable(items, count, sizeof(struct item *), compare_keys);
    }
    for (size_t i = 0; i < count; i++) {
        visit(items[i], context);
    }
    buf_deinit(&gathering.items);
    return next;
}

uint64_t keyspace_cells_count(const struct keyspace *keyspace, uint32_t database)
{
    return dict_cells_count(&keyspace->databases[database].dict);
}

struct placed_item {
    uint64_t place;
    struct item *item;
};

static int compare_placed(const void *a, const void *b)
{
    const struct placed_item *first = a;
    const struct placed_item *second = b;
    return first->place == second->place  ? compare_keys(&first->item, &second->item)
           : first->place < second->place ? -1
                                          : 1;
}

void keyspace_visit_alike(const struct keyspace *keyspace, uint32_t database, struct slice pointers,
                          keyspace_visitor *visit, void *context)
{
    const struct dict *dict = &keyspace->databases[database].dict;
    const size_t count = pointers.size / sizeof(struct item *);
    if (count == 0) {
        return;
    }
    struct placed_item *items = mem_alloc(count * sizeof(*items));
    for (size_t i = 0; i < count; i++) {
        memcpy(&items[i].item, pointers.bytes + i * sizeof(struct item *), sizeof(struct item *));
        items[i].place = dict_scan_place(dict_hash(dict, item_key(items[i].item)) &
                                         (dict_cells_count(dict) - 1));
    }
    sort_stable(items, count, sizeof(*items), compare_placed);
    for (size_t i = 0; i < count; i++) {
        visit(items[i].item, context);
    }
    mem_free(items);
}

void keyspace_for_each(struct keyspace *keyspace, uint32_t database, keyspace_visitor *visit,
                       void *context)
{
    ASSERT(database < KEYSPACE_DATABASES);
    struct living_visitor visitor = {keyspace, database, visit, context};
    dict_for_each(&keyspace->databases[database].dict, visit_if_living, &visitor);
}

struct content_hash {
    const struct keyspace *keyspace;
    uint64_t sum;
    uint32_t database;
    bool has_hidden;
    bool (*has_row)(const struct item *row); /* of the library; NULL: all count */
};

static void add_to_content_hash(struct item *item, void *context)
{
    struct content_hash *hash = context;
    if (hash->database == KEYSPACE_LIBRARY && item_key(item).bytes[0] == KEYSPACE_OPTION) {
        return; /* that is no content, and a new cluster has none */
    }
    if (hash->database == KEYSPACE_LIBRARY && hash->has_row != NULL && !hash->has_row(item)) {
        return;
    }
    if (!hash->has_hidden && keyspace_is_hidden(hash->keyspace, hash->database, item_key(item))) {
        return;
    }
    struct item *copy =
        item_is_stub(item)
            ? cold_read_copy(hash->keyspace, &hash->keyspace->databases[hash->database], item)
            : NULL;
    struct value value = item_value(copy != NULL ? copy : item);
    struct buf elements = {0};
    if (value.container != NULL) {
        container_encode(value.container, &elements);
        value.string = buf_slice(&elements);
    }
    hash->sum +=
        state_hash_of_key(hash->database, item_key(item), &value, keyspace_item_expiry(item));
    buf_deinit(&elements);
    if (copy != NULL) {
        item_free(copy);
    }
}

static uint64_t hash_content(struct content_hash hash)
{
    const bool was_for_digest = keyspace_read_for_digest(hash.keyspace, true);
    for (; hash.database < KEYSPACE_DATABASES; hash.database++) {
        dict_for_each(&hash.keyspace->databases[hash.database].dict, add_to_content_hash, &hash);
    }
    (void)keyspace_read_for_digest(hash.keyspace, was_for_digest);
    return hash.sum;
}

uint64_t keyspace_content_hash(const struct keyspace *keyspace)
{
    return hash_content((struct content_hash){.keyspace = keyspace});
}

uint64_t keyspace_partial_hash(const struct keyspace *keyspace,
                               bool (*has_row)(const struct item *row))
{
    return hash_content((struct content_hash){.keyspace = keyspace, .has_row = has_row});
}

uint64_t keyspace_stored_hash(const struct keyspace *keyspace)
{
    return hash_content((struct content_hash){.keyspace = keyspace, .has_hidden = true});
}
