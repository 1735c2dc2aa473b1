/* executor.c -- small functions that every feature uses. This file calls no feature. */
#include "client/executor_internal.h"

#include "base/level.h"
#include "base/redis_version.h"
#include "command/meter.h"
#include "replica/resources/memory_guard.h"
#include "wire/entry_payload.h"

struct replica *executor_replica(const struct executor *executor)
{
    return executor->replica;
}

uint64_t executor_now_ms(const struct executor *executor)
{
    return replica_now_ms(executor->replica);
}

uint64_t executor_clock_us(const struct executor *executor)
{
    return replica_monotonic_us(executor->replica);
}

uint32_t executor_bulk_bytes_max(const struct executor *executor)
{
    return replica_options(executor->replica)->bulk_bytes_max;
}

uint32_t executor_conditions(const struct executor *executor, const struct command *command)
{
    const struct replica *replica = executor->replica;
    /* Below that level every command runs as in Redis 7.0, and older nodes reject the bit. */
    bool is_redis_7_0 = replica_options(replica)->redis_version < REDIS_VERSION_7_2 &&
                        keyspace_level(replica_keyspace(replica)) >= LEVEL_REDIS_7_4;
    return (command_needs_conditions(command) ? replica_conditions(replica) : 0) |
           (is_redis_7_0 ? BATCH_IS_REDIS_7_0 : 0);
}

bool executor_clients_are_too_large(const struct executor *executor)
{
    uint64_t bytes = executor->clients_bytes;
    return bytes >= memory_guard_clients_bytes_max(executor->replica) &&
           bytes >= replica_options(executor->replica)->clients_bytes_max;
}

struct session *executor_next_touched(struct executor *executor)
{
    struct list *link = list_pop_front(&executor->touched);
    return link == NULL ? NULL : LIST_MEMBER(link, struct session, touched_link);
}

bool executor_has_touched(const struct executor *executor)
{
    return !list_is_empty(&executor->touched);
}

uint32_t executor_clients_count(const struct executor *executor)
{
    return executor->clients_count;
}
