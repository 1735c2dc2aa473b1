/* batch_requeue.h -- private: queues sent batches again, and reorders them (fair_share.h). */
#ifndef QUORUM_REPLICA_WRITE_BATCH_REQUEUE_H
#define QUORUM_REPLICA_WRITE_BATCH_REQUEUE_H

#include "replica/write/batch.h"

/* Removes the first commands of a batch, which were applied; and the batch, if none is left. */
void batches_drop_done(struct batches *batches, struct batch *batch, uint32_t done_count);

/* Queues the sent batches again, ahead of the others; those that nobody waits for are dropped. Only
 * when it is certain that none of them will be applied as it was sent. */
void batches_take_back(struct batches *batches, uint64_t next_sequence);

/* Moves a client's unsent commands after all others. They have waited own_ms for that client's
 * earlier commands, which does not count toward their timeout. client may be NULL, which moves
 * nothing. */
void batches_postpone(struct batches *batches, const void *client, uint64_t own_ms);

typedef bool batch_selector(void *context, const struct waiter *waiter, struct slice command);

/* Calls selects for each unsent command in order, and moves the selected ones after all others. It
 * must select all of a client's commands or none, and no owed or watched command. */
void batches_postpone_selected(struct batches *batches, batch_selector *selects, void *context);

/* Closes the open batch. The timeout of the batches after a generation counts from opened_ms. */
void batches_backdate(struct batches *batches, uint64_t generation, uint64_t opened_ms);

#endif
