/* server_certificates.h -- reads the certificates of clients for tls-auth-clients-user.
 *
 * Nodes and clients often share a CA, and MIGRATE presents the node's certificate on behalf of any
 * user. A certificate that is valid for a node must therefore never log in.
 */
#ifndef QUORUM_SERVER_SERVER_CERTIFICATES_H
#define QUORUM_SERVER_SERVER_CERTIFICATES_H

#include "client/auth/certificate_login.h"

struct server;

struct certificate_reader server_certificates_reader(struct server *server);

#endif
