/* command_level.c -- see command_level.h. */
#include "replica/command_level.h"

#include <stdio.h>

#include "command/cluster_options.h"
#include "replica/member_version.h"
#include "replica/replica_internal.h"
#include "script/script.h"

/* Whether it runs or keeps scripts, for which this node may lack what they need. */
static bool is_about_scripts(const struct command *command)
{
    return command_runs_script(command) || command->id == COMMAND_SCRIPT_LOAD ||
           command->id == COMMAND_FUNCTION_LOAD || command->id == COMMAND_FUNCTION_RESTORE;
}

bool command_level_refuses(const struct replica *replica, const struct command *command,
                           char refusal[COMMAND_LEVEL_REFUSAL_BYTES])
{
    uint32_t level = command_level(command);
    if (is_about_scripts(command) && !script_engine_open(replica->scripts)) {
        (void)snprintf(refusal, COMMAND_LEVEL_REFUSAL_BYTES, "ERR " SCRIPT_NO_ADDRESSES);
        return true;
    }
    if (level <= keyspace_level(replica->keyspace)) {
        return false;
    }
    const char *awaited = member_version_awaited(replica);
    if (awaited[0] == '\0') {
        (void)snprintf(refusal, COMMAND_LEVEL_REFUSAL_BYTES,
                       "CLUSTERDOWN '%s' comes into force in a moment, on all nodes at once: try "
                       "again",
                       command->name);
    } else {
        (void)snprintf(refusal, COMMAND_LEVEL_REFUSAL_BYTES,
                       "ERR '%s' is not known to all nodes yet: %s has an earlier version of "
                       "Quorum, or is not connected. Install this one there, too",
                       command->name, awaited);
    }
    return true;
}

bool command_level_refuses_option(const struct replica *replica, struct slice name,
                                  struct slice value, char refusal[COMMAND_LEVEL_REFUSAL_BYTES])
{
    uint32_t level = cluster_options_level(name, value);
    if (level <= keyspace_level(replica->keyspace)) {
        return false;
    }
    const char *awaited = member_version_awaited(replica);
    if (awaited[0] == '\0') {
        (void)snprintf(refusal, COMMAND_LEVEL_REFUSAL_BYTES,
                       "CLUSTERDOWN '%.*s' needs feature level %u, which takes effect in a moment: "
                       "try again",
                       (int)name.size, (const char *)name.bytes, level);
    } else {
        (void)snprintf(
            refusal, COMMAND_LEVEL_REFUSAL_BYTES,
            "ERR CONFIG SET failed (possibly related to argument '%.*s') - it needs "
            "feature level %u: finish the upgrade. %s has an earlier version or is not connected",
            (int)name.size, (const char *)name.bytes, level, awaited);
    }
    return true;
}
