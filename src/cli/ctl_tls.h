/* ctl_tls.h -- TLS for quorumctl's connections, whose library speaks plain text only. */
#ifndef QUORUM_CLI_CTL_TLS_H
#define QUORUM_CLI_CTL_TLS_H

#include <stdbool.h>
#include <stddef.h>

/* As redis-cli has them. Strings are borrowed; NULL when not given. */
struct ctl_tls {
    const char *ca_file; /* neither file nor directory: the authorities of this machine */
    const char *ca_dir;
    const char *cert_file;
    const char *key_file;
    const char *key_pass;
    const char *server_name;
    bool is_insecure; /* the node's certificate is not checked */
    bool needs_name;  /* a certificate for another host is refused, whatever its CA */
};

/* Takes over a socket that is connected to host, makes the handshake, and returns a socket for
 * plain text in its place. A thread moves the bytes between the two. -1: see error.
 *
 * The certificate must name host or server_name if the system's trust store is used. With ca_file
 * or ca_dir, a mismatch is only a warning on standard error, unless needs_name is set. */
int ctl_tls_begin(int descriptor, const char *host, const struct ctl_tls *tls, char *error,
                  size_t error_bytes);

#endif
