/* keyspace_row.c -- see keyspace_row.h. */
#include "kv/keyspace/keyspace_row.h"

#include "kv/types/container_types.h"
#include "kv/types/type_table.h"

/* More than an encoded row has beside its key and value. */
enum { ROW_HEAD_BYTES_MAX = 64 };

void keyspace_row_encode(const struct database *database, struct item *item, struct buf *out)
{
    struct buf elements = {0};
    struct value value = item_value(item);
    struct state_row row = {.slot = database->slot,
                            .type = STATE_ROW_STRING,
                            .expiry_ms = keyspace_item_expiry(item),
                            .modified_index = item->modified_index,
                            .key = item_key(item),
                            .value = value.string};
    uint8_t integer[sizeof(uint64_t)];
    if (value.type != VALUE_TYPE_STRING) {
        if (container_parts_of(value.container) != NULL) {
            row.type = large_container_encode_head(container_parts_of(value.container), &elements);
        } else {
            row.type = container_types[value.type].row;
            container_encode(value.container, &elements);
        }
        row.value = buf_slice(&elements);
    } else if (value.encoding == VALUE_ENCODING_INT) {
        bytes_set_u64(integer, (uint64_t)value.integer);
        row.type = STATE_ROW_INTEGER;
        row.value = slice_of(integer, sizeof(integer));
    } else if (value.encoding != value_of_bytes(value.string).encoding) {
        row.type = STATE_ROW_RAW;
    }
    if (out->capacity > IMAGES_KEEP_BYTES) {
        /* Doubling after a long value would reserve as much again. */
        (void)buf_reserve_sparingly(out, row.key.size + row.value.size + ROW_HEAD_BYTES_MAX);
    }
    state_row_encode(&row, out);
    buf_deinit(&elements);
    item->is_stored = true;
}
