/* init_folders.h -- writes the files that follow from a plan and its secrets: a folder for each
 * machine, the operator's profile, and the configuration of Prometheus. */
#ifndef QUORUM_CLI_INIT_INIT_FOLDERS_H
#define QUORUM_CLI_INIT_INIT_FOLDERS_H

#include "cli/init/init_secrets.h"

/* Replaces the earlier ones. Failures are printed. */
MUST_CHECK bool init_folders_write(const char *directory, const struct init_plan *plan,
                                   const struct init_secrets *secrets);

#endif
