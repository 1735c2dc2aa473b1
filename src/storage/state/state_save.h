/* state_save.h -- one save after the other: changed rows become files of changes (private to
 * storage).
 *
 * Rows are gathered and written in the order of their keys, up to SAVE_GATHERED_BYTES_MAX in one
 * file; nothing of what is there is read for it. The files get their names when the save ends, the
 * last one, which makes them count, at the end.
 */
#ifndef QUORUM_STORAGE_STATE_STATE_SAVE_H
#define QUORUM_STORAGE_STATE_STATE_SAVE_H

#include <stdbool.h>
#include <stdint.h>

#include "storage/state/row_batch.h"
#include "storage/state/state_files.h"
#include "storage/state/state_tidy.h"

/* Their memory, and what sorting takes, is the process's for the time. */
enum { SAVE_GATHERED_BYTES_MAX = 64 * 1024 * 1024 };

struct state_save {
    struct state_files *files;
    struct state_tidy *tidy;
    const struct state_store_options *options;
    bool is_begun;
    bool is_whole;
    struct row_batch rows; /* borrowed, not written yet */
    uint64_t rows_bytes;
    struct state_part *written; /* files under temporary names */
    uint32_t written_count;
    uint64_t stamp; /* what the next file is built on */
    uint64_t removals;
    uint32_t *gone_slots; /* of large values, and of databases at the end */
    uint32_t gone_count;
    uint32_t gone_capacity;
};

/* All are borrowed. */
void state_save_init(struct state_save *save, struct state_files *files, struct state_tidy *tidy,
                     const struct state_store_options *options);
void state_save_deinit(struct state_save *save);

/* What was begun before must have been ended or given up. */
void state_save_begin(struct state_save *save);

/* Begins a save of all rows, which reads no earlier file and replaces them all. Its files are
 * changes to a new, empty base, whose rename makes them count. No merge may run meanwhile. */
void state_save_begin_whole(struct state_save *save);

/* Takes encoded rows, borrowed until written. */
void state_save_put(struct state_save *save, struct slice rows);
bool state_save_is_full(const struct state_save *save);

/* Writes what was gathered: the rows are the caller's again. RESULT_FULL, RESULT_IO (a file could
 * not be made): the save has to be given up. Other failures end the process. */
MUST_CHECK enum result state_save_write(struct state_save *save);

/* Writes the rest and makes everything durable: the state is that of meta then. Likewise. */
MUST_CHECK enum result state_save_end(struct state_save *save, const struct state_meta *meta);

/* Forgets what was begun, if there is something. */
void state_save_give_up(struct state_save *save);

#endif
