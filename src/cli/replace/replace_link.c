/* replace_link.c -- see replace_link.h. */
#include "cli/replace/replace_link.h"

#include <signal.h>
#include <stdio.h>
#include <string.h>

#include "cli/ctl_clock.h"
#include "cli/ctl_info.h"
#include "cli/ctl_interrupt.h"
#include "cli/ctl_text.h"
#include "cli/shard/shard_complain.h"

enum { ANSWER_SECONDS = 20, INFO_SECONDS = 2 };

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
    struct ctl_link *group = &link->group;
    *group = (struct ctl_link){.named = *new_node,
                               .answer_seconds = ANSWER_SECONDS,
                               .reach = CTL_REACH_NEW_GROUP,
                               .shard = link->lost_shard,
                               .trusts_addresses = true};
    const bool is_read = ctl_link_refresh(group) == LINK_OK;
    ctl_link_disconnect(group);
    if (!is_read || group->view.standing == CTL_STANDING_UNKNOWN) {
        (void)ctl_complain(new_node, is_read ? group->view.problem : group->error);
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
        ctl_link_close(&link->shards[i]);
    }
    ctl_link_close(&link->group);
    ctl_shards_release(&link->view);
}

/* ---- The former nodes ---- */

bool replace_link_finds_leader(const struct replace_link *link, uint32_t shard)
{
    const struct ctl_shard *lost = ctl_shards_find(&link->view, shard);
    const struct ctl_shards *group = &link->group.view;
    if (lost == NULL || !lost->is_online ||
        (group->standing != CTL_STANDING_ALONE && group->own == shard)) {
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

static void put_cause(const char *error, struct buf *reply)
{
    const char *remedy = ctl_error_is(error, "ERR unknown")
                             ? "replacing a shard needs feature level 5, so upgrade all nodes first"
                             : ctl_remedy(error);
    buf_append_format(reply, "%s%s%s", error, remedy[0] == '\0' ? "" : "; ", remedy);
}

static struct ctl_link *link_to(struct replace_link *link, uint32_t shard)
{
    if (shard == REPLACE_NEW_GROUP) {
        return &link->group;
    }
    if (link->shards[shard].view.count == 0) {
        link->shards[shard] = ctl_link_begin(&link->view, CTL_REACH_SHARD, shard, ANSWER_SECONDS);
        link->shards[shard].trusts_addresses = true;
    }
    return &link->shards[shard];
}

enum replace_answer replace_link_ask(struct replace_link *link, uint32_t shard,
                                     const struct slice *words, struct buf *reply)
{
    struct ctl_link *leader = link_to(link, shard);
    const double begun_ms = ctl_clock_ms(CLOCK_MONOTONIC);
    for (bool may_try = !ctl_is_interrupted(); may_try;
         may_try = ctl_link_may_retry(begun_ms, (double)link->patience_ms)) {
        redisReply *answer = NULL;
        const enum link_result result = ctl_link_call(leader, words, REPLACE_WORDS, &answer);
        if (result == LINK_OK) {
            const bool is_valid = answer->type == REDIS_REPLY_STRING;
            buf_append_slice(reply, is_valid ? slice_of(answer->str, answer->len)
                                             : SLICE_LITERAL("ERR unexpected reply"));
            freeReplyObject(answer);
            return is_valid ? REPLACE_ANSWERED : REPLACE_REFUSED;
        }
        if (result != LINK_RETRY || ctl_error_is(leader->error, "OOM") ||
            ctl_error_is(leader->error, "DISKFULL")) {
            put_cause(leader->error, reply);
            return REPLACE_REFUSED;
        }
    }
    put_cause(ctl_is_interrupted() ? "interrupted" : leader->error, reply);
    return REPLACE_NO_LEADER;
}
