/* import_live.h -- the data of a running server goes to the cluster, and its changes with it.
 * A Redis Cluster is followed through one feed for each master. */
#ifndef QUORUM_CLI_IMPORT_IMPORT_LIVE_H
#define QUORUM_CLI_IMPORT_IMPORT_LIVE_H

#include "cli/import/import_eviction.h"
#include "cli/import/import_masters.h"
#include "cli/import/import_stream.h"
#include "cli/import/import_target.h"
#include "cli/import_address.h"

/* One server that is followed. */
struct import_feed {
    struct import_source source;
    struct import_control control;
    struct import_stream stream;
    struct import_spool dump;
    struct buf pending; /* changes on their way from the spool to the batch */
    uint64_t first;     /* number of the last byte before the changes */
    uint64_t taken;     /* number of the last byte that is in the batch */
    char loaded_history[IMPORT_HISTORY_BYTES]; /* the replication ID at the last full sync */
    struct import_source_state state;          /* as a cut-over has read it last */
};

struct import_live {
    struct import_feed *feeds;
    uint32_t feeds_count;
    uint32_t turn;                 /* the feed whose changes are taken next */
    struct import_masters masters; /* one for each feed, if the source is a Redis Cluster */
    int64_t checked_ms;            /* when they were last asked for their slots */
    struct import_target target;
    size_t lost_bytes; /* of report->names, when all data was in */
    int64_t synced_ms; /* when the last full sync began */
    bool verifies_all; /* a cut-over compares every key */
    bool must_empty;   /* the cluster holds keys, which go when all data of the source is here */
    struct import_eviction eviction; /* before the first full sync */
};

/* Makes the feeds: one for the node, or one for each master if the node belongs to a Redis Cluster
 * and is_single is false. The target is open. Prints the reason of a failure. */
enum ctl_exit import_live_open(struct import_live *live, const struct ctl_target *node,
                               bool is_single);

/* Closes and frees the feeds, also after a failure of import_live_open. */
void import_live_close(struct import_live *live);

/* The functions of a struct import_other for all feeds. The context is a struct import_live. */
int import_live_descriptor(void *context);
void import_live_serve(void *context);

/* Checks that every master of a Redis Cluster still has its slots. Fails like
 * import_live_take_changes. For is_patient, see import_masters_check. */
bool import_live_check_masters(struct import_live *live, bool is_patient);

/* Renews the pause of each feed. Returns as import_control_keep_paused. */
bool import_live_keep_paused(struct import_live *live);

/* Whether a feed has a gap. */
bool import_live_needs_full_sync(const struct import_live *live);

/* Follows the server until the user ends it, with Ctrl-C; or cuts over: as soon as it is asked to,
 * has the server pause its writes, fetches the last of them, and compares. */
enum ctl_exit import_live_run(struct import_live *live, bool cuts_over);

/* Waits up to wait_ms for changes, and applies a portion of them. Does nothing while a full sync is
 * needed. A failure is printed, and makes import_live_is_over true. */
void import_live_take_changes(struct import_live *live, int wait_ms);

/* Replaces the cluster's data by a new full sync. Fails like import_live_take_changes. */
bool import_live_sync_again(struct import_live *live);

/* Whether the cluster has all data of a feed, and every change up to a position. */
bool import_feed_has_applied(const struct import_feed *feed,
                             const struct import_position *position);

/* Removes what changes have made of keys that were not taken with the rest of the data: a list of
 * which only the newest elements are there is worse than none. */
enum ctl_exit import_live_remove_lost(struct import_live *live);

/* Whether an error, which was printed, has ended the import. */
bool import_live_has_failed(const struct import_live *live);

/* Whether the user has ended it, or something that was said. */
bool import_live_is_over(const struct import_live *live);

#endif
