/* test_transfer_blocks.c -- moves of values in blocks, with splices that no single type makes. */
#include "base/level.h"
#include "command/transfer/transfer_record.h"
#include "kv/block/blocks.h"
#include "kv/keyspace/keyspace_change.h"
#include "kv/keyspace/keyspace_journal.h"
#include "lib/unit.h"
#include "unit/command/transfer/transfer_lab.h"

#define KEY SLICE_LITERAL("k")

/* Creates, edits and removes blocks. A change may also do nothing but report a command. */
static void splice_at_random(struct transfer_lab *lab, uint32_t numbers)
{
    struct keyspace_change change;
    struct container *container =
        keyspace_change_begin(&change, lab->source, 0, KEY, VALUE_TYPE_BLOOM);
    blocks_tell_command(container, "ANY", NULL, 0);
    for (uint64_t left = prng_below(&lab->prng, 4); left > 0; left--) {
        const uint64_t bytes[] = {prng_next(&lab->prng), prng_next(&lab->prng)};
        struct block_range range = {.number = (uint32_t)prng_below(&lab->prng, numbers)};
        const size_t size = blocks_get(container, range.number).size;
        range.offset = (uint32_t)prng_below(&lab->prng, size + 1);
        range.size = (uint32_t)prng_below(&lab->prng, size - range.offset + 1);
        if (prng_below(&lab->prng, 3) == 0) {
            blocks_put(container, range.number, slice_of(NULL, 0));
        } else {
            blocks_splice(container, range, slice_of(bytes, prng_below(&lab->prng, sizeof(bytes))));
        }
    }
    (void)keyspace_change_end(&change);
}

UNIT_TEST(transfer_blocks, the_target_ends_with_the_same_blocks)
{
    for (uint32_t seed = 1; seed < 200; seed += 2) {
        struct transfer_lab lab;
        transfer_lab_open(&lab, seed);
        for (uint32_t i = 0; i < 100; i++) {
            struct journal_mark mark;
            keyspace_set_applied_index(lab.source, i + 1);
            keyspace_journal_begin(lab.source, &mark);
            splice_at_random(&lab, 1 + seed % 30 + i / 10);
            (i % 5 == 0 ? keyspace_journal_undo : keyspace_journal_keep)(lab.source, &mark);
            if (i == 50) {
                transfer_lab_start(&lab, 1);
            } else if (i > 50) {
                transfer_sender_step(lab.sender, &lab.records, 1 + seed % 50);
                transfer_lab_deliver(&lab);
            }
        }
        transfer_sender_finish(lab.sender);
        transfer_lab_level(&lab);
        CU_ASSERT_EQUAL(lab.refusals + transfer_lab_differences(&lab), 0);
        transfer_lab_close(&lab);
    }
}

UNIT_TEST(transfer_blocks, an_older_target_is_sent_nothing)
{
    struct transfer_lab lab;
    transfer_lab_open(&lab, 2);
    keyspace_set_applied_index(lab.source, 1);
    while (keyspace_keys_count(lab.source, 0) == 0) {
        splice_at_random(&lab, 3);
    }
    transfer_lab_start(&lab, 1);
    transfer_sender_set_target_level(lab.sender, LEVEL_MODULE_TYPES - 1);
    transfer_sender_step(lab.sender, &lab.records, 4096);
    const struct transfer_progress progress = transfer_sender_progress(lab.sender);
    CU_ASSERT(progress.needs_level && progress.is_spoiled && !progress.is_level);
    CU_ASSERT_EQUAL(buf_size(&lab.records), 0);
    transfer_lab_close(&lab);
}

UNIT_TEST(transfer_blocks, an_older_target_refuses_a_newer_type)
{
    static const uint8_t body[] = {VALUE_TYPE_BLOOM, OPERATION_SPLICE, 0, 0, 0, 1, 'x'};
    for (uint64_t seed = 1; seed <= 2; seed++) {
        struct transfer_lab lab;
        transfer_lab_open(&lab, seed);
        record_put(&lab.records, &(struct transfer_record){RECORD_ELEMENTS, 0, KEY,
                                                           slice_of(body, sizeof(body))});
        transfer_lab_deliver(&lab);
        CU_ASSERT_EQUAL(lab.refusals, keyspace_level(lab.target) < LEVEL_MODULE_TYPES);
        transfer_lab_close(&lab);
    }
}

UNIT_TEST(transfer_blocks, a_splice_must_fit_its_block)
{
    static const uint8_t zeros[BLOCK_BYTES_MAX];
    static const struct {
        uint64_t number, offset, removed, added;
        bool is_good;
    } cases[] = {
        {0, 0, 0, 10, true},
        {0, 11, 0, 1, false},
        {0, 5, 6, 1, false},
        {0, 5, UINT64_MAX - 4, 1, false},
        {0, UINT64_C(1) << 32, 0, 1, false},
        {1, 0, 1, 1, false},
        {BLOCK_NUMBERS, 0, 0, 1, false},
        {0, 10, 0, BLOCK_BYTES_MAX - 9, false},
        {0, 10, 0, BLOCK_BYTES_MAX - 10, true},
    };
    struct transfer_lab lab;
    struct buf body = {0};
    transfer_lab_open(&lab, 1);
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        buf_clear(&body);
        buf_append(&body, (uint8_t[]){VALUE_TYPE_BLOOM, OPERATION_SPLICE}, 2);
        bytes_put_varint(&body, cases[i].number);
        bytes_put_varint(&body, cases[i].offset);
        bytes_put_varint(&body, cases[i].removed);
        bytes_put_slice(&body, slice_of(zeros, cases[i].added));
        record_put(&lab.records,
                   &(struct transfer_record){RECORD_ELEMENTS, 0, KEY, buf_slice(&body)});
        lab.refusals = 0;
        transfer_lab_deliver(&lab);
        CU_ASSERT_EQUAL(lab.refusals, !cases[i].is_good);
    }
    buf_deinit(&body);
    transfer_lab_close(&lab);
}

/* The stream changes before the move or during it, and travels whole or in pieces. */
UNIT_TEST(transfer_blocks, an_older_target_gets_no_later_stream)
{
    static const char *const changes[] = {"XADD k IDMP p i * f v", "XNACK k g FAIL IDS 1 1 FORCE"};
    for (uint32_t i = 0; i < 16; i++) {
        const bool is_during = (i & 2) != 0;
        const bool knows_level = (i & 4) != 0;
        struct transfer_lab lab;
        transfer_lab_open(&lab, 2);
        transfer_lab_run(&lab, "XADD k 1 f v");
        transfer_lab_run(&lab, "XGROUP CREATE k g 0");
        transfer_lab_start(&lab, (i & 8) != 0 ? 1 : 4096);
        transfer_sender_set_target_level(lab.sender, LEVEL_LATER_STREAMS - knows_level);
        if (is_during) {
            transfer_lab_level(&lab);
        }
        transfer_lab_run(&lab, "%s", changes[i & 1]);
        for (uint32_t step = 0; step < 4; step++) {
            transfer_sender_step(lab.sender, &lab.records, 4096);
        }
        transfer_lab_deliver(&lab);
        CU_ASSERT_EQUAL(transfer_sender_progress(lab.sender).needs_level, knows_level);
        CU_ASSERT_EQUAL(lab.refusals, !knows_level);
        transfer_lab_close(&lab);
    }
}
