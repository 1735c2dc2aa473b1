/* gather_vfs.h -- an SQLite VFS that writes a commit in one call (private to storage).
 *
 * SQLite writes each page of a commit with two calls, its frame's header and the page, and a
 * checkpoint each page with one. Through this VFS, what is written is gathered in memory for as
 * long as it is contiguous, and reaches the file when that is flushed, which a commit and a
 * checkpoint end with. Reading shows what was gathered.
 *
 * So a full disk may fail the flush (SQLITE_FULL) instead of the write. To SQLite both are a commit
 * that failed: only after its flush does a transaction enter the wal-index; and a checkpoint counts
 * only after its own.
 *
 * A write at the end of a reused WAL is padded with zeros to a whole block. Otherwise the kernel
 * would first read that block from the disk, unless it is cached (page_cache.h). The zeros replace
 * only frames from before the WAL's current header, and only after that header is durable.
 *
 * For connections with synchronous=FULL: without flushes, what a process has written would end with
 * it. And for EXCLUSIVE ones, as vfs_wrapper.h says.
 * Source: https://www.sqlite.org/walformat.html
 */
#ifndef QUORUM_STORAGE_SQLITE_GATHER_VFS_H
#define QUORUM_STORAGE_SQLITE_GATHER_VFS_H

/* The largest write, with its padding. SQLite's VFS for Unix uses only 17 bits of a write's size:
 * it cuts a larger write short, and then reports a full disk. */
#define GATHER_VFS_BYTES_MAX 0x1ffff

/* Registers it, if need be, and returns its name for sqlite3_open_v2. Any thread. */
const char *gather_vfs_name(void);

#endif
