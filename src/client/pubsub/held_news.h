/* held_news.h -- private: what must not leave this node while its changes can still be undone.
 *
 * While the undo journal (kv/keyspace/keyspace_journal.h) has a section open, news for tracking
 * clients, for watchers of absent keys and for other shards waits here. It is passed on in its
 * order when the outermost section is kept. An undo drops it, and rewinds the stream for Redis
 * replicas. Everything else waits on the event tape anyway (command/command_undo.h).
 *
 * If too much waits, the rest is dropped. All keys then count as changed, and other shards miss
 * messages, as they do when their own queue is full.
 */
#ifndef QUORUM_CLIENT_PUBSUB_HELD_NEWS_H
#define QUORUM_CLIENT_PUBSUB_HELD_NEWS_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"
#include "kv/keyspace/keyspace_journal.h"

struct executor;
struct held_section;

/* Of an executor. Zeroed memory is valid. */
struct held_news {
    struct buf tape;
    bool has_overflowed;
    struct held_section *sections;
    uint32_t sections_count;
    uint32_t sections_capacity;
};

void held_news_deinit(struct held_news *held);

/* The observer of the replica's keyspace; context is the executor. */
void held_news_observe(void *context, enum journal_event event);

enum news_kind {
    NEWS_READ,         /* number: the tracking client that has read the key */
    NEWS_CHANGE,       /* for tracking clients; number: the changer; flag: it is overtaken */
    NEWS_SHARD_CHANGE, /* for other shards; flag: the key has expired */
    NEWS_ADDED,        /* for watchers of absent keys; number: the database */
    NEWS_ALL_ADDED,    /* likewise, of any key */
    NEWS_MESSAGE,      /* for other shards; key: the channel */
};

struct news {
    enum news_kind kind;
    bool flag;
    uint64_t number;
    struct slice key;
    struct slice message;
};

/* Passes it on at once, or holds a copy. */
void held_news_give(struct executor *executor, const struct news *news);

#endif
