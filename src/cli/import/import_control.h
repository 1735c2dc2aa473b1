/* import_control.h -- a client connection to the source, beside the replication link.
 *
 * The source is in production, so every command on this connection does a bounded amount of work.
 * Functions that return false have printed the reason.
 */
#ifndef QUORUM_CLI_IMPORT_IMPORT_CONTROL_H
#define QUORUM_CLI_IMPORT_IMPORT_CONTROL_H

#include "cli/import/import_pipeline.h"
#include "cli/import/import_source.h"

/* Zeroed except for source, it is ready. It connects when it is first used. */
struct import_control {
    struct import_source *source;
    redisContext *context; /* NULL: not connected */
    bool is_paused;        /* CLIENT PAUSE was sent, and not refused */
    int64_t paused_ms;     /* when it was last sent */
    bool is_quorum;        /* as import_control_check_distinct has found */
    bool has_told_series_options;
};

/* What INFO reports about the source. */
struct import_source_state {
    struct import_position position; /* of its last change */
    bool is_quorum;                  /* CLIENT PAUSE would stop only one node of its cluster */
    int64_t clock_ahead_ms;          /* of this machine's clock; 0 if it does not report its time */
    uint64_t keys[LIMIT_DATABASES];  /* including those that have expired but are still stored */
};

/* Runs commands that can be repeated. Reconnects and retries for up to a minute if the connection
 * breaks or the source is busy. Other errors are left in the replies. */
bool import_control_query(struct import_control *control, struct import_pipeline *query);

/* Fails if the source is a replica, because a pause does not stop the writes of its master. */
bool import_control_read_state(struct import_control *control, struct import_source_state *out);

/* Fails if the source is a node of the cluster whose reply to INFO raft is cluster_info. */
bool import_control_check_distinct(struct import_control *control, const char *cluster_info);

/* Fails if a Sentinel monitors the source, because a pause would trigger a failover. */
bool import_control_check_sentinel(struct import_control *control);

/* Pauses writes for a few seconds, so that the source soon recovers if this program dies. If the
 * source does not support or allow a pause, this succeeds and is_paused stays false. */
bool import_control_pause(struct import_control *control);

/* Renews the pause if there is one and it is due. Call it at least once a second. */
bool import_control_keep_paused(struct import_control *control);

/* Extends the pause to an hour. */
bool import_control_pause_long(struct import_control *control);

/* Ends the pause, if there is one. */
void import_control_unpause(struct import_control *control);

void import_control_close(struct import_control *control);

#endif
