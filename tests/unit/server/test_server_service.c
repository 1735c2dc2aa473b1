/* test_server_service.c -- what a node tells the service manager, and when. */
#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>

#include "replica/members/health.h"
#include "unit/server/node_lab.h"

/* Stands in for systemd: a socket in the scene's directory. */
static int open_manager(void)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    (void)snprintf(address.sun_path, sizeof(address.sun_path), "%s", scene_path("notify"));
    int manager = socket(AF_UNIX, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    CU_ASSERT_EQUAL(bind(manager, (struct sockaddr *)&address, sizeof(address)), 0);
    return manager;
}

static void open_service(struct node *node)
{
    CU_ASSERT_EQUAL(setenv("NOTIFY_SOCKET", scene_path("notify"), 1), 0);
    server_service_open(&node->server);
}

static const char *heard(int manager)
{
    char text[SERVER_STATUS_BYTES];
    ssize_t size = recv(manager, text, sizeof(text), 0);
    return format("%.*s", size < 0 ? 0 : (int)size, text);
}

static void let_a_second_pass(struct node *node)
{
    event_active(node->server.service.second_event, EV_TIMEOUT, 0);
    nodes_turn();
}

UNIT_TEST(server_service, the_option_supervised_decides_whether_the_manager_hears_anything)
{
    static const char *const cases[][2] = {
        {"auto", "STOPPING=1"}, {"systemd", "STOPPING=1"}, {"no", ""}, {"upstart", ""}};
    scene_begin();
    int manager = open_manager();
    struct node *node = node_create("a");
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        node_configure(node, format("supervised %s", cases[i][0]));
        open_service(node);
        server_service_stops(&node->server);
        server_service_close(&node->server);
        EXPECT_TEXT(heard(manager), cases[i][1]);
        EXPECT_TEXT(scene_log(), "");
        server_service_open(&node->server); /* without a manager */
        EXPECT_TEXT(scene_log(), i == 1 ? "<warning>...Type=notify..." : "");
        server_service_ready(&node->server);
        CU_ASSERT_PTR_NULL(node->server.service.second_event);
    }
    (void)close(manager);
    nodes_end();
}

UNIT_TEST(server_service, ready_is_sent_once_and_again_after_a_reload)
{
    scene_begin();
    struct node *node = node_start_alone("");
    int manager = open_manager();
    open_service(node);
    server_service_starting(&node->server);
    EXPECT_TEXT(heard(manager), "EXTEND_TIMEOUT_USEC=60000000\nSTATUS=not ready...");
    server_service_ready(&node->server);
    EXPECT_TEXT(heard(manager), "READY=1\nSTATUS=ready: leader...");
    const struct event *second = node->server.service.second_event;
    CU_ASSERT(event_pending(second, EV_TIMEOUT, NULL));
    CU_ASSERT_PTR_NULL(node->server.service.watchdog_event);
    server_service_ready(&node->server);
    CU_ASSERT_PTR_EQUAL(node->server.service.second_event, second);
    server_service_starting(&node->server);
    let_a_second_pass(node);
    EXPECT_TEXT(heard(manager), "");
    server_service_reload_begins(&node->server);
    server_service_reload_ended(&node->server);
    EXPECT_TEXT(heard(manager), "RELOADING=1\nMONOTONIC_USEC=...");
    EXPECT_TEXT(heard(manager), "READY=1\nSTATUS=ready: leader...");
    replica_note_stop(node->server.loop.replica);
    let_a_second_pass(node);
    EXPECT_TEXT(heard(manager), "STATUS=not ready: ...");
    (void)close(manager);
    nodes_end();
}

UNIT_TEST(server_service, a_node_that_waits_for_its_peers_is_ready_and_feeds_the_watchdog)
{
    scene_begin();
    int manager = open_manager();
    struct node *node = node_create("a");
    struct server_service *service = &node->server.service;
    node_configure(node, "");
    CU_ASSERT_FATAL(loop_open(&node->server.loop));
    CU_ASSERT_EQUAL(setenv("WATCHDOG_USEC", "2000", 1), 0);
    open_service(node);
    server_service_ready(&node->server);
    EXPECT_TEXT(heard(manager), "READY=1\nSTATUS=not ready: ...");
    CU_ASSERT_EQUAL(event_base_loop(node->server.loop.base, EVLOOP_ONCE), 0);
    EXPECT_TEXT(heard(manager), "WATCHDOG=1");
    server_service_close(&node->server);
    CU_ASSERT(service->second_event == NULL && service->watchdog_event == NULL);
    loop_close(&node->server.loop);
    (void)close(manager);
    nodes_end();
}

/* Turns the loop of a node that is still starting, until it has answered a liveness probe. */
static const char *probe(struct server *server, uint16_t port)
{
    static const char request[] = "GET /livez HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n";
    char answer[64] = "";
    int client = scene_connect(port);
    CU_ASSERT_FATAL(write(client, request, strlen(request)) > 0);
    TURN_UNTIL(
        (server_starting_turn(server), recv(client, answer, sizeof(answer) - 1, MSG_DONTWAIT) > 0));
    (void)close(client);
    return format("%s", answer);
}

UNIT_TEST(server_service, a_node_that_starts_answers_probes_and_extends_its_timeout)
{
    scene_begin();
    int manager = open_manager();
    struct node *node = node_create("a");
    struct server *server = &node->server;
    uint16_t http = scene_free_port();
    uint16_t health = scene_free_port();
    node_configure(node, format("http %u\nhealth-port %u", http, health));
    open_service(node);
    CU_ASSERT_FATAL(server_starting_open(server));
    CU_ASSERT_EQUAL(http_server_port(server->starting.http, DOOR_TLS), 0);
    server->starting.turned_ms = UINT64_MAX / 2; /* The last turn was just now. */
    server_starting_turn(server);
    EXPECT_TEXT(heard(manager), "");
    server->starting.turned_ms = 0;
    EXPECT_TEXT(probe(server, http), "HTTP/1.1 200 ...");
    EXPECT_TEXT(heard(manager), "EXTEND_TIMEOUT_USEC=...");
    server->starting.turned_ms = 0;
    EXPECT_TEXT(probe(server, health), "HTTP/1.1 200 ...");
    server_starting_close(server);
    CU_ASSERT_FALSE(scene_is_listening(http) || scene_is_listening(health));
    server->starting.turned_ms = 0;
    server_starting_turn(server);
    CU_ASSERT_EQUAL(server->starting.turned_ms, 0);
    server_service_close(server);
    (void)close(manager);
    nodes_end();
}

UNIT_TEST(server_service, a_start_needs_each_of_its_http_ports)
{
    static const char *const options[] = {"http", "https", "health-port"};
    scene_begin();
    struct node *node = node_create("a");
    for (size_t i = 0; i < sizeof(options) / sizeof(options[0]); i++) {
        uint16_t port = scene_free_port();
        node_configure(node, format("%s %u", options[i], port));
        CU_ASSERT(server_starting_open(&node->server));
        CU_ASSERT(scene_is_listening(port));
        server_starting_close(&node->server);
        node_configure(node, format("%s %u", options[i], scene_busy_port()));
        CU_ASSERT_FALSE(server_starting_open(&node->server));
        server_starting_close(&node->server);
    }
    nodes_end();
}
