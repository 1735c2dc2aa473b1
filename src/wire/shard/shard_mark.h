/* shard_mark.h -- the log entries that divide the logs of all shards into restorable points.
 *
 * Point n consists of each shard's log before its first mark of at least n. Shard 0's mark lists
 * the shards that belong to it. replica/shard/shard_marks.h explains why a point is consistent.
 *
 * A mark is a STEP_MARK (shard_step.h), from LEVEL_ARCHIVE on. Its token is the number, chunk is
 * previous, index is applied_index, keys is lead_ms + 1 or 0, definitions is basis, and request is
 * optional. Its bytes are varints: the shard's own tag, and then the number and the tag of each
 * member.
 */
#ifndef QUORUM_WIRE_SHARD_SHARD_MARK_H
#define QUORUM_WIRE_SHARD_SHARD_MARK_H

#include <stdbool.h>
#include <stdint.h>

#include "wire/shard/shard_step.h"

/* Rows of the keyspace's library: replica/shard/shard_marks.h, replica/shard/shard_archives.h. */
#define SHARD_MARK_ROW SLICE_LITERAL("M")
#define SHARD_ARCHIVES_ROW SLICE_LITERAL("B")

struct shard_mark {
    uint64_t number;
    /* The highest earlier mark in this log. The entries before this mark are the shard's part of
     * the points above previous and up to number. 0: those points cannot be restored. */
    uint64_t previous;
    int64_t time_ms; /* Unix time */
    /* That time less the lead is the entry's stamp less the epoch (replica/time/log_clock.h). Marks
     * of version 0.4.0 have no lead, and their time is that of the leader's own wall clock. */
    bool has_lead;
    uint16_t lead_ms;
    /* The leader had applied this entry. Every entry that decides the outcome of that one or of an
     * earlier one (wire/entry_decision.h) therefore precedes this mark. Only a QUORUM SKIP can
     * come later, and undo a command that this leader had run. */
    uint64_t applied_index;
    uint32_t shard; /* 0 in an unsharded cluster */
    uint32_t tag;   /* tells the shard from earlier shards with its number */
    /* A 63-bit hash of the definitions' version and of the last planned move, as this shard has
     * them. It is 0 unless shard 0 has no slots and no move, and below LEVEL_RECEIPTS. */
    uint64_t basis;
    /* A bit for each other shard without slots that these points can do without. Another shard
     * than 0 names some only with a basis, and then shard 0 is among them. */
    uint64_t optional;
    /* Only in shard 0, and only if previous is not 0. */
    uint64_t members; /* a bit for each shard of these points */
    uint32_t tags[LIMIT_SHARDS];
};

static inline bool shard_mark_cuts(const struct shard_mark *mark, uint64_t point)
{
    return mark->previous != 0 && mark->previous < point && point <= mark->number;
}

/* Whether a step of any type is a mark that cuts at least one point. */
static inline bool shard_mark_step_cuts_points(const struct shard_step *step)
{
    return step->type == STEP_MARK && step->chunk != 0;
}

/* An archiver has the marks jump to the next multiple of this number. The snapshots of a full set
 * are taken at that point (replica/snapshot/snapshot.h). */
enum { SHARD_MARK_SET_STEP = 1 << 16 };

static inline uint64_t shard_mark_next_set(uint64_t number)
{
    return (number / SHARD_MARK_SET_STEP + 1) * SHARD_MARK_SET_STEP;
}

static inline bool shard_mark_cuts_set(const struct shard_mark *mark)
{
    return shard_mark_cuts(mark, shard_mark_next_set(mark->previous));
}

/* The step borrows from bytes, to which this function appends. */
struct shard_step shard_mark_encode(const struct shard_mark *mark, struct buf *bytes);

/* Reads a step of any type. False: the entry is none. */
MUST_CHECK bool shard_mark_read_step(const struct raft_entry *entry, struct shard_step *out);
/* False: the entry is no mark. */
MUST_CHECK bool shard_mark_read(const struct raft_entry *entry, struct shard_mark *out);

/* Whether the entry is a mark, a summary or an archiver's report. None of them changes anything
 * that is restored. */
bool shard_mark_is_for_archive(const struct raft_entry *entry);

#endif
