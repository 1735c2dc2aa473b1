/* ctl_scratch.c -- see ctl_scratch.h. */
#include "cli/ctl_scratch.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { SIGNALS = 3, NAME_BYTES = 64 };

static const int ending[SIGNALS] = {SIGINT, SIGTERM, SIGHUP};

static struct {
    char path[PATH_MAX - NAME_BYTES];
    bool exists;
    void (*on_removal)(void);
    struct sigaction before[SIGNALS];
} scratch;

static void remove_entry(int directory, const char *name)
{
    int inner = openat(directory, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (inner >= 0) {
        ctl_scratch_remove_in(inner, "");
        (void)close(inner);
    }
    (void)unlinkat(directory, name, inner >= 0 ? AT_REMOVEDIR : 0);
}

/* opendir allocates memory, which a signal handler must not do. */
void ctl_scratch_remove_in(int directory, const char *prefix)
{
    _Alignas(struct dirent64) char entries[4096];
    ssize_t size;
    (void)lseek(directory, 0, SEEK_SET);
    while ((size = getdents64(directory, entries, sizeof(entries))) > 0) {
        for (ssize_t at = 0; at < size;) {
            const struct dirent64 *entry = (const void *)(entries + at);
            const char *name = entry->d_name;
            if (strncmp(name, prefix, strlen(prefix)) == 0 && strcmp(name, ".") != 0 &&
                strcmp(name, "..") != 0) {
                remove_entry(directory, name);
            }
            at += entry->d_reclen;
        }
    }
}

void ctl_scratch_remove(void)
{
    remove_entry(AT_FDCWD, scratch.path);
    scratch.exists = false;
    if (scratch.on_removal != NULL) {
        scratch.on_removal();
    }
    for (int i = 0; i < SIGNALS; i++) {
        (void)sigaction(ending[i], &scratch.before[i], NULL);
    }
}

bool ctl_scratch_exists(void)
{
    return scratch.exists;
}

static void on_signal(int number)
{
    ctl_scratch_remove();
    (void)raise(number);
}

bool ctl_scratch_create(const char *parent, void (*on_removal)(void))
{
    const char *variable = getenv("TMPDIR");
    const char *temporary = variable == NULL || variable[0] == '\0' ? "/tmp" : variable;
    const char *place = parent == NULL ? temporary : parent;
    int size =
        snprintf(scratch.path, sizeof(scratch.path), "%s/" CTL_SCRATCH_PREFIX "XXXXXX", place);
    errno = ENAMETOOLONG;
    if (size < 0 || (size_t)size >= sizeof(scratch.path) || mkdtemp(scratch.path) == NULL) {
        (void)fprintf(stderr, "quorumctl: cannot create temporary files in %s: %s; %s\n", place,
                      strerror(errno),
                      parent == NULL ? "set TMPDIR to use another directory"
                                     : "choose a writable directory");
        return false;
    }
    scratch.exists = true;
    scratch.on_removal = on_removal;
    struct sigaction action = {.sa_handler = on_signal};
    (void)sigfillset(&action.sa_mask);
    for (int i = 0; i < SIGNALS; i++) {
        (void)sigaction(ending[i], NULL, &scratch.before[i]);
        if (scratch.before[i].sa_handler != SIG_IGN) { /* as under nohup */
            (void)sigaction(ending[i], &action, NULL);
        }
    }
    return true;
}

const char *ctl_scratch_path(const char *name, char out[PATH_MAX])
{
    (void)snprintf(out, PATH_MAX, "%s/%.*s", scratch.path, NAME_BYTES - 1, name);
    return out;
}
