/* applying_file.c -- see applying_file.h. */
#include "server/applying_file.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/logger.h"

enum { FILE_BYTES = 4096, FILE_MODE = 0600 };
_Static_assert(sizeof(struct applying_page) <= FILE_BYTES, "the page fits into the file");

static struct applying_page *mapped;

static void on_stop(int number)
{
    enum { SIGNAL_STATUS = 128 }; /* as a shell reports a signal */
    if (mapped != NULL) {
        mapped->offset = 0;
    }
    /* SA_NODEFER would not unblock the signal under ThreadSanitizer, which masks all signals. */
    sigset_t signals;
    (void)sigemptyset(&signals);
    (void)sigaddset(&signals, number);
    (void)pthread_sigmask(SIG_UNBLOCK, &signals, NULL);
    /* This ends the process at once. It returns only in a container's process 1, for which the
     * kernel drops signals that have no handler. */
    (void)raise(number);
    _exit(SIGNAL_STATUS + number);
}

static void excuse_signal(int number)
{
    struct sigaction action;
    if (sigaction(number, NULL, &action) == 0 && action.sa_handler == SIG_DFL) {
        action = (struct sigaction){.sa_handler = on_stop, .sa_flags = (int)SA_RESETHAND};
        (void)sigaction(number, &action, NULL);
    }
}

void applying_file_handle_stops(void)
{
    excuse_signal(SIGTERM);
    excuse_signal(SIGINT);
}

/* Returns 0 or an error number. The blocks are allocated first, because a store into a hole of a
 * full disk would end the process with SIGBUS. */
static int map(const char *path, bool is_new_log)
{
    int descriptor =
        open(path, O_RDWR | O_CREAT | O_CLOEXEC | (is_new_log ? O_TRUNC : 0), FILE_MODE);
    if (descriptor < 0) {
        return errno;
    }
    int error = posix_fallocate(descriptor, 0, FILE_BYTES);
    if (error == 0) {
        void *page = mmap(NULL, FILE_BYTES, PROT_READ | PROT_WRITE, MAP_SHARED, descriptor, 0);
        error = page == MAP_FAILED ? errno : 0;
        mapped = page == MAP_FAILED ? NULL : page;
    }
    (void)close(descriptor);
    return error;
}

struct applying_page *applying_file_map(const char *directory, bool is_new_log)
{
    char path[PATH_MAX];
    (void)snprintf(path, sizeof(path), "%s/applying", directory);
    int error = map(path, is_new_log);
    if (error != 0) {
        logger_log(LOGGER_WARNING,
                   "cannot map %s: %s. Until the next start, this node cannot quarantine a command "
                   "that crashes it",
                   path, strerror(error));
        return NULL;
    }
    return mapped;
}
