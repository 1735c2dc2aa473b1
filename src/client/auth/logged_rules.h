/* logged_rules.h -- the form in which ACL rules enter the Raft log: with hashes for passwords
 * (acl_words.h), and with the anchors that an older feature level needs (acl_anchors.h). */
#ifndef QUORUM_CLIENT_AUTH_LOGGED_RULES_H
#define QUORUM_CLIENT_AUTH_LOGGED_RULES_H

#include <stdint.h>

#include "base/slice.h"

struct command;
struct session;

/* Returns the arguments of ACL SETUSER or QUORUM USERS for the log, and updates *count. They are
 * valid until the next call. */
const struct slice *logged_rules_make(struct session *session, const struct command *command,
                                      const struct slice *arguments, uint32_t *count);

#endif
