/* archiver_internal.h -- what the threads of an archiver share.
 *
 * The main thread (archiver.c) watches the list of shards and holds the lease. While it has the
 * lease, it runs a session for one cluster, with these threads:
 *
 *     archiver_follower.c   one for each shard: finds its nodes, and reports to its leader
 *     archiver_ship.c       that thread's uploads of the log
 *     archiver_snapshots.c  uploads snapshots, one at a time
 *     archiver_points.c     publishes points and sets
 *     archiver_upkeep.c     applies retention, and merges old small objects
 *     archiver_presence.c   checks that the archive still has what its newest point needs
 *
 * Before it changes the location, it checks that this has the cluster's history. Without the lease,
 * it checks that the holder writes the same location. Both are in archiver_standby.c.
 *
 * A session starts from what the archive holds, so it can end at any moment. No thread buffers a
 * backlog: after a failed upload, it asks a node again. Only work that takes many requests waits
 * for the store and then continues, because repeated outages would otherwise never let it finish.
 */
#ifndef QUORUM_CLI_ARCHIVE_ARCHIVER_INTERNAL_H
#define QUORUM_CLI_ARCHIVE_ARCHIVER_INTERNAL_H

#include <pthread.h>

#include "archive/archiver_track.h"
#include "cli/archive/archive.h"
#include "cli/archive/archiver_link.h"
#include "cli/ctl_clock.h"
#include "cli/ctl_options.h"

enum {
    ARCHIVER_TICK_MS = 1000,
    ARCHIVER_EVERY_SECONDS = 24 * 3600, /* without --every */
    /* Followers take turns at these store handles, which also bounds their buffers. */
    ARCHIVER_HANDLES = 8,
    ARCHIVER_UPLOAD_SECONDS_MAX = 600,
};

/* A problem that is logged when it begins, now and then while it lasts, and when it ends. */
struct complaint {
    double begun_ms; /* 0: there is no problem */
    double logged_ms;
};

/* Each repair uploads all data, so the pause before one grows while damage keeps coming. */
struct archiver_repairs {
    double due_ms;         /* when the latest repair begins or began */
    uint32_t next_seconds; /* the pause before the next one */
};

struct follower {
    struct archiver *archiver;
    uint32_t number;
    pthread_t thread;
    _Atomic uint64_t store_since_ms; /* when it began to wait for the store; 0: not waiting */
    /* Under the lock. */
    bool is_done;
    bool is_drained;      /* it has uploaded what was committed when the signal came, */
    uint64_t final_index; /* and this is the last change in that */
    bool is_matching;     /* the log of the node that was compared last continues the track */
    bool is_forked;       /* the archive has entries that the cluster does not have */
    bool has_noted_fork;  /* in the archive, for those who restore it */
    /* The rest belongs to its thread, which writes track only under the lock. */
    struct track *track;
    uint64_t checksum;       /* of the track's last entry; 0: it has none yet */
    uint64_t mark_floor;     /* the track has a mark with this number or a higher one */
    struct shard_id retired; /* the group that it followed before */
    struct archiver_link leader;
    struct archiver_link other;
    struct archiver_link *source; /* one of the two, whose log continues the track; or NULL */
    struct archive *handle;       /* NULL: it holds none now */
    bool keeps_handle;            /* it is not one of the session's */
    uint64_t nodes_hash;
    int timeout_ms;
    bool has_matched;     /* some node's log has continued the track */
    bool has_proved_fork; /* a node's log does not continue the track, and the archive has a note */
    bool was_refused;     /* the leader has refused a report, and accepted none since */
    bool has_uploaded;
    uint64_t shipped_interval; /* the number of the last interval in which it caught up */
    double reported_ms;
    double checked_ms; /* of its last upload, or its last look at the archive's end */
    double unlisted_ms;
    double doubted_ms; /* since when another group leads */
    double lacking_ms; /* since when no node has the next entry */
    char problem[2 * CTL_ERROR_BYTES];
    struct complaint complaint;
    struct complaint fork_complaint;
};

struct archiver {
    const struct ctl_options *options;
    struct archive_source source;
    uint64_t id;
    pthread_mutex_t lock; /* for all that follows, and for the tracks */
    pthread_cond_t changed;
    uint64_t archive_id;
    enum ctl_exit failure; /* not CTL_OK: the program ends */
    bool has_started;      /* it has uploaded something, so errors no longer end it */
    struct ctl_shards view;
    double confirmed_ms; /* when shard 0's leader last proved to be of the session's cluster */
    uint16_t uploads;    /* counts the attempts at snapshots, for their tags */
    struct archiver_repairs repairs;
    double set_clock_offset_ms; /* from archiver_now_ms */
    /* The session. */
    struct archiver_session {
        struct shard_id cluster; /* zero: there is no session */
        bool is_loaded;          /* the fields below have been read from the archive */
        bool is_draining;
        bool is_damaged;    /* the newest point is, so a new session has to start afresh */
        bool is_unreadable; /* a restore would fail on the archive's ID */
        bool is_repairing;  /* this is that new session, and it has no point yet */
        bool awaits_check;  /* this is that new session, and no check has passed yet */
        bool is_held_up;    /* changes have waited too long for a point */
        bool is_alone;      /* the lease has been held since the last publish_is_overtaken */
        bool is_overtaken;  /* another archiver has published points, so this session has to end */
        uint64_t publications; /* of batches of points */
        double looked_ms;      /* when the publisher last looked for a point */
        double hurry_until_ms; /* a new snapshot waits for its point */
        struct tracks tracks;
        struct archive_point published; /* the newest point that is in the archive */
        uint64_t oldest_set;            /* the snapshots of earlier sets are not used */
        uint64_t complete_set;          /* the newest that has a point */
        uint64_t set;                   /* to which new snapshots belong; 0: none yet */
        struct complaint store_complaint;
        struct complaint point_complaint;
        struct complaint slot_complaint;
        struct follower *followers[LIMIT_SHARDS];
        struct ctl_target nodes[LIMIT_SHARDS]; /* of the open tracks that are reachable */
        struct archive handles[ARCHIVER_HANDLES];
        bool is_taken[ARCHIVER_HANDLES];
    } session;
};

static inline double archiver_now_ms(void)
{
    return ctl_clock_ms(CLOCK_MONOTONIC);
}

/* The caller holds the lock. The leader grants the lease for three seconds. */
static inline bool archiver_has_lease(const struct archiver *archiver)
{
    return archiver_now_ms() < archiver->confirmed_ms + 3000;
}

/* The time between two scheduled sets. */
static inline uint64_t archiver_every_ms(const struct archiver *archiver)
{
    const struct ctl_options *options = archiver->options;
    return 1000 * (ctl_options_has(options, CTL_OPTION_EVERY) ? options->every_seconds
                                                              : ARCHIVER_EVERY_SECONDS);
}

/* The time between two uploads of a shard's log. */
static inline uint64_t archiver_upload_ms(const struct archiver *archiver)
{
    const uint64_t seconds = archiver->options->upload_seconds;
    return seconds == 0 ? ARCHIVER_TICK_MS : 1000 * seconds;
}

/* With the lock held. The clock that names sets. It starts at the time of day, but not before the
 * newest set, and no step of the wall clock moves it. */
static inline uint64_t archiver_set_clock_ms(struct archiver *archiver)
{
    const double now_ms = archiver_now_ms();
    if (now_ms + archiver->set_clock_offset_ms < (double)archiver->session.set) {
        archiver->set_clock_offset_ms = (double)archiver->session.set - now_ms;
    }
    return (uint64_t)(now_ms + archiver->set_clock_offset_ms);
}

/* With the lock held. The points from before a fresh start do not count. */
static inline bool archiver_has_point(const struct archiver_session *session)
{
    return session->published.number != 0 && session->published.set >= session->oldest_set;
}

/* ---- archiver_shared.c ---- */

/* With the lock held. Whether a copy of the cluster has written the log of any shard. */
bool archiver_is_forked(const struct archiver_session *session);

void archiver_lock(struct archiver *archiver);
/* Also wakes the threads that wait. */
void archiver_unlock_changed(struct archiver *archiver);
void archiver_unlock(struct archiver *archiver);
/* With the lock held: waits for a change, until a time of archiver_now_ms. False: that time has
 * come, or the session is ending. */
bool archiver_wait(struct archiver *archiver, double until_ms);
/* Without the lock: sleeps, unless the session ends. */
void archiver_pause(struct archiver *archiver, double ms);

/* Whether the session is ending. */
bool archiver_is_stopping(void);
void archiver_set_stopping(struct archiver *archiver, bool is_stopping);

/* Opens a handle for the session's cluster, and retries. False: the session is ending. */
MUST_CHECK bool archiver_open(struct archiver *archiver, struct archive *archive);
pthread_t archiver_start_thread(void *(*run)(void *), void *argument);

/* Waits for a store handle unless the follower has one. False: the session is ending. */
MUST_CHECK bool follower_take_handle(struct follower *follower);
void follower_release_handle(struct follower *follower);

/* These write a line with the time: news to standard output, and problems to standard error. */
void archiver_say(const char *format, ...) PRINTF_LIKE(1, 2);
void archiver_warn(const char *format, ...) PRINTF_LIKE(1, 2);
/* Logs the problem once it has lasted for grace_ms. */
void archiver_complain(struct complaint *complaint, double grace_ms, const char *format, ...)
    PRINTF_LIKE(3, 4);
void archiver_relieve(struct complaint *complaint, const char *format, ...) PRINTF_LIKE(2, 3);

/* Ends the program with this error, if it is still starting. Returns whether it is. */
bool archiver_refuse(struct archiver *archiver, enum ctl_exit failure, const char *error);
/* Takes the result of a use of the store, without the lock, and returns it. */
bool archiver_note_store(struct archiver *archiver, const struct archive *archive, bool is_done);
/* An outage_handler that logs the outage, pauses, and always continues. */
bool archiver_await_store(void *archiver, const struct store_outage *outage);
/* As archiver_note_store, for reading the archive's newest objects. */
bool archiver_note_resumption(struct archiver *archiver, struct archive *archive, bool is_done);
/* Sets due_ms for damage that was found at now_ms, and returns the pause in seconds. */
uint32_t archiver_plan_repair(struct archiver_repairs *repairs, double now_ms);
/* Without the lock: logs the archive's error as damage, and plans the session's fresh start. */
void archiver_note_damage(struct archiver *archiver, const struct archive *archive);
/* For how long the store has been failing. */
double archiver_outage_ms(struct archiver *archiver);

/* Sends QUORUM BACKUP ARCHIVED for a shard. Returns the reply, or -1 after a failure. */
int archiver_report(struct archiver *archiver, struct archiver_link *leader);
/* Gives up the lease. If that fails, the lease runs out by itself. */
void archiver_release(const struct archiver *archiver, struct archiver_link *leader);

/* Where the shard's nodes may answer, the most promising first. With the lock held. */
enum { ARCHIVER_TARGETS_MAX = CTL_SHARD_TARGETS_MAX + 1 };
int archiver_targets(const struct archiver *archiver, uint32_t shard,
                     struct ctl_target out[ARCHIVER_TARGETS_MAX]);

/* ---- archiver_ship.c ---- */

#define FOLLOWER_DIFFERS                                                                           \
    "its log differs from the archived log, so the cluster was rolled back, or is a "              \
    "copy; " ARCHIVE_MOVE_ADVICE
#define FOLLOWER_REFUSAL "cannot archive shard %u from %.200s:%d: " FOLLOWER_DIFFERS

enum follower_match {
    MATCH_SAME,
    MATCH_LACKING, /* the node no longer has the entry */
    MATCH_BEHIND,  /* the node does not have it yet */
    MATCH_DIFFERENT,
    MATCH_FAILED, /* see the link's error */
};

/* Whether the node's log continues the track. */
enum follower_match follower_compare(struct follower *follower, struct archiver_link *link);
/* If the node has another history than the archive, leaves a note on where they part. */
void follower_note_fork(struct follower *follower, struct archiver_link *link);

enum follower_shipment {
    SHIPPED_ALL,
    SHIPPED_SOME,
    SHIPPING_NODE_FAILED,
    SHIPPING_STORE_FAILED,
    SHIPPING_FORKED, /* a copy of the cluster has written to the archive, which is logged */
};

/* Uploads the next segment from the source. */
enum follower_shipment follower_ship(struct follower *follower);

/* ---- archiver_standby.c ---- */

/* Without a session: compares the end of each shard's archived log with its leader's log. Returns
 * MATCH_SAME if all can be continued. After MATCH_DIFFERENT, it has left a note in forks and has
 * refused the location. Any other result leaves the question open. */
enum follower_match archiver_check_history(struct archiver *archiver, struct archive *archive);

/* Zeroed memory is a probe that is due. */
struct archiver_probe {
    double due_ms;
    double marked_ms;  /* when the leader was asked for a mark; 0: not yet */
    uint64_t progress; /* of this location before that; see archiver_standby.c */
    struct complaint complaint;
};

/* Call this whenever shard 0's leader has refused the lease. It may change the archive's ID. */
void archiver_probe_location(struct archiver *archiver, struct archive *archive,
                             struct archiver_link *leader, struct archiver_probe *probe);

/* ---- Threads ---- */

void *archiver_follow(void *follower);
void *archiver_take_snapshots(void *archiver);
void *archiver_publish(void *archiver);
void *archiver_keep_up(void *archiver);
void *archiver_check_presence(void *archiver);

/* Whether a check of a bucket with that many listings may be repeated, after this time and these
 * publications of points. */
bool archiver_has_earned_check(uint64_t listings, double elapsed_ms, uint64_t publications);

/* Raises the session's sets to those in the archive, to which another archiver may have added. */
MUST_CHECK bool archiver_read_sets(struct archiver *archiver, struct archive *archive);

#endif
