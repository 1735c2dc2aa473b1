/* json_repeats.c -- see json_repeats.h. The parser packs equal names as equal bytes. */
#include "kv/json/json_repeats.h"

#include "base/hash.h"
#include "base/mem.h"
#include "base/pause.h"
#include "base/row_index.h"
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
        pause_after(PAUSE_ELEMENT_BYTES);
        members = json_after(members, json_member_size(members));
    }
    mem_free(table);
    return probes_left == 0;
}

struct member {
    const uint8_t *name; /* the value follows it */
    uint32_t name_size;
    uint32_t value_size;
};

static void put_value(struct slice value, uint64_t seed, struct buf *out);

static struct member *find_member(struct member *members, const struct row_index *index,
                                  struct slice name, uint64_t hash)
{
    row_index_for_each (row, index, hash) {
        if (slice_equals(slice_of(members[row].name, members[row].name_size), name)) {
            return &members[row];
        }
    }
    return NULL;
}

static void put_members(struct slice run, uint64_t seed, struct buf *out)
{
    struct row_index index = {0};
    struct member *members = NULL;
    uint32_t capacity = 0;
    for (uint32_t size; (size = json_member_size(run)) > 0; run = json_after(run, size)) {
        const uint32_t name_size = json_value_size(run);
        const struct slice name = slice_of(run.bytes, name_size);
        const uint64_t hash = hash_bytes(seed, name);
        struct member *member = find_member(members, &index, name, hash);
        if (member == NULL) {
            members = mem_grow(members, index.count, &capacity, sizeof(*members));
            member = &members[index.count];
            row_index_add(&index, hash);
        }
        pause_after(PAUSE_ELEMENT_BYTES);
        *member = (struct member){run.bytes, name_size, size - name_size};
    }
    for (uint32_t i = 0; i < index.count; i++) {
        const struct member *member = &members[i];
        buf_append(out, member->name, member->name_size);
        put_value(slice_of(member->name + member->name_size, member->value_size), seed, out);
    }
    row_index_deinit(&index);
    mem_free(members);
}

static void put_value(struct slice value, uint64_t seed, struct buf *out)
{
    if (value.bytes[0] < JSON_TAG_ARRAY) {
        pause_after(PAUSE_NUMBER_BYTES);
        pause_append(out, value);
        return;
    }
    const bool is_object = json_tag_is_object(value.bytes[0]);
    const size_t mark = json_pack_begin(out, is_object ? JSON_KIND_OBJECT : JSON_KIND_ARRAY);
    struct slice run = json_content(value);
    if (is_object) {
        put_members(run, seed, out);
    } else {
        for (uint32_t size; (size = json_value_size(run)) > 0; run = json_after(run, size)) {
            put_value(slice_of(run.bytes, size), seed, out);
        }
    }
    json_pack_end(out, mark);
}

/* The seed depends on all names, so a client cannot choose names that collide. */
void json_remove_repeats(struct slice value, struct buf *out)
{
    put_value(value, pause_hash(0, value), out);
}
