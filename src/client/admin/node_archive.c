/* node_archive.c -- the steps of QUORUM BACKUP for a continuous archive. Those for a shard's leader
 * are here, and those that read any node are in node_archive_read.c. */
#include "base/level.h"
#include "base/number.h"
#include "client/executor_internal.h"
#include "client/node_commands.h"
#include "replica/shard/shard_archives.h"
#include "replica/shard/shard_marks.h"

#define ERROR_NOT_LEADING "TRYAGAIN this node does not lead its shard now. Ask the leader"

/* Replies with an error unless this node can take the step. */
static bool may_take_step(struct session *session)
{
    struct replica *replica = session->executor->replica;
    const struct raft_status *status = replica_raft_status(replica);
    bool knows_level = status->role == RAFT_LEADER && status->own_term_committed &&
                       replica_applied_index(replica) == status->commit_index;
    bool has_level = keyspace_level(replica_keyspace(replica)) >= LEVEL_ARCHIVE;
    if (has_level ? !shard_archives_are_led(replica) : !knows_level) {
        reply_error(&session->reply, ERROR_NOT_LEADING);
        return false;
    }
    if (!has_level) {
        reply_error(&session->reply,
                    "ERR a continuous archive needs feature level 5. Upgrade all nodes, and remove "
                    "max-feature-level");
        return false;
    }
    return true;
}

static bool parse_report(const struct slice *arguments, struct archive_report *out)
{
    return number_parse_uint64(arguments[0], &out->archive) && out->archive != 0 &&
           number_parse_uint64(arguments[1], &out->archiver) && out->archiver != 0 &&
           number_parse_uint64(arguments[2], &out->index) && out->index <= INT64_MAX &&
           number_parse_uint64(arguments[3], &out->point) &&
           number_parse_int64(arguments[4], &out->point_ms) && out->point_ms >= 0;
}

static enum execute_result take_report(struct session *session, const struct slice *arguments)
{
    struct archive_report report;
    if (!parse_report(arguments, &report)) {
        reply_error(&session->reply, "ERR the arguments of ARCHIVED must be numbers, and the two "
                                     "IDs must not be 0");
    } else if (may_take_step(session)) {
        enum archive_verdict verdict = shard_archives_report(session->executor->replica, &report);
        if (verdict == ARCHIVE_TOO_MANY) {
            reply_error_format(&session->reply,
                               "ERR this cluster already has %d running archives. Stop one of them",
                               SHARD_ARCHIVES_MAX);
        } else {
            reply_integer(&session->reply, verdict == ARCHIVE_ACCEPTED);
        }
    }
    return EXECUTE_TAKEN;
}

static enum execute_result release(struct session *session, const struct slice *arguments)
{
    uint64_t archive;
    uint64_t archiver;
    if (!number_parse_uint64(arguments[0], &archive) ||
        !number_parse_uint64(arguments[1], &archiver)) {
        reply_error(&session->reply, "ERR the arguments of RELEASE must be numbers");
    } else if (may_take_step(session)) {
        shard_archives_release(session->executor->replica, archive, archiver);
        reply_ok(&session->reply);
    }
    return EXECUTE_TAKEN;
}

static enum execute_result request_mark(struct session *session, bool is_for_set)
{
    if (may_take_step(session)) {
        shard_marks_request(session->executor->replica, is_for_set);
        reply_ok(&session->reply);
    }
    return EXECUTE_TAKEN;
}

static enum execute_result forget(struct session *session)
{
    if (!may_take_step(session)) {
        return EXECUTE_TAKEN;
    }
    if (shard_archives_forget(session->executor->replica)) {
        reply_ok(&session->reply);
    } else {
        reply_error(&session->reply, ERROR_NOT_LEADING);
    }
    return EXECUTE_TAKEN;
}

enum execute_result node_archive_step(struct session *session, const struct slice *arguments,
                                      uint32_t arguments_count)
{
    if (session->requests_count > 0) { /* An EXEC is being applied, and cannot wait or propose. */
        reply_error(&session->reply, "ERR Command not allowed inside a transaction");
        return EXECUTE_TAKEN;
    }
    if ((arguments_count == 2 || arguments_count == 3) && slice_is_word(arguments[0], "log")) {
        return node_archive_log(session, arguments + 1, arguments_count - 1);
    }
    if (arguments_count == 1 && slice_is_word(arguments[0], "files")) {
        return node_archive_files(session, false);
    }
    if (arguments_count == 1 && slice_is_word(arguments[0], "merged-files")) {
        return node_archive_files(session, true);
    }
    if (arguments_count == 1 && slice_is_word(arguments[0], "saved-files")) {
        return node_archive_saved_files(session);
    }
    if (arguments_count == 6 && slice_is_word(arguments[0], "archived")) {
        return take_report(session, arguments + 1);
    }
    if (arguments_count == 3 && slice_is_word(arguments[0], "release")) {
        return release(session, arguments + 1);
    }
    if (arguments_count == 1 && slice_is_word(arguments[0], "mark")) {
        return request_mark(session, false);
    }
    if (arguments_count == 1 && slice_is_word(arguments[0], "mark-set")) {
        return request_mark(session, true);
    }
    if (arguments_count == 1 && slice_is_word(arguments[0], "pin")) {
        return node_archive_pin(session);
    }
    if (arguments_count == 1 && slice_is_word(arguments[0], "forget")) {
        return forget(session);
    }
    reply_error(&session->reply, "ERR syntax error");
    return EXECUTE_TAKEN;
}
