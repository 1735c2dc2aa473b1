/* blocked.h -- private: the clients of this node that wait in BLPOP and its kin.
 *
 * DESIGN. A blocking command is tried first, as any write, through the log. If it pops nothing, its
 * client is parked on this node, in a queue for each of its keys. When an applied entry puts
 * elements at a key, this node proposes another try for the first in the queue, that pops from this
 * key alone; as many at once as there are elements. A try is an ordinary entry, so what it pops is
 * popped once, in the log's order; if another node's client was faster, it pops nothing, and the
 * client waits on in its place.
 *
 *                  blocked_begin               blocked_turn
 *     first try -----------------> PARKED <-----------------> TRYING_AGAIN
 *         |                          |       blocked_stays         |
 *         v popped, or an error      v time, UNBLOCK               v popped
 *      answered <--------------------+-----------------------------+
 *
 * The commands that a client has pipelined after the blocking one wait with it (followers.h).
 *
 * XREAD needs no entry: it is first run as any read is, and then answered from this node's own
 * state as soon as that has something new (blocked_streams.c).
 *
 * Nobody is answered while a try of his is under way: it may pop. A client that goes while it is
 * parked leaves no trace; for one that goes while a try is under way, see blocked_give_back. A
 * change of leader is no event here: tries are sent again like all writes. The time to wait counts
 * on this node's clock from when the command was taken, or when the
 * connection's blocking command before it was answered.
 */
#ifndef QUORUM_CLIENT_BLOCKING_BLOCKED_H
#define QUORUM_CLIENT_BLOCKING_BLOCKED_H

#include <stdbool.h>
#include <stdint.h>

#include "base/list.h"
#include "client/blocking/blocked_key_table.h"
#include "command/command_events.h"

struct applied_command;
struct command_arguments;
struct executor;
struct session;
struct blocked_client;

/* The clients whose commands are forwarded. */
struct blocked_forwarded {
    struct blocked_key_table keys;
    uint64_t *ready_ms; /* when a key last had an event, by a hash of its name; NULL: none has */
    uint64_t doubt_ms;  /* when events may last have been missed */
    bool has_news;      /* for blocked_turn */
};

/* Zeroed memory, then blocked_init. */
struct blocked {
    struct blocked_key_table keys;
    struct list ready;              /* keys to be looked at */
    struct blocked_client **timers; /* a heap: who is due earliest comes first */
    uint32_t timers_count;
    uint32_t timers_capacity;
    uint32_t tries;          /* under way */
    uint64_t stir_index;     /* the entry that set them off */
    uint64_t stir_ms;        /* and when it was applied */
    struct list held;        /* sessions whose reads wait for their end */
    struct list lost_pops;   /* oldest first: blocked_return.c */
    uint32_t clients_count;  /* parked ones, those with a try under way included */
    uint64_t bytes;          /* of the arguments held */
    uint32_t groups_count;   /* clients that wait in XREADGROUP, among clients_count */
    uint32_t group_keys;     /* keys for which those clients wait */
    uint64_t hearings;       /* calls of blocked_hear that had events */
    uint64_t announced_to;   /* the leader that knows of those who wait in XREAD */
    uint32_t settling_count; /* forwarded clients that do not know yet what "$" stands for */
    struct blocked_forwarded forwarded;
};

void blocked_init(struct blocked *blocked, uint64_t hash_seed);
void blocked_deinit(struct blocked *blocked);

/* Whether there is room to hold the arguments of one more: LIMIT_BLOCKED_BYTES. */
bool blocked_has_room(const struct blocked *blocked, const struct slice *arguments,
                      uint32_t arguments_count);

#define BLOCKED_NO_ROOM                                                                            \
    "ERR blocked clients on this node are waiting for too many keys. Try again when some have "    \
    "been served, or use another node"

/* The first try of an open session's oldest request has run, and its reply is in the output from
 * before on. True: it found nothing, so the reply is removed and the client is parked. */
bool blocked_begin(struct session *session, const struct command_context *run, bool is_silent,
                   size_t before);

/* Before its first try goes into the batch: this node's client that has waited longest for one of
 * its keys tries first, for what was pushed there may only not be known here yet. One try, not one
 * for each who waits: where several elements are not known yet, the newcomer may overtake the
 * second in the queue. */
void blocked_let_go_first(struct session *session, const struct command *command,
                          const struct slice *arguments, uint32_t arguments_count);

/*
 * A try for a parked session was applied, and ended with miss. True: its reply was void and is gone
 * from the session's output, back to the size before it, for the client waits on, or was answered
 * here instead. False: the reply stands, and the client is not blocked any more.
 */
bool blocked_stays(struct session *session, enum command_miss miss, size_t before);

/* A try for a session that is parked was not sent in time, and dropped: it is to be repeated.
 * False: it was the first one, whose client is to be told. */
bool blocked_try_dropped(struct session *session);

/* The session is closed, or its command was answered with an error: forgets what it waited for. No
 * effect on one that is not blocked. */
void blocked_leave(struct session *session);

/* Whether the client waits for an element, not only for the first try. */
bool blocked_is_parked(const struct session *session);

/* CLIENT UNBLOCK: the client is answered as after its time, or with an error. False: it is not
 * parked. */
bool blocked_unblock(struct session *session, bool is_error);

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

/* ---- Forwarded clients: blocked_forwarded.c ---- */

#define BLOCKED_FORWARDED_CLASSES (NOTIFY_READY | NOTIFY_ALL_READY)

/* Makes the name of a NOTIFY_READY of this shard say what the key holds. It borrows from text. */
void blocked_forwarded_describe(struct executor *executor, struct command_event *event,
                                struct buf *text);
/* Takes such an event of any shard. */
void blocked_forwarded_hear(struct executor *executor, uint32_t shard,
                            const struct command_event *event);
/* Any key of a database may have changed. LIMIT_DATABASES stands for all databases. */
void blocked_forwarded_doubt(struct executor *executor, uint32_t database);

/* ---- Pops whose reply reaches no client: blocked_return.c ---- */

/* A whole command was applied. If it popped for a client of this node that is gone or got UNKNOWN,
 * the pop is kept to be undone. Any other write leaves the kept pops of its connection done. */
void blocked_note_applied(struct blocked *blocked, const struct applied_command *command);

/* Undoes the kept pops whose connections have no more writes in a batch. Call it between entries.
 */
void blocked_give_back(struct executor *executor);

/* Undoes what a forwarded command, the last of a closed session, has popped. */
void blocked_give_back_forwarded(struct session *session, const struct command *command,
                                 const struct command_arguments *arguments, struct slice reply);

/* Leaves all kept pops done, because later writes may have been applied unseen. */
void blocked_forget_pops(struct blocked *blocked);

/* ---- Reads behind tries: blocked_reads.c ---- */

/* The entry being applied put elements where somebody waits. */
void blocked_note_stir(struct executor *executor);

/* Whether the read at the head of a session's queue, which could be answered, is to wait. */
bool blocked_holds_read(struct session *session);

/* Answers the reads that have waited long enough. */
void blocked_release_reads(struct executor *executor);
/* When the next ones have, or UINT64_MAX. */
uint64_t blocked_release_ms(const struct executor *executor);

#endif
