/* replace_report.c -- a leader reports to the client of shard_replace.h, and proposes its steps. */
#include "replica/shard/shard_replace.h"

#include <stdio.h>

#include "base/level.h"
#include "base/min_max.h"
#include "replica/call/call_restore.h"
#include "replica/call/lock_report.h"
#include "replica/resources/cold_limit.h"
#include "replica/resources/disk_full.h"
#include "replica/resources/log_debt.h"
#include "replica/resources/memory_guard.h"
#include "replica/shard/shards_internal.h"
#include "replica/write/throttle.h"

_Static_assert((int)DISK_REFUSAL_BYTES <= SHARD_REPLACE_REFUSAL_BYTES, "every refusal fits");

bool shard_replace_is_led(const struct replica *replica)
{
    return shards_leads_group(replica);
}

/* ---- Reports ---- */

/* A new group may not have the cluster's maxmemory yet. */
static uint64_t find_memory_limit(const struct replica *replica, uint64_t maxmemory_bytes)
{
    const struct raft_configuration *configuration = replica_configuration(replica);
    uint64_t limit = maxmemory_bytes == 0 ? UINT64_MAX : maxmemory_bytes;
    for (uint32_t i = 0; i < configuration->members_count; i++) {
        const struct peer_node_info *info =
            replica_peer_info(replica, configuration->members[i].id);
        if (info != NULL && info->memory.capacity_bytes != 0) {
            limit = min_u64(limit, memory_guard_safe_bytes(&info->memory, maxmemory_bytes));
        }
    }
    return limit == UINT64_MAX ? 0 : limit;
}

static void list_locked_keys(const struct replica *replica, uint32_t home, struct buf *out)
{
    struct lock_report locks;
    (void)lock_report_make(replica, home, &locks);
    for (uint32_t i = 0; i < locks.names_count; i++) {
        bytes_put_slice(out, locks.names[i]);
    }
}

void shard_replace_put_report(struct replica *replica, uint32_t lost, uint64_t maxmemory_bytes,
                              struct buf *out)
{
    const struct shards *shards = replica->shards;
    struct shard_status status;
    shards_own_status(replica, &status);
    struct replacement_report report = {.group = identity_own(replica).group,
                                        .level = keyspace_level(replica->keyspace),
                                        .definitions_level = status.definitions_level,
                                        .hash_seed = replica->hash_seed,
                                        .token = shards_token(replica, replica->applied_index),
                                        .mark = replica->highest_mark,
                                        .keys = status.keys,
                                        .maxmemory_bytes = replica->self_info.memory_bytes_max,
                                        .maxdata_bytes = cold_limit_maxdata(replica),
                                        .memory_limit_bytes =
                                            find_memory_limit(replica, maxmemory_bytes),
                                        .silent_ms = shards_silent_ms(replica, lost),
                                        .is_awaiting = shards_is_awaited(replica, lost),
                                        .greeter = shards->identity.greeter,
                                        .load = replace_load_progress(replica),
                                        .state = shards->state,
                                        .generations = shards->identity.logged,
                                        .catalog = shards->catalog,
                                        .roster = status.roster};
    for (uint32_t i = 0; i < LIMIT_SHARDS; i++) {
        shard_generations_put(&report.generations, i, &shards->identity.known[i]);
    }
    calls_list_waiting(replica, lost, &report);
    list_locked_keys(replica, lost, &report.locked);
    replacement_report_encode(&report, out);
    replacement_report_deinit(&report);
}

bool shard_replace_put_definitions(struct replica *replica, struct slice state, struct buf *out)
{
    struct shard_state lacking;
    if (shard_state_decode(state, &lacking) != RESULT_OK) {
        return false;
    }
    definitions_put_copy(replica, &lacking, out);
    return true;
}

bool shard_replace_greet(struct replica *replica, struct slice roster)
{
    struct bytes_reader reader = bytes_reader_of(roster);
    struct shard_roster greeted = {.count = 0};
    shard_roster_decode(&reader, &greeted);
    identity_begin_greeting(replica);
    for (uint32_t i = 0; i < greeted.count; i++) {
        shard_send_to(replica, greeted.nodes[i].raft_address);
    }
    shard_roster_deinit(&greeted);
    return !reader.bad;
}

/* ---- Steps ---- */

/* Applying must not depend on the ID of the Raft group, so the leader checks it. */
static bool is_for_this_group(const struct replica *replica, struct slice bytes)
{
    struct adoption adoption;
    if (!adoption_decode(bytes, &adoption)) {
        return false;
    }
    const struct shard_generation own = identity_own(replica);
    shard_catalog_destroy(adoption.catalog);
    return shard_id_equals(&own.group, &adoption.generations.own.group);
}

static const char *find_load_refusal(const struct replica *replica,
                                     char text[SHARD_REPLACE_REFUSAL_BYTES])
{
    const struct memory_guard *guard = memory_guard_of(replica);
    if (guard->is_known && memory_guard_data_bytes(replica) > guard->safe_bytes) {
        (void)snprintf(
            text, SHARD_REPLACE_REFUSAL_BYTES,
            "OOM the data exceeds the %llu MB that the new nodes can hold. Give them more "
            "memory, and run the command again",
            (unsigned long long)(guard->safe_bytes >> 20));
        return text;
    }
    return disk_full_refuses(replica, COMMAND_FLAG_WRITE | COMMAND_FLAG_DENYOOM, text) ? text
                                                                                       : NULL;
}

const char *shard_replace_find_refusal(const struct replica *replica, const struct shard_step *step,
                                       char text[SHARD_REPLACE_REFUSAL_BYTES])
{
    if (keyspace_level(replica->keyspace) < LEVEL_GENERATIONS) {
        return "ERR replacing a shard needs feature level 5. Upgrade all nodes, and remove "
               "max-feature-level";
    }
    if (!shard_step_replaces(step->type) && step->type != STEP_DEFINITIONS) {
        return "ERR that is no step of a replacement";
    }
    if (step->type == STEP_FENCE) {
        return NULL;
    }
    if (step->type == STEP_ADOPT) {
        return is_for_this_group(replica, step->bytes)
                   ? NULL
                   : "ERR the step is malformed, or meant for other nodes";
    }
    if (!shards_is_unopened(replica->shards)) {
        return step->type == STEP_OPEN ? NULL
                                       : "ERR these nodes are not loading a shard. Another run may "
                                         "have completed the replacement; run the command again";
    }
    return step->type == STEP_LOAD && step->chunk != 0 ? find_load_refusal(replica, text) : NULL;
}

bool shard_replace_propose(struct replica *replica, const struct shard_step *step)
{
    if (step->type == STEP_LOAD && (throttle_holds(replica) || replica->debt->holds_writes)) {
        return false;
    }
    if (shard_step_replaces(step->type)) {
        replica_note_mark(replica, step->token);
    }
    if (!shards_propose(replica, step)) {
        return false;
    }
    throttle_note_cut(replica, step->bytes.size);
    return true;
}
