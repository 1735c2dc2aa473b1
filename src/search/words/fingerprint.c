/* fingerprint.c -- see fingerprint.h. */
#include "search/words/fingerprint.h"

#include "base/hash.h"
#include "search/language.h"
#include "search/words/stemmer.h"
#include "search/words/tokenizer.h"

/* It has inflected words of every language, and words whose stems have changed between releases of
 * Snowball. Nodes of different versions compare the hash, so the text must stay as it is. */
static const char SAMPLE[] =
    "Running added adding evening evenings university universal organization organic emergency "
    "lateral pasted international internal geologist skis dying vying generously communities "
    "studies walked books relational hopefulness «ÉCOLES» cafe\xcc\x81s l\\'homme ouvrières "
    "mauvaise bijoux continuellement Häuser Schueler Lehrerinnen Systeme Straße sammeln "
    "lichamelijke gebouwen mogelijkheden divano abbandonarlo informacion revolución canciones "
    "nações rapidamente cançons etxeetan undervisningen bilens husets löst flickorna "
    "havnedistriktene kommers taloissa kirjoihin házakban könyvekről membacakan pelajaran "
    "bhfuinneog béaloideas namuose vaikams științele citește absenţa kitapları çocukların "
    "ları knjigama najlepših Книгами ёлками бежавший ΑΝΘΡΩΠΟΣ παιδιών գրքերով "
    "लड़कियों किताबहरूमा புத்தகங்கள் 中文 "
    "والكتابات "
    "געגאנגען";

static uint64_t hash_stems(uint64_t hash, uint8_t language)
{
    struct tokenizer tokenizer = {.text = slice_of_string(SAMPLE),
                                  .is_chinese = language == LANGUAGE_CHINESE};
    struct stemmer stemmer = {0};
    struct buf stem = {0};
    for (struct token token; tokenizer_next(&tokenizer, &token); buf_clear(&stem)) {
        stemmer_run(&stemmer, language, token.word, &stem);
        hash = hash_bytes(hash, buf_slice(&stem));
    }
    buf_deinit(&stem);
    stemmer_deinit(&stemmer);
    tokenizer_deinit(&tokenizer);
    return hash;
}

uint32_t words_fingerprint(void)
{
    /* The simulator starts many nodes in one process. */
    static _Thread_local uint64_t hash;
    if (hash == 0) {
        for (uint32_t language = 0; language < LANGUAGES; language++) {
            hash = hash_stems(hash, (uint8_t)language);
        }
    }
    return (uint32_t)hash | 1;
}
