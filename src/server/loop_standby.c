/* loop_standby.c -- see loop_standby.h. */
#include "server/loop_standby.h"

#include <pthread.h>
#include <stdint.h>
#include <string.h>
#include <unistd.h>

#include "base/logger.h"
#include "base/mem.h"
#include "base/mem_reclaim.h"

enum { LOOK_EVERY_US = 10000, STACK_BYTES = 2 * 1024 * 1024 };

struct loop_standby {
    struct loop_standby_calls calls;
    pthread_t thread;
    pthread_mutex_t mutex; /* guards what follows */
    pthread_cond_t changed;
    uint64_t releases;
    bool is_released;
    bool is_asleep; /* until the next release, so that an idle node uses no CPU */
    bool has_loop;
    bool is_closing;
};

static void take_over(struct loop_standby *standby)
{
    standby->has_loop = true;
    for (bool is_running = true; standby->is_released;) {
        (void)pthread_mutex_unlock(&standby->mutex);
        if (is_running) {
            is_running = standby->calls.iterate(standby->calls.context);
        } else {
            (void)usleep(LOOK_EVERY_US);
        }
        (void)pthread_mutex_lock(&standby->mutex);
    }
    standby->has_loop = false;
    (void)pthread_cond_signal(&standby->changed);
}

static void *watch(void *context)
{
    struct loop_standby *standby = context;
    uint64_t seen = 0;
    (void)pthread_setname_np(pthread_self(), "loop-standby");
    mem_reclaim_in_this_thread(true); /* it allocates only while it has the loop */
    (void)pthread_mutex_lock(&standby->mutex);
    while (!standby->is_closing) {
        if (standby->releases != seen) {
            seen = standby->releases;
            (void)pthread_mutex_unlock(&standby->mutex);
            (void)usleep(LOOK_EVERY_US);
            (void)pthread_mutex_lock(&standby->mutex);
        } else if (standby->is_released) {
            take_over(standby);
        } else {
            standby->is_asleep = true;
            (void)pthread_cond_wait(&standby->changed, &standby->mutex);
            standby->is_asleep = false;
        }
    }
    (void)pthread_mutex_unlock(&standby->mutex);
    return NULL;
}

struct loop_standby *loop_standby_open(const struct loop_standby_calls *calls)
{
    struct loop_standby *standby = mem_alloc(sizeof(*standby));
    *standby = (struct loop_standby){
        .calls = *calls, .mutex = PTHREAD_MUTEX_INITIALIZER, .changed = PTHREAD_COND_INITIALIZER};
    pthread_attr_t attributes;
    (void)pthread_attr_init(&attributes);
    (void)pthread_attr_setstacksize(&attributes, STACK_BYTES);
    int error = pthread_create(&standby->thread, &attributes, watch, standby);
    (void)pthread_attr_destroy(&attributes);
    if (error != 0) {
        logger_log(LOGGER_WARNING,
                   "cannot start a thread: %s. Small writes are slower until you raise the limit "
                   "on processes, and restart this node",
                   strerror(error));
        mem_free(standby);
        return NULL;
    }
    return standby;
}

void loop_standby_close(struct loop_standby *standby)
{
    if (standby == NULL) {
        return;
    }
    (void)pthread_mutex_lock(&standby->mutex);
    standby->is_closing = true;
    (void)pthread_cond_signal(&standby->changed);
    (void)pthread_mutex_unlock(&standby->mutex);
    (void)pthread_join(standby->thread, NULL);
    mem_free(standby);
}

void loop_standby_release(struct loop_standby *standby)
{
    mem_reclaim_in_this_thread(false);
    (void)pthread_mutex_lock(&standby->mutex);
    standby->releases++;
    standby->is_released = true;
    bool is_asleep = standby->is_asleep;
    (void)pthread_mutex_unlock(&standby->mutex);
    if (is_asleep) {
        (void)pthread_cond_signal(&standby->changed);
    }
}

bool loop_standby_reclaim(struct loop_standby *standby)
{
    (void)pthread_mutex_lock(&standby->mutex);
    bool was_taken = standby->has_loop;
    standby->is_released = false;
    if (was_taken) {
        standby->calls.interrupt(standby->calls.context);
    }
    while (standby->has_loop) {
        (void)pthread_cond_wait(&standby->changed, &standby->mutex);
    }
    (void)pthread_mutex_unlock(&standby->mutex);
    mem_reclaim_in_this_thread(true);
    return was_taken;
}
