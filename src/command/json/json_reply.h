/* json_reply.h -- replies with JSON values, as text or in RESP's own types, within the budgets.
 *
 * First announce every value with json_reply_expect, so that an enormous reply is refused before it
 * is built. A function that returns false has replaced the whole reply with an error, or the meter
 * has stopped the command.
 *
 * An applied command has its client's protocol on one node only. Steps and refusals therefore
 * depend on neither the protocol nor the node's limit for replies.
 */
#ifndef QUORUM_COMMAND_JSON_JSON_REPLY_H
#define QUORUM_COMMAND_JSON_JSON_REPLY_H

#include "command/command.h"
#include "kv/json/json_print.h"

enum json_format {
    JSON_FORMAT_TEXT,
    JSON_FORMAT_EXPAND1, /* null, booleans and numbers as such, and all else as text */
    JSON_FORMAT_EXPAND,
    JSON_FORMAT_RESP, /* that of JSON.RESP */
};

struct json_reply {
    struct command_context *context;
    size_t begin;
    struct json_printer printer; /* the caller may set its indent, newline and space */
    uint64_t expected;           /* bytes that were announced */
    uint64_t granted;            /* bytes that the meter has allowed */
    uint64_t used;
    uint64_t paid; /* of the used bytes */
    struct buf scratch;
};

void json_reply_init(struct json_reply *reply, struct command_context *context);

static inline void json_reply_deinit(struct json_reply *reply)
{
    buf_deinit(&reply->scratch);
}

/* Drops what was written so far, and returns false. */
bool json_reply_discard(struct json_reply *reply);

/* Reads the word after FORMAT. The word for text differs between commands. */
MUST_CHECK bool json_read_format(struct command_context *context, uint32_t argument,
                                 const char *text_word, enum json_format *out);

/* Announces a value. Numbers need no announcement: a reply without any takes no steps within the
 * granted bytes. */
MUST_CHECK bool json_reply_expect(struct json_reply *reply, struct json_node node);

/* Accounts for bytes that the caller writes by itself. */
MUST_CHECK bool json_reply_use(struct json_reply *reply, uint64_t bytes);

/* Appends one element of the reply. */
MUST_CHECK bool json_reply_value(struct json_reply *reply, struct json_node node,
                                 enum json_format format);

/* The other functions append parts of a text, between reply_bulk_begin and reply_bulk_end. */

MUST_CHECK bool json_reply_print(struct json_reply *reply, struct json_node node);

/* Appends what precedes a child of an array or object. The bracket is '[' or '{'. */
MUST_CHECK bool json_reply_child(struct json_reply *reply, char bracket, uint32_t position);

/* Appends the end of an array or object that has count children. The bracket is '[' or '{'. */
MUST_CHECK bool json_reply_close(struct json_reply *reply, char bracket, uint32_t count);

#endif
