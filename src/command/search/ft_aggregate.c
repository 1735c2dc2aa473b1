/* ft_aggregate.c -- FT.AGGREGATE: ft_aggregate_form of search_run.h. */
#include "command/search/search_run.h"

#include "base/double_bytes.h"
#include "base/mem.h"
#include "base/min_max.h"
#include "command/search/cursor_pages.h"
#include "command/search/ft_aggregate_collect.h"
#include "command/search/search_fetch.h"
#include "command/search/search_site.h"
#include "search/aggregate/plan_narrow.h"
#include "wire/entry_payload.h"

static bool has_clause(const struct aggregate_request *request, enum clause_kind kind)
{
    for (uint32_t i = 0; i < request->clauses_count; i++) {
        if (request->clauses[i].kind == kind) {
            return true;
        }
    }
    return false;
}

/* Whether it is a late page whose rows have values of single documents. */
static bool is_late_page(const struct aggregate_request *request)
{
    bool is_late = false;
    for (uint32_t i = 0; i < request->clauses_count; i++) {
        const struct clause *clause = &request->clauses[i];
        is_late |= clause->kind == CLAUSE_LIMIT &&
                   search_page_is_late((uint64_t)clause->offset, (uint64_t)clause->limit);
    }
    return is_late && !request->has_cursor && !has_clause(request, CLAUSE_GROUPBY) &&
           (has_clause(request, CLAUSE_LOAD) || has_clause(request, CLAUSE_LOAD_ALL) ||
            has_clause(request, CLAUSE_APPLY) || has_clause(request, CLAUSE_FILTER));
}

/* Whether it is a cursor in the order of the keys, which can continue after any of them. */
static bool is_scan(const struct aggregation *aggregation)
{
    const struct aggregate_request *request = &aggregation->request;
    return request->has_cursor && !request->has_scores && aggregation->query.nearest == NULL &&
           !has_clause(request, CLAUSE_SORTBY) && !has_clause(request, CLAUSE_LIMIT);
}

/* The aggregation has its task and its profile, and is otherwise zeroed. */
static bool prepare(struct aggregation *aggregation, struct text_list arguments,
                    const struct schema *schema, const struct query_host *host,
                    struct search_error *error)
{
    struct search_work *work = host->work;
    const enum round_task task = aggregation->task;
    const struct aggregate_request *request = &aggregation->request;
    if (!aggregate_request_parse(arguments, &aggregation->request, work, error) ||
        !query_parse(schema, &aggregation->request.options, host, &aggregation->query, error)) {
        return false;
    }
    profile_end_stage(aggregation->profile, STAGE_PARSING);
    const bool selects = task == ROUND_KEYS || (task == ROUND_ANY && is_late_page(request));
    const struct plan_input input = {.request = request,
                                     .schema = schema,
                                     .query = &aggregation->query,
                                     .selects = selects,
                                     .limit =
                                         selects && is_scan(aggregation) ? CURSOR_KEYS_MAX : 0};
    aggregation->must_be_small =
        task == ROUND_ANY && request->has_cursor && !has_clause(request, CLAUSE_GROUPBY);
    if (plan_build(&aggregation->plan, input, work, error) &&
        (!selects || plan_narrow(&aggregation->plan, work))) {
        aggregation->pipeline = pipeline_create(&aggregation->plan, work, error);
    }
    if (aggregation->pipeline != NULL) {
        pipeline_set_profile(aggregation->pipeline, aggregation->profile);
    }
    return aggregation->pipeline != NULL;
}

static bool collect(struct search_run *run, struct buf *part)
{
    struct aggregation aggregation = {.task = run->brief.task, .profile = run->profile};
    const bool is_good =
        prepare(&aggregation, run->arguments, run->schema, &run->host, run->error) &&
        ft_aggregate_collect(run, &aggregation, part);
    aggregation_deinit(&aggregation);
    return is_good;
}

/* ---- Merging ---- */

struct aggregate_result {
    const struct search_parts *parts;
    struct aggregation aggregation;
    struct buf rows; /* after PART_KEYS: as search_brief.keys */
    uint64_t total;
    uint64_t keys_count;
    size_t last_key_at;
    struct fetched_rows fetched;
    const struct datum *row_key; /* NULL unless the round is optional */
    struct buf row_keys;
};

/* The head of a key is its score, if the plan has one. */
static bool append_key(const struct aggregate_result *result, const struct datum *key,
                       const struct datum *row, struct buf *out)
{
    const struct plan *plan = &result->aggregation.plan;
    const struct datum *score = plan->score_column == 0 ? NULL : &row[plan->score_column];
    if (key->kind != DATUM_TEXT || (score != NULL && score->kind != DATUM_NUMBER)) {
        return search_refuse_part(result->parts->error);
    }
    uint8_t head[sizeof(double)];
    bytes_set_double(head, score == NULL ? 0 : score->number);
    return datum_put_slice(out, key->text, result->parts->work) &&
           datum_put_slice(out, slice_of(head, score == NULL ? 0 : sizeof(head)),
                           result->parts->work);
}

static bool put_row(void *context, struct datum *row)
{
    struct aggregate_result *result = context;
    return (result->row_key == NULL ||
            append_key(result, result->row_key, row, &result->row_keys)) &&
           ft_aggregate_put_row(&result->rows, &result->aggregation.plan, row, result->parts->work,
                                result->parts->error);
}

static bool put_key(void *context, struct datum *row)
{
    struct aggregate_result *result = context;
    result->keys_count++;
    result->last_key_at = buf_size(&result->rows);
    return append_key(result, &row[result->aggregation.plan.key_column], row, &result->rows);
}

static bool merge(struct aggregate_result *result)
{
    const struct search_parts *parts = result->parts;
    struct pipeline *pipeline = result->aggregation.pipeline;
    bool is_good = true;
    if (parts->brief.task == ROUND_LOAD) {
        is_good = search_fetch_merge(parts, &result->fetched);
        for (size_t i = 0; is_good && i < result->fetched.count; i++) {
            is_good = ft_aggregate_copy_row(&result->rows, result->fetched.items[i], parts->work,
                                            parts->error);
        }
        result->total = parts->brief.total;
        return is_good;
    }
    if (parts->kind == PART_REFUSED) {
        return true;
    }
    if ((parts->kind == PART_KEYS) != (result->aggregation.plan.key_column != 0)) {
        return search_refuse_part(parts->error);
    }
    if (search_brief_is_optional(&parts->brief) &&
        !has_clause(&result->aggregation.request, CLAUSE_GROUPBY)) {
        result->row_key = pipeline_track_keys(pipeline);
    }
    for (uint32_t i = 0; is_good && i < parts->parts.count; i++) {
        is_good = pipeline_merge_part(pipeline, parts->parts.items[i]);
    }
    return is_good && pipeline_finish(pipeline, parts->kind == PART_KEYS ? put_key : put_row,
                                      result, &result->total);
}

static bool reply_rows(const struct aggregate_result *result)
{
    const struct search_parts *parts = result->parts;
    if (parts->brief.task == ROUND_LOAD && !result->fetched.is_complete) {
        search_fetch_retry(parts);
        return true;
    }
    if (result->keys_count > 0) {
        search_fetch_ask(parts, buf_slice(&result->rows), result->total);
        return true;
    }
    const struct aggregate_page page =
        ft_aggregate_find_page(buf_slice(&result->rows), UINT64_MAX, SIZE_MAX, parts->work);
    return ft_aggregate_reply(parts->reply, page, result->total, parts->work);
}

/* ---- Cursors ---- */

static void begin_cursor(const struct aggregate_result *result, struct cursor *cursor)
{
    const struct search_parts *parts = result->parts;
    const struct aggregate_request *request = &result->aggregation.request;
    cursor_deinit(cursor);
    *cursor = (struct cursor){
        .total = result->total,
        .is_local = parts->omits_shards,
        .uses_spare_room = search_brief_is_optional(&parts->brief),
        .is_scan = is_scan(&result->aggregation),
        .page_rows = aggregation_page_rows(&result->aggregation),
        .idle_ms = request->cursor_idle_ms == 0
                       ? CURSOR_IDLE_MS_MAX
                       : min_u64((uint64_t)request->cursor_idle_ms, CURSOR_IDLE_MS_MAX)};
    if (parts->kind == PART_KEYS || cursor->uses_spare_room) {
        uint32_t count = parts->arguments.count + 2;
        struct slice *words = mem_alloc((count + 2) * sizeof(*words));
        words[0] = SLICE_LITERAL("FT.AGGREGATE");
        words[1] = parts->schema->name;
        memcpy(words + 2, parts->arguments.items, parts->arguments.count * sizeof(*words));
        const uint8_t digit = (uint8_t)('0' + max_u32(parts->host.dialect, 1));
        if (request->options.dialect == 0) { /* the default may change before the last page */
            words[count++] = SLICE_LITERAL("DIALECT");
            words[count++] = slice_of(&digit, 1);
        }
        batch_put_command(&cursor->command, 0, words, count);
        mem_free(words);
    }
}

static void move_bytes(struct buf *from, struct buf *to)
{
    if (buf_size(to) > 0) {
        buf_append_slice(to, buf_slice(from));
        return;
    }
    buf_deinit(to);
    *to = *from;
    buf_init(from);
}

/* This does not pause, because other clients may use the cursor. */
static void refill(struct aggregate_result *result, struct cursor *cursor)
{
    cursor->changes++;
    if (result->parts->kind != PART_KEYS) {
        buf_consume(&cursor->keys, result->fetched.keys_bytes);
        move_bytes(&result->rows, &cursor->rows);
        move_bytes(&result->row_keys, &cursor->row_keys);
        return;
    }
    buf_clear(&cursor->first_key);
    if (is_scan(&result->aggregation) && result->keys_count == CURSOR_KEYS_MAX) {
        struct bytes_reader reader = bytes_reader_of(buf_slice(&result->rows));
        (void)bytes_get_bytes(&reader, result->last_key_at);
        buf_append_slice(&cursor->first_key, bytes_get_slice(&reader));
        buf_append_byte(&cursor->first_key, 0); /* which makes it the next possible key */
    }
    move_bytes(&result->rows, &cursor->keys);
}

/* With part_bytes_max, the brief must be equal in every pass of the transaction. Rows exist at
 * least twice while they are loaded. */
static void ask_for_all_rows(const struct search_parts *parts)
{
    const uint64_t part_bytes_max = parts->inquiry->part_bytes_max;
    const uint64_t room = part_bytes_max != 0
                              ? CURSORS_BYTES_MAX
                              : min_u64(cursors_spare_room(parts->cursors, parts->now_ms),
                                        cursors_free_bytes(parts->cursors) / 2);
    search_inquiry_ask(parts->inquiry,
                       &(struct search_brief){.task = ROUND_ROWS,
                                              .statistics = parts->brief.statistics,
                                              .wanted = part_bytes_max,
                                              .bytes_max = max_u64(room, CURSOR_SMALL_BYTES)});
}

static void ask_for_keys(const struct search_parts *parts)
{
    const struct search_brief keys = {.task = ROUND_KEYS, .statistics = parts->brief.statistics};
    search_inquiry_ask(parts->inquiry, &keys);
}

static bool open_cursor(struct aggregate_result *result, struct cursor *cursor)
{
    const struct search_parts *parts = result->parts;
    const struct aggregate_page page = cursor_find_page(cursor, parts->work);
    if (result->aggregation.must_be_small &&
        buf_size(&cursor->rows) - page.bytes.size > CURSOR_SMALL_BYTES) {
        move_bytes(&cursor->rows, &result->rows); /* which is freed with pauses */
        ask_for_all_rows(parts);
        return true;
    }
    reply_array(parts->reply, 2);
    if (!ft_aggregate_reply(parts->reply, page, cursor->total, parts->work)) {
        return false;
    }
    /* The reply may have paused, so only now is it certain how much room there is. */
    if (cursor->uses_spare_room && !page.is_last &&
        buf_size(&cursor->rows) > cursors_spare_room(parts->cursors, parts->now_ms)) {
        move_bytes(&cursor->rows, &result->rows); /* which is freed with pauses */
        ask_for_keys(parts);
        return true;
    }
    bool is_good = true;
    if (!page.is_last && !parts->reply->is_cut) {
        cursor_consume(cursor, page);
        const struct cursor_owner owner = {parts->schema->name, parts->user};
        cursors_set_room(parts->cursors, parts->work->bytes_max / 2);
        is_good = cursors_add(parts->cursors, cursor, owner, parts->now_ms, parts->error);
    }
    reply_integer(parts->reply, (int64_t)cursor->id);
    return is_good;
}

static bool finish_with_cursor(struct aggregate_result *result)
{
    const struct search_parts *parts = result->parts;
    struct cursor *cursor = &parts->inquiry->draft;
    if (parts->kind == PART_REFUSED) {
        (parts->brief.task == ROUND_ANY ? ask_for_all_rows : ask_for_keys)(parts);
        return true;
    }
    if (parts->brief.number == 0) {
        begin_cursor(result, cursor);
    }
    if (!search_reserve(parts->work, cursor->rows.capacity + cursor->keys.capacity)) {
        return false;
    }
    if (cursor->changes == parts->brief.number) { /* a job that starts over repeats its round */
        refill(result, cursor);
    }
    return cursor_ask(cursor, parts->inquiry, parts->work) || open_cursor(result, cursor);
}

/* Meanwhile another client may have refilled or deleted the cursor. */
static void finish_refill(struct aggregate_result *result)
{
    const struct search_parts *parts = result->parts;
    const struct cursor_owner owner = {parts->schema->name, parts->user};
    struct cursor *cursor =
        cursors_use(parts->cursors, parts->inquiry->cursor_id, owner, parts->now_ms);
    if (cursor != NULL && cursor->changes == parts->brief.number) {
        refill(result, cursor);
        cursors_note_change(parts->cursors, cursor);
    }
}

static bool finish(const struct search_parts *parts)
{
    if (parts->kind == PART_STATISTICS) {
        return search_sum_statistics(parts);
    }
    struct aggregate_result result = {
        .parts = parts, .aggregation = {.task = parts->brief.task, .profile = parts->profile}};
    struct aggregation *aggregation = &result.aggregation;
    bool is_good =
        prepare(aggregation, parts->arguments, parts->schema, &parts->host, parts->error) &&
        merge(&result);
    if (is_good && parts->inquiry->cursor_id != 0) {
        finish_refill(&result);
    } else if (is_good) {
        is_good =
            aggregation->request.has_cursor ? finish_with_cursor(&result) : reply_rows(&result);
    }
    mem_free(result.fetched.items);
    datum_block_free(result.rows.bytes, result.rows.capacity, parts->work);
    datum_block_free(result.row_keys.bytes, result.row_keys.capacity, parts->work);
    aggregation_deinit(aggregation);
    return is_good;
}

const struct search_form ft_aggregate_form = {collect, finish};
