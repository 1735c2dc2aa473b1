/* test_config_ports.c -- the addresses that a node announces for its clients. */
#include "lib/unit.h"
#include "unit/server/config/config_start.h"
#include "wire/peer_message.h"

static struct peer_node_info announced(const char *flags)
{
    struct start start;
    struct peer_node_info info = {.tls_port = 0};
    load(&start, NULL, flags, no_environment);
    CU_ASSERT_EQUAL_FATAL(start.outcome, CONFIG_RUN);
    config_announce_client_addresses(&start.config, &info);
    end(&start);
    return info;
}

UNIT_TEST(config_ports, announces_the_tls_port_that_clients_reach)
{
    CU_ASSERT_EQUAL(announced("--cluster-announce-tls-port 2").tls_port, 0);
    CU_ASSERT_EQUAL(announced("--tls-port 1 --announce-redis far:3").tls_port, 1);
    CU_ASSERT_EQUAL(announced("--tls-port 1 --cluster-announce-tls-port 2").tls_port, 2);
    CU_ASSERT_EQUAL(announced("--tls-port 1 --redis 0 --announce-redis far:3").tls_port, 3);
    struct peer_node_info info = announced("--tls-port 1 --redis 0 --cluster-announce-tls-port 2");
    CU_ASSERT_STRING_EQUAL(info.redis_address, "localhost:2");
}

UNIT_TEST(config_ports, announces_only_the_http_ports_that_are_open)
{
    struct peer_node_info info = announced("--announce-https far:2");
    CU_ASSERT_TRUE(!info.is_http_closed && info.https_address[0] == '\0');
    info = announced("--http 0 --https 1");
    CU_ASSERT_TRUE(info.is_http_closed && info.http_address[0] == '\0');
    CU_ASSERT_STRING_EQUAL(info.https_address, "localhost:1");
    info = announced("--http 0 --https 1 --announce-http far:80");
    CU_ASSERT_STRING_EQUAL(info.http_address, "");
    CU_ASSERT_STRING_EQUAL(info.https_address, "far:1");
    info = announced("--https 1 --announce-https far:2");
    CU_ASSERT_STRING_EQUAL(info.https_address, "far:2");
}

UNIT_TEST(config_ports, announces_what_the_options_of_redis_give)
{
    static const char *const cases[][2] = {
        {"--cluster-announce-ip far", "far:6379"},
        {"--cluster-announce-ip fd00::1 --cluster-announce-port 2", "[fd00::1]:2"},
        {"--slave-announce-ip far --replica-announce-port 2", "far:2"},
        {"--replica-announce-ip near --cluster-announce-ip far", "far:6379"},
        {"--cluster-announce-ip far --announce-redis near:1", "near:1"},
        {"--cluster-announce-ip far --cluster-announce-hostname name", "far:6379"},
        {"--cluster-announce-hostname name --cluster-preferred-endpoint-type hostname",
         "name:6379"},
        {"--cluster-announce-ip far:1", "localhost:6379"},
        {"--cluster-announce-ip 0.0.0.0 --replica-announce-ip far", "far:6379"},
        {"--cluster-announce-port 2 --redis 0", ""},
        {"--cluster-announce-port 2 --redis 0 --tls-port 1", "localhost:2"},
        {"--bind 127.0.0.5 --raft-bind 127.0.0.1", "127.0.0.5:6379"},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct peer_node_info info = announced(cases[i][0]);
        CU_ASSERT_STRING_EQUAL(info.redis_address, cases[i][1]);
    }
    struct peer_node_info info = announced("--cluster-announce-ip far --sentinel-port 2");
    CU_ASSERT_STRING_EQUAL(info.sentinel_address, "far:2");
}

UNIT_TEST(config_ports, an_announced_value_that_is_no_host_gets_a_warning)
{
    expect_run("--cluster-announce-ip far:1", "cluster-announce-ip is ignored: 'far:1' is not");
    expect_run("--replica-announce-ip ::", "replica-announce-ip is ignored: '::' is a wildcard");
}
