/* long_reads.h -- private: expensive reads take turns with the rest of a node's work.
 *
 * A read runs on its client's node alone, but a pipeline of expensive ones would keep that node
 * from applying entries and from serving other clients. So once the reads of an event-loop
 * iteration have used their share of steps, a connection's next read waits in a queue for a later
 * iteration. A read that can take long also waits there when it could not pause for heartbeats
 * where it is.
 */
#ifndef QUORUM_CLIENT_REQUEST_LONG_READS_H
#define QUORUM_CLIENT_REQUEST_LONG_READS_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"

struct command;
struct executor;
struct session;

/* Zeroed memory is empty. */
struct long_reads {
    struct buf queue;
    uint64_t steps; /* of the reads of this iteration (command/meter.h) */
};

/* Nobody is answered any more. */
void long_reads_deinit(struct long_reads *reads);

/* Whether the session's next read has to wait. If so, long_reads_serve drains the session later. */
bool long_reads_defer(struct session *session, const struct command *command);

/* Counts work that no meter has seen. */
void long_reads_note_time(struct executor *executor, uint64_t took_us);

/* Drains waiting sessions until this iteration's share is used. */
void long_reads_serve(struct executor *executor);

/* While a command is paused: fails the reads that have waited for longer than request-timeout. */
void long_reads_give_up(struct executor *executor);

/* Renews the share; true while sessions wait. */
bool long_reads_end_turn(struct executor *executor);

#endif
