/* test_peer_changes.c -- what happens to the links between nodes when addresses, secrets and
 * certificates change, and what a node reports about them. */
#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/node_id.h"
#include "lib/unit.h"
#include "net/descriptor_ranges.h"
#include "net/peer/peer_internal.h"
#include "replica/host.h"
#include "unit/net/peer/test_peer_lab.h"
#include "unit/net/tls_client.h"

#define SECRET "a-secret-of-sufficient-length-0123456789"

static struct lab *lab;
static struct lab_node *one;
static struct lab_node *two;

static void begin(uint32_t count)
{
    lab = lab_open(count);
    one = &lab->nodes[0];
    two = &lab->nodes[1];
}

static void link_all(uint32_t count)
{
    lab_introduce(lab, count);
    CU_ASSERT_FATAL(lab_run_until(lab, lab_all_connected, &count));
}

static uint32_t links_of(const struct lab_node *node)
{
    struct peer_net_stats stats;
    peer_net_get_stats(node->net, &stats);
    return stats.links_count;
}

static bool has_line(struct lab *in, void *text)
{
    return lab_lines_with(in, text) > 0;
}

static bool wait_for_line(const char *text)
{
    return lab_run_until(lab, has_line, (void *)(uintptr_t)text);
}

/* Connects to the first node, and waits until that has accepted the connection. */
static int call_silently(void)
{
    uint32_t before = one->net->unidentified_count;
    int caller = lab_raw_connect(one);
    CU_ASSERT(lab_wait_count(lab, &one->net->unidentified_count, before + 1));
    return caller;
}

static void expect_closed(int descriptor)
{
    uint8_t bytes[2 * PEER_HELLO_BYTES];
    size_t count = 0;
    CU_ASSERT(lab_raw_wait_closed(lab, descriptor, bytes, sizeof(bytes), &count));
    (void)close(descriptor);
}

/* Lets the first node dial a bare socket as node 2; returns it once the hello has arrived. */
static int be_dialled(int listener)
{
    uint8_t hello[PEER_HELLO_BYTES];
    int descriptor = lab_raw_accept(lab, listener);
    CU_ASSERT_FATAL(descriptor >= 0);
    CU_ASSERT(lab_raw_wait_bytes(lab, descriptor, hello, sizeof(hello)));
    return descriptor;
}

UNIT_TEST(peer_changes, links_are_reported_for_each_peer_and_direction)
{
    struct host_link to, from;
    begin(2);
    int silent = call_silently();
    lab_introduce(lab, 2);
    peer_net_get_links(one->net, 2, &to, &from);
    CU_ASSERT_FALSE(to.is_up || from.is_up);
    link_all(2);
    peer_net_get_links(one->net, 2, &to, &from);
    CU_ASSERT(to.is_up && from.is_up);
    peer_net_get_links(one->net, 3, &to, &from);
    CU_ASSERT_FALSE(to.is_up || from.is_up);
    peer_net_get_links(one->net, RAFT_ID_NONE, &to, &from);
    CU_ASSERT_FALSE(from.is_up);
    CU_ASSERT_EQUAL(links_of(one), 2);
    (void)close(silent);
    lab_close(lab);
}

UNIT_TEST(peer_changes, a_port_in_use_fails_the_start)
{
    struct peer_net *net = NULL;
    begin(1);
    CU_ASSERT_NOT_EQUAL(peer_net_open(&one->loop, &one->options, &net), RESULT_OK);
    lab_close(lab);
}

/* ---- Hints ---- */

UNIT_TEST(peer_changes, the_latest_hint_is_dialled_first)
{
    char listed[64];
    char former[64];
    begin(2);
    int listeners[] = {lab_raw_listen(listed), lab_raw_listen(former)};
    lab_introduce_one(one, 2, listed);
    peer_net_hint(one->net, 3, former);
    peer_net_hint(one->net, 2, former);
    peer_net_hint(one->net, 2, two->address);
    peer_net_hint(one->net, 2, listed);
    CU_ASSERT(lab_wait_count(lab, &one->recorder.connected_count, 1));
    for (int i = 0; i < 2; i++) {
        CU_ASSERT_EQUAL(accept(listeners[i], NULL, NULL), -1);
        (void)close(listeners[i]);
    }
    lab_close(lab);
}

UNIT_TEST(peer_changes, a_hint_during_a_dial_is_dialled_next)
{
    char listed[64];
    begin(2);
    int listener = lab_raw_listen(listed);
    lab_introduce_one(one, 2, listed);
    int dialled = be_dialled(listener);
    peer_net_hint(one->net, 2, two->address);
    (void)close(dialled);
    CU_ASSERT(lab_wait_count(lab, &one->recorder.connected_count, 1));
    CU_ASSERT_EQUAL(accept(listener, NULL, NULL), -1);
    (void)close(listener);
    lab_close(lab);
}

/* Gives two addresses in turn at which nobody listens, as a server does with unnamed peers. */
static bool hint_until_connected(struct lab *in, void *last_us)
{
    (void)in;
    if (loop_monotonic_us() >= *(uint64_t *)last_us + 20000) {
        const bool is_first = strcmp(peer_net_find(one->net, 2)->told_address, "127.0.0.1:1") != 0;
        peer_net_hint(one->net, 2, is_first ? "127.0.0.1:1" : "127.0.0.1:2");
        *(uint64_t *)last_us = loop_monotonic_us();
    }
    return one->recorder.connected_count > 0;
}

UNIT_TEST(peer_changes, changing_hints_do_not_displace_the_listed_address)
{
    uint64_t last_us = 0;
    begin(2);
    one->net->backoff_ms_min = one->net->backoff_ms_max = 400;
    lab_introduce_one(one, 2, two->address);
    (void)hint_until_connected(lab, &last_us);
    CU_ASSERT(lab_run_until(lab, hint_until_connected, &last_us));
    lab_close(lab);
}

UNIT_TEST(peer_changes, a_hint_does_not_replace_the_address_that_a_node_announces)
{
    begin(3);
    (void)snprintf(two->options.self.raft_address, LIMIT_ADDRESS_BYTES, "%s", two->address);
    peer_net_set_self(two->net, &two->options.self);
    link_all(2);
    CU_ASSERT(lab_wait_count(lab, &one->recorder.records_count, 1));
    peer_net_hint(one->net, 2, lab->nodes[2].address);
    CU_ASSERT_STRING_EQUAL(peer_net_find(one->net, 2)->told_address, two->address);
    lab_close(lab);
}

/* ---- Joining ---- */

static bool is_called_back(struct lab *in, void *context)
{
    (void)in;
    (void)context;
    const struct peer_link *link = peer_net_find_answered(one->net, 2);
    return link != NULL && link->is_callback && link->state == PEER_LINK_UP;
}

/* A learner gets no second member list, which a promotion would bring. */
UNIT_TEST(peer_changes, the_node_at_the_join_address_is_a_peer_with_the_first_member_list)
{
    char silent[64];
    begin(2);
    int listener = lab_raw_listen(silent);
    lab_introduce_one(two, 1, silent); /* it accepts the joining node, but cannot call it yet */
    peer_net_join(one->net, &(struct peer_net_peer){RAFT_ID_NONE, two->address}, 1);
    CU_ASSERT(wait_for_line("connected to node node-2"));
    lab_introduce_one(two, 1, one->address);
    CU_ASSERT_FATAL(lab_run_until(lab, is_called_back, NULL));
    const struct peer_net_peer members[] = {{1, one->address}, {2, two->address}};
    peer_net_set_peers(one->net, members, 2);
    CU_ASSERT(peer_net_is_peer(one->net, 2));
    (void)close(listener);
    lab_close(lab);
}

static bool reaches_second(struct lab *in, void *context)
{
    (void)in;
    (void)context;
    return peer_net_find(one->net, 2)->state == PEER_LINK_UP;
}

/* The first entries that a new member receives may be from before the leader moved. The leader is
 * the node at the join address only in the second round. */
UNIT_TEST(peer_changes, a_joining_node_reaches_a_caller_whose_listed_address_is_outdated)
{
    for (uint32_t is_contact = 0; is_contact <= 1; is_contact++) {
        char silent[64];
        begin(3);
        lab_node_close(&lab->nodes[2]);
        int listener = lab_raw_listen(silent);
        (void)snprintf(two->options.self.raft_address, LIMIT_ADDRESS_BYTES, "%s", two->address);
        peer_net_set_self(two->net, &two->options.self);
        lab_introduce_one(two, 1, silent);
        peer_net_join(one->net, &(struct peer_net_peer){RAFT_ID_NONE, two->address}, is_contact);
        CU_ASSERT(!is_contact || wait_for_line("connected to node node-2"));
        lab_introduce_one(two, 1, one->address);
        CU_ASSERT_FATAL(lab_run_until(lab, is_called_back, NULL));
        peer_net_set_peers(one->net, &(struct peer_net_peer){2, lab->nodes[2].address}, 1);
        CU_ASSERT(lab_run_until(lab, reaches_second, NULL));
        (void)close(listener);
        lab_close(lab);
    }
}

UNIT_TEST(peer_changes, joining_ends_own_links_and_keeps_callers_that_have_a_cluster)
{
    begin(2);
    link_all(2);
    int silent = call_silently();
    peer_net_join(one->net, NULL, 0);
    CU_ASSERT_FALSE(peer_net_is_connected(one->net, 2));
    CU_ASSERT_EQUAL(one->net->identified_count, 1);
    CU_ASSERT_EQUAL(one->net->unidentified_count, 1);
    (void)close(silent);
    lab_close(lab);
}

UNIT_TEST(peer_changes, joining_keeps_a_link_to_an_address_that_is_still_wanted)
{
    begin(2);
    const struct peer_net_peer seed = {RAFT_ID_NONE, two->address};
    peer_net_set_peers(one->net, &seed, 1);
    CU_ASSERT(wait_for_line("connected to node node-2"));
    peer_net_join(one->net, &seed, 1);
    CU_ASSERT(peer_net_is_connected(one->net, 2));
    lab_close(lab);
}

UNIT_TEST(peer_changes, an_answer_of_another_cluster_disowns_and_one_of_another_node_says_nothing)
{
    uint8_t other[RAFT_CLUSTER_ID_BYTES] = {2};
    begin(3);
    peer_net_set_cluster_id(two->net, other);
    const struct peer_net_peer peers[] = {
        {1, one->address}, {2, two->address}, {4, lab->nodes[2].address}};
    peer_net_set_peers(one->net, peers, 3);
    CU_ASSERT(wait_for_line("this node belongs to c1c1"));
    CU_ASSERT(wait_for_line("but the node with id 4"));
    CU_ASSERT_EQUAL(peer_net_get_answer(one->net, 2).standing, PEER_DISOWNS);
    enum peer_standing standing = peer_net_get_answer(one->net, 4).standing;
    CU_ASSERT(standing == PEER_UNHEARD || standing == PEER_SILENT);
    lab_close(lab);
}

/* ---- Descriptors ---- */

UNIT_TEST(peer_changes, without_descriptors_callers_are_closed_and_dials_are_repeated)
{
    begin(2);
    int silent = call_silently();
    descriptor_ranges_set(INT32_MAX, INT32_MAX);
    expect_closed(lab_raw_connect(one));
    CU_ASSERT_EQUAL(one->net->unidentified_count, 0);
    expect_closed(silent);
    lab_introduce_one(one, 2, two->address);
    CU_ASSERT(wait_for_line("no connection: Invalid argument"));
    descriptor_ranges_set(0, 0);
    CU_ASSERT(lab_wait_count(lab, &one->recorder.connected_count, 1));
    lab_close(lab);
}

/* ---- Secrets ---- */

UNIT_TEST(peer_changes, a_new_secret_restarts_a_greeting_and_spares_a_silent_caller)
{
    char address[64];
    begin(1);
    int listener = lab_raw_listen(address);
    lab_introduce_one(one, 2, address);
    int dialled = be_dialled(listener);
    int silent = call_silently();
    peer_net_set_secret(one->net, &(struct peer_net_secret){SECRET, true});
    CU_ASSERT_EQUAL(peer_net_get_answer(one->net, 2).standing, PEER_UNHEARD);
    CU_ASSERT_EQUAL(one->net->unidentified_count, 1);
    expect_closed(dialled);
    (void)close(silent);
    (void)close(listener);
    lab_close(lab);
}

UNIT_TEST(peer_changes, links_outlast_the_removal_of_the_secret)
{
    begin(2);
    peer_net_set_secret(one->net, &(struct peer_net_secret){SECRET, false});
    peer_net_set_secret(two->net, &(struct peer_net_secret){SECRET, false});
    link_all(2);
    peer_net_set_secret(one->net, &(struct peer_net_secret){"", false});
    peer_net_set_tls(one->net, &(struct peer_net_tls){.names = ""});
    CU_ASSERT_EQUAL(links_of(one), 2);
    lab_close(lab);
}

/* ---- TLS ---- */

static struct unit_certificates certificates;
static struct tls_context *contexts[2];

static void begin_with_certificate(const char *name, const char *dns_name)
{
    unit_certificates_begin(&certificates);
    unit_certificate_make(&certificates,
                          &(struct unit_certificate){
                              .name = name, .authority = "ca", .days = 9, .dns_name = dns_name});
    contexts[0] = unit_tls_context(&certificates, true, TLS_DEMAND_CERTIFICATE, name);
    contexts[1] = unit_tls_context(&certificates, false, TLS_DEMAND_CERTIFICATE, name);
    begin(2);
}

static void end_with_certificate(void)
{
    lab_close(lab);
    tls_context_destroy(contexts[0]);
    tls_context_destroy(contexts[1]);
    unit_certificates_end(&certificates);
}

static void set_tls(const struct lab_node *node, const char *names, bool is_demanded)
{
    peer_net_set_tls(node->net,
                     &(struct peer_net_tls){contexts[0], contexts[1], names, is_demanded});
}

UNIT_TEST(peer_changes, demanding_tls_keeps_links_that_have_it_and_silent_callers)
{
    begin_with_certificate("peer", NULL);
    set_tls(one, "peer", false);
    set_tls(two, "peer", false);
    link_all(2);
    int silent = call_silently();
    set_tls(one, "peer", true);
    CU_ASSERT_EQUAL(links_of(one), 2);
    CU_ASSERT_EQUAL(one->net->unidentified_count, 1);
    (void)close(silent);
    end_with_certificate();
}

UNIT_TEST(peer_changes, the_link_to_a_removed_node_is_not_made_again_for_tls_or_a_secret)
{
    begin_with_certificate("peer", NULL);
    link_all(2);
    peer_net_set_peers(one->net, &(struct peer_net_peer){1, one->address}, 1);
    set_tls(one, "peer", false);
    peer_net_set_secret(one->net, &(struct peer_net_secret){SECRET, false});
    CU_ASSERT_EQUAL(links_of(one), 2);
    end_with_certificate();
}

UNIT_TEST(peer_changes, a_certificate_may_name_the_node_or_its_host)
{
    struct buf names = {0};
    begin_with_certificate("peer", "host.example");
    set_tls(one, "peer", true);
    set_tls(two, "peer", true);
    link_all(2);
    set_tls(one, "", true);
    const struct connection *socket = &peer_net_find(one->net, 2)->socket;
    CU_ASSERT(peer_tls_is_of(one->net, socket, 2, "host.example:1", &names));
    CU_ASSERT(peer_tls_is_of(one->net, socket, node_id_of_name("peer"), "other.example:1", &names));
    CU_ASSERT_FALSE(peer_tls_is_of(one->net, socket, 2, "other.example:1", &names));
    buf_deinit(&names);
    end_with_certificate();
}

UNIT_TEST(peer_changes, the_names_of_a_refused_certificate_are_logged_as_plain_text)
{
    begin_with_certificate("a b\x1f~\x7f", NULL);
    set_tls(one, "", true);
    set_tls(two, "", true);
    lab_introduce(lab, 2);
    CU_ASSERT(wait_for_line("has a certificate for 'a b?~?'"));
    end_with_certificate();
}

UNIT_TEST(peer_changes, a_link_goes_without_tls_if_the_certificate_names_another_node)
{
    begin_with_certificate("peer", NULL);
    set_tls(one, "", false);
    set_tls(two, "peer", false);
    lab_introduce_one(one, 2, two->address);
    CU_ASSERT(wait_for_line("without TLS: its certificate does not match its name"));
    end_with_certificate();
}

UNIT_TEST(peer_changes, a_caller_whose_handshake_fails_is_logged_with_the_reason)
{
    uint8_t record[PEER_HELLO_BYTES] = {0x16, 3, 1, 0, 4, 0xff};
    begin_with_certificate("peer", NULL);
    set_tls(one, "peer", false);
    int caller = lab_raw_connect(one);
    lab_raw_send(caller, record, sizeof(record));
    expect_closed(caller);
    CU_ASSERT_EQUAL(lab_lines_with(lab, "cannot be connected over TLS: "), 1);
    int reset = call_silently();
    const struct linger at_once = {.l_onoff = 1};
    (void)setsockopt(reset, SOL_SOCKET, SO_LINGER, &at_once, sizeof(at_once));
    (void)close(reset);
    lab_run(lab, 10);
    CU_ASSERT_EQUAL(one->net->stats.links_refused, 1);
    end_with_certificate();
}

/* ---- The log ---- */

static void refuse_at(uint64_t now_ms, const char *address, bool is_accepted)
{
    const struct peer_hello unknown = {.from = RAFT_ID_NONE};
    one->loop.now_ms = now_ms;
    peer_refusal_log(one->net, &(struct peer_refusal){.verdict = PEER_NOT_A_PEER,
                                                      .address = address,
                                                      .is_accepted = is_accepted,
                                                      .hello = &unknown});
}

UNIT_TEST(peer_changes, a_refusal_is_logged_once_for_each_host_in_ten_minutes)
{
    begin(1);
    refuse_at(1000, "a:1", true);
    refuse_at(1000 + PEER_REFUSALS_KEPT_MS, "a:2", true);
    CU_ASSERT_EQUAL(lab->lines_count, 1);
    refuse_at(1001 + PEER_REFUSALS_KEPT_MS, "a:3", true);
    CU_ASSERT_EQUAL(lab->lines_count, 2);
    refuse_at(1001 + PEER_REFUSALS_KEPT_MS, "b:1", false);
    refuse_at(1001 + PEER_REFUSALS_KEPT_MS, "b:2", false);
    refuse_at(1001 + PEER_REFUSALS_KEPT_MS, "c", true);
    CU_ASSERT_EQUAL(lab->lines_count, 5);
    lab_close(lab);
}

UNIT_TEST(peer_changes, refusals_beyond_the_limit_are_counted_and_not_logged)
{
    begin(1);
    for (int i = 0; i < PEER_REFUSALS_MAX + 3; i++) {
        char address[32];
        (void)snprintf(address, sizeof(address), "host-%d:1", i);
        refuse_at(1000, address, true);
    }
    CU_ASSERT_EQUAL(lab->lines_count, PEER_REFUSALS_MAX);
    CU_ASSERT_EQUAL(one->net->stats.links_refused, PEER_REFUSALS_MAX + 3);
    lab_close(lab);
}

UNIT_TEST(peer_changes, a_node_of_the_clusters_own_level_is_accepted)
{
    struct peer_hello hello;
    uint8_t bytes[PEER_HELLO_BYTES];
    begin(2);
    peer_hello_make(two->net, 1, bytes);
    CU_ASSERT_EQUAL(peer_hello_judge_caller(one->net, bytes, &hello), PEER_ACCEPTED);
    uint32_t level = peer_hello_level(&hello);
    peer_net_set_level(one->net, level);
    CU_ASSERT_EQUAL(peer_hello_judge_caller(one->net, bytes, &hello), PEER_ACCEPTED);
    peer_net_set_level(one->net, level + 1);
    CU_ASSERT_EQUAL(peer_hello_judge_caller(one->net, bytes, &hello), PEER_OUTDATED);
    lab_close(lab);
}
