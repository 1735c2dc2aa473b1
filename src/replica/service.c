/* service.c -- see service.h. */
#include "replica/service.h"

#include "base/level.h"
#include "base/redis_version.h"
#include "replica/replica_internal.h"
#include "replica/write/batch_requeue.h"
#include "script/script.h"

uint64_t replica_write(struct replica *replica, const struct waiter *waiter,
                       const struct given_command *given)
{
    replica->has_new_requests = true;
    return batches_add(&replica->batches, waiter, given);
}

void replica_write_owed(struct replica *replica, uint32_t database, const struct slice *arguments,
                        uint32_t arguments_count)
{
    batches_add_owed(&replica->batches, database, arguments, arguments_count);
}

uint64_t replica_write_again(struct replica *replica, const struct waiter *waiter,
                             struct slice command, uint32_t arguments_count)
{
    replica->has_new_requests = true;
    return batches_add_encoded(&replica->batches, waiter, command, arguments_count);
}

uint64_t replica_write_refusal(struct replica *replica, const struct waiter *waiter,
                               const char *error)
{
    const struct slice arguments[] = {SLICE_LITERAL("ECHO"), slice_of_string(error)};
    return replica_write(replica, waiter,
                         &(struct given_command){.arguments_count = 2, .arguments = arguments});
}

uint64_t replica_begin_late_writes(struct replica *replica)
{
    batches_close_open(&replica->batches);
    return replica->batches.generations;
}

void replica_end_late_writes(struct replica *replica, uint64_t mark, uint64_t since_ms)
{
    batches_backdate(&replica->batches, mark, since_ms);
}

bool replica_holds_write_of(const struct replica *replica, uint64_t sender)
{
    return batches_have_sender(&replica->batches, sender);
}

bool replica_can_follow(const struct replica *replica, const void *client)
{
    const struct batch *open = replica->batches.open;
    return open != NULL && open->waiters[open->commands_count - 1].client == client &&
           keyspace_level(replica->keyspace) >= LEVEL_FOLLOWING_WRITES;
}

bool replica_has_sent(const struct replica *replica, uint64_t batch)
{
    return batches_is_sent(&replica->batches, batch);
}

uint64_t replica_write_watched(struct replica *replica, uint32_t database,
                               const struct slice *arguments, uint32_t arguments_count)
{
    replica->has_new_requests = true;
    return batches_add_watched(&replica->batches, database, arguments, arguments_count);
}

uint64_t replica_write_step(struct replica *replica, const struct waiter *waiter,
                            const struct given_command *given)
{
    replica->has_new_requests = true;
    batches_watch_open(&replica->batches);
    return batches_add(&replica->batches, waiter, given);
}

enum batch_outcome replica_write_outcome(const struct replica *replica, uint64_t batch)
{
    return batches_outcome(&replica->batches, batch);
}

uint64_t replica_unanswered_bytes(const struct replica *replica)
{
    return replica->batches.bytes;
}

const struct write_window *replica_write_window(const struct replica *replica)
{
    return &replica->batches.clients;
}

bool replica_has_leader(const struct replica *replica)
{
    return replica->status.leader != RAFT_ID_NONE;
}

bool replica_is_stuck(const struct replica *replica)
{
    return batches_are_stuck(&replica->batches);
}

uint64_t replica_join_round(struct replica *replica)
{
    replica->has_new_requests = true;
    return read_rounds_open(&replica->rounds, replica->now_ms);
}

enum replica_round_state replica_round_state(const struct replica *replica, uint64_t round)
{
    if (round <= replica->rounds.completed) {
        return REPLICA_ROUND_DONE;
    }
    return round <= replica->rounds.failed ? REPLICA_ROUND_FAILED : REPLICA_ROUND_WAITS;
}

struct keyspace *replica_keyspace(const struct replica *replica)
{
    return replica->keyspace;
}

uint64_t replica_applied_index(const struct replica *replica)
{
    return replica->applied_index;
}

const struct change_log *replica_changes(const struct replica *replica)
{
    return &replica->changes;
}

uint64_t replica_shown_index(const struct replica *replica)
{
    uint64_t begun = keyspace_applied_index(replica->keyspace); /* lower, behind a snapshot */
    return begun > replica->applied_index ? begun : replica->applied_index;
}

void replica_prepare_read(struct replica *replica, struct command_context *context)
{
    const struct log_clock *clock = &replica->clock;
    int64_t now_ms = keyspace_clock(replica->keyspace);
    int64_t estimate_ms = log_clock_estimate(clock, replica->now_ms);
    int64_t wall_ms = replica->wall_ms + keyspace_epoch(replica->keyspace);
    int64_t told_ms = log_clock_tell(clock, replica->now_ms, wall_ms);
    context->keyspace = replica->keyspace;
    context->now_ms = now_ms;
    context->estimate_ms = estimate_ms > now_ms ? estimate_ms : now_ms;
    context->told_ms = told_ms > now_ms ? told_ms : now_ms;
    context->bulk_bytes_max = replica->options.bulk_bytes_max;
    context->is_redis_7_0 = replica->options.redis_version < REDIS_VERSION_7_2;
    context->search = replica->search;
    context->scripts = replica->scripts;
    context->clock = &replica->script_clock;
    script_engine_set_level(context->scripts, keyspace_level(context->keyspace));
    context->users = replica->users;
}

struct script_engine *replica_scripts(const struct replica *replica)
{
    return replica->scripts;
}

struct search_node *replica_search(const struct replica *replica)
{
    return replica->search;
}

bool replica_is_state_missing(const struct replica *replica)
{
    return replica->is_state_missing;
}

bool replica_is_data_dropped(const struct replica *replica)
{
    return replica->is_data_dropped;
}

struct acl_users *replica_users(const struct replica *replica)
{
    return replica->users;
}

void replica_want_turn(struct replica *replica)
{
    replica->has_new_requests = true;
}

void replica_signal(struct replica *replica, enum replica_signal signal)
{
    replica->signals[signal]++;
}

uint64_t replica_signal_count(const struct replica *replica, enum replica_signal signal)
{
    return replica->signals[signal];
}

uint64_t replica_now_ms(const struct replica *replica)
{
    return replica->now_ms;
}

uint64_t replica_monotonic_us(const struct replica *replica)
{
    return replica->host.monotonic_us(replica->host.context);
}

const struct replica_options *replica_options(const struct replica *replica)
{
    return &replica->options;
}

const struct replica_host *replica_host(const struct replica *replica)
{
    return &replica->host;
}

bool replica_has_started(const struct replica *replica)
{
    return replica->has_started;
}

const struct raft_status *replica_raft_status(const struct replica *replica)
{
    return &replica->status;
}

uint64_t replica_last_leader(const struct replica *replica)
{
    return replica->known_leader;
}

bool replica_follows(const struct replica *replica)
{
    return replica->known_leader != replica->self;
}
