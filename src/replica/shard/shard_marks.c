/* shard_marks.c -- see shard_marks.h. */
#include "replica/shard/shard_marks.h"

#include "base/hash.h"
#include "base/level.h"
#include "base/min_max.h"
#include "replica/call/calls_internal.h"
#include "replica/call/decisions.h"
#include "replica/settings/settings.h"
#include "replica/shard/shards_internal.h"
#include "replica/time/wall_clocks.h"
#include "replica/write/propose.h"
#include "wire/shard/call_entry.h"
#include "wire/shard/shard_mark.h"

enum { MARK_EVERY_MS = 500, COMPARE_EVERY_MS = 100 };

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
    const bool fits = call_row_put(replica->keyspace, CALL_ROW_RECEIPTS,
                                   &(struct call_name){.number = SHARD_FIRST},
                                   SHARD_SUMMARY_BYTES_MAX, &pending->rows) &&
                      decisions_put_rows(replica, SHARD_SUMMARY_BYTES_MAX, &pending->rows);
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

static bool row_needs_survey(struct replica *replica)
{
    return shard_store_read(replica, SHARD_MARK_ROW).size > sizeof(uint64_t);
}

static void store_row(struct replica *replica, bool needs_survey)
{
    struct buf bytes = {0};
    bytes_put_u64(&bytes, replica->shards->marks.applied);
    if (needs_survey) {
        bytes_put_u8(&bytes, 1);
    }
    shard_store_row(replica, SHARD_MARK_ROW, &bytes);
}

void shard_marks_load(struct replica *replica)
{
    struct bytes_reader reader = bytes_reader_of(shard_store_read(replica, SHARD_MARK_ROW));
    replica->shards->marks.applied = bytes_get_u64(&reader);
    replica_note_mark(replica, replica->shards->marks.applied);
    if (row_needs_survey(replica)) {
        mark_survey_require(replica);
    }
}

void shard_marks_apply(struct replica *replica, const struct shard_step *step)
{
    struct shard_marks *marks = &replica->shards->marks;
    if (step->token > marks->applied) {
        const bool begins_set = step->token >= shard_mark_next_set(marks->applied);
        const bool cuts_point = shard_mark_step_cuts_points(step);
        marks->applied = step->token;
        replica_note_mark(replica, step->token);
        store_row(replica, !cuts_point && row_needs_survey(replica));
        if (cuts_point) {
            mark_survey_note_point(replica);
        }
        shard_archives_note_mark(replica, step->time_ms);
        make_summary(replica, begins_set);
    }
}

void shard_marks_apply_call(struct replica *replica, const struct call_entry *entry)
{
    if (!entry->lacks_mark) {
        return;
    }
    mark_survey_require(replica);
    if (keyspace_level(replica->keyspace) >= LEVEL_UNMARKED_CALLS && !row_needs_survey(replica)) {
        store_row(replica, true);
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

static bool knows_catalog(const struct replica *replica)
{
    return replica->shards->state.standing == SHARD_MEMBER &&
           replica->applied_index >= replica->shards->marks.plan_index;
}

static uint64_t find_basis(const struct replica *replica)
{
    const struct shards *shards = replica->shards;
    return knows_catalog(replica) && keyspace_level(replica->keyspace) >= LEVEL_RECEIPTS &&
                   shard_catalog_is_empty(shards->catalog, SHARD_FIRST) &&
                   !catalog_has_conflict(replica)
               ? hash_mix(shards->state.definitions, shards->catalog->last_move) >> 1 | 1
               : 0;
}

static bool awaits_first(const struct call *call)
{
    return call->kind == CALL_LOCK && call->shard == SHARD_FIRST &&
           (call->flags & (CALL_ONLY_READS | CALL_IS_SHARED)) == 0;
}

static bool has_lock_of_first(const struct replica *replica)
{
    const struct call_table *locks = &replica->calls->locks.table;
    const struct call_record *record = call_table_next(locks, NULL);
    while (record != NULL && !awaits_first(&((const struct lock *)record)->call)) {
        record = call_table_next(locks, record);
    }
    return record != NULL;
}

/* The tests for has_unapplied. entry is NULL for a command that is no call. */
static bool is_lock_of_first(const struct call_entry *entry)
{
    return entry != NULL && awaits_first(&entry->call);
}

static bool may_change_definitions(const struct call_entry *entry)
{
    return entry == NULL || entry->call.commands.size + entry->call.effects.size > 0;
}

static bool lacks_mark(const struct call_entry *entry)
{
    return entry != NULL && entry->lacks_mark;
}

/* Searches the unapplied entries after an index. A mark describes the end of the log, which the
 * leader's state may not have reached. */
static bool has_unapplied(const struct replica *replica, uint64_t after,
                          bool (*matches)(const struct call_entry *))
{
    struct command_arguments arguments = {0};
    bool is_found = false;
    for (uint64_t i = max_u64(after, replica->applied_index) + 1;
         i <= replica->status.last_index && !is_found; i++) {
        const struct raft_entry *entry = raft_entry_at(replica->raft, i);
        struct bytes_reader reader = bytes_reader_of(blob_slice(entry->payload));
        struct entry_header header;
        struct batch_header batch;
        struct slice bytes;
        struct call_entry call;
        const bool has_batches = entry->type == RAFT_ENTRY_COMMAND &&
                                 entry_payload_get_header(&reader, &header) == RESULT_OK &&
                                 header.batches_count > 0;
        while (has_batches && batch_get_header(&reader, &batch, &bytes) == RESULT_OK) {
            struct bytes_reader commands = bytes_reader_of(bytes);
            while (!is_found && batch_get_command(&commands, &arguments) == RESULT_OK) {
                is_found = matches(call_entry_get(&arguments, &call) ? &call : NULL);
            }
        }
    }
    command_arguments_deinit(&arguments);
    return is_found;
}

static uint64_t find_optional(const struct replica *replica)
{
    const struct shards *shards = replica->shards;
    const uint32_t own = shards->state.number;
    uint64_t optional = 0;
    if (!knows_catalog(replica) ||
        (own != SHARD_FIRST && (find_basis(replica) == 0 || has_lock_of_first(replica)))) {
        return 0;
    }
    for (uint32_t i = 0; i < LIMIT_SHARDS; i++) {
        const bool is_optional = i != own && shards->catalog->shards[i].exists &&
                                 shard_catalog_is_empty(shards->catalog, i);
        optional |= (uint64_t)is_optional << i;
    }
    if (own != SHARD_FIRST) {
        return optional; /* Each shard has checked its own slots for its basis. */
    }
    for (uint32_t i = 0; optional != 0 && i < LIMIT_SHARDS; i++) {
        const bool counts = shards->catalog->shards[i].exists && (optional >> i & 1) == 0;
        optional = counts && !confirms_slots(replica, i) ? 0 : optional;
    }
    return optional;
}

static void describe_shards(const struct replica *replica, struct shard_mark *mark)
{
    const struct shards *shards = replica->shards;
    if (shards->state.standing == SHARD_ALONE) {
        mark->members = UINT64_C(1) << SHARD_FIRST;
        return;
    }
    mark->shard = shards->state.number;
    mark->tag = shards_tag(shards->catalog, mark->shard);
    mark->basis = find_basis(replica);
    mark->optional = find_optional(replica);
    if (mark->shard != SHARD_FIRST) {
        if (mark->optional != 0 && has_unapplied(replica, 0, is_lock_of_first)) {
            mark->optional = 0;
        }
        return;
    }
    if (mark->basis != 0 && has_unapplied(replica, 0, may_change_definitions)) {
        mark->basis = 0;
    }
    for (uint32_t i = 0; i < LIMIT_SHARDS; i++) {
        if (shards->catalog->shards[i].exists) {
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

/* A shard below LEVEL_ARCHIVE may ignore marks, so no point forms while there can be one. A new
 * group never learns the level of a shard that is down, which does not matter if that is empty. */
static bool all_follow_marks(const struct replica *replica)
{
    const struct shard_catalog *catalog = replica->shards->catalog;
    for (uint32_t i = 0; catalog != NULL && i < LIMIT_SHARDS; i++) {
        if (catalog->shards[i].exists && !shard_identity_is_at_level_5(replica, i) &&
            !(knows_catalog(replica) && shard_catalog_is_empty(catalog, i))) {
            return false;
        }
    }
    return shard_identity_heard_at_level_5(replica);
}

static bool follows_unmarked_call(struct replica *replica)
{
    struct shard_marks *marks = &replica->shards->marks;
    if (!mark_survey_allows_points(replica, last_in_log(marks)) ||
        (replica->shards->catalog != NULL &&
         has_unapplied(replica, marks->searched_index, lacks_mark))) {
        return true;
    }
    marks->searched_index = replica->status.last_index;
    return false;
}

static bool append(struct replica *replica, uint64_t number)
{
    struct shard_marks *marks = &replica->shards->marks;
    const bool is_point =
        knows_log(replica) && all_follow_marks(replica) && !follows_unmarked_call(replica);
    struct shard_mark mark = {.number = number,
                              .previous = is_point ? last_in_log(marks) : 0,
                              .applied_index = replica->applied_index};
    set_time(replica, &mark);
    if (mark.previous != 0) {
        describe_shards(replica, &mark);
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
        marks->optional = mark.optional;
        marks->basis = mark.basis;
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
    /* A mark that cuts no point would leave a gap for all the time in which the shard was down. */
    if (replica->applied_term != replica->status.term &&
        replica->shards->state.standing == SHARD_MEMBER &&
        shard_catalog_is_empty(replica->shards->catalog, replica->shards->state.number)) {
        return false;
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
    if (step->type == STEP_PLAN || step->type == STEP_CATALOG || step->type == STEP_DEFINITIONS) {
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

/* The last changes may wait for a shard that is down, and that their mark did not call optional. */
static bool is_last_mark_outdated(struct replica *replica)
{
    struct shard_marks *marks = &replica->shards->marks;
    if (replica->now_ms < marks->compare_ms) {
        return false;
    }
    marks->compare_ms = replica->now_ms + COMPARE_EVERY_MS;
    return (find_optional(replica) & ~marks->optional) != 0 || find_basis(replica) != marks->basis;
}

void shard_marks_turn(struct replica *replica)
{
    const bool leads_marks =
        replica->highest_mark + replica->shards->archives.count > 0 && shards_is_leading(replica);
    mark_survey_turn(replica, leads_marks);
    if (!leads_marks || shard_cut_holds_log(replica) ||
        keyspace_level(replica->keyspace) < LEVEL_ARCHIVE || !shard_marks_admit(replica)) {
        return;
    }
    struct shard_marks *marks = &replica->shards->marks;
    append_summary(replica);
    marks->has_changes = marks->has_changes || is_last_mark_outdated(replica);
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
