/* block_tree.c -- see block_tree.h. */
#include "kv/block/block_tree.h"

#include "base/cell.h"
#include "base/min_max.h"

#define NODE_BYTES (BLOCK_TREE_NODE_ENTRIES * sizeof(struct block_entry))

static struct block_entry *create_node(uint64_t *memory)
{
    *memory += cell_size(NODE_BYTES);
    return cell_alloc_zeroed(NODE_BYTES);
}

static void free_node(struct block_entry *node, uint64_t *memory)
{
    if (node != NULL) {
        *memory -= cell_size(NODE_BYTES);
        cell_free(node, NODE_BYTES);
    }
}

uint32_t block_tree_seek(const struct block_tree *tree, uint32_t number, bool has_block)
{
    while (number < tree->end) {
        const struct block_entry *entry = &tree->root;
        uint32_t bits = tree->bits;
        /* Stops at an entry that is empty or full. */
        while (bits > 0 && entry->size > 0 && entry->size < 1u << bits) {
            entry = block_entry_child(entry, number, &bits);
        }
        if ((entry->size > 0) == has_block) {
            break;
        }
        number = ((number >> bits) + 1) << bits;
    }
    return number;
}

struct block_entry *block_tree_add(struct block_tree *tree, uint32_t number, uint64_t *memory)
{
    struct block_entry *entry = &tree->root;
    for (; number >> tree->bits > 0; tree->bits += BLOCK_TREE_NODE_BITS) {
        if (entry->size > 0) {
            struct block_entry *node = create_node(memory);
            node[0] = *entry;
            *entry = (struct block_entry){.node = node, .size = tree->bits == 0 ? 1 : entry->size};
        }
    }
    for (uint32_t bits = tree->bits; bits > 0; entry = block_entry_child(entry, number, &bits)) {
        if (entry->size++ == 0) {
            entry->node = create_node(memory);
        }
    }
    tree->end = max_u32(tree->end, number + 1);
    return entry;
}

static uint32_t find_end(const struct block_tree *tree)
{
    const struct block_entry *entry = &tree->root;
    if (entry->size == 0) {
        return 0;
    }
    uint32_t last = 0;
    for (uint32_t bits = tree->bits; bits > 0; bits -= BLOCK_TREE_NODE_BITS) {
        uint32_t index = BLOCK_TREE_NODE_ENTRIES - 1;
        while (entry->node[index].size == 0) {
            index--;
        }
        last = last * BLOCK_TREE_NODE_ENTRIES + index;
        entry = &entry->node[index];
    }
    return last + 1;
}

/* Removes the top levels that the highest number does not need. */
static void lower_root(struct block_tree *tree, uint64_t *memory)
{
    while (tree->bits > 0 && tree->end <= 1u << (tree->bits - BLOCK_TREE_NODE_BITS)) {
        tree->bits -= BLOCK_TREE_NODE_BITS;
        if (tree->root.size > 0) {
            struct block_entry *node = tree->root.node;
            tree->root = node[0];
            free_node(node, memory);
        }
    }
}

void block_tree_remove(struct block_tree *tree, uint32_t number, uint64_t *memory)
{
    struct block_entry *entry = &tree->root;
    struct block_entry *emptied = NULL; /* the node that holds entry, if it has no other block */
    for (uint32_t bits = tree->bits; bits > 0;) {
        struct block_entry *node = --entry->size == 0 ? entry->node : NULL;
        entry = block_entry_child(entry, number, &bits);
        free_node(emptied, memory);
        emptied = node;
    }
    entry->size = 0;
    free_node(emptied, memory);
    if (number + 1 == tree->end) {
        tree->end = find_end(tree);
        lower_root(tree, memory);
    }
}

uint32_t block_tree_compact(struct block_tree *tree, uint32_t number)
{
    struct block_entry *entry = &tree->root;
    for (uint32_t bits = tree->bits; bits > 0; entry = block_entry_child(entry, number, &bits)) {
        entry->node = cell_compact(entry->node, NODE_BYTES);
    }
    entry->bytes = cell_compact(entry->bytes, entry->size);
    return entry->size;
}
