/* import_shards.c -- see import_shards.h. */
#include "cli/import/import_shards.h"

#include <stdio.h>
#include <string.h>

#include "base/level.h"
#include "base/mem.h"
#include "base/min_max.h"
#include "base/number.h"
#include "cli/ctl_info.h"

enum { LOCK_ANSWER_SECONDS = 10, PROBE_KEYS = 64, STACK_BYTES = 1 << 20 };

const char import_slots_moved[] =
    "slots were moved between shards during the import; let the moves end, and import again";

void import_name_in_slot(char *name, size_t bytes, uint32_t slot)
{
    char tag[NUMBER_INT64_BYTES];
    size_t size = 0;
    uint64_t number = 0; /* every slot has a tag of at most six digits */
    do {
        size = number_format_uint64(number++, tag);
    } while (hash_slot(slice_of(tag, size)) != slot);
    size_t used = strlen(name);
    (void)snprintf(name + used, bytes - used, ":{%.*s}", (int)size, tag);
}

/* ---- The slot map ---- */

static bool has_same_slots(const struct ctl_shards *now, const struct ctl_shard *before)
{
    const struct ctl_shard *shard = ctl_shards_find(now, before->number);
    return shard != NULL && memcmp(&shard->slots, &before->slots, sizeof(shard->slots)) == 0;
}

static enum outcome report_moved_slots(char *error)
{
    (void)snprintf(error, CTL_ERROR_BYTES, "%s", import_slots_moved);
    return OUTCOME_END;
}

enum outcome import_shard_connect(struct import_shard *shard, char *error)
{
    struct import_target *target = &shard->target;
    const enum link_result result = ctl_link_refresh(&target->link);
    if (result != LINK_OK) {
        (void)snprintf(error, CTL_ERROR_BYTES, "cannot reach shard %u: %.200s", shard->view->number,
                       target->link.error);
        return target->limits.part_max == 0 ? OUTCOME_END : OUTCOME_AGAIN; /* never reached yet */
    }
    target->context = ctl_link_detach(&target->link);
    /* Otherwise each shard's FLUSHALL would also remove what the others have imported. */
    if (shard != &shard->all->across && !ctl_shards_stop_forwarding(target->context, error)) {
        bool is_refused = strncmp(error, "NOPERM", 6) == 0;
        redisFree(target->context);
        target->context = NULL;
        return is_refused ? OUTCOME_END : OUTCOME_AGAIN;
    }
    return has_same_slots(&target->link.view, shard->view) ? OUTCOME_DONE
                                                           : report_moved_slots(error);
}

/* ---- The lock ---- */

static enum outcome try_renewal(struct import_target *first, bool is_first, char *error)
{
    (void)is_first;
    struct import_shards *shards = first->shard->all;
    const enum link_result result = shard_lock_refresh(&shards->lock);
    if (result != LINK_OK) {
        memcpy(error, shards->link.error, CTL_ERROR_BYTES);
        return result == LINK_RETRY ? OUTCOME_AGAIN : OUTCOME_END;
    }
    for (uint32_t i = 0; i < shards->count; i++) {
        if (!has_same_slots(&shards->link.view, shards->each[i].view)) {
            return report_moved_slots(error);
        }
    }
    return OUTCOME_DONE;
}

enum ctl_exit import_shards_keep_locked(struct import_shards *shards)
{
    return shard_lock_is_due(&shards->lock)
               ? import_target_persist(&shards->each[0].target, try_renewal)
               : CTL_OK;
}

/* ---- Opening ---- */

/* For a user who may not run QUORUM SHARDS: a shard refuses keys from all over the slots. */
static bool refuses_foreign_keys(redisContext *node)
{
    static const char *const refusals[] = {"WRONGSHARD ", "CROSSSLOT ", NULL};
    char names[PROBE_KEYS][32];
    const char *words[PROBE_KEYS + 1] = {"EXISTS"};
    char error[CTL_ERROR_BYTES] = "";
    for (int i = 0; i < PROBE_KEYS; i++) {
        (void)snprintf(names[i], sizeof(names[i]), "quorumctl:import:%d", i);
        words[i + 1] = names[i];
    }
    (void)ctl_shards_stop_forwarding(node, error);
    freeReplyObject(ctl_call(node, ANSWER_MS / 1000, PROBE_KEYS + 1, words, error));
    return import_error_is_one_of(error, refusals);
}

/* Why no import can begin with this view; NULL: it can. */
static const char *find_obstacle(const struct import_target *target, const struct ctl_shards *view)
{
    if (view->standing == CTL_STANDING_JOINING || view->standing == CTL_STANDING_REMOVED) {
        return "its shard has not joined the cluster yet, or was removed; name a node of another "
               "shard with -h and -p";
    }
    if (view->standing == CTL_STANDING_UNKNOWN) {
        return strncmp(view->problem, "NOPERM", 6) == 0 && refuses_foreign_keys(target->context)
                   ? "the cluster is sharded, so its user must be allowed to run QUORUM SHARDS and "
                     "QUORUM REBALANCE-LOCK"
                   : NULL;
    }
    return NULL;
}

static bool has_moving_slots(const struct ctl_shards *view)
{
    uint32_t slots = 0;
    bool is_moving = false;
    for (uint32_t i = 0; i < view->moves_count; i++) {
        is_moving = is_moving || ctl_move_is_running(&view->moves[i]);
    }
    for (uint32_t i = 0; i < view->count; i++) {
        slots += slot_set_count(&view->shards[i].slots);
    }
    return is_moving || slots != HASH_SLOTS;
}

static enum outcome try_view(struct import_target *target, bool is_first, char *error)
{
    (void)is_first;
    struct ctl_shards *view = &target->shards->view;
    ctl_shards_release(view);
    if (!ctl_shards_ask(target->context, target->node, view, error)) {
        return target->context->err != 0 || import_error_is_temporary(error) ? OUTCOME_AGAIN
                                                                             : OUTCOME_END;
    }
    const char *obstacle = find_obstacle(target, view);
    if (obstacle != NULL) {
        (void)snprintf(error, CTL_ERROR_BYTES, "%s", obstacle);
    }
    return obstacle == NULL ? OUTCOME_DONE : OUTCOME_END;
}

/* Replaces the view with the one that was read under the lock. */
static enum ctl_exit lock_slots(struct import_target *target)
{
    struct import_shards *shards = target->shards;
    shards->link = ctl_link_begin(&shards->view, CTL_REACH_CLUSTER, 0, LOCK_ANSWER_SECONDS);
    shards->lock =
        (struct shard_lock){.link = &shards->link, .lease_ms = SHARD_LOCK_IMPORT_LEASE_MS};
    if (!shard_lock_take(&shards->lock, "import", false)) {
        return CTL_NO;
    }
    ctl_shards_release(&shards->view);
    shards->view = ctl_shards_copy(&shards->link.view);
    return has_moving_slots(&shards->view)
               ? ctl_complain(target->node, "slots are moving between shards; wait until quorumctl "
                                            "shards shows no move")
               : CTL_OK;
}

static void init_shard(struct import_target *target, const struct ctl_shard *view,
                       struct import_shard *shard)
{
    struct import_shards *shards = target->shards;
    *shard = (struct import_shard){.all = shards, .view = view};
    shard->target = (struct import_target){
        .node = &shard->target.link.at,
        .link = ctl_link_begin(&shards->view, CTL_REACH_SHARD, view->number, ANSWER_MS / 1000),
        .report = target->report,
        .other = target->other,
        .shard = shard};
}

static void add_shard(struct import_target *target, const struct ctl_shard *view)
{
    struct import_shards *shards = target->shards;
    struct import_shard *shard = &shards->each[shards->count];
    init_shard(target, view, shard);
    if (shards->carrier == NULL && slot_set_count(&view->slots) > 0) {
        shards->carrier = shard;
        init_shard(target, view, &shards->across);
    }
    shard->fiber = fiber_create(STACK_BYTES);
    for (uint32_t slot = 0; slot < HASH_SLOTS; slot++) {
        if (slot_set_has(&view->slots, slot)) {
            shards->owners[slot] = (uint8_t)shards->count;
        }
    }
    if (slot_set_count(&view->slots) == HASH_SLOTS) {
        shards->sole_owner = &shard->target;
    }
    shards->count++;
}

/* A node that does not tell counts as one with cluster-enabled, which refuses more. */
static enum outcome try_mode(struct import_target *target, bool is_first, char *error)
{
    static const char *words[] = {"INFO", "cluster"};
    (void)is_first;
    redisReply *info = ctl_call(target->context, ANSWER_MS / 1000, 2, words, error);
    target->shard->refuses_cross_slot =
        info == NULL || info->str == NULL || ctl_info_number(info->str, "cluster_enabled", 1) != 0;
    freeReplyObject(info);
    return target->context->err == 0 ? OUTCOME_DONE : OUTCOME_AGAIN;
}

/* Values and commands are cut to a size that every shard accepts. */
static void narrow_limits(struct import_target *target, const struct import_target *shard)
{
    struct import_limits *limits = &target->limits;
    target->bulk_max = min_u64(target->bulk_max, shard->bulk_max);
    limits->level = min_u64(limits->level, shard->limits.level);
    limits->write_max = min_u64(limits->write_max, shard->limits.write_max);
    limits->whole_max = min_u64(limits->whole_max, shard->limits.whole_max);
    limits->part_max = min_u64(limits->part_max, shard->limits.part_max);
}

enum ctl_exit import_shards_open(struct import_target *target)
{
    struct import_shards *shards = mem_alloc_zeroed(1, sizeof(*shards));
    target->shards = shards;
    enum ctl_exit answer = import_target_persist(target, try_view);
    if (answer == CTL_OK && ctl_shards_are_several(&shards->view)) {
        answer = lock_slots(target);
    } else if (answer == CTL_OK && target->limits.cluster_id[0] != '\0') {
        /* Seen from here, an address that a node announces may belong to another cluster. */
        target->link =
            ctl_link_begin(&shards->view, CTL_REACH_SHARD, shards->view.own, ANSWER_MS / 1000);
        (void)snprintf(target->link.cluster_id, sizeof(target->link.cluster_id), "%s",
                       target->limits.cluster_id);
    }
    if (answer != CTL_OK || !ctl_shards_are_several(&shards->view)) {
        import_shards_close(target);
        return answer;
    }
    shards->each = mem_alloc_zeroed(shards->view.count, sizeof(*shards->each));
    for (uint32_t i = 0; i < shards->view.count; i++) {
        if (i == 0 || slot_set_count(&shards->view.shards[i].slots) > 0) {
            add_shard(target, &shards->view.shards[i]);
        }
    }
    bool is_strict = false;
    for (uint32_t i = 0; i < shards->count && answer == CTL_OK; i++) {
        struct import_target *shard = &shards->each[i].target;
        answer = import_target_persist(shard, try_mode);
        answer = answer == CTL_OK ? import_one_open(shard) : answer;
        narrow_limits(target, shard);
        is_strict |= shards->each[i].refuses_cross_slot;
    }
    target->can_cross = !is_strict && target->limits.level >= LEVEL_TIME_SERIES;
    shards->across.target.limits = target->limits;
    target->limits.has_indexes = shards->each[0].target.limits.has_indexes;
    target->limits.has_libraries = shards->each[0].target.limits.has_libraries;
    return answer;
}

void import_shards_close(struct import_target *target)
{
    struct import_shards *shards = target->shards;
    for (uint32_t i = 0; i < shards->count; i++) {
        shards->each[i].target.other = target->other;
        import_one_close(&shards->each[i].target);
        fiber_destroy(shards->each[i].fiber);
    }
    import_one_close(&shards->across.target);
    shard_lock_release(&shards->lock);
    ctl_link_close(&shards->link);
    ctl_shards_release(&shards->view);
    mem_free(shards->each);
    mem_free(shards);
    target->shards = NULL;
}

/* ---- Sending ---- */

short import_shard_await(struct import_shard *shard, short events)
{
    shard->awaited = (struct pollfd){.fd = shard->target.context->fd, .events = events};
    fiber_pause(shard->fiber);
    return shard->awaited.revents;
}

static void send_batch(void *context)
{
    struct import_shard *shard = context;
    shard->is_sending = true;
    shard->answer = import_one_send(&shard->target);
    shard->is_sending = false;
}

/* Waits for the shards that are sending, and lets them go on. Returns false if there are none. */
static bool take_turn(struct import_shards *shards, const struct import_other *other)
{
    struct pollfd polled[LIMIT_SHARDS + 1];
    nfds_t count = 0;
    for (uint32_t i = 0; i < shards->count; i++) {
        if (shards->each[i].is_sending) {
            polled[count++] = shards->each[i].awaited;
        }
    }
    if (count == 0) {
        return false;
    }
    polled[count] = (struct pollfd){.fd = other == NULL ? -1 : other->descriptor(other->context),
                                    .events = POLLIN};
    (void)poll(polled, count + 1, TICK_MS);
    if (other != NULL) {
        other->serve(other->context);
    }
    for (uint32_t i = 0, place = 0; i < shards->count; i++) {
        if (shards->each[i].is_sending) {
            shards->each[i].awaited = polled[place++];
            (void)fiber_resume(shards->each[i].fiber);
        }
    }
    return true;
}

enum ctl_exit import_shards_send(struct import_target *target)
{
    struct import_shards *shards = target->shards;
    enum ctl_exit answer = CTL_OK;
    for (uint32_t i = 0; i < shards->count; i++) {
        struct import_shard *shard = &shards->each[i];
        /* Without slots, shard 0 has no place for a marker. It then gets no command with keys. */
        shard->target.is_once = target->is_once && slot_set_count(&shard->view->slots) > 0;
        (void)fiber_run(shard->fiber, send_batch, shard);
    }
    while (take_turn(shards, target->other)) {
    }
    for (uint32_t i = 0; i < shards->count && answer == CTL_OK; i++) {
        answer = shards->each[i].answer;
    }
    return answer == CTL_OK ? import_across_send(target) : answer;
}
