/* doctor_upgrade.c -- see doctor_upgrade.h. */
#include "cli/doctor/doctor_upgrade.h"

#include <string.h>

#include "base/level.h"
#include "command/acl/acl_lost_rules.h"
#include "command/command_docs.h"
#include "command/command_modules.h"

enum { ANSWER_SECONDS = 5, POLICY_BYTES = 32 };

static bool has_cap(const struct ctl_survey *survey, uint64_t level)
{
    for (int i = 0; i < survey->nodes_count; i++) {
        const struct ctl_node *node = &survey->nodes[i];
        if (node->is_reachable && ctl_info_number(node->info, "raft_level_max", 0) == level) {
            return true;
        }
    }
    return false;
}

static void judge_eviction(const struct ctl_survey *survey, struct ctl_findings *out)
{
    const struct ctl_node *node = &survey->nodes[survey->leader];
    char policy[POLICY_BYTES];
    const uint64_t evicts = ctl_info_number(node->info, "memory_safe_limit_evicts", UINT64_MAX);
    if (evicts == UINT64_MAX || ctl_info_number(node->info, "maxmemory", 0) != 0 ||
        !ctl_info_value(node->info, "maxmemory_policy", policy, sizeof(policy))) {
        return;
    }
    if (evicts) {
        ctl_findings_add(out, CTL_HINT,
                         "keys are evicted (%s) at the safe memory limit although maxmemory is 0, "
                         "because evict-at-safe-limit is yes. An upgrade turns it on for a cluster "
                         "that ran so with version 0.4.0",
                         policy);
        ctl_findings_remedy(out, "to refuse writes instead, run CONFIG SET evict-at-safe-limit no");
    } else if (strcmp(policy, "noeviction") != 0 && node->level < LEVEL_MEMORY_ROOM &&
               has_cap(survey, LEVEL_MEMORY_ROOM)) {
        ctl_findings_add(out, CTL_WARNING,
                         "the feature level stays below 5, because level 5 would begin to evict "
                         "keys (%s) although maxmemory is 0",
                         policy);
        ctl_findings_remedy(out, "remove max-feature-level, or put evict-at-safe-limit yes or no "
                                 "into the configuration of every node");
    } else if (strcmp(policy, "noeviction") != 0) {
        ctl_findings_add(out, CTL_HINT,
                         "maxmemory-policy %s evicts nothing, because maxmemory is 0", policy);
        ctl_findings_remedy(out, "for a cache, set maxmemory, or set evict-at-safe-limit to yes");
    }
}

/* A rule that names a command is seldom followed by a denial of that command. */
static bool has_only_named_gains(const struct acl_user *user, const char *category)
{
    for (uint32_t i = 0; i < user->selectors_count * COMMAND_ID_COUNT; i++) {
        const struct acl_commands *commands = &user->selectors[i / COMMAND_ID_COUNT].commands;
        const struct command *command = command_by_id(i % COMMAND_ID_COUNT);
        if (command_module(command) != NULL && command->level < LEVEL_TIME_SERIES &&
            command_is_in_category(command, category) &&
            acl_commands_allow(commands, command->id, NULL) &&
            !acl_commands_allow_by_name(commands, command->id)) {
            return false;
        }
    }
    return true;
}

static void judge_user(const struct acl_user *user, uint32_t level, struct ctl_findings *out)
{
    const char *lost = NULL;
    if (level < LEVEL_MODULE_TYPES) {
        lost = acl_may_have_lost(user, "@write", level)       ? "@write"
               : acl_may_have_lost(user, "@dangerous", level) ? "@dangerous"
                                                              : NULL;
    }
    if (lost != NULL) {
        ctl_findings_add(out, has_only_named_gains(user, lost + 1) ? CTL_HINT : CTL_WARNING,
                         "the user '%.*s' may have lost the rule -%s, which feature levels below 5 "
                         "did not store: it can run such commands of JSON, search or the sketches",
                         (int)user->name.size, (const char *)user->name.bytes, lost);
    } else if (acl_may_have_lost(user, "@write", LEVEL_MODULE_TYPES)) {
        lost = "@write";
        ctl_findings_add(
            out, CTL_HINT,
            "the user '%.*s' may have lost the rule -@write, which feature levels below "
            "6 did not store. The rise to level 7 denies such a user the writes of @timeseries, "
            "but it will gain those of @array if a later version adds them",
            (int)user->name.size, (const char *)user->name.bytes);
    } else {
        return;
    }
    ctl_findings_remedy(
        out,
        "set its rules again with ACL SETUSER or ACL LOAD. If it may run these "
        "commands, put -%s before the rule that allows them, as in +ping -%s +@json, once "
        "the cluster has level 6",
        lost, lost);
}

static void judge_users(const struct ctl_node *node, uint32_t level, struct ctl_findings *out)
{
    static const char *words[] = {"ACL", "LIST"};
    char error[CTL_ERROR_BYTES];
    redisContext *context = ctl_connect(&node->at, error, sizeof(error));
    redisReply *reply = context == NULL ? NULL : ctl_call(context, ANSWER_SECONDS, 2, words, error);
    redisFree(context);
    if (reply == NULL) {
        ctl_findings_add(out, CTL_HINT, "cannot check the users' rules: %s", error);
        return;
    }
    struct buf reason = {0};
    for (size_t i = 0; i < reply->elements; i++) {
        struct slice rules = slice_of(reply->element[i]->str, reply->element[i]->len);
        (void)slice_take_word(&rules); /* "user" */
        struct acl_user *user = acl_user_create(slice_take_word(&rules));
        if (acl_user_apply_line(user, rules, &reason)) {
            judge_user(user, level, out);
        }
        acl_user_destroy(user);
    }
    buf_deinit(&reason);
    freeReplyObject(reply);
}

void doctor_judge_upgrade(const struct ctl_survey *survey, struct ctl_findings *out)
{
    const struct ctl_node *node = survey->leader < 0 ? NULL : &survey->nodes[survey->leader];
    if (node == NULL || !node->is_reachable ||
        ctl_info_number(node->info, "shard_number", 0) != 0) {
        return;
    }
    judge_eviction(survey, out);
    const uint64_t level = ctl_info_number(node->info, "raft_users_level", LEVEL_USERS);
    if (node->level >= LEVEL_ACL_NAMES && level < LEVEL_LASTING_DENIALS) {
        judge_users(node, (uint32_t)level, out);
    }
}
