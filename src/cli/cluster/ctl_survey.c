/* ctl_survey.c -- asks one node for the members, and then each member about itself. */
#include "cli/cluster/ctl_survey.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/mem.h"

enum {
    ANSWER_SECONDS = 2,
    ARGUMENTS_COUNT = 9, /* of the INFO that is asked for */
    /* Longer than a follower names a leader that is gone. */
    FORGET_LEADER_US = 1000000,
};

static void copy_text(char *out, size_t out_bytes, const char *text)
{
    (void)snprintf(out, out_bytes, "%s", text);
}

/* The member list also covers a hung disk and older versions, but it can be out of date. */
static bool is_behind(const char *info, const struct ctl_node *node)
{
    char ready[8];
    char behind[8];
    (void)ctl_info_value(info, "raft_is_ready", ready, sizeof(ready));
    (void)ctl_info_value(info, "raft_is_behind", behind, sizeof(behind));
    return node->leader[0] != '\0' && strcmp(ready, "no") == 0 &&
           (strcmp(behind, "yes") == 0 || node->member.is_behind);
}

void ctl_survey_read_node(const char *info, struct ctl_node *node)
{
    bool is_voter = node->member.role[0] == '\0' || strcmp(node->member.role, "voter") == 0;
    node->is_reachable = true;
    (void)ctl_info_value(info, "raft_role", node->role, sizeof(node->role));
    if (!is_voter && strcmp(node->role, "follower") == 0) {
        copy_text(node->role, sizeof(node->role), node->member.role);
    }
    (void)ctl_info_value(info, "raft_leader_id", node->leader, sizeof(node->leader));
    (void)ctl_info_value(info, "quorum_version", node->version, sizeof(node->version));
    (void)ctl_info_value(info, "quorum_commit", node->commit, sizeof(node->commit));
    node->level = ctl_info_number(info, "raft_level", CTL_UNKNOWN);
    (void)ctl_info_value(info, "raft_level_waits_for", node->level_waits_for,
                         sizeof(node->level_waits_for));
    struct placement *placement = &node->member.placement;
    placement->is_known = true;
    placement->priority =
        (uint32_t)ctl_info_number(info, "raft_leader_priority", PLACEMENT_PRIORITY_DEFAULT);
    (void)ctl_info_value(info, "availability_zone", placement->zone, sizeof(placement->zone));
    node->is_behind = is_behind(info, node);
    node->is_disk_low = ctl_info_disk_is_low(info);
    node->term = ctl_info_number(info, "raft_term", CTL_UNKNOWN);
    node->last_index = ctl_info_number(info, "raft_last_index", CTL_UNKNOWN);
    node->commit_index = ctl_info_number(info, "raft_commit_index", CTL_UNKNOWN);
    node->applied_index = ctl_info_number(info, "raft_applied_index", CTL_UNKNOWN);
    node->snapshot_index = ctl_info_number(info, "snapshot_index", CTL_UNKNOWN);
    for (int i = 0; i < CTL_DIFFERENCES_MAX; i++) {
        char key[32];
        (void)snprintf(key, sizeof(key), "raft_difference%d", i);
        node->differences_count =
            ctl_info_value(info, key, node->differences[i], CTL_DIFFERENCE_BYTES)
                ? i + 1
                : node->differences_count;
    }
}

static bool leads(const struct ctl_node *node)
{
    return node->is_reachable && strcmp(node->role, "leader") == 0;
}

static bool is_following_voter(const struct ctl_survey *survey, const struct ctl_node *node)
{
    const struct ctl_node *leader = &survey->nodes[survey->leader];
    bool is_following = node->is_reachable &&
                        (!leader->is_reachable || node->term == leader->term) &&
                        strcmp(node->leader, leader->member.id) == 0;
    bool is_heard =
        !node->is_reachable && (node == leader || strcmp(node->member.reachable, "1") == 0);
    return strcmp(node->member.role, "voter") == 0 && (is_following || is_heard);
}

void ctl_survey_judge(struct ctl_survey *survey)
{
    survey->leader = -1;
    survey->voters = 0;
    survey->followers_of_it = 0;
    for (int i = 0; i < survey->nodes_count; i++) {
        const struct ctl_node *node = &survey->nodes[i];
        survey->voters += strcmp(node->member.role, "voter") == 0;
        if (leads(node) &&
            (survey->leader < 0 || node->term > survey->nodes[survey->leader].term)) {
            survey->leader = i;
        }
    }
    for (int i = 0; i < survey->nodes_count && survey->leader >= 0; i++) {
        survey->followers_of_it += is_following_voter(survey, &survey->nodes[i]);
    }
}

int ctl_survey_voters_behind(const struct ctl_survey *survey)
{
    int count = 0;
    for (int i = 0; i < survey->nodes_count && survey->leader >= 0; i++) {
        const struct ctl_node *node = &survey->nodes[i];
        count += is_following_voter(survey, node) &&
                 (node->is_reachable ? node->is_behind : node->member.is_behind);
    }
    return count;
}

int ctl_survey_spare_voters(const struct ctl_survey *survey)
{
    return survey->followers_of_it - ctl_survey_voters_behind(survey) - (survey->voters / 2 + 1);
}

bool ctl_survey_is_member(const struct ctl_survey *survey, const char *info, struct ctl_node *node)
{
    char id[LIMIT_NODE_NAME_BYTES];
    char cluster_id[sizeof(survey->cluster_id)];
    (void)ctl_info_value(info, "raft_node_id", id, sizeof(id));
    (void)ctl_info_value(info, "raft_cluster_id", cluster_id, sizeof(cluster_id));
    bool is_named = strspn(cluster_id, "0") != strlen(cluster_id) &&
                    strspn(survey->cluster_id, "0") != strlen(survey->cluster_id);
    if (strcmp(id, node->member.id) != 0) {
        (void)snprintf(node->error, sizeof(node->error),
                       "a different node responds at this address: %s",
                       id[0] == '\0' ? "not a Quorum node" : id);
        return false;
    }
    if (is_named && strcmp(cluster_id, survey->cluster_id) != 0) {
        (void)snprintf(node->error, sizeof(node->error), CTL_SURVEY_OTHER_CLUSTER ": %s",
                       cluster_id);
        return false;
    }
    return true;
}

void ctl_survey_hear_leader(struct ctl_survey *survey, const char *info)
{
    struct ctl_member members[LIMIT_MEMBERS];
    int count = ctl_info_members(info, members);
    for (int i = 0; i < count; i++) {
        for (int j = 0; j < survey->nodes_count; j++) {
            struct ctl_node *node = &survey->nodes[j];
            if (node->is_reachable || strcmp(node->member.id, members[i].id) != 0 ||
                members[i].reachable[0] == '\0') {
                continue;
            }
            (void)snprintf(node->member.reachable, sizeof(node->member.reachable), "%s",
                           members[i].reachable);
            bool is_heard = members[i].reachable[0] == '1';
            (void)snprintf(node->told, sizeof(node->told),
                           is_heard
                               ? "the leader can reach it, and its log matches up to %llu"
                               : "the leader cannot reach it either; its log matched up to %llu",
                           (unsigned long long)members[i].match);
        }
    }
}

bool ctl_survey_is_well(const struct ctl_survey *survey)
{
    return survey->leader >= 0 &&
           (survey->is_leader_told || 2 * survey->followers_of_it > survey->voters);
}

bool ctl_survey_has_placement(const struct ctl_survey *survey)
{
    for (int i = 0; i < survey->nodes_count; i++) {
        const struct placement *placement = &survey->nodes[i].member.placement;
        if (placement->zone[0] != '\0' ||
            placement_priority(placement) != PLACEMENT_PRIORITY_DEFAULT) {
            return true;
        }
    }
    return false;
}

bool ctl_survey_is_cluster_enabled(const struct ctl_node *node)
{
    char mode[16];
    (void)ctl_info_value(node->info, "redis_mode", mode, sizeof(mode));
    /* redis_mode depends on the port, but older versions report nothing else. */
    return ctl_info_number(node->info, "cluster_mode_option", strcmp(mode, "cluster") == 0) != 0;
}

uint64_t ctl_survey_lag(const struct ctl_survey *survey, const struct ctl_node *node)
{
    uint64_t committed = 0;
    for (int i = 0; i < survey->nodes_count; i++) {
        const struct ctl_node *other = &survey->nodes[i];
        if (other->is_reachable && other->commit_index != CTL_UNKNOWN &&
            other->commit_index > committed) {
            committed = other->commit_index;
        }
    }
    if (!node->is_reachable || node->applied_index == CTL_UNKNOWN) {
        return CTL_UNKNOWN;
    }
    return committed > node->applied_index ? committed - node->applied_index : 0;
}

uint64_t ctl_survey_level(const struct ctl_survey *survey, const char **waits_for)
{
    const struct ctl_node *teller = survey->leader < 0 ? NULL : &survey->nodes[survey->leader];
    if (teller == NULL || !teller->is_reachable || teller->level == CTL_UNKNOWN) {
        teller = NULL;
        for (int i = 0; i < survey->nodes_count; i++) {
            const struct ctl_node *node = &survey->nodes[i];
            bool is_telling = node->is_reachable && node->level != CTL_UNKNOWN;
            teller = is_telling && (teller == NULL || node->level > teller->level) ? node : teller;
        }
    }
    *waits_for = teller == NULL ? "" : teller->level_waits_for;
    return teller == NULL ? CTL_UNKNOWN : teller->level;
}

/* Asks one node about itself; NULL when that fails, with the cause in error. */
static redisReply *ask(const struct ctl_target *target, char *error)
{
    static const char *arguments[] = {"INFO",  "server",       "clients", "memory", "persistence",
                                      "stats", "commandstats", "raft",    "cluster"};
    redisContext *context = ctl_connect(target, error, CTL_ERROR_BYTES);
    if (context == NULL) {
        return NULL;
    }
    redisReply *info = ctl_call(context, ANSWER_SECONDS, ARGUMENTS_COUNT, arguments, error);
    redisFree(context);
    if (info != NULL && info->type != REDIS_REPLY_STRING) {
        copy_text(error, CTL_ERROR_BYTES, "unexpected reply to INFO; this is not a Quorum node");
        freeReplyObject(info);
        info = NULL;
    }
    return info;
}

/* Takes what the node has just said of itself. */
static void hear_node(const char *info, const struct ctl_target *at, struct ctl_node *node)
{
    node->at = *at;
    mem_free(node->info);
    node->info = mem_copy_string(info);
    ctl_survey_read_node(info, node);
}

/* Asks whoever is at the target about the member; what was wrong is kept of the first address. */
static bool ask_at(const struct ctl_target *target, struct ctl_survey *survey,
                   struct ctl_node *node)
{
    char former[CTL_ERROR_BYTES];
    copy_text(former, sizeof(former), node->error);
    redisReply *info = ask(target, node->error);
    bool is_it = info != NULL && ctl_survey_is_member(survey, info->str, node);
    if (is_it) {
        hear_node(info->str, target, node);
        if (strcmp(node->role, "leader") == 0) {
            ctl_survey_hear_leader(survey, info->str);
        }
    } else if (former[0] != '\0') {
        copy_text(node->error, sizeof(node->error), former);
    }
    freeReplyObject(info);
    return is_it;
}

/* With TLS clients have a port of their own, unless the address itself names it. */
static bool ask_by_doors(struct ctl_target *target, struct ctl_survey *survey,
                         struct ctl_node *node)
{
    const int announced = target->port;
    const int tls_port = (int)node->member.tls_port;
    if (target->tls != NULL && tls_port != 0 && tls_port != announced) {
        target->port = tls_port;
        if (ask_at(target, survey, node)) {
            return true;
        }
    }
    target->port = announced;
    return ask_at(target, survey, node);
}

/* Where clients find it, or else at the host where its peers do. */
static bool ask_member(struct ctl_survey *survey, struct ctl_node *node,
                       const struct ctl_target *asked)
{
    struct ctl_target target = {
        .password = asked->password, .tls = asked->tls, .user = asked->user};
    struct ctl_target peer = target;
    node->error[0] = '\0';
    if (!ctl_target_set_address(&target, node->member.redis)) {
        copy_text(node->error, sizeof(node->error), CTL_SURVEY_NO_ADDRESS);
        return false;
    }
    if (ask_by_doors(&target, survey, node)) {
        return true;
    }
    bool has_other =
        ctl_target_set_address(&peer, node->member.raft) && strcmp(peer.host, target.host) != 0;
    peer.port = target.port;
    return has_other && ask_by_doors(&peer, survey, node);
}

/* The leader as those name it who answer; -1: there is none. */
static int find_told_leader(const struct ctl_survey *survey, int *teller)
{
    int found = -1;
    for (int i = 0; i < survey->nodes_count; i++) {
        const struct ctl_node *node = &survey->nodes[i];
        for (int j = 0; j < survey->nodes_count && node->is_reachable; j++) {
            bool is_named = !survey->nodes[j].is_reachable && node->leader[0] != '\0' &&
                            strcmp(node->leader, survey->nodes[j].member.id) == 0;
            if (is_named && (found < 0 || node->term > survey->nodes[*teller].term)) {
                found = j;
                *teller = i;
            }
        }
    }
    return found;
}

/* Counts those who follow the leader that does not answer. */
static void count_told_leader(struct ctl_survey *survey, int leader, const char *teller)
{
    struct ctl_node *node = &survey->nodes[leader];
    copy_text(node->role, sizeof(node->role), "leader");
    (void)snprintf(node->told, sizeof(node->told), "%s can reach it and reports it as the leader",
                   teller);
    survey->leader = leader;
    survey->is_leader_told = true;
    for (int i = 0; i < survey->nodes_count; i++) {
        const struct ctl_node *other = &survey->nodes[i];
        bool is_following =
            other->is_reachable && strcmp(other->leader, survey->nodes[leader].member.id) == 0;
        survey->followers_of_it +=
            strcmp(other->member.role, "voter") == 0 && (i == leader || is_following);
    }
}

/* No leader answers. One that is gone is named for a moment yet: so the node that names it is asked
 * once more a moment later. */
static void look_for_told_leader(struct ctl_survey *survey, const struct ctl_target *asked)
{
    int at = 0;
    int leader = find_told_leader(survey, &at);
    if (leader < 0) {
        return;
    }
    struct ctl_node *teller = &survey->nodes[at];
    (void)usleep(FORGET_LEADER_US);
    bool is_there =
        teller->is_asked ? ask_at(asked, survey, teller) : ask_member(survey, teller, asked);
    if (is_there && strcmp(teller->leader, survey->nodes[leader].member.id) == 0) {
        char name[LIMIT_NODE_NAME_BYTES];
        copy_text(name, sizeof(name), teller->member.id);
        count_told_leader(survey, leader, name);
    }
}

/* Reads the members, and adds the node that was asked if it is none of them. */
static void read_members(const char *info, const struct ctl_target *asked, struct ctl_survey *out)
{
    struct ctl_member members[LIMIT_MEMBERS];
    char self[LIMIT_NODE_NAME_BYTES];
    (void)ctl_info_value(info, "raft_cluster_id", out->cluster_id, sizeof(out->cluster_id));
    (void)ctl_info_value(info, "raft_node_id", self, sizeof(self));
    out->nodes_count = ctl_info_members(info, members);
    bool is_member = false;
    for (int i = 0; i < out->nodes_count; i++) {
        out->nodes[i] = (struct ctl_node){.member = members[i]};
        if (strcmp(members[i].id, self) == 0) {
            is_member = true;
            out->nodes[i].is_asked = true;
            hear_node(info, asked, &out->nodes[i]);
        }
    }
    if (!is_member) {
        struct ctl_node *node = &out->nodes[out->nodes_count++];
        *node = (struct ctl_node){.member = {.role = "none"}};
        copy_text(node->member.id, sizeof(node->member.id), self);
        (void)snprintf(node->member.redis, sizeof(node->member.redis), "%.255s:%d", asked->host,
                       asked->port);
        hear_node(info, asked, node);
    }
}

/* Nothing is known yet about what listens at this address. */
static redisReply *ask_first(const struct ctl_target *target, char *error)
{
    redisReply *info = ask(target, error);
    if (info != NULL && strstr(info->str, "redis_version:") != NULL &&
        strstr(info->str, "raft_") == NULL) {
        copy_text(
            error, CTL_ERROR_BYTES,
            "this is a Redis server, and not a Quorum node; quorumctl import copies its data");
        freeReplyObject(info);
        return NULL;
    }
    if (info == NULL) {
        ctl_explain_first_failure(target, error);
    }
    return info;
}

int ctl_survey_take_once(const struct ctl_target *targets, int targets_count,
                         struct ctl_survey *out, char (*errors)[CTL_ERROR_BYTES])
{
    *out = (struct ctl_survey){.leader = -1};
    redisReply *info = NULL;
    int at = 0;
    for (; at < targets_count && info == NULL; at++) {
        info = ask_first(&targets[at], errors[at]);
    }
    if (info == NULL) {
        return -1;
    }
    const struct ctl_target *asked = &targets[--at];
    read_members(info->str, asked, out);
    for (int i = 0; i < out->nodes_count; i++) {
        if (!out->nodes[i].is_reachable) {
            (void)ask_member(out, &out->nodes[i], asked);
        }
    }
    ctl_survey_hear_leader(out, info->str); /* if it leads itself */
    freeReplyObject(info);
    ctl_survey_judge(out);
    if (out->leader < 0) {
        look_for_told_leader(out, asked);
    }
    return at;
}

/* A planned transfer leaves no leader for a few milliseconds, in which clients only wait. */
int ctl_survey_take_quietly(const struct ctl_target *targets, int targets_count,
                            struct ctl_survey *out, char (*errors)[CTL_ERROR_BYTES])
{
    enum { TRANSFER_US = 200000 };
    const int answered = ctl_survey_take_once(targets, targets_count, out, errors);
    bool may_transfer = out->nodes_count > 1 && !ctl_survey_is_well(out);
    for (int i = 0; i < out->nodes_count; i++) {
        may_transfer &= out->nodes[i].is_reachable && out->nodes[i].term > 0 &&
                        out->nodes[i].term != CTL_UNKNOWN;
    }
    if (!may_transfer) {
        return answered;
    }
    ctl_survey_release(out);
    (void)usleep(TRANSFER_US);
    return ctl_survey_take_once(targets, targets_count, out, errors);
}

int ctl_survey_take(const struct ctl_target *targets, int targets_count, struct ctl_survey *out)
{
    char errors[CTL_SURVEY_TARGETS_MAX][CTL_ERROR_BYTES];
    int answered = ctl_survey_take_quietly(targets, targets_count, out, errors);
    for (int i = 0; i < (answered < 0 ? targets_count : answered); i++) {
        (void)ctl_complain(&targets[i], errors[i]);
    }
    return answered;
}

bool ctl_survey_take_shard(const struct ctl_shards *shards, const struct ctl_shard *shard,
                           struct ctl_survey *out, char *error)
{
    struct ctl_target at;
    char cause[1][CTL_ERROR_BYTES];
    *out = (struct ctl_survey){.leader = -1};
    redisContext *context = ctl_shards_connect(shards, shard, &at, error);
    if (context == NULL) {
        return false;
    }
    redisFree(context);
    if (ctl_survey_take_quietly(&at, 1, out, cause) < 0) {
        (void)snprintf(error, CTL_ERROR_BYTES, "shard %u does not answer INFO (%.200s)",
                       shard->number, cause[0]);
        return false;
    }
    return true;
}

bool ctl_survey_find_leader(const struct ctl_target *asked, struct ctl_target *out)
{
    char error[CTL_ERROR_BYTES];
    char leader[LIMIT_NODE_NAME_BYTES];
    redisReply *info = ask(asked, error);
    if (info == NULL) {
        return false;
    }
    struct ctl_survey survey = {.leader = -1};
    read_members(info->str, asked, &survey);
    (void)ctl_info_value(info->str, "raft_leader_id", leader, sizeof(leader));
    freeReplyObject(info);
    bool is_found = false;
    for (int i = 0; i < survey.nodes_count; i++) {
        struct ctl_node *node = &survey.nodes[i];
        if (!node->is_reachable && strcmp(node->member.id, leader) == 0 &&
            ask_member(&survey, node, asked)) {
            *out = node->at;
            is_found = true;
        }
    }
    ctl_survey_release(&survey);
    return is_found;
}

void ctl_survey_release(struct ctl_survey *survey)
{
    for (int i = 0; i < survey->nodes_count; i++) {
        mem_free(survey->nodes[i].info);
        survey->nodes[i].info = NULL;
    }
}
