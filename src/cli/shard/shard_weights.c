/* shard_weights.c -- see shard_weights.h. */
#include "cli/shard/shard_weights.h"

#include <string.h>

#include "base/min_max.h"
#include "wire/shard/move_room.h"

static void spread(uint64_t total, const struct slot_set *slots, uint64_t *values)
{
    uint64_t count = slot_set_count(slots);
    uint64_t done = 0;
    for (uint32_t slot = 0; done < count; slot++) {
        if (slot_set_has(slots, slot)) {
            values[slot] = total * (done + 1) / count - total * done / count;
            done++;
        }
    }
}

void shard_weights_estimate(const struct ctl_shards *shards, struct shard_weights *out)
{
    memset(out, 0, sizeof(*out));
    for (uint32_t i = 0; i < shards->count; i++) {
        spread(shards->shards[i].keys, &shards->shards[i].slots, out->keys);
        spread(shards->shards[i].memory_bytes, &shards->shards[i].slots, out->bytes);
    }
}

double shard_weights_load_factor(const struct shard_weights *weights, uint32_t from, uint32_t to)
{
    if (weights->nodes[from] == 0 || weights->nodes[to] == 0) {
        return 1;
    }
    return 1 + weights->read_parts[from] * ((double)weights->nodes[from] / weights->nodes[to] - 1);
}

uint64_t shard_weights_sum(const uint64_t *values, const struct slot_set *slots)
{
    uint64_t sum = 0;
    struct slot_range range;
    for (uint32_t at = 0; slot_set_next_range(slots, at, &range); at = range.last + 1) {
        for (uint32_t slot = range.first; slot <= range.last; slot++) {
            sum += values[slot];
        }
    }
    return sum;
}

uint64_t shard_weights_capacity(const struct ctl_shard *shard)
{
    uint64_t limit = shard->memory_limit_bytes;
    return limit == 0 ? UINT64_MAX : move_room_ceiling(limit);
}

uint64_t shard_weights_room(const struct shard_weights *weights, const struct ctl_shard *shard)
{
    if (shard->memory_limit_bytes == 0 ||
        (shard->is_purging && !shard_weights_are_measured(weights, shard->number))) {
        return UINT64_MAX;
    }
    uint64_t used = max_u64(shard_weights_sum(weights->bytes, &shard->slots),
                            shard->is_purging ? 0 : shard->memory_bytes);
    return move_room_left(shard->memory_limit_bytes, used);
}
