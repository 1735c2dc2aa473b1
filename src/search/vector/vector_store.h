/* vector_store.h -- the distinct vectors of a field, and the documents that own them.
 *
 * Equal vectors share one node, however many documents have them. Duplicates therefore cannot fill
 * each other's links in the graph, and a document that is written again finds its old nodes.
 */
#ifndef QUORUM_SEARCH_VECTOR_VECTOR_STORE_H
#define QUORUM_SEARCH_VECTOR_VECTOR_STORE_H

#include "search/record_array.h"
#include "search/vector/node_set.h"
#include "search/vector/vector_space.h"

#define OWNER_NONE UINT32_MAX

/* One vector of one document. It is in a list of the document, and in a list of the node. */
struct vector_owner {
    uint32_t doc;
    uint32_t node;
    uint32_t next_of_doc; /* or the next unused owner */
    uint32_t next_of_node;
    uint32_t previous_of_node;
};

struct stored_node {
    uint32_t first_owner;
    /* The hash table has one bucket for each node, and holds the nodes that have owners. */
    uint32_t hash;
    uint32_t next_in_bucket;
    uint32_t bucket;
};

struct vector_store {
    struct vector_space space;
    struct search_memory *memory;
    uint64_t seed;
    struct record_array vectors;      /* by node */
    struct record_array nodes;        /* struct stored_node */
    struct record_array owners;       /* struct vector_owner */
    struct record_array first_owners; /* uint32_t, by document */
    struct node_set unused_nodes;
    uint32_t unused_owner;
    uint32_t owners_count;
    uint32_t docs_count;
    uint32_t owned_count; /* of nodes */
    uint32_t owned_end;   /* no node from this one on has an owner */
};

void vector_store_init(struct vector_store *store, const struct vector_options *options,
                       struct search_memory *memory, uint64_t seed);
/* Leaves an empty store, which holds no memory. */
void vector_store_clear(struct vector_store *store, struct search_work *work);

static inline const uint8_t *vector_store_vector(const struct vector_store *store, uint32_t node)
{
    return record_array_at(&store->vectors, node);
}

static inline const struct stored_node *vector_store_node(const struct vector_store *store,
                                                          uint32_t node)
{
    return record_array_at(&store->nodes, node);
}

static inline const struct vector_owner *vector_store_owner(const struct vector_store *store,
                                                            uint32_t owner)
{
    return record_array_at(&store->owners, owner);
}

/* The start of a document's list, or OWNER_NONE. Any number is accepted. */
static inline uint32_t vector_store_first_owner(const struct vector_store *store, uint32_t doc)
{
    return doc < store->first_owners.count
               ? *(const uint32_t *)record_array_at(&store->first_owners, doc)
               : OWNER_NONE;
}

/* Gives a prepared vector to a document. Returns its node if that is new, or else NODE_NONE. */
uint32_t vector_store_add(struct vector_store *store, uint32_t doc, const uint8_t *vector,
                          struct search_work *work);

/* Takes a document's list away and returns its start. Its owners remain until they are dropped. */
uint32_t vector_store_detach(struct vector_store *store, uint32_t doc);

/* Drops a detached owner. Returns its node if that has no owner now, or else NODE_NONE. */
uint32_t vector_store_drop(struct vector_store *store, uint32_t owner);

/* Lets a node without owners be used again. Its vector is readable until then. */
void vector_store_release(struct vector_store *store, uint32_t node, struct search_work *work);

/* Returns the highest node that has an owner, if enough lower nodes are unused to justify moving
 * it. Otherwise it returns NODE_NONE. */
uint32_t vector_store_find_straggler(struct vector_store *store, struct search_work *work);

/* Gives the vector and the owners of a straggler to the lowest unused node, and returns that. */
uint32_t vector_store_move(struct vector_store *store, uint32_t node, struct search_work *work);

#endif
