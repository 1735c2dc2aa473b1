/* no_stems_preload.c -- stands for a libstemmer that lacks all languages. */
#include <libstemmer.h>
#include <stddef.h>

struct sb_stemmer *sb_stemmer_new(const char *algorithm, const char *charenc)
{
    (void)algorithm;
    (void)charenc;
    return NULL;
}
