/* test_peer_failures.c -- dials and calls that fail or are replaced, and what the log says of
 * them. */
#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/hash.h"
#include "lib/unit.h"
#include "lib/unit_log.h"
#include "net/peer/peer_internal.h"
#include "unit/net/peer/test_peer_lab.h"
#include "unit/net/tls_client.h"

#define FIRST "the-first-secret-0123456789abcdef"
#define SECOND "the-second-secret-0123456789abcdef"

static struct lab *lab;
static struct lab_node *one;
static struct lab_node *two;

static void begin(void)
{
    lab = lab_open(2);
    one = &lab->nodes[0];
    two = &lab->nodes[1];
}

static void link_both(void)
{
    uint32_t count = 2;
    lab_introduce(lab, count);
    CU_ASSERT_FATAL(lab_run_until(lab, lab_all_connected, &count));
}

static void reset(int descriptor)
{
    const struct linger at_once = {.l_onoff = 1};
    (void)setsockopt(descriptor, SOL_SOCKET, SO_LINGER, &at_once, sizeof(at_once));
    (void)close(descriptor);
}

/* ---- The log ---- */

UNIT_TEST(peer_failures, a_refusal_that_passes_by_itself_is_no_warning)
{
    static const struct {
        const char *text;
        enum peer_verdict verdict;
        enum logger_level level;
        bool is_accepted, is_joining, is_named;
    } cases[] = {
        {"is waiting for this node to connect to it", PEER_UNNAMED, LOGGER_VERBOSE, true, false,
         false},
        {"does not list this node as a peer", PEER_UNNAMED, LOGGER_NOTICE, false, false, false},
        {"this node is still looking for its peers", PEER_NAMED, LOGGER_VERBOSE, true, false, true},
        {"is waiting for a member to connect to it", PEER_NAMED, LOGGER_NOTICE, false, false, true},
        {"request to join yet", PEER_REFUSES_US, LOGGER_NOTICE, false, true, false},
        {"request to join yet", PEER_REFUSES_US, LOGGER_WARNING, false, true, true},
        {"see that node's log for the reason", PEER_REFUSES_US, LOGGER_WARNING, false, false,
         false},
        {"is not a member of its cluster", PEER_DISOWNS_US, LOGGER_WARNING, false, true, false},
        {"the peer protocol. Check that --join", PEER_NOT_A_PEER, LOGGER_WARNING, false, true,
         false},
        {"exceeds the limit on peers", PEER_TOO_MANY, LOGGER_WARNING, true, false, true},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        for (int above = 0; above <= 1; above++) {
            struct loop loop = {0};
            struct peer_net net = {.loop = &loop, .is_joining = cases[i].is_joining};
            const struct peer_hello hello = {.from = 2, .cluster_id = {cases[i].is_named}};
            struct peer_refusal refusal = {.verdict = cases[i].verdict,
                                           .address = "a:1",
                                           .is_accepted = cases[i].is_accepted,
                                           .hello = &hello};
            unit_log_keep((enum logger_level)((int)cases[i].level + above));
            peer_refusal_log(&net, &refusal);
            refusal.address = "b:1"; /* the same node is not logged again */
            peer_refusal_log(&net, &refusal);
            CU_ASSERT_EQUAL(unit_log_count_kept(cases[i].text), above ? 0u : 1u);
        }
    }
}

UNIT_TEST(peer_failures, an_outage_is_logged_once_and_at_once_only_for_the_address_to_join)
{
    for (int i = 0; i < 4; i++) {
        bool is_joining = i % 2 == 0;
        const struct peer_net_peer peer = {i < 2 ? RAFT_ID_NONE : 2, "127.0.0.1:none"};
        begin();
        (is_joining ? peer_net_join : peer_net_set_peers)(one->net, &peer, 1);
        struct peer_link *link = LIST_MEMBER(one->net->links.next, struct peer_link, in_net);
        peer_link_fail(link, "a reason");
        CU_ASSERT_EQUAL(lab_lines_with(lab, "no connection: a reason"), i == 0);
        for (int k = 0; k < 10; k++) {
            peer_link_fail(link, "a reason");
        }
        CU_ASSERT_EQUAL(lab_lines_with(lab, "no connection: a reason"), 1);
        lab_close(lab);
    }
}

UNIT_TEST(peer_failures, a_message_for_a_link_that_is_down_is_counted_for_that_link)
{
    begin();
    lab_introduce(lab, 2);
    peer_net_send(one->net, &(struct peer_message){.type = PEER_MESSAGE_NODE_INFO, .to = 2});
    CU_ASSERT_EQUAL(peer_net_link_stats(one->net, 2)->frames_dropped, 1);
    link_both();
    CU_ASSERT_EQUAL(lab_lines_with(lab, "cluster-secret"), 0);
    lab_close(lab);
}

/* ---- Callers ---- */

/* Calls the first node as one start of the second, and waits for the answer. */
static int call_as(uint64_t incarnation)
{
    struct peer_hello hello;
    uint8_t answer[PEER_HELLO_BYTES];
    int caller = lab_raw_connect(one);
    lab_raw_hello(two, 1, &hello);
    hello.incarnation = incarnation;
    lab_raw_send_hello(caller, &hello);
    CU_ASSERT(lab_raw_wait_bytes(lab, caller, answer, sizeof(answer)));
    return caller;
}

static bool has_no_callers(struct lab *in, void *context)
{
    (void)context;
    return list_is_empty(&in->nodes[0].net->conns);
}

UNIT_TEST(peer_failures, a_restarted_node_is_no_duplicate_if_its_connection_has_been_silent)
{
    begin();
    int older = call_as(1);
    struct peer_conn *conn = LIST_MEMBER(one->net->conns.next, struct peer_conn, in_net);
    conn->socket.active_ms -= 2000;
    int newer = call_as(2);
    CU_ASSERT_EQUAL(lab->warnings_count, 0);
    (void)close(newer);
    CU_ASSERT(lab_run_until(lab, has_no_callers, NULL));
    (void)close(older);
    lab_close(lab);
}

UNIT_TEST(peer_failures, a_call_that_was_given_up_does_not_replace_a_live_one)
{
    struct peer_hello hello;
    uint8_t answer[PEER_HELLO_BYTES];
    size_t count = 1;
    begin();
    int live = call_as(1);
    int stale = lab_raw_connect(one);
    lab_raw_hello(two, 1, &hello);
    lab_raw_send_hello(stale, &hello);
    (void)shutdown(stale, SHUT_WR);
    CU_ASSERT(lab_raw_wait_closed(lab, stale, answer, sizeof(answer), &count));
    CU_ASSERT_EQUAL(count, 0);
    CU_ASSERT_EQUAL(one->net->identified_count, 1);
    (void)close(stale);
    (void)close(live);
    lab_close(lab);
}

/* ---- Secrets ---- */

UNIT_TEST(peer_failures, two_secrets_of_up_to_128_bytes_are_read)
{
    char text[400];
    struct peer_secrets secrets, former;
    (void)snprintf(text, sizeof(text), "%0129d %0128d b c", 0, 0);
    peer_secrets_read(&secrets, text);
    CU_ASSERT_EQUAL(secrets.count, 2);
    CU_ASSERT_EQUAL(strlen(secrets.texts[0]), PEER_SECRET_BYTES_MAX);
    peer_secrets_read(&former, "b c");
    CU_ASSERT_EQUAL(peer_secrets_find(&secrets, &former, 1), 2);
    CU_ASSERT_EQUAL(peer_secrets_find(&secrets, &former, 2), 0);
}

UNIT_TEST(peer_failures, a_missing_secret_is_not_blamed_for_another_protocol)
{
    const struct peer_net net = {.is_secret_demanded = true};
    const struct peer_proving none = {0};
    CU_ASSERT_EQUAL(peer_secret_judge(&net, &none, PEER_NOT_A_PEER), PEER_NOT_A_PEER);
    CU_ASSERT_EQUAL(peer_secret_judge(&net, &none, PEER_OTHER_VERSION), PEER_OTHER_VERSION);
    CU_ASSERT_EQUAL(peer_secret_judge(&net, &none, PEER_OTHER_CLUSTER), PEER_NO_SECRET);
}

UNIT_TEST(peer_failures, proven_links_outlast_a_second_secret)
{
    struct peer_net_stats stats;
    begin();
    peer_net_set_secret(one->net, &(struct peer_net_secret){FIRST, true});
    peer_net_set_secret(two->net, &(struct peer_net_secret){FIRST, true});
    link_both();
    CU_ASSERT_EQUAL(peer_net_get_answer(one->net, 2).standing, PEER_OWNS_US);
    peer_net_set_secret(one->net, &(struct peer_net_secret){SECOND " " FIRST, true});
    peer_net_get_stats(one->net, &stats);
    CU_ASSERT_EQUAL(stats.links_count, 2);
    CU_ASSERT_EQUAL(stats.links_without_secret, 0);
    lab_close(lab);
}

UNIT_TEST(peer_failures, a_hello_offers_a_secret_only_if_the_node_has_one)
{
    struct peer_hello hello;
    uint8_t bytes[PEER_HELLO_BYTES];
    begin();
    peer_hello_make(one->net, 2, bytes);
    CU_ASSERT_EQUAL_FATAL(peer_hello_decode(bytes, &hello), RESULT_OK);
    CU_ASSERT_EQUAL(hello.capabilities & PEER_CAPABILITY_SECRET, 0);
    hello.capabilities |= PEER_CAPABILITY_SECRET;
    peer_hello_encode(&hello, bytes);
    CU_ASSERT_EQUAL(peer_hello_judge_answer(two->net, bytes, 1, &hello), PEER_ACCEPTED);
    lab_close(lab);
}

/* ---- TLS ---- */

static struct unit_certificates certificates;
static struct tls_context *contexts[2];

static void set_tls(const struct lab_node *node, bool is_demanded)
{
    peer_net_set_tls(node->net,
                     &(struct peer_net_tls){contexts[0], contexts[1], "node", is_demanded});
}

static void begin_tls(void)
{
    unit_certificates_begin(&certificates);
    contexts[0] = unit_tls_context(&certificates, true, TLS_DEMAND_CERTIFICATE, "node");
    contexts[1] = unit_tls_context(&certificates, false, TLS_DEMAND_CERTIFICATE, "node");
    begin();
}

static void end_tls(void)
{
    lab_close(lab);
    tls_context_destroy(contexts[0]);
    tls_context_destroy(contexts[1]);
    unit_certificates_end(&certificates);
}

/* Accepts the next dial; returns whether it begins with a TLS handshake. */
static bool is_dialled_with_tls(int listener, int *descriptor)
{
    uint8_t bytes[8];
    *descriptor = lab_raw_accept(lab, listener);
    CU_ASSERT_FATAL(*descriptor >= 0);
    CU_ASSERT(lab_raw_wait_bytes(lab, *descriptor, bytes, sizeof(bytes)));
    return tls_stream_is_handshake(slice_of(bytes, sizeof(bytes)));
}

UNIT_TEST(peer_failures, a_handshake_that_is_reset_or_unanswered_is_followed_by_a_plain_dial)
{
    begin_tls();
    for (int i = 0; i < 4; i++) {
        bool is_demanded = i >= 2;
        char address[64];
        int first, second;
        int listener = lab_raw_listen(address);
        set_tls(one, is_demanded);
        lab_introduce_one(one, 2 + (uint64_t)i, address);
        CU_ASSERT(is_dialled_with_tls(listener, &first));
        if (i % 2 == 0) {
            reset(first);
        } else {
            event_active(&peer_net_find(one->net, 2 + (uint64_t)i)->timer, EV_TIMEOUT, 0);
        }
        CU_ASSERT_EQUAL(is_dialled_with_tls(listener, &second), is_demanded);
        if (i % 2 != 0) {
            (void)close(first);
        }
        peer_net_set_peers(one->net, NULL, 0);
        (void)close(second);
        (void)close(listener);
    }
    end_tls();
}

UNIT_TEST(peer_failures, a_tls_link_carries_a_large_entry_and_reports_its_end)
{
    begin_tls();
    set_tls(one, false);
    set_tls(two, false);
    link_both();
    CU_ASSERT(lab_wait_count(lab, &two->recorder.records_count, 1));
    struct blob *payload = blob_create(PEER_FRAGMENT_BYTES - 1000);
    memset(payload->bytes, 'x', PEER_FRAGMENT_BYTES - 1000);
    struct raft_entry entry = {
        .index = 1, .term = 1, .type = RAFT_ENTRY_COMMAND, .payload = payload};
    struct peer_message message = {
        .type = PEER_MESSAGE_RAFT,
        .from = 1,
        .to = 2,
        .raft = {.type = RAFT_MESSAGE_APPEND, .from = 1, .to = 2, .term = 1}};
    message.raft.append = (struct raft_append){.entries = &entry, .entries_count = 1};
    peer_net_send(one->net, &message);
    CU_ASSERT(lab_wait_count(lab, &two->recorder.records_count, 2));
    CU_ASSERT_EQUAL(two->recorder.records[1].payload_hash, hash_bytes(0, blob_slice(payload)));
    blob_release(payload);
    peer_conn_close(LIST_MEMBER(two->net->conns.next, struct peer_conn, in_net));
    CU_ASSERT(lab_wait_count(lab, &one->recorder.unreachable_count, 1));
    CU_ASSERT_EQUAL(lab_lines_with(lab, "connection lost: it closed the connection"), 1);
    end_tls();
}
