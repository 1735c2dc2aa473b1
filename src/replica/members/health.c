/* health.c -- see health.h. */
#include "replica/members/health.h"

#include <stdio.h>

#include "base/min_max.h"
#include "command/acl/acl_users.h"
#include "command/search/search_node.h"
#include "replica/quarantine/quarantine.h"
#include "replica/read/currency.h"
#include "replica/replica_internal.h"
#include "replica/resources/disk_stall.h"
#include "replica/shard/shard_identity.h"
#include "replica/shard/shards.h"
#include "replica/write/backlog.h"

typedef unsigned long long u64; /* what %llu takes */

static const char LOADING[] =
    "the node is still loading its data, or is waiting for disk space or for its peers to "
    "bootstrap the cluster";

/* Returns where the reason goes: an empty one. */
static char *add(struct health *health, const char *name)
{
    struct health_finding *finding = &health->findings[health->findings_count++];
    finding->name = name;
    finding->reason[0] = '\0';
    return finding->reason;
}

#define FAIL(reason, ...) ((void)snprintf(reason, HEALTH_REASON_BYTES, __VA_ARGS__))

static uint64_t disk_silent_ms(const struct health_facts *facts)
{
    return facts->disk_waited_ms - facts->disk_worked_ms;
}

/* Overload queues disk writes on all nodes alike. A disk that still completes writes is therefore
 * late only if its node is behind the others. */
static bool is_disk_late(const struct health_facts *facts)
{
    return (facts->lag.is_behind ? facts->disk_waited_ms : disk_silent_ms(facts)) >
           HEALTH_DISK_SLOW_MS;
}

/* ---- Alive ---- */

void health_judge_alive(const struct health_facts *facts, struct health *out)
{
    out->findings_count = 0;
    (void)add(out, "loop");
    char *disk = add(out, "disk");
    /* A full disk is none that has failed: it goes on when there is room. */
    if (!facts->is_disk_full && disk_silent_ms(facts) > HEALTH_DISK_DEAD_MS) {
        FAIL(disk, "the disk has not responded for %llu s", (u64)disk_silent_ms(facts) / 1000);
    }
}

/* ---- Ready ---- */

static void judge_leader(const struct health_facts *facts, char *reason)
{
    if (facts->is_loading) {
        FAIL(reason, "%s", LOADING);
    } else if (!facts->has_leader) {
        FAIL(
            reason,
            "no leader is known: an election is in progress, or this node cannot reach a majority");
    } else if (facts->is_leader_overdue) {
        FAIL(reason, "the leader has been out of contact for longer than an election timeout; a "
                     "node may be busy with a long command");
    } else if (!facts->reaches_leader) {
        FAIL(reason, "this node receives messages from the leader, but the leader does not receive "
                     "or answer its requests");
    }
}

static void judge_member(const struct health_facts *facts, char *reason)
{
    if (facts->is_loading) {
        FAIL(reason, "%s", LOADING);
    } else if (!facts->is_member) {
        FAIL(reason, "%s",
             facts->was_member ? "this node was removed from its cluster"
                               : "this node has not been added to a cluster yet");
    } else if (facts->awaits_vote) {
        FAIL(reason, "this node has a new disk or has just been added, and does not vote yet");
    } else if (facts->is_rejected) {
        FAIL(reason, "this node is a copy or a former node of its shard, or has lost its data; "
                     "quorumctl doctor says what to do");
    } else if (facts->is_unconfirmed) {
        FAIL(reason, "this node is checking its shard's generation with the other shards");
    } else if (facts->is_shard_joining) {
        FAIL(reason, "this node's shard has not joined its cluster yet (shard-of)");
    } else if (facts->is_shard_removed) {
        FAIL(reason, "this node's shard was removed from its cluster");
    }
}

static void judge_applied(const struct health_facts *facts, char *reason)
{
    if (facts->is_loading) {
        FAIL(reason, "%s", LOADING);
    } else if (facts->quarantine_index != 0) {
        FAIL(reason, "this node is quarantined: it crashed twice in a command of entry %llu",
             (u64)facts->quarantine_index);
    } else if (facts->lag.is_fetching_state || (facts->lag.is_behind && facts->has_leader)) {
        lag_describe(&facts->lag, reason);
    } else if (facts->is_catching_up && facts->has_leader) {
        FAIL(reason, "this node has not caught up with the leader since it started");
    }
}

static void judge_disk(const struct health_facts *facts, char *reason)
{
    if (facts->is_disk_low || facts->is_disk_full) {
        FAIL(reason, "disk space is low: writes that need space are refused");
    } else if (disk_silent_ms(facts) > max_u64(HEALTH_DISK_SLOW_MS, facts->disk_worked_ms)) {
        FAIL(reason, "the disk has not responded for %llu s", (u64)disk_silent_ms(facts) / 1000);
    } else if (is_disk_late(facts)) {
        FAIL(reason,
             "the disk is too slow for the load: it is %llu s behind, and last completed a write "
             "%llu s ago",
             (u64)facts->disk_waited_ms / 1000, (u64)disk_silent_ms(facts) / 1000);
    }
}

/* For probes that exclude "disk" so that clients can delete keys. DEL needs a disk that writes. */
static void judge_stall(const struct health_facts *facts, char *reason)
{
    if (is_disk_late(facts)) {
        FAIL(reason, "a write has been waiting for %llu s", (u64)facts->disk_waited_ms / 1000);
    } else if (facts->is_disk_stalled) {
        FAIL(reason, "requests are refused, because the disk makes no progress");
    }
}

static void judge_clients(const struct health_facts *facts, char *reason)
{
    if (facts->is_loading) {
        FAIL(reason, "%s", LOADING);
    } else if (facts->is_stopping) {
        FAIL(reason, "the node is stopping");
    } else if (facts->awaits_users) {
        FAIL(reason, "the users in this node's configuration are not in effect yet");
    }
}

/* A build for FT.CREATE or FT.ALTER does not count, because it runs on all nodes at once. */
static void judge_indexes(const struct health_facts *facts, char *reason)
{
    if (facts->rebuilds_indexes) {
        FAIL(reason, "the node is rebuilding its search indexes after a start or a snapshot");
    }
}

void health_judge_ready(const struct health_facts *facts, struct health *out)
{
    out->findings_count = 0;
    judge_leader(facts, add(out, "leader"));
    judge_member(facts, add(out, "member"));
    judge_applied(facts, add(out, "applied"));
    judge_disk(facts, add(out, "disk"));
    judge_stall(facts, add(out, "stall"));
    judge_clients(facts, add(out, "clients"));
    judge_indexes(facts, add(out, "indexes"));
}

/* ---- Reading it ---- */

bool health_is_good(const struct health *health)
{
    for (uint32_t i = 0; i < health->findings_count; i++) {
        if (health->findings[i].reason[0] != '\0') {
            return false;
        }
    }
    return true;
}

void health_describe(const struct health *health, char *out, size_t out_bytes)
{
    size_t used = 0;
    out[0] = '\0';
    for (uint32_t i = 0; i < health->findings_count; i++) {
        const struct health_finding *finding = &health->findings[i];
        if (finding->reason[0] != '\0' && used < out_bytes) {
            int size = snprintf(out + used, out_bytes - used, "%s%s: %s", used == 0 ? "" : "; ",
                                finding->name, finding->reason);
            used += (size_t)size;
        }
    }
}

/* ---- A node's facts ---- */

/* There is a link to the leader, and no request has waited too long outside a moving backlog. */
static bool reaches_leader(const struct replica *replica)
{
    uint64_t leader = replica->status.leader;
    if (leader == replica->self || leader == RAFT_ID_NONE) {
        return leader == replica->self;
    }
    struct host_peer link;
    replica->host.get_peer(replica->host.context, leader, &link);
    const struct batch *batch = batches_first_sent(&replica->batches);
    uint64_t round_ms = read_rounds_oldest_ms(&replica->rounds);
    uint64_t oldest_ms = round_ms == 0 ? replica->now_ms : round_ms;
    oldest_ms = batch != NULL && batch->opened_ms < oldest_ms ? batch->opened_ms : oldest_ms;
    return link.is_connected &&
           (replica->now_ms - oldest_ms <= HEALTH_LEADER_SILENT_MS || backlog_is_moving(replica));
}

/* A rolling restart stops the next node when this one is ready, and then needs its vote. */
static bool awaits_vote(const struct replica *replica)
{
    const struct raft_member *self =
        raft_configuration_find(replica_configuration(replica), replica->self);
    return self != NULL && self->role != RAFT_LEARNER && !replica->status.is_voter;
}

void replica_get_health_facts(const struct replica *replica, struct health_facts *out)
{
    *out = (struct health_facts){.is_loading = replica == NULL};
    if (replica == NULL) {
        return;
    }
    const struct health_notes *notes = &replica->health;
    const struct raft_status *status = &replica->status;
    out->has_leader = status->leader != RAFT_ID_NONE;
    out->is_leader_overdue = raft_is_leader_overdue(replica->raft, replica->now_ms);
    out->reaches_leader = reaches_leader(replica);
    out->is_member = status->is_member;
    out->was_member = !status->is_member && replica_configuration(replica)->members_count > 0;
    out->awaits_vote = awaits_vote(replica);
    out->is_rejected = shard_identity_rejection(replica) != REJECTION_NONE;
    out->is_unconfirmed = !shard_identity_is_confirmed(replica);
    out->is_shard_joining = shards_route(replica, 0) == SLOT_UNREGISTERED;
    out->is_shard_removed = shards_state(replica)->standing == SHARD_REMOVED;
    out->lag = lag_report(replica);
    out->is_catching_up = replica_is_loading(replica);
    out->quarantine_index = replica->quarantine->command.position.index;
    out->is_disk_low = replica->self_info.is_disk_low;
    out->is_disk_full = notes->is_disk_full;
    out->disk_waited_ms = notes->disk_waited_ms;
    if (replica->stall->log.is_waiting) {
        out->disk_worked_ms = minus_u64(notes->disk_waited_ms, replica->stall->log.waited_ms);
    }
    out->is_disk_stalled = disk_stall_effect(replica) != STALL_NONE;
    out->is_stopping = notes->is_stopping;
    out->awaits_users = replica->users->are_awaited;
    out->rebuilds_indexes = search_node_is_rebuilding(replica->search);
}

void replica_describe_health(const struct replica *replica, char out[HEALTH_TEXT_BYTES])
{
    struct health_facts facts;
    struct health health;
    replica_get_health_facts(replica, &facts);
    health_judge_ready(&facts, &health);
    health_describe(&health, out, HEALTH_TEXT_BYTES);
}

bool replica_is_ready_itself(const struct replica *replica)
{
    struct health_facts facts;
    struct health health;
    replica_get_health_facts(replica, &facts);
    facts.lag.is_behind = replica->lag->is_behind; /* the first probe may be on its way */
    if (!facts.has_leader || facts.is_leader_overdue) {
        facts.has_leader = true;
        facts.is_leader_overdue = false;
        facts.reaches_leader = true;
        facts.lag.is_behind = false;
    }
    facts.is_catching_up = false; /* announce.c reports this at once */
    facts.awaits_vote = false;
    facts.is_rejected = false;
    facts.is_unconfirmed = false;
    facts.is_shard_joining = false;
    facts.is_shard_removed = false;
    facts.rebuilds_indexes = false; /* it serves all other commands, and may lead */
    health_judge_ready(&facts, &health);
    return health_is_good(&health);
}

void replica_note_disk_hangs(struct replica *replica, bool hangs)
{
    replica->health.disk_hangs = hangs;
}

void replica_note_disk(struct replica *replica, uint64_t waited_ms, bool is_full)
{
    replica->health.disk_waited_ms = waited_ms;
    replica->health.is_disk_full = is_full;
}

void replica_note_stop(struct replica *replica)
{
    replica->health.is_stopping = true;
}
