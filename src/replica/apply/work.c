/* work.c -- see work.h. */
#include "replica/apply/work.h"

#include "base/assert.h"
#include "base/fiber.h"
#include "base/level.h"
#include "replica/apply/script_permit.h"
#include "replica/replica_internal.h"
#include "replica/snapshot/snapshot.h"
#include "script/script.h"

enum {
    /* As much as Lua and the libraries may nest, many times; pages never touched take no memory. */
    STACK_BYTES = 16 * 1024 * 1024,
    SLICE_US = 3000,
    /* A script reaches its first call within this many steps, or about two microseconds. */
    EARLY_STEPS = 200,
};

static bool is_slice_over(struct replica *replica)
{
    struct work *work = replica->work;
    work->looked_us = replica_monotonic_us(replica);
    if (work->looks_max != 0) {
        return ++work->looks >= work->looks_max;
    }
    return work->looked_us - work->begun_us >= SLICE_US;
}

/* A script of the log may have to wait until that permits it to go on. */
static enum script_verdict await_verdict(struct replica *replica)
{
    struct work *work = replica->work;
    enum script_verdict verdict = script_permit_judge(replica);
    while (verdict == SCRIPT_WAITS && !work->is_ending) {
        ASSERT(work->is_running);
        uint64_t begin_ms = replica->now_ms;
        work->waits = true;
        fiber_pause(work->fiber);
        work->waited_ms += replica->now_ms - begin_ms;
        verdict = script_permit_judge(replica);
    }
    work->waits = false;
    return verdict;
}

void work_pause(void *context)
{
    struct replica *replica = context;
    struct work *work = replica->work;
    /* A snapshot that holds up applying is about to replace the state. */
    if (!work->is_ending && is_slice_over(replica) && work->is_running &&
        !snapshot_receive_holds_apply(replica)) {
        fiber_pause(work->fiber);
        work->looked_us = work->begun_us;
    }
}

void work_await_rows(void *context)
{
    struct work *work = ((struct replica *)context)->work;
    work->awaits_rows = true;
    fiber_pause(work->fiber);
    work->awaits_rows = false;
}

static bool rest(struct replica *replica, bool is_early)
{
    struct work *work = replica->work;
    bool is_read = !replica->permit->is_counting;
    if (work->is_ending || await_verdict(replica) == SCRIPT_ENDS || work->is_ending) {
        return false;
    }
    if (is_early) {
        work->looked_us = 0;
    } else {
        work_pause(replica);
    }
    bool is_killed = is_read && work->kills_read;
    work->kills_read = work->kills_read && !is_killed;
    return !work->is_ending && !is_killed;
}

bool work_rest(void *context)
{
    return rest(context, false);
}

/* Reading the clock would be a large part of a short script. */
bool work_rest_in_script(void *context)
{
    struct replica *replica = context;
    return rest(replica, replica->work->looks_max == 0 &&
                             script_engine_steps(replica->scripts) < EARLY_STEPS);
}

void work_init(struct replica *replica)
{
    replica->work->fiber = fiber_create(STACK_BYTES);
    script_engine_set_rest(replica->scripts, work_rest_in_script, replica);
}

static void run(void *context)
{
    struct replica *replica = context;
    replica->work->has_more = replica->work->job(replica);
}

/* Tells the audience when a pause begins or ends. */
static void go_on(struct replica *replica, bool is_new)
{
    struct work *work = replica->work;
    const struct audience *audience = &replica->audience;
    work->begun_us = replica_monotonic_us(replica);
    work->looks = 0;
    if (!is_new) {
        audience->pause(audience->context, false);
    }
    work->is_running = true;
    bool is_paused = is_new ? fiber_run(work->fiber, run, replica) : fiber_resume(work->fiber);
    work->is_running = false;
    if (is_paused) {
        work->pauses++;
        audience->pause(audience->context, true);
    }
}

bool work_do(struct replica *replica, bool (*job)(struct replica *replica))
{
    struct work *work = replica->work;
    bool was_paused = fiber_is_paused(work->fiber);
    if (!was_paused) {
        work->job = job;
        work->waited_ms = 0;
    }
    go_on(replica, !was_paused);
    bool is_paused = fiber_is_paused(work->fiber);
    return is_paused ? !work->waits && !work->awaits_rows : was_paused || work->has_more;
}

void work_give_up(struct replica *replica)
{
    struct work *work = replica->work;
    work->is_ending = true;
    script_engine_give_up(replica->scripts, true);
    if (fiber_is_paused(work->fiber)) {
        go_on(replica, false);
    }
    ASSERT(!fiber_is_paused(work->fiber));
    script_engine_give_up(replica->scripts, false);
    work->is_ending = false;
}

void work_deinit(struct replica *replica)
{
    fiber_destroy(replica->work->fiber);
}

uint64_t replica_looked_us(const struct replica *replica)
{
    return replica->work->looked_us;
}

void replica_note_client(struct replica *replica, const void *client)
{
    replica->work->client = client;
    replica->work->kills_read = false; /* that script has ended before it noticed */
}

bool replica_can_pause(const struct replica *replica)
{
    return replica->work->is_running;
}

/* ---- Killing ---- */

bool replica_may_kill_script(const struct replica *replica)
{
    return !replica->permit->is_counting || !script_engine_has_written(replica->scripts) ||
           keyspace_level(replica->keyspace) >= LEVEL_KILL_AFTER_WRITES;
}

enum script_kill replica_kill_script(struct replica *replica)
{
    struct work *work = replica->work;
    if (!fiber_is_paused(work->fiber)) {
        return SCRIPT_KILL_NOTHING;
    }
    if (!script_engine_is_running(replica->scripts)) { /* its writes may be being undone */
        return script_was_killed(replica->scripts) ? SCRIPT_KILL_ASKED : SCRIPT_KILL_NOTHING;
    }
    if (!replica->permit->is_counting) {
        work->kills_read = true;
        return SCRIPT_KILL_ASKED;
    }
    if (!replica_may_kill_script(replica)) {
        return SCRIPT_KILL_TOO_LATE;
    }
    replica->permit->is_kill_wanted = true;
    return SCRIPT_KILL_ASKED;
}

bool replica_waits_for_log(const struct replica *replica)
{
    return replica_is_paused(replica) && replica->work->waits;
}

bool replica_is_cut_off(const struct replica *replica)
{
    return replica_waits_for_log(replica) &&
           replica->work->waited_ms >= replica->options.request_timeout_ms;
}

bool replica_is_paused(const struct replica *replica)
{
    return fiber_is_paused(replica->work->fiber);
}
