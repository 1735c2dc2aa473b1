/* command_values.h -- the values that a command needs, which may not be in memory
 * (kv/keyspace/keyspace_cold.h).
 *
 * Nodes differ in what is cold, so no budget may count real reads. While maxdata is set, two rules
 * count every value that any node may have dropped:
 *
 *   memory  The values of one command, plus those that its transaction or script has changed, may
 *           take meter.values_bytes_max.
 *   time    A script or SORT pays for each different key beyond its declared ones and a thousand
 *           more, because it reads them one at a time.
 */
#ifndef QUORUM_COMMAND_COMMAND_VALUES_H
#define QUORUM_COMMAND_COMMAND_VALUES_H

#include "command/command.h"
#include "kv/keyspace/keyspace_cold.h"

struct meter;

/* Orders the cold values that a command is likely to use, and adds their sizes to *bytes. It uses
 * only the keyspace, database, command and arguments of the context. Returns the worst outcome. */
enum wanted command_want_values(const struct command_context *context, enum load_rank rank,
                                uint64_t *bytes);

/* For command_run: applies both rules, and orders all values at once. False as command_spend. */
MUST_CHECK bool command_take_values(const struct command_context *context);

/* Applies both rules to a key that is not among the arguments. False as command_spend. */
MUST_CHECK bool command_take_value(const struct command_context *context, const struct item *item);

/* Frees what a meter has kept for the rule of time. */
void command_forget_values(struct meter *meter);

#endif
