/* state_merge.h -- the rows of several parts of a state as one (private to storage): of a key that
 * is in more than one, the newest row counts. Loading reads so, and larger parts are made so.
 */
#ifndef QUORUM_STORAGE_STATE_STATE_MERGE_H
#define QUORUM_STORAGE_STATE_STATE_MERGE_H

#include <stdbool.h>
#include <stdint.h>

#include "storage/state/state_files.h"

struct state_merge;

/* How many parts keep a descriptor. The others, which are the smaller ones, are opened per read,
 * and the kernel cannot read ahead in them. A node saves its descriptors for clients. */
enum { STATE_MERGE_NODE_DESCRIPTORS = 8, STATE_MERGE_TOOL_DESCRIPTORS = 128 };

/* Reads the parts from..to, both included. With the base among them the rows are those of a whole
 * state; without it also those that say what is gone. Logged when it fails; nothing is open then.
 */
MUST_CHECK enum result state_merge_open(const struct state_files *files, uint32_t from, uint32_t to,
                                        struct state_merge **out);

/* As state_merge_open, with files that the caller keeps open: a whole state, and changes from old
 * to new. */
MUST_CHECK enum result state_merge_open_held(const struct held_file *held, uint32_t count,
                                             struct state_merge **out);

/* A state file that lies within a file. The path is borrowed until the merge is closed. */
struct state_span {
    const char *path;
    struct still_span span; /* without bytes: the whole file */
};

/* The same with parts of files. */
MUST_CHECK enum result state_merge_open_spans(const struct state_span *spans, uint32_t count,
                                              uint32_t descriptors_max, struct state_merge **out);

/* The next row in the order of slots and keys, borrowed until the next call; *row is NULL at the
 * end. Every row of every part is verified on the way. */
MUST_CHECK enum result state_merge_next(struct state_merge *merge, const struct state_row **row);

/* As state_merge_next, but also stops at each row that the merge drops. */
MUST_CHECK enum result state_merge_advance(struct state_merge *merge, const struct state_row **row,
                                           bool *is_dropped);

/* Where the row that state_merge_advance has returned comes from. */
struct state_merge_place {
    uint32_t source;  /* the position among the merged parts */
    uint64_t number;  /* of the row in that part, from 0 */
    bool hides_older; /* an older part has a row with the same key */
};
struct state_merge_place state_merge_place(const struct state_merge *merge);

/* The sum of state_db_row_bytes over the rows that were read from a part. */
uint64_t state_merge_read_bytes(const struct state_merge *merge, uint32_t source);

/* For a merge of one part: keeps row n if bit n % 8 of byte n / 8 is set. The bits are borrowed. */
void state_merge_keep_only(struct state_merge *merge, struct slice bits);

/* What the newest part leads to, and what the oldest is built on; NULL: it is the base. Borrowed.
 */
const struct state_meta *state_merge_meta(const struct state_merge *merge);
const uint64_t *state_merge_built_on(const struct state_merge *merge);

/* Reads the whole state, for its rows to be verified. */
MUST_CHECK enum result state_merge_verify(const struct state_files *files);

/* NULL is allowed. */
void state_merge_close(struct state_merge *merge);

#endif
