/* init_ca.h -- the certificate authority of a deployment, and its machines' certificates.
 *
 *     ca.crt               the trusted roots; an operator may append others
 *     ca-issuer.crt        the CA that signs, and its chain; missing: the first of ca.crt signs
 *     secrets/ca.key       its key; missing: a company's CA signs the files in requests/
 *     ca-next.crt          the CA that is trusted but does not sign yet, with secrets/ca-next.key
 *     ca-history.crt       the roots of all CAs that the deployment has chosen
 *
 * Each function prints its failure, and may then be called again.
 */
#ifndef QUORUM_CLI_INIT_INIT_CA_H
#define QUORUM_CLI_INIT_INIT_CA_H

#include "cli/init/init_plan.h"

#define INIT_CA_TRUSTED "ca.crt"
#define INIT_CA_ISSUER "ca-issuer.crt"
#define INIT_CA_NEXT "ca-next.crt"
#define INIT_CA_HISTORY "ca-history.crt"

/* Creates the first CA, unless there is one. */
MUST_CHECK bool init_ca_create(const char *directory);

/* Gives each machine a key and a certificate if it lacks a valid one. If renews is set, all
 * certificates are replaced. */
MUST_CHECK bool init_ca_certify(const char *directory, const struct init_plan *plan, bool renews);

/* Step 1 of a change also trusts the CA in these files. key_path may be NULL. If chain_path is
 * NULL too, a CA is created. */
MUST_CHECK bool init_ca_add(const char *directory, const struct init_plan *plan,
                            const char *chain_path, const char *key_path);

/* Step 2 gives all machines new keys, and certificates from that CA. */
MUST_CHECK bool init_ca_switch(const char *directory, const struct init_plan *plan);

/* Step 3 stops trusting the earlier CAs. */
MUST_CHECK bool init_ca_finish(const char *directory);

#endif
