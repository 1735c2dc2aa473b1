/* read_rounds.h -- private: reads that wait for a ReadIndex round, all of a turn together.
 *
 * A round is open while reads join it, asked once raft has a question for it, and confirmed when
 * raft has named an index. Its reads are answered when that index is applied. Rounds complete in
 * order, so "round <= completed" tells whether a read may run.
 *
 * Each question has a new context, and its answer is valid for every round that was closed before
 * it. One new question therefore repeats all that were lost or refused. A confirmed round is asked
 * again too if it waits long, because its index may never be committed (raft/follower_commit.c).
 *
 * If the round trip is short, one question is in flight and the next round gathers meanwhile.
 * Otherwise up to READ_ROUNDS_ASKED_MAX are in flight, spread over the round trip.
 */
#ifndef QUORUM_REPLICA_READ_READ_ROUNDS_H
#define QUORUM_REPLICA_READ_READ_ROUNDS_H

#include <stdbool.h>
#include <stdint.h>

#include "base/histogram.h"
#include "base/list.h"
#include "replica/time/recent_min.h"

enum { READ_ROUNDS_ASKED_MAX = 64 };

struct read_round {
    struct list link;
    uint64_t id;            /* from 1, ascending */
    uint64_t first_context; /* of the question that closed it */
    uint64_t index;         /* confirmed: serve when applied */
    uint64_t opened_ms;
    uint64_t opened_us;
    uint64_t asked_us;
};

struct read_rounds {
    uint64_t now_us; /* of this turn, set by the owner */
    uint64_t next_id;
    uint64_t next_context;
    uint64_t completed;      /* rounds up to here may be served */
    uint64_t failed;         /* rounds up to here that did not complete were given up */
    struct read_round *open; /* NULL when nobody waits */
    struct list asked;       /* in order, waiting for raft's answer */
    uint32_t asked_count;
    uint64_t asked_ms; /* of the newest question */
    uint64_t asked_us;
    uint64_t ask_again_ms; /* the newest question was refused: the next one is due then */
    bool is_refused;
    struct recent_min round_trip;
    struct list confirmed; /* in order, waiting for apply */
    struct read_round *spare;
    struct histogram confirmed_us; /* from its opening to its confirmation */
};

/* seed makes contexts differ from those of an earlier start of this node. */
void read_rounds_init(struct read_rounds *rounds, uint64_t seed);
void read_rounds_deinit(struct read_rounds *rounds);

/* The id of the round that reads join now; opens one if need be. */
uint64_t read_rounds_open(struct read_rounds *rounds, uint64_t now_ms);

/* The context of a question to give raft now; 0: there is nothing to ask. */
uint64_t read_rounds_ask(struct read_rounds *rounds, uint64_t now_ms);

/* Raft's answer. An unknown context is ignored, and so is the refusal of an earlier question. */
void read_rounds_confirm(struct read_rounds *rounds, uint64_t context, uint64_t index);
void read_rounds_refuse(struct read_rounds *rounds, uint64_t context, uint64_t ask_again_ms);

/* Leadership changed: the rounds that wait are asked again at once. */
void read_rounds_ask_anew(struct read_rounds *rounds);

/* Takes the next confirmed round that may be served at applied_index, NULL when there is none; the
 * caller gives it back with read_rounds_recycle. */
struct read_round *read_rounds_take(struct read_rounds *rounds, uint64_t applied_index);

/* Takes the oldest round if it was opened at or before opened_ms, to fail it: also a confirmed one,
 * for a follower that was cut off may never apply its index. */
struct read_round *read_rounds_take_overdue(struct read_rounds *rounds, uint64_t opened_ms);

/* Whether somebody is in a round that was not taken. */
static inline bool read_rounds_are_waiting(const struct read_rounds *rounds)
{
    return rounds->open != NULL || rounds->asked_count > 0 || !list_is_empty(&rounds->confirmed);
}

/* When the oldest round that is not served was opened, or 0 when there is none. */
uint64_t read_rounds_oldest_ms(const struct read_rounds *rounds);

/* When read_rounds_ask has something to ask, or UINT64_MAX. */
uint64_t read_rounds_deadline_ms(const struct read_rounds *rounds);

void read_rounds_recycle(struct read_rounds *rounds, struct read_round *round);

#endif
