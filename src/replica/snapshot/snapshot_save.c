/* snapshot_save.c -- the state goes to state.db without a pause, and the log behind it is dropped.
 *
 * DESIGN.
 *
 *          save_is_due              all encoded            log durable to index
 *   IDLE ---------------> ENCODING --------------> ENCODED --------------------> COMMITTING
 *     ^                      |                        |                              |
 *     +----------------------+------------------------+------------------------------+
 *        replica_on_state_saved, replica_on_state_given_up; the state or state.db was replaced
 *
 * A snapshot shows the state as of its begin. Each turn encodes a bounded bit (STEP_BYTES,
 * step_items: well under a millisecond, but for a single huge value), and none while the storage
 * has a full backlog to write or the pace does not ask for it. It is committed when the log is
 * durable up to its index, so that after a crash the log never ends before the state.
 *
 * Once it is durable, the log up to its index is of use only to followers: what they may need stays
 * (log_retention.h), the rest goes, some entries a turn, for freeing takes time, too.
 */
#include <inttypes.h>

#include "base/assert.h"
#include "base/logger.h"
#include "base/min_max.h"
#include "kv/keyspace/keyspace_cost.h"
#include "replica/call/calls.h"
#include "replica/quarantine/skips.h"
#include "replica/replica_internal.h"
#include "replica/resources/cold_limit.h"
#include "replica/resources/log_debt.h"
#include "replica/snapshot/snapshot.h"
#include "replica/step.h"

enum {
    STEP_BYTES = 64 * 1024,
    KEPT_BUFFER_BYTES = 4 * STEP_BYTES,
    AHEAD_BYTES_MAX = 4 * STEP_BYTES,
    AHEAD_TURN_BYTES = 2 * LIMIT_TURN_APPLY_BYTES,
    BACKLOG_BYTES_MAX = 8 * 1024 * 1024,
    BACKLOG_BYTES_MIN = 1024 * 1024,
    BACKLOG_DIVISOR = 128, /* of the node's memory */
    BACKLOG_POLL_MS = 2,
    /* One that the log's size calls for takes this part of the time since the one before, so that
     * its work is spread and not a burst; but no longer than PACE_MS_MAX. */
    PACE_DIVISOR = 2,
    PACE_MS_MAX = 20 * 1000,
    COMPACT_ENTRIES = 2000,
    COMPACT_BYTES = 16 * 1024 * 1024,
    RETRY_MS = 1000,
    RETRY_MS_MAX = 60 * 1000,
    COLD_RETRY_MS_MAX = 4000,
    LOW_TRAILING_DIVISOR = 8,
    HELD_REST_DIVISOR = 8, /* of request-timeout */
};

/* ---- The log behind the state ---- */

static void trail_drop_first(const struct replica *replica, struct trail *trail)
{
    trail->bytes -= snapshot_entry_bytes(raft_entry_at(replica->raft, ++trail->index));
}

static void trail_add(const struct replica *replica, struct trail *trail,
                      const struct raft_entry *entry, uint64_t bytes_max)
{
    trail->bytes += snapshot_entry_bytes(entry);
    while (trail->bytes > bytes_max && trail->index < entry->index) {
        trail_drop_first(replica, trail);
    }
}

static uint64_t trailing_bytes_max(const struct replica *replica)
{
    return schedule_trailing_bytes(&replica->save->schedule, &replica->options.snapshot,
                                   log_retention_data_bytes(replica));
}

/* What nobody is likely to need stays on the disk only. The newest entry stays in memory, however
 * large it is: it may be on its way to a follower that gets things a little later. */
static void drop_payloads(struct replica *replica)
{
    struct snapshot_save *save = replica->save;
    uint64_t durable_index = replica->status.persisted_index;
    while (save->dropped_index < save->recent.index && save->dropped_index < durable_index &&
           save->dropped_index + 1 < replica->applied_index) {
        raft_drop_payload(replica->raft, ++save->dropped_index);
    }
}

void snapshot_save_shrink_cache(struct replica *replica)
{
    enum { KEPT_BYTES = 64 * 1024 };
    while (replica->save->recent.bytes > KEPT_BYTES) {
        trail_drop_first(replica, &replica->save->recent);
    }
    drop_payloads(replica);
}

void replica_on_log_read(struct replica *replica, const struct raft_entry *entries,
                         uint32_t entries_count)
{
    struct raft_event event = {.type = RAFT_EVENT_PAYLOADS};
    event.payloads.entries = entries;
    event.payloads.entries_count = entries_count;
    replica->save->read_back += entries_count;
    (void)replica_step(replica, &event);
    /* They are in the messages of this turn by now, as far as somebody wanted them. */
    uint64_t first_index = replica->status.first_index;
    for (uint32_t i = 0; i < entries_count; i++) {
        if (entries[i].index >= first_index && entries[i].index <= replica->save->dropped_index) {
            raft_drop_payload(replica->raft, entries[i].index);
        }
    }
}

static struct schedule_point point_at(const struct replica *replica, uint64_t index)
{
    return (struct schedule_point){index, replica->save->log_bytes, replica->now_ms};
}

static void count_entry(struct replica *replica, const struct raft_entry *entry)
{
    struct snapshot_save *save = replica->save;
    save->log_bytes += snapshot_entry_bytes(entry);
    trail_add(replica, &save->trailing, entry, trailing_bytes_max(replica));
    trail_add(replica, &save->recent, entry, replica->options.snapshot.memory_bytes);
    drop_payloads(replica);
}

static void note_data(struct replica *replica)
{
    schedule_note_data(&replica->save->schedule, keyspace_data_bytes(replica->keyspace),
                       replica->now_ms);
}

void snapshot_save_note_applied(struct replica *replica, const struct raft_entry *entry)
{
    count_entry(replica, entry);
    schedule_note_applied(&replica->save->schedule, point_at(replica, entry->index), entry->term);
    note_data(replica);
}

void snapshot_save_count_log(struct replica *replica)
{
    struct snapshot_save *save = replica->save;
    uint64_t first_index = replica->status.first_index;
    save->trailing = (struct trail){first_index - 1, 0};
    log_retention_reset(replica, save->trailing.index);
    save->recent = save->trailing;
    save->dropped_index = first_index - 1;
    for (uint64_t index = first_index; index <= replica->applied_index; index++) {
        count_entry(replica, raft_entry_at(replica->raft, index));
    }
    save->schedule.has_anchor = false; /* a restart continues this node's own intervals */
    save->saved_log_bytes = save->log_bytes;
}

static void shorten_trailing(struct replica *replica, uint64_t bytes_max)
{
    struct snapshot_save *save = replica->save;
    while (save->trailing.bytes > bytes_max && save->trailing.index < save->index) {
        trail_drop_first(replica, &save->trailing);
    }
}

/* After the data has shrunk, a follower is better served by the snapshot than by a longer log. */
static void free_space_of_shrunk(struct replica *replica)
{
    struct snapshot_save *save = replica->save;
    shorten_trailing(replica, save->begun_data_bytes);
    schedule_reset_peak(&save->schedule, save->begun_data_bytes);
    note_data(replica);
}

static void release_log(struct replica *replica)
{
    log_retention_compact(replica, min_u64(replica->save->trailing.index, replica->save->index));
}

static bool compact_some(struct replica *replica)
{
    struct snapshot_save *save = replica->save;
    uint64_t last_dropped = replica->status.first_index - 1;
    if (save->compact_to <= last_dropped) {
        return false;
    }
    uint64_t bytes = 0;
    uint64_t index = last_dropped;
    while (index < save->compact_to && index - last_dropped < COMPACT_ENTRIES &&
           bytes < COMPACT_BYTES) {
        bytes += snapshot_entry_bytes(raft_entry_at(replica->raft, ++index));
        if (index > save->recent.index) {
            trail_drop_first(replica, &save->recent);
        }
    }
    save->dropped_index = index > save->dropped_index ? index : save->dropped_index;
    ASSERT(save->trailing.index >= index);
    struct raft_event event = {.type = RAFT_EVENT_SNAPSHOT_SAVED, .snapshot_index = index};
    (void)replica_step(replica, &event);
    if (index == save->compact_to) {
        struct replica_order order = {.type = REPLICA_ORDER_LOG_COMPACT, .index = index};
        orders_add(&replica->orders, &order);
    }
    return index < save->compact_to;
}

/* ---- Begin ---- */

void snapshot_save_set_resources(struct replica *replica, struct schedule_resources resources)
{
    replica->save->schedule.resources = resources;
}

static bool is_scheduled(struct replica *replica)
{
    struct snapshot_save *save = replica->save;
    const struct raft_configuration *configuration = &replica->applied_configuration;
    struct schedule_view view = {.options = &replica->options.snapshot,
                                 .saved = {save->index, save->saved_log_bytes, save->saved_ms},
                                 .now = point_at(replica, replica->applied_index),
                                 .members_count = configuration->members_count};
    for (uint32_t i = 0; i < configuration->members_count; i++) {
        view.position += configuration->members[i].id < replica->self;
    }
    return log_debt_wants_space(replica) || schedule_take_due(&save->schedule, &view);
}

static bool save_is_due(struct replica *replica)
{
    const struct snapshot_save *save = replica->save;
    if (save->phase != SAVE_IDLE || replica->applied_index <= (save->is_whole ? 0 : save->index) ||
        snapshot_receive_holds_apply(replica) || replica->now_ms < save->retry_at_ms ||
        !keyspace_snapshot_may_begin(replica->keyspace) || skips_are_ahead(replica)) {
        return false;
    }
    if (save->has_failed && snapshot_receive_is_advancing(replica)) {
        return false; /* Another try would take the space that the fetched snapshot needs. */
    }
    /* Each snapshot would write a string again that is arriving in pieces. */
    const bool waits = save->log_bytes - save->saved_log_bytes < 2 * (uint64_t)LIMIT_BULK_BYTES &&
                       calls_are_hiding_string(replica);
    return save->is_wanted || save->is_whole || replica->debt->wants_snapshot ||
           (!waits && is_scheduled(replica));
}

/* What somebody asked for is not delayed. */
static void set_pace(struct replica *replica)
{
    struct snapshot_save *save = replica->save;
    uint64_t keys = 0;
    for (uint32_t i = 0; i < LIMIT_DATABASES; i++) {
        keys += keyspace_keys_count(replica->keyspace, i);
    }
    uint64_t pace_ms = (replica->now_ms - save->begun_ms) / PACE_DIVISOR;
    save->steps = 0;
    save->steps_expected =
        keys / replica->options.snapshot.step_items * 3 / 2; /* empty buckets are looked at, too */
    bool is_prompt = save->is_wanted || save->is_whole || save->schedule.is_shrunk ||
                     replica->self_info.is_disk_low;
    save->pace_ms = is_prompt ? 0 : pace_ms < PACE_MS_MAX ? pace_ms : PACE_MS_MAX;
}

static bool is_ahead_of_pace(const struct replica *replica)
{
    const struct snapshot_save *save = replica->save;
    const struct replica_snapshot_options *options = &replica->options.snapshot;
    uint64_t elapsed_ms = replica->now_ms - save->begun_ms;
    uint64_t interval_bytes = schedule_running_bytes(&save->schedule, options);
    bool grows_fast =
        replica->debt->wants_snapshot ||
        save->log_bytes - save->begun_log_bytes >= interval_bytes / PACE_DIVISOR ||
        replica->applied_index - save->meta.index >= options->log_entries / PACE_DIVISOR;
    return elapsed_ms < save->pace_ms && !grows_fast && save->steps < save->steps_expected &&
           save->steps * save->pace_ms > elapsed_ms * save->steps_expected;
}

/* The working time of the previous snapshot, less the idle time since its end. A shorter rest would
 * not slow the load, because merges use about half of this one. */
static uint64_t find_rest_ms(const struct replica *replica)
{
    const struct snapshot_save *save = replica->save;
    if (!save->retention.pace.wants_work_rests || save->took_ms < 0 ||
        replica->self_info.is_disk_low) {
        return 0;
    }
    const uint64_t took_ms = (uint64_t)save->took_ms;
    return minus_u64(minus_u64(took_ms, save->rest_ms),
                     minus_u64(replica->now_ms, save->saved_ms + took_ms));
}

static void begin(struct replica *replica)
{
    struct snapshot_save *save = replica->save;
    struct keyspace_meta keyspace;
    save->leaving_bytes = keyspace_snapshot_memory(replica->keyspace);
    keyspace_snapshot_begin(replica->keyspace, &keyspace);
    snapshot_save_describe(replica, &keyspace);
    struct keyspace_stats stats;
    keyspace_get_stats(replica->keyspace, &stats);
    save->begun_mutations = stats.mutations;
    save->begun_log_bytes = save->log_bytes;
    save->begun_data_bytes = keyspace_data_bytes(replica->keyspace);
    save->meta.gone_percent = schedule_shrunk_percent(&save->schedule, save->begun_data_bytes);
    save->meta.data_bytes = save->begun_data_bytes;
    set_pace(replica);
    save->rest_ms = find_rest_ms(replica);
    schedule_note_begun(&save->schedule);
    if (save->is_wanted) { /* an operator may have asked every member */
        schedule_anchor(&save->schedule, point_at(replica, replica->applied_index));
    }
    save->begun_ms = replica->now_ms;
    save->is_wanted = false;
    save->phase = SAVE_ENCODING;
    struct replica_order order = {.type = REPLICA_ORDER_STATE_BEGIN, .is_whole = save->is_whole};
    orders_add(&replica->orders, &order);
}

/* ---- Middle ---- */

/* Returns the bytes that it has encoded. */
static size_t encode_step(struct replica *replica)
{
    struct snapshot_save *save = replica->save;
    save->steps++;
    bool is_done = keyspace_snapshot_step(replica->keyspace, &save->rows, STEP_BYTES,
                                          replica->options.snapshot.step_items);
    size_t bytes = buf_size(&save->rows);
    if (bytes > 0) {
        struct slice rows = buf_slice(&save->rows);
        struct replica_order order = {.type = REPLICA_ORDER_STATE_PUT,
                                      .rows = bytes > KEPT_BUFFER_BYTES
                                                  ? blob_take(&save->rows, rows)
                                                  : blob_copy_queued(QUEUE_MEMORY_SNAPSHOT, rows)};
        (void)orders_keep(&replica->orders, order.rows);
        orders_add(&replica->orders, &order);
    }
    if (is_done) {
        save->phase = SAVE_ENCODED;
    }
    buf_clear_and_shrink(&save->rows, KEPT_BUFFER_BYTES);
    return bytes;
}

/* What changes are encoded ahead of goes on at once if it is much: it would pile up in ever more
 * fresh memory where turns change more than a step takes. */
static bool has_piled_up(const struct replica *replica)
{
    return keyspace_snapshot_ahead_bytes(replica->keyspace) >= AHEAD_BYTES_MAX;
}

static void encode_some(struct replica *replica)
{
    struct snapshot_save *save = replica->save;
    const uint64_t share = replica->options.snapshot.node_bytes / BACKLOG_DIVISOR;
    const uint64_t allowed = share == 0 ? UINT64_MAX : max_u64(share, BACKLOG_BYTES_MIN);
    save->is_held_back = save->backlog_bytes >= min_u64(allowed, BACKLOG_BYTES_MAX) ||
                         (is_ahead_of_pace(replica) && !has_piled_up(replica));
    if (save->is_held_back) {
        return;
    }
    size_t bytes = 0;
    do {
        bytes += encode_step(replica);
    } while (has_piled_up(replica) && bytes < AHEAD_TURN_BYTES);
}

/* The rest comes before the commit, because only a running snapshot holds writes back. */
static bool has_rested(struct replica *replica)
{
    struct snapshot_save *save = replica->save;
    if (save->backlog_bytes > 0) {
        save->written_ms = replica->now_ms;
    }
    const uint64_t rested_ms = replica->now_ms - save->written_ms;
    /* The previous snapshot may have taken far longer than this one. */
    if (rested_ms > save->written_ms - save->begun_ms || !save->retention.pace.wants_work_rests) {
        save->rest_ms = min_u64(save->rest_ms, rested_ms);
    }
    if (cold_limit_holds_apply(replica)) { /* Reads and small writes are waiting too. */
        const uint64_t limit_ms = replica->options.request_timeout_ms / HELD_REST_DIVISOR;
        save->rest_ms = min_u64(save->rest_ms, max_u64(rested_ms, limit_ms));
    }
    return rested_ms >= save->rest_ms;
}

static void commit(struct replica *replica)
{
    struct snapshot_save *save = replica->save;
    if (replica->status.persisted_index >= save->meta.index) {
        struct replica_order order = {.type = REPLICA_ORDER_STATE_COMMIT, .meta = &save->meta};
        orders_add(&replica->orders, &order);
        save->phase = SAVE_COMMITTING;
    }
}

bool snapshot_save_turn(struct replica *replica, bool may_begin)
{
    struct snapshot_save *save = replica->save;
    if (!snapshot_receive_holds_apply(replica)) {
        log_retention_turn(replica);
    }
    bool has_more = compact_some(replica);
    may_begin = snapshot_pin_turn(replica) && may_begin;
    if (save->is_wanted && replica->applied_index <= save->index) {
        save->is_wanted = false;
    }
    if (snapshot_receive_holds_apply(replica)) {
        return has_more; /* state.db is being replaced: what was begun there is gone */
    }
    schedule_resize(&save->schedule, &replica->options.snapshot,
                    keyspace_lasting_bytes(replica->keyspace));
    if (may_begin && save_is_due(replica)) {
        begin(replica);
    }
    if (save->phase == SAVE_ENCODING) {
        encode_some(replica);
        save->written_ms = replica->now_ms;
    }
    if (save->phase == SAVE_ENCODED && has_rested(replica)) {
        commit(replica);
    }
    save->backlog_bytes = 0;
    return has_more || (save->phase == SAVE_ENCODING && !save->is_held_back);
}

uint64_t snapshot_save_deadline_ms(const struct replica *replica)
{
    const struct snapshot_save *save = replica->save;
    if (save->phase == SAVE_ENCODING || (save->phase == SAVE_ENCODED && save->rest_ms > 0)) {
        return replica->now_ms + BACKLOG_POLL_MS;
    }
    uint64_t shrunk_at_ms =
        save->schedule.is_shrunk ? save->schedule.shrunk_ms + SCHEDULE_SHRUNK_MS : 0;
    uint64_t at_ms = save->retry_at_ms > shrunk_at_ms ? save->retry_at_ms : shrunk_at_ms;
    return save->phase == SAVE_IDLE && at_ms > replica->now_ms ? at_ms : UINT64_MAX;
}

void snapshot_save_request(struct replica *replica)
{
    replica->save->is_wanted = true;
    replica->save->pace_ms = 0; /* the one under way, if any, is waited for */
}

void snapshot_save_request_now(struct replica *replica)
{
    struct snapshot_save *save = replica->save;
    save->retry_at_ms = 0;
    if (replica->applied_index == save->index) {
        save->saved_wall_ms = replica->wall_ms; /* the newest one shows it all */
    } else {
        snapshot_save_request(replica);
    }
}

/* ---- End ---- */

static void note_saved(struct replica *replica, uint64_t index, uint64_t term)
{
    struct snapshot_save *save = replica->save;
    save->index = index;
    save->term = term;
    save->saved_wall_ms = replica->wall_ms;
    save->has_failed = false;
    save->is_whole = false;
    save->retry_at_ms = 0;
    save->retry_wait_ms = RETRY_MS;
}

void replica_on_state_saved(struct replica *replica, uint64_t index)
{
    struct snapshot_save *save = replica->save;
    ASSERT(replica->is_in_turn);
    if (save->phase != SAVE_COMMITTING || index != save->meta.index) {
        return; /* of one that was given up for a fetched snapshot */
    }
    keyspace_snapshot_end(replica->keyspace, true);
    save->phase = SAVE_IDLE;
    save->saves++;
    save->saved_mutations = save->begun_mutations;
    save->saved_log_bytes = save->begun_log_bytes;
    save->saved_ms = save->begun_ms;
    save->took_ms = (int64_t)(replica->now_ms - save->begun_ms);
    histogram_add(&save->durations_ms, replica->now_ms - save->begun_ms);
    note_saved(replica, index, save->meta.term);
    if (save->meta.gone_percent > 0) {
        free_space_of_shrunk(replica);
    }
    if (replica->self_info.is_disk_low) { /* Old entries must not take the last space. */
        shorten_trailing(replica, replica->receive->space.free_bytes / LOW_TRAILING_DIVISOR);
    }
    release_log(replica);
    logger_log(LOGGER_NOTICE,
               "snapshot at index %" PRIu64 " saved in %" PRId64
               " ms; the Raft log now begins after index %" PRIu64,
               index, save->took_ms, save->compact_to);
}

static void give_up(struct replica *replica)
{
    keyspace_snapshot_end(replica->keyspace, false);
    replica->save->phase = SAVE_IDLE;
}

void replica_on_state_given_up(struct replica *replica)
{
    struct snapshot_save *save = replica->save;
    ASSERT(replica->is_in_turn);
    if (save->phase == SAVE_IDLE) {
        return;
    }
    give_up(replica);
    if (replica->self_info.is_disk_low) { /* The next try needs the space of the older log. */
        shorten_trailing(replica, 0);
        release_log(replica);
    }
    save->failures++;
    save->has_failed = true;
    if (replica->cold->is_needed) { /* writes may wait for the next try */
        save->retry_wait_ms = min_u64(save->retry_wait_ms, COLD_RETRY_MS_MAX);
    }
    save->retry_at_ms = replica->now_ms + save->retry_wait_ms;
    logger_log(LOGGER_WARNING,
               "snapshot at index %" PRIu64 " failed for lack of disk space; retrying in %" PRIu64
               " ms",
               save->meta.index, save->retry_wait_ms);
    save->retry_wait_ms =
        save->retry_wait_ms * 2 < RETRY_MS_MAX ? save->retry_wait_ms * 2 : RETRY_MS_MAX;
}

void replica_note_state_backlog(struct replica *replica, uint64_t bytes)
{
    replica->save->backlog_bytes = bytes;
}

void snapshot_save_abandon(struct replica *replica)
{
    struct snapshot_save *save = replica->save;
    if (save->phase == SAVE_ENCODING || save->phase == SAVE_ENCODED) {
        give_up(replica); /* one that was to be committed was, or we are told that it was not */
    }
}

void snapshot_save_start_from(struct replica *replica, uint64_t index, uint64_t term)
{
    struct snapshot_save *save = replica->save;
    save->phase = SAVE_IDLE; /* what was under way went with the state that it was of */
    struct keyspace_stats stats;
    keyspace_get_stats(replica->keyspace, &stats);
    save->saved_mutations = stats.mutations;
    save->saved_log_bytes = save->log_bytes;
    save->saved_ms = replica->now_ms;
    save->schedule.term = term;
    save->begun_data_bytes = keyspace_data_bytes(replica->keyspace);
    schedule_reset_peak(&save->schedule, save->begun_data_bytes);
    schedule_anchor(&save->schedule, point_at(replica, index));
    save->trailing = (struct trail){index, 0};
    log_retention_reset(replica, save->trailing.index);
    save->recent = save->trailing;
    save->dropped_index = index;
    note_saved(replica, index, term);
}

/* ---- Life ---- */

void snapshot_save_init(struct replica *replica)
{
    struct snapshot_save *save = replica->save;
    save->took_ms = -1;
    save->saved_ms = replica->now_ms;
    save->schedule.interval_bytes = replica->options.snapshot.log_bytes;
    save->retry_wait_ms = RETRY_MS;
    save->saved_wall_ms = replica->wall_ms;
}

void snapshot_save_deinit(struct replica *replica)
{
    buf_deinit(&replica->save->replica_state);
    buf_deinit(&replica->save->rows);
}

const struct snapshot_save *snapshot_save_state(const struct replica *replica)
{
    return replica->save;
}
