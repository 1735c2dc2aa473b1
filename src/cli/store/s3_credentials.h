/* s3_credentials.h -- keeps a client's keys valid (private to the store).
 *
 * All clients of a process have the same environment, so they share the credentials of a role. One
 * thread renews them ten minutes before they expire, or after half of a shorter life. Meanwhile,
 * and if the renewal fails, all threads use the old credentials until those expire.
 */
#ifndef QUORUM_CLI_STORE_S3_CREDENTIALS_H
#define QUORUM_CLI_STORE_S3_CREDENTIALS_H

#include "cli/store/s3_http.h"

/* Sets client->keys for the next request. It contacts the source only if a renewal is due. */
MUST_CHECK enum store_outcome s3_credentials_update(struct s3_client *client);

/* Reports that S3 has refused client->keys, and returns whether s3_credentials_update may find
 * others. Unless they have expired, a role's credentials are replaced at most once a minute,
 * because a missing permission looks like a revoked session. */
bool s3_credentials_reject(struct s3_client *client, bool have_expired);

#endif
