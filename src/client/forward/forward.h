/* forward.h -- private: the transport for plain clients of several shards (request/request.h).
 *
 * DESIGN. Every data command of such a client joins its session's forward queue, whichever shard
 * has the keys. For the order of replies it counts as a write (session_internal.h). The queue is
 * cut into runs, of which one is under way at a time. A run is one try: it takes effect as a whole
 * or is refused, and the queue is then cut again. A run becomes calls (replica/call/calls.h).
 *
 *     forward.c          which commands are taken, and the queue
 *     forward_memory.c   makes large commands take turns while memory is short
 *     forward_window.h   makes writes wait while their shard is overloaded
 *     forward_turn.c     starts and ends runs
 *     run_refusal.c      decides what follows a refusal
 *     deliver.c          puts the replies into the output, and completes the commands
 *     run_state.h        a run, its strategies and its phases
 *     run_strategy.c     the functions of each strategy
 *     run_plan.c         divides a run into a share for each shard
 *     run_place.c        where a command runs, and in which form
 *     run_cut.c          how many commands of a pipeline make one run
 *     run_pipeline.c     the plan of such a run
 *     run_exec.c         the plan of a transaction
 *     run_split.c        commands that fall into pieces
 *     run_merge.c        makes one reply from the replies to such pieces
 *     run_compute.c      commands whose shares follow from a look at locked keys
 *     run_lend.h         commands that run here, on the values that the shards lend
 *     run_pop.h          how pops and moves avoid locks, or share them
 *     run_search.h       queries, which need a part from every shard
 *     run_define.c       changes that all shards must have before they are answered
 *     run_drive.c        the phases of a run
 *     run_commit.h       the calls of a run with exclusive locks
 *     run_clock.h        the time at which its shares run
 *     forward_joint.c    the phases of runs with shared locks, merged into one transaction
 *     joint_choice.c     which runs it merges, and which shard orders them
 *     run_conflict.c     how the next try avoids a lock that a run has met
 *     run_calls.c        its calls
 *     run_fetch.c        large replies, which come in pieces
 */
#ifndef QUORUM_CLIENT_FORWARD_FORWARD_H
#define QUORUM_CLIENT_FORWARD_FORWARD_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/heap.h"
#include "base/list.h"
#include "client/forward/forward_window.h"
#include "client/wait_queue.h"
#include "command/command.h"
#include "replica/lend/search_memo.h"
#include "wire/entry_payload.h"

struct admitted;
struct executor;
struct given_command;
struct open_call;
struct run;
struct session;
struct waiter;

/* What the tries of a session's oldest command have shown. */
struct forward_tries {
    uint64_t since_ms; /* of the first; 0: there was none */
    uint64_t since_us;
    uint64_t late_bytes;  /* a charge for its window that has shown only under its locks */
    uint64_t heavy_bytes; /* of the effects of a try whose LOCKs had announced far less */
    uint64_t excused_ms;  /* the time that busy links and long commands have cost them */
    uint32_t count;
    uint32_t conflicts;
    bool must_wait;       /* The next try waits for its window, as a first try does. */
    bool must_queue;      /* for locks */
    bool must_share;      /* it takes shared locks even if it reads, or has one shard */
    bool is_separate;     /* from the runs of other clients */
    bool was_deferred;    /* with shared locks: see cut_item.needs_own_commit */
    bool is_heavy;        /* This command alone is too costly for a shared lock or a group. */
    bool was_unsent;      /* the last try could not reach unsent_shard, and no other has begun */
    bool was_frozen;      /* The last try has met a frozen slot. */
    bool has_left_window; /* It has waited for a frozen slot, and was not charged meanwhile. */
    bool has_home;
    bool has_old_slot;
    uint8_t copies; /* how many copies of a large command this node holds; 0: not counted yet */
    uint32_t unsent_shard;
    uint64_t unsent_ms;
    uint32_t home;            /* of a shared lock that it has met */
    uint32_t old_slot;        /* has a lock that is not about to end */
    bool is_alone;            /* a shard has refused a run, perhaps for another command's sake */
    bool has_tried_first;     /* a pop from several keys has found the first one empty */
    bool has_given_way;       /* The blocked clients of this node have had their tries first. */
    uint32_t pop_position;    /* of the key whose shard is the home of a blocking pop */
    struct source_check {     /* POP_SOURCE in run_pop.h */
        uint64_t index;       /* of the first answer of the source's shard; 0: none yet */
        uint64_t map_changes; /* The index is valid only while this stays the same. */
        uint32_t found_count; /* of the checks that have found an element */
    } source;
    /* Of a lent command. What they have shown of its keys is in forwarding.reach. */
    bool has_reach;
    bool needs_locks; /* although it only reads */
    bool locks_all;
    bool may_replace;
    bool has_guessed_shard; /* it may not need one of the shards that its reach has */
    bool needs_certain_shards;
    bool needs_whole_shards; /* It has restarted too often, so it locks each of its shards whole. */
    uint32_t restarts;
    uint32_t rereads;   /* of a read that has found further keys, and still takes no locks */
    uint32_t group_max; /* runs in its group, since a larger group has failed; 0: none has */
    bool must_host;     /* It did not fit into the group of its last host. */
    bool has_memo;      /* forwarding.searches belongs to this command */
    bool has_searched;  /* a search round has answered one of its searches */
};

/* Of a session. */
struct forwarding {
    struct session *session;
    bool has_local; /* a data command may be under way that was not forwarded */
    bool is_parked; /* the oldest command waits for an element */
    bool is_held;   /* the commands wait until the client has taken its replies */
    /* The next script that is queued is one that this node has, and could not give to all shards.
     */
    bool has_unshared_script;
    /* Of CLIENT SESSION: whether a record may be missing, and the highest number that is done. */
    bool may_lack_session;
    uint64_t session_last;
    bool reads_much; /* its last run had large replies */
    uint32_t count;
    uint32_t done_count; /* of them, those whose replies wait for an earlier one */
    uint32_t run_limit;  /* commands in a run over several shards */
    uint32_t lent_limit; /* the same if they run on lent values */
    struct buf items;    /* struct forward_item */
    struct buf replies;
    struct buf traces;    /* of those replies: scripting/trace.h */
    size_t fetched_bytes; /* of large replies that the run has received so far */
    struct buf again;     /* what stands for the oldest command: forward_try_again */
    struct buf pushes;    /* invalidations that follow the replies of the run */
    struct reply to_pushes;
    struct buf own_reply;    /* forward_push_own */
    struct buf own_keys;     /* struct call_key: those that the debugger has fetched */
    uint64_t *write_indexes; /* for WAIT: the entry of its last write in each shard; NULL: none */
    struct run *run;
    struct forward_tries tries;
    struct write_ticket ticket;
    struct window_charge charge;
    struct buf reach; /* struct call_key, valid with tries.has_reach */
    struct buf slots; /* the claims of the slots that it needs whole, likewise */
    struct buf kills; /* the killed scripts of the items: run_kill.c */
    struct search_memo searches;
    uint64_t progress_ms;    /* when a command last succeeded */
    uint64_t down_shards;    /* a bit for each unreachable shard that a command has timed out for */
    uint64_t down_ms;        /* when a command last timed out */
    uint64_t links_until_ms; /* until then, its commands are expected to follow links */
    uint64_t written_ms;     /* when a write was last answered */
    struct wait_entry awaiting; /* forward_await */
    struct heap_node delay;     /* among those that are delayed, by time */
    struct list link;           /* among the sessions whose queue is not empty */
    struct list next_link;      /* among those that are ready */
    struct list large_link;     /* in forwarder.large_queues */
};

/* Counted on the node that has the client, since it started. */
struct forward_figures {
    uint64_t commands;
    uint64_t transactions; /* that took locks, and committed */
    uint64_t validated_reads;
    uint64_t conflicts; /* tries that met a lock or a change */
    uint64_t queued;    /* tries whose locks queued */
    uint64_t redirections;
    uint64_t timeouts;
    /* Scripts, transactions and SORTs that were undone on their shard, and taken over here. */
    uint64_t escapes;
    uint64_t script_restarts; /* tries of such a command that gave up their locks and began again */
    uint64_t script_rounds;   /* of further locks and trials */
    uint64_t shard_locks;     /* tries that locked at least one whole shard */
    uint64_t cluster_locks;   /* tries that locked every shard whole */
    /* The simulator checks with these that its clients reach the rarer paths. */
    uint64_t shared_commits;  /* runs that committed with shared locks */
    uint64_t joined_commits;  /* of them, those within one shard */
    uint64_t queued_commits;  /* those whose locks queued */
    uint64_t rehomed_commits; /* those whose home was not shard 0 */
    uint64_t merged_joints;   /* that began with several runs */
    uint64_t lent_pipelines;
    uint64_t stale_reads;
    uint64_t grouped_commits; /* runs that committed as members of another client's run */
    uint64_t idle_polls;      /* scripts and pops that could have written, and took no locks */
};

enum { FORWARD_HABITS = 256, FORWARD_HOSTS = 1024 };

/* What the recent runs of a script have done. */
struct script_habit {
    uint64_t hash;
    uint64_t effect_bytes; /* of its last lent run, with maxdata */
    uint32_t escapes;      /* since it last needed only one shard */
    bool is_idle;          /* its last run on lent values has changed nothing */
};

/* What the last pop or move from some keys has found: run_pop.c. */
struct pop_habit {
    uint64_t hash;
    bool is_idle;       /* It has found no element. */
    bool wants_group;   /* It has needed locks, and the next one probably will. */
    uint32_t shard;     /* that had the element */
    uint64_t locked_ms; /* how long its locks took, if it had any */
};

/* Contention among the pops that name the same keys, in any order: run_pop.c. */
struct pop_contention {
    bool has_rivals;            /* A pop has had a conflict, or has raced with a push. */
    bool is_crowded;            /* This node has too many busy clients for sweeps (run_sweep.h). */
    uint32_t sweeps_count;      /* under way */
    uint32_t streak;            /* how many pops in a row have found an element */
    uint64_t replied_ms;        /* when the last one ended */
    uint64_t own_jobs_until_ms; /* Until then, sweeps expect jobs in this node's shard. */
};

/* A slot in which a lock has refused a large write: run_conflict.c. */
struct busy_slot {
    uint32_t slot;
    uint64_t until_ms;
};

/* Of a node. */
struct forwarder {
    struct list sessions;
    struct list ready;
    struct heap delayed;
    uint64_t delays;           /* counts delays, so that sessions due together keep their order */
    struct list large_queues;  /* the sessions with large commands (forward_memory.c) */
    struct list stepping_runs; /* those that have had a round, oldest first */
    struct list unmerged_runs; /* that wait for a place in a joint */
    struct list unmerged_reads;
    struct list ended_runs; /* of a joint or a group, until forward_turn takes them */
    struct list joints;
    uint64_t decided_ms;               /* when a joint last committed */
    uint64_t shunned_ms[LIMIT_SHARDS]; /* a shard is not chosen as a home until then */
    uint64_t quickest_lock_ms;         /* of recent joints, on average */
    uint64_t slow_shards;              /* a bit for each, until slow_until_ms */
    uint64_t slow_until_ms;
    bool has_rounds; /* as in struct run, at levels_ms */
    uint64_t levels_ms;
    struct list spare_runs;
    uint32_t spare_runs_count;
    struct forward_figures figures;
    struct script_habit habits[FORWARD_HABITS];
    struct busy_slot busy_slots[FORWARD_HABITS];
    struct pop_habit pop_habits[FORWARD_HABITS];
    struct pop_contention pop_contentions[FORWARD_HABITS];
    struct run *hosts[FORWARD_HOSTS];   /* lent runs that take guests, by some of their claims */
    struct command_arguments arguments; /* of an item */
    struct command_arguments parts;     /* of its transaction */
    struct buf words;                   /* struct slice, of a piece that is put together */
    struct buf scratch;
    struct buf claims;    /* of the items that run_cut has looked at */
    struct buf read_keys; /* forward_gather_reads */
    bool lacks_read_keys;
    bool has_read_patterns;
    struct shard_window windows[FORWARD_WINDOWS];
    uint32_t full_windows;
    uint64_t reviewed_ms; /* when the choice of windows was last reviewed */
    uint64_t turn_ms;     /* when the last forward_turn with work began */
};

void forwarder_init(struct forwarder *forwarder);
/* Drops the commands of closed sessions. Call it before the replica is destroyed. */
void forwarder_deinit(struct executor *executor);

void forwarding_init(struct forwarding *forwarding);

/* Whether a command is forwarded. Queries and changes of the shared definitions are, also a cluster
 * client's. */
bool forward_takes(const struct session *session, const struct command *command,
                   const struct slice *arguments, uint32_t arguments_count);

/* Whether the next data command has to stall, because earlier ones have gone the other way, or
 * because the queue is full. */
bool forward_holds(struct session *session, bool is_forwarded);

/* Queues a command that has passed all checks. EXEC has the arguments of replica/apply/exec.h, with
 * transaction.shard_watches as its watches. */
void forward_push(struct session *session, const struct admitted *given,
                  const struct waiter *waiter);

/* For a command that has just run without calls. If a lock has kept it from changing anything, and
 * no later command has been taken, this removes its error and queues it again. The caller then
 * removes the request without completing it. */
bool forward_takes_over(struct session *session, const struct command_context *run,
                        const struct waiter *waiter, size_t reply_start);

/* Queues WATCH, EXEC or EVAL for a node command that stalls meanwhile, and that has checked
 * permissions. The reply goes to forwarding.own_reply, and the client sees nothing. That of WATCH
 * is followed by the watches, which do not become the connection's. EVAL changes nothing, and
 * unless it is refused its reply is "+" and the undeclared keys that it may use, as struct
 * call_key. */
void forward_push_own(struct session *session, const struct slice *arguments,
                      uint32_t arguments_count);

/* How the error of an EXEC begins that a shard has refused. */
#define FORWARD_ABORT_PREFIX "-EXECABORT Transaction discarded because of: "

/* The client has taken its replies, so that there is room for more. */
void forward_note_room(struct session *session);

/* Between entries: takes the answers to calls, and starts runs. True: there is more to do. */
bool forward_turn(struct executor *executor);
/* While a command is paused: if it is cut off from the log, it may never end, so the writes whose
 * calls have timed out are answered now. */
void forward_give_up(struct executor *executor);
/* Whether commands are under way, other than those that wait for an element. */
bool forward_owes_answers(const struct executor *executor);
/* When forward_turn is due again, or UINT64_MAX. */
uint64_t forward_due_ms(const struct executor *executor);

/* Where the session's next invalidation goes. As in Redis, it follows the reply of a command that
 * is under way, which may have caused it. */
struct reply *forward_reply_for_push(struct session *session);

/* ---- For a command that blocks ---- */

/* After a try that found nothing, the queue waits until one of these is called. */

/* When the oldest command was taken. */
uint64_t forward_taken_ms(const struct session *session);

/* Tries the oldest command again with these arguments, which are copied. */
void forward_try_again(struct session *session, const struct slice *arguments, uint32_t count);

/* Takes over the session's oldest write, which has been waiting on this shard. It waits on. */
void forward_adopt(struct session *session, const struct command *command, bool is_silent,
                   const struct given_command *given);

/* The oldest command is a pop that is ending with UNKNOWN. Returns its call, which waits for the
 * answer again or has its first piece. The caller closes it. NULL: no answer will come. */
struct open_call *forward_take_late_call(struct session *session);
/* For a late pop that ran on lent values, returns the reply that is valid if its call succeeds.
 * Returns an empty slice for other pops. */
struct slice forward_late_reply(const struct session *session);

/* Whether the session with this ID has writes in its queue, other than blocking commands. */
bool forward_holds_write_of(const struct executor *executor, uint64_t sender);

/* The session is closed. Its commands go on without it, but none waits for an element. */
void forward_leave(struct session *session);
/* Ends the queries that the shards are running for a session that closes. */
void forward_cancel_queries(struct session *session);
/* Frees the parts of the query that has fetched the most, which then fails or loads its rows page
 * by page. False: all parts together have at most spared_bytes. May run inside an allocation. */
bool forward_drop_query_parts(struct executor *executor, uint64_t spared_bytes);
/* The size of all parts that forward_drop_query_parts can free. */
uint64_t forward_query_parts_bytes(const struct executor *executor);
/* Gives the command and the arguments of the query whose reply comes next. False: there is none. */
bool forward_describe_query(struct session *session, struct command_context *out);

/* Answers it with this reply in the next forward_turn, and goes on with the next command. */
void forward_end_wait(struct session *session, struct slice reply);

#endif
