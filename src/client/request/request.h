/* request.h -- private: the path that every command of every client takes.
 *
 *     admit      admit.c runs the checks of checks.h. It stalls or refuses the command, or goes on.
 *     plan       admit.c chooses a transport.
 *     execute    The transport runs the command, and keeps the connection's commands in order.
 *     complete   complete.c records the outcome, whichever transport has produced it.
 *
 * A transport only gets a command run. Whatever else a client or an operator can see belongs to
 * the other three steps, so that it works alike with one shard and with many. transport.h has the
 * functions in which the transports differ for blocking commands and transactions.
 */
#ifndef QUORUM_CLIENT_REQUEST_REQUEST_H
#define QUORUM_CLIENT_REQUEST_REQUEST_H

#include "client/stats/slow_log.h"
#include "command/command.h"
#include "replica/audience.h"

struct session;
struct trace;

enum transport {
    /* This node answers by itself: node.h. */
    TRANSPORT_NODE,
    /* This shard's batches and read rounds, with the reply written in place: direct.h. It serves
     * all clients of one shard, and cluster clients. */
    TRANSPORT_DIRECT,
    /* Calls to the shards that have the keys: forward/forward.h. A connection drains before it
     * changes between this transport and the direct one. */
    TRANSPORT_CALLS,
};

/* A command that has passed admission. */
struct admitted {
    const struct command *command;
    uint32_t flags; /* transaction_flags */
    const struct slice *arguments;
    uint32_t arguments_count;
    bool may_block;
};

enum request_state {
    REQUEST_PENDING,  /* it has no outcome yet */
    REQUEST_RAN,      /* its reply may still be an error */
    REQUEST_REPEATED, /* a numbered write has the answer of its earlier run */
    REQUEST_WAITED,   /* a blocked client's wait has ended without another try */
    REQUEST_REFUSED,  /* a check has rejected it */
    REQUEST_NOT_RUN,  /* the transport has given up, and it will never run */
    REQUEST_UNKNOWN,  /* the transport has given up, and it may have run, or may still */
};

struct completion {
    enum request_state state;
    enum transport transport;
    const struct waiter *waiter;
    /* The command and its reply. After a failure, the arguments may be NULL. After a refusal, the
     * command may be NULL too. */
    const struct command_context *run;
    size_t reply_start; /* in run->reply */
    uint64_t took_us;
    uint64_t index;            /* of the write's log entry, for the audit log; 0: it has none */
    uint64_t token;            /* what CLIENT INDEX shows from now on; 0: no change */
    uint64_t new_number;       /* of a numbered write that ran for the first time */
    const struct trace *trace; /* what a script has called on another node; NULL: nothing */
    struct slow_spread spread; /* zero unless took_us includes the waiting for other shards */
    enum earlier_run earlier_run;
    uint32_t audit_events; /* those that were in effect before a node command, which may set them */
    bool is_part;          /* of an EXEC, which is completed after its parts */
    bool is_again; /* a later try of a blocked client, whose first try was counted and shown */
};

/* The bytes of the reply. */
static inline struct slice request_reply(const struct completion *done)
{
    struct slice replies = buf_slice(done->run->reply->out);
    return replies.size <= done->reply_start
               ? slice_of(NULL, 0)
               : slice_of(replies.bytes + done->reply_start, replies.size - done->reply_start);
}

/* Completes the session's oldest request: statistics, MONITOR, ACL LOG, the slow log, the audit
 * log, blocking, the connection's state, silence and the output limit. Returns false if the client
 * blocks instead, and has no reply yet. Otherwise the transport then removes the request. */
bool request_complete(struct session *session, const struct completion *completion);

/* Replies with an error, and completes a request that has not run. The waiter names the command. */
void request_fail(struct session *session, const struct waiter *waiter, enum request_state state,
                  struct slice error);

#endif
