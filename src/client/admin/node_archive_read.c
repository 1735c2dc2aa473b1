/* node_archive_read.c -- the steps of QUORUM BACKUP by which an archiver reads any node: LOG,
 * PIN, FILES, MERGED-FILES, SAVED-FILES, and READ after the last three. They do not use the node's
 * one ordinary backup (node_snapshot.c). */
#include <stdio.h>

#include "base/hash.h"
#include "base/min_max.h"
#include "base/number.h"
#include "client/catch_up.h"
#include "client/executor_internal.h"
#include "client/node_commands.h"
#include "client/request/refusal.h"
#include "replica/snapshot/archive_source.h"
#include "replica/snapshot/snapshot.h"
#include "wire/entry_run.h"

#define ERROR_TOO_MANY "TRYAGAIN too many archivers are reading this node"

static enum execute_result fail(struct session *session, const char *error)
{
    session_wait_end(session);
    reply_error(&session->reply, error);
    return EXECUTE_TAKEN;
}

static void reply_number(struct reply *reply, const char *name, uint64_t value)
{
    reply_bulk_string(reply, name);
    reply_integer(reply, (int64_t)value);
}

static void reply_hash(struct reply *reply, uint64_t hash)
{
    char text[32];
    (void)snprintf(text, sizeof(text), "%016llx", (unsigned long long)hash);
    reply_bulk_string(reply, "hash");
    reply_bulk_string(reply, text);
}

static void reply_group(struct session *session)
{
    struct replica_status status;
    char text[2 * RAFT_CLUSTER_ID_BYTES + 1];
    replica_get_status(session->executor->replica, &status);
    for (size_t i = 0; i < RAFT_CLUSTER_ID_BYTES; i++) {
        (void)snprintf(text + 2 * i, 3, "%02x", status.cluster_id[i]);
    }
    reply_bulk_string(&session->reply, "group");
    reply_bulk_string(&session->reply, text);
}

/* ---- LOG ---- */

struct log_reply {
    uint64_t offset; /* in the first entry */
    struct buf run;
    uint64_t more;
    bool is_offset_bad;
};

/* Appends the part of an entry from reply->offset on, as far as the reply has room. */
static void put_first(struct log_reply *reply, const struct raft_entry *entry)
{
    struct slice payload = blob_slice(entry->payload);
    entry_run_put_head(&reply->run, &(struct entry_run_head){entry->index, entry->term, entry->type,
                                                             (uint32_t)payload.size});
    uint64_t head_bytes = buf_size(&reply->run);
    if (reply->offset >= head_bytes + payload.size) {
        reply->is_offset_bad = true;
        return;
    }
    buf_consume(&reply->run, min_u64(reply->offset, head_bytes));
    uint64_t from = max_u64(reply->offset, head_bytes) - head_bytes;
    uint64_t bytes = min_u64(payload.size - from, ENTRY_RUN_REPLY_BYTES - buf_size(&reply->run));
    if (bytes > 0) {
        buf_append(&reply->run, payload.bytes + from, bytes);
    }
    reply->more = payload.size - from - bytes;
}

/* Returns whether the reply may take the next entry too. */
static bool put_entry(struct log_reply *reply, const struct raft_entry *entry)
{
    if (buf_size(&reply->run) == 0) {
        put_first(reply, entry);
        return reply->offset == 0 && reply->more == 0;
    }
    uint64_t bytes = (uint64_t)raft_entry_bytes(entry) + ENTRY_RUN_HEAD_BYTES_MAX;
    if (buf_size(&reply->run) + bytes > ENTRY_RUN_REPLY_BYTES) {
        return false;
    }
    entry_run_put(&reply->run, entry);
    return true;
}

static enum result fill_reply(struct session *session, uint64_t index, struct log_reply *reply)
{
    struct replica *replica = session->executor->replica;
    const struct raft_entry *entry = archive_source_cached(replica, index);
    if (entry != NULL || index > replica_raft_status(replica)->commit_index) {
        while (entry != NULL && put_entry(reply, entry)) {
            entry = archive_source_cached(replica, ++index);
        }
        return RESULT_OK;
    }
    struct archive_entries read = {0};
    enum result result = archive_source_read_log(replica, session->id, index, &read);
    uint32_t at = 0;
    while (result == RESULT_OK && at < read.count && put_entry(reply, &read.entries[at])) {
        at++;
    }
    return result;
}

static void reply_log(struct session *session, const struct log_reply *log)
{
    struct replica *replica = session->executor->replica;
    struct reply *reply = &session->reply;
    reply_map(reply, 6);
    reply_group(session);
    reply_number(reply, "applied", replica_applied_index(replica));
    reply_number(reply, "commit", replica_raft_status(replica)->commit_index);
    reply_bulk_string(reply, "entries");
    reply_bulk(reply, buf_slice(&log->run));
    reply_hash(reply, hash_bytes(0, buf_slice(&log->run)));
    reply_number(reply, "more", log->more);
}

static void end_log(struct session *session)
{
    const struct replica_host *host = replica_host(session->executor->replica);
    if (host->archive != NULL) {
        host->archive->end_log(host->context, session->id);
    }
}

enum execute_result node_archive_log(struct session *session, const struct slice *arguments,
                                     uint32_t arguments_count)
{
    struct log_reply log = {.offset = 0};
    uint64_t index = 0;
    if (!number_parse_uint64(arguments[0], &index) || index == 0 ||
        (arguments_count > 1 && !number_parse_uint64(arguments[1], &log.offset))) {
        return fail(session,
                    "ERR index must be a positive integer, and offset must not be negative");
    }
    enum result result = fill_reply(session, index, &log);
    if (result == RESULT_BUSY) {
        (void)session_wait_begin(session, WAIT_FILE, WAIT_NO_DEADLINE);
        return EXECUTE_STALLED;
    }
    session_wait_end(session);
    if (result == RESULT_LIMIT) {
        reply_error(&session->reply, ERROR_TOO_MANY);
    } else if (result != RESULT_OK) {
        reply_error_format(&session->reply,
                           "NOLOG this node no longer has the log entry %llu. Ask another node, or "
                           "take a new snapshot",
                           (unsigned long long)index);
    } else if (log.is_offset_bad) {
        reply_error(&session->reply, "ERR offset is beyond the end of that entry");
    } else {
        reply_log(session, &log);
    }
    if (log.more == 0) { /* A large entry is read from the disk only once. */
        end_log(session);
    }
    buf_deinit(&log.run);
    return EXECUTE_TAKEN;
}

/* ---- FILES ---- */

static void end_files(struct session *session)
{
    const struct replica_host *host = replica_host(session->executor->replica);
    snapshot_pin_end(session->executor->replica, session->id);
    if (host->archive != NULL) {
        host->archive->end_files(host->context, session->id);
    }
}

void node_archive_leave(struct session *session)
{
    end_log(session);
    end_files(session);
}

static void reply_files(struct session *session, const struct archive_files *files)
{
    struct reply *reply = &session->reply;
    reply_map(reply, 6);
    reply_group(session);
    reply_number(reply, "index", files->index);
    reply_number(reply, "term", files->term);
    reply_number(reply, "bytes", files->bytes);
    reply_hash(reply, files->hash);
    reply_bulk_string(reply, "files");
    reply_array(reply, files->count);
    for (uint32_t i = 0; i < files->count; i++) {
        reply_map(reply, 2);
        reply_number(reply, "bytes", files->file_bytes[i]);
        reply_hash(reply, files->file_hashes[i]);
    }
}

static enum execute_result fail_files(struct session *session, const char *error)
{
    end_files(session);
    return fail(session, error);
}

static enum execute_result open_files(struct session *session, bool merges)
{
    const struct replica_host *host = replica_host(session->executor->replica);
    const bool awaits_save = merges || snapshot_save_state(session->executor->replica)->is_whole;
    if (awaits_save && snapshot_space_blocks_save(session->executor->replica)) {
        return fail_files(session, ERROR_LOG_FULL);
    }
    struct archive_files files;
    enum result result =
        host->archive == NULL
            ? RESULT_IO
            : host->archive->open_files(host->context, session->id, merges, &files);
    snapshot_pin_end(session->executor->replica, session->id); /* Later saves follow that call. */
    if (result == RESULT_BUSY) {
        return EXECUTE_STALLED;
    }
    if (result != RESULT_OK) {
        return fail_files(session, result == RESULT_LIMIT
                                       ? ERROR_TOO_MANY
                                       : "ERR this node cannot read its snapshot; see its log, and "
                                         "ask another node");
    }
    session_wait_end(session);
    reply_files(session, &files);
    return EXECUTE_TAKEN;
}

enum execute_result node_archive_pin(struct session *session)
{
    if (catch_up_holds(session)) { /* The mark of an earlier set must not be taken for the next. */
        return EXECUTE_STALLED;
    }
    if (session_wait_begin(session, WAIT_SNAPSHOT, WAIT_NO_DEADLINE)) {
        node_backup_leave(session);
    }
    if (!snapshot_pin_begin(session->executor->replica, session->id)) {
        return EXECUTE_STALLED;
    }
    session_wait_end(session);
    reply_ok(&session->reply);
    return EXECUTE_TAKEN;
}

enum execute_result node_archive_files(struct session *session, bool merges)
{
    struct replica *replica = session->executor->replica;
    const struct snapshot_save *save = snapshot_save_state(replica);
    const bool is_pinned = snapshot_pin_is_held_by(replica, session->id);
    if (catch_up_holds(session)) {
        return EXECUTE_STALLED;
    }
    if (replica_is_state_missing(replica) || replica_applied_index(replica) == 0) {
        return fail_files(session, replica_is_state_missing(replica) ? ERROR_STATE_MISSING
                                                                     : ERROR_NO_LEADER);
    }
    if (session_wait_begin(session, WAIT_SNAPSHOT, WAIT_NO_DEADLINE)) {
        if (!is_pinned) {
            node_backup_leave(session);
        }
        session->wait.snapshot.index = replica_applied_index(replica);
        session->wait.snapshot.failures = save->failures;
    }
    if (is_pinned) {
        const uint64_t index = snapshot_pin_await(replica);
        if (index == 0) {
            return EXECUTE_STALLED;
        }
        session->wait.snapshot.index = index;
    }
    if (save->index >= session->wait.snapshot.index) {
        return open_files(session, merges);
    }
    if (save->failures != session->wait.snapshot.failures) {
        return fail_files(session, ERROR_SAVE_FAILED);
    }
    if (snapshot_space_blocks_save(replica)) {
        return fail_files(session, ERROR_LOG_FULL);
    }
    snapshot_save_request(replica);
    return EXECUTE_STALLED;
}

enum execute_result node_archive_saved_files(struct session *session)
{
    struct replica *replica = session->executor->replica;
    if (replica_is_state_missing(replica)) {
        return fail_files(session, "ERR this node has no saved snapshot. If its disk is full, free "
                                   "up space there, or use another node");
    }
    if (session_wait_begin(session, WAIT_SNAPSHOT, WAIT_NO_DEADLINE)) {
        node_backup_leave(session);
    }
    return open_files(session, false);
}

bool node_archive_read(struct session *session, uint64_t offset, uint32_t bytes,
                       enum execute_result *out)
{
    const struct replica_host *host = replica_host(session->executor->replica);
    struct slice piece = {0};
    enum result result =
        host->archive == NULL
            ? RESULT_NOT_FOUND
            : host->archive->read_files(host->context, session->id, offset, bytes, &piece);
    if (result == RESULT_BUSY) {
        (void)session_wait_begin(session, WAIT_FILE, WAIT_NO_DEADLINE);
        *out = EXECUTE_STALLED;
    } else if (result == RESULT_OK) {
        session_wait_end(session);
        reply_bulk(&session->reply, piece);
        *out = EXECUTE_TAKEN;
    } else if (result != RESULT_NOT_FOUND) {
        *out = fail_files(session, ERROR_BACKUP_LOST);
    }
    return result != RESULT_NOT_FOUND;
}
