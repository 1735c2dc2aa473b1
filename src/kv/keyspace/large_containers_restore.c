/* large_containers_restore.c -- the rows of keys whose containers are large, and the way back from
 * a snapshot: see large_containers.h.
 */
#include "kv/keyspace/large_containers.h"

#include "base/assert.h"
#include "base/mem.h"
#include "base/sort.h"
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

static void add_restored(struct large_containers *large, struct container_parts *parts)
{
    large->restored = mem_grow(large->restored, large->restored_count, &large->restored_capacity,
                               sizeof(*large->restored));
    large->restored[large->restored_count++] = parts;
    large->awaiting_count++;
}

struct container *large_containers_restore_head(struct large_containers *large, uint64_t hash_seed,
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
    struct container *container = container_create(container_type_of_row(row->type), hash_seed);
    struct container_parts *parts =
        container_parts_create(&large->shared, (uint32_t)slot, row->slot,
                               container_as_full(container), &container_types[container->type]);
    parts->awaited = count;
    parts->awaited_encoding = (enum value_encoding)encoding;
    parts->is_stored = true;
    add_restored(large, parts);
    if (slot >= large->shared.next_slot) {
        large->shared.next_slot = (uint32_t)slot + 1;
    }
    return container;
}

static int compare_slots(const void *a, const void *b)
{
    const struct container_parts *left = *(struct container_parts *const *)a;
    const struct container_parts *right = *(struct container_parts *const *)b;
    return left->slot < right->slot ? -1 : left->slot > right->slot;
}

/* Sorts them once; false when two keys tell of the same slot. */
static bool sort_restored(struct large_containers *large)
{
    bool are_distinct = true;
    if (!large->is_sorted && large->restored_count > 0) {
        sort_stable(large->restored, large->restored_count, sizeof(large->restored[0]),
                    compare_slots);
        for (uint32_t i = 1; i < large->restored_count; i++) {
            are_distinct = are_distinct && large->restored[i]->slot != large->restored[i - 1]->slot;
        }
    }
    large->is_sorted = true;
    return are_distinct;
}

static struct container_parts *find_slot(const struct large_containers *large, uint32_t slot)
{
    uint32_t first = 0;
    uint32_t end = large->restored_count;
    while (first < end) {
        uint32_t middle = first + (end - first) / 2;
        if (large->restored[middle]->slot == slot) {
            return large->restored[middle];
        }
        if (large->restored[middle]->slot < slot) {
            first = middle + 1;
        } else {
            end = middle;
        }
    }
    return NULL;
}

enum result large_containers_restore_part(struct large_containers *large,
                                          const struct state_row *row, struct restored_part *out)
{
    if (!sort_restored(large) || row->type != STATE_ROW_PART || row->key.size != sizeof(uint64_t)) {
        return RESULT_CORRUPT;
    }
    struct container_parts *parts = find_slot(large, row->slot);
    if (parts == NULL) {
        return RESULT_CORRUPT;
    }
    struct container *container = &parts->container->head;
    uint64_t part = bytes_read_u64_big_endian(row->key.bytes);
    uint64_t before = container_count(container);
    uint64_t bytes_before = container_memory(container);
    enum result result = parts->type->parts->restore(parts, part, row);
    *out = (struct restored_part){parts->database_slot, container_memory(container) - bytes_before};
    if (result != RESULT_OK || container_count(container) - before > parts->awaited) {
        return RESULT_CORRUPT;
    }
    parts->awaited -= container_count(container) - before;
    if (parts->modified_index < row->modified_index) {
        parts->modified_index = row->modified_index;
    }
    if (parts->awaited == 0) {
        container->encoding = parts->awaited_encoding;
        large->awaiting_count--;
    }
    return RESULT_OK;
}

enum result large_containers_restore_end(struct large_containers *large)
{
    bool is_whole = sort_restored(large) && large->awaiting_count == 0;
    mem_free(large->restored);
    large->restored = NULL;
    large->restored_count = 0;
    large->restored_capacity = 0;
    return is_whole ? RESULT_OK : RESULT_CORRUPT;
}
