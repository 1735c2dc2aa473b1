/* phonetic.h -- the sound of a word, for fields with PHONETIC.
 *
 * It is the primary code of Double Metaphone (L. Philips, C/C++ Users Journal, June 2000), as in
 * RediSearch. Debian has no C library for it.
 */
#ifndef QUORUM_SEARCH_WORDS_PHONETIC_H
#define QUORUM_SEARCH_WORDS_PHONETIC_H

#include "base/slice.h"

enum { SOUND_LETTERS_MAX = 4, SOUNDED_BYTES_MAX = 120 };

struct sound {
    uint8_t bytes[1 + SOUND_LETTERS_MAX];
};

/* Returns "<" and the code of a folded word, which borrows from the sound. It is empty for a word
 * without ASCII letters that are heard, or with more than SOUNDED_BYTES_MAX. */
struct slice phonetic_code(struct slice word, struct sound *sound);

#endif
