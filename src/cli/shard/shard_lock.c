/* shard_lock.c -- see shard_lock.h. */
#include "cli/shard/shard_lock.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cli/ctl_clock.h"
#include "cli/ctl_interrupt.h"
#include "cli/ctl_text.h"
#include "cli/shard/shard_complain.h"

enum { HOST_BYTES = 48, RENEW_EVERY_MS = SHARD_LOCK_LEASE_MS / 4 };

#define PROCESS_MARK ", process "

/* Writes " on HOST since ". */
static void describe_host(char *out, size_t out_bytes)
{
    char host[HOST_BYTES] = "";
    (void)gethostname(host, sizeof(host) - 1);
    (void)snprintf(out, out_bytes, " on %s since ", host);
}

static void name_holder(struct shard_lock *lock, const char *command)
{
    char host[2 * HOST_BYTES];
    struct buf name = {0};
    describe_host(host, sizeof(host));
    buf_append_format(&name, "quorumctl %s" PROCESS_MARK "%ld%s", command, (long)getpid(), host);
    ctl_text_time(&name, (int64_t)ctl_clock_ms(CLOCK_REALTIME));
    (void)snprintf(lock->holder, sizeof(lock->holder), "%.*s", (int)buf_size(&name),
                   (const char *)buf_slice(&name).bytes);
    buf_deinit(&name);
}

/* In a restarted container, this process has the ID of the killed one. */
static bool names_dead_process(const char *refusal)
{
    char host[2 * HOST_BYTES];
    char *rest = NULL;
    const char *mark = strstr(refusal, PROCESS_MARK);
    long process = mark == NULL ? 0 : strtol(mark + strlen(PROCESS_MARK), &rest, 10);
    describe_host(host, sizeof(host));
    return process > 0 && strncmp(rest, host, strlen(host)) == 0 &&
           (process == getpid() || (kill((pid_t)process, 0) != 0 && errno == ESRCH));
}

static enum link_result set_lease(const struct shard_lock *lock, uint32_t lease_ms)
{
    return ctl_link_request(lock->link, "REBALANCE-LOCK", lock->holder, lease_ms, NULL);
}

/* The reply to a renewal brings the node's view up to date, so each new connection needs one. */
bool shard_lock_is_due(const struct shard_lock *lock)
{
    return lock->holder[0] != '\0' &&
           (lock->link->context == NULL || lock->connection != lock->link->connections ||
            ctl_clock_ms(CLOCK_MONOTONIC) >= lock->renew_ms);
}

enum link_result shard_lock_refresh(struct shard_lock *lock)
{
    if (shard_lock_is_due(lock)) {
        const double now_ms = ctl_clock_ms(CLOCK_MONOTONIC);
        const enum link_result result = set_lease(lock, lock->lease_ms);
        if (result != LINK_OK) {
            return result;
        }
        lock->renew_ms = now_ms + RENEW_EVERY_MS;
        lock->connection = lock->link->connections;
    }
    return ctl_link_refresh(lock->link);
}

static void explain_refusal(const char *error, enum link_result result)
{
    const bool is_import =
        strstr(error, "(quorumctl import") != NULL || strstr(error, "(import-") != NULL;
    if (result == LINK_BUSY) {
        (void)shard_complain("cannot take the rebalance lock: %s. If it was killed, its lock "
                             "expires within %d seconds",
                             error,
                             (is_import ? SHARD_LOCK_IMPORT_LEASE_MS : SHARD_LOCK_LEASE_MS) / 1000);
    } else {
        (void)shard_complain("cannot take the rebalance lock: %s", error);
    }
}

bool shard_lock_take(struct shard_lock *lock, const char *command, bool waits_for_lease)
{
    const double begun_ms = ctl_clock_ms(CLOCK_MONOTONIC);
    const char *error = lock->link->error;
    bool has_said = false;
    name_holder(lock, command);
    for (enum link_result result; (result = shard_lock_refresh(lock)) != LINK_OK;) {
        const bool is_busy = result == LINK_BUSY;
        const double patience_ms = result == LINK_RETRY || (is_busy && names_dead_process(error))
                                       ? CTL_LINK_PATIENCE_MS
                                   : is_busy && waits_for_lease ? 2 * SHARD_LOCK_LEASE_MS
                                                                : 0;
        if (!ctl_link_may_retry(begun_ms, patience_ms)) {
            explain_refusal(error, result);
            if (result != LINK_RETRY) {
                lock->holder[0] = '\0';
            }
            return false;
        }
        if (!has_said) {
            (void)shard_complain("waiting for the rebalance lock: %s",
                                 is_busy ? "that of an earlier run has not expired yet" : error);
            has_said = true;
        }
        /* Each attempt is an entry in every shard's log. */
        for (int i = 0; i < 4 && !ctl_is_interrupted(); i++) {
            ctl_link_pause();
        }
    }
    return true;
}

void shard_lock_release(struct shard_lock *lock)
{
    if (lock->holder[0] != '\0' && set_lease(lock, 0) == LINK_RETRY) {
        (void)set_lease(lock, 0);
    }
    lock->holder[0] = '\0';
}
