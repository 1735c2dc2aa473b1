/* node_quarantine.c -- QUORUM SKIP, QUORUM RETRY, and the rest of node_quarantine.h. */
#include "client/admin/node_quarantine.h"

#include <inttypes.h>

#include "base/number.h"
#include "client/executor_internal.h"
#include "client/node_commands.h"
#include "replica/quarantine/quarantine.h"
#include "replica/quarantine/skip_request.h"

/* ---- Refusals and INFO ---- */

static bool needs_state(const struct command *command)
{
    return command->class != COMMAND_CLASS_NODE || command_has(command, TRAIT_NEEDS_STATE);
}

const char *node_quarantine_find_refusal(const struct replica *replica,
                                         const struct command *command)
{
    const struct quarantined_command *quarantined = replica_quarantined(replica);
    return quarantined != NULL && needs_state(command) ? quarantined->refusal : NULL;
}

void node_quarantine_write_info(const struct replica *replica, struct buf *out)
{
    static const struct quarantined_command none;
    const struct quarantined_command *command = replica_quarantined(replica);
    command = command == NULL ? &none : command;
    buf_append_format(out,
                      "raft_quarantined_index:%" PRIu64 "\r\nraft_quarantined_command:%s\r\n"
                      "raft_quarantined_user:%s\r\n",
                      command->position.index, command->name, command->user);
}

/* ---- The commands ---- */

/* Parses "index [option]". Returns 0 after it has replied with an error. */
static uint64_t parse(struct session *session, const struct slice *arguments,
                      uint32_t arguments_count, const char *option)
{
    int64_t index;
    if (arguments_count > 4 || (arguments_count == 4 && !slice_is_word(arguments[3], option))) {
        reply_error(&session->reply, "ERR syntax error: see QUORUM HELP");
        return 0;
    }
    if (!number_parse_int64(arguments[2], &index) || index <= 0) {
        reply_error(&session->reply, "ERR not a log index: give raft_quarantined_index from INFO "
                                     "raft of the quarantined node");
        return 0;
    }
    return (uint64_t)index;
}

static void reply_not_quarantined(struct reply *reply, uint64_t index, uint64_t other)
{
    if (other != 0) {
        reply_error_format(reply,
                           "NOTQUARANTINED The quarantined entry is %" PRIu64 ", not %" PRIu64
                           ". Nothing was done",
                           other, index);
    } else {
        reply_error_format(reply,
                           "NOTQUARANTINED No member that answers is quarantined at entry %" PRIu64
                           ". Nothing was done: see quorumctl status",
                           index);
    }
}

static void reply_applied(struct reply *reply, const struct replica *replica, uint64_t member)
{
    if (member == 0) {
        reply_error(reply, "APPLIED The command is part of a transaction across shards, which may "
                           "have committed. Nothing was done. QUORUM RETRY keeps it whole. FORCE "
                           "drops only this shard's part, and leaves the transaction half applied");
    } else {
        reply_error_format(reply,
                           "APPLIED %s has already applied the command, and clients may have seen "
                           "its effects. Nothing was done. To keep the command, run QUORUM RETRY "
                           "on the quarantined nodes. To undo it, repeat with FORCE",
                           replica_node_name(replica, member));
    }
}

static void reply_answer(struct session *session, uint64_t index,
                         const struct peer_skip_answer *answer)
{
    const struct replica *replica = session->executor->replica;
    struct reply *reply = &session->reply;
    switch (answer->outcome) {
    case SKIP_APPENDED:
        reply_ok(reply);
        break;
    case SKIP_NOT_QUARANTINED:
        reply_not_quarantined(reply, index, answer->detail);
        break;
    case SKIP_APPLIED:
        reply_applied(reply, replica, answer->detail);
        break;
    case SKIP_OUTDATED:
        reply_error_format(reply,
                           "ERR %s is down, or runs a version without QUORUM SKIP. Nothing was "
                           "done: start every member with version 0.3.0 or later, or remove a "
                           "member that is gone for good (quorumctl remove)",
                           replica_node_name(replica, answer->detail));
        break;
    case SKIP_NO_SOURCE:
        reply_error(reply, "APPLIED Every voter that answers has run the command, so no voter "
                           "could provide a state without it. Nothing was done: run QUORUM RETRY "
                           "on the quarantined nodes");
        break;
    case SKIP_NO_LEADER:
        reply_error(reply, "CLUSTERDOWN No Raft leader took the request in time. Nothing was "
                           "done: try again when a majority of the voters is up");
        break;
    case SKIP_UNKNOWN:
        reply_error(reply, "UNKNOWN The leader did not confirm the request in time. Look at "
                           "quorumctl status before you try again");
        break;
    }
}

enum execute_result node_quorum_skip(struct session *session, const struct slice *arguments,
                                     uint32_t arguments_count)
{
    struct replica *replica = session->executor->replica;
    uint64_t index = parse(session, arguments, arguments_count, "force");
    if (index == 0) {
        return EXECUTE_TAKEN;
    }
    if (session_wait_begin(session, WAIT_SKIP, WAIT_NO_DEADLINE)) {
        session->wait.skip_request = replica_request_skip(replica, index, arguments_count == 4);
    }
    if (session->wait.skip_request == 0) {
        session_wait_end(session);
        reply_error(&session->reply, "CHANGING Another QUORUM SKIP is under way on this node. "
                                     "Nothing was done: try again in a few seconds");
        return EXECUTE_TAKEN;
    }
    struct peer_skip_answer answer;
    if (!replica_get_skip_answer(replica, session->wait.skip_request, &answer)) {
        return EXECUTE_STALLED;
    }
    session_wait_end(session);
    reply_answer(session, index, &answer);
    return EXECUTE_TAKEN;
}

enum execute_result node_quorum_retry(struct session *session, const struct slice *arguments,
                                      uint32_t arguments_count)
{
    struct replica *replica = session->executor->replica;
    const struct quarantined_command *command = replica_quarantined(replica);
    uint64_t index = parse(session, arguments, arguments_count, "fetch");
    if (index == 0) {
        return EXECUTE_TAKEN;
    }
    if (command == NULL) {
        reply_error(&session->reply, "NOTQUARANTINED This node is not quarantined: send QUORUM "
                                     "RETRY to the node that is");
    } else if (command->position.index != index) {
        reply_not_quarantined(&session->reply, index, command->position.index);
    } else {
        (arguments_count == 4 ? replica_fetch_quarantined : replica_retry_quarantined)(replica);
        reply_ok(&session->reply);
    }
    return EXECUTE_TAKEN;
}
