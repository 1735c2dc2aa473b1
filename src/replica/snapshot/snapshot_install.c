/* snapshot_install.c -- loads a fetched snapshot, and puts it in the place of the node's state.
 * snapshot_receive.c describes the phases.
 */
#include <inttypes.h>

#include "base/assert.h"
#include "base/logger.h"
#include "command/search/search_node.h"
#include "replica/apply/work.h"
#include "replica/quarantine/skips.h"
#include "replica/replica_internal.h"
#include "replica/resources/cold_limit.h"
#include "replica/resources/loads.h"
#include "replica/resources/memory_guard.h"
#include "replica/snapshot/snapshot.h"
#include "replica/step.h"
#include "replica/write/give_up.h"

enum { TURN_ROWS_BYTES = 256 * 1024 };

/* ---- Checking and loading ---- */

static bool may_have_cold_values(const struct replica *replica)
{
    return replica->cold->is_on || keyspace_has_stubs(replica->keyspace);
}

/* Loading checks every row. Only a node that must first free a sound state checks them earlier. */
void snapshot_install_verify(struct replica *replica)
{
    struct snapshot_receive *receive = replica->receive;
    const bool has_data = replica->applied_index > 0 && !replica->is_data_dropped;
    receive->needs_room =
        has_data && (may_have_cold_values(replica) ||
                     !memory_guard_fits_snapshot(replica, receive->snapshot.bytes));
    struct replica_order order = {.type = REPLICA_ORDER_RECEIVE_VERIFY,
                                  .checks_rows = receive->needs_room,
                                  .snapshot = receive->snapshot};
    orders_add(&replica->orders, &order);
    receive->phase = RECEIVE_VERIFYING;
}

void replica_on_received_verified(struct replica *replica, enum result result,
                                  const struct replica_state_meta *meta)
{
    struct snapshot_receive *receive = replica->receive;
    ASSERT(replica->is_in_turn);
    ASSERT(receive->phase == RECEIVE_VERIFYING);
    if (result == RESULT_OK &&
        (meta->index != receive->snapshot.index || meta->term != receive->snapshot.term)) {
        result = RESULT_CORRUPT;
    }
    if (result == RESULT_OK) {
        result = replica_restore_begin(meta, &receive->restore);
    }
    if (result != RESULT_OK) {
        receive->space.overruns += result == RESULT_FULL;
        snapshot_receive_give_up(replica, result_text(result));
        return;
    }
    receive->is_unsound = false;
    receive->loaded_bytes = 0;
    receive->phase = RECEIVE_LOADING;
    const struct peer_memory *memory = &replica->self_info.memory;
    replica_restore_allow_cold(receive->restore, memory->limit_bytes == 0
                                                     ? UINT64_MAX
                                                     : memory_guard_safe_bytes(memory, 0));
    /* Cold values cannot be read while the files are replaced, and the others fill the memory. */
    receive->awaits_room =
        replica->is_data_dropped || may_have_cold_values(replica) || receive->needs_room;
    if (!receive->awaits_room) {
        orders_add_type(&replica->orders, REPLICA_ORDER_RECEIVE_LOAD);
    }
}

/* A script that waits for further entries never gets them if the others have dropped them. */
static void give_up_waiting_script(struct replica *replica)
{
    if (replica->work->waits) {
        replica->is_state_missing = true;
        give_up_paused_work(replica);
    }
}

bool snapshot_install_drop_data(struct replica *replica, const char *resource)
{
    give_up_waiting_script(replica);
    if (replica_is_paused(replica)) {
        return false;
    }
    if (replica->is_data_dropped) {
        return true;
    }
    logger_log(LOGGER_NOTICE,
               "there is no %s for two states: this node frees its data, and serves no clients "
               "until it has loaded the snapshot",
               resource);
    if (!replica->is_state_missing) {
        replica->receive->dropped_index = replica->applied_index;
    }
    replica->is_state_missing = true;
    replica->is_data_dropped = true;
    snapshot_save_abandon(replica);
    search_node_attach(replica->search, NULL);
    keyspace_drop_data(replica->keyspace);
    loads_attach(replica);
    /* The change feed reads the present value of each key that it reports. */
    change_log_restart(&replica->changes, replica->applied_index + 1);
    return true;
}

/* All old data goes first: memory that is only partly freed may not suit the new values. */
static void make_room(struct replica *replica)
{
    struct snapshot_receive *receive = replica->receive;
    if (!snapshot_receive_is_of_use(replica, receive->snapshot.index)) {
        receive->awaits_room = false;
        snapshot_receive_give_up(replica, "this node has caught up from the Raft log instead");
        return;
    }
    if (snapshot_install_drop_data(replica, "memory") &&
        !keyspace_do_housekeeping(replica->keyspace) &&
        search_node_freeing_bytes(replica->search) == 0) {
        receive->awaits_room = false;
        orders_add_type(&replica->orders, REPLICA_ORDER_RECEIVE_LOAD);
    }
}

/* Why the snapshot that was loaded is no good; NULL: it is. */
static const char *find_objection(const struct replica *replica)
{
    const struct snapshot_receive *receive = replica->receive;
    enum result result = receive->load_result;
    if (result != RESULT_OK || receive->is_unsound) {
        return result_text(result == RESULT_OK ? RESULT_CORRUPT : result);
    }
    if (!snapshot_receive_is_of_use(replica, receive->snapshot.index)) {
        return "this node has caught up from the Raft log instead";
    }
    return NULL;
}

/* No other state takes the place of this one while a script is at work on it. A snapshot that is no
 * good makes way for the next at once. */
static void install_if_possible(struct replica *replica)
{
    struct snapshot_receive *receive = replica->receive;
    if (!receive->is_loaded) {
        return;
    }
    const char *objection = find_objection(replica);
    if (objection != NULL) {
        receive->is_loaded = false;
        snapshot_receive_give_up(replica, objection);
        return;
    }
    give_up_waiting_script(replica);
    if (!replica_is_paused(replica)) {
        receive->is_loaded = false;
        receive->phase = RECEIVE_INSTALLING;
        orders_add_type(&replica->orders, REPLICA_ORDER_RECEIVE_INSTALL);
    }
}

bool replica_on_received_rows(struct replica *replica, struct slice rows, bool is_last,
                              enum result result)
{
    struct snapshot_receive *receive = replica->receive;
    ASSERT(replica->is_in_turn);
    ASSERT(receive->phase == RECEIVE_LOADING);
    if (result == RESULT_OK && !receive->is_unsound) {
        receive->is_unsound = replica_restore_rows(receive->restore, rows) != RESULT_OK;
    }
    if (is_last && result == RESULT_OK && !receive->is_unsound) {
        receive->is_unsound = replica_restore_end(receive->restore) != RESULT_OK;
    }
    if (is_last || result != RESULT_OK) {
        receive->is_loaded = true;
        receive->load_result = result;
        install_if_possible(replica);
        return false;
    }
    receive->turn_bytes += rows.size;
    receive->loaded_bytes += rows.size;
    return receive->turn_bytes < TURN_ROWS_BYTES;
}

void snapshot_install_turn(struct replica *replica)
{
    if (replica->receive->awaits_room) {
        make_room(replica);
    }
    install_if_possible(replica);
}

/* ---- The swap ---- */

/* Of this node's own writes, those the snapshot covers were applied, where they had no replies.
 * This comes before the swap: a read that was confirmed already, and stood behind one of them, is
 * answered from the old state, for the new one also has the writes that its client sent behind it.
 *
 * A snapshot from behind a removal of this node does not tell any more which they were: it has no
 * row of this node, or one of later incarnations alone if the node was added again. None of them
 * may be sent again under another incarnation, as they would be once it is a member (M12). */
static void give_up_own_batches(struct replica *replica, const struct sequences *sequences)
{
    bool is_known = false;
    for (uint32_t i = 0; i < sequences->count; i++) {
        const struct sequence_row *row = &sequences->rows[i];
        bool is_own = row->origin == replica->self;
        is_known = is_known || (is_own && row->incarnation <= replica->incarnation);
        if (is_own && row->incarnation == replica->incarnation) {
            give_up_covered(replica, row->sequence);
        }
    }
    if (!is_known) {
        give_up_sent(replica);
    }
}

static void tell_raft(struct replica *replica, const struct peer_snapshot *snapshot)
{
    if (snapshot->index < replica->status.first_index) {
        return; /* the log begins right behind it: there is nothing to change */
    }
    struct raft_event event = {.type = RAFT_EVENT_SNAPSHOT_INSTALLED};
    event.snapshot =
        (struct raft_snapshot){snapshot->index, snapshot->term, &replica->applied_configuration};
    (void)replica_step(replica, &event);
}

void replica_on_received_installed(struct replica *replica, enum result result)
{
    struct snapshot_receive *receive = replica->receive;
    ASSERT(replica->is_in_turn);
    ASSERT(receive->phase == RECEIVE_INSTALLING);
    if (result != RESULT_OK) {
        receive->space.overruns += result == RESULT_FULL;
        snapshot_save_abandon(replica);
        snapshot_receive_give_up(replica, result_text(result));
        return;
    }
    struct replica_restore *restore = receive->restore;
    receive->restore = NULL;
    receive->phase = RECEIVE_NONE;
    receive->installs++;
    receive->space.overruns = 0;
    replica->is_state_missing = false;
    give_up_own_batches(replica, &restore->state.sequences);
    replica->is_data_dropped = false;
    restore_take(replica, restore);
    replica->audience.skip_entries(replica->audience.context);
    skips_note_snapshot(replica->skips);
    replica->configuration_changed = true;
    logger_log(LOGGER_NOTICE, "installed the snapshot at index %" PRIu64 " from %s",
               receive->snapshot.index, replica_node_name(replica, receive->source));
    tell_raft(replica, &receive->snapshot);
}
