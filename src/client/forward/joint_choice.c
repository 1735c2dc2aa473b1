/* joint_choice.c -- which runs share a joint, and which shard is its home: see forward_joint.h. */
#include "client/forward/forward_joint.h"

#include "base/mem.h"
#include "client/scripting/remote_scripts.h"
#include "replica/shard/shard_identity.h"

/* With more clients, the joints grow instead of their number. */
enum { UNDECIDED_MAX = 4 };

/* ---- The home ---- */

/* Shard 0 is never removed. Any other one stops being a home with its last slot. */
static bool may_be_home(struct executor *executor, uint32_t shard)
{
    struct replica *replica = executor->replica;
    const struct catalog_shard *listed = &shards_catalog(replica)->shards[shard];
    if (!listed->exists || (shard != SHARD_FIRST && slot_set_count(&listed->slots) == 0) ||
        !shard_identity_is_at_level_5(replica, shard) || calls_is_shard_down(replica, shard) ||
        executor_now_ms(executor) < executor->forwarder->shunned_ms[shard]) {
        return false;
    }
    return shard == shards_state(replica)->number ||
           (shards_silent_ms(replica, shard) <= SHARD_SILENT_MS_MAX &&
            remote_scripts_of_shard(executor, shard) == NULL);
}

/* SHARD_NONE: no shard is healthy. */
static uint32_t choose_home(struct executor *executor)
{
    for (uint32_t shard = 0; shard < LIMIT_SHARDS; shard++) {
        if (may_be_home(executor, shard)) {
            return shard;
        }
    }
    return SHARD_NONE;
}

static uint32_t home_of(const struct run *run, uint32_t chosen)
{
    const struct forward_tries *tries = &run->session->forwarding->tries;
    if (tries->has_home && shards_catalog(run->replica)->shards[tries->home].exists &&
        !calls_is_shard_down(run->replica, tries->home)) {
        return tries->home;
    }
    return chosen == SHARD_NONE ? run->shares[0]->shard : chosen;
}

/* ---- The members ---- */

static struct joint_member member_of(struct run *run)
{
    struct joint_member member = {.run = run};
    for (uint32_t i = 0; i < run->shares_count; i++) {
        member.shards |= UINT64_C(1) << run->shares[i]->shard;
    }
    return member;
}

static size_t bytes_of(const struct run *run)
{
    size_t bytes = 0;
    for (uint32_t i = 0; i < run->shares_count; i++) {
        bytes += buf_size(&run->shares[i]->commands);
    }
    return bytes;
}

void joint_add_run(struct run *run)
{
    struct executor *executor = run->session->executor;
    run->phase = PHASE_JOINT;
    if (!run->session->forwarding->tries.is_separate) {
        list_push_back(&executor->forwarder->unmerged_runs, &run->link);
        return;
    }
    struct joint_member *member = mem_alloc(sizeof(*member));
    run->home = home_of(run, choose_home(executor));
    *member = member_of(run);
    joint_start(executor, member, 1);
}

/* Runs that need a slow shard must not hold up the others. */
static void start_joint(struct executor *executor, uint32_t chosen, uint64_t slow_shards)
{
    struct list *runs = &executor->forwarder->unmerged_runs;
    struct joint_member *members = NULL;
    uint32_t count = 0;
    uint32_t capacity = 0;
    uint32_t items_count = 0;
    size_t bytes = 0;
    for (struct list *link = runs->next; link != runs;) {
        const struct joint_member member = member_of(LIST_MEMBER(link, struct run, link));
        link = link->next;
        member.run->home = home_of(member.run, chosen);
        if (count > 0 &&
            (member.run->is_read != members[0].run->is_read ||
             member.run->home != members[0].run->home ||
             member.run->queues != members[0].run->queues ||
             ((member.shards & slow_shards) == 0) != ((members[0].shards & slow_shards) == 0))) {
            continue;
        }
        items_count += member.run->items_count;
        bytes += bytes_of(member.run);
        if (count > 0 && (items_count > RUN_COMMANDS_MAX || bytes > RUN_BYTES_MAX)) {
            break;
        }
        list_remove(&member.run->link);
        members = mem_grow(members, count, &capacity, sizeof(*members));
        members[count++] = member;
    }
    joint_start(executor, members, count);
}

void joint_merge_runs(struct executor *executor)
{
    struct forwarder *forwarder = executor->forwarder;
    uint64_t slow_shards = 0;
    uint32_t undecided = 0;
    if (list_is_empty(&forwarder->unmerged_runs)) {
        return;
    }
    for (struct list *link = forwarder->joints.next; link != &forwarder->joints;
         link = link->next) {
        const struct joint *joint = LIST_MEMBER(link, struct joint, link);
        const bool is_slow = executor_now_ms(executor) - joint->begun_ms >= JOINT_SLOW_MS;
        undecided += !is_slow && !joint->queues && joint->phase != PHASE_FINISH;
        for (uint32_t i = 0; is_slow && i < joint->shares_count; i++) {
            const struct open_call *lock = joint->shares[i].lock;
            slow_shards |= (uint64_t)(lock != NULL && calls_answer(lock) == NULL)
                           << joint->shares[i].shard;
        }
    }
    const uint32_t chosen = undecided < UNDECIDED_MAX ? choose_home(executor) : SHARD_NONE;
    for (; undecided < UNDECIDED_MAX && !list_is_empty(&forwarder->unmerged_runs); undecided++) {
        start_joint(executor, chosen, slow_shards);
    }
}
