/* import_target_all.c -- what an import does to all shards of its target: see import_target.h. */
#include "base/level.h"
#include "cli/import/import_shards.h"

uint32_t import_target_count(const struct import_target *target)
{
    return target->shards == NULL ? 1 : target->shards->count;
}

struct import_target *import_target_at(struct import_target *target, uint32_t index)
{
    return target->shards == NULL ? target : &target->shards->each[index].target;
}

uint32_t import_target_index(const struct import_target *target, struct slice key)
{
    return target->shards == NULL ? 0 : target->shards->owners[hash_slot(key)];
}

static enum ctl_exit on_each(struct import_target *target,
                             enum ctl_exit (*action)(struct import_target *shard))
{
    enum ctl_exit answer = CTL_OK;
    for (uint32_t i = 0; i < import_target_count(target) && answer == CTL_OK; i++) {
        answer = action(import_target_at(target, i));
    }
    return answer;
}

enum ctl_exit import_target_open(struct import_target *target)
{
    enum ctl_exit answer = import_one_open(target);
    return answer == CTL_OK && target->limits.may_be_sharded ? import_shards_open(target) : answer;
}

void import_target_close(struct import_target *target)
{
    if (target->shards != NULL) {
        import_shards_close(target);
    }
    import_one_close(target);
}

/* ---- Batches ---- */

bool import_target_is_full(struct import_target *target)
{
    bool is_full = target->shards != NULL &&
                   import_one_is_full(&target->shards->across.target, target->is_once);
    for (uint32_t i = 0; i < import_target_count(target) && !is_full; i++) {
        is_full = import_one_is_full(import_target_at(target, i), target->is_once);
    }
    return is_full;
}

bool import_target_has_batch(struct import_target *target)
{
    bool has_batch = target->shards != NULL && target->shards->across.target.commands_count > 0;
    for (uint32_t i = 0; i < import_target_count(target) && !has_batch; i++) {
        has_batch = import_target_at(target, i)->commands_count > 0;
    }
    return has_batch;
}

void import_target_drop(struct import_target *target)
{
    for (uint32_t i = 0; i < import_target_count(target); i++) {
        import_one_drop(import_target_at(target, i));
    }
    if (target->shards != NULL) {
        import_one_drop(&target->shards->across.target);
    }
}

enum ctl_exit import_target_flush(struct import_target *target)
{
    enum ctl_exit answer = import_target_keep_paused(target);
    const bool can_replay = target->limits.has_info && target->limits.level >= LEVEL_EXACT_JSON;
    if (answer == CTL_OK && !can_replay && target->is_once && target->report->has_seen_json) {
        answer = on_each(target, target->replay);
    }
    if (answer != CTL_OK) {
        return answer;
    }
    return target->shards == NULL ? import_one_send(target) : import_shards_send(target);
}

enum ctl_exit import_target_empty(struct import_target *target)
{
    import_target_drop(target);
    target->is_once = false;
    enum ctl_exit answer = on_each(target, import_one_add_flush);
    return answer == CTL_OK ? import_target_flush(target) : answer;
}

/* ---- Expiry ---- */

enum ctl_exit import_target_pause_expiry(struct import_target *target)
{
    return on_each(target, import_one_pause_expiry);
}

enum ctl_exit import_target_keep_paused(struct import_target *target)
{
    enum ctl_exit answer = on_each(target, import_one_keep_paused);
    return answer == CTL_OK && target->shards != NULL ? import_shards_keep_locked(target->shards)
                                                      : answer;
}

enum ctl_exit import_target_resume_expiry(struct import_target *target)
{
    return on_each(target, import_one_resume_expiry);
}
