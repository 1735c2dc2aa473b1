/* recorder.h -- who hears of everything that is done to the state, down to each element.
 *
 * The notes that make the state hash (state_hash.h, container.h) miss no change. A recorder gets
 * the same ones, in their order, while they are made: what happened to a key, and for
 * MUTATION_ELEMENTS first what happened to each element. So whoever wants to do the same elsewhere
 * needs to know nothing of commands.
 *
 * It must not change the keyspace.
 */
#ifndef QUORUM_KV_KEYSPACE_RECORDER_H
#define QUORUM_KV_KEYSPACE_RECORDER_H

#include "kv/container.h"
#include "kv/state_hash.h"

struct keyspace;

/* What becomes of a section of keyspace_journal.h. */
enum journal_event { JOURNAL_BEGUN, JOURNAL_KEPT, JOURNAL_UNDONE };
typedef void journal_observer(void *context, enum journal_event event);

struct recorder {
    void *context; /* first argument of each */
    container_listener *on_element;
    /* About to be done, but for MUTATION_ELEMENTS: those have been. */
    void (*on_mutation)(void *context, const struct mutation *mutation);
    /* Hears of the sections of the undo journal, after any mutations with is_undo. May be NULL. */
    journal_observer *on_section;
};

/* Borrowed until the next call; NULL: nobody hears. */
void keyspace_set_recorder(struct keyspace *keyspace, const struct recorder *recorder);
const struct recorder *keyspace_recorder(const struct keyspace *keyspace);

/* The expiry of the key of a MUTATION_ELEMENTS, which the mutation itself does not carry. This is
 * not counted as an access. */
int64_t keyspace_recorded_expiry(struct keyspace *keyspace, const struct mutation *mutation);

#endif
