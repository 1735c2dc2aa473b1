/* calls.h -- runs commands on any shard, this node's own included: what the layers above may ask.
 *
 * A call (wire/shard/shard_call.h) goes to one shard, and is sent again to its nodes until one of
 * them answers. The shard's log applies it at most once.
 *
 *     call_links.c      the origin's open calls, their answers and their deadlines
 *     call_reach.c      whether a shard can serve the calls of this origin
 *     call_send.c       when the origin sends them, and to which node
 *     call_serve.c      a node of the called shard proposes them, and sends the answers
 *     call_read.c       it answers reads, and granted locks, from its state
 *     call_look.c       runs the reads of one call
 *     call_query.h      reads of indexes, which may take many turns
 *     call_apply.c      a call at its place in the log
 *     call_step.c       further locks, values and trials for a transaction that holds a lock
 *     call_time.h       the time at which the shares of a transaction run
 *     call_origins.c    which calls of each origin were applied
 *     call_answers.h    their answers, until the origin has them
 *     locks.h           the locks of transactions
 *     decisions.h       the records of committed transactions
 *     sequencer.h       a leader orders the transactions that have shared locks
 *     receipts.h        what the participants keep of that order, in case the home is lost
 *     call_restore.h    the locks and records of a lost shard, on the nodes that replace it
 *     call_recovery.c   a leader ends the transactions whose origin is gone
 *
 * While a call runs for long, the replies to the origin's heartbeats report that, and each extends
 * the call's deadline. The heartbeats also keep a leader from ending the origin's locks, so a
 * follower sends them to its own leader too. The calls that end transactions never wait for flow
 * control.
 *
 * A pipeline stops after 256 KB of replies or one share of steps, and the origin sends the rest
 * again. All nodes stop at the same command, because they count only deterministic replies; any
 * other reply ends the run. A pipeline that writes to several shards cannot stop, so each shard
 * estimates its cost before the decision, and the origin halves a run that is refused. A command
 * that cannot be estimated may only be the last of such a run. A shard also defers calls while its
 * answers wait to be sent, or are likely to fill its budget.
 */
#ifndef QUORUM_REPLICA_CALL_CALLS_H
#define QUORUM_REPLICA_CALL_CALLS_H

#include <stdbool.h>
#include <stdint.h>

#include "wire/shard/shard_call.h"

struct open_call;
struct replica;

/* Whether this node belongs to a cluster of several shards, so that clients' commands need calls.
 */
bool calls_are_needed(const struct replica *replica);

/* The shard that probably owns a slot; SHARD_NONE: none is known. */
uint32_t calls_find_owner(struct replica *replica, uint32_t slot);

/* Grows whenever that function may have changed its answers. */
uint64_t calls_map_changes(struct replica *replica);

/* False while none of a shard's nodes responds. Asking makes this node try to reach one. */
bool calls_can_reach(struct replica *replica, uint32_t shard);
/* The longest time that a write of this node has recently waited for a shard's answer. Calls that
 * queue for a lock do not count, because another shard may be the cause. Unlike locks.commit_ms,
 * which the serving node averages over all origins, it includes this node's link and its queue. */
uint64_t calls_write_delay_ms(const struct replica *replica, uint32_t shard);
/* Whether a shard has last reported that its locks wait only for work that makes progress. */
bool calls_are_locks_advancing(struct replica *replica, uint32_t shard);
/* The estimated round trip to a shard, without the time in queues. */
uint64_t calls_round_trip_ms(struct replica *replica, uint32_t shard);
/* The shortest round trip to a shard since its link was last idle, which a queue cannot raise. */
uint64_t calls_least_trip_ms(const struct replica *replica, uint32_t shard);

/* Whether a hung disk keeps this node from writing to it: the disk of its leader or of too many
 * followers, or for the own shard that of this node. Reads may still work. */
bool calls_is_shard_stalled(const struct replica *replica, uint32_t shard);
/* Whether the shard's last answer said that it cannot commit. A node that is new, or has lost its
 * leader, knows that before it has the shard's status. */
bool calls_has_heard_of_stall(struct replica *replica, uint32_t shard);

/* Whether it is stalled, or has been unreachable for a second. Shorter silences are common under
 * overload. */
bool calls_is_shard_down(struct replica *replica, uint32_t shard);
/* As calls_is_shard_down, but a short election in this node's own shard does not count.
 *
 * A transaction checks this for all its shards whenever it gets a lock, and gives up if one has
 * failed. Otherwise each transaction in a queue would hold that lock in turn while it waits for the
 * failed shard, and a decision would keep its record until that shard recovers. */
bool calls_has_shard_failed(struct replica *replica, uint32_t shard);

/* The index of an entry that a shard is known to have committed; 0: none is known. */
uint64_t calls_known_index(const struct replica *replica, uint32_t shard);

/* This node as the subject of a call. */
struct call_origin calls_origin(const struct replica *replica);

/* Whether that name changes as soon as all calls are closed. No new work should begin then. */
bool calls_is_renewing(const struct replica *replica);

/* ---- One call ---- */

/* Takes the next number for a call that is logged, or for a CALL_READ. The call stays open, and its
 * number valid, until calls_close. owner is what calls_take_answered returns for it. */
struct open_call *calls_open(struct replica *replica, uint32_t shard, bool is_read, void *owner);
/* The same for the RUN that decides a transaction. Once that is sent, only the home can end the
 * transaction's locks. So it stays unsent until the home has shown a majority since this moment,
 * and has answered lately. Unless the caller awaits a LOCK there, an empty read shows the majority.
 */
struct open_call *calls_open_decision(struct replica *replica, uint32_t home, bool locks_home,
                                      void *owner);
uint64_t calls_number(const struct open_call *open);
uint32_t calls_shard(const struct open_call *open);
/* The generation of its shard's last replacement when it was opened; 0: there was none. */
uint64_t calls_replacement(const struct open_call *open);
/* Whether its shard was removed or replaced since it was opened. Another one may have that number
 * now. */
bool calls_is_shard_gone(const struct replica *replica, const struct open_call *open);

/* Sends it, once. Its number and catalog are filled in, and it is copied. Unless an answer comes
 * before the monotonic deadline, the outcome is CALL_UNSENT or CALL_UNKNOWN. Each report that the
 * shard is still running the call moves the deadline to request-timeout from then. Time on a busy
 * link does not count, nor does time in which a lock waits for a transaction on a busy link. */
void calls_send(struct replica *replica, struct open_call *open, const struct call *call,
                uint64_t deadline_ms);

/* Ends a READ, a LOCK or an unsent call before its deadline if its shard has been unreachable for a
 * second, because healthy shards are waiting for it. */
void calls_give_up_when_down(struct open_call *open);

/* A deadline that is never reached, and to which times can still be added. */
#define CALLS_NO_DEADLINE (UINT64_MAX / 4)

/* Sends a call again whose outcome is CALL_UNKNOWN, without a deadline and without an owner. It
 * still takes effect at most once, so its origin and its shard must not have changed. */
void calls_resume(struct replica *replica, struct open_call *open);

/* Returns NULL if open is NULL or has no answer yet. The answer is borrowed until calls_close. */
const struct call_answer *calls_answer(const struct open_call *open);

/* Frees the answer to a read, except for its outcome, token, whole_size and trace. */
void calls_drop_replies(struct open_call *open);

/* What the clock_ms of its answer shows, together with those of recent locks. */
struct clock_offset calls_clock_offset(const struct open_call *open);

/* Whether it is answered, and calls_take_answered will not return it any more. */
bool calls_is_taken(const struct open_call *open);

/* Returns the call, which now needs one more calls_close. It must have an answer, and
 * calls_take_answered will not return it any more. */
struct open_call *calls_share(struct open_call *open);

/* Frees it. A call without an answer may still take effect. NULL is allowed. */
void calls_close(struct open_call *open);

/* Sends a call whose answer nobody needs. A lazy one waits a little for other calls to share its
 * log entry. */
void calls_send_unheard(struct replica *replica, uint32_t shard, const struct call *call,
                        bool is_lazy);

/* The owner of the next call that has been answered, once for each call; NULL: there is none. Calls
 * that were opened without an owner are left out, and calls_answer has to be asked for them.
 * excused_ms gets the time that busy links have cost the call. */
void *calls_take_answered(struct replica *replica, uint64_t *excused_ms);

/* ---- This shard's part in transactions ---- */

/* Whether a transaction has locked a key. An empty slice without bytes stands for any key. */
bool calls_is_locked(const struct replica *replica, struct slice key);

/* Whether that lock is shared, so that others may follow it without a gap. */
bool calls_is_locked_shared(const struct replica *replica, struct slice key);

/* Whether a key of the slot was locked in the last few seconds. HASH_SLOTS stands for any slot. */
bool calls_was_locked(const struct replica *replica, uint32_t slot);

/* Whether the last hidden value of some lock is a string, which may still be growing. */
bool calls_are_hiding_string(const struct replica *replica);

/* The client of the call whose commands or effects are being applied; else 0. */
uint64_t calls_applied_client(const struct replica *replica);
/* While a call's commands are applied: whether CALL_IS_PERMITTED exempts them from ACL checks. */
bool calls_is_permitted(const struct replica *replica);
/* The node that has sent the call whose commands are being applied; else 0. */
uint64_t calls_applied_node(const struct replica *replica);

/* Whether this node needs the answer to the running call only if another node fails. */
bool calls_answer_is_spare(const struct replica *replica);

/* Where the commands of the running call write their trace; NULL: none runs, or it wants none. */
struct buf *calls_trace(struct replica *replica, bool *wants_arguments);
/* The same if that call has CALL_TRACES_MISSES. */
struct buf *calls_trace_of_misses(struct replica *replica);

struct call_figures {
    uint64_t locks;          /* granted */
    uint64_t queued_locks;   /* waiting for earlier ones */
    uint64_t oldest_lock_ms; /* since this node has applied it; 0: there is none */
    uint64_t decisions;      /* committed here, and not yet known to be finished everywhere */
    /* Since this node has started. */
    uint64_t served;    /* calls that it has answered */
    uint64_t recovered; /* transactions that it has ended for their origin */
};
void calls_get_figures(const struct replica *replica, struct call_figures *out);

#endif
