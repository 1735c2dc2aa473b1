/* blocked_client.h -- private: one blocked client, and the heap
 * of the times at which blocked clients are checked.
 */
#ifndef QUORUM_CLIENT_BLOCKING_BLOCKED_CLIENT_H
#define QUORUM_CLIENT_BLOCKING_BLOCKED_CLIENT_H

#include "client/blocking/blocked.h"
#include "command/command_wait.h"

enum blocked_state {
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
    BLOCKED_MOVED,    /* one of its keys is in another shard now */
    BLOCKED_KEY_GONE, /* XREADGROUP alone */
    BLOCKED_GROUP_GONE,
    BLOCKED_WRONG_TYPE,
};

struct blocked_client {
    struct session *session;
    const struct command *command;
    const struct slice *arguments; /* in the same allocation */
    uint32_t arguments_count;
    uint32_t database;
    size_t bytes;
    enum blocked_state state;
    enum blocked_ending ending;
    struct slice lost_key; /* whose stream or group is gone; borrowed from its queue */
    uint32_t moved_slot;   /* BLOCKED_MOVED */
    bool is_silent;        /* does not want the reply */
    uint64_t since_ms;
    uint64_t deadline_ms;    /* UINT64_MAX: never */
    uint64_t due_ms;         /* when to look at it: then, or before for what it may claim */
    uint32_t timer_position; /* in the heap; UINT32_MAX: not in it */
    struct command_wait wait;
    struct buf settled;           /* what stands for "$" in the arguments of XREAD */
    struct blocked_place *places; /* NULL until it is parked */
    uint32_t places_count;
    struct blocked_key *tried; /* BLOCKED_TRYING_AGAIN */
    bool is_forwarded;
    bool has_ids;          /* it is settling, and only its first try is left */
    bool is_settling;      /* blocked.settling_count */
    uint64_t tried_events; /* of that key, when a forwarded try began */
};

#define BLOCKED_NO_TIMER UINT32_MAX

/* Makes the session's blocked client, and then puts it into the queues of its keys. */
struct blocked_client *blocked_create(struct session *session, const struct command_context *run,
                                      bool is_silent);
void blocked_park(struct blocked_client *client);

/* The two halves of blocked_leave. */
void blocked_remove(struct blocked_client *client);
void blocked_free(struct blocked_client *client);

/* Whether CLIENT LIST shows it as blocked. From then on it gets every new entry of its streams. */
static inline bool blocked_is_shown(const struct blocked_client *client)
{
    return client != NULL && !client->is_settling;
}

/* When its time is over, or UINT64_MAX. */
static inline uint64_t blocked_deadline_ms(const struct blocked_client *client)
{
    uint64_t timeout_ms = (uint64_t)client->wait.timeout_ms;
    return timeout_ms == 0 ? UINT64_MAX : client->since_ms + timeout_ms;
}

/* Has blocked_turn see whether a key's clients can try. */
void blocked_look_at(struct blocked *blocked, struct blocked_key *key);

static inline struct blocked_key_table *blocked_table_of(struct blocked *blocked, bool is_forwarded)
{
    return is_forwarded ? &blocked->forwarded.keys : &blocked->keys;
}

/* Whether this shard would refuse a try at a key now, for a reason that the client is not told. */
bool blocked_is_held_up(const struct blocked_client *client, const struct blocked_key *key);

/* Ends the wait on this shard, because a key has left it. */
void blocked_redirect(struct blocked_client *client, struct slice key);

/* A try begins, and is over. */
void blocked_note_try(struct blocked_client *client, struct blocked_key *key);
void blocked_end_try(struct blocked_client *client);

/* Answers a client as its time was over, or another ending came; at once if no try is under way. */
void blocked_end(struct blocked_client *client, enum blocked_ending ending);

/* Takes a client that was answered out of everything. */
void blocked_finish(struct blocked_client *client);

/* Proposes another try, from one key. */
void blocked_try(struct executor *executor, struct blocked_client *client, struct blocked_key *key);

/* ---- Clients that wait in XREAD and XREADGROUP: blocked_streams.c ---- */

/* Begins the waiting of one, whose arguments are good. */
void blocked_streams_park(struct blocked_client *client);

/* Answers those who wait at a key and need no entry of the log for it: XREAD changes nothing, and
 * XREADGROUP without its stream or group has nothing to wait for. */
void blocked_streams_serve(struct executor *executor, struct blocked_key *key);

/* Proposes tries for those who wait in XREADGROUP. */
void blocked_streams_try(struct executor *executor, struct blocked_key *key);

/* Proposes a try for a client that is due before its time is over: something that is pending may
 * have become idle enough for it to claim. is_held: not now. */
void blocked_streams_look(struct blocked_client *client, bool is_held);

/* What becomes of a client whose try found no stream or no group at a key. Sets lost_key. */
enum blocked_ending blocked_streams_judge(struct executor *executor, struct blocked_client *client,
                                          const struct blocked_key *key);

/* ---- Forwarded clients: blocked_forwarded.c ---- */

/* Replaces a client whose key has left this shard by a forwarded one. False: it cannot be. */
bool blocked_forwarded_adopt(struct blocked_client *client);
void blocked_forwarded_try(struct blocked_key *key);
/* The client is due before its time is over. is_held: it may not try now. */
void blocked_forwarded_look(struct blocked_client *client, bool is_held);

/* ---- blocked_timers.c ---- */

/* Has the client be due after this time, or when its own is over. UINT64_MAX: only then. */
void blocked_wake_in(struct blocked_client *client, uint64_t wait_ms);

void blocked_timers_add(struct blocked *blocked, struct blocked_client *client);
/* No effect on a client that is not there. */
void blocked_timers_remove(struct blocked *blocked, struct blocked_client *client);

#endif
