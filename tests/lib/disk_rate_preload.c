/* disk_rate_preload.c -- loaded before libc into a server: limits the rate of its writes to files.
 *
 * All threads of the process share the megabytes a second that DISK_RATE specifies.
 */
#include <stdatomic.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

/* A writer may be this far ahead of the disk, so that oversleeping does not lower the rate. */
enum { AHEAD_US = 2000 };

static void occupy_disk(int descriptor, size_t size)
{
    static _Atomic int64_t busy_until_us;
    const char *rate = getenv("DISK_RATE");
    struct stat status;
    struct timespec now;
    if (rate == NULL || fstat(descriptor, &status) != 0 || !S_ISREG(status.st_mode)) {
        return;
    }
    (void)clock_gettime(CLOCK_MONOTONIC, &now);
    const int64_t now_us = now.tv_sec * 1000000 + now.tv_nsec / 1000;
    int64_t begin_us = busy_until_us;
    int64_t end_us;
    do {
        end_us = (begin_us > now_us ? begin_us : now_us) + (int64_t)size / strtol(rate, NULL, 10);
    } while (!atomic_compare_exchange_weak(&busy_until_us, &begin_us, end_us));
    if (end_us > now_us + AHEAD_US) {
        (void)usleep((useconds_t)(end_us - now_us - AHEAD_US / 2));
    }
}

ssize_t write(int descriptor, const void *bytes, size_t size)
{
    occupy_disk(descriptor, size);
    return syscall(SYS_write, descriptor, bytes, size);
}

ssize_t pwrite(int descriptor, const void *bytes, size_t size, off_t offset)
{
    occupy_disk(descriptor, size);
    return syscall(SYS_pwrite64, descriptor, bytes, size, offset);
}

ssize_t pwrite64(int descriptor, const void *bytes, size_t size, off64_t offset)
    __attribute__((alias("pwrite")));
