/* test_resp_replies.c -- replies are made as a client takes them, whatever it asks for at once. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "client/executor.h"
#include "lib/unit.h"
#include "unit/net/resp/test_resp_lab.h"

enum {
    MEGABYTE = 1024 * 1024,
    LARGE_BYTES = 10 * MEGABYTE,
    /* What is held back, one reply more, and buffers that have doubled. */
    CLIENT_BYTES_MAX = 4 * LARGE_BYTES,
};

/* SET key to size bytes. */
static void set_large(struct resp_lab *lab, int client, const char *key, size_t size)
{
    struct buf command = {0};
    buf_append_format(&command, "*3\r\n$3\r\nSET\r\n$%zu\r\n%s\r\n$%zu\r\n", strlen(key), key,
                      size);
    memset(buf_reserve(&command, size), 'v', size);
    buf_commit(&command, size);
    buf_append(&command, "\r\n", 2);
    resp_lab_say_bytes(lab, client, buf_slice(&command));
    resp_lab_check_hears(lab, client, "+OK\r\n");
    buf_deinit(&command);
}

/* Hears so many large values. */
static void check_hears_large(struct resp_lab *lab, int client, uint32_t count, size_t size)
{
    for (uint32_t i = 0; i < count; i++) {
        char header[32];
        struct buf heard = {0};
        (void)snprintf(header, sizeof(header), "$%zu\r\n", size);
        resp_lab_check_hears(lab, client, header);
        CU_ASSERT_FALSE(resp_lab_hear_bytes(lab, client, size + 2, &heard));
        CU_ASSERT_EQUAL_FATAL(buf_size(&heard), size + 2);
        CU_ASSERT_TRUE(buf_slice(&heard).bytes[size - 1] == 'v');
        buf_deinit(&heard);
    }
}

static void rest(struct resp_lab *lab)
{
    for (int i = 0; i < RESP_LAB_TURNS_QUIET; i++) {
        resp_lab_run_turn(lab);
    }
}

static uint32_t count_clients(const struct resp_lab *lab)
{
    return executor_clients_count(executor_of(lab->replica));
}

/* What the client that takes most takes, as another one is told. */
static uint64_t client_bytes(struct resp_lab *lab)
{
    struct buf heard = {0};
    uint64_t most = 0;
    int client = resp_lab_connect(lab);
    resp_lab_say(lab, client, "CLIENT LIST\r\nQUIT\r\n");
    CU_ASSERT_TRUE(resp_lab_hear_bytes(lab, client, SIZE_MAX, &heard));
    buf_append_byte(&heard, 0);
    const char *at = (const char *)buf_slice(&heard).bytes;
    while ((at = strstr(at, "tot-mem=")) != NULL) {
        at += strlen("tot-mem=");
        uint64_t bytes = strtoull(at, NULL, 10);
        most = bytes > most ? bytes : most;
    }
    CU_ASSERT_TRUE(most > 0);
    buf_deinit(&heard);
    (void)close(client);
    return most;
}

/* All of them wait until the replies before them are made. */
static const char *const waiting[][2] = {
    {"PING\r\n", "+PONG\r\n"},
    {"SELECT 1\r\n", "+OK\r\n"},
    {"MULTI\r\nEXEC\r\n", "+OK\r\n*0\r\n"},
    {"WATCH k\r\nECHO x\r\n", "+OK\r\n$1\r\nx\r\n"},
    {"CLIENT GETNAME\r\n", "$-1\r\n"},
};

UNIT_TEST(resp_replies, large_ones_are_followed_by_those_of_commands_that_wait_for_them)
{
    for (size_t i = 0; i < sizeof(waiting) / sizeof(waiting[0]); i++) {
        struct resp_lab lab;
        char commands[128];
        resp_lab_begin(&lab, &resp_lab_plain, NULL);
        int client = resp_lab_connect(&lab);
        set_large(&lab, client, "large", LARGE_BYTES);
        (void)snprintf(commands, sizeof(commands), "GET large\r\n%s", waiting[i][0]);
        resp_lab_say(&lab, client, commands);
        check_hears_large(&lab, client, 1, LARGE_BYTES);
        resp_lab_check_hears(&lab, client, waiting[i][1]);
        (void)close(client);
        resp_lab_end(&lab);
    }
}

UNIT_TEST(resp_replies, a_client_that_leaves_before_it_has_read_them_is_forgotten)
{
    static const char *const commands[] = {"GET large\r\nPING\r\n", "GET large\r\nGET large\r\n",
                                           "WAIT 1 0\r\n",
                                           "CLIENT PAUSE 100000 ALL\r\nGET large\r\n"};
    for (size_t i = 0; i < sizeof(commands) / sizeof(commands[0]); i++) {
        struct resp_lab lab;
        resp_lab_begin(&lab, &resp_lab_plain, NULL);
        int client = resp_lab_connect(&lab);
        set_large(&lab, client, "large", LARGE_BYTES);
        resp_lab_say(&lab, client, commands[i]);
        rest(&lab);
        (void)close(client);
        rest(&lab);
        resp_server_tick(lab.server);
        loop_wake(&lab.loop);
        lab.loop.now_ms += 31 * 1000; /* one that waits for a reply may have closed one way only */
        resp_server_tick(lab.server);
        CU_ASSERT_EQUAL(count_clients(&lab), 0);
        resp_lab_end(&lab);
    }
}

/* Says it all at once, rests, and checks what it costs; then hears the replies. */
static void check_bounded(const struct resp_server_options *options, const char *command,
                          uint32_t times, const char *last, const char *last_reply)
{
    struct resp_lab lab;
    struct buf commands = {0};
    resp_lab_begin(&lab, options, NULL);
    int client = resp_lab_connect(&lab);
    set_large(&lab, client, "large", LARGE_BYTES);
    for (uint32_t i = 0; i < times; i++) {
        buf_append_slice(&commands, slice_of_string(command));
    }
    buf_append_slice(&commands, slice_of_string(last));
    resp_lab_say_bytes(&lab, client, buf_slice(&commands));
    rest(&lab);
    uint64_t bytes = client_bytes(&lab);
    CU_ASSERT_TRUE(bytes < CLIENT_BYTES_MAX);
    check_hears_large(&lab, client, times, LARGE_BYTES);
    resp_lab_check_hears(&lab, client, last_reply);
    buf_deinit(&commands);
    (void)close(client);
    resp_lab_end(&lab);
}

UNIT_TEST(resp_replies, cost_a_bounded_sum_however_many_are_asked_for)
{
    struct resp_server_options options = resp_lab_plain;
    check_bounded(&options, "GET large\r\n", 30, "PING\r\n", "+PONG\r\n");
    options.output_bytes_hard = 20 * MEGABYTE;
    check_bounded(&options, "GET large\r\n", 30, "GET none\r\n", "$-1\r\n");
}

UNIT_TEST(resp_replies, cost_no_more_when_a_write_comes_behind_them)
{
    check_bounded(&resp_lab_plain, "GET large\r\n", 30, "INCR n\r\nGET n\r\n", ":1\r\n$1\r\n1\r\n");
    check_bounded(&resp_lab_plain, "MGET large none\r\n", 0, "DEL large\r\nGET large\r\n",
                  ":1\r\n$-1\r\n");
}

UNIT_TEST(resp_replies, of_whole_lists_cost_no_more_when_a_write_comes_behind_them)
{
    struct resp_lab lab;
    struct buf commands = {0};
    resp_lab_begin(&lab, &resp_lab_plain, NULL);
    int client = resp_lab_connect(&lab);
    buf_append_format(&commands, "*3\r\n$5\r\nRPUSH\r\n$1\r\nl\r\n$%d\r\n", LARGE_BYTES);
    memset(buf_reserve(&commands, LARGE_BYTES), 'v', LARGE_BYTES);
    buf_commit(&commands, LARGE_BYTES);
    buf_append_format(&commands, "\r\n");
    resp_lab_say_bytes(&lab, client, buf_slice(&commands));
    resp_lab_check_hears(&lab, client, ":1\r\n");
    buf_clear(&commands);
    for (uint32_t i = 0; i < 20; i++) {
        buf_append_format(&commands, "LRANGE l 0 -1\r\n");
    }
    buf_append_format(&commands, "INCR n\r\n");
    resp_lab_say_bytes(&lab, client, buf_slice(&commands));
    rest(&lab);
    CU_ASSERT_TRUE(client_bytes(&lab) < CLIENT_BYTES_MAX);
    for (uint32_t i = 0; i < 20; i++) {
        resp_lab_check_hears(&lab, client, "*1\r\n");
        check_hears_large(&lab, client, 1, LARGE_BYTES);
    }
    resp_lab_check_hears(&lab, client, ":1\r\n");
    buf_deinit(&commands);
    (void)close(client);
    resp_lab_end(&lab);
}

/* A read that waited for room sees at least what it would have seen, and the writes in order. */
UNIT_TEST(resp_replies, cost_no_more_when_they_come_behind_a_write)
{
    struct resp_lab lab;
    resp_lab_begin(&lab, &resp_lab_plain, NULL);
    int client = resp_lab_connect(&lab);
    set_large(&lab, client, "large", LARGE_BYTES);
    struct buf commands = {0};
    for (uint32_t i = 0; i < 10; i++) {
        buf_append_format(&commands, "INCR n\r\nGET n\r\nGET large\r\nGET large\r\nGET n\r\n");
    }
    resp_lab_say_bytes(&lab, client, buf_slice(&commands));
    rest(&lab);
    CU_ASSERT_TRUE(client_bytes(&lab) < CLIENT_BYTES_MAX);
    for (uint32_t i = 1; i <= 10; i++) {
        char number[64];
        int digits = i < 10 ? 1 : 2;
        (void)snprintf(number, sizeof(number), ":%u\r\n$%d\r\n%u\r\n", i, digits, i);
        resp_lab_check_hears(&lab, client, number);
        check_hears_large(&lab, client, 2, LARGE_BYTES);
        resp_lab_check_hears(&lab, client, strchr(number, '$'));
    }
    buf_deinit(&commands);
    (void)close(client);
    resp_lab_end(&lab);
}

UNIT_TEST(resp_replies, of_writes_cost_no_more)
{
    enum { KEYS = 8 };
    struct resp_lab lab;
    resp_lab_begin(&lab, &resp_lab_plain, NULL);
    int client = resp_lab_connect(&lab);
    struct buf commands = {0};
    for (int i = 0; i < KEYS; i++) {
        char key[24];
        (void)snprintf(key, sizeof(key), "large%d", i);
        set_large(&lab, client, key, LARGE_BYTES);
        buf_append_format(&commands, i % 2 == 0 ? "GETDEL %s\r\n" : "SET %s x GET\r\n", key);
    }
    resp_lab_say_bytes(&lab, client, buf_slice(&commands));
    rest(&lab);
    CU_ASSERT_TRUE(client_bytes(&lab) < CLIENT_BYTES_MAX);
    check_hears_large(&lab, client, KEYS, LARGE_BYTES);
    buf_deinit(&commands);
    (void)close(client);
    resp_lab_end(&lab);
}

/* One reply that is more than the client may leave unread is not made to its end. */
UNIT_TEST(resp_replies, that_are_over_the_hard_limit_by_themselves_close_the_client)
{
    static const char *const commands[] = {
        "MGET large large large large large large large large large large\r\n",
        "MULTI\r\nGET large\r\nGET large\r\nGET large\r\nGET large\r\nINCR n\r\nEXEC\r\n",
    };
    for (size_t i = 0; i < sizeof(commands) / sizeof(commands[0]); i++) {
        struct resp_lab lab;
        struct resp_server_options options = resp_lab_plain;
        options.output_bytes_hard = 20 * MEGABYTE;
        resp_lab_begin(&lab, &options, NULL);
        int client = resp_lab_connect(&lab);
        set_large(&lab, client, "large", LARGE_BYTES);
        resp_lab_say(&lab, client, commands[i]);
        rest(&lab);
        CU_ASSERT_EQUAL(count_clients(&lab), 0);
        /* What was queued is heard, and nothing of a reply that has no end. */
        resp_lab_check_hears_last(&lab, client,
                                  i == 0 ? ""
                                         : "+OK\r\n+QUEUED\r\n+QUEUED\r\n+QUEUED\r\n+QUEUED\r\n"
                                           "+QUEUED\r\n");
        client = resp_lab_connect(&lab);
        resp_lab_say(&lab, client, "GET n\r\n");
        resp_lab_check_hears(&lab, client, i == 0 ? "$-1\r\n" : "$1\r\n1\r\n");
        (void)close(client);
        resp_lab_end(&lab);
    }
}
