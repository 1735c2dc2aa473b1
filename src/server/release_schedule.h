/* release_schedule.h -- decides when a node works to return memory to the system.
 *
 * Deleted data leaves three things behind: the names of removed keys, which wait for the next
 * snapshot; sparse slabs, which compaction empties; and free pages in the heap, which a trim
 * returns. These functions only decide, from figures and times that the caller supplies.
 *
 * Large buffers go back to the system at once for a minute after large deletions, and always on a
 * node with less than 2 GB. A pipeline whose replies take megabytes then starts more slowly.
 */
#ifndef QUORUM_SERVER_RELEASE_SCHEDULE_H
#define QUORUM_SERVER_RELEASE_SCHEDULE_H

#include <stdbool.h>
#include <stdint.h>

#include "base/slab.h"

/* The state of a node, which the caller looks at a few times a second. */
struct release_view {
    uint64_t now_ms;
    uint64_t node_bytes;    /* the memory that the node may use; 0: not known */
    uint64_t data_bytes;    /* keyspace_data_bytes */
    uint64_t used_bytes;    /* used_memory */
    uint64_t removed_bytes; /* of the keys that wait for a snapshot */
    uint64_t reads;         /* of keys, so far */
    uint64_t writes;
    struct slab_statistics slabs;
};

/* Zeroed memory is a schedule. */
struct release_schedule {
    struct release_view view; /* the latest */
    bool is_idle;             /* no key was accessed between the last two views */
    /* Snapshots. */
    uint64_t removed_since_ms; /* when the removed keys became too many; 0: they are few */
    uint64_t removed_grew_ms;
    /* Compaction. */
    struct release_view pass_view; /* at the start of the latest pass */
    uint64_t pinned_bytes;         /* reclaimable, but a pass has failed to reclaim them */
    uint64_t pinned_until_ms;
    uint64_t step_at_us; /* the next step keeps to its share of time from then on */
    /* Trims. */
    uint64_t written_ms; /* when a write was last seen */
    uint64_t data_peak_bytes;
    uint64_t shrunk_until_ms; /* the data counts as recently shrunk until then */
    uint64_t trim_at_ms;
};

void release_schedule_look(struct release_schedule *schedule, const struct release_view *view);

/* Whether the removed keys take enough memory to justify an early snapshot. */
bool release_schedule_wants_snapshot(const struct release_schedule *schedule);

/* Whether the slabs are sparse enough to justify a compaction pass. */
bool release_schedule_wants_pass(const struct release_schedule *schedule);

/* Returns how many cells compaction must visit at once after the data has grown by grown_bytes.
 * Returns 0 unless the gaps in the slabs take much of the node's free memory. */
uint64_t release_schedule_urgent_cells(const struct release_schedule *schedule,
                                       uint64_t grown_bytes);

/* Notes that a pass begins or has ended, as of the latest view. */
void release_schedule_begin_pass(struct release_schedule *schedule);
void release_schedule_end_pass(struct release_schedule *schedule);

/* Returns how many cells a step may look at. It may run from step_at_us on. */
uint32_t release_schedule_step_cells(const struct release_schedule *schedule);
void release_schedule_note_step(struct release_schedule *schedule, uint64_t begun_us,
                                uint64_t ended_us);

/* Whether nothing has been written for a while. */
bool release_schedule_is_quiet(const struct release_schedule *schedule);

/* Whether it is time to check the resident memory, and whether that much justifies a trim. */
bool release_schedule_may_trim(const struct release_schedule *schedule);
bool release_schedule_wants_trim(const struct release_schedule *schedule, uint64_t resident_bytes);
void release_schedule_note_trim(struct release_schedule *schedule, uint64_t took_us);

#endif
