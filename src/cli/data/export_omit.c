/* export_omit.c -- see export_omit.h. */
#include "cli/data/export_omit.h"

#include <inttypes.h>
#include <string.h>

#include "command/module_types.h"

/* The kinds of data that need a module are the search indexes, and then the types of modules. */
enum { INDEXES = VALUE_TYPE_FIRST_OF_MODULES - 1 };

static const struct module_type *kind_at(uint32_t at)
{
    static const struct module_type indexes = {
        .name = "indexes", .one = "search index", .many = "search indexes"};
    return at == INDEXES ? &indexes : module_type_of(at);
}

static bool is_named(const struct module_type *kind, struct slice name)
{
    return slice_equals(name, SLICE_LITERAL("modules")) ||
           slice_equals(name, slice_of_string(kind->name)) ||
           (kind->family != NULL && slice_equals(name, slice_of_string(kind->family)));
}

static bool add_name(struct slice name, struct export_omit *omit)
{
    bool is_known = false;
    for (uint32_t at = INDEXES; at < VALUE_TYPE_COUNT; at++) {
        if (is_named(kind_at(at), name)) {
            is_known = true;
            omit->has_indexes |= at == INDEXES;
            omit->types |= at == INDEXES ? 0 : 1u << at;
        }
    }
    return is_known;
}

void export_omit_list_names(struct buf *out)
{
    buf_append_format(out, "%s", kind_at(INDEXES)->name);
    for (uint32_t at = INDEXES + 1; at < VALUE_TYPE_COUNT; at++) {
        const char *family = kind_at(at)->family;
        if (family != NULL && !is_named(kind_at(at - 1), slice_of_string(family))) {
            buf_append_format(out, ", %s", family);
        }
        buf_append_format(out, ", %s", kind_at(at)->name);
    }
}

bool export_omit_parse(const char *list, struct export_omit *out)
{
    *out = (struct export_omit){.types = 0};
    for (;;) {
        const size_t size = strcspn(list, ",");
        if (!add_name(slice_of(list, size), out)) {
            return false;
        }
        if (list[size] == '\0') {
            return true;
        }
        list += size + 1;
    }
}

void export_omit_report(const struct export_omit *omit, const struct export_found *found, FILE *to)
{
    struct buf omitted = {0};
    struct buf kept = {0};
    struct buf names = {0};
    for (uint32_t at = INDEXES; at < VALUE_TYPE_COUNT; at++) {
        const struct module_type *kind = kind_at(at);
        const uint64_t count = at != INDEXES ? found->keys_counts[at] : found->indexes_count;
        const bool is_omitted = at != INDEXES ? (omit->types >> at & 1) != 0 : omit->has_indexes;
        struct buf *list = is_omitted ? &omitted : &kept;
        if (count > 0) {
            buf_append_format(list, "%s%" PRIu64 " %s", buf_size(list) == 0 ? "" : ", ", count,
                              count == 1 ? kind->one : kind->many);
            buf_append_format(&names, "%s%s", buf_size(&names) == 0 ? "" : ",", kind->name);
        }
    }
    if (buf_size(&omitted) > 0) {
        (void)fprintf(to, "Left out: %.*s.\n", (int)buf_size(&omitted),
                      (const char *)buf_slice(&omitted).bytes);
    } else if (omit->has_indexes || omit->types != 0) {
        (void)fprintf(to, "Left out: nothing, because the data has none of what --omit names.\n");
    }
    if (buf_size(&kept) > 0) {
        (void)fprintf(to,
                      "The file has %.*s, so it needs Redis Stack 7.4 or Redis 8. For a server "
                      "without modules, use --omit %.*s.\n",
                      (int)buf_size(&kept), (const char *)buf_slice(&kept).bytes,
                      (int)buf_size(&names), (const char *)buf_slice(&names).bytes);
    }
    buf_deinit(&names);
    buf_deinit(&kept);
    buf_deinit(&omitted);
}
