/* sim_appender.h -- clients of a run with shards that append to shared lists and read them.
 *
 * A round is a pipeline of transactions: single commands, MULTI and scripts, or a MULTI that
 * depends on watched reads. Some clients waive the order of different keys, and some number their
 * writes and resend them on other nodes. The history must be strictly serializable
 * (linear/serial.h), and the fencing token of a write must exceed all earlier ones of its keys.
 *
 * Plain clients also send scripts that follow pointers: what one step finds selects the list of the
 * next one. In some runs they append a few long values, so that those lists are too large to lend.
 */
#ifndef QUORUM_TESTS_SIM_SIM_APPENDER_H
#define QUORUM_TESTS_SIM_SIM_APPENDER_H

#include "sim/sim_asker.h"

enum { SIM_LISTS_MAX = 40, SIM_STEPS_MAX = 4, SIM_ITEMS_MAX = 40 };

/* What the appenders share. */
struct sim_lists {
    uint32_t count;
    uint64_t values;    /* given out */
    uint64_t pipelines; /* given out, as clients of the history */
    uint64_t tokens[SIM_LISTS_MAX];
    uint32_t long_values_left;
    struct buf history;
    uint64_t committed, chased, watched, resent, tokens_count;
};

struct sim_step {
    char kind; /* as in linear/serial.h */
    uint32_t key;
    uint64_t value;
    bool is_pointed; /* the result of the step before is added to its key */
    bool is_long;    /* its value gets leading zeros */
};

enum sim_form {
    SIM_SINGLE,
    SIM_MULTI,
    SIM_SCRIPT,
    SIM_CHASE,       /* a script that follows pointers */
    SIM_MULTI_CHASE, /* MULTI with the first step, and such a script for the others */
};

/* One transaction. */
struct sim_item {
    enum sim_form form;
    struct sim_step steps[SIM_STEPS_MAX];
    uint32_t steps_count;
    uint32_t declared_count; /* of the keys of a script that follows pointers */
    uint32_t answer;         /* its index */
    struct buf reply;        /* of a numbered one: the first that it got */
};

enum sim_manner { SIM_ORDERED, SIM_UNORDERED, SIM_NUMBERING };

enum sim_round { SIM_ROUND_ITEMS, SIM_ROUND_SESSION, SIM_ROUND_WATCH };

struct sim_appender {
    struct sim_asker asker;
    struct sim_lists *lists;
    uint32_t number;
    enum sim_manner manner;
    enum sim_round round;
    struct sim_item items[SIM_ITEMS_MAX];
    uint32_t items_count;
    struct buf watched;         /* the steps that its connection has read after WATCH */
    uint64_t least_token;       /* of the last item; 0: it is not asked for */
    uint64_t least_first_token; /* the same if only the first step runs */
    /* SIM_NUMBERING. */
    bool is_attached;     /* its connection's next number is that of the first item */
    uint64_t numbered;    /* writes before the first item */
    uint64_t first_begin; /* of the items */
};

void sim_lists_init(struct sim_lists *lists, struct sim *sim, bool has_long_values);
void sim_appender_init(struct sim_appender *appender, struct sim *sim, struct sim_lists *lists,
                       uint32_t number);

/* At rest: reads all lists, and checks the history. */
void sim_appender_check_end(struct sim_appender *appender);

/* After sim_asker_close. */
void sim_appender_deinit(struct sim_appender *appender);

#endif
