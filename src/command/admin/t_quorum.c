/* t_quorum.c -- the subcommands of QUORUM that change what the cluster has beside its data.
 *
 * SET is what CONFIG SET on any node writes into the log, where options are the cluster's.
 *
 * PAUSE-EXPIRY is for who repeats the commands of another server. There a key may have got a new
 * time just before its old one came; here that command arrives later, and must still find the key.
 */
#include "command/admin/cluster_options.h"
#include "command/admin/retry_store.h"
#include "command/command_handlers.h"
#include "command/command_support.h"
#include "kv/keyspace/keyspace_slots.h"

enum { PAUSE_MS_MAX = 24 * 60 * 60 * 1000 };

/* All of the pairs, or none. */
void handle_quorum_set(struct command_context *context)
{
    const struct slice *arguments = context->arguments;
    bool only_new = slice_is_word(arguments[2], "nx");
    uint32_t first = only_new ? 3 : 2;
    if (first == context->arguments_count || (context->arguments_count - first) % 2 != 0) {
        command_refuse_count(context->command, context->reply);
        return;
    }
    for (uint32_t i = first; i < context->arguments_count; i += 2) {
        uint32_t level = cluster_options_level(arguments[i], arguments[i + 1]);
        if (level == 0 || level > keyspace_level(context->keyspace)) {
            command_refuse_argument(context->reply,
                                    "ERR '%.*s' is no option of the cluster, or cannot be that",
                                    arguments[i]);
            return;
        }
    }
    for (uint32_t i = first; i < context->arguments_count; i += 2) {
        cluster_options_keep(context->keyspace, arguments[i], arguments[i + 1], only_new);
    }
    cluster_options_follow(context->keyspace);
    retry_store_trim(context->keyspace);
    reply_ok(context->reply);
}

/* Answers whether there was a pause until now. */
void handle_quorum_pause_expiry(struct command_context *context)
{
    struct keyspace *keyspace = context->keyspace;
    int64_t pause_ms = 0;
    if (!command_read_int64(context, 2, &pause_ms)) {
        return;
    }
    keyspace_unpark_expiry(keyspace);
    if (pause_ms < 0 || pause_ms > PAUSE_MS_MAX) {
        reply_error_format(context->reply, "ERR the pause must be 0 to %d milliseconds",
                           PAUSE_MS_MAX);
    } else if (pause_ms > 0 && keyspace_next_expiry(keyspace) <= context->now_ms) {
        reply_error(context->reply, "TRYAGAIN keys that have expired are still being removed");
    } else {
        reply_integer(context->reply, keyspace_paused_ms(keyspace) > 0);
        cluster_options_pause_expiry(keyspace, context->now_ms + pause_ms);
    }
}
