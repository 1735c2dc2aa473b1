/* vector_find.c -- the queries of a vector index; see vector_index.h.
 *
 * A query searches the graph if that is expected to be faster than a scan of the allowed documents.
 * A filter can exclude the whole neighbourhood of the query. The search therefore has a budget, and
 * the query falls back to the scan when it is used up.
 */
#include "search/vector/vector_index_internal.h"

enum {
    SCANNED_VECTORS_MIN = 1000, /* up to this many are always scanned, which is exact */
    RANGE_EF_MIN = 32,
    SCAN_BATCH = 64,
    SCAN_LOOKAHEAD = 4,
    DOC_STEPS = 2,
    HEAP_STEPS = 32,
};

struct finder {
    const struct vector_index *index;
    const struct vector_store *store;
    const struct vector_search *search;
    const uint8_t *vector;
    uint32_t limit;
    bool is_range;
    double bound; /* no farther document is of interest */
    struct candidate_heap found;
    struct visited_set measured; /* documents with several vectors */
};

static void offer_doc(struct finder *finder, uint32_t doc, double distance)
{
    if (distance > finder->bound || (finder->is_range && isnan(distance))) {
        return;
    }
    candidate_heap_offer(&finder->found, (struct neighbor){doc, distance}, finder->limit);
    if (!finder->is_range && finder->found.count == finder->limit) {
        finder->bound = finder->found.items[0].distance;
    }
    search_charge(finder->search->work, HEAP_STEPS);
}

static double measure_node(const struct finder *finder, uint32_t node)
{
    const struct vector_store *store = finder->store;
    search_charge(finder->search->work, store->space.steps);
    return vector_space_distance(&store->space, finder->vector, vector_store_vector(store, node),
                                 finder->bound);
}

/* Offers a document with the distance of its nearest vector. */
static void measure_doc(struct finder *finder, const struct vector_owner *owner)
{
    double nearest = measure_node(finder, owner->node);
    while (owner->next_of_doc != OWNER_NONE && !finder->search->work->is_stopped) {
        owner = vector_store_owner(finder->store, owner->next_of_doc);
        const double distance = measure_node(finder, owner->node);
        nearest = distance < nearest || isnan(nearest) ? distance : nearest;
    }
    offer_doc(finder, owner->doc, nearest);
}

static void scan_docs(struct finder *finder)
{
    const struct vector_store *store = finder->store;
    const struct doc_set *allowed = finder->search->allowed;
    uint32_t doc = 0;
    while (doc < store->first_owners.count && !finder->search->work->is_stopped) {
        const struct vector_owner *batch[SCAN_BATCH];
        uint32_t count = 0;
        const uint32_t from = doc;
        uint32_t tried = 0;
        for (; tried < SCAN_BATCH && doc < store->first_owners.count; tried++) {
            doc = allowed == NULL ? doc
                                  : min_u32(doc_set_next(allowed, doc), store->first_owners.count);
            const uint32_t owner = vector_store_first_owner(store, doc++);
            if (owner != OWNER_NONE) {
                batch[count++] = vector_store_owner(store, owner);
            }
        }
        search_charge(finder->search->work, DOC_STEPS * tried + (doc - from) / 128);
        for (uint32_t i = 0, fetched = 0; i < count && !finder->search->work->is_stopped; i++) {
            for (; fetched < count && fetched <= i + SCAN_LOOKAHEAD; fetched++) {
                vector_space_prefetch(&store->space,
                                      vector_store_vector(store, batch[fetched]->node));
            }
            measure_doc(finder, batch[i]);
        }
    }
}

/* Offers the allowed documents that own a node. */
static void offer_node(struct finder *finder, uint32_t node, double distance)
{
    const struct vector_store *store = finder->store;
    const struct vector_search *search = finder->search;
    uint32_t next =
        distance > finder->bound ? OWNER_NONE : vector_store_node(store, node)->first_owner;
    while (next != OWNER_NONE && search_spend(search->work, DOC_STEPS)) {
        const uint32_t doc = vector_store_owner(store, next)->doc;
        next = vector_store_owner(store, next)->next_of_node;
        if (search->allowed != NULL && !doc_set_has(search->allowed, doc)) {
            continue;
        }
        const struct vector_owner *first =
            vector_store_owner(store, vector_store_first_owner(store, doc));
        if (first->next_of_doc == OWNER_NONE) {
            offer_doc(finder, doc, distance);
        } else if (visited_set_fit(&finder->measured, 1, search->work) &&
                   visited_set_add(&finder->measured, doc)) {
            measure_doc(finder, first);
        }
    }
}

static void scan_nodes(struct finder *finder, const struct node_set *nodes)
{
    struct search_work *work = finder->search->work;
    uint32_t node = nodes->floor;
    for (uint32_t i = 0; i < nodes->count && !work->is_stopped; i++, node++) {
        node = node_set_next(nodes, node, work);
        offer_node(finder, node, measure_node(finder, node));
    }
}

/* False: the search was stopped, or has used up its budget. */
static bool search_graph(struct finder *finder, const struct graph_search *search)
{
    const struct graph *graph = &finder->index->graph;
    struct candidate_heap nodes = {.account = search->work};
    const bool is_complete =
        graph_search_level(graph, search, graph_descend(graph, search), &nodes);
    for (uint32_t i = nodes.count; is_complete && i > 0 && search_spend(search->work, 1); i--) {
        const struct neighbor node = nodes.items[i - 1];
        /* The graph does not distinguish NaN from infinity. */
        offer_node(finder, node.doc,
                   isinf(node.distance) ? measure_node(finder, node.doc) : node.distance);
    }
    candidate_heap_deinit(&nodes);
    return is_complete;
}

/* False: nothing has been found, and the documents have to be scanned. */
static bool find_in_graph(struct finder *finder)
{
    const struct vector_index *index = finder->index;
    const struct graph *graph = &index->graph;
    const struct vector_search *search = finder->search;
    const struct vector_query *query = search->query;
    const uint32_t docs = finder->store->docs_count;
    const double share =
        search->allowed == NULL ? 1 : (double)min_u32(search->allowed_count, docs) / docs;
    const double scanned = share * finder->store->owners_count;
    if (query->is_exact || graph->live.count == 0 || scanned <= SCANNED_VECTORS_MIN) {
        return false;
    }
    const double budget = scanned - index->unlinked.count - index->not_finite.count;
    /* To find one result, a search passes the dead and the excluded nodes around it too. */
    const double passed =
        (1 + (double)(graph->dead.count + graph->doomed.count) / graph->live.count) / share;
    uint64_t ef = max_u32(query->ef_runtime, finder->is_range ? RANGE_EF_MIN : finder->limit);
    /* EF_RUNTIME counts documents, and the graph counts vectors. */
    for (ef = ef * finder->store->owners_count / docs; (double)ef * passed * graph->m / 2 < budget;
         ef *= 4) {
        const struct graph_search graph_search = {
            .vector = finder->vector,
            .ef = (uint32_t)ef,
            .reach = finder->is_range ? query->radius + fabs(query->radius) * query->epsilon : NAN,
            .allowed = search->allowed,
            .visits_max = (uint32_t)(budget / 2),
            .work = search->work,
        };
        const bool is_complete = search_graph(finder, &graph_search);
        if (is_complete && (finder->is_range || finder->found.count == finder->limit)) {
            scan_nodes(finder, &index->unlinked);
            scan_nodes(finder, &index->not_finite);
            return true;
        }
        /* The next attempt, or the scan, finds these documents again. */
        finder->found.count = 0;
        visited_set_deinit(&finder->measured);
        if (!is_complete) {
            break;
        }
    }
    return false;
}

static bool find(const struct vector_index *index, const struct vector_search *search,
                 bool is_range, struct neighbors *out)
{
    const struct vector_store *store = &index->store;
    const size_t vector_size = store->space.bytes + RECORD_ALIGNMENT;
    struct finder finder = {
        .index = index,
        .store = store,
        .search = search,
        .limit = (uint32_t)min_u64(is_range ? UINT64_MAX : search->query->count, store->docs_count),
        .is_range = is_range,
        .bound = is_range ? search->query->radius : INFINITY,
        .found = {.account = search->work,
                  .precedes = is_range ? NULL : search->precedes,
                  .context = search->context},
        .measured = {.account = search->work},
    };
    if (finder.limit > 0 && search_spend(search->work, store->space.bytes / 4)) {
        uint8_t *vector = mem_alloc(vector_size);
        vector_space_prepare(&store->space, search->query->vector, record_align(vector));
        finder.vector = record_align(vector);
        if (!find_in_graph(&finder)) {
            scan_docs(&finder);
        }
        visited_set_deinit(&finder.measured);
        mem_free(vector);
    }
    *out = (struct neighbors){finder.found.items, finder.found.count};
    return !search->work->is_stopped;
}

bool vector_index_find_nearest(const struct vector_index *index, const struct vector_search *search,
                               struct neighbors *out)
{
    return find(index, search, false, out);
}

bool vector_index_find_within(const struct vector_index *index, const struct vector_search *search,
                              struct neighbors *out)
{
    return find(index, search, true, out);
}
