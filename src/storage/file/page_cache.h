/* page_cache.h -- frees the kernel's cached copy of a file.
 *
 * A file that grows takes new memory for the page cache. Memory that has not been used recently
 * costs more to write to than the rest of the write does, especially on a virtual machine. If the
 * pages of older data are freed first, the kernel uses those again.
 */
#ifndef QUORUM_STORAGE_FILE_PAGE_CACHE_H
#define QUORUM_STORAGE_FILE_PAGE_CACHE_H

/* Advises the kernel to free the file's flushed pages; later reads then go to the disk. The content
 * does not change, so failures are ignored. This opens and closes the file, which releases the
 * process's POSIX locks on it. SQLite holds none on a WAL. */
void page_cache_drop(const char *path);

/* For a file that is being appended to: frees the pages that the previous call has begun to write
 * to the disk, and begins to write the later ones. It makes nothing durable. */
void page_cache_write_behind(int descriptor);

#endif
