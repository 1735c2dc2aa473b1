/* give_up.c -- no request waits longer than the limit: it is answered with the truth instead.
 *
 * A write that never left this node, or a read, was provably not done: CLUSTERDOWN, which clients
 * may retry. A write that was sent may yet be applied: UNKNOWN, and its batch stays on the list,
 * because those behind it need its sequence to be filled.
 */
#include "replica/write/give_up.h"

#include "base/logger.h"
#include "base/min_max.h"
#include "replica/apply/work.h"
#include "replica/replica_internal.h"
#include "replica/resources/disk_stall.h"
#include "replica/time/write_time.h"
#include "replica/write/batch_requeue.h"
#include "replica/write/fair_share.h"
#include "replica/write/forward.h"
#include "script/script.h"

enum { TELL_AGAIN_MS = 60000, PAUSED_LOOK_MS = 20, STALLED_ROUND_MS = 2 };

static void give_up_batch(struct replica *replica, struct batch *batch,
                          enum audience_outcome outcome)
{
    replica->audience.give_up(replica->audience.context, batch->waiters, batch->commands_count,
                              outcome);
    for (uint32_t i = 0; i < batch->commands_count; i++) {
        batch->waiters[i].client = NULL;
    }
    batch->is_given_up = true;
}

void give_up_all(struct replica *replica)
{
    struct batches *batches = &replica->batches;
    batches_close_open(batches);
    for (struct list *link = batches->sent.next; link != &batches->sent; link = link->next) {
        give_up_batch(replica, LIST_MEMBER(link, struct batch, link), AUDIENCE_LEAVES);
    }
    for (struct list *link = batches->queued.next; link != &batches->queued; link = link->next) {
        give_up_batch(replica, LIST_MEMBER(link, struct batch, link), AUDIENCE_LEAVES);
    }
}

void give_up_covered(struct replica *replica, uint64_t sequence)
{
    uint64_t last = fair_share_last_applied(replica, sequence);
    struct batch *batch;
    while ((batch = batches_first_sent(&replica->batches)) != NULL && batch->sequence <= last) {
        give_up_batch(replica, batch, AUDIENCE_REPLY_LOST);
        batch->is_applied = true;
        batches_remove(&replica->batches, batch);
        forward_applied(replica);
    }
    fair_share_follow_snapshot(replica, sequence);
}

void give_up_sent(struct replica *replica)
{
    for (struct batch *batch = batches_first_sent(&replica->batches); batch != NULL;
         batch = batches_next_sent(&replica->batches, batch)) {
        if (!batch->is_given_up) {
            give_up_batch(replica, batch, AUDIENCE_REPLY_LOST);
        }
    }
}

void give_up_paused_work(struct replica *replica)
{
    struct batch *running = batches_first_sent(&replica->batches);
    if (replica_is_paused(replica) && replica->work->client != NULL && running != NULL) {
        give_up_batch(replica, running, AUDIENCE_REPLY_LOST);
    }
    work_give_up(replica);
}

void give_up_held(struct replica *replica)
{
    give_up_sent(replica);
    struct batch *batch;
    while ((batch = batches_first_unsent(&replica->batches)) != NULL) {
        give_up_batch(replica, batch, AUDIENCE_REPLY_LOST);
        batches_remove(&replica->batches, batch);
    }
}

/* When a batch times out. The timeout restarts whenever a backlog makes progress, because the write
 * window cannot prevent a backlog if a disk suddenly slows down. */
static uint64_t deadline_of(const struct replica *replica, const struct batch *batch)
{
    return max_u64(batch->opened_ms, replica->batches.backlog_ms) +
           replica->options.request_timeout_ms +
           write_time_find_extra_ms(replica, batch->bytes_up_to);
}

static bool is_overdue(const struct replica *replica, const struct batch *batch)
{
    return replica->now_ms >= deadline_of(replica, batch);
}

/* Clients are refused for want of a leader: says in the log what to do, once a minute. */
static void tell_of_refusals(struct replica *replica)
{
    uint64_t told_ms = replica->refusals_told_ms;
    if (replica->status.leader != RAFT_ID_NONE ||
        (told_ms != 0 && replica->now_ms < told_ms + TELL_AGAIN_MS)) {
        return;
    }
    replica->refusals_told_ms = replica->now_ms;
    const struct raft_configuration *configuration = replica_configuration(replica);
    struct buf names = {0};
    uint32_t voters = 0;
    for (uint32_t i = 0; i < configuration->members_count; i++) {
        const struct raft_member *member = &configuration->members[i];
        if (member->role == RAFT_VOTER) {
            buf_append_format(&names, "%s%s (%s)", voters == 0 ? "" : ", ",
                              replica_node_name(replica, member->id), member->raft_address);
            voters++;
        }
    }
    buf_append_byte(&names, '\0');
    logger_log(LOGGER_WARNING,
               "there is no leader, so clients are refused: %u of the %u voters must be up and "
               "able to reach each other; start the nodes that are down, or see 'quorumctl "
               "recover' if a majority is permanently lost: %s",
               voters / 2 + 1, voters, (const char *)buf_slice(&names).bytes);
    buf_deinit(&names);
}

static void give_up_all_but(struct replica *replica, struct batch *batch, const void *spared)
{
    for (uint32_t i = 0; i < batch->commands_count; i++) {
        struct waiter *waiter = &batch->waiters[i];
        if (waiter->client != NULL && waiter->client != spared) {
            replica->audience.give_up(replica->audience.context, waiter, 1, AUDIENCE_UNKNOWN);
            waiter->client = NULL;
        }
    }
}

/* spared: a client whose requests wait for its own long command, or NULL. */
static void give_up_batches(struct replica *replica, const void *spared)
{
    for (struct batch *batch = batches_first_sent(&replica->batches); batch != NULL;
         batch = batches_next_sent(&replica->batches, batch)) {
        if (batch->is_given_up || !is_overdue(replica, batch)) {
            continue;
        }
        if (spared == NULL) {
            give_up_batch(replica, batch, AUDIENCE_UNKNOWN);
        } else {
            give_up_all_but(replica, batch, spared);
        }
    }
    if (spared != NULL) {
        batches_postpone(&replica->batches, spared, 0);
    }
    /* It may be behind queued ones that are never dropped. */
    const struct batch *open = replica->batches.open;
    if (open != NULL && is_overdue(replica, open)) {
        batches_close_open(&replica->batches);
    }
    struct batch *batch = batches_first_unsent(&replica->batches);
    while (batch != NULL) {
        struct batch *next = batches_next_unsent(&replica->batches, batch);
        bool is_spared = spared != NULL && batch->waiters[0].client == spared;
        if (is_spared || !(batch->is_given_up || is_overdue(replica, batch))) {
            if (replica->batches.postponed_count == 0) {
                return;
            }
        } else if (batch->is_owed) {
            give_up_batch(replica, batch, AUDIENCE_UNKNOWN);
        } else {
            give_up_batch(replica, batch, AUDIENCE_NOT_DONE);
            batches_remove(&replica->batches, batch);
            tell_of_refusals(replica);
        }
        batch = next;
    }
}

/* It is never 0, because some callers open the next round as soon as one has failed. */
static uint64_t round_timeout_ms(const struct replica *replica)
{
    return disk_stall_effect(replica) == STALL_ALL ? STALLED_ROUND_MS
                                                   : replica->options.request_timeout_ms;
}

static void give_up_reads(struct replica *replica)
{
    if (replica->now_ms < round_timeout_ms(replica)) {
        return;
    }
    uint64_t opened_ms = replica->now_ms - round_timeout_ms(replica);
    struct read_round *round;
    while ((round = read_rounds_take_overdue(&replica->rounds, opened_ms)) != NULL) {
        read_rounds_recycle(&replica->rounds, round);
        tell_of_refusals(replica);
    }
}

/* The client of the command that runs, unless its script has waited too long for the log. */
static const void *find_spared(const struct replica *replica)
{
    const struct batch *running = batches_first_sent(&replica->batches);
    uint64_t own_ms = fair_share_own_ms(script_engine_steps(replica->scripts));
    bool is_late = running != NULL && replica_waits_for_log(replica) &&
                   replica->now_ms >= deadline_of(replica, running) + own_ms;
    return is_late ? NULL : replica->work->client;
}

void give_up_overdue(struct replica *replica)
{
    if (replica->now_ms < give_up_deadline_ms(replica)) {
        return;
    }
    bool is_working = replica_is_paused(replica) && !replica_is_cut_off(replica);
    give_up_batches(replica, is_working ? find_spared(replica) : NULL);
    if (is_working) {
        replica->give_up_again_ms = replica->now_ms + PAUSED_LOOK_MS; /* the audience fails reads */
    } else {
        give_up_reads(replica);
    }
}

/* Lowers *oldest_ms to the batch's deadline. Returns whether a later batch can have an earlier one.
 */
static bool note_deadline(const struct replica *replica, const struct batch *batch,
                          uint64_t *oldest_ms)
{
    if (batch->is_given_up) {
        return true;
    }
    uint64_t deadline_ms = deadline_of(replica, batch);
    *oldest_ms = deadline_ms < *oldest_ms ? deadline_ms : *oldest_ms;
    return replica->batches.postponed_count > 0;
}

uint64_t give_up_deadline_ms(const struct replica *replica)
{
    const struct batches *batches = &replica->batches;
    uint64_t oldest_ms = UINT64_MAX;
    const struct batch *batch = batches_first_sent(batches);
    while (batch != NULL && note_deadline(replica, batch, &oldest_ms)) {
        batch = batches_next_sent(batches, batch);
    }
    batch = batches_peek_unsent(batches);
    while (batch != NULL && note_deadline(replica, batch, &oldest_ms) && batch != batches->open) {
        const struct batch *next = batches_next_unsent(batches, batch);
        batch = next == NULL ? batches->open : next;
    }
    uint64_t round_ms = read_rounds_oldest_ms(&replica->rounds);
    if (round_ms != 0 && round_ms + round_timeout_ms(replica) < oldest_ms) {
        oldest_ms = round_ms + round_timeout_ms(replica);
    }
    return oldest_ms > replica->give_up_again_ms ? oldest_ms : replica->give_up_again_ms;
}
