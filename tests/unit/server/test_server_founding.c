/* test_server_founding.c -- whether a node without data founds a cluster, or joins one. */
#include "base/node_id.h"
#include "unit/server/node_lab.h"

enum { HOUR_MS = 3600 * 1000 };

static bool has_mark(const struct node *node)
{
    return data_dir_has_mark(node->data, DATA_DIR_JOINS);
}

static enum peer_standing standing(const struct node *node, const struct node *other)
{
    return peer_net_get_answer(node->server.peers, other->server.self_id).standing;
}

static uint32_t members_count(const struct node *node)
{
    return replica_configuration(node->server.loop.replica)->members_count;
}

/* Starts a node whose patience does not run out by the real clock. */
static void start_waiting(struct node *node, const char *peers)
{
    node_start(node, format("peers %s,%s", node_entry(node), peers));
    node->server.founding.begun_ms += HOUR_MS;
    (void)scene_log();
}

/* Lets the node decide at this time after its start. Returns whether it still holds back. */
static bool holds_back_at(struct node *node, uint64_t ms)
{
    struct loop *loop = &node->server.loop;
    loop_wake(loop);
    uint64_t now_ms = loop->now_ms;
    loop->now_ms = node->server.founding.begun_ms + ms;
    server_founding_turn(&node->server);
    loop->now_ms = now_ms;
    return node->server.founding.is_held;
}

static struct node *start_cluster_of_one(const char *name)
{
    struct node *node = node_create(name);
    node_start(node, "");
    TURN_UNTIL(peer_net_has_cluster(node->server.peers) &&
               replica_cluster_options(node->server.loop.replica) != NULL);
    return node;
}

UNIT_TEST(server_founding, only_a_node_without_any_data_takes_the_list_from_its_options)
{
    static const struct server_data not_blank[] = {{.log = {.base_index = 1}},
                                                   {.log = {.entries_count = 1}},
                                                   {.state = {.index = 1}},
                                                   {.log = {.bootstrap = {.cluster_id = {1}}}}};
    scene_begin();
    struct config config = {
        .data = (char[]){"/nonexistent"}, .join = (char[]){""}, .members_count = 3};
    struct server server = {.config = &config, .bootstrap = {.members_count = 3}};
    struct server_data data;
    for (size_t i = 0; i < sizeof(not_blank) / sizeof(not_blank[0]); i++) {
        data = not_blank[i];
        server_founding_choose(&server, &data);
        CU_ASSERT(!server.founding.is_open && data.log.bootstrap.members_count == 0);
    }
    data = (struct server_data){.log = {.bootstrap = {.members_count = 2}}};
    server_founding_choose(&server, &data);
    CU_ASSERT(server.founding.is_open && data.log.bootstrap.members_count == 3);

    server.bootstrap.members_count = 2; /* The name of one member is not known yet. */
    data.log.bootstrap.members_count = 1;
    server_founding_choose(&server, &data);
    CU_ASSERT(!server.founding.is_open && data.log.bootstrap.members_count == 1);

    config.join = (char[]){"127.0.0.1:1"};
    server_founding_choose(&server, &data);
    CU_ASSERT(!server.founding.is_open && data.log.bootstrap.members_count == 0);
    scene_end();
}

UNIT_TEST(server_founding, a_node_waits_three_seconds_for_a_peer_that_is_down)
{
    scene_begin();
    struct node *node = node_create("a");
    start_waiting(node, node_entry(node_create("down")));
    CU_ASSERT(holds_back_at(node, 1000));
    CU_ASSERT(holds_back_at(node, 2999));
    EXPECT_TEXT(scene_log(), "");
    CU_ASSERT_FALSE(holds_back_at(node, 3000));
    EXPECT_TEXT(scene_log(), "<notice> down ...");
    CU_ASSERT_FALSE(holds_back_at(node, 3001));
    EXPECT_TEXT(scene_log(), "");
    CU_ASSERT_FALSE(has_mark(node));
    nodes_end();
}

UNIT_TEST(server_founding, a_node_waits_a_minute_for_a_peer_that_accepts_and_is_silent)
{
    scene_begin();
    struct node *node = node_create("a");
    start_waiting(node, format("slow=127.0.0.1:%u", scene_busy_port()));
    const struct peer_net *peers = node->server.peers;
    TURN_UNTIL(peer_net_get_answer(peers, node_id_of_name("slow")).standing == PEER_SILENT);
    CU_ASSERT(holds_back_at(node, 3000));
    CU_ASSERT(holds_back_at(node, 59999));
    CU_ASSERT_FALSE(holds_back_at(node, 60000));
    nodes_end();
}

UNIT_TEST(server_founding, a_peer_that_was_silent_and_is_down_gets_five_more_seconds)
{
    scene_begin();
    struct node *node = node_create("a");
    struct node *slow = node_create("slow");
    node_start(slow, "");
    slow->is_running = false; /* It listens, but gets no turns. */
    start_waiting(node, node_entry(slow));
    TURN_UNTIL(standing(node, slow) == PEER_SILENT);
    CU_ASSERT(holds_back_at(node, 999));
    CU_ASSERT_EQUAL(node->server.founding.silent_ms, 0);
    CU_ASSERT(holds_back_at(node, 1000));
    slow->is_running = true;
    node_stop(slow);
    TURN_UNTIL(standing(node, slow) == PEER_UNHEARD);
    CU_ASSERT(holds_back_at(node, 5999));
    CU_ASSERT_FALSE(holds_back_at(node, 6000));
    nodes_end();
}

UNIT_TEST(server_founding, blank_nodes_found_a_cluster_as_soon_as_all_have_answered)
{
    scene_begin();
    struct node *a = node_create("a");
    struct node *b = node_create("b");
    start_waiting(a, node_entry(b));
    start_waiting(b, node_entry(a));
    TURN_UNTIL(!a->server.founding.is_held || !b->server.founding.is_held);
    TURN_UNTIL(!a->server.founding.is_open && !b->server.founding.is_open);
    CU_ASSERT_FALSE(has_mark(a) || has_mark(b));
    EXPECT_NO_TEXT(scene_log(), "...is not responding...");
    nodes_end();
}

UNIT_TEST(server_founding, a_node_joins_the_cluster_that_a_peer_has_already)
{
    scene_begin();
    struct node *old = start_cluster_of_one("old");
    struct node *node = node_create("a");
    start_waiting(node, format("%s,slow=127.0.0.1:%u", node_entry(old), scene_busy_port()));
    TURN_UNTIL(has_mark(node));
    EXPECT_TEXT(scene_log(), "...<notice> old ...");
    CU_ASSERT(holds_back_at(node, 2999));
    EXPECT_TEXT(scene_log(), "");
    CU_ASSERT_FALSE(server_is_joining(&node->server));
    (void)holds_back_at(node, 3000); /* The silent peer no longer counts. */
    CU_ASSERT(server_is_joining(&node->server));
    TURN_UNTIL(!has_mark(node));
    TURN_UNTIL(members_count(node) == 2 && members_count(old) == 2);
    CU_ASSERT_FALSE(server_is_joining(&node->server) || node->server.founding.is_open);
    nodes_end();
}

UNIT_TEST(server_founding, a_node_between_two_clusters_joins_neither_and_never_founds_one)
{
    scene_begin();
    struct node *first = start_cluster_of_one("first");
    struct node *second = start_cluster_of_one("second");
    struct node *node = node_create("a");
    const char *peers = format("%s,%s", node_entry(first), node_entry(second));
    start_waiting(node, peers);
    TURN_UNTIL(standing(node, first) == PEER_DISOWNS && standing(node, second) == PEER_DISOWNS);
    CU_ASSERT(holds_back_at(node, 0));
    EXPECT_TEXT(scene_log(), "...<error>...different clusters...");
    CU_ASSERT(holds_back_at(node, 60000));
    EXPECT_TEXT(scene_log(), "");
    CU_ASSERT_FALSE(server_is_joining(&node->server));

    node_stop(node);
    start_waiting(node, peers);
    CU_ASSERT(server_is_joining(&node->server));
    CU_ASSERT(node->server.founding.is_open);
    CU_ASSERT_FALSE(holds_back_at(node, 0));
    CU_ASSERT(has_mark(node));
    nodes_end();
}

UNIT_TEST(server_founding, a_node_waits_for_each_standby_as_long_as_it_is_expected)
{
    scene_begin();
    struct node *node = node_create("a");
    struct node *empty = node_create("empty");
    node_start(node, format("bootstrap-needs-all yes\nexpected-members a,down=127.0.0.1:%u,%s",
                            scene_free_port(), node_entry(empty)));
    node_start(empty, format("join 127.0.0.1:%u", node->peer_port));
    TURN_UNTIL(standing(node, empty) == PEER_SEEKS);
    CU_ASSERT(holds_back_at(node, HOUR_MS));
    EXPECT_TEXT(node_set(node, "expected-members a,b="), "-ERR...");
    EXPECT_TEXT(node_set(node, "expected-members a,b=x\r\ny:1"), "-ERR...");
    EXPECT_TEXT(node_set(node, format("expected-members a,%s", node_entry(empty))), "+OK\r\n");
    CU_ASSERT_FALSE(holds_back_at(node, 2ULL * HOUR_MS));
    nodes_end();
}

UNIT_TEST(server_founding, a_node_remembers_the_data_of_a_standby_that_is_no_longer_expected)
{
    scene_begin();
    struct node *standby = start_cluster_of_one("standby");
    struct node *node = node_create("a");
    node_start(node, format("bootstrap-needs-all yes\nexpected-members a,%s", node_entry(standby)));
    TURN_UNTIL(standing(node, standby) == PEER_DISOWNS);
    CU_ASSERT(holds_back_at(node, HOUR_MS) && node->server.founding.is_marked);
    EXPECT_TEXT(node_set(node, "expected-members a"), "+OK\r\n");
    CU_ASSERT(holds_back_at(node, 2ULL * HOUR_MS));
    nodes_end();
}

/* ---- The option join ---- */

UNIT_TEST(server_founding, join_asks_the_first_address_at_which_another_node_answers)
{
    scene_begin();
    struct node *old = start_cluster_of_one("old");
    struct node *node = node_create("a");
    uint16_t down = scene_free_port();
    (void)scene_log();
    node_start(node, format("join 127.0.0.1:%u,127.0.0.1:%u", down, old->peer_port));
    EXPECT_TEXT(scene_log(), format("...127.0.0.1:%u...another node listed in --join\n...", down));
    CU_ASSERT(server_is_joining(&node->server));
    TURN_UNTIL(members_count(node) == 2);
    EXPECT_TEXT(scene_log(), format("...joining: old...:%u\n...", old->peer_port));
    CU_ASSERT_EQUAL(node->server.join_peer, old->server.self_id);
    CU_ASSERT_FALSE(server_is_joining(&node->server));
    nodes_end();
}

UNIT_TEST(server_founding, join_reports_an_only_address_that_leads_to_the_node_itself)
{
    scene_begin();
    struct node *node = node_create("a");
    node_start(node, format("join 127.0.0.1:%u\nannounce-raft 127.0.0.1:%u", node->peer_port,
                            scene_free_port()));
    const char *log = scene_log();
    EXPECT_TEXT(log, format("...joining...127.0.0.1:%u...", node->peer_port));
    EXPECT_NO_TEXT(log, "...another node...");
    EXPECT_NO_TEXT(log, "...join\n...");
    TURN_UNTIL(scene_has_logged("<error> joining"));
    CU_ASSERT_EQUAL(node->server.join_peer, RAFT_ID_NONE);
    nodes_end();
}

UNIT_TEST(server_founding, join_skips_the_node_itself_among_several_addresses)
{
    scene_begin();
    struct node *old = start_cluster_of_one("old");
    struct node *node = node_create("a");
    node_start(node, format("join 127.0.0.1:%u,127.0.0.1:%u\nannounce-raft 127.0.0.1:%u",
                            node->peer_port, old->peer_port, scene_free_port()));
    TURN_UNTIL(node->server.join_peer == old->server.self_id);
    EXPECT_NO_TEXT(scene_log(), "...<error> joining...");
    nodes_end();
}

UNIT_TEST(server_founding, the_option_learner_does_not_stop_a_member_from_starting)
{
    scene_begin();
    struct node *node = node_start_alone("");
    node_stop(node);
    node_start(node, "learner yes");
    TURN_UNTIL(scene_has_logged("the option learner is set, but"));
    nodes_end();
}

UNIT_TEST(server_founding, a_learner_without_data_needs_other_nodes)
{
    scene_begin();
    struct config config = {.data = (char[]){"/nonexistent"},
                            .join = (char[]){""},
                            .members_count = 1,
                            .replica = {.joins_as_learner = true}};
    struct server server = {.config = &config};
    struct server_data data = {.state = {.index = 0}};
    CU_ASSERT_FALSE(server_founding_choose(&server, &data));
    EXPECT_TEXT(scene_log(), "<error> learner needs join...");
    config.members_count = 3;
    CU_ASSERT(server_founding_choose(&server, &data));
    config.members_count = 1;
    config.join = (char[]){"127.0.0.1:1"};
    CU_ASSERT(server_founding_choose(&server, &data));
    scene_end();
}
