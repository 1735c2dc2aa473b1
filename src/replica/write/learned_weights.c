/* learned_weights.c -- see learned_weights.h. */
#include "replica/write/learned_weights.h"

#include "base/hash.h"
#include "base/min_max.h"
#include "command/command_values.h"
#include "replica/replica_internal.h"
#include "replica/resources/cold_limit.h"
#include "wire/reply_reader.h"

enum {
    AVERAGED_RUNS = 8,
    FIRST_FLIGHT_RUNS = 2,
    COMMON_SAMPLES_MIN = 4, /* One heavy script says nothing about the next. */
    /* A run that costs up to this multiple of what its arguments show needs no further weight. */
    FORESEEN_FACTOR = 4,
    NEGLIGIBLE_BYTES = 1024,
};

/* MSET counts as amplifying only because it may span shards. */
bool learned_weights_cover(const struct command *command)
{
    return command->class == COMMAND_CLASS_WRITE && command->across != ACROSS_SPLIT &&
           (command_runs_script(command) || command_may_amplify(command));
}

uint64_t learned_weights_find_kind(const struct command_context *context)
{
    const struct command *command = context->command;
    if (!learned_weights_cover(command)) {
        return 0;
    }
    return command_runs_script(command) ? hash_bytes(command->id, context->arguments[1])
                                        : (uint64_t)command->id + 1;
}

static struct learned_weight *find_weight(const struct replica *replica, uint64_t kind)
{
    struct learned_weight *set = replica->cold->gate.learned[kind % LEARNED_SETS];
    for (uint32_t i = 0; i < LEARNED_WAYS && kind != 0; i++) {
        if (set[i].kind == kind) {
            return &set[i];
        }
    }
    return NULL;
}

/* A new kind replaces the least recently used one of its set. */
static struct learned_weight *use_weight(struct replica *replica, uint64_t kind)
{
    struct learned_weight *weight = find_weight(replica, kind);
    if (weight == NULL) {
        struct learned_weight *set = replica->cold->gate.learned[kind % LEARNED_SETS];
        weight = set;
        for (uint32_t i = 1; i < LEARNED_WAYS; i++) {
            weight = set[i].used_ms < weight->used_ms ? &set[i] : weight;
        }
        *weight = (struct learned_weight){.kind = kind};
    }
    weight->used_ms = replica->now_ms;
    return weight;
}

/* Some applications put their arguments into the text, so that every script is new. A script that
 * has not run yet therefore also belongs to a common kind. Returns that, or NULL. */
static struct learned_weight *find_common(const struct replica *replica, uint64_t kind,
                                          const struct learned_weight *own)
{
    return kind > COMMAND_ID_COUNT && (own == NULL || own->samples == 0)
               ? &replica->cold->gate.new_scripts
               : NULL;
}

uint64_t learned_weights_estimate(const struct replica *replica, uint64_t kind)
{
    const struct learned_weight *own = find_weight(replica, kind);
    const struct learned_weight *common = find_common(replica, kind, own);
    if (common != NULL && common->samples >= COMMON_SAMPLES_MIN) {
        return common->bytes;
    }
    return own == NULL ? 0 : own->bytes;
}

/* A write may leave the batches without having run, as in a transaction that WATCH aborts. */
static uint64_t count_flight_runs(const struct replica *replica,
                                  const struct learned_weight *weight)
{
    const struct batch *oldest = batches_peek_first(&replica->batches);
    return oldest != NULL && oldest->generation <= weight->generation ? weight->flight_runs : 0;
}

static bool is_flight_full(const struct replica *replica, const struct learned_weight *weight)
{
    return weight != NULL &&
           count_flight_runs(replica, weight) >= FIRST_FLIGHT_RUNS + weight->earned_runs;
}

bool learned_weights_hold(const struct replica *replica, uint64_t kind)
{
    const struct learned_weight *own = find_weight(replica, kind);
    return is_flight_full(replica, own) || is_flight_full(replica, find_common(replica, kind, own));
}

static void add_flight_runs(const struct replica *replica, struct learned_weight *weight,
                            uint32_t runs)
{
    if (weight != NULL) {
        weight->flight_runs = count_flight_runs(replica, weight) + runs;
        weight->peak_runs = max_u64(weight->peak_runs, weight->flight_runs);
        weight->generation = replica->batches.generations + 1;
    }
}

void learned_weights_note_sent(struct replica *replica, uint64_t kind, uint32_t runs)
{
    if (kind != 0) {
        struct learned_weight *own = use_weight(replica, kind);
        add_flight_runs(replica, find_common(replica, kind, own), 1);
        add_flight_runs(replica, own, runs);
    }
}

/* A run that needs another shard stops early, so it does not show what a complete run costs. */
static void add_sample(struct learned_weight *weight, uint64_t bytes, bool has_escaped)
{
    if (weight != NULL && (!has_escaped || bytes > weight->bytes)) {
        weight->samples = min_u64(weight->samples + 1, AVERAGED_RUNS);
        weight->bytes = (weight->bytes * (weight->samples - 1) + bytes) / weight->samples;
    }
    if (weight != NULL) {
        weight->flight_runs = minus_u64(weight->flight_runs, 1);
        weight->earned_runs += FIRST_FLIGHT_RUNS + weight->earned_runs < 2 * weight->peak_runs;
    }
}

void learned_weights_run(struct replica *replica, struct command_context *run)
{
    const uint64_t kind = replica->cold->gate.is_on ? learned_weights_find_kind(run) : 0;
    if (kind == 0) {
        command_run(run);
        return;
    }
    uint64_t foreseen = command_estimate_unsaved(run, false);
    for (uint32_t i = 2; i < run->arguments_count; i++) {
        foreseen += run->arguments[i].size;
    }
    const size_t reply_start = buf_size(run->reply->out);
    const uint64_t before = keyspace_traffic_bytes(run->keyspace);
    command_run(run);
    const uint64_t bytes = keyspace_traffic_bytes(run->keyspace) - before;
    const struct slice replies = buf_slice(run->reply->out);
    if (reply_is_error(slice_of(replies.bytes + reply_start, replies.size - reply_start),
                       "NOSCRIPT")) {
        return; /* The client will load the script, and nothing is known about it yet. */
    }
    const uint64_t sample =
        bytes > FORESEEN_FACTOR * foreseen + NEGLIGIBLE_BYTES ? bytes - foreseen : 0;
    struct learned_weight *own = use_weight(replica, kind);
    add_sample(find_common(replica, kind, own), sample, run->has_escaped);
    add_sample(own, sample, run->has_escaped);
}
