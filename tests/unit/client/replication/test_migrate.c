/* test_migrate.c -- MIGRATE in the lab, with another server that the test itself is. */
#include <string.h>

#include "client/executor_internal.h"
#include "lib/unit.h"
#include "replica/replica_internal.h"
#include "sim/lab_client.h"
#include "unit/client/exchanges.h"
#include "unit/client/forward/forward_lab.h"

/* The other server, which serves one request at a time. */
struct remote_call {
    struct buf commands;
    char address[LIMIT_ADDRESS_BYTES];
    uint64_t timeout_ms;
    uint32_t replies_count;
    const char *replies;
    enum remote_call_state state;
    uint32_t open;
};

static struct lab lab;
static struct lab_client client;
static struct lab_client other;
static struct remote_call remote;

static struct remote_call *begin_call(void *context, const struct remote_request *request)
{
    (void)context;
    remote.open++;
    buf_deinit(&remote.commands);
    remote.commands = request->commands;
    remote.replies_count = request->replies_count;
    remote.timeout_ms = request->timeout_ms;
    (void)snprintf(remote.address, sizeof(remote.address), "%s", request->address);
    return &remote;
}

static enum remote_call_state look(void *context, const struct remote_call *call,
                                   struct slice *replies)
{
    (void)context;
    *replies = slice_of_string(call->replies);
    return call->state;
}

static void end_call(void *context, struct remote_call *call)
{
    (void)context;
    call->open--;
}

static void connect_two(struct lab_node *node)
{
    CU_ASSERT_PTR_NOT_NULL_FATAL(node);
    remote = (struct remote_call){.replies = "", .state = REMOTE_CALL_WAITS};
    node->replica->host.remote_call_begin = begin_call;
    node->replica->host.remote_call_look = look;
    node->replica->host.remote_call_end = end_call;
    client = (struct lab_client){0};
    other = (struct lab_client){0};
    lab_client_open(&client, node, NULL);
    lab_client_open(&other, node, NULL);
}

static void open_two(void)
{
    lab_open(&lab, &(struct lab_options){.nodes_count = 1, .seed = 5});
    connect_two(lab_run_to_leader(&lab, 3000));
}

static void close_two(void)
{
    CU_ASSERT_EQUAL(remote.open, 0);
    buf_deinit(&remote.commands);
    lab_client_deinit(&client);
    lab_client_deinit(&other);
    CU_ASSERT_EQUAL(lab.failures, 0);
    lab_close(&lab);
}

static const char *ask(struct lab_client *asking, const char *words)
{
    return lab_client_ask(asking, words, 100);
}

static void answer(enum remote_call_state state, const char *replies)
{
    remote.replies = replies;
    remote.state = state;
}

static bool was_sent(const char *text)
{
    struct slice sent = buf_slice(&remote.commands);
    return memmem(sent.bytes, sent.size, text, strlen(text)) != NULL;
}

UNIT_TEST(client_migrate, sends_a_value_with_its_time_and_deletes_it_when_it_was_taken)
{
    open_two();
    CU_ASSERT_STRING_EQUAL(ask(&client, "SET k v PX 60000"), "+OK\r\n");
    CU_ASSERT_STRING_EQUAL(ask(&client, "MIGRATE ::1 7000 k 9 250 AUTH2 me secret REPLACE"), "");
    CU_ASSERT_STRING_EQUAL(remote.address, "[::1]:7000");
    CU_ASSERT_EQUAL(remote.timeout_ms, 250);
    CU_ASSERT_EQUAL(remote.replies_count, 3);
    CU_ASSERT_TRUE(was_sent("*3\r\n$4\r\nAUTH\r\n$2\r\nme\r\n$6\r\nsecret\r\n"
                            "*2\r\n$6\r\nSELECT\r\n$1\r\n9\r\n"
                            "*5\r\n$7\r\nRESTORE\r\n$1\r\nk\r\n$5\r\n59"));
    CU_ASSERT_TRUE(was_sent("$7\r\nREPLACE\r\n"));
    CU_ASSERT_STRING_EQUAL(ask(&other, "GET k"), "$1\r\nv\r\n"); /* nobody else waits */
    answer(REMOTE_CALL_ANSWERED, "+OK\r\n+OK\r\n+OK\r\n");
    CU_ASSERT_STRING_EQUAL(lab_client_hear(&client, 100), "+OK\r\n");
    CU_ASSERT_STRING_EQUAL(ask(&client, "EXISTS k"), ":0\r\n");
    CU_ASSERT_STRING_EQUAL(ask(&client, "MIGRATE h 1 k 9 250"), "+NOKEY\r\n");
    close_two();
}

UNIT_TEST(client_migrate, deletes_those_that_were_taken_and_tells_the_first_error)
{
    open_two();
    (void)ask(&client, "MSET a 1 b 2 c 3 d 4");
    answer(REMOTE_CALL_ANSWERED, "+OK\r\n+OK\r\n-BUSYKEY b\r\n-BUSYKEY c\r\n+OK\r\n");
    CU_ASSERT_STRING_EQUAL(ask(&client, "MIGRATE h 1 '' 0 9 KEYS a b none c d"),
                           "-ERR Target instance replied with error: BUSYKEY b\r\n");
    CU_ASSERT_STRING_EQUAL(ask(&client, "EXISTS a d"), ":0\r\n");
    CU_ASSERT_STRING_EQUAL(ask(&client, "EXISTS b c"), ":2\r\n");
    /* It broke off behind the first. */
    answer(REMOTE_CALL_NOT_ANSWERED, "+OK\r\n+OK\r\n");
    CU_ASSERT_STRING_EQUAL(ask(&client, "MIGRATE h 1 '' 0 9 KEYS b c"),
                           "-IOERR error or timeout reading from target instance\r\n");
    CU_ASSERT_STRING_EQUAL(ask(&client, "KEYS *"), "*1\r\n$1\r\nc\r\n");
    /* What was restored into another database than was asked for is not taken. */
    answer(REMOTE_CALL_ANSWERED, "-ERR DB index is out of range\r\n+OK\r\n");
    CU_ASSERT_STRING_EQUAL(
        ask(&client, "MIGRATE h 1 c 99 9"),
        "-ERR Target instance replied with error: ERR DB index is out of range\r\n");
    answer(REMOTE_CALL_ANSWERED, "+OK\r\n+OK\r\n");
    CU_ASSERT_STRING_EQUAL(ask(&client, "MIGRATE h 1 c 0 9 COPY"), "+OK\r\n");
    CU_ASSERT_STRING_EQUAL(ask(&client, "EXISTS c"), ":1\r\n");
    close_two();
}

#define CHANGED                                                                                    \
    "-ERR a key was changed while it was being migrated. It is still here, and the target has "    \
    "the old value. Run MIGRATE again with REPLACE\r\n"

UNIT_TEST(client_migrate, a_write_that_comes_between_is_not_lost)
{
    open_two();
    (void)ask(&client, "SET k old");
    CU_ASSERT_STRING_EQUAL(ask(&client, "MIGRATE h 1 k 0 9"), "");
    CU_ASSERT_STRING_EQUAL(ask(&other, "SET k new"), "+OK\r\n");
    answer(REMOTE_CALL_ANSWERED, "+OK\r\n+OK\r\n");
    CU_ASSERT_STRING_EQUAL(lab_client_hear(&client, 100), CHANGED);
    CU_ASSERT_STRING_EQUAL(ask(&other, "GET k"), "$3\r\nnew\r\n");
    /* One that is on its way into the log when the key is to be deleted. */
    answer(REMOTE_CALL_WAITS, "");
    CU_ASSERT_STRING_EQUAL(ask(&client, "MIGRATE h 1 k 0 9"), "");
    lab_disk_stall(&other.node->disk, lab.now_ms, 50);
    CU_ASSERT_STRING_EQUAL(lab_client_ask(&other, "SET k newer", 10), "");
    answer(REMOTE_CALL_ANSWERED, "+OK\r\n+OK\r\n");
    CU_ASSERT_STRING_EQUAL(lab_client_hear(&client, 100), CHANGED);
    CU_ASSERT_STRING_EQUAL(ask(&other, "GET k"), "+OK\r\n$5\r\nnewer\r\n");
    close_two();
}

UNIT_TEST(client_migrate, is_given_up_with_its_client)
{
    open_two();
    (void)ask(&client, "SET k v");
    CU_ASSERT_STRING_EQUAL(ask(&client, "MIGRATE h 1 k 0 9"), "");
    CU_ASSERT_EQUAL(remote.open, 1);
    lab_client_close(&client);
    CU_ASSERT_EQUAL(remote.open, 0);
    CU_ASSERT_STRING_EQUAL(ask(&other, "GET k"), "$1\r\nv\r\n");
    close_two();
}

UNIT_TEST(client_migrate, refuses_in_the_words_of_redis)
{
    open_two();
    CU_ASSERT_STRING_EQUAL(ask(&client, "MIGRATE h 1 k 0 x"),
                           "-ERR value is not an integer or out of range\r\n");
    CU_ASSERT_STRING_EQUAL(ask(&client, "MIGRATE h 1 k 0 9 AUTH2 me"), "-ERR syntax error\r\n");
    CU_ASSERT_STRING_EQUAL(ask(&client, "MIGRATE h 1 k 0 9 KEYS a"),
                           "-ERR When using MIGRATE KEYS option, the key argument must be set to "
                           "the empty string\r\n");
    (void)ask(&client, "MULTI");
    CU_ASSERT_STRING_EQUAL(ask(&client, "MIGRATE h 1 k 0 9"),
                           "-ERR Command not allowed inside a transaction\r\n");
    close_two();
}

UNIT_TEST(client_migrate, the_database_must_be_a_number_and_timeout_0_means_a_second)
{
    open_two();
    (void)lab_client_ask(&client, "SET a 1", 50);
    CU_ASSERT(unit_begins(lab_client_ask(&client, "MIGRATE h 1 a x 0", 50), "-ERR value is not"));
    (void)lab_client_ask(&client, "MIGRATE h 1 a 0 0", 50);
    CU_ASSERT_EQUAL(remote.timeout_ms, 1000);
    lab_client_close(&client);
    close_two();
}

UNIT_TEST(client_migrate, an_address_that_does_not_fit_is_left_out_and_not_cut)
{
    enum { HOST_BYTES_MAX = LIMIT_ADDRESS_BYTES - sizeof("[]:1") };
    for (size_t bytes = HOST_BYTES_MAX; bytes <= HOST_BYTES_MAX + 1; bytes++) {
        open_two();
        (void)lab_client_ask(&client, "SET a 1", 50);
        (void)lab_client_ask(&client, exchanges_padded("MIGRATE ", 'h', bytes, " 1 a 0 0"), 50);
        CU_ASSERT_EQUAL(strlen(remote.address), bytes == HOST_BYTES_MAX ? bytes + 2 : 1);
        lab_client_close(&client);
        close_two();
    }
}

UNIT_TEST(client_migrate, a_key_stays_if_the_target_refuses_the_password_and_accepts_the_rest)
{
    open_two();
    (void)lab_client_ask(&client, "SET a 1", 50);
    remote.replies = "-ERR no\r\n+OK\r\n+OK\r\n";
    remote.state = REMOTE_CALL_ANSWERED;
    CU_ASSERT(unit_begins(lab_client_ask(&client, "MIGRATE h 1 a 0 0 AUTH p", 50), "-ERR Target"));
    CU_ASSERT_STRING_EQUAL(lab_client_ask(&client, "EXISTS a", 50), ":1\r\n");
    close_two();
}

UNIT_TEST(client_migrate, nothing_is_deleted_while_a_script_runs)
{
    open_two();
    (void)lab_client_ask(&client, "SET a 1", 50);
    (void)lab_client_ask(&client, "MIGRATE h 1 a 0 0", 50);
    (void)lab_client_ask(&other, "EVAL_RO while(1)do\tend 0", 10);
    remote.replies = "+OK\r\n+OK\r\n";
    remote.state = REMOTE_CALL_ANSWERED;
    CU_ASSERT_STRING_EQUAL(lab_client_hear(&client, 30), "");
    CU_ASSERT_EQUAL(remote.open, 1);
    lab_client_close(&client);
    close_two();
}

UNIT_TEST(client_migrate, only_a_given_password_and_user_are_sent)
{
    static const char *const cases[][2] = {
        {"MIGRATE h 1 a 0 0", "*2\r\n$6\r\nSELECT\r\n"},
        {"MIGRATE h 1 a 0 0 AUTH p", "*2\r\n$4\r\nAUTH\r\n$1\r\np\r\n*2\r\n"},
    };
    for (size_t i = 0; i < 2; i++) {
        open_two();
        (void)lab_client_ask(&client, "MSET a 1 0 1", 50);
        (void)lab_client_ask(&client, cases[i][0], 50);
        CU_ASSERT(unit_begins(unit_text_take(&remote.commands), cases[i][1]));
        CU_ASSERT_EQUAL(remote.replies_count, 2 + i);
        lab_client_close(&client);
        close_two();
    }
}

UNIT_TEST(client_migrate, a_key_that_is_deleted_meanwhile_counts_as_changed)
{
    open_two();
    (void)lab_client_ask(&client, "SET a 1", 50);
    (void)lab_client_ask(&client, "MIGRATE h 1 a 0 0", 50);
    (void)lab_client_ask(&other, "DEL a", 50);
    remote.replies = "+OK\r\n+OK\r\n";
    remote.state = REMOTE_CALL_ANSWERED;
    CU_ASSERT(unit_begins(lab_client_hear(&client, 50), "-ERR a key was changed"));
    close_two();
}

UNIT_TEST(client_migrate, keeps_the_keys_of_other_shards_if_one_changes)
{
    forward_lab_open(1);
    connect_two(shard_lab_leader(0));
    forward_lab_expect(&client, "MSET a 1 c 2;WATCH b", "+OK +OK");
    lab_client_say(&client, "MIGRATE h 1 '' 0 250 KEYS a b c");
    shard_lab_run(200);
    CU_ASSERT_EQUAL(remote.replies_count, 3);
    forward_lab_expect(&other, "SET c 3", "+OK");
    answer(REMOTE_CALL_ANSWERED, "+OK\r\n+OK\r\n+OK\r\n");
    shard_lab_run(200);
    CU_ASSERT_PTR_NOT_NULL(strstr(lab_client_hear(&client, 0), "-ERR a key was changed"));
    forward_lab_expect(&client, "MULTI;MGET a c;EXEC", "+OK +QUEUED *1 *2 $1 1 $1 3");
    buf_deinit(&remote.commands);
    lab_client_deinit(&client);
    lab_client_deinit(&other);
    forward_lab_close();
}
