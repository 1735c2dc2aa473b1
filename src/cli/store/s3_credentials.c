/* s3_credentials.c -- see s3_credentials.h. Times are Unix times, as expiries are. */
#include "cli/store/s3_credentials.h"

#include <math.h>
#include <pthread.h>
#include <unistd.h>

#include "cli/ctl_clock.h"
#include "cli/store/s3_role.h"

enum {
    RENEWAL_MARGIN_MS = 10 * 60 * 1000,
    RETRY_MS = 30 * 1000,
    REJECTION_PAUSE_MS = 60 * 1000,
    WAIT_MS = 5,
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;

static struct {
    struct s3_keys keys;
    double renewal_ms; /* when to fetch again */
    double end_ms;     /* when the keys become useless; 0: there are none */
    double rejected_ms;
    bool is_fetching;
    /* Threads that have waited for a fetch share its failure, instead of repeating it in turn. */
    uint64_t failures;
    enum store_outcome failure;
    struct store_status failure_status;
} shared;

static bool has_fixed_keys(const struct s3_client *client)
{
    return client->profile.source.steps[0].kind == S3_FROM_KEYS;
}

static void adopt(const struct s3_keys *keys, double now_ms)
{
    (void)s3_keys_assign(&shared.keys, keys);
    shared.end_ms = keys->expiry_ms == 0 ? INFINITY : (double)keys->expiry_ms;
    /* Our clock may be ahead, and EC2 extends expired keys during its outages. S3 decides. */
    if (shared.end_ms <= now_ms) {
        shared.end_ms = now_ms + RETRY_MS;
    }
    shared.renewal_ms = shared.end_ms - fmin(RENEWAL_MARGIN_MS, (shared.end_ms - now_ms) / 2);
}

/* Releases the lock during the fetch. */
static enum store_outcome renew(struct s3_client *client)
{
    struct s3_keys keys = {0};
    bool is_first = shared.keys.parts[S3_KEY_ID] == NULL && shared.failures == 0;
    shared.is_fetching = true;
    (void)pthread_mutex_unlock(&lock);
    if (!is_first) {
        s3_profile_refresh(&client->profile);
    }
    enum store_outcome outcome = s3_role_fetch(client, &keys);
    (void)pthread_mutex_lock(&lock);
    shared.is_fetching = false;
    double now_ms = ctl_clock_ms(CLOCK_REALTIME);
    if (outcome == STORE_OK) {
        adopt(&keys, now_ms);
    } else if (outcome != STORE_STOPPED) {
        shared.failures++;
        shared.failure = outcome;
        shared.failure_status = *client->status;
        shared.renewal_ms = now_ms + fmin(RETRY_MS, (shared.end_ms - now_ms) / 2);
        outcome = now_ms < shared.end_ms ? STORE_OK : outcome;
    }
    s3_keys_clear(&keys);
    return outcome;
}

/* The caller holds the lock. */
static enum store_outcome await_keys(struct s3_client *client)
{
    for (uint64_t failures = shared.failures;;) {
        double now_ms = ctl_clock_ms(CLOCK_REALTIME);
        bool skips_renewal = shared.is_fetching && !client->are_keys_rejected;
        if (now_ms < shared.end_ms && (now_ms < shared.renewal_ms || skips_renewal)) {
            return STORE_OK;
        }
        if (shared.failures != failures) {
            memcpy(client->status->error, shared.failure_status.error, STORE_ERROR_BYTES);
            return shared.failure;
        }
        if (!shared.is_fetching) {
            return renew(client);
        }
        (void)pthread_mutex_unlock(&lock);
        (void)usleep(WAIT_MS * 1000);
        bool is_stopping = store_is_stopping(client->status);
        (void)pthread_mutex_lock(&lock);
        if (is_stopping) {
            return STORE_STOPPED;
        }
    }
}

enum store_outcome s3_credentials_update(struct s3_client *client)
{
    if (has_fixed_keys(client)) {
        (void)s3_keys_assign(&client->keys, &client->profile.source.keys);
        return STORE_OK;
    }
    (void)pthread_mutex_lock(&lock);
    enum store_outcome outcome = await_keys(client);
    client->are_keys_rejected = false;
    if (outcome == STORE_OK) {
        (void)s3_keys_assign(&client->keys, &shared.keys);
    }
    (void)pthread_mutex_unlock(&lock);
    return outcome;
}

bool s3_credentials_reject(struct s3_client *client, bool have_expired)
{
    if (has_fixed_keys(client)) {
        s3_profile_refresh(&client->profile);
        return !s3_keys_equal(&client->keys, &client->profile.source.keys);
    }
    double now_ms = ctl_clock_ms(CLOCK_REALTIME);
    (void)pthread_mutex_lock(&lock);
    bool are_current = s3_keys_equal(&client->keys, &shared.keys);
    if (are_current && have_expired) {
        shared.end_ms = 0;
    } else if (are_current && fabs(now_ms - shared.rejected_ms) >= REJECTION_PAUSE_MS) {
        /* The keys may still serve other requests, so they stay if the renewal fails. */
        shared.rejected_ms = now_ms;
        shared.renewal_ms = 0;
    }
    bool may_change = !are_current || now_ms >= fmin(shared.renewal_ms, shared.end_ms);
    (void)pthread_mutex_unlock(&lock);
    client->are_keys_rejected = may_change;
    return may_change;
}
