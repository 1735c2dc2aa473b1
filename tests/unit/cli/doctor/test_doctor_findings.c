/* test_doctor_findings.c -- findings that depend on several nodes, options or this machine. */
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include "cli/cluster/ctl_quarantine.h"
#include "cli/cluster/ctl_verdict.h"
#include "cli/doctor/doctor_ask.h"
#include "cli/doctor/doctor_cluster.h"
#include "cli/doctor/doctor_config.h"
#include "cli/doctor/doctor_machine.h"
#include "cli/doctor/doctor_scripts.h"
#include "lib/unit_text.h"
#include "unit/cli/canned_node.h"
#include "unit/cli/process_state.h"
#include "unit/cli/recorded.h"

#define FOLLOWS "raft_role:follower\nraft_leader_id:a\nraft_term:2\n"
#define LEADS "raft_role:leader\nraft_leader_id:a\nraft_term:2\n"

static struct ctl_findings findings;
static struct ctl_survey survey;

/* Empties the findings and returns them with their remedies, a line each. */
static const char *take_findings(void)
{
    struct buf text = {0};
    for (int i = 0; i < findings.count; i++) {
        buf_append_format(&text, "%s: ", health_severity_names[findings.items[i].grade]);
        ctl_finding_write(&findings.items[i], &text);
        buf_append_byte(&text, '\n');
    }
    ctl_findings_clear(&findings);
    return unit_text_take(&text);
}

#define RECORD(...)                                                                                \
    recorded_survey((const char *const[]){__VA_ARGS__},                                            \
                    sizeof((const char *const[]){__VA_ARGS__}) / sizeof(const char *), &survey)

/* Judges the survey and releases it. */
static const char *judged(void)
{
    ctl_verdict(&survey, &findings);
    doctor_judge_cluster(&survey, &findings);
    doctor_judge_scripts(&survey, &findings);
    ctl_survey_release(&survey);
    return take_findings();
}

/* ---- The cluster ---- */

UNIT_TEST(doctor_findings, nodes_are_compared_only_with_those_that_answer)
{
    RECORD(NULL, "quorum_version:1\nquorum_commit:x\n", "quorum_version:1\nquorum_commit:x\n");
    EXPECT_TEXT(judged(), "...ok: ... 1+x,...");
    RECORD("quorum_version:1\nquorum_commit:x\n", "quorum_version:1\nquorum_commit:y\n");
    EXPECT_TEXT(judged(), "...warning: a ... 1+x, ... b ... 1+y...");
    RECORD("quorum_version:1\nquorum_commit:x\n", "quorum_version:2\nquorum_commit:x\n");
    EXPECT_TEXT(judged(), "...warning: a ... 1+x, ... b ... 2+x...");
    RECORD("os:Linux x86_64\n", NULL, "os:Linux x86_64\n");
    EXPECT_NO_TEXT(judged(), "...architectures...");
    RECORD(NULL, NULL);
    EXPECT_NO_TEXT(judged(), "...level...");
}

#define ZONE(name) "availability_zone:" name "\n"

/* Judges the survey, in which the first voters nodes vote and the others are learners. */
static const char *judged_with_voters(int voters)
{
    for (int i = 0; i < survey.nodes_count; i++) {
        struct ctl_member *member = &survey.nodes[i].member;
        (void)snprintf(member->role, sizeof(member->role), "%s", i < voters ? "voter" : "learner");
    }
    ctl_survey_judge(&survey);
    return judged();
}

UNIT_TEST(doctor_findings, the_loss_of_a_zone_must_leave_a_majority)
{
    RECORD(ZONE("x"), ZONE("y"), ZONE("z"), ZONE("x"), ZONE(""));
    EXPECT_TEXT(judged_with_voters(3), "...ok: the loss of any one zone...");
    RECORD(ZONE("x"), ZONE("y"), ZONE("z"), ZONE("x"));
    EXPECT_TEXT(judged_with_voters(4), "...warning: zone x holds 2 of 4 voters...three or more...");
    RECORD(ZONE("x"), ZONE("y"), ZONE("y"));
    EXPECT_TEXT(judged_with_voters(3), "...warning: zone y holds 2 of 3 voters...");
    RECORD(ZONE("x"), ZONE("y"), ZONE(""));
    EXPECT_TEXT(judged_with_voters(3), "...warning: c has no availability zone...");
    RECORD(ZONE("x"), ZONE("y"), NULL);
    EXPECT_NO_TEXT(judged_with_voters(3), "...zone...");
    RECORD(ZONE(""), ZONE(""), ZONE(""), ZONE("x"));
    EXPECT_NO_TEXT(judged_with_voters(3), "...zone...");
}

UNIT_TEST(doctor_findings, a_summary_names_the_worst_node_and_is_left_out_after_a_warning)
{
    RECORD("tls_certificate_days_left:90\n", "tls_certificate_days_left:40\n",
           "tls_certificate_days_left:60\n");
    EXPECT_TEXT(judged(), "...ok: ... 40 days...");
    RECORD("disk_free_bytes:1\nused_memory_dataset:2\nraft_links:0\n", "disk_free_bytes:9\n");
    const char *text = judged();
    EXPECT_NO_TEXT(text, "...or more free...");
    EXPECT_NO_TEXT(text, "...the nodes can reach each other...");
}

UNIT_TEST(doctor_findings, a_node_that_the_leader_does_not_hear_is_a_problem_if_it_answers)
{
    RECORD(LEADS, FOLLOWS, NULL);
    survey.nodes[1].member.reachable[0] = '0';
    survey.nodes[2].member.reachable[0] = '0';
    const char *text = judged();
    EXPECT_TEXT(text, "...problem: b has 2 of 2 ...");
    EXPECT_NO_TEXT(text, "...problem: c...");
}

UNIT_TEST(doctor_findings, the_remedy_for_a_silent_node_depends_on_the_cause)
{
    RECORD(LEADS, FOLLOWS, NULL);
    (void)snprintf(survey.nodes[2].error, CTL_ERROR_BYTES, "WRONGPASS no");
    EXPECT_TEXT(judged(), "...WRONGPASS no; ...requirepass...");
    RECORD(NULL, FOLLOWS, FOLLOWS);
    (void)snprintf(survey.nodes[0].role, sizeof(survey.nodes[0].role), "leader");
    EXPECT_TEXT(judged(), "...refused; ...firewall blocks...");
    RECORD(LEADS "raft_has_state:no\n", FOLLOWS "raft_has_state:no\n", NULL);
    EXPECT_NO_TEXT(judged(), "...quorumctl remove...");
    RECORD(LEADS, NULL, NULL);
    EXPECT_TEXT(judged(), "problem: no majority: 1 of 3 ...");
}

UNIT_TEST(doctor_findings, a_maxmemory_of_zero_is_no_limit)
{
    RECORD(LEADS "maxmemory_policy:noeviction\nmaxmemory:0\nused_memory:1\n");
    EXPECT_NO_TEXT(judged(), "...maxmemory...");
}

UNIT_TEST(doctor_findings, the_state_of_a_learner_does_not_replace_that_of_the_voters)
{
    RECORD(LEADS "raft_has_state:no\n", FOLLOWS "raft_has_state:yes\n", NULL);
    ctl_verdict(&survey, &findings);
    EXPECT_NO_TEXT(take_findings(), "...usable data...");
    CU_ASSERT_FALSE(ctl_quarantine_lacks_state(&survey.nodes[2]));
    (void)snprintf(survey.nodes[1].member.role, sizeof(survey.nodes[1].member.role), "learner");
    EXPECT_TEXT(judged(), "...no responding voter has usable data...");
}

UNIT_TEST(doctor_findings, only_the_counted_nodes_of_a_survey_are_judged)
{
    static const char troubled[] =
        "raft_role:leader\nraft_term:9\nquorum_version:9\nraft_level:9\nraft_links:0\n"
        "raft_db_commits:1\nraft_db_fsync_usec:999999\ndisk_free_bytes:0\nmemory_limit:1\n"
        "tls_certificate_days_left:0\nos:Linux other\naddress_limit_is_low:1\n"
        "raft_quarantined_index:3\nraft_commit_index:99\n";
    char expected[1024];
    const char *waits_for;
    struct buf text = {0};
    RECORD("os:Linux x86_64\nraft_has_state:no\n");
    (void)snprintf(expected, sizeof(expected), "%s", judged());
    RECORD("os:Linux x86_64\nraft_has_state:no\n", troubled);
    (void)snprintf(survey.nodes[1].member.redis, sizeof(survey.nodes[1].member.redis), "none");
    survey.nodes_count = 1;
    ctl_survey_judge(&survey);
    CU_ASSERT_EQUAL(ctl_survey_level(&survey, &waits_for), CTL_UNKNOWN);
    ctl_verdict_write(&survey, HEALTH_STATE, &text);
    EXPECT_NO_TEXT(unit_text_take(&text), "...quarantined...");
    doctor_ask_addresses(&survey, &findings);
    EXPECT_TEXT(take_findings(), "ok: ...");
    EXPECT_TEXT(judged(), expected);
    CU_ASSERT_PTR_NOT_NULL(survey.nodes[1].info);
    survey.nodes_count = 2;
    ctl_survey_release(&survey);
}

/* ---- Options ---- */

/* The findings about two nodes whose options are "NAME=VALUE ..."; NULL refuses CONFIG GET. */
static const char *asked(const char *first, const char *second)
{
    static struct canned_node nodes[2];
    struct buf replies[2] = {{0}};
    RECORD(LEADS, FOLLOWS);
    for (int i = 0; i < 2; i++) {
        const char *options = i == 0 ? first : second;
        int words = 1;
        for (const char *at = options; at != NULL && *at != '\0'; at++) {
            words += *at == ' ' || *at == '=';
        }
        buf_append_format(&replies[i], options == NULL ? "-NOPERM %d\r\n" : "*%d\r\n", words);
        for (const char *at = options; at != NULL && words-- > 0; at += strcspn(at, " =") + 1) {
            int size = (int)strcspn(at, " =");
            buf_append_format(&replies[i], "$%d\r\n%.*s\r\n", size, size, at);
        }
        buf_append_byte(&replies[i], '\0');
        canned_open(&nodes[i], true);
        nodes[i].replies[0] =
            (struct canned_reply){"CONFIG GET", (const char *)buf_slice(&replies[i]).bytes};
        survey.nodes[i].at = (struct ctl_target){.host = "127.0.0.1", .port = nodes[i].port};
    }
    doctor_ask_nodes(&survey, &findings);
    ctl_survey_release(&survey);
    for (int i = 0; i < 2; i++) {
        canned_close(&nodes[i]);
        buf_deinit(&replies[i]);
    }
    return take_findings();
}

#define SAFE "bind=127.0.0.1"
#define RAFT "raft-bind=* "

UNIT_TEST(doctor_findings, an_open_port_gets_the_remedy_that_is_nearest)
{
    static const char *const cases[][2] = {
        {RAFT "tls-replication=required", "ok: ..."},
        {RAFT "cluster-secret=s cluster-auth=yes tls-replication=yes", "...set cluster-auth..."},
        {RAFT "cluster-secret=s cluster-auth=no tls-replication=yes", "...set tls-replication..."},
        {RAFT "cluster-secret= cluster-auth=yes tls-replication=no", "...same cluster-secret..."},
        {"bind=* requirepass= protected-mode=no", "problem: ...requirepass..."},
        {"bind=* requirepass=x protected-mode=no", "ok: ..."},
        {"bind=* requirepass= protected-mode=yes", "ok: ..."},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        const char *text = asked(cases[i][0], SAFE);
        EXPECT_TEXT(text, cases[i][1]);
        EXPECT_NO_TEXT(text, "...\nok: ...");
    }
    EXPECT_NO_TEXT(asked(NULL, SAFE), "...ok: ...");
}

UNIT_TEST(doctor_findings, a_cut_warning_of_the_configuration_check_is_not_a_finding)
{
    doctor_judge_config("f", SLICE_LITERAL("warning: "), true, &findings);
    EXPECT_TEXT(take_findings(), "ok: ...");
    doctor_judge_config("f", slice_of(SLICE_LITERAL("warning: x").bytes, 4), true, &findings);
    EXPECT_TEXT(take_findings(), "ok: ...");
}

/* ---- This machine ---- */

UNIT_TEST(doctor_findings, one_bad_kernel_setting_is_enough_for_a_warning_and_no_ok)
{
    doctor_judge_kernel("2\n", "[always]\n", &findings);
    CU_ASSERT_EQUAL(findings.count, 1);
    EXPECT_TEXT(take_findings(), "warning: ...overcommit...");
    doctor_judge_kernel("0\n", "[never]\n", &findings);
    CU_ASSERT_EQUAL(findings.count, 1);
    EXPECT_TEXT(take_findings(), "warning: ...huge pages...");
}

/* The findings about a node that names a process that has just started, and may open 100 files. */
static const char *examined(int64_t uptime_seconds)
{
    char info[128];
    int ends[2];
    CU_ASSERT_EQUAL_FATAL(pipe(ends), 0);
    pid_t child = fork();
    CU_ASSERT_FATAL(child >= 0);
    if (child == 0) {
        (void)close(ends[1]);
        _exit((int)read(ends[0], info, 1));
    }
    CU_ASSERT_EQUAL(prlimit(child, RLIMIT_NOFILE, &(struct rlimit){100, 100}, NULL), 0);
    (void)snprintf(info, sizeof(info), "process_id:%d\nuptime_in_seconds:%lld\nmaxclients:7\n",
                   child, (long long)uptime_seconds);
    RECORD(info);
    doctor_examine_machine(&survey, false, &findings);
    ctl_survey_release(&survey);
    (void)close(ends[0]);
    (void)close(ends[1]);
    CU_ASSERT_EQUAL(waitpid(child, NULL, 0), child);
    return take_findings();
}

UNIT_TEST(doctor_findings, the_limits_of_a_node_on_this_machine_are_read_from_its_process)
{
    int descriptors = process_count_descriptors();
    const char *text = examined(1);
    CU_ASSERT_EQUAL(process_count_descriptors(), descriptors);
    EXPECT_TEXT(text, "warning: a ... 100 files...kernel...");
    EXPECT_NO_TEXT(text, "...high enough for maxclients...");
    EXPECT_TEXT(examined(3600), "");
}

/* Measures the disk; returns what was printed. */
static const char *measured(const char *directory, bool is_written)
{
    unit_capture_begin();
    bool result = doctor_measure_disk(directory, &findings);
    const char *errors = unit_capture_end().errors;
    CU_ASSERT_EQUAL(result, is_written);
    CU_ASSERT_EQUAL(findings.count, is_written ? 1 : 0);
    ctl_findings_clear(&findings);
    return errors;
}

/* Takes the finding about a disk, whose grade and numbers must fit together. */
static void check_measurement(void)
{
    CU_ASSERT_EQUAL_FATAL(findings.count, 1);
    const char *median = strstr(findings.items[0].text, " in ");
    const char *worst = strrchr(findings.items[0].text, ',');
    CU_ASSERT_PTR_NOT_NULL_FATAL(median);
    CU_ASSERT_PTR_NOT_NULL_FATAL(worst);
    double median_ms = strtod(median + strlen(" in "), NULL);
    CU_ASSERT(median_ms <= strtod(worst + 1, NULL));
    CU_ASSERT(median_ms >= HEALTH_FLUSH_SLOW_MS || findings.items[0].grade == CTL_WELL);
    ctl_findings_clear(&findings);
}

/* Only a real disk has flushes of different lengths, and one series may be in order by chance. */
UNIT_TEST(doctor_findings, the_median_flush_is_never_slower_than_the_worst)
{
    for (int i = 0; i < 12; i++) {
        CU_ASSERT(doctor_measure_disk("/tmp", &findings));
        check_measurement();
    }
}

UNIT_TEST(doctor_findings, a_disk_is_measured_only_if_every_write_succeeds)
{
    char directory[PATH_MAX] = "/dev/shm/quorum-doctor-XXXXXX";
    if (mkdtemp(directory) == NULL) {
        unit_skip("there is no /dev/shm");
        return;
    }
    size_t size = strlen(directory);
    process_set_input(-1); /* Its file gets descriptor 0 then. */
    CU_ASSERT(doctor_measure_disk(directory, &findings));
    CU_ASSERT_EQUAL(fcntl(STDIN_FILENO, F_GETFD), -1);
    check_measurement();
    process_restore();
    process_limit_file_size(3 * 4096);
    EXPECT_TEXT(measured(directory, false), "...File too large\n");
    process_restore();
    memset(directory + size, '/', PATH_MAX - sizeof("/quorumctl-XXXXXX") - size);
    EXPECT_TEXT(measured(directory, true), "");
    directory[strlen(directory)] = '/';
    EXPECT_TEXT(measured(directory, false), "...name too long\n");
    directory[size] = '\0';
    CU_ASSERT_EQUAL(rmdir(directory), 0);
}
