/* import_source.h -- the server that data comes from, asked as one of its replicas would ask.
 *
 * PSYNC is answered with all data as a database file, behind which the changes follow without an
 * end. Every byte of them has a number, and a connection that breaks goes on from the next one, if
 * the server still has it. All that comes is taken from the connection at once and kept in a spool,
 * or the server would cut off a replica that lags.
 */
#ifndef QUORUM_CLI_IMPORT_IMPORT_SOURCE_H
#define QUORUM_CLI_IMPORT_IMPORT_SOURCE_H

#include <stdbool.h>
#include <stdint.h>

#include "cli/ctl.h"
#include "cli/import/import_report.h"
#include "cli/import/import_spool.h"

enum { IMPORT_HISTORY_BYTES = 64 };

/* A position in the source's replication stream. Offsets of different histories are unrelated. */
struct import_position {
    char history[IMPORT_HISTORY_BYTES]; /* the replication ID */
    uint64_t offset;
};

struct import_source {
    struct ctl_target node;
    struct import_report *report;
    redisContext *context;              /* NULL: not connected */
    char history[IMPORT_HISTORY_BYTES]; /* the replication ID of the two offsets below */
    uint64_t received;                  /* number of the last byte in the spool */
    uint64_t applied;                   /* of the last that the cluster has; 0 during a load */
    struct import_spool changes;
    struct buf line;      /* bytes that came behind an answer */
    int64_t told_ms;      /* when the server last heard of us */
    int64_t tried_ms;     /* when we last tried to connect again */
    int64_t heard_ms;     /* when the server last sent something */
    bool needs_full_sync; /* the stream has a gap, or there is none yet */
    bool is_offered;      /* the connection has been answered FULLRESYNC, and its data is unread */
    struct import_position offer; /* of that answer */
    uint32_t full_syncs;          /* that were begun without a long break between them */
    int64_t synced_ms;            /* when the last full sync ended */
    bool has_failed;              /* said: there is no use in going on */
    /* The rest is for one master of several. */
    bool is_one_of_several;
    uint64_t fetched_before;          /* bytes of the other masters' data, for the progress */
    void (*meanwhile)(void *context); /* serves the other masters during a fetch; or NULL */
    void *meanwhile_context;
};

/* An error for import_source_complain. */
extern const char import_resharded[];

/* Does a full sync: the data goes into dump, and the changes after it follow. Sets *offset to the
 * data's position in the stream. Repeats a transfer that breaks. Each full sync makes the server
 * fork, so this fails if there are too many in a row. Prints the reason of a failure. */
enum ctl_exit import_source_fetch(struct import_source *source, struct import_spool *dump,
                                  uint64_t *offset);

/* Whether a position is in the replication history that is being followed. */
bool import_source_has_history(const struct import_source *source,
                               const struct import_position *position);

/* Whether an error of ctl_connect is a refusal by the server, which a retry would get again. */
bool import_source_is_refusal(const char *error);

/* Where changes come from; -1: the connection is broken. */
int import_source_descriptor(void *context);

/* Takes what has come, says now and then how far we are, and connects again when that is needed. */
void import_source_serve(void *context);

/* Says how far we are, at once. */
void import_source_tell(struct import_source *source);

/* Says on standard error that the server answers with an error, and what may help. */
enum ctl_exit import_source_complain(const struct import_source *source, const char *error);

/* Closes the link, because the stream is of no more use. A full sync has to follow. */
void import_source_abandon(struct import_source *source);

void import_source_close(struct import_source *source);

#endif
