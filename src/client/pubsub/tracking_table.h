/* tracking_table.h -- private: names of keys, each with the clients that it concerns.
 *
 * A client is a number, not 0, whose lower half is its place: no two clients have the same one at a
 * time, and later ones take it over (tracking.h). So a key has no more clients than there were at a
 * time, though those that leave are not taken out.
 */
#ifndef QUORUM_CLIENT_PUBSUB_TRACKING_TABLE_H
#define QUORUM_CLIENT_PUBSUB_TRACKING_TABLE_H

#include <stdbool.h>
#include <stdint.h>

#include "base/name_table.h"
#include "base/slice.h"
#include "base/slot_set.h"

struct tracked_key {
    uint32_t clients_count;
    uint32_t clients_capacity; /* a power of two; 0: the only one is in place */
    union {
        uint64_t client;   /* 0: none */
        uint64_t *clients; /* by their places, with gaps of 0 */
    };
    struct name_entry entry;
};

/* Zeroed memory with names.seed set is an empty table. */
struct tracking_table {
    struct name_table names;
    uint64_t clients_count;      /* of all keys */
    struct tracking_table *next; /* of discarded ones */
};

/* Frees all at once. */
void tracking_table_deinit(struct tracking_table *table);

/* NULL: not there. */
struct tracked_key *tracking_table_find(const struct tracking_table *table, struct slice name);

/* Finds it, or puts it there without clients. */
struct tracked_key *tracking_table_add(struct tracking_table *table, struct slice name);

/* Adds a client to a key of the table, or has it take the place of an earlier one. */
void tracking_table_add_client(struct tracking_table *table, struct tracked_key *key,
                               uint64_t client);

/* Takes a key out, which is now the caller's. */
void tracking_table_take(struct tracking_table *table, struct tracked_key *key);

/* Takes any key out, in turn; NULL when there is none. */
struct tracked_key *tracking_table_take_any(struct tracking_table *table);

/* Takes out the keys of these slots, and returns them linked by entry.next. It walks all keys. */
struct tracked_key *tracking_table_take_slots(struct tracking_table *table,
                                              const struct slot_set *slots);

/* Of a key that was taken out: it concerns that client no more; the others keep their positions.
 * Returns whether the key had that client. */
bool tracked_key_drop_client(struct tracked_key *key, uint64_t client);
void tracked_key_free(struct tracked_key *key);

/* Empties a table at once, however many keys it has: they are garbage, which begins as NULL, and
 * freed bit by bit. True while there is more. */
void tracking_table_discard(struct tracking_table *table, struct tracking_table **garbage);
bool tracking_table_free_some(struct tracking_table **garbage, uint32_t keys_max);

static inline struct tracked_key *tracked_key_of(struct name_entry *entry)
{
    return NAME_OWNER(entry, struct tracked_key);
}

static inline struct slice tracked_key_name(const struct tracked_key *key)
{
    return name_entry_name(&key->entry);
}

/* Positions of clients, of which some may be empty: tracked_key_client gives 0. */
static inline uint32_t tracked_key_positions(const struct tracked_key *key)
{
    return key->clients_capacity == 0 ? 1 : key->clients_capacity;
}
static inline uint64_t tracked_key_client(const struct tracked_key *key, uint32_t position)
{
    return key->clients_capacity == 0 ? key->client : key->clients[position];
}

#endif
