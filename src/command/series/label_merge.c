/* label_merge.c -- see label_merge.h. */
#include "command/series/label_merge.h"

#include <ctype.h>

#include "base/heap.h"
#include "base/list.h"
#include "base/mem.h"
#include "wire/reply_reader.h"

#define ERROR_DAMAGED                                                                              \
    "-ERR TSDB: a shard has sent a malformed result: check its version and log\r\n"

enum { RECORD_STEPS = 20, SAMPLE_STEPS = 10, SLICE_STEPS = 10 * 1000 };

/* ---- Parts ---- */

void label_shape_put(struct buf *part, const struct label_shape *shape)
{
    bytes_put_u8(part, (uint8_t)shape->form);
    bytes_put_u8(part, shape->view.shows_all);
    bytes_put_slice(part, shape->view.selected);
    bytes_put_slice(part, shape->group_label);
    bytes_put_u8(part, (uint8_t)shape->reducer);
    bytes_put_u8(part, shape->is_reverse);
    bytes_put_u64(part, shape->count_max);
}

static bool read_shape(struct bytes_reader *part, struct label_shape *out)
{
    out->form = (enum label_form)bytes_get_u8(part);
    out->view.shows_all = bytes_get_u8(part) != 0;
    out->view.selected = bytes_get_slice(part);
    out->group_label = bytes_get_slice(part);
    out->reducer = (enum aggregator)bytes_get_u8(part);
    out->is_reverse = bytes_get_u8(part) != 0;
    out->count_max = bytes_get_u64(part);
    return !part->bad && out->form <= LABEL_FORM_GROUPS && out->reducer < AGGREGATORS;
}

void label_record_put(struct buf *part, const struct label_record *record)
{
    enum { SIZES_BYTES = 32 };
    (void)buf_extend(part, SIZES_BYTES + record->name.size + record->key.size + record->body.size);
    bytes_put_slice(part, record->name);
    bytes_put_slice(part, record->key);
    bytes_put_varint(part, record->body.size);
    pause_append(part, record->body);
}

bool label_record_next(struct bytes_reader *part, struct label_record *out)
{
    out->name = bytes_get_slice(part);
    out->key = bytes_get_slice(part);
    out->body = bytes_get_slice(part);
    return !part->bad;
}

int label_record_compare(const struct label_record *a, const struct label_record *b)
{
    const int order = slice_compare(a->name, b->name);
    return order != 0 ? order : slice_compare(a->key, b->key);
}

static struct slice lower_name(enum aggregator aggregator, char out[static 16])
{
    const char *name = aggregator_name(aggregator);
    size_t size = 0;
    for (; name[size] != '\0'; size++) {
        out[size] = (char)tolower(name[size]);
    }
    return slice_of(out, size);
}

void label_reply_aggregators(struct reply *reply, const char *word, const enum aggregator *list,
                             uint32_t count)
{
    reply_map(reply, 1);
    reply_bulk_string(reply, word);
    reply_array(reply, count);
    for (uint32_t i = 0; i < count; i++) {
        reply_bulk(reply, lower_name(list[i], (char[16]){0}));
    }
}

/* ---- The merge ---- */

struct merged_part {
    struct bytes_reader rest;
    struct label_record record;
    bool has_record;
};

/* A series of the current group. The heap orders it by its next sample, and then by its key. */
struct group_member {
    struct heap_node node;
    struct bytes_reader samples;
    struct sample sample;
};

struct merged_group {
    struct buf members;
    struct buf sources;  /* their keys, as bulk strings */
    struct buf key_list; /* the keys with commas */
    size_t queued;       /* so many members have entered the heap */
    struct heap heap;
    struct bucket bucket; /* of the earliest time in the heap */
    bool is_reducing;
    size_t rows_begin;
    uint64_t rows_count;
};

struct label_merge {
    struct label_shape shape;
    struct slice error;
    size_t begin;
    uint64_t count;
    bool has_begun;
    bool is_done;
    struct slice name; /* of the last record */
    struct merged_group group;
    size_t parts_count;
    struct merged_part parts[];
};

static void add_part(struct label_merge *merge, struct slice bytes)
{
    struct merged_part *part = &merge->parts[merge->parts_count++];
    part->rest = bytes_reader_of(bytes);
    if (!read_shape(&part->rest, &merge->shape)) {
        merge->error = SLICE_LITERAL(ERROR_DAMAGED);
    }
    part->has_record = label_record_next(&part->rest, &part->record);
}

static struct label_merge *allocate_merge(size_t count)
{
    return mem_alloc_zeroed(1, sizeof(struct label_merge) + count * sizeof(struct merged_part));
}

struct label_merge *label_merge_create(const struct slice *replies, size_t count)
{
    struct label_merge *merge = allocate_merge(count);
    for (size_t i = 0; i < count; i++) {
        struct slice reply = replies[i];
        if (reply_is_error(reply, "")) {
            merge->error = reply; /* The other replies may then be no parts. */
            break;
        }
        add_part(merge, reply_take(&reply).text);
    }
    return merge;
}

struct label_merge *label_merge_of_part(struct slice part)
{
    struct label_merge *merge = allocate_merge(1);
    add_part(merge, part);
    return merge;
}

static void clear_group(struct merged_group *group)
{
    heap_deinit(&group->heap);
    buf_deinit(&group->members);
    buf_deinit(&group->sources);
    buf_deinit(&group->key_list);
    *group = (struct merged_group){0};
}

void label_merge_destroy(struct label_merge *merge)
{
    if (merge != NULL) {
        clear_group(&merge->group);
        mem_free(merge);
    }
}

/* ---- Groups ---- */

static size_t members_count(const struct merged_group *group)
{
    return buf_size(&group->members) / sizeof(struct group_member);
}

static void add_member(struct merged_group *group, const struct label_record *record)
{
    const struct group_member member = {.node.rank = members_count(group),
                                        .samples = bytes_reader_of(record->body)};
    buf_append(&group->key_list, ",", member.node.rank > 0);
    buf_append_slice(&group->key_list, record->key);
    reply_bulk(&(struct reply){.out = &group->sources}, record->key);
    buf_append(&group->members, &member, sizeof(member));
}

static void reply_group_labels(const struct label_merge *merge, struct reply *reply)
{
    const struct label_shape *shape = &merge->shape;
    struct buf labels = {0};
    bytes_put_slice(&labels, shape->group_label);
    bytes_put_slice(&labels, merge->name);
    if (reply->protocol == REPLY_RESP2 || !shape->view.shows_all) {
        bytes_put_slice(&labels, SLICE_LITERAL("__reducer__"));
        bytes_put_slice(&labels, lower_name(shape->reducer, (char[16]){0}));
        bytes_put_slice(&labels, SLICE_LITERAL("__source__"));
        bytes_put_slice(&labels, buf_slice(&merge->group.key_list));
    }
    label_view_reply(reply, &shape->view, buf_slice(&labels));
    buf_deinit(&labels);
}

/* Replies with all that precedes the samples. */
static uint64_t begin_group(struct label_merge *merge, struct reply *reply)
{
    struct merged_group *group = &merge->group;
    const bool is_map = reply->protocol == REPLY_RESP3;
    if (!is_map) {
        reply_array(reply, 3);
    }
    const size_t name_begin = reply_bulk_begin(reply);
    buf_append_slice(reply->out, merge->shape.group_label);
    buf_append_byte(reply->out, '=');
    buf_append_slice(reply->out, merge->name);
    reply_bulk_end(reply, name_begin);
    if (is_map) {
        reply_array(reply, 4);
    }
    reply_group_labels(merge, reply);
    if (is_map) {
        label_reply_aggregators(reply, "reducers", &merge->shape.reducer, 1);
        reply_map(reply, 1);
        reply_bulk_string(reply, "sources");
        reply_array(reply, members_count(group));
        reply_encoded(reply, buf_slice(&group->sources));
    }
    merge->count++;
    group->is_reducing = true;
    group->bucket.aggregator = merge->shape.reducer;
    group->rows_begin = reply_deferred_begin(reply);
    return (uint64_t)5 * RECORD_STEPS + label_view_steps(&merge->shape.view, merge->name);
}

static void queue_member(struct label_merge *merge, struct group_member *member)
{
    member->sample.time = (int64_t)bytes_get_u64(&member->samples);
    member->sample.value = bytes_get_double(&member->samples);
    const uint64_t time = (uint64_t)member->sample.time;
    if (member->samples.bad) {
        heap_remove(&member->node);
    } else {
        heap_put(&merge->group.heap, &member->node, merge->shape.is_reverse ? ~time : time);
    }
}

/* Takes one sample. */
static uint64_t reduce_group(struct label_merge *merge, struct reply *reply)
{
    struct merged_group *group = &merge->group;
    if (group->queued < members_count(group)) {
        queue_member(merge, (struct group_member *)(void *)group->members.bytes + group->queued++);
        return SAMPLE_STEPS;
    }
    struct heap_node *first = heap_first(&group->heap);
    if (first == NULL || group->rows_count == merge->shape.count_max) {
        reply_deferred_array(reply, group->rows_begin, group->rows_count);
        clear_group(group);
        return RECORD_STEPS;
    }
    struct group_member *member = LIST_MEMBER(first, struct group_member, node);
    const int64_t time = member->sample.time;
    const uint64_t key = first->key;
    bucket_add_run(&group->bucket, (struct sample_run){&member->sample, 1});
    queue_member(merge, member);
    if (heap_first(&group->heap) != NULL && heap_first_key(&group->heap) == key) {
        return SAMPLE_STEPS;
    }
    /* Unlike that of an empty bucket, the sum of nothing but NaN is NaN. */
    const double value = group->bucket.count == 0 && merge->shape.reducer == AGGREGATOR_SUM
                             ? NAN
                             : bucket_result(&group->bucket, NULL, 0);
    series_reply_sample(reply, time, &value, 1);
    group->rows_count++;
    group->bucket = (struct bucket){.aggregator = merge->shape.reducer};
    return SAMPLE_STEPS + series_sample_steps(1);
}

/* ---- Records ---- */

static struct merged_part *find_first_part(struct label_merge *merge)
{
    struct merged_part *first = NULL;
    for (struct merged_part *part = merge->parts; part < merge->parts + merge->parts_count;
         part++) {
        if (part->has_record &&
            (first == NULL || label_record_compare(&part->record, &first->record) < 0)) {
            first = part;
        }
    }
    return first;
}

static void end_reply(struct label_merge *merge, struct reply *reply)
{
    (merge->shape.form == LABEL_FORM_NAMES ? reply_deferred_set
     : reply->protocol == REPLY_RESP3      ? reply_deferred_map
                                      : reply_deferred_array)(reply, merge->begin, merge->count);
    merge->is_done = true;
}

static uint64_t take_record(struct label_merge *merge, struct reply *reply)
{
    struct merged_part *part = find_first_part(merge);
    const bool is_same_name = part != NULL && slice_equals(part->record.name, merge->name);
    if (members_count(&merge->group) > 0 && !is_same_name) {
        return begin_group(merge, reply);
    }
    if (part == NULL) {
        end_reply(merge, reply);
        return RECORD_STEPS;
    }
    const struct label_record record = part->record;
    if (merge->shape.form == LABEL_FORM_GROUPS) {
        add_member(&merge->group, &record);
    } else if (merge->count == 0 || !is_same_name) { /* several shards may have one label */
        if (merge->shape.form == LABEL_FORM_SERIES && reply->protocol == REPLY_RESP2) {
            reply_array(reply, 3);
        }
        reply_bulk(reply, record.name);
        if (record.body.size > 0) {
            reply_encoded(reply, record.body);
        }
        merge->count++;
    }
    merge->name = record.name;
    part->has_record = label_record_next(&part->rest, &part->record);
    return RECORD_STEPS +
           (record.name.size + record.key.size + record.body.size) / METER_BYTES_A_STEP;
}

uint64_t label_merge_step(struct label_merge *merge, struct reply *reply)
{
    uint64_t steps = 0;
    if (!merge->has_begun) {
        merge->has_begun = true;
        merge->begin = reply_deferred_begin(reply);
        merge->is_done = merge->error.size > 0;
        buf_append_slice(reply->out, merge->error);
    }
    while (!merge->is_done && steps < SLICE_STEPS) {
        steps += (merge->group.is_reducing ? reduce_group : take_record)(merge, reply);
    }
    return steps;
}

void label_merge_finish(struct label_merge *merge, const struct command_context *context)
{
    struct pause_scope scope = meter_pause_scope(context->meter);
    struct pause_scope *outer = pause_enter(&scope);
    for (uint64_t steps; (steps = label_merge_step(merge, context->reply)) > 0;) {
        command_charge(context, steps);
        pause_after(steps * PAUSE_NUMBER_BYTES);
    }
    (void)pause_enter(outer);
    label_merge_destroy(merge);
}
