/* node_debug.c -- DEBUG: a look inside this node, and ways to disturb it, for tests. */
#include "base/logger.h"
#include "base/number.h"
#include "client/executor_internal.h"
#include "client/node_commands.h"
#include "command/debug_protocol.h"
#include "kv/types/list.h"

/* ---- This node ---- */

static enum execute_result debug_sleep(struct session *session, const struct slice *arguments,
                                       uint32_t arguments_count)
{
    (void)arguments_count;
    double wanted;
    if (!number_parse_double(arguments[2], &wanted) || wanted < 0 || wanted > 3600) {
        reply_error(&session->reply, "ERR value is not a valid float");
        return EXECUTE_TAKEN;
    }
    const struct replica_host *host = node_host(session);
    host->sleep(host->context, (uint64_t)(wanted * 1e6));
    reply_ok(&session->reply);
    return EXECUTE_TAKEN;
}

static enum execute_result debug_log(struct session *session, const struct slice *arguments,
                                     uint32_t arguments_count)
{
    (void)arguments_count;
    logger_log(LOGGER_WARNING, "DEBUG LOG: %.*s",
               (int)(arguments[2].size < 512 ? arguments[2].size : 512),
               (const char *)arguments[2].bytes);
    reply_ok(&session->reply);
    return EXECUTE_TAKEN;
}

/* For those who write clients. */
static enum execute_result debug_error(struct session *session, const struct slice *arguments,
                                       uint32_t arguments_count)
{
    (void)arguments_count;
    reply_error_format(&session->reply, "%.*s",
                       (int)(arguments[2].size < 512 ? arguments[2].size : 512),
                       (const char *)arguments[2].bytes);
    return EXECUTE_TAKEN;
}

/* What Redis's tests stop for a while, so that it does not disturb them, never disturbs here. */
static enum execute_result debug_nothing(struct session *session, const struct slice *arguments,
                                         uint32_t arguments_count)
{
    (void)arguments;
    (void)arguments_count;
    reply_ok(&session->reply);
    return EXECUTE_TAKEN;
}

static enum execute_result debug_protocol(struct session *session, const struct slice *arguments,
                                          uint32_t arguments_count)
{
    (void)arguments_count;
    bool has_two_parts =
        slice_is_word(arguments[2], "attrib") || slice_is_word(arguments[2], "push");
    if (has_two_parts && session->kind == SESSION_HTTP) {
        reply_error(&session->reply,
                    "ERR JSON has no attributes or push messages: use a Redis client");
    } else {
        debug_protocol_reply(&session->reply, arguments[2], false);
    }
    return EXECUTE_TAKEN;
}

/* ---- Its data ---- */

/* For tests of the divergence check: changes a key on this node alone, behind the log's back. */
static enum execute_result debug_diverge(struct session *session, const struct slice *arguments,
                                         uint32_t arguments_count)
{
    (void)arguments_count;
    struct replica *replica = session->executor->replica;
    struct keyspace *keyspace = replica_keyspace(replica);
    struct value value = value_of_bytes(SLICE_LITERAL("diverged"));
    /* As if by the next entry, for a snapshot may have begun behind the last one. */
    keyspace_set_applied_index(keyspace, replica_applied_index(replica) + 1);
    (void)keyspace_lookup_write(keyspace, session->database, arguments[2]);
    keyspace_set(keyspace, session->database, arguments[2], &value, KEYSPACE_NEVER);
    keyspace_set_applied_index(keyspace, replica_applied_index(replica));
    reply_ok(&session->reply);
    return EXECUTE_TAKEN;
}

/* Redis's name for the size from which an element of a list lies by itself. */
static enum execute_result debug_packed_threshold(struct session *session,
                                                  const struct slice *arguments,
                                                  uint32_t arguments_count)
{
    (void)arguments_count;
    struct slice text = arguments[2];
    int64_t bytes;
    if (text.size > 1 && (text.bytes[text.size - 1] | 0x20) == 'b') {
        text.size--;
    }
    if (!number_parse_int64(text, &bytes) || bytes < 0 || bytes > UINT32_MAX) {
        reply_error(&session->reply, "ERR argument must be a memory value");
        return EXECUTE_TAKEN;
    }
    list_set_lone_bytes(bytes == 0 ? UINT32_MAX : (uint32_t)bytes);
    reply_ok(&session->reply);
    return EXECUTE_TAKEN;
}

/* ---- The command ---- */

static enum execute_result debug_help(struct session *session, const struct slice *arguments,
                                      uint32_t arguments_count)
{
    static const char *const lines[] = {
        "DIGEST",
        "    Return a hash of the whole data set. Nodes with the same data return the same hash.",
        "DIGEST-VALUE <key> [<key> ...]",
        "    Return a hash of each key's value. Equal values have the same hash.",
        "DIVERGE <key>",
        "    Corrupt this node by setting a key on it alone. The node exits when it detects this.",
        "ERROR <text>",
        "    Reply with this error.",
        "LOG <message>",
        "    Write a message to this node's log.",
        "OBJECT <key>",
        "    Show low-level information about how this node stores the key's value.",
        "PAUSE-CRON <0|1>, REPLYBUFFER <option> <value>, SET-DISABLE-DENY-SCRIPTS <0|1>",
        "    Accepted for compatibility with Redis's tests. They have no effect.",
        "PROTOCOL <type>",
        "    Return a sample reply: string, integer, double, bignum, null, array, set, map,",
        "    attrib, push, verbatim, true or false.",
        "QUICKLIST-PACKED-THRESHOLD <bytes>",
        "    From now on, store list elements of at least this size separately. 0: the default.",
        "RELOAD",
        "    Save the data to disk and load it back, on this node and on one of each other shard.",
        "SET-ACTIVE-EXPIRE <0|1>",
        "    0: while this node is the leader, only a write to an expired key removes it. Clients",
        "    do not see expired keys, but DBSIZE counts them. 1: remove keys when they expire.",
        "SLEEP <seconds>",
        "    Block this node, including its clients and heartbeats, for <seconds>.",
    };
    (void)arguments;
    (void)arguments_count;
    node_reply_help(session, "DEBUG", lines, sizeof(lines) / sizeof(lines[0]));
    return EXECUTE_TAKEN;
}

static bool is_allowed(const struct session *session)
{
    switch ((enum replica_debug_access)replica_options(session->executor->replica)->debug_access) {
    case REPLICA_DEBUG_LOCAL:
        return session_is_local(session);
    case REPLICA_DEBUG_NO:
        return false;
    case REPLICA_DEBUG_YES:
        return true;
    }
    return false;
}

enum execute_result node_debug(struct session *session, const struct slice *arguments,
                               uint32_t arguments_count)
{
    static const struct {
        const char *name;
        uint32_t arguments_min, arguments_max; /* behind the name */
        node_command *run;
    } rows[] = {
        {"digest", 0, 0, node_debug_data},
        {"digest-value", 1, UINT32_MAX - 2, node_debug_data},
        {"diverge", 1, 1, debug_diverge},
        {"error", 1, 1, debug_error},
        {"help", 0, 0, debug_help},
        {"loadaof", 0, 0, node_debug_data}, /* the log and the snapshots are all there is */
        {"log", 1, 1, debug_log},
        {"object", 1, 1, node_debug_data},
        {"pause-cron", 1, 1, debug_nothing},
        {"protocol", 1, 1, debug_protocol},
        {"quicklist-packed-threshold", 1, 1, debug_packed_threshold},
        {"reload", 0, 0, node_debug_data},
        {"replybuffer", 2, 2, debug_nothing},
        {"set-active-expire", 1, 1, node_debug_data},
        {"set-disable-deny-scripts", 1, 1, debug_nothing},
        {"sleep", 1, 1, debug_sleep},
    };
    if (!is_allowed(session)) {
        reply_error(&session->reply,
                    "ERR DEBUG command not allowed. If the enable-debug-command option is set to "
                    "\"local\", you can run it from a local connection, otherwise you need to set "
                    "this option in the configuration file, and then restart the server.");
        return EXECUTE_TAKEN;
    }
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        if (slice_is_word(arguments[1], rows[i].name) &&
            arguments_count >= rows[i].arguments_min + 2 &&
            arguments_count <= rows[i].arguments_max + 2) {
            return rows[i].run(session, arguments, arguments_count);
        }
    }
    node_refuse_subcommand(session, "DEBUG", arguments[1]);
    return EXECUTE_TAKEN;
}
