/* forward_queue.h -- private: the commands in a session's forward queue. */
#ifndef QUORUM_CLIENT_FORWARD_FORWARD_QUEUE_H
#define QUORUM_CLIENT_FORWARD_FORWARD_QUEUE_H

#include "base/min_max.h"
#include "client/executor_internal.h"
#include "client/forward/forward.h"
#include "client/request/request.h"
#include "client/stats/slow_log.h"

enum { RUN_COMMANDS_MAX = 1024, RUN_BYTES_MAX = 256 * 1024, FORWARD_KEEP_BYTES = 16 * 1024 };

/* It is followed by its command, as batch_put_command_with writes it. */
struct forward_item {
    const struct command *command;
    struct waiter waiter;
    uint32_t bytes; /* of that command */
    uint64_t taken_ms;
    uint64_t number; /* of a numbered write; else 0 */
    bool is_no_touch;
    bool is_own;         /* forward_push_own */
    bool is_unconfirmed; /* as its client's login was, which ends with the connection */
    bool was_shown;      /* at the first try of a command that blocks */
    bool has_escaped;    /* from its shard, so this node runs it on lent values */
    bool is_confined;  /* a cluster client's: its scripts and keyless commands stay in its shard */
    bool has_searches; /* among the commands of its transaction */
    bool only_reads;   /* If false, a transaction runs its queries under its locks. */
    bool has_shards;
    uint32_t last_kill; /* its newest entry in forwarding.kills, from 1; 0: it has none */
    uint64_t shards;    /* forward_item_shards; valid with has_shards */

    enum request_state state;
    size_t reply_at; /* in forwarding.replies */
    size_t reply_size;
    uint64_t token;
    uint64_t took_us;
    struct slow_spread spread; /* zero unless took_us includes the waiting for other shards */
    /* For tracking: a shard that has answered, as of which entry, and by which map. */
    uint32_t shard;
    uint64_t index;
    uint64_t map_changes;
};

static inline struct forward_item *forward_item_at(const struct forwarding *forwarding, size_t at)
{
    return (struct forward_item *)(void *)(forwarding->items.bytes + forwarding->items.head + at);
}

static inline size_t forward_item_size(const struct forward_item *item)
{
    return sizeof(*item) + ((size_t)item->bytes + 7) / 8 * 8;
}

/* Time in the queue counts only while no earlier command succeeds. */
static inline uint64_t forward_waiting_since_ms(const struct forwarding *forwarding)
{
    return max_u64(forward_item_at(forwarding, 0)->taken_ms, forwarding->progress_ms);
}

/* The oldest command's request-timeout begins again at this time, if that is later. What was
 * excused before it is not excused a second time. */
static inline void forward_restart_timeout(struct forwarding *forwarding, uint64_t at_ms)
{
    const uint64_t gained_ms = minus_u64(at_ms, forward_waiting_since_ms(forwarding));
    forwarding->tries.excused_ms = minus_u64(forwarding->tries.excused_ms, gained_ms);
    forwarding->progress_ms = max_u64(forwarding->progress_ms, at_ms);
}

/* The command that a try of an item sends. */
struct slice forward_item_command(const struct forwarding *forwarding, size_t at);

/* Decodes a command into forwarder.arguments. */
const struct command_arguments *forward_decode(struct executor *executor, struct slice command);

/* Takes the next command of a transaction into forwarder.parts, and returns the row by which it
 * runs. NULL: there is none. */
const struct command *forward_next_part(struct executor *executor, struct bytes_reader *parts);

/* An item has ended. Its reply is what forwarding.replies has from reply_at on. */
void forward_item_end(struct forwarding *forwarding, size_t at, enum request_state state,
                      size_t reply_at);
void forward_item_fail(struct forwarding *forwarding, size_t at, enum request_state state,
                       const char *error);

/* Whether the next reply and the next run wait until the client has read its output. */
static inline bool forward_output_is_full(const struct session *session)
{
    return session->is_open && buf_size(&session->output) >= session->output_hold_bytes;
}

/* Has forward_turn look at the session's queue. */
void forward_make_ready(struct session *session);
/* The same after this time. The session must be neither ready nor delayed. */
void forward_delay(struct session *session, uint64_t delay_ms);
/* Makes the session ready when the queue wakes, or after delay_ms unless that is 0. */
void forward_await(struct session *session, enum wait_queue queue, uint64_t delay_ms);
/* Makes the session neither ready nor delayed. */
void forward_unschedule(struct session *session);

/* Where a command is in a queue. */
struct queue_position {
    struct forwarding *queue;
    size_t item;
    uint32_t part; /* of a transaction */
};

#endif
