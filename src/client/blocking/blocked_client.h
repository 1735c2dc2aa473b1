/* blocked_client.h -- private: one blocked client, and the heap
 * of the times at which blocked clients are checked.
 */
#ifndef QUORUM_CLIENT_BLOCKING_BLOCKED_CLIENT_H
#define QUORUM_CLIENT_BLOCKING_BLOCKED_CLIENT_H

#include "client/blocking/blocked.h"
#include "command/command_wait.h"

struct data_transport;

enum blocked_state {
    /* A forwarded XREAD with the ID $ is not parked yet: blocked_streams.c. */
    BLOCKED_ASKING_FOR_IDS,
    BLOCKED_TRYING_FIRST,

    BLOCKED_PARKED,
    BLOCKED_TRYING_AGAIN,
    BLOCKED_RESTING, /* its last try was refused, so it makes none until it is due */
};

/* What a client is answered if the try under way pops nothing. */
enum blocked_ending {
    BLOCKED_STAYS,
    BLOCKED_TIMED_OUT,
    BLOCKED_UNBLOCKED,
    BLOCKED_WITHOUT_ROOM,
    BLOCKED_DISK_HANGS,
    BLOCKED_MOVED,    /* one of its keys is in another shard now */
    BLOCKED_KEY_GONE, /* XREADGROUP alone */
    BLOCKED_GROUP_GONE,
    BLOCKED_WRONG_TYPE,
};

struct blocked_client {
    struct session *session;
    const struct data_transport *transport; /* of its tries */
    const struct command *command;
    struct slice *arguments; /* owned */
    uint32_t arguments_count;
    uint32_t database;
    size_t bytes;
    enum blocked_state state;
    enum blocked_ending ending;
    struct slice lost_key; /* whose stream or group is gone; borrowed from its queue */
    uint32_t moved_slot;   /* BLOCKED_MOVED */
    bool is_silent;        /* does not want the reply */
    bool is_doubtful;      /* Its try may be refused, so the next client does not wait for it. */
    uint64_t since_ms;
    uint64_t deadline_ms;   /* UINT64_MAX: never */
    struct heap_node timer; /* due at the deadline, or earlier to claim stream entries */
    struct command_wait wait;
    struct buf settled;           /* what stands for "$" in the arguments of XREAD */
    struct blocked_place *places; /* NULL until it is parked */
    uint32_t places_count;
    struct blocked_place *tried; /* BLOCKED_TRYING_AGAIN */
    uint64_t tried_events;       /* of that key, when the try began */
};

/* blocked_is_parked for a session's client, which may be NULL. */
static inline bool blocked_has_places(const struct blocked_client *client)
{
    return client != NULL && client->places != NULL;
}

/* Copies arguments and their bytes into one allocation. */
struct slice *blocked_copy_arguments(const struct slice *arguments, uint32_t count);

/* Has blocked_turn see whether a key's clients can try. */
void blocked_look_at(struct blocked *blocked, struct blocked_key *key);

/* Ends the wait on this shard, because a key has left it. */
void blocked_redirect(struct blocked_client *client, struct slice key);

/* Answers a client as its time was over, or another ending came; at once if no try is under way. */
void blocked_end(struct blocked_client *client, enum blocked_ending ending);

/* Takes a client that is not forwarded, and was answered, out of everything. */
void blocked_finish(struct blocked_client *client);

/* ---- blocked_tries.c ---- */

/* Whether this node's shard owns a key, so that the node can look it up. */
bool blocked_is_here(const struct executor *executor, const struct blocked_key *key);

/* A forwarded client has got a place. Events may have come since its first try. */
void blocked_catch_up(struct blocked_place *place);

/* Sends another try, at the key of one place. */
void blocked_try(struct blocked_place *place);

/* The try under way has taken an element, or has found its key without any. */
void blocked_note_supply(const struct blocked_client *client, bool has_taken);

/* The client makes no try for this time. */
void blocked_rest(struct blocked_client *client, uint64_t ms);

/* ---- Clients that wait in XREAD and XREADGROUP: blocked_streams.c ---- */

/* If a forwarded command is XREAD with the ID $, its next try asks for the last entry of each
 * stream instead, and this returns true. */
bool blocked_streams_ask_for_ids(struct session *session, const struct command_context *run);
/* Replaces each $ by the ID in the reply to that try. Returns whether there are other IDs. */
bool blocked_streams_take_ids(struct blocked_client *client, struct slice reply);

/* Begins the waiting of one, whose arguments are good. */
void blocked_streams_park(struct blocked_client *client);

/* Answers the clients of a key of this shard that need no try: XREAD that is not forwarded, and
 * XREADGROUP without its stream or group. */
void blocked_streams_serve(struct executor *executor, struct blocked_key *key);

/* Sends tries for the other clients, if the stream may have something for them. */
void blocked_streams_try(struct executor *executor, struct blocked_key *key);

/* Proposes a try for a client that is due before its time is over: something that is pending may
 * have become idle enough for it to claim. is_held: not now. */
void blocked_streams_look(struct blocked_client *client, bool is_held);

/* What a consumer has lost, by the state of a key of this shard. BLOCKED_STAYS: nothing. */
enum blocked_ending blocked_streams_find_loss(const struct blocked_client *client,
                                              const struct blocked_key *key);

/* ---- Timers ---- */

/* Has the client be due after this time, or when its own is over. UINT64_MAX: only then. */
void blocked_wake_in(struct blocked_client *client, uint64_t wait_ms);

#endif
