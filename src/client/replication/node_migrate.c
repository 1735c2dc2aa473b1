/* node_migrate.c -- MIGRATE: keys go to another server that speaks Redis's protocol, and then away
 * from here.
 *
 * Redis stands still meanwhile. Here only the client waits, offering its command again, and what it
 * waits for is in struct migration:
 *   ROUND    a read round, so that what is sent holds all that was committed; then the values are
 *            written down as RESTORE commands
 *   CALL     the program sends them and gathers the replies (replica/remote_call.h)
 *   DELETES  each key that the other server has taken goes by an EXEC of its own, with a WATCH of
 *            the value that was sent: so a write that came between is not lost
 *
 * For a plain client of several shards, forwarded commands read and delete the keys:
 *   WATCH    watches the keys
 *   DUMP     one transaction reads them. If some are absent, it all begins again without those
 *   CALL     as above
 *   DELETES  one transaction with these watches deletes the keys that the other server has taken
 */
#include <stdio.h>

#include "base/mem.h"
#include "base/number.h"
#include "client/auth/login.h"
#include "client/executor_internal.h"
#include "client/forward/forward.h"
#include "client/node_commands.h"
#include "client/numbering.h"
#include "client/replication/migration.h"
#include "client/request/refusal.h"
#include "command/acl/acl_user.h"
#include "command/migrate_options.h"
#include "kv/keyspace/keyspace_peek.h"
#include "replica/apply/exec.h"
#include "replica/apply/watches.h"
#include "replica/remote_call.h"
#include "replica/resources/loads.h"
#include "wire/entry_payload.h"
#include "wire/reply_reader.h"

enum { TIMEOUT_MS_DEFAULT = 1000, HOST = 1, PORT = 2, DATABASE = 4, TIMEOUT = 5 };

#define ERROR_CHANGED                                                                              \
    "ERR a key was changed while it was being migrated. It is still here, and the target has the " \
    "old value. Run MIGRATE again with REPLACE"

static enum execute_result answer(struct session *session, const char *error)
{
    if (error == NULL) {
        reply_ok(&session->reply);
    } else {
        reply_error(&session->reply, error);
    }
    session_wait_end(session); /* last, because the migration may own the error text */
    return EXECUTE_TAKEN;
}

static void note_error(struct migration *migration, const char *text, struct slice rest)
{
    if (buf_size(&migration->error) == 0) {
        buf_append_format(&migration->error, "%s", text);
        buf_append_slice(&migration->error, rest);
        buf_append_byte(&migration->error, '\0');
    }
}

/* Notes a reply if it is an error, as an error of MIGRATE and not of a transaction. */
static bool has_failed(struct migration *migration, struct slice reply)
{
    if (!reply_is_error(reply, "")) {
        return false;
    }
    size_t skipped = reply_is_error(reply, "EXECABORT") ? strlen(FORWARD_ABORT_PREFIX) : 1;
    note_error(migration, "", slice_of(reply.bytes + skipped, reply.size - skipped - 2));
    return true;
}

static const struct item *find(const struct session *session, struct slice key)
{
    return keyspace_lookup_read(replica_keyspace(session->executor->replica), session->database,
                                key, KEYSPACE_UNTOUCHED);
}

/* ---- What is sent ---- */

/* The payload follows, and then REPLACE if that is wanted. */
static void begin_restore(struct slice key, int64_t ttl_ms, bool replaces, struct reply *out)
{
    reply_array(out, replaces ? 5 : 4);
    reply_bulk_string(out, "RESTORE");
    reply_bulk(out, key);
    reply_bulk_integer(out, ttl_ms);
}

static void put_restore(struct session *session, const struct item *item, struct slice key,
                        bool replaces, struct reply *out)
{
    const struct slice dump[] = {SLICE_LITERAL("dump"), key};
    struct command_context context = {.command = command_by_id(COMMAND_DUMP),
                                      .database = session->database,
                                      .arguments = dump,
                                      .arguments_count = 2,
                                      .reply = out};
    replica_prepare_read(session->executor->replica, &context);
    int64_t expiry_ms = keyspace_item_expiry(item);
    int64_t left_ms = expiry_ms > context.told_ms ? expiry_ms - context.told_ms : 1;
    begin_restore(key, expiry_ms == KEYSPACE_NEVER ? 0 : left_ms, replaces, out);
    const size_t start = buf_size(out->out);
    executor_run(session->executor, &context);
    (void)has_failed(session->wait.migration,
                     slice_of(buf_slice(out->out).bytes + start, buf_size(out->out) - start));
    if (replaces) {
        reply_bulk_string(out, "REPLACE");
    }
}

static void put_greeting(const struct slice *arguments, const struct migrate_options *options,
                         struct reply *out)
{
    if (options->password > 0) {
        reply_array(out, options->user > 0 ? 3 : 2);
        reply_bulk_string(out, "AUTH");
        if (options->user > 0) {
            reply_bulk(out, arguments[options->user]);
        }
        reply_bulk(out, arguments[options->password]);
    }
    reply_array(out, 2);
    reply_bulk_string(out, "SELECT");
    reply_bulk(out, arguments[DATABASE]);
}

/* Replies to what comes before the values. */
static uint32_t greeting_count(const struct migrate_options *options)
{
    return options->password > 0 ? 2 : 1;
}

/* ---- Keys in any shard ---- */

static void forward_watch(struct session *session, const struct slice *arguments)
{
    const struct migration *migration = session->wait.migration;
    struct slice *words = mem_alloc_zeroed(migration->keys_count + 1, sizeof(*words));
    words[0] = SLICE_LITERAL("watch");
    for (uint32_t i = 0; i < migration->keys_count; i++) {
        words[i + 1] = arguments[migration->keys[i].argument];
    }
    forward_push_own(session, words, migration->keys_count + 1);
    mem_free(words);
    session->wait.migration->stage = MIGRATION_WATCH;
}

/* Sends the transaction of MIGRATION_DUMP or MIGRATION_DELETES. False: it would be empty. */
static bool forward_exec(struct session *session, const struct slice *arguments,
                         enum migration_stage stage)
{
    struct migration *migration = session->wait.migration;
    struct buf commands = {0};
    for (uint32_t i = 0; i < migration->keys_count; i++) {
        struct slice key = arguments[migration->keys[i].argument];
        if (stage == MIGRATION_DUMP) {
            batch_put_command(&commands, session->database,
                              (struct slice[]){SLICE_LITERAL("pttl"), key}, 2);
            batch_put_command(&commands, session->database,
                              (struct slice[]){SLICE_LITERAL("dump"), key}, 2);
        } else if (migration->keys[i].is_taken) {
            batch_put_command(&commands, session->database,
                              (struct slice[]){SLICE_LITERAL("del"), key}, 2);
        }
    }
    const struct slice exec[EXEC_ARGUMENTS] = {
        SLICE_LITERAL("exec"),
        stage == MIGRATION_DUMP ? SLICE_LITERAL("") : buf_slice(&migration->watches),
        buf_slice(&commands)};
    bool has_commands = buf_size(&commands) > 0;
    if (has_commands) {
        forward_push_own(session, exec, EXEC_ARGUMENTS);
    }
    buf_deinit(&commands);
    migration->stage = stage;
    return has_commands;
}

/* Writes down the keys from the reply of MIGRATION_DUMP, and forgets those that are absent. */
static void put_dumps(struct session *session, const struct slice *arguments, bool replaces,
                      struct reply *out)
{
    struct migration *migration = session->wait.migration;
    struct slice replies = buf_slice(&session->forwarding->own_reply);
    uint32_t count = migration->keys_count;
    migration->keys_count = 0;
    (void)reply_take(&replies);
    for (uint32_t i = 0; i < count; i++) {
        int64_t ttl_ms = reply_take(&replies).integer;
        struct slice payload = reply_take_whole(&replies);
        if (has_failed(migration, payload) || reply_is_null(payload)) {
            continue;
        }
        migration->keys[migration->keys_count++] = migration->keys[i];
        begin_restore(arguments[migration->keys[i].argument],
                      ttl_ms < 0 ? 0 : ttl_ms + (ttl_ms == 0), replaces, out);
        buf_append_slice(out->out, payload);
        if (replaces) {
            reply_bulk_string(out, "REPLACE");
        }
    }
    buf_deinit(&session->forwarding->own_reply);
}

/* ---- The request ---- */

/* Writes down the keys that are there. */
static struct buf write_commands(struct session *session, const struct slice *arguments,
                                 const struct migrate_options *options)
{
    struct migration *migration = session->wait.migration;
    struct buf commands = {0};
    struct reply out = {.out = &commands, .protocol = REPLY_RESP2};
    put_greeting(arguments, options, &out);
    if (migration->is_forwarded) {
        put_dumps(session, arguments, options->replaces, &out);
        return commands;
    }
    migration->keys_count = 0;
    for (uint32_t i = options->first_key; i < options->first_key + options->keys_count; i++) {
        const struct item *item = find(session, arguments[i]);
        if (item != NULL) {
            migration->keys[migration->keys_count++] = (struct migrated_key){
                .argument = i, .modified_index = keyspace_item_modified_index(item)};
            put_restore(session, item, arguments[i], options->replaces, &out);
        }
    }
    return commands;
}

static void write_address(const struct slice *arguments, char out[LIMIT_ADDRESS_BYTES])
{
    struct slice host = arguments[HOST];
    struct slice port = arguments[PORT];
    bool is_v6 = host.size > 0 && memchr(host.bytes, ':', host.size) != NULL;
    bool fits = host.size + port.size + sizeof("[]:") <= LIMIT_ADDRESS_BYTES;
    (void)snprintf(out, LIMIT_ADDRESS_BYTES, is_v6 ? "[%.*s]:%.*s" : "%.*s:%.*s",
                   fits ? (int)host.size : 0, (const char *)host.bytes, fits ? (int)port.size : 0,
                   (const char *)port.bytes);
}

/* ---- What is answered ---- */

static void note_end(struct migration *migration, enum remote_call_state state)
{
    static const char *const errors[] = {
        /* Redis notices a refused connection only when it writes. */
        [REMOTE_CALL_REFUSED] = "IOERR error or timeout writing to target instance",
        [REMOTE_CALL_NOT_CONNECTED] = "IOERR error or timeout connecting to the client",
        [REMOTE_CALL_NOT_SENT] = "IOERR error or timeout writing to target instance",
        [REMOTE_CALL_NOT_ANSWERED] = "IOERR error or timeout reading from target instance",
    };
    if (state != REMOTE_CALL_ANSWERED) {
        note_error(migration, errors[state], slice_of(NULL, 0));
    }
}

/* Notes which keys the other server has, and its first error. */
static void read_replies(struct migration *migration, struct slice replies, uint32_t greetings)
{
    bool is_greeted = true;
    for (uint32_t i = 0; i < greetings + migration->keys_count; i++) {
        struct reply_element element;
        size_t size = 0;
        if (reply_read(replies, &element, &size) != PARSE_DONE) {
            return;
        }
        const bool needs_tls = reply_is_error(replies, "ERR This port accepts only TLS");
        replies = slice_of(replies.bytes + size, replies.size - size);
        bool is_error = element.kind == REPLY_KIND_ERROR;
        if (needs_tls) {
            note_error(
                migration, "ERR Target instance replied with error: ",
                SLICE_LITERAL("ERR This port accepts only TLS. On the node that runs MIGRATE, set "
                              "tls-cluster to yes, and tls-ca-cert-file to the target's CA"));
        } else if (is_error) {
            note_error(migration, "ERR Target instance replied with error: ", element.text);
        }
        if (i < greetings) {
            is_greeted = is_greeted && !is_error;
        } else {
            migration->keys[i - greetings].is_taken = is_greeted && !is_error;
        }
    }
}

/* ---- What goes away ---- */

static void delete_key(struct session *session, struct slice key, const struct item *item)
{
    struct buf watches = {0};
    struct buf commands = {0};
    const struct slice del[] = {SLICE_LITERAL("del"), key};
    watches_put(&watches, replica_keyspace(session->executor->replica), session->database, key,
                item);
    batch_put_command(&commands, session->database, del, 2);
    const struct slice exec[EXEC_ARGUMENTS] = {SLICE_LITERAL("exec"), buf_slice(&watches),
                                               buf_slice(&commands)};
    session->wait.migration->batch = replica_write_step(
        session->executor->replica,
        &(struct waiter){.sender = session->id, .command_id = COMMAND_MIGRATE},
        &(struct given_command){
            .arguments_count = EXEC_ARGUMENTS, .arguments = exec, .user = SLICE_LITERAL("")});
    buf_deinit(&watches);
    buf_deinit(&commands);
}

static void delete_keys(struct session *session, const struct slice *arguments)
{
    struct migration *migration = session->wait.migration;
    for (uint32_t i = 0; i < migration->keys_count; i++) {
        const struct migrated_key *key = &migration->keys[i];
        const struct item *item = key->is_taken ? find(session, arguments[key->argument]) : NULL;
        if (item != NULL && keyspace_item_modified_index(item) == key->modified_index) {
            delete_key(session, arguments[key->argument], item);
        } else {
            migration->has_changed |= key->is_taken;
        }
    }
}

/* Whether a key that was to go is there yet: with another value, as nothing else keeps it. */
static bool is_any_left(const struct session *session, const struct slice *arguments)
{
    const struct migration *migration = session->wait.migration;
    for (uint32_t i = 0; i < migration->keys_count; i++) {
        if (migration->keys[i].is_taken &&
            find(session, arguments[migration->keys[i].argument]) != NULL) {
            return true;
        }
    }
    return false;
}

static enum execute_result end_deletes(struct session *session, const struct slice *arguments,
                                       const struct migrate_options *options)
{
    struct migration *migration = session->wait.migration;
    struct replica *replica = session->executor->replica;
    enum batch_outcome outcome =
        migration->batch == 0 ? BATCH_APPLIED : replica_write_outcome(replica, migration->batch);
    switch (outcome) {
    case BATCH_WAITS:
        session_park(session, QUEUE_ADMIN);
        return EXECUTE_STALLED;
    case BATCH_DROPPED:
        return answer(session, refusal_find_reason(replica));
    case BATCH_UNKNOWN:
        return answer(session, ERROR_UNKNOWN_OUTCOME);
    case BATCH_APPLIED:
        break;
    }
    struct slice deleted = buf_slice(&session->forwarding->own_reply);
    if (migration->is_forwarded && has_failed(migration, deleted)) {
        buf_truncate(&migration->error, buf_size(&migration->error) - 1);
        buf_append_format(&migration->error,
                          ". The target has received keys that may still be here%c", 0);
    }
    if (buf_size(&migration->error) > 0) {
        return answer(session, (const char *)buf_slice(&migration->error).bytes);
    }
    bool has_changed =
        migration->is_forwarded
            ? reply_is_null(deleted)
            : migration->has_changed || (!options->copies && is_any_left(session, arguments));
    return answer(session, has_changed ? ERROR_CHANGED : NULL);
}

/* ---- The command ---- */

static enum execute_result end_call(struct session *session, const struct slice *arguments,
                                    const struct migrate_options *options)
{
    struct migration *migration = session->wait.migration;
    const struct replica_host *host = node_host(session);
    struct slice replies;
    enum remote_call_state state = host->remote_call_look(host->context, migration->call, &replies);
    if (state == REMOTE_CALL_WAITS) {
        return EXECUTE_STALLED;
    }
    read_replies(migration, replies, greeting_count(options));
    note_end(migration, state);
    host->remote_call_end(host->context, migration->call);
    migration->call = NULL;
    migration->stage = MIGRATION_DELETES;
    if (!options->copies && !migration->is_forwarded) {
        delete_keys(session, arguments);
    } else if (!options->copies && forward_exec(session, arguments, MIGRATION_DELETES)) {
        return EXECUTE_STALLED;
    }
    return end_deletes(session, arguments, options);
}

static enum execute_result begin_call(struct session *session, const struct slice *arguments,
                                      uint32_t arguments_count,
                                      const struct migrate_options *options, int64_t timeout_ms)
{
    struct migration *migration = session->wait.migration;
    const struct replica_host *host = node_host(session);
    char denial[ACL_REFUSAL_BYTES];
    /* Only now does this node know the user's current rules. */
    if (!login_allows_now(session, command_by_id(COMMAND_MIGRATE), arguments, arguments_count,
                          denial)) {
        return answer(session, denial);
    }
    uint32_t watched = migration->is_forwarded && !options->copies ? migration->keys_count : 0;
    struct buf commands = write_commands(session, arguments, options);
    if (buf_size(&migration->error) > 0) {
        buf_deinit(&commands);
        return answer(session, (const char *)buf_slice(&migration->error).bytes);
    }
    if (migration->keys_count == 0) {
        buf_deinit(&commands);
        session_wait_end(session);
        reply_status(&session->reply, "NOKEY");
        return EXECUTE_TAKEN;
    }
    if (migration->keys_count < watched) { /* the watch of an absent key could fail needlessly */
        buf_deinit(&commands);
        forward_watch(session, arguments);
        return EXECUTE_STALLED;
    }
    char address[LIMIT_ADDRESS_BYTES];
    write_address(arguments, address);
    struct remote_request request = {
        .address = address,
        .commands = commands,
        .replies_count = greeting_count(options) + migration->keys_count,
        .timeout_ms = (uint64_t)(timeout_ms > 0 ? timeout_ms : TIMEOUT_MS_DEFAULT),
    };
    migration->call = host->remote_call_begin(host->context, &request);
    migration->stage = MIGRATION_CALL;
    return end_call(session, arguments, options); /* it may have failed already */
}

/* If the values are dropped again as fast as they come, they are read in the event loop. */
static bool awaits_values(struct session *session, const struct slice *arguments)
{
    struct migration *migration = session->wait.migration;
    struct replica *replica = session->executor->replica;
    struct keyspace *keyspace = replica_keyspace(replica);
    const uint64_t orders = loads_of(replica)->orders;
    bool waits = false;
    for (uint32_t i = 0;
         i < migration->keys_count && migration->orders <= 2 * (uint64_t)migration->keys_count;
         i++) {
        const struct item *item =
            keyspace_peek(keyspace, session->database, arguments[migration->keys[i].argument]);
        waits |= keyspace_want_whole(keyspace, session->database, item, LOAD_FOR_CLIENT) !=
                 WANTED_IS_THERE;
    }
    migration->orders += loads_of(replica)->orders - orders;
    return waits;
}

static enum execute_result begin(struct session *session, const struct slice *arguments,
                                 const struct migrate_options *options)
{
    struct replica *replica = session->executor->replica;
    const char *refusal = replica_is_state_missing(replica)
                              ? ERROR_STATE_MISSING
                              : numbering_find_migrate_refusal(session->numbering);
    if (refusal != NULL) {
        reply_error(&session->reply, refusal);
        return EXECUTE_TAKEN;
    }
    (void)session_wait_begin(session, WAIT_MIGRATION, WAIT_NO_DEADLINE);
    struct migration *migration = mem_alloc_zeroed(1, sizeof(*migration));
    session->wait.migration = migration;
    migration->keys = mem_alloc_zeroed(options->keys_count, sizeof(*migration->keys));
    for (; migration->keys_count < options->keys_count; migration->keys_count++) {
        migration->keys[migration->keys_count].argument =
            options->first_key + migration->keys_count;
    }
    migration->is_forwarded = forward_is_on(session) && options->keys_count > 0;
    if (!migration->is_forwarded) {
        session->wait.target = replica_join_round(replica);
        session_park(session, QUEUE_ROUND);
    } else if (options->copies) {
        (void)forward_exec(session, arguments, MIGRATION_DUMP);
    } else {
        forward_watch(session, arguments);
    }
    return EXECUTE_STALLED;
}

enum execute_result node_migrate(struct session *session, const struct slice *arguments,
                                 uint32_t arguments_count)
{
    struct replica *replica = session->executor->replica;
    struct migrate_options options;
    int64_t timeout_ms = 0;
    int64_t database = 0;
    const char *error = migrate_options_read(arguments, arguments_count, &options);
    if (error == NULL && (!number_parse_int64(arguments[TIMEOUT], &timeout_ms) ||
                          !number_parse_int64(arguments[DATABASE], &database))) {
        error = "ERR value is not an integer or out of range";
    }
    if (error != NULL) {
        reply_error(&session->reply, error);
        return EXECUTE_TAKEN;
    }
    if (!session_waits_for(session, WAIT_MIGRATION)) {
        return begin(session, arguments, &options);
    }
    if (replica_is_paused(replica)) {
        return EXECUTE_STALLED; /* the state is between two entries */
    }
    struct migration *migration = session->wait.migration;
    struct slice reply = buf_slice(&session->forwarding->own_reply);
    if ((migration->stage == MIGRATION_WATCH || migration->stage == MIGRATION_DUMP) &&
        has_failed(migration, reply)) {
        return answer(session, (const char *)buf_slice(&migration->error).bytes);
    }
    switch (migration->stage) {
    case MIGRATION_ROUND:
        switch (replica_round_state(replica, session->wait.target)) {
        case REPLICA_ROUND_WAITS:
            session_park(session, QUEUE_ROUND);
            return EXECUTE_STALLED;
        case REPLICA_ROUND_FAILED:
            return answer(session, refusal_find_reason(replica));
        case REPLICA_ROUND_DONE:
            if (awaits_values(session, arguments)) {
                return EXECUTE_STALLED;
            }
            return begin_call(session, arguments, arguments_count, &options, timeout_ms);
        }
        break;
    case MIGRATION_WATCH:
        (void)reply_take(&reply);
        buf_clear(&migration->watches);
        buf_append_slice(&migration->watches, reply);
        (void)forward_exec(session, arguments, MIGRATION_DUMP);
        break;
    case MIGRATION_DUMP:
        return begin_call(session, arguments, arguments_count, &options, timeout_ms);
    case MIGRATION_CALL:
        return end_call(session, arguments, &options);
    case MIGRATION_DELETES:
        return end_deletes(session, arguments, &options);
    }
    return EXECUTE_STALLED;
}
