/* call_reach.c -- what an origin knows about whether a shard can serve its calls. */
#include "replica/call/call_link.h"

#include "replica/resources/disk_stall.h"

enum { WANTED_MS = 1000 };

bool calls_can_reach(struct replica *replica, uint32_t shard)
{
    struct call_link *link = call_link_of(replica, shard);
    if (call_link_is_own(replica, link)) {
        return call_serve_is_ready(replica);
    }
    link->wanted_ms = link->is_down ? replica->now_ms + WANTED_MS : link->wanted_ms;
    return !link->is_down;
}

uint64_t calls_round_trip_ms(struct replica *replica, uint32_t shard)
{
    return call_link_of(replica, shard)->round_trip_ms;
}

bool calls_is_shard_stalled(const struct replica *replica, uint32_t shard)
{
    return (shard == replica->shards->state.number && disk_stall_effect(replica) != STALL_NONE) ||
           shards_obstacle(replica, shard) == OBSTACLE_DISK_HANGS;
}

bool calls_has_heard_of_stall(struct replica *replica, uint32_t shard)
{
    const struct call_link *link = call_link_of(replica, shard);
    return link->node.is_stalled && replica->now_ms - link->heard_ms <= SHARD_SILENT_MS_MAX;
}

bool calls_has_shard_failed(struct replica *replica, uint32_t shard)
{
    const struct call_link *link = call_link_of(replica, shard);
    return calls_is_shard_stalled(replica, shard) ||
           (!calls_can_reach(replica, shard) && link->is_down &&
            replica->now_ms - link->up_ms >= CALL_PATIENCE_MS);
}

bool calls_is_shard_down(struct replica *replica, uint32_t shard)
{
    return calls_has_shard_failed(replica, shard) ||
           (call_link_is_own(replica, call_link_of(replica, shard)) &&
            !call_serve_is_ready(replica));
}

bool call_reach_probe(struct replica *replica, uint32_t shard)
{
    if (call_map_target(replica, shard) == 0) {
        return false;
    }
    call_link_of(replica, shard)->wanted_ms = replica->now_ms + WANTED_MS;
    return calls_can_reach(replica, shard);
}
