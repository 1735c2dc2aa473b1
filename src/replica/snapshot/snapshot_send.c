/* snapshot_send.c -- a leader brings members that are too far behind the copy of a snapshot.
 *
 * DESIGN. One copy of the state serves everybody: the members that need one, a client that takes a
 * backup, and replicas of Redis's kind. Members are sent its files as they are, which costs nothing
 * to make; for the others they are merged into one. Copies are made of the newest snapshot, which
 * by its making (snapshot_save.c) is never behind the log's compaction point, so whoever has it
 * goes on from the log.
 *
 *   NONE ---- COPY_MAKE ----> MAKING ---- replica_on_copy_made ----> READY
 *     ^                         |                                      |
 *     +--- failed: later again -+---- nobody needs it; too old --------+
 *
 * An offer is repeated until the receiver asks for pieces, and from then on whenever it falls
 * silent; it asks at its own pace, for what it lacks. One that falls silent in the middle, for its
 * link or its node is down, finds the copy there for SNAPSHOT_PATIENCE_MS, and so it does when it
 * is this node that was restarted. A copy that has fallen behind the compaction point is of no use
 * to anybody and replaced at once; one that is merely older than somebody needs (a node that lost
 * its state, a backup) is replaced when nobody reads it. While somebody needs the copy, the log
 * after it stays (log_retention.h).
 *
 * Any node answers who asks for its copy, leader or not.
 */
#include <inttypes.h>

#include "base/assert.h"
#include "base/level.h"
#include "base/logger.h"
#include "base/min_max.h"
#include "kv/keyspace/keyspace_cost.h"
#include "replica/replica_internal.h"
#include "replica/snapshot/snapshot.h"

enum {
    OFFER_MS = 500,
    /* A receiver that asked this lately needs no offer; a copy that was read this lately is in
     * use. */
    ASKED_LATELY_MS = 2000,
    /* A member says every second that its state is gone, as long as it is. */
    WANTED_LATELY_MS = 3500,
    DROP_MS = 30 * 1000,
    BACKUP_IDLE_MS = 60 * 1000,
    RETRY_MS = 1000,
    RETRY_MS_MAX = 30 * 1000,
};

/* ---- Who needs one ---- */

struct snapshot_receiver *snapshot_send_receiver(struct snapshot_send *send, uint64_t peer)
{
    for (uint32_t i = 0; i < send->receivers_count; i++) {
        if (send->receivers[i].peer == peer) {
            return &send->receivers[i];
        }
    }
    return NULL;
}

static struct snapshot_receiver *add_receiver(struct snapshot_send *send, uint64_t peer)
{
    struct snapshot_receiver *receiver = snapshot_send_receiver(send, peer);
    if (receiver == NULL && send->receivers_count < LIMIT_MEMBERS) {
        receiver = &send->receivers[send->receivers_count++];
        *receiver = (struct snapshot_receiver){.peer = peer};
    }
    return receiver;
}

static bool wants(const struct replica *replica, const struct snapshot_receiver *receiver)
{
    return receiver->wanted_ms != 0 && replica->now_ms < receiver->wanted_ms + WANTED_LATELY_MS;
}

void snapshot_send_wanted(struct replica *replica, uint64_t from, uint64_t index)
{
    /* No log begins behind what its leader has; a later one will be told again. */
    if (replica->status.role != RAFT_LEADER || index > replica->status.last_index ||
        raft_configuration_find(replica_configuration(replica), from) == NULL) {
        return;
    }
    struct snapshot_receiver *receiver = add_receiver(replica->send, from);
    if (receiver != NULL) {
        receiver->index = index;
        receiver->wanted_ms = replica->now_ms;
    }
}

/* Whether a member that is down may come back with a part of the copy. */
static bool has_part(const struct replica *replica, const struct snapshot_receiver *receiver)
{
    return receiver->asked_ms != 0 && !replica->self_info.is_disk_low &&
           replica->now_ms < receiver->asked_ms + SNAPSHOT_PATIENCE_MS;
}

static void note_progress(struct replica *replica, const struct raft_progress *progress)
{
    struct snapshot_send *send = replica->send;
    struct snapshot_receiver *receiver = snapshot_send_receiver(send, progress->id);
    /* One that is down may be so for long: it gets a copy when it is back. */
    if (progress->state == RAFT_SNAPSHOT && progress->recently_active) {
        receiver = add_receiver(send, progress->id);
    }
    if (receiver != NULL) {
        receiver->is_behind = progress->state == RAFT_SNAPSHOT && progress->recently_active;
        receiver->is_away = !progress->recently_active && has_part(replica, receiver);
    }
}

/* Members come and go: who neither is behind nor wants one any more is forgotten. */
static void list_receivers(struct replica *replica)
{
    struct snapshot_send *send = replica->send;
    for (uint32_t i = 0; i < send->receivers_count; i++) {
        send->receivers[i].is_behind = false;
        send->receivers[i].is_away = false;
    }
    struct raft_progress progress[LIMIT_MEMBERS];
    uint32_t count = 0;
    if (replica->status.needs_snapshots || send->receivers_count > 0) {
        count = raft_get_progress(replica->raft, progress, LIMIT_MEMBERS);
    }
    for (uint32_t i = 0; i < count; i++) {
        note_progress(replica, &progress[i]);
    }
    uint32_t kept = 0;
    for (uint32_t i = 0; i < send->receivers_count; i++) {
        struct snapshot_receiver receiver = send->receivers[i];
        bool is_leader = replica->status.role == RAFT_LEADER;
        if (is_leader && (receiver.is_behind || receiver.is_away || wants(replica, &receiver))) {
            receiver.index = wants(replica, &receiver) ? receiver.index : 0;
            send->receivers[kept++] = receiver;
        }
    }
    send->receivers_count = kept;
}

/* ---- The copy ---- */

static bool has_any_copy(const struct replica *replica, uint64_t index)
{
    const struct snapshot_send *send = replica->send;
    return send->phase == COPY_READY && send->snapshot.index >= index;
}

bool snapshot_send_has_copy(const struct replica *replica, uint64_t index)
{
    return has_any_copy(replica, index) && replica->send->is_whole;
}

/* The log goes on from an index that the copy does not reach. */
static bool is_useless(const struct replica *replica)
{
    return !has_any_copy(replica, replica->status.first_index - 1);
}

static bool serves(const struct replica *replica, const struct snapshot_receiver *receiver)
{
    return has_any_copy(replica, receiver->index) && !is_useless(replica);
}

/* A backup that has begun keeps its copy, so that it neither fails nor delays the next copy. */
static void drop_copy(struct replica *replica)
{
    struct snapshot_send *send = replica->send;
    struct backup *backup = &send->backup;
    if (backup->is_begun && !backup->is_held) {
        orders_add_type(&replica->orders, REPLICA_ORDER_COPY_HOLD);
        backup->is_held = true;
        send->has_held_copy = true;
    }
    orders_add_type(&replica->orders, REPLICA_ORDER_COPY_DROP);
    send->phase = COPY_NONE;
    uint32_t kept = 0;
    for (uint32_t i = 0; i < send->reads_count; i++) {
        if (send->reads[i].number == backup->read_number) {
            send->reads[kept++] = send->reads[i];
        }
    }
    send->reads_count = kept;
}

/* Merging reads every row, so a node learns by it whether its own files are damaged; and the whole
 * takes less room at a member that has too little. */
static bool needs_whole(const struct replica *replica)
{
    const struct snapshot_send *send = replica->send;
    if (send->backup.is_unmerged && !send->backup.is_begun) {
        return false;
    }
    return (send->backup.client != 0 && !send->backup.is_held) || send->export_index != 0 ||
           send->wants_merge || keyspace_level(replica->keyspace) < LEVEL_STATE_BUNDLES;
}

static bool is_in_use(const struct replica *replica)
{
    return !is_useless(replica) && replica->now_ms < replica->send->asked_ms + ASKED_LATELY_MS;
}

/* Makes a copy of index or later; it takes a snapshot first when the newest one is older. */
static void make_copy(struct replica *replica, uint64_t index)
{
    struct snapshot_send *send = replica->send;
    send->is_awaited = true;
    if (send->phase == COPY_MAKING || is_in_use(replica) || replica->now_ms < send->retry_at_ms) {
        return;
    }
    if (replica->save->index < index || replica->save->index == 0) {
        snapshot_save_request(replica);
        return;
    }
    if (send->phase == COPY_READY) {
        drop_copy(replica);
    }
    send->is_whole = needs_whole(replica);
    struct replica_order order = {.type = REPLICA_ORDER_COPY_MAKE, .is_whole = send->is_whole};
    orders_add(&replica->orders, &order);
    replica->save->pace_ms = 0; /* The copy waits for a snapshot that is under way. */
    send->phase = COPY_MAKING;
    send->snapshot = (struct peer_snapshot){.index = replica->save->index,
                                            .bytes = keyspace_data_bytes(replica->keyspace)};
}

void snapshot_send_start_from(struct replica *replica, const struct replica_transfers *transfers)
{
    struct snapshot_send *send = replica->send;
    if (transfers->copy.index == 0) {
        return;
    }
    send->snapshot = transfers->copy;
    send->phase = COPY_READY;
    send->needed_ms = replica->now_ms;
    if (replica->save->index == 0) {
        drop_copy(replica); /* The state that it is of was damaged, or not that of the others. */
    }
}

static void copy_failed(struct replica *replica)
{
    struct snapshot_send *send = replica->send;
    if (send->retry_wait_ms == 0) {
        send->retry_wait_ms = RETRY_MS;
    }
    send->failures++;
    send->retry_at_ms = replica->now_ms + send->retry_wait_ms;
    send->retry_wait_ms =
        send->retry_wait_ms * 2 < RETRY_MS_MAX ? send->retry_wait_ms * 2 : RETRY_MS_MAX;
}

/* Returns whether a waiting backup now gets the files as they are, which takes no disk space. */
static bool do_without_merge(struct replica *replica)
{
    struct backup *backup = &replica->send->backup;
    if (backup->client == 0 || backup->is_begun || backup->is_unmerged ||
        keyspace_level(replica->keyspace) < LEVEL_STATE_BUNDLES) {
        return false;
    }
    backup->is_unmerged = true;
    return true;
}

/* Nobody was offered the new copy, nor asked for it. */
static void forget_asked(struct snapshot_send *send)
{
    for (uint32_t i = 0; i < send->receivers_count; i++) {
        struct snapshot_receiver *receiver = &send->receivers[i];
        receiver->offered_ms = 0;
        receiver->asked_ms = 0;
        receiver->has_ended = false;
        receiver->is_offered_again = false;
    }
}

void replica_on_copy_made(struct replica *replica, enum result result,
                          const struct peer_snapshot *snapshot)
{
    struct snapshot_send *send = replica->send;
    ASSERT(replica->is_in_turn);
    ASSERT(send->phase == COPY_MAKING);
    if (result != RESULT_OK) {
        logger_log(LOGGER_WARNING, "the snapshot could not be copied: %s", result_text(result));
        send->phase = COPY_NONE;
        send->wants_merge &= result != RESULT_FULL; /* A bundle is better than no copy. */
        if (result != RESULT_FULL || !do_without_merge(replica)) {
            copy_failed(replica);
        }
        return;
    }
    logger_log(LOGGER_NOTICE,
               "copied the snapshot at index %" PRIu64 " (%" PRIu64 " bytes) for transfer",
               snapshot->index, snapshot->bytes);
    send->snapshot = *snapshot;
    send->phase = COPY_READY;
    send->wants_merge = false;
    forget_asked(send);
    send->asked_ms = replica->now_ms - ASKED_LATELY_MS;
    send->needed_ms = replica->now_ms;
    send->retry_wait_ms = RETRY_MS;
}

/* ---- Pieces ---- */

static void send_piece(struct replica *replica, uint64_t to, const struct peer_snapshot *snapshot,
                       uint64_t offset, struct slice bytes)
{
    struct peer_message message = {
        .type = PEER_MESSAGE_SNAPSHOT_PIECE, .from = replica->self, .to = to};
    message.snapshot_piece = (struct peer_snapshot_piece){*snapshot, offset, bytes};
    replica->send->bytes_sent += bytes.size;
    outbox_add_message(&replica->outbox, &message);
}

static bool order_read(struct replica *replica, uint64_t peer, uint64_t offset, uint32_t bytes)
{
    struct snapshot_send *send = replica->send;
    if (send->reads_count == SNAPSHOT_READS_MAX) {
        return false;
    }
    struct snapshot_read *read = &send->reads[send->reads_count++];
    *read = (struct snapshot_read){++send->reads_numbered, peer, offset, bytes};
    struct replica_order order = {.type = REPLICA_ORDER_COPY_READ};
    order.read.number = read->number;
    order.read.offset = offset;
    order.read.bytes = bytes;
    order.read.is_held = peer == RAFT_ID_NONE && send->backup.is_held;
    orders_add(&replica->orders, &order);
    if (!order.read.is_held) {
        send->asked_ms = replica->now_ms;
        send->needed_ms = replica->now_ms;
    }
    return true;
}

static bool is_same(const struct peer_snapshot *a, const struct peer_snapshot *b)
{
    return a->index == b->index && a->term == b->term && a->bytes == b->bytes && a->hash == b->hash;
}

/* Whether anybody else is in the middle of it. */
static bool has_other_readers(const struct replica *replica, uint64_t peer)
{
    const struct snapshot_send *send = replica->send;
    bool has_others = send->backup.is_begun && !send->backup.is_held;
    for (uint32_t i = 0; i < send->receivers_count; i++) {
        const struct snapshot_receiver *other = &send->receivers[i];
        has_others = has_others || (other->peer != peer && other->asked_ms != 0 &&
                                    !other->has_ended && !other->is_away);
    }
    return has_others;
}

/* A receiver that had the whole copy and begins again after an offer could not use it: the copy may
 * be damaged, so that it is made again (X6). While others read it, it is sent as it is: perhaps it
 * was the receiver's own disk, and if not, they find out, too. */
static bool begins_again(const struct replica *replica, const struct snapshot_receiver *receiver)
{
    if (receiver->is_offered_again && !has_other_readers(replica, receiver->peer)) {
        logger_log(LOGGER_WARNING,
                   "%s fetched the whole snapshot at index %" PRIu64
                   " and is starting over: making a new copy for it",
                   replica_node_name(replica, receiver->peer), replica->send->snapshot.index);
        return true;
    }
    return false;
}

void snapshot_send_asked(struct replica *replica, uint64_t from,
                         const struct peer_snapshot_ask *ask)
{
    struct snapshot_send *send = replica->send;
    if (send->phase != COPY_READY || !is_same(&send->snapshot, &ask->snapshot)) {
        send_piece(replica, from, &ask->snapshot, ask->offset, slice_of(NULL, 0));
        return;
    }
    struct snapshot_receiver *receiver = snapshot_send_receiver(send, from);
    if (receiver != NULL) {
        receiver->asked_ms = replica->now_ms;
        if (ask->offset == 0 && begins_again(replica, receiver)) {
            send->wants_merge = true;
            drop_copy(replica);
            send_piece(replica, from, &ask->snapshot, 0, slice_of(NULL, 0));
            return;
        }
        if (ask->offset + ask->bytes == ask->snapshot.bytes) {
            receiver->has_ended = true;
        }
    }
    bool is_sound = ask->offset < ask->snapshot.bytes && ask->bytes > 0 &&
                    ask->bytes <= PEER_SNAPSHOT_PIECE_BYTES &&
                    ask->bytes <= ask->snapshot.bytes - ask->offset;
    if (is_sound) {
        /* With too many under way it is passed over, and asked again. */
        (void)order_read(replica, from, ask->offset, ask->bytes);
    }
}

static void backup_was_read(struct backup *backup, struct slice bytes)
{
    buf_clear(&backup->bytes);
    buf_append_slice(&backup->bytes, bytes);
    backup->read = bytes.size == backup->read_bytes ? BACKUP_READ_DONE : BACKUP_READ_FAILED;
}

void replica_on_copy_read(struct replica *replica, uint64_t number, struct slice bytes)
{
    struct snapshot_send *send = replica->send;
    ASSERT(replica->is_in_turn);
    uint32_t at = 0;
    while (at < send->reads_count && send->reads[at].number != number) {
        at++;
    }
    if (at == send->reads_count) {
        return; /* of a copy that was dropped meanwhile */
    }
    struct snapshot_read read = send->reads[at];
    send->reads[at] = send->reads[--send->reads_count];
    bool has_failed = bytes.size != read.bytes;
    if (read.peer == RAFT_ID_NONE && number != send->backup.read_number) {
        return; /* of a backup that has ended */
    }
    if (read.peer == RAFT_ID_NONE) {
        backup_was_read(&send->backup, bytes);
        has_failed = has_failed && !send->backup.is_held;
    } else {
        struct slice kept =
            has_failed ? slice_of(NULL, 0) : orders_keep(&replica->orders, blob_copy(bytes));
        send_piece(replica, read.peer, &send->snapshot, read.offset, kept);
    }
    if (has_failed) {
        logger_log(LOGGER_WARNING, "the copy of the snapshot at index %" PRIu64 " is unreadable",
                   send->snapshot.index);
        drop_copy(replica);
        copy_failed(replica);
    }
}

/* ---- A turn ---- */

static void offer(struct replica *replica, struct snapshot_receiver *receiver)
{
    bool asked_lately =
        receiver->asked_ms != 0 && replica->now_ms < receiver->asked_ms + ASKED_LATELY_MS;
    bool offered_lately =
        receiver->offered_ms != 0 && replica->now_ms < receiver->offered_ms + OFFER_MS;
    if (asked_lately || offered_lately || receiver->is_away) {
        return;
    }
    receiver->offered_ms = replica->now_ms;
    receiver->is_offered_again = receiver->has_ended;
    struct peer_message message = {
        .type = PEER_MESSAGE_SNAPSHOT_OFFER, .from = replica->self, .to = receiver->peer};
    message.snapshot_offer = replica->send->snapshot;
    outbox_add_message(&replica->outbox, &message);
}

static void serve_receivers(struct replica *replica)
{
    struct snapshot_send *send = replica->send;
    for (uint32_t i = 0; i < send->receivers_count; i++) {
        struct snapshot_receiver *receiver = &send->receivers[i];
        if (send->phase != COPY_MAKING && !is_in_use(replica) &&
            snapshot_space_renews_copy(replica, receiver)) {
            send->wants_merge = !replica->self_info.is_disk_low;
            if (send->phase == COPY_READY) {
                drop_copy(replica);
            }
        }
        if (serves(replica, receiver)) {
            send->needed_ms = replica->now_ms;
            offer(replica, receiver);
        } else if (!receiver->is_away && replica->now_ms >= receiver->resume_ms) {
            uint64_t log_index = replica->status.first_index - 1;
            make_copy(replica,
                      max_u64(max_u64(receiver->index, receiver->renewed_index), log_index));
        }
    }
}

static void serve_backup(struct replica *replica)
{
    struct snapshot_send *send = replica->send;
    struct backup *backup = &send->backup;
    if (backup->client == 0) {
        return;
    }
    if (replica->now_ms >= backup->used_ms + BACKUP_IDLE_MS) {
        buf_deinit(&backup->bytes);
        *backup = (struct backup){0};
        return;
    }
    if (backup->read == BACKUP_READ_WANTED) {
        bool is_ordered =
            order_read(replica, RAFT_ID_NONE, backup->read_offset, backup->read_bytes);
        backup->read = is_ordered ? BACKUP_READ_WAITS : BACKUP_READ_FAILED;
        backup->read_number = is_ordered ? send->reads_numbered : 0;
    }
    if (!backup->is_begun && snapshot_send_backup_copy(replica) == NULL) {
        if (backup->index != 0) { /* 0: it waits for its cut (shard/shard_cut.h) */
            make_copy(replica, backup->index);
        }
    }
    if (!backup->is_held) {
        send->needed_ms = replica->now_ms;
    }
}

static void serve_export(struct replica *replica)
{
    struct snapshot_send *send = replica->send;
    if (send->has_failed_export && send->phase == COPY_READY &&
        !has_other_readers(replica, RAFT_ID_NONE)) {
        drop_copy(replica); /* It may be damaged, and retries would keep it in use for ever. */
    }
    send->has_failed_export = false;
    if (send->export_index == 0) {
        return;
    }
    if (snapshot_send_has_copy(replica, send->export_index)) {
        send->asked_ms = replica->now_ms;
    } else {
        make_copy(replica, send->export_index);
    }
    send->needed_ms = replica->now_ms;
}

/* The copy's hard links keep merges from freeing space. */
static uint64_t drop_at_ms(const struct replica *replica)
{
    const struct snapshot_send *send = replica->send;
    const struct schedule_resources *resources = &replica->save->schedule.resources;
    const bool is_short =
        resources->memory_bytes != 0 && resources->disk_free_bytes < send->snapshot.bytes;
    return send->needed_ms + (is_short ? ASKED_LATELY_MS : DROP_MS);
}

void snapshot_send_turn(struct replica *replica)
{
    struct snapshot_send *send = replica->send;
    send->is_awaited = false;
    list_receivers(replica);
    serve_receivers(replica);
    serve_backup(replica);
    serve_export(replica);
    if (send->has_held_copy && !send->backup.is_held) {
        orders_add_type(&replica->orders, REPLICA_ORDER_COPY_RELEASE);
        send->has_held_copy = false;
    }
    if (send->phase == COPY_READY && replica->now_ms >= drop_at_ms(replica)) {
        drop_copy(replica);
    }
}

uint64_t snapshot_send_deadline_ms(const struct replica *replica)
{
    const struct snapshot_send *send = replica->send;
    uint64_t now_ms = replica->now_ms;
    if (send->receivers_count > 0 || send->is_awaited || send->has_held_copy) {
        return now_ms + OFFER_MS;
    }
    return send->phase == COPY_READY ? drop_at_ms(replica) : UINT64_MAX;
}

static bool is_needed(const struct replica *replica)
{
    const struct snapshot_send *send = replica->send;
    for (uint32_t i = 0; i < send->receivers_count; i++) {
        /* Later snapshots may end while the copy is being made. */
        if (send->phase == COPY_MAKING || serves(replica, &send->receivers[i])) {
            return true;
        }
    }
    return false;
}

uint64_t snapshot_send_log_needed_from(const struct replica *replica)
{
    return is_needed(replica) ? replica->send->snapshot.index : UINT64_MAX;
}

const struct peer_snapshot *snapshot_send_copy(const struct replica *replica)
{
    return snapshot_send_has_copy(replica, 0) ? &replica->send->snapshot : NULL;
}

const struct peer_snapshot *snapshot_send_backup_copy(const struct replica *replica)
{
    const struct snapshot_send *send = replica->send;
    const bool suits = send->is_whole || send->backup.is_unmerged;
    return suits && has_any_copy(replica, send->backup.index) ? &send->snapshot : NULL;
}

uint64_t snapshot_send_failures(const struct replica *replica)
{
    return replica->save->failures + replica->send->failures;
}
