/* float_sum.h -- numbers with a point that are added: INCRBYFLOAT and HINCRBYFLOAT. Private to this
 * directory.
 */
#ifndef QUORUM_COMMAND_FLOAT_SUM_H
#define QUORUM_COMMAND_FLOAT_SUM_H

#include "base/extended.h"
#include "command/command.h"

struct addend {
    struct slice text; /* borrowed */
    struct extended value;
};

#define ADDEND_ZERO ((struct addend){.text = SLICE_LITERAL("0")})

/* False: the text is no number. Charges the work that the number causes (meter.h). */
bool float_sum_read(const struct command_context *context, struct slice text, struct addend *out);

/* Writes the text of the sum and returns its size; 0: it is infinite or no number. */
size_t float_sum_add(const struct keyspace *keyspace, const struct addend *a,
                     const struct addend *b, char out[EXTENDED_TEXT_BYTES]);

#endif
