/* fake_clock.h -- a clock that moves only when the code under test waits, or when a test says so.
 *
 * It replaces clock_gettime and poll in this program. Both work as usual in other threads, and
 * while the clock is not started, except that CLOCK_MONOTONIC_COARSE then stays at 0. That clock
 * times the archive's progress lines, which would change a command's output on a slow machine.
 */
#ifndef QUORUM_TESTS_UNIT_CLI_FAKE_CLOCK_H
#define QUORUM_TESTS_UNIT_CLI_FAKE_CLOCK_H

#include <stdint.h>

/* What every clock shows at the start. */
#define FAKE_CLOCK_START_MS INT64_C(1000000000000)

/* Starts it for the calling thread. */
void fake_clock_start(void);
void fake_clock_stop(void);

/* Any thread may call these. */
void fake_clock_advance(int64_t ms);
int64_t fake_clock_elapsed_ms(void);

#endif
