/* shard_relay.c -- carries published messages to the subscribers of other shards.
 *
 * The node that has the publisher's connection sends each message, once it is applied, directly to
 * every node of the other shards.
 */
#include "replica/quarantine/quarantine.h"
#include "replica/shard/shards_internal.h"

/* Beyond these, messages are dropped, as they are while a link is down. */
enum { QUEUE_BYTES_MAX = LIMIT_SHARD_MESSAGE_BYTES - 4096, KEEP_BYTES = 64 * 1024 };

void shards_flush(struct replica *replica)
{
    struct shards *shards = replica->shards;
    if (buf_size(&shards->published) == 0) {
        return;
    }
    shard_send_begin(replica, SHARD_MESSAGE_PUBLISH, 0, buf_slice(&shards->published));
    for (uint32_t i = 0; shards->catalog != NULL && i < LIMIT_SHARDS; i++) {
        if (shards->catalog->shards[i].exists && i != shards->state.number) {
            shard_send_to_nodes(replica, i);
        }
    }
    buf_clear_and_shrink(&shards->published, KEEP_BYTES);
}

bool shards_has_run(const struct replica *replica, const struct applied_command *command)
{
    return command->is_part || (!replica->quarantine->is_skipping &&
                                (!replica->arguments.is_numbered || command->new_number != 0));
}

void shards_publish(struct replica *replica, struct slice channel, struct slice message)
{
    struct shards *shards = replica->shards;
    if (shards->state.standing == SHARD_ALONE || channel.size + message.size > QUEUE_BYTES_MAX) {
        return;
    }
    if (buf_size(&shards->published) + channel.size + message.size > KEEP_BYTES) {
        shards_flush(replica);
    }
    bytes_put_slice(&shards->published, channel);
    bytes_put_slice(&shards->published, message);
}

/* The messages wait for the end of the turn, or for a script that is paused. */
void shard_relay_receive(struct replica *replica, struct slice body)
{
    struct buf *received = &replica->shards->received;
    if (buf_size(received) == 0 || buf_size(received) + body.size <= QUEUE_BYTES_MAX) {
        bytes_put_slice(received, body);
    }
}

void shards_take_published(struct replica *replica, shards_subscriber *deliver, void *context)
{
    struct buf *received = &replica->shards->received;
    if (buf_size(received) == 0) {
        return;
    }
    struct bytes_reader bodies = bytes_reader_of(buf_slice(received));
    while (bytes_left(&bodies) > 0) {
        struct bytes_reader body = bytes_reader_of(bytes_get_slice(&bodies));
        while (bytes_left(&body) > 0 && !body.bad) {
            struct slice channel = bytes_get_slice(&body);
            struct slice message = bytes_get_slice(&body);
            if (!body.bad) {
                deliver(context, channel, message);
            }
        }
    }
    buf_clear_and_shrink(received, KEEP_BYTES);
}
