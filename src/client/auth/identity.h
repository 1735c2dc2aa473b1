/* identity.h -- private: which user a client is. login.h changes that. */
#ifndef QUORUM_CLIENT_AUTH_IDENTITY_H
#define QUORUM_CLIENT_AUTH_IDENTITY_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"

struct acl_user;
struct session;

#define LOGIN_DEFAULT_USER SLICE_LITERAL("default")

/* A login that certificate_login.h has yet to decide. */
struct pending_certificate {
    const struct certificate_reader *reader;
    const void *connection;
    struct buf users; /* empty: no login is pending */
};

struct session_login {
    bool is_done; /* it may give commands; else a password is asked for */
    /* It has no password, and the node does not know yet whether the cluster demands one. */
    bool is_provisional;
    /* It has no password, and some nodes have not reported yet whether they demand one. */
    bool is_unconfirmed;
    bool is_told; /* the audit log has its begin, and gets its end */
    char *name;   /* of its user; NULL: "default" */
    uint64_t since;
    /* What was found by the name, until users change. */
    const struct acl_user *user;
    uint64_t generation;
    uint64_t receives_generation; /* of the users when login_may_receive last checked */
    bool is_cut_off;              /* it receives nothing more, and login_turn closes it */
    struct pending_certificate certificate;
};

struct slice login_name(const struct session *session);

/* The same for the log: without bytes for "default". */
struct slice login_given(const struct session *session);

/* The user whose permissions apply now. */
const struct acl_user *login_user(struct session *session);

#endif
