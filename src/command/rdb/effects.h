/* effects.h -- what was done to the state, as commands that have a Redis server do the same.
 *
 * A replica of Redis's executes what it is told, but not by our clock, nor with our chances, and it
 * may know less: commands go no further than Redis 7.0. So it is told none of the clients'
 * commands, but what came of them, as the keyspace notes it (kv/keyspace/recorder.h): a small set
 * of commands each of which can do nothing else than what was done here. Times are absolute,
 * numbers are results, and what changed nothing is not told.
 *
 * All effects of one unit (a command, a transaction, a script) are one transaction there. What
 * Redis 7.0 has not is left out: times of the fields of hashes. Such a field goes when it goes
 * here.
 *
 * JSON documents and sketches need the modules there. A change of one becomes the commands that it
 * reports (blocks_tell_command), or else RESTORE. Search indexes need RediSearch there.
 *
 * The exception is an addition to a top-k sketch whose random decay no command can repeat. A
 * replica gets the command and draws its own random numbers. The key is then inexact until
 * effects_correct.
 */
#ifndef QUORUM_COMMAND_RDB_EFFECTS_H
#define QUORUM_COMMAND_RDB_EFFECTS_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/name_table.h"
#include "kv/keyspace/recorder.h"
#include "kv/stream/stream_id.h"

/* The default of bytes_max. The largest value fits. */
#define EFFECTS_BYTES_MAX ((size_t)1024 * 1024 * 1024)

/* Random, so that no client has an element that is the same. */
enum { EFFECTS_MARK_BYTES = 20 };

/* A name for blocks_tell_command: the reported command may have another result in Redis. */
#define EFFECTS_INEXACT "~"

/* Private except for recorder, bytes_max, inexact.count and has_new_inexact. */
struct effects {
    struct recorder recorder; /* for keyspace_set_recorder */
    size_t bytes_max;         /* a larger unit is dropped */
    struct keyspace *keyspace;
    uint8_t mark[EFFECTS_MARK_BYTES];
    struct buf commands; /* of the unit, behind a MULTI */
    uint32_t commands_count;
    uint32_t database; /* that the reader has selected behind them */
    bool is_too_much;
    /* The last command, while it may get more arguments: behind the others. */
    struct {
        const char *name; /* NULL: there is none */
        uint32_t database;
        struct buf arguments;
        uint32_t arguments_count;
        size_t key_bytes; /* of its first argument, as it stands there; 0: it has no key */
    } open;
    /* As it was before the changes of elements that are being told. */
    struct {
        bool is_known;
        size_t bytes;
        uint32_t commands_count;
        uint32_t database;
        struct stream_id deleted_id; /* the greatest entry deleted since */
        bool needs_restore;          /* no command can repeat one of the changes */
        bool has_command;            /* a change of blocks has reported one */
        struct slice group;          /* the one whose place changed since; without bytes: none */
    } before;
    struct slice moved; /* the key of a MUTATION_MOVE_FROM */
    uint32_t moved_from;
    struct name_table
        inexact;          /* the names of inexact keys, each of which stands for all databases */
    bool has_new_inexact; /* set by every inexact command; the owner may clear it */
};

/* Of a keyspace, which outlives it or is never asked again. */
void effects_init(struct effects *effects, struct keyspace *keyspace,
                  const uint8_t mark[EFFECTS_MARK_BYTES]);
void effects_deinit(struct effects *effects);

/* The reader has no database selected, or one that is not known. */
void effects_forget_database(struct effects *effects);

/* A message to a channel, which changes nothing in the keyspace. name: "PUBLISH" or "SPUBLISH". */
void effects_add_message(struct effects *effects, const char *name, struct slice channel,
                         struct slice message);

/* Adds RESTORE for the inexact keys of one name, if they still exist. There must be such a name. */
void effects_correct(struct effects *effects);

/* A place in a unit, between two changes, to which effects_rewind can go back. */
struct effects_place {
    size_t bytes;
    uint32_t commands_count;
    uint32_t database;
    bool is_too_much;
};
struct effects_place effects_place(struct effects *effects);
void effects_rewind(struct effects *effects, const struct effects_place *place);

/* Ends the unit: its commands, borrowed until effects_clear, which comes before the next one; empty
 * when there are none. False: they are more than bytes_max, and not all are there. */
MUST_CHECK bool effects_end(struct effects *effects, struct slice *out);
void effects_clear(struct effects *effects);

#endif
