/* search_memory.c -- see search_memory.h. */
#include "search/search_memory.h"

#include "base/mem.h"
#include "base/min_max.h"

enum { FREES_AT_ONCE = 256, CHECKED_BLOCKS_MIN = 32, CHECK_STEPS = 20 };

struct kept_block {
    struct kept_block *next;
    void *block;
    size_t size;
    uint64_t stamp;
};

struct search_version {
    struct search_version *older;
    uint64_t time;
    struct kept_block *blocks; /* that neither the index nor a newer version has */
};

/* glibc merges small free blocks only when a large one is requested, and then all of them: after a
 * million documents were removed, that would take 100 ms. */
static void merge_free_blocks(void)
{
    enum { LARGE_BYTES = 4096 };
    void *volatile block = mem_alloc(LARGE_BYTES);
    mem_free(block);
}

static size_t heap_bytes(size_t size)
{
    return size == 0 ? 0 : mem_heap_bytes(size + SEARCH_STAMP_BYTES);
}

/* ---- Versions ---- */

struct search_version *search_history_keep(struct search_history *history)
{
    struct search_version *version = mem_alloc(sizeof(*version));
    *version = (struct search_version){.older = history->newest, .time = history->now};
    history->newest = version;
    history->shared_before = ++history->now;
    return version;
}

void search_history_drop(struct search_history *history, struct search_version *version)
{
    struct search_version **link = &history->newest;
    while (*link != version) {
        link = &(*link)->older;
    }
    *link = version->older;
    history->shared_before = history->newest == NULL ? 0 : history->newest->time + 1;
    version->older = history->dropped;
    history->dropped = version;
}

static void keep_block(struct search_history *history, void *block, size_t size)
{
    struct kept_block *kept = mem_alloc(sizeof(*kept));
    *kept = (struct kept_block){.next = history->newest->blocks, .block = block, .size = size};
    memcpy(&kept->stamp, (uint8_t *)block + size, sizeof(kept->stamp));
    history->newest->blocks = kept;
    history->bytes += heap_bytes(size) + mem_heap_bytes(sizeof(*kept));
    history->kept_lately++;
}

/* Passes a block of a dropped version to the next older one, or frees it if it is younger. */
static void pass_on(struct search_history *history, struct search_version *dropped)
{
    struct kept_block *kept = dropped->blocks;
    dropped->blocks = kept->next;
    struct search_version *heir = history->newest;
    while (heir != NULL && heir->time > dropped->time) {
        heir = heir->older;
    }
    if (heir != NULL && kept->stamp <= heir->time) {
        kept->next = heir->blocks;
        heir->blocks = kept;
        return;
    }
    history->bytes -= heap_bytes(kept->size) + mem_heap_bytes(sizeof(*kept));
    mem_free(kept->block);
    mem_free(kept);
}

/* It outpaces the changes, however many blocks each of them replaces. */
bool search_history_free_some(struct search_history *history, struct search_work *work)
{
    const uint64_t count = CHECKED_BLOCKS_MIN + 2 * history->kept_lately;
    history->kept_lately = 0;
    for (uint64_t i = 0; i < count && history->dropped != NULL; i++) {
        struct search_version *dropped = history->dropped;
        if (dropped->blocks != NULL) {
            pass_on(history, dropped);
        } else {
            history->dropped = dropped->older;
            mem_free(dropped);
            merge_free_blocks();
        }
        search_charge(work, CHECK_STEPS);
    }
    return history->dropped != NULL;
}

/* ---- Blocks ---- */

void *search_resize(struct search_memory *memory, void *block, size_t size, size_t new_size)
{
    const size_t stamped_size = new_size + SEARCH_STAMP_BYTES;
    uint8_t *resized = NULL;
    memory->bytes += heap_bytes(new_size) - heap_bytes(size);
    if (search_is_shared(memory, block, size)) {
        keep_block(memory->history, block, size);
        if (new_size > 0) {
            resized = memcpy(mem_alloc(stamped_size), block, min_u64(size, new_size));
        }
    } else if (new_size == 0) {
        mem_free(block);
        if (++memory->frees % FREES_AT_ONCE == 0) {
            merge_free_blocks();
        }
    } else {
        resized = new_size > size && size > 0
                      ? mem_extend(block, size + SEARCH_STAMP_BYTES, stamped_size)
                      : mem_realloc(block, stamped_size);
    }
    if (resized != NULL) {
        const uint64_t stamp = memory->history == NULL ? 0 : memory->history->now;
        memcpy(resized + new_size, &stamp, sizeof(stamp));
    }
    return resized;
}

void *search_fit(struct search_memory *memory, void *items, uint32_t *capacity, uint32_t count,
                 size_t item_bytes)
{
    enum { GROWTH_BYTES_MAX = 1024 * 1024 }; /* so that zeroing never takes long */
    if (count <= *capacity) {
        return items;
    }
    const uint64_t spare = min_u64(count / 4 + 3, GROWTH_BYTES_MAX / item_bytes);
    const size_t size = *capacity * item_bytes;
    *capacity = (uint32_t)min_u64(count + spare, UINT32_MAX);
    uint8_t *grown = search_resize(memory, items, size, *capacity * item_bytes);
    memset(grown + size, 0, *capacity * item_bytes - size);
    return grown;
}
