/* sim_slow_disks.c -- see sim_slow_disks.h. */
#include "sim/sim_slow_disks.h"

#include "replica/service.h"

enum { WRITE_MS_MIN = 200, WRITE_MS_MAX = 1200, ELECTED_MS_MAX = 60000 };

void sim_slow_disks_check(struct lab *lab)
{
    struct lab_node *leader = lab_leader(lab);
    if (leader == NULL || !lab->options.timers.follows_round_trips) {
        return;
    }
    uint32_t voters = 0;
    for (uint32_t i = 0; i < lab->nodes_count; i++) {
        struct lab_node *node = &lab->nodes[i];
        voters += lab_is_live(node) && replica_raft_status(node->replica)->is_voter;
        if (prng_below(&lab->prng, 4) > 0) {
            node->disk.delay_ms_min =
                WRITE_MS_MIN + prng_below(&lab->prng, WRITE_MS_MAX - WRITE_MS_MIN);
            lab->faults.counts[LAB_DISK_SLOW]++;
        }
    }
    if (voters >= 3) {
        lab_crash(leader);
        if (lab_run_to_leader(lab, ELECTED_MS_MAX) == NULL) {
            lab_fail(lab, "no leader is elected on slow disks");
        }
    }
}
