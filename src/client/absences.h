/* absences.h -- private: keys that clients of this node watch although they are not there.
 *
 * One that comes to be and is gone again before EXEC has left no trace in the keyspace; its client
 * may have read it meanwhile. So it is noted here, on the client's own node, when it comes: that
 * node answers no read before it has applied what the read sees. This is exact for any length of
 * time, but ends when EXEC is sent. The replicated state covers the rest (replica/apply/watches.h).
 */
#ifndef QUORUM_CLIENT_ABSENCES_H
#define QUORUM_CLIENT_ABSENCES_H

#include <stdint.h>

#include "base/slice.h"

struct executor;
struct transaction;

/* One absent key that a transaction watches. */
struct absence;

void absences_watch(struct executor *executor, struct transaction *transaction, uint32_t database,
                    struct slice name);

/* The transaction watches none any more. */
void absences_forget(struct transaction *transaction);

/* A key came to be: who watched its absence is told, in transaction->has_changed. */
void absences_note_added(struct executor *executor, uint32_t database, struct slice name);

/* For held_news.h: the same once the change is final, and for every watched key. */
void absences_take_added(struct executor *executor, uint32_t database, struct slice name);
void absences_note_all_added(struct executor *executor);

/* Another database took the place of this one: the same for all keys that it has. When
 * one command has used up its allowance for this (fanout.h), all absent keys count as changed. */
void absences_look_again(struct executor *executor, uint32_t database);

/* The node skips entries, in which any of the keys may have existed. */
void absences_note_gap(struct transaction *transaction);

#endif
