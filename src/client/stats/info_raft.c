/* info_raft.c -- see info_raft.h. */
#include "client/stats/info_raft.h"

#include "client/admin/node_quarantine.h"
#include "kv/keyspace/keyspace.h"
#include "replica/members/health.h"
#include "replica/members/lag.h"
#include "replica/members/leader_priority.h"
#include "replica/members/member_version.h"
#include "replica/replica.h"
#include "replica/service.h"
#include "replica/settings/command_level.h"
#include "replica/time/round_trips.h"
#include "replica/time/wall_clocks.h"
#include "replica/write/write_times.h"

typedef unsigned long long u64; /* what %llu takes */

#define LINE(...) buf_append_format(out, __VA_ARGS__)

static const char *role_word(enum raft_role role)
{
    switch (role) {
    case RAFT_FOLLOWER:
        return "follower";
    case RAFT_PRE_CANDIDATE:
    case RAFT_CANDIDATE:
        return "candidate";
    case RAFT_LEADER:
        return "leader";
    }
    return "";
}

static void raft_nodes(struct buf *out, struct replica *replica)
{
    const struct raft_member *members[LIMIT_MEMBERS];
    uint32_t members_count = replica_members_by_name(replica, members);
    struct raft_progress progress[LIMIT_MEMBERS];
    uint32_t count = replica_get_progress(replica, progress, LIMIT_MEMBERS);
    LINE("raft_nodes:%u\r\n", members_count);
    for (uint32_t i = 0; i < members_count; i++) {
        const struct raft_member *member = members[i];
        LINE("node%u:id=%s,role=%s,raft=%s,http=%s,redis=%s", i,
             replica_node_name(replica, member->id), raft_member_role_text(member->role),
             member->raft_address, replica_node_http_address(replica, member->id),
             replica_node_redis_address(replica, member->id));
        for (uint32_t j = 0; j < count; j++) {
            if (progress[j].id == member->id) {
                LINE(",match=%llu,reachable=%d", (u64)progress[j].match_index,
                     progress[j].recently_active);
            }
        }
        if (lag_is_member_behind(replica, member->id)) {
            LINE(",behind=1");
        }
        const struct peer_node_info *told = replica_peer_info(replica, member->id);
        if (told != NULL && told->tls_port != 0) {
            LINE(",tls_port=%u", told->tls_port);
        }
        if (told != NULL && told->https_address[0] != '\0') {
            LINE(",https=%s", told->https_address);
        }
        const struct placement *placement = replica_placement(replica, member->id);
        if (placement->zone[0] != '\0') {
            LINE(",zone=%s", placement->zone);
        }
        if (placement_priority(placement) != PLACEMENT_PRIORITY_DEFAULT) {
            LINE(",priority=%u", placement->priority);
        }
        uint64_t round_trip_us = round_trips_estimate_us(replica, member->id);
        if (round_trip_us != 0) {
            LINE(",round_trip_us=%llu", (u64)round_trip_us);
        }
        LINE(",version=%s\r\n", member_version_text(replica, member->id));
    }
}

struct difference_lines {
    struct buf *out;
    uint32_t count;
};

static void write_difference(const char *text, void *context)
{
    struct difference_lines *lines = context;
    struct buf *out = lines->out;
    LINE("raft_difference%u:%s\r\n", lines->count, text);
    lines->count++;
}

static void raft_health(struct buf *out, struct replica *replica)
{
    char reasons[HEALTH_TEXT_BYTES];
    replica_describe_health(replica, reasons);
    LINE("raft_is_ready:%s\r\nraft_not_ready_reason:%s\r\n", reasons[0] == '\0' ? "yes" : "no",
         reasons);
    LINE("raft_has_state:%s\r\n", replica_is_state_missing(replica) ? "no" : "yes");
    const struct lag_report lag = lag_report(replica);
    LINE("raft_is_behind:%s\r\nraft_lag_ms:%llu\r\nraft_lag_entries:%llu\r\n",
         lag.is_behind ? "yes" : "no", (u64)lag.ms, (u64)lag.entries);
    LINE("raft_catch_up_snapshot_percent:%u\r\nraft_catch_up_seconds_left:%lld\r\n",
         lag.snapshot_percent, (long long)lag.seconds_left);
}

static void raft_write_times(struct buf *out, const struct write_times *times, uint64_t now_ms)
{
    struct write_sample slowest = write_times_slowest(times, now_ms);
    LINE("write_batches:%llu\r\n", (u64)times->samples_count);
    LINE("write_waiting_usec:%llu\r\nwrite_log_usec:%llu\r\n",
         (u64)times->parts_us[WRITE_WAITING].sum, (u64)times->parts_us[WRITE_LOG].sum);
    LINE("write_replication_usec:%llu\r\nwrite_apply_usec:%llu\r\n",
         (u64)times->parts_us[WRITE_REPLICATION].sum, (u64)times->parts_us[WRITE_APPLY].sum);
    LINE("slowest_write_waiting_usec:%llu\r\nslowest_write_log_usec:%llu\r\n",
         (u64)slowest.parts_us[WRITE_WAITING], (u64)slowest.parts_us[WRITE_LOG]);
    LINE("slowest_write_replication_usec:%llu\r\nslowest_write_apply_usec:%llu\r\n",
         (u64)slowest.parts_us[WRITE_REPLICATION], (u64)slowest.parts_us[WRITE_APPLY]);
}

void info_raft(struct buf *out, struct replica *replica, const struct replica_figures *figures,
               const struct host_facts *facts)
{
    struct replica_status status;
    replica_get_status(replica, &status);
    LINE("raft_node_id:%s\r\nraft_cluster_id:", replica_node_name(replica, status.raft.id));
    for (int i = 0; i < RAFT_CLUSTER_ID_BYTES; i++) {
        LINE("%02x", status.cluster_id[i]);
    }
    LINE("\r\nraft_role:%s\r\nraft_is_voting:%s\r\nraft_leader_id:%s\r\nraft_term:%llu\r\n",
         role_word(status.raft.role), status.raft.is_voter ? "yes" : "no", status.leader_name,
         (u64)status.raft.term);
    LINE("raft_commit_index:%llu\r\nraft_applied_index:%llu\r\nraft_last_index:%llu\r\n",
         (u64)status.raft.commit_index, (u64)status.applied_index, (u64)status.raft.last_index);
    LINE("raft_persisted_index:%llu\r\nraft_first_index:%llu\r\nraft_leader_changes:%llu\r\n",
         (u64)status.raft.persisted_index, (u64)status.raft.first_index,
         (u64)status.leader_changes);
    LINE("raft_follower_commits:%llu\r\n", (u64)status.raft.concluded_count);
    LINE("raft_clock_ms:%lld\r\nraft_state_hash:%016llx\r\nraft_unanswered_bytes:%llu\r\n",
         (long long)status.clock_ms, (u64)status.state_hash, (u64)status.unanswered_bytes);
    const struct raft_member *self =
        raft_configuration_find(replica_configuration(replica), status.raft.id);
    LINE("raft_member_role:%s\r\nraft_configuration_index:%llu\r\nraft_disk_state:%s\r\n",
         self == NULL ? "none" : raft_member_role_text(self->role),
         (u64)status.raft.configuration_index, figures->is_disk_low ? "low" : "ok");
    LINE("raft_leader_priority:%u\r\n",
         placement_priority(replica_placement(replica, status.raft.id)));
    LINE("raft_level:%u\r\nraft_level_waits_for:%s\r\n", keyspace_level(replica_keyspace(replica)),
         member_version_awaited(replica));
    LINE("raft_level_max:%u\r\n", member_version_level_max(replica));
    LINE("raft_users_level:%u\r\n", command_level_of_oldest_users(replica));
    LINE("raft_clock_epoch_ms:%lld\r\nraft_clock_error_ms:%lld\r\n",
         (long long)keyspace_epoch(replica_keyspace(replica)),
         (long long)wall_clocks_error_ms(replica));
    LINE("raft_check_index:%llu\r\nraft_check_hash:%016llx\r\n", (u64)figures->check_index,
         (u64)figures->check_hash);
    LINE("raft_links:%u\r\nraft_links_without_tls:%u\r\nraft_links_without_secret:%u\r\n",
         facts->links_count, facts->links_without_tls, facts->links_without_secret);
    struct raft_timers timers = round_trips_timers(replica);
    LINE("raft_election_timeout_min_ms:%u\r\nraft_election_timeout_max_ms:%u\r\n",
         timers.election_ms_min, timers.election_ms_max);
    raft_write_times(out, figures->write_times, replica_now_ms(replica));
    raft_nodes(out, replica);
    struct difference_lines lines = {out, 0};
    replica_visit_differences(replica, write_difference, &lines);
    node_quarantine_write_info(replica, out);
    raft_health(out, replica);
}
