/* lab_excuse.c -- see lab_excuse.h. */
#include "sim/lab_excuse.h"

#include <stdio.h>

#include "base/min_max.h"
#include "sim/lab_floor.h"

/* A ceiling is a number of seeds in LAB_FLOOR_RUNS. It is at least twice the highest rate that was
 * measured with or without shards and cold values, and at least 10. */
static const struct {
    const char *words;
    uint64_t ceiling;
} rows[LAB_EXCUSES] = {
    [EXCUSE_SECOND_RUN] = {"late reply: the command ran again as a call", 10},
    [EXCUSE_OWN_WORK] = {"late reply: the client's own command was running", 10},
    [EXCUSE_OTHER_WORK] = {"late reply: a long command or a busy link held it up", 60},
    [EXCUSE_SLOW_CLIENT] = {"late reply: the client read slowly", 70},
    [EXCUSE_POSTPONED] = {"late reply: the command was postponed", 10},
    [EXCUSE_BACKLOG] = {"late reply: costly writes before it were being applied", 10},
    [EXCUSE_COLD_VALUE] = {"late reply: a read waited for the disk, or for a command after that",
                           10},
    [EXCUSE_RESTARTED_SCRIPT] = {"late reply: a script lost its locks after fetching further keys",
                                 10},
    [EXCUSE_DISTANT_SMALL_NODE] = {"late first commit: a small, distant voter was catching up", 10},
    [EXCUSE_SECOND_SHARD] = {"error: the command was taken before the second shard joined", 40},
    [EXCUSE_REMOVED_NODE] = {"error without a fault: the client's shard was removed", 10},
    [EXCUSE_REMOVED_TARGET] = {"error without a fault: a call went to a removed shard", 20},
    [EXCUSE_DROPPED_DATA] = {"error without a fault: a small node was loading a snapshot", 10},
    [EXCUSE_UPGRADE] = {"error: some nodes were not upgraded yet", 180},
    [EXCUSE_EARLY_LOGIN] = {"error: the node had not loaded its users", 10},
    [EXCUSE_DELETED_USER] = {"error: the client's user was deleted", 20},
    [EXCUSE_REFUSED_SCRIPT] = {"a full disk refused only the script of a transaction", 40},
    [EXCUSE_UNSTORED_REPLY] = {"a resent write had no stored reply", 30},
    [EXCUSE_SLOW_CLOCK] = {"old lock or decision: its origin may have a slower clock", 10},
    [EXCUSE_EARLY_RECORD] = {"old lock or decision: it began before a hang was known", 50},
    [EXCUSE_STOPPED_ORIGIN] = {"old lock: its origin was stopped and its home hung", 10},
    [EXCUSE_HIDDEN_HANG] = {"a hang was too late to be judged, after idle disks or commits", 20},
    [EXCUSE_SICK_REMOVAL] = {"a cut or hang was not judged, for lack of a shard or relay", 120},
    [EXCUSE_LOST_DECISION] = {"an acknowledged share was lost with its home's decision", 10},
    [EXCUSE_RESTARTING_SURVIVOR] = {"a restarting survivor delayed a replacement", 10},
    [EXCUSE_CLOCK_SKEW] = {"shares ran at different times, within the skew of log clocks", 20},
    [EXCUSE_LOST_MARK] = {"a mark of a removed shard did not reach the others", 10},
    [EXCUSE_EMPTY_SHARD] = {"the last point lacked an empty shard whose mark was 2 s late", 20},
    [EXCUSE_LEADERLESS_COPY] = {"a wiped or rolled back shard had no leader to check", 10},
    [EXCUSE_WAITING_REPLAY] = {"a replay was not compared, because a script awaited a permit", 30},
    [EXCUSE_SPREAD_DAMAGE] = {"a run was cut short, because an altered state had spread", 40},
    [EXCUSE_UNWIPED_KEYS] = {"starvation was not checked, because a FLUSHALL could still run", 110},
};

static bool is_needed[LAB_EXCUSES];

bool lab_excuse(enum lab_excuse excuse, bool applies)
{
    is_needed[excuse] |= applies;
    return applies;
}

uint64_t lab_excuse_delay(enum lab_excuse excuse, uint64_t late_ms, uint64_t allowed_ms)
{
    (void)lab_excuse(excuse, late_ms > 0 && allowed_ms > 0);
    return minus_u64(late_ms, allowed_ms);
}

void lab_excuse_collect(uint64_t seeds[LAB_EXCUSES])
{
    for (int i = 0; i < LAB_EXCUSES; i++) {
        seeds[i] += is_needed[i];
        is_needed[i] = false;
    }
}

uint32_t lab_excuse_print(const uint64_t seeds[LAB_EXCUSES], uint64_t runs)
{
    uint32_t over = 0;
    printf("seeds that needed an exception of an oracle:\n");
    for (int i = 0; i < LAB_EXCUSES; i++) {
        over += lab_ceiling_print(rows[i].ceiling, rows[i].words, seeds[i], runs);
    }
    return over;
}
