/* fake_shards.h -- canned nodes, one for each of three shards, that share a scripted catalog. */
#ifndef QUORUM_TESTS_UNIT_CLI_SHARD_FAKE_SHARDS_H
#define QUORUM_TESTS_UNIT_CLI_SHARD_FAKE_SHARDS_H

#include "cli/ctl_shards.h"
#include "unit/cli/canned_node.h"
#include "unit/cli/command_line.h"

enum { FAKE_SHARDS = 3, FAKE_MOVES = 32 };

/* A test reads and changes this only between commands. */
extern struct fake_shards {
    struct canned_node nodes[FAKE_SHARDS];
    struct ctl_shard shards[FAKE_SHARDS];
    const char *versions[FAKE_SHARDS];
    const char *modes[FAKE_SHARDS]; /* redis_mode */
    bool is_down[FAKE_SHARDS];      /* its node answers nothing but errors */
    uint32_t lock_ms[FAKE_SHARDS];  /* shard_oldest_lock_ms */
    bool is_disk_low[FAKE_SHARDS];
    bool is_report_coming; /* each silent_ms becomes 0 once it has been listed */
    const char *standing;
    const char *problem;
    struct ctl_move moves[FAKE_MOVES];
    uint32_t moves_count;
    /* What becomes of the next moves, separated by spaces; later ones are done. Besides outcomes:
     * "lost" is done, but node 0 goes down before it replies; "signal" raises SIGINT and runs until
     * it is cancelled; "early" is done, and the map shows that while it still runs. */
    const char *fates;
    bool is_locked;
} fake;

/* The slots of each shard. A move that is not frozen ends once it has been listed as running
 * while the lock was held. */
void fake_open(const char *first, const char *second, const char *third);
void fake_close(void);

/* Runs a command against the node of shard 0. */
struct unit_printed fake_run(const char *words, enum ctl_exit status, const char *out,
                             const char *errors);

#endif
