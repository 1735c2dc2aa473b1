/* shard_measure.c -- see shard_measure.h. */
#include "cli/shard/shard_measure.h"

#include <poll.h>
#include <stdio.h>
#include <string.h>

#include "base/mem.h"
#include "base/min_max.h"
#include "cli/cluster/ctl_survey.h"
#include "cli/ctl_clock.h"
#include "cli/ctl_interrupt.h"
#include "cli/ctl_reply.h"

enum {
    ANSWER_SECONDS = 4,
    WALK_PATIENCE_MS = 10 * 60 * 1000, /* a node reads through all its keys */
    POLL_MS = 500,
};

static bool is_wanted(uint64_t wanted, const struct ctl_shard *shard)
{
    return (wanted >> shard->number & 1) != 0 && slot_set_count(&shard->slots) > 0;
}

static void blame(uint32_t shard, const char *cause, char *error)
{
    (void)snprintf(error, CTL_ERROR_BYTES, "shard %u: %.200s", shard, cause);
}

/* Copies a metric of each listed slot. False: the reply has another form. */
static bool read_metric(const redisReply *reply, const char *metric, uint64_t *values)
{
    for (size_t i = 0; i < reply->elements; i++) {
        const redisReply *row = reply->element[i];
        if (row->elements != 2 || (uint64_t)row->element[0]->integer >= HASH_SLOTS ||
            !ctl_reply_number(row->element[1], metric, &values[row->element[0]->integer])) {
            return false;
        }
    }
    return reply->type == REDIS_REPLY_ARRAY;
}

/* ---- Data ---- */

/* Sends the request without waiting, so that all shards work at once. NULL: see cause. */
static redisContext *request_data(const struct ctl_shards *view, const struct ctl_shard *shard,
                                  char *cause)
{
    struct ctl_target at;
    (void)snprintf(cause, CTL_ERROR_BYTES, "it is offline");
    redisContext *context = shard->is_online ? ctl_shards_connect(view, shard, &at, cause) : NULL;
    if (context != NULL) {
        /* A failure stays in the context, and shows when the reply is read. */
        (void)redisAppendCommand(context, "CLUSTER SLOT-STATS ORDERBY MEMORY-BYTES");
        for (int is_sent = 0; !is_sent && redisBufferWrite(context, &is_sent) == REDIS_OK;) {
        }
    }
    return context;
}

static bool receive_data(struct shard_lock *lock, redisContext *context,
                         struct shard_weights *weights, char *cause)
{
    const double end_ms = ctl_clock_ms(CLOCK_MONOTONIC) + WALK_PATIENCE_MS;
    struct pollfd socket = {.fd = context->fd, .events = POLLIN};
    while (context->err == 0 && poll(&socket, 1, POLL_MS) <= 0) {
        if (ctl_is_interrupted() || ctl_clock_ms(CLOCK_MONOTONIC) > end_ms) {
            (void)snprintf(cause, CTL_ERROR_BYTES, "no reply");
            return false;
        }
        (void)shard_lock_refresh(lock); /* a lost lock stops the first move */
    }
    redisReply *reply = ctl_receive(context, ANSWER_SECONDS * 1000, cause);
    if (reply == NULL) {
        return false;
    }
    bool is_read = read_metric(reply, "memory-bytes", weights->bytes) &&
                   read_metric(reply, "key-count", weights->keys);
    (void)snprintf(cause, CTL_ERROR_BYTES, "unexpected reply");
    freeReplyObject(reply);
    return is_read;
}

bool shard_measure_data(struct shard_lock *lock, uint64_t wanted, struct shard_weights *weights,
                        char *error)
{
    redisContext *contexts[LIMIT_SHARDS] = {NULL};
    char cause[CTL_ERROR_BYTES];
    error[0] = '\0';
    ctl_link_disconnect(lock->link); /* its next use renews the lock */
    for (uint32_t i = 0; i < lock->link->view.count; i++) {
        const struct ctl_shard *shard = &lock->link->view.shards[i];
        if (!is_wanted(wanted, shard)) {
            continue;
        }
        contexts[shard->number] = request_data(&lock->link->view, shard, cause);
        if (contexts[shard->number] == NULL) {
            blame(shard->number, cause, error);
        }
    }
    for (uint32_t number = 0; number < LIMIT_SHARDS; number++) {
        if (contexts[number] == NULL) {
            continue;
        }
        if (receive_data(lock, contexts[number], weights, cause)) {
            weights->measured |= UINT64_C(1) << number;
        } else {
            blame(number, cause, error);
        }
        redisFree(contexts[number]);
    }
    return error[0] == '\0';
}

/* ---- Load ---- */

/* A node whose counters are read twice. */
struct probe {
    uint32_t shard;
    struct ctl_target at;
    uint64_t *before; /* for each slot */
    uint64_t reads_before;
    double before_ms;
};

struct probes {
    struct probe *items;
    uint32_t count;
    uint32_t capacity;
};

/* The node's lookups for reading. 0: it does not tell, so its operations count as writes. */
static uint64_t count_reads(redisContext *context)
{
    static const char *words[] = {"INFO", "stats"};
    char cause[CTL_ERROR_BYTES];
    redisReply *reply = ctl_call(context, ANSWER_SECONDS, 2, words, cause);
    const char *info = reply == NULL || reply->str == NULL ? "" : reply->str;
    const uint64_t reads =
        ctl_info_number(info, "keyspace_hits", 0) + ctl_info_number(info, "keyspace_misses", 0);
    freeReplyObject(reply);
    return reads;
}

/* Returns a counter for each slot, which the caller frees. NULL: see cause. */
static uint64_t *read_counters(const struct ctl_target *at, uint64_t *reads, char *cause)
{
    static const char *words[] = {"CLUSTER", "SLOT-STATS", "ORDERBY", "OPERATIONS"};
    redisContext *context = ctl_connect(at, cause, CTL_ERROR_BYTES);
    redisReply *reply = context == NULL ? NULL : ctl_call(context, ANSWER_SECONDS, 4, words, cause);
    *reads = reply == NULL ? 0 : count_reads(context);
    redisFree(context);
    if (reply == NULL) {
        return NULL;
    }
    uint64_t *counters = mem_alloc_zeroed(HASH_SLOTS, sizeof(*counters));
    if (!read_metric(reply, "operations", counters)) {
        (void)snprintf(cause, CTL_ERROR_BYTES, "unexpected reply");
        mem_free(counters);
        counters = NULL;
    }
    freeReplyObject(reply);
    return counters;
}

static void begin_probes(const struct ctl_shards *view, const struct ctl_shard *shard,
                         struct probes *probes, char *cause)
{
    struct ctl_survey *survey = mem_alloc(sizeof(*survey));
    bool is_taken = ctl_survey_take_shard(view, shard, survey, cause);
    for (int i = 0; is_taken && i < survey->nodes_count; i++) {
        const struct ctl_node *node = &survey->nodes[i];
        uint64_t reads = 0;
        uint64_t *before = node->is_reachable ? read_counters(&node->at, &reads, cause) : NULL;
        if (before != NULL) {
            probes->items =
                mem_grow(probes->items, probes->count, &probes->capacity, sizeof(*probes->items));
            probes->items[probes->count++] = (struct probe){shard->number, node->at, before, reads,
                                                            ctl_clock_ms(CLOCK_MONOTONIC)};
        }
    }
    ctl_survey_release(survey);
    mem_free(survey);
}

/* Sets the operations of the shard's slots to the mean of its nodes. False: none has answered. */
static bool end_probes(const struct ctl_shard *shard, const struct probes *probes,
                       struct shard_weights *weights, char *cause)
{
    double *sums = mem_alloc_zeroed(HASH_SLOTS, sizeof(*sums));
    uint32_t nodes = 0;
    double reads = 0;
    for (uint32_t i = 0; i < probes->count; i++) {
        const struct probe *probe = &probes->items[i];
        uint64_t reads_after = 0;
        uint64_t *after =
            probe->shard == shard->number ? read_counters(&probe->at, &reads_after, cause) : NULL;
        /* Nodes are asked in turn, so their times differ. */
        double scale = 1000.0 * SHARD_MEASURE_LOAD_SECONDS /
                       (ctl_clock_ms(CLOCK_MONOTONIC) - probe->before_ms);
        for (uint32_t slot = 0; after != NULL && slot < HASH_SLOTS; slot++) {
            sums[slot] += scale * (double)minus_u64(after[slot], probe->before[slot]);
        }
        reads += scale * (double)minus_u64(reads_after, probe->reads_before);
        nodes += after != NULL;
        mem_free(after);
    }
    for (uint32_t slot = 0; nodes > 0 && slot < HASH_SLOTS; slot++) {
        if (slot_set_has(&shard->slots, slot)) {
            weights->operations[slot] = (uint64_t)(sums[slot] / nodes + 0.5);
        }
    }
    const double all = nodes * (double)shard_weights_sum(weights->operations, &shard->slots);
    weights->nodes[shard->number] = nodes;
    weights->read_parts[shard->number] = reads < all ? reads / all : 1;
    mem_free(sums);
    return nodes > 0;
}

bool shard_measure_load(struct shard_lock *lock, uint64_t wanted, struct shard_weights *weights,
                        char *error)
{
    struct probes probes = {0};
    char cause[CTL_ERROR_BYTES] = "no node responds";
    error[0] = '\0';
    for (uint32_t i = 0; i < lock->link->view.count; i++) {
        if (is_wanted(wanted, &lock->link->view.shards[i])) {
            begin_probes(&lock->link->view, &lock->link->view.shards[i], &probes, cause);
            (void)shard_lock_refresh(lock);
        }
    }
    const double end_ms = ctl_clock_ms(CLOCK_MONOTONIC) + 1000 * SHARD_MEASURE_LOAD_SECONDS;
    while (probes.count > 0 && ctl_clock_ms(CLOCK_MONOTONIC) < end_ms && !ctl_is_interrupted()) {
        ctl_link_pause();
    }
    for (uint32_t i = 0; i < lock->link->view.count; i++) {
        const struct ctl_shard *shard = &lock->link->view.shards[i];
        weights->nodes[shard->number] = shard->nodes_count; /* if it has no slots to watch */
        if (is_wanted(wanted, shard) && !end_probes(shard, &probes, weights, cause)) {
            blame(shard->number, cause, error);
        }
        (void)shard_lock_refresh(lock);
    }
    for (uint32_t i = 0; i < probes.count; i++) {
        mem_free(probes.items[i].before);
    }
    mem_free(probes.items);
    return error[0] == '\0';
}
