/* test_transfer.c -- copying slots while they change. TRANSFER_SEEDS=N makes a longer search. */
#include <stdio.h>

#include "command/admin/retry_store.h"
#include "kv/keyspace/keyspace_change.h"
#include "kv/keyspace/keyspace_journal.h"
#include "kv/keyspace/keyspace_peek.h"
#include "kv/stream/stream_group.h"
#include "kv/types/hash_table.h"
#include "lib/unit.h"
#include "unit/command/transfer/transfer_lab.h"

enum { AHEAD_MS = 20 };

static uint64_t seeds_count(void)
{
    const char *text = getenv("TRANSFER_SEEDS");
    return text == NULL ? 150 : strtoull(text, NULL, 10);
}

static void advance(struct keyspace *keyspace, int64_t now_ms, uint32_t removals_max)
{
    keyspace_set_applied_index(keyspace, keyspace_applied_index(keyspace) + 1);
    keyspace_set_clock(keyspace, now_ms);
    (void)keyspace_remove_due(keyspace, removals_max);
    (void)keyspace_do_housekeeping(keyspace);
}

static void play(struct transfer_lab *lab, uint64_t commands)
{
    for (uint64_t i = 0; i < commands; i++) {
        transfer_lab_run_random(lab);
        if (prng_below(&lab->prng, 20) == 0) {
            int64_t now_ms = keyspace_clock(lab->source) + (int64_t)prng_below(&lab->prng, 4);
            advance(lab->source, now_ms, (uint32_t)prng_below(&lab->prng, 3));
            advance(lab->target, now_ms + AHEAD_MS, (uint32_t)prng_below(&lab->prng, 3));
        }
    }
}

static bool moves_correctly(uint64_t seed)
{
    struct transfer_lab lab;
    transfer_lab_open(&lab, seed);
    play(&lab, 1500);
    transfer_lab_start(&lab, 50u << seed % 5);
    uint64_t steps = 1 + prng_below(&lab.prng, 600);
    uint64_t bytes_max = 40u << prng_below(&lab.prng, 5);
    bool is_good = true;
    for (uint64_t i = 0; i < steps; i++) {
        play(&lab, prng_below(&lab.prng, 6));
        transfer_sender_step(lab.sender, &lab.records, 1 + prng_below(&lab.prng, bytes_max));
        if (prng_below(&lab.prng, 4) == 0) {
            transfer_lab_deliver(&lab);
        }
        if (i == steps / 2) {
            is_good = transfer_lab_restore_target(&lab);
        }
    }
    transfer_sender_finish(lab.sender);
    transfer_lab_level(&lab);
    play(&lab, seed % 4 == 0 ? 50 : 0);
    int64_t end_ms = keyspace_clock(lab.source) + AHEAD_MS;
    advance(lab.source, end_ms, UINT32_MAX / 2);
    transfer_lab_level(&lab);
    advance(lab.target, end_ms, UINT32_MAX / 2);
    is_good = is_good && lab.refusals == 0 && transfer_lab_differences(&lab) == 0 &&
              transfer_sender_progress(lab.sender).backlog_bytes == 0;
    if (!is_good) {
        (void)fprintf(stderr, "seed %llu, %u refusals\n", (unsigned long long)seed, lab.refusals);
    }
    transfer_lab_close(&lab);
    return is_good;
}

UNIT_TEST(transfer, target_ends_with_the_keys_of_the_source_with_a_few_seeds)
{
    for (uint64_t seed = 1; seed <= 25; seed++) {
        CU_ASSERT_FATAL(moves_correctly(seed));
    }
}

UNIT_TEST_LARGE(transfer, target_ends_with_the_keys_of_the_source)
{
    for (uint64_t seed = 1; seed <= seeds_count(); seed++) {
        CU_ASSERT_FATAL(moves_correctly(seed));
    }
}

/* Whatever the target accepts must also survive a snapshot. */
UNIT_TEST(transfer, damaged_records_do_no_harm)
{
    uint32_t refusals = 0;
    for (uint64_t seed = 1; seed <= seeds_count() / 3; seed++) {
        struct transfer_lab lab;
        transfer_lab_open(&lab, seed);
        lab.shift_ms = (int64_t)(seed % 3) * 5 - 5;
        play(&lab, 500);
        transfer_lab_start(&lab, 50u << seed % 8);
        for (uint64_t i = 0; i < 600; i++) {
            struct retry_id id = {.id = SLICE_LITERAL("id")};
            play(&lab, 2);
            if (i % 50 == 0) {
                retry_store_keep(lab.source, &id, &(struct retry_answer){.number = i + 1});
            }
            transfer_sender_step(lab.sender, &lab.records, 400);
            if (buf_size(&lab.records) > 0) {
                uint8_t *byte = lab.records.bytes + prng_below(&lab.prng, buf_size(&lab.records));
                *byte = (uint8_t)(i % 2 == 0 ? prng_next(&lab.prng) : *byte + i % 3 - 1);
            }
            transfer_lab_deliver(&lab);
        }
        CU_ASSERT(transfer_lab_restore_target(&lab));
        refusals += lab.refusals;
        transfer_lab_close(&lab);
    }
    CU_ASSERT(refusals > 100);
}

UNIT_TEST(transfer, large_value_outlives_its_old_time_in_small_steps)
{
    struct transfer_lab lab;
    transfer_lab_open(&lab, 2);
    for (int i = 0; i < 5000; i++) {
        transfer_lab_run(&lab, "HSET bar f%d v", i);
    }
    transfer_lab_run(&lab, "PEXPIRE bar 10");
    transfer_lab_start(&lab, 32768);
    while (!transfer_sender_progress(lab.sender).is_level) {
        transfer_sender_step(lab.sender, &lab.records, 1000);
        CU_ASSERT(buf_size(&lab.records) < 2100);
        transfer_lab_deliver(&lab);
    }
    advance(lab.target, LAB_START_MS + 20, 100);
    transfer_lab_run(&lab, "PEXPIRE bar 1000");
    transfer_sender_finish(lab.sender);
    CU_ASSERT_FALSE(transfer_sender_progress(lab.sender).is_level);
    transfer_sender_step(lab.sender, &lab.records, 1000);
    CU_ASSERT(transfer_sender_progress(lab.sender).is_level && buf_size(&lab.records) < 20);
    transfer_lab_deliver(&lab);
    CU_ASSERT_EQUAL(transfer_lab_differences(&lab), 0);
    transfer_lab_close(&lab);
}

static void expect_shifted_times(uint64_t large_bytes)
{
    enum { SHIFT_MS = 7000, NOW_MS = LAB_START_MS + SHIFT_MS };
    struct transfer_lab lab;
    transfer_lab_open(&lab, 1);
    lab.shift_ms = SHIFT_MS;
    transfer_lab_run(&lab, "HSET bar a 1 b 2 c 3 d 4 e 5");
    transfer_lab_run(&lab, "HPEXPIRE bar 50 FIELDS 1 a");
    transfer_lab_run(&lab, "PEXPIRE bar 90");
    transfer_lab_run(&lab, "XADD foo 1-1 a 1");
    transfer_lab_run(&lab, "XGROUP CREATE foo g 0");
    transfer_lab_run(&lab, "XREADGROUP GROUP g c STREAMS foo >");
    transfer_lab_start(&lab, large_bytes);
    transfer_sender_finish(lab.sender);
    transfer_lab_level(&lab);
    const struct item *item = keyspace_peek(lab.target, 0, SLICE_LITERAL("bar"));
    int64_t time_ms = 0;
    CU_ASSERT_EQUAL(keyspace_item_expiry(item), NOW_MS + 90);
    CU_ASSERT(hash_table_get_time(hash_table_of_const(keyspace_row_value(item).container),
                                  SLICE_LITERAL("a"), &time_ms));
    CU_ASSERT_EQUAL(time_ms, NOW_MS + 50);
    item = keyspace_peek(lab.target, 0, SLICE_LITERAL("foo"));
    struct stream_pending pending;
    CU_ASSERT_FATAL(stream_pending_last(
        stream_group_at(stream_of_const(keyspace_row_value(item).container), 0), &pending));
    CU_ASSERT(pending.delivered_ms == NOW_MS &&
              stream_consumer_seen_ms(pending.consumer) == NOW_MS);
    transfer_lab_close(&lab);
}

UNIT_TEST(transfer, shifts_all_times)
{
    expect_shifted_times(1);
    expect_shifted_times(32768);
}

UNIT_TEST(transfer, refuses_other_slots_and_is_spoiled_by_a_flush)
{
    struct transfer_lab lab;
    transfer_lab_open(&lab, 1);
    transfer_lab_run(&lab, "SET bar 1");
    transfer_lab_start(&lab, 100);
    CU_ASSERT_PTR_NULL(transfer_sender_create(lab.source, &lab.slots));
    lab.slots = (struct slot_set){0};
    transfer_lab_level(&lab);
    CU_ASSERT(lab.refusals == 1 && keyspace_peek(lab.target, 0, SLICE_LITERAL("bar")) == NULL);
    transfer_lab_run(&lab, "SET bar 2");
    transfer_lab_run(&lab, "SWAPDB 0 1");
    transfer_sender_step(lab.sender, &lab.records, 1000);
    struct transfer_progress progress = transfer_sender_progress(lab.sender);
    CU_ASSERT(progress.is_spoiled && !progress.is_level && buf_size(&lab.records) == 0);
    transfer_lab_close(&lab);
}

UNIT_TEST(transfer, merges_stored_replies_by_number)
{
    struct transfer_lab lab;
    transfer_lab_open(&lab, 1);
    struct retry_id id = {.id = SLICE_LITERAL("id")};
    struct retry_answer answer = {.protocol = 2, .reply = SLICE_LITERAL("+OK\r\n")};
    transfer_lab_start(&lab, 100);
    for (answer.number = 1; answer.number <= 400; answer.number++) {
        answer.index = answer.number;
        retry_store_keep(answer.number % 2 == 0 ? lab.source : lab.target, &id, &answer);
        if (answer.number % 200 == 0) {
            transfer_lab_level(&lab);
        }
    }
    CU_ASSERT_EQUAL(retry_store_last(lab.target, &id), 400);
    for (uint64_t number = 1; number <= 400; number++) {
        enum retry_state state = retry_store_find(lab.target, &id, number, 0, &answer);
        CU_ASSERT(state == RETRY_IS_DONE ? answer.index == number && number > 150
                                         : state == RETRY_IS_BEHIND && number < 250);
    }
    transfer_lab_close(&lab);
}

/* A busy large key gets many trials, and its move would never end if each began it again. */
UNIT_TEST(transfer, an_undone_change_of_a_large_value_sends_nothing)
{
    static const char *const changes[][2] = {{"HSET", "new 1"}, {"HDEL", "f1"}, {"HSET", "f2 x"}};
    struct transfer_lab lab;
    char key[16] = "k0";
    transfer_lab_open(&lab, 1);
    for (uint32_t i = 1; !slot_set_has(&lab.slots, hash_slot(slice_of_string(key))); i++) {
        (void)snprintf(key, sizeof(key), "k%u", i);
    }
    for (uint32_t i = 0; i < 1000; i++) {
        transfer_lab_run(&lab, "HSET %s f%u v", key, i);
    }
    transfer_lab_start(&lab, 1024);
    transfer_lab_level(&lab);
    for (size_t i = 0; i < sizeof(changes) / sizeof(changes[0]); i++) {
        struct journal_mark mark;
        keyspace_journal_begin(lab.source, &mark);
        transfer_lab_run(&lab, "%s %s %s", changes[i][0], key, changes[i][1]);
        keyspace_journal_undo(lab.source, &mark);
        CU_ASSERT_EQUAL(transfer_sender_progress(lab.sender).backlog_bytes, 0);
    }
    transfer_lab_run(&lab, "HDEL %s f5", key);
    transfer_lab_level(&lab);
    CU_ASSERT_EQUAL(transfer_lab_differences(&lab), 0);
    transfer_lab_close(&lab);
}

UNIT_TEST(transfer, an_entry_below_the_last_sent_one_arrives_after_xsetid)
{
    struct transfer_lab lab;
    transfer_lab_open(&lab, 1);
    transfer_lab_run(&lab, "XADD k 1 f v");
    transfer_lab_run(&lab, "XADD k 9 f v");
    transfer_lab_start(&lab, 1);
    transfer_lab_level(&lab);
    /* XSETID cannot go below the greatest deleted ID. XDEL raises that ID, but XTRIM does not. */
    transfer_lab_run(&lab, "XTRIM k MAXLEN 0");
    transfer_lab_run(&lab, "XSETID k 2");
    transfer_lab_run(&lab, "XADD k 3 f v");
    transfer_sender_finish(lab.sender);
    transfer_lab_level(&lab);
    CU_ASSERT_EQUAL(lab.refusals + transfer_lab_differences(&lab), 0);
    transfer_lab_close(&lab);
}
