/* blocked_key_table.h -- private: which clients wait for a key, in the order in which they came.
 *
 * absences.h has a table of its own of this kind, for keys that are watched: there the places are
 * of struct absence, and nothing is ready or tried.
 *
 * A key is in the table while somebody waits for it, a try to pop from it is under
 * way, or it is to be looked at.
 */
#ifndef QUORUM_CLIENT_BLOCKING_BLOCKED_KEY_TABLE_H
#define QUORUM_CLIENT_BLOCKING_BLOCKED_KEY_TABLE_H

#include <stdbool.h>
#include <stdint.h>

#include "base/list.h"
#include "base/name_table.h"
#include "base/slice.h"

struct blocked_client;

/* How many elements a key has for its clients. */
struct blocked_supply {
    uint64_t count; /* at most, unless it is unsure */
    uint32_t shard; /* that has told it */
    bool is_unsure;
};

struct blocked_key {
    struct list link;       /* in the table's list of all keys */
    struct list places;     /* of blocked_place, oldest first */
    struct list ready_link; /* of those to be looked at */
    uint32_t tries;         /* under way */
    uint32_t groups_count;  /* places of clients that wait in XREADGROUP */
    uint32_t database;
    bool missed_serving;               /* it had an event while it was locked */
    bool has_readers;                  /* a client has waited for a stream here */
    bool is_gone;                      /* the last event left no stream here */
    uint64_t served_in;                /* the call of blocked_hear that served its clients last */
    uint64_t events;                   /* grows with every event of blocked_take_event */
    uint64_t added_ms;                 /* when the queue last ceased to be empty */
    struct blocked_supply supplies[2]; /* as a list, and as a sorted set */
    struct name_entry entry;
};

/* A client's place in the queue of one of its keys. */
struct blocked_place {
    struct list link;
    struct blocked_client *client;
    struct blocked_key *key;
    uint32_t argument;    /* the first of the client's arguments that names the key */
    uint64_t seen_events; /* the key's event count when the client last found too little */
    uint64_t tried_ms;    /* when the client last tried here, or was parked */
};

struct blocked_key_table {
    struct name_table names;
    struct list all; /* oldest first; unlike the buckets, it can be walked while keys are removed */
};

static inline struct slice blocked_key_name(const struct blocked_key *key)
{
    return name_entry_name(&key->entry);
}

void blocked_key_table_init(struct blocked_key_table *keys, uint64_t hash_seed);
void blocked_key_table_deinit(struct blocked_key_table *keys);

/* NULL: not there. */
struct blocked_key *blocked_key_table_find(const struct blocked_key_table *keys, uint32_t database,
                                           struct slice name);

/* Finds it, or puts it there. */
struct blocked_key *blocked_key_table_add(struct blocked_key_table *keys, uint32_t database,
                                          struct slice name);

/* Frees the key if there is no reason left to have it. */
void blocked_key_table_settle(struct blocked_key_table *keys, struct blocked_key *key);

#endif
