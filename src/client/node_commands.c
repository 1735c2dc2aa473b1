/* node_commands.c -- which function answers which node command. */
#include "client/node_commands.h"

/* ON_NODE expands to two arguments, so SECOND gives its function, and NULL for any other row. */
#define ON_NODE(function) ~, function
#define ON_NODE_OR(function, handler) ~, function
#define SECOND(first, second, ...) second
#define COMMAND(id, name, class, handler, ...) [COMMAND_##id] = SECOND(handler, NULL, ~),
#define SUBCOMMAND(id, parent, name, class, handler, ...) [COMMAND_##id] = SECOND(handler, NULL, ~),
static node_command *const handlers[COMMAND_ID_COUNT] = {
#include "command/table/commands.h"
};

node_command *node_command_find(enum command_id id)
{
    return handlers[id];
}
