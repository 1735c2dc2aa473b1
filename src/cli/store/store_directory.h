/* store_directory.h -- objects as the files of a directory tree (private to the store).
 *
 * A put writes a temporary file in the object's folder, and renames it without replacing. The
 * temporary name is no valid object name. Several processes may use one directory.
 */
#ifndef QUORUM_CLI_STORE_STORE_DIRECTORY_H
#define QUORUM_CLI_STORE_STORE_DIRECTORY_H

#include "cli/store/store_backend.h"

/* Touches no file. The path is not empty. */
struct store_backend *store_directory_open(struct store_status *status, const char *path);

#endif
