/* sim_shards_summary.c -- what the runs with shards have exercised. */
#include "sim/sim_shards.h"

#include <inttypes.h>
#include <stdio.h>

#include "sim/lab_floor.h"

static const struct {
    int index;
    const char *words;
    struct lab_floor floor;
} rows[] = {
    {SIM_MOVES + MOVE_DONE, "moves completed", {1000, 6690, 14}},
    {SIM_MOVES + MOVE_CANCELLED, "moves rolled back: cancelled", {25, 881, 2.8}},
    {SIM_MOVES + MOVE_LEADER_CHANGED, "moves rolled back: the leader changed", {25, 294, 1.3}},
    {SIM_MOVES + MOVE_TIMED_OUT, "moves rolled back: timed out", {0, 19, 1.1}},
    {SIM_MOVES + MOVE_FLUSHED, "moves rolled back: flushed", {0, 441, 3.2}},
    {SIM_THAWED, "rollbacks of frozen slots", {10, 521, 2.3}},
    {SIM_JOINED, "shards joined", {500, 3390, 3.7}},
    {SIM_REMOVED, "shards removed", {25, 506, 1.8}},
    {SIM_COPIES, "copies of a shard started beside it", {100, 377, 1}},
    {SIM_ROLLBACKS, "shards restarted on old disks", {10, 69, 1}},
    {SIM_WIPES, "shards wiped", {50, 327, 1}},
    {SIM_REPLACED, "lost shards replaced", {200, 251, 1}},
    {SIM_REPLACED_FIRST, "lost shards replaced: shard 0", {20, 100, 1}},
    {SIM_REPLACED_IN_PLACE, "lost shards replaced: at their own addresses", {20, 87, 1}},
    {SIM_REPLACED_FROZEN, "frozen slots that waited for a lost shard", {5, 46, 1}},
    {SIM_REPLACED_FINISHED, "transactions completed after a replacement", {10, 58, 1.4}},
    {SIM_REPLACED_UNLOCKED, "transactions unlocked after a replacement", {25, 212, 2.3}},
    {SIM_REPLACE_RERUNS, "replacements that were run again", {25, 92, 2.3}},
    {SIM_REDIRECTS, "MOVED replies", {5000, 51600, 126}},
    {SIM_TOKENS, "fencing tokens compared", {5000, 69900, 106}},
    {SIM_POPS, "jobs taken by blocking pops", {500, 5480, 11}},
    {SIM_POP_LOCKS, "sightings of new pop locks", {500, 2800, 50}},
    {SIM_NUMBERED, "numbered writes", {2500, 38500, 151}},
    {SIM_APPENDS, "transactions on lists", {5000, 147000, 284}},
    {SIM_WATCHED, "transactions on lists after WATCH", {250, 5910, 16}},
    {SIM_RESENT, "numbered pipelines resent", {250, 1490, 8.7}},
    {SIM_TRANSFERS, "transfers", {2500, 31200, 63}},
    {SIM_AUDITS, "audits of all accounts", {1000, 9310, 23}},
    {SIM_FLUSHES, "flushes and swaps", {250, 1640, 16}},
    {SIM_COMMITS, "two-phase commits", {2500, 81900, 229}},
    {SIM_CONFLICTS, "conflicts with a lock", {1000, 228000, 668}},
    {SIM_QUEUED, "tries that queued for their locks", {250, 38700, 144}},
    {SIM_CHASES, "scripts that followed pointers", {2500, 21500, 49}},
    {SIM_ESCAPES, "escapes from a shard", {500, 7900, 21}},
    {SIM_ROUNDS, "rounds of further locks and trials", {1000, 13700, 55}},
    {SIM_RESTARTS, "restarts of scripts", {250, 1620, 8.5}},
    {SIM_SHARD_LOCKS, "tries that locked a whole shard", {50, 3810, 29}},
    {SIM_CLUSTER_LOCKS, "tries that locked all shards", {50, 3810, 29}},
    {SIM_HAULS, "large values renamed", {100, 259, 6.3}},
    {SIM_SKETCHED, "increments in JSON and sketches", {250, 1880, 9.5}},
    {SIM_QUERIES, "search queries compared with a scan", {1000, 7150, 58}},
    {SIM_HIDING_RUNS, "runs with hidden values", {15, 75, 1}},
    {SIM_SHARED_COMMITS, "commits with shared locks", {2500, 43300, 161}},
    {SIM_JOINED_COMMITS,
     "commits with shared locks: of one shard, which joined others",
     {100, 8450, 44}},
    {SIM_QUEUED_COMMITS, "commits with shared locks: after queueing", {100, 6240, 30}},
    {SIM_REHOMED_COMMITS,
     "commits with shared locks: at another home than shard 0",
     {25, 3740, 58}},
    {SIM_MERGED_JOINTS, "joints of several clients", {100, 3930, 19}},
    {SIM_LENT_PIPELINES, "pipelines on lent values", {250, 3310, 11}},
    {SIM_GROUPED_COMMITS, "scripts that committed in another client's run", {100, 472, 3}},
    {SIM_IDLE_POLLS, "polls without locks", {250, 1500, 24}},
    {SIM_MIXED_PIPELINES, "deep pipelines of split commands, MULTI and scripts", {250, 1060, 4.5}},
    {SIM_STALE_READS, "reads refused as stale", {250, 1700, 6.6}},
    {SIM_BLANK_READS, "reads of keys that were deleted together", {1000, 12600, 66}},
    {SIM_UPGRADE_RUNS, "runs with an upgrade from 0.3.0", {100, 238, 1}},
    {SIM_UPGRADE_COMMITS, "two-phase commits during an upgrade", {500, 5340, 154}},
    {SIM_UPGRADE_REFUSALS, "commands refused during an upgrade", {0, 342, 20}},
    {SIM_RECOVERED, "transactions ended by recovery", {25, 2880, 13}},
    {SIM_LASTING_CUTS, "lasting cuts between two shards", {20, 49, 1}},
    {SIM_DETOURED, "lasting cuts between two shards: messages for detours", {25000, 146000, 6000}},
    {SIM_HUNG_MAJORITIES, "hung majorities", {25, 82, 1}},
    {SIM_SICK_COMMITS, "two-phase commits during those cuts and hangs", {1000, 4200, 200}},
    {SIM_POINTS, "points of archives restored", {750, 9200, 185}},
    {SIM_MOVING_POINTS, "points of archives restored: with frozen slots", {25, 938, 47}},
    {SIM_SETTLED_SHARES, "shares run in restored points", {100, 3200, 150}},
    {SIM_SETTLED_SHARED, "shares run in restored points: of shared locks", {50, 2240, 133}},
    {SIM_OMITTING_POINTS, "points of archives restored: without an empty shard", {100, 638, 28}},
    {SIM_REUSING_POINTS,
     "points of archives restored: with an earlier part of shard 0",
     {50, 1000, 102}},
    {SIM_RECEIPT_SHARES,
     "locks to settle in points with an earlier part of shard 0",
     {25, 1400, 385}},
    {SIM_CROSSING_RUNS, "runs with two-phase commits", {500, 936, 1}},
    {SIM_FAULTLESS_RUNS, "runs without faults", {25, 150, 1}},
};

uint32_t sim_shards_print(const struct sim_totals *totals)
{
    uint32_t under = 0;
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        under += lab_floor_print(&rows[i].floor, rows[i].words, totals->shards[rows[i].index],
                                 totals->shard_squares[rows[i].index], totals->runs);
    }
    uint64_t faults = 0;
    for (int i = 0; i < LAB_MIXED_EXEC; i++) {
        faults += totals->faults.counts[i];
    }
    printf("  %12" PRIu64 " nodes crashed\n  %12" PRIu64 " faults in all\n",
           totals->faults.counts[LAB_NODE_CRASHED], faults);
    return under;
}
