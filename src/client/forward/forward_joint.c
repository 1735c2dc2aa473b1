/* forward_joint.c -- the calls of a joint, phase by phase: see forward_joint.h. */
#include "client/forward/forward_joint.h"

#include "base/assert.h"
#include "base/mem.h"
#include "base/min_max.h"

enum { SHUNNED_MS = 5000, SLOW_DECISION_MS = 500, SLOW_DECISION_FACTOR = 8 };

static struct replica *replica_of(const struct joint *joint)
{
    return joint->executor->replica;
}

static bool has_shard(const struct joint_member *member, uint32_t shard)
{
    return (member->shards >> shard & 1) != 0;
}

/* The decision and the replies share the grace. */
static void allow_time(struct joint *joint)
{
    const uint64_t least_ms = joint->grace_ms / 2;
    joint->deadline_ms = max_u64(joint->deadline_ms, replica_now_ms(replica_of(joint)) + least_ms);
}

static void send(struct joint *joint, struct open_call *open, const struct call *call,
                 uint64_t deadline_ms)
{
    calls_give_up_when_down(open);
    calls_send(replica_of(joint), open, call, deadline_ms);
    joint->awaited++;
}

void joint_drop_run(struct run *run)
{
    for (uint32_t i = 0; run->merged.joint != NULL && i < run->merged.joint->members_count; i++) {
        if (run->merged.joint->members[i].run == run) {
            run->merged.joint->members[i].run = NULL;
        }
    }
}

static void end_member(struct joint *joint, struct joint_member *member)
{
    member->run->merged.joint = NULL;
    run_enter(member->run, PHASE_OVER);
    list_push_back(&joint->executor->forwarder->ended_runs, &member->run->link);
    member->run = NULL;
}

void joint_destroy(struct joint *joint)
{
    for (uint32_t i = 0; i < joint->shares_count; i++) {
        calls_close(joint->shares[i].lock);
        calls_close(joint->shares[i].finish);
        large_replies_clear(&joint->shares[i].large);
    }
    calls_close(joint->decision);
    list_remove(&joint->link);
    mem_free(joint->members);
    mem_free(joint);
}

/* ---- Refusals ---- */

/* Whether a refusal may last, and be due to only some members. Those of passing trouble stay
 * merged, or their number would add to the load that has caused it. */
static bool is_particular(const struct joint *joint, const struct call_answer *answer)
{
    if (answer->outcome == CALL_LOCKED) {
        return joint->queues || (answer->met & CALL_MET_OLD) != 0;
    }
    return answer->outcome == CALL_REFUSED || answer->outcome == CALL_MOVED ||
           answer->outcome == CALL_FROZEN || answer->is_over_budget ||
           answer->met == CALL_MET_LINKS;
}

static void fail(struct joint *joint, const struct call_answer *answer, uint32_t shard)
{
    const bool is_in_doubt = answer->outcome == CALL_UNKNOWN || answer->outcome == CALL_LOST;
    for (uint32_t i = 0; i < joint->shares_count && !is_in_doubt; i++) {
        run_unlock(replica_of(joint), &joint->origin, joint->shares[i].lock);
    }
    for (uint32_t i = 0; i < joint->members_count; i++) {
        struct run *run = joint->members[i].run;
        if (run == NULL) {
            continue;
        }
        run->session->forwarding->tries.is_separate |= is_particular(joint, answer);
        if (joint->members_count > 1 && is_particular(joint, answer)) {
            run->session->forwarding->tries.must_queue = false;
            run_refuse(run, CALL_REFUSED, shard);
        } else {
            run_end_by(run, answer, shard);
        }
        end_member(joint, &joint->members[i]);
    }
    joint->phase = PHASE_OVER;
}

/* ---- LOCK and READ ---- */

struct joined_fields {
    struct buf claims;
    struct buf parts;
    struct buf commands;
};

static void add_part(struct call *call, struct joined_fields *fields, struct run *run,
                     uint32_t shard)
{
    const struct call own = run_first_call(run, run_share(run, shard), CALL_RUN);
    call_part_put(&fields->parts, &(struct call_part){own.flags, own.claims.size, own.commands.size,
                                                      own.reply_bytes_max, own.client});
    buf_append_slice(&fields->claims, own.claims);
    buf_append_slice(&fields->commands, own.commands);
    call->flags |= own.flags & CALL_IS_WEIGHED;
    call->flags &= run->shares_count > 1 ? ~(uint32_t)CALL_ONLY_JOINS : UINT32_MAX;
    call->command_flags |= own.command_flags;
    if (own.definitions != 0 && (call->definitions == 0 || own.definitions < call->definitions)) {
        call->definitions = own.definitions;
    }
}

static void add_parts(const struct joint *joint, uint32_t shard, struct joined_fields *fields,
                      struct call *call)
{
    buf_clear(&fields->claims);
    buf_clear(&fields->parts);
    buf_clear(&fields->commands);
    for (uint32_t i = 0; i < joint->members_count; i++) {
        if (has_shard(&joint->members[i], shard)) {
            add_part(call, fields, joint->members[i].run, shard);
        }
    }
    call->claims = buf_slice(&fields->claims);
    call->keys = buf_slice(&fields->parts);
    call->commands = buf_slice(&fields->commands);
}

static void send_read(struct joint *joint, struct joint_share *share, struct joined_fields *fields)
{
    struct call read = {.kind = CALL_READ,
                        .flags = CALL_HAS_PARTS | CALL_CHECKS_INDEX | CALL_IS_BOUNDED,
                        .token = calls_known_index(replica_of(joint), share->shard)};
    add_parts(joint, share->shard, fields, &read);
    share->finish = calls_open(replica_of(joint), share->shard, true, joint);
    send(joint, share->finish, &read, joint->deadline_ms);
}

static void send_lock(struct joint *joint, struct joint_share *share, struct joined_fields *fields)
{
    const struct run *first = joint->members[0].run;
    struct call lock = {.kind = CALL_LOCK,
                        .flags = CALL_IS_SHARED | CALL_IS_BOUNDED | CALL_ONLY_JOINS |
                                 CALL_HAS_CLOCK | (joint->queues ? CALL_QUEUES : 0) |
                                 (first->is_read ? CALL_ONLY_READS : 0) |
                                 (joint->members_count > 1 ? CALL_IS_WEIGHED : 0),
                        .shard = joint->home,
                        .decision = calls_number(joint->decision)};
    add_parts(joint, share->shard, fields, &lock);
    share->lock = calls_open(replica_of(joint), share->shard, false, joint);
    const bool has_several = joint->members_count > 1 || first->items_count > 1;
    send(joint, share->lock, &lock,
         joint->queues && has_several ? run_queue_deadline_ms(replica_of(joint), joint->deadline_ms)
                                      : joint->deadline_ms);
}

/* Locks that queue are taken in the order of the shards, so no two transactions wait for each
 * other. */
static void send_first_calls(struct joint *joint)
{
    struct joined_fields fields = {{0}, {0}, {0}};
    for (uint32_t i = 0; i < joint->shares_count && !(joint->queues && joint->awaited > 0); i++) {
        if (joint->shares[i].lock == NULL) {
            (joint->phase == PHASE_READ ? send_read : send_lock)(joint, &joint->shares[i], &fields);
        }
    }
    buf_deinit(&fields.claims);
    buf_deinit(&fields.parts);
    buf_deinit(&fields.commands);
}

static void note_permissions(struct joint *joint, const struct run *run)
{
    for (uint32_t i = 0; i < run->shares_count; i++) {
        if ((run->shares[i]->flags & CALL_IS_PERMITTED) != 0 &&
            (joint->definitions == 0 || run->definitions.version < joint->definitions)) {
            joint->definitions = run->definitions.version + 1;
        }
    }
}

void joint_start(struct executor *executor, struct joint_member *members, uint32_t count)
{
    struct forwarder *forwarder = executor->forwarder;
    uint64_t shards = 0;
    for (uint32_t i = 0; i < count; i++) {
        shards |= members[i].shards;
    }
    struct joint *joint = mem_alloc_zeroed(
        1, sizeof(*joint) + (size_t)__builtin_popcountll(shards) * sizeof(struct joint_share));
    *joint = (struct joint){.is_joint = true,
                            .executor = executor,
                            .origin = calls_origin(executor->replica),
                            .phase = members[0].run->form == RUN_SHARED ? PHASE_LOCK : PHASE_READ,
                            .queues = members[0].run->queues,
                            .home = members[0].run->merged.home,
                            .begun_ms = executor_now_ms(executor),
                            .members = members,
                            .members_count = count};
    for (uint64_t left = shards; left != 0; left &= left - 1) {
        joint->shares[joint->shares_count++].shard = (uint32_t)__builtin_ctzll(left);
    }
    uint64_t limit_ms = UINT64_MAX;
    for (uint32_t i = 0; i < count; i++) {
        struct run *run = members[i].run;
        run->merged.joint = joint;
        note_permissions(joint, run);
        /* Waiting for its turn does not count against request-timeout while joints commit. */
        if (run->session->forwarding->tries.count == 1) {
            struct forwarding *forwarding = run->session->forwarding;
            run_excuse(run, minus_u64(forwarder->decided_ms, forwarding->tries.since_ms));
        }
        joint->deadline_ms = max_u64(joint->deadline_ms, run->deadline_ms);
        limit_ms = min_u64(limit_ms, run_limit_ms(run));
    }
    joint->grace_ms = run_begin_try(executor->replica, limit_ms, &joint->deadline_ms);
    list_push_back(&forwarder->joints, &joint->link);
    if (joint->phase == PHASE_LOCK) {
        forwarder->figures.merged_joints += count > 1;
        joint->decision = calls_open_decision(executor->replica, joint->home,
                                              (shards >> joint->home & 1) != 0, joint);
    }
    send_first_calls(joint);
}

/* ---- DECIDE ---- */

static void decide(struct joint *joint)
{
    struct buf *finish = &joint->executor->forwarder->scratch;
    struct buf participants = {0};
    struct call call = {.kind = CALL_RUN,
                        .flags = CALL_IS_SHARED | CALL_IS_BOUNDED | CALL_HAS_CLOCK,
                        .definitions = joint->definitions};
    for (const struct joint_share *share = joint->shares;
         share < joint->shares + joint->shares_count; share++) {
        call.token = max_u64(call.token, calls_answer(share->lock)->token + 1);
        if (share->shard == joint->home) {
            call.flags |= CALL_HOLDS_LOCK;
            call.lock = calls_number(share->lock);
            continue;
        }
        buf_clear(finish);
        call_encode(
            &(struct call){.kind = CALL_FINISH,
                           .flags = calls_answer(share->lock)->has_clock ? CALL_HAS_CLOCK : 0,
                           .lock = calls_number(share->lock),
                           .decision = calls_replacement(share->lock)},
            finish);
        bytes_put_varint(&participants, share->shard);
        bytes_put_slice(&participants, buf_slice(finish));
    }
    call.participants = buf_slice(&participants);
    joint->phase = PHASE_DECIDE;
    joint->locked_ms = replica_now_ms(replica_of(joint));
    allow_time(joint);
    send(joint, joint->decision, &call, joint->deadline_ms);
    buf_deinit(&participants);
}

static void after_locks(struct joint *joint)
{
    struct replica *replica = replica_of(joint);
    const struct call_origin origin = calls_origin(replica);
    for (uint32_t i = 0; i < joint->shares_count && joint->shares[i].lock != NULL; i++) {
        const struct call_answer *answer = calls_answer(joint->shares[i].lock);
        if (answer->outcome != CALL_DONE) {
            const struct call_answer refusal =
                run_as_refusal(replica, answer, joint->shares[i].shard, joint->queues);
            fail(joint, &refusal, joint->shares[i].shard);
            return;
        }
    }
    for (uint32_t i = 0; i <= joint->shares_count; i++) {
        const uint32_t shard = i == joint->shares_count ? joint->home : joint->shares[i].shard;
        if (calls_has_shard_failed(replica, shard)) {
            fail(joint, &(struct call_answer){.outcome = CALL_UNSENT}, shard);
            return;
        }
    }
    if (!call_origin_equals(&origin, &joint->origin) ||
        calls_is_shard_gone(replica, joint->decision)) { /* the locks name others */
        fail(joint, &(struct call_answer){.outcome = CALL_ABORTED}, joint->home);
    } else if (joint->shares[joint->shares_count - 1].lock == NULL) {
        send_first_calls(joint);
    } else {
        decide(joint);
    }
}

/* A home that is ill, or is about to be removed, would hold up the keys of healthy shards. */
static void judge_home(const struct joint *joint, enum call_outcome outcome)
{
    const uint64_t now_ms = replica_now_ms(replica_of(joint));
    const uint64_t took_ms = now_ms - joint->locked_ms;
    /* Any home is slow then, and the locks of a second one would conflict with those of the first.
     */
    const bool is_overloaded = joint->executor->backpressure.waiting_count > 0;
    if (outcome == CALL_UNKNOWN || outcome == CALL_UNSENT || outcome == CALL_FROZEN ||
        (took_ms >= SLOW_DECISION_MS && !is_overloaded &&
         took_ms > SLOW_DECISION_FACTOR * (joint->locked_ms - joint->begun_ms))) {
        joint->executor->forwarder->shunned_ms[joint->home] = now_ms + SHUNNED_MS;
    }
}

static void after_decision(struct joint *joint)
{
    struct replica *replica = replica_of(joint);
    const struct call_answer *answer = calls_answer(joint->decision);
    judge_home(joint, answer->outcome);
    if (answer->outcome != CALL_DONE) {
        fail(joint, answer, joint->home);
        return;
    }
    joint->executor->forwarder->decided_ms = replica_now_ms(replica);
    joint->phase = PHASE_FINISH;
    allow_time(joint);
    for (struct joint_share *share = joint->shares; share < joint->shares + joint->shares_count;
         share++) {
        if (share->shard != joint->home) {
            share->finish = calls_open(replica, share->shard, false, joint);
            calls_send(replica, share->finish,
                       &(struct call){.kind = CALL_FINISH,
                                      .flags = CALL_IS_SHARED | CALL_AWAITS,
                                      .subject = joint->origin,
                                      .lock = calls_number(share->lock)},
                       joint->deadline_ms);
            joint->awaited++;
        }
    }
}

/* ---- Replies ---- */

static void end_read(struct run *run)
{
    for (uint32_t i = 0; i < run->shares_count; i++) {
        const struct call_answer *part = &run->shares[i]->part;
        if (part->outcome != CALL_DONE || part->is_cut) {
            run->session->forwarding->tries.is_separate |= part->outcome == CALL_LATER;
            run_end_by(run, part, run->shares[i]->shard);
            return;
        }
    }
    run->session->executor->forwarder->figures.validated_reads++;
    run_end_pipeline(run);
}

static void give_part(struct joint *joint, struct joint_member *member, uint32_t shard,
                      const struct call_answer *part)
{
    struct run *run = member->run;
    struct share *share = run_share(run, shard);
    share->part = *part;
    (void)run_take_replies(run, share, &share->part);
    if (++run->awaited < run->shares_count) {
        return;
    }
    if (joint->phase == PHASE_READ) {
        end_read(run);
        end_member(joint, member);
        return;
    }
    struct forward_figures *figures = &joint->executor->forwarder->figures;
    figures->transactions++;
    figures->shared_commits++;
    figures->joined_commits += run->shares_count == 1;
    figures->queued_commits += joint->queues;
    figures->rehomed_commits += joint->home != SHARD_FIRST;
    if (!run->is_read) { /* later commands on any of its keys have at least the decision's token */
        run->token = calls_answer(joint->decision)->token;
    }
    run_end_pipeline(run);
    end_member(joint, member);
}

static void give_parts(struct joint *joint, const struct joint_share *share,
                       const struct call_answer *answer)
{
    struct slice replies = answer->whole_size == 0 ? answer->replies
                           : share->large.is_whole ? buf_slice(&share->large.bytes)
                                                   : slice_of(NULL, 0);
    struct slice trace = answer->trace;
    for (struct joint_member *member = joint->members;
         member < joint->members + joint->members_count; member++) {
        if (!has_shard(member, share->shard)) {
            continue;
        }
        const bool is_there = answer->outcome == CALL_DONE && replies.size > 0;
        struct call_answer part = {.outcome = is_there ? CALL_DONE : CALL_LOST,
                                   .index = answer->index,
                                   .token = answer->token};
        part.replies = call_frame_take(&replies, &part);
        part.trace = call_frame_take(&trace, NULL);
        if (member->run != NULL) {
            give_part(joint, member, share->shard, &part);
        }
    }
}

static void take_replies(struct joint *joint, struct joint_share *share)
{
    const bool is_home = share->finish == NULL;
    const struct open_call *source = is_home ? joint->decision : share->finish;
    if (share->is_done || !calls_is_taken(source)) {
        return;
    }
    const struct call_answer *answer = calls_answer(source);
    if (answer->whole_size != 0 && large_replies_take(&share->large, answer)) {
        const enum call_kind kind = answer->is_read ? CALL_READ : is_home ? CALL_RUN : CALL_FINISH;
        const struct call question = large_replies_question(
            &share->large, calls_number(kind == CALL_FINISH ? share->lock : source), kind);
        large_replies_ask(replica_of(joint), &share->large, share->shard, &question, joint);
        joint->awaited++;
    }
    if (share->large.call == NULL) {
        share->is_done = true;
        give_parts(joint, share, answer);
        large_replies_confirm(replica_of(joint), share->shard, answer->is_read ? NULL : answer);
    }
}

bool joint_is_in_doubt(const struct joint *joint)
{
    for (uint32_t i = 0; i <= joint->shares_count; i++) {
        const struct open_call *open =
            i == joint->shares_count ? joint->decision : joint->shares[i].finish;
        if (calls_answer(open) != NULL && calls_answer(open)->outcome == CALL_UNKNOWN) {
            return true;
        }
    }
    return false;
}

bool joint_note_answer(struct joint *joint, uint64_t excused_ms)
{
    ASSERT(joint->awaited > 0);
    joint->awaited--;
    for (uint32_t i = 0; excused_ms > 0 && i < joint->members_count; i++) {
        if (joint->members[i].run != NULL) {
            run_excuse(joint->members[i].run, excused_ms);
            joint->deadline_ms = max_u64(joint->deadline_ms, joint->members[i].run->deadline_ms);
        }
    }
    if (joint->phase == PHASE_LOCK && !joint->queues && joint->shares_count > 1 &&
        joint->awaited + 1 == joint->shares_count) {
        uint64_t *average_ms = &joint->executor->forwarder->quickest_lock_ms;
        *average_ms = (3 * *average_ms + executor_now_ms(joint->executor) - joint->begun_ms) / 4;
    }
    if (joint->phase == PHASE_LOCK && joint->awaited == 0) {
        after_locks(joint);
    } else if (joint->phase == PHASE_DECIDE) {
        after_decision(joint);
    }
    const bool has_replies = joint->phase == PHASE_FINISH || joint->phase == PHASE_READ;
    for (uint32_t i = 0; has_replies && i < joint->shares_count; i++) {
        take_replies(joint, &joint->shares[i]);
    }
    return joint->awaited == 0;
}
