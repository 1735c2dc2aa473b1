/* config_text.h -- lines and words of a configuration file, quoted as in redis.conf. */
#ifndef QUORUM_BASE_CONFIG_TEXT_H
#define QUORUM_BASE_CONFIG_TEXT_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/slice.h"

enum { CONFIG_WORDS_MAX = 64 };

/* The words of a line, unquoted; slices borrow from bytes. */
struct config_words {
    struct buf bytes;
    struct slice items[CONFIG_WORDS_MAX];
    uint32_t count;
};

/* Splits at blanks; "..." knows escapes (\n \r \t \a \b \\ \" \xHH), '...' only \'. False with a
 * reason for unbalanced quotes or too many words. Free with buf_deinit(&words->bytes). */
bool config_words_split(struct slice line, struct config_words *words, struct buf *reason);

/* Whether it holds printable characters alone, and neither quotes nor backslashes. */
bool config_word_is_bare(struct slice word);

/* Appends a word so that config_words_split reads it back, quoted when need be. */
void config_words_quote(struct slice word, struct buf *out);

/* Looks at how the text of a file begins: takes a byte-order mark of UTF-8 off, and returns the
 * name of an encoding that we do not read, or NULL. */
const char *config_text_begin(struct slice *text);

/* Takes the next line off text, which is not empty, and returns it without its end: a line feed, a
 * carriage return or both, as Unix, old Macs and Windows write it. end (or NULL) receives that. */
struct slice config_text_line(struct slice *text, struct slice *end);

#endif
