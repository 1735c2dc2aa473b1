/* held_news.h -- private: what must not leave this node while its changes can still be undone.
 *
 * While the undo journal (kv/keyspace/keyspace_journal.h) has a section open, news for tracking
 * clients, for watchers of absent keys and for other shards waits here. notify_sections.h passes it
 * on or drops it. Everything else waits on the event tape anyway (command/command_undo.h).
 */
#ifndef QUORUM_CLIENT_PUBSUB_HELD_NEWS_H
#define QUORUM_CLIENT_PUBSUB_HELD_NEWS_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/bytes.h"

struct held_section;

/* Of an executor. Zeroed memory is valid. */
struct held_news {
    struct buf tape;
    bool has_overflowed; /* there was too much, and the rest is missing */
    struct held_section *sections;
    uint32_t sections_count;
    uint32_t sections_capacity;
};

void held_news_deinit(struct held_news *held);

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

/* Keeps a copy if the news has to wait. False: the caller passes it on now. */
bool held_news_hold(struct held_news *held, const struct news *news);

/* Reads the next news off the tape, borrowed from it; false at its end. */
bool held_news_next(struct bytes_reader *tape, struct news *out);

#endif
