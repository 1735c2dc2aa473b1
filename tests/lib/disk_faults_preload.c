/* disk_faults_preload.c -- loaded before libc into a node: makes its disk slow, or lets it fail.
 *
 * What the disk is like is read from the file that DISK_FAULTS and the process's number name, at
 * every fsync and fdatasync, so a test can change it while the process runs. A number: each takes
 * so many milliseconds more. "EIO": the next one of a database fails with that, once, and nothing
 * is flushed. "HANG": none returns until the file is removed. "HANG state": the same, but only
 * for files with that text in their name.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

static bool has_in_name(int descriptor, const char *text)
{
    char link[64], path[1024] = "";
    (void)snprintf(link, sizeof(link), "/proc/self/fd/%d", descriptor);
    const char *name = readlink(link, path, sizeof(path) - 1) > 0 ? strrchr(path, '/') : NULL;
    return name != NULL && strstr(name, text) != NULL;
}

/* Takes its time; false when it is to fail. Of several threads only one takes the file away. */
static bool is_fine(int flushed)
{
    const char *prefix = getenv("DISK_FAULTS");
    char path[1024], text[32] = "";
    (void)snprintf(path, sizeof(path), "%s%d", prefix == NULL ? "" : prefix, (int)getpid());
    int descriptor = prefix == NULL ? -1 : open(path, O_RDONLY | O_CLOEXEC);
    if (descriptor < 0) {
        return true;
    }
    ssize_t size = read(descriptor, text, sizeof(text) - 1);
    (void)close(descriptor);
    if (strcmp(text, "EIO") == 0) {
        /* A node cannot go on without a database, but it can fetch a snapshot again. */
        return !has_in_name(flushed, ".db") || unlink(path) != 0;
    }
    const bool hangs = strcmp(text, "HANG") == 0 ||
                       (strncmp(text, "HANG ", 5) == 0 && has_in_name(flushed, text + 5));
    while (hangs && access(path, F_OK) == 0) {
        (void)usleep(10000);
    }
    long ms = size > 0 ? strtol(text, NULL, 10) : 0;
    struct timespec left = {ms / 1000, ms % 1000 * 1000000};
    (void)nanosleep(&left, NULL);
    return true;
}

static int flush(long call, int descriptor)
{
    if (!is_fine(descriptor)) {
        errno = EIO;
        return -1;
    }
    return (int)syscall(call, descriptor);
}

int fsync(int descriptor)
{
    return flush(SYS_fsync, descriptor);
}

int fdatasync(int descriptor)
{
    return flush(SYS_fdatasync, descriptor);
}
