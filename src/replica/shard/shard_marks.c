/* shard_marks.c -- see shard_marks.h. */
#include "replica/shard/shard_marks.h"

#include "base/level.h"
#include "base/min_max.h"
#include "replica/call/decisions.h"
#include "replica/settings/settings.h"
#include "replica/shard/shards_internal.h"
#include "replica/time/wall_clocks.h"
#include "replica/write/propose.h"
#include "wire/shard/shard_mark.h"

enum { MARK_EVERY_MS = 500 };
/* Longer than the time between two reports, and shorter than what an archive counts as a gap. */
enum { ABSENT_MS = 3500 };

/* A new leader does not know whether the last changes of its predecessor are in a point. */
static struct shard_marks *marks_of_leader(struct replica *replica)
{
    struct shard_marks *marks = &replica->shards->marks;
    if (marks->term != replica->status.term) {
        *marks = (struct shard_marks){.applied = marks->applied,
                                      .term = replica->status.term,
                                      .has_changes = true,
                                      .changed_index = replica->status.last_index};
    }
    return marks;
}

/* ---- Summaries ---- */

/* Runs while a mark is applied, when the state is still that of its points. An archive may keep no
 * log from before a set, so the mark of a set always gets a summary. */
static void make_summary(struct replica *replica, bool begins_set)
{
    struct shards *shards = replica->shards;
    struct pending_summary *pending = &shards->summary;
    if (replica->status.role != RAFT_LEADER || shards->state.standing != SHARD_MEMBER ||
        shards->shards_count < 2 || keyspace_level(replica->keyspace) < LEVEL_SUMMARIES) {
        return;
    }
    struct shard_marks *marks = marks_of_leader(replica);
    if (!begins_set && replica->applied_index >= marks->changed_index && marks->quiet_marks > 0) {
        marks->quiet_marks--;
        return;
    }
    marks->quiet_marks = SHARD_SUMMARY_EVERY_MARKS - 1;
    buf_clear(&pending->rows);
    bytes_put_slice(&pending->rows, SHARD_STATE_ROW);
    bytes_put_slice(&pending->rows, shard_store_read(replica, SHARD_STATE_ROW));
    const bool fits = decisions_put_rows(replica, SHARD_SUMMARY_BYTES_MAX, &pending->rows);
    pending->summary = (struct shard_summary){.index = fits ? replica->applied_index : 0,
                                              .definitions = definitions_fingerprint(replica),
                                              .level = keyspace_level(replica->keyspace),
                                              .clock_ms = keyspace_clock(replica->keyspace),
                                              .epoch_ms = keyspace_epoch(replica->keyspace),
                                              .rows = buf_slice(&pending->rows)};
}

/* No client waits for it, so it needs no announcement of its commit. */
static void append_summary(struct replica *replica)
{
    struct shard_summary *summary = &replica->shards->summary.summary;
    const struct shard_step step = shard_summary_encode(summary);
    if (summary->index != 0 && propose_shard_step(replica, &step)) {
        summary->index = 0;
    }
}

/* ---- The replicated part ---- */

void shard_marks_load(struct replica *replica)
{
    struct bytes_reader reader = bytes_reader_of(shard_store_read(replica, SHARD_MARK_ROW));
    replica->shards->marks.applied = bytes_get_u64(&reader);
    replica_note_mark(replica, replica->shards->marks.applied);
}

void shard_marks_apply(struct replica *replica, const struct shard_step *step)
{
    struct shard_marks *marks = &replica->shards->marks;
    struct buf bytes = {0};
    if (step->token > marks->applied) {
        const bool begins_set = step->token >= shard_mark_next_set(marks->applied);
        marks->applied = step->token;
        replica_note_mark(replica, step->token);
        bytes_put_u64(&bytes, marks->applied);
        shard_store_row(replica, SHARD_MARK_ROW, &bytes);
        shard_archives_note_mark(replica, step->time_ms);
        make_summary(replica, begins_set);
    }
}

/* ---- The leader ---- */

static uint64_t last_in_log(const struct shard_marks *marks)
{
    return max_u64(marks->applied, marks->appended);
}

/* Whether the leader knows the earlier marks in its log, and what this group is at its end. */
static bool knows_log(const struct replica *replica)
{
    const struct shards *shards = replica->shards;
    return replica->applied_term == replica->status.term && !replica->is_state_missing &&
           replica->applied_index >= shards->marks.register_index &&
           shards->state.standing != SHARD_REMOVED && !shards->is_restoring &&
           !shard_join_is_pending(replica) && !shards_is_unopened(shards);
}

/* After a recovery of shard 0, the catalog may not know who owns a slot. */
static bool confirms_slots(const struct replica *replica, uint32_t shard)
{
    const struct shards *shards = replica->shards;
    const struct shard_status *status = shards_status(replica, shard);
    return shard == SHARD_FIRST
               ? slot_set_contains(&shards->state.owned, &shards->catalog->shards[shard].slots)
               : status != NULL && !status->has_conflict &&
                     status->catalog_version == shards->catalog->version;
}

/* Returns a bit for each shard that the next point does not wait for. */
static uint64_t find_absent(const struct replica *replica)
{
    const struct shards *shards = replica->shards;
    uint64_t absent = 0;
    if (shards->state.standing != SHARD_MEMBER || shards->state.number != SHARD_FIRST ||
        replica->applied_index < shards->marks.plan_index) {
        return 0;
    }
    for (uint32_t i = SHARD_FIRST + 1; i < LIMIT_SHARDS; i++) {
        const struct catalog_shard *shard = &shards->catalog->shards[i];
        const bool is_absent = shard->exists && shards_silent_ms(replica, i) > ABSENT_MS &&
                               slot_set_count(&shard->slots) == 0 &&
                               shard_catalog_move_of(shards->catalog, i) == NULL;
        absent |= (uint64_t)is_absent << i;
    }
    for (uint32_t i = 0; absent != 0 && i < LIMIT_SHARDS; i++) {
        const bool counts = shards->catalog->shards[i].exists && (absent >> i & 1) == 0;
        absent = counts && !confirms_slots(replica, i) ? 0 : absent;
    }
    return absent;
}

static void describe_shards(const struct shards *shards, uint64_t absent, struct shard_mark *mark)
{
    if (shards->state.standing == SHARD_ALONE) {
        mark->members = UINT64_C(1) << SHARD_FIRST;
        return;
    }
    mark->shard = shards->state.number;
    mark->tag = shards_tag(shards->catalog, mark->shard);
    for (uint32_t i = 0; mark->shard == SHARD_FIRST && i < LIMIT_SHARDS; i++) {
        if (shards->catalog->shards[i].exists && (absent >> i & 1) == 0) {
            mark->members |= UINT64_C(1) << i;
            mark->tags[i] = shards_tag(shards->catalog, i);
        }
    }
}

static void set_time(struct replica *replica, struct shard_mark *mark)
{
    const struct entry_date date = wall_clocks_date(
        replica, log_clock_stamp(&replica->clock, replica->now_ms, settings_clock_now(replica)));
    mark->has_lead = true;
    mark->lead_ms = date.lead_ms;
    mark->time_ms = date.time_ms + date.lead_ms;
}

static bool append(struct replica *replica, uint64_t number)
{
    struct shard_marks *marks = &replica->shards->marks;
    /* A shard below LEVEL_ARCHIVE may ignore marks, so no point forms while there can be one. */
    const bool is_point = knows_log(replica) && shard_identity_all_at_level_5(replica);
    struct shard_mark mark = {.number = number,
                              .previous = is_point ? last_in_log(marks) : 0,
                              .applied_index = replica->applied_index};
    const uint64_t absent = find_absent(replica);
    set_time(replica, &mark);
    if (mark.previous != 0) {
        describe_shards(replica->shards, absent, &mark);
    }
    struct buf bytes = {0};
    const struct shard_step step = shard_mark_encode(&mark, &bytes);
    bool is_appended = propose_shard_step(replica, &step);
    buf_deinit(&bytes);
    if (is_appended) {
        replica->highest_mark = marks->appended = number;
        marks->due_ms = replica->now_ms + MARK_EVERY_MS;
        marks->changed_index =
            marks->has_changes ? replica->status.last_index : marks->changed_index;
        marks->wants_set &= !shard_mark_cuts_set(&mark);
        marks->has_changes = mark.previous == 0 || marks->wants_set;
        marks->absent = absent;
    }
    return is_appended;
}

bool shard_marks_admit(struct replica *replica)
{
    const struct shard_marks *marks = marks_of_leader(replica);
    if (replica->highest_mark <= last_in_log(marks)) {
        return true;
    }
    if (keyspace_level(replica->keyspace) < LEVEL_ARCHIVE) {
        /* The entries of earlier terms may raise the level, and contain marks. */
        return replica->applied_term == replica->status.term;
    }
    return append(replica, replica->highest_mark);
}

void shard_marks_note_commands(struct replica *replica)
{
    replica->shards->marks.has_changes = true;
}

void shard_marks_note_step(struct replica *replica, const struct shard_step *step)
{
    struct shard_marks *marks = &replica->shards->marks;
    marks->has_changes |= !shard_step_is_for_archive(step->type);
    if (step->type == STEP_REGISTER || step->type == STEP_REMOVE) {
        marks->register_index = replica->status.last_index;
    }
    if (step->type == STEP_PLAN) {
        marks->plan_index = replica->status.last_index;
    }
}

void shard_marks_request(struct replica *replica, bool is_for_set)
{
    struct shard_marks *marks = marks_of_leader(replica);
    marks->has_changes = true;
    marks->wants_set |= is_for_set;
}

bool shard_marks_are_pending(const struct replica *replica)
{
    const struct shard_marks *marks = &replica->shards->marks;
    return replica->status.role == RAFT_LEADER &&
           replica->shards->state.standing != SHARD_REMOVED &&
           (marks->term != replica->status.term || marks->has_changes ||
            marks->appended > marks->applied);
}

/* Any later message repairs a loss. */
static void tell_other_shards(struct replica *replica)
{
    const struct shards *shards = replica->shards;
    for (uint32_t i = 0; shards->state.standing == SHARD_MEMBER && i < LIMIT_SHARDS; i++) {
        if (i != shards->state.number && shards->catalog->shards[i].exists) {
            shard_send_begin(replica, SHARD_MESSAGE_MARK, i, slice_of(NULL, 0));
            shard_send_to_leader(replica, i, 0);
        }
    }
}

void shard_marks_turn(struct replica *replica)
{
    if (replica->highest_mark + replica->shards->archives.count == 0 ||
        !shards_is_leading(replica) || shard_cut_holds_log(replica) ||
        keyspace_level(replica->keyspace) < LEVEL_ARCHIVE || !shard_marks_admit(replica)) {
        return;
    }
    struct shard_marks *marks = &replica->shards->marks;
    append_summary(replica);
    /* The last changes may wait for a point that such a shard has not marked. */
    marks->has_changes |= (find_absent(replica) & ~marks->absent) != 0;
    if (!marks->has_changes || !knows_log(replica) || !shard_archives_are_active(replica)) {
        return;
    }
    /* The first mark of a log cuts no point. */
    const uint64_t number = marks->wants_set && last_in_log(marks) != 0
                                ? shard_mark_next_set(replica->highest_mark)
                                : replica->highest_mark + 1;
    /* A leader that cannot commit must not fill its log. */
    if (replica->now_ms >= marks->due_ms && marks->applied >= marks->appended &&
        append(replica, number)) {
        tell_other_shards(replica);
    }
    if (marks->has_changes && marks->due_ms > replica->now_ms) {
        shards_wake_at(replica, marks->due_ms);
    }
}
