/* test_archive_choice.c -- which point a restore chooses for an index. */
#include "archive/archive_choice.h"

#include "archive/archive_log.h"
#include "lib/unit.h"
#include "unit/cli/archive/clock_archive.h"

static bool is_chosen_by_index(const struct archive_point *point, uint32_t shard)
{
    struct archive_choice choice = {.archive = archive};
    const struct archive_request request = {.has_index = true,
                                            .index = point->parts[shard].cut,
                                            .names_shard = true,
                                            .group.number = shard};
    return archive_choice_make(&choice, &request) && choice.chosen.point.number == point->number &&
           choice.chosen.point.parts[0].idle_from == point->parts[0].idle_from;
}

UNIT_TEST(archive_choice, finds_an_index_from_before_the_absence_of_its_shard)
{
    begin();
    run(0, 0, 20);
    for (uint32_t i = 3; i + 1 < count; i++) {
        points[i].count = 1;
    }
    put_points();
    CU_ASSERT(archive_set_put(&archive, points));
    for (uint32_t i = 0; i < count; i++) {
        CU_ASSERT(points[i].count == 1 || is_chosen_by_index(&points[i], 1));
    }
    end();
}

UNIT_TEST(archive_choice, needs_no_log_after_an_idle_point_of_one_shard)
{
    begin();
    run(0, 0, 4);
    for (uint32_t i = 0; i < count; i++) {
        points[i].count = 1;
        points[i].parts[0].idle_from = 1;
    }
    put_points();
    CU_ASSERT(is_chosen_by_index(&points[1], 0) && is_chosen_by_index(&points[count - 1], 0));
    end();
}

UNIT_TEST(archive_choice, reads_past_an_idle_point_if_the_index_is_later)
{
    begin();
    run(0, 0, 1);
    const struct archive_part *part = points[0].parts;
    const struct archive_tree log = archive_tree_of(&archive, ARCHIVE_LOG, &part->group);
    struct archive_choice choice = {.archive = archive};
    struct archive_object object;
    struct buf entries = {0};
    points[0].count = 1;
    points[0].parts[0].idle_from = 1;
    put_points();
    for (uint64_t index = 2; index <= 4; index++) {
        entry_run_put(&entries, &(struct raft_entry){index, 1, RAFT_ENTRY_NOOP, 0, NULL});
    }
    CU_ASSERT(archive_segment_put(&log, &part->group, &(struct archive_span){2, 4, 1, 0, 1},
                                  buf_slice(&entries), &object));
    CU_ASSERT(
        archive_choice_make(&choice, &(struct archive_request){.has_index = true, .index = 3}));
    CU_ASSERT_EQUAL(archive_part_stored(choice.chosen.point.parts).cut, 3);
    buf_deinit(&entries);
    end();
}

/* A suspended archiver has published a point without shard 0 among those of its standby. */
UNIT_TEST(archive_choice, a_name_selects_its_point_despite_a_stale_batch)
{
    begin();
    run(0, 0, 4);
    points[0].parts[0].mark.basis = 1;
    points[2].parts[0] = points[0].parts[0];
    put_points();
    struct archive_choice choice = {.archive = archive};
    const struct archive_request request = {
        .has_index = true, .names_shard = true, .index = points[1].parts[0].cut};
    CU_ASSERT(archive_choice_make(&choice, &request));
    CU_ASSERT_EQUAL(choice.chosen.point.number, points[1].number);
    end();
}
