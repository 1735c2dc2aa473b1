/* stemmer.h -- reduces a word to its stem, with the Snowball algorithms of libstemmer. */
#ifndef QUORUM_SEARCH_WORDS_STEMMER_H
#define QUORUM_SEARCH_WORDS_STEMMER_H

#include "base/buf.h"

/* Appends the stem of a folded word. That is the word itself where RediSearch would not stem it. */
void stemmer_stem(uint8_t language, struct slice word, struct buf *out);

#endif
