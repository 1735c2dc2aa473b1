/* paged_array.c -- see paged_array.h. */
#include "base/paged_array.h"

#include <string.h>

#include "base/assert.h"
#include "base/cell.h"

/* The array does not shrink below this. */
enum { CAPACITY_MIN = 4 };

static uint32_t pages_count(const struct paged_array *array)
{
    return array->capacity / PAGED_ARRAY_PAGE_ITEMS;
}

/* The table of two or more pages has room for a power of two of them. */
static size_t table_bytes(uint32_t pages)
{
    return sizeof(uint8_t *) << (32 - __builtin_clz(pages - 1));
}

static void resize_table(struct paged_array *array, uint32_t pages, uint32_t new_pages)
{
    if (table_bytes(pages) != table_bytes(new_pages)) {
        array->pages = cell_resize(array->pages, table_bytes(pages), table_bytes(new_pages));
    }
}

static void free_page(uint8_t *page, size_t item_bytes)
{
    cell_free(page, PAGED_ARRAY_PAGE_ITEMS * item_bytes);
}

static void resize_only(struct paged_array *array, uint32_t capacity, size_t item_bytes)
{
    array->only = array->capacity == 0 ? cell_alloc(capacity * item_bytes)
                                       : cell_resize(array->only, array->capacity * item_bytes,
                                                     capacity * item_bytes);
    array->capacity = capacity;
}

static void add_page(struct paged_array *array, size_t item_bytes)
{
    uint32_t count = pages_count(array);
    ASSERT(count < UINT32_MAX / PAGED_ARRAY_PAGE_ITEMS);
    if (count == 1) {
        uint8_t *first = array->only;
        array->pages = cell_alloc(table_bytes(2));
        array->pages[0] = first;
    } else {
        resize_table(array, count, count + 1);
    }
    array->pages[count] = cell_alloc(PAGED_ARRAY_PAGE_ITEMS * item_bytes);
    array->capacity += PAGED_ARRAY_PAGE_ITEMS;
}

/* Takes one of several pages out. */
static void remove_page(struct paged_array *array, uint32_t page, size_t item_bytes)
{
    array->capacity -= PAGED_ARRAY_PAGE_ITEMS;
    uint32_t count = pages_count(array);
    free_page(array->pages[page], item_bytes);
    memmove(array->pages + page, array->pages + page + 1, (count - page) * sizeof(*array->pages));
    if (count == 1) {
        uint8_t *last = array->pages[0];
        cell_free(array->pages, table_bytes(2));
        array->only = last;
    } else {
        resize_table(array, count + 1, count);
    }
}

void paged_array_fit(struct paged_array *array, uint32_t count, size_t item_bytes)
{
    uint32_t capacity = array->capacity;
    if (count > capacity && capacity >= PAGED_ARRAY_PAGE_ITEMS) {
        add_page(array, item_bytes);
    } else if (count > capacity) {
        resize_only(array, capacity == 0 ? 1 : capacity * 2, item_bytes);
    } else if (capacity > PAGED_ARRAY_PAGE_ITEMS) {
        /* Half a page stays, so that the next item to come needs no new one. */
        while (array->capacity - count > PAGED_ARRAY_PAGE_ITEMS + PAGED_ARRAY_PAGE_ITEMS / 2) {
            remove_page(array, pages_count(array) - 1, item_bytes);
        }
    } else if (capacity > CAPACITY_MIN && count < capacity / 4) {
        resize_only(array, capacity / 2, item_bytes);
    }
}

void paged_array_remove_first_page(struct paged_array *array, size_t item_bytes)
{
    ASSERT(array->capacity > PAGED_ARRAY_PAGE_ITEMS);
    remove_page(array, 0, item_bytes);
}

void paged_array_compact(struct paged_array *array, uint32_t position, size_t item_bytes)
{
    ASSERT(position < array->capacity);
    if (array->capacity <= PAGED_ARRAY_PAGE_ITEMS) {
        array->only = cell_compact(array->only, array->capacity * item_bytes);
        return;
    }
    uint32_t page = position / PAGED_ARRAY_PAGE_ITEMS;
    if (page == 0) {
        array->pages = cell_compact(array->pages, table_bytes(pages_count(array)));
    }
    array->pages[page] = cell_compact(array->pages[page], PAGED_ARRAY_PAGE_ITEMS * item_bytes);
}

void paged_array_free(struct paged_array *array, size_t item_bytes)
{
    if (array->capacity > PAGED_ARRAY_PAGE_ITEMS) {
        for (uint32_t i = 0; i < pages_count(array); i++) {
            free_page(array->pages[i], item_bytes);
        }
        cell_free(array->pages, table_bytes(pages_count(array)));
    } else if (array->capacity > 0) {
        cell_free(array->only, array->capacity * item_bytes);
    }
    *array = (struct paged_array){.only = NULL};
}
