/* graph.c -- the search in an HNSW graph; see graph.h. */
#include "search/vector/graph.h"

enum { BATCH_NODES = 64, VISIT_STEPS = 2, HEAP_STEPS = 16, EXPECTED_VISITS_MAX = 8192 };

struct beam {
    const struct graph *graph;
    const struct graph_search *search;
    struct candidate_heap *found;
    struct candidate_heap open; /* with negated distances, so that the nearest comes first */
    struct visited_set visited;
    double bound; /* no farther node is of interest */
};

uint32_t graph_descend(const struct graph *graph, const struct graph_search *search)
{
    const struct vector_space *space = &graph->store->space;
    uint32_t best = graph->entry;
    double best_distance = graph_distance(graph, search->vector, best, INFINITY);
    for (uint32_t level = graph_node(graph, best)->level; level > search->level;) {
        const uint32_t from = best;
        const struct graph_links *links = graph_links(graph, from, level);
        for (uint32_t i = 0; i < links->count; i++) {
            if (i + 1 < links->count) {
                vector_space_prefetch(space,
                                      vector_store_vector(graph->store, links->nodes[i + 1]));
            }
            const double distance =
                graph_distance(graph, search->vector, links->nodes[i], best_distance);
            if (distance < best_distance) {
                best = links->nodes[i];
                best_distance = distance;
            }
            search_charge(search->work, space->steps);
        }
        level -= best == from;
    }
    return best;
}

static bool is_result(const struct beam *beam, uint32_t node)
{
    const struct vector_store *store = beam->graph->store;
    if (beam->search->allowed == NULL) {
        return node_set_has(&beam->graph->live, node);
    }
    uint32_t next = vector_store_node(store, node)->first_owner;
    while (next != OWNER_NONE) {
        const struct vector_owner *owner = vector_store_owner(store, next);
        if (doc_set_has(beam->search->allowed, owner->doc)) {
            return true;
        }
        next = owner->next_of_node;
        search_charge(beam->search->work, VISIT_STEPS);
    }
    return false;
}

static void consider(struct beam *beam, uint32_t node)
{
    const struct graph_search *search = beam->search;
    struct candidate_heap *found = beam->found;
    const double distance = graph_distance(beam->graph, search->vector, node, beam->bound);
    search_charge(search->work, beam->graph->store->space.steps);
    const bool is_in_reach = distance <= search->reach;
    if (distance >= beam->bound && found->count >= search->ef && !is_in_reach) {
        return;
    }
    search_charge(search->work, HEAP_STEPS);
    mem_prefetch(graph_node(beam->graph, node));
    candidate_heap_push(&beam->open, node, -distance);
    if (!is_result(beam, node)) {
        return;
    }
    const bool grows =
        is_in_reach && (found->count == 0 || found->items[0].distance <= search->reach);
    candidate_heap_offer(found, (struct neighbor){node, distance}, grows ? UINT32_MAX : search->ef);
    if (found->count >= search->ef) {
        const double farthest = found->items[0].distance;
        beam->bound = search->reach > farthest ? search->reach : farthest;
    }
}

/* Takes the nodes in batches, so that their vectors load while earlier ones are compared. */
static bool expand(struct beam *beam, uint32_t from)
{
    const struct graph_search *search = beam->search;
    const struct vector_store *store = beam->graph->store;
    const struct graph_links *links = graph_links(beam->graph, from, search->level);
    const uint32_t count = links->count + (search->level == 0);
    if (!visited_set_fit(&beam->visited, count, search->work)) {
        return false;
    }
    for (uint32_t at = 0; at < count;) {
        uint32_t batch[BATCH_NODES];
        uint32_t batched = 0;
        for (; at < count && batched < BATCH_NODES; at++) {
            const uint32_t node =
                at < links->count ? links->nodes[at] : graph_node(beam->graph, from)->next;
            if (visited_set_add(&beam->visited, node)) {
                mem_prefetch(vector_store_vector(store, node));
                batch[batched++] = node;
            }
        }
        for (uint32_t i = 0; i < batched; i++) {
            if (i + 1 < batched) {
                vector_space_prefetch(&store->space, vector_store_vector(store, batch[i + 1]));
            }
            consider(beam, batch[i]);
        }
    }
    search_charge(search->work, HEAP_STEPS + VISIT_STEPS * (uint64_t)count);
    return beam->visited.count <= search->visits_max &&
           (beam->found->account == NULL || !beam->found->account->is_stopped);
}

bool graph_search_level(const struct graph *graph, const struct graph_search *search,
                        uint32_t start, struct candidate_heap *found)
{
    struct beam beam = {
        .graph = graph,
        .search = search,
        .found = found,
        .open = {.account = found->account},
        .visited = {.account = found->account},
        .bound = INFINITY,
    };
    const uint64_t expected = min_u64(((uint64_t)search->ef + 16) * graph->m, EXPECTED_VISITS_MAX);
    bool is_running = visited_set_fit(
        &beam.visited, (uint32_t)min_u64(expected, graph->nodes.count), search->work);
    if (is_running) {
        (void)visited_set_add(&beam.visited, start);
        consider(&beam, start);
    }
    while (is_running && beam.open.count > 0 && -beam.open.items[0].distance <= beam.bound) {
        is_running = expand(&beam, candidate_heap_pop(&beam.open).doc);
    }
    candidate_heap_deinit(&beam.open);
    visited_set_deinit(&beam.visited);
    return is_running;
}
