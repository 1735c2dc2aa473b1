/* commands.h -- all commands and subcommands: a row each, with all that is known of it.
 *
 * A new command is a row in the file of its subject, a handler in a t_*.c file, and a play
 * (tests/plays/commands) that shows what it answers.
 *
 *     COMMAND(ID, "name", class, handler, arity, first key, last key, key step, flags,
 *             named fields of struct command)
 *     SUBCOMMAND(ID, "container", "name", and so on)
 *
 * A negative last key counts from the end. ON_NODE(function) names a function of
 * client/node_commands.h as the handler. ON_NODE_OR(function, handler) adds a handler for where
 * no connection is at hand, as in a script. NO_HANDLER marks EXEC and the containers, whose
 * subcommands follow them directly. command_table.c defines the short names of the flags, and
 * command_traits.h explains .traits, .needs, .across, .merge, .pipeline and .extent.
 *
 * Included where COMMAND and SUBCOMMAND are defined; no include guard on purpose.
 */
#include "command/table/commands_bitmap.h"
#include "command/table/commands_cluster.h"
#include "command/table/commands_connection.h"
#include "command/table/commands_filters.h"
#include "command/table/commands_geo.h"
#include "command/table/commands_hash.h"
#include "command/table/commands_hyperloglog.h"
#include "command/table/commands_json.h"
#include "command/table/commands_keys.h"
#include "command/table/commands_list.h"
#include "command/table/commands_pubsub.h"
#include "command/table/commands_scripting.h"
#include "command/table/commands_search.h"
#include "command/table/commands_search_results.h"
#include "command/table/commands_series.h"
#include "command/table/commands_server.h"
#include "command/table/commands_set.h"
#include "command/table/commands_sketches.h"
#include "command/table/commands_stream.h"
#include "command/table/commands_string.h"
#include "command/table/commands_transaction.h"
#include "command/table/commands_zset.h"
