/* s3_retry.h -- when to repeat a failed request: exponential backoff with jitter (private to the
 * store). Source: "AWS SDKs and Tools Reference Guide", "Retry behavior".
 */
#ifndef QUORUM_CLI_STORE_S3_RETRY_H
#define QUORUM_CLI_STORE_S3_RETRY_H

#include "cli/store/store_backend.h"

/* Zeroed memory is the state before the first failure. */
struct s3_retry {
    int count;
    double first_failure_ms;
};

/* Returns the pause after a failure at now_ms, or a negative number if the request must fail.
 * Retries last about three seconds, or two minutes with patience. The seed picks the jitter. */
double s3_retry_plan(struct s3_retry *retry, double now_ms, bool is_patient, uint64_t seed);

/* Plans the pause, and waits. STORE_OK: try again. STORE_UNAVAILABLE: there are no retries left. */
MUST_CHECK enum store_outcome s3_retry_wait(struct s3_retry *retry,
                                            const struct store_status *status, bool is_patient);

#endif
