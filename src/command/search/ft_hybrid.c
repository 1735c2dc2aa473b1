/* ft_hybrid.c -- FT.HYBRID: ranks documents by a text search and a vector search together.
 *
 * Each shard runs both searches at one instant. The client's node ranks the documents of all
 * shards, combines their scores, and runs the steps.
 *
 * Bytes of a part, for each of the two searches: the rows of ft_aggregate_put_sources, and then a
 * double for each with its score or distance.
 */
#include <math.h>

#include "base/double_bytes.h"
#include "base/elementary.h"
#include "base/min_max.h"
#include "command/search/ft_aggregate_collect.h"
#include "command/search/ft_aggregate_reply.h"
#include "command/search/search_site.h"
#include "search/aggregate/hybrid_request.h"

enum { SEARCHES = 2, TANH_DIVISOR = 4 };

struct hybrid {
    struct hybrid_request request;
    struct aggregation aggregation;
};

static bool prepare(struct hybrid *hybrid, struct text_list arguments, const struct schema *schema,
                    const struct query_host *host, struct search_error *error)
{
    struct aggregation *aggregation = &hybrid->aggregation;
    const struct plan_input input = {
        .request = &aggregation->request, .schema = schema, .query = &aggregation->query};
    if (!hybrid_request_parse((struct search_arguments){arguments, error, "FT.HYBRID"}, schema,
                              &hybrid->request, &aggregation->request, host)) {
        return false;
    }
    aggregation->query.follows_redis_8 = host->follows_redis_8;
    aggregation->query.distance_names =
        (struct text_list){hybrid->request.names, hybrid->request.names_count};
    return plan_build(&aggregation->plan, input, host->work, error);
}

static void end(struct hybrid *hybrid)
{
    aggregation_deinit(&hybrid->aggregation);
    hybrid_request_deinit(&hybrid->request);
}

/* ---- One shard ---- */

static bool put_part(struct search_run *run, const struct hybrid *hybrid, struct buf *part)
{
    const struct hybrid_request *request = &hybrid->request;
    const struct index_search searches[SEARCHES] = {
        [HYBRID_TEXT] = {.query = &request->text,
                         .scorer = request->scorer,
                         .order = HIT_ORDER_SCORE,
                         .limit = request->window},
        [HYBRID_VECTOR] = {.query = &request->vector,
                           .order = HIT_ORDER_DISTANCE,
                           .limit = request->vector_limit}};
    search_run_set_timeout(run, hybrid->aggregation.request.options.timeout_ms);
    if (search_run_lacks_statistics(run, &searches[HYBRID_TEXT])) {
        return search_run_count_terms(run, &searches[HYBRID_TEXT], part);
    }
    struct hits hits[SEARCHES] = {0};
    bool is_good = search_run_find_each(run, searches, SEARCHES, hits);
    for (uint32_t i = 0; i < SEARCHES; i++) {
        is_good = is_good && ft_aggregate_put_sources(run, &hybrid->aggregation, &hits[i], part) &&
                  datum_make_room(part, hits[i].count * sizeof(double), run->work);
        for (uint32_t k = 0; is_good && k < hits[i].count; k++) {
            const struct hit *hit = &hits[i].items[k];
            bytes_put_double(part, i == HYBRID_TEXT ? hit->score : hit->distances[0]);
        }
        hits_deinit(&hits[i]);
    }
    return is_good;
}

static bool collect(struct search_run *run, struct buf *part)
{
    struct hybrid hybrid = {0};
    const bool is_good = prepare(&hybrid, run->arguments, run->schema, &run->host, run->error) &&
                         put_part(run, &hybrid, part);
    end(&hybrid);
    return is_good;
}

/* ---- The client's node ---- */

/* After the columns of the plan, a row has one for each enum hybrid_score. */
struct fusion {
    const struct search_parts *parts;
    struct hybrid hybrid;
    uint32_t width; /* of the plan */
    struct datum_store store;
    struct datum_store scratch;
    struct row_list found[SEARCHES];
    struct row_set keys; /* the link of each is its row in fused */
    struct row_list fused;
    struct buf rows;
};

static bool take_rows(struct fusion *fusion, struct bytes_reader *reader, enum hybrid_score search)
{
    struct search_work *work = fusion->parts->work;
    struct row_list *list = &fusion->found[search];
    const size_t size = (fusion->width + HYBRID_SCORES) * sizeof(struct datum);
    const size_t first = list->count;
    for (uint64_t count = bytes_get_varint(reader); count > 0; count--) {
        struct datum *row = datum_store_take(&fusion->store, size, work);
        if (row == NULL ||
            !row_get(reader, memset(row, 0, size), fusion->width, &fusion->scratch, work) ||
            fusion->scratch.bytes > 0 || !row_list_add(list, row, work)) {
            return false; /* no document has an array, which the scratch store would hold */
        }
    }
    for (size_t i = first; i < list->count; i++) {
        list->items[i].row[fusion->width + search] = datum_of_number(bytes_get_double(reader));
    }
    return !reader->bad;
}

static bool take_part(struct fusion *fusion, struct slice part)
{
    struct bytes_reader reader = bytes_reader_of(part);
    return (take_rows(fusion, &reader, HYBRID_TEXT) && take_rows(fusion, &reader, HYBRID_VECTOR)) ||
           (!fusion->parts->work->is_stopped && search_refuse_part(fusion->parts->error));
}

static bool sort_by(const struct fusion *fusion, struct row_list *list, enum hybrid_score score)
{
    const struct row_key keys[] = {{fusion->width + score, score != HYBRID_VECTOR}, {0, false}};
    return row_list_sort(list, (struct row_order){keys, 2}, fusion->parts->work);
}

static double scale_text(enum text_scale scale, double score, double highest)
{
    return scale == SCALE_TANH                     ? elementary_tanh(score / TANH_DIVISOR)
           : scale == SCALE_HIGHEST && highest > 0 ? score / highest
                                                   : score;
}

/* From 1 for an equal vector down to 0. The inner product of long vectors can exceed that range. */
static double find_similarity(enum vector_metric metric, double distance)
{
    return isnan(distance) ? 0 : metric == VECTOR_L2 ? 1 / (1 + distance) : (2 - distance) / 2;
}

/* Ranks the documents of one search, and adds their share to the combined scores. */
static bool fuse(struct fusion *fusion, enum hybrid_score search, uint64_t limit)
{
    const struct hybrid_request *request = &fusion->hybrid.request;
    struct search_work *work = fusion->parts->work;
    struct row_list *list = &fusion->found[search];
    if (!sort_by(fusion, list, search)) {
        return false;
    }
    const double highest = list->count == 0 ? 0 : list->items[0].row[fusion->width + search].number;
    for (size_t i = 0; i < min_u64(list->count, limit); i++) {
        struct datum *row = list->items[i].row;
        const double value = row[fusion->width + search].number;
        const double score = search == HYBRID_TEXT ? scale_text(request->scale, value, highest)
                                                   : find_similarity(request->metric, value);
        struct row_node *key = row_set_add(&fusion->keys, NULL, row, 1, work);
        if (key == NULL || (key->link == NULL && !row_list_add(&fusion->fused, row, work))) {
            return false;
        }
        key->link = key->link == NULL ? row : key->link;
        struct datum *scores = (struct datum *)key->link + fusion->width;
        const double share = request->is_linear ? request->weights[search] * score
                                                : 1 / (request->constant + (double)i + 1);
        scores[search] = datum_of_number(score);
        scores[HYBRID_COMBINED] = datum_of_number(scores[HYBRID_COMBINED].number + share);
    }
    return true;
}

/* The position of a row orders it unless a step sorts otherwise. */
static bool push_rows(struct fusion *fusion)
{
    const struct aggregation *aggregation = &fusion->hybrid.aggregation;
    bool is_good = sort_by(fusion, &fusion->fused, HYBRID_COMBINED);
    for (size_t i = 0; is_good && i < fusion->fused.count; i++) {
        struct datum *row = fusion->fused.items[i].row;
        const struct datum *scores = row + fusion->width;
        row[0] = datum_of_number((double)i);
        for (uint32_t column = 0; column < fusion->width; column++) {
            const struct plan_source *source = &aggregation->plan.sources[column];
            if (source->kind == SOURCE_SCORE) {
                row[column] = scores[HYBRID_COMBINED];
            } else if (source->kind == SOURCE_DISTANCE) {
                row[column] = scores[fusion->hybrid.request.named[source->distance]];
            }
        }
        is_good = search_spend(fusion->parts->work, fusion->width) &&
                  pipeline_push(aggregation->pipeline, row);
    }
    return is_good;
}

static bool put_row(void *context, struct datum *row)
{
    struct fusion *fusion = context;
    return ft_aggregate_put_row(&fusion->rows, &fusion->hybrid.aggregation.plan, row,
                                fusion->parts->work, fusion->parts->error);
}

static bool reply_rows(const struct search_parts *parts, struct slice rows, uint64_t total)
{
    struct reply *reply = parts->reply;
    const uint64_t count = ft_aggregate_find_page(rows, UINT64_MAX, SIZE_MAX, parts->work).count;
    reply_map(reply, 4);
    reply_status(reply, "total_results");
    reply_integer(reply, (int64_t)total);
    reply_status(reply, "results");
    reply_array(reply, count);
    for (struct bytes_reader reader = bytes_reader_of(rows); bytes_left(&reader) > 0;) {
        if (!ft_aggregate_reply_row(reply, &reader, parts->work)) {
            return false;
        }
    }
    reply_status(reply, "warnings");
    reply_array(reply, 0);
    reply_status(reply, "execution_time");
    reply_shortest_double(
        reply, (double)(search_site_now_us(parts->site) - parts->inquiry->begun_us) / 1000);
    return true;
}

static bool merge(struct fusion *fusion)
{
    const struct search_parts *parts = fusion->parts;
    const struct hybrid_request *request = &fusion->hybrid.request;
    struct aggregation *aggregation = &fusion->hybrid.aggregation;
    uint64_t total = 0;
    fusion->width = aggregation->plan.sources_count;
    aggregation->pipeline = pipeline_create(&aggregation->plan, parts->work, parts->error);
    bool is_good = aggregation->pipeline != NULL;
    for (uint32_t i = 0; is_good && i < parts->parts.count; i++) {
        is_good = take_part(fusion, parts->parts.items[i]);
    }
    return is_good && fuse(fusion, HYBRID_TEXT, request->window) &&
           fuse(fusion, HYBRID_VECTOR, request->vector_limit) && push_rows(fusion) &&
           pipeline_finish(aggregation->pipeline, put_row, fusion, &total) &&
           reply_rows(parts, buf_slice(&fusion->rows), total);
}

static bool finish(const struct search_parts *parts)
{
    if (parts->kind == PART_STATISTICS) {
        return search_sum_statistics(parts);
    }
    struct fusion fusion = {.parts = parts};
    struct search_work *work = parts->work;
    const bool is_good =
        prepare(&fusion.hybrid, parts->arguments, parts->schema, &parts->host, parts->error) &&
        merge(&fusion);
    end(&fusion.hybrid);
    row_list_deinit(&fusion.found[HYBRID_TEXT], work);
    row_list_deinit(&fusion.found[HYBRID_VECTOR], work);
    row_list_deinit(&fusion.fused, work);
    row_set_deinit(&fusion.keys, work);
    datum_store_deinit(&fusion.store, work);
    datum_store_deinit(&fusion.scratch, work);
    datum_block_free(fusion.rows.bytes, fusion.rows.capacity, work);
    return is_good;
}

const struct search_form ft_hybrid_form = {collect, finish};
