/* match_memory.c -- allocates the nodes of a matcher, within the query's budget. See match.h. */
#include "search/terms/match.h"

#include "base/mem.h"
#include "base/min_max.h"

enum { FIRST_CHUNK_BYTES = 4096, CHUNK_BYTES_MAX = 256 * 1024, ZEROED_BYTES = 16 * 1024 };

struct match_chunk {
    struct match_chunk *previous;
    size_t size;
    size_t used;
    _Alignas(struct match) uint8_t bytes[];
};

void *match_alloc(struct matcher *matcher, size_t size)
{
    struct search_work *work = matcher->setup.work;
    struct match_chunk *chunk = matcher->chunks;
    size = (size + _Alignof(struct match) - 1) / _Alignof(struct match) * _Alignof(struct match);
    if (chunk == NULL || chunk->size - chunk->used < size) {
        const size_t usual =
            chunk == NULL ? FIRST_CHUNK_BYTES : min_u64(2 * chunk->size, CHUNK_BYTES_MAX);
        const size_t capacity = max_u64(size, usual);
        if (!search_reserve(work, capacity)) {
            return NULL;
        }
        chunk = mem_alloc(sizeof(*chunk) + capacity);
        *chunk = (struct match_chunk){.previous = matcher->chunks, .size = capacity};
        matcher->chunks = chunk;
    }
    uint8_t *bytes = chunk->bytes + chunk->used;
    chunk->used += size;
    for (size_t offset = 0; offset < size; offset += ZEROED_BYTES) {
        const size_t part = min_u64(size - offset, ZEROED_BYTES);
        memset(bytes + offset, 0, part);
        if (!search_spend(work, part / 8)) {
            return NULL;
        }
    }
    return bytes;
}

void match_free_all(struct matcher *matcher)
{
    while (matcher->chunks != NULL) {
        struct match_chunk *chunk = matcher->chunks;
        matcher->chunks = chunk->previous;
        search_release(matcher->setup.work, chunk->size);
        search_charge(matcher->setup.work, chunk->size / 64);
        mem_free(chunk);
    }
}

struct match *match_create(struct matcher *matcher, enum match_kind kind)
{
    struct match *match = match_alloc(matcher, sizeof(*match));
    if (match == NULL) {
        return NULL;
    }
    match->kind = kind;
    match->weight = 1;
    if (matcher->setup.profile == NULL || !matcher->setup.profile->wants_iterators) {
        return match;
    }
    match->profile = match_alloc(matcher, sizeof(*match->profile));
    return match->profile == NULL ? NULL : match;
}

struct match *match_create_set(struct matcher *matcher)
{
    const uint32_t count = matcher->setup.live->words_count;
    struct match *match = match_create(matcher, MATCH_SET);
    uint64_t *words = match == NULL ? NULL : match_alloc(matcher, count * sizeof(words[0]));
    if (words == NULL) {
        return NULL;
    }
    match->set.docs = (struct doc_set){words, count};
    return match;
}

bool match_add_child(struct matcher *matcher, struct match *group, struct match *child)
{
    struct match_group *all = &group->group;
    if (child == NULL) {
        return false;
    }
    if (all->count == all->capacity) {
        all->capacity = max_u32(4, 2 * all->capacity);
        struct match **children =
            (struct match **)match_alloc(matcher, all->capacity * sizeof(void *));
        if (children == NULL) {
            return false;
        }
        for (uint32_t i = 0; i < all->count; i++) {
            children[i] = all->children[i];
            search_charge(matcher->setup.work, 1);
        }
        all->children = children;
    }
    all->children[all->count++] = child;
    return true;
}

struct match *match_finish_group(struct matcher *matcher, struct match *group)
{
    struct match_group *all = &group->group;
    all->present = all->children;
    all->present_count = all->count;
    if (group->kind == MATCH_OR) {
        all->present = (struct match **)match_alloc(matcher, all->count * sizeof(void *));
        all->present_count = 0;
        if (all->count > MATCH_NARROW_MAX) {
            all->heap = match_alloc(matcher, all->count * sizeof(all->heap[0]));
        }
    }
    if (matcher->setup.work->is_stopped) {
        return NULL;
    }
    match_begin(matcher, group);
    return group;
}
