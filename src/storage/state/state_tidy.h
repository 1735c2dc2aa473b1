/* state_tidy.h -- few files, and none that is mostly of what is gone: merges parts of a state in
 * the background (private to storage).
 *
 * All become a new base once the changes have twice as many bytes as the base and the files twice
 * as many as the data, or once half of what the files hold is gone. So a row is written less than
 * twice for each time that it changes, data that only grows is written once, and room returns. In
 * between, when there are many changes, the newest are merged into one that is no smaller than the
 * one before it. "Many" is 16, or up to 64 if they are large.
 *
 * It is the state store's thread that does it, a bit at a time while it has nothing else to do.
 * Whatever comes in between, what is there is whole. Without room it waits for the next save.
 */
#ifndef QUORUM_STORAGE_STATE_STATE_TIDY_H
#define QUORUM_STORAGE_STATE_STATE_TIDY_H

#include <stdbool.h>
#include <stdint.h>

#include "storage/state/state_files.h"
#include "storage/state/state_merge.h"

/* Of rows, in one step. */
enum { STATE_TIDY_STEP_BYTES = 1024 * 1024 };

struct state_tidy {
    struct state_files *files;
    const struct state_store_options *options;
    uint64_t gone_bytes; /* in the files, of what is no part of the state any more: an estimate */
    uint64_t live_bytes; /* of the data, as last reported; 0: unknown */
    bool is_resting;     /* there was no room, or a file could not be made */
    struct state_merge *merge; /* NULL: none is under way */
    uint32_t from;             /* the parts that it merges */
    uint32_t to;
    uint64_t gone_before; /* of gone_bytes, what it leaves out */
    struct state_db out;
    struct state_part *obsolete; /* changes that the last merge took over, still to be removed */
    uint32_t obsolete_count;
    int releasing; /* a file without a name that is being freed, or -1 */
};

/* Both are borrowed. Nothing is merged before all rows were read once, or a save has come: damage
 * that is there already is for whoever reads them. */
void state_tidy_init(struct state_tidy *tidy, struct state_files *files,
                     const struct state_store_options *options);

/* All rows were read: so many, of so many bytes, are part of the state. */
void state_tidy_note_live(struct state_tidy *tidy, uint64_t rows, uint64_t bytes);

/* A save made so many rows needless, and whole slots, which are looked up in the files. */
void state_tidy_note_removals(struct state_tidy *tidy, uint64_t rows);
void state_tidy_note_slots_gone(struct state_tidy *tidy, const uint32_t *slots, uint32_t count);

/* A save is of data that has shrunk by this percentage. That also covers what the counts above
 * miss: removed rows that were larger than the average, and values that have become smaller. */
void state_tidy_note_shrunk(struct state_tidy *tidy, uint32_t percent);

/* A save has come, of about so much data (0: unknown). There may be room again. */
void state_tidy_wake(struct state_tidy *tidy, uint64_t live_bytes);

/* Does a bit; returns whether there may be more to do. */
bool state_tidy_step(struct state_tidy *tidy);

/* Whether most of what the files hold is gone, or they are more than this process has the memory to
 * read side by side, or the files of the last merge still take their space. */
bool state_tidy_is_behind(const struct state_tidy *tidy);

/* Whether merging is behind, or would fall behind or run out of disk space if it took its time. */
bool state_tidy_is_pressed(const struct state_tidy *tidy);

/* Whether the disk has as much space to spare as a background merge of the first parts needs. */
bool state_tidy_has_room(const struct state_tidy *tidy, uint32_t count);

/* One step towards making a base of the first parts, after the merge that is under way.
 * RESULT_BUSY: call it again, with the number of files that those parts have become. RESULT_FULL,
 * RESULT_IO: logged; the state is whole. */
MUST_CHECK enum result state_tidy_merge_first(struct state_tidy *tidy, uint32_t count);

/* Gives up what is under way. */
void state_tidy_stop(struct state_tidy *tidy);

#endif
