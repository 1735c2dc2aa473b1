/* state_tidy.h -- few files, and none that is mostly of what is gone: merges parts of a state in
 * the background (private to storage).
 *
 * The state store's thread does this in steps, and state_choice.h decides what comes next. One
 * rename completes each rewrite, so the state is whole after a crash at any point. Its output does
 * not count against disk-free-min, and is discarded before the log would run out of space. Pruning
 * may also use the reserve. A merge may use it only once writes are refused.
 */
#ifndef QUORUM_STORAGE_STATE_STATE_TIDY_H
#define QUORUM_STORAGE_STATE_STATE_TIDY_H

#include <stdbool.h>
#include <stdint.h>

#include "storage/state/state_files.h"
#include "storage/state/state_survey.h"

/* Of rows, in one step. */
enum { STATE_TIDY_STEP_BYTES = 1024 * 1024 };

struct state_tidy {
    struct state_files *files;
    const struct state_store_options *options;
    uint64_t gone_bytes; /* in the files, of what is no part of the state any more: an estimate */
    uint64_t data_bytes; /* as the last save reported them; 0: unknown */
    uint64_t live_bytes; /* the estimated size of the state in one file; 0: unknown */
    uint64_t measured_bytes;      /* that size according to the last full merge or survey */
    uint64_t measured_data_bytes; /* data_bytes at that time */
    uint64_t unsurveyed_bytes;    /* about the most that can have died since the last survey */
    uint64_t lacking_bytes;       /* see struct state_space */
    bool is_resting;              /* nothing begins before the next save */
    bool has_overrun;             /* a rewrite has run out of space since the last save */
    struct state_survey survey;
    struct state_merge *merge; /* NULL: none is under way */
    uint32_t from;             /* the parts that it merges */
    uint32_t to;
    const struct surveyed_file *pruned; /* NULL: it is a merge */
    bool is_for_reader;
    uint64_t expected_bytes; /* of its output */
    uint64_t data_before;    /* data_bytes at its start, or at the survey's */
    uint64_t gone_before;    /* of gone_bytes, what it leaves out */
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

/* A save has added a file of this size. */
void state_tidy_note_saved(struct state_tidy *tidy, uint64_t bytes);

/* A save has come, of about so much data (0: unknown). There may be room again. */
void state_tidy_wake(struct state_tidy *tidy, uint64_t data_bytes);

/* Does a bit; returns whether there may be more to do. */
bool state_tidy_step(struct state_tidy *tidy);

/* Whether most of what the files hold is gone, or they are more than this process has the memory to
 * read side by side, or the files of the last merge still take their space. */
bool state_tidy_is_behind(const struct state_tidy *tidy);

/* From 0 to 1: how close saves are to using up the free space before merging has returned any. */
double state_tidy_shortage(const struct state_tidy *tidy);

struct state_space state_tidy_space(const struct state_tidy *tidy);

/* Whether merging is behind, or would fall behind or run out of disk space if it took its time. */
bool state_tidy_is_pressed(const struct state_tidy *tidy);

/* Whether the disk has twice the space that a merge of the first parts needs. */
bool state_tidy_has_room(const struct state_tidy *tidy, uint32_t count);

/* One step towards making a base of the first parts, after the merge that is under way.
 * RESULT_BUSY: call it again, with the number of files that those parts have become. RESULT_FULL,
 * RESULT_IO: logged; the state is whole. */
MUST_CHECK enum result state_tidy_merge_first(struct state_tidy *tidy, uint32_t count);

/* Gives up what is under way. */
void state_tidy_stop(struct state_tidy *tidy);

#endif
