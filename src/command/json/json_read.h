/* json_read.h -- collects the matches of a path for a command that only reads. */
#ifndef QUORUM_COMMAND_JSON_JSON_READ_H
#define QUORUM_COMMAND_JSON_JSON_READ_H

#include "command/json/json_reply.h"
#include "command/json/json_support.h"

/* It must not be copied. A single match allocates nothing. */
struct json_read {
    struct json_reply reply;
    bool wants_first; /* and no other match, as with a legacy path */
    uint32_t count;
    uint32_t capacity;
    struct json_node first;
    struct json_node *others;
};

static inline struct json_node json_read_match(const struct json_read *read, uint32_t position)
{
    return position == 0 ? read->first : read->others[position - 1];
}

void json_read_init(struct json_read *read, struct command_context *context);
void json_read_deinit(struct json_read *read);

/* Replaces the matches with those of a path. False: the whole reply is an error, or the meter has
 * stopped the command. */
MUST_CHECK bool json_read_search(struct json_read *read, const struct json_path *path,
                                 const struct container *document);

/* As json_read_search, for a path that is not compiled yet. */
MUST_CHECK bool json_read_find(struct json_read *read, struct slice path,
                               const struct container *document);

/* Calls json_reply_expect for each match. */
MUST_CHECK bool json_read_expect(struct json_read *read);

#endif
