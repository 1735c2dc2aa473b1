/* access_rules.h -- what a node, or a set of nodes, demands of clients by its own options. */
#ifndef QUORUM_BASE_ACCESS_RULES_H
#define QUORUM_BASE_ACCESS_RULES_H

#include <stdbool.h>
#include <string.h>

/* SHA-256 in hexadecimal digits, a NUL, and padding to a multiple of 8. */
enum { ACCESS_HASH_DIGITS = 64, ACCESS_HASH_BYTES = 72 };

struct access_rules {
    bool has_password; /* requirepass */
    /* Of that password, or of one of them. Empty if only earlier versions have reported one. */
    char password_hash[ACCESS_HASH_BYTES];
    bool needs_certificate; /* every port for data demands a client certificate */
};

static inline bool access_rules_equal(const struct access_rules *a, const struct access_rules *b)
{
    return a->has_password == b->has_password && a->needs_certificate == b->needs_certificate &&
           strcmp(a->password_hash, b->password_hash) == 0;
}

#endif
