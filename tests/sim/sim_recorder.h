/* sim_recorder.h -- a client of the simulation that writes down what it asks and hears, for the
 * linearizability checker.
 *
 * All recorders share a few keys; every so often, or when too many outcomes are unknown, they go
 * over to new ones, so that the histories of single keys stay short enough to be judged. Values are
 * unique, but for requests that are sent again after an unknown outcome; those still name the old
 * keys, and cost the checker little. Time is counted in events, so that no two of them are at the
 * same time.
 */
#ifndef QUORUM_TESTS_SIM_SIM_RECORDER_H
#define QUORUM_TESTS_SIM_SIM_RECORDER_H

#include "sim/sim_recorded.h"

enum {
    SIM_WRITERS_MAX = 5, /* and readers: */
    SIM_RECORDERS_MAX = 8,
    SIM_RECORDED_MAX = 1, /* requests under way at once: they may all be of unknown outcome */
};

struct sim_recorder {
    struct sim_record *record;
    uint32_t number;
    bool only_reads; /* waits for no write, so it asks also where none can be done */
    struct lab_client client;
    struct lab_node *moved_to; /* sim_route.h */
    uint32_t tag;              /* of its keys */
    uint64_t next_ms;
    uint64_t checked_ms;
    struct sim_recorded requests[SIM_RECORDED_MAX];
    uint32_t requests_count;
    struct sim_recorded again; /* to be sent again; no words: nothing is */
    struct sim_watch watch;
};

/* The recorder's turn has come: connects, asks something, or breaks its connection. */
void sim_recorder_act(struct sim_recorder *recorder);

/* Fails when a request taken has waited for too long. */
void sim_recorder_check_waits(struct sim_recorder *recorder);

/* At the end of a run that has calmed down: everything must be answered; reads all keys of all
 * epochs that have record->tag on one node. */
void sim_recorder_check_end(struct sim_recorder *recorder, struct lab_node *node);

/* The run is over: what is not answered is of unknown outcome. */
void sim_recorder_close(struct sim_recorder *recorder);

#endif
