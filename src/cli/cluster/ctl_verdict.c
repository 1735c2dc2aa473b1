/* ctl_verdict.c -- see ctl_verdict.h. */
#include "cli/cluster/ctl_verdict.h"

#include <string.h>

#include "base/min_max.h"
#include "cli/cluster/ctl_quarantine.h"

enum { REASON_BYTES = 512 };

/* The name of a member with this role that responds, or NULL. */
static const char *find_with_role(const struct ctl_survey *survey, const char *role)
{
    for (int i = 0; i < survey->nodes_count; i++) {
        const struct ctl_node *node = &survey->nodes[i];
        if (node->is_reachable && strcmp(node->member.role, role) == 0) {
            return node->member.id;
        }
    }
    return NULL;
}

static void suggest_more_voters(const struct ctl_survey *survey, struct ctl_findings *out)
{
    const char *learner = find_with_role(survey, "learner");
    const char *joining = find_with_role(survey, "joining");
    if (joining != NULL && survey->voters == 2) {
        ctl_findings_remedy(out, "stop no node until %s has caught up and become a voter", joining);
    } else if (learner != NULL) {
        ctl_findings_remedy(out,
                            "three voters tolerate one failure: promote learners (quorumctl "
                            "promote %s) or add nodes (quorum --join)",
                            learner);
    } else if (survey->voters == 1) {
        ctl_findings_remedy(out, "add two nodes to tolerate one failure (quorum --join)");
    } else {
        ctl_findings_remedy(out, "add a third voter to tolerate one failure (quorum --join)");
    }
}

static void judge_tolerance(const struct ctl_survey *survey, struct ctl_findings *out)
{
    int spare = ctl_survey_spare_voters(survey);
    if (spare == 1) {
        ctl_findings_add(out, CTL_WELL, "tolerates one failure");
    } else if (spare > 1) {
        ctl_findings_add(out, CTL_WELL, "tolerates %d failures", spare);
    } else if (survey->voters == 1) {
        ctl_findings_add(out, CTL_HINT, "tolerates no failure: there is one voter");
        suggest_more_voters(survey, out);
    } else {
        ctl_findings_add(out, CTL_WARNING, "one more node failure will stop the cluster");
        if (survey->voters == 2) {
            suggest_more_voters(survey, out);
        } else if (spare + ctl_survey_voters_behind(survey) > 0) {
            ctl_findings_remedy(out,
                                "stop no node until the voters that are behind have caught up");
        } else {
            ctl_findings_remedy(out,
                                "bring the failed nodes back, or remove them and add new ones");
        }
    }
}

static bool is_responding_voter(const struct ctl_survey *survey, const char *id)
{
    for (int i = 0; i < survey->nodes_count; i++) {
        const struct ctl_node *node = &survey->nodes[i];
        if (strcmp(node->member.id, id) == 0) {
            return node->is_reachable && strcmp(node->member.role, "voter") == 0;
        }
    }
    return false;
}

/* The round trip from a voter to the nearest majority that responds; 0 if it is not known. */
static uint64_t majority_round_trip_ms(const struct ctl_survey *survey, const struct ctl_node *node)
{
    struct ctl_member members[LIMIT_MEMBERS];
    uint64_t trips_us[LIMIT_MEMBERS]; /* in ascending order */
    int members_count = ctl_info_members(node->info, members);
    int count = 0;
    for (int i = 0; i < members_count; i++) {
        if (members[i].round_trip_us != 0 && is_responding_voter(survey, members[i].id)) {
            int at = count++;
            for (; at > 0 && trips_us[at - 1] > members[i].round_trip_us; at--) {
                trips_us[at] = trips_us[at - 1];
            }
            trips_us[at] = members[i].round_trip_us;
        }
    }
    int needed = survey->voters / 2;
    return needed == 0 || count < needed ? 0 : trips_us[needed - 1] / 1000;
}

/* Followers are skipped, because their default timeout follows only the round trip to the leader.
 */
static void judge_election_timeouts(const struct ctl_survey *survey, struct ctl_findings *out)
{
    for (int i = 0; i < survey->nodes_count; i++) {
        const struct ctl_node *node = &survey->nodes[i];
        if (!is_responding_voter(survey, node->member.id) ||
            (node->leader[0] != '\0' && i != survey->leader)) {
            continue;
        }
        uint64_t timeout_ms =
            ctl_info_number(node->info, "raft_election_timeout_min_ms", CTL_UNKNOWN);
        uint64_t trip_ms = majority_round_trip_ms(survey, node);
        if (trip_ms >= timeout_ms) {
            ctl_findings_add(out, ctl_survey_is_well(survey) ? CTL_WARNING : CTL_PROBLEM,
                             "the election timeout of %s is %llu ms, but its round trip to a "
                             "majority takes %llu ms",
                             node->member.id, (unsigned long long)timeout_ms,
                             (unsigned long long)trip_ms);
            ctl_findings_remedy(out, "remove election-timeout-min and election-timeout-max from "
                                     "every node's configuration, and restart the nodes");
            return;
        }
    }
}

static void judge_leader(const struct ctl_survey *survey, struct ctl_findings *out)
{
    if (ctl_survey_is_well(survey)) {
        if (!ctl_quarantine_stops_service(survey)) {
            judge_tolerance(survey, out);
        }
        return;
    }
    if (survey->leader < 0) {
        ctl_findings_add(out, CTL_PROBLEM, "no leader: reads and writes are refused");
    } else {
        ctl_findings_add(out, CTL_PROBLEM, "no majority: %d of %d voters follow %s",
                         survey->followers_of_it, survey->voters,
                         survey->nodes[survey->leader].member.id);
    }
    ctl_findings_remedy(
        out, "start the nodes that are down; if all are running, check for a network partition or "
             "a firewall, and check their logs for damaged files; if a majority is permanently "
             "lost or damaged, use quorumctl recover");
}

/* Only a cluster with a majority lets a member go. */
static void judge_silent(const struct ctl_node *node, bool can_remove, struct ctl_findings *out)
{
    const char *id = node->member.id;
    bool is_heard = node->member.reachable[0] == '1' || strcmp(node->role, "leader") == 0;
    ctl_findings_add(out, CTL_WARNING, "%s does not respond%s: %s", id,
                     is_heard ? " from here, but other nodes can reach it" : "", node->error);
    if (ctl_remedy(node->error)[0] != '\0') {
        ctl_findings_remedy(out, "give all nodes the same password (requirepass)");
    } else if (ctl_error_is(node->error, CTL_SURVEY_NO_ADDRESS)) {
        ctl_findings_remedy(out,
                            "quorumctl can examine only a node that runs and has a Redis port");
    } else if (is_heard) {
        ctl_findings_remedy(out, "check its bind option, and whether a firewall blocks %s",
                            node->member.redis);
    } else if (can_remove) {
        ctl_findings_remedy(out,
                            "check its log for why it stopped, and restart it; if it is "
                            "permanently lost, run quorumctl remove %s",
                            id);
    } else {
        ctl_findings_remedy(out, "check its log for why it stopped, and restart it");
    }
}

static void judge_readiness(const struct ctl_node *node, struct ctl_findings *out)
{
    char is_ready[8];
    char reason[REASON_BYTES];
    (void)ctl_info_value(node->info, "raft_is_ready", is_ready, sizeof(is_ready));
    (void)ctl_info_value(node->info, "raft_not_ready_reason", reason, sizeof(reason));
    if (node->is_disk_low) {
        ctl_findings_add(out, CTL_PROBLEM, "the disk of %s is nearly full: it refuses writes",
                         node->member.id);
        ctl_findings_remedy(
            out, "free up space on the file system of its data directory; DEL still works");
    } else if (strcmp(is_ready, "no") == 0) {
        ctl_findings_add(out, CTL_WARNING, "%s is not ready: %s", node->member.id, reason);
        char left[24];
        (void)ctl_info_value(node->info, "raft_catch_up_seconds_left", left, sizeof(left));
        if (strcmp(left, "-1") == 0) {
            ctl_findings_remedy(
                out, "if this lasts, check its network link, disk and CPU, or reduce the writes");
        }
    }
}

static void judge_safe_limit(const struct ctl_node *node, struct ctl_findings *out)
{
    char member[LIMIT_NODE_NAME_BYTES];
    uint64_t safe = ctl_info_number(node->info, "memory_safe_limit", 0);
    uint64_t used = ctl_info_number(node->info, "memory_safe_limit_used", 0);
    uint64_t most = ctl_info_number(node->info, "maxmemory", 0);
    (void)ctl_info_value(node->info, "memory_safe_limit_member", member, sizeof(member));
    if (safe == 0) {
        return;
    }
    if (used >= safe && ctl_info_number(node->info, "memory_safe_limit_reached", 1) == 0) {
        ctl_findings_add(out, CTL_WARNING,
                         "the data exceeds the safe memory limit of %s: writes evict keys until it "
                         "fits",
                         member);
        ctl_findings_remedy(out, "to keep the keys, give %s more memory", member);
    } else if (used >= safe) {
        ctl_findings_add(out, CTL_PROBLEM,
                         "the data has reached the safe memory limit of %s: writes are refused",
                         member);
        ctl_findings_remedy(out, "delete keys, or give %s more memory", member);
    } else if (most > safe) {
        ctl_findings_add(out, CTL_WARNING, "maxmemory is more than %s can hold", member);
        ctl_findings_remedy(out, "lower maxmemory, or give %s more memory", member);
    } else if (most == 0 && used > safe / 10 * 9) {
        ctl_findings_add(out, CTL_WARNING, "the data uses %.0f %% of the safe memory limit of %s",
                         100 * (double)used / (double)safe, member);
        ctl_findings_remedy(out, "delete keys, or give %s more memory", member);
    }
}

struct share {
    const char *subject;
    const char *used_field; /* of INFO */
    const char *limit;
    const char *limit_field;
    const char *option;
};

static void judge_share(const struct ctl_node *node, const struct share *share,
                        struct ctl_findings *out)
{
    const uint64_t used = ctl_info_number(node->info, share->used_field, 0);
    const uint64_t most = ctl_info_number(node->info, share->limit_field, 0);
    if (most > 0 && used > most / 10 * 9) {
        ctl_findings_add(out, CTL_WARNING, "%s %.0f %% of %s", share->subject,
                         100 * (double)used / (double)most, share->limit);
        ctl_findings_remedy(out, "delete keys or raise %s; writes are refused at the limit",
                            share->option);
    }
}

/* The data is the same on all nodes; so one of them tells. */
static void judge_memory(const struct ctl_node *node, struct ctl_findings *out)
{
    static const struct share all = {"the data uses", "used_memory", "maxmemory", "maxmemory",
                                     "maxmemory"};
    static const struct share data = {"the data uses", "data_bytes", "maxdata", "maxdata",
                                      "maxdata"};
    static const struct share pinned = {"keys, indexes and pinned values use", "pinned_memory",
                                        "their memory", "pinned_memory_limit", "maxmemory"};
    char policy[32];
    (void)ctl_info_value(node->info, "maxmemory_policy", policy, sizeof(policy));
    if (strcmp(policy, "noeviction") == 0) {
        judge_share(node, ctl_info_number(node->info, "maxdata", 0) == 0 ? &all : &data, out);
        judge_share(node, &pinned, out);
    }
}

static void judge_clients(const struct ctl_node *node, struct ctl_findings *out)
{
    uint64_t clients = ctl_info_number(node->info, "connected_clients", 0);
    uint64_t most = ctl_info_number(node->info, "maxclients", 0);
    if (most > 0 && clients > most / 10 * 9) {
        ctl_findings_add(out, CTL_WARNING, "%s has %llu of %llu clients (maxclients)",
                         node->member.id, (unsigned long long)clients, (unsigned long long)most);
        ctl_findings_remedy(
            out,
            "close idle connections or raise maxclients; new clients are refused at the limit");
    }
}

static void judge_node(const struct ctl_node *node, struct ctl_findings *out)
{
    char saving[8];
    (void)ctl_info_value(node->info, "rdb_last_bgsave_status", saving, sizeof(saving));
    if (strcmp(saving, "err") == 0) {
        ctl_findings_add(out, CTL_WARNING,
                         "%s could not save a snapshot, so its Raft log keeps growing",
                         node->member.id);
        ctl_findings_remedy(out, "check its log for the reason; the usual cause is a full disk");
    }
    judge_clients(node, out);
    for (int i = 0; i < node->differences_count; i++) {
        ctl_findings_add(out, CTL_WARNING, "%s: %s", node->member.id, node->differences[i]);
    }
}

bool ctl_verdict_can_serve(const struct ctl_survey *survey)
{
    return ctl_survey_is_well(survey) && !ctl_quarantine_stops_service(survey);
}

uint64_t ctl_verdict_archive_lag_ms(const struct ctl_survey *survey)
{
    uint64_t least_ms = CTL_UNKNOWN;
    for (int i = 0; i < survey->nodes_count; i++) {
        const char *info = survey->nodes[i].info;
        if (info != NULL && ctl_info_number(info, "archives", 0) > 0) {
            least_ms = min_u64(least_ms, ctl_info_number(info, "archive_lag_ms", CTL_UNKNOWN));
        }
    }
    return least_ms;
}

void ctl_verdict_archives(const struct ctl_survey *survey, struct ctl_findings *out)
{
    uint64_t lag_ms = ctl_verdict_archive_lag_ms(survey);
    if (lag_ms == CTL_UNKNOWN || lag_ms < CTL_ARCHIVE_LAG_MS_MAX) {
        return;
    }
    uint64_t count = 0;
    for (int i = 0; i < survey->nodes_count; i++) {
        const char *info = survey->nodes[i].info;
        count = max_u64(count, info == NULL ? 0 : ctl_info_number(info, "archives", 0));
    }
    if (count > 1) {
        ctl_findings_add(out, CTL_WARNING,
                         "one of %llu continuous archives lacks the changes of the last %llu s",
                         (unsigned long long)count, (unsigned long long)(lag_ms / 1000));
        ctl_findings_remedy(out, "if a location was abandoned, run quorumctl backup --forget, and "
                                 "the running archivers register again; otherwise check each "
                                 "archiver's output");
    } else {
        ctl_findings_add(out, CTL_WARNING,
                         "a continuous archive lacks the changes of the last %llu s",
                         (unsigned long long)(lag_ms / 1000));
        ctl_findings_remedy(out, "check the archiver's output and restart it, or run quorumctl "
                                 "backup --forget if it is gone for good");
    }
}

void ctl_verdict_catching_up(const struct ctl_survey *survey, struct ctl_findings *out)
{
    const int count = out->count;
    for (int i = 0; i < survey->nodes_count && ctl_verdict_can_serve(survey); i++) {
        const struct ctl_node *node = &survey->nodes[i];
        if (node->is_reachable && node->is_behind && ctl_quarantine_index(node) == 0) {
            judge_readiness(node, out);
        }
    }
    if (out->count > count) {
        judge_tolerance(survey, out);
    }
}

void ctl_verdict(const struct ctl_survey *survey, struct ctl_findings *out)
{
    bool is_well = ctl_survey_is_well(survey);
    bool is_memory_judged = false;
    ctl_quarantine_judge_state(survey, out);
    judge_election_timeouts(survey, out);
    judge_leader(survey, out);
    ctl_verdict_archives(survey, out);
    for (int i = 0; i < survey->nodes_count; i++) {
        const struct ctl_node *node = &survey->nodes[i];
        if (!node->is_reachable) {
            judge_silent(node, is_well && !ctl_quarantine_is_state_lost(survey), out);
            continue;
        }
        if (!ctl_quarantine_judge(node, out) &&
            is_well) { /* Else none is ready, which has been said. */
            judge_readiness(node, out);
        }
        judge_node(node, out);
        if (!is_memory_judged) {
            judge_memory(node, out);
            judge_safe_limit(node, out);
            is_memory_judged = true;
        }
    }
}
