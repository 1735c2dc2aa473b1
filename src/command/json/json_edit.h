/* json_edit.h -- makes one change to the document at a key, after checking and paying for it. */
#ifndef QUORUM_COMMAND_JSON_JSON_EDIT_H
#define QUORUM_COMMAND_JSON_JSON_EDIT_H

#include "command/command.h"
#include "kv/json/json_node.h"

/* A value in the document at a key argument. */
struct json_target {
    struct command_context *context;
    uint32_t key;
    struct json_node node; /* invalid after an edit, until json_target_refresh */
    uint32_t depth;
    uint64_t name_bytes; /* of the members on the way to it */
    uint32_t positions[JSON_DEPTH_MAX];
};

/* Moves to the root. The key must hold a document. */
void json_target_reset(struct json_target *target);

void json_target_descend(struct json_target *target, const struct json_child *child);

/* Finds the node again, after edits of it or within it. */
void json_target_refresh(struct json_target *target);

enum json_edit_kind {
    JSON_EDIT_REPLACE, /* by values, which is one value */
    JSON_EDIT_ADD,     /* a member with text as its name, and values, which is one value */
    JSON_EDIT_INSERT,  /* values, before position */
    JSON_EDIT_APPEND,  /* text, to a string */
    JSON_EDIT_REMOVE,  /* the element or member at position */
    JSON_EDIT_KEEP,    /* only count elements from position on; with count 0 also of an object */
};

struct json_edit {
    enum json_edit_kind kind;
    struct slice values; /* packed */
    uint32_t depth;      /* of values, or more */
    struct slice text;
    uint32_t position;
    uint32_t count;
};

/* False: nothing has changed, and the reply is an error or the meter has stopped the command. */
MUST_CHECK bool json_edit_apply(const struct json_target *target, const struct json_edit *edit);

/* Makes the key hold a new document, and keeps its expiry time. It fails as json_edit_apply does.
 */
MUST_CHECK bool json_edit_store(struct command_context *context, uint32_t key, struct slice value);

/* Whether a document of a size may grow by these bytes. It fails as json_edit_apply does. */
MUST_CHECK bool json_edit_may_grow(const struct command_context *context, uint64_t size,
                                   uint64_t bytes);

#endif
