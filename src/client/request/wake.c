/* wake.c -- see wake.h. */
#include "client/request/wake.h"

#include "base/assert.h"
#include "base/hash.h"
#include "base/level.h"
#include "client/blocking/blocked.h"
#include "client/executor_internal.h"
#include "client/request/direct.h"
#include "client/scripting/resting.h"
#include "client/shard/routing.h"
#include "command/acl/acl_users.h"
#include "command/command_modules.h"
#include "command/search/search_node.h"
#include "replica/call/calls.h"
#include "replica/members/copies.h"
#include "replica/quarantine/quarantine.h"
#include "replica/read/currency.h"
#include "replica/resources/disk_stall.h"
#include "replica/settings/command_level.h"
#include "replica/settings/settings.h"
#include "replica/shard/definitions.h"
#include "replica/shard/shard_identity.h"
#include "replica/shard/shards.h"
#include "replica/signals.h"

/* Everything that changes rarely, and for which request/checks.c holds or refuses a command. */
static uint64_t read_status(const struct executor *executor)
{
    struct replica *replica = executor->replica;
    const uint32_t level = keyspace_level(replica_keyspace(replica));
    uint32_t expected = level;
    while (expected < LEVEL_LATEST && command_level_is_expected(replica, expected + 1)) {
        expected++;
    }
    const uint64_t facts[] = {replica_raft_status(replica)->leader,
                              replica_is_state_missing(replica),
                              replica_quarantined(replica) != NULL,
                              disk_stall_effect(replica),
                              replica_is_cut_off(replica),
                              resting_is_busy(executor),
                              replica_is_resuming(replica),
                              replica_is_loading(replica),
                              replica_expects_data(replica),
                              settings_is_new_cluster(replica),
                              level,
                              expected,
                              modules_are_all_on(replica_keyspace(replica)),
                              replica_users(replica)->generation,
                              executor_lacks_users(executor),
                              executor->has_provisional_logins,
                              definitions_are_awaited(replica),
                              routing_read_state(executor)};
    return hash_bytes(0, slice_of(facts, sizeof(facts)));
}

uint64_t wake_read_state(const struct executor *executor, enum wait_queue queue)
{
    struct replica *replica = executor->replica;
    switch ((int)queue) {
    case QUEUE_STATUS:
        return read_status(executor);
    case QUEUE_SUSPENSION:
        return replica_is_paused(replica);
    case QUEUE_CLIENT_PAUSE:
        return executor_now_ms(executor) < executor->pause_until_ms
                   ? 1u + executor->is_pause_for_all
                   : 0;
    case QUEUE_BUILD: /* an entry may change an alias, or a key that the transaction watches */
        return hash_mix(search_node_builds_state(replica_search(replica)),
                        replica_applied_index(replica));
    case QUEUE_QUERY:
        return search_node_completions(replica_search(replica));
    case QUEUE_POPS:
        return blocked_hold_end_ms(executor);
    case QUEUE_LOCKS: /* at a higher level, the command may queue for the lock as a call */
        return replica_signal_count(replica, SIGNAL_LOCKS) * 4 +
               shard_identity_heard_at_level_5(replica) * 2u +
               shards_are_at_level(replica, LEVEL_CONFINED_CALLS);
    case QUEUE_SHARD_REPLY:
        return replica_signal_count(replica, SIGNAL_SHARD_REPLY) * 4 +
               calls_is_renewing(replica) * 2u +
               (calls_are_needed(replica) && calls_is_shard_down(replica, SHARD_FIRST));
    case QUEUE_HOST:
        return replica_signal_count(replica, SIGNAL_HOST);
    default:
        ASSERT(queue == QUEUE_ADMIN);
        return replica_signal_count(replica, SIGNAL_ADMIN) +
               replica_signal_count(replica, SIGNAL_HOST) + replica_applied_index(replica);
    }
}

static bool is_reached(struct replica *replica, enum wait_queue queue, uint64_t target)
{
    switch ((int)queue) {
    case QUEUE_ROUND:
        return replica_round_state(replica, target) != REPLICA_ROUND_WAITS;
    case QUEUE_APPLIED:
        return replica_shown_index(replica) >= target;
    case QUEUE_PERSISTED:
        copies_watch(replica); /* WAITAOF also reports the copies */
        return replica_raft_status(replica)->persisted_index >= target;
    case QUEUE_ROOM:
        return direct_has_room(replica) || replica_is_stuck(replica);
    case QUEUE_NEXT_TURN:
        return true;
    default:
        ASSERT(queue >= QUEUE_COPIES && queue <= QUEUE_COPIES_LAST);
        copies_watch(replica);
        return copies_count(replica, target) > (uint32_t)(queue - QUEUE_COPIES);
    }
}

void wake_turn(struct executor *executor)
{
    const struct wait_queues *waits = executor->waits;
    wait_queues_turn(executor);
    for (enum wait_queue queue = WAIT_STATE_QUEUES; waits->parked_count > 0 && queue < QUEUE_ANSWER;
         queue++) {
        const struct heap *heap = &waits->queues[queue];
        while (heap->count > 0 && is_reached(executor->replica, queue, heap_first_key(heap))) {
            wait_entry_wake(executor, LIST_MEMBER(heap_first(heap), struct wait_entry, place));
        }
    }
}
