/* export.h -- replicas of Redis's kind: SYNC, PSYNC and REPLCONF (private to client).
 *
 * A redis-server that is told REPLICAOF, redis-cli --rdb and whatever else speaks that protocol get
 * all of this node's data, and then everything that is done to them, in the log's order.
 *
 * DESIGN.
 *
 *   the data     a Redis database file, made by another process from a copy of a snapshot
 *                (replica/snapshot/rdb_stream.h), as fast as the client takes it
 *   the stream   what each entry did, as commands (command/rdb/effects.h), gathered once for all
 *                replicas in export_log.h; each takes from there when it has taken what it was sent
 *
 * Between the two a mark joins them: the index that a snapshot is of, and the place in the stream
 * then. The stream is made from the first SYNC on, until nobody has replicated for
 * repl-backlog-ttl; before that it costs nothing. It is this node's own: one that has lost its node
 * begins anew with another, and so do all when another state takes the place of this one.
 *
 * What is kept of the stream is repl-backlog-size, and all that a replica has still to take: as
 * much as client-output-buffer-limit allows it, for the network counts it as unread.
 */
#ifndef QUORUM_CLIENT_REPLICATION_EXPORT_H
#define QUORUM_CLIENT_REPLICATION_EXPORT_H

#include <stdbool.h>
#include <stdint.h>

#include "base/list.h"
#include "client/replication/export_log.h"
#include "command/rdb/effects.h"
#include "replica/snapshot/rdb_stream.h"

struct command_context;
struct executor;
struct session;

enum { EXPORT_ID_BYTES = RDB_MARK_DIGITS + 1, EXPORT_MARKS_MAX = 16, EXPORT_HOST_BYTES = 64 };

/* The state of an index, and the end of the stream then. */
struct export_mark {
    uint64_t index;
    uint64_t offset;
};

struct export
{
    bool is_on; /* there is a stream */
    struct effects effects;
    const struct keyspace *keyspace; /* whose */
    char id[EXPORT_ID_BYTES];        /* of the stream */
    struct export_log log;
    struct export_mark marks[EXPORT_MARKS_MAX]; /* the newest last */
    uint32_t marks_count;
    struct list clients; /* all that replicate */
    uint32_t clients_count;
    uint64_t used_ms;   /* when there was one last */
    uint64_t pinged_ms; /* when the stream had a PING last */
    uint64_t quiet_ms;  /* from when on inexact keys (effects.h) may be corrected */
    uint64_t rested_ms; /* before when no further round of corrections begins */
    uint64_t whole;     /* data that were sent, since the start; and those who went on without */
    uint64_t partial;
};

enum export_phase {
    EXPORT_ASKED,   /* nothing yet but REPLCONF */
    EXPORT_WAITS,   /* for a copy of the state */
    EXPORT_DATA,    /* is being sent */
    EXPORT_SENT,    /* the client has yet to say that it has all */
    EXPORT_FOLLOWS, /* the stream */
};

/* What a client has to do with it; NULL in its session until then. */
struct export_client {
    struct list link;
    struct session *session;
    enum export_phase phase;
    bool knows_mark;       /* capa eof: how the end of the data is known */
    bool acknowledges;     /* PSYNC, not SYNC */
    bool has_acknowledged; /* so that its silence means something: loading the data may take long */
    bool wants_data_alone;
    bool wants_keys, wants_functions;
    bool has_data;     /* some of it, so that the copy is open and may go */
    uint64_t index;    /* the copy has to be of it or a later one; 0: not known yet */
    uint64_t offset;   /* in the stream, of what it is sent next */
    uint64_t taken;    /* it says, up to there */
    uint64_t heard_ms; /* or when it took something */
    uint64_t blank_ms; /* when it got a sign of life last */
    struct rdb_stream *rdb;
    uint16_t port;
    char host[EXPORT_HOST_BYTES]; /* "": where it came from */
};

void export_init(struct export *export);
/* All sessions are closed. */
void export_deinit(struct export *export);

/* A command of the log, a transaction, or other changes of keys are over. */
void export_end_unit(struct executor *executor);
static inline void export_note_end(struct executor *executor, const struct export *export)
{
    if (export->is_on) {
        export_end_unit(executor);
    }
}

/* A message was published. */
void export_note_message(struct export *export, const struct command_context *run);

/* Once a turn, when the state is that of an entry. */
void export_turn(struct executor *executor);

/* Puts what comes next into the session's output, if there is room. */
void export_refill(struct session *session);

/* Bytes of the stream that it has still to be sent. */
uint64_t export_owes(const struct session *session);

/* Whether it asked for data, and is answered by nothing else from then on. */
bool export_is_client(const struct session *session);

/* The session is closed. */
void export_leave(struct session *session);

/* Lines of INFO replication. */
void export_describe(const struct executor *executor, struct buf *out);

#endif
