/* state_choice.h -- decides which state files to rewrite next (private to state_tidy.c).
 *
 * All files become a new base once the changes have twice as many bytes as the base and the files
 * twice as many as the data, or once half of what the files hold is gone. A row is thus written
 * less than twice for each change, and data that only grows is written once. On a small disk, that
 * merge begins as soon as dead rows take more space than the merge would leave free.
 *
 * When space is short and that merge does not fit or gains little, single files are pruned instead
 * (state_survey.h). Each one frees space for the next.
 *
 * When there are many files of changes, the newest are merged into one that is no smaller than the
 * one before it. "Many" is 16, or up to 64 if they are large.
 */
#ifndef QUORUM_STORAGE_STATE_STATE_CHOICE_H
#define QUORUM_STORAGE_STATE_STATE_CHOICE_H

#include "storage/file/disk_reserve.h"
#include "storage/state/state_tidy.h"

struct state_choice {
    enum { CHOICE_NONE, CHOICE_MERGE, CHOICE_PRUNE, CHOICE_SURVEY } kind;
    uint32_t from;
    uint32_t to;
    uint64_t lacking_bytes; /* CHOICE_NONE: so much more space would let a file be pruned; or 0 */
};

struct state_choice state_choice_make(const struct state_tidy *tidy);

struct disk_room state_choice_room(const struct state_tidy *tidy);

/* About how much a merge of the parts from..to will write. */
uint64_t state_choice_output_bytes(const struct state_tidy *tidy, uint32_t from, uint32_t to);

/* The least space that must be free for the log, besides an output of that size. */
uint64_t state_choice_margin_bytes(const struct state_tidy *tidy, uint64_t output_bytes);

/* Whether most of what the files hold is gone, or they are too many for this process's memory. */
bool state_choice_is_urgent(const struct state_tidy *tidy);

#endif
