/* test_doctor_limits.c -- both sides of each threshold of quorumctl doctor. */
#include <stdio.h>
#include <unistd.h>

#include "cli/cluster/ctl_verdict.h"
#include "cli/doctor/doctor_cluster.h"
#include "cli/doctor/doctor_machine.h"
#include "lib/unit_text.h"
#include "unit/cli/recorded.h"

static struct ctl_findings findings;

/* Empties the findings and returns them, a line each. */
static const char *take_findings(void)
{
    struct buf text = {0};
    for (int i = 0; i < findings.count; i++) {
        buf_append_format(&text, "%s: %s\n", health_severity_names[findings.items[i].grade],
                          findings.items[i].text);
    }
    ctl_findings_clear(&findings);
    return unit_text_take(&text);
}

/* The findings about a cluster of one leader whose INFO has these lines. */
static const char *judged(const char *lines)
{
    static struct ctl_survey survey;
    char info[512];
    const char *const infos[] = {info};
    (void)snprintf(info, sizeof(info), "%s\nraft_role:leader\nraft_leader_id:a\nraft_term:1\n",
                   lines);
    recorded_survey(infos, 1, &survey);
    ctl_verdict(&survey, &findings);
    doctor_judge_cluster(&survey, &findings);
    ctl_survey_release(&survey);
    return take_findings();
}

#define FLUSHED "raft_db_commits:1\nraft_db_fsync_usec:"
#define SAFE "memory_limit:536870912\nmemory_safe_limit:1000\n"
#define FULL "maxmemory_policy:noeviction\nmaxmemory:1000\nused_memory:"
#define DAYS "tls_certificate_days_left:"

UNIT_TEST(doctor_limits, a_finding_begins_exactly_at_its_threshold)
{
    static const struct {
        const char *without; /* lines of INFO */
        const char *with;
        const char *finding;
    } cases[] = {
        {FLUSHED "20000", FLUSHED "20001", "...warning: the disk of a takes 20 ms..."},
        {FLUSHED "20001", FLUSHED "20000", "...ok: the nodes' disks flush the log in 20.0 ms..."},
        {"raft_db_commits:1", FLUSHED "0", "...flush the log..."},
        {"raft_db_commits:0\nraft_db_fsync_usec:5", FLUSHED "5", "...flush the log..."},
        {"disk_free_bytes:9\nused_memory_dataset:9", "disk_free_bytes:8\nused_memory_dataset:9",
         "...the next snapshot may not fit..."},
        {"disk_free_bytes:9", "disk_free_bytes:9\nraft_disk_state:low", "...may not fit..."},
        {"", "disk_free_bytes:9", "...ok: every node's disk has..."},
        {"memory_limit:536870912", "memory_limit:536870911", "...hint: a has a memory limit..."},
        {"memory_limit:536870912", SAFE, "...ok: the data can grow to..."},
        {SAFE "memory_safe_limit_reached:1", SAFE, "...ok: the data can grow to..."},
        {SAFE "memory_safe_limit_used:999", SAFE "memory_safe_limit_used:1000",
         "...has reached..."},
        {SAFE "memory_safe_limit_used:900", SAFE "memory_safe_limit_used:901", "...uses 90 %..."},
        {SAFE "memory_safe_limit_used:901\nmaxmemory:1000", SAFE "memory_safe_limit_used:901",
         "...uses 90 %..."},
        {SAFE "maxmemory:1000", SAFE "maxmemory:1001", "...maxmemory is more than..."},
        {"address_limit_is_low:0", "address_limit_is_low:1", "...address space limit..."},
        {FULL "900", FULL "901", "...90 % of maxmemory..."},
        {"maxmemory_policy:allkeys-lru\n" FULL "901", FULL "901", "...% of maxmemory..."},
        {"maxclients:100\nconnected_clients:90", "maxclients:100\nconnected_clients:91",
         "...a has 91 of 100 clients..."},
        {"connected_clients:5", "maxclients:5\nconnected_clients:5", "...(maxclients)..."},
        {DAYS "30", DAYS "29", "...warning: the certificate of a expires in..."},
        {DAYS "29", DAYS "30", "...ok: all certificates are valid for..."},
        {DAYS "0", DAYS "-1", "...problem: the certificate of a..."},
        {DAYS "-1", DAYS "0", "...warning: the certificate of a expires in 0 days..."},
        {"raft_is_ready:yes", "raft_is_ready:no", "...a is not ready..."},
        {"raft_is_ready:no\nraft_quarantined_index:3", "raft_is_ready:no", "...is not ready..."},
        {"raft_level:3\nraft_level_waits_for:b", "raft_level:3", "...ok: the nodes run..."},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        EXPECT_NO_TEXT(judged(cases[i].without), cases[i].finding);
        EXPECT_TEXT(judged(cases[i].with), cases[i].finding);
    }
    EXPECT_NO_TEXT(judged(""), "...reach each other...");
}

UNIT_TEST(doctor_limits, clocks_may_be_two_seconds_apart)
{
    struct doctor_clock clocks[] = {{"a", 0, 0}, {"b", 0, 0}, {"c", 2001, 1}};
    doctor_judge_clocks(clocks, 3, &findings);
    EXPECT_TEXT(take_findings(), "ok: the nodes' clocks agree within 2002 ms\n");
    clocks[2].error_ms = 0;
    doctor_judge_clocks(clocks, 3, &findings);
    EXPECT_TEXT(take_findings(), "warning: the clock of c is 2.0 s ahead of the others\n");
    doctor_judge_clocks(clocks, 1, &findings);
    EXPECT_TEXT(take_findings(), "");
}

UNIT_TEST(doctor_limits, open_files_must_suffice_for_the_clients_and_the_rest)
{
    doctor_judge_files("a", "Max open files 1260 1260 files\n", 100, &findings);
    EXPECT_TEXT(take_findings(), "");
    doctor_judge_files("a", "Max open files 1259 1259 files\n", 100, &findings);
    EXPECT_TEXT(take_findings(), "warning: a can open only 1259 files...");
}

/* The findings about this machine for a node with this process id and uptime. */
static const char *examined(pid_t process, long uptime)
{
    static struct ctl_survey survey;
    char info[128];
    const char *const infos[] = {NULL, info};
    (void)snprintf(info, sizeof(info), "process_id:%d\nuptime_in_seconds:%ld\n", process, uptime);
    recorded_survey(infos, 2, &survey);
    doctor_examine_machine(&survey, false, &findings);
    ctl_survey_release(&survey);
    return take_findings();
}

UNIT_TEST(doctor_limits, a_process_of_another_age_is_not_the_node)
{
    EXPECT_TEXT(examined(getpid(), 10 * 1000 * 1000), "");
    EXPECT_TEXT(examined(0, 0), "");
    EXPECT_TEXT(examined(INT32_MAX, 0), "");
}
