/* ctl_doctor.c -- quorumctl doctor: looks a cluster and this machine over. */
#include <jansson.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/mem.h"
#include "cli/cluster/ctl_shard_verdict.h"
#include "cli/cluster/ctl_spanning.h"
#include "cli/cluster/ctl_verdict.h"
#include "cli/ctl_clock.h"
#include "cli/ctl_commands.h"
#include "cli/ctl_text.h"
#include "cli/doctor/doctor_access.h"
#include "cli/doctor/doctor_ask.h"
#include "cli/doctor/doctor_cluster.h"
#include "cli/doctor/doctor_config.h"
#include "cli/doctor/doctor_machine.h"
#include "cli/doctor/doctor_scripts.h"
#include "cli/doctor/doctor_shards.h"
#include "cli/doctor/doctor_upgrade.h"

static void print(const struct ctl_findings *findings)
{
    struct buf out = {0};
    for (int i = 0; i < findings->count; i++) {
        buf_append_format(&out, "%-8s ", health_severity_names[findings->items[i].grade]);
        ctl_finding_write(&findings->items[i], &out);
        buf_append_byte(&out, '\n');
    }
    ctl_text_flush(&out);
    buf_deinit(&out);
}

static void print_brief(const struct ctl_findings *findings)
{
    struct buf out = {0};
    ctl_findings_write_brief(findings, CTL_HINT, &out);
    buf_append_format(&out, "%s", buf_size(&out) > 0 ? "\n" : "");
    for (enum ctl_grade grade = CTL_PROBLEM; grade > CTL_WELL; grade--) {
        const int count = ctl_findings_count(findings, grade);
        buf_append_format(&out, "%d %s%s, ", count, health_severity_names[grade],
                          count == 1 ? "" : "s");
    }
    buf_append_format(&out, "%d ok (--full lists all)\n", ctl_findings_count(findings, CTL_WELL));
    ctl_text_flush(&out);
    buf_deinit(&out);
}

static void print_json(const struct ctl_findings *findings)
{
    json_t *all = json_pack("{s:b, s:o}", "well", ctl_findings_worst(findings) < CTL_WARNING,
                            "findings", ctl_findings_json(findings));
    (void)json_dumpf(all, stdout, JSON_INDENT(2));
    (void)putchar('\n');
    json_decref(all);
}

static void examine_cluster(const struct ctl_survey *survey, struct ctl_findings *out)
{
    ctl_verdict(survey, out);
    if (ctl_verdict_archive_lag_ms(survey) < HEALTH_ARCHIVE_LAG_MS) {
        ctl_findings_add(out, CTL_WELL, "the continuous archive is less than a minute behind");
    }
    doctor_judge_cluster(survey, out);
    doctor_judge_scripts(survey, out);
    doctor_judge_upgrade(survey, out);
    doctor_ask_addresses(survey, out);
    doctor_ask_nodes(survey, out);
}

/* survey: of the shard of the node at asked. */
static void examine_all(const struct ctl_target *asked, const struct ctl_survey *survey,
                        struct ctl_findings *out)
{
    char error[CTL_ERROR_BYTES];
    struct ctl_shards shards;
    (void)ctl_shards_read(asked, &shards, error);
    if (ctl_shards_are_several(&shards)) {
        doctor_find_replacements(&shards);
        doctor_examine_shards(&shards, examine_cluster, out);
    } else {
        struct doctor_access access = {0};
        struct ctl_spanning spanning = {0};
        examine_cluster(survey, out);
        doctor_access_ask(&access, survey, "");
        doctor_access_finish(&access, out);
        ctl_spanning_ask(&spanning, survey);
        ctl_spanning_finish(&spanning, out);
    }
    ctl_shard_verdict(&shards, out);
    json_decref(ctl_shard_verdict_unlisted(&shards, survey, out));
    ctl_shards_release(&shards);
}

static bool expects_archive(const struct ctl_survey *survey)
{
    const char *info = survey->leader < 0 ? NULL : survey->nodes[survey->leader].info;
    return info != NULL && ctl_info_number(info, "expected_archivers", 0) > 0;
}

/* Archivers cannot report before the cluster has formed, so a new leader has no count yet. */
static bool awaits_first_archiver(const struct ctl_survey *survey)
{
    return expects_archive(survey) &&
           ctl_info_number(survey->nodes[survey->leader].info, "archives", 0) == 0 &&
           ctl_info_number(survey->nodes[survey->leader].info, "archivers", CTL_UNKNOWN) ==
               CTL_UNKNOWN;
}

/* Nodes take a moment to learn a new member's address, and to compare peers with the members. */
static bool suggests_membership_change(const struct ctl_findings *findings)
{
    for (int i = 0; i < findings->count; i++) {
        const char *text = findings->items[i].text;
        if (strstr(text, CTL_SURVEY_NO_ADDRESS) != NULL || strstr(text, "peers lists") != NULL) {
            return true;
        }
    }
    return false;
}

static bool examine_when_settled(const struct ctl_target *target, struct ctl_survey *survey,
                                 struct ctl_findings *out, char error[1][CTL_ERROR_BYTES])
{
    enum { ARCHIVER_MS = 15 * 1000, MEMBERSHIP_MS = 3 * 1000, PAUSE_US = 250 * 1000 };
    const double begun_ms = ctl_clock_ms(CLOCK_MONOTONIC);
    bool is_changing = false;
    for (double waited_ms = 0; ctl_survey_take_quietly(target, 1, survey, error) >= 0;) {
        if (!awaits_first_archiver(survey) || waited_ms >= ARCHIVER_MS) {
            examine_all(target, survey, out);
            is_changing |= suggests_membership_change(out);
            if (!is_changing || ctl_findings_worst(out) < CTL_WARNING ||
                waited_ms >= MEMBERSHIP_MS) {
                return true;
            }
            ctl_findings_clear(out);
        }
        ctl_survey_release(survey);
        (void)usleep(PAUSE_US);
        waited_ms = ctl_clock_ms(CLOCK_MONOTONIC) - begun_ms;
    }
    return false;
}

static enum ctl_exit run(const struct ctl_options *options)
{
    struct ctl_findings findings = {0};
    struct ctl_survey *survey = mem_alloc(sizeof(*survey));
    char error[1][CTL_ERROR_BYTES];
    bool is_answered = examine_when_settled(&options->target, survey, &findings, error);
    if (!is_answered) {
        const char *remedy = ctl_remedy(error[0]);
        ctl_findings_add(&findings, CTL_PROBLEM, "%s:%d does not respond: %s", options->target.host,
                         options->target.port, error[0]);
        ctl_findings_remedy(&findings, "%s",
                            remedy[0] == '\0' ? "start the node, or connect to another one (-h, -p)"
                                              : remedy);
    }
    doctor_examine_machine(survey, options->data != NULL || options->conf != NULL, &findings);
    bool is_done = options->data == NULL || doctor_measure_disk(options->data, &findings);
    is_done = (options->conf == NULL || doctor_check_config(options->conf, &findings)) && is_done;
    if (is_answered && ctl_verdict_archive_lag_ms(survey) == CTL_UNKNOWN &&
        !expects_archive(survey)) {
        ctl_findings_add(&findings, CTL_HINT, "doctor cannot check whether you have backups");
        ctl_findings_remedy(&findings,
                            "for regular backups, run quorumctl backup --to DIR --every 1h");
    }
    if (ctl_options_has(options, CTL_OPTION_JSON)) {
        print_json(&findings);
    } else {
        (ctl_options_want_brief(options) ? print_brief : print)(&findings);
    }
    bool is_well = ctl_findings_worst(&findings) < CTL_WARNING;
    ctl_findings_clear(&findings);
    ctl_survey_release(survey);
    mem_free(survey);
    if (!is_done) {
        return CTL_FAILED;
    }
    return is_well ? CTL_OK : CTL_NO;
}

const struct ctl_command ctl_command_doctor = {
    .name = "doctor",
    .summary = "find problems in the cluster and on this machine, with remedies",
    .usage = "[-h HOST] [-p PORT] [-a PASSWORD] [--data DIR]\n"
             "       [--conf FILE] [--full | --brief | --json]",
    .help = "Grades each check as ok, hint, warning or problem, and gives a remedy where one\n"
            "is needed. On a terminal, it only counts the checks that are ok.\n\n"
            "The cluster checks cover which nodes respond, how many failures the cluster\n"
            "tolerates, versions and the feature level, connections between the nodes,\n"
            "whether this machine can reach every announced address, disks, clocks,\n"
            "certificates, unprotected ports, and nodes with weaker access options than\n"
            "others. If a node runs on this machine, doctor also checks the open file limit\n"
            "and the kernel's memory settings. See docs/monitoring.md.\n\n"
            "Hints name the scripts and functions whose keys span hash slots, and suggest a\n"
            "hash tag. Such scripts become slower once their keys are in different shards.\n\n"
            "In a sharded cluster, doctor checks every shard. It also looks for shards\n"
            "without slots, uneven slots or data, moves that stand still, keys that stay\n"
            "locked, an unfinished shard replace, and nodes whose version or\n"
            "cluster-enabled differs.\n\n"
            "  --data DIR   also measure the flush latency of DIR's disk, using a small\n"
            "               temporary file\n"
            "  --conf FILE  also check the configuration file FILE with quorum --check-config\n"
            "  --full       print one line for each check, which is the default in a pipe\n"
            "  --brief      print as on a terminal\n"
            "  --json       print the results as JSON\n",
    .exits = "0 no warning or problem was found; 1 there is a warning or a\n"
             "problem; 2 invalid command line; 4 DIR is not writable, or FILE cannot be\n"
             "checked.",
    .options = CTL_OPTIONS_NODE | CTL_BIT(CTL_OPTION_DATA) | CTL_BIT(CTL_OPTION_CONF) |
               CTL_BIT(CTL_OPTION_JSON) | CTL_BIT(CTL_OPTION_FULL) | CTL_BIT(CTL_OPTION_BRIEF),
    .run = run,
};
