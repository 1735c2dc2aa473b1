/* fingerprint.h -- lets nodes notice that they would find different documents for one query. */
#ifndef QUORUM_SEARCH_WORDS_FINGERPRINT_H
#define QUORUM_SEARCH_WORDS_FINGERPRINT_H

#include <stdint.h>

/* A hash of what the tokenizer and the stemmers of all languages make of a sample text. It is never
 * 0. libstemmer has no function that returns its version. */
uint32_t words_fingerprint(void);

#endif
