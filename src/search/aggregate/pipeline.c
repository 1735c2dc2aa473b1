/* pipeline.c -- see pipeline.h.
 *
 * A part has a version, the width of the rows, and the state of the shared step. That is its
 * groups, or the number of rows that it was offered, the number that it has kept, and those rows.
 */
#include "search/aggregate/pipeline.h"

#include "base/mem.h"
#include "base/min_max.h"
#include "search/aggregate/groups.h"

enum { PART_VERSION = 1 };

/* Of one step. */
struct stage {
    struct top_rows top;
    struct groups groups;
    struct profile_measure measure;
};

struct pipeline {
    const struct plan *plan;
    struct search_work *work;
    struct search_error *error;
    struct search_profile *profile;
    uint32_t shared; /* the step whose state is the part */
    row_visitor *visit;
    void *context;
    uint64_t total;
    struct datum key;        /* of the row that has last left an ARRANGE */
    struct datum *keyed_row; /* room for a row and its key; NULL: keys are not tracked */
    struct datum_store scratch;
    struct datum inputs[EXPRESSION_PROPERTIES_MAX];
    struct stage stages[];
};

struct pipeline *pipeline_create(const struct plan *plan, struct search_work *work,
                                 struct search_error *error)
{
    struct pipeline *pipeline =
        mem_alloc_zeroed(1, sizeof(*pipeline) + plan->steps_count * sizeof(struct stage));
    pipeline->plan = plan;
    pipeline->work = work;
    pipeline->error = error;
    for (uint32_t i = plan->steps_count; i-- > 0;) {
        const struct plan_step *step = &plan->steps[i];
        struct stage *stage = &pipeline->stages[i];
        pipeline->shared = step->kind >= STEP_ARRANGE ? i : pipeline->shared;
        stage->top = (struct top_rows){
            .order = step->order, .width = step->width, .wanted = plan_rows_wanted(step)};
        if (step->kind == STEP_GROUP && !groups_init(&stage->groups, step, work)) {
            pipeline_destroy(pipeline);
            return NULL;
        }
    }
    return pipeline;
}

static void clear_stage(struct pipeline *pipeline, struct stage *stage)
{
    top_rows_deinit(&stage->top, pipeline->work);
    groups_deinit(&stage->groups);
}

static const char *name_step(const struct plan_step *step)
{
    return step->kind == STEP_APPLY    ? "Projector"
           : step->kind == STEP_FILTER ? "Filter"
           : step->kind == STEP_GROUP  ? "Grouper"
           : step->order.count > 1     ? "Sorter"
                                       : "Pager/Limiter";
}

void pipeline_destroy(struct pipeline *pipeline)
{
    if (pipeline != NULL) {
        for (uint32_t i = 0; i < pipeline->plan->steps_count; i++) {
            const struct plan_step *step = &pipeline->plan->steps[i];
            profile_put_processor(pipeline->profile, PROCESSOR_STEPS + step->number,
                                  name_step(step), pipeline->stages[i].measure);
            clear_stage(pipeline, &pipeline->stages[i]);
        }
        datum_store_deinit(&pipeline->scratch, pipeline->work);
        mem_free(pipeline->keyed_row);
        mem_free(pipeline);
    }
}

void pipeline_set_profile(struct pipeline *pipeline, struct search_profile *profile)
{
    pipeline->profile = profile;
}

/* The shared step replaces the key in column 0, so later steps get a further column. */
const struct datum *pipeline_track_keys(struct pipeline *pipeline)
{
    pipeline->keyed_row = mem_alloc_zeroed(pipeline->plan->sources_count + 1, sizeof(struct datum));
    for (uint32_t i = pipeline->shared + 1; i < pipeline->plan->steps_count; i++) {
        pipeline->stages[i].top.width++;
    }
    return &pipeline->key;
}

/* Runs an APPLY or a FILTER. */
static bool evaluate(struct pipeline *pipeline, uint32_t position, struct datum *row, bool *passes)
{
    const struct plan_step *step = &pipeline->plan->steps[position];
    const uint32_t count = expression_properties(step->expression).count;
    const uint64_t begin_us = profile_now_us(pipeline->profile);
    for (uint32_t i = 0; i < count; i++) {
        pipeline->inputs[i] = row[step->inputs[i]];
    }
    struct datum result;
    if (!expression_evaluate(step->expression, pipeline->inputs, &result, pipeline->work,
                             pipeline->error)) {
        return false;
    }
    if (step->kind == STEP_APPLY) {
        row[step->output] = result;
    }
    *passes = step->kind == STEP_APPLY || datum_is_true(&result);
    profile_measure(pipeline->profile, &pipeline->stages[position].measure, begin_us, *passes);
    return true;
}

/* Gives a row to an ARRANGE or a GROUP. */
static bool gather(struct pipeline *pipeline, uint32_t position, struct datum *row)
{
    const struct plan *plan = pipeline->plan;
    struct stage *stage = &pipeline->stages[position];
    const uint64_t begin_us = profile_now_us(pipeline->profile);
    if (plan->is_kept != NULL && position == pipeline->shared) {
        for (uint32_t i = 0; i < plan->sources_count; i++) {
            row[i].kind = plan->is_kept[i] ? row[i].kind : DATUM_MISSING;
        }
    }
    if (pipeline->keyed_row != NULL) {
        row = memcpy(pipeline->keyed_row, row, plan->sources_count * sizeof(*row));
        row[plan->sources_count] = pipeline->key;
    }
    const bool is_good = plan->steps[position].kind == STEP_GROUP
                             ? groups_add(&stage->groups, row)
                             : top_rows_offer(&stage->top, row, pipeline->work);
    profile_measure(pipeline->profile, &stage->measure, begin_us, 0);
    return is_good;
}

static bool push_from(struct pipeline *pipeline, uint32_t first, struct datum *row)
{
    for (uint32_t i = first; i < pipeline->plan->steps_count; i++) {
        bool passes;
        if (pipeline->plan->steps[i].kind >= STEP_ARRANGE) {
            return gather(pipeline, i, row);
        }
        if (!evaluate(pipeline, i, row, &passes)) {
            return false;
        }
        if (!passes) {
            return true;
        }
    }
    pipeline->total++;
    return pipeline->visit(pipeline->context, row);
}

bool pipeline_compute(struct pipeline *pipeline, struct datum *row, bool *passes)
{
    bool is_good = true;
    *passes = true;
    for (uint32_t i = 0; is_good && *passes && i < pipeline->plan->steps_count; i++) {
        is_good =
            pipeline->plan->steps[i].kind >= STEP_ARRANGE || evaluate(pipeline, i, row, passes);
    }
    return is_good;
}

uint64_t pipeline_part_bytes(const struct pipeline *pipeline)
{
    return pipeline->stages[pipeline->shared].top.store.bytes;
}

bool pipeline_push(struct pipeline *pipeline, struct datum *row)
{
    return push_from(pipeline, 0, row);
}

void pipeline_skip(struct pipeline *pipeline, uint64_t count)
{
    pipeline->stages[0].top.offered += count;
}

bool pipeline_put_part(struct pipeline *pipeline, struct buf *out, row_visitor *complete,
                       void *context)
{
    const struct plan_step *step = &pipeline->plan->steps[pipeline->shared];
    struct stage *stage = &pipeline->stages[pipeline->shared];
    struct search_work *work = pipeline->work;
    if (!datum_put_count(out, PART_VERSION, work) || !datum_put_count(out, step->width, work)) {
        return false;
    }
    if (step->kind == STEP_GROUP) {
        return groups_put(&stage->groups, out);
    }
    struct top_rows *top = &stage->top;
    bool is_good = (top->list.count <= top->wanted || top_rows_settle(top, work)) &&
                   datum_put_count(out, top->offered, work) &&
                   datum_put_count(out, top->list.count, work);
    for (size_t i = 0; is_good && i < top->list.count; i++) {
        struct datum *row = top->list.items[i].row;
        is_good = complete(context, row) && row_put(out, row, step->width, work);
    }
    return is_good;
}

static bool merge_rows(struct pipeline *pipeline, struct top_rows *top, struct bytes_reader *reader)
{
    const uint64_t offered = bytes_get_varint(reader);
    const uint64_t count = bytes_get_varint(reader);
    reader->bad |= offered > UINT32_MAX || count != min_u64(offered, top->wanted);
    struct datum *row = mem_alloc(top->width * sizeof(*row));
    bool is_good = !reader->bad;
    for (uint64_t i = 0; is_good && i < count; i++) {
        is_good = row_get(reader, row, top->width, &pipeline->scratch, pipeline->work) &&
                  top_rows_offer(top, row, pipeline->work);
    }
    mem_free(row);
    top->offered += offered - count;
    return is_good;
}

bool pipeline_merge_part(struct pipeline *pipeline, struct slice part)
{
    const struct plan_step *step = &pipeline->plan->steps[pipeline->shared];
    struct stage *stage = &pipeline->stages[pipeline->shared];
    struct bytes_reader reader = bytes_reader_of(part);
    const bool is_good = bytes_get_varint(&reader) == PART_VERSION &&
                         bytes_get_varint(&reader) == step->width &&
                         (step->kind == STEP_GROUP ? groups_merge(&stage->groups, &reader)
                                                   : merge_rows(pipeline, &stage->top, &reader)) &&
                         bytes_left(&reader) == 0;
    return is_good || (!pipeline->work->is_stopped && search_refuse_part(pipeline->error));
}

static bool push_at_position(struct pipeline *pipeline, uint32_t step, struct datum *row,
                             size_t position)
{
    row[0] = datum_of_number((double)position);
    return search_spend(pipeline->work, 10) && push_from(pipeline, step, row);
}

static bool flush_groups(struct pipeline *pipeline, uint32_t step)
{
    struct groups *groups = &pipeline->stages[step].groups;
    const uint64_t begin_us = profile_now_us(pipeline->profile);
    bool is_good = groups_sort(groups);
    profile_measure(pipeline->profile, &pipeline->stages[step].measure, begin_us,
                    groups->list.count);
    for (size_t i = 0; is_good && i < groups->list.count; i++) {
        struct datum *row = groups_finish(groups, i);
        is_good = row != NULL && push_at_position(pipeline, step + 1, row, i);
    }
    return is_good;
}

static bool flush_rows(struct pipeline *pipeline, uint32_t step)
{
    const struct plan_step *arrange = &pipeline->plan->steps[step];
    struct top_rows *top = &pipeline->stages[step].top;
    const uint64_t begin_us = profile_now_us(pipeline->profile);
    bool is_good = top_rows_settle(top, pipeline->work);
    profile_measure(pipeline->profile, &pipeline->stages[step].measure, begin_us,
                    minus_u64(top->list.count, arrange->offset));
    if (arrange->counts_dropped) {
        pipeline->total += top->offered - minus_u64(top->list.count, arrange->offset);
    }
    for (size_t i = arrange->offset; is_good && i < top->list.count; i++) {
        pipeline->key = top->list.items[i].row[top->width > arrange->width ? arrange->width : 0];
        is_good = push_at_position(pipeline, step + 1, top->list.items[i].row, i);
    }
    return is_good;
}

bool pipeline_finish(struct pipeline *pipeline, row_visitor *visit, void *context, uint64_t *total)
{
    pipeline->visit = visit;
    pipeline->context = context;
    bool is_good = true;
    for (uint32_t i = pipeline->shared; is_good && i < pipeline->plan->steps_count; i++) {
        const enum step_kind kind = pipeline->plan->steps[i].kind;
        is_good = kind == STEP_GROUP ? flush_groups(pipeline, i)
                                     : kind != STEP_ARRANGE || flush_rows(pipeline, i);
        clear_stage(pipeline, &pipeline->stages[i]);
    }
    *total = pipeline->total;
    return is_good;
}
