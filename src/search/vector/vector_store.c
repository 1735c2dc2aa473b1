/* vector_store.c -- see vector_store.h. */
#include "search/vector/vector_store.h"

#include "base/hash.h"

enum { RECORD_STEPS = 4 };

void vector_store_init(struct vector_store *store, const struct vector_options *options,
                       struct search_memory *memory, uint64_t seed)
{
    *store = (struct vector_store){
        .space = vector_space_of(options),
        .memory = memory,
        .seed = seed,
        .vectors = record_array_of(memory, vector_space_of(options).bytes),
        .nodes = record_array_of(memory, sizeof(struct stored_node)),
        .owners = record_array_of(memory, sizeof(struct vector_owner)),
        .first_owners = record_array_of(memory, sizeof(uint32_t)),
        .unused_owner = OWNER_NONE,
    };
}

void vector_store_clear(struct vector_store *store, struct search_work *work)
{
    record_array_truncate(&store->vectors, 0, work);
    record_array_truncate(&store->nodes, 0, work);
    record_array_truncate(&store->owners, 0, work);
    record_array_truncate(&store->first_owners, 0, work);
    node_set_clear(&store->unused_nodes, store->memory);
    store->unused_owner = OWNER_NONE;
    store->owners_count = store->docs_count = store->owned_count = store->owned_end = 0;
}

static struct stored_node *change_node(struct vector_store *store, uint32_t node)
{
    return record_array_change(&store->nodes, node);
}

static struct vector_owner *change_owner(struct vector_store *store, uint32_t owner)
{
    return record_array_change(&store->owners, owner);
}

/* ---- The hash table, which uses linear hashing to change its size one bucket at a time ---- */

static uint32_t highest_bit(uint32_t number)
{
    return 1U << (31 - __builtin_clz(number));
}

/* Returns the node that holds the bucket. */
static uint32_t find_bucket(const struct vector_store *store, uint32_t hash)
{
    const uint32_t bit = highest_bit(store->nodes.count);
    const uint32_t wide = hash & (bit | (bit - 1));
    return wide < store->nodes.count ? wide : wide - bit;
}

static void enter_node(struct vector_store *store, uint32_t node)
{
    struct stored_node *stored = change_node(store, node);
    uint32_t *bucket = &change_node(store, find_bucket(store, stored->hash))->bucket;
    stored->next_in_bucket = *bucket;
    *bucket = node;
}

static void enter_chain(struct vector_store *store, uint32_t node)
{
    while (node != NODE_NONE) {
        const uint32_t next = vector_store_node(store, node)->next_in_bucket;
        enter_node(store, node);
        node = next;
    }
}

static void withdraw_node(struct vector_store *store, uint32_t node)
{
    const struct stored_node *stored = change_node(store, node);
    uint32_t *link = &change_node(store, find_bucket(store, stored->hash))->bucket;
    while (*link != node) {
        link = &change_node(store, *link)->next_in_bucket;
    }
    *link = stored->next_in_bucket;
    store->owned_count--;
}

static uint32_t find_node(const struct vector_store *store, const uint8_t *vector, uint32_t hash)
{
    uint32_t node = store->nodes.count == 0
                        ? NODE_NONE
                        : vector_store_node(store, find_bucket(store, hash))->bucket;
    while (node != NODE_NONE &&
           (vector_store_node(store, node)->hash != hash ||
            memcmp(vector_store_vector(store, node), vector, store->space.bytes) != 0)) {
        node = vector_store_node(store, node)->next_in_bucket;
    }
    return node;
}

/* ---- Nodes ---- */

static uint32_t append_node(struct vector_store *store)
{
    const uint32_t node = store->nodes.count;
    (void)record_array_push(&store->vectors);
    struct stored_node *stored = record_array_push(&store->nodes);
    *stored = (struct stored_node){.first_owner = OWNER_NONE, .bucket = NODE_NONE};
    if (node > 0) {
        struct stored_node *split = change_node(store, node - highest_bit(node));
        const uint32_t chain = split->bucket;
        split->bucket = NODE_NONE;
        enter_chain(store, chain);
    }
    return node;
}

static uint32_t create_node(struct vector_store *store, const uint8_t *vector, uint32_t hash,
                            struct search_work *work)
{
    const uint32_t node = store->unused_nodes.count > 0 ? node_set_take(&store->unused_nodes, work)
                                                        : append_node(store);
    memcpy(record_array_change(&store->vectors, node), vector, store->space.bytes);
    change_node(store, node)->hash = hash;
    enter_node(store, node);
    store->owned_count++;
    store->owned_end = max_u32(store->owned_end, node + 1);
    search_charge(work, 4 * store->space.steps); /* new pages cause faults */
    return node;
}

void vector_store_release(struct vector_store *store, uint32_t node, struct search_work *work)
{
    node_set_add(&store->unused_nodes, store->memory, node);
    while (store->nodes.count > 0 &&
           node_set_remove(&store->unused_nodes, store->nodes.count - 1)) {
        const uint32_t last = store->nodes.count - 1;
        const uint32_t chain = vector_store_node(store, last)->bucket;
        store->owned_end = min_u32(store->owned_end, last);
        record_array_truncate(&store->vectors, last, work);
        record_array_truncate(&store->nodes, last, work);
        enter_chain(store, chain);
        search_charge(work, RECORD_STEPS);
    }
}

uint32_t vector_store_find_straggler(struct vector_store *store, struct search_work *work)
{
    while (store->owned_end > 0 &&
           vector_store_node(store, store->owned_end - 1)->first_owner == OWNER_NONE) {
        store->owned_end--;
        search_charge(work, 1);
    }
    struct node_set *unused = &store->unused_nodes;
    if (unused->count == 0 || store->owned_end - store->owned_count <= store->owned_count / 4) {
        return NODE_NONE;
    }
    unused->floor = node_set_next(unused, unused->floor, work);
    return unused->floor < store->owned_end ? store->owned_end - 1 : NODE_NONE;
}

uint32_t vector_store_move(struct vector_store *store, uint32_t node, struct search_work *work)
{
    struct stored_node *old = change_node(store, node);
    withdraw_node(store, node);
    const uint32_t moved = create_node(store, vector_store_vector(store, node), old->hash, work);
    ASSERT(moved < node);
    change_node(store, moved)->first_owner = old->first_owner;
    while (old->first_owner != OWNER_NONE) {
        struct vector_owner *owner = change_owner(store, old->first_owner);
        owner->node = moved;
        old->first_owner = owner->next_of_node;
        search_charge(work, RECORD_STEPS);
    }
    return moved;
}

/* ---- Owners ---- */

static void add_owner(struct vector_store *store, uint32_t doc, uint32_t node,
                      struct search_work *work)
{
    while (store->first_owners.count <= doc) {
        *(uint32_t *)record_array_push(&store->first_owners) = OWNER_NONE;
        search_charge(work, 1);
    }
    uint32_t owner = store->unused_owner;
    if (owner == OWNER_NONE) {
        owner = store->owners.count;
        (void)record_array_push(&store->owners);
    } else {
        store->unused_owner = vector_store_owner(store, owner)->next_of_doc;
    }
    uint32_t *of_doc = record_array_change(&store->first_owners, doc);
    uint32_t *of_node = &change_node(store, node)->first_owner;
    *change_owner(store, owner) = (struct vector_owner){doc, node, *of_doc, *of_node, OWNER_NONE};
    if (*of_node != OWNER_NONE) {
        change_owner(store, *of_node)->previous_of_node = owner;
    }
    store->docs_count += *of_doc == OWNER_NONE;
    store->owners_count++;
    *of_doc = *of_node = owner;
}

uint32_t vector_store_add(struct vector_store *store, uint32_t doc, const uint8_t *vector,
                          struct search_work *work)
{
    const uint32_t hash =
        (uint32_t)hash_bytes(store->seed, (struct slice){vector, store->space.bytes});
    const uint32_t found = find_node(store, vector, hash);
    const uint32_t node = found == NODE_NONE ? create_node(store, vector, hash, work) : found;
    add_owner(store, doc, node, work);
    return found == NODE_NONE ? node : NODE_NONE;
}

uint32_t vector_store_detach(struct vector_store *store, uint32_t doc)
{
    const uint32_t first = vector_store_first_owner(store, doc);
    if (first != OWNER_NONE) {
        *(uint32_t *)record_array_change(&store->first_owners, doc) = OWNER_NONE;
        store->docs_count--;
    }
    return first;
}

uint32_t vector_store_drop(struct vector_store *store, uint32_t owner)
{
    struct vector_owner *dropped = change_owner(store, owner);
    struct stored_node *stored = change_node(store, dropped->node);
    if (dropped->previous_of_node == OWNER_NONE) {
        stored->first_owner = dropped->next_of_node;
    } else {
        change_owner(store, dropped->previous_of_node)->next_of_node = dropped->next_of_node;
    }
    if (dropped->next_of_node != OWNER_NONE) {
        change_owner(store, dropped->next_of_node)->previous_of_node = dropped->previous_of_node;
    }
    dropped->next_of_doc = store->unused_owner;
    store->unused_owner = owner;
    store->owners_count--;
    if (stored->first_owner != OWNER_NONE) {
        return NODE_NONE;
    }
    withdraw_node(store, dropped->node);
    return dropped->node;
}
