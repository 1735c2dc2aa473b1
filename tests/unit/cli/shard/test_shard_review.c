/* test_shard_review.c -- whether the targets of a plan have room for it. */
#include "cli/shard/shard_review.h"

#include "lib/unit_text.h"

enum { MIB = 1024 * 1024 };

UNIT_TEST(shard_review, each_target_needs_room_only_for_its_own_moves)
{
    static struct shard_weights weights;
    static struct ctl_shard list[] = {{.number = 0},
                                      {.number = 1, .memory_limit_bytes = 100 * MIB},
                                      {.number = 2, .memory_limit_bytes = 100 * MIB}};
    static const struct ctl_shards shards = {.shards = list, .count = 3};
    struct planned_move moves[] = {{.to = 1, .bytes = 60 * MIB}, {.to = 2, .bytes = 60 * MIB}};
    const struct shard_plan plan = {.moves = moves, .count = 2};
    CU_ASSERT(shard_review_memory(&shards, &weights, &plan));
    moves[0].to = 2;
    unit_capture_begin();
    const bool has_room = shard_review_memory(&shards, &weights, &plan);
    EXPECT_TEXT(unit_capture_end().errors, "...shard 2 would receive about 120...");
    CU_ASSERT_FALSE(has_room);
}
