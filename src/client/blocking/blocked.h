/* blocked.h -- private: the clients of this node that wait in BLPOP and related commands.
 *
 * DESIGN. A blocking command is tried first, like any other command. If it finds nothing, its
 * client is parked on this node, in a queue for each of its keys. When a key gets elements, the
 * first clients in its queue try again, one for each element, and at that key alone. A try is an
 * ordinary write, so each element is popped once. If another node's client was faster, the try pops
 * nothing, and the client keeps its place. A client of BLMOVEM with EXACTLY is skipped while
 * the list is too short for it.
 *
 *                 blocked_complete              blocked_turn
 *     first try -----------------> PARKED <-----------------> TRYING_AGAIN
 *         |                          |      blocked_complete       |
 *         v popped, or an error      v time, UNBLOCK               v popped
 *      answered <--------------------+-----------------------------+
 *
 * Only two things depend on shards:
 *
 * - Wake-ups. The node looks up a key of its own shard. It knows other keys only from the events of
 *   their shards (forward/forward_events.h).
 * - The transport (request/transport.h). The try of a forwarded client goes through its forward
 *   queue. Other tries go into this shard's log, and XREAD is answered from this node's state.
 *
 * No client is answered while its try is under way, because the try may pop. If the reply to a pop
 * reaches no client, blocked_return.c puts the elements back. The commands that a client has
 * pipelined after the blocking one wait with it (followers.h). The timeout counts on this node's
 * clock, from when the command was taken or the connection's previous blocking command ended.
 */
#ifndef QUORUM_CLIENT_BLOCKING_BLOCKED_H
#define QUORUM_CLIENT_BLOCKING_BLOCKED_H

#include <stdbool.h>
#include <stdint.h>

#include "base/heap.h"
#include "base/list.h"
#include "client/blocking/blocked_key_table.h"
#include "command/command_events.h"

struct blocked_client;
struct command;
struct command_context;
struct completion;
struct executor;
struct session;

/* The events that tell of keys with new elements. */
#define BLOCKED_CLASSES (NOTIFY_READY | NOTIFY_ALL_READY)

/* Zeroed memory, then blocked_init. */
struct blocked {
    struct blocked_key_table keys;
    struct list ready; /* keys to be looked at */
    struct heap timers;
    uint32_t tries;           /* under way */
    uint64_t stir_index;      /* the entry that set them off */
    uint64_t stir_ms;         /* and when it was applied */
    struct list held;         /* sessions whose reads wait for their end */
    struct list lost_pops;    /* oldest first: blocked_return.c */
    uint32_t clients_count;   /* parked ones, those with a try under way included */
    uint64_t bytes;           /* of the arguments held */
    uint32_t groups_count;    /* clients that wait in XREADGROUP, among clients_count */
    uint32_t group_keys;      /* keys for which those clients wait */
    uint64_t hearings;        /* calls of blocked_hear that had events */
    uint64_t announced_to;    /* the leader that knows of those who wait in XREAD */
    uint32_t forwarded_count; /* forwarded clients, among clients_count */
    uint64_t *event_ms; /* when a key last had an event, by a hash of its name; NULL: none has */
    uint64_t doubt_ms;  /* when events may last have been missed */
    bool has_news;      /* a key of a forwarded client may be ready, so a turn is due */
};

void blocked_init(struct blocked *blocked, uint64_t hash_seed);
void blocked_deinit(struct blocked *blocked);

/* Whether there is room to hold the arguments of one more: LIMIT_BLOCKED_BYTES. */
bool blocked_has_room(const struct blocked *blocked, const struct slice *arguments,
                      uint32_t arguments_count);

#define BLOCKED_NO_ROOM                                                                            \
    "ERR blocked clients on this node are waiting for too many keys. Try again when some have "    \
    "been served, or use another node"

/* Takes the outcome of every command but the parts of an EXEC, on any transport. True: the reply is
 * removed from the output, and the command stays the oldest of its session. It is tried again or
 * answered later. False: the reply stands, and the client is not blocked. */
bool blocked_complete(struct session *session, const struct completion *done);

/* Call it before a first try is sent. For each key, the client of this node that has waited longest
 * tries first, because a push may not be known here yet. If several elements are not known yet, the
 * newcomer can overtake the second client in the queue. Returns whether a client tries. */
bool blocked_let_go_first(struct session *session, const struct command_context *run);

/* A forwarded command that may block is about to get its first try. True: the caller has to put the
 * try off, behind the sessions that are ready now. */
bool blocked_prepare(struct session *session, const struct command_context *run);

/* The session is closed, or its command was answered with an error: forgets what it waited for. No
 * effect on one that is not blocked. */
void blocked_leave(struct session *session);

/* Whether the client waits for an element, not only for the first try. */
bool blocked_is_parked(const struct session *session);

/* CLIENT UNBLOCK: the client is answered as after its time, or with an error. False: it is not
 * parked. */
bool blocked_unblock(struct session *session, bool is_error);

/* Answers a parked client with CLUSTERDOWN if it waits for a key of this node's shard. */
void blocked_end_for_disk(struct session *session);

/* Sends a blocked client to another shard if one of its keys matches. */
void blocked_redirect_where(struct session *session,
                            bool (*matches)(const struct executor *executor, struct slice key));

/* Takes what handlers told of keys with new elements (notify.h). */
void blocked_hear(struct executor *executor);

/* Answers those whose time is over and proposes tries, a bounded number; true while there are more
 * to be proposed at once. */
bool blocked_turn(struct executor *executor);
/* When it is to be called for the next one, or UINT64_MAX. */
uint64_t blocked_due_ms(const struct executor *executor);

/* Has the leader tell this node of every commit at once, because its clients wait. */
void blocked_announce(struct executor *executor);

/* ---- Events for the clients of any shard ---- */

/* Makes the name of a NOTIFY_READY of this shard say what the key holds. It borrows from text. */
void blocked_describe_event(struct executor *executor, struct command_event *event,
                            struct buf *text);
/* Takes such an event of any shard. */
void blocked_take_event(struct executor *executor, uint32_t shard,
                        const struct command_event *event);
/* Any key of a database may have changed. LIMIT_DATABASES stands for all databases. */
void blocked_doubt(struct executor *executor, uint32_t database);

/* ---- Pops whose reply reaches no client: blocked_return.c ---- */

/* Keeps a pop whose reply reaches no client. Another write may leave earlier pops done. session is
 * NULL if the write was applied after its client had got UNKNOWN. blocked_complete calls it. */
void blocked_note_write(struct executor *executor, struct session *session,
                        const struct completion *done);

/* Takes late answers, and undoes the pops whose connections have no more writes under way. Call it
 * between entries. */
void blocked_give_back(struct executor *executor);

/* Whether elements are on their way back to another shard. */
bool blocked_is_giving_back(const struct blocked *blocked);

/* Leaves the kept pops of this shard's log done, because later writes may have been applied unseen.
 */
void blocked_forget_pops(struct blocked *blocked);
/* Drops all kept pops, and closes their calls. Call it before the replica is destroyed. */
void blocked_drop_pops(struct blocked *blocked);

/* ---- Reads behind tries: blocked_reads.c ---- */

/* The entry being applied put elements where somebody waits. */
void blocked_note_stir(struct executor *executor);

/* Whether the session's next read is to wait. is_watched: it is a forwarded transaction after
 * WATCH, which waits for any client's push, as it would behind the tries in one shard's log. */
bool blocked_holds_read(struct session *session, bool is_watched);

/* Answers the reads that have waited long enough. */
void blocked_release_reads(struct executor *executor);
/* When the next ones have, or UINT64_MAX. */
uint64_t blocked_release_ms(const struct executor *executor);
/* The time at which blocked_holds_read stops holding reads at the latest, or 0 if it holds none. */
uint64_t blocked_hold_end_ms(const struct executor *executor);

#endif
