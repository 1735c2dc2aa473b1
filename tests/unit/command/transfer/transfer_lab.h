/* transfer_lab.h -- a source that runs commands, a sender, and a target for its records. */
#ifndef QUORUM_TESTS_COMMAND_TRANSFER_TRANSFER_LAB_H
#define QUORUM_TESTS_COMMAND_TRANSFER_TRANSFER_LAB_H

#include "base/prng.h"
#include "command/transfer/transfer.h"
#include "kv/keyspace/keyspace.h"

enum { LAB_START_MS = 1000000 };

struct transfer_lab {
    struct prng prng;
    struct slot_set slots; /* three quarters of all */
    struct keyspace *source;
    struct keyspace *target;
    struct transfer_sender *sender;
    uint32_t database; /* of the next commands */
    int64_t shift_ms;
    struct buf records; /* sent and not applied */
    uint32_t refusals;  /* of transfer_apply */
};

/* With an even seed, the target is at feature level 4. */
void transfer_lab_open(struct transfer_lab *lab, uint64_t seed);
void transfer_lab_close(struct transfer_lab *lab);

void transfer_lab_start(struct transfer_lab *lab, uint64_t large_bytes);

/* Runs a command on the source, as an entry of its own. It may fail. */
void transfer_lab_run(struct transfer_lab *lab, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
void transfer_lab_run_random(struct transfer_lab *lab);

/* Applies the records that were sent. */
void transfer_lab_deliver(struct transfer_lab *lab);

/* Steps and delivers until the sender is level. */
void transfer_lab_level(struct transfer_lab *lab);

/* Replaces the target by what its snapshot restores. False: that was refused, or differs. */
bool transfer_lab_restore_target(struct transfer_lab *lab);

/* How many keys of the slots differ, apart from the shift. */
uint32_t transfer_lab_differences(struct transfer_lab *lab);

#endif
