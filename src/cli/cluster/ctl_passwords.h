/* ctl_passwords.h -- quorumctl rotate passwords: gives users the passwords of a file.
 *
 * The file has lines "USER PASSWORD [OLD-PASSWORD]" in the syntax of quorum.conf. Only passwords
 * change, so the users keep their permissions, and none is created.
 */
#ifndef QUORUM_CLI_CLUSTER_CTL_PASSWORDS_H
#define QUORUM_CLI_CLUSTER_CTL_PASSWORDS_H

#include "cli/ctl.h"

/* user is NULL for all users of the file. Failures are printed. */
enum ctl_exit ctl_passwords_apply(const struct ctl_target *target, const char *path,
                                  const char *user);

#endif
