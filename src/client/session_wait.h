/* session_wait.h -- private: what a session's current command is waiting for.
 *
 * A command that cannot be answered yet begins a wait, which keeps its state and its deadline, and
 * returns EXECUTE_STALLED. Its session is then parked on one queue (wait_queue.h). When the queue's
 * event or the deadline wakes it, the network offers the same command again.
 *
 * A command that has not begun needs no state, and is parked without a wait: on QUEUE_CLIENT_PAUSE
 * or QUEUE_SUSPENSION. A session with unanswered requests is never parked, because their
 * replies wake it. Clients in BLPOP and similar commands are handled by blocking/blocked.h.
 * Writes that wait for a window or for memory are handled by backpressure.h.
 *
 * Requests that were already taken wait on the same queues, with entries of their own:
 *
 *     the next read       session_park_read: QUEUE_VALUES, _EXPIRY, _QUERY or _SUSPENSION
 *     kept writes         followers_send: QUEUE_CLIENT_PAUSE or _ROOM
 *     forwarded commands  forward_await: QUEUE_QUERY, _POPS, _MEMORY or _SHARD_REPLY
 */
#ifndef QUORUM_CLIENT_SESSION_WAIT_H
#define QUORUM_CLIENT_SESSION_WAIT_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"
#include "client/wait_queue.h"

struct change_merge;
struct definition_request;
struct migration;
struct open_call;
struct question_set;
struct session;
struct survey;

/* Each kind of wait, and the queue that wakes it. */
#define WAIT_KINDS(X)                                                                              \
    X(WAIT_NONE, QUEUE_ROOM)                                                                       \
    /* The node's status. */                                                                       \
    X(WAIT_STARTUP, QUEUE_STATUS)     /* the feature level and the users: startup_wait.h */        \
    X(WAIT_DEFINITIONS, QUEUE_STATUS) /* a new shard lacks the cluster's users */                  \
    X(WAIT_SLOT, QUEUE_STATUS)        /* a move, or QUEUE_LOCKS: shard/routing.h */                \
    /* Read rounds. */                                                                             \
    X(WAIT_CATCH_UP, QUEUE_ROUND)  /* writes that others acknowledged: catch_up.h */               \
    X(WAIT_PASSWORD, QUEUE_ROUND)  /* then QUEUE_STATUS or QUEUE_TIME: password_check.h */         \
    X(WAIT_MODULES, QUEUE_ROUND)   /* or QUEUE_SHARD_REPLY: module_check.h */                      \
    X(WAIT_SLOT_WALK, QUEUE_ROUND) /* then QUEUE_NEXT_TURN: node_slot_keys.c */                    \
    /* The progress of the log and of indexes. */                                                  \
    X(WAIT_INDEX, QUEUE_APPLIED)   /* the session's least_index: answer_index.h */                 \
    X(WAIT_REPLICAS, QUEUE_COPIES) /* WAIT; WAITAOF also uses QUEUE_PERSISTED */                   \
    X(WAIT_BUILD, QUEUE_BUILD)     /* an EXEC that searches: build_wait.h */                       \
    /* Other shards. */                                                                            \
    X(WAIT_SURVEY, QUEUE_ANSWER)        /* INFO and QUORUM CHANGES: shard/survey.h */              \
    X(WAIT_SCRIPT_LOAD, QUEUE_ANSWER)   /* then QUEUE_SHARD_REPLY: script_sharing.h */             \
    X(WAIT_EVENTS, QUEUE_SHARD_REPLY)   /* a subscription: forward_events.h */                     \
    X(WAIT_DEBUGGED_KEYS, QUEUE_ANSWER) /* its own requests: script_debug.h */                     \
    /* Administration. A timer also polls these, for their resends and their rarer failures. */    \
    X(WAIT_FILE, QUEUE_HOST)           /* CONFIG REWRITE, ACL SAVE, QUORUM BACKUP READ */          \
    X(WAIT_SNAPSHOT, QUEUE_HOST)       /* SAVE, DEBUG RELOAD, backups; a cut uses QUEUE_ADMIN */   \
    X(WAIT_PURGE, QUEUE_HOST)          /* MEMORY PURGE */                                          \
    X(WAIT_MIGRATION, QUEUE_HOST)      /* MIGRATE, between QUEUE_ROUND and QUEUE_ADMIN */          \
    X(WAIT_LOG_WRITE, QUEUE_ADMIN)     /* CONFIG SET, ACL LOAD; on shards QUEUE_SHARD_REPLY */     \
    X(WAIT_MEMBERSHIP, QUEUE_ADMIN)    /* QUORUM ADD and the other membership commands */          \
    X(WAIT_SHARD_REQUEST, QUEUE_ADMIN) /* QUORUM MOVE-SLOTS and other requests to shard 0 */       \
    X(WAIT_SKIP, QUEUE_ADMIN)          /* QUORUM SKIP */                                           \
    X(WAIT_SCRIPT_KILL, QUEUE_ADMIN)   /* SCRIPT KILL, FUNCTION KILL */                            \
    X(WAIT_CHANGES, QUEUE_ADMIN)       /* QUORUM CHANGES from a position ahead of this node */     \
    X(WAIT_MERGE, QUEUE_ADMIN)         /* QUORUM CHANGES, for the first changes of all shards */   \
    X(WAIT_DEBUG, QUEUE_ADMIN)         /* DEBUG, for the answers of the shards */

#define WAIT_KIND_NAME(kind, queue) kind,
enum wait_kind { WAIT_KINDS(WAIT_KIND_NAME) };

#define WAIT_NO_DEADLINE UINT64_MAX

struct password_check {
    uint64_t due_ms; /* of a delayed check */
    bool awaits_users;
};

struct snapshot_wait {
    uint64_t index;    /* SAVE: the snapshot must cover this log index */
    uint64_t failures; /* snapshots that had failed before the wait began */
};

struct slot_walk {
    bool has_begun; /* the node has every write that preceded the command */
    bool lists;     /* GETKEYSINSLOT */
    uint64_t cursor;
    uint64_t count;
    uint64_t count_max;
    struct buf keys; /* encoded as replies */
    /* SLOT-STATS ORDERBY MEMORY-BYTES: where the cursor is, and a sum for each slot, or NULL. */
    uint32_t database;
    uint64_t *bytes;
};

struct shard_request {
    uint64_t id;
    uint64_t resend_ms;
    uint32_t attempts;
    /* QUORUM REPLACE-SHARD: the entry of its step; 0: none is proposed yet. */
    uint64_t index;
    uint64_t term;
};

struct script_target {
    uint64_t node; /* as in scripting/remote_scripts.h; 0: this node */
    uint64_t run;  /* a value of its resting.runs */
};

struct session_wait {
    enum wait_kind kind;
    uint64_t begun_ms;
    uint64_t until_ms;                     /* the session wakes then, and its command decides */
    uint64_t target;                       /* the read round or the index that it awaits; 0: none */
    struct definition_request *definition; /* of a wait for shard 0; owned */
    void (*release)(struct session_wait *wait); /* frees the member of the union; may be NULL */
    bool is_aborted;                            /* WAIT_REPLICAS: by CLIENT UNBLOCK ... ERROR */
    uint32_t argument;                          /* WAIT_SCRIPT_LOAD: it names the script */
    union {
        struct password_check password;     /* WAIT_PASSWORD */
        struct open_call *call;             /* WAIT_MODULES: to shard 0; owned; may be NULL */
        struct question_set *questions;     /* WAIT_REPLICAS, WAIT_DEBUG; owned */
        uint64_t batch;                     /* WAIT_LOG_WRITE */
        struct snapshot_wait snapshot;      /* WAIT_SNAPSHOT */
        struct script_target script;        /* WAIT_SCRIPT_KILL */
        uint64_t skip_request;              /* WAIT_SKIP */
        uint64_t ticket;                    /* WAIT_MEMBERSHIP; 0: the outcome has been collected */
        uint64_t purge;                     /* WAIT_PURGE: the ticket of the host */
        struct slot_walk slot_walk;         /* WAIT_SLOT_WALK */
        struct shard_request shard_request; /* WAIT_SHARD_REQUEST */
        struct change_merge *merge;         /* WAIT_MERGE; owned; NULL: the catalog is awaited */
        struct survey *survey;              /* WAIT_SURVEY; owned */
        struct migration *migration;        /* WAIT_MIGRATION; owned */
    };
};

/* Begins a wait whose member of the union is zero, and returns true. If the session already has a
 * wait of this kind, keeps its state and deadline and returns false. */
bool session_wait_begin(struct session *session, enum wait_kind kind, uint64_t until_ms);

/* Begins WAIT_DEFINITIONS and returns true if this is a new shard that lacks the cluster's users.
 */
bool session_wait_for_definitions(struct session *session);

/* Ends or cancels the wait, if there is one, and releases what it holds. */
void session_wait_end(struct session *session);

/* Prepares the queue entries of a session that has its ID. */
void session_wait_init(struct session *session);

/* The current command is not taken. Parks the session on the queue of its wait, unless the command
 * has chosen another with session_park. */
void session_stall(struct session *session);

/* Parks the session on this queue, with the target and the deadline of its wait. */
void session_park(struct session *session, enum wait_queue queue);

/* Parks the oldest queued request. The queue's event or the deadline calls session_resume_later. */
void session_park_read(struct session *session, enum wait_queue queue, uint64_t due_ms);

/* Sets the latest time at which a session that is being parked wakes, for example to resend a
 * message. A time that is not in the future is ignored. */
void session_wake_by(struct session *session, uint64_t due_ms);

/* Wakes a session if it is parked. The argument has the type of a callback's context. */
void session_wake(void *session);

/* Removes the session from its queue without waking it, when its command is retried or ends. */
void session_unpark(struct session *session);

#endif
