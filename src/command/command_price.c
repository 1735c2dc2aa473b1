/* command_price.c -- see command_price.h. */
#include "command/command_price.h"

uint64_t command_price(const struct command *command, uint32_t arguments_count)
{
    return 1 + command->steps + (uint64_t)command->argument_steps * arguments_count;
}

bool command_may_take_long(const struct command *command)
{
    return command->may_take_long || command_runs_script(command);
}
