/* script_clock.c -- see script_clock.h. */
#include "command/scripting/script_clock.h"

#include "base/level.h"

/* When the system clocks are set back by up to this much, TIME waits for them. It follows a larger
 * correction, so that a date that was once wrong does not freeze it. Replicated behaviour. */
#define WAIT_US_MAX (INT64_C(60) * 1000 * 1000)

static int64_t later_than(int64_t last_us, int64_t now_us)
{
    return last_us >= now_us && last_us - now_us <= WAIT_US_MAX ? last_us + 1 : now_us;
}

int64_t script_clock_take(const struct command_context *context)
{
    struct script_clock *clock = context->clock;
    if (context->is_rerun) {
        return clock->applied_us; /* its applied run has just taken this one */
    }
    /* The log's clock stands still between entries, so a read needs the estimate. */
    int64_t now_us = (context->estimate_ms - keyspace_epoch(context->keyspace)) * 1000;
    if (!context->is_applied) {
        clock->read_us = later_than(clock->read_us, later_than(clock->applied_us, now_us));
        return clock->read_us;
    }
    if (keyspace_level(context->keyspace) < LEVEL_SCRIPT_CLOCK) {
        return now_us;
    }
    clock->applied_us = later_than(clock->applied_us, now_us);
    return clock->applied_us;
}

void script_clock_note(struct script_clock *clock, int64_t time_us)
{
    clock->applied_us = later_than(clock->applied_us - 1, time_us); /* it takes no time itself */
}
