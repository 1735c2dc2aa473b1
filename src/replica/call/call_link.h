/* call_link.h -- private: an origin's link to one shard, shared by the files that use it. */
#ifndef QUORUM_REPLICA_CALL_CALL_LINK_H
#define QUORUM_REPLICA_CALL_CALL_LINK_H

#include "replica/call/calls_internal.h"

struct open_call {
    struct list link; /* in a list of its link, or among the answered */
    struct call_link *to;
    void *owner;
    uint64_t number;
    uint32_t target;   /* of the link, when the call was opened */
    uint64_t replaced; /* calls_replacement */
    uint32_t sharers;  /* calls_share */
    bool is_read;
    bool is_unheard;
    bool is_impatient; /* calls_give_up_when_down */
    bool is_awaited;   /* calls_send has had it, and there is no answer yet */
    bool is_answered;
    bool is_lost;             /* a node has answered so, and the others were asked */
    uint64_t reported_number; /* by which a progress report names it */
    uint64_t held_lock;       /* the number of the LOCK under which it runs, or 0 */
    uint64_t queued_ms;
    uint64_t budget_ms; /* the time that calls_send has given it */
    uint64_t first_deadline_ms;
    uint64_t deadline_ms;
    uint64_t excused_ms; /* the time that busy links have cost it */
    uint64_t spared_ms;  /* its answer may be on a busy link, so it stays open until then */
    struct buf bytes;    /* the call, and later its answer */
    struct call_answer answer;
    struct clock_offset offset;
    /* For call_send.c. */
    bool is_lock;
    bool queues;             /* CALL_QUEUES */
    bool is_plain_read;      /* Its progress reports mean a queue for the disk, never a lock. */
    bool is_decision;        /* calls_open_decision */
    struct open_call *probe; /* the empty read of a decision, which owns it; or NULL */
    uint32_t sendings;
    uint64_t message;      /* the number of the last message that had it */
    uint64_t window_bytes; /* its part of unanswered_bytes */
    uint64_t waiting_ms;   /* since when nothing explains that it has no answer */
};

/* Calls by their numbers. */
struct window {
    uint64_t first;
    struct buf calls; /* pointers; NULL for one that is closed, which the first never is */
};

/* The node that has the link's calls. */
struct called_node {
    uint64_t least_trip_ms; /* the shortest round trip since the link was last idle */
    uint64_t echoed_ms;     /* when a round trip was last measured; 0: never */
    char address[LIMIT_ADDRESS_BYTES];
    enum { FLOW_UNKNOWN, FLOW_CONTROLLED, FLOW_ABSENT } flow; /* absent in version 0.3.0 */
    bool is_paused;
    bool is_delayed;
    bool is_stalled;
    uint64_t asked_ms;  /* of the link, when that went down */
    uint64_t delivered; /* the last message that it has acknowledged */
    uint64_t received;  /* the last message from it */
    uint64_t unacknowledged_bytes;
};

struct call_link {
    uint32_t shard;
    uint32_t target;
    struct window windows[2]; /* by is_read */
    struct list spares;       /* closed calls that keep their memory */
    uint32_t spares_count;
    /* By is_read: the lowest number that was answered since the last review; 0: none. */
    uint64_t lowest_answered[2];
    uint64_t answered_bytes; /* of answers and their calls, since they last counted as progress */
    uint64_t reviewed_ms;
    uint64_t tick_ms;
    uint64_t wanted_ms;         /* it stays active until then */
    struct clock_offset offset; /* as the answers to locks have shown it */
    uint64_t offset_ms;         /* when the last of them came; 0: there was none */
    /* Held calls stay unsent until the shard has answered a read without reporting a higher
     * incarnation. Otherwise they could not be sent again under a new one. */
    bool knows_incarnation;
    bool is_probing; /* an empty read is open for that purpose */
    /* The choice of a node. */
    bool is_down;
    uint64_t up_ms;                    /* of the last turn that it began without being down */
    uint32_t tries;                    /* of nodes, since it went down */
    char address[LIMIT_ADDRESS_BYTES]; /* for heartbeats; "": this node, or none yet */
    uint64_t chosen_ms;
    uint64_t asked_ms;    /* of the first message since the last answer; 0: there is none */
    uint64_t asked_bytes; /* since then */
    /* Flow control. */
    struct called_node node;
    struct list held;   /* unsent calls that need room in the window */
    struct list urgent; /* unsent calls that do not */
    /* Decisions that stay unsent until the shard proves healthy, so their locks can still end. */
    struct list doubted;
    uint64_t heard_ms;
    bool must_send;
    bool has_loss; /* lost has grown since the last review */
    uint64_t sent; /* the number of the last message with calls */
    uint64_t lost; /* the calls of messages up to this number are sent again */
    uint64_t unanswered_bytes;
    uint64_t write_delay_ms; /* calls_write_delay_ms */
    uint64_t write_delay_noted_ms;
    uint64_t round_trip_ms; /* without the lag */
    uint64_t lag_ms;        /* shard_lag_ms in this turn; 0 while the link is down */
};

static inline bool call_link_is_own(const struct replica *replica, const struct call_link *link)
{
    return link->shard == replica->shards->state.number;
}

/* The link to a shard. The first use creates it. */
struct call_link *call_link_of(struct replica *replica, uint32_t shard);

/* A shard counts as down once its link has been down for this long. */
enum { CALL_PATIENCE_MS = 600 };

/* ---- call_send.c ---- */

/* Queues an encoded call for its first sending. */
void call_send_queue(struct replica *replica, struct open_call *open, const struct call *call);
/* The call is answered or closed. It leaves its list and the window. */
void call_send_end(struct open_call *open);
/* Ends an answered call. After a slow commit, this node reports itself as delayed. Under load, its
 * transactions hold their locks for seconds, and shards must not treat them as stuck. */
void call_send_complete(struct replica *replica, struct open_call *open);

/* Whether the last message with this call has left the network, as far as the origin can tell. */
bool call_send_is_delivered(const struct open_call *open);
/* Whether this is an unsent decision for a home that cannot commit. Such a home still answers
 * reads, and may have granted its lock before the stall. */
bool call_send_is_withheld(const struct replica *replica, const struct open_call *open);
/* Whether a window that it may be waiting for has moved since the last review. */
bool call_send_is_advancing(const struct open_call *open);

/* The steps of a turn, in their order. The second and third form a review of all awaited calls. */
void call_send_choose_node(struct replica *replica, struct call_link *link);
void call_send_review(struct replica *replica, struct open_call *open);
void call_send_heartbeat(struct replica *replica, struct call_link *link);
void call_send_calls(struct replica *replica, struct call_link *link);

/* A valid SHARD_MESSAGE_ANSWERS has arrived. Without answers, it is the echo of a heartbeat. */
void call_send_note_answers(struct replica *replica, struct call_link *link,
                            const struct shard_message *message, bool has_answers);
/* After its answers were taken: queues the decisions that are no longer doubted. */
void call_send_end_doubts(struct replica *replica, struct call_link *link);
/* Extends the deadline of an awaited call if the report of progress is about it. */
void call_send_note_progress(struct replica *replica, struct open_call *open,
                             const struct call_answer *report);

#endif
