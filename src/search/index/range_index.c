/* range_index.c -- see range_index.h. */
#include "search/index/range_index.h"

#include <string.h>

#include "base/double_bytes.h"

enum { LEAF_PAIRS = 256, ADD_STEPS = 60, ACCEPT_STEPS = 20, FREE_STEPS = 20 };

struct range_pairs {
    uint64_t keys[LEAF_PAIRS];
    uint32_t docs[LEAF_PAIRS];
};

/* It is never empty. Equal keys may span several leaves. */
struct range_leaf {
    uint64_t first_key;
    struct range_pairs *pairs;
    uint32_t count;
};

void range_index_deinit(struct range_index *index, struct search_work *work)
{
    for (uint32_t i = 0; i < index->count; i++) {
        search_free(index->memory, index->leaves[i].pairs, sizeof(struct range_pairs));
        search_charge(work, FREE_STEPS);
    }
    search_free(index->memory, index->leaves, index->capacity * sizeof(*index->leaves));
}

uint64_t range_key_of_number(double number)
{
    const uint64_t sign = (uint64_t)1 << 63;
    const uint64_t bits = double_to_bits(number);
    /* Both zeros have the same key. */
    return bits > sign ? ~bits + 1 : bits | sign;
}

/* The last leaf that begins with a key up to this one, or else the first leaf. */
static uint32_t find_leaf(const struct range_index *index, uint64_t key)
{
    uint32_t low = 0;
    for (uint32_t count = index->count; count > 1; count -= count / 2) {
        low += index->leaves[low + count / 2].first_key <= key ? count / 2 : 0;
    }
    return low;
}

static uint32_t count_up_to(const struct range_leaf *leaf, uint64_t key)
{
    uint32_t low = 0;
    for (uint32_t high = leaf->count; low < high;) {
        const uint32_t middle = (low + high) / 2;
        if (leaf->pairs->keys[middle] <= key) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

static struct range_leaf *change_leaf(struct range_index *index, uint32_t number)
{
    index->leaves =
        search_own(index->memory, index->leaves, index->capacity * sizeof(*index->leaves));
    struct range_leaf *leaf = &index->leaves[number];
    leaf->pairs = search_own(index->memory, leaf->pairs, sizeof(*leaf->pairs));
    return leaf;
}

/* Moves the pairs from a position on to the end of another leaf. */
static void move_pairs(struct range_leaf *from, uint32_t position, struct range_leaf *to)
{
    const uint32_t count = from->count - position;
    memcpy(to->pairs->keys + to->count, from->pairs->keys + position, count * sizeof(uint64_t));
    memcpy(to->pairs->docs + to->count, from->pairs->docs + position, count * sizeof(uint32_t));
    from->count = position;
    to->count += count;
}

static struct range_leaf *insert_leaf(struct range_index *index, uint32_t position,
                                      struct search_work *work)
{
    index->leaves =
        search_own(index->memory, index->leaves, index->capacity * sizeof(*index->leaves));
    index->leaves = search_fit(index->memory, index->leaves, &index->capacity, index->count + 1,
                               sizeof(*index->leaves));
    struct range_leaf *leaf = &index->leaves[position];
    memmove(leaf + 1, leaf, (index->count++ - position) * sizeof(*leaf));
    *leaf = (struct range_leaf){.pairs = search_alloc(index->memory, sizeof(*leaf->pairs))};
    search_charge(work, (index->count - position) / 2);
    return leaf;
}

void range_index_add(struct range_index *index, uint64_t key, uint32_t doc,
                     struct search_work *work)
{
    const uint32_t number = find_leaf(index, key);
    struct range_leaf *leaf =
        index->count == 0 ? insert_leaf(index, 0, work) : change_leaf(index, number);
    uint32_t position = count_up_to(leaf, key);
    if (leaf->count == LEAF_PAIRS) {
        /* Ascending keys, such as times, leave full leaves. */
        const bool is_last = position == LEAF_PAIRS && number + 1 == index->count;
        const uint32_t kept = is_last ? LEAF_PAIRS : LEAF_PAIRS / 2;
        struct range_leaf *right = insert_leaf(index, number + 1, work);
        leaf = right - 1;
        right->first_key = is_last ? key : leaf->pairs->keys[kept];
        move_pairs(leaf, kept, right);
        if (position >= kept) {
            leaf = right;
            position -= kept;
        }
    }
    struct range_pairs *pairs = leaf->pairs;
    const uint32_t after = leaf->count++ - position;
    memmove(pairs->keys + position + 1, pairs->keys + position, after * sizeof(uint64_t));
    memmove(pairs->docs + position + 1, pairs->docs + position, after * sizeof(uint32_t));
    pairs->keys[position] = key;
    pairs->docs[position] = doc;
    leaf->first_key = pairs->keys[0];
    search_charge(work, ADD_STEPS);
}

static void remove_dead(struct range_leaf *leaf, const struct doc_set *dead)
{
    struct range_pairs *pairs = leaf->pairs;
    uint32_t kept = 0;
    for (uint32_t i = 0; i < leaf->count; i++) {
        pairs->keys[kept] = pairs->keys[i];
        pairs->docs[kept] = pairs->docs[i];
        kept += !doc_set_has(dead, pairs->docs[i]);
    }
    leaf->count = kept;
    leaf->first_key = pairs->keys[0];
}

/* The cursor is 1 more than the position of the next leaf. A split only moves pairs to later
 * positions, so the sweep misses none. */
uint64_t range_index_sweep(struct range_index *index, const struct doc_set *dead, uint64_t cursor,
                           struct search_work *work)
{
    const uint32_t number = cursor == 0 ? 0 : (uint32_t)cursor - 1;
    if (number == index->count) {
        if (index->count < index->capacity / 2) {
            index->leaves = search_resize(index->memory, index->leaves,
                                          index->capacity * sizeof(*index->leaves),
                                          index->count * sizeof(*index->leaves));
            index->capacity = index->count;
        }
        return 0;
    }
    struct range_leaf *leaf = change_leaf(index, number);
    remove_dead(leaf, dead);
    search_charge(work, LEAF_PAIRS);
    if (number > 0 && leaf[-1].count + leaf->count <= LEAF_PAIRS * 3 / 4) {
        move_pairs(leaf, 0, change_leaf(index, number - 1));
    }
    if (leaf->count > 0) {
        return (uint64_t)number + 2;
    }
    search_free(index->memory, leaf->pairs, sizeof(*leaf->pairs));
    memmove(leaf, leaf + 1, (--index->count - number) * sizeof(*leaf));
    search_charge(work, (index->count - number) / 2);
    return (uint64_t)number + 1;
}

bool range_index_scan(const struct range_index *index, const struct range_scan *scan,
                      struct doc_set *out, struct search_work *work)
{
    for (uint32_t number = scan->first == 0 ? 0 : find_leaf(index, scan->first - 1);
         number < index->count && index->leaves[number].first_key <= scan->last; number++) {
        const struct range_leaf *leaf = &index->leaves[number];
        const uint32_t begin =
            leaf->first_key >= scan->first ? 0 : count_up_to(leaf, scan->first - 1);
        const uint32_t end = count_up_to(leaf, scan->last);
        for (uint32_t i = begin; i < end; i++) {
            const uint32_t doc = leaf->pairs->docs[i];
            if (doc / 64 < out->words_count &&
                (scan->accepts == NULL || scan->accepts(scan->context, leaf->pairs->keys[i]))) {
                doc_set_add(out, doc);
            }
        }
        const uint64_t seen = begin < end ? end - begin : 1;
        if (!search_spend(work, scan->accepts == NULL ? seen : seen * ACCEPT_STEPS)) {
            return false;
        }
    }
    return search_spend(work, ADD_STEPS);
}

bool range_index_find_numbers(const struct range_index *index, const struct numeric_range *range,
                              struct doc_set *out, struct search_work *work)
{
    const struct range_scan scan = {.first = range_key_of_number(range->min) + range->excludes_min,
                                    .last = range_key_of_number(range->max) - range->excludes_max};
    return range_index_scan(index, &scan, out, work);
}
