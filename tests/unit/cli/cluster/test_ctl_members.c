/* test_ctl_members.c -- what quorumctl members and skip send and show. */
#include <stdio.h>

#include "unit/cli/canned_node.h"
#include "unit/cli/command_line.h"

static struct canned_node node;

static void ask(struct command_line line)
{
    char words[128];
    const char *rest = line.words + strcspn(line.words, " ");
    (void)snprintf(words, sizeof(words), "%.*s -h 127.0.0.1 -p %d%s", (int)(rest - line.words),
                   line.words, node.port, rest);
    line.words = words;
    (void)command_line_check(&line);
}

UNIT_TEST(ctl_members, shows_the_https_address_of_a_member_without_http)
{
    canned_open(&node, true);
    node.replies[0] = (struct canned_reply){
        "QUORUM MEMBERS",
        "*2\r\n"
        "*6\r\n$2\r\nid\r\n$1\r\na\r\n$4\r\nhttp\r\n$3\r\nh:1\r\n$5\r\nhttps\r\n$3\r\nh:2\r\n"
        "*4\r\n$2\r\nid\r\n$1\r\nb\r\n$5\r\nhttps\r\n$3\r\nh:3\r\n"};
    ask((struct command_line){"members", CTL_OK,
                              "NODE...\na ... -  ... h:1 ...\nb ...https://h:3...", ""});
    canned_close(&node);
}

UNIT_TEST(ctl_members, skip_sends_only_a_positive_index)
{
    canned_open(&node, true);
    node.replies[0] = (struct canned_reply){"QUORUM SKIP 1 ", ":9\r\n"};
    ask((struct command_line){"skip 1", CTL_OK, "...index 9...", ""});
    ask((struct command_line){"skip 0", CTL_USAGE, "", "...INDEX..."});
    ask((struct command_line){"skip -- -1", CTL_USAGE, "", "...INDEX..."});
    ask((struct command_line){"skip 1x", CTL_USAGE, "", "...INDEX..."});
    canned_close(&node);
}

UNIT_TEST(ctl_members, a_server_of_another_protocol_fails_the_login)
{
    canned_open(&node, true);
    node.replies[0] = (struct canned_reply){"AUTH", "HTTP/1.1 400 Bad Request\r\n"};
    ask((struct command_line){"members -a secret", CTL_NO, "", "...Protocol error..."});
    canned_close(&node);
}

#define MEMBER_B(match) "*1\r\n*4\r\n$2\r\nid\r\n$1\r\nb\r\n$5\r\nmatch\r\n" match "\r\n"

UNIT_TEST(ctl_members, shows_the_view_of_the_leader_if_it_responds)
{
    static struct canned_node leader;
    for (int is_up = 0; is_up < 2; is_up++) {
        canned_open(&node, true);
        canned_open(&leader, is_up);
        (void)snprintf(node.info, sizeof(node.info),
                       "raft_node_id:c\r\nraft_leader_id:a\r\nnode0:id=a,redis=127.0.0.1:%d\r\n",
                       leader.port);
        (void)snprintf(leader.info, sizeof(leader.info), "raft_node_id:a\r\nraft_role:leader\r\n");
        node.replies[0] = (struct canned_reply){"QUORUM MEMBERS", MEMBER_B("$-1")};
        leader.replies[0] = (struct canned_reply){"QUORUM MEMBERS", MEMBER_B(":77")};
        ask((struct command_line){"members", CTL_OK,
                                  is_up ? "NODE...\nb ... 77 ..." : "NODE...\nb ...", ""});
        canned_close(&leader);
        canned_close(&node);
    }
}

UNIT_TEST(ctl_members, add_reports_the_role_that_an_existing_member_keeps)
{
    canned_open(&node, true);
    node.replies[0] = (struct canned_reply){
        "QUORUM MEMBERS", "*2\r\n*4\r\n$2\r\nid\r\n$1\r\na\r\n$4\r\nrole\r\n$5\r\nvoter\r\n"
                          "*4\r\n$2\r\nid\r\n$1\r\nb\r\n$4\r\nrole\r\n$7\r\nlearner\r\n"};
    node.replies[1] = (struct canned_reply){"QUORUM ADD", ":9\r\n"};
    ask((struct command_line){"add a h:1 --learner", CTL_OK, "already a voter;...demote...", ""});
    ask((struct command_line){"add b h:1", CTL_OK, "already a learner;...promote...", ""});
    ask((struct command_line){"add b h:1 --learner", CTL_OK, "added as a learner...", ""});
    ask((struct command_line){"add c h:1", CTL_OK, "added; it becomes a voter...", ""});
    canned_close(&node);
}
