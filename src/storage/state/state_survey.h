/* state_survey.h -- finds the rows that each state file still has to keep (private to storage).
 *
 * A survey reads and verifies all files side by side, writes nothing, and keeps one bit for each
 * row. A file can then be pruned: it is replaced by a copy without the rows that newer files have
 * overwritten or removed. That needs disk space for one file only. Later snapshots never revive a
 * row, so the result stays valid.
 */
#ifndef QUORUM_STORAGE_STATE_STATE_SURVEY_H
#define QUORUM_STORAGE_STATE_STATE_SURVEY_H

#include "storage/state/state_merge.h"

struct surveyed_file {
    uint64_t serial;
    uint8_t *kept;       /* for state_merge_keep_only */
    uint64_t kept_bytes; /* about the file's size after pruning */
};

/* All zero at first. */
struct state_survey {
    struct state_merge *merge; /* NULL: no survey is under way */
    struct surveyed_file *files;
    uint32_t count;
    uint64_t index;      /* of the surveyed snapshot */
    uint64_t live_bytes; /* the sum of kept_bytes */
};

/* The files must not be merged until the survey has ended. Failures of both functions are logged,
 * and the caller then clears the survey. */
MUST_CHECK enum result state_survey_begin(struct state_survey *survey,
                                          const struct state_files *files);
MUST_CHECK enum result state_survey_step(struct state_survey *survey,
                                         const struct state_files *files, uint64_t step_bytes);

/* The result of a finished survey for a file. NULL: the file is newer. */
struct surveyed_file *state_survey_find(const struct state_survey *survey,
                                        const struct state_part *part);

void state_survey_clear(struct state_survey *survey);

#endif
