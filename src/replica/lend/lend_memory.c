/* lend_memory.c -- keeps commands across shards within the memory of all nodes that they involve.
 *
 * A committed transaction cannot be refused any more, so the pass pays in advance for every copy
 * that its effects will need, here and on the shards.
 *
 * The commands of one origin share a budget: its unused capacity or half of its free memory,
 * whichever is more, and at least 32 MB. It covers their keys, values and replies, and two copies
 * of their changes and messages, or six for changes that a shard has to try first. A command that
 * needs at most 2 MB never fails because others hold the budget.
 */
#include "base/min_max.h"
#include "kv/container.h"
#include "kv/keyspace/keyspace_cost.h"
#include "replica/apply/metering.h"
#include "replica/lend/lend_internal.h"
#include "replica/lend/lend_shard.h"
#include "replica/replica_internal.h"
#include "replica/resources/memory_guard.h"

enum {
    /* Reads and deletions must work when memory is used up. */
    BUDGET_BYTES_LEAST = 32 * 1024 * 1024,
    /* A command of this size is not refused for the sake of others. */
    SMALL_BYTES = 2 * 1024 * 1024,
    /* A key is also in an index, in the undo journal, and in the lists of the calls. */
    KEY_BYTES = sizeof(struct lent_key) + 160,
    NAME_COPIES = 4, /* without those of the call that locks it */
    REPLY_COPIES = 2,
    STAGED_COPIES = 2,
    /* The numbers around an event or action take this much, and a byte more for 64 of its own. */
    FRAME_BYTES = 8,
    GARBAGE_STEPS_MAX = 512,
};

#define TOO_MUCH_DATA                                                                              \
    "ERR the changes are too many for one transaction across shards. Nothing was changed: split "  \
    "the work, or give the keys one hash tag, such as {user1}"
#define NODE_LACKS_MEMORY                                                                          \
    "OOM this node has too little memory for the keys, changes and replies of this command "       \
    "across shards. Nothing was changed: split the work, give the keys one hash tag, such as "     \
    "{user1}, or use a node with more memory"
static const char memory_is_in_use[] =
    "TRYAGAIN Other large commands across shards are using this node's memory. Nothing was "
    "changed: try again, or send fewer of them at once";

/* A full cache has little unused capacity, however large it is. So half of the memory that is
 * really free counts too. */
uint64_t lend_budget_bytes(const struct replica *replica)
{
    const struct memory_guard *guard = memory_guard_of(replica);
    const uint64_t free_bytes = guard->available_bytes == UINT64_MAX
                                    ? 0
                                    : minus_u64(guard->available_bytes, guard->resident_bytes);
    return max_u64(max_u64(memory_guard_transient_bytes(replica), free_bytes / 2),
                   BUDGET_BYTES_LEAST);
}

/* The budget is taken once, because the scratch's own memory would lower it. */
void lend_begin_memory(struct lend_scratch *scratch)
{
    scratch->memory = (struct lend_memory){.budget = lend_budget_bytes(scratch->replica),
                                           .shards_budget = UINT64_MAX};
}

/* What a very large pass leaves is freed as the next one grows. */
void lend_free_garbage(struct lend_scratch *scratch)
{
    keyspace_free_garbage(scratch->keyspace, GARBAGE_STEPS_MAX);
}

/* Staged effects exist once at the origin, and once in their shard, which may be the origin's. */
static uint64_t count_sent_bytes(const struct lend_scratch *scratch)
{
    const struct lend_memory *memory = &scratch->memory;
    const uint64_t whole_bytes = memory->sent * LEND_EFFECT_COPIES;
    if (memory->sent <= LEND_UNSTAGED_BYTES_MAX || !lend_may_stage(scratch)) {
        return whole_bytes;
    }
    const uint64_t call_bytes = max_u64(memory->tried, memory->largest + LEND_UNSTAGED_BYTES_MAX);
    return min_u64(whole_bytes, memory->sent * STAGED_COPIES + call_bytes * LEND_EFFECT_COPIES);
}

/* What the calls cost any node that they pass. One LOCK may name all keys. */
static uint64_t count_called_bytes(const struct lend_scratch *scratch)
{
    return count_sent_bytes(scratch) + scratch->lent.name_bytes * LEND_EFFECT_COPIES;
}

/* The undo journal still has the values that the pass has removed. */
static uint64_t count_needed_bytes(const struct lend_scratch *scratch)
{
    const struct lend_memory *memory = &scratch->memory;
    return max_u64(memory->lent, keyspace_data_bytes(scratch->keyspace)) + memory->fetched +
           (uint64_t)scratch->lent.count * KEY_BYTES + scratch->lent.name_bytes * NAME_COPIES +
           count_called_bytes(scratch) + container_memory(scratch->answers) +
           buf_size(&scratch->events.tape) + buf_size(&scratch->window.reply) +
           buf_size(&scratch->window.keys) + buf_size(&scratch->listed.records) +
           scratch->listed.capacity * sizeof(uint64_t) + memory->replies * REPLY_COPIES;
}

const char *lend_charge(struct lend_scratch *scratch, uint64_t further_bytes)
{
    struct lend_memory *memory = &scratch->memory;
    uint64_t *node_bytes = &scratch->replica->metering->lent_bytes;
    const uint64_t others = *node_bytes - memory->charged;
    const uint64_t needed = count_needed_bytes(scratch) + further_bytes;
    const char *error =
        memory->sent > CALL_BYTES_MAX                              ? TOO_MUCH_DATA
        : needed > memory->budget                                  ? NODE_LACKS_MEMORY
        : count_called_bytes(scratch) > memory->shards_budget      ? LEND_SHARD_LACKS_MEMORY
        : needed > SMALL_BYTES && others > memory->budget - needed ? memory_is_in_use
                                                                   : NULL;
    if (error == NULL) {
        memory->charged = needed - further_bytes;
        *node_bytes = others + memory->charged;
    }
    return error;
}

bool lend_can_spare(const struct lend_scratch *scratch, uint64_t further_bytes)
{
    const struct lend_memory *memory = &scratch->memory;
    return scratch->replica->metering->lent_bytes + further_bytes <= memory->budget / 2 &&
           count_called_bytes(scratch) <= memory->shards_budget / 2;
}

bool lend_is_crowded_out(const struct lend_scratch *scratch)
{
    return scratch->refusal == memory_is_in_use;
}

bool lend_afford(struct lend_scratch *scratch, uint64_t further_bytes)
{
    const char *error = lend_charge(scratch, further_bytes);
    if (error != NULL) {
        lend_refuse(scratch, error);
    }
    return error == NULL;
}

/* Each shard must be able to hold the sum, because a decision may carry the effects of all. */
bool lend_afford_sending(struct lend_scratch *scratch, uint64_t bytes)
{
    scratch->memory.sent += bytes + bytes / 64 + FRAME_BYTES;
    scratch->memory.largest = max_u64(scratch->memory.largest, bytes);
    return lend_afford(scratch, 0);
}

uint64_t lend_keep_charge(struct lend_scratch *scratch)
{
    struct lend_memory *memory = &scratch->memory;
    const uint64_t bytes = min_u64(memory->charged, count_sent_bytes(scratch));
    memory->charged -= bytes;
    return bytes;
}

void lend_release_charge(struct replica *replica, uint64_t bytes)
{
    replica->metering->lent_bytes -= bytes;
}
