/* test_worker.c -- when a worker's thread wakes. */
#include <semaphore.h>

#include "lib/unit.h"
#include "storage/file/worker.h"

struct idle_turns {
    struct worker *worker;
    unsigned count;
    sem_t second;
};

static bool rouse_in_first_turn(void *context)
{
    struct idle_turns *turns = context;
    if (++turns->count == 1) {
        worker_rouse(turns->worker);
    } else {
        (void)sem_post(&turns->second);
    }
    return false;
}

/* The runner ends a test that waits for ever. */
UNIT_TEST(worker, a_rouse_during_an_idle_turn_causes_another_turn)
{
    struct idle_turns turns = {.count = 0};
    const struct worker_calls calls = {"test", .on_idle = rouse_in_first_turn, .context = &turns};
    (void)sem_init(&turns.second, 0, 0);
    CU_ASSERT_EQUAL_FATAL(worker_start(&calls, "test", &turns.worker), RESULT_OK);
    CU_ASSERT_EQUAL(sem_wait(&turns.second), 0);
    worker_stop(turns.worker);
    CU_ASSERT_EQUAL(turns.count, 2);
    worker_destroy(turns.worker);
    (void)sem_destroy(&turns.second);
}
