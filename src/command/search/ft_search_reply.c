/* ft_search_reply.c -- FT.SEARCH at the client's node: merges the shards' rows, and replies. */
#include "command/search/ft_search.h"

#include <math.h>

#include "base/double_bytes.h"
#include "base/mem.h"
#include "base/min_max.h"
#include "base/number.h"
#include "command/search/search_fetch.h"
#include "search/aggregate/datum.h"

enum { ROW_STEPS = 30, BYTES_A_STEP = 16 };

struct row {
    double score;
    double distance;
    struct sort_value sort;
    bool has_payload;
    struct slice payload;
    struct slice fields;
};

struct merger {
    const struct search_parts *parts;
    struct ft_search_options options;
    struct hits hits; /* their keys lie in the parts, directly before their bodies */
    uint32_t capacity;
    uint64_t nearest; /* k + 1, or 0 */
    enum hit_order order;
    uint64_t first; /* of the hits that the page has */
    uint64_t count;
    struct fetched_rows fetched;
    struct query query; /* only for highlighting */
    struct buf text;
};

static bool decode_row(struct slice body, struct row *row)
{
    struct bytes_reader reader = bytes_reader_of(body);
    *row = (struct row){.score = bytes_get_double(&reader)};
    row->distance = bytes_get_double(&reader);
    const uint8_t kind = bytes_get_u8(&reader);
    if (kind == SORT_NUMBER) {
        row->sort = (struct sort_value){.kind = SORT_NUMBER, .number = bytes_get_double(&reader)};
    } else if (kind == SORT_TEXT) {
        row->sort = (struct sort_value){.kind = SORT_TEXT, .text = bytes_get_slice(&reader)};
    }
    row->has_payload = bytes_get_u8(&reader) != 0;
    if (row->has_payload) {
        row->payload = bytes_get_slice(&reader);
    }
    row->fields = bytes_get_bytes(&reader, bytes_left(&reader));
    return !reader.bad;
}

/* take_row has checked the row, and its body is longer than any varint. */
static struct slice body_of(const struct hit *hit)
{
    enum { VARINT_BYTES_MAX = 10 };
    struct bytes_reader reader =
        bytes_reader_of(slice_of(hit->key.bytes + hit->key.size, VARINT_BYTES_MAX));
    const uint64_t size = bytes_get_varint(&reader);
    return slice_of(reader.at, size);
}

static struct row row_of(const struct hit *hit)
{
    struct row row;
    (void)decode_row(body_of(hit), &row);
    return row;
}

static bool take_row(struct merger *merger, struct bytes_reader *reader)
{
    struct search_work *work = merger->parts->work;
    struct hits *hits = &merger->hits;
    const struct slice key = bytes_get_slice(reader);
    struct row row;
    if (!decode_row(bytes_get_slice(reader), &row)) {
        return search_refuse_part(merger->parts->error);
    }
    if (!search_reserve(work, 2 * sizeof(struct hit)) || !search_spend(work, ROW_STEPS)) {
        return false;
    }
    const struct sort_value distance = {.kind = isnan(row.distance) ? SORT_NONE : SORT_NUMBER,
                                        .number = row.distance};
    hits->items = mem_grow(hits->items, hits->count, &merger->capacity, sizeof(struct hit));
    hits->items[hits->count++] = (struct hit){
        .key = key, .score = row.score, .sort = merger->nearest != 0 ? distance : row.sort};
    return true;
}

static bool take_part(struct merger *merger, struct slice part)
{
    struct bytes_reader reader = bytes_reader_of(part);
    merger->hits.total += bytes_get_varint(&reader);
    merger->nearest = bytes_get_varint(&reader);
    const uint64_t order = bytes_get_varint(&reader);
    for (uint64_t count = bytes_get_varint(&reader); count > 0; count--) {
        if (!take_row(merger, &reader)) {
            return false;
        }
    }
    if (reader.bad || order > HIT_ORDER_DISTANCE) {
        return search_refuse_part(merger->parts->error);
    }
    merger->order = (enum hit_order)order;
    return true;
}

/* Without SORTBY, documents of equal scores stay in the order of their distances. */
static bool keep_nearest(struct merger *merger)
{
    struct hits *hits = &merger->hits;
    struct search_work *work = merger->parts->work;
    hits->total = min_u64(hits->total, merger->nearest - 1);
    if (!hits_sort(hits, HIT_ORDER_DISTANCE, false, merger->nearest - 1, work)) {
        return false;
    }
    bool is_tie = merger->order == HIT_ORDER_SCORE;
    for (uint32_t i = 0; i < hits->count && search_spend(work, ROW_STEPS); i++) {
        is_tie &= hits->items[i].score == hits->items[0].score;
        hits->items[i].sort = row_of(&hits->items[i]).sort;
    }
    merger->order = is_tie ? HIT_ORDER_NONE : merger->order;
    return !work->is_stopped;
}

static bool merge(struct merger *merger)
{
    const struct search_parts *parts = merger->parts;
    const struct ft_search_options *options = &merger->options;
    for (uint32_t i = 0; i < parts->parts.count; i++) {
        if (!take_part(merger, parts->parts.items[i])) {
            return false;
        }
    }
    if (merger->nearest == 0 && parts->parts.count == 1) {
        return true; /* the shard has sorted its rows */
    }
    return (merger->nearest == 0 || keep_nearest(merger)) &&
           (merger->order == HIT_ORDER_NONE ||
            hits_sort(&merger->hits, merger->order, options->is_descending,
                      options->offset + options->count, parts->work));
}

static bool find_page(struct merger *merger)
{
    const struct search_parts *parts = merger->parts;
    const struct ft_search_options *options = &merger->options;
    const uint64_t begin_us = profile_now_us(parts->profile);
    if (!merge(merger)) {
        return false;
    }
    const uint64_t skipped = ft_search_skipped(options, parts->is_alone, merger->nearest != 0);
    merger->first = min_u64(options->offset - skipped, merger->hits.count);
    merger->count = min_u64(options->count, merger->hits.count - merger->first);
    profile_add(parts->profile, STAGE_SORTER, begin_us, merger->count);
    return true;
}

static bool ask_for_page(struct merger *merger)
{
    struct search_work *work = merger->parts->work;
    bool is_good = true;
    for (uint64_t i = 0; is_good && i < merger->count; i++) {
        const struct hit *hit = &merger->hits.items[merger->first + i];
        is_good = datum_put_slice(&merger->text, hit->key, work) &&
                  datum_put_slice(&merger->text, body_of(hit), work);
    }
    if (is_good) {
        search_fetch_ask(merger->parts, buf_slice(&merger->text), merger->hits.total);
    }
    return is_good;
}

/* The brief has the page that an earlier round has found. */
static bool recall_page(struct merger *merger)
{
    const struct search_parts *parts = merger->parts;
    bool is_good = search_fetch_merge(parts, &merger->fetched);
    for (struct bytes_reader reader = bytes_reader_of(parts->brief.keys);
         is_good && bytes_left(&reader) > 0;) {
        is_good = take_row(merger, &reader);
    }
    merger->hits.total = parts->brief.total;
    merger->count = merger->hits.count;
    return is_good;
}

/* ---- Replying ---- */

static bool selects(struct text_list names, struct slice name)
{
    for (uint32_t i = 0; i < names.count; i++) {
        if (slice_equals(names.items[i], name)) {
            return true;
        }
    }
    return names.count == 0;
}

/* The TEXT field whose value has this name in the reply, or NULL. */
static const struct schema_field *find_text_field(const struct merger *merger, struct slice name)
{
    const struct schema *schema = merger->parts->schema;
    struct text_list returned = merger->options.returned;
    struct slice property = name;
    for (struct slice given, shown; ft_search_next_returned(&returned, &given, &shown);) {
        if (slice_equals(shown, name)) {
            property = given;
            break;
        }
    }
    for (uint32_t i = 0; i < schema->fields_count; i++) {
        const struct schema_field *field = &schema->fields[i];
        if (field->type == FIELD_TEXT &&
            (slice_equals(field->name, property) || slice_equals(field->path, property))) {
            return field;
        }
    }
    return NULL;
}

static bool reply_value(struct merger *merger, struct slice name, struct slice value)
{
    const struct ft_search_options *options = &merger->options;
    const struct search_parts *parts = merger->parts;
    struct highlight highlight = {options->highlight, parts->schema, &merger->query, NULL,
                                  parts->work};
    if (highlight.options.marks || highlight.options.summarizes) {
        highlight.field = find_text_field(merger, name);
    }
    if (highlight.field != NULL) {
        const struct slice own = highlight.field->name;
        highlight.options.marks &=
            selects(options->highlighted, name) || selects(options->highlighted, own);
        highlight.options.summarizes &=
            selects(options->summarized, name) || selects(options->summarized, own);
        const uint64_t begin_us = profile_now_us(parts->profile);
        buf_clear(&merger->text);
        if (!highlight_text(&highlight, value, &merger->text)) {
            return false;
        }
        profile_add(parts->profile, STAGE_HIGHLIGHTER, begin_us, 1);
        value = buf_slice(&merger->text);
    }
    if (!search_reserve(parts->work, name.size + value.size)) {
        return false;
    }
    reply_bulk(parts->reply, name);
    reply_bulk(parts->reply, value);
    return search_spend(parts->work, ROW_STEPS + value.size / BYTES_A_STEP);
}

static bool reply_fields(struct merger *merger, struct slice fields)
{
    struct bytes_reader reader = bytes_reader_of(fields);
    uint64_t count = 0;
    for (; bytes_left(&reader) > 0 && !reader.bad; count++) {
        (void)bytes_get_slice(&reader);
        (void)bytes_get_slice(&reader);
    }
    if (reader.bad) {
        return search_refuse_part(merger->parts->error);
    }
    reply_map(merger->parts->reply, count);
    bool is_valid = true;
    for (reader = bytes_reader_of(fields); is_valid && count > 0; count--) {
        const struct slice name = bytes_get_slice(&reader);
        is_valid = reply_value(merger, name, bytes_get_slice(&reader));
    }
    return is_valid;
}

static void reply_sort_key(struct merger *merger, const struct sort_value *sort)
{
    char number[NUMBER_DOUBLE_BYTES];
    if (sort->kind == SORT_NONE) {
        reply_null(merger->parts->reply);
        return;
    }
    buf_clear(&merger->text);
    buf_append_byte(&merger->text, sort->kind == SORT_NUMBER ? '#' : '$');
    buf_append_slice(&merger->text,
                     sort->kind == SORT_NUMBER
                         ? slice_of(number, number_format_double(sort->number, number))
                         : sort->text);
    reply_bulk(merger->parts->reply, buf_slice(&merger->text));
}

/* RESP2 has the values of a map without its names. */
static void reply_name(struct reply *reply, const char *name)
{
    if (reply->protocol == REPLY_RESP3) {
        reply_status(reply, name);
    }
}

static uint64_t count_values(const struct ft_search_options *options)
{
    return 1u + options->has_scores + options->has_payloads + options->has_sort_keys +
           options->has_content;
}

static bool reply_row(struct merger *merger, uint64_t position)
{
    const struct ft_search_options *options = &merger->options;
    struct reply *reply = merger->parts->reply;
    const struct hit *hit = &merger->hits.items[position];
    const struct row row = row_of(hit);
    struct row loaded = row;
    if (merger->fetched.items != NULL && !decode_row(merger->fetched.items[position], &loaded)) {
        return search_refuse_part(merger->parts->error);
    }
    if (reply->protocol == REPLY_RESP3) {
        reply_map(reply, count_values(options) + 1);
    }
    reply_name(reply, "id");
    reply_bulk(reply, hit->key);
    if (options->has_scores) {
        reply_name(reply, "score");
        reply_shortest_double(reply, row.score);
    }
    if (options->has_payloads) {
        reply_name(reply, "payload");
        loaded.has_payload ? reply_bulk(reply, loaded.payload) : reply_null(reply);
    }
    if (options->has_sort_keys) {
        reply_name(reply, "sortkey");
        reply_sort_key(merger, &row.sort);
    }
    if (options->has_content) {
        reply_name(reply, "extra_attributes");
        if (!reply_fields(merger, loaded.fields)) {
            return false;
        }
    }
    if (reply->protocol == REPLY_RESP3) {
        reply_name(reply, "values");
        reply_array(reply, 0);
    }
    return search_spend(merger->parts->work, ROW_STEPS);
}

static bool reply_rows(struct merger *merger)
{
    const struct ft_search_options *options = &merger->options;
    const struct hits *hits = &merger->hits;
    struct reply *reply = merger->parts->reply;
    const uint64_t count = merger->count;
    if (reply->protocol == REPLY_RESP3) {
        reply_map(reply, 5);
        reply_name(reply, "attributes");
        reply_array(reply, 0);
        reply_name(reply, "format");
        reply_status(reply, "STRING");
        reply_name(reply, "results");
        reply_array(reply, count);
    } else {
        reply_array(reply, 1 + count * count_values(options));
        reply_integer(reply, (int64_t)hits->total);
    }
    for (uint64_t i = merger->first; i < merger->first + count; i++) {
        if (!reply_row(merger, i)) {
            return false;
        }
    }
    if (reply->protocol == REPLY_RESP3) {
        reply_name(reply, "total_results");
        reply_integer(reply, (int64_t)hits->total);
        reply_name(reply, "warning");
        reply_array(reply, 0);
    }
    return true;
}

static bool conclude(struct merger *merger)
{
    const struct search_parts *parts = merger->parts;
    if (!(parts->brief.task == ROUND_LOAD ? recall_page(merger) : find_page(merger))) {
        return false;
    }
    if (parts->brief.task == ROUND_LOAD && !merger->fetched.is_complete) {
        search_fetch_retry(parts);
        return true;
    }
    return parts->kind == PART_KEYS && merger->count > 0 ? ask_for_page(merger)
                                                         : reply_rows(merger);
}

static bool finish(const struct search_parts *parts)
{
    if (parts->kind == PART_STATISTICS) {
        return search_sum_statistics(parts);
    }
    struct merger merger = {.parts = parts};
    const struct highlight_options *highlight = &merger.options.highlight;
    if (!ft_search_parse(parts->arguments, &merger.options, parts->error)) {
        return false;
    }
    const bool highlights = highlight->marks || highlight->summarizes;
    const bool is_done = (!highlights || query_parse(parts->schema, &merger.options.query,
                                                     &parts->host, &merger.query, parts->error)) &&
                         conclude(&merger);
    if (highlights) {
        query_deinit(&merger.query);
    }
    mem_free(merger.fetched.items);
    hits_deinit(&merger.hits);
    buf_deinit(&merger.text);
    return is_done;
}

const struct search_form ft_search_form = {ft_search_collect, finish};
