/* ft_search_collect.c -- FT.SEARCH on one shard: finds, orders and loads its first documents. */
#include "command/search/ft_search.h"

#include <math.h>

#include "base/double_bytes.h"
#include "base/mem.h"
#include "base/min_max.h"
#include "base/number.h"
#include "command/search/document_load.h"
#include "command/search/search_fetch.h"
#include "search/aggregate/datum.h"

#define NO_DISTANCE UINT32_MAX

enum { LOAD_STEPS = 30, BYTES_A_STEP = 16 };

/* A distance, a value of the document, or else its key, under the name that the reply gives it. */
struct column {
    struct slice name;
    uint32_t distance;
    struct document_loader *loader;
};

struct collection {
    struct search_run *run;
    struct ft_search_options options;
    struct query query;
    struct index_search search;
    bool scores_payloads;
    struct document_loader *sort_loader; /* NULL: the index has the values to sort by */
    struct document_loader *payload_loader;
    struct column *columns;
    uint32_t columns_count;
    uint32_t columns_capacity;
    struct hits hits;
    struct buf value;
    struct buf body;
};

/* ---- Planning ---- */

static uint32_t find_distance(const struct query *query, struct slice name)
{
    for (uint32_t i = 0; i < query->distance_names.count; i++) {
        if (slice_equals(query->distance_names.items[i], name)) {
            return i;
        }
    }
    return NO_DISTANCE;
}

static struct document_loader *create_loader(const struct collection *collection,
                                             struct slice property)
{
    return document_loader_create(collection->run->schema, property,
                                  collection->options.query.dialect, collection->run->error);
}

static bool add_column(struct collection *collection, struct slice property, struct slice name)
{
    for (uint32_t i = 0; i < collection->columns_count; i++) {
        if (slice_equals(collection->columns[i].name, name)) {
            return true;
        }
    }
    struct column column = {name, find_distance(&collection->query, property), NULL};
    const bool is_key = slice_equals(property, SLICE_LITERAL("__key")) &&
                        schema_find_field(collection->run->schema, property) == NULL;
    if (column.distance == NO_DISTANCE && !is_key &&
        (column.loader = create_loader(collection, property)) == NULL) {
        return false;
    }
    collection->columns = mem_grow(collection->columns, collection->columns_count,
                                   &collection->columns_capacity, sizeof(column));
    collection->columns[collection->columns_count++] = column;
    return search_spend(collection->run->work, LOAD_STEPS + collection->columns_count);
}

/* Without RETURN, Redis puts the distances and the sorted field before the document's own. */
static bool plan_columns(struct collection *collection)
{
    const struct ft_search_options *options = &collection->options;
    struct text_list returned = options->returned;
    bool is_valid = true;
    if (returned.count == 0) {
        const struct text_list *names = &collection->query.distance_names;
        for (uint32_t i = 0; is_valid && i < names->count; i++) {
            is_valid = add_column(collection, names->items[i], names->items[i]);
        }
        return is_valid &&
               (!options->is_sorted || add_column(collection, options->sort_by, options->sort_by));
    }
    struct slice property;
    struct slice name;
    while (is_valid && ft_search_next_returned(&returned, &property, &name)) {
        is_valid = add_column(collection, property, name);
    }
    return is_valid;
}

static bool plan_sorting(struct collection *collection)
{
    const struct schema *schema = collection->run->schema;
    struct index_search *search = &collection->search;
    struct slice *name = &collection->options.sort_by;
    if (name->size > 1 && name->bytes[0] == '@' && schema_find_field(schema, *name) == NULL) {
        *name = slice_of(name->bytes + 1, name->size - 1);
    }
    const struct schema_field *field = schema_find_field(schema, *name);
    search->is_descending = collection->options.is_descending;
    search->distance = find_distance(&collection->query, *name);
    if (search->distance != NO_DISTANCE) {
        search->order = HIT_ORDER_DISTANCE;
        return true;
    }
    if (field == NULL) {
        return search_fail(collection->run->error, "Property `%.*s` not loaded nor in schema",
                           SEARCH_SHOWN(*name));
    }
    search->order = HIT_ORDER_VALUE;
    search->field = (uint32_t)(field - schema->fields);
    if (field->type == FIELD_NUMERIC ||
        (field->is_sortable && (field->type == FIELD_TEXT || field->type == FIELD_TAG))) {
        return true;
    }
    collection->sort_loader = create_loader(collection, *name);
    return collection->sort_loader != NULL;
}

static bool plan(struct collection *collection)
{
    const struct ft_search_options *options = &collection->options;
    const struct slice payload_field =
        schema_option_field(collection->run->schema, DOCUMENT_PAYLOAD);
    collection->scores_payloads = slice_is_word(collection->query.scorer, "hamming");
    collection->search = (struct index_search){
        .query = &collection->query,
        .scorer = collection->scores_payloads ? slice_of(NULL, 0) : collection->query.scorer,
        .has_scores = options->has_scores,
        .has_in_keys = options->has_in_keys,
        .in_keys = options->in_keys,
        .order = HIT_ORDER_SCORE,
        .limit = options->count == 0 ? 0 : options->offset + options->count};
    if (options->is_sorted && !plan_sorting(collection)) {
        return false;
    }
    /* Which rows come first is known only after the k nearest of all shards are. */
    const bool is_nearest_first = collection->search.order == HIT_ORDER_DISTANCE &&
                                  collection->search.distance == 0 && !options->is_descending;
    if (collection->query.nearest != NULL && !is_nearest_first && options->count > 0) {
        collection->search.limit = UINT64_MAX;
    }
    if (payload_field.size > 0 && (options->has_payloads || collection->scores_payloads) &&
        (collection->payload_loader = create_loader(collection, payload_field)) == NULL) {
        return false;
    }
    return !options->has_content || plan_columns(collection);
}

/* ---- Ordering by what only the documents have ---- */

/* Puts the value into collection->value. False: the document has none. */
static bool load(struct collection *collection, struct document_loader *loader,
                 const struct value *document, enum load_form form)
{
    buf_clear(&collection->value);
    return loader != NULL &&
           document_load(loader, document, form, &collection->value, collection->run->work);
}

static double score_payload(struct slice own, struct slice wanted)
{
    if (own.size == 0 || own.size != wanted.size) {
        return 0;
    }
    uint64_t differences = 0;
    for (size_t i = 0; i < own.size; i++) {
        differences += (uint64_t)__builtin_popcount(own.bytes[i] ^ wanted.bytes[i]);
    }
    return 1 / (double)(differences + 1);
}

static bool load_order(struct collection *collection, struct hit *hit)
{
    struct value document;
    if (!search_spend(collection->run->work, LOAD_STEPS) ||
        !search_run_load(collection->run, hit->key, &document)) {
        return false;
    }
    if (collection->scores_payloads) {
        (void)load(collection, collection->payload_loader, &document, LOAD_FIRST_VALUE);
        hit->score = score_payload(buf_slice(&collection->value), collection->options.payload);
    }
    if (load(collection, collection->sort_loader, &document, LOAD_FIRST_VALUE)) {
        if (!search_reserve(collection->run->work, buf_size(&collection->value))) {
            return false;
        }
        hit->sort = (struct sort_value){
            .kind = SORT_TEXT, .text = hits_keep(&collection->hits, buf_slice(&collection->value))};
    }
    return true;
}

static bool find(struct collection *collection)
{
    const struct index_search *wanted = &collection->search;
    struct hits *hits = &collection->hits;
    if (wanted->limit == 0 || (collection->sort_loader == NULL && !collection->scores_payloads)) {
        return search_run_find(collection->run, wanted, hits);
    }
    struct index_search all = *wanted;
    all.limit = UINT64_MAX;
    if (collection->sort_loader != NULL || wanted->order == HIT_ORDER_SCORE) {
        all.order = HIT_ORDER_NONE;
    }
    bool is_valid = search_run_find(collection->run, &all, hits);
    for (uint32_t i = 0; is_valid && i < hits->count; i++) {
        search_run_look_ahead(collection->run, hits, i);
        is_valid = load_order(collection, &hits->items[i]);
    }
    return is_valid && hits_sort(hits, wanted->order, wanted->is_descending, wanted->limit,
                                 collection->run->work);
}

/* ---- Rows ---- */

static void put_pair(struct buf *out, struct slice name, struct slice value)
{
    bytes_put_slice(out, name);
    bytes_put_slice(out, value);
}

/* Redis leaves out the fields that configure the document. */
static bool is_shown(const struct collection *collection, struct slice name)
{
    const struct schema *schema = collection->run->schema;
    for (uint32_t i = 0; i < collection->columns_count; i++) {
        if (slice_equals(collection->columns[i].name, name)) {
            return false;
        }
    }
    return !schema_is_option_field(schema, name);
}

static void put_all_fields(struct collection *collection, const struct value *document)
{
    buf_clear(&collection->value);
    uint32_t count = document_load_all(document, collection->options.query.dialect,
                                       &collection->value, collection->run->work);
    for (struct bytes_reader reader = bytes_reader_of(buf_slice(&collection->value)); count > 0;
         count--) {
        const struct slice name = bytes_get_slice(&reader);
        const struct slice value = bytes_get_slice(&reader);
        if (is_shown(collection, name)) {
            put_pair(&collection->body, name, value);
        }
    }
}

/* RETURN can name a large value many times, so a row may pause, and counts while it grows. */
static bool pause_in_row(struct collection *collection, struct slice key, struct value *document)
{
    struct search_work *work = collection->run->work;
    if (work->steps < work->look_at) {
        return true;
    }
    const size_t size = buf_size(&collection->body);
    const bool is_valid = search_reserve(work, size) && search_spend(work, 0) &&
                          search_run_load(collection->run, key, document);
    search_release(work, size);
    return is_valid;
}

static bool put_fields(struct collection *collection, const struct hit *hit, struct value *document)
{
    for (uint32_t i = 0; i < collection->columns_count; i++) {
        if (!pause_in_row(collection, hit->key, document)) {
            return false;
        }
        const struct column *column = &collection->columns[i];
        char text[NUMBER_DOUBLE_BYTES];
        if (column->distance == NO_DISTANCE && column->loader == NULL) {
            put_pair(&collection->body, column->name, hit->key);
        } else if (column->distance == NO_DISTANCE) {
            if (load(collection, column->loader, document, LOAD_AS_REPLIED)) {
                put_pair(&collection->body, column->name, buf_slice(&collection->value));
            }
        } else if (!isnan(hit->distances[column->distance]) ||
                   (column->distance == 0 && collection->query.nearest != NULL)) {
            put_pair(&collection->body, column->name,
                     datum_format_number(hit->distances[column->distance], text));
        }
    }
    if (collection->options.returned.count == 0) {
        put_all_fields(collection, document);
    }
    return true;
}

static bool loads_documents(const struct collection *collection)
{
    const struct ft_search_options *options = &collection->options;
    return (options->has_content || options->has_payloads) && collection->run->kind != PART_KEYS;
}

static bool make_body(struct collection *collection, const struct hit *hit)
{
    const struct ft_search_options *options = &collection->options;
    struct buf *body = &collection->body;
    struct value document = {0};
    const uint64_t begin_us = profile_now_us(collection->run->profile);
    const bool loads = loads_documents(collection);
    if (loads && !search_run_load(collection->run, hit->key, &document)) {
        return false;
    }
    buf_clear(body);
    bytes_put_double(body, hit->score);
    bytes_put_double(body, collection->query.nearest == NULL ? 0 : hit->distances[0]);
    bytes_put_u8(body, (uint8_t)hit->sort.kind);
    if (hit->sort.kind == SORT_NUMBER) {
        bytes_put_double(body, hit->sort.number);
    } else if (hit->sort.kind == SORT_TEXT) {
        bytes_put_slice(body, hit->sort.text);
    }
    const bool has_payload =
        loads && options->has_payloads &&
        load(collection, collection->payload_loader, &document, LOAD_FIRST_VALUE);
    bytes_put_u8(body, has_payload);
    if (has_payload) {
        bytes_put_slice(body, buf_slice(&collection->value));
    }
    if (loads && options->has_content && !put_fields(collection, hit, &document)) {
        return false;
    }
    if (loads) {
        profile_add(collection->run->profile, STAGE_LOADER, begin_us, 1);
    }
    return search_spend(collection->run->work,
                        LOAD_STEPS + (hit->key.size + buf_size(body)) / BYTES_A_STEP);
}

static bool put_row(struct collection *collection, const struct hit *hit, struct buf *part)
{
    if (!make_body(collection, hit) ||
        !search_reserve(collection->run->work, hit->key.size + buf_size(&collection->body))) {
        return false;
    }
    put_pair(part, hit->key, buf_slice(&collection->body));
    return true;
}

static bool fetch_row(void *context, const struct hit *hit, struct slice head, struct buf *row)
{
    struct collection *collection = context;
    (void)head;
    if (!make_body(collection, hit)) {
        return false;
    }
    buf_append_slice(row, buf_slice(&collection->body));
    return true;
}

static bool put_part(struct collection *collection, uint32_t first, struct buf *part)
{
    const struct query_node *nearest = collection->query.nearest;
    const struct hits *hits = &collection->hits;
    bytes_put_varint(part, hits->total);
    bytes_put_varint(part, nearest == NULL ? 0 : nearest->vector.count + 1);
    bytes_put_varint(part, collection->search.order);
    bytes_put_varint(part, hits->count - first);
    bool is_valid = true;
    for (uint32_t i = first; is_valid && i < hits->count; i++) {
        if (loads_documents(collection)) {
            search_run_look_ahead(collection->run, hits, i);
        }
        is_valid = put_row(collection, &hits->items[i], part);
    }
    return is_valid;
}

static bool collect(struct collection *collection, struct buf *part)
{
    struct search_run *run = collection->run;
    const struct ft_search_options *options = &collection->options;
    profile_end_stage(run->profile, STAGE_PLANNING);
    if (run->brief.task == ROUND_LOAD) {
        return search_fetch_collect(run, &collection->query, fetch_row, collection, part);
    }
    if (!collection->scores_payloads && search_run_lacks_statistics(run, &collection->search)) {
        return search_run_count_terms(run, &collection->search, part);
    }
    const uint64_t skipped =
        ft_search_skipped(options, run->is_alone, collection->query.nearest != NULL);
    if (run->brief.task != ROUND_ROWS && (options->has_content || options->has_payloads) &&
        search_page_is_late(options->offset - skipped, options->count)) {
        run->kind = PART_KEYS;
    }
    return find(collection) &&
           put_part(collection, (uint32_t)min_u64(skipped, collection->hits.count), part);
}

bool ft_search_collect(struct search_run *run, struct buf *part)
{
    struct collection collection = {.run = run};
    if (!ft_search_parse(run->arguments, &collection.options, run->error)) {
        return false;
    }
    collection.options.query.dialect = query_dialect(&collection.options.query, &run->host);
    search_run_set_timeout(run, collection.options.query.timeout_ms);
    bool is_done = query_parse(run->schema, &collection.options.query, &run->host,
                               &collection.query, run->error);
    profile_end_stage(run->profile, STAGE_PARSING);
    is_done = is_done && plan(&collection) && collect(&collection, part);
    for (uint32_t i = 0; i < collection.columns_count; i++) {
        document_loader_destroy(collection.columns[i].loader);
    }
    mem_free(collection.columns);
    document_loader_destroy(collection.sort_loader);
    document_loader_destroy(collection.payload_loader);
    hits_deinit(&collection.hits);
    query_deinit(&collection.query);
    buf_deinit(&collection.value);
    buf_deinit(&collection.body);
    return is_done;
}
