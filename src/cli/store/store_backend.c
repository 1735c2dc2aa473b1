/* store_backend.c -- see store_backend.h. */
#include "cli/store/store_backend.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/mem.h"
#include "base/quote.h"
#include "cli/store/store_text.h"

enum store_outcome store_fail(struct store_status *status, enum store_outcome outcome,
                              const char *format, ...)
{
    char text[STORE_ERROR_BYTES];
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(text, sizeof(text), format, arguments);
    va_end(arguments);
    (void)quote_line(slice_of_string(text), status->error, sizeof(status->error));
    return outcome;
}

bool store_is_valid_name(const char *name, bool is_folder)
{
    while (*name != '\0') {
        size_t size = strspn(name, STORE_ALPHANUMERIC "-_.");
        if (size <= 2 && strspn(name, ".") == size) {
            return false;
        }
        if (name[size] != '/') {
            return name[size] == '\0' && !is_folder;
        }
        name += size + 1;
    }
    return is_folder;
}

void store_children_add(struct store_children *children, const char *name, uint64_t size)
{
    children->items =
        mem_grow(children->items, children->count, &children->capacity, sizeof(*children->items));
    children->items[children->count++] = (struct store_child){mem_copy_string(name), size};
}

static int compare_names(const void *a, const void *b)
{
    return strcmp(((const struct store_child *)a)->name, ((const struct store_child *)b)->name);
}

void store_children_sort(struct store_children *children)
{
    if (children->count > 1) {
        qsort(children->items, children->count, sizeof(*children->items), compare_names);
    }
}

void store_children_truncate(struct store_children *children, uint32_t count)
{
    while (children->count > count) {
        mem_free(children->items[--children->count].name);
    }
    if (count == 0) {
        mem_free(children->items);
        *children = (struct store_children){0};
    }
}

bool store_outlasts(const struct store_status *status, struct store_outage *outage)
{
    outage->error = status->error;
    const bool repeats = status->on_outage != NULL && !store_is_stopping(status) &&
                         status->on_outage(status->outage_context, outage);
    outage->count++;
    return repeats;
}
