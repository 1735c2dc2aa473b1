/* chunk_index.c -- see chunk_index.h. */
#include "command/series/chunk_index.h"

#include "base/bytes.h"
#include "base/min_max.h"

enum {
    ROOT_BLOCK = 1,
    ROOT_HEADER_BYTES = 13,
    PAGE_NUMBER_BYTES = 4,
    PAGES_MAX = (BLOCK_BYTES_MAX - ROOT_HEADER_BYTES) / PAGE_NUMBER_BYTES,
    ENTRY_BYTES = 24,
    PAGE_ENTRIES_MAX = 512,
};

struct index_page {
    const uint8_t *entries;
    uint32_t count;
    uint32_t number;
};

/* An entry of a page, or the end of the last page. */
struct index_spot {
    uint32_t page;
    uint32_t entry;
};

static uint32_t count_pages(const struct container *container)
{
    return (uint32_t)minus_u64(blocks_get(container, ROOT_BLOCK).size, ROOT_HEADER_BYTES) /
           PAGE_NUMBER_BYTES;
}

static struct block_range page_number_range(uint32_t position, uint32_t size)
{
    return (struct block_range){ROOT_BLOCK, ROOT_HEADER_BYTES + position * PAGE_NUMBER_BYTES, size};
}

static struct index_page page_at(const struct container *container, uint32_t position)
{
    if (position >= count_pages(container)) {
        return (struct index_page){0};
    }
    const uint32_t number = bytes_read_u32(blocks_get(container, ROOT_BLOCK).bytes +
                                           page_number_range(position, 0).offset);
    const struct slice bytes = blocks_get(container, number);
    const size_t count = bytes.size / ENTRY_BYTES;
    return number <= ROOT_BLOCK || bytes.size % ENTRY_BYTES != 1 || count > PAGE_ENTRIES_MAX ||
                   bytes.bytes == NULL || bytes.bytes[0] != 0
               ? (struct index_page){0}
               : (struct index_page){bytes.bytes + 1, (uint32_t)count, number};
}

static int64_t last_time_at(const struct index_page *page, uint32_t position)
{
    return (int64_t)bytes_read_u64(page->entries + (size_t)position * ENTRY_BYTES + 8);
}

/* Finds the first entry that ends at this time or later, and the end of the entry before it. */
static struct index_spot find_spot(const struct container *container, int64_t time,
                                   int64_t *previous_time)
{
    struct index_spot spot = {0};
    *previous_time = -1;
    for (uint32_t end = (uint32_t)minus_u64(count_pages(container), 1); spot.page < end;) {
        const uint32_t middle = (spot.page + end) / 2;
        const struct index_page page = page_at(container, middle);
        if (page.count > 0 && last_time_at(&page, page.count - 1) < time) {
            *previous_time = last_time_at(&page, page.count - 1);
            spot.page = middle + 1;
        } else {
            end = middle;
        }
    }
    const struct index_page page = page_at(container, spot.page);
    for (uint32_t end = page.count; spot.entry < end;) {
        const uint32_t middle = (spot.entry + end) / 2;
        if (last_time_at(&page, middle) < time) {
            *previous_time = last_time_at(&page, middle);
            spot.entry = middle + 1;
        } else {
            end = middle;
        }
    }
    return spot;
}

struct chunk_place chunk_index_find(const struct container *container, int64_t time)
{
    int64_t previous_time;
    const struct index_spot spot = find_spot(container, time, &previous_time);
    const struct index_page page = page_at(container, spot.page);
    struct chunk_place place = {.owned_from = previous_time < 0 ? 0 : previous_time + 1};
    if (spot.entry < page.count) {
        const uint8_t *at = page.entries + (size_t)spot.entry * ENTRY_BYTES;
        const struct chunk_entry entry = {(int64_t)bytes_read_u64(at),
                                          last_time_at(&page, spot.entry), bytes_read_u32(at + 16),
                                          bytes_read_u32(at + 20)};
        if (entry.number > ROOT_BLOCK && entry.number < BLOCK_NUMBERS) {
            place.entry = entry;
        }
    }
    return place;
}

struct chunk_totals chunk_index_totals(const struct container *container)
{
    const uint8_t *root = blocks_get(container, ROOT_BLOCK).bytes;
    return count_pages(container) == 0
               ? (struct chunk_totals){0}
               : (struct chunk_totals){bytes_read_u64(root + 1), bytes_read_u32(root + 9)};
}

bool chunk_index_has_room(const struct container *container)
{
    enum { SPARE_PAGES = 16 };
    return count_pages(container) + SPARE_PAGES <= PAGES_MAX;
}

/* ---- Changes ---- */

static void add_to_totals(struct container *container, int64_t samples, int32_t chunks)
{
    const struct chunk_totals totals = chunk_index_totals(container);
    const size_t size = min_u64(blocks_get(container, ROOT_BLOCK).size, ROOT_HEADER_BYTES);
    uint8_t header[ROOT_HEADER_BYTES] = {0};
    bytes_set_u64(header + 1, totals.samples + (uint64_t)samples);
    bytes_set_u32(header + 9, totals.chunks + (uint32_t)chunks);
    blocks_splice(container, (struct block_range){ROOT_BLOCK, 0, (uint32_t)size},
                  slice_of(header, sizeof(header)));
}

/* Inserts a page with these entries. If there are none, the caller has to add one. */
static void add_page(struct container *container, uint32_t position, struct slice entries)
{
    const uint32_t number = blocks_find_unused(container);
    uint8_t bytes[PAGE_NUMBER_BYTES];
    bytes_set_u32(bytes, number);
    blocks_splice(container, page_number_range(position, 0), slice_of(bytes, sizeof(bytes)));
    blocks_put(container, number, slice_of(blocks_zeros, 1));
    blocks_splice(container, (struct block_range){number, 1, 0}, entries);
}

static struct block_range entries_range(const struct index_page *page, uint32_t first, uint32_t end)
{
    return (struct block_range){page->number, 1 + first * ENTRY_BYTES, (end - first) * ENTRY_BYTES};
}

/* A full page is halved. At its end a new page begins instead, so that appends fill their pages. */
static struct index_spot make_room(struct container *container, struct index_spot spot)
{
    const struct index_page page = page_at(container, spot.page);
    if (page.number == 0) {
        add_page(container, spot.page, slice_of(NULL, 0));
    } else if (page.count == PAGE_ENTRIES_MAX) {
        const uint32_t kept = spot.entry == page.count ? page.count : page.count / 2;
        const struct block_range moved = entries_range(&page, kept, page.count);
        add_page(container, spot.page + 1, slice_of(page.entries - 1 + moved.offset, moved.size));
        blocks_splice(container, moved, slice_of(NULL, 0));
        if (spot.entry >= kept) {
            return (struct index_spot){spot.page + 1, spot.entry - kept};
        }
    }
    return spot;
}

uint32_t chunk_index_add(struct container *container, struct chunk_entry entry)
{
    int64_t previous_time;
    add_to_totals(container, entry.count, 1);
    const struct index_spot spot =
        make_room(container, find_spot(container, entry.last_time, &previous_time));
    const struct index_page page = page_at(container, spot.page);
    const uint32_t number = blocks_find_unused(container);
    uint8_t bytes[ENTRY_BYTES];
    bytes_set_u64(bytes, (uint64_t)entry.first_time);
    bytes_set_u64(bytes + 8, (uint64_t)entry.last_time);
    bytes_set_u32(bytes + 16, number);
    bytes_set_u32(bytes + 20, entry.count);
    blocks_splice(container, entries_range(&page, spot.entry, spot.entry),
                  slice_of(bytes, sizeof(bytes)));
    return number;
}

void chunk_index_remove(struct container *container, const struct chunk_entry *entry)
{
    int64_t previous_time;
    const struct index_spot spot = find_spot(container, entry->last_time, &previous_time);
    const struct index_page page = page_at(container, spot.page);
    if (spot.entry >= page.count) {
        return;
    }
    add_to_totals(container, -(int64_t)entry->count, -1);
    if (page.count > 1) {
        blocks_splice(container, entries_range(&page, spot.entry, spot.entry + 1),
                      slice_of(NULL, 0));
        return;
    }
    blocks_put(container, page.number, slice_of(NULL, 0));
    if (count_pages(container) > 1) {
        blocks_splice(container, page_number_range(spot.page, PAGE_NUMBER_BYTES),
                      slice_of(NULL, 0));
    } else {
        blocks_put(container, ROOT_BLOCK, slice_of(NULL, 0));
    }
}
