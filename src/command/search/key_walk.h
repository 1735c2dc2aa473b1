/* key_walk.h -- one walk over the keys of database 0 marks the documents of many indexes.
 *
 * A walk goes round in circles. An index may join at any point, and leaves after one round. The
 * slowest member sets the pace, so an index that comes later gets another walk while one is free.
 */
#ifndef QUORUM_COMMAND_SEARCH_KEY_WALK_H
#define QUORUM_COMMAND_SEARCH_KEY_WALK_H

#include <stdint.h>

#include "base/list.h"
#include "base/slice.h"

struct live_index;

enum { KEY_WALKS = 4 };

/* Zeroed memory is a free walk. */
struct key_walk {
    struct live_index *first; /* the member that leaves next; it keeps the walk going */
    struct list members;
    uint64_t cursor;
    uint64_t position;          /* it grows by 2^32 with each round */
    struct live_index *awaited; /* a member that has to index some marks before the next step */
    uint64_t marks_owed;
    bool lacks_memory;
};

/* An index's part in a walk. */
struct index_build {
    struct key_walk *walk; /* NULL: none is running */
    struct list link;
    uint64_t end;   /* the position at which it leaves */
    bool is_first;  /* the index has none of the keys that its round will yet reach */
    bool is_urgent; /* a command cannot wait, so the walk does not wait for other members */
};

static inline bool index_build_lacks_memory(const struct index_build *build)
{
    return build->walk != NULL && build->walk->lacks_memory;
}

/* Begins a round, also if the index is in the middle of one. */
void key_walk_join(struct live_index *index);
/* The index need not be a member. */
void key_walk_leave(struct live_index *index);

/* Whether the index is a member, and its round will yet reach the key. */
bool key_walk_will_reach(const struct live_index *index, struct slice key);

/* Whether the index is a member, and may make a step. */
bool key_walk_is_due(const struct live_index *index);

/* Marks the keys of a few buckets for all members, and calls live_index_end_build for those whose
 * round is over. Returns the steps of that work. */
uint64_t key_walk_step(struct live_index *index);

/* The index has taken one key off its marks. */
void key_walk_note_indexed(const struct live_index *index);

/* From 0 to 1. */
double key_walk_progress(const struct index_build *build);

#endif
