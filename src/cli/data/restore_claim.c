/* restore_claim.c -- see restore_claim.h.
 *
 * offline_restore takes the directory's lock file itself, so the claim locks the directory instead.
 */
#include "cli/data/restore_claim.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

#include "cli/ctl_scratch.h"
#include "cli/data/ctl_data.h"
#include "storage/file/data_dir.h"

static int claimed = -1;

/* It is safe in a signal handler. The mark goes last. */
static void remove_unfinished(void)
{
    static const char *const prefixes[] = {CTL_SCRATCH_PREFIX, "restored", "raft.db", "state.db"};
    if (faccessat(claimed, DATA_DIR_RESTORING, F_OK, 0) != 0) {
        return;
    }
    for (size_t i = 0; i < sizeof(prefixes) / sizeof(prefixes[0]); i++) {
        ctl_scratch_remove_in(claimed, prefixes[i]);
    }
    (void)fsync(claimed);
    (void)unlinkat(claimed, DATA_DIR_RESTORING, 0);
}

static void unlock(void)
{
    (void)close(claimed);
    claimed = -1;
}

/* The caller holds the lock file, so no node and no other kind of restore is at work. */
static enum ctl_exit lock(const char *directory)
{
    claimed = open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (claimed < 0) {
        (void)fprintf(stderr, "quorumctl: cannot open %s: %s\n", directory, strerror(errno));
        return CTL_FAILED;
    }
    /* Some network file systems cannot lock a directory. */
    if (flock(claimed, LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK) {
        (void)fprintf(stderr, "quorumctl: another restore into %s is running; wait for it\n",
                      directory);
        unlock();
        return CTL_LOCKED;
    }
    return CTL_OK;
}

enum ctl_exit restore_claim_clean(const char *directory)
{
    struct data_dir_lock held;
    if (!data_dir_has_mark(directory, DATA_DIR_RESTORING)) {
        return CTL_OK;
    }
    enum ctl_exit answer = ctl_data_exit(data_dir_lock(directory, &held));
    if (answer != CTL_OK) {
        return answer;
    }
    answer = lock(directory);
    if (answer == CTL_OK) {
        remove_unfinished();
        unlock();
    }
    data_dir_unlock(&held);
    return answer;
}

enum ctl_exit restore_claim_take(const char *directory)
{
    struct data_dir_lock held;
    enum ctl_exit answer = ctl_data_exit(data_dir_lock(directory, &held));
    if (answer != CTL_OK) {
        return answer;
    }
    answer = lock(directory);
    /* The mark would allow the removal of data that has appeared since the caller looked. */
    if (answer == CTL_OK && (faccessat(claimed, "raft.db", F_OK, 0) == 0 ||
                             faccessat(claimed, "state.db", F_OK, 0) == 0)) {
        (void)fprintf(stderr, "quorumctl: %s is no longer empty; name a new directory\n",
                      directory);
        answer = CTL_FAILED;
    }
    if (answer == CTL_OK && (data_dir_set_mark(directory, DATA_DIR_RESTORING) != RESULT_OK ||
                             !ctl_scratch_create(directory, remove_unfinished))) {
        remove_unfinished();
        answer = CTL_FAILED;
    }
    if (answer != CTL_OK && claimed >= 0) {
        unlock();
    }
    data_dir_unlock(&held);
    return answer;
}

void restore_claim_release(void)
{
    ctl_scratch_remove();
    unlock();
}
