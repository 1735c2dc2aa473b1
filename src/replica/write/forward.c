/* forward.c -- the follower's side of a turn: its clients' batches go to the leader, in order.
 *
 * A batch that was sent may be lost with its link, refused, or appended by a leader that did not
 * last. Whenever one of these may have happened, every unanswered batch is sent again under its old
 * sequence; apply passes over what it has already.
 */
#include "replica/write/forward.h"

#include "base/level.h"
#include "replica/replica_internal.h"
#include "replica/settings/settings.h"
#include "replica/time/round_trips.h"

enum {
    /* After a refusal: the leader is changing or full, so not at once; and each time that brings
     * no progress twice as late, or a leader with a slow disk would be flooded. */
    RESEND_REFUSED_MS = 20,
    RESEND_REFUSED_MS_MAX = 640,
    /* Without any news of a sent batch: the frame was lost in a way nobody noticed. */
    RESEND_SILENT_MS = 1000,
    /* And so much later for what is large: sent again while it is still on its way or written to
     * disks, it would only be later. */
    RESEND_BYTES_A_MS = 4096,
    RESEND_LARGE_MS_MAX = 1000,
    /* One large command takes as much memory again on all nodes, so it gets the time that it took
     * at worst, with four times the work that the processors could do. */
    RESEND_SINGLE_BYTES_A_MS = 16 * 1024,
    /* With BURST_BATCHES in flight, further ones are spread over the round trip to the leader. The
     * window would otherwise run out early in each round trip, and later writes would wait. A batch
     * is in flight for up to two round trips. */
    BURST_BATCHES = 8,
    BATCHES_PER_TRIP = LIMIT_BATCHES_IN_FLIGHT * 3 / 8,
};

static uint64_t silent_at_ms(const struct replica *replica)
{
    const struct batch *first = batches_first_sent(&replica->batches);
    uint64_t large_ms = replica->batches.bytes / RESEND_BYTES_A_MS;
    large_ms = large_ms < RESEND_LARGE_MS_MAX ? large_ms : RESEND_LARGE_MS_MAX;
    uint64_t single_ms = first == NULL ? 0 : buf_size(&first->commands) / RESEND_SINGLE_BYTES_A_MS;
    large_ms = large_ms > single_ms ? large_ms : single_ms;
    return replica->sent_at_ms + RESEND_SILENT_MS + round_trips_allowance_ms(replica) + large_ms;
}

void forward_resend_at(struct replica *replica, uint64_t at_ms)
{
    if (batches_first_sent(&replica->batches) == NULL) {
        return;
    }
    replica->resend_from = 0;
    if (replica->resend_at_ms == 0 || at_ms < replica->resend_at_ms) {
        replica->resend_at_ms = at_ms == 0 ? 1 : at_ms;
    }
}

void forward_leader_changed(struct replica *replica)
{
    const struct raft_status *status = &replica->status;
    bool is_same = replica->sent_to == status->leader && replica->sent_term == status->term;
    if (status->leader != RAFT_ID_NONE && !is_same) {
        replica->refused_wait_ms = RESEND_REFUSED_MS;
        forward_resend_at(replica, replica->now_ms);
    }
}

void forward_refused(struct replica *replica, uint64_t from,
                     const struct peer_forward_refused *refused)
{
    if (refused->incarnation == replica->incarnation && from == replica->status.leader) {
        forward_resend_at(replica, replica->now_ms + replica->refused_wait_ms);
    }
}

void forward_applied(struct replica *replica)
{
    replica->refused_wait_ms = RESEND_REFUSED_MS;
    if (replica->resend_at_ms > replica->now_ms + RESEND_REFUSED_MS) {
        forward_resend_at(replica, replica->now_ms + RESEND_REFUSED_MS);
    }
}

struct batch_header forward_header(const struct replica *replica, const struct batch *batch,
                                   uint64_t sequence)
{
    return (struct batch_header){.origin = replica->self,
                                 .incarnation = replica->incarnation,
                                 .sequence = sequence,
                                 .commands_count = batch->commands_count,
                                 .commands_bytes = (uint32_t)buf_size(&batch->commands)};
}

/* A leader of an earlier version would reject a mark. A follower that lags may not have applied the
 * level that its leader has. */
static uint64_t mark_for_leader(const struct replica *replica)
{
    const bool is_understood = keyspace_level(replica->keyspace) >= LEVEL_ARCHIVE ||
                               settings_level_of(replica, replica->status.leader) >= LEVEL_ARCHIVE;
    return is_understood ? replica->highest_mark : 0;
}

static void send_batch(struct replica *replica, const struct batch *batch)
{
    struct peer_message message = {
        .type = PEER_MESSAGE_FORWARD, .from = replica->self, .to = replica->status.leader};
    message.forward.header = forward_header(replica, batch, batch->sequence);
    message.forward.commands = buf_slice(&batch->commands);
    message.forward.mark = mark_for_leader(replica);
    outbox_add_message(&replica->outbox, &message);
    replica->sent_at_ms = replica->now_ms;
    replica->sent_to = replica->status.leader;
    replica->sent_term = replica->status.term;
}

static void send_again(struct replica *replica)
{
    if (replica->resend_at_ms == 0 && batches_first_sent(&replica->batches) != NULL &&
        replica->now_ms >= silent_at_ms(replica)) {
        replica->resend_at_ms = replica->now_ms;
    }
    if (replica->resend_at_ms == 0 || replica->now_ms < replica->resend_at_ms) {
        return;
    }
    replica->resend_at_ms = 0;
    if (replica->refused_wait_ms < RESEND_REFUSED_MS_MAX) {
        replica->refused_wait_ms *= 2;
    }
    for (struct batch *batch = batches_first_sent(&replica->batches); batch != NULL;
         batch = batches_next_sent(&replica->batches, batch)) {
        send_batch(replica, batch);
    }
}

/* How much longer the open batch gathers commands. Full batches never wait. */
static uint64_t gathering_us(const struct replica *replica)
{
    const struct batches *batches = &replica->batches;
    if (batches->sent_count < BURST_BATCHES || batches->open == NULL ||
        !list_is_empty(&batches->queued)) {
        return 0;
    }
    uint64_t trip_us = round_trips_estimate_us(replica, replica->status.leader);
    uint64_t until_us = replica->forwarded_us + trip_us / BATCHES_PER_TRIP;
    return trip_us >= NEAR_ROUND_TRIP_US && until_us > batches->now_us ? until_us - batches->now_us
                                                                       : 0;
}

void forward_batches(struct replica *replica)
{
    uint64_t leader = replica->status.leader;
    if (leader == RAFT_ID_NONE || leader == replica->self) {
        return;
    }
    send_again(replica);
    while (replica->batches.sent_count < replica->batches.window && gathering_us(replica) == 0) {
        struct batch *batch = batches_first_unsent(&replica->batches);
        if (batch == NULL) {
            return;
        }
        batches_mark_sent(&replica->batches, batch);
        replica->forwarded_us = replica->batches.now_us;
        send_batch(replica, batch);
    }
}

uint64_t forward_deadline_ms(const struct replica *replica)
{
    bool has_leader = replica->status.leader != RAFT_ID_NONE;
    if (!has_leader || batches_first_sent(&replica->batches) == NULL) {
        return UINT64_MAX;
    }
    uint64_t wait_us = gathering_us(replica);
    if (wait_us > 0) {
        return replica->now_ms + (wait_us + 999) / 1000;
    }
    if (replica->resend_at_ms != 0) {
        /* Overdue means that a leader waits for the entry before; its completion wakes us. */
        return replica->resend_at_ms > replica->now_ms ? replica->resend_at_ms : UINT64_MAX;
    }
    return replica->status.leader == replica->self ? UINT64_MAX : silent_at_ms(replica);
}
