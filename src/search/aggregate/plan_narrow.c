/* plan_narrow.c -- see plan_narrow.h. It walks the steps backward, and notes the needed columns. */
#include "search/aggregate/plan_narrow.h"

static void note_inputs(const struct plan_step *step, bool *is_needed)
{
    if (step->kind == STEP_ARRANGE) {
        for (uint32_t i = 0; i < step->order.count; i++) {
            is_needed[step->order.keys[i].column] = true;
        }
        return;
    }
    for (uint32_t i = 0; i < expression_properties(step->expression).count; i++) {
        is_needed[step->inputs[i]] = true;
    }
}

bool plan_narrow(struct plan *plan, struct search_work *work)
{
    const size_t size = plan->sources_count * sizeof(bool);
    bool *is_needed = datum_store_take(&plan->store, size, work);
    bool *is_kept = datum_store_take(&plan->store, size, work);
    if (is_needed == NULL || is_kept == NULL) {
        return false;
    }
    memset(is_needed, 0, size);
    is_needed[plan->key_column] = is_needed[plan->score_column] = true;
    for (uint32_t i = plan->steps_count; i-- > 0;) {
        struct plan_step *step = &plan->steps[i];
        if (step->kind == STEP_APPLY && !is_needed[step->output]) {
            const struct plan_step dropped = *step;
            memmove(step, step + 1, (--plan->steps_count - i) * sizeof(*step));
            plan->steps[plan->steps_count] = dropped;
            plan->dropped_count++;
        } else {
            note_inputs(step, is_needed);
            if (step->kind == STEP_ARRANGE) {
                memcpy(is_kept, is_needed, size);
            }
        }
        search_charge(work, 10 + size / 16);
    }
    for (uint32_t i = 0; i < plan->sources_count; i++) {
        plan->sources[i].is_used = is_needed[i];
        plan->sources[i].is_replied = false;
    }
    plan->is_kept = is_kept;
    return !work->is_stopped;
}
