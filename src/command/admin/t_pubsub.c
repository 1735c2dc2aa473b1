/* t_pubsub.c -- PUBLISH and SPUBLISH: a message for those who listen on the nodes. They change
 * nothing in the keyspace.
 *
 * How many got it is known of this node's clients alone. A script, which every node runs, may write
 * down what it is answered: there the answer is 0.
 */
#include "command/command_events.h"
#include "command/command_handlers.h"

static void publish(struct command_context *context, uint32_t class)
{
    struct command_events *events = context->events;
    struct slice channel = context->arguments[1];
    uint64_t receivers = 0;
    if (events != NULL && (events->wanted & class) != 0) {
        receivers =
            events->count_receivers(events->context, class == NOTIFY_SHARD_MESSAGE, channel);
    }
    /* Nodes of other shards may follow the sharded messages. */
    if (receivers > 0 || (events != NULL && class == NOTIFY_SHARD_MESSAGE)) {
        command_events_put(events, class, context->database, context->arguments[2], channel);
    }
    reply_integer(context->reply, context->is_in_script ? 0 : (int64_t)receivers);
}

void handle_publish(struct command_context *context)
{
    publish(context, NOTIFY_MESSAGE);
}

void handle_spublish(struct command_context *context)
{
    publish(context, NOTIFY_SHARD_MESSAGE);
}
