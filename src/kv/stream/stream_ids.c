/* stream_ids.c -- see stream_ids.h. */
#include "kv/stream/stream_ids.h"

#include "base/assert.h"
#include "kv/stream/stream_parts.h"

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
    uint32_t end = id_table_chunks_count(table);
    while (end - first > 1) { /* The chunk is the last one that begins at or before the ID. */
        uint32_t middle = first + (end - first) / 2;
        if (stream_id_compare(id_at(table, id_table_chunk_at(table, middle), 0), id) <= 0) {
            first = middle;
        } else {
            end = middle;
        }
    }
    struct place place = {.chunk = first};
    if (id_table_chunks_count(table) == 0) {
        return place;
    }
    const struct id_chunk *chunk = id_table_chunk_at(table, first);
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
    if (place.chunk < id_table_chunks_count(table) &&
        place.position == id_table_chunk_at(table, place.chunk)->count) {
        place = (struct place){.chunk = place.chunk + 1};
    }
    return place.chunk == id_table_chunks_count(table)
               ? NULL
               : id_chunk_at(table, id_table_chunk_at(table, place.chunk), place.position);
}

void *id_table_find(const struct id_table *table, struct stream_id id)
{
    struct stream_id *record = id_table_from(table, id);
    return record != NULL && stream_id_compare(*record, id) == 0 ? record : NULL;
}

void *id_table_last(const struct id_table *table)
{
    if (id_table_chunks_count(table) == 0) {
        return NULL;
    }
    const struct id_chunk *chunk = id_table_chunk_at(table, id_table_chunks_count(table) - 1);
    return id_chunk_at(table, chunk, chunk->count - 1);
}

uint32_t id_table_chunk_of(const struct id_table *table, struct stream_id id)
{
    return place_of(table, id).chunk;
}

/* ---- Chunks ---- */

static uint64_t *memory_of(const struct id_table *table)
{
    return &table->group->stream->container.bytes;
}

static void touch(const struct id_table *table, struct id_chunk *chunk)
{
    chunk->oldest_ms = INT64_MIN;
    if (id_table_is_of_group(table)) {
        stream_part_touch(table->group->stream, &chunk->part);
    }
}

static size_t records_size(const struct id_table *table, const struct id_chunk *chunk)
{
    return chunk->capacity * id_table_record_bytes(table);
}

static void set_capacity(const struct id_table *table, struct id_chunk *chunk, uint32_t capacity)
{
    size_t size = records_size(table, chunk);
    chunk->capacity = capacity;
    chunk->records = cell_resize(chunk->records, size, records_size(table, chunk));
    *memory_of(table) += cell_size(records_size(table, chunk)) - cell_size(size);
}

static void reserve(const struct id_table *table, struct id_chunk *chunk, uint32_t count)
{
    if (count > chunk->capacity) {
        uint32_t capacity = count + count / 3;
        set_capacity(table, chunk,
                     capacity < ID_CHUNK_RECORDS_MAX ? capacity : ID_CHUNK_RECORDS_MAX);
    }
}

/* Frees the spare room of a chunk that is not empty, if it is more than a third of the chunk. */
static void shrink(const struct id_table *table, struct id_chunk *chunk)
{
    if (chunk->capacity > chunk->count + chunk->count / 2 + 1) {
        set_capacity(table, chunk, chunk->count);
    }
}

/* Puts a chunk of records, one at least, at a place in the table; number as for stream_part_add. */
static void add_chunk(struct id_table *table, uint32_t place, const void *records, uint32_t count,
                      uint64_t number)
{
    struct id_chunk *chunk = cell_alloc(sizeof(*chunk));
    *chunk = (struct id_chunk){.oldest_ms = INT64_MIN, .count = count, .capacity = count};
    size_t size = records_size(table, chunk);
    chunk->records = memcpy(cell_alloc(size), records, size);
    *memory_of(table) += cell_size(sizeof(*chunk)) + cell_size(size);
    pointer_list_insert(&table->chunks, place, chunk, memory_of(table));
    if (id_table_is_of_group(table)) {
        chunk->group = table->group;
        stream_part_add(table->group->stream, STREAM_PART_PENDING, &chunk->part, number);
        stream_log_chunk_added(table, place);
    }
}

struct id_chunk *id_table_add_empty_chunk(struct id_table *table, uint32_t place, uint64_t number)
{
    add_chunk(table, place, &(struct stream_pending){.consumer = NULL}, 1, number);
    struct id_chunk *chunk = id_table_chunk_at(table, place);
    chunk->count = 0;
    return chunk;
}

/* The chunk was touched, and the removal of its records was logged. */
void id_table_drop_chunk(struct id_table *table, uint32_t place)
{
    struct id_chunk *chunk = id_table_chunk_at(table, place);
    pointer_list_remove(&table->chunks, place, memory_of(table));
    if (id_table_is_of_group(table)) {
        stream_log_chunk_drop(table, place, chunk);
        stream_part_remove(table->group->stream, &chunk->part);
    }
    *memory_of(table) -= cell_size(sizeof(*chunk)) + cell_size(records_size(table, chunk));
    cell_free(chunk->records, records_size(table, chunk));
    cell_free(chunk, sizeof(*chunk));
}

void id_table_compact_chunk(struct id_table *table, uint32_t place)
{
    struct id_chunk *old = id_table_chunk_at(table, place);
    struct id_chunk *chunk = cell_compact(old, sizeof(*old));
    chunk->records = cell_compact(chunk->records, records_size(table, chunk));
    pointer_list_set(&table->chunks, place, chunk);
    if (id_table_is_of_group(table)) {
        stream_part_moved(table->group->stream, (void *)old, &chunk->part);
    }
}

/* Joins a chunk with the one behind it if both together are small. */
static void join(struct id_table *table, uint32_t place)
{
    if (place + 1 >= id_table_chunks_count(table)) {
        return;
    }
    struct id_chunk *chunk = id_table_chunk_at(table, place);
    struct id_chunk *next = id_table_chunk_at(table, place + 1);
    if (chunk->count + next->count <= ID_CHUNK_RECORDS_MAX / 2) {
        touch(table, chunk);
        touch(table, next);
        stream_log_splice(table, (struct id_splice){place + 1, 0, next->count, 0});
        stream_log_splice(table, (struct id_splice){place, chunk->count, 0, next->count});
        reserve(table, chunk, chunk->count + next->count);
        memcpy(id_chunk_at(table, chunk, chunk->count), next->records,
               (size_t)next->count * id_table_record_bytes(table));
        chunk->count += next->count;
        id_table_drop_chunk(table, place + 1);
    }
}

/* ---- Changing ---- */

void *id_table_change(struct id_table *table, struct stream_id id)
{
    struct place place = place_of(table, id);
    struct id_chunk *chunk = id_table_chunk_at(table, place.chunk);
    ASSERT(place.position < chunk->count);
    touch(table, chunk);
    stream_log_splice(table, (struct id_splice){place.chunk, place.position, 1, 1});
    return id_chunk_at(table, chunk, place.position);
}

/* Halves a full chunk. */
static void split(struct id_table *table, uint32_t place)
{
    struct id_chunk *chunk = id_table_chunk_at(table, place);
    uint32_t kept = chunk->count / 2;
    touch(table, chunk);
    stream_log_splice(table, (struct id_splice){place, kept, chunk->count - kept, 0});
    add_chunk(table, place + 1, id_chunk_at(table, chunk, kept), chunk->count - kept, 0);
    chunk->count = kept;
    shrink(table, chunk);
}

void id_table_splice(struct id_table *table, struct id_splice splice, const void *records)
{
    struct id_chunk *chunk = id_table_chunk_at(table, splice.place);
    size_t size = id_table_record_bytes(table);
    ASSERT(splice.position + splice.removed <= chunk->count);
    touch(table, chunk);
    stream_log_splice(table, splice);
    reserve(table, chunk, chunk->count + splice.added - splice.removed);
    uint8_t *at = id_chunk_at(table, chunk, splice.position);
    memmove(at + splice.added * size, at + splice.removed * size,
            (chunk->count - splice.position - splice.removed) * size);
    if (splice.added > 0) {
        memcpy(at, records, splice.added * size);
    }
    chunk->count += splice.added - splice.removed;
    table->count += (uint64_t)splice.added - splice.removed;
}

void id_table_add(struct id_table *table, const void *record)
{
    struct place place = place_of(table, *(const struct stream_id *)record);
    struct id_chunk *chunk =
        id_table_chunks_count(table) == 0 ? NULL : id_table_chunk_at(table, place.chunk);
    if (chunk == NULL) {
        add_chunk(table, 0, record, 1, 0);
        table->count++;
        return;
    }
    if (chunk->count == ID_CHUNK_RECORDS_MAX) {
        /* At the end, where most are added, full chunks stay full. */
        if (place.chunk + 1 == id_table_chunks_count(table) && place.position == chunk->count) {
            add_chunk(table, place.chunk + 1, record, 1, 0);
            table->count++;
            return;
        }
        split(table, place.chunk);
        if (place.position > chunk->count) {
            place.position -= chunk->count;
            place.chunk++;
        }
    }
    id_table_splice(table, (struct id_splice){place.chunk, place.position, 0, 1}, record);
}

void id_table_remove(struct id_table *table, struct stream_id id)
{
    struct place place = place_of(table, id);
    struct id_chunk *chunk = id_table_chunk_at(table, place.chunk);
    id_table_splice(table, (struct id_splice){place.chunk, place.position, 1, 0}, NULL);
    if (chunk->count == 0) {
        id_table_drop_chunk(table, place.chunk);
    } else {
        join(table, place.chunk);
        shrink(table, chunk);
    }
}

/* Takes the chosen records out of a chunk, which may be empty then. */
static void thin_out(struct id_table *table, uint32_t place, id_table_chooser *is_chosen,
                     const void *context)
{
    struct id_chunk *chunk = id_table_chunk_at(table, place);
    uint32_t kept = 0;
    while (kept < chunk->count && !is_chosen(id_chunk_at(table, chunk, kept), context)) {
        kept++;
    }
    if (kept == chunk->count) {
        return;
    }
    touch(table, chunk);
    stream_log_splice(table, (struct id_splice){place, 0, chunk->count, 0});
    for (uint32_t i = kept + 1; i < chunk->count; i++) {
        const void *record = id_chunk_at(table, chunk, i);
        if (!is_chosen(record, context)) {
            memcpy(id_chunk_at(table, chunk, kept++), record, id_table_record_bytes(table));
        }
    }
    chunk->count = kept;
    stream_log_splice(table, (struct id_splice){place, 0, 0, kept});
}

uint64_t id_table_remove_chosen(struct id_table *table, id_table_chooser *is_chosen,
                                const void *context)
{
    uint64_t removed = 0;
    for (uint32_t place = id_table_chunks_count(table); place-- > 0;) {
        struct id_chunk *chunk = id_table_chunk_at(table, place);
        uint32_t before = chunk->count;
        thin_out(table, place, is_chosen, context);
        removed += before - chunk->count;
        if (chunk->count == 0) {
            id_table_drop_chunk(table, place);
        } else if (chunk->count < before) {
            join(table, place);
            shrink(table, chunk);
        }
    }
    table->count -= removed;
    return removed;
}

uint64_t id_table_free_some(struct id_table *table, uint64_t records_max)
{
    uint64_t freed = 0;
    while (freed < records_max && id_table_chunks_count(table) > 0) {
        uint32_t last = id_table_chunks_count(table) - 1;
        struct id_chunk *chunk = id_table_chunk_at(table, last);
        touch(table, chunk);
        stream_log_splice(table, (struct id_splice){last, 0, chunk->count, 0});
        freed += chunk->count;
        id_table_drop_chunk(table, last);
    }
    table->count -= freed;
    return freed;
}

bool id_table_add_chunk(struct id_table *table, const void *records, uint32_t count,
                        uint64_t number)
{
    const uint8_t *bytes = records;
    const struct stream_id *first = records;
    const struct stream_id *last =
        (const void *)(bytes + (size_t)(count - 1) * id_table_record_bytes(table));
    const struct stream_id *behind = id_table_from(table, *first);
    if (behind != NULL && stream_id_compare(*behind, *last) <= 0) {
        return false;
    }
    /* Nothing lies between the first and the last, so it goes behind the chunk that would take
     * them, unless it comes before all. */
    struct place place = place_of(table, *first);
    bool is_inside = id_table_chunks_count(table) > 0 && place.position > 0 &&
                     place.position < id_table_chunk_at(table, place.chunk)->count;
    if (is_inside) {
        return false;
    }
    add_chunk(table, place.chunk + (place.position > 0 ? 1 : 0), records, count, number);
    table->count += count;
    return true;
}
