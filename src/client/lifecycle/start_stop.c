/* start_stop.c -- the clients of a node and the replica that serves them: created, changed and
 * ended together.
 */
#include "base/assert.h"
#include "base/hash.h"
#include "base/mem.h"
#include "client/auth/acl_log.h"
#include "client/auth/audit.h"
#include "client/auth/guesses.h"
#include "client/blocking/blocked.h"
#include "client/blocking/blocked_key_table.h"
#include "client/client_memory.h"
#include "client/discovery/sentinel.h"
#include "client/executor_internal.h"
#include "client/forward/forward.h"
#include "client/forward/forward_events.h"
#include "client/pubsub/change_batch.h"
#include "client/pubsub/change_feed.h"
#include "client/pubsub/fanout.h"
#include "client/pubsub/held_news.h"
#include "client/pubsub/notify.h"
#include "client/pubsub/pubsub.h"
#include "client/pubsub/tracking.h"
#include "client/replication/export.h"
#include "client/request/applied.h"
#include "client/request/long_reads.h"
#include "client/request/readers.h"
#include "client/request/wake.h"
#include "client/scripting/remote_scripts.h"
#include "client/scripting/script_renewals.h"
#include "client/scripting/script_spans.h"
#include "client/scripting/trace.h"
#include "client/shard/questions.h"
#include "client/shard/script_sharing.h"
#include "client/shard/survey.h"
#include "client/stats/client_stats.h"
#include "client/stats/hot_keys.h"
#include "client/stats/latency.h"
#include "client/stats/slow_log.h"
#include "replica/apply/work.h"

static asked_function *const answering[QUESTION_KINDS] = {
    [QUESTION_SURVEY] = survey_answer,
    [QUESTION_CHANGES] = change_batch_answer,
    [QUESTION_COPIES] = node_wait_answer,
    [QUESTION_DEBUG] = node_debug_answer,
    [QUESTION_SCRIPT_TEXT] = script_sharing_answer,
    [QUESTION_SCRIPT_NOTE] = script_sharing_take,
};

/* The executor and its parts, in one allocation. */
struct whole_executor {
    struct executor executor;
    struct client_memory client_memory;
    struct blocked blocked;
    struct blocked_key_table absent;
    struct held_news held_news;
    struct forwarder forwarder;
    struct readers readers;
    struct wait_queues waits;
    struct resting resting;
    struct remote_scripts remote_scripts;
    struct long_reads long_reads;
    struct fanout fanout;
    struct pubsub pubsub;
    struct sentinel sentinel;
    struct tracking tracking;
    struct forward_events forward_events;
    struct change_feeds feeds;
    struct questions questions;
    struct export export;
    struct script_renewals renewals;
    struct script_spans spans;
    struct trace_writer trace;
    struct slow_log slow_log;
    struct acl_log acl_log;
    struct audit audit;
    struct guesses guesses;
    struct latency latency;
    struct client_stats stats;
};

/* Zeroed. mem_free of the result frees the parts too. */
static struct executor *allocate(void)
{
    struct whole_executor *whole = mem_alloc_zeroed(1, sizeof(*whole));
    struct executor *executor = &whole->executor;
    executor->client_memory = &whole->client_memory;
    executor->blocked = &whole->blocked;
    executor->absent = &whole->absent;
    executor->held_news = &whole->held_news;
    executor->forwarder = &whole->forwarder;
    executor->waits = &whole->waits;
    executor->waits->read_state = wake_read_state;
    executor->readers = &whole->readers;
    executor->resting = &whole->resting;
    executor->resting->upkeep =
        (struct command_context){.command = command_by_id(COMMAND_DEL), .is_applied = true};
    executor->remote_scripts = &whole->remote_scripts;
    executor->long_reads = &whole->long_reads;
    executor->fanout = &whole->fanout;
    executor->pubsub = &whole->pubsub;
    executor->sentinel = &whole->sentinel;
    executor->tracking = &whole->tracking;
    executor->forward_events = &whole->forward_events;
    executor->feeds = &whole->feeds;
    executor->questions = &whole->questions;
    executor->export = &whole->export;
    executor->renewals = &whole->renewals;
    executor->spans = &whole->spans;
    executor->trace = &whole->trace;
    executor->slow_log = &whole->slow_log;
    executor->acl_log = &whole->acl_log;
    executor->audit = &whole->audit;
    executor->guesses = &whole->guesses;
    executor->latency = &whole->latency;
    executor->stats = &whole->stats;
    return executor;
}

static void init(struct executor *executor, uint64_t seed)
{
    list_init(&executor->sessions);
    list_init(&executor->touched);
    list_init(&executor->resumed);
    list_init(&executor->monitors);
    forwarder_init(executor->forwarder);
    client_memory_init(executor->client_memory);
    blocked_init(executor->blocked, hash_mix(seed, 1));
    blocked_key_table_init(executor->absent, hash_mix(seed, 4));
    pubsub_init(executor->pubsub, hash_mix(seed, 3));
    sentinel_init(executor->sentinel, hash_mix(seed, 6));
    tracking_init(executor->tracking, hash_mix(seed, 5));
    change_feeds_init(executor->feeds);
    questions_init(executor->questions, hash_mix(seed, 9), answering);
    export_init(executor->export);
    list_init(&executor->write_queue.tickets);
    list_init(&executor->granted_tickets);
    slow_log_init(executor->slow_log);
    acl_log_init(executor->acl_log);
    executor->guesses->seed = hash_mix(seed, 7);
    prng_init(&executor->prng, seed);
}

static void deinit(struct executor *executor)
{
    ASSERT(list_is_empty(&executor->sessions));
    ASSERT(executor->clients_bytes == 0);
    blocked_deinit(executor->blocked);
    blocked_key_table_deinit(executor->absent);
    tracking_deinit(executor->tracking);
    forward_events_deinit(executor->forward_events);
    pubsub_deinit(executor->pubsub);
    sentinel_deinit(executor->sentinel);
    remote_scripts_deinit(executor->remote_scripts);
    questions_deinit(executor->questions);
    wait_queues_deinit(executor->waits);
    export_deinit(executor->export);
    script_spans_clear(executor->spans);
    held_news_deinit(executor->held_news);
    trace_deinit(executor->trace);
    hot_keys_clear(executor);
    slow_log_deinit(executor->slow_log);
    acl_log_deinit(executor->acl_log);
    audit_deinit(executor->audit);
    acl_words_deinit(&executor->acl_words);
    acl_anchors_deinit(&executor->acl_anchors);
    command_events_deinit(&executor->events);
    buf_deinit(&executor->scratch);
    mem_free(executor->arguments);
}

static void react_to_options(struct executor *executor)
{
    notify_options_changed(executor);
    executor->forward_events->look_ms = 0;
    slow_log_options_changed(executor);
}

/* The executor creates and owns the node's only replica. The rest of src/client, struct loop and
 * struct server also assume that a node has exactly one. */
enum result executor_create(const struct replica_start *start, uint64_t now_ms, int64_t wall_ms,
                            struct executor **out)
{
    struct executor *executor = allocate();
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
    work_give_up(executor->replica); /* A paused pass of a script uses the forwarder's run. */
    /* Sessions that end with their reads ask the replica whether that is to be written down. */
    long_reads_deinit(executor->long_reads);
    readers_deinit(executor->readers);
    script_renewals_deinit(executor->renewals);
    forwarder_deinit(executor);
    blocked_drop_pops(executor->blocked);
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
    wait_queue_wake(executor, QUEUE_STATUS);
    react_to_options(executor);
}

void executor_note_turn(struct executor *executor, uint64_t us, uint64_t writing_us)
{
    latency_note_turn(executor, us, writing_us);
}

bool executor_owes_answers(const struct executor *executor)
{
    return buf_size(&executor->readers->queue) > 0 || forward_owes_answers(executor) ||
           blocked_is_giving_back(executor->blocked) || replica_owes_answers(executor->replica);
}
