/* metrics_raft.c -- metrics of the cluster and its log, as this node sees them. */
#include "base/level.h"
#include "client/stats/client_stats.h"
#include "client/stats/metrics_internal.h"
#include "replica/members/lag.h"
#include "replica/members/leader_priority.h"
#include "replica/quarantine/quarantine.h"
#include "replica/time/wall_clocks.h"
#include "replica/write/write_times.h"

static void write_members(struct metrics *metrics)
{
    const struct replica *replica = metrics->replica;
    const struct raft_configuration *configuration = replica_configuration(replica);
    struct metric_text *text = &metrics->text;
    uint32_t voters = 0;
    for (uint32_t i = 0; i < configuration->members_count; i++) {
        voters += configuration->members[i].role == RAFT_VOTER;
    }
    metric_text_gauge(text, "quorum_raft_members", "Members of the cluster, including learners.",
                      configuration->members_count, METRIC_WHOLE);
    metric_text_gauge(text, "quorum_raft_voters", "Members that vote.", voters, METRIC_WHOLE);
    metric_text_gauge(text, "quorum_raft_quorum_size", "Voters needed for a majority.",
                      voters / 2 + 1, METRIC_WHOLE);
    if (metrics->figures.raft.role != RAFT_LEADER) {
        return;
    }
    struct raft_progress progress[LIMIT_MEMBERS];
    uint32_t count = replica_get_progress(replica, progress, LIMIT_MEMBERS);
    int64_t up = metrics->figures.raft.is_voter;
    int64_t behind = up && lag_is_member_behind(replica, metrics->figures.self);
    for (uint32_t i = 0; i < count; i++) {
        const struct raft_member *member = raft_configuration_find(configuration, progress[i].id);
        if (member != NULL && member->role == RAFT_VOTER && progress[i].recently_active) {
            up++;
            behind +=
                progress[i].state == RAFT_SNAPSHOT || lag_is_member_behind(replica, member->id);
        }
    }
    /* Only a lost majority makes the number negative. */
    int64_t spare = up - (voters / 2 + 1);
    if (spare > 0) {
        spare = spare > behind ? spare - behind : 0;
    }
    metric_text_gauge(text, "quorum_raft_failure_tolerance",
                      "Further voters that can fail without loss of the majority. Voters that are "
                      "behind do not count. Only the leader reports it.",
                      spare, METRIC_WHOLE);
}

static void write_placement(struct metrics *metrics)
{
    const struct placement *placement = replica_placement(metrics->replica, metrics->figures.self);
    struct metric_text *text = &metrics->text;
    metric_text_gauge(text, "quorum_raft_is_learner", "1 if this node is a permanent learner.",
                      replica_member_role(metrics->replica, metrics->figures.self) == RAFT_LEARNER,
                      METRIC_WHOLE);
    metric_text_gauge(text, "quorum_raft_leader_priority", "The option leader-priority.",
                      placement_priority(placement), METRIC_WHOLE);
    metric_text_begin(text, METRIC_GAUGE, "quorum_zone_info",
                      "Always 1. The label is the option availability-zone.");
    metric_text_label(text, "availability_zone", placement->zone);
    metric_text_value(text, 1, METRIC_WHOLE);
}

static void write_log(struct metrics *metrics)
{
    const struct raft_status *status = &metrics->figures.raft;
    struct metric_text *text = &metrics->text;
    metric_text_gauge(text, "quorum_raft_commit_index", "Index of the last committed entry.",
                      (int64_t)metrics->figures.commit_index, METRIC_WHOLE);
    metric_text_gauge(text, "quorum_raft_applied_index", "Index of the last applied entry.",
                      (int64_t)metrics->figures.applied_index, METRIC_WHOLE);
    metric_text_gauge(text, "quorum_raft_last_index", "Index of the last entry of the log.",
                      (int64_t)status->last_index, METRIC_WHOLE);
    metric_text_gauge(text, "quorum_raft_snapshot_index", "Index of the last snapshot on disk.",
                      (int64_t)metrics->figures.snapshot_save->index, METRIC_WHOLE);
    const struct quarantined_command *quarantined = replica_quarantined(metrics->replica);
    metric_text_gauge(
        text, "quorum_raft_quarantined_index",
        "Index of the entry that crashed this node twice; 0 if it is not quarantined.",
        quarantined == NULL ? 0 : (int64_t)quarantined->position.index, METRIC_WHOLE);
}

static void write_lag(struct metrics *metrics)
{
    const struct lag_report lag = lag_report(metrics->replica);
    struct metric_text *text = &metrics->text;
    metric_text_gauge(text, "quorum_raft_is_behind", "1 while this node is catching up.",
                      lag.is_behind, METRIC_WHOLE);
    metric_text_gauge(
        text, "quorum_raft_lag_seconds",
        "For how long this node has been waiting to store and apply what the leader had committed.",
        (int64_t)lag.ms, METRIC_MILLI);
    metric_text_gauge(text, "quorum_raft_lag_entries",
                      "Committed entries that this node has yet to store or apply.",
                      (int64_t)lag.entries, METRIC_WHOLE);
    metric_text_gauge(text, "quorum_raft_catch_up_snapshot_ratio",
                      "How much of the snapshot that this node is fetching has arrived.",
                      (int64_t)lag.snapshot_percent * 10, METRIC_MILLI);
    metric_text_gauge(text, "quorum_raft_catch_up_remaining_seconds",
                      "Estimated time until the snapshot is fetched, verified or loaded, or else "
                      "until this node has "
                      "caught up; -1 if it is not gaining, and -2 without an estimate.",
                      lag.seconds_left, METRIC_WHOLE);
}

static void write_proposals(struct metrics *metrics)
{
    struct metric_text *text = &metrics->text;
    metric_text_counter(text, "quorum_raft_proposals_committed_total",
                        "Committed Raft log entries.", metrics->figures.commit_index, METRIC_WHOLE);
    metric_text_counter(text, "quorum_raft_proposals_applied_total", "Applied Raft log entries.",
                        metrics->figures.applied_index, METRIC_WHOLE);
    metric_text_gauge(text, "quorum_raft_proposals_pending",
                      "Writes of this node's clients that are not applied yet.",
                      (int64_t)metrics->figures.writes_count, METRIC_WHOLE);
    metric_text_counter(text, "quorum_raft_proposals_failed_total",
                        "Writes of this node's clients that were accepted and then failed with "
                        "CLUSTERDOWN or UNKNOWN.",
                        metrics->executor->stats->failed_writes, METRIC_WHOLE);
    metric_text_begin(text, METRIC_HISTOGRAM, "quorum_commit_duration_seconds",
                      "Time from the arrival of a write until it is committed and applied on this "
                      "node. The writes of one event-loop iteration are one sample.");
    metric_text_histogram(text, metrics->figures.writes_us, METRIC_MICRO);
    metric_text_begin(text, METRIC_HISTOGRAM, "quorum_write_part_duration_seconds",
                      "Time that those writes spend in each part: waiting, log, replication and "
                      "apply.");
    for (enum write_part part = 0; part < WRITE_PARTS; part++) {
        metric_text_label(text, "part", write_part_name(part));
        metric_text_histogram(text, &metrics->figures.write_times->parts_us[part], METRIC_MICRO);
    }
    metric_text_begin(text, METRIC_HISTOGRAM, "quorum_read_index_duration_seconds",
                      "Time from the arrival of a read until the leader confirms its index. The "
                      "reads of one event-loop iteration are one sample.");
    metric_text_histogram(text, metrics->figures.rounds_us, METRIC_MICRO);
}

void metrics_write_raft(struct metrics *metrics)
{
    struct replica *replica = metrics->replica;
    const struct raft_status *status = &metrics->figures.raft;
    struct metric_text *text = &metrics->text;
    metric_text_gauge(text, "quorum_raft_has_leader", "1 if this node knows a leader.",
                      status->leader != RAFT_ID_NONE, METRIC_WHOLE);
    metric_text_gauge(text, "quorum_raft_is_leader", "1 if this node is the leader.",
                      status->role == RAFT_LEADER, METRIC_WHOLE);
    metric_text_gauge(text, "quorum_raft_term", "Current Raft term.", (int64_t)status->term,
                      METRIC_WHOLE);
    metric_text_counter(text, "quorum_raft_leader_changes_seen_total",
                        "Leader changes that this node has seen.", metrics->figures.leader_changes,
                        METRIC_WHOLE);
    write_members(metrics);
    write_placement(metrics);
    write_log(metrics);
    write_lag(metrics);
    write_proposals(metrics);
    metric_text_gauge(text, "quorum_raft_level", "Feature level of the cluster.",
                      keyspace_level(replica_keyspace(replica)), METRIC_WHOLE);
    metric_text_gauge(text, "quorum_raft_level_known",
                      "Highest feature level that this node supports.", LEVEL_LATEST, METRIC_WHOLE);
    metric_text_gauge(text, "quorum_clock_error_seconds",
                      "Offset of this machine's clock from the median of the voters' clocks.",
                      wall_clocks_error_ms(replica), METRIC_MILLI);
}
