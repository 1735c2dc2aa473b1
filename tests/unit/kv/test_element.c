/* test_element.c -- tokens give back what they were made from, in the sizes that element.h lists.
 */
#include <math.h>

#include "base/mem.h"
#include "kv/element.h"
#include "lib/unit.h"

/* Returns exactly the token's bytes, so that the sanitizer sees a read past them. */
static uint8_t *written(const struct element_token *token, uint32_t size)
{
    CU_ASSERT_EQUAL_FATAL(element_token_size(token), size);
    uint8_t *bytes = mem_alloc(size);
    element_token_write(token, bytes);
    CU_ASSERT_EQUAL(element_size(bytes), size);
    return bytes;
}

static void check_text(struct slice text, uint32_t size)
{
    struct element_token token;
    struct element_scratch scratch;
    element_token_of_text(&token, text);
    uint8_t *bytes = written(&token, size);
    CU_ASSERT_TRUE(slice_equals(element_text(bytes, &scratch), text));
    CU_ASSERT_EQUAL(element_text_size(bytes), text.size);
    mem_free(bytes);
}

UNIT_TEST(element, integers_take_the_bytes_that_they_need)
{
    static const struct {
        const char *text;
        uint32_t size;
    } rows[] = {{"0", 1},
                {"127", 1},
                {"128", 2},
                {"-1", 2},
                {"4095", 2},
                {"-4096", 2},
                {"4096", 3},
                {"-4097", 3},
                {"32767", 3},
                {"32768", 4},
                {"-32768", 3},
                {"-32769", 4},
                {"2147483648", 6},
                {"9223372036854775807", 9},
                {"-9223372036854775808", 9},
                {"9223372036854775808", 20},
                {"-0", 3},
                {"01", 3},
                {"+1", 3}};
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        check_text(slice_of_string(rows[i].text), rows[i].size);
    }
}

UNIT_TEST(element, text_takes_one_two_or_five_bytes_more)
{
    static const uint8_t text[70000] = {0xff};
    check_text(slice_of(NULL, 0), 1);
    check_text(slice_of(text, 64), 65);
    check_text(slice_of(text, 65), 67);
    check_text(slice_of(text, 255), 257);
    check_text(slice_of(text, 256), 261);
    check_text(slice_of(text, sizeof(text)), sizeof(text) + 5);
}

UNIT_TEST(element, scores_come_back_exactly)
{
    static const struct {
        double score;
        uint32_t size;
    } rows[] = {{0, 1},      {-1, 2},     {1.5, 3},      {-1.5, 3},      {0.1, 9},   {1.7e9, 5},
                {0x1p53, 8}, {0x1p63, 3}, {INFINITY, 3}, {-INFINITY, 3}, {5e-324, 9}};
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        struct element_token token;
        element_token_of_score(&token, rows[i].score);
        uint8_t *bytes = written(&token, rows[i].size);
        CU_ASSERT_TRUE(element_score(bytes) == rows[i].score);
        mem_free(bytes);
    }
}
