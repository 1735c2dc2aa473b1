/* call_origins.h -- which calls of each origin this shard has applied, and how it answered them.
 *
 * The numbers are replicated, so a call takes effect at most once. The answers are not: every node
 * keeps those that it has computed, until the origin is done with them or they take too much room.
 *
 * Row CALL_ROW_ORIGIN, whose key has only the node: u64 incarnation, and the used numbers as
 * number_set_encode writes them.
 */
#ifndef QUORUM_REPLICA_CALL_CALL_ORIGINS_H
#define QUORUM_REPLICA_CALL_CALL_ORIGINS_H

#include "replica/call/call_rows.h"

struct known_origin;
struct replica;

/* A longer answer is kept only where recovery has finished a share, and only as the newest one. */
enum { CALL_KEPT_BYTES_MAX = 1024 * 1024 };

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

/* An encoded answer. That to a FINISH goes by the name of its LOCK, whoever has sent it. */
void call_origins_keep(struct replica *replica, const struct call_name *name, bool is_finish,
                       struct slice answer);
/* Borrowed until the next change; without bytes: it is not kept. */
struct slice call_origins_find(struct replica *replica, const struct call_name *name,
                               bool is_finish);

#endif
