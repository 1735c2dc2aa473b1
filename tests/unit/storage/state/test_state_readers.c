/* test_state_readers.c -- saves overtake copies and visits, which still get the state that they
 * asked for. */
#include <poll.h>
#include <semaphore.h>

#include "lib/unit.h"
#include "storage/state/state_files.h"
#include "unit/storage/state/state_fixture.h"

struct seen {
    uint64_t index;
    uint32_t files_count;
    uint32_t order;
};

static uint32_t visits_count;

static void hold_thread(const struct state_files *files, void *context)
{
    (void)files;
    (void)sem_wait(context);
}

static void look(const struct state_files *files, void *context)
{
    *(struct seen *)context = (struct seen){files->meta.index, files->count, ++visits_count};
}

static void submit_save(struct state_fixture *fixture, uint64_t index)
{
    state_store_begin(fixture->store);
    state_fixture_work(fixture, index);
    state_fixture_put(fixture);
    fixture->meta.index = index;
    state_store_commit(fixture->store, &fixture->meta);
}

UNIT_TEST(state_readers, a_save_does_not_wait_for_a_merge_that_a_reader_needs)
{
    struct state_fixture fixture;
    struct seen merged = {0};
    struct seen plain = {0};
    sem_t gate;
    (void)sem_init(&gate, 0, 0);
    state_fixture_init(&fixture);
    CU_ASSERT_EQUAL_FATAL(state_fixture_open(&fixture), RESULT_OK);
    state_store_visit(fixture.store, false, hold_thread, &gate);
    submit_save(&fixture, 1);
    submit_save(&fixture, 2);
    state_store_copy(fixture.store, fixture_path(&fixture.base, "copy"));
    submit_save(&fixture, 3);
    state_store_visit(fixture.store, true, look, &merged);
    submit_save(&fixture, 4);
    state_store_visit(fixture.store, false, look, &plain);
    (void)sem_post(&gate);
    while (!fixture.outcome.is_copy_done) {
        struct pollfd ready = {.fd = state_store_descriptor(fixture.store), .events = POLLIN};
        CU_ASSERT_EQUAL_FATAL(poll(&ready, 1, FIXTURE_WAIT_MS_MAX), 1);
        state_store_completed(fixture.store, &fixture.outcome);
    }
    CU_ASSERT_EQUAL(fixture.outcome.copy_result, RESULT_OK);
    CU_ASSERT_EQUAL(fixture.outcome.copy_index, 2);
    CU_ASSERT_EQUAL(fixture.outcome.index, 4);
    uint64_t reported_hash = fixture.outcome.copy_hash;
    state_fixture_reload(&fixture);
    CU_ASSERT(plain.index == 4 && plain.files_count == 5 && plain.order < merged.order);
    CU_ASSERT(merged.index == 3 && merged.files_count == 1);
    CU_ASSERT(state_fixture_worked(&fixture, 4));

    uint64_t bytes = 0;
    uint64_t hash = 0;
    state_fixture_close(&fixture);
    const char *path = fixture_path(&fixture.base, "copy");
    CU_ASSERT_EQUAL(state_file_hash(path, &bytes, &hash), RESULT_OK);
    CU_ASSERT_EQUAL(hash, reported_hash);
    CU_ASSERT_EQUAL(state_file_install(&fixture.options, path), RESULT_OK);
    CU_ASSERT_EQUAL_FATAL(state_fixture_open(&fixture), RESULT_OK);
    CU_ASSERT_EQUAL(state_fixture_load(&fixture), RESULT_OK);
    CU_ASSERT(fixture.found.index == 2 && state_fixture_worked(&fixture, 2));
    state_fixture_deinit(&fixture);
}
