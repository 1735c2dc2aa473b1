/* node_debug_data.c -- the DEBUG subcommands about data, on this node or on a node of each shard.
 *
 * For a plain client of several shards, the command becomes a question (shard/questions.h) with the
 * bytes of batch_put_command. The answer is a RESP2 reply. In it, nil stands for a key that the
 * shard does not serve, or for a node that does not lead.
 *
 * With several shards, DIGEST covers the keys, functions and loaded scripts. With one shard, it
 * also covers changed users, the scripts of EVAL and the stored replies of numbered writes.
 */
#include <stdio.h>

#include "base/min_max.h"
#include "base/number.h"
#include "client/forward/forward.h"
#include "client/node_commands.h"
#include "client/shard/questions.h"
#include "command/keys/object.h"
#include "kv/keyspace/keyspace_cold.h"
#include "kv/keyspace/keyspace_cost.h"
#include "kv/keyspace/keyspace_slots.h"
#include "kv/keyspace/value_digest.h"
#include "replica/call/calls.h"
#include "replica/figures.h"
#include "replica/resources/memory_guard.h"
#include "replica/shard/definitions.h"
#include "replica/shard/shards.h"
#include "wire/reply_reader.h"

enum subject { DIGEST, DIGEST_VALUE, OBJECT, SET_ACTIVE_EXPIRE, RELOAD };

struct inspection {
    struct replica *replica;
    uint32_t database;
    const struct slice *arguments;
    uint32_t count;
    struct reply *reply;
    bool is_part; /* this node answers for its shard only */
};

static enum subject subject_of(const struct slice *arguments)
{
    return slice_is_word(arguments[1], "digest")              ? DIGEST
           : slice_is_word(arguments[1], "digest-value")      ? DIGEST_VALUE
           : slice_is_word(arguments[1], "object")            ? OBJECT
           : slice_is_word(arguments[1], "set-active-expire") ? SET_ACTIVE_EXPIRE
                                                              : RELOAD;
}

/* ---- One node ---- */

/* Redis's digests have 40 digits; clients compare them as text. */
static void reply_digest(struct reply *reply, uint64_t hash)
{
    char digest[48];
    (void)snprintf(digest, sizeof(digest), "%040llx", (unsigned long long)hash);
    reply_status(reply, digest);
}

/* A digest is made from a copy of each value. Replies with an error if one does not fit. */
static bool may_copy(const struct inspection *inspection, uint64_t bytes)
{
    if (bytes > memory_guard_buffer_bytes_max(inspection->replica)) {
        reply_error(inspection->reply,
                    "OOM not enough memory to compute the digest of a value this "
                    "large. Compare raft_state_hash in INFO instead");
        return false;
    }
    return true;
}

static void note_size(const struct item *item, void *context)
{
    uint64_t *largest = context;
    *largest = max_u64(*largest, keyspace_item_data_bytes(item));
}

bool node_debug_may_digest(struct replica *replica, struct reply *reply)
{
    uint64_t largest = 0;
    for (uint32_t database = 0; database < LIMIT_DATABASES; database++) {
        keyspace_for_each(replica_keyspace(replica), database, note_size, &largest);
    }
    return may_copy(&(struct inspection){.replica = replica, .reply = reply}, largest);
}

static bool is_never(const struct item *row)
{
    (void)row;
    return false;
}

/* A part is its number of slots and its hash. Only that of shard 0 covers functions and loaded
 * scripts. The other rows of the library depend on the history of a shard, so no part covers them.
 */
static void digest_all(const struct inspection *inspection)
{
    struct keyspace *keyspace = replica_keyspace(inspection->replica);
    const struct shard_state *state = shards_state(inspection->replica);
    if (!node_debug_may_digest(inspection->replica, inspection->reply)) {
        return;
    }
    if (!inspection->is_part) {
        reply_digest(inspection->reply, keyspace_content_hash(keyspace));
        return;
    }
    reply_integer(inspection->reply, slot_set_count(&state->owned));
    reply_integer(inspection->reply,
                  (int64_t)keyspace_partial_hash(
                      keyspace, state->number == SHARD_FIRST ? definitions_is_code : is_never));
}

static void inspect_key(const struct inspection *inspection, struct slice key, bool describes)
{
    struct keyspace *keyspace = replica_keyspace(inspection->replica);
    if (inspection->is_part && !keyspace_serves(keyspace, key)) {
        reply_null(inspection->reply);
        return;
    }
    const struct item *item =
        keyspace_hides(keyspace, key)
            ? NULL
            : keyspace_lookup_read(keyspace, inspection->database, key, KEYSPACE_UNTOUCHED);
    if (item == NULL && describes) {
        reply_error(inspection->reply, "ERR no such key");
    } else if (item == NULL) {
        reply_digest(inspection->reply, 0);
    } else if (describes) {
        if (keyspace_item_type(item) == VALUE_TYPE_STREAM &&
            !may_copy(inspection, keyspace_item_dropped_bytes(item))) {
            return;
        }
        struct buf text = {0};
        struct command_context context;
        replica_prepare_read(inspection->replica, &context);
        object_describe(keyspace, item, context.estimate_ms, &text);
        buf_append_byte(&text, '\0');
        reply_status(inspection->reply, (const char *)buf_slice(&text).bytes);
        buf_deinit(&text);
    } else if (may_copy(inspection, keyspace_item_data_bytes(item))) {
        struct value value = keyspace_item_value(keyspace, item);
        reply_digest(inspection->reply, value_digest(&value));
    }
}

/* The leader alone says, in each entry, whether keys are removed for their time has come. */
static void set_active_expire(const struct inspection *inspection)
{
    int64_t is_on;
    if (!number_parse_int64(inspection->arguments[2], &is_on)) {
        reply_error(inspection->reply, "ERR value is not an integer or out of range");
    } else if (replica_raft_status(inspection->replica)->role == RAFT_LEADER) {
        replica_set_keeps_due(inspection->replica, is_on == 0);
        reply_ok(inspection->reply);
    } else if (inspection->is_part) {
        reply_null(inspection->reply);
    } else {
        reply_error(inspection->reply,
                    "ERR only the leader removes expired keys. Send this command to the leader");
    }
}

static void inspect(const struct inspection *inspection)
{
    enum subject subject = subject_of(inspection->arguments);
    if (subject == DIGEST) {
        digest_all(inspection);
    } else if (subject == SET_ACTIVE_EXPIRE) {
        set_active_expire(inspection);
    } else {
        if (subject == DIGEST_VALUE && !inspection->is_part) {
            reply_array(inspection->reply, inspection->count - 2);
        }
        for (uint32_t i = 2; i < inspection->count; i++) {
            inspect_key(inspection, inspection->arguments[i], subject == OBJECT);
        }
    }
}

enum asked_outcome node_debug_answer(struct executor *executor, struct asked *asked,
                                     struct buf *out)
{
    struct reply reply = {.out = out, .protocol = REPLY_RESP2};
    struct command_arguments *command = &executor->forwarder->arguments;
    struct bytes_reader reader = bytes_reader_of(asked->body);
    if (replica_options(executor->replica)->debug_access == REPLICA_DEBUG_NO) {
        reply_error_format(&reply,
                           "ERR a node of shard %u does not allow DEBUG. Set enable-debug-command "
                           "on the nodes of all shards",
                           shards_state(executor->replica)->number);
        return ASKED_ANSWERED;
    }
    if (!asked_has_caught_up(executor, asked)) {
        return ASKED_WAITS;
    }
    if (batch_get_command(&reader, command) != RESULT_OK || command->count < 2 ||
        command->database >= LIMIT_DATABASES ||
        (command->count < 3 && subject_of(command->slices) == SET_ACTIVE_EXPIRE)) {
        return ASKED_DROPPED;
    }
    if (subject_of(command->slices) == RELOAD) {
        return node_reload_step(executor->replica, &asked->progress, &reply) ? ASKED_ANSWERED
                                                                             : ASKED_WAITS;
    }
    inspect(&(struct inspection){executor->replica, command->database, command->slices,
                                 command->count, &reply, true});
    return ASKED_ANSWERED;
}

/* ---- All shards ---- */

static bool names_keys(const struct inspection *inspection)
{
    return subject_of(inspection->arguments) == OBJECT ||
           subject_of(inspection->arguments) == DIGEST_VALUE;
}

/* Sets the answers of the shards that the command concerns. Returns a shard that is awaited, or
 * SHARD_NONE. */
static uint32_t collect(struct question_set *set, const struct inspection *inspection,
                        struct slice answers[LIMIT_SHARDS])
{
    bool has_key[LIMIT_SHARDS] = {false};
    for (uint32_t i = 2; names_keys(inspection) && i < inspection->count; i++) {
        uint32_t shard = calls_find_owner(inspection->replica, hash_slot(inspection->arguments[i]));
        has_key[shard < LIMIT_SHARDS ? shard : SHARD_FIRST] = true;
    }
    struct buf body = {0};
    uint32_t awaited = SHARD_NONE;
    batch_put_command(&body, inspection->database, inspection->arguments, inspection->count);
    for (uint32_t i = 0; i < LIMIT_SHARDS; i++) {
        if (names_keys(inspection) ? has_key[i]
                                   : shards_catalog(inspection->replica)->shards[i].exists) {
            answers[i] = questions_ask(set, i, QUESTION_DEBUG, buf_slice(&body));
            awaited = answers[i].size == 0 ? i : awaited;
        }
    }
    buf_deinit(&body);
    return awaited;
}

/* Takes the next reply of each shard, and appends one that is not nil. False: there is none. */
static bool take_one(struct slice answers[LIMIT_SHARDS], struct reply *reply)
{
    struct slice found = slice_of(NULL, 0);
    for (uint32_t i = 0; i < LIMIT_SHARDS; i++) {
        struct slice next = reply_take_whole(&answers[i]);
        found = next.size == 0 || reply_is_null(next) ? found : next;
    }
    buf_append_slice(reply->out, found);
    return found.size > 0;
}

/* False: slots were moving, or a node did not lead, so the shards have to be asked again. */
static bool merge(const struct inspection *inspection, struct slice answers[LIMIT_SHARDS])
{
    bool is_whole = true;
    if (subject_of(inspection->arguments) == DIGEST_VALUE) {
        reply_array(inspection->reply, inspection->count - 2);
    }
    if (names_keys(inspection)) {
        for (uint32_t i = 2; i < inspection->count; i++) {
            is_whole &= take_one(answers, inspection->reply);
        }
        return is_whole;
    }
    uint64_t slots = 0;
    uint64_t hash = 0;
    for (uint32_t i = 0; i < LIMIT_SHARDS; i++) {
        if (reply_is_error(answers[i], "")) {
            buf_append_slice(inspection->reply->out, answers[i]);
            return true;
        }
        is_whole &= !reply_is_null(answers[i]);
        if (answers[i].size > 0 && answers[i].bytes[0] == ':') {
            slots += (uint64_t)reply_take(&answers[i]).integer;
            hash += (uint64_t)reply_take(&answers[i]).integer;
        }
    }
    if (subject_of(inspection->arguments) != DIGEST) {
        reply_ok(inspection->reply);
        return is_whole;
    }
    reply_digest(inspection->reply, hash);
    return slots == HASH_SLOTS;
}

static enum execute_result ask_shards(struct session *session, const struct inspection *inspection)
{
    enum { RELOAD_MS_MIN = 10000, PAUSE_MS = 10 };
    uint64_t now_ms = executor_now_ms(session->executor);
    uint64_t wait_ms = max_u64(replica_options(inspection->replica)->request_timeout_ms,
                               subject_of(inspection->arguments) == RELOAD ? RELOAD_MS_MIN : 0);
    struct question_set *set = questions_await(session, WAIT_DEBUG, now_ms + wait_ms);
    struct slice answers[LIMIT_SHARDS] = {{0}};
    struct reply merged = {.out = &(struct buf){0}};
    struct inspection whole = *inspection;
    whole.reply = &merged;
    uint32_t awaited = collect(set, inspection, answers);
    bool is_done = awaited == SHARD_NONE && merge(&whole, answers);
    if (is_done) {
        buf_append_slice(&session->output, buf_slice(merged.out));
    } else if (now_ms >= session->wait.until_ms) {
        is_done = true;
        reply_error(&session->reply,
                    "CLUSTERDOWN a shard has not completed this DEBUG command in time. Each "
                    "needs a leader and feature level 5, and RELOAD needs a moment without writes");
    }
    buf_deinit(merged.out);
    if (is_done) {
        session_wait_end(session);
        return EXECUTE_TAKEN;
    }
    for (uint32_t i = 0; i < LIMIT_SHARDS && awaited == SHARD_NONE; i++) {
        struct shard_question *question = &set->questions[i];
        struct slice answer = buf_slice(&question->answer);
        if (now_ms < question->sent_ms + PAUSE_MS ||
            slice_equals(answer, SLICE_LITERAL("+OK\r\n"))) {
            continue;
        }
        if (!names_keys(inspection) && reply_is_null(answer)) {
            questions_pass_on(set, i);
        } else {
            question_end(session->executor, question);
        }
    }
    return EXECUTE_STALLED;
}

static bool has_all_keys(const struct inspection *inspection)
{
    const struct keyspace *keyspace = replica_keyspace(inspection->replica);
    bool has_all = names_keys(inspection) || keyspace_serves_all(keyspace);
    for (uint32_t i = 2; names_keys(inspection) && i < inspection->count; i++) {
        has_all &= keyspace_serves(keyspace, inspection->arguments[i]);
    }
    return has_all;
}

enum execute_result node_debug_data(struct session *session, const struct slice *arguments,
                                    uint32_t arguments_count)
{
    const struct inspection inspection = {session->executor->replica,
                                          session->database,
                                          arguments,
                                          arguments_count,
                                          &session->reply,
                                          false};
    bool is_in_exec = session->requests_count > 0; /* which cannot wait */
    if ((forward_is_on(session) && !is_in_exec) || session_waits_for(session, WAIT_DEBUG)) {
        return ask_shards(session, &inspection);
    }
    if (subject_of(arguments) == RELOAD) {
        return node_debug_reload(session, arguments, arguments_count);
    }
    if (forward_is_on(session) && !has_all_keys(&inspection)) {
        reply_error(&session->reply,
                    "ERR in a transaction, DEBUG cannot reach other shards. Send it outside MULTI");
    } else {
        inspect(&inspection);
    }
    return EXECUTE_TAKEN;
}
