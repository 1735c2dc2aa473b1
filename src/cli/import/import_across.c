/* import_across.c -- sends the commands of an import that need several shards.
 *
 * They go in one transaction. A short command such as RENAME can move a large value between shards,
 * so only the cluster knows whether that transaction fits into memory. If not, it is halved.
 */
#include <string.h>

#include "base/mem.h"
#include "base/min_max.h"
#include "cli/import/import_shards.h"

static void pass_marker(struct import_target *from, struct import_target *to)
{
    memcpy(to->marker, from->marker, sizeof(to->marker));
    to->has_marker = from->has_marker;
    to->done = from->done;
    from->has_marker = false;
}

/* An attempt whose reply was lost may still commit the whole batch. Writing the marker that it
 * watches prevents that. Returns false if it has committed already, or if that is unknown. */
static bool cancel_attempts(struct import_target *target)
{
    char error[CTL_ERROR_BYTES];
    bool is_done = false;
    if (!import_one_find_marker(target, &is_done, error) || is_done) {
        return false;
    }
    struct import_pipeline reset = {.count = 0};
    (void)import_pipeline_begin(&reset, "MULTI", 0);
    (void)import_pipeline_begin(&reset, "SET", 4);
    import_pipeline_add_text(&reset, target->marker);
    import_pipeline_add_number(&reset, target->done);
    import_pipeline_add_text(&reset, "EX");
    import_pipeline_add_text(&reset, IMPORT_MARKER_SECONDS);
    const uint32_t exec = import_pipeline_begin(&reset, "EXEC", 0);
    const bool is_reset = import_pipeline_run(&reset, target->context, error) &&
                          reset.replies[exec]->type == REDIS_REPLY_ARRAY &&
                          reset.replies[exec]->elements == 1 &&
                          reset.replies[exec]->element[0]->type == REDIS_REPLY_STATUS;
    import_pipeline_clear(&reset);
    return is_reset;
}

static enum outcome try_part(struct import_target *target, bool is_first, char *error)
{
    static const char *const refusals[] = {"EXECABORT", "OOM", "CROSSSLOT", NULL};
    const enum outcome outcome = import_one_try_batch(target, is_first, error);
    const bool has_several = target->commands_count > 2; /* The first command is a SELECT. */
    if (outcome == OUTCOME_DONE || !has_several || !import_error_is_one_of(error, refusals)) {
        return outcome;
    }
    target->shard->must_split = cancel_attempts(target);
    return target->shard->must_split ? OUTCOME_DONE : OUTCOME_AGAIN;
}

/* Copies commands to the batch. import_target_add puts the SELECTs back. */
static void add_part(struct import_target *across, const struct import_target *all, uint32_t first,
                     uint32_t end)
{
    for (uint32_t i = first; i < end; i++) {
        const struct import_command *command = &all->commands[i];
        if (!import_one_is_select(all, i)) {
            buf_append_slice(import_target_add(across, command->database, command->taken),
                             import_one_command(all, i));
        }
    }
}

static enum ctl_exit send_parts(struct import_shard *shard)
{
    struct import_target *across = &shard->target;
    struct import_target all = import_one_take_batch(across);
    enum ctl_exit answer = CTL_OK;
    for (uint32_t first = 0, size = all.commands_count;
         first < all.commands_count && answer == CTL_OK;) {
        const uint32_t end = (uint32_t)min_u64(first + size, all.commands_count);
        add_part(across, &all, first, end);
        shard->must_split = false;
        if (across->commands_count > 0) {
            answer = import_target_persist(across, try_part);
            across->done += !shard->must_split;
        }
        size = shard->must_split ? (end - first) / 2 : size;
        first = shard->must_split ? first : end;
        import_one_drop(across);
    }
    buf_deinit(&all.batch);
    mem_free(all.commands);
    return answer;
}

enum ctl_exit import_across_send(struct import_target *target)
{
    struct import_shard *across = &target->shards->across;
    struct import_target *carrier = &target->shards->carrier->target;
    across->target.is_once = true;
    across->target.other = target->other;
    pass_marker(carrier, &across->target);
    const enum ctl_exit answer = send_parts(across);
    pass_marker(&across->target, carrier);
    return answer;
}
