/* call_origins.h -- which calls of each origin this shard has applied.
 *
 * The numbers are replicated, so a call takes effect at most once.
 *
 * Row CALL_ROW_ORIGIN, whose key has only the node: u64 incarnation, and the used numbers as
 * number_set_encode writes them.
 */
#ifndef QUORUM_REPLICA_CALL_CALL_ORIGINS_H
#define QUORUM_REPLICA_CALL_CALL_ORIGINS_H

#include "replica/call/call_rows.h"

struct known_origin;
struct replica;

struct call_origins {
    struct known_origin *rows;
    uint32_t count;
    uint32_t capacity;
    uint32_t last; /* that was found */
    bool has_changed;
};

/* Forgets everything, and takes the numbers of the keyspace. */
void call_origins_load(struct replica *replica);
void call_origins_deinit(struct call_origins *origins);

/* The highest incarnation of a node that the log has seen; 0: none. */
uint64_t call_origins_incarnation(struct replica *replica, uint64_t node);

/* Whether a call can no longer take effect. */
bool call_origins_is_used(struct replica *replica, const struct call_name *name);

/* As part of an entry: uses up a number, and those below floor. False: it was used already. */
bool call_origins_use(struct replica *replica, const struct call_name *name, uint64_t floor);

/* At the end of that entry. */
void call_origins_store(struct replica *replica);

#endif
