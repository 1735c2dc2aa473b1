/* node_help.c -- the HELP of node commands, and the error that points to it. */
#include "client/node_commands.h"

void node_refuse_subcommand(struct session *session, const char *container, struct slice subcommand)
{
    reply_error_format(&session->reply,
                       "ERR unknown subcommand or wrong number of arguments for '%.*s'. Try %s "
                       "HELP.",
                       (int)(subcommand.size < 128 ? subcommand.size : 128),
                       (const char *)subcommand.bytes, container);
}

void node_reply_help(struct session *session, const char *command, const char *const *lines,
                     uint32_t lines_count)
{
    struct reply *reply = &session->reply;
    reply_array(reply, (uint64_t)lines_count + 3);
    struct buf header = {0};
    buf_append_format(&header,
                      "%s <subcommand> [<arg> [value] [opt] ...]. Subcommands are:", command);
    buf_append_byte(&header, '\0');
    reply_status(reply, (const char *)buf_slice(&header).bytes);
    buf_deinit(&header);
    for (uint32_t i = 0; i < lines_count; i++) {
        reply_status(reply, lines[i]);
    }
    reply_status(reply, "HELP");
    reply_status(reply, "    Print this help.");
}
