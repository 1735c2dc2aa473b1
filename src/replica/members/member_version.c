/* member_version.c -- see member_version.h. */
#include "replica/members/member_version.h"

#include "replica/replica_internal.h"
#include "replica/settings/settings.h"

const char *member_version_text(const struct replica *replica, uint64_t member)
{
    const struct peer_node_info *info = replica_peer_info(replica, member);
    return info == NULL ? "" : info->version;
}

uint32_t member_version_level(const struct replica *replica, uint64_t member)
{
    return settings_level_of(replica, member);
}

const char *member_version_awaited(const struct replica *replica)
{
    uint32_t level = 0;
    uint64_t behind = settings_find_behind(replica, &level);
    return behind == RAFT_ID_NONE ? "" : replica_node_name(replica, behind);
}

void member_version_set_level_max(struct replica *replica, uint32_t level_max)
{
    replica->settings->level_max = level_max;
}

uint32_t member_version_level_max(const struct replica *replica)
{
    return replica->settings->level_max;
}
