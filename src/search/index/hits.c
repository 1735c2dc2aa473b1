/* hits.c -- see hits.h. */
#include "search/index/hits.h"

#include "base/mem.h"
#include "base/min_max.h"

enum {
    CHUNK_BYTES_MIN = 512,
    CHUNK_BYTES_MAX = 64 * 1024,
    COMPARE_STEPS = 6,
    COMPARE_BYTES_A_STEP = 64,
};

struct chunk {
    struct chunk *previous;
    size_t used;
    size_t capacity;
    _Alignas(double) uint8_t bytes[];
};

void hits_deinit(struct hits *hits)
{
    for (struct chunk *chunk = hits->storage; chunk != NULL;) {
        struct chunk *previous = chunk->previous;
        mem_free(chunk);
        chunk = previous;
    }
    mem_free(hits->items);
    *hits = (struct hits){0};
}

struct slice hits_keep(struct hits *hits, struct slice bytes)
{
    if (bytes.size == 0) {
        return slice_of(NULL, 0);
    }
    const size_t size = (bytes.size + sizeof(double) - 1) / sizeof(double) * sizeof(double);
    struct chunk *chunk = hits->storage;
    if (chunk == NULL || chunk->capacity - chunk->used < size) {
        const size_t usual =
            chunk == NULL ? CHUNK_BYTES_MIN : min_u64(chunk->capacity * 2, CHUNK_BYTES_MAX);
        const size_t capacity = max_u64(size, usual);
        chunk = mem_alloc(sizeof(*chunk) + capacity);
        *chunk = (struct chunk){.previous = hits->storage, .capacity = capacity};
        hits->storage = chunk;
    }
    uint8_t *copy = memcpy(chunk->bytes + chunk->used, bytes.bytes, bytes.size);
    chunk->used += size;
    return slice_of(copy, bytes.size);
}

static int compare_numbers(double a, double b)
{
    return (a > b) - (a < b);
}

static int compare_values(const struct sort_value *a, const struct sort_value *b,
                          bool is_descending)
{
    if (a->kind == SORT_NONE || b->kind == SORT_NONE) {
        return (a->kind == SORT_NONE) - (b->kind == SORT_NONE);
    }
    const struct sort_value *first = is_descending ? b : a;
    const struct sort_value *second = is_descending ? a : b;
    return first->kind != second->kind  ? (int)first->kind - (int)second->kind
           : first->kind == SORT_NUMBER ? compare_numbers(first->number, second->number)
                                        : slice_compare(first->text, second->text);
}

int hit_compare(const struct hit *a, const struct hit *b, enum hit_order order, bool is_descending)
{
    int result = 0;
    if (order == HIT_ORDER_SCORE) {
        result = compare_numbers(b->score, a->score);
    } else if (order == HIT_ORDER_VALUE || order == HIT_ORDER_DISTANCE) {
        result = compare_values(&a->sort, &b->sort, is_descending);
    } else if (order == HIT_ORDER_KEY && is_descending) {
        return slice_compare(b->key, a->key);
    }
    return result != 0 ? result : slice_compare(a->key, b->key);
}

struct sorting {
    enum hit_order order;
    bool is_descending;
    uint32_t limit;
    struct hit *scratch; /* for the first half of any run */
    struct search_work *work;
};

/* A merge sort that keeps only the first hits of each run, up to the limit. */
static bool sort_run(const struct sorting *sorting, struct hit *items, uint32_t count)
{
    if (count < 2) {
        return true;
    }
    const uint32_t half = count / 2;
    if (!sort_run(sorting, items, half) || !sort_run(sorting, items + half, count - half)) {
        return false;
    }
    const struct hit *left = sorting->scratch;
    const struct hit *left_end = left + min_u32(half, sorting->limit);
    const struct hit *right = items + half;
    const struct hit *right_end = right + min_u32(count - half, sorting->limit);
    for (uint32_t i = 0; left + i < left_end; i++) {
        sorting->scratch[i] = items[i];
        search_charge(sorting->work, 1);
    }
    for (uint32_t i = 0; i < min_u32(count, sorting->limit); i++) {
        const bool takes_left =
            right == right_end || (left < left_end && hit_compare(left, right, sorting->order,
                                                                  sorting->is_descending) <= 0);
        items[i] = takes_left ? *left++ : *right++;
        const size_t bytes = items[i].key.size + items[i].sort.text.size;
        if (!search_spend(sorting->work, COMPARE_STEPS + bytes / COMPARE_BYTES_A_STEP)) {
            return false;
        }
    }
    return true;
}

bool hits_sort(struct hits *hits, enum hit_order order, bool is_descending, uint64_t limit,
               struct search_work *work)
{
    const uint32_t kept = (uint32_t)min_u64(hits->count, limit);
    bool is_done = true;
    if (order != HIT_ORDER_NONE && kept > 0 && hits->count > 1) {
        const size_t bytes = min_u32(hits->count / 2, kept) * sizeof(struct hit);
        if (!search_reserve(work, bytes)) {
            return false;
        }
        const struct sorting sorting = {order, is_descending, kept, mem_alloc(bytes), work};
        is_done = sort_run(&sorting, hits->items, hits->count);
        mem_free(sorting.scratch);
        search_release(work, bytes);
    }
    hits->count = kept;
    return is_done;
}
