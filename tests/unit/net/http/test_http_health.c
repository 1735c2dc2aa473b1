/* test_http_health.c -- /livez and /readyz, as orchestrators, people and programs ask. */
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "lib/unit.h"
#include "net/transport.h"
#include "replica/members/health.h"
#include "unit/net/http/test_http_lab.h"

#define ALL_OK                                                                                     \
    "[+]leader ok\n[+]member ok\n[+]applied ok\n[+]disk ok\n[+]stall ok\n[+]clients ok\n"          \
    "[+]indexes ok\nok"
#define DISK_LOW "[-]disk failed: disk space is low: writes that need space are refused"

static bool answers(struct http_lab *node, const char *head, int status, const char *body)
{
    return http_lab_is_answer(http_lab_ask(node, head, NULL), status, body);
}

UNIT_TEST(http_health, good_is_ok_and_verbose_lists_what_was_looked_at)
{
    struct http_lab node;
    http_lab_open(&node, NULL, true);
    CU_ASSERT_TRUE(answers(&node, GET("/livez"), 200, "ok"));
    CU_ASSERT_TRUE(answers(&node, GET("/readyz"), 200, "ok"));
    CU_ASSERT_TRUE(answers(&node, GET("/livez?verbose"), 200, "[+]loop ok\n[+]disk ok\nok"));
    CU_ASSERT_TRUE(answers(&node, GET("/readyz?verbose"), 200, ALL_OK));
    CU_ASSERT_TRUE(answers(&node, GET("/readyz?verbose=1&timeout=5s"), 200, ALL_OK));
    CU_ASSERT_PTR_NOT_NULL(strstr(http_lab_ask(&node, GET("/readyz"), NULL),
                                  "\r\nContent-Type: text/plain; charset=utf-8\r\n"));
    const char *head = http_lab_ask(&node, "HEAD /readyz HTTP/1.1\r\nHost: localhost", NULL);
    CU_ASSERT_TRUE(http_lab_is_like(head, 200, "\r\nContent-Length: 3\r\n"));
    CU_ASSERT_STRING_EQUAL(strstr(head, "\r\n\r\n"), "\r\n\r\n");
    CU_ASSERT_TRUE(http_lab_is_like(http_lab_ask(&node, POST("/readyz"), NULL), 405, "use GET"));
    http_lab_close(&node);
}

UNIT_TEST(http_health, what_fails_is_named_and_may_be_excluded)
{
    struct http_lab node;
    http_lab_open(&node, NULL, true);
    replica_begin_turn(node.loop.replica, node.loop.now_ms, node.loop.wall_ms);
    replica_set_disk_state(node.loop.replica, REPLICA_DISK_LOW);
    CU_ASSERT_TRUE(answers(&node, GET("/readyz"), 503, DISK_LOW));
    CU_ASSERT_TRUE(answers(&node, GET("/readyz?verbose"), 503,
                           "[+]leader ok\n[+]member ok\n[+]applied ok\n" DISK_LOW
                           "\n[+]stall ok\n[+]clients ok\n[+]indexes ok"));
    CU_ASSERT_TRUE(answers(&node, GET("/readyz?exclude=disk"), 200, "ok"));
    CU_ASSERT_TRUE(answers(&node, GET("/readyz?exclude=leader&exclude=disk"), 200, "ok"));
    CU_ASSERT_TRUE(answers(&node, GET("/readyz?exclude=leader"), 503, DISK_LOW));
    CU_ASSERT_TRUE(answers(&node, GET("/livez"), 200, "ok"));
    replica_note_disk(node.loop.replica, HEALTH_DISK_DEAD_MS + 1, false);
    CU_ASSERT_TRUE(answers(&node, GET("/readyz?exclude=disk"), 503,
                           "[-]stall failed: a write has been waiting for 60 s"));
    CU_ASSERT_TRUE(
        answers(&node, GET("/livez"), 503, "[-]disk failed: the disk has not responded for 60 s"));
    http_lab_close(&node);
}

UNIT_TEST(http_health, programs_that_accept_json_get_it)
{
    struct http_lab node;
    http_lab_open(&node, NULL, true);
    CU_ASSERT_TRUE(answers(&node, GET("/livez") "\r\nAccept: application/json, */*", 200,
                           "{\"ok\":true,\"checks\":[{\"name\":\"loop\",\"ok\":true},"
                           "{\"name\":\"disk\",\"ok\":true}]}"));
    replica_note_disk(node.loop.replica, HEALTH_DISK_DEAD_MS + 1, false);
    CU_ASSERT_TRUE(answers(&node, GET("/livez") "\r\nAccept: application/json", 503,
                           "{\"ok\":false,\"checks\":[{\"name\":\"loop\",\"ok\":true},"
                           "{\"name\":\"disk\",\"ok\":false,"
                           "\"reason\":\"the disk has not responded for 60 s\"}]}"));
    CU_ASSERT_TRUE(
        http_lab_is_like(http_lab_ask(&node, GET("/livez") "\r\nAccept: */*", NULL), 503, "[-]"));
    http_lab_close(&node);
}

/* Probes have no password, and call the node by whatever name the orchestrator has for it. */
UNIT_TEST(http_health, probes_need_neither_a_password_nor_a_known_host)
{
    struct http_lab node;
    http_lab_open(&node, "secret", true);
    CU_ASSERT_TRUE(answers(&node, GET("/livez"), 200, "ok"));
    CU_ASSERT_TRUE(answers(&node, GET("/readyz"), 200, "ok"));
    CU_ASSERT_TRUE(http_lab_is_like(http_lab_ask(&node, GET("/status"), NULL), 401, "auth"));
    http_lab_close(&node);
    http_lab_open(&node, NULL, true);
    CU_ASSERT_TRUE(answers(&node, "GET /livez HTTP/1.1\r\nHost: quorum-0.example", 200, "ok"));
    CU_ASSERT_TRUE(http_lab_is_like(
        http_lab_ask(&node, "GET /health HTTP/1.1\r\nHost: quorum-0.example", NULL), 403,
        "protected mode"));
    http_lab_close(&node);
}

/* Before there is a replica, only probes are answered. */
UNIT_TEST(http_health, a_node_that_reads_its_data_lives_and_is_not_ready)
{
    struct http_lab node;
    http_lab_open(&node, NULL, true);
    struct replica *replica = node.loop.replica;
    int client = http_lab_connect(&node);
    static const char REQUESTS[] = "GET /livez HTTP/1.1\r\nHost: a\r\n\r\n"
                                   "GET /readyz?exclude=leader HTTP/1.1\r\nHost: a\r\n\r\n"
                                   "GET /health HTTP/1.1\r\nHost: a\r\n\r\n"
                                   "GET /nope HTTP/1.1\r\nHost: a\r\n\r\n";
    char text[4096];
    http_lab_send(client, slice_of_string(REQUESTS));
    node.loop.replica = NULL;
    for (int i = 0; i < 10; i++) {
        (void)event_base_loop(node.loop.base, EVLOOP_ONCE | EVLOOP_NONBLOCK);
        transport_flush(node.loop.transport, TRANSPORT_CLIENTS);
        loop_sleep(&node.loop);
    }
    node.loop.replica = replica;
    ssize_t size = recv(client, text, sizeof(text) - 1, MSG_DONTWAIT);
    CU_ASSERT_FATAL(size > 0);
    text[size] = '\0';
    const char *at = strstr(text, "HTTP/1.1 200 OK");
    CU_ASSERT_PTR_EQUAL_FATAL(at, text);
    at = strstr(at, "\r\n\r\nok\nHTTP/1.1 503 ");
    CU_ASSERT_PTR_NOT_NULL_FATAL(at);
    CU_ASSERT_PTR_NULL(strstr(at, "leader failed"));
    at = strstr(at, "\r\n\r\n[-]member failed: the node is still loading its data, or is waiting "
                    "for disk space or for its peers to bootstrap the cluster\n[-]applied ");
    CU_ASSERT_PTR_NOT_NULL_FATAL(at);
    at = strstr(at, "{\"ok\":false,\"error\":\"LOADING this node is still reading its data, or "
                    "is waiting for disk space or for its peers to bootstrap the cluster\"}");
    CU_ASSERT_PTR_NOT_NULL_FATAL(at);
    CU_ASSERT_PTR_NOT_NULL(strstr(at + 1, "\"LOADING this node"));
    (void)close(client);
    http_lab_close(&node);
}
