/* keyspace_cold_state.h -- private: what the keyspace keeps for keyspace_cold.h, and the hooks that
 * keep it right. keyspace_cold.c loads values, and keyspace_sweep.c drops them.
 * keyspace_cold_parts.c does both for the values whose parts leave memory singly. */
#ifndef QUORUM_KV_KEYSPACE_KEYSPACE_COLD_STATE_H
#define QUORUM_KV_KEYSPACE_KEYSPACE_COLD_STATE_H

#include "kv/cold_parts.h"
#include "kv/keyspace/keyspace_cold.h"

struct container_parts;
struct database;
struct spot;

enum { ALTERED_HASHES = 256, ORDINARY_ENTRY_BYTES = 8 * 1024 * 1024 };

struct cold_state {
    const struct loader *loader;
    bool has_stubs;
    bool drops_small;
    bool spares_parts;
    bool weighs_long;
    uint64_t bytes_max;
    int64_t now_ms;
    /* What had to stay in memory when bytes_max was set, and the part of bytes_max that large
     * writes have taken since then. */
    uint64_t pinned_bytes;
    uint64_t displaced_bytes;
    struct unsaved_values {
        uint64_t bytes;
        uint64_t parts_bytes; /* the share of values with parts */
    } unsaved, saving; /* changed since the last snapshot began, and before that while it runs */
    uint64_t loaded_bytes;  /* since the last sweep */
    uint64_t gained_bytes;  /* loaded minus dropped, since the last entry began */
    uint64_t traffic_bytes; /* keyspace_traffic_bytes */
    uint64_t written_bytes; /* by the running entry */
    uint64_t newest_hash;   /* of the key whose value was loaded last */
    uint64_t awaited_hash;  /* of the key that keyspace_await waits for; 0: none */
    uint64_t arrivals;
    uint64_t coolings;
    uint64_t lookups;
    uint64_t drops;
    uint64_t loads;
    uint64_t released_bytes;
    /* The sweep. */
    uint32_t database;
    uint64_t position;
    uint32_t idle_rounds; /* in which it has dropped nothing */
    /* keyspace_altered_bytes, and some of the keys that it has counted. */
    uint64_t altered_bytes;
    uint64_t altered[ALTERED_HASHES];
};

/* Adds a boxed item of a database to its counts of loose values or of stubs, and takes it out. A
 * container is not counted during a change. */
void cold_count(struct keyspace *keyspace, struct database *database, struct item *item);
void cold_uncount(struct database *database, struct item *item);

/* The parts of an item's value if they are dropped singly, or else NULL. */
struct container_parts *cold_parts_of(const struct item *item);

/* Sets the size from which streams get parts. */
void cold_choose_parts(struct keyspace *keyspace);

/* Drops some saved parts of streams. Returns whether it has found any. */
bool cold_drop_parts(struct keyspace *keyspace);

/* Loads some cold parts of streams back. False: it has to wait for a load, or has found none. */
bool cold_warm_parts(struct keyspace *keyspace);

/* Adds a stream with parts to the counts of its database, and takes it out. */
void cold_count_parts(struct keyspace *keyspace, struct database *database,
                      struct container_parts *parts);
void cold_uncount_parts(struct database *database, struct container_parts *parts);

/* A restore has added this much droppable memory to a stream. Drops parts if memory is full. */
void cold_note_restored_parts(struct keyspace *keyspace, struct container_parts *parts,
                              uint64_t bytes);

/* A value that the state files may lack has taken this much more memory. */
void cold_note_unsaved(struct keyspace *keyspace, const struct item *item, uint64_t bytes);

/* A container that the state files had has been changed. */
void cold_note_changed(struct keyspace *keyspace, const struct item *item, uint64_t grown_bytes);

/* The value at the spot is about to be changed or moved: loads it, and counts it as altered. */
void cold_begin_change(struct keyspace *keyspace, const struct spot *spot);

/* The value at the spot is about to be deleted or overwritten. */
void cold_note_released(struct keyspace *keyspace, const struct spot *spot);

/* Whether the value at the spot is in memory, and could be dropped now. */
bool cold_may_drop(struct keyspace *keyspace, const struct spot *spot);

/* Drops from memory each value of the database that is in the state files. This may pause. */
void cold_drop_saved(struct keyspace *keyspace, struct database *database);

void cold_begin_entry(struct keyspace *keyspace);
void cold_begin_snapshot(struct keyspace *keyspace);
void cold_end_snapshot(struct keyspace *keyspace, bool is_saved);

/* Makes an item that a restore has just added a stub, if memory is full. */
void cold_note_restored(struct keyspace *keyspace, struct database *database, struct item *item);

/* Returns a copy of a stub with its value, which the caller frees. It blocks, and keeps the stub.
 */
struct item *cold_read_copy(const struct keyspace *keyspace, const struct database *database,
                            const struct item *stub);

#endif
