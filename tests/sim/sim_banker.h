/* sim_banker.h -- clients of a run with shards that transfer amounts between accounts.
 *
 * They transfer with MULTI, with a script, or with WATCH. Every read of all accounts must sum to
 * zero. A transfer with WATCH also watches a lease, which is a key that expires and is renamed, and
 * its EXEC must find all watched keys as they were. No lease may be left in the end.
 */
#ifndef QUORUM_TESTS_SIM_SIM_BANKER_H
#define QUORUM_TESTS_SIM_SIM_BANKER_H

#include "sim/sim_asker.h"

/* What the bankers share. */
struct sim_bank {
    uint32_t accounts_count;
    uint64_t transfers, audits;
};

enum sim_errand { SIM_PAYMENT, SIM_LOOK, SIM_WATCHED_PAYMENT, SIM_AUDIT, SIM_LEASE };

struct sim_banker {
    struct sim_asker asker;
    struct sim_bank *bank;
    enum sim_errand errand; /* of its round */
    char from[16], to[16], lease[16];
    struct buf seen; /* the reply to MGET of these keys, which its connection watches */
};

void sim_bank_init(struct sim_bank *bank, struct sim *sim);
void sim_banker_init(struct sim_banker *banker, struct sim *sim, struct sim_bank *bank);

/* At rest: a last audit. */
void sim_banker_check_end(struct sim_banker *banker);

/* After sim_asker_close. */
void sim_banker_deinit(struct sim_banker *banker);

#endif
