/* regex_internal.h -- private: the program that a regular expression is compiled to.
 *
 * It is a nondeterministic automaton over characters (Thompson, "Regular expression search
 * algorithm", 1968). Jumps are relative, so that a repetition can copy a part of the program.
 */
#ifndef QUORUM_COMMAND_JSON_REGEX_INTERNAL_H
#define QUORUM_COMMAND_JSON_REGEX_INTERNAL_H

#include "command/json/regex.h"

enum { REGEX_CHARACTER_MAX = 0x10ffff };

enum regex_operation {
    REGEX_CLASS, /* consumes a character */
    REGEX_JUMP,
    REGEX_FORK, /* continues both at the next instruction and at the jump's target */
    REGEX_TEXT_START,
    REGEX_TEXT_END,
    REGEX_LINE_START,
    REGEX_LINE_END,
    REGEX_BOUNDARY,
    REGEX_NO_BOUNDARY,
    REGEX_WORD_START,
    REGEX_WORD_END,
    REGEX_MATCH,
};

struct regex_instruction {
    enum regex_operation operation;
    int32_t jump;
    uint32_t first_range;
    uint32_t ranges_count;
    bool is_negated;
    bool ignores_case;
};

/* The first of a range whose last is a set of categories (search/words/unicode.h). */
#define REGEX_CATEGORIES UINT32_MAX

struct regex_range {
    uint32_t first;
    uint32_t last;
};

struct regex {
    struct regex_instruction *program;
    uint32_t count;
    uint32_t capacity;
    struct regex_range *ranges;
    uint32_t ranges_count;
    uint32_t ranges_capacity;
    bool uses_tables;  /* for \d, \w or word boundaries */
    bool ignores_case; /* somewhere */
    bool has_categories;
    bool has_rare_cases; /* it ignores the case of characters that the tables may get wrong */
    /* Scratch memory for matching. */
    uint64_t round;    /* counts the positions of all texts */
    uint64_t *reached; /* for each instruction, the last round in which it was reached */
    uint32_t *lists;   /* two lists of up to count instructions */
};

struct regex_class {
    const struct regex_range *ranges; /* NULL: there is no such class */
    uint32_t count;
};

/* The ascending ranges of "d", "s" and "w", or of a POSIX class such as ":alpha:". */
struct regex_class regex_find_class(struct slice name);

bool regex_class_has(struct regex_class class, uint32_t character);
bool regex_is_word(uint32_t character);

/* Whether our tables agree with Unicode's about every character of a range. */
bool regex_is_common(struct regex_range range);

/* Whether a character is not common, but is another case of one that is. */
bool regex_is_rare_case(uint32_t character);

/* The same letter in the other case, or else the character itself. */
uint32_t regex_other_case(uint32_t character);

#endif
