/* test_connection.c -- connections of a made-up protocol over socket pairs: what it is shown, what
 * it sends, and who closes whom. */
#include "net/connection.h"

#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "lib/unit.h"

enum { CLIENTS_COUNT = 3, TURN_BYTES = 100 * 1000 };

/* A message is a byte that says how many follow it. */
struct client {
    struct connection socket;
    struct buf output;
    int descriptor; /* the other side's */
    uint32_t messages_count;
    uint32_t sent_count;
    uint32_t broken_count;
    size_t refill_bytes;    /* to be sent yet */
    struct client *enemies; /* closed as soon as there is a message; CLIENTS_COUNT of them */
};

struct fixture {
    struct loop loop;
    struct connection_traffic traffic;
    struct client clients[CLIENTS_COUNT];
};

static struct client *of(struct connection *socket)
{
    return LIST_MEMBER(socket, struct client, socket);
}

static size_t room(struct connection *socket)
{
    (void)socket;
    return 100 * 1000;
}

static size_t take(struct connection *socket, struct slice bytes)
{
    size_t used = 0;
    while (used < bytes.size && bytes.size - used > bytes.bytes[used]) {
        for (size_t i = 0; i < bytes.bytes[used]; i++) {
            CU_ASSERT_EQUAL_FATAL(bytes.bytes[used + 1 + i], (uint8_t)i);
        }
        used += 1 + (size_t)bytes.bytes[used];
        of(socket)->messages_count++;
    }
    return used;
}

static void close_enemies(struct client *client)
{
    for (uint32_t i = 0; client->enemies != NULL && i < CLIENTS_COUNT; i++) {
        if (&client->enemies[i] != client) {
            connection_close(&client->enemies[i].socket);
        }
    }
}

static void on_read(struct connection *socket)
{
    close_enemies(of(socket));
    if (socket->has_ended) {
        connection_close(socket);
    }
}

static void refill(struct connection *socket)
{
    struct client *client = of(socket);
    size_t size = client->refill_bytes < 50000 ? client->refill_bytes : 50000;
    memset(buf_reserve(&client->output, size), 'x', size);
    buf_commit(&client->output, size);
    client->refill_bytes -= size;
}

static void on_sent(struct connection *socket)
{
    struct client *client = of(socket);
    client->sent_count++;
    close_enemies(client);
    if (client->refill_bytes > 0) {
        connection_send(socket);
    }
}

static void on_broken(struct connection *socket, int error)
{
    CU_ASSERT_TRUE(error > 0);
    of(socket)->broken_count++;
    connection_close(socket);
}

static const struct connection_protocol PROTOCOL = {
    .lane = TRANSPORT_CLIENTS,
    .kept_bytes = 1000,
    .turn_bytes_max = TURN_BYTES,
    .room = room,
    .take = take,
    .on_read = on_read,
    .refill = refill,
    .on_sent = on_sent,
    .on_broken = on_broken,
};

static void begin(struct fixture *fixture)
{
    memset(fixture, 0, sizeof(*fixture));
    CU_ASSERT_TRUE_FATAL(loop_open(&fixture->loop));
    for (uint32_t i = 0; i < CLIENTS_COUNT; i++) {
        struct client *client = &fixture->clients[i];
        int pair[2];
        CU_ASSERT_EQUAL_FATAL(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, pair), 0);
        client->descriptor = pair[1];
        connection_init(&client->socket, &fixture->loop, &PROTOCOL, &client->output,
                        &fixture->traffic);
        connection_open(&client->socket, pair[0]);
        connection_want_input(&client->socket, true);
    }
}

static void end(struct fixture *fixture)
{
    for (uint32_t i = 0; i < CLIENTS_COUNT; i++) {
        connection_close(&fixture->clients[i].socket);
        buf_deinit(&fixture->clients[i].output);
        (void)close(fixture->clients[i].descriptor);
    }
    loop_close(&fixture->loop);
}

static void turn(struct fixture *fixture)
{
    (void)event_base_loop(fixture->loop.base, EVLOOP_NONBLOCK);
    transport_flush(fixture->loop.transport, TRANSPORT_CLIENTS);
    loop_sleep(&fixture->loop);
}

static void say(const struct client *client, const void *bytes, size_t size)
{
    CU_ASSERT_EQUAL_FATAL(send(client->descriptor, bytes, size, MSG_NOSIGNAL), (ssize_t)size);
}

UNIT_TEST(connection, shows_what_is_kept_again_with_more_behind_it)
{
    struct fixture fixture;
    uint8_t bytes[150 * 256];
    begin(&fixture);
    for (size_t i = 0; i < sizeof(bytes); i++) {
        bytes[i] = i % 256 == 0 ? 255 : (uint8_t)(i % 256 - 1);
    }
    /* Of all sizes: a few bytes, more than is read together with others, all the rest. */
    size_t at = 0;
    for (size_t size = 1; at < sizeof(bytes); size = size * 3 + 1) {
        size_t some = size < sizeof(bytes) - at ? size : sizeof(bytes) - at;
        for (uint32_t i = 0; i < CLIENTS_COUNT; i++) {
            say(&fixture.clients[i], bytes + at, some);
        }
        at += some;
        for (int i = 0; i < 30; i++) {
            turn(&fixture);
        }
        for (uint32_t i = 0; i < CLIENTS_COUNT; i++) {
            CU_ASSERT_EQUAL(fixture.clients[i].messages_count, at / 256);
            CU_ASSERT_EQUAL(buf_size(&fixture.clients[i].socket.input), at % 256);
        }
    }
    CU_ASSERT_EQUAL(fixture.traffic.input_bytes, CLIENTS_COUNT * sizeof(bytes));
    end(&fixture);
}

UNIT_TEST(connection, one_may_close_others_that_were_read_for_together)
{
    struct fixture fixture;
    begin(&fixture);
    for (uint32_t i = 0; i < CLIENTS_COUNT; i++) {
        fixture.clients[i].enemies = fixture.clients;
        say(&fixture.clients[i], "\1", 2);
    }
    turn(&fixture);
    uint32_t open_count = 0, messages_count = 0;
    for (uint32_t i = 0; i < CLIENTS_COUNT; i++) {
        open_count += fixture.clients[i].socket.descriptor >= 0;
        messages_count += fixture.clients[i].messages_count;
    }
    CU_ASSERT_EQUAL(open_count, 1);
    CU_ASSERT_EQUAL(messages_count, 1);
    end(&fixture);
}

UNIT_TEST(connection, one_may_close_others_that_were_sent_for_together)
{
    struct fixture fixture;
    begin(&fixture);
    for (uint32_t i = 0; i < CLIENTS_COUNT; i++) {
        fixture.clients[i].enemies = fixture.clients;
        buf_append(&fixture.clients[i].output, "hello", 5);
        connection_send(&fixture.clients[i].socket);
    }
    turn(&fixture);
    uint32_t sent_count = 0;
    for (uint32_t i = 0; i < CLIENTS_COUNT; i++) {
        char heard[8];
        sent_count += fixture.clients[i].sent_count;
        CU_ASSERT_EQUAL(recv(fixture.clients[i].descriptor, heard, sizeof(heard), 0), 5);
    }
    CU_ASSERT_EQUAL(sent_count, 1);
    end(&fixture);
}

UNIT_TEST(connection, sends_so_much_a_turn_and_the_rest_as_it_is_taken)
{
    struct fixture fixture;
    struct buf heard = {0};
    int size = 4 * 1000 * 1000;
    begin(&fixture);
    struct client *client = &fixture.clients[0];
    (void)setsockopt(client->socket.descriptor, SOL_SOCKET, SO_SNDBUF, &size, sizeof(size));
    client->refill_bytes = 1000 * 1000;
    connection_send(&client->socket);
    for (int i = 0; i < 1000 && buf_size(&heard) < 1000 * 1000; i++) {
        uint64_t before = client->socket.sent_bytes;
        turn(&fixture);
        CU_ASSERT_TRUE(client->socket.sent_bytes - before <= TURN_BYTES + 50000);
        ssize_t got = recv(client->descriptor, buf_reserve(&heard, 70000), 70000, 0);
        buf_commit(&heard, got > 0 ? (size_t)got : 0);
    }
    CU_ASSERT_EQUAL(buf_size(&heard), 1000 * 1000);
    CU_ASSERT_EQUAL(fixture.traffic.output_bytes, 1000 * 1000);
    buf_deinit(&heard);
    end(&fixture);
}

UNIT_TEST(connection, tells_of_an_end_and_of_a_break)
{
    struct fixture fixture;
    begin(&fixture);
    (void)shutdown(fixture.clients[0].descriptor, SHUT_WR);
    turn(&fixture);
    CU_ASSERT_EQUAL(fixture.clients[0].socket.descriptor, -1);
    CU_ASSERT_EQUAL(fixture.clients[0].broken_count, 0);
    (void)shutdown(fixture.clients[1].descriptor, SHUT_RD);
    buf_append(&fixture.clients[1].output, "hello", 5);
    connection_send(&fixture.clients[1].socket);
    turn(&fixture);
    CU_ASSERT_EQUAL(fixture.clients[1].socket.descriptor, -1);
    CU_ASSERT_EQUAL(fixture.clients[1].broken_count, 1);
    end(&fixture);
}

UNIT_TEST(connection, reads_clients_a_turn_after_the_peer_that_they_wait_for)
{
    struct fixture fixture;
    struct connection_protocol of_peers = PROTOCOL;
    of_peers.lane = TRANSPORT_PEERS;
    begin(&fixture);
    struct client *peer = &fixture.clients[0];
    struct client *client = &fixture.clients[1];
    peer->socket.protocol = &of_peers;
    static const struct {
        bool is_awaited, peer_speaks;
        uint32_t messages_count; /* of the client, which sends one in each turn */
    } turns[] = {{false, true, 1}, {true, false, 2}, {true, true, 2},
                 {true, true, 4},  {true, true, 4},  {false, false, 6}};
    for (size_t i = 0; i < sizeof(turns) / sizeof(turns[0]); i++) {
        uint32_t heard = peer->messages_count;
        transport_await_peers(fixture.loop.transport, turns[i].is_awaited);
        say(client, "", 1);
        if (turns[i].peer_speaks) {
            say(peer, "", 1);
        }
        (void)event_base_loop(fixture.loop.base, EVLOOP_ONCE); /* as the server: one look */
        loop_sleep(&fixture.loop);
        CU_ASSERT_EQUAL(peer->messages_count, heard + turns[i].peer_speaks);
        CU_ASSERT_EQUAL(client->messages_count, turns[i].messages_count);
    }
    end(&fixture);
}
