/* sim_archive_internal.h -- what the simulated archiver and its two oracles share. */
#ifndef QUORUM_TESTS_SIM_SIM_ARCHIVE_INTERNAL_H
#define QUORUM_TESTS_SIM_SIM_ARCHIVE_INTERNAL_H

#include "archive/archive_retention.h"
#include "archive/archive_timeline.h"
#include "sim/sim_archive.h"
#include "sim/sim_store.h"

/* The ID of a group has the site whose log it is. */
static inline struct archive_group sim_archive_group(uint32_t site, uint32_t shard)
{
    return (struct archive_group){shard, {{(uint8_t)site, (uint8_t)shard, 1}}};
}

static inline uint32_t sim_archive_site(const struct archive_group *group)
{
    return group->id.bytes[0];
}

/* NULL: the entry is not committed. */
static inline const struct raft_entry *sim_archive_entry(const struct lab *lab, uint64_t index)
{
    return index > lab->oracle.committed_count ? NULL : &lab->oracle.committed[index].entry;
}

/* The archive never looks into state files, so two numbers stand in for them: the set, which later
 * snapshots share, and the index. */
enum { SIM_SNAPSHOT_FILES = 2 };

/* The store, and what the oracle has seen in it. */
struct sim_audit {
    struct sim_archive *run;
    struct sim_store store;
    struct archive archive;
    struct archive_keep keep;
    bool is_full;   /* the store has refused the note of a retention, so it takes no late upload */
    bool has_rival; /* an archiver has published after another one took over */
    struct timed_point *points; /* all that were listed and not superseded, in order */
    uint32_t count;
    uint32_t capacity;
    uint32_t first;               /* the points before this position have expired */
    uint32_t listed;              /* the position of the next point in the current listing */
    uint32_t unread;              /* the position of the first point that this listing has added */
    uint32_t sets_max;            /* the most sets that the archive has had */
    struct archive_object oldest; /* set */
    struct log_time clocks[SIM_ARCHIVE_SITES];
    uint64_t followed[SIM_ARCHIVE_SITES]; /* the last entry that each of those has read */
    bool has_step;                        /* a clock was set */
    bool has_odd_clocks;                  /* a clock was set, or a point's key is not its time */
};

/* ---- sim_archive_audit.c ---- */

void sim_audit_init(struct sim_audit *audit, struct sim_archive *run);
void sim_audit_deinit(struct sim_audit *audit);
/* Checks that a finished retention has left nothing of the expired sets. */
void sim_audit_check_expired(struct sim_audit *audit);
/* Restores each listed point by its time and by an index. */
void sim_audit_check_all(struct sim_audit *audit);

/* ---- sim_archiver.c ---- */

/* Archives the committed logs of the run. */
void sim_archiver_run(struct sim_audit *audit);

/* ---- sim_archive.c ---- */

/* Records the marks that were begun since the last call. */
void sim_archive_note_births(struct sim_archive *archive);
/* At rest: asks shard 0 for a mark, and runs until all shards have it. */
void sim_archive_request_mark(struct sim_archive *archive);
/* A removed shard leaves after its last mark. UINT64_MAX: it is still a member. */
uint64_t sim_archive_left_index(const struct lab *lab);
/* The replica that has applied the most, or NULL. A removed node keeps an outdated state. */
const struct replica *sim_archive_newest_replica(const struct lab *lab);

#endif
