/* run_state.h -- private: a run, which is one try of the oldest commands of a session.
 *
 * Its STRATEGY says who executes the commands, and its FORM how their keys are isolated.
 * run_drive.c takes every run through the phases of its form, and asks the strategy's row what they
 * lead to.
 */
#ifndef QUORUM_CLIENT_FORWARD_RUN_STATE_H
#define QUORUM_CLIENT_FORWARD_RUN_STATE_H

#include "client/forward/forward_queue.h"
#include "client/forward/large_replies.h"
#include "client/forward/search_round.h"
#include "replica/call/calls.h"
#include "replica/lend/lend.h"

/* What one shard does for a run. */
struct share {
    uint32_t shard;
    uint32_t flags; /* CALL_* */
    uint32_t command_flags;
    uint32_t count;               /* of commands */
    uint32_t extensions;          /* of its lock: call.request */
    enum reply_protocol protocol; /* of the reply to the newest one */
    bool is_stepping;             /* the present round has a call for it: its LOCK, or else call */
    bool can_amplify;             /* command_may_amplify holds for one of its commands */
    bool has_left; /* the shard was removed meanwhile, and its replies are not needed */
    struct buf claims;
    struct buf watches;
    struct buf keys;
    struct buf looks; /* commands that only read, which run once the lock is granted */
    struct buf commands;
    struct buf effects;
    struct buf names;          /* of its first few keys, for call.reply of an exclusive lock */
    struct open_call *first;   /* its LOCK, or the first READ of a validated read */
    struct open_call *renewed; /* the LOCK that first has taken over, or NULL */
    struct open_call *call;
    int64_t expiry_ms; /* of the first key that its LOCK and steps have read; 0: never */
    const struct call_answer *answer; /* that has the replies; NULL: there is none */
    struct slice replies;             /* those that were not taken yet */
    struct large_replies large;
    struct call_answer part; /* of a joint's answer */
    size_t wrap_at;          /* in commands: where those of the present transaction begin */
};

/* How the reply to an item, or to a command of its transaction, is made. */
struct step {
    size_t item;
    enum merge merge;
    enum reply_protocol protocol;
    /* In run.tape: the position of a share for each piece, or the reply of MERGE_LOCAL. */
    size_t tape_at;
    size_t tape_size;
    /* SCAN's cursor, XREAD's quota, the number in CLIENT SESSION, or EXEC's count of replies. */
    uint64_t number;
    bool opens_exec;     /* in a pipeline: the tape has the shares whose replies are in an array */
    bool can_run_unlent; /* in a lent pipeline: as in struct cut_item */
};

enum run_form {
    RUN_DIRECT,    /* one call for each share, which takes effect by itself */
    RUN_VALIDATED, /* reads, and a check that nothing has changed */
    RUN_LOCKED,    /* two-phase commit */
    RUN_SHARED,    /* the same with shared locks: forward_joint.h */
};

/* run_enter has the allowed transitions. */
enum run_phase {
    PHASE_PLAN,
    PHASE_DIRECT,
    PHASE_READ,
    PHASE_RECHECK,
    PHASE_PROBE,
    PHASE_FROZEN, /* run_check_frozen */
    PHASE_LOCK,
    PHASE_STEP,
    PHASE_DECIDE,
    PHASE_FINISH,
    PHASE_RECORD, /* a numbered write that changes nothing gets its number all the same */
    PHASE_KEEP,
    PHASE_SPREAD, /* run_define.c */
    PHASE_SEARCH, /* run_search.h */
    PHASE_MERGE,
    PHASE_JOINT, /* forward_joint.h */
    PHASE_GUEST, /* run_group.c */
    PHASE_OVER,
};

/* ---- Strategies ---- */

enum run_strategy {
    STRATEGY_PIECES,    /* the shards run the commands, or pieces of them */
    STRATEGY_JOINT,     /* pieces that travel with those of other clients: forward_joint.h */
    STRATEGY_FIRST_POP, /* a pop from several keys tries the first shard alone: run_compute.c */
    STRATEGY_COMPUTED,  /* the pieces follow from a look at the locked keys: run_compute.c */
    STRATEGY_SWEEP,     /* a pop from several keys that shares its locks: run_sweep.h */
    STRATEGY_LENT,      /* this node runs the commands on lent values: run_lend.h */
    STRATEGY_SEARCH,    /* only a search round, so its shares have no calls: run_search.h */
};

enum run_progress {
    RUN_IS_READY, /* the shares have all that they are to run or apply */
    RUN_NEEDS_ROUND,
    RUN_NEEDS_SEARCH,
    RUN_BEGINS_AGAIN,
};

/* run_strategy.c has the rows. Only start is required. */
struct strategy {
    void (*start)(struct run *run);
    /* Uses the shards' answers to the first calls, or to a round. It may refuse the run, and may
     * pause. A strategy that has it locks the home like any other shard. */
    enum run_progress (*advance)(struct run *run);
    /* A call has failed, and nothing has been committed. True: the run begins again, whatever that
     * answer would otherwise mean for its commands. */
    bool (*recovers)(struct run *run, const struct call_answer *answer);
    /* Whether run.reply is not the command's answer, so that another run follows. */
    bool (*rejects_reply)(struct run *run);
    /* The run is about to be destroyed, and still has its calls. */
    void (*end)(struct run *run);
};

/* The script in which a pass first lacked a value. One server would be running this script, so a
 * kill is meant for it, also while a pass repeats earlier scripts or guesses at later ones. */
struct waiting_script {
    const struct command *command; /* NULL: there is none */
    struct queue_position at;
};

enum { GROUP_CLAIMS_MAX = 8 };

/* The lent runs of other clients that want the keys of a host: run_group.c. */
struct run_group {
    struct run *host;    /* of a guest */
    struct list guests;  /* they wait for the host's first pass, or else for its end */
    struct list members; /* guests whose commands are part of its passes */
    uint64_t since_ms; /* when the host sent its first calls, or a guest's wait was last excused */
    uint32_t members_count;
    uint32_t claims_count;
    uint32_t claims[GROUP_CLAIMS_MAX]; /* under which forwarder.hosts has it */
};

struct lent_state {
    struct lend_scratch *scratch;
    uint64_t charge;         /* lend_keep_charge */
    uint64_t expected_bytes; /* call.expected_bytes of its LOCKs */
    uint64_t named_shards;   /* a bit for each shard of a key that its commands name */
    uint32_t call_flags;     /* CALL_LENDS_KEYS and its relatives */
    uint32_t command_flags;  /* for the shards that a round adds */
    uint32_t passed_count;   /* the items that the last pass has run */
    bool has_spanning;       /* some of its items need lent values even when they run alone */
    bool is_cut;             /* the reply of the last pass exceeds the client's limit */
    bool is_poll;            /* its command may write, but is tried as a read */
    struct run *heavy; /* If lend_is_too_heavy, the item at this run's passed_count is the cause. */
    struct waiting_script waiting;
    struct run_group group;
};

struct joint_state {
    struct joint *joint;
    uint32_t home;
    uint64_t shards; /* a bit for each share */
    size_t bytes;    /* of their commands */
};

enum { SWEEP_KEYS_MAX = 16 };

struct sweep_state {
    struct pop_contention *contention;           /* counts this sweep; NULL: not started */
    struct open_call *decisions[SWEEP_KEYS_MAX]; /* by key, until each becomes run.decision */
    struct buf names;                            /* of those decisions, for call.participants */
    uint64_t since_ms;
    uint32_t keys_count;
    uint8_t shards[SWEEP_KEYS_MAX]; /* by key */
    uint32_t first;                 /* the first key that has a decision */
    uint32_t untried;               /* a bit for each further key that may have elements */
};

/* ---- A run ---- */

/* What matters only while a run is planned. */
struct run_planning {
    size_t item;                  /* to which new steps belong */
    enum reply_protocol protocol; /* of the next step: a transaction may have HELLO */
    bool wraps;                   /* the pieces that are being added will be inside an EXEC */
    bool needs_user;              /* its pieces name the user, as for a script's commands */
    bool has_scripts;             /* or SORT, which may use keys that they do not name */
    bool follows_links;           /* commands that may use links are planned as SORT is */
    bool may_meet_links;          /* one of its commands may follow or make a link */
    bool walks_keys;              /* it uses keys that it does not name, which no watch can check */
    bool uses_catalog;            /* a transaction lists or changes search indexes */
    bool changes_indexes;         /* it changes or flushes them */
    bool names_index; /* it has FT.ADD or a related command, or writes after skips_scan */
    bool skips_scan;  /* it has created an index with SKIPINITIALSCAN */
};

/* How a run uses and changes users, functions, scripts, options and indexes: run_define.c. */
struct run_definitions {
    uint64_t version; /* when it was planned */
    bool are_changed;
    bool drops_documents; /* it was planned by the definition of an index, which must not change */
    bool
        lends_catalog; /* its passes run the commands on indexes, so those must not change either */
    uint64_t first_index; /* of shard 0's last answer */
    /* While the commands of a transaction are walked, from its first change of definitions on. */
    struct definitions_preview *preview;
    struct definition_request *change;
};

/* What the answers of the shards have reported. */
struct run_reports {
    bool has_escaped;
    bool is_cut; /* a reply is too large for the client, or nobody needs it */
    bool is_over_budget;
    struct met_lock {
        uint8_t bits; /* CALL_MET_* */
        uint32_t slot;
        uint32_t home;
    } met;
};

struct run {
    bool is_joint; /* false. A struct joint, which also owns calls, begins with true. */
    struct session *session;
    struct replica *replica;
    uint64_t deadline_ms;
    uint64_t grace_ms; /* run_begin_try */
    uint64_t map_changes;

    /* The plan. */
    enum run_strategy strategy;
    const struct strategy *row; /* NULL while it is being planned */
    enum run_form form;
    uint32_t items_count;
    uint32_t shares_count; /* the first is the home */
    bool is_pipeline;      /* its items succeed or fail separately; else it has one */
    bool is_exec;          /* the steps are the commands of a transaction */
    bool is_read;          /* the commands of its shares only read */
    bool may_stop;         /* its shares, because no other share has to run later commands */
    bool may_share;        /* another try of its commands could take shared locks */
    bool needs_own_home;   /* its only shard must be the home: cut_item.needs_own_commit */
    bool has_rounds;       /* all shards that have reported are at feature level 5 */
    bool expects_rounds;   /* they are, or this node has yet to learn that of a new shard */
    bool queues;
    bool locks_in_order; /* It takes its locks one by one, even if it does not queue. */
    bool claims_all;
    bool checks_users; /* this node has checked permissions, and the shards do not */
    bool is_unmetered;
    bool has_number;         /* run_number_share checks it; else the commands have theirs */
    uint8_t number_position; /* of run_number_share */
    bool has_node_parts;
    bool has_reply; /* reply is known before the shares run */
    struct run_planning planning;
    struct run_definitions definitions;
    union { /* by its strategy */
        struct lent_state lent;
        struct joint_state merged;
        struct sweep_state sweep;
    };

    /* The calls. */
    enum run_phase phase;
    uint32_t awaited;
    struct call_origin origin;
    struct open_call *decision;
    struct open_call *keeping; /* apart from decision, whose answer the home's share still uses */
    struct search_round *search;
    struct label_merge *label_merge; /* of a label query, which borrows the shares' replies */
    uint64_t token;
    int64_t time_ms;           /* at which the last of its keys was locked */
    enum call_outcome refusal; /* CALL_DONE: there was none */
    uint32_t refusing_shard;
    struct run_reports reported;
    struct share *lacking; /* the first whose reply run_merge has missed */

    /* A spare run keeps the memory of these. */
    struct list link;
    struct buf reply;
    struct buf trace; /* of the scripts that have run here, on lent values */
    struct buf tape;
    struct buf steps;
    struct share *shares[LIMIT_SHARDS];
    uint8_t positions[LIMIT_SHARDS]; /* of each shard's share, plus 1 */
};

/* The share that checks and stores the number of a write. It is the home, unless definitions have
 * made shard 0 the home instead. */
static inline struct share *run_number_share(const struct run *run)
{
    return run->shares[run->number_position];
}

static inline bool run_is_lent(const struct run *run)
{
    return run->strategy == STRATEGY_LENT;
}

static inline bool run_is_sweep(const struct run *run)
{
    return run->strategy == STRATEGY_SWEEP;
}

static inline bool run_is_confined(const struct run *run)
{
    return forward_item_at(run->session->forwarding, 0)->is_confined;
}

/* A confined script that has escaped runs again with its whole shard locked. It then meets no other
 * lock, and a key of another shard is its error. A confined FLUSHALL or KEYS takes that lock too.
 */
static inline bool run_locks_own_shard(const struct run *run)
{
    return run_is_confined(run) &&
           (forward_item_at(run->session->forwarding, 0)->has_escaped || run->planning.walks_keys);
}

static inline struct forward_tries *run_tries(const struct run *run)
{
    return &run->session->forwarding->tries;
}

/* Whether its commands run in log entries. */
static inline bool run_is_logged(const struct run *run)
{
    return !run->is_read || run->form == RUN_SHARED;
}

/* Whether it checks its reads in a second round, as shards below feature level 5 need. */
static inline bool run_rechecks(const struct run *run)
{
    return run->form == RUN_VALIDATED && !run->has_rounds;
}

/* The last entry of a shard whose changes an answer reflects fully. */
static inline uint64_t run_shown_index(const struct run *run, const struct call_answer *answer)
{
    return !run_is_logged(run) || answer->index == 0 ? answer->index : answer->index - 1;
}

/* The reads of a computed command are not the client's. */
static inline bool run_traces_misses(const struct run *run)
{
    return (run->session->executor->notify_classes & NOTIFY_KEY_MISS) != 0 &&
           run->strategy != STRATEGY_COMPUTED && !run_is_sweep(run);
}

static inline uint32_t run_steps_count(const struct run *run)
{
    return (uint32_t)(buf_size(&run->steps) / sizeof(struct step));
}

static inline struct step *run_step_at(const struct run *run, uint32_t position)
{
    return (struct step *)(void *)run->steps.bytes + position;
}

#endif
