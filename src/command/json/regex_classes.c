/* regex_classes.c -- the named classes of regular expressions, and the cases of letters.
 *
 * These tables are replicated behaviour: a change needs a feature level.
 */
#include "command/json/regex_internal.h"

#define CLASS(...)                                                                                 \
    {                                                                                              \
        (const struct regex_range[]){__VA_ARGS__},                                                 \
            sizeof((const struct regex_range[]){__VA_ARGS__}) / sizeof(struct regex_range)         \
    }

/* clang-format off */
static const struct {
    const char *name;
    struct regex_class class;
} CLASSES[] = {
    /* Beyond Latin-1, the blocks of Unicode that hold scripts count as a whole. */
    {"w", CLASS({'0', '9'}, {'A', 'Z'}, {'_', '_'}, {'a', 'z'}, {0xaa, 0xaa}, {0xb5, 0xb5},
                {0xba, 0xba}, {0xc0, 0xd6}, {0xd8, 0xf6}, {0xf8, 0x167f}, {0x1681, 0x1fff},
                {0x2c00, 0x2dff}, {0x3005, 0x3007}, {0x3041, 0x31ff}, {0x3400, 0xd7ff},
                {0xf900, 0xfdff}, {0xfe70, 0xfefc}, {0xff10, 0xff19}, {0xff21, 0xff3a},
                {0xff41, 0xff5a}, {0xff66, 0xffdc}, {0x10000, 0x1bfff}, {0x20000, 0x3ffff})},
    {"d", CLASS({'0', '9'})},
    {"s", CLASS({'\t', '\r'}, {' ', ' '}, {0x85, 0x85}, {0xa0, 0xa0}, {0x1680, 0x1680},
                {0x2000, 0x200a}, {0x2028, 0x2029}, {0x202f, 0x202f}, {0x205f, 0x205f},
                {0x3000, 0x3000})},
    {":alnum:", CLASS({'0', '9'}, {'A', 'Z'}, {'a', 'z'})},
    {":alpha:", CLASS({'A', 'Z'}, {'a', 'z'})},
    {":ascii:", CLASS({0, 0x7f})},
    {":blank:", CLASS({'\t', '\t'}, {' ', ' '})},
    {":cntrl:", CLASS({0, 0x1f}, {0x7f, 0x7f})},
    {":digit:", CLASS({'0', '9'})},
    {":graph:", CLASS({'!', '~'})},
    {":lower:", CLASS({'a', 'z'})},
    {":print:", CLASS({' ', '~'})},
    {":punct:", CLASS({'!', '/'}, {':', '@'}, {'[', '`'}, {'{', '~'})},
    {":space:", CLASS({'\t', '\r'}, {' ', ' '})},
    {":upper:", CLASS({'A', 'Z'})},
    {":word:", CLASS({'0', '9'}, {'A', 'Z'}, {'_', '_'}, {'a', 'z'})},
    {":xdigit:", CLASS({'0', '9'}, {'A', 'F'}, {'a', 'f'})},
};

/* Capital letters of Latin, Greek, Cyrillic and Armenian, and the distance to their small ones. A
 * distance of 1 means that the two alternate within the range. */
static const struct {
    uint32_t first;
    uint32_t last;
    int32_t distance;
} CAPITALS[] = {
    {'A', 'Z', 32}, {0xc0, 0xd6, 32}, {0xd8, 0xde, 32}, {0x100, 0x12f, 1}, {0x132, 0x137, 1},
    {0x139, 0x148, 1}, {0x14a, 0x177, 1}, {0x178, 0x178, -121}, {0x179, 0x17e, 1},
    {0x1a0, 0x1a5, 1}, {0x1af, 0x1b0, 1}, {0x1cd, 0x1dc, 1}, {0x1f8, 0x21f, 1}, {0x386, 0x386, 38},
    {0x388, 0x38a, 37}, {0x38c, 0x38c, 64}, {0x38e, 0x38f, 63}, {0x391, 0x3a1, 32},
    {0x3a3, 0x3ab, 32}, {0x400, 0x40f, 80}, {0x410, 0x42f, 32}, {0x460, 0x481, 1},
    {0x48a, 0x4bf, 1}, {0x4d0, 0x52f, 1}, {0x531, 0x556, 48}, {0x1e00, 0x1e95, 1},
    {0x1ea0, 0x1eff, 1},
};

/* Characters whose classes and cases above are exactly those of Unicode: most letters of Latin,
 * Greek, Cyrillic, Hebrew, Arabic, Devanagari and Thai, punctuation, symbols, kana, Han, Hangul and
 * emoji. */
static const struct regex_range COMMON[] = {
    {0, 0xb4}, {0xb6, 0x17e}, {0x1a0, 0x1a1}, {0x1af, 0x1b0}, {0x391, 0x3a1}, {0x3a3, 0x3a9},
    {0x3b1, 0x3c1}, {0x3c3, 0x3c9}, {0x400, 0x481}, {0x5d0, 0x5ea}, {0x620, 0x65f}, {0x900, 0x963},
    {0xe01, 0xe3a}, {0xe40, 0xe4e}, {0x1ea0, 0x1eff}, {0x2010, 0x203e}, {0x20a0, 0x20bf},
    {0x2190, 0x23ff}, {0x2500, 0x27bf}, {0x3001, 0x3003}, {0x3041, 0x3096}, {0x30a1, 0x30fa},
    {0x4e00, 0x9fa5}, {0xac00, 0xd7a3}, {0xff01, 0xff0f}, {0x1f300, 0x1faff},
};

bool regex_is_rare_case(uint32_t character)
{
    return regex_class_has((struct regex_class)CLASS(
        {0xb5, 0xb5}, {0x17f, 0x17f}, {0x345, 0x345}, {0x3c2, 0x3c2}, {0x3d0, 0x3f5},
        {0x1c80, 0x1c87}, {0x1e9e, 0x1e9e}, {0x1fbe, 0x1fbe}, {0x2126, 0x212b}), character);
}
/* clang-format on */

bool regex_is_common(struct regex_range range)
{
    for (size_t i = 0; i < sizeof(COMMON) / sizeof(COMMON[0]); i++) {
        if (range.first >= COMMON[i].first && range.last <= COMMON[i].last) {
            return true;
        }
    }
    return false;
}

struct regex_class regex_find_class(struct slice name)
{
    for (size_t i = 0; i < sizeof(CLASSES) / sizeof(CLASSES[0]); i++) {
        if (slice_equals(name, slice_of_string(CLASSES[i].name))) {
            return CLASSES[i].class;
        }
    }
    return (struct regex_class){0};
}

bool regex_class_has(struct regex_class class, uint32_t character)
{
    for (uint32_t i = 0; i < class.count; i++) {
        if (character >= class.ranges[i].first && character <= class.ranges[i].last) {
            return true;
        }
    }
    return false;
}

bool regex_is_word(uint32_t character)
{
    return regex_class_has(CLASSES[0].class, character);
}

uint32_t regex_other_case(uint32_t character)
{
    const size_t count = character < 0x80 ? 1 : sizeof(CAPITALS) / sizeof(CAPITALS[0]);
    for (size_t i = 0; i < count; i++) {
        const uint32_t first = CAPITALS[i].first;
        const uint32_t distance = (uint32_t)CAPITALS[i].distance;
        if (character >= first && character <= CAPITALS[i].last) {
            return distance == 1 ? first + ((character - first) ^ 1) : character + distance;
        }
        if (distance != 1 && character >= first + distance &&
            character <= CAPITALS[i].last + distance) {
            return character - distance;
        }
    }
    return character;
}
