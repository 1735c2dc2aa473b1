/* test_server_listen.c -- the ports of a running node, and how CONFIG SET moves them. */
#include "lib/unit_certificate.h"
#include "server/server_options.h"
#include "unit/server/node_lab.h"

static const char *tls_lines(const struct unit_certificates *certificates)
{
    const char *in = certificates->directory;
    return format(
        "tls-cert-file %s/node.crt\ntls-key-file %s/node.key\ntls-ca-cert-file %s/ca.crt\n", in, in,
        in);
}

UNIT_TEST(server_listen, closing_the_last_redis_port_logs_a_warning)
{
    struct unit_certificates certificates;
    unit_certificates_begin(&certificates);
    scene_begin();
    uint16_t port = scene_free_port();
    struct node *node = node_start_alone(format("%stls-port %u", tls_lines(&certificates), port));
    EXPECT_TEXT(node_set(node, "port 0"), "+OK\r\n");
    EXPECT_NO_TEXT(scene_log(), "...<warning>...");
    EXPECT_TEXT(node_set(node, "tls-port 0 maxmemory 1gb"), ""); /* only a trial so far */
    EXPECT_NO_TEXT(scene_log(), "...<warning>...");
    EXPECT_TEXT(node_set(node, "tls-port 0"), "+OK\r\n");
    EXPECT_TEXT(scene_log(), "...<warning>...Redis clients...");
    CU_ASSERT_FALSE(scene_is_listening(port));
    EXPECT_TEXT(node_set(node, "timeout 100"), "+OK\r\n");
    EXPECT_NO_TEXT(scene_log(), "...<warning>...");

    EXPECT_TEXT(node_set(node, format("port %u", port)), "+OK\r\n");
    EXPECT_TEXT(node_set(node, "port 0"), "+OK\r\n");
    EXPECT_TEXT(scene_log(), "...<warning>...Redis clients...");
    EXPECT_TEXT(node_set(node, format("port %u", port)), "+OK\r\n");
    node_write_options(node, "redis 0");
    server_reload(&node->server);
    EXPECT_TEXT(scene_log(), "...<warning>...Redis clients...");

    node_stop(node);
    node_start(node, "redis 0"); /* A start accepts the same options. */
    CU_ASSERT_EQUAL(resp_server_port(node->server.resp, DOOR_PLAIN), 0);
    nodes_end();
    unit_certificates_end(&certificates);
}

UNIT_TEST(server_listen, each_port_opens_at_the_start_and_moves_alone)
{
    static const char *const names[] = {"port", "tls-port", "sentinel-port", "https"};
    struct unit_certificates certificates;
    unit_certificates_begin(&certificates);
    scene_begin();
    uint16_t ports[6];
    for (int i = 0; i < 6; i++) {
        ports[i] = scene_free_port();
    }
    struct node *node = node_start_alone(format(
        "%sredis %u\ntls-port %u\nsentinel-port %u\nhttps %u\nhttp %u\nhealth-port %u",
        tls_lines(&certificates), ports[0], ports[1], ports[2], ports[3], ports[4], ports[5]));
    for (int i = 0; i < 4; i++) {
        uint16_t former = ports[i];
        CU_ASSERT(scene_is_listening(former));
        ports[i] = scene_free_port();
        EXPECT_TEXT(node_set(node, format("%s %u", names[i], ports[i])), "+OK\r\n");
        EXPECT_TEXT(scene_log(), format("<notice>... %u...", ports[i]));
        CU_ASSERT_FALSE(scene_is_listening(former));
        for (int j = 0; j < 6; j++) {
            CU_ASSERT(scene_is_listening(ports[j]));
        }
    }
    CU_ASSERT_EQUAL(resp_server_port(node->server.resp, DOOR_PLAIN), ports[0]);
    CU_ASSERT_EQUAL(resp_server_port(node->server.resp, DOOR_TLS), ports[1]);
    CU_ASSERT_EQUAL(resp_server_port(node->server.sentinel, DOOR_PLAIN), ports[2]);
    CU_ASSERT_EQUAL(http_server_port(node->server.http, DOOR_TLS), ports[3]);
    CU_ASSERT_EQUAL(http_server_port(node->server.http, DOOR_PLAIN), ports[4]);
    CU_ASSERT_EQUAL(http_server_port(node->server.health, DOOR_PLAIN), ports[5]);
    EXPECT_TEXT(node_set(node, "sentinel-port 0"), "+OK\r\n");
    EXPECT_TEXT(scene_log(), "...no longer listening...");
    CU_ASSERT_FALSE(scene_is_listening(ports[2]));
    CU_ASSERT_EQUAL(resp_server_port(node->server.sentinel, DOOR_PLAIN), 0);
    nodes_end();
    unit_certificates_end(&certificates);
}

UNIT_TEST(server_listen, a_port_in_use_changes_nothing)
{
    scene_begin();
    struct node *node = node_start_alone("");
    uint16_t port = scene_free_port();
    const char *words = format("port %u sentinel-port %u", port, scene_busy_port());
    EXPECT_TEXT(node_set(node, words), "-ERR...'sentinel-port') - Unable to listen...");
    EXPECT_TEXT(node_set(node, format("%s maxmemory 1gb", words)), "-ERR...'sentinel-port'...");
    CU_ASSERT_EQUAL(node->config.redis, node->redis_port);
    CU_ASSERT(scene_is_listening(node->redis_port));
    CU_ASSERT_FALSE(scene_is_listening(port));

    /* With an option of the cluster, the port moves only when the change is committed. */
    EXPECT_TEXT(node_set(node, format("port %u maxmemory 1gb", port)), "");
    CU_ASSERT(scene_is_listening(node->redis_port));
    CU_ASSERT_FALSE(scene_is_listening(port));

    EXPECT_TEXT(node_set(node, format("tls-port %u", port)), "-ERR...'tls-cert-file'...");
    EXPECT_TEXT(node_set(node, format("https %u", port)), "-ERR...'tls-cert-file'...");
    CU_ASSERT_FALSE(scene_is_listening(port));

    node->server.stop_begun_ms = 1; /* A node that stops opens nothing any more. */
    EXPECT_TEXT(node_set(node, format("port %u", port)), "+OK\r\n");
    CU_ASSERT_FALSE(scene_is_listening(port));
    nodes_end();
}

UNIT_TEST(server_listen, all_open_ports_follow_bind)
{
    scene_begin();
    uint16_t http = scene_free_port();
    uint16_t health = scene_free_port();
    struct node *node = node_start_alone(format("http %u\nhealth-port %u", http, health));
    EXPECT_TEXT(node_set(node, "bind 127.0.0.2"), "+OK\r\n");
    EXPECT_NO_TEXT(scene_log(), "...no longer listening...");
    CU_ASSERT_FALSE(scene_is_listening(node->redis_port));
    CU_ASSERT_FALSE(scene_is_listening(http) || scene_is_listening(health));
    EXPECT_TEXT(node_set(node, "bind 127.0.0.1"), "+OK\r\n");
    CU_ASSERT(scene_is_listening(node->redis_port));
    CU_ASSERT(scene_is_listening(http) && scene_is_listening(health));
    CU_ASSERT_EQUAL(resp_server_port(node->server.resp, DOOR_TLS), 0);
    nodes_end();
}

UNIT_TEST(server_listen, certificates_are_read_when_an_option_of_tls_is_named)
{
    struct unit_certificates certificates;
    unit_certificates_begin(&certificates);
    scene_begin();
    struct node *node =
        node_start_alone(format("%stls-port %u", tls_lines(&certificates), scene_free_port()));
    int64_t first_end_s = server_tls_expires_s(&node->server);
    struct unit_certificate renewed = {.name = "node", .authority = "ca", .days = 60};
    unit_certificate_make(&certificates, &renewed);
    EXPECT_TEXT(node_set(node, "timeout 100"), "+OK\r\n");
    CU_ASSERT_EQUAL(server_tls_expires_s(&node->server), first_end_s);
    EXPECT_TEXT(node_set(node, "timeout 200 TLS-session-caching yes"), "+OK\r\n");
    int64_t second_end_s = server_tls_expires_s(&node->server);
    CU_ASSERT(second_end_s > first_end_s);

    renewed.days = -2;
    unit_certificate_make(&certificates, &renewed);
    EXPECT_TEXT(node_set(node, "tls-session-caching yes"), "-ERR...expired...");
    server_reload(&node->server);
    EXPECT_TEXT(scene_log(), "...<warning>...tls-cert-file...expired...");
    node->config.file[0] = '\0'; /* as after a start without a configuration file */
    server_reload(&node->server);
    EXPECT_TEXT(scene_log(), "...<warning>...tls-cert-file...expired...");
    CU_ASSERT_EQUAL(server_tls_expires_s(&node->server), second_end_s);

    renewed.days = 70;
    unit_certificate_make(&certificates, &renewed);
    server_reload(&node->server);
    CU_ASSERT(server_tls_expires_s(&node->server) > second_end_s);
    EXPECT_TEXT(scene_log(), "");
    nodes_end();
    unit_certificates_end(&certificates);
}

UNIT_TEST(server_listen, the_sentinel_port_speaks_tls_as_the_redis_ports_do)
{
    static const struct {
        uint16_t redis, tls_port;
        bool is_tls_alone, detects_tls;
    } cases[] = {
        {0, 0, false, false}, {1, 0, false, false}, {0, 2, true, false}, {1, 2, false, true}};
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        const struct config config = {
            .redis = cases[i].redis, .tls_port = cases[i].tls_port, .shard_of = (char[]){""}};
        struct resp_server_options options = server_sentinel_options(&config);
        CU_ASSERT_EQUAL(options.is_tls_alone, cases[i].is_tls_alone);
        CU_ASSERT_EQUAL(options.detects_tls, cases[i].detects_tls);
    }
}

UNIT_TEST(server_listen, the_replica_learns_of_each_client_port_that_opens)
{
    struct unit_certificates certificates;
    unit_certificates_begin(&certificates);
    scene_begin();
    struct node *node = node_start_alone(tls_lines(&certificates));
    const struct peer_node_info *info =
        replica_peer_info(node->server.loop.replica, node->server.self_id);
    uint16_t port = scene_free_port();
    EXPECT_TEXT(node_set(node, format("tls-port %u", port)), "+OK\r\n");
    CU_ASSERT_EQUAL(info->tls_port, port);
    port = scene_free_port();
    EXPECT_TEXT(node_set(node, format("sentinel-port %u", port)), "+OK\r\n");
    EXPECT_TEXT(info->sentinel_address, format("127.0.0.1:%u", port));
    port = scene_free_port();
    EXPECT_TEXT(node_set(node, format("https %u", port)), "+OK\r\n");
    EXPECT_TEXT(info->https_address, format("127.0.0.1:%u", port));
    nodes_end();
    unit_certificates_end(&certificates);
}

UNIT_TEST(server_listen, the_plain_port_opens_moves_and_closes)
{
    scene_begin();
    uint16_t first = scene_free_port();
    struct node *node = node_start_alone(format("plain-port %u", first));
    uint16_t second = scene_free_port();
    CU_ASSERT(scene_is_listening(first));
    EXPECT_TEXT(node_set(node, format("plain-port %u", node->redis_port)), "-ERR...plain-port...");
    EXPECT_TEXT(node_set(node, format("plain-port %u", second)), "+OK\r\n");
    CU_ASSERT(!scene_is_listening(first) && scene_is_listening(second));
    EXPECT_TEXT(node_set(node, "plain-port 0"), "+OK\r\n");
    CU_ASSERT(!scene_is_listening(second) && scene_is_listening(node->redis_port));
    nodes_end();
}
