/* script_sharing.c -- see script_sharing.h. */
#include "client/shard/script_sharing.h"

#include "client/executor_internal.h"
#include "client/forward/forward.h"
#include "client/transaction.h"
#include "command/scripting/script_store.h"
#include "replica/call/calls.h"
#include "replica/shard/definitions.h"
#include "replica/shard/shard_mail.h"
#include "replica/shard/shards.h"

/* ---- Searching the shards ----
 *
 * The question is a digest. The answer is a zero byte, and then the script if the shard has it.
 */

enum asked_outcome script_sharing_answer(struct executor *executor, struct asked *asked,
                                         struct buf *out)
{
    struct slice text;
    if (!asked_has_caught_up(executor, asked)) {
        return ASKED_WAITS;
    }
    buf_append_byte(out, 0);
    if ((script_store_find(replica_keyspace(executor->replica), asked->body, &text) ||
         definitions_find_evaluated(executor->replica, asked->body, &text) == SCRIPT_IS_HERE) &&
        text.size <= DEFINITIONS_SCRIPT_BYTES_MAX) {
        buf_append_slice(out, text);
    }
    return ASKED_ANSWERED;
}

static bool is_searching(const struct session *session, struct slice digest)
{
    struct replica *replica = session->executor->replica;
    bool is_open = false;
    for (uint32_t i = 0; i < LIMIT_SHARDS; i++) {
        if (shards_silent_ms(replica, i) > SHARD_SILENT_MS_MAX) {
            continue;
        }
        struct question_set *set = session->wait.questions;
        struct slice answer = questions_ask(set, i, QUESTION_SCRIPT_TEXT, digest);
        if (answer.size > 1) {
            (void)definitions_note_evaluated(replica, slice_of(answer.bytes + 1, answer.size - 1),
                                             UINT64_MAX);
            return false;
        }
        session_wake_by(set->session, replica_now_ms(replica) + SHARD_SILENT_MS_MAX + 1 -
                                          shards_silent_ms(replica, i));
        is_open |= set->questions[i].id != 0;
    }
    return is_open && replica_now_ms(replica) < session->wait.until_ms;
}

/* False: no shard can be asked. */
static bool begin_search(struct session *session, uint32_t argument, struct slice digest)
{
    enum { SEARCH_MS = 500 };
    (void)questions_await(session, WAIT_SCRIPT_LOAD,
                          executor_now_ms(session->executor) + SEARCH_MS);
    session->wait.argument = argument;
    if (!is_searching(session, digest)) {
        session_wait_end(session);
    }
    return session_waits(session);
}

/* ---- Scripts that no log has ----
 *
 * A script that runs on lent values enters no log, so its node sends it to the other nodes of its
 * shard. The message is the u64 index that the sender has applied, and the script.
 */

enum asked_outcome script_sharing_take(struct executor *executor, struct asked *asked,
                                       struct buf *out)
{
    (void)out;
    struct bytes_reader reader = bytes_reader_of(asked->body);
    uint64_t index = bytes_get_u64(&reader);
    if (!reader.bad) {
        (void)definitions_note_evaluated(executor->replica,
                                         bytes_get_bytes(&reader, bytes_left(&reader)), index);
    }
    return ASKED_DROPPED;
}

static void note_eval(struct session *session, const struct slice *arguments)
{
    struct replica *replica = session->executor->replica;
    bool may_be_lent = session->transaction->is_open || session->requests_count > 0 ||
                       session->input_buffered_bytes > 0 ||
                       !(slice_is_word(arguments[2], "0") || slice_is_word(arguments[2], "1"));
    if (!definitions_note_evaluated(replica, arguments[1], UINT64_MAX) || !may_be_lent) {
        return;
    }
    struct shard_question question = {.shard = shards_state(replica)->number};
    const struct shard_roster *roster = shards_roster(replica, question.shard);
    struct buf body = {0};
    bytes_put_u64(&body, replica_applied_index(replica));
    buf_append_slice(&body, arguments[1]);
    for (; question.node < roster->count; question.node++) {
        if (question.node != shard_mail_first_node(replica, question.shard)) {
            question_send(session->executor, &question, QUESTION_SCRIPT_NOTE, buf_slice(&body));
        }
    }
    question_end(session->executor, &question);
    buf_deinit(&body);
}

/* A transaction that is discarded must not leave its scripts in the cache. */
static void note_queued_evals(struct session *session)
{
    struct transaction *transaction = session->transaction;
    struct command_arguments part = {0};
    struct bytes_reader reader = bytes_reader_of(buf_slice(&transaction->commands));
    (void)bytes_get_bytes(&reader, transaction->noted_bytes);
    while (bytes_left(&reader) > 0 && batch_get_command(&reader, &part) == RESULT_OK) {
        if (command_has(command_lookup_words(part.slices, part.count), TRAIT_SCRIPT_TEXT)) {
            note_eval(session, part.slices);
        }
    }
    command_arguments_deinit(&part);
    transaction->noted_bytes = buf_size(&transaction->commands);
    transaction->has_unnoted_eval = false;
}

/* ---- Loading ---- */

static void begin_load(struct session *session, uint32_t argument, struct slice text)
{
    (void)session_wait_begin(session, WAIT_SCRIPT_LOAD, WAIT_NO_DEADLINE);
    session->wait.argument = argument;
    session->wait.definition = definitions_begin_load(session->executor->replica, text);
}

static bool is_loading(struct session *session)
{
    struct buf unread = {0};
    enum definition_outcome outcome = definitions_hear(
        session->executor->replica, session->wait.definition, &(struct reply){.out = &unread});
    buf_deinit(&unread);
    return outcome == DEFINITION_WAITS;
}

/* A cluster client loads its scripts on every shard, so its pipelines need not wait. A queued
 * SCRIPT LOAD may never run, so its transaction does the loading. */
static bool shares(const struct session *session, const struct command *command)
{
    if (command->id != COMMAND_SCRIPT_LOAD) {
        return forward_is_on(session);
    }
    return !session->transaction->is_open &&
           (forward_is_on(session) ||
            (session->requests_count == 0 && definitions_are_shared(session->executor->replica)));
}

/* Loads the scripts of the arguments from first up to end. */
static bool load_scripts(struct session *session, const struct command *command,
                         const struct slice *arguments, uint32_t first, uint32_t end)
{
    struct replica *replica = session->executor->replica;
    uint32_t searched = 0;
    if (session_waits_for(session, WAIT_SCRIPT_LOAD)) {
        bool is_search = session->wait.definition == NULL;
        if (is_search ? is_searching(session, arguments[session->wait.argument])
                      : is_loading(session)) {
            return true;
        }
        searched = session->wait.argument;
        first = is_search ? searched : searched + 1;
        session_wait_end(session);
    } else if (session_waits(session) || !shares(session, command)) {
        return false; /* a command that waits for something else has passed already */
    }
    for (uint32_t i = first; i < end; i++) {
        struct slice text = arguments[i];
        enum script_presence presence =
            command->id == COMMAND_SCRIPT_LOAD
                ? SCRIPT_IS_HERE
                : definitions_find_evaluated(replica, arguments[i], &text);
        bool loads = presence == SCRIPT_IS_HERE && definitions_want_script(replica, text);
        if (!loads && (presence != SCRIPT_IS_UNKNOWN || i == searched)) {
            continue;
        }
        if (session->requests_count == 0 && loads) {
            begin_load(session, i, text);
        } else if (session->requests_count == 0 && !begin_search(session, i, arguments[i])) {
            continue;
        }
        return true;
    }
    return false;
}

/* Whether an EVALSHA may go to a shard that lacks its script, as while shard 0 is down. */
static bool is_unshared(const struct session *session, const struct slice *arguments,
                        uint32_t arguments_count)
{
    struct replica *replica = session->executor->replica;
    struct slice text;
    if (!forward_is_on(session) ||
        (!definitions_is_offered(replica, arguments[1]) &&
         definitions_find_evaluated(replica, arguments[1], &text) != SCRIPT_IS_HERE)) {
        return false;
    }
    return session->transaction->is_open ||
           definitions_find_evaluated_library(replica, arguments[1]) != NULL ||
           (arguments_count > 3 && !slice_is_word(arguments[2], "0") &&
            calls_find_owner(replica, hash_slot(arguments[3])) != shards_state(replica)->number);
}

bool script_sharing_holds(struct session *session, const struct command *command,
                          const struct slice *arguments, uint32_t arguments_count)
{
    enum command_id id = command->id;
    session->is_flushing_scripts &= session->requests_count > 0;
    if (session->is_flushing_scripts && command_runs_script(command)) {
        return true; /* what this node knows of the scripts is about to change */
    }
    session->is_flushing_scripts |= id == COMMAND_SCRIPT_FLUSH && forward_is_on(session);
    struct transaction *transaction = session->transaction;
    const bool is_by_digest = command_has(command, TRAIT_SCRIPT_DIGEST);
    const bool inspects = id == COMMAND_SCRIPT_EXISTS || id == COMMAND_SCRIPT_SHOW;
    if (transaction->has_unnoted_eval && !transaction->is_aborted &&
        (is_by_digest || inspects || (id == COMMAND_EXEC && !transaction->has_changed))) {
        note_queued_evals(session);
    }
    if (is_by_digest) {
        const bool holds = load_scripts(session, command, arguments, 1, 2);
        session->forwarding->has_unshared_script |=
            !holds && is_unshared(session, arguments, arguments_count);
        return holds;
    }
    if (inspects || id == COMMAND_SCRIPT_LOAD) {
        return load_scripts(session, command, arguments, 2, arguments_count);
    }
    if (!command_has(command, TRAIT_SCRIPT_TEXT) || !forward_is_on(session)) {
        return false;
    }
    if (transaction->is_open) {
        transaction->has_unnoted_eval = true;
    } else {
        note_eval(session, arguments);
    }
    return false;
}
