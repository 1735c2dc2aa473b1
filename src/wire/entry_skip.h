/* entry_skip.h -- the log entry of QUORUM SKIP (replica/quarantine/skips.h), of payload format
 * version 5:
 *
 *        0   24  the header of entry_payload.h, with batches_count 0
 *       24    8  index of the entry that holds the command
 *       32    4  offset of the command in the payload of that entry
 *       36    4  zero
 */
#ifndef QUORUM_WIRE_ENTRY_SKIP_H
#define QUORUM_WIRE_ENTRY_SKIP_H

#include "wire/entry_payload.h"

/* Identifies one command of the log. A transaction is one command. */
struct command_position {
    uint64_t index;
    uint32_t offset; /* in the entry's payload; never 0, because the header comes first */
};

/* Appends a whole payload of the kind ENTRY_SKIP. */
void entry_skip_put(struct buf *out, const struct entry_header *header,
                    const struct command_position *position);

/* Reads the rest of an ENTRY_SKIP after its header. RESULT_CORRUPT leaves out untouched. */
MUST_CHECK enum result entry_skip_get(struct bytes_reader *reader, struct command_position *out);

/* Whether a payload is a well-formed ENTRY_SKIP. If it is, out is the command that it skips. */
bool entry_skip_find(struct slice payload, struct command_position *out);

#endif
