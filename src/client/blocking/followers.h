/* followers.h -- private: the commands that a client has pipelined after a blocking command.
 *
 * DESIGN. Writes must not run while that command blocks, and only the log can tell whether it does.
 * So they are sent directly after it in the same batch, marked BATCH_FOLLOWS. If the command finds
 * nothing, every node passes over them, which proves that they were not done. The client's node
 * keeps them, and sends them again once the command is answered. A write that cannot go into the
 * same batch, or one below LEVEL_FOLLOWING_WRITES, stalls instead.
 *
 * A command is checked when it is taken, which may be long before its turn. So nothing is taken
 * after a command that will probably block, no command is refused while an earlier one may block,
 * and a write that is sent again is checked again.
 *
 * A read after the blocking command must see every write that was acknowledged before the wait
 * ended. If an entry ends the wait, the state after that entry has them. A timeout, CLIENT UNBLOCK
 * or a failure has no place in the log, so the reads that are queued then wait for a new round.
 *
 * XREAD BLOCK is a read, and other nodes would not know whether it blocks. When it comes after
 * unanswered writes, it therefore goes through the log too.
 *
 * If most commands of a long pipeline block, sending all the rest each time would fill the log. A
 * window limits the blocking commands in flight. It shrinks to one when writes are passed over, and
 * grows by one for each command that does not block.
 */
#ifndef QUORUM_CLIENT_BLOCKING_FOLLOWERS_H
#define QUORUM_CLIENT_BLOCKING_FOLLOWERS_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/slice.h"

struct command;
struct session;
struct waiter;

/* Of a session. Both buffers together hold at most the commands of one batch. */
struct followers {
    uint32_t tries_count;   /* first tries of blocking commands that are in a batch */
    uint32_t reads_count;   /* XREAD BLOCK in the session's queue */
    uint32_t kept_count;    /* writes in the two buffers */
    uint32_t window;        /* no write follows this many tries */
    bool is_stalled;        /* kept writes wait for the end of a pause, or for room */
    uint64_t since_ms;      /* from when the timeout of the oldest blocking command counts */
    uint64_t resumed_ms;    /* when a blocking command or a stall last ended */
    uint64_t round;         /* joined when a wait last ended without an entry; 0: none */
    uint64_t round_writes;  /* the session's writes that were answered then */
    struct buf passed_over; /* writes that came back since the last sending */
    struct buf held;        /* later writes that came back before, and were not sent again yet */
};

void followers_init(struct followers *followers);
void followers_deinit(struct followers *followers);

/* Whether writes wait to be sent again. The session takes no command then. */
static inline bool followers_are_held(const struct followers *followers)
{
    return buf_size(&followers->passed_over) > 0 || buf_size(&followers->held) > 0;
}

/* A blocking command or a stall has ended, so the timeouts of the commands after it begin. */
static inline void followers_restart_timeout(struct followers *followers, uint64_t now_ms)
{
    followers->since_ms = followers->resumed_ms = now_ms;
}

/* Whether the next command comes after one that may still block. */
static inline bool followers_may_wait(const struct followers *followers)
{
    return followers->tries_count > 0 || followers->reads_count > 0;
}

/* A blocking command is about to be taken. If it will probably block, later commands stall. */
void followers_look_ahead(struct session *session, const struct command *command,
                          const struct slice *arguments, uint32_t arguments_count);

/* Whether the session's next write has to stall for an earlier blocking command. */
bool followers_hold_write(const struct session *session);

/* Whether XREAD BLOCK with these arguments should go through the log. */
bool followers_want_read(const struct session *session, const struct slice *arguments,
                         uint32_t arguments_count);

/* A command goes into the batch. Returns the BATCH_* flags for its database. */
uint32_t followers_note_taken(struct session *session, bool may_block);

/* XREAD BLOCK goes into the session's queue, and leaves it. */
void followers_note_read(struct session *session);
void followers_note_read_ended(struct session *session);

/* The first try of a blocking command was applied or given up. is_served: it was applied, and the
 * client does not block. */
void followers_note_tried(struct session *session, bool is_served);

/* A blocked client was answered with a timeout or an error, and its command has left the session.
 * The reads in its queue join a new round. */
void followers_renew_reads(struct session *session);

/* Keeps a write that the log has passed over (replica/audience.h). */
void followers_hold(struct session *session, const struct waiter *waiter, struct slice command,
                    uint32_t arguments_count);

/* Sends kept writes again, as far as no blocking command is before them. False: the next one cannot
 * be refused until earlier writes have ended, so call again in the next turn. */
bool followers_send(struct session *session);

#endif
