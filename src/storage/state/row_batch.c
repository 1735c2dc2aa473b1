/* row_batch.c -- see row_batch.h. */
#include "storage/state/row_batch.h"

#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/bytes.h"
#include "base/mem.h"
#include "base/min_max.h"

enum { CAPACITY_MIN = 256, SIGN_BYTES = 8 };

/* Rows that are fetched into the cache before they are read. */
enum { AHEAD = 16, AHEAD_BYTES = 384, CACHE_LINE_BYTES = 64 };

/* The radix sort uses an insertion sort for up to FEW_ROWS rows, and qsort at DEPTH_MAX. */
enum { BUCKETS = 256, FEW_ROWS = 24, DEPTH_MAX = 16 };

void row_batch_deinit(struct row_batch *batch)
{
    mem_free(batch->places);
    *batch = (struct row_batch){.count = 0};
}

void row_batch_add(struct row_batch *batch, struct slice rows)
{
    struct bytes_reader reader = bytes_reader_of(rows);
    while (bytes_left(&reader) > 0) {
        if (batch->count == batch->capacity) {
            batch->capacity = batch->capacity == 0 ? CAPACITY_MIN : batch->capacity * 2;
            batch->places = mem_realloc(batch->places, batch->capacity * sizeof(*batch->places));
        }
        const uint8_t *begin = reader.at;
        struct state_row row;
        enum result result = state_row_decode(&reader, &row);
        ASSERT(result == RESULT_OK); /* The keyspace of this process encoded it. */
        batch->places[batch->count++] =
            (struct row_place){.key = row.key.bytes,
                               .key_bytes = (uint32_t)row.key.size,
                               .slot = row.slot,
                               .row_bytes = (uint32_t)(reader.at - begin),
                               .key_at = (uint32_t)((const uint8_t *)row.key.bytes - begin)};
    }
}

/* How many bytes all keys have in common at their beginning. */
static uint32_t common_bytes(const struct row_place *places, size_t count)
{
    uint32_t common = places[0].key_bytes;
    for (size_t i = 1; i < count && common > 0; i++) {
        mem_prefetch(places[min_u64(i + AHEAD, count - 1)].key);
        common = places[i].key_bytes < common ? places[i].key_bytes : common;
        if (memcmp(places[i].key, places[0].key, common) != 0) {
            common = 0;
            while (places[i].key[common] == places[0].key[common]) {
                common++;
            }
        }
    }
    return common;
}

/* The next eight bytes of a key, in its order as a number; behind its end there are zeros. */
static uint64_t sign_of(const struct row_place *place, uint32_t from)
{
    uint64_t sign = 0;
    for (uint32_t i = 0; i < SIGN_BYTES; i++) {
        uint32_t at = from + i;
        sign = sign << 8 | (at < place->key_bytes ? place->key[at] : 0);
    }
    return sign;
}

/* Reading the keys themselves is what takes long: they lie all over the memory. */
static int compare(const void *a, const void *b)
{
    const struct row_place *left = a;
    const struct row_place *right = b;
    if (left->sign != right->sign) {
        return left->sign < right->sign ? -1 : 1;
    }
    return slice_compare(slice_of(left->key, left->key_bytes),
                         slice_of(right->key, right->key_bytes));
}

static void sort_few(struct row_place *places, size_t count)
{
    for (size_t i = 1; i < count; i++) {
        const struct row_place place = places[i];
        size_t at = i;
        for (; at > 0 && compare(&place, &places[at - 1]) < 0; at--) {
            places[at] = places[at - 1];
        }
        places[at] = place;
    }
}

static uint64_t differing_bits(const struct row_place *places, size_t count)
{
    uint64_t bits = 0;
    for (size_t i = 1; i < count; i++) {
        bits |= places[i].sign ^ places[0].sign;
    }
    return bits;
}

/* Orders the places by eight bits of their signs, and reports where each bucket ends. */
static void distribute(struct row_place *places, size_t count, int shift, size_t ends[BUCKETS])
{
    size_t next[BUCKETS];
    memset(ends, 0, sizeof(next));
    for (size_t i = 0; i < count; i++) {
        ends[(places[i].sign >> shift) % BUCKETS]++;
    }
    for (size_t bucket = 0; bucket < BUCKETS; bucket++) {
        next[bucket] = bucket == 0 ? 0 : ends[bucket - 1];
        ends[bucket] += next[bucket];
    }
    for (size_t bucket = 0; bucket < BUCKETS; bucket++) {
        while (next[bucket] < ends[bucket]) {
            /* Each swap settles one place, and does not wait for the result of the previous one. */
            for (size_t i = next[bucket]; i < ends[bucket]; i++) {
                const struct row_place place = places[i];
                const size_t to = next[(place.sign >> shift) % BUCKETS]++;
                places[i] = places[to];
                places[to] = place;
            }
        }
    }
}

/* A radix sort in place. Rows whose signs are equal get new ones from where their keys differ. */
static void sort(struct row_place *places, size_t count, int depth)
{
    if (count <= FEW_ROWS) {
        sort_few(places, count);
        return;
    }
    uint64_t bits = differing_bits(places, count);
    if (bits == 0) {
        const uint32_t common = common_bytes(places, count);
        for (size_t i = 0; i < count; i++) {
            mem_prefetch(places[min_u64(i + AHEAD, count - 1)].key + common);
            places[i].sign = sign_of(&places[i], common);
        }
        bits = differing_bits(places, count);
    }
    if (bits == 0 || depth == DEPTH_MAX) {
        qsort(places, count, sizeof(*places), compare);
        return;
    }
    size_t ends[BUCKETS];
    distribute(places, count, bits < BUCKETS ? 0 : 56 - __builtin_clzll(bits), ends);
    for (size_t bucket = 0, begin = 0; begin < count; begin = ends[bucket++]) {
        if (ends[bucket] - begin > 1) {
            sort(places + begin, ends[bucket] - begin, depth + 1);
        }
    }
}

void row_batch_sort(struct row_batch *batch)
{
    for (size_t i = 0; i < batch->count; i++) {
        batch->places[i].sign = batch->places[i].slot;
    }
    sort(batch->places, batch->count, 0);
}

/* Prefetches several rows at once, so that their TLB misses overlap. */
static void prefetch_rows(const struct row_batch *batch, size_t from)
{
    const size_t end = min_u64(from + AHEAD, batch->count);
    for (size_t at = 0; at < AHEAD_BYTES; at += CACHE_LINE_BYTES) {
        for (size_t i = from; i < end; i++) {
            const struct row_place *place = &batch->places[i];
            mem_prefetch(place->key - place->key_at + min_u64(at, place->row_bytes - 1));
        }
    }
}

struct state_row row_batch_at(const struct row_batch *batch, size_t position)
{
    ASSERT(position < batch->count);
    const struct row_place *place = &batch->places[position];
    if (position % AHEAD == 0) {
        prefetch_rows(batch, position + AHEAD);
    }
    struct bytes_reader reader =
        bytes_reader_of(slice_of(place->key - place->key_at, place->row_bytes));
    struct state_row row;
    enum result result = state_row_decode(&reader, &row);
    ASSERT(result == RESULT_OK);
    return row;
}

void row_batch_clear(struct row_batch *batch)
{
    batch->count = 0;
}
