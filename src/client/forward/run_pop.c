/* run_pop.c -- chooses the plan of a pop or a move: see run_pop.h. */
#include "client/forward/run_pop.h"

#include "base/hash.h"
#include "base/level.h"
#include "client/forward/run_lend.h"
#include "command/across/across.h"
#include "command/command_slots.h"
#include "command/list_move.h"
#include "replica/apply/run.h"
#include "wire/reply_reader.h"

/* Each sweep has its own calls, so groups are cheaper above this many busy clients per node. */
enum { SWEEPS_MAX = 32 };
/* A queue has a backlog once this many pops in a row have found an element. */
enum { BUSY_STREAK = 3 };
/* For so long after a job in the node's own shard, sweeps expect further ones there. */
enum { OWN_JOBS_MS = 30000 };
/* A move queues for its locks once it has found its source non-empty this often. */
enum { SOURCE_FINDS_MAX = 3 };

struct pop_survey {
    uint64_t shards; /* a bit for each shard of a key */
    uint32_t first_shard;
    uint32_t last_shard;
    uint32_t keys_count;
    bool is_spread;
    bool leads; /* POP_FIRST would try the key that was asked about. */
    bool has_host;
    struct pop_habit *place; /* in forwarder.pop_habits; another command may be using it */
    struct pop_habit habit;
    struct pop_contention *contention;
};

/* Each worker may have its own destination, so only the source identifies the habit of a move. */
static struct pop_survey survey_pop(const struct session *session, const struct slice *asked)
{
    struct executor *executor = session->executor;
    const struct command *command = forward_item_at(session->forwarding, 0)->command;
    const struct command_arguments *arguments =
        forward_decode(executor, forward_item_command(session->forwarding, 0));
    struct pop_survey survey = {.shards = 0};
    uint64_t hash = hash_mix(command->id, arguments->database);
    struct command_slots walk;
    bool is_first = true;
    uint64_t claims_sum = 0;
    command_slots_begin(&walk, command, arguments->slices, arguments->count);
    for (struct slice key; command_slots_next(&walk, &key); is_first = false) {
        const uint32_t claim = claim_of_key(key);
        const uint32_t shard = calls_find_owner(executor->replica, claim_slot(claim));
        hash = is_first || command->across == ACROSS_POP ? hash_mix(hash, claim) : hash;
        survey.shards |= shard < LIMIT_SHARDS ? (uint64_t)1 << shard : 0;
        survey.first_shard = is_first ? shard : survey.first_shard;
        survey.last_shard = shard;
        survey.keys_count++;
        claims_sum += is_first || command->across == ACROSS_POP ? claim : 0;
        survey.is_spread |= shard != survey.first_shard;
        survey.leads |= asked != NULL && !survey.is_spread && slice_equals(key, *asked);
        survey.has_host |= run_group_host_of(executor->forwarder, claim) != NULL;
    }
    survey.place = &executor->forwarder->pop_habits[hash % FORWARD_HABITS];
    survey.habit = survey.place->hash == hash ? *survey.place : (struct pop_habit){.hash = hash};
    survey.contention =
        &executor->forwarder->pop_contentions[hash_mix(0, claims_sum) % FORWARD_HABITS];
    return survey;
}

static bool are_sweeps_full(const struct pop_survey *survey)
{
    return survey->contention->sweeps_count >= SWEEPS_MAX;
}

static bool can_sweep(const struct session *session, const struct pop_survey *survey)
{
    return forward_item_at(session->forwarding, 0)->command->across == ACROSS_POP &&
           survey->keys_count <= SWEEP_KEYS_MAX &&
           shards_are_at_level(session->executor->replica, LEVEL_POP_LOCKS);
}

/* The groups of different nodes take turns, whereas sweeps run at the same time. */
static bool prefers_sweep(const struct session *session, const struct pop_survey *survey)
{
    return survey->contention->has_rivals && !survey->contention->is_crowded && survey->is_spread &&
           can_sweep(session, survey);
}

/* Whether the workers of several nodes keep the queue nearly empty. */
static bool is_kept_short(const struct session *session, const struct pop_survey *survey)
{
    return survey->contention->streak < BUSY_STREAK && prefers_sweep(session, survey);
}

/* A woken client expects an element, unless another client has locked the queue first. */
static bool expects_nothing(const struct session *session, const struct pop_survey *survey)
{
    const struct forward_tries *tries = &session->forwarding->tries;
    if (forward_item_at(session->forwarding, 0)->was_shown) {
        return tries->count > 1;
    }
    return survey->habit.is_idle || (tries->has_tried_first && !survey->habit.wants_group) ||
           is_kept_short(session, survey);
}

static bool may_check_source(const struct session *session, const struct pop_survey *survey)
{
    const struct forward_item *item = forward_item_at(session->forwarding, 0);
    return item->command->across == ACROSS_LIST_MOVE && item->number == 0 && !item->is_confined &&
           survey->is_spread && survey->contention->has_rivals &&
           survey->contention->streak < BUSY_STREAK && !session->forwarding->tries.must_queue &&
           shards_are_at_level(session->executor->replica, LEVEL_POP_LOCKS);
}

static enum pop_plan choose_pop_plan(const struct session *session, const struct pop_survey *survey)
{
    const struct forward_item *item = forward_item_at(session->forwarding, 0);
    const struct forward_tries *tries = &session->forwarding->tries;
    const bool may_lend = session->executor->forwarder->has_rounds && !tries->is_heavy &&
                          !item->is_confined && item->bytes <= RUN_BYTES_MAX;
    const bool is_contended = tries->must_queue || (survey->has_host && tries->group_max != 1);
    const bool may_try_first =
        item->command->across == ACROSS_POP && !tries->has_tried_first && !tries->must_queue;
    if (item->number != 0) {
        return POP_ALONE;
    }
    if (!survey->is_spread) { /* A command that cannot block may take a shared lock instead. */
        return !may_lend || !item->waiter.may_block || !is_contended ? POP_ALONE
               : item->was_shown && can_sweep(session, survey) && !are_sweeps_full(survey)
                   ? POP_SWEEP
                   : POP_GROUP;
    }
    if (tries->count > 1 && !tries->needs_locks && may_check_source(session, survey)) {
        return POP_SOURCE;
    }
    if (!may_lend || (may_try_first && tries->needs_certain_shards)) {
        return may_try_first ? POP_FIRST : POP_ALONE;
    }
    if (expects_nothing(session, survey) && !tries->needs_locks && !is_contended) {
        return POP_POLL;
    }
    const bool needs_locks = is_contended || survey->habit.wants_group;
    if (may_try_first &&
        (!needs_locks || (are_sweeps_full(survey) && !survey->contention->is_crowded))) {
        return POP_FIRST;
    }
    if (prefers_sweep(session, survey)) {
        return are_sweeps_full(survey) ? POP_WAIT : POP_SWEEP;
    }
    return needs_locks || tries->count > 1 ? POP_GROUP : POP_ALONE;
}

enum pop_plan run_pop_choose(const struct session *session)
{
    if (!run_pop_covers(forward_item_at(session->forwarding, 0)->command)) {
        return POP_ALONE;
    }
    const struct pop_survey survey = survey_pop(session, NULL);
    return choose_pop_plan(session, &survey);
}

/* request-timeout does not run while the sweeps ahead are advancing. */
static void wait_for_sweeps(struct run *run, const struct pop_survey *survey)
{
    uint64_t progress_ms = survey->contention->replied_ms;
    for (uint64_t left = survey->shards; left != 0; left &= left - 1) {
        if (calls_are_locks_advancing(run->replica, (uint32_t)__builtin_ctzll(left))) {
            progress_ms = replica_now_ms(run->replica);
        }
    }
    forward_restart_timeout(run->session->forwarding, progress_ms);
    run_tries(run)->must_queue = false;
    run_refuse(run, CALL_STALE, survey->first_shard);
}

static void plan_source_check(struct run *run, const struct command *command,
                              const struct command_arguments *arguments)
{
    struct source_check *check = &run_tries(run)->source;
    struct reply reply = {.out = &run->reply, .protocol = run->session->reply.protocol};
    const struct command_context given = run_context(command, arguments, NULL, &reply);
    struct share *share = run_claim(run, arguments->slices[1]);
    run->has_reply = !across_find_layout(&given, &(struct across_layout){0});
    run->is_read = true;
    run->form = RUN_DIRECT;
    check->index = check->map_changes == run->map_changes ? check->index : 0;
    check->map_changes = run->map_changes;
    share->flags |= CALL_FOLLOWS_LOCKS;
    call_key_put(&share->keys,
                 &(struct call_key){.database = arguments->database, .name = arguments->slices[1]});
    if (!run->has_reply) {
        const struct list_move move = list_move_of(&given);
        list_move_reply_nothing(&move, &reply);
        run_add_local_step(run, buf_slice(&run->reply));
    }
}

bool run_pop_lend(struct run *run, const struct command *command,
                  const struct command_arguments *arguments)
{
    const struct pop_survey survey = survey_pop(run->session, NULL);
    const enum pop_plan plan = choose_pop_plan(run->session, &survey);
    struct forward_tries *tries = run_tries(run);
    /* A pop does not depend on the shards of its later keys while the first one has elements. */
    tries->has_guessed_shard |= plan != POP_ALONE && plan != POP_FIRST &&
                                command->across == ACROSS_POP && survey.is_spread &&
                                !tries->has_tried_first && !tries->needs_certain_shards;
    if (plan == POP_WAIT) {
        wait_for_sweeps(run, &survey);
        return true;
    }
    if (plan == POP_SOURCE) {
        plan_source_check(run, command, arguments);
        return true;
    }
    /* A push wakes workers on all nodes. If two of them got one lock each, both would fail. */
    run->locks_in_order = may_check_source(run->session, &survey);
    if (plan != POP_POLL && plan != POP_GROUP) {
        return false;
    }
    /* The home logs the effects of all shards, so any other home would log a moved element twice.
     * If a pop changes only the home, its reply needs no FINISH. */
    if (command->across == ACROSS_LIST_MOVE) {
        (void)run_share(run, survey.last_shard);
    } else if (survey.habit.wants_group && (survey.shards >> survey.habit.shard & 1) != 0) {
        (void)run_share(run, survey.habit.shard);
    }
    run_lend_begin(run);
    run_lend_plan(run, command, arguments);
    run_lend_widen(run);
    return true;
}

struct pop_contention *run_pop_contention(const struct run *run)
{
    return survey_pop(run->session, NULL).contention;
}

void run_pop_note_job(const struct run *run, struct pop_contention *contention, uint32_t shard)
{
    if (shard == shards_state(run->replica)->number) {
        contention->own_jobs_until_ms = replica_now_ms(run->replica) + OWN_JOBS_MS;
    }
}

/* host is the run that leads this run's group, or NULL. */
static void note_contention(const struct run *run, const struct run *host,
                            const struct pop_survey *survey)
{
    struct pop_contention *contention = survey->contention;
    const bool is_small_group = host != NULL && host->lent.group.members_count < SWEEPS_MAX / 8;
    contention->replied_ms = replica_now_ms(run->replica);
    contention->streak = reply_is_null(buf_slice(&run->reply))
                             ? 0
                             : (uint32_t)min_u64(contention->streak + !run->is_read, SWEEPS_MAX);
    contention->is_crowded =
        contention->streak == SWEEPS_MAX &&
        (are_sweeps_full(survey) || (contention->is_crowded && !is_small_group));
}

void run_pop_note_reply(const struct run *run)
{
    const struct forward_item *item = forward_item_at(run->session->forwarding, 0);
    const struct slice reply = buf_slice(&run->reply);
    struct slice rest = reply;
    const bool names_key = item->command->across == ACROSS_POP && !reply_is_null(reply) &&
                           reply_take(&rest).kind == REPLY_KIND_ARRAY;
    const struct slice key = names_key ? reply_take(&rest).text : SLICE_LITERAL("");
    const struct pop_survey survey = survey_pop(run->session, &key);
    if (item->was_shown || !survey.is_spread || reply_is_error(reply, "")) {
        return;
    }
    const struct run *host = !run_is_lent(run) || run->lent.is_poll ? NULL
                             : run->lent.group.host == NULL         ? run
                                                                    : run->lent.group.host;
    struct pop_habit habit = {
        .hash = survey.habit.hash, .is_idle = reply_is_null(reply), .shard = survey.first_shard};
    note_contention(run, host, &survey);
    habit.locked_ms = is_kept_short(run->session, &survey) ? survey.habit.locked_ms : 0;
    if (habit.is_idle && (host != NULL || run_is_sweep(run))) {
        habit.locked_ms = replica_now_ms(run->replica) -
                          (host != NULL ? host->lent.group.since_ms : run->sweep.since_ms);
    } else if (names_key) {
        habit.shard = calls_find_owner(run->replica, hash_slot(key));
        habit.wants_group = !survey.leads;
        run_pop_note_job(run, survey.contention, habit.shard);
    } else {
        habit.wants_group = host != NULL && run_has_members(host);
    }
    habit.wants_group &= habit.shard < LIMIT_SHARDS;
    *survey.place = habit;
}

bool run_pop_note_conflict(const struct run *run)
{
    const struct pop_survey survey = survey_pop(run->session, NULL);
    survey.contention->has_rivals |= run->refusal == CALL_LOCKED
                                         ? run->form == RUN_LOCKED || !survey.has_host
                                         : survey.habit.is_idle || run_tries(run)->conflicts > 0;
    return prefers_sweep(run->session, &survey);
}

bool run_pop_avoids_queue(const struct run *run)
{
    const struct pop_survey survey = survey_pop(run->session, NULL);
    struct forward_tries *tries = run_tries(run);
    if (!may_check_source(run->session, &survey) ||
        (run->refusal != CALL_STALE && !run_has_met_young_lock(run))) {
        return false;
    }
    const struct share *share = run->shares[0];
    const bool has_checked = (share->flags & CALL_FOLLOWS_LOCKS) != 0;
    tries->needs_locks = has_checked && run->refusal == CALL_STALE;
    if (tries->needs_locks) {
        tries->source.index = 0;
        tries->must_queue = ++tries->source.found_count >= SOURCE_FINDS_MAX;
    } else if (has_checked && tries->source.index == 0) {
        tries->source.index = share->answer->index;
    }
    forward_restart_timeout(run->session->forwarding, replica_now_ms(run->replica));
    return true;
}

bool run_pop_defers_locks(const struct run *run)
{
    const struct pop_survey survey = survey_pop(run->session, NULL);
    survey.contention->has_rivals |= survey.habit.is_idle;
    return forward_item_at(run->session->forwarding, 0)->waiter.may_block &&
           prefers_sweep(run->session, &survey) && run_pop_awaits_gap(run) &&
           replica_now_ms(run->replica) < run_tries(run)->since_ms + survey.habit.locked_ms;
}

/* Idle workers retry instead of queueing for each other's locks, or the keys would stay locked. */
bool run_pop_awaits_gap(const struct run *run)
{
    enum { PATIENCE_MS = 100 };
    const struct pop_survey survey = survey_pop(run->session, NULL);
    const uint64_t patience_ms = min_u64(PATIENCE_MS + 2 * survey.habit.locked_ms,
                                         replica_options(run->replica)->request_timeout_ms / 4);
    if (run->shares_count == 0) { /* POP_WAIT */
        return true;
    }
    return survey.is_spread && run_is_lent(run) && !run->queues &&
           (run->lent.is_poll || survey.habit.is_idle ||
            forward_item_at(run->session->forwarding, 0)->was_shown) &&
           replica_now_ms(run->replica) < run_tries(run)->since_ms + patience_ms;
}
