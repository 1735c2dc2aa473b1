/* run_group.c -- scripts, pops and moves of several clients share one lent run (run_lend.h).
 *
 * Scripts that use the same key would otherwise lock it one after the other, for three commits or
 * more each. A run that finds a host for one of its keys waits as its guest. Just before the host's
 * first pass, the guests become members: their commands follow the host's in every pass, each with
 * its own user, protocol and budget, and commit with them. Guests that come later begin again when
 * the host ends, and the first of them is the next host. A guest that has waited for
 * request-timeout without progress is refused, because running a backlog one by one would make it
 * grow.
 *
 * Members are never answered with the host's refusal. They begin again, and if one of them may be
 * the cause, they do so in groups of half the size. A member that needs no lent values has a small
 * budget. If it exceeds that, it runs alone on its shards, and the group is not halved.
 */
#include "client/forward/run_lend.h"

#include "base/hash.h"
#include "base/level.h"
#include "client/forward/run_pop.h"
#include "client/pubsub/tracking.h"
#include "wire/reply_reader.h"

enum {
    /* A host that takes longer may be waiting for a key or a shard that its guests do not need. */
    GUEST_MS_MAX = 1000,
    GROUP_ITEMS_MAX = 256,
};

static struct forwarder *forwarder_of(const struct run *run)
{
    return run->session->executor->forwarder;
}

static const struct forward_item *oldest_item(const struct run *run)
{
    return forward_item_at(run->session->forwarding, 0);
}

/* A decision has one number. NOLOOP needs effects that name the client of each change. */
static bool may_be_grouped(const struct run *run)
{
    const struct forwarding *forwarding = run->session->forwarding;
    const struct forward_tries *tries = &forwarding->tries;
    const bool needs_wider =
        tries->has_reach && (tries->locks_all || buf_size(&forwarding->slots) > 0);
    return (run->is_pipeline || run_is_pop(run) ||
            command_runs_script(oldest_item(run)->command)) &&
           run->has_rounds && !run->has_number && !oldest_item(run)->is_own && !needs_wider &&
           !tries->has_searched && forwarding->done_count == 0 &&
           (!run->session->tracking->is_no_loop ||
            shards_are_at_level(run->replica, LEVEL_WHOLE_TRANSACTIONS));
}

/* ---- Hosts ---- */

static size_t find_cell(uint32_t claim)
{
    return hash_mix(0, claim) % FORWARD_HOSTS;
}

static struct run **find_place(const struct run *run, uint32_t claim)
{
    return &forwarder_of(run)->hosts[find_cell(claim)];
}

/* Notes the first claims of each shard, which are those of the declared keys. */
static void collect_claims(struct run *run)
{
    struct run_group *group = &run->lent.group;
    group->claims_count = 0;
    for (size_t at = 0; at < (size_t)GROUP_CLAIMS_MAX * CLAIM_BYTES; at += CLAIM_BYTES) {
        for (uint32_t i = 0; i < run->shares_count && group->claims_count < GROUP_CLAIMS_MAX; i++) {
            const struct slice claims = buf_slice(&run->shares[i]->claims);
            if (at < claims.size) {
                group->claims[group->claims_count++] = bytes_read_u32(claims.bytes + at);
            }
        }
    }
}

static bool has_claim(const struct run *run, uint32_t claim)
{
    for (uint32_t i = 0; i < run->lent.group.claims_count; i++) {
        if (run->lent.group.claims[i] == claim) {
            return true;
        }
    }
    return false;
}

struct run *run_group_host_of(const struct forwarder *forwarder, uint32_t claim)
{
    struct run *host = forwarder->hosts[find_cell(claim)];
    return host != NULL && has_claim(host, claim) ? host : NULL;
}

const struct run *run_group_first_host(const struct run *run, struct slice claims)
{
    const struct run *host = NULL;
    for (size_t at = 0; at < claims.size && host == NULL; at += CLAIM_BYTES) {
        host = run_group_host_of(forwarder_of(run), bytes_read_u32(claims.bytes + at));
    }
    return host;
}

static uint64_t find_wait_ms(const struct run *guest)
{
    return min_u64(GUEST_MS_MAX, replica_options(guest->replica)->request_timeout_ms / 4);
}

bool run_group_find_host(struct run *run)
{
    struct run_group *group = &run->lent.group;
    if (!may_be_grouped(run) || run_tries(run)->group_max == 1 || run_tries(run)->must_host) {
        return false;
    }
    collect_claims(run);
    for (uint32_t i = 0; i < group->claims_count && group->host == NULL; i++) {
        struct run *host = run_group_host_of(forwarder_of(run), group->claims[i]);
        /* A host that does not queue would be refused by the lock that this run has met. One
         * with fewer restarts would have to find the same keys again. */
        if (host != NULL && run_tries(host)->restarts >= run_tries(run)->restarts &&
            (!run->queues || host->queues || host->phase != PHASE_LOCK)) {
            group->host = host;
        }
    }
    if (group->host != NULL) {
        run->form = RUN_LOCKED;
        run->queues = false;
    }
    return group->host != NULL;
}

void run_group_start(struct run *run)
{
    struct run_group *group = &run->lent.group;
    group->since_ms = replica_now_ms(run->replica);
    if (group->host != NULL) {
        run_enter(run, PHASE_GUEST);
        list_push_back(&group->host->lent.group.guests, &run->link);
        forward_delay(run->session, find_wait_ms(run));
        return;
    }
    group->claims_count = 0;
    if (!run->is_read && may_be_grouped(run)) {
        collect_claims(run);
        for (uint32_t i = 0; i < group->claims_count; i++) {
            *find_place(run, group->claims[i]) = run;
        }
    }
    run_start(run);
}

/* ---- Guests ---- */

static void release(struct run *guest)
{
    run_enter(guest, PHASE_OVER);
    forward_unschedule(guest->session);
    list_remove(&guest->link);
    list_push_back(&forwarder_of(guest)->ended_runs, &guest->link);
}

static uint32_t find_awaited_shard(const struct run *host)
{
    for (uint32_t i = 0; i < host->shares_count; i++) {
        if (host->shares[i]->first != NULL && calls_answer(host->shares[i]->first) == NULL) {
            return host->shares[i]->shard;
        }
    }
    return host->refusal == CALL_DONE ? host->shares[0]->shard : host->refusing_shard;
}

static void excuse_wait(struct run *guest)
{
    run_excuse(guest, replica_now_ms(guest->replica) - guest->lent.group.since_ms);
    guest->lent.group.since_ms = replica_now_ms(guest->replica);
}

/* False: the host may only be slow because of the load on the shard that it waits for. */
static bool seems_stuck(const struct run *guest, uint32_t shard)
{
    const struct run *host = guest->lent.group.host;
    if (host->refusal != CALL_DONE) {
        return !run_has_met_young_lock(host);
    }
    return calls_is_shard_down(guest->replica, shard) ||
           calls_is_shard_stalled(guest->replica, shard) ||
           (host->phase == PHASE_LOCK && host->queues && run_tries(guest)->excused_ms == 0);
}

/* As for a LOCK, request-timeout does not run while the transactions ahead are committing. */
static void refuse_if_late(struct run *guest)
{
    const struct run *host = guest->lent.group.host;
    const uint32_t shard = find_awaited_shard(host);
    const uint64_t now_ms = replica_now_ms(guest->replica);
    const struct call_answer *decision = calls_answer(host->decision);
    if (decision != NULL && decision->outcome == CALL_DONE) {
        forward_restart_timeout(guest->session->forwarding, now_ms);
    } else if (calls_are_locks_advancing(guest->replica, shard)) {
        excuse_wait(guest);
    }
    if (run_tries(guest)->count > 1 &&
        now_ms >= (seems_stuck(guest, shard) ? run_deadline_ms(guest) : run_limit_ms(guest))) {
        run_refuse(guest, CALL_LOCKED, shard);
    }
}

/* It takes no more guests, and those that wait begin again. */
static void close_host(struct run *host)
{
    struct run_group *group = &host->lent.group;
    for (uint32_t i = 0; i < group->claims_count; i++) {
        struct run **place = find_place(host, group->claims[i]);
        *place = *place == host ? NULL : *place;
    }
    while (!list_is_empty(&group->guests)) {
        struct run *guest = LIST_MEMBER(group->guests.next, struct run, link);
        refuse_if_late(guest);
        release(guest);
    }
}

void run_group_stop_waiting(struct run *guest)
{
    /* A further host would only lengthen a queue for the locks that is moving. */
    if (calls_are_locks_advancing(guest->replica, find_awaited_shard(guest->lent.group.host))) {
        excuse_wait(guest);
        if (guest->is_pipeline && !guest->lent.has_spanning && run_is_pop(guest->lent.group.host)) {
            list_remove(&guest->link); /* With its own lock, a push overtakes the queued locks. */
            run_enter(guest, PHASE_OVER);
        } else {
            forward_delay(guest->session, find_wait_ms(guest));
        }
        return;
    }
    list_remove(&guest->link);
    run_enter(guest, PHASE_OVER);
    refuse_if_late(guest);
    close_host(guest->lent.group.host);
}

/* ---- Shards that refuse writes ---- */

static bool names_shard(const struct run *run, uint32_t shard)
{
    return !run->is_pipeline && (run->lent.named_shards >> shard & 1) != 0;
}

/* The flags by which a shard admits a LOCK. The run must have a share there. */
static uint32_t find_demands(const struct run *run, uint32_t shard)
{
    return run->shares[run->positions[shard] - 1]->command_flags &
           (COMMAND_FLAG_WRITE | COMMAND_FLAG_DENYOOM);
}

/* A pass applies the restrictions of all its shards to each script, so the run must need them. */
bool run_group_vouches_for(const struct run *host, const struct run *run)
{
    for (uint32_t i = 0; i < host->shares_count; i++) {
        const uint32_t shard = host->shares[i]->shard;
        if (lend_restrictions(host->lent.scratch, shard) == 0) {
            continue;
        }
        if (names_shard(run, shard) ? (find_demands(run, shard) & ~find_demands(host, shard)) != 0
                                    : !run_is_pop(run)) {
            return false;
        }
    }
    return true;
}

static bool refuses_by_demands(const struct call_answer *answer)
{
    return answer != NULL && answer->outcome == CALL_REFUSED &&
           (reply_is_error(answer->replies, "OOM command") ||
            reply_is_error(answer->replies, "DISKFULL") ||
            reply_is_error(answer->replies, "NOREPLICAS"));
}

/* A guest that began after the LOCK may know that the shard has recovered, so it tries itself. A
 * pop from several keys may not need that shard. */
void run_group_share_refusal(struct run *host)
{
    const struct list *guests = &host->lent.group.guests;
    for (uint32_t i = 0; i < host->shares_count; i++) {
        const struct share *share = host->shares[i];
        for (struct list *link = guests->next;
             link != guests && refuses_by_demands(share->answer);) {
            struct run *guest = LIST_MEMBER(link, struct run, link);
            link = link->next;
            if (run_tries(guest)->since_ms < host->lent.group.since_ms &&
                !run_tries(guest)->has_guessed_shard && names_shard(guest, share->shard) &&
                find_demands(guest, share->shard) == find_demands(host, share->shard)) {
                run_end_by(guest, share->answer, share->shard);
                release(guest);
            }
        }
    }
}

/* ---- Members ---- */

static uint32_t find_size_max(const struct run *run)
{
    return run_tries(run)->group_max == 0 ? UINT32_MAX : run_tries(run)->group_max;
}

/* The group has to end within the time of each member. */
static void admit(struct run *host, struct run *guest)
{
    uint64_t deadline_ms = run_deadline_ms(guest);
    const uint64_t grace_ms = run_begin_try(guest->replica, run_limit_ms(guest), &deadline_ms);
    host->deadline_ms = min_u64(host->deadline_ms, deadline_ms);
    host->grace_ms = min_u64(host->grace_ms, grace_ms);
    forward_unschedule(guest->session);
    list_remove(&guest->link);
    list_push_back(&host->lent.group.members, &guest->link);
    guest->lent.group.host = host;
    host->lent.group.members_count++;
    run_tries(host)->has_guessed_shard = true; /* its reach gets the members' keys too */
}

static bool suits(const struct run *host, const struct run *guest)
{
    return host->items_count + guest->items_count <= GROUP_ITEMS_MAX &&
           oldest_item(guest)->is_no_touch == oldest_item(host)->is_no_touch &&
           run_group_vouches_for(host, guest);
}

static bool holds_claim(const struct share *share, uint32_t claim)
{
    const struct slice claims = buf_slice(&share->claims);
    bool holds = (share->flags & CALL_CLAIMS_ALL) != 0;
    for (size_t at = 0; at < claims.size && !holds; at += CLAIM_BYTES) {
        holds = bytes_read_u32(claims.bytes + at) == claim;
    }
    return holds;
}

/* A lock that is extended cannot queue. If each try had new members with further contended keys,
 * none would commit. A pipeline has many keys, so a host that has queued for long does not risk its
 * first try for one either. Scripts are worth that risk, because they depend on groups. */
static bool risks_restart(const struct run *host, const struct run *guest)
{
    const struct run_group *wanted = &guest->lent.group;
    const uint64_t waited_ms = replica_now_ms(host->replica) - host->lent.group.since_ms;
    const bool has_queued_long = host->queues && waited_ms >= find_wait_ms(host);
    const bool is_careful =
        run_tries(host)->restarts > 0 || (has_queued_long && guest->items_count > 1 &&
                                          !command_runs_script(oldest_item(guest)->command));
    for (uint32_t i = 0; is_careful && i < wanted->claims_count; i++) {
        const uint32_t shard = calls_find_owner(host->replica, claim_slot(wanted->claims[i]));
        if (shard >= LIMIT_SHARDS || host->positions[shard] == 0 ||
            !holds_claim(host->shares[host->positions[shard] - 1], wanted->claims[i])) {
            return true;
        }
    }
    return false;
}

struct admission {
    struct run *host;
    uint32_t size_max;
    uint32_t items_count;
    bool has_successor;
};

static void consider(struct admission *admission, struct run *guest)
{
    struct run *host = admission->host;
    const uint32_t size_max = (uint32_t)min_u64(admission->size_max, find_size_max(guest));
    if (!suits(host, guest)) {
        /* A client with a long pipeline could be every next host, so one such guest replaces it. */
        run_tries(guest)->must_host |= !admission->has_successor;
        admission->has_successor = true;
    } else if (host->lent.group.members_count + 2 <= size_max &&
               admission->items_count + guest->items_count <= GROUP_ITEMS_MAX &&
               guest->definitions.version == host->definitions.version &&
               !risks_restart(host, guest)) {
        admission->size_max = size_max;
        admission->items_count += guest->items_count;
        admit(host, guest);
    }
}

/* A host that has waited long has lost its guests to a later host, which queues after it. It takes
 * them back, or else no host would have members while the wait for the locks stays that long. */
void run_group_admit(struct run *host)
{
    const struct run_group *group = &host->lent.group;
    struct admission admission = {host, find_size_max(host), host->items_count, false};
    for (uint32_t i = 0; i <= group->claims_count; i++) {
        const struct run *from =
            i == 0 ? host : run_group_host_of(forwarder_of(host), group->claims[i - 1]);
        if (from == NULL || (i > 0 && from == host)) {
            continue;
        }
        const struct list *guests = &from->lent.group.guests;
        for (struct list *link = guests->next; link != guests;) {
            struct run *guest = LIST_MEMBER(link, struct run, link);
            link = link->next;
            if (i == 0 || has_claim(guest, group->claims[i - 1])) {
                consider(&admission, guest);
            }
        }
    }
}

struct run *run_group_next(const struct run *host, const struct run *run)
{
    const struct list *members = &host->lent.group.members;
    struct list *next = run == host ? members->next : run->link.next;
    return next == members ? NULL : LIST_MEMBER(next, struct run, link);
}

void run_group_halve(struct run *host)
{
    for (struct run *run = host; run != NULL; run = run_group_next(host, run)) {
        run_tries(run)->group_max = (host->lent.group.members_count + 1) / 2;
    }
}

/* Tracking compares the index of a read with those of changes. Later members may have changed a key
 * in the same entry, so no member has seen more of the log than its host. */
static void copy_index(struct run *member, const struct run *host, const struct share *from)
{
    struct share *share = run_share(member, from->shard);
    share->part = (struct call_answer){
        .index = run_is_logged(member) ? from->answer->index : run_shown_index(host, from->answer)};
    share->answer = &share->part;
}

static void complete(struct run *member, const struct run *host)
{
    member->token = host->token;
    member->queues = host->queues; /* Its write window discounts that wait. */
    for (uint32_t i = 0; i < host->shares_count; i++) {
        run_note_write(member, host->shares[i]);
        copy_index(member, host, host->shares[i]);
    }
    if (member->is_pipeline) {
        run_lend_keep_replies(member);
        run_end_pipeline(member);
    } else {
        run_end_item(member, REQUEST_RAN);
    }
    forward_item_at(member->session->forwarding, 0)->spread.shards = host->shares_count;
    forwarder_of(host)->figures.grouped_commits++;
}

/* The decision alone says whether the members have taken effect. */
static void end_member(struct run *member, const struct run *host)
{
    const struct call_answer *answer = calls_answer(host->decision);
    const enum call_outcome outcome = answer == NULL ? CALL_UNSENT : answer->outcome;
    if (member->lent.passed_count > 0 && outcome == CALL_DONE && host->awaited == 0) {
        complete(member, host);
    } else if (member->lent.passed_count > 0 &&
               (outcome == CALL_DONE || outcome == CALL_UNKNOWN || outcome == CALL_LOST)) {
        /* The reply and the decision tell a blocking pop what to put back: forward_late_reply. */
        buf_clear(&member->trace);
        member->origin = host->origin;
        member->decision = calls_share(host->decision);
        run_end_by(member, &(struct call_answer){.outcome = CALL_UNKNOWN}, host->shares[0]->shard);
    } else {
        run_lend_discard_pass(member);
        if (host->refusal != CALL_DONE || outcome == CALL_DONE) {
            refuse_if_late(member);
        }
    }
    release(member);
}

void run_group_end(struct run *host)
{
    for (struct run *member; (member = run_group_next(host, host)) != NULL;) {
        end_member(member, host);
    }
    close_host(host);
}
