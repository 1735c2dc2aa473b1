/* file_ownership.c -- see file_ownership.h.
 *
 * The kernel grants a write lease only while no other open file description refers to the file, in
 * any process. An open that arrives later waits for the lease, and shows in F_GETLEASE.
 * Source: fcntl(2), "Leases".
 */
#include "storage/file/file_ownership.h"

#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

enum { TRUNCATE_BYTES = 2 * 1024 * 1024, PROC_PATH_BYTES = 32 };

int file_ownership_open(const char *path)
{
    return open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
}

/* The lease ends when the descriptor is closed. A competing open sends a signal: SIGURG is ignored
 * by default, whereas SIGIO would terminate the process. */
static bool take_lease(int descriptor)
{
    return fcntl(descriptor, F_SETSIG, SIGURG) == 0 && fcntl(descriptor, F_SETLEASE, F_WRLCK) == 0;
}

/* Exchanges a read-only descriptor for a writable one, where that is possible. */
static int make_writable(int descriptor)
{
    char path[PROC_PATH_BYTES];
    if ((fcntl(descriptor, F_GETFL) & O_ACCMODE) != O_RDONLY) {
        return descriptor;
    }
    (void)snprintf(path, sizeof(path), "/proc/self/fd/%d", descriptor);
    int writable = open(path, O_RDWR | O_CLOEXEC | O_NONBLOCK);
    if (writable < 0) {
        return descriptor;
    }
    (void)close(descriptor);
    return writable;
}

/* After a failure, the rest is freed by the last close. */
int file_ownership_release_some(int descriptor)
{
    struct stat status;
    if (fstat(descriptor, &status) == 0 && status.st_nlink == 0 &&
        status.st_size > TRUNCATE_BYTES) {
        descriptor = make_writable(descriptor);
        bool is_ours = fcntl(descriptor, F_GETLEASE) == F_WRLCK || take_lease(descriptor);
        if (is_ours && ftruncate(descriptor, status.st_size - TRUNCATE_BYTES) == 0 &&
            fsync(descriptor) == 0) {
            return descriptor;
        }
    }
    (void)close(descriptor);
    return -1;
}

void file_ownership_release(int descriptor)
{
    while (descriptor >= 0) {
        descriptor = file_ownership_release_some(descriptor);
    }
}

bool file_ownership_may_reuse(const char *path)
{
    struct stat status;
    int descriptor = open(path, O_RDWR | O_CLOEXEC | O_NOFOLLOW);
    if (descriptor < 0) {
        return false;
    }
    bool is_ours =
        fstat(descriptor, &status) == 0 && status.st_nlink == 1 && take_lease(descriptor);
    (void)close(descriptor);
    return is_ours;
}
