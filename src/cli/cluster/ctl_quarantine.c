/* ctl_quarantine.c -- see ctl_quarantine.h. */
#include "cli/cluster/ctl_quarantine.h"

#include <inttypes.h>
#include <string.h>

enum { NAME_BYTES = 64 };

uint64_t ctl_quarantine_index(const struct ctl_node *node)
{
    return node->info == NULL ? 0 : ctl_info_number(node->info, "raft_quarantined_index", 0);
}

/* Whether the node stopped while it had keys locked for a transaction that another shard decides.
 */
static bool is_participant(const struct ctl_node *node)
{
    uint64_t own = ctl_info_number(node->info, "shard_number", 0);
    return ctl_info_number(node->info, "shard_oldest_lock_waits_for", own) != own;
}

bool ctl_quarantine_judge(const struct ctl_node *node, struct ctl_findings *out)
{
    uint64_t index = ctl_quarantine_index(node);
    if (index == 0) {
        return false;
    }
    char command[NAME_BYTES];
    char user[NAME_BYTES];
    (void)ctl_info_value(node->info, "raft_quarantined_command", command, sizeof(command));
    (void)ctl_info_value(node->info, "raft_quarantined_user", user, sizeof(user));
    ctl_findings_add(
        out, CTL_PROBLEM,
        "%s is quarantined: it crashed twice in the command '%s' of user '%s' in entry %" PRIu64,
        node->member.id, command, user, index);
    if (is_participant(node)) {
        ctl_findings_remedy(out,
                            "the command may be part of a committed transaction across shards. "
                            "QUORUM RETRY %" PRIu64 " on that node runs it again, and keeps such a "
                            "transaction whole. If it is not part of one, quorumctl skip %" PRIu64
                            " makes it fail on every node",
                            index, index);
        return true;
    }
    ctl_findings_remedy(out,
                        "run quorumctl skip %" PRIu64
                        " to make the command fail on every node, or QUORUM RETRY %" PRIu64
                        " on that node to run it again",
                        index, index);
    return true;
}

bool ctl_quarantine_lacks_state(const struct ctl_node *node)
{
    char value[8];
    return node->info != NULL &&
           ctl_info_value(node->info, "raft_has_state", value, sizeof(value)) &&
           strcmp(value, "no") == 0;
}

/* False if no voter responds. */
static bool all_responding_voters(const struct ctl_survey *survey,
                                  bool (*matches)(const struct ctl_node *))
{
    bool has_voter = false;
    for (int i = 0; i < survey->nodes_count; i++) {
        const struct ctl_node *node = &survey->nodes[i];
        if (node->is_reachable && strcmp(node->member.role, "voter") == 0) {
            if (!matches(node)) {
                return false;
            }
            has_voter = true;
        }
    }
    return has_voter;
}

static bool cannot_apply(const struct ctl_node *node)
{
    return ctl_quarantine_index(node) != 0 || ctl_quarantine_lacks_state(node);
}

bool ctl_quarantine_is_state_lost(const struct ctl_survey *survey)
{
    return all_responding_voters(survey, ctl_quarantine_lacks_state);
}

bool ctl_quarantine_stops_service(const struct ctl_survey *survey)
{
    return all_responding_voters(survey, cannot_apply);
}

void ctl_quarantine_judge_state(const struct ctl_survey *survey, struct ctl_findings *out)
{
    if (ctl_quarantine_is_state_lost(survey)) {
        ctl_findings_add(out, CTL_PROBLEM,
                         "no responding voter has usable data: reads and writes are refused");
        ctl_findings_remedy(out, "start the voters that are down; if their data is permanently "
                                 "lost, stop all nodes and run quorumctl recover on one");
    } else if (ctl_quarantine_stops_service(survey)) {
        ctl_findings_add(out, CTL_PROBLEM,
                         "no responding voter can apply the log: reads and writes are refused "
                         "until the quarantine ends");
    }
}

void ctl_quarantine_write(const struct ctl_survey *survey, struct buf *out)
{
    struct ctl_findings findings = {0};
    ctl_quarantine_judge_state(survey, &findings);
    for (int i = 0; i < survey->nodes_count; i++) {
        (void)ctl_quarantine_judge(&survey->nodes[i], &findings);
    }
    ctl_findings_write(&findings, out);
    ctl_findings_clear(&findings);
}
