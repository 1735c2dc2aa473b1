/* archive_until.h -- applies the options --cluster and --until (archive/archive_choice.h). */
#ifndef QUORUM_CLI_ARCHIVE_ARCHIVE_UNTIL_H
#define QUORUM_CLI_ARCHIVE_ARCHIVE_UNTIL_H

#include <stdio.h>

#include "archive/archive_choice.h"
#include "cli/archive/archive.h"

/* Opens the archive and selects its cluster. The caller closes it, also after a failure. */
MUST_CHECK bool archive_open_cluster(struct archive *archive, const struct archive_source *source);

/* until is TIME, INDEX, SHARD:INDEX, GROUP:INDEX, or NULL for the newest. Reports failures and
 * warnings on standard error. The caller has created the directory of cli/ctl_scratch.h, and closes
 * out->archive, also after a failure. */
enum ctl_exit archive_choose(const struct archive_source *source, const char *until,
                             struct archive_choice *out);
/* Also warns of the overhang. */
void archive_choice_print(const struct archive_choice *choice, FILE *to);

/* Warns on standard error, unless the text is empty. */
void archive_overhang_warn(const struct archive_overhang *overhang);

/* Learns the index and the time, unless the name has them. Without has_scratch, it creates and
 * removes the directory of cli/ctl_scratch.h itself. */
MUST_CHECK bool archive_backup_examine(struct archive *archive, struct archive_backup *backup,
                                       bool has_scratch);

#endif
