/* test_round_trips.c -- how many round trips requests take under load, in simulated time. */
#include "lib/unit.h"
#include "unit/replica/three_nodes.h"

enum { CLIENTS = 400 };

static uint32_t trip_ms;
static uint32_t warm_requests; /* are sent while the nodes notice that the network has changed */

/* Sends one request a millisecond, each on a connection that has no other one outstanding. */
struct stream {
    struct lab_client clients[CLIENTS];
    uint64_t sent_ms[CLIENTS];
    uint32_t sent_count;
    uint32_t replies_count;
    uint64_t longest_ms; /* after the nodes have measured the round trip */
};

static void on_reply(struct lab_client *client, struct slice reply)
{
    struct stream *stream = client->context;
    uint64_t took_ms = lab.now_ms - stream->sent_ms[client - stream->clients];
    CU_ASSERT_NOT_EQUAL(reply.bytes[0], '-');
    if (++stream->replies_count > warm_requests && took_ms > stream->longest_ms) {
        stream->longest_ms = took_ms;
    }
}

static void open_stream(struct stream *stream, struct lab_node *node)
{
    *stream = (struct stream){.sent_count = 0};
    for (uint32_t i = 0; i < CLIENTS; i++) {
        lab_client_open(&stream->clients[i], node,
                        &(struct lab_client_hooks){.on_reply = on_reply});
        stream->clients[i].context = stream;
    }
}

static void send_next(struct stream *stream, const char *words)
{
    uint32_t at = stream->sent_count++ % CLIENTS;
    stream->sent_ms[at] = lab.now_ms;
    lab_client_say(&stream->clients[at], words);
}

static void close_stream(struct stream *stream, uint64_t percent_max)
{
    CU_ASSERT_EQUAL(stream->replies_count, stream->sent_count);
    CU_ASSERT(stream->longest_ms >= trip_ms);
    CU_ASSERT(stream->longest_ms <= trip_ms * percent_max / 100);
    for (uint32_t i = 0; i < CLIENTS; i++) {
        lab_client_deinit(&stream->clients[i]);
    }
}

static void stream_on(uint32_t writer, uint32_t reader, uint32_t round_trip_ms, uint32_t warm)
{
    static struct stream writes;
    static struct stream reads;
    trip_ms = round_trip_ms;
    warm_requests = warm;
    (void)open_three(1);
    lab_run_for(&lab, 1000);
    lab.network.delay_ms_min = trip_ms / 2;
    lab.network.delay_ms_max = trip_ms / 2;
    for (uint32_t i = 0; i < 3; i++) {
        lab.nodes[i].disk.delay_ms_max = 1;
    }
    lab_run_for(&lab, 15000); /* The estimates of the round trips follow within that time. */
    open_stream(&writes, &lab.nodes[writer]);
    open_stream(&reads, &lab.nodes[reader]);
    for (uint32_t ms = 0; ms < 15 * trip_ms; ms++) {
        send_next(&writes, "INCR key");
        send_next(&reads, "GET key");
        lab_run_for(&lab, 1);
    }
    lab_run_for(&lab, 4 * trip_ms);
    close_stream(&writes, 125);
    close_stream(&reads, 115);
    close_three();
}

UNIT_TEST(replica_round_trips, reads_and_writes_take_one_on_every_pair_of_nodes)
{
    for (uint32_t pair = 0; pair < 9; pair++) {
        stream_on(pair / 3, pair % 3, 20, 50);
    }
}

UNIT_TEST(replica_round_trips, more_writes_in_a_round_trip_than_appends_in_flight_take_one_too)
{
    for (uint32_t node = 0; node < 3; node++) {
        stream_on(node, node, 2 * LIMIT_APPENDS_IN_FLIGHT, 700);
    }
}
