/* json_repeats.c -- see json_repeats.h. The parser packs equal names as equal bytes. */
#include "kv/json/json_repeats.h"

#include <stdlib.h>

#include "base/hash.h"
#include "base/mem.h"
#include "kv/json/json_layout.h"
#include "kv/json/json_pack.h"

bool json_names_may_repeat(struct slice members, uint32_t count)
{
    const size_t mask = SIZE_MAX >> __builtin_clzll(2 * (uint64_t)count + 1);
    uint32_t *table = mem_alloc_zeroed(mask + 1, sizeof(*table));
    uint64_t probes_left = 4 * (uint64_t)count + 64; /* only crafted collisions need more */
    for (uint32_t i = 0; i < count && probes_left > 0; i++) {
        const uint64_t hash = hash_bytes(0, slice_of(members.bytes, json_value_size(members)));
        const uint32_t mark = (uint32_t)(hash >> 32) | 1;
        size_t slot = hash & mask;
        for (; table[slot] != 0 && probes_left > 0; slot = (slot + 1) & mask) {
            probes_left = table[slot] == mark ? 0 : probes_left - 1;
        }
        table[slot] = mark;
        members = json_after(members, json_member_size(members));
    }
    mem_free(table);
    return probes_left == 0;
}

struct member {
    const uint8_t *name;
    const uint8_t *value;
    uint32_t name_size;
    uint32_t value_size;
};

static int compare_names(const struct member *a, const struct member *b)
{
    return slice_compare(slice_of(a->name, a->name_size), slice_of(b->name, b->name_size));
}

static int by_position(const void *left, const void *right)
{
    const struct member *a = left;
    const struct member *b = right;
    return (a->name > b->name) - (a->name < b->name);
}

static int by_name(const void *left, const void *right)
{
    const int order = compare_names(left, right);
    return order != 0 ? order : by_position(left, right);
}

/* Merges the members of each name, and returns how many remain. */
static uint32_t merge(struct member *members, uint32_t count)
{
    qsort(members, count, sizeof(*members), by_name);
    uint32_t kept = 1;
    for (uint32_t i = 1; i < count; i++) {
        if (compare_names(&members[kept - 1], &members[i]) != 0) {
            members[kept++] = members[i];
        }
        members[kept - 1].value = members[i].value;
        members[kept - 1].value_size = members[i].value_size;
    }
    qsort(members, kept, sizeof(*members), by_position);
    return kept;
}

static void put_members(struct slice run, struct buf *out)
{
    struct member *members = NULL;
    uint32_t count = 0;
    uint32_t capacity = 0;
    for (uint32_t size; (size = json_member_size(run)) > 0; run = json_after(run, size)) {
        /* Merging early keeps the list short if a few names repeat millions of times. */
        if (count == capacity && count > 0 && (count = merge(members, count)) > capacity / 2) {
            members = mem_grow(members, capacity, &capacity, sizeof(*members));
        }
        members = mem_grow(members, count, &capacity, sizeof(*members));
        const uint32_t name = json_value_size(run);
        members[count++] = (struct member){run.bytes, run.bytes + name, name, size - name};
    }
    count = count > 1 ? merge(members, count) : count;
    for (uint32_t i = 0; i < count; i++) {
        buf_append(out, members[i].name, members[i].name_size);
        json_remove_repeats(slice_of(members[i].value, members[i].value_size), out);
    }
    mem_free(members);
}

void json_remove_repeats(struct slice value, struct buf *out)
{
    if (value.bytes[0] < JSON_TAG_ARRAY) {
        buf_append_slice(out, value);
        return;
    }
    const bool is_object = json_tag_is_object(value.bytes[0]);
    const size_t mark = json_pack_begin(out, is_object ? JSON_KIND_OBJECT : JSON_KIND_ARRAY);
    struct slice run = json_content(value);
    if (is_object) {
        put_members(run, out);
    } else {
        for (uint32_t size; (size = json_value_size(run)) > 0; run = json_after(run, size)) {
            json_remove_repeats(slice_of(run.bytes, size), out);
        }
    }
    json_pack_end(out, mark);
}
