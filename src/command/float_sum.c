/* float_sum.c -- see float_sum.h. */
#include "command/float_sum.h"

#include <stdlib.h>

#include "base/level.h"
#include "command/former_arithmetic.h"
#include "command/meter.h"

bool float_sum_read(const struct command_context *context, struct slice text, struct addend *out)
{
    /* Reading and writing a number exactly takes a time that is quadratic in its digits. */
    enum { BITS_MAX = 16 * 1024, SQUARE_BITS_A_STEP = 4096 };
    out->text = text;
    bool is_number = extended_parse(text, &out->value);
    uint64_t bits = !is_number                 ? BITS_MAX / 4
                    : out->value.mantissa == 0 ? 0
                                               : (uint64_t)abs(out->value.exponent);
    bits += text.size < BITS_MAX / 3 ? text.size * 3 : 0;
    command_charge(context, bits * bits / SQUARE_BITS_A_STEP);
    return is_number;
}

size_t float_sum_add(const struct keyspace *keyspace, const struct addend *a,
                     const struct addend *b, char out[EXTENDED_TEXT_BYTES])
{
    if (keyspace_level(keyspace) < LEVEL_PORTABLE_NUMBERS) {
        return former_add(a->text, b->text, out);
    }
    struct extended sum;
    return extended_add(a->value, b->value, &sum) ? extended_format(sum, out) : 0;
}
