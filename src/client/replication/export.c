/* export.c -- the stream, and who gets what of it: see export.h. */
#include "client/replication/export.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/assert.h"
#include "base/logger.h"
#include "base/mem.h"
#include "base/min_max.h"
#include "client/auth/login.h"
#include "client/executor_internal.h"
#include "replica/resources/memory_guard.h"
#include "replica/shard/shards.h"
#include "replica/snapshot/snapshot.h"

enum {
    /* Put into an output at a time. */
    REFILL_BYTES = 256 * 1024,
    BLANK_MS = 1000,
    /* Inexact keys are corrected when none has changed for QUIET_MS, and REST_MS after the last
     * correction. Names beyond INEXACT_MAX are corrected at once. */
    QUIET_MS = 5000,
    REST_MS = 60000,
    INEXACT_MAX = 64 * 1024,
    CORRECTIONS_A_TURN = 256,
};

static const struct replica_options *options_of(const struct executor *executor)
{
    return replica_options(executor->replica);
}

/* ---- The stream ---- */

static void make_digits(struct executor *executor, char out[EXPORT_ID_BYTES])
{
    uint8_t bytes[RDB_MARK_DIGITS / 2];
    const struct replica_host *host = replica_host(executor->replica);
    host->get_secret(host->context, bytes, sizeof(bytes));
    for (size_t i = 0; i < sizeof(bytes); i++) {
        (void)snprintf(out + 2 * i, 3, "%02x", bytes[i]);
    }
}

static void begin_stream(struct executor *executor)
{
    struct export *export = executor->export;
    struct keyspace *keyspace = replica_keyspace(executor->replica);
    uint8_t mark[EFFECTS_MARK_BYTES];
    const struct replica_host *host = replica_host(executor->replica);
    host->get_secret(host->context, mark, sizeof(mark));
    effects_init(&export->effects, keyspace, mark);
    uint64_t fitting = memory_guard_buffer_bytes_max(executor->replica);
    if (fitting < export->effects.bytes_max) {
        export->effects.bytes_max = fitting;
    }
    keyspace_set_recorder(keyspace, &export->effects.recorder);
    make_digits(executor, export->id);
    export->keyspace = keyspace;
    export->is_on = true;
    export->marks_count = 0;
    export->log.end++; /* no offset of before is one of this stream's */
    export->log.begin = export->log.end;
    export->pinged_ms = executor_now_ms(executor);
}

static void end_stream(struct executor *executor)
{
    struct export *export = executor->export;
    struct keyspace *keyspace = replica_keyspace(executor->replica);
    if (keyspace == export->keyspace) {
        keyspace_set_recorder(keyspace, NULL);
    }
    effects_deinit(&export->effects);
    export_log_clear(&export->log);
    export->is_on = false;
}

/* Nobody can go on from what the stream had. */
static void break_stream(struct executor *executor, const char *why)
{
    struct export *export = executor->export;
    if (export->clients_count > 0) {
        logger_log(LOGGER_NOTICE, "Redis replicas need a full resync: %s", why);
    }
    for (struct list *link = export->clients.next; link != &export->clients; link = link->next) {
        session_kill(LIST_MEMBER(link, struct export_client, link)->session);
    }
    if (export->is_on) {
        end_stream(executor);
    }
}

void export_end_unit(struct executor *executor)
{
    struct export *export = executor->export;
    struct slice commands;
    if (replica_keyspace(executor->replica) != export->keyspace) {
        break_stream(executor, "this node's data was replaced by a snapshot");
        return;
    }
    if (!effects_end(&export->effects, &commands)) {
        break_stream(executor,
                     "one command changed more data than the replication stream can carry");
        return;
    }
    export_log_append(&export->log, commands);
    effects_clear(&export->effects);
}

void export_note_message(struct export *export, const struct command_context *run)
{
    if (export->is_on && run->denial.reason == ACL_ALLOWED &&
        command_has(run->command, TRAIT_PUBLISHES)) {
        effects_add_message(&export->effects,
                            command_has(run->command, TRAIT_SHARD_CHANNEL) ? "SPUBLISH" : "PUBLISH",
                            run->arguments[1], run->arguments[2]);
    }
}

/* The state is that of an index now: whoever gets it goes on from here. */
static void add_mark(struct executor *executor, uint64_t index)
{
    struct export *export = executor->export;
    if (export->marks_count > 0 && export->marks[export->marks_count - 1].index == index) {
        return;
    }
    if (export->marks_count == EXPORT_MARKS_MAX) {
        memmove(export->marks, export->marks + 1, sizeof(export->marks) - sizeof(*export->marks));
        export->marks_count--;
    }
    export->marks[export->marks_count++] = (struct export_mark){index, export->log.end};
    effects_forget_database(&export->effects);
}

/* NULL: the stream does not go on from there, or not any more. */
static const struct export_mark *find_mark(const struct export *export, uint64_t index)
{
    for (uint32_t i = 0; i < export->marks_count; i++) {
        if (export->marks[i].index == index && export->marks[i].offset >= export->log.begin) {
            return &export->marks[i];
        }
    }
    return NULL;
}

/* ---- Those who replicate ---- */

static void begin_data(struct executor *executor, struct export_client *client,
                       const struct export_mark *mark)
{
    const struct replica_host *host = replica_host(executor->replica);
    struct session *session = client->session;
    char digits[EXPORT_ID_BYTES] = "";
    if (client->knows_mark) {
        make_digits(executor, digits);
    }
    const struct rdb_request request = {digits, client->wants_keys, client->wants_functions};
    client->rdb = host->rdb_begin(host->context, &request);
    if (client->rdb == NULL) {
        snapshot_send_export_failed(executor->replica);
        session_kill(session);
        return;
    }
    client->offset = mark->offset;
    client->phase = EXPORT_DATA;
    client->heard_ms = executor_now_ms(executor);
    executor->export->whole++;
    if (client->acknowledges) {
        buf_append_format(&session->output, "+FULLRESYNC %s %" PRIu64 "\r\n", executor->export->id,
                          mark->offset);
    }
    logger_log(LOGGER_NOTICE, "replica %s: full resync with the data at Raft log index %" PRIu64,
               session->address, mark->index);
    session_touch(session);
}

/* Whether it is still to get what the stream has from its offset on. */
static bool needs_stream(const struct export_client *client)
{
    return !client->wants_data_alone && !session_is_killed(client->session);
}

/* Until the data begins, the receiver has nothing to do. Newlines keep it from timing out, and its
 * silence does not count. */
static void keep_waiting(struct executor *executor, struct export_client *client)
{
    uint64_t now_ms = executor_now_ms(executor);
    if (now_ms >= client->blank_ms + BLANK_MS) {
        client->blank_ms = now_ms;
        client->heard_ms = now_ms;
        buf_append_byte(&client->session->output, '\n');
        session_touch(client->session);
    }
}

/* Returns which index the copy has to be of. */
static uint64_t wait_for_copy(struct executor *executor, struct export_client *client)
{
    struct replica *replica = executor->replica;
    const struct peer_snapshot *copy = snapshot_send_copy(replica);
    if (client->index > 0 && copy != NULL && copy->index >= client->index) {
        const struct export_mark *mark = find_mark(executor->export, copy->index);
        const struct export_mark without_stream = {copy->index, executor->export->log.end};
        if (mark != NULL || client->wants_data_alone) {
            begin_data(executor, client, mark != NULL ? mark : &without_stream);
            return client->index;
        }
        client->index = 0;
    }
    if (client->index == 0) {
        client->index = replica_applied_index(replica);
        client->offset = executor->export->log.end;
        add_mark(executor, client->index);
    }
    keep_waiting(executor, client);
    return client->index;
}

static void note_silence(struct executor *executor, const struct export_client *client)
{
    uint64_t timeout_ms = options_of(executor)->export_timeout_seconds * 1000;
    bool is_to_speak = client->has_acknowledged || client->phase == EXPORT_DATA;
    if (is_to_speak && executor_now_ms(executor) >= client->heard_ms + timeout_ms) {
        logger_log(LOGGER_WARNING, "replica %s: closed, it sent nothing within repl-timeout",
                   client->session->address);
        session_kill(client->session);
    }
}

/* client-output-buffer-limit may allow more than a small or full node has. */
static void note_backlog(struct executor *executor, const struct export_client *client)
{
    uint64_t bytes = export_owes(client->session);
    if (bytes > memory_guard_clients_bytes_max(executor->replica) &&
        bytes > options_of(executor)->clients_bytes_max) {
        logger_log(LOGGER_WARNING,
                   "replica %s: closed, this node has no memory for the %" PRIu64
                   " MB of writes that it has not read; give the node more memory, or write less "
                   "during a full resync",
                   client->session->address, bytes >> 20);
        session_kill(client->session);
    }
}

static void serve_clients(struct executor *executor)
{
    struct export *export = executor->export;
    uint64_t index = 0;
    for (struct list *link = export->clients.next; link != &export->clients; link = link->next) {
        struct export_client *client = LIST_MEMBER(link, struct export_client, link);
        if (session_is_killed(client->session)) {
            continue;
        }
        if (client->phase == EXPORT_WAITS) {
            uint64_t needed = wait_for_copy(executor, client);
            index = needed > index ? needed : index;
        } else if (client->phase == EXPORT_DATA || client->offset < export->log.end) {
            bool needs_copy = client->phase == EXPORT_DATA && !client->has_data;
            index = needs_copy && client->index > index ? client->index : index;
            if (needs_copy) {
                keep_waiting(executor, client);
            }
            session_touch(client->session);
        }
        note_silence(executor, client);
        note_backlog(executor, client);
    }
    snapshot_send_export(executor->replica, index);
}

/* Drops what nobody needs. */
static void shorten(struct executor *executor)
{
    struct export *export = executor->export;
    uint64_t bytes = options_of(executor)->export_backlog_bytes;
    uint64_t offset = export->log.end > bytes ? export->log.end - bytes : 0;
    for (struct list *link = export->clients.next; link != &export->clients; link = link->next) {
        const struct export_client *client = LIST_MEMBER(link, struct export_client, link);
        offset = needs_stream(client) && client->offset < offset ? client->offset : offset;
    }
    export_log_drop(&export->log, offset);
}

static void ping(struct executor *executor)
{
    struct export *export = executor->export;
    uint64_t now_ms = executor_now_ms(executor);
    if (export->clients_count > 0 &&
        now_ms >= export->pinged_ms + options_of(executor)->export_ping_seconds * 1000) {
        export->pinged_ms = now_ms;
        export_log_append(&export->log, SLICE_LITERAL("*1\r\n$4\r\nPING\r\n"));
    }
}

/* Whether there are replicas, and each has taken nearly all of the stream. */
static bool are_clients_ready(const struct export *export)
{
    for (struct list *link = export->clients.next; link != &export->clients; link = link->next) {
        if (export_owes(LIST_MEMBER(link, struct export_client, link)->session) > REFILL_BYTES) {
            return false;
        }
    }
    return export->clients_count > 0;
}

/* Sends whole values, so it waits until the writes pause and the replicas can take them. */
static void correct_inexact_keys(struct executor *executor)
{
    struct export *export = executor->export;
    struct effects *effects = &export->effects;
    const uint64_t now_ms = executor_now_ms(executor);
    const uint64_t begin = export->log.end;
    if (effects->has_new_inexact) {
        effects->has_new_inexact = false;
        export->quiet_ms = max_u64(now_ms + QUIET_MS, export->rested_ms);
    }
    for (uint32_t i = 0; i < CORRECTIONS_A_TURN && effects->inexact.count > 0; i++) {
        if (effects->inexact.count <= INEXACT_MAX &&
            (now_ms < export->quiet_ms || export->log.end > begin + REFILL_BYTES ||
             !are_clients_ready(export))) {
            return;
        }
        effects_correct(effects);
        export_end_unit(executor);
        export->rested_ms = now_ms + REST_MS;
    }
}

void export_turn(struct executor *executor)
{
    struct export *export = executor->export;
    uint64_t now_ms = executor_now_ms(executor);
    export_note_end(executor, export);
    if (!export->is_on && export->clients_count == 0) {
        return;
    }
    correct_inexact_keys(executor);
    if (!shards_hold_everything(executor->replica)) { /* a move needs the recorder */
        break_stream(executor, "slots are moving to another shard");
        return;
    }
    if (!export->is_on) {
        begin_stream(executor);
    }
    const struct snapshot_save *save = snapshot_save_state(executor->replica);
    uint64_t index = replica_applied_index(executor->replica);
    if (save->phase != SAVE_IDLE && save->meta.index == index) {
        add_mark(executor, index);
    }
    ping(executor);
    serve_clients(executor);
    shorten(executor);
    uint64_t seconds = options_of(executor)->export_backlog_seconds;
    if (export->clients_count > 0) {
        export->used_ms = now_ms;
    } else if (seconds > 0 && (now_ms - export->used_ms) / 1000 >= seconds) {
        end_stream(executor);
    }
}

/* ---- Output ---- */

static void take_data(struct session *session, struct export_client *client)
{
    const struct replica_host *host = replica_host(session->executor->replica);
    size_t before = buf_size(&session->output);
    enum rdb_stream_state state =
        host->rdb_take(host->context, client->rdb, REFILL_BYTES, &session->output);
    if (buf_size(&session->output) > before) {
        client->heard_ms = executor_now_ms(session->executor);
        client->has_data = true;
    }
    if (state == RDB_STREAM_GOES_ON) {
        return;
    }
    host->rdb_end(host->context, client->rdb);
    client->rdb = NULL;
    if (state == RDB_STREAM_FAILED) {
        snapshot_send_export_failed(session->executor->replica);
        logger_log(LOGGER_WARNING,
                   "replica %s: closed, the RDB data for its full resync could not be read. See "
                   "this node's standard error for the cause",
                   session->address);
        session_kill(session);
    } else if (client->wants_data_alone) {
        client->phase = EXPORT_SENT;
        session->is_closing = true;
    } else {
        /* Who knows the end by its mark looks for it at the end of what has come. */
        client->phase = client->knows_mark ? EXPORT_SENT : EXPORT_FOLLOWS;
    }
}

void export_refill(struct session *session)
{
    struct export_client *client = session->export;
    const struct export *export = session->executor->export;
    if (session->is_killed || buf_size(&session->output) >= REFILL_BYTES ||
        !login_may_receive(session)) {
        return;
    }
    if (client->phase == EXPORT_DATA) {
        take_data(session, client);
    }
    if (client->phase == EXPORT_FOLLOWS && export->is_on) {
        client->offset +=
            export_log_read(&export->log, client->offset, REFILL_BYTES, &session->output);
    }
}

uint64_t export_owes(const struct session *session)
{
    const struct export *export = session->executor->export;
    bool is_behind = export_is_client(session) && export->is_on && session->export->offset > 0 &&
                     needs_stream(session->export);
    return is_behind ? export->log.end - session->export->offset : 0;
}

bool export_is_client(const struct session *session)
{
    return session->export != NULL && session->export->phase != EXPORT_ASKED;
}

/* ---- Life ---- */

void export_leave(struct session *session)
{
    struct export_client *client = session->export;
    const struct replica_host *host = replica_host(session->executor->replica);
    if (client == NULL) {
        return;
    }
    if (client->rdb != NULL) {
        host->rdb_end(host->context, client->rdb);
    }
    if (client->phase != EXPORT_ASKED) {
        session->executor->export->clients_count--;
    }
    list_remove(&client->link);
    mem_free(client);
    session->export = NULL;
}

void export_init(struct export *export)
{
    list_init(&export->clients);
}

void export_deinit(struct export *export)
{
    ASSERT(export->clients_count == 0);
    if (export->is_on) {
        effects_deinit(&export->effects);
        export_log_clear(&export->log);
    }
}
