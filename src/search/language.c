/* language.c -- see language.h. */
#include "search/language.h"

/* These are also the names of libstemmer's algorithms, apart from Chinese. */
static const char *const NAMES[] = {
    "english",   "arabic",     "basque",     "catalan", "chinese",    "danish",
    "dutch",     "finnish",    "french",     "german",  "greek",      "hindi",
    "hungarian", "italian",    "indonesian", "irish",   "lithuanian", "nepali",
    "norwegian", "portuguese", "romanian",   "russian", "spanish",    "swedish",
    "tamil",     "turkish",    "armenian",   "serbian", "yiddish",
};
_Static_assert(sizeof(NAMES) / sizeof(NAMES[0]) == LANGUAGES, "every language has a name");

bool language_find(struct slice name, uint8_t *out, struct search_error *error)
{
    for (uint32_t language = 0; language < LANGUAGES; language++) {
        if (slice_is_word(name, NAMES[language])) {
            *out = (uint8_t)language;
            return true;
        }
    }
    return search_fail(error, "No such language `%.*s`; use a name such as english or german",
                       SEARCH_SHOWN(name));
}

const char *language_name(uint32_t language)
{
    return language < LANGUAGES ? NAMES[language] : NULL;
}
