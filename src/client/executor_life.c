/* executor_life.c -- the clients of a node and the replica that serves them: created, changed and
 * ended together.
 */
#include "base/assert.h"
#include "base/hash.h"
#include "base/mem.h"
#include "client/executor_audience.h"
#include "client/executor_internal.h"

static void init(struct executor *executor, uint64_t seed)
{
    list_init(&executor->sessions);
    list_init(&executor->touched);
    list_init(&executor->resumed);
    list_init(&executor->monitors);
    forwarder_init(&executor->forwarder);
    client_memory_init(&executor->client_memory);
    blocked_init(&executor->blocked, hash_mix(seed, 1));
    executor->absent.hash_seed = hash_mix(seed, 4);
    pubsub_init(&executor->pubsub, hash_mix(seed, 3));
    sentinel_init(&executor->sentinel, hash_mix(seed, 6));
    tracking_init(&executor->tracking, hash_mix(seed, 5));
    change_feeds_init(&executor->feeds);
    questions_init(&executor->questions, hash_mix(seed, 9));
    export_init(&executor->export);
    slow_log_init(&executor->slow_log);
    acl_log_init(&executor->acl_log);
    executor->guesses.seed = hash_mix(seed, 7);
    prng_init(&executor->prng, seed);
}

static void deinit(struct executor *executor)
{
    ASSERT(list_is_empty(&executor->sessions));
    ASSERT(executor->client_memory.bytes == 0);
    blocked_deinit(&executor->blocked);
    blocked_key_table_deinit(&executor->absent);
    tracking_deinit(&executor->tracking);
    forward_events_deinit(&executor->forward_events);
    pubsub_deinit(&executor->pubsub);
    sentinel_deinit(&executor->sentinel);
    questions_deinit(&executor->questions);
    export_deinit(&executor->export);
    slow_log_deinit(&executor->slow_log);
    acl_log_deinit(&executor->acl_log);
    audit_deinit(&executor->audit);
    acl_words_deinit(&executor->acl_words);
    command_events_deinit(&executor->events);
    buf_deinit(&executor->scratch);
    mem_free(executor->arguments);
}

static void react_to_options(struct executor *executor)
{
    notify_options_changed(executor);
    executor->forward_events.look_ms = 0;
    slow_log_options_changed(executor);
}

/* The executor creates and owns the node's only replica. The rest of src/client, struct loop and
 * struct server also assume that a node has exactly one. */
enum result executor_create(const struct replica_start *start, uint64_t now_ms, int64_t wall_ms,
                            struct executor **out)
{
    struct executor *executor = mem_alloc_zeroed(1, sizeof(*executor));
    struct audience audience = executor_audience(executor);
    struct replica_start heard = *start;
    heard.audience = &audience;
    init(executor, hash_mix(start->raft.seed, 3));
    enum result result = replica_create(&heard, now_ms, wall_ms, &executor->replica);
    if (result != RESULT_OK) {
        deinit(executor);
        mem_free(executor);
        return result;
    }
    react_to_options(executor);
    *out = executor;
    return RESULT_OK;
}

void executor_destroy(struct executor *executor)
{
    /* Sessions that end with their reads ask the replica whether that is to be written down. */
    long_reads_deinit(&executor->long_reads);
    readers_deinit(&executor->readers);
    script_renewals_deinit(&executor->renewals);
    forwarder_deinit(executor);
    replica_destroy(executor->replica);
    deinit(executor);
    mem_free(executor);
}

struct executor *executor_of(const struct replica *replica)
{
    return replica_audience(replica);
}

void executor_set_options(struct executor *executor, const struct replica_options *options)
{
    replica_set_options(executor->replica, options);
    react_to_options(executor);
}

void executor_note_turn(struct executor *executor, uint64_t us, uint64_t writing_us)
{
    latency_note_turn(executor, us, writing_us);
}

bool executor_owes_answers(const struct executor *executor)
{
    return buf_size(&executor->readers.queue) > 0 || forward_owes_answers(executor) ||
           replica_owes_answers(executor->replica);
}
