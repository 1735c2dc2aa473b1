/* large_containers_restore.c -- the rows of keys whose containers are large, and the way back from
 * a snapshot: see large_containers.h.
 */
#include "kv/keyspace/large_containers.h"

#include "base/mem.h"
#include "base/sort.h"
#include "kv/keyspace/item.h"
#include "kv/types/container_types.h"
#include "kv/types/type_table.h"

enum state_row_type large_container_encode_head(const struct container_parts *parts,
                                                struct buf *out)
{
    const struct container *container = &parts->container->head;
    bytes_put_u8(out, (uint8_t)container->encoding);
    bytes_put_varint(out, container_count(container));
    bytes_put_varint(out, parts->slot);
    return parts->type->large_row;
}

struct item *large_containers_restore_head(struct large_containers *large,
                                           const struct state_row *row)
{
    struct bytes_reader reader = bytes_reader_of(row->value);
    uint8_t encoding = bytes_get_u8(&reader);
    uint64_t count = bytes_get_varint(&reader);
    uint64_t slot = bytes_get_varint(&reader);
    if (reader.bad || bytes_left(&reader) > 0 || encoding >= VALUE_ENCODING_COUNT || count == 0 ||
        slot < STATE_ROW_PARTS_SLOT_MIN || slot >= UINT32_MAX || large->is_sorted) {
        return NULL;
    }
    struct dropped_parts *dropped =
        dropped_parts_create(&(struct dropped_parts){.shared = &large->shared,
                                                     .slot = (uint32_t)slot,
                                                     .database_slot = row->slot,
                                                     .data_bytes = CONTAINER_EMPTY_DATA_BYTES,
                                                     .encoding = (enum value_encoding)encoding});
    struct item *item = item_create_stub(row->key, container_type_of_row(row->type), dropped,
                                         row->expiry_ms != STATE_ROW_NEVER);
    large->restored = mem_grow(large->restored, large->restored_count, &large->restored_capacity,
                               sizeof(*large->restored));
    large->restored[large->restored_count++] =
        (struct restored_value){item, count, (uint32_t)slot, row->slot};
    if (slot >= large->shared.next_slot) {
        large->shared.next_slot = (uint32_t)slot + 1;
    }
    return item;
}

static int compare_slots(const void *a, const void *b)
{
    const struct restored_value *left = a;
    const struct restored_value *right = b;
    return left->slot < right->slot ? -1 : left->slot > right->slot;
}

/* If two keys name the same slot, this always finds the same one, so the other stays incomplete. */
struct restored_value *large_containers_find_restored(struct large_containers *large, uint32_t slot)
{
    if (!large->is_sorted && large->restored_count > 0) {
        sort_stable(large->restored, large->restored_count, sizeof(*large->restored),
                    compare_slots);
    }
    large->is_sorted = true;
    uint32_t first = 0;
    uint32_t end = large->restored_count;
    while (first < end) {
        uint32_t middle = first + (end - first) / 2;
        struct restored_value *value = &large->restored[middle];
        if (value->slot == slot) {
            return value->count == 0 ? NULL : value;
        }
        if (value->slot < slot) {
            first = middle + 1;
        } else {
            end = middle;
        }
    }
    return NULL;
}

enum result large_containers_restore_end(struct large_containers *large)
{
    bool is_whole = true;
    for (uint32_t i = 0; i < large->restored_count; i++) {
        is_whole &= large->restored[i].count == 0;
    }
    mem_free(large->restored);
    large->restored = NULL;
    large->restored_count = 0;
    large->restored_capacity = 0;
    return is_whole ? RESULT_OK : RESULT_CORRUPT;
}
