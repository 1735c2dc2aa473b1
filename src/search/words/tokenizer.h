/* tokenizer.h -- splits text into words and folds their case, as RediSearch does.
 *
 * Unlike in RediSearch, control characters such as line breaks separate words, and so do the spaces
 * and punctuation beyond ASCII. Folding also joins letters with their combining accents.
 * Any bytes are accepted. Bytes that are not UTF-8 stay as they are.
 *
 * In Chinese text, each Han character is a word, and a query looks for sequences of them. That
 * needs no dictionary, which could differ between nodes.
 */
#ifndef QUORUM_SEARCH_WORDS_TOKENIZER_H
#define QUORUM_SEARCH_WORDS_TOKENIZER_H

#include "search/schema.h"
#include "search/search_work.h"

/* Takes the text up to the next separator beyond ASCII off a text, and that separator too. */
struct slice word_take_piece(struct slice *text);

/* The size of the Han character that a text begins with, or 0. */
size_t word_han_size(struct slice text);

/* Takes one Han character off a text that is not empty, or else everything before the next one.
 * With folds_width, a symbol is taken like a Han character. */
struct slice word_take_chinese(struct slice *text, bool folds_width);

/* Whether a text is the full-width form of an ASCII separator. */
bool word_is_full_width_separator(struct slice text);

/* Replaces the full-width letters and digits of a folded word with those of ASCII. */
void word_fold_width(struct buf *word);

/* Appends the text in lower case. */
void word_fold(struct slice text, struct buf *out);

/* As word_fold, for a text of any size. It reports its steps. */
void word_fold_long(struct slice text, struct buf *out, struct search_work *work);

/* As word_fold, for replicated state. It leaves the case of some rare scripts unchanged. */
void word_fold_portably(struct slice text, struct buf *out);

/* Whether a folded word is one of the schema's stop words, or else of the default ones. */
bool word_is_stop_word(const struct schema *schema, struct slice word);

/* Zeroed memory with a text is ready. Call tokenizer_deinit afterwards. */
struct tokenizer {
    struct slice text;
    size_t offset;
    bool is_chinese;
    /* Full-width characters count as those of ASCII. In Chinese text, each symbol is also a word.
     */
    bool folds_width;
    struct buf scratch;
    struct search_work *work; /* gets the steps, also within a huge word; may be NULL */
};

struct token {
    struct slice word; /* folded and unescaped; valid until the next call */
    size_t begin;      /* its bytes in the text */
    size_t end;
};

/* Also returns stop words. False: the text has ended. */
bool tokenizer_next(struct tokenizer *tokenizer, struct token *out);
void tokenizer_deinit(struct tokenizer *tokenizer);

#endif
