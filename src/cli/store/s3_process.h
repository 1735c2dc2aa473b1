/* s3_process.h -- runs the command of credential_process (private to the store). */
#ifndef QUORUM_CLI_STORE_S3_PROCESS_H
#define QUORUM_CLI_STORE_S3_PROCESS_H

#include "base/buf.h"
#include "cli/store/store_backend.h"

/* Runs the command with /bin/sh, and appends its standard output. It has no input, and shares our
 * standard error. It is killed after a minute, or if it prints too much. The error names only the
 * cause, because the command and its output may hold secrets. */
MUST_CHECK enum store_outcome s3_process_run(struct store_status *status, const char *command,
                                             struct buf *output);

#endif
