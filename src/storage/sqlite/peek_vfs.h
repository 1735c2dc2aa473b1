/* peek_vfs.h -- an SQLite VFS that reads a finished database with its WAL (private to storage).
 *
 * Unlike still_vfs.h, it shows what the WAL holds. It takes no lock, so it also reads a file that
 * another connection of this process has open. It creates nothing, so the owner of the file may
 * remove it at any time. For SQLITE_FILE_READ connections.
 */
#ifndef QUORUM_STORAGE_SQLITE_PEEK_VFS_H
#define QUORUM_STORAGE_SQLITE_PEEK_VFS_H

/* Registers it, if need be, and returns its name for sqlite3_open_v2. Any thread. */
const char *peek_vfs_name(void);

#endif
