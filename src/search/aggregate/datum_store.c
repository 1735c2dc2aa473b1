/* datum_store.c -- see datum_store.h. */
#include "search/aggregate/datum_store.h"

#include "base/mem.h"
#include "base/min_max.h"

enum { CHUNK_BYTES_MIN = 1024, CHUNK_BYTES_MAX = 1024 * 1024, BYTES_PER_STEP = 16 };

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

void datum_store_deinit(struct datum_store *store, struct search_work *work)
{
    datum_store_clear(store);
    mem_free(store->chunk);
    if (work != NULL) {
        search_release(work, store->reserved);
    }
    *store = (struct datum_store){0};
}

bool datum_make_room(struct buf *buf, size_t size, struct search_work *work)
{
    if (!buf_has_room(buf, size)) {
        const size_t capacity = buf->capacity;
        if (!search_reserve(work, size)) {
            return false;
        }
        (void)buf_reserve(buf, size);
        search_release(work, size);
        if (!search_reserve(work, buf->capacity - capacity)) {
            return false;
        }
    }
    return search_spend(work, 1 + size / BYTES_PER_STEP);
}
