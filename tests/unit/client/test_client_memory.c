/* test_client_memory.c -- maxmemory-clients: what clients take together, and who is closed for it.
 */
#include <stdio.h>
#include <string.h>

#include "client/executor.h"
#include "lib/unit.h"
#include "sim/lab_client.h"

enum { KB = 1024, CLIENTS = 4 };

static struct lab lab;
static struct lab_client asker;
static struct lab_client clients[CLIENTS];

static void open_lab(void)
{
    lab_open(&lab, &(struct lab_options){.nodes_count = 1, .seed = 1});
    CU_ASSERT_PTR_NOT_NULL_FATAL(lab_run_to_leader(&lab, 3000));
    asker = (struct lab_client){0};
    lab_client_open(&asker, &lab.nodes[0], NULL);
    for (int i = 0; i < CLIENTS; i++) {
        clients[i] = (struct lab_client){0};
        lab_client_open(&clients[i], &lab.nodes[0], NULL);
    }
}

static void close_lab(void)
{
    lab_client_deinit(&asker);
    for (int i = 0; i < CLIENTS; i++) {
        lab_client_deinit(&clients[i]);
    }
    CU_ASSERT_EQUAL(lab.failures, 0);
    lab_close(&lab);
}

static const char *ask(struct lab_client *asking, const char *words)
{
    return lab_client_ask(asking, words, 100);
}

static unsigned long long info(const char *field)
{
    const char *at = strstr(ask(&asker, "INFO"), field);
    unsigned long long value = 0;
    CU_ASSERT_PTR_NOT_NULL_FATAL(at);
    CU_ASSERT_EQUAL(sscanf(at + strlen(field), ":%llu", &value), 1);
    return value;
}

/* The network tells that the client has sent a part of a command. */
static void take(struct lab_client *client, uint64_t bytes)
{
    session_note_input(client->session, bytes, bytes);
}

/* The end of a turn, and a few more in which the network closes who is to be closed. */
static void limit_to(uint64_t bytes)
{
    SET_OPTION(lab.nodes[0].replica, clients_bytes_max, bytes);
    executor_evict_clients(executor_of(lab.nodes[0].replica));
    lab_run_for(&lab, 100);
}

static void expect_open(const char *expected)
{
    char open[CLIENTS + 1] = {0};
    for (int i = 0; i < CLIENTS; i++) {
        open[i] = clients[i].session == NULL ? '-' : (char)('0' + i);
    }
    CU_ASSERT_STRING_EQUAL(open, expected);
}

UNIT_TEST(client_client_memory, is_the_sum_of_what_all_take)
{
    open_lab();
    unsigned long long before = info("mem_clients_normal");
    CU_ASSERT_TRUE(before > 0);
    take(&clients[0], 1000 * KB);
    take(&clients[1], 50 * KB);
    CU_ASSERT_EQUAL(info("mem_clients_normal"), before + 1050 * KB);
    take(&clients[0], 3 * KB);
    CU_ASSERT_EQUAL(info("mem_clients_normal"), before + 53 * KB);
    lab_client_close(&clients[1]);
    CU_ASSERT_TRUE(info("mem_clients_normal") < before + 3 * KB);
    close_lab();
}

/* What waits for EXEC, and subscriptions. */
UNIT_TEST(client_client_memory, has_what_a_session_gathers)
{
    static char words[200 * KB];
    open_lab();
    unsigned long long before = info("mem_clients_normal");
    (void)ask(&clients[0], "MULTI");
    memset(words, 'v', sizeof(words) - 1);
    memcpy(words, "SET key ", 8);
    CU_ASSERT_STRING_EQUAL(ask(&clients[0], words), "+QUEUED\r\n");
    take(&clients[0], 0);
    CU_ASSERT_TRUE(info("mem_clients_normal") >= before + 200 * KB);
    CU_ASSERT_STRING_EQUAL(ask(&clients[0], "DISCARD"), "+OK\r\n");
    take(&clients[0], 0);
    unsigned long long after = info("mem_clients_normal");
    CU_ASSERT_TRUE(after < before + 100 * KB);
    (void)ask(&clients[0], "SUBSCRIBE a b c d e f g h");
    take(&clients[0], 0);
    CU_ASSERT_TRUE(info("mem_clients_normal") > after);
    take(&clients[1], 0);
    after = info("mem_clients_normal");
    (void)ask(&clients[1], "BLPOP list 0");
    CU_ASSERT_TRUE(info("mem_clients_normal") > after);
    close_lab();
}

UNIT_TEST(client_client_memory, beyond_the_limit_closes_the_largest_until_it_is_below)
{
    open_lab();
    take(&clients[0], 100 * KB);
    take(&clients[1], 900 * KB);
    take(&clients[2], 600 * KB); /* of the same class as the one before */
    limit_to(0);
    expect_open("0123");
    limit_to(2000 * KB);
    expect_open("0123");
    limit_to(800 * KB);
    expect_open("0-23");
    CU_ASSERT_EQUAL(info("evicted_clients"), 1);
    CU_ASSERT_TRUE(info("mem_clients_normal") < 800 * KB);
    limit_to(50 * KB);
    expect_open("---3");
    CU_ASSERT_EQUAL(info("evicted_clients"), 3);
    CU_ASSERT_STRING_EQUAL(ask(&clients[3], "PING"), "+PONG\r\n");
    CU_ASSERT_STRING_EQUAL(ask(&asker, "CONFIG RESETSTAT"), "+OK\r\n");
    CU_ASSERT_EQUAL(info("evicted_clients"), 0);
    close_lab();
}

UNIT_TEST(client_client_memory, spares_no_evict_as_long_as_it_is_on)
{
    open_lab();
    CU_ASSERT_STRING_EQUAL(ask(&clients[0], "CLIENT NO-EVICT ON"), "+OK\r\n");
    take(&clients[0], 900 * KB);
    take(&clients[1], 600 * KB);
    limit_to(1000 * KB);
    expect_open("0-23");
    CU_ASSERT_STRING_EQUAL(ask(&clients[0], "CLIENT NO-EVICT OFF"), "+OK\r\n");
    limit_to(500 * KB);
    expect_open("--23");
    close_lab();
}
