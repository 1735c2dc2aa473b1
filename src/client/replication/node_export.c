/* node_export.c -- REPLCONF, SYNC and PSYNC: who replicates this node, and what INFO tells of it.
 * See export.h.
 */
#include <inttypes.h>
#include <stdio.h>

#include "base/logger.h"
#include "base/mem.h"
#include "base/number.h"
#include "client/catch_up.h"
#include "client/client_memory.h"
#include "client/node_commands.h"
#include "client/replication/export.h"
#include "replica/shard/shards.h"

static struct export_client *client_of(struct session *session)
{
    if (session->export == NULL) {
        struct export_client *client = mem_alloc_zeroed(1, sizeof(*client));
        list_init(&client->link);
        client->session = session;
        client->wants_keys = true;
        client->wants_functions = true;
        session->export = client;
    }
    return session->export;
}

/* ---- REPLCONF ---- */

static void note_taken(struct export_client *client, struct slice text)
{
    int64_t offset = 0;
    client->heard_ms = executor_now_ms(client->session->executor);
    client->has_acknowledged = true;
    if (number_parse_int64(text, &offset) && offset > 0) {
        client->taken = (uint64_t)offset;
    }
    if (client->phase == EXPORT_SENT && !client->wants_data_alone) {
        client->phase = EXPORT_FOLLOWS;
    }
    session_touch(client->session);
}

/* Which data alone: "functions", or none. */
static bool pick_data(struct export_client *client, struct slice names)
{
    client->wants_keys = false;
    client->wants_functions = false;
    for (struct slice name = slice_take_word(&names); name.size > 0;
         name = slice_take_word(&names)) {
        if (!slice_is_word(name, "functions")) {
            return false;
        }
        client->wants_functions = true;
    }
    return true;
}

/* Whether text can be a field in a line of INFO without adding a line or a field. */
static bool is_info_value(struct slice text)
{
    for (size_t i = 0; i < text.size; i++) {
        uint8_t byte = text.bytes[i];
        if (byte <= ' ' || byte > '~' || byte == ',' || byte == '=') {
            return false;
        }
    }
    return true;
}

/* False: there is no such option, or it does not take that. */
static bool take_option(struct export_client *client, struct slice name, struct slice value)
{
    int64_t number = 0;
    if (slice_is_word(name, "listening-port")) {
        bool is_port = number_parse_int64(value, &number) && number >= 0 && number <= UINT16_MAX;
        client->port = is_port ? (uint16_t)number : 0;
        return is_port;
    }
    if (slice_is_word(name, "ip-address")) {
        bool fits = value.size < sizeof(client->host) && is_info_value(value);
        (void)snprintf(client->host, sizeof(client->host), "%.*s", fits ? (int)value.size : 0,
                       (const char *)value.bytes);
        return fits;
    }
    if (slice_is_word(name, "capa")) { /* of others it does without */
        client->knows_mark = client->knows_mark || slice_is_word(value, "eof");
        return true;
    }
    if (slice_is_word(name, "rdb-only")) {
        client->wants_data_alone = slice_equals(value, SLICE_LITERAL("1"));
        return number_parse_int64(value, &number);
    }
    return slice_is_word(name, "rdb-filter-only") && pick_data(client, value);
}

enum execute_result node_replconf(struct session *session, const struct slice *arguments,
                                  uint32_t arguments_count)
{
    struct reply *reply = &session->reply;
    if (arguments_count % 2 == 0) {
        reply_error(reply, "ERR syntax error");
        return EXECUTE_TAKEN;
    }
    struct export_client *client = client_of(session);
    for (uint32_t i = 1; i < arguments_count; i += 2) {
        struct slice name = arguments[i];
        if (slice_is_word(name, "ack")) {
            note_taken(client, arguments[i + 1]);
            return EXECUTE_TAKEN; /* and that is not answered */
        }
        if (slice_is_word(name, "getack")) { /* from masters to replicas, and this is none */
            return EXECUTE_TAKEN;
        }
        if (export_is_client(session) || !take_option(client, name, arguments[i + 1])) {
            reply_error_format(reply, "ERR Unrecognized REPLCONF option or value: %.*s",
                               (int)(name.size < 64 ? name.size : 64), (const char *)name.bytes);
            return EXECUTE_TAKEN;
        }
    }
    reply_ok(reply);
    return EXECUTE_TAKEN;
}

/* ---- SYNC and PSYNC ---- */

static const char *find_obstacle(const struct session *session)
{
    const struct replica *replica = session->executor->replica;
    if (session->requests_count > 0 || session->kind != SESSION_RESP) {
        return "ERR SYNC isn't allowed for DENY BLOCKING client";
    }
    if (replica_is_state_missing(replica) || replica_applied_index(replica) == 0) {
        return "NOMASTERLINK Can't SYNC while this node has no data: it waits for its cluster";
    }
    if (!shards_hold_everything(replica)) {
        return "ERR this cluster is sharded, and an export would have only the keys of this node's "
               "shard. Run quorumctl export FILE.rdb to write all shards to one RDB file";
    }
    return NULL;
}

static void begin(struct session *session, enum export_phase phase, bool acknowledges)
{
    struct export *export = session->executor->export;
    struct export_client *client = client_of(session);
    client->phase = phase;
    client->acknowledges = acknowledges;
    client->heard_ms = executor_now_ms(session->executor);
    client->blank_ms = client->heard_ms;
    list_push_back(&export->clients, &client->link);
    export->clients_count++;
    client_memory_end(session); /* it has a limit of its own */
    session_touch(session);
}

enum execute_result node_sync(struct session *session, const struct slice *arguments,
                              uint32_t arguments_count)
{
    (void)arguments;
    (void)arguments_count;
    if (!export_is_client(session) && catch_up_holds(session)) {
        return EXECUTE_STALLED;
    }
    const char *obstacle = find_obstacle(session);
    if (obstacle != NULL) {
        reply_error(&session->reply, obstacle);
    } else if (!export_is_client(session)) {
        begin(session, EXPORT_WAITS, false);
    }
    return EXECUTE_TAKEN;
}

/* Whether the stream is the one that the client had, and has what comes next for it. */
static bool can_go_on(const struct export *export, struct slice id, struct slice next,
                      uint64_t *offset)
{
    int64_t number = 0;
    if (!export->is_on || !slice_equals(id, slice_of_string(export->id)) ||
        !number_parse_int64(next, &number) || number <= 0) {
        return false;
    }
    *offset = (uint64_t)number - 1; /* it counts bytes from 1 */
    return *offset >= export->log.begin && *offset <= export->log.end;
}

enum execute_result node_psync(struct session *session, const struct slice *arguments,
                               uint32_t arguments_count)
{
    (void)arguments_count;
    if (!export_is_client(session) && catch_up_holds(session)) {
        return EXECUTE_STALLED;
    }
    struct export *export = session->executor->export;
    const char *obstacle = find_obstacle(session);
    uint64_t offset = 0;
    if (obstacle != NULL) {
        reply_error(&session->reply, obstacle);
    } else if (export_is_client(session)) {
        return EXECUTE_TAKEN;
    } else if (can_go_on(export, arguments[1], arguments[2], &offset)) {
        begin(session, EXPORT_FOLLOWS, true);
        session->export->offset = offset;
        export->partial++;
        buf_append_format(&session->output, "+CONTINUE %s\r\n", export->id);
        logger_log(LOGGER_NOTICE, "replica %s: partial resync, %" PRIu64 " bytes behind",
                   session->address, export->log.end - offset);
    } else {
        begin(session, EXPORT_WAITS, true);
    }
    return EXECUTE_TAKEN;
}

/* ---- INFO ---- */

void export_describe(const struct executor *executor, struct buf *out)
{
    static const char *const phases[] = {"", "wait_bgsave", "send_bulk", "send_bulk", "online"};
    const struct export *export = executor->export;
    uint32_t number = 0;
    buf_append_format(out, "export_replicas:%u\r\n", export->clients_count);
    for (const struct list *link = export->clients.next; link != &export->clients;
         link = link->next) {
        const struct export_client *client =
            LIST_MEMBER((struct list *)(uintptr_t)link, struct export_client, link);
        const char *address = client->session->address;
        const char *host = client->host[0] != '\0' ? client->host : address;
        buf_append_format(out,
                          "export_replica%u:address=%s,port=%u,state=%s,offset=%" PRIu64
                          ",lag=%" PRIu64 "\r\n",
                          number++, host, client->port, phases[client->phase], client->taken,
                          (executor_now_ms(executor) - client->heard_ms) / 1000);
    }
    buf_append_format(out, "export_replid:%s\r\nexport_offset:%" PRIu64 "\r\n",
                      export->is_on ? export->id : "", export->log.end);
    buf_append_format(out, "export_backlog_bytes:%" PRIu64 "\r\n",
                      export->log.end - export->log.begin);
    buf_append_format(out, "export_full_syncs:%" PRIu64 "\r\nexport_partial_syncs:%" PRIu64 "\r\n",
                      export->whole, export->partial);
    buf_append_format(out, "export_inexact_keys:%u\r\n", export->effects.inexact.count);
}
