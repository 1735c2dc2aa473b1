/* ctl_scratch.h -- a directory for temporary files, which SIGINT, SIGTERM and SIGHUP remove too.
 *
 * A program has at most one at a time. The signal then has the effect that it had before.
 */
#ifndef QUORUM_CLI_CTL_SCRATCH_H
#define QUORUM_CLI_CTL_SCRATCH_H

#include <limits.h>
#include <stdbool.h>

#define CTL_SCRATCH_PREFIX "quorumctl-scratch-"

/* Creates it in parent, or in $TMPDIR or /tmp if that is NULL. on_removal, which may be NULL, is
 * called after the removal, and must be safe in a signal handler. A failure is reported. */
bool ctl_scratch_create(const char *parent, void (*on_removal)(void));
void ctl_scratch_remove(void);
bool ctl_scratch_exists(void);

/* The path of a file in it. Returns out. */
const char *ctl_scratch_path(const char *name, char out[PATH_MAX]);

/* Removes what begins with prefix from an open directory. It is safe in a signal handler. */
void ctl_scratch_remove_in(int directory, const char *prefix);

#endif
