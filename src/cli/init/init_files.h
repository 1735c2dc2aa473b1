/* init_files.h -- the files in a deployment's directory, which only their owner may read.
 *
 * Names are relative to that directory. Each failure is printed.
 */
#ifndef QUORUM_CLI_INIT_INIT_FILES_H
#define QUORUM_CLI_INIT_INIT_FILES_H

#include <limits.h>
#include <sys/types.h>

#include "base/buf.h"
#include "base/result.h"

/* Returns out. */
const char *init_files_path(const char *directory, const char *name, char out[PATH_MAX]);

bool init_files_exist(const char *directory, const char *name);

/* Appends the content. */
MUST_CHECK bool init_files_read(const char *directory, const char *name, struct buf *out);

/* Creates or replaces a file and its folders, atomically and durably. A name that ends in .sh is
 * executable. */
MUST_CHECK bool init_files_write(const char *directory, const char *name, struct slice content);

#endif
