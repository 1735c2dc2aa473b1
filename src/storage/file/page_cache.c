/* page_cache.c -- see page_cache.h. */
#include "storage/file/page_cache.h"

#include <fcntl.h>
#include <unistd.h>

void page_cache_drop(const char *path)
{
    int descriptor = open(path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW);
    if (descriptor >= 0) {
        (void)posix_fadvise(descriptor, 0, 0, POSIX_FADV_DONTNEED);
        (void)close(descriptor);
    }
}

void page_cache_write_behind(int descriptor)
{
    (void)sync_file_range(descriptor, 0, 0, SYNC_FILE_RANGE_WAIT_BEFORE | SYNC_FILE_RANGE_WRITE);
    (void)posix_fadvise(descriptor, 0, 0, POSIX_FADV_DONTNEED);
}
