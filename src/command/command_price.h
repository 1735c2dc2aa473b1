/* command_price.h -- the fixed price of commands that cost much more than a look-up (meter.h). */
#ifndef QUORUM_COMMAND_COMMAND_PRICE_H
#define QUORUM_COMMAND_COMMAND_PRICE_H

#include "command/command.h"

/* The steps that a command pays before it runs, whatever its keys hold; at least 1. */
uint64_t command_price(const struct command *command, uint32_t arguments_count);

/* Whether a read can do much more work than its arguments and its reply show. */
bool command_may_take_long(const struct command *command);

#endif
