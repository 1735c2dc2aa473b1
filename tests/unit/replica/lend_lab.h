/* lend_lab.h -- three keyspaces that lend their keys, and one that has all keys, for comparison.
 *
 * A key belongs to the shard that the first byte of its name gives: a, b or c. Commands are words
 * with single spaces between them, and " ; " separates the commands of a transaction, in which
 * SELECT is allowed. All text after a backtick is one word.
 */
#ifndef QUORUM_TESTS_UNIT_REPLICA_LEND_LAB_H
#define QUORUM_TESTS_UNIT_REPLICA_LEND_LAB_H

#include "command/command_events.h"
#include "replica/lend/lend.h"
#include "unit/replica/lone.h"

enum { LEND_SHARDS = 3, LEND_WHOLE = LEND_SHARDS };

struct lend_lab {
    /* The shards, of which the first is the home, and then the one with all keys. The last one
     * belongs to the lone replica, which is the origin. */
    struct keyspace *keyspaces[LEND_SHARDS + 1];
    struct buf events[LEND_SHARDS + 1]; /* of the last commands, as "db name key;" */
    const struct acl_user *user;
    bool is_full[LEND_SHARDS];
    bool lacks_rounds; /* as below LEVEL_UNDO */
    int64_t slow_ms;   /* how long the answers of the second shard take */
    /* What the last shard reports as its budget; 0: no limit. */
    uint64_t budget_bytes;
    uint64_t room_bytes; /* by which the data of each shard may grow; 0: without a limit */
    bool needs_room;     /* a question had to be refused by a full shard */
    size_t reply_bytes_max;
    /* Of the last lend_lab_run. */
    bool is_cut;
    uint64_t lent_keys;     /* that the shards were asked for */
    uint64_t effects_bytes; /* of all shards */
    uint64_t commands;      /* of all passes */
    uint64_t last_commands; /* of the last pass */
    uint32_t passes;
    bool has_effects[LEND_SHARDS];
    uint32_t rounds;
    bool has_locked_all;
    const char *refusal;
    enum command_miss miss;
};

extern struct lend_lab lend_lab;

void lend_lab_open(void);
void lend_lab_close(void);

/* Runs commands directly on one of the keyspaces. Returns the replies, until the next call. */
const char *lend_lab_ask(uint32_t keyspace, const char *commands);
/* Runs a command with one key on its shard, and on the keyspace with all keys. */
void lend_lab_prepare(const char *command);
/* Lends the keys, runs passes and rounds, and applies the effects. keys are words such as "a1",
 * "b1@2" for another database, and "c1!" for a key that is overwritten. */
const char *lend_lab_run(const char *keys, const char *commands);
/* Asserts that lending gives the replies, contents and events that one keyspace gives. */
void lend_lab_compare(const char *keys, const char *commands);

/* Appends such words as a list of struct call_key. shard LEND_WHOLE takes all of them. */
void lend_lab_list(const char *keys, uint32_t shard, struct buf *out);

#endif
