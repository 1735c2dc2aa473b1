/* stemmer.c -- see stemmer.h. */
#include "search/words/stemmer.h"

#include <libstemmer.h>

#include "base/assert.h"
#include "base/utf8.h"
#include "search/language.h"
#include "search/words/phonetic.h"

enum { STEMMED_BYTES_MIN = 4, SOUNDED_BYTES_MIN = 3 };

_Static_assert((int)STEMMER_SOUNDS >= LANGUAGES, "it is no language");

void stemmer_run(struct stemmer *stemmer, uint8_t language, struct slice word, struct buf *out)
{
    if (language == STEMMER_SOUNDS) {
        struct sound sound;
        const struct slice code = phonetic_code(word, &sound);
        buf_append_slice(out, word.size < SOUNDED_BYTES_MIN || code.size == 0 ? word : code);
        return;
    }
    if (word.size < STEMMED_BYTES_MIN || word.size > STEMMED_BYTES_MAX ||
        language == LANGUAGE_CHINESE || !utf8_is_valid(word)) {
        buf_append_slice(out, word);
        return;
    }
    if (stemmer->algorithm == NULL || stemmer->language != language) {
        stemmer_deinit(stemmer);
        *stemmer = (struct stemmer){sb_stemmer_new(language_name(language), NULL), language};
    }
    if (stemmer->algorithm == NULL) { /* the library lacks the language; see fingerprint.h */
        buf_append_slice(out, word);
        return;
    }
    const sb_symbol *bytes = sb_stemmer_stem(stemmer->algorithm, word.bytes, (int)word.size);
    ASSERT(bytes != NULL);
    const struct slice stem = slice_of(bytes, (size_t)sb_stemmer_length(stemmer->algorithm));
    buf_append_slice(out, stem.size == 0 || stem.size > STEMMED_BYTES_MAX ? word : stem);
}

void stemmer_deinit(struct stemmer *stemmer)
{
    sb_stemmer_delete(stemmer->algorithm);
    stemmer->algorithm = NULL;
}

void stemmer_stem(uint8_t language, struct slice word, struct buf *out)
{
    struct stemmer stemmer = {0};
    stemmer_run(&stemmer, language, word, out);
    stemmer_deinit(&stemmer);
}
