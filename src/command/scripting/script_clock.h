/* script_clock.h -- TIME in scripts: microseconds that never repeat.
 *
 * The log's clock has whole milliseconds, and all scripts of an entry share one reading. Rate
 * limiters use TIME as a unique name, so each script that asks gets at least one microsecond more
 * than the script before it.
 */
#ifndef QUORUM_COMMAND_SCRIPTING_SCRIPT_CLOCK_H
#define QUORUM_COMMAND_SCRIPTING_SCRIPT_CLOCK_H

#include "command/command.h"

/* Unix microseconds; 0: no script has asked yet. */
struct script_clock {
    int64_t applied_us; /* of the last applied script: replicated state, saved in snapshots */
    int64_t read_us;    /* of the last script that ran as a read on this node */
};

/* Returns the time of the script that context runs, in Unix microseconds, and advances the clock.
 * Call it once for a script. */
int64_t script_clock_take(const struct command_context *context);

/* A script that ran on another shard's clock has used keys here, and had this time. */
void script_clock_note(struct script_clock *clock, int64_t time_us);

#endif
