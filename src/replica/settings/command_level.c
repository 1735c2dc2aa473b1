/* command_level.c -- see command_level.h. */
#include "replica/settings/command_level.h"

#include <stdio.h>

#include "base/level.h"
#include "command/admin/cluster_options.h"
#include "command/command_keys.h"
#include "command/command_modules.h"
#include "command/search/ft_define.h"
#include "replica/replica_internal.h"
#include "replica/settings/settings.h"
#include "replica/shard/shard_identity.h"
#include "replica/shard/shards_internal.h"
#include "script/script.h"

/* Whether it runs or keeps scripts, for which this node may lack what they need. */
static bool is_about_scripts(const struct command *command)
{
    return command_runs_script(command) || command_has(command, TRAIT_STORES_CODE);
}

/* The first member whose greeting named a level from least to most (0: it is not connected). */
static uint64_t find_member(const struct replica *replica, uint32_t least, uint32_t most)
{
    const struct raft_configuration *configuration = replica_configuration(replica);
    for (uint32_t i = 0; i < configuration->members_count; i++) {
        uint32_t level = settings_level_of(replica, configuration->members[i].id);
        if (level >= least && level <= most) {
            return configuration->members[i].id;
        }
    }
    return RAFT_ID_NONE;
}

/* The name of a member that keeps the cluster below a level, or NULL. An absent member is blamed
 * only by a node that is up to date, because any other node may just not have seen the level yet.
 */
static const char *find_obstacle(const struct replica *replica, uint32_t level)
{
    const struct raft_status *status = &replica->status;
    bool is_up_to_date = status->leader != RAFT_ID_NONE && replica->applied_term == status->term &&
                         replica->applied_index >= replica->health.committed_index;
    uint64_t member = find_member(replica, LEVEL_FIRST, level - 1);
    if (member == RAFT_ID_NONE && is_up_to_date && replica->settings->has_history) {
        member = find_member(replica, 0, 0);
    }
    return member == RAFT_ID_NONE ? NULL : replica_node_name(replica, member);
}

bool command_level_is_expected(const struct replica *replica, uint32_t level)
{
    return level > keyspace_level(replica->keyspace) &&
           find_member(replica, LEVEL_FIRST, level - 1) == RAFT_ID_NONE;
}

uint32_t command_level_of_definitions(const struct replica *replica)
{
    return shards_state(replica)->number == SHARD_FIRST ? keyspace_level(replica->keyspace)
                                                        : definitions_level(replica);
}

uint32_t command_level_of_oldest_users(const struct replica *replica)
{
    if (keyspace_level(replica->keyspace) >= LEVEL_LASTING_DENIALS &&
        !replica->cluster_options.inherits_users) {
        return LEVEL_LASTING_DENIALS;
    }
    return settings_has_new_mark(replica) ? LEVEL_MODULE_TYPES : LEVEL_USERS;
}

static void put_not_reached(struct slice name, uint32_t level,
                            char refusal[COMMAND_LEVEL_REFUSAL_BYTES])
{
    (void)snprintf(refusal, COMMAND_LEVEL_REFUSAL_BYTES,
                   "CLUSTERDOWN '%.*s' needs feature level %u, and this node has not reached it "
                   "because it has no leader or lags; nothing was done: try again",
                   (int)name.size, (const char *)name.bytes, level);
}

static void put_old_shard(struct slice name, uint32_t level,
                          char refusal[COMMAND_LEVEL_REFUSAL_BYTES])
{
    (void)snprintf(refusal, COMMAND_LEVEL_REFUSAL_BYTES,
                   "ERR '%.*s' is not supported by all shards yet: finish the upgrade, so that "
                   "each shard has feature level %u",
                   (int)name.size, (const char *)name.bytes, level);
}

/* A command with keys may reach any shard, and clients of all shards must see the same. A shard
 * below an option's level would ignore the option. */
static bool refuses_for_shards(const struct replica *replica, struct slice name, uint32_t level,
                               char refusal[COMMAND_LEVEL_REFUSAL_BYTES])
{
    bool is_any_below = shard_identity_any_below_level_5(replica);
    for (uint64_t left = replica->shards->heard; left != 0 && level > LEVEL_MODULE_TYPES;
         left &= left - 1) {
        const uint32_t i = (uint32_t)__builtin_ctzll(left);
        const struct shard_status *status = shards_status(replica, i);
        is_any_below |=
            i != shards_state(replica)->number && status != NULL && status->level < level;
    }
    if (is_any_below) {
        put_old_shard(name, level, refusal);
    }
    return is_any_below;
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
        return (command_module(command) != NULL ||
                (level >= LEVEL_SMALL_COMMANDS && command_has_keys(command))) &&
               refuses_for_shards(replica, slice_of_string(command->name), level, refusal);
    }
    const char *awaited = find_obstacle(replica, level);
    if (awaited == NULL) {
        put_not_reached(slice_of_string(command->name), level, refusal);
    } else {
        (void)snprintf(refusal, COMMAND_LEVEL_REFUSAL_BYTES,
                       "ERR '%s' is not supported by all nodes yet: %s runs an earlier version of "
                       "Quorum or is not connected. Upgrade or start that node, or raise its "
                       "max-feature-level",
                       command->name, awaited);
    }
    return true;
}

static bool contains(struct slice text, const char *part)
{
    return text.size > 0 && memmem(text.bytes, text.size, part, strlen(part)) != NULL;
}

/* An older shard would list such a library without its functions. */
static bool is_valkey_library(const struct command *command, struct slice code)
{
    return command_has(command, TRAIT_STORES_CODE) && contains(code, "server.register_function") &&
           !contains(code, "local server");
}

bool command_level_refuses_definition(const struct replica *replica, const struct command *command,
                                      const struct slice *arguments, uint32_t count,
                                      char refusal[COMMAND_LEVEL_REFUSAL_BYTES])
{
    const struct ft_feature feature =
        is_valkey_library(command, arguments[count - 1])
            ? (struct ft_feature){"server.register_function", LEVEL_VALKEY_SCRIPTS}
            : ft_find_feature(command, arguments, count);
    if (feature.name == NULL) {
        return false;
    }
    if (keyspace_level(replica->keyspace) < feature.level &&
        (shards_state(replica)->number != SHARD_FIRST ||
         (feature.level >= LEVEL_LATER_SEARCH && find_obstacle(replica, feature.level) != NULL))) {
        put_old_shard(slice_of_string(feature.name), feature.level, refusal);
        return true;
    }
    return refuses_for_shards(replica, slice_of_string(feature.name), feature.level, refusal);
}

bool command_level_refuses_option(const struct replica *replica, struct slice name,
                                  struct slice value, char refusal[COMMAND_LEVEL_REFUSAL_BYTES])
{
    uint32_t level = cluster_options_level(name, value);
    if (level <= keyspace_level(replica->keyspace)) {
        return level >= LEVEL_MODULE_TYPES && refuses_for_shards(replica, name, level, refusal);
    }
    const char *awaited = find_obstacle(replica, level);
    if (awaited == NULL) {
        put_not_reached(name, level, refusal);
    } else {
        (void)snprintf(
            refusal, COMMAND_LEVEL_REFUSAL_BYTES,
            "ERR CONFIG SET failed (possibly related to argument '%.*s') - it needs "
            "feature level %u: finish the upgrade. %s has an earlier version or is not connected, "
            "or its max-feature-level is lower",
            (int)name.size, (const char *)name.bytes, level, awaited);
    }
    return true;
}
