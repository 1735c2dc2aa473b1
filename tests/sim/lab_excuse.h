/* lab_excuse.h -- the exceptions of the simulator's oracles, and how often a search may need them.
 *
 * An oracle that accepts an outcome against its general rule reports that here. A search counts the
 * seeds that needed each exception, and fails above the ceiling, so that an exception for a rare
 * case cannot hide a common bug. Reporting does not change the course of a run.
 */
#ifndef QUORUM_TESTS_SIM_LAB_EXCUSE_H
#define QUORUM_TESTS_SIM_LAB_EXCUSE_H

#include <stdbool.h>
#include <stdint.h>

/* lab_excuse.c describes each one. */
enum lab_excuse {
    EXCUSE_SECOND_RUN,
    EXCUSE_OWN_WORK,
    EXCUSE_OTHER_WORK,
    EXCUSE_SLOW_CLIENT,
    EXCUSE_POSTPONED,
    EXCUSE_BACKLOG,
    EXCUSE_COLD_VALUE,
    EXCUSE_RESTARTED_SCRIPT,
    EXCUSE_DISTANT_SMALL_NODE,
    EXCUSE_SECOND_SHARD,
    EXCUSE_REMOVED_NODE,
    EXCUSE_REMOVED_TARGET,
    EXCUSE_DROPPED_DATA,
    EXCUSE_UPGRADE,
    EXCUSE_EARLY_LOGIN,
    EXCUSE_DELETED_USER,
    EXCUSE_REFUSED_SCRIPT,
    EXCUSE_UNSTORED_REPLY,
    EXCUSE_SLOW_CLOCK,
    EXCUSE_EARLY_RECORD,
    EXCUSE_STOPPED_ORIGIN,
    EXCUSE_HIDDEN_HANG,
    EXCUSE_SICK_REMOVAL,
    EXCUSE_LOST_DECISION,
    EXCUSE_RESTARTING_SURVIVOR,
    EXCUSE_CLOCK_SKEW,
    EXCUSE_LOST_MARK,
    EXCUSE_EMPTY_SHARD,
    EXCUSE_LEADERLESS_COPY,
    EXCUSE_WAITING_REPLAY,
    EXCUSE_SPREAD_DAMAGE,
    EXCUSE_UNWIPED_KEYS,
    LAB_EXCUSES,
};

/* Returns applies. Call it only for an outcome that the general rule does not accept. */
bool lab_excuse(enum lab_excuse excuse, bool applies);

/* Excuses up to allowed_ms of a delay beyond a time limit, and returns the rest. */
uint64_t lab_excuse_delay(enum lab_excuse excuse, uint64_t late_ms, uint64_t allowed_ms);

/* Adds 1 for each exception that was needed since the last call. */
void lab_excuse_collect(uint64_t seeds[LAB_EXCUSES]);

/* Prints this part of a search's summary, and returns how many counts are too high. */
uint32_t lab_excuse_print(const uint64_t seeds[LAB_EXCUSES], uint64_t runs);

#endif
