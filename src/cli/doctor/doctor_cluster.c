/* doctor_cluster.c -- see doctor_cluster.h. */
#include "cli/doctor/doctor_cluster.h"

#include <math.h>
#include <string.h>

#include "base/min_max.h"
#include "cli/cluster/ctl_verdict.h"
#include "cli/ctl_text.h"
#include "cli/doctor/doctor_writes.h"
#include "cli/doctor/doctor_zones.h"

enum {
    CLOCKS_APART_MS = 2000, /* as the alert QuorumClockOff has it */
    LINKS_A_PEER = 2,       /* one that each of the two has made */
};

static int count_answering(const struct ctl_survey *survey)
{
    int count = 0;
    for (int i = 0; i < survey->nodes_count; i++) {
        count += survey->nodes[i].is_reachable;
    }
    return count;
}

/* ---- Versions ---- */

/* Whether the max-feature-level of this member keeps the cluster at its level. */
static bool is_capped(const struct ctl_survey *survey, const char *id, uint64_t level)
{
    for (int i = 0; i < survey->nodes_count; i++) {
        const struct ctl_node *node = &survey->nodes[i];
        if (node->is_reachable && strcmp(node->member.id, id) == 0) {
            uint64_t cap = ctl_info_number(node->info, "raft_level_max", 0);
            return cap != 0 && cap <= level;
        }
    }
    return false;
}

static void judge_versions(const struct ctl_survey *survey, struct ctl_findings *out)
{
    const struct ctl_node *first = NULL;
    const struct ctl_node *other = NULL;
    for (int i = 0; i < survey->nodes_count; i++) {
        const struct ctl_node *node = &survey->nodes[i];
        if (node->is_reachable && first == NULL) {
            first = node;
        } else if (node->is_reachable && (strcmp(node->version, first->version) != 0 ||
                                          strcmp(node->commit, first->commit) != 0)) {
            other = node;
        }
    }
    const char *waits_for;
    uint64_t level = ctl_survey_level(survey, &waits_for);
    if (other != NULL) {
        ctl_findings_add(out, CTL_WARNING, "%s runs %s+%s, but %s runs %s+%s", first->member.id,
                         first->version, first->commit, other->member.id, other->version,
                         other->commit);
        ctl_findings_remedy(out, "finish the upgrade, one node at a time");
    } else if (first != NULL && waits_for[0] == '\0') {
        ctl_findings_add(out, CTL_WELL, "%s run %s+%s, feature level %llu",
                         count_answering(survey) == survey->nodes_count ? "the nodes"
                                                                        : "the responding nodes",
                         first->version, first->commit, (unsigned long long)level);
    }
    if (waits_for[0] != '\0') {
        ctl_findings_add(out, CTL_WARNING, "feature level %llu: the next level is waiting for %s",
                         (unsigned long long)level, waits_for);
        if (is_capped(survey, waits_for, level)) {
            ctl_findings_remedy(out, "its max-feature-level holds the level; when you no longer "
                                     "need to downgrade, set that option to 0 on every node");
        } else {
            ctl_findings_remedy(out, "upgrade, start or remove that node");
        }
    }
}

/* ---- Links ---- */

static void judge_links(const struct ctl_survey *survey, struct ctl_findings *out)
{
    uint64_t wanted = (uint64_t)LINKS_A_PEER * (uint64_t)(count_answering(survey) - 1);
    bool is_well = true;
    for (int i = 0; i < survey->nodes_count; i++) {
        const struct ctl_node *node = &survey->nodes[i];
        uint64_t links =
            node->is_reachable ? ctl_info_number(node->info, "raft_links", wanted) : wanted;
        bool is_unheard = node->is_reachable && strcmp(node->member.reachable, "0") == 0;
        if (links < wanted || is_unheard) {
            is_well = false;
            ctl_findings_add(
                out, CTL_PROBLEM, "%s has %llu of %llu connections to the other responding nodes%s",
                node->member.id, (unsigned long long)min_u64(links, wanted),
                (unsigned long long)wanted, is_unheard ? ", and the leader cannot reach it" : "");
            ctl_findings_remedy(out,
                                "every node must reach the Raft address of every other node; check "
                                "whether a firewall blocks %s, and whether the nodes' logs show a "
                                "refusal, as for another cluster-secret",
                                node->member.raft);
        }
    }
    if (is_well && wanted > 0) {
        ctl_findings_add(out, CTL_WELL, "the nodes can reach each other");
    }
}

/* ---- Disks ---- */

static void judge_flushes(const struct ctl_survey *survey, struct ctl_findings *out)
{
    double slowest = -1;
    for (int i = 0; i < survey->nodes_count; i++) {
        const struct ctl_node *node = &survey->nodes[i];
        slowest = fmax(slowest, node->is_reachable ? health_flush_ms(node->info) : -1);
    }
    if (slowest >= 0 && slowest <= HEALTH_FLUSH_SLOW_MS) {
        ctl_findings_add(out, CTL_WELL,
                         "the nodes' disks flush the log in %.1f ms or less on average", slowest);
    }
}

static void judge_room(const struct ctl_survey *survey, struct ctl_findings *out)
{
    uint64_t least = CTL_UNKNOWN;
    bool is_well = true;
    char room[CTL_SIZE_BYTES];
    for (int i = 0; i < survey->nodes_count; i++) {
        const struct ctl_node *node = &survey->nodes[i];
        if (!node->is_reachable) {
            continue;
        }
        uint64_t free = ctl_info_number(node->info, "disk_free_bytes", CTL_UNKNOWN);
        least = free < least ? free : least;
        is_well = is_well && !health_lacks_space(node->info);
    }
    if (is_well && least != CTL_UNKNOWN) {
        ctl_text_size(room, least);
        ctl_findings_add(out, CTL_WELL, "every node's disk has %s or more free", room);
    }
}

/* ---- Memory ---- */

static void judge_memory_limits(const struct ctl_survey *survey, struct ctl_findings *out)
{
    const struct ctl_node *reporter = NULL;
    char size[CTL_SIZE_BYTES];
    for (int i = 0; i < survey->nodes_count; i++) {
        const struct ctl_node *node = &survey->nodes[i];
        uint64_t limit = node->is_reachable ? ctl_info_number(node->info, "memory_limit", 0) : 0;
        reporter = limit != 0 ? node : reporter;
    }
    uint64_t safe = reporter == NULL ? 0 : ctl_info_number(reporter->info, "memory_safe_limit", 0);
    if (safe != 0 && ctl_info_number(reporter->info, "memory_safe_limit_reached", 0) == 0 &&
        ctl_info_number(reporter->info, "maxdata", 0) == 0) {
        char member[LIMIT_NODE_NAME_BYTES];
        (void)ctl_info_value(reporter->info, "memory_safe_limit_member", member, sizeof(member));
        ctl_text_size(size, safe);
        ctl_findings_add(out, CTL_WELL, "the data can grow to %s, the safe memory limit of %s",
                         size, member);
    }
}

/* ---- Certificates ---- */

/* The health rules report invalid and expiring certificates. */
static void judge_certificates(const struct ctl_survey *survey, struct ctl_findings *out)
{
    uint64_t least = CTL_UNKNOWN;
    for (int i = 0; i < survey->nodes_count; i++) {
        const char *info = survey->nodes[i].info;
        if (info == NULL || strstr(info, "tls_certificate_days_left:") == NULL) {
            continue;
        }
        least = min_u64(least, ctl_info_number(info, "tls_certificate_days_left", 0));
        if (least < HEALTH_CERTIFICATE_DAYS ||
            ctl_info_number(info, "tls_files_rejected", 0) != 0 ||
            ctl_info_number(info, "tls_certificate_valid_in_seconds", 0) != 0) {
            return;
        }
    }
    if (least != CTL_UNKNOWN) {
        ctl_findings_add(out, CTL_WELL, "all certificates are valid for %llu days or more",
                         (unsigned long long)least);
    }
}

void doctor_judge_cluster(const struct ctl_survey *survey, struct ctl_findings *out)
{
    judge_versions(survey, out);
    judge_links(survey, out);
    doctor_judge_zones(survey, out);
    ctl_verdict_apply(survey, HEALTH_ADVICE, out);
    judge_flushes(survey, out);
    doctor_judge_writes(survey, out);
    judge_room(survey, out);
    judge_memory_limits(survey, out);
    judge_certificates(survey, out);
}

/* ---- Clocks ---- */

/* The one in the middle: as many are ahead of it as behind it, or one more. */
static double middle_of(const struct doctor_clock *clocks, int count)
{
    for (int i = 0; i < count; i++) {
        int before = 0;
        int same = 0;
        for (int j = 0; j < count; j++) {
            before += clocks[j].offset_ms < clocks[i].offset_ms;
            same += clocks[j].offset_ms == clocks[i].offset_ms;
        }
        if (before <= (count - 1) / 2 && before + same > (count - 1) / 2) {
            return clocks[i].offset_ms;
        }
    }
    return 0;
}

void doctor_judge_clocks(const struct doctor_clock *clocks, int count, struct ctl_findings *out)
{
    double middle = middle_of(clocks, count);
    double widest = 0;
    bool is_well = true;
    for (int i = 0; i < count; i++) {
        double apart = clocks[i].offset_ms - middle;
        widest = fmax(widest, fabs(apart) + clocks[i].error_ms);
        if (fabs(apart) - clocks[i].error_ms > CLOCKS_APART_MS) {
            is_well = false;
            ctl_findings_add(out, CTL_WARNING, "the clock of %s is %.1f s %s the others",
                             clocks[i].id, fabs(apart) / 1000, apart > 0 ? "ahead of" : "behind");
            ctl_findings_remedy(out, "synchronize the clock (timedatectl, chrony)");
        }
    }
    if (is_well && count > 1) {
        ctl_findings_add(out, CTL_WELL, "the nodes' clocks agree within %.0f ms", ceil(widest));
    }
}
