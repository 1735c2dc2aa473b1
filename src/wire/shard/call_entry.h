/* call_entry.h -- a call (shard_call.h) as a command of a batch in the log.
 *
 * The command has the name CALL_ENTRY_NAME and two arguments. The first, its head, has the
 * call_header, a varint, and the refusal up to the end. The second is the call. The varint has the
 * conditions in its low 32 bits, and lacks_mark in the next bit, which versions before 0.6.0
 * ignore.
 */
#ifndef QUORUM_WIRE_SHARD_CALL_ENTRY_H
#define QUORUM_WIRE_SHARD_CALL_ENTRY_H

#include "wire/entry_payload.h"
#include "wire/shard/shard_call.h"

#define CALL_ENTRY_NAME SLICE_LITERAL("call:")

enum { CALL_ENTRY_ARGUMENTS = 3 };

/* A condition: the node that has proposed the call refuses it with CALL_LATER and is_over_budget.
 */
enum { CALL_ENTRY_IS_DEFERRED = 1 };

struct call_entry {
    struct call_header header;
    uint32_t conditions; /* BATCH_IS_FULL and others, on the node that has proposed it */
    bool lacks_mark; /* The call comes from version 0.3.0, which sends no marks (shard_mark.h). */
    struct slice refusal; /* the error by which that node refuses the call; empty: it does not */
    struct slice bytes;   /* of the call */
    struct call call;
};

static inline bool call_entry_is(const struct command_arguments *arguments)
{
    return arguments->count == CALL_ENTRY_ARGUMENTS &&
           slice_equals(arguments->slices[0], CALL_ENTRY_NAME);
}

void call_entry_put_head(struct buf *out, const struct call_entry *entry);

/* False: the command is another one, or malformed. The result borrows from the entry's payload. */
MUST_CHECK bool call_entry_get(const struct command_arguments *arguments, struct call_entry *out);

/* One word, for people. */
const char *call_kind_name(enum call_kind kind);

#endif
