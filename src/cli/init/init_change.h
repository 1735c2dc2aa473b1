/* init_change.h -- the actions of quorumctl init that change a password or the CA, or rebuild the
 * directory. docs/secrets.md explains their steps. */
#ifndef QUORUM_CLI_INIT_INIT_CHANGE_H
#define QUORUM_CLI_INIT_INIT_CHANGE_H

#include "cli/ctl_options.h"
#include "cli/init/init_secrets.h"

enum init_change_kind {
    INIT_NO_CHANGE,
    INIT_CHANGE_PASSWORD,
    INIT_FINISH_PASSWORD,
    INIT_CHANGE_CA,
    INIT_SWITCH_CA,
    INIT_FINISH_CA,
    INIT_REBUILD
};

struct init_change {
    enum init_change_kind kind;
    const struct ctl_options *options;
    const char *directory;
    enum init_secret password; /* of the named user */
};

/* Reads the command line. Returns NULL, or what is wrong with it. */
const char *init_change_parse(const struct ctl_options *options, const char *directory,
                              struct init_change *out);

/* Changes the secrets, and certifies the machines. renews: all get a new certificate. Failures are
 * printed. */
MUST_CHECK bool init_change_run(const struct init_change *change, const struct init_plan *plan,
                                bool renews);

/* Append the steps that come before and after the installation of the folders. */
void init_change_put_first_steps(const struct init_change *change,
                                 const struct init_secrets *secrets, struct buf *out);
void init_change_put_last_steps(const struct init_change *change,
                                const struct init_secrets *secrets, struct buf *out);

#endif
