/* expression.h -- the expressions of APPLY and FILTER, and the values that they work on.
 *
 * The FILTER of an index decides what FT.DROPINDEX DD deletes. So a result has to be the same on
 * every machine: nothing here may use libm's inexact functions, the locale or the time zone.
 */
#ifndef QUORUM_SEARCH_AGGREGATE_EXPRESSION_H
#define QUORUM_SEARCH_AGGREGATE_EXPRESSION_H

#include "search/search_arguments.h"
#include "search/search_work.h"

enum datum_kind { DATUM_MISSING, DATUM_NULL, DATUM_NUMBER, DATUM_TEXT, DATUM_ARRAY };

/* It borrows its text or items. */
struct datum {
    enum datum_kind kind;
    union {
        double number;
        struct slice text;
        struct {
            const struct datum *items;
            uint32_t count;
        } array;
    };
};

struct expression;

/* Copies what it needs of the text. A syntax error names the offset. NULL: an error. */
struct expression *expression_parse(struct slice text, struct search_error *error);
/* Accepts NULL. */
void expression_destroy(struct expression *expression);

/* The properties that it names, each once and without the @. */
struct text_list expression_properties(const struct expression *expression);

/* Evaluates it with a value for each property. The result may borrow from those, and from the
 * expression until its next evaluation. False: an error, or the work was stopped. */
MUST_CHECK bool expression_evaluate(struct expression *expression, const struct datum *properties,
                                    struct datum *out, struct search_work *work,
                                    struct search_error *error);

bool datum_is_true(const struct datum *datum);

#endif
