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
#include <sys/prctl.h>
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

enum { PATH_BYTES = 1024, TEXT_BYTES = 32 };

static bool read_fault(char path[PATH_BYTES], char text[TEXT_BYTES])
{
    const char *prefix = getenv("DISK_FAULTS");
    (void)snprintf(path, PATH_BYTES, "%s%d", prefix == NULL ? "" : prefix, (int)getpid());
    const int descriptor = prefix == NULL ? -1 : open(path, O_RDONLY | O_CLOEXEC);
    if (descriptor < 0) {
        return false;
    }
    const ssize_t size = read(descriptor, text, TEXT_BYTES - 1);
    (void)close(descriptor);
    text[size > 0 ? size : 0] = '\0';
    return true;
}

static void sleep_ms(long ms)
{
    const struct timespec time = {ms / 1000, ms % 1000 * 1000000};
    if (ms > 0) {
        (void)nanosleep(&time, NULL);
    }
}

/* Takes its time; false when it is to fail. Of several threads only one takes the file away. */
static bool is_fine(int flushed)
{
    char path[PATH_BYTES], text[TEXT_BYTES];
    if (!read_fault(path, text)) {
        return true;
    }
    if (strcmp(text, "EIO") == 0) {
        /* A node cannot go on without a database, but it can fetch a snapshot again. */
        return !has_in_name(flushed, ".db") || unlink(path) != 0;
    }
    const bool hangs = strcmp(text, "HANG") == 0 ||
                       (strncmp(text, "HANG ", 5) == 0 && has_in_name(flushed, text + 5));
    while (hangs && access(path, F_OK) == 0) {
        (void)usleep(10000);
    }
    sleep_ms(strtol(text, NULL, 10));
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

/* "READS 10" delays each read of the threads for cold values by 10 ms, and "READS HANG" stops it.
 */
static void delay_cold_read(void)
{
    char name[16] = "", path[PATH_BYTES], text[TEXT_BYTES];
    if (prctl(PR_GET_NAME, name) != 0 || strcmp(name, "state-read") != 0 ||
        !read_fault(path, text) || strncmp(text, "READS ", 6) != 0) {
        return;
    }
    while (strcmp(text + 6, "HANG") == 0 && access(path, F_OK) == 0) {
        (void)usleep(10000);
    }
    sleep_ms(strtol(text + 6, NULL, 10));
}

ssize_t pread(int descriptor, void *bytes, size_t size, off_t offset)
{
    delay_cold_read();
    return syscall(SYS_pread64, descriptor, bytes, size, offset);
}
