/* search_index.c -- the changes of an index; see search_index.h. Queries are in index_find.c. */
#include "search/index/search_index.h"

#include "base/assert.h"
#include "base/hash.h"
#include "base/mem.h"
#include "base/min_max.h"
#include "search/index/geo_search.h"
#include "search/index/index_parts.h"

enum {
    DOCUMENT_STEPS = 100,
    FIELD_STEPS = 4,
    HASH_BYTES_AT_ONCE = 16 * 1024,
    HASH_BYTES_A_STEP = 32,
    /* Weights are about the bytes that a dead document holds. */
    DOCUMENT_WEIGHT = 64,
    PAIR_WEIGHT = 16,
    /* Dead documents of this weight are tolerated in an index of any size. */
    SMALL_WEIGHT = 4096,
    FAILED_KEY_BYTES_MAX = 1024,
};

/* Adds the parts of the schema's fields from this one on. */
static void add_fields(struct search_index *index, uint32_t first)
{
    const struct schema *schema = index->schema;
    index->fields = mem_realloc(index->fields, schema->fields_count * sizeof(*index->fields));
    for (uint32_t i = first; i < schema->fields_count; i++) {
        const struct schema_field *field = &schema->fields[i];
        struct field_parts *parts = &index->fields[i];
        *parts = (struct field_parts){.ranges.memory = &index->column_memory};
        sort_column_init(&parts->column, field, &index->column_memory);
        if (field->type == FIELD_VECTOR && !field->is_unindexed) {
            parts->vectors = vector_index_create(&field->vector, &index->vector_memory,
                                                 hash_mix(index->table.seed, i));
        }
    }
}

struct search_index *search_index_create(const struct schema *schema, uint64_t seed)
{
    struct search_index *index = mem_alloc_zeroed(1, sizeof(*index));
    index->schema = schema;
    doc_table_init(&index->table, seed, schema->score);
    index->table.memory.history = index->term_memory.history = index->vector_memory.history =
        index->column_memory.history = &index->history;
    index->terms = term_index_create(schema, &index->term_memory);
    add_fields(index, 0);
    return index;
}

void search_index_extend(struct search_index *index, const struct schema *schema)
{
    const uint32_t first = index->schema->fields_count;
    index_view_detach(index);
    index->schema = schema;
    term_index_extend(index->terms, schema);
    add_fields(index, first);
}

void search_index_destroy(struct search_index *index, struct search_work *work)
{
    ASSERT(index->view == NULL && index->history.newest == NULL);
    while (search_index_free_garbage(index, work)) {
    }
    for (uint32_t i = 0; i < index->schema->fields_count; i++) {
        struct field_parts *parts = &index->fields[i];
        range_index_deinit(&parts->ranges, work);
        sort_column_deinit(&parts->column, work);
        doc_set_free(&parts->missing, &index->column_memory);
        if (parts->vectors != NULL) {
            vector_index_destroy(parts->vectors, work);
        }
    }
    term_index_destroy(index->terms, work);
    doc_set_free(&index->dead.set, &index->table.memory);
    doc_set_free(&index->sweep.docs.set, &index->table.memory);
    doc_table_deinit(&index->table, work);
    buf_deinit(&index->failed_key);
    buf_deinit(&index->failure);
    mem_free(index->fields);
    mem_free(index);
}

/* ---- Sweeps ---- */

/* A sweep reads the whole index, so it waits until it can free a fair share of it. */
static bool needs_sweep(const struct search_index *index)
{
    return index->sweep.docs.weight > 0 ||
           index->dead.weight >
               (index->live_weight == 0 ? 0 : index->live_weight / 4 + SMALL_WEIGHT);
}

static void finish_sweep(struct search_index *index, struct search_work *work)
{
    struct doc_set *swept = &index->sweep.docs.set;
    for (uint32_t doc = doc_set_next(swept, 0); doc != DOC_NONE;
         doc = doc_set_next(swept, doc + 1)) {
        doc_table_release(&index->table, doc);
        search_charge(work, 2);
    }
    doc_set_free(swept, &index->table.memory);
    index->sweep = (struct sweep){0};
    doc_table_trim(&index->table, work);
    for (uint32_t i = 0; i < index->schema->fields_count; i++) {
        sort_column_trim(&index->fields[i].column, index->table.records.count, work);
        search_charge(work, FIELD_STEPS);
    }
}

static void sweep_some(struct search_index *index, struct search_work *work)
{
    struct sweep *sweep = &index->sweep;
    if (sweep->docs.weight == 0) {
        sweep->docs = index->dead;
        index->dead = (struct dead_docs){0};
    }
    sweep->cursor = sweep->part == 0
                        ? term_index_sweep(index->terms, &sweep->docs.set, sweep->cursor, work)
                        : range_index_sweep(&index->fields[sweep->part - 1].ranges,
                                            &sweep->docs.set, sweep->cursor, work);
    search_charge(work, FIELD_STEPS);
    if (sweep->cursor == 0 && sweep->part++ == index->schema->fields_count) {
        finish_sweep(index, work);
    }
}

/* Writes that never leave time for search_index_maintain have to pay for the sweeps themselves:
 * a little as soon as sweeps lag, and all that is needed before the index triples. */
static void keep_up_with_sweeps(struct search_index *index, uint32_t weight,
                                struct search_work *work)
{
    enum { STEPS_A_WEIGHT = 16 };
    const uint64_t until = work->steps + (uint64_t)weight * STEPS_A_WEIGHT;
    while (index->dead.weight + index->sweep.docs.weight >
           (work->steps < until ? index->live_weight / 2 : index->live_weight * 2) +
               2 * SMALL_WEIGHT) {
        sweep_some(index, work);
    }
}

bool search_index_maintain(struct search_index *index, struct search_work *work)
{
    index_view_detach(index);
    if (needs_sweep(index)) {
        sweep_some(index, work);
    }
    bool has_more = needs_sweep(index);
    for (uint32_t i = 0; i < index->schema->fields_count; i++) {
        if (index->fields[i].vectors != NULL) {
            has_more |= vector_index_maintain(index->fields[i].vectors, work);
        }
    }
    search_charge(work, index->schema->fields_count);
    return has_more;
}

/* ---- Documents ---- */

struct summary {
    uint64_t fingerprint;
    uint64_t weight;
};

static struct slice bytes_of_value(enum field_type type, const union field_value *value)
{
    return type == FIELD_NUMERIC ? slice_of(&value->number, sizeof(value->number))
           : type == FIELD_GEO   ? slice_of(&value->point, sizeof(value->point))
                                 : value->text;
}

static uint64_t add_to_fingerprint(uint64_t fingerprint, struct slice bytes,
                                   struct search_work *work)
{
    fingerprint = hash_mix(fingerprint, bytes.size);
    for (size_t offset = 0; offset < bytes.size; offset += HASH_BYTES_AT_ONCE) {
        const size_t size = min_u64(bytes.size - offset, HASH_BYTES_AT_ONCE);
        fingerprint = hash_bytes(fingerprint, slice_of(bytes.bytes + offset, size));
        search_charge(work, size / HASH_BYTES_A_STEP);
    }
    search_charge(work, FIELD_STEPS);
    return fingerprint;
}

static struct summary summarize(const struct search_index *index, const struct document *document,
                                struct search_work *work)
{
    struct summary summary = {hash_mix(index->table.seed, document->language), DOCUMENT_WEIGHT};
    for (uint32_t i = 0; i < index->schema->fields_count; i++) {
        const enum field_type type = index->schema->fields[i].type;
        const struct field_values *values = &document->fields[i];
        /* A field that leaves no trace does not count, so adding it to the schema is cheap. */
        if (values->count > 0 || (values->is_missing && index->schema->fields[i].indexes_missing)) {
            summary.fingerprint = hash_mix(summary.fingerprint, (uint64_t)i << 32 | values->count);
        }
        for (uint32_t k = 0; k < values->count; k++) {
            const struct slice bytes = bytes_of_value(type, &values->items[k]);
            summary.fingerprint = add_to_fingerprint(summary.fingerprint, bytes, work);
            summary.weight += type == FIELD_VECTOR ? 0 : max_u64(bytes.size, PAIR_WEIGHT);
        }
    }
    return summary;
}

/* A weight is stored in a byte, as 3 leading bits and a shift. That rounds it down by at most a
 * quarter. */
static uint8_t encode_weight(uint64_t weight)
{
    uint32_t shift = 0;
    while (weight >> shift >= 8) {
        shift++;
    }
    return (uint8_t)(shift * 8 + (weight >> shift));
}

static uint32_t decode_weight(uint8_t code)
{
    return (code % 8u) << (code / 8);
}

/* Removes a key from the table. Returns its number if it was a live document, or else DOC_NONE. */
static uint32_t remove_key(struct search_index *index, uint32_t doc)
{
    if (doc == DOC_NONE) {
        return DOC_NONE;
    }
    const bool is_live = doc_set_has(&index->table.live, doc);
    const uint32_t weight = decode_weight(doc_table_at(&index->table, doc)->weight);
    doc_table_remove(&index->table, doc);
    if (!is_live) {
        doc_table_release(&index->table, doc);
        return DOC_NONE;
    }
    term_index_remove(index->terms, doc);
    doc_set_insert(&index->dead.set, doc, &index->table.memory);
    index->dead.weight += weight;
    index->live_weight -= weight;
    return doc;
}

static void add_values(struct field_parts *parts, const struct schema_field *field, uint32_t doc,
                       const struct field_values *values, struct search_work *work)
{
    sort_column_set(&parts->column, doc, values, work);
    if (values->is_missing && field->indexes_missing) {
        doc_set_insert(&parts->missing, doc, parts->ranges.memory);
    }
    if (field->is_unindexed || (field->type != FIELD_NUMERIC && field->type != FIELD_GEO)) {
        return;
    }
    for (uint32_t i = 0; i < values->count; i++) {
        const union field_value *value = &values->items[i];
        const uint64_t key = field->type == FIELD_GEO ? geo_search_key(value->point)
                                                      : range_key_of_number(value->number);
        range_index_add(&parts->ranges, key, doc, work);
    }
}

/* Either number may be DOC_NONE. The document is that of the new number. */
static void replace_values(struct search_index *index, uint32_t old_doc, uint32_t doc,
                           const struct document *document, struct search_work *work)
{
    static const struct field_values none = {.is_missing = true};
    if (old_doc == DOC_NONE && doc == DOC_NONE) {
        return;
    }
    for (uint32_t i = 0; i < index->schema->fields_count; i++) {
        struct field_parts *parts = &index->fields[i];
        const struct field_values *values = doc == DOC_NONE ? &none : &document->fields[i];
        sort_column_clear(&parts->column, old_doc);
        if (doc_set_has(&parts->missing, old_doc)) {
            doc_set_remove(&parts->missing, old_doc);
        }
        if (parts->vectors != NULL) {
            vector_index_replace(parts->vectors, old_doc, doc, values, work);
        }
        if (doc != DOC_NONE) {
            add_values(parts, &index->schema->fields[i], doc, values, work);
        }
        search_charge(work, FIELD_STEPS);
    }
}

static void put_without_values(struct search_index *index, const struct document *document,
                               struct search_work *work)
{
    const uint32_t old_doc = remove_key(index, doc_table_find(&index->table, document->key));
    const uint32_t doc = doc_table_add(&index->table, document->key,
                                       document->is_excluded ? DOC_EXCLUDED : DOC_FAILED);
    doc_table_set_expiry(&index->table, doc, document->expiry_ms, work);
    if (!document->is_excluded) {
        buf_clear(&index->failed_key);
        buf_append(&index->failed_key, document->key.bytes,
                   min_u64(document->key.size, FAILED_KEY_BYTES_MAX));
        buf_clear(&index->failure);
        buf_append_slice(&index->failure, slice_of_string(document->failure));
    }
    replace_values(index, old_doc, DOC_NONE, NULL, work);
}

void search_index_put(struct search_index *index, const struct document *document,
                      struct search_work *work)
{
    struct doc_table *table = &index->table;
    index_view_detach(index);
    search_charge(work, DOCUMENT_STEPS + document->key.size);
    if (document->is_excluded || document->failure != NULL) {
        put_without_values(index, document, work);
        return;
    }
    const struct summary summary = summarize(index, document, work);
    uint32_t doc = doc_table_find(table, document->key);
    if (!doc_set_has(&table->live, doc) ||
        doc_table_at(table, doc)->fingerprint != summary.fingerprint) {
        const uint8_t code = encode_weight(min_u64(summary.weight, UINT32_MAX));
        const uint32_t weight = decode_weight(code);
        const uint32_t old_doc = remove_key(index, doc);
        doc = doc_table_add(table, document->key, DOC_LIVE);
        doc_table_change(table, doc)->fingerprint = summary.fingerprint;
        doc_table_change(table, doc)->weight = code;
        index->live_weight += weight;
        replace_values(index, old_doc, doc, document, work);
        term_index_add(index->terms, doc, document, work);
        keep_up_with_sweeps(index, weight, work);
    }
    doc_table_set_score(table, doc, document->score, work);
    doc_table_set_expiry(table, doc, document->expiry_ms, work);
}

void search_index_remove(struct search_index *index, struct slice key, struct search_work *work)
{
    index_view_detach(index);
    const uint32_t old_doc = remove_key(index, doc_table_find(&index->table, key));
    replace_values(index, old_doc, DOC_NONE, NULL, work);
    search_charge(work, DOCUMENT_STEPS + key.size / HASH_BYTES_A_STEP);
}

int64_t search_index_next_expiry(const struct search_index *index, struct slice *key)
{
    const struct doc_table *table = &index->table;
    if (table->heap.count == 0) {
        return INT64_MAX;
    }
    const struct doc_expiry *first = record_array_at(&table->heap, 0);
    if (key != NULL) {
        *key = doc_table_key(table, first->doc);
    }
    return first->time_ms;
}

struct index_figures search_index_figures(const struct search_index *index,
                                          const struct slot_set *hidden)
{
    const struct doc_counts counts = doc_table_count(&index->table, hidden);
    const struct term_figures terms = term_index_figures(index->terms);
    struct index_figures figures = {.documents = counts.live,
                                    .failures = counts.failed,
                                    .max_doc = index->table.records.count,
                                    .terms = terms.terms,
                                    .records = terms.records,
                                    .term_bytes = index->term_memory.bytes,
                                    .vector_bytes = index->vector_memory.bytes,
                                    .document_bytes = index->table.memory.bytes,
                                    .column_bytes = index->column_memory.bytes,
                                    .view_bytes = index->history.bytes,
                                    .failed_key = buf_slice(&index->failed_key),
                                    .failure = buf_slice(&index->failure)};
    for (uint32_t i = 0; i < index->schema->fields_count; i++) {
        if (index->fields[i].vectors != NULL) {
            figures.unlinked_vectors += vector_index_figures(index->fields[i].vectors).unlinked;
        }
    }
    figures.bytes = figures.term_bytes + figures.vector_bytes + figures.document_bytes +
                    figures.column_bytes + sizeof(*index) +
                    index->schema->fields_count * sizeof(*index->fields);
    return figures;
}
