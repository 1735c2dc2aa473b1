/* cursors.h -- the rows of FT.AGGREGATE WITHCURSOR that clients have yet to read.
 *
 * The client's node keeps them, bounded in number, in bytes and in idle time. It keeps all rows
 * of a large result only while it has spare room. Otherwise it keeps keys, and loads their rows
 * page by page (cursor_pages.h).
 *
 * Cursors use free memory, and are evicted when anything else needs it. Any allocation in the
 * event loop may therefore free the rows of a cursor, or drop the cursor. Only the cursor that
 * cursors_use returned last is exempt, until cursors_end_use.
 */
#ifndef QUORUM_COMMAND_SEARCH_CURSORS_H
#define QUORUM_COMMAND_SEARCH_CURSORS_H

#include <stdint.h>

#include "base/buf.h"
#include "search/search_error.h"

enum {
    CURSORS_MAX = 1024,
    CURSORS_BYTES_MAX = 256 * 1024 * 1024, /* unless the node has room for more */
    CURSOR_SMALL_BYTES = 2 * 1024 * 1024,  /* rows of up to this size need no spare room */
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
    uint64_t total; /* of all rows, when it was opened */
    /* Of the rows that are not loaded yet. */
    struct buf keys;      /* as search_brief.keys */
    struct buf first_key; /* after those, the result continues from this key on; empty: it ends */
    struct buf command;   /* FT.AGGREGATE, as batch_put_command writes it */
    uint64_t changes;     /* counts the rounds that have added rows or keys */
    bool is_local;        /* it covers only this node's shard, which is one of several */
    bool uses_spare_room; /* its bytes never cause another cursor to be refused */
    /* With spare room, these allow it to free its rows and load them again. */
    bool is_scan;        /* it can continue from a first_key */
    struct buf row_keys; /* one for each row, as search_brief.keys */
};

/* Frees its buffers, and leaves them empty. */
void cursor_deinit(struct cursor *cursor);

static inline bool cursor_has_unloaded_rows(const struct cursor *cursor)
{
    return buf_size(&cursor->keys) > 0 || buf_size(&cursor->first_key) > 0;
}

/* Only its user can use a cursor, and only with its index. */
struct cursor_owner {
    struct slice index;
    struct slice user;
};

/* The cursors without spare room may take this many bytes, or CURSORS_BYTES_MAX if that is more. */
void cursors_set_room(struct cursors *cursors, uint64_t bytes);

/* What CURSORS_BYTES_MAX leaves for the rows of a further cursor with uses_spare_room. */
uint64_t cursors_spare_room(struct cursors *cursors, uint64_t now_ms);

struct memory_gauge {
    uint64_t (*measure_free_bytes)(void *context); /* may be slow, and runs inside allocations */
    void *context;
    uint64_t reserve_bytes; /* stays free for other threads and for libraries */
};

void cursors_set_gauge(struct cursors *cursors, struct memory_gauge gauge);

/* The bytes that can safely be allocated before a cursor has to give way. */
uint64_t cursors_free_bytes(const struct cursors *cursors);

/* Frees this many bytes if it can. It first frees rows that can be loaded again, and then drops
 * cursors, the largest first. */
void cursors_give_way(struct cursors *cursors, uint64_t bytes);

/* Adds a cursor, gives it an ID, and takes ownership of its buffers. False: there is no room. */
MUST_CHECK bool cursors_add(struct cursors *cursors, struct cursor *cursor,
                            struct cursor_owner owner, uint64_t now_ms, struct search_error *error);

/* Finds a cursor, and restarts its idle time. NULL: there is none. */
struct cursor *cursors_use(struct cursors *cursors, uint64_t id, struct cursor_owner owner,
                           uint64_t now_ms);

/* Lets the cursor that cursors_use has returned give way again. */
void cursors_end_use(struct cursors *cursors);

/* Finds a cursor of any owner, which is valid until the next allocation. NULL: there is none. */
const struct cursor *cursors_find(const struct cursors *cursors, uint64_t id);

/* Call it after the buffers of such a cursor have changed. It frees what they no longer need. */
void cursors_note_change(struct cursors *cursors, struct cursor *cursor);

/* Drops a cursor that cursors_use has returned. */
void cursors_drop(struct cursors *cursors, struct cursor *cursor);

struct cursor_figures {
    uint64_t count;
    uint64_t of_index;
    uint64_t capacity;
    uint64_t bytes;
    uint64_t spare_bytes; /* the part of bytes in cursors with uses_spare_room */
};

/* The index's name may be empty. */
struct cursor_figures cursors_figures(const struct cursors *cursors, struct slice index);

#endif
