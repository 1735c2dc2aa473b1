/* list_chunk.c -- the memory of a list's chunks: they are made, linked, resized, compacted, and
 * restored from the rows of a snapshot.
 *
 * Spare room saves copying, but Redis has none. A token is about a byte smaller than Redis's entry,
 * so the chunks at the two ends get spare room in proportion to the list's count, and the list
 * stays smaller than in Redis.
 */
#include "base/cell.h"
#include "base/limits.h"
#include "kv/types/list_internal.h"
#include "kv/types/list_parts.h"

enum { ELEMENTS_PER_SPARE_BYTE = 4 };

static size_t cell_bytes(uint32_t capacity)
{
    return cell_size(sizeof(struct chunk) + capacity);
}

struct chunk *list_chunk_create(struct list_value *list, uint32_t capacity)
{
    size_t size = cell_bytes(capacity);
    struct chunk *chunk = cell_alloc(size);
    *chunk = (struct chunk){.capacity = (uint32_t)(size - sizeof(*chunk))};
    list->container.bytes += size;
    return chunk;
}

static void chunk_free(struct list_value *list, struct chunk *chunk)
{
    size_t size = sizeof(*chunk) + chunk->capacity;
    list->container.bytes -= size;
    cell_free(chunk, size);
}

static void point_neighbours_at(struct list_value *list, struct chunk *chunk)
{
    *(chunk->previous == NULL ? &list->head : &chunk->previous->next) = chunk;
    *(chunk->next == NULL ? &list->tail : &chunk->next->previous) = chunk;
}

void list_chunk_link(struct list_value *list, struct chunk *chunk, struct chunk *previous)
{
    chunk->previous = previous;
    chunk->next = previous == NULL ? list->head : previous->next;
    point_neighbours_at(list, chunk);
    list_parts_linked(list, chunk);
}

void list_chunk_drop(struct list_value *list, struct chunk *chunk)
{
    *(chunk->previous == NULL ? &list->head : &chunk->previous->next) = chunk->next;
    *(chunk->next == NULL ? &list->tail : &chunk->next->previous) = chunk->previous;
    if (list->compact_next == chunk) {
        list->compact_next = chunk->next;
    }
    list_parts_unlinked(list, chunk);
    chunk_free(list, chunk);
}

/* Puts a chunk in the place of the one whose header it has. The old one is not read. */
static void replace(struct list_value *list, const struct chunk *old, struct chunk *chunk)
{
    point_neighbours_at(list, chunk);
    if (list->compact_next == old) {
        list->compact_next = chunk;
    }
    list_parts_replaced(list, old, chunk);
}

struct chunk *list_chunk_resize(struct list_value *list, struct chunk *chunk, uint32_t capacity,
                                bool at_head)
{
    uint32_t used = chunk->end - chunk->start;
    struct chunk *other = list_chunk_create(list, capacity);
    capacity = other->capacity;
    *other = *chunk;
    other->capacity = capacity;
    other->start = at_head ? (uint16_t)(capacity - used) : 0;
    other->end = other->start + used;
    memcpy(other->bytes + other->start, chunk->bytes + chunk->start, used);
    replace(list, chunk, other);
    chunk_free(list, chunk);
    return other;
}

/* The spare bytes that a chunk at an end of the list may keep. What the first elements save pays
 * for the headers of these two chunks. */
static uint32_t spare_max(const struct list_value *list)
{
    uint64_t count = list->container.count;
    uint64_t spare =
        count < CHUNK_ELEMENTS_MAX ? 0 : (count - CHUNK_ELEMENTS_MAX) / ELEMENTS_PER_SPARE_BYTE;
    return spare < 2 * CHUNK_TOKEN_BYTES_MAX ? (uint32_t)spare : 2 * CHUNK_TOKEN_BYTES_MAX;
}

uint32_t list_chunk_capacity(const struct list_value *list, struct list_load load, uint32_t size)
{
    if (load.token_bytes >= CHUNK_TOKEN_BYTES_MAX) {
        return load.token_bytes;
    }
    /* Further elements are expected to have the size of this one. */
    uint32_t by_bytes = (CHUNK_TOKEN_BYTES_MAX - load.token_bytes) / size;
    uint32_t by_count = CHUNK_ELEMENTS_MAX - load.count;
    uint32_t useful = (by_bytes < by_count ? by_bytes : by_count) * size;
    /* Only half, so that a pop after a push does not shrink the chunk again. */
    uint32_t spare = list_is_in_bulk(list) ? useful : spare_max(list) / 2;
    return load.token_bytes + (spare < useful ? spare : useful);
}

static struct chunk *limit_spare(struct list_value *list, struct chunk *chunk, uint32_t spare)
{
    uint32_t used = chunk->end - chunk->start;
    return chunk->capacity - used <= spare ||
                   sizeof(*chunk) + chunk->capacity <= cell_bytes(used + spare)
               ? chunk
               : list_chunk_resize(list, chunk, used, false);
}

struct chunk *list_chunk_fit(struct list_value *list, struct chunk *chunk)
{
    return limit_spare(list, chunk, 0);
}

struct chunk *list_chunk_trim(struct list_value *list, struct chunk *chunk)
{
    bool is_at_end = chunk->previous == NULL || chunk->next == NULL;
    return limit_spare(list, chunk,
                       is_at_end ? spare_max(list) : chunk->count / ELEMENTS_PER_SPARE_BYTE);
}

/* The list itself remembers the next chunk, because reaching it by its number would take long. */
uint64_t list_chunk_compact(struct container *container, uint64_t cursor, uint32_t *budget)
{
    struct list_value *list = list_value_of(container);
    if (list->head == NULL) {
        return 0;
    }
    struct chunk *chunk = cursor == 0 ? list->head : list->compact_next;
    for (; chunk != NULL && *budget > 0; --*budget) {
        struct chunk *moved = cell_compact(chunk, sizeof(*chunk) + chunk->capacity);
        if (moved != chunk) {
            replace(list, chunk, moved);
        }
        chunk = moved->next;
    }
    list->compact_next = chunk;
    return chunk != NULL;
}

/* Reads the elements of a chunk's row; false if no chunk can have that row. */
static bool read_row(struct slice row, struct list_element elements[CHUNK_ELEMENTS_MAX],
                     struct list_load *load)
{
    struct bytes_reader reader = bytes_reader_of(row);
    *load = (struct list_load){0};
    while (bytes_left(&reader) > 0) {
        struct slice text = bytes_get_slice(&reader);
        if (reader.bad || text.size > LIMIT_BULK_BYTES || load->count == CHUNK_ELEMENTS_MAX) {
            return false;
        }
        struct list_element *element = &elements[load->count++];
        list_element_init(element, text);
        load->token_bytes += element->size;
        load->row_bytes += element->row_bytes;
    }
    return load->count == 1 || (load->count > 1 && row.size <= CHUNK_ROW_BYTES_MAX);
}

enum result list_parts_restore(struct container_parts *parts, uint64_t number,
                               const struct state_row *row)
{
    struct list_value *list = list_value_of(&parts->container->head);
    struct list_element elements[CHUNK_ELEMENTS_MAX];
    struct list_load load;
    if (!read_row(row->value, elements, &load) ||
        (list->tail != NULL && number <= list->tail->number)) {
        return RESULT_CORRUPT;
    }
    struct chunk *chunk = list_chunk_create(list, load.token_bytes);
    for (uint32_t i = 0; i < load.count; i++) {
        element_token_write(&elements[i].token, chunk->bytes + chunk->end);
        chunk->end += elements[i].size;
    }
    chunk->count = (uint16_t)load.count;
    chunk->row_bytes = load.row_bytes;
    if (list->head == NULL) {
        parts->number_first = number;
    }
    list_chunk_link(list, chunk, list->tail);
    list->container.count += load.count;
    list->container.text_bytes += load.row_bytes;
    parts->number_last = number;
    chunk->number = number;
    chunk->modified_index = row->modified_index & INT64_MAX;
    chunk->is_stored = true;
    return RESULT_OK;
}
