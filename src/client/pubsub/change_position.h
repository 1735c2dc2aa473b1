/* change_position.h -- private: a position in the feed of all shards, and its text.
 *
 * The text is the place of shard 0, as in an unsharded cluster. If there are other shards, ".V"
 * follows, and then "_NUMBER.TAG.PLACE" for each. V is the version of the catalog. The shard whose
 * change the position names has "~" instead of "_". A shard that is left out has not been read.
 */
#ifndef QUORUM_CLIENT_PUBSUB_CHANGE_POSITION_H
#define QUORUM_CLIENT_PUBSUB_CHANGE_POSITION_H

#include "base/buf.h"
#include "base/limits.h"
#include "kv/keyspace/change_log.h"

/* A removed shard stays in a position for a while, and its number may be used again. */
enum { POSITION_SHARDS_MAX = 2 * LIMIT_SHARDS };

struct shard_position {
    uint32_t number;
    uint32_t tag;              /* shards_tag */
    struct change_place place; /* index 0: before the shard's first change */
};

struct change_position {
    uint64_t catalog_version; /* a node with an older one may not know all these shards */
    uint64_t first_base;      /* change_place_base of shard 0; 0 in a position that was just read */
    uint32_t count;
    struct shard_position shards[POSITION_SHARDS_MAX]; /* the first is shard 0 */
};

/* Appends the text. named: which of its shards has the change that it names, or 0. */
void change_position_write(const struct change_position *position, uint32_t named, struct buf *out);

/* is_from: the change that it names is still to come. False: the text is no position. */
MUST_CHECK bool change_position_read(struct slice text, bool is_from, struct change_position *out);

#endif
