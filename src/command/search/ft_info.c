/* ft_info.c -- FT.INFO: the definition of an index, and its figures summed over the shards.
 *
 * Clients read some fields by position, so all of RediSearch's are there in its order. Those about
 * structures that Quorum lacks are 0 or nan. Quorum's own come last.
 *
 * Bytes of a part: a varint for each enum figure, then the last failed key and the reason as
 * slices.
 */
#include <math.h>

#include "base/bytes.h"
#include "command/search/cursors.h"
#include "command/search/ft_info_schema.h"
#include "command/search/search_run.h"

enum figure {
    FIGURE_DOCUMENTS,
    FIGURE_FAILURES,
    FIGURE_MAX_DOC,
    FIGURE_TERMS,
    FIGURE_RECORDS,
    FIGURE_UNLINKED_VECTORS,
    FIGURE_TERM_BYTES,
    FIGURE_VECTOR_BYTES,
    FIGURE_DOCUMENT_BYTES,
    FIGURE_COLUMN_BYTES,
    FIGURE_BYTES,
    FIGURE_BUILDS,
    FIGURE_PROGRESS,
    FIGURE_MARKED_KEYS,
    FIGURE_USES,
    FIGURES,
};

enum { PROGRESS_UNITS = 10000, FIELDS_COUNT = 37 };

struct summary {
    uint64_t figures[FIGURES];
    struct slice failed_key;
    struct slice failure;
};

static bool collect(struct search_run *run, struct buf *part)
{
    struct index_state state;
    if (!search_run_describe(run, &state)) {
        return false;
    }
    const uint64_t figures[FIGURES] = {
        [FIGURE_DOCUMENTS] = state.figures.documents,
        [FIGURE_FAILURES] = state.figures.failures,
        [FIGURE_MAX_DOC] = state.figures.max_doc,
        [FIGURE_TERMS] = state.figures.terms,
        [FIGURE_RECORDS] = state.figures.records,
        [FIGURE_UNLINKED_VECTORS] = state.figures.unlinked_vectors,
        [FIGURE_TERM_BYTES] = state.figures.term_bytes,
        [FIGURE_VECTOR_BYTES] = state.figures.vector_bytes,
        [FIGURE_DOCUMENT_BYTES] = state.figures.document_bytes,
        [FIGURE_COLUMN_BYTES] = state.figures.column_bytes,
        [FIGURE_BYTES] = state.figures.bytes,
        [FIGURE_BUILDS] = state.is_building,
        [FIGURE_PROGRESS] =
            state.is_building ? (uint64_t)(state.progress * (PROGRESS_UNITS - 1)) : PROGRESS_UNITS,
        [FIGURE_MARKED_KEYS] = state.marked_keys,
        [FIGURE_USES] = state.uses};
    for (uint32_t i = 0; i < FIGURES; i++) {
        bytes_put_varint(part, figures[i]);
    }
    bytes_put_slice(part, state.figures.failed_key);
    bytes_put_slice(part, state.figures.failure);
    return true;
}

static bool add_part(struct summary *summary, struct slice part)
{
    struct bytes_reader reader = bytes_reader_of(part);
    for (uint32_t i = 0; i < FIGURES; i++) {
        summary->figures[i] += bytes_get_varint(&reader);
    }
    const struct slice key = bytes_get_slice(&reader);
    const struct slice failure = bytes_get_slice(&reader);
    if (failure.size > 0) {
        summary->failed_key = key;
        summary->failure = failure;
    }
    return !reader.bad;
}

static void put_integer(struct reply *reply, const char *name, uint64_t value)
{
    reply_status(reply, name);
    reply_integer(reply, (int64_t)value);
}

static void put_ratio(struct reply *reply, const char *name, uint64_t dividend, uint64_t divisor)
{
    reply_status(reply, name);
    reply_shortest_double(reply, divisor == 0 ? NAN : (double)dividend / (double)divisor);
}

static void put_megabytes(struct reply *reply, const char *name, uint64_t bytes)
{
    put_ratio(reply, name, bytes, 1024 * 1024);
}

static void put_sizes(struct reply *reply, const uint64_t *figures)
{
    const bool is_empty = figures[FIGURE_MAX_DOC] == 0; /* it has only its fixed structures */
    put_integer(reply, "num_docs", figures[FIGURE_DOCUMENTS]);
    put_integer(reply, "max_doc_id", figures[FIGURE_MAX_DOC]);
    put_integer(reply, "num_terms", figures[FIGURE_TERMS]);
    put_integer(reply, "num_records", figures[FIGURE_RECORDS]);
    put_megabytes(reply, "inverted_sz_mb", is_empty ? 0 : figures[FIGURE_TERM_BYTES]);
    put_megabytes(reply, "vector_index_sz_mb", is_empty ? 0 : figures[FIGURE_VECTOR_BYTES]);
    put_integer(reply, "total_inverted_index_blocks", 0);
    put_megabytes(reply, "offset_vectors_sz_mb", 0);
    put_megabytes(reply, "doc_table_size_mb", figures[FIGURE_DOCUMENT_BYTES]);
    put_megabytes(reply, "sortable_values_size_mb", is_empty ? 0 : figures[FIGURE_COLUMN_BYTES]);
    put_megabytes(reply, "key_table_size_mb", 0);
    put_megabytes(reply, "tag_overhead_sz_mb", 0);
    put_megabytes(reply, "text_overhead_sz_mb", 0);
    put_megabytes(reply, "total_index_memory_sz_mb", figures[FIGURE_BYTES]);
    put_megabytes(reply, "geoshapes_sz_mb", 0);
    put_ratio(reply, "records_per_doc_avg", figures[FIGURE_RECORDS], figures[FIGURE_DOCUMENTS]);
    put_ratio(reply, "bytes_per_record_avg", figures[FIGURE_TERM_BYTES], figures[FIGURE_RECORDS]);
    put_ratio(reply, "offsets_per_term_avg", 0, 0);
    put_ratio(reply, "offset_bits_per_record_avg", 0, 0);
}

static void put_collector(struct reply *reply)
{
    reply_status(reply, "gc_stats");
    reply_map(reply, 7);
    put_ratio(reply, "bytes_collected", 0, 1);
    put_ratio(reply, "total_ms_run", 0, 1);
    put_ratio(reply, "total_cycles", 0, 1);
    put_ratio(reply, "average_cycle_time_ms", 0, 0);
    put_ratio(reply, "last_run_time_ms", 0, 1);
    put_ratio(reply, "gc_numeric_trees_missed", 0, 1);
    put_ratio(reply, "gc_blocks_denied", 0, 1);
}

static void put_cursors(const struct search_parts *parts)
{
    const struct cursor_figures cursors = cursors_figures(parts->cursors, parts->schema->name);
    reply_status(parts->reply, "cursor_stats");
    reply_map(parts->reply, 4);
    put_integer(parts->reply, "global_idle", cursors.count);
    put_integer(parts->reply, "global_total", cursors.count);
    put_integer(parts->reply, "index_capacity", cursors.capacity);
    put_integer(parts->reply, "index_total", cursors.of_index);
}

static void put_dialects(struct reply *reply)
{
    static const char *const names[] = {"dialect_1", "dialect_2", "dialect_3", "dialect_4"};
    reply_status(reply, "dialect_stats");
    reply_map(reply, QUERY_DIALECT_MAX);
    for (uint32_t i = 0; i < QUERY_DIALECT_MAX; i++) {
        put_integer(reply, names[i], 0);
    }
}

static void put_errors(struct reply *reply, const struct summary *summary)
{
    const bool has_failure = summary->failure.size > 0;
    reply_status(reply, "Index Errors");
    reply_map(reply, 3);
    put_integer(reply, "indexing failures", summary->figures[FIGURE_FAILURES]);
    reply_status(reply, "last indexing error");
    reply_bulk(reply, has_failure ? summary->failure : SLICE_LITERAL("N/A"));
    reply_status(reply, "last indexing error key");
    reply_bulk(reply, has_failure ? summary->failed_key : SLICE_LITERAL("N/A"));
}

static void put_field_statistics(struct reply *reply, const struct schema *schema)
{
    reply_status(reply, "field statistics");
    reply_array(reply, schema->fields_count);
    for (uint32_t i = 0; i < schema->fields_count; i++) {
        reply_map(reply, 3);
        ft_info_put_names(reply, &schema->fields[i]);
        put_errors(reply, &(struct summary){.figures = {0}});
    }
}

static bool finish(const struct search_parts *parts)
{
    const struct schema *schema = parts->schema;
    struct reply *reply = parts->reply;
    struct summary summary = {.figures = {0}};
    for (uint32_t i = 0; i < parts->parts.count; i++) {
        if (!add_part(&summary, parts->parts.items[i])) {
            return search_fail(parts->error, "ERR a shard has sent malformed figures");
        }
    }
    const uint64_t *figures = summary.figures;
    reply_map(reply, FIELDS_COUNT - 1u + schema->has_own_stop_words);
    ft_info_put_schema(reply, schema);
    put_sizes(reply, figures);
    put_integer(reply, "hash_indexing_failures", figures[FIGURE_FAILURES]);
    put_ratio(reply, "total_indexing_time", 0, 1);
    put_integer(reply, "indexing", figures[FIGURE_BUILDS] > 0);
    put_ratio(reply, "percent_indexed", figures[FIGURE_PROGRESS],
              (uint64_t)PROGRESS_UNITS * parts->parts.count);
    put_integer(reply, "number_of_uses", figures[FIGURE_USES]);
    put_integer(reply, "cleaning", 0);
    put_collector(reply);
    put_cursors(parts);
    if (schema->has_own_stop_words) {
        ft_info_put_texts(reply, "stopwords_list", schema->stop_words);
    }
    put_dialects(reply);
    put_errors(reply, &summary);
    put_field_statistics(reply, schema);
    put_integer(reply, "pending_keys", figures[FIGURE_MARKED_KEYS]);
    put_integer(reply, "unlinked_vectors", figures[FIGURE_UNLINKED_VECTORS]);
    return true;
}

const struct search_form ft_info_form = {collect, finish};
