/* mem.c -- see mem.h and mem_reclaim.h. */
#include "base/mem.h"

#include <errno.h>
#include <malloc.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/logger.h"
#include "base/mem_reclaim.h"
#include "base/min_max.h"

enum {
    /* Memory of so many bytes is asked for in huge pages. */
    HUGE_BYTES_MIN = 2 * 1024 * 1024,
    MAPPED_BYTES_MIN = 4 * 1024 * 1024,
    ALWAYS_MAPPED_BYTES = 128 * 1024 * 1024,
    GROW_ITEMS_MIN = 16,
};

static _Thread_local bool is_reclaiming_thread;
static struct {
    mem_reclaimer *reclaim;
    void *context;
    uint64_t bytes_left;
} reclaimer;

static void call_reclaimer(uint64_t size, bool is_settled)
{
    reclaimer.bytes_left = UINT64_MAX; /* so that its own allocations do not call it */
    if (reclaimer.reclaim != NULL) {
        const int error = errno;
        reclaimer.bytes_left = reclaimer.reclaim(reclaimer.context, size, is_settled);
        errno = error;
    }
}

void mem_reclaim_set(mem_reclaimer *reclaim, void *context)
{
    reclaimer.reclaim = reclaim;
    reclaimer.context = context;
    call_reclaimer(0, false);
}

void mem_reclaim_in_this_thread(bool is_on)
{
    is_reclaiming_thread = is_on;
}

void mem_reclaim_before(uint64_t size)
{
    if (is_reclaiming_thread &&
        __builtin_sub_overflow(reclaimer.bytes_left, size, &reclaimer.bytes_left)) {
        call_reclaimer(size, false);
    }
}

void mem_reclaim_ahead(uint64_t size)
{
    if (is_reclaiming_thread &&
        __builtin_sub_overflow(reclaimer.bytes_left, size, &reclaimer.bytes_left)) {
        call_reclaimer(size, true);
    }
}

static void *check(void *memory, size_t size)
{
    if (memory == NULL) {
        logger_log(LOGGER_ERROR,
                   "out of memory while allocating %zu bytes; stopping. Give the process more "
                   "memory or lower its limits (maxclients, proto-max-bulk-len)",
                   size);
        abort();
    }
    return memory;
}

/* Gives advice about the whole pages within a range. The kernel may refuse it. */
static void advise_pages(void *memory, size_t size, int advice)
{
    const uintptr_t page_bytes = (uintptr_t)getpagesize();
    uintptr_t begin = ((uintptr_t)memory + page_bytes - 1) / page_bytes * page_bytes;
    uintptr_t end = ((uintptr_t)memory + size) / page_bytes * page_bytes;
    if (begin < end) {
        (void)madvise((void *)begin, end - begin, advice);
    }
}

/* Fresh memory costs a fault a page when it is first written: 8,000 of 4 KiB for a value of 32 MB,
 * which on a virtual machine can take longer than an election. The advice covers every page of the
 * block. A part of them would split its mapping, and realloc would then have to copy it. */
static void *advise(void *memory, size_t size)
{
    if (size >= HUGE_BYTES_MIN) {
        const size_t page_bytes = (size_t)getpagesize();
        const size_t before = (uintptr_t)memory % page_bytes;
        advise_pages((uint8_t *)memory - before,
                     before + malloc_usable_size(memory) + page_bytes - 1, MADV_HUGEPAGE);
    }
    return memory;
}

void *mem_alloc(size_t size)
{
    size = size == 0 ? 1 : size;
    mem_reclaim_before(size);
    return advise(check(malloc(size), size), size);
}

void *mem_alloc_zeroed(size_t count, size_t size)
{
    count = count == 0 ? 1 : count;
    mem_reclaim_before(count * size);
    return check(calloc(count, size), count * size);
}

void *mem_alloc_table(size_t count, size_t size)
{
    return advise(mem_alloc_zeroed(count, size), count * size);
}

void *mem_realloc(void *memory, size_t size)
{
    size = size == 0 ? 1 : size;
    mem_reclaim_before(size < HUGE_BYTES_MIN ? size : minus_u64(size, malloc_usable_size(memory)));
    return advise(check(realloc(memory, size), size), size);
}

/* glibc gives a very large block a mapping of its own, and keeps that through any realloc. */
void *mem_extend(void *memory, size_t size, size_t new_size)
{
    const bool leaves_heap = size < MAPPED_BYTES_MIN && new_size >= MAPPED_BYTES_MIN;
    mem_reclaim_before(leaves_heap ? new_size : 0);
    void *mapped = leaves_heap ? malloc(ALWAYS_MAPPED_BYTES) : NULL;
    if (mapped == NULL) {
        return mem_realloc(memory, new_size);
    }
    mapped = memcpy(advise(check(realloc(mapped, new_size), new_size), new_size), memory, size);
    free(memory);
    return mapped;
}

/* REQUEST_BYTES exceeds a small node's M_TRIM_THRESHOLD, so the top of the heap cannot supply it
 * and malloc uses mmap. realloc then resizes that mapping. */
void *mem_alloc_returnable(size_t size)
{
    enum { SMALL_BYTES_MAX = 32 * 1024, REQUEST_BYTES = MAPPED_BYTES_MIN / 4 * 5 };
    mem_reclaim_before(size);
    void *mapped = size > SMALL_BYTES_MAX ? malloc(REQUEST_BYTES) : NULL;
    return check(realloc(mapped, max_u64(size, 1)), size);
}

void *mem_grow(void *memory, uint32_t count, uint32_t *capacity, size_t item_size)
{
    ASSERT(count <= *capacity);
    if (count < *capacity) {
        return memory;
    }
    ASSERT(*capacity <= UINT32_MAX / 2);
    *capacity = *capacity == 0 ? GROW_ITEMS_MIN : *capacity * 2;
    return mem_realloc(memory, *capacity * item_size);
}

char *mem_copy_string(const char *text)
{
    return mem_copy_bytes(text, strlen(text));
}

char *mem_copy_bytes(const void *bytes, size_t size)
{
    char *copy = mem_alloc(size + 1);
    if (size > 0) {
        memcpy(copy, bytes, size);
    }
    copy[size] = '\0';
    return copy;
}

void mem_free(void *memory)
{
    free(memory);
}

void *mem_reserve_revoked(size_t size)
{
    uint8_t *memory =
        mmap(NULL, 2 * size, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    memory = check(memory == MAP_FAILED ? NULL : memory, size);
    size_t before = (size - (uintptr_t)memory % size) % size;
    if (before > 0) {
        (void)munmap(memory, before);
    }
    memory += before;
    (void)munmap(memory + size, size - before);
    return memory;
}

void *mem_reserve(size_t size)
{
    void *memory = mem_reserve_revoked(size);
    mem_reclaim_before(size);
    mem_grant(memory, size); /* only now, for RLIMIT_DATA counts what is writable */
    return memory;
}

void mem_grant(void *memory, size_t size)
{
    (void)check(mprotect(memory, size, PROT_READ | PROT_WRITE) == 0 ? memory : NULL, size);
}

void mem_populate(void *memory, size_t size)
{
    mem_prefer_huge_pages(memory, size);
    /* Kernels before 5.14 refuse: then each page comes with its fault. */
    (void)madvise(memory, size, MADV_POPULATE_WRITE);
}

void mem_discard(void *memory, size_t size)
{
    advise_pages(memory, size, MADV_DONTNEED);
}

void mem_prefer_huge_pages(void *memory, size_t size)
{
    if (size >= HUGE_BYTES_MIN) {
        advise_pages(memory, size, MADV_HUGEPAGE);
    }
}

void mem_avoid_huge_pages(void *memory, size_t size)
{
    advise_pages(memory, size, MADV_NOHUGEPAGE);
}

void mem_unmap(void *memory, size_t size)
{
    (void)munmap(memory, size);
}
