/* t_session.c -- CLIENT SESSION: which number the next write has. What the connection does with it
 * is told in client/numbering.h. QUORUM FORGET-SESSIONS drops the records of all sessions. */
#include "base/level.h"
#include "base/number.h"
#include "command/acl/acl_user.h"
#include "command/admin/retry_store.h"
#include "command/command_handlers.h"
#include "kv/keyspace/keyspace_retries.h"
#include "kv/keyspace/keyspace_slots.h"

/* Without forwarding, a shard that has all slots has seen every write of the session. Below the
 * level that records drops, a shard has only this node's count of them. */
static bool may_be_forgotten(const struct command_context *context, const struct retry_id *id)
{
    struct keyspace *keyspace = context->keyspace;
    if (keyspace_level(keyspace) < LEVEL_DROPPED_REPLIES) {
        return keyspace_serves_all(keyspace) || keyspace_retry_use(keyspace)->dropped > 0;
    }
    return (!context->is_forwarded && keyspace_serves_all(keyspace)) ||
           retry_store_may_lack(keyspace, id, 0);
}

void handle_client_session(struct command_context *context)
{
    const struct slice *arguments = context->arguments;
    const struct retry_id id = {
        .user = context->user == NULL ? slice_of(NULL, 0) : context->user->name,
        .id = arguments[2],
    };
    int64_t number = 0;
    if (context->arguments_count > 4) {
        reply_error(context->reply, "ERR syntax error");
        return;
    }
    if (id.id.size > LIMIT_RETRY_ID_BYTES) {
        reply_error(context->reply, "ERR the id of a session has 128 bytes at most");
        return;
    }
    if (context->arguments_count == 4 &&
        (!number_parse_int64(arguments[3], &number) || number <= 0)) {
        reply_error(context->reply, "ERR number is not an integer above 0");
        return;
    }
    if (id.id.size == 0) {
        reply_integer(context->reply, 0);
        return;
    }
    uint64_t last = retry_store_last(context->keyspace, &id);
    if (number > 1 && last == 0 && may_be_forgotten(context, &id)) {
        reply_error(context->reply, RETRY_ERROR_UNKNOWN_SESSION);
        return;
    }
    reply_integer(context->reply, number == 0 ? (int64_t)last + 1 : number);
}

void handle_quorum_forget_sessions(struct command_context *context)
{
    reply_integer(context->reply, (int64_t)retry_store_clear(context->keyspace));
}
