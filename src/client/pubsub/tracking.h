/* tracking.h -- CLIENT TRACKING: clients that keep copies of what they read hear when it changes.
 *
 * DESIGN. A key is remembered, with the client, when a read of that client looks it up in this
 * node's state. Changes are noticed in the keyspace, where an entry is applied, whichever node the
 * command came by: then the key is forgotten, and its clients are told when the command is done. So
 * a client gets
 *
 *     the reply with what was read      the key is remembered
 *     "invalidate" with the key         behind it, and behind the reply of the command that did it
 *
 * and there is no moment at which a change could pass between the two. It may hear of one that its
 * reply had seen already, never miss one that it had not.
 *
 * In BCAST mode nothing is remembered. The names of all keys that change are gathered over a turn,
 * and sent to the clients whose prefixes they have. Prefixes are subscriptions (pubsub.h).
 *
 * When everything may be another thing (FLUSHALL, SWAPDB, a snapshot in the place of the state),
 * all clients are told so, by null instead of keys.
 *
 * Names go without their databases, as in Redis. What takes long is done bit by bit, for one client
 * may have read a million keys, or change them.
 * Source: https://redis.io/docs/latest/develop/reference/client-side-caching/
 */
#ifndef QUORUM_CLIENT_PUBSUB_TRACKING_H
#define QUORUM_CLIENT_PUBSUB_TRACKING_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/slice.h"
#include "client/pubsub/tracking_table.h"

struct command;
struct command_context;
struct executor;
struct session;

/* Prefixes that one client may have: they are compared with each other. */
enum { TRACKING_PREFIXES_MAX = 512 };

/* Of a session. Zeroed at first. */
struct session_tracking {
    uint64_t number; /* by which keys know it; 0: none yet */
    bool is_on;
    bool is_broadcast; /* BCAST */
    bool is_opt_in;
    bool is_opt_out;
    bool is_no_loop;
    bool is_redirect_broken;
    /* CLIENT CACHING applies to the one command, or transaction, that follows it. */
    bool next_has_caching;    /* to the command that is taken next */
    bool running_has_caching; /* to the command that runs now */
    uint64_t redirect_id;     /* ID of the client that receives the invalidations; 0: none */
    uint64_t redirect;        /* its number */
    /* A bit for each shard that was covered by an invalidation of all keys, since which the client
     * has read nothing. */
    uint64_t emptied_shards;
};

/* Who has a number: its lower half is the position here, from 1 on. */
struct tracking_place {
    struct session *session; /* NULL: nobody */
    uint32_t generation;     /* the number's upper half */
    uint32_t next_free;
};

/* Prefixes in use that have so many bytes. */
struct tracking_length {
    size_t bytes;
    uint32_t count;
};

/* The keys that a script reads are remembered, as in Redis 7.2. So are the keys that it declares,
 * as in Redis 7.0: at its first read, and again at its end if it read after a change. */
enum tracking_script {
    TRACKING_SCRIPT_UNREAD,
    TRACKING_SCRIPT_REMEMBERED,
    TRACKING_SCRIPT_CHANGED,
    TRACKING_SCRIPT_READS_AGAIN,
};

/* Of the names that wait for BCAST clients. Beyond it, they are notified that all keys changed. */
enum { TRACKING_CHANGED_BYTES_MAX = 16 * 1024 * 1024 };

struct tracking {
    uint32_t clients_count; /* with tracking on */
    uint32_t broadcasts_count;
    struct tracking_place *places; /* the first is nobody's */
    uint32_t places_count;
    uint32_t free_place; /* 0: none */
    struct tracking_table remembered;
    struct buf changed; /* for BCAST: names in the order of changes, each behind the changer */
    struct tracking_length *lengths;
    uint32_t lengths_count;
    struct tracking_table *garbage;
    /* Keys that changed, to be told to their clients; of the first, so many positions are done. */
    struct tracked_key *first, *last;
    uint32_t positions_done;
    bool has_all_changed;
    int64_t room_bytes; /* of messages in this turn */
    /* While a command runs. */
    uint64_t changer;                     /* whose it is; 0: nobody's of this node */
    struct session *reader;               /* whose reads are remembered; NULL: nobody's */
    const struct command_context *script; /* NULL: it is none */
    /* The command, if it goes through the log and is no script; else NULL. */
    const struct command_context *logged_read;
    /* The command, if its reply depends on a linked time series; else NULL. */
    const struct command_context *linked_read;
    enum tracking_script script_state;
};

/* Zeroed memory first. No session is open at deinit. */
void tracking_init(struct tracking *tracking, uint64_t hash_seed);
void tracking_deinit(struct tracking *tracking);

/* ---- Clients ---- */

/* CLIENT TRACKING ON: options but the numbers are taken from wanted. Prefixes are added. */
void tracking_start(struct session *session, const struct session_tracking *wanted,
                    const struct slice *prefixes, uint32_t prefixes_count);
/* CLIENT TRACKING OFF; no effect if it is. */
void tracking_stop(struct session *session);
/* The session is closed. */
void tracking_leave(struct session *session);

/* The session's number, made if it has none. */
uint64_t tracking_number(struct session *session);
/* NULL: it has left. */
struct session *tracking_find(const struct tracking *tracking, uint64_t number);

/* The redirect target as CLIENT LIST shows it: 0 without one, -1 if tracking is off. */
long long tracking_redirect_shown(const struct session *session);

/* ---- Keys ---- */

/* A command begins that a client of this node sent; session is NULL if another did. Between the two
 * calls what it looks up and changes is noted. Parts of a transaction begin and end within it. */
void tracking_begin_command(struct executor *executor, struct session *session,
                            const struct command_context *run);
void tracking_end_command(struct executor *executor);

/* A key was looked up for reading. */
void tracking_note_read(struct executor *executor, struct slice name);
/* A script has run a command. */
void tracking_note_call(struct executor *executor, const struct command_context *call);
/* A key changed; by no client if it expired. */
void tracking_note_change(struct executor *executor, struct slice name, bool has_expired);
/* All keys may be other ones. */
void tracking_note_all_changed(struct executor *executor);

/* For held_news.h: a read by the client with that number, and a change that is final. */
void tracking_take_read(struct tracking *tracking, struct slice name, uint64_t reader);
void tracking_take_change(struct tracking *tracking, struct slice name, uint64_t changer,
                          bool is_overtaken);

/* ---- Forwarded sessions: forward/forward_events.h ---- */

/* Added to the changer of a key of another shard. */
#define TRACKING_FOREIGN (UINT64_C(1) << 63)

/* Remembers a key. may_be_stale: the client gets an invalidation for it at once. */
void tracking_note_forwarded_read(struct session *session, struct slice name, bool has_caching,
                                  bool may_be_stale);
/* The client has read keys that cannot be remembered, and so gets an invalidation of all keys. */
void tracking_note_unknown_reads(struct session *session, bool has_caching);
/* A key of another shard has changed. is_overtaken: as forward_is_overtaken. */
void tracking_note_foreign_change(struct executor *executor, struct slice name, uint64_t changer,
                                  bool is_overtaken);
/* Tells the forwarded sessions that all keys of another shard may have changed. */
void tracking_tell_shard_changed(struct executor *executor, uint32_t shard);
/* Invalidates the keys of the slots that a shard gives away. Nobody knows which keys a BCAST client
 * has cached, so it loses all. */
void tracking_tell_slots_moved(struct executor *executor, uint32_t shard,
                               const struct slot_set *slots);

/* ---- Telling ---- */

/* Tells one client that a key has changed. */
void tracking_tell(struct session *session, struct slice name);

/* Tells one client that any key may have changed. */
void tracking_tell_all(struct session *session);

/* Takes over a key that was taken out of the remembered ones, for its clients to be told. */
void tracking_tell_later(struct tracking *tracking, struct tracked_key *key);

/* After a command: tells of what was noted, as far as there is room in this turn. */
void tracking_hand_out(struct executor *executor);

/* At the end of a turn: tells the rest, keeps to tracking-table-max-keys, and frees. Returns
 * whether there is more to do. */
bool tracking_turn(struct executor *executor);

#endif
