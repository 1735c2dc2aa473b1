/* sim_replace.h -- a run in which a shard is lost amid transactions and moves, and is replaced.
 *
 * Other clients' histories would not survive the loss, so the run has a cluster and clients of its
 * own. Nodes and quorumctl crash throughout, and the lost nodes may return.
 *
 * The saved data is the lost shard's last state, an earlier one, or nothing. With the last state,
 * no acknowledged write may be lost and no transaction may be half done. Otherwise the keys that
 * stayed with the survivors keep every acknowledged write. A transaction with shared locks is whole
 * among them, although a FINISH of the lost shard may arrive after the fence. No write is ever
 * applied twice, or after a refusal, and no two shards serve one slot. The shares of a transaction
 * run at one time.
 *
 * The reference of QUORUM REPLACE-SHARD makes one exception. A survivor loses its share of a
 * transaction with exclusive locks if it still holds the lock at the fence, and the saved data
 * lacks the lost shard's decision. The replacement must report that.
 *
 *     sim_replace.c           the run, its faults, and the checks of slots and locks
 *     sim_replace_writers.c   the clients, and the check of their writes
 */
#ifndef QUORUM_TESTS_SIM_SIM_REPLACE_H
#define QUORUM_TESTS_SIM_SIM_REPLACE_H

#include "replica/call/call_rows.h"
#include "sim/lab_replace.h"
#include "sim/sim_run.h"

/* Does nothing for most seeds. Adds to the totals, and returns a hash of what happened. */
uint64_t sim_replace_run(uint64_t seed, struct sim_totals *totals);

/* ---- sim_replace_writers.c ---- */

enum { REPLACE_TAGS = 8, REPLACE_WRITERS = 5 };

/* It appends its number to the lists of two hash tags, which may be the same. */
struct replace_write {
    uint8_t tags[2];
    bool is_shared; /* its locks */
    enum { WRITE_UNKNOWN, WRITE_DONE, WRITE_REFUSED } outcome;
    uint64_t sent_ms;
    uint64_t answered_ms;
    /* The decision with exclusive locks that has committed it, if it was seen to await a FINISH. */
    struct call_name decision;
    uint32_t home;
    uint32_t undecided_tags; /* a bit for each list that the exception above covers */
};

struct replace_writer {
    struct lab_client client;
    uint32_t write;   /* its number */
    uint32_t replies; /* that it still awaits */
};

struct replace_writers {
    struct prng *prng;
    struct replace_writer writers[REPLACE_WRITERS];
    struct replace_write *writes;
    uint32_t count;
    uint32_t capacity;
    int64_t skew_ms; /* the most by which a leader's log clock has differed from its wall clock */
};

/* Which acknowledged writes a tag must have. */
struct replace_promise {
    uint64_t answered_before_ms;
    uint64_t sent_after_ms;
    uint64_t survivor_since_ms; /* since then, only surviving shards have had its list */
};

uint32_t replace_tag_slot(uint32_t tag);
void replace_writers_note_clock(struct replace_writers *writers, const struct replica *replica);
/* Records the decisions of the writes that await a FINISH now. */
void replace_writers_note_decisions(struct replace_writers *writers);
/* Records the shares whose locks in a survivor wait for a decision that is lost. */
void replace_writers_note_undecided(struct replace_writers *writers, const struct replica *survivor,
                                    const struct lab_replace *replace);
/* Lets an idle writer send a write, to this node if it has no connection. */
void replace_writers_act(struct replace_writers *writers, struct lab_node *node);
void replace_writers_leave(struct replace_writers *writers, const struct lab *lab);
bool replace_writers_are_idle(const struct replace_writers *writers);
/* Reads all lists through the node. is_whole: no transaction may be half done.
 * undecided_count: how many lost decisions the replacement has reported. */
void replace_writers_check(const struct replace_writers *writers, struct lab_node *node,
                           const struct replace_promise promises[REPLACE_TAGS], bool is_whole,
                           uint64_t undecided_count);
void replace_writers_deinit(struct replace_writers *writers);

#endif
