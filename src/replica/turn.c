/* turn.c -- one node's turn: events go into raft, what is committed is applied, what gathered is
 * proposed or forwarded, reads are asked for, and what is to be done comes out.
 */
#include "replica/turn.h"

#include "base/assert.h"
#include "base/level.h"
#include "replica/apply/apply.h"
#include "replica/apply/entry_values.h"
#include "replica/apply/script_permit.h"
#include "replica/apply/work.h"
#include "replica/call/calls_turn.h"
#include "replica/call/lock_report.h"
#include "replica/members/announce.h"
#include "replica/members/copies.h"
#include "replica/members/lag.h"
#include "replica/members/leader_priority.h"
#include "replica/members/membership.h"
#include "replica/members/node_info.h"
#include "replica/members/replicas_up.h"
#include "replica/quarantine/divergence.h"
#include "replica/quarantine/quarantine.h"
#include "replica/quarantine/skip_request.h"
#include "replica/quarantine/skip_survey.h"
#include "replica/quarantine/skips.h"
#include "replica/read/currency.h"
#include "replica/read/due_reads.h"
#include "replica/replica_internal.h"
#include "replica/resources/cold_limit.h"
#include "replica/resources/disk_full.h"
#include "replica/resources/disk_stall.h"
#include "replica/resources/indexes.h"
#include "replica/resources/loads.h"
#include "replica/resources/log_debt.h"
#include "replica/resources/memory_guard.h"
#include "replica/resources/recency.h"
#include "replica/settings/access.h"
#include "replica/settings/first_users.h"
#include "replica/settings/settings.h"
#include "replica/settings/shared_options.h"
#include "replica/shard/shard_archives.h"
#include "replica/shard/shard_cut.h"
#include "replica/shard/shards_turn.h"
#include "replica/snapshot/catch_up.h"
#include "replica/snapshot/snapshot.h"
#include "replica/step.h"
#include "replica/time/patience.h"
#include "replica/time/round_trips.h"
#include "replica/time/wall_clocks.h"
#include "replica/write/backlog.h"
#include "replica/write/forward.h"
#include "replica/write/give_up.h"
#include "replica/write/pace.h"
#include "replica/write/propose.h"
#include "replica/write/throttle.h"

/* ---- Events of a turn ---- */

/* Frees what the host has taken, and keeps the rest for this turn. Clients are also served between
 * turns, and their commands may append entries or send messages. */
static void drop_taken_outgoing(struct outbox *outbox)
{
    if (outbox->persists_taken == outbox->persists_count &&
        outbox->messages_taken == outbox->messages_count) {
        outbox_clear(outbox);
        return;
    }
    struct outbox old = *outbox;
    *outbox = (struct outbox){0};
    for (uint32_t i = old.persists_taken; i < old.persists_count; i++) {
        outbox_take_raft(outbox, &(struct raft_ready){.persist = old.persists[i]});
    }
    for (uint32_t i = old.messages_taken; i < old.messages_count; i++) {
        const struct peer_message *message = &old.messages[i];
        if (message->type == PEER_MESSAGE_RAFT) { /* Its entries must be copied. */
            outbox_take_raft(outbox,
                             &(struct raft_ready){.messages = &message->raft, .messages_count = 1});
        } else {
            outbox_add_message(outbox, message);
        }
    }
    outbox_deinit(&old);
}

void replica_begin_turn(struct replica *replica, uint64_t now_ms, int64_t wall_ms)
{
    if (replica->is_in_turn) {
        return;
    }
    replica->is_in_turn = true;
    replica->now_ms = now_ms > replica->now_ms ? now_ms : replica->now_ms;
    replica->wall_ms = wall_ms;
    replica->batches.now_ms = replica->now_ms;
    replica->batches.names_users = keyspace_level(replica->keyspace) >= LEVEL_USERS;
    replica->batches.now_us = replica->host.turn_us(replica->host.context);
    replica->rounds.now_us = replica->batches.now_us;
    raft_use_leases(replica->raft, replica->options.reads == REPLICA_READS_LEASE &&
                                       keyspace_level(replica->keyspace) >= LEVEL_LEASES);
    raft_use_follower_commits(replica->raft,
                              keyspace_level(replica->keyspace) >= LEVEL_FOLLOWER_COMMIT);
    drop_taken_outgoing(&replica->outbox);
    if (replica->orders.count == 0) { /* Otherwise some were added after the last turn ended. */
        orders_clear(&replica->orders);
    }
    snapshot_receive_begin_turn(replica->receive);
    if (replica->clock.is_known) {
        /* Also while following: the first messages of a new leader carry it, and what it last set
         * as a leader may be long ago. */
        int64_t clock_ms = log_clock_estimate(&replica->clock, replica->now_ms);
        raft_set_clock(replica->raft, (uint64_t)clock_ms);
    }
}

static enum result take_raft_message(struct replica *replica, const struct raft_message *message)
{
    struct raft_event event = {.type = RAFT_EVENT_MESSAGE, .message = message};
    if (!log_debt_ignores(replica, message) && replica_step(replica, &event) == RESULT_CORRUPT) {
        return RESULT_CORRUPT;
    }
    /* A leader says what is committed with what it appends, also to a node that lacks entries. */
    uint64_t *heard = &replica->health.committed_index;
    if (message->type == RAFT_MESSAGE_APPEND && message->append.commit_index > *heard) {
        *heard = message->append.commit_index;
    } else if (message->type == RAFT_MESSAGE_READ_REPLY) {
        lag_on_read_reply(replica, message);
    }
    return RESULT_OK;
}

enum result replica_on_message(struct replica *replica, const struct peer_message *message)
{
    ASSERT(replica->is_in_turn);
    switch (message->type) {
    case PEER_MESSAGE_RAFT:
        return take_raft_message(replica, &message->raft);
    case PEER_MESSAGE_FORWARD:
        inbox_receive(replica, message->from, &message->forward);
        break;
    case PEER_MESSAGE_FORWARD_REFUSED:
        forward_refused(replica, message->from, &message->forward_refused);
        break;
    case PEER_MESSAGE_NODE_INFO:
        announce_received(replica, message->from, &message->node_info);
        round_trips_receive(replica, message->from, &message->node_info.echo);
        wall_clocks_compare(replica);
        break;
    case PEER_MESSAGE_SNAPSHOT_WANTED:
        snapshot_send_wanted(replica, message->from, message->snapshot_wanted);
        break;
    case PEER_MESSAGE_SNAPSHOT_OFFER:
        snapshot_receive_offer(replica, message->from, &message->snapshot_offer);
        break;
    case PEER_MESSAGE_SNAPSHOT_ASK:
        snapshot_send_asked(replica, message->from, &message->snapshot_ask);
        break;
    case PEER_MESSAGE_SNAPSHOT_PIECE:
        snapshot_receive_piece(replica, message->from, &message->snapshot_piece);
        break;
    case PEER_MESSAGE_CHANGE:
        membership_receive(replica, message->from, &message->change);
        break;
    case PEER_MESSAGE_CHANGE_REPLY:
        membership_answered(replica, message->from, &message->change_reply);
        replica_signal(replica, SIGNAL_ADMIN);
        break;
    case PEER_MESSAGE_STATE_HASH:
        divergence_reported(replica, message->from, &message->state_hash);
        break;
    case PEER_MESSAGE_REMEMBERED: {
        struct raft_event event = {.type = RAFT_EVENT_REMEMBERED};
        event.remembered = (struct raft_remembered){message->from, message->remembered};
        (void)replica_step(replica, &event);
        break;
    }
    case PEER_MESSAGE_SCRIPT_KILL:
        script_permit_kill(replica, message->script_kill.index, message->script_kill.script);
        break;
    case PEER_MESSAGE_PROGRESS_WANTED:
    case PEER_MESSAGE_PROGRESS:
        copies_on_message(replica, message);
        break;
    case PEER_MESSAGE_SKIP_REQUEST:
    case PEER_MESSAGE_SKIP_ANSWER:
    case PEER_MESSAGE_SKIP_SURVEY:
    case PEER_MESSAGE_SKIP_REPORT:
    case PEER_MESSAGE_SKIP_NOTICE:
        skip_survey_on_message(replica, message);
        replica_signal(replica, SIGNAL_ADMIN);
        break;
    case PEER_MESSAGE_KEYS_USED:
        recency_receive(replica, message->from, &message->keys_used);
        break;
    case PEER_MESSAGE_SHARD:
        replica_on_shard_message(replica, message->shard);
        break;
    }
    return RESULT_OK;
}

void replica_on_persisted(struct replica *replica, uint64_t persist_id)
{
    struct raft_event event = {.type = RAFT_EVENT_PERSISTED, .persist_id = persist_id};
    (void)replica_step(replica, &event);
}

/* Also when it remembers nothing: the peer may be waiting to hear of it. */
static void tell_memory(struct replica *replica, uint64_t peer, uint32_t level)
{
    struct peer_message message = {
        .type = PEER_MESSAGE_REMEMBERED, .from = replica->self, .to = peer};
    message.remembered = raft_get_memory(replica->raft, peer);
    if (message.remembered.term == 0 && level < LEVEL_REMEMBERED_DISKS) {
        message.remembered.disk_id = 0;
    }
    outbox_add_message(&replica->outbox, &message);
}

void replica_on_peer_connected(struct replica *replica, uint64_t peer, uint32_t level)
{
    settings_note_peer(replica, peer, level);
    tell_memory(replica, peer, level);
    if (peer == replica->status.leader) {
        forward_resend_at(replica, replica->now_ms);
        lag_probe_again(replica);
    }
    round_trips_link_changed(replica, peer);
    announce_to(replica, peer); /* what its greeting said may be out of date */
    snapshot_receive_link_changed(replica, peer);
}

void replica_on_peer_unreachable(struct replica *replica, uint64_t peer)
{
    settings_note_peer(replica, peer, 0);
    struct raft_event event = {.type = RAFT_EVENT_UNREACHABLE, .peer = peer};
    (void)replica_step(replica, &event);
}

void replica_note_peer_input(struct replica *replica, uint64_t bytes)
{
    patience_note_input(replica, bytes);
}

void replica_transfer_leadership(struct replica *replica)
{
    struct raft_event event = {.type = RAFT_EVENT_TRANSFER, .peer = RAFT_ID_NONE};
    (void)replica_step(replica, &event);
}

/* ---- The end of a turn ---- */

static void ask_reads(struct replica *replica)
{
    due_reads_turn(replica);
    uint64_t context = read_rounds_ask(&replica->rounds, replica->now_ms);
    if (context != 0) {
        struct raft_event event = {.type = RAFT_EVENT_READ, .read_context = context};
        (void)replica_step(replica, &event);
    }
}

/* Confirmed reads whose index is applied may be answered. */
static void complete_reads(struct replica *replica)
{
    struct read_round *round;
    while ((round = read_rounds_take(&replica->rounds, replica->applied_index)) != NULL) {
        read_rounds_recycle(&replica->rounds, round);
    }
}

static void earlier(uint64_t *deadline_ms, uint64_t candidate_ms)
{
    if (candidate_ms < *deadline_ms) {
        *deadline_ms = candidate_ms;
    }
}

static uint64_t next_deadline(const struct replica *replica)
{
    uint64_t deadline_ms = replica->raft_deadline_ms;
    earlier(&deadline_ms, propose_clock_deadline_ms(replica));
    earlier(&deadline_ms, pace_deadline_ms(replica));
    earlier(&deadline_ms, throttle_deadline_ms(replica));
    earlier(&deadline_ms, give_up_deadline_ms(replica));
    earlier(&deadline_ms, read_rounds_deadline_ms(&replica->rounds));
    earlier(&deadline_ms, due_reads_deadline_ms(replica));
    earlier(&deadline_ms, recency_deadline_ms(replica));
    earlier(&deadline_ms, forward_deadline_ms(replica));
    earlier(&deadline_ms, membership_deadline_ms(replica));
    earlier(&deadline_ms, divergence_deadline_ms(replica));
    earlier(&deadline_ms, skips_deadline_ms(replica));
    earlier(&deadline_ms, skip_request_deadline_ms(replica));
    earlier(&deadline_ms, skip_survey_deadline_ms(replica));
    earlier(&deadline_ms, announce_deadline_ms(replica));
    earlier(&deadline_ms, disk_full_deadline_ms(replica));
    earlier(&deadline_ms, disk_stall_deadline_ms(replica));
    earlier(&deadline_ms, snapshot_save_deadline_ms(replica));
    earlier(&deadline_ms, snapshot_send_deadline_ms(replica));
    earlier(&deadline_ms, snapshot_receive_deadline_ms(replica));
    earlier(&deadline_ms, indexes_deadline_ms(replica));
    earlier(&deadline_ms, shards_deadline_ms(replica));
    earlier(&deadline_ms, calls_deadline_ms(replica));
    earlier(&deadline_ms, replica->audience.deadline_ms(replica->audience.context));
    return deadline_ms;
}

void replica_take_outgoing(struct replica *replica, struct replica_outgoing *out)
{
    ASSERT(replica->is_in_turn);
    struct outbox *outbox = &replica->outbox;
    out->persists = outbox->persists + outbox->persists_taken;
    out->persists_count = outbox->persists_count - outbox->persists_taken;
    out->messages = outbox->messages + outbox->messages_taken;
    out->messages_count = outbox->messages_count - outbox->messages_taken;
    outbox->persists_taken = outbox->persists_count;
    outbox->messages_taken = outbox->messages_count;
}

static bool answer_and_apply(struct replica *replica)
{
    const struct audience *audience = &replica->audience;
    bool has_more = !replica->divergence->has_diverged && audience->answer_reads(audience->context);
    has_more = calls_answer_reads(replica) || has_more;
    has_more = apply_committed(replica) || has_more;
    has_more = calls_answer_reads(replica) || has_more; /* locks that were just granted */
    return audience->follow_up(audience->context) || has_more;
}

bool turn_work_on_log(struct replica *replica, bool (*job)(struct replica *replica))
{
    skips_review(replica);
    quarantine_review(replica);
    if (skips_hold_script(replica)) {
        return false;
    }
    quarantine_note_pause(replica->quarantine, false);
    bool has_more = work_do(replica, job);
    quarantine_note_pause(replica->quarantine, true);
    quarantine_review(replica);
    quarantine_review_name(replica, lock_report_find_commands);
    return has_more;
}

static bool apply_and_measure(struct replica *replica)
{
    const uint64_t applied_index = replica->applied_index;
    throttle_begin_apply(replica);
    const bool has_more = turn_work_on_log(replica, answer_and_apply);
    throttle_end_apply(replica, replica->applied_index > applied_index);
    return has_more;
}

static bool end_for_audience(struct replica *replica)
{
    bool has_more = !replica_is_paused(replica) && calls_answer_reads(replica);
    return replica->audience.end_turn(replica->audience.context) || has_more;
}

static bool is_gathering(const struct replica *replica)
{
    enum { PIPELINED = 256 }; /* commands of clients who send many at once */
    const struct batch *sent = batches_first_sent(&replica->batches);
    return sent != NULL && sent->commands_count > 1 && sent->commands_count < PIPELINED;
}

static void members_turn(struct replica *replica)
{
    membership_turn(replica);
    leader_priority_turn(replica);
    announce_turn(replica);
}

/* Advances transfers and saves, and adapts the throttle. Returns whether a save has more to do. */
static bool run_snapshots(struct replica *replica)
{
    bool has_more = false;
    snapshot_receive_turn(replica);
    snapshot_send_turn(replica);
    log_debt_turn(replica);
    if (!replica_is_paused(replica)) {
        has_more = snapshot_save_turn(replica, !shard_cut_delays_snapshot(replica));
    }
    catch_up_turn(replica);
    throttle_turn(replica);
    return has_more;
}

enum result replica_end_turn(struct replica *replica, struct replica_ready *ready)
{
    ASSERT(replica->is_in_turn);
    patience_turn(replica);
    if (replica->now_ms >= replica->raft_deadline_ms) {
        struct raft_event event = {.type = RAFT_EVENT_DEADLINE};
        (void)replica_step(replica, &event);
    }
    /* A read whose index was applied before sees nothing of what was committed since. */
    complete_reads(replica);
    /* Applying frees batches, and messages to forward borrow from them: so it comes first. */
    bool has_more = apply_and_measure(replica);
    currency_turn(replica);
    lag_turn(replica);
    memory_guard_turn(replica);
    skip_request_turn(replica);
    skip_survey_turn(replica);
    members_turn(replica);
    shared_options_turn(replica);
    access_turn(replica); /* before provisional logins can be confirmed */
    first_users_turn(replica);
    disk_full_turn(replica);
    replicas_up_turn(replica);
    shard_archives_turn(replica);
    copies_turn(replica);
    recency_turn(replica);
    has_more = run_snapshots(replica) || has_more;
    backlog_turn(replica);
    script_permit_turn(replica);
    (void)calls_turn(replica); /* the rest of this turn does what that leaves */
    propose_entries(replica);
    if (!replica_is_paused(replica)) {
        entry_values_order(replica);
        loads_serve_queue(replica); /* here, because the next read may pause again */
    }
    disk_stall_turn(replica);
    has_more = shards_turn(replica) || has_more;
    forward_batches(replica);
    ask_reads(replica);
    complete_reads(replica);
    give_up_overdue(replica);
    has_more = indexes_turn(replica) || has_more; /* before the clients of its jobs are answered */
    if (!replica_is_paused(replica)) {
        has_more = work_do(replica, end_for_audience) || has_more;
    } else {
        (void)end_for_audience(replica);
    }
    if (!replica_is_paused(replica)) {
        has_more = keyspace_do_housekeeping(replica->keyspace) || has_more;
        has_more = cold_limit_turn(replica) || has_more;
    }
    has_more = calls_turn(replica) || indexes_have_work(replica) || has_more;
    shards_flush(replica);
    *ready = (struct replica_ready){.deadline_ms = next_deadline(replica),
                                    .has_more_work = has_more || replica->pace->is_answering,
                                    .is_gathering = is_gathering(replica),
                                    .role_changed = replica->role_changed,
                                    .configuration_changed = replica->configuration_changed,
                                    .orders = replica->orders.rows,
                                    .orders_count = replica->orders.count,
                                    .has_diverged = replica->divergence->has_diverged};
    replica_take_outgoing(replica, &ready->outgoing);
    replica->orders.count = 0; /* The host carries them out before it serves clients. */
    replica->role_changed = false;
    replica->configuration_changed = false;
    replica->has_new_requests = false;
    replica->is_in_turn = false;
    return replica->is_corrupt || replica->is_outdated ? RESULT_CORRUPT : RESULT_OK;
}
