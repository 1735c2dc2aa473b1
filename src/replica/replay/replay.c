/* replay.c -- see replay.h.
 *
 * The waiting entries are in the log of the replica's Raft follower, because applying looks ahead
 * there. They arrive as the appends of a leader that does not exist.
 */
#include "replica/replay/replay_internal.h"

#include <inttypes.h>

#include "base/assert.h"
#include "base/logger.h"
#include "base/mem.h"
#include "base/min_max.h"
#include "kv/keyspace/keyspace_cost.h"
#include "replica/apply/apply.h"
#include "replica/apply/script_permit.h"
#include "replica/apply/work.h"
#include "replica/call/calls_internal.h"
#include "replica/quarantine/divergence.h"
#include "replica/quarantine/skips.h"
#include "replica/resources/cold_limit.h"
#include "replica/resources/loads.h"
#include "replica/snapshot/snapshot.h"
#include "wire/entry_decision.h"
#include "wire/shard/shard_mark.h"

#define SELF_ID UINT64_MAX
#define LEADER_ID (UINT64_MAX - 1)
#define REMEDY_DAMAGE "check the source with quorumctl verify, or restore an earlier point"

enum {
    NOW_MS = 1,
    WINDOW_BYTES_DEFAULT = 64 * 1024 * 1024,
    APPEND_ENTRIES_MAX = 256,
    HOUSEKEEPING_EVERY = 16, /* entries */
    SAVE_STEP_BYTES = 1024 * 1024,
    /* The memory for hot values. It grows with the data, which limits the number of saves. */
    VALUES_BYTES_MIN = 128 * 1024 * 1024,
    VALUES_DIVISOR = 64,
};

/* The SKIP entries that an earlier attempt has found too late. */
struct late_skips {
    struct skip *rows;
    uint32_t count;
    uint32_t capacity;
};

struct attempt {
    const struct replay_input *input;
    struct late_skips *late;
    struct replay *replay;
    uint64_t snapshot_index;
    uint64_t read_index; /* of the last entry that next has returned */
    uint64_t read_term;
    uint64_t decided_index; /* no entry that is still unread decides one up to here */
    uint64_t apply_to;
    uint64_t waiting_bytes;
    bool must_repeat;
    struct raft_entry append[APPEND_ENTRIES_MAX];
    uint32_t append_count;
};

/* ---- The replica ---- */

static uint64_t read_clock(void *context)
{
    (void)context;
    return (uint64_t)NOW_MS * 1000;
}

static void read_row(void *context, const struct row_name *name, struct buf *out)
{
    const struct replay_store *store = &((struct replay *)context)->store;
    store->read_row(store->context, name, out);
}

void replay_allow_cold(struct replica_restore *restore)
{
    replica_restore_allow_cold(restore, VALUES_BYTES_MIN);
}

static const struct replica_state_meta *meta_of(const struct replica_restore *restore)
{
    static const struct replica_state_meta empty;
    return restore == NULL ? &empty : &restore->meta;
}

static enum result create(const struct replay_input *input, struct replica_restore *restore,
                          struct replay **out)
{
    struct replay *replay = mem_alloc_zeroed(1, sizeof(*replay));
    replay->host =
        (struct replica_host){.context = replay, .monotonic_us = read_clock, .turn_us = read_clock};
    replay->store = input->store;
    replay->host.read_row = input->store.read_row == NULL ? NULL : read_row;
    const struct replica_start start = {.raft = {.id = SELF_ID,
                                                 .disk_id = 1,
                                                 .hard_state.term = meta_of(restore)->term,
                                                 .configuration = meta_of(restore)->configuration,
                                                 .snapshot_index = meta_of(restore)->index,
                                                 .snapshot_term = meta_of(restore)->term},
                                        .incarnation = 1,
                                        .host = &replay->host,
                                        .restore = restore,
                                        .options.script_part_steps = input->script_part_steps};
    const enum result result = replica_create(&start, NOW_MS, 0, &replay->replica);
    if (result != RESULT_OK) {
        logger_log(LOGGER_ERROR, "the snapshot at index %" PRIu64 " is malformed; " REMEDY_DAMAGE,
                   meta_of(restore)->index);
        replica_restore_destroy(restore);
        mem_free(replay);
        return result;
    }
    replay->replica->has_started = false; /* it only catches up, and reacts to nothing */
    loads_detach(replay->replica);
    *out = replay;
    return RESULT_OK;
}

void replay_destroy(struct replay *replay)
{
    if (replay != NULL) {
        replica_destroy(replay->replica);
        mem_free(replay);
    }
}

struct keyspace *replay_keyspace(const struct replay *replay)
{
    return replay->replica->keyspace;
}

static enum logger_level silence_logger(void)
{
    const enum logger_level level = logger_level();
    logger_set_level((enum logger_level)(LOGGER_ERROR + 1));
    return level;
}

void replay_work(struct replay *replay, bool (*job)(struct replica *replica), void *context)
{
    const enum logger_level level = silence_logger();
    replay->job_context = context;
    (void)work_do(replay->replica, job);
    logger_set_level(level);
}

void *replay_job_context(const struct replica *replica)
{
    return ((const struct replay *)replica->host.context)->job_context;
}

/* replica_step would also prepare what a member sends and saves. */
static void step_raft(struct replica *replica, const struct raft_event *event)
{
    const enum logger_level level = silence_logger();
    struct raft_ready ready;
    enum result result = raft_step(replica->raft, NOW_MS, event, &ready);
    if (result == RESULT_OK && ready.persist.id != 0) {
        const struct raft_event persisted = {.type = RAFT_EVENT_PERSISTED,
                                             .persist_id = ready.persist.id};
        result = raft_step(replica->raft, NOW_MS, &persisted, &ready);
    }
    ASSERT(result == RESULT_OK);
    raft_get_status(replica->raft, &replica->status);
    replica->commit_index = ready.commit_index;
    logger_set_level(level);
}

/* ---- Reading ---- */

static bool is_window_full(const struct attempt *attempt)
{
    const uint64_t bytes = attempt->input->window_bytes;
    return attempt->waiting_bytes >= (bytes == 0 ? WINDOW_BYTES_DEFAULT : bytes);
}

static bool has_read_all(const struct attempt *attempt)
{
    return attempt->decided_index >= attempt->input->last_index;
}

static void append_to_log(struct attempt *attempt)
{
    struct replica *replica = attempt->replay->replica;
    const uint64_t previous = replica->status.last_index;
    const uint32_t count = attempt->append_count;
    if (count == 0) {
        return;
    }
    const struct raft_message message = {
        .type = RAFT_MESSAGE_APPEND,
        .from = LEADER_ID,
        .to = SELF_ID,
        .term = attempt->append[count - 1].term,
        .append = {.previous_index = previous,
                   .previous_term = previous < replica->status.first_index
                                        ? replica->applied_term
                                        : raft_entry_at(replica->raft, previous)->term,
                   .commit_index = previous + count,
                   .entries_count = count,
                   .entries = attempt->append}};
    step_raft(replica, &(struct raft_event){.type = RAFT_EVENT_MESSAGE, .message = &message});
    ASSERT(replica->commit_index == previous + count);
    skips_note_entries(replica->skips, attempt->append, count);
    while (attempt->append_count > 0) {
        blob_release(attempt->append[--attempt->append_count].payload);
    }
}

static enum result check_entry(const struct attempt *attempt, const struct raft_entry *entry)
{
    if (entry->index != attempt->read_index + 1 || entry->term < attempt->read_term) {
        logger_log(LOGGER_ERROR,
                   "entry %" PRIu64 " of term %" PRIu64 " cannot follow entry %" PRIu64
                   " of term %" PRIu64 "; " REMEDY_DAMAGE,
                   entry->index, entry->term, attempt->read_index, attempt->read_term);
        return RESULT_CORRUPT;
    }
    enum result result = raft_entry_judge(entry);
    if (result == RESULT_OK && entry->type == RAFT_ENTRY_COMMAND) {
        result = entry_payload_judge(blob_slice(entry->payload));
    }
    if (result == RESULT_VERSION && entry->index > attempt->input->last_index) {
        return RESULT_OK;
    }
    if (result != RESULT_OK) {
        logger_log(LOGGER_ERROR, "entry %" PRIu64 " cannot be applied: %s", entry->index,
                   result == RESULT_VERSION
                       ? "a later version of Quorum wrote it; use the quorumctl of that version"
                       : "it is malformed; " REMEDY_DAMAGE);
    }
    return result;
}

/* Finds out whether the entry skips a command that has run already. */
static enum result check_skip(struct attempt *attempt, const struct raft_entry *entry)
{
    const struct replica *replica = attempt->replay->replica;
    struct skip skip = {.skip_index = entry->index};
    if (entry->type != RAFT_ENTRY_COMMAND ||
        !entry_skip_find(blob_slice(entry->payload), &skip.position) ||
        skip.position.index > replica->applied_index + replica_is_paused(replica)) {
        return RESULT_OK;
    }
    if (skip.position.index > attempt->snapshot_index) {
        struct late_skips *late = attempt->late;
        late->rows = mem_grow(late->rows, late->count, &late->capacity, sizeof(skip));
        late->rows[late->count++] = skip;
        attempt->must_repeat = true;
    } else if (entry->index <= attempt->input->last_index) {
        logger_log(LOGGER_ERROR,
                   "the snapshot at index %" PRIu64 " contains a command of entry %" PRIu64
                   ", which QUORUM SKIP undid in entry %" PRIu64
                   "; use an older snapshot, or one made after the SKIP",
                   attempt->snapshot_index, skip.position.index, entry->index);
        return RESULT_CONFLICT;
    }
    return RESULT_OK;
}

/* After the last entry that counts, batches can still show how a skipped command has ended
 * (replica/write/fair_share.c). */
static bool is_needed(const struct attempt *attempt, const struct raft_entry *entry)
{
    const uint64_t last_index = attempt->input->last_index;
    if (entry->index <= last_index) {
        return true;
    }
    const uint64_t decided = entry_decided_index(entry);
    return decided != 0 ? decided <= last_index
                        : entry->type == RAFT_ENTRY_COMMAND && !is_window_full(attempt);
}

static enum result take_entry(struct attempt *attempt, const struct raft_entry *entry)
{
    enum result result = check_entry(attempt, entry);
    result = result == RESULT_OK ? check_skip(attempt, entry) : result;
    if (result != RESULT_OK) {
        return result;
    }
    attempt->read_index = entry->index;
    attempt->read_term = entry->term;
    struct shard_mark mark;
    if (shard_mark_read(entry, &mark) && mark.applied_index < entry->index) {
        attempt->decided_index = max_u64(attempt->decided_index, mark.applied_index);
    }
    if (is_needed(attempt, entry)) {
        struct raft_entry *kept = &attempt->append[attempt->append_count++];
        *kept = *entry;
        kept->index = attempt->replay->replica->status.last_index + attempt->append_count;
        (void)blob_retain(kept->payload);
        attempt->waiting_bytes += snapshot_entry_bytes(kept);
    }
    return RESULT_OK;
}

static enum result take_end(struct attempt *attempt)
{
    if (attempt->read_index < attempt->input->last_index) {
        logger_log(LOGGER_ERROR,
                   "the log ends at entry %" PRIu64 ", before entry %" PRIu64 "; " REMEDY_DAMAGE,
                   attempt->read_index, attempt->input->last_index);
        return RESULT_CORRUPT;
    }
    attempt->decided_index = attempt->read_index;
    return RESULT_OK;
}

static enum result read_some(struct attempt *attempt)
{
    enum result result = RESULT_OK;
    do {
        struct raft_entry entry = {.index = 0};
        result = attempt->input->next(attempt->input->context, &entry);
        if (result == RESULT_OK) {
            result = take_entry(attempt, &entry);
            blob_release(entry.payload);
        } else if (result == RESULT_CLOSED) {
            result = take_end(attempt);
        }
    } while (result == RESULT_OK && attempt->append_count < APPEND_ENTRIES_MAX &&
             !has_read_all(attempt) && !is_window_full(attempt) && !attempt->must_repeat);
    append_to_log(attempt);
    return result;
}

/* ---- Applying ---- */

static uint64_t find_last_to_apply(const struct attempt *attempt)
{
    const uint64_t applied = attempt->replay->replica->applied_index;
    uint64_t last = attempt->decided_index;
    if (is_window_full(attempt)) { /* the newer half may have a SKIP for the older one */
        last = max_u64(last, applied + (attempt->read_index - applied + 1) / 2);
    }
    for (uint32_t i = 0; i < attempt->late->count; i++) {
        const struct skip *skip = &attempt->late->rows[i];
        if (skip->skip_index > attempt->read_index) {
            last = min_u64(last, skip->position.index - 1);
        }
    }
    return min_u64(last, attempt->input->last_index);
}

static bool apply_entries(struct replica *replica)
{
    struct attempt *attempt = replay_job_context(replica);
    while (!replica->work->is_ending && replica->applied_index < attempt->apply_to &&
           !replica->divergence->has_diverged && !cold_limit_wants_snapshot(replica)) {
        const struct raft_entry *entry = raft_entry_at(replica->raft, replica->applied_index + 1);
        attempt->waiting_bytes -= snapshot_entry_bytes(entry);
        apply_entry(replica, entry);
        while (replica->applied_index % HOUSEKEEPING_EVERY == 0 &&
               keyspace_do_housekeeping(replica->keyspace)) {
        }
        while (cold_limit_turn(replica)) {
        }
    }
    return false;
}

static void forget_applied(struct replica *replica)
{
    if (replica->applied_index >= replica->status.first_index) {
        step_raft(replica, &(struct raft_event){.type = RAFT_EVENT_SNAPSHOT_SAVED,
                                                .snapshot_index = replica->applied_index});
        snapshot_save_start_from(replica, replica->applied_index, replica->applied_term);
        call_answers_clear(&replica->calls->answers);
    }
}

/* Applies up to apply_to, or until a long script waits for entries that are still unread. */
static enum result apply_and_save(struct attempt *attempt)
{
    struct replay *replay = attempt->replay;
    struct replica *replica = replay->replica;
    enum result result = RESULT_OK;
    while (result == RESULT_OK) {
        replica->cold->values_bytes_cap =
            max_u64(VALUES_BYTES_MIN, keyspace_data_bytes(replica->keyspace) / VALUES_DIVISOR);
        replay_work(replay, apply_entries, attempt);
        if (replica_is_paused(replica) && has_read_all(attempt)) {
            script_permit_decide(replica, true);
        } else if (!replica_is_paused(replica) && cold_limit_wants_snapshot(replica)) {
            result = replay->store.save(replay->store.context, replay);
        } else {
            break;
        }
    }
    return result;
}

static enum result apply_some(struct attempt *attempt)
{
    struct replica *replica = attempt->replay->replica;
    attempt->apply_to = find_last_to_apply(attempt);
    const enum result result = apply_and_save(attempt);
    if (result != RESULT_OK) {
        return result;
    }
    if (replica->divergence->has_diverged) {
        logger_log(LOGGER_ERROR,
                   "the replayed data differs from the cluster's at entry %" PRIu64
                   ": the snapshot at index %" PRIu64
                   " does not fit the log. Use another snapshot, or restore an earlier point",
                   replica->divergence->check_index, attempt->snapshot_index);
        return RESULT_CORRUPT;
    }
    if (!replica_is_paused(replica)) {
        forget_applied(replica);
    }
    return RESULT_OK;
}

static enum result begin(struct attempt *attempt)
{
    const struct replay_input *input = attempt->input;
    struct replica_restore *restore = NULL;
    enum result result = input->begin(input->context, &restore);
    if (result == RESULT_OK && meta_of(restore)->index > input->last_index) {
        logger_log(LOGGER_ERROR,
                   "the snapshot at index %" PRIu64 " is newer than entry %" PRIu64
                   "; use an older snapshot, or restore a later point",
                   meta_of(restore)->index, input->last_index);
        result = RESULT_INVALID;
    }
    if (result != RESULT_OK) {
        replica_restore_destroy(restore);
        return result;
    }
    attempt->snapshot_index = attempt->read_index = attempt->decided_index =
        meta_of(restore)->index;
    attempt->read_term = meta_of(restore)->term;
    return create(input, restore, &attempt->replay);
}

static enum result run_attempt(struct attempt *attempt)
{
    enum result result = begin(attempt);
    while (result == RESULT_OK && !has_read_all(attempt) && !attempt->must_repeat) {
        result = read_some(attempt);
        result = result == RESULT_OK && !attempt->must_repeat ? apply_some(attempt) : result;
    }
    return result;
}

enum result replay_run(const struct replay_input *input, struct replay **out)
{
    struct late_skips late = {.count = 0};
    struct attempt attempt = {.replay = NULL};
    enum result result = RESULT_OK;
    do {
        replay_destroy(attempt.replay);
        attempt = (struct attempt){.input = input, .late = &late};
        result = run_attempt(&attempt);
    } while (result == RESULT_OK && attempt.must_repeat);
    mem_free(late.rows);
    if (result != RESULT_OK) {
        replay_destroy(attempt.replay);
        return result;
    }
    ASSERT(attempt.replay->replica->applied_index == input->last_index);
    *out = attempt.replay;
    return RESULT_OK;
}

/* ---- Saving ---- */

enum result replay_save(struct replay *replay, replay_on_rows *on_rows, void *context,
                        const struct replica_state_meta **meta)
{
    struct replica *replica = replay->replica;
    struct buf *rows = &replica->save->rows;
    struct keyspace_meta keyspace;
    enum result result = RESULT_OK;
    keyspace_snapshot_begin(replica->keyspace, &keyspace);
    snapshot_save_describe(replica, &keyspace);
    for (bool is_done = false; !is_done && result == RESULT_OK; buf_clear(rows)) {
        is_done = keyspace_snapshot_step(replica->keyspace, rows, SAVE_STEP_BYTES, UINT32_MAX);
        result = buf_size(rows) == 0 ? RESULT_OK : on_rows(context, buf_slice(rows));
    }
    keyspace_snapshot_end(replica->keyspace, result == RESULT_OK);
    *meta = &replica->save->meta;
    return result;
}
