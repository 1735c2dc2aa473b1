/* slab.c -- see slab.h. A piece's slab is found by its address.
 *
 * What is known of the slabs stands together at the begin of their region, not in each of them: at
 * equal distances of 64 KiB it would push itself out of the processor's cache.
 */
#include "base/slab.h"

#include <stdint.h>
#include <string.h>
#include <sys/mman.h>

#include "base/assert.h"
#include "base/list.h"
#include "base/mem.h"

enum {
    UNITS_MAX = SLAB_PIECE_BYTES_MAX / SLAB_UNIT_BYTES,
    /* A region counts in full against RLIMIT_DATA and RLIMIT_AS, however little of it is used. */
    REGION_SLABS = 256,
    /* Empty slabs whose memory is kept for the next that is needed. */
    KEPT_MAX = 32,
    /* A call that gives memory back interrupts all processors that the process has threads on,
     * which can take longer than the rest of it. */
    TRIMMED_MAX = 16,
};

static const size_t region_bytes = REGION_SLABS * SLAB_BYTES;

struct slab {
    struct list link;  /* with others of its size that have room, or with empty ones */
    void *first_freed; /* each freed piece begins with the address of the next */
    uint16_t units;    /* of a piece */
    uint16_t used;     /* pieces */
    uint16_t cut;      /* pieces that were ever given out; none behind them was touched */
    bool is_kept;      /* empty, with its memory */
    bool is_revoked;   /* empty, and not accessible */
};

struct region {
    struct slab slabs[REGION_SLABS]; /* the first stands for this struct */
};

_Static_assert(sizeof(struct region) <= SLAB_BYTES, "a region's own struct fits in its first slab");

static struct slab *current[UNITS_MAX + 1];  /* pieces of so many units are cut from it */
static struct list with_room[UNITS_MAX + 1]; /* not the current one; a full one is in no list */
static struct list kept = {&kept, &kept};    /* empty ones with their memory */
static struct list returned = {&returned, &returned}; /* and without */
static uint32_t kept_count;
static struct slab *newest; /* of all that ever were, or NULL */
static size_t resident_bytes;
static bool revokes_access;

static struct region *region_of(const void *memory)
{
    return (struct region *)((uintptr_t)memory / region_bytes * region_bytes);
}

static uint8_t *pieces_of(struct slab *slab)
{
    struct region *region = region_of(slab);
    return (uint8_t *)region + (size_t)(slab - region->slabs) * SLAB_BYTES;
}

static bool is_full(const struct slab *slab)
{
    return slab->first_freed == NULL &&
           ((size_t)slab->cut + 1) * slab->units * SLAB_UNIT_BYTES > SLAB_BYTES;
}

static struct slab *fresh_slab(void)
{
    if (newest == NULL || newest == &region_of(newest)->slabs[REGION_SLABS - 1]) {
        newest = ((struct region *)mem_reserve(region_bytes))->slabs;
    }
    return ++newest;
}

/* Takes an empty slab for pieces of so many units. */
static struct slab *begin_slab(size_t units)
{
    struct list *link = list_pop_front(&kept);
    if (link != NULL) {
        kept_count--;
    } else {
        link = list_pop_front(&returned);
        resident_bytes += SLAB_BYTES;
    }
    struct slab *slab = link != NULL ? LIST_MEMBER(link, struct slab, link) : fresh_slab();
    if (slab->is_revoked) {
        mem_grant(pieces_of(slab), SLAB_BYTES);
    }
    if (!slab->is_kept) {
        mem_populate(pieces_of(slab), SLAB_BYTES);
    }
    *slab = (struct slab){.units = (uint16_t)units};
    list_init(&slab->link);
    return slab;
}

static void end_slab(struct slab *slab)
{
    list_remove(&slab->link);
    list_push_back(&kept, &slab->link);
    slab->is_kept = true;
    kept_count++;
}

bool slab_trim(void)
{
    if (kept_count <= KEPT_MAX) {
        return false;
    }
    struct slab *first = LIST_MEMBER(kept.next, struct slab, link);
    struct slab *end = first + 1;
    const struct slab *region_end = region_of(first)->slabs + REGION_SLABS;
    while (end < region_end && end->is_kept && end - first < TRIMMED_MAX) {
        end++;
    }
    while (first[-1].is_kept && end - first < TRIMMED_MAX) {
        first--;
    }
    size_t bytes = (size_t)(end - first) * SLAB_BYTES;
    /* Refused for locked memory, which then stays. */
    (void)madvise(pieces_of(first), bytes, MADV_DONTNEED);
    resident_bytes -= bytes;
    bool is_revoked = revokes_access && mprotect(pieces_of(first), bytes, PROT_NONE) == 0;
    for (; first < end; first++) {
        list_remove(&first->link);
        list_push_back(&returned, &first->link);
        first->is_kept = false;
        first->is_revoked = is_revoked;
        kept_count--;
    }
    return kept_count > KEPT_MAX;
}

void slab_revoke_when_trimmed(bool revokes)
{
    revokes_access = revokes;
}

/* The next slab to cut pieces from, when the current one is full. */
static struct slab *next_slab(size_t units)
{
    struct list *list = &with_room[units];
    if (list->next == NULL) {
        list_init(list);
    }
    struct list *link = list_pop_front(list);
    return link != NULL ? LIST_MEMBER(link, struct slab, link) : begin_slab(units);
}

static size_t units_for(size_t size)
{
    ASSERT(size > 0);
    ASSERT(size <= SLAB_PIECE_BYTES_MAX);
    return (size + SLAB_UNIT_BYTES - 1) / SLAB_UNIT_BYTES;
}

void *slab_alloc(size_t size)
{
    size_t units = units_for(size);
    struct slab *slab = current[units];
    if (slab == NULL || is_full(slab)) {
        slab = next_slab(units);
        current[units] = slab;
    }
    slab->used++;
    void *memory = slab->first_freed;
    if (memory == NULL) {
        return pieces_of(slab) + slab->cut++ * units * SLAB_UNIT_BYTES;
    }
    memcpy(&slab->first_freed, memory, sizeof(memory));
    return memory;
}

void slab_free(void *memory, size_t size)
{
    struct region *region = region_of(memory);
    struct slab *slab = &region->slabs[((uintptr_t)memory - (uintptr_t)region) / SLAB_BYTES];
    ASSERT(slab->units == units_for(size));
    ASSERT(slab->used > 0);
    bool was_full = is_full(slab);
    memcpy(memory, &slab->first_freed, sizeof(memory));
    slab->first_freed = memory;
    slab->used--;
    if (slab == current[slab->units]) {
        return;
    }
    if (was_full) {
        list_push_back(&with_room[slab->units], &slab->link);
    }
    if (slab->used == 0) {
        end_slab(slab);
    }
}

size_t slab_resident_bytes(void)
{
    return resident_bytes;
}
