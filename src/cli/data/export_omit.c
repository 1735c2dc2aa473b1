/* export_omit.c -- see export_omit.h. */
#include "cli/data/export_omit.h"

#include <inttypes.h>
#include <string.h>

#include "base/buf.h"

#define INDEXES VALUE_TYPE_COUNT

_Static_assert(VALUE_TYPE_COUNT == VALUE_TYPE_SUGGESTIONS + 1, "does the new type need a module?");

static const struct kind {
    const char *name;
    const char *group; /* a second name that it shares with others */
    enum value_type type;
    const char *one;
    const char *many;
} kinds[] = {
    {"indexes", NULL, INDEXES, "search index", "search indexes"},
    {"json", NULL, VALUE_TYPE_JSON, "JSON document", "JSON documents"},
    {"bloom", "sketches", VALUE_TYPE_BLOOM, "Bloom filter", "Bloom filters"},
    {"cuckoo", "sketches", VALUE_TYPE_CUCKOO, "cuckoo filter", "cuckoo filters"},
    {"cms", "sketches", VALUE_TYPE_CMS, "count-min sketch", "count-min sketches"},
    {"topk", "sketches", VALUE_TYPE_TOP_K, "top-k list", "top-k lists"},
    {"tdigest", "sketches", VALUE_TYPE_T_DIGEST, "t-digest", "t-digests"},
    {"suggestions", NULL, VALUE_TYPE_SUGGESTIONS, "list of suggestions", "lists of suggestions"},
};

enum { KINDS = sizeof(kinds) / sizeof(kinds[0]) };

static bool is_named(const struct kind *kind, struct slice name)
{
    return slice_equals(name, SLICE_LITERAL("modules")) ||
           slice_equals(name, slice_of_string(kind->name)) ||
           (kind->group != NULL && slice_equals(name, slice_of_string(kind->group)));
}

static bool add_name(struct slice name, struct export_omit *omit)
{
    bool is_known = false;
    for (const struct kind *kind = kinds; kind < kinds + KINDS; kind++) {
        if (is_named(kind, name)) {
            is_known = true;
            omit->has_indexes |= kind->type == INDEXES;
            omit->types |= kind->type == INDEXES ? 0 : 1u << kind->type;
        }
    }
    return is_known;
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
    for (const struct kind *kind = kinds; kind < kinds + KINDS; kind++) {
        const bool is_type = kind->type != INDEXES;
        const uint64_t count = is_type ? found->keys_counts[kind->type] : found->indexes_count;
        const bool is_omitted = is_type ? (omit->types >> kind->type & 1) != 0 : omit->has_indexes;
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
