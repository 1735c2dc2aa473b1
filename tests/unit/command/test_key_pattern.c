/* test_key_pattern.c -- the pattern by which a command selects keys. */
#include "command/command_keys.h"
#include "lib/unit_text.h"

enum { WORDS_MAX = 8 };

static bool has_pattern(const char *line, const char *expected)
{
    struct slice words[WORDS_MAX] = {{0}};
    const uint32_t count = unit_text_split(line, words, WORDS_MAX);
    return slice_equals(command_key_pattern(command_lookup(words[0]), words, count),
                        slice_of_string(expected));
}

UNIT_TEST(command_key_pattern, is_the_argument_of_keys_or_the_last_match_option_of_scan)
{
    CU_ASSERT(has_pattern("KEYS a*", "a*"));
    CU_ASSERT(has_pattern("SCAN 0 MATCH a*", "a*"));
    CU_ASSERT(has_pattern("SCAN 0 COUNT 10 match a*", "a*"));
    CU_ASSERT(has_pattern("SCAN 0 MATCH a* MATCH b*", "b*"));
}

UNIT_TEST(command_key_pattern, defaults_to_all_keys)
{
    CU_ASSERT(has_pattern("DBSIZE", "*"));
    CU_ASSERT(has_pattern("SCAN 0", "*"));
    CU_ASSERT(has_pattern("SCAN 0 MATCH", "*"));
    CU_ASSERT(has_pattern("SCAN 0 TYPE match COUNT 10", "*"));
}
