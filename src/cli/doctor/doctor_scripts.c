/* doctor_scripts.c -- see doctor_scripts.h. */
#include "cli/doctor/doctor_scripts.h"

#include <stdio.h>
#include <string.h>

enum { OS_BYTES = 256 };

/* The last word of INFO's "os"; "" if the node did not answer. */
static void read_architecture(const struct ctl_node *node, char out[OS_BYTES])
{
    char os[OS_BYTES] = "";
    if (node->is_reachable) {
        (void)ctl_info_value(node->info, "os", os, sizeof(os));
    }
    const char *blank = strrchr(os, ' ');
    (void)snprintf(out, OS_BYTES, "%s", blank == NULL ? "" : blank + 1);
}

void doctor_judge_scripts(const struct ctl_survey *survey, struct ctl_findings *out)
{
    char first[OS_BYTES] = "";
    const char *first_id = "";
    for (int i = 0; i < survey->nodes_count; i++) {
        char other[OS_BYTES];
        read_architecture(&survey->nodes[i], other);
        if (first[0] == '\0') {
            memcpy(first, other, sizeof(first));
            first_id = survey->nodes[i].member.id;
        } else if (other[0] != '\0' && strcmp(first, other) != 0) {
            ctl_findings_add(out, CTL_WARNING,
                             "the cluster mixes architectures, %s on %s and %s on %s: Lua's %% "
                             "rounds differently on them, so a script can make the nodes diverge",
                             first_id, first, survey->nodes[i].member.id, other);
            ctl_findings_remedy(out, "use one architecture, or use math.fmod in scripts for "
                                     "fractions and for numbers above 2^53");
            return;
        }
    }
}
