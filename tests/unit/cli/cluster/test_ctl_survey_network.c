/* test_ctl_survey_network.c -- whom a survey asks, and whom it believes about the leader. */
#include <stdatomic.h>
#include <stdio.h>

#include "lib/unit_text.h"
#include "unit/cli/canned_node.h"
#include "unit/cli/recorded.h"

enum { A, B, C, D, NODES };

#define LEADS "raft_role:leader\r\n"
#define FOLLOWS(leader, term)                                                                      \
    "raft_role:follower\r\nraft_leader_id:" leader "\r\nraft_term:" #term "\r\n"

static struct canned_node nodes[NODES];
static struct ctl_survey survey;
static atomic_int asked_b;
static const char *later_reply_of_b; /* from its second INFO on; NULL: the same */

static void count_b(const char *words, struct buf *reply)
{
    (void)words;
    if (++asked_b > 1 && later_reply_of_b != NULL) {
        buf_append_format(reply, "%s", later_reply_of_b);
    }
}

/* Node d is a learner. fields are added to the line of b. NULL: the node refuses connections. */
static void take(int first, const char *fields, const char *const lines[NODES])
{
    asked_b = 0;
    for (int i = 0; i < NODES; i++) {
        canned_open(&nodes[i], lines[i] != NULL);
    }
    nodes[B].script = count_b;
    for (int i = 0; i < NODES; i++) {
        struct buf info = {0};
        buf_append_format(&info, "%sraft_node_id:%c\r\n", lines[i] == NULL ? "" : lines[i],
                          'a' + i);
        for (int j = 0; j < NODES; j++) {
            buf_append_format(&info, "node%d:id=%c,role=%s,redis=127.0.0.1:%d%s\r\n", j, 'a' + j,
                              j == D ? "learner" : "voter", nodes[j].port, j == B ? fields : "");
        }
        (void)snprintf(nodes[i].info, CANNED_INFO_BYTES, "%s", unit_text_take(&info));
    }
    struct ctl_target target = {.host = "127.0.0.1", .port = nodes[first].port};
    CU_ASSERT(ctl_survey_take(&target, 1, &survey) == 0);
    ctl_survey_release(&survey);
    for (int i = 0; i < NODES; i++) {
        canned_close(&nodes[i]);
    }
    later_reply_of_b = NULL;
}

#define TAKE(first, fields, ...) take(first, fields, (const char *const[NODES]){__VA_ARGS__})

UNIT_TEST(ctl_survey_network, a_member_is_asked_once_at_one_address)
{
    static const char other[] = "raft_node_id:z\r\n";
    char fields[64];
    static struct canned_node tls_port;
    canned_open(&tls_port, true);
    (void)snprintf(tls_port.info, CANNED_INFO_BYTES, "raft_node_id:b\r\n");
    (void)snprintf(fields, sizeof(fields), ",raft=127.0.0.1:%d,tls_port=%d", tls_port.port,
                   tls_port.port);
    TAKE(A, fields, LEADS, other, NULL, NULL);
    CU_ASSERT(asked_b == 1 && !survey.nodes[B].is_reachable);
    TAKE(A, "", LEADS, other, NULL, NULL);
    CU_ASSERT_EQUAL(asked_b, 1);
    canned_close(&tls_port);
    TAKE(C, "", LEADS, FOLLOWS("d", 1), "", NULL); /* A leader answers, so b is not asked again. */
    CU_ASSERT(asked_b == 1 && survey.leader == A && !survey.is_leader_told);
}

UNIT_TEST(ctl_survey_network, no_leader_is_assumed_that_answers_and_denies_it)
{
    TAKE(A, "", FOLLOWS("", 2), FOLLOWS("a", 1), NULL, NULL);
    CU_ASSERT(asked_b == 1 && survey.leader == -1 && !ctl_survey_is_well(&survey));
    TAKE(B, "", NULL, FOLLOWS("", 2), NULL, NULL);
    CU_ASSERT(asked_b == 1 && survey.leader == -1 && !ctl_survey_is_well(&survey));
}

UNIT_TEST(ctl_survey_network, the_leader_of_the_highest_term_is_believed_and_voters_are_counted)
{
    TAKE(B, "", NULL, FOLLOWS("a", 1), NULL, FOLLOWS("c", 2));
    CU_ASSERT(survey.leader == C && survey.is_leader_told && ctl_survey_is_well(&survey));
    CU_ASSERT_EQUAL(survey.followers_of_it, 1);
}

UNIT_TEST(ctl_survey_network, a_leader_that_is_forgotten_a_moment_later_does_not_count)
{
    later_reply_of_b = "$16\r\nraft_node_id:b\r\n\r\n";
    TAKE(B, "", NULL, FOLLOWS("a", 1), NULL, NULL);
    CU_ASSERT(asked_b == 2 && survey.leader == -1);
}

UNIT_TEST(ctl_survey_network, a_leader_whose_witness_stops_answering_does_not_count)
{
    later_reply_of_b = "-ERR down\r\n";
    TAKE(B, "", NULL, FOLLOWS("a", 1), NULL, NULL);
    CU_ASSERT(asked_b == 2 && survey.leader == -1);
}

UNIT_TEST(ctl_survey_network, the_leader_is_heard_only_about_nodes_that_do_not_answer)
{
    TAKE(A, "", "", NULL, LEADS "node1:id=b,reachable=1,match=9\r\nnode0:id=a,reachable=0\r\n",
         NULL);
    EXPECT_TEXT(survey.nodes[B].told, "... 9");
    EXPECT_TEXT(survey.nodes[A].told, "");
}

UNIT_TEST(ctl_survey_network, a_follower_counts_only_with_the_name_and_term_of_the_leader)
{
    const char *const infos[] = {LEADS FOLLOWS("a", 2) "raft_level:3\r\n", FOLLOWS("a", 1),
                                 FOLLOWS("b", 2) "raft_level:4\r\n"};
    const char *waits_for;
    recorded_survey(infos, 3, &survey);
    survey.nodes[B].member.reachable[0] = '1';
    ctl_survey_judge(&survey);
    CU_ASSERT_EQUAL(survey.followers_of_it, 1);
    CU_ASSERT_EQUAL(ctl_survey_level(&survey, &waits_for), 3);
    ctl_survey_release(&survey);
}

UNIT_TEST(ctl_survey_network, a_follower_reports_the_level_for_a_leader_that_does_not_answer)
{
    const char *const infos[] = {NULL, "raft_level:3\r\nraft_level_waits_for:a\r\n",
                                 "raft_level:3\r\n"};
    const char *waits_for;
    recorded_survey(infos, 3, &survey);
    survey.leader = A;
    CU_ASSERT_EQUAL(ctl_survey_level(&survey, &waits_for), 3);
    EXPECT_TEXT(waits_for, "a");
    ctl_survey_release(&survey);
}
