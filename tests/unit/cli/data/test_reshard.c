/* test_reshard.c -- who owns a slot at the cut of a backup, and what a restore rewrites. */
#include "base/limits.h"
#include "cli/ctl.h"
#include "cli/data/reshard_values.h"
#include "cli/data/shard_owners.h"
#include "lib/unit.h"

static struct shard_state states[2];
static char error[CTL_ERROR_BYTES];

/* Shard 0 has frozen the slots 100-199 for move 7, and shard 1 is in that phase of it. */
static void freeze(enum move_phase target_phase)
{
    shard_state_init(&states[0]);
    states[0].move = (struct move_report){.number = 7, .phase = MOVE_FROZEN};
    states[0].move_partner = 1;
    slot_set_add_range(&states[0].move_slots, (struct slot_range){100, 199});
    states[1] = (struct shard_state){.number = 1, .move = {.number = 7, .phase = target_phase}};
    if (target_phase == MOVE_ACCEPTED) {
        states[1].owned = states[0].move_slots;
    }
}

UNIT_TEST(reshard, frozen_slots_belong_to_the_target_once_it_has_accepted)
{
    freeze(MOVE_IMPORTING);
    CU_ASSERT(shard_owners_settle(states, 2, error));
    CU_ASSERT_EQUAL(slot_set_count(&states[0].owned), HASH_SLOTS);

    freeze(MOVE_ACCEPTED);
    CU_ASSERT(shard_owners_settle(states, 2, error));
    CU_ASSERT_EQUAL(slot_set_count(&states[0].owned), HASH_SLOTS - 100);
    CU_ASSERT_EQUAL(slot_set_count(&states[1].owned), 100);
}

UNIT_TEST(reshard, every_slot_needs_exactly_one_owner_in_one_cluster)
{
    freeze(MOVE_ACCEPTED);
    states[1].move.number = 6;
    CU_ASSERT_FALSE(shard_owners_settle(states, 2, error));
    CU_ASSERT_STRING_EQUAL(error, "shard 1 owns slots that another shard owns too");

    freeze(MOVE_IMPORTING);
    slot_set_remove(&states[0].owned, &states[0].move_slots);
    CU_ASSERT_FALSE(shard_owners_settle(states, 2, error));
    CU_ASSERT_STRING_EQUAL(error, "only 16284 of the 16384 slots are present");

    freeze(MOVE_ACCEPTED);
    states[1].cluster.bytes[0] = 1;
    CU_ASSERT_FALSE(shard_owners_settle(states, 2, error));
    CU_ASSERT_STRING_EQUAL(error, "shard 1 belongs to another cluster");

    shard_state_init(&states[0]);
    states[0].number = 1;
    CU_ASSERT_FALSE(shard_owners_settle(states, 1, error));
    CU_ASSERT_STRING_EQUAL(error, "shard 0 is missing");
}

UNIT_TEST(reshard, the_later_move_decides_between_two_owners)
{
    struct slot_set disputed = {{0}};
    freeze(MOVE_ACCEPTED);
    shard_owners_resolve(states, 2, &disputed);
    CU_ASSERT_EQUAL(slot_set_count(&disputed), 0);
    for (uint64_t number = 6; number <= 8; number++) {
        freeze(MOVE_ACCEPTED);
        states[0].move = (struct move_report){.number = number, .phase = MOVE_THAWED};
        shard_owners_resolve(states, 2, &disputed);
        CU_ASSERT(shard_owners_settle(states, 2, error));
        CU_ASSERT_EQUAL(slot_set_count(&disputed), 100);
        CU_ASSERT_EQUAL(slot_set_count(&states[1].owned), number <= 7 ? 100 : 0);
    }
}

UNIT_TEST(reshard, slots_are_spread_evenly_without_gaps)
{
    CU_ASSERT_EQUAL(reshard_place_slots((struct reshard_place){1, 3}, false).first, 5461);
    CU_ASSERT_EQUAL(reshard_place_slots((struct reshard_place){1, 3}, true).first, 5462);
    for (uint32_t round = 0; round < 2 * LIMIT_SHARDS; round++) {
        const uint32_t count = round / 2 + 1;
        uint32_t next = 0;
        for (uint32_t i = 0; i < count; i++) {
            struct slot_range range =
                reshard_place_slots((struct reshard_place){i, count}, round % 2 == 0);
            CU_ASSERT_EQUAL(range.first, next);
            CU_ASSERT(range.last + 1 - range.first - HASH_SLOTS / count <= 1);
            next = range.last + 1;
        }
        CU_ASSERT_EQUAL(next, HASH_SLOTS);
    }
}

UNIT_TEST(reshard, a_shifted_time_stays_a_time)
{
    CU_ASSERT_EQUAL(reshard_shift_time(5000, -300), 4700);
    CU_ASSERT_EQUAL(reshard_shift_time(5000, -9000), 1);
    CU_ASSERT_EQUAL(reshard_shift_time(STATE_ROW_NEVER, -300), STATE_ROW_NEVER);
    CU_ASSERT_EQUAL(reshard_shift_time(STATE_ROW_NEVER - 1, 1), STATE_ROW_NEVER - 1);
    CU_ASSERT_EQUAL(reshard_shift_time(STATE_ROW_NEVER - 1, 300), STATE_ROW_NEVER - 1);
}

UNIT_TEST(reshard, only_the_times_of_fields_are_shifted)
{
    struct buf out = {0};
    struct state_row row = {.type = STATE_ROW_PART,
                            .value = SLICE_LITERAL("\1f\2\x80\0\x80\0\x7f\1g\1v")};
    CU_ASSERT(reshard_shift_fields(&row, 2, &out));
    CU_ASSERT(slice_equals(buf_slice(&out), SLICE_LITERAL("\1f\2\x80\0\x80\0\x81\1\1g\1v")));
    row.value.size--;
    CU_ASSERT_FALSE(reshard_shift_fields(&row, 2, &out));
    buf_deinit(&out);
}

UNIT_TEST(reshard, replies_that_do_not_fit_count_as_forgotten)
{
    static const uint8_t full[2 + 4096] = {20, 10};
    struct buf record = {0};
    CU_ASSERT(reshard_merge_replies(&record, SLICE_LITERAL("\x0f\1new")));
    CU_ASSERT(reshard_merge_replies(&record, SLICE_LITERAL("\x05\2old")));
    CU_ASSERT(slice_equals(buf_slice(&record), SLICE_LITERAL("\x0f\2oldnew")));

    CU_ASSERT(reshard_merge_replies(&record, slice_of(full, sizeof(full))));
    CU_ASSERT_EQUAL(buf_size(&record), sizeof(full));
    CU_ASSERT_EQUAL(buf_slice(&record).bytes[0], 20);
    CU_ASSERT_EQUAL(buf_slice(&record).bytes[1], 15);
    CU_ASSERT_FALSE(reshard_merge_replies(&record, SLICE_LITERAL("\x80")));
    buf_deinit(&record);
}
