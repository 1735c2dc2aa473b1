/* block_tree.h -- a radix tree that finds a block by its number. Private to blocks.h.
 *
 * Only nodes that lead to a block exist, so a high number takes little memory and a gap little
 * time. A tree that has only block 0 has no node, and one with a few low numbers has a short node.
 * Zeroed memory is an empty tree.
 */
#ifndef QUORUM_KV_BLOCK_BLOCK_TREE_H
#define QUORUM_KV_BLOCK_BLOCK_TREE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum { BLOCK_TREE_NODE_BITS = 5, BLOCK_TREE_NODE_ENTRIES = 1 << BLOCK_TREE_NODE_BITS };

/* A block on the lowest level, and a node on the others. Both are cells. */
struct block_entry {
    union {
        uint8_t *bytes;
        struct block_entry *node;
    };
    uint32_t size;     /* the bytes of a block, or the blocks below a node; 0: the entry is empty */
    uint32_t position; /* of a block: see struct blocks */
};

struct block_tree {
    struct block_entry root;
    uint32_t bits; /* of the numbers that the root covers */
    uint32_t end;  /* one more than the highest number */
};

/* Descends from a node's entry that covers *bits bits towards a number. */
static inline struct block_entry *block_entry_child(const struct block_entry *entry,
                                                    uint32_t number, uint32_t *bits)
{
    *bits -= *bits < BLOCK_TREE_NODE_BITS ? *bits : BLOCK_TREE_NODE_BITS;
    return &entry->node[(number >> *bits) % BLOCK_TREE_NODE_ENTRIES];
}

/* The entry of a block, or NULL. It is valid until a block is added, removed or compacted. */
static inline struct block_entry *block_tree_find(const struct block_tree *tree, uint32_t number)
{
    if (number >= tree->end) {
        return NULL;
    }
    struct block_entry *entry = (struct block_entry *)(uintptr_t)&tree->root;
    for (uint32_t bits = tree->bits; bits > 0 && entry->size > 0;) {
        entry = block_entry_child(entry, number, &bits);
    }
    return entry->size > 0 ? entry : NULL;
}

/* The lowest number from this one on that has a block, or that has none. If no block follows, the
 * result is at least tree->end. */
uint32_t block_tree_seek(const struct block_tree *tree, uint32_t number, bool has_block);

/* Returns the entry for a number that has no block. The caller must give it a size. This function
 * and the next keep *memory up to date with the bytes of the nodes. */
struct block_entry *block_tree_add(struct block_tree *tree, uint32_t number, uint64_t *memory);

/* Empties the entry of a block, whose bytes the caller has freed. */
void block_tree_remove(struct block_tree *tree, uint32_t number, uint64_t *memory);

/* Passes a block and the nodes that lead to it to cell_compact. Returns the size of the block. */
uint32_t block_tree_compact(struct block_tree *tree, uint32_t number);

#endif
