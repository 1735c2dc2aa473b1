/* stream_ids.c -- see stream_ids.h. */
#include "kv/stream/stream_ids.h"

#include "base/assert.h"
#include "base/mem.h"
#include "kv/stream/stream_parts.h"

enum { CAPACITY_MIN = 2 };

static struct id_chunk *chunk_at(const struct id_table *table, uint32_t number)
{
    return pointer_list_at(&table->chunks, number);
}

static struct stream_id id_at(const struct id_table *table, const struct id_chunk *chunk,
                              uint32_t position)
{
    return *(const struct stream_id *)id_chunk_at(table, chunk, position);
}

/* Where the first record with an ID or a greater one is, or belongs: in a chunk, at a position up
 * to its count. */
struct place {
    uint32_t chunk;
    uint32_t position;
};

static struct place place_of(const struct id_table *table, struct stream_id id)
{
    uint32_t first = 0;
    uint32_t end = table->chunks.count;
    while (end - first > 1) { /* The chunk is the last one that begins at or before the ID. */
        uint32_t middle = first + (end - first) / 2;
        if (stream_id_compare(id_at(table, chunk_at(table, middle), 0), id) <= 0) {
            first = middle;
        } else {
            end = middle;
        }
    }
    struct place place = {.chunk = first};
    if (table->chunks.count == 0) {
        return place;
    }
    const struct id_chunk *chunk = chunk_at(table, first);
    end = chunk->count;
    while (place.position < end) {
        uint32_t middle = place.position + (end - place.position) / 2;
        if (stream_id_compare(id_at(table, chunk, middle), id) < 0) {
            place.position = middle + 1;
        } else {
            end = middle;
        }
    }
    return place;
}

/* ---- Reading ---- */

void *id_table_from(const struct id_table *table, struct stream_id from)
{
    struct place place = place_of(table, from);
    if (place.chunk < table->chunks.count &&
        place.position == chunk_at(table, place.chunk)->count) {
        place = (struct place){.chunk = place.chunk + 1};
    }
    return place.chunk == table->chunks.count
               ? NULL
               : id_chunk_at(table, chunk_at(table, place.chunk), place.position);
}

void *id_table_find(const struct id_table *table, struct stream_id id)
{
    struct stream_id *record = id_table_from(table, id);
    return record != NULL && stream_id_compare(*record, id) == 0 ? record : NULL;
}

void *id_table_last(const struct id_table *table)
{
    if (table->chunks.count == 0) {
        return NULL;
    }
    const struct id_chunk *chunk = chunk_at(table, table->chunks.count - 1);
    return id_chunk_at(table, chunk, chunk->count - 1);
}

uint32_t id_table_chunk_of(const struct id_table *table, struct stream_id id)
{
    return place_of(table, id).chunk;
}

/* ---- Chunks ---- */

static void touch(const struct id_table *table, struct id_chunk *chunk)
{
    chunk->oldest_ms = INT64_MIN;
    if (table->has_parts) {
        stream_part_touch(table->stream, &chunk->part);
    }
}

static size_t records_bytes(const struct id_table *table, const struct id_chunk *chunk)
{
    return mem_heap_bytes((size_t)chunk->capacity * table->record_bytes);
}

static void reserve(const struct id_table *table, struct id_chunk *chunk, uint32_t count)
{
    if (count <= chunk->capacity) {
        return;
    }
    uint32_t capacity = chunk->capacity < CAPACITY_MIN ? CAPACITY_MIN : chunk->capacity * 2;
    capacity = capacity < count ? count : capacity;
    table->stream->container.bytes -= records_bytes(table, chunk);
    chunk->records = mem_realloc(chunk->records, (size_t)capacity * table->record_bytes);
    chunk->capacity = capacity;
    table->stream->container.bytes += records_bytes(table, chunk);
}

/* Puts a chunk of records, one at least, at a place in the table; number as for stream_part_add. */
static struct id_chunk *add_chunk(struct id_table *table, uint32_t place, const void *records,
                                  uint32_t count, uint64_t number)
{
    struct id_chunk *chunk = mem_alloc_zeroed(1, sizeof(*chunk));
    table->stream->container.bytes += mem_heap_bytes(sizeof(*chunk));
    chunk->group = table->group;
    chunk->oldest_ms = INT64_MIN;
    reserve(table, chunk, count);
    memcpy(chunk->records, records, (size_t)count * table->record_bytes);
    chunk->count = count;
    pointer_list_insert(&table->chunks, place, chunk, &table->stream->container.bytes);
    if (table->has_parts) {
        stream_part_add(table->stream, STREAM_PART_PENDING, &chunk->part, number);
    }
    return chunk;
}

/* Frees a chunk that was touched. */
static void drop_chunk(struct id_table *table, uint32_t place)
{
    struct id_chunk *chunk = chunk_at(table, place);
    pointer_list_remove(&table->chunks, place);
    if (table->has_parts) {
        stream_part_remove(table->stream, &chunk->part);
    }
    table->stream->container.bytes -= mem_heap_bytes(sizeof(*chunk)) + records_bytes(table, chunk);
    mem_free(chunk->records);
    mem_free(chunk);
}

/* Joins a chunk with the one behind it if both together are small. */
static void join(struct id_table *table, uint32_t place)
{
    if (place + 1 >= table->chunks.count) {
        return;
    }
    struct id_chunk *chunk = chunk_at(table, place);
    struct id_chunk *next = chunk_at(table, place + 1);
    if (chunk->count + next->count <= ID_CHUNK_RECORDS_MAX / 2) {
        touch(table, chunk);
        touch(table, next);
        reserve(table, chunk, chunk->count + next->count);
        memcpy(id_chunk_at(table, chunk, chunk->count), next->records,
               (size_t)next->count * table->record_bytes);
        chunk->count += next->count;
        drop_chunk(table, place + 1);
    }
}

/* ---- Changing ---- */

void *id_table_change(struct id_table *table, struct stream_id id)
{
    struct place place = place_of(table, id);
    struct id_chunk *chunk = chunk_at(table, place.chunk);
    ASSERT(place.position < chunk->count);
    touch(table, chunk);
    return id_chunk_at(table, chunk, place.position);
}

/* Halves a full chunk. */
static void split(struct id_table *table, uint32_t place)
{
    struct id_chunk *chunk = chunk_at(table, place);
    uint32_t kept = chunk->count / 2;
    touch(table, chunk);
    (void)add_chunk(table, place + 1, id_chunk_at(table, chunk, kept), chunk->count - kept, 0);
    chunk->count = kept;
}

void id_table_add(struct id_table *table, const void *record)
{
    struct place place = place_of(table, *(const struct stream_id *)record);
    table->count++;
    struct id_chunk *chunk = table->chunks.count == 0 ? NULL : chunk_at(table, place.chunk);
    if (chunk == NULL) {
        (void)add_chunk(table, 0, record, 1, 0);
        return;
    }
    if (chunk->count == ID_CHUNK_RECORDS_MAX) {
        /* At the end, where most are added, full chunks stay full. */
        if (place.chunk + 1 == table->chunks.count && place.position == chunk->count) {
            (void)add_chunk(table, place.chunk + 1, record, 1, 0);
            return;
        }
        split(table, place.chunk);
        if (place.position > chunk->count) {
            place.position -= chunk->count;
            chunk = chunk_at(table, place.chunk + 1);
        }
    }
    touch(table, chunk);
    reserve(table, chunk, chunk->count + 1);
    uint8_t *at = id_chunk_at(table, chunk, place.position);
    memmove(at + table->record_bytes, at,
            (size_t)(chunk->count - place.position) * table->record_bytes);
    memcpy(at, record, table->record_bytes);
    chunk->count++;
}

void id_table_remove(struct id_table *table, struct stream_id id)
{
    struct place place = place_of(table, id);
    struct id_chunk *chunk = chunk_at(table, place.chunk);
    ASSERT(place.position < chunk->count);
    touch(table, chunk);
    table->count--;
    chunk->count--;
    uint8_t *at = id_chunk_at(table, chunk, place.position);
    memmove(at, at + table->record_bytes,
            (size_t)(chunk->count - place.position) * table->record_bytes);
    if (chunk->count == 0) {
        drop_chunk(table, place.chunk);
    } else {
        join(table, place.chunk);
    }
}

/* Takes the chosen records out of a chunk, which may be empty then. */
static void thin_out(struct id_table *table, struct id_chunk *chunk, id_table_chooser *is_chosen,
                     const void *context)
{
    uint32_t kept = 0;
    while (kept < chunk->count && !is_chosen(id_chunk_at(table, chunk, kept), context)) {
        kept++;
    }
    if (kept == chunk->count) {
        return;
    }
    touch(table, chunk);
    for (uint32_t i = kept + 1; i < chunk->count; i++) {
        const void *record = id_chunk_at(table, chunk, i);
        if (!is_chosen(record, context)) {
            memcpy(id_chunk_at(table, chunk, kept++), record, table->record_bytes);
        }
    }
    chunk->count = kept;
}

uint64_t id_table_remove_chosen(struct id_table *table, id_table_chooser *is_chosen,
                                const void *context)
{
    uint64_t removed = 0;
    for (uint32_t place = table->chunks.count; place-- > 0;) {
        struct id_chunk *chunk = chunk_at(table, place);
        uint32_t before = chunk->count;
        thin_out(table, chunk, is_chosen, context);
        removed += before - chunk->count;
        if (chunk->count == 0) {
            drop_chunk(table, place);
        } else if (chunk->count < before) {
            join(table, place);
        }
    }
    table->count -= removed;
    return removed;
}

uint64_t id_table_free_some(struct id_table *table, uint64_t records_max)
{
    uint64_t freed = 0;
    while (freed < records_max && table->chunks.count > 0) {
        struct id_chunk *chunk = chunk_at(table, table->chunks.count - 1);
        touch(table, chunk);
        freed += chunk->count;
        drop_chunk(table, table->chunks.count - 1);
    }
    table->count -= freed;
    if (table->chunks.count == 0) {
        pointer_list_clear(&table->chunks, &table->stream->container.bytes);
    }
    return freed;
}

bool id_table_add_chunk(struct id_table *table, const void *records, uint32_t count,
                        uint64_t number)
{
    const uint8_t *bytes = records;
    const struct stream_id *first = records;
    const struct stream_id *last =
        (const void *)(bytes + (size_t)(count - 1) * table->record_bytes);
    const struct stream_id *behind = id_table_from(table, *first);
    if (behind != NULL && stream_id_compare(*behind, *last) <= 0) {
        return false;
    }
    /* Nothing lies between the first and the last, so it goes behind the chunk that would take
     * them, unless it comes before all. */
    struct place place = place_of(table, *first);
    bool is_inside = table->chunks.count > 0 && place.position > 0 &&
                     place.position < chunk_at(table, place.chunk)->count;
    if (is_inside) {
        return false;
    }
    (void)add_chunk(table, place.chunk + (place.position > 0 ? 1 : 0), records, count, number);
    table->count += count;
    return true;
}
