/* test_shard_archives.c -- what archivers report, and what the nodes conclude from it. */
#include <stdio.h>

#include "lib/unit.h"
#include "replica/shard/shards_internal.h"
#include "unit/replica/shard_lab.h"

enum { DAY_MS = 24 * 3600 * 1000 };

static struct replica *leader(void)
{
    return shard_lab_leader(0)->replica;
}

/* Waits until the leader would log another report, and reports the newest point or none. */
static void report(unsigned archive, unsigned index, bool is_current)
{
    char words[128];
    shard_lab_run(2000);
    (void)snprintf(words, sizeof(words), "QUORUM BACKUP ARCHIVED %u 1 %u %llu %lld", archive, index,
                   is_current ? (unsigned long long)leader()->shards->marks.applied : 0,
                   is_current ? (long long)leader()->wall_ms : 0);
    shard_lab_expect(0, words, ":1");
    shard_lab_run(100);
}

UNIT_TEST(shard_archives, the_slowest_archive_decides_until_all_are_forgotten)
{
    shard_lab_open(1, 3);
    CU_ASSERT_EQUAL(shard_archives_needed_after(leader()), UINT64_MAX);
    report(7, 5, false);
    report(8, 3, false);
    CU_ASSERT(shard_archives_count(leader()) == 2 && shard_archives_needed_after(leader()) == 3);
    report(8, 6, false);
    CU_ASSERT_EQUAL(shard_archives_needed_after(leader()), 5);
    struct shard_archives before = leader()->shards->archives;
    shard_archives_load(leader());
    CU_ASSERT(shard_archives_count(leader()) == 2 &&
              memcmp(before.records, leader()->shards->archives.records,
                     2 * sizeof(before.records[0])) == 0);
    shard_lab_expect(0, "QUORUM BACKUP FORGET", "+OK");
    shard_lab_run(100);
    CU_ASSERT(!shard_archives_are_active(leader()) && shard_archives_lag_ms(leader()) == 0);
    report(7, 5, false);
    CU_ASSERT_EQUAL(shard_archives_count(leader()), 1);
    leader()->shards->archives.group.bytes[0] ^= 1; /* as in a restored cluster */
    CU_ASSERT(shard_archives_count(leader()) == 0 && !shard_archives_are_active(leader()));
    shard_lab_close();
}

UNIT_TEST(shard_archives, a_lease_keeps_a_second_archiver_and_a_fifth_archive_waiting)
{
    shard_lab_open(1, 1);
    shard_lab_expect(0, "QUORUM BACKUP ARCHIVED 1 1 1 0 0", ":1");
    shard_lab_expect(0, "QUORUM BACKUP ARCHIVED 1 2 2 0 0", ":0");
    shard_lab_expect(0, "QUORUM BACKUP RELEASE 1 2", "+OK");
    shard_lab_expect(0, "QUORUM BACKUP ARCHIVED 1 2 2 0 0", ":0");
    shard_lab_expect(0, "QUORUM BACKUP RELEASE 1 1", "+OK");
    shard_lab_expect(0, "QUORUM BACKUP ARCHIVED 1 3 1 0 0", ":1");
    shard_lab_expect(0, "QUORUM BACKUP ARCHIVED 1 1 1 0 0", ":0");
    shard_lab_expect(0, "QUORUM BACKUP ARCHIVED 2 1 2 0 0", ":1");
    shard_lab_expect(0, "QUORUM BACKUP ARCHIVED 3 1 3 0 0", ":1");
    shard_lab_expect(0, "QUORUM BACKUP ARCHIVED 4 1 4 0 0", ":1");
    shard_lab_expect(0, "QUORUM BACKUP ARCHIVED 5 1 5 0 0", "-ERR this cluster already has 4");
    shard_lab_run(3100);
    shard_lab_expect(0, "QUORUM BACKUP ARCHIVED 1 2 9 0 0", ":1");
    shard_lab_run(100);
    shard_lab_expect(0, "QUORUM BACKUP ARCHIVED 5 1 5 0 0", ":1"); /* replaces archive 2 */
    shard_lab_run(100);
    CU_ASSERT(shard_archives_count(leader()) == 4 && shard_archives_needed_after(leader()) == 3);
    shard_lab_close();
}

/* The report waits for the write, and is then executed between two turns. */
UNIT_TEST(shard_archives, a_report_that_is_pipelined_after_a_write_reaches_every_disk)
{
    for (uint32_t nodes = 1; nodes <= 3; nodes += 2) {
        shard_lab_open(1, nodes);
        struct lab_client client = {0};
        lab_client_open(&client, shard_lab_leader(0), NULL);
        lab_client_say(&client, "SET a 1");
        CU_ASSERT_STRING_EQUAL(lab_client_ask(&client, "QUORUM BACKUP ARCHIVED 1 1 1 0 0", 30),
                               "+OK\r\n:1\r\n");
        CU_ASSERT_EQUAL(shard_archives_count(leader()), 1);
        for (uint32_t i = 0; i < nodes; i++) {
            CU_ASSERT_EQUAL(lab_disk_last_index(&shard_lab.labs[0]->nodes[i].disk),
                            leader()->status.last_index);
        }
        lab_client_deinit(&client);
        shard_lab_close();
    }
}

UNIT_TEST(shard_archives, only_changes_make_an_archive_lag)
{
    shard_lab_open(1, 1);
    report(7, 1, false);
    report(7, 2, true);
    int64_t reported_ms = leader()->shards->archives.records[0].reported_ms;
    report(7, 2, true);
    CU_ASSERT_EQUAL(leader()->shards->archives.records[0].reported_ms, reported_ms);
    CU_ASSERT_EQUAL(shard_archives_lag_ms(leader()), 0);
    shard_lab_expect(0, "QUORUM BACKUP MARK", "+OK");
    shard_lab_run(5000);
    shard_lab_expect(0, "PING", "+PONG");
    CU_ASSERT(shard_archives_lag_ms(leader()) > 4000 && shard_archives_lag_ms(leader()) < 6000);
    report(7, 3, true);
    CU_ASSERT_EQUAL(shard_archives_lag_ms(leader()), 0);
    leader()->wall_ms += DAY_MS; /* A step of the wall clock must not release the log. */
    CU_ASSERT(shard_archives_are_active(leader()));
    leader()->now_ms += DAY_MS; /* An inactive archive gets no marks, and must not look current. */
    CU_ASSERT(!shard_archives_are_active(leader()) && shard_archives_lag_ms(leader()) >= DAY_MS);
    leader()->now_ms -= DAY_MS;
    leader()->wall_ms -= DAY_MS;
    shard_lab_close();
}

UNIT_TEST(shard_archives, the_leader_counts_a_report_that_it_does_not_log)
{
    char words[128];
    shard_lab_open(1, 1);
    report(7, 1, false);
    shard_lab_expect(0, "QUORUM BACKUP MARK", "+OK");
    report(7, 2, false);
    CU_ASSERT(shard_archives_lag_ms(leader()) >= 2000);
    (void)snprintf(words, sizeof(words), "QUORUM BACKUP ARCHIVED 7 1 3 %llu %lld",
                   (unsigned long long)leader()->shards->marks.applied,
                   (long long)leader()->wall_ms - 2000);
    shard_lab_expect(0, words, ":1");
    shard_lab_run(100);
    CU_ASSERT_EQUAL(shard_archives_needed_after(leader()), 2);
    CU_ASSERT_EQUAL(shard_archives_lag_ms(leader()), 0);
    shard_lab_expect(0, "QUORUM BACKUP MARK", "+OK");
    shard_lab_run(1000);
    shard_lab_expect(0, "PING", "+PONG");
    CU_ASSERT(shard_archives_lag_ms(leader()) > 0 && shard_archives_lag_ms(leader()) < 1500);
    shard_lab_close();
}

UNIT_TEST(shard_archives, a_point_from_the_future_does_not_hide_the_lag)
{
    shard_lab_open(1, 1);
    report(7, 1, false);
    shard_lab_run(2000);
    shard_lab_expect(0, "QUORUM BACKUP ARCHIVED 7 1 2 0 9000000000000000", ":1");
    shard_lab_run(3000);
    CU_ASSERT(shard_archives_lag_ms(leader()) > 1000);
    shard_lab_close();
}

UNIT_TEST(shard_archives, every_write_lags_until_it_is_archived_whatever_the_clock_does)
{
    shard_lab_open(1, 1);
    report(7, 1, false);
    report(7, 2, true);
    shard_lab_expect(0, "SET a 1", "+OK");
    shard_lab_run(100);
    shard_lab_expect(0, "SET a 2", "+OK"); /* Its mark is not due yet. */
    char words[128];
    (void)snprintf(words, sizeof(words), "QUORUM BACKUP ARCHIVED 7 1 3 %llu 1",
                   (unsigned long long)leader()->shards->marks.applied);
    shard_lab_expect(0, words, ":1");
    CU_ASSERT(shard_archives_lag_ms(leader()) > 0);
    shard_lab_run(6000);
    shard_lab_expect(0, "PING", "+PONG");
    leader()->wall_ms -= DAY_MS;
    CU_ASSERT(shard_archives_lag_ms(leader()) > 4000);
    leader()->wall_ms += DAY_MS;
    shard_lab_expect(0, "QUORUM BACKUP ARCHIVED 7 1 4 1000 1", ":1"); /* of a copy of the cluster */
    CU_ASSERT(shard_archives_lag_ms(leader()) > 4000);
    shard_lab_close();
}

UNIT_TEST(shard_archives, a_start_from_a_snapshot_does_not_add_the_uptime_to_the_lag)
{
    shard_lab_open(1, 1);
    shard_lab_run(60000);
    report(7, 1, false);
    shard_lab_expect(0, "SAVE", "+OK");
    struct lab_node *node = shard_lab_leader(0);
    lab_crash(node);
    lab_start(node);
    shard_lab_run(2000);
    CU_ASSERT(shard_archives_lag_ms(leader()) > 1000 && shard_archives_lag_ms(leader()) < 5000);
    shard_lab_close();
}
