/* functions.h -- the functions that expressions can call. Private to this directory. */
#ifndef QUORUM_SEARCH_AGGREGATE_FUNCTIONS_H
#define QUORUM_SEARCH_AGGREGATE_FUNCTIONS_H

#include "search/aggregate/datum.h"
#include "search/search_error.h"

/* Of all texts and arrays that the functions make in one evaluation of an expression. */
enum { FUNCTION_RESULT_BYTES_MAX = 16 * 1024 * 1024 };

struct function_call {
    const struct function *function;
    const struct datum *arguments;
    uint32_t count;
    struct datum result; /* null unless the function sets it */
    datum_converter *to_number;
    struct datum_store *store;
    uint64_t *bytes; /* that this evaluation has taken from the store */
    struct search_work *work;
    struct search_error *error;
};

struct function {
    const char *name;
    uint32_t arguments_min;
    uint32_t arguments_max;
    uint32_t texts; /* a bit for each argument that has to be a text */
    uint32_t steps;
    bool (*run)(struct function_call *call);
    double (*compute)(double x); /* for the functions of one number */
};

/* Finds a function by its name, in any case. NULL: there is none. */
const struct function *function_find(struct slice name);

/* Checks the types of the arguments, and runs it. False: an error, or the work was stopped. */
MUST_CHECK bool function_run(struct function_call *call);

#endif
