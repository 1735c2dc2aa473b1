/* doctor_shards.c -- see doctor_shards.h. */
#include "cli/doctor/doctor_shards.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/mem.h"
#include "cli/cluster/ctl_locks.h"
#include "cli/cluster/ctl_shard_verdict.h"
#include "cli/cluster/ctl_spanning.h"
#include "cli/doctor/doctor_access.h"

enum { WATCH_LOOKS = 12, WATCH_PAUSE_US = 250000, TEXT_BYTES = 128 };

/* A property that all nodes should share: its first value, and the first other one. */
struct comparison {
    char nodes[2][TEXT_BYTES]; /* "": there is none */
    char values[2][TEXT_BYTES];
};

struct comparisons {
    struct comparison version;
    struct comparison cluster_enabled;
    struct doctor_access access;
};

static void compare(struct comparison *comparison, uint32_t shard, const struct ctl_node *node,
                    const char *value)
{
    int at = comparison->nodes[0][0] == '\0' ? 0 : 1;
    if (at == 0 || (comparison->nodes[1][0] == '\0' && strcmp(value, comparison->values[0]) != 0)) {
        (void)snprintf(comparison->nodes[at], TEXT_BYTES, "%s of shard %u", node->member.id, shard);
        (void)snprintf(comparison->values[at], TEXT_BYTES, "%s", value);
    }
}

static void judge_comparison(const struct comparison *comparison, const char *verb,
                             const char *remedy, struct ctl_findings *out)
{
    if (comparison->nodes[1][0] != '\0') {
        ctl_findings_add(out, CTL_WARNING, "%s %s %s, but %s %s %s", comparison->nodes[0], verb,
                         comparison->values[0], comparison->nodes[1], verb, comparison->values[1]);
        ctl_findings_remedy(out, "%s", remedy);
    }
}

static void ask_for_problem(const struct ctl_node *node, struct ctl_findings *out)
{
    char error[CTL_ERROR_BYTES];
    struct ctl_shards view;
    if (ctl_shards_read(&node->at, &view, error) && view.standing != CTL_STANDING_UNKNOWN &&
        view.problem[0] != '\0') {
        ctl_findings_add(out, CTL_WARNING, "the option shard-of of %s is wrong: %s",
                         node->member.id, view.problem);
    }
    ctl_shards_release(&view);
}

static void examine_shard(uint32_t shard, const struct ctl_survey *survey, doctor_examine *examine,
                          struct comparisons *comparisons, struct ctl_findings *out)
{
    struct ctl_findings findings = {0};
    examine(survey, &findings);
    json_decref(ctl_locks_examine(survey, &findings));
    for (const struct ctl_node *node = survey->nodes; node < survey->nodes + survey->nodes_count;
         node++) {
        char version[TEXT_BYTES];
        if (!node->is_reachable) {
            continue;
        }
        (void)snprintf(version, sizeof(version), "%s+%s", node->version, node->commit);
        compare(&comparisons->version, shard, node, version);
        compare(&comparisons->cluster_enabled, shard, node,
                ctl_survey_is_cluster_enabled(node) ? "yes" : "no");
        ask_for_problem(node, &findings);
    }
    char suffix[TEXT_BYTES];
    (void)snprintf(suffix, sizeof(suffix), " of shard %u", shard);
    doctor_access_ask(&comparisons->access, survey, suffix);
    ctl_shard_verdict_address(survey, &findings);
    for (int i = 0; i < findings.count; i++) {
        ctl_findings_add(out, findings.items[i].grade, "shard %u: %s", shard,
                         findings.items[i].text);
        ctl_findings_remedy(out, "%s", findings.items[i].remedy);
        out->items[out->count - 1].rule = findings.items[i].rule;
    }
    ctl_findings_clear(&findings);
}

/* Reports the moves that stand still for three seconds. */
static void watch_moves(const struct ctl_shards *shards, struct ctl_findings *out)
{
    struct ctl_findings still = {0};
    ctl_shard_verdict_moves(shards, shards, &still);
    for (int look = 1; look <= WATCH_LOOKS && still.count > 0; look++) {
        char error[CTL_ERROR_BYTES];
        struct ctl_shards later;
        ctl_findings_clear(&still);
        (void)usleep(WATCH_PAUSE_US);
        if (ctl_shards_read(&shards->asked, &later, error)) {
            ctl_shard_verdict_moves(shards, &later, look == WATCH_LOOKS ? out : &still);
        }
        ctl_shards_release(&later);
    }
}

void doctor_find_replacements(struct ctl_shards *shards)
{
    uint64_t offline = 0;
    uint64_t replacing = 0;
    for (uint32_t i = 0; i < shards->count; i++) {
        offline |= (uint64_t)!shards->shards[i].is_online << shards->shards[i].number;
    }
    for (uint32_t i = 0; i < shards->count && offline != 0; i++) {
        char error[CTL_ERROR_BYTES];
        struct ctl_target at;
        struct ctl_shards view = {.count = 0};
        redisContext *context =
            shards->shards[i].is_online
                ? ctl_shards_connect_leader(shards, &shards->shards[i], &at, error)
                : NULL;
        const bool is_read = context != NULL && ctl_shards_ask(context, &at, &view, error);
        for (uint32_t j = 0; is_read && j < view.count; j++) {
            replacing |= (uint64_t)view.shards[j].is_replacing << view.shards[j].number;
        }
        ctl_shards_release(&view);
        redisFree(context);
    }
    for (uint32_t i = 0; i < shards->count; i++) {
        shards->shards[i].is_replacing |= (offline & replacing) >> shards->shards[i].number & 1;
    }
}

void doctor_examine_shards(struct ctl_shards *shards, doctor_examine *examine,
                           struct ctl_findings *out)
{
    struct comparisons comparisons = {.version.nodes = {""}};
    struct ctl_spanning spanning = {0};
    struct ctl_survey *survey = mem_alloc(sizeof(*survey));
    for (uint32_t i = 0; i < shards->count; i++) {
        char error[CTL_ERROR_BYTES];
        /* The usual remedies would mislead, and ctl_shard_verdict has the right one. */
        if (shards->shards[i].is_replacing) {
            continue;
        }
        const bool is_answered = ctl_survey_take_shard(shards, &shards->shards[i], survey, error);
        shards->shards[i].sight =
            is_answered && ctl_survey_is_well(survey) ? CTL_SIGHT_LEADER : CTL_SIGHT_DOWN;
        if (is_answered) {
            examine_shard(shards->shards[i].number, survey, examine, &comparisons, out);
            ctl_spanning_ask(&spanning, survey);
        } else {
            ctl_findings_add(out, CTL_PROBLEM, "%s", error);
            ctl_findings_remedy(
                out, strstr(error, "WRONGPASS") != NULL
                         ? "give all nodes the same password (requirepass)"
                         : "start its nodes, or check the addresses that they announce; if a "
                           "failover left this shard out, keep the old region off, and rebuild "
                           "only this shard (\"Rebuild from one machine\" in docs/recovery.md)");
        }
        ctl_survey_release(survey);
    }
    mem_free(survey);
    judge_comparison(&comparisons.version, "runs", "finish the upgrade in all shards", out);
    judge_comparison(
        &comparisons.cluster_enabled, "has cluster-enabled",
        "use one value on all nodes; plain-port serves ordinary clients beside cluster clients",
        out);
    doctor_access_finish(&comparisons.access, out);
    ctl_spanning_finish(&spanning, out);
    watch_moves(shards, out);
    ctl_shard_verdict_await_reports(shards);
}
