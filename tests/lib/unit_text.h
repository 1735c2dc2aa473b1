/* unit_text.h -- texts in unit tests: assertions that show the text when they fail, splitting into
 * words, and capturing what a function prints. */
#ifndef QUORUM_TESTS_LIB_UNIT_TEXT_H
#define QUORUM_TESTS_LIB_UNIT_TEXT_H

#include <stdbool.h>

#include "base/buf.h"
#include "lib/unit.h"

/* Whether a text matches a pattern in which "..." stands for any bytes. */
bool unit_text_matches(const char *text, const char *pattern);

/* Prints the text and the pattern if unit_text_matches does not return what is wanted. */
bool unit_text_check(const char *text, const char *pattern, bool is_wanted);

#define EXPECT_TEXT(text, pattern) CU_ASSERT(unit_text_check(text, pattern, true))
#define EXPECT_NO_TEXT(text, pattern) CU_ASSERT(unit_text_check(text, pattern, false))

/* Empties a buffer and returns what it held as a string, valid until the next call. */
const char *unit_text_take(struct buf *buf);

/* Splits a text at its spaces, and returns the number of words, which borrow from the text.
 * The test fails if there are more than words_max. */
uint32_t unit_text_split(const char *text, struct slice *words, uint32_t words_max);

/* What was written to standard output and standard error; valid until the next capture ends. */
struct unit_printed {
    const char *out;
    const char *errors;
};

/* Redirects standard output and standard error until unit_capture_end. */
void unit_capture_begin(void);
struct unit_printed unit_capture_end(void);

#endif
