/* size_limit.h -- a client's write is judged by the size of what it would make, before it is sent.
 *
 * Everything that has to do with what a value may measure is asked here, once, whoever the client
 * is: RESP, HTTP, a transaction that gathers.
 */
#ifndef QUORUM_CLIENT_REQUEST_SIZE_LIMIT_H
#define QUORUM_CLIENT_REQUEST_SIZE_LIMIT_H

#include <stdint.h>

#include "base/slice.h"

struct command;
struct session;

/* Why a session's command is refused, as the text of an error reply; NULL: it is not. Behind writes
 * of the session that are not applied yet it may be refused for what they might make: so ask again
 * when they are. */
const char *size_limit_find_refusal(const struct session *session, const struct command *command,
                                    const struct slice *arguments, uint32_t arguments_count);

/* About how many bytes a write takes in the log. For EXEC, that includes the queued commands. */
uint64_t size_limit_count_bytes(const struct session *session, const struct command *command,
                                const struct slice *arguments, uint32_t arguments_count);

#endif
