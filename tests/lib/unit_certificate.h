/* unit_certificate.h -- certificates, keys and their authorities for tests, as files in a temporary
 * directory. What cannot be made fails the test. */
#ifndef QUORUM_TESTS_LIB_UNIT_CERTIFICATE_H
#define QUORUM_TESTS_LIB_UNIT_CERTIFICATE_H

#include <stdbool.h>
#include <stddef.h>

enum { UNIT_PATH_BYTES = 128 };

/* Files are NAME.crt and NAME.key. */
struct unit_certificates {
    char directory[UNIT_PATH_BYTES / 2];
};

/* Makes the directory, and in it an authority, "ca", and "node", which is signed by it. */
void unit_certificates_begin(struct unit_certificates *certificates);
void unit_certificates_end(struct unit_certificates *certificates);

struct unit_certificate {
    const char *name;      /* of the files, and in it */
    const char *authority; /* who signs: an earlier name; NULL: it does so itself */
    int days;              /* it has left; below 0: it has ended */
    const char *password;  /* of the key; NULL: none */
    const char *dns_name;  /* a further name; NULL: none */
    bool is_authority;     /* although another one signs it */
    const char *twin;      /* an earlier name, whose subject and key it has; NULL: its own */
};
void unit_certificate_make(const struct unit_certificates *certificates,
                           const struct unit_certificate *certificate);

/* The path of a file in the directory. */
void unit_certificates_path(const struct unit_certificates *certificates, const char *file,
                            char out[UNIT_PATH_BYTES]);

#endif
