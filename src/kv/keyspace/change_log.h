/* change_log.h -- the newest changes of keys, in the order of the log: what change feeds read.
 *
 * The log carries commands, and what one changed is known only where it is applied. The keyspace
 * notes it here, as it mixes it into the state hash: so the changes, their order and their places
 * are the same on every node, and whoever follows them can go on at another one.
 *
 * What is here begins behind the state that the node started from, and is cut at the front when it
 * takes more than it may. A place is read once, by each cursor for itself; nobody who reads holds
 * anything up.
 */
#ifndef QUORUM_KV_KEYSPACE_CHANGE_LOG_H
#define QUORUM_KV_KEYSPACE_CHANGE_LOG_H

#include <stdbool.h>
#include <stdint.h>

#include "base/slice.h"

/* A place between changes: behind so many changes of an entry. Part 0 is before all of them, which
 * is also behind all of the entry before it. */
struct change_place {
    uint64_t index;
    uint32_t part;
};

static inline bool change_place_is_before(struct change_place a, struct change_place b)
{
    return a.index != b.index ? a.index < b.index : a.part < b.part;
}

enum change_kind {
    CHANGE_WRITTEN,  /* the key is there, and it or its expiry is another one */
    CHANGE_REMOVED,  /* it is gone */
    CHANGE_EXPIRED,  /* likewise, for its time had come */
    CHANGE_DATABASE, /* no key: all of the database may be another one */
};

/* Whose doing a change is: the number of a command, or one of these. */
enum {
    CHANGE_BY_NOBODY = UINT16_MAX,
    CHANGE_BY_EVICTION = UINT16_MAX - 1,
    CHANGE_BY_SLOTS_ADDED = UINT16_MAX - 2, /* a move between shards */
    CHANGE_BY_SLOTS_REMOVED = UINT16_MAX - 3,
};

struct change {
    struct change_place place; /* behind it */
    enum change_kind kind;
    uint16_t cause;
    uint32_t database;
    struct slice key; /* borrowed until the log changes */
};

struct change_chunk;

/* Zeroed memory is a log that keeps nothing. */
struct change_log {
    struct change_chunk *first, *last;
    uint64_t bytes; /* of all chunks */
    uint64_t bytes_max;
    uint64_t next_number; /* of the next chunk */
    uint64_t count;       /* of changes, ever; and of cuts by change_log_restart */
    struct change_place end;
    uint16_t cause;       /* of what is changed now */
    uint64_t kept_number; /* a mark needs the chunks below it, even if they are cut off */
};

/* Forgets everything: the next changes are of entries from next_index on. */
void change_log_restart(struct change_log *log, uint64_t next_index);
void change_log_deinit(struct change_log *log);

/* Keeps so many bytes from now on, about; 0: nothing. */
void change_log_set_bytes_max(struct change_log *log, uint64_t bytes_max, uint64_t next_index);

/* Adds a change of the entry of that index. */
void change_log_add(struct change_log *log, uint64_t index, enum change_kind kind,
                    uint32_t database, struct slice key);

/* The log at one time, for the undo journal. Marks nest, and each ends with one of the two last
 * calls. No cursor may read past a mark. Rewinding also brings back what was cut off since. */
struct change_log_mark {
    struct change_log log;
    uint32_t used; /* of its last chunk */
};
void change_log_mark(struct change_log *log, struct change_log_mark *mark);
void change_log_keep(struct change_log *log, const struct change_log_mark *mark);
void change_log_rewind(struct change_log *log, const struct change_log_mark *mark);

/* All changes behind this place are here. */
struct change_place change_log_begin(const struct change_log *log);

/* Where a reader is. */
struct change_cursor {
    struct change_place place; /* what is behind it is yet to be read */
    /* Where that lies, if the chunk still has this number. */
    struct change_chunk *chunk;
    uint64_t number;
    uint32_t offset;
    struct change_place passed; /* the change before offset */
};

static inline struct change_cursor change_cursor_at(struct change_place place)
{
    return (struct change_cursor){.place = place};
}

enum change_read {
    CHANGE_READ,
    CHANGE_END,  /* there is no more yet */
    CHANGE_LOST, /* the changes behind the place are gone: change_log_begin is later */
};

/* Reads the next change and moves on behind it. */
enum change_read change_log_read(const struct change_log *log, struct change_cursor *cursor,
                                 struct change *out);

#endif
