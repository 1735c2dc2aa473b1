/* glob.h -- Redis's glob patterns, as KEYS, SCAN MATCH and PSUBSCRIBE take them. */
#ifndef QUORUM_BASE_GLOB_H
#define QUORUM_BASE_GLOB_H

#include <stdbool.h>
#include <stdint.h>

#include "base/slice.h"

/*
 * Answers whether the whole text matches pattern.
 *
 * '*' any bytes, '?' one byte, "[abc]" one of, "[^abc]" none of, "[a-z]" a range, '\' takes the
 * next byte literally. ignore_case folds A-Z, no locale. Malformed patterns match as they do in
 * Redis: an open '[' ends with the pattern; a range takes whatever follows its '-', ']' too; its
 * ends may stand in either order and compare as signed bytes, as Redis on x86-64. Empty text
 * matches only the empty pattern: callers treat a lone "*" as "all" themselves, as Redis does.
 *
 * A pattern that needs more than 1,000 '*', counted without their repetitions, matches nothing, as
 * in Redis. The time is linear in pattern + text, except that a part between two '*' that contains
 * '?', a class or an escape, or that ignores case, costs text * part / 64.
 */
bool glob_matches(struct slice pattern, struct slice text, bool ignore_case);

/*
 * An upper bound for the cost of one case-sensitive glob_matches against a text of this size, in
 * steps of about 5 ns. It depends only on its arguments, and takes less time than it reports.
 * Applied commands are charged by it, so a change to its results needs a feature level.
 */
uint64_t glob_steps(struct slice pattern, uint64_t text_bytes);

#endif
