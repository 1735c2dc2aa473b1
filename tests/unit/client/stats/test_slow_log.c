/* test_slow_log.c -- SLOWLOG: what it keeps, how it cuts, and that passwords are not in it. */
#include <stdio.h>
#include <string.h>

#include "client/executor_internal.h"
#include "client/stats/slow_log.h"
#include "lib/unit.h"
#include "replica/replica_internal.h"
#include "sim/lab_client.h"

static struct lab lab;
static struct lab_client client;

static struct lab_node *open_one(void)
{
    lab_open(&lab, &(struct lab_options){.nodes_count = 1, .seed = 9});
    struct lab_node *node = lab_run_to_leader(&lab, 3000);
    CU_ASSERT_PTR_NOT_NULL_FATAL(node);
    client = (struct lab_client){0};
    lab_client_open(&client, node, NULL);
    return node;
}

static void close_one(void)
{
    lab_client_deinit(&client);
    CU_ASSERT_EQUAL(lab.failures, 0);
    lab_close(&lab);
}

static void set_slow_log(struct replica *replica, int64_t threshold_us, uint64_t entries_max)
{
    SET_OPTION(replica, slowlog_threshold_us, threshold_us);
    SET_OPTION(replica, slowlog_entries_max, entries_max);
}

static const char *ask(const char *words)
{
    return lab_client_ask(&client, words, 100);
}

UNIT_TEST(client_slow_log, keeps_the_newest_of_this_nodes_clients)
{
    struct lab_node *node = open_one();
    set_slow_log(node->replica, 0, 3);
    (void)ask("SET k v");
    (void)ask("GET k");
    (void)ask("PING");
    (void)ask("MULTI");
    (void)ask("INCR n");
    (void)ask("EXEC");
    const char *heard = ask("SLOWLOG GET -1");
    CU_ASSERT_PTR_NULL(strstr(heard, "$3\r\nGET\r\n"));
    CU_ASSERT_PTR_NOT_NULL(strstr(heard, "*2\r\n$4\r\nINCR\r\n$1\r\nn\r\n"));
    CU_ASSERT_PTR_NULL(strstr(heard, "exec")); /* its commands are there */
    CU_ASSERT_STRING_EQUAL(ask("SLOWLOG LEN"), ":3\r\n");
    set_slow_log(node->replica, -1, 3);
    CU_ASSERT_STRING_EQUAL(ask("SLOWLOG RESET"), "+OK\r\n");
    CU_ASSERT_STRING_EQUAL(ask("SLOWLOG LEN"), ":0\r\n");
    close_one();
}

UNIT_TEST(client_slow_log, shows_ten_and_who_they_were)
{
    struct lab_node *node = open_one();
    (void)ask("CLIENT SETNAME worker");
    set_slow_log(node->replica, 0, 100);
    for (int i = 0; i < 12; i++) {
        (void)ask("PING");
    }
    CU_ASSERT_TRUE(unit_begins(ask("SLOWLOG GET"), "*10\r\n*6\r\n"));
    CU_ASSERT_TRUE(unit_begins(ask("SLOWLOG GET 11"), "*11\r\n*6\r\n"));
    CU_ASSERT_PTR_NOT_NULL(
        strstr(ask("SLOWLOG GET 1"), "$13\r\n10.1.1.1:5000\r\n$6\r\nworker\r\n"));
    close_one();
}

/* As its client sent it, and when it has its element: not for having begun to wait. */
UNIT_TEST(client_slow_log, keeps_a_blocked_command_when_it_is_served)
{
    struct lab_node *node = open_one();
    struct lab_client waiting = {0};
    lab_client_open(&waiting, node, NULL);
    set_slow_log(node->replica, 0, 10);
    lab_client_say(&waiting, "BLPOP other list 0");
    CU_ASSERT_STRING_EQUAL(lab_client_hear(&waiting, 100), "");
    CU_ASSERT_STRING_EQUAL(ask("SLOWLOG LEN"), ":0\r\n");
    (void)ask("RPUSH list a");
    CU_ASSERT_PTR_NOT_NULL(strstr(lab_client_hear(&waiting, 100), "$1\r\na\r\n"));
    const char *heard = ask("SLOWLOG GET 1");
    CU_ASSERT_PTR_NOT_NULL(
        strstr(heard, "*4\r\n$5\r\nBLPOP\r\n$5\r\nother\r\n$4\r\nlist\r\n$1\r\n0\r\n"));
    lab_client_deinit(&waiting);
    close_one();
}

UNIT_TEST(client_slow_log, cuts_arguments_and_hides_passwords)
{
    struct lab_node *node = open_one();
    set_slow_log(node->replica, 0, 10);
    (void)ask("AUTH secret");
    (void)ask("HELLO 2 AUTH default secret");
    (void)ask("CONFIG SET requirepass secret");
    (void)ask("ACL SETUSER ann on >secret"); /* and without the sign, by mistake */
    CU_ASSERT_PTR_NOT_NULL(strstr(ask("ACL SETUSER ann on secret"), "Syntax error"));
    struct slice arguments[42] = {SLICE_LITERAL("DEL")};
    char names[42][16];
    char long_name[141];
    memset(long_name, 'l', 140);
    arguments[1] = slice_of(long_name, 140);
    for (int i = 2; i < 42; i++) {
        arguments[i] = slice_of(names[i], (size_t)snprintf(names[i], sizeof(names[i]), "k%d", i));
    }
    lab_client_send(&client, arguments, 42);
    (void)lab_client_hear(&client, 100);
    const char *heard = ask("SLOWLOG GET 10");
    CU_ASSERT_PTR_NULL(strstr(heard, "secret"));
    CU_ASSERT_PTR_NOT_NULL(strstr(heard, "(redacted)"));
    CU_ASSERT_PTR_NOT_NULL(strstr(heard, "... (12 more bytes)"));
    CU_ASSERT_PTR_NOT_NULL(strstr(heard, "k30"));
    CU_ASSERT_PTR_NOT_NULL(strstr(heard, "... (11 more arguments)"));
    CU_ASSERT_PTR_NULL(strstr(heard, "k31"));
    close_one();
}

UNIT_TEST(client_slow_log, shows_restarts_and_a_lock_of_the_cluster_only_if_there_were_any)
{
    static const struct {
        struct slow_spread spread;
        const char *shown;
    } cases[] = {
        {{2, 1, 0, false}, "\n(shards: 2, tries: 1)\r"},
        {{2, 3, 2, false}, "\n(shards: 2, tries: 3, restarts: 2)\r"},
        {{3, 1, 0, true}, "\n(shards: 3, tries: 1, locks: cluster)\r"},
        {{3, 5, 4, true}, "\n(shards: 3, tries: 5, restarts: 4, locks: cluster)\r"},
    };
    set_slow_log(open_one()->replica, 0, 3);
    const struct command_context run = {.command = command_by_id(COMMAND_EXEC),
                                        .arguments = &SLICE_LITERAL("exec")};
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        slow_log_note_spread(client.session, &run, 1, cases[i].spread);
        CU_ASSERT_PTR_NOT_NULL(strstr(ask("SLOWLOG GET 1"), cases[i].shown));
    }
    close_one();
}
