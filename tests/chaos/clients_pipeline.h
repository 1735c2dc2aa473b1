/* clients_pipeline.h -- a mixed pipeline of a chaos client: transactions, WATCH, SELECT, PING and
 * blocking pops among reads and writes, all sent before the first reply is read.
 *
 * The operations on a counter that the pipelining clients share go into the history, where the
 * checker also verifies their program order. The other replies are checked at once.
 */
#ifndef QUORUM_TESTS_CHAOS_CLIENTS_PIPELINE_H
#define QUORUM_TESTS_CHAOS_CLIENTS_PIPELINE_H

#include <hiredis/hiredis.h>

#include "chaos/clients.h"
#include "chaos/clients_route.h"

struct clients_pipeline {
    redisContext *connection; /* has database 0 selected, before and after */
    struct clients_route *route;
    uint32_t client;
    uint64_t number; /* no two pipelines of a client have the same */
    uint64_t epoch;  /* of the counter */
    uint64_t *random;
    struct history *history;
    struct clients_counts *counts;
};

/* Sends one pipeline and reads its replies. Returns whether the connection is still usable. */
bool clients_pipeline_run(const struct clients_pipeline *pipeline);

/* Increments a counter that all clients share in a JSON document, two filters and three sketches
 * (lib/sketch_counter.h), and reads it from one of them. Both go into the history. Returns whether
 * the connection is still usable. */
bool clients_sketches_run(const struct clients_pipeline *pipeline);

/* The clock of the history, in microseconds. */
uint64_t clients_now_us(void);

/* Whether an error reply says that the command was not executed and never will be. */
bool clients_is_refusal(const char *error);

#endif
