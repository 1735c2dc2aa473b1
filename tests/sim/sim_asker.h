/* sim_asker.h -- a client of the simulation that works in rounds: it sends a pipeline, waits
 * until each command has an outcome, and then judges them together.
 */
#ifndef QUORUM_TESTS_SIM_SIM_ASKER_H
#define QUORUM_TESTS_SIM_SIM_ASKER_H

#include "sim/sim_line.h"

enum sim_outcome { SIM_DONE, SIM_NOT_DONE, SIM_MAYBE };

struct sim_answer {
    enum sim_outcome outcome;
    uint64_t end;   /* in the time of sim_asker.begin */
    bool was_local; /* sim_route_is_local, at the time of the reply */
    struct buf reply;
};

struct sim_asker;

struct sim_asker_hooks {
    /* Sends the commands of a round with sim_asker_say, or none. */
    void (*ask)(struct sim_asker *asker);
    void (*judge)(struct sim_asker *asker);
};

struct sim_asker {
    struct sim_line line;
    const struct sim_asker_hooks *hooks;
    void *context;    /* the client's own */
    uint64_t pace_ms; /* between rounds, on average half of it */
    uint64_t next_ms;
    bool is_fresh;   /* nothing has been sent on its connection yet */
    bool has_debt;   /* set by the client: it must resend something, even in a calm run */
    bool is_patient; /* it never hangs up while it waits for replies */
    bool is_hot;     /* it is to write the first key in each round, without a pause */
    uint64_t writes; /* counted by the client: rounds in which a write has committed */
    uint64_t begin;  /* of the round. Time counts replies, so it orders all events. */
    bool (*expects)(struct slice error); /* NULL, or whether an error counts as SIM_DONE */
    struct sim_answer answers[SIM_LINE_COMMANDS_MAX];
    uint32_t answers_count;
};

void sim_asker_init(struct sim_asker *asker, struct sim *sim, const char *name,
                    const struct sim_asker_hooks *hooks, void *context);

static inline uint64_t sim_asker_below(const struct sim_asker *asker, uint64_t bound)
{
    return prng_below(&asker->line.sim->prng, bound);
}

/* Sends words that are separated by single spaces. Returns the index of their answer. */
uint32_t sim_asker_say(struct sim_asker *asker, const char *format, ...) PRINTF_LIKE(2, 3);

/* Sends a command whose arguments may hold any bytes. Returns the index of its answer. */
uint32_t sim_asker_send(struct sim_asker *asker, const struct slice *arguments, uint32_t count);

/* As sim_asker_say, for EVAL or EVAL_RO. The script may contain spaces. The words begin with
 * numkeys. */
uint32_t sim_asker_eval(struct sim_asker *asker, bool writes, const char *script,
                        struct slice words);

/* Fails the run, and shows the replies of the round. */
void sim_asker_fail(struct sim_asker *asker, const char *reason);

/* Judges a round that has ended, and begins the next one if that is due and allowed. */
void sim_asker_act(struct sim_asker *asker, bool may_begin);

static inline bool sim_asker_is_busy(const struct sim_asker *asker)
{
    return asker->answers_count > 0 || asker->has_debt;
}

/* Runs the lab through one round of a plain client, in which every command must succeed. */
void sim_asker_run_round(struct sim_asker *asker, const struct sim_asker_hooks *hooks);

/* Judges what is under way as lost, and frees the memory. */
void sim_asker_close(struct sim_asker *asker);

/* The end of the name of a client's key with this number. Keys whose numbers differ by a multiple
 * of SIM_KEY_GROUPS have the same hash tag, except that the last group has none. */
enum { SIM_KEY_GROUPS = 4 };
const char *sim_asker_tag(const struct sim_asker *asker, uint32_t key);

/* Draws the number of a key that the client can use in one command with the key first. */
uint32_t sim_asker_draw_key(const struct sim_asker *asker, uint32_t first, uint32_t keys_count);

#endif
