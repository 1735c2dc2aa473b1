/* faults_members.c -- members that come and go under load, as an operator would have it.
 *
 * A change is asked for at any member, again and again until it is done. The next fault waits until
 * who came votes, and who went says so and is stopped; it comes back with an empty disk or with
 * what it had.
 */
#include <stdio.h>
#include <string.h>

#include "chaos/faults_internal.h"
#include "integration/membership.h"
#include "lib/check.h"
#include "lib/files.h"
#include "lib/redis_client.h"

enum { MEMBERS_MIN = 3, POLL_MS = 20 };

/* ---- Changes ---- */

/* Whether a refusal passes by itself: nobody leads, another change is under way, or a member that
 * was in trouble has not been heard from yet. */
static bool is_passing(const char *error)
{
    static const char *const passing[] = {"CLUSTERDOWN ", "UNKNOWN ", "CHANGING ", "NOQUORUM "};
    for (size_t i = 0; i < sizeof(passing) / sizeof(passing[0]); i++) {
        if (strncmp(error, passing[i], strlen(passing[i])) == 0) {
            return true;
        }
    }
    return false;
}

/* True when the change is done. One that was asked for before may have been done unheard: then a
 * removed member is unknown, and one that was added is added once more, which changes nothing. */
static bool try_change(struct faults *faults, const char *command, bool is_first)
{
    redisContext *client =
        redis_client_try(faults->cluster->nodes[faults_any_member(faults)].redis_port);
    if (client == NULL) {
        return false;
    }
    redisReply *reply = redisCommand(client, command);
    bool is_done = reply != NULL && reply->type == REDIS_REPLY_INTEGER;
    if (reply != NULL && reply->type == REDIS_REPLY_ERROR && !is_passing(reply->str)) {
        is_done = !is_first && strncmp(reply->str, "NOMEMBER ", 9) == 0;
        if (!is_done) {
            FAIL("%s is answered '%s'", command, reply->str);
        }
    }
    freeReplyObject(reply);
    redisFree(client);
    return is_done;
}

static void change(struct faults *faults, const char *command)
{
    uint64_t end_ms = check_now_ms() + CLUSTER_PATIENCE_MS;
    for (bool is_first = true; !try_change(faults, command, is_first); is_first = false) {
        if (check_now_ms() > end_ms) {
            FAIL("%s is not done", command);
        }
        check_sleep_ms(POLL_MS);
    }
}

/* ---- Coming ---- */

static void ask_to_add(struct faults *faults, uint32_t node)
{
    char command[128];
    const struct cluster_node *it = &faults->cluster->nodes[node];
    (void)snprintf(command, sizeof(command), "QUORUM ADD %s %s", it->name, it->announce);
    change(faults, command);
}

/* An empty one asks to be added itself, or is added before it is started; one that has data knows
 * whose it was and must be added. */
static void bring_in(struct faults *faults, uint32_t node)
{
    struct cluster_node *it = &faults->cluster->nodes[node];
    char log[CLUSTER_PATH_BYTES + 64];
    cluster_path(faults->cluster, node, "raft.db", log);
    (void)snprintf(it->join, sizeof(it->join), "%s",
                   faults->cluster->nodes[faults_any_member(faults)].announce);
    if (files_exist(log) || faults_below(faults, 2) == 0) {
        ask_to_add(faults, node);
    }
    cluster_launch(faults->cluster, node);
    it->is_outside = false;
    faults_maybe_another(faults);
    member_wait_voter(faults->cluster, cluster_wait_leader(faults->cluster), node);
}

bool fault_add(struct faults *faults, uint32_t node)
{
    uint32_t count = faults->cluster->nodes_count;
    for (uint32_t i = 1; i < count; i++) {
        uint32_t other = (node + i) % count;
        if (faults->cluster->nodes[other].is_outside) {
            if (faults_below(faults, 2) == 0) {
                files_remove_tree(faults->cluster->nodes[other].data);
            }
            bring_in(faults, other);
            return true;
        }
    }
    return false;
}

/* ---- Going ---- */

/* Whether the process that is the node now has said so in its log. */
static bool has_said(const struct cluster_node *node, const char *text)
{
    char line[1024], process[32];
    bool is_said = false;
    FILE *log = fopen(node->log, "re");
    (void)snprintf(process, sizeof(process), "%d:", (int)node->pid);
    while (log != NULL && !is_said && fgets(line, sizeof(line), log) != NULL) {
        is_said = strncmp(line, process, strlen(process)) == 0 && strstr(line, text) != NULL;
    }
    CHECK(log != NULL && fclose(log) == 0);
    return is_said;
}

/* It reads it in the log that it is sent; or, when it was down just then, it is told by those whom
 * it calls. Versions word the beginning of that message differently. */
static void wait_told(const struct cluster_node *node)
{
    uint64_t end_ms = check_now_ms() + CLUSTER_PATIENCE_MS;
    while (!has_said(node, "it can be stopped now") &&
           !has_said(node, " that this node is not a member of its cluster")) {
        if (check_now_ms() > end_ms) {
            FAIL("%s does not say that it was removed", node->name);
        }
        check_sleep_ms(POLL_MS);
    }
}

/* Clients still come to it until it is stopped. */
static void take_out(struct faults *faults, uint32_t node)
{
    char command[64];
    struct cluster_node *it = &faults->cluster->nodes[node];
    (void)snprintf(command, sizeof(command), "QUORUM REMOVE %s", it->name);
    change(faults, command);
    it->is_outside = true;
    wait_told(it);
    faults_last(faults);
    cluster_kill(faults->cluster, node);
}

bool fault_remove(struct faults *faults, uint32_t node)
{
    if (faults_members_count(faults) <= MEMBERS_MIN) {
        return false;
    }
    take_out(faults, node);
    return true;
}

bool fault_remove_leader(struct faults *faults, uint32_t node)
{
    (void)node;
    return fault_remove(faults, cluster_wait_leader(faults->cluster));
}

/* Two of three are left meanwhile, and both are needed. */
bool fault_replace(struct faults *faults, uint32_t node)
{
    if (faults_applied_by_all(faults) == 0) {
        return false;
    }
    take_out(faults, node);
    files_remove_tree(faults->cluster->nodes[node].data);
    bring_in(faults, node);
    return true;
}
