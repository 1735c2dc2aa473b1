/* loader.h -- how the keyspace reads the rows of cold values from the state files.
 *
 * Whole values (keyspace/keyspace_cold.h) and parts of values (cold_parts.h) use the same loader.
 */
#ifndef QUORUM_KV_LOADER_H
#define QUORUM_KV_LOADER_H

#include "base/state_row.h"

/* The priority of a load. Each rank may use a share of the loads in flight. */
enum load_rank {
    LOAD_FOR_LOG,
    LOAD_FOR_CLIENT,
    LOAD_FOR_LONE_READ, /* it passes the queue of the next two ranks */
    LOAD_FOR_READ,
    LOAD_AHEAD, /* for a read that cannot run yet */
    LOAD_IN_BACKGROUND,
    LOAD_RANKS,
    LOAD_COUNT_ONLY = LOAD_RANKS /* The loader only counts the order. */
};

struct loader {
    void *context; /* first argument of each */
    /* Starts to read a row of about this size, unless that is under way. Its value comes through
     * keyspace_install. False: too many loads are under way. */
    bool (*order)(void *context, const struct row_name *name, uint64_t bytes, enum load_rank rank);
    /* Whether the running code can pause, and the pause itself, which lasts at least one turn. */
    bool (*can_wait)(void *context);
    void (*wait)(void *context);
    /* Whether other code has paused, and may have borrowed values. */
    bool (*is_suspended)(void *context);
    /* Reads a value at once into an empty buffer. The process ends if that fails. is_unavoidable:
     * the caller blocks in any case, as a digest of all keys does. */
    void (*read)(void *context, const struct row_name *name, bool is_unavoidable, struct buf *out);
};

enum wanted { WANTED_IS_THERE, WANTED_COMES, WANTED_LATER /* no load was free for it */ };

/* Writes such as XREADGROUP continue where the previous one has stopped. These are the entries that
 * earlier writes will take before the next one runs, by a hash of the key and the group. */
enum { ENTRY_COUNTS = 32 };
struct entry_counts {
    uint32_t counts[ENTRY_COUNTS];
};

/* A request for the values of one or more commands. Set the rank, and zero the rest. */
struct value_request {
    enum load_rank rank;
    enum wanted worst;
    bool is_partial;      /* A command may need more than was ordered. */
    uint64_t bytes;       /* of the values that are coming */
    uint64_t parts_bytes; /* of the cold parts that it has named, whether or not they have come */
    uint64_t indirect;    /* loads that no argument names, such as those of stream nodes */
    uint64_t work_bytes;  /* spent on finding out which values those are */
    struct entry_counts *taken; /* NULL: unknown; each command adds its own */
};

static inline void value_request_note(struct value_request *request, enum wanted wanted,
                                      uint64_t bytes)
{
    request->bytes += wanted == WANTED_COMES ? bytes : 0;
    request->worst = wanted > request->worst ? wanted : request->worst;
}

#endif
