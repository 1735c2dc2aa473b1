/* stream_wait.h -- what a node has to know of streams for the clients that wait in XREAD and
 * XREADGROUP (replica/blocked.h).
 */
#ifndef QUORUM_COMMAND_STREAM_STREAM_WAIT_H
#define QUORUM_COMMAND_STREAM_STREAM_WAIT_H

#include "command/command_wait.h"
#include "kv/keyspace/keyspace.h"

/* How things stand with what a client of a consumer group waits for. */
enum stream_outlook {
    STREAM_OUTLOOK_WAIT,     /* there may be entries some time, or are now */
    STREAM_OUTLOOK_NO_KEY,   /* the stream is gone */
    STREAM_OUTLOOK_NO_GROUP, /* the group is */
    STREAM_OUTLOOK_WRONG_TYPE,
};

enum stream_outlook stream_wait_look(struct keyspace *keyspace, uint32_t database, struct slice key,
                                     struct slice group);

/* Counts the entries that no consumer of a group has seen, up to count_max. */
uint64_t stream_wait_count_new(struct keyspace *keyspace, uint32_t database, struct slice key,
                               struct slice group, uint64_t count_max);

/* When the entry that has been pending for a group for longest was delivered, by the log's clock;
 * INT64_MAX: there is none. */
int64_t stream_wait_oldest_ms(struct keyspace *keyspace, uint32_t database, struct slice key,
                              struct slice group);

/* Whether a group has pending entries that XNACK has released. */
bool stream_wait_has_released(struct keyspace *keyspace, uint32_t database, struct slice key,
                              struct slice group);

/* Whether XREAD BLOCK with these arguments has entries to reply with. The answer is the same on
 * every node. False also if the arguments are wrong. */
bool stream_wait_has_new(struct keyspace *keyspace, uint32_t database,
                         const struct slice *arguments, uint32_t arguments_count);

/* XREAD: the ID "$" means the last one at this moment, so what stands for it is put in its place;
 * the texts go to texts, which is empty, and must live as long as the arguments. */
void stream_wait_settle(struct keyspace *keyspace, uint32_t database,
                        const struct command_wait *wait, struct slice *arguments,
                        struct buf *texts);

/* Replies with the error of XREADGROUP for a missing stream or group. */
void stream_wait_refuse_group(struct reply *reply, struct slice key, struct slice group);

#endif
