/* replace_link.c -- see replace_link.h. */
#include "cli/replace/replace_link.h"

#include <signal.h>
#include <stdio.h>
#include <string.h>

#include "cli/ctl_clock.h"
#include "cli/ctl_info.h"
#include "cli/ctl_interrupt.h"
#include "cli/ctl_text.h"
#include "cli/shard/shard_link.h"

enum { ANSWER_SECONDS = 20, INFO_SECONDS = 2 };

static bool begins(const char *text, const char *start)
{
    return strncmp(text, start, strlen(start)) == 0;
}

static bool is_denial(const char *error)
{
    return begins(error, "NOAUTH") || begins(error, "WRONGPASS") || begins(error, "NOPERM");
}

static redisContext *connect_new_node(struct ctl_target target, bool *has_own_login, char *error)
{
    redisContext *context = ctl_connect(&target, error, CTL_ERROR_BYTES);
    *has_own_login = false;
    while (context == NULL && target.password != NULL && is_denial(error)) {
        target.password = target.user == NULL ? NULL : target.password;
        target.user = NULL;
        *has_own_login = true;
        context = ctl_connect(&target, error, CTL_ERROR_BYTES);
    }
    return context;
}

bool replace_link_open(struct replace_link *link, const struct ctl_target *survivor,
                       const struct ctl_target *new_node)
{
    char error[CTL_ERROR_BYTES];
    char why[CTL_SHARD_COMPLAINT_BYTES];
    (void)signal(SIGPIPE, SIG_IGN); /* a node may die at any time */
    if (!ctl_shards_read(survivor, &link->view, error)) {
        (void)ctl_complain(survivor, error);
        (void)shard_complain("-h and -p must name a node of a surviving shard");
        return false;
    }
    const bool is_current = ctl_shards_are_current(&link->view, why);
    if (!is_current || link->view.standing != CTL_STANDING_MEMBER) {
        (void)shard_complain("%s:%d: %s. -h and -p must name a node of a surviving shard",
                             survivor->host, survivor->port,
                             is_current ? "the node is not part of a sharded cluster" : why);
        return false;
    }
    redisContext *context = connect_new_node(*new_node, &link->group.has_own_login, error);
    const bool is_read =
        context != NULL && ctl_shards_ask(context, new_node, &link->group_view, error);
    redisFree(context);
    if (!is_read || link->group_view.standing == CTL_STANDING_UNKNOWN) {
        (void)ctl_complain(new_node, is_read ? link->group_view.problem : error);
        (void)shard_complain(
            "--with must name the Redis port of one of the new nodes, or with --tls "
            "its TLS port");
        return false;
    }
    return true;
}

void replace_link_close(struct replace_link *link)
{
    for (uint32_t i = 0; i < LIMIT_SHARDS; i++) {
        redisFree(link->shards[i].context);
    }
    redisFree(link->group.context);
    ctl_shards_release(&link->view);
    ctl_shards_release(&link->group_view);
}

/* ---- The former nodes ---- */

bool replace_link_finds_leader(const struct replace_link *link)
{
    const struct ctl_shard *lost = ctl_shards_find(&link->view, link->lost_shard);
    const struct ctl_shards *group = &link->group_view;
    if (lost == NULL || !lost->is_online ||
        (group->standing != CTL_STANDING_ALONE && group->own == link->lost_shard)) {
        return false;
    }
    char error[CTL_ERROR_BYTES];
    struct ctl_target at;
    redisContext *context = ctl_shards_connect_leader(&link->view, lost, &at, error);
    const bool is_found = context != NULL;
    redisFree(context);
    return is_found;
}

static bool has_data_of(const struct ctl_target *node, const struct shard_id *group)
{
    static const char *words[] = {"INFO", "raft"};
    char error[CTL_ERROR_BYTES];
    char id[2 * sizeof(group->bytes) + 1] = "";
    char has_state[sizeof("yes")] = "";
    redisContext *context = ctl_connect(node, error, sizeof(error));
    redisReply *info = context == NULL ? NULL : ctl_call(context, INFO_SECONDS, 2, words, error);
    if (info != NULL && info->str != NULL) {
        (void)ctl_info_value(info->str, "raft_cluster_id", id, sizeof(id));
        (void)ctl_info_value(info->str, "raft_has_state", has_state, sizeof(has_state));
    }
    freeReplyObject(info);
    redisFree(context);
    struct buf wanted = {0};
    ctl_text_hex(&wanted, slice_of(group->bytes, sizeof(group->bytes)));
    const bool is_member = slice_equals(buf_slice(&wanted), slice_of_string(id));
    buf_deinit(&wanted);
    return is_member && strcmp(has_state, "no") != 0;
}

bool replace_link_find_remnant(const struct replace_link *link, const struct shard_id *group,
                               struct ctl_target *out)
{
    const struct ctl_shard *lost = ctl_shards_find(&link->view, link->lost_shard);
    struct ctl_target targets[CTL_SHARD_TARGETS_MAX];
    const int count = lost == NULL || shard_id_is_zero(group)
                          ? 0
                          : ctl_shards_targets(&link->view, lost, targets);
    for (int i = 0; i < count; i++) {
        if (has_data_of(&targets[i], group)) {
            *out = targets[i];
            return true;
        }
    }
    return false;
}

/* ---- Requests ---- */

/* The named node may have learned of other nodes meanwhile. */
static void refresh_view(struct ctl_shards *view, bool is_new_group)
{
    char error[CTL_ERROR_BYTES];
    struct ctl_shards fresh = {.count = 0};
    redisContext *context = is_new_group ? connect_new_node(view->asked, &(bool){false}, error)
                                         : ctl_connect(&view->asked, error, sizeof(error));
    const bool is_read = context != NULL && ctl_shards_ask(context, &view->asked, &fresh, error) &&
                         (fresh.standing == CTL_STANDING_MEMBER ||
                          (is_new_group && fresh.standing != CTL_STANDING_UNKNOWN));
    redisFree(context);
    ctl_shards_release(is_read ? view : &fresh);
    *view = is_read ? fresh : *view;
}

/* New nodes that had registered as a further shard are removed by the fence. Their catalog then
 * lists them under the lost shard's number, and leaves out the named node. */
static int find_targets(const struct replace_link *link, uint32_t shard,
                        struct ctl_target targets[1 + CTL_SHARD_TARGETS_MAX])
{
    const bool is_new_group = shard == REPLACE_NEW_GROUP;
    const struct ctl_shards *view = is_new_group ? &link->group_view : &link->view;
    const bool is_removed = view->standing == CTL_STANDING_REMOVED;
    const struct ctl_shard *listed = ctl_shards_find(view, is_removed     ? link->lost_shard
                                                           : is_new_group ? view->own
                                                                          : shard);
    targets[0] = view->asked;
    return is_removed +
           (listed == NULL ? 0 : ctl_shards_targets(view, listed, targets + is_removed));
}

/* Sets error, and returns NULL, unless the node answers without an error. */
static redisReply *call(redisContext *context, const struct slice *words, char *error)
{
    const char *texts[REPLACE_WORDS];
    size_t sizes[REPLACE_WORDS];
    for (int i = 0; i < REPLACE_WORDS; i++) {
        texts[i] = (const char *)words[i].bytes;
        sizes[i] = words[i].size;
    }
    (void)redisSetTimeout(context, (struct timeval){ANSWER_SECONDS, 0});
    redisReply *reply = redisCommandArgv(context, REPLACE_WORDS, texts, sizes);
    if (reply != NULL && reply->type == REDIS_REPLY_STRING) {
        return reply;
    }
    (void)snprintf(error, CTL_ERROR_BYTES, "%s",
                   reply == NULL        ? context->errstr
                   : reply->str != NULL ? reply->str
                                        : "ERR unexpected reply");
    freeReplyObject(reply);
    return NULL;
}

static bool is_final(const struct leader_link *leader, const char *error)
{
    /* A login of the new nodes' own ends when they receive the cluster's users. */
    return begins(error, "ERR") || begins(error, "OOM") || begins(error, "DISKFULL") ||
           (is_denial(error) && !(leader->has_own_login && leader->context != NULL));
}

static void put_cause(const char *error, struct buf *reply)
{
    const char *remedy = begins(error, "ERR unknown")
                             ? "replacing a shard needs feature level 5, so upgrade all nodes first"
                             : ctl_remedy(error);
    buf_append_format(reply, "%s%s%s", error, remedy[0] == '\0' ? "" : "; ", remedy);
}

enum replace_answer replace_link_ask(struct replace_link *link, uint32_t shard,
                                     const struct slice *words, struct buf *reply)
{
    const bool is_new_group = shard == REPLACE_NEW_GROUP;
    struct leader_link *leader = is_new_group ? &link->group : &link->shards[shard];
    const double until_ms = ctl_clock_ms(CLOCK_MONOTONIC) + (double)link->patience_ms;
    char error[CTL_ERROR_BYTES] = "no address of its nodes is known";
    while (!ctl_is_interrupted() && ctl_clock_ms(CLOCK_MONOTONIC) < until_ms) {
        struct ctl_target targets[1 + CTL_SHARD_TARGETS_MAX];
        const uint32_t count = (uint32_t)find_targets(link, shard, targets);
        if (leader->context == NULL && count > 0) {
            const struct ctl_target *target = &targets[leader->next_node % count];
            leader->context = is_new_group
                                  ? connect_new_node(*target, &leader->has_own_login, error)
                                  : ctl_connect(target, error, sizeof(error));
        }
        redisReply *answer = leader->context == NULL ? NULL : call(leader->context, words, error);
        if (answer != NULL) {
            buf_append(reply, answer->str, answer->len);
            freeReplyObject(answer);
            return REPLACE_ANSWERED;
        }
        if (is_final(leader, error)) {
            put_cause(error, reply);
            return REPLACE_REFUSED;
        }
        redisFree(leader->context);
        leader->context = NULL;
        if (count == 0 || ++leader->next_node % count == 0) {
            shard_link_pause();
            refresh_view(is_new_group ? &link->group_view : &link->view, is_new_group);
        }
    }
    put_cause(error, reply);
    return REPLACE_NO_LEADER;
}
