/* arena.c -- see arena.h. Blocks that were given back wait in a list of their size class. */
#include "script/arena.h"

#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>

#include "base/assert.h"
#include "base/buf.h"
#include "base/logger.h"
#include "base/mem.h"
#include "base/mem_reclaim.h"

#define ARENA_ALIGNMENT ((size_t)4 << 30)
#define ARENA_BYTES ((size_t)1 << 30)

enum {
    BLOCK_ALIGNMENT = 16,
    /* Up to here there is a class every 16 bytes, then four from a power of two to the next. */
    SMALL_BYTES_MAX = 512,
    SMALL_CLASSES = SMALL_BYTES_MAX / BLOCK_ALIGNMENT,
    SMALL_DOUBLINGS = 9,
    STEPS = 4,
    CLASSES = SMALL_CLASSES + STEPS * (30 - SMALL_DOUBLINGS) + 1,
    /* Taken from the system at a time, and kept when a script is over. */
    MAPPED_STEP_BYTES = 1024 * 1024,
    /* An image is copied in whole lines of the processor's cache, and few enough of them at a time
     * that memcpy uses vectors: its string instruction takes twice as long here. */
    LINE_BYTES = 64,
    SPAN_BYTES_MAX = 2048,
    /* Fewer free bytes between two blocks are copied sooner than another copy is begun. */
    GAP_BYTES_MIN = 256,
    /* Multiples of ARENA_ALIGNMENT below the other mappings at which an unreserved arena is tried.
     */
    DISTANCE_MIN = 16,
    DISTANCE_MAX = 48,
};

/* What an image covers begins with this. */
struct world {
    size_t end;  /* of the memory handed out so far, from the world's begin */
    size_t used; /* by blocks that were not given back */
    void *free_blocks[CLASSES];
    size_t blocks; /* that were not given back */
};

/* The addresses of blocks, and so the order of pairs(), depend on where the first block is. */
_Static_assert(sizeof(struct world) == 960, "scripts of all versions see the same addresses");

struct arena {
    struct world *world;
    size_t mapped; /* bytes from there on that can be used */
    size_t bytes_max;
    size_t end_max;   /* of the world; never less than mapped */
    bool is_reserved; /* its addresses beyond the mapped ones are */
};

/* Bytes of the world that are in use, or lie in small gaps. */
struct span {
    uint32_t offset;
    uint32_t size;
};

struct arena_image {
    size_t end;     /* of the world */
    size_t size;    /* of all this */
    uint8_t *bytes; /* of the spans, behind them, from the begin of a line on */
    size_t spans_count;
    struct span spans[];
};

/* Maps memory at an address, unless something else is there. */
static bool map_at(uint8_t *address, size_t size)
{
    void *memory = mmap(address, size, PROT_READ | PROT_WRITE,
                        MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    if (memory != MAP_FAILED && memory != address) {
        (void)munmap(memory, size);
    }
    return memory == address;
}

/* The script cannot fail instead: it succeeds on the other nodes. */
static _Noreturn void stop_without_memory(size_t bytes)
{
    logger_log(LOGGER_ERROR,
               "a script needs %zu MB, but the system refused it, so this node stops: raise its "
               "limits ('ulimit -v' and 'ulimit -d', or LimitAS and LimitDATA of systemd)",
               bytes >> 20);
    abort();
}

/* A part of the world can be used, or nothing there takes memory any more. */
static void map(struct arena *arena, size_t mapped)
{
    uint8_t *begin = (uint8_t *)arena->world;
    if (mapped > arena->mapped) {
        uint8_t *end = begin + arena->mapped;
        const size_t more = mapped - arena->mapped;
        mem_reclaim_ahead(more);
        if (arena->is_reserved ? mprotect(end, more, PROT_READ | PROT_WRITE) != 0
                               : !map_at(end, more)) {
            stop_without_memory(mapped);
        }
    } else if (mapped < arena->mapped && !arena->is_reserved) {
        (void)munmap(begin + mapped, arena->mapped - mapped);
    } else if (mapped < arena->mapped) {
        void *result = mmap(begin + mapped, arena->mapped - mapped, PROT_NONE,
                            MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE | MAP_FIXED, -1, 0);
        ASSERT(result != MAP_FAILED);
    }
    arena->mapped = mapped;
}

static bool place_reserved(struct arena *arena)
{
    uint8_t *memory = mmap(NULL, ARENA_ALIGNMENT + ARENA_BYTES, PROT_NONE,
                           MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    if (memory == MAP_FAILED) {
        return false;
    }
    size_t before = (ARENA_ALIGNMENT - (uintptr_t)memory % ARENA_ALIGNMENT) % ARENA_ALIGNMENT;
    if (before > 0) {
        (void)munmap(memory, before);
    }
    (void)munmap(memory + before + ARENA_BYTES, ARENA_ALIGNMENT - before);
    arena->world = (struct world *)(void *)(memory + before);
    arena->is_reserved = true;
    map(arena, MAPPED_STEP_BYTES);
    return true;
}

/* The system places new mappings next to the existing ones. A process that may not have 5 GiB more
 * cannot fill the distance, so the addresses after the arena stay free without a reservation. */
static bool place_unreserved(struct arena *arena)
{
    void *probe = mmap(NULL, MAPPED_STEP_BYTES, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    if (probe == MAP_FAILED) {
        return false;
    }
    (void)munmap(probe, MAPPED_STEP_BYTES);
    const uintptr_t others = (uintptr_t)probe / ARENA_ALIGNMENT;
    for (uintptr_t distance = DISTANCE_MIN; distance <= DISTANCE_MAX; distance++) {
        uintptr_t place = others > DISTANCE_MAX ? others - distance : others + distance;
        void *address = (void *)(place * ARENA_ALIGNMENT);
        if (map_at(address, MAPPED_STEP_BYTES)) {
            arena->world = address;
            arena->mapped = MAPPED_STEP_BYTES;
            return true;
        }
    }
    return false;
}

struct arena *arena_create(size_t bytes_max)
{
    ASSERT(bytes_max <= ARENA_BYTES);
    struct arena *arena = mem_alloc_zeroed(1, sizeof(*arena));
    if (!place_reserved(arena) && !place_unreserved(arena)) {
        mem_free(arena);
        return NULL;
    }
    arena->bytes_max = bytes_max;
    arena->end_max = ARENA_BYTES;
    arena->world->end =
        (sizeof(*arena->world) + BLOCK_ALIGNMENT - 1) / BLOCK_ALIGNMENT * BLOCK_ALIGNMENT;
    return arena;
}

void arena_destroy(struct arena *arena)
{
    if (arena != NULL) {
        (void)munmap(arena->world, arena->is_reserved ? ARENA_BYTES : arena->mapped);
        mem_free(arena);
    }
}

void arena_limit_growth(struct arena *arena, size_t bytes)
{
    size_t end = (arena->world->end + bytes) / MAPPED_STEP_BYTES * MAPPED_STEP_BYTES;
    arena->end_max = bytes == 0 || end >= ARENA_BYTES ? ARENA_BYTES : end + MAPPED_STEP_BYTES;
    /* take() compares only with what is mapped, and that differs between nodes. */
    if (arena->mapped > arena->end_max) {
        map(arena, arena->end_max);
    }
}

size_t arena_used_bytes(const struct arena *arena)
{
    return arena->world->used;
}

size_t arena_used_blocks(const struct arena *arena)
{
    return arena->world->blocks;
}

/* The class of a size of at least 1, and into *bytes how large its blocks are. */
static uint32_t class_of(size_t size, size_t *bytes)
{
    if (size <= SMALL_BYTES_MAX) {
        size_t class = (size + BLOCK_ALIGNMENT - 1) / BLOCK_ALIGNMENT;
        *bytes = class * BLOCK_ALIGNMENT;
        return (uint32_t) class - 1;
    }
    uint32_t doubling = (uint32_t)(63 - __builtin_clzll(size - 1)); /* 2^doubling < size */
    size_t below = (size_t)1 << doubling;
    size_t step = below / STEPS;
    size_t steps = (size - below + step - 1) / step;
    *bytes = below + steps * step;
    return SMALL_CLASSES + STEPS * (doubling - SMALL_DOUBLINGS) + (uint32_t)steps - 1;
}

/* The reverse of class_of. */
static size_t bytes_of_class(uint32_t class)
{
    if (class < SMALL_CLASSES) {
        return ((size_t) class + 1) * BLOCK_ALIGNMENT;
    }
    size_t below = (size_t)1 << (SMALL_DOUBLINGS + (class - SMALL_CLASSES) / STEPS);
    return below + ((class - SMALL_CLASSES) % STEPS + 1) * (below / STEPS);
}

static void give_back(struct world *world, void *block, size_t size)
{
    size_t bytes;
    uint32_t class = class_of(size, &bytes);
    memcpy(block, &world->free_blocks[class], sizeof(void *));
    world->free_blocks[class] = block;
    world->used -= bytes;
    world->blocks--;
}

static __attribute__((noinline)) void *take_any(struct arena *arena, size_t size)
{
    struct world *world = arena->world;
    if (size > arena->bytes_max) {
        return NULL;
    }
    size_t bytes;
    uint32_t class = class_of(size, &bytes);
    if (world->used + bytes > arena->bytes_max) {
        return NULL;
    }
    void *block = world->free_blocks[class];
    if (block != NULL) {
        memcpy(&world->free_blocks[class], block, sizeof(void *));
    } else {
        size_t end = world->end + bytes;
        if (end > arena->end_max) {
            return NULL;
        }
        if (end > arena->mapped) {
            map(arena, (end + MAPPED_STEP_BYTES - 1) / MAPPED_STEP_BYTES * MAPPED_STEP_BYTES);
        }
        block = (uint8_t *)world + world->end;
        world->end = end;
    }
    world->used += bytes;
    world->blocks++;
    return block;
}

/* Short scripts take nothing but small blocks from the end of the world. */
static inline void *take(struct arena *arena, size_t size)
{
    struct world *world = arena->world;
    const size_t bytes = (size + BLOCK_ALIGNMENT - 1) / BLOCK_ALIGNMENT * BLOCK_ALIGNMENT;
    if (size > SMALL_BYTES_MAX || world->free_blocks[bytes / BLOCK_ALIGNMENT - 1] != NULL ||
        world->end + bytes > arena->mapped || world->used + bytes > arena->bytes_max) {
        return take_any(arena, size);
    }
    world->end += bytes;
    world->used += bytes;
    world->blocks++;
    return (uint8_t *)world + world->end - bytes;
}

static __attribute__((noinline)) void *resize(struct arena *arena, void *block, size_t old_size,
                                              size_t size)
{
    if (size == 0) {
        give_back(arena->world, block, old_size);
        return NULL;
    }
    size_t old_bytes;
    size_t bytes;
    if (class_of(old_size, &old_bytes) == class_of(size, &bytes)) {
        return block;
    }
    void *moved = take(arena, size);
    if (moved == NULL) {
        /* Lua counts on it that a block can always shrink. Its rest is lost until the next image is
         * restored. */
        return size < old_size ? block : NULL;
    }
    memcpy(moved, block, old_size < size ? old_size : size);
    give_back(arena->world, block, old_size);
    return moved;
}

void *arena_reallocate(void *context, void *block, size_t old_size, size_t size)
{
    if (block == NULL) {
        return size == 0 ? NULL : take(context, size);
    }
    return resize(context, block, old_size, size);
}

/* ---- Images ---- */

/* Empties the lists of free blocks. Returns for every BLOCK_ALIGNMENT bytes of the world whether
 * they were in one; the caller frees that. */
static bool *drop_free_blocks(struct world *world)
{
    bool *is_free = mem_alloc_zeroed(world->end / BLOCK_ALIGNMENT, sizeof(bool));
    for (uint32_t class = 0; class < CLASSES; class ++) {
        while (world->free_blocks[class] != NULL) {
            const uint8_t *block = world->free_blocks[class];
            memcpy(&world->free_blocks[class], block, sizeof(void *));
            memset(is_free + (block - (uint8_t *)world) / BLOCK_ALIGNMENT, true,
                   bytes_of_class(class) / BLOCK_ALIGNMENT);
        }
    }
    return is_free;
}

/* Appends the spans of a world to a buffer; returns how many bytes they have. */
static size_t find_spans(struct world *world, struct buf *spans)
{
    bool *is_free = drop_free_blocks(world);
    struct span span = {0, 0};
    size_t bytes = 0;
    for (uint32_t at = 0; at < world->end; at += BLOCK_ALIGNMENT) {
        const uint32_t line = at - at % LINE_BYTES;
        if (is_free[at / BLOCK_ALIGNMENT] || line < span.offset + span.size) {
            continue;
        }
        if (line - span.offset - span.size >= GAP_BYTES_MIN ||
            line - span.offset >= SPAN_BYTES_MAX) {
            buf_append(spans, &span, sizeof(span));
            bytes += span.size;
            span.offset = line;
        }
        span.size = line + LINE_BYTES - span.offset;
    }
    buf_append(spans, &span, sizeof(span));
    mem_free(is_free);
    return bytes + span.size;
}

struct arena_image *arena_save(struct arena *arena)
{
    struct buf found = {0};
    const size_t bytes = find_spans(arena->world, &found);
    const struct slice spans = buf_slice(&found);
    ASSERT(spans.bytes != NULL);
    const size_t size = sizeof(struct arena_image) + spans.size + LINE_BYTES + bytes;
    struct arena_image *image = mem_alloc(size);
    uint8_t *to = (uint8_t *)image + size - bytes;
    to -= (uintptr_t)to % LINE_BYTES;
    *image = (struct arena_image){arena->world->end, size, to, spans.size / sizeof(struct span)};
    memcpy(image->spans, spans.bytes, spans.size);
    buf_deinit(&found);
    for (size_t i = 0; i < image->spans_count; i++) {
        memcpy(to, (const uint8_t *)arena->world + image->spans[i].offset, image->spans[i].size);
        to += image->spans[i].size;
    }
    return image;
}

void arena_restore(struct arena *arena, const struct arena_image *image)
{
    size_t kept = image->end + MAPPED_STEP_BYTES;
    if (arena->mapped > kept + MAPPED_STEP_BYTES || arena->mapped < kept) {
        map(arena, (kept + MAPPED_STEP_BYTES - 1) / MAPPED_STEP_BYTES * MAPPED_STEP_BYTES);
    }
    const uint8_t *from = image->bytes;
    for (size_t i = 0; i < image->spans_count; i++) {
        memcpy((uint8_t *)arena->world + image->spans[i].offset, from, image->spans[i].size);
        from += image->spans[i].size;
    }
}

size_t arena_image_bytes(const struct arena_image *image)
{
    return image->size;
}

void arena_image_destroy(struct arena_image *image)
{
    mem_free(image);
}
