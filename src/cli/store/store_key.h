/* store_key.h -- the file of --encryption-key (private to the store).
 *
 * It holds 32 bytes: raw, in hexadecimal or in base64. All three forms give the same key.
 */
#ifndef QUORUM_CLI_STORE_STORE_KEY_H
#define QUORUM_CLI_STORE_STORE_KEY_H

#include "cli/store/store_backend.h"

enum { STORE_KEY_BYTES = 32 };

struct store_key {
    uint8_t bytes[STORE_KEY_BYTES];
};

/* A pipe can be read only once, so the process remembers its key for further handles. */
MUST_CHECK enum store_outcome store_key_read(struct store_status *status, const char *path,
                                             struct store_key *key);

#endif
