/* test_ctl_verdict.c -- what is said of a cluster, by what its nodes say of themselves. */
#include "cli/cluster/ctl_verdict.h"

#include "lib/unit.h"
#include "lib/unit_text.h"
#include "unit/cli/recorded.h"

#define LEADS "raft_role:leader\r\nraft_leader_id:a\r\nraft_term:3\r\nraft_is_ready:yes\r\n"
#define FOLLOWS "raft_role:follower\r\nraft_leader_id:a\r\nraft_term:3\r\nraft_is_ready:yes\r\n"

static struct ctl_findings findings;

/* Judges nodes by their INFO, up to five; returns the worst grade. */
static enum ctl_grade judge(int count, const char *const *infos)
{
    static struct ctl_survey survey;
    recorded_survey(infos, count, &survey);
    ctl_findings_clear(&findings);
    ctl_verdict(&survey, &findings);
    ctl_survey_release(&survey);
    return ctl_findings_worst(&findings);
}

#define JUDGE(count, ...) judge(count, (const char *const[]){__VA_ARGS__})

/* The text of a finding; "" beyond the last one. */
static const char *text(int at)
{
    return at < findings.count ? findings.items[at].text : "";
}

#define LAGS                                                                                       \
    "raft_role:follower\r\nraft_leader_id:a\r\nraft_term:3\r\nraft_is_ready:no\r\n"                \
    "raft_is_behind:yes\r\nraft_not_ready_reason:applied: late\r\n"

UNIT_TEST(ctl_verdict, a_voter_that_is_behind_is_no_spare)
{
    CU_ASSERT_EQUAL(JUDGE(3, LEADS, LAGS, LAGS "raft_catch_up_seconds_left:-1\r\n"), CTL_WARNING);
    CU_ASSERT_STRING_EQUAL(text(0), "one more node failure will stop the cluster");
    EXPECT_TEXT(findings.items[0].remedy, "stop no node until ...");
    EXPECT_TEXT(findings.items[1].remedy, "");
    EXPECT_TEXT(findings.items[2].remedy, "if this lasts, ...");
    CU_ASSERT_EQUAL(JUDGE(5, LEADS, FOLLOWS, FOLLOWS, FOLLOWS, (LAGS)), CTL_WARNING);
    CU_ASSERT_STRING_EQUAL(text(0), "tolerates one failure");
    ctl_findings_clear(&findings);
}

UNIT_TEST(ctl_verdict, counts_the_failures_that_are_tolerated)
{
    CU_ASSERT_EQUAL(JUDGE(3, LEADS, FOLLOWS, FOLLOWS), CTL_WELL);
    CU_ASSERT_STRING_EQUAL(text(0), "tolerates one failure");
    CU_ASSERT_EQUAL(findings.count, 1);
    CU_ASSERT_EQUAL(JUDGE(5, LEADS, FOLLOWS, FOLLOWS, FOLLOWS, FOLLOWS), CTL_WELL);
    CU_ASSERT_STRING_EQUAL(text(0), "tolerates 2 failures");
    CU_ASSERT_EQUAL(JUDGE(5, LEADS, FOLLOWS, FOLLOWS, FOLLOWS, NULL), CTL_WARNING);
    CU_ASSERT_STRING_EQUAL(text(0), "tolerates one failure");
    CU_ASSERT_EQUAL(JUDGE(2, LEADS, FOLLOWS), CTL_WARNING);
    CU_ASSERT_STRING_EQUAL(text(0), "one more node failure will stop the cluster");
    CU_ASSERT_EQUAL(JUDGE(1, LEADS), CTL_HINT);
    ctl_findings_clear(&findings);
}

UNIT_TEST(ctl_verdict, names_nodes_that_are_silent)
{
    CU_ASSERT_EQUAL(JUDGE(3, LEADS, FOLLOWS, NULL), CTL_WARNING);
    CU_ASSERT_STRING_EQUAL(text(1), "c does not respond: Connection refused");
    CU_ASSERT_PTR_NOT_NULL(strstr(findings.items[1].remedy, "quorumctl remove c"));
    /* Nobody can be removed without a majority. */
    CU_ASSERT_EQUAL(JUDGE(3, "raft_role:candidate\r\nraft_is_ready:no\r\n", NULL, NULL),
                    CTL_PROBLEM);
    CU_ASSERT_STRING_EQUAL(text(0), "no leader: reads and writes are refused");
    CU_ASSERT_STRING_EQUAL(text(1), "b does not respond: Connection refused");
    CU_ASSERT_PTR_NULL(strstr(findings.items[1].remedy, "remove"));
    CU_ASSERT_EQUAL(findings.count, 3);
    ctl_findings_clear(&findings);
}

UNIT_TEST(ctl_verdict, names_what_is_wrong_with_a_node)
{
    CU_ASSERT_EQUAL(
        JUDGE(3, LEADS "used_memory:95\r\nmaxmemory:100\r\nmaxmemory_policy:noeviction\r\n",
              FOLLOWS "rdb_last_bgsave_status:err\r\nraft_disk_state:low\r\n",
              FOLLOWS "connected_clients:91\r\nmaxclients:100\r\n"),
        CTL_PROBLEM);
    CU_ASSERT_STRING_EQUAL(text(1), "the data uses 95 % of maxmemory");
    CU_ASSERT_STRING_EQUAL(text(2), "the disk of b is nearly full: it refuses writes");
    CU_ASSERT_STRING_EQUAL(text(3), "b could not save a snapshot, so its Raft log keeps growing");
    CU_ASSERT_STRING_EQUAL(text(4), "c has 91 of 100 clients (maxclients)");
    CU_ASSERT_EQUAL(findings.count, 5);
    ctl_findings_clear(&findings);
}

#define LACKS_SHARD LEADS "shard_count:2\r\nexpected_shards:3\r\nshard_number:"

UNIT_TEST(ctl_verdict, reports_a_problem_of_the_whole_cluster_only_for_shard_0)
{
    CU_ASSERT_EQUAL(JUDGE(3, LACKS_SHARD "0\r\n", FOLLOWS, FOLLOWS), CTL_PROBLEM);
    CU_ASSERT_STRING_EQUAL(text(1), "the cluster has 2 of 3 expected shards");
    CU_ASSERT_EQUAL(JUDGE(3, LACKS_SHARD "1\r\n", FOLLOWS, FOLLOWS), CTL_WELL);
    ctl_findings_clear(&findings);
}

#define SAFE LEADS "memory_safe_limit:100\r\nmemory_safe_limit_member:c\r\nmemory_safe_limit_used:"

UNIT_TEST(ctl_verdict, names_the_member_whose_memory_limits_the_data)
{
    CU_ASSERT_EQUAL(JUDGE(3, SAFE "50\r\n", FOLLOWS, FOLLOWS), CTL_WELL);
    CU_ASSERT_EQUAL(JUDGE(3, SAFE "95\r\n", FOLLOWS, FOLLOWS), CTL_WARNING);
    CU_ASSERT_STRING_EQUAL(text(1), "the data uses 95 % of the safe memory limit of c");
    CU_ASSERT_EQUAL(JUDGE(3, SAFE "50\r\nmaxmemory:200\r\n", FOLLOWS, FOLLOWS), CTL_WARNING);
    CU_ASSERT_STRING_EQUAL(text(1), "maxmemory is more than c can hold");
    CU_ASSERT_EQUAL(JUDGE(3, SAFE "100\r\n", FOLLOWS, FOLLOWS), CTL_PROBLEM);
    CU_ASSERT_EQUAL(JUDGE(3, SAFE "150\r\nmemory_safe_limit_reached:0\r\n", FOLLOWS, FOLLOWS),
                    CTL_WARNING);
    CU_ASSERT_PTR_NOT_NULL(strstr(text(1), "writes evict keys"));
    ctl_findings_clear(&findings);
}

UNIT_TEST(ctl_verdict, names_the_way_out_when_no_voter_has_a_state)
{
    CU_ASSERT_EQUAL(JUDGE(3, LEADS "raft_has_state:no\r\n", FOLLOWS "raft_has_state:no\r\n", NULL),
                    CTL_PROBLEM);
    CU_ASSERT_PTR_NOT_NULL(strstr(text(0), "no responding voter has usable data"));
    CU_ASSERT_PTR_NOT_NULL(strstr(findings.items[0].remedy, "quorumctl recover"));
    CU_ASSERT_EQUAL(JUDGE(3, LEADS, FOLLOWS "raft_has_state:no\r\n", NULL), CTL_WARNING);
    ctl_findings_clear(&findings);
}

UNIT_TEST(ctl_verdict, suggests_promoting_a_learner_that_responds)
{
    static struct ctl_survey survey;
    for (int voters = 1; voters <= 2; voters++) {
        recorded_survey((const char *const[]){LEADS, FOLLOWS, NULL, FOLLOWS}, 4, &survey);
        for (int i = voters; i < 4; i++) {
            strcpy(survey.nodes[i].member.role, "learner");
        }
        ctl_survey_judge(&survey);
        ctl_verdict(&survey, &findings);
        EXPECT_TEXT(findings.items[0].remedy,
                    voters == 1 ? "...quorumctl promote b..." : "...quorumctl promote d...");
        ctl_survey_release(&survey);
        ctl_findings_clear(&findings);
    }
}

UNIT_TEST(ctl_verdict, suggests_waiting_for_a_third_voter_that_is_joining)
{
    static struct ctl_survey survey;
    recorded_survey((const char *const[]){LEADS, FOLLOWS, FOLLOWS}, 3, &survey);
    strcpy(survey.nodes[2].member.role, "joining");
    ctl_survey_judge(&survey);
    ctl_verdict(&survey, &findings);
    EXPECT_TEXT(findings.items[0].remedy, "stop no node until c has caught up...");
    ctl_survey_release(&survey);
    ctl_findings_clear(&findings);
}

#define TRIPS(timeout_ms, b_us, c_us)                                                              \
    "raft_election_timeout_min_ms:" #timeout_ms "\r\nnode0:id=a\r\n"                               \
    "node1:id=b,round_trip_us=" #b_us "\r\nnode2:id=c,round_trip_us=" #c_us "\r\n"
#define LOST "raft_role:follower\r\n"

UNIT_TEST(ctl_verdict, names_election_timeouts_that_are_shorter_than_the_round_trip)
{
    CU_ASSERT_EQUAL(JUDGE(3, LOST TRIPS(150, 400000, 500000), LOST, LOST), CTL_PROBLEM);
    EXPECT_TEXT(text(0), "the election timeout of a is 150 ms, but...400 ms");
    EXPECT_TEXT(findings.items[0].remedy, "remove election-timeout-min...");
    CU_ASSERT_EQUAL(JUDGE(3, LEADS TRIPS(150, 200000, 200000), FOLLOWS, FOLLOWS), CTL_WARNING);
    /* The timeout is long enough, or a majority is near. */
    CU_ASSERT_EQUAL(JUDGE(3, LEADS TRIPS(1600, 400000, 400000), FOLLOWS, FOLLOWS), CTL_WELL);
    CU_ASSERT_EQUAL(JUDGE(3, LEADS TRIPS(150, 400000, 1000), FOLLOWS, FOLLOWS), CTL_WELL);
    /* A follower's timeout follows the round trip to its leader only. */
    CU_ASSERT_EQUAL(JUDGE(3, LEADS, FOLLOWS TRIPS(150, 400000, 400000), FOLLOWS), CTL_WELL);
    /* No timeout helps while a majority is down. */
    (void)JUDGE(3, LOST TRIPS(150, 400000, 400000), NULL, NULL);
    EXPECT_TEXT(text(0), "no leader...");
    ctl_findings_clear(&findings);
}

UNIT_TEST(ctl_verdict, finds_certificates_that_end_and_disks_that_fill)
{
    CU_ASSERT_EQUAL(JUDGE(1, LEADS "tls_certificate_days_left:29\r\n"), CTL_WARNING);
    EXPECT_TEXT(text(1), "the certificate of a expires in 29 days");
    CU_ASSERT_EQUAL(JUDGE(1, LEADS "tls_certificate_days_left:-2\r\n"), CTL_PROBLEM);
    EXPECT_TEXT(text(1), "the certificate of a expired 2 days ago");
    CU_ASSERT_EQUAL(JUDGE(1, LEADS "tls_certificate_valid_in_seconds:7\r\n"), CTL_PROBLEM);
    EXPECT_TEXT(text(1), "the certificate of a is not valid for another 7 s");
    CU_ASSERT_EQUAL(JUDGE(1, LEADS "disk_free_bytes:1000000\r\ncold_bytes:2000000\r\n"),
                    CTL_WARNING);
    EXPECT_TEXT(text(1), "the disk of a has 976.6 KiB left...");
    ctl_findings_clear(&findings);
}

#define EMPTY "raft_last_index:0\r\n"
#define FILLED "raft_last_index:7\r\n"

UNIT_TEST(ctl_verdict, names_a_node_to_recover_only_if_no_majority_can_have_data)
{
    (void)JUDGE(3, EMPTY, FILLED, EMPTY);
    EXPECT_TEXT(findings.items[0].remedy, "...the data directory of b, and...");
    (void)JUDGE(5, EMPTY, FILLED, EMPTY, NULL, EMPTY);
    EXPECT_TEXT(findings.items[0].remedy, "...of b, d (only the one...");
    (void)JUDGE(3, EMPTY, FILLED, NULL);
    EXPECT_TEXT(findings.items[0].remedy, "start the nodes that are down...");
    (void)JUDGE(3, EMPTY, EMPTY, NULL);
    EXPECT_TEXT(findings.items[0].remedy, "start the nodes that are down...");
    ctl_findings_clear(&findings);
}
