/* s3_retry.c -- see s3_retry.h. */
#include "cli/store/s3_retry.h"

#include <math.h>
#include <unistd.h>

#include "base/hash.h"
#include "cli/ctl_clock.h"
#include "cli/ctl_interrupt.h"

enum {
    FIRST_PAUSE_MS = 50,
    PAUSE_MS_MAX = 10000,
    /* These pauses add up to between 1.6 and 3.2 s. */
    BRIEF_RETRIES = 6,
    /* A failure this long after the first one is final. */
    BRIEF_MS = 10000,
    PATIENT_MS = 120000,
    STOP_CHECK_MS = 20,
};

double s3_retry_plan(struct s3_retry *retry, double now_ms, bool is_patient, uint64_t seed)
{
    if (retry->count == 0) {
        retry->first_failure_ms = now_ms;
    }
    if (now_ms - retry->first_failure_ms > (is_patient ? PATIENT_MS : BRIEF_MS) ||
        (!is_patient && retry->count >= BRIEF_RETRIES)) {
        return -1;
    }
    uint64_t half_ms = (uint64_t)fmin(ldexp(FIRST_PAUSE_MS, retry->count++), PAUSE_MS_MAX) / 2;
    return (double)(half_ms + seed % half_ms);
}

enum store_outcome s3_retry_wait(struct s3_retry *retry, const struct store_status *status,
                                 bool is_patient)
{
    double start_ms = ctl_clock_ms(CLOCK_MONOTONIC);
    double pause_ms = s3_retry_plan(retry, start_ms, is_patient,
                                    hash_mix((uint64_t)getpid(), (uint64_t)(start_ms * 1e6)));
    if (pause_ms < 0) {
        return STORE_UNAVAILABLE;
    }
    while (ctl_clock_ms(CLOCK_MONOTONIC) < start_ms + pause_ms) {
        /* A command that catches SIGINT may have opened the store without is_stopping. */
        if (store_is_stopping(status) || ctl_is_interrupted()) {
            return STORE_STOPPED;
        }
        (void)usleep(STOP_CHECK_MS * 1000);
    }
    return STORE_OK;
}
