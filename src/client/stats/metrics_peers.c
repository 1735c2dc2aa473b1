/* metrics_peers.c -- metrics of the links to the other members, and of a leader's followers. */
#include "base/number.h"
#include "client/stats/metrics_internal.h"
#include "replica/time/round_trips.h"

struct peer_row {
    uint64_t id;
    struct host_peer link;
};

void metrics_label_peer(struct metrics *metrics, uint64_t id)
{
    const char *name = replica_node_name(metrics->replica, id);
    char digits[NUMBER_INT64_BYTES + 1] = {0};
    (void)number_format_uint64(id, digits);
    metric_text_label(&metrics->text, "peer", name[0] == '\0' ? digits : name);
}

/* The other members. */
static uint32_t collect(const struct metrics *metrics, struct peer_row rows[LIMIT_MEMBERS])
{
    const struct replica *replica = metrics->replica;
    const struct raft_member *members[LIMIT_MEMBERS];
    uint32_t members_count = replica_members_by_name(replica, members);
    uint32_t count = 0;
    for (uint32_t i = 0; i < members_count; i++) {
        if (members[i]->id != metrics->figures.self) {
            struct peer_row *row = &rows[count++];
            row->id = members[i]->id;
            row->link = (struct host_peer){0};
            replica_host(replica)->get_peer(replica_host(replica)->context, members[i]->id,
                                            &row->link);
        }
    }
    return count;
}

static void write_links(struct metrics *metrics)
{
    struct metric_text *text = &metrics->text;
    struct peer_row rows[LIMIT_MEMBERS];
    uint32_t count = collect(metrics, rows);
    metric_text_begin(text, METRIC_GAUGE, "quorum_raft_peer_up",
                      "1 if this node is connected to the peer.");
    for (uint32_t i = 0; i < count; i++) {
        metrics_label_peer(metrics, rows[i].id);
        metric_text_value(text, rows[i].link.is_connected, METRIC_WHOLE);
    }
    metric_text_begin(text, METRIC_GAUGE, "quorum_raft_peer_is_learner",
                      "1 if the peer is a permanent learner.");
    for (uint32_t i = 0; i < count; i++) {
        metrics_label_peer(metrics, rows[i].id);
        metric_text_value(text, replica_member_role(metrics->replica, rows[i].id) == RAFT_LEARNER,
                          METRIC_WHOLE);
    }
    metric_text_begin(text, METRIC_COUNTER, "quorum_raft_peer_sent_bytes_total",
                      "Bytes sent to the peer.");
    for (uint32_t i = 0; i < count; i++) {
        metrics_label_peer(metrics, rows[i].id);
        metric_text_value(text, (int64_t)rows[i].link.sent_bytes, METRIC_WHOLE);
    }
    metric_text_begin(text, METRIC_COUNTER, "quorum_raft_peer_send_failures_total",
                      "Messages to the peer that were dropped because its link was down or full.");
    for (uint32_t i = 0; i < count; i++) {
        metrics_label_peer(metrics, rows[i].id);
        metric_text_value(text, (int64_t)rows[i].link.frames_dropped, METRIC_WHOLE);
    }
    metric_text_begin(text, METRIC_HISTOGRAM, "quorum_raft_peer_round_trip_time_seconds",
                      "Round-trip time to the peer process, measured every few seconds.");
    for (uint32_t i = 0; i < count; i++) {
        metrics_label_peer(metrics, rows[i].id);
        metric_text_histogram(text, round_trips_histogram(metrics->replica, rows[i].id),
                              METRIC_MICRO);
    }
    metric_text_begin(text, METRIC_GAUGE, "quorum_raft_peer_round_trip_estimate_seconds",
                      "Round-trip time to the peer that timeouts follow; 0 if not measured yet.");
    for (uint32_t i = 0; i < count; i++) {
        metrics_label_peer(metrics, rows[i].id);
        metric_text_value(text, (int64_t)round_trips_estimate_us(metrics->replica, rows[i].id),
                          METRIC_MICRO);
    }
}

enum follower_figure { MATCH_INDEX, LAG, LAST_CONTACT };

static void write_follower(struct metrics *metrics, const struct raft_progress *progress,
                           enum follower_figure figure)
{
    const struct replica *replica = metrics->replica;
    struct metric_text *text = &metrics->text;
    uint64_t last_index = metrics->figures.raft.last_index;
    uint64_t match_index = progress->match_index;
    metrics_label_peer(metrics, progress->id);
    switch (figure) {
    case MATCH_INDEX:
        metric_text_value(text, (int64_t)match_index, METRIC_WHOLE);
        break;
    case LAG:
        metric_text_value(text, match_index < last_index ? (int64_t)(last_index - match_index) : 0,
                          METRIC_WHOLE);
        break;
    case LAST_CONTACT:
        metric_text_value(text, (int64_t)(replica_now_ms(replica) - progress->last_contact_ms),
                          METRIC_MILLI);
        break;
    }
}

static void write_followers(struct metrics *metrics)
{
    static const struct {
        const char *name;
        const char *help;
    } FAMILIES[] = {
        [MATCH_INDEX] = {"quorum_raft_peer_match_index",
                         "Last log index that the peer has on disk. Only the leader reports it."},
        [LAG] = {"quorum_raft_peer_lag_entries",
                 "Entries that the peer does not have on disk. Only the leader reports it."},
        [LAST_CONTACT] = {"quorum_raft_peer_last_contact_seconds",
                          "Time since the peer's last message. Only the leader reports it."},
    };
    struct raft_progress progress[LIMIT_MEMBERS];
    uint32_t count = replica_get_progress(metrics->replica, progress, LIMIT_MEMBERS);
    for (int figure = MATCH_INDEX; count > 0 && figure <= LAST_CONTACT; figure++) {
        metric_text_begin(&metrics->text, METRIC_GAUGE, FAMILIES[figure].name,
                          FAMILIES[figure].help);
        for (uint32_t i = 0; i < count; i++) {
            write_follower(metrics, &progress[i], (enum follower_figure)figure);
        }
    }
}

static void write_timeouts(struct metrics *metrics)
{
    struct metric_text *text = &metrics->text;
    struct raft_timers timers = round_trips_timers(metrics->replica);
    metric_text_begin(text, METRIC_GAUGE, "quorum_raft_election_timeout_min_seconds",
                      "Shortest election timeout that this node uses now.");
    metric_text_value(text, timers.election_ms_min, METRIC_MILLI);
    metric_text_begin(text, METRIC_GAUGE, "quorum_raft_election_timeout_max_seconds",
                      "Longest election timeout that this node uses now.");
    metric_text_value(text, timers.election_ms_max, METRIC_MILLI);
}

void metrics_write_peers(struct metrics *metrics)
{
    if (replica_configuration(metrics->replica)->members_count > 1) {
        write_links(metrics);
        write_timeouts(metrics);
        write_followers(metrics);
    }
}
