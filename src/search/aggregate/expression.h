/* expression.h -- the expressions of APPLY and FILTER, and the values that they work on.
 *
 * The FILTER of an index decides what FT.DROPINDEX DD deletes. So a result has to be the same on
 * every machine: nothing here may use libm's inexact functions, the locale or the time zone.
 */
#ifndef QUORUM_SEARCH_AGGREGATE_EXPRESSION_H
#define QUORUM_SEARCH_AGGREGATE_EXPRESSION_H

#include "search/aggregate/datum.h"
#include "search/search_arguments.h"

enum {
    EXPRESSION_TEXT_BYTES_MAX = 64 * 1024,
    EXPRESSION_DEPTH_MAX = 128,
    EXPRESSION_PROPERTIES_MAX = 256,
};

struct expression;

/* Copies what it needs of the text. A syntax error names the offset. NULL: an error. */
struct expression *expression_parse(struct slice text, struct search_error *error);
/* Accepts NULL. */
void expression_destroy(struct expression *expression);

/* From now on an empty text counts as the number 0. The FILTER of an index must not use this,
 * because its stored definitions have to keep their meaning. */
void expression_take_empty_as_zero(struct expression *expression);

/* From now on a missing value or a failed operation is not an error, but gives DATUM_MISSING. As
 * with NULL in SQL, every operation on DATUM_MISSING gives DATUM_MISSING, unless the other operand
 * of && or || decides. */
void expression_allow_unknown(struct expression *expression);

/* The properties that it names, each once and without the @. */
struct text_list expression_properties(const struct expression *expression);

/* Evaluates it with a value for each property. The result may borrow from those, and from the
 * expression until its next evaluation. A missing value is an error, except in exists(). The steps
 * depend only on the values. False: an error, or the work was stopped. */
MUST_CHECK bool expression_evaluate(struct expression *expression, const struct datum *properties,
                                    struct datum *out, struct search_work *work,
                                    struct search_error *error);

#endif
