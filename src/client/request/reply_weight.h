/* reply_weight.h -- private: how large the replies of a client's waiting requests will be.
 *
 * The reply of a read can wait for the client (answer.c), but not for longer than until the next
 * write of the same client is applied; nor can that of a write. So a write waits, untaken, while
 * what must be answered no later than with it is known to be large: strings, values of which
 * all elements are asked for, and popped elements. Parts that are only read are not looked at.
 */
#ifndef QUORUM_CLIENT_REQUEST_REPLY_WEIGHT_H
#define QUORUM_CLIENT_REQUEST_REPLY_WEIGHT_H

#include <stdbool.h>
#include <stdint.h>

#include "base/slice.h"

struct command;
struct session;

/* The bytes that the reply of a command is known to have, judged by the present state. */
uint64_t reply_weight_of(const struct session *session, const struct command *command,
                         uint32_t database, const struct slice *arguments,
                         uint32_t arguments_count);

/* Whether a write has to wait until the session's requests are answered. If not, it is taken. */
bool reply_weight_holds(struct session *session, const struct command *command,
                        const struct slice *arguments, uint32_t arguments_count);

#endif
