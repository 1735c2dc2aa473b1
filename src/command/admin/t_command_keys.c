/* t_command_keys.c -- COMMAND GETKEYS and GETKEYSANDFLAGS: the keys of a command given whole. */
#include "command/command_handlers.h"
#include "command/command_keys.h"
#include "command/command_modules.h"
#include "command/command_support.h"

/* The command that the arguments from the third on make, or NULL after an error reply. */
static const struct command *find_subject(struct command_context *context)
{
    const struct command *command =
        command_lookup_words(context->arguments + 2, context->arguments_count - 2);
    if (!command_is_offered(context->keyspace, command)) {
        reply_error(context->reply, "ERR Invalid command specified");
        return NULL;
    }
    if (!command_has_keys(command)) {
        reply_error(context->reply, "ERR The command has no key arguments");
        return NULL;
    }
    if (!command_accepts_count(command, context->arguments_count - 2)) {
        reply_error(context->reply, "ERR Invalid number of arguments specified for command");
        return NULL;
    }
    return command;
}

static void reply_keys(struct command_context *context, bool with_flags)
{
    const struct command *command = find_subject(context);
    if (command == NULL) {
        return;
    }
    struct command_keys keys;
    struct command_key key;
    const struct slice *arguments = context->arguments + 2;
    size_t before = buf_size(context->reply->out);
    size_t begin = reply_deferred_begin(context->reply);
    uint64_t count = 0;
    command_keys_begin(&keys, command, arguments, context->arguments_count - 2);
    for (; command_keys_next(&keys, &key); count++) {
        if (with_flags) {
            reply_array(context->reply, 2);
        }
        reply_bulk(context->reply, arguments[key.argument]);
        if (with_flags) {
            command_reply_key_flags(context->reply, key.flags);
        }
    }
    if (keys.is_broken) {
        buf_truncate(context->reply->out, before);
        reply_error(context->reply, "ERR Invalid arguments specified for command");
        return;
    }
    reply_deferred_array(context->reply, begin, count);
}

void handle_command_getkeys(struct command_context *context)
{
    reply_keys(context, false);
}

void handle_command_getkeysandflags(struct command_context *context)
{
    reply_keys(context, true);
}
