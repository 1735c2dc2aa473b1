/* apply.c -- committed entries become state, and the replies of this node's own clients.
 *
 * Everything here but the replies is the same on every node at the same index.
 */
#include "replica/apply/apply.h"

#include "base/assert.h"
#include "base/level.h"
#include "base/logger.h"
#include "base/mem_reclaim.h"
#include "command/acl/acl_users.h"
#include "command/meter.h"
#include "command/search/search_node.h"
#include "command/stream/stream_wait.h"
#include "replica/apply/entry_values.h"
#include "replica/apply/exec.h"
#include "replica/apply/metering.h"
#include "replica/apply/prefetch.h"
#include "replica/apply/retries.h"
#include "replica/apply/run.h"
#include "replica/apply/script_permit.h"
#include "replica/apply/work.h"
#include "replica/call/calls_turn.h"
#include "replica/call/lock_limits.h"
#include "replica/members/membership.h"
#include "replica/quarantine/divergence.h"
#include "replica/quarantine/quarantine.h"
#include "replica/quarantine/skips.h"
#include "replica/replica_internal.h"
#include "replica/resources/cold_limit.h"
#include "replica/resources/eviction.h"
#include "replica/resources/loads.h"
#include "replica/settings/options.h"
#include "replica/settings/settings.h"
#include "replica/settings/shared_options.h"
#include "replica/shard/shards.h"
#include "replica/shard/shards_turn.h"
#include "replica/snapshot/snapshot.h"
#include "replica/time/expiry_pace.h"
#include "replica/time/patience.h"
#include "replica/time/wall_clocks.h"
#include "replica/write/backlog.h"
#include "replica/write/fair_share.h"
#include "replica/write/forward.h"
#include "replica/write/origin.h"
#include "replica/write/propose.h"
#include "replica/write/write_times.h"

static bool is_own(const struct replica *replica, const struct batch_header *header)
{
    return header->origin == replica->self && header->incarnation == replica->incarnation;
}

static bool is_gated(const struct replica *replica)
{
    return replica->lacks_slots | replica->has_locks;
}

/* What every node learns from applying a command. */
struct outcome {
    uint64_t steps;
    bool found_nothing; /* a blocking command */
};

/* waiter: NULL when the command is not from a client of this node. */
static inline __attribute__((always_inline)) struct outcome
apply_command(struct replica *replica, const struct command *command, const struct waiter *waiter,
              struct prng *prng)
{
    if (replica->work->is_ending) { /* the state is of no use any more */
        if (waiter != NULL) {
            replica->audience.give_up(replica->audience.context, waiter, 1, AUDIENCE_REPLY_LOST);
        }
        return (struct outcome){0};
    }
    struct meter meter;
    struct applied_command applied = {
        .run = run_context(command, &replica->arguments, metering_begin(replica, &meter),
                           &replica->nowhere),
        .waiter = waiter,
        .index = replica->applied_index + 1,
        .done_index = shards_token(replica, replica->applied_index + 1)};
    /* What a blocking command pops for a client that has left is put back from its reply. */
    run_discard_reply(replica, waiter != NULL && (command->flags & COMMAND_FLAG_BLOCKING) != 0);
    run_begin(replica, &applied, prng);
    if (command->class == COMMAND_CLASS_READ) {
        applied.run.is_applied = false;
        replica_meter_read(replica, &meter);
    }
    applied.run.is_forwarded = !replica->arguments.is_for_shard;
    uint32_t slot;
    if (is_gated(replica) && shard_gate_refuses(replica, command, &slot)) {
        replica->audience.redirect(replica->audience.context, &applied, slot);
        retries_note_redirection(replica);
    } else if (replica->arguments.is_numbered) {
        retries_run(replica, &applied, prng);
    } else {
        run_whole(replica, &applied, prng);
    }
    run_end(replica, &applied);
    if (command->id == COMMAND_QUORUM_SET) {
        shared_options_changed(replica);
    }
    return (struct outcome){.steps = applied.run.meter == NULL ? 0 : meter.steps,
                            .found_nothing = (command->flags & COMMAND_FLAG_BLOCKING) != 0 &&
                                             applied.run.miss == COMMAND_MISS_EMPTY};
}

/* XREAD is in the log so that every node knows whether it blocks, or only to announce that its node
 * has blocked clients (blocked_streams.c). Only the node that has the client builds a reply. */
static struct outcome apply_xread(struct replica *replica, const struct command *command,
                                  const struct waiter *waiter)
{
    const struct command_arguments *arguments = &replica->arguments;
    uint32_t slot;
    bool is_refused = replica->quarantine->is_skipping ||
                      (is_gated(replica) && shard_gate_refuses(replica, command, &slot));
    bool found_nothing =
        !arguments->may_block ||
        (!is_refused && !stream_wait_has_new(replica->keyspace, arguments->database,
                                             arguments->slices, arguments->count));
    if (waiter != NULL && waiter->client != NULL) {
        (void)apply_command(replica, command, waiter, &replica->prng);
    }
    return (struct outcome){.found_nothing = found_nothing};
}

/* Passes over the commands that follow one that blocks, and returns their number. waiters belong
 * to the commands that the reader has left; NULL: the batch is another node's. */
static uint32_t pass_over_followers(struct replica *replica, struct bytes_reader *reader,
                                    struct waiter *waiters)
{
    if (replica->work->is_ending || keyspace_level(replica->keyspace) < LEVEL_FOLLOWING_WRITES) {
        return 0;
    }
    uint32_t count = 0;
    struct bytes_reader next = *reader;
    while (bytes_left(&next) > 0 && batch_get_command(&next, &replica->arguments) == RESULT_OK &&
           replica->arguments.follows) {
        if (waiters != NULL && waiters[count].client != NULL) {
            replica->audience.pass_over(replica->audience.context, &waiters[count],
                                        slice_of(reader->at, (size_t)(next.at - reader->at)),
                                        replica->arguments.count);
            waiters[count].client = NULL;
        }
        *reader = next;
        count++;
    }
    return count;
}

/* The batch of ours that is being applied, so that its clients can be answered; NULL: not ours. */
static struct batch *find_own(struct replica *replica, const struct batch_header *header)
{
    if (!is_own(replica, header)) {
        return NULL;
    }
    struct batch *batch = batches_first_sent(&replica->batches);
    /* Sequences are applied without gaps, and a sent batch stays listed until it is applied. */
    ASSERT(batch != NULL);
    ASSERT(batch->sequence == header->sequence);
    ASSERT(batch->commands_count == header->commands_count);
    return batch;
}

/* EXEC has arguments here that no client gives it. Without them it is no command: it would run what
 * an earlier command has left in this node's replica->arguments. */
static const struct command *resolve(struct replica *replica)
{
    const struct command_arguments *arguments = &replica->arguments;
    buf_clear(&replica->unread);
    if (exec_is_entry(arguments)) {
        return command_by_id(COMMAND_EXEC);
    }
    const struct command *command =
        command_resolve(arguments->slices, arguments->count, &replica->nowhere);
    bool is_bare_exec = command != NULL && command->id == COMMAND_EXEC &&
                        keyspace_level(replica->keyspace) >= LEVEL_NO_LOCAL_FACTS;
    return is_bare_exec ? NULL : command;
}

static void apply_batch(struct replica *replica, const struct batch_header *header,
                        struct slice commands, struct prng *prng)
{
    struct batch *own = find_own(replica, header);
    struct bytes_reader reader = bytes_reader_of(commands);
    struct bytes_reader ahead = reader;
    for (uint32_t i = 0; i < header->commands_count; i++) {
        if (i + 1 < header->commands_count) {
            prefetch_if_due(replica, &reader, &ahead);
        }
        const uint8_t *start = reader.at;
        enum result result = batch_get_command(&reader, &replica->arguments);
        /* The leader validated the batch before it appended it, and every row has a checksum. */
        ASSERT(result == RESULT_OK);
        replica->arguments_applied += replica->arguments.count;
        bool is_call = call_entry_is(&replica->arguments);
        const struct command *command = is_call ? NULL : resolve(replica);
        bool is_forwarded =
            command == NULL && (command = definitions_begin_forwarded(replica)) != NULL;
        struct waiter *waiter = own == NULL ? NULL : &own->waiters[i];
        /* A forged or later version's command changes nothing, on every node alike. */
        bool is_write = command != NULL && command->class == COMMAND_CLASS_WRITE;
        bool is_xread = command != NULL && command_is_blocking_read(command);
        const void *client = waiter == NULL ? NULL : waiter->client;
        struct outcome outcome = {0};
        if (is_write || is_xread || is_call) {
            quarantine_begin_command(replica, start);
            if (i == 0) {
                lock_limits_review_shared(replica);
            }
            outcome = is_write ? apply_command(replica, command, waiter, prng)
                      : is_xread
                          ? apply_xread(replica, command, waiter)
                          : (struct outcome){.steps = calls_apply(replica, own != NULL, prng)};
            quarantine_end_command(replica->quarantine);
        } else if (client != NULL) { /* replica_write_refusal */
            ASSERT(command != NULL && command->id == COMMAND_ECHO);
            replica->audience.refuse(replica->audience.context, waiter,
                                     replica->arguments.slices[1]);
        }
        if (is_forwarded) {
            definitions_end_forwarded(replica);
        }
        if (waiter != NULL) {
            waiter->client = NULL; /* it was answered, or given up while a script was at rest */
        }
        if (outcome.found_nothing) {
            propose_note_waiting_node(replica, header->origin);
        }
        /* Before the share is charged: the rest of a batch that is sent again would run them. */
        if (outcome.found_nothing && replica->arguments.may_block) {
            i += pass_over_followers(replica, &reader, waiter == NULL ? NULL : waiter + 1);
        }
        metering_note_steps(replica, outcome.steps);
        if ((is_write || is_call) && fair_share_charge(replica, header, outcome.steps)) {
            if (own != NULL) {
                backlog_note_applied(replica, own, write_times_note_applied(replica, own));
                fair_share_requeue(replica, i + 1, client,
                                   slice_of(start, (size_t)(reader.at - start)));
            }
            return;
        }
    }
    if (own != NULL) {
        backlog_note_applied(replica, own, write_times_note_applied(replica, own));
        batches_note_applied(&replica->batches, own);
        batches_remove(&replica->batches, own);
        forward_applied(replica);
    }
}

static void pass_over(struct replica *replica, const struct batch_header *header,
                      enum sequence_verdict verdict)
{
    if (is_own(replica, header) && verdict == SEQUENCE_GAP) {
        /* One before it got lost on its way to a leader. */
        forward_resend_at(replica, replica->now_ms);
    }
}

static void apply_settings(struct replica *replica, struct bytes_reader *reader)
{
    struct entry_settings settings;
    enum result result = entry_payload_get_settings(reader, &settings);
    ASSERT(result == RESULT_OK);
    const uint32_t before = keyspace_level(replica->keyspace);
    settings_apply(replica, &settings);
    if (settings.level > before && settings.level >= LEVEL_MODULE_TYPES) {
        shared_options_level_rose(replica, before, &settings);
        acl_users_load(replica->users, replica->keyspace); /* rules now cover the new commands */
        if (before < LEVEL_TIME_SERIES) {
            definitions_withhold_series_writes(replica);
        }
    }
}

static void apply_check(struct replica *replica, uint64_t index, struct bytes_reader *reader)
{
    struct entry_check check;
    enum result result = entry_payload_get_check(reader, &check);
    ASSERT(result == RESULT_OK);
    divergence_check(replica, index, &check);
}

static void apply_batches(struct replica *replica, struct bytes_reader *reader, uint32_t count,
                          struct prng *prng)
{
    divergence_note_change(replica);
    for (uint32_t i = 0; i < count; i++) {
        struct batch_header batch;
        struct slice commands;
        enum result result = batch_get_header(reader, &batch, &commands);
        ASSERT(result == RESULT_OK);
        if (eviction_is_batch(&batch)) {
            eviction_apply(replica, &batch, commands);
            continue;
        }
        enum sequence_verdict verdict =
            sequences_take(&replica->sequences, batch.origin, batch.incarnation, batch.sequence);
        if (verdict == SEQUENCE_NEXT) {
            apply_batch(replica, &batch, commands, prng);
            backlog_note_work(replica, &batch);
        } else {
            pass_over(replica, &batch, verdict);
        }
    }
    calls_end_entry(replica);
    definitions_end_entry(replica);
}

static void apply_payload(struct replica *replica, const struct raft_entry *entry)
{
    struct bytes_reader reader = bytes_reader_of(blob_slice(entry->payload));
    struct entry_header header;
    enum result result = entry_payload_get_header(&reader, &header);
    ASSERT(result == RESULT_OK);
    log_clock_saw_stamp(&replica->clock, header.stamp_ms);
    const int64_t dated_ms = header.stamp_ms + header.lead_ms;
    wall_clocks_saw_date(replica, dated_ms);
    if (header.batches_count > 0 && dated_ms > replica->written_ms &&
        keyspace_level(replica->keyspace) >= LEVEL_DATED_SNAPSHOTS) {
        replica->written_ms = dated_ms;
    }
    keyspace_set_clock(replica->keyspace, header.stamp_ms);
    (void)replica->audience.begin_changes(replica->audience.context);
    keyspace_set_cause(replica->keyspace, CHANGE_BY_NOBODY);
    expiry_pace_begin_entry(replica, header.keeps_due);
    replica->audience.end_changes(replica->audience.context);
    struct prng prng;
    if (keyspace_level(replica->keyspace) >= LEVEL_WHOLE_TRANSACTIONS &&
        entry_header_values_rule(&header) > VALUES_KEPT) {
        /* Other fields use most bits of this seed, so it may repeat within a millisecond. */
        header.seed ^= replica->applied_index << 32;
    }
    prng_init(&prng, header.seed);
    switch (header.kind) {
    case ENTRY_BATCHES:
        replica->settings->has_history = true;
        metering_take_limits(replica, &header);
        fair_share_begin_entry(replica);
        apply_batches(replica, &reader, header.batches_count, &prng);
        break;
    case ENTRY_CHECK:
        apply_check(replica, entry->index, &reader);
        break;
    case ENTRY_SETTINGS:
        apply_settings(replica, &reader);
        break;
    case ENTRY_SHARD:
        shards_apply(replica, entry->term, &reader);
        break;
    case ENTRY_SCRIPT: /* it was of use to the script before it */
    case ENTRY_SKIP:   /* skips.h */
        break;
    }
    expiry_pace_end_entry(replica);
}

static void apply_configuration(struct replica *replica, const struct raft_entry *entry)
{
    struct raft_configuration configuration;
    enum result result = raft_configuration_decode(blob_slice(entry->payload), &configuration);
    ASSERT(result == RESULT_OK);
    bool is_first = replica->applied_index == 0;
    struct raft_configuration before = replica->applied_configuration;
    replica->applied_configuration = configuration;
    replica->configuration_changed = true;
    sequences_set_members(&replica->sequences, &configuration);
    /* What a member that is gone had sent may have been passed over: if it comes back, its batches
     * are taken into the log again. */
    sequences_raise(&replica->inbox.accepted, &replica->sequences);
    if (is_first) {
        /* The cluster has its name now; from it comes the seed that all nodes hash keys with, and
         * nothing can be in the keyspace before the first entry. */
        struct keyspace *empty = replica->keyspace;
        replica->hash_seed = replica_hash_seed(configuration.cluster_id);
        replica->keyspace = keyspace_create(replica->hash_seed);
        search_node_attach(replica->search, replica->keyspace);
        keyspace_bury(replica->keyspace, empty);
        loads_attach(replica);
        options_follow_changes(replica);
    }
    membership_configuration_applied(replica, &before, entry->index);
}

void apply_entry(struct replica *replica, const struct raft_entry *borrowed)
{
    /* While a script pauses the log may grow and move its entries. Their payloads stay. */
    const struct raft_entry copy = *borrowed;
    const struct raft_entry *entry = &copy;
    keyspace_set_applied_index(replica->keyspace, entry->index);
    script_permit_begin_entry(replica, entry->index);
    quarantine_begin_entry(replica, entry);
    switch (entry->type) {
    case RAFT_ENTRY_NOOP:
        break;
    case RAFT_ENTRY_COMMAND:
        /* Memory is needed for the value, and for the two copies that a snapshot makes of it. */
        mem_reclaim_for_copies(entry->payload->size, 3);
        (void)keyspace_allow_waits(replica->keyspace, true);
        apply_payload(replica, entry);
        (void)keyspace_allow_waits(replica->keyspace, false);
        break;
    case RAFT_ENTRY_CONFIGURATION:
        apply_configuration(replica, entry);
        break;
    }
    if (replica->work->is_ending) {
        return; /* another state will take the place of this one */
    }
    replica->applied_index = entry->index;
    replica->applied_term = entry->term;
    membership_applied(replica, entry);
    snapshot_save_note_applied(replica, entry);
#ifdef QUORUM_DEBUG
    shards_check_invariants(replica);
#endif
}

/* Whether a turn that has applied so many bytes since that many arguments were applied has done its
 * part. */
static bool has_applied_enough(const struct replica *replica, size_t bytes, uint64_t arguments)
{
    return bytes >= LIMIT_TURN_APPLY_BYTES ||
           replica->arguments_applied - arguments >= LIMIT_TURN_APPLY_ARGUMENTS ||
           search_node_is_behind(replica->search);
}

/* Whether the next entry waits for the disk. The end of that wait causes a turn. */
static bool awaits_disk(struct replica *replica)
{
    if (!replica->cold->is_on && !keyspace_has_stubs(replica->keyspace)) {
        return false;
    }
    entry_values_order(replica);
    return entry_values_are_awaited(replica) || cold_limit_holds_apply(replica);
}

/* False: what comes next is of a later version.
 *
 * Nothing is read or saved in the middle of a script, so a row of entries that pause has to end
 * somewhere. Not after the first: the writes that waited for it are usually in the next one.
 */
static bool apply_some(struct replica *replica)
{
    enum { PAUSED_ENTRIES_MAX = 2, EXPIRY_BYTES = LIMIT_TURN_APPLY_BYTES / 4 };
    uint32_t paused_entries = 0;
    size_t bytes = 0;
    uint64_t arguments = replica->arguments_applied;
    uint64_t held_from = replica->patience->held_from;
    uint64_t last_index = skips_last_to_apply(replica);
    last_index = held_from != 0 && held_from <= last_index ? held_from - 1 : last_index;
    while (replica->applied_index < last_index && !has_applied_enough(replica, bytes, arguments) &&
           paused_entries < PAUSED_ENTRIES_MAX && !replica->divergence->has_diverged &&
           !replica->work->is_ending) {
        const struct raft_entry *entry = raft_entry_at(replica->raft, replica->applied_index + 1);
        if (!settings_know(entry)) {
            replica->is_outdated = true;
            return false;
        }
        if (awaits_disk(replica) || (bytes > 0 && cold_limit_is_exceeded(replica)) ||
            snapshot_pin_stops(replica, entry)) {
            break;
        }
        bytes += blob_slice(entry->payload).size + sizeof(*entry);
        uint64_t pauses = replica->work->pauses;
        apply_entry(replica, entry);
        bytes += replica->expiry->has_backlog ? EXPIRY_BYTES : 0; /* it removed all that it may */
        paused_entries += replica->work->pauses != pauses;
        if (replica->work->pauses != pauses && skips_last_to_apply(replica) < last_index) {
            break; /* a later entry was held back during the pause */
        }
    }
    return true;
}

bool apply_committed(struct replica *replica)
{
    if (snapshot_receive_holds_apply(replica)) {
        return false;
    }
    if (replica->patience->holds_apply || search_node_is_behind(replica->search)) {
        return true;
    }
    if (replica->applied_index < replica->commit_index) {
        uint64_t begin_us = replica_monotonic_us(replica);
        bool is_known = apply_some(replica);
        patience_note_applied(replica, begin_us);
        if (!is_known) {
            return false;
        }
    }
    divergence_report(replica);
    origin_check(replica);
    return replica->applied_index < skips_last_to_apply(replica) &&
           !replica->divergence->has_diverged && !awaits_disk(replica);
}
