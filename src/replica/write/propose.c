/* propose.c -- the leader's side of a turn: an entry from everything that gathered.
 *
 * The next entry is cut when the one before is durable here, or a little later (pace.h); what
 * arrives meanwhile gathers and shares the next fsync.
 *
 * More commands than one turn should apply are cut into several entries, which share the fsync.
 */
#include "replica/write/propose.h"

#include "base/assert.h"
#include "base/mem.h"
#include "base/mem_reclaim.h"
#include "replica/apply/metering.h"
#include "replica/apply/script_permit.h"
#include "replica/quarantine/divergence.h"
#include "replica/replica_internal.h"
#include "replica/resources/eviction.h"
#include "replica/resources/log_debt.h"
#include "replica/settings/settings.h"
#include "replica/shard/shard_cut.h"
#include "replica/shard/shard_identity.h"
#include "replica/shard/shard_marks.h"
#include "replica/step.h"
#include "replica/time/expiry_pace.h"
#include "replica/time/wall_clocks.h"
#include "replica/write/forward.h"
#include "replica/write/pace.h"
#include "replica/write/throttle.h"
#include "wire/shard/shard_step.h"

/* What went into an entry under assembly, to be settled once raft has taken it. */
struct assembly {
    uint32_t batches_count;
    uint64_t arguments_count;
    uint32_t evictions_count;   /* keys to be evicted */
    uint32_t forwarded_count;   /* from the front of the inbox */
    struct batch *resent_until; /* the last sent batch that went in again */
    bool is_all_resent;         /* and none is left behind it */
    uint32_t unsent_count;      /* of our own unsent ones, from the first */
    bool is_full;               /* a batch did not fit in */
};

static bool has_room(const struct replica *replica, struct assembly *assembly,
                     uint64_t arguments_count)
{
    bool has_place = assembly->arguments_count == 0 ||
                     assembly->arguments_count + arguments_count <= LIMIT_ENTRY_ARGUMENTS;
    assembly->is_full = !has_place || buf_size(&replica->assembly) >= LIMIT_ENTRY_BYTES_SOFT;
    return !assembly->is_full;
}

static void put_batch(struct replica *replica, struct assembly *assembly,
                      const struct batch_header *header, struct slice commands,
                      uint64_t arguments_count)
{
    mem_reclaim_for_copies(commands.size, 2); /* in the assembly and in the entry */
    batch_put_header(&replica->assembly, header);
    buf_append_slice(&replica->assembly, commands);
    assembly->batches_count++;
    assembly->arguments_count += arguments_count;
}

static void put_forwarded(struct replica *replica, struct assembly *assembly)
{
    struct inbox *inbox = &replica->inbox;
    for (struct list *link = inbox->batches.next; link != &inbox->batches; link = link->next) {
        struct inbox_batch *batch = LIST_MEMBER(link, struct inbox_batch, link);
        if (!has_room(replica, assembly, batch->arguments_count)) {
            return;
        }
        put_batch(replica, assembly, &batch->header, batch->commands, batch->arguments_count);
        assembly->forwarded_count++;
    }
}

/* Sent batches that an earlier leader may have lost go in again, in order, over as many entries as
 * it takes; false while some are left, for which those not sent yet have to wait. */
static bool put_resent(struct replica *replica, struct assembly *assembly)
{
    if (replica->resend_at_ms == 0 || replica->now_ms < replica->resend_at_ms) {
        return true;
    }
    struct batch *batch = batches_first_sent(&replica->batches);
    while (batch != NULL && batch->sequence < replica->resend_from) {
        batch = batches_next_sent(&replica->batches, batch);
    }
    if (batch == NULL) { /* applied meanwhile */
        replica->resend_at_ms = 0;
        replica->resend_from = 0;
        return true;
    }
    while (batch != NULL && has_room(replica, assembly, batch->arguments_count)) {
        struct batch_header header = forward_header(replica, batch, batch->sequence);
        put_batch(replica, assembly, &header, buf_slice(&batch->commands), batch->arguments_count);
        assembly->resent_until = batch;
        batch = batches_next_sent(&replica->batches, batch);
    }
    assembly->is_all_resent = batch == NULL;
    return assembly->is_all_resent;
}

static void put_unsent(struct replica *replica, struct assembly *assembly)
{
    uint64_t sequence = replica->batches.next_sequence;
    if (replica->batches.sent_count >= replica->batches.window) {
        return;
    }
    uint32_t count_max = replica->batches.window - replica->batches.sent_count;
    struct batch *batch = batches_first_unsent(&replica->batches);
    while (batch != NULL && assembly->unsent_count < count_max &&
           has_room(replica, assembly, batch->arguments_count)) {
        struct batch_header header = forward_header(replica, batch, sequence++);
        put_batch(replica, assembly, &header, buf_slice(&batch->commands), batch->arguments_count);
        assembly->unsent_count++;
        batch = batches_next_unsent(&replica->batches, batch);
    }
}

/* Raft has the entry at index: what went into it counts as sent. */
static void settle(struct replica *replica, const struct assembly *assembly, uint64_t index)
{
    for (uint32_t i = 0; i < assembly->forwarded_count; i++) {
        struct inbox_batch *batch =
            LIST_MEMBER(replica->inbox.batches.next, struct inbox_batch, link);
        raft_announce_commit(replica->raft, batch->header.origin, index);
        inbox_drop(&replica->inbox, batch);
    }
    for (uint32_t i = 0; i < replica->waiting_nodes_count; i++) {
        raft_announce_commit(replica->raft, replica->waiting_nodes[i], index);
    }
    if (assembly->is_all_resent) {
        replica->resend_at_ms = 0;
        replica->resend_from = 0;
    } else if (assembly->resent_until != NULL) {
        replica->resend_from = assembly->resent_until->sequence + 1;
    }
    for (uint32_t i = 0; i < assembly->unsent_count; i++) {
        batches_mark_sent(&replica->batches, batches_first_unsent(&replica->batches));
    }
    if (assembly->evictions_count > 0) {
        eviction_wait_for(replica, index);
    }
    replica->sent_to = replica->self;
    replica->sent_term = replica->status.term;
}

void propose_note_waiting_node(struct replica *replica, uint64_t node)
{
    for (uint32_t i = 0; i < replica->waiting_nodes_count; i++) {
        if (replica->waiting_nodes[i] == node) {
            return;
        }
    }
    if (replica->waiting_nodes_count < LIMIT_MEMBERS) {
        replica->waiting_nodes[replica->waiting_nodes_count++] = node;
    }
}

/* The next time at which the log's clock has to have moved on. */
static int64_t next_due_ms(const struct replica *replica)
{
    enum { LOCKED_EVERY_MS = 20 };
    if (replica->keeps_due) {
        return keyspace_next_expiry_ahead(replica->keyspace);
    }
    int64_t due_ms = keyspace_next_expiry(replica->keyspace);
    int64_t clock_ms = keyspace_clock(replica->keyspace);
    /* A lock keeps keys in memory that have expired since it was granted (call/locks.h). */
    bool is_kept = replica->has_locks && !replica->expiry->has_backlog && due_ms <= clock_ms;
    return is_kept ? clock_ms + LOCKED_EVERY_MS : due_ms;
}

static bool is_clock_due(const struct replica *replica)
{
    int64_t due_ms = next_due_ms(replica);
    bool is_under_way =
        replica->applied_index < replica->status.last_index && replica->proposed_stamp_ms >= due_ms;
    return due_ms <= replica->clock.stamp_ms && !is_under_way;
}

uint64_t propose_clock_deadline_ms(const struct replica *replica)
{
    if (replica->status.role != RAFT_LEADER) {
        return UINT64_MAX;
    }
    int64_t due_ms = next_due_ms(replica);
    if (due_ms == KEYSPACE_NEVER) {
        return UINT64_MAX;
    }
    int64_t wait_ms = due_ms - log_clock_estimate(&replica->clock, replica->now_ms);
    if (wait_ms <= 0) {
        /* Under way already, or waiting for the entry before it: its completion wakes us. */
        return replica->applied_index < replica->status.last_index ? UINT64_MAX
                                                                   : replica->now_ms + 1;
    }
    return replica->now_ms + (uint64_t)wait_ms;
}

/* Has raft append a payload; what it refuses is lost. */
static bool propose(struct replica *replica, struct blob *payload, int64_t stamp_ms)
{
    struct raft_event event = {.type = RAFT_EVENT_PROPOSE, .proposal = payload};
    if (replica_step(replica, &event) != RESULT_OK) {
        blob_release(payload);
        return false;
    }
    replica->proposed_stamp_ms = stamp_ms;
    return true;
}

/* Of an entry that is about to be put together; batches_count is still to come. */
static struct entry_header header_of(struct replica *replica, enum entry_kind kind,
                                     int64_t stamp_ms)
{
    return (struct entry_header){.kind = kind,
                                 .keeps_due = replica->keeps_due,
                                 .stamp_ms = stamp_ms,
                                 .lead_ms = wall_clocks_date(replica, stamp_ms).lead_ms,
                                 .seed = prng_next(&replica->prng)};
}

/* Has raft append what was put together. */
static bool propose_assembled(struct replica *replica, int64_t stamp_ms)
{
    return propose(replica, blob_copy(buf_slice(&replica->assembly)), stamp_ms);
}

static void propose_check(struct replica *replica, int64_t stamp_ms)
{
    struct entry_check check;
    divergence_fill(replica, &check);
    struct entry_header header = header_of(replica, ENTRY_CHECK, stamp_ms);
    buf_clear(&replica->assembly);
    entry_payload_put_check(&replica->assembly, &header, &check);
    if (propose_assembled(replica, stamp_ms)) {
        divergence_proposed(replica, replica->status.last_index);
    }
}

/* Has the settings that are due appended; false when there are none. */
static bool propose_settings(struct replica *replica, int64_t stamp_ms)
{
    struct entry_settings settings;
    if (!settings_are_due(replica, stamp_ms, &settings)) {
        return false;
    }
    struct entry_header header = header_of(replica, ENTRY_SETTINGS, stamp_ms);
    buf_clear(&replica->assembly);
    entry_payload_put_settings(&replica->assembly, &header, &settings);
    if (!propose_assembled(replica, stamp_ms)) {
        return false;
    }
    settings_proposed(replica, replica->status.last_index);
    return true;
}

/* Has a long script go on, or end. */
static void propose_script(struct replica *replica, int64_t stamp_ms)
{
    struct entry_script script;
    if (!script_permit_is_due(replica, &script)) {
        return;
    }
    struct entry_header header = header_of(replica, ENTRY_SCRIPT, stamp_ms);
    buf_clear(&replica->assembly);
    entry_payload_put_script(&replica->assembly, &header, &script);
    if (propose_assembled(replica, stamp_ms)) {
        script_permit_proposed(replica, &script);
    }
}

bool propose_shard_step(struct replica *replica, const struct shard_step *step)
{
    int64_t stamp_ms =
        log_clock_stamp(&replica->clock, replica->now_ms, settings_clock_now(replica));
    struct entry_header header = header_of(replica, ENTRY_SHARD, stamp_ms);
    buf_clear(&replica->assembly);
    entry_payload_set_header(buf_reserve(&replica->assembly, ENTRY_PAYLOAD_HEADER_BYTES), &header);
    buf_commit(&replica->assembly, ENTRY_PAYLOAD_HEADER_BYTES);
    shard_step_encode(step, &replica->assembly);
    return propose(replica, blob_copy_queued(QUEUE_MEMORY_LOG, buf_slice(&replica->assembly)),
                   stamp_ms);
}

static void begin_batches(struct replica *replica)
{
    buf_clear(&replica->assembly);
    (void)buf_reserve(&replica->assembly, ENTRY_PAYLOAD_HEADER_BYTES);
    buf_commit(&replica->assembly, ENTRY_PAYLOAD_HEADER_BYTES);
}

/* Has raft append the batches that were assembled since begin_batches. */
static bool propose_batches(struct replica *replica, uint32_t count, int64_t stamp_ms)
{
    struct entry_header header = header_of(replica, ENTRY_BATCHES, stamp_ms);
    header.batches_count = count;
    metering_set_limits(replica, &header);
    struct blob *payload = blob_copy_queued(QUEUE_MEMORY_LOG, buf_slice(&replica->assembly));
    entry_payload_set_header(payload->bytes, &header);
    return propose(replica, payload, stamp_ms);
}

/* Appends empty entries, each of which removes expired keys (expiry_pace.h). */
static void propose_expiry(struct replica *replica, uint32_t count, int64_t stamp_ms)
{
    begin_batches(replica);
    for (uint32_t i = 0; i < count && propose_batches(replica, 0, stamp_ms); i++) {
        replica->expiry->last_index = replica->status.last_index;
    }
}

/* Proposes an entry of what gathered; true when some of it did not fit in. */
static bool propose_gathered(struct replica *replica, int64_t stamp_ms)
{
    struct assembly assembly = {0};
    begin_batches(replica);
    if (!replica_is_paused(replica)) {
        assembly.evictions_count = eviction_put_batch(replica, &replica->assembly);
    }
    assembly.batches_count = assembly.evictions_count;
    bool may_go_on = put_resent(replica, &assembly);
    /* Our own clients and the followers' come first in turns, or those who fill whole entries would
     * leave no room for the others. */
    replica->is_own_first = !replica->is_own_first;
    if (may_go_on && replica->is_own_first) {
        put_unsent(replica, &assembly);
    }
    if (!assembly.is_full) {
        put_forwarded(replica, &assembly);
    }
    if (may_go_on && !replica->is_own_first && !assembly.is_full) {
        put_unsent(replica, &assembly);
    }
    if (assembly.batches_count == 0 && !is_clock_due(replica)) {
        return false;
    }
    if (!propose_batches(replica, assembly.batches_count, stamp_ms)) {
        return false; /* everything stays where it was, for a later turn */
    }
    if (assembly.batches_count > 0) {
        shard_marks_note_commands(replica);
    }
    settle(replica, &assembly, replica->status.last_index);
    return assembly.is_full;
}

void propose_entries(struct replica *replica)
{
    replica->pace->is_answering = false;
    if (replica->status.role != RAFT_LEADER) {
        return;
    }
    int64_t stamp_ms =
        log_clock_stamp(&replica->clock, replica->now_ms, settings_clock_now(replica));
    raft_set_clock(replica->raft, (uint64_t)stamp_ms);
    propose_script(replica, stamp_ms);
    if (pace_awaits_disk(replica, replica->status.last_index) || shard_cut_holds_log(replica)) {
        return;
    }
    if (divergence_is_due(replica)) {
        propose_check(replica, stamp_ms);
        return; /* what gathered goes into the next entry */
    }
    if (propose_settings(replica, stamp_ms)) {
        return; /* likewise */
    }
    if (settings_hold_commands(replica) || pace_holds(replica) || throttle_holds(replica) ||
        replica->debt->holds_writes || shard_identity_holds_commands(replica) ||
        !shard_marks_admit(replica)) {
        return;
    }
    uint64_t last_index = replica->status.last_index;
    size_t bytes = 0;
    uint32_t expiry_count = expiry_pace_take_entries(replica);
    bool has_more = !expiry_pace_holds_writes(replica);
    while (has_more && bytes < LIMIT_TURN_ENTRY_BYTES) {
        has_more = propose_gathered(replica, stamp_ms);
        bytes += buf_size(&replica->assembly);
    }
    propose_expiry(replica, expiry_count, stamp_ms);
    if (replica->status.last_index > last_index) {
        pace_note_cut(replica);
        throttle_note_cut(replica, bytes);
    }
    if (replica->assembly.capacity > 4 * LIMIT_TURN_ENTRY_BYTES) {
        buf_deinit(&replica->assembly);
    }
}
