/* stemmer.h -- reduces a word to its stem, with the Snowball algorithms of libstemmer. */
#ifndef QUORUM_SEARCH_WORDS_STEMMER_H
#define QUORUM_SEARCH_WORDS_STEMMER_H

#include "base/buf.h"

/* A longer word is its own stem, and no other stem is longer. */
enum { STEMMED_BYTES_MAX = 120 };

/* In place of a language: the stem of a word is its sound (phonetic.h). */
enum { STEMMER_SOUNDS = 31 };

/* Appends the stem of a folded word. That is the word itself where RediSearch would not stem it. */
void stemmer_stem(uint8_t language, struct slice word, struct buf *out);

/* Saves setting up an algorithm for each of many words. Zeroed memory is ready. */
struct stemmer {
    struct sb_stemmer *algorithm;
    uint8_t language;
};

/* As stemmer_stem. */
void stemmer_run(struct stemmer *stemmer, uint8_t language, struct slice word, struct buf *out);
void stemmer_deinit(struct stemmer *stemmer);

#endif
