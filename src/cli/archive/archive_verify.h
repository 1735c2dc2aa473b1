/* archive_verify.h -- quorumctl verify for an archive. */
#ifndef QUORUM_CLI_ARCHIVE_ARCHIVE_VERIFY_H
#define QUORUM_CLI_ARCHIVE_ARCHIVE_VERIFY_H

#include "cli/archive/archive.h"

/* Checks the rows of an ordinary backup, and reports what is wrong. */
typedef enum ctl_exit archive_check_backup(const char *path);

/* Reads every object, and prints each cluster's restorable times and gaps. Unless check is NULL, it
 * also makes a backup of both ends of each range in $TMPDIR, and passes it to check. A recorded gap
 * is no damage. */
enum ctl_exit archive_verify(const struct archive_source *source, archive_check_backup *check);

#endif
