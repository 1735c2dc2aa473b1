/* test_fanout.c -- what one command may cost a node for the node's own listeners. */
#include <stdio.h>
#include <string.h>

#include "base/logger.h"
#include "client/auth/acl_log.h"
#include "client/auth/audit.h"
#include "client/blocking/blocked_key_table.h"
#include "client/client_memory.h"
#include "client/executor_internal.h"
#include "client/pubsub/fanout.h"
#include "client/stats/client_stats.h"
#include "client/transaction.h"
#include "lib/unit.h"
#include "replica/replica_internal.h"
#include "unit/client/budget_lab.h"

enum { LISTENERS = 20, MB = 1024 * 1024, PART_STEPS = 10000 };

/* The listeners are on the node of clients[0]. */
static struct lab_client listeners[LISTENERS];

static struct executor *open_lab(void)
{
    (void)budget_lab_open(PART_STEPS);
    expect(&clients[0], "QUORUM SET command-max-steps 100000000", "+OK\r\n");
    memset(listeners, 0, sizeof(listeners));
    for (uint32_t i = 0; i < LISTENERS; i++) {
        lab_client_open(&listeners[i], clients[0].node, NULL);
    }
    return clients[0].session->executor;
}

static void close_lab(void)
{
    for (uint32_t i = 0; i < LISTENERS; i++) {
        lab_client_deinit(&listeners[i]);
    }
    close_three();
}

static void ask_all(const char *words)
{
    for (uint32_t i = 0; i < LISTENERS; i++) {
        (void)ask(&listeners[i], words);
    }
}

static uint32_t count_parts(const char *text, const char *part)
{
    uint32_t found = 0;
    size_t size = strlen(part);
    for (; *text != '\0'; text++) {
        found += *text == *part && strncmp(text, part, size) == 0;
    }
    return found;
}

/* Runs a script that finds only 10,000 steps left of one allowance. */
static void eval_nearly_used_up(enum fanout_work work, const char *body)
{
    struct executor *executor = clients[0].session->executor;
    char text[256];
    (void)snprintf(text, sizeof(text), "for i = 1, 200000 do end %s return 7", body);
    budget_lab_send(&clients[0], "EVAL", text);
    for (int i = 0; i < 1000 && !replica_is_paused(executor->replica); i++) {
        lab_run_for(&lab, 1);
    }
    CU_ASSERT_TRUE(replica_is_paused(executor->replica));
    executor->fanout->steps[work] = FANOUT_STEPS - 10000;
    CU_ASSERT_STRING_EQUAL(budget_lab_await(&clients[0], 1), ":7\r\n");
    lab_run_for(&lab, 100);
}

/* Runs a script that sends each listener 1 MB on a node that has 5 MB for clients. Returns how many
 * listeners received all of it. */
static uint32_t eval_with_little_memory(const char *text)
{
    clients[0].node->replica->self_info.memory.capacity_bytes = (uint64_t)20 * MB / 3;
    (void)budget_lab_eval(&clients[1], text);
    lab_run_for(&lab, 100);
    uint32_t served = 0;
    for (uint32_t i = 0; i < LISTENERS; i++) {
        served += buf_size(&listeners[i].replies) >= 1000 * 1000;
    }
    return served;
}

static uint32_t count_open(void)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < LISTENERS; i++) {
        count += listeners[i].session != NULL;
    }
    return count;
}

UNIT_TEST(client_fanout, clients_for_whose_copies_there_is_no_memory_are_closed)
{
    static const char *const kinds[][2] = {
        {"SUBSCRIBE news", "redis.call('PUBLISH', 'news', string.rep('v', 1e6))"},
        {"PSUBSCRIBE n*", "redis.call('PUBLISH', 'news', string.rep('v', 1e6))"},
        {"SSUBSCRIBE news", "redis.call('SPUBLISH', 'news', string.rep('v', 1e6))"},
        {"XREAD BLOCK 0 STREAMS s $", "redis.call('XADD', 's', '*', 'f', string.rep('v', 1e6))"},
    };
    for (size_t i = 0; i < sizeof(kinds) / sizeof(kinds[0]); i++) {
        (void)open_lab();
        ask_all(kinds[i][0]);
        uint32_t served = eval_with_little_memory(kinds[i][1]);
        CU_ASSERT(served >= 1 && served <= 6);
        CU_ASSERT_EQUAL(count_open(), served);
        close_lab();
    }
}

UNIT_TEST(client_fanout, a_higher_maxmemory_clients_replaces_the_automatic_limit)
{
    (void)open_lab();
    ask_all("SUBSCRIBE news");
    clients[0].node->replica->options.clients_bytes_max = 1000 * 1000 * 1000;
    CU_ASSERT_EQUAL(eval_with_little_memory("redis.call('PUBLISH', 'news', string.rep('v', 1e6))"),
                    LISTENERS);
    close_lab();
}

UNIT_TEST(client_fanout, small_messages_arrive_while_the_memory_for_clients_is_full)
{
    struct executor *executor = open_lab();
    ask_all("SUBSCRIBE news");
    clients[0].node->replica->self_info.memory.capacity_bytes = 1000;
    CU_ASSERT_TRUE(executor_clients_are_too_large(executor));
    (void)budget_lab_eval(&clients[1], "redis.call('PUBLISH', 'news', string.rep('v', 5000))");
    lab_run_for(&lab, 100);
    CU_ASSERT_EQUAL(count_open(), LISTENERS);
    CU_ASSERT(buf_size(&listeners[LISTENERS - 1].replies) > 5000);
    close_lab();
}

UNIT_TEST(client_fanout, an_invalidation_without_memory_for_its_keys_covers_all_keys)
{
    (void)open_lab();
    ask_all("HELLO 3");
    ask_all("CLIENT TRACKING ON BCAST");
    uint32_t served = eval_with_little_memory("redis.call('SET', string.rep('k', 1e6), 1)");
    CU_ASSERT(served >= 1 && served <= 6);
    CU_ASSERT_EQUAL(count_open(), LISTENERS);
    CU_ASSERT_STRING_EQUAL(lab_client_hear(&listeners[LISTENERS - 1], 0),
                           ">2\r\n$10\r\ninvalidate\r\n_\r\n");
    close_lab();
}

UNIT_TEST(client_fanout, only_the_listeners_beyond_an_allowance_are_closed)
{
    static const struct {
        enum fanout_work work;
        const char *listening;
        const char *body;
    } kinds[] = {
        {FANOUT_MESSAGES, "SUBSCRIBE a", "for i = 1, 2000 do redis.call('PUBLISH', 'a', i) end"},
        {FANOUT_PATTERNS, "PSUBSCRIBE b*", "for i = 1, 5000 do redis.call('PUBLISH', 'a', i) end"},
        {FANOUT_MONITORS, "MONITOR", "for i = 1, 2000 do redis.call('GET', 'a') end"},
        {FANOUT_STREAMS, "XREAD BLOCK 0 STREAMS s $",
         "for i = 1, 2000 do redis.call('XADD', 's', '*', 'f', i) end"},
    };
    for (size_t i = 0; i < sizeof(kinds) / sizeof(kinds[0]); i++) {
        (void)open_lab();
        (void)ask(&listeners[0], kinds[i].listening);
        (void)ask(&listeners[1], kinds[i].listening);
        (void)ask(&listeners[2], "SUBSCRIBE other");
        eval_nearly_used_up(kinds[i].work, kinds[i].body);
        CU_ASSERT_PTR_NULL(listeners[1].session);
        expect(&clients[0], "PUBLISH other m", ":1\r\n");
        CU_ASSERT_PTR_NOT_NULL(strstr(lab_client_hear(&listeners[2], 0), "message"));
        close_lab();
    }
}

UNIT_TEST(client_fanout, each_command_has_its_own_allowance)
{
    (void)open_lab();
    (void)ask(&listeners[0], "PSUBSCRIBE b*c*");
    /* The price assumes a search of the whole name: each script uses 60% of the allowance. */
    const char *text = "local c = string.rep('a', 1e5) for i = 1, 1200 do "
                       "redis.call('PUBLISH', c, i) end";
    budget_lab_send(&clients[0], "EVAL", text);
    budget_lab_send(&clients[0], "EVAL", text);
    (void)budget_lab_await(&clients[0], 2);
    CU_ASSERT_PTR_NOT_NULL(listeners[0].session);
    (void)budget_lab_eval(&clients[0], "local c = string.rep('a', 1e5) for i = 1, 2400 do "
                                       "redis.call('PUBLISH', c, i) end");
    CU_ASSERT_PTR_NULL(listeners[0].session);
    close_lab();
}

UNIT_TEST(client_fanout, many_small_messages_all_arrive)
{
    (void)open_lab();
    (void)ask(&listeners[0], "SUBSCRIBE news");
    (void)ask(&listeners[1], "PSUBSCRIBE n*");
    (void)budget_lab_eval(&clients[0], "for i = 1, 1e5 do redis.call('PUBLISH', 'news', i) end");
    CU_ASSERT_EQUAL(count_parts(lab_client_hear(&listeners[0], 100), "message"), 100000);
    CU_ASSERT_EQUAL(count_parts(lab_client_hear(&listeners[1], 100), "pmessage"), 100000);
    close_lab();
}

static bool commits(struct lab_client *client)
{
    expect(client, "MULTI", "+OK\r\n");
    expect(client, "PING", "+QUEUED\r\n");
    return strcmp(ask(client, "EXEC"), "*-1\r\n") != 0;
}

UNIT_TEST(client_fanout, watched_keys_are_not_searched_beyond_the_allowance)
{
    struct executor *executor = open_lab();
    expect(&listeners[0], "WATCH a b c", "+OK\r\n");
    eval_nearly_used_up(FANOUT_WATCHES, "redis.call('SWAPDB', 0, 1)");
    CU_ASSERT_EQUAL(executor->absent->names.count, 3);
    CU_ASSERT_FALSE(listeners[0].session->transaction->has_changed);
    eval_nearly_used_up(FANOUT_WATCHES, "for i = 1, 200 do redis.call('SWAPDB', 0, 1) end");
    CU_ASSERT_EQUAL(executor->absent->names.count, 0);
    CU_ASSERT_FALSE(commits(&listeners[0]));
    close_lab();
}

UNIT_TEST(client_fanout, a_watched_key_that_was_added_costs_nothing_more)
{
    struct executor *executor = open_lab();
    ask_all("WATCH a a b");
    (void)budget_lab_eval(&clients[0], "redis.call('SET', 'a', 1) redis.call('DEL', 'a')");
    CU_ASSERT_EQUAL(executor->absent->names.count, 1);
    for (uint32_t i = 0; i < LISTENERS; i++) {
        CU_ASSERT_FALSE(commits(&listeners[i]));
    }
    CU_ASSERT_EQUAL(executor->absent->names.count, 0);
    close_lab();
}

UNIT_TEST(client_fanout, repeated_events_serve_a_blocked_client_once)
{
    (void)open_lab();
    (void)ask(&listeners[0], "XREAD BLOCK 0 STREAMS s 5-0");
    (void)ask(&listeners[1], "BLPOP q 0");
    /* Reading again for each event would use up the allowance, and close the client. */
    eval_nearly_used_up(FANOUT_STREAMS, "for i = 1, 2000 do redis.call('FLUSHDB') "
                                        "redis.call('XADD', 's', '1-0', 'f', i) end "
                                        "redis.call('RPUSH', 'q', 'last')");
    CU_ASSERT_PTR_NOT_NULL(strstr(lab_client_hear(&listeners[1], 100), "last"));
    (void)ask(&clients[0], "XADD s 6-0 f later");
    CU_ASSERT_PTR_NOT_NULL(strstr(lab_client_hear(&listeners[0], 100), "later"));
    close_lab();
}

UNIT_TEST(client_fanout, the_audit_log_counts_the_calls_beyond_its_allowance)
{
    struct executor *executor = open_lab();
    SET_OPTION(executor->replica, audit_events, AUDIT_WRITES);
    eval_nearly_used_up(FANOUT_AUDIT, "for i = 1, 1000 do redis.call('SET', 'a', i) end");
    struct buf *written = &clients[0].node->audit;
    buf_append_byte(written, '\0');
    const char *lines = (const char *)buf_slice(written).bytes;
    uint32_t calls = count_parts(lines, "\"via\":\"script\"");
    CU_ASSERT(calls > 0 && calls < 100);
    char dropped[32];
    (void)snprintf(dropped, sizeof(dropped), "\"dropped\":%u,", 1000 - calls);
    CU_ASSERT_EQUAL(count_parts(lines, dropped), 1);
    CU_ASSERT_EQUAL(count_parts(lines, "\"command\":\"eval\""), 1);
    close_lab();
}

UNIT_TEST(client_fanout, denied_calls_beyond_the_allowance_add_no_acl_log_entries)
{
    struct executor *executor = open_lab();
    SET_OPTION(executor->replica, acl_log_entries_max, 128);
    expect(&clients[0], "ACL SETUSER u on nopass +@all ~k", "+OK\r\n");
    expect(&clients[0], "AUTH u any", "+OK\r\n");
    eval_nearly_used_up(FANOUT_ACL_LOG, "for i = 1, 100 do redis.pcall('GET', i) end");
    CU_ASSERT(executor->acl_log->count > 0 && executor->acl_log->count < 50);
    CU_ASSERT_EQUAL(executor->stats->denials[ACL_NO_KEY], 100);
    close_lab();
}

static void count_line(enum logger_level level, const char *line, void *context)
{
    (void)level;
    uint32_t *counts = context;
    counts[0] += strcmp(line, "script: again") == 0;
    counts[1] += strstr(line, "further lines are omitted") != NULL;
}

UNIT_TEST(client_fanout, a_script_writes_a_limited_number_of_log_lines)
{
    (void)open_lab();
    uint32_t counts[2] = {0};
    enum logger_level level = logger_level();
    logger_set_level(LOGGER_WARNING);
    logger_set_sink(count_line, counts);
    for (int i = 0; i < 2; i++) {
        (void)budget_lab_eval(&clients[0], "for i = 1, 11000 do redis.log(3, 'again') end");
    }
    lab_run_for(&lab, 5000);
    logger_set_sink(NULL, NULL);
    logger_set_level(level);
    CU_ASSERT_EQUAL(counts[0], 2 * 3 * 10000);
    CU_ASSERT_EQUAL(counts[1], 2 * 3);
    close_lab();
}
