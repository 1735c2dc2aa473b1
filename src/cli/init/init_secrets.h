/* init_secrets.h -- the keys, certificates and passwords of a deployment. No secret is replaced. */
#ifndef QUORUM_CLI_INIT_INIT_SECRETS_H
#define QUORUM_CLI_INIT_INIT_SECRETS_H

#include "cli/init/init_plan.h"

enum init_secret {
    INIT_CLUSTER_SECRET,
    INIT_ADMIN_PASSWORD,
    INIT_APP_PASSWORD,
    INIT_ARCHIVER_PASSWORD,
    INIT_MONITOR_PASSWORD,
    INIT_ARCHIVE_KEY,
    INIT_SECRETS
};

enum { INIT_CERTIFICATE_DAYS = 730 };

/* Zeroed, it is empty. */
struct init_secrets {
    struct buf texts[INIT_SECRETS]; /* without a line end */
    struct buf ca_certificate;
    struct buf aws; /* lines NAME="VALUE"; empty: the machines need a role */
};

/* Reads them. is_new: the missing ones are created first; otherwise a missing one is an error. For
 * an archive in S3, the first settings that the environment has are kept. Failures are printed. */
MUST_CHECK bool init_secrets_load(const char *directory, const struct init_plan *plan, bool is_new,
                                  struct init_secrets *out);

/* Creates a machine's key and certificate where they are missing. renews: it replaces the
 * certificate. aliases are further hosts, separated by commas; the former ones stay too. */
MUST_CHECK bool init_secrets_certify(const char *directory, const struct init_secrets *secrets,
                                     const struct init_machine *machine, const char *aliases,
                                     bool renews);

void init_secrets_deinit(struct init_secrets *secrets);

#endif
