/* ctl_link.c -- see ctl_link.h. */
#include "cli/ctl_link.h"

#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>

#include "base/number.h"
#include "cli/ctl_clock.h"
#include "cli/ctl_interrupt.h"

enum { PAUSE_MS = 100, NAMED = LIMIT_SHARDS /* in place of the named node's shard */ };

struct ctl_link ctl_link_begin(const struct ctl_shards *view, enum ctl_reach reach, uint32_t shard,
                               int answer_seconds)
{
    return (struct ctl_link){.named = view->asked,
                             .answer_seconds = answer_seconds,
                             .reach = reach,
                             .shard = shard,
                             .view = ctl_shards_copy(view),
                             .position = reach == CTL_REACH_SHARD};
}

void ctl_link_disconnect(struct ctl_link *link)
{
    redisFree(link->context);
    link->context = NULL;
}

redisContext *ctl_link_detach(struct ctl_link *link)
{
    redisContext *context = link->context;
    link->context = NULL;
    link->position++;
    return context;
}

void ctl_link_close(struct ctl_link *link)
{
    ctl_link_disconnect(link);
    ctl_shards_release(&link->view);
}

void ctl_link_pause(void)
{
    (void)poll(NULL, 0, PAUSE_MS);
}

bool ctl_link_may_retry(double begun_ms, double patience_ms)
{
    ctl_link_pause();
    return !ctl_is_interrupted() && ctl_clock_ms(CLOCK_MONOTONIC) - begun_ms < patience_ms;
}

/* ---- Finding a node ---- */

static bool is_in_reach(const struct ctl_link *link, uint32_t shard)
{
    const struct ctl_shards *view = &link->view;
    if (link->reach == CTL_REACH_CLUSTER) {
        return view->standing == CTL_STANDING_MEMBER;
    }
    /* New nodes that had registered as a further shard are removed by the fence. Their catalog then
     * lists them under the lost shard's number. */
    bool is_own = link->reach == CTL_REACH_NEW_GROUP && view->standing != CTL_STANDING_REMOVED;
    return shard == (is_own ? view->own : link->shard);
}

/* Sets link->at to the node at link->position, and returns its shard. After the last node, it
 * returns to the named one. count receives the number of nodes. */
static uint32_t choose_node(struct ctl_link *link, uint32_t *count)
{
    uint32_t chosen = NAMED;
    link->at = link->named;
    *count = 1;
    for (uint32_t i = 0; i < link->view.count; i++) {
        const struct ctl_shard *shard = &link->view.shards[i];
        struct ctl_target targets[CTL_SHARD_TARGETS_MAX];
        const uint32_t first = *count;
        if (is_in_reach(link, shard->number)) {
            *count += (uint32_t)ctl_shards_targets(&link->view, shard, targets);
        }
        if (link->position >= first && link->position < *count) {
            link->at = targets[link->position - first];
            chosen = shard->number;
        }
    }
    link->position = chosen == NAMED ? 0 : link->position;
    return chosen;
}

static bool dial(struct ctl_link *link)
{
    struct ctl_target target = link->at;
    link->has_other_login = false;
    while ((link->context = ctl_connect(&target, link->error, sizeof(link->error))) == NULL &&
           link->reach == CTL_REACH_NEW_GROUP && target.password != NULL &&
           ctl_error_is_denial(link->error)) {
        target.password = target.user == NULL ? NULL : target.password;
        target.user = NULL;
        link->has_other_login = true;
    }
    return link->context != NULL;
}

/* Returns whether the node may be used. An address may have passed to a node of another shard or
 * cluster, so a node's view replaces the link's only if the node is where it was expected. */
static bool read_view(struct ctl_link *link, uint32_t expected)
{
    struct ctl_shards view;
    if ((link->cluster_id[0] != '\0' &&
         !ctl_shards_confirm(link->context, "raft_cluster_id", link->cluster_id,
                             "the node is not part of the cluster", link->error)) ||
        !ctl_shards_ask(link->context, &link->at, &view, link->error)) {
        return false;
    }
    bool is_expected = view.standing == CTL_STANDING_MEMBER &&
                       (expected == NAMED || view.own == expected) &&
                       !ctl_shards_are_foreign(&view, &link->view);
    if (link->reach == CTL_REACH_NEW_GROUP) {
        is_expected =
            expected == NAMED && (view.standing != CTL_STANDING_UNKNOWN || link->view.count == 0);
    } else if (link->view.standing != CTL_STANDING_MEMBER) {
        is_expected = true;
    }
    const bool is_usable = link->reach == CTL_REACH_SHARD && expected == NAMED
                               ? is_expected && view.own == link->shard
                               : is_expected || link->trusts_addresses;
    if (!is_usable) {
        (void)snprintf(link->error, sizeof(link->error), "%.255s",
                       view.standing == CTL_STANDING_UNKNOWN ? view.problem
                       : link->reach == CTL_REACH_CLUSTER    ? "the node is not part of the cluster"
                                                          : "the node is not part of this shard");
    }
    ctl_shards_release(is_expected ? &link->view : &view);
    link->view = is_expected ? view : link->view;
    return is_usable;
}

/* Classifies link->error. Call it before disconnecting. */
static enum link_result classify(const struct ctl_link *link)
{
    if (!ctl_error_is_denial(link->error)) {
        return ctl_error_classify(link->error);
    }
    /* A login of the new nodes' own ends when they receive the cluster's users. */
    return link->has_other_login && link->context != NULL ? LINK_RETRY : LINK_REFUSED;
}

static bool connect_leader(struct ctl_link *link)
{
    const struct ctl_shard *shard = ctl_shards_find(&link->view, link->shard);
    if (shard != NULL) {
        link->context = ctl_shards_connect_leader(&link->view, shard, &link->at, link->error);
    }
    if (link->context != NULL && !read_view(link, link->shard)) {
        ctl_link_disconnect(link);
    }
    return link->context != NULL;
}

/* If all nodes fail, it reports the first refusal, or else the first failure. */
static enum link_result connect_any(struct ctl_link *link)
{
    enum link_result result = LINK_OK;
    char error[CTL_ERROR_BYTES] = "";
    struct ctl_target failed = link->named;
    (void)signal(SIGPIPE, SIG_IGN); /* the node may die at any time */
    link->connections++;
    if (link->reach == CTL_REACH_SHARD && connect_leader(link)) {
        return LINK_OK;
    }
    for (uint32_t tried = 0, count = 1; tried < count; tried++) {
        const uint32_t shard = choose_node(link, &count);
        if (dial(link) && read_view(link, shard)) {
            return LINK_OK;
        }
        const enum link_result failure = classify(link);
        if (failure > result) {
            result = failure;
            failed = link->at;
            memcpy(error, link->error, sizeof(error));
        }
        redisFree(ctl_link_detach(link));
    }
    link->at = failed;
    memcpy(link->error, error, sizeof(error));
    return result;
}

/* ---- Requests ---- */

enum link_result ctl_link_refresh(struct ctl_link *link)
{
    if (link->context == NULL) {
        return connect_any(link);
    }
    if (!read_view(link, NAMED)) {
        redisFree(ctl_link_detach(link));
        return LINK_RETRY;
    }
    return LINK_OK;
}

enum link_result ctl_link_call(struct ctl_link *link, const struct slice *words, int count,
                               redisReply **reply)
{
    enum link_result result = link->context == NULL ? connect_any(link) : LINK_OK;
    *reply = NULL;
    if (result != LINK_OK) {
        return result;
    }
    ctl_append(link->context, words, count);
    *reply = ctl_receive(link->context, link->answer_seconds * 1000, link->error);
    result = *reply != NULL ? LINK_OK : classify(link);
    /* Every node of the cluster would answer TRYAGAIN, but in one shard the leader may not. */
    if (result == LINK_RETRY &&
        (link->reach != CTL_REACH_CLUSTER || !ctl_error_is(link->error, "TRYAGAIN"))) {
        redisFree(ctl_link_detach(link));
    }
    return result;
}

enum link_result ctl_link_request(struct ctl_link *link, const char *subcommand, const char *text,
                                  uint64_t number, uint64_t *out)
{
    char digits[NUMBER_INT64_BYTES];
    const struct slice last = slice_of(digits, number_format_uint64(number, digits));
    const struct slice words[] = {SLICE_LITERAL("QUORUM"), slice_of_string(subcommand),
                                  text == NULL ? last : slice_of_string(text), last};
    redisReply *reply = NULL;
    const enum link_result result = ctl_link_call(link, words, text == NULL ? 3 : 4, &reply);
    if (reply != NULL && out != NULL) {
        *out = (uint64_t)reply->integer;
    }
    freeReplyObject(reply);
    return result;
}
