/* vfs_wrapper.h -- what SQLite VFSes of ours have in common (private to storage).
 *
 * Each passes every call on to the default VFS, but for the few methods in which it differs. The
 * default one is looked up at every call, for tests put their own in its place.
 *
 * No shared memory is offered, so they are for EXCLUSIVE connections.
 * Source: https://www.sqlite.org/vfs.html, https://www.sqlite.org/wal.html#noshm
 */
#ifndef QUORUM_STORAGE_SQLITE_VFS_WRAPPER_H
#define QUORUM_STORAGE_SQLITE_VFS_WRAPPER_H

#include <sqlite3.h>
#include <stdbool.h>

/* The head of a wrapper's files. */
struct vfs_wrapper_file {
    sqlite3_file file;
    sqlite3_file *real;
    bool is_wal;
};

struct vfs_wrapper {
    sqlite3_vfs vfs;
    sqlite3_io_methods methods; /* of its files */
};

/* Makes a VFS known by its name that passes everything on; the caller then puts its own methods in
 * place of some. Once for each, of static memory. file_bytes: of a struct that begins with a
 * vfs_wrapper_file; all else in it is zero when a file has just been opened. */
void vfs_wrapper_register(struct vfs_wrapper *wrapper, const char *name, int file_bytes);

/* Lets its files have paths longer than SQLite's VFS for Unix takes, 512 bytes. Only for files that
 * SQLite keeps no journal beside. */
void vfs_wrapper_take_long_paths(struct vfs_wrapper *wrapper);

/* The file behind one of a wrapper's. */
sqlite3_file *vfs_wrapper_real(sqlite3_file *file);

/* Writes to it. A quota that is used up is a full disk, which SQLite says of ENOSPC alone. */
int vfs_wrapper_write(sqlite3_file *file, const void *bytes, int size, sqlite3_int64 offset);

/* Closes it: what a wrapper's own xClose ends with. */
int vfs_wrapper_close(sqlite3_file *file);

#endif
