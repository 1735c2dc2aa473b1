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
 *
 * One node's file can replace the default address: the one with the port of -p, or else
 * quorum.conf, or else the first by name. That choice never depends on which nodes are running.
 * The file is not used if another one may describe the expected node.
 */
#ifndef QUORUM_CLI_CTL_PROFILE_H
#define QUORUM_CLI_CTL_PROFILE_H

#include "cli/ctl_options.h"

/* Where a machine of quorumctl init has its files, including a profile. */
#define CTL_DEPLOYMENT_DIRECTORY "/etc/quorum-deployment"

/* What a command acts on, and thus which nodes of a profile can replace its first one. */
enum ctl_scope { CTL_SCOPE_NODE, CTL_SCOPE_SHARD, CTL_SCOPE_CLUSTER };

/* Completes options->target, once in a program. False: a profile is unusable, and the cause is
 * printed. */
MUST_CHECK bool ctl_profile_apply(struct ctl_options *options, enum ctl_scope scope);

/* Whether a node's file has replaced the default address. The user may then have meant a node at
 * the default address that is down and has no file. */
bool ctl_profile_is_inferred(void);

/* Makes the target for a further address on the command line. False: it is not host:port. */
MUST_CHECK bool ctl_profile_target_at(const struct ctl_options *options, const char *address,
                                      struct ctl_target *out);

#endif
