/* expression_code.h -- a parsed expression, as code for a stack machine. Private to this directory.
 */
#ifndef QUORUM_SEARCH_AGGREGATE_EXPRESSION_CODE_H
#define QUORUM_SEARCH_AGGREGATE_EXPRESSION_CODE_H

#include "search/aggregate/functions.h"

enum operation {
    OPERATION_CONSTANT,
    OPERATION_PROPERTY,
    OPERATION_OPTIONAL_PROPERTY, /* the argument of exists() */
    OPERATION_CALL,
    OPERATION_NOT,
    /* If the top of the stack decides, these replace it with 0 or 1 and jump. */
    OPERATION_AND,
    OPERATION_OR,
    /* The others take two values. */
    OPERATION_TRUTH, /* ends && or || after the second operand */
    OPERATION_COMPARE,
    OPERATION_ARITHMETIC,
};

/* The outcomes of a comparison. */
enum { OUTCOME_LESS = 1, OUTCOME_EQUAL = 2, OUTCOME_GREATER = 4, OUTCOME_UNORDERED = 8 };

struct instruction {
    enum operation operation;
    /* A property, a number of arguments, a jump's target, the outcomes that are true, the truth
     * value that decides && or ||, or the character of an arithmetic operator. */
    uint32_t operand;
    union {
        struct datum constant;
        const struct function *function;
    };
};

struct expression {
    char *text; /* a copy, in which strings and names are unescaped in place */
    struct instruction *code;
    uint32_t code_count;
    uint32_t code_capacity;
    struct slice *properties;
    uint32_t properties_count;
    uint32_t properties_capacity;
    struct datum *stack;
    struct datum_store results;
    bool takes_empty_as_zero;
    bool allows_unknown;
};

#endif
