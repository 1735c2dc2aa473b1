/* data_owner.c -- see data_owner.h. */
#include "cli/data/data_owner.h"

#include <errno.h>
#include <libgen.h>
#include <limits.h>
#include <linux/capability.h>
#include <pwd.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

/* A new directory gets the owner of its parent only if that is the user of the systemd service.
 * Anywhere else, root may be about to run the node itself. */
static bool find_owner(const char *directory, struct stat *owner)
{
    if (stat(directory, owner) == 0) {
        return true;
    }
    const struct passwd *service =
        access("/run/systemd/system", F_OK) == 0 ? getpwnam("quorum") : NULL;
    char path[PATH_MAX];
    (void)snprintf(path, sizeof(path), "%s", directory);
    char *parent = dirname(path);
    while (access(parent, F_OK) != 0 && strlen(parent) > 1) {
        parent = dirname(parent);
    }
    return service != NULL && stat(parent, owner) == 0 && owner->st_uid == service->pw_uid;
}

/* seteuid clears the effective capabilities. A container usually has only the wider of the two that
 * allow reading. */
static bool regain_reading(void)
{
    struct __user_cap_header_struct header = {.version = _LINUX_CAPABILITY_VERSION_3};
    struct __user_cap_data_struct sets[_LINUX_CAPABILITY_U32S_3] = {{0}};
    if (syscall(SYS_capget, &header, sets) != 0) {
        return false;
    }
    const uint32_t reading = sets[0].permitted & (1U << CAP_DAC_READ_SEARCH);
    sets[0].effective = reading != 0 ? reading : sets[0].permitted & (1U << CAP_DAC_OVERRIDE);
    return syscall(SYS_capset, &header, sets) == 0;
}

enum ctl_exit data_owner_run(const char *directory,
                             enum ctl_exit (*run)(const struct ctl_options *options),
                             const struct ctl_options *options)
{
    struct stat owner;
    const gid_t group = getegid();
    if (geteuid() != 0 || !find_owner(directory, &owner) || owner.st_uid == 0) {
        return run(options);
    }
    if (setegid(owner.st_gid) != 0 || seteuid(owner.st_uid) != 0 || !regain_reading()) {
        (void)fprintf(stderr,
                      "quorumctl: cannot act as user %u, who owns %s: %s; run the command as that "
                      "user\n",
                      (unsigned)owner.st_uid, directory, strerror(errno));
        return CTL_FAILED;
    }
    const enum ctl_exit answer = run(options);
    return seteuid(0) == 0 && setegid(group) == 0 ? answer : CTL_FAILED;
}
