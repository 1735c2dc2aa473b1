/* filter.h -- what the commands of Bloom and cuckoo filters have in common.
 *
 * The key is always argument 1. A function that returns false has replied with an error, or a
 * budget has stopped the command. Error texts are those of RedisBloom, where many lack "ERR".
 */
#ifndef QUORUM_COMMAND_SKETCH_FILTER_H
#define QUORUM_COMMAND_SKETCH_FILTER_H

#include "command/sketch/sketch_support.h"

#define FILTER_ERROR_MISSING "ERR not found"
#define FILTER_ERROR_TOO_LARGE "ERR Insufficient memory to create filter"
#define FILTER_ERROR_OPTION "Unknown argument received"

enum filter_outcome { FILTER_ADDED, FILTER_PRESENT, FILTER_FULL };

/* A range of the block array; empty if there is none. */
struct filter_span {
    uint64_t offset;
    uint64_t size;
};

/* ---- Arguments and keys ---- */

/* Replies with the error if an argument is missing or is not an integer. */
MUST_CHECK bool filter_read_integer(struct command_context *context, uint32_t argument,
                                    const char *error, int64_t *out);

/* The first argument after the capacity that is this word, or 0. RESERVE ignores other words. */
uint32_t filter_find_option(const struct command_context *context, uint32_t capacity,
                            const char *word);

/* A letter of an argument in lower case, or 0. INSERT identifies options by their first letters. */
int filter_letter(const struct command_context *context, uint32_t argument, size_t index);

/* The filter; NULL if the key is missing or has another type, which is no error to some commands.
 */
const struct container *filter_peek(struct command_context *context, enum value_type type);

/* Checks that the key does not exist. */
MUST_CHECK bool filter_check_absent(struct command_context *context, enum value_type type);

/* ---- Changes ---- */

/* Inserts the items of one command. It is the first member of the caller's own struct. */
struct filter_insertion {
    struct command_context *context;
    enum value_type type;
    uint32_t first;  /* the argument of the first item; all later arguments are items too */
    bool is_array;   /* the reply has an element for each item */
    bool is_bounded; /* the items need little work, and no layer besides that of a new filter */
    /* Bytes that grow has to add before the next item. Set it initially to create the filter. */
    uint64_t growth;
    bool is_over; /* set by add: the remaining items are dropped without replies */
    /* Adds a layer. It reports the creation of a filter to Redis replicas. */
    void (*grow)(struct filter_insertion *insertion, struct container *container);
    /* Replies for an item, or sets growth and changes nothing. Returns the steps that it took. */
    uint64_t (*add)(struct filter_insertion *insertion, struct container *container,
                    struct slice item);
};

/* If a budget stops the command after some of its items, they are removed again. */
void filter_insert(struct filter_insertion *insertion);

/* Creates the filter of an insertion without any items, and replies. */
void filter_reserve(struct filter_insertion *insertion);

/* ---- Chunks ---- */

/* Replies to SCANDUMP with the start of a span, which begins at the cursor. */
void filter_reply_chunk(struct command_context *context, const struct container *container,
                        struct filter_span span, int64_t cursor);

/* Where LOADCHUNK's data begins among the layers' bytes. The cursor is its end plus 1. An invalid
 * cursor gives a position beyond every filter. */
uint64_t filter_chunk_position(const struct command_context *context, int64_t cursor);

/* Stores LOADCHUNK's data at an offset of the array, and replies. */
void filter_load_chunk(struct command_context *context, enum value_type type, uint64_t offset);

#endif
