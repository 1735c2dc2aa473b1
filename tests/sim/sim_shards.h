/* sim_shards.h -- one run of the simulator with two to four shards, whose slots move all the time.
 *
 * Each shard is a lab with the faults of sim_chaos.h, except for altered states. The network
 * between the shards has faults of its own, and some faults are aimed at the steps of a move or of
 * a transaction. One run in eight has no faults: its plain clients may then get no error. The same
 * holds in every run once it has come to rest, while the clients contend for one key. About
 * one run in four begins with nodes of version 0.3.0, which are replaced one by one
 * (sim_upgrade.h).
 *
 *     sim_shards.c         the run, and the faults between shards
 *     sim_shards_mover.c   the operator, who adds, drains and removes shards, and moves slots
 *     sim_shards_delays.c  faults that let one transaction overtake another
 *     sim_shards_sickness.c lasting cuts between two shards, and hung majorities
 *     sim_shards_oracle.c  who serves each slot, and what must hold in the end
 *     sim_shards_points.c  what must hold in each point of an archive (sim_archive.h)
 *     sim_shards_summary.c the counts of a search, and their floors
 *     sim_crowd.c          all clients
 *
 * A run fails unless:
 *
 *   - the transactions on lists are strictly serializable, and pipelines take effect in order;
 *   - the accounts always sum to zero, and EXEC never runs after a watched key has changed;
 *   - no read sees a part of an MSET or DEL, and a script sees all its keys at one instant;
 *   - the other commands are linearizable, and at most one shard serves a slot at any moment;
 *   - no fencing token falls, no expired key returns, and no write or pop takes effect twice;
 *   - during a lasting cut or hang, the locks and decision records of healthy shards end in time,
 *     except those from before a hang could be reported;
 *   - after the faults, every move ends, no hidden key is left, and all catalogs agree;
 *   - no lock or decision record is left 5 seconds after all shards have leaders and all clients
 *     have answers, and each writer then commits twice while all contend for one key;
 *   - without faults, no client gets CLUSTERDOWN or UNKNOWN, and no plain client gets TRYAGAIN,
 *     except while the second shard joins or a shard is removed.
 *
 * A search of 150 seeds or more also fails if one of its counts is too low. linear/serial.h is the
 * checker of transactions, which 'linear --serial FILE' also runs on files.
 */
#ifndef QUORUM_TESTS_SIM_SIM_SHARDS_H
#define QUORUM_TESTS_SIM_SIM_SHARDS_H

#include "sim/sim_run.h"

/* As sim_run. */
uint64_t sim_shards_run(uint64_t seed, struct sim_totals *totals, struct buf *history);

/* Prints what the runs have exercised, and returns how many of the counts are too low. */
uint32_t sim_shards_print(const struct sim_totals *totals);

#endif
