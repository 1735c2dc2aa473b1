/* block_tree.c -- see block_tree.h. */
#include "kv/block/block_tree.h"

#include "base/cell.h"
#include "base/min_max.h"

enum { SHORT_NODE_BITS = 3 };

/* The argument is the number of bits that a node covers. Those of the tree work too, because only a
 * tree of one node has a short node. */
static uint32_t node_entries(uint32_t bits)
{
    return 1u << min_u32(bits, BLOCK_TREE_NODE_BITS);
}

static size_t node_bytes(uint32_t bits)
{
    return node_entries(bits) * sizeof(struct block_entry);
}

static struct block_entry *create_node(uint32_t bits, uint64_t *memory)
{
    *memory += cell_size(node_bytes(bits));
    return cell_alloc_zeroed(node_bytes(bits));
}

static void free_node(struct block_entry *node, uint32_t bits, uint64_t *memory)
{
    if (node != NULL) {
        *memory -= cell_size(node_bytes(bits));
        cell_free(node, node_bytes(bits));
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

static void raise_root(struct block_tree *tree, uint64_t *memory)
{
    struct block_entry *root = &tree->root;
    const uint32_t bits = tree->bits;
    tree->bits = bits == 0                 ? SHORT_NODE_BITS
                 : bits == SHORT_NODE_BITS ? BLOCK_TREE_NODE_BITS
                                           : bits + BLOCK_TREE_NODE_BITS;
    if (root->size == 0) {
        return;
    }
    struct block_entry *node = create_node(tree->bits, memory);
    if (bits == SHORT_NODE_BITS) {
        memcpy(node, root->node, node_bytes(bits));
        free_node(root->node, bits, memory);
    } else {
        node[0] = *root;
    }
    *root = (struct block_entry){.node = node, .size = bits == 0 ? 1 : root->size};
}

struct block_entry *block_tree_add(struct block_tree *tree, uint32_t number, uint64_t *memory)
{
    struct block_entry *entry = &tree->root;
    while (number >> tree->bits > 0) {
        raise_root(tree, memory);
    }
    for (uint32_t bits = tree->bits; bits > 0; entry = block_entry_child(entry, number, &bits)) {
        if (entry->size++ == 0) {
            entry->node = create_node(bits, memory);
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
    for (uint32_t bits = tree->bits; bits > 0; bits -= min_u32(bits, BLOCK_TREE_NODE_BITS)) {
        uint32_t index = node_entries(bits) - 1;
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
    while (tree->bits > 0 && tree->end <= (1u << tree->bits) / node_entries(tree->bits)) {
        const uint32_t bits = tree->bits;
        tree->bits -= min_u32(bits, BLOCK_TREE_NODE_BITS);
        if (tree->root.size > 0) {
            struct block_entry *node = tree->root.node;
            tree->root = node[0];
            free_node(node, bits, memory);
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
        free_node(emptied, tree->bits, memory);
        emptied = node;
    }
    entry->size = 0;
    free_node(emptied, tree->bits, memory);
    if (number + 1 == tree->end) {
        tree->end = find_end(tree);
        lower_root(tree, memory);
    }
}

uint32_t block_tree_compact(struct block_tree *tree, uint32_t number)
{
    struct block_entry *entry = &tree->root;
    for (uint32_t bits = tree->bits; bits > 0; entry = block_entry_child(entry, number, &bits)) {
        entry->node = cell_compact(entry->node, node_bytes(bits));
    }
    entry->bytes = entry->bytes == NULL ? NULL : cell_compact(entry->bytes, entry->size);
    return entry->size;
}
