/* acl_patterns.c -- see acl_patterns.h. */
#include "command/acl/acl_patterns.h"

#include "base/glob.h"
#include "base/hash.h"
#include "base/mem.h"

/* How many bytes at the start and at the end of a pattern match only themselves. */
struct acl_ends {
    uint32_t prefix;
    uint32_t suffix;
};

void acl_patterns_clear(struct acl_patterns *patterns, bool is_all)
{
    mem_free(patterns->rows);
    mem_free(patterns->ends);
    buf_deinit(&patterns->texts);
    row_index_deinit(&patterns->by_text);
    row_index_deinit(&patterns->by_ends);
    row_index_deinit(&patterns->ends_index);
    *patterns = (struct acl_patterns){.is_all = is_all};
}

void acl_patterns_copy(struct acl_patterns *out, const struct acl_patterns *patterns)
{
    *out = (struct acl_patterns){.is_all = patterns->is_all};
    if (patterns->count == 0) {
        return;
    }
    out->count = patterns->count;
    out->capacity = patterns->capacity;
    out->rows = mem_alloc(out->capacity * sizeof(*out->rows));
    memcpy(out->rows, patterns->rows, out->count * sizeof(*out->rows));
    out->ends_capacity = patterns->ends_index.count;
    out->ends = (void *)mem_copy_bytes(patterns->ends, out->ends_capacity * sizeof(*out->ends));
    buf_append_slice(&out->texts, buf_slice(&patterns->texts));
    row_index_copy(&out->by_text, &patterns->by_text);
    row_index_copy(&out->by_ends, &patterns->by_ends);
    row_index_copy(&out->ends_index, &patterns->ends_index);
}

struct slice acl_patterns_text(const struct acl_patterns *patterns, uint32_t row)
{
    const struct acl_pattern *pattern = &patterns->rows[row];
    return pattern->size == 0
               ? SLICE_LITERAL("")
               : slice_of(buf_slice(&patterns->texts).bytes + pattern->offset, pattern->size);
}

static uint32_t find(const struct acl_patterns *patterns, struct slice text)
{
    row_index_for_each (row, &patterns->by_text, hash_bytes(0, text)) {
        if (slice_equals(acl_patterns_text(patterns, row), text)) {
            return row;
        }
    }
    return ROW_INDEX_NONE;
}

static bool is_special(uint8_t byte)
{
    return byte == '*' || byte == '?' || byte == '[' || byte == '\\';
}

static struct acl_ends ends_of(struct slice text)
{
    struct acl_ends ends = {0};
    while (ends.prefix < text.size && !is_special(text.bytes[ends.prefix])) {
        ends.prefix++;
    }
    /* A class may extend to the end of the pattern. */
    if (ends.prefix < text.size && memchr(text.bytes, '[', text.size) == NULL) {
        while (!is_special(text.bytes[text.size - 1 - ends.suffix])) {
            ends.suffix++;
        }
    }
    return ends;
}

static uint64_t hash_ends(struct slice text, struct acl_ends ends)
{
    uint64_t hash = hash_bytes(0, slice_of(text.bytes, ends.prefix));
    return ends.suffix == 0
               ? hash
               : hash_bytes(hash, slice_of(text.bytes + text.size - ends.suffix, ends.suffix));
}

static void note_ends(struct acl_patterns *patterns, struct acl_ends ends)
{
    uint64_t hash = hash_mix(ends.prefix, ends.suffix);
    row_index_for_each (i, &patterns->ends_index, hash) {
        if (patterns->ends[i].prefix == ends.prefix && patterns->ends[i].suffix == ends.suffix) {
            return;
        }
    }
    uint32_t count = patterns->ends_index.count;
    patterns->ends = mem_grow(patterns->ends, count, &patterns->ends_capacity, sizeof(ends));
    patterns->ends[count] = ends;
    row_index_add(&patterns->ends_index, hash);
}

void acl_patterns_add(struct acl_patterns *patterns, struct slice text, uint32_t rights)
{
    uint32_t row = find(patterns, text);
    if (row != ROW_INDEX_NONE) {
        patterns->rows[row].rights |= rights;
        return;
    }
    patterns->rows =
        mem_grow(patterns->rows, patterns->count, &patterns->capacity, sizeof(*patterns->rows));
    patterns->rows[patterns->count++] =
        (struct acl_pattern){buf_size(&patterns->texts), (uint32_t)text.size, rights};
    buf_append_slice(&patterns->texts, text);
    struct acl_ends ends = ends_of(text);
    note_ends(patterns, ends);
    row_index_add(&patterns->by_text, hash_bytes(0, text));
    row_index_add(&patterns->by_ends, hash_ends(text, ends));
}

bool acl_patterns_contain(const struct acl_patterns *patterns, struct slice text, uint32_t rights)
{
    uint32_t row = find(patterns, text);
    return patterns->is_all ||
           (row != ROW_INDEX_NONE && (patterns->rows[row].rights & rights) == rights);
}

/* Whether a pattern ends with a star that is neither escaped nor, possibly, inside a class. */
static bool is_open_ended(struct slice text)
{
    bool is_star = false;
    for (size_t i = 0; i < text.size; i += text.bytes[i] == '\\' ? 2 : 1) {
        if (text.bytes[i] == '[') {
            return false;
        }
        is_star = text.bytes[i] == '*';
    }
    return is_star;
}

static inline bool has_match(const struct acl_patterns *patterns, struct slice name,
                             uint32_t rights, bool is_prefix)
{
    for (uint32_t i = 0; i < patterns->ends_index.count; i++) {
        struct acl_ends ends = patterns->ends[i];
        if ((size_t)ends.prefix + ends.suffix > name.size) {
            continue;
        }
        row_index_for_each (row, &patterns->by_ends, hash_ends(name, ends)) {
            const struct slice text = acl_patterns_text(patterns, row);
            if ((patterns->rows[row].rights & rights) == rights &&
                (!is_prefix || is_open_ended(text)) && glob_matches(text, name, false)) {
                return true;
            }
        }
    }
    return patterns->is_all;
}

bool acl_patterns_match(const struct acl_patterns *patterns, struct slice name, uint32_t rights)
{
    return has_match(patterns, name, rights, false);
}

/* The final star of a pattern that matches the prefix also takes whatever follows the prefix. */
bool acl_patterns_cover(const struct acl_patterns *patterns, struct slice prefix, uint32_t rights)
{
    return acl_patterns_contain(patterns, SLICE_LITERAL("*"), rights) ||
           has_match(patterns, prefix, rights, true);
}
