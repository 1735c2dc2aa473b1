/* definitions_run.c -- a command that changes definitions, at its place in the log of a shard.
 *
 * The command of a DEFINE message is in an ordinary batch, after one more word: MARK, and the
 * request, ticket and node of the message, a u64 each.
 */
#include "replica/shard/definitions_internal.h"

#include "base/level.h"
#include "base/mem.h"
#include "base/min_max.h"
#include "command/acl/acl_lost_rules.h"
#include "command/meter.h"
#include "command/scripting/function_store.h"
#include "command/search/catalog.h"
#include "command/search/ft_define.h"
#include "kv/value.h"
#include "replica/call/calls.h"
#include "replica/settings/access.h"
#include "replica/settings/shared_options.h"
#include "script/digest.h"

#define MARK SLICE_LITERAL("forwarded:")

enum {
    /* Part of the replicated behaviour. */
    REMEMBERED_REQUESTS = 1024,
    ANSWER_KEY_BYTES = 2 + sizeof(uint64_t),
};

const char *definitions_find_refusal(const struct replica *replica, const struct command *command)
{
    const struct shard_state *state = &replica->shards->state;
    if (state->number == SHARD_FIRST || !definitions_need_first_shard(command)) {
        return NULL;
    }
    if (ft_changes_catalog(command) && state->standing != SHARD_REMOVED) {
        return "ERR shard 0 keeps the search indexes of all shards. Send this command outside "
               "MULTI and not as a numbered write, or send it to shard 0";
    }
    return state->standing == SHARD_REMOVED
               ? "ERR this shard was removed. Send the command to a node of another shard"
               : "ERR shard 0 keeps the users, functions, scripts and options of all shards. Send "
                 "this command outside MULTI and not as a numbered write, or send it to shard 0";
}

/* Anybody may be the default user on such a node. */
bool definitions_need_password(const struct replica *replica, struct slice user)
{
    return replica->access->cluster.rules.has_password &&
           (user.bytes == NULL || slice_equals(user, SLICE_LITERAL("default")));
}

const char *definitions_find_password_refusal(const struct replica *replica, struct slice commands)
{
    struct command_arguments first = {.count = 0};
    struct bytes_reader reader = bytes_reader_of(commands);
    bool is_read = replica->access->cluster.rules.has_password &&
                   batch_get_command(&reader, &first) == RESULT_OK;
    const struct command *command =
        is_read ? command_lookup_words(first.slices, first.count) : NULL;
    bool is_refused = command != NULL && definitions_are_changed_by(command) &&
                      definitions_need_password(replica, first.user);
    command_arguments_deinit(&first);
    return is_refused ? DEFINITIONS_NO_PASSWORD : NULL;
}

/* ---- The commands of DEFINE messages ---- */

static struct slice answer_key(uint64_t request, uint8_t key[ANSWER_KEY_BYTES])
{
    key[0] = 'D';
    key[1] = DEFINITIONS_ANSWER_ROWS;
    bytes_set_u64(key + 2, request);
    return slice_of(key, ANSWER_KEY_BYTES);
}

uint64_t definitions_next_ticket(const struct replica *replica)
{
    return definitions_read_number(replica, DEFINITIONS_REQUESTS_ROW) + 1;
}

void definitions_find_answer(const struct replica *replica, struct definition_answer *answer)
{
    uint8_t key[ANSWER_KEY_BYTES];
    struct slice row = definitions_read(replica, answer_key(answer->request, key));
    if (row.size > 0) {
        answer->version = bytes_read_u64(row.bytes);
        answer->reply = slice_of(row.bytes + sizeof(uint64_t), row.size - sizeof(uint64_t));
    }
}

void definitions_propose(struct replica *replica, const struct definition_call *call)
{
    struct buf first = {0};
    buf_append_slice(&first, MARK);
    bytes_put_u64(&first, call->request);
    bytes_put_u64(&first, call->ticket);
    bytes_put_u64(&first, call->node);
    uint32_t count = 0;
    uint32_t capacity = 0;
    struct slice *words = mem_grow(NULL, count, &capacity, sizeof(*words));
    words[count++] = buf_slice(&first);
    struct bytes_reader reader = bytes_reader_of(call->words);
    while (bytes_left(&reader) > 0 && !reader.bad) {
        words = mem_grow(words, count, &capacity, sizeof(*words));
        words[count++] = bytes_get_slice(&reader);
    }
    const struct given_command given = {.arguments_count = count,
                                        .arguments = words,
                                        .user =
                                            call->user.size > 0 ? call->user : SLICE_LITERAL("")};
    if (!reader.bad) {
        (void)batches_add(&replica->batches, &(struct waiter){.client = NULL}, &given);
    }
    mem_free(words);
    buf_deinit(&first);
}

const struct command *definitions_begin_forwarded(struct replica *replica)
{
    struct shards *shards = replica->shards;
    struct command_arguments *arguments = &replica->arguments;
    struct bytes_reader reader = bytes_reader_of(arguments->slices[0]);
    struct slice mark = bytes_get_bytes(&reader, MARK.size);
    struct definition_answer earlier = {.request = bytes_get_u64(&reader)};
    uint64_t ticket = bytes_get_u64(&reader);
    uint64_t node = bytes_get_u64(&reader);
    if (reader.bad || !slice_equals(mark, MARK) || arguments->count < 2 ||
        shards->state.standing != SHARD_MEMBER || shards->state.number != SHARD_FIRST) {
        return NULL;
    }
    definitions_find_answer(replica, &earlier);
    const struct command *command =
        command_resolve(arguments->slices + 1, arguments->count - 1, &replica->nowhere);
    if (earlier.reply.size > 0 || definitions_next_ticket(replica) - ticket > REMEMBERED_REQUESTS ||
        command == NULL || !definitions_are_changed_by(command)) {
        return NULL;
    }
    arguments->count--;
    memmove(arguments->slices, arguments->slices + 1, arguments->count * sizeof(struct slice));
    shards->definitions->is_forwarded = true;
    shards->definitions->forwarded_request = earlier.request;
    shards->definitions->forwarded_node = node;
    return command;
}

void definitions_end_forwarded(struct replica *replica)
{
    struct definitions *definitions = replica->shards->definitions;
    uint8_t key[ANSWER_KEY_BYTES];
    struct buf row = {0};
    definitions->is_forwarded = false;
    bytes_put_u64(&row, replica->shards->state.definitions);
    buf_append_slice(&row, buf_slice(&replica->unread));
    definitions_write(replica, answer_key(definitions->forwarded_request, key), buf_slice(&row));

    struct bytes_reader old = bytes_reader_of(definitions_read(replica, DEFINITIONS_REQUESTS_ROW));
    uint64_t count = bytes_get_u64(&old) + 1;
    uint64_t forgotten = count > REMEMBERED_REQUESTS ? bytes_get_u64(&old) : 0;
    buf_clear(&row);
    bytes_put_u64(&row, count);
    if (count > 1) {
        buf_append_slice(&row, bytes_get_bytes(&old, bytes_left(&old)));
    }
    bytes_put_u64(&row, definitions->forwarded_request);
    definitions_write(replica, DEFINITIONS_REQUESTS_ROW, buf_slice(&row));
    if (count > REMEMBERED_REQUESTS) {
        definitions_write(replica, answer_key(forgotten, key), slice_of(NULL, 0));
    }
    buf_deinit(&row);
}

/* ---- Commands that a cluster client sends to every node ----
 *
 * ACL SETUSER, FUNCTION DELETE and FUNCTION RESTORE may fail, or add a selector, when they run
 * twice. So one that has just succeeded gets the same OK once from each further node.
 *
 * DEFINITIONS_LAST_ROW: the version after the command, its digest, and its nodes, a u64 each.
 */

static bool has_call_level(const struct replica *replica)
{
    return keyspace_level(replica->keyspace) >= LEVEL_DEFINITION_CALLS;
}

/* The node of the command's client, if that may be a cluster client; else 0. */
static uint64_t find_sender(const struct replica *replica)
{
    const struct definitions *definitions = replica->shards->definitions;
    if (definitions->is_forwarded) {
        return definitions->forwarded_node;
    }
    return has_call_level(replica) && replica->arguments.is_for_shard ? calls_applied_node(replica)
                                                                      : 0;
}

static bool may_be_repeated(const struct replica *replica, const struct command *command)
{
    return find_sender(replica) != 0 && command_has(command, TRAIT_FAILS_IF_REPEATED);
}

static void describe(const struct replica *replica, const struct command_context *run,
                     struct buf *out)
{
    struct buf words = {0};
    char digest[SCRIPT_DIGEST_BYTES];
    bytes_put_slice(&words, slice_of_string(run->command->name));
    for (uint32_t i = 2; i < run->arguments_count; i++) {
        bytes_put_slice(&words, run->arguments[i]);
    }
    script_digest(buf_slice(&words), digest);
    bytes_put_u64(out, replica->shards->state.definitions);
    buf_append(out, digest, sizeof(digest));
    buf_deinit(&words);
}

/* Records the command's node if it is a repetition. */
static bool take_repetition(struct replica *replica, const struct command_context *run)
{
    uint64_t node = find_sender(replica);
    struct slice last = definitions_read(replica, DEFINITIONS_LAST_ROW);
    struct buf row = {0};
    describe(replica, run, &row);
    size_t size = buf_size(&row);
    bool is_repeated = last.size > size && memcmp(last.bytes, buf_slice(&row).bytes, size) == 0;
    for (size_t at = size; is_repeated && at < last.size; at += sizeof(node)) {
        is_repeated = bytes_read_u64(last.bytes + at) != node;
    }
    if (is_repeated) {
        buf_append(&row, last.bytes + size, last.size - size);
        bytes_put_u64(&row, node);
        definitions_write(replica, DEFINITIONS_LAST_ROW, buf_slice(&row));
    }
    buf_deinit(&row);
    return is_repeated;
}

/* Also for a command that cannot be repeated: the version does not grow within an entry. */
static void note_last(struct replica *replica, const struct command_context *run)
{
    struct buf row = {0};
    if (may_be_repeated(replica, run->command)) {
        describe(replica, run, &row);
        bytes_put_u64(&row, find_sender(replica));
    }
    definitions_write(replica, DEFINITIONS_LAST_ROW, buf_slice(&row));
    buf_deinit(&row);
}

/* Replies to a FUNCTION LOAD of a library that is there already, with the same code. */
static bool take_same_library(struct command_context *run)
{
    struct buf errors = {0};
    struct reply nowhere = {.out = &errors, .protocol = REPLY_RESP2};
    struct function_library library;
    bool is_same = run->command->id == COMMAND_FUNCTION_LOAD && run->arguments_count == 3 &&
                   function_store_read(run->arguments[2], &library, &nowhere) &&
                   function_store_has(run->keyspace, &library);
    if (is_same) {
        reply_bulk(run->reply, library.name);
    }
    buf_deinit(&errors);
    return is_same;
}

/* ---- Running ---- */

static void write_version(struct replica *replica, struct slice key)
{
    uint8_t version[sizeof(uint64_t)];
    bytes_set_u64(version, replica->shards->state.definitions);
    definitions_write(replica, key, slice_of(version, sizeof(version)));
}

static void note_change(struct replica *replica, enum command_id id)
{
    struct shard_state *state = &replica->shards->state;
    state->definitions = max_u64(state->definitions, keyspace_applied_index(replica->keyspace));
    shard_store_state(replica);
    if (id == COMMAND_SCRIPT_FLUSH) {
        write_version(replica, DEFINITIONS_FLUSH_ROW);
        definitions_forget_evaluated(replica->shards->definitions,
                                     keyspace_applied_index(replica->keyspace));
    } else if (!command_has(command_by_id(id), TRAIT_ONLY_ADDS)) {
        write_version(replica, DEFINITIONS_REMOVAL_ROW);
    }
}

static bool has_failed(const struct command_context *run)
{
    return buf_slice(run->reply->out).bytes[0] == '-';
}

bool definitions_is_too_large(const struct command_context *run)
{
    uint64_t bytes = 0;
    for (uint32_t i = 0; i < run->arguments_count; i++) {
        bytes += run->arguments[i].size;
    }
    return bytes > DEFINITIONS_COMMAND_BYTES_MAX;
}

static void load_script(struct replica *replica, struct command_context *run)
{
    char digest[SCRIPT_DIGEST_BYTES];
    script_digest(run->arguments[2], digest);
    bool is_known = definitions_have_script(replica, digest);
    command_run(run);
    if (is_known || has_failed(run) || definitions_is_too_large(run)) {
        return;
    }
    if (replica->shards->state.number == SHARD_FIRST) {
        note_change(replica, COMMAND_SCRIPT_LOAD);
    } else if (definitions_read(replica, DEFINITIONS_OFFERS_ROW).size == 0) {
        definitions_write(replica, DEFINITIONS_OFFERS_ROW, slice_of(digest, sizeof(digest)));
    } else {
        (void)keyspace_append(replica->keyspace, KEYSPACE_LIBRARY, DEFINITIONS_OFFERS_ROW,
                              slice_of(digest, sizeof(digest)));
    }
}

static void run_change(struct replica *replica, struct command_context *run)
{
    const char *refusal = definitions_find_refusal(replica, run->command);
    bool has_others = shard_catalog_count(replica->shards->catalog) > 1;
    bool is_plain = has_call_level(replica) && !replica->arguments.is_for_shard &&
                    !replica->shards->definitions->is_forwarded;
    if (refusal != NULL && ft_drop_is_piece(run)) {
        command_run(run); /* it only deletes keys here */
    } else if (refusal != NULL) {
        reply_error(run->reply, refusal);
    } else if (run->command->id == COMMAND_SCRIPT_LOAD) {
        load_script(replica, run);
    } else if (has_others && definitions_is_too_large(run)) {
        reply_error(run->reply, DEFINITIONS_TOO_LARGE);
    } else if (may_be_repeated(replica, run->command) && take_repetition(replica, run)) {
        reply_ok(run->reply);
    } else if (!has_others || is_plain || !take_same_library(run)) {
        command_run(run);
        /* A FUNCTION RESTORE that fails has written the libraries again. */
        if (!has_failed(run) || run->command->id == COMMAND_FUNCTION_RESTORE) {
            note_change(replica, run->command->id);
        }
        if (!has_failed(run)) {
            note_last(replica, run);
        }
        if (run->command->id == COMMAND_QUORUM_SET && has_call_level(replica)) {
            shared_options_changed(replica); /* apply.c does not see the commands of calls */
        }
    }
}

bool definitions_run(struct replica *replica, struct command_context *run)
{
    if (replica->shards->state.standing == SHARD_ALONE ||
        !definitions_are_changed_by(run->command)) {
        return false;
    }
    /* The client's reply may be cut on one node, so it must not decide anything. */
    struct reply *reply = run->reply;
    struct buf bytes = {0};
    struct reply whole = {.out = &bytes, .protocol = reply->protocol};
    run->reply = &whole;
    run_change(replica, run);
    run->reply = reply;
    buf_append_slice(reply->out, buf_slice(&bytes));
    buf_deinit(&bytes);
    return true;
}

/* The version cannot be undone, so it grows only now that no script can take its flush back. */
void definitions_withhold_series_writes(struct replica *replica)
{
    const struct shard_state *state = &replica->shards->state;
    const bool is_first = state->number == SHARD_FIRST;
    const bool has_old_copy =
        !is_first && state->definitions != 0 && definitions_level(replica) < LEVEL_TIME_SERIES;
    const bool may_have_old_users =
        replica->cluster_options.inherits_users ||
        (has_old_copy && definitions_level(replica) < LEVEL_LASTING_DENIALS);
    if (keyspace_level(replica->keyspace) >= LEVEL_TIME_SERIES && (is_first || has_old_copy) &&
        may_have_old_users && acl_withhold_series_writes(replica->users, replica->keyspace) &&
        is_first && state->standing != SHARD_ALONE) {
        note_change(replica, COMMAND_ACL_SETUSER);
    }
}

void definitions_end_entry(struct replica *replica)
{
    const struct shard_state *state = &replica->shards->state;
    if (state->standing != SHARD_ALONE && state->number == SHARD_FIRST &&
        catalog_take_change(replica->keyspace)) {
        note_change(replica, COMMAND_FLUSHALL);
    }
}
