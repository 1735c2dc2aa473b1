/* json_index.c -- see json_index.h. */
#include "kv/json/json_index.h"

#include "base/hash.h"
#include "base/min_max.h"
#include "base/pause.h"
#include "base/sort.h"

enum {
    HASH_BITS = 21,
    POSITION_BITS = 27,
    HASHED_BYTES_MAX = 512, /* of a name; the first leaf of a long one has more */
    GUESSES_MAX = 8,
    ITEM_STEPS = 10,
    COLLISION_STEPS = 100,
};

static uint64_t size_of_string(struct json_runs string)
{
    return string.run.size + string.tree.count;
}

int json_compare_strings(struct json_walk walk_a, struct json_runs a, struct json_walk walk_b,
                         struct json_runs b)
{
    int order = (size_of_string(a) > size_of_string(b)) - (size_of_string(a) < size_of_string(b));
    while (order == 0 && json_runs_fill(&a, &walk_a) && json_runs_fill(&b, &walk_b)) {
        const size_t size = min_u64(a.run.size, b.run.size);
        order = memcmp(a.run.bytes, b.run.bytes, size);
        a.run = json_after(a.run, size);
        b.run = json_after(b.run, size);
    }
    return order;
}

/* The name of the first member of a run. */
static struct json_runs name_of(struct slice members)
{
    members.size = json_value_size(members);
    return members.size == 0 ? (struct json_runs){0} : json_runs_of(members);
}

static uint32_t hash_name(struct json_walk walk, struct json_runs name)
{
    const uint64_t size = size_of_string(name);
    (void)json_runs_fill(&name, &walk);
    name.run.size = min_u64(name.run.size, HASHED_BYTES_MAX);
    return (uint32_t)(hash_bytes(size, name.run) >> (64 - HASH_BITS));
}

struct slice json_index_item(uint8_t item[JSON_INDEX_ITEM_BYTES], uint32_t hash, uint32_t position)
{
    const uint64_t bits = (uint64_t)hash << POSITION_BITS | position;
    for (int i = 0; i < JSON_INDEX_ITEM_BYTES; i++) {
        item[i] = (uint8_t)(bits >> 8 * i);
    }
    return slice_of(item, JSON_INDEX_ITEM_BYTES);
}

/* ---- Searching ---- */

/* The item at a rank. The leaf is that of the previous call, which often has it too. */
static uint64_t read_item(const struct container *document, struct json_tree index,
                          struct json_leaf *leaf, uint32_t rank)
{
    if (rank - leaf->span.first >= leaf->span.count) {
        *leaf = json_tree_seek(document, index, rank);
    }
    const size_t offset = (size_t)(rank - leaf->span.first) * JSON_INDEX_ITEM_BYTES;
    if (offset + JSON_INDEX_ITEM_BYTES > leaf->bytes.size) {
        return 0;
    }
    const uint8_t *item = leaf->bytes.bytes + offset;
    return (uint64_t)bytes_read_u32(item + 2) << 16 | (uint64_t)item[1] << 8 | item[0];
}

/* The name is known to be at own_position, unless that is UINT32_MAX. */
static struct json_index_slot search(const struct container *document, const uint8_t *object,
                                     struct json_runs name, uint32_t own_position)
{
    const struct json_walk walk = json_walk_of(document);
    const struct json_tree index = json_tree_of_index(object);
    struct json_index_slot slot = {.hash = hash_name(walk, name)};
    struct json_leaf leaf = {0};
    uint32_t end = index.count;
    uint64_t low_hash = 0;
    uint64_t high_hash = (1 << HASH_BITS) - 1;
    for (uint32_t tries = 0; slot.rank < end; tries++) {
        /* Hashes are spread evenly, so interpolating reads few leaves. Bisecting bounds the rest.
         */
        const uint64_t width = end - slot.rank;
        const uint64_t step = tries < GUESSES_MAX && low_hash < high_hash
                                  ? width * (slot.hash - low_hash) / (high_hash - low_hash + 1)
                                  : width / 2;
        const uint32_t rank = slot.rank + (uint32_t)step;
        const uint64_t item = read_item(document, index, &leaf, rank);
        const uint64_t hash = item >> POSITION_BITS;
        const uint32_t position = item % (1 << POSITION_BITS);
        int order = slot.hash < hash ? -1 : 1;
        if (hash == slot.hash && position == own_position) {
            order = 0;
        } else if (hash == slot.hash) {
            const struct json_leaf found = json_tree_seek(document, json_tree_of(object), position);
            struct json_span span = {position - found.span.first, 1};
            slot.member = json_select(JSON_SHAPE_MEMBERS, found.bytes, &span);
            slot.position = position;
            slot.block = found.block;
            order = json_compare_strings(walk, name, walk, name_of(slot.member));
        }
        if (order == 0) {
            slot.rank = rank;
            slot.is_found = true;
            break;
        }
        if (order < 0) {
            end = rank;
            high_hash = hash;
        } else {
            slot.rank = rank + 1;
            low_hash = hash;
        }
    }
    return slot;
}

struct json_index_slot json_index_find(const struct container *document, const uint8_t *object,
                                       struct slice name)
{
    return search(document, object, (struct json_runs){.run = name}, UINT32_MAX);
}

struct json_index_slot json_index_find_member(const struct container *document,
                                              const uint8_t *object, struct slice member,
                                              uint32_t position)
{
    return search(document, object, name_of(member), position);
}

/* ---- Building ---- */

struct key {
    uint32_t hash;
    uint32_t position;
    uint32_t offset; /* of the member */
};

struct names {
    struct json_walk walk;
    struct slice members;
    const struct json_payer *payer;
};

/* Only damage makes names equal. The position then keeps the order the same on every node. */
static int compare_names(const void *left, const void *right, void *context)
{
    const struct key *a = left;
    const struct key *b = right;
    const struct names *names = context;
    const int order =
        json_compare_strings(names->walk, name_of(json_after(names->members, a->offset)),
                             names->walk, name_of(json_after(names->members, b->offset)));
    return order != 0 ? order : (a->position > b->position) - (a->position < b->position);
}

/* A radix sort by hash, which is several times faster than qsort, and then qsort for equal hashes.
 */
static bool sort_keys(struct key **sorted_keys, uint32_t count, struct names *names)
{
    enum { DIGIT_BITS = 7, DIGITS = 1 << DIGIT_BITS };
    struct key *keys = *sorted_keys;
    for (uint32_t shift = 0; shift < HASH_BITS; shift += DIGIT_BITS) {
        if (!json_pay(names->payer, (uint64_t)count * ITEM_STEPS)) {
            return false;
        }
        uint32_t starts[DIGITS + 1] = {0};
        for (uint32_t i = 0; i < count; i++) {
            starts[(keys[i].hash >> shift) % DIGITS + 1]++;
        }
        for (uint32_t digit = 1; digit < DIGITS; digit++) {
            starts[digit] += starts[digit - 1];
        }
        struct key *sorted = mem_alloc((count + 1) * sizeof(*keys));
        for (uint32_t i = 0; i < count; i++) {
            sorted[starts[(keys[i].hash >> shift) % DIGITS]++] = keys[i];
            pause_after(PAUSE_NUMBER_BYTES);
        }
        mem_free(keys);
        keys = *sorted_keys = sorted;
    }
    for (uint32_t first = 0, end = 0; first < count; first = end) {
        while (end < count && keys[end].hash == keys[first].hash) {
            end++;
        }
        if (end - first > 1) {
            if (!json_pay(names->payer, (uint64_t)(end - first) * COLLISION_STEPS)) {
                return false;
            }
            sort_stable_with(keys + first, end - first, sizeof(*keys), compare_names, names);
            pause_after((uint64_t)(end - first) * PAUSE_ELEMENT_BYTES);
        }
    }
    return true;
}

bool json_index_sort(struct json_walk walk, struct slice members, const struct json_payer *payer,
                     struct buf *out)
{
    struct names names = {walk, members, payer};
    struct key *keys = NULL;
    uint32_t count = 0;
    uint32_t capacity = 0;
    bool is_paid = true;
    for (uint32_t offset = 0, size;
         is_paid && (size = json_member_size(json_after(members, offset))) > 0; offset += size) {
        keys = mem_grow(keys, count, &capacity, sizeof(*keys));
        keys[count] =
            (struct key){hash_name(walk, name_of(json_after(members, offset))), count, offset};
        count++;
        pause_after(PAUSE_ELEMENT_BYTES);
        is_paid = json_pay(payer, 2 * ITEM_STEPS);
    }
    is_paid = is_paid && sort_keys(&keys, count, &names);
    for (uint32_t i = 0; is_paid && i < count; i++) {
        uint8_t item[JSON_INDEX_ITEM_BYTES];
        buf_append_slice(out, json_index_item(item, keys[i].hash, keys[i].position));
        pause_after(PAUSE_NUMBER_BYTES);
    }
    mem_free(keys);
    return is_paid;
}

bool json_index_renumber(struct json_walk walk, const uint8_t *object, const uint32_t *positions,
                         const struct json_payer *payer, struct buf *out)
{
    const struct json_tree index = json_tree_of_index(object);
    const uint32_t count = (uint32_t)min_u64(json_tree_of(object).count, walk.budget);
    struct json_leaf leaf = {0};
    for (uint32_t rank = 0; rank < count; rank++) {
        const uint64_t old = read_item(walk.document, index, &leaf, rank);
        const uint32_t position = old % (1 << POSITION_BITS);
        if (position < count && positions[position] != UINT32_MAX) {
            uint8_t item[JSON_INDEX_ITEM_BYTES];
            buf_append_slice(
                out, json_index_item(item, (uint32_t)(old >> POSITION_BITS), positions[position]));
        }
        if (!json_pay(payer, ITEM_STEPS)) {
            return false;
        }
    }
    return true;
}
