/* node_client.c -- CLIENT: what a connection says of itself and asks for itself. */
#include "base/mem.h"
#include "base/number.h"
#include "client/client_memory.h"
#include "client/node_commands.h"

static void reply_syntax_error(struct session *session)
{
    reply_error(&session->reply, "ERR syntax error");
}

enum execute_result node_client_id(struct session *session, const struct slice *arguments,
                                   uint32_t arguments_count)
{
    (void)arguments;
    (void)arguments_count;
    reply_integer(&session->reply, (int64_t)session->id);
    return EXECUTE_TAKEN;
}

enum execute_result node_client_getname(struct session *session, const struct slice *arguments,
                                        uint32_t arguments_count)
{
    (void)arguments;
    (void)arguments_count;
    if (session->name == NULL) {
        reply_null(&session->reply);
    } else {
        reply_bulk_string(&session->reply, session->name);
    }
    return EXECUTE_TAKEN;
}

enum execute_result node_client_setname(struct session *session, const struct slice *arguments,
                                        uint32_t arguments_count)
{
    (void)arguments_count;
    if (node_set_name(session, arguments[2])) {
        reply_ok(&session->reply);
    }
    return EXECUTE_TAKEN;
}

/* As in Redis 7.2: client libraries send it unasked. */
enum execute_result node_client_setinfo(struct session *session, const struct slice *arguments,
                                        uint32_t arguments_count)
{
    (void)arguments_count;
    bool is_name = slice_is_word(arguments[2], "lib-name");
    if (!is_name && !slice_is_word(arguments[2], "lib-ver")) {
        reply_error_format(&session->reply, "ERR Unrecognized option '%.*s'",
                           (int)(arguments[2].size < 128 ? arguments[2].size : 128),
                           (const char *)arguments[2].bytes);
        return EXECUTE_TAKEN;
    }
    struct slice value = arguments[3];
    for (size_t i = 0; i < value.size; i++) {
        if (value.bytes[i] < '!' || value.bytes[i] > '~') {
            reply_error_format(&session->reply,
                               "ERR %s cannot contain spaces, newlines or special characters.",
                               is_name ? "lib-name" : "lib-ver");
            return EXECUTE_TAKEN;
        }
    }
    char **field = is_name ? &session->library_name : &session->library_version;
    mem_free(*field);
    *field = mem_copy_bytes(value.bytes, value.size);
    reply_ok(&session->reply);
    return EXECUTE_TAKEN;
}

/* Valkey's only capability lets a replica redirect the client. Quorum ignores it, because a
 * follower serves the client itself. */
enum execute_result node_client_capa(struct session *session, const struct slice *arguments,
                                     uint32_t arguments_count)
{
    (void)arguments;
    (void)arguments_count;
    reply_ok(&session->reply);
    return EXECUTE_TAKEN;
}

/* Sets the switch as ON or OFF says. False: it is neither, and an error is replied. */
static bool read_switch(struct session *session, struct slice word, bool *is_on)
{
    if (!slice_is_word(word, "on") && !slice_is_word(word, "off")) {
        reply_syntax_error(session);
        return false;
    }
    *is_on = slice_is_word(word, "on");
    reply_ok(&session->reply);
    return true;
}

enum execute_result node_client_no_evict(struct session *session, const struct slice *arguments,
                                         uint32_t arguments_count)
{
    (void)arguments_count;
    if (read_switch(session, arguments[2], &session->is_no_evict)) {
        /* The Sentinel port needs no password, so its clients get no privilege. */
        session->is_no_evict &= session->kind != SESSION_SENTINEL;
        client_memory_note(session);
    }
    return EXECUTE_TAKEN;
}

/* As in Redis 7.2. */
enum execute_result node_client_no_touch(struct session *session, const struct slice *arguments,
                                         uint32_t arguments_count)
{
    (void)arguments_count;
    (void)read_switch(session, arguments[2], &session->is_no_touch);
    return EXECUTE_TAKEN;
}

enum execute_result node_client_routing(struct session *session, const struct slice *arguments,
                                        uint32_t arguments_count)
{
    static const char *const names[] = {[FORWARD_ORDERED] = "ordered",
                                        [FORWARD_UNORDERED] = "unordered",
                                        [FORWARD_NEVER] = "shard"};
    if (arguments_count == 2) {
        reply_bulk_string(&session->reply, names[session->routing]);
        return EXECUTE_TAKEN;
    }
    for (enum forward_mode mode = 0; mode <= FORWARD_NEVER && arguments_count == 3; mode++) {
        if (slice_is_word(arguments[2], names[mode])) {
            session->routing = mode;
            reply_ok(&session->reply);
            return EXECUTE_TAKEN;
        }
    }
    reply_error(&session->reply,
                "ERR syntax error: CLIENT ROUTING takes ORDERED, UNORDERED or SHARD");
    return EXECUTE_TAKEN;
}

/* OFF and SKIP have no reply of their own. */
enum execute_result node_client_reply(struct session *session, const struct slice *arguments,
                                      uint32_t arguments_count)
{
    (void)arguments_count;
    if (slice_is_word(arguments[2], "on")) {
        session->reply_mode = SESSION_REPLY_ON;
        reply_ok(&session->reply);
    } else if (slice_is_word(arguments[2], "off")) {
        session->reply_mode = SESSION_REPLY_OFF;
    } else if (slice_is_word(arguments[2], "skip")) {
        if (session->reply_mode == SESSION_REPLY_ON) {
            session->reply_mode = SESSION_REPLY_SKIP;
        }
    } else {
        reply_syntax_error(session);
    }
    return EXECUTE_TAKEN;
}

enum execute_result node_client_help(struct session *session, const struct slice *arguments,
                                     uint32_t arguments_count)
{
    static const char *const lines[] = {
        "CACHING (YES|NO)",
        "    Enable or disable tracking of the next command's keys, in OPTIN or OPTOUT mode.",
        "GETNAME",
        "    Return the name of this connection.",
        "GETREDIR",
        "    Return the ID of the connection that receives this one's invalidation messages.",
        "ID",
        "    Return the ID of this connection.",
        "INDEX [<index>]",
        "    Return the log index that the last reply reflects, or make reads wait for <index>.",
        "INFO",
        "    Return information about this connection.",
        "KILL <ip:port>",
        "    Close the connection from that address.",
        "KILL <option> <value> [<option> <value> [...]]",
        "    Close connections by ADDR, LADDR, TYPE, USER, ID, MAXAGE. SKIPME yes keeps this one.",
        "LIST [TYPE (NORMAL|MASTER|REPLICA|PUBSUB)] [ID <id> [<id> ...]]",
        "    Return information about each connection, one per line.",
        "NO-EVICT (ON|OFF)",
        "    Protect this connection from client eviction when memory is low.",
        "ROUTING [ORDERED|UNORDERED|SHARD]",
        "    Set or return how commands reach the shards of a cluster.",
        "NO-TOUCH (ON|OFF)",
        "    Keep this connection's reads from updating the LRU/LFU statistics of keys.",
        "PAUSE <timeout> [WRITE|ALL]",
        "    Suspend all commands, or only writes, on this node for <timeout> milliseconds.",
        "REPLY (ON|OFF|SKIP)",
        "    Control whether this connection receives replies.",
        "SESSION <id> [<number>]",
        "    Number this connection's writes, so that a retried write runs only once.",
        "SETINFO <option> <value>",
        "    Set the client library's name (LIB-NAME) or version (LIB-VER).",
        "SETNAME <name>",
        "    Name this connection.",
        "TRACKING (ON|OFF) [REDIRECT <id>] [BCAST [PREFIX <prefix>]...] [OPTIN|OPTOUT] [NOLOOP]",
        "    Send invalidation messages when keys that this connection has read change.",
        "TRACKINGINFO",
        "    Return the tracking settings of this connection.",
        "UNBLOCK <client-id> [TIMEOUT|ERROR]",
        "    Unblock the specified client, as if it had timed out or with an error.",
        "UNPAUSE",
        "    End the current CLIENT PAUSE.",
    };
    (void)arguments;
    (void)arguments_count;
    node_reply_help(session, "CLIENT", lines, sizeof(lines) / sizeof(lines[0]));
    return EXECUTE_TAKEN;
}
