/* test_resp_admission.c -- which Redis clients are served, and for how long: TLS at either port,
 * descriptors, keep-alive, and the time limits. */
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <unistd.h>

#include "client/client_memory.h"
#include "client/executor_internal.h"
#include "lib/unit_log.h"
#include "lib/unit_text.h"
#include "net/descriptor_ranges.h"
#include "net/resp/resp_guard.h"
#include "unit/net/resp/test_resp_lab.h"
#include "unit/net/tls_client.h"

enum { DESCRIPTORS_MAX = 1024 };

static struct resp_lab lab;

static void run_turns(void)
{
    for (int i = 0; i < 5; i++) {
        resp_lab_run_turn(&lab);
    }
}

static uint32_t clients_count(void)
{
    return executor_clients_count(executor_of(lab.replica));
}

/* Connects a client and waits until the server has accepted it. */
static int connect_at(enum door door)
{
    const struct sockaddr_in address = {.sin_family = AF_INET,
                                        .sin_port = htons(resp_server_port(lab.server, door)),
                                        .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    uint32_t before = clients_count();
    int client = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    CU_ASSERT_EQUAL_FATAL(connect(client, (const struct sockaddr *)&address, sizeof(address)), 0);
    for (int i = 0; i < RESP_LAB_TURNS_MAX && clients_count() == before; i++) {
        resp_lab_run_turn(&lab);
    }
    return client;
}

/* The server's descriptor of a client's connection. */
static int accepted_for(int client)
{
    struct sockaddr_in own = {0};
    socklen_t size = sizeof(own);
    CU_ASSERT_EQUAL(getsockname(client, (struct sockaddr *)&own, &size), 0);
    for (int descriptor = 0; descriptor < DESCRIPTORS_MAX; descriptor++) {
        struct sockaddr_in peer = {0};
        size = sizeof(peer);
        if (getpeername(descriptor, (struct sockaddr *)&peer, &size) == 0 &&
            memcmp(&peer, &own, sizeof(own)) == 0) {
            return descriptor;
        }
    }
    return -1;
}

static void expect_reply(int client, const char *command, const char *reply)
{
    resp_lab_say(&lab, client, command);
    resp_lab_check_hears(&lab, client, reply);
}

static int option_of(int descriptor, int level, int option)
{
    int value = -1;
    socklen_t size = sizeof(value);
    CU_ASSERT_EQUAL(getsockopt(descriptor, level, option, &value, &size), 0);
    return value;
}

UNIT_TEST(resp_admission, keep_alive_asks_three_times_within_its_period)
{
    static const int cases[][3] = {{0, 0, 0}, {2, 2, 1}, {300, 300, 100}, {99999, 32767, 10922}};
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct resp_server_options options = resp_lab_plain;
        options.keepalive_seconds = (uint32_t)cases[i][0];
        resp_lab_begin(&lab, &options, NULL);
        int client = connect_at(DOOR_PLAIN);
        int accepted = accepted_for(client);
        CU_ASSERT_EQUAL(option_of(accepted, SOL_SOCKET, SO_KEEPALIVE), cases[i][0] > 0);
        if (cases[i][0] > 0) {
            CU_ASSERT_EQUAL(option_of(accepted, IPPROTO_TCP, TCP_KEEPIDLE), cases[i][1]);
            CU_ASSERT_EQUAL(option_of(accepted, IPPROTO_TCP, TCP_KEEPINTVL), cases[i][2]);
        }
        (void)close(client);
        resp_lab_end(&lab);
    }
}

UNIT_TEST(resp_admission, a_client_is_refused_when_no_descriptor_is_left_for_it)
{
    resp_lab_begin(&lab, &resp_lab_plain, NULL);
    descriptor_ranges_set(0, INT32_MAX);
    resp_lab_check_hears_last(&lab, resp_lab_connect(&lab),
                              "-ERR max number of clients reached\r\n");
    descriptor_ranges_set(0, 0);
    resp_lab_end(&lab);
}

UNIT_TEST(resp_admission, the_idle_timeout_spares_clients_that_wait_or_listen)
{
    struct resp_server_options options = resp_lab_plain;
    options.idle_timeout_seconds = 5;
    resp_lab_begin(&lab, &options, NULL);
    resp_lab_pass_time(&lab, 0);
    int idle = connect_at(DOOR_PLAIN);
    int subscriber = connect_at(DOOR_PLAIN);
    int blocked = connect_at(DOOR_PLAIN);
    expect_reply(idle, "SET a 1\r\n", "+OK\r\n");
    expect_reply(subscriber, "SUBSCRIBE c\r\n", "*3\r\n$9\r\nsubscribe\r\n$1\r\nc\r\n:1\r\n");
    expect_reply(blocked, "PING\r\nBLPOP list 0\r\n", "+PONG\r\n");
    resp_lab_pass_time(&lab, 4999);
    CU_ASSERT_EQUAL(clients_count(), 3);
    resp_lab_pass_time(&lab, 1);
    CU_ASSERT_EQUAL(clients_count(), 2);
    resp_lab_check_hears_last(&lab, idle, "");
    (void)close(subscriber);
    (void)close(blocked);
    resp_lab_end(&lab);
}

UNIT_TEST(resp_admission, a_client_has_a_minute_to_authenticate)
{
    resp_lab_begin(&lab, &resp_lab_plain, "pw");
    int stranger = connect_at(DOOR_PLAIN);
    int known = connect_at(DOOR_PLAIN);
    resp_lab_pass_time(&lab, 0);
    expect_reply(known, "AUTH pw\r\n", "+OK\r\n");
    resp_lab_pass_time(&lab, 59999);
    CU_ASSERT_EQUAL(clients_count(), 2);
    resp_lab_pass_time(&lab, 1);
    CU_ASSERT_EQUAL(clients_count(), 1);
    resp_lab_check_hears_last(&lab, stranger, "");
    (void)close(known);
    resp_lab_end(&lab);
}

UNIT_TEST(resp_admission, a_half_closed_client_has_30_seconds_to_take_its_replies)
{
    int small = 4096;
    resp_lab_begin(&lab, &resp_lab_plain, NULL);
    resp_lab_pass_time(&lab, 0);
    int client = connect_at(DOOR_PLAIN);
    (void)setsockopt(accepted_for(client), SOL_SOCKET, SO_SNDBUF, &small, sizeof(small));
    expect_reply(client, "SETRANGE a 999999 x\r\n", ":1000000\r\n");
    expect_reply(client, "GET a\r\n", "$1000000");
    (void)shutdown(client, SHUT_WR);
    run_turns();
    resp_lab_pass_time(&lab, 29999);
    CU_ASSERT_EQUAL(clients_count(), 1);
    resp_lab_pass_time(&lab, 1);
    CU_ASSERT_EQUAL(clients_count(), 0);
    (void)close(client);
    resp_lab_end(&lab);
}

UNIT_TEST(resp_admission, an_unfinished_command_may_fill_the_query_buffer_exactly)
{
    struct resp_server_options options = resp_lab_plain;
    options.query_buffer_bytes_max = 10;
    resp_lab_begin(&lab, &options, NULL);
    int client = connect_at(DOOR_PLAIN);
    expect_reply(client, "PING\r\nECHO 12345", "+PONG\r\n");
    expect_reply(client, "\r\n", "$5\r\n12345\r\n");
    resp_lab_say(&lab, client, "ECHO 123456");
    resp_lab_check_hears_last(&lab, client, "");
    resp_lab_end(&lab);
}

UNIT_TEST(resp_admission, the_end_of_a_blocked_client_is_noticed_although_it_has_sent_more)
{
    resp_lab_begin(&lab, &resp_lab_plain, NULL);
    int client = connect_at(DOOR_PLAIN);
    expect_reply(client, "SET a 1\r\n", "+OK\r\n");
    resp_lab_say(&lab, client, "BLPOP list 0\r\nPING\r\n");
    run_turns();
    run_turns();
    (void)close(client);
    for (int i = 0; i < RESP_LAB_TURNS_MAX && clients_count() > 0; i++) {
        resp_lab_run_turn(&lab);
    }
    CU_ASSERT_EQUAL(clients_count(), 0);
    resp_lab_end(&lab);
}

UNIT_TEST(resp_admission, the_end_of_a_blocked_client_is_noticed_after_megabytes_of_commands)
{
    resp_lab_begin(&lab, &resp_lab_plain, NULL);
    int client = connect_at(DOOR_PLAIN);
    expect_reply(client, "SET a 1\r\n", "+OK\r\n");
    struct buf commands = {0};
    buf_append_slice(&commands, SLICE_LITERAL("BLPOP list 0\r\n"));
    while (buf_size(&commands) < 3 * 1024 * 1024) {
        buf_append_format(&commands, "SET a %01000d\r\n", 1);
    }
    resp_lab_say_bytes(&lab, client, buf_slice(&commands));
    buf_deinit(&commands);
    (void)close(client);
    for (int i = 0; i < RESP_LAB_TURNS_MAX && clients_count() > 0; i++) {
        resp_lab_run_turn(&lab);
    }
    CU_ASSERT_EQUAL(clients_count(), 0);
    resp_lab_end(&lab);
}

UNIT_TEST(resp_admission, a_blocked_client_gets_its_replies_before_a_protocol_error_or_quit)
{
    static const char *const ends[][2] = {
        {"BLPOP l 0\r\nSET \"x\r\n", "*2\r\n$1\r\nl\r\n$1\r\na\r\n"
                                     "-ERR Protocol error: unbalanced quotes in request\r\n"},
        {"BLPOP l 0\r\nINCR b\r\nQUIT\r\n", "*2\r\n$1\r\nl\r\n$1\r\na\r\n:1\r\n+OK\r\n"},
    };
    resp_lab_begin(&lab, &resp_lab_plain, NULL);
    int pusher = connect_at(DOOR_PLAIN);
    for (size_t i = 0; i < sizeof(ends) / sizeof(ends[0]); i++) {
        int client = connect_at(DOOR_PLAIN);
        expect_reply(client, "SET a 1\r\n", "+OK\r\n");
        resp_lab_say(&lab, client, ends[i][0]);
        run_turns();
        expect_reply(pusher, "RPUSH l a\r\n", ":1\r\n");
        resp_lab_check_hears_last(&lab, client, ends[i][1]);
        (void)close(client);
    }
    int leaver = connect_at(DOOR_PLAIN);
    resp_lab_say(&lab, leaver, ends[0][0]);
    run_turns();
    (void)close(leaver);
    for (int i = 0; i < RESP_LAB_TURNS_MAX && clients_count() > 1; i++) {
        resp_lab_run_turn(&lab);
    }
    CU_ASSERT_EQUAL(clients_count(), 1);
    (void)close(pusher);
    resp_lab_end(&lab);
}

/* Otherwise idle clients would count against maxmemory-clients with their last pipeline. */
UNIT_TEST(resp_admission, a_client_that_has_read_all_replies_holds_no_large_buffer)
{
    enum { READS = 400, REPLY_BYTES = 1000 + sizeof("$1000\r\n\r\n") - 1 };
    struct buf commands = {0};
    struct buf heard = {0};
    resp_lab_begin(&lab, &resp_lab_plain, NULL);
    int client = connect_at(DOOR_PLAIN);
    expect_reply(client, "SETRANGE key 999 x\r\n", ":1000\r\n");
    for (int i = 0; i < READS; i++) {
        buf_append_slice(&commands, SLICE_LITERAL("GET key\r\n"));
    }
    resp_lab_say_bytes(&lab, client, buf_slice(&commands));
    (void)resp_lab_hear_bytes(&lab, client, (size_t)READS * REPLY_BYTES, &heard);
    CU_ASSERT_EQUAL(buf_size(&heard), READS * REPLY_BYTES);
    run_turns();
    CU_ASSERT(executor_of(lab.replica)->clients_bytes < 100 * 1000);
    buf_deinit(&commands);
    buf_deinit(&heard);
    (void)close(client);
    resp_lab_end(&lab);
}

UNIT_TEST(resp_admission, only_a_feed_limits_the_unsent_bytes_of_its_socket)
{
    resp_lab_begin(&lab, &resp_lab_plain, NULL);
    int client = connect_at(DOOR_PLAIN);
    expect_reply(client, "SET a 1\r\n", "+OK\r\n");
    CU_ASSERT_EQUAL(option_of(accepted_for(client), IPPROTO_TCP, TCP_NOTSENT_LOWAT), 0);
    expect_reply(client, "QUORUM CHANGES\r\n", "*");
    CU_ASSERT(option_of(accepted_for(client), IPPROTO_TCP, TCP_NOTSENT_LOWAT) > 0);
    (void)close(client);
    resp_lab_end(&lab);
}

UNIT_TEST(resp_admission, a_stopping_server_sends_what_it_owes_and_reads_no_further_command)
{
    int small = 4096;
    struct buf heard = {0};
    resp_lab_begin(&lab, &resp_lab_plain, NULL);
    int client = connect_at(DOOR_PLAIN);
    (void)setsockopt(accepted_for(client), SOL_SOCKET, SO_SNDBUF, &small, sizeof(small));
    expect_reply(client, "SETRANGE a 999999 x\r\n", ":1000000\r\n");
    expect_reply(client, "GET a\r\n", "$1000000\r\n");
    resp_server_drain(lab.server);
    resp_lab_say(&lab, client, "PING\r\n");
    run_turns();
    small = 1 << 20;
    (void)setsockopt(accepted_for(client), SOL_SOCKET, SO_SNDBUF, &small, sizeof(small));
    CU_ASSERT(resp_lab_hear_bytes(&lab, client, SIZE_MAX, &heard));
    CU_ASSERT_EQUAL(buf_size(&heard), 1000002);
    buf_deinit(&heard);
    (void)close(client);
    resp_lab_end(&lab);
}

UNIT_TEST(resp_admission, a_replica_has_its_own_output_limit)
{
    const struct resp_server_options options = {.output_bytes_hard = 10, .replica_bytes_hard = 20};
    struct resp_unsent unsent = {.bytes = 20, .is_replica = true};
    uint64_t since_ms = 0;
    CU_ASSERT_PTR_NULL(resp_guard_find_excess(&options, &unsent, &since_ms));
    unsent.bytes++;
    CU_ASSERT_PTR_NOT_NULL(resp_guard_find_excess(&options, &unsent, &since_ms));
}

/* ---- TLS ---- */

static struct unit_certificates certificates;
static struct tls_context *server_context;
static struct tls_context *client_context;

static void begin_with_tls(bool detects_tls, bool is_tls_alone)
{
    struct resp_server_options options = resp_lab_plain;
    options.detects_tls = detects_tls;
    options.is_tls_alone = is_tls_alone;
    unit_certificates_begin(&certificates);
    server_context = unit_tls_context(&certificates, true, TLS_DEMAND_NONE, "node");
    client_context = unit_tls_context(&certificates, false, TLS_DEMAND_CERTIFICATE, NULL);
    resp_lab_begin(&lab, &options, NULL);
    resp_server_set_tls(lab.server, server_context);
    resp_lab_listen(&lab, DOOR_TLS);
}

static void end_with_tls(void)
{
    resp_lab_end(&lab);
    tls_context_destroy(server_context);
    tls_context_destroy(client_context);
    unit_certificates_end(&certificates);
}

/* Sends PING over TLS, and checks that only this client counts as one that has TLS. */
static void expect_tls_at(enum door door, int plain_client)
{
    struct unit_tls_client client;
    bool has_asked = false;
    unit_tls_client_begin(&client, client_context, connect_at(door));
    for (int i = 0; i < RESP_LAB_TURNS_MAX && buf_size(&client.heard) == 0; i++) {
        if (!has_asked && tls_stream_is_up(client.tls)) {
            has_asked = true;
            unit_tls_client_say(&client, SLICE_LITERAL("PING\r\n"));
        }
        resp_lab_run_turn(&lab);
        unit_tls_client_turn(&client);
    }
    EXPECT_TEXT(unit_text_take(&client.heard), "+PONG\r\n");
    CU_ASSERT(resp_server_has_tls(lab.server, accepted_for(client.descriptor)));
    CU_ASSERT_FALSE(resp_server_has_tls(lab.server, accepted_for(plain_client)));
    unit_tls_client_end(&client);
    run_turns();
}

/* Sends bytes that begin as a handshake does, and expects them to be read as a command. */
static void expect_no_handshake(int client)
{
    resp_lab_say(&lab, client, "\x16\x03\x01\r\n");
    resp_lab_check_hears(&lab, client, "-ERR unknown command");
    (void)close(client);
    run_turns();
}

static void expect_tls_only_at(enum door door)
{
    unit_log_keep(LOGGER_WARNING);
    int client = connect_at(door);
    resp_lab_say(&lab, client, "PING\r\n");
    resp_lab_check_hears_last(&lab, client,
                              "-ERR This port accepts only TLS (redis-cli --tls)\r\n");
    CU_ASSERT_EQUAL(unit_log_count_kept("closed, TLS failed"), 1);
}

UNIT_TEST(resp_admission, each_port_speaks_its_own_protocol)
{
    begin_with_tls(false, false);
    int plain = connect_at(DOOR_PLAIN);
    expect_tls_at(DOOR_TLS, plain);
    expect_tls_only_at(DOOR_TLS);
    expect_no_handshake(plain);
    end_with_tls();
    begin_with_tls(false, true);
    expect_tls_only_at(DOOR_PLAIN);
    end_with_tls();
}

UNIT_TEST(resp_admission, a_port_that_detects_tls_goes_by_the_first_bytes)
{
    begin_with_tls(true, false);
    int plain = connect_at(DOOR_PLAIN);
    expect_reply(plain, "PING\r\n", "+PONG\r\n");
    expect_tls_at(DOOR_PLAIN, plain);
    expect_no_handshake(plain);
    int silent = connect_at(DOOR_PLAIN);
    unit_log_keep(LOGGER_WARNING);
    (void)shutdown(silent, SHUT_WR);
    resp_lab_check_hears_last(&lab, silent, "");
    CU_ASSERT_EQUAL(unit_log_count_kept("TLS"), 0);
    resp_server_set_tls(lab.server, NULL);
    expect_no_handshake(connect_at(DOOR_PLAIN));
    end_with_tls();
}

UNIT_TEST(resp_admission, a_handshake_has_ten_seconds)
{
    begin_with_tls(false, false);
    resp_lab_pass_time(&lab, 0);
    int client = connect_at(DOOR_TLS);
    resp_lab_pass_time(&lab, 9999);
    CU_ASSERT_EQUAL(clients_count(), 1);
    resp_lab_pass_time(&lab, 1);
    CU_ASSERT_EQUAL(clients_count(), 0);
    (void)close(client);
    end_with_tls();
}
