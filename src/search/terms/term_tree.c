/* term_tree.c -- see term_tree.h.
 *
 * An entry is: the size of its text, the size of what follows the text, the text, the number as a
 * varint, and the value. A long text has the size LONG_TEXT, and a pointer stands in for it.
 * No leaf and no page is empty.
 */
#include "search/terms/term_tree.h"

#include "base/assert.h"
#include "base/bytes.h"
#include "base/mem.h"
#include "base/min_max.h"
#include "search/terms/varint.h"

enum {
    LEAF_BYTES = 640, /* a larger leaf is split */
    PAGE_LEAVES = 128,
    HEADER_BYTES = 2,
    INLINE_TEXT_BYTES_MAX = 64,
    LONG_TEXT = 255,
    PREFIX_BYTES = 8,
    CACHE_LINE_BYTES = 64,
    STRETCH_BYTES = 16 * 1024, /* of a huge text, between two reports of steps */
    SEARCH_STEPS = 40,
};

struct long_text {
    size_t size;
    uint8_t bytes[];
};

/* It repeats enough of its first key that a search seldom has to read the leaf. */
struct term_leaf {
    uint64_t prefix;
    uint8_t *bytes;
    uint32_t number;
    uint16_t size;
    uint8_t text_size; /* as in the entry */
};

struct term_page {
    uint64_t prefix; /* of its first leaf */
    struct term_leaf *leaves;
    uint32_t count;
    uint32_t capacity;
};

/* ---- Entries ---- */

int term_compare(struct slice a, struct slice b, struct search_work *work)
{
    const size_t common = min_u64(a.size, b.size);
    for (size_t offset = 0; offset < common; offset += STRETCH_BYTES) {
        const size_t size = min_u64(common - offset, STRETCH_BYTES);
        const int order = memcmp(a.bytes + offset, b.bytes + offset, size);
        if (size > INLINE_TEXT_BYTES_MAX) {
            search_charge(work, size / 16);
        }
        if (order != 0) {
            return order;
        }
    }
    return (a.size > b.size) - (a.size < b.size);
}

static inline struct long_text *long_text_of(const uint8_t *entry)
{
    struct long_text *text;
    memcpy((void *)&text, entry + HEADER_BYTES, sizeof(void *));
    return text;
}

static inline struct slice text_of(const uint8_t *entry)
{
    return entry[0] == LONG_TEXT ? slice_of(long_text_of(entry)->bytes, long_text_of(entry)->size)
                                 : slice_of(entry + HEADER_BYTES, entry[0]);
}

static inline size_t number_offset(const uint8_t *entry)
{
    return HEADER_BYTES + (entry[0] == LONG_TEXT ? sizeof(void *) : entry[0]);
}

static inline size_t entry_size(const uint8_t *entry)
{
    return number_offset(entry) + entry[1];
}

static inline uint32_t number_of(const uint8_t *entry)
{
    const uint8_t *at = entry + number_offset(entry);
    return (uint32_t)varint_take(&at);
}

/* The first bytes of a text as a number with the same order. It reads beyond a short text. */
static inline uint64_t prefix_of(struct slice text)
{
    const unsigned half = 4 * (unsigned)min_u64(text.size, PREFIX_BYTES); /* 64 is too far */
    return __builtin_bswap64(bytes_read_u64(text.bytes)) & ~(UINT64_MAX >> half >> half);
}

static void free_text(struct term_tree *tree, const uint8_t *entry)
{
    if (entry[0] == LONG_TEXT) {
        struct long_text *text = long_text_of(entry);
        search_free(tree->memory, text, sizeof(*text) + text->size);
    }
}

/* Writes all of an entry but the size of its rest, its number and its value. */
static void write_text(struct term_tree *tree, uint8_t *entry, struct slice text,
                       struct search_work *work)
{
    uint8_t *bytes = entry + HEADER_BYTES;
    entry[0] = text.size > INLINE_TEXT_BYTES_MAX ? LONG_TEXT : (uint8_t)text.size;
    if (entry[0] == LONG_TEXT) {
        struct long_text *copy = search_alloc(tree->memory, sizeof(*copy) + text.size);
        copy->size = text.size;
        memcpy(bytes, (const void *)&copy, sizeof(void *));
        bytes = copy->bytes;
    }
    for (size_t offset = 0; offset < text.size; offset += STRETCH_BYTES) {
        const size_t size = min_u64(text.size - offset, STRETCH_BYTES);
        memcpy(bytes + offset, text.bytes + offset, size);
        search_charge(work, size / 4);
    }
}

/* ---- Reading ---- */

static inline struct term_leaf *leaf_at(const struct term_cursor *cursor)
{
    return &cursor->tree->pages[cursor->position.page].leaves[cursor->position.leaf];
}

/* Reads the entry at the cursor's position, which may be the end of a leaf or of a page. */
static void load(struct term_cursor *cursor)
{
    struct term_position *position = &cursor->position;
    const struct term_tree *tree = cursor->tree;
    while (position->page < tree->pages_count) {
        if (position->leaf >= tree->pages[position->page].count) {
            *position = (struct term_position){.page = position->page + 1};
        } else if (position->offset == leaf_at(cursor)->size) {
            position->leaf++;
            position->offset = 0;
        } else {
            const uint8_t *entry = leaf_at(cursor)->bytes + position->offset;
            const uint8_t *at = entry + number_offset(entry);
            cursor->size = (uint16_t)entry_size(entry);
            cursor->key = (struct term_key){text_of(entry), (uint32_t)varint_take(&at)};
            cursor->value = slice_of(at, (size_t)(entry + cursor->size - at));
            return;
        }
    }
    cursor->size = 0;
}

struct probe {
    struct term_key key;
    uint64_t prefix;
    struct search_work *work;
};

static inline bool entry_is_above(const uint8_t *entry, const struct probe *probe)
{
    const struct slice text = text_of(entry);
    const uint64_t prefix = prefix_of(text);
    if (prefix != probe->prefix) {
        return prefix > probe->prefix;
    }
    const size_t size = probe->key.text.size;
    const int order = min_u64(text.size, size) <= PREFIX_BYTES
                          ? (text.size > size) - (text.size < size)
                          : term_compare(text, probe->key.text, probe->work);
    return order != 0 ? order > 0 : number_of(entry) > probe->key.number;
}

static inline bool leaf_is_above(const struct term_leaf *leaf, const struct probe *probe)
{
    if (__builtin_expect(leaf->prefix != probe->prefix, 1)) {
        return leaf->prefix > probe->prefix;
    }
    if (leaf->text_size <= PREFIX_BYTES && leaf->text_size == probe->key.text.size) {
        return leaf->number > probe->key.number;
    }
    return entry_is_above(leaf->bytes, probe);
}

static inline struct probe probe_of(struct term_key key, struct search_work *work)
{
    struct probe probe = {.key = key, .work = work};
    const uint8_t *bytes = key.text.bytes;
    const size_t size = min_u64(key.text.size, PREFIX_BYTES);
    if (size >= 4) { /* two loads, which may overlap */
        probe.prefix = __builtin_bswap64(
            bytes_read_u32(bytes) | (uint64_t)bytes_read_u32(bytes + size - 4) << 8 * (size - 4));
    }
    for (size_t i = 0; size < 4 && i < size; i++) {
        probe.prefix |= (uint64_t)bytes[i] << (56 - 8 * i);
    }
    return probe;
}

/* The last leaf that does not begin above the key, or else the first one. The outcome of a
 * comparison cannot be predicted, so it becomes a mask and not a branch. */
static struct term_position find_leaf(const struct term_tree *tree, const struct probe *probe)
{
    uint32_t page = 0;
    for (uint32_t count = tree->pages_count; count > 1; count -= count / 2) {
        const struct term_page *middle = &tree->pages[page + count / 2];
        const bool is_above = __builtin_expect(middle->prefix != probe->prefix, 1)
                                  ? middle->prefix > probe->prefix
                                  : leaf_is_above(middle->leaves, probe);
        page += ((uint32_t)is_above - 1) & count / 2;
    }
    const struct term_leaf *leaves = tree->pages[page].leaves;
    uint32_t leaf = 0;
    for (uint32_t count = tree->pages[page].count; count > 1; count -= count / 2) {
        mem_prefetch(&leaves[leaf + count / 4]);
        mem_prefetch(&leaves[leaf + count / 2 + count / 4]);
        leaf += ((uint32_t)leaf_is_above(&leaves[leaf + count / 2], probe) - 1) & count / 2;
    }
    /* A fixed number of lines, so that the next search need not wait for the size. */
    for (size_t line = 0; line < LEAF_BYTES * 3 / 4; line += CACHE_LINE_BYTES) {
        mem_prefetch(leaves[leaf].bytes + line);
    }
    return (struct term_position){.page = page, .leaf = (uint16_t)leaf};
}

/* False may also mean that the leaf is the last of its page. */
static bool is_leaf_of(const struct term_cursor *cursor, const struct probe *probe)
{
    const struct term_position position = cursor->position;
    return position.page < cursor->tree->pages_count &&
           position.leaf + 1u < cursor->tree->pages[position.page].count &&
           leaf_is_above(leaf_at(cursor) + 1, probe) && !leaf_is_above(leaf_at(cursor), probe);
}

struct term_position term_tree_prefetch(const struct term_tree *tree, struct term_key key,
                                        struct search_work *work)
{
    const struct probe probe = probe_of(key, work);
    return tree->pages_count == 0 ? (struct term_position){0} : find_leaf(tree, &probe);
}

bool term_cursor_floor(struct term_cursor *cursor, struct term_key key)
{
    const struct probe probe = probe_of(key, cursor->work);
    search_charge(cursor->work, SEARCH_STEPS);
    if (cursor->tree->pages_count == 0) {
        term_cursor_resume(cursor, (struct term_position){0});
        return false;
    }
    if (!is_leaf_of(cursor, &probe)) {
        cursor->position = find_leaf(cursor->tree, &probe);
    }
    const uint8_t *bytes = leaf_at(cursor)->bytes;
    const uint8_t *end = bytes + leaf_at(cursor)->size;
    const uint8_t *found = bytes;
    const uint8_t *entry = bytes;
    for (; entry < end && !entry_is_above(entry, &probe); entry += entry_size(entry)) {
        found = entry;
    }
    cursor->position.offset = (uint16_t)(found - bytes);
    load(cursor);
    return entry > bytes;
}

void term_cursor_seek(struct term_cursor *cursor, struct slice text)
{
    if (term_cursor_floor(cursor, (struct term_key){text, 0}) &&
        !term_cursor_has_text(cursor, text)) {
        term_cursor_next(cursor);
    }
}

void term_cursor_resume(struct term_cursor *cursor, struct term_position position)
{
    cursor->position = (struct term_position){.page = position.page, .leaf = position.leaf};
    load(cursor);
}

void term_cursor_next(struct term_cursor *cursor)
{
    cursor->position.offset += cursor->size;
    search_charge(cursor->work, 2);
    load(cursor);
}

/* ---- Leaves and pages ---- */

_Static_assert((int)PREFIX_BYTES <= (int)SEARCH_STAMP_BYTES, "prefix_of may read the stamp");

/* It fills the allocator's units. */
static size_t leaf_capacity(size_t size)
{
    enum { UNIT_BYTES = 32, OVERHEAD_BYTES = 8 + SEARCH_STAMP_BYTES };
    const size_t units = (size + OVERHEAD_BYTES + UNIT_BYTES - 1) / UNIT_BYTES;
    return size == 0 ? 0 : units * UNIT_BYTES - OVERHEAD_BYTES;
}

/* Every change of a page or of one of its leaves begins with this. */
static void own_page(struct term_tree *tree, uint32_t number)
{
    tree->pages =
        search_own(tree->memory, tree->pages, tree->pages_capacity * sizeof(tree->pages[0]));
    if (number < tree->pages_count) {
        struct term_page *page = &tree->pages[number];
        page->leaves =
            search_own(tree->memory, page->leaves, page->capacity * sizeof(page->leaves[0]));
    }
}

static void resize_leaf(struct term_tree *tree, struct term_leaf *leaf, size_t size)
{
    if (leaf_capacity(size) != leaf_capacity(leaf->size)) {
        leaf->bytes = search_resize(tree->memory, leaf->bytes, leaf_capacity(leaf->size),
                                    leaf_capacity(size));
    }
    leaf->size = (uint16_t)size;
}

/* Replaces some bytes of a leaf with others. */
static void splice(struct term_tree *tree, struct term_leaf *leaf, size_t offset, size_t size,
                   struct slice added)
{
    const size_t rest = leaf->size - offset - size;
    leaf->bytes = search_own(tree->memory, leaf->bytes, leaf_capacity(leaf->size));
    if (added.size > size) {
        resize_leaf(tree, leaf, offset + added.size + rest);
    }
    memmove(leaf->bytes + offset + added.size, leaf->bytes + offset + size, rest);
    if (added.size > 0) {
        memcpy(leaf->bytes + offset, added.bytes, added.size);
    }
    resize_leaf(tree, leaf, offset + added.size + rest);
    if (offset == 0 && leaf->size > 0) {
        leaf->prefix = prefix_of(text_of(leaf->bytes));
        leaf->number = number_of(leaf->bytes);
        leaf->text_size = leaf->bytes[0];
    }
}

static void resize_page(struct term_tree *tree, struct term_page *page, uint32_t count)
{
    const uint32_t capacity = count <= 2 ? count : (count + 7) / 8 * 8;
    if (capacity != page->capacity) {
        page->leaves =
            search_resize(tree->memory, page->leaves, page->capacity * sizeof(page->leaves[0]),
                          capacity * sizeof(page->leaves[0]));
    }
    page->count = count;
    page->capacity = capacity;
}

static struct term_page *open_page(struct term_tree *tree, uint32_t at, uint32_t leaves)
{
    tree->pages = search_fit(tree->memory, tree->pages, &tree->pages_capacity,
                             tree->pages_count + 1, sizeof(tree->pages[0]));
    struct term_page *page = &tree->pages[at];
    memmove(page + 1, page, (tree->pages_count++ - at) * sizeof(*page));
    *page = (struct term_page){0};
    resize_page(tree, page, leaves);
    return page;
}

static void split_page(struct term_tree *tree, struct term_position *position)
{
    const uint32_t kept = tree->pages[position->page].count / 2;
    const uint32_t moved = tree->pages[position->page].count - kept;
    struct term_page *right = open_page(tree, position->page + 1, moved);
    memcpy(right->leaves, right[-1].leaves + kept, moved * sizeof(right->leaves[0]));
    right->prefix = right->leaves[0].prefix;
    resize_page(tree, right - 1, kept);
    if (position->leaf >= kept) {
        position->page++;
        position->leaf -= (uint16_t)kept;
    }
}

/* Ends a change of a leaf, and splits it if it has become too large. The position follows its
 * entry. */
static void split_leaf(struct term_tree *tree, struct term_position *position)
{
    struct term_page *page = &tree->pages[position->page];
    page->prefix = page->leaves[0].prefix;
    if (page->leaves[position->leaf].size <= LEAF_BYTES) {
        return;
    }
    resize_page(tree, page, page->count + 1);
    struct term_leaf *left = &page->leaves[position->leaf];
    memmove(left + 2, left + 1, (page->count - position->leaf - 2) * sizeof(*left));
    size_t kept = entry_size(left->bytes);
    while (kept + entry_size(left->bytes + kept) / 2 < left->size / 2) {
        kept += entry_size(left->bytes + kept);
    }
    left[1] = (struct term_leaf){0};
    splice(tree, left + 1, 0, 0, slice_of(left->bytes + kept, left->size - kept));
    resize_leaf(tree, left, kept);
    if (position->offset >= kept) {
        position->leaf++;
        position->offset -= (uint16_t)kept;
    }
    if (page->count > PAGE_LEAVES) {
        split_page(tree, position);
    }
}

/* Ends a change of a leaf. It is removed if it is empty, or appended to its predecessor if both are
 * small. The position follows its entry. */
static void merge_leaf(struct term_tree *tree, struct term_position *position)
{
    struct term_page *page = &tree->pages[position->page];
    struct term_leaf *leaf = &page->leaves[position->leaf];
    const size_t after = page->count - position->leaf - 1;
    if (position->leaf > 0 && leaf[-1].size + leaf->size <= LEAF_BYTES * 3 / 4) {
        position->leaf--;
        position->offset += leaf[-1].size;
        splice(tree, leaf - 1, leaf[-1].size, 0, slice_of(leaf->bytes, leaf->size));
        resize_leaf(tree, leaf, 0);
    }
    if (leaf->size == 0) {
        memmove(leaf, leaf + 1, after * sizeof(*leaf));
        resize_page(tree, page, page->count - 1);
    }
    if (page->count > 0) {
        page->prefix = page->leaves[0].prefix;
    } else {
        memmove(page, page + 1, (--tree->pages_count - position->page) * sizeof(*page));
    }
}

/* ---- Changes ---- */

enum { ENTRY_BYTES_MAX = HEADER_BYTES + INLINE_TEXT_BYTES_MAX + UINT8_MAX };

/* Completes an entry that has its text. */
static struct slice write_rest(uint8_t *entry, uint32_t number, struct slice value)
{
    ASSERT(value.size <= TERM_VALUE_BYTES_MAX);
    uint8_t *rest = entry + number_offset(entry);
    const size_t size = varint_write(rest, number);
    if (value.size > 0) {
        memcpy(rest + size, value.bytes, value.size);
    }
    entry[1] = (uint8_t)(size + value.size);
    return slice_of(entry, entry_size(entry));
}

void term_tree_insert(struct term_tree *tree, struct term_cursor *cursor, struct term_key key,
                      struct slice value)
{
    uint8_t entry[ENTRY_BYTES_MAX];
    write_text(tree, entry, key.text, cursor->work);
    const bool has_floor = term_cursor_floor(cursor, key);
    own_page(tree, cursor->position.page);
    if (has_floor) {
        cursor->position.offset += cursor->size;
    } else if (tree->pages_count == 0) {
        open_page(tree, 0, 1)->leaves[0] = (struct term_leaf){0};
    }
    splice(tree, leaf_at(cursor), cursor->position.offset, 0, write_rest(entry, key.number, value));
    split_leaf(tree, &cursor->position);
    search_charge(cursor->work, SEARCH_STEPS);
    load(cursor);
}

void term_tree_replace(struct term_tree *tree, struct term_cursor *cursor, uint32_t number,
                       struct slice value)
{
    uint8_t entry[ENTRY_BYTES_MAX];
    own_page(tree, cursor->position.page);
    struct term_leaf *leaf = leaf_at(cursor);
    const uint8_t *old = leaf->bytes + cursor->position.offset;
    memcpy(entry, old, number_offset(old));
    const struct slice packed = write_rest(entry, number, value);
    splice(tree, leaf, cursor->position.offset, cursor->size, packed);
    split_leaf(tree, &cursor->position);
    search_charge(cursor->work, SEARCH_STEPS);
    load(cursor);
}

void term_tree_compact(struct term_tree *tree, struct term_cursor *cursor)
{
    own_page(tree, cursor->position.page);
    merge_leaf(tree, &cursor->position);
    load(cursor);
}

void term_tree_remove(struct term_tree *tree, struct term_cursor *cursor)
{
    own_page(tree, cursor->position.page);
    struct term_leaf *leaf = leaf_at(cursor);
    free_text(tree, leaf->bytes + cursor->position.offset);
    splice(tree, leaf, cursor->position.offset, cursor->size, slice_of(NULL, 0));
    search_charge(cursor->work, SEARCH_STEPS);
    term_tree_compact(tree, cursor);
}

void term_tree_deinit(struct term_tree *tree, struct search_work *work)
{
    for (uint32_t i = 0; i < tree->pages_count; i++) {
        struct term_page *page = &tree->pages[i];
        for (struct term_leaf *leaf = page->leaves; leaf < page->leaves + page->count; leaf++) {
            for (size_t at = 0; at < leaf->size; at += entry_size(leaf->bytes + at)) {
                free_text(tree, leaf->bytes + at);
            }
            search_charge(work, SEARCH_STEPS + leaf->size / 8);
            resize_leaf(tree, leaf, 0);
        }
        resize_page(tree, page, 0);
    }
    search_free(tree->memory, tree->pages, tree->pages_capacity * sizeof(tree->pages[0]));
    *tree = (struct term_tree){.memory = tree->memory};
}
