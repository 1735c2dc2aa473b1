/* loop.c -- the base, the clocks, and the begin and end of a turn. */
#include "net/loop.h"

#include <time.h>

#include "base/assert.h"
#include "net/transport.h"

static int64_t clock_us(clockid_t clock)
{
    struct timespec now;
    int failed = clock_gettime(clock, &now);
    ASSERT(failed == 0);
    return (int64_t)now.tv_sec * 1000000 + now.tv_nsec / 1000;
}

struct event_base *loop_new_base(void)
{
    struct event_config *config = event_config_new();
    if (config == NULL) {
        return NULL;
    }
    (void)event_config_set_flag(config, EVENT_BASE_FLAG_EPOLL_USE_CHANGELIST);
    struct event_base *base = event_base_new_with_config(config);
    event_config_free(config);
    return base;
}

bool loop_open(struct loop *loop)
{
    loop->base = loop_new_base();
    loop->transport = loop->base == NULL ? NULL : transport_create(loop);
    return loop->base != NULL;
}

void loop_close(struct loop *loop)
{
    transport_destroy(loop->transport);
    if (loop->base != NULL) {
        event_base_free(loop->base);
    }
    loop->transport = NULL;
    loop->base = NULL;
}

void loop_wake(struct loop *loop)
{
    if (loop->is_awake) {
        return;
    }
    loop->is_awake = true;
    loop->woken_us = loop_monotonic_us();
    loop->now_ms = loop->woken_us / 1000;
    loop->wall_ms = loop_wall_us() / 1000;
    turn_share_begin(&loop->share);
    turn_share_begin(&loop->shakes);
    if (loop->replica != NULL) {
        replica_begin_turn(loop->replica, loop->now_ms, loop->wall_ms);
    }
}

void loop_sleep(struct loop *loop)
{
    loop->is_awake = false;
}

uint64_t loop_free_bytes(const struct loop *loop)
{
    return loop->measure_free_bytes == NULL ? UINT64_MAX : loop->measure_free_bytes();
}

/* Whether this thread has read the clock in the last few microseconds. Two clock readings take an
 * eighth of the time of a GET, and RDTSC is much cheaper. A counter that jumps only causes another
 * reading. After false, the caller must read the clock. */
static bool is_reading_fresh(void)
{
#if defined(__x86_64__)
    enum { FRESH_CYCLES = 4096 };
    static _Thread_local uint64_t read_at;
    const uint64_t cycles = __builtin_ia32_rdtsc();
    if (cycles - read_at < FRESH_CYCLES) {
        return true;
    }
    read_at = cycles;
#endif
    return false;
}

uint64_t loop_monotonic_us(void)
{
    static _Thread_local uint64_t now_us;
    /* Unlike CLOCK_MONOTONIC it does not stand still while the machine sleeps and the others elect
     * another leader (raft/lease.c). */
    now_us = is_reading_fresh() ? now_us : (uint64_t)clock_us(CLOCK_BOOTTIME);
    return now_us;
}

int64_t loop_wall_us(void)
{
    return clock_us(CLOCK_REALTIME);
}
