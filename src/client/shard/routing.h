/* routing.h -- what clients of a sharded cluster see when a slot is not served by this shard.
 *
 * With cluster-enabled, a Redis client gets MOVED. The commands of other clients are forwarded
 * (forward/forward.h). Those that are not get WRONGSHARD, which names the owner. Slots are checked
 * when a command arrives, and again when it runs; only the second check decides. A command for a
 * frozen slot waits for the end of the move. One that was already under way is sent to the target,
 * where it waits for the same decision.
 */
#ifndef QUORUM_CLIENT_SHARD_ROUTING_H
#define QUORUM_CLIENT_SHARD_ROUTING_H

#include <stdbool.h>
#include <stdint.h>

#include "base/limits.h"
#include "command/command.h"

struct executor;
struct session;

enum { ROUTING_ERROR_BYTES = LIMIT_ADDRESS_BYTES + 200 };

enum routing_verdict { ROUTING_PASS, ROUTING_HOLD, ROUTING_REFUSE };

/* Judges a command that has arrived. error is set for ROUTING_REFUSE. */
enum routing_verdict routing_check(struct session *session, const struct command *command,
                                   const struct slice *arguments, uint32_t arguments_count,
                                   char error[ROUTING_ERROR_BYTES]);

/* The error for a slot that is not served here, or else for a locked key. session may be NULL. */
void routing_describe(const struct executor *executor, const struct session *session, uint32_t slot,
                      char error[ROUTING_ERROR_BYTES]);

/* Whether a query that ran here alone would miss other shards' documents that its client expects.
 */
bool routing_lacks_documents(const struct session *session, const struct command *command);

/* A read is about to run here. True: it must not, and the error is appended to its reply. */
bool routing_refuses_read(const struct executor *executor, struct command_context *read);

/* A command has run. If it is a PUBLISH of this node's client, the other shards get the message. */
void routing_note_message(struct executor *executor, const struct command_context *run);

/* A number that changes whenever routing_check may decide differently, apart from locks. */
uint64_t routing_read_state(const struct executor *executor);

#endif
