/* shard_mover.c -- see shard_mover.h.
 *
 * What remains of a planned move follows from the cluster's map, so a lost reply does no harm.
 */
#include "cli/shard/shard_mover.h"

#include <stdio.h>
#include <string.h>

#include "base/mem.h"
#include "base/min_max.h"
#include "cli/ctl_clock.h"
#include "cli/ctl_interrupt.h"
#include "cli/ctl_text.h"
#include "cli/shard/shard_complain.h"
#include "cli/shard/shard_progress.h"

enum {
    ROLLBACKS_MAX = 8, /* in a row, of one planned move */
    CANCEL_PATIENCE_MS = 15000,
};

struct task {
    const struct planned_move *planned;
    uint64_t number; /* of the move that runs for it; 0: none */
    uint64_t cancelled;
    uint32_t slots_max;
    uint32_t rollbacks;
    double begun_ms;
};

struct mover {
    struct shard_lock *lock;
    struct ctl_link *link; /* the lock's */
    struct task *tasks;
    uint32_t count;
    struct shard_plan_totals totals;
    double begun_ms;
    double active_ms;               /* when a move last ran between online shards */
    char obstacle[CTL_ERROR_BYTES]; /* what has last kept the moves from running */
    bool has_failed;                /* running moves may finish, but no more begin */
};

static double now_ms(void)
{
    return ctl_clock_ms(CLOCK_MONOTONIC);
}

/* False, with the cause in obstacle: one of the two shards is not online. */
static bool are_online(const struct ctl_shards *view, uint32_t from, uint32_t to, char *obstacle)
{
    const uint32_t numbers[] = {from, to};
    for (int i = 0; i < 2; i++) {
        const struct ctl_shard *shard = ctl_shards_find(view, numbers[i]);
        if (shard != NULL && !shard->is_online) {
            (void)snprintf(obstacle, CTL_ERROR_BYTES, "shard %u is offline", numbers[i]);
            return false;
        }
    }
    return true;
}

static struct slot_set find_remaining(const struct ctl_shards *view, const struct task *task)
{
    struct slot_set slots = task->planned->slots;
    const struct ctl_shard *target = ctl_shards_find(view, task->planned->to);
    if (target != NULL) {
        slot_set_remove(&slots, &target->slots);
    }
    return slots;
}

/* ---- Following moves ---- */

/* A running move is also recognised without its number, whose reply may have been lost. */
static const struct ctl_move *find_move(const struct ctl_shards *view, const struct task *task)
{
    for (uint32_t i = 0; i < view->moves_count; i++) {
        const struct ctl_move *move = &view->moves[i];
        if (task->number != 0 ? move->number == task->number
                              : ctl_move_is_running(move) && move->to == task->planned->to &&
                                    slot_set_contains(&task->planned->slots, &move->slots)) {
            return move;
        }
    }
    return NULL;
}

static bool is_passing(const char *outcome)
{
    return strcmp(outcome, "leader-changed") == 0 || strcmp(outcome, "timed-out") == 0 ||
           strcmp(outcome, "flushed") == 0 || strcmp(outcome, "outpaced") == 0;
}

static void conclude(struct mover *mover, struct task *task, const struct ctl_move *move)
{
    char slots[CTL_SLOTS_BYTES];
    char name[CTL_ERROR_BYTES];
    (void)snprintf(name, sizeof(name), "move %llu: slots %s from shard %u to shard %u",
                   (unsigned long long)move->number, ctl_text_slots(slots, &move->slots),
                   move->from, move->to);
    shard_progress_hide();
    if (strcmp(move->outcome, "done") == 0) {
        printf("%s: done in %.1f s\n", name, (now_ms() - task->begun_ms) / 1000);
        task->rollbacks = 0;
    } else if (task->cancelled == move->number) {
        printf("%s: cancelled\n", name);
    } else if (is_passing(move->outcome) && ++task->rollbacks < ROLLBACKS_MAX) {
        bool is_outpaced = strcmp(move->outcome, "outpaced") == 0;
        printf("%s: rolled back (%s); trying again%s\n", name, move->outcome,
               is_outpaced ? " with fewer slots" : "");
        if (is_outpaced) {
            task->slots_max = (slot_set_count(&move->slots) + 1) / 2;
        }
    } else {
        (void)shard_complain("%s: rolled back%s (%s): %s", name,
                             is_passing(move->outcome) ? " too often" : "", move->outcome,
                             move->detail);
        mover->has_failed = true;
    }
}

/* Returns how many moves run. */
static uint32_t follow(struct mover *mover)
{
    const struct ctl_shards *view = &mover->link->view;
    uint32_t running = 0;
    for (struct task *task = mover->tasks; task < mover->tasks + mover->count; task++) {
        const struct ctl_move *move = find_move(view, task);
        task->number = move != NULL && ctl_move_is_running(move) ? move->number : 0;
        running += task->number != 0;
        if (move != NULL && !ctl_move_is_running(move)) {
            conclude(mover, task, move);
        }
        if (move != NULL && are_online(view, move->from, move->to, mover->obstacle)) {
            mover->active_ms = now_ms();
        }
    }
    return running;
}

static void show_progress(const struct mover *mover)
{
    const struct ctl_shards *view = &mover->link->view;
    double slots = 0;
    double keys = 0;
    for (const struct task *task = mover->tasks; task < mover->tasks + mover->count; task++) {
        const struct ctl_move *move = task->number == 0 ? NULL : find_move(view, task);
        struct slot_set remaining = find_remaining(view, task);
        double planned = slot_set_count(&task->planned->slots);
        double moved = planned - slot_set_count(&remaining);
        if (move != NULL && move->keys > 0) {
            moved += slot_set_count(&move->slots) * (double)min_u64(move->keys_sent, move->keys) /
                     (double)move->keys;
        }
        slots += moved;
        keys += (double)task->planned->keys * moved / planned;
    }
    shard_progress_show(&(struct shard_progress){.done = mover->totals.keys > 0
                                                             ? keys / (double)mover->totals.keys
                                                             : slots / mover->totals.slots,
                                                 .keys = mover->totals.keys,
                                                 .seconds = (now_ms() - mover->begun_ms) / 1000});
}

/* ---- Starting moves ---- */

/* Returns whether the link may be used for more requests before its next refresh. */
static bool request_move(struct mover *mover, struct task *task, const struct slot_set *slots)
{
    struct buf text = {0};
    slot_set_format(slots, ',', &text);
    buf_append_byte(&text, '\0');
    task->begun_ms = now_ms();
    enum link_result result =
        ctl_link_request(mover->link, "MOVE-SLOTS", (const char *)buf_slice(&text).bytes,
                         task->planned->to, &task->number);
    buf_deinit(&text);
    if (result == LINK_RETRY) {
        memcpy(mover->obstacle, mover->link->error, sizeof(mover->obstacle));
    } else if (result != LINK_OK) {
        shard_progress_hide();
        (void)shard_complain("cannot move slots to shard %u: %s", task->planned->to,
                             mover->link->error);
        mover->has_failed = true;
    }
    return result == LINK_OK;
}

/* Starts every move whose shards are idle. Returns whether any slots remain. */
static bool start_moves(struct mover *mover)
{
    const struct ctl_shards *view = &mover->link->view;
    uint64_t taken = 0; /* the shards of the moves that the view does not show yet */
    bool has_remaining = false;
    for (struct task *task = mover->tasks; task < mover->tasks + mover->count; task++) {
        struct slot_set slots = find_remaining(view, task);
        struct slot_range first;
        if (!slot_set_next_range(&slots, 0, &first)) {
            continue;
        }
        has_remaining = true;
        /* Somebody may have moved slots by hand since the plan was made. */
        const struct ctl_shard *source = ctl_shards_slot_owner(view, first.first);
        uint32_t from = source == NULL ? task->planned->from : source->number;
        uint32_t to = task->planned->to;
        uint64_t pair = UINT64_C(1) << from | UINT64_C(1) << to;
        if ((taken & pair) != 0 || ctl_shards_move_of(view, from) != NULL ||
            ctl_shards_move_of(view, to) != NULL || !are_online(view, from, to, mover->obstacle)) {
            continue;
        }
        taken |= pair;
        slots = source == NULL ? slots : shard_plan_common(&slots, &source->slots);
        slots = shard_plan_lowest(&slots, task->slots_max);
        if (!request_move(mover, task, &slots)) {
            break;
        }
    }
    return has_remaining;
}

/* ---- The whole plan ---- */

static void cancel_moves(struct mover *mover)
{
    const double end_ms = now_ms() + CANCEL_PATIENCE_MS;
    struct ctl_link *link = mover->link;
    for (enum link_result result = LINK_OK; result <= LINK_RETRY && now_ms() < end_ms;) {
        result = shard_lock_refresh(mover->lock);
        if (result == LINK_OK && follow(mover) == 0) {
            return;
        }
        for (uint32_t i = 0; i < mover->count && result == LINK_OK; i++) {
            struct task *task = &mover->tasks[i];
            if (task->number != task->cancelled && task->number != 0 &&
                ctl_link_request(link, "CANCEL-MOVE", NULL, task->number, NULL) != LINK_RETRY) {
                task->cancelled = task->number;
            }
        }
        ctl_link_pause();
    }
    (void)shard_complain("a move may still be running. It completes or rolls back by itself; "
                         "quorumctl shards shows it");
}

/* Refreshes the view. False, with the cause printed: the lock is lost, or nothing has moved for too
 * long. is_read: the view is new. */
static bool may_go_on(struct mover *mover, bool *is_read)
{
    enum link_result result = shard_lock_refresh(mover->lock);
    *is_read = result == LINK_OK;
    if (result == LINK_RETRY) {
        memcpy(mover->obstacle, mover->link->error, sizeof(mover->obstacle));
    } else if (result != LINK_OK) {
        shard_progress_hide();
        (void)shard_complain("cannot renew the rebalance lock: %s", mover->link->error);
        return false;
    }
    if (now_ms() - mover->active_ms > CTL_LINK_PATIENCE_MS) {
        shard_progress_hide();
        (void)shard_complain(
            "no progress for a minute: %s. Check the cluster with quorumctl doctor",
            mover->obstacle);
        return false;
    }
    return true;
}

static bool run_tasks(struct mover *mover)
{
    for (bool is_read; !ctl_is_interrupted() && may_go_on(mover, &is_read); ctl_link_pause()) {
        if (!is_read) {
            continue;
        }
        uint32_t running = follow(mover);
        show_progress(mover);
        /* A node of the source or the target shows the new owner before the move has ended. */
        bool has_remaining = !mover->has_failed && start_moves(mover);
        if (!has_remaining && running == 0) {
            shard_progress_hide();
            return !mover->has_failed;
        }
    }
    shard_progress_hide();
    cancel_moves(mover); /* unless the lock is lost: the new holder waits for them */
    return false;
}

bool shard_mover_run(struct shard_lock *lock, const struct shard_plan *plan)
{
    struct mover mover = {.lock = lock,
                          .link = lock->link,
                          .tasks = mem_alloc_zeroed(plan->count + 1, sizeof(*mover.tasks)),
                          .count = plan->count,
                          .totals = shard_plan_totals(plan),
                          .begun_ms = now_ms(),
                          .active_ms = now_ms(),
                          .obstacle = "the shards take part in other moves"};
    for (uint32_t i = 0; i < plan->count; i++) {
        mover.tasks[i] = (struct task){.planned = &plan->moves[i],
                                       .slots_max = SHARD_PLAN_SLOTS_MAX,
                                       .begun_ms = mover.begun_ms};
    }
    bool is_done = run_tasks(&mover);
    mem_free(mover.tasks);
    return is_done;
}

bool shard_mover_await_others(struct shard_lock *lock)
{
    struct ctl_link *link = lock->link;
    struct mover mover = {.lock = lock, .link = link, .active_ms = now_ms()};
    uint64_t announced = 0;
    for (bool is_read = true; !ctl_is_interrupted();) {
        bool is_idle = is_read;
        for (uint32_t i = 0; is_read && i < link->view.moves_count; i++) {
            const struct ctl_move *move = &link->view.moves[i];
            if (!ctl_move_is_running(move)) {
                continue;
            }
            is_idle = false;
            if (move->number > announced) {
                printf("Waiting for move %llu from shard %u to shard %u, which began earlier.\n",
                       (unsigned long long)move->number, move->from, move->to);
                (void)fflush(stdout);
                announced = move->number;
            }
            if (are_online(&link->view, move->from, move->to, mover.obstacle)) {
                mover.active_ms = now_ms();
            }
        }
        if (is_idle) {
            return true;
        }
        ctl_link_pause();
        if (!may_go_on(&mover, &is_read)) {
            break;
        }
    }
    return false;
}
