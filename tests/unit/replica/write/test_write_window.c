/* test_write_window.c -- how a write window follows the commit rate. */
#include "replica/write/write_window.h"
#include "unit/replica/lone.h"

enum { WINDOW_BYTES = 1024 * 1024 };

static uint64_t limit_after(struct write_window *window, uint64_t bytes, uint64_t took_ms)
{
    write_window_adapt(
        window, lone,
        (struct window_sample){.bytes = bytes, .total_bytes = WINDOW_BYTES, .took_ms = took_ms});
    return window->bytes_max;
}

UNIT_TEST(replica_write_window, a_write_that_just_catches_a_commit_at_most_doubles_the_window)
{
    struct write_window window = {.bytes_max = WRITE_WINDOW_FIRST_BYTES};
    lone_open(3);
    const uint64_t usual = limit_after(&window, WINDOW_BYTES, WRITE_WINDOW_QUEUE_MS);
    CU_ASSERT(limit_after(&window, 100, 2) < 2 * usual);
    CU_ASSERT(limit_after(&window, WINDOW_BYTES, 2) > 10 * usual);
    CU_ASSERT(limit_after(&window, 100, 4 * WRITE_WINDOW_QUEUE_MS) < usual / 2);
    lone_close();
}
