/* graph_change.c -- see graph_change.h. */
#include "search/vector/graph_change.h"

enum { LEVEL_MAX = 24, SWEPT_NODES_MAX = 256, NODE_STEPS = 8 };

/* The links of one node on one level. */
struct linking {
    struct graph *graph;
    uint32_t node;
    uint32_t level;
    struct search_work *work;
};

void graph_init(struct graph *graph, struct vector_store *store,
                const struct vector_options *options, uint64_t seed)
{
    *graph = (struct graph){.store = store, .m = max_u32(options->m, 2), .entry = NODE_NONE};
    graph->ef_construction = max_u32(options->ef_construction, graph->m);
    const size_t unit = _Alignof(struct graph_node);
    const size_t bytes = sizeof(struct graph_node) + graph_links_bytes(graph, 0);
    graph->nodes = record_array_of(store->memory, (bytes + unit - 1) / unit * unit);
    prng_init(&graph->prng, seed);
}

static struct graph_node *change_node(struct graph *graph, uint32_t node)
{
    return record_array_change(&graph->nodes, node);
}

static struct graph_links *change_links(struct graph *graph, uint32_t node, uint32_t level)
{
    struct graph_node *record = change_node(graph, node);
    if (level == 0) {
        return (void *)(record + 1);
    }
    const size_t bytes = graph_links_bytes(graph, 1);
    record->upper_links =
        search_own(graph->store->memory, record->upper_links, record->level * bytes);
    return (void *)(record->upper_links + (level - 1) * bytes);
}

static void reset_node(struct graph *graph, uint32_t node, uint32_t level)
{
    struct graph_node *record = change_node(graph, node);
    const size_t bytes = graph_links_bytes(graph, 1);
    record->upper_links = search_resize(graph->store->memory, record->upper_links,
                                        record->level * bytes, level * bytes);
    record->level = level;
    for (uint32_t i = 0; i <= level; i++) {
        change_links(graph, node, i)->count = 0;
    }
}

void graph_clear(struct graph *graph, struct search_work *work)
{
    for (uint32_t node = 0; node < graph->nodes.count; node++) {
        reset_node(graph, node, 0);
        search_charge(work, NODE_STEPS);
    }
    record_array_truncate(&graph->nodes, 0, work);
    node_set_clear(&graph->live, graph->store->memory);
    node_set_clear(&graph->dead, graph->store->memory);
    node_set_clear(&graph->doomed, graph->store->memory);
    graph->entry = NODE_NONE;
    graph->unswept = 0;
}

/* ---- The choice of links ---- */

static struct graph_links *links_of(const struct linking *linking)
{
    return change_links(linking->graph, linking->node, linking->level);
}

static bool has_link(const struct linking *linking, uint32_t node)
{
    const struct graph_links *links = links_of(linking);
    search_charge(linking->work, 1 + links->count / 4);
    for (uint32_t i = 0; i < links->count; i++) {
        if (links->nodes[i] == node) {
            return true;
        }
    }
    return false;
}

static void add_candidate(const struct linking *linking, uint32_t node,
                          struct candidate_heap *candidates)
{
    const struct vector_store *store = linking->graph->store;
    const uint8_t *vector = vector_store_vector(store, linking->node);
    candidate_heap_push(candidates, node, graph_distance(linking->graph, vector, node, INFINITY));
    search_charge(linking->work, store->space.steps);
}

/* Whether a search gets nearer to the candidate through one of the existing links. */
static bool is_covered(const struct linking *linking, struct neighbor candidate)
{
    const struct graph *graph = linking->graph;
    const struct graph_links *links = links_of(linking);
    const uint8_t *vector = vector_store_vector(graph->store, candidate.doc);
    for (uint32_t i = 0; i < links->count; i++) {
        search_charge(linking->work, graph->store->space.steps);
        if (graph_distance(graph, vector, links->nodes[i], candidate.distance) <
            candidate.distance) {
            return true;
        }
    }
    return false;
}

/* Appends links to the nearest candidates that are not covered, and sorts the candidates. */
static void choose_links(const struct linking *linking, struct candidate_heap *candidates,
                         uint32_t links_max)
{
    const struct vector_store *store = linking->graph->store;
    struct graph_links *links = links_of(linking);
    candidate_heap_sort(candidates, linking->work);
    for (uint32_t i = 0; i < candidates->count && links->count < links_max; i++) {
        const struct neighbor candidate = candidates->items[i];
        if (i + 1 < candidates->count) {
            vector_space_prefetch(&store->space,
                                  vector_store_vector(store, candidates->items[i + 1].doc));
        }
        if (candidate.doc != linking->node && !is_covered(linking, candidate)) {
            links->nodes[links->count++] = candidate.doc;
        }
    }
}

static void add_link(const struct linking *linking, uint32_t node)
{
    struct graph_links *links = links_of(linking);
    const uint32_t links_max = graph_links_max(linking->graph, linking->level);
    if (has_link(linking, node)) {
        return;
    }
    if (links->count < links_max) {
        links->nodes[links->count++] = node;
        return;
    }
    struct candidate_heap candidates = {0};
    add_candidate(linking, node, &candidates);
    while (links->count > 0) {
        add_candidate(linking, links->nodes[--links->count], &candidates);
    }
    choose_links(linking, &candidates, links_max);
    candidate_heap_deinit(&candidates);
}

/* Offers the reverse of each link from this position on. */
static void link_back(const struct linking *linking, uint32_t from)
{
    const struct graph_links *links = links_of(linking);
    struct linking reverse = *linking;
    for (uint32_t i = from; i < links->count; i++) {
        reverse.node = links->nodes[i];
        add_link(&reverse, linking->node);
    }
}

/* Replaces the links by the result of a search, which begins at start or, with NODE_NONE, at the
 * entry. Returns the nearest live node, or the start if the search has found none. */
static uint32_t link_by_search(const struct linking *linking, uint32_t start)
{
    const struct graph *graph = linking->graph;
    const struct graph_search search = {
        .vector = vector_store_vector(graph->store, linking->node),
        .level = linking->level,
        .ef = graph->ef_construction,
        .reach = NAN,
        .visits_max = UINT32_MAX,
        .work = linking->work,
    };
    start = start == NODE_NONE ? graph_descend(graph, &search) : start;
    struct candidate_heap found = {0};
    const bool is_complete = graph_search_level(graph, &search, start, &found);
    ASSERT(is_complete);
    links_of(linking)->count = 0;
    choose_links(linking, &found, graph->m);
    link_back(linking, 0);
    const uint32_t nearest = found.count > 0 ? found.items[0].doc : start;
    candidate_heap_deinit(&found);
    return nearest;
}

/* ---- Adding and removing ---- */

static void offer_entry(struct graph *graph, uint32_t node)
{
    if (graph->entry == NODE_NONE ||
        graph_node(graph, node)->level > graph_node(graph, graph->entry)->level) {
        graph->entry = node;
    }
}

void graph_add(struct graph *graph, uint32_t node, struct search_work *work)
{
    while (graph->nodes.count <= node) {
        memset(record_array_push(&graph->nodes), 0,
               sizeof(struct graph_node) + sizeof(struct graph_links));
        search_charge(work, NODE_STEPS);
    }
    uint32_t level = 0;
    while (level < LEVEL_MAX && prng_below(&graph->prng, graph->m) == 0) {
        level++;
    }
    reset_node(graph, node, level);
    struct graph_node *record = change_node(graph, node);
    record->previous = record->next = node;
    if (graph->entry != NODE_NONE) {
        uint32_t nearest = NODE_NONE;
        for (uint32_t i = min_u32(level, graph_node(graph, graph->entry)->level) + 1; i > 0; i--) {
            nearest = link_by_search(&(struct linking){graph, node, i - 1, work}, nearest);
        }
        ASSERT(node_set_has(&graph->live, nearest));
        record->previous = nearest;
        record->next = graph_node(graph, nearest)->next;
        change_node(graph, nearest)->next = node;
        change_node(graph, record->next)->previous = node;
    }
    node_set_add(&graph->live, graph->store->memory, node);
    offer_entry(graph, node);
}

/* Takes the highest neighbour. If a higher node exists elsewhere, the next sweep finds it. */
static void replace_entry(struct graph *graph)
{
    const uint32_t old = graph->entry;
    graph->entry = graph->live.count == 0 ? NODE_NONE : graph_node(graph, old)->next;
    for (uint32_t level = 1; level <= graph_node(graph, old)->level; level++) {
        const struct graph_links *links = graph_links(graph, old, level);
        for (uint32_t i = 0; i < links->count; i++) {
            if (node_set_has(&graph->live, links->nodes[i])) {
                offer_entry(graph, links->nodes[i]);
            }
        }
    }
}

void graph_remove(struct graph *graph, uint32_t node)
{
    const struct graph_node record = *graph_node(graph, node);
    change_node(graph, record.previous)->next = record.next;
    change_node(graph, record.next)->previous = record.previous;
    (void)node_set_remove(&graph->live, node);
    node_set_add(&graph->dead, graph->store->memory, node);
    if (graph->entry == node) {
        replace_entry(graph);
    }
}

/* ---- The sweep ---- */

/* Moves the links to doomed nodes to the end, and returns the number of the other links. */
static uint32_t partition_links(const struct linking *linking)
{
    struct graph_links *links = links_of(linking);
    uint32_t kept = 0;
    for (uint32_t i = 0; i < links->count; i++) {
        const uint32_t node = links->nodes[i];
        if (!node_set_has(&linking->graph->doomed, node)) {
            links->nodes[i] = links->nodes[kept];
            links->nodes[kept++] = node;
        }
    }
    search_charge(linking->work, NODE_STEPS + links->count);
    return kept;
}

/* Replaces the links from position kept on by links to the neighbours of their nodes. */
static void bypass_doomed(const struct linking *linking, uint32_t kept)
{
    const struct graph *graph = linking->graph;
    struct graph_links *links = links_of(linking);
    struct candidate_heap candidates = {0};
    struct visited_set visited = {0};
    for (uint32_t i = kept; i < links->count; i++) {
        const struct graph_links *onward = graph_links(graph, links->nodes[i], linking->level);
        const bool has_room = visited_set_fit(&visited, onward->count, linking->work);
        ASSERT(has_room);
        for (uint32_t j = 0; j < onward->count; j++) {
            const uint32_t node = onward->nodes[j];
            if (!has_link(linking, node) && node_set_has(&graph->live, node) &&
                visited_set_add(&visited, node)) {
                add_candidate(linking, node, &candidates);
            }
        }
    }
    const uint32_t count = links->count;
    links->count = kept;
    choose_links(linking, &candidates, count);
    link_back(linking, kept);
    candidate_heap_deinit(&candidates);
    visited_set_deinit(&visited);
}

/* Removes a node's links to doomed nodes, and returns whether it had any. */
static bool repair_node(struct graph *graph, uint32_t node, struct search_work *work)
{
    const bool is_live = node_set_has(&graph->live, node);
    if (is_live) {
        offer_entry(graph, node);
    }
    bool is_changed = false;
    for (uint32_t level = 0; level <= graph_node(graph, node)->level; level++) {
        const struct linking linking = {graph, node, level, work};
        struct graph_links *links = links_of(&linking);
        const uint32_t kept = partition_links(&linking);
        if (kept == links->count) {
            continue;
        }
        is_changed = true;
        if (!is_live) {
            links->count = kept;
        } else if (2 * kept > links->count) {
            bypass_doomed(&linking, kept);
        } else {
            (void)link_by_search(&linking, NODE_NONE);
        }
    }
    return is_changed;
}

void graph_sweep(struct graph *graph, struct search_work *work)
{
    if (!graph_is_sweeping(graph)) {
        node_set_clear(&graph->doomed, graph->store->memory);
        graph->doomed = graph->dead;
        graph->dead = (struct node_set){0};
        graph->unswept = graph->nodes.count;
    }
    for (uint32_t i = 0; i < SWEPT_NODES_MAX && graph_is_sweeping(graph); i++) {
        if (graph->unswept > 0) {
            const uint32_t node = --graph->unswept;
            if (!node_set_has(&graph->doomed, node) && repair_node(graph, node, work)) {
                return;
            }
            search_charge(work, 1);
        } else {
            const uint32_t node = node_set_take(&graph->doomed, work);
            reset_node(graph, node, 0);
            vector_store_release(graph->store, node, work);
            record_array_truncate(&graph->nodes,
                                  min_u32(graph->nodes.count, graph->store->nodes.count), work);
            search_charge(work, NODE_STEPS);
        }
    }
}
