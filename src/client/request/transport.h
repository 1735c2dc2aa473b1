/* transport.h -- private: what blocking commands and transactions need from the transport of a
 * data command (request.h).
 *
 * direct_transport.c has the functions for this node's own shard, and forward/forward_transport.c
 * has those for calls to any shard.
 */
#ifndef QUORUM_CLIENT_REQUEST_TRANSPORT_H
#define QUORUM_CLIENT_REQUEST_TRANSPORT_H

#include "client/request/request.h"
#include "replica/resources/disk_full.h"

struct blocked_client;
struct blocked_key;
struct open_call;
struct transaction;

struct data_transport {
    /* ---- Waiting: blocking/blocked.h ---- */

    /* Whether a parked client learns of new stream entries from the shards' events, and fetches
     * them with a try. Otherwise this node looks at its own state. */
    bool uses_events;
    /* When the timeout of the session's oldest command began. */
    uint64_t (*waits_since_ms)(const struct session *session);
    /* Starts and stops watching the keys of a client that has its places in their queues. */
    void (*watch)(struct blocked_client *client);
    void (*unwatch)(struct blocked_client *client);
    /* Whether the client can wait on when one of its keys has left this shard. */
    bool (*follows_moved_keys)(const struct blocked_client *client);
    /* Ends the wait with this reply, and frees the client. */
    void (*end_wait)(struct blocked_client *client, struct slice reply);

    /* ---- Trying again ---- */

    /* Whether a try at this key would be refused now, for a reason that the client must not see. */
    bool (*is_held_up)(const struct blocked_client *client, const struct blocked_key *key);
    /* Sends the client's command again with these arguments, which are copied. */
    void (*try_again)(const struct blocked_client *client, const struct slice *arguments,
                      uint32_t count);
    /* Why a try has taken nothing. */
    enum command_miss (*find_miss)(const struct completion *done);
    /* Whether a try's COMMAND_MISS_WRONG_TYPE is about the key that it waits for. */
    bool (*blames_source)(const struct blocked_client *client);
    /* A consumer's try has got this error for its stream or group. Sets the client's ending. */
    void (*note_loss)(struct blocked_client *client, struct slice error);

    /* ---- Putting back: blocking/blocked_return.c ---- */

    /* Whether a connection's next write is taken only after its pop was answered. */
    bool holds_writes_after_pop;
    /* Takes the call of a pop that ends with UNKNOWN, as forward_take_late_call does. The function
     * is NULL if a write that is applied after UNKNOWN is completed a second time instead. */
    struct open_call *(*take_late_call)(struct session *session);
    /* Sends a command that returns elements to the key in arguments[1]. The caller closes the
     * returned call. NULL: the command is in this shard's batch, and needs no further care. */
    struct open_call *(*put_back)(struct replica *replica, uint32_t database,
                                  const struct slice *arguments, uint32_t count);

    /* ---- Transactions: transaction.h ---- */

    /* Whether a command is refused already after MULTI, for lack of memory or disk space. */
    bool (*refuses_queueing)(struct replica *replica, const struct command *command, uint32_t flags,
                             char refusal[DISK_REFUSAL_BYTES]);
    /* Whether the session's WATCH and CLIENT SESSION cover all shards that its queries read. */
    bool (*covers_queries)(const struct session *session);
    /* Where this transport's WATCH commands have noted their keys. */
    struct buf *(*watches)(struct transaction *transaction);
};

extern const struct data_transport direct_transport;
extern const struct data_transport forward_transport;

/* The transport that has produced an outcome. */
const struct data_transport *transport_of_completion(const struct completion *done);

/* The transport that the session's commands with keys normally take. */
const struct data_transport *transport_of_session(const struct session *session);

/* Makes a parked client of the direct transport wait on through calls, in the same places. A key
 * has left this shard since it began to wait. False: it cannot, and has to be redirected. */
bool forward_take_over_wait(struct blocked_client *client);

#endif
