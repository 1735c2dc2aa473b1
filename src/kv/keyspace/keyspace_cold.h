/* keyspace_cold.h -- drops saved values from memory, and loads them back from the state files.
 *
 * The key of a dropped value stays in its table as a stub, which has only the facts of the value
 * (keyspace_item_facts). Nodes differ in what they have dropped, and no result depends on it.
 *
 * Invariant: the state files have a stub's row, with the same slot, key and modification index. So
 * a value is dropped only if a saved snapshot has it, and neither the undo journal nor the next
 * snapshot needs it. A value with parts (kv/container_parts.h) is dropped and loaded as a whole.
 * A stream never becomes a stub, but its older parts leave memory singly (kv/cold_parts.h).
 *
 * keyspace_item_value, keyspace_item_container and every change of a value load a stub themselves.
 * They pause for that where keyspace_allow_waits permits it, and block the thread elsewhere. Code
 * that must do neither calls keyspace_want first, and tries again in a later turn.
 *
 * Values are dropped only by keyspace_drop_some and keyspace_make_room. Both end every borrowing of
 * a value, but not that of an item or its key. keyspace_make_room_for spares the named values,
 * except for the nodes of streams.
 */
#ifndef QUORUM_KV_KEYSPACE_KEYSPACE_COLD_H
#define QUORUM_KV_KEYSPACE_KEYSPACE_COLD_H

#include "base/limits.h"
#include "kv/keyspace/keyspace.h"
#include "kv/loader.h"

enum {
    /* Dropping a smaller value would free too little. LIMIT_COLD_VALUE_BYTES is the largest. */
    COLD_VALUE_BYTES_MIN = 128,
    /* Such a value counts as at least this part of its row, so that maxdata bounds the files too.
     */
    COLD_ROW_DIVISOR = 2,
    /* With maxdata, a stream gets parts from this much memory on. */
    COLD_PARTS_BYTES_MIN = 8 * 1024,
};

/* The loader is borrowed. Without one, no value is dropped. */
void keyspace_set_loader(struct keyspace *keyspace, const struct loader *loader);

/* For tests: containers below COLD_VALUE_BYTES_MIN can be dropped too, from their next change on.
 */
void keyspace_drop_small_values(struct keyspace *keyspace);

/* Says whether the code that runs from now on is prepared for pauses. Returns the former state. */
bool keyspace_allow_waits(struct keyspace *keyspace, bool is_allowed);

/* Says whether the code that runs from now on hashes whole values, and so blocks in any case.
 * Returns the former state. */
bool keyspace_read_for_digest(const struct keyspace *keyspace, bool is_for_digest);

/* ---- Loading ---- */

bool keyspace_item_is_cold(const struct item *item);

/* Whether any key or part is a stub. This takes constant time, and may be true shortly after the
 * last one is gone. */
bool keyspace_has_stubs(const struct keyspace *keyspace);

/* Orders the value of a stored item, which may be NULL, unless it is in memory. */
enum wanted keyspace_want(struct keyspace *keyspace, uint32_t database, const struct item *item,
                          enum load_rank rank);

/* As keyspace_want, for work that runs only between entries. Entries keep the cold value that was
 * last requested here, until a call finds it loaded. Otherwise a busy log could drop it each time
 * before the caller runs. */
enum wanted keyspace_await(struct keyspace *keyspace, uint32_t database, const struct item *item,
                           enum load_rank rank);

/* As keyspace_want, for a caller that copies the whole value. It also orders the cold parts of
 * a stream, if they fit into the cache together. */
enum wanted keyspace_want_whole(struct keyspace *keyspace, uint32_t database,
                                const struct item *item, enum load_rank rank);

/* Whether other code has paused, and may be in the middle of changing a value. */
bool keyspace_is_suspended(const struct keyspace *keyspace);

/* Loads the value of a stored item now, if it is cold. */
void keyspace_load(const struct keyspace *keyspace, const struct item *item);

/* Reports the end of a load. value is NULL if the row could not be read. RESULT_CORRUPT: the key is
 * still a stub of that row, and the value is missing or does not fit it. */
MUST_CHECK enum result keyspace_install(struct keyspace *keyspace, const struct row_name *name,
                                        const struct slice *value);

/* Counts the ends of loads. Whoever waits for a value need not look again until it has changed. */
uint64_t keyspace_arrivals(const struct keyspace *keyspace);

/* Changes whenever a key may have become cold. */
uint64_t keyspace_coolings(const struct keyspace *keyspace);

/* Orders the values of some more stubs in the background. False: it has to wait for a load. */
bool keyspace_warm_some(struct keyspace *keyspace);

/* ---- Dropping ---- */

/* Sets the memory that droppable values may take; UINT64_MAX, as at first: none is dropped. now_ms
 * is the time by which uses of keys are noted. Call it between entries. */
void keyspace_limit_values(struct keyspace *keyspace, uint64_t bytes_max, int64_t now_ms);

/* Drops a few of the least used values, if they exceed their limit. True: there is more to do. */
bool keyspace_drop_some(struct keyspace *keyspace);

/* For work that loads or writes much within one turn: drops values to make up for that. */
void keyspace_make_room(struct keyspace *keyspace);

/* The keys whose values a command may have borrowed. The list may include other arguments. */
struct borrowed_keys {
    uint32_t database;
    uint32_t count;
    const struct slice *keys;
};

/* As keyspace_make_room, before a command adds this many bytes. The borrowed values stay valid.
 * This may pause. */
void keyspace_make_room_for(struct keyspace *keyspace, uint64_t bytes,
                            struct borrowed_keys borrowed);

/* For a keyspace that is being restored: rows beyond this much memory become stubs. */
void keyspace_restore_cold(struct keyspace *keyspace, uint64_t bytes_max);

/* Says whether all values with parts would fit into memory together. Changing them then needs no
 * early snapshot, and no write has to wait for one. */
void keyspace_spare_parts(struct keyspace *keyspace, bool spares);

/* ---- Figures ---- */

struct cold_figures {
    uint64_t loose_bytes; /* the memory of values that can be dropped, now or once they are saved */
    uint64_t unsaved_bytes; /* an upper bound on the part of that which no snapshot has yet */
    uint64_t spared_bytes;  /* the part of that which keyspace_spare_parts exempts */
    uint64_t parts_bytes;   /* the memory of all droppable values with parts, if they were hot */
    uint64_t cold_keys;
    uint64_t cold_parts;   /* of values whose other parts are in memory */
    uint64_t single_bytes; /* the share of loose_bytes in parts that are dropped singly */
    uint64_t cached_bytes; /* the memory of cold parts that were loaded for reads */
    uint64_t cold_bytes;   /* the memory that cold values and parts took */
    uint64_t lookups;      /* by reads and writes, that have found a key */
    uint64_t drops;
    uint64_t loads;
};
struct cold_figures keyspace_cold_figures(const struct keyspace *keyspace);

/* The memory that keyspace_limit_values limits. */
static inline uint64_t cold_figures_hot_bytes(struct cold_figures figures)
{
    return figures.loose_bytes + figures.cached_bytes;
}

/* A counter of the disk's work for commands: the values that they had to load while they ran, and
 * those that they left for a snapshot. It differs between nodes. */
uint64_t keyspace_traffic_bytes(const struct keyspace *keyspace);

/* The memory that the data would take if it were all hot, raised by COLD_ROW_DIVISOR.
 * It never exceeds keyspace_data_bytes. Nodes differ a little in it, so no applied command
 * may depend on it. */
uint64_t keyspace_size_bytes(const struct keyspace *keyspace);
/* One key's share of keyspace_size_bytes, while that is below keyspace_data_bytes. */
uint64_t keyspace_key_size_bytes(const struct keyspace *keyspace, uint32_t database,
                                 const struct item *item);

/* The memory that a cold value, or the cold parts of a value, took. */
uint64_t keyspace_item_dropped_bytes(const struct item *item);

/* The memory that an item takes however many values are dropped. */
uint64_t keyspace_item_pinned_bytes(const struct item *item);

/* The data bytes of an item's value, if any node may have dropped it; otherwise 0. */
uint64_t keyspace_item_loadable_bytes(const struct item *item);

/* The memory that a change of this value would add to the unsaved values. */
uint64_t keyspace_item_saved_bytes(const struct keyspace *keyspace, const struct item *item);

/* An estimate of a value's memory that is equal on all nodes; 0 if no node can drop the value.
 * Below LEVEL_DATA_SIZES it is keyspace_item_loadable_bytes. */
uint64_t keyspace_item_weight(const struct keyspace *keyspace, const struct item *item);

/* Whether the rules of maxdata count the parts that a command uses of values such as streams. They
 * do once the values with parts no longer fit into memory, which is equal on all nodes. */
bool keyspace_weighs_parts(const struct keyspace *keyspace);

/* If keyspace_weighs_parts, these add a changed part to keyspace_altered_bytes, and removed parts
 * to keyspace_released_bytes. A part that the entry has changed shortly before is not added again.
 */
void keyspace_alter_part(struct keyspace *keyspace, uint64_t hash, uint64_t bytes);
void keyspace_release_parts(struct keyspace *keyspace, uint64_t bytes);

/* Says whether collections of over 1,024 elements have a weight. They have none at first. All
 * nodes must make the same choice for an entry. */
void keyspace_weigh_long(struct keyspace *keyspace, bool weighs);

/* The weight of the values that the current entry has changed. They stay in memory until a
 * snapshot has them. It is equal on all nodes, and only counted while maxdata is set. */
uint64_t keyspace_altered_bytes(const struct keyspace *keyspace);

/* A counter of the data whose removal may have freed no memory, because it may have been cold. Only
 * differences within an entry are equal on all nodes, and only while maxdata is set. */
uint64_t keyspace_released_bytes(const struct keyspace *keyspace);

#endif
