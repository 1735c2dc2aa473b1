/* script_debug.c -- see script_debug.h. */
#include "client/scripting/script_debug.h"

#include <stdio.h>
#include <string.h>

#include "client/auth/identity.h"
#include "client/executor_internal.h"
#include "client/forward/forward.h"
#include "client/node_commands.h"
#include "client/request/readers.h"
#include "client/transaction.h"
#include "command/acl/acl_user.h"
#include "command/command_slots.h"
#include "command/meter.h"
#include "kv/keyspace/keyspace_slots.h"
#include "replica/apply/exec.h"
#include "replica/resources/loads.h"
#include "script/debugger.h"
#include "script/script.h"
#include "wire/entry_payload.h"
#include "wire/reply_reader.h"
#include "wire/shard/shard_call.h"

#define SYNC_REFUSAL                                                                               \
    "ERR SCRIPT DEBUG SYNC would stop the whole cluster. Use SCRIPT DEBUG YES (redis-cli --ldb): " \
    "the script runs on a copy of the data, and changes nothing"

/* ---- SCRIPT DEBUG ---- */

enum execute_result node_script_debug(struct session *session, const struct slice *arguments,
                                      uint32_t arguments_count)
{
    (void)arguments_count;
    struct reply *reply = &session->reply;
    if (buf_size(&session->output) > 0) { /* as in a transaction, whose reply has begun */
        reply_error(reply, "ERR SCRIPT DEBUG must be called outside a pipeline");
    } else if (slice_is_word(arguments[2], "sync")) {
        session->debug_mode = SESSION_DEBUG_REFUSED;
        reply_error(reply, SYNC_REFUSAL);
    } else if (slice_is_word(arguments[2], "yes")) {
        session->debug_mode = SESSION_DEBUG_YES;
        reply_ok(reply);
    } else if (slice_is_word(arguments[2], "no")) {
        session->debug_mode = SESSION_DEBUG_NO;
        reply_ok(reply);
    } else {
        reply_error(reply, "ERR Use SCRIPT DEBUG YES/SYNC/NO");
    }
    return EXECUTE_TAKEN;
}

/* ---- EVAL ---- */

bool script_debug_takes(const struct session *session, const struct command *command)
{
    return session->debug_mode == SESSION_DEBUG_YES && command_has(command, TRAIT_SCRIPT_TEXT);
}

const char *script_debug_find_refusal(const struct session *session, const struct command *command)
{
    if (session->debug_mode == SESSION_DEBUG_NO) {
        return NULL;
    }
    if (command_has(command, TRAIT_SCRIPT_DIGEST)) {
        return "ERR Please use EVAL instead of EVALSHA for debugging";
    }
    if (!command_has(command, TRAIT_SCRIPT_TEXT)) {
        return NULL;
    }
    if (session->debug_mode == SESSION_DEBUG_REFUSED) {
        return SYNC_REFUSAL;
    }
    return session->transaction->is_open ? "ERR A script cannot be debugged in a transaction. Use "
                                           "SCRIPT DEBUG NO before MULTI"
                                         : NULL;
}

/* ---- Keys of other shards ---- */

/* Adds the declared keys to those that a trial run has used. True: some are in other shards. */
static bool list_keys(struct session *session, const struct command_context *eval)
{
    struct buf *keys = &session->forwarding->own_keys;
    const struct slice used = buf_slice(&session->forwarding->own_reply);
    struct command_slots walk;
    if (used.size > 0 && used.bytes[0] == '+') {
        buf_append(keys, used.bytes + 1, used.size - 1);
    }
    command_slots_begin(&walk, eval->command, eval->arguments, eval->arguments_count);
    for (struct slice key; command_slots_next(&walk, &key);) {
        call_key_put(keys, &(struct call_key){.database = session->database, .name = key});
    }
    buf_deinit(&session->forwarding->own_reply);
    struct bytes_reader reader = bytes_reader_of(buf_slice(keys));
    for (struct call_key key; call_key_next(&reader, &key);) {
        if (!keyspace_serves(eval->keyspace, key.name)) {
            return true;
        }
    }
    return false;
}

/* Queues a transaction that reads PTTL and DUMP of each listed key. */
static void fetch_keys(struct session *session)
{
    struct buf commands = {0};
    struct bytes_reader keys = bytes_reader_of(buf_slice(&session->forwarding->own_keys));
    for (struct call_key key; call_key_next(&keys, &key);) {
        batch_put_command(&commands, key.database,
                          (struct slice[]){SLICE_LITERAL("pttl"), key.name}, 2);
        batch_put_command(&commands, key.database,
                          (struct slice[]){SLICE_LITERAL("dump"), key.name}, 2);
    }
    const struct slice exec[EXEC_ARGUMENTS] = {SLICE_LITERAL("exec"), SLICE_LITERAL(""),
                                               buf_slice(&commands)};
    forward_push_own(session, exec, EXEC_ARGUMENTS);
    buf_deinit(&commands);
}

bool script_debug_awaits_keys(struct session *session, const struct command *command,
                              const struct slice *arguments, uint32_t arguments_count)
{
    struct forwarding *forwarding = session->forwarding;
    const struct command_context eval = {.keyspace = replica_keyspace(session->executor->replica),
                                         .command = command,
                                         .arguments = arguments,
                                         .arguments_count = arguments_count};
    if (session->requests_count > 0 && forward_is_on(session)) {
        return true;
    }
    if (!session_waits_for(session, WAIT_DEBUGGED_KEYS)) {
        buf_deinit(&forwarding->own_reply);
        buf_deinit(&forwarding->own_keys);
        if (!forward_is_on(session)) {
            return false;
        }
        (void)session_wait_begin(session, WAIT_DEBUGGED_KEYS, WAIT_NO_DEADLINE);
        forward_push_own(session, arguments, arguments_count);
        return true;
    }
    if (buf_size(&forwarding->own_keys) == 0 && list_keys(session, &eval)) {
        fetch_keys(session);
        return true;
    }
    session_wait_end(session);
    return false;
}

static bool is_fetched_or_served(const void *context, struct slice name, bool is_served)
{
    struct bytes_reader keys = bytes_reader_of(buf_slice(context));
    for (struct call_key key; !is_served && call_key_next(&keys, &key);) {
        is_served = slice_equals(key.name, name);
    }
    return is_served;
}

/* Puts the fetched values into the copy of the process. False: the reply has an error. */
static bool restore_keys(struct command_context *eval, struct slice fetched)
{
    const struct session *session = eval->client;
    struct buf *out = eval->reply->out;
    struct bytes_reader keys = bytes_reader_of(buf_slice(&session->forwarding->own_keys));
    if (reply_is_error(fetched, "")) {
        size_t skipped = reply_is_error(fetched, "EXECABORT") ? strlen(FORWARD_ABORT_PREFIX) : 1;
        buf_append_byte(out, '-');
        buf_append(out, fetched.bytes + skipped, fetched.size - skipped);
        return false;
    }
    keyspace_hide_slots(eval->keyspace, &(struct slot_set){{0}});
    keyspace_set_guard(eval->keyspace, is_fetched_or_served, &session->forwarding->own_keys);
    (void)reply_take(&fetched);
    for (struct call_key key; call_key_next(&keys, &key);) {
        char ttl[32];
        long long ttl_ms = reply_take(&fetched).integer;
        struct slice dump = reply_take_whole(&fetched);
        (void)keyspace_delete(eval->keyspace, key.database, key.name);
        if (reply_is_error(dump, "")) {
            buf_append_slice(out, dump);
        } else if (!reply_is_null(dump)) {
            (void)snprintf(ttl, sizeof(ttl), "%lld", ttl_ms < 0 ? 0 : ttl_ms + (ttl_ms == 0));
            const struct slice words[] = {SLICE_LITERAL("restore"), key.name, slice_of_string(ttl),
                                          reply_take(&dump).text};
            struct command_context restore = *eval;
            restore.command = command_lookup(words[0]);
            restore.database = key.database;
            restore.arguments = words;
            restore.arguments_count = sizeof(words) / sizeof(words[0]);
            replica_meter_read(session->executor->replica, restore.meter);
            command_run(&restore);
        }
        if (reply_is_error(buf_slice(out), "")) {
            return false;
        }
        buf_clear(out);
    }
    return true;
}

/* ---- The copy of the process ---- */

static void run(void *context, const struct dialogue *client)
{
    struct command_context *eval = context;
    const struct session *session = eval->client;
    struct replica *replica = session->executor->replica;
    struct meter meter;
    struct debugger *debugger = debugger_create(eval->arguments[1], client);
    struct buf out = {0};
    struct reply reply = {.out = &out, .protocol = session->reply.protocol};
    replica_prepare_read(replica, eval);
    eval->prng = &session->executor->prng;
    eval->reply = &reply;
    eval->meter = &meter;
    eval->is_forwarded = forward_is_on(session);
    /* As if by the next entry, for a snapshot may have begun behind the last one. */
    keyspace_set_applied_index(eval->keyspace, replica_applied_index(replica) + 1);
    loads_detach(replica);
    script_engine_set_rest(eval->scripts, NULL, NULL); /* nobody else has to have a turn */
    script_engine_set_debugger(eval->scripts, debugger);
    struct slice fetched = buf_slice(&session->forwarding->own_reply);
    if (!acl_allows(eval->user, eval->command, eval->arguments, eval->arguments_count,
                    &eval->denial)) { /* the user's rules have changed since it was taken */
        acl_refuse(&reply, &eval->denial);
    } else if (fetched.size == 0 || restore_keys(eval, fetched)) {
        replica_meter_read(replica, &meter);
        command_run(eval);
    }
    debugger_end(debugger);
    client->tell(client->context, buf_slice(&out));
}

bool session_debug(struct session *session)
{
    struct executor *executor = session->executor;
    struct replica *replica = executor->replica;
    struct request request;
    bool is_due = session->awaits_debugger;
    session->awaits_debugger = false;
    if (!is_due || !session_peek(session, &request) ||
        !script_debug_takes(session, request.command)) {
        return false; /* or it was given up meanwhile */
    }
    if (replica_is_paused(replica)) {
        (void)readers_join(session); /* to be asked again when no script is half done */
        return false;
    }
    struct command_context eval = {.command = request.command,
                                   .database = request.database,
                                   .arguments = session_arguments(session, &request, 0),
                                   .arguments_count = request.arguments_count,
                                   .user = login_user(session),
                                   .client = session};
    const struct replica_host *host = replica_host(replica);
    const char *error = script_engine_open(replica_scripts(replica))
                            ? host->debug(host->context, session->descriptor, run, &eval)
                            : "ERR " SCRIPT_NO_ADDRESSES;
    if (error == NULL) {
        return true;
    }
    reply_error(&session->reply, error);
    session_pop(session, &request);
    executor_answered(session);
    return false;
}
