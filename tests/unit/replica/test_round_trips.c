/* test_round_trips.c -- how many round trips requests take under load, in simulated time. */
#include "lib/unit.h"
#include "unit/replica/three_nodes.h"

enum { TRIP_MS = 20, STREAM_MS = 300, WARM_REQUESTS = 50 };

/* Sends one request a millisecond, each on a connection that has no other one outstanding. */
struct stream {
    struct lab_client clients[4 * TRIP_MS];
    uint64_t sent_ms[4 * TRIP_MS];
    uint32_t sent_count;
    uint32_t replies_count;
    uint64_t longest_ms; /* after the nodes have measured the round trip */
};

static void on_reply(struct lab_client *client, struct slice reply)
{
    struct stream *stream = client->context;
    uint64_t took_ms = lab.now_ms - stream->sent_ms[client - stream->clients];
    CU_ASSERT_NOT_EQUAL(reply.bytes[0], '-');
    if (++stream->replies_count > WARM_REQUESTS && took_ms > stream->longest_ms) {
        stream->longest_ms = took_ms;
    }
}

static void open_stream(struct stream *stream, struct lab_node *node)
{
    *stream = (struct stream){.sent_count = 0};
    for (uint32_t i = 0; i < 4 * TRIP_MS; i++) {
        lab_client_open(&stream->clients[i], node,
                        &(struct lab_client_hooks){.on_reply = on_reply});
        stream->clients[i].context = stream;
    }
}

static void send_next(struct stream *stream, const char *words)
{
    uint32_t at = stream->sent_count++ % (4 * TRIP_MS);
    stream->sent_ms[at] = lab.now_ms;
    lab_client_say(&stream->clients[at], words);
}

static void close_stream(struct stream *stream, uint64_t percent_max)
{
    CU_ASSERT_EQUAL(stream->replies_count, stream->sent_count);
    CU_ASSERT(stream->longest_ms >= TRIP_MS);
    CU_ASSERT(stream->longest_ms <= TRIP_MS * percent_max / 100);
    for (uint32_t i = 0; i < 4 * TRIP_MS; i++) {
        lab_client_deinit(&stream->clients[i]);
    }
}

UNIT_TEST(replica_round_trips, reads_and_writes_take_one_on_every_pair_of_nodes)
{
    static struct stream writes;
    static struct stream reads;
    for (uint32_t pair = 0; pair < 9; pair++) {
        (void)open_three(1);
        lab_run_for(&lab, 1000);
        lab.network.delay_ms_min = TRIP_MS / 2;
        lab.network.delay_ms_max = TRIP_MS / 2;
        for (uint32_t i = 0; i < 3; i++) {
            lab.nodes[i].disk.delay_ms_max = 1;
        }
        lab_run_for(&lab, 500);
        open_stream(&writes, &lab.nodes[pair / 3]);
        open_stream(&reads, &lab.nodes[pair % 3]);
        for (uint32_t ms = 0; ms < STREAM_MS; ms++) {
            send_next(&writes, "INCR key");
            send_next(&reads, "GET key");
            lab_run_for(&lab, 1);
        }
        lab_run_for(&lab, 4 * TRIP_MS);
        close_stream(&writes, 125);
        close_stream(&reads, 115);
        close_three();
    }
}
