/* divergence.h -- private: nodes whose states have come apart notice it while they run.
 *
 * DESIGN. The leader appends a check entry every so often when something was applied since the one
 * before. At each, every node notes its own state hash and reports it to the leader; the next check
 * entry carries what the leader heard, so every node compares its own hash of then with the same
 * rows, at the same index. When a strict majority of the voters has one hash and this node another,
 * this node's state is wrong: it stops answering, and the process is started anew without a state.
 * Without such a majority nobody can tell who is right: that is logged, and the cluster goes on.
 *
 * Behind the last write further checks follow until a majority is known to have the newest state
 * and every node that reported another one had its chance to hear of that; then an idle cluster's
 * log stands still.
 *
 * Comparing changes nothing that is replicated: apply stays the same on every node.
 */
#ifndef QUORUM_REPLICA_QUARANTINE_DIVERGENCE_H
#define QUORUM_REPLICA_QUARANTINE_DIVERGENCE_H

#include <stdbool.h>
#include <stdint.h>

#include "wire/entry_payload.h"
#include "wire/peer_message.h"

struct replica;

struct divergence {
    uint64_t check_index;       /* of the last check entry applied here; 0: none since the start */
    uint64_t check_hash;        /* this node's state right behind it */
    bool is_report_owed;        /* of these two */
    struct entry_check reports; /* of members, at the newest check entry that one reported */
    bool is_verified;  /* the state at check_index is, but for keys that expired, a majority's */
    bool is_split;     /* at the last comparison nodes differed, and no majority was in sight */
    uint64_t changes;  /* entries applied since the last check entry */
    uint64_t since_ms; /* when the first of them was; without any, the check entry */
    uint64_t proposed_index; /* the check entry that this leader appended last */
    uint64_t proposed_term;
    bool has_diverged;
};

/* A COMMAND entry that is no check was applied. */
void divergence_note_change(struct replica *replica);

/* The check entry at index was applied: compares and notes. */
void divergence_check(struct replica *replica, uint64_t index, const struct entry_check *check);

/* Reports what was noted since the last time, when a turn has applied what it may: a node that
 * catches up applies thousands of checks, of which the last one counts. */
void divergence_report(struct replica *replica);

/* The state is another one now, a snapshot's: what was noted of the former one is void. */
void divergence_restart(struct replica *replica);

/* PEER_MESSAGE_STATE_HASH. */
void divergence_reported(struct replica *replica, uint64_t from,
                         const struct peer_state_hash *report);

/* Whether a leader has to append a check entry now, and when next; UINT64_MAX: no need. */
bool divergence_is_due(const struct replica *replica);
uint64_t divergence_deadline_ms(const struct replica *replica);

/* What the next check entry carries. */
void divergence_fill(const struct replica *replica, struct entry_check *out);
/* It was appended at index. */
void divergence_proposed(struct replica *replica, uint64_t index);

#endif
