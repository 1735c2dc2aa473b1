/* slab.c -- see slab.h. The slab of a piece is found from the piece's address.
 *
 * The descriptors of the slabs lie together at the start of their region. At equal distances of
 * 64 KiB they would push each other out of the processor's cache.
 *
 * With much data, most accesses to a key miss the TLB. So a region that is filled without holes
 * lies in huge pages. They are split where a slab is returned, and are used again once no hole is
 * left.
 */
#include "base/slab.h"

#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/list.h"
#include "base/mem.h"
#include "base/mem_reclaim.h"

enum {
    SMALL_SLAB_BITS = 16, /* whole pages, also where a page has 64 KB */
    LARGE_SLAB_BITS = 18,
    SMALL_PIECE_BYTES_MAX = 2048,
    /* A class up to this size keeps its current slab when that is empty. Every change of a packed
     * value allocates and frees such pieces, often the only ones of their class. */
    LASTING_PIECE_BYTES_MAX = 256,
    CLASS_COUNT = 256,
    /* A region counts in full against RLIMIT_AS, however little of it is used. */
    REGION_BYTES = 16 * 1024 * 1024,
    /* Below this much data, the unused rest of a huge page would matter. */
    HUGE_FROM_BYTES = 24 * 1024 * 1024,
    /* Each pool keeps this much memory in empty slabs, for reuse. */
    KEPT_BYTES_MAX = 2 * 1024 * 1024,
    /* A call that returns memory interrupts all processors that the process has threads on, which
     * can take longer than the rest of the call. So adjacent slabs are returned together. */
    TRIMMED_BYTES_MAX = 1024 * 1024,
};

struct slab {
    struct list link;  /* in a list of its class, or of its pool if it is empty */
    void *first_freed; /* each freed piece begins with the address of the next */
    uint16_t used;     /* pieces */
    uint16_t cut;      /* pieces that were ever given out; those behind them are untouched */
    uint8_t class_index;
    bool is_draining; /* compaction is emptying it */
    bool is_kept;     /* empty, with its memory */
    bool is_revoked;  /* empty, and not accessible */
};

/* It takes the place of a region's first descriptor. */
struct region {
    uint32_t returned_count; /* of its slabs */
    bool is_huge;
};

/* The slabs of one size. */
struct pool {
    uint32_t slab_bits;
    uint32_t kept_count;
    struct list kept;     /* empty slabs with their memory, the most recently used last */
    struct list returned; /* empty slabs without memory */
    struct slab *newest;  /* the last that was taken from a region, or NULL */
    bool grants_each;     /* the slabs of that region become accessible one by one */
};

/* The slabs of one size class. Each is the current one, or in one of the lists, or full. */
struct bin {
    struct slab *current; /* new pieces come from it; NULL, or not full */
    uint64_t used;        /* pieces */
    uint32_t piece_bytes; /* 0 until the class is first used */
    uint32_t capacity;    /* pieces in a slab */
    uint32_t slab_count;
    uint32_t draining_count;
    struct list with_room;
    struct list draining;
};

_Static_assert(sizeof(struct region) <= offsetof(struct slab, is_kept),
               "trim_pool must not take the header for a kept slab");
_Static_assert(SLAB_BYTES == (size_t)1 << SMALL_SLAB_BITS, "the header names the small size");
_Static_assert(REGION_BYTES / SLAB_BYTES * sizeof(struct slab) <= SLAB_BYTES,
               "the descriptors of a region fit in place of its first slab");

static struct pool small_pool = {.slab_bits = SMALL_SLAB_BITS,
                                 .kept = {&small_pool.kept, &small_pool.kept},
                                 .returned = {&small_pool.returned, &small_pool.returned}};
static struct pool large_pool = {.slab_bits = LARGE_SLAB_BITS,
                                 .kept = {&large_pool.kept, &large_pool.kept},
                                 .returned = {&large_pool.returned, &large_pool.returned}};
static struct bin bins[CLASS_COUNT];
static size_t active_bytes;
static uint64_t reclaimed_bytes;
static uint64_t moved_count;
static uint64_t unmoved_count;
static bool is_compacting;
static bool trims_silently;
static bool revokes_access;
static bool allows_huge_pages;

/* ---- Addresses and sizes ---- */

static inline size_t class_index_of(size_t size)
{
    if (size - 1 < SLAB_LINEAR_BYTES_MAX) {
        return (size - 1) / SLAB_UNIT_BYTES;
    }
    ASSERT(size - 1 < SLAB_PIECE_BYTES_MAX);
    size_t step_bits = (size_t)__builtin_ctzll(slab_class_step(size));
    size_t doublings = step_bits - (size_t)__builtin_ctzll(SLAB_UNIT_BYTES);
    return (doublings << SLAB_DOUBLING_BITS) + ((size - 1) >> step_bits);
}

static struct pool *pool_of(size_t size)
{
    return size <= SMALL_PIECE_BYTES_MAX ? &small_pool : &large_pool;
}

/* The descriptors of the region that memory lies in. The first one is its header. */
static struct slab *region_of(const void *memory)
{
    return (struct slab *)((uintptr_t)memory / REGION_BYTES * REGION_BYTES);
}

static struct slab *region_end(const struct pool *pool, const struct slab *slab)
{
    return region_of(slab) + (REGION_BYTES >> pool->slab_bits);
}

static inline struct slab *slab_of(const void *memory, size_t size)
{
    return region_of(memory) + ((uintptr_t)memory % REGION_BYTES >> pool_of(size)->slab_bits);
}

static uint8_t *pieces_of(const struct pool *pool, const struct slab *slab)
{
    struct slab *region = region_of(slab);
    return (uint8_t *)region + ((size_t)(slab - region) << pool->slab_bits);
}

static size_t round_to_pages(size_t size)
{
    const size_t page_bytes = (size_t)getpagesize();
    return (size + page_bytes - 1) / page_bytes * page_bytes;
}

/* ---- Empty slabs ---- */

static struct region *header_of(const struct slab *slab)
{
    return (struct region *)(void *)region_of(slab);
}

/* Allows huge pages only in regions without holes, because the kernel would fill those again. */
static void advise_region(const struct slab *slab, struct region header)
{
    if (header.is_huge && header.returned_count == 0) {
        mem_prefer_huge_pages(region_of(slab), REGION_BYTES);
    } else if (header.is_huge || !allows_huge_pages) {
        mem_avoid_huge_pages(region_of(slab), REGION_BYTES);
    }
}

static struct slab *take_empty_slab(struct pool *pool)
{
    if (pool->kept_count > 0) {
        struct slab *slab = LIST_MEMBER(pool->kept.previous, struct slab, link);
        list_remove(&slab->link);
        pool->kept_count--;
        return slab;
    }
    struct list *link = list_pop_front(&pool->returned);
    if (link != NULL) {
        struct slab *slab = LIST_MEMBER(link, struct slab, link);
        if (--header_of(slab)->returned_count == 0) {
            advise_region(slab, *header_of(slab));
        }
        return slab;
    }
    if (pool->newest == NULL || pool->newest + 1 == region_end(pool, pool->newest)) {
        pool->newest = mem_reserve_revoked(REGION_BYTES);
        const struct region header = {.is_huge =
                                          active_bytes >= HUGE_FROM_BYTES && !revokes_access};
        advise_region(pool->newest, header);
        pool->grants_each = revokes_access;
        mem_grant(pool->newest, revokes_access ? (size_t)1 << pool->slab_bits : REGION_BYTES);
        *header_of(pool->newest) = header;
    }
    (++pool->newest)->is_revoked = pool->grants_each;
    return pool->newest;
}

static struct slab *begin_slab(struct bin *bin)
{
    struct pool *pool = pool_of(bin->piece_bytes);
    mem_reclaim_before((size_t)1 << pool->slab_bits);
    struct slab *slab = take_empty_slab(pool);
    if (slab->is_revoked) {
        mem_grant(pieces_of(pool, slab), (size_t)1 << pool->slab_bits);
    }
    /* A class that has filled several slabs will probably fill this one too. In other classes, and
     * behind the last piece, pages take no memory until they are touched. */
    if (!slab->is_kept && bin->slab_count >= 4) {
        mem_populate(pieces_of(pool, slab),
                     round_to_pages((size_t)bin->capacity * bin->piece_bytes));
    }
    *slab = (struct slab){.class_index = (uint8_t)(bin - bins)};
    list_init(&slab->link);
    bin->slab_count++;
    active_bytes += (size_t)1 << pool->slab_bits;
    return slab;
}

static void end_slab(struct bin *bin, struct slab *slab)
{
    struct pool *pool = pool_of(bin->piece_bytes);
    if (slab == bin->current) {
        bin->current = NULL;
    }
    bin->slab_count--;
    active_bytes -= (size_t)1 << pool->slab_bits;
    if (slab->is_draining) {
        bin->draining_count--;
        reclaimed_bytes += (size_t)1 << pool->slab_bits;
    }
    list_remove(&slab->link);
    list_push_back(&pool->kept, &slab->link);
    slab->is_kept = true;
    pool->kept_count++;
}

static bool keeps_too_many(const struct pool *pool)
{
    return pool->kept_count > (uint32_t)KEPT_BYTES_MAX >> pool->slab_bits;
}

/* Returns the memory of the slab that has been empty longest, and of its empty neighbours. */
static void trim_pool(struct pool *pool)
{
    ptrdiff_t count_max = TRIMMED_BYTES_MAX >> pool->slab_bits;
    struct slab *first = LIST_MEMBER(pool->kept.next, struct slab, link);
    struct slab *end = first + 1;
    while (end < region_end(pool, first) && end->is_kept && end - first < count_max) {
        end++;
    }
    while (first[-1].is_kept && end - first < count_max) {
        first--;
    }
    size_t bytes = (size_t)(end - first) << pool->slab_bits;
    struct region *header = header_of(first);
    header->returned_count += (uint32_t)(end - first);
    if (header->is_huge) {
        advise_region(first, *header);
        /* This splits a huge page now. Otherwise its parts are freed only under memory pressure. */
        (void)madvise(pieces_of(pool, first), bytes, MADV_COLD);
    }
    /* The kernel refuses for locked memory, which then stays. */
    (void)madvise(pieces_of(pool, first), bytes, MADV_DONTNEED);
    bool is_revoked = revokes_access && mprotect(pieces_of(pool, first), bytes, PROT_NONE) == 0;
    for (; first < end; first++) {
        list_remove(&first->link);
        list_push_back(&pool->returned, &first->link);
        first->is_kept = false;
        first->is_revoked = is_revoked;
        pool->kept_count--;
    }
}

bool slab_trim(void)
{
    struct pool *pool = keeps_too_many(&small_pool) ? &small_pool : &large_pool;
    if (!keeps_too_many(pool)) {
        return false;
    }
    trim_pool(pool);
    return !trims_silently && (keeps_too_many(&small_pool) || keeps_too_many(&large_pool));
}

void slab_trim_silently(void)
{
    trims_silently = true;
}

void slab_trim_all(void)
{
    while (small_pool.kept_count > 0) {
        trim_pool(&small_pool);
    }
    while (large_pool.kept_count > 0) {
        trim_pool(&large_pool);
    }
}

void slab_allow_huge_pages(bool allows)
{
    allows_huge_pages = allows;
}

void slab_revoke_when_trimmed(bool revokes)
{
    revokes_access = revokes;
}

/* ---- Pieces ---- */

static void stop_draining_one(struct bin *bin)
{
    struct list *link = list_pop_front(&bin->draining);
    LIST_MEMBER(link, struct slab, link)->is_draining = false;
    bin->draining_count--;
    list_push_back(&bin->with_room, link);
}

/* Finds the next current slab. A draining slab is used again before the class grows. */
static __attribute__((noinline)) struct slab *next_slab(struct bin *bin, size_t size)
{
    if (bin->piece_bytes == 0) {
        bin->piece_bytes = (uint32_t)((size - 1) | (slab_class_step(size) - 1)) + 1;
        bin->capacity = (1U << pool_of(size)->slab_bits) / bin->piece_bytes;
        list_init(&bin->with_room);
        list_init(&bin->draining);
    }
    if (list_is_empty(&bin->with_room) && bin->draining_count > 0) {
        stop_draining_one(bin);
    }
    struct list *link = list_pop_front(&bin->with_room);
    bin->current = link != NULL ? LIST_MEMBER(link, struct slab, link) : begin_slab(bin);
    return bin->current;
}

inline void *slab_alloc(size_t size)
{
    struct bin *bin = &bins[class_index_of(size)];
    struct slab *slab = bin->current != NULL ? bin->current : next_slab(bin, size);
    bin->used++;
    if (++slab->used == bin->capacity) {
        bin->current = NULL;
    }
    void *memory = slab->first_freed;
    if (memory == NULL) {
        return pieces_of(pool_of(size), slab) + (size_t)slab->cut++ * bin->piece_bytes;
    }
    memcpy(&slab->first_freed, memory, sizeof(memory));
    return memory;
}

inline void slab_free(void *memory, size_t size)
{
    struct slab *slab = slab_of(memory, size);
    ASSERT(slab->class_index == class_index_of(size));
    ASSERT(slab->used > 0);
    struct bin *bin = &bins[slab->class_index];
    memcpy(memory, &slab->first_freed, sizeof(memory));
    slab->first_freed = memory;
    bin->used--;
    if (slab->used-- == bin->capacity) {
        list_push_back(&bin->with_room, &slab->link);
    } else if (slab->used == 0 && (slab != bin->current || size > LASTING_PIECE_BYTES_MAX)) {
        end_slab(bin, slab);
    }
}

/* ---- Compaction ---- */

void slab_begin_compaction(void)
{
    is_compacting = true;
}

void slab_end_compaction(void)
{
    is_compacting = false;
    for (struct bin *bin = bins; bin < bins + CLASS_COUNT; bin++) {
        while (bin->draining_count > 0) {
            stop_draining_one(bin);
        }
    }
}

/* A slab is emptied if the remaining slabs can hold the whole class, and it is not much fuller than
 * the average. Deciding this when a pass meets the slab avoids sorting the slabs. */
static bool is_worth_draining(const struct bin *bin, const struct slab *slab)
{
    uint64_t remaining = bin->slab_count - bin->draining_count - 1;
    return slab != bin->current && remaining * bin->capacity >= bin->used &&
           slab->used * 16U <= bin->capacity * 15 &&
           slab->used <= bin->used / bin->slab_count + bin->capacity / 8;
}

void *slab_compact(void *memory, size_t size)
{
    struct slab *slab = slab_of(memory, size);
    struct bin *bin = &bins[slab->class_index];
    if (is_compacting && !slab->is_draining && is_worth_draining(bin, slab)) {
        list_remove(&slab->link);
        list_push_back(&bin->draining, &slab->link);
        slab->is_draining = true;
        bin->draining_count++;
    }
    if (!slab->is_draining) {
        unmoved_count++;
        return memory;
    }
    moved_count++;
    void *moved = memcpy(slab_alloc(size), memory, size);
    slab_free(memory, size);
    return moved;
}

void slab_reset_counts(void)
{
    moved_count = 0;
    unmoved_count = 0;
}

size_t slab_active_bytes(void)
{
    return active_bytes;
}

struct slab_statistics slab_statistics(void)
{
    struct slab_statistics sum = {.reclaimed_bytes = reclaimed_bytes,
                                  .moved_count = moved_count,
                                  .unmoved_count = unmoved_count,
                                  .is_compacting = is_compacting};
    for (const struct bin *bin = bins; bin < bins + CLASS_COUNT; bin++) {
        if (bin->slab_count > 0) {
            size_t slab_bytes = round_to_pages((size_t)bin->capacity * bin->piece_bytes);
            /* An empty current slab stays, so it counts as needed. */
            size_t needed = (bin->used + bin->capacity - 1) / bin->capacity +
                            (bin->current != NULL && bin->current->used == 0);
            sum.pieces_count += bin->used;
            sum.allocated_bytes += bin->used * bin->piece_bytes;
            sum.active_bytes += bin->slab_count * slab_bytes;
            sum.reclaimable_bytes += (bin->slab_count - needed) * slab_bytes;
        }
    }
    sum.resident_bytes = sum.active_bytes + ((size_t)small_pool.kept_count << SMALL_SLAB_BITS) +
                         ((size_t)large_pool.kept_count << LARGE_SLAB_BITS);
    return sum;
}
