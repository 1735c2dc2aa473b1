/* doctor_zones.c -- see doctor_zones.h. */
#include "cli/doctor/doctor_zones.h"

#include <string.h>

static bool is_voter(const struct ctl_node *node)
{
    return strcmp(node->member.role, "voter") == 0;
}

static int count_voters_in(const struct ctl_survey *survey, const char *zone)
{
    int count = 0;
    for (int i = 0; i < survey->nodes_count; i++) {
        count += is_voter(&survey->nodes[i]) &&
                 strcmp(survey->nodes[i].member.placement.zone, zone) == 0;
    }
    return count;
}

/* A voter that no node has heard from may have a zone, so it is not named. */
static void name_voters_without_zone(const struct ctl_survey *survey, struct ctl_findings *out)
{
    for (int i = 0; i < survey->nodes_count; i++) {
        const struct ctl_node *node = &survey->nodes[i];
        if (is_voter(node) && node->member.placement.zone[0] == '\0' &&
            node->member.placement.is_known) {
            ctl_findings_add(out, CTL_WARNING, "%s has no availability zone, but other voters do",
                             node->member.id);
            ctl_findings_remedy(out, "set availability-zone on every voter");
        }
    }
}

void doctor_judge_zones(const struct ctl_survey *survey, struct ctl_findings *out)
{
    const char *largest = "";
    int most = 0;
    for (int i = 0; i < survey->nodes_count; i++) {
        const char *zone = survey->nodes[i].member.placement.zone;
        int count = zone[0] == '\0' ? 0 : count_voters_in(survey, zone);
        largest = count > most ? zone : largest;
        most = count > most ? count : most;
    }
    if (most == 0 || survey->voters == 1) {
        return;
    }
    name_voters_without_zone(survey, out);
    /* Exactly half is too many as well: the other half is not a majority. */
    if (2 * most >= survey->voters) {
        ctl_findings_add(out, CTL_WARNING,
                         "zone %s holds %d of %d voters: its loss stops the cluster", largest, most,
                         survey->voters);
        ctl_findings_remedy(out, "spread the voters over three or more zones: add a node in "
                                 "another zone, then remove or demote one in this zone");
    } else if (count_voters_in(survey, "") == 0) {
        ctl_findings_add(out, CTL_WELL, "the loss of any one zone leaves a majority of the voters");
    }
}
