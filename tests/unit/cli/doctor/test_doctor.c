/* test_doctor.c -- what quorumctl doctor makes of what it finds. */
#include "cli/doctor/doctor_cluster.h"

#include <unistd.h>

#include "cli/doctor/doctor_config.h"
#include "cli/doctor/doctor_machine.h"
#include "cli/doctor/doctor_options.h"
#include "lib/unit.h"
#include "unit/cli/recorded.h"

/* As a node of a healthy cluster of three writes it, but for the lines that nobody reads here. */
#define SERVER "quorum_version:0.2.0\r\nquorum_commit:dd4c5df1\r\n"
#define DISK                                                                                       \
    "raft_db_commits:8\r\nraft_db_fsync_usec:17041\r\nraft_db_fsync_usec_max:7568\r\n"             \
    "disk_free_bytes:81674969088\r\ndisk_is_low:0\r\ndisk_has_reserve:1\r\n"                       \
    "used_memory_dataset:232\r\n"
#define RAFT "raft_level:3\r\nraft_level_waits_for:\r\n"
#define LINKS "raft_links:4\r\n"
#define HEALTHY SERVER DISK RAFT LINKS

static struct ctl_findings findings;

static const char *text(int at)
{
    return at < findings.count ? findings.items[at].text : "";
}

/* Judges a healthy node and two more. */
static enum ctl_grade judge(const char *second, const char *third)
{
    static struct ctl_survey survey;
    const char *const infos[] = {HEALTHY, second, third};
    recorded_survey(infos, 3, &survey);
    ctl_findings_clear(&findings);
    doctor_judge_cluster(&survey, &findings);
    ctl_survey_release(&survey);
    return ctl_findings_worst(&findings);
}

UNIT_TEST(doctor_cluster, a_healthy_one_is_well)
{
    CU_ASSERT_EQUAL(judge(HEALTHY, HEALTHY), CTL_WELL);
    CU_ASSERT_EQUAL(findings.count, 4);
    CU_ASSERT_STRING_EQUAL(text(0), "the nodes run 0.2.0+dd4c5df1, feature level 3");
    CU_ASSERT_STRING_EQUAL(text(2), "the nodes' disks flush the log in 2.1 ms or less on average");
    CU_ASSERT_EQUAL(judge(HEALTHY, HEALTHY "tls_certificate_days_left:80\r\n"), CTL_WELL);
    CU_ASSERT_STRING_EQUAL(text(4), "all certificates are valid for 80 days or more");
    ctl_findings_clear(&findings);
}

UNIT_TEST(doctor_cluster, names_an_upgrade_that_is_not_finished)
{
    CU_ASSERT_EQUAL(judge(HEALTHY, "quorum_version:0.1.0\r\n" DISK RAFT LINKS), CTL_WARNING);
    CU_ASSERT_PTR_NOT_NULL(strstr(text(0), "but c runs 0.1.0"));
    CU_ASSERT_EQUAL(judge(SERVER DISK LINKS "raft_level:4\r\nraft_level_waits_for:c\r\n", HEALTHY),
                    CTL_WARNING);
    CU_ASSERT_STRING_EQUAL(text(0), "feature level 4: the next level is waiting for c");
    ctl_findings_clear(&findings);
}

/* With one node down, the other two have half of the connections, and that is all there can be. */
UNIT_TEST(doctor_cluster, finds_a_link_that_is_missing)
{
    CU_ASSERT_EQUAL(judge(HEALTHY, SERVER DISK RAFT "raft_links:3\r\n"), CTL_PROBLEM);
    CU_ASSERT_STRING_EQUAL(text(1), "c has 3 of 4 connections to the other responding nodes");
    CU_ASSERT_EQUAL(judge(SERVER DISK RAFT "raft_links:2\r\n", NULL), CTL_WELL);
    ctl_findings_clear(&findings);
}

UNIT_TEST(doctor_cluster, finds_slow_and_full_disks)
{
    CU_ASSERT_EQUAL(judge(HEALTHY, SERVER RAFT LINKS
                          "raft_db_commits:10\r\n"
                          "raft_db_fsync_usec:900000\r\ndisk_free_bytes:1000000\r\n"
                          "used_memory_dataset:2000000\r\n"),
                    CTL_WARNING);
    CU_ASSERT_STRING_EQUAL(text(2), "the disk of c takes 90 ms to flush the log");
    ctl_findings_clear(&findings);
}

UNIT_TEST(doctor_cluster, names_the_largest_part_of_a_write)
{
    CU_ASSERT_EQUAL(judge(HEALTHY "write_batches:3\r\nwrite_log_usec:5000\r\n",
                          HEALTHY "write_batches:1\r\nwrite_log_usec:3000\r\n"
                                  "write_apply_usec:6000\r\nslowest_write_log_usec:20000\r\n"
                                  "slowest_write_replication_usec:300000\r\n"),
                    CTL_HINT);
    CU_ASSERT_STRING_EQUAL(
        text(3), "a write takes 3.5 ms on average; the largest part is the log write, with 2.0 ms");
    CU_ASSERT_STRING_EQUAL(
        text(4), "a recent write on c took 320 ms; the largest part was replication, with 300 ms");
    ctl_findings_clear(&findings);
}

UNIT_TEST(doctor_clocks, are_compared_with_each_other)
{
    struct doctor_clock clocks[] = {{"a", 9000, 1}, {"b", 9003, 1}, {"c", 5000, 1}};
    ctl_findings_clear(&findings);
    doctor_judge_clocks(clocks, 3, &findings);
    CU_ASSERT_EQUAL(findings.count, 1);
    CU_ASSERT_STRING_EQUAL(text(0), "the clock of c is 4.0 s behind the others");
    /* A slow answer may be all that is wrong. */
    clocks[2].error_ms = 3000;
    ctl_findings_clear(&findings);
    doctor_judge_clocks(clocks, 3, &findings);
    CU_ASSERT_EQUAL(ctl_findings_worst(&findings), CTL_WELL);
    clocks[2] = (struct doctor_clock){"c", 9001, 2};
    ctl_findings_clear(&findings);
    doctor_judge_clocks(clocks, 3, &findings);
    CU_ASSERT_STRING_EQUAL(text(0), "the nodes' clocks agree within 3 ms");
    ctl_findings_clear(&findings);
}

/* ---- Options ---- */

struct option {
    const char *name;
    const char *value;
};

/* Judges a node with such options, which has no reserve on its disk. */
static enum ctl_grade judge_options(const struct option *options, size_t count, bool has_password)
{
    struct buf answer = {0};
    void *reply = NULL;
    redisReader *reader = redisReaderCreate();
    char info[] = "disk_has_reserve:0\r\n";
    struct ctl_node node = {.member = {.id = "a"}, .info = info};
    buf_append_format(&answer, "*%zu\r\n", 2 * count);
    for (size_t i = 0; i < count; i++) {
        buf_append_format(&answer, "$%zu\r\n%s\r\n$%zu\r\n%s\r\n", strlen(options[i].name),
                          options[i].name, strlen(options[i].value), options[i].value);
    }
    (void)redisReaderFeed(reader, (const char *)buf_slice(&answer).bytes, buf_size(&answer));
    CU_ASSERT_EQUAL_FATAL(redisReaderGetReply(reader, &reply), REDIS_OK);
    CU_ASSERT_PTR_NOT_NULL_FATAL(reply);
    ctl_findings_clear(&findings);
    doctor_judge_options(&node, reply, has_password, &findings);
    freeReplyObject(reply);
    redisReaderFree(reader);
    buf_deinit(&answer);
    return ctl_findings_worst(&findings);
}

#define JUDGE_OPTIONS(has_password, ...)                                                           \
    judge_options((const struct option[]){__VA_ARGS__},                                            \
                  sizeof((const struct option[]){__VA_ARGS__}) / sizeof(struct option),            \
                  has_password)

UNIT_TEST(doctor_options, finds_ports_that_nobody_guards)
{
    CU_ASSERT_EQUAL(JUDGE_OPTIONS(false, {"bind", "127.0.0.1 -::1"},
                                  {"raft-bind", "localhost -::1"}, {"protected-mode", "no"},
                                  {"requirepass", ""}, {"cluster-auth", "yes"},
                                  {"disk-reserve", "0"}),
                    CTL_WELL);
    CU_ASSERT_EQUAL(JUDGE_OPTIONS(false, {"bind", "* -::*"}, {"raft-bind", "127.0.0.1 10.0.0.1"},
                                  {"protected-mode", "no"}, {"requirepass", ""},
                                  {"cluster-auth", "yes"}, {"tls-replication", "no"},
                                  {"cluster-secret", ""}, {"disk-reserve", "0"}),
                    CTL_PROBLEM);
    CU_ASSERT_EQUAL(findings.count, 2);
    CU_ASSERT_STRING_EQUAL(text(1), "anyone who can connect to a can read and change all data");
    CU_ASSERT_EQUAL(JUDGE_OPTIONS(true, {"bind", "*"}, {"raft-bind", "*"}, {"protected-mode", "no"},
                                  {"requirepass", ""}, {"cluster-auth", "required"},
                                  {"disk-reserve", "0"}),
                    CTL_WELL);
    ctl_findings_clear(&findings);
}

UNIT_TEST(doctor_options, misses_the_reserve_that_was_asked_for)
{
    CU_ASSERT_EQUAL(JUDGE_OPTIONS(false, {"bind", ""}, {"disk-reserve", "67108864"}), CTL_WARNING);
    CU_ASSERT_PTR_NOT_NULL(strstr(text(0), "the disk of a has no space for its reserve"));
    ctl_findings_clear(&findings);
}

/* ---- This machine ---- */

UNIT_TEST(doctor_machine, judges_how_the_kernel_gives_memory)
{
    ctl_findings_clear(&findings);
    doctor_judge_kernel("0\n", "always [madvise] never\n", &findings);
    doctor_judge_kernel("", "", &findings);
    CU_ASSERT_EQUAL(ctl_findings_worst(&findings), CTL_WELL);
    CU_ASSERT_EQUAL(findings.count, 2);
    ctl_findings_clear(&findings);
    doctor_judge_kernel("2\n", "always madvise [never]\n", &findings);
    CU_ASSERT_EQUAL(findings.count, 2);
    CU_ASSERT_EQUAL(ctl_findings_worst(&findings), CTL_WARNING);
    ctl_findings_clear(&findings);
}

UNIT_TEST(doctor_machine, finds_limits_that_cost_clients)
{
    ctl_findings_clear(&findings);
    doctor_judge_files("a", "Max open files            11128                1048576     files\n",
                       10000, &findings);
    doctor_judge_files("a", "Max open files            65536                65536       files\n",
                       10000, &findings);
    doctor_judge_files("a", "", 10000, &findings);
    CU_ASSERT_EQUAL(findings.count, 0);
    doctor_judge_files("a", "Max open files            4096                 4096        files\n",
                       3780, &findings);
    CU_ASSERT_STRING_EQUAL(text(0), "a can open only 4096 files, which limits it to 3780 clients");
    ctl_findings_clear(&findings);
}

UNIT_TEST(doctor_machine, measures_a_disk_and_leaves_nothing)
{
    char directory[] = "/tmp/quorum-doctor-XXXXXX";
    CU_ASSERT_PTR_NOT_NULL_FATAL(mkdtemp(directory));
    ctl_findings_clear(&findings);
    CU_ASSERT_TRUE(doctor_measure_disk(directory, &findings));
    CU_ASSERT_EQUAL(findings.count, 1);
    CU_ASSERT_EQUAL(rmdir(directory), 0);
    CU_ASSERT_FALSE(doctor_measure_disk(directory, &findings));
    CU_ASSERT_EQUAL(findings.count, 1);
    ctl_findings_clear(&findings);
}

/* ---- Configuration files ---- */

UNIT_TEST(doctor_config, takes_over_what_the_node_says)
{
    ctl_findings_clear(&findings);
    doctor_judge_config("f", slice_of_string("configuration ok: a of a cluster of 3\n"), true,
                        &findings);
    CU_ASSERT_STRING_EQUAL(text(0), "f is a valid configuration");
    doctor_judge_config("f",
                        slice_of_string("warning: odd sizes are better\nconfiguration ok: a\n"),
                        true, &findings);
    CU_ASSERT_STRING_EQUAL(text(1), "f: odd sizes are better");
    CU_ASSERT_EQUAL(findings.items[1].grade, CTL_WARNING);
    CU_ASSERT_EQUAL(findings.count, 2);
    doctor_judge_config("f", slice_of_string("\n*** FATAL ***\n>>> 'x 3'\nunknown option 'x'"),
                        false, &findings);
    CU_ASSERT_STRING_EQUAL(text(3), "f: unknown option 'x'");
    CU_ASSERT_EQUAL(ctl_findings_worst(&findings), CTL_PROBLEM);
    ctl_findings_clear(&findings);
}
