/* test_salvage.c -- which entries of a damaged log are kept. */
#include <errno.h>
#include <unistd.h>

#include "lib/unit.h"
#include "storage/offline/offline.h"
#include "unit/storage/call_faults.h"
#include "unit/storage/small_data.h"

static struct fixture fixture;

static bool is_expected(const void *expected, uint64_t intact_index, uint64_t durable_index)
{
    (void)durable_index;
    return intact_index == *(const uint64_t *)expected;
}

static enum result salvage(uint64_t intact_index)
{
    return offline_salvage(&(struct offline_salvage){.directory = fixture.directory,
                                                     .disk_id = 5,
                                                     .accepts = is_expected,
                                                     .context = &intact_index});
}

static void damage_second_file(void)
{
    fixture_init(&fixture);
    small_log(&fixture, "#ab|cde|fg");
    fixture_sql_on(&fixture, "raft.db.1", "UPDATE log SET payload = x'00' WHERE idx = 5");
}

UNIT_TEST(salvage, the_log_ends_before_the_first_damaged_row_after_the_snapshot)
{
    damage_second_file();
    CU_ASSERT_EQUAL(salvage(0), RESULT_CONFLICT);
    CU_ASSERT(small_exists(&fixture, "raft.db.2") && !small_exists(&fixture, "salvaged-log"));
    CU_ASSERT(salvage(4) == RESULT_OK && small_log_is(fixture.directory, "#abc"));
    fixture_deinit(&fixture);

    damage_second_file();
    small_state(&fixture, "state.db", 5, "a1", 0);
    CU_ASSERT(salvage(8) == RESULT_OK && small_log_is(fixture.directory, "efg"));
    fixture_deinit(&fixture);
}

UNIT_TEST(salvage, entries_of_different_leaders_are_never_joined)
{
    for (int is_lost = 0; is_lost < 2; is_lost++) {
        struct raft_db db;
        fixture_init(&fixture);
        small_log(&fixture, "#ab|");
        fixture.term++;
        CU_ASSERT(small_log_open(&fixture, &db) == RESULT_OK &&
                  small_log_put(&fixture, &db, 3, "xy") == RESULT_OK);
        raft_db_close(&db, false);
        if (is_lost) {
            fixture_sql_on(&fixture, "raft.db.1", "DELETE FROM log WHERE idx = 3");
        }
        CU_ASSERT_EQUAL(salvage(is_lost ? 3 : 4), RESULT_OK);
        CU_ASSERT(small_log_is(fixture.directory, is_lost ? "#ab" : "#axy"));
        fixture_deinit(&fixture);
    }
}

UNIT_TEST(salvage, a_log_that_an_installed_snapshot_has_replaced_is_dropped)
{
    fixture_init(&fixture);
    small_log(&fixture, "#+abc");
    small_state(&fixture, "state.db", 2, "a1", 0);
    CU_ASSERT(salvage(2) == RESULT_OK && small_log_is(fixture.directory, ""));
    fixture_deinit(&fixture);
}

UNIT_TEST(salvage, an_interrupted_exchange_can_be_repeated)
{
    uint32_t skip = 0;
    for (bool has_failed = true; has_failed; skip++) {
        damage_second_file();
        call_faults_arm((struct call_fault){.calls = "rename", .error = EIO, .skip = skip});
        has_failed = salvage(4) != RESULT_OK;
        (void)call_faults_off();
        (void)usleep(1000); /* The folder for the old files is named after the millisecond. */
        CU_ASSERT(!has_failed || salvage(4) == RESULT_OK);
        CU_ASSERT(small_log_is(fixture.directory, "#abc"));
        fixture_deinit(&fixture);
    }
    CU_ASSERT(skip > 5);
}
