/* storage_life_internal.h -- what the parts of a life share: its stores and its steps. */
#ifndef QUORUM_TESTS_SIM_STORAGE_LIFE_INTERNAL_H
#define QUORUM_TESTS_SIM_STORAGE_LIFE_INTERNAL_H

#include "base/prng.h"
#include "sim/storage_life.h"
#include "storage/file/disk_reserve.h"
#include "storage/log/log_store.h"
#include "storage/state/state_store.h"
#include "storage/transfer/snapshot_files.h"

/* This process's; the one instance. */
struct living {
    struct life *life;
    struct model *model;
    struct prng prng;
    struct disk_reserve *reserve;
    struct log_store *log; /* NULL while nothing may be asked of it */
    struct state_store *state;
    struct state_store_options state_options;
    uint64_t persist_id;
    uint32_t keep_days;      /* log_store_keep */
    bool is_reading;         /* entries were asked for, and have not come: the log waits for room */
    uint64_t fatal_faults;   /* that were forgiven */
    bool is_begun;           /* a snapshot was, and not committed */
    bool has_copy;           /* life->copy is there */
    uint64_t received_bytes; /* of it, when its transfer broke off */
    bool is_taken_up;        /* some of them by a life before */
    struct snapshot_files *files;
    struct state_store_outcome outcome; /* what was completed since it was cleared */
};

extern struct living living;

/* Fills living.state_options, once the reserve is open. */
void life_set_state_options(void);

/* Runs all steps of a life with only_overwrites. */
void life_overwrite(void);

/* Takes in what the stores report. */
void life_collect(void);

/* Lets the stores' threads do everything, and takes in what they report. */
void life_settle(void);

/* One step drawn by chance; the steps of the fixed scenario by number. */
void life_step(void);
bool life_fixed_step(uint32_t number);

/* Steps: copies the state, or drops the copy; sends it to ourselves and installs it. */
void life_copy(void);
void life_receive(void);

/* Goes on with what the life before was sending and receiving, or forgets it with its state. */
void life_take_up_transfers(void);
void life_forget_transfers(void);

/* Drops the log; it goes on behind the snapshot. */
void life_reset_to_snapshot(void);

/* Reads what the log and its kept files tell of the past; before the log is opened. */
void life_check_past(void);

/* Ends the process when the model has found a failure. */
void life_check(void);

#endif
