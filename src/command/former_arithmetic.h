/* former_arithmetic.h -- floating point as Quorum 0.1.0 has it, by the C library and in long
 * double: what clusters below LEVEL_PORTABLE_NUMBERS go on with, since nodes of that version may be
 * among them. Private to this directory.
 */
#ifndef QUORUM_COMMAND_FORMER_ARITHMETIC_H
#define QUORUM_COMMAND_FORMER_ARITHMETIC_H

#include "base/extended.h"
#include "base/geo_hash.h"

extern const struct geo_functions former_functions;

/* As extended_format of the sum of two texts that are numbers; 0: it is infinite. */
size_t former_add(struct slice a, struct slice b, char out[EXTENDED_TEXT_BYTES]);

#endif
