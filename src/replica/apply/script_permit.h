/* script_permit.h -- whether a long script goes on is decided by the log.
 *
 * A script may be ended by SCRIPT KILL, and has to end at the same instruction on every node. So
 * the scripts of an entry may take some steps, and then wait until an entry behind it permits as
 * many again, or ends the one that runs. The leader appends these while it is itself at work on the
 * script, early enough that nobody waits for long. A short script never needs one.
 *
 * What counts is the order of the log: the first that speaks of a part is in force. A node that
 * applies the script again, or later, finds them there.
 *
 * A log that quorumctl has restored or recovered may end before the former cluster's decision. That
 * cluster may have stopped the script, so the new leader stops it rather than invent its writes.
 */
#ifndef QUORUM_REPLICA_APPLY_SCRIPT_PERMIT_H
#define QUORUM_REPLICA_APPLY_SCRIPT_PERMIT_H

#include <stdbool.h>
#include <stdint.h>

#include "wire/entry_payload.h"

struct replica;

struct script_permit {
    bool is_counting;      /* a command of the log runs: else a client's read, which needs none */
    uint64_t index;        /* of its entry */
    uint64_t steps_before; /* of scripts that ended, in that entry */
    uint32_t part;         /* the scripts may run to its end: from 0 */
    uint64_t read_to;      /* entries behind it, up to here, were looked through */
    bool is_decided;       /* one of them speaks of what comes after this part */
    bool ends;             /* and says: the end */
    bool is_orphaned;      /* the log of its cluster ends among those entries */
    bool is_kill_wanted;   /* for the script that runs */
    /* A leader's. */
    struct entry_script proposed; /* the newest it appended */
    uint64_t proposed_term;
};

/* An entry begins, or (index 0) has ended. */
void script_permit_begin_entry(struct replica *replica, uint64_t index);
/* A command of it runs, or has run. */
void script_permit_count(struct replica *replica, bool is_begin);

enum script_verdict { SCRIPT_GOES_ON, SCRIPT_WAITS, SCRIPT_ENDS };

/* What becomes of the script that runs, at the steps it has reached. */
enum script_verdict script_permit_judge(struct replica *replica);

/* Takes the place of the entry that a script waits for, where no log will have it (replay.h). */
void script_permit_decide(struct replica *replica, bool ends);

/* Whether a leader has to append a permit now, and which. */
bool script_permit_is_due(struct replica *replica, struct entry_script *out);
void script_permit_proposed(struct replica *replica, const struct entry_script *script);

/* Somebody wants a script to end: a leader sees to it if that script is running. The sender repeats
 * the request. See struct peer_script_kill for the arguments. */
void script_permit_kill(struct replica *replica, uint64_t index, uint64_t script);

/* A follower sends a wanted kill to its leader. Clients also run between turns, when a message
 * cannot be sent. */
void script_permit_turn(struct replica *replica);

#endif
