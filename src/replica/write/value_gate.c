/* value_gate.c -- see value_gate.h. */
#include "replica/write/value_gate.h"

#include "base/min_max.h"
#include "command/command_support.h"
#include "command/command_values.h"
#include "kv/keyspace/keyspace_peek.h"
#include "replica/apply/exec_entry.h"
#include "replica/members/node_info.h"
#include "replica/replica_internal.h"
#include "replica/resources/cold_limit.h"
#include "replica/resources/log_debt.h"
#include "replica/snapshot/snapshot.h"
#include "replica/write/learned_weights.h"
#include "replica/write/throttle.h"
#include "wire/shard/shard_call.h"

enum {
    /* All members share these parts of the memory for values: the first for writes in flight, and
     * the second as credit during one snapshot. Both fit between the half at which the gate closes
     * and the three quarters at which applying stops. */
    FLIGHT_DIVISOR = 12,
    CREDIT_DIVISOR = 32,
    MEMORY_BYTES_MIN = 4 * 1024 * 1024,
    SAVE_MS_MIN = 1000,
    PEER_SAVES_MAX = 3,
};

bool value_gate_covers(const struct replica *replica, const struct command *command)
{
    const struct value_gate *gate = &replica->cold->gate;
    return gate->is_on &&
           (gate->has_many_values || command->id == COMMAND_EXEC || learned_weights_cover(command));
}

/* The write windows already limit the arguments, which is enough while snapshots are quick. */
struct gate_weight value_gate_weigh(const struct replica *replica, uint32_t database,
                                    const struct slice *arguments, uint32_t count)
{
    const struct command *command =
        replica->cold->gate.is_on ? command_lookup_words(arguments, count) : NULL;
    if (command == NULL || command->class != COMMAND_CLASS_WRITE || database >= LIMIT_DATABASES ||
        !command_accepts_count(command, count) || !value_gate_covers(replica, command)) {
        return (struct gate_weight){0};
    }
    uint64_t bytes = 0;
    for (uint32_t i = 2; i < count && replica->cold->gate.awaits_slow_save; i++) {
        bytes += arguments[i].size;
    }
    const struct command_context context = {.keyspace = replica->keyspace,
                                            .command = command,
                                            .database = database,
                                            .arguments = arguments,
                                            .arguments_count = count};
    bytes = (bytes < COLD_VALUE_BYTES_MIN ? 0 : bytes) +
            command_estimate_unsaved(&context, replica_is_paused(replica));
    return (struct gate_weight){bytes, learned_weights_find_kind(&context), 1};
}

uint64_t value_gate_count_bytes(const struct replica *replica, struct gate_weight weight)
{
    return weight.bytes + weight.runs * learned_weights_estimate(replica, weight.kind);
}

/* A sum has the first kind among its parts. The others count with their present weights. */
static void add_weight(const struct replica *replica, struct gate_weight *sum,
                       struct gate_weight part)
{
    if (part.kind != 0 && (sum->kind == 0 || sum->kind == part.kind)) {
        *sum = (struct gate_weight){sum->bytes + part.bytes, part.kind, sum->runs + part.runs};
    } else {
        sum->bytes += value_gate_count_bytes(replica, part);
    }
}

static struct gate_weight weigh_commands(const struct replica *replica, struct slice commands,
                                         bool is_nested)
{
    struct gate_weight sum = {0};
    struct command_arguments each = {0};
    struct bytes_reader reader = bytes_reader_of(commands);
    while (bytes_left(&reader) > 0 && batch_get_command(&reader, &each) == RESULT_OK) {
        add_weight(replica, &sum,
                   !is_nested && exec_is_entry(&each)
                       ? weigh_commands(replica, each.slices[2], true)
                       : value_gate_weigh(replica, each.database, each.slices, each.count));
    }
    command_arguments_deinit(&each);
    return sum;
}

struct gate_weight value_gate_weigh_batch(const struct replica *replica, struct slice commands)
{
    return replica->cold->gate.is_on ? weigh_commands(replica, commands, false)
                                     : (struct gate_weight){0};
}

uint64_t value_gate_weigh_keys(const struct replica *replica, struct slice keys)
{
    const struct value_gate *gate = &replica->cold->gate;
    uint64_t bytes = 0;
    struct bytes_reader reader = bytes_reader_of(keys);
    for (struct call_key key;
         gate->is_on && gate->has_many_values && call_key_next(&reader, &key);) {
        const struct item *item =
            key.is_overwritten ? NULL
                               : keyspace_peek_stored(replica->keyspace, key.database, key.name);
        if (item != NULL) {
            bytes += keyspace_item_saved_bytes(replica->keyspace, item);
        }
    }
    return 2 * bytes; /* A snapshot may begin between the trial and the commit. */
}

static uint64_t flight_bytes(const struct gate_allowance *allowance)
{
    return allowance->older_bytes + allowance->newer_bytes;
}

bool value_gate_awaits_kind(struct replica *replica, struct gate_weight weight)
{
    const bool waits = replica->cold->gate.is_on && learned_weights_hold(replica, weight.kind);
    replica->cold->gate.has_held |= waits;
    return waits;
}

bool value_gate_admits(struct replica *replica, enum gate_lane lane, struct gate_weight weight,
                       uint64_t promised_bytes)
{
    struct value_gate *gate = &replica->cold->gate;
    const struct gate_allowance *allowance = &gate->lanes[lane];
    const uint64_t bytes = value_gate_count_bytes(replica, weight);
    const bool admits =
        !gate->is_on || bytes == 0 || promised_bytes + bytes <= allowance->credit_bytes ||
        (!gate->is_closed && flight_bytes(allowance) + promised_bytes < gate->flight_bytes_max);
    gate->has_held |= !admits;
    return admits;
}

bool value_gate_charge(struct replica *replica, enum gate_lane lane, struct gate_weight weight)
{
    struct gate_allowance *allowance = &replica->cold->gate.lanes[lane];
    const uint64_t bytes = value_gate_count_bytes(replica, weight);
    learned_weights_note_sent(replica, weight.kind, weight.runs);
    allowance->newer_bytes += bytes;
    const bool is_covered = bytes <= allowance->credit_bytes;
    allowance->credit_bytes -= is_covered ? bytes : 0;
    return is_covered;
}

void value_gate_clear_promises(struct replica *replica)
{
    replica->cold->gate.promised_bytes = 0;
}

void value_gate_note_promise(struct replica *replica, uint64_t bytes)
{
    replica->cold->gate.promised_bytes += bytes;
}

/* Returns whether any weight has left the batches. */
static bool release_applied(struct value_gate *gate, const struct batches *batches)
{
    const struct batch *oldest = batches_peek_first(batches);
    if (oldest != NULL && oldest->generation <= gate->generation) {
        return false;
    }
    bool has_released = false;
    for (struct gate_allowance *lane = gate->lanes; lane < gate->lanes + GATE_LANES; lane++) {
        has_released |= lane->older_bytes > 0;
        lane->older_bytes = oldest == NULL ? 0 : lane->newer_bytes;
        lane->newer_bytes = 0;
    }
    gate->generation = batches->generations;
    return has_released;
}

/* A follower whose disk is much slower than this one must not set the pace of the cluster. */
static bool awaits_peer(struct replica *replica, uint64_t save_ms)
{
    struct value_gate *gate = &replica->cold->gate;
    const struct raft_configuration *configuration = replica_configuration(replica);
    bool is_any_behind = false;
    for (uint32_t i = 0; i < configuration->members_count; i++) {
        const struct raft_member *member = &configuration->members[i];
        is_any_behind |= member->id != replica->self && member->role == RAFT_VOTER &&
                         throttle_awaits_save_of(replica, member->id) &&
                         replica_is_heard(replica, member->id);
    }
    if (!is_any_behind) {
        gate->peers_ready_ms = replica->now_ms;
    }
    return is_any_behind && replica->now_ms < gate->peers_ready_ms + PEER_SAVES_MAX * save_ms;
}

static void add_credit(struct value_gate *gate, uint64_t bytes_max, uint64_t bytes)
{
    for (uint32_t i = 0; i < GATE_LANES; i++) {
        gate->lanes[i].credit_bytes = min_u64(gate->lanes[i].credit_bytes + bytes, bytes_max);
    }
}

bool value_gate_turn(struct replica *replica)
{
    struct value_gate *gate = &replica->cold->gate;
    if (cold_limit_maxdata(replica) == 0 || !replica->cold->is_on) {
        gate->is_on = false;
        return false;
    }
    const struct snapshot_save *save = replica->save;
    const struct cold_figures figures = keyspace_cold_figures(replica->keyspace);
    const struct unsaved_memory unsaved = cold_limit_unsaved(replica);
    const uint64_t memory_bytes = max_u64(unsaved.bytes_max, MEMORY_BYTES_MIN);
    const uint64_t share = memory_bytes / max_u64(replica_configuration(replica)->members_count, 1);
    const bool is_saving = log_debt_is_save_advancing(replica);
    const uint64_t save_ms =
        max_u64(save->took_ms > SAVE_MS_MIN ? (uint64_t)save->took_ms : SAVE_MS_MIN,
                is_saving ? replica->now_ms - save->begun_ms : 0);
    /* A batch that times out also releases its weight, but that is no progress. */
    const bool has_released =
        release_applied(gate, &replica->batches) && replica->applied_index > gate->applied_index;
    gate->applied_index = replica->applied_index;
    const uint64_t unsaved_bytes = unsaved.bytes + flight_bytes(&gate->lanes[GATE_CLIENTS]) +
                                   flight_bytes(&gate->lanes[GATE_CALLS]);
    /* Without a snapshot that advances, waiting helps only against promises. */
    const bool is_full =
        gate->promised_bytes +
            (is_saving ? unsaved_bytes : min_u64(unsaved_bytes, memory_bytes / 4)) >
        memory_bytes / 2;
    const bool is_peer_full = awaits_peer(replica, save_ms);
    gate->is_on = true;
    gate->has_many_values =
        figures.loose_bytes + figures.cold_bytes + gate->promised_bytes > memory_bytes / 4;
    /* With little disk space, a few more heavy writes would make the leader delay deletions too. */
    const bool lacks_space =
        is_saving && replica->self_info.is_disk_low && replica->debt->wants_throttle;
    gate->is_closed = gate->has_many_values && (is_full || is_peer_full || lacks_space);
    gate->awaits_slow_save = is_peer_full || cold_limit_is_save_slow(replica);
    gate->flight_bytes_max = share / FLIGHT_DIVISOR;
    add_credit(gate, share / CREDIT_DIVISOR,
               (share / CREDIT_DIVISOR / save_ms + 1) *
                   min_u64(replica->now_ms - gate->credited_ms, save_ms));
    gate->credited_ms = replica->now_ms;
    const bool has_held = gate->has_held;
    gate->has_held = false;
    return has_held && (has_released || gate->is_closed) && !replica_is_paused(replica);
}
