/* test_sentinel.c -- the Sentinel port: it tells who leads and who serves, to everybody, and never
 * an address of the past.
 */
#include <stdio.h>
#include <string.h>

#include "client/executor.h"
#include "replica/members/health.h"
#include "replica/replica.h"
#include "unit/client/node_states.h"

#define ASK "SENTINEL GET-MASTER-ADDR-BY-NAME mymaster"
#define SUBSCRIBED(channel) "*3\r\n$9\r\nsubscribe\r\n" channel "\r\n:1\r\n"

static void open_port(struct lab_node *node)
{
    struct peer_node_info info = *replica_peer_info(node->replica, lab_id(node->number));
    (void)snprintf(info.sentinel_address, sizeof(info.sentinel_address), "10.0.0.%u:26379",
                   node->number + 1);
    lab_begin_turn(node);
    replica_set_client_addresses(node->replica, &info);
    executor_set_sentinel_name(executor_of(node->replica), "mymaster");
}

/* Three nodes with such a port, and a client at each; returns the leader. */
static struct lab_node *open_sentinels(uint64_t seed, struct lab_client clients[3])
{
    struct lab_node *leader = four_open(seed);
    memset(clients, 0, 3 * sizeof(clients[0]));
    for (uint32_t i = 0; i < 3; i++) {
        open_port(&four.lab.nodes[i]);
        lab_client_open_sentinel(&clients[i], &four.lab.nodes[i]);
    }
    lab_run_for(&four.lab, 300);
    return leader;
}

static void close_sentinels(struct lab_client clients[3])
{
    for (uint32_t i = 0; i < 3; i++) {
        lab_client_deinit(&clients[i]);
    }
    four_close();
}

static const char *address_of(const struct lab_node *node)
{
    static char text[64];
    (void)snprintf(text, sizeof(text), "*2\r\n$8\r\n10.0.0.%u\r\n$4\r\n6379\r\n", node->number + 1);
    return text;
}

static bool has(const char *text, const char *part)
{
    return strstr(text, part) != NULL;
}

UNIT_TEST(client_sentinel, describes_itself_and_the_other_sentinels)
{
    static const struct exchange exchanges[] = {
        {"SENTINEL", "-ERR unknown subcommand..."},
        {"SENTINEL NOTHING", "-ERR unknown subcommand...NOTHING..."},
        {"NOTHING", "-ERR unknown command 'NOTHING' on the Sentinel port..."},
        {"CLIENT LIST", "-ERR unknown command 'client|list' on the Sentinel port..."},
        {"SENTINEL FAILOVER other", "-ERR No such master..."},
        {"SENTINEL CONFIG SET x", "-ERR Only SENTINEL CONFIG GET..."},
        {"SENTINEL CONFIG GET announce-ip", "*2\r\n$11\r\nannounce-ip\r\n$8\r\n10.0.0.1\r\n"},
        {"SENTINEL CONFIG GET *port", "*2\r\n$13\r\nannounce-port\r\n$5\r\n26379\r\n"},
        {"SENTINEL CONFIG GET *", "*8\r\n..."},
        {"SENTINEL MASTERS", "*1\r\n*...mymaster...num-other-sentinels\r\n$1\r\n2\r\n..."},
        {"SENTINEL SENTINELS mymaster", "*2\r\n...10.0.0.2\r\n...10.0.0.3\r\n..."},
        {"INFO", "...status=ok,address=10.0...:6379,slaves=2,sentinels=3\r\n..."},
        {"SUBSCRIBE c", SUBSCRIBED("$1\r\nc")},
        {"SENTINEL MASTERS", "-ERR Can't execute..."},
    };
    struct lab_client clients[3];
    (void)open_sentinels(1, clients);
    EXCHANGES_CHECK(&clients[0], exchanges);
    EXPECT_NO_TEXT(lab_client_ask(&clients[1], "SENTINEL SENTINELS mymaster", 100),
                   "...10.0.0.2\r\n...");
    lab_crash(&four.lab.nodes[0]);
    lab_crash(&four.lab.nodes[2]);
    lab_run_for(&four.lab, 5000);
    EXPECT_TEXT(lab_client_ask(&clients[1], "INFO", 100), "...status=odown,address=,...");
    EXPECT_TEXT(lab_client_ask(&clients[1], "SENTINEL MASTERS", 100), "*0\r\n");
    EXPECT_NO_TEXT(lab_client_ask(&clients[1], "SENTINEL REPLICAS mymaster", 100),
                   "...master-link-status\r\n$2\r\nok...");
    close_sentinels(clients);
}

UNIT_TEST(client_sentinel, every_node_tells_who_leads)
{
    struct lab_client clients[3];
    struct lab_node *leader = open_sentinels(1, clients);
    for (uint32_t i = 0; i < 3; i++) {
        CU_ASSERT_STRING_EQUAL(lab_client_ask(&clients[i], ASK, 10), address_of(leader));
        CU_ASSERT_STRING_EQUAL(
            lab_client_ask(&clients[i], "SENTINEL GET-MASTER-ADDR-BY-NAME other", 10), "*-1\r\n");
        CU_ASSERT(has(lab_client_ask(&clients[i], "SENTINEL MASTER other", 10),
                      "-ERR No such master with that name"));
        CU_ASSERT(has(lab_client_ask(&clients[i], "SENTINEL CKQUORUM mymaster", 10),
                      "+OK 3 usable Sentinels."));
        CU_ASSERT_STRING_EQUAL(lab_client_ask(&clients[i], "ROLE", 10),
                               "*2\r\n$8\r\nsentinel\r\n*1\r\n$8\r\nmymaster\r\n");
        CU_ASSERT(has(lab_client_ask(&clients[i], "GET key", 10), "-ERR unknown command 'GET'"));
        /* A client that wanted a master, or a replica, checks that it has one. */
        bool leads = &four.lab.nodes[i] == leader;
        CU_ASSERT(has(four_ask(i, "ROLE"), leads ? "$6\r\nmaster" : "$5\r\nslave"));
        CU_ASSERT(has(four_ask(i, "INFO replication"), leads ? "role:master" : "role:slave"));
    }
    EXPECT(0, "SENTINEL MASTERS",
           "-ERR unknown command 'SENTINEL', with args beginning with: 'MASTERS' \r\n");
    close_sentinels(clients);
}

/* Two of three are gone, the second of them without a word: what remains knows no leader. */
UNIT_TEST(client_sentinel, without_a_leader_nobody_is_told)
{
    struct lab_client clients[3];
    struct lab_node *leader = open_sentinels(2, clients);
    struct lab_client *last = &clients[(leader->number + 1) % 3];
    lab_crash(&four.lab.nodes[(leader->number + 2) % 3]);
    lab_crash(leader);
    lab_run_for(&four.lab, 1000);
    CU_ASSERT_STRING_EQUAL(lab_client_ask(last, ASK, 10), "*-1\r\n");
    CU_ASSERT_STRING_EQUAL(lab_client_ask(last, "SENTINEL MASTERS", 10), "*0\r\n");
    CU_ASSERT(has(lab_client_ask(last, "SENTINEL MASTER mymaster", 10),
                  "-ERR This node does not currently know a leader"));
    CU_ASSERT(has(lab_client_ask(last, "SENTINEL CKQUORUM mymaster", 10), "-NOQUORUM"));
    close_sentinels(clients);
}

/* The leader stays, while the followers begin to stop, one after the other. */
UNIT_TEST(client_sentinel, ckquorum_needs_a_majority_of_usable_nodes)
{
    static const char *const answers[] = {"+OK 2 usable", "-NOQUORUM 1 usable"};
    struct lab_client clients[3];
    struct lab_node *leader = open_sentinels(20, clients);
    for (uint32_t i = 0; i < 2; i++) {
        struct lab_node *node = &four.lab.nodes[(leader->number + 1 + i) % 3];
        lab_begin_turn(node);
        replica_note_stop(node->replica);
        replica_review_service(node->replica);
        lab_run_for(&four.lab, 100);
        struct lab_client *client = &clients[leader->number];
        CU_ASSERT_STRING_EQUAL(lab_client_ask(client, ASK, 10), address_of(leader));
        CU_ASSERT(has(lab_client_ask(client, "SENTINEL CKQUORUM mymaster", 10), answers[i]));
    }
    close_sentinels(clients);
}

UNIT_TEST(client_sentinel, libraries_can_connect_and_learn_nothing_about_keys)
{
    static const char *const greetings[] = {"CLIENT TRACKING ON OPTIN",  "CLIENT TRACKING OFF",
                                            "CLIENT TRACKING ON BCAST",  "CLIENT NO-TOUCH ON",
                                            "CLIENT NO-EVICT ON",        "CLIENT SETNAME app",
                                            "CLIENT SETINFO LIB-NAME go"};
    struct lab_client clients[3];
    (void)open_sentinels(21, clients);
    CU_ASSERT(has(lab_client_ask(&clients[0], "HELLO 3", 10), "sentinel"));
    for (size_t i = 0; i < sizeof(greetings) / sizeof(greetings[0]); i++) {
        CU_ASSERT_STRING_EQUAL(lab_client_ask(&clients[0], greetings[i], 10), "+OK\r\n");
    }
    CU_ASSERT(has(lab_client_ask(&clients[0], "CLIENT TRACKING MAYBE", 10), "-ERR syntax error"));
    CU_ASSERT(has(lab_client_ask(&clients[0], "CLIENT INFO", 10), " flags=T "));
    EXPECT(0, "SET secret 1", "+OK\r\n");
    EXPECT(0, "FLUSHALL", "+OK\r\n");
    CU_ASSERT_STRING_EQUAL(lab_client_hear(&clients[0], 100), "");
    CU_ASSERT(has(lab_client_ask(&clients[0], "SENTINEL CONFIG GET *-ip *-port", 10), "%2\r\n"));
    close_sentinels(clients);
}

UNIT_TEST(client_sentinel, replicaof_no_one_does_not_pretend_to_promote_a_replica)
{
    struct lab_client clients[3];
    uint32_t leader = open_sentinels(22, clients)->number;
    EXPECT(leader, "REPLICAOF NO ONE", "+OK\r\n");
    CU_ASSERT(has(four_ask((leader + 1) % 3, "REPLICAOF NO ONE"), "use QUORUM TRANSFER"));
    close_sentinels(clients);
}

UNIT_TEST(client_sentinel, subscribers_hear_of_the_next_leader_and_of_nobody_else)
{
    struct lab_client clients[3];
    struct lab_node *leader = open_sentinels(3, clients);
    uint32_t number = leader->number;
    uint32_t next = (number + 1) % 3;
    struct lab_client *listener = &clients[next];
    CU_ASSERT_STRING_EQUAL(lab_client_ask(listener, "SUBSCRIBE +switch-master", 10),
                           SUBSCRIBED("$14\r\n+switch-master"));
    EXPECT(next, "PUBLISH +switch-master false", ":0\r\n");
    CU_ASSERT_STRING_EQUAL(lab_client_hear(listener, 100), "");
    lab_crash(leader);
    const char *heard = lab_client_hear(listener, 2000);
    leader = lab_run_to_leader(&four.lab, 3000);
    CU_ASSERT_PTR_NOT_NULL_FATAL(leader);
    char expected[160];
    (void)snprintf(expected, sizeof(expected),
                   "*3\r\n$7\r\nmessage\r\n$14\r\n+switch-master\r\n$36\r\n"
                   "mymaster 10.0.0.%u 6379 10.0.0.%u 6379\r\n",
                   number + 1, leader->number + 1);
    CU_ASSERT_STRING_EQUAL(heard, expected);
    /* The one that died said nothing, and there still seems to be a link to it. */
    struct lab_client *other = &clients[(number + 2) % 3];
    CU_ASSERT(has(lab_client_ask(other, "SENTINEL REPLICAS mymaster", 10),
                  "$25\r\ns_down,slave,disconnected\r\n"));
    close_sentinels(clients);
}

UNIT_TEST(client_sentinel, only_who_may_moves_the_leader)
{
    struct lab_client clients[3];
    struct lab_node *leader = open_sentinels(4, clients);
    struct lab_client *client = &clients[(leader->number + 1) % 3];
    EXPECT(0, "ACL SETUSER default >word", "+OK\r\n");
    EXPECT(0, "ACL SETUSER ann on >word +ping", "+OK\r\n");
    lab_client_close(client);
    lab_client_open_sentinel(client, &four.lab.nodes[(leader->number + 1) % 3]);
    CU_ASSERT_STRING_EQUAL(lab_client_ask(client, ASK, 10), address_of(leader));
    CU_ASSERT_STRING_EQUAL(lab_client_ask(client, "SENTINEL FAILOVER mymaster", 10),
                           "-NOAUTH Authentication required.\r\n");
    CU_ASSERT_STRING_EQUAL(lab_client_ask(client, "AUTH ann word", 10), "+OK\r\n");
    CU_ASSERT(has(lab_client_ask(client, "SENTINEL FAILOVER mymaster", 10), "-NOPERM"));
    CU_ASSERT_STRING_EQUAL(lab_client_ask(client, "AUTH word", 10), "+OK\r\n");
    CU_ASSERT_STRING_EQUAL(lab_client_ask(client, "SENTINEL FAILOVER mymaster", 2000), "+OK\r\n");
    CU_ASSERT_STRING_NOT_EQUAL(lab_client_ask(client, ASK, 10), address_of(leader));
    close_sentinels(clients);
}

/* Subscribes to all events at the leader, and returns another node. */
static struct lab_node *listen_at_leader(struct lab_client clients[3], struct lab_client **listener)
{
    *listener = &clients[open_sentinels(1, clients)->number];
    EXPECT_TEXT(lab_client_ask(*listener, "PSUBSCRIBE *", 10), "*3...");
    return lab_follower(&four.lab);
}

/* The channels of the events within a time, separated by blanks. */
static const char *events(struct lab_client *listener, uint64_t ms)
{
    struct buf names = {0};
    const char *at = lab_client_hear(listener, ms);
    while ((at = strstr(at, "\r\n*\r\n$")) != NULL) {
        at = strchr(at + strlen("\r\n*\r\n$"), '\n') + 1;
        buf_append_format(&names, "%.*s ", (int)strcspn(at, "\r"), at);
    }
    const char *text = unit_text_take(&names);
    buf_deinit(&names);
    return text;
}

static void announce(struct lab_node *node, const char *sentinel, uint16_t tls)
{
    struct peer_node_info info = *replica_peer_info(node->replica, lab_id(node->number));
    (void)snprintf(info.sentinel_address, sizeof(info.sentinel_address), "%s", sentinel);
    info.tls_port = tls;
    lab_begin_turn(node);
    replica_set_client_addresses(node->replica, &info);
}

UNIT_TEST(client_sentinel, each_change_of_a_replica_is_announced_once)
{
    struct lab_client clients[3];
    struct lab_client *listener = NULL;
    struct lab_node *other = listen_at_leader(clients, &listener);
    EXPECT_TEXT(events(listener, 1000), "");
    lab_pause(other);
    EXPECT_TEXT(events(listener, 4000), "+sdown ");
    struct lab_client asker = {0};
    lab_client_open_sentinel(&asker, listener->node);
    EXPECT_TEXT(lab_client_ask(&asker, "SENTINEL REPLICAS mymaster", 10),
                "...master-link-status\r\n$3\r\nerr...");
    lab_client_deinit(&asker);
    lab_resume(other);
    EXPECT_TEXT(events(listener, 2000), "-sdown ");
    for (uint32_t port = 6379; port <= 6380; port++) {
        node_states_say(other->number, "QUORUM ADDRESSES node-%u REDIS 10.9.9.9:%u",
                        other->number + 1, port);
        EXPECT_TEXT(events(listener, 1000), "+slave ");
    }
    close_sentinels(clients);
}

UNIT_TEST(client_sentinel, a_leader_that_is_heard_again_is_announced_as_up)
{
    struct lab_client clients[3];
    (void)open_sentinels(1, clients);
    struct lab_node *node = lab_follower(&four.lab);
    struct lab_client *listener = &clients[node->number];
    EXPECT_TEXT(lab_client_ask(listener, "PSUBSCRIBE *", 10), "*3...");
    lab_isolate(node);
    EXPECT_TEXT(events(listener, 4000), "+sdown +sdown "); /* the other replica, and the leader */
    lab_network_heal(&four.lab.network);
    EXPECT_TEXT(events(listener, 2000), "-sdown -sdown ");
    close_sentinels(clients);
}

UNIT_TEST(client_sentinel, a_new_leader_is_announced_with_the_state_of_each_replica)
{
    struct lab_client clients[3];
    struct lab_client *listener = NULL;
    struct lab_node *other = listen_at_leader(clients, &listener);
    uint32_t next = 3 - other->number - listener->node->number;
    lab_isolate(other);
    EXPECT_TEXT(events(listener, 4000), "+sdown ");
    node_states_say(listener->node->number, "QUORUM TRANSFER node-%u", next + 1);
    CU_ASSERT(node_states_time_reply(listener->node->number, 100) < 100);
    const char *heard = events(listener, 100);
    EXPECT_TEXT(heard, "...+switch-master ...+slave +sdown ...");
    CU_ASSERT_EQUAL(node_states_count(heard, "+slave"), 2);
    close_sentinels(clients);
}

UNIT_TEST(client_sentinel, a_node_without_a_port_is_not_listed)
{
    struct lab_client clients[3];
    struct lab_client *client = &clients[open_sentinels(1, clients)->number];
    announce(lab_follower(&four.lab), "", 0);
    lab_run_for(&four.lab, 1000);
    EXPECT_TEXT(lab_client_ask(client, "SENTINEL SENTINELS mymaster", 10), "*1\r\n...");
    EXPECT_TEXT(lab_client_ask(client, "SENTINEL MASTERS x", 10), "-ERR ...");
    EXPECT_TEXT(lab_client_ask(client, "SENTINEL FAILOVER x", 100),
                "-ERR No such master...(sentinel-master-name)\r\n");
    close_sentinels(clients);
}

UNIT_TEST(client_sentinel, a_tls_client_is_given_the_tls_port)
{
    struct lab_client clients[3];
    struct lab_node *leader = open_sentinels(1, clients);
    announce(leader, "10.9.9.9:26379", 6443);
    lab_run_for(&four.lab, 1000);
    session_note_tls(clients[0].session);
    EXPECT_TEXT(lab_client_ask(&clients[0], ASK, 10), "...6443\r\n");
    EXPECT_TEXT(lab_client_ask(&clients[1], ASK, 10), "...6379\r\n");
    announce(leader, "10.9.9.9:26379", 0);
    lab_run_for(&four.lab, 1000);
    EXPECT_TEXT(lab_client_ask(&clients[0], ASK, 10), "...6379\r\n");
    close_sentinels(clients);
}

UNIT_TEST(client_sentinel, a_learner_is_a_replica_that_does_not_count_in_the_quorum)
{
    struct lab_client clients[3];
    (void)open_sentinels(1, clients);
    lab_run_for(&four.lab, 1000);
    EXPECT_REPLY(0, "QUORUM DEMOTE node-3", ":...");
    lab_run_for(&four.lab, 1000);
    EXPECT_TEXT(lab_client_ask(&clients[2], "SENTINEL CKQUORUM mymaster", 10), "+OK 2 usable...");
    const char *replicas = lab_client_ask(&clients[2], "SENTINEL REPLICAS mymaster", 10);
    EXPECT_TEXT(replicas,
                "...slave-priority\r\n$3\r\n100\r\n...10.0.0.3...priority\r\n$1\r\n0\r\n...");

    EXPECT_REPLY(0, "QUORUM DEMOTE node-2", ":...");
    lab_run_for(&four.lab, 1000);
    EXPECT_TEXT(lab_client_ask(&clients[2], "SENTINEL MASTER mymaster", 10),
                "...$6\r\nquorum\r\n$1\r\n1\r\n...");
    CU_ASSERT_STRING_EQUAL(lab_client_ask(&clients[2], ASK, 10), address_of(HOME));

    lab_crash(HOME);
    lab_run_for(&four.lab, 5000);
    EXPECT_TEXT(lab_client_ask(&clients[2], "SENTINEL CKQUORUM mymaster", 10), "-NOQUORUM 0 ...");
    EXPECT_NO_TEXT(lab_client_ask(&clients[2], ASK, 1000), "...10.0.0...");
    close_sentinels(clients);
}
