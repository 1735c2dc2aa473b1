/* eviction_limit.c -- see eviction_limit.h. */
#include "replica/resources/eviction_limit.h"

#include <inttypes.h>

#include "base/logger.h"
#include "base/min_max.h"
#include "replica/replica_internal.h"
#include "replica/resources/cold_limit.h"
#include "replica/resources/eviction.h"
#include "replica/snapshot/snapshot.h"

enum {
    /* Data above the target may grow by this part, so that the cluster's own records and the first
     * few writes evict nothing. */
    SLACK_DIVISOR = 64,
    /* A full cache that restarts is a little above its target, which needs no warning. */
    LOGGED_EXCESS_DIVISOR = 32,
    LOG_INTERVAL_MS = 60 * 1000,
};

static bool is_up_to_date(const struct replica *replica)
{
    return replica->status.leader != RAFT_ID_NONE &&
           replica->applied_term == replica->status.term &&
           replica->applied_index >= replica->health.committed_index;
}

static void log_excess(struct replica *replica, uint64_t data_bytes, bool is_maxmemory)
{
    struct eviction_limit *limit = &replica->eviction->limit;
    uint64_t target = limit->target_bytes;
    if (limit->bytes == target) {
        limit->is_excess_logged = false;
    }
    if (limit->is_excess_logged || replica->now_ms < limit->next_log_ms ||
        minus_u64(min_u64(data_bytes, limit->bytes), target) <= target / LOGGED_EXCESS_DIVISOR) {
        return;
    }
    limit->is_excess_logged = true;
    limit->next_log_ms = replica->now_ms + LOG_INTERVAL_MS;
    logger_log(LOGGER_WARNING,
               "memory: the data takes %" PRIu64 " MB, but %s%s allows %" PRIu64
               " MB. No key is evicted now, but writes will evict keys (%s) until the data fits. "
               "To keep all keys, %s, or set maxmemory-policy to noeviction",
               data_bytes >> 20, is_maxmemory ? "maxmemory" : "the memory of ",
               is_maxmemory ? "" : replica_node_name(replica, replica->eviction->guard.member),
               target >> 20, eviction_policy_names[replica->options.memory.policy],
               is_maxmemory ? "raise maxmemory with CONFIG SET" : "give that member more memory");
}

/* option_bytes is UINT64_MAX for an option of 0, and allows lowered_bytes of data. */
static void follow(struct replica *replica, struct eviction_limit *limit, uint64_t option_bytes,
                   uint64_t lowered_bytes, uint64_t data_bytes)
{
    if (snapshot_receive_holds_apply(replica)) {
        limit->has_caught_up = false;
    }
    if (!limit->has_caught_up) {
        limit->bytes = UINT64_MAX;
        limit->has_caught_up = is_up_to_date(replica);
    } else if (option_bytes < limit->option_bytes) {
        limit->bytes = min_u64(limit->bytes, lowered_bytes);
    }
    limit->option_bytes = option_bytes;
    const bool evicts = eviction_in_effect(replica) != PEER_EVICTS_NOTHING;
    const uint64_t kept =
        evicts && data_bytes > limit->target_bytes ? data_bytes + data_bytes / SLACK_DIVISOR : 0;
    limit->bytes = max_u64(limit->target_bytes, min_u64(limit->bytes, kept));
}

void eviction_limit_review(struct replica *replica, uint64_t members_bytes)
{
    struct eviction *eviction = replica->eviction;
    struct eviction_limit *limit = &eviction->limit;
    const struct replica_memory_options *options = &replica->options.memory;
    uint64_t option = options->bytes_max == 0 ? UINT64_MAX : options->bytes_max;
    uint64_t maxmemory = option == UINT64_MAX ? option : minus_u64(option, options->startup_bytes);
    bool evicts = eviction_in_effect(replica) != PEER_EVICTS_NOTHING;
    const uint64_t maxdata =
        cold_limit_maxdata(replica) == 0 ? UINT64_MAX : cold_limit_maxdata(replica);
    if (maxdata == UINT64_MAX && eviction->data_limit.option_bytes != UINT64_MAX) {
        limit->bytes = UINT64_MAX; /* cold values count from now on, although nobody wrote them */
    }
    limit->target_bytes = evicts ? min_u64(maxmemory, members_bytes) : maxmemory;
    follow(replica, limit, option, maxmemory, eviction->guard.data_bytes);
    if (limit->has_caught_up) {
        log_excess(replica, eviction->guard.data_bytes, limit->target_bytes == maxmemory);
    }
    eviction->data_limit.target_bytes = maxdata;
    follow(replica, &eviction->data_limit, maxdata, maxdata,
           maxdata == UINT64_MAX ? 0 : cold_limit_data_bytes(replica));
}

uint64_t eviction_limit_due_bytes(const struct eviction_limit *limit, uint64_t data_bytes)
{
    uint64_t over = limit->has_caught_up ? minus_u64(data_bytes, limit->bytes) : 0;
    return over + min_u64(over, limit->bytes - limit->target_bytes);
}

void eviction_limit_note_chosen(struct eviction_limit *limit, uint64_t data_bytes,
                                uint64_t chosen_bytes)
{
    uint64_t left_bytes = minus_u64(data_bytes, chosen_bytes);
    limit->bytes = max_u64(limit->target_bytes, min_u64(limit->bytes, left_bytes));
}
