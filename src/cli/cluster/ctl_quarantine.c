/* ctl_quarantine.c -- see ctl_quarantine.h. */
#include "cli/cluster/ctl_quarantine.h"

#include "health/info_text.h"

uint64_t ctl_quarantine_index(const struct ctl_node *node)
{
    return node->info == NULL ? 0 : ctl_info_number(node->info, "raft_quarantined_index", 0);
}

bool ctl_quarantine_lacks_state(const struct ctl_node *node)
{
    return node->info != NULL && info_text_is(node->info, "raft_has_state", "no");
}
