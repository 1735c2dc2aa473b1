/* ft_profile_reply.c -- see ft_profile_reply.h. */
#include "command/search/ft_profile_reply.h"

#include "command/search/search_site.h"
#include "search/aggregate/rows.h"

enum { DEPTH_MAX = QUERY_DEPTH_MAX + 4, NODE_STEPS = 100 };

/* The columns that identify a node among its siblings, and order them. */
enum { COLUMN_POSITION, COLUMN_DETAIL, COLUMN_TYPE, COLUMNS };

struct node {
    struct profile_record sum;
    struct row_list children; /* the link of each row is its node */
    struct node *older;
};

struct report {
    const struct search_parts *parts;
    bool is_limited;
    bool has_maps;
    struct row_set rows; /* the scope of each is its parent */
    struct datum_store store;
    struct node *newest;
    struct node processors;
    struct node iterators;
    struct buf text;
};

static struct node *child_at(const struct node *parent, size_t position)
{
    return row_node_of(parent->children.items[position].row)->link;
}

/* ---- Summing ---- */

/* NULL: the work was stopped. */
static struct node *add_record(struct report *report, struct node *parent,
                               const struct profile_record *record)
{
    struct search_work *work = report->parts->work;
    const struct datum key[COLUMNS] = {datum_of_number((double)record->position),
                                       datum_of_text(record->detail), datum_of_text(record->type)};
    struct row_node *row = row_set_add(&report->rows, parent, key, COLUMNS, work);
    if (row == NULL) {
        return NULL;
    }
    struct node *node = row->link;
    if (node != NULL) {
        node->sum.measure.us += record->measure.us;
        node->sum.measure.count += record->measure.count;
        node->sum.size += record->size;
        return node;
    }
    node = datum_store_take(&report->store, sizeof(*node), work);
    if (node == NULL) {
        return NULL;
    }
    *node = (struct node){.sum = *record, .older = report->newest};
    row->link = report->newest = node;
    return row_list_add(&parent->children, row->row, work) ? node : NULL;
}

static bool sort_children(struct node *node, struct search_work *work)
{
    static const struct row_key keys[] = {{COLUMN_POSITION, false}, {COLUMN_DETAIL, false}};
    return row_list_sort(&node->children, (struct row_order){keys, 2}, work);
}

static bool add_records(struct report *report, struct slice records)
{
    struct search_work *work = report->parts->work;
    struct node *path[DEPTH_MAX] = {&report->iterators};
    struct bytes_reader reader = bytes_reader_of(records);
    uint64_t depth = 0; /* of the last iterator */
    for (struct profile_record record; profile_take(&reader, &record);) {
        if (record.depth > depth + 1 || record.depth >= DEPTH_MAX) {
            return search_refuse_part(report->parts->error);
        }
        struct node *node = add_record(
            report, record.depth == 0 ? &report->processors : path[record.depth - 1], &record);
        if (node == NULL) {
            return false;
        }
        if (record.depth > 0) {
            depth = record.depth;
            path[depth] = node;
        }
    }
    bool is_good = !reader.bad || search_refuse_part(report->parts->error);
    for (struct node *node = report->newest; is_good && node != NULL; node = node->older) {
        is_good = sort_children(node, work);
    }
    return is_good && sort_children(&report->processors, work);
}

/* ---- Replying ---- */

/* Clients expect a status, which cannot have every byte. */
static void reply_text(struct report *report, struct slice text)
{
    for (size_t i = 0; i < text.size; i++) {
        if (text.bytes[i] < ' ') {
            reply_bulk(report->parts->reply, text);
            return;
        }
    }
    buf_clear(&report->text);
    buf_append_slice(&report->text, text);
    buf_append_byte(&report->text, '\0');
    reply_status(report->parts->reply, (const char *)buf_slice(&report->text).bytes);
}

static void reply_time(struct reply *reply, const char *name, uint64_t us)
{
    reply_status(reply, name);
    reply_shortest_double(reply, (double)us / 1000);
}

static void reply_measure(struct reply *reply, struct profile_measure measure)
{
    reply_time(reply, "Time", measure.us);
    reply_status(reply, "Counter");
    reply_integer(reply, (int64_t)measure.count);
}

static bool is_type(const struct node *node, const char *type)
{
    return slice_equals(node->sum.type, slice_of_string(type));
}

/* RediSearch has no union for a word or tag that stands for a single term. */
static struct node simplify(const struct node *node)
{
    if (is_type(node, "UNION") && node->children.count == 1 &&
        slice_equals(node->sum.detail, SLICE_LITERAL("TAG"))) {
        node = child_at(node, 0);
    }
    if (!is_type(node, PROFILE_WORD)) {
        return *node;
    }
    if (node->children.count == 1) {
        return *child_at(node, 0);
    }
    struct node word = *node;
    word.sum.type = word.children.count == 0 ? SLICE_LITERAL("EMPTY") : SLICE_LITERAL("UNION");
    word.sum.detail = word.children.count == 0 ? slice_of(NULL, 0) : word.sum.type;
    return word;
}

static bool reply_iterator(struct report *report, const struct node *given);

/* Returns the number of elements that it has written, or 0 if the work was stopped. */
static uint64_t reply_children(struct report *report, const struct node *node)
{
    struct reply *reply = report->parts->reply;
    const bool is_union = is_type(node, "UNION");
    const bool has_list = is_union || is_type(node, "INTERSECT");
    reply_status(reply, has_list ? "Child iterators" : "Child iterator");
    if (is_union && report->is_limited && !slice_equals(node->sum.detail, node->sum.type)) {
        buf_clear(&report->text);
        buf_append_format(&report->text, "The number of iterators in the union is %zu%c",
                          node->children.count, '\0');
        reply_status(reply, (const char *)buf_slice(&report->text).bytes);
        return 2;
    }
    const size_t count = has_list ? node->children.count : 1;
    if (has_list && report->has_maps) {
        reply_array(reply, count);
    }
    for (size_t i = 0; i < count; i++) {
        if (!reply_iterator(report, child_at(node, i))) {
            return 0;
        }
    }
    return report->has_maps ? 2 : 1 + count;
}

static bool reply_iterator(struct report *report, const struct node *given)
{
    struct reply *reply = report->parts->reply;
    const struct node node = simplify(given);
    const bool is_term = is_type(&node, "TEXT") || is_type(&node, "TAG");
    const size_t begin = reply_deferred_begin(reply);
    uint64_t count = 6;
    reply_status(reply, "Type");
    reply_text(report, node.sum.type);
    if (is_term || node.sum.detail.size > 0) {
        reply_status(reply, is_type(&node, "UNION") ? "Query type" : "Term");
        reply_text(report, node.sum.detail);
        count += 2;
    }
    reply_measure(reply, node.sum.measure);
    if (is_term) {
        reply_status(reply, "Size");
        reply_integer(reply, (int64_t)node.sum.size);
        count += 2;
    }
    if (node.children.count > 0) {
        count += reply_children(report, &node);
    }
    report->has_maps ? reply_deferred_map(reply, begin, count / 2)
                     : reply_deferred_array(reply, begin, count);
    return search_reserve(report->parts->work, NODE_STEPS + node.sum.detail.size) &&
           search_spend(report->parts->work, NODE_STEPS + (buf_size(reply->out) - begin) / 32);
}

/* In RESP2, an entry of the profile is an array of its name and its values. */
static void reply_list(const struct report *report, const char *name, uint64_t count)
{
    if (!report->has_maps) {
        reply_array(report->parts->reply, 1 + count);
    }
    reply_status(report->parts->reply, name);
    if (report->has_maps) {
        reply_array(report->parts->reply, count);
    }
}

static bool reply_report(struct report *report)
{
    static const char *const names[] = {"Total profile time", "Parsing time",
                                        "Pipeline creation time"};
    const struct search_parts *parts = report->parts;
    const struct node *processors = &report->processors;
    struct reply *reply = parts->reply;
    uint64_t times[] = {search_site_now_us(parts->site) - parts->inquiry->begun_us, 0, 0};
    size_t first = 0;
    for (; first < processors->children.count &&
           child_at(processors, first)->sum.position < STAGE_INDEX;
         first++) {
        const struct profile_record *stage = &child_at(processors, first)->sum;
        times[1 + stage->position] = stage->measure.us;
    }
    report->has_maps ? reply_map(reply, 6) : reply_array(reply, 6);
    for (size_t i = 0; i < 3; i++) {
        if (!report->has_maps) {
            reply_array(reply, 2);
        }
        reply_time(reply, names[i], times[i]);
    }
    if (report->has_maps) {
        reply_status(reply, "Warning");
        reply_status(reply, "None");
    } else {
        reply_list(report, "Warning", 0);
    }
    bool is_good = true;
    reply_list(report, "Iterators profile", report->iterators.children.count);
    for (size_t i = 0; is_good && i < report->iterators.children.count; i++) {
        is_good = reply_iterator(report, child_at(&report->iterators, i));
    }
    reply_list(report, "Result processors profile", processors->children.count - first);
    for (size_t i = first; i < processors->children.count; i++) {
        reply_map(reply, 3);
        reply_status(reply, "Type");
        reply_text(report, child_at(processors, i)->sum.type);
        reply_measure(reply, child_at(processors, i)->sum.measure);
    }
    return is_good;
}

bool ft_profile_reply(const struct search_parts *parts, struct slice records, bool is_limited)
{
    struct report report = {.parts = parts,
                            .is_limited = is_limited,
                            .has_maps = parts->reply->protocol == REPLY_RESP3};
    const bool is_good = add_records(&report, records) && reply_report(&report);
    for (struct node *node = report.newest; node != NULL; node = node->older) {
        row_list_deinit(&node->children, parts->work);
    }
    row_list_deinit(&report.processors.children, parts->work);
    row_list_deinit(&report.iterators.children, parts->work);
    row_set_deinit(&report.rows, parts->work);
    datum_store_deinit(&report.store, parts->work);
    buf_deinit(&report.text);
    return is_good;
}
