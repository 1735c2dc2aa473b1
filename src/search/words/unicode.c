/* unicode.c -- see unicode.h. unicode_tables.py generates and describes the tables. */
#include "search/words/unicode.h"

#include <stdlib.h>
#include <string.h>

#include "base/min_max.h"

struct properties {
    uint8_t category;
    int32_t to_lower;
};

#include "search/words/unicode_tables.inc"

static const struct properties *properties_of(uint32_t character)
{
    const uint32_t block = min_u32(character / BLOCK_CHARACTERS, BLOCKS);
    uint32_t first = BLOCK_RUNS[block];
    for (uint32_t last = BLOCK_RUNS[block + 1]; first < last;) {
        const uint32_t middle = (first + last + 1) / 2;
        if (RUNS[middle] >> 8 <= character) {
            first = middle;
        } else {
            last = middle - 1;
        }
    }
    return &PROPERTIES[RUNS[first] & 0xff];
}

uint32_t category_of(uint32_t character)
{
    return 1u << properties_of(character)->category;
}

uint32_t category_find(struct slice name)
{
    uint32_t bits = 0;
    for (size_t i = 0; (name.size == 1 || name.size == 2) && CATEGORY_NAMES[2 * i] != '\0'; i++) {
        bits |= (uint32_t)(memcmp(CATEGORY_NAMES + 2 * i, name.bytes, name.size) == 0) << i;
    }
    return bits;
}

bool unicode_is_separator(uint32_t character)
{
    return (category_of(character) & SEPARATOR_CATEGORIES) != 0;
}

bool unicode_is_symbol(uint32_t character)
{
    return CATEGORY_NAMES[2 * (size_t)properties_of(character)->category] == 'S';
}

uint32_t unicode_lower(uint32_t character)
{
    return character + (uint32_t)properties_of(character)->to_lower;
}

/* Unicode 15.0, section 3.12. Unlike there, a syllable also absorbs NO_FINAL, because stored
 * suggestions and synonyms are folded that way. */
static uint32_t compose_hangul(uint32_t base, uint32_t mark)
{
    enum { INITIAL = 0x1100, VOWEL = 0x1161, NO_FINAL = 0x11a7, SYLLABLE = 0xac00 };
    enum { INITIALS = 19, VOWELS = 21, FINALS = 28 };
    if (base - INITIAL < INITIALS && mark - VOWEL < VOWELS) {
        return SYLLABLE + ((base - INITIAL) * VOWELS + mark - VOWEL) * FINALS;
    }
    const uint32_t syllable = base - SYLLABLE;
    const bool lacks_final = syllable < INITIALS * VOWELS * FINALS && syllable % FINALS == 0;
    return lacks_final && mark - NO_FINAL < FINALS ? base + mark - NO_FINAL : 0;
}

static int compare_with_composition(const void *pair, const void *composition)
{
    const uint32_t *a = pair;
    const uint32_t *b = composition;
    const size_t i = a[0] == b[0];
    return (a[i] > b[i]) - (a[i] < b[i]);
}

uint32_t unicode_compose(uint32_t base, uint32_t mark)
{
    const uint32_t pair[] = {base, mark};
    const uint32_t *found =
        bsearch(pair, COMPOSITIONS, sizeof(COMPOSITIONS) / sizeof(COMPOSITIONS[0]),
                sizeof(COMPOSITIONS[0]), compare_with_composition);
    return found != NULL ? found[2] : compose_hangul(base, mark);
}
