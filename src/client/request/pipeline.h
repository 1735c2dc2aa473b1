/* pipeline.h -- private: taking commands while earlier ones of the connection are unanswered.
 *
 * DESIGN. A command that stalls costs its connection a round trip through the log, so few do. Reads
 * and writes join the queue and the batch (session_internal.h). A node command either runs when its
 * turn comes, or, if later commands are dispatched by what it sets, runs at once and has its reply
 * queued. QUEUED and refusals are queued in the same way. Statistics, MONITOR, SLOWLOG and the
 * audit log learn of every command in its turn.
 *
 * transaction.h explains WATCH, and blocking/followers.h the writes after a blocking command.
 *
 * A command also waits if its effect depends on the outcome of an earlier one:
 *
 *   - Everything waits for CLIENT SESSION, and for a transaction that contains a waiting command,
 *     CLIENT INFO or LIST, a change of users, or a setting such as READONLY.
 *   - After a transaction that selects a database, reads and writes wait unless SELECT comes first.
 *   - After ACL SETUSER or DELUSER, everything but reads and writes waits.
 *   - After CLIENT SETNAME or SETINFO, a command that the user may not run waits.
 *   - After CLIENT INFO or LIST, MULTI and settings such as SELECT wait.
 *   - A write between WATCH and MULTI waits for that WATCH.
 *   - CONFIG GET of a cluster-wide option waits, unless it arrives together with an earlier write
 *     that cannot block.
 *   - A command that would be refused waits for earlier writes that may remove the cause, and for
 *     earlier blocking commands.
 *   - Everything waits for a blocking command whose keys have no data, unless an earlier write is
 *     unanswered.
 */
#ifndef QUORUM_CLIENT_REQUEST_PIPELINE_H
#define QUORUM_CLIENT_REQUEST_PIPELINE_H

#include "command/command.h"

struct request;
struct session;

enum pipeline_rule pipeline_rule(const struct session *session, const struct command *command,
                                 uint32_t arguments_count);

/* Whether a command (NULL: an unknown one) may be taken while earlier requests are unanswered. */
bool pipeline_admits(const struct session *session, const struct command *command,
                     uint32_t arguments_count);

/* Whether the selected database depends on the outcome of an unanswered EXEC. */
bool pipeline_awaits_database(const struct session *session);

/* Takes a request for which request_has_reply holds. Its reply is in the output from start on, and
 * moves to the queue if earlier requests are unanswered. */
void pipeline_take_reply(struct session *session, const struct request *request,
                         const struct slice *arguments, size_t start);

/* Answers such a request at the head of the queue. */
void pipeline_give_reply(struct session *session, const struct request *request);

#endif
