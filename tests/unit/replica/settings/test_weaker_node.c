/* test_weaker_node.c -- a node whose options demand less than the cluster's is no way in. */
#include "client/session.h"
#include "lib/unit.h"
#include "replica/replica_internal.h"
#include "unit/replica/shard_lab.h"

#define NO_PASSWORD "-NOAUTH Authentication required. This node has no requirepass"
#define NO_CERTIFICATE "-NOAUTH Authentication required. Other nodes of the cluster accept only"
#define OK "+OK\r\n"

static struct lab_client client;

static struct lab_node *node_at(uint32_t site, uint32_t number)
{
    return &shard_lab.labs[site]->nodes[number];
}

static void open_cluster(uint32_t shards_count, uint32_t nodes_count)
{
    client = (struct lab_client){.is_plain = true};
    shard_lab_open(shards_count, nodes_count);
    shard_lab_run(1000);
    shard_lab_expect(0, "SET a secret", OK);
}

static void close_cluster(void)
{
    lab_client_close(&client);
    lab_client_deinit(&client);
    shard_lab_close();
}

static void connect_to(struct lab_node *node)
{
    if (client.session != NULL) {
        lab_client_close(&client);
    }
    lab_client_reopen(&client, node, NULL);
}

static void expect(const char *words, const char *begin)
{
    shard_lab_expect_by(&client, words, begin);
}

static void expect_anonymous(struct lab_node *node, const char *begin)
{
    connect_to(node);
    expect("GET a", begin);
}

static void set_password(struct lab_node *node, const char *password)
{
    lab_begin_turn(node);
    SET_OPTION(node->replica, password, slice_of_string(password));
    shard_lab_run(200);
}

/* Its configuration has no password. */
static void restart(struct lab_node *node)
{
    lab_crash(node);
    lab_start(node);
}

static void expect_closed(struct lab_node *node)
{
    static const char *const commands[] = {"GET a",
                                           "SET a x",
                                           "KEYS *",
                                           "MULTI",
                                           "CLIENT SESSION s",
                                           "EVAL return 0",
                                           "SUBSCRIBE c",
                                           "SYNC",
                                           "HELLO 3",
                                           "ACL SETUSER x on nopass",
                                           "QUORUM SET required-password no",
                                           "CONFIG SET requirepass mine",
                                           "CONFIG SET requirepass ''"};
    node->replica->options.acl_log_entries_max = 8;
    connect_to(node);
    for (size_t i = 0; i < sizeof(commands) / sizeof(commands[0]); i++) {
        expect(commands[i], NO_PASSWORD);
    }
    expect("AUTH mine", "-WRONGPASS");
    expect("AUTH default mine", "-WRONGPASS");
    expect("AUTH pw", OK);
    CU_ASSERT_PTR_NOT_NULL(strstr(shard_lab_ask_by(&client, "ACL LOG"), "config|set"));
    expect("GET a", "$6\r\nsecret");
}

UNIT_TEST(weaker_node, one_password_closes_every_node_of_every_shard)
{
    for (uint32_t strong = 0; strong < 2; strong++) {
        open_cluster(2, 3);
        struct lab_node *guarded = lab_follower(shard_lab.labs[strong]);
        set_password(guarded, "pw");
        for (uint32_t i = 0; i < 6; i++) {
            if (node_at(i / 3, i % 3) != guarded) {
                expect_closed(node_at(i / 3, i % 3));
            }
        }
        connect_to(shard_lab_leader(1));
        expect("AUTH pw", OK);
        expect("ACL SETUSER other on", OK);
        expect("ACL SETUSER default resetpass >new", "-ERR ACL SETUSER cannot remove");
        close_cluster();
    }
}

UNIT_TEST(weaker_node, a_shard_stays_closed_if_it_restarts_while_the_others_are_down)
{
    for (uint32_t weak = 0; weak < 2; weak++) {
        open_cluster(2, 1);
        set_password(node_at(1 - weak, 0), "pw");
        lab_crash(node_at(1 - weak, 0));
        restart(node_at(weak, 0));
        connect_to(node_at(weak, 0));
        expect("CONFIG SET requirepass mine", NO_PASSWORD);
        shard_lab_run(30000);
        expect("GET a", NO_PASSWORD);
        expect_anonymous(node_at(weak, 0), NO_PASSWORD);
        expect("AUTH pw", OK);
        close_cluster();
    }
}

UNIT_TEST(weaker_node, a_majority_without_the_password_does_not_outvote_a_silent_member)
{
    open_cluster(1, 3);
    set_password(node_at(0, 0), "pw");
    lab_crash(node_at(0, 0));
    restart(node_at(0, 1));
    restart(node_at(0, 2));
    shard_lab_run(30000);
    expect_closed(node_at(0, 1));
    lab_start(node_at(0, 0));
    shard_lab_run(6000);
    expect_anonymous(node_at(0, 1), "$6\r\nsecret");
    close_cluster();
}

UNIT_TEST(weaker_node, a_client_that_came_before_the_reports_is_turned_away)
{
    open_cluster(2, 1);
    lab_isolate(node_at(1, 0));
    set_password(node_at(0, 0), "pw");
    restart(node_at(1, 0));
    shard_lab_run(3000);
    connect_to(node_at(1, 0));
    expect("PING", "+PONG");
    lab_network_heal(&shard_lab.labs[1]->network);
    shard_lab_run(4000);
    expect("GET a", NO_PASSWORD);
    close_cluster();
}

static void expect_no_write(struct lab_node *weak, struct lab_node *strong)
{
    connect_to(weak);
    lab_client_say(&client, "SET a x");
    shard_lab_run(500);
    lab_network_heal(&weak->lab->network);
    shard_lab_run(10000);
    connect_to(strong);
    expect("AUTH pw", OK);
    expect("GET a", "$6\r\nsecret");
}

UNIT_TEST(weaker_node, a_member_that_has_missed_the_password_forwards_no_write)
{
    open_cluster(1, 3);
    struct lab_node *weak = lab_follower(shard_lab.labs[0]);
    lab_isolate(weak);
    set_password(shard_lab_leader(0), "pw");
    restart(weak);
    shard_lab_run(100);
    expect_no_write(weak, shard_lab_leader(0));
    close_cluster();
}

UNIT_TEST(weaker_node, the_owner_refuses_a_shard_that_has_missed_the_password)
{
    for (uint32_t ms = 0; ms < 2000; ms += 500) { /* the call or the report may come first */
        open_cluster(2, 1);
        lab_isolate(node_at(1, 0));
        set_password(node_at(0, 0), "pw");
        shard_lab_run(SHARD_SILENT_MS_MAX + ms);
        expect_no_write(node_at(1, 0), node_at(0, 0));
        close_cluster();
    }
}

UNIT_TEST(weaker_node, a_password_is_added_rotated_and_removed_node_by_node)
{
    open_cluster(2, 3);
    for (uint32_t i = 0; i < 6; i++) {
        connect_to(node_at(i / 3, i % 3));
        expect("CONFIG SET requirepass old", OK);
        shard_lab_run(200);
    }
    expect("GET a", "$6\r\nsecret");
    shard_lab_expect(0, "GET a", "$6\r\nsecret"); /* it stays logged in, as in Redis */
    for (uint32_t i = 0; i < 6; i++) {
        connect_to(node_at(i / 3, i % 3));
        expect("AUTH old", OK);
        expect("CONFIG SET requirepass new", OK);
        shard_lab_run(200);
        expect("GET a", "$6\r\nsecret");
    }
    for (uint32_t i = 0; i < 6; i++) {
        connect_to(node_at(0, 0));
        expect("AUTH old", "-WRONGPASS");
        expect("AUTH new", OK);
        set_password(node_at(i / 3, i % 3), "");
    }
    for (uint32_t i = 0; i < 6; i++) {
        expect_anonymous(node_at(i / 3, i % 3), "$6\r\nsecret");
    }
    lab_crash(node_at(0, 0));
    restart(node_at(1, 0)); /* it lacks reports, and the log has no password either */
    shard_lab_run(3000);
    connect_to(node_at(1, 0));
    expect("PING", "+PONG");
    close_cluster();
}

UNIT_TEST(weaker_node, a_password_in_the_rules_of_default_is_not_widened)
{
    open_cluster(1, 3);
    shard_lab_expect(0, "ACL SETUSER default >rule", OK);
    set_password(node_at(0, 0), "pw");
    connect_to(node_at(0, 1));
    expect("AUTH pw", "-WRONGPASS");
    expect("AUTH rule", OK);
    close_cluster();
}

UNIT_TEST(weaker_node, certificates_are_demanded_of_clients_without_a_password)
{
    open_cluster(2, 1);
    shard_lab_expect(0, "ACL SETUSER free on nopass ~* +@all", OK);
    shard_lab_expect(0, "ACL SETUSER ann on >pw ~* +@all", OK);
    lab_begin_turn(node_at(0, 0));
    SET_OPTION(node_at(0, 0)->replica, needs_certificate, true);
    shard_lab_run(200);
    expect_anonymous(node_at(1, 0), NO_CERTIFICATE);
    expect("AUTH default any", NO_CERTIFICATE);
    expect("AUTH free any", NO_CERTIFICATE);
    expect("CONFIG SET requirepass mine", NO_CERTIFICATE);
    expect("AUTH ann pw", OK);
    connect_to(node_at(1, 0));
    session_note_certificate(client.session);
    expect("GET a", "$6\r\nsecret");
    expect("AUTH free any", OK);
    CU_ASSERT_PTR_NOT_NULL(
        strstr(shard_lab_ask(0, "INFO raft"), "not enforced on node-1 of shard 1"));
    lab_crash(node_at(0, 0));
    restart(node_at(1, 0));
    shard_lab_run(3000);
    expect_anonymous(node_at(1, 0), NO_CERTIFICATE);
    close_cluster();
}
