/* ctl_status_brief.c -- see ctl_status_brief.h. */
#include "cli/cluster/ctl_status_brief.h"

#include <stdio.h>

#include "base/mem.h"
#include "cli/cluster/ctl_locks.h"
#include "cli/cluster/ctl_quarantine.h"
#include "cli/cluster/ctl_shard_verdict.h"
#include "cli/cluster/ctl_verdict.h"
#include "cli/ctl_table.h"
#include "cli/ctl_text.h"

enum { SHARD, NODE, ROLE, STATE, LAG, ZONE, VERSION, ADDRESS, COLUMNS };
enum { NUMBER_BYTES = 24 };

static const struct ctl_column columns[COLUMNS] = {
    {"SHARD", true}, {"NODE", false}, {"ROLE", false},    {"STATE", false},
    {"LAG", true},   {"ZONE", false}, {"VERSION", false}, {"REDIS", false}};

struct summary {
    struct ctl_table *table;
    struct ctl_findings findings;
    int nodes;
    int responding;
    int spare; /* the failures that the weakest shard tolerates */
    bool has_zones;
    bool can_serve;
};

static const char *state_of(const struct ctl_node *node)
{
    return !node->is_reachable                ? "no answer"
           : ctl_quarantine_index(node) != 0  ? "quarantined"
           : ctl_quarantine_lacks_state(node) ? "no state"
           : node->is_disk_low                ? "disk full"
           : node->is_behind                  ? "behind"
                                              : "ok";
}

static const char *or_dash(const char *text)
{
    return text[0] == '\0' ? "-" : text;
}

static void add_node(struct summary *summary, const struct ctl_survey *survey,
                     const struct ctl_node *node, const char *shard)
{
    const struct ctl_member *member = &node->member;
    const uint64_t lag = ctl_survey_lag(survey, node);
    char lag_text[NUMBER_BYTES];
    (void)snprintf(lag_text, sizeof(lag_text), "%llu", (unsigned long long)lag);
    ctl_table_add(summary->table,
                  (const char *const[COLUMNS]){
                      shard, member->id, or_dash(node->role[0] == '\0' ? member->role : node->role),
                      state_of(node), lag == CTL_UNKNOWN ? "-" : lag_text,
                      or_dash(member->placement.zone), node->is_reachable ? node->version : "-",
                      or_dash(member->redis)});
    summary->nodes++;
    summary->responding += node->is_reachable;
    summary->has_zones |= member->placement.zone[0] != '\0';
}

/* shard: NULL if it is the only one. */
static void add_survey(struct summary *summary, const struct ctl_survey *survey,
                       const struct ctl_shard *shard)
{
    char number[NUMBER_BYTES];
    char prefix[2 * NUMBER_BYTES] = "";
    struct ctl_findings found = {0};
    (void)snprintf(number, sizeof(number), "%u", shard == NULL ? 0 : shard->number);
    for (int i = 0; i < survey->nodes_count; i++) {
        add_node(summary, survey, &survey->nodes[i], number);
    }
    ctl_verdict(survey, &found);
    if (shard != NULL) {
        (void)snprintf(prefix, sizeof(prefix), "shard %s: ", number);
        json_decref(ctl_locks_examine(survey, &found));
        ctl_shard_verdict_address(survey, &found);
    }
    for (int i = 0; i < found.count; i++) {
        ctl_findings_add(&summary->findings, found.items[i].grade, "%s%s", prefix,
                         found.items[i].text);
        ctl_findings_remedy(&summary->findings, "%s", found.items[i].remedy);
    }
    ctl_findings_clear(&found);
    const int spare = ctl_survey_spare_voters(survey);
    summary->spare = spare < summary->spare ? spare : summary->spare;
    summary->can_serve &= ctl_verdict_can_serve(survey);
}

static void add_shards(struct summary *summary, struct ctl_shards *shards,
                       const struct ctl_survey *own)
{
    for (uint32_t i = 0; i < shards->count; i++) {
        struct ctl_shard *shard = &shards->shards[i];
        struct ctl_survey *taken = mem_alloc_zeroed(1, sizeof(*taken));
        const struct ctl_survey *survey = shard->number == shards->own ? own : taken;
        char error[CTL_ERROR_BYTES];
        shard->sight = CTL_SIGHT_DOWN;
        if (survey == own || ctl_survey_take_shard(shards, shard, taken, error)) {
            add_survey(summary, survey, shard);
            shard->sight = ctl_verdict_can_serve(survey) ? CTL_SIGHT_LEADER : CTL_SIGHT_DOWN;
        } else {
            ctl_findings_add(&summary->findings, CTL_PROBLEM, "shard %u: %s", shard->number, error);
            ctl_findings_remedy(&summary->findings, "start its nodes; if they are permanently "
                                                    "lost, use quorumctl shard replace");
            summary->nodes += (int)shard->nodes_count;
            summary->can_serve = false;
        }
        ctl_survey_release(taken);
        mem_free(taken);
    }
    ctl_shard_verdict_await_reports(shards);
    for (uint32_t i = 0; i < shards->count; i++) {
        summary->can_serve &=
            !ctl_shard_verdict_cut_off(shards, &shards->shards[i], &summary->findings);
    }
}

static void write_verdict(const struct summary *summary, uint32_t shards, struct buf *out)
{
    const bool is_degraded = ctl_findings_worst(&summary->findings) >= CTL_WARNING;
    buf_append_format(out, "%s: %d of %d nodes respond",
                      !summary->can_serve ? "unavailable"
                      : is_degraded       ? "degraded"
                                          : "healthy",
                      summary->responding, summary->nodes);
    if (shards > 1) {
        buf_append_format(out, " in %u shards", shards);
    }
    if (summary->can_serve && summary->spare <= 0) {
        buf_append_format(out, "; %s tolerates no failure", shards > 1 ? "a shard" : "the cluster");
    } else if (summary->can_serve) {
        buf_append_format(out, "; %s tolerates %d failure%s", shards > 1 ? "each" : "the cluster",
                          summary->spare, summary->spare == 1 ? "" : "s");
    }
    buf_append_byte(out, '\n');
}

bool ctl_status_brief(const struct ctl_target *asked, const struct ctl_survey *survey)
{
    static const int least_important[] = {ADDRESS, VERSION, ZONE, LAG, ROLE};
    struct summary summary = {
        .table = ctl_table_create(columns, COLUMNS), .spare = LIMIT_MEMBERS, .can_serve = true};
    struct ctl_shards shards;
    char error[CTL_ERROR_BYTES];
    const bool is_sharded =
        ctl_shards_read(asked, &shards, error) && ctl_shards_are_several(&shards);
    if (is_sharded) {
        add_shards(&summary, &shards, survey);
    } else {
        json_decref(ctl_shard_verdict_unlisted(&shards, survey, &summary.findings));
        summary.can_serve = ctl_findings_worst(&summary.findings) < CTL_PROBLEM;
        add_survey(&summary, survey, NULL);
        ctl_table_leave_out(summary.table, SHARD);
    }
    if (!summary.has_zones) {
        ctl_table_leave_out(summary.table, ZONE);
    }
    ctl_table_fit(summary.table, CTL_TERMINAL_COLUMNS, least_important,
                  sizeof(least_important) / sizeof(least_important[0]));
    struct buf out = {0};
    write_verdict(&summary, is_sharded ? shards.count : 1, &out);
    ctl_findings_write_brief(&summary.findings, CTL_WARNING, &out);
    buf_append_byte(&out, '\n');
    ctl_table_write(summary.table, &out);
    ctl_text_flush(&out);
    buf_deinit(&out);
    ctl_table_destroy(summary.table);
    ctl_findings_clear(&summary.findings);
    ctl_shards_release(&shards);
    return summary.can_serve;
}
