/* test_server_moved.c -- nodes that are at other addresses than the Raft log says. */
#include "server/server_options.h"
#include "unit/server/node_lab.h"

static const struct raft_member *record_of(const struct node *node)
{
    return raft_configuration_find(replica_configuration(node->server.loop.replica),
                                   node->server.self_id);
}

static bool has_port(const char *address, uint16_t port)
{
    return strcmp(address, format("127.0.0.1:%u", port)) == 0;
}

static bool announces(const struct node *node, const struct node *to, uint16_t port)
{
    return has_port(replica_node_redis_address(to->server.loop.replica, node->server.self_id),
                    port);
}

static void restart(struct node *node, const char *lines)
{
    node_stop(node);
    (void)scene_log();
    node_start(node, lines);
}

static void await_record(struct node *node)
{
    CU_ASSERT(replica_is_moving(node->server.loop.replica));
    TURN_UNTIL(!replica_is_moving(node->server.loop.replica));
}

/* Starts two nodes, and waits until both have the options of their cluster. */
static void start_pair(struct node *a, struct node *b)
{
    const char *lines = format("peers %s,%s", node_entry(a), node_entry(b));
    node_start(a, lines);
    node_start(b, lines);
    TURN_UNTIL(replica_cluster_options(a->server.loop.replica) != NULL &&
               replica_cluster_options(b->server.loop.replica) != NULL);
}

UNIT_TEST(server_moved, a_start_on_another_port_is_recorded)
{
    scene_begin();
    const char *lines = format("http %u", scene_free_port());
    struct node *node = node_start_alone(lines);
    restart(node, lines);
    CU_ASSERT_FALSE(replica_is_moving(node->server.loop.replica));

    node->peer_port = scene_free_port();
    restart(node, lines);
    EXPECT_TEXT(scene_log(), format("...moved...:%u...", node->peer_port));
    await_record(node);
    CU_ASSERT(has_port(record_of(node)->raft_address, node->peer_port));

    node->redis_port = scene_free_port();
    restart(node, lines);
    EXPECT_NO_TEXT(scene_log(), "...moved...");
    CU_ASSERT(announces(node, node, node->redis_port)); /* before it is recorded */
    await_record(node);
    CU_ASSERT(has_port(record_of(node)->redis_address, node->redis_port));

    uint16_t http = scene_free_port();
    restart(node, format("http %u", http));
    await_record(node);
    CU_ASSERT(has_port(record_of(node)->http_address, http));
    nodes_end();
}

UNIT_TEST(server_moved, a_port_that_is_changed_and_changed_back_is_recorded_twice)
{
    scene_begin();
    struct node *node = node_start_alone("");
    uint16_t port = scene_free_port();
    EXPECT_TEXT(node_set(node, format("port %u", port)), "+OK\r\n");
    EXPECT_TEXT(node_set(node, format("sentinel-port %u", scene_free_port())), "+OK\r\n");
    server_moved_tick(&node->server);
    EXPECT_TEXT(node_set(node, format("port %u", node->redis_port)), "+OK\r\n");
    server_moved_tick(&node->server);
    await_record(node);
    CU_ASSERT(has_port(record_of(node)->redis_address, port));
    server_moved_tick(&node->server);
    await_record(node);
    CU_ASSERT(has_port(record_of(node)->redis_address, node->redis_port));
    nodes_end();
}

static bool has_told(const struct node *node, const struct node *to, uint16_t port)
{
    const struct peer_node_info *info =
        replica_peer_info(to->server.loop.replica, node->server.self_id);
    return info != NULL && has_port(info->redis_address, port);
}

UNIT_TEST(server_moved, the_address_of_another_member_is_announced_only_once_it_is_free)
{
    scene_begin();
    struct node *a = node_create("a");
    struct node *b = node_create("b");
    start_pair(a, b);
    TURN_UNTIL(announces(b, a, b->redis_port));
    EXPECT_TEXT(node_set(a, format("cluster-announce-port %u", b->redis_port)), "+OK\r\n");
    EXPECT_TEXT(scene_log(), "...does not announce...because b has it...");
    CU_ASSERT(has_told(a, a, a->redis_port));

    EXPECT_TEXT(node_set(b, "cluster-announce-port 1"), "+OK\r\n");
    server_moved_tick(&b->server);
    TURN_UNTIL(announces(b, a, 1));
    server_moved_tick(&a->server);
    TURN_UNTIL(has_told(a, b, b->redis_port));

    restart(a, format("peers %s,%s\ncluster-announce-port 1", node_entry(a), node_entry(b)));
    TURN_UNTIL(announces(b, a, 1) && !has_told(a, b, b->redis_port));
    server_moved_tick(&b->server);
    server_moved_tick(&a->server);
    CU_ASSERT(has_told(b, b, 1)); /* It had the address first. */
    TURN_UNTIL(has_told(a, b, a->redis_port));
    nodes_end();
}

UNIT_TEST(server_moved, config_set_refuses_a_new_value_that_is_no_host)
{
    scene_begin();
    struct node *node = node_start_alone("replica-announce-ip 0.0.0.0");
    EXPECT_TEXT(node_set(node, "cluster-announce-ip 0.0.0.0"), "-ERR...announce-ip...wildcard...");
    EXPECT_TEXT(node_set(node, "cluster-announce-ip far:1"), "-ERR...is not a host...");
    CU_ASSERT(announces(node, node, node->redis_port));
    EXPECT_TEXT(node_set(node, "cluster-announce-ip far"), "+OK\r\n");
    nodes_end();
}

UNIT_TEST(server_moved, nodes_that_have_all_moved_find_each_other_by_peers)
{
    scene_begin();
    struct node *a = node_create("a");
    struct node *b = node_create("b");
    start_pair(a, b);
    for (int is_named = 0; is_named < 2; is_named++) {
        node_stop(a);
        node_stop(b);
        a->peer_port = scene_free_port();
        b->peer_port = scene_free_port();
        node_start(a, format("peers %s,%s127.0.0.1:%u", node_entry(a), is_named ? "b=" : "",
                             b->peer_port));
        node_start(b, "");
        server_moved_tick(&a->server);
        server_moved_tick(&b->server); /* It has no list. */
        TURN_UNTIL(peer_net_is_connected(a->server.peers, b->server.self_id));
        struct host_peer peer;
        a->server.host.get_peer(&a->server, b->server.self_id, &peer);
        CU_ASSERT(peer.is_connected);
        a->server.host.get_peer(&a->server, 1, &peer);
        CU_ASSERT_FALSE(peer.is_connected);
    }
    nodes_end();
}

static void keep_difference(const char *text, void *context)
{
    *(const char **)context = format("%s", text);
}

static const char *difference_of(struct node *node)
{
    const char *text = "";
    server_moved_tick(&node->server);
    replica_visit_differences(node->server.loop.replica, keep_difference, &text);
    return text;
}

UNIT_TEST(server_moved, named_peers_that_are_no_members_are_reported)
{
    scene_begin();
    struct node *node = node_start_alone("");
    EXPECT_TEXT(difference_of(node), "");
    restart(node,
            format("peers one=127.0.0.1:%u,%s,127.0.0.1:%u,two=127.0.0.1:%u", scene_free_port(),
                   node_entry(node), scene_free_port(), scene_free_port()));
    EXPECT_TEXT(difference_of(node), "...lists one, two, which...");

    struct node *blank = node_create("blank");
    const char *lines = format("peers %s,down=127.0.0.1:%u", node_entry(blank), scene_free_port());
    node_start(blank, lines);
    EXPECT_TEXT(difference_of(blank), "");
    blank->redis_port = scene_free_port();
    CU_ASSERT_EQUAL(data_dir_set_mark(blank->data, DATA_DIR_JOINS), RESULT_OK);
    restart(blank, lines); /* It has no members at all until it has joined. */
    EXPECT_TEXT(difference_of(blank), "");
    nodes_end();
}

UNIT_TEST(server_moved, other_nodes_learn_whether_a_password_is_set)
{
    scene_begin();
    struct node *a = node_create("a");
    struct node *b = node_create("b");
    start_pair(a, b);
    const struct replica *other = b->server.loop.replica;
    EXPECT_TEXT(node_set(a, "requirepass secret"), "+OK\r\n");
    TURN_UNTIL(replica_peer_info(other, a->server.self_id)->access.has_password);
    EXPECT_TEXT(node_set(a, "requirepass _"), "+OK\r\n");
    TURN_UNTIL(!replica_peer_info(other, a->server.self_id)->access.has_password);
    nodes_end();
}

UNIT_TEST(server_moved, a_secret_protects_the_links_unless_cluster_auth_is_off)
{
    scene_begin();
    struct node *a = node_create("a");
    struct node *b = node_create("b");
    for (uint32_t is_off = 0; is_off < 2; is_off++) {
        const char *lines = format("peers %s,%s\ncluster-secret 0123456789abcdef\ncluster-auth %s",
                                   node_entry(a), node_entry(b), is_off ? "no" : "yes");
        struct peer_net_stats stats;
        node_stop(b);
        restart(a, lines);
        node_start(b, lines);
        TURN_UNTIL(peer_net_is_connected(a->server.peers, b->server.self_id));
        peer_net_get_stats(a->server.peers, &stats);
        CU_ASSERT_EQUAL(stats.links_without_secret, is_off * stats.links_count);
    }
    nodes_end();
}
