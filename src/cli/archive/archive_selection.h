/* archive_selection.h -- which shards of a point the restore of one new shard has to download.
 *
 * It needs those that own some of its slots. A summary (wire/shard/shard_summary.h) stands in for
 * each other one. A shard without a summary is downloaded too. So is one with loaded scripts that
 * shard 0 may lack, and shard 0 if the new shard is shard 0 or the first downloaded shard has other
 * definitions.
 *
 * A log has no summary of a point below feature level 6, around a change of leader, or while the
 * shard's unfinished transactions exceed 256 KB.
 */
#ifndef QUORUM_CLI_ARCHIVE_ARCHIVE_SELECTION_H
#define QUORUM_CLI_ARCHIVE_ARCHIVE_SELECTION_H

#include "archive/archive_point.h"
#include "cli/replay/reshard_place.h"
#include "wire/shard/shard_summary.h"

/* Bits and arrays follow the order of the point's parts. Zeroed memory selects all shards. */
struct archive_selection {
    uint64_t skipped;
    uint64_t unknown;                             /* have no summary */
    bool needs_definitions;                       /* a shard is downloaded only for these */
    struct shard_summary summaries[LIMIT_SHARDS]; /* of the states that a replay would give */
    struct buf rows[LIMIT_SHARDS];                /* which they borrow */
};

/* Reads the logs around the point. A log that cannot be read counts as one without a summary. */
void archive_select(struct archive *archive, const struct archive_point *point,
                    struct reshard_place place, struct archive_selection *out);
/* Prints one line on standard output. */
void archive_selection_print(const struct archive_selection *selection,
                             const struct archive_point *point);
void archive_selection_deinit(struct archive_selection *selection);

#endif
