/* backlog.h -- whether this node's writes queue for a resource, and for which one.
 *
 * The progress of a backlog is recorded in batches.backlog_ms, and restarts the timeouts of the
 * writes that wait in it.
 */
#ifndef QUORUM_REPLICA_WRITE_BACKLOG_H
#define QUORUM_REPLICA_WRITE_BACKLOG_H

#include <stdbool.h>
#include <stdint.h>

#include "base/bottleneck.h"

struct batch;
struct batch_header;
struct replica;

/* Slowed writes are reported for this long. */
enum { BACKLOG_REPORTED_MS = 2000 };

/* A batch of any node was applied. If it was large or costly, that is progress for the writes that
 * still wait here. */
void backlog_note_work(struct replica *replica, const struct batch_header *header);

/* Counts applied bulk work, such as a chunk of a slot move, as progress for the waiting writes. */
void backlog_note_bulk(struct replica *replica, bool is_own);

/* When the oldest pending write began to wait, or the present time if there is none. */
uint64_t backlog_find_oldest_ms(const struct replica *replica);

/* Whether writes wait in a backlog that has advanced within request-timeout. */
bool backlog_is_moving(const struct replica *replica);

/* A batch of this node was applied after took_ms. This also adapts the write window. */
void backlog_note_applied(struct replica *replica, const struct batch *batch, uint64_t took_ms);

/* Counts the progress of a snapshot as that of the writes that wait for it. Call it once a turn. */
void backlog_turn(struct replica *replica);

/* Whether a backlog or the throttle has delayed recent writes. */
bool backlog_slows_writes(const struct replica *replica);

/* The resource for which recent writes have waited longest. */
enum bottleneck backlog_find_bottleneck(const struct replica *replica);

#endif
