/* test_connection_limits.c -- a connection at its limits: sockets that are not ready, buffers that
 * grow and shrink, the share of a turn, descriptors, and more clients than one system call has. */
#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <unistd.h>

#include "lib/unit.h"
#include "net/connection_internal.h"
#include "net/descriptor_ranges.h"
#include "net/listen_socket.h"
#include "unit/net/tls_client.h"

enum { CLIENTS_MAX = SOCKET_BATCH_MAX + 6, KEPT_BYTES = 1000, MIB = 1024 * 1024 };

/* A message is a line. */
struct client {
    struct connection socket;
    struct buf output;
    struct buf lines; /* that were taken */
    int other;        /* the descriptor of the other end */
    uint32_t reads_count, sent_count, connected_count, refills_count;
    int error;
};

static struct {
    struct loop loop;
    struct connection_traffic traffic;
    struct connection_protocol protocol;
    struct client clients[CLIENTS_MAX];
    uint32_t count;
    size_t room;
} lab;

static struct client *const first = &lab.clients[0];
static struct client *const second = &lab.clients[1];
static uint8_t zeros[2 * MIB];

static struct client *of(struct connection *socket)
{
    return LIST_MEMBER(socket, struct client, socket);
}

static size_t room(struct connection *socket)
{
    (void)socket;
    return lab.room;
}

static size_t take(struct connection *socket, struct slice bytes)
{
    const uint8_t *last = bytes.size == 0 ? NULL : memrchr(bytes.bytes, '\n', bytes.size);
    size_t size = last == NULL ? 0 : (size_t)(last - bytes.bytes) + 1;
    buf_append(&of(socket)->lines, bytes.bytes, size);
    return size;
}

static void on_read(struct connection *socket)
{
    of(socket)->reads_count++;
}

static void on_sent(struct connection *socket)
{
    of(socket)->sent_count++;
}

static void on_connected(struct connection *socket)
{
    of(socket)->connected_count++;
}

static void on_broken(struct connection *socket, int error)
{
    of(socket)->error = error;
    connection_tell_plain(socket, SLICE_LITERAL("plain"));
    connection_close(socket);
}

static void refill_once(struct connection *socket)
{
    if (of(socket)->refills_count++ == 0) {
        buf_append(&of(socket)->output, zeros, 5000);
    }
}

static void begin(uint32_t count, enum transport_lane lane)
{
    memset(&lab, 0, sizeof(lab));
    lab.protocol = (struct connection_protocol){.lane = lane,
                                                .kept_bytes = KEPT_BYTES,
                                                .turn_bytes_max = SIZE_MAX,
                                                .room = room,
                                                .take = take,
                                                .on_read = on_read,
                                                .on_sent = on_sent,
                                                .on_connected = on_connected,
                                                .on_broken = on_broken};
    lab.count = count;
    lab.room = 100 * 1000;
    CU_ASSERT_TRUE_FATAL(loop_open(&lab.loop));
    for (struct client *client = first; client < first + count; client++) {
        int pair[2];
        CU_ASSERT_EQUAL_FATAL(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, pair), 0);
        client->other = pair[1];
        connection_init(&client->socket, &lab.loop, &lab.protocol, &client->output, &lab.traffic);
        connection_open(&client->socket, pair[0]);
        connection_want_input(&client->socket, true);
    }
}

static void end(void)
{
    for (struct client *client = first; client < first + lab.count; client++) {
        connection_close(&client->socket);
        buf_deinit(&client->output);
        buf_deinit(&client->lines);
        (void)close(client->other);
    }
    loop_close(&lab.loop);
}

static void turn(void)
{
    (void)event_base_loop(lab.loop.base, EVLOOP_ONCE | EVLOOP_NONBLOCK);
    transport_flush(lab.loop.transport, lab.protocol.lane);
    loop_sleep(&lab.loop);
}

static void put(const struct client *client, const void *bytes, size_t size)
{
    CU_ASSERT_EQUAL_FATAL(send(client->other, bytes, size, MSG_NOSIGNAL), (ssize_t)size);
}

static void say(const struct client *client, const char *text)
{
    put(client, text, strlen(text));
    turn();
}

/* Sends so many bytes without a line's end, and has them read. */
static void say_zeros(const struct client *client, size_t size)
{
    for (size_t some; size > 0; size -= some) {
        some = size < 50000 ? size : 50000;
        put(client, zeros, some);
        turn();
    }
}

/* Reads and drops what has arrived at the other end; returns how much that was. */
static size_t drain(const struct client *client)
{
    static uint8_t bytes[65536];
    size_t size = 0;
    for (ssize_t got; (got = recv(client->other, bytes, sizeof(bytes), 0)) > 0;) {
        size += (size_t)got;
    }
    return size;
}

static bool has_lines(const struct client *client, const char *text)
{
    return slice_equals(buf_slice(&client->lines), slice_of_string(text));
}

UNIT_TEST(connection_limits, a_socket_that_is_not_ready_is_not_broken)
{
    begin(1, TRANSPORT_CLIENTS);
    connection_read_alone(&first->socket);
    connection_received(&first->socket, &(struct socket_transfer){.done = -EINTR});
    CU_ASSERT_EQUAL(first->reads_count, 0);
    while (send(first->socket.descriptor, zeros, sizeof(zeros), 0) > 0) {
    }
    CU_ASSERT_FALSE(connection_greet(&first->socket, SLICE_LITERAL("hello")));
    buf_append(&first->output, "abc", 3);
    connection_send(&first->socket);
    turn();
    CU_ASSERT_EQUAL_FATAL(first->error, 0);
    CU_ASSERT(first->socket.is_full);
    CU_ASSERT_EQUAL(first->socket.sent_bytes, 0);
    CU_ASSERT(connection_untaken_bytes(&first->socket) > 0);
    connection_send(&first->socket);
    turn();
    CU_ASSERT_EQUAL(first->sent_count, 1);
    (void)drain(first);
    turn();
    CU_ASSERT_EQUAL(drain(first), 3);
    CU_ASSERT_FALSE(first->socket.is_full);
    CU_ASSERT_EQUAL(connection_untaken_bytes(&first->socket), 0);
    end();
}

UNIT_TEST(connection_limits, the_end_is_reported_once_and_only_bytes_count_as_activity)
{
    begin(1, TRANSPORT_CLIENTS);
    loop_wake(&lab.loop);
    CU_ASSERT(connection_greet(&first->socket, SLICE_LITERAL("hello")));
    CU_ASSERT_EQUAL(first->socket.sent_bytes, 5);
    uint64_t active_ms = lab.loop.now_ms;
    lab.loop.now_ms += 1000;
    CU_ASSERT(connection_greet(&first->socket, SLICE_LITERAL("")));
    (void)shutdown(first->other, SHUT_WR);
    connection_send(&first->socket);
    turn();
    CU_ASSERT(first->socket.has_ended);
    CU_ASSERT_EQUAL(first->sent_count, 1);
    CU_ASSERT_EQUAL(first->socket.active_ms, active_ms);
    connection_want_input(&first->socket, true);
    turn();
    CU_ASSERT_EQUAL(first->reads_count, 1);
    end();
}

UNIT_TEST(connection_limits, unfinished_messages_of_two_clients_do_not_mix)
{
    begin(2, TRANSPORT_CLIENTS);
    say(first, "a");
    say(second, "bbb");
    say(first, "1\n");
    put(first, "c", 1);
    say(second, "2");
    put(first, "3\n", 2);
    say(second, "4\n");
    CU_ASSERT(has_lines(first, "a1\nc3\n"));
    CU_ASSERT(has_lines(second, "bbb24\n"));
    end();
}

UNIT_TEST(connection_limits, more_clients_than_a_batch_has_are_served_in_one_turn)
{
    begin(CLIENTS_MAX, TRANSPORT_CLIENTS);
    for (struct client *client = first; client < first + CLIENTS_MAX; client++) {
        put(client, "in\n", 3);
        event_active(&client->socket.read_event, EV_READ, 0); /* a poll may report only some */
        buf_append(&client->output, "out", 3);
        connection_send(&client->socket);
    }
    turn();
    for (struct client *client = first; client < first + CLIENTS_MAX; client++) {
        CU_ASSERT(has_lines(client, "in\n"));
        CU_ASSERT_EQUAL(drain(client), 3);
        CU_ASSERT_EQUAL(client->sent_count, 1);
    }
    end();
}

/* Runs a turn in which the clients' share is used up from the start. */
static void turn_without_share(void)
{
    loop_wake(&lab.loop);
    turn_share_use(&lab.loop.share, MIB);
    turn();
}

UNIT_TEST(connection_limits, clients_use_the_share_of_a_turn_and_peers_do_not)
{
    for (int lane = 0; lane < TRANSPORT_LANES_COUNT; lane++) {
        bool is_client = lane == TRANSPORT_CLIENTS;
        begin(1, (enum transport_lane)lane);
        put(first, zeros, 30000);
        turn();
        CU_ASSERT_EQUAL(first->socket.received_bytes, 30000);
        CU_ASSERT(is_client ? lab.loop.share.used_bytes >= 30000 : lab.loop.share.used_bytes == 0);
        put(first, "\n", 1);
        turn_without_share();
        CU_ASSERT_EQUAL(first->reads_count, is_client ? 1 : 2);
        turn();
        CU_ASSERT_EQUAL(buf_size(&first->lines), 30001);
        end();
    }
}

UNIT_TEST(connection_limits, only_a_client_whose_output_is_refilled_needs_the_share_to_go_on)
{
    for (int i = 0; i < 4; i++) {
        bool is_client = i < 2;
        bool has_refill = i % 2 == 0;
        begin(1, is_client ? TRANSPORT_CLIENTS : TRANSPORT_PEERS);
        lab.protocol.refill = has_refill ? refill_once : NULL;
        buf_append(&first->output, zeros, sizeof(zeros));
        connection_send(&first->socket);
        turn();
        CU_ASSERT(drain(first) > 0);
        turn_without_share();
        CU_ASSERT_EQUAL(drain(first) == 0, is_client && has_refill);
        turn();
        size_t sent = drain(first);
        CU_ASSERT(sent > 0);
        CU_ASSERT_EQUAL(lab.loop.share.used_bytes, is_client && has_refill ? sent : 0);
        end();
    }
}

UNIT_TEST(connection_limits, a_client_that_has_sent_its_part_of_a_turn_waits_for_the_next)
{
    begin(1, TRANSPORT_CLIENTS);
    lab.protocol.turn_bytes_max = 10;
    for (int turns = 0; turns < 2; turns++) {
        loop_wake(&lab.loop);
        lab.loop.woken_us = (uint64_t)turns + 1;
        for (int i = 0; i < 2 + turns; i++) {
            buf_append(&first->output, "12345", 5);
            connection_send(&first->socket);
            transport_flush(lab.loop.transport, TRANSPORT_CLIENTS);
        }
        CU_ASSERT_EQUAL(drain(first), 10);
        loop_sleep(&lab.loop);
    }
    turn();
    CU_ASSERT_EQUAL(drain(first), 5);
    end();
}

UNIT_TEST(connection_limits, borrowed_bytes_leave_together_with_the_output)
{
    char heard[16] = "";
    begin(1, TRANSPORT_PEERS);
    buf_append(&first->output, "head", 4);
    first->socket.rest = SLICE_LITERAL("rest");
    connection_send(&first->socket);
    transport_flush(lab.loop.transport, TRANSPORT_PEERS);
    CU_ASSERT_EQUAL(recv(first->other, heard, sizeof(heard) - 1, 0), 8);
    CU_ASSERT_STRING_EQUAL(heard, "headrest");
    CU_ASSERT_EQUAL(first->socket.rest.size, 0);
    (void)shutdown(first->other, SHUT_RD);
    first->socket.rest = SLICE_LITERAL("rest");
    connection_send(&first->socket);
    turn();
    CU_ASSERT_EQUAL(first->error, EPIPE);
    CU_ASSERT_EQUAL(first->socket.descriptor, -1);
    end();
}

UNIT_TEST(connection_limits, buffers_shrink_after_a_large_message)
{
    begin(1, TRANSPORT_CLIENTS);
    say_zeros(first, 100 * 1000);
    say(first, "\n");
    CU_ASSERT(first->socket.input.capacity <= KEPT_BYTES);
    buf_append(&first->output, zeros, 50 * 1000);
    connection_send(&first->socket);
    turn();
    CU_ASSERT(first->output.capacity <= KEPT_BYTES);
    say(first, "a");
    buf_append(&first->output, "b", 1);
    connection_trim(&first->socket);
    connection_send(&first->socket);
    say(first, "\n");
    CU_ASSERT_EQUAL(drain(first), 50 * 1000 + 1);
    CU_ASSERT_EQUAL(buf_size(&first->lines), 100 * 1000 + 3);
    connection_trim(&first->socket);
    CU_ASSERT_EQUAL(first->socket.input.capacity, 0);
    CU_ASSERT_EQUAL(first->output.capacity, 0);
    end();
}

static bool has_more(struct connection *socket)
{
    (void)socket;
    return true;
}

UNIT_TEST(connection_limits, an_output_buffer_that_will_be_filled_again_is_kept_until_a_trim)
{
    begin(1, TRANSPORT_CLIENTS);
    lab.protocol.has_more = has_more;
    buf_append(&first->output, zeros, 50 * 1000);
    connection_send(&first->socket);
    turn();
    CU_ASSERT_EQUAL(drain(first), 50 * 1000);
    CU_ASSERT(first->output.capacity >= 50 * 1000);
    connection_trim(&first->socket);
    CU_ASSERT_EQUAL(first->output.capacity, 0);
    end();
}

UNIT_TEST(connection_limits, only_a_large_input_buffer_that_is_mostly_empty_is_trimmed)
{
    static const struct {
        size_t line_bytes, rest_bytes;
        bool is_trimmed;
    } cases[] = {{2 * MIB, 1, true}, {200 * 1000, 1, false}, {0, 3 * MIB / 2, false}};
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        begin(1, TRANSPORT_CLIENTS);
        say_zeros(first, cases[i].line_bytes);
        say(first, "\nx");
        say_zeros(first, cases[i].rest_bytes);
        const struct buf before = first->socket.input;
        connection_trim(&first->socket);
        CU_ASSERT_EQUAL(first->socket.input.bytes != before.bytes, cases[i].is_trimmed);
        CU_ASSERT_EQUAL(buf_size(&first->socket.input), 1 + cases[i].rest_bytes);
        end();
    }
}

/* ---- Connecting ---- */

static struct listen_socket listen_here(struct sockaddr_in *address)
{
    struct listen_socket listening;
    const struct listen_socket_options options = {.is_running = true};
    CU_ASSERT_EQUAL_FATAL(listen_socket_open("127.0.0.1", &options, &listening), RESULT_OK);
    *address = (struct sockaddr_in){.sin_family = AF_INET,
                                    .sin_port = htons(listening.port),
                                    .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    return listening;
}

UNIT_TEST(connection_limits, connecting_fails_at_once_without_a_socket_in_its_range)
{
    struct sockaddr_in address;
    const struct sockaddr *to = (const struct sockaddr *)&address;
    struct listen_socket listening = listen_here(&address);
    for (int lane = 0; lane < TRANSPORT_LANES_COUNT; lane++) {
        begin(1, (enum transport_lane)lane);
        connection_close(&first->socket);
        const struct sockaddr nothing = {.sa_family = AF_UNSPEC};
        CU_ASSERT_EQUAL(connection_connect(&first->socket, &nothing, sizeof(nothing)),
                        EAFNOSUPPORT);
        CU_ASSERT_EQUAL(connection_connect(&first->socket, to, 2), EINVAL);
        descriptor_ranges_set(0, INT32_MAX);
        int error = connection_connect(&first->socket, to, sizeof(address));
        descriptor_ranges_set(0, 0);
        CU_ASSERT_EQUAL(error != 0, lane == TRANSPORT_CLIENTS);
        CU_ASSERT_EQUAL(first->socket.descriptor < 0, lane == TRANSPORT_CLIENTS);
        end();
    }
    (void)close(listening.descriptor);
}

UNIT_TEST(connection_limits, descriptor_zero_is_a_descriptor_like_any_other)
{
    struct sockaddr_in address;
    struct listen_socket listening = listen_here(&address);
    begin(1, TRANSPORT_CLIENTS);
    connection_close(&first->socket);
    int input = dup(0);
    (void)close(0);
    CU_ASSERT_EQUAL(
        connection_connect(&first->socket, (struct sockaddr *)&address, sizeof(address)), 0);
    CU_ASSERT_EQUAL(first->socket.descriptor, 0);
    connection_close(&first->socket);
    CU_ASSERT_EQUAL(fcntl(0, F_GETFD), -1);
    end();
    (void)dup2(input, 0);
    (void)close(input);
    (void)close(listening.descriptor);
}

UNIT_TEST(connection_limits, a_running_node_listens_on_localhost_with_the_given_backlog)
{
    struct listen_socket listening;
    struct sockaddr_in address = {0};
    socklen_t size = sizeof(address);
    const struct listen_socket_options options = {.is_running = true, .backlog = 7};
    CU_ASSERT_EQUAL_FATAL(listen_socket_open("localhost", &options, &listening), RESULT_OK);
    CU_ASSERT_EQUAL(getsockname(listening.descriptor, (struct sockaddr *)&address, &size), 0);
    CU_ASSERT_EQUAL(address.sin_family, AF_INET);
    CU_ASSERT_EQUAL(address.sin_addr.s_addr, htonl(INADDR_LOOPBACK));
    struct tcp_info info = {0};
    size = sizeof(info);
    CU_ASSERT_EQUAL(getsockopt(listening.descriptor, IPPROTO_TCP, TCP_INFO, &info, &size), 0);
    CU_ASSERT_EQUAL(info.tcpi_sacked, options.backlog); /* its meaning for a listening socket */
    (void)close(listening.descriptor);
}

/* ---- TLS ---- */

static struct unit_certificates certificates;
static struct tls_context *contexts[2];
static struct unit_tls_client other;

static void converse(void)
{
    for (int i = 0; i < 10; i++) {
        unit_tls_client_turn(&other);
        turn();
    }
}

/* The protocol wants no input at first. */
static void begin_tls(enum transport_lane lane)
{
    begin(1, lane);
    unit_certificates_begin(&certificates);
    contexts[0] = unit_tls_context(&certificates, true, TLS_DEMAND_NONE, "node");
    contexts[1] = unit_tls_context(&certificates, false, TLS_DEMAND_CERTIFICATE, NULL);
    connection_want_input(&first->socket, false);
    connection_secure(&first->socket, contexts[0], slice_of(NULL, 0));
    unit_tls_client_begin(&other, contexts[1], dup(first->other));
}

static void end_tls(void)
{
    unit_tls_client_end(&other);
    end();
    tls_context_destroy(contexts[0]);
    tls_context_destroy(contexts[1]);
    unit_certificates_end(&certificates);
}

UNIT_TEST(connection_limits, a_handshake_goes_on_by_itself_and_the_output_waits_for_it)
{
    for (int lane = 0; lane < TRANSPORT_LANES_COUNT; lane++) {
        begin_tls((enum transport_lane)lane);
        lab.protocol.refill = refill_once;
        buf_append(&first->output, "early", 5);
        connection_send(&first->socket);
        turn();
        CU_ASSERT_FALSE(first->socket.is_full);
        CU_ASSERT_EQUAL(first->refills_count + first->sent_count, 0);
        unit_tls_client_turn(&other);
        turn();
        CU_ASSERT_EQUAL(turn_share_is_used_up(&lab.loop.shakes), lane == TRANSPORT_CLIENTS);
        converse();
        CU_ASSERT_EQUAL(first->connected_count, 1);
        CU_ASSERT_EQUAL(buf_size(&other.heard), 5005);
        CU_ASSERT_EQUAL(buf_size(&first->output), 0);
        CU_ASSERT_FALSE(first->socket.is_full);
        end_tls();
    }
}

UNIT_TEST(connection_limits, decrypted_text_waits_while_no_input_is_wanted)
{
    begin_tls(TRANSPORT_CLIENTS);
    converse();
    uint32_t sent_count = first->sent_count;
    unit_tls_client_say(&other, SLICE_LITERAL("a\nb\n"));
    unit_tls_client_turn(&other);
    lab.room = 2;
    connection_read_alone(&first->socket);
    turn();
    CU_ASSERT(has_lines(first, "a\n"));
    connection_want_input(&first->socket, true);
    turn();
    CU_ASSERT(has_lines(first, "a\nb\n"));
    CU_ASSERT_EQUAL(first->sent_count, sent_count);
    (void)shutdown(first->other, SHUT_WR);
    turn();
    CU_ASSERT(first->socket.has_ended);
    uint32_t reads_count = first->reads_count;
    connection_want_input(&first->socket, true);
    turn();
    CU_ASSERT_EQUAL(first->reads_count, reads_count);
    end_tls();
}

UNIT_TEST(connection_limits, records_that_a_full_socket_refuses_are_sent_once_later)
{
    begin_tls(TRANSPORT_CLIENTS);
    converse();
    CU_ASSERT_FALSE(connection_greet(&first->socket, slice_of(zeros, MIB)));
    connection_send(&first->socket);
    turn();
    CU_ASSERT(first->socket.is_full);
    connection_trim(&first->socket);
    buf_append(&first->output, zeros, MIB);
    for (int i = 0; i < 10; i++) {
        converse();
    }
    CU_ASSERT_EQUAL(buf_size(&other.heard), 2 * MIB);
    CU_ASSERT_FALSE(first->socket.is_full);
    end_tls();
}

UNIT_TEST(connection_limits, a_client_that_speaks_tls_gets_no_plain_text)
{
    begin_tls(TRANSPORT_CLIENTS);
    converse();
    connection_tell_plain(&first->socket, SLICE_LITERAL("plain"));
    CU_ASSERT_EQUAL(drain(first), 0);
    lab.loop.now_ms = first->socket.opened_ms + 60 * 1000;
    CU_ASSERT_FALSE(connection_shakes_too_long(&first->socket));
    end_tls();
}

static bool outlives_reset(struct connection *socket)
{
    (void)socket;
    return true;
}

UNIT_TEST(connection_limits, discarded_output_does_not_count_as_sent)
{
    begin(1, TRANSPORT_CLIENTS);
    lab.protocol.outlives_reset = outlives_reset;
    CU_ASSERT_EQUAL(shutdown(first->other, SHUT_RD), 0);
    buf_append(&first->output, zeros, 100);
    connection_send(&first->socket);
    turn();
    CU_ASSERT_EQUAL(buf_size(&first->output), 0);
    CU_ASSERT_EQUAL(first->socket.sent_bytes + lab.traffic.output_bytes, 0);
    end();
}
