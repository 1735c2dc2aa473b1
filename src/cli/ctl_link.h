/* ctl_link.h -- a connection to a cluster, or to one shard, that moves to another node when its
 * node fails. It finds the nodes in its own view of the cluster, which it reads again on each
 * connection.
 */
#ifndef QUORUM_CLI_CTL_LINK_H
#define QUORUM_CLI_CTL_LINK_H

#include "cli/ctl_shards.h"

/* How long a command waits for a cluster that makes no progress. */
enum { CTL_LINK_PATIENCE_MS = 60000 };

enum ctl_reach {
    CTL_REACH_CLUSTER, /* any node of any shard */
    CTL_REACH_SHARD,   /* the shard's leader, or else any of its nodes */
    /* The named node's Raft group, which is about to become the shard. It has its own default user
     * until it receives the cluster's users, so the link also tries the password alone, and none.
     */
    CTL_REACH_NEW_GROUP,
};

/* Set the first group of fields and zero the others, or use ctl_link_begin. */
struct ctl_link {
    struct ctl_target
        named; /* by the command line; its login and TLS options are used everywhere */
    int answer_seconds;
    enum ctl_reach reach;
    uint32_t shard;
    bool trusts_addresses; /* a listed node need not confirm that it is a member of its shard */
    char cluster_id[CTL_CLUSTER_ID_BYTES]; /* the raft_cluster_id that each node needs; "": any */

    struct ctl_shards view;
    struct ctl_target at; /* the node that answered, or that error is about */
    char error[CTL_ERROR_BYTES];
    redisContext *context; /* NULL: the next call connects */
    uint64_t connections;  /* how many it has opened */
    uint32_t position;     /* 0: the named node; then the nodes of the view */
    bool has_other_login;
};

/* Returns a link that starts from a copy of this view, so the view's node may be down by now. */
struct ctl_link ctl_link_begin(const struct ctl_shards *view, enum ctl_reach reach, uint32_t shard,
                               int answer_seconds);

/* Frees what the link holds. A zeroed link may be closed. */
void ctl_link_close(struct ctl_link *link);

/* The next two try each node at most once, and leave the cause of a failure in link->error. */

/* Connects if necessary, and reads the view. */
enum link_result ctl_link_refresh(struct ctl_link *link);

/* Sends a request once. After LINK_RETRY it may have taken effect, so the caller decides whether to
 * repeat it. After LINK_OK, the caller frees *reply with freeReplyObject. */
enum link_result ctl_link_call(struct ctl_link *link, const struct slice *words, int count,
                               redisReply **reply);

/* Calls QUORUM SUBCOMMAND [TEXT] NUMBER. text may be NULL, and so may out, which receives an
 * integer reply. */
enum link_result ctl_link_request(struct ctl_link *link, const char *subcommand, const char *text,
                                  uint64_t number, uint64_t *out);

/* Passes the connection to the caller, who frees it. The link continues with the next node. */
redisContext *ctl_link_detach(struct ctl_link *link);

/* For a time in which the link is not used. It returns to the same node. */
void ctl_link_disconnect(struct ctl_link *link);

/* Waits for the time between two attempts, or until a signal arrives. */
void ctl_link_pause(void);

/* Pauses. Returns false after an interrupt, or patience_ms after begun_ms on CLOCK_MONOTONIC. */
bool ctl_link_may_retry(double begun_ms, double patience_ms);

#endif
