/* datum_store.c -- see datum_store.h. */
#include "search/aggregate/datum_store.h"

#include "base/mem.h"
#include "base/min_max.h"

enum {
    CHUNK_BYTES_MIN = 1024,
    CHUNK_BYTES_MAX = 1024 * 1024,
    FREED_AT_ONCE_BYTES = 8 * CHUNK_BYTES_MAX,
    BYTES_PER_STEP = 16,
};

struct store_chunk {
    struct store_chunk *older;
    size_t size;
    uint8_t bytes[];
};

static bool add_chunk(struct datum_store *store, size_t needed, struct search_work *work)
{
    const size_t size =
        max_u64(needed, min_u64(max_u64(store->bytes, CHUNK_BYTES_MIN), CHUNK_BYTES_MAX));
    const uint64_t growth = minus_u64(store->bytes + size, store->reserved);
    store->reserved += growth;
    if (!search_reserve(work, growth)) {
        return false;
    }
    struct store_chunk *chunk = mem_alloc(sizeof(*chunk) + size);
    chunk->older = store->chunk;
    chunk->size = size;
    store->chunk = chunk;
    store->used = 0;
    store->bytes += size;
    return true;
}

void *datum_store_take(struct datum_store *store, size_t size, struct search_work *work)
{
    size = (size + 7) / 8 * 8;
    const bool fits = store->chunk != NULL && store->chunk->size - store->used >= size;
    if (!search_spend(work, 1 + size / BYTES_PER_STEP) ||
        (!fits && !add_chunk(store, size, work))) {
        return NULL;
    }
    store->used += size;
    return store->chunk->bytes + store->used - size;
}

void datum_store_clear(struct datum_store *store)
{
    while (store->bytes > CHUNK_BYTES_MIN) {
        struct store_chunk *chunk = store->chunk;
        store->chunk = chunk->older;
        store->bytes -= chunk->size;
        mem_free(chunk);
    }
    store->used = 0;
}

/* Unmapping takes about 0.1 ms per megabyte, so much memory is returned in pieces. */
static void discard(uint8_t *bytes, size_t size, struct search_work *work)
{
    for (size_t done = 0; done < size; done += CHUNK_BYTES_MAX) {
        mem_discard(bytes + done, min_u64(size - done, CHUNK_BYTES_MAX));
        search_charge(work, CHUNK_BYTES_MAX / 32);
    }
}

void datum_store_deinit(struct datum_store *store, struct search_work *work)
{
    if (work != NULL) {
        search_release(work, store->reserved);
        for (struct store_chunk *chunk = store->chunk;
             chunk != NULL && store->bytes > FREED_AT_ONCE_BYTES; chunk = chunk->older) {
            discard(chunk->bytes, chunk->size, work);
        }
    }
    datum_store_clear(store);
    mem_free(store->chunk);
    *store = (struct datum_store){0};
}

static void free_in_pieces(void *block, size_t size, struct search_work *work)
{
    discard(block, size > FREED_AT_ONCE_BYTES ? size : 0, work);
    mem_free(block);
}

static uint64_t bytes_unused(const struct search_work *work)
{
    return work->bytes_max == 0 ? UINT64_MAX : minus_u64(work->bytes_max, work->bytes);
}

void *datum_block_grow(void *block, size_t size, size_t new_size, struct search_work *work)
{
    /* glibc maps every block of 32 MB, and grows it without copying. It maps smaller blocks too on
     * a small node, which may have no room for a copy. */
    enum { MAPPED_BYTES = 32 * 1024 * 1024, PIECE_BYTES = 64 * 1024 };
    if (!search_reserve(work, new_size - size)) {
        return NULL;
    }
    if (size <= PIECE_BYTES || size >= MAPPED_BYTES || size > bytes_unused(work)) {
        return mem_realloc(block, new_size);
    }
    uint8_t *grown = mem_alloc(new_size);
    for (size_t done = 0; done < size; done += PIECE_BYTES) {
        memcpy(grown + done, (uint8_t *)block + done, min_u64(size - done, PIECE_BYTES));
        search_charge(work, PIECE_BYTES / 4);
    }
    free_in_pieces(block, size, work);
    return grown;
}

void datum_block_free(void *block, size_t size, struct search_work *work)
{
    free_in_pieces(block, size, work);
    search_release(work, size);
}

bool datum_make_room(struct buf *buf, size_t size, struct search_work *work)
{
    if (!buf_has_room(buf, size)) {
        const size_t spare = min_u64(buf->tail, minus_u64(bytes_unused(work), size)) / 2;
        const size_t capacity = buf->tail + size + max_u64(spare, CHUNK_BYTES_MIN);
        uint8_t *bytes = datum_block_grow(buf->bytes, buf->capacity, capacity, work);
        if (bytes == NULL) {
            return false;
        }
        buf->bytes = bytes;
        buf->capacity = capacity;
    }
    return search_spend(work, 1 + size / BYTES_PER_STEP);
}
