/* node_debug.c -- DEBUG: a look inside this node, and ways to disturb it, for tests. */
#include <stdio.h>
#include <string.h>

#include "base/logger.h"
#include "base/number.h"
#include "client/executor_internal.h"
#include "client/node_commands.h"
#include "command/debug_protocol.h"
#include "command/keys/object.h"
#include "kv/keyspace/keyspace_cost.h"
#include "kv/keyspace/keyspace_slots.h"
#include "kv/keyspace/value_digest.h"
#include "kv/types/list.h"
#include "replica/figures.h"
#include "replica/resources/memory_guard.h"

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

/* Redis's digests have 40 digits; clients compare them as text. */
static void reply_digest(struct session *session, uint64_t hash)
{
    char digest[48];
    (void)snprintf(digest, sizeof(digest), "%040llx", (unsigned long long)hash);
    reply_status(&session->reply, digest);
}

/* A digest is made from a copy of each value. Replies with an error if one does not fit. */
static bool may_copy(struct session *session, uint64_t bytes)
{
    if (bytes > memory_guard_buffer_bytes_max(session->executor->replica)) {
        reply_error(&session->reply, "OOM not enough memory to compute the digest of a value this "
                                     "large. Compare raft_state_hash in INFO instead");
        return false;
    }
    return true;
}

static void note_size(const struct item *item, void *context)
{
    uint64_t *largest = context;
    uint64_t bytes = keyspace_item_data_bytes(item);
    *largest = bytes > *largest ? bytes : *largest;
}

static enum execute_result debug_digest(struct session *session, const struct slice *arguments,
                                        uint32_t arguments_count)
{
    (void)arguments;
    (void)arguments_count;
    struct keyspace *keyspace = replica_keyspace(session->executor->replica);
    uint64_t largest = 0;
    for (uint32_t database = 0; database < LIMIT_DATABASES; database++) {
        keyspace_for_each(keyspace, database, note_size, &largest);
    }
    if (may_copy(session, largest)) {
        reply_digest(session, keyspace_content_hash(keyspace));
    }
    return EXECUTE_TAKEN;
}

static const struct item *find(const struct session *session, struct slice key)
{
    return keyspace_lookup_read(replica_keyspace(session->executor->replica), session->database,
                                key, KEYSPACE_UNTOUCHED);
}

static enum execute_result
debug_digest_value(struct session *session, const struct slice *arguments, uint32_t arguments_count)
{
    reply_array(&session->reply, arguments_count - 2);
    for (uint32_t i = 2; i < arguments_count; i++) {
        const struct item *item = find(session, arguments[i]);
        uint64_t digest = 0;
        if (item != NULL) {
            if (!may_copy(session, keyspace_item_data_bytes(item))) {
                continue;
            }
            struct value value = keyspace_item_value(item);
            digest = value_digest(&value);
        }
        reply_digest(session, digest);
    }
    return EXECUTE_TAKEN;
}

static enum execute_result debug_object(struct session *session, const struct slice *arguments,
                                        uint32_t arguments_count)
{
    (void)arguments_count;
    struct replica *replica = session->executor->replica;
    const struct item *item = find(session, arguments[2]);
    if (item == NULL) {
        reply_error(&session->reply, "ERR no such key");
        return EXECUTE_TAKEN;
    }
    struct buf text = {0};
    struct command_context context;
    replica_prepare_read(replica, &context);
    object_describe(replica_keyspace(replica), item, context.estimate_ms, &text);
    buf_append_byte(&text, '\0');
    reply_status(&session->reply, (const char *)buf_slice(&text).bytes);
    buf_deinit(&text);
    return EXECUTE_TAKEN;
}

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

/* The leader alone says, in each entry, whether keys are removed for their time has come. */
static enum execute_result debug_set_active_expire(struct session *session,
                                                   const struct slice *arguments,
                                                   uint32_t arguments_count)
{
    (void)arguments_count;
    struct replica *replica = session->executor->replica;
    int64_t is_on;
    if (!number_parse_int64(arguments[2], &is_on)) {
        reply_error(&session->reply, "ERR value is not an integer or out of range");
    } else if (replica_raft_status(replica)->role != RAFT_LEADER) {
        reply_error(&session->reply,
                    "ERR only the leader removes expired keys. Send this command to the leader");
    } else {
        replica_set_keeps_due(replica, is_on == 0);
        reply_ok(&session->reply);
    }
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
        "    Save this node's data to disk and load it back into memory.",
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

/* A client of all shards must not take this shard's data for the whole. */
static bool reaches_other_shards(const struct session *session, node_command *run,
                                 const struct slice *arguments, uint32_t arguments_count)
{
    const struct keyspace *keyspace = replica_keyspace(session->executor->replica);
    if (!forward_is_on(session) || keyspace_serves_all(keyspace)) {
        return false;
    }
    bool names_keys = run == debug_object || run == debug_digest_value;
    for (uint32_t i = 2; names_keys && i < arguments_count; i++) {
        if (!keyspace_serves(keyspace, arguments[i])) {
            return true;
        }
    }
    return run == debug_digest || run == node_debug_reload || run == debug_set_active_expire;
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
        {"digest", 0, 0, debug_digest},
        {"digest-value", 1, UINT32_MAX - 2, debug_digest_value},
        {"diverge", 1, 1, debug_diverge},
        {"error", 1, 1, debug_error},
        {"help", 0, 0, debug_help},
        {"loadaof", 0, 0, node_debug_reload}, /* the log and the snapshots are all there is */
        {"log", 1, 1, debug_log},
        {"object", 1, 1, debug_object},
        {"pause-cron", 1, 1, debug_nothing},
        {"protocol", 1, 1, debug_protocol},
        {"quicklist-packed-threshold", 1, 1, debug_packed_threshold},
        {"reload", 0, 0, node_debug_reload},
        {"replybuffer", 2, 2, debug_nothing},
        {"set-active-expire", 1, 1, debug_set_active_expire},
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
            if (!reaches_other_shards(session, rows[i].run, arguments, arguments_count)) {
                return rows[i].run(session, arguments, arguments_count);
            }
            reply_error(&session->reply,
                        "ERR this DEBUG subcommand acts only on the shard of this node. Connect to "
                        "each shard that you mean, and send CLIENT ROUTING SHARD first");
            return EXECUTE_TAKEN;
        }
    }
    node_refuse_subcommand(session, "DEBUG", arguments[1]);
    return EXECUTE_TAKEN;
}
