/* test_http_spare.c -- health checks are answered when http-max-connections is reached. */
#include <sys/socket.h>
#include <unistd.h>

#include "lib/unit.h"
#include "net/descriptor_ranges.h"
#include "replica/members/health.h"
#include "unit/net/http/test_http_lab.h"

enum { SLOTS = 4, CROWD = 60 };

static struct http_lab node;
static int holders[SLOTS];

static const char *receive(int client, const char *wanted)
{
    static struct buf text;
    buf_deinit(&text);
    http_lab_receive(&node, client, &text, wanted);
    return (const char *)buf_slice(&text).bytes;
}

static void open_full(uint32_t grace_ms)
{
    http_lab_open_with(&node, NULL, &(struct http_server_options){.grace_ms = grace_ms});
    for (int i = 0; i < SLOTS; i++) {
        holders[i] = http_lab_connect(&node);
        http_lab_send(holders[i], SLICE_LITERAL(GET("/version") "\r\n\r\n"));
        CU_ASSERT_TRUE(http_lab_is_like(receive(holders[i], "}\n"), 200, "version"));
    }
}

static void close_full(void)
{
    for (int i = 0; i < SLOTS; i++) {
        (void)close(holders[i]);
    }
    http_lab_close(&node);
}

static bool answers(const char *head, int status, const char *text)
{
    return http_lab_is_like(http_lab_ask(&node, head, NULL), status, text);
}

UNIT_TEST(http_spare, health_checks_get_their_real_answer_and_nothing_else_is_served)
{
    open_full(0);
    CU_ASSERT_TRUE(answers(GET("/livez"), 200, "\r\n\r\nok\n"));
    CU_ASSERT_TRUE(answers(GET("/readyz?verbose"), 200, "[+]clients ok"));
    CU_ASSERT_TRUE(answers(GET("/health"), 200, "{\"ok\":true}"));
    CU_ASSERT_TRUE(answers(GET("/get?key=a"), 503, "http-max-connections is 4"));
    CU_ASSERT_TRUE(answers(GET("/console/main.js"), 503, "\r\nRetry-After: 1\r\n"));
    CU_ASSERT_TRUE(answers(GET("/nothing"), 503, "too many HTTP connections"));
    replica_note_disk(node.loop.replica, HEALTH_DISK_DEAD_MS + 1, false);
    CU_ASSERT_TRUE(answers(GET("/livez"), 503, "[-]disk failed"));
    close_full();
}

UNIT_TEST(http_spare, a_health_check_does_not_open_the_way_for_other_requests)
{
    open_full(0);
    int client = http_lab_connect(&node);
    http_lab_send(client, SLICE_LITERAL(GET("/livez") "\r\n\r\n" GET("/version") "\r\n\r\n"));
    const char *answer = receive(client, NULL);
    CU_ASSERT_TRUE(http_lab_is_like(answer, 200, "\r\nConnection: close\r\n"));
    CU_ASSERT_TRUE(http_lab_is_answer(answer, 200, "ok"));
    (void)close(client);
    close_full();
}

UNIT_TEST(http_spare, silent_clients_neither_pile_up_nor_keep_a_health_check_out)
{
    int crowd[CROWD];
    open_full(600000);
    for (int i = 0; i < CROWD; i++) {
        crowd[i] = http_lab_connect(&node);
        http_lab_turn(&node);
    }
    CU_ASSERT_TRUE(answers(GET("/livez"), 200, "\r\n\r\nok\n"));
    CU_ASSERT_TRUE(http_lab_is_like(receive(crowd[0], NULL), 503, "Retry-After"));
    int open_count = 0;
    for (int i = 0; i < CROWD; i++) {
        char byte;
        open_count += recv(crowd[i], &byte, 1, MSG_DONTWAIT) < 0;
        (void)close(crowd[i]);
    }
    CU_ASSERT_TRUE(open_count <= 16);
    close_full();
}

UNIT_TEST(http_spare, a_silent_client_is_refused_after_the_time_for_a_head)
{
    open_full(100);
    int client = http_lab_connect(&node);
    const char *answer = "";
    for (int i = 0; i < 30 && answer[0] == '\0'; i++) { /* the server looks once a second */
        answer = receive(client, NULL);
    }
    CU_ASSERT_TRUE(http_lab_is_like(answer, 503, "too many HTTP connections"));
    (void)close(client);
    close_full();
}

UNIT_TEST(http_spare, a_waiting_client_gets_a_slot_that_has_become_free)
{
    open_full(600000);
    int client = http_lab_connect(&node);
    http_lab_turn(&node);
    (void)shutdown(holders[0], SHUT_WR);
    (void)receive(holders[0], NULL);
    http_lab_send(client, SLICE_LITERAL(GET("/version") "\r\n\r\n"));
    CU_ASSERT_TRUE(http_lab_is_like(receive(client, "}\n"), 200, "version"));
    CU_ASSERT_TRUE(answers(GET("/version"), 503, "too many HTTP connections"));
    (void)close(client);
    close_full();
}

UNIT_TEST(http_spare, health_checks_are_answered_when_clients_have_no_descriptor_left)
{
    http_lab_open(&node, NULL, true);
    descriptor_ranges_set(0, INT32_MAX);
    CU_ASSERT_TRUE(answers(GET("/livez"), 200, "\r\n\r\nok\n"));
    CU_ASSERT_TRUE(answers(GET("/version"), 503, "ulimit -n"));
    descriptor_ranges_set(0, 0);
    CU_ASSERT_TRUE(answers(GET("/version"), 200, "version"));
    http_lab_close(&node);
}
