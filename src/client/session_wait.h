/* session_wait.h -- private: what a session's current command is waiting for.
 *
 * A command that cannot be answered yet begins a wait and returns EXECUTE_STALLED. The network
 * offers the same command again after every event-loop iteration, until it is taken. A session has
 * at most one wait. Clients in BLPOP and similar commands are handled by blocking/blocked.h.
 */
#ifndef QUORUM_CLIENT_SESSION_WAIT_H
#define QUORUM_CLIENT_SESSION_WAIT_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"

struct change_merge;
struct definition_request;
struct migration;
struct open_call;
struct question_set;
struct session;
struct survey;

enum wait_kind {
    WAIT_NONE,
    WAIT_STARTUP,       /* the node to learn its feature level and users: startup_wait.h */
    WAIT_MODULES,       /* a confirmation of json-and-search: module_check.h */
    WAIT_INDEX,         /* the node to apply the session's least_index: answer_index.h */
    WAIT_BUILD,         /* EXEC, for the indexes that it searches: build_wait.h */
    WAIT_PASSWORD,      /* a login: auth/password_check.h */
    WAIT_REPLICAS,      /* WAIT, WAITAOF */
    WAIT_LOG_WRITE,     /* CONFIG SET of a cluster-wide option, ACL LOAD */
    WAIT_FILE,          /* CONFIG REWRITE, ACL SAVE, QUORUM BACKUP READ */
    WAIT_SNAPSHOT,      /* SAVE, DEBUG RELOAD, QUORUM BACKUP BEGIN */
    WAIT_CATCH_UP,      /* the writes that other nodes have acknowledged: catch_up.h */
    WAIT_SCRIPT_KILL,   /* SCRIPT KILL, FUNCTION KILL */
    WAIT_SKIP,          /* QUORUM SKIP */
    WAIT_CHANGES,       /* QUORUM CHANGES from a position that this node has not applied */
    WAIT_MERGE,         /* QUORUM CHANGES, for the first changes of all shards */
    WAIT_SURVEY,        /* INFO and QUORUM CHANGES, for the answers of all shards */
    WAIT_MEMBERSHIP,    /* QUORUM ADD and the other membership commands */
    WAIT_SLOT_WALK,     /* CLUSTER COUNTKEYSINSLOT, GETKEYSINSLOT and SLOT-STATS */
    WAIT_MIGRATION,     /* MIGRATE */
    WAIT_DEBUG,         /* DEBUG, for the answers of the shards */
    WAIT_PURGE,         /* MEMORY PURGE */
    WAIT_SLOT,          /* the end of a move: shard/routing.h */
    WAIT_EVENTS,        /* the other shards to send their events: forward/forward_events.h */
    WAIT_SHARD_REQUEST, /* QUORUM MOVE-SLOTS and the other requests to shard 0 */
    WAIT_DEFINITIONS,   /* a new shard to receive the cluster's users */
    WAIT_SCRIPT_LOAD,   /* shard/script_sharing.h */
    WAIT_DEBUGGED_KEYS, /* scripting/script_debug.h */
};

#define WAIT_NO_DEADLINE UINT64_MAX

struct password_check {
    uint64_t round; /* 0: the wait for the read round is over */
    uint64_t begun_ms;
    uint64_t due_ms; /* of a delayed check */
    bool awaits_users;
};

struct module_wait {
    uint64_t round;         /* 0: none was joined yet */
    struct open_call *call; /* to shard 0; owned; may be NULL */
};

struct snapshot_wait {
    uint64_t index;    /* SAVE: the snapshot must cover this log index */
    uint64_t failures; /* snapshots that had failed before the wait began */
};

struct slot_walk {
    uint64_t round; /* after this read round the node has every write that preceded the command */
    bool has_begun; /* the round has completed */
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
    uint64_t until_ms;                          /* the waiting command checks its own deadline */
    struct definition_request *definition;      /* of a wait for shard 0; owned */
    void (*release)(struct session_wait *wait); /* frees the member of the union; may be NULL */
    bool is_aborted;                            /* WAIT_REPLICAS: by CLIENT UNBLOCK ... ERROR */
    uint32_t argument;                          /* WAIT_SCRIPT_LOAD: it names the script */
    union {
        struct password_check password;     /* WAIT_PASSWORD */
        struct module_wait modules;         /* WAIT_MODULES */
        struct question_set *questions;     /* WAIT_REPLICAS, WAIT_DEBUG; owned */
        uint64_t batch;                     /* WAIT_LOG_WRITE */
        struct snapshot_wait snapshot;      /* WAIT_SNAPSHOT */
        struct script_target script;        /* WAIT_SCRIPT_KILL */
        uint64_t skip_request;              /* WAIT_SKIP */
        uint64_t round;                     /* WAIT_CHANGES, WAIT_CATCH_UP */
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

#endif
