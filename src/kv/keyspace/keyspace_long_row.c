/* keyspace_long_row.c -- see keyspace_long_row.h. */
#include "kv/keyspace/keyspace_long_row.h"

#include "base/min_max.h"
#include "kv/keyspace/keyspace_internal.h"

enum { LONG_BYTES = 8 * 1024 * 1024, STEP_BYTES = 1024 * 1024 };

void long_row_deinit(struct long_row *long_row)
{
    buf_deinit(&long_row->row);
    buf_deinit(&long_row->key);
    long_row->missing = 0;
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
