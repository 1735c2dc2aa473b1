/* node_snapshot.c -- commands about snapshots of this node: BGSAVE, SAVE, LASTSAVE, DEBUG
 * RELOAD, and QUORUM BACKUP, with which a client copies the state piece by piece.
 *
 * What takes time stalls the session: the network offers the command again after every turn, and
 * what it waits for is in the session (SAVE, RELOAD) or in the one backup that there may be.
 */
#include <stdio.h>

#include "base/level.h"
#include "base/number.h"
#include "client/catch_up.h"
#include "client/executor_internal.h"
#include "client/node_commands.h"
#include "client/request/refusal.h"
#include "kv/keyspace/keyspace_slots.h"
#include "replica/call/calls.h"
#include "replica/shard/shard_cut.h"
#include "replica/shard/shards.h"
#include "replica/snapshot/snapshot.h"

enum {
    BACKUP_READ_BYTES_MAX = 1024 * 1024,
    RELOAD_WAIT_MS = 10000,
};

#define ERROR_BACKUP_BUSY "ERR another client is taking a backup of this node"
#define ERROR_NO_SPACE_TO_MERGE                                                                    \
    "ERR no disk space to merge the snapshot on this node. Run quorumctl backup FILE, with a "     \
    "quorumctl of the node's version, which needs no space there"
#define ERROR_NO_SPACE_TO_SAVE                                                                     \
    "ERR the snapshot could not be written for lack of disk space. Free up space, use another "    \
    "node, or run quorumctl backup FILE, with a quorumctl of the node's version"

static enum execute_result fail(struct session *session, const char *error)
{
    session_wait_end(session);
    reply_error(&session->reply, error);
    return EXECUTE_TAKEN;
}

/* ---- Snapshots ---- */

enum execute_result node_bgsave(struct session *session, const struct slice *arguments,
                                uint32_t arguments_count)
{
    struct replica *replica = session->executor->replica;
    if (arguments_count > 2 || (arguments_count == 2 && !slice_is_word(arguments[1], "schedule"))) {
        return fail(session, "ERR syntax error");
    }
    if (catch_up_holds(session)) {
        return EXECUTE_STALLED;
    }
    if (replica_is_state_missing(replica)) {
        return fail(session, ERROR_STATE_MISSING);
    }
    if (snapshot_save_is_running(snapshot_save_state(replica))) {
        return fail(session, "ERR Background save already in progress");
    }
    snapshot_save_request_now(replica);
    reply_status(&session->reply, "Background saving started");
    return EXECUTE_TAKEN;
}

/* Unlike in Redis, one that runs already does not refuse this: it is waited for, and if it is too
 * old, for the next one. */
enum execute_result node_save(struct session *session, const struct slice *arguments,
                              uint32_t arguments_count)
{
    (void)arguments;
    (void)arguments_count;
    struct replica *replica = session->executor->replica;
    const struct snapshot_save *save = snapshot_save_state(replica);
    if (catch_up_holds(session)) {
        return EXECUTE_STALLED;
    }
    if (replica_is_state_missing(replica)) {
        return fail(session, ERROR_STATE_MISSING);
    }
    if (session_wait_begin(session, WAIT_SNAPSHOT, WAIT_NO_DEADLINE)) {
        session->wait.snapshot.index = replica_applied_index(replica);
        session->wait.snapshot.failures = save->failures;
        snapshot_save_request_now(replica);
    }
    if (save->index >= session->wait.snapshot.index) {
        session_wait_end(session);
        reply_ok(&session->reply);
        return EXECUTE_TAKEN;
    }
    if (save->failures != session->wait.snapshot.failures) {
        return fail(session, ERROR_SAVE_FAILED);
    }
    if (snapshot_space_blocks_save(replica)) {
        return fail(session, ERROR_LOG_FULL);
    }
    snapshot_save_request(replica);
    return EXECUTE_STALLED;
}

enum execute_result node_lastsave(struct session *session, const struct slice *arguments,
                                  uint32_t arguments_count)
{
    (void)arguments;
    (void)arguments_count;
    reply_integer(&session->reply,
                  snapshot_save_state(session->executor->replica)->saved_wall_ms / 1000);
    return EXECUTE_TAKEN;
}

/* Goes on with what the disk holds, which has to be what there is in memory. */
static void take_over_saved(struct replica *replica, struct reply *reply)
{
    if (keyspace_has_stubs(replica_keyspace(replica)) && !node_debug_may_digest(replica, reply)) {
        return;
    }
    struct replica_restore *restore =
        replica_host(replica)->read_state(replica_host(replica)->context);
    if (restore == NULL) {
        reply_error(reply, "ERR the snapshot could not be read back; see the node's log");
        return;
    }
    keyspace_set_loader(restore->keyspace, &loads_of(replica)->loader);
    if (restore->meta.index != replica_applied_index(replica) ||
        keyspace_stored_hash(restore->keyspace) !=
            keyspace_stored_hash(replica_keyspace(replica))) {
        replica_restore_destroy(restore);
        reply_error(reply, "ERR the snapshot differs from the data that this node has in memory");
    } else {
        restore_take(replica, restore);
        reply_ok(reply);
    }
}

/* Waits for a snapshot of just what is applied, which takes a moment without writes. */
bool node_reload_step(struct replica *replica, uint64_t *progress, struct reply *reply)
{
    const struct snapshot_save *save = snapshot_save_state(replica);
    if (*progress == 0) {
        *progress = save->failures + 1;
        snapshot_save_request_now(replica);
    }
    if (save->index == replica_applied_index(replica) && save->phase == SAVE_IDLE) {
        take_over_saved(replica, reply);
        return true;
    }
    if (save->failures + 1 != *progress) {
        reply_error(reply, ERROR_SAVE_FAILED);
        return true;
    }
    snapshot_save_request(replica);
    return false;
}

enum execute_result node_debug_reload(struct session *session, const struct slice *arguments,
                                      uint32_t arguments_count)
{
    (void)arguments;
    (void)arguments_count;
    struct replica *replica = session->executor->replica;
    uint64_t now_ms = executor_now_ms(session->executor);
    if (session->requests_count > 0) { /* an EXEC, which is being applied */
        return fail(session, "ERR Command not allowed inside a transaction");
    }
    if (replica_is_state_missing(replica) || replica_applied_index(replica) == 0) {
        return fail(session,
                    replica_is_state_missing(replica) ? ERROR_STATE_MISSING : ERROR_NO_LEADER);
    }
    (void)session_wait_begin(session, WAIT_SNAPSHOT, now_ms + RELOAD_WAIT_MS);
    if (node_reload_step(replica, &session->wait.snapshot.failures, &session->reply)) {
        session_wait_end(session);
        return EXECUTE_TAKEN;
    }
    return now_ms < session->wait.until_ms
               ? EXECUTE_STALLED
               : fail(session, "ERR DEBUG RELOAD timed out because writes keep arriving. Try again "
                               "when there are fewer");
}

/* ---- Backups ---- */

static bool is_taken_by_another(const struct session *session)
{
    uint64_t client = snapshot_send_backup(session->executor->replica)->client;
    return client != 0 && client != session->id;
}

static void end_backup(struct replica *replica)
{
    struct backup *backup = snapshot_send_backup(replica);
    shard_cut_end(replica);
    buf_deinit(&backup->bytes);
    *backup = (struct backup){0};
}

void node_backup_leave(struct session *session)
{
    node_archive_leave(session);
    if (snapshot_send_backup(session->executor->replica)->client == session->id) {
        end_backup(session->executor->replica);
    }
}

static enum execute_result fail_backup(struct session *session, const char *error)
{
    node_backup_leave(session);
    return fail(session, error);
}

static enum execute_result fail_to_begin(struct session *session, const char *other_error)
{
    struct replica *replica = session->executor->replica;
    const bool lacks_space = snapshot_space_blocks_save(replica) ||
                             snapshot_save_state(replica)->has_failed ||
                             snapshot_send_backup(replica)->is_unmerged;
    return fail_backup(session, lacks_space ? ERROR_NO_SPACE_TO_SAVE : other_error);
}

static bool has_copy_failed(const struct session *session)
{
    struct replica *replica = session->executor->replica;
    return session->wait.snapshot.failures != snapshot_send_failures(replica) ||
           snapshot_space_blocks_save(replica);
}

static void reply_snapshot(struct reply *reply, const struct peer_snapshot *snapshot)
{
    char hash[32];
    (void)snprintf(hash, sizeof(hash), "%016llx", (unsigned long long)snapshot->hash);
    reply_map(reply, 4);
    reply_bulk_string(reply, "index");
    reply_integer(reply, (int64_t)snapshot->index);
    reply_bulk_string(reply, "term");
    reply_integer(reply, (int64_t)snapshot->term);
    reply_bulk_string(reply, "bytes");
    reply_integer(reply, (int64_t)snapshot->bytes);
    reply_bulk_string(reply, "hash");
    reply_bulk_string(reply, hash);
}

/* ---- The cut through all shards: replica/shard/shard_cut.h ---- */

static bool has_cut(const struct session *session)
{
    struct replica *replica = session->executor->replica;
    return snapshot_send_backup(replica)->client == session->id &&
           shard_cut_phase(replica) != CUT_NONE;
}

static void reply_held(struct session *session)
{
    struct buf state = {0};
    shard_state_encode(shards_state(session->executor->replica), &state);
    reply_map(&session->reply, 2);
    reply_bulk_string(&session->reply, "index");
    reply_integer(&session->reply, (int64_t)replica_applied_index(session->executor->replica));
    reply_bulk_string(&session->reply, "state");
    reply_bulk(&session->reply, buf_slice(&state));
    buf_deinit(&state);
}

static enum execute_result cut_step(struct session *session,
                                    enum cut_answer (*step)(struct replica *replica))
{
    struct replica *replica = session->executor->replica;
    struct backup *backup = snapshot_send_backup(replica);
    if (is_taken_by_another(session)) {
        return fail(session, ERROR_BACKUP_BUSY);
    }
    if (!has_cut(session)) {
        node_archive_leave(session);
        end_backup(replica);
        backup->client = session->id;
    }
    backup->used_ms = replica_now_ms(replica);
    enum cut_answer answer = step(replica);
    if (answer == CUT_ANSWER_WAIT) {
        (void)session_wait_begin(session, WAIT_SNAPSHOT, WAIT_NO_DEADLINE);
        session_park(session, QUEUE_ADMIN);
        return EXECUTE_STALLED;
    }
    if (answer == CUT_ANSWER_BROKEN) {
        return fail_backup(session,
                           "TRYAGAIN the node did not hold its log: it is not the leader of a "
                           "shard, or the hold or a transaction across shards took too long. "
                           "Start the backup again");
    }
    session_wait_end(session);
    if (shard_cut_phase(replica) == CUT_HELD) {
        reply_held(session);
    } else {
        reply_status(&session->reply, shard_cut_is_blocked(replica) ? "FULL" : "OK");
    }
    return EXECUTE_TAKEN;
}

static enum execute_result begin_at_cut(struct session *session, bool takes_unmerged)
{
    struct replica *replica = session->executor->replica;
    struct backup *backup = snapshot_send_backup(replica);
    if (session_wait_begin(session, WAIT_SNAPSHOT, WAIT_NO_DEADLINE)) {
        session->wait.snapshot.failures = snapshot_send_failures(replica);
    }
    backup->used_ms = replica_now_ms(replica);
    if (shard_cut_is_blocked(replica)) {
        return fail_backup(session, ERROR_NO_SPACE_TO_SAVE);
    }
    if (backup->is_unmerged && !takes_unmerged) {
        return fail(session, ERROR_NO_SPACE_TO_MERGE); /* The cut stays for UNMERGED. */
    }
    if (backup->is_begun) {
        session_wait_end(session);
        reply_snapshot(&session->reply, &backup->snapshot);
        return EXECUTE_TAKEN;
    }
    if (has_copy_failed(session)) {
        return fail_to_begin(session, ERROR_SAVE_FAILED);
    }
    if (shard_cut_phase(replica) != CUT_FIXED) {
        return fail_to_begin(session,
                             "TRYAGAIN the node has no snapshot of the held state; see its "
                             "log, and start the backup again");
    }
    return EXECUTE_STALLED;
}

/* ---- The copy ---- */

static enum execute_result backup_begin(struct session *session, bool takes_unmerged)
{
    struct replica *replica = session->executor->replica;
    struct backup *backup = snapshot_send_backup(replica);
    if (catch_up_holds(session)) {
        return EXECUTE_STALLED;
    }
    if (shards_need_routing(replica)) {
        return fail_backup(session,
                           "ERR this node has only one shard's data. To back up all shards, run "
                           "quorumctl backup FILE, with a quorumctl of the node's version");
    }
    if (is_taken_by_another(session)) {
        return fail(session, ERROR_BACKUP_BUSY);
    }
    if (replica_is_state_missing(replica) || replica_applied_index(replica) == 0) {
        return fail(session,
                    replica_is_state_missing(replica) ? ERROR_STATE_MISSING : ERROR_NO_LEADER);
    }
    if (session_wait_begin(session, WAIT_SNAPSHOT, WAIT_NO_DEADLINE)) {
        /* The other half of a transaction may have come here with the last slots. */
        if (calls_is_locked(replica, slice_of(NULL, 0))) {
            return fail_backup(session, "TRYAGAIN a transaction across shards has not finished on "
                                        "this node. Start the backup again");
        }
        node_archive_leave(session);
        end_backup(replica);
        backup->client = session->id;
        backup->index = replica_applied_index(replica);
        backup->is_unmerged =
            takes_unmerged && keyspace_level(replica_keyspace(replica)) >= LEVEL_STATE_BUNDLES;
        if (snapshot_save_state(replica)->has_failed) { /* The next try may be a minute away. */
            snapshot_save_request_now(replica);
        }
        session->wait.snapshot.failures = snapshot_send_failures(replica);
    }
    backup->used_ms = replica_now_ms(replica);
    if (backup->is_unmerged && !takes_unmerged) {
        return fail_backup(session, ERROR_NO_SPACE_TO_MERGE);
    }
    if (snapshot_send_backup_copy(replica) != NULL) {
        backup->is_begun = true;
        backup->snapshot = *snapshot_send_backup_copy(replica);
        session_wait_end(session);
        reply_snapshot(&session->reply, &backup->snapshot);
        return EXECUTE_TAKEN;
    }
    if (has_copy_failed(session)) {
        return fail_to_begin(session, ERROR_SAVE_FAILED);
    }
    return EXECUTE_STALLED;
}

static bool parse_piece(const struct slice *arguments, uint64_t *offset, uint64_t *count)
{
    int64_t signed_offset;
    int64_t signed_count;
    if (!number_parse_int64(arguments[0], &signed_offset) ||
        !number_parse_int64(arguments[1], &signed_count) || signed_offset < 0 || signed_count < 0 ||
        signed_count > BACKUP_READ_BYTES_MAX) {
        return false;
    }
    *offset = (uint64_t)signed_offset;
    *count = (uint64_t)signed_count;
    return true;
}

static enum execute_result reply_piece(struct session *session, struct slice bytes)
{
    session_wait_end(session);
    reply_bulk(&session->reply, bytes);
    return EXECUTE_TAKEN;
}

static enum execute_result backup_read(struct session *session, const struct slice *arguments)
{
    struct replica *replica = session->executor->replica;
    struct backup *backup = snapshot_send_backup(replica);
    uint64_t offset;
    uint64_t count;
    if (!parse_piece(arguments, &offset, &count)) {
        return fail(session, "ERR offset and count must be numbers, and count at most 1048576");
    }
    enum execute_result result;
    if (node_archive_read(session, offset, (uint32_t)count, &result)) {
        return result;
    }
    if (backup->client != session->id || !backup->is_begun) {
        return fail(session, "ERR this client has begun no backup, or it was idle for too long");
    }
    if (backup->read == BACKUP_READ_FAILED) {
        return fail_backup(session, ERROR_BACKUP_LOST);
    }
    backup->used_ms = replica_now_ms(replica);
    uint64_t left = offset < backup->snapshot.bytes ? backup->snapshot.bytes - offset : 0;
    uint32_t bytes = (uint32_t)(count < left ? count : left);
    if (bytes == 0) {
        return reply_piece(session, slice_of("", 0));
    }
    if (backup->read == BACKUP_READ_DONE) {
        backup->read = BACKUP_READ_NONE;
        if (backup->read_offset == offset && backup->read_bytes == bytes) {
            snapshot_send_note_served(replica);
            return reply_piece(session, buf_slice(&backup->bytes));
        }
    }
    if (backup->read == BACKUP_READ_NONE) {
        snapshot_send_read_for_backup(replica, offset, bytes);
    }
    (void)session_wait_begin(session, WAIT_FILE, WAIT_NO_DEADLINE);
    return EXECUTE_STALLED;
}

static enum execute_result backup_end(struct session *session)
{
    node_backup_leave(session);
    reply_ok(&session->reply);
    return EXECUTE_TAKEN;
}

enum execute_result node_quorum_backup(struct session *session, const struct slice *arguments,
                                       uint32_t arguments_count)
{
    const bool takes_unmerged = slice_is_word(arguments[2], "unmerged");
    if (arguments_count == 3 && (takes_unmerged || slice_is_word(arguments[2], "begin"))) {
        return (has_cut(session) ? begin_at_cut : backup_begin)(session, takes_unmerged);
    }
    if (arguments_count == 3 && slice_is_word(arguments[2], "prepare")) {
        return cut_step(session, shard_cut_prepare);
    }
    if (arguments_count == 3 && slice_is_word(arguments[2], "settle")) {
        return cut_step(session, shard_cut_settle);
    }
    if (arguments_count == 3 && slice_is_word(arguments[2], "hold")) {
        return cut_step(session, shard_cut_hold);
    }
    if (arguments_count == 4 && slice_is_word(arguments[2], "hold") &&
        slice_is_word(arguments[3], "unsettled")) {
        return cut_step(session, shard_cut_hold_unsettled);
    }
    if (arguments_count == 3 && slice_is_word(arguments[2], "resume")) {
        return cut_step(session, shard_cut_resume);
    }
    if (arguments_count == 5 && slice_is_word(arguments[2], "read")) {
        return backup_read(session, arguments + 3);
    }
    if (arguments_count == 3 && slice_is_word(arguments[2], "end")) {
        return backup_end(session);
    }
    if (arguments_count == 4 && slice_is_word(arguments[2], "end") &&
        slice_is_word(arguments[3], "replayed")) {
        snapshot_send_note_backup(session->executor->replica);
        return backup_end(session);
    }
    return node_archive_step(session, arguments + 2, arguments_count - 2);
}
