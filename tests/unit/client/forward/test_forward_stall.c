/* test_forward_stall.c -- plain clients of three shards while a node's disk hangs. */
#include "lib/unit.h"
#include "lib/unit_text.h"
#include "replica/call/calls_internal.h"
#include "replica/replica_internal.h"
#include "replica/resources/disk_stall.h"
#include "unit/client/forward/forward_lab.h"

enum { TIMEOUT_MS = 5000, HANG_MS = 20000, AT_ONCE_MS = 1000 };

#define OWN_DISK "-CLUSTERDOWN the disk of this node..."
#define OTHER_DISK "-CLUSTERDOWN shard 0 cannot commit, because a disk..."

static void expect_soon(struct lab_client *client, const char *commands, const char *pattern)
{
    const struct lab *lab = client->node->lab;
    uint64_t begun_ms = lab->now_ms;
    const char *replies = forward_lab_ask(client, commands);
    EXPECT_TEXT(unit_text_matches(replies, pattern) ? pattern : replies, pattern);
    CU_ASSERT(lab->now_ms - begun_ms < AT_ONCE_MS);
}

UNIT_TEST(forward_stall, a_shard_that_cannot_commit_refuses_writes_on_all_nodes)
{
    forward_lab_open(1);
    struct lab_client *own = shard_lab_client(0);
    struct lab_client *other = shard_lab_client(1);
    forward_lab_expect(other, "SET b 1;SET {b}brief 1 PX 1000", "+OK +OK");
    own->node->disk.stalls_until_ms = own->node->lab->now_ms + HANG_MS;
    shard_lab_expect(1, "INCR b", "-UNKNOWN");
    expect_soon(own, "INCR b", OWN_DISK);
    expect_soon(other, "INCR b", OTHER_DISK);
    expect_soon(other, "MSET a 9 b 9", OTHER_DISK);
    expect_soon(other, "RENAME b c", OTHER_DISK);
    expect_soon(other, "GET {b}brief", "-CLUSTERDOWN a key is due...disk...");
    expect_soon(other, "ACL SETUSER someone", OTHER_DISK);
    expect_soon(other, "SCRIPT LOAD return", "$40...");
    expect_soon(other, "QUORUM MOVE-SLOTS 1 1", OTHER_DISK);
    expect_soon(other, "INCR a;INCR b;GET b;INCR c", ":1..." OTHER_DISK "$1...1...:1...");
    expect_soon(other, "MSET a 5 c 5", "+OK...");
    expect_soon(own, "MSET a 6 c 6;MGET a b", "+OK...*2...6...1...");
    shard_lab_run(HANG_MS);
    forward_lab_expect(other, "INCR b", ":3");
    forward_lab_close();
}

UNIT_TEST(forward_stall, a_node_that_cannot_store_new_users_does_not_wait_for_them)
{
    forward_lab_open(1);
    struct lab_client *own = shard_lab_client(1);
    own->node->disk.stalls_until_ms = own->node->lab->now_ms + HANG_MS;
    shard_lab_expect(1, "INCR c", "-UNKNOWN");
    (void)forward_lab_ask(shard_lab_client(0), "ACL SETUSER someone");
    shard_lab_run(AT_ONCE_MS);
    expect_soon(own, "MGET a b", OWN_DISK);
    expect_soon(own, "WATCH a", OWN_DISK);
    expect_soon(own, "DBSIZE", OWN_DISK);
    shard_lab_run(HANG_MS);
    forward_lab_expect(own, "MSET a 1 b 1", "+OK");
    forward_lab_close();
}

/* The lab fails a node that takes turns without end. */
UNIT_TEST(forward_stall, a_change_that_shard_0_has_made_waits_calmly_while_its_disk_hangs)
{
    forward_lab_open(1);
    struct lab_client *client = shard_lab_client(1);
    struct lab_node *first = shard_lab_leader(0);
    struct lab_node *late = shard_lab_leader(2);
    lab_crash(late);
    (void)forward_lab_say(client, "ACL SETUSER someone");
    shard_lab_run(100);
    first->disk.stalls_until_ms = first->lab->now_ms + HANG_MS;
    (void)forward_lab_say(shard_lab_client(0), "INCR b");
    EXPECT_TEXT(lab_client_hear(client, 2 * TIMEOUT_MS),
                "-UNKNOWN shard 0 has made the change, but shard 2...");
    lab_start(late);
    shard_lab_run(HANG_MS);
    forward_lab_close();
}

UNIT_TEST(forward_stall, a_former_leader_refuses_only_the_keys_of_its_own_shard)
{
    forward_lab_open(3);
    struct lab_client *own = shard_lab_client(1);
    struct lab_node *sick = own->node;
    struct lab_client waiting = {0};
    lab_client_open(&waiting, sick, NULL);
    EXPECT_TEXT(lab_client_ask(&waiting, "BLPOP {a}list 0", 100), "");
    sick->disk.stalls_until_ms = sick->lab->now_ms + HANG_MS;
    forward_lab_expect(shard_lab_client(0), "INCR c", ":1");
    lab_begin_turn(sick);
    replica_transfer_leadership(sick->replica);
    shard_lab_run(TIMEOUT_MS);
    expect_soon(own, "INCR c", OWN_DISK);
    expect_soon(own, "GET c", OWN_DISK);
    expect_soon(own, "MGET a c", OWN_DISK);
    expect_soon(own, "FUNCTION FLUSH", OWN_DISK);
    expect_soon(own, "MSET a 1 b 1;GET a", "+OK...$1...1...");
    expect_soon(shard_lab_client(0), "INCR c;RPUSH {a}list x", ":2...:1...");
    CU_ASSERT(unit_begins(lab_client_hear(&waiting, AT_ONCE_MS), "*2\r\n"));
    (void)forward_lab_ask(shard_lab_client(0), "FUNCTION FLUSH");
    expect_soon(own, "MSET a 1 b 1", OWN_DISK);
    lab_client_close(&waiting);
    lab_client_deinit(&waiting);
    shard_lab_run(HANG_MS);
    forward_lab_expect(own, "INCR c", ":3");
    forward_lab_close();
}

UNIT_TEST(forward_stall, no_shard_is_locked_whole_while_another_one_cannot_commit)
{
    static const char *const commands[] = {"EVAL return(#redis.call('KEYS','*')) 0", "FLUSHALL"};
    for (size_t i = 0; i < sizeof(commands) / sizeof(commands[0]); i++) {
        forward_lab_open(1);
        struct lab_node *hung = shard_lab_leader(2);
        hung->disk.stalls_until_ms = hung->lab->now_ms + HANG_MS;
        (void)forward_lab_say(shard_lab_client(0), commands[i]);
        shard_lab_run(100);
        expect_soon(shard_lab_client(1), "INCR b;INCR c", ":1...:1...");
        EXPECT_TEXT(lab_client_hear(shard_lab_client(0), 2 * TIMEOUT_MS),
                    "-CLUSTERDOWN shard 2...");
        shard_lab_run(HANG_MS);
        forward_lab_close();
    }
}

/* Each transaction gets its lock on shard 0 in turn, and then needs one on shard 2. */
UNIT_TEST(forward_stall, a_queue_of_locks_ends_soon_after_their_next_shard_has_failed)
{
    enum { CLIENTS = 40 };
    static const char *const commands[] = {"MSET b 1 a 1", "SUNIONSTORE b {a}set",
                                           "EVAL return(redis.call('DEL',KEYS[1],KEYS[2])) 2 b a"};
    static struct lab_client clients[CLIENTS];
    for (int is_crashed = 0; is_crashed <= 1; is_crashed++) {
        forward_lab_open(1);
        struct lab_node *healthy = shard_lab_leader(0);
        struct lab_node *sick = shard_lab_leader(2);
        for (uint32_t i = 0; i < CLIENTS; i++) {
            lab_client_open(&clients[i], shard_lab_leader(i % 2), NULL);
            lab_client_say(&clients[i], commands[i % (sizeof(commands) / sizeof(commands[0]))]);
        }
        for (uint32_t ms = 0; ms < TIMEOUT_MS && healthy->replica->calls->locks.table.count < 10;
             ms++) {
            shard_lab_run(1);
        }
        CU_ASSERT(healthy->replica->calls->locks.table.count >= 10);
        if (is_crashed) {
            lab_crash(sick);
        } else {
            sick->disk.stalls_until_ms = sick->lab->now_ms + HANG_MS;
        }
        shard_lab_run(is_crashed ? 3 * AT_ONCE_MS : TIMEOUT_MS + 2 * AT_ONCE_MS);
        CU_ASSERT_EQUAL(healthy->replica->calls->locks.table.count, 0);
        for (uint32_t i = 0; i < CLIENTS; i++) {
            lab_client_close(&clients[i]);
            lab_client_deinit(&clients[i]);
        }
        if (is_crashed) {
            lab_start(sick);
        }
        shard_lab_run(HANG_MS);
        forward_lab_close();
    }
}

/* The lock on shard 2 is granted before its disk hangs, and that on shard 1 only after the hang is
 * known. A decision would keep its record until shard 2 recovers, and its outcome would be unknown.
 */
UNIT_TEST(forward_stall, a_transaction_does_not_commit_after_a_locked_shard_has_failed)
{
    for (int is_exclusive = 0; is_exclusive <= 1; is_exclusive++) {
        forward_lab_open(1);
        struct lab_client *client =
            is_exclusive ? forward_lab_exclusive_client(0) : shard_lab_client(0);
        struct lab_node *sick = shard_lab_leader(2);
        sick->replica->options.request_timeout_ms = 200;
        forward_lab_expect(client, "MSET b 0 c 0 a 0", "+OK");
        forward_lab_expect_idle();
        shard_lab_leader(1)->disk.stalls_until_ms = sick->lab->now_ms + 900;
        lab_client_say(client, "MSET b 1 c 1 a 1");
        forward_lab_run_to_lock(2);
        shard_lab_run(20);
        sick->disk.stalls_until_ms = sick->lab->now_ms + HANG_MS;
        lab_client_say(shard_lab_client(2), "INCR {a}other");
        EXPECT_TEXT(lab_client_hear(client, 2 * TIMEOUT_MS), "-CLUSTERDOWN shard 2...");
        shard_lab_run(HANG_MS);
        forward_lab_expect(client, "MGET b c a", "*3 $1 0 $1 0 $1 0");
        forward_lab_close();
    }
}

/* A transaction that walks keys takes exclusive locks, although it only reads. */
UNIT_TEST(forward_stall, a_read_takes_no_lock_while_one_of_its_shards_is_known_to_hang)
{
    forward_lab_open(1);
    struct lab_client *client = shard_lab_client(1);
    struct lab_node *sick = shard_lab_leader(2);
    sick->disk.stalls_until_ms = sick->lab->now_ms + HANG_MS;
    shard_lab_expect(1, "INCR a", "-UNKNOWN");
    const uint64_t locks = forward_lab_figures().locks;
    expect_soon(client, "MULTI;GET b;GET a;KEYS {b}*;EXEC", "...-CLUSTERDOWN shard 2...");
    CU_ASSERT_EQUAL(forward_lab_figures().locks, locks);
    shard_lab_run(HANG_MS);
    forward_lab_close();
}
