/* disk_full.c -- what a node does while its disk, or the leader's, has little room.
 *
 * Writes that need room are refused where their client is, before they are proposed: apply is the
 * same on every node, whatever its disk. What was accepted before goes on, and so does everything
 * that frees room, reading, and the work of the cluster itself.
 */
#include "replica/resources/disk_full.h"

#include <stdio.h>
#include <string.h>

#include "base/level.h"
#include "base/logger.h"
#include "base/min_max.h"
#include "command/command_modules.h"
#include "command/command_slots.h"
#include "command/command_support.h"
#include "command/command_values.h"
#include "replica/apply/exec_entry.h"
#include "replica/members/leader_priority.h"
#include "replica/members/node_info.h"
#include "replica/replica_internal.h"
#include "replica/resources/cold_limit.h"
#include "replica/resources/disk_stall.h"
#include "replica/resources/log_debt.h"
#include "replica/snapshot/snapshot.h"
#include "replica/step.h"
#include "wire/shard/shard_call.h"

#define ERROR_CRITICAL                                                                             \
    "DISKFULL the last disk space is reserved for deletions, so the command was not run; enlarge " \
    "the disks, or delete keys with DEL, outside of scripts"

enum {
    HAND_OVER_AGAIN_MS = 3000,
    WATCH_COMMITS_MS = 2000, /* followers report a low disk within this time */
    MEGABYTE = 1024 * 1024,
};

static bool lacks_space(const struct replica *replica, uint64_t id)
{
    const struct peer_node_info *info = replica_peer_info(replica, id);
    return info != NULL && info->is_disk_low;
}

uint64_t disk_full_missing_bytes(const struct replica *replica)
{
    const uint64_t fetch_bytes = snapshot_space_missing_bytes(replica);
    if (!cold_limit_cannot_save(replica)) {
        return fetch_bytes;
    }
    /* The snapshot has failed, so some space is missing even if this estimate fits. */
    const uint64_t save_bytes = minus_u64(keyspace_cold_figures(replica->keyspace).unsaved_bytes,
                                          replica->receive->space.free_bytes);
    return max_u64(fetch_bytes, save_bytes + MEGABYTE);
}

void disk_full_set_advice(struct replica *replica, uint64_t bytes)
{
    replica->receive->space.advised_bytes = bytes;
}

/* Whether this node applies no entries for lack of space. If so, text is an error with that code.
 */
static bool has_stopped(const struct replica *replica, const char *code,
                        char text[DISK_REFUSAL_BYTES])
{
    if (!cold_limit_awaits_space(replica) && snapshot_space_missing_bytes(replica) == 0) {
        return false;
    }
    const uint64_t bytes =
        max_u64(disk_full_missing_bytes(replica), replica->receive->space.advised_bytes);
    (void)snprintf(
        text, DISK_REFUSAL_BYTES,
        "%s the disk of this node, %s, has no space for a snapshot, so the node has "
        "stopped applying writes. The command was not run; add %llu MB there, or delete keys "
        "through another node",
        code, replica_node_name(replica, replica->self),
        (unsigned long long)(bytes + MEGABYTE - 1) / MEGABYTE);
    return true;
}

bool disk_full_refuses(const struct replica *replica, uint32_t flags, char text[DISK_REFUSAL_BYTES])
{
    if (has_stopped(replica, "DISKFULL", text)) {
        return true;
    }
    if ((flags & COMMAND_FLAG_DENYOOM) == 0) {
        return false;
    }
    uint64_t leader = replica->status.leader;
    uint64_t low = lacks_space(replica, replica->self) ? replica->self : leader;
    const bool is_named = lacks_space(replica, low);
    if (!is_named && !cold_limit_keeps_values(replica)) {
        return false;
    }
    (void)snprintf(text, DISK_REFUSAL_BYTES,
                   "DISKFULL the disk of %s%s has too little free space for this write; nothing "
                   "was done: free up space there. Reads, DEL and membership changes still work",
                   !is_named       ? "most followers of "
                   : low == leader ? "the leader, "
                                   : "this node, ",
                   replica_node_name(replica, low));
    return true;
}

static bool guards_values(const struct replica *replica)
{
    return cold_limit_keeps_values(replica) &&
           keyspace_level(replica->keyspace) < LEVEL_WHOLE_TRANSACTIONS;
}

/* A majority with free space continues without the critical node. */
static bool admits_only_deletions(const struct replica *replica)
{
    bool is_any = replica->self_info.is_disk_critical;
    for (uint32_t i = 0; i < replica->peers_count; i++) {
        is_any |= replica->peers[i].info.is_disk_critical;
    }
    return is_any && node_info_most_disks_are_low(replica);
}

/* Commands without keys are flushes and administration. The commands of modules have no mark for
 * deletions, but disk_full_refuses stops all their other writes. */
static bool may_use_last_space(const struct command *command)
{
    return !command_runs_script(command) && (command->flags & COMMAND_FLAG_PUBSUB) == 0 &&
           (!command_has_keys(command) || command_module(command) != NULL ||
            (command->key_specs != NULL && strstr(command->key_specs, "/delete") != NULL));
}

const char *disk_full_check_command(const struct replica *replica, uint32_t database,
                                    const struct slice *arguments, uint32_t count)
{
    const bool is_critical = admits_only_deletions(replica);
    const struct command *command =
        is_critical || guards_values(replica) ? command_lookup_words(arguments, count) : NULL;
    /* disk_full_refuses decides about commands that add data, and lets a node undo its pops. */
    if (command == NULL || (command->flags & COMMAND_FLAG_DENYOOM) != 0 ||
        command->class != COMMAND_CLASS_WRITE || database >= LIMIT_DATABASES ||
        !command_accepts_count(command, count)) {
        return NULL;
    }
    if (is_critical && !may_use_last_space(command)) {
        return ERROR_CRITICAL;
    }
    const struct command_context context = {.keyspace = replica->keyspace,
                                            .command = command,
                                            .database = database,
                                            .arguments = arguments,
                                            .arguments_count = count};
    const bool refuses = guards_values(replica) &&
                         (command_runs_script(command) ? cold_limit_cannot_save(replica)
                                                       : command_changes_droppable(&context));
    return refuses ? command_values_error(METER_NO_DISK) : NULL;
}

static const char *check_each(const struct replica *replica, struct slice commands, bool is_nested)
{
    struct command_arguments next = {0};
    struct bytes_reader reader = bytes_reader_of(commands);
    const char *error = NULL;
    while (error == NULL && bytes_left(&reader) > 0 &&
           batch_get_command(&reader, &next) == RESULT_OK) {
        error = !is_nested && exec_is_entry(&next)
                    ? check_each(replica, next.slices[2], true)
                    : disk_full_check_command(replica, next.database, next.slices, next.count);
    }
    command_arguments_deinit(&next);
    return error;
}

const char *disk_full_check_batch(const struct replica *replica, struct slice commands)
{
    return guards_values(replica) || admits_only_deletions(replica)
               ? check_each(replica, commands, false)
               : NULL;
}

const char *disk_full_check_call(const struct replica *replica, const struct call *call)
{
    const bool is_exclusive = call->kind == CALL_LOCK && (call->flags & CALL_IS_SHARED) == 0;
    const struct slice commands = is_exclusive ? call->effects : call->commands;
    if (commands.size > 0) {
        return disk_full_check_batch(replica, commands);
    }
    if (is_exclusive && (call->flags & CALL_ONLY_READS) == 0 &&
        (call->flags & (CALL_LENDS_KEYS | CALL_HAS_SCRIPT)) != 0 &&
        admits_only_deletions(replica)) {
        return ERROR_CRITICAL;
    }
    return (call->command_flags & COMMAND_FLAG_WRITE) != 0 && guards_values(replica) &&
                   cold_limit_cannot_save(replica)
               ? command_values_error(METER_NO_DISK)
               : NULL;
}

void disk_full_set_critical(struct replica *replica, bool is_critical)
{
    if (is_critical != replica->self_info.is_disk_critical) {
        replica->self_info.is_disk_critical = is_critical;
        announce_to_all(replica);
    }
}

bool disk_full_holds_reads(const struct replica *replica, char text[DISK_REFUSAL_BYTES])
{
    const struct raft_status *status = &replica->status;
    if (has_stopped(replica, "CLUSTERDOWN", text)) {
        return true;
    }
    if (!replica->self_info.is_disk_low || status->leader == RAFT_ID_NONE ||
        status->leader == replica->self || status->last_index == status->persisted_index) {
        return false;
    }
    (void)snprintf(text, DISK_REFUSAL_BYTES,
                   "CLUSTERDOWN the disk of this node, %s, is full and cannot store the leader's "
                   "entries: free up space there, or use another node",
                   replica_node_name(replica, replica->self));
    return true;
}

void replica_set_disk_state(struct replica *replica, enum replica_disk_state state)
{
    bool is_low = state == REPLICA_DISK_LOW;
    if (is_low == replica->self_info.is_disk_low) {
        return;
    }
    replica->self_info.is_disk_low = is_low;
    replica->receive->space.low_since_us = replica_monotonic_us(replica);
    replica->hand_over_at_ms = replica->now_ms;
    replica->role_changed = true; /* what /status says */
    logger_log(is_low ? LOGGER_WARNING : LOGGER_NOTICE, "%s",
               is_low ? "disk space is low: writes that need space are refused until space is freed"
                      : "the disk has enough free space again: all writes are accepted");
    announce_to_all(replica);
}

/* The voter with free space that has the highest rank, and then the longest log; or RAFT_ID_NONE.
 */
static uint64_t find_heir(const struct replica *replica)
{
    struct raft_progress progress[LIMIT_MEMBERS];
    uint32_t count = replica_get_progress(replica, progress, LIMIT_MEMBERS);
    uint64_t heir = RAFT_ID_NONE;
    uint64_t match_index = 0;
    uint32_t best_rank = 0;
    for (uint32_t i = 0; i < count; i++) {
        const struct raft_progress *row = &progress[i];
        const struct raft_member *member =
            raft_configuration_find(replica_configuration(replica), row->id);
        const struct peer_node_info *info = replica_peer_info(replica, row->id);
        bool is_fit = member != NULL && member->role == RAFT_VOTER && row->recently_active &&
                      row->state == RAFT_REPLICATE && (info == NULL || !info->is_disk_low);
        uint32_t rank = leader_priority_rank(replica, row->id);
        if (is_fit && (rank > best_rank || (rank == best_rank && row->match_index > match_index))) {
            best_rank = rank;
            heir = row->id;
            match_index = row->match_index;
        }
    }
    return heir;
}

bool disk_full_keeps_leadership(const struct replica *replica)
{
    return replica->health.is_disk_full &&
           (replica->health.disk_waited_ms < WATCH_COMMITS_MS ||
            replica->status.commit_index <= replica->status.persisted_index ||
            replica->stall->commit.waited_ms >= WATCH_COMMITS_MS / 8 ||
            (node_info_most_disks_are_low(replica) && !replica->debt->holds_writes));
}

static bool has_to_hand_over(const struct replica *replica)
{
    return replica->self_info.is_disk_low && replica->status.role == RAFT_LEADER &&
           !disk_full_keeps_leadership(replica);
}

void disk_full_turn(struct replica *replica)
{
    if (!has_to_hand_over(replica) || replica->now_ms < replica->hand_over_at_ms) {
        return;
    }
    replica->hand_over_at_ms = replica->now_ms + HAND_OVER_AGAIN_MS;
    uint64_t heir = find_heir(replica);
    struct raft_event event = {.type = RAFT_EVENT_TRANSFER, .peer = heir};
    if (heir != RAFT_ID_NONE && replica_step(replica, &event) == RESULT_OK) {
        logger_log(LOGGER_NOTICE,
                   "transferring leadership to %s, because this node is low on disk space",
                   replica_node_name(replica, heir));
    }
}

uint64_t disk_full_deadline_ms(const struct replica *replica)
{
    return has_to_hand_over(replica) ? replica->hand_over_at_ms : UINT64_MAX;
}
