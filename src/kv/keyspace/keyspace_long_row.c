/* keyspace_long_row.c -- see keyspace_long_row.h. */
#include "kv/keyspace/keyspace_long_row.h"

#include "base/min_max.h"
#include "kv/keyspace/keyspace_internal.h"

enum { LONG_BYTES = 8 * 1024 * 1024, STEP_BYTES = 1024 * 1024, LARGE_BYTES = 256 * 1024 };

void long_row_deinit(struct long_row *long_row)
{
    buf_deinit(&long_row->row);
    buf_deinit(&long_row->key);
    long_row->missing = 0;
}

struct scan {
    const struct dict *dict;
    uint64_t from; /* places in the scan, both inclusive */
    uint64_t to;
    struct item *last;
    dict_visitor *visit;
    void *context;
};

static uint64_t place_of(const struct scan *scan, const struct item *item)
{
    return dict_scan_place(dict_hash(scan->dict, item_key(item)));
}

static void end_at_large_value(struct item *item, void *context)
{
    struct scan *scan = context;
    if (item_value_memory(item) <= LARGE_BYTES) {
        return;
    }
    const uint64_t place = place_of(scan, item);
    if (place >= scan->from && place <= scan->to) {
        scan->to = place;
        scan->last = item;
    }
}

static void visit_before_last(struct item *item, void *context)
{
    const struct scan *scan = context;
    if (item != scan->last && place_of(scan, item) <= scan->to) {
        scan->visit(item, scan->context);
    }
}

uint64_t long_row_scan(const struct dict *dict, uint64_t cursor, dict_visitor *visit, void *context)
{
    struct scan scan = {dict, dict_scan_place(cursor), UINT64_MAX, NULL, visit, context};
    (void)dict_scan(dict, cursor, end_at_large_value, &scan);
    if (scan.last == NULL) {
        return dict_scan(dict, cursor, visit, context);
    }
    /* A small row after the large one would double the size of their buffer. */
    (void)dict_scan(dict, cursor, visit_before_last, &scan);
    visit(scan.last, context);
    return dict_scan_place(scan.to + 1);
}

bool long_row_begin(struct keyspace *keyspace, const struct database *database, struct item *item)
{
    struct long_row *long_row = &keyspace->snapshot.long_row;
    const struct value value = item_value(item);
    const uint32_t number = keyspace_database_of_slot(keyspace, database->slot);
    if (value.type != VALUE_TYPE_STRING || value.string.size < LONG_BYTES ||
        buf_size(&long_row->row) > 0 || number == KEYSPACE_DATABASES) {
        return false;
    }
    const struct state_row row = {.slot = database->slot,
                                  .type = STATE_ROW_STRING,
                                  .expiry_ms = keyspace_item_expiry(item),
                                  .modified_index = item->modified_index,
                                  .key = item_key(item),
                                  .value = value.string};
    state_row_encode_head(&row, &long_row->row);
    (void)buf_reserve_sparingly(&long_row->row, value.string.size);
    long_row->missing = value.string.size;
    long_row->database = number;
    buf_append_slice(&long_row->key, row.key);
    item->is_stored = true;
    return true;
}

static void copy(struct keyspace *keyspace, size_t bytes_max)
{
    struct long_row *long_row = &keyspace->snapshot.long_row;
    const struct spot spot = keyspace_spot(keyspace, long_row->database, buf_slice(&long_row->key));
    const struct slice text = item_value(*spot.link).string;
    const size_t size = (size_t)min_u64(long_row->missing, bytes_max);
    buf_append(&long_row->row, text.bytes + text.size - long_row->missing, size);
    long_row->missing -= size;
}

bool long_row_step(struct keyspace *keyspace, struct encode_budget *budget)
{
    struct long_row *long_row = &keyspace->snapshot.long_row;
    if (long_row->missing > 0) {
        copy(keyspace, STEP_BYTES);
    }
    if (long_row->missing > 0 || buf_size(&long_row->row) == 0) {
        return long_row->missing == 0;
    }
    if (buf_size(budget->out) == 0) {
        const struct buf empty = *budget->out;
        *budget->out = long_row->row;
        long_row->row = empty;
    } else {
        buf_append_slice(budget->out, buf_slice(&long_row->row));
    }
    long_row_deinit(long_row);
    return true;
}

void long_row_preserve(struct keyspace *keyspace, const struct mutation *mutation)
{
    const struct long_row *long_row = &keyspace->snapshot.long_row;
    if (long_row->missing > 0 && (mutation == NULL || mutation->kind == MUTATION_FLUSH ||
                                  mutation->kind == MUTATION_SWAP_DATABASES ||
                                  (mutation->database == long_row->database &&
                                   slice_equals(mutation->key, buf_slice(&long_row->key))))) {
        copy(keyspace, SIZE_MAX);
    }
}
