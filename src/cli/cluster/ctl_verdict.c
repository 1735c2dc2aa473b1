/* ctl_verdict.c -- see ctl_verdict.h. */
#include "cli/cluster/ctl_verdict.h"

#include <stdio.h>
#include <string.h>

#include "health/info_text.h"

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

/* A view, with the texts that it borrows. */
struct surveyed {
    struct health_view view;
    struct silence {
        char text[CTL_ERROR_BYTES + 64];
        char remedy[LIMIT_ADDRESS_BYTES + 64];
    } silences[LIMIT_MEMBERS + 1];
};

static bool is_in_other_cluster(const struct ctl_node *node)
{
    return strstr(node->error, CTL_SURVEY_OTHER_CLUSTER) != NULL;
}

/* Returns the remedy, or NULL if the node seems to be down. */
static const char *explain_silence(const struct ctl_node *node, struct silence *out)
{
    const bool is_heard = node->member.reachable[0] == '1' || strcmp(node->role, "leader") == 0;
    (void)snprintf(out->text, sizeof(out->text), "does not respond%s: %s",
                   is_heard ? " from here, but other nodes can reach it" : "", node->error);
    if (ctl_remedy(node->error)[0] != '\0') {
        return "give all nodes the same password (requirepass)";
    }
    if (is_in_other_cluster(node)) {
        return "a restore or a recovery creates a new cluster; restart the nodes of the old one "
               "with empty data directories (in a deployment, install.sh --set-aside SHARD and "
               "then install.sh)";
    }
    if (ctl_error_is(node->error, CTL_SURVEY_NO_ADDRESS)) {
        return "quorumctl can examine only a node that runs and has a Redis port";
    }
    (void)snprintf(out->remedy, sizeof(out->remedy),
                   "check its bind option, and whether a firewall blocks %s", node->member.redis);
    return is_heard ? out->remedy : NULL;
}

static const struct health_view *view_survey(const struct ctl_survey *survey, struct surveyed *out)
{
    struct health_view *view = &out->view;
    *view = (struct health_view){
        .members_count = survey->nodes_count,
        .info = "",
        .leader = survey->leader < 0 ? NULL : survey->nodes[survey->leader].member.id,
        .has_majority = ctl_survey_is_well(survey),
        .is_survey = true,
        .voters = survey->voters,
        .voters_following = survey->followers_of_it,
        .voters_behind = ctl_survey_voters_behind(survey)};
    for (int i = 0; i < survey->nodes_count; i++) {
        const struct ctl_node *node = &survey->nodes[i];
        struct health_member *member = &view->members[i];
        *member = (struct health_member){
            .id = node->member.id,
            .role = node->member.role,
            .info = node->info == NULL ? "" : node->info,
            .version = node->version,
            .responds = node->is_reachable,
            .is_behind = node->is_behind,
            .is_disk_low = node->is_disk_low,
            .lacks_vote = node->info != NULL && info_text_is(node->info, "raft_is_voting", "no"),
            .next_index = node->last_index == CTL_UNKNOWN ? 0 : node->last_index + 1};
        if (!node->is_reachable) {
            member->remedy = explain_silence(node, &out->silences[i]);
            view->voters_in_other_cluster +=
                is_in_other_cluster(node) && strcmp(member->role, "voter") == 0;
            member->silence = out->silences[i].text;
        } else if (view->info[0] == '\0' || i == survey->leader) {
            view->info = member->info;
        }
    }
    return view;
}

bool ctl_verdict_can_serve(const struct ctl_survey *survey)
{
    struct surveyed surveyed;
    return health_can_serve(view_survey(survey, &surveyed));
}

uint64_t ctl_verdict_archive_lag_ms(const struct ctl_survey *survey)
{
    struct surveyed surveyed;
    return health_archive_lag_ms(view_survey(survey, &surveyed));
}

static void collect_finding(const struct health_rule *rule, const char *text, const char *remedy,
                            void *context)
{
    struct ctl_findings *out = context;
    ctl_findings_add(out, (enum ctl_grade)rule->severity, "%s", text);
    ctl_findings_remedy(out, "%s", remedy);
    out->items[out->count - 1].rule = rule;
}

void ctl_verdict_apply(const struct ctl_survey *survey, unsigned groups, struct ctl_findings *out)
{
    struct surveyed surveyed;
    health_apply(view_survey(survey, &surveyed), groups, collect_finding, out);
}

void ctl_verdict(const struct ctl_survey *survey, struct ctl_findings *out)
{
    judge_election_timeouts(survey, out);
    ctl_verdict_apply(survey, HEALTH_SURVEYED, out);
}

void ctl_verdict_write(const struct ctl_survey *survey, unsigned groups, struct buf *out)
{
    struct ctl_findings findings = {0};
    ctl_verdict_apply(survey, groups, &findings);
    ctl_findings_write(&findings, out);
    ctl_findings_clear(&findings);
}
