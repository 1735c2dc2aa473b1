/* gentle_vfs.h -- an SQLite VFS whose files reach the disk a little at a time (private to storage).
 *
 * A snapshot writes tens of megabytes, and SQLite flushes them at its end. While the disk takes
 * them, the log's small flushes wait behind, and with them every client. Through this VFS, files
 * are flushed after every GENTLE_VFS_BYTES written, and cut in steps, so the log's flushes get in
 * between.
 *
 * For EXCLUSIVE connections, as vfs_wrapper.h says.
 */
#ifndef QUORUM_STORAGE_SQLITE_GENTLE_VFS_H
#define QUORUM_STORAGE_SQLITE_GENTLE_VFS_H

#define GENTLE_VFS_BYTES (512 * 1024)

/* Replaces GENTLE_VFS_BYTES as the distance between flushes, for a program that writes no Raft log
 * meanwhile. Call it before any thread opens a file. */
void gentle_vfs_set_flush_bytes(unsigned bytes);

/* The number of intermediate flushes that this VFS has completed. Any thread may call this. */
unsigned gentle_vfs_count_flushes(void);

/* For the next half second, writers that use gentle_vfs_name_alone sleep after each flush, for up
 * to four fifths of their time. Any thread may call this. */
void gentle_vfs_yield(void);

/* Registers it, if need be, and returns its name for sqlite3_open_v2. Any thread. */
const char *gentle_vfs_name(void);

/* The same for files that SQLite keeps no journal beside (vfs_wrapper.h). */
const char *gentle_vfs_name_alone(void);

#endif
