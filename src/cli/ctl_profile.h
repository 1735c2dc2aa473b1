/* ctl_profile.h -- takes what the command line leaves open from a profile, or from the
 * configuration of a node on this machine.
 *
 * A profile has the syntax of quorum.conf, and these lines. Paths are relative to the profile.
 *
 *     nodes HOST:PORT...                     any number of such lines
 *     user NAME, password PASSWORD           the login
 *     cacert FILE, cert FILE, key FILE       as the flags; any of them, or "tls yes", turns on TLS
 *
 * Credentials are used only for an address that their source lists, and for the members that the
 * node at that address reports. With TLS, a profile also demands a certificate for the host.
 */
#ifndef QUORUM_CLI_CTL_PROFILE_H
#define QUORUM_CLI_CTL_PROFILE_H

#include "cli/ctl_options.h"

/* Where a machine of quorumctl init has its files, including a profile. */
#define CTL_DEPLOYMENT_DIRECTORY "/etc/quorum-deployment"

/* Completes options->target, once in a program. may_fail_over: if no address is named, it chooses a
 * machine that responds. False: a profile is unusable, and the cause is printed. */
MUST_CHECK bool ctl_profile_apply(struct ctl_options *options, bool may_fail_over);

/* Makes the target for a further address on the command line. False: it is not host:port. */
MUST_CHECK bool ctl_profile_target_at(const struct ctl_options *options, const char *address,
                                      struct ctl_target *out);

#endif
