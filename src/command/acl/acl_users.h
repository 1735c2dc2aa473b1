/* acl_users.h -- all users of the cluster: part of the replicated state, where each is a line of
 * rules, and here as commands are judged by them. */
#ifndef QUORUM_COMMAND_ACL_ACL_USERS_H
#define QUORUM_COMMAND_ACL_ACL_USERS_H

#include "command/acl/acl_user.h"

/* The first rule of ACL SETUSER in the log, where acl-pubsub-default is allchannels. */
#define ACL_GIVES_CHANNELS "allchannels-by-default"

struct acl_node_password {
    bool is_set;
    char hash[ACL_PASSWORD_BYTES];
};

struct acl_users {
    struct acl_user **rows;            /* by name */
    const struct acl_user *by_default; /* the row of "default", who gives most commands */
    uint32_t count;
    uint32_t capacity;
    struct row_index unsorted; /* of all rows by name, from acl_users_read to acl_users_sort */
    uint64_t generation;       /* counts changes: a user that was found before may be gone since */
    bool are_awaited;          /* the cluster's first ones are on their way into the log */
    bool gives_channels;       /* acl_users_read passes these two on to each user */
    uint32_t names_level;
    /* This node's requirepass. "default" needs it, or one of the passwords in its rules. */
    struct acl_node_password own_password;
    /* The requirepass of other nodes. It stands in if "default" would need no password here. */
    struct acl_node_password cluster_password;
    bool hides_rules; /* errors of acl_users_read quote no word that may be a password */
};

/* There is the user "default", and nobody else. */
void acl_users_init(struct acl_users *users);
void acl_users_deinit(struct acl_users *users);

/* Makes them those that a keyspace holds: when another one has taken the place of its former. */
void acl_users_load(struct acl_users *users, struct keyspace *keyspace);

/* An empty password: there is none. */
void acl_users_set_own_password(struct acl_users *users, struct slice password);
/* If the hash is empty, a password is demanded and none is accepted. */
void acl_users_set_cluster_password(struct acl_users *users, bool is_set, struct slice hash);
/* Whether "default" needs a password here only because other nodes have requirepass. */
bool acl_users_inherit_password(const struct acl_users *users);

/* Borrowed until the generation changes; NULL: there is no such user. */
const struct acl_user *acl_users_find(const struct acl_users *users, struct slice name);
const struct acl_user *acl_users_default(const struct acl_users *users);

/* Whom rules bind like nobody else: one that is gone, and may do nothing. */
const struct acl_user *acl_users_nobody(void);

/* Whether "default" needs no password here, and whether he is on as well, so that clients are him
 * without a word. */
bool acl_users_ask_nothing(const struct acl_users *users);
bool acl_users_are_open(const struct acl_users *users);
/* Whether a password is right for a user, who may not be there. */
bool acl_users_accept(const struct acl_users *users, struct slice name, struct slice password);

/* The user that ACL SETUSER with these arguments makes at a feature level. known: NULL for a new
 * user. The caller owns the result. NULL after having appended to error what is wrong. */
struct acl_user *acl_users_make(const struct acl_user *known, const struct slice *arguments,
                                uint32_t count, uint32_t level, struct buf *error);

/* Takes a user over, in the place of the one of his name, and keeps him in the keyspace. */
void acl_users_put(struct acl_users *users, struct keyspace *keyspace, struct acl_user *user);
/* Removes the named users, except "default", and returns how many there were. */
uint32_t acl_users_remove(struct acl_users *users, struct keyspace *keyspace,
                          const struct slice *names, uint32_t count);

/* Adds the user of a line "user NAME RULE...", of whom there was none yet; "default" takes the
 * place of the one that there is from the begin. False after having appended to error what is
 * wrong. */
MUST_CHECK bool acl_users_read(struct acl_users *users, struct slice line, struct buf *error);
/* Must follow the last acl_users_read, before the users are used in any other way. */
void acl_users_sort(struct acl_users *users);

/* Reads all lines of a text, and sorts the users. False after having appended to error what is
 * wrong. */
MUST_CHECK bool acl_users_read_all(struct acl_users *users, struct slice text, struct buf *error);

/* The feature level that the rules of such lines need. */
uint32_t acl_users_level(struct slice text);

/* The reason why such lines cannot be used yet. */
#define ACL_LATER_NAMES                                                                            \
    "the users cannot be loaded before all nodes know their rules: finish the upgrade, or remove " \
    "the rules that name commands which version 0.2.0 lacks"

/* Appends such lines, without passwords in the clear. */
void acl_users_write(const struct acl_users *users, struct buf *out);

/* Takes over all users of others, which is empty then, in the place of these. */
void acl_users_replace(struct acl_users *users, struct keyspace *keyspace,
                       struct acl_users *others);

/* Whether anything was ever kept of users. */
bool acl_users_were_changed(struct keyspace *keyspace);

/* Appends a user's rules as clients of this node see them, with its requirepass. */
void acl_users_describe(const struct acl_users *users, const struct acl_user *user,
                        struct buf *out);

#endif
