/* session_internal.h -- private to the executor's family: the inside of a session.
 *
 * DESIGN. What was taken and not answered waits in one place: writes in their batches (batch.h),
 * all else in the session's queue, oldest first, each with the number of writes that came before
 * it. Replies leave in the order of the requests:
 *   - a write is answered when its batch is applied here, after every read before it;
 *   - a read is answered when its round completed, or together with the write before it when that
 *     write had not left this node yet when the read came: the state right behind that write
 *     contains everything that was committed when the read began, because the write's entry was
 *     appended later than that. So a client that mixes reads and writes in a pipeline needs no
 *     round trip between them. A read after a command that blocked may need a new round
 *     (blocking/followers.h).
 * Node commands and replies that are already known have their place in the queue too (pipeline.h).
 */
#ifndef QUORUM_CLIENT_SESSION_INTERNAL_H
#define QUORUM_CLIENT_SESSION_INTERNAL_H

#include "base/limits.h"
#include "base/list.h"
#include "client/backpressure.h"
#include "client/request/cold_reads.h"
#include "client/session.h"
#include "client/session_wait.h"
#include "command/command.h"
#include "replica/audience.h"
#include "replica/read/due_reads.h"

enum { SESSION_ADDRESS_BYTES = 80 };

enum request_kind {
    REQUEST_READ,          /* waits for a round */
    REQUEST_READ_ATTACHED, /* runs right after the write before it */
    REQUEST_READ_PINNED,   /* runs right before the write after it: WATCH (transaction.h) */
    REQUEST_READ_LOCAL,    /* runs when its turn comes, from whatever state there is */
    REQUEST_NODE,          /* a node command that runs when its turn comes */
    REQUEST_DONE,          /* has run already; it is counted and shown when its turn comes */
    REQUEST_REPLY,         /* was not run: QUEUED, or the refusal of the command, if there is one */
};

/* A request in the queue. It is followed by arguments_count times {uint32 size, bytes}, and then by
 * its reply if that is known; bytes counts both. */
struct request {
    const struct command *command;
    uint64_t round;
    uint64_t taken_ms;
    uint64_t writes_before; /* of the session, ever */
    uint32_t bytes;
    uint32_t reply_bytes;
    uint32_t arguments_count;
    uint32_t database;
    enum request_kind kind;
    bool is_silent;   /* CLIENT REPLY OFF or SKIP was in effect */
    bool has_caching; /* CLIENT CACHING applies to it */
    bool may_block;   /* XREAD BLOCK */
    bool notes_keys;  /* a WATCH whose transaction has not ended yet */
    bool is_cold;     /* a value was not in memory when it was admitted */
};

static inline bool request_is_read(const struct request *request)
{
    return request->kind <= REQUEST_READ_LOCAL;
}

static inline bool request_has_reply(const struct request *request)
{
    return request->kind >= REQUEST_DONE;
}

/* What request_complete needs of a request in the queue. */
static inline struct waiter session_waiter_of(const struct request *request)
{
    return (struct waiter){.command_id =
                               request->command == NULL ? 0 : (uint16_t)request->command->id,
                           .is_silent = request->is_silent,
                           .may_block = request->may_block,
                           .notes_keys = request->notes_keys};
}

/* A query may wait for a job (command/search/search_node.h) while entries are applied. So it runs
 * only between entries, and a later write of its session stalls until it is answered. */
struct session_queries {
    uint32_t count;         /* in the queue */
    struct search_job *job; /* of the one at the head, as are the times */
    uint64_t begun_us;      /* its first run */
    uint64_t waited_ms;     /* the last time that it was put off */
};

/* CLIENT REPLY. */
enum session_reply_mode { SESSION_REPLY_ON, SESSION_REPLY_OFF, SESSION_REPLY_SKIP };

/* CLIENT ROUTING. */
enum forward_mode {
    FORWARD_ORDERED,   /* commands take effect in the order in which they were sent */
    FORWARD_UNORDERED, /* only those for the same key do */
    FORWARD_NEVER,     /* the connection sees this node's shard alone */
};

/* SCRIPT DEBUG. Where SYNC was refused, so are the scripts that were to run in it: redis-cli does
 * not look at the answer to SCRIPT DEBUG. */
enum session_debug_mode { SESSION_DEBUG_NO, SESSION_DEBUG_YES, SESSION_DEBUG_REFUSED };

struct blocked_client;
struct change_feed;
struct export_client;

struct session {
    struct executor *executor;
    struct list link;         /* of all sessions */
    struct list touched_link; /* of those the network has to look at */
    struct list monitor_link; /* of those in MONITOR */
    void *owner;
    enum session_kind kind;
    uint32_t references; /* its being open, one a write in a batch, one a round */
    bool is_open;
    bool is_closing;
    bool is_killed;
    bool is_evicted; /* killed for what clients take */
    bool is_stalled;
    struct session_login *login;
    uint32_t wrong_passwords; /* that it has sent */
    uint64_t awaited_import;  /* the last move for which it has waited in vain: shard/routing.c */
    uint64_t slot_timeout_ms; /* when its last WAIT_SLOT has timed out */
    bool is_local_reader;     /* READONLY */
    bool has_tls;
    bool is_unix;
    bool has_certificate;
    bool is_on_plain_port;
    bool awaits_debugger;     /* its EVAL is the next to be answered: session_debug */
    bool is_flushing_scripts; /* a SCRIPT FLUSH may be among its requests */
    bool is_no_evict;
    bool is_no_touch;
    bool is_held_back; /* counted in held_back_count: client_pause.h */
    enum session_reply_mode reply_mode;
    enum session_debug_mode debug_mode;
    enum forward_mode routing;
    uint64_t skipped_shards; /* see session_options */
    struct reply reply;      /* protocol, and output below */
    struct buf output;
    size_t output_hold_bytes; /* from so many on, replies of reads wait */
    bool has_held_replies;    /* some do */
    bool is_deferred;         /* its next read waits in long_reads.h */
    bool has_pushed;     /* the command being executed wrote messages, which silence lets through */
    struct buf requests; /* all but the writes */
    uint64_t requests_pushed; /* bytes, ever */
    uint64_t weighed_to;      /* of them: reply_weight.h */
    uint64_t reply_weight;
    uint32_t prefetched_count; /* of the first requests of the queue */
    uint32_t requests_count;   /* taken and not answered */
    uint32_t writes_count;     /* of them */
    uint64_t writes_taken;     /* ever */
    uint64_t write_batch;      /* batch of the newest write */
    uint64_t round_joined;     /* newest round this session is in */
    bool has_write_failed;     /* the newest write that was answered */
    bool is_in_exec;           /* a node command runs as a part of an EXEC that is being applied */
    bool is_unsettled;   /* the last request may change the session: the next waits for its reply */
    bool is_inspected;   /* by CLIENT INFO or LIST, since the queue was last empty */
    bool changes_users;  /* an unanswered write may change what the user is allowed to do */
    bool is_renamed;     /* by CLIENT SETNAME or SETINFO, since the queue was last empty */
    bool lacks_database; /* transaction_lose_database */
    uint32_t database;   /* of the next command that is taken */
    uint64_t selected_after;  /* writes_taken at the last SELECT outside a transaction */
    uint64_t selecting_write; /* writes_taken after the last EXEC that may change the database */
    struct wait_entry parked_read;   /* session_park_read */
    struct wait_entry parked_writes; /* for the writes that blocking/followers.h keeps */
    struct list resumed_link;        /* of those that continue after the entries of this turn */
    struct due_wait due;             /* of the read at the head of the queue */
    struct cold_reads cold;
    struct session_queries queries;
    struct write_ticket write_ticket; /* request/direct_window.h */
    struct followers *followers;
    uint64_t write_index;    /* entry of the newest write that was answered; 0: none */
    uint64_t answered_index; /* that the newest answer to a read or write shows; 0: none */
    uint64_t least_index;    /* that reads wait for: answer_index.h; 0: for none */
    struct session_wait wait;
    struct wait_entry parked;
    uint64_t startup_timed_out_ms; /* when a WAIT_STARTUP last timed out; 0: never */
    uint64_t modules_timed_out_ms; /* when a WAIT_MODULES last failed; 0: never */
    struct export_client *export;  /* NULL: it is no replica of Redis's kind */
    uint64_t id;
    uint64_t created_ms;
    uint64_t last_used_ms;
    uint64_t input_buffered_bytes;
    uint64_t input_capacity_bytes;
    struct session_memory *memory;
    const struct command *last_command;
    struct transaction *transaction;
    struct numbering *numbering;
    struct forwarding *forwarding;
    struct session_subscriptions *subscriptions;
    struct session_tracking *tracking;
    struct change_feed *feed;       /* QUORUM CHANGES; NULL: none */
    struct list held_link;          /* of those whose reads blocked_reads.c holds back */
    struct blocked_client *blocked; /* its oldest request waits for elements: blocked.h */
    char *closing_error; /* a protocol error to be said behind the last reply; NULL: none */
    char *name;          /* CLIENT SETNAME; NULL: none */
    char *library_name;
    char *library_version;
    int descriptor;
    char address[SESSION_ADDRESS_BYTES];
    char local_address[SESSION_ADDRESS_BYTES];
};

/* A write was taken, which waits in a batch, and was answered. */
void session_push_write(struct session *session);
void session_pop_write(struct session *session);

/* Queues a request after the others. reply is empty unless request_has_reply. */
void session_push(struct session *session, const struct request *request,
                  const struct slice *arguments, struct slice reply);

/* The request that is to be answered next, copied to out; false: a write comes first, or nothing.
 */
bool session_peek(const struct session *session, struct request *out);

/* The arguments of the request at an offset of the queue. Valid until the next call for any
 * session. */
const struct slice *session_arguments(const struct session *session, const struct request *request,
                                      size_t offset);

/* Fetches the memory that the first reads of the queue will look at, by their first arguments;
 * returns how many requests it looked at. */
uint32_t session_prefetch(const struct session *session, const struct keyspace *keyspace);

/* The request at the head of the queue was answered. */
void session_pop(struct session *session, const struct request *request);

void session_reference(struct session *session);
/* Drops a reference; the last one of a closed session frees it. */
void session_release(struct session *session);

/* Whether the current command has begun a wait (session_wait.h), and so was offered before. */
static inline bool session_waits(const struct session *session)
{
    return session->wait.kind != WAIT_NONE;
}

static inline bool session_waits_for(const struct session *session, enum wait_kind kind)
{
    return session->wait.kind == kind;
}

/* Whether the client is served as by a node of Redis Cluster. */
bool node_is_in_cluster_mode(const struct session *session);

/* Whether the session's client expects one server, and does not just see this node's shard. */
bool forward_is_wanted(const struct session *session);
/* Whether its data commands are forwarded now. */
bool forward_is_on(const struct session *session);

/* Whether its queries are. A cluster client sends them to any node, and expects all shards'
 * results. */
bool forward_searches(const struct session *session);

/* Whether MONITOR is in force. */
static inline bool session_monitors(const struct session *session)
{
    return !list_is_empty(&session->monitor_link);
}

/* The session's command begins to run, or has ended: whether the keys that it looks up are in use
 * (CLIENT NO-TOUCH). */
void session_begin_lookups(const struct session *session, const struct command *command);
void session_end_lookups(const struct session *session);

/* Puts the session on the list that executor_next_touched walks. */
void session_touch(struct session *session);

/* Has the queue answered again once the entries of this turn are applied. */
void session_resume_later(struct session *session);

/* Has the connection closed as soon as the network looks at it. */
void session_kill(struct session *session);

/* A command is taken: whether its reply is to be dropped. CLIENT REPLY SKIP then ends. */
bool session_take_silence(struct session *session);

#endif
