/* retries.c -- see retries.h. */
#include "replica/apply/retries.h"

#include "base/hash.h"
#include "base/level.h"
#include "command/admin/retry_store.h"
#include "kv/keyspace/keyspace_slots.h"
#include "replica/apply/exec.h"
#include "replica/apply/run.h"
#include "replica/apply/work.h"
#include "replica/replica_internal.h"
#include "wire/reply_reader.h"

/* Of a reply that may be kept, there is always room for so much. */
enum { REPLY_ROOM_BYTES = RETRY_REPLY_BYTES_MAX + 64 };

/* A larger buffer for the reply is freed after use. */
enum { TEXT_KEEP_BYTES = 16 * 1024 };

/* ---- Whether it is the same write ---- */

/* Of a large argument its size and both ends: looking at all of it would take long. */
static uint64_t mix_argument(uint64_t hash, struct slice argument)
{
    enum { END_BYTES = 32 * 1024 };
    hash = hash_mix(hash, argument.size);
    if (argument.size <= 2 * (size_t)END_BYTES) {
        return hash_mix(hash, hash_bytes(0, argument));
    }
    hash = hash_mix(hash, hash_bytes(0, slice_of(argument.bytes, END_BYTES)));
    const uint8_t *tail = argument.bytes + argument.size - END_BYTES;
    return hash_mix(hash, hash_bytes(0, slice_of(tail, END_BYTES)));
}

static uint64_t mix_command(uint64_t hash, const struct command_arguments *arguments)
{
    hash = hash_mix(hash, arguments->database);
    for (uint32_t i = 0; i < arguments->count; i++) {
        hash = mix_argument(hash, arguments->slices[i]);
    }
    return hash;
}

/* A transaction is known by its commands: what it watches is another state of the keys when it is
 * sent again. */
uint64_t retries_hash(const struct command_arguments *arguments, struct command_arguments *parts)
{
    if (!exec_is_entry(arguments)) {
        return mix_command(1, arguments);
    }
    uint64_t hash = 2;
    struct bytes_reader reader = bytes_reader_of(arguments->slices[2]);
    while (bytes_left(&reader) > 0 && batch_get_command(&reader, parts) == RESULT_OK) {
        hash = mix_command(hash, parts);
    }
    return hash;
}

/* ---- Answering again ---- */

/* Writes an element of a reply in the protocol of another one. */
static void put_element(struct reply *reply, const struct reply_element *element)
{
    switch (element->kind) {
    case REPLY_KIND_STATUS:
    case REPLY_KIND_ERROR:
        buf_append_byte(reply->out, element->kind == REPLY_KIND_STATUS ? '+' : '-');
        buf_append_slice(reply->out, element->text);
        buf_append_slice(reply->out, SLICE_LITERAL("\r\n"));
        return;
    case REPLY_KIND_INTEGER:
        reply_integer(reply, element->integer);
        return;
    case REPLY_KIND_BOOLEAN:
        reply_boolean(reply, element->integer != 0);
        return;
    case REPLY_KIND_NULL:
        reply_null(reply);
        return;
    case REPLY_KIND_BULK:
    case REPLY_KIND_DOUBLE:
    case REPLY_KIND_VERBATIM:
    case REPLY_KIND_BIG_NUMBER:
        reply_bulk(reply, element->text);
        return;
    case REPLY_KIND_MAP:
        reply_map(reply, element->count / 2);
        return;
    case REPLY_KIND_SET:
        reply_set(reply, element->count);
        return;
    case REPLY_KIND_ARRAY:
    case REPLY_KIND_PUSH:
        reply_array(reply, element->count);
        return;
    }
}

static void put_again(struct reply *reply, const struct retry_answer *answer)
{
    struct slice rest = answer->reply;
    if (answer->protocol == (uint8_t)reply->protocol) {
        buf_append_slice(reply->out, rest);
        return;
    }
    struct reply_element element;
    size_t consumed;
    while (rest.size > 0 && reply_read(rest, &element, &consumed) == PARSE_DONE) {
        put_element(reply, &element);
        rest = slice_of(rest.bytes + consumed, rest.size - consumed);
    }
}

static void answer_again(struct applied_command *command, uint64_t request,
                         const struct retry_answer *answer)
{
    struct reply *reply = command->run.reply;
    if (answer->request != request) {
        reply_error_format(reply,
                           "REUSED another write had this id and number %llu: take a new one for "
                           "each write",
                           (unsigned long long)answer->number);
        return;
    }
    command->done_index = answer->index;
    if (answer->protocol == 0) {
        command->earlier_run = EARLIER_RUN_DONE;
        reply_error_format(reply,
                           "DONE write %llu was done when it was sent before. Its reply was not "
                           "kept",
                           (unsigned long long)answer->number);
        return;
    }
    put_again(reply, answer);
}

/* ---- Doing it ---- */

/* The limit is that of the client, but always leaves room for a reply that is stored. */
static void open_reply(struct retries *retries, const struct reply *client, uint8_t protocol)
{
    size_t bytes_max = REPLY_ROOM_BYTES;
    if (client != NULL && client->bytes_max == 0) {
        bytes_max = 0;
    } else if (client != NULL && client->bytes_max > buf_size(client->out) + bytes_max) {
        bytes_max = client->bytes_max - buf_size(client->out);
    }
    buf_clear(&retries->text);
    retries->reply = (struct reply){.out = &retries->text,
                                    .protocol = protocol == REPLY_RESP3 ? REPLY_RESP3 : REPLY_RESP2,
                                    .bytes_max = bytes_max};
    retries->has_client = client != NULL;
    retries->may_differ = false;
}

void retries_begin_part(struct retries *retries, struct reply *reply)
{
    if (reply == &retries->reply && !retries->has_client &&
        buf_size(reply->out) > REPLY_ROOM_BYTES) {
        reply->is_cut = true;
        buf_clear(reply->out);
    }
}

/* A reply can grow and then be replaced by a short error. Below LEVEL_BUDGETS it stays cut on nodes
 * without the client, so the node with the client does not store it either. */
static bool is_stored(const struct retries *retries, const struct command_context *run)
{
    return !retries->reply.is_cut && retries->reply.longest <= REPLY_ROOM_BYTES &&
           buf_size(&retries->text) <= RETRY_REPLY_BYTES_MAX && !retries->may_differ &&
           !run->may_differ && command_replies_alike(run->command);
}

static void deliver(struct retries *retries, struct reply *client)
{
    if (buf_size(&retries->text) > TEXT_KEEP_BYTES && buf_size(client->out) == 0) {
        struct buf empty = *client->out;
        *client->out = retries->text;
        retries->text = empty;
    } else {
        buf_append_slice(client->out, buf_slice(&retries->text));
    }
    buf_clear_and_shrink(&retries->text, TEXT_KEEP_BYTES);
    client->is_cut |= retries->reply.is_cut ||
                      (client->bytes_max != 0 && buf_size(client->out) > client->bytes_max);
}

/* A resumed session may never have written to this shard. The store knows if it has dropped any. */
static bool follows_others(const struct keyspace *keyspace, const struct command_number *number)
{
    return number->history == NUMBER_CONTINUES ||
           (number->history == NUMBER_RESUMES && keyspace_level(keyspace) < LEVEL_DROPPED_REPLIES);
}

static void run_new(struct replica *replica, struct applied_command *command, struct prng *prng,
                    const struct command_number *number, uint64_t request)
{
    struct retries *retries = replica->retries;
    struct reply *client = command->run.reply == &replica->nowhere ? NULL : command->run.reply;
    const struct retry_id id = {.user = replica->arguments.user, .id = number->id};
    open_reply(retries, client, number->protocol);
    command->run.reply = &retries->reply;
    run_whole(replica, command, prng);
    struct retry_answer answer = {.number = number->number,
                                  .request = request,
                                  .index = command->done_index,
                                  .follows_others = follows_others(replica->keyspace, number)};
    if (is_stored(retries, &command->run)) {
        answer.protocol = number->protocol;
        answer.reply = buf_slice(&retries->text);
    }
    /* A script that has met a lock has changed nothing, and its number may be sent again. */
    const bool is_void =
        command->run.has_escaped &&
        (command->run.may_escape || keyspace_level(replica->keyspace) >= LEVEL_CONFINED_CALLS);
    if (command->run.denial.reason == ACL_ALLOWED && !replica->work->is_ending && !is_void) {
        retry_store_keep(replica->keyspace, &id, &answer);
        command->new_number = number->number;
    }
    if (client != NULL) {
        deliver(retries, client);
        command->run.reply = client;
    } else if (buf_size(&retries->text) > TEXT_KEEP_BYTES) {
        buf_deinit(&retries->text);
    }
}

static bool repeat(struct keyspace *keyspace, const struct numbered_write *write,
                   struct applied_command *command, bool is_applied)
{
    struct command_number number;
    if (!command_number_read(write->number, &number)) {
        reply_error(command->run.reply, "ERR this number of a write cannot be read");
        return true; /* a forged entry */
    }
    const struct retry_id id = {.user = write->user, .id = number.id};
    struct retry_answer answer;
    const enum retry_state state =
        is_applied ? retry_store_find(keyspace, &id, number.number, write->request, &answer)
                   : retry_store_peek(keyspace, &id, number.number, write->request, &answer);
    /* Without calls, a shard that has all slots has seen every write of the session. */
    const bool was_dropped =
        state == RETRY_HAS_NO_RECORD && !command->is_call && keyspace_serves_all(keyspace);
    switch (state) {
    case RETRY_IS_DONE:
        answer_again(command, write->request, &answer);
        return true;
    case RETRY_IS_BEHIND:
        command->earlier_run = EARLIER_RUN_FORGOTTEN;
        reply_error_format(
            command->run.reply,
            "FORGOTTEN write %llu is too far behind the newest ones, or its record was "
            "dropped: it was done, unless it was left out, and its reply is not kept",
            (unsigned long long)number.number);
        return true;
    case RETRY_HAS_NO_RECORD:
    case RETRY_IS_NEW:
        if (number.history == NUMBER_RESUMES &&
            (was_dropped || retry_store_may_lack(keyspace, &id, number.number))) {
            command->earlier_run = EARLIER_RUN_FORGOTTEN;
            reply_error_format(command->run.reply,
                               "FORGOTTEN write %llu was not run now, but may have been done "
                               "before: the record of its session was dropped. Check your data, "
                               "and send CLIENT SESSION without a number",
                               (unsigned long long)number.number);
            return true;
        }
        break;
    }
    return false;
}

bool retries_repeat(struct keyspace *keyspace, const struct numbered_write *write,
                    struct applied_command *command)
{
    return repeat(keyspace, write, command, true);
}

bool retries_peek(struct keyspace *keyspace, const struct numbered_write *write,
                  struct applied_command *command)
{
    return repeat(keyspace, write, command, false);
}

void retries_run(struct replica *replica, struct applied_command *command, struct prng *prng)
{
    const struct command_arguments *arguments = &replica->arguments;
    const struct numbered_write write = {arguments->number, arguments->user,
                                         retries_hash(arguments, &replica->inner_arguments)};
    struct command_number number;
    if (!retries_repeat(replica->keyspace, &write, command) &&
        command_number_read(write.number, &number)) {
        run_new(replica, command, prng, &number, write.request);
    }
}

void retries_note_redirection(struct replica *replica)
{
    const struct command_arguments *arguments = &replica->arguments;
    struct command_number number;
    if (arguments->is_numbered && command_number_read(arguments->number, &number) &&
        number.history == NUMBER_BEGINS) {
        retry_store_begin(replica->keyspace, &(struct retry_id){arguments->user, number.id});
    }
}

void retries_keep(struct keyspace *keyspace, const struct numbered_write *write, uint64_t token,
                  struct slice reply)
{
    struct command_number number;
    if (!command_number_read(write->number, &number)) {
        return;
    }
    struct retry_answer answer = {.number = number.number,
                                  .request = write->request,
                                  .index = token,
                                  .follows_others = follows_others(keyspace, &number)};
    if (reply.size > 0 && reply.size <= RETRY_REPLY_BYTES_MAX) {
        answer.protocol = number.protocol;
        answer.reply = reply;
    }
    retry_store_keep(keyspace, &(struct retry_id){write->user, number.id}, &answer);
}

void retries_amend(struct keyspace *keyspace, const struct numbered_write *write,
                   struct slice reply)
{
    struct command_number number;
    struct retry_answer answer;
    if (command_number_read(write->number, &number) &&
        retry_store_find(keyspace, &(struct retry_id){write->user, number.id}, number.number,
                         write->request, &answer) == RETRY_IS_DONE &&
        answer.request == write->request && answer.protocol == 0) {
        retries_keep(keyspace, write, answer.index, reply);
    }
}
