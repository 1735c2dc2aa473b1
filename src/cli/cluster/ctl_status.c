/* ctl_status.c -- quorumctl status: a table of all nodes, as each says of itself. */
#include <jansson.h>
#include <stdio.h>
#include <string.h>

#include "base/mem.h"
#include "cli/cluster/ctl_locks.h"
#include "cli/cluster/ctl_quarantine.h"
#include "cli/cluster/ctl_shard_list.h"
#include "cli/cluster/ctl_shard_verdict.h"
#include "cli/cluster/ctl_status_brief.h"
#include "cli/cluster/ctl_survey.h"
#include "cli/cluster/ctl_verdict.h"
#include "cli/ctl_commands.h"
#include "cli/ctl_profile.h"
#include "cli/ctl_table.h"
#include "cli/ctl_text.h"

enum { NUMBER_BYTES = 24, COLUMNS_COUNT = 15, VERSION_BYTES = LIMIT_NODE_NAME_BYTES + 2 };
enum { ZONE_COLUMN = 2, PRIORITY_COLUMN = 3 };

static const struct ctl_column columns[COLUMNS_COUNT] = {
    {"NODE", false},    {"ROLE", false},  {"ZONE", false},   {"PRIORITY", true}, {"TERM", true},
    {"LAST", true},     {"COMMIT", true}, {"APPLIED", true}, {"LAG", true},      {"SNAPSHOT", true},
    {"VERSION", false}, {"RAFT", false},  {"HTTP", false},   {"REDIS", false},   {"ANSWER", false},
};

static const char *number_text(uint64_t number, char out[NUMBER_BYTES])
{
    (void)snprintf(out, NUMBER_BYTES, "%llu", (unsigned long long)number);
    return number == CTL_UNKNOWN ? "-" : out;
}

static const char *text_or_dash(const char *text)
{
    return text[0] == '\0' ? "-" : text;
}

/* "0.2.0+346bc68"; of a node that does not answer, as it told the others last. */
static const char *version_of(const struct ctl_node *node, char out[VERSION_BYTES])
{
    if (!node->is_reachable) {
        return text_or_dash(node->member.version);
    }
    (void)snprintf(out, VERSION_BYTES, "%s%s%s", node->version, node->commit[0] == '\0' ? "" : "+",
                   node->commit);
    return text_or_dash(out);
}

static uint64_t priority_of(const struct ctl_member *member)
{
    return member->placement.is_known ? member->placement.priority : CTL_UNKNOWN;
}

static void add_node(struct ctl_table *table, const struct ctl_survey *survey,
                     const struct ctl_node *node)
{
    const struct ctl_member *member = &node->member;
    char text[7][NUMBER_BYTES];
    const char *zone = text_or_dash(member->placement.zone);
    const char *priority = number_text(priority_of(member), text[6]);
    char version[VERSION_BYTES];
    char url[CTL_HTTP_TEXT_BYTES];
    const char *http = ctl_text_http(member->http, member->https, url);
    if (!node->is_reachable) {
        char answer[2 * CTL_ERROR_BYTES + 2];
        (void)snprintf(answer, sizeof(answer), "%s%s%s", node->error,
                       node->told[0] == '\0' ? "" : "; ", node->told);
        ctl_table_add(
            table, (const char *const[COLUMNS_COUNT]){
                       member->id, text_or_dash(node->role[0] == '\0' ? member->role : node->role),
                       zone, priority, "-", "-", "-", "-", "-", "-", version_of(node, version),
                       text_or_dash(member->raft), http, text_or_dash(member->redis), answer});
        return;
    }
    ctl_table_add(table,
                  (const char *const[COLUMNS_COUNT]){
                      text_or_dash(member->id), text_or_dash(node->role), zone, priority,
                      number_text(node->term, text[0]), number_text(node->last_index, text[1]),
                      number_text(node->commit_index, text[2]),
                      number_text(node->applied_index, text[3]),
                      number_text(ctl_survey_lag(survey, node), text[4]),
                      number_text(node->snapshot_index, text[5]), version_of(node, version),
                      text_or_dash(member->raft), http, text_or_dash(member->redis),
                      ctl_quarantine_index(node) != 0    ? "quarantined"
                      : ctl_quarantine_lacks_state(node) ? "no state"
                      : node->is_disk_low                ? "ok, disk nearly full"
                                                         : "ok"});
}

/* The node's max-feature-level; 0 if it has no cap or does not respond. */
static uint64_t level_max_of(const struct ctl_node *node)
{
    return node->is_reachable ? ctl_info_number(node->info, "raft_level_max", 0) : 0;
}

static void write_level_caps(const struct ctl_survey *survey, uint64_t level, struct buf *out)
{
    const char *separator = "; max-feature-level is";
    bool is_exceeded = false;
    for (int i = 0; i < survey->nodes_count; i++) {
        uint64_t cap = level_max_of(&survey->nodes[i]);
        if (cap != 0) {
            buf_append_format(out, "%s %llu on %s", separator, (unsigned long long)cap,
                              survey->nodes[i].member.id);
            separator = ",";
            is_exceeded |= cap < level;
        }
    }
    buf_append_format(out, "%s", is_exceeded ? ", but it cannot lower the level" : "");
}

/* What all nodes know, and who keeps them from using more. */
static void write_level(const struct ctl_survey *survey, struct buf *out)
{
    const char *waits_for;
    uint64_t level = ctl_survey_level(survey, &waits_for);
    if (level == CTL_UNKNOWN) {
        return;
    }
    buf_append_format(out, "level %llu", (unsigned long long)level);
    for (int i = 0; i < survey->nodes_count && waits_for[0] != '\0'; i++) {
        const struct ctl_node *node = &survey->nodes[i];
        bool is_capped = level_max_of(node) != 0 && level_max_of(node) <= level;
        if (strcmp(node->member.id, waits_for) != 0 || is_capped) {
            continue;
        }
        char version[VERSION_BYTES];
        buf_append_format(out, ": the next feature level is waiting for %s, which %s %s", waits_for,
                          node->is_reachable ? "runs" : "does not respond and last ran",
                          version_of(node, version));
    }
    write_level_caps(survey, level, out);
    buf_append_format(out, "\n");
}

static bool is_any_behind(const struct ctl_survey *survey)
{
    for (int i = 0; i < survey->nodes_count; i++) {
        if (survey->nodes[i].is_behind && ctl_quarantine_index(&survey->nodes[i]) == 0) {
            return ctl_verdict_can_serve(survey);
        }
    }
    return false;
}

static void print_table(const struct ctl_survey *survey)
{
    struct buf out;
    buf_init(&out);
    struct ctl_table *table = ctl_table_create(columns, COLUMNS_COUNT);
    for (int i = 0; i < survey->nodes_count; i++) {
        add_node(table, survey, &survey->nodes[i]);
    }
    if (!ctl_survey_has_placement(survey)) {
        ctl_table_leave_out(table, ZONE_COLUMN);
        ctl_table_leave_out(table, PRIORITY_COLUMN);
    }
    ctl_table_write(table, &out);
    ctl_table_destroy(table);
    if (survey->leader < 0) {
        buf_append_format(&out, "no leader: none of the responding nodes is the leader\n");
    } else {
        const struct ctl_node *leader = &survey->nodes[survey->leader];
        buf_append_format(
            &out, "leader %s%s, followed by %d of %d voters%s\n", leader->member.id,
            survey->is_leader_told ? " (unreachable from here, but connected to other nodes)" : "",
            survey->followers_of_it, survey->voters,
            ctl_survey_is_well(survey) ? "" : ": no majority");
    }
    ctl_verdict_write(survey, HEALTH_STATE, &out);
    write_level(survey, &out);
    ctl_verdict_write(survey, HEALTH_GENERAL | (is_any_behind(survey) ? HEALTH_LAG : 0), &out);
    ctl_text_flush(&out);
    buf_deinit(&out);
}

static json_t *json_number(uint64_t number)
{
    return number == CTL_UNKNOWN ? json_null() : json_integer((json_int_t)number);
}

static json_t *json_node(const struct ctl_survey *survey, const struct ctl_node *node)
{
    const struct ctl_member *member = &node->member;
    json_t *out = json_pack("{s:s, s:s, s:s, s:s, s:s, s:b}", "id", member->id, "member",
                            member->role, "raft", member->raft, "http", member->http, "redis",
                            member->redis, "reachable", node->is_reachable);
    (void)json_object_set_new(out, "https", json_string(member->https));
    (void)json_object_set_new(out, "availability_zone", json_string(member->placement.zone));
    (void)json_object_set_new(out, "leader_priority", json_number(priority_of(member)));
    if (!node->is_reachable) {
        (void)json_object_set_new(out, "error", json_string(node->error));
        (void)json_object_set_new(out, "told", json_string(node->told));
        (void)json_object_set_new(out, "last_version", json_string(member->version));
        return out;
    }
    (void)json_object_set_new(out, "role", json_string(node->role));
    (void)json_object_set_new(out, "leader", json_string(node->leader));
    (void)json_object_set_new(out, "version", json_string(node->version));
    json_t *differences = json_array();
    for (int i = 0; i < node->differences_count; i++) {
        (void)json_array_append_new(differences, json_string(node->differences[i]));
    }
    (void)json_object_set_new(out, "differences", differences);
    (void)json_object_set_new(out, "max_feature_level", json_number(level_max_of(node)));
    (void)json_object_set_new(out, "disk", json_string(node->is_disk_low ? "low" : "ok"));
    (void)json_object_set_new(out, "quarantined_index", json_number(ctl_quarantine_index(node)));
    (void)json_object_set_new(out, "term", json_number(node->term));
    (void)json_object_set_new(out, "last_index", json_number(node->last_index));
    (void)json_object_set_new(out, "commit_index", json_number(node->commit_index));
    (void)json_object_set_new(out, "applied_index", json_number(node->applied_index));
    if (node->is_behind) {
        (void)json_object_set_new(out, "behind", json_true());
    }
    (void)json_object_set_new(out, "lag", json_number(ctl_survey_lag(survey, node)));
    (void)json_object_set_new(out, "snapshot_index", json_number(node->snapshot_index));
    (void)json_object_set_new(out, "commit", json_string(node->commit));
    return out;
}

static json_t *json_survey(const struct ctl_survey *survey)
{
    json_t *nodes = json_array();
    for (int i = 0; i < survey->nodes_count; i++) {
        (void)json_array_append_new(nodes, json_node(survey, &survey->nodes[i]));
    }
    const char *leader = survey->leader < 0 ? NULL : survey->nodes[survey->leader].member.id;
    const char *waits_for;
    uint64_t level = ctl_survey_level(survey, &waits_for);
    struct ctl_findings findings = {0};
    ctl_verdict(survey, &findings);
    json_t *found = ctl_findings_json(&findings);
    ctl_findings_clear(&findings);
    return json_pack("{s:b, s:s, s:s?, s:i, s:i, s:o, s:o, s:s, s:o, s:o}", "well",
                     ctl_verdict_can_serve(survey), "cluster_id", survey->cluster_id, "leader",
                     leader, "voters", survey->voters, "voters_following", survey->followers_of_it,
                     "nodes", nodes, "level", json_number(level), "level_waits_for", waits_for,
                     "archive_lag_ms", json_number(ctl_verdict_archive_lag_ms(survey)), "findings",
                     found);
}

/* Prints a shard's table, or appends its object to list if that is not NULL. own: the survey of the
 * asked node's shard. Sets the shard's sight, and returns whether it can serve. */
static bool report_shard(const struct ctl_shards *shards, struct ctl_shard *shard,
                         const struct ctl_survey *own, json_t *list)
{
    char error[CTL_ERROR_BYTES];
    struct ctl_survey *taken = mem_alloc_zeroed(1, sizeof(*taken));
    const struct ctl_survey *survey = shard->number == shards->own ? own : taken;
    bool is_answered = survey == own || ctl_survey_take_shard(shards, shard, taken, error);
    struct ctl_findings locks = {0};
    json_t *blocked = is_answered ? ctl_locks_examine(survey, &locks) : json_null();
    if (list != NULL) {
        json_t *object =
            is_answered ? json_survey(survey) : json_pack("{s:b, s:s}", "well", 0, "error", error);
        ctl_shard_list_json_name(shard, object);
        (void)json_object_set(object, "blocked", blocked);
        (void)json_array_append_new(list, object);
    } else {
        struct buf text = {0};
        buf_append_format(&text, "%s", shard == shards->shards ? "" : "\n");
        ctl_shard_list_name(shard, &text);
        buf_append_byte(&text, '\n');
        ctl_text_flush(&text);
        is_answered ? print_table(survey) : (void)puts(error);
        buf_clear(&text);
        ctl_findings_write(&locks, &text);
        ctl_text_flush(&text);
        buf_deinit(&text);
    }
    json_decref(blocked);
    ctl_findings_clear(&locks);
    bool is_well = is_answered && ctl_verdict_can_serve(survey);
    shard->sight = is_well ? CTL_SIGHT_LEADER : CTL_SIGHT_DOWN;
    ctl_survey_release(taken);
    mem_free(taken);
    return is_well;
}

/* Reports the shards that have a leader, but that the asked node does not hear from. list is that
 * of report_shard. Returns false if there is one. */
static bool report_cut_off(struct ctl_shards *shards, json_t *list)
{
    struct ctl_findings findings = {0};
    ctl_shard_verdict_await_reports(shards);
    for (uint32_t i = 0; i < shards->count; i++) {
        if (ctl_shard_verdict_cut_off(shards, &shards->shards[i], &findings) && list != NULL) {
            (void)json_object_update_new(json_array_get(list, i),
                                         json_pack("{s:b, s:s}", "well", 0, "error",
                                                   findings.items[findings.count - 1].text));
        }
    }
    const bool is_well = findings.count == 0;
    if (!is_well && list == NULL) {
        struct buf text = {0};
        buf_append_byte(&text, '\n');
        ctl_findings_write(&findings, &text);
        ctl_text_flush(&text);
        buf_deinit(&text);
    }
    ctl_findings_clear(&findings);
    return is_well;
}

/* Prints the table of the only shard that can be examined, or adds to all if that is not NULL.
 * Returns false if the asked node reports another shard as offline. */
static bool report_alone(const struct ctl_shards *shards, const struct ctl_survey *survey,
                         json_t *all)
{
    struct ctl_findings findings = {0};
    json_t *others = ctl_shard_verdict_unlisted(shards, survey, &findings);
    if (all == NULL) {
        struct buf text = {0};
        print_table(survey);
        ctl_findings_write(&findings, &text);
        ctl_text_flush(&text);
        buf_deinit(&text);
    } else if (others != NULL) {
        (void)json_object_update(all, others);
    }
    bool is_well = ctl_findings_worst(&findings) < CTL_PROBLEM;
    json_decref(others);
    ctl_findings_clear(&findings);
    return is_well;
}

/* survey: of the shard of the node at asked. Returns whether all shards can serve. */
static bool report(const struct ctl_target *asked, const struct ctl_survey *survey, bool as_json)
{
    char error[CTL_ERROR_BYTES];
    struct ctl_shards shards;
    json_t *all = as_json ? json_survey(survey) : NULL;
    bool is_well = ctl_verdict_can_serve(survey);
    if (ctl_shards_read(asked, &shards, error) && ctl_shards_are_several(&shards)) {
        json_t *list = as_json ? json_array() : NULL;
        for (uint32_t i = 0; i < shards.count; i++) {
            is_well = report_shard(&shards, &shards.shards[i], survey, list) && is_well;
        }
        is_well = report_cut_off(&shards, list) && is_well;
        if (as_json) {
            (void)json_object_update_new(
                all, json_pack("{s:i, s:o}", "shard", (int)shards.own, "shards", list));
        }
    } else {
        is_well = report_alone(&shards, survey, all) && is_well;
    }
    if (as_json) {
        (void)json_object_set_new(all, "well", json_boolean(is_well));
        (void)json_dumpf(all, stdout, JSON_INDENT(2));
        (void)putchar('\n');
    }
    json_decref(all);
    ctl_shards_release(&shards);
    return is_well;
}

static enum ctl_exit run(const struct ctl_options *options)
{
    struct ctl_target targets[CTL_ARGUMENTS_MAX] = {options->target};
    int count = options->arguments_count;
    for (int i = 0; i < count; i++) {
        if (!ctl_profile_target_at(options, options->arguments[i], &targets[i])) {
            return ctl_usage("status", "each argument must be host:port");
        }
    }
    struct ctl_survey *survey = mem_alloc(sizeof(*survey));
    int answered = ctl_survey_take(targets, count == 0 ? 1 : count, survey);
    bool is_well = answered >= 0 && (ctl_options_want_brief(options)
                                         ? ctl_status_brief(&targets[answered], survey)
                                         : report(&targets[answered], survey,
                                                  ctl_options_has(options, CTL_OPTION_JSON)));
    ctl_survey_release(survey);
    mem_free(survey);
    return is_well ? CTL_OK : CTL_NO;
}

const struct ctl_command ctl_command_status = {
    .name = "status",
    .summary = "show whether the cluster is healthy, and the state of every node",
    .usage = "[-h HOST] [-p PORT] [-a PASSWORD]\n"
             "       [--full | --brief | --json] [HOST:PORT]...",
    .help = "Gets the member list from one node, then queries every member. If HOST:PORT\n"
            "arguments are given, the first one that responds supplies the list. A member\n"
            "that is unreachable at its Redis address is also tried at the host of its Raft\n"
            "address.\n\n"
            "On a terminal, status prints a verdict (healthy, degraded or unavailable), the\n"
            "problems with their remedies, and one table of 80 columns. In a pipe, or with\n"
            "--full, it prints a wider table and what follows here.\n\n"
            "  ROLE      leader, follower or candidate; learner or joining (cannot vote);\n"
            "            none (not a member); voter (not responding, so its current role is\n"
            "            unknown)\n"
            "  ZONE      availability-zone; shown if any node has a zone or a priority\n"
            "  PRIORITY  leader-priority; shown together with ZONE\n"
            "  LAST      last index in the node's Raft log\n"
            "  COMMIT    highest index that the node knows to be committed\n"
            "  APPLIED   highest index that the node has applied to its data\n"
            "  LAG       entries that are committed (according to any node) but that this\n"
            "            node has not applied\n"
            "  SNAPSHOT  index of the node's newest snapshot, or - if unknown\n"
            "  ANSWER    ok, or why the node did not respond and what the other nodes report\n"
            "            about it. A node whose disk is nearly full refuses writes that need\n"
            "            space (disk-free-min). A quarantined node has crashed twice in one\n"
            "            command; see quorumctl skip --help. A node with no state is waiting\n"
            "            for a snapshot from another node\n\n"
            "After the table, status lists options that should be the same on all nodes but\n"
            "differ. It also shows the cluster's feature level, which rises once every member\n"
            "runs a version that supports a higher one, and the nodes whose max-feature-level\n"
            "caps it. Other warnings and problems follow (JSON: findings), and do not change\n"
            "the exit status. See docs/monitoring.md.\n\n"
            "A sharded cluster has one table for each shard, and the exit status is that of\n"
            "the worst. In JSON, the array shards has an object for each. The other fields,\n"
            "except well, describe the shard of the node that was asked. Keys that a\n"
            "transaction has kept locked for over a second are listed after their shard's\n"
            "table (JSON: blocked), with the shard that they wait for. A user who may not run\n"
            "QUORUM SHARDS gets one table, and a line for each other shard that is offline\n"
            "(JSON: offline_shards).\n\n"
            "  --full   print the wide table\n"
            "  --brief  print as on a terminal\n"
            "  --json   print the status as JSON\n",
    .exits = "0 there is a leader, and a majority of the voters responds and\n"
             "follows it; 1 there is no such leader, every responding voter is quarantined or\n"
             "has no usable data, a shard is offline, or no node responds;\n"
             "2 invalid command line.",
    .options = CTL_OPTIONS_NODE | CTL_BIT(CTL_OPTION_JSON) | CTL_BIT(CTL_OPTION_FULL) |
               CTL_BIT(CTL_OPTION_BRIEF),
    .arguments_max = CTL_ARGUMENTS_MAX,
    .run = run,
};
