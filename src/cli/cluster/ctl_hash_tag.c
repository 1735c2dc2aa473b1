/* ctl_hash_tag.c -- see ctl_hash_tag.h. */
#include "cli/cluster/ctl_hash_tag.h"

#include <ctype.h>

#include "base/hash_slot.h"
#include "base/min_max.h"
#include "base/quote.h"

enum {
    SHOWN_BYTES = 56,
    TAG_BYTES_MAX = 48, /* so that a key is shown with its whole tag */
    WORD_BYTES_MIN = 3, /* fewer common letters are probably chance */
};

void ctl_hash_tag_quote_key(struct buf *out, struct slice key)
{
    quote_append(out, slice_of(key.bytes, (size_t)min_u64(key.size, SHOWN_BYTES)));
    if (key.size > SHOWN_BYTES) {
        buf_append_format(out, "...");
    }
}

static bool is_in(const char *set, uint8_t byte)
{
    return byte != 0 && strchr(set, byte) != NULL;
}

/* It ends before a brace, which a tag cannot contain, and before the wildcard of a pattern. */
static size_t measure_prefix(const struct slice *keys, size_t count)
{
    for (size_t size = 0; size < TAG_BYTES_MAX; size++) {
        for (size_t i = 0; i < count; i++) {
            if (size == keys[i].size || keys[i].bytes[size] != keys[0].bytes[size] ||
                is_in("{}*?[\\", keys[i].bytes[size])) {
                return size;
            }
        }
    }
    return TAG_BYTES_MAX;
}

/* Whether a part of every key ends here. */
static bool is_boundary(const struct slice *keys, size_t count, size_t at, const char *separators)
{
    for (size_t i = 0; i < count; i++) {
        if (at < keys[i].size && !is_in(separators, keys[i].bytes[at])) {
            return false;
        }
    }
    return true;
}

/* The size of the beginning of the keys that should become their tag; 0: there is none. */
static size_t measure_tag(const struct slice *keys, size_t count)
{
    /* The second kind also occurs within names, such as "my-queue". */
    static const char *const separators[] = {":/|", ":/|.-_#"};
    size_t size = measure_prefix(keys, count);
    for (size_t kind = 0; kind < sizeof(separators) / sizeof(separators[0]); kind++) {
        for (size_t at = size; at > 0; at--) {
            if (is_boundary(keys, count, at, separators[kind]) &&
                !is_in(separators[kind], keys[0].bytes[at - 1])) {
                return at;
            }
        }
    }
    while (size > 0 && isdigit(keys[0].bytes[size - 1])) {
        size--;
    }
    return size >= WORD_BYTES_MIN ? size : 0;
}

static void quote_tagged(struct buf *out, struct slice tag, struct slice rest)
{
    struct buf key = {0};
    buf_append_byte(&key, '{');
    buf_append_slice(&key, tag);
    buf_append_byte(&key, '}');
    buf_append_slice(&key, rest);
    ctl_hash_tag_quote_key(out, buf_slice(&key));
    buf_deinit(&key);
}

void ctl_hash_tag_advise(const struct slice *keys, size_t count, struct buf *out)
{
    for (size_t i = 0; i < count; i++) {
        struct slice tag = hash_slot_tag(keys[i]);
        if (tag.size < keys[i].size) {
            buf_append_format(out, "give all its keys the same hash tag, such as ");
            quote_tagged(out, tag, SLICE_LITERAL(""));
            return;
        }
    }
    size_t size = measure_tag(keys, count);
    if (size == 0) {
        buf_append_format(
            out,
            "its keys have no common prefix that can be a tag, so add the same hash tag to each");
        return;
    }
    buf_append_format(out, "make the common prefix a hash tag, as in ");
    quote_tagged(out, slice_of(keys[0].bytes, size),
                 slice_of(keys[0].bytes + size, keys[0].size - size));
}
