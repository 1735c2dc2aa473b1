/* across.h -- how a command with keys in several shards becomes commands on single shards.
 *
 * A row's .across (command_traits.h) says which form applies. The forms only make words and
 * replies. Their callers decide where and when the pieces run. In every function, given has the
 * command, its arguments and its database.
 */
#ifndef QUORUM_COMMAND_ACROSS_ACROSS_H
#define QUORUM_COMMAND_ACROSS_ACROSS_H

#include "command/command.h"

/* ---- across_split.c ---- */

/* The only slot that KEYS or SCAN concerns, if its pattern has a hash tag; else HASH_SLOTS. */
uint32_t across_find_slot(const struct command_context *given);
/* Whether a script may run such a command on given->keyspace alone, because that has all keys of
 * the slot, and no locks. */
bool across_lists_served_slot(const struct command_context *given);
/* The cursor and the COUNT of SCAN; 0 if its arguments are invalid. */
uint64_t across_find_cursor(const struct command_context *given);
uint64_t across_find_count(const struct command_context *given);

/* Where the keys are among the arguments. */
struct across_layout {
    uint32_t first;
    uint32_t count;
    uint32_t step;
    bool has_ids;   /* one for each key follows the keys */
    uint32_t group; /* the position of XREADGROUP's group */
    uint64_t quota; /* for MERGE_STREAMS: MAXCOUNT and MAXSIZE in 32 bits each; 0: none */
};

/* Also checks what the pieces would not notice, such as a missing value. False: given->reply has
 * the error. */
MUST_CHECK bool across_find_layout(const struct command_context *given, struct across_layout *out);
/* The same for a command that across_find_layout has accepted before. */
struct across_layout across_layout_of(const struct command_context *given);

/* Whether each piece depends on the replies to the earlier ones, so that it needs lent values. */
bool across_is_sequential(const struct command_context *given);

/* Writes the command for the keys from one position to before another, and returns the number of
 * its words. There must be room for as many words as given has. */
uint32_t across_cut(const struct command_context *given, const struct across_layout *layout,
                    uint32_t from, uint32_t to, struct slice *words);

/* ---- across_merge.c ---- */

struct across_pieces {
    enum merge merge;      /* not MERGE_SESSION or MERGE_LABELS */
    struct slice *replies; /* which are used up */
    size_t count;
    /* MERGE_RANDOM: each shard has answered with a key, and then with its number of keys. */
    struct prng *prng;
    /* MERGE_SCAN: the client's cursor, and any keyspace with the cluster's hash seed. */
    uint64_t cursor;
    const struct keyspace *keyspace;
    uint64_t quota; /* MERGE_STREAMS: that of the layout */
};

/* Appends the reply to the whole command, which is the first error if there is one. */
void across_merge(const struct across_pieces *pieces, struct reply *reply);

/* ---- across_compute.c ---- */

/* Runs the pieces of ACROSS_LIST_MOVE, SET_MOVE, IF_ABSENT and GROUP_READ. The key of a look or a
 * write is its second word. A position counts the looks from 0, and stands for that look's key. */
struct across_host {
    void *context;
    /* A command that only reads. */
    void (*look)(void *context, const struct slice *words, uint32_t count);
    /* The reply to a look. Each is asked for at most once, in their order. */
    struct slice (*seen)(void *context, uint32_t position);
    /* A write that the looks have shown to succeed. No budget may refuse it. */
    void (*write)(void *context, uint32_t position, const struct slice *words, uint32_t count);
    /* Either the command gets this reply, or the replies to its pieces are merged as streams. */
    void (*reply)(void *context, struct slice reply);
    /* A host for across_is_sequential returns the piece's reply, borrowed until the next call. */
    struct slice (*piece)(void *context, uint32_t position, const struct slice *words,
                          uint32_t count);
    uint64_t write_bytes_max; /* the size of the largest write that it can send; 0: any */
};

/* First the looks, and then what follows from their replies. across_find_layout must have accepted
 * the command. For across_compute, given also has a keyspace at the cluster's feature level, and a
 * reply that names the client's protocol. */
void across_look(const struct across_host *host, const struct command_context *given);
void across_compute(const struct across_host *host, const struct command_context *given);

#endif
