/* test_log_end.c -- a log that has lost its last commit is refused, and no other log is. */
#include <errno.h>
#include <stdio.h>

#include "lib/unit.h"
#include "storage/file/file_copy.h"
#include "unit/storage/call_faults.h"
#include "unit/storage/fixture.h"

enum { ENTRIES = 5, TERM = 7 };

static void prepare(struct fixture *fixture)
{
    fixture_init(fixture);
    CU_ASSERT_EQUAL_FATAL(fixture_open(fixture), RESULT_OK);
    fixture_put_hard_state(fixture, TERM, 0);
    fixture_append_many(fixture, ENTRIES);
}

static void copy(const struct fixture *fixture, const char *from, const char *to)
{
    char path[2 * FIXTURE_PATH_BYTES];
    (void)snprintf(path, sizeof(path), "%s", fixture_path(fixture, from));
    CU_ASSERT_EQUAL(file_copy(path, fixture_path(fixture, to)), RESULT_OK);
}

UNIT_TEST(log_end, a_lost_entry_truncation_vote_or_term_is_named)
{
    static const char *const losses[] = {"last entries", "last entries", "last vote", "last term"};
    for (uint64_t i = 0; i < 4; i++) {
        struct fixture fixture;
        prepare(&fixture);
        copy(&fixture, "raft.db", "old");
        copy(&fixture, "raft.db-wal", "old-wal");
        if (i == 0) {
            fixture_append(&fixture, "one more");
        } else if (i == 1) {
            fixture_overwrite(&fixture, 3, "another");
        } else {
            fixture_put_hard_state(&fixture, TERM + i - 2, 12);
        }
        fixture_close(&fixture);
        copy(&fixture, "old", "raft.db");
        copy(&fixture, "old-wal", "raft.db-wal");
        CU_ASSERT_EQUAL_FATAL(fixture_open(&fixture), RESULT_CORRUPT);
        CU_ASSERT(fixture_message_has(losses[i]));
        fixture_flip_byte(&fixture, "log-end", 40); /* Damaged evidence proves nothing. */
        CU_ASSERT_EQUAL(fixture_open(&fixture), RESULT_OK);
        fixture_deinit(&fixture);
    }
}

UNIT_TEST(log_end, without_space_for_the_evidence_the_log_grows_but_is_not_truncated)
{
    struct fixture fixture;
    prepare(&fixture);
    call_faults_arm((struct call_fault){
        .calls = "pwrite", .error = ENOSPC, .is_lasting = true, .in_any_thread = true});
    fixture_append_many(&fixture, 1);
    fixture_overwrite(&fixture, 3, "another");
    fixture_close(&fixture);
    call_faults_disarm();
    CU_ASSERT_EQUAL(fixture_open(&fixture), RESULT_OK);
    CU_ASSERT_EQUAL(fixture.last_index, ENTRIES + 1);
    fixture_deinit(&fixture);
}
