/* lend_keys.h -- private: a table of the keys of a lent command. */
#ifndef QUORUM_REPLICA_LEND_LEND_KEYS_H
#define QUORUM_REPLICA_LEND_LEND_KEYS_H

#include "command/command.h"
#include "wire/shard/shard_call.h"

struct container;
struct lender;

/* What is known of a list that stays on its shard. */
struct list_ends {
    bool is_known;
    uint64_t missing; /* the elements that the scratch lacks */
    uint64_t head;    /* how many of the first ones are right */
    uint64_t tail;
    uint64_t gap_at; /* the index of the first unknown element in the list as it was locked */
};

/* WATCH, tracking and the change feed notice a change although a later one replaces its value. */
struct earlier_change {
    const struct command *changer;
    bool is_removal;
};

struct lent_key {
    struct slice name;
    uint32_t database;
    uint32_t position; /* in its table */

    /* As it was lent. */
    struct lender *lender; /* NULL: it is not lent yet */
    bool was_absent;
    bool was_stub;
    bool is_fetching;  /* rounds are bringing the value of that stub */
    uint8_t frequency; /* its LFU counter */
    struct list_ends lent_ends;
    int64_t expiry_ms; /* on the scratch's clock */
    uint64_t data_bytes;
    /* Of such a stub. */
    uint32_t trials;        /* the passes that have asked for a trial on it */
    uint32_t trial_pass;    /* the last of them */
    uint64_t repeated_uses; /* the uses of any key that those passes have repeated */
    struct buf cursor;      /* of its pieces */

    /* In the present pass. */
    bool is_stub;      /* the value is on the shard, and the scratch has something in its place */
    bool is_written;   /* an action for the shard has changed it */
    bool is_uncertain; /* so the stub may be wrong about whether the key exists, and until when */
    bool is_guessed;   /* neither the scratch nor the shard has the value that it would have */
    struct list_ends ends;
    uint64_t history;              /* a hash of the commands that have made its value */
    const struct command *changer; /* of a change that the shard has yet to get, or NULL */
    bool is_removed;               /* by that change */
    bool is_renamed;    /* it has got another key's value, and so that key's LFU counter */
    struct buf earlier; /* struct earlier_change, for those before it */
    uint64_t client;    /* that has made all those changes, or 0 */
};

/* Set keyspace, and zero the rest. */
struct lent_keys {
    const struct keyspace *keyspace; /* for its hash seed */
    struct lent_key **keys;          /* in the order in which they were added */
    uint32_t count;
    uint32_t capacity;
    uint32_t next;       /* the position that lent_keys_add tries first; any value is valid */
    uint64_t name_bytes; /* of all keys */
    struct container *positions[LIMIT_DATABASES];
};

void lent_keys_deinit(struct lent_keys *table);

/* NULL: the key is not in the table. */
struct lent_key *lent_keys_find(const struct lent_keys *table, uint32_t database,
                                struct slice name);
/* Finds the key, or adds it with a copy of its name. */
struct lent_key *lent_keys_add(struct lent_keys *table, uint32_t database, struct slice name);

#endif
