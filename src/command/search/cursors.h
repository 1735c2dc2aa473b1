/* cursors.h -- the rows of FT.AGGREGATE WITHCURSOR that clients have yet to read.
 *
 * The client's node keeps them, bounded in number, in bytes and in idle time.
 */
#ifndef QUORUM_COMMAND_SEARCH_CURSORS_H
#define QUORUM_COMMAND_SEARCH_CURSORS_H

#include <stdint.h>

#include "base/slice.h"

struct cursors;

/* The seed makes the IDs of this node differ from those of other nodes and earlier runs. */
struct cursors *cursors_create(uint64_t seed);
void cursors_destroy(struct cursors *cursors);

/* Drops the cursors that were idle for too long. Returns when the next one is due, or UINT64_MAX.
 */
uint64_t cursors_expire(struct cursors *cursors, uint64_t now_ms);

/* Drops the cursors of an index that is gone. */
void cursors_drop_index(struct cursors *cursors, struct slice index);

struct cursor_figures {
    uint64_t count;
    uint64_t of_index;
    uint64_t capacity;
    uint64_t bytes;
};

/* The index's name may be empty. */
struct cursor_figures cursors_figures(const struct cursors *cursors, struct slice index);

#endif
