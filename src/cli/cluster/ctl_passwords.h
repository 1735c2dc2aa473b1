/* ctl_passwords.h -- gives users the passwords of a file, for quorumctl rotate and restore.
 *
 * The file has lines "USER PASSWORD [OLD-PASSWORD]" in the syntax of quorum.conf. Only passwords
 * change, so the users keep their permissions, and none is created.
 */
#ifndef QUORUM_CLI_CLUSTER_CTL_PASSWORDS_H
#define QUORUM_CLI_CLUSTER_CTL_PASSWORDS_H

#include "base/result.h"
#include "cli/ctl.h"

struct ctl_passwords {
    struct ctl_account *accounts;
    uint32_t count, capacity;
};

/* Failures are printed. The result must be released in any case. */
enum ctl_exit ctl_passwords_read(const char *path, struct ctl_passwords *out);
void ctl_passwords_release(struct ctl_passwords *passwords);

/* Changes the users in a state file that is being restored, and warns of those that it lacks. */
MUST_CHECK enum result ctl_passwords_store(const struct ctl_passwords *passwords, const char *path);

/* Changes one user of a running cluster. Failures are printed. */
enum ctl_exit ctl_passwords_apply(const struct ctl_target *target, const char *path,
                                  const char *user);

#endif
