/* test_true_topology.c -- what clients learn from, and about, nodes that are cut off or loading. */
#include <stdio.h>

#include "replica/members/health.h"
#include "replica/read/currency.h"
#include "replica/replica_internal.h"
#include "unit/client/node_states.h"
#include "unit/replica/shard_lab.h"

#define LOADING "-LOADING ..."
#define NO_LEADER "-CLUSTERDOWN No Raft leader\r\n"
#define VALUE "$1\r\n1\r\n"

static void enable_cluster(void)
{
    for (uint32_t i = 0; i < 3; i++) {
        SET_OPTION(four.lab.nodes[i].replica, is_cluster, true);
    }
    EXPECT(1, "SET a 1", OK);
    lab_run_for(&four.lab, 100);
}

/* The connections stay open, but nothing arrives. */
static void silence(uint32_t other)
{
    lab_network_clog(&four.lab.network, 0, other, four.lab.now_ms + 60000);
    lab_network_clog(&four.lab.network, other, 0, four.lab.now_ms + 60000);
}

static void restart_home(bool wipes)
{
    lab_crash(HOME);
    if (wipes) {
        lab_wipe(HOME);
    }
    lab_start(HOME);
    lab_begin_turn(&four.lab.nodes[1]);
    replica_on_peer_unreachable(four.lab.nodes[1].replica, lab_id(0));
    SET_OPTION(HOME->replica, is_cluster, true);
    lab_client_reopen(CLIENT(0), HOME, NULL);
    node_states_say(0, "READONLY");
    EXPECT_LATER(0, 0, OK);
}

UNIT_TEST(true_topology, a_voter_in_an_election_takes_requests)
{
    node_states_open_following();
    enable_cluster();
    lab_crash(&four.lab.nodes[1]);
    for (uint32_t ms = 0; ms < 1000; ms++) {
        lab_run_for(&four.lab, 1);
        EXPECT_TEXT(lab_client_ask(CLIENT(0), "CLUSTER SLOTS", 0), "*1\r\n...");
    }
    four_close();
}

UNIT_TEST(true_topology, a_node_that_is_cut_off_claims_no_slots)
{
    for (uint32_t i = 0; i < 4; i++) {
        (i % 2 == 0 ? node_states_open_following : node_states_open_leading)();
        enable_cluster();
        silence(i % 2 == 0 ? 1 : 2);
        if (i != 0) { /* in case 0 it still reaches the other follower */
            silence(i % 2 == 0 ? 2 : 1);
        }
        if (i == 3) {
            lab_isolate(HOME);
        }
        lab_run_for(&four.lab, 3000);
        EXPECT(0, "CLUSTER SLOTS", NO_LEADER);
        EXPECT(0, "CLUSTER SHARDS", NO_LEADER);
        EXPECT_REPLY(0, "CLUSTER NODES", "...myself,slave...");
        EXPECT_REPLY(0, "CLUSTER INFO", "...cluster_state:fail...cluster_slots_fail:16384...");
        EXPECT_REPLY(0, "ROLE", "...slave...connect\r\n...");
        EXPECT_NO_TEXT(four_ask(0, "ROLE"), "...10.0.0.1...");
        four_close();
    }
}

/* Health checks and Redis's tools poll CLUSTER INFO while a whole cluster restarts. */
UNIT_TEST(true_topology, a_node_that_has_seen_no_leader_reports_its_state)
{
    for (uint32_t wipes = 0; wipes < 2; wipes++) {
        node_states_open_following();
        enable_cluster();
        lab_isolate(HOME);
        restart_home(wipes);
        lab_run_for(&four.lab, 1000);
        EXPECT_REPLY(0, "CLUSTER INFO", "...cluster_state:fail...");
        EXPECT(0, "CLUSTER KEYSLOT {user}a", ":5474\r\n");
        EXPECT_REPLY(0, "CLUSTER HELP", "...KEYSLOT...");
        EXPECT(0, "CLUSTER NODES", NO_LEADER);
        four_close();
    }
}

/* Asks in every millisecond until HOME has the key. Returns how often it was loading. */
static uint32_t read_until_loaded(const char *words)
{
    uint32_t refusals = 0;
    for (uint32_t ms = 0; ms < 10000; ms++) {
        char health[HEALTH_TEXT_BYTES];
        replica_describe_health(HOME->replica, health);
        const char *reply = lab_client_ask(CLIENT(0), words, 1);
        if (!unit_text_matches(reply, LOADING)) {
            EXPECT_TEXT(reply, VALUE);
            return refusals;
        }
        CU_ASSERT_STRING_NOT_EQUAL(health, "");
        refusals++;
    }
    return 0;
}

UNIT_TEST(true_topology, a_wiped_node_is_loading_until_it_has_the_data)
{
    node_states_open_following();
    enable_cluster();
    restart_home(true);
    EXPECT_TEXT(lab_client_ask(CLIENT(0), "INFO persistence", 0), "...\nloading:1\r\n...");
    CU_ASSERT(read_until_loaded("GET a") > 0);
    EXPECT_REPLY(0, "INFO persistence", "...\nloading:0\r\n...");
    four_close();
}

UNIT_TEST(true_topology, only_a_local_read_doubts_a_missing_key_after_a_restart)
{
    for (int is_local = 0; is_local < 2; is_local++) {
        node_states_open_following();
        EXPECT(0, is_local ? "READONLY" : "READWRITE", OK);
        session_set_output_bounds(CLIENT(0)->session, 0, 1000); /* the read waits for room */
        node_states_say(0, "GET absent");
        lab_run_for(&four.lab, 50);
        /* The node loses its leader after the read's round, before it counts as caught up. */
        struct replica *replica = HOME->replica;
        const struct raft_status status = replica->status;
        replica->currency->has_caught_up = false;
        replica->status.leader = RAFT_ID_NONE;
        replica->status.last_index++;
        session_set_output_bounds(CLIENT(0)->session, 1000, 1000);
        session_refill(CLIENT(0)->session);
        replica->status = status;
        EXPECT_LATER(0, 50, is_local ? LOADING : "$-1\r\n");
        four_close();
    }
}

UNIT_TEST(true_topology, a_loading_node_is_not_offered_for_reads)
{
    node_states_open_following();
    enable_cluster();
    /* It follows the leader, which has committed more than it has received. */
    *HOME->replica->currency = (struct currency){.awaited_index = 1000};
    lab_run_for(&four.lab, 200);
    EXPECT_REPLY(0, "CLUSTER SLOTS", LOADING);
    EXPECT_REPLY(0, "CLUSTER NODES", LOADING);
    EXPECT_REPLY(0, "ROLE", "...sync...");
    EXPECT_REPLY(0, "INFO replication", "...link_status:down...sync_in_progress:1...");
    EXPECT_REPLY(1, "INFO replication", "...ip=10.0.0.1,port=6379,state=wait_bgsave...");
    EXPECT_NO_TEXT(four_ask(1, "ROLE"), "...10.0.0.1...");
    for (uint32_t i = 1; i < 3; i++) {
        CU_ASSERT_EQUAL(node_states_count(four_ask(i, "CLUSTER SLOTS"), ":6379\r\n"), 2);
    }
    HOME->replica->currency->awaited_index = 1;
    lab_run_for(&four.lab, 200);
    CU_ASSERT_EQUAL(node_states_count(four_ask(2, "CLUSTER SLOTS"), ":6379\r\n"), 3);
    four_close();
}

UNIT_TEST(true_topology, a_restarted_node_catches_up_before_it_answers)
{
    node_states_open_following();
    enable_cluster();
    EXPECT_REPLY(0, "SAVE", OK);
    lab_isolate(HOME);
    EXPECT(1, "SET later 1", OK);
    restart_home(false);
    EXPECT_TEXT(lab_client_ask(CLIENT(0), "GET later", 100), "");
    lab_network_heal(&four.lab.network);
    EXPECT_LATER(0, 800, VALUE);
    four_close();
}

UNIT_TEST(true_topology, a_node_that_restarts_in_an_idle_cluster_stops_loading)
{
    node_states_open_following();
    enable_cluster();
    restart_home(false);
    lab_run_for(&four.lab, 300);
    EXPECT_TEXT(lab_client_ask(CLIENT(0), "GET a", 0), VALUE);
    four_close();
}

UNIT_TEST(true_topology, without_a_leader_only_a_node_with_data_answers)
{
    for (uint32_t wipes = 0; wipes < 2; wipes++) {
        node_states_open_following();
        enable_cluster();
        EXPECT_REPLY(0, "SAVE", OK);
        EXPECT(0, "SET last 1", OK);
        lab_isolate(HOME);
        restart_home(wipes);
        lab_run_for(&four.lab, wipes * 5000);
        EXPECT_TEXT(lab_client_ask(CLIENT(0), "GET a", 2000), wipes ? LOADING : VALUE);
        EXPECT_REPLY(0, "GET last", LOADING); /* the commit index on disk is lower */
        four_close();
    }
}

UNIT_TEST(true_topology, stale_reads_can_be_refused)
{
    node_states_open_following();
    enable_cluster();
    SET_OPTION(HOME->replica, refuses_stale_reads, true);
    EXPECT(0, "READONLY", OK);
    EXPECT(0, "GET a", VALUE);
    silence(1);
    lab_run_for(&four.lab, 1000);
    EXPECT_REPLY(0, "GET a", "-MASTERDOWN Link with MASTER is down ...");
    EXPECT_REPLY(0, "DBSIZE", "-MASTERDOWN ...");
    EXPECT(0, "PING", "+PONG\r\n");
    EXPECT_NO_TEXT(four_ask(2, "CLUSTER SLOTS"), "...10.0.0.1...");
    SET_OPTION(HOME->replica, refuses_stale_reads, false);
    EXPECT(0, "GET a", VALUE);
    four_close();
}

UNIT_TEST(true_topology, failure_reports_are_counted)
{
    char words[96];
    node_states_open_following();
    enable_cluster();
    (void)snprintf(words, sizeof(words), "CLUSTER COUNT-FAILURE-REPORTS %.40s",
                   four_ask(0, "CLUSTER MYID") + strlen("$40\r\n"));
    EXPECT(2, words, ":0\r\n");
    lab_isolate(HOME);
    lab_run_for(&four.lab, 1000);
    EXPECT(2, words, ":1\r\n");
    EXPECT(1, words, ":0\r\n"); /* a master does not count itself */
    EXPECT(1, "CLUSTER COUNT-FAILURE-REPORTS x", "-ERR Unknown node x\r\n");
    EXPECT(1, "CLUSTER SAVECONFIG", OK);
    four_close();
}

UNIT_TEST(true_topology, an_unknown_endpoint_has_no_host)
{
    shard_lab_open(2, 1);
    CU_ASSERT_EQUAL(shard_lab_move(SHARD_LAB_SLOT_A, 1), MOVE_DONE);
    SET_OPTION(shard_lab_leader(0)->replica, endpoint_type, ENDPOINT_UNKNOWN);
    shard_lab_expect(0, "GET a", "-MOVED 15495 :6379\r\n");
    EXPECT_TEXT(shard_lab_ask(0, "CLUSTER SLOTS"), "...*4\r\n$-1\r\n:6379\r\n...ip...10.0.1.1...");
    shard_lab_close();
}

UNIT_TEST(true_topology, a_wiped_node_does_not_claim_the_slots_of_other_shards)
{
    struct lab_client client = {.node = NULL};
    shard_lab_open(3, 3);
    CU_ASSERT_EQUAL(shard_lab_move(SHARD_LAB_SLOT_A, 1), MOVE_DONE);
    struct lab_node *node = lab_follower(shard_lab.labs[1]);
    lab_crash(node);
    lab_wipe(node);
    lab_start(node);
    lab_client_open(&client, node, NULL);
    const char *reply = "-";
    for (uint32_t ms = 0; ms < 10000 && reply[0] == '-'; ms++) {
        shard_lab_run(1);
        reply = lab_client_ask(&client, "CLUSTER SLOTS", 0);
    }
    EXPECT_TEXT(reply, "*3\r\n...");
    shard_lab_close();
}
