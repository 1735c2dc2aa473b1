/* series_options.h -- the options of TS.CREATE, which several other commands take too.
 *
 * As in Redis, an option may follow LABELS, which takes all later arguments as labels nonetheless.
 * Client libraries rely on that. After LABELS in upper case, an option needs upper case too, so
 * that a label such as "retention" is only a label. Unknown words are ignored. False: the reply has
 * the error.
 */
#ifndef QUORUM_COMMAND_SERIES_SERIES_OPTIONS_H
#define QUORUM_COMMAND_SERIES_SERIES_OPTIONS_H

#include "command/series/series_support.h"

/* A series without options or samples. */
extern const struct series series_default;

/* Returns the position of a word among the arguments from first on, or 0. */
uint32_t series_find_word(const struct command_context *context, uint32_t first, const char *word);

/* Reads the policy after a word, if that is among the arguments from first on. */
MUST_CHECK bool series_read_policy(struct command_context *context, uint32_t first,
                                   const char *word, enum duplicate_policy *out);

/* Sets the options that the arguments have from first on. The series borrows its labels from a
 * buffer, which is empty at first. */
MUST_CHECK bool series_read_options(struct command_context *context, uint32_t first,
                                    struct series *series, struct buf *labels);

#endif
