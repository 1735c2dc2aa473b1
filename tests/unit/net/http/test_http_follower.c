/* test_http_follower.c -- what a node answers over HTTP and HTTPS when it does not lead: redirects,
 * the names of other members, and requests that wait in vain. */
#include <stdio.h>
#include <unistd.h>

#include "lib/set_option.h"
#include "lib/unit_log.h"
#include "lib/unit_text.h"
#include "unit/net/http/test_http_lab.h"
#include "unit/net/tls_client.h"

#define REDIRECTED GET("/get?key=a&redirect=true")
#define NOT_TAKEN "HTTP/1.1 503 ...BUSY the request was not executed..."
#define VERSION_AT(host) "GET /version HTTP/1.1\r\nHost: " host

static struct http_lab node;

static void hear(struct peer_message *message)
{
    message->from = HTTP_LAB_OTHER;
    message->to = HTTP_LAB_SELF;
    loop_wake(&node.loop);
    CU_ASSERT_EQUAL(replica_on_message(node.loop.replica, message), RESULT_OK);
    http_lab_turn(&node);
}

static void hear_leader(void)
{
    hear(&(struct peer_message){.type = PEER_MESSAGE_RAFT,
                                .raft = {.type = RAFT_MESSAGE_HEARTBEAT,
                                         .from = HTTP_LAB_OTHER,
                                         .to = HTTP_LAB_SELF,
                                         .term = 1}});
}

static void hear_info(const struct peer_node_info *info)
{
    struct peer_message message = {.type = PEER_MESSAGE_NODE_INFO, .node_info = *info};
    (void)snprintf(message.node_info.name, sizeof(message.node_info.name), "node-2");
    message.node_info.told_more = true;
    message.node_info.wall_ms = node.loop.wall_ms;
    hear(&message);
}

/* The answer to a request, after enough time for a command without a majority to be given up. */
static const char *ask_and_wait(const char *request)
{
    struct buf text = {0};
    int client = http_lab_attach(&node, "127.0.0.1", NULL);
    http_lab_send(client, slice_of_string(request));
    http_lab_turn(&node);
    http_lab_pass_time(&node, 60 * 1000);
    http_lab_receive(&node, client, &text, "}\n");
    (void)close(client);
    return unit_text_take(&text);
}

UNIT_TEST(http_follower, a_redirect_needs_a_leader_with_a_plain_address)
{
    http_lab_open_follower(&node);
    EXPECT_TEXT(http_lab_ask(&node, REDIRECTED, NULL),
                "HTTP/1.1 503 ...\"error\":\"no leader\"}\n");
    hear_leader();
    static const char unknown[] = "HTTP/1.1 503 ...address is unknown\",\"leader\":\"node-2\"}\n";
    EXPECT_TEXT(http_lab_ask(&node, REDIRECTED, NULL), unknown);
    hear_info(&(struct peer_node_info){.http_address = ""});
    EXPECT_TEXT(http_lab_ask(&node, REDIRECTED, NULL), unknown);
    hear_info(&(struct peer_node_info){.http_address = "two.example:1/path"});
    EXPECT_TEXT(http_lab_ask(&node, REDIRECTED, NULL), unknown);
    hear_info(&(struct peer_node_info){.http_address = "two.example:1"});
    EXPECT_TEXT(http_lab_ask(&node, REDIRECTED, NULL),
                "HTTP/1.1 307 ...Location: http://two.example:1/get?key=a&redirect=true\r\n...");
    http_lab_close(&node);
}

UNIT_TEST(http_follower, the_node_takes_the_request_itself_if_the_leader_has_no_plain_port)
{
    http_lab_open_follower(&node);
    hear_leader();
    hear_info(&(struct peer_node_info){.https_address = "two.example:2", .is_http_closed = true});
    EXPECT_TEXT(ask_and_wait(REDIRECTED "\r\n\r\n"), NOT_TAKEN);
    http_lab_close(&node);
}

static struct unit_certificates certificates;
static struct tls_context *server_context;
static struct tls_context *client_context;

static void open_with_tls(void)
{
    unit_certificates_begin(&certificates);
    server_context = unit_tls_context(&certificates, true, TLS_DEMAND_NONE, "node");
    client_context = unit_tls_context(&certificates, false, TLS_DEMAND_CERTIFICATE, NULL);
    http_lab_open_follower(&node);
}

static void close_with_tls(void)
{
    http_lab_close(&node);
    tls_context_destroy(server_context);
    tls_context_destroy(client_context);
    unit_certificates_end(&certificates);
}

static const char *ask_with_tls(const char *request)
{
    struct unit_tls_client client;
    unit_tls_client_begin(&client, client_context,
                          http_lab_attach(&node, "127.0.0.1", server_context));
    for (int i = 0; i < 30; i++) {
        if (i == 10) {
            unit_tls_client_say(&client, slice_of_string(request));
        } else if (i == 20) {
            http_lab_pass_time(&node, 60 * 1000);
        }
        unit_tls_client_turn(&client);
        http_lab_turn(&node);
    }
    const char *answer = unit_text_take(&client.heard);
    unit_tls_client_end(&client);
    return answer;
}

UNIT_TEST(http_follower, a_redirect_keeps_https)
{
    open_with_tls();
    hear_leader();
    EXPECT_TEXT(ask_with_tls(REDIRECTED "\r\n\r\n"), "HTTP/1.1 503 ...address is unknown...");
    hear_info(&(struct peer_node_info){.http_address = "two.example:1"});
    EXPECT_TEXT(ask_with_tls(REDIRECTED "\r\n\r\n"), NOT_TAKEN);
    hear_info(&(struct peer_node_info){.http_address = "a:1", .https_address = "two.example:2"});
    EXPECT_TEXT(ask_with_tls(REDIRECTED "\r\n\r\n"),
                "HTTP/1.1 307 ...Location: https://two.example:2/get?...");
    close_with_tls();
}

UNIT_TEST(http_follower, plain_text_at_the_https_port_is_answered_with_advice)
{
    struct buf text = {0};
    open_with_tls();
    unit_log_keep(LOGGER_WARNING);
    int client = http_lab_attach(&node, "127.0.0.1", server_context);
    http_lab_send(client, SLICE_LITERAL(GET("/version") "\r\n\r\n"));
    http_lab_receive(&node, client, &text, NULL);
    EXPECT_TEXT(unit_text_take(&text), "HTTP/1.1 400 ...this port takes HTTPS only...");
    CU_ASSERT_EQUAL(unit_log_count_kept("HTTPS: connection closed after a TLS error"), 1);
    (void)close(client);
    close_with_tls();
}

UNIT_TEST(http_follower, protected_mode_accepts_the_names_that_members_announce)
{
    http_lab_open_follower(&node);
    EXPECT_TEXT(http_lab_ask(&node, VERSION_AT("plain.example"), NULL), "HTTP/1.1 403 ...");
    const char *members = http_lab_ask(&node, GET("/cluster/members"), NULL);
    EXPECT_NO_TEXT(members, "...httpsAddr...");
    EXPECT_TEXT(members, "...\"connected\":false,\"version\":null,\"level\":null}...");
    hear_info(&(struct peer_node_info){.http_address = "plain.example:1",
                                       .https_address = "secure.example:2"});
    EXPECT_TEXT(http_lab_ask(&node, VERSION_AT("plain.example"), NULL), "HTTP/1.1 200 ...");
    EXPECT_TEXT(http_lab_ask(&node, VERSION_AT("secure.example:9"), NULL), "HTTP/1.1 200 ...");
    EXPECT_TEXT(http_lab_ask(&node, VERSION_AT("other.example"), NULL), "HTTP/1.1 403 ...");
    EXPECT_TEXT(http_lab_ask(&node, GET("/cluster/members"), NULL),
                "...\"httpsAddr\":\"secure.example:2\"...");
    http_lab_close(&node);
}

UNIT_TEST(http_follower, status_lists_only_the_options_that_differ)
{
    http_lab_open_follower(&node);
    const char *answer = http_lab_ask(&node, GET("/status"), NULL);
    EXPECT_NO_TEXT(answer, "...differences...");
    EXPECT_NO_TEXT(answer, "...\"disk\"...");
    EXPECT_NO_TEXT(answer, "...\"replication\"...");
    hear_info(&(struct peer_node_info){.access.has_password = true});
    EXPECT_TEXT(http_lab_ask(&node, GET("/status"), NULL), "...401...has no requirepass...");
    SET_OPTION(node.loop.replica, password, SLICE_LITERAL("pw"));
    hear_info(&(struct peer_node_info){.memory_bytes_max = 1000});
    EXPECT_TEXT(http_lab_ask(&node, GET("/status") "\r\nAuthorization: Bearer pw", NULL),
                "...\"differences\":[\"requirepass is ...\",\"maxmemory is 0 here...\"],...");
    http_lab_close(&node);
}

UNIT_TEST(http_follower, a_request_without_an_answer_expires_after_a_minute)
{
    struct buf text = {0};
    http_lab_open_follower(&node);
    hear_leader();
    http_lab_pass_time(&node, 0);
    int client = http_lab_attach(&node, "127.0.0.1", NULL);
    http_lab_send(client, SLICE_LITERAL(POST("/delete?key=a") "\r\n\r\n"));
    http_lab_turn(&node);
    http_lab_pass_time(&node, 60 * 1000 - 1);
    CU_ASSERT_EQUAL(http_server_unanswered(node.server), 1);
    http_server_drain(node.server);
    CU_ASSERT_EQUAL(http_server_unanswered(node.server), 1);
    http_lab_pass_time(&node, 1);
    CU_ASSERT_EQUAL(http_server_unanswered(node.server), 0);
    http_lab_receive(&node, client, &text, NULL);
    EXPECT_TEXT(unit_text_take(&text), NOT_TAKEN);
    (void)close(client);
    http_lab_close(&node);
}
