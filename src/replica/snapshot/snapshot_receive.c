/* snapshot_receive.c -- a node that cannot go on from the log fetches its leader's state.
 *
 * DESIGN.
 *
 *         offer            all pieces           verified             all rows          installed
 *   NONE -------> FETCHING ----------> VERIFYING ----------> LOADING ---------> INSTALLING -------+
 *    ^               |                     |                    |                   |             |
 *    +---------------+---------------------+--------------------+-------------------+-------------+
 *        given up: the snapshot is gone, does not verify, does not load, or is not needed any more
 *
 * FETCHING keeps a window of pieces asked for, and writes them in order. What has come survives
 * a broken link, a restart of either end, and a new leader, as long as somebody offers the same
 * file: the receiver asks for what it lacks. A node that was restarted begins in FETCHING if it has
 * a part of a snapshot, and nobody to ask until it is offered that. The rows are loaded into a
 * keyspace of their own while the old one goes on serving; only in INSTALLING nothing is applied,
 * because whatever is in state.db must be what the keyspace grows from. Then the new state takes
 * the place of the old one in a single step, and raft is told.
 *
 * A node that has no memory for two states frees its databases before it loads the verified file,
 * and counts as one without a state from then on. Its files do not change before INSTALLING. So
 * after a crash it starts from its old state, and after a failure it asks for another snapshot.
 * A node without disk space for two states also deletes its files: see snapshot_space.h.
 *
 * The replies of this node's own writes that the snapshot covers are lost: their clients are told
 * that the outcome is not known, while the old state is still there for the reads between them.
 */
#include <inttypes.h>

#include "base/assert.h"
#include "base/logger.h"
#include "base/min_max.h"
#include "replica/members/node_info.h"
#include "replica/quarantine/skips.h"
#include "replica/replica_internal.h"
#include "replica/snapshot/snapshot.h"
#include "replica/time/round_trips.h"

enum {
    ASK_AGAIN_MS = 1000,
    /* A source this silent gives way to another one that offers a snapshot. */
    SOURCE_SILENT_MS = 2000,
    PATIENCE_MS_WITHOUT_ROOM = 60 * 1000,
    WANTED_MS = 1000,
    PROGRESS_MS = 5000,
    /* Pieces that wait for a disk that is slower than the network: more are not asked for. */
    BACKLOG_BYTES_MAX = 8 * 1024 * 1024,
};

bool snapshot_receive_holds_apply(const struct replica *replica)
{
    return replica->is_state_missing || replica->receive->phase == RECEIVE_INSTALLING;
}

static bool is_source_silent(const struct replica *replica)
{
    return replica->receive->source == RAFT_ID_NONE ||
           replica->now_ms >= replica->receive->heard_ms + SOURCE_SILENT_MS;
}

bool snapshot_receive_is_advancing(const struct replica *replica)
{
    enum receive_phase phase = replica->receive->phase;
    return phase == RECEIVE_FETCHING ? !is_source_silent(replica) : phase != RECEIVE_NONE;
}

static void forget_pieces(struct snapshot_receive *receive)
{
    for (uint32_t i = 0; i < RECEIVE_WINDOW_MAX; i++) {
        blob_release(receive->slots[i].bytes);
        receive->slots[i] = (struct receive_slot){0};
    }
}

void snapshot_receive_deinit(struct replica *replica)
{
    forget_pieces(replica->receive);
    replica_restore_destroy(replica->receive->restore);
}

void snapshot_receive_give_up(struct replica *replica, const char *reason)
{
    struct snapshot_receive *receive = replica->receive;
    logger_log(LOGGER_NOTICE, "stopped fetching the snapshot at index %" PRIu64 ": %s",
               receive->snapshot.index, reason);
    forget_pieces(receive);
    replica_restore_destroy(receive->restore);
    receive->restore = NULL;
    receive->phase = RECEIVE_NONE;
    orders_add_type(&replica->orders, REPLICA_ORDER_RECEIVE_DROP);
}

void snapshot_receive_want(struct replica *replica, uint64_t index)
{
    replica->receive->wanted_index = index;
}

bool snapshot_receive_is_wanted(const struct replica *replica)
{
    return replica->receive->wanted_index > replica->applied_index;
}

static bool asks_for_snapshot(const struct replica *replica)
{
    return replica->is_state_missing || snapshot_receive_is_wanted(replica) ||
           snapshot_space_has_stopped(replica);
}

/* The state on disk must not go back behind what the node had before it dropped its data. */
static uint64_t least_index(const struct replica *replica)
{
    uint64_t index = snapshot_space_has_stopped(replica) ? replica->applied_index + 1
                                                         : replica->receive->dropped_index;
    return index > replica->receive->wanted_index ? index : replica->receive->wanted_index;
}

bool snapshot_receive_is_of_use(const struct replica *replica, uint64_t index)
{
    if (index < least_index(replica) || skips_spoil_snapshot(replica, index)) {
        return false;
    }
    return replica->is_state_missing ? index + 1 >= replica->status.first_index
                                     : index > replica->applied_index;
}

/* ---- Fetching ---- */

static struct receive_slot *slot_at(struct snapshot_receive *receive, uint64_t offset)
{
    return &receive->slots[offset / PEER_SNAPSHOT_PIECE_BYTES % RECEIVE_WINDOW_MAX];
}

static uint64_t window(const struct replica *replica)
{
    uint64_t trip_ms = round_trips_estimate_us(replica, replica->receive->source) / 1000;
    uint64_t pieces = (1 + trip_ms / RECEIVE_WINDOW_MS) * RECEIVE_WINDOW;
    return pieces < RECEIVE_WINDOW_MAX ? pieces : RECEIVE_WINDOW_MAX;
}

static uint32_t piece_bytes(const struct peer_snapshot *snapshot, uint64_t offset)
{
    uint64_t left = snapshot->bytes - offset;
    return left < PEER_SNAPSHOT_PIECE_BYTES ? (uint32_t)left : PEER_SNAPSHOT_PIECE_BYTES;
}

static bool is_same(const struct peer_snapshot *a, const struct peer_snapshot *b)
{
    return a->index == b->index && a->term == b->term && a->bytes == b->bytes && a->hash == b->hash;
}

/* Whatever was asked for is asked for again. */
static void ask_anew(struct snapshot_receive *receive)
{
    receive->is_broken_off = true;
    for (uint32_t i = 0; i < RECEIVE_WINDOW_MAX; i++) {
        receive->slots[i].asked_ms = 0;
    }
}

void snapshot_receive_link_changed(struct replica *replica, uint64_t peer)
{
    if (replica->receive->phase == RECEIVE_FETCHING && replica->receive->source == peer) {
        ask_anew(replica->receive);
    }
}

static void begin(struct replica *replica, uint64_t from, const struct peer_snapshot *snapshot)
{
    struct snapshot_receive *receive = replica->receive;
    if (!snapshot_space_accepts(replica, from, snapshot)) {
        return;
    }
    logger_log(LOGGER_NOTICE,
               "fetching the snapshot at index %" PRIu64 " (%" PRIu64 " bytes) from %s",
               snapshot->index, snapshot->bytes, replica_node_name(replica, from));
    forget_pieces(receive);
    receive->phase = RECEIVE_FETCHING;
    receive->source = from;
    receive->snapshot = *snapshot;
    receive->written = 0;
    receive->heard_ms = replica->now_ms;
    receive->is_broken_off = false;
    struct replica_order order = {.type = REPLICA_ORDER_RECEIVE_BEGIN, .snapshot = *snapshot};
    orders_add(&replica->orders, &order);
}

void snapshot_receive_start_from(struct replica *replica, const struct replica_transfers *transfers)
{
    struct snapshot_receive *receive = replica->receive;
    if (transfers->received.index == 0) {
        return;
    }
    receive->phase = RECEIVE_FETCHING;
    receive->source = RAFT_ID_NONE;
    receive->snapshot = transfers->received;
    receive->written = transfers->received_bytes;
    receive->heard_ms = replica->now_ms;
    receive->is_broken_off = true;
    if (receive->written % PEER_SNAPSHOT_PIECE_BYTES != 0 &&
        receive->written != receive->snapshot.bytes) {
        snapshot_receive_give_up(replica, "the part already received used a different chunk size");
    }
}

/* Writes what came in order, and has the whole file checked once it is there. */
static void write_pieces(struct replica *replica)
{
    struct snapshot_receive *receive = replica->receive;
    const struct peer_snapshot *snapshot = &receive->snapshot;
    while (receive->written < snapshot->bytes) {
        struct receive_slot *slot = slot_at(receive, receive->written);
        if (slot->bytes == NULL) {
            return;
        }
        struct replica_order order = {.type = REPLICA_ORDER_RECEIVE_WRITE,
                                      .bytes = orders_keep(&replica->orders, slot->bytes)};
        orders_add(&replica->orders, &order);
        receive->written += order.bytes.size;
        *slot = (struct receive_slot){0};
    }
    snapshot_install_verify(replica);
}

static void note_resumption(struct replica *replica)
{
    struct snapshot_receive *receive = replica->receive;
    if (receive->is_broken_off && receive->written > 0) {
        receive->resumptions++;
        logger_log(LOGGER_NOTICE,
                   "resuming the transfer of the snapshot at index %" PRIu64 " from %s: %" PRIu64
                   " of %" PRIu64 " bytes were already received",
                   receive->snapshot.index, replica_node_name(replica, receive->source),
                   receive->written, receive->snapshot.bytes);
    }
    receive->is_broken_off = false;
}

void snapshot_receive_offer(struct replica *replica, uint64_t from,
                            const struct peer_snapshot *snapshot)
{
    struct snapshot_receive *receive = replica->receive;
    if (replica->status.role == RAFT_LEADER || snapshot->index == 0 || snapshot->bytes == 0 ||
        !snapshot_receive_is_of_use(replica, snapshot->index)) {
        return; /* raft finds by itself that this node can go on from the log */
    }
    switch (receive->phase) {
    case RECEIVE_NONE:
        begin(replica, from, snapshot);
        break;
    case RECEIVE_FETCHING: {
        bool is_silent = is_source_silent(replica);
        if (is_same(&receive->snapshot, snapshot)) {
            if (receive->source != from && is_silent) {
                receive->source = from;
                ask_anew(receive);
                if (receive->written == snapshot->bytes) {
                    note_resumption(replica);
                    write_pieces(replica);
                }
            }
        } else if (receive->source == from || is_silent) {
            begin(replica, from, snapshot);
        }
        break;
    }
    case RECEIVE_VERIFYING:
    case RECEIVE_LOADING:
    case RECEIVE_INSTALLING:
        break; /* it is as good as there */
    }
}

void snapshot_receive_piece(struct replica *replica, uint64_t from,
                            const struct peer_snapshot_piece *piece)
{
    struct snapshot_receive *receive = replica->receive;
    if (receive->phase != RECEIVE_FETCHING || !is_same(&receive->snapshot, &piece->snapshot)) {
        return;
    }
    if (piece->bytes.size == 0) {
        if (from == receive->source) {
            snapshot_receive_give_up(replica, "the sender no longer has it");
        }
        return;
    }
    bool is_awaited =
        piece->offset % PEER_SNAPSHOT_PIECE_BYTES == 0 && piece->offset >= receive->written &&
        piece->offset < receive->snapshot.bytes &&
        piece->offset - receive->written < window(replica) * PEER_SNAPSHOT_PIECE_BYTES &&
        piece->bytes.size == piece_bytes(&receive->snapshot, piece->offset);
    struct receive_slot *slot = slot_at(receive, piece->offset);
    if (!is_awaited || slot->bytes != NULL) {
        return;
    }
    note_resumption(replica);
    receive->heard_ms = replica->now_ms;
    slot->bytes = blob_copy(piece->bytes);
    write_pieces(replica);
}

void replica_note_receive_backlog(struct replica *replica, uint64_t bytes)
{
    replica->receive->backlog_bytes = bytes;
}

static void ask_pieces(struct replica *replica)
{
    struct snapshot_receive *receive = replica->receive;
    if (receive->source == RAFT_ID_NONE) {
        return;
    }
    if (receive->backlog_bytes >= BACKLOG_BYTES_MAX) {
        receive->heard_ms = replica->now_ms; /* It is this node that is slow, not the source. */
        return;
    }
    uint64_t pieces = window(replica);
    for (uint64_t i = 0; i < pieces; i++) {
        uint64_t offset = receive->written + i * PEER_SNAPSHOT_PIECE_BYTES;
        if (offset >= receive->snapshot.bytes) {
            return;
        }
        struct receive_slot *slot = slot_at(receive, offset);
        /* While pieces come, the others are on their way, however slowly. */
        uint64_t last_ms = slot->asked_ms > receive->heard_ms ? slot->asked_ms : receive->heard_ms;
        uint64_t again_ms = last_ms + ASK_AGAIN_MS + round_trips_allowance_ms(replica);
        bool is_asked = slot->asked_ms != 0 && replica->now_ms < again_ms;
        if (slot->bytes != NULL || is_asked) {
            continue;
        }
        slot->asked_ms = replica->now_ms;
        struct peer_message message = {
            .type = PEER_MESSAGE_SNAPSHOT_ASK, .from = replica->self, .to = receive->source};
        message.snapshot_ask = (struct peer_snapshot_ask){receive->snapshot, offset,
                                                          piece_bytes(&receive->snapshot, offset)};
        outbox_add_message(&replica->outbox, &message);
    }
}

/* ---- A turn ---- */

static void say_state_is_missing(struct replica *replica)
{
    struct snapshot_receive *receive = replica->receive;
    if (receive->wanted_ms != 0 && replica->now_ms < receive->wanted_ms + WANTED_MS) {
        return;
    }
    receive->wanted_ms = replica->now_ms;
    if (replica->status.role == RAFT_LEADER) {
        if (!snapshot_receive_is_wanted(replica)) { /* else skip_survey.c chooses a successor */
            replica_transfer_leadership(replica);   /* to one that can answer */
        }
    } else if (replica->status.leader != RAFT_ID_NONE) {
        struct peer_message message = {.type = PEER_MESSAGE_SNAPSHOT_WANTED,
                                       .from = replica->self,
                                       .to = replica->status.leader};
        message.snapshot_wanted = replica->status.first_index - 1;
        if (message.snapshot_wanted < least_index(replica)) {
            message.snapshot_wanted = least_index(replica);
        }
        outbox_add_message(&replica->outbox, &message);
    }
}

/* What has come is kept for long, unless its room is needed. */
static uint64_t patience_ms(const struct replica *replica)
{
    return replica->self_info.is_disk_low ? PATIENCE_MS_WITHOUT_ROOM : SNAPSHOT_PATIENCE_MS;
}

void replica_note_verified_bytes(struct replica *replica, uint64_t bytes)
{
    replica->receive->verified_bytes = bytes;
}

struct receive_progress snapshot_receive_progress(const struct replica *replica)
{
    const struct snapshot_receive *receive = replica->receive;
    struct receive_progress progress = {"fetched", receive->written};
    if (receive->phase == RECEIVE_VERIFYING) {
        progress = (struct receive_progress){"verified", receive->verified_bytes};
    } else if (receive->phase >= RECEIVE_LOADING) {
        progress = (struct receive_progress){"loaded", receive->loaded_bytes};
    }
    progress.bytes = min_u64(progress.bytes, receive->snapshot.bytes);
    return progress;
}

static void report_progress(struct replica *replica)
{
    struct snapshot_receive *receive = replica->receive;
    if (receive->phase == RECEIVE_NONE || receive->source == RAFT_ID_NONE) {
        receive->reported_ms = replica->now_ms;
    } else if (replica->now_ms >= receive->reported_ms + PROGRESS_MS) {
        const struct receive_progress progress = snapshot_receive_progress(replica);
        receive->reported_ms = replica->now_ms;
        logger_log(LOGGER_NOTICE, "snapshot transfer: %s %" PRIu64 " MB of %" PRIu64 " MB",
                   progress.step, progress.bytes >> 20, receive->snapshot.bytes >> 20);
    }
}

void snapshot_receive_turn(struct replica *replica)
{
    struct snapshot_receive *receive = replica->receive;
    report_progress(replica);
    snapshot_space_turn(replica);
    if (asks_for_snapshot(replica)) {
        say_state_is_missing(replica);
    }
    snapshot_install_turn(replica);
    if (replica->self_info.lacks_state != replica->is_state_missing) {
        replica->self_info.lacks_state = replica->is_state_missing;
        announce_to_all(replica);
    }
    if (receive->phase != RECEIVE_FETCHING) {
        return;
    }
    if (!snapshot_receive_is_of_use(replica, receive->snapshot.index)) {
        snapshot_receive_give_up(replica, "this node has caught up from the Raft log instead");
    } else if (replica->now_ms >= receive->heard_ms + patience_ms(replica)) {
        snapshot_receive_give_up(replica, "the sender stopped responding");
    } else {
        ask_pieces(replica);
    }
}

uint64_t snapshot_receive_deadline_ms(const struct replica *replica)
{
    const struct snapshot_receive *receive = replica->receive;
    if (receive->phase == RECEIVE_FETCHING) {
        return replica->now_ms + ASK_AGAIN_MS;
    }
    if (receive->awaits_room) {
        return replica->now_ms + 1;
    }
    return asks_for_snapshot(replica) ? receive->wanted_ms + WANTED_MS : UINT64_MAX;
}
