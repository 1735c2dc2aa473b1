/* monitor.c -- MONITOR: see monitor.h. */
#include "client/stats/monitor.h"

#include <string.h>

#include "base/quote.h"
#include "client/auth/login.h"
#include "client/client_memory.h"
#include "client/executor_internal.h"
#include "client/node_commands.h"
#include "client/pubsub/fanout.h"
#include "client/replication/export.h"
#include "command/command_secret.h"

enum {
    /* Of the arguments of one command, in all. Redis has no such limit; here no turn of the loop
     * may be spent on writing out what a client will not read anyway. */
    SHOWN_BYTES_MAX = 64 * 1024,
    SHOWN_ARGUMENTS_MAX = 4096,
    /* For formatting a line, in addition to one step for each of its bytes. */
    LINE_STEPS = 60,
};

static void append_arguments(struct buf *line, const struct command *command,
                             const struct slice *arguments, uint32_t arguments_count)
{
    size_t room = SHOWN_BYTES_MAX;
    uint32_t shown = arguments_count < SHOWN_ARGUMENTS_MAX ? arguments_count : SHOWN_ARGUMENTS_MAX;
    for (uint32_t i = 0; i < shown; i++) {
        struct slice argument = command_argument_is_secret(command, arguments, i)
                                    ? SLICE_LITERAL(COMMAND_SECRET_SHOWN)
                                    : arguments[i];
        size_t size = argument.size < room ? argument.size : room;
        buf_append_byte(line, ' ');
        quote_append(line, slice_of(argument.bytes, size));
        room -= size;
        if (size < argument.size) {
            buf_append_format(line, "... (%zu more bytes)", argument.size - size);
        }
    }
    if (shown < arguments_count) {
        buf_append_format(line, " ... (%u more arguments)", (unsigned)(arguments_count - shown));
    }
}

static void send_line(struct session *monitor, struct slice line)
{
    struct fanout *fanout = monitor->executor->fanout;
    if (!login_may_receive(monitor)) {
        return;
    }
    if (fanout_is_used_up(fanout, FANOUT_MONITORS) || !fanout_has_memory(monitor, line.size)) {
        monitor_end(monitor);
        fanout_close(monitor);
        return;
    }
    fanout_charge(fanout, FANOUT_MONITORS, fanout_copy_steps(line.size));
    if (monitor->reply_mode == SESSION_REPLY_ON) {
        buf_append_slice(&monitor->output, line);
        client_memory_note(monitor);
        session_touch(monitor);
    }
}

/* session: NULL for a call in a script. */
static void show(struct executor *executor, const struct session *session,
                 const struct command_context *shown)
{
    if (list_is_empty(&executor->monitors)) {
        return;
    }
    const struct replica_host *host = replica_host(executor->replica);
    int64_t now_us = host->wall_us(host->context);
    struct buf line = {0};
    buf_append_format(&line, "+%lld.%06d [%u ", (long long)(now_us / 1000000),
                      (int)(now_us % 1000000), (unsigned)shown->database);
    if (session != NULL && session->is_unix) {
        buf_append_format(&line, "unix:%.*s]", (int)(strlen(session->address) - strlen(":0")),
                          session->address);
    } else {
        buf_append_format(&line, "%s]", session == NULL ? "lua" : session->address);
    }
    append_arguments(&line, shown->command, shown->arguments, shown->arguments_count);
    buf_append_slice(&line, SLICE_LITERAL("\r\n"));
    fanout_charge(executor->fanout, FANOUT_MONITORS, LINE_STEPS + buf_size(&line));
    for (struct list *link = executor->monitors.next; link != &executor->monitors;) {
        struct session *monitor = LIST_MEMBER(link, struct session, monitor_link);
        link = link->next;
        send_line(monitor, buf_slice(&line));
    }
    buf_deinit(&line);
}

void monitor_show(const struct session *session, const struct command *command, uint32_t database,
                  const struct slice *arguments, uint32_t arguments_count)
{
    if (!list_is_empty(&session->executor->monitors) && session->kind != SESSION_SENTINEL &&
        command->id != COMMAND_QUIT &&
        (command->flags & (COMMAND_FLAG_ADMIN | COMMAND_FLAG_SKIP_MONITOR)) == 0) {
        const struct command_context shown = {.command = command,
                                              .database = database,
                                              .arguments = arguments,
                                              .arguments_count = arguments_count};
        show(session->executor, session, &shown);
    }
}

void monitor_show_script(const struct session *session, const struct command_context *script)
{
    show(session->executor, session, script);
}

void monitor_show_call(struct executor *executor, const struct command_context *call)
{
    show(executor, NULL, call);
}

bool monitor_refuses(const struct session *session, const struct command *command)
{
    const uint32_t keys = COMMAND_FLAG_WRITE | COMMAND_FLAG_READONLY | COMMAND_FLAG_MAY_REPLICATE;
    bool is_told = session_monitors(session) || export_is_client(session);
    return is_told && (command->flags & keys) != 0;
}

void monitor_end(struct session *session)
{
    list_remove(&session->monitor_link);
}

enum execute_result node_monitor(struct session *session, const struct slice *arguments,
                                 uint32_t arguments_count)
{
    (void)arguments;
    (void)arguments_count;
    /* Commands about the node run when nothing waits, but for those of an EXEC, which waits itself.
     * Neither a transaction nor an HTTP request has an answer that goes on. */
    if (session->requests_count > 0 || session->kind != SESSION_RESP) {
        reply_error(&session->reply, "ERR MONITOR isn't allowed for DENY BLOCKING client");
    } else if (!session_monitors(session)) {
        list_push_back(&session->executor->monitors, &session->monitor_link);
        reply_ok(&session->reply);
    }
    return EXECUTE_TAKEN;
}
