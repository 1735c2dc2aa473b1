/* change_merge.h -- private: the changes of all shards as one sequence, for one feed.
 *
 * DESIGN. The merge fetches one batch at a time (change_batch.h) from some node of each shard, and
 * hands out their events. Where a shard has accepted slots, its events wait until the source of the
 * slots has been read up to the handover. So the changes of each key keep their order. Handovers
 * follow each other in time, so these waits form no cycle.
 *
 * A shard that is added is read from its first change. A removed shard stays in the position until
 * all other shards have been read past the handovers that drained it.
 */
#ifndef QUORUM_CLIENT_PUBSUB_CHANGE_MERGE_H
#define QUORUM_CLIENT_PUBSUB_CHANGE_MERGE_H

#include "client/pubsub/change_event.h"
#include "client/pubsub/change_position.h"

struct change_merge;
struct executor;

/* The caller asks for events at least this often, so that lost messages are sent again. */
enum { CHANGE_MERGE_LOOK_MS = 100 };

/* The node's catalog must be as new as that of the position. Both arguments are copied.
 * change_merge_destroy accepts NULL. */
struct change_merge *change_merge_create(struct executor *executor,
                                         const struct change_position *position,
                                         const struct change_filter *filter);
void change_merge_destroy(struct change_merge *merge);

/* Has wake called whenever a batch has come. */
void change_merge_set_waker(struct change_merge *merge, void (*wake)(void *context), void *context);

enum merge_state {
    MERGE_READS,
    MERGE_LOST,     /* no node of a shard has the next changes */
    MERGE_REMOVED,  /* a shard was removed before its changes were read */
    MERGE_REPLACED, /* the position is in the log of a shard's lost nodes */
    MERGE_FOREIGN,  /* the position is after the end of a shard's log */
};

/* Fetches batches without handing out events. Returns whether every shard has sent one. */
bool change_merge_prepare(struct change_merge *merge);

/* The next event, borrowed until the next call. False: there is none now. */
bool change_merge_next(struct change_merge *merge, struct change_event *out);

/* Any other state than MERGE_READS is final. Then reason has its cause and remedy. */
enum { CHANGE_MERGE_REASON_BYTES = 256 };
enum merge_state change_merge_state(const struct change_merge *merge,
                                    char reason[CHANGE_MERGE_REASON_BYTES]);

/* The position after the last event, borrowed until the next call. After MERGE_LOST, it has the
 * first place of that shard that is still available. */
struct slice change_merge_position(struct change_merge *merge);

#endif
