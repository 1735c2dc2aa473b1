/* test_catch_up.c -- commands that copy a node's state include the acknowledged writes. */
#include "client/session_internal.h"
#include "lib/unit.h"
#include "replica/replica_internal.h"
#include "unit/replica/three_nodes.h"

enum { DISTANCE_MS = 15 };

static struct lab_node *open_apart(void)
{
    struct lab_node *leader = open_three(1);
    lab_run_for(&lab, 1000);
    for (uint32_t i = 0; i < 3; i++) {
        lab_network_set_distance(&lab.network, i, (i + 1) % 3, DISTANCE_MS);
    }
    return leader;
}

/* Runs until a client has a reply, or has become a Redis replica. */
static void run_until_taken(struct lab_client *client, const char *words)
{
    uint32_t ms = 0;
    lab_client_say(client, words);
    for (; ms < 1000 && buf_size(&client->replies) == 0 && client->session->export == NULL; ms++) {
        lab_run_for(&lab, 1);
    }
    CU_ASSERT(ms < 1000);
}

UNIT_TEST(client_catch_up, other_nodes_first_apply_a_write_that_a_follower_acknowledged)
{
    static const char *const commands[] = {"SAVE", "BGSAVE",     "QUORUM BACKUP BEGIN",
                                           "SYNC", "PSYNC ? -1", "CONFIG GET port MaxMemory"};
    for (size_t i = 0; i < 2 * sizeof(commands) / sizeof(commands[0]); i++) {
        uint32_t leader = open_apart()->number;
        uint32_t writer = (leader + 1) % 3;
        uint32_t asked = i % 2 == 0 ? leader : (leader + 2) % 3;
        run_until_taken(&clients[writer], "SET key value");
        uint64_t index = lab.nodes[writer].replica->applied_index;
        CU_ASSERT(lab.nodes[asked].replica->applied_index < index);
        run_until_taken(&clients[asked], commands[i / 2]);
        CU_ASSERT(lab.nodes[asked].replica->applied_index >= index);
        close_three();
    }
}

UNIT_TEST(client_catch_up, config_get_in_a_pipeline_does_not_rely_on_an_earlier_request)
{
    static const char *const earlier[] = {"GET key", "SET other value"};
    for (size_t i = 0; i < sizeof(earlier) / sizeof(earlier[0]); i++) {
        uint32_t leader = open_three(1)->number;
        uint32_t asked = (leader + 1) % 3;
        lab_run_for(&lab, 1000);
        lab_network_set_distance(&lab.network, leader, asked, 2 * DISTANCE_MS);
        lab_client_say(&clients[asked], earlier[i]);
        lab_run_for(&lab, 3 * DISTANCE_MS); /* the leader's answer is on its way */
        run_until_taken(&clients[leader], "SET key value");
        uint64_t index = lab.nodes[leader].replica->applied_index;
        CU_ASSERT_EQUAL(session_unanswered(clients[asked].session), 1);
        lab_client_say(&clients[asked], "CONFIG GET maxmemory");
        for (uint32_t ms = 0; ms < 1000 && clients[asked].replies_count < 2; ms++) {
            lab_run_for(&lab, 1);
        }
        CU_ASSERT_EQUAL(clients[asked].replies_count, 2);
        CU_ASSERT(lab.nodes[asked].replica->applied_index >= index);
        close_three();
    }
}

UNIT_TEST(client_catch_up, a_node_that_is_alone_still_saves_and_reports_its_options)
{
    uint32_t alone = (open_apart()->number + 1) % 3;
    lab_crash(&lab.nodes[(alone + 1) % 3]);
    lab_crash(&lab.nodes[(alone + 2) % 3]);
    CU_ASSERT_STRING_EQUAL(lab_client_ask(&clients[alone], "SAVE", 6000), "+OK\r\n");
    CU_ASSERT_EQUAL(lab_client_ask(&clients[alone], "CONFIG GET maxmemory", 1)[0], '*');
    close_three();
}
