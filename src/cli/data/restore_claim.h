/* restore_claim.h -- the new data directory, while a restore works in it.
 *
 * The directory has the mark DATA_DIR_RESTORING, so no node starts on it, and holds the temporary
 * files (cli/ctl_scratch.h). A failure or a signal removes all but the lock file and the downloads
 * (cli/archive/archive_downloads.h). After a crash, the next restore does that.
 */
#ifndef QUORUM_CLI_DATA_RESTORE_CLAIM_H
#define QUORUM_CLI_DATA_RESTORE_CLAIM_H

#include "cli/ctl.h"

/* Removes the files of a restore that has died. It does nothing while that restore runs. */
enum ctl_exit restore_claim_clean(const char *directory);

/* The directory must be empty or missing. Failures are reported. */
enum ctl_exit restore_claim_take(const char *directory);

/* Removes the temporary files, and all others too unless offline_restore has finished. */
void restore_claim_release(void);

#endif
