/* replica.c -- one node's turn: events go into raft, what is committed is applied, what gathered is
 * proposed or forwarded, reads are asked for, and what is to be done comes out.
 */
#include "replica/replica.h"

#include <stdio.h>

#include "base/assert.h"
#include "base/fiber.h"
#include "base/hash.h"
#include "base/level.h"
#include "base/logger.h"
#include "base/mem.h"
#include "command/acl/acl_users.h"
#include "replica/call/calls_turn.h"
#include "replica/replica_internal.h"
#include "replica/role.h"
#include "replica/shard/shards_turn.h"
#include "script/script.h"

enum {
    /* A read round was refused because no leader is known: until one is, ask again this often. */
    READ_RETRY_MS = 20,
};

/* ---- Stepping raft ---- */

static void take_reads(struct replica *replica, const struct raft_ready *ready)
{
    for (uint32_t i = 0; i < ready->reads_count; i++) {
        const struct raft_read_result *read = &ready->reads[i];
        if (read->confirmed) {
            read_rounds_confirm(&replica->rounds, read->context, read->index);
        } else {
            read_rounds_refuse(&replica->rounds, read->context, replica->now_ms + READ_RETRY_MS);
        }
    }
}

/* Leases rest on times that are not before what they are the time of: a turn may stand still
 * between its begin and what comes in (raft/lease.c). */
static uint64_t time_of_event(const struct replica *replica, const struct raft_event *event)
{
    if (event->type != RAFT_EVENT_MESSAGE && event->type != RAFT_EVENT_READ) {
        return replica->now_ms;
    }
    return replica_monotonic_us(replica) / 1000;
}

enum result replica_step(struct replica *replica, const struct raft_event *event)
{
    struct raft_ready ready;
    struct raft_status before = replica->status;
    uint64_t now_ms = time_of_event(replica, event);
    enum result result = raft_step(replica->raft, now_ms, event, &ready);
    replica->is_corrupt = replica->is_corrupt || result == RESULT_CORRUPT;
    raft_get_status(replica->raft, &replica->status);
    replica->commit_index = ready.commit_index;
    pace_note_step(replica);
    skips_note_step(replica, &ready);
    outbox_take_raft(&replica->outbox, &ready);
    patience_note_entries(replica, &ready.persist);
    replica->raft_deadline_ms = ready.deadline_ms;
    if (ready.leader_clock_ms != 0) {
        log_clock_heard(&replica->clock, replica->now_ms, (int64_t)ready.leader_clock_ms);
    }
    take_reads(replica, &ready);
    if (ready.wanted_index != 0) {
        struct replica_order order = {.type = REPLICA_ORDER_LOG_READ, .index = ready.wanted_index};
        orders_add(&replica->orders, &order);
    }
    replica->configuration_changed |= ready.configuration_changed;
    if (ready.role_or_leader_changed) {
        role_changed(replica, &before);
    }
    return result;
}

/* ---- Events of a turn ---- */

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
    outbox_clear(&replica->outbox);
    orders_clear(&replica->orders);
    snapshot_receive_begin_turn(&replica->receive);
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
        script_permit_kill(replica, message->script_kill);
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
static void tell_memory(struct replica *replica, uint64_t peer)
{
    struct peer_message message = {
        .type = PEER_MESSAGE_REMEMBERED, .from = replica->self, .to = peer};
    message.remembered = raft_get_memory(replica->raft, peer);
    outbox_add_message(&replica->outbox, &message);
}

void replica_on_peer_connected(struct replica *replica, uint64_t peer, uint32_t level)
{
    settings_note_peer(replica, peer, level);
    tell_memory(replica, peer);
    if (peer == replica->status.leader) {
        forward_resend_at(replica, replica->now_ms);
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
    earlier(&deadline_ms, snapshot_save_deadline_ms(replica));
    earlier(&deadline_ms, snapshot_send_deadline_ms(replica));
    earlier(&deadline_ms, snapshot_receive_deadline_ms(replica));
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
    bool has_more = !replica->divergence.has_diverged && audience->answer_reads(audience->context);
    has_more = calls_answer_reads(replica) || has_more;
    has_more = apply_committed(replica) || has_more;
    has_more = calls_answer_reads(replica) || has_more; /* locks that were just granted */
    return audience->follow_up(audience->context) || has_more;
}

/* Does a job that applies entries, as work_do does, unless its paused script is held back. */
static bool work_on_log(struct replica *replica, bool (*job)(struct replica *replica))
{
    skips_review(replica);
    quarantine_review(replica);
    if (skips_hold_script(replica)) {
        return false;
    }
    quarantine_note_pause(&replica->quarantine, false);
    bool has_more = work_do(replica, job);
    quarantine_note_pause(&replica->quarantine, true);
    quarantine_review(replica);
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
    bool has_more = work_on_log(replica, answer_and_apply);
    currency_turn(replica);
    memory_guard_turn(replica);
    skip_request_turn(replica);
    skip_survey_turn(replica);
    membership_turn(replica);
    leader_priority_turn(replica);
    announce_turn(replica);
    shared_options_turn(replica);
    access_turn(replica); /* before provisional logins can be confirmed */
    first_users_turn(replica);
    disk_full_turn(replica);
    replicas_up_turn(replica);
    copies_turn(replica);
    recency_turn(replica);
    snapshot_receive_turn(replica);
    snapshot_send_turn(replica);
    log_debt_turn(replica);
    if (!replica_is_paused(replica)) {
        has_more = snapshot_save_turn(replica) || has_more;
    }
    throttle_turn(replica);
    (void)calls_turn(replica); /* the rest of this turn does what that leaves */
    propose_entries(replica);
    has_more = shards_turn(replica) || has_more;
    forward_batches(replica);
    ask_reads(replica);
    complete_reads(replica);
    give_up_overdue(replica);
    if (!replica_is_paused(replica)) {
        has_more = work_do(replica, end_for_audience) || has_more;
    } else {
        (void)end_for_audience(replica);
    }
    if (!replica_is_paused(replica)) {
        has_more = keyspace_do_housekeeping(replica->keyspace) || has_more;
    }
    has_more = calls_turn(replica) || has_more;
    shards_flush(replica);
    *ready = (struct replica_ready){.deadline_ms = next_deadline(replica),
                                    .has_more_work = has_more || replica->pace.is_answering,
                                    .is_gathering = is_gathering(replica),
                                    .role_changed = replica->role_changed,
                                    .configuration_changed = replica->configuration_changed,
                                    .orders = replica->orders.rows,
                                    .orders_count = replica->orders.count,
                                    .has_diverged = replica->divergence.has_diverged};
    replica_take_outgoing(replica, &ready->outgoing);
    replica->role_changed = false;
    replica->configuration_changed = false;
    replica->has_new_requests = false;
    replica->is_in_turn = false;
    return replica->is_corrupt || replica->is_outdated ? RESULT_CORRUPT : RESULT_OK;
}

bool replica_waits_for_log(const struct replica *replica)
{
    return replica_is_paused(replica) && replica->work.waits;
}

bool replica_is_cut_off(const struct replica *replica)
{
    return replica_waits_for_log(replica) &&
           replica->work.waited_ms >= replica->options.request_timeout_ms;
}

bool replica_is_paused(const struct replica *replica)
{
    return fiber_is_paused(replica->work.fiber);
}

bool replica_has_new_requests(const struct replica *replica)
{
    return replica->has_new_requests;
}

bool replica_owes_answers(const struct replica *replica)
{
    return replica->batches.bytes > 0 || replica->membership.requests_count > 0 ||
           read_rounds_are_waiting(&replica->rounds);
}

bool replica_may_answer_writes(const struct replica *replica)
{
    return replica->batches.sent_count > 0 && replica->applied_index < replica->commit_index;
}

/* ---- Creation ---- */

uint64_t replica_hash_seed(const uint8_t cluster_id[RAFT_CLUSTER_ID_BYTES])
{
    return hash_bytes(0, slice_of(cluster_id, RAFT_CLUSTER_ID_BYTES));
}

static void init_parts(struct replica *replica, const struct replica_start *start)
{
    uint64_t seed = start->raft.seed;
    replica->host = *start->host;
    replica->audience = start->audience == NULL ? audience_of_none : *start->audience;
    replica->nowhere = (struct reply){.out = &replica->unread, .protocol = REPLY_RESP2};
    options_keep(replica, &start->options);
    replica->self = start->raft.id;
    replica->disk_id = start->raft.disk_id;
    replica->incarnation = start->incarnation;
    membership_init(&replica->membership, start->incarnation);
    replica->self_info = start->self;
    replica->self_info.candidacy.start_id = start->incarnation;
    memcpy(replica->new_cluster_id, start->new_cluster_id, RAFT_CLUSTER_ID_BYTES);
    batches_init(&replica->batches);
    forward_applied(replica);
    read_rounds_init(&replica->rounds, hash_mix(seed, 1) << 20);
    list_init(&replica->inbox.batches);
    prng_init(&replica->prng, hash_mix(seed, 2));
    replica->is_state_missing = start->is_state_missing;
    quarantine_init(replica, start->applying);
    skips_note_entries(&replica->skips, start->raft.entries, start->raft.entries_count);
    snapshot_save_init(replica);
    log_clock_saw_entries(&replica->clock, start->raft.entries, start->raft.entries_count);
    if (start->restore != NULL) {
        restore_take(replica, start->restore);
    } else {
        replica->hash_seed = replica_hash_seed(start->raft.configuration.cluster_id);
        replica->keyspace = keyspace_create(replica->hash_seed);
        replica->applied_configuration = start->raft.configuration;
        sequences_set_members(&replica->sequences, &start->raft.configuration);
    }
    prng_init(&replica->eviction.prng, hash_mix(seed, 4));
    shared_options_changed(replica);
}

/* Whether this version can apply what is known to be committed behind an index. */
static enum result check_known(const struct raft_start *start, uint64_t applied_index)
{
    for (uint64_t i = 0; i < start->entries_count; i++) {
        const struct raft_entry *entry = &start->entries[i];
        bool is_next = entry->index > applied_index && entry->index <= start->commit_index;
        if (is_next && !settings_know(entry)) {
            return RESULT_VERSION;
        }
    }
    return RESULT_OK;
}

/* Checks the snapshot against the log, which is known to be committed as far as that goes. */
static enum result check_start(const struct replica_start *start, struct raft_start *raft)
{
    *raft = start->raft;
    quarantine_read_page(start->applying, raft);
    if (start->restore == NULL) {
        bool has_state = raft->snapshot_index == 0 || start->is_state_missing;
        if (!has_state) {
            logger_log(LOGGER_ERROR,
                       "the Raft log begins after a snapshot, but that snapshot is missing");
        }
        return has_state ? check_known(raft, raft->snapshot_index) : RESULT_CORRUPT;
    }
    uint64_t index = start->restore->meta.index;
    raft->commit_index = index > raft->commit_index ? index : raft->commit_index;
    enum result result = restore_check(start->restore, raft);
    return result == RESULT_OK ? check_known(raft, index) : result;
}

enum result replica_create(const struct replica_start *start, uint64_t now_ms, int64_t wall_ms,
                           struct replica **out)
{
    struct raft_start raft;
    enum result result = check_start(start, &raft);
    if (result != RESULT_OK) {
        return result;
    }
    struct replica *replica = mem_alloc_zeroed(1, sizeof(*replica));
    result = raft_create(&raft, now_ms, &replica->raft);
    if (result != RESULT_OK) {
        mem_free(replica);
        return result;
    }
    replica->scripts = script_engine_create();
    replica->users = mem_alloc_zeroed(1, sizeof(*replica->users));
    acl_users_init(replica->users);
    replica->wall_ms = wall_ms;
    work_init(replica);
    shards_create(replica);
    calls_create(replica, start->incarnation, now_ms);
    *out = replica; /* now, for the audience hears of what is applied below */
    init_parts(replica, start);
    raft_get_status(replica->raft, &replica->status);
    snapshot_save_count_log(replica);
    raft_bootstrap_cluster_id(replica->raft, replica->new_cluster_id);
    replica_begin_turn(replica, now_ms, wall_ms);
    struct raft_event event = {.type = RAFT_EVENT_DEADLINE};
    (void)replica_step(replica, &event);
    while (work_on_log(replica, apply_committed)) {
        /* What the log deletes or overwrites is freed now, or the replay could exhaust memory. */
        while (!replica_is_paused(replica) && keyspace_do_housekeeping(replica->keyspace)) {
        }
        if (start->on_replayed != NULL) {
            start->on_replayed(start->host->context);
        }
    }
    snapshot_send_start_from(replica, &start->transfers);
    snapshot_receive_start_from(replica, &start->transfers);
    replica->first_users.are_known = replica->applied_index > 0;
    currency_start(replica);
    replica->has_started = true;
    return RESULT_OK;
}

void replica_destroy(struct replica *replica)
{
    work_give_up(replica);
    calls_destroy(replica);
    shards_destroy(replica);
    outbox_deinit(&replica->outbox);
    orders_deinit(&replica->orders);
    snapshot_save_deinit(replica);
    snapshot_send_deinit(replica);
    snapshot_receive_deinit(replica);
    give_up_all(replica);
    batches_deinit(&replica->batches);
    read_rounds_deinit(&replica->rounds);
    inbox_deinit(&replica->inbox);
    eviction_deinit(&replica->eviction);
    recency_deinit(&replica->recency);
    skips_deinit(&replica->skips);
    work_deinit(replica);
    script_engine_destroy(replica->scripts);
    acl_users_deinit(replica->users);
    buf_deinit(&replica->first_users.lines);
    mem_free(replica->users);
    keyspace_destroy(replica->keyspace);
    change_log_deinit(&replica->changes);
    raft_destroy(replica->raft);
    buf_deinit(&replica->assembly);
    buf_deinit(&replica->unread);
    buf_deinit(&replica->retries.text);
    command_arguments_deinit(&replica->arguments);
    command_arguments_deinit(&replica->inner_arguments);
    buf_deinit(&replica->password);
    mem_free(replica);
}
