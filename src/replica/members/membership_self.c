/* membership_self.c -- this node as a member: how it gets in, and what it says when the log makes
 * it one, changes its role or removes it.
 */
#include <stdio.h>

#include "base/logger.h"
#include "replica/members/membership.h"
#include "replica/members/roster.h"
#include "replica/replica_internal.h"
#include "replica/shard/shard_identity.h"
#include "replica/time/round_trips.h"

enum {
    JOIN_AGAIN_MS = 1000,
    MOVE_AGAIN_MS = 1000,
    /* Links are dialled anew when the cluster's name is learned, and what was sent is lost: so it
     * is asked a moment after there is a leader, and again without an answer. */
    MOVE_SETTLE_MS = 300,
    MOVE_PATIENCE_MS = 1500,
};

/* ---- Getting in ---- */

void replica_join(struct replica *replica, uint64_t via)
{
    replica->membership->join_via = via;
    replica->membership->join_at_ms = replica->now_ms;
}

void replica_on_cluster_found(struct replica *replica)
{
    raft_wait_for_leader(replica->raft);
}

void replica_hold_founding(struct replica *replica, bool is_held)
{
    raft_hold_founding(replica->raft, is_held);
}

void replica_forget_founders(struct replica *replica)
{
    raft_forget_founders(replica->raft);
    raft_get_status(replica->raft, &replica->status);
    replica->applied_configuration = *replica_configuration(replica);
    sequences_set_members(&replica->sequences, &replica->applied_configuration);
}

static void fill_self(const struct replica *replica, struct raft_member *member)
{
    const struct peer_node_info *info = &replica->self_info;
    enum raft_member_role role = replica->options.joins_as_learner ? RAFT_LEARNER : RAFT_JOINING;
    *member = (struct raft_member){.id = replica->self, .disk_id = replica->disk_id, .role = role};
    (void)snprintf(member->name, sizeof(member->name), "%s", info->name);
    (void)snprintf(member->raft_address, sizeof(member->raft_address), "%s", info->raft_address);
    (void)snprintf(member->http_address, sizeof(member->http_address), "%s", info->http_address);
    (void)snprintf(member->redis_address, sizeof(member->redis_address), "%s", info->redis_address);
}

void membership_join(struct replica *replica)
{
    struct membership *membership = replica->membership;
    if (membership->join_via == RAFT_ID_NONE || replica->now_ms < membership->join_at_ms) {
        return;
    }
    if (raft_configuration_find(replica_configuration(replica), replica->self) != NULL) {
        membership->join_via = RAFT_ID_NONE;
        return;
    }
    membership->join_at_ms = replica->now_ms + JOIN_AGAIN_MS;
    struct peer_message message = {
        .type = PEER_MESSAGE_CHANGE, .from = replica->self, .to = membership->join_via};
    message.change =
        (struct peer_change){.kind = PEER_CHANGE_MEMBERS, .change = {.kind = RAFT_CHANGE_ADD}};
    fill_self(replica, &message.change.change.member);
    outbox_add_message(&replica->outbox, &message);
}

/* ---- Being elsewhere ---- */

void replica_move(struct replica *replica, const struct raft_member *addresses)
{
    replica->membership->moved = *addresses;
    replica->membership->is_move_refused = false;
}

bool replica_is_moving(const struct replica *replica)
{
    const struct membership *membership = replica->membership;
    return membership->moved.id != RAFT_ID_NONE &&
           (!membership->is_move_refused || membership->move_ticket != 0);
}

/* The leader's answer. What stands in the way may pass: that another member, which has moved, too,
 * is still on record at one of the addresses. */
static void end_move(struct replica *replica, enum result result)
{
    struct membership *membership = replica->membership;
    if (result == RESULT_OK) {
        membership->moved.id = RAFT_ID_NONE;
        return;
    }
    if (!membership->is_move_refused) {
        const char *redis = membership->moved.redis_address;
        membership->is_move_refused = true;
        logger_log(LOGGER_WARNING,
                   "the cluster has not yet recorded this node's addresses, %s for Raft and %s "
                   "for Redis (%s); retrying",
                   replica->self_info.raft_address,
                   redis[0] != '\0' ? redis : replica->self_info.redis_address,
                   result_text(result));
    }
    membership->move_at_ms = replica->now_ms + MOVE_AGAIN_MS;
}

void membership_move(struct replica *replica)
{
    struct membership *membership = replica->membership;
    enum result result = RESULT_OK;
    uint64_t index = 0;
    if (membership->moved.id == RAFT_ID_NONE) {
        return;
    }
    if (membership->move_ticket != 0) {
        if (membership_take(replica, membership->move_ticket, &result, &index)) {
            membership->move_ticket = 0;
            end_move(replica, result);
        } else if (replica->now_ms >=
                   membership->move_at_ms + MOVE_PATIENCE_MS + round_trips_allowance_ms(replica)) {
            membership_abandon(replica, membership->move_ticket);
            membership->move_ticket = 0;
        }
        return;
    }
    if (membership->move_leader != replica->status.leader) {
        bool has_links = replica_configuration(replica)->members_count != 1;
        membership->move_leader = replica->status.leader;
        membership->move_at_ms = replica->now_ms + (has_links ? MOVE_SETTLE_MS : 0);
    }
    bool is_member = raft_configuration_find(replica_configuration(replica), replica->self) != NULL;
    if (is_member && replica->status.leader != RAFT_ID_NONE &&
        !shard_identity_keeps_addresses(replica) && replica->now_ms >= membership->move_at_ms) {
        /* The leader knows only recorded addresses, and founders have no Redis address on record.
         */
        if (roster_find_other_at(replica, membership->moved.redis_address) != NULL) {
            end_move(replica, RESULT_EXISTS);
            return;
        }
        struct peer_change change = {.kind = PEER_CHANGE_MEMBERS};
        change.change =
            (struct raft_change){.kind = RAFT_CHANGE_ADDRESSES, .member = membership->moved};
        membership->move_at_ms = replica->now_ms;
        membership->move_ticket = membership_request(replica, &change);
    }
}

/* ---- What the log says ---- */

static const char *role_word(enum raft_member_role role)
{
    switch (role) {
    case RAFT_VOTER:
        return "a voter";
    case RAFT_LEARNER:
        return "a learner, without a vote";
    case RAFT_JOINING:
        return "a learner (to be promoted automatically)";
    }
    return "";
}

static void report_member(const struct replica *replica, const struct raft_member *before,
                          const struct raft_member *now, uint64_t index)
{
    bool is_self = now->id == replica->self;
    unsigned long long at = index;
    if (before == NULL) {
        logger_log(LOGGER_NOTICE, "%s%s was added to the cluster at entry %llu as %s",
                   is_self ? "this node, " : "", now->name, at, role_word(now->role));
    } else if (before->role != now->role) {
        logger_log(LOGGER_NOTICE, "%s%s became %s at entry %llu", is_self ? "this node, " : "",
                   now->name, role_word(now->role), at);
    } else if (strcmp(before->raft_address, now->raft_address) != 0) {
        logger_log(LOGGER_NOTICE, "%s changed its Raft address to %s at entry %llu", now->name,
                   now->raft_address, at);
    }
}

static void report_removed(const struct replica *replica, const struct raft_member *member,
                           uint64_t index)
{
    if (member->id == replica->self) {
        logger_log(LOGGER_WARNING,
                   "this node was removed from the cluster at entry %llu; it can be stopped now, "
                   "or added again with QUORUM ADD%s",
                   (unsigned long long)index, member->role == RAFT_LEARNER ? " ... LEARNER" : "");
    } else {
        logger_log(LOGGER_NOTICE, "%s was removed from the cluster at entry %llu", member->name,
                   (unsigned long long)index);
    }
}

static void report(const struct replica *replica, const struct raft_configuration *before,
                   uint64_t index)
{
    const struct raft_configuration *now = &replica->applied_configuration;
    for (uint32_t i = 0; i < now->members_count; i++) {
        const struct raft_member *member = &now->members[i];
        if (before->members_count == 0 && member->id != replica->self) {
            continue; /* A snapshot's members are news, but none of its entry's. */
        }
        report_member(replica, raft_configuration_find(before, member->id), member, index);
    }
    for (uint32_t i = 0; i < before->members_count; i++) {
        if (raft_configuration_find(now, before->members[i].id) == NULL) {
            report_removed(replica, &before->members[i], index);
        }
    }
}

void membership_check_role(struct replica *replica)
{
    if (!replica->options.joins_as_learner) {
        return;
    }
    const struct raft_member *self =
        raft_configuration_find(replica_configuration(replica), replica->self);
    if (self == NULL || self->role == RAFT_LEARNER) {
        replica->membership->is_role_reported = false;
    } else if (!replica->membership->is_role_reported && replica->status.is_voter &&
               replica->status.leader != RAFT_ID_NONE &&
               replica->applied_index >= replica->status.configuration_index) {
        replica->membership->is_role_reported = true;
        logger_log(LOGGER_WARNING,
                   "the option learner is set, but this node is a voter, because the option "
                   "applies only when a node adds itself; run quorumctl demote %s, or remove the "
                   "option",
                   self->name);
    }
}

static bool is_fulfilled(const struct replica *replica, const struct raft_change *change)
{
    const struct raft_member *member =
        raft_configuration_find(&replica->applied_configuration, change->member.id);
    switch (change->kind) {
    case RAFT_CHANGE_ADD:
        return member != NULL && strcmp(member->raft_address, change->member.raft_address) == 0;
    case RAFT_CHANGE_REMOVE:
        return member == NULL;
    case RAFT_CHANGE_PROMOTE:
        return member != NULL && member->role == RAFT_VOTER;
    case RAFT_CHANGE_DEMOTE:
        return member != NULL && member->role == RAFT_LEARNER;
    case RAFT_CHANGE_ADDRESSES:
        return false; /* the answer says it */
    }
    return false;
}

void membership_configuration_applied(struct replica *replica,
                                      const struct raft_configuration *before, uint64_t index)
{
    /* The first entry of a log only names the cluster. */
    if (replica->has_started && index > 1) {
        report(replica, before, index);
    }
    if (raft_configuration_find(&replica->applied_configuration, replica->self) != NULL) {
        /* At once: it may be removed again before it would have asked the next time. */
        replica->membership->join_via = RAFT_ID_NONE;
    }
    for (uint32_t i = 0; i < LIMIT_CHANGES_PENDING; i++) {
        struct change_request *request = &replica->membership->requests[i];
        /* A leader that removed itself may be gone before its answer arrives. */
        if (request->stage == CHANGE_ASKED && request->change.kind == PEER_CHANGE_MEMBERS &&
            is_fulfilled(replica, &request->change.change)) {
            request->stage = CHANGE_DONE;
            request->result = RESULT_OK;
            request->index = index;
        }
    }
}

const char *membership_role_text(const struct replica *replica)
{
    const struct raft_status *status = &replica->status;
    if (status->is_voter) {
        return raft_role_text(status->role);
    }
    const struct raft_configuration *configuration = replica_configuration(replica);
    bool is_removed = configuration->members_count > 0 &&
                      raft_configuration_find(configuration, replica->self) == NULL;
    return is_removed ? "Removed" : "Learner";
}
