/* archive_fetch.h -- makes ordinary files from a continuous archive.
 *
 * The functions show their progress, and report failures on standard error.
 */
#ifndef QUORUM_CLI_ARCHIVE_ARCHIVE_FETCH_H
#define QUORUM_CLI_ARCHIVE_ARCHIVE_FETCH_H

#include <limits.h>

#include "archive/archive_choice.h"
#include "cli/archive/archive.h"
#include "cli/replay/reshard_place.h"

/* Writes the choice as an ordinary backup. The caller has created the directory of
 * cli/ctl_scratch.h, and path is a file in it. If place is one of several shards, the backup is
 * good only for that shard (archive_selection.h), and only together with out. */
enum ctl_exit archive_fetch_backup(struct archive_choice *choice, struct reshard_place place,
                                   char path[PATH_MAX], struct reshard_point *out);

/* Writes one shard's state after the part's cut as one whole state file, with its locks and
 * records. It needs room for temporary files beside path, and leaves none of them behind. */
enum ctl_exit archive_fetch_part(struct archive *archive, const struct archive_part *part,
                                 const char *path);

/* Writes the objects one after the other. It reports nothing. */
MUST_CHECK bool archive_download(const struct archive_tree *tree,
                                 const struct archive_object *objects, uint32_t count,
                                 const char *path);

/* Warns on standard error of each log that an archiver has disputed, unless the point ends before
 * the disputed entries. The archive cannot tell whether the original or the copy wrote first, so
 * this is no reason to refuse. */
void archive_fork_warn(struct archive *archive, const struct archive_point *point);

#endif
