/* address_limit.h -- whether the process's limit on addresses (ulimit -v) suffices for any script.
 */
#ifndef QUORUM_SERVER_ADDRESS_LIMIT_H
#define QUORUM_SERVER_ADDRESS_LIMIT_H

#include <stdbool.h>

bool address_limit_is_low(void);

/* Logs a warning if it is low. */
void address_limit_check(void);

#endif
