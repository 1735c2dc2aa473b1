/* ft_aggregate_collect.c -- see ft_aggregate_collect.h.
 *
 * Values that a step uses are loaded for every match. Those that only the reply shows are loaded
 * later, for the rows that remain in the part.
 */
#include "command/search/ft_aggregate_collect.h"

#include <math.h>

#include "base/double_bytes.h"
#include "base/mem.h"
#include "base/min_max.h"
#include "command/search/document_load.h"
#include "command/search/ft_aggregate_reply.h"
#include "command/search/search_fetch.h"
#include "search/words/tokenizer.h"

enum {
    /* A result is not small if it exceeds one of these while it is collected. */
    SMALL_ROWS_MAX = CURSOR_SMALL_BYTES / 16,
    SMALL_MEMORY_BYTES = 8 * CURSOR_SMALL_BYTES,
};

struct column_loader {
    uint32_t column;
    enum source_kind kind;
    enum load_form form;
    bool is_numeric;
    struct document_loader *loader;
    struct buf text;
    struct buf folded;
    size_t reserved;
};

struct loader_list {
    struct column_loader *items;
    uint32_t count;
    uint32_t capacity;
};

/* The least that some rows will take in their cursor. */
struct row_tally {
    bool is_counting;
    uint64_t rows;
    uint64_t bytes;
};

struct collector {
    struct search_run *run;
    const struct aggregation *aggregation;
    const struct plan *plan;
    const struct buf *part;
    struct datum *row;
    uint32_t dialect;
    struct loader_list early;
    struct loader_list late;
    struct row_tally completed;
};

static bool add_loader(struct collector *collector, uint32_t column)
{
    enum { LIST_DIALECT = 3 };
    const struct search_run *run = collector->run;
    const struct plan_source *source = &collector->plan->sources[column];
    struct loader_list *list = source->is_used ? &collector->early : &collector->late;
    list->items = mem_grow(list->items, list->count, &list->capacity, sizeof(*list->items));
    struct column_loader *item = &list->items[list->count++];
    *item = (struct column_loader){.column = column, .kind = source->kind};
    if (source->kind == SOURCE_ALL_FIELDS) {
        return true;
    }
    item->loader =
        document_loader_create(run->schema, source->name, collector->dialect, run->error);
    if (item->loader == NULL) {
        return false;
    }
    const struct schema_field *field = document_loader_field(item->loader);
    if (source->kind != SOURCE_JSON_TEXT) {
        item->is_numeric = field != NULL && field->type == FIELD_NUMERIC;
        item->form = item->is_numeric || collector->dialect >= LIST_DIALECT ? LOAD_FIRST_VALUE
                                                                            : LOAD_AS_REPLIED;
    }
    return search_spend(run->work, 100 + run->schema->fields_count + 16 * source->name.size);
}

static void free_loaders(struct loader_list *list)
{
    for (uint32_t i = 0; i < list->count; i++) {
        document_loader_destroy(list->items[i].loader);
        buf_deinit(&list->items[i].text);
        buf_deinit(&list->items[i].folded);
    }
    mem_free(list->items);
}

/* Copies the text of a value. This never pauses, so the document stays valid. */
static bool load_text(const struct collector *collector, struct column_loader *item,
                      const struct value *document, struct datum *out)
{
    struct search_work *work = collector->run->work;
    bool is_found = true;
    buf_clear(&item->text);
    if (item->kind == SOURCE_ALL_FIELDS) {
        (void)document_load_all(document, collector->dialect, &item->text, work);
    } else {
        is_found = document_load(item->loader, document, item->form, &item->text, work);
    }
    *out = is_found ? datum_of_text(buf_slice(&item->text)) : (struct datum){0};
    const size_t growth = item->text.capacity + item->folded.capacity - item->reserved;
    item->reserved += growth;
    return search_reserve(work, growth);
}

static void convert(struct column_loader *item, struct datum *value, struct search_work *work)
{
    double number;
    if (item->kind == SOURCE_FOLDED_VALUE) {
        buf_clear(&item->folded);
        word_fold_long(value->text, &item->folded, work);
        value->text = buf_slice(&item->folded);
    } else if (item->kind == SOURCE_VALUE &&
               (item->is_numeric || document_loader_had_number(item->loader)) &&
               datum_to_number(value, &number, work)) {
        *value = datum_of_number(number);
    }
}

static bool load_columns(const struct collector *collector, const struct loader_list *list,
                         struct datum *row)
{
    struct search_work *work = collector->run->work;
    struct value document;
    bool has_document = false;
    const uint64_t begin_us = profile_now_us(collector->run->profile);
    for (uint32_t i = 0; i < list->count; i++) {
        struct column_loader *item = &list->items[i];
        if ((!has_document && !search_run_load(collector->run, row[0].text, &document)) ||
            !load_text(collector, item, &document, &row[item->column])) {
            return false;
        }
        /* Many large values need a pause, after which the document has to be found again. */
        has_document = work->look == NULL || work->steps < work->look_at;
        if (!has_document && !search_spend(work, 0)) {
            return false;
        }
    }
    for (uint32_t i = 0; i < list->count; i++) {
        struct datum *value = &row[list->items[i].column];
        if (value->kind == DATUM_TEXT) {
            convert(&list->items[i], value, work);
        }
    }
    if (list->count > 0) {
        profile_add(collector->run->profile, STAGE_LOADER, begin_us, 1);
    }
    return search_spend(work, 4 * (uint64_t)collector->plan->sources_count);
}

/* Returns false, so that collecting ends, if the result is too large but has to be small. */
static bool check_size(const struct collector *collector, bool is_large)
{
    if (is_large && collector->aggregation->must_be_small) {
        collector->run->kind = PART_REFUSED;
    }
    return collector->run->kind != PART_REFUSED;
}

static size_t text_size(const struct datum *value)
{
    return value->kind == DATUM_TEXT ? value->text.size : 0;
}

/* Counts a row, and refuses an optional round once its cursor is certain to lack room. A result
 * that ends within its first page needs none. */
static bool check_room(const struct collector *collector, struct row_tally *tally,
                       const struct datum *row)
{
    if (!tally->is_counting) {
        return true;
    }
    const struct plan *plan = collector->plan;
    uint64_t bytes = 0;
    for (uint32_t i = 0; i < plan->properties_count; i++) {
        const struct datum *value = &row[plan->properties[i].replied_column];
        bytes +=
            value->kind == DATUM_MISSING ? 0 : plan->properties[i].name.size + text_size(value);
    }
    tally->bytes += ROW_HEADER_BYTES +
                    max_u64(bytes, plan->all_fields == 0 ? 0 : text_size(&row[plan->all_fields]));
    if (++tally->rows >= aggregation_page_rows(collector->aggregation) &&
        tally->bytes > collector->run->brief.bytes_max) {
        collector->run->kind = PART_REFUSED;
    }
    return collector->run->kind != PART_REFUSED;
}

/* Refuses an optional round whose part is too large. Returns false after any refusal. */
static bool check_part(const struct collector *collector)
{
    const struct search_brief *brief = &collector->run->brief;
    if (search_brief_is_optional(brief) && brief->wanted != 0 &&
        buf_size(collector->part) > brief->wanted) {
        collector->run->kind = PART_REFUSED;
    }
    return collector->run->kind != PART_REFUSED;
}

static bool complete_row(void *context, struct datum *row)
{
    struct collector *collector = context;
    return check_size(collector, buf_size(collector->part) > CURSOR_SMALL_BYTES) &&
           check_part(collector) && load_columns(collector, &collector->late, row) &&
           check_room(collector, &collector->completed, row);
}

static void describe_hit(const struct plan *plan, const struct hit *hit, struct datum *row)
{
    for (uint32_t i = 0; i < plan->sources_count; i++) {
        const struct plan_source *source = &plan->sources[i];
        if (source->kind == SOURCE_KEY) {
            row[i] = datum_of_text(hit->key);
        } else if (source->kind == SOURCE_SCORE) {
            row[i] = datum_of_number(hit->score);
        } else if (source->kind == SOURCE_DISTANCE && hit->distances != NULL) {
            row[i] = datum_of_number(hit->distances[source->distance]);
            row[i].kind = isnan(row[i].number) ? DATUM_MISSING : DATUM_NUMBER;
        }
    }
}

/* The index can do the first step if that is a limit in the order of the keys or of one number. */
static void delegate_limit(const struct plan *plan, const struct schema *schema,
                           struct index_search *search)
{
    const struct plan_step *step = &plan->steps[0];
    if (step->kind != STEP_ARRANGE || step->limit == PLAN_NO_LIMIT || step->order.count > 2) {
        return;
    }
    const struct plan_source *source = &plan->sources[step->order.keys[0].column];
    const struct schema_field *field =
        source->kind == SOURCE_VALUE ? schema_find_field(schema, source->name) : NULL;
    if (step->order.count == 1) {
        search->order = HIT_ORDER_KEY;
    } else if (field != NULL && field->type == FIELD_NUMERIC && !field->is_unindexed &&
               !schema->is_json) {
        search->order = HIT_ORDER_VALUE;
        search->field = (uint32_t)(field - schema->fields);
        search->is_descending = step->order.keys[0].is_descending;
    } else {
        return;
    }
    search->limit = plan_rows_wanted(step);
}

static uint32_t find_first_arrange(const struct plan *plan)
{
    uint32_t step = 0;
    while (step < plan->steps_count && plan->steps[step].kind != STEP_ARRANGE) {
        step++;
    }
    return step;
}

static bool keeps_all_rows(const struct plan *plan, uint32_t first_step)
{
    for (uint32_t i = first_step; i < plan->steps_count; i++) {
        if (plan->steps[i].kind == STEP_FILTER || plan->steps[i].limit != PLAN_NO_LIMIT) {
            return false;
        }
    }
    return true;
}

static bool push_matches(const struct collector *collector, struct index_search *search)
{
    struct pipeline *pipeline = collector->aggregation->pipeline;
    delegate_limit(collector->plan, collector->run->schema, search);
    const bool skips = search->limit != UINT64_MAX && search->first_key.size == 0;
    const bool is_capped =
        collector->aggregation->must_be_small && keeps_all_rows(collector->plan, 0);
    if (is_capped) {
        search->limit = SMALL_ROWS_MAX;
    }
    struct row_tally pushed = {.is_counting = collector->completed.is_counting &&
                                              keeps_all_rows(collector->plan, 0)};
    struct hits hits = {0};
    bool is_good = search_run_find(collector->run, search, &hits) &&
                   check_size(collector, is_capped && hits.total > hits.count);
    for (uint32_t i = 0; is_good && i < hits.count; i++) {
        if (collector->early.count > 0) {
            search_run_look_ahead(collector->run, &hits, i);
        }
        describe_hit(collector->plan, &hits.items[i], collector->row);
        is_good = load_columns(collector, &collector->early, collector->row) &&
                  pipeline_push(pipeline, collector->row) &&
                  check_room(collector, &pushed, collector->row) &&
                  check_size(collector, pipeline_part_bytes(pipeline) > SMALL_MEMORY_BYTES);
    }
    if (skips) {
        pipeline_skip(pipeline, hits.total - hits.count);
    }
    hits_deinit(&hits);
    return is_good;
}

static bool load_row(const struct collector *collector, const struct hit *hit)
{
    describe_hit(collector->plan, hit, collector->row);
    return load_columns(collector, &collector->early, collector->row);
}

static bool fetch_row(void *context, const struct hit *hit, struct slice head, struct buf *out)
{
    const struct collector *collector = context;
    struct hit scored = *hit;
    scored.score = head.size == sizeof(double) ? bytes_read_double(head.bytes) : 0;
    bool passes;
    return load_row(collector, &scored) &&
           pipeline_compute(collector->aggregation->pipeline, collector->row, &passes) &&
           (!passes || (load_columns(collector, &collector->late, collector->row) &&
                        ft_aggregate_put_row(out, collector->plan, collector->row,
                                             collector->run->work, collector->run->error)));
}

/* Call close_collector afterwards, also if this fails. */
static bool open_collector(struct collector *collector, struct search_run *run,
                           const struct aggregation *aggregation, const struct buf *part)
{
    const struct plan *plan = &aggregation->plan;
    *collector =
        (struct collector){.run = run,
                           .aggregation = aggregation,
                           .plan = plan,
                           .part = part,
                           .row = mem_alloc_zeroed(plan->sources_count, sizeof(struct datum)),
                           .dialect = query_dialect(&aggregation->request.options, &run->host)};
    bool is_good = true;
    for (uint32_t i = 0; is_good && i < plan->sources_count; i++) {
        const struct plan_source *source = &plan->sources[i];
        is_good = source->kind < SOURCE_VALUE || !(source->is_used || source->is_replied) ||
                  add_loader(collector, i);
    }
    profile_end_stage(run->profile, STAGE_PLANNING);
    return is_good;
}

static void close_collector(struct collector *collector)
{
    free_loaders(&collector->early);
    free_loaders(&collector->late);
    mem_free(collector->row);
}

static bool collect(struct collector *collector, struct buf *part)
{
    struct search_run *run = collector->run;
    const struct aggregation *aggregation = collector->aggregation;
    struct index_search search = {.query = &aggregation->query,
                                  .scorer = aggregation->query.scorer,
                                  .has_scores = aggregation->request.has_scores,
                                  .first_key = run->brief.first_key,
                                  .limit = UINT64_MAX};
    if (run->brief.task == ROUND_LOAD) {
        return search_fetch_collect(run, &aggregation->query, fetch_row, collector, part);
    }
    if (search_run_lacks_statistics(run, &search)) {
        return search_run_count_terms(run, &search, part);
    }
    run->kind = collector->plan->key_column != 0 ? PART_KEYS : PART_ROWS;
    collector->completed.is_counting =
        search_brief_is_optional(&run->brief) &&
        keeps_all_rows(collector->plan, find_first_arrange(collector->plan));
    const bool is_good = push_matches(collector, &search) &&
                         pipeline_put_part(aggregation->pipeline, part, complete_row, collector);
    if (!check_part(collector)) {
        datum_block_free(part->bytes, part->capacity, run->work);
        buf_init(part);
        return true;
    }
    return is_good;
}

bool ft_aggregate_collect(struct search_run *run, const struct aggregation *aggregation,
                          struct buf *part)
{
    struct collector collector;
    search_run_set_timeout(run, aggregation->request.options.timeout_ms);
    const bool is_good =
        open_collector(&collector, run, aggregation, part) && collect(&collector, part);
    close_collector(&collector);
    return is_good;
}

bool ft_aggregate_put_sources(struct search_run *run, const struct aggregation *aggregation,
                              const struct hits *hits, struct buf *part)
{
    struct collector collector;
    bool is_good = open_collector(&collector, run, aggregation, part) &&
                   datum_put_count(part, hits->count, run->work);
    for (uint32_t i = 0; is_good && i < hits->count; i++) {
        is_good = load_row(&collector, &(struct hit){.key = hits->items[i].key}) &&
                  load_columns(&collector, &collector.late, collector.row) &&
                  row_put(part, collector.row, aggregation->plan.sources_count, run->work);
    }
    close_collector(&collector);
    return is_good;
}

void aggregation_deinit(struct aggregation *aggregation)
{
    pipeline_destroy(aggregation->pipeline);
    plan_deinit(&aggregation->plan);
    query_deinit(&aggregation->query);
    aggregate_request_deinit(&aggregation->request);
}
