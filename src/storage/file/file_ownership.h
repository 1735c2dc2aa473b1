/* file_ownership.h -- who owns a state file, a snapshot copy, a full log file or a backup.
 *
 * THE RULE. The writer owns a file's name. A reader owns the content that it has opened.
 *
 *   - A writer makes a file under a temporary name. Once the file has its final name (for a log
 *     file: once it is full), its content never changes. The writer may replace or remove the name
 *     at any time.
 *   - A reader opens a file once, read-only and without O_CREAT, and then uses that descriptor. It
 *     does not open the name again, which may mean another file by then. A child process is given
 *     the descriptor. Only the writer itself may go back to a name, because it knows what is there.
 *   - A file is truncated or reused only if it has no other name and the kernel confirms that no
 *     other descriptor refers to it. The rule therefore also protects programs such as cp.
 *
 * Freeing a large file at once delays every fsync on its file system. The last holder therefore
 * frees it in steps, with file_ownership_release. If the last holder is another program, or the
 * file system has no leases (fcntl F_SETLEASE), the kernel frees the file at the last close.
 *
 * The rule does not cover raft.db and the log file that is being written. A tool that reads a data
 * directory takes the directory's lock (data_dir.h), and is its writer for that time.
 */
#ifndef QUORUM_STORAGE_FILE_FILE_OWNERSHIP_H
#define QUORUM_STORAGE_FILE_FILE_OWNERSHIP_H

#include <stdbool.h>

/* A file that a reader has open. */
struct held_file {
    int descriptor;
    const char *path; /* for messages only */
};

/* Opens an existing file as a reader. -1: errno has the cause. */
int file_ownership_open(const char *path);

/* Closes a descriptor. If nothing else refers to the file, frees its blocks in steps first, which
 * takes long: not for the event loop. The descriptor may be read-only, but no duplicate of it (dup,
 * fork) may still be in use, because the kernel counts duplicates as one. -1 is allowed. */
void file_ownership_release(int descriptor);

/* One step of that, for an open descriptor. Returns the descriptor for the next step, or -1. */
int file_ownership_release_some(int descriptor);

/* Whether the file may be overwritten: path is its only name, and no process has it open. */
bool file_ownership_may_reuse(const char *path);

#endif
