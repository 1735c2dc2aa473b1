/* test_tracking.c -- CLIENT TRACKING: who hears of which change, by whatever way and node it came,
 * and in which order.
 *
 * Replies and messages were recorded from redis-server 7.0.15, but for SWAPDB, of which it tells
 * nobody.
 */
#include <stdio.h>
#include <string.h>

#include "client/executor_internal.h"
#include "client/pubsub/tracking.h"
#include "lib/set_option.h"
#include "unit/client/four_clients.h"
#include "unit/replica/snapshot_lab.h"

/* All speak RESP3. */
static void open_four(uint64_t seed)
{
    (void)four_open(seed);
    for (uint32_t i = 0; i < FOUR; i++) {
        lab_client_say(&four.clients[i], "HELLO 3");
        (void)lab_client_hear(&four.clients[i], 0);
    }
}

static const struct tracking *tracking_of(uint32_t node)
{
    return executor_of(four.lab.nodes[node].replica)->tracking;
}

#define INVALID(count, keys) ">2\r\n$10\r\ninvalidate\r\n*" count "\r\n" keys
#define KEY(name) "$1\r\n" name "\r\n"
#define ALL_INVALID ">2\r\n$10\r\ninvalidate\r\n_\r\n"

UNIT_TEST(client_tracking, clients_of_all_nodes_hear_of_a_change_once)
{
    open_four(1);
    for (uint32_t i = 0; i < FOUR; i++) {
        EXPECT(i, "CLIENT TRACKING ON", "+OK\r\n");
        EXPECT(i, "MGET a b", "*2\r\n_\r\n_\r\n");
    }
    CU_ASSERT_EQUAL(tracking_of(0)->remembered.names.count, 2);
    CU_ASSERT_EQUAL(tracking_of(0)->remembered.clients_count, 4);
    EXPECT(1, "SET a 1", "+OK\r\n" INVALID("1", KEY("a")));
    EXPECT(1, "SET a 2", "+OK\r\n");
    EXPECT_HEARD(0, INVALID("1", KEY("a")));
    EXPECT_HEARD(2, INVALID("1", KEY("a")));
    EXPECT_HEARD(3, INVALID("1", KEY("a")));
    EXPECT(0, "GET a", "$1\r\n2\r\n");
    EXPECT(1, "DEL a", ":1\r\n");
    EXPECT_HEARD(0, INVALID("1", KEY("a")));
    EXPECT_HEARD(2, "");
    four_close();
}

/* Whoever asks, and however the answers and changes fall together: what a client saw last is the
 * newest, or it was told since. */
UNIT_TEST(client_tracking, no_change_is_missed_between_two_reads)
{
    open_four(2);
    EXPECT(0, "CLIENT TRACKING ON", "+OK\r\n");
    char last[64] = "";
    bool is_cached = false;
    for (uint32_t i = 0; i < 200; i++) {
        if (!is_cached) {
            lab_client_say(&four.clients[0], "GET n");
        }
        lab_client_say(&four.clients[1 + i % 3], "INCR n");
        const char *heard = lab_client_hear(&four.clients[0], i % 7);
        while (*heard != '\0') {
            is_cached = *heard != '>';
            const char *end = is_cached ? strstr(heard, "\r\n") + 2 : strstr(heard, "n\r\n") + 3;
            if (is_cached && *heard == '$') {
                end = strstr(end, "\r\n") + 2;
                (void)snprintf(last, sizeof(last), "%.*s", (int)(end - heard), heard);
            }
            heard = end;
        }
    }
    lab_run_for(&four.lab, 200);
    const char *rest = lab_client_hear(&four.clients[0], 0);
    if (is_cached && *rest == '\0') {
        EXPECT(0, "GET n", last);
    }
    CU_ASSERT_TRUE(strlen(last) > 0);
    four_close();
}

UNIT_TEST(client_tracking, every_way_of_changing_a_key_counts)
{
    static const struct {
        const char *prepare;
        const char *change;
    } table[] = {
        {"SET k 1", "APPEND k 2"},
        {"SET k 1", "EXPIRE k 100"},
        {"SET k 1 PX 130", "PING"},
        {"SET k 1 EX 100", "PERSIST k"},
        {"SET k 1", "MOVE k 5"},
        {"DEL k", "COPY other k"},
        {"SET k 1", "RENAME k another"},
        {"SET k 1", "RENAME other k"},
        {"DEL k", "EVAL return(redis.call('set','k',1)) 0"},
        {"DEL k", "RPUSH k 1"},
        {"RPUSH k 1 2", "LPOP k"},
        {"RPUSH k 1", "LPOP k"},
        {"DEL k", "BITOP NOT k other"},
        {"DEL k", "XGROUP CREATE k g 0 MKSTREAM"},
        {"SET k 1", "SETRANGE k 1 x"},
    };
    open_four(3);
    EXPECT(0, "CLIENT TRACKING ON", "+OK\r\n");
    for (size_t i = 0; i < sizeof(table) / sizeof(table[0]); i++) {
        (void)four_ask(1, "DEL k");
        (void)four_ask(1, "SET other 1");
        (void)four_ask(1, table[i].prepare);
        (void)lab_client_hear(&four.clients[0], 0);
        lab_client_say(&four.clients[0], "TYPE k");
        (void)lab_client_hear(&four.clients[0], 5);
        CU_ASSERT_NOT_EQUAL(four_ask(1, table[i].change)[0], '-');
        EXPECT_HEARD(0, INVALID("1", KEY("k")));
    }
    four_close();
}

UNIT_TEST(client_tracking, a_whole_database_is_told_as_null)
{
    static const char *const changes[] = {"FLUSHDB", "FLUSHALL ASYNC", "SWAPDB 3 4"};
    open_four(4);
    EXPECT(0, "CLIENT TRACKING ON", "+OK\r\n");
    EXPECT(3, "CLIENT TRACKING ON BCAST", "+OK\r\n");
    for (size_t i = 0; i < sizeof(changes) / sizeof(changes[0]); i++) {
        EXPECT(0, "GET k", "_\r\n");
        EXPECT(1, changes[i], "+OK\r\n");
        EXPECT_HEARD(0, ALL_INVALID);
        EXPECT_HEARD(3, ALL_INVALID);
        CU_ASSERT_EQUAL(tracking_of(0)->remembered.names.count, 0);
    }
    four_close();
}

UNIT_TEST(client_tracking, a_snapshot_in_the_place_of_the_state_is_told_as_null)
{
    struct lab_client writer = {0};
    struct lab_client reader = {0};
    struct lab_node *leader = snapshot_lab_open_with(&four.lab, &writer, 3, 5);
    struct lab_node *follower = &four.lab.nodes[leader == &four.lab.nodes[0] ? 1 : 0];
    lab_client_open(&reader, follower, NULL);
    lab_client_say(&reader, "HELLO 3");
    lab_client_say(&reader, "CLIENT TRACKING ON");
    lab_client_say(&reader, "GET k");
    (void)lab_client_hear(&reader, 100);
    CU_ASSERT_STRING_EQUAL(snapshot_lab_ask(follower, "DEBUG RELOAD", 500), "+OK\r\n");
    CU_ASSERT_STRING_EQUAL(lab_client_hear(&reader, 0), ALL_INVALID);
    lab_client_deinit(&reader);
    snapshot_lab_close_with(&four.lab, &writer);
}

UNIT_TEST(client_tracking, own_changes_are_told_behind_the_reply)
{
    open_four(6);
    EXPECT(0, "CLIENT TRACKING ON", "+OK\r\n");
    EXPECT(0, "GET a", "_\r\n");
    lab_client_say(&four.clients[0], "MULTI");
    lab_client_say(&four.clients[0], "INCR a");
    lab_client_say(&four.clients[0], "GET b");
    lab_client_say(&four.clients[0], "INCR b");
    EXPECT(0, "EXEC",
           "+OK\r\n+QUEUED\r\n+QUEUED\r\n+QUEUED\r\n*3\r\n:1\r\n_\r\n:1\r\n" INVALID("1", KEY("a"))
               INVALID("1", KEY("b")));
    EXPECT(0, "CLIENT TRACKING ON NOLOOP", "+OK\r\n");
    EXPECT(0, "GET a", "$1\r\n1\r\n");
    EXPECT(0, "INCR a", ":2\r\n");
    EXPECT(3, "INCR a", ":3\r\n");
    EXPECT_HEARD(0, ""); /* its own change was the last that concerned it */
    four_close();
}

/* Redis 7.0 tracks the keys that a script declares, and Redis 7.2 the keys that it reads. */
UNIT_TEST(client_tracking, scripts_are_tracked_by_what_they_declare_and_read)
{
    open_four(7);
    EXPECT(0, "CLIENT TRACKING ON", "+OK\r\n");
    EXPECT(0, "EVAL return(redis.call('set','x',1)) 2 a b", "+OK\r\n");
    EXPECT(0, "EVAL_RO return(redis.call('ping')) 2 a b", "+PONG\r\n");
    CU_ASSERT_EQUAL(tracking_of(0)->remembered.names.count, 0);
    EXPECT(0, "EVAL_RO return(redis.call('get','x')) 2 a b", "$1\r\n1\r\n");
    CU_ASSERT_EQUAL(tracking_of(0)->remembered.names.count, 3);
    EXPECT(1, "MSET a 1 b 1 x 1", "+OK\r\n");
    EXPECT_HEARD(0, INVALID("1", KEY("a")) INVALID("1", KEY("b")) INVALID("1", KEY("x")));
    EXPECT(0,
           "EVAL redis.call('get','a');redis.call('set','a',2);return(redis.call('get','a')) 1 a",
           "$1\r\n2\r\n" INVALID("1", KEY("a")));
    EXPECT(1, "SET a 3", "+OK\r\n");
    EXPECT_HEARD(0, INVALID("1", KEY("a")));
    four_close();
}

UNIT_TEST(client_tracking, a_key_that_a_script_reads_needs_no_declaration)
{
    open_four(7);
    EXPECT(0, "CLIENT TRACKING ON", "+OK\r\n");
    EXPECT(0, "EVAL redis.call('get','a');redis.call('set','a',2);return(redis.call('get','a')) 0",
           "$1\r\n2\r\n" INVALID("1", KEY("a")));
    EXPECT(1, "SET a 3", "+OK\r\n");
    EXPECT_HEARD(0, INVALID("1", KEY("a")));
    /* Only the second run of this script, on the client's node, reaches GET. */
    EXPECT(0, "EVAL redis.call('pubsub','numpat');return(redis.call('get','a')) 0", "$1\r\n3\r\n");
    CU_ASSERT_EQUAL(tracking_of(0)->remembered.names.count, 1);
    EXPECT(1, "SET a 4", "+OK\r\n");
    EXPECT_HEARD(0, INVALID("1", KEY("a")));
    four_close();
}

UNIT_TEST(client_tracking, caching_is_said_for_one_command)
{
    open_four(8);
    EXPECT(0, "CLIENT TRACKING ON OPTIN", "+OK\r\n");
    lab_client_say(&four.clients[0], "GET a");
    lab_client_say(&four.clients[0], "CLIENT CACHING YES");
    lab_client_say(&four.clients[0], "CLIENT ID");
    lab_client_say(&four.clients[0], "GET b");
    lab_client_say(&four.clients[0], "GET c");
    (void)lab_client_hear(&four.clients[0], 100);
    EXPECT(1, "MSET a 1 b 1 c 1", "+OK\r\n");
    EXPECT_HEARD(0, INVALID("1", KEY("b")));
    lab_client_say(&four.clients[0], "CLIENT CACHING YES");
    lab_client_say(&four.clients[0], "PING");
    lab_client_say(&four.clients[0], "GET a");
    lab_client_say(&four.clients[0], "CLIENT CACHING YES");
    lab_client_say(&four.clients[0], "MULTI");
    lab_client_say(&four.clients[0], "GET b");
    lab_client_say(&four.clients[0], "GET c");
    lab_client_say(&four.clients[0], "EXEC");
    lab_client_say(&four.clients[0], "GET d");
    (void)lab_client_hear(&four.clients[0], 100);
    EXPECT(1, "MSET a 1 b 1 c 1 d 1", "+OK\r\n");
    EXPECT_HEARD(0, INVALID("1", KEY("b")) INVALID("1", KEY("c")));
    (void)four_ask(0, "CLIENT TRACKING OFF");
    EXPECT(0, "CLIENT TRACKING ON OPTOUT", "+OK\r\n");
    lab_client_say(&four.clients[0], "CLIENT CACHING NO");
    lab_client_say(&four.clients[0], "GET a");
    lab_client_say(&four.clients[0], "GET b");
    (void)lab_client_hear(&four.clients[0], 100);
    EXPECT(1, "MSET a 1 b 1", "+OK\r\n");
    EXPECT_HEARD(0, INVALID("1", KEY("b")));
    four_close();
}

UNIT_TEST(client_tracking, prefixes_hear_of_all_changes_in_one_message)
{
    open_four(9);
    EXPECT(0, "CLIENT TRACKING ON BCAST PREFIX a PREFIX bb", "+OK\r\n");
    EXPECT(2, "CLIENT TRACKING ON BCAST NOLOOP", "+OK\r\n");
    EXPECT(1, "MSET b 1 a 1 bb 1 a2 1", "+OK\r\n");
    EXPECT_HEARD(0, INVALID("2", KEY("a") "$2\r\na2\r\n") INVALID("1", "$2\r\nbb\r\n"));
    EXPECT_HEARD(2, INVALID("4", KEY("b") KEY("a") "$2\r\nbb\r\n$2\r\na2\r\n"));
    EXPECT(2, "SET a 1", "+OK\r\n");
    EXPECT_HEARD(0, INVALID("1", KEY("a")));
    EXPECT(2, "SET a 1 PX 10", "+OK\r\n" INVALID("1", KEY("a"))); /* it expired by itself */
    EXPECT(0, "CLIENT TRACKING OFF", INVALID("1", KEY("a")) INVALID("1", KEY("a")) "+OK\r\n");
    EXPECT(1, "SET a 1", "+OK\r\n");
    EXPECT_HEARD(0, "");
    CU_ASSERT_EQUAL(tracking_of(0)->lengths_count, 0);
    four_close();
}

/* Both writes are in one entry, so one message covers them. */
UNIT_TEST(client_tracking, noloop_hides_a_key_only_if_the_client_changed_it_last)
{
    open_four(20);
    EXPECT(0, "CLIENT TRACKING ON BCAST NOLOOP", "+OK\r\n");
    lab_client_say(&four.clients[0], "SET a own");
    EXPECT(3, "SET a other", "+OK\r\n");
    EXPECT_HEARD(0, "+OK\r\n" INVALID("1", KEY("a")));
    lab_client_say(&four.clients[3], "SET a other");
    EXPECT(0, "SET a own", "+OK\r\n");
    four_close();
}

UNIT_TEST(client_tracking, another_connection_may_be_told_instead)
{
    open_four(10);
    (void)four_ask(0, "HELLO 2");
    (void)four_ask(3, "HELLO 2");
    EXPECT(3, "SUBSCRIBE __redis__:invalidate",
           "*3\r\n$9\r\nsubscribe\r\n$20\r\n__redis__:invalidate\r\n:1\r\n");
    char words[64];
    unsigned long long id = four.clients[3].session->id;
    (void)snprintf(words, sizeof(words), "CLIENT TRACKING ON REDIRECT %llu", id);
    EXPECT(0, words, "+OK\r\n");
    EXPECT(0, "GET a", "$-1\r\n");
    EXPECT(1, "SET a 1", "+OK\r\n");
    EXPECT(1, "FLUSHALL", "+OK\r\n");
    EXPECT_HEARD(3, "*3\r\n$7\r\nmessage\r\n$20\r\n__redis__:invalidate\r\n*1\r\n$1\r\na\r\n"
                    "*3\r\n$7\r\nmessage\r\n$20\r\n__redis__:invalidate\r\n$-1\r\n");
    (void)four_ask(0, "HELLO 3");
    EXPECT(0, "GET a", "_\r\n");
    lab_client_close(&four.clients[3]);
    EXPECT(1, "SET a 1", "+OK\r\n");
    char broken[64];
    (void)snprintf(broken, sizeof(broken), ">2\r\n$21\r\ntracking-redir-broken\r\n:%llu\r\n", id);
    EXPECT_HEARD(0, broken);
    CU_ASSERT_PTR_NOT_NULL(strstr(four_ask(0, "CLIENT INFO"), " flags=tR "));
    four_close();
}

UNIT_TEST(client_tracking, keys_beyond_the_limit_are_told_and_forgotten)
{
    enum { KEYS = 5000, KEPT = 100 };
    open_four(11);
    EXPECT(0, "CLIENT TRACKING ON", "+OK\r\n");
    for (uint32_t i = 0; i < KEYS; i++) {
        char words[32];
        (void)snprintf(words, sizeof(words), "GET %04u", i);
        lab_client_say(&four.clients[0], words);
    }
    (void)lab_client_hear(&four.clients[0], 500);
    CU_ASSERT_EQUAL(tracking_of(0)->remembered.names.count, KEYS);
    SET_OPTION(four.lab.nodes[0].replica, tracking_keys_max, KEPT);
    CU_ASSERT_EQUAL(strlen(lab_client_hear(&four.clients[0], 500)),
                    (KEYS - KEPT) * strlen(INVALID("1", "$4\r\n0000\r\n")));
    CU_ASSERT_EQUAL(tracking_of(0)->remembered.names.count, KEPT);
    lab_client_close(&four.clients[0]);
    lab_run_for(&four.lab, 100);
    CU_ASSERT_EQUAL(tracking_of(0)->remembered.names.count, 0);
    CU_ASSERT_PTR_NULL(tracking_of(0)->garbage);
    four_close();
}

/* Beyond some size, of a table and of what is to be told. */
UNIT_TEST(client_tracking, too_much_to_tell_is_told_as_null)
{
    enum { KEYS = 20000, LARGE_KEYS = 17, LARGE_BYTES = 1024 * 1024 };
    static char names[KEYS][6];
    static struct slice words[1 + KEYS];
    open_four(14);
    EXPECT(0, "CLIENT TRACKING ON", "+OK\r\n");
    words[0] = SLICE_LITERAL("EXISTS");
    for (uint32_t i = 0; i < KEYS; i++) {
        (void)snprintf(names[i], sizeof(names[i]), "%05u", i);
        words[1 + i] = slice_of_string(names[i]);
    }
    lab_client_send(&four.clients[0], words, 1 + KEYS);
    EXPECT_HEARD(0, ":0\r\n");
    CU_ASSERT_EQUAL(tracking_of(0)->remembered.names.count, KEYS);
    SET_OPTION(four.lab.nodes[0].replica, tracking_keys_max, 10);
    EXPECT_HEARD(0, ALL_INVALID);
    CU_ASSERT_EQUAL(tracking_of(0)->remembered.names.count, 0);

    (void)four_ask(0, "CLIENT TRACKING OFF");
    EXPECT(0, "CLIENT TRACKING ON BCAST", "+OK\r\n");
    char *bytes = calloc(LARGE_KEYS, LARGE_BYTES);
    CU_ASSERT_PTR_NOT_NULL_FATAL(bytes);
    words[0] = SLICE_LITERAL("MSET");
    for (uint32_t i = 0; i < LARGE_KEYS; i++) {
        bytes[i * LARGE_BYTES] = (char)('a' + i);
        words[1 + 2 * i] = slice_of(bytes + (size_t)i * LARGE_BYTES, LARGE_BYTES);
        words[2 + 2 * i] = SLICE_LITERAL("");
    }
    lab_client_send(&four.clients[1], words, 1 + 2 * LARGE_KEYS);
    CU_ASSERT_STRING_EQUAL(lab_client_hear(&four.clients[1], 1000), "+OK\r\n");
    EXPECT_HEARD(0, ALL_INVALID);
    free(bytes);
    four_close();
}

/* Many clients of a node have read the same keys, and all change at once. */
UNIT_TEST(client_tracking, many_messages_are_spread_over_turns)
{
    enum { KEYS = 1000, READERS = 40 };
    static struct lab_client readers[READERS];
    static char names[KEYS][5];
    static struct slice words[1 + KEYS];
    open_four(12);
    words[0] = SLICE_LITERAL("MGET");
    for (uint32_t i = 0; i < KEYS; i++) {
        (void)snprintf(names[i], sizeof(names[i]), "%04u", i);
        words[1 + i] = slice_of_string(names[i]);
    }
    for (uint32_t i = 0; i < READERS; i++) {
        readers[i] = (struct lab_client){0};
        lab_client_open(&readers[i], &four.lab.nodes[0], NULL);
        lab_client_say(&readers[i], "HELLO 3");
        lab_client_say(&readers[i], "CLIENT TRACKING ON");
        lab_client_send(&readers[i], words, 1 + KEYS);
        (void)lab_client_hear(&readers[i], 20);
    }
    struct executor *executor = executor_of(four.lab.nodes[0].replica);
    struct tracking *tracking = executor->tracking;
    CU_ASSERT_EQUAL(tracking->remembered.clients_count, KEYS * READERS);
    for (uint32_t i = 0; i < KEYS; i++) {
        tracking_tell_later(tracking, tracking_table_take_any(&tracking->remembered));
    }
    uint32_t turns = 1;
    while (tracking_turn(executor)) {
        CU_ASSERT_TRUE(tracking->room_bytes > -1000);
        turns++;
    }
    CU_ASSERT_TRUE(turns > 1);
    for (uint32_t i = 0; i < READERS; i++) {
        CU_ASSERT_EQUAL(strlen(lab_client_hear(&readers[i], 100)),
                        KEYS * strlen(INVALID("1", "$4\r\n0000\r\n")));
        lab_client_deinit(&readers[i]);
    }
    four_close();
}

UNIT_TEST(client_tracking, options_that_do_not_go_together_are_refused)
{
#define SWITCHED(what)                                                                             \
    "-ERR You can't switch " what " before disabling tracking for this client, and then "          \
    "re-enabling it with a different mode.\r\n"
#define OVERLAPS(a, whose, b)                                                                      \
    "-ERR Prefix '" a "' overlaps with " whose " prefix '" b                                       \
    "'. Prefixes for a single client must not overlap.\r\n"
    static const struct {
        const char *words;
        const char *reply;
    } table[] = {
        {"CACHING YES", "-ERR CLIENT CACHING can be called only when the client is in tracking "
                        "mode with OPTIN or OPTOUT mode enabled\r\n"},
        {"TRACKING maybe", "-ERR syntax error\r\n"},
        {"TRACKING ON PREFIX", "-ERR syntax error\r\n"},
        {"TRACKING ON PREFIX a", "-ERR PREFIX option requires BCAST mode to be enabled\r\n"},
        {"TRACKING ON REDIRECT x", "-ERR value is not an integer or out of range\r\n"},
        {"TRACKING ON REDIRECT 99", "-ERR The client ID you want redirect to does not exist\r\n"},
        {"TRACKING ON BCAST OPTIN", "-ERR OPTIN and OPTOUT are not compatible with BCAST\r\n"},
        {"TRACKING ON OPTOUT OPTIN", "-ERR You can't specify both OPTIN mode and OPTOUT mode\r\n"},
        {"TRACKING ON BCAST PREFIX ab PREFIX a", OVERLAPS("ab", "another provided", "a")},
        {"GETREDIR", ":-1\r\n"},
        {"TRACKING ON BCAST PREFIX b PREFIX ab", "+OK\r\n"},
        {"TRACKING ON BCAST PREFIX a", OVERLAPS("a", "an existing", "ab")},
        {"TRACKING ON", SWITCHED("BCAST mode on/off")},
        {"TRACKINGINFO", "%3\r\n$5\r\nflags\r\n~2\r\n$2\r\non\r\n$5\r\nbcast\r\n$8\r\nredirect\r\n"
                         ":0\r\n$8\r\nprefixes\r\n*2\r\n$2\r\nab\r\n$1\r\nb\r\n"},
        {"TRACKING OFF", "+OK\r\n"},
        {"TRACKING ON OPTIN", "+OK\r\n"},
        {"TRACKING ON OPTOUT", SWITCHED("OPTIN/OPTOUT mode")},
        {"CACHING NO", "-ERR CLIENT CACHING NO is only valid when tracking is enabled in OPTOUT "
                       "mode.\r\n"},
        {"CACHING YES", "+OK\r\n"},
        {"TRACKINGINFO", "%3\r\n$5\r\nflags\r\n~3\r\n$2\r\non\r\n$5\r\noptin\r\n$11\r\ncaching-yes"
                         "\r\n$8\r\nredirect\r\n:0\r\n$8\r\nprefixes\r\n*0\r\n"},
        {"GETREDIR", ":0\r\n"},
    };
    static const char opt_in[] =
        "%3\r\n$5\r\nflags\r\n~2\r\n$2\r\non\r\n$5\r\noptin\r\n$8\r\nredirect"
        "\r\n:0\r\n$8\r\nprefixes\r\n*0\r\n";
    open_four(13);
    for (size_t i = 0; i < sizeof(table) / sizeof(table[0]); i++) {
        char words[128];
        (void)snprintf(words, sizeof(words), "CLIENT %s", table[i].words);
        EXPECT(0, words, table[i].reply);
    }
    EXPECT(0, "PING", "+PONG\r\n");
    EXPECT(0, "CLIENT TRACKINGINFO", opt_in);
    EXPECT(0, "RESET", "+RESET\r\n");
    EXPECT(0, "CLIENT GETREDIR", ":-1\r\n");
    CU_ASSERT_EQUAL(tracking_of(0)->clients_count, 0);
    four_close();
}
