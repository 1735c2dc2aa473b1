/* lexer.h -- splits a query into lexemes. As in RediSearch, it skips unknown punctuation. */
#ifndef QUORUM_SEARCH_QUERY_LEXER_H
#define QUORUM_SEARCH_QUERY_LEXER_H

#include "base/buf.h"
#include "search/search_work.h"

/* Besides these, each of | ( ) { } [ ] : ; - ~ * % and an unpaired " is a kind of its own. */
enum {
    LEXEME_END = 256,
    LEXEME_WORD,
    LEXEME_NUMBER,
    LEXEME_QUOTED,
    LEXEME_PARAMETER, /* $name */
    LEXEME_AFFIX,     /* one of the four above, with a star before or after it */
    LEXEME_WILDCARD,  /* w'pattern' */
    LEXEME_FIELD,     /* @name */
    LEXEME_ARROW,     /* => */
    LEXEME_KNN_ARROW, /* => before a [ */
    /* These occur only after a field. */
    LEXEME_EQUAL,
    LEXEME_UNEQUAL,
    LEXEME_AT_LEAST,
    LEXEME_AT_MOST,
    LEXEME_GREATER,
    LEXEME_LESS,
};

struct lexeme {
    int kind;
    size_t offset;
    struct slice text; /* without quotes, stars, @ and $, but with its backslashes */
    bool is_parameter; /* the text is a parameter's name */
    bool has_star_before;
    bool has_star_after;
    bool follows_field;
};

/* Set the first three members, and call lexer_advance. A copy can be used to look ahead. */
struct lexer {
    struct slice text;
    bool is_first_dialect;
    struct search_work *work; /* may pause before each lexeme */
    bool is_in_brackets;
    size_t offset;
    struct lexeme current;
};

void lexer_advance(struct lexer *lexer);

/* Appends the text without the backslashes that escape punctuation or white space. Those before
 * one of the kept characters stay. */
void lexer_unescape(struct slice text, const char *kept, struct buf *out);

#endif
