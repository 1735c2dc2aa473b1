/* test_peer_shard.c -- links between the nodes of different shards. */
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/hash.h"
#include "base/mem.h"
#include "lib/unit.h"
#include "lib/unit_certificate.h"
#include "net/peer/peer_internal.h"
#include "unit/net/peer/test_peer_lab.h"
#include "unit/net/tls_client.h"
#include "wire/shard/shard_message.h"

enum { PATIENCE_ROUNDS = 12 }; /* of lab_run_until, about a minute in all */

/* Nodes of different clusters that all have the same ID, name and incarnation. */
static struct lab *open_shards(uint32_t count)
{
    struct lab *lab = lab_open(count);
    for (uint32_t i = 0; i < count; i++) {
        struct lab_node *node = &lab->nodes[i];
        lab_node_close(node);
        node->options = lab->nodes[0].options;
        node->options.port = 0;
        node->options.cluster_id[0] = (uint8_t)i;
        lab_node_open(lab, node);
        struct peer_node_info self = node->options.self;
        (void)snprintf(self.raft_address, sizeof(self.raft_address), "%s", node->address);
        peer_net_set_self(node->net, &self);
        peer_net_set_peers(node->net, &(struct peer_net_peer){1, node->address}, 1);
    }
    return lab;
}

static void send_bytes(struct lab_node *from, const char *address, struct slice bytes)
{
    loop_wake(&from->loop);
    peer_net_send_to_shard(from->net, address, bytes);
}

static bool wait_until(struct lab *lab, lab_question *question, void *context)
{
    for (int i = 0; i < PATIENCE_ROUNDS; i++) {
        if (lab_run_until(lab, question, context)) {
            return true;
        }
    }
    return false;
}

static bool wait_count(struct lab *lab, const uint32_t *number, uint32_t at_least)
{
    return wait_until(lab, lab_is_reached, &(struct lab_count){number, at_least});
}

struct resending {
    const char *address;
    const char *line;       /* until this is logged; NULL: see number */
    const uint32_t *number; /* until this reaches at_least */
    uint32_t at_least;
    uint64_t next_us;
};

/* The first node sends again and again, as the protocol above the links does. */
static bool resend(struct lab *lab, void *context)
{
    struct resending *it = context;
    if (it->line != NULL ? lab_lines_with(lab, it->line) > 0 : *it->number >= it->at_least) {
        return true;
    }
    if (loop_monotonic_us() >= it->next_us) {
        it->next_us = loop_monotonic_us() + 5000;
        send_bytes(&lab->nodes[0], it->address, SLICE_LITERAL("again"));
    }
    return false;
}

static bool send_until_logged(struct lab *lab, const char *address, const char *line)
{
    return wait_until(lab, resend, &(struct resending){.address = address, .line = line});
}

static bool send_until_grown(struct lab *lab, const char *address, const uint32_t *number)
{
    struct resending it = {.address = address, .number = number, .at_least = *number + 1};
    return wait_until(lab, resend, &it);
}

static bool send_until_heard(struct lab *lab, const struct lab_node *to)
{
    return send_until_grown(lab, to->address, &to->recorder.records_count);
}

static struct peer_link *newest_link(const struct lab_node *node)
{
    return LIST_MEMBER(node->net->shards.links.previous, struct peer_link, in_net);
}

static bool is_idle(struct lab *lab, void *context)
{
    (void)context;
    return newest_link(&lab->nodes[0])->state == PEER_LINK_IDLE;
}

static bool is_zero(struct lab *lab, void *number)
{
    (void)lab;
    return *(const uint32_t *)number == 0;
}

static void expect_record(const struct lab_node *node, uint32_t at, struct slice bytes)
{
    const struct lab_record *record = &node->recorder.records[at];
    CU_ASSERT_EQUAL(record->message.type, PEER_MESSAGE_SHARD);
    CU_ASSERT_EQUAL(record->payload_bytes, bytes.size);
    CU_ASSERT_EQUAL(record->payload_hash, hash_bytes(0, bytes));
}

UNIT_TEST(peer_shard, small_and_fragmented_messages_arrive_in_order)
{
    static const size_t sizes[] = {1, 3 * PEER_FRAGMENT_BYTES + 7, 0, PEER_FRAGMENT_BYTES, 9};
    enum { COUNT = sizeof(sizes) / sizeof(sizes[0]), BYTES = 4 * PEER_FRAGMENT_BYTES };
    struct lab *lab = open_shards(2);
    struct lab_node *to = &lab->nodes[1];
    uint8_t *bytes = mem_alloc(BYTES);
    for (size_t i = 0; i < BYTES; i++) {
        bytes[i] = (uint8_t)(i % 251);
    }
    CU_ASSERT(lab->nodes[0].net->shards.queue_bytes_max > LIMIT_SHARD_MESSAGE_BYTES + 1024);
    /* The first round waits for the link, and the second finds it up. */
    for (uint32_t round = 0; round < 2; round++) {
        for (uint32_t i = 0; i < COUNT; i++) {
            send_bytes(&lab->nodes[0], to->address, slice_of(bytes + i, sizes[i]));
        }
        CU_ASSERT(wait_count(lab, &to->recorder.records_count, (round + 1) * COUNT));
        for (uint32_t i = 0; i < COUNT; i++) {
            expect_record(to, round * COUNT + i, slice_of(bytes + i, sizes[i]));
        }
    }
    CU_ASSERT(to->recorder.part_bytes > 0);
    CU_ASSERT_EQUAL(lab->nodes[0].recorder.connected_count, 0);
    CU_ASSERT_EQUAL(to->net->identified_count + to->net->unidentified_count, 0);
    CU_ASSERT_EQUAL(lab->lines_count, 0);
    mem_free(bytes);
    lab_close(lab);
}

UNIT_TEST(peer_shard, a_node_reaches_itself_under_any_of_its_addresses)
{
    struct lab *lab = open_shards(1);
    struct lab_node *node = &lab->nodes[0];
    send_bytes(node, node->address, SLICE_LITERAL("one"));
    send_bytes(node, node->address, SLICE_LITERAL("two"));
    (void)event_base_loop(lab->base, EVLOOP_NONBLOCK);
    CU_ASSERT_EQUAL(node->recorder.records_count, 0); /* The turn has not ended. */
    CU_ASSERT(wait_count(lab, &node->recorder.records_count, 2));
    expect_record(node, 0, SLICE_LITERAL("one"));
    expect_record(node, 1, SLICE_LITERAL("two"));
    CU_ASSERT_EQUAL(node->net->shards.links_count, 0);
    node->net->self.raft_address[0] = '\0';
    CU_ASSERT(send_until_heard(lab, node));
    CU_ASSERT_EQUAL(node->net->shards.conns_count, 1);
    lab_close(lab);
}

UNIT_TEST(peer_shard, callers_with_the_same_name_keep_their_links_and_no_cluster_id_is_adopted)
{
    struct lab *lab = open_shards(3);
    struct lab_node *to = &lab->nodes[2];
    peer_net_set_cluster_id(to->net, (const uint8_t[RAFT_CLUSTER_ID_BYTES]){0});
    send_bytes(&lab->nodes[0], to->address, SLICE_LITERAL("a"));
    send_bytes(&lab->nodes[1], to->address, SLICE_LITERAL("b"));
    CU_ASSERT(wait_count(lab, &to->recorder.records_count, 2));
    CU_ASSERT_EQUAL(to->net->shards.conns_count, 2);
    CU_ASSERT_FALSE(peer_net_has_cluster(to->net));
    lab_close(lab);
}

UNIT_TEST(peer_shard, an_outage_is_logged_once_and_drops_what_waited)
{
    struct lab *lab = open_shards(2);
    struct lab_node *to = &lab->nodes[1];
    lab_node_close(to);
    for (int i = 0; i < 3; i++) {
        send_bytes(&lab->nodes[0], to->address, SLICE_LITERAL("lost"));
        CU_ASSERT(wait_until(lab, is_idle, NULL));
    }
    struct peer_link *link = newest_link(&lab->nodes[0]);
    CU_ASSERT_FALSE(event_pending(&link->timer, EV_TIMEOUT, NULL));
    CU_ASSERT_EQUAL(lab_lines_with(lab, "cannot be reached"), 1);
    link->backoff_ms = PEER_SHARD_BACKOFF_MS_MAX;
    peer_link_fail(link, "a further failure");
    CU_ASSERT_EQUAL(link->backoff_ms, 500);
    link->shard.retry_ms = 0;
    lab_node_open(lab, to);
    CU_ASSERT(send_until_heard(lab, to));
    expect_record(to, 0, SLICE_LITERAL("again"));
    CU_ASSERT_EQUAL(lab_lines_with(lab, "connected to node-1"), 1);
    lab_close(lab);
}

UNIT_TEST(peer_shard, a_full_queue_drops_further_messages_but_not_answers)
{
    static const uint8_t bytes[3000];
    struct lab *lab = open_shards(2);
    struct lab_node *from = &lab->nodes[0];
    from->net->shards.queue_bytes_max = 5000;
    for (uint32_t i = 0; i < 2; i++) {
        struct lab_node *to = &lab->nodes[i];
        send_bytes(from, to->address, slice_of(bytes, sizeof(bytes)));
        send_bytes(from, to->address, slice_of(bytes, sizeof(bytes)));
        send_bytes(from, to->address, SLICE_LITERAL("small"));
        CU_ASSERT_EQUAL(from->net->stats.frames_dropped, i + 1);
        CU_ASSERT(wait_count(lab, &to->recorder.records_count, 2));
        expect_record(to, 1, SLICE_LITERAL("small"));
    }
    struct buf answers = {0};
    shard_message_encode(&(struct shard_message){.type = SHARD_MESSAGE_ANSWERS,
                                                 .body = slice_of(bytes, sizeof(bytes))},
                         &answers);
    for (uint32_t i = 0; i < 3; i++) {
        send_bytes(from, lab->nodes[1].address, buf_slice(&answers));
    }
    CU_ASSERT(wait_count(lab, &lab->nodes[1].recorder.records_count, 5));
    buf_deinit(&answers);
    lab_close(lab);
}

UNIT_TEST(peer_shard, links_at_their_limit_displace_each_other_but_no_member)
{
    uint32_t count = 3;
    struct lab *lab = lab_open(count);
    struct lab_node *nodes = lab->nodes;
    lab_introduce(lab, count);
    CU_ASSERT(wait_until(lab, lab_all_connected, &count));
    CU_ASSERT(wait_count(lab, &nodes[2].recorder.records_count, 2));
    nodes[0].net->shards.count_max = 1;
    nodes[2].net->shards.count_max = 1;
    CU_ASSERT(send_until_grown(lab, nodes[1].address, &nodes[1].net->shards.conns_count));
    CU_ASSERT(send_until_heard(lab, &nodes[2]));
    CU_ASSERT(wait_until(lab, is_zero, &nodes[1].net->shards.conns_count));
    send_bytes(&nodes[1], nodes[2].address, SLICE_LITERAL("second caller"));
    CU_ASSERT(wait_until(lab, is_idle, NULL));
    CU_ASSERT_EQUAL(nodes[2].net->shards.conns_count, 1);
    CU_ASSERT_EQUAL(nodes[2].net->identified_count, 2);
    CU_ASSERT(lab_all_connected(lab, &count));
    lab_close(lab);
}

UNIT_TEST(peer_shard, links_use_only_the_descriptors_of_clients)
{
    enum { CLIENTS_FROM = 200 };
    struct lab *lab = open_shards(2);
    struct lab_node *to = &lab->nodes[1];
    descriptor_ranges_set(0, CLIENTS_FROM);
    CU_ASSERT_FATAL(send_until_heard(lab, to));
    struct peer_conn *conn = LIST_MEMBER(to->net->shards.conns.next, struct peer_conn, in_net);
    CU_ASSERT(conn->socket.descriptor >= CLIENTS_FROM);
    CU_ASSERT(newest_link(&lab->nodes[0])->socket.descriptor >= CLIENTS_FROM);
    peer_conn_close(conn);
    CU_ASSERT(wait_until(lab, is_idle, NULL)); /* No duplicate keeps the socket open. */
    descriptor_ranges_set(0, 0);
    lab_close(lab);
}

UNIT_TEST(peer_shard, an_idle_link_is_closed_and_leaves_no_timer)
{
    struct lab *lab = open_shards(2);
    struct lab_node *from = &lab->nodes[0];
    struct peer_shards *shards = &from->net->shards;
    send_bytes(from, lab->nodes[1].address, SLICE_LITERAL("only"));
    CU_ASSERT(wait_count(lab, &lab->nodes[1].recorder.records_count, 1));
    CU_ASSERT(event_pending(&shards->sweep, EV_TIMEOUT, NULL));
    event_active(&shards->sweep, EV_TIMEOUT, 0);
    (void)event_base_loop(lab->base, EVLOOP_NONBLOCK);
    CU_ASSERT_EQUAL_FATAL(shards->links_count, 1);
    newest_link(from)->shard.used_ms -= PEER_SHARD_IDLE_MS;
    event_active(&shards->sweep, EV_TIMEOUT, 0);
    CU_ASSERT(wait_until(lab, is_zero, &lab->nodes[1].net->shards.conns_count));
    CU_ASSERT_FALSE(event_pending(&shards->sweep, EV_TIMEOUT, NULL));
    CU_ASSERT(send_until_heard(lab, &lab->nodes[1]));
    lab_close(lab);
}

static void set_secret(struct lab_node *node, const char *texts, bool is_demanded)
{
    peer_net_set_secret(node->net, &(struct peer_net_secret){texts, is_demanded});
}

UNIT_TEST(peer_shard, the_secret_is_checked_also_after_a_reload)
{
    struct lab *lab = open_shards(2);
    struct lab_node *to = &lab->nodes[1];
    CU_ASSERT(send_until_heard(lab, to));
    set_secret(to, "right", true);
    uint32_t heard_count = to->recorder.records_count;
    CU_ASSERT(send_until_logged(lab, to->address, "requires a cluster-secret"));
    set_secret(&lab->nodes[0], "wrong", true);
    for (int i = 0; i < 3; i++) {
        send_bytes(&lab->nodes[0], to->address, SLICE_LITERAL("refused"));
        CU_ASSERT(wait_until(lab, is_idle, NULL));
    }
    CU_ASSERT_EQUAL(lab_lines_with(lab, "has a different cluster-secret"), 2); /* one each */
    CU_ASSERT_EQUAL(to->recorder.records_count, heard_count);
    set_secret(&lab->nodes[0], "wrong right", true);
    CU_ASSERT(send_until_heard(lab, to));
    struct peer_net_stats stats;
    peer_net_get_stats(to->net, &stats);
    CU_ASSERT(stats.links_count == 1 && stats.links_without_secret == 0);
    lab_close(lab);
}

UNIT_TEST(peer_shard, tls_is_adopted_demanded_and_checked_as_between_members)
{
    struct unit_certificates certificates;
    unit_certificates_begin(&certificates);
    struct tls_context *accept =
        unit_tls_context(&certificates, true, TLS_DEMAND_CERTIFICATE, "node");
    struct tls_context *dial =
        unit_tls_context(&certificates, false, TLS_DEMAND_CERTIFICATE, "node");
    struct lab *lab = open_shards(2);
    struct lab_node *from = &lab->nodes[0];
    struct lab_node *to = &lab->nodes[1];
    peer_net_set_tls(to->net, &(struct peer_net_tls){accept, dial, "node", true});
    CU_ASSERT(send_until_logged(lab, to->address, "refuses this node"));
    CU_ASSERT_EQUAL(lab_lines_with(lab, "does not use TLS"), 1);
    peer_net_set_tls(from->net, &(struct peer_net_tls){accept, dial, "", true});
    CU_ASSERT(send_until_logged(lab, to->address, "has a certificate for 'node'"));
    peer_net_set_tls(from->net, &(struct peer_net_tls){accept, dial, "node", true});
    peer_net_set_tls(to->net, &(struct peer_net_tls){accept, dial, "", true});
    CU_ASSERT(send_until_grown(lab, to->address, &lab->warnings_count));
    CU_ASSERT_EQUAL(to->recorder.records_count, 0);

    /* A link that fell back to plain text gets TLS when the acceptor does. */
    peer_net_set_tls(from->net, &(struct peer_net_tls){accept, dial, "node", false});
    peer_net_set_tls(to->net, &(struct peer_net_tls){NULL, NULL, "", false});
    CU_ASSERT(send_until_heard(lab, to));
    CU_ASSERT_PTR_NULL(newest_link(from)->socket.tls);
    peer_net_set_tls(to->net, &(struct peer_net_tls){accept, dial, "node", false});
    CU_ASSERT(send_until_heard(lab, to));
    CU_ASSERT_PTR_NOT_NULL(newest_link(from)->socket.tls);
    lab_close(lab);
    tls_context_destroy(accept);
    tls_context_destroy(dial);
    unit_certificates_end(&certificates);
}

/* Lets the first node dial a bare server three times, which gives this answer to each hello. */
static void answer_with(struct lab *lab, struct slice answer, uint8_t *hello)
{
    char address[64];
    int listener = lab_raw_listen(address);
    for (int i = 0; i < 3; i++) {
        send_bytes(&lab->nodes[0], address, SLICE_LITERAL("unheard"));
        int raw = lab_raw_accept(lab, listener);
        CU_ASSERT_FATAL(lab_raw_wait_bytes(lab, raw, hello, PEER_HELLO_BYTES));
        lab_raw_send(raw, answer.bytes, answer.size);
        size_t more = 0;
        CU_ASSERT(lab_raw_wait_closed(lab, raw, NULL, 0, &more));
        CU_ASSERT_EQUAL(more, 0);
        (void)close(raw);
    }
    (void)close(listener);
}

UNIT_TEST(peer_shard, an_older_version_and_a_wrong_port_are_named_once)
{
    struct lab *lab = open_shards(2);
    uint8_t answer[PEER_HELLO_BYTES];
    uint8_t heard[PEER_HELLO_BYTES];
    struct peer_hello hello;
    lab_raw_hello(&lab->nodes[1], RAFT_ID_NONE, &hello);
    peer_hello_encode(&hello, answer);
    answer_with(lab, slice_of(answer, sizeof(answer)), heard);
    CU_ASSERT_EQUAL(lab_lines_with(lab, "runs an older version of Quorum"), 1);
    answer_with(lab, SLICE_LITERAL("-ERR unknown command\r\n"), heard);
    CU_ASSERT_EQUAL(lab_lines_with(lab, "like a Redis port. Check that --shard-of"), 1);
    CU_ASSERT_EQUAL(lab->lines_count, 2);

    /* An older version ignores the capability. It must refuse the hello even if it knows no peer.
     */
    CU_ASSERT_EQUAL(peer_hello_decode(heard, &hello), RESULT_OK);
    CU_ASSERT_FALSE(peer_cluster_is_named(hello.cluster_id));
    hello.capabilities &= ~(uint32_t)PEER_CAPABILITY_SHARD;
    peer_hello_encode(&hello, heard);
    lab->nodes[1].net->peers_known = false;
    CU_ASSERT_EQUAL(peer_hello_judge_caller(lab->nodes[1].net, heard, &hello), PEER_MISTAKES_US);
    lab_close(lab);
}

static int connect_with(struct lab *lab, const uint8_t *hello)
{
    uint8_t answer[PEER_HELLO_BYTES];
    int raw = lab_raw_connect(&lab->nodes[0]);
    lab_raw_send(raw, hello, PEER_HELLO_BYTES);
    CU_ASSERT(lab_raw_wait_bytes(lab, raw, answer, sizeof(answer)));
    return raw;
}

static void expect_closed(struct lab *lab, int raw)
{
    size_t more = 0;
    CU_ASSERT(lab_raw_wait_closed(lab, raw, NULL, 0, &more));
    (void)close(raw);
}

/* Sends the message whole and as a fragment, each on a new connection, which must be closed. */
static void expect_refused(struct lab *lab, const uint8_t *hello,
                           const struct peer_message *message)
{
    struct buf frames[2] = {{0}, {0}};
    peer_frame_encode(message, &frames[0]);
    const struct peer_frame_pieces pieces = {.head = buf_slice(&frames[0])};
    (void)peer_frame_fragment(&pieces, 0, 0, &frames[1]);
    for (int i = 0; i < 2; i++) {
        int raw = connect_with(lab, hello);
        lab_raw_send(raw, buf_slice(&frames[i]).bytes, buf_size(&frames[i]));
        expect_closed(lab, raw);
        buf_deinit(&frames[i]);
    }
    CU_ASSERT_EQUAL(lab->nodes[0].recorder.records_count, 0);
}

UNIT_TEST(peer_shard, each_kind_of_link_refuses_the_frames_of_the_other)
{
    struct lab *lab = lab_open(2);
    uint8_t hello[PEER_HELLO_BYTES];
    peer_hello_make_shard(lab->nodes[1].net, lab->nodes[0].address, hello);
    expect_refused(lab, hello,
                   &(struct peer_message){.type = PEER_MESSAGE_STATE_HASH,
                                          .from = PEER_SHARD_CALLER,
                                          .to = PEER_SHARD_ACCEPTOR});
    CU_ASSERT_EQUAL(lab_lines_with(lab, "a message for members on a link between shards"), 2);
    peer_hello_make(lab->nodes[1].net, 1, hello);
    expect_refused(
        lab, hello,
        &(struct peer_message){
            .type = PEER_MESSAGE_SHARD, .from = 2, .to = 1, .shard = SLICE_LITERAL("x")});
    CU_ASSERT_EQUAL(lab_lines_with(lab, "a message for shards on a link between members"), 2);
    lab_close(lab);
}

UNIT_TEST(peer_shard, a_new_connection_of_a_link_closes_its_old_one)
{
    struct lab *lab = lab_open(2);
    uint8_t hello[PEER_HELLO_BYTES];
    peer_hello_make_shard(lab->nodes[1].net, lab->nodes[0].address, hello);
    int older = connect_with(lab, hello);
    int newer = connect_with(lab, hello);
    expect_closed(lab, older);
    CU_ASSERT_EQUAL(lab->nodes[0].net->shards.conns_count, 1);
    (void)close(newer);
    lab_close(lab);
}
