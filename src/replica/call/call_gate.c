/* call_gate.c -- checks a call against the shard's slots and locks, and against its budgets. */
#include "replica/call/calls_internal.h"

#include "base/level.h"
#include "command/command_links.h"
#include "command/command_slots.h"
#include "command/command_values.h"
#include "replica/apply/effort.h"
#include "replica/apply/exec.h"
#include "replica/apply/exec_values.h"
#include "replica/apply/metering.h"
#include "replica/apply/run.h"
#include "replica/call/decisions.h"
#include "replica/call/lock_limits.h"
#include "replica/quarantine/quarantine.h"
#include "replica/shard/definitions.h"

/* Of a share that cannot stop: a few milliseconds of work. */
enum { WEIGHT_BYTES_MAX = 4 * 1024 * 1024 };

static bool refuse(struct call_answer *answer, enum call_outcome outcome)
{
    answer->outcome = outcome;
    return false;
}

bool call_gate_admits_slots(struct replica *replica, const struct call *call,
                            struct call_answer *answer)
{
    const struct shard_state *state = &replica->shards->state;
    bool is_frozen = state->move.phase == MOVE_FROZEN;
    if ((call->flags & CALL_CLAIMS_ALL) != 0 && is_frozen) {
        return refuse(answer, CALL_FROZEN);
    }
    for (size_t at = 0; at < call->claims.size; at += CLAIM_BYTES) {
        uint32_t slot = claim_slot(bytes_read_u32(call->claims.bytes + at));
        if (!slot_set_has(&state->owned, slot)) {
            answer->slot = slot;
            answer->owner = shards_owner(replica, slot);
            return refuse(answer, CALL_MOVED);
        }
        if (is_frozen && slot_set_has(&state->move_slots, slot)) {
            answer->slot = slot;
            return refuse(answer, CALL_FROZEN);
        }
    }
    return true;
}

static bool meets_lock(const struct replica *replica, const struct call *call,
                       struct call_answer *answer)
{
    if ((call->kind == CALL_LOCK && (call->flags & CALL_QUEUES) != 0) ||
        (call->kind == CALL_READ && (call->flags & CALL_SEARCHES) != 0)) {
        return false;
    }
    if (call->kind == CALL_READ && (call->flags & CALL_CLAIMS_ALL) != 0) {
        return locks_cover_all(replica); /* DBSIZE and its relatives are not atomic */
    }
    return locks_conflict(replica, call, answer);
}

bool call_gate_admits_keys(struct replica *replica, const struct call *call,
                           struct call_answer *answer)
{
    return call_gate_admits_slots(replica, call, answer) &&
           (!meets_lock(replica, call, answer) || refuse(answer, CALL_LOCKED));
}

bool call_gate_has_newer_definitions(const struct replica *replica, const struct call *call)
{
    return call->definitions != 0 && replica->shards->state.definitions >= call->definitions;
}

struct link_search {
    struct keyspace *keyspace;
    bool has_swapped; /* After SWAPDB, a key may have the value from any database. */
    bool has_script;  /* A script may make links for the commands that follow it. */
};

static bool meets_links(struct link_search *search, const struct command_arguments *arguments)
{
    const struct command *command = exec_values_find_command(search->keyspace, arguments);
    if (command == NULL) {
        return false;
    }
    search->has_swapped |= command->id == COMMAND_SWAPDB;
    search->has_script |= command_runs_script(command);
    struct command_context context = {.keyspace = search->keyspace,
                                      .command = command,
                                      .database = arguments->database,
                                      .arguments = arguments->slices,
                                      .arguments_count = arguments->count};
    bool meets = search->has_script
                     ? command_may_use_links(command, arguments->slices, arguments->count)
                     : command_meets_links(&context);
    for (context.database = 0; search->has_swapped && context.database < LIMIT_DATABASES;
         context.database++) {
        meets |= command_meets_links(&context);
    }
    return meets;
}

static bool any_meets_links(struct link_search *search, struct slice commands, bool is_nested)
{
    struct command_arguments arguments = {0};
    struct bytes_reader reader = bytes_reader_of(commands);
    bool meets = false;
    while (!meets && bytes_left(&reader) > 0 &&
           batch_get_command(&reader, &arguments) == RESULT_OK) {
        meets = !is_nested && exec_is_entry(&arguments)
                    ? any_meets_links(search, arguments.slices[2], true)
                    : meets_links(search, &arguments);
    }
    command_arguments_deinit(&arguments);
    return meets;
}

bool call_gate_meets_links(const struct replica *replica, const struct call *call,
                           struct call_answer *answer)
{
    struct link_search search = {.keyspace = replica->keyspace};
    const bool has_later_commands = call->kind == CALL_LOCK && call->effects.size > 0;
    if ((call->command_flags & CALL_ASSUMES_NO_LINKS) == 0 ||
        keyspace_level(replica->keyspace) < LEVEL_TIME_SERIES ||
        !any_meets_links(&search, has_later_commands ? call->effects : call->commands, false)) {
        return false;
    }
    answer->outcome = CALL_LATER;
    answer->met = CALL_MET_LINKS;
    return true;
}

bool call_gate_admits(struct replica *replica, const struct call *call, struct call_answer *answer)
{
    if (!call_gate_admits_slots(replica, call, answer)) {
        return false;
    }
    /* A call without keys could still run on a removed shard. Its origin turns to shard 0. */
    if (replica->shards->state.standing == SHARD_REMOVED && call_is_bounded(replica, call)) {
        return refuse(answer, CALL_LATER);
    }
    /* A query goes to a new shard too, which may not know the users and indexes yet. */
    if (call_gate_has_newer_definitions(replica, call) ||
        (call->kind == CALL_READ && (call->flags & CALL_SEARCHES) != 0 &&
         definitions_are_awaited(replica))) {
        return refuse(answer, CALL_LATER);
    }
    if (meets_lock(replica, call, answer) || lock_limits_delay_call(replica, call)) {
        return refuse(answer, CALL_LOCKED);
    }
    /* A lock is checked when it is granted. */
    return call->kind == CALL_LOCK || !call_gate_meets_links(replica, call, answer);
}

/* Tells the origin to send the pipeline again in parts. */
static bool divide_pipeline(struct call_answer *answer)
{
    answer->is_over_budget = true;
    return refuse(answer, CALL_LATER);
}

bool call_gate_admits_values(struct replica *replica, const struct call *call,
                             struct call_answer *answer, struct reply *reply,
                             const struct prng *prng)
{
    const bool is_lock = call->kind == CALL_LOCK;
    const bool holds_lock = !is_lock && (call->flags & CALL_HOLDS_LOCK) != 0;
    if (!is_lock && call->participants.size == 0 &&
        (holds_lock || (call->flags & CALL_IS_UNMETERED) == 0)) {
        return true;
    }
    const bool is_shared = (call->flags & CALL_IS_SHARED) != 0;
    const struct slice share = is_lock && !is_shared ? call->effects : call->commands;
    const struct exec_values values = exec_values_weigh(replica, share);
    /* The home shard measures its memory growth when it commits. A participant does so when its
     * lock is granted (lock_limits.h). */
    const bool must_measure = !is_lock && values.may_amplify && !values.uses_other_keys &&
                              !replica->quarantine->is_skipping;
    if (holds_lock && (!must_measure || call->effects.size > 0)) { /* the LOCK was checked */
        return true;
    }
    if ((call->flags & CALL_IS_WEIGHED) != 0 &&
        (values.refusal != METER_ALLOWS || values.changed_bytes > metering_values_share(replica))) {
        return divide_pipeline(answer);
    }
    /* A transaction with a script or SORT is checked when it runs. */
    if ((values.refusal == METER_ALLOWS && !must_measure) ||
        (values.refusal == METER_MANY_VALUES && values.uses_other_keys)) {
        return true;
    }
    const struct slice commands = exec_unwrap(share);
    const char *error =
        replica->quarantine->is_skipping ||
                (values.refusal == METER_NO_DISK && (commands.size == 0 || values.uses_other_keys))
            ? command_values_error(values.refusal)
            : exec_dry_run(replica, commands, prng, NULL).error;
    if (error == NULL) {
        return true;
    }
    reply_error(reply, error);
    return refuse(answer, CALL_REFUSED);
}

bool call_gate_admits_decision(const struct replica *replica, struct call_answer *answer)
{
    const struct shard_state *state = &replica->shards->state;
    const bool is_leaving =
        state->number != SHARD_FIRST && (slot_set_count(&state->owned) == 0 ||
                                         (state->move.phase == MOVE_FROZEN &&
                                          slot_set_contains(&state->move_slots, &state->owned)));
    /* On the home shard, other commands may have made links while the shared lock was held. */
    const struct lock *lock = replica->calls->locks.holder;
    return (!is_leaving || refuse(answer, CALL_FROZEN)) &&
           (lock == NULL || !call_gate_meets_links(replica, &lock->call, answer));
}

bool call_gate_trusts_participants(const struct replica *replica, const struct call *call)
{
    struct bytes_reader participants = bytes_reader_of(call->participants);
    struct slice bytes;
    for (uint32_t shard; decisions_next_participant(&participants, &shard, &bytes);) {
        const uint64_t replaced = shards_replacement(replica, shard).generation;
        struct call finish;
        if (replaced != 0 && call_decode(bytes, &finish) && finish.decision < replaced) {
            return false;
        }
    }
    return true;
}

bool call_may_escape(const struct replica *replica, const struct call *call)
{
    return (call->flags & CALL_MAY_ESCAPE) != 0 && keyspace_level(replica->keyspace) >= LEVEL_UNDO;
}

/* The log records this verdict, so it may depend on what only this node knows. */
bool call_gate_defers(struct replica *replica, const struct call_origin *origin,
                      const struct call *call)
{
    if (!call_is_bounded(replica, call) || (call->kind != CALL_RUN && call->kind != CALL_LOCK)) {
        return false;
    }
    if (call_answers_are_crowded(replica)) {
        return true;
    }
    if (replica_is_paused(replica)) {
        return false;
    }
    const struct effort_state state = {replica->keyspace, replica->scripts, true};
    uint64_t weight = effort_of_commands(&state, call->commands);
    if ((call->flags & CALL_IS_WEIGHED) != 0 &&
        weight > min_u64(WEIGHT_BYTES_MAX, call_answers_bytes_max(replica, call) / 4)) {
        return true;
    }
    return !call_answers_reserve(replica, &(struct call_name){*origin, call->number}, weight);
}

bool calls_is_permitted(const struct replica *replica)
{
    return (replica->calls->applied_flags & CALL_IS_PERMITTED) != 0 &&
           keyspace_level(replica->keyspace) >= LEVEL_LIMITS_AT_LOCK;
}
