/* vector_index.c -- the changes of a vector index; see vector_index.h. */
#include "search/vector/vector_index_internal.h"

#include "search/vector/graph_change.h"

enum {
    /* A sweep begins at one dead node for this many live ones. */
    LIVE_PER_DEAD_TO_SWEEP = 16,
    /* Linking waits for the sweep at one dead node for this many live ones. */
    LIVE_PER_DEAD_TO_WAIT = 4,
    OWNER_STEPS = 32,
};

struct vector_index *vector_index_create(const struct vector_options *options,
                                         struct search_memory *memory, uint64_t seed)
{
    struct vector_index *index = search_alloc(memory, sizeof(*index));
    *index = (struct vector_index){.algorithm = options->algorithm};
    vector_store_init(&index->store, options, memory, seed);
    graph_init(&index->graph, &index->store, options, seed);
    return index;
}

static void clear(struct vector_index *index, struct search_work *work)
{
    node_set_clear(&index->unlinked, index->store.memory);
    node_set_clear(&index->not_finite, index->store.memory);
    graph_clear(&index->graph, work);
    vector_store_clear(&index->store, work);
}

void vector_index_destroy(struct vector_index *index, struct search_work *work)
{
    clear(index, work);
    search_free(index->store.memory, index, sizeof(*index));
}

struct vector_index *vector_index_copy_top(const struct vector_index *index)
{
    struct vector_index *copy = mem_alloc(sizeof(*copy));
    *copy = *index;
    copy->graph.store = &copy->store;
    return copy;
}

/* Of the other sets, queries read only the counts. */
void vector_index_own_sets(struct vector_index *index)
{
    doc_set_own(&index->graph.live.bits, index->store.memory);
    doc_set_own(&index->unlinked.bits, index->store.memory);
    doc_set_own(&index->not_finite.bits, index->store.memory);
}

static void note_new_node(struct vector_index *index, uint32_t node)
{
    const struct vector_store *store = &index->store;
    if (index->algorithm == VECTOR_HNSW) {
        const bool is_finite =
            vector_space_is_finite(&store->space, vector_store_vector(store, node));
        node_set_add(is_finite ? &index->unlinked : &index->not_finite, store->memory, node);
    }
}

static void note_unowned_node(struct vector_index *index, uint32_t node, struct search_work *work)
{
    if (node_set_has(&index->graph.live, node)) {
        graph_remove(&index->graph, node);
        return;
    }
    (void)node_set_remove(&index->unlinked, node);
    (void)node_set_remove(&index->not_finite, node);
    vector_store_release(&index->store, node, work);
}

void vector_index_replace(struct vector_index *index, uint32_t old_doc, uint32_t doc,
                          const struct field_values *values, struct search_work *work)
{
    struct vector_store *store = &index->store;
    /* The old owners are dropped last, so that the nodes of unchanged vectors stay. */
    uint32_t old_owner = vector_store_detach(store, old_doc);
    if (doc != DOC_NONE && values != NULL && values->count > 0) {
        uint8_t *prepared = mem_alloc(store->space.bytes);
        for (uint32_t i = 0; i < values->count; i++) {
            vector_space_prepare(&store->space, values->items[i].vector, prepared);
            const uint32_t node = vector_store_add(store, doc, prepared, work);
            if (node != NODE_NONE) {
                note_new_node(index, node);
            }
            search_charge(work, OWNER_STEPS + store->space.bytes / 4);
        }
        mem_free(prepared);
    }
    while (old_owner != OWNER_NONE) {
        const uint32_t next = vector_store_owner(store, old_owner)->next_of_doc;
        const uint32_t node = vector_store_drop(store, old_owner);
        if (node != NODE_NONE) {
            note_unowned_node(index, node, work);
        }
        search_charge(work, OWNER_STEPS);
        old_owner = next;
    }
}

/* After many removals, the last vectors move to unused nodes, so that blocks can be freed. */
static bool compact(struct vector_index *index, struct search_work *work)
{
    struct vector_store *store = &index->store;
    const uint32_t node = vector_store_find_straggler(store, work);
    if (node != NODE_NONE) {
        note_new_node(index, vector_store_move(store, node, work));
        note_unowned_node(index, node, work);
        search_charge(work, store->space.bytes / 4);
        return true;
    }
    /* A few dead nodes at the end can hold many blocks. */
    if (index->graph.dead.count > 0 && store->unused_nodes.count > store->owned_count / 2) {
        graph_sweep(&index->graph, work);
        return true;
    }
    return false;
}

bool vector_index_maintain(struct vector_index *index, struct search_work *work)
{
    struct graph *graph = &index->graph;
    if (index->store.owners_count == 0) {
        clear(index, work);
        return false;
    }
    const uint32_t dead = graph_count_dead(graph);
    const bool can_sweep =
        graph_is_sweeping(graph) || dead > graph->live.count / LIVE_PER_DEAD_TO_SWEEP;
    const bool can_link =
        index->unlinked.count > 0 && dead <= graph->live.count / LIVE_PER_DEAD_TO_WAIT;
    index->has_swept_last = can_sweep && !(can_link && index->has_swept_last);
    if (index->has_swept_last) {
        graph_sweep(graph, work);
    } else if (can_link) {
        graph_add(graph, node_set_take(&index->unlinked, work), work);
    } else {
        return compact(index, work);
    }
    return true;
}

struct vector_figures vector_index_figures(const struct vector_index *index)
{
    return (struct vector_figures){index->store.owners_count, index->unlinked.count};
}
