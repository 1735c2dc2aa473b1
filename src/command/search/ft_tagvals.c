/* ft_tagvals.c -- FT.TAGVALS: ft_tagvals_form of search_run.h.
 *
 * Bytes of a part: the shard's tags as slices, in the order of their bytes.
 */
#include "command/search/search_run.h"

#include "base/bytes.h"
#include "base/mem.h"
#include "search/terms/term_tree.h"

enum { TAG_STEPS = 20, BYTES_A_STEP = 16, HEADER_BYTES_MAX = 16 };

static bool collect(struct search_run *run, struct buf *part)
{
    const struct slice name = run->arguments.items[0];
    const struct schema_field *field = schema_find_field(run->schema, name);
    if (field == NULL || field->type != FIELD_TAG) {
        return search_fail(run->error, "%s `%.*s`; FT.INFO shows the TAG fields of the index",
                           field == NULL ? "No such field" : "Not a tag field", SEARCH_SHOWN(name));
    }
    return search_run_list_tags(run, (uint32_t)(field - run->schema->fields), part);
}

/* A part, and the first of its tags that is not merged yet. */
struct tag_source {
    struct bytes_reader reader;
    struct slice tag;
    bool has_tag;
};

static bool advance(const struct search_parts *parts, struct tag_source *source)
{
    source->has_tag = bytes_left(&source->reader) > 0;
    if (source->has_tag) {
        source->tag = bytes_get_slice(&source->reader);
    }
    return source->reader.bad ? search_fail(parts->error, "ERR a shard has sent malformed tags")
                              : search_spend(parts->work, TAG_STEPS);
}

/* NULL: all parts are at their ends. */
static struct tag_source *find_lowest(const struct search_parts *parts, struct tag_source *sources)
{
    struct tag_source *lowest = NULL;
    for (uint32_t i = 0; i < parts->parts.count; i++) {
        search_charge(parts->work, 2);
        if (sources[i].has_tag &&
            (lowest == NULL || term_compare(sources[i].tag, lowest->tag, parts->work) < 0)) {
            lowest = &sources[i];
        }
    }
    return lowest;
}

static bool put_tag(const struct search_parts *parts, struct slice tag)
{
    if (!search_reserve(parts->work, HEADER_BYTES_MAX + tag.size)) {
        return false;
    }
    reply_bulk(parts->reply, tag);
    return search_spend(parts->work, tag.size / BYTES_A_STEP);
}

/* Counts the distinct tags of all parts, and may add them to the reply. */
static bool merge(const struct search_parts *parts, bool replies, uint64_t *count)
{
    struct tag_source *sources = mem_alloc_zeroed(parts->parts.count, sizeof(*sources));
    bool is_good = true;
    for (uint32_t i = 0; is_good && i < parts->parts.count; i++) {
        sources[i].reader = bytes_reader_of(parts->parts.items[i]);
        is_good = advance(parts, &sources[i]);
    }
    struct slice last = slice_of(NULL, 0);
    *count = 0;
    for (struct tag_source *next; is_good && (next = find_lowest(parts, sources)) != NULL;) {
        if (*count == 0 || term_compare(next->tag, last, parts->work) != 0) {
            last = next->tag;
            ++*count;
            is_good = !replies || put_tag(parts, last);
        }
        is_good = is_good && advance(parts, next);
    }
    mem_free(sources);
    return is_good;
}

static bool finish(const struct search_parts *parts)
{
    uint64_t count;
    if (!merge(parts, false, &count)) {
        return false;
    }
    reply_set(parts->reply, count);
    return merge(parts, true, &count);
}

const struct search_form ft_tagvals_form = {collect, finish};
