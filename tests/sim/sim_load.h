/* sim_load.h -- the clients of the liveness mode (sim_liveness.h).
 *
 * A job is a short pipeline. Jobs arrive at a fixed rate whether or not the cluster answers, and
 * each waits for one of hundreds of producers. A producer repeats its job until no reply is an
 * error. A job that pushes to a queue is complete only when a worker has popped it. One further
 * client, the bystander, sends small requests and measures how long they take.
 *
 * Every job carries a value of a few kilobytes. The disks then limit the rate, which the CPU cannot
 * do in simulated time.
 */
#ifndef QUORUM_TESTS_SIM_SIM_LOAD_H
#define QUORUM_TESTS_SIM_SIM_LOAD_H

#include "sim/lab_client.h"
#include "sim/lab_shards.h"

enum { LOAD_CLIENTS_MAX = 700, LOAD_STREAMS_MAX = 3, LOAD_ERROR_BYTES = 200 };

struct load_kind;

/* The jobs of one kind. The streams of a run get new jobs in turn. */
struct load_stream {
    const struct load_kind *kind;
    uint64_t completed;
};

enum load_role { LOAD_PRODUCER, LOAD_WORKER, LOAD_BYSTANDER };

struct load_client {
    struct lab_client connection;
    struct sim_load *load;
    struct lab_node *home; /* It uses another node only while this one is not ready. */
    enum load_role role;
    struct load_stream *stream; /* NULL: a producer between jobs, or the bystander */
    uint32_t jobs_count;        /* including the one in progress */
    uint32_t awaited_count;     /* of replies */
    bool has_error;
    bool has_element;
    uint64_t sent_ms;
    uint64_t resume_ms;
};

struct sim_load {
    struct lab_shards *shards;
    struct prng prng;
    struct load_client clients[LOAD_CLIENTS_MAX]; /* the producers come first */
    uint32_t clients_count;
    uint32_t producers_count;
    struct load_stream streams[LOAD_STREAMS_MAX];
    uint32_t streams_count;
    uint32_t value_bytes;
    uint32_t salt; /* in all keys, so that their shards differ between runs */
    uint64_t started;
    uint64_t backlog; /* jobs that have arrived, and that no producer has finished */
    uint64_t replies, unknowns, errors;
    uint64_t bystander_ms_max;
    char last_error[LOAD_ERROR_BYTES];
};

/* The cluster must have this index before the load starts. */
#define LOAD_CREATE_INDEX "FT.CREATE docs PREFIX 1 doc: SCHEMA rank NUMERIC"

/* Draws the kinds of jobs, the clients and their nodes. */
void sim_load_init(struct sim_load *load, struct lab_shards *shards, uint64_t seed);
void sim_load_deinit(struct sim_load *load);

/* Gives a new job to a random producer. */
void sim_load_add_job(struct sim_load *load);

/* Lets each client that has work and awaits no reply connect and send. */
void sim_load_act(struct sim_load *load);

/* The average size of a job's values. */
uint64_t sim_load_job_bytes(const struct sim_load *load);

/* Returns the jobs completed since the last call, as if all streams were as slow as the slowest. */
uint64_t sim_load_take_completed(struct sim_load *load);

/* How long the oldest unanswered request has waited. */
uint64_t sim_load_longest_wait_ms(const struct sim_load *load);

/* Appends the number of clients and the kinds of jobs. */
void sim_load_describe(const struct sim_load *load, struct buf *out);

#endif
