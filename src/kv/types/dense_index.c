/* dense_index.c -- see dense_index.h. */
#include "kv/types/dense_index.h"

#include "base/assert.h"
#include "base/cell.h"

enum {
    HASH_BITS = 32,
    SLOTS_MIN = 32, /* of an only segment */
    SLOTS_MAX = 1024,
};

static size_t segment_bytes(uint32_t mask)
{
    return sizeof(struct dense_segment) + ((size_t)mask + 1) * sizeof(uint64_t);
}

static struct dense_segment *segment_create(uint32_t depth, uint32_t mask, uint64_t *bytes)
{
    struct dense_segment *segment = cell_alloc_zeroed(segment_bytes(mask));
    segment->depth = depth;
    *bytes += cell_size(segment_bytes(mask));
    return segment;
}

static void segment_free(struct dense_segment *segment, uint32_t mask, uint64_t *bytes)
{
    *bytes -= cell_size(segment_bytes(mask));
    cell_free(segment, segment_bytes(mask));
}

static uint64_t slot_of(uint32_t hash, uint32_t position)
{
    return ((uint64_t)hash << 32) | (position + 1);
}

static uint32_t slot_hash(uint64_t slot)
{
    return (uint32_t)(slot >> 32);
}

static void put_slot(struct dense_segment *segment, uint32_t mask, uint64_t slot)
{
    uint32_t at = slot_hash(slot) & mask;
    while (segment->slots[at] != 0) {
        at = (at + 1) & mask;
    }
    segment->slots[at] = slot;
    segment->count++;
}

/* Puts all slots of a segment into another, or those with a bit of the hash set into a third. */
static void deal_slots(const struct dense_segment *from, uint32_t from_mask, uint32_t bit,
                       struct dense_segment *const to[2], uint32_t to_mask)
{
    for (uint32_t i = 0; i <= from_mask; i++) {
        if (from->slots[i] != 0) {
            put_slot(to[(slot_hash(from->slots[i]) & bit) != 0], to_mask, from->slots[i]);
        }
    }
}

/* ---- The directory ---- */

static size_t directory_bytes(uint32_t depth)
{
    return sizeof(struct dense_segment *) << depth;
}

static void free_directory(struct dense_index *index, uint64_t *bytes)
{
    if (index->depth > 0) {
        *bytes -= directory_bytes(index->depth);
        cell_free(index->directory, directory_bytes(index->depth));
    }
}

/* Makes a directory of another depth, with the segment that each place had. */
static void resize_directory(struct dense_index *index, uint32_t depth, uint64_t *bytes)
{
    struct dense_index old = *index;
    index->depth = (uint16_t)depth;
    if (depth == 0) {
        index->only = old.directory[0];
    } else {
        index->directory = cell_alloc(directory_bytes(depth));
        *bytes += directory_bytes(depth);
        for (uint32_t i = 0; i < UINT32_C(1) << depth; i++) {
            index->directory[i] = dense_index_segment(&old, i << (HASH_BITS - depth));
        }
    }
    free_directory(&old, bytes);
}

/* Puts a segment at all places of a directory whose hashes begin as this one does, in as many bits
 * as the segment is deep. */
static void set_places(struct dense_index *index, uint32_t hash, struct dense_segment *segment)
{
    uint32_t count = UINT32_C(1) << (index->depth - segment->depth);
    uint32_t first = (hash >> (HASH_BITS - index->depth)) & ~(count - 1);
    for (uint32_t i = 0; i < count; i++) {
        index->directory[first + i] = segment;
    }
}

/* ---- Growing and shrinking ---- */

/* Gives the only segment another number of slots. */
static void resize_only(struct dense_index *index, uint32_t mask, uint64_t *bytes)
{
    struct dense_segment *old = index->only;
    struct dense_segment *segment = segment_create(0, mask, bytes);
    deal_slots(old, index->mask, 0, (struct dense_segment *[]){segment, NULL}, mask);
    segment_free(old, index->mask, bytes);
    index->only = segment;
    index->mask = (uint16_t)mask;
}

static uint32_t depth_bit(uint32_t depth)
{
    return UINT32_C(1) << (HASH_BITS - depth);
}

static void split(struct dense_index *index, uint32_t hash, struct dense_segment *old,
                  uint64_t *bytes)
{
    uint32_t depth = old->depth + 1;
    ASSERT(depth < HASH_BITS);
    if (depth > index->depth) {
        resize_directory(index, depth, bytes);
    }
    struct dense_segment *halves[2] = {segment_create(depth, index->mask, bytes),
                                       segment_create(depth, index->mask, bytes)};
    uint32_t bit = depth_bit(depth);
    deal_slots(old, index->mask, bit, halves, index->mask);
    set_places(index, hash & ~bit, halves[0]);
    set_places(index, hash | bit, halves[1]);
    segment_free(old, index->mask, bytes);
}

/* Whether no segment is as deep as the directory: all stand there in pairs. */
static bool is_directory_too_deep(const struct dense_index *index)
{
    uint32_t places = index->depth == 0 ? 0 : UINT32_C(1) << index->depth;
    uint32_t i = 0;
    while (i < places && index->directory[i] == index->directory[i + 1]) {
        i += 2;
    }
    return places > 0 && i == places;
}

/* Joins a segment with the one beside it, if both are of one depth and nearly empty. */
static void join(struct dense_index *index, uint32_t hash, struct dense_segment *old,
                 uint64_t *bytes)
{
    struct dense_segment *other = dense_index_segment(index, hash ^ depth_bit(old->depth));
    if (other->depth != old->depth || (old->count + other->count) * 4 > index->mask) {
        return;
    }
    struct dense_segment *joined = segment_create(old->depth - 1, index->mask, bytes);
    struct dense_segment *const to[2] = {joined, NULL};
    deal_slots(old, index->mask, 0, to, index->mask);
    deal_slots(other, index->mask, 0, to, index->mask);
    set_places(index, hash, joined);
    segment_free(old, index->mask, bytes);
    segment_free(other, index->mask, bytes);
    while (is_directory_too_deep(index)) {
        resize_directory(index, index->depth - 1u, bytes);
    }
}

void dense_index_add(struct dense_index *index, uint32_t hash, uint32_t position, uint64_t *bytes)
{
    if (!dense_index_holds_some(index)) {
        index->mask = SLOTS_MIN - 1;
        index->only = segment_create(0, index->mask, bytes);
    }
    struct dense_segment *segment = dense_index_segment(index, hash);
    put_slot(segment, index->mask, slot_of(hash, position));
    if (segment->count * 4 <= index->mask * 3) {
        return;
    }
    if (index->mask < SLOTS_MAX - 1) {
        resize_only(index, index->mask * 2u + 1, bytes);
    } else {
        split(index, hash, segment, bytes);
    }
}

/* ---- What is there ---- */

static uint32_t find_slot(const struct dense_segment *segment, uint32_t mask, uint64_t slot)
{
    uint32_t at = slot_hash(slot) & mask;
    while (segment->slots[at] != slot) {
        DEBUG_ASSERT(segment->slots[at] != 0);
        at = (at + 1) & mask;
    }
    return at;
}

/* Takes a slot out and moves those behind it that would not be found any more. */
static void remove_slot(struct dense_segment *segment, uint32_t mask, uint32_t gap)
{
    for (uint32_t at = (gap + 1) & mask; segment->slots[at] != 0; at = (at + 1) & mask) {
        uint32_t home = slot_hash(segment->slots[at]) & mask;
        if (((at - home) & mask) >= ((at - gap) & mask)) {
            segment->slots[gap] = segment->slots[at];
            gap = at;
        }
    }
    segment->slots[gap] = 0;
    segment->count--;
}

void dense_index_remove(struct dense_index *index, uint32_t hash, uint32_t position,
                        uint64_t *bytes)
{
    struct dense_segment *segment = dense_index_segment(index, hash);
    remove_slot(segment, index->mask, find_slot(segment, index->mask, slot_of(hash, position)));
    if (segment->count * 8 > index->mask) {
        return;
    }
    if (segment->depth > 0) {
        join(index, hash, segment, bytes);
    } else if (index->mask >= SLOTS_MIN) {
        resize_only(index, index->mask / 2, bytes);
    }
}

void dense_index_move(struct dense_index *index, uint32_t hash, uint32_t from, uint32_t to)
{
    struct dense_segment *segment = dense_index_segment(index, hash);
    segment->slots[find_slot(segment, index->mask, slot_of(hash, from))] = slot_of(hash, to);
}

uint32_t dense_index_compact(struct dense_index *index, uint32_t place)
{
    uint32_t places = dense_index_holds_some(index) ? UINT32_C(1) << index->depth : 0;
    if (place >= places) {
        return 0;
    }
    if (index->depth == 0) {
        index->only = cell_compact(index->only, segment_bytes(index->mask));
        return 0;
    }
    if (place == 0) {
        index->directory = cell_compact(index->directory, directory_bytes(index->depth));
    }
    struct dense_segment *segment =
        cell_compact(index->directory[place], segment_bytes(index->mask));
    set_places(index, place << (HASH_BITS - index->depth), segment);
    uint32_t last = place | ((UINT32_C(1) << (index->depth - segment->depth)) - 1);
    return (last + 1) % places;
}

bool dense_index_free_some(struct dense_index *index, uint32_t segments_max, uint64_t *bytes)
{
    uint32_t places = dense_index_holds_some(index) ? UINT32_C(1) << index->depth : 0;
    while (index->freed < places) {
        if (segments_max-- == 0) {
            return false;
        }
        uint32_t last = places - 1 - index->freed;
        struct dense_segment *segment = index->depth == 0 ? index->only : index->directory[last];
        index->freed += UINT32_C(1) << (index->depth - segment->depth);
        segment_free(segment, index->mask, bytes);
    }
    free_directory(index, bytes);
    *index = (struct dense_index){.only = NULL};
    return true;
}
