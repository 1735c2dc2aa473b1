/* test_ctl_watching.c -- quorumctl status, ping, doctor and top, with nodes that are canned. */
#include <stdio.h>

#include "unit/cli/canned_node.h"
#include "unit/cli/command_line.h"

enum { A, B, C, NODES };

#define LEADS "raft_role:leader\r\n"
#define GUARDED "*4\r\n$11\r\nrequirepass\r\n$1\r\nx\r\n$9\r\nraft-bind\r\n$3\r\n::1\r\n"

static struct canned_node nodes[NODES];

/* The first line with a name counts, so these lines replace the usual ones of a follower of a. */
static void set_info(int node, const char *lines)
{
    struct buf info = {0};
    buf_append_format(&info,
                      "%sraft_node_id:%c\r\nraft_role:follower\r\nraft_leader_id:a\r\n"
                      "raft_term:2\r\nraft_cluster_id:ab\r\nquorum_version:0.2.0\r\n"
                      "quorum_commit:c0\r\nraft_level:3\r\n",
                      lines, 'a' + node);
    for (int i = 0; i < NODES; i++) {
        buf_append_format(&info, "node%d:id=%c,role=voter,redis=127.0.0.1:%d,version=0.1.0\r\n", i,
                          'a' + i, nodes[i].port);
    }
    (void)snprintf(nodes[node].info, CANNED_INFO_BYTES, "%s", unit_text_take(&info));
}

/* up names the nodes that answer. */
static void open_nodes(const char *up)
{
    for (int i = 0; i < NODES; i++) {
        canned_open(&nodes[i], strchr(up, 'a' + i) != NULL);
    }
    for (int i = 0; i < NODES; i++) {
        set_info(i, i == A ? LEADS : "");
    }
}

static void close_nodes(void)
{
    for (int i = 0; i < NODES; i++) {
        canned_close(&nodes[i]);
    }
}

static void set_reply(int node, int place, const char *command, const char *resp)
{
    nodes[node].replies[place] = (struct canned_reply){command, resp};
}

/* Runs a command against a node, and returns its output. */
static const char *ask(int node, struct command_line line)
{
    char words[256];
    (void)snprintf(words, sizeof(words), "%s -h 127.0.0.1 -p %d", line.words, nodes[node].port);
    line.words = words;
    return command_line_check(&line).out;
}

#define ASK(node, words, status, out) ask(node, (struct command_line){words, status, out, ""})
#define ASK_IN_VAIN(node, words, error) ask(node, (struct command_line){words, CTL_NO, "", error})

UNIT_TEST(ctl_status, shows_what_each_node_reports)
{
    open_nodes("abc");
    EXPECT_NO_TEXT(ASK(B, "status", CTL_OK,
                       "...\na  ...leader ... 0.2.0+c0 ... ok\nb  ...follower...\nc  ...ok\n"
                       "leader a, followed by 3 of 3 voters\nlevel 3\n"),
                   "...quarantined...");
    set_info(A, LEADS "raft_level_waits_for:b\r\nraft_difference0:x differs\r\n");
    set_info(B, "quorum_commit:\r\nraft_has_state:yes\r\nraft_disk_state:low\r\n");
    set_info(C, "raft_quarantined_index:7\r\n");
    (void)ASK(B, "status", CTL_OK,
              "...ok, disk nearly full\nc ... quarantined\nleader a, followed by 3 of 3 voters\n"
              "c is quarantined: ...run it again\na: x differs\n"
              "level 3: the next feature level is waiting for b, which runs 0.2.0\n");
    (void)ASK(B, "status --json", CTL_OK,
              "...\"well\": true...\"differences\": [\n        \"x differs\"\n      ]...");
    close_nodes();
}

UNIT_TEST(ctl_status, fails_without_a_majority_or_without_a_state)
{
    open_nodes("a");
    set_info(A, LEADS "raft_level:\r\n");
    (void)ASK(A, "status", CTL_NO,
              "...\nb  ...voter ... 0.1.0 ... Connection refused\nc ...Connection refused\n"
              "leader a, followed by 1 of 3 voters: no majority\n");
    set_info(A, "raft_leader_id:\r\n");
    (void)ASK(A, "status", CTL_NO, "...\nno leader: ...is the leader\nlevel 3\n");
    (void)ASK_IN_VAIN(B, "status", "...Connection refused; start the node...\n");
    close_nodes();
    open_nodes("ab");
    set_info(A, LEADS "raft_has_state:no\r\n");
    (void)ASK(A, "status", CTL_OK, "... no state\nb ... 2 of 3 voters\nlevel 3\n");
    set_info(B, "raft_has_state:no\r\n");
    (void)ASK(A, "status", CTL_NO, "... 2 of 3 voters\nno responding voter has usable data...");
    close_nodes();
}

UNIT_TEST(ctl_status, does_not_count_another_node_at_the_address_of_a_member)
{
    open_nodes("abc");
    set_info(B, "raft_node_id:z\r\n");
    set_info(C, "raft_cluster_id:cd\r\n");
    (void)ASK(A, "status", CTL_NO,
              "...responds at this address: z\nc ...another cluster: cd\n...1 of 3...");
    set_info(A, LEADS "raft_cluster_id:00\r\n"); /* a new node has no cluster id yet */
    (void)ASK(A, "status", CTL_OK, "... 2 of 3 voters\n...");
    close_nodes();
}

UNIT_TEST(ctl_status, asks_the_first_address_that_answers)
{
    char words[128];
    char error[CTL_ERROR_BYTES];
    open_nodes("ab");
    (void)snprintf(words, sizeof(words), "status 127.0.0.1:%d 127.0.0.1:%d 127.0.0.1:%d",
                   nodes[C].port, nodes[B].port, nodes[C].port);
    (void)snprintf(error, sizeof(error),
                   "quorumctl: 127.0.0.1:%d: Connection refused; start the node, or name another "
                   "one with -h and -p, -s or --profile\n",
                   nodes[C].port);
    (void)command_line_check(
        &(struct command_line){words, CTL_OK, "... 2 of 3 voters\n...", error});
    close_nodes();
}

UNIT_TEST(ctl_status, reports_what_others_know_of_a_node_that_does_not_answer)
{
    open_nodes("ab");
    set_info(A, LEADS "node2:id=c,role=voter,reachable=1,match=9\r\n");
    (void)ASK(
        B, "status", CTL_OK,
        "...refused; the leader can reach it, and its log matches up to 9\n... 3 of 3 voters\n...");
    (void)ASK(B, "doctor", CTL_NO,
              "...c does not respond from here, but other nodes can reach it...bind...");
    close_nodes();
    open_nodes("bc");
    (void)ASK(
        C, "status", CTL_OK,
        "...\na  ...leader ...refused; b can reach it and reports it as the leader\n...\nleader a "
        "(unreachable from here, but connected to other nodes), followed by 3 of 3 voters\n...");
    set_info(B, "raft_leader_id:\r\nraft_term:1\r\n");
    (void)ASK(B, "status", CTL_OK, "...c can reach it...followed by 2 of 3 voters\n...");
    close_nodes();
}

UNIT_TEST(ctl_status, looks_for_a_node_at_the_host_of_its_peer_address)
{
    char lines[256];
    open_nodes("abc");
    (void)snprintf(lines, sizeof(lines),
                   LEADS "node1:id=b,role=voter,redis=127.0.0.2:%d,raft=127.0.0.1:%d\r\n"
                         "node2:id=c,role=voter,redis=127.0.0.2:%d,raft=127.0.0.1:%d\r\n",
                   nodes[B].port, nodes[B].port, nodes[C].port, nodes[C].port);
    set_info(A, lines);
    set_info(C, "raft_node_id:z\r\n");
    (void)ASK(A, "status", CTL_OK, "... ok\nc ... Connection refused\n... 2 of 3 voters\n...");
    close_nodes();
}

UNIT_TEST(ctl_ping, is_ready_only_with_a_leader_and_the_consent_of_the_node)
{
    open_nodes("a");
    set_reply(A, 0, "PING", "+PONG\r\n");
    (void)ASK(A, "ping --ready", CTL_OK, "PONG, the leader is a\n");
    set_info(A, "raft_is_ready:yes\r\n");
    (void)ASK(A, "ping --ready", CTL_OK, "PONG, the leader is a\n");
    set_info(A, "raft_is_ready:no\r\nraft_not_ready_reason:it lags\r\n");
    (void)ASK_IN_VAIN(A, "ping --ready", "...is not ready: it lags\n");
    (void)ASK(A, "ping", CTL_OK, "PONG\n");
    set_info(A, "raft_leader_id:\r\n");
    (void)ASK_IN_VAIN(A, "ping --ready", "...knows no leader\n");
    set_reply(A, 1, "AUTH right ", "+OK\r\n");
    set_reply(A, 2, "AUTH needless ", "-ERR AUTH called without any password configured\r\n");
    set_reply(A, 3, "AUTH", "-WRONGPASS no\r\n");
    (void)ASK(A, "ping -a right", CTL_OK, "PONG\n");
    (void)ASK(A, "ping -a needless", CTL_OK, "PONG\n");
    (void)ASK_IN_VAIN(A, "ping -a wrong", "...WRONGPASS no; ...");
    (void)ASK_IN_VAIN(A, "ping --user u -a right", "...WRONGPASS no; ...");
    close_nodes();
}

UNIT_TEST(ctl_doctor, exits_by_the_worst_finding)
{
    open_nodes("abc");
    for (int i = 0; i < NODES; i++) {
        set_reply(i, 0, "CONFIG GET", GUARDED);
        set_reply(i, 1, "TIME", "*2\r\n$10\r\n1700000000\r\n$1\r\n0\r\n");
    }
    EXPECT_NO_TEXT(
        ASK(A, "doctor --json", CTL_OK,
            "...\"well\": true...can reach every address...ports require authentication..."
            "clocks agree...you have backups..."),
        "...kernel...");
    set_reply(B, 0, "CONFIG GET", "-NOPERM no\r\n");
    EXPECT_NO_TEXT(
        ASK(A, "doctor", CTL_OK, "...\nhint     cannot read the options of b: NOPERM..."),
        "...ports require authentication...");
    set_reply(C, 1, "TIME", "*2\r\n$10\r\n1700003600\r\n$1\r\n0\r\n");
    (void)ASK(A, "doctor", CTL_NO, "...\nwarning  the clock of c is 3... s ahead of the others...");
    (void)ASK(A, "doctor --json", CTL_NO, "...\"well\": false...");
    set_reply(C, 1, "TIME", "*1\r\n$10\r\n1700003600\r\n");
    (void)ASK(A, "doctor", CTL_OK, "...clocks agree...");
    close_nodes();
}

static const char *first_info;

static void answer_first_info(const char *words, struct buf *reply)
{
    if (first_info != NULL && unit_begins(words, "INFO server clients")) {
        buf_append_format(reply, "$%zu\r\n%s%s\r\n", strlen(first_info) + strlen(nodes[A].info),
                          first_info, nodes[A].info);
        first_info = NULL;
    }
}

UNIT_TEST(ctl_doctor, waits_for_a_membership_change_to_settle)
{
    open_nodes("abc");
    nodes[A].script = answer_first_info;
    first_info = "node2:id=c,role=learner,reachable=1\r\n";
    (void)ASK(A, "doctor", CTL_OK, "...");
    first_info = "raft_difference0:peers lists d\r\n";
    (void)ASK(A, "doctor", CTL_OK, "...");
    CU_ASSERT_PTR_NULL(first_info);
    set_info(A, LEADS "raft_difference0:peers lists d\r\n");
    (void)ASK(A, "doctor", CTL_NO, "...peers lists d...");
    close_nodes();
}

UNIT_TEST(ctl_doctor, explains_a_standby_in_another_cluster)
{
    open_nodes("abc");
    set_info(A, LEADS "expected_members:a,b,c,d\r\n");
    EXPECT_NO_TEXT(ASK(A, "doctor", CTL_NO,
                       "...members: d; ...--set-aside SHARD and then install.sh on them\n..."),
                   "...fail-over...");
    set_info(A, LEADS "expected_members:d,a,b,c\r\n");
    (void)ASK(A, "doctor", CTL_NO,
              "...members: d; ...init fail-over; otherwise start them...on them\n...");
    set_info(C, "raft_cluster_id:cd\r\nraft_leader_id:\r\n");
    EXPECT_NO_TEXT(ASK(C, "doctor", CTL_NO, "...formed another cluster...--set-aside SHARD..."),
                   "...restart it...");
    close_nodes();
}

UNIT_TEST(ctl_doctor, names_ports_that_refuse_and_a_disk_that_cannot_be_written)
{
    char lines[256];
    open_nodes("ab");
    (void)snprintf(lines, sizeof(lines),
                   LEADS "node1:id=b,role=voter,redis=127.0.0.1:%d,tls_port=%d,http=x,"
                         "raft=127.0.0.1:%d\r\n",
                   nodes[B].port, nodes[C].port, nodes[C].port);
    set_info(A, lines);
    const char *out = ASK(A, "doctor", CTL_NO,
                          "...\nwarning  this machine cannot reach the TLS port of b...refused..."
                          "HTTP port of b, announced as x: invalid address...\nhint     this "
                          "machine cannot reach the Raft port of b...");
    EXPECT_NO_TEXT(out, "...reach the Redis port...");
    EXPECT_NO_TEXT(out, "...can reach every address...");
    EXPECT_NO_TEXT(
        ASK(C, "doctor", CTL_NO, "problem  ... does not respond: ...start the node, or..."),
        "...backups...");
    (void)ask(C, (struct command_line){"doctor --data /proc/none", CTL_FAILED, "...kernel...",
                                       "...cannot write to..."});
    close_nodes();
}

UNIT_TEST(ctl_top, prints_as_many_tables_as_asked_for)
{
    open_nodes("ab");
    set_info(B, "connected_clients:8\r\n");
    const char *out = ASK(A, "top -n 1 --json", CTL_OK, "{...\"id\":\"b\"...\"clients\":7...}\n");
    EXPECT_NO_TEXT(out, "...\n{...");
    EXPECT_NO_TEXT(ASK(A, "top -n 2 --every 1s", CTL_OK, "...\nNODE ...\n\n...\nNODE ..."),
                   "...\nNODE ...\nNODE ...\nNODE ...");
    (void)ASK_IN_VAIN(C, "top -n 1", "...Connection refused; start the node...\n");
    close_nodes();
}
