/* direct_vfs.h -- an SQLite VFS that reads a file without opening it (private to storage).
 *
 * It shows a database as still_vfs.h does, but holds no descriptor of its own. It reads either from
 * the caller's descriptor (file_ownership.h), or opens the path for each read, so that a merge of
 * any number of files needs a bounded number of descriptors.
 */
#ifndef QUORUM_STORAGE_SQLITE_DIRECT_VFS_H
#define QUORUM_STORAGE_SQLITE_DIRECT_VFS_H

#include "storage/sqlite/sqlite_file.h"
#include "storage/sqlite/still_vfs.h"

/* Borrowed until the connection is closed. */
struct direct_source {
    int descriptor; /* -1: path is opened for each read */
    const char *path;
    struct still_span span; /* without bytes: the whole file */
};

/* As sqlite_file_connect, read-only and through this VFS. Any thread. */
MUST_CHECK enum result direct_vfs_connect(struct sqlite_file *file, struct direct_source source);

/* Between these calls, a connection with a path opens it only once, and the kernel reads no
 * more than it asks for. */
void direct_vfs_begin_reads(struct sqlite_file *file);
void direct_vfs_end_reads(struct sqlite_file *file);

#endif
