/* node_health.c -- see node_health.h. */
#include "client/stats/node_health.h"

#include "base/mem.h"
#include "health/info_text.h"
#include "health/rules.h"
#include "replica/members/lag.h"
#include "replica/members/member_version.h"
#include "replica/replica.h"
#include "replica/service.h"
#include "replica/shard/shards.h"

/* The peers' replication progress. It is empty unless this node is the leader. */
struct peers_progress {
    struct raft_progress rows[LIMIT_MEMBERS];
    uint32_t count;
};

/* A frozen peer stays connected. The leader notices it at once, and others by its silence. */
static bool peer_responds(struct replica *replica, const struct peers_progress *progress,
                          uint64_t id)
{
    for (uint32_t i = 0; i < progress->count; i++) {
        if (progress->rows[i].id == id && !progress->rows[i].recently_active) {
            return false;
        }
    }
    struct host_peer link;
    replica_host(replica)->get_peer(replica_host(replica)->context, id, &link);
    return link.is_connected &&
           (progress->count > 0 || id == replica_raft_status(replica)->leader ||
            replica_silent_ms(replica, id) <= REPLICA_SILENT_MS_MAX);
}

/* member is NULL for this node if it is not a member. */
static void add_to_view(struct replica *replica, const struct peers_progress *progress,
                        const struct raft_member *member, struct health_view *view)
{
    const struct raft_status *status = replica_raft_status(replica);
    const uint64_t id = member == NULL ? status->id : member->id;
    const bool is_self = id == status->id;
    const struct peer_node_info *report = replica_peer_info(replica, id);
    const struct health_member added = {
        .id = replica_node_name(replica, id),
        .role = member == NULL ? "none" : raft_member_role_text(member->role),
        .info = is_self ? view->info : "",
        .version = member_version_text(replica, id),
        .responds = is_self || peer_responds(replica, progress, id),
        .is_behind = lag_is_member_behind(replica, id),
        .is_disk_low = report != NULL && report->is_disk_low,
        .lacks_vote = is_self ? !status->is_voter : report != NULL && report->lacks_vote,
        .next_index = is_self          ? status->last_index + 1
                      : report == NULL ? 0
                                       : report->next_index};
    view->members[view->members_count++] = added;
    if (member != NULL && member->role == RAFT_VOTER) {
        view->voters++;
        view->voters_following += added.responds;
        view->voters_behind += added.responds && added.is_behind;
    }
}

static void visit_findings(struct replica *replica, const char *facts, health_visitor *visit,
                           void *context)
{
    const struct raft_status *status = replica_raft_status(replica);
    struct health_view view = {.info = facts};
    struct peers_progress progress;
    progress.count = replica_get_progress(replica, progress.rows, LIMIT_MEMBERS);
    const struct raft_member *members[LIMIT_MEMBERS];
    const uint32_t count = replica_members_by_name(replica, members);
    for (uint32_t i = 0; i < count; i++) {
        add_to_view(replica, &progress, members[i], &view);
    }
    if (raft_configuration_find(replica_configuration(replica), status->id) == NULL) {
        add_to_view(replica, &progress, NULL, &view);
    }
    /* A node keeps naming a lost leader until its election timeout. */
    view.has_majority = status->leader != RAFT_ID_NONE &&
                        !info_text_is(facts, "raft_role", "candidate") &&
                        2 * view.voters_following > view.voters;
    view.leader = view.has_majority ? replica_node_name(replica, status->leader) : NULL;
    for (uint32_t i = 0; i < LIMIT_SHARDS; i++) {
        const struct shard_status *other = shards_status(replica, i);
        if (other != NULL && i != shards_state(replica)->number &&
            shards_silent_ms(replica, i) <= SHARD_SILENT_MS_MAX) {
            view.other_shards[i] =
                (struct health_memory){other->memory_bytes, other->memory_limit_bytes};
        }
    }
    health_apply(&view, HEALTH_SURVEYED | HEALTH_SECOND_HAND, visit, context);
}

struct finding_lines {
    struct buf *out;
    uint32_t count;
    enum health_severity worst;
};

static void write_finding(const struct health_rule *rule, const char *text, const char *remedy,
                          void *context)
{
    struct finding_lines *lines = context;
    const uint32_t at = lines->count++;
    buf_append_format(lines->out, "health_rule%u:%s\r\nhealth_severity%u:%s\r\n", at, rule->name,
                      at, health_severity_names[rule->severity]);
    buf_append_format(lines->out, "health_text%u:%s\r\nhealth_remedy%u:%s\r\n", at, text, at,
                      remedy);
    lines->worst = rule->severity > lines->worst ? rule->severity : lines->worst;
}

void node_health_write_info(struct replica *replica, const char *facts, struct buf *out)
{
    struct finding_lines lines = {.out = out};
    visit_findings(replica, facts, write_finding, &lines);
    buf_append_format(out, "health_status:%s\r\n", health_severity_names[lines.worst]);
}

static void count_finding(const struct health_rule *rule, const char *text, const char *remedy,
                          void *context)
{
    (void)text;
    (void)remedy;
    uint32_t *counts = context;
    counts[rule - health_rules]++;
}

void node_health_write_metrics(struct replica *replica, const char *facts, struct metric_text *text)
{
    uint32_t *counts = mem_alloc_zeroed((size_t)health_rules_count, sizeof(*counts));
    visit_findings(replica, facts, count_finding, counts);
    metric_text_begin(text, METRIC_GAUGE, "quorum_health_findings",
                      "Warnings and problems that INFO health reports, by rule.");
    for (int i = 0; i < health_rules_count; i++) {
        if (health_rules[i].severity >= HEALTH_WARNING && health_rules[i].group != HEALTH_ADVICE) {
            metric_text_label(text, "rule", health_rules[i].name);
            metric_text_value(text, counts[i], METRIC_WHOLE);
        }
    }
    mem_free(counts);
    metric_text_gauge(text, "quorum_health_expects_members",
                      "1 if the option expected-members is set.",
                      !info_text_is(facts, "expected_members", ""), METRIC_WHOLE);
}
