/* executor_support.c -- small functions that every feature uses. This file calls no feature. */
#include "base/level.h"
#include "client/node_commands.h"
#include "wire/entry_payload.h"

struct replica *executor_replica(const struct executor *executor)
{
    return executor->replica;
}

uint64_t executor_now_ms(const struct executor *executor)
{
    return replica_now_ms(executor->replica);
}

uint64_t executor_clock_us(const struct executor *executor)
{
    return replica_monotonic_us(executor->replica);
}

uint32_t executor_bulk_bytes_max(const struct executor *executor)
{
    return replica_options(executor->replica)->bulk_bytes_max;
}

uint32_t executor_conditions(const struct executor *executor, const struct command *command)
{
    const struct replica *replica = executor->replica;
    /* Below that level every command runs as in Redis 7.0, and older nodes reject the bit. */
    bool is_redis_7_0 = replica_options(replica)->redis_version < REDIS_VERSION_7_2 &&
                        keyspace_level(replica_keyspace(replica)) >= LEVEL_REDIS_7_4;
    return (command_runs_script(command) ? replica_conditions(replica) : 0) |
           (is_redis_7_0 ? BATCH_IS_REDIS_7_0 : 0);
}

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

bool node_is_in_cluster_mode(const struct session *session)
{
    return replica_options(session->executor->replica)->is_cluster && !session->is_on_plain_port;
}

bool forward_is_wanted(const struct session *session)
{
    return session->forwarding.mode != FORWARD_NEVER &&
           (session->kind == SESSION_HTTP ||
            (session->kind == SESSION_RESP && !node_is_in_cluster_mode(session)));
}

bool forward_is_on(const struct session *session)
{
    return calls_are_needed(session->executor->replica) && forward_is_wanted(session);
}
