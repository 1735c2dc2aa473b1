/* campaign.h -- the settings of one run of faults. */
#ifndef QUORUM_TESTS_CHAOS_CAMPAIGN_H
#define QUORUM_TESTS_CHAOS_CAMPAIGN_H

#include <stdbool.h>
#include <stdint.h>

/* A run with fewer answers has tested too little. */
enum { CAMPAIGN_OPERATIONS_MIN_A_SECOND = 5 };

struct campaign {
    const char *binary;
    char directory[128];
    uint64_t seed;
    uint64_t seconds;
    uint32_t clients_count;
    bool is_sharded;
    bool can_mount;       /* small disks, that can be full */
    const char *released; /* program of some nodes; NULL: the same */
};

/* shards/run.c: one run with three shards. It fails as check.h describes. */
void campaign_run_sharded(const struct campaign *campaign);

#endif
