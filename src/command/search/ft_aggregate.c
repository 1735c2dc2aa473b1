/* ft_aggregate.c -- FT.AGGREGATE: ft_aggregate_form of search_run.h. */
#include "command/search/search_run.h"

#include "base/min_max.h"
#include "command/search/cursors.h"
#include "command/search/ft_aggregate_collect.h"
#include "command/search/ft_aggregate_reply.h"

enum { CURSOR_ROWS_DEFAULT = 1000 };

static bool prepare(struct aggregation *aggregation, struct text_list arguments,
                    const struct schema *schema, const struct query_host *host,
                    struct search_error *error)
{
    struct search_work *work = host->work;
    const struct plan_input input = {&aggregation->request, schema, &aggregation->query};
    if (aggregate_request_parse(arguments, &aggregation->request, work, error) &&
        query_parse(schema, &aggregation->request.options, host, &aggregation->query, error) &&
        plan_build(&aggregation->plan, input, work, error)) {
        aggregation->pipeline = pipeline_create(&aggregation->plan, work, error);
    }
    return aggregation->pipeline != NULL;
}

static void end(struct aggregation *aggregation)
{
    pipeline_destroy(aggregation->pipeline);
    plan_deinit(&aggregation->plan);
    query_deinit(&aggregation->query);
    aggregate_request_deinit(&aggregation->request);
}

static bool collect(struct search_run *run, struct buf *part)
{
    struct aggregation aggregation = {0};
    const bool is_good =
        prepare(&aggregation, run->arguments, run->schema, &run->host, run->error) &&
        ft_aggregate_collect(run, &aggregation, part);
    end(&aggregation);
    return is_good;
}

struct aggregate_result {
    const struct search_parts *parts;
    struct aggregation aggregation;
    struct buf rows;
    uint64_t total;
};

static bool put_row(void *context, struct datum *row)
{
    struct aggregate_result *result = context;
    return ft_aggregate_put_row(&result->rows, &result->aggregation.plan, row, result->parts->work,
                                result->parts->error);
}

static bool reply_with_cursor(struct aggregate_result *result)
{
    const struct search_parts *parts = result->parts;
    const struct aggregate_request *request = &result->aggregation.request;
    struct cursor cursor = {
        .page_rows =
            request->cursor_rows == 0 ? CURSOR_ROWS_DEFAULT : (uint64_t)request->cursor_rows,
        .idle_ms = request->cursor_idle_ms == 0
                       ? CURSOR_IDLE_MS_MAX
                       : min_u64((uint64_t)request->cursor_idle_ms, CURSOR_IDLE_MS_MAX)};
    const struct aggregate_page page =
        ft_aggregate_find_page(buf_slice(&result->rows), cursor.page_rows, SIZE_MAX, parts->work);
    reply_array(parts->reply, 2);
    if (!ft_aggregate_reply(parts->reply, page, result->total, parts->work)) {
        return false;
    }
    bool is_good = true;
    if (!page.is_last && !parts->reply->is_cut) {
        cursor.rows = result->rows;
        buf_consume(&cursor.rows, page.bytes.size);
        const struct cursor_owner owner = {parts->schema->name, parts->user};
        is_good = cursors_add(parts->cursors, &cursor, owner, parts->now_ms, parts->error);
        result->rows = cursor.rows;
    }
    reply_integer(parts->reply, (int64_t)cursor.id);
    return is_good;
}

static bool finish(const struct search_parts *parts)
{
    struct aggregate_result result = {.parts = parts};
    struct aggregation *aggregation = &result.aggregation;
    bool is_good =
        prepare(aggregation, parts->arguments, parts->schema, &parts->host, parts->error);
    for (uint32_t i = 0; is_good && i < parts->parts.count; i++) {
        is_good = pipeline_merge_part(aggregation->pipeline, parts->parts.items[i]);
    }
    is_good = is_good && pipeline_finish(aggregation->pipeline, put_row, &result, &result.total);
    if (is_good && aggregation->request.has_cursor) {
        is_good = reply_with_cursor(&result);
    } else if (is_good) {
        const struct aggregate_page page =
            ft_aggregate_find_page(buf_slice(&result.rows), UINT64_MAX, SIZE_MAX, parts->work);
        is_good = ft_aggregate_reply(parts->reply, page, result.total, parts->work);
    }
    datum_block_free(result.rows.bytes, result.rows.capacity, parts->work);
    end(aggregation);
    return is_good;
}

const struct search_form ft_aggregate_form = {collect, finish};
