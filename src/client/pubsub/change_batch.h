/* change_batch.h -- private: some changes of one shard, which a node fetches for a feed of all
 * shards with a QUESTION_CHANGES (shard/questions.h).
 *
 * Bytes: the members of each struct in their order, as varints and slices. A batch is followed by
 * its events.
 */
#ifndef QUORUM_CLIENT_PUBSUB_CHANGE_BATCH_H
#define QUORUM_CLIENT_PUBSUB_CHANGE_BATCH_H

#include "base/bytes.h"
#include "client/pubsub/change_event.h"
#include "client/shard/questions.h"

/* A request that may wait is answered after this time at the latest. */
enum { CHANGE_BATCH_WAIT_MS = 1000 };

struct change_request {
    struct change_place place; /* index 0: the shard's first change */
    uint32_t tag;              /* of the shard that is meant: shards_tag */
    bool may_wait;             /* for a change, if there is none */
    struct change_filter filter;
};

void change_request_encode(const struct change_request *request, struct buf *out);

/* Append only. */
enum change_batch_status {
    BATCH_PARTIAL,  /* the node has more */
    BATCH_COMPLETE, /* it has no more */
    BATCH_LOST,     /* it no longer has those changes; end is where its history begins */
    BATCH_FOREIGN,  /* the shard's log ends at end, before the place */
    BATCH_STATUSES,
};

struct change_batch {
    enum change_batch_status status;
    bool has_leader; /* if not, another node may have later changes */
    uint64_t catalog_version;
    struct change_place end;
    struct bytes_reader events;
};

/* False: the batch or one of its events is malformed. The result borrows from the bytes. */
MUST_CHECK bool change_batch_decode(struct slice bytes, struct change_batch *out);

/* Reads an event; false at the end. An event without a name stands for slots that the shard has
 * accepted, and its key is a struct shard_handover. */
MUST_CHECK bool change_batch_next(struct bytes_reader *events, struct change_event *out);

enum asked_outcome change_batch_answer(struct executor *executor, struct asked *asked,
                                       struct buf *out);

#endif
