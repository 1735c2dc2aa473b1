/* regex.h -- regular expressions that match in linear time, for JSONPath.
 *
 * The syntax is that of Rust's regex crate, which RedisJSON uses, without Unicode properties (\p),
 * nested classes and set operations. Patterns and texts are UTF-8. The tables for \w and for (?i)
 * are our own and coarser than Unicode's (regex_classes.c), because results are replicated and must
 * not change with a library. \d is ASCII.
 */
#ifndef QUORUM_COMMAND_JSON_REGEX_H
#define QUORUM_COMMAND_JSON_REGEX_H

#include "command/command.h"

struct regex;

struct regex_outcome {
    const char *error;   /* NULL: the pattern is valid */
    bool is_unsupported; /* the error is a limit of this matcher, and Rust may accept the pattern */
    uint64_t steps;      /* that compiling took, at most a few hundred thousand (meter.h) */
    uint64_t bytes;      /* of memory */
};

/* Returns NULL if out->error is set. The pattern is not borrowed. */
struct regex *regex_compile(struct slice pattern, struct regex_outcome *out);

/* As regex_compile, for the functions of RFC 9535. Where I-Regexp (RFC 9485) differs, that holds:
 * "." matches no carriage return, \p{..} is a general category, and "&&" and "~~" in a class are
 * characters. is_whole: the pattern has to match the whole text. */
struct regex *regex_compile_interoperable(struct slice pattern, bool is_whole,
                                          struct regex_outcome *out);

/* NULL is allowed. */
void regex_free(struct regex *regex);

/* Whether a part of the text matches. Pays context->meter as it goes, and returns false if that
 * stops it. It uses scratch memory within regex. */
bool regex_matches(struct regex *regex, struct slice text, const struct command_context *context);

/* True only if the result for this text is the same with Unicode's full tables. */
bool regex_is_exact(const struct regex *regex, struct slice text);

#endif
