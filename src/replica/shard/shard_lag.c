/* shard_lag.c -- see shard_lag.h. */
#include "replica/shard/shard_lag.h"

#include "base/hash.h"
#include "base/min_max.h"
#include "replica/shard/shards_internal.h"

enum {
    NEGLIGIBLE_MS = 50,
    REPORT_MS = 100,
    /* A link can be busy if it has carried this much more than IDLE_BYTES_A_MS of late. */
    BUSY_BYTES = 32 * 1024,
    IDLE_BYTES_A_MS = 32,
    /* The lag decays by this fraction of the time, to forget clock drift and changed routes. */
    DECAY_DIVISOR = 16,
};

/* Neither a few late messages nor the burst after a stall make a link busy. */
static uint64_t lasting_inbound_ms(const struct node_lag *lag)
{
    return lag->recent_bytes >= BUSY_BYTES && lag->lagging_ms != 0 &&
                   lag->arrived_ms >= lag->lagging_ms + NEGLIGIBLE_MS
               ? lag->inbound_ms
               : 0;
}

uint64_t shard_lag_ms(const struct replica *replica, uint32_t shard, const char *address)
{
    uint64_t node = address == NULL ? 0 : hash_bytes(0, slice_of_string(address));
    uint64_t lag_ms = 0;
    for (uint32_t i = 0; i < LIMIT_MEMBERS; i++) {
        const struct node_lag *lag = &replica->shards->contacts[shard].lags[i];
        if ((address == NULL || lag->node == node) &&
            replica->now_ms <= lag->arrived_ms + SHARD_LINK_SILENT_MS) {
            lag_ms = max_u64(lag_ms, lasting_inbound_ms(lag) + lag->outbound_ms);
        }
    }
    return lag_ms;
}

/* An unknown node replaces the one that has been silent longest. */
static struct node_lag *find_lag(struct replica *replica, const struct shard_message *message)
{
    uint64_t node = hash_bytes(0, slice_of_string(message->address));
    struct node_lag *lags = replica->shards->contacts[message->from].lags;
    struct node_lag *oldest = &lags[0];
    for (uint32_t i = 0; i < LIMIT_MEMBERS; i++) {
        if (lags[i].node == node) {
            return &lags[i];
        }
        oldest = lags[i].arrived_ms < oldest->arrived_ms ? &lags[i] : oldest;
    }
    *oldest = (struct node_lag){.node = node, .sent_ms = UINT64_MAX};
    return oldest;
}

static uint64_t measure(const struct node_lag *lag, uint64_t sent_ms, uint64_t now_ms)
{
    /* Version 0.3.0 sends no time, so its link lags while a message is incomplete. */
    if (sent_ms < lag->sent_ms || (sent_ms == 0 && !lag->is_incomplete)) {
        return 0;
    }
    uint64_t decay_ms = sent_ms / DECAY_DIVISOR - lag->sent_ms / DECAY_DIVISOR;
    return minus_u64(lag->inbound_ms + (now_ms - lag->arrived_ms),
                     sent_ms - lag->sent_ms + decay_ms);
}

void shard_lag_note_arrival(struct replica *replica, const struct shard_message *message,
                            bool is_whole)
{
    if (message->hops > 0) {
        return; /* it has not come over its writer's link */
    }
    struct node_lag *lag = find_lag(replica, message);
    lag->inbound_ms = measure(lag, message->sent_ms, replica->now_ms);
    if (lag->inbound_ms < NEGLIGIBLE_MS) {
        lag->lagging_ms = 0;
    } else if (lag->lagging_ms == 0) {
        lag->lagging_ms = replica->now_ms;
    }
    uint64_t kept_bytes =
        minus_u64(lag->recent_bytes, (replica->now_ms - lag->arrived_ms) * IDLE_BYTES_A_MS);
    lag->recent_bytes = min_u64(kept_bytes + (is_whole ? message->body.size : BUSY_BYTES),
                                2 * (uint64_t)BUSY_BYTES);
    lag->arrived_ms = replica->now_ms;
    lag->sent_ms = message->sent_ms;
    lag->is_incomplete = !is_whole;
    if (is_whole && message->type == SHARD_MESSAGE_LAG) {
        struct bytes_reader reader = bytes_reader_of(message->body);
        lag->outbound_ms = min_u64(bytes_get_varint(&reader), UINT32_MAX);
        lag->outbound_sent_ms = message->sent_ms;
    } else if (message->sent_ms - lag->outbound_sent_ms > SHARD_LINK_SILENT_MS) {
        lag->outbound_ms = 0;
    }
    if (message->sent_ms != 0 && lasting_inbound_ms(lag) > 0 &&
        replica->now_ms >= lag->reported_ms + REPORT_MS) {
        struct buf *body = &replica->shards->body;
        buf_clear(body);
        bytes_put_varint(body, lag->inbound_ms);
        shard_send_begin(replica, SHARD_MESSAGE_LAG, message->from, buf_slice(body));
        shard_send_to(replica, message->address);
        lag->reported_ms = replica->now_ms;
    }
}
