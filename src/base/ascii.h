/* ascii.h -- classes of characters that, unlike those of ctype.h, do not depend on the locale.
 *
 * The functions take any int, so a parser may pass a signed char or its mark for the end.
 */
#ifndef QUORUM_BASE_ASCII_H
#define QUORUM_BASE_ASCII_H

#include <stdbool.h>

static inline bool ascii_is_space(int character)
{
    return character == ' ' || (character >= '\t' && character <= '\r');
}

static inline bool ascii_is_digit(int character)
{
    return character >= '0' && character <= '9';
}

#endif
