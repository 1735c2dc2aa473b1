/* command_handlers.h -- the handlers that the command table names; private to this directory.
 *
 * Each runs the command of its name (Redis 7.0's documentation says what it does) and appends
 * exactly one reply.
 */
#ifndef QUORUM_COMMAND_COMMAND_HANDLERS_H
#define QUORUM_COMMAND_COMMAND_HANDLERS_H

#include "command/command.h"

#define ON_NODE(function) NO_HANDLER
#define ON_NODE_OR(function, handler) handler
/* Several commands may share a handler. */
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wredundant-decls"
#define COMMAND(id, name, class, handler, ...) command_handler handler;
#define SUBCOMMAND(id, container, name, class, handler, ...) command_handler handler;
#include "command/table/commands.h"
#undef ON_NODE
#undef ON_NODE_OR
#undef COMMAND
#undef SUBCOMMAND
#pragma GCC diagnostic pop

#endif
