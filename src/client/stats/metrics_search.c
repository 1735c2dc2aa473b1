/* metrics_search.c -- metrics of the search indexes on this node. */
#include "client/stats/metrics_internal.h"
#include "command/search/search_node.h"

enum family { DOCUMENTS, FAILURES, PROGRESS, PENDING, UNLINKED, BYTES, QUERIES, FAMILIES };

static const struct {
    const char *name;
    const char *help;
} families[FAMILIES] = {
    [DOCUMENTS] = {"quorum_index_documents", "Documents in a search index on this node."},
    [FAILURES] = {"quorum_index_failed_documents",
                  "Keys that a search index covers, but whose values it cannot index."},
    [PROGRESS] = {"quorum_index_build_ratio",
                  "Progress of an index's build on this node. Queries wait while it is below 1."},
    [PENDING] = {"quorum_index_pending_keys", "Changed keys that are not indexed yet."},
    [UNLINKED] = {"quorum_index_unlinked_vectors",
                  "Vectors that are not in their HNSW graph yet, so that queries scan them."},
    [BYTES] = {"quorum_index_memory_bytes", "Memory of a search index on this node."},
    [QUERIES] = {"quorum_index_queries_total", "Queries of a search index on this node."},
};

struct sampler {
    struct metric_text *text;
    enum family family;
};

/* Percent-encoding keeps the labels of different names apart. */
static void label_index(struct metric_text *text, struct slice name)
{
    struct buf label = {0};
    for (size_t i = 0; i < name.size; i++) {
        const uint8_t byte = name.bytes[i];
        buf_append_format(&label, byte < ' ' || byte > '~' || byte == '%' ? "%%%02X" : "%c", byte);
    }
    buf_append_byte(&label, '\0');
    metric_text_label(text, "index", (const char *)buf_slice(&label).bytes);
    buf_deinit(&label);
}

static void write_sample(void *context, struct slice name, const struct index_state *state)
{
    const struct sampler *sampler = context;
    const uint64_t values[FAMILIES] = {
        [DOCUMENTS] = state->figures.documents,
        [FAILURES] = state->figures.failures,
        [PROGRESS] =
            state->is_building ? (uint64_t)(state->progress * (METRIC_MILLI - 1)) : METRIC_MILLI,
        [PENDING] = state->marked_keys,
        [UNLINKED] = state->figures.unlinked_vectors,
        [BYTES] = state->figures.bytes,
        [QUERIES] = state->uses};
    label_index(sampler->text, name);
    metric_text_value(sampler->text, (int64_t)values[sampler->family],
                      sampler->family == PROGRESS ? METRIC_MILLI : METRIC_WHOLE);
}

void metrics_write_search(struct metrics *metrics)
{
    for (enum family family = 0; family < FAMILIES; family++) {
        metric_text_begin(&metrics->text, family == QUERIES ? METRIC_COUNTER : METRIC_GAUGE,
                          families[family].name, families[family].help);
        search_node_visit(replica_search(metrics->replica), write_sample,
                          &(struct sampler){&metrics->text, family});
    }
}
