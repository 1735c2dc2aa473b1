/* script_demands.c -- see script_demands.h. */
#include "command/scripting/script_demands.h"

#include "command/meter.h"
#include "command/scripting/function_store.h"
#include "command/scripting/script_run.h"
#include "command/scripting/script_store.h"

/* False: it says nothing, or nobody knows it here. */
static bool read_flags(struct keyspace *keyspace, const struct command *command,
                       struct slice subject, uint32_t *flags)
{
    struct slice text = subject;
    if (command_id_calls_function(command->id)) {
        return function_store_find(keyspace, subject, flags, &text);
    }
    if ((command->id == COMMAND_EVALSHA || command->id == COMMAND_EVALSHA_RO) &&
        !script_store_find(keyspace, subject, &text)) {
        return false;
    }
    if (!script_run_has_flags(text)) {
        return false;
    }
    struct buf errors = {0};
    struct reply nowhere = {.out = &errors, .protocol = REPLY_RESP2};
    bool is_read = script_read_flags(text, flags, &nowhere);
    buf_deinit(&errors);
    return is_read;
}

uint32_t script_demands_flags(struct keyspace *keyspace, const struct command *command,
                              const struct slice *arguments)
{
    uint32_t asked;
    if (!command_runs_script(command) || !read_flags(keyspace, command, arguments[1], &asked)) {
        return command_needs_memory(keyspace, command, arguments)
                   ? command->flags
                   : command->flags & ~COMMAND_FLAG_DENYOOM;
    }
    uint32_t flags = command->flags & ~COMMAND_FLAG_MAY_REPLICATE;
    if ((asked & SCRIPT_FLAG_NO_WRITES) != 0) {
        return flags;
    }
    flags |= COMMAND_FLAG_WRITE;
    return (asked & SCRIPT_FLAG_ALLOW_OOM) != 0 ? flags : flags | COMMAND_FLAG_DENYOOM;
}
