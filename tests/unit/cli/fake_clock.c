/* fake_clock.c -- see fake_clock.h. */
#include "unit/cli/fake_clock.h"

#include <poll.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

enum { IDLE_MS_MAX = 500, SKIPPED_MS_MAX = 200000 };

static _Thread_local bool is_started;
static _Atomic int64_t elapsed_ms;
static int64_t skipped_ms;

void fake_clock_start(void)
{
    elapsed_ms = 0;
    skipped_ms = 0;
    is_started = true;
}

void fake_clock_stop(void)
{
    is_started = false;
}

void fake_clock_advance(int64_t ms)
{
    elapsed_ms += ms;
}

int64_t fake_clock_elapsed_ms(void)
{
    return elapsed_ms;
}

static struct timespec timespec_of(int64_t ms)
{
    return (struct timespec){.tv_sec = ms / 1000, .tv_nsec = ms % 1000 * 1000000};
}

int clock_gettime(clockid_t clock, struct timespec *now)
{
    if (!is_started && clock != CLOCK_MONOTONIC_COARSE) {
        return (int)syscall(SYS_clock_gettime, clock, now);
    }
    *now = timespec_of(is_started ? FAKE_CLOCK_START_MS + elapsed_ms : 0);
    return 0;
}

/* It has another name in C, because glibc declares the array of poll as write-only. */
int fake_clock_poll(struct pollfd *all, nfds_t count, int timeout_ms) __asm__("poll");

/* Skips sleeps, and the short waits for changes on a replication link. A wait for a reply is real,
 * and does not move the clock. */
int fake_clock_poll(struct pollfd *all, nfds_t count, int timeout_ms)
{
    struct timespec timeout = timespec_of(timeout_ms);
    bool is_sleep = count == 0 || all[0].fd < 0;
    bool is_idle = count == 1 && all[0].events == POLLIN && timeout_ms <= IDLE_MS_MAX;
    if (!is_started || timeout_ms <= 0 || !(is_sleep || is_idle)) {
        return ppoll(all, count, timeout_ms < 0 ? NULL : &timeout, NULL);
    }
    timeout = timespec_of(is_sleep ? 0 : 1);
    int ready = ppoll(all, count, &timeout, NULL);
    if (ready == 0) {
        elapsed_ms += timeout_ms;
        skipped_ms += timeout_ms;
    }
    if (skipped_ms > SKIPPED_MS_MAX) {
        abort(); /* the code under test would wait forever */
    }
    return ready;
}
