/* term_tree.h -- a compact ordered map from a text and a number to a small value.
 *
 * Entries are packed into leaves of a few hundred bytes, and cost three bytes beyond their text and
 * value. Pages list the leaves, so a change moves at most one leaf, one page and the list of pages.
 * A text may have any size. The tree reports its own steps.
 */
#ifndef QUORUM_SEARCH_TERMS_TERM_TREE_H
#define QUORUM_SEARCH_TERMS_TERM_TREE_H

#include "base/slice.h"
#include "search/search_memory.h"
#include "search/search_work.h"

enum { TERM_VALUE_BYTES_MAX = 250, TERM_LEAF_ENTRIES_MAX = 400 };

/* Zeroed memory with .memory is empty. */
struct term_tree {
    struct search_memory *memory;
    struct term_page *pages;
    uint32_t pages_count;
    uint32_t pages_capacity;
};

/* Keys are ordered by the bytes of the text, and then by the number. */
struct term_key {
    struct slice text;
    uint32_t number;
};

struct term_position {
    uint32_t page;
    uint16_t leaf;
    uint16_t offset;
};

/* An entry, or the end of the tree. The entry is borrowed until the next change. */
struct term_cursor {
    const struct term_tree *tree;
    struct search_work *work;
    struct term_position position;
    uint16_t size; /* of the packed entry; 0 at the end */
    struct term_key key;
    struct slice value;
};

static inline struct term_cursor term_cursor_of(const struct term_tree *tree,
                                                struct search_work *work)
{
    return (struct term_cursor){.tree = tree, .work = work};
}

static inline bool term_cursor_has_entry(const struct term_cursor *cursor)
{
    return cursor->size > 0;
}

/* As slice_compare, but it can pause within huge texts. */
int term_compare(struct slice a, struct slice b, struct search_work *work);

static inline bool term_cursor_has_text(const struct term_cursor *cursor, struct slice text)
{
    return cursor->size > 0 && cursor->key.text.size == text.size &&
           term_compare(cursor->key.text, text, cursor->work) == 0;
}

/* Goes to the last entry that is not above the key. False: there is none, and the cursor is at the
 * beginning of the tree. It is faster if the cursor's position is already in the right leaf. */
bool term_cursor_floor(struct term_cursor *cursor, struct term_key key);

/* Begins to fetch the leaf of a key into the cache, and returns its position. */
struct term_position term_tree_prefetch(const struct term_tree *tree, struct term_key key,
                                        struct search_work *work);

/* Goes to the first entry whose text is not below this one. */
void term_cursor_seek(struct term_cursor *cursor, struct slice text);

/* Goes to the beginning of a position's leaf, or of the next leaf that exists. Only compacting
 * moves an entry to an earlier leaf, so a scan can resume after other changes. */
void term_cursor_resume(struct term_cursor *cursor, struct term_position position);

/* The cursor has to be at an entry. */
void term_cursor_next(struct term_cursor *cursor);

/* Adds a key that is not there yet, and moves the cursor to it. */
void term_tree_insert(struct term_tree *tree, struct term_cursor *cursor, struct term_key key,
                      struct slice value);

/* Changes the cursor's entry, which keeps its place in the order. The value is not in the tree. */
void term_tree_replace(struct term_tree *tree, struct term_cursor *cursor, uint32_t number,
                       struct slice value);

/* Joins the cursor's leaf with the previous one if both are small. */
void term_tree_compact(struct term_tree *tree, struct term_cursor *cursor);

/* Removes the cursor's entry, and compacts. The cursor goes to the next one. */
void term_tree_remove(struct term_tree *tree, struct term_cursor *cursor);

void term_tree_deinit(struct term_tree *tree, struct search_work *work);

#endif
