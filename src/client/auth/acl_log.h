/* acl_log.h -- private: what clients of this node were refused lately (ACL LOG). */
#ifndef QUORUM_CLIENT_AUTH_ACL_LOG_H
#define QUORUM_CLIENT_AUTH_ACL_LOG_H

#include "base/list.h"
#include "command/command.h"

struct executor;
struct session;

enum acl_log_context { ACL_LOG_TOPLEVEL, ACL_LOG_MULTI, ACL_LOG_SCRIPT };

/* Zeroed memory, then acl_log_init. */
struct acl_log {
    struct list entries; /* newest first */
    uint64_t count;
    uint64_t next_id;
};

void acl_log_init(struct acl_log *log);
void acl_log_deinit(struct acl_log *log);

/* A session was refused a command. */
void acl_log_denial(struct session *session, const struct acl_denial *denial,
                    enum acl_log_context context);
/* It gave a wrong password for a user, by AUTH or HELLO. */
void acl_log_password(struct session *session, struct slice user, struct slice command);
/* A session's certificate could not log it in as the user. */
void acl_log_certificate(struct session *session, struct slice user);

#endif
