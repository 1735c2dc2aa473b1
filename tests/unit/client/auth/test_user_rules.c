/* test_user_rules.c -- rules that change while a client is connected, rules that wait for a feature
 * level, and requirepass. */
#include <stdio.h>

#include "command/acl/acl_names.h"
#include "command/acl/acl_users.h"
#include "command/command_modules.h"
#include "replica/service.h"
#include "unit/client/four_clients.h"

#define OK "+OK\r\n"
#define HAS(client, words, text) CU_ASSERT_PTR_NOT_NULL(strstr(four_ask(client, words), text))

static void restart_last(uint32_t level)
{
    struct lab_node *node = &four.lab.nodes[2];
    lab_crash(node);
    node->level = level;
    lab_start(node);
    lab_run_for(&four.lab, 5000);
}

/* Only the first two nodes get a client. */
static void open_with(const struct lab_options *options)
{
    lab_open(&four.lab, options);
    memset(four.clients, 0, sizeof(four.clients));
    restart_last(options->outdated == 0 ? LEVEL_LATEST : LEVEL_USERS);
    lab_client_open(&four.clients[0], &four.lab.nodes[0], NULL);
    lab_client_open(&four.clients[1], &four.lab.nodes[1], NULL);
}

UNIT_TEST(client_user_rules, a_queued_node_command_is_checked_again)
{
    (void)four_open(1);
    EXPECT(0, "ACL SETUSER ann on nopass +@all", OK);
    EXPECT(1, "AUTH ann x", OK);
    EXPECT(1, "MULTI", OK);
    EXPECT(1, "CLIENT SETNAME a", "+QUEUED\r\n");
    EXPECT(1, "CLIENT GETNAME", "+QUEUED\r\n");
    EXPECT(0, "ACL SETUSER ann -client|setname", OK);
    HAS(1, "EXEC", "no permission to execute the command or subcommand\r\n$-1\r\n");
    HAS(1, "INFO stats", "acl_access_denied_cmd:1\r\n");
    four_close();
}

UNIT_TEST(client_user_rules, sharded_channels_are_checked)
{
    (void)four_open(8);
    EXPECT(0, "ACL SETUSER ann on nopass ~* &a +@all", OK);
    EXPECT(1, "AUTH ann x", OK);
    EXPECT(1, "SPUBLISH a hello", ":0\r\n");
    HAS(1, "SPUBLISH b hello", "-NOPERM");
    HAS(1, "SSUBSCRIBE a b", "-NOPERM");
    four_close();
}

UNIT_TEST(client_user_rules, a_monitor_ends_with_its_permission)
{
    (void)four_open(2);
    EXPECT(0, "ACL SETUSER ann on nopass +monitor +get", OK);
    EXPECT(1, "AUTH ann x", OK);
    EXPECT(1, "MONITOR", OK);
    EXPECT(0, "ACL SETUSER ann -get", OK);
    CU_ASSERT_PTR_NOT_NULL(four.clients[1].session);
    EXPECT(0, "ACL SETUSER ann -monitor", OK);
    CU_ASSERT_PTR_NULL(four.clients[1].session);
    four_close();
}

/* The node applies the change and the message in one turn. */
UNIT_TEST(client_user_rules, nothing_is_delivered_after_a_permission_is_lost)
{
    static const char *const cases[][3] = {
        {"SUBSCRIBE news", "ACL SETUSER ann resetchannels", "PUBLISH news secret"},
        {"PSUBSCRIBE *", "ACL DELUSER ann", "PUBLISH news secret"},
        {"SSUBSCRIBE news", "ACL SETUSER ann resetchannels", "SPUBLISH news secret"},
        {"MONITOR", "ACL SETUSER ann -monitor", "SET key secret"},
    };
    for (uint32_t i = 0; i < 8; i++) {
        (void)four_open(i + 1);
        EXPECT(0, "ACL SETUSER ann on nopass &* +@all", OK);
        EXPECT(3, "AUTH ann x", OK);
        CU_ASSERT(four_ask(3, cases[i % 4][0])[0] != '-');
        lab_client_say(&four.clients[0], "PUBLISH news before");
        lab_client_say(&four.clients[0], "SPUBLISH news before");
        lab_client_say(&four.clients[0], cases[i % 4][1]);
        lab_client_say(&four.clients[0], cases[i % 4][2]);
        if (i >= 4) { /* the client has missed a message, so it is closed nevertheless */
            lab_client_say(&four.clients[0], "ACL SETUSER ann on nopass &* +@all");
        }
        const char *heard = lab_client_hear(&four.clients[3], 100);
        CU_ASSERT_PTR_NOT_NULL(strstr(heard, "before"));
        CU_ASSERT_PTR_NULL(strstr(heard, "secret"));
        CU_ASSERT_PTR_NULL(four.clients[3].session);
        four_close();
    }
}

UNIT_TEST(client_user_rules, migrate_uses_the_rules_after_its_read_round)
{
    uint32_t leader = four_open(3)->number;
    uint32_t follower = (leader + 1) % 3;
    EXPECT(leader, "ACL SETUSER ann on nopass ~* +@all", OK);
    EXPECT(follower, "AUTH ann x", OK);
    uint32_t before = four.clients[leader].replies_count;
    lab_client_say(&four.clients[leader], "ACL SETUSER ann resetkeys");
    while (four.clients[leader].replies_count == before) {
        lab_run_for(&four.lab, 1);
    }
    HAS(follower, "MIGRATE simulated 1 absent 0 10", "-NOPERM");
    four_close();
}

/* A later rule can make an earlier one redundant. A node that loads the user from a snapshot then
 * drops that rule, and must come to the same verdict as a node that still has it. */
UNIT_TEST(client_user_rules, a_redundant_rule_grants_nothing_by_name)
{
    struct acl_user *user = acl_user_create(SLICE_LITERAL("ann"));
    struct buf error = {0};
    CU_ASSERT(acl_user_apply_line(user, SLICE_LITERAL("+@all -@admin +quorum|backup +@admin -acl"),
                                  &error));
    struct acl_user *loaded = acl_user_copy(user);
    const struct command *backup = command_by_id(COMMAND_QUORUM_BACKUP);
    const struct slice name = SLICE_LITERAL("quorum");
    struct acl_denial denial;
    CU_ASSERT_FALSE(acl_allows(user, backup, &name, 1, &denial));
    CU_ASSERT_FALSE(acl_allows(loaded, backup, &name, 1, &denial));
    acl_user_destroy(loaded);
    acl_user_destroy(user);
}

#define TWO_STORES "'georadius','a',1,1,9,'km','store','a2','store','b'"

UNIT_TEST(client_user_rules, applied_commands_are_checked_as_their_level_did)
{
    open_with(&(struct lab_options){.nodes_count = 3, .seed = 4, .outdated = 4});
    EXPECT(0, "ACL SETUSER ann on nopass ~a* +@all -config", OK);
    EXPECT(1, "AUTH ann x", OK);
    EXPECT(1, "GEOADD a 1 1 here", ":1\r\n");
    HAS(1, "GEORADIUS a 1 1 9 km STORE a2 STORE b", "-NOPERM"); /* before it reaches the log */
    HAS(1, "QUORUM SET maxmemory 0", "-NOPERM");
    EXPECT(1, "EVAL return(redis.call(" TWO_STORES ")) 0", ":1\r\n");
    restart_last(LEVEL_LATEST);
    HAS(1, "EVAL return(redis.call(" TWO_STORES ")) 0", "can't access at least one of the keys");
    four_close();
}

UNIT_TEST(client_user_rules, later_names_wait_for_their_level)
{
    static const char *const rules[] = {"+slaveof",     "-MODULE",       "+module|list", "-@json",
                                        "+quorum|skip", "+replicaof|no", "(-failover)"};
    open_with(&(struct lab_options){.nodes_count = 3, .seed = 5, .outdated = 4});
    for (uint32_t is_upgraded = 0; is_upgraded < 2; is_upgraded++) {
        for (size_t i = 0; i < sizeof(rules) / sizeof(rules[0]); i++) {
            char words[64];
            (void)snprintf(words, sizeof(words), "ACL SETUSER ann %s", rules[i]);
            HAS(0, words, is_upgraded ? OK : ACL_UNKNOWN_NAME);
        }
        restart_last(LEVEL_LATEST);
    }
    HAS(1, "ACL GETUSER ann", "-@all +slaveof -module +module|list -@json +quorum|skip");
    HAS(0, "ACL SETUSER ann -modul", ACL_UNKNOWN_NAME);
    HAS(0, "ACL SETUSER ann -@json|x", ACL_UNKNOWN_NAME);
    HAS(0, "ACL SETUSER ann -failover|abort", ACL_UNKNOWN_NAME);
    lab_check_replay(&four.lab.nodes[0]);
    four_close();
}

UNIT_TEST(client_user_rules, first_users_wait_for_the_level_of_their_names)
{
    open_with(&(struct lab_options){.nodes_count = 3, .seed = 6, .outdated = 4});
    struct replica *replica = four.lab.nodes[0].replica;
    uint64_t index = replica_applied_index(replica);
    replica_propose_users(replica, SLICE_LITERAL("user ann on nopass +@all -module\n"));
    lab_run_for(&four.lab, 1000);
    CU_ASSERT_EQUAL(replica_applied_index(replica), index);
    restart_last(LEVEL_LATEST);
    EXPECT(1, "AUTH ann x", OK);
    four_close();
}

/* A node of version 0.2.0 refuses a rule that names a newer command, so all other nodes must refuse
 * it too while such a node is a member. Add each new command to command/acl/acl_names.c. */
UNIT_TEST(client_user_rules, every_command_since_0_2_0_is_a_later_name)
{
    enum { COMMANDS_OF_0_2_0 = 389 };
    uint32_t earlier = 0;
    for (enum command_id id = 0; id < COMMAND_ID_COUNT; id++) {
        const struct command *command = command_by_id(id);
        bool is_reserved = command->container != NULL && command_module(command) != NULL;
        earlier += !is_reserved && !acl_names_have(slice_of_string(command->name));
    }
    CU_ASSERT_EQUAL(earlier, COMMANDS_OF_0_2_0);
}

#define STAYS "-ERR ACL SETUSER cannot remove the password that requirepass sets"

static void remove_requirepass(struct lab_node *node)
{
    struct replica_options options = *replica_options(node->replica);
    options.password = slice_of(NULL, 0);
    replica_set_options(node->replica, &options);
    lab_run_for(&four.lab, 6000);
}

UNIT_TEST(client_user_rules, requirepass_does_not_seem_to_be_removed)
{
    open_with(&(struct lab_options){.nodes_count = 3, .seed = 7, .password = SLICE_LITERAL("old")});
    EXPECT(0, "AUTH old", OK);
    HAS(0, "ACL SETUSER default resetpass >new", STAYS);
    HAS(0, "ACL SETUSER default reset on >new ~* +@all", STAYS);
    HAS(0, "ACL SETUSER default >new <old", STAYS);
    HAS(1, "AUTH new", "-WRONGPASS");
    EXPECT(0, "ACL SETUSER ann resetpass", OK);
    EXPECT(0, "ACL SETUSER default resetpass >old >new", OK);
    HAS(0, "ACL SETUSER default <old", STAYS);
    EXPECT(0, "ACL SETUSER default off resetpass", OK);
    HAS(1, "AUTH old", "-WRONGPASS");
    EXPECT(0, "ACL SETUSER default on >new", OK);
    for (uint32_t i = 0; i < 3; i++) {
        HAS(0, "ACL SETUSER default resetpass >newer", STAYS); /* also for other nodes */
        remove_requirepass(&four.lab.nodes[i]);
    }
    EXPECT(0, "ACL SETUSER default resetpass >newer", OK);
    HAS(1, "AUTH old", "-WRONGPASS");
    four_close();
}
