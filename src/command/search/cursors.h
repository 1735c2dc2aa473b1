/* cursors.h -- the rows of FT.AGGREGATE WITHCURSOR that clients have yet to read.
 *
 * The client's node keeps them, bounded in number, in bytes and in idle time.
 */
#ifndef QUORUM_COMMAND_SEARCH_CURSORS_H
#define QUORUM_COMMAND_SEARCH_CURSORS_H

#include <stdint.h>

#include "base/buf.h"
#include "search/search_error.h"

enum {
    CURSORS_MAX = 1024,
    CURSORS_BYTES_MAX = 256 * 1024 * 1024,
    CURSOR_IDLE_MS_MAX = 300000,
};

struct cursors;

/* The seed makes the IDs of this node differ from those of other nodes and earlier runs. */
struct cursors *cursors_create(uint64_t seed);
void cursors_destroy(struct cursors *cursors);

/* Drops the cursors that were idle for too long. Returns when the next one is due, or UINT64_MAX.
 */
uint64_t cursors_expire(struct cursors *cursors, uint64_t now_ms);

/* Drops the cursors of an index that is gone. */
void cursors_drop_index(struct cursors *cursors, struct slice index);

struct cursor {
    uint64_t id;     /* never 0 */
    struct buf rows; /* reading consumes them */
    uint64_t page_rows;
    uint64_t idle_ms;
};

/* Only its user can use a cursor, and only with its index. */
struct cursor_owner {
    struct slice index;
    struct slice user;
};

/* Adds a cursor, gives it an ID, and takes ownership of its rows. False: there is no room. */
MUST_CHECK bool cursors_add(struct cursors *cursors, struct cursor *cursor,
                            struct cursor_owner owner, uint64_t now_ms, struct search_error *error);

/* Finds a cursor, and restarts its idle time. NULL: there is none. */
struct cursor *cursors_use(struct cursors *cursors, uint64_t id, struct cursor_owner owner,
                           uint64_t now_ms);

/* Drops a cursor that cursors_use has returned. */
void cursors_drop(struct cursors *cursors, struct cursor *cursor);

struct cursor_figures {
    uint64_t count;
    uint64_t of_index;
    uint64_t capacity;
    uint64_t bytes;
};

/* The index's name may be empty. */
struct cursor_figures cursors_figures(const struct cursors *cursors, struct slice index);

#endif
