/* test_watch.c -- WATCH on a node that lags: the verdict of EXEC covers what that node had not seen
 * when it sent the transaction, and is the same on all nodes. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "lib/unit.h"
#include "unit/replica/snapshot_lab.h"

#define DONE "+OK\r\n+QUEUED\r\n*1\r\n:1\r\n"
#define ABORTED "+OK\r\n+QUEUED\r\n*-1\r\n"

static struct lab lab;
static struct lab_client watcher; /* on a follower */
static struct lab_client other;   /* on the leader */

static void open_lab(void)
{
    (void)snapshot_lab_open_with(&lab, &other, 3, 64);
    lab_run_for(&lab, 200);
    watcher = (struct lab_client){0};
    lab_client_open(&watcher, lab_follower(&lab), NULL);
}

static void close_lab(void)
{
    CU_ASSERT_TRUE(snapshot_lab_converge(&lab, 5000));
    lab_client_deinit(&watcher);
    snapshot_lab_close_with(&lab, &other);
}

/* "*MSET n" and "*DEL n" stand for that command with n keys. */
static void say(const char *words)
{
    if (words[0] != '*') {
        lab_client_say(&other, words);
        return;
    }
    size_t name_size = strcspn(words, " ");
    uint32_t count = 2 * (uint32_t)strtoul(words + name_size, NULL, 10);
    uint32_t *keys = mem_alloc_zeroed(count, sizeof(*keys));
    struct slice *arguments = mem_alloc_zeroed(count + 1, sizeof(*arguments));
    arguments[0] = slice_of(words + 1, name_size - 1);
    for (uint32_t i = 0; i < count; i++) {
        keys[i] = i;
        arguments[i + 1] = slice_of(&keys[i], sizeof(keys[i]));
    }
    lab_client_send(&other, arguments, count + 1);
    mem_free(arguments);
    mem_free(keys);
}

/* Runs commands that are separated by semicolons, each in an entry of its own. */
static void run(const char *commands)
{
    while (*commands != '\0') {
        char words[200];
        size_t size = strcspn(commands, ";");
        (void)snprintf(words, sizeof(words), "%.*s", (int)size, commands);
        say(words);
        const char *reply = "";
        for (uint32_t i = 0; i < 1000 && reply[0] == '\0'; i++) {
            reply = lab_client_hear(&other, 5);
        }
        CU_ASSERT(reply[0] != '\0' && reply[0] != '-');
        commands += size + (commands[size] == ';');
    }
}

static void watch(void)
{
    CU_ASSERT_STRING_EQUAL(lab_client_ask(&watcher, "WATCH key", 100), "+OK\r\n");
}

/* The watcher's node receives nothing from the leader until EXEC is sent. */
static void begin_lag(void)
{
    lab_network_cut(&lab.network, other.node->number, watcher.node->number, true);
}

static void send_exec(void)
{
    lab_client_say(&watcher, "MULTI");
    lab_client_say(&watcher, "INCR work");
    lab_client_say(&watcher, "EXEC");
    lab_network_heal(&lab.network);
}

static const struct {
    const char *before; /* WATCH key */
    const char *after;
    const char *verdict;
} cases[] = {
    {"", "SET key 1;DEL key", ABORTED},
    {"", "SET key 1;GETDEL key", ABORTED},
    {"", "RPUSH key 1;LPOP key", ABORTED},
    {"", "SET key 1 PX 1;SET tick 1", ABORTED},
    {"", "HSET key f v;HPEXPIRE key 1 FIELDS 1 f;SET tick 1", ABORTED},
    {"", "SET key 1;FLUSHDB", ABORTED},
    {"*MSET 200", "SET key 1;FLUSHALL", ABORTED},
    {"", "SET key 1;RENAME key elsewhere", ABORTED},
    {"SET old 1", "RENAME old key;RENAME key old", ABORTED},
    {"SET old 1", "COPY old key;UNLINK key", ABORTED},
    {"", "SET key 1;MOVE key 1", ABORTED},
    {"", "SET key 1;SWAPDB 0 1", ABORTED},
    {"", "EVAL redis.call('set','key',1)redis.call('del','key') 0", ABORTED},
    {"SELECT 1;SET key 1;SELECT 0", "SWAPDB 0 1;SWAPDB 0 1", ABORTED},
    {"SELECT 1;SET key 1;SELECT 0", "SWAPDB 0 1;DEL key", ABORTED},
    {"SELECT 1;SET key 1;SELECT 0", "MULTI;SWAPDB 0 1;SWAPDB 0 1;EXEC", ABORTED},
    {"SELECT 1;SET key 1;*MSET 200;SELECT 0", "SWAPDB 0 1;DEL key", ABORTED},
    {"SET key 1", "DEL key;SET key 1", ABORTED},
    {"SET key 1", "SWAPDB 0 1;SWAPDB 0 1", ABORTED},
    {"MULTI;SET key 1;SELECT 1;SET key 2;SELECT 0;EXEC", "SWAPDB 0 1", ABORTED},
    {"SET key 1;DEL key", "SET another 1;DEL another key", DONE},
    {"", "SELECT 1;SET key 1;DEL key", DONE},
    {"SET another 1", "FLUSHALL", DONE},
    {"SET another 1", "SWAPDB 0 1", DONE},
    {"SET key 1;SWAPDB 0 1;SWAPDB 0 1", "SWAPDB 1 2", DONE},
    {"*MSET 20000", "*DEL 20000", DONE},
    {"", "*MSET 1000;*DEL 1000", DONE},
};

static void check_cases(bool lags)
{
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        open_lab();
        run(cases[i].before);
        watch();
        if (lags) {
            begin_lag();
        }
        run(cases[i].after);
        lab_run_for(&lab, lags ? 0 : 200);
        send_exec();
        const char *verdict = lab_client_hear(&watcher, 2000);
        if (strcmp(verdict, cases[i].verdict) != 0) {
            printf("wrong verdict after %s\n", cases[i].after);
            CU_FAIL("wrong verdict");
        }
        close_lab();
    }
}

UNIT_TEST(client_watch, changes_that_the_node_has_applied)
{
    check_cases(false);
}

UNIT_TEST(client_watch, changes_that_the_node_has_not_received)
{
    check_cases(true);
}

/* Far more keys come and go than the state has records for, but before EXEC is sent. */
UNIT_TEST(client_watch, a_long_watch_is_not_disturbed_by_other_keys)
{
    open_lab();
    watch();
    run("*MSET 30000;*DEL 30000");
    run("*MSET 200;SWAPDB 0 1;FLUSHALL");
    lab_run_for(&lab, 200);
    send_exec();
    CU_ASSERT_STRING_EQUAL(lab_client_hear(&watcher, 2000), DONE);
    close_lab();
}

UNIT_TEST(client_watch, a_key_is_not_missed_among_many_others)
{
    open_lab();
    watch();
    begin_lag();
    run("SET key 1;DEL key;*MSET 30000;*DEL 30000");
    send_exec();
    CU_ASSERT_STRING_EQUAL(lab_client_hear(&watcher, 2000), ABORTED);
    close_lab();
}

/* The leader continues from a snapshot of the state between the changes and EXEC. */
UNIT_TEST(client_watch, a_snapshot_keeps_what_the_verdict_needs)
{
    static const char *const changes[] = {"SET key 1;DEL key", "*MSET 200;SET key 1;FLUSHDB"};
    for (size_t i = 0; i < sizeof(changes) / sizeof(changes[0]); i++) {
        open_lab();
        watch();
        begin_lag();
        run(changes[i]);
        CU_ASSERT_STRING_EQUAL(lab_client_ask(&other, "DEBUG RELOAD", 60), "+OK\r\n");
        send_exec();
        CU_ASSERT_STRING_EQUAL(lab_client_hear(&watcher, 2000), ABORTED);
        lab_check_replay(other.node);
        close_lab();
    }
}

UNIT_TEST(client_watch, changes_that_the_node_skips_by_a_snapshot)
{
    open_lab();
    watch();
    CU_ASSERT_PTR_EQUAL(snapshot_lab_leave_behind(&lab, &other), watcher.node);
    (void)lab_client_hear(&other, 0);
    run("SET key 1;DEL key");
    snapshot_lab_write(&other, 1, 200);
    lab_network_heal(&lab.network);
    CU_ASSERT_TRUE(snapshot_lab_converge(&lab, 10000));
    send_exec();
    CU_ASSERT_STRING_EQUAL(lab_client_hear(&watcher, 2000), ABORTED);
    watch();
    send_exec();
    CU_ASSERT_STRING_EQUAL(lab_client_hear(&watcher, 2000), DONE);
    close_lab();
}
