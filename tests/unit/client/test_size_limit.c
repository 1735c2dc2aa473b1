/* test_size_limit.c -- proto-max-bulk-len: what a write would make is judged before it is sent. */
#include "base/mem.h"
#include "client/request/size_limit.h"
#include "command/command.h"
#include "lib/unit.h"
#include "unit/replica/three_nodes.h"

enum { LIMIT_BYTES = 1000 };

#define TOO_LONG "-ERR string exceeds maximum allowed size (proto-max-bulk-len)\r\n"
#define TOO_FAR "-ERR bit offset is not an integer or out of range\r\n"

/* Opens three nodes, of which one has a low limit; returns its client. */
static struct lab_client *open_limited(uint64_t seed)
{
    (void)open_three(seed);
    struct lab_node *node = lab_follower(&lab);
    SET_OPTION(node->replica, bulk_bytes_max, LIMIT_BYTES);
    return &clients[node->number];
}

UNIT_TEST(client_size_limit, no_write_makes_a_longer_string)
{
    struct lab_client *client = open_limited(1);
    expect(client, "SETBIT k 7999 1", ":0\r\n");
    expect(client, "SETBIT k 8000 1", TOO_FAR);
    expect(client, "SETBIT k 4294967295 1", TOO_FAR);
    expect(client, "BITFIELD k SET u8 7992 1", "*1\r\n:1\r\n");
    expect(client, "BITFIELD k SET u8 7993 1", TOO_FAR);
    expect(client, "BITFIELD k GET u8 7992 INCRBY u8 #1000 1", TOO_FAR);
    expect(client, "SETRANGE k 999 x", ":1000\r\n");
    expect(client, "SETRANGE k 1000 x", TOO_LONG);
    expect(client, "SETRANGE k 1000 ''", ":1000\r\n");
    expect(client, "SETRANGE k 536870911 x", TOO_LONG);
    expect(client, "APPEND k x", TOO_LONG);
    expect(client, "STRLEN k", ":1000\r\n");
    close_three();
}

/* RESP's parser refuses a longer argument itself; an HTTP request comes without one. */
UNIT_TEST(client_size_limit, nor_is_one_taken)
{
    struct lab_client *client = open_limited(6);
    char set[LIMIT_BYTES + 16];
    (void)snprintf(set, sizeof(set), "SET k %0*d", LIMIT_BYTES + 1, 0);
    expect(client, set, TOO_LONG);
    (void)snprintf(set, sizeof(set), "SET k %0*d", LIMIT_BYTES, 0);
    expect(client, set, "+OK\r\n");
    close_three();
}

/* What is refused for another reason, or by its kind, gets that answer. */
UNIT_TEST(client_size_limit, other_errors_come_from_the_command)
{
    struct lab_client *client = open_limited(2);
    expect(client, "SETBIT k x 1", TOO_FAR);
    expect(client, "SETRANGE k -1 x", "-ERR offset is out of range\r\n");
    expect(client, "RPUSH l x", ":1\r\n");
    CU_ASSERT_TRUE(unit_begins(ask(client, "APPEND l x"), "-WRONGTYPE "));
    close_three();
}

UNIT_TEST(client_size_limit, what_others_wrote_can_be_read)
{
    struct lab_client *client = open_limited(3);
    struct lab_client *other = &clients[lab_leader(&lab)->number];
    expect(other, "SETBIT k 80000 1", ":0\r\n");
    lab_run_for(&lab, 100);
    expect(client, "GETBIT k 80000", ":1\r\n");
    expect(client, "BITFIELD k GET u1 80000", "*1\r\n:1\r\n");
    expect(client, "STRLEN k", ":10001\r\n");
    expect(client, "COPY k copy", ":1\r\n");
    close_three();
}

UNIT_TEST(client_size_limit, a_transaction_is_refused_as_it_gathers)
{
    struct lab_client *client = open_limited(4);
    expect(client, "MULTI", "+OK\r\n");
    expect(client, "SETRANGE k 2000 x", TOO_LONG);
    CU_ASSERT_TRUE(unit_begins(ask(client, "EXEC"), "-EXECABORT "));
    expect(client, "EXISTS k", ":0\r\n");
    close_three();
}

/* As in Redis; with a lower limit only this node knows it, so it has to be asked before. */
UNIT_TEST(client_size_limit, beyond_the_highest_limit_one_command_of_a_transaction_fails)
{
    struct lab_client *client = &clients[open_three(9)->number];
    expect(client, "MULTI", "+OK\r\n");
    expect(client, "SETRANGE k 536870912 x", "+QUEUED\r\n");
    expect(client, "SET other 1", "+QUEUED\r\n");
    expect(client, "EXEC", "*2\r\n" TOO_LONG "+OK\r\n");
    close_three();
}

/* What the key holds when the command is proposed may not be what it holds when it is applied. */
UNIT_TEST(client_size_limit, beyond_the_highest_limit_the_type_of_the_key_comes_first)
{
    struct lab_client *client = &clients[open_three(10)->number];
    lab_client_say(client, "RPUSH l x");
    lab_client_say(client, "SETRANGE l 536870912 x");
    CU_ASSERT_TRUE(unit_begins(lab_client_hear(client, 300), ":1\r\n-WRONGTYPE "));
    expect(client, "SETRANGE k 536870912 x", TOO_LONG);
    close_three();
}

/* Nothing of the string is there yet when the second one is judged. */
UNIT_TEST(client_size_limit, appends_in_a_row_count_together)
{
    struct lab_client *client = open_limited(5);
    char append[700];
    (void)snprintf(append, sizeof(append), "APPEND k %0600d", 0);
    lab_client_say(client, append);
    lab_client_say(client, append);
    CU_ASSERT_STRING_EQUAL(lab_client_hear(client, 300), ":600\r\n" TOO_LONG);
    close_three();
}

/* Else it ends in UNKNOWN, as do small writes behind it. */
UNIT_TEST(client_size_limit, what_would_take_longer_than_a_request_may_is_not_begun)
{
    enum { TIMEOUT_MS = 40, BYTES = 700 * 1024 };
    (void)open_three(7);
    struct lab_node *node = lab_follower(&lab);
    struct lab_client *client = &clients[node->number];
    SET_OPTION(node->replica, request_timeout_ms, TIMEOUT_MS);
    char *set = mem_alloc_zeroed(BYTES + 16, 1);
    (void)snprintf(set, BYTES + 16, "SET k %0*d", BYTES, 0);
    CU_ASSERT_TRUE(unit_begins(ask(client, set), "-ERR this write is so large that it may not "));
    expect(client, "MULTI", "+OK\r\n");
    set[BYTES / 2] = '\0';
    expect(client, set, "+QUEUED\r\n");
    expect(client, set, "+QUEUED\r\n");
    CU_ASSERT_TRUE(
        unit_begins(ask(client, "EXEC"), "-ERR this write is so large that it may not "));
    SET_OPTION(node->replica, request_timeout_ms, 5000);
    expect(client, "EXEC", "-ERR EXEC without MULTI\r\n");
    expect(client, "EXISTS k", ":0\r\n");
    expect(client, set, "+OK\r\n");
    mem_free(set);
    close_three();
}

/* The other nodes would no longer wait for the leader. The value is only measured, never read. */
UNIT_TEST(client_size_limit, several_nodes_have_a_limit_of_their_own)
{
    enum { FITS = 156 * 1024 * 1024, IS_TOO_LARGE = FITS + 1024 * 1024 };
    (void)open_three(8);
    struct lab_node *node = lab_follower(&lab);
    const struct session *session = clients[node->number].session;
    const struct command *command = command_by_id(COMMAND_SET);
    struct slice arguments[] = {slice_of_string("SET"), slice_of_string("k"),
                                slice_of((const uint8_t *)"", FITS)};
    SET_OPTION(node->replica, request_timeout_ms, 3600000);
    CU_ASSERT_PTR_NULL(size_limit_find_refusal(session, command, arguments, 3));
    arguments[2].size = IS_TOO_LARGE;
    const char *refusal = size_limit_find_refusal(session, command, arguments, 3);
    CU_ASSERT_PTR_NOT_NULL_FATAL(refusal);
    CU_ASSERT_TRUE(unit_begins(refusal, "ERR this write is larger than 156 MB"));
    close_three();
}
