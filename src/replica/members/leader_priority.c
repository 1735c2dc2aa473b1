/* leader_priority.c -- see leader_priority.h. */
#include "replica/members/leader_priority.h"

#include "base/logger.h"
#include "replica/members/health.h"
#include "replica/members/node_info.h"
#include "replica/quarantine/skip_survey.h"
#include "replica/replica_internal.h"
#include "replica/step.h"
#include "replica/time/round_trips.h"

const struct placement *replica_placement(const struct replica *replica, uint64_t id)
{
    static const struct placement unknown;
    const struct peer_node_info *info = replica_peer_info(replica, id);
    return info == NULL ? &unknown : &info->placement;
}

void replica_set_placement(struct replica *replica, const struct placement *placement)
{
    replica->self_info.placement = *placement;
    replica->priority->has_news = true;
    announce_to_all(replica);
}

static uint32_t priority_of(const struct replica *replica, uint64_t id)
{
    return placement_priority(replica_placement(replica, id));
}

/* LIMIT_MEMBERS: there is no such row. */
static uint32_t find_row(const struct leader_priority *state, uint64_t id)
{
    uint32_t at = 0;
    while (at < LIMIT_MEMBERS && state->members[at].id != id) {
        at++;
    }
    return at;
}

/* ---- What this node reports about itself ---- */

static void review_self(struct replica *replica)
{
    struct peer_candidacy *own = &replica->self_info.candidacy;
    bool can_lead = replica->status.is_voter && replica_is_ready_itself(replica) &&
                    replica_reaches_majority(replica);
    /* Peers read can_lead only together with a placement. */
    if (can_lead != own->can_lead && replica->self_info.placement.is_known) {
        own->can_lead = can_lead;
        announce_to_all(replica);
    }
}

/* A node of priority 0 waits only if a better voter could replace the leader. */
static bool is_reluctant(const struct replica *replica)
{
    const struct raft_configuration *configuration = replica_configuration(replica);
    bool has_better = false;
    for (uint32_t i = 0; i < configuration->members_count; i++) {
        const struct raft_member *member = &configuration->members[i];
        has_better |= member->role == RAFT_VOTER && member->id != replica->priority->leader &&
                      priority_of(replica, member->id) > 0;
    }
    return has_better && priority_of(replica, replica->self) == 0;
}

/* ---- What every node remembers about the members ---- */

static void count_failure(struct replica *replica, uint64_t id)
{
    uint32_t at = find_row(replica->priority, id);
    if (at < LIMIT_MEMBERS) {
        struct priority_member *row = &replica->priority->members[at];
        row->failures++;
        row->forget_at_ms = replica->now_ms + LEADER_PRIORITY_FORGET_MS;
        row->is_fit = false;
    }
}

static void read_report(struct replica *replica, struct priority_member *row)
{
    const struct peer_node_info *info = replica_peer_info(replica, row->id);
    uint64_t start_id = info == NULL ? 0 : info->candidacy.start_id;
    if (replica->now_ms >= row->forget_at_ms) {
        row->restarts = 0;
        row->failures = 0;
    }
    if (start_id != 0 && start_id != row->start_id) {
        row->restarts += row->start_id != 0;
        row->forget_at_ms = replica->now_ms + LEADER_PRIORITY_FORGET_MS;
        row->start_id = start_id;
        row->is_fit = false;
    }
    if (row->priority != priority_of(replica, row->id)) {
        row->priority = priority_of(replica, row->id);
        replica->priority->manual_until_ms = 0; /* the operator's newer wish counts */
    }
}

static void read_reports(struct replica *replica)
{
    struct leader_priority *state = replica->priority;
    const struct raft_configuration *configuration = replica_configuration(replica);
    for (uint32_t i = 0; i < LIMIT_MEMBERS; i++) {
        if (raft_configuration_find(configuration, state->members[i].id) == NULL) {
            state->members[i] = (struct priority_member){0};
        }
    }
    for (uint32_t i = 0; i < configuration->members_count; i++) {
        uint64_t id = configuration->members[i].id;
        uint32_t at = find_row(state, id);
        at = at < LIMIT_MEMBERS ? at : find_row(state, RAFT_ID_NONE);
        state->members[at].id = id;
        read_report(replica, &state->members[at]);
    }
}

/* ---- Leader changes ---- */

void leader_priority_note_manual(struct replica *replica)
{
    replica->self_info.candidacy.manual_term = replica->status.term + 1;
    announce_to_all(replica);
}

/* A transfer that has timed out leaves this node the leader of the same term. */
static void watch_transfer(struct replica *replica)
{
    struct leader_priority *state = replica->priority;
    const struct raft_status *status = &replica->status;
    if (status->role != RAFT_LEADER || status->transfer_to != RAFT_ID_NONE) {
        return;
    }
    if (replica->self_info.candidacy.manual_term > status->term) {
        replica->self_info.candidacy.manual_term = 0;
        announce_to_all(replica);
    }
    if (state->target != RAFT_ID_NONE) {
        logger_log(LOGGER_NOTICE, "the leadership transfer to %s failed, and is retried later",
                   replica_node_name(replica, state->target));
        count_failure(replica, state->target);
        state->target = RAFT_ID_NONE;
    }
}

static void note_new_leader(struct replica *replica)
{
    struct leader_priority *state = replica->priority;
    const struct raft_status *status = &replica->status;
    const struct peer_node_info *former = replica_peer_info(replica, state->leader);
    bool is_manual = former != NULL && former->candidacy.manual_term == status->term;
    if (former != NULL && !is_manual &&
        priority_of(replica, state->leader) > priority_of(replica, status->leader)) {
        count_failure(replica, state->leader);
    }
    if (state->target != RAFT_ID_NONE && state->target != status->leader) {
        count_failure(replica, state->target);
    }
    for (uint32_t i = 0; i < LIMIT_MEMBERS; i++) {
        state->members[i].is_fit = false;
        state->members[i].is_lagging = false;
        state->members[i].expected_index = 0;
    }
    state->target = RAFT_ID_NONE;
    state->leader = status->leader;
    state->term = status->term;
    state->manual_until_ms = is_manual ? replica->now_ms + LEADER_PRIORITY_MANUAL_MS : 0;
}

/* ---- The leader's choice ---- */

/* A node of version 0.2.0 does not report can_lead. */
static bool reports_fit(const struct peer_node_info *info)
{
    return info != NULL && !info->is_out_of_service && !info->is_disk_low &&
           (info->candidacy.can_lead || !info->placement.is_known);
}

uint32_t leader_priority_rank(const struct replica *replica, uint64_t id)
{
    uint32_t at = find_row(replica->priority, id);
    bool is_fit = at < LIMIT_MEMBERS && replica->priority->members[at].is_fit;
    return is_fit ? priority_of(replica, id) + 1 : 0;
}

static void judge_followers(struct replica *replica, bool is_review)
{
    struct leader_priority *state = replica->priority;
    struct raft_progress rows[LIMIT_MEMBERS];
    uint32_t count = replica_get_progress(replica, rows, LIMIT_MEMBERS);
    for (uint32_t i = 0; i < count; i++) {
        uint32_t at = find_row(state, rows[i].id);
        if (at == LIMIT_MEMBERS) {
            continue;
        }
        struct priority_member *row = &state->members[at];
        if (is_review && replica->now_ms >= row->expected_at_ms) {
            row->is_lagging = rows[i].match_index < row->expected_index;
            row->expected_index = replica->commit_index;
            row->expected_at_ms = replica->now_ms + LEADER_PRIORITY_REVIEW_MS +
                                  round_trips_estimate_us(replica, row->id) / 1000;
        }
        bool is_fit = replica_member_role(replica, row->id) == RAFT_VOTER &&
                      rows[i].recently_active && rows[i].state != RAFT_SNAPSHOT &&
                      !row->is_lagging && reports_fit(replica_peer_info(replica, row->id));
        row->fit_since_ms = row->is_fit ? row->fit_since_ms : replica->now_ms;
        row->is_fit = is_fit;
        raft_rank_successor(replica->raft, row->id, leader_priority_rank(replica, row->id));
    }
}

static bool is_proven_fit_at(const struct replica *replica, const struct priority_member *row,
                             uint64_t at_ms)
{
    /* A leader that crashes has both failed and restarted, which counts once. */
    uint32_t doublings = row->restarts > row->failures ? row->restarts : row->failures;
    uint64_t wait_ms = priority_of(replica, replica->self) == 0 ? LEADER_PRIORITY_FIT_MS_FROM_ZERO
                                                                : LEADER_PRIORITY_FIT_MS;
    wait_ms <<=
        doublings < LEADER_PRIORITY_DOUBLINGS_MAX ? doublings : LEADER_PRIORITY_DOUBLINGS_MAX;
    return row->is_fit && at_ms >= row->fit_since_ms + wait_ms;
}

static void hand_over(struct replica *replica)
{
    struct leader_priority *state = replica->priority;
    uint32_t own = priority_of(replica, replica->self);
    uint32_t best = own;
    struct raft_event event = {.type = RAFT_EVENT_TRANSFER, .peer = RAFT_ID_NONE};
    for (uint32_t i = 0; i < LIMIT_MEMBERS; i++) {
        const struct priority_member *row = &state->members[i];
        /* Waiting one review for a better member saves a second transfer. */
        if (row->priority > best &&
            is_proven_fit_at(replica, row, replica->now_ms + LEADER_PRIORITY_REVIEW_MS)) {
            best = row->priority;
            event.peer = is_proven_fit_at(replica, row, replica->now_ms) ? row->id : RAFT_ID_NONE;
        }
    }
    if (event.peer != RAFT_ID_NONE && replica_step(replica, &event) == RESULT_OK) {
        state->target = event.peer;
        logger_log(LOGGER_NOTICE,
                   "transferring leadership to %s, whose leader-priority is %u; this node's is %u",
                   replica_node_name(replica, event.peer), best, own);
    }
}

void leader_priority_turn(struct replica *replica)
{
    struct leader_priority *state = replica->priority;
    const struct raft_status *status = &replica->status;
    bool is_new_leader = status->leader != RAFT_ID_NONE && status->term != state->term;
    bool is_review = replica->now_ms >= state->review_at_ms;
    watch_transfer(replica);
    if (!is_review && !is_new_leader && !state->has_news && !replica->configuration_changed) {
        return;
    }
    state->has_news = false;
    read_reports(replica);
    if (is_new_leader) {
        note_new_leader(replica);
    }
    raft_set_reluctant(replica->raft, is_reluctant(replica));
    judge_followers(replica, is_review);
    if (!is_review) {
        return;
    }
    state->review_at_ms = replica->now_ms + LEADER_PRIORITY_REVIEW_MS;
    review_self(replica);
    /* A survey for QUORUM SKIP would be lost with its leader. */
    if (status->role == RAFT_LEADER && replica->now_ms >= state->manual_until_ms &&
        !replica->skip_survey->is_open) {
        hand_over(replica);
    }
}
