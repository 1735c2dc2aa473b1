/* lend_internal.h -- private: the scratch of lend.h, and what its files share.
 *
 *     lend_keys.c      sorted tables of lent keys
 *     lend_values.c    a shard lends values, and the scratch takes them
 *     lend_run.c       the scratch, and the commands that run in it
 *     lend_effects.c   the scratch writes effects, and a shard applies them
 *
 * The scratch's clock is that of the home, and its epoch is 0.
 */
#ifndef QUORUM_REPLICA_CALL_LEND_INTERNAL_H
#define QUORUM_REPLICA_CALL_LEND_INTERNAL_H

#include "command/command_events.h"
#include "command/meter.h"
#include "kv/keyspace/recorder.h"
#include "replica/call/lend.h"

struct lent_key {
    struct slice name;
    uint32_t database;
    uint32_t lender;               /* its position in lend_scratch.lenders */
    bool is_stub;                  /* the scratch knows only whether it exists, and until when */
    const struct command *changer; /* the last command that changed it, or NULL */
    const struct command *creator; /* the last command that added it, or NULL */
};

/* Sorted, and without duplicates. Zeroed memory is empty. */
struct lent_keys {
    struct lent_key *keys;
    uint32_t count;
    uint32_t capacity;
};

/* Adds a list of struct call_key, whose names it borrows. False: the list is malformed. */
MUST_CHECK bool lent_keys_add(struct lent_keys *table, struct slice list, uint32_t lender);
/* NULL: the key is not in the table. */
struct lent_key *lent_keys_find(const struct lent_keys *table, uint32_t database,
                                struct slice name);
/* Any key in the slot of that name, or NULL. */
const struct lent_key *lent_keys_find_slot(const struct lent_keys *table, struct slice name);

struct lender {
    uint32_t shard;
    int64_t shift_ms; /* from its log clock to that of the scratch */
    struct buf list;  /* of its keys; the table borrows their names */
};

struct lend_scratch {
    struct replica *replica;
    struct keyspace *keyspace;
    struct lender *lenders; /* the home comes first */
    uint32_t lenders_count;
    uint32_t lenders_capacity;
    struct lent_keys lent;

    /* TIME goes on from the latest of the lenders, and theirs from the scratch's. */
    int64_t script_us;
    bool has_taken_time;

    bool has_run;
    struct recorder recorder;
    struct command_events events;
    struct meter meter; /* of all its commands together */
    const char *refusal;
    const struct command *running; /* within a script, the command that it has called */
    /* The caller's hook for the commands of a script, or NULL. */
    void (*note_inner)(const struct command_context *inner, enum command_moment moment);
};

#endif
