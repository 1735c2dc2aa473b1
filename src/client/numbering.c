/* numbering.c -- see numbering.h. */
#include "client/numbering.h"

#include "base/level.h"
#include "base/number.h"
#include "client/auth/identity.h"
#include "client/executor_internal.h"
#include "client/transaction.h"
#include "command/acl/acl_user.h"
#include "command/admin/retry_store.h"
#include "command/command_wait.h"
#include "replica/settings/command_level.h"
#include "wire/entry_payload.h"

_Static_assert((int)NUMBERING_REFUSAL_BYTES >= (int)COMMAND_LEVEL_REFUSAL_BYTES, "the error fits");

#define ERROR_NO_SESSION                                                                           \
    "FORGOTTEN this write was not run, because CLIENT SESSION failed before it: send CLIENT "      \
    "SESSION again, or RESET"

void numbering_begin(struct numbering *numbering, struct slice id, uint64_t next)
{
    buf_clear(&numbering->id);
    buf_append_slice(&numbering->id, id);
    *numbering = (struct numbering){
        .is_on = id.size > 0, .next = next, .id = numbering->id, .given = numbering->given};
}

void numbering_end(struct numbering *numbering)
{
    buf_deinit(&numbering->id);
    buf_deinit(&numbering->given);
    *numbering = (struct numbering){.is_on = false};
}

void numbering_note_failure(struct session *session)
{
    if (session->is_stalled || session->input_buffered_bytes > 0) {
        session->numbering->is_on = true;
        session->numbering->has_failed = true;
    }
}

void numbering_follow(struct session *session, const struct slice *arguments,
                      uint32_t arguments_count, size_t reply_start)
{
    struct slice output = buf_slice(&session->output);
    struct slice reply = slice_of(output.bytes + reply_start, output.size - reply_start);
    uint64_t next;
    if (reply.size <= 3 || reply.bytes[0] != ':' ||
        !number_parse_uint64(slice_of(reply.bytes + 1, reply.size - 3), &next)) {
        numbering_note_failure(session);
        return;
    }
    struct numbering *numbering = session->numbering;
    numbering_begin(numbering, arguments[2], next);
    if (numbering->is_on) {
        const struct acl_user *user = login_user(session);
        const struct retry_id id = {.user = user == NULL ? slice_of(NULL, 0) : user->name,
                                    .id = arguments[2]};
        numbering->known_last = retry_store_last(replica_keyspace(session->executor->replica), &id);
        numbering->is_resuming = arguments_count > 3 && numbering->known_last > 0;
    }
}

void numbering_note_shards(struct numbering *numbering, uint64_t last, bool may_lack_record)
{
    numbering->known_last = last;
    numbering->is_resuming = may_lack_record && last > 0;
}

void numbering_note_applied(struct numbering *numbering, uint64_t new_number)
{
    numbering->has_applied = true;
    /* The earlier connection sent its writes in order, and did not get as far as this one. */
    if (new_number > numbering->known_last) {
        numbering->is_resuming = false;
    }
}

void numbering_note_not_done(struct numbering *numbering)
{
    numbering->sent_count -= numbering->sent_count > 0;
}

bool numbering_counts(const struct session *session, const struct slice *words,
                      uint32_t words_count)
{
    const struct command *command = command_lookup_words(words, words_count);
    if (command == NULL || (session->transaction->is_open && command->id != COMMAND_EXEC)) {
        return false;
    }
    return command->class == COMMAND_CLASS_WRITE || (command->flags & COMMAND_FLAG_WRITE) != 0;
}

static enum number_history find_history(const struct session *session)
{
    const struct numbering *numbering = session->numbering;
    if (keyspace_level(replica_keyspace(session->executor->replica)) < LEVEL_RETRY_BUDGET) {
        return NUMBER_BEGINS;
    }
    if (numbering->is_resuming) {
        return NUMBER_RESUMES;
    }
    if (forward_is_on(session)) { /* the earlier writes may all have gone to other shards */
        return NUMBER_BEGINS;
    }
    /* The first writes of a pipeline may have been refused. If they ran instead, and their record
     * was dropped at once, a store of this level knows that by itself. */
    const bool has_earlier =
        keyspace_level(replica_keyspace(session->executor->replica)) < LEVEL_DROPPED_REPLIES
            ? numbering->sent_count > 0
            : numbering->has_applied;
    return numbering->known_last > 0 || has_earlier ? NUMBER_CONTINUES : NUMBER_BEGINS;
}

struct slice numbering_given(struct session *session)
{
    struct numbering *numbering = session->numbering;
    if (!numbering->is_on) {
        return slice_of(NULL, 0);
    }
    const struct command_number number = {.protocol = (uint8_t)session->reply.protocol,
                                          .history = (uint8_t)find_history(session),
                                          .number = numbering->next,
                                          .id = buf_slice(&numbering->id)};
    numbering->sent_count++;
    buf_clear(&numbering->given);
    command_number_put(&numbering->given, &number);
    return buf_slice(&numbering->given);
}

const char *numbering_find_refusal(const struct session *session, const struct command *command,
                                   const struct slice *arguments, uint32_t arguments_count,
                                   char refusal[NUMBERING_REFUSAL_BYTES])
{
    if (session->numbering->has_failed) {
        return ERROR_NO_SESSION;
    }
    struct command_wait wait;
    if ((command->flags & COMMAND_FLAG_BLOCKING) != 0 &&
        command_wait_read(command, arguments, arguments_count, &wait)) {
        return "ERR a command that waits for elements cannot have a number: use one that does not "
               "wait, or another connection";
    }
    /* An HTTP request says so without having asked. */
    return command_level_refuses(session->executor->replica, command_by_id(COMMAND_CLIENT_SESSION),
                                 refusal)
               ? refusal
               : NULL;
}

const char *numbering_find_migrate_refusal(const struct numbering *numbering)
{
    if (numbering->has_failed) {
        return ERROR_NO_SESSION;
    }
    return numbering->is_on && numbering->next <= numbering->known_last
               ? "FORGOTTEN this MIGRATE was not run: later writes of the session are done, and "
                 "MIGRATE has no stored reply. Check the keys here and on the target"
               : NULL;
}
