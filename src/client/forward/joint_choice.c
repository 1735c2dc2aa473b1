/* joint_choice.c -- which runs share a joint, and which shard is its home: see forward_joint.h. */
#include "client/forward/forward_joint.h"

#include "base/mem.h"
#include "base/min_max.h"
#include "client/scripting/remote_scripts.h"
#include "replica/shard/shard_identity.h"

enum {
    /* With more clients, the joints grow instead of their number, until they are full. */
    UNDECIDED_MAX = 2,
    FULL_UNDECIDED_MAX = 8,
    /* A shard is slow if its LOCK takes this many times as long as the quickest one of a joint. */
    SLOW_FACTOR = 16,
    SLOW_MS_MAX = 2000,
    /* A decision is overdue after this time, if its locks have taken much less. */
    OVERDUE_MS = 1000,
    OVERDUE_FACTOR = 8,
};

/* ---- The home ---- */

/* Shard 0 is never removed. Any other one stops being a home with its last slot. */
bool joint_can_decide(struct replica *replica, uint32_t shard)
{
    const struct catalog_shard *listed = &shards_catalog(replica)->shards[shard];
    return listed->exists && (shard == SHARD_FIRST || slot_set_count(&listed->slots) > 0) &&
           !calls_is_shard_down(replica, shard) && !calls_has_heard_of_stall(replica, shard);
}

static bool may_be_home(struct executor *executor, uint32_t shard)
{
    struct replica *replica = executor->replica;
    if (!joint_can_decide(replica, shard) || !shard_identity_is_at_level_5(replica, shard) ||
        executor_now_ms(executor) < executor->forwarder->shunned_ms[shard]) {
        return false;
    }
    return shard == shards_state(replica)->number ||
           (shards_silent_ms(replica, shard) <= SHARD_SILENT_MS_MAX &&
            remote_scripts_of_shard(executor, shard) == NULL);
}

/* A home whose disks hang still answers reads, and reports the stall only after request-timeout.
 * Each decision that is sent to it until then keeps its keys locked. The result has a bit for each
 * shard. */
static uint64_t find_overdue_homes(const struct executor *executor)
{
    const struct list *joints = &executor->forwarder->joints;
    const uint64_t now_ms = executor_now_ms(executor);
    uint64_t homes = 0;
    for (struct list *link = joints->next; link != joints; link = link->next) {
        const struct joint *joint = LIST_MEMBER(link, struct joint, link);
        if (now_ms - joint->begun_ms < OVERDUE_MS) {
            break; /* the oldest come first */
        }
        if (joint->phase == PHASE_DECIDE &&
            now_ms - joint->locked_ms >=
                max_u64(OVERDUE_MS, OVERDUE_FACTOR * (joint->locked_ms - joint->begun_ms))) {
            homes |= UINT64_C(1) << joint->home;
        }
    }
    return homes;
}

/* SHARD_NONE: no shard is healthy. */
static uint32_t choose_home(struct executor *executor)
{
    const uint64_t overdue = find_overdue_homes(executor);
    for (uint32_t shard = 0; shard < LIMIT_SHARDS; shard++) {
        if ((overdue >> shard & 1) == 0 && may_be_home(executor, shard)) {
            return shard;
        }
    }
    return SHARD_NONE;
}

static uint32_t home_of(const struct run *run, uint32_t chosen)
{
    const struct forward_tries *tries = &run->session->forwarding->tries;
    if (run->needs_own_home) {
        return run->shares[0]->shard;
    }
    if (tries->has_home && joint_can_decide(run->replica, tries->home)) {
        return tries->home;
    }
    return chosen == SHARD_NONE ? run->shares[0]->shard : chosen;
}

/* ---- The members ---- */

/* A joint has the latest deadline of its members, but the earliest limit. */
static bool are_near(const struct run *a, const struct run *b)
{
    const uint64_t a_ms = run_limit_ms(a);
    const uint64_t b_ms = run_limit_ms(b);
    return max_u64(a_ms, b_ms) - min_u64(a_ms, b_ms) <=
           replica_options(a->replica)->request_timeout_ms / 4;
}

bool joint_takes(const struct run *run)
{
    const struct forwarding *forwarding = run->session->forwarding;
    return run->form == RUN_SHARED ||
           (run->form == RUN_VALIDATED && run->is_pipeline && run->has_rounds &&
            !run_is_lent(run) && !forwarding->reads_much && !forwarding->tries.is_separate);
}

void joint_add_run(struct run *run)
{
    struct executor *executor = run->session->executor;
    run_enter(run, PHASE_JOINT);
    for (uint32_t i = 0; i < run->shares_count; i++) {
        run->merged.shards |= UINT64_C(1) << run->shares[i]->shard;
        run->merged.bytes += buf_size(&run->shares[i]->commands);
    }
    if (!run->session->forwarding->tries.is_separate) {
        list_push_back(run->form == RUN_SHARED ? &executor->forwarder->unmerged_runs
                                               : &executor->forwarder->unmerged_reads,
                       &run->link);
        return;
    }
    struct joint_member *member = mem_alloc(sizeof(*member));
    run->merged.home = home_of(run, choose_home(executor));
    *member = (struct joint_member){run, run->merged.shards};
    joint_start(executor, member, 1);
}

/* Runs that need a slow shard are merged and limited apart, so that they hold up no others. */
struct merging {
    uint64_t slow_shards;
    uint32_t undecided[2]; /* by whether they need one */
    uint32_t home;
};

static bool are_alike(const struct run *a, const struct run *b)
{
    return a->merged.home == b->merged.home && a->queues == b->queues && a->is_read == b->is_read &&
           are_near(a, b);
}

/* False: there is no such run, or the joint would not be full although it has to be. */
static bool start_joint(struct executor *executor, const struct merging *merging, bool is_slow)
{
    struct list *runs = &executor->forwarder->unmerged_runs;
    struct joint_member *members = NULL;
    uint32_t count = 0;
    uint32_t capacity = 0;
    uint32_t items_count = 0;
    size_t bytes = 0;
    bool is_full = false;
    for (struct list *link = runs->next; link != runs && !is_full; link = link->next) {
        struct run *run = LIST_MEMBER(link, struct run, link);
        run->merged.home = home_of(run, merging->home);
        if (((run->merged.shards & merging->slow_shards) != 0) != is_slow ||
            (count > 0 && !are_alike(run, members[0].run))) {
            continue;
        }
        items_count += run->items_count;
        bytes += run->merged.bytes;
        is_full = items_count >= RUN_COMMANDS_MAX || bytes >= RUN_BYTES_MAX;
        members = mem_grow(members, count, &capacity, sizeof(*members));
        members[count++] = (struct joint_member){run, run->merged.shards};
    }
    if (count == 0 || (!is_full && merging->undecided[is_slow] >= UNDECIDED_MAX)) {
        mem_free(members);
        return false;
    }
    for (uint32_t i = 0; i < count; i++) {
        list_remove(&members[i].run->link);
    }
    joint_start(executor, members, count);
    return true;
}

/* A joint that has waited long keeps no other from starting. */
static struct merging survey_joints(struct executor *executor)
{
    struct forwarder *forwarder = executor->forwarder;
    const uint64_t now_ms = executor_now_ms(executor);
    const uint64_t slow_ms =
        min_u64(max_u64(SLOW_FACTOR * forwarder->quickest_lock_ms, JOINT_SLOW_MS), SLOW_MS_MAX);
    struct merging merging = {.slow_shards =
                                  now_ms < forwarder->slow_until_ms ? forwarder->slow_shards : 0};
    for (struct list *link = forwarder->joints.next; link != &forwarder->joints;
         link = link->next) {
        const struct joint *joint = LIST_MEMBER(link, struct joint, link);
        if (joint->queues || (joint->phase != PHASE_LOCK && joint->phase != PHASE_DECIDE)) {
            continue;
        }
        const bool is_old = now_ms - joint->begun_ms >= slow_ms;
        bool is_slow = false;
        for (uint32_t i = 0; i < joint->shares_count; i++) {
            const uint64_t bit = UINT64_C(1) << joint->shares[i].shard;
            if (is_old && calls_answer(joint->shares[i].lock) == NULL) {
                forwarder->slow_shards = merging.slow_shards |= bit;
                forwarder->slow_until_ms = now_ms + SLOW_MS_MAX;
            }
            is_slow |= (merging.slow_shards & bit) != 0;
        }
        merging.undecided[is_slow] += !is_old;
    }
    return merging;
}

/* Reads take no locks, so any number may be under way. */
static void merge_reads(struct executor *executor)
{
    struct list *reads = &executor->forwarder->unmerged_reads;
    struct joint_member *members = NULL;
    uint32_t count = 0;
    uint32_t capacity = 0;
    size_t bytes = 0;
    while (bytes < RUN_BYTES_MAX / 4 && !list_is_empty(reads)) {
        struct run *run = LIST_MEMBER(reads->next, struct run, link);
        if (count > 0 && !are_near(run, members[0].run)) {
            break;
        }
        list_remove(&run->link);
        if (count == 0 && list_is_empty(reads)) {
            run_start(run);
            return;
        }
        bytes += run->merged.bytes;
        members = mem_grow(members, count, &capacity, sizeof(*members));
        members[count++] = (struct joint_member){run, run->merged.shards};
    }
    joint_start(executor, members, count);
}

void joint_merge_runs(struct executor *executor)
{
    while (!list_is_empty(&executor->forwarder->unmerged_reads)) {
        merge_reads(executor);
    }
    if (list_is_empty(&executor->forwarder->unmerged_runs)) {
        return;
    }
    struct merging merging = survey_joints(executor);
    merging.home = choose_home(executor);
    for (uint32_t i = 0; i < (merging.slow_shards == 0 ? 1 : 2); i++) {
        while (merging.undecided[i] < FULL_UNDECIDED_MAX &&
               start_joint(executor, &merging, i == 1)) {
            merging.undecided[i]++;
        }
    }
}
