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

void store_children_add(struct store_children *children, const char *name)
{
    children->names =
        mem_grow(children->names, children->count, &children->capacity, sizeof(char *));
    children->names[children->count++] = mem_copy_string(name);
}

static int compare_names(const void *a, const void *b)
{
    return strcmp(*(char *const *)a, *(char *const *)b);
}

void store_children_sort(struct store_children *children)
{
    if (children->count > 1) {
        qsort(children->names, children->count, sizeof(char *), compare_names);
    }
}

void store_children_truncate(struct store_children *children, uint32_t count)
{
    while (children->count > count) {
        mem_free(children->names[--children->count]);
    }
    if (count == 0) {
        mem_free(children->names);
        *children = (struct store_children){0};
    }
}
