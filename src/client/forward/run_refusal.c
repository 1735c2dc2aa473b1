/* run_refusal.c -- decides whether a refused run is tried again, and when, or fails. */
#include "client/forward/forward_internal.h"

#include <stdio.h>

#include "base/min_max.h"
#include "replica/resources/disk_stall.h"

enum { DELAY_MS_MAX = 32 };
enum { BACKOFF_TRIES = 6, BACKOFF_DIVISOR = 4, BACKOFF_MS_MAX = 64 };

bool run_has_conflict(const struct run *run)
{
    const enum call_outcome outcome = run->refusal;
    return outcome == CALL_LOCKED || outcome == CALL_CHANGED || outcome == CALL_ABORTED ||
           outcome == CALL_STALE;
}

/* The shard whose hung disk has refused the run, so that waiting would not help, or SHARD_NONE.
 * Other shards put off the transactions of a node whose users and functions are out of date, and
 * those stay so while its own shard cannot commit. */
static uint32_t find_stalled_shard(const struct run *run)
{
    uint32_t shard = run->refusing_shard;
    bool depends =
        run->refusal == CALL_UNSENT || run->refusal == CALL_LOCKED || run->refusal == CALL_ABORTED;
    if (run->refusal == CALL_LATER && !run->reported.is_over_budget) {
        const struct shard_state *own = shards_state(run->replica);
        const struct shard_status *status = shards_status(run->replica, shard);
        depends = disk_stall_effect(run->replica) == STALL_ALL ||
                  (status != NULL && status->definitions > own->definitions);
        shard = own->number;
    }
    return depends && calls_is_shard_stalled(run->replica, shard) ? shard : SHARD_NONE;
}

/* Returns the bit of the shard that the run could not reach, or 0. */
static uint64_t find_unreached_shard(const struct run *run)
{
    return run->refusal == CALL_UNSENT && run->refusing_shard < LIMIT_SHARDS
               ? UINT64_C(1) << run->refusing_shard
               : 0;
}

/* Returns a bit for each unreachable shard that has recently made a command of the session fail. */
static uint64_t find_down_shards(const struct run *run)
{
    const struct forwarding *forwarding = run->session->forwarding;
    const uint64_t timeout_ms = replica_options(run->replica)->request_timeout_ms;
    return replica_now_ms(run->replica) < forwarding->down_ms + timeout_ms ? forwarding->down_shards
                                                                           : 0;
}

/* Each success restarts the timeout of a pipeline. Without the second case, a pipeline that
 * alternates between shards would wait for the one that is down again and again. */
static bool waits_in_vain(const struct run *run)
{
    const uint64_t queued_ms =
        replica_now_ms(run->replica) - forward_item_at(run->session->forwarding, 0)->taken_ms;
    return find_stalled_shard(run) != SHARD_NONE ||
           ((find_unreached_shard(run) & find_down_shards(run)) != 0 &&
            queued_ms >= replica_options(run->replica)->request_timeout_ms &&
            calls_is_shard_down(run->replica, run->refusing_shard));
}

static void time_out(const struct run *run)
{
    char error[256];
    const uint32_t stalled = find_stalled_shard(run);
    const char *own_refusal = disk_stall_find_refusal(run->replica, STALL_WRITES);
    if (stalled == shards_state(run->replica)->number && own_refusal != NULL) {
        (void)snprintf(error, sizeof(error), "%s", own_refusal);
    } else if (stalled != SHARD_NONE) {
        (void)snprintf(error, sizeof(error), "CLUSTERDOWN shard %u %s. The command was not run",
                       stalled, shard_obstacle_text(OBSTACLE_DISK_HANGS));
    } else if (run->reported.has_escaped) {
        (void)snprintf(error, sizeof(error),
                       "TRYAGAIN the script needs keys of other shards, which works once all nodes "
                       "are upgraded. The command was not run");
    } else if (run_has_conflict(run) || run->refusal == CALL_LATER) {
        (void)snprintf(error, sizeof(error),
                       "TRYAGAIN %s on shard %u for longer than request-timeout. The command was "
                       "not run",
                       run->refusal == CALL_LATER
                           ? "a backup, a change of users or other commands held up requests"
                           : "other transactions kept the keys locked",
                       run->refusing_shard);
    } else if (run->refusal == CALL_MOVED || run->refusal == CALL_FROZEN) {
        (void)snprintf(error, sizeof(error),
                       "CLUSTERDOWN a slot is being handed over to another shard, but one of the "
                       "two has no leader, or a recovery has lost part of the move; quorumctl "
                       "doctor shows which. The command was not run");
    } else {
        (void)snprintf(error, sizeof(error),
                       "CLUSTERDOWN shard %u has no leader, or this node cannot reach it. The "
                       "command was not run",
                       run->refusing_shard);
    }
    struct forwarding *forwarding = run->session->forwarding;
    forwarding->down_shards = find_down_shards(run) | find_unreached_shard(run);
    forwarding->down_ms = replica_now_ms(run->replica);
    run->session->executor->forwarder->figures.timeouts++;
    forward_item_fail(forwarding, 0, REQUEST_NOT_RUN, error);
}

/* Whether the oldest command has lost most of its time to a shard that only later commands or other
 * clients may need. */
static bool deserves_own_try(const struct run *run)
{
    const struct forward_tries *tries = &run->session->forwarding->tries;
    const uint64_t margin_ms = replica_options(run->replica)->request_timeout_ms / 4;
    const bool has_lost_time = !run_has_conflict(run) && run->refusal != CALL_LATER &&
                               replica_now_ms(run->replica) + margin_ms >= run_deadline_ms(run);
    return (has_lost_time || waits_in_vain(run)) &&
           (run->items_count > 1 || (run->strategy == STRATEGY_JOINT && run->merged.shards != 0)) &&
           !(tries->is_alone && tries->is_separate);
}

/* Under load, the tries that do not queue can use up request-timeout although no lock is stuck.
 * A query does not queue, and its shard has already waited for the lock. */
static bool deserves_queueing(const struct run *run)
{
    return run_has_met_young_lock(run) && run->strategy != STRATEGY_SEARCH &&
           replica_now_ms(run->replica) < run_limit_ms(run);
}

uint64_t run_follow_refusal(const struct run *run)
{
    struct executor *executor = run->session->executor;
    struct forward_tries *tries = &run->session->forwarding->tries;
    uint64_t now_ms = executor_now_ms(executor);
    if (run->refusal == CALL_REFUSED) { /* it is tried again by itself */
        return 0;
    }
    tries->was_deferred |= run->refusal == CALL_LATER && run->form == RUN_SHARED && !run->is_read &&
                           (!run->reported.is_over_budget || run->shares_count == 1);
    tries->is_heavy |= run->refusal == CALL_LATER && run->form == RUN_SHARED && !run->is_read &&
                       run->reported.is_over_budget && run->items_count == 1;
    if (run->refusal == CALL_FROZEN || run->refusal == CALL_MOVED) {
        forward_restart_timeout(run->session->forwarding,
                                shards_handover_progress_ms(run->replica, run->refusing_shard));
    }
    if (deserves_own_try(run)) {
        tries->is_alone = tries->is_separate = true;
        return 0;
    }
    if ((now_ms >= run_deadline_ms(run) && !deserves_queueing(run)) || waits_in_vain(run)) {
        time_out(run);
        return 0;
    }
    if (run_has_conflict(run)) {
        /* Reserved memory refuses even a LOCK that queues, and each try costs log entries. */
        const bool backs_off =
            run->queues && run->refusal == CALL_LOCKED && tries->count >= BACKOFF_TRIES;
        const uint64_t delay_ms = run_note_conflict(run);
        return backs_off ? min_u64((now_ms - tries->since_ms) / BACKOFF_DIVISOR + 1, BACKOFF_MS_MAX)
                         : delay_ms;
    }
    tries->was_unsent = find_unreached_shard(run) != 0;
    tries->was_frozen = run->refusal == CALL_FROZEN;
    tries->unsent_shard = run->refusing_shard;
    tries->unsent_ms = now_ms;
    executor->forwarder->figures.redirections += run->refusal == CALL_MOVED;
    return min_u64(tries->count - (run->refusal == CALL_MOVED), DELAY_MS_MAX);
}
