/* readers.h -- private: who waits for which round of reads (read_rounds.h), oldest first. */
#ifndef QUORUM_CLIENT_REQUEST_READERS_H
#define QUORUM_CLIENT_REQUEST_READERS_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"

struct executor;
struct session;

/* Referenced; there once a round, however many reads it has in it. */
struct reader {
    struct session *session;
    uint64_t round;
    uint64_t joined_ms;
};

/* Zeroed memory is empty. */
struct readers {
    struct buf queue; /* of struct reader */
};

/* Nobody is answered any more. */
void readers_deinit(struct readers *readers);

/* The session has a read in the round that gathers now; returns its number. */
uint64_t readers_join(struct session *session);

/* Answers those whose round is over, in bounded bits; true while there are more. */
bool readers_serve(struct executor *executor);

/* Fails the reads that have waited for longer than request-timeout; and when the next one will
 * have, or UINT64_MAX. Those behind a write of their client, or behind its script that is at rest,
 * are failed after that. */
void readers_give_up(struct executor *executor);
uint64_t readers_overdue_ms(const struct executor *executor);

#endif
