/* sorted_order.c -- the order of a sorted set: see sorted_order.h.
 *
 * Way down, an insertion splits every full node that it meets, so there is always room above; way
 * up, a removal merges what has become small with a neighbour that has room for it.
 */
#include "kv/types/sorted_order.h"

#include "base/assert.h"
#include "base/cell.h"
#include "base/mem.h"

enum {
    NODE_MAX = 32,      /* elements of a leaf, children of a branch */
    FIRST_LEAF_MAX = 4, /* a leaf that is alone starts with so many places, and doubles them */
    SMALL_MAX = NODE_MAX / 4,
    MERGED_MAX = NODE_MAX - SMALL_MAX,
    /* Elements often come in their order: what is split at one of its ends stays nearly full. */
    KEPT_AT_END = NODE_MAX - 2,
    HEIGHT_MAX = 24, /* more than 2^32 elements need */
};

struct order_child {
    struct order_node *node;
    uint64_t total; /* elements in it and below it */
};

struct order_node {
    struct order_node *previous; /* of the same height, for leaves only */
    struct order_node *next;
    uint32_t count;
    uint32_t capacity;
    /* A leaf's elements; for a branch, the first element below each child, whose children follow
     * behind NODE_MAX places. */
    struct sorted_element elements[];
};

static struct order_child *children_of(struct order_node *branch)
{
    return (struct order_child *)(void *)(branch->elements + NODE_MAX);
}

static const struct order_child *children_of_const(const struct order_node *branch)
{
    return (const struct order_child *)(const void *)(branch->elements + NODE_MAX);
}

/* ---- Searches ---- */

/* How many of a node's elements lie below the cut. Reads all scores, as that waits for memory once;
 * members only where a score is the cut's. */
static uint32_t count_below(const struct order_node *node, const struct sorted_cut *cut)
{
    uint32_t less = 0;
    uint32_t up_to = 0;
    for (uint32_t i = 0; i < node->count; i++) {
        less += node->elements[i].score < cut->score;
        up_to += node->elements[i].score <= cut->score;
    }
    if (cut->side == SORTED_CUT_NONE_OF_SCORE) {
        return less;
    }
    if (cut->side == SORTED_CUT_ALL_OF_SCORE) {
        return up_to;
    }
    int32_t highest_below = cut->side == SORTED_CUT_MEMBERS_UP_TO ? 0 : -1;
    while (less < up_to) {
        uint32_t middle = less + (up_to - less) / 2;
        const struct dense_entry *entry = node->elements[middle].entry;
        if ((entry == cut->entry ? 0 : slice_compare(dense_entry_member(entry), cut->member)) <=
            highest_below) {
            less = middle + 1;
        } else {
            up_to = middle;
        }
    }
    return less;
}

/* The child that a cut goes through, or lies at an end of, when so many begin below it. */
static uint32_t child_at(uint32_t below)
{
    return below == 0 ? 0 : below - 1;
}

uint64_t sorted_order_count_below(const struct sorted_order *order, const struct sorted_cut *cut)
{
    const struct order_node *node = order->root;
    uint64_t passed = 0;
    if (node == NULL) {
        return 0;
    }
    for (uint32_t height = order->height; height > 0; height--) {
        const struct order_child *children = children_of_const(node);
        uint32_t at = child_at(count_below(node, cut));
        for (uint32_t i = 0; i < at; i++) {
            passed += children[i].total;
        }
        node = children[at].node;
    }
    return passed + count_below(node, cut);
}

/* The child of a branch in which a rank lies; changes the rank to that in the child. */
static uint32_t child_of_rank(const struct order_node *branch, uint64_t *rank)
{
    const struct order_child *children = children_of_const(branch);
    uint32_t at = 0;
    while (at + 1 < branch->count && *rank >= children[at].total) {
        *rank -= children[at].total;
        at++;
    }
    return at;
}

struct sorted_place sorted_order_at(const struct sorted_order *order, uint64_t rank)
{
    const struct order_node *node = order->root;
    for (uint32_t height = order->height; height > 0; height--) {
        node = children_of_const(node)[child_of_rank(node, &rank)].node;
    }
    return node == NULL || rank >= node->count ? (struct sorted_place){NULL, 0}
                                               : (struct sorted_place){node, (uint32_t)rank};
}

struct sorted_place sorted_place_next(struct sorted_place place)
{
    return place.at + 1 < place.leaf->count ? (struct sorted_place){place.leaf, place.at + 1}
                                            : (struct sorted_place){place.leaf->next, 0};
}

struct sorted_place sorted_place_previous(struct sorted_place place)
{
    if (place.at > 0) {
        return (struct sorted_place){place.leaf, place.at - 1};
    }
    const struct order_node *leaf = place.leaf->previous;
    return (struct sorted_place){leaf, leaf == NULL ? 0 : leaf->count - 1};
}

void sorted_place_prefetch(struct sorted_place place, bool is_backward)
{
    enum { AHEAD = 12 };
    /* Going backward past the first element wraps around, which also ends the loop. */
    for (uint32_t i = 0; i < AHEAD && place.at < place.leaf->count; i++) {
        mem_prefetch(sorted_place_entry(place));
        place.at = is_backward ? place.at - 1 : place.at + 1;
    }
}

const struct dense_entry *sorted_place_entry(struct sorted_place place)
{
    return place.leaf->elements[place.at].entry;
}

struct slice sorted_place_member(struct sorted_place place)
{
    return dense_entry_member(sorted_place_entry(place));
}

double sorted_place_score(struct sorted_place place)
{
    return place.leaf->elements[place.at].score;
}

/* ---- Nodes ---- */

static size_t node_size(uint32_t capacity, bool is_branch)
{
    return sizeof(struct order_node) + capacity * sizeof(struct sorted_element) +
           (is_branch ? capacity * sizeof(struct order_child) : 0);
}

static struct order_node *create_node(struct sorted_order *order, uint32_t capacity, bool is_branch)
{
    size_t size = node_size(capacity, is_branch);
    struct order_node *node = cell_alloc(size);
    *node = (struct order_node){.capacity = capacity};
    order->bytes += cell_size(size);
    return node;
}

static void free_node(struct sorted_order *order, struct order_node *node, bool is_branch)
{
    size_t size = node_size(node->capacity, is_branch);
    order->bytes -= cell_size(size);
    cell_free(node, size);
}

/* Opens a gap for one element (and child) at a place. */
static void open_gap(struct order_node *node, uint32_t at, bool is_branch)
{
    uint32_t behind = node->count - at;
    memmove(&node->elements[at + 1], &node->elements[at], behind * sizeof(node->elements[0]));
    if (is_branch) {
        struct order_child *children = children_of(node);
        memmove(&children[at + 1], &children[at], behind * sizeof(children[0]));
    }
    node->count++;
}

/* Takes count elements out of a node from a place on, and a branch's children with them. */
static void close_gap(struct order_node *node, uint32_t at, uint32_t count, bool is_branch)
{
    node->count -= count;
    uint32_t behind = node->count - at;
    memmove(&node->elements[at], &node->elements[at + count], behind * sizeof(node->elements[0]));
    if (is_branch) {
        struct order_child *children = children_of(node);
        memmove(&children[at], &children[at + count], behind * sizeof(children[0]));
    }
}

/* How many elements of the set a node holds from a place on. */
static uint64_t total_from(const struct order_node *node, uint32_t at, bool is_branch)
{
    uint64_t total = 0;
    if (!is_branch) {
        return node->count - at;
    }
    for (; at < node->count; at++) {
        total += children_of_const(node)[at].total;
    }
    return total;
}

/* Moves what lies from a place on behind the last of another node; returns how many elements of the
 * set those were. */
static uint64_t move_tail(struct order_node *from, uint32_t at, struct order_node *to,
                          bool is_branch)
{
    uint32_t count = from->count - at;
    uint64_t total = total_from(from, at, is_branch);
    memcpy(&to->elements[to->count], &from->elements[at], count * sizeof(to->elements[0]));
    if (is_branch) {
        memcpy(children_of(to) + to->count, children_of(from) + at,
               count * sizeof(struct order_child));
    }
    from->count -= count;
    to->count += count;
    return total;
}

/* ---- Insertion ---- */

/* Splits the full child at a place of a branch that has room for one more. */
static void split_child(struct sorted_order *order, struct order_node *branch, uint32_t at,
                        bool is_branch, const struct sorted_cut *cut)
{
    struct order_node *left = children_of(branch)[at].node;
    struct order_node *right = create_node(order, NODE_MAX, is_branch);
    uint32_t kept = NODE_MAX / 2;
    if (at + 1 == branch->count && count_below(left, cut) == left->count) {
        kept = KEPT_AT_END;
    } else if (at == 0 && count_below(left, cut) == 0) {
        kept = NODE_MAX - KEPT_AT_END;
    }
    uint64_t moved = move_tail(left, kept, right, is_branch);
    if (!is_branch) {
        right->previous = left;
        right->next = left->next;
        if (left->next != NULL) {
            left->next->previous = right;
        }
        left->next = right;
    }
    open_gap(branch, at + 1, true);
    branch->elements[at + 1] = right->elements[0];
    children_of(branch)[at].total -= moved;
    children_of(branch)[at + 1] = (struct order_child){right, moved};
}

/* The root has room for one more afterwards. */
static void make_room(struct sorted_order *order, const struct sorted_cut *cut)
{
    struct order_node *root = order->root;
    if (root == NULL) {
        order->root = create_node(order, FIRST_LEAF_MAX, false);
    } else if (root->count == NODE_MAX) {
        struct order_node *above = create_node(order, NODE_MAX, true);
        above->count = 1;
        above->elements[0] = root->elements[0];
        children_of(above)[0] = (struct order_child){root, total_from(root, 0, order->height > 0)};
        split_child(order, above, 0, order->height > 0, cut);
        order->root = above;
        order->height++;
    } else if (root->count == root->capacity) {
        struct order_node *larger = create_node(order, root->capacity * 2, false);
        (void)move_tail(root, 0, larger, false);
        free_node(order, root, false);
        order->root = larger;
    }
}

void sorted_order_insert(struct sorted_order *order, const struct dense_entry *entry, double score)
{
    const struct sorted_cut cut = {score, dense_entry_member(entry), SORTED_CUT_MEMBERS_BELOW,
                                   NULL};
    const struct sorted_element element = {score, entry};
    make_room(order, &cut);
    struct order_node *node = order->root;
    for (uint32_t height = order->height; height > 0; height--) {
        uint32_t below = count_below(node, &cut);
        if (children_of(node)[child_at(below)].node->count == NODE_MAX) {
            split_child(order, node, child_at(below), height > 1, &cut);
            below = count_below(node, &cut);
        }
        if (below == 0) {
            node->elements[0] = element;
        }
        struct order_child *child = &children_of(node)[child_at(below)];
        child->total++;
        node = child->node;
    }
    uint32_t at = count_below(node, &cut);
    open_gap(node, at, false);
    node->elements[at] = element;
}

/* ---- Removal ---- */

/* Takes the child at a place, whose elements are elsewhere now, out of the tree. */
static void drop_child(struct sorted_order *order, struct order_node *branch, uint32_t at,
                       bool is_branch)
{
    struct order_node *child = children_of(branch)[at].node;
    if (!is_branch) {
        if (child->previous != NULL) {
            child->previous->next = child->next;
        }
        if (child->next != NULL) {
            child->next->previous = child->previous;
        }
    }
    free_node(order, child, is_branch);
    close_gap(branch, at, 1, true);
}

/* The child at a place lost an element: merges it with a neighbour if both are small enough. */
static void tend_child(struct sorted_order *order, struct order_node *branch, uint32_t at,
                       bool is_branch)
{
    struct order_child *children = children_of(branch);
    uint32_t count = children[at].node->count;
    if (count == 0) {
        drop_child(order, branch, at, is_branch);
        return;
    }
    branch->elements[at] = children[at].node->elements[0];
    if (count > SMALL_MAX) {
        return;
    }
    uint32_t left = at;
    if (at + 1 == branch->count || children[at + 1].node->count + count > MERGED_MAX) {
        if (at == 0 || children[at - 1].node->count + count > MERGED_MAX) {
            return;
        }
        left = at - 1;
    }
    children[left].total += move_tail(children[left + 1].node, 0, children[left].node, is_branch);
    drop_child(order, branch, left + 1, is_branch);
}

/* The way to a leaf: its branches by their height, and the child of each that it leads through. */
struct way {
    struct order_node *branches[HEIGHT_MAX];
    uint32_t places[HEIGHT_MAX];
};

/* Takes count elements out of the leaf that a way leads to. */
static void cut_leaf(struct sorted_order *order, const struct way *way, struct order_node *leaf,
                     uint32_t at, uint32_t count)
{
    close_gap(leaf, at, count, false);
    for (uint32_t height = 1; height <= order->height; height++) {
        children_of(way->branches[height])[way->places[height]].total -= count;
        tend_child(order, way->branches[height], way->places[height], height > 1);
    }
    while (order->height > 0 && order->root->count == 1) {
        struct order_node *root = order->root;
        order->root = children_of(root)[0].node;
        order->height--;
        free_node(order, root, true);
    }
    if (order->root->count == 0) {
        free_node(order, order->root, false);
        order->root = NULL;
    }
}

void sorted_order_remove(struct sorted_order *order, const struct dense_entry *entry, double score)
{
    const struct sorted_cut cut = {score, dense_entry_member(entry), SORTED_CUT_MEMBERS_UP_TO,
                                   entry};
    struct way way;
    struct order_node *node = order->root;
    ASSERT(node != NULL && order->height < HEIGHT_MAX);
    for (uint32_t height = order->height; height > 0; height--) {
        way.branches[height] = node;
        way.places[height] = child_at(count_below(node, &cut));
        node = children_of(node)[way.places[height]].node;
    }
    uint32_t below = count_below(node, &cut);
    ASSERT(below > 0 && node->elements[below - 1].entry == entry);
    cut_leaf(order, &way, node, below - 1, 1);
}

uint32_t sorted_order_take(struct sorted_order *order, uint64_t rank, uint32_t count_max,
                           const struct dense_entry **entries)
{
    struct way way;
    struct order_node *node = order->root;
    ASSERT(node != NULL && order->height < HEIGHT_MAX);
    for (uint32_t height = order->height; height > 0; height--) {
        way.branches[height] = node;
        way.places[height] = child_of_rank(node, &rank);
        node = children_of(node)[way.places[height]].node;
    }
    ASSERT(rank < node->count);
    uint32_t at = (uint32_t)rank;
    uint32_t count = node->count - at < count_max ? node->count - at : count_max;
    for (uint32_t i = 0; i < count; i++) {
        entries[i] = node->elements[at + i].entry;
    }
    cut_leaf(order, &way, node, at, count);
    return count;
}

/* ---- Compaction ---- */

void sorted_order_move_entry(void *order, const struct dense_entry *old,
                             const struct dense_entry *entry)
{
    const struct sorted_order *tree = order;
    struct sorted_cut cut = {0, dense_entry_member(entry), SORTED_CUT_MEMBERS_UP_TO, old};
    memcpy(&cut.score, dense_entry_value(entry).bytes, sizeof(cut.score));
    struct order_node *node = tree->root;
    for (uint32_t height = tree->height;; height--) {
        uint32_t at = child_at(count_below(node, &cut));
        ASSERT(height > 0 || node->elements[at].entry == old);
        if (node->elements[at].entry == old) {
            node->elements[at].entry = entry;
        }
        if (height == 0) {
            return;
        }
        node = children_of(node)[at].node;
    }
}

/* Compacts the nodes on the way to a rank. Returns how many elements of its leaf lie from that rank
 * on, 0 if there is no such rank. */
static uint64_t compact_way(struct sorted_order *order, uint64_t rank)
{
    struct order_node **link = &order->root;
    for (uint32_t height = order->height; height > 0; height--) {
        *link = cell_compact(*link, node_size(NODE_MAX, true));
        link = &children_of(*link)[child_of_rank(*link, &rank)].node;
    }
    struct order_node *leaf = *link;
    if (leaf == NULL || rank >= leaf->count) {
        return 0;
    }
    leaf = cell_compact(leaf, node_size(leaf->capacity, false));
    *link = leaf;
    if (leaf->previous != NULL) {
        leaf->previous->next = leaf;
    }
    if (leaf->next != NULL) {
        leaf->next->previous = leaf;
    }
    return leaf->count - rank;
}

uint64_t sorted_order_compact(struct sorted_order *order, uint64_t cursor, uint32_t *budget)
{
    do {
        uint64_t passed = compact_way(order, cursor);
        cursor = passed == 0 ? 0 : cursor + passed;
        *budget -= *budget > 0;
    } while (cursor != 0 && *budget > 0);
    return cursor;
}

/* ---- Freeing ---- */

bool sorted_order_free_some(struct sorted_order *order, uint32_t elements_max)
{
    for (uint32_t freed = 0; order->root != NULL && freed < elements_max;) {
        struct order_node *above = NULL;
        struct order_node *node = order->root;
        uint32_t height = order->height;
        for (; height > 0 && node->count > 0; height--) {
            above = node;
            node = children_of(node)[node->count - 1].node;
        }
        freed += height > 0 ? 1 : node->count;
        free_node(order, node, height > 0);
        if (above == NULL) {
            order->root = NULL;
        } else {
            above->count--;
        }
    }
    return order->root == NULL;
}
