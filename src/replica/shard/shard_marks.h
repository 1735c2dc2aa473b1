/* shard_marks.h -- consistent points across the logs of all shards, without a pause.
 *
 * This is Lai and Yang's snapshot algorithm. While an archive exists (shard_archives.h), a leader
 * whose data has changed begins a new mark twice a second. Each node remembers the highest mark
 * that it has applied or received. Every message between shards carries that number, and so does
 * every batch that is forwarded to a leader. A leader whose log lacks its highest mark appends it
 * before any further command or step, and waits for nobody.
 *
 * Only committed facts travel between shards. A fact from after point n carries at least n, so its
 * consequences also fall after the point. A point is thus what a simultaneous crash of all shards
 * could leave. Marks do not travel through clients.
 *
 * Shard 0's mark calls a shard optional if it could be removed: it has no slots, and no move. Such
 * a shard has no data, and is the home of no transaction (move_source.c). It gets slots only after
 * a later entry of shard 0, and so after the point. An archiver that does not get the mark of an
 * optional shard leaves it out of the point (archive/archiver_absence.h).
 *
 * If shard 0 itself has no slots, the marks of the other shards can call it optional, and a point
 * can reuse its part of an earlier point. The other shards then must not depend on its later
 * entries, which can be of three kinds:
 *
 * - Moves and definitions. Each mark has a basis, which changes with both. All must be equal.
 * - Decisions. A transaction without locks has run in all of its shards, or in none. One with
 * shared locks is completed if a shard has its receipt (replica/replay/replay_settle.h), and was
 * not acknowledged otherwise. An exclusive lock lacks its share, so a shard that has one with shard
 * 0 as its home does not call shard 0 optional.
 * - Stored replies of numbered writes without keys. Such a point may lack them.
 *
 * Version 0.3.0 passes on no marks, so its calls are "unmarked". Such a call can precede a mark in
 * one shard, yet depend on an entry that follows the same mark in another shard. No point
 * forms while a shard of 0.3.0 has slots, but an empty or removed one can run transactions.
 *
 * A log that has applied an unmarked call cuts no point until its leader has made a survey: a
 * linearizable read of shard 0 and of each shard that is not empty. Each answer carries that
 * shard's highest mark. The log skips all points up to the highest of them.
 *
 * Row SHARD_MARK_ROW of the keyspace's library: a u64, the highest mark in the log. A byte with the
 * value 1 follows it from an unmarked call until the next mark that cuts a point. Calls below
 * LEVEL_UNMARKED_CALLS do not add it, so a node that restarts from a snapshot forgets them.
 *
 * No point forms while a shard with slots is down, or while a shard is joining. For a full set, one
 * node of each shard saves the state before the same mark, so the snapshots hold nothing that the
 * set's first point lacks.
 */
#ifndef QUORUM_REPLICA_SHARD_SHARD_MARKS_H
#define QUORUM_REPLICA_SHARD_SHARD_MARKS_H

#include "wire/shard/shard_summary.h"

struct call_entry;
struct open_call;
struct replica;

struct shard_marks {
    uint64_t applied;
    /* Of a leader, in term. */
    uint64_t term;
    uint64_t appended;
    uint64_t due_ms;         /* it begins no mark before */
    uint64_t register_index; /* of the last STEP_REGISTER or STEP_REMOVE */
    uint64_t plan_index;     /* of the last step that can change the basis */
    uint64_t basis;          /* of the last mark */
    uint64_t optional;       /* of the last mark */
    uint64_t compare_ms;     /* when it next compares those two with its state */
    bool has_changes;        /* that no point contains yet */
    bool wants_set;          /* the next mark that it begins is that of a full set */
    uint64_t changed_index;  /* of the last mark that follows changes */
    uint64_t searched_index; /* No unapplied entry up to this one has an unmarked call. */
    uint32_t quiet_marks;    /* that may still pass without a summary */
};

struct mark_survey {
    bool is_needed;     /* An unmarked call has been applied since the last survey ended. */
    bool is_outdated;   /* The running survey began before that call, and must begin again. */
    uint64_t last_mark; /* The highest mark that this node knew when the last survey ended. */
    /* The running survey. */
    uint64_t answered; /* A bit is set for each shard that has answered. */
    struct open_call *read;
    uint64_t due_ms;
};

/* The summary that a leader has made and not appended yet. */
struct pending_summary {
    struct shard_summary summary; /* index 0: there is none */
    struct buf rows;
};

/* A leader calls this before it appends commands, or a step. It appends the mark that the log
 * lacks. False: that has failed, and nothing else may be appended now. */
bool shard_marks_admit(struct replica *replica);
/* The leader has appended commands, or a step. */
void shard_marks_note_commands(struct replica *replica);
void shard_marks_note_step(struct replica *replica, const struct shard_step *step);

/* Has a leader begin a mark although nothing has changed, so that a new snapshot gets a point. */
void shard_marks_request(struct replica *replica, bool is_for_set);

/* Call this for each call that the node applies. */
void shard_marks_apply_call(struct replica *replica, const struct call_entry *entry);

/* ---- For the other files of this directory ---- */

/* Whether this node leads, and may have changes that no applied mark follows. */
bool shard_marks_are_pending(const struct replica *replica);

void shard_marks_load(struct replica *replica);
void shard_marks_apply(struct replica *replica, const struct shard_step *step);
void shard_marks_turn(struct replica *replica);

/* ---- shard_marks_survey.c ---- */

/* Call this when the node applies an unmarked call, or loads a state that needs a survey. */
void mark_survey_require(struct replica *replica);

/* Call this when the node applies a mark that cuts a point. Its leader has made the survey. */
void mark_survey_note_point(struct replica *replica);

/* Whether the next mark may cut points. previous is the highest mark that is in the log. */
bool mark_survey_allows_points(const struct replica *replica, uint64_t previous);

/* Call this in every turn. The survey proceeds only while is_wanted is true. */
void mark_survey_turn(struct replica *replica, bool is_wanted);

#endif
