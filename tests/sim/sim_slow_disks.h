/* sim_slow_disks.h -- a cluster must replace its leader while its disks stay slow. */
#ifndef QUORUM_TESTS_SIM_SIM_SLOW_DISKS_H
#define QUORUM_TESTS_SIM_SIM_SLOW_DISKS_H

#include "sim/lab.h"

/* For a cluster at rest, after all other checks. It leaves the former leader down. */
void sim_slow_disks_check(struct lab *lab);

#endif
