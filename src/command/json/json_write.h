/* json_write.h -- changes all matches of a path, or none of them.
 *
 * As in RedisJSON, all matches are found first. The result is that of changing them one by one, so
 * a match that repeats is changed again, and one that an earlier change has removed is skipped. The
 * target moves from match to match, and writes each block once for all neighbouring matches. Each
 * edit is checked and paid for when it is made, which lets a long command pause. If there can be
 * several edits, an undo section takes them back on a failure.
 *
 * A function that returns false has replied with the error, or the meter has stopped the command.
 */
#ifndef QUORUM_COMMAND_JSON_JSON_WRITE_H
#define QUORUM_COMMAND_JSON_JSON_WRITE_H

#include "command/command_undo.h"
#include "command/json/json_edit.h"
#include "command/json/json_routes.h"
#include "command/json/json_support.h"

enum json_order {
    JSON_ORDER_FOUND,
    JSON_ORDER_DEEPEST,   /* first, for changes that shift the elements of arrays */
    JSON_ORDER_OUTERMOST, /* only, and each once */
};

/* Outcomes other than an offset in results. */
#define JSON_NO_RESULT (UINT32_MAX - 1)
#define JSON_WRONG_KIND UINT32_MAX

struct json_write {
    struct json_target target;
    uint32_t kinds; /* of the matches that it changes */
    uint32_t count;
    uint32_t kind_count;       /* matches that have the kind */
    uint32_t changes;          /* counted by the command: the key gets an event if there are any */
    struct json_routes routes; /* with a gap for each match of another kind */
    struct buf names;          /* on the routes, where positions are not enough */
    struct buf old_matches;    /* json_write_level5.c */
    uint32_t *outcomes;        /* of the matches, after json_write_each in an order that has all */
    struct buf results;        /* a packed value for some matches */
    struct buf scratch;
    bool is_undoable;
    struct undo_section undo;
};

void json_write_begin(struct json_write *write, struct command_context *context, uint32_t key,
                      uint32_t kinds);

/* Replaces the matches. The key must hold a document. finds_parent omits the last selector. */
MUST_CHECK bool json_write_search(struct json_write *write, const struct json_path *path,
                                  bool finds_parent);

/* As json_write_search, for a path that is not compiled yet. */
MUST_CHECK bool json_write_find(struct json_write *write, struct slice path);

/* Opens the undo section, for a command that may fail after an edit even with a single match. */
void json_write_allow_undo(struct json_write *write);

/* Refuses at once if adding these bytes at every match is too much. */
MUST_CHECK bool json_write_may_add(const struct json_write *write, uint64_t bytes);

/* Changes write->target, and may append one packed value to write->results. */
typedef bool json_changer(struct json_write *write, void *argument);

/* Call it once at most. */
MUST_CHECK bool json_write_each(struct json_write *write, enum json_order order,
                                json_changer *change, void *argument);

/* Keeps the changes and raises the event, or takes them back. Returns is_done. */
bool json_write_end(struct json_write *write, bool is_done, const char *event);

#endif
