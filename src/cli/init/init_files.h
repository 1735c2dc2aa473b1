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

/* A missing file counts as empty. */
MUST_CHECK bool init_files_read_optional(const char *directory, const char *name, struct buf *out);

/* Reads a file that the command line names. */
MUST_CHECK bool init_files_read_argument(const char *path, struct buf *out);

/* Writes what make appends, unless the file exists. */
MUST_CHECK bool init_files_create(const char *directory, const char *name,
                                  bool (*make)(struct buf *out));

MUST_CHECK bool init_files_copy(const char *from, const char *to, const char *name);

/* It is no failure if the file is missing. */
MUST_CHECK bool init_files_remove(const char *directory, const char *name);

/* Returns out, with the path of a machine's folder. */
const char *init_files_folder(const char *directory, const char *host, char out[PATH_MAX]);

/* Appends up to INIT_SECRET_BYTES random bytes as hexadecimal digits. */
enum { INIT_SECRET_BYTES = 32 };
MUST_CHECK bool init_files_put_random(size_t size, struct buf *out);

/* Prints an error, and returns false. */
bool init_files_fail(const char *format, ...) PRINTF_LIKE(1, 2);

#endif
